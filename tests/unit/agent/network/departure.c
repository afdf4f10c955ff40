/* SPDX-License-Identifier: Apache-2.0 */
/* When the traffic has left a pod that ends. */
#include "agent/network/departure/departure_step.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define SELECTS     "'selector':{'app':'web'},"
#define READY       "{'ready':true}"
#define TERMINATING "{'ready':false,'serving':true,'terminating':true}"
#define UNREADY     "{'ready':false,'serving':false}"

static const struct pod_departure begun = { "old", { { 4, { 10, 244, 0, 2 } } }, 1 };

static void put_service(struct proxy_world *w, const char *spec)
{
	proxy_world_put(w, arena_printf(&w->arena,
					"{'metadata':{'namespace':'n','name':'web'},'spec':{%s"
					"'clusterIPs':['10.96.0.7'],'ports':[{'port':80}]}}",
					spec));
	w->services.known = true;
}

/* The conditions of the pod that ends, and of one on another node. */
static void put_endpoints(struct proxy_world *w, const char *old, const char *other)
{
	proxy_world_put_slice(
		w, arena_printf(&w->arena,
				"{'metadata':{'namespace':'n','name':'s','labels':{'kubernetes.io/"
				"service-name':'web'}},'addressType':'IPv4','ports':[{'port':80}],"
				"'endpoints':[{'addresses':['10.244.0.2'],'conditions':%s,"
				"'targetRef':{'kind':'Pod','name':'old'}},"
				"{'addresses':['10.244.1.2'],'conditions':%s,'nodeName':'far'}]}",
				old, other));
	w->services.changed_revision++;
}

TEST(departure, waits_for_the_slice_then_for_all_nodes_then_for_the_last_connections)
{
	struct pod_departure d = begun;
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	w.services.known = false;
	departure_step(&d, &w.services, 0, 0);
	CHECK_INT(d.state, DEPARTURE_BEGUN);
	put_service(&w, SELECTS);
	put_endpoints(&w, READY, READY);
	departure_step(&d, &w.services, 1, 0);
	CHECK_INT(d.state, DEPARTURE_IN_USE);
	put_endpoints(&w, TERMINATING, READY);
	departure_step(&d, &w.services, 1, 0);
	CHECK_INT(d.state, DEPARTURE_SPREADING);
	put_endpoints(&w, TERMINATING, READY); /* Later changes are not awaited. */
	departure_step(&d, &w.services, 2, 100);
	departure_step(&d, &w.services, 2, 99 + DEPARTURE_SETTLE_MS);
	CHECK_INT(d.state, DEPARTURE_SETTLING);
	departure_step(&d, &w.services, 2, 100 + DEPARTURE_SETTLE_MS);
	CHECK_INT(d.state, DEPARTURE_OVER);
	proxy_world_deinit(&w);
}

TEST(departure, the_service_decides_whether_a_pod_waits)
{
	static const struct {
		const char *pod, *spec, *old, *other;
		enum departure_state state;
	} cases[] = {
		{ "old", SELECTS, TERMINATING, UNREADY, DEPARTURE_IN_USE },
		{ "old", SELECTS "'externalTrafficPolicy':'Local',", TERMINATING, READY,
		  DEPARTURE_IN_USE },
		{ "old", SELECTS, UNREADY, UNREADY, DEPARTURE_SPREADING },
		{ "old", SELECTS "'publishNotReadyAddresses':true,", READY, READY, DEPARTURE_OVER },
		{ "old", "", READY, READY, DEPARTURE_OVER },
		{ "of-the-same-address", SELECTS, READY, READY, DEPARTURE_OVER },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct pod_departure d = begun;
		struct proxy_world w;

		d.name = cases[i].pod;
		proxy_world_init(&w, NULL);
		put_service(&w, cases[i].spec);
		put_endpoints(&w, cases[i].old, cases[i].other);
		departure_step(&d, &w.services, 0, 0);
		CHECK_INT(d.state, cases[i].state);
		proxy_world_deinit(&w);
	}
}
