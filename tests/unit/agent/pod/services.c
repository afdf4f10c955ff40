/* SPDX-License-Identifier: Apache-2.0 */
/* Which Services appear in the environment of a container. */
#include "agent/pod/services.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/test.h"

#define SERVICE(ns, spec)                                                                          \
	"{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{\"name\":\"kubernetes\","       \
	"\"namespace\":\"" ns "\"},\"spec\":{" spec ",\"ports\":[{\"port\":443}]}}"

TEST(pod_services, only_a_linked_namesake_with_an_address_hides_the_api)
{
	static const struct {
		const char *service;
		bool links;
		const char *want;
	} table[] = {
		{ SERVICE("n", "\"clusterIP\":\"10.96.0.7\""), true, "10.96.0.7" },
		{ SERVICE("n", "\"clusterIP\":\"10.96.0.7\""), false, "10.96.0.1" },
		{ SERVICE("n", "\"clusterIP\":\"None\""), true, "10.96.0.1" },
		{ SERVICE("n", "\"type\":\"ExternalName\""), true, "10.96.0.1" },
	};
	struct fake_client client;
	struct fake_clock clock;
	struct services *services;

	fake_clock_init(&clock, 1);
	fake_client_init(&client, &clock);
	fake_client_put(&client, SERVICE("default", "\"clusterIP\":\"10.96.0.1\""));
	services = services_open(&client.client);
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct env_list env = { 0 };
		scoped_arena a = { 0 };

		fake_client_put(&client, table[i].service);
		fake_client_run(&client, clock_now_ms(&clock.clock) + 1);
		services_env(services, &a, "n", table[i].links, &env);
		CHECK_STR(env_get(&env, "KUBERNETES_SERVICE_HOST") ?: "", table[i].want);
	}
	services_close(services);
	fake_client_deinit(&client);
	fake_clock_deinit(&clock);
}
