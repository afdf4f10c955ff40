# SPDX-License-Identifier: Apache-2.0
# After cluster.sh, for clusters that run the programs of an earlier commit beside today's.
. "$tree/tests/lib/inputs.sh"

# use_old_commit COMMIT: sets the directories `old` and `new`. For scripts with "# needs: commit=COMMIT".
use_old_commit() {
	# shellcheck disable=SC2034 # For the script.
	old=$(readlink -m "$TOOLS/../commits/$1")
	# shellcheck disable=SC2034 # For the script.
	new=$(readlink -f "$BUILD")
	git -C "$tree" cat-file -e "$1^{commit}" 2>/dev/null || { echo "SKIP upgrade_from_$1: this source tree has no history"; exit 77; }
	check old_program.is_built need_input commit "$1" || exit 1
}
# $DIR/restart PROGRAMS NAME master|agent: what the service manager of a machine does after the program was replaced.
write_restart_script() {
	cat >"$DIR/restart" <<'END'
#!/bin/bash
dir=$(dirname "$0")
pid=$(cat "$dir/run/$2.pid")
netns=$(ip netns identify "$pid")
kill "$pid"
tail --pid="$pid" -s 0.02 -f /dev/null
nsenter --net="/run/netns/$netns" setsid "$1/tripod" "$3" --config "$dir/conf/$2.json" >>"$dir/log/$2.log" 2>&1 </dev/null &
echo $! >"$dir/run/$2.pid"
END
	chmod +x "$DIR/restart"
}
runs() { # runs PROGRAMS NAME
	[ "$(readlink "/proc/$(pid_of "$2")/exe")" = "$1/tripod" ]
}
