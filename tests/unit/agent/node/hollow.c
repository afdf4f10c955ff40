/* SPDX-License-Identifier: Apache-2.0 */
/* The pods of a hollow node, on virtual time. */
#include "agent/node/hollow/hollow.h"

#include "tests/lib/fake_client.h"
#include "tests/lib/test.h"

static struct hollow *hollow;

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	hollow_event(hollow, event);
}

static void on_closed(void *data)
{
	hollow = NULL;
}

TEST(hollow, no_timer_is_left_if_an_answer_completes_the_closing)
{
	struct client_watch watch = { .target = { "", "v1", "pods", "", "", "" },
				      .on_event = on_event };
	struct fake_clock clock;
	struct fake_client client;

	fake_clock_init(&clock, test_seed());
	fake_client_init(&client, &clock);
	fake_client_put(&client,
			"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"p\","
			"\"namespace\":\"n\"},\"spec\":{\"containers\":[{\"name\":\"c\"}]}}");
	hollow = hollow_open(
		&(struct hollow_config){ &client.client, &clock.clock, "x", "10.0.0.1" });
	hollow_set_cidr(hollow, "10.244.0.0/24");
	client_watch(&client.client, &watch);
	while (list_empty(&client.calls))
		CHECK(fake_client_step(&client) || fake_clock_step(&clock, 1000));
	client_unwatch(&client.client, &watch);
	hollow_close(hollow, on_closed, NULL);
	while (hollow != NULL)
		CHECK(fake_client_step(&client));
	CHECK(!fake_clock_step(&clock, 60000));
	fake_client_deinit(&client);
	fake_clock_deinit(&clock);
}
