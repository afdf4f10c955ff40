# SPDX-License-Identifier: Apache-2.0
# Machines of machines.sh with a NAT between masters and nodes. The router masquerades, and drops
# every connection from outside.
#
#   masters 1, 2, 3 (10.0.0.M) --- (10.0.0.4) router 4 (192.168.1.1) --- nodes 5 ... (192.168.1.M)
#
#   nat_up 6              machines 1 to 6, and a cluster of the three masters
#   nat_join 5 ADDRESS    node n5, with tunnels and the image `box`
#   nat_pod 5             pod web5 there, which logs "started" and serves "web5" on port 80
#   api 2 PATH [OPTION]   curl as the administrator, at master 2
# shellcheck source=tests/lib/machines.sh
. "$(dirname "${BASH_SOURCE[0]}")/machines.sh"

nat_token() { # master|node
	sed -n "/add a $1/,/^  tripod join/s/^  tripod join 10.0.0.1 --token //p" "$DIR/init"
}
nat_network() {
	local m

	ip -n "$TAG-bridge" -batch - <<-END
		link add br1 up type bridge
		link add inside up master br1 type veth peer name eth1 netns $TAG-4
	END
	ip -n "$TAG-4" address add 192.168.1.1/24 dev eth1
	ip -n "$TAG-4" link set eth1 up
	on 4 sysctl -qw net.ipv4.ip_forward=1
	on 4 nft -f - <<-END || exit 1
		table ip router {
			counter inbound {}
			chain out { type nat hook postrouting priority srcnat; oifname eth0 masquerade random; }
			chain through {
				type filter hook forward priority 0
				# Only new ones: a late packet of a node passes untranslated, and is answered by a reset.
				iifname eth0 ct state new counter name inbound
				iifname eth0 ct state != { established, related } drop
			}
			chain in { type filter hook input priority 0; iifname eth0 ct state != established drop; }
		}
	END
	for m in 1 2 3; do # So that the router sees every attempt to connect to a node.
		ip -n "$TAG-$m" route add 192.168.1.0/24 via 10.0.0.4
	done
	for ((m = 5; m <= MACHINES; m++)); do
		ip -n "$TAG-bridge" link set "m$m" master br1
		ip -n "$TAG-$m" -batch - <<-END
			address flush dev eth0
			address add 192.168.1.$m/24 dev eth0
			route add default via 192.168.1.1
		END
	done
}
nat_up() {
	local m program

	machines_up "$1"
	nat_network
	mkdir -p "$DIR/box/bin"
	cp /bin/busybox "$DIR/box/bin"
	for program in sh cat head httpd wc; do
		ln -s busybox "$DIR/box/bin/$program"
	done
	python3 "$tree/tests/lib/image.py" "$DIR/box" docker.io/library/box:latest "$DIR/box.tar"
	machine 1 init --name m1 --role master --tls-san 192.168.1.1 >"$DIR/init" || exit 1
	for m in 2 3; do
		machine $m join 10.0.0.1 --name m$m --role master --token "$(nat_token master)" >/dev/null || exit 1
	done
}
nat_join() {
	machine "$1" join "$2" --name "n$1" --tunnel --token "$(nat_token node)" --timeout 90 >/dev/null || exit 1
	on "$1" tripod images import "$DIR/box.tar" --cluster "$DIR/$1/etc/agent.json" >/dev/null || exit 1
}
nat_pod() {
	until_ok 10 kube 1 run "web$1" --image=box --image-pull-policy=Never --overrides="{\"spec\":{\"nodeName\":\"n$1\"}}" \
		--command -- sh -c "echo web$1 >/index.html; echo started; exec httpd -f -r $TAG-web$1" >/dev/null
	kube 1 wait --for=condition=Ready "pod/web$1" --timeout=90s >/dev/null || { fail "web$1.starts"; exit 1; }
}
curl_as() { # CERTIFICATE-WITHOUT-SUFFIX MASTER PATH [OPTION...]
	on "$2" curl -sS --fail-with-body --noproxy '*' --max-time 60 --cacert "$DIR/1/etc/pki/ca.crt" --cert "$1.crt" --key "$1.key" \
		"https://10.0.0.$2:6443$3" "${@:4}"
}
api() {
	curl_as "$DIR/1/etc/pki/admin" "$@"
}
pid_of() { # MACHINE DAEMON
	cat "$DIR/$1/data/run/$2.pid"
}
all_reach() { # NODE [MASTER...]
	local m masters=${*:2}

	for m in ${masters:-1 2 3}; do
		prints ok api "$m" "/api/v1/nodes/n$1/proxy/healthz" || return
	done
}
