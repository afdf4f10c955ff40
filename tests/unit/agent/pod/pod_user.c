/* SPDX-License-Identifier: Apache-2.0 */
/* agent/pod/user.c: users and groups of containers. */
#include "agent/pod/user.h"
#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "tests/lib/test.h"

static void write_etc(const char *name, const char *text)
{
	scoped_free char *etc = mem_printf("%s/etc", test_dir());
	scoped_free char *path = mem_printf("%s/%s", etc, name);

	CHECK_OK(dir_make(etc, 0755));
	CHECK_OK(file_write(path, BYTES_STR(text), 0644));
}

TEST(container_user, resolves_ids_and_sorts_groups)
{
	static const struct {
		const char *context, *image, *want; /* want NULL: refused. */
	} cases[] = {
		{ "", "app", "1000:1000 29 1000 50000" },
		{ "\"supplementalGroups\":[60000,7],\"fsGroup\":29", "1000",
		  "1000:1000 7 29 1000 50000 60000" },
		{ "\"supplementalGroupsPolicy\":\"Strict\",\"fsGroup\":60000", "app",
		  "1000:1000 1000 60000" },
		{ "", "5:audio", "5:29 29" },
		{ "", "4294967296", NULL }, /* Would be root in 32 bits. */
		{ "", "5:none", NULL },
	};
	scoped_free char *groups =
		mem_printf("#old:x:3:app\r\naudio:x:29:app\r\nmany:x:50000:%09000d,app\r\n", 0);

	write_etc("passwd", "root:x:0:0::/:/bin/sh\r\napp:x:1000:1000\r\n");
	write_etc("group", groups);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const char *text =
			arena_printf(&a, "{\"spec\":{\"securityContext\":{%s}}}", cases[i].context);
		struct container_user u;
		struct value pod;

		CHECK_OK(json_parse(&a, BYTES_STR(text), &pod));
		json_numbers(&pod);
		if (cases[i].want == NULL) {
			CHECK_ERR(container_user(&pod, NULL, cases[i].image, test_dir(), &u),
				  ERR_INVALID);
			continue;
		}
		CHECK_OK(container_user(&pod, NULL, cases[i].image, test_dir(), &u));
		text = arena_printf(&a, "%u:%u", u.uid, u.gid);
		for (size_t g = 0; g < u.group_count; g++)
			text = arena_printf(&a, "%s %u", text, u.groups[g]);
		CHECK_STR(text, cases[i].want);
	}
}
