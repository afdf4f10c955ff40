# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh
# What the build scripts ask of the machine and of the source tree, for any POSIX shell. Needs messages.sh.

# `su` without a dash leaves these directories out.
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin

has() {
	command -v "$1" >/dev/null 2>&1
}
host_suite() (
	[ ! -r /etc/os-release ] || . /etc/os-release
	echo "${VERSION_CODENAME:-}"
)
host_is_debian() {
	case $(host_suite) in
	bookworm | trixie) has apt-get ;;
	*) false ;;
	esac
}
host_architecture() {
	case $(uname -m) in
	x86_64) echo amd64 ;;
	aarch64 | arm64) echo arm64 ;;
	*) die "Tripod needs an amd64 or arm64 system, and this one is $(uname -m)" ;;
	esac
}

require_linux() {
	case $(uname -s) in
	Linux) return ;;
	Darwin) next="Start a Linux machine, for example with 'brew install lima && limactl start && lima'" ;;
	MINGW* | MSYS* | CYGWIN* | Windows*) next="Start one with 'wsl --install -d Debian' in PowerShell" ;;
	*) next='Start a virtual machine with Debian 13' ;;
	esac
	die "Tripod needs a Linux system. $next. Clone Tripod into your home directory there, and run this command again."
}
require_root() { # REASON
	[ "$(id -u)" = 0 ] || die "must be root, since $1: run it with sudo"
}
require_plain_path() {
	case $tree in
	*[\ \"\'\#\$\&\(\)\;\:\\]*) die "make cannot build in a path with blanks or special characters: move $tree" ;;
	esac
}

# Sets CONDA_FORGE to the URL of that channel, or to nothing. micromamba knows the mirror of this machine.
find_conda_forge() {
	if [ -z "${CONDA_FORGE+set}" ] && has micromamba; then
		CONDA_FORGE=$(CONDA_CHANNELS=conda-forge micromamba info | sed -n 's,.* \([a-z]*://.*/conda-forge\)/noarch$,\1,p' | sed -n 1p) || :
	fi
	export CONDA_FORGE="${CONDA_FORGE:-}"
}

# Root may build in the clone of another user, and must leave its index alone.
tree_git() {
	GIT_OPTIONAL_LOCKS=0 git -c "safe.directory=$tree" -C "$tree" "$@"
}
# The results of the tests are no source: committing them must not change the files that were tested.
source_git() {
	tree_git "$@" -- . ':!tests/results.tsv'
}
# The last commit that has changed the sources. A tarball has the file `commit`, with the time of that commit.
source_commit() (
	[ ! -e "$tree/commit" ] || exec cat "$tree/commit"
	hash=$(source_git rev-list -1 --abbrev-commit --abbrev=12 HEAD) && [ -n "$hash" ] &&
		changes=$(source_git status --porcelain --untracked-files=no) && echo "$hash${changes:+-dirty}"
)
source_time() {
	date -r "$tree/commit" +%s 2>/dev/null || source_git log -1 --format=%ct
}
