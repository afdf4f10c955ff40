/* SPDX-License-Identifier: Apache-2.0 */
/* Clones of replicated volumes, and with them all fills. The test plays the part of the agents. */
#include "api/machinery/codec/json.h"
#include "ctrl/volume/snapshot/fill.h"
#include "tests/unit/ctrl/world.h"

#define RECORDS "replicatedvolumes.tripod.io"
#define CLAIMS  "persistentvolumeclaims"
#define SOURCE  "pvc-db"
#define OF_DB   ",'dataSource':{'kind':'PersistentVolumeClaim','name':'db'}"
#define STARTED "{'status':{'writer':'a','epoch':5,'counter':5}}"
#define FILLED  "{'status':{'filledTime':'2026-01-02T03:04:05Z'}}"
#define AWAY    "{'metadata':{'labels':null}}"

static void change_object(struct world *w, const char *resource, const char *name,
			  const char *patch)
{
	char *json = arena_strdup(&w->arena, patch);

	for (char *at = json; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	fake_client_change(&w->client, resource, "", name, json);
	world_run(w, 500);
}

static struct replicated_record read_record(struct world *w, const char *name)
{
	return replicated_read(&w->arena,
			       fake_client_get(&w->client, &w->arena, RECORDS, "", name));
}

static void write_record(struct world *w, const char *name, const struct replicated_record *r)
{
	const struct value status = replicated_status(&w->arena, r);

	change_object(
		w, RECORDS, name,
		arena_printf(&w->arena, "{'status':%s}", arena_json_text(&w->arena, &status)));
}

static void create_copies(struct world *w, const char *name)
{
	struct replicated_record r;

	change_object(w, RECORDS, name, "{'spec':{'copies':2,'replaceAfterSeconds':600}}");
	r = read_record(w, name);
	COPIES_FOR(c, &r)
		c->bytes = r.bytes;
	write_record(w, name, &r);
}

static void put_claim(struct world *w, const char *name, const char *node, int mib,
		      const char *spec)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'%s',"
		  "'namespace':'n','uid':'%s','annotations':{'" SELECTED_NODE "':'%s'}},'spec':{"
		  "'storageClassName':'replicated','accessModes':['ReadWriteOnce'],"
		  "'resources':{'requests':{'storage':'%dMi'}}%s}}",
		  name, name, node, mib, spec);
	world_run(w, 500);
}

static bool is_deleted(struct world *w, const char *name)
{
	const struct value *record = fake_client_get(&w->client, &w->arena, RECORDS, "", name);

	return record == NULL || metadata_is_deleting(record);
}

static void note_name(void *data, const char *ns, const char *name)
{
	*(const char **)data = name;
}

static const char *find_newest(struct world *w)
{
	const char *name = NULL;

	fake_client_each(&w->client, RECORDS, note_name, (void *)&name);
	return name;
}

static bool has_volume(struct world *w, const char *name)
{
	return world_field(w, "persistentvolumes", "", name, "spec")[0] != '\0';
}

/* The claim db is bound and unused, with copies on a and d. Later nodes have more space. */
static void start_source(struct world *w)
{
	world_start(w);
	for (int i = 0; i < 4; i++)
		world_put(w,
			  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%c','labels':{"
			  "'" REPLICATED_NODE_LABEL
			  "':'true'},'annotations':{'" REPLICATED_FREE_NOTE
			  "':'%dGi'}},'status':{'conditions':[{'type':'Ready','status':'True'}]}}",
			  'a' + i, 1 + i);
	put_claim(w, "db", "a", 64, "");
	create_copies(w, SOURCE);
	change_object(w, RECORDS, SOURCE, "{'status':{'epoch':3,'counter':3}}");
	CHECK(has_volume(w, SOURCE));
}

