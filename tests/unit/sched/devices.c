/* SPDX-License-Identifier: Apache-2.0 */
/* The choice of devices: selectors, pools, constraints, amounts, extended resources, limits. */
#include "api/machinery/cel/cel_device.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/device_claims.h"
#include "tests/unit/sched/world.h"

#define ASK(name, more) "{'name':'" name "','exactly':{'deviceClassName':'any'" more "}}"
#define ONE(more)       "'requests':[" ASK("r", more) "]"
#define WHERE(text)     ",'selectors':[{'cel':{'expression':'" text "'}}]"
#define NUMA(name, n)   "{'name':'" name "','attributes':{'numa':{'int':" #n "}}}"
#define NUMA_IS(n)      WHERE("device.attributes.d.numa == " #n)
#define THREE           NUMA("a", 0) "," NUMA("b", 1) "," NUMA("c", 1)
#define SHARED(policy)                                                                             \
	"{'name':'s','allowMultipleAllocations':true,'capacity':{'m':{'value':'10'" policy "}}}"
#define AMOUNT(n) ",'capacity':{'requests':{'m':'" #n "'}}"
#define PART(name, n, more)                                                                        \
	"{'name':'" name "','consumesCounters':[{'counterSet':'g','counters':{'m':{'value':'" #n   \
	"'}}}]" more "}"
#define TAINTED(effect) "{'name':'t','taints':[{'key':'k','effect':'" effect "'}]}"
#define EITHER(first)                                                                              \
	"'requests':[{'name':'r','firstAvailable':[{'name':'x','deviceClassName':'any'" first      \
	"},{'name':'y','deviceClassName':'any'}]}]"
#define NONE "cannot allocate all claims"

static void put_slice(struct world *w, const char *name, const char *pool, int generation,
		      int count, const char *spec)
{
	world_object(w, OBJECT_DEVICE_SLICE, DEVICE_GROUP, "ResourceSlice",
		     arena_printf(&w->arena,
				  "{'metadata':{'name':'%s'},'spec':{'driver':'d','pool':{'name':'%"
				  "s','generation':%d,'resourceSliceCount':%d},%s}}",
				  name, pool, generation, count, spec));
}

static void put_claim(struct world *w, const char *name, const char *devices, const char *status)
{
	world_object(w, OBJECT_DEVICE_CLAIM, DEVICE_GROUP, "ResourceClaim",
		     arena_printf(&w->arena,
				  "{'metadata':{'name':'%s','namespace':'default','uid':'u'},'spec'"
				  ":{'devices':{%s}},'status':{%s}}",
				  name, devices, status));
}

static void open_world(struct world *w, const char *devices)
{
	world_init(w);
	world_node(w, "n", "'zone':'z'", "");
	world_object(w, OBJECT_DEVICE_CLASS, DEVICE_GROUP, "DeviceClass",
		     "{'metadata':{'name':'any'},'spec':{'extendedResourceName':'x.io/"
		     "gpu','config':[{'opaque':{'driver':'d','parameters':{'of':1}}}]}}");
	put_slice(w, "counters", "p", 1, 2,
		  "'nodeName':'n','sharedCounters':[{'name':'g','counters':{'m':{'value':'4'}}}]");
	put_slice(w, "devices", "p", 1, 2,
		  arena_printf(&w->arena, "'nodeName':'n','devices':[%s]", devices));
}

static const char *as_json(struct world *w, const struct value *v)
{
	scoped_buf out = { 0 };

	json_write(&out, v);
	for (size_t i = 0; i < out.len; i++)
		out.data[i] = out.data[i] == '"' ? '\'' : out.data[i];
	return arena_text(&w->arena, buf_bytes(&out));
}

static const char *schedule_user(struct world *w, const char *claim, struct decision *d)
{
	world_pod(w, claim,
		  arena_printf(&w->arena,
			       "'resourceClaims':[{'name':'e','resourceClaimName':'%s'}]", claim));
	return world_schedule(w, claim, d);
}

