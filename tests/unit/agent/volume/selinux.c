/* SPDX-License-Identifier: Apache-2.0 */
/* SELinux labels of containers and volumes. The machine needs no SELinux: labels are extended attributes. */
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "agent/runtime/selinux/selinux_host.h"
#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "tests/lib/test.h"
#include "tests/unit/root.h"

static const struct selinux_policy policy = { .process = "system_u:system_r:container_t:s0",
					      .file = "system_u:object_r:container_file_t:s0" };

static struct value parse(struct arena *a, const char *json)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(json), &v));
	return v;
}

TEST(selinux, reads_the_policy_of_containers)
{
	static const char text[] = "process = \"system_u:system_r:container_t:s0\"\n"
				   "content = \"system_u:object_r:virt_var_lib_t:s0\"\n"
				   "file = \"system_u:object_r:container_file_t:s0\"\n"
				   "ro_file=\"system_u:object_r:container_ro_file_t:s0\"\n";
	struct selinux_policy p;
	scoped_arena a = { 0 };

	p = selinux_policy_read(&a, BYTES_STR(text));
	CHECK_STR(p.process, policy.process);
	CHECK_STR(p.file, policy.file);
	p = selinux_policy_read(&a, BYTES_STR("process = \"a:b:c:s0\"\n"));
	CHECK_STR(p.process, "");
	p = selinux_policy_read(&a, BYTES_STR(""));
	CHECK_STR(p.file, "");
}

#define POD(pod, container)                                                                        \
	"{\"metadata\":{\"uid\":\"u\"},\"spec\":{\"securityContext\":{" pod "},\"containers\":["   \
	"{\"securityContext\":{" container "},\"volumeMounts\":[{\"name\":\"v\"}]},"               \
	"{\"volumeMounts\":[{\"name\":\"w\"}]}]}}"

TEST(selinux, containers_are_labelled_as_requested)
{
	static const struct {
		const char *pod, *process, *file;
	} cases[] = {
		{ POD("", ""), "", "" },
		{ POD("\"seLinuxOptions\":{\"level\":\"s0:c1,c2\"}", ""),
		  "system_u:system_r:container_t:s0:c1,c2",
		  "system_u:object_r:container_file_t:s0:c1,c2" },
		{ POD("\"seLinuxOptions\":{\"level\":\"s0:c1,c2\"}",
		      "\"seLinuxOptions\":{\"user\":\"x_u\",\"role\":\"x_r\",\"type\":\"x_t\","
		      "\"level\":\"s0\"}"),
		  "x_u:x_r:x_t:s0", "x_u:object_r:container_file_t:s0" },
		{ POD("\"seLinuxOptions\":{\"level\":\"s0\"}", "\"privileged\":true"), "",
		  "system_u:object_r:container_file_t:s0" },
	};
	const struct selinux_policy off = { .process = "", .file = "" };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct value *container;
		struct selinux_labels l;
		scoped_arena a = { 0 };
		struct value pod;

		arena_init(&a, 0);
		pod = parse(&a, cases[i].pod);
		container = value_at(value_path(&pod, "spec.containers"), 0);
		l = selinux_container_labels(&a, &policy, &pod, container);
		CHECK_STR(l.process, cases[i].process);
		CHECK_STR(l.file, cases[i].file);
		l = selinux_container_labels(&a, &off, &pod, container);
		CHECK_STR(l.process, "");
		CHECK_STR(l.file, "");
	}
}

TEST(selinux, pods_without_a_level_have_categories_of_their_own)
{
	scoped_arena a = { 0 };
	struct value pod;
	const char *first;

	pod = parse(&a, POD("\"seLinuxOptions\":{\"type\":\"x_t\"}", ""));
	first = selinux_container_labels(&a, &policy, &pod, NULL).process;
	CHECK(strncmp(first, "system_u:system_r:x_t:s0:c", 26) == 0);
	CHECK_STR(selinux_container_labels(&a, &policy, &pod, NULL).process, first);
	for (int i = 0; i < 2000; i++) {
		const char *uid = arena_printf(&a, "%d", i), *level;
		unsigned low, high;

		value_set(&a, value_get(&pod, "metadata"), "uid", value_str(uid));
		level = strstr(selinux_container_labels(&a, &policy, &pod, NULL).process, ":s0:");
		CHECK(sscanf(level, ":s0:c%u,c%u", &low, &high) == 2);
		CHECK(low < high && high < 1024);
	}
}

