# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e that try agent/network: nodes as network namespaces on one bridge, pods as namespaces with plain
# processes in them, and tests/e2e/netnode in the place of an agent. Nothing of it can leave this machine.
#
#   . "$(dirname "$0")/../../lib/netlab.sh"
#   netlab_up 2 [host-gw|vxlan|auto] namespaces, nodes node-1.. (198.18.200.1 ..), their netnode programs
#   pod a 1                          a pod on node 1 with a server; its address is ${ip[a]}
#   object services web JSON         writes the object and notifies every node
#   outside                          198.18.200.254 in the namespace of the fabric: a client that is no node
set -u
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
. "$tree/tests/lib/check.sh"
. "$tree/tests/lib/strict_network.sh"
BUILD=${BUILD:-$tree/build/release}
TAG=tpnet$$
DIR=$(mktemp -d /tmp/tripod-netlab.XXXXXX)
declare -A ip=() node_pid=() pids=()

netlab_end() {
	local status=$? ns

	trap '' INT TERM
	for p in "${node_pid[@]}" "${pids[@]}"; do
		kill -9 "$p" 2>/dev/null
	done
	wait 2>/dev/null
	if [ $failed -ne 0 ]; then
		head -n 40 "$DIR"/*.log 2>/dev/null
	fi
	for ns in $(ip netns list | awk -v tag="$TAG-" 'index($1, tag) == 1 || index($1, "cni-" tag) == 1 { print $1 }'); do
		ip netns del "$ns"
	done
	rm -rf "$DIR"
	[ $failed -eq 0 ] || exit 1
	exit $status
}
trap netlab_end EXIT
trap 'exit 1' INT TERM

# in_ns NAME COMMAND...: inside a namespace of the lab: fabric, node-1, pod names.
in_ns() {
	nsenter --net=/run/netns/$TAG-"$1" "${@:2}"
}
# control NODE WORDS...: one command to a netnode, its answer.
control() {
	python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX)
s.settimeout(30)
s.connect(sys.argv[1])
s.sendall((" ".join(sys.argv[2:]) + "\n").encode())
b = b""
while not b.endswith(b"\n"):
    part = s.recv(4096)
    if not part:
        break
    b += part
print(b.decode().strip())' "$DIR/node-$1/control" "${@:2}"
}

# WITHOUT_BR_NETFILTER=yes: as on a kernel without that module. CNI_CONF, CNI, SERVICE_PROXY: the agent's keys.
start_node() {
	local kernel=()

	if [ "${WITHOUT_BR_NETFILTER:-}" = yes ]; then
		in_ns node-"$1" sh -c "echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables"
		kernel=(unshare -m --propagation slave sh -c 'mount -t tmpfs none /proc/sys/net/bridge && exec "$@"' -)
	fi
	nsenter --net=/run/netns/$TAG-node-"$1" "${kernel[@]}" "$BUILD/tests/e2e/netnode" node-"$1" 198.18.200."$1" "$DIR/node-$1" "$DIR/objects" "$backend" \
		"$DIR/resolv.conf" "${CNI_CONF:-}" "${CNI:-builtin}" "${SERVICE_PROXY:-builtin}" >>"$DIR/node-$1.log" 2>&1 &
	node_pid[$1]=$!
}
in_place() {
	grep -q "rules of services are applied" "$DIR/node-$1.log"
}
netlab_up() {
	nodes=$1 backend=${2:-host-gw}
	mkdir -p "$DIR"/objects/{services,endpointslices,nodes,pods,namespaces,networkpolicies}
	[ -e "$DIR/resolv.conf" ] || : >"$DIR/resolv.conf"
	ip netns add $TAG-fabric
	ip -n $TAG-fabric link set lo up
	ip -n $TAG-fabric link add br0 type bridge
	ip -n $TAG-fabric addr add 198.18.200.254/24 dev br0
	ip -n $TAG-fabric link set br0 up
	[ "$backend" = host-gw ] || check_sources $TAG-fabric 198.18.200.0/24
	for i in $(seq "$nodes"); do
		ip netns add $TAG-node-"$i"
		ip -n $TAG-node-"$i" link set lo up
		ip -n $TAG-fabric link add n"$i" type veth peer name eth0 netns $TAG-node-"$i"
		ip -n $TAG-fabric link set n"$i" master br0 up
		ip -n $TAG-node-"$i" addr add 198.18.200."$i"/24 dev eth0
		ip -n $TAG-node-"$i" link set eth0 up
		filter_strictly $TAG-node-"$i"
		cat >"$DIR/objects/nodes/node-$i" <<-END
		{"apiVersion":"v1","kind":"Node","metadata":{"name":"node-$i"},"spec":{"podCIDR":"10.244.$i.0/24",
		"podCIDRs":["10.244.$i.0/24"]},"status":{"addresses":[{"type":"InternalIP","address":"198.18.200.$i"}]}}
		END
	done
	for i in $(seq "$nodes"); do
		start_node "$i"
	done
	for i in $(seq "$nodes"); do
		until_ok 15 in_place "$i" || fail "netlab.node_$i" "no rules"
	done
}

# The server of a pod: by TCP (8080) and UDP (5353) it says its name and whom it sees.
server='
import socket, socketserver, sys, threading
name = sys.argv[1]
class Tcp(socketserver.BaseRequestHandler):
    def handle(self):
        self.request.sendall(("%s %s\n" % (name, self.client_address[0])).encode())
class Udp(socketserver.BaseRequestHandler):
    def handle(self):
        self.request[1].sendto(("%s %s\n" % (name, self.client_address[0])).encode(), self.client_address)
class TcpServer(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
t = TcpServer(("0.0.0.0", 8080), Tcp)
u = socketserver.UDPServer(("0.0.0.0", 5353), Udp)
threading.Thread(target=u.serve_forever, daemon=True).start()
t.serve_forever()'
serve() {
	nsenter --net=/run/netns/$TAG-"$1" python3 -c "$server" "$1" >>"$DIR/pod-$1.log" 2>&1 &
	pids[$1]=$!
	until_ok 10 in_ns "$1" grep -q ':14E9 ' /proc/net/udp # Port 5353 is the last that it binds.
}
# pod NAME NODE [FILE]: a namespace, connected by the node's netnode, with a server.
pod() {
	local answer

	ip netns add $TAG-"$1"
	answer=$(control "$2" add "$1" /run/netns/$TAG-"$1" ${3:-})
	case $answer in
	"ok "*) ip[$1]=${answer#ok } ;;
	*) fail "pod.$1" "$answer" ; return 1 ;;
	esac
	serve "$1"
}

# tcp FROM ADDRESS PORT [COUNT]: what the servers answered, a line each. udp: the same; SOURCE_PORT keeps the flow.
tcp() {
	in_ns "$1" python3 -c '
import socket, sys
for i in range(int(sys.argv[3])):
    try:
        s = socket.create_connection((sys.argv[1], int(sys.argv[2])), 2)
        s.settimeout(10)  # The kernel has accepted; the server may be slow.
        print(s.recv(200).decode().strip())
    except ConnectionRefusedError:
        print("refused")
    except OSError as e:
        print("silence" if isinstance(e, TimeoutError) else e)' "$2" "$3" "${4:-1}"
}
udp() {
	in_ns "$1" python3 -c '
import socket, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.settimeout(4)
s.bind(("", int(sys.argv[4])))
s.connect((sys.argv[1], int(sys.argv[2])))
for i in range(int(sys.argv[3])):
    try:
        s.send(b"?")
        print(s.recv(200).decode().strip())
    except ConnectionRefusedError:
        print("refused")
    except OSError as e:
        print("silence" if isinstance(e, TimeoutError) else e)' "$2" "$3" "${4:-1}" "${SOURCE_PORT:-0}"
}
distinct() {
	"$@" | sort -u | paste -sd'|'
}
names() {
	"$@" | cut -d' ' -f1 | sort -u | tr '\n' ' ' | sed 's/ $//'
}

# object RESOURCE NAME JSON
object() {
	printf '%s\n' "$3" >"$DIR/objects/$1/$2"
	for i in $(seq "$nodes"); do
		control "$i" put "$1" "$DIR/objects/$1/$2" >/dev/null
	done
	settle
}
gone() {
	rm -f "$DIR/objects/$1/$2"
	for i in $(seq "$nodes"); do
		control "$i" delete "$1" default "$2" >/dev/null
	done
	settle
}
# Only saves attempts: nodes apply a change later, each on its own, so the first check on a node is a `becomes`.
settle() {
	pause 0.15
}
service() {
	object services "$1" "{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{\"name\":\"$1\",\"namespace\":\"default\"},\"spec\":{$2}${3:-}}"
}
# slice SERVICE "pod:node pod:node ..." [port] [conditions]
slice() {
	local list="" entry

	for entry in $2; do
		list+="${list:+,}{\"addresses\":[\"${ip[${entry%:*}]}\"],\"nodeName\":\"node-${entry#*:}\",\"conditions\":{${4:-\"ready\":true}},
			\"hostname\":\"${entry%:*}\",\"targetRef\":{\"kind\":\"Pod\",\"name\":\"${entry%:*}\"}}"
	done
	object endpointslices "$1" "{\"apiVersion\":\"discovery.k8s.io/v1\",\"kind\":\"EndpointSlice\",\"metadata\":{\"name\":\"$1\",
		\"namespace\":\"default\",\"labels\":{\"kubernetes.io/service-name\":\"$1\"}},\"addressType\":\"IPv4\",
		\"ports\":[{\"name\":\"http\",\"protocol\":\"TCP\",\"port\":${3:-8080}},{\"name\":\"dns\",\"protocol\":\"UDP\",\"port\":5353}],
		\"endpoints\":[$list]}"
}
PORTS='"ports":[{"name":"http","protocol":"TCP","port":80,"targetPort":8080},{"name":"dns","protocol":"UDP","port":53,"targetPort":5353}]'
