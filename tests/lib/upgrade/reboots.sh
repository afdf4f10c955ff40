# SPDX-License-Identifier: Apache-2.0
# After cluster.sh, for reboots of a lab's machines. Their reboot command only writes to a file; the script then ends the
# machine's processes, and starts it with another boot id.

t() {
	tripod "$@" --cluster "$DIR"
}
status_has() { # PATTERN
	t reboot status 2>&1 | grep -E "$1" || { t reboot status; return 1; }
}
shows() { # PATTERN
	until_ok 60 status_has "$1"
}
cordoned() {
	k get nodes -o 'jsonpath={.items[?(@.spec.unschedulable)].metadata.name}'
}
next_machine() {
	until_ok 60 test -s "$DIR/rebooting" && cat "$DIR/rebooting" && rm "$DIR/rebooting"
}
end_workers() { # MACHINE. Fails if there were any, since their shell may just have started another.
	local pids

	pids=$(pgrep -f "__orders.* $DIR/conf/$1.json") || return 0
	xargs kill -KILL <<<"$pids"
	return 1
}
cycle() { # MACHINE [FAULT]. With the fault `kill`, the machine keeps its firewall.
	t lab fault "${2:-power-off}" "$1" && until_ok 10 end_workers "$1" || return
	rm -f "$DIR/$1.required"
	cat /proc/sys/kernel/random/uuid >"$DIR/$1.boot"
	unshare --mount --propagation slave sh -ec 'mount --bind "$1/$2.boot" /proc/sys/kernel/random/boot_id
		tripod lab fault heal "$2" --cluster "$1"' - "$DIR" "$1"
}
reboot_next() { # PATTERN: of the only machine that has run its command
	local name

	name=$(next_machine) && [[ $name =~ ^($1)$ ]] || { echo "got '$name'"; t reboot status; return 1; }
	cycle "$name"
}
set_command() { # MACHINE COMMAND
	jq --arg command "$2" --arg file "$DIR/$1.required" '.rebootCommand = $command | .rebootSentinel = $file' \
		"$DIR/conf/$1.json" >"$DIR/config" && cp "$DIR/config" "$DIR/conf/$1.json"
}
allow_reboots() {
	local file name

	for file in "$DIR"/conf/{master,witness,agent}*.json; do
		name=$(basename "$file" .json)
		[ ! -e "$file" ] || set_command "$name" "echo $name >>$DIR/rebooting"
	done
}
