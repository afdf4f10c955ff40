/* SPDX-License-Identifier: Apache-2.0 */
/* Attaching and detaching disks of a storage area network, on the node of san_node.h. */
#include "agent/storage/san/san.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/volume/san_node.h"

struct run {
	struct arena a;
	struct scsi_roots roots;
};

static void start_test(struct run *r)
{
	arena_init(&r->a, 0);
	r->roots = san_node_make(&r->a);
}

static const char *pod(struct run *r, const char *name)
{
	return arena_printf(&r->a, "%s/pods/%s", test_dir(), name);
}

/* Returns the device without the path of /dev, or the error. */
static const char *attach_with(struct run *r, const char *name, const char *source, bool is_fc,
			       const struct value *secret)
{
	const char *device;
	struct san_disk d;
	struct value v;
	struct err *e;

	CHECK_OK(json_parse(&r->a, BYTES_STR(source), &v));
	json_numbers(&v);
	CHECK_OK(san_disk_read(&r->a, "v", &v, is_fc, &d));
	e = san_attach(&r->a, &r->roots, pod(r, name), &d, secret, &device);
	if (e != NULL)
		device = arena_printf(&r->a, "/%s", e->message);
	err_free(e);
	return strrchr(device, '/') + 1;
}

static const char *attach(struct run *r, const char *name, const char *source, bool is_fc)
{
	return attach_with(r, name, source, is_fc, NULL);
}

#define ISCSI(more)   "{\"targetPortal\":\"192.0.2.1\",\"iqn\":\"" SAN_TARGET "\",\"lun\":7" more "}"
#define SECOND_PORTAL ",\"portals\":[\"192.0.2.2\"]"
#define LOGOUT(portal)                                                                             \
	"-m node -p " portal " -T " SAN_TARGET " --logout\n"                                       \
	"-m node -p " portal " -T " SAN_TARGET " -o delete\n"

TEST(san, logs_in_once_and_out_after_the_last_pod)
{
	struct run r;

	start_test(&r);
	CHECK_STR(attach(&r, "a", ISCSI(""), false), "sd1");
	CHECK(strstr(san_node_calls(&r.a), "--login") != NULL);
	CHECK_STR(san_node_read(&r.a, "sys/class/scsi_host/host1/scan"), "0 0 7");
	CHECK(san_has_disks(pod(&r, "a")) && !san_has_disks(pod(&r, "b")));
	/* A second pod, and a repeated call, use the session. */
	CHECK_STR(attach(&r, "b", ISCSI(""), false), "sd1");
	CHECK_STR(attach(&r, "b", ISCSI(""), false), "sd1");
	CHECK_STR(san_node_calls(&r.a), "");
	CHECK_OK(san_detach(&r.roots, pod(&r, "a")));
	CHECK(!san_has_disks(pod(&r, "a")));
	CHECK_STR(san_node_read(&r.a, "sys/block/sd1/device/delete"), "");
	CHECK_STR(san_node_calls(&r.a), "");
	CHECK_OK(san_detach(&r.roots, pod(&r, "b")));
	CHECK_STR(san_node_read(&r.a, "sys/block/sd1/device/delete"), "1");
	CHECK_STR(san_node_calls(&r.a), LOGOUT("192.0.2.1:3260"));
	arena_deinit(&r.a);
}

TEST(san, credentials_are_in_the_record_and_not_in_arguments)
{
	static const char record[] = "nodes/" SAN_TARGET "/192.0.2.1,3260,1/default";
	const char *path;
	struct value secret;
	struct stat st;
	struct run r;

	start_test(&r);
	r.roots.databases[1] = arena_printf(&r.a, "%s/older", test_dir());
	san_node_write(&r.a, arena_printf(&r.a, "older/%s", record), "x = 1\n");
	path = arena_printf(&r.a, "%s/older/%s", test_dir(), record);
	CHECK(utimensat(AT_FDCWD, path, (struct timespec[2]){ { .tv_sec = 1 }, { .tv_sec = 1 } },
			0) == 0);
	CHECK_OK(json_parse(&r.a,
			    BYTES_STR("{\"node.session.auth.username\":\"me\","
				      "\"node.session.auth.password\":\"hidden\"}"),
			    &secret));
	CHECK_STR(attach_with(&r, "a", ISCSI(",\"chapAuthSession\":true"), false, &secret), "sd1");
	CHECK(strstr(san_node_calls(&r.a), "hidden") == NULL);
	path = arena_printf(&r.a, "database/%s", record);
	CHECK_STR(san_node_read(&r.a, path), "node.session.auth.authmethod = CHAP\n"
					     "node.session.auth.username = me\n"
					     "node.session.auth.password = hidden\n");
	CHECK(stat(arena_printf(&r.a, "%s/%s", test_dir(), path), &st) == 0);
	CHECK_INT(st.st_mode & 0777, 0600);
	CHECK_STR(san_node_read(&r.a, arena_printf(&r.a, "older/%s", record)), "x = 1\n");
	arena_deinit(&r.a);
}