/* Schedules a pod with a new claim, and stores the allocation. Returns "[r=a r=s:2]" or the refusal. */
static const char *allocate_claim(struct world *w, const char *devices)
{
	struct arena *a = &w->arena;
	const char *name = arena_printf(a, "c%d", (int)w->random), *text = "";
	const struct value *results;
	struct decision d;

	put_claim(w, name, devices, "");
	schedule_user(w, name, &d);
	if (d.kind != DECISION_BIND)
		return d.message;
	results = value_path(&d.claims[0].allocation, "devices.results");
	for (size_t i = 0; i < value_count(results); i++) {
		const struct value *r = value_at(results, i),
				   *amount = value_get(value_get(r, "consumedCapacity"), "m");

		text = arena_printf(a, "%s%s%s=%s%s%s", text, i > 0 ? " " : "",
				    value_cstr(a, value_get(r, "request")),
				    value_cstr(a, value_get(r, "device")),
				    amount != NULL ? ":" : "", value_cstr(a, amount));
	}
	put_claim(w, name, devices,
		  arena_printf(a, "'allocation':%s", as_json(w, &d.claims[0].allocation)));
	return arena_printf(a, "[%s]", text);
}

static void check_contains(const char *got, const char *part)
{
	if (strstr(got, part) == NULL)
		CHECK_STR(got, part);
}

static const struct {
	const char *devices;
	struct {
		const char *claim, *want;
	} turns[4];
} cases[] = {
	{ THREE,
	  { { ONE(",'count':2"), "[r=a r=b]" },
	    { ONE(",'count':2"), NONE },
	    { ONE(""), "[r=c]" },
	    { "", "[]" } } },
	{ THREE, { { "'requests':[" ASK("r", "") "," ASK("s", NUMA_IS(0)) "]", "[r=b s=a]" } } },
	{ THREE,
	  { { ONE(",'count':2") ",'constraints':[{'matchAttribute':'d/numa'}]", "[r=b r=c]" },
	    { ONE("") ",'constraints':[{'matchAttribute':'e/numa'}]", NONE } } },
	{ THREE "," NUMA("e", 0) "," NUMA("f", 2),
	  { { ONE(",'count':3") ",'constraints':[{'distinctAttribute':'d/numa'}]",
	      "[r=a r=b r=f]" } } },
	{ THREE,
	  { { ONE(",'allocationMode':'All'" NUMA_IS(1)), "[r=b r=c]" },
	    { ONE(",'allocationMode':'All'"), NONE },
	    { ONE(",'allocationMode':'All'" NUMA_IS(7)), NONE } } },
	{ THREE,
	  { { ONE(""), "[r=a]" },
	    { ONE(",'count':2,'adminAccess':true"), "[r=a r=b]" },
	    { ONE(""), "[r=b]" } } },
	{ THREE,
	  { { EITHER(",'count':2"), "[r/x=a r/x=b]" }, { EITHER(",'count':2"), "[r/y=c]" } } },
	{ THREE,
	  { { ONE(",'count':33"), "devices 33 exceeds the claim limit of 32" },
	    { EITHER(",'count':33"), "[r/y=a]" },
	    { ONE(WHERE("device.attributes.d.x")),
	      "selector #0: CEL runtime error: no such key: x" },
	    { "'requests':[{'name':'r','exactly':{'deviceClassName':'x'}}]",
	      "request r: device class x does not exist" } } },
	/* A selector fails only for a device that is still free at its turn. */
	{ "{'name':'bare'}," THREE,
	  { { "'requests':[" ASK("r", NUMA_IS(0)) "," ASK("s", "") "]", "no such key: numa" },
	    { "'requests':[" ASK("r", "") "," ASK("s", NUMA_IS(0)) "]", "[r=bare s=a]" } } },
	/* Backtracking returns the counters of a shared device. */
	{ PART("a", 4, ",'allowMultipleAllocations':true") "," PART("b", 2, "") "," PART("c", 2,
											 ""),
	  { { ONE(",'count':2"), "[r=b r=c]" } } },
	{ TAINTED("NoSchedule"),
	  { { ONE(""), NONE }, { ONE(",'tolerations':[{'key':'k'}]"), "[r=t]" } } },
	{ TAINTED("None"), { { ONE(""), "[r=t]" } } },
	{ SHARED(""),
	  { { ONE(AMOUNT(6)), "[r=s:6]" },
	    { ONE(AMOUNT(5)), NONE },
	    { ONE(AMOUNT(-1)), NONE },
	    { ONE(AMOUNT(4)), "[r=s:4]" } } },
	{ SHARED(""), { { ONE(""), "[r=s:10]" }, { ONE(AMOUNT(1)), NONE } } },
	{ SHARED(",'requestPolicy':{'default':'1','validRange':{'min':'1','step':'2','max':'5'}}"),
	  { { ONE(AMOUNT(6)), NONE }, { ONE(AMOUNT(2)), "[r=s:3]" }, { ONE(""), "[r=s:1]" } } },
	{ SHARED(",'requestPolicy':{'default':'100m','validRange':{'min':'100m','step':'200m'}}"),
	  { { ONE(AMOUNT(400m)), "[r=s:500m]" }, { ONE(AMOUNT(1)), "[r=s:1100m]" } } },
	{ SHARED(",'requestPolicy':{'default':'1','validValues':['1','4']}"),
	  { { ONE(AMOUNT(5)), NONE }, { ONE(AMOUNT(2)), "[r=s:4]" } } },
	{ PART("a", 4, "") "," PART("b", 2, "") "," PART("c", 2, ""),
	  { { ONE(",'count':2"), "[r=b r=c]" }, { ONE(""), NONE } } },
	{ PART("a", 4, ",'allowMultipleAllocations':true"),
	  { { ONE(""), "[r=a]" }, { ONE(""), "[r=a]" } } },
	{ PART("a", 4, ",'taints':[{'key':'k','effect':'NoSchedule'}]") "," PART("b", 4, ""),
	  { { ONE(""), "[r=b]" }, { ONE(",'adminAccess':true"), "[r=b]" } } },
	{ PART("a", 4, ",'taints':[{'key':'k','effect':'NoExecute'}]"),
	  { { ONE(""), NONE },
	    { ONE(",'tolerations':[{'key':'k','operator':'Exists'}]"), "[r=a]" } } },
	{ PART("a", 4, ",'taints':[{'key':'k','effect':'None'}]"), { { ONE(""), "[r=a]" } } },
	{ THREE "," NUMA("a", 0), { { ONE(""), "invalid resource pools" } } },
};

