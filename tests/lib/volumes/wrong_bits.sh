# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For the machines of replicated.sh, after pods.sh and sick_disk.sh: wrong bits in copies, and the remedies of the manual.
file_of() { # CLAIM MACHINE
	echo "$copies/$(volume_of "$1").$(record "$1" ".copies[] | select(.node == \"m$2\").number")"
}
flip_byte() { # MACHINE PATH BYTE
	on "$1" "f=$2 at=$3"'
		printf \\$(printf %o $(($(od -An -tu1 -j $at -N 1 $f) ^ 16))) | dd of=$f bs=1 seek=$at conv=notrunc,fsync status=none'
}
flip_bit() { # CLAIM MACHINE BYTE: of the volume
	flip_byte "$2" "$(file_of "$1" "$2")" $((1048576 + $3))
}
flip_in_file() { # MACHINE FILE BLOCK: of the claim db
	local block

	block=$(on "$1" "debugfs -D -R 'bmap $2 $3' '$(file_of db "$1")?offset=1048576' 2>/dev/null")
	[ "${block:-0}" != 0 ] && flip_bit db "$1" $((block * 4096 + 99)) || { fail "block_of_$2.is_changed"; exit; }
}
# Half on each machine. One in fifty is in the checksum of a block instead of its data. No block is hit twice.
flip_random_bits() { # CLAIM COUNT MACHINE MACHINE
	local blocks n half=0

	blocks=$(($(record "$1" '.copies[0].bytes') / 4096 + 256))
	shuf -i "2-$((blocks - 1))" -n "$2" >"$DIR/blocks" || return
	for n in "$3" "$4"; do
		half=$((half + 1))
		on "$n" "perl -e '\$name = shift; for (@ARGV) {
			(\$file, \$at) = ++\$n % 50 ? (\$name, \$_ * 4096 + int rand 4096) : (\"\$name.checksums\", 208896 + \$_ * 4 + int rand 4);
			open F, \"+<\", \$file or die; sysseek F, \$at, 0; sysread F, \$byte, 1 or die; sysseek F, \$at, 0;
			syswrite F, \$byte ^ chr(1 << rand 8) or die }' $(file_of "$1" "$n") $(sed -n "$half~2p" "$DIR/blocks" | xargs) && sync" || return
	done
}
sum_of_device() { # CLAIM
	k exec --request-timeout 300s "$1" -- sh -c 'dd if=/v bs=1M iflag=direct status=none | md5sum'
}
has_checksums() { # CLAIM
	record "$1" 'all(.copies[]; .checksums)'
}
flip_inode() { # MACHINE FILE: of the claim db, in the number of the file's first block
	local place

	place=$(on "$1" "debugfs -D -R 'imap $2' '$(file_of db "$1")?offset=1048576'" | sed -n 's/.*located at block \(.*\), offset/\1 * 4096 +/p')
	[ -n "$place" ] && flip_bit db "$1" $((place + 61)) || { fail "inode_of_$2.is_changed"; exit; }
}
stop() { # CLAIM
	remove_pod "$1" && soon record "$1" '.writer == null'
}
has() { # CLAIM FILE TEXT
	prints "$3" inside "$1" "cat /v/$2"
}
request() { # CLAIM ANNOTATION
	k annotate replicatedvolume "$(volume_of "$1")" "tripod.io/$2"
}
is_settled() { # CLAIM
	record "$1" '.comparing | not' && is_healthy "$1"
}
advises() { # PATTERN
	outside doctor -o json | grep "$1"
}
# Runs the first command of the manual that matches.
follow() { # PATTERN CLAIM [MACHINE [MORE SUBSTITUTIONS]]
	local words

	read -ra words < <(grep -m 1 "^ *$1" "$tree/docs/repair/volumes.md" |
		sed "s/ *#.*//; s/data-db-0/$2/; s/shop/default/; s/NODE/m${3:-}/; s|VOLUME.NUMBER|$(file_of "$2" "${3:-1}")|; s/VOLUME/$(volume_of "$2")/; ${4:-}") || return
	case ${words[0]} in
	tripod) outside "${words[@]:1}" --yes ;;
	kubectl) k "${words[@]:1}" ;;
	*) on "$3" "cd $copies && ${words[*]}" ;;
	esac
}
save_copy() { # CLAIM MACHINE NEW_CLAIM CONTENT
	follow 'cp ' "$1" "$2" "s/saved/$3/" && follow 'tripod volumes salvage saved' "$1" "$2" "s/saved/$3/g; s/ext4/$4/"
}
