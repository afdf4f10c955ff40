#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Installs, upgrades and removes a release archive of Tripod; see docs/install/install.md. For any POSIX
# shell, with the tools of GNU or BusyBox.
#
#   fetch -> signature or checksum -> members -> unpack -> machine fits -> program runs -> switch `current`
#
# Before the last step nothing is written outside /opt/tripod, and a failure removes what was.
# All work starts at the last line, so a download of this file that was cut short does nothing.
line_end=
[ -z "$line_end" ] || { echo "install.sh: this script has CRLF line ends: copy it unchanged" >&2; exit 1; } # Hides the CR.
set -eu

# dist/sign fills these in for the copy that is published beside the archives.
release_key=''
release_sums=''

home=/opt/tripod
keys=$home/keys
current=$home/current
tripod=$current/bin/tripod
work=$home/.work
locks=/run/tripod-install
links=/usr/local/bin
other_links=/opt/bin # Where /usr is read-only.
chosen_links=$home/links # Points to the TRIPOD_BIN_DIR of the first installation.
units=/etc/systemd/system
unproven='' # A release that is in its place, but has not run yet.
fallback='' # The release to go back to while an upgrade has restarted nothing.
signer=''   # The file of the key that vouches for the archive.
made_opt=no

usage() {
	cat <<-END
	Usage: install.sh [--sha256 SUM] ARCHIVE-OR-URL [init|join|upgrade [ARGUMENT...]]
	       install.sh trust KEY.pem
	       install.sh uninstall [--reset]

	Verifies a release archive and installs it in $home, with services for systemd or
	OpenRC. Daemons of another release are upgraded; their containers keep running.
	Once there is a key in $keys, archives need its signature, ARCHIVE.sig.

	  init, join    then runs 'tripod init' or 'tripod join' with the arguments
	  upgrade       passes the arguments to 'tripod upgrade'
	  --sha256 SUM  the checksum of the archive (default without a key: from SHA256SUMS beside it)
	  trust         adds a public key whose archives this machine accepts
	  uninstall     removes programs and services, after 'tripod leave'
	  --reset       runs 'tripod reset' first, which deletes this machine's keys and data

	TRIPOD_BIN_DIR names another directory than $links for the links to tripod and kubectl.
	END
}
say() {
	printf 'install.sh: %s\n' "$1"
}
die() {
	say "$1" >&2
	exit "${2:-1}"
}
misuse() {
	die "$1; see --help" 2
}
# From the output in `errors`, which is not a file since the disk may be full.
first_error() {
	printf '%s\n' "$errors" | sed '/^$/d; /: OK$/d; /WARNING/d' | sed -n 1p
}
has() {
	command -v "$1" >/dev/null
}
need() {
	for tool; do
		has "$tool" || die "the program $tool is missing"
	done
}
exists() {
	[ -e "$1" ] || [ -L "$1" ]
}

# Each run announces itself before it looks for others. Not flock(1), which BusyBox may lack.
take_lock() {
	mkdir -p /run
	: >$locks.$$
	for file in "$locks".[0-9]*; do
		[ "$file" != $locks.$$ ] || continue
		if kill -0 "${file##*.}" 2>/dev/null; then
			rm $locks.$$
			die "another install.sh is running; if not, remove $file"
		fi
		rm -f "$file"
	done
}
end_on_signals() {
	trap 'exit 1' HUP INT PIPE TERM
}
ignore_signals() {
	trap '' HUP INT PIPE TERM
}
begin() {
	[ "$(id -u)" = 0 ] || die "must run as root"
	need grep sed find sha256sum
	take_lock
	trap 'ignore_signals; go_back; end' EXIT
	end_on_signals
	[ -e /opt ] || made_opt=yes
	rm -rf $work
	mkdir -p $work/new $work/old || die "cannot write to $home"
	chmod 700 $work
	choose_links
}
end() {
	trap - EXIT
	[ ! -e "$unproven" ] || discard "$unproven"
	rm -rf $work
	rmdir $home 2>/dev/null || true
	[ $made_opt = no ] || rmdir /opt 2>/dev/null || true
	rm -f $locks.$$
}
# A release that was deleted in part might not be recognized as one by the next run.
discard() { # DIRECTORY
	mv "$1" $work/old/ || rm -rf "$1"
}

