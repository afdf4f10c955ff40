# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e that run the commands of the manual as they stand there.

# page_block FILE HEADING [NUMBER]: prints a fenced block below the heading, by default the first. Fails if there is none.
page_block() {
	awk -v heading="$2" -v wanted="${3:-1}" '
		/^```/ { fenced = !fenced; number += fenced; next }
		!fenced && /^#/ { sub(/^#+ /, ""); below = $0 == heading; number = 0; next }
		fenced && below && number == wanted { print; found = 1 }
		END { exit !found }' "$1" || { echo "$1 has no block ${3:-1} below '$2'" >&2; return 1; }
}
# page_script FILE HEADING [NUMBER]: the same as a script for bash, which ends at the first line that fails. `set -e` would
# overlook the left side of &&. Without such a block the script fails too.
page_script() {
	local block

	block=$(page_block "$@") || { echo 'exit 1'; return 1; }
	awk '{ print } !/\\$/ { print "[ $? = 0 ] || { echo \"line " NR " of the block has failed\"; exit 1; }" }' <<<"$block"
}