TEST(selinux, volumes_are_mounted_with_a_label_where_kubelet_does)
{
#define LEVEL(level) "\"seLinuxOptions\":{\"level\":\"" level "\"}"
#define LABEL(level) "system_u:object_r:container_file_t:" level
#define ONE_POD      "[\"ReadWriteOncePod\"]"
	static const struct {
		const char *pod, *volume, *modes;
		bool can_mount;
		const char *context, *recursive;
		bool mounts_all;
	} cases[] = {
		{ POD(LEVEL("s1"), ""), "v", "[\"ReadWriteMany\"]", true, LABEL("s1"), "", true },
		{ POD(LEVEL("s1"), ""), "v", "[\"ReadWriteMany\"]", false, "", LABEL("s1"), true },
		{ POD(LEVEL("s1"), ""), "v", "[]", true, "", LABEL("s1"), true },
		{ POD(LEVEL("s1") ",\"seLinuxChangePolicy\":\"Recursive\"", ""), "v",
		  "[\"ReadWriteMany\"]", true, "", LABEL("s1"), true },
		{ POD(LEVEL("s1") ",\"seLinuxChangePolicy\":\"MountOption\"", ""), "v",
		  "[\"ReadWriteMany\"]", true, LABEL("s1"), "" },
		{ POD("", ""), "v", ONE_POD, true, "", "" },
		{ POD(LEVEL("s1"), ""), "v", ONE_POD, true, LABEL("s1"), "" },
		{ POD(LEVEL("s1"), ""), "v", ONE_POD, false, "", LABEL("s1") },
		{ POD(LEVEL("s1"), ""), "v", "[\"ReadWriteOnce\"]", true, "", LABEL("s1") },
		{ POD(LEVEL("s1"), ""), "v", "[\"ReadWriteOncePod\",\"ReadWriteOnce\"]", true, "",
		  LABEL("s1") },
		{ POD(LEVEL("s1") ",\"seLinuxChangePolicy\":\"Recursive\"", ""), "v", ONE_POD, true,
		  "", LABEL("s1") },
		{ POD(LEVEL("s1") ",\"seLinuxChangePolicy\":\"MountOption\"", ""), "v", ONE_POD,
		  true, LABEL("s1"), "" },
		/* Only the containers that mount it count. */
		{ POD("", LEVEL("s2")), "w", ONE_POD, true, "", "" },
		{ POD(LEVEL("s1"), LEVEL("s2")), "w", ONE_POD, true, LABEL("s1"), "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct selinux_volume v;
		scoped_arena a = { 0 };
		struct value pod, modes;

		arena_init(&a, 0);
		pod = parse(&a, cases[i].pod);
		modes = parse(&a, cases[i].modes);
		CHECK_OK(selinux_volume_decide(
			&a,
			&(struct selinux_policy){ policy.process, policy.file,
						  cases[i].mounts_all },
			&pod, cases[i].volume, &modes, cases[i].can_mount, &v));
		if (strcmp(v.context, cases[i].context) != 0 ||
		    strcmp(v.recursive, cases[i].recursive) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: context %s, recursive %s", i,
				  v.context, v.recursive);
	}
}

TEST(selinux, a_volume_cannot_be_mounted_with_two_labels)
{
	static const char pod_text[] = "{\"spec\":{\"containers\":[{\"volumeMounts\":[{\"name\":"
				       "\"v\"}],\"securityContext\":"
				       "{" LEVEL("s1") "}},{\"volumeMounts\":[{\"name\":\"v\"}],"
						       "\"securityContext\":{" LEVEL("s2") "}}]}}";
	struct selinux_volume v;
	scoped_arena a = { 0 };
	struct value pod, modes;

	pod = parse(&a, pod_text);
	modes = parse(&a, ONE_POD);
	CHECK_ERR(selinux_volume_decide(&a, &policy, &pod, "v", &modes, true, &v), ERR_INVALID);
	CHECK_OK(selinux_volume_decide(&a, &policy, &pod, "v", &modes, false, &v));
	CHECK_STR(v.recursive, LABEL("s1"));
	CHECK_STR(selinux_mount_option(&a, "a:b:c:s0:c1,c2"), "context=\"a:b:c:s0:c1,c2\"");
}

static const char *label_of(struct arena *a, const char *path)
{
	char text[128];
	ssize_t len = lgetxattr(path, "security.selinux", text, sizeof(text));

	return len < 0 ? "" : arena_strndup(a, text, (size_t)len);
}

TEST(selinux, labels_a_tree_without_following_links)
{
	const char *top, *outside;
	scoped_arena a = { 0 };
	struct err *e;

	test_need_root();
	top = arena_printf(&a, "%s/volume", test_dir());
	outside = arena_printf(&a, "%s/outside", test_dir());
	CHECK_OK(dir_make(arena_printf(&a, "%s/d/e", top), 0755));
	CHECK_OK(file_write(arena_printf(&a, "%s/d/e/f", top), BYTES_STR("x"), 0600));
	CHECK_OK(dir_make(outside, 0755));
	CHECK(symlink(outside, arena_printf(&a, "%s/link", top)) == 0);
	e = selinux_tree_label(top, LABEL("s1"));
	CHECK_OK(e);
	if (label_of(&a, top)[0] == '\0')
		return; /* A file system without such attributes. */
	CHECK_STR(label_of(&a, top), LABEL("s1"));
	CHECK_STR(label_of(&a, arena_printf(&a, "%s/d/e/f", top)), LABEL("s1"));
	CHECK_STR(label_of(&a, arena_printf(&a, "%s/link", top)), LABEL("s1"));
	CHECK(strcmp(label_of(&a, outside), LABEL("s1")) != 0);
}
