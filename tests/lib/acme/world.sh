# SPDX-License-Identifier: Apache-2.0
# A cluster, and beside its backends all that an order talks to: pebble as the CA, Knot as the
# only name server, and providers.py. Needs `isolate`, so that nothing else can be reached.
[ -n "${ISOLATED:-}" ] || exit 1
. "$(dirname "${BASH_SOURCE[0]}")/../gateway/cluster.sh"
for program in lego pebble knotd knsupdate haproxy; do
	command -v $program >/dev/null || { echo "SKIP acme: needs $program"; exit 77; }
done
TSIG=$(openssl rand -base64 32)
EAB=$(openssl rand -hex 32)
ZONES=({web,home,rfc2136,cloudflare,hetzner,route53}.test)
SERVERS=(ca.test busy.test ns.test api.cloudflare.com api.hetzner.cloud route53.amazonaws.com)

world_up() { # MASTERS [NODES]
	local n

	prepare_host # doctor must find nothing, however full the disk of this machine is.
	gateway_cluster_up "$1" "${2:-1}"
	OUTSIDE=(nsenter "--net=/run/netns/$TAG-backends")
	ip -n "$TAG-backends" link set lo up
	certificate world "world$(printf ',DNS:%s' "${SERVERS[@]}")"
	start_name_server
	"${OUTSIDE[@]}" python3 "$tree/tests/lib/acme/providers.py" "$BACKENDS" "$DIR"/world.{crt,key} "hmac-sha256:acme:$TSIG" \
		&>"$DIR/log/providers.log" &
	start_ca 90
	replace "$DIR/resolv.conf" "nameserver $BACKENDS"
	NODES=()
	for n in $(seq "${2:-1}"); do
		NODES+=("$(jq -r .address "$DIR/conf/agent-$n.json")")
		ip -n "$TAG-backends" route add "$(k get node "agent-$n" -o 'jsonpath={.spec.podCIDR}')" via "${NODES[-1]}"
		restart_agent . "agent-$n"
	done
}
start_name_server() {
	local zone

	mkdir "$DIR/knot"
	for zone in '' foreign.test "${ZONES[@]}"; do
		printf '%s\n' '@ 1 SOA ns.test. a.test. 1 60 60 60 1' '@ 1 NS ns.test.' >"$DIR/knot/$zone.zone"
	done
	printf "%s. 1 A $BACKENDS\n" "${SERVERS[@]}" >>"$DIR/knot/.zone"
	printf '%s\n' "* 1 A $NODE" "route 1 A $ADDRESS" "astray 1 A $BACKENDS" >>"$DIR/knot/web.test.zone"
	echo '* 300 CNAME me.foreign.test.' >>"$DIR/knot/home.test.zone"
	cat >"$DIR/knot/conf" <<-END
		server:
		  listen: $BACKENDS@53
		  rundir: $DIR/knot
		database:
		  storage: $DIR/knot
		key:
		  - id: acme
		    algorithm: hmac-sha256
		    secret: $TSIG
		acl:
		  - id: acme
		    key: acme
		    action: update
		template:
		  - id: default
		    storage: $DIR/knot
		    acl: acme
		  - id: closed
		    storage: $DIR/knot
		zone:
		$(printf '  - domain: %s\n' . "${ZONES[@]}")
		  - domain: foreign.test
		    template: closed
	END
	"${OUTSIDE[@]}" knotd -c "$DIR/knot/conf" &>"$DIR/log/knot.log" &
	until_ok 10 prints "$BACKENDS" kdig +short "@$BACKENDS" ca.test || { fail knot.answers; exit 1; }
}
point_name() { # HOST of web.test, ADDRESS
	printf '%s\n' "server $BACKENDS" 'zone web.test.' "del $1. A" "add $1. 1 A $2" send | knsupdate -y "hmac-sha256:acme:$TSIG"
}
# Each start makes another root, which replaces root.crt.
start_ca() { # DAYS of its certificates
	cat >"$DIR/pebble.json" <<-END
		{"pebble": {"listenAddress": "$BACKENDS:14000", "managementListenAddress": "$BACKENDS:15000",
		"certificate": "$DIR/world.crt", "privateKey": "$DIR/world.key", "httpPort": 80, "tlsPort": 443,
		"certificateValidityPeriod": $(($1 * 86400)), "retryAfter": {"authz": 1, "order": 1},
		"externalAccountBindingRequired": ${NEEDS_EAB:-false}, "externalAccountMACKeys": {"customer": "$EAB"}}}
	END
	PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 "${OUTSIDE[@]}" pebble -config "$DIR/pebble.json" -dnsserver "$BACKENDS:53" \
		&>"$DIR/log/pebble.log" &
	CA_PID=$!
	until_ok 20 curl -fk -o "$DIR/root.crt" "https://$BACKENDS:15000/roots/0" || { fail pebble.answers; exit 1; }
}
settings() {
	tripod settings "$@" --cluster "$DIR"
}
configure() { # MEMBERS [SERVER]
	echo "{server: '${2:-https://ca.test:14000/dir}', ca: $(jq -Rs . "$DIR/world.crt"), ${1//$'\t'/ }}" >"$DIR/acme.yaml"
	settings set acme "$DIR/acme.yaml"
}
ingress() { # NAME HOST [MEMBERS]
	object networking.k8s.io/v1 Ingress "$1" "spec: {ingressClassName: tripod, rules: [{host: '$2',
		http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: one, port: {number: 80}}}}]}}], ${3:-}}"
}

# ---- results ----

at_node() { # URL [OPTION...]
	ADDRESS=$NODE answer "$@"
}
is_trusted() { # HOST
	pause 0.3
	prints 'one /' at_node "https://$1/" --cacert "$DIR/root.crt"
}
issued() {
	grep -c 'Issued certificate' "$DIR/log/pebble.log"
}
events() { # REASON
	pause 0.5
	k get events -A --field-selector "reason=$1" -o 'jsonpath={range .items[*]}{.message}{"\n"}{end}'
}
acme_status() { # FILTER
	pause 0.5
	k -n kube-system get configmap tripod-acme-status -o 'jsonpath={.data.status\.json}' | jq -r "$1"
}
system_objects() {
	k -n kube-system get pods,secrets,configmaps -o name
}
findings() {
	tripod doctor --cluster "$DIR" -o json | jq -c '.findings[]'
}
