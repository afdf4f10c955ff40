# SPDX-License-Identifier: Apache-2.0
# The conditions of an installed node. Part of cluster.sh and machines.sh.

# Daemons inherit the limits from the script, however it starts them. $DIR must still be empty.
prepare_host() {
	"$tree/tests/lib/hosts/unit-limits" $$ "$tree"/dist/tripod-{agent,master}.service.in || exit 1
	# With the default settings, nodes warn or refuse work if less than a fifth of their disk is free.
	(($(stat -f -c '%a * 100 / %b' "$DIR") < 25)) || return 0
	local mode

	mode=$(stat -c %a "$DIR")
	mkfs.ext4 -q -E lazy_journal_init "$DIR.img" 20G >/dev/null && mount -o loop,noinit_itable "$DIR.img" "$DIR" &&
		rmdir "$DIR/lost+found" && chmod "$mode" "$DIR"
	rm -f "$DIR.img"
}
release_disk() {
	! mountpoint -q "$DIR" || umount --lazy "$DIR"
}
