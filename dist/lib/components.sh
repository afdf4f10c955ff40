# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The part of dist/packages that gets what an archive is made of, and the tools that build it.

# Prints SOURCE=VERSION and PACKAGE=VERSION for each package of the lists.
list_packages_by_source() {
	print_lists Packages | awk '
		/^Package: / { package = source = $2; version = "" }
		/^Source: / { source = $2; version = $3; gsub(/[()]/, "", version) }
		/^Version: / { own = $2 }
		/^$/ { print source "=" (version != "" ? version : own), package "=" own }'
}

# For a mirror that lacks a source: prints its copyright file from a package that was made of it.
copyright_from_package() { # SOURCE=VERSION
	local package

	[ -e packages ] || list_packages_by_source >packages
	package=$(awk -v source="$1" '$1 == source { print $2; exit }' packages)
	if [ -z "$package" ]; then
		package=$(awk -v source="${1%=*}=" 'index($1, source) == 1 { print $2; exit }' packages)
		# A Go library keeps the name of its package when its source is renamed.
		[ -n "$package" ] || package=$(awk -v name="${1%=*}-dev=" 'index($2, name) == 1 { print $2; exit }' packages)
		echo "The version that was built in, $1, was not available. This is the file of $package."
	fi
	# The cache spares reading the lists for each package.
	[ -n "$package" ] && logged apt_private -o Dir::Cache::pkgcache=pkgcache.bin download "$package" &&
		dpkg-deb --fsys-tarfile "${package%=*}"_*.deb | tar -xO "./usr/share/doc/${package%=*}/copyright"
}