# ---- keys ----

# Prints the base64 of a PEM public key on P-256 as one line. Fails for all else.
read_key() { # FILE
	[ -f "$1" ] && plain_text <"$1" | sed -n '/^-----BEGIN PUBLIC KEY/,/^-----END/p' | sed '/^-/d' | tr -d ' \t\n' |
		grep -x 'MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE[A-Za-z0-9+/]\{86\}=='
}
write_key() { # BASE64 FILE
	rest=$(printf '%s\n' "$1" | sed 's/.\{64\}//')
	printf '%s\n' '-----BEGIN PUBLIC KEY-----' "${1%"$rest"}" "$rest" '-----END PUBLIC KEY-----' | cat >"$2"
}
# Prints the file that has this key.
find_key() { # BASE64 DIRECTORY
	for file in "$2"/*.pem; do
		[ "$(read_key "$file")" != "$1" ] || { printf '%s\n' "$file"; return; }
	done
	return 1
}
# A damaged key counts too: it must not turn the verification off.
has_keys() {
	exists "$keys"/*.pem || { exists $keys && [ ! -d $keys ]; }
}
add_key() { # BASE64 NAME
	! find_key "$1" $keys >/dev/null || return 0
	mkdir -p $keys
	write_key "$1" $work/key
	sync $work/key
	mv $work/key "$keys/$2"
	sync $keys
	say "this machine now trusts $keys/$2"
}
# A release may announce the successor of its key, whose first use retires the old one.
update_keys() {
	case $signer in
	'') return ;;
	"$work"/*) add_key "$release_key" "${signer##*/}" ;;
	*.next.pem)
		mv "$signer" "${signer%.next.pem}.pem"
		sync $keys
		signer=${signer%.next.pem}.pem
		say "replaced $signer by its successor"
		;;
	esac
	key=$(read_key "$home/$release/next-key.pem") || return 0
	name=${signer##*/}
	add_key "$key" "${name%.pem}.next.pem"
}
# Sets `openssl`: that of the installed release or of the machine, never that of the archive in question.
find_openssl() {
	for openssl in $current/libexec/openssl openssl; do
		! OPENSSL_CONF=/dev/null "$openssl" version >/dev/null 2>&1 || return 0
	done
	return 1
}
# Prints the file of the key that has signed the archive.
find_signer() { # DIRECTORY
	for file in "$1"/*.pem; do
		key=$(read_key "$file") && write_key "$key" $work/key || continue
		OPENSSL_CONF=/dev/null "$openssl" dgst -sha256 -verify $work/key -signature $work/signature $work/archive >/dev/null 2>&1 || continue
		printf '%s\n' "$file"
		return
	done
	return 1
}

# ---- the archive ----

fetch() { # SOURCE FILE
	case $1 in
	http://* | https://*)
		if has curl; then
			curl --fail --silent --show-error --globoff --location --proto-redir "=https,${1%%:*}" \
				--connect-timeout 30 --speed-time 60 --output "$2" "$1"
		elif has wget; then
			wget -q -O "$2" "$1"
		else
			die "a URL needs curl or wget"
		fi
		;;
	*) [ -f "$1" ] && cat <"$1" >"$2" ;;
	esac
}
# Without CR, byte order marks and the zeros of UTF-16, which PowerShell writes.
plain_text() {
	tr -d '\000\r\357\273\277\376\377'
}
listed_sum() { # LIST NAME
	wanted=$(printf %s "$2" | plain_text)
	plain_text <"$1" | while read -r listed file || [ -n "$listed" ]; do
		file=${file#\*}
		[ "${file#./}" != "$wanted" ] || { echo "$listed"; break; }
	done
}
fetch_sum() {
	[ "${path#http://}" = "$path" ] || die "http:// does not protect SHA256SUMS: use https://, or --sha256"
	# The wget of BusyBox may not check certificates, and that of GNU follows redirects to http://.
	[ "${path#https://}" = "$path" ] || has curl || die "wget may not protect SHA256SUMS: install curl, or use --sha256"
	fetch "${path%"$name"}SHA256SUMS" $work/sums || die "cannot get SHA256SUMS beside the archive: put it there, or use --sha256"
	sum=$(listed_sum $work/sums "$name")
	[ -n "$sum" ] || die "SHA256SUMS has no line for $name"
}
# The query may be a token for the whole directory, or be valid only for the archive.
fetch_signature() {
	fetch "$path.sig" $work/signature || { [ -n "$query" ] && fetch "$path.sig$query" $work/signature; }
}
# Sets `signer`. The key of this script counts only on a machine that has none.
check_signature() { # CHECKSUM
	trusted=$keys whose="a key in $keys"
	if ! has_keys; then
		trusted=$work/keys whose="the key of this install.sh"
		mkdir $trusted
		write_key "$release_key" $trusted/tripod.pem
	fi
	if ! fetch_signature 2>/dev/null; then
		obstacle="cannot get $name.sig beside the archive"
	elif ! find_openssl; then
		obstacle="install openssl, or use the install.sh that was released with the archive"
	else
		signer=$(find_signer $trusted) || die "the archive is damaged, or not signed by $whose"
		say "the archive is signed by $whose"
		return
	fi
	# Whoever could change these checksums could also change the key, or this function.
	if [ "${release_sums#*"$1"}" != "$release_sums" ]; then
		signer=$(find_key "$release_key" $trusted) || die "the key of this release is not in $keys: see 'install.sh --help'"
		say "the archive has the checksum that this install.sh was released with"
	elif has_keys || [ -z "$sum" ]; then
		die "the archive must be intact and signed by $whose: $obstacle"
	fi
}
# Verifies a private copy, which nobody can replace afterwards. Messages lack the URL, since it may
# have a password.
fetch_verified() { # SOURCE
	case $1 in
	http://*/?* | https://*/?*) path=${1%%[?#]*} verb=download ;;
	*://*) die "a URL must begin with https:// or http://, and name a file" ;;
	*) path=$1 verb=copy; [ -f "$1" ] || die "'$1' is not a file; see --help" ;;
	esac
	name=${path##*/} query=${1#"$path"}
	keyed=yes
	[ -n "$release_key" ] || has_keys || keyed=no
	[ -n "$sum" ] || [ $keyed = yes ] || fetch_sum
	if [ -n "$sum" ]; then
		[ ${#sum} = 64 ] && [ "${sum#*[!0-9a-fA-F]}" = "$sum" ] || die "the checksum must be 64 hexadecimal digits"
		sum=$(printf %s "$sum" | tr A-F a-f)
	fi
	fetch "$1" $work/archive || die "cannot $verb the archive to $home"
	actual=$(sha256sum <$work/archive)
	actual=${actual%% *}
	[ "$actual" = "${sum:-$actual}" ] || die "the archive is damaged or incomplete: its checksum is $actual, not $sum"
	[ $keyed = no ] || check_signature "$actual"
	[ -n "$signer" ] || say "verified only the checksum: this machine trusts no key"
}
# BusyBox's tar does not report a list that a full disk has cut short.
list_members() { # OPTIONS FILE
	list=$(tar "$1" $work/tar) && printf '%s\n' "$list" | cat >"$2"
}
# Sets `release`. Files and directories with such names stay in their directory with every tar.
check_members() {
	errors=$({ gzip -dc <$work/archive >$work/tar && list_members -tf $work/names && list_members -tvf $work/members; } 2>&1) ||
		die "cannot read the archive as a .tar.gz: $(first_error)"
	# BusyBox lists a name without its leading / or .., and says so.
	[ -z "$errors" ] || die "the archive has a file outside its directory: $(first_error)"
	release=$(sed -n '1s,^\([0-9][0-9A-Za-z.+-]*\)/.*,\1,p' $work/names)
	[ -n "$release" ] && grep -qxF "$release/tripod-release" $work/names || die "the archive is not a release of Tripod"
	while read -r member; do
		case $member/ in
		*/../*) ;;
		"$release"/*) continue ;;
		esac
		die "the archive has a file outside its directory: $member"
	done <$work/names
	member=$(sed -n '/^[^d-]/p; / -> /p' $work/members | sed 1q)
	[ -z "$member" ] || die "the archive has a link or a device: $member"
}
# By the list of the unpacked release: an installed one may be damaged too.
is_intact() { # DIRECTORY
	errors=$({ cd "$1" && sha256sum -c "$work/new/$release/files.sha256"; } 2>&1)
}
check_content() { # DIRECTORY
	is_intact "$1" || die "the release is damaged: $(first_error)"
	for file in bin/tripod bin/kubectl install.sh services/openrc-service services/logrotate \
		services/tripod-master.service services/tripod-agent.service; do
		[ -f "$1/$file" ] || die "the release lacks $file"
	done
}
# "6.1.0-13-amd64" is 6001.
kernel_number() {
	minor=${1#*.}
	echo $((${1%%.*} * 1000 + ${minor%%[!0-9]*}))
}
machine_architecture() {
	uname -m | sed 's/^x86_64$/amd64/; s/^aarch64$/arm64/'
}
check_machine() { # DIRECTORY
	machine=$(machine_architecture)
	wanted=$(sed -n 's/^architecture=//p' "$1/tripod-release")
	[ "$wanted" = "$machine" ] || die "the release is for $wanted, but this machine is $machine"
	wanted=$(sed -n 's/^kernel=\([0-9]\{1,\}\.[0-9]\{1,\}\)$/\1/p' "$1/tripod-release")
	[ -n "$wanted" ] || die "the release names no kernel version"
	[ "$(kernel_number "$(uname -r)")" -ge "$(kernel_number "$wanted")" ] ||
		die "the release needs Linux $wanted or later, but this is $(uname -r)"
}
# Moves the unpacked release to the only path at which its programs run.
place() {
	check_content "$work/new/$release"
	check_machine "$work/new/$release"
	check_services_unchanged
	if ! is_intact "$home/$release"; then
		find "$work/new/$release" -exec sync {} +
		ignore_signals
		if [ -e "$home/$release" ]; then
			say "replacing damaged files"
			mv "$home/$release" $work/damaged
		else
			unproven=$home/$release
		fi
		mv "$work/new/$release" $home/
		end_on_signals
		! has restorecon || restorecon -R "$home/$release"
	fi
	errors=$("$home/$release/bin/tripod" --version 2>&1) ||
		die "the program does not run (is $home mounted with noexec?): $(first_error)"
	# Agents start it only for an Ingress, which may come long after the old release is gone.
	[ ! -e "$home/$release/libexec/haproxy" ] || errors=$("$home/$release/libexec/haproxy" -v 2>&1) ||
		die "the HAProxy of the release does not run: $(first_error)"
}
# Lets the program read its options without acting. The first --help may become the value of one.
check_options() { # ARGUMENT...
	[ $# -gt 0 ] || return 0
	for argument; do
		case $argument in
		--help | -h) "$home/$release/bin/tripod" "$action" --help; exit ;;
		--dry-run | --allow-downgrade) misuse "$argument is for 'tripod upgrade FILE'" ;;
		--) return ;;
		esac
	done
	"$home/$release/bin/tripod" "$action" "$@" --help --help >/dev/null
}

# ---- links and services ----

# Prints "SOURCE TARGET" for the files of this machine's service manager, which need not be running.
service_files() {
	if [ -d /run/systemd/system ] || { has systemctl && [ ! -d /run/openrc ]; }; then
		printf '%s\n' "tripod-master.service $units/tripod-master.service" "tripod-agent.service $units/tripod-agent.service"
	elif has openrc-run; then
		printf '%s\n' "openrc-service /etc/init.d/tripod-master" "openrc-service /etc/init.d/tripod-agent" \
			"logrotate /etc/logrotate.d/tripod"
	fi
}
is_ours() { # FILE
	case $1 in
	"$links"/*) [ "$(readlink "$1")" = "$current/bin/${1##*/}" ] ;;
	*) grep -qsF "$current/" "$1" ;;
	esac
}
# Sets `directory` to the closest one that exists. The test -w of BusyBox overlooks a read-only mount.
is_writable() { # DIRECTORY
	directory=$1
	while [ ! -e "$directory/" ]; do
		directory=${directory%/*}
	done
	touch -c "$directory/" 2>/dev/null
}
# An installation keeps its directory, so that upgrades and the removal find the links.
choose_links() {
	wanted=${TRIPOD_BIN_DIR:-}
	case $wanted in
	[!/]* | / | *[!A-Za-z0-9/._-]* | "$home" | "$home"/*)
		misuse "TRIPOD_BIN_DIR must be an absolute path outside $home, of letters, digits and ._-" ;;
	esac
	wanted=${wanted%/}
	for directory in $(readlink $chosen_links) $links $other_links; do
		[ "$(readlink "$directory/tripod")" = $tripod ] || continue
		[ "${wanted:-$directory}" = "$directory" ] ||
			die "the links are in $directory already: remove them, or leave TRIPOD_BIN_DIR out"
		links=$directory
		return
	done
	is_writable "$links" || links=$other_links
	links=${wanted:-$links}
}
check_targets() {
	[ ! -e /etc/NIXOS ] || is_writable $units ||
		die "NixOS is not supported, since Tripod installs and upgrades its own units: use a virtual machine with another Linux"
	[ -L $current ] || [ ! -e $current ] || die "$current is not a link: move it away"
	for file in $links/tripod $(service_files | sed 's/.* //'); do
		! exists "$file" || is_ours "$file" || die "$file belongs to another installation: remove it first"
		is_writable "${file%/*}" || die "cannot write to $directory"
	done
}
check_services_unchanged() {
	service_files | while read -r from to; do
		[ -e "$to" ] || continue
		for file in "$work/new/$release/services/$from" "$home"/[0-9]*/services/"$from"; do
			[ ! -f "$file" ] || [ "$(cat "$file")" != "$(cat "$to")" ] || continue 2
		done
		die "$to was edited, and would be replaced: move the changes to a drop-in or /etc/conf.d, and remove it"
	done
}
# Users link /usr/bin/tripod where sudo does not search /usr/local/bin.
check_no_package() {
	exists /usr/bin/tripod || return 0
	case $(readlink /usr/bin/tripod) in
	"$links/tripod" | "$tripod") ;;
	*) die "/usr/bin/tripod belongs to a package: use the package manager" ;;
	esac
}
reload_systemd() {
	[ ! -d /run/systemd/system ] || systemctl daemon-reload
}
activate() { # RELEASE
	unproven=''
	ln -sfn "$1" $work/current
	# Older versions of BusyBox lack -T, and with it an atomic way.
	mv -T $work/current $current 2>/dev/null || { rm $work/current && ln -sfn "$1" $current; }
	sync $home
	service_files | while read -r from to; do
		mkdir -p "${to%/*}"
		cp "$current/services/$from" "$to.new"
		[ "${to%/*}" != $units ] || chmod 600 "$to.new" # As the CIS benchmark demands.
		sync "$to.new"
		mv "$to.new" "$to"
		sync "${to%/*}"
	done
	reload_systemd
	mkdir -p "$links"
	[ -z "${TRIPOD_BIN_DIR:-}" ] || ln -sfn "$links" $chosen_links
	exists "$links/tripod" || ln -s $tripod "$links/"
	has kubectl || exists "$links/kubectl" || ln -s $current/bin/kubectl "$links/"
}

