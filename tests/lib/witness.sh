# SPDX-License-Identifier: Apache-2.0
# machines.sh for two masters and a witness. Machine N has the name mN; the file $DIR/ROLE has a token.
. "$(dirname "${BASH_SOURCE[0]}")/machines.sh"

join() { # MACHINE TOKEN-FILE OPTION...
	machine "$1" join 10.0.0.1 --token-file "$DIR/$2" --name "m$1" "${@:3}"
}
roles() { # MACHINE
	at "$1" status -o json | jq -r '[.members[] | "\(.name):\(.role | sub("leader|follower"; "master"))"] | sort | join(" ")'
}
daemon_pid() { # MACHINE
	cat "$DIR/$1/data/run/master.pid"
}
stop_daemon() { # MACHINE
	kill "$(daemon_pid "$1")" && until_ok 10 prints "" ip netns pids "$TAG-$1"
}
kill_daemon() { # MACHINE
	local pids

	mapfile -t pids < <(ip netns pids "$TAG-$1")
	end_processes KILL "${pids[@]}"
}
ctl() { # MACHINE ARGUMENT...: etcdctl for its master
	local pki=$DIR/$1/etc/pki

	on "$1" etcdctl --endpoints "https://10.0.0.$1:2379" --cacert "$pki/etcd-ca.crt" --cert "$pki/etcd-client.crt" \
		--key "$pki/etcd-client.key" --command-timeout 30s "${@:2}"
}
load() { # MACHINE ARGUMENT...: etcdload for its master
	local pki=$DIR/$1/etc/pki

	on "$1" "$BUILD/tests/bench/etcdload" "${@:2}" --endpoints "10.0.0.$1:2379" --ca "$pki/etcd-ca.crt" \
		--cert "$pki/etcd-client.crt" --key "$pki/etcd-client.key"
}
start_two_masters() {
	machine 1 init --name m1 --role master && machine 1 token create --role master >"$DIR/master" && join 2 master --role master
}
# Puts a machine behind a link with this round trip and rate.
move_away() { # MACHINE MILLISECONDS RATE
	local ip=(ip -n "$TAG-bridge") tap

	"${ip[@]}" link add br1 up type bridge
	"${ip[@]}" link set "m$1" master br1
	for tap in 0 1; do
		"${ip[@]}" tuntap add "tap$tap" mode tap
		"${ip[@]}" link set "tap$tap" master "br$tap" up
		tc -n "$TAG-bridge" qdisc add dev "tap$tap" root tbf rate "$3" burst 32k latency 100ms
	done
	nsenter --net="/run/netns/$TAG-bridge" nice -n -10 python3 "$tree/tests/lib/delay_line.py" tap0 tap1 $(($2 / 2)) &
}
