# SPDX-License-Identifier: Apache-2.0
# Results and conditions for the scripts of tests/e2e; tests/lib/test-checks shows that each of them
# fails when it should. Local variables have a prefix, since the commands that these functions run
# would see them instead of the script's own.
# shellcheck source=tests/lib/wait.sh
. "$(dirname "${BASH_SOURCE[0]}")/wait.sh"

# ---- results: each prints one line ----

# shellcheck disable=SC2034 # Scripts end with it as their status.
failed=0

pass() { # NAME
	echo "PASS $1"
}
fail() { # NAME [WHY]
	echo "FAIL $1${2:+: $2}"
	# shellcheck disable=SC2034
	failed=1
}
# For the trap of INT and TERM. The runner repeats its interrupt, which must not cut the trap EXIT short.
end_interrupted() {
	trap '' INT TERM
	# shellcheck disable=SC2034
	failed=1
	exit 1
}
# check NAME COMMAND...: passes if the command succeeds; otherwise shows the end of its output.
check() {
	local check_output

	if [ $# -lt 2 ]; then
		fail "$1" "no command"
		return 1
	elif check_output=$("${@:2}" 2>&1); then
		pass "$1"
	else
		fail "$1" "$(printf %s "$check_output" | tail -n 5 | tr '\n' ' ')"
		return 1
	fi
}
# check_here NAME COMMAND...: like check, but in this shell, for a command that sets variables or leaves processes. Its
# output stays in the file $CHECK_LOG.
check_here() {
	if "${@:2}" >"$CHECK_LOG" 2>&1 </dev/null; then
		pass "$1"
	else
		fail "$1" "$(tail -n 8 "$CHECK_LOG" | tr '\n' ' ')"
		return 1
	fi
}
# require COMMAND...: a step without which the rest of the script means nothing. It runs in this shell, and its output
# stays in the file $CHECK_LOG. Only a failure has a result line, and ends the script.
require() {
	"$@" >"$CHECK_LOG" 2>&1 || give_up setup "${*:1:3}: "
}
# must NAME COMMAND...: the same with a result line in either case.
must() {
	"${@:2}" >"$CHECK_LOG" 2>&1 || give_up "$1"
	pass "$1"
}
give_up() { # NAME [STEP]
	tail -n 30 "$CHECK_LOG" | awk '{ print "  " $0 }'
	fail "$1" "${2:-}$(tail -n 5 "$CHECK_LOG" | tr '\n' ' ')"
	exit 1
}
# The same as check for a bound on memory, which does not apply under the sanitizers.
check_memory() {
	[ -n "${SANITIZED:-}" ] || check "$@"
}
refuses() { # NAME TEXT COMMAND...
	check "$1" fails_with "${@:2}"
}
# same NAME TEXT COMMAND...: the output and errors of the command are the text, whatever its status.
same() {
	local check_output

	check_output=$("${@:3}" 2>&1)
	if [ "$check_output" = "$2" ]; then
		pass "$1"
	else
		fail "$1" "got '${check_output//$'\n'/|}', want '${2//$'\n'/|}'"
	fi
}
# becomes NAME TEXT COMMAND...: the output of the command is the text once a change has taken effect.
becomes() {
	check "$1" until_ok 10 prints "${@:2}"
}
# forbid_crashes LOG...: daemons start again after a crash, so the other checks may not notice one.
forbid_crashes() {
	[ "${EXPECTS_CRASHES:-no}" = no ] || return 0
	if grep -as -m 1 -B 3 -A 30 -E '^crashed: |ERROR: [A-Za-z]*Sanitizer' "$@"; then
		fail no_daemon_has_crashed
	fi
}
# needs_exclusive RESOURCE: ends a script that uses something of the whole machine without saying so.
needs_exclusive() {
	grep -qE "^# exclusive:.* $1( |$)" "$0" && return
	fail declaration "the script needs a line '# exclusive: $1'"
	exit 1
}

# ---- conditions, for check, until_ok and within ----
#
# `! COMMAND` and `[ -z "$(COMMAND)" ]` also hold when the server is down or the command is
# misspelled. These do not.

# fails_with TEXT COMMAND...: the command fails, with the text in its output or errors.
fails_with() {
	local check_output

	if check_output=$("${@:2}" 2>&1); then
		echo "succeeded: $check_output"
		return 1
	fi
	[[ $check_output == *"$1"* ]] || { echo "got '$check_output', want '$1'"; return 1; }
}
# not_found COMMAND...: kubectl reports that the server has no such object.
not_found() {
	fails_with '(NotFound)' "$@"
}
# prints TEXT COMMAND...: the command succeeds, and its output is the text.
prints() {
	local check_output

	check_output=$("${@:2}") || return
	[ "$check_output" = "$1" ] || { echo "got '$check_output', want '$1'"; return 1; }
}
# output_has PATTERN COMMAND...: the command succeeds, and a line matches the extended expression.
output_has() {
	local check_output

	check_output=$("${@:2}") || return
	grep -qE -- "$1" <<<"$check_output" || { echo "no '$1' in: $check_output"; return 1; }
}
# output_lacks PATTERN COMMAND...: the command succeeds, and no line matches.
output_lacks() {
	local check_output

	check_output=$("${@:2}") || return
	finds_nothing grep -E -- "$1" <<<"$check_output"
}
# finds_nothing COMMAND...: grep or pgrep has searched without an error and without a match.
finds_nothing() {
	"$@"
	[ $? = 1 ]
}
# Whether the machine has the version of Go that the examples and the test clients need, or a later one.
has_go() {
	output_has 'go1\.27' go list -f '{{context.ReleaseTags}}' runtime &>/dev/null
}

# with_defaults [OPTION VALUE]... -- COMMAND...: adds each option that the command lacks, since
# tripod refuses two values for one option.
with_defaults() {
	local with_defaults=()

	while [ "$1" != -- ]; do
		[[ " ${*:3} " = *" $1 "* ]] || with_defaults+=("$1" "$2")
		shift 2
	done
	"${@:2}" "${with_defaults[@]}"
}
