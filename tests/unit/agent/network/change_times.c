/* SPDX-License-Identifier: Apache-2.0 */
/* The time from a change of pods to the rules of their Services. */
#include "agent/network/proxy/change_times.h"

#include "tests/lib/sample.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define LATENCY "kubeproxy_network_programming_duration_seconds"

TEST(change_times, end_with_the_transaction_that_contains_the_change)
{
	struct change_times t = { 0 };

	change_times_add(&t, 1000);
	change_times_take(&t);
	change_times_add(&t, 4000);
	change_times_fail(&t);
	CHECK(sample_value(LATENCY "_count") < 0);
	change_times_take(&t);
	change_times_add(&t, 6000);
	change_times_finish(&t, 7000);
	CHECK(sample_value(LATENCY "_count") == 2);
	CHECK(sample_value(LATENCY "_sum") == 6 + 3);
	change_times_finish(&t, 8000);
	CHECK(sample_value(LATENCY "_count") == 2);
	change_times_take(&t);
	change_times_finish(&t, 5000); /* The clocks differ. */
	CHECK(sample_value(LATENCY "_count") == 3);
	CHECK(sample_value(LATENCY "_sum") == 6 + 3);
}

TEST(change_times, are_shown_by_the_first_version_of_a_slice)
{
#define SLICE(annotations)                                                                         \
	"{'metadata':{'name':'s','namespace':'n','annotations':{" annotations "},"                 \
	"'labels':{'kubernetes.io/service-name':'web'}},'addressType':'IPv4'}"
#define CHANGED(time) "'endpoints.kubernetes.io/last-change-trigger-time':'" time "'"
	static const struct {
		const char *slice;
		int64_t want;
	} versions[] = {
		{ SLICE(""), 0 },
		{ SLICE(CHANGED("1970-01-01T00:01:40Z")), 100 },
		{ SLICE(CHANGED("1970-01-01T00:01:40Z") ",'a':'b'"), 0 },
		{ SLICE(CHANGED("1970-01-01T00:01:41Z")), 101 },
		{ SLICE(CHANGED("yesterday")), 0 },
	};
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
		struct value v = proxy_world_json(&w.arena, versions[i].slice);

		CHECK_INT(services_put_slice(&w.services, &v), versions[i].want);
	}
	proxy_world_deinit(&w);
}
