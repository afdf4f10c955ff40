# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Calls of apt. The caller sets `codename` to this machine's suite, `private` to a directory and `log` to a file.
#
# Packages of another suite are downloaded with a separate apt configuration: its own lists, and the
# entry of Debian's main archive from this machine's sources with another suite name. So the
# machine's mirror, proxy and keys are used, and /etc/apt does not change.
private_options=() # Further options of apt_private.
with_sources=no    # Whether the lists of source packages are fetched too.
fetched=''         # The suites whose lists are there, between blanks.

# Runs a command with its output in the log; shows the end of it when the command fails.
logged() {
	if ! with_progress "$log" "$@"; then
		tail -n 15 "$log" >&2
		return 1
	fi
}

apt_own() {
	DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -q -y \
		-o DPkg::Lock::Timeout=300 -o Dpkg::Use-Pty=0 -o Acquire::Retries=3 \
		-o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

have_lists() {
	[ -n "$(apt-get indextargets --format '$(FILENAME)' 'Created-By: Packages' 2>/dev/null)" ]
}

# The status of apt-get update does not decide: it is 0 when nothing could be fetched, and 100 when
# one source has gone, such as the backports of an old release.
update_lists() {
	say "updating the package lists"
	logged apt_own update || true
	have_lists || die "cannot fetch the package lists: is there a network, and do the sources in /etc/apt work?"
}

# Outdated lists name files that the mirror no longer has: the second attempt updates them first.
install_own() {
	local updated=no

	have_lists || { update_lists; updated=yes; }
	say "installing $*"
	if [ $updated = no ]; then
		with_progress "$log" apt_own install --no-install-recommends "$@" && return
		update_lists
	fi
	logged apt_own install --no-install-recommends "$@" ||
		die "cannot install packages (see above)"
}

# Prints "URI signed-by trusted check-valid-until" of Debian's main archive; a part that is not set
# is "-". apt reports which of the machine's sources that is; a key embedded in the source is
# written to the file $private/key.asc.
main_archive() {
	local site entry file

	IFS='|' read -r site entry < <(apt-get indextargets --format '$(SITE)|$(SOURCESENTRY)' \
		'Created-By: Packages' 'Origin: Debian' 'Label: Debian' "Codename: $codename" \
		'Component: main' | head -n 1) || return 1
	file=${entry%:*}
	[ -n "$site" ] && [ -r "$file" ] || return 1
	case $file in
	*.sources) source_deb822 "$site" "$file" ;;
	*) source_line "$site" "$file" ;;
	esac
}

# Sets `site`, `security_site` and `source_options`, once.
find_archives() {
	local signed trusted valid

	[ -z "${site:-}" ] || return 0
	have_lists || update_lists
	read -r site signed trusted valid < <(main_archive) ||
		die "cannot find Debian's main archive for $codename among the sources in /etc/apt"
	source_options=lang=none
	[ "$signed" = - ] || source_options+=" signed-by=$signed"
	[ "$trusted" = - ] || source_options+=" trusted=$trusted"
	[ "$valid" = - ] || source_options+=" check-valid-until=$valid"
	# shellcheck disable=SC2016 # A field of apt.
	security_site=$(apt-get indextargets --format '$(SITE)' 'Created-By: Packages' "Codename: $codename-security" 'Component: main' | sed -n 1p)
	# A root of debootstrap has no such source. Most mirrors keep that archive beside the main one.
	security_site=${DEBIAN_SECURITY_MIRROR:-${security_site:-$site-security}}
}
site_of() { # SUITE
	case $1 in
	*-security) echo "$security_site" ;;
	*) echo "$site" ;;
	esac
}

