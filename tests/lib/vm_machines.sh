# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e/long: virtual machines as Debian 13's installer leaves them, with its kernel, systemd, cgroup v2, AppArmor and DHCP.
# They share a bridge in a network namespace of their own, from which nothing leads outside. Machine N is "mN" at 10.0.0.1N.
#
#   . "$(dirname "$0")/../../lib/vm_machines.sh"
#   machines_unpack ROOT PACKAGE...   a root directory with these further packages, which does not have Tripod yet
#   machines_shorten_boot ROOT        for tests with many boots: no hardware but disk, network and console is set up
#   machines_create ROOT N...         a disk for each machine, and their network
#   machine_start N [OPTION...]       powers it on, with these further options of QEMU
#   machine_wait N                    waits until it has an address and runs commands
#   on N COMMANDS                     runs shell commands there
#   machine_cut N                     cuts its power
#   machine_limit_disk N IOPS         limits the reads and writes of its disk; 0 = no limit
#   machine_lease N ADDRESS           DHCP gives it this address from now on; machine_addresses[N] has it
#   machines_end                      to be called by the trap EXIT
. "$tree/tests/lib/vm.sh"
vm_suite=trixie
machines_root=
machines_dhcp=
machine_disk_size=4G
declare -A machine_pids=() machine_addresses=()

