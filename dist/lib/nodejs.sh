# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Node.js and the packages of npm, which only tests need. Needs locked.sh, and `tools`, the directory for them.
nodejs_version=26.15.1 # For a machine without this major version or a later one, such as Debian 12 and 13.
nodejs_archive=${NODEJS_ARCHIVE:-https://nodejs.org/dist}
# The checksums are those of the release's announcement.
declare -A nodejs_sha256=(
	[x64]=382e7f8a496c242fcfa2063d23d7904cb5b0629a6cb059e26548f047511e41ae
	[arm64]=47740c479c839dec174bfffccda8207540211c4d33031759fa168472f2fa6420
)
# The arguments of `npm install`, by the directory below `tools`.
declare -A npm_packages=(
	[node]='@kubernetes/client-node@2.0.3'
	[eslint]='eslint@10.17.0 @eslint/js@10.0.1 globals@17.16.0' # Debian 12 has ESLint 6, which cannot read the syntax of ui/.
	[oidc]='oidc-provider@9.17.0'
	[cyclonedx]='@cyclonedx/cyclonedx-library@10.5.1 --omit=optional --omit=peer' # Only for its JSON schemas.
)

has_nodejs() {
	local PATH=$tools/bin:$PATH

	command -v npm && [[ $(node --version) =~ ^v([0-9]+)\. ]] && [ "${BASH_REMATCH[1]}" -ge "${nodejs_version%%.*}" ]
} &>/dev/null

# The official build needs libatomic1, which comes with gcc.
unpack_nodejs() { # ARCHITECTURE
	local machine=${1/amd64/x64} file=$private/nodejs.tar.xz url

	url=$nodejs_archive/v$nodejs_version/node-v$nodejs_version-linux-$machine.tar.xz
	say "fetching $url"
	[ -n "${nodejs_sha256[$machine]:-}" ] && fetch_file "$url" "$file" "SHA256:${nodejs_sha256[$machine]}" ||
		die "cannot download Node.js: install version ${nodejs_version%%.*} with npm, or set NODEJS_ARCHIVE to a mirror"
	rm -rf "$tools/nodejs" "$tools"/bin/{node,npm}
	mkdir -p "$tools"/{nodejs,bin}
	tar -C "$tools/nodejs" --strip-components=1 --no-same-owner -xf "$file" || die 'cannot unpack Node.js'
	rm "$file"
	ln -s ../nodejs/bin/{node,npm} "$tools/bin/"
	has_nodejs || die "$tools/bin/node does not run on this machine"
}

# Prints the directories that do not hold the wanted versions.
missing_npm_directories() { # DIRECTORY...
	local name

	for name; do
		[ "$(cat "$tools/$name/versions" 2>/dev/null)" = "${npm_packages[$name]}" ] || echo "$name"
	done
}

# Uses the registry that npm is configured for. Like Debian's npm, the unpacked one gets the machine's CAs and /etc/npmrc.
install_npm_directories() { # DIRECTORY...
	local PATH=$tools/bin:$PATH name arguments options=(--no-audit --no-fund --ignore-scripts)

	[ ! -e "$tools/bin/npm" ] || options+=(--globalconfig /etc/npmrc)
	for name; do
		read -ra arguments <<<"${npm_packages[$name]}"
		say "installing ${arguments[0]} from npm"
		rm -rf "${tools:?}/$name"
		mkdir -p "$tools/$name"
		NODE_USE_SYSTEM_CA=1 logged npm install --prefix "$tools/$name" "${options[@]}" "${arguments[@]}" ||
			die "cannot install ${arguments[0]} (see above)"
		echo "${npm_packages[$name]}" >"$tools/$name/versions"
	done
}
