# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For scripts of tests/e2e/long: a cluster of three virtual machines, whose kernel can replicate volumes.
#
#   . "$(dirname "$0")/../../lib/volumes/replicated.sh"
#   replicated_prepare [PACKAGE...]  the root directory $root, with Tripod and the images in $DIR/images.
#                                    For scripts with "# needs: machine=trixie,volumes[,PACKAGE...]"
#   replicated_prepare_archive FILES the same, but the install.sh of this directory installs the archive beside it
#   replicated_up INIT JOIN [JOIN]   boots m1, m2 and perhaps m3, and runs init and the joins with these options
#   replicated_up_nodes [N...]       boots these nodes, or m1 to m3. Their master is a process of this machine, which saves its emulation
set -u
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
BUILD=${BUILD:-$tree/build/release}
TOOLS=${TOOLS:-$tree/build/tools/bin}
PATH=$TOOLS:$PATH
# shellcheck source=tests/lib/check.sh
. "$tree/tests/lib/check.sh"
# shellcheck source=tests/lib/vm_machines.sh
. "$tree/tests/lib/vm_machines.sh"
if [ "$(uname -m)" != x86_64 ] || ! command -v qemu-system-x86_64 >/dev/null; then
	echo "SKIP replicated: needs amd64 and qemu-system-x86"
	exit 77
fi
DIR=$(mktemp -d /tmp/tripod-replicated.XXXXXX)
root=$DIR/root
replicated_runtime=crun # In emulation runc takes five times as long to start a process.
vm_has_kvm || machines_mtu=32000 # In emulation, each packet of WireGuard costs about a millisecond.
trap 'replicated_end' EXIT
trap end_interrupted INT TERM

replicated_end() {
	local status=$? n

	[[ $status =~ ^(0|77)$ ]] || failed=1
	[ "$failed" = 0 ] || k get replicatedvolumes -o 'jsonpath={range .items[*]}{.status}{"\n"}{end}'
	for n in "${!machine_pids[@]}"; do
		[ "$failed" != 0 ] || break
		echo "--- m$n"
		vm_answers "${machine_addresses[$n]}" || { machine_describe "$n"; continue; }
		on "$n" 'cat /proc/mdstat; dmesg | tail -n 12; journalctl --no-pager -q -o cat -n 25 -u tripod-agent; journalctl --no-pager -q -o cat -n 25 -u tripod-master'
	done
	if [ -e "$DIR/master/run/master.pid" ]; then
		[ "$failed" = 0 ] || tail -n 25 "$DIR/master/log/master.log"
		forbid_crashes "$DIR/master/log/master.log"
		end_processes KILL "$(cat "$DIR/master/run/master.pid")"
	fi
	machines_end
	debian_end
	rm -rf --one-file-system "${DIR:?}"
	exit $((failed ? 1 : status))
}
CHECK_LOG=$DIR/output

# Asks rarely, since every answer costs the machines time.
soon() { # COMMAND...
	until_ok 80 slowly "$@"
}
slowly() {
	"$@" || { pause 2; return 1; }
}
. "$tree/tests/lib/kubectl.sh"
K_CONFIG=$DIR/admin.conf
K_OPTIONS=(--cache-dir "$DIR/cache" --request-timeout 30s)
K_WRAPPER=(in_vm_namespace)