# ---- upgrade ----

is_configured() {
	[ -e /etc/tripod/master.json ] || [ -e /etc/tripod/agent.json ] || [ -e /etc/tripod/master.yaml ] || [ -e /etc/tripod/agent.yaml ]
}
# Prints "PID RELEASE/FILE" for the program of each process that runs from a release.
running_programs() {
	# shellcheck disable=SC2012 # One process instead of a readlink for each.
	ls -l /proc/[0-9]*/exe 2>/dev/null | sed -n "s,.* /proc/\([0-9]*\)/exe -> $(cd $home && pwd -P)/\([^ ]*\).*,\1 \2,p"
}
# Standbys and their processes do not count, since they remain when the agent has stopped.
running_releases() {
	running_programs | sed -n 's,/bin/tripod$,,p' | while read -r pid name; do
		grep -qsxE 'tripod-(standby|dns|logins|announce)' "/proc/$pid/comm" || echo "$name"
	done | sort -u
}
is_running() { # RELEASE
	running_releases | grep -qxF "$1"
}
# Monitors of containers, standbys and HAProxy outlive an upgrade; their release goes at a later one.
remove_unused() {
	[ -e /proc/self/exe ] || return 0 # Without /proc any of them may be in use.
	running_programs | sed 's,.* ,,; s,/.*,,' >$work/used
	for directory in "$home"/[0-9]*; do
		[ -e "$directory/tripod-release" ] && [ "$directory" != "$home/$release" ] || continue
		grep -qxF "${directory##*/}" $work/used || discard "$directory"
	done
}
can_go_back() {
	[ -n "$fallback" ] && [ -e "$home/$fallback/tripod-release" ] && is_running "$fallback" && ! is_running "$release"
}
# Otherwise the next boot would make the upgrade that was refused or interrupted.
go_back() {
	can_go_back || return 0
	activate "$fallback"
	say "$fallback stays installed" >&2 || true
}
switch_release() { # ARGUMENT-OF-UPGRADE...
	if [ "$action" != package-installed ]; then
		# A run that was killed may have switched already.
		fallback=$(readlink $current) && is_running "$fallback" || fallback=$(running_releases)
	fi
	activate "$release"
	if is_configured && running_releases | grep -qvxF "$release" && ! $tripod upgrade "$@"; then
		! can_go_back || die "the upgrade has failed: repair the cause and repeat this command"
		die "the upgrade is incomplete: repair the cause and run 'tripod upgrade'"
	fi
	fallback=''
	remove_unused
	say "installed $release"
	[ "$links" = /usr/local/bin ] || has tripod || say "the command is $links/tripod: add $links to PATH"
}

