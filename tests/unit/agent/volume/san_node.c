/* SPDX-License-Identifier: Apache-2.0 */
/* See san_node.h. */
#include "tests/unit/agent/volume/san_node.h"

#include "base/os/file.h"
#include "tests/lib/test.h"

static const char iscsiadm[] =
	"#!/bin/sh\n"
	"cd \"${0%/bin/*}\" || exit 9\n"
	"echo \"$*\" >>calls\n"
	"[ ! -e refuse ] || case \"$*\" in *\"$(cat refuse)\"*) echo \"cannot $*\"; exit 8;; esac\n"
	/* The command in the file `race` works, but meets a changing database. */
	"[ ! -e race ] || case \"$*\" in *\"$(cat race)\"*)\n"
	"	if [ ! -e raced ]; then : >raced; trap 'exit 6' EXIT\n"
	"	else rm race raced; case \"$*\" in *login) exit 15;; *logout) exit 21;; esac\n"
	"	fi;;\n"
	"esac\n"
	"case \"$*\" in\n"
	"*'-o show') cat iface;;\n"
	"*'discoverydb '*'-o new'|*'discoverydb '*'-o delete')\n"
	"	portal=${*#*-p }; portal=${portal%% *}; "
	"d=database/send_targets/${portal%:*},${portal##*:}\n"
	"	rm -rf \"$d\"\n"
	"	case \"$*\" in *new) mkdir -p \"$d\"; echo discovery.startup = manual "
	">\"$d/st_config\";; esac;;\n"
	"*--discover)\n"
	"	portal=${*#*-p }; portal=${portal%% *}\n"
	"	for t in " SAN_TARGET " " SAN_OTHER_TARGET "; do\n"
	"		d=\"database/nodes/$t/${portal%:*},${portal##*:},1\"\n"
	"		case \"$*\" in *'-o new '*) [ ! -e \"$d/default\" ] || continue;; esac\n"
	"		mkdir -p \"$d\"\n"
	"		echo node.session.auth.authmethod = None >\"$d/default\"\n"
	"	done;;\n"
	"*--login|*--logout)\n"
	"	portal=${*#*-p }; portal=${portal%% *}; n=${portal%:*}; n=${n##*.}\n"
	"	host=sys/class/iscsi_host/host$n\n"
	"	rm -rf \"$host\"\n"
	"	case \"$*\" in *--logout) exit 0;; esac\n"
	"	s=$host/device/session$n\n"
	"	c=$s/connection$n:0/iscsi_connection/connection$n:0\n"
	"	mkdir -p $s/iscsi_session/session$n $c $s/target$n:0:0/$n:0:0:7/block/sd$n \\\n"
	"		sys/block/sd$n/device sys/class/scsi_host/host$n dev\n"
	"	echo " SAN_TARGET " >$s/iscsi_session/session$n/targetname\n"
	"	for f in address persistent_address; do echo \"${portal%:*}\" >$c/$f; done\n"
	"	for f in port persistent_port; do echo \"${portal##*:}\" >$c/$f; done\n"
	"	: >sys/class/scsi_host/host$n/scan; : >sys/block/sd$n/device/delete\n"
	"	[ -e dev/sd$n ] || : >dev/sd$n;;\n"
	"esac\n";

static const char *path_of(struct arena *a, const char *path)
{
	return arena_printf(a, "%s/%s", test_dir(), path);
}

static void make_parent(struct arena *a, const char *path)
{
	char *directory = arena_strdup(a, path);

	*strrchr(directory, '/') = '\0';
	CHECK_OK(dir_make(directory, 0755));
}

void san_node_write(struct arena *a, const char *path, const char *text)
{
	make_parent(a, path_of(a, path));
	CHECK_OK(file_write(path_of(a, path), BYTES_STR(text), 0644));
}

void san_node_link(struct arena *a, const char *path, const char *target)
{
	make_parent(a, path_of(a, path));
	unlink(path_of(a, path));
	CHECK(symlink(target, path_of(a, path)) == 0);
}

const char *san_node_read(struct arena *a, const char *path)
{
	scoped_buf text = { 0 };
	struct err *e = file_read(path_of(a, path), 65536, &text);

	if (e != NULL)
		buf_reset(&text);
	err_free(e);
	return arena_text(a, buf_bytes(&text));
}

const char *san_node_calls(struct arena *a)
{
	const char *calls = san_node_read(a, "calls");

	unlink(path_of(a, "calls"));
	return calls;
}

struct scsi_roots san_node_make(struct arena *a)
{
	static const char *const programs[] = { "iscsiadm", "multipath" };

	for (size_t i = 0; i < ARRAY_SIZE(programs); i++) {
		const char *path = path_of(a, arena_printf(a, "bin/%s", programs[i]));

		make_parent(a, path);
		CHECK_OK(file_write(path, BYTES_STR(iscsiadm), 0755));
	}
	setenv("PATH", arena_printf(a, "%s/bin:%s", test_dir(), getenv("PATH")), 1);
	return (struct scsi_roots){ .sys = path_of(a, "sys"),
				    .dev = path_of(a, "dev"),
				    .databases = { path_of(a, "database") } };
}