TEST(devices, claims_get_the_first_solution)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		open_world(&w, cases[i].devices);
		for (size_t k = 0;
		     k < ARRAY_SIZE(cases[i].turns) && cases[i].turns[k].claim != NULL; k++)
			check_contains(allocate_claim(&w, cases[i].turns[k].claim),
				       cases[i].turns[k].want);
		world_deinit(&w);
	}
}

TEST(devices, only_a_complete_newest_generation_counts)
{
	struct world w;

	open_world(&w, THREE);
	put_slice(&w, "new-2", "p", 2, 2, "'nodeName':'n','devices':[{'name':'y'}]");
	check_contains(allocate_claim(&w, ONE("")), NONE);
	check_contains(allocate_claim(&w, ONE(",'allocationMode':'All'")), "being updated");
	put_slice(&w, "new-1", "p", 2, 2, "'nodeName':'n','devices':[{'name':'x'}]");
	CHECK_STR(allocate_claim(&w, ONE(",'allocationMode':'All'")), "[r=x r=y]");
	world_deinit(&w);
}

#define ZONE                                                                                       \
	"{'nodeSelectorTerms':[{'matchExpressions':[{'key':'zone','operator':'In','values':['z']}" \
	"]}]}"

TEST(devices, the_node_with_the_first_alternative_wins_and_gets_its_configuration)
{
	struct decision d;
	struct world w;

	open_world(&w, "");
	world_node(&w, "m", "", "");
	world_pod(&w, "load", "'nodeName':'n','containers':[{'name':'c'}]");
	put_slice(&w, "q", "q", 1, 1, "'nodeName':'m','devices':[" NUMA("a", 0) "]");
	put_slice(&w, "r", "r", 1, 1, "'nodeSelector':" ZONE ",'devices':[" THREE "]");
	put_claim(&w, "c",
		  EITHER(",'count':2") ",'config':[{'requests':['r/y']},{'requests':['r']}]", "");
	CHECK_STR(schedule_user(&w, "c", &d), "-> n");
	CHECK_STR(as_json(&w, value_get(&d.claims[0].allocation, "nodeSelector")), ZONE);
	CHECK_STR(as_json(&w, value_path(&d.claims[0].allocation, "devices.config")),
		  "[{'source':'FromClass','requests':['r/"
		  "x'],'opaque':{'driver':'d','parameters':{'of':1}}},{'source':'FromClaim','"
		  "requests':['r']}]");
	world_deinit(&w);
}

