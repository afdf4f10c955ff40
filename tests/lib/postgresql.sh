# SPDX-License-Identifier: Apache-2.0
# For scripts of tests/e2e/long, after cluster.sh and before `tripod lab up`: the image postgresql:test, with the files of this machine's
# package, their libraries and a shell. Skips the test if the package is missing.
postgresql_image() {
	local root=$DIR/postgresql bin library tool

	bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)
	if [ ! -x "$bin/postgres" ]; then
		echo "SKIP postgresql: the Debian package postgresql is missing"
		exit 77
	fi
	mkdir -p "$root"/{bin,etc,tmp,usr/lib,usr/share} "$DIR/images"
	ln -s usr/lib "$root/lib"
	ln -s usr/lib "$root/lib64"
	cp -r --parents "${bin%/bin}" /usr/share/postgresql /usr/share/zoneinfo "$root"
	rm -rf "${root:?}${bin%/bin}/lib/bitcode"
	ldd "$bin"/{postgres,initdb,psql,pgbench,pg_amcheck} "${bin%/bin}"/lib/{dict_snowball,plpgsql}.so | grep -o '/[^ ]*\.so[^ ]*' | grep -v postgresql | sort -u |
		while read -r library; do
			cp -L "$library" "$root/usr/lib"
		done
	cp /bin/busybox "$root/bin"
	for tool in sh mv rm sleep; do
		ln -s busybox "$root/bin/$tool"
	done
	for tool in postgres initdb psql pgbench pg_amcheck; do
		ln -s "$bin/$tool" "$root/bin/$tool"
	done
	echo 'postgres:x:999:999::/tmp:/bin/sh' >"$root/etc/passwd"
	chmod 1777 "$root/tmp"
	check image.is_made "$tree/tests/lib/image.py" "$root" docker.io/library/postgresql:test "$DIR/images/postgresql.tar"
	rm -rf "${root:?}"
}
