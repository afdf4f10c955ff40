# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e/long: a virtual machine with Debian's kernel, for what the kernel of the test machine lacks or must not be used for.
# QEMU runs in a network namespace of its own, so that the machine can reach nothing outside. in_vm_namespace COMMAND runs a client there.
#
#   . "$(dirname "$0")/../../lib/vm.sh"
#   vm_unpack ROOT WORD...       a root directory of vm_suite, for scripts with "# needs: machine=SUITE,WORD..."
#   vm_add_tripod ROOT           the programs of BUILD, with their libraries
#   vm_boot ROOT [PARAMETER...]  boots from ROOT.img, which is made at the first call. The machine is 10.0.2.15; its port 6443 is vm_api
#   vm_run COMMANDS              runs shell commands there
#   vm_end                       cuts the power; to be called by the trap EXIT
. "$tree/tests/lib/debian.sh"
vm_namespace=tripod-vm-$$
vm_api=https://127.0.0.1:6443
vm_suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
vm_pid=
vm_run_s=900 # The limit of one vm_run.
vm_parameters='rw console=ttyS0 quiet net.ifnames=0 mitigations=off tsc=reliable clocksource=tsc'
# Without the processor's support, /dev/kvm may open and then fail at the guest's first unusual instruction.
vm_has_kvm() { grep -qwE 'vmx|svm' /proc/cpuinfo; }
if vm_has_kvm; then
	vm_processor=(-accel kvm -accel tcg -cpu 'max,-avx,-avx2')
else
	# A plain model: QEMU emulates the string instructions, which newer ones announce as fast, a byte at a time.
	# After cmpxchg16b, QEMU 7.2 now and then leaves garbage in the flags, and the guest's kernel dies of a double fault.
	vm_processor=(-accel tcg -cpu 'qemu64,+rdrand,-cx16')
	# Translated code is kept by virtual address. With random addresses each new process would have its libraries translated again.
	vm_parameters+=' norandmaps init_on_alloc=0 cryptomgr.notests'
	vm_parameters+=' rodata=off nowatchdog randomize_kstack_offset=off hardened_usercopy=off transparent_hugepage=madvise'
	# The guest reads this machine's TSC. On a busy machine it may measure a wrong frequency, and then its timeouts expire early.
	# BogoMIPS are twice the frequency in MHz.
	vm_parameters+=$(awk '$1 == "bogomips" { printf " tsc_early_khz=%d", $3 * 500; exit }' /proc/cpuinfo)
fi

# For tests of deadlines, before vm_boot. An emulated machine's clock then advances by one nanosecond for each instruction, so its programs
# see a processor of 1 GHz, however slow the emulation and however busy this machine is.
vm_count_instructions() {
	vm_has_kvm && return
	vm_processor+=(-icount shift=0)
	vm_parameters+=' tsc_early_khz=1000000'
}

vm_unpack() {
	local name

	name=$(IFS=, && echo "$vm_suite,${*:2}")
	need_input machine "$name" && mkdir -p "$1" && tar -C "$1" -xpf "$debian_archives/machine-$name.tar"
}
vm_add_libraries() { # ROOT PROGRAM
	local library loaded_later=(/usr/lib/*/libarchive.so.13 /usr/lib/*/libcurl.so.4)

	for library in $(ldd "$2" "${loaded_later[@]}" | awk '$2 == "=>" { print $3 }') "${loaded_later[@]}"; do
		[ -e "$1$library" ] || cp "$library" "$1$library" || return
	done
}
vm_add_tripod() { # ROOT
	install -s "$BUILD"/tripod{,-pause,-fence} "$1/usr/bin/" && vm_add_libraries "$1" "$BUILD/tripod"
}

vm_write_init() { # ROOT
	cat >"$1/vm-init" <<-'END'
		#!/bin/bash
		export PATH=/usr/sbin:/usr/bin HOME=/root
		mount -t proc proc /proc
		mount -t sysfs sysfs /sys
		mount -t tmpfs -o mode=755 run /run
		mkdir /dev/pts && mount -t devpts devpts /dev/pts
		ln -s /proc/self/fd /dev/fd
		ln -s fd/0 /dev/stdin && ln -s fd/1 /dev/stdout && ln -s fd/2 /dev/stderr
		mount --make-rshared /
		mount -t cgroup2 none /sys/fs/cgroup
		hostname vm
		/lib/systemd/systemd-udevd --daemon
		ip link set lo up
		ip link set eth0 up
		ip address add 10.0.2.15/24 dev eth0
		ip route add default via 10.0.2.2
		busybox nc -ll -p 23 -e /bin/bash &
		while sleep 1000; do :; done # As process 1, bash reaps orphans while it waits.
	END
	chmod +x "$1/vm-init"
}
in_vm_namespace() {
	ip netns exec "$vm_namespace" "$@"
}
vm_run() { # COMMANDS [ADDRESS]
	in_vm_namespace python3 -Sc '
import shlex, socket, sys
with socket.create_connection((sys.argv[2], 23), int(sys.argv[3])) as s:
    # busybox nc ignores SIGCHLD, and programs that inherit that cannot wait for their children.
    s.sendall(f"env --default-signal bash -c {shlex.quote(sys.argv[1])} </dev/null >/run/output.$$ 2>&1; s=$?; cat /run/output.$$; printf :$s; exit\n".encode())
    output, found, status = s.makefile().read().rpartition(":")
print(output, end="")
sys.exit(int(status) if found else 255)' "$1" "${2:-127.0.0.1}" "$vm_run_s"
}
vm_answers() { # [ADDRESS]
	timeout 10 ip netns exec "$vm_namespace" bash -c 'exec 3<>/dev/tcp/$0/23 && echo "echo up; exit" >&3 && grep -q up <&3' "${1:-127.0.0.1}"
}
# In a session of its own, QEMU outlives an interrupt, and the trap EXIT can still read the machine's logs.
vm_boot() { # ROOT PARAMETER...
	local root=$1

	shift
	[ -e "$root.img" ] || { vm_write_init "$root" && mke2fs -q -t ext4 -d "$root" "$root.img" 4G; } || return
	ip netns add "$vm_namespace" && in_vm_namespace ip link set lo up || return
	setsid ip netns exec "$vm_namespace" qemu-system-x86_64 "${vm_processor[@]}" -m 2G -nodefaults -display none -no-reboot \
		-serial "file:$root.console" -kernel "$root/boot/vmlinux" -initrd "$root/boot/initrd" \
		-append "$vm_parameters panic=-1 next=/vm-init $*" \
		-drive "file=$root.img,format=raw,if=virtio,cache=unsafe" \
		-nic user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:23-:23,hostfwd=tcp:127.0.0.1:6443-:6443 >"$root.qemu" 2>&1 &
	vm_pid=$!
	until_ok 120 vm_answers || { tail -n 20 "$root.qemu" "$root.console"; return 1; }
}
vm_end() {
	[ -z "$vm_pid" ] || { kill -KILL "$vm_pid"; wait "$vm_pid"; } 2>/dev/null
	vm_pid=
	ip netns delete "$vm_namespace" 2>/dev/null
}
