/* SPDX-License-Identifier: Apache-2.0 */
/* When a node that has booted answers probes. */
#include "agent/network/reach/arrival.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

static void put_endpoint(struct proxy_world *w, const char *node, const char *ready)
{
	proxy_world_put_slice(
		w, arena_printf(
			   &w->arena,
			   "{'metadata':{'namespace':'n','name':'s','labels':{'kubernetes.io/"
			   "service-name':'web'}},'addressType':'IPv4','ports':[{'port':80}],"
			   "'endpoints':[{'addresses':['10.244.0.2'],'nodeName':'%s','conditions':{"
			   "'ready':%s,'serving':%s},'targetRef':{'kind':'Pod','name':'old'}}]}",
			   node, ready, ready));
}

TEST(arrival, waits_only_while_a_former_pod_is_an_endpoint)
{
	static const struct {
		const char *node, *ready;
		uint64_t removed_ms, over_ms;
	} cases[] = {
		{ "other", "true", UINT64_MAX, 0 },
		{ "this", "false", UINT64_MAX, 0 },
		{ "this", "true", 1000, 1300 },
		{ "this", "true", UINT64_MAX, 4000 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct arrival a = { ARRIVAL_BOOTED };
		struct proxy_world w;
		uint64_t ms = 0;

		proxy_world_init(&w, NULL);
		w.services.node = "this";
		put_endpoint(&w, cases[i].node, cases[i].ready);
		for (; ms < 10000; ms += ARRIVAL_POLL_MS) {
			if (ms == cases[i].removed_ms)
				put_endpoint(&w, "this", "false");
			arrival_step(&a, &w.services, ms);
			if (a.state == ARRIVAL_OVER)
				break;
		}
		CHECK_INT(ms, cases[i].over_ms);
		proxy_world_step(&w);
		proxy_world_deinit(&w);
	}
}
