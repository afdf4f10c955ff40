# SPDX-License-Identifier: Apache-2.0
# After cluster.sh: an application on each node that looks up a name for each POST and records it. It is behind
# HTTPS, a password and a login service with a DNS name. steady.py has its clients.

# shellcheck disable=SC2034 # For check.sh.
CHECK_LOG=$DIR/check.log

node_address() { # NODE
	jq -r .address "$DIR/conf/$1.json"
}
processes_of() { # NODE NAME
	ip netns pids "$TAG-$1" | grep -Fxf <(pgrep -x "$2")
}
# In a subshell, since the `wait` at the end of a script also waits for a child that was disowned.
start_daemon() ( # NAME [DIRECTORY of the program]
	nsenter --net="/run/netns/$TAG-$1" "${2:-$BUILD}/tripod" "${1%-*}" --config "$DIR/conf/$1.json" >>"$DIR/log/$1.log" 2>&1 </dev/null &
	echo $! >"$DIR/run/$1.pid"
)
has_taken_over() { # NODE
	local name

	for name in tripod-dns tripod-logins; do
		pgrep -x -P "$(pid_of "$1")" "$name" || return
	done
	finds_nothing processes_of "$1" tripod-standby
}
has_one() { # NODE NAME
	[ "$(processes_of "$@" | wc -l)" = 1 ]
}
standby_runs_the_dns() { # NODE
	pgrep -x tripod-dns -P "$(processes_of "$1" tripod-standby | paste -sd,)" && has_one "$1" tripod-dns
}
answers_on_its_port() { # NODE
	curl -sk --max-time 30 -o /dev/null "https://$(node_address "$1"):10250/"
}
status_at() { # ADDRESS HOST CURL-OPTION...
	curl -s --max-time 30 -o /dev/null -w '%{http_code}' --cacert "$DIR/tls.crt" --resolve "$2:443:$1" "${@:3}" "https://$2/"
}
set_users() { # NAME...: each has the password "secret".
	local name

	for name; do
		echo "$name:$(openssl passwd -6 secret)"
	done | k create secret generic users --from-file auth=/dev/stdin --dry-run=client -o json | k apply -f -
}
add_host() { # NAME
	k apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: $1
  annotations:
    nginx.ingress.kubernetes.io/auth-type: basic
    nginx.ingress.kubernetes.io/auth-secret: users
    nginx.ingress.kubernetes.io/auth-url: http://login.default.svc.cluster.local:8080/
spec:
  tls: [{hosts: [$1.example], secretName: tls}]
  rules:
  - host: $1.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 8080}}}}]}
END
}
deploy_application() { # NODE...
	local node

	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop \
		-addext subjectAltName=DNS:shop.example,DNS:late.example -keyout "$DIR/tls.key" -out "$DIR/tls.crt" &&
		k create secret tls tls --cert "$DIR/tls.crt" --key "$DIR/tls.key" && set_users ann bob || return
	k apply -f - <<'END' || return
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: http
        image: busybox
        imagePullPolicy: IfNotPresent
        startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 100}
        command:
        - sh
        - -c
        - |
          mkdir -p /w/cgi-bin && touch /w/index.html /orders
          cat >/w/cgi-bin/order <<'SCRIPT'
          #!/bin/sh
          echo "$QUERY_STRING" >>/orders
          printf 'Content-Type: text/plain\r\n\r\n'
          nslookup -type=a -timeout=30 -retry=6 shop.default.svc.cluster.local | grep -q ^Name && echo resolved
          SCRIPT
          chmod +x /w/cgi-bin/order
          exec httpd -f -p 8080 -h /w
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 8080}], type: LoadBalancer, externalTrafficPolicy: Local,
  allocateLoadBalancerNodePorts: false, healthCheckNodePort: 32000}
---
apiVersion: v1
kind: Service
metadata: {name: login}
spec: {selector: {app: shop}, ports: [{port: 8080}], clusterIP: None}
END
	k rollout status daemonset/shop --timeout=180s && add_host shop || return
	for node; do
		until_ok 30 prints 200 status_at "$(node_address "$node")" shop.example -u ann:secret &&
			until_ok 30 curl -sf --max-time 30 "http://$(node_address "$node"):32000/" &&
			until_ok 30 ls "$DIR/$node"/{network/services,ingress/{logins,proxy}}.standby || return
	done
}
# For a single node. Masters mark its pod as not ready when the grace period of the node has passed, and the next agent
# would find no endpoint at first.
keep_endpoints() {
	k patch service shop login -p '{"spec": {"publishNotReadyAddresses": true}}'
}

start_clients() { # NODE or address of a load balancer...
	local target

	targets=()
	for target; do
		[[ $target != agent-* ]] || target=$(node_address "$target")=$target
		targets+=("$target")
	done
	python3 "$tree/tests/lib/gateway/steady.py" "$DIR" "$TAG" "${targets[@]}" &
	clients=$!
	await_rounds
}
stop_clients() {
	kill "$clients" && wait "$clients"
}
has_two_rounds() { # TARGET
	[ "$(grep -cFx "$1" "$DIR/rounds")" -ge 2 ]
}
await_rounds() { # Of two rounds, one has begun after the call.
	local target

	: >"$DIR/rounds"
	for target in "${targets[@]}"; do
		until_ok 60 has_two_rounds "$target" || return
	done
}
no_request_failed() { # Since the last call.
	await_rounds || return
	[ -e "$DIR/failures" ] || return 0
	sort "$DIR/failures" | uniq -c
	rm "$DIR/failures"
	return 1
}
each_order_ran_once() { # And none that had no password.
	local pod

	for pod in $(k get pods -l app=shop -o name); do
		k exec "$pod" -- cat /orders
	done | sort | diff - <(sort "$DIR/sent") && [ -s "$DIR/sent" ]
}
