# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Downloads the files of dist/inputs.lock. Needs apt.sh, and `downloads`, a directory that keeps them.
# Each fetch_ function that takes a row or a package sets `downloaded` to the file.
lock=$tree/dist/inputs.lock
helm_archive=${HELM_ARCHIVE:-https://get.helm.sh}

# Fails if there is none.
locked_rows() { # ARCHITECTURE USE-PATTERN [NAME SUITE]
	awk -v architecture="$1" -v use="^($2)\$" -v name="${3:-}" -v suite="${4:-}" '
		$1 == architecture && $2 ~ use && (name == "" || ($3 == name && $5 == suite && !found)) { print; found = 1 }
		END { exit !found }' "$lock"
}

# apt's own downloader needs no further package, knows the machine's proxy, and checks the sum.
fetch_file() { # URL FILE ALGORITHM:SUM
	rm -f "$2.new"
	with_progress "$log" /usr/lib/apt/apt-helper -o APT::Sandbox::User=root -o Acquire::Retries=3 \
		download-file "${1/#file:/copy:}" "$2.new" "$3" && mv "$2.new" "$2" && return
	grep -m 1 '^E: ' "$log" >&2
	rm -f "$2".new*
	return 1
}
fetch_row() { # ROW SITE
	local path sum

	read -r _ _ _ _ _ path sum _ <<<"$1"
	mkdir -p "$downloads"
	downloaded=$downloads/${path##*/}
	[ -e "$downloaded" ] && [ "$(sha256sum <"$downloaded")" = "$sum  -" ] && return
	fetch_file "${2%/}/${path//+/%2b}" "$downloaded" "SHA256:$sum"
}
fetch_from_mirror() { # ROW
	local suite

	read -r _ _ _ _ suite _ <<<"$1"
	find_archives
	fetch_row "$1" "$(site_of "$suite")"
}
# The apt of Debian 13 knows the address; that of Debian 12 does not.
snapshot_site() {
	local template

	template=$(apt-config dump --format '%v' Acquire::Snapshots::URI::Origin::Debian)
	echo "${DEBIAN_SNAPSHOT:-${template%/archive/*}}"
}
# Debian's snapshot service keeps every file that Debian has published.
fetch_from_snapshot() { # ROW
	local name suite time debian_snapshot archive=debian

	read -r _ _ name _ suite _ _ time <<<"$1"
	[[ $suite != *-security ]] || archive=debian-security
	debian_snapshot=$(snapshot_site)
	[ -n "$debian_snapshot" ] || { say "the mirror lacks $name: set DEBIAN_SNAPSHOT to the URL of Debian's snapshot service"; return 1; }
	say "taking $name from $debian_snapshot"
	fetch_row "$1" "$debian_snapshot/archive/$archive/$time"
}

# For an archive: exactly this file.
fetch_locked() { # ROW
	fetch_from_mirror "$1" || fetch_from_snapshot "$1" ||
		die "cannot download ${downloaded##*/}. If the network works, run dist/lock, which chooses the versions that your mirror has now"
}
# Reads rows.
fetch_all_locked() { # DIRECTORY
	local rows row count=0

	mapfile -t rows
	mkdir -p "$1"
	for row in "${rows[@]}"; do
		fetch_locked "$row"
		cp --reflink=auto "$downloaded" "$1/"
		say_count $((++count)) ${#rows[@]} packages
	done
}

# For the tests and ./quickstart, which take any version of the suite. The locked one spares fetching the lists.
fetch_any_version() { # ARCHITECTURE PACKAGE/SUITE
	local suite=${2#*/} row

	find_archives
	row=$(locked_rows "$1" '.*' "${2%/*}" "$suite") && fetch_from_mirror "$row" 2>/dev/null && return
	{ [[ $fetched == *" $suite "* ]] || private_fetch_lists "$suite"; } && downloaded=$(download "$2") && return
	[ -n "$row" ] && fetch_from_snapshot "$row"
}
