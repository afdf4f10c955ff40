/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/policy/policy.c: how long pods wait for lists that do not arrive. */
#include <stdio.h>

#include "agent/network/policy/policy.h"
#include "api/machinery/codec/codec.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define LATE_MS 60000

struct rig {
	struct client client; /* First member. */
	struct client_watch *policy_watch;
	struct pod_network_request request;
	bool started, closed;
};

static void on_watch(struct client *c, struct client_watch *watch)
{
	if (strcmp(watch->target.resource, "networkpolicies") == 0)
		container_of(c, struct rig, client)->policy_watch = watch;
}

static void on_unwatch(struct client *c, struct client_watch *watch)
{
}

static void connect_pod(struct pod_network *n, struct pod_network_request *r)
{
	snprintf(r->ips[0], sizeof(r->ips[0]), "10.1.0.2");
	r->ip_count = 1;
	r->done(r, NULL);
}

static void on_added(struct pod_network_request *r, struct err *e)
{
	container_of(r, struct rig, request)->started = e == NULL;
	err_free(e);
}

static void on_closed(void *data)
{
	((struct rig *)data)->closed = true;
}

enum listed { NO_ANSWER, ONE_POLICY, NO_POLICY };

static void list_policies(struct client_watch *watch, enum listed listed)
{
	struct client_event put = { .type = CLIENT_PUT, .ns = "a", .name = "p" },
			    synced = { .type = CLIENT_SYNCED, .ns = "", .name = "" };
	scoped_buf stored = { 0 };
	scoped_arena a = { 0 };
	struct value v;

	v = proxy_world_json(&a, "{'metadata':{'namespace':'a','name':'p'},"
				 "'spec':{'podSelector':{},'policyTypes':['Ingress']}}");
	codec_storage_write(schema_type("networking.k8s.io", "v1", "NetworkPolicy"), NULL, &v,
			    &stored);
	put.object = buf_bytes(&stored);
	if (listed == ONE_POLICY)
		watch->on_event(watch, &put);
	if (listed != NO_ANSWER)
		watch->on_event(watch, &synced);
}

/* One run of the agent. Namespaces and pods are never listed. */
static bool pod_starts(enum listed listed)
{
	static const struct client_ops client_ops = { .watch = on_watch, .unwatch = on_unwatch };
	static const struct pod_network_ops pod_ops = { .add = connect_pod };
	struct rig r = { .client.ops = &client_ops,
			 .request = { .done = on_added, .uid = "u", .ns = "a", .name = "web" } };
	struct pod_network bridge = { &pod_ops };
	struct world *w = world_new(test_seed());
	struct nft *nft = nft_new(NULL);
	struct policies *p = policies_open(world_loop_new(w, "test"), &r.client, NULL, nft, &bridge,
					   test_dir(), false);
	bool started;

	list_policies(r.policy_watch, listed);
	policies_pods(p)->ops->add(policies_pods(p), &r.request);
	CHECK(r.started == (listed == NO_POLICY));
	if (!r.started)
		world_run_until(w, world_now_ms(w) + LATE_MS);
	started = r.started;
	policies_close(p, on_closed, &r);
	while (!r.closed)
		CHECK(world_step(w));
	nft_free(nft);
	world_free(w);
	return started;
}

TEST(policy_wait, a_pod_starts_if_no_master_answers)
{
	CHECK(pod_starts(NO_ANSWER));
}

TEST(policy_wait, a_pod_waits_for_all_lists_if_there_is_a_policy)
{
	CHECK(!pod_starts(ONE_POLICY));
}

TEST(policy_wait, policies_of_an_earlier_run_keep_a_pod_waiting_for_a_master)
{
	CHECK(!pod_starts(ONE_POLICY));
	CHECK(!pod_starts(NO_ANSWER));
	CHECK(pod_starts(NO_POLICY));
	CHECK(pod_starts(NO_ANSWER));
}