source_deb822() {
	awk -v site="$1" -v key_file="$private/key.asc" '
		function words_have(text, word,    n, i, part) {
			n = split(text, part, /[ \t\n]+/)
			for (i = 1; i <= n; i++) {
				sub(/\/$/, "", part[i])
				sub(/:\/\/\//, ":/", part[i]) # As apt prints the mirror+file: of cloud images.
				if (part[i] == word)
					return 1
			}
			return 0
		}
		function or_none(value) {
			gsub(/^[ \t\n]+|[ \t\n]+$/, "", value)
			return value == "" ? "-" : value
		}
		function stanza_ends(    signed) {
			if (!found && words_have(field["types"], "deb") && words_have(field["uris"], site)) {
				signed = or_none(field["signed-by"])
				if (signed ~ /BEGIN PGP/) {
					printf "%s\n", signed > key_file
					signed = key_file
				}
				sub(/[ \t\n].*/, "", signed)
				print site, signed, or_none(field["trusted"]), or_none(field["check-valid-until"])
				found = 1
			}
			delete field
		}
		/^#/ { next }
		/^[ \t]*$/ { stanza_ends(); next }
		/^[ \t]/ {
			line = $0
			sub(/^[ \t]/, "", line)
			field[name] = field[name] "\n" (line == "." ? "" : line)
			next
		}
		{
			name = tolower($0)
			sub(/:.*/, "", name)
			value = $0
			sub(/^[^:]*:[ \t]*/, "", value)
			field[name] = value
		}
		END { stanza_ends(); exit !found }' "$2"
}

source_line() {
	awk -v site="$1" '
		function option(name,    at, rest) {
			at = match(tolower(options), "(^|[ \t])" name "=")
			if (at == 0)
				return "-"
			rest = substr(options, at + RLENGTH)
			sub(/[ \t].*/, "", rest)
			return rest
		}
		!found && $1 == "deb" {
			options = ""
			line = $0
			sub(/^deb[ \t]+/, "", line)
			if (line ~ /^\[/) {
				options = substr(line, 2, index(line, "]") - 2)
				line = substr(line, index(line, "]") + 1)
			}
			split(line, word, " ")
			sub(/\/$/, "", word[1])
			sub(/:\/\/\//, ":/", word[1])
			if (word[1] == site) {
				print site, option("signed-by"), option("trusted"), option("check-valid-until")
				found = 1
			}
		}
		END { exit !found }' "$2"
}

# Writes the source list for the suites named and fetches their lists. The lists are in a
# directory that apt's own user may not be able to enter, so this apt works as root; signatures are
# checked as usual.
private_setup() {
	private_fetch_lists "$@" || die "cannot fetch the package lists of $*: is there a network, and does $site have them?"
}
private_fetch_lists() {
	local suite

	mkdir -p "$private/lists/partial" "$private/cache/archives/partial" "$private/debs"
	find_archives
	for suite in "$@"; do
		printf 'deb [%s target=Packages] %s %s main\n' "$source_options" "$(site_of "$suite")" "$suite"
		[ "$with_sources" = no ] || printf 'deb-src [%s target=Sources] %s %s main\n' "$source_options" "$(site_of "$suite")" "$suite"
	done >"$private/sources.list"
	say "fetching the package lists of $* from $site"
	fetched=''
	logged apt_private update && fetched=" $* "
}

apt_private() {
	apt-get -q \
		-o Dir::Etc::SourceList="$private/sources.list" -o Dir::Etc::SourceParts=/dev/null \
		-o Dir::Etc::Preferences=/dev/null -o Dir::Etc::PreferencesParts=/dev/null \
		-o Dir::State::Lists="$private/lists" -o Dir::Cache="$private/cache" \
		-o APT::Sandbox::User=root -o APT::Default-Release= -o APT::Update::Error-Mode=any \
		-o Acquire::Retries=3 ${private_options[@]+"${private_options[@]}"} "$@"
}

# Downloads each PACKAGE/SUITE by one call of apt, which takes long to read the lists, and prints the paths of the .debs.
download() {
	local name

	for name in "$@"; do
		rm -f "$private/debs/${name%/*}_"*.deb
	done
	(cd "$private/debs" && logged apt_private download "$@") || return 1
	for name in "$@"; do
		printf '%s\n' "$private/debs/${name%/*}_"*.deb
	done
}

print_lists() { # Packages|Sources [FILTER...]
	# shellcheck disable=SC2016 # A field of apt.
	apt_private indextargets --format '$(FILENAME)' "Created-By: $1" "${@:2}" | xargs -r -d '\n' /usr/lib/apt/apt-helper cat-file
}

# apt_private then acts as on a machine of that architecture without any package.
choose_architecture() {
	private_options=(-o "APT::Architecture=$1" -o "APT::Architectures=$1" -o Dir::State::status=/dev/null)
}