TEST(devices, an_unreachable_allocation_is_given_up_unless_others_use_it)
{
	static const struct {
		const char *consumers;
		enum claim_step want;
	} rows[] = {
		{ "", CLAIM_DEALLOCATE },
		{ "{'uid':'c'}", CLAIM_DEALLOCATE },
		{ "{'uid':'c'},{'uid':'o'}", CLAIM_UNRESERVE },
		{ "{'uid':'o'}", CLAIM_DONE },
	};
	struct decision d;
	struct world w;

	open_world(&w, THREE);
	world_node(&w, "n", "", "");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		put_claim(&w, "c", ONE(""),
			  arena_printf(&w.arena,
				       "'allocation':{'nodeSelector':" ZONE "},'reservedFor':[%s]",
				       rows[i].consumers));
		check_contains(schedule_user(&w, "c", &d),
			       "resourceclaim not available on the node");
		CHECK_INT(d.claim_count == 0 ? CLAIM_DONE : d.claims[0].goal, rows[i].want);
	}
	world_deinit(&w);
}

TEST(devices, a_hopeless_search_ends_and_leaves_nothing_taken)
{
	scoped_buf devices = { 0 };
	struct world w;

	for (int i = 0; i < 128; i++)
		buf_printf(&devices, "{'name':'d%d','attributes':{'numa':{'int':%d}}},", i, i % 19);
	devices.data[devices.len - 1] = '\0';
	open_world(&w, (const char *)devices.data);
	check_contains(
		allocate_claim(
			&w, ONE(",'count':20") ",'constraints':[{'distinctAttribute':'d/numa'}]"),
		"too many steps");
	check_contains(allocate_claim(&w, ONE(WHERE("lists.range(50000).exists(i, i < 0)"))),
		       "too many steps");
	/* These need no search. */
	check_contains(allocate_claim(&w, ONE(",'count':29" WHERE("device.attributes.d.numa < 4"))),
		       NONE);
	check_contains(allocate_claim(&w, "'requests':[" ASK("r", ",'count':20") "," ASK(
						  "s", NUMA_IS(99)) "]"),
		       NONE);
	CHECK_STR(allocate_claim(&w, ONE("")), "[r=d0]");
	world_deinit(&w);
}

#define GPUS(name, n)                                                                              \
	"{'name':'" name "','resources':{'requests':{'cpu':'1m','x.io/gpu':'" #n "'}}}"

