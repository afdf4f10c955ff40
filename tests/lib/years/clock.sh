# SPDX-License-Identifier: Apache-2.0
# witness.sh with machines whose wall clock the test moves, by libfaketime. Go programs bypass that library, so curl replaces kubectl.
export TRIPOD_MASTER_USER=${TRIPOD_MASTER_USER:-54329} # Without root, as under a service manager.
. "$(dirname "${BASH_SOURCE[0]}")/../witness.sh"

faketime=$(compgen -G '/usr/lib/*/faketime/libfaketimeMT.so.1') || {
	echo "SKIP years: libfaketime is not installed"
	exit 77
}
DAY=0
CORE=/api/v1/namespaces/default

on() {
	nsenter --net="/run/netns/$TAG-$1" env LD_PRELOAD="$faketime" FAKETIME_TIMESTAMP_FILE="$DIR/clock-$1" FAKETIME_CACHE_DURATION=1 \
		FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1 "${@:2}"
}
at() { # MASTER COMMAND...
	on "$1" tripod "${@:2}" --cluster "$DIR/$1/etc"
}
set_clocks() { # DAY MACHINE...
	local m

	for m in "${@:2}"; do
		echo "+${1}d" >"$DIR/clock.next"
		mv "$DIR/clock.next" "$DIR/clock-$m"
	done
	pause 2.1 # The library's cache.
}
pass_days() {
	DAY=$((DAY + $1))
	set_clocks $DAY {1..5}
}
pass_days 0
date_in() { # DAYS
	date -u -d "$((DAY + $1)) days" +%F
}
request() { # MASTER PATH [OPTION OF CURL]...
	on "$1" curl -sS --fail-with-body --noproxy '*' --max-time 20 "https://10.0.0.$1:6443$2" "${@:3}"
}
api() { # The same, with the credentials in that master's admin.conf
	local key

	for key in certificate-authority client-certificate client-key; do
		awk -v key="$key-data:" '$1 == key { print $2; exit }' "$DIR/$1/etc/admin.conf" | base64 -d >"$DIR/$key"
	done
	request "$@" --cacert "$DIR/certificate-authority" --cert "$DIR/client-certificate" --key "$DIR/client-key"
}
create() { # PATH JSON
	api 1 "$1" -H 'Content-Type: application/json' -d "$2"
}
holds() { # FILTER COMMAND...: for its JSON
	"${@:2}" | jq -en "input | ($1) or error(tojson)"
}
lasts() { # DAYS CERTIFICATE...
	local file

	for file in "${@:2}"; do
		openssl x509 -in "$file" -noout -checkend $(((DAY + $1) * 86400)) || { echo "$file"; return 1; }
	done
}
# Daemons look at their certificates once a minute, and after SIGHUP.
hurry() { # MACHINE...
	local m

	for m; do
		cat "$DIR/$m"/data/run/*.pid | xargs kill -HUP
	done
}
start_pod() { # MACHINE: the pod "box" logs its token and nothing else
	mkdir -p "$DIR/box/bin"
	cp /bin/busybox "$DIR/box/bin"
	python3 "$tree/tests/lib/image.py" "$DIR/box" docker.io/library/box:latest "$DIR/box.tar"
	on "$1" tripod images import "$DIR/box.tar" --cluster "$DIR/$1/etc/agent.json" || return
	until_ok 10 create $CORE/pods '{"metadata": {"name": "box"}, "spec": {"nodeName": "m'"$1"'", "tolerations": [{"operator": "Exists"}],
		"containers": [{"name": "box", "image": "box", "imagePullPolicy": "Never", "command": ["/bin/busybox", "sh", "-c",
		"while busybox cat /var/run/secrets/kubernetes.io/serviceaccount/token; do echo; busybox sleep 2; done"]}]}}' &&
		until_ok 30 pod_has_valid_token
}
accepts_token() {
	request 1 /api --cacert "$DIR/1/etc/pki/ca.crt" -H "Authorization: Bearer $1"
}
# Not by the API: the confined process at port 10250 cannot read the clock's file, so it refuses a master's later certificates.
pod_has_valid_token() {
	local token

	pause 1
	token=$(grep -ho 'eyJ.*' "$DIR"/4/data/agent/logs/default_box_*/box/*.log | tail -n 1)
	[ -n "$token" ] && accepts_token "$token"
}
node_serves_valid_certificate() {
	on 1 curl -sS --noproxy '*' --max-time 20 --cacert "$DIR/1/etc/pki/ca.crt" https://10.0.0.4:10250/
}
# As the service manager does, without waiting for the daemon to be ready.
switch_on() { # MACHINE DAEMON
	# shellcheck disable=SC2016
	on "$1" setsid -f sh -c 'echo $$ >"$0/data/run/$1.pid"; exec tripod "$1" --config "$0/etc/$1.json"' "$DIR/$1" "$2" \
		>"$DIR/$1/data/log/$2.log" 2>&1
}
logs() { # MACHINE TEXT
	grep -q "$2" "$DIR/$1"/data/log/*.log
}
node_is_told() { # MACHINE TEXT
	logs "$1" msg=starting && hurry "$1" && pause 1 && logs "$@"
}
is_ready() { # NODE STATUS
	pause 1
	holds "any(.status.conditions[]; .type == \"Ready\" and .status == \"$2\")" api 1 "/api/v1/nodes/$1"
}
