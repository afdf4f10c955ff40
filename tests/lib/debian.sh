# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e/long: new root directories of Debian, with the kernel and the package sources of this machine.
#
#   . "$(dirname "$0")/../../lib/debian.sh"
#   debian_unpack SUITE ROOT        a minimal Debian. Its archive in build/debian is made at the first use and kept for a week
#   debian_install ROOT PACKAGE     installs the package of Tripod with what it recommends
#   debian_run ROOT COMMANDS        runs shell commands there, without access to files outside
#   debian_end                      ends what debian_run has started; to be called by the trap EXIT
debian_archives=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)/build/debian
debian_running=

debian_site() {
	# shellcheck disable=SC2016 # A field of apt.
	apt-get indextargets --format '$(SITE)' 'Created-By: Packages' 'Origin: Debian' 'Label: Debian' 'Component: main' | head -n 1
}
debian_bootstrap() { # SUITE ROOT
	debootstrap --variant=minbase --include=ca-certificates "$1" "$2" "$(debian_site)" || return
	# Uses the mirror or proxy in the apt configuration of this machine.
	apt-config dump | grep '^Acquire::' >"$2/etc/apt/apt.conf.d/00-machine"
	# The directory is removed soon: packages need not reach the disk.
	echo force-unsafe-io >"$2/etc/dpkg/dpkg.cfg.d/00-machine"
	mkdir "$2/old"
}
debian_unpack() (
	archive=$debian_archives/$1.tar
	mkdir -p "$debian_archives" "$2"
	exec 9>"$archive.lock"
	flock 9
	if [ -n "$(find "$archive" -mtime -7 2>/dev/null)" ]; then
		tar -C "$2" -xpf "$archive"
	else
		debian_bootstrap "$1" "$2" && tar -C "$2" -cf "$archive.new" . && mv "$archive.new" "$archive"
	fi && cp /etc/resolv.conf "$2/etc/resolv.conf" &&
		chmod 755 "$2" # The archive has the mode of its first root, perhaps that of mktemp; D-Bus does not run as root.
)

# Other packages recommend hundreds of megabytes, such as criu with Python.
debian_install() {
	chroot "$1" apt-get -q update && chroot "$1" env DEBIAN_FRONTEND=noninteractive apt-get -q -y --no-install-recommends install "$2" \
		haproxy busybox-static systemd dbus
}

debian_inside='
mount --bind "$0" "$0" && cd "$0" && mount -t proc proc proc && mount --rbind /sys sys && mount --rbind /dev dev &&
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