/* Node a fills the clone, which has copies on b and a. Returns its name. */
static const char *start_fill(struct world *w, int mib)
{
	const char *target;

	start_source(w);
	put_claim(w, "clone", "b", mib, OF_DB);
	target = find_newest(w);
	CHECK_STR(read_record(w, target).source, SOURCE);
	CHECK_STR(read_record(w, SOURCE).wanted_writer, "");
	create_copies(w, target);
	CHECK_STR(read_record(w, target).copies[0].node, "b");
	CHECK_STR(read_record(w, target).copies[1].node, "a");
	CHECK_STR(read_record(w, target).wanted_writer, "a");
	CHECK_STR(read_record(w, SOURCE).wanted_writer, "a");
	change_object(w, RECORDS, target, STARTED);
	return target;
}

static void delete_claim(struct world *w, const char *name)
{
	fake_client_remove(&w->client, CLAIMS, "n", name);
	world_run(w, 2000);
}

TEST(clones, a_volume_needs_the_data_in_two_current_copies)
{
	struct world w;
	const char *target = start_fill(&w, 64);
	struct replicated_record r = read_record(&w, target);

	CHECK_STR(r.message, "waiting for node a to copy the data of " SOURCE);
	r.copies[0].state = COPY_SYNCING;
	write_record(&w, target, &r);
	change_object(&w, RECORDS, target, FILLED);
	r = read_record(&w, target);
	CHECK(!has_volume(&w, target));
	CHECK_STR(r.phase, "Pending");
	CHECK_STR(r.wanted_writer, "a");
	CHECK_STR(read_record(&w, SOURCE).wanted_writer, "");
	r.copies[0].state = COPY_CURRENT;
	write_record(&w, target, &r);
	CHECK_STR(read_record(&w, target).source, "");
	CHECK(read_record(&w, target).data_s == r.filled_s);
	CHECK_STR(world_field(&w, CLAIMS, "n", "clone", "status.phase"), "\"Bound\"");
	CHECK(fake_client_count(&w.client, RECORDS) == 2);
	world_deinit(&w);
}

TEST(clones, the_writer_follows_the_pod_of_the_source)
{
	struct world w;
	const char *target = start_fill(&w, 64);

	world_put(&w,
		  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'},'spec':{"
		  "'nodeName':'c','volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'db'}"
		  "}]}}");
	world_run(&w, 100);
	CHECK_STR(read_record(&w, SOURCE).wanted_writer, "c");
	CHECK_STR(read_record(&w, target).wanted_writer, "c");
	world_deinit(&w);
}

TEST(clones, a_deleted_source_is_erased_only_after_the_fill)
{
	struct world w;
	const char *target = start_fill(&w, 64);

	delete_claim(&w, "db");
	CHECK(is_deleted(&w, SOURCE));
	CHECK(read_record(&w, SOURCE).copies[0].state == COPY_CURRENT);
	CHECK_STR(read_record(&w, target).wanted_writer, "a");
	change_object(&w, RECORDS, target, FILLED);
	CHECK(read_record(&w, SOURCE).copies[0].state == COPY_REMOVED);
	CHECK(has_volume(&w, target));
	world_deinit(&w);
}

TEST(clones, an_unfinished_one_goes_with_its_claim)
{
	struct world w;
	const char *target = start_fill(&w, 64);

	delete_claim(&w, "clone");
	CHECK(is_deleted(&w, target));
	CHECK_STR(read_record(&w, target).wanted_writer, "");
	CHECK_STR(read_record(&w, SOURCE).wanted_writer, "");
	world_deinit(&w);
}

TEST(clones, a_retained_one_outlasts_claim_and_volume)
{
	struct world w;
	const char *target = start_fill(&w, 64);

	change_object(&w, RECORDS, target, FILLED);
	change_object(&w, "persistentvolumes", target,
		      "{'spec':{'persistentVolumeReclaimPolicy':'Retain'}}");
	delete_claim(&w, "clone");
	fake_client_remove(&w.client, "persistentvolumes", "", target);
	world_run(&w, 2000);
	CHECK(!is_deleted(&w, target));
	world_deinit(&w);
}

