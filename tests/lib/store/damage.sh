# SPDX-License-Identifier: Apache-2.0
# As cluster.sh, for scripts that stop masters and change their files.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/../cluster.sh"

damage() {
	python3 "$tree/tests/e2e/check/damage.py" "$@"
}
run_master() { # NAME
	nsenter "--net=/run/netns/$TAG-$1" timeout 120 tripod master --config "$DIR/conf/$1.json"
}
start_master() { # NAME
	nsenter "--net=/run/netns/$TAG-$1" tripod master --restart --config "$DIR/conf/$1.json" >>"$DIR/log/$1.log" 2>&1 &
	echo $! >"$DIR/run/$1.pid"
}
stop_masters() { # SIGNAL NAME...
	local name pids=()

	for name in "${@:2}"; do
		pids+=("$(pid_of "$name")")
	done
	end_processes "$1" "${pids[@]}"
}
findings() {
	tripod doctor --cluster "$DIR" | tr -s ' \n' ' '
}
# Unlike zeros, a short file is never taken for a torn write.
cut_log() { # NAME TEXT
	local log at

	log=$(grep -l "$2" "$DIR/$1"/wal-*) && at=$(grep -abo -m 1 "$2" "$log") && truncate -s "${at%%:*}" "$log"
}
