/* SPDX-License-Identifier: Apache-2.0 */
/* The scheduler's writes of ResourceClaims, on virtual time: lost answers, late watches, new leaders. */
#include "api/machinery/device_claims.h"
#include "api/machinery/metadata.h"
#include "sched/sched.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/test.h"

#define CLAIMS       "resourceclaims." DEVICE_GROUP
#define OBJECT(kind) "{'apiVersion':'resource.k8s.io/v1','kind':'" kind "',"
#define SLOW         "{'name':'a','bindingConditions':['Ready'],'bindingFailureConditions':['Broken']}"

static struct fake_clock clock_of_test;
static struct fake_client api;
static struct client_ops with_binding;
static const struct client_ops *plain;
static struct arena arena;
static struct sched *scheds[2];

/* The cluster in memory has no subresource for it, and one node. */
static void call_with_binding(struct client *c, struct client_call *call)
{
	if (strcmp(call->target.subresource, "binding") == 0) {
		call->verb = "patch";
		call->target.subresource = "";
		call->content_type = CLIENT_MERGE_PATCH;
		call->body = BYTES_STR("{\"spec\":{\"nodeName\":\"x\"}}");
	}
	plain->call(c, call);
}

static const char *fix_quotes(char *json)
{
	for (char *c = strchr(json, '\''); c != NULL; c = strchr(c, '\''))
		*c = '"';
	return json;
}
#define JSON(...) fix_quotes(arena_printf(&arena, __VA_ARGS__))

static void run_for(uint64_t ms)
{
	fake_client_run(&api, clock_of_test.now_ms + ms);
}

static struct sched *change_leader(void)
{
	sched_stop_leading(scheds[api.term++ % 2]);
	sched_lead(scheds[api.term % 2], api.term);
	return scheds[api.term % 2];
}

static void open_cluster(const char *devices)
{
	fake_clock_init(&clock_of_test, test_seed());
	fake_client_init(&api, &clock_of_test);
	plain = api.client.ops;
	with_binding = *plain;
	with_binding.call = call_with_binding;
	api.client.ops = &with_binding;
	fake_client_put(&api, JSON("{'apiVersion':'v1','kind':'Node','metadata':{'name':'x'},'"
				   "status':{'allocatable':{'pods':'500'}}}"));
	fake_client_put(&api, JSON(OBJECT("DeviceClass") "'metadata':{'name':'any'},'spec':{}}"));
	fake_client_put(&api,
			JSON(OBJECT("ResourceSlice") "'metadata':{'name':'s'},'spec':{'driver':'d',"
						     "'nodeName':'x','pool':{'name':'p','"
						     "resourceSliceCount':1},'devices':[%s]}}",
			     devices));
	for (size_t i = 0; i < ARRAY_SIZE(scheds); i++)
		scheds[i] = sched_open(&api.client, &clock_of_test.clock, NULL);
	sched_confirm_term(change_leader());
	run_for(10);
}

static void on_closed(void *data)
{
	*(struct sched **)data = NULL;
}

static void close_cluster(void)
{
	for (size_t i = 0; i < ARRAY_SIZE(scheds); i++)
		sched_close(scheds[i], on_closed, &scheds[i]);
	run_for(60000);
	CHECK(scheds[0] == NULL && scheds[1] == NULL);
	fake_client_deinit(&api);
	fake_clock_deinit(&clock_of_test);
	arena_reset(&arena);
}

static void put_claim(int i)
{
	fake_client_put(
		&api,
		JSON(OBJECT("ResourceClaim") "'metadata':{'name':'%d','namespace':'n'%s},'spec':{'"
					     "devices':{'requests':[{'name':'r','exactly':{'"
					     "deviceClassName':'any','count':1}}]}}}",
		     i, i % 2 == 0 ? ",'finalizers':['" DEVICE_CLAIM_FINALIZER "']" : ""));
}

static void put_pod(int i, int claim)
{
	fake_client_put(
		&api, JSON("{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%d','namespace':'n'"
			   "},'spec':{'resourceClaims':[{'name':'e','resourceClaimName':'%d'}]}}",
			   i, claim));
}

static const struct value *get_object(const char *resource, int i)
{
	return fake_client_get(&api, &arena, resource, "n", arena_printf(&arena, "%d", i));
}

static const char *device_of(int claim)
{
	return value_cstr(&arena,
			  value_get(value_at(value_path(get_object(CLAIMS, claim),
							"status.allocation.devices.results"),
					     0),
				    "device"));
}

static bool is_bound(int pod)
{
	return !value_empty(value_path(get_object("pods", pod), "spec.nodeName"));
}

