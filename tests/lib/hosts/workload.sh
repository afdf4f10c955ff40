# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For scripts of tests/e2e/long/hosts: two virtual machines, and a workload that uses each kind of traffic.
#
#   hosts_prepare PACKAGE...  like replicated_prepare, but Debian's services stay
#   hosts_boot                boots m1 and m2
#   hosts_join OPTIONS        init on m1 with these options; m2 joins as a node
#   hosts_deploy              the pods m1-0 and m2-0 on these nodes, with a Service for each and an Ingress
#   check_traffic PREFIX
# shellcheck source=tests/lib/volumes/replicated.sh
. "$(dirname "${BASH_SOURCE[0]}")/../volumes/replicated.sh"

hosts_prepare() {
	replicated_unpack "$@" && machines_shorten_boot "$root" && machines_add_tripod "$root"
}
hosts_boot() {
	chroot "$root" systemctl --quiet disable haproxy && start_machines 1 2 && machine_wait 1 && machine_wait 2
}
hosts_join() {
	on 1 "tripod init --virtual-ip 10.0.0.10 $1" >"$DIR/init" || { cat "$DIR/init"; return 1; }
	on 1 'cat /etc/tripod/admin.conf' >"$DIR/admin.conf" &&
		on 2 "$(sed -n '/add a master/,/^  tripod join/s/^  tripod/tripod/p' "$DIR/init") --role node"
}
is_ready() { # POD
	prints True k get pod "$1" -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}'
}
inside() { # POD COMMANDS
	k exec --request-timeout 120s "$1" -- sh -c "$2"
}
hosts_deploy() {
	local n

	for n in 1 2; do
		k create --validate=false -f - <<-END || return
			---
			{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: m$n}, spec: {selector: {matchLabels: {app: m$n}}, template: {
			  metadata: {labels: {app: m$n}}, spec: {nodeSelector: {kubernetes.io/hostname: m$n}, containers: [{name: c,
			  image: 'box:1', command: [sh, -c, 'echo m$n | tee index.html && httpd && trap exit TERM; sleep 100000 & wait'],
			  readinessProbe: {httpGet: {port: 80}, timeoutSeconds: 10}, ports: [{containerPort: 80, hostPort: 8080}]}]}}}}
			---
			{apiVersion: v1, kind: Service, metadata: {name: m$n}, spec: {type: NodePort, selector: {app: m$n},
			  ports: [{port: 80, nodePort: 3008$n}]}}
		END
	done
	k create ingress m2 --class tripod --rule '/*=m2:80' && soon is_ready m1-0 && soon is_ready m2-0
}
fetch() { # HOST:PORT
	in_vm_namespace curl -sSf --max-time 5 "http://$1/"
}
check_traffic() {
	must "$1.virtual_ip_answers" soon k --server https://10.0.0.10:6443 get --raw /readyz
	must "$1.pod_reaches_a_service_by_name" soon prints m2 inside m1-0 'timeout 10 wget -qO- m2.default.svc.cluster.local'
	must "$1.pod_reaches_the_api" soon inside m2-0 'nc -w 5 $KUBERNETES_SERVICE_HOST 443 -e true'
	must "$1.node_port_leads_to_the_other_node" soon prints m2 fetch 10.0.0.11:30082
	must "$1.host_port_answers" soon prints m2 fetch 10.0.0.12:8080
	must "$1.ingress_answers" soon prints m2 fetch 10.0.0.11:80
	must "$1.logs_are_read" soon prints m2 k logs m2-0
}
reboot_machine() { # MACHINE
	local before

	before=$(on "$1" 'cat /proc/sys/kernel/random/boot_id') && on "$1" 'systemd-run --on-active=1 systemctl reboot' &&
		soon output_lacks "$before" eval "vm_answers 10.0.0.1$1 && on $1 'cat /proc/sys/kernel/random/boot_id'"
}
