# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For the machines of replicated.sh: the copies are on a device of the device mapper, which can fail in part. A boot ends each fault.
#
#   sick_disk_install                 after replicated_prepare
#   sick_disk_stall MACHINE           no request is answered until sick_disk_resume MACHINE
#   sick_disk_damage MACHINE BYTE until_written|for_good
#                                     that block of the machine's only volume is unreadable
#   sick_disk_refuse_flushes MACHINE  each flush fails for lack of space, after sick_disk_prepare_flushes MACHINE
#   sick_disk_heal MACHINE            the block is readable again
copies=/var/lib/tripod/agent/replicated
sick_disk_sectors=2097152

sick_disk_install() {
	cat >"$root/usr/local/sbin/sick-disk" <<-END
		#!/bin/sh -e
		[ -e /disk ] || mkfs.ext4 -q -b 4096 -E lazy_journal_init /disk $((sick_disk_sectors / 8))
		modprobe -a loop dm-mod
		losetup --direct-io=on /dev/loop7 /disk
		dmsetup create disk --table '0 $sick_disk_sectors linear /dev/loop7 0'
		mount -m -o noinit_itable /dev/mapper/disk $copies
	END
	printf '%s\n' '[Unit]' 'Before=tripod-agent.service' '[Service]' Type=oneshot RemainAfterExit=yes ExecStart=/usr/local/sbin/sick-disk \
		'[Install]' RequiredBy=tripod-agent.service >"$root/etc/systemd/system/sick-disk.service"
	chmod +x "$root/usr/local/sbin/sick-disk" && chroot "$root" systemctl --quiet enable sick-disk.service
}
sick_disk_stall() {
	on "$1" 'dmsetup suspend --nolockfs --noflush disk'
}
sick_disk_resume() {
	on "$1" 'dmsetup resume disk'
}
sick_disk_damage() {
	local sector target name=bad-$SECONDS

	sector=$(on "$1" "cd $copies && sync -f . && debugfs -R \"bmap \$(echo pvc-*[0-9]) $(($2 / 4096 + 256))\" /dev/mapper/disk 2>/dev/null") || return
	sector=$((${sector%% *} * 8))
	target="flakey /dev/loop7 $sector 0 100000 1 error_reads" # Debian 12 lacks this option.
	# A sector of dm-integrity has a wrong checksum until it is written. Its data stays in the usual place.
	if [ "$3" = until_written ]; then
		target="linear /dev/mapper/$name 0"
		on "$1" "truncate -s 8M /run/tags && data=\$(losetup --show -f --direct-io=on -o $((sector * 512)) --sizelimit 4096 /disk) &&
			dmsetup create $name --table \"0 8 integrity \$data 0 4 D 2 internal_hash:crc32c meta_device:\$(losetup --show -f /run/tags)\" &&
			rm /run/tags" || return
	fi
	on "$1" "printf '%s\n' '0 $sector linear /dev/loop7 0' '$sector 8 $target' \
		'$((sector + 8)) $((sick_disk_sectors - sector - 8)) linear /dev/loop7 $((sector + 8))' | dmsetup load disk && dmsetup resume --nolockfs disk"
}
# The disk gets a few unused sectors of a simulated SCSI disk, to which each flush goes too.
sick_disk_prepare_flushes() {
	on "$1" "modprobe -a sd_mod scsi_debug && mount -t debugfs none /mnt && mount -o remount,commit=600 $copies && sync &&
		until [ -e /dev/sda ]; do sleep 1; done && printf '%s\n' '0 $sick_disk_sectors linear /dev/loop7 0' \
		'$sick_disk_sectors 8 linear /dev/sda 0' | dmsetup load disk && dmsetup resume --nolockfs disk"
}
# SYNCHRONIZE CACHE gets the sense "space allocation failed".
sick_disk_refuse_flushes() {
	on "$1" 'echo "2 1 0x35 0x0 0x0 0x2 0x7 0x27 0x7" >$(echo /mnt/scsi_debug/?:*/error)'
}
sick_disk_heal() {
	on "$1" "dmsetup load disk --table '0 $sick_disk_sectors linear /dev/loop7 0' && dmsetup resume --nolockfs disk"
}
