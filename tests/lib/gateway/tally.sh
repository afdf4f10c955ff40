# SPDX-License-Identifier: Apache-2.0
# After gateway/cluster.sh: the clients of tally.py, on the node agent-1.

start_tally() { # NAME=URL...
	nsenter "--net=/run/netns/$TAG-agent-1" python3 "$tree/tests/lib/gateway/tally.py" "$@" >"$DIR/tally" &
	tally=$!
	until_ok 20 grep -q running "$DIR/tally"
	sleep 1
}
end_tally() { # CHECK: that no request has failed
	kill "$tally" && wait "$tally"
	sed '1d; s/^/  /' "$DIR/tally"
	check "$1" awk 'NR > 1 { failed += $3 } END { exit NR < 2 || failed }' "$DIR/tally"
}