TEST(claiming, pods_share_a_claim_and_others_wait_for_its_device)
{
	open_cluster("{'name':'a'}");
	for (int i = 0; i <= 20; i++)
		put_pod(i, 1);
	run_for(10);
	put_claim(1);
	run_for(10);
	CHECK(is_bound(0) && is_bound(20));
	CHECK(metadata_has_finalizer(get_object(CLAIMS, 1), DEVICE_CLAIM_FINALIZER));
	put_claim(3);
	put_pod(99, 3);
	run_for(10);
	CHECK(!is_bound(99));
	fake_client_change(&api, CLAIMS, "n", "1", JSON("{'status':null}"));
	run_for(10);
	CHECK(is_bound(99));
	close_cluster();
}

TEST(claiming, a_device_stays_taken_while_its_allocation_is_not_visible)
{
	open_cluster("{'name':'a'}");
	put_claim(0);
	put_claim(2);
	run_for(10);
	api.held = CLAIMS;
	fake_client_fail(&api,
			 &(struct fake_fault){ .verb = "patch", .kind = FAKE_LOSE, .times = 1 });
	put_pod(0, 0);
	run_for(10);
	CHECK_STR(device_of(0), "a");
	CHECK(!is_bound(0));
	fake_client_remove(&api, "pods", "n", "0");
	put_pod(2, 2);
	run_for(400000);
	CHECK_STR(device_of(2), "");
	sched_confirm_term(change_leader());
	run_for(400000);
	api.held = NULL;
	run_for(10);
	CHECK_STR(device_of(2), "");
	close_cluster();
}

static void report_condition(const char *type)
{
	fake_client_change(&api, CLAIMS, "n", "0",
			   JSON("{'status':{'devices':[{'driver':'d','pool':'p','device':'a','"
				"conditions':[{'type':'%s','status':'True'}]}]}}",
				type));
}

static const char *allocation_time(void)
{
	return value_cstr(
		&arena, value_path(get_object(CLAIMS, 0), "status.allocation.allocationTimestamp"));
}

TEST(claiming, binding_conditions_delay_the_pod_and_their_failure_allocates_again)
{
	const char *before;

	open_cluster(SLOW);
	put_claim(0);
	put_pod(0, 0);
	run_for(590000);
	before = allocation_time();
	CHECK_STR(before, "2026-01-01T00:00:00Z");
	run_for(30000);
	CHECK(strcmp(allocation_time(), before) > 0);
	before = allocation_time();
	report_condition("Broken");
	run_for(30000);
	CHECK(strcmp(allocation_time(), before) > 0);
	CHECK(!is_bound(0));
	sched_confirm_term(change_leader());
	run_for(10);
	report_condition("Ready");
	run_for(10);
	CHECK(is_bound(0));
	close_cluster();
}

static void disturb_cluster(struct rng *rng)
{
	switch (rng_below(rng, 5)) {
	case 0:
		sched_confirm_term(change_leader());
		break;
	case 1:
		api.held = api.held == NULL ? CLAIMS : NULL;
		break;
	case 2:
		api.fault_count = 0;
		fake_client_fail(&api, &(struct fake_fault){ .verb = "patch",
							     .kind = rng_below(rng, 3),
							     .code = ERR_FORBIDDEN,
							     .message = "no",
							     .skip = (int)rng_below(rng, 3),
							     .times = 2 });
		break;
	default:
		for (uint64_t n = rng_below(rng, 40); n > 0; n--) {
			if (!fake_client_step(&api))
				fake_clock_step(&clock_of_test, clock_of_test.now_ms + 500);
		}
	}
}

TEST(claiming, each_device_is_given_once_whatever_fails)
{
	enum { PODS = 8 };
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (int round = 0; round < 40; round++) {
		unsigned given = 0;

		open_cluster("{'name':'a'},{'name':'b'},{'name':'c'},{'name':'d'},{'name':'e'}");
		for (int i = 0; i < PODS; i++)
			put_claim(i);
		run_for(10);
		for (int i = 0; i < PODS * 4; i++) {
			if (i % 4 == 0)
				put_pod(i / 4, i / 4);
			disturb_cluster(&rng);
		}
		api.held = NULL;
		run_for(60000);
		for (int i = 0; i < PODS; i++) {
			unsigned bit = device_of(i)[0] == '\0' ? 0 : 1U << (device_of(i)[0] - 'a');

			CHECK_INT(given & bit, 0);
			CHECK_INT(is_bound(i), bit != 0);
			given |= bit;
		}
		CHECK_INT(given, 0x1f);
		close_cluster();
	}
}
