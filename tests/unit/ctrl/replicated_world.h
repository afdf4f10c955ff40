/* SPDX-License-Identifier: Apache-2.0 */
/* Nodes, a claim and its record, for tests that play the part of the agents. */
#ifndef TESTS_UNIT_CTRL_REPLICATED_WORLD_H
#define TESTS_UNIT_CTRL_REPLICATED_WORLD_H

#include "api/machinery/codec/json.h"
#include "ctrl/volume/replicated/replicated.h"
#include "tests/unit/ctrl/world.h"

#define GIB (INT64_C(1) << 30)

static inline void put_node(struct world *w, const char *name, const char *ready, int free_gib)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s','uid':'%s','labels':{"
		  "'" REPLICATED_NODE_LABEL "':'true'},'annotations':{'" REPLICATED_FREE_NOTE
		  "':'%lld'}},'status':{'conditions':[{'type':'Ready','status':'%s','"
		  "lastTransitionTime':'2100-01-01T00:00:00Z'}]}}",
		  name, name, (long long)(free_gib * GIB), ready);
}

static inline void put_claim(struct world *w, const char *storage_class, const char *spec)
{
	world_put(
		w,
		"{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'c','"
		"namespace':'n','uid':'u','annotations':{'" SELECTED_NODE
		"':'a'}},'spec':{'storageClassName':'%s','resources':{'requests':{'storage':'64Mi'"
		"}},%s}}",
		storage_class, spec);
	world_run(w, 500);
}

static inline void start_nodes(struct world *w)
{
	world_init(w);
	w->periods.node_grace_ms = 3600000; /* These Nodes get no heartbeats. */
	world_open_manager(w, 0);
	world_lead(w, 0);
	put_node(w, "a", "True", 5);
	put_node(w, "b", "True", 9);
	put_node(w, "c", "True", 7);
	world_run(w, 100);
}

static inline const char *record_field(struct world *w, const char *path)
{
	return world_field(w, "replicatedvolumes.tripod.io", "", "pvc-u", path);
}

static inline struct replicated_record read_record(struct world *w)
{
	struct value object;

	CHECK_OK(json_parse(
		&w->arena,
		BYTES_STR(arena_printf(&w->arena, "{\"status\":%s}", record_field(w, "status"))),
		&object));
	json_numbers(&object);
	return replicated_read(&w->arena, &object);
}

static inline void patch_record(struct world *w, const char *patch)
{
	fake_client_change(&w->client, "replicatedvolumes.tripod.io", "", "pvc-u", patch);
	world_run(w, 500);
}

static inline void write_record(struct world *w, const struct replicated_record *r)
{
	const struct value status = replicated_status(&w->arena, r);

	patch_record(
		w, arena_printf(&w->arena, "{\"status\":%s}", arena_json_text(&w->arena, &status)));
}

/* The claim n/c is bound, with copies on a and b, and a is the writer. */
static inline void start_bound(struct world *w)
{
	struct replicated_record r;

	start_nodes(w);
	put_claim(w, "replicated", "'accessModes':['ReadWriteOnce']");
	patch_record(w, "{\"spec\":{\"copies\":2,\"replaceAfterSeconds\":600}}");
	r = read_record(w);
	CHECK_STR(r.message, "node a creates its copy; node b creates its copy");
	CHECK_STR(world_field(w, "persistentvolumes", "", "pvc-u", "spec"), "");
	r.copies[0].bytes = r.copies[1].bytes = GIB;
	write_record(w, &r);
	CHECK_STR(world_field(w, "persistentvolumeclaims", "n", "c", "status.phase"), "\"Bound\"");
	patch_record(w, "{\"status\":{\"writer\":\"a\",\"epoch\":3,\"counter\":3}}");
}

/* Current copies on a and b. */
static inline struct replicated_record make_pair(struct arena *a)
{
	struct replicated_record r = replicated_read(a, NULL);

	r.bytes = GIB;
	r.wanted_copies = r.epoch = 2;
	r.count = 2;
	r.copies[0] =
		(struct volume_copy){ "a", .state = COPY_CURRENT, .problem = "", .bytes = GIB };
	r.copies[1] = r.copies[0];
	r.copies[1].node = "b";
	return r;
}

#endif
