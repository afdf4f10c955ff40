# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For the machines of replicated.sh, after pods.sh and sick_disk.sh: wrong bits in copies, and the remedies of the manual.
file_of() { # CLAIM MACHINE
	echo "$copies/$(volume_of "$1").$(record "$1" ".copies[] | select(.node == \"m$2\").number")"
}
flip_bit() { # CLAIM MACHINE BYTE
	on "$2" "f=$(file_of "$1" "$2") at=$((1048576 + $3))"'
		printf \\$(printf %o $(($(od -An -tu1 -j $at -N 1 $f) ^ 16))) | dd of=$f bs=1 seek=$at conv=notrunc,fsync status=none'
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