# The copyright files of the sources that are built into packages. Debian keeps each such source in that version,
# but not always its packages. Only the small archive with the directory debian/ is downloaded.
download_copyrights() ( # DIRECTORY DEB...
	mapfile -t wanted < <(for deb in "${@:2}"; do dpkg-deb -f "$deb"; done | built_in_sources)
	[ ${#wanted[@]} -gt 0 ] || return 0
	rm -rf "$private/source"
	mkdir -p "$private/source" "$1"
	directory=$(realpath "$1")
	cd "$private/source" || exit
	say "downloading the licences of ${#wanted[@]} sources"
	with_progress "$log" apt_private --download-only --diff-only --only-source source "${wanted[@]}" ||
		say "the mirror lacks some of them: using their packages"
	count=0
	for name in "${wanted[@]}"; do
		say_count $((++count)) ${#wanted[@]} licences
		file=$(source_file_name "$name")
		{ tar -xOf "$file".debian.tar.* debian/copyright 2>/dev/null || copyright_from_package "$name"; } >"$directory/$file" &&
			[ -s "$directory/$file" ] || die "cannot get the copyright file of $name, from its source or from a package"
	done
	rm -rf "$private/source"
)

suites_of_components() { # ARCHITECTURE
	locked_rows "$1" 'archive|runtime' | cut -d ' ' -f 5 | sort -u
}
download_licences() { # ARCHITECTURE DIRECTORY
	local suites

	mapfile -t suites < <(suites_of_components "$1")
	choose_architecture "$1"
	with_sources=yes private_setup "${suites[@]}"
	download_copyrights "$2/copyright" "$2"/*.deb "$2"/runtime/*.deb
	rm -rf "$private/lists" "$private/cache"
}

# The package of conda-forge comes first, since it has the licences of helm's modules too.
download_helm() { # ARCHITECTURE DIRECTORY
	local work=$private/helm row

	rm -rf "$work"
	mkdir -p "$work"
	find_conda_forge
	if [ -n "$CONDA_FORGE" ] && row=$(locked_rows "$1" helm helm conda-forge) && fetch_row "$row" "$CONDA_FORGE"; then
		unzip -p "$downloaded" 'pkg-*' | tar -C "$work" --zstd -x
		unzip -p "$downloaded" 'info-*' | tar -C "$work" --zstd -x
		mkdir "$2"
		cp -RL "$work/bin/helm" "$work/info/licenses" "$2"
	elif row=$(locked_rows "$1" helm helm helm) && fetch_row "$row" "$helm_archive"; then
		tar -C "$work" --strip-components=1 -xf "$downloaded"
		install -D -m 0644 "$work/LICENSE" "$2/licenses/LICENSE"
		cp "$work/helm" "$2"
	else
		say "cannot download helm for $1 from $helm_archive: set HELM_ARCHIVE to a mirror of it, or CONDA_FORGE to one of conda-forge"
		return
	fi
	cut -d ' ' -f 4 <<<"$row" >"$2/version"
	rm -rf "$work"
}

download_components() { # ARCHITECTURE DIRECTORY
	local new=$2.new rows

	rows=$(locked_rows "$1" archive) || die "dist/inputs.lock has nothing for $1"
	rm -rf "$new"
	say "downloading the components for $1"
	fetch_all_locked "$new" <<<"$rows"
	fetch_all_locked "$new/runtime" < <(locked_rows "$1" runtime)
	download_helm "$1" "$new/helm"
	[ "$with_licences" = no ] || download_licences "$1" "$new"
	cp "$lock" "$new/"
	mv -T "$new" "$2"
}

# For dist/deb-runc.
download_runc() { # ARCHITECTURE DIRECTORY
	local new=$2.new rows

	rows=$(locked_rows "$1" runtime | grep -E "^$1 runtime ($(IFS='|' && echo "${release_runc_packages[*]}")) ") ||
		die "dist/inputs.lock has no runc for $1"
	rm -rf "$new"
	say "downloading runc for $1"
	fetch_all_locked "$new" <<<"$rows"
	choose_architecture "$1"
	with_sources=yes private_setup "$(cut -d ' ' -f 5 <<<"${rows%%$'\n'*}")"
	download_copyrights "$new/copyright" "$new"/*.deb
	rm -rf "$private/lists" "$private/cache"
	mv -T "$new" "$2"
}

# It may downgrade packages, so it is only for a root of dist/debian-root.
install_toolchain() {
	local rows

	[ -n "${TRIPOD_DEBIAN_ROOT:-}" ] && [ "$codename" = trixie ] || die "--toolchain is only for the Debian root of dist/archive"
	rows=$(locked_rows "$architecture" toolchain | awk 'NR == FNR { have[$0]; next } !(("installed " $3 " " $4) in have)' \
		<(dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\n') -)
	[ -n "$rows" ] || return 0
	rm -rf "$private/toolchain"
	say "downloading the compiler and the libraries"
	fetch_all_locked "$private/toolchain" <<<"$rows"
	say "installing them"
	logged apt_own install --fix-broken --no-remove --no-install-recommends --allow-downgrades "$private"/toolchain/*.deb ||
		die "cannot install them (see above): remove build/roots/archive, run dist/lock, and try again"
	rm -rf "$private/toolchain"
}

# For dist/security-check: a file for each suite from which a release takes something, with its security updates.
list_versions() { # ARCHITECTURE DIRECTORY
	local suite suites

	mapfile -t suites < <(suites_of_components "$1" | grep -vxE 'trixie(-security)?')
	suites+=("trixie trixie-security")
	[ "$codename" = trixie ] || suites+=("$codename $codename-security" "$codename-backports")
	choose_architecture "$1"
	rm -rf "$2.new" "$private/lists"
	mkdir -p "$2.new"
	for suite in "${suites[@]}"; do
		# shellcheck disable=SC2086 # Several words.
		private_setup $suite
		# With the dates, since apt may be configured to accept lists that have expired.
		{ sed -n '/^Valid-Until: /p' "$private"/lists/*Release; list_packages_by_source; } >"$2.new/${suite%% *}"
	done
	mv -T "$2.new" "$2"
	rm -rf "$private/lists" "$private/cache"
}
