# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e: a cluster of `tripod lab up` in a directory of its own, removed at the end, also after a failure.
#
#   . "$(dirname "$0")/../../lib/cluster.sh"
#   cluster_up            DIR, MASTERS, ETCDCTL_*, TLS_ARGS and ENDPOINTS are set
#   k get nodes           KUBECTL as the administrator, with K_OPTIONS
#   check NAME COMMAND    one PASS or FAIL line; see check.sh
set -u
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
. "$tree/tests/lib/check.sh"
BUILD=${BUILD:-$tree/build/release}
TOOLS=${TOOLS:-$tree/build/tools/bin}
PATH=$BUILD:$TOOLS:$PATH
DIR=$(mktemp -d /tmp/tripod-e2e.XXXXXX)
[ -z "${TRIPOD_MASTER_USER:-}" ] || chmod 711 "$DIR" # Otherwise masters keep the user root.
export KUBECACHEDIR=$DIR.cache # Not the user's: kubectl finds it by address, which an earlier cluster may have had.
. "$tree/tests/lib/kubectl.sh"
K_CONFIG=$DIR/admin.conf
K_WRAPPER=(timeout --foreground 300)

. "$tree/tests/lib/hosts/installed.sh"
. "$tree/tests/lib/strict_network.sh"
. "$tree/tests/lib/cri.sh"
[ -z "${BACK_END:-}" ] || cri_isolate "$@"

