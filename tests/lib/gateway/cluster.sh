# SPDX-License-Identifier: Apache-2.0
# A cluster with a LoadBalancerPool and the Services one, two and secure of servers.py, which runs in a
# network namespace on the nodes' link. Gateways are to request the addresses ADDRESS and SECOND.
. "$(dirname "${BASH_SOURCE[0]}")/../site.sh"

gateway_cluster_up() { # MASTERS NODES [ipv6|dual]; with both families, the variables are of IPv6
	local n link prefix=24

	cluster_up --masters "$1" --agents "$2" ${3:+--ip-family "$3"}
	for n in $(seq "$2"); do
		use_own_resolver "agent-$n"
	done
	NODE=$(jq -r '.address | split(",") | last' "$DIR/conf/agent-1.json")
	link=${NODE%.*}. FAMILY=IPv4
	[[ $NODE != *:* ]] || link=${NODE%:*}: FAMILY=IPv6 prefix=64
	ADDRESS=${link}200 SECOND=${link}201 BACKENDS=${link}77
	ip netns add "$TAG-backends"
	trap 'ip netns del "$TAG-backends"; cluster_end' EXIT
	ip -n "$TAG-fabric" link add backends type veth peer name eth0 netns "$TAG-backends"
	ip -n "$TAG-fabric" link set backends master br0 up
	ip -n "$TAG-backends" addr add "$BACKENDS/$prefix" dev eth0 ${3:+nodad}
	ip -n "$TAG-backends" link set eth0 up
	certificate secure secure.example
	nsenter "--net=/run/netns/$TAG-backends" python3 "$tree/tests/lib/gateway/servers.py" "$BACKENDS" \
		"$DIR"/secure.{crt,key} >"$DIR/servers" 2>&1 &
	until_ok 10 grep -q listening "$DIR/servers"
	apply <<-END
		$(object tripod.io/v1 LoadBalancerPool lan "spec: {addresses: ['$ADDRESS-$SECOND']}")
		$(backend one 8001; backend two 8002; backend secure 8003)
	END
}
enable_gateways() {
	tripod settings set gatewayAPI true --cluster "$DIR" >/dev/null
	check setting.installs_the_class until_ok 20 curl -sf --unix-socket "$DIR/master-1/api.sock" \
		http://master/apis/gateway.networking.k8s.io/v1/gatewayclasses/tripod || exit 1
	k wait --for condition=Established crd --all >/dev/null
}
apply() {
	k apply --server-side --force-conflicts --validate=false -f - >"$DIR/applied" 2>&1 ||
		{ fail apply "$(grep -v applied "$DIR/applied" | tail -n 3)"; exit 1; }
}
certificate() { # NAME HOST [KEY-TYPE]
	local key=(ec -pkeyopt ec_paramgen_curve:P-256)

	[ $# = 2 ] || key=("$3")
	openssl req -x509 -newkey "${key[@]}" -nodes -days 2 -subj "/CN=$1" \
		-addext "subjectAltName=DNS:$2" -keyout "$DIR/$1.key" -out "$DIR/$1.crt" 2>/dev/null
}

# ---- objects ----

object() { # VERSION KIND NAME MEMBERS; further metadata may follow the name
	printf -- '---\n{apiVersion: %s, kind: %s, metadata: {name: %s}, %s}\n' "$@"
}
api() { # KIND NAME SPEC
	object gateway.networking.k8s.io/v1 "$1" "$2" "spec: {$3}"
}
backend() { # NAME PORT
	object v1 Service "$1" "spec: {ports: [{name: t, port: 80}, {name: u, port: 80, protocol: UDP}]}"
	object discovery.k8s.io/v1 EndpointSlice "$1, labels: {kubernetes.io/service-name: $1}" "addressType: $FAMILY,
		ports: [{name: t, port: $2}, {name: u, port: $2, protocol: UDP}], endpoints: [{addresses: ['$BACKENDS']}]"
}
secret() { # NAME [CERTIFICATE]
	local file=$DIR/${2:-$1}

	object v1 Secret "$1" "data: {tls.crt: $(base64 -w0 "$file.crt"), ca.crt: $(base64 -w0 "$file.crt"),
		tls.key: $(base64 -w0 "$file.key")}"
}
to() { # SERVICE
	echo "backendRefs: [{name: $1, port: 80}]"
}
route() { # NAME HOST RULES
	api HTTPRoute "$1" "parentRefs: [{name: edge}], hostnames: ['$2'], rules: [$3]"
}

# ---- results ----

ask() { # URL [OPTION...]
	local host=$ADDRESS

	[[ $host != *:* ]] || host=[$host]
	curl -sS --path-as-is --max-time 5 --connect-to "::$host:" "$@"
}
# answer URL [OPTION...]: the server and the path that it got, or else the status and a location.
answer() {
	local text

	text=$(ask "$@" -w '\n%{http_code} %{redirect_url}') || return
	if [[ $text == *$'\n200 ' ]]; then
		echo "${text%%$'\n'*}"
	else
		text=${text##*$'\n'}
		echo "${text% }"
	fi
}
# reasons PLURAL/NAME: the reasons of its conditions that report something.
reasons() {
	curl -sSf --unix-socket "$DIR/master-1/api.sock" "http://master/apis/gateway.networking.k8s.io/v1/namespaces/default/$1" |
		jq -r '[.status | .. | objects | select(.reason)] |
			if . == [] then "no status" else map(select(.reason != .type).reason) | unique | join(" ") end'
}
haproxies() { # NODE
	pgrep -x --ns "$(pid_of "$1")" --nslist net haproxy
}

# ---- surroundings ----

# use_haproxy SUITE: the agents of the next cluster run the HAProxy of that release of Debian.
use_haproxy() {
	"$tree/tests/inputs/haproxy" download "$1" >&2 || exit 1
	PATH=${TOOLS%/bin}/haproxy-$1:$PATH
}
# far_up MILLISECONDS: makes a client on the nodes' link with this round trip. `far COMMAND...` runs there.
far_up() {
	local ip=(ip -n "$TAG-fabric") tap

	ip netns add "$TAG-far"
	trap 'ip netns del "$TAG-far"; ip netns del "$TAG-backends"; cluster_end' EXIT
	"${ip[@]}" link add br1 up type bridge
	"${ip[@]}" link add far type veth peer name eth0 netns "$TAG-far"
	"${ip[@]}" link set far master br1 up
	for tap in 0 1; do
		"${ip[@]}" tuntap add "tap$tap" mode tap
		"${ip[@]}" link set "tap$tap" master "br$tap" txqueuelen 10000 up
	done
	ip -n "$TAG-far" addr add "${NODE%.*}.78/24" dev eth0
	ip -n "$TAG-far" link set eth0 up
	nsenter "--net=/run/netns/$TAG-fabric" nice -n -10 python3 "$tree/tests/lib/delay_line.py" tap0 tap1 $(($1 / 2)) &
}
far() {
	nsenter "--net=/run/netns/$TAG-far" "$@"
}
