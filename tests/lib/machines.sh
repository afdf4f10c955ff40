# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e that set up machines with `tripod init` and `tripod join`. A machine is a network namespace with directories of its
# own; all are connected by a bridge, without access to the host. It drops packets with the addresses of pods.
#
#   . "$(dirname "$0")/../../lib/machines.sh"
#   machines_up 3                   machines 1 to 3 with the addresses 10.0.0.1 to 10.0.0.3
#   machines_up 3 fd00::            the same with the addresses fd00::1 to fd00::3 only
#   machine 1 init --name m1        runs `tripod init` there
#   on 1 COMMAND                    runs a command there
#   kube 1 get nodes                kubectl with the kubeconfig of machine 1
set -u
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# Nodes of the same name have the same cgroup, also those of other scripts.
[ -n "${OUTER_NAMESPACES:-}" ] || CPU_SHARES=1024 exec "$tree/tests/lib/confine" "$0" "$@"
. "$tree/tests/lib/check.sh"
. "$tree/tests/lib/strict_network.sh"
BUILD=${BUILD:-$tree/build/release}
TOOLS=${TOOLS:-$tree/build/tools/bin}
PATH=$BUILD:$TOOLS:$PATH
DIR=$(mktemp -d /tmp/tripod-e2e.XXXXXX)
. "$tree/tests/lib/hosts/installed.sh"
prepare_host
[ -z "${TRIPOD_MASTER_USER:-}" ] || chmod 711 "$DIR" # Otherwise masters keep the user root.
export KUBECACHEDIR=$DIR/kubectl-cache
TAG=tm$$
MACHINES=0

machines_end() {
	local status=$? m pid

	trap '' INT TERM
	end_jobs
	wait 2>/dev/null
	forbid_crashes "$DIR"/*/data/log/*.log
	for ((m = 1; m <= MACHINES; m++)); do
		if [ $failed -ne 0 ]; then
			tail -q -n 12 "$DIR/$m"/data/log/*.log 2>/dev/null
		fi
		machine $m reset --yes >/dev/null 2>&1
		for pid in $(ip netns pids "$TAG-$m" 2>/dev/null); do
			kill -9 "$pid" 2>/dev/null
		done
		ip netns delete "$TAG-$m" 2>/dev/null
	done
	ip netns delete "$TAG-bridge" 2>/dev/null
	release_disk
	rm -rf "$DIR"
	[ $failed -eq 0 ] || exit 1
	exit $status
}
trap machines_end EXIT
trap 'failed=1; exit 1' INT TERM

machines_up() {
	local m

	ip netns add "$TAG-bridge"
	ip -n "$TAG-bridge" link add br0 type bridge
	ip -n "$TAG-bridge" link set br0 up
	# Machines also move to other subnets, and some are behind a router.
	check_sources "$TAG-bridge" 10.0.0.0/12 192.168.0.0/16 fd00::/31 fd01::/32
	MACHINES=$1
	for ((m = 1; m <= MACHINES; m++)); do
		ip netns add "$TAG-$m"
		ip -n "$TAG-bridge" link add "m$m" type veth peer name eth0 netns "$TAG-$m"
		ip -n "$TAG-bridge" link set "m$m" master br0 up
		ip -n "$TAG-$m" link set lo up
		case ${2:-} in
		*:) ip -n "$TAG-$m" addr add "$2$m/64" dev eth0 nodad ;;
		*) ip -n "$TAG-$m" addr add "10.0.0.$m/24" dev eth0 ;;
		esac
		ip -n "$TAG-$m" link set eth0 up
		filter_strictly "$TAG-$m"
		mkdir "$DIR/$m"
	done
}
on() {
	local m=$1

	shift
	nsenter --net="/run/netns/$TAG-$m" "$@"
}
machine() {
	case $2 in
	token | user) on "$1" tripod "${@:2}" --cluster "$DIR/$1/etc" ;;
	*) on "$1" tripod "${@:2}" --config-dir "$DIR/$1/etc" --data-dir "$DIR/$1/data" ;;
	esac
}
# at NUMBER COMMAND...: a command on that master, with its configuration.
at() {
	case "$2 ${3:-}" in
	'backup restore' | 'cluster recover') on "$1" tripod "${@:2}" --config "$DIR/$1/etc/master.json" ;;
	*) on "$1" tripod "${@:2}" --cluster "$DIR/$1/etc/master.json" ;;
	esac
}
kube() {
	local m=$1

	shift
	on "$m" kubectl-1.36 --kubeconfig "$DIR/$m/etc/admin.conf" "$@"
}