TEST(san, records_of_other_targets_are_kept)
{
	static const char record[] = "database/nodes/" SAN_OTHER_TARGET "/192.0.2.1,3260,1/default";
	static const char discovery[] = "database/send_targets/192.0.2.1,3260/st_config";
	struct run r;

	start_test(&r);
	san_node_write(&r.a, record, "node.startup = automatic\n");
	san_node_write(&r.a, discovery, "discovery.startup = automatic\n");
	CHECK_STR(attach(&r, "a", ISCSI(""), false), "sd1");
	CHECK_OK(san_detach(&r.roots, pod(&r, "a")));
	CHECK_STR(san_node_read(&r.a, record), "node.startup = automatic\n");
	/* Nor is the portal's own record replaced or, after a failure, deleted. */
	san_node_write(&r.a, "refuse", "--discover");
	CHECK(strstr(attach(&r, "a", ISCSI(""), false), "cannot discover the targets") != NULL);
	CHECK_STR(san_node_read(&r.a, discovery), "discovery.startup = automatic\n");
	arena_deinit(&r.a);
}

TEST(san, another_lun_keeps_the_session)
{
	struct run r;

	start_test(&r);
	san_node_write(&r.a, "pods/b/san/w",
		       "{\"volume\":\"w\",\"iscsi\":{\"targetPortal\":\"h\",\"iqn\":\"" SAN_TARGET
		       "\",\"lun\":8}}");
	san_node_write(&r.a, "pods/c/san/damaged", "");
	CHECK_STR(attach(&r, "a", ISCSI(""), false), "sd1");
	san_node_calls(&r.a);
	CHECK_OK(san_detach(&r.roots, pod(&r, "a")));
	CHECK_STR(san_node_read(&r.a, "sys/block/sd1/device/delete"), "1");
	CHECK_STR(san_node_calls(&r.a), "");
	arena_deinit(&r.a);
}

TEST(san, two_portals_give_the_multipath_device)
{
	struct run r;

	start_test(&r);
	san_node_write(&r.a, "sys/block/dm-3/dm/uuid", "mpath-3600a\n");
	san_node_write(&r.a, "sys/block/dm-3/slaves/sd1", "");
	san_node_write(&r.a, "sys/block/dm-3/slaves/sd2", "");
	CHECK_STR(attach(&r, "a", ISCSI(SECOND_PORTAL), false), "dm-3");
	san_node_calls(&r.a);
	CHECK_OK(san_detach(&r.roots, pod(&r, "a")));
	CHECK_STR(san_node_read(&r.a, "sys/block/sd1/device/delete"), "1");
	CHECK_STR(san_node_read(&r.a, "sys/block/sd2/device/delete"), "1");
	CHECK(strncmp(san_node_calls(&r.a), "-f /dev/dm-3\n", 13) == 0);
	arena_deinit(&r.a);
}

TEST(san, one_working_portal_is_enough)
{
	struct run r;

	start_test(&r);
	san_node_write(&r.a, "refuse", "-p 192.0.2.1:3260");
	CHECK_STR(attach(&r, "a", ISCSI(SECOND_PORTAL), false), "sd2");
	san_node_calls(&r.a);
	CHECK_OK(san_detach(&r.roots, pod(&r, "a")));
	CHECK_STR(san_node_calls(&r.a), LOGOUT("192.0.2.2:3260"));
	arena_deinit(&r.a);
}