# Any archive that is in $DIR/images by now is large, so it is unpacked without emulation.
add_images() {
	local agent=$root/var/lib/tripod/agent

	mkdir -p "$agent/archives" || return
	[ ! -d "$DIR/images" ] || "$tree/tests/lib/volumes/unpack-images" "$agent" "$DIR"/images/*.tar || return
	install -D "$root/bin/busybox" "$DIR/box/bin/busybox" && chroot "$DIR/box" /bin/busybox --install -s /bin &&
		"$tree/tests/lib/image.py" "$DIR/box" docker.io/library/box:1 "$agent/archives/box.tar"
}
replicated_unpack() { # [PACKAGE...]
	vm_unpack "$root" volumes "$@" && add_images || return
	rm -f "$root"/usr/lib/udev/rules.d/*-nfs.rules # They start a slow program for each new block device.
	# A client of NFS version 4 needs no daemon.
	chroot "$root" systemctl --quiet mask rpcbind.{service,socket} nfs-client.target
}
replicated_prepare() {
	replicated_unpack "$@" && machines_strip "$root" && machines_add_tripod "$root"
}
replicated_prepare_archive() {
	replicated_unpack && machines_strip "$root" && install_archive "$1"
}
install_archive() { # FILES
	install -D -t "$root/files" "$1"/{tripod-[0-9]*-amd64.tar.gz*,install.sh,SHA256SUMS} &&
		debian_run "$root" '/files/install.sh /files/*.tar.gz && rm -r /files'
}

set_up() { # MACHINE ARGUMENTS
	local option="--runtime $replicated_runtime"

	[[ $2 != *'--role witness'* ]] || option=
	machine_wait "$1" && on "$1" "tripod $2 $option"
}
start_machines() { # MACHINE...
	local n

	machines_create "$root" "$@" || return
	for n; do
		machine_start "$n"
	done
}
token_for() { # master|node
	sed -n "/add a $1/,/^  tripod join/s/^  tripod join.*--token \([^ ]*\).*/\1/p" "$DIR/init"
}
replicated_up() {
	local machines=(1 2 3) n

	machines=("${machines[@]:0:$#}")
	start_machines "${machines[@]}" && set_up 1 "init --virtual-ip 10.0.0.10 $1" >"$DIR/init" || { cat "$DIR/init"; return 1; }
	on 1 'cat /etc/tripod/admin.conf' >"$DIR/admin.conf" || return
	for n in "${machines[@]:1}"; do
		set_up "$n" "join 10.0.0.11 --token $(token_for master) ${!n}" || return
	done
	soon k get storageclass replicated
}
replicated_up_nodes() {
	[ $# != 0 ] || set -- 1 2 3
	start_machines "$@" || return
	in_vm_namespace "$BUILD/tripod" init --name master --role master --address 10.0.0.1 --config-dir "$DIR/etc" --data-dir "$DIR/master" \
		>"$DIR/init" || { cat "$DIR/init"; return 1; }
	cp "$DIR/etc/admin.conf" "$DIR/admin.conf" && join_nodes "$@"
}
join_nodes() { # MACHINE...
	local n joins=()

	for n; do
		set_up "$n" "join 10.0.0.1 --role node --token $(token_for node)" &
		joins[n]=$!
	done
	for n; do
		wait "${joins[n]}" || return
	done
	soon k get storageclass replicated
}
outside() { # ARGUMENT...: a command of tripod on this machine, after replicated_up_nodes
	in_vm_namespace "$BUILD/tripod" "$@" --cluster "$DIR/etc/master.json"
}
# For tests with many volumes. In emulation, udev's rules make the start of a volume several times slower.
stop_udev() { # MACHINE...
	local n

	for n; do
		on "$n" 'systemctl stop systemd-udevd-{kernel,control}.socket systemd-udevd' || return
	done
}
received_mib() { # MACHINE
	on "$1" 'echo $(($(cat /sys/class/net/eth0/statistics/rx_bytes) >> 20))'
}
set_storage() { # MACHINE VALUE
	on "$1" "sed -i '/replicatedStorage/d; 0,/{/s||{\n\"replicatedStorage\": \"$2\",\n|' /etc/tripod/agent.json && systemctl restart tripod-agent"
}
enable_snapshots() {
	outside settings set volumeSnapshots true && soon k get volumesnapshotclass replicated
}
nodes_are_ready() { # All three, and without taints.
	prints TrueTrueTrue k get nodes -o 'jsonpath={range .items[*]}{.status.conditions[?(@.type=="Ready")].status}{.spec.taints}{end}'
}
link() { # MACHINE up|down: the machine does not notice it
	in_vm_namespace bridge link set dev "tap$1" state "$([ "$2" = up ] && echo 3 || echo 0)" || { fail "link_of_m$1.goes_$2"; exit; }
}

# Synced writes to the first volume of a machine. fio joins the pod's cgroup, so it would be frozen with the pod. Its priority keeps other
# programs, such as restic, from delaying it on the only processor.
start_timed_writes() { # MACHINE PROGRAM_OF_THE_POD
	on "$1" 'set -- /dev/mapper/tripod-volume-*
		cd $(findmnt -nfo TARGET $1) && cgroup=$(cut -d : -f 3 /proc/$(busybox pidof '"$2"' | tr " " "\n" | sort -n | sed -n 1p)/cgroup) && rm -f timed.0.0 || exit
		(echo $BASHPID >/sys/fs/cgroup$cgroup/cgroup.procs && exec chrt 1 fio --name timed --thread --rw write --size 1m --sync 1 --thinktime 200ms \
			--time_based --runtime 900 --write_lat_log /run/writes) >/dev/null 2>&1 &
		echo $! >/run/fio.pid; sleep 10'
}
end_timed_writes() { # MACHINE
	on "$1" 'kill $(cat /run/fio.pid) && tail --pid $(cat /run/fio.pid) -f /dev/null && cat /run/writes_clat.1.log' >"$DIR/writes" && [ -s "$DIR/writes" ]
}
longest_write_pause() { # Between the ends of two writes, with the writer's own pause.
	awk 'NR > 1 && $1 - last > most { most = $1 - last; at = last } { last = $1 }
		END { print NR " writes: " most " ms, " int(at / 1000) " s after their start" }' "$DIR/writes"
}

record() { # [NAMESPACE/]CLAIM FILTER: jq's output for the status of its ReplicatedVolume
	local claim=$1

	[[ $claim = */* ]] || claim=default/$claim
	k get replicatedvolumes -o json | jq -enr --arg claim "$claim" "input | .items[].status | select(.claim == \$claim) | $2"
}
volume_of() { # CLAIM
	k get pvc "$1" -o 'jsonpath={.spec.volumeName}'
}
is_healthy() { # CLAIM
	record "$1" 'debug | .phase == "Healthy" and all(.copies[]; .state == "Current" and (.retiring or .predecessor | not))'
}
writer() { # CLAIM: the number of the machine
	record "$1" '.writer[1:]'
}
other_holder() { # CLAIM
	record "$1" '.writer as $w | first(.copies[] | select(.node != $w and .state != "Removed")).node[1:]'
}
differing_bytes() { # CLAIM: by a new comparison
	local before

	before=$(record "$1" .comparedTime) && k annotate replicatedvolume "$(volume_of "$1")" tripod.io/compare= >/dev/null &&
		soon record "$1" ".comparedTime != \"$before\"" >/dev/null && record "$1" '.differingBytes // 0'
}
