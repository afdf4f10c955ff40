# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e/long: new root directories of Debian, with the kernel and the package sources of this machine.
#
#   . "$(dirname "$0")/../../lib/debian.sh"
#   debian_unpack SUITE ROOT        a minimal Debian, or with SUITE,PACKAGE... a larger one: see tests/inputs/debian
#   debian_add ROOT PACKAGE...      downloads and installs them, and starts none of their services
#   debian_install ROOT [DEB]       installs Tripod's package and what it recommends, in a root of SUITE,cached
#   debian_run ROOT COMMANDS        runs shell commands there, without access to files outside
#   debian_end                      ends what debian_run has started; to be called by the trap EXIT
. "$tree/tests/lib/inputs.sh"
debian_archives=$tree/build/debian
# Other packages recommend hundreds of megabytes, such as criu with Python.
debian_recommended=(haproxy busybox-static systemd dbus)
debian_running=

debian_site() {
	# shellcheck disable=SC2016 # A field of apt.
	apt-get indextargets --format '$(SITE)' 'Created-By: Packages' 'Origin: Debian' 'Label: Debian' 'Component: main' | head -n 1
}
debian_unpack() {
	need_input debian "$1" && mkdir -p "$2" && tar -C "$2" -xpf "$debian_archives/$1.tar" && cp /etc/resolv.conf "$2/etc/resolv.conf"
}
debian_apt() { # ROOT ARGUMENT...
	chroot "$1" env DEBIAN_FRONTEND=noninteractive apt-get -q -y --no-install-recommends "${@:2}"
}
debian_add() {
	printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$1/usr/sbin/policy-rc.d" &&
		debian_apt "$1" update && debian_apt "$1" install "${@:2}" && debian_apt "$1" clean
}
debian_install() {
	unshare --net chroot "$1" env DEBIAN_FRONTEND=noninteractive apt-get -q -y --no-install-recommends install "${@:2}" "${debian_recommended[@]}"
}

# Test clusters there choose their addresses in this machine's network, so they need its lock.
debian_inside='
mount --bind "$0" "$0" && cd "$0" && mount -t proc proc proc && mount --rbind /sys sys && mount --rbind /dev dev &&
	touch {/,}run/tripod-up.lock && mount --bind {/,}run/tripod-up.lock &&
	pivot_root . old && cd / && umount -l /old || exit 1
eval "$1"'
debian_run() {
	local status

	unshare --mount --pid --fork --kill-child --propagation private env HOME=/root bash -c "$debian_inside" "$1" "$2" </dev/null &
	debian_running=$! # In the background, so that signals are handled at once.
	wait $debian_running
	status=$?
	debian_running=
	return $status
}
# unshare takes no other signal than SIGKILL, which ends all within.
debian_end() {
	[ -z "$debian_running" ] || { kill -KILL $debian_running; wait $debian_running; } 2>/dev/null
}