# ---- commands ----

unpack() { # SOURCE
	begin
	need tar gzip
	[ ! -e /run/tripod-trial.open ] || die "this machine is being upgraded: see 'tripod upgrade status'"
	check_no_package
	check_targets
	fetch_verified "$1"
	check_members
	rm $work/archive
	errors=$(tar -C $work/new -xof $work/tar 2>&1) || die "cannot unpack the archive: $(first_error)"
	rm $work/tar
	place
}
install_archive() { # SOURCE [init|join|upgrade ARGUMENT...]
	source=$1 action=${2:-upgrade}
	shift $(($# > 1 ? 2 : 1))
	case $action in
	init | join | upgrade) ;;
	*.tar.gz) misuse "name one archive, for this machine's architecture $(machine_architecture)" ;;
	--sha256*) misuse "--sha256 belongs before the archive" ;;
	*) misuse "init, join or upgrade may follow the archive, not '$action'" ;;
	esac
	unpack "$source"
	check_options "$@"
	update_keys
	if [ "$action" = upgrade ]; then
		switch_release "$@"
		! is_configured || is_running "$release" || say "no daemon runs this release: 'tripod join' starts them"
		return
	fi
	switch_release
	[ -n "$(service_files)" ] || say "there is neither systemd nor OpenRC: run 'tripod join' at each boot"
	end
	exec $tripod "$action" "$@"
}
# The cluster's keys and data stay, and so do containers.
remove_files() {
	for service in tripod-master tripod-agent; do
		if is_ours $units/$service.service; then
			[ ! -d /run/systemd/system ] || systemctl stop $service
			systemctl --quiet disable $service
		elif is_ours /etc/init.d/$service; then
			[ ! -d /run/openrc ] || rc-service --quiet --ifstarted $service stop
			rm -f /etc/runlevels/*/$service /var/log/$service.log*
		fi
	done
	rm -f /var/lib/tripod/agent/*/*.standby # Ends the standbys of the agent.
	for file in $links/tripod $links/kubectl $(service_files | sed 's/.* //'); do
		! is_ours "$file" || rm "$file"
		! is_ours "$file.new" || rm "$file.new"
	done
	reload_systemd
	for directory in "$home"/[0-9]*; do
		[ ! -e "$directory/tripod-release" ] || discard "$directory"
	done
	rm -rf $keys
	rm -f $chosen_links $current # Last, so that an interrupted removal can be repeated.
}
uninstall() {
	[ $# = 0 ] || [ "$*" = --reset ] || misuse "uninstall takes only --reset"
	begin
	! exists $home/package || check_no_package
	exists $current || exists "$home"/[0-9]*/tripod-release || die "no archive is installed in $home"
	if [ $# != 0 ] && [ -e $tripod ]; then
		# The keys and data may be those of another installation.
		check_no_package
		check_targets
		$tripod reset --yes
	fi
	! is_configured ||
		die "this machine is part of a cluster: run 'tripod leave' first, or add --reset, which deletes its keys and data"
	[ -z "$(running_releases)" ] || die "tripod is still running, perhaps from 'tripod lab up' or with --config-dir: end it first"
	remove_files
	say "removed Tripod"
}
trust() { # FILE
	[ $# = 1 ] || misuse "trust takes one file with a public key"
	begin
	key=$(read_key "$1") || die "'$1' is not an ECDSA P-256 public key in PEM format"
	if file=$(find_key "$key" $keys); then
		say "this machine already trusts $file"
	else
		add_key "$key" "$(write_key "$key" $work/key && sha256sum <$work/key | sed 's/\(.\{16\}\).*/\1/').pem"
	fi
}
# For dist/tripod.spec.
install_package() { # DIRECTORY
	action=package-installed release=${1##*/}
	begin
	check_targets
	cp -al "$1" $work/new/
	place
	switch_release
}
# These three are for `tripod upgrade FILE`, which tries the release before the last.
check_for_trial() {
	release=none
	need grep sed find sha256sum tar gzip
	choose_links
	check_no_package
	check_targets
	check_services_unchanged
}
unpack_for_trial() { # ARCHIVE
	unpack "$1"
	update_keys
	sync $home
	unproven=''
}
keep_release() { # RELEASE
	release=$1
	begin
	[ -e "$home/$release/tripod-release" ] || die "$home has no release $release"
	activate "$release"
	remove_unused
}

main() {
	umask 022
	export LC_ALL=C PATH="$PATH:/usr/sbin:/usr/bin:/sbin:/bin"
	unset TAR_OPTIONS GZIP QUOTING_STYLE
	sum=''
	case ${1:-} in
	--help | -h) usage ;;
	--sha256)
		[ $# -gt 2 ] && [ -n "$2" ] || misuse "--sha256 needs a checksum, and then the archive"
		sum=$2
		shift 2
		install_archive "$@"
		;;
	--sha256=*) given=${1#*=}; shift; main --sha256 "$given" "$@" ;;
	trust) shift; trust "$@" ;;
	uninstall) shift; uninstall "$@" ;;
	package-installed) install_package "$2" ;;
	package-removed) begin; remove_files ;;
	--check) check_for_trial ;;
	--unpack) unpack_for_trial "$2" ;;
	--keep) keep_release "$2" ;;
	'' | init | join | upgrade) misuse "the first argument is the archive or its URL" ;;
	-*) misuse "unknown option '$1'" ;;
	*) install_archive "$@" ;;
	esac
}

main "$@"