TEST(devices, extended_resources_get_a_claim_where_no_plugin_has_them)
{
	struct decision d;
	struct world w;

	open_world(&w, THREE);
	world_pod(&w, "p", "'initContainers':[" GPUS("i", 3) "],'containers':[" GPUS("c", 1) "]");
	CHECK_STR(world_schedule(&w, "p", &d), "-> n");
	CHECK_INT(value_count(value_path(&d.claims[0].allocation, "devices.results")), 3);
	CHECK_STR(as_json(&w, &d.claims[0].mappings),
		  "[{'containerName':'c','resourceName':'x.io/"
		  "gpu','requestName':'container-1-request-1'},"
		  "{'containerName':'i','resourceName':'x.io/"
		  "gpu','requestName':'container-1-request-1'},"
		  "{'containerName':'i','resourceName':'x.io/"
		  "gpu','requestName':'container-0-request-1'}]");
	world_pod(&w, "q", "'containers':[" GPUS("c", 4) "]");
	check_contains(world_schedule(&w, "q", &d), NONE);
	world_node_object(&w, "{'metadata':{'name':'m'},'status':{'allocatable':{'cpu':'1','pods':'"
			      "9','x.io/gpu':'4'}}}");
	CHECK_STR(world_schedule(&w, "q", &d), "-> m");
	CHECK_INT(d.claim_count, 0);
	world_deinit(&w);
}

TEST(devices, selectors_see_attributes_by_domain)
{
	static const char *const truths[] = {
		"device.driver == 'd' && !device.allowMultipleAllocations",
		"device.attributes['e.io'].model.startsWith('a') && !device.attributes['d'].old",
		"device.attributes['e.io'].model.matches('^a[0-9]+$')",
		"device.attributes['d'].v.isGreaterThan(semver('1.9.0'))",
		"device.capacity['d'].m.compareTo(quantity('1024Mi')) == 0",
		"!has(device.attributes['other'].x) && !('other' in device.attributes) && 'd' in "
		"device.capacity",
		"device.attributes['other'].?x.orValue(true)",
		"cel.bind(e, device.attributes['e.io'], e.model.contains('1') && cel.bind(e, 2, e "
		"== 2))",
		"device.attributes.all(d, device.attributes[d].all(n, n != ''))",
	};
	const struct value *slice;
	struct cel_program *p;
	struct world w;

	world_init(&w);
	slice = world_tree(&w, DEVICE_GROUP, "ResourceSlice",
			   "{'spec':{'devices':[{'attributes':{'e.io/"
			   "model':{'string':'a1'},'old':{'bool':false},'d/"
			   "v':{'version':'1.10.0'}},'capacity':{'m':{'value':'1Gi'}}}]}}");
	for (size_t i = 0; i < ARRAY_SIZE(truths); i++) {
		struct cel_run run = { .arena = &w.arena, .limit = 1000 };
		struct cel_value v = cel_device_value(
			&run, BYTES_STR("d"), value_at(value_path(slice, "spec.devices"), 0));

		CHECK_OK(cel_device_compile(&w.arena, BYTES_STR(truths[i]), &p));
		v = cel_device_match(p, &run, &v);
		CHECK_STR(v.kind == CEL_BOOL && v.boolean && cel_program_cost(p) < 100000
				  ? ""
				  : truths[i],
			  "");
		cel_program_free(p);
	}
	CHECK_ERR(cel_device_compile(&w.arena, BYTES_STR("device.capacity['d'].m > 1"), &p),
		  ERR_BAD_REQUEST);
	CHECK_ERR(cel_compile(&w.arena, BYTES_STR("cel.bind(x, true, x)"), NULL, 0, &p),
		  ERR_BAD_REQUEST);
	world_deinit(&w);
}

TEST(devices, none_is_allocated_while_a_claim_or_rule_cannot_be_decoded)
{
	static const enum object_kind kinds[] = { OBJECT_DEVICE_CLAIM, OBJECT_DEVICE_RULE };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		struct world w;
		struct undecodable *u = &w.cache.undecodable[kinds[i]];

		open_world(&w, NUMA("a", 0));
		sched_undecodable_add(u, BYTES_STR("x"), "");
		sched_undecodable_begin(u);
		sched_undecodable_add(u, BYTES_STR("x"), "");
		CHECK(!sched_undecodable_complete(u));
		sched_undecodable_begin(u);
		check_contains(allocate_claim(&w, ONE("")), "cannot be decoded");
		CHECK(sched_undecodable_complete(u));
		CHECK_STR(allocate_claim(&w, ONE("")), "[r=a]");
		world_deinit(&w);
	}
}
