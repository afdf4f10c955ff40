# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e/long that install archives on several machines. Machines are root directories of Debian in namespaces
# without a way out. The releases have the program of this build under several versions, and use the libraries of this machine.
#
#   make_network, make_root, add_libraries, make_keys    once, in this order
#   make_release 1; make_machine 1 systemd; on 1 COMMAND
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
. "$tree/tests/lib/check.sh"
. "$tree/tests/lib/debian.sh"
. "$tree/tests/lib/release.sh"
. "$tree/tests/lib/hosts/systemd.sh"
work=$(mktemp -d /tmp/tripod-upgrade.XXXXXX)
network=tripod-upgrade-$$
architecture=$(dpkg --print-architecture)
series=$("$BUILD/tripod" version | grep -oP '^tripod \K\d+\.\d+')
declare -A managers
trap 'end; exit $failed' EXIT
trap end_interrupted INT TERM

end() {
	[ $failed = 0 ] || for system in "${!systemd_starters[@]}"; do
		echo "--- $system"
		in_system sh -c 'journalctl -q -o cat -n 25 -u "tripod-*"; tail -q -n 15 /var/log/tripod-* /var/lib/tripod/log/*' 2>/dev/null
	done
	systemd_end_all
	ip netns pids "$network" | xargs -r kill
	ip netns delete "$network"
	rm -rf --one-file-system "$work"
}
CHECK_LOG=$work/log
exec </dev/null # No installer may ask a question.

# ---- releases: number N has the version SERIES.N, and the archive $work/N.tar.gz ----

make_keys() {
	openssl ecparam -name prime256v1 -genkey -out "$work/key" && openssl pkey -in "$work/key" -pubout -out "$work/key.pem" &&
		openssl ecparam -name prime256v1 -genkey -out "$work/other-key"
}
# The commands change the unpacked release.
make_release() { # NUMBER [COMMANDS [ARCHIVE]]
	local new=$work/$series.$1-test archive=$work/${3:-$1}.tar.gz daemon

	mkdir -p "$new"/{bin,services} && strip -o "$new/bin/tripod" "$BUILD/tripod" && cp "$BUILD"/tripod-{pause,fence} "$new/bin/" &&
		touch "$new/bin/kubectl" && cp "$tree/install.sh" "$new/" && cp "$tree"/dist/{openrc-service,logrotate} "$new/services/" || return
	for daemon in master agent; do
		sed 's,@bindir@,/opt/tripod/current/bin,g' "$tree/dist/tripod-$daemon.service.in" >"$new/services/tripod-$daemon.service"
	done
	printf '%s\n' "version=$series.$1" "architecture=$architecture" kernel=5.8 >"$new/tripod-release"
	(cd "$new" && eval "${2:-}") && release_seal "$new" && release_pack "$new" "$archive" && rm -r "$new" &&
		openssl dgst -sha256 -sign "$work/key" -out "$archive.sig" "$archive"
}
# For make_release: a program that passes the test of install.sh, and otherwise runs the command.
replace_program() { # COMMAND
	# shellcheck disable=SC2016
	printf '#!/bin/sh\n[ "$1" = --version ] || %s\n' "$1" >bin/tripod
}

# ---- machines: number N has the name mN and the address 10.0.0.N ----

# For scripts with "# needs: debian=host,depends,systemd,dbus,openrc[,PACKAGES]".
make_root() { # [PACKAGES, between commas]
	local root=$work/root

	debian_unpack "host,depends,systemd,dbus,openrc${1:+,$1}" "$root" || return
	# Without Debian's services, which would configure the kernel of this machine.
	rm -rf "$root"/etc/{runlevels/*,init.d}/* "$root"/var/{cache,lib}/apt
	ln -s /dev/null "$root/etc/systemd/system/systemd-sysctl.service"
	ln -s /dev/null "$root/etc/systemd/system/systemd-binfmt.service"
	echo 'nameserver 10.0.0.254' >"$root/etc/resolv.conf"
}
add_libraries() {
	ldd "$BUILD/tripod" | awk '$2 == "=>" { print $3 }' | xargs cp -L -t "$work/root/usr/local/lib" && ldconfig -r "$work/root"
}
make_network() {
	ip netns add "$network" && ip -n "$network" -batch - <<-END
		link add br0 address 02:00:00:00:00:fe type bridge
		address add 10.0.0.254/24 dev br0
		link set br0 up
		link set lo up
	END
}
on() { # NUMBER COMMAND...
	system=m$1 in_system env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root "${@:2}"
}
boot() { # NUMBER
	local init=(/init)

	[ "${managers[$1]}" != systemd ] || init=()
	system=m$1 systemd_boot "$work/m$1" "${init[@]}" &&
		ip -n "$network" link add "m$1" type veth peer name eth0 address "02:00:00:00:00:0$1" netns "${systemd_pids[m$1]}" &&
		ip -n "$network" link set "m$1" master br0 up && on "$1" ip address add "10.0.0.$1/24" dev eth0 && on "$1" ip link set eth0 up &&
		{ [ "${managers[$1]}" != openrc ] || on "$1" sh -c 'mkdir /run/openrc && touch /run/openrc/softlevel && openrc default'; }
}
cut_power() { # NUMBER...
	local m

	for m; do
		ip -n "$network" link delete "m$m"
		system=m$m systemd_cut
	done
}
make_machine() { # NUMBER systemd|openrc|none
	local root=$work/m$1

	managers[$1]=$2
	cp -al "$work/root" "$root" && rm -r "${root:?}"/{etc,var} && cp -a "$work"/root/{etc,var} "$root/" &&
		printf '#!/bin/sh\ntouch /run/booted\nwhile sleep 1000; do :; done\n' | install /dev/stdin "$root/init" && boot "$1"
}
