# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# After claims.sh, for scripts about backups that lie on nodes.
command -v restic >/dev/null || { echo "SKIP ${0##*/}: no restic"; exit 77; }
CHECK_LOG=$DIR/step.log

# The file `hook`, if it exists, runs before each call of restic.
wrap_restic() {
	mkdir "$DIR/bin"
	cat >"$DIR/bin/restic" <<-END
		#!/bin/sh
		DIR=$DIR restic=$(command -v restic)
		frozen() { grep -qs . $DIR/1/data/agent/pods/*/frozen; }
		[ ! -e $DIR/hook ] || . $DIR/hook
		exec \$restic "\$@"
	END
	chmod +x "$DIR/bin/restic"
	PATH=$DIR/bin:$PATH
}
backups() { # CLAIM FILTER
	volumes backups "$1" -o json | jq -enr "input | $2"
}
status_of() { # CLAIM FILTER
	claim_field "$1" '.metadata.annotations["tripod.io/backup-status"] | fromjson | '"$2"
}
# The states of all repositories, by the names of their Secrets.
repositories() { # FILTER
	field /api/v1/namespaces/kube-system/secrets '[.items[].metadata.annotations["tripod.io/repository"] // empty | fromjson] | '"$1"
}
is_pruned() {
	repositories 'all(.pruneDue | not)'
}
# m1 is the master, m2 has the set `db`, and m3 is alone in its zone. Sets `data`.
three_nodes_up() {
	wrap_restic
	first_node_up
	require join_as 2 node && prepare_node 2
	require join_as 3 node
	require k label node m3 topology.kubernetes.io/zone=b
	require k cordon m1 m3
	add_set db
	require k uncordon m1
	fill "$(view_of db)"
	data=$(fingerprint "$(view_of db)")
	require k wait node/m3 --for condition=Ready --timeout 60s
}
# The next `restic backup` waits until `release_backup`.
hold_backup() { # CLAIM
	rm -f "$DIR/held"
	echo 'case $* in *" backup "*) touch $DIR/held; while [ -e $DIR/held ]; do sleep 0.1; done ;; esac' >"$DIR/hook"
	request=$RANDOM
	require k annotate --overwrite pvc "$1" tripod.io/backup-request=$request
	require until_ok 60 test -e "$DIR/held"
}
release_backup() {
	rm "$DIR/hook" "$DIR/held"
}
is_answered() { # CLAIM
	status_of "$1" ".request == \"$request\""
}
# Prints the status of the response to a node's request, whose body is then in the file `answer`.
ask_as_node() { # MACHINE METHOD URL [OPTION OF CURL]...
	local pki

	pki=$(cd "$DIR/$1/etc" && realpath "$(jq -r .pki agent.json)")
	on "$1" curl -s -o "$DIR/answer" -w '%{http_code}' --cacert "$pki/ca.crt" --cert "$pki/m$1.crt" --key "$pki/m$1.key" \
		--user "$(field "/api/v1/nodes/m$1" .metadata.uid):" -X "$2" "$3" "${@:4}"
}
