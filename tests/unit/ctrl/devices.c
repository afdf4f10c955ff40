/* SPDX-License-Identifier: Apache-2.0 */
/* The controllers of ResourceClaims: generation, reservation, release, eviction for tainted devices. */
#include "api/machinery/device_claims.h"
#include "tests/unit/ctrl/objects.h"
#include "tests/unit/ctrl/world.h"

#define CLAIMS       "resourceclaims." DEVICE_GROUP
#define OBJECT(kind) "{'apiVersion':'resource.k8s.io/v1','kind':'" kind "',"
#define NAMED        "'resourceClaimName':'c'"

static void put_pod(struct world *w, const char *name, const char *source)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s','namespace':'n'},'spec':"
		  "{'nodeName':'x','containers':[{'name':'c','image':'i'}],'resourceClaims':[{'"
		  "name':'e',%s}]},'status':{'phase':'Pending'}}",
		  name, source);
}

static void put_allocated(struct world *w, const char *tolerations, const char *consumers)
{
	world_put(w,
		  OBJECT("ResourceClaim") "'metadata':{'name':'c','namespace':'n','finalizers':["
					  "'" DEVICE_CLAIM_FINALIZER
					  "']},'status':{'reservedFor':[%s],'allocation':{'devices'"
					  ":{'results':[{'driver':'d','pool':'p','device':'a','"
					  "tolerations':[%s]}]}}}}",
		  consumers, tolerations);
}

static size_t count_in_claim(struct world *w, const char *path)
{
	return value_count(
		value_path(fake_client_get(&w->client, &w->arena, CLAIMS, "n", "c"), path));
}

TEST(devices, a_template_gives_one_claim_for_the_life_of_the_pod)
{
	struct world w;
	const char *name;

	world_start(&w);
	put_pod(&w, "p", "'resourceClaimTemplateName':'t'");
	world_run(&w, 100);
	CHECK(strstr(world_events(&w), "resource claim template \"t\": not found") != NULL);
	fake_client_fail(&w.client, &(struct fake_fault){ "patch", "pods", FAKE_REFUSE,
							  ERR_FORBIDDEN, "no", 0, 2 });
	world_put(&w,
		  OBJECT("ResourceClaimTemplate") "'metadata':{'name':'t','namespace':'n'},'spec':{"
						  "'metadata':{'labels':{'a':'b'}},'spec':{}}}");
	world_run(&w, 1000);
	name = world_only(&w, CLAIMS);
	CHECK_STR(world_field(&w, CLAIMS, "n", name, "metadata.labels"), "{\"a\":\"b\"}");
	CHECK(strstr(world_field(&w, "pods", "n", "p", "status.resourceClaimStatuses"), name) !=
	      NULL);
	world_set_pod(&w, "p", "Succeeded", false);
	world_run(&w, 100);
	CHECK_INT(fake_client_count(&w.client, CLAIMS), 0);
	world_deinit(&w);
}

TEST(devices, a_claim_is_deallocated_after_its_last_pod)
{
	struct world w;

	world_start(&w);
	put_pod(&w, "p", NAMED);
	put_pod(&w, "q", NAMED);
	world_run(&w, 100);
	put_allocated(&w, "", "");
	world_run(&w, 100);
	CHECK_INT(count_in_claim(&w, "status.reservedFor"), 2);
	world_set_pod(&w, "p", "Failed", false);
	world_run(&w, 100);
	CHECK_INT(count_in_claim(&w, "status.reservedFor"), 1);
	fake_client_remove(&w.client, "pods", "n", "q");
	world_run(&w, 100);
	CHECK_INT(count_in_claim(&w, "status.allocation"), 0);
	CHECK_INT(count_in_claim(&w, "metadata.finalizers"), 0);
	world_deinit(&w);
}

TEST(devices, a_pod_that_the_cache_lacks_keeps_its_reservation)
{
	struct world w;

	world_start(&w);
	world_run(&w, 1000);
	w.client.held = "pods";
	put_pod(&w, "p", NAMED);
	put_allocated(&w, "",
		      arena_printf(&w.arena,
				   "{'resource':'pods','name':'p','uid':%s},{'resource':'pods','"
				   "name':'p','uid':'earlier'},{'resource':'pods','name':'q','uid':"
				   "'gone'},{'resource':'others','name':'o','uid':'o'}",
				   world_field(&w, "pods", "n", "p", "metadata.uid")));
	world_run(&w, 3000);
	CHECK_INT(count_in_claim(&w, "status.reservedFor"), 2);
	w.client.held = NULL;
	world_deinit(&w);
}

TEST(devices, a_taint_evicts_when_its_toleration_ends)
{
	static const struct {
		const char *driver, *effect, *tolerations;
		bool at_once, later;
	} rows[] = {
		{ "d", "NoExecute", "", true, true },
		{ "d", "NoExecute", "{'key':'other'}", true, true },
		{ "d", "NoExecute", "{'key':'k','effect':'NoExecute','tolerationSeconds':10}",
		  false, true },
		{ "d", "NoExecute", "{'key':'k','tolerationSeconds':9223372036854775807}", false,
		  false },
		{ "d", "NoExecute", "{'operator':'Exists'}", false, false },
		{ "d", "NoSchedule", "", false, false },
		{ "e", "NoExecute", "", false, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct world w;

		world_start(&w);
		fake_client_put(&w.client, NODE("x"));
		put_pod(&w, "p", NAMED);
		put_allocated(&w, rows[i].tolerations, "");
		world_run(&w, 100);
		world_set_pod(&w, "p", "Running", true);
		world_put(&w,
			  OBJECT("ResourceSlice") "'metadata':{'name':'s'},'spec':{'driver':'%s','"
						  "pool':{'name':'p'},'devices':[{'name':'a','"
						  "taints':[{'key':'k','effect':'%s','timeAdded':'"
						  "2026-01-01T00:00:00Z'}]}]}}",
			  rows[i].driver, rows[i].effect);
		world_run(&w, 5000);
		CHECK_INT(world_field(&w, "pods", "n", "p", "metadata.deletionTimestamp")[0] !=
				  '\0',
			  rows[i].at_once);
		world_run(&w, 6000);
		CHECK_INT(strstr(world_field(&w, "pods", "n", "p", "status.conditions"),
				 "DeletionByDeviceTaintManager") != NULL,
			  rows[i].later);
		world_deinit(&w);
	}
}
