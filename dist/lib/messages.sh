# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh
# Messages and progress of the build scripts, for any POSIX shell. The caller sets `program` and `tree`.
# Progress is whole lines on standard error, so that it reads the same in a terminal and in a log.
progress_interval_s=${PROGRESS_SECONDS:-10}

die() {
	printf '%s: %s\n' "$program" "$1" >&2
	exit 1
}
say() {
	printf '%s: %s\n' "$program" "$1"
}
say_count() { # DONE ALL THINGS
	[ $(($1 % 25)) != 0 ] || printf '  %s of %s %s\n' "$1" "$2" "$3" >&2
}

describe_progress() { # LOG
	if compiled=$(grep -c '^  CC  ' "$1"); then
		sources=$(cd "$tree" && find . -path ./build -prune -o -path ./tests -prune -o -name '*.c' -print | wc -l)
		# About 50 more are generated.
		echo "compiled $compiled of about $(((sources + 150) / 100 * 100)) files"
	else
		tail -n 1 "$1" | tr -d '\r' | cut -c -100 | grep . || echo 'still running'
	fi
}
# Until it is killed, or the script has ended. sleep must not keep a pipe or the lock on descriptor 9 open.
report_progress() { # LOG
	elapsed_s=0 sleeper=''
	trap 'kill $sleeper 2>/dev/null; exit' TERM
	while :; do
		sleep "$progress_interval_s" >/dev/null 2>&1 &
		sleeper=$!
		wait $sleeper && kill -0 $$ 2>/dev/null || exit 0
		elapsed_s=$((elapsed_s + progress_interval_s))
		printf '  %d:%02d %s\n' $((elapsed_s / 60)) $((elapsed_s % 60)) "$(describe_progress "$1")" >&2
	done
}
# Runs a command with its output in the log, and returns its status. `set -e` does not hold within the command.
with_progress() ( # LOG COMMAND...
	step_log=$1
	shift
	report_progress "$step_log" >/dev/null 9>&- &
	reporter=$!
	trap 'kill "$reporter" 2>/dev/null || :' EXIT
	"$@" >"$step_log" 2>&1 </dev/null || exit
)
