# SPDX-License-Identifier: Apache-2.0
# A cluster, and the servers of `registry.py site` in the first node's network namespace. Image names begin
# with a loopback address, so that default endpoints are there too and no name is resolved.
. "$(dirname "${BASH_SOURCE[0]}")/cluster.sh"
unset {http,https,all,no}_proxy {HTTP,HTTPS,ALL,NO}_PROXY

ORIGIN=127.0.0.1:5443
MIRROR=127.0.0.1:5000
TRUST="'$ORIGIN': {tls: {ca_file: $DIR/tls.crt}}"
LOGIN="auth: {username: tester, password: open sesame}"

site_up() { # [NUMBER OF NODES]
	cluster_up --masters 1 --agents "${1:-1}"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=site \
		-addext subjectAltName=IP:127.0.0.1,IP:127.0.0.2 -keyout "$DIR/tls.key" -out "$DIR/tls.crt" 2>/dev/null
	nsenter "--net=/run/netns/$TAG-agent-1" python3 "$tree/tests/lib/registry.py" site "$DIR/images/busybox.tar" \
		"$DIR/tls.crt" "$DIR/tls.key" >>"$DIR/log/site.log" 2>&1 &
	use_own_resolver agent-1
	until_ok 20 served listening || { fail site.listens; exit 1; }
}
# replace FILE LINE...
replace() {
	printf '%s\n' "${@:2}" >"$DIR/new" && mv "$DIR/new" "$1"
}
registries() { # LINE...
	replace "$DIR/conf/registries.yaml" "$@"
}
restart_agent() { # FILTER of jq for its configuration, [NODE]
	local node=${2:-agent-1}

	end_processes TERM "$(pid_of "$node")"
	replace "$DIR/conf/$node.json" "$(jq "$1" "$DIR/conf/$node.json")"
	nsenter "--net=/run/netns/$TAG-$node" tripod agent --config "$DIR/conf/$node.json" >>"$DIR/log/$node.log" 2>&1 &
	echo $! >"$DIR/run/$node.pid"
	until_ok 20 tripod images list --cluster "$DIR" --node "$node" || { fail agent.starts; exit 1; }
}
use_own_resolver() { # NODE
	replace "$DIR/resolv.conf" "nameserver 127.0.0.1"
	restart_agent ".resolvConf = \"$DIR/resolv.conf\"" "$1"
}
served() { # PATTERN for "PORT STATUS USER PATH"
	grep -E -- "$1" "$DIR/log/site.log"
}
node_warnings() {
	k get events --field-selector reason=RegistrySettingsRefused -o 'jsonpath={.items[*].message}'
}
# pod NAME IMAGE POLICY [OPTION...]
pod() {
	k run "$1" --image "$2" --image-pull-policy "$3" "${@:4}" --command -- sleep 1000 >/dev/null
}
pod_state() {
	k get pod "$1" -o 'jsonpath={.status.containerStatuses[0].state}'
}
pull() {
	tripod images pull --cluster "$DIR" "$@"
}