TEST(clones, a_dropped_source_field_never_gives_an_empty_volume)
{
	struct world w;
	const char *target = start_fill(&w, 64);

	CHECK(strcmp(target, "pvc-clone") != 0); /* An earlier release would bind that name. */
	change_object(&w, RECORDS, target, "{'spec':{'source':null},'status':{'phase':'Healthy'}}");
	CHECK(is_deleted(&w, target) && !has_volume(&w, target));
	CHECK_STR(read_record(&w, find_newest(&w)).source, SOURCE);
	world_deinit(&w);
}

TEST(clones, one_that_loses_its_nodes_starts_anew)
{
	struct world w;
	const char *target = start_fill(&w, 64);

	change_object(&w, "nodes", "a", AWAY);
	CHECK(!is_deleted(&w, target));
	CHECK_STR(read_record(&w, target).wanted_writer, "d");
	world_run(&w, 31000);
	CHECK(read_record(&w, target).count == 3);
	change_object(&w, "nodes", "b", AWAY);
	CHECK(is_deleted(&w, target));
	CHECK(!is_deleted(&w, find_newest(&w)));
	world_deinit(&w);
}

TEST(clones, an_expanded_source_must_still_fit)
{
	for (int mib = 127; mib <= 128; mib++) {
		struct world w;
		const char *target = start_fill(&w, mib);

		world_change(&w, CLAIMS, "db",
			     "{'spec':{'resources':{'requests':{'storage':'128Mi'}}}}");
		world_run(&w, 500);
		CHECK(!is_deleted(&w, target));
		create_copies(&w, SOURCE);
		CHECK(is_deleted(&w, target) == (mib < 128));
		CHECK((strstr(world_events(&w), "at least the 128Mi") != NULL) == (mib < 128));
		CHECK_STR(find_newest(&w), target);
		world_deinit(&w);
	}
}

TEST(clones, a_source_that_is_gone_gives_an_error)
{
	struct world w;
	const char *target = start_fill(&w, 64);

	fake_client_remove(&w.client, RECORDS, "", SOURCE);
	world_run(&w, 500);
	CHECK(is_deleted(&w, target));
	CHECK(strstr(world_events(&w), "with the data does not exist") != NULL);
	world_deinit(&w);
}

TEST(clones, the_file_system_is_that_of_the_source)
{
	const char *target;
	struct world w;

	start_source(&w);
	change_object(&w, "persistentvolumes", SOURCE, "{'spec':{'csi':{'fsType':'xfs'}}}");
	put_claim(&w, "clone", "b", 64, OF_DB);
	target = find_newest(&w);
	create_copies(&w, target);
	change_object(&w, RECORDS, target, STARTED);
	change_object(&w, RECORDS, target, FILLED);
	CHECK_STR(world_field(&w, "persistentvolumes", "", target, "spec.csi.fsType"), "\"xfs\"");
	world_deinit(&w);
}

TEST(clones, an_unsuitable_source_gets_an_event)
{
	static const char *const cases[][2] = {
		{ OF_DB ",'volumeMode':'Block'", "has another volumeMode" },
		{ ",'dataSourceRef':{'kind':'PersistentVolumeClaim','name':'db','namespace':'m'}",
		  "must be in the namespace of the claim" },
		{ ",'dataSource':{'kind':'PersistentVolumeClaim','name':'clone'}", "is not bound" },
		{ ",'dataSource':{'kind':'PersistentVolumeClaim','name':'impostor'}",
		  "is not bound" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_source(&w);
		put_claim(&w, "impostor", "a", 64, ",'volumeName':'" SOURCE "'");
		put_claim(&w, "clone", "b", 64, cases[i][0]);
		if (strstr(world_events(&w), cases[i][1]) == NULL)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, world_events(&w));
		CHECK_STR(find_newest(&w), SOURCE);
		world_deinit(&w);
	}
}
