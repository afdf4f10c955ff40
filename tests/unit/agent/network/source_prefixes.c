/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/pod/source_prefixes.c and the rules that pod_sources.c makes of it. */
#include "agent/network/pod/pod_sources.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define CNI_RESULT                                                                                 \
	"{'interfaces':[{'name':'cni0','mac':'02:00:00:00:00:01'},"                                \
	"{'name':'veth1','mac':'02:00:00:00:00:02'},"                                              \
	"{'name':'eth0','mac':'02:00:00:00:00:03','sandbox':'/run/netns/a'},"                      \
	"{'name':'bwp1','mac':'02:00:00:00:00:04'}],"                                              \
	"'ips':[{'address':'10.244.1.5/24','interface':2}]}"

static bool put(struct source_prefixes *p, struct arena *a, const char *name, const char *note,
		struct bytes *ret_invalid)
{
	struct value v = proxy_world_json(
		a, arena_printf(a, "{'metadata':{'name':'%s','annotations':{'%s':'%s'}}}", name,
				SOURCE_PREFIXES_NOTE, note));

	return source_prefixes_put(p, &v, ret_invalid);
}

TEST(source_prefixes, only_changes_are_reported)
{
	struct source_prefixes p = { 0 };
	struct bytes invalid;
	scoped_arena a = { 0 };

	CHECK(!put(&p, &a, "web", "", &invalid));
	CHECK(source_prefixes_get(&p, "web") == NULL);
	CHECK(put(&p, &a, "vpn", "10.8.0.0/24, fd00:8::/64", &invalid));
	CHECK_INT(invalid.len, 0);
	CHECK_INT(source_prefixes_get(&p, "vpn")->count, 2);
	/* The same networks: host bits, order and overlaps do not matter. */
	CHECK(!put(&p, &a, "vpn", "fd00:8::/64,10.8.0.0/25,10.8.0.9/24", &invalid));
	CHECK(put(&p, &a, "vpn", "10.8.0.0/23", &invalid));
	CHECK(put(&p, &a, "vpn", "", &invalid));
	CHECK(source_prefixes_get(&p, "vpn") == NULL);
	source_prefixes_deinit(&p);
}

TEST(source_prefixes, an_invalid_part_leaves_the_others)
{
	struct source_prefixes p = { 0 };
	struct bytes invalid;
	scoped_arena a = { 0 };
	scoped_buf many = { 0 };

	CHECK(put(&p, &a, "vpn", "10.8.0.0/24,any,10.9.0.0/33", &invalid));
	CHECK(bytes_eq_str(invalid, "any"));
	CHECK_INT(source_prefixes_get(&p, "vpn")->count, 1);
	for (int i = 0; i <= SOURCE_PREFIXES_MAX; i++)
		buf_printf(&many, "10.%d.0.1,", i);
	buf_add_byte(&many, '\0');
	CHECK(put(&p, &a, "vpn", (const char *)many.data, &invalid));
	CHECK(bytes_eq_str(invalid, "10.64.0.1"));
	CHECK_INT(source_prefixes_get(&p, "vpn")->count, SOURCE_PREFIXES_MAX);
	source_prefixes_deinit(&p);
}

TEST(source_prefixes, a_new_list_removes_missing_namespaces)
{
	struct source_prefixes p = { 0 };
	struct bytes invalid;
	scoped_arena a = { 0 };

	CHECK(put(&p, &a, "vpn", "10.8.0.0/24", &invalid));
	CHECK(put(&p, &a, "old", "10.9.0.0/24", &invalid));
	source_prefixes_mark(&p);
	CHECK(!put(&p, &a, "vpn", "10.8.0.0/24", &invalid));
	CHECK(source_prefixes_sweep(&p));
	CHECK(source_prefixes_get(&p, "old") == NULL);
	CHECK(source_prefixes_get(&p, "vpn") != NULL);
	CHECK(!source_prefixes_sweep(&p));
	CHECK(!source_prefixes_remove(&p, "old"));
	CHECK(source_prefixes_remove(&p, "vpn"));
	source_prefixes_deinit(&p);
}

/* Another namespace's permission does not apply to the pod. */
TEST(source_prefixes, rules_allow_those_of_the_own_namespace)
{
	struct source_prefixes p = { 0 };
	struct pod_source *pod;
	struct bytes invalid;
	struct value result;
	scoped_arena a = { 0 };
	scoped_buf rules = { 0 };

	CHECK(put(&p, &a, "vpn", "10.8.0.0/24,fd00:8::/64", &invalid));
	CHECK(put(&p, &a, "other", "10.9.0.0/24", &invalid));
	result = proxy_world_json(&a, CNI_RESULT);
	pod = pod_source_read("vpn", "uid", &result);
	CHECK(pod != NULL);
	pod_sources_rules((const struct pod_source *const[]){ pod }, 1, &p, &rules);
	buf_add_byte(&rules, '\0');
	CHECK(strstr((char *)rules.data, "\"veth1\" . 02:00:00:00:00:03 . 10.8.0.0/24 }") != NULL);
	CHECK(strstr((char *)rules.data, "\"veth1\" . 02:00:00:00:00:03 . fd00:8::/64 }") != NULL);
	CHECK(strstr((char *)rules.data, "10.9.0.0") == NULL);
	free(pod);
	source_prefixes_deinit(&p);
}
