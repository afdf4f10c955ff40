# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e/long: virtual machines as Debian 13's installer leaves them, with its kernel, systemd, cgroup v2, AppArmor and DHCP.
# They share a bridge in a network namespace of their own, from which nothing leads outside. Machine N is "mN" at 10.0.0.1N.
#
#   . "$(dirname "$0")/../../lib/vm_machines.sh"
#   machines_add_tripod ROOT          after vm_unpack: the programs of BUILD and their units
#   machines_shorten_boot ROOT        for tests with many boots: no hardware but disk, network and console is set up
#   machines_strip ROOT               the same, and only the services that a node needs; for tests that are not about the host
#   machines_create ROOT N...         a disk for each machine, and their network
#   machine_start N [OPTION...]       powers it on, with these further options of QEMU
#   machine_wait N                    waits until it has an address and runs commands
#   on N COMMANDS                     runs shell commands there
#   machine_cut N                     cuts its power
#   machine_limit_disk N IOPS [BYTES] limits the requests and the bytes of its disk in a second; 0 = no limit
#   machine_describe N                prints what can be seen from outside of a machine that does not answer
#   machine_lease N ADDRESS           DHCP gives it this address from now on; machine_addresses[N] has it
#   machines_end                      to be called by the trap EXIT
. "$tree/tests/lib/vm.sh"
vm_suite=trixie
machines_root=
machines_dhcp=
machine_disk_size=4G
machines_mtu=1500 # Another one needs machines_strip.
declare -A machine_pids=() machine_addresses=()