TEST(san, a_database_failure_is_repeated)
{
	static const char *const commands[] = { "--discover", "--login", "--logout" };
	struct run r;

	start_test(&r);
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		const char *first;

		san_node_write(&r.a, "race", commands[i]);
		CHECK_STR(attach(&r, "a", ISCSI(""), false), "sd1");
		CHECK_OK(san_detach(&r.roots, pod(&r, "a")));
		first = strstr(san_node_calls(&r.a), commands[i]);
		CHECK(first != NULL && strstr(first + 1, commands[i]) != NULL);
	}
	arena_deinit(&r.a);
}

TEST(san, failures_are_explained_and_undone)
{
	struct run r;

	start_test(&r);
	san_node_write(&r.a, "refuse", "--login");
	CHECK(strstr(attach(&r, "a", ISCSI(""), false),
		     "cannot log in: iscsiadm ended with status 8: cannot -m node") != NULL);
	CHECK(strstr(san_node_calls(&r.a), "--login\n-m node -p 192.0.2.1:3260 -T " SAN_TARGET
					   " -I default -o delete\n") != NULL);
	/* The record of the attempt is removed, although there is nothing to log out. */
	CHECK_OK(san_detach(&r.roots, pod(&r, "a")));
	CHECK(!san_has_disks(pod(&r, "a")));
	setenv("PATH", "/nowhere", 1);
	CHECK_STR(attach(&r, "a", ISCSI(""), false),
		  "cannot attach target " SAN_TARGET
		  ": iscsiadm is not installed on this node (Debian: open-iscsi)");
	arena_deinit(&r.a);
}

TEST(san, finds_fibre_channel_disks_by_wwn_and_wwid)
{
	static const struct {
		const char *source, *want;
	} cases[] = {
		{ "{\"targetWWNs\":[\"50060e801049cfd1\"],\"lun\":1}", "sdb" },
		{ "{\"targetWWNs\":[\"50060e801049cfd1\"],\"lun\":12}", "sdc" },
		{ "{\"targetWWNs\":[\"50060e801049cfd1\"],\"lun\":2}", "no fc disk found" },
		{ "{\"wwids\":[\"3600508b400105e210000900000490000\"]}", "sdb" },
		/* The second path belongs to a multipath device. */
		{ "{\"targetWWNs\":[\"50060e801049cfd1\",\"50060e801049cfd2\"],\"lun\":1}",
		  "dm-0" },
	};
	struct run r;

	start_test(&r);
	for (const char *name = "bcd"; *name != '\0'; name++)
		san_node_write(&r.a, arena_printf(&r.a, "dev/sd%c", *name), "");
	san_node_link(&r.a, "dev/disk/by-path/pci-0000:41:00.0-fc-0x50060e801049cfd1-lun-1",
		      "../../sdb");
	san_node_link(&r.a, "dev/disk/by-path/pci-0000:41:00.0-fc-0x50060e801049cfd1-lun-1-part1",
		      "../../sdd");
	san_node_link(&r.a, "dev/disk/by-path/pci-0000:41:00.0-fc-0x50060e801049cfd1-lun-12",
		      "../../sdc");
	san_node_link(&r.a, "dev/disk/by-path/pci-0000:41:00.0-fc-0x50060e801049cfd2-lun-1",
		      "../../sdd");
	san_node_link(&r.a, "dev/disk/by-id/scsi-3600508b400105e210000900000490000", "../../sdb");
	san_node_write(&r.a, "sys/block/dm-0/dm/uuid", "mpath-3600a\n");
	san_node_write(&r.a, "sys/block/dm-0/slaves/sdd", "");
	/* A logical volume on a disk does not replace the disk. */
	san_node_write(&r.a, "sys/block/dm-1/dm/uuid", "LVM-abc\n");
	san_node_write(&r.a, "sys/block/dm-1/slaves/sdb", "");
	san_node_write(&r.a, "sys/class/scsi_host/host0/scan", "");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(attach(&r, "a", cases[i].source, true), cases[i].want);
	CHECK_STR(san_node_read(&r.a, "sys/class/scsi_host/host0/scan"), "- - -");
	san_node_write(&r.a, "sys/block/sdd/device/delete", "");
	CHECK_OK(san_detach(&r.roots, pod(&r, "a")));
	CHECK_STR(san_node_read(&r.a, "sys/block/sdd/device/delete"), "1");
	arena_deinit(&r.a);
}