machines_unpack() {
	vm_unpack "$1" systemd-sysv dbus apparmor ifupdown dhcpcd-base "${@:2}"
}
# An initial RAM disk without udev, which only mounts the root.
write_small_initrd() { # ROOT
	local root=$1 dir=$1.initrd version module

	version=$(basename "$root"/usr/lib/modules/*)
	mkdir -p "$dir"/{dev,root} && cp "$root/bin/busybox" "$dir" && echo '#!/busybox sh' >"$dir/init" && chmod +x "$dir/init" || return
	for module in $(chroot "$root" modprobe -S "$version" --show-depends -a virtio_pci virtio_blk crc32c_generic ext4 |
		awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
		xz -dcf "$root$module" >"$dir/$(basename "$module" .xz)" && echo "/busybox insmod /$(basename "$module" .xz)" >>"$dir/init"
	done
	echo '/busybox mount -t devtmpfs dev /dev && /busybox mount -t ext4 /dev/vda /root && exec /busybox switch_root /root /sbin/init' >>"$dir/init"
	(cd "$dir" && find . | ./busybox cpio -o -H newc) >"$root/boot/initrd.img-$version"
}
machines_shorten_boot() {
	local root=$1 units=$1/etc/systemd/system

	vm_parameters+=' lsm=landlock,yama,apparmor nokaslr'
	printf '%s\n' noarp nodelay ipv4only >>"$root/etc/dhcpcd.conf"
	mkdir "$units/systemd-udev-trigger.service.d" &&
		printf '%s\n' '[Service]' ExecStart= 'ExecStart=udevadm trigger --action add -y virtio? -y vda -y ttyS0 -y lo' \
			>"$units/systemd-udev-trigger.service.d/few.conf" &&
		chroot "$root" systemctl --quiet mask modprobe@{drm,efi_pstore,fuse}.service ldconfig.service lvm2-monitor.service \
			systemd-journal-catalog-update.service getty.target systemd-{binfmt,udev-load-credentials}.service \
			sys-kernel-{debug,tracing}.mount dev-hugepages.mount &&
		rm -f "$root"/usr/lib/systemd/system-generators/* && write_small_initrd "$root"
}
# Removes what served the installation, and what each machine gets by itself.
seal_root() {
	local root=$1

	rm -f "$root/usr/sbin/policy-rc.d" "$root/etc/hostname" "$root/etc/dpkg/dpkg.cfg.d/00-machine" "$root/var/lib/dbus/machine-id"
	: >"$root/etc/machine-id" # Empty, so that the first boot does not enable every unit.
	: >"$root/etc/resolv.conf"
	echo '/dev/vda / ext4 errors=remount-ro 0 0' >"$root/etc/fstab"
	mkdir -p "$root/etc/network"
	printf 'auto lo\niface lo inet loopback\nallow-hotplug eth0\niface eth0 inet dhcp\n' >"$root/etc/network/interfaces"
	cat >"$root/etc/systemd/system/commands.service" <<-END
		[Service]
		Environment=HOME=/root
		ExecStart=/bin/busybox nc -ll -p 23 -e /bin/bash
		[Install]
		WantedBy=multi-user.target
	END
	chroot "$root" systemctl --quiet enable commands.service
	# Profiles of desktop programs, which an emulated machine would compile for minutes.
	find "$root/etc/apparmor.d" -maxdepth 1 -type f ! -name runc ! -name crun -delete
	# Their runs would take the processor of an emulated machine for minutes.
	chroot "$root" systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_reap.service
}
machines_create() {
	local n

	machines_root=$1
	shift
	seal_root "$machines_root" && mke2fs -q -t ext4 -d "$machines_root" "$machines_root.img" "$machine_disk_size" || return
	ip netns add "$vm_namespace" && in_vm_namespace ip -batch - <<-END || return
		link set lo up
		link add br0 type bridge
		address add 10.0.0.1/24 dev br0
		link set br0 up
	END
	for n; do
		cp --sparse=always "$machines_root.img" "$machines_root-$n.img" &&
			in_vm_namespace ip tuntap add "tap$n" mode tap && in_vm_namespace ip link set "tap$n" master br0 up || return
		machine_addresses[$n]=10.0.0.1$n
	done
	start_dhcp
}
stop_dhcp() {
	[ -z "$machines_dhcp" ] || { kill "$machines_dhcp"; wait "$machines_dhcp"; } 2>/dev/null
}
start_dhcp() {
	local n

	printf '%s\n' 'interface br0' 'start 10.0.0.100' 'end 10.0.0.110' "lease_file $machines_root.leases" 'option subnet 255.255.255.0' \
		'option router 10.0.0.1' 'option dns 10.0.0.1' >"$machines_root.dhcp"
	for n in "${!machine_addresses[@]}"; do
		echo "static_lease 52:54:00:00:00:0$n ${machine_addresses[$n]}" >>"$machines_root.dhcp"
	done
	ip netns exec "$vm_namespace" busybox udhcpd -f "$machines_root.dhcp" >"$machines_root.dhcp.log" 2>&1 &
	machines_dhcp=$!
}
machine_lease() {
	machine_addresses[$1]=$2
	stop_dhcp
	start_dhcp
}
machine_start() {
	ip netns exec "$vm_namespace" qemu-system-x86_64 "${vm_processor[@]}" -m 1G -nodefaults -display none \
		-serial "file:$machines_root-$1.console" -kernel "$machines_root"/boot/vmlinuz-* -initrd "$machines_root"/boot/initrd.img-* \
		-append "$vm_parameters systemd.hostname=m$1" \
		-drive "file=$machines_root-$1.img,format=raw,if=virtio" -monitor "unix:$machines_root-$1.monitor,server,nowait" \
		-nic "tap,ifname=tap$1,script=no,downscript=no,model=virtio-net-pci,mac=52:54:00:00:00:0$1" "${@:2}" >"$machines_root-$1.qemu" 2>&1 &
	machine_pids[$1]=$!
}
machine_wait() {
	until_ok 300 eval "sleep 1 && vm_answers ${machine_addresses[$1]}" || { tail -n 20 "$machines_root-$1".{qemu,console}; return 1; }
}
on() {
	vm_run "$2" "${machine_addresses[$1]}"
}
machine_cut() {
	{ kill -KILL "${machine_pids[$1]}"; wait "${machine_pids[$1]}"; } 2>/dev/null
	unset "machine_pids[$1]"
}
machine_limit_disk() {
	python3 -c '
import socket, sys
with socket.socket(socket.AF_UNIX) as s:
    s.connect(sys.argv[1])
    s.sendall(f"block_set_io_throttle virtio0 0 0 0 {sys.argv[2]} 0 0\ninfo status\n".encode())
    sys.exit(not any("VM status" in line for line in s.makefile()))' "$machines_root-$1.monitor" "$2"
}
machines_end() {
	local n

	for n in "${!machine_pids[@]}"; do
		machine_cut "$n"
	done
	stop_dhcp
	vm_end
}