machines_add_tripod() {
	local unit

	vm_add_tripod "$1" || return
	for unit in tripod-master.service tripod-agent.service; do
		sed 's|@bindir@|/usr/bin|; /@docdir@/d' "$tree/dist/$unit.in" >"$1/usr/lib/systemd/system/$unit" || return
	done
}
machines_shorten_boot() {
	local root=$1 units=$1/etc/systemd/system

	vm_parameters+=' lsm=landlock,yama,apparmor'
	printf '%s\n' noarp nodelay ipv4only >>"$root/etc/dhcpcd.conf"
	mkdir "$units/systemd-udev-trigger.service.d" &&
		printf '%s\n' '[Service]' ExecStart= 'ExecStart=udevadm trigger --action add -y eth0 -y vda -y ttyS0 -y lo' \
			>"$units/systemd-udev-trigger.service.d/few.conf" &&
		chroot "$root" systemctl --quiet mask modprobe@{drm,efi_pstore,fuse}.service ldconfig.service lvm2-monitor.service \
			systemd-journal-catalog-update.service getty.target systemd-{binfmt,udev-load-credentials}.service \
			sys-kernel-{debug,tracing}.mount dev-hugepages.mount &&
		rm -f "$root"/usr/lib/systemd/system-generators/*
}
# BusyBox asks for the address, once in each boot. As with ifupdown, a shutdown takes the link down.
write_dhcp_service() { # ROOT
	install /dev/stdin "$1/usr/local/sbin/use-lease" <<-'END'
		#!/bin/busybox sh
		ip link set eth0 up
		[ "$1" = bound ] && ip link set eth0 mtu "$mtu" && ip address add "$ip/$mask" dev eth0 && ip route add default via "$router" &&
			echo "nameserver $dns" >/etc/resolv.conf
	END
	cat >"$1/etc/systemd/system/dhcp.service" <<-END
		[Unit]
		Before=network.target network-online.target commands.service
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		ExecStart=/bin/busybox udhcpc -f -q -A 1 -O mtu -s /usr/local/sbin/use-lease
		ExecStop=/bin/busybox ip link set eth0 down
		[Install]
		WantedBy=multi-user.target
	END
	chroot "$1" systemctl --quiet enable dhcp.service
}
# What acts on block devices stays, since it can race with an agent.
machines_strip() {
	local root=$1
	local units='dbus|logind|journald|journal-flush|udev|sysctl|static-nodes|tmpfiles-setup-dev|kernel-config|run-lock|blk-availability'
	local rules='udev-default|dm|lvm|block|persistent-storage\.|ext4|xfs|systemd'

	machines_shorten_boot "$root" || return
	find "$root"/{etc,usr/lib}/systemd/system/*.wants -type l -regextype egrep ! -regex ".*($units)[^/]*" -delete &&
		find "$root/usr/lib/udev/rules.d" -type f -regextype egrep ! -regex ".*-($rules)[^/]*" -delete || return
	# Without their sandboxes, whose filters are compiled at each start.
	sed -i -E '/^(SystemCall|Restrict|Protect|Private|MemoryDeny|LockPersonality|IPAddress|DeviceAllow|ReadWritePaths)/d' \
		"$root"/usr/lib/systemd/system/systemd-{journald,udevd,logind}.service && write_dhcp_service "$root"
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
		link add br0 mtu $machines_mtu type bridge
		address add 10.0.0.1/24 dev br0
		link set br0 up
	END
	for n; do
		cp --sparse=always "$machines_root.img" "$machines_root-$n.img" &&
			in_vm_namespace ip tuntap add "tap$n" mode tap && in_vm_namespace ip link set "tap$n" mtu "$machines_mtu" master br0 up || return
		machine_addresses[$n]=10.0.0.1$n
	done
	rm "$machines_root.img"
	start_dhcp
}
stop_dhcp() {
	[ -z "$machines_dhcp" ] || { kill "$machines_dhcp"; wait "$machines_dhcp"; } 2>/dev/null
}
start_dhcp() {
	local n

	printf '%s\n' 'interface br0' 'start 10.0.0.100' 'end 10.0.0.110' "lease_file $machines_root.leases" 'option subnet 255.255.255.0' \
		'option router 10.0.0.1' 'option dns 10.0.0.1' "option mtu $machines_mtu" >"$machines_root.dhcp"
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
# A power cut only kills QEMU, so its writes need not reach this machine's disk. In a session of its own, QEMU outlives
# the interrupt at the time limit, and the trap EXIT can still read the machine's logs.
machine_start() {
	setsid ip netns exec "$vm_namespace" qemu-system-x86_64 "${vm_processor[@]}" -m 1G -nodefaults -display none \
		-serial "file:$machines_root-$1.console" -kernel "$machines_root/boot/vmlinux" -initrd "$machines_root/boot/initrd" \
		-append "$vm_parameters sysrq_always_enabled systemd.hostname=m$1" \
		-drive "file=$machines_root-$1.img,format=raw,if=virtio,cache=unsafe" -monitor "unix:$machines_root-$1.monitor,server,nowait" \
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
machine_monitor() { # N COMMAND: prints the answer of QEMU's monitor
	python3 -c '
import socket, sys
with socket.socket(socket.AF_UNIX) as s:
    s.settimeout(60)
    s.connect(sys.argv[1])
    s.sendall(f"{sys.argv[2]}\ninfo status\n".encode())
    for line in s.makefile():
        if "\x1b" not in line:  # The echo of a command has escape sequences.
            print(line, end="")
        if "VM status" in line:
            sys.exit()
sys.exit(1)' "$machines_root-$1.monitor" "$2"
}
machine_limit_disk() {
	machine_monitor "$1" "block_set_io_throttle virtio0 ${3:-0} 0 0 $2 0 0" >/dev/null
}
# The keys make a kernel that still takes interrupts print its blocked and running tasks.
machine_describe() {
	local key

	for key in 8 w l; do
		machine_monitor "$1" "sendkey alt-sysrq-$key" >/dev/null && sleep 2
	done
	machine_monitor "$1" 'info registers' | grep -E '^(RIP=|VM status)'
	tail -n 200 "$machines_root-$1".{qemu,console}
}
machines_end() {
	local n

	for n in "${!machine_pids[@]}"; do
		machine_cut "$n"
	done
	stop_dhcp
	vm_end
}