cluster_end() {
	local status=$?

	trap '' INT TERM
	cri_end
	end_jobs
	wait 2>/dev/null
	[ ! -e "$DIR/cluster.json" ] || tripod lab down --cluster "$DIR" >/dev/null
	forbid_crashes "$DIR"/log/*.log
	if [ $failed -ne 0 ]; then
		for f in $(ls "$DIR"/log/*.log 2>/dev/null); do
			echo "--- $(basename "$f")"
			tail -n 30 "$f"
		done
	fi
	umount "$DIR"/master-* "$DIR"/agent-* 2>/dev/null
	release_disk
	rm -rf "$DIR" "$DIR.cache"
	[ $failed -eq 0 ] || exit 1
	exit $status
}
trap cluster_end EXIT
trap 'exit 1' INT TERM

# as_installed AGENTS: the first command of a test of disks, memory or runtimes. A lab lowers the
# thresholds of eviction unless the agent's file has the key, and an empty map means the defaults.
as_installed() {
	local i

	prepare_host
	mkdir -m 700 "$DIR/conf"
	for ((i = 1; i <= $1; i++)); do
		echo '{"evictionHard": {}}' >"$DIR/conf/agent-$i.json"
	done
}
lab_up() {
	tripod lab up --cluster "$DIR" "$@"
}
cluster_up() {
	with_defaults --agents 0 -- lab_up "$@" >"$DIR.up" 2>&1 || {
		cat "$DIR.up"
		rm -f "$DIR.up"
		fail up
		exit 1
	}
	rm -f "$DIR.up"
	set -a
	. "$DIR/etcdctl.env"
	set +a
	ENDPOINTS=${ETCDCTL_ENDPOINTS//https:\/\//}
	TLS_ARGS=(--ca "$ETCDCTL_CACERT" --cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY")
	TAG=$(jq -r .tag "$DIR/cluster.json")
	MASTERS=(master-1 master-2 master-3)
	[ -n "${ISOLATED:-}" ] || keep_queries_inside
	until_ok 20 has_default_objects || fail up "the namespace default lacks its objects"
	[ -z "${BACK_END:-}" ] || use_cri agent-1
	[ -z "${OCI_RUNTIME:-}" ] || reconfigure_agent agent-1 ".runtime = \"$OCI_RUNTIME\""
}
# Nodes read this machine's resolv.conf. Their queries end at the lab's bridge, so that a test sends none outside.
keep_queries_inside() {
	local rules='' word address

	while read -r word address _; do
		case $word:$address in
		nameserver:*:*) rules+="ip6 daddr ${address%%%*} th dport 53 drop; " ;;
		nameserver:*) rules+="ip daddr $address th dport 53 drop; " ;;
		esac
	done </etc/resolv.conf
	nsenter --net="/run/netns/$TAG-fabric" nft "table bridge queries { chain forward { type filter hook forward priority 0; $rules}; }" ||
		fail up "the lab's queries are not kept inside"
}
# Controllers create them a moment after the masters are ready.
has_default_objects() {
	curl -sSf --fail-early --max-time 10 --unix-socket "$DIR/master-1/api.sock" \
		http://master/api/v1/namespaces/default/{serviceaccounts/default,configmaps/kube-root-ca.crt}
}
pid_of() {
	cat "$DIR/run/$1.pid"
}
reconfigure_master() { # NAME, FILTER of jq for its configuration
	end_processes TERM "$(pid_of "$1")"
	jq "$2" "$DIR/conf/$1.json" >"$DIR/changed.json" && cat "$DIR/changed.json" >"$DIR/conf/$1.json"
	nsenter "--net=/run/netns/$TAG-$1" tripod master --config "$DIR/conf/$1.json" >>"$DIR/log/$1.log" 2>&1 &
	echo $! >"$DIR/run/$1.pid"
}
status_json() {
	tripod status --cluster "$DIR" -o json
}
current_leader() {
	status_json | jq -enr 'input | [.members[] | select(.role == "leader")][0].name // empty'
}
# Waits for the end of an election.
leader() {
	current_leader || { until_ok 10 current_leader && current_leader; }
}
followers() {
	local l

	l=$(leader)
	for m in "${MASTERS[@]}"; do
		[ "$m" = "$l" ] || echo "$m"
	done
}
address_of() {
	jq -r --arg n "$1" '.masters[] | select(.name == $n) | .address' "$DIR/conf/$1.json"
}
endpoint_of() {
	echo "https://$(address_of "$1"):2379"
}
# ctl_at MEMBER ARGUMENT...: etcdctl that speaks to one member only.
ctl_at() {
	local endpoint

	endpoint=$(endpoint_of "$1")
	shift
	ETCDCTL_ENDPOINTS=$endpoint ETCDCTL_COMMAND_TIMEOUT=3s etcdctl "$@"
}
# All three answer, in one term, and have applied the same.
converged() {
	status_json | jq -en 'input | .members | (map(.role) | sort) == ["follower","follower","leader"] and (map(.lag) | max) == 0' >/dev/null
}
# Every master answers, and all have the same hash of all keys at one revision.
equal_hashes() {
	hashes_agree etcdctl endpoint hashkv --command-timeout=30s -w json
}
hashes_agree() { # COMMAND...: it prints the list of `etcdctl endpoint hashkv`
	local answers

	answers=$("$@") || return
	jq -en --argjson count ${#MASTERS[@]} 'input | map(.HashKV) | (map(.header.member_id) | unique | length) == $count and
		all(.hash != null) and (map([.hash, .header.revision]) | unique | length) == 1' <<<"$answers" || { echo "$answers"; return 1; }
}
# The virtual IP answers: kubectl itself does not try again when the master that it speaks to is killed.
api_answers() {
	until_ok 15 curl -sfk --max-time 1 "https://$(jq -r .virtualIP "$DIR/conf/master-1.json"):6443/readyz"
}
# What listens here is reached by pods, also where the kernel cannot masquerade them.
answer_pods() {
	local range address

	needs_exclusive pod-routes # All clusters have the same range for pods.
	k get nodes -o 'jsonpath={range .items[*]}{.spec.podCIDR} {.status.addresses[0].address}{"\n"}{end}' |
		while read -r range address; do
			ip route replace "$range" via "$address"
		done
}
# Load that checks itself in the background, and its verdict.
check_start() {
	etcdcheck_out=$DIR/check.json
	"$BUILD/tests/e2e/etcdcheck" --endpoints "$ENDPOINTS" "${TLS_ARGS[@]}" --writers 4 --readers 4 --watchers 4 "$@" \
		>"$etcdcheck_out" 2>"$DIR/check.err" &
	check_pid=$!
}
check_verdict() {
	local name=$1

	if wait $check_pid; then
		pass "$name"
		jq -c '{writes: .writes, acknowledged: .acknowledged, gaps_ms: .gaps_ms}' "$etcdcheck_out" 2>/dev/null | sed 's/^/  /'
	else
		fail "$name" "$(tail -n 3 "$etcdcheck_out" "$DIR/check.err" | tr '\n' ' ')"
	fi
}
# Frames from one node to another are dropped (one direction). cut all to begin with nothing cut.
net_cut() {
	nsenter --net="/run/netns/$TAG-fabric" nft -f - <<-END
		table bridge cut
		delete table bridge cut
		table bridge cut {
			set pairs { type ifname . ifname; $([ $# -eq 0 ] || printf 'elements = { %s };' "$(IFS=,; echo "$*")") }
			chain forward { type filter hook forward priority 0; policy accept; iifname . oifname @pairs drop; }
		}
	END
}
# delay_machine NAME MILLISECONDS: frames to and from the machine take so much longer, until it is powered off.
# A tap takes the place of its port in the switch, so that the other faults still work.
delay_machine() {
	local ip=(ip -n "$TAG-fabric") port=${1/#master-/m}

	port=${port/#agent-/a}
	"${ip[@]}" -batch - <<-END || return
		link add $port-line up type bridge
		link set $port down
		link set $port name $port-wire master $port-line up
		tuntap add $port-tap mode tap
		tuntap add $port mode tap
		link set $port-tap master $port-line txqueuelen 10000 up
		link set $port master br0 txqueuelen 10000 up
	END
	nsenter "--net=/run/netns/$TAG-fabric" nice -n -10 python3 "$tree/tests/lib/delay_line.py" "$port" "$port-tap" "$2" &
}
# "m1" of master-1: its port in the fabric.
port_of() {
	echo "m${1#master-}"
}
pair() {
	echo "\"$(port_of "$1")\" . \"$(port_of "$2")\""
}
