# SPDX-License-Identifier: Apache-2.0
# Shared inputs of long tests: what is downloaded or built once for all scripts. Each kind is a program in
# tests/inputs, which defines the functions `download` and `build` and then calls input_main. Needs `tree`.
BUILD=${BUILD:-$tree/build/release}
TOOLS=${TOOLS:-$tree/build/tools/bin}

# What the runner does for "# needs: KIND=ARGUMENT". Scripts call it too, so that they can be run by hand.
need_input() { # KIND [ARGUMENT]
	local step

	for step in download build; do
		BUILD=$BUILD TOOLS=$TOOLS "$tree/tests/inputs/$1" $step "${@:2}" </dev/null || return
	done
}
input_main() { # download|build [ARGUMENT]
	umask 022
	case ${1:-} in
	download | build) "$@" ;;
	*) echo "usage: $0 download|build [ARGUMENT]" >&2; exit 2 ;;
	esac
}

# Prints a key for its standard input.
input_key() {
	sha256sum | cut -c -16
}
# Prints a key for the commit and for all changes since. Without git there is a new key each time.
input_source_key() (
	. "$tree/dist/lib/host.sh"
	cd "$tree" || exit
	{
		source_commit && source_git diff --binary HEAD || cat /proc/sys/kernel/random/uuid
		source_git ls-files -z --others --exclude-standard | xargs -0 -r sha256sum
	} | input_key
)
# input_make PATH KEY COMMAND...: makes the file or directory PATH, unless it has been made with this key.
# The command gets the path to create as its last argument, and the empty directory $scratch.
input_make() (
	input_path=$1 input_wanted=$2 scratch=$1.scratch
	mkdir -p "${input_path%/*}" && exec 9>"$input_path.lock" && flock 9 || exit
	if [ -e "$input_path" ] && [ "$(cat "$input_path.key" 2>/dev/null)" = "$input_wanted" ]; then
		exit 0
	fi
	rm -rf --one-file-system "$input_path.new" "$scratch" && mkdir -m 700 "$scratch" || exit
	("${@:3}" "$input_path.new") || exit
	# The key goes first and returns last, so that no interruption leaves it beside a wrong result.
	rm -rf --one-file-system "$input_path.key" "$input_path" "$scratch" && mv -T "$input_path.new" "$input_path" &&
		echo "$input_wanted" >"$input_path.key"
)
