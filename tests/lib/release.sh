# SPDX-License-Identifier: Apache-2.0
# For the tests of install.sh and of release archives.
. "$tree/tests/lib/inputs.sh"
. "$tree/dist/lib/host.sh"

# use_release ARCHITECTURE: sets `files` to the directory with the files of the release, which no script may change.
# For scripts with "# needs: release=ARCHITECTURE".
use_release() {
	files=$(realpath -m "${RELEASE:-$tree/build/inputs/release-$1}")
	need_input release "$1"
}
# release_needs_commit NAME: ends a script that compares a clone with the release, if this tree has changes.
release_needs_commit() {
	source_git diff --quiet HEAD || { echo "SKIP $1: commit the changes of this tree first"; exit 77; }
}
# release_has FILE...: the release has identical files.
release_has() {
	local file

	for file; do
		cmp "$file" "$files/${file##*/}" || return
	done
}
# release_next_package DEB NEW-DEB: the same package as a later version.
release_next_package() {
	dpkg-deb -R "$1" "$2.d" && sed -i 's/^Version: .*/&.1/' "$2.d/DEBIAN/control" &&
		dpkg-deb --root-owner-group -Znone -b "$2.d" "$2" && rm -r "$2.d"
}
# busybox_root ROOT [BUSYBOX]: a root directory with a static BusyBox and no library.
busybox_root() {
	local name

	mkdir -p "$1"/{bin,dev,etc,proc,root,run,sys,tmp,var/log} && cp "${2:-$(command -v busybox)}" "$1/bin/busybox" || return
	ln -s bin "$1/sbin"
	for name in sh cat chmod cp env find grep gzip hostname httpd id ip kill ln ls mkdir modprobe mount mv pidof readlink rm rmdir sed \
		sha256sum sleep sort sync tar test touch tr umount uname wget; do
		ln -s busybox "$1/bin/$name"
	done
}
# release_seal DIRECTORY: writes the checksums of an unpacked release.
release_seal() {
	(cd "$1" && find . -type f ! -name files.sha256 -printf '%P\0' | xargs -0 sha256sum >files.sha256)
}
# release_list ARCHIVE: writes SHA256SUMS beside it.
release_list() {
	(cd "${1%/*}" && sha256sum "${1##*/}" >SHA256SUMS)
}
# release_pack DIRECTORY ARCHIVE [OPTION-OF-TAR...]
release_pack() {
	tar -C "${1%/*}" -c "${@:3}" "${1##*/}" | gzip -1 >"$2" && release_list "$2"
}
# release_check_sbom NAME FILE: a check by the JSON schema of CycloneDX 1.6, and of the references, which that leaves out.
release_check_sbom() {
	local schemas=${TOOLS:-}/../cyclonedx/node_modules/@cyclonedx/cyclonedx-library/res/schema

	[ -d "$schemas" ] || { echo "SKIP $1: needs the schema of dist/packages --long"; return; }
	check "$1" /usr/bin/python3 - "$schemas" "$2" <<-'END'
		import json, pathlib, sys, jsonschema
		site = "http://cyclonedx.org/schema/"
		store = {site + p.name: json.loads(p.read_bytes()) for p in pathlib.Path(sys.argv[1]).glob("*.json")}
		schema, bom = store[site + "bom-1.6.SNAPSHOT.schema.json"], json.load(open(sys.argv[2]))
		jsonschema.validate(bom, schema, resolver=jsonschema.RefResolver.from_schema(schema, store=store))
		assert {c["bom-ref"] for c in bom["components"]} == {r for d in bom["dependencies"] for r in d["dependsOn"]}
	END
}
# For BusyBox's httpd: /cgi-bin/get/FILE?QUERY serves the file if FILE?QUERY matches the pattern of `case`.
release_guard_downloads() { # DIRECTORY PATTERN
	install -D /dev/stdin "$1/cgi-bin/get" <<-END
		#!/bin/sh
		case "\$PATH_INFO?\$QUERY_STRING" in
		$2) printf 'Content-Type: application/octet-stream\r\n\r\n'; cat "..\$PATH_INFO" ;;
		*) printf 'HTTP/1.0 403 Forbidden\r\n\r\n' ;;
		esac
	END
}
