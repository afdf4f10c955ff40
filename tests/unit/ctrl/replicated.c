/* SPDX-License-Identifier: Apache-2.0 */
/* The controllers of replicated volumes. The test plays the part of the agents. */
#include <ctype.h>

#include "tests/unit/ctrl/replicated_world.h"

TEST(replicated, what_is_not_supported_gets_an_event)
{
	static const char *const cases[][3] = {
		{ "'parameters':{'replicas':'3'}", "'accessModes':['ReadWriteOnce']",
		  "parameter replicas: is none of" },
		{ "'parameters':{'copies':'0'}", "'accessModes':['ReadWriteOnce']",
		  "must be positive" },
		{ "'parameters':{'replaceAfter':'10'}", "'accessModes':['ReadWriteOnce']",
		  "parameter replaceAfter" },
		{ "'parameters':{'csi.storage.k8s.io/fstype':'zfs'}",
		  "'accessModes':['ReadWriteOnce']", "ext4 or xfs" },
		{ "'parameters':{'csi.storage.k8s.io/fstype':'xfs'}",
		  "'accessModes':['ReadWriteOnce']", "at least 300Mi" },
		{ "'parameters':{}", "'accessModes':['ReadWriteMany']", "only the access modes" },
		{ "'parameters':{}",
		  "'dataSource':{'apiGroup':'snapshot.storage.k8s.io',"
		  "'kind':'VolumeSnapshot','name':'x'}",
		  "the cluster has no VolumeSnapshots" },
		{ "'parameters':{}", "'dataSourceRef':{'kind':'PersistentVolumeClaim','name':'x'}",
		  "does not exist" },
		{ "'parameters':{}", "'dataSourceRef':{'kind':'K','name':'x'}",
		  "waiting for the volume populator" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		start_nodes(&w);
		world_put(&w,
			  "{'apiVersion':'storage.k8s.io/"
			  "v1','kind':'StorageClass','metadata':{'name':'x'},'provisioner':"
			  "'" REPLICATED_DRIVER "',%s}",
			  cases[i][0]);
		put_claim(&w, "x", cases[i][1]);
		if (strstr(world_events(&w), cases[i][2]) == NULL)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, world_events(&w));
		CHECK_STR(record_field(&w, "spec"), "");
		world_deinit(&w);
	}
}

#define OWNED                                                                                      \
	",'ownerReferences':[{'apiVersion':'x/"                                                    \
	"v1','kind':'K','name':'o','uid':'o','controller':true}]"
#define TOLERATES(s) "{'operator':'Exists','effect':'NoExecute','tolerationSeconds':" #s "}"

TEST(replicated, a_pod_leaves_a_lost_node_only_if_its_successor_can_run_safely)
{
	static const struct {
		const char *metadata, *toleration, *volumes;
		enum copy_state other;
		bool moves;
	} cases[] = {
		{ OWNED, TOLERATES(300), "", COPY_CURRENT, true },
		{ OWNED, TOLERATES(300), "", COPY_SYNCING, false },
		{ "", TOLERATES(300), "", COPY_CURRENT, false },
		{ OWNED, TOLERATES(60), "", COPY_CURRENT, false },
		{ OWNED ",'annotations':{'tripod.io/fencing':'true'}", TOLERATES(300), "",
		  COPY_CURRENT, false },
		{ OWNED, TOLERATES(300),
		  ",{'name':'w','persistentVolumeClaim':{'claimName':'other'}}", COPY_CURRENT,
		  false },
		{ OWNED, TOLERATES(300), ",{'name':'w','fc':{}}", COPY_CURRENT, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct replicated_record r;
		struct world w;

		start_bound(&w);
		r = read_record(&w);
		r.copies[1].state = cases[i].other;
		write_record(&w, &r);
		world_put(&w,
			  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'%"
			  "s},'spec':{'nodeName':'a','tolerations':[%s],'volumes':[{'name':'v','"
			  "persistentVolumeClaim':{'claimName':'c'}}%s]}}",
			  cases[i].metadata, cases[i].toleration, cases[i].volumes);
		world_run(&w, 500);
		CHECK_STR(read_record(&w).wanted_writer, "a");
		put_node(&w, "a", "Unknown", 5);
		world_run(&w, 500);
		if ((world_field(&w, "pods", "n", "p", "spec")[0] == '\0') != cases[i].moves)
			test_fail(__FILE__, __LINE__, "case %zu", i);
		CHECK_STR(read_record(&w).writer, cases[i].moves ? "" : "a");
		CHECK_STR(read_record(&w).phase,
			  cases[i].other == COPY_CURRENT ? "Degraded" : "Unavailable");
		world_deinit(&w);
	}
}

TEST(replicated, a_node_that_can_no_longer_replicate_is_away)
{
	struct world w;

	start_bound(&w);
	fake_client_change(&w.client, "nodes", "", "a", "{\"metadata\":{\"labels\":null}}");
	world_run(&w, 500);
	CHECK_STR(read_record(&w).message, "node a is away");
	CHECK_STR(read_record(&w).writer, "");
	world_deinit(&w);
}

TEST(replicated, a_new_pod_gets_the_volume_at_once)
{
	struct world w;

	start_bound(&w);
	world_run(&w, 30000);
	world_put(&w, "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n'},"
		      "'spec':{'nodeName':'b',"
		      "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}]}}");
	world_run(&w, 100);
	CHECK_STR(read_record(&w).wanted_writer, "b");
	world_deinit(&w);
}

TEST(replicated, a_writer_needs_no_copy_of_its_own)
{
	struct world w;

	start_bound(&w);
	patch_record(&w, "{\"status\":{\"writer\":\"c\"}}");
	CHECK_STR(read_record(&w).writer, "c");
	world_deinit(&w);
}

TEST(replicated, a_stale_copy_is_not_blamed_while_it_has_no_source)
{
	struct replicated_record r;
	struct world w;

	start_bound(&w);
	r = read_record(&w);
	r.copies[1].state = COPY_STALE;
	write_record(&w, &r);
	CHECK(read_record(&w).copies[1].unhealthy_s != 0);
	put_node(&w, "a", "Unknown", 5);
	world_run(&w, 500);
	CHECK_INT(read_record(&w).copies[1].unhealthy_s, 0);
	world_deinit(&w);
}

TEST(replicated, a_refused_replacement_gets_an_event_with_the_reason)
{
	static const char *const cases[][2] = { { "c", "has no copy" },
						{ "a", "has the last current copy" } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct replicated_record r;
		struct world w;

		start_bound(&w);
		r = read_record(&w);
		r.copies[1].state = COPY_STALE;
		write_record(&w, &r);
		patch_record(&w, arena_printf(&w.arena,
					      "{\"metadata\":{\"annotations\":{\"%s\":\"%s\"}}}",
					      REPLICATED_REPLACE_NOTE, cases[i][0]));
		CHECK(strstr(world_events(&w), cases[i][1]) != NULL);
		world_deinit(&w);
	}
}

TEST(replicated, a_volume_without_a_copy_that_can_return_names_the_restore)
{
	struct replicated_record r;
	struct world w;

	start_bound(&w);
	put_node(&w, "a", "Unknown", 5);
	r = read_record(&w);
	r.copies[1].bytes = COPY_BYTES_LOST;
	write_record(&w, &r);
	CHECK(strstr(read_record(&w).message, "restore") == NULL);
	fake_client_remove(&w.client, "nodes", "", "a");
	world_run(&w, 500);
	CHECK(strstr(read_record(&w).message, "tripod volumes restore --lost") != NULL);
	world_deinit(&w);
}

TEST(replicated, the_phase_follows_failures_of_writer_and_holders)
{
	static const struct {
		const char *writer, *holder;
		int64_t bytes;
		const char *phase;
	} rounds[] = {
		{ "cannot mount", "", GIB, "Degraded" },
		{ "", "cannot grow", REPLICATED_BYTES_MIN, "Healthy" },
		{ "", "cannot export", GIB, "Degraded" },
		{ "", "", GIB, "Healthy" },
	};
	struct world w;

	start_bound(&w);
	for (size_t i = 0; i < ARRAY_SIZE(rounds); i++) {
		struct replicated_record r = read_record(&w);

		r.writer_problem = rounds[i].writer;
		r.copies[1].problem = rounds[i].holder;
		r.copies[1].bytes = rounds[i].bytes;
		patch_record(&w, "{\"status\":{\"writerProblem\":null}}");
		write_record(&w, &r);
		CHECK_STR(read_record(&w).phase, rounds[i].phase);
	}
	world_deinit(&w);
}

TEST(replicated, no_report_of_a_node_postpones_a_copy_or_a_comparison_for_good)
{
	const struct replicated_node nodes[] = { { "a", "", .free_bytes = GIB },
						 { "b", "", .free_bytes = INT64_MAX },
						 { "c", "", .free_bytes = GIB } };
	struct replicated_situation s = { nodes, 3, "", "a", "", .is_new = true, .now_s = 1 };
	scoped_arena a = { 0 };
	struct replicated_record r = replicated_read(&a, NULL);

	r.bytes = GIB;
	r.wanted_copies = 2;
	r.compared_s = INT32_MAX;
	replicated_decide(&r, &s);
	CHECK_INT(r.compared_s, 1);
	r.copies[0].bytes = GIB;
	s.now_s = replicated_decide(&r, &s);
	CHECK_INT(s.now_s, 1 + 120 + 102 + 30);
	replicated_decide(&r, &s);
	CHECK_INT(r.copies[1].state, COPY_REMOVED);
	CHECK(replicated_copy_on(&r, "c") != NULL);
}

TEST(replicated, a_volume_grows_when_all_current_copies_have)
{
	struct replicated_record r;
	struct world w;

	start_bound(&w);
	world_change(&w, "persistentvolumeclaims", "c",
		     "{'spec':{'resources':{'requests':{'storage':'2Gi'}}}}");
	world_run(&w, 500);
	CHECK_STR(record_field(&w, "spec.bytes"), "2147483648");
	for (size_t i = 0; i < 2; i++) {
		CHECK_STR(
			world_field(&w, "persistentvolumes", "", "pvc-u", "spec.capacity.storage"),
			"\"64Mi\"");
		r = read_record(&w);
		r.copies[i].bytes = 2 * GIB;
		write_record(&w, &r);
	}
	CHECK_STR(world_field(&w, "persistentvolumes", "", "pvc-u", "spec.capacity.storage"),
		  "\"2Gi\"");
	CHECK_STR(world_field(&w, "persistentvolumeclaims", "n", "c",
			      "status.allocatedResourceStatuses.storage"),
		  "\"NodeResizePending\"");
	world_deinit(&w);
}

TEST(replicated, copies_stay_while_their_persistent_volume_does)
{
	struct world w;

	start_bound(&w);
	patch_record(&w, "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"},"
			 "\"status\":{\"writer\":null}}");
	CHECK_STR(read_record(&w).phase, "Healthy");
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
	world_run(&w, 2000);
	CHECK_STR(world_field(&w, "persistentvolumes", "", "pvc-u", "spec"), "");
	CHECK_INT(read_record(&w).copies[0].state, COPY_REMOVED);
	patch_record(&w, "{\"status\":{\"copies\":null}}");
	CHECK_STR(record_field(&w, "spec"), "");
	world_deinit(&w);
}

#define VOLUME(metadata, driver, policy, phase)                                                    \
	"{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'v'" metadata "},"        \
	"'spec':{'csi':{'driver':'" driver "','volumeHandle':'v'},"                                \
	"'persistentVolumeReclaimPolicy':'" policy "'},'status':{'phase':'" phase "'}}"
#define DELETED ",'deletionTimestamp':'2026-01-01T00:00:00Z','finalizers':['a.test/b']"

TEST(replicated, only_the_policy_delete_of_an_unbound_volume_erases_data)
{
	static const struct {
		const char *volume; /* NULL: there is none. */
		int epoch;
		bool erases;
	} cases[] = {
		{ VOLUME("", REPLICATED_DRIVER, "Delete", "Released"), 1, true },
		{ VOLUME("", REPLICATED_DRIVER, "Retain", "Released"), 1, false },
		{ VOLUME("", REPLICATED_DRIVER, "Retain", "Released"), 0, false },
		{ VOLUME("", "other.test", "Delete", "Released"), 1, false },
		{ VOLUME(DELETED, REPLICATED_DRIVER, "Delete", "Bound"), 1, false },
		{ VOLUME(DELETED, REPLICATED_DRIVER, "Retain", "Released"), 1, false },
		{ NULL, 1, false },
		{ NULL, 0, true }, /* It was never written, and its claim is gone. */
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *plan;
		struct world w;

		world_init(&w);
		world_put(&w,
			  "{'apiVersion':'%s','kind':'ReplicatedVolume',"
			  "'metadata':{'name':'v'},'status':{'epoch':%d}}",
			  kind_api_version(KIND_REPLICATED_VOLUME), cases[i].epoch);
		if (cases[i].volume != NULL)
			world_put(&w, "%s", cases[i].volume);
		plan = world_plan(&w, &replicated_volume_controller, "", "", "v", "spec");
		if ((strstr(plan, "delete replicatedvolumes") != NULL) != cases[i].erases)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, plan);
		world_deinit(&w);
	}
}

TEST(replicated, copies_of_a_deleted_claim_last_as_long_as_the_history)
{
	for (int epoch = 0; epoch < 2; epoch++) {
		struct world w;

		start_bound(&w);
		world_close_manager(&w, 0);
		w.settings.history_ms = 20000;
		world_open_manager(&w, 0);
		world_lead(&w, 0);
		patch_record(&w,
			     arena_printf(&w.arena, "{\"status\":{\"writer\":null,\"epoch\":%d}}",
					  epoch));
		fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
		world_run(&w, 15000);
		CHECK_STR(read_record(&w).phase, "Kept");
		CHECK_INT(read_record(&w).copies[0].state, COPY_CURRENT);
		world_run(&w, 10000);
		CHECK_INT(read_record(&w).copies[0].state, COPY_REMOVED);
		world_deinit(&w);
	}
}

TEST(replicated, copies_are_deleted_only_after_the_writer_has_stopped)
{
	struct world w;

	start_bound(&w);
	fake_client_remove(&w.client, "persistentvolumeclaims", "n", "c");
	world_run(&w, 2000);
	CHECK_STR(read_record(&w).phase, "Deleting");
	CHECK_INT(read_record(&w).copies[0].state, COPY_CURRENT);
	patch_record(&w, "{\"status\":{\"writer\":null}}");
	CHECK_INT(read_record(&w).copies[0].state, COPY_REMOVED);
	world_deinit(&w);
}

/* After the restore of a backup, the record may not know that the volume was written. */
TEST(replicated, a_bound_volume_keeps_its_last_copies_also_before_its_first_writer)
{
	struct world w;

	start_bound(&w);
	patch_record(&w, "{\"status\":{\"writer\":null,\"epoch\":0}}");
	fake_client_remove(&w.client, "nodes", "", "a");
	fake_client_remove(&w.client, "nodes", "", "b");
	world_run(&w, 2000);
	CHECK_INT(read_record(&w).count, 2);
	world_deinit(&w);
}

TEST(replicated, a_claim_cannot_expand_the_volume_of_another)
{
	struct world w;

	start_bound(&w);
	world_close_manager(&w, 0);
	world_put(&w, "{'apiVersion':'v1','kind':'PersistentVolumeClaim',"
		      "'metadata':{'name':'c','namespace':'other','uid':'x'},"
		      "'spec':{'volumeName':'pvc-u','resources':{'requests':{'storage':'2Gi'}}},"
		      "'status':{'phase':'Bound'}}");
	CHECK_STR(world_plan(&w, &replicated_claim_controller, "", "other", "c", "spec"), "");
	world_deinit(&w);
}

TEST(replicated, a_terminating_pod_is_removed_only_from_a_lost_node_and_with_a_usable_copy)
{
	static const struct {
		const char *own_node, *other_node;
		int64_t other_bytes;
		bool is_removed;
	} cases[] = {
		{ "Unknown", "True", GIB, true },
		{ "True", "True", GIB, false },
		{ "Unknown", "Unknown", GIB, false },
		{ "Unknown", "True", COPY_BYTES_LOST, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct replicated_record r;
		const char *plan;
		struct world w;

		start_bound(&w);
		r = read_record(&w);
		r.copies[1].bytes = cases[i].other_bytes;
		put_node(&w, "a", cases[i].own_node, 5);
		put_node(&w, "b", cases[i].other_node, 5);
		write_record(&w, &r);
		world_close_manager(&w, 0);
		world_put(&w,
			  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n',"
			  "'deletionGracePeriodSeconds':30" DELETED "},'spec':{'nodeName':'a',"
			  "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}]}}");
		plan = world_plan(&w, &replicated_volume_controller, "", "", "pvc-u", "spec");
		if ((strstr(plan, "delete pods") != NULL) != cases[i].is_removed)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, plan);
		world_deinit(&w);
	}
}

/* A copy is a letter of "sycr" for its state, in upper case if it is retiring; "-" = none. */
static void decide_copies(const char *copies, const char *states, const char *user, int64_t after_s,
			  char ret[5])
{
	static const char *const names[] = { "a", "b", "c", "d" };
	struct replicated_node nodes[4];
	struct replicated_situation s = { nodes, 0, user, user, "", .now_s = 1 };
	scoped_arena a = { 0 };
	struct replicated_record r = replicated_read(&a, NULL);

	r.bytes = GIB;
	r.wanted_copies = 2;
	r.replace_after_s = 600;
	r.epoch = 1;
	r.writer = user;
	for (size_t i = 0; i < 4; i++) {
		if (states[i] != 'x')
			nodes[s.node_count++] = (struct replicated_node){
				names[i], states[i] == 'z' ? "z" : "", states[i] == 'l',
				states[i] == 'e', strchr("fo", states[i]) != NULL ? GIB - 1 : GIB
			};
		if (states[i] == 'o')
			s.overwritten = names[i];
		if (copies[i] != '-')
			r.copies[r.count++] = (struct volume_copy){
				names[i],
				.state = (enum copy_state)strcspn(
					"sycr", (char[]){ (char)tolower(copies[i]), 0 }),
				.is_retiring = isupper(copies[i]),
				.address = "",
				.problem = "",
				.bytes = GIB
			};
	}
	replicated_decide(&r, &s);
	s.now_s += after_s;
	replicated_decide(&r, &s);
	memcpy(ret, "----", 5);
	COPIES_FOR(c, &r)
		ret[c->node[0] - 'a'] = (c->is_retiring ? "SYCR" : "sycr")[c->state];
}

TEST(replicated, after_a_restore_the_copy_with_the_highest_stamp_is_current)
{
	/* Copies are on a, b and c. Nodes: . works, l lost, x deleted, w lost and named by replace-copy. */
	static const struct {
		const char *copies, *nodes;
		int64_t stamps[3];
		const char *want; /* NULL: it still waits. */
	} cases[] = {
		{ "cc", "..", { 5, 5 }, "cc" },       { "cc", "..", { 5, 6 }, "sc" },
		{ "cs", "..", { 5, 4 }, "cs" },       { "cs", "..", { 5, 5 }, "cs" },
		{ "cs", "..", { 5, 6 }, "sc" },       { "cy", "..", { 5, 6 }, "sc" },
		{ "ccs", "...", { 5, 5, 9 }, "ssc" }, { "cc", ".l", { 5, 0 }, NULL },
		{ "cs", ".l", { 5, 0 }, NULL },       { "cs", "..", { 5, 0 }, NULL },
		{ "cs", ".x", { 5, 0 }, "c" },        { "cc", ".w", { 5, 0 }, "cc" },
		{ "cs", "x.", { 0, 9 }, "cs" },
	};
	static const char *const names[] = { "a", "b", "c" };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct replicated_node nodes[3];
		struct replicated_situation s = { nodes, 0, "a", "a", "", .now_s = 1 };
		struct replicated_record r = replicated_read(&a, NULL);
		char got[4] = "";

		r.bytes = GIB;
		r.wanted_copies = (int64_t)strlen(cases[i].copies);
		r.replace_after_s = 600;
		r.epoch = 1;
		r.is_restored = true;
		for (size_t k = 0; cases[i].copies[k] != '\0'; k++) {
			const char node = cases[i].nodes[k], state[] = { cases[i].copies[k], 0 };

			if (node != 'x')
				nodes[s.node_count++] =
					(struct replicated_node){ names[k], "", node != '.' };
			if (node == 'w')
				s.replaced = names[k];
			r.copies[r.count++] = (struct volume_copy){
				names[k],      .state = (enum copy_state)strcspn("sycr", state),
				.address = "", .problem = "",
				.bytes = GIB,  .stamp = cases[i].stamps[k]
			};
		}
		replicated_decide(&r, &s);
		replicated_describe(&a, &r, &s);
		COPIES_FOR(c, &r)
			got[c - r.copies] = "sycr"[c->state];
		if (strcmp(got, cases[i].want ?: cases[i].copies) != 0 ||
		    r.is_restored != (cases[i].want == NULL) ||
		    r.is_restored != (strstr(r.message, "node b may have the newest") != NULL) ||
		    r.is_restored != (strstr(r.message, "upgrade it") != NULL))
			test_fail(__FILE__, __LINE__, "case %zu: %s, %s", i, got, r.message);
	}
}

TEST(replicated, a_replaced_copy_without_room_is_overwritten_only_on_request)
{
	struct replicated_record r;
	struct world w;

	start_bound(&w);
	put_node(&w, "b", "True", 0);
	put_node(&w, "c", "True", 0);
	r = read_record(&w);
	r.copies[1].state = COPY_STALE;
	r.copies[1].is_retiring = true;
	write_record(&w, &r);
	world_run(&w, 45000);
	CHECK(strstr(read_record(&w).message, REPLICATED_OVERWRITE_NOTE "=b") != NULL);
	CHECK(!read_record(&w).copies[1].needs_rewrite);
	patch_record(&w,
		     "{\"metadata\":{\"annotations\":{\"" REPLICATED_OVERWRITE_NOTE "\":\"b\"}}}");
	CHECK(read_record(&w).copies[1].needs_rewrite);
	CHECK(strstr(record_field(&w, "metadata"), "overwrite-copy") == NULL);
	CHECK(strstr(world_events(&w), "CopyNotReplaced") == NULL);
	world_deinit(&w);
}

TEST(replicated, copies_are_placed_and_given_up)
{
	/* Nodes: . works, l lost, x deleted, e evacuating, f full, z in another zone, and
	 * o full, with the permission to overwrite its copy. */
	static const struct {
		const char *copies, *nodes, *user;
		int64_t after_s;
		const char *want;
	} cases[] = {
		{ "cc--", "....", "a", 9999, "cc--" }, { "cs--", ".l..", "a", 599, "cs--" },
		{ "cs--", ".l..", "a", 600, "css-" },  { "cs--", ".l.z", "a", 600, "cs-s" },
		{ "cs--", ".lff", "a", 9999, "cs--" }, { "cs--", ".xf.", "a", 0, "c--s" },
		{ "cy--", "....", "a", 9999, "cy--" }, { "cc--", ".l..", "", 600, "ccs-" },
		{ "cs--", "l...", "", 9999, "cs--" },  { "cs--", "x...", "", 9999, "cs--" },
		{ "cc--", "e...", "", 0, "ccs-" },     { "ccc-", "e...", "", 0, "Ccc-" },
		{ "cc--", "e.ff", "", 9999, "cc--" },  { "cc--", "eeff", "", 9999, "cc--" },
		{ "cc--", "....", "d", 0, "cc-s" },    { "cc-c", "z...", "d", 0, "cC-c" },
		{ "csy-", ".l..", "a", 9999, "csy-" }, { "csc-", ".l..", "a", 600, "crc-" },
		{ "cS--", "....", "a", 0, "cSs-" },    { "cSy-", "...f", "a", 9999, "cSy-" },
		{ "cSs-", "...f", "a", 9999, "cSs-" }, { "cSs-", "....", "a", 9999, "cSrs" },
		{ "cSc-", "....", "a", 0, "cRc-" },    { "cS--", ".fff", "a", 9999, "cS--" },
		{ "cS--", ".off", "a", 30, "cs--" },   { "cS--", ".off", "a", 29, "cS--" },
		{ "cs--", ".eff", "a", 9999, "cs--" }, { "cS--", ".eff", "a", 9999, "cS--" },
		{ "cS--", "..ff", "a", 0, "cs--" },    { "cS--", "l.ff", "", 0, "cS--" },
		{ "cSs-", "..lf", "a", 9999, "css-" }, { "cSy-", "l...", "", 9999, "cSy-" },
		{ "cs--", "le..", "", 9999, "cs--" },  { "cs--", "lx..", "", 9999, "cs--" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		char got[5];

		decide_copies(cases[i].copies, cases[i].nodes, cases[i].user, cases[i].after_s,
			      got);
		if (strcmp(got, cases[i].want) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: %s, want %s", i, got,
				  cases[i].want);
	}
}

TEST(replicated, without_a_spare_node_the_successor_is_made_beside_the_old_copy)
{
	struct replicated_record r;
	struct world w;

	start_bound(&w);
	fake_client_remove(&w.client, "nodes", "", "c");
	r = read_record(&w);
	r.copies[1].state = COPY_STALE;
	write_record(&w, &r);
	for (int request = 0; request < 2; request++) {
		patch_record(&w, "{\"metadata\":{\"annotations\":{\"" REPLICATED_REPLACE_NOTE
				 "\":\"b\"}}}");
		CHECK_INT(read_record(&w).copies[1].predecessor, r.copies[1].number);
		CHECK_INT(read_record(&w).copies[1].number, r.counter + 1);
		CHECK_STR(read_record(&w).message, "node b creates its copy");
	}
	CHECK(strstr(world_events(&w), "CopyNotReplaced") == NULL);
	world_deinit(&w);
}

TEST(replicated, a_replaced_copy_gets_a_successor_on_its_own_node_if_that_has_room)
{
	static const struct {
		const char *ready, *spec;
		int free_gib;
	} cases[] = {
		{ "True", "{\"unschedulable\":true}", 9 },
		{ "False", "{}", 9 },
		{ "True", "{}", 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct replicated_record r;
		struct world w;

		start_bound(&w);
		put_node(&w, "b", cases[i].ready, cases[i].free_gib);
		fake_client_change(&w.client, "nodes", "", "b",
				   arena_printf(&w.arena, "{\"spec\":%s}", cases[i].spec));
		fake_client_change(&w.client, "nodes", "", "c",
				   "{\"spec\":{\"unschedulable\":true}}");
		r = read_record(&w);
		r.copies[1].state = COPY_STALE;
		r.copies[1].is_retiring = true;
		write_record(&w, &r);
		CHECK(!read_record(&w).copies[1].needs_rewrite);
		world_run(&w, 45000);
		r = read_record(&w);
		CHECK_INT(r.count, 2);
		CHECK(!r.copies[1].needs_rewrite);
		CHECK_INT(r.copies[1].predecessor != 0, cases[i].free_gib != 0);
		world_deinit(&w);
	}
}

TEST(replicated, a_sick_copy_keeps_its_data_until_a_successor_has_it)
{
	static const struct {
		int64_t bytes, predecessor, errors, stalls, own_room, spare_room;
		int64_t want_count, want_number, want_predecessor;
	} cases[] = {
		{ COPY_BYTES_LOST, 0, 0, 0, 0, 0, 2, 5, 0 },
		{ COPY_BYTES_LOST, 0, 0, 0, GIB, 0, 2, 6, 5 },
		{ COPY_BYTES_LOST, 2, 0, 0, GIB, 0, 2, 6, 2 },
		{ 0, 2, 0, 0, 0, 0, 2, 5, 2 },
		{ GIB, 0, 1, 2, GIB, GIB, 2, 5, 0 },
		{ GIB, 0, 2, 0, GIB, GIB, 3, 5, 0 },
		{ GIB, 0, 2, 0, GIB, 0, 2, 6, 5 },
		{ GIB, 0, 2, 0, 0, 0, 2, 5, 0 },
		{ GIB, 0, 0, 3, GIB, GIB, 3, 5, 0 },
		{ GIB, 0, 0, 3, GIB, 0, 2, 5, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct replicated_node nodes[] = {
			{ "a", "" },
			{ "b", "", .free_bytes = cases[i].own_room },
			{ "c", "", .free_bytes = cases[i].spare_room }
		};
		scoped_arena a = { 0 };
		struct replicated_record r = replicated_read(&a, NULL);
		struct volume_copy *c = &r.copies[1];

		r.bytes = GIB;
		r.wanted_copies = r.epoch = 2;
		r.replace_after_s = 600;
		r.counter = 5;
		r.count = 2;
		r.copies[0] = (struct volume_copy){ "a", 1, .state = COPY_CURRENT, .problem = "",
						    .bytes = GIB };
		*c = (struct volume_copy){ "b",
					   5,
					   .unhealthy_s = 1,
					   .predecessor = cases[i].predecessor,
					   .errors = cases[i].errors,
					   .stalls = cases[i].stalls,
					   .problem = cases[i].bytes > 0 ? "" : "cannot open",
					   .bytes = cases[i].bytes };
		replicated_decide(
			&r, &(struct replicated_situation){ nodes, 3, "", "", "", .now_s = 100 });
		if (c->state != COPY_STALE || (int64_t)r.count != cases[i].want_count ||
		    c->number != cases[i].want_number ||
		    c->predecessor != cases[i].want_predecessor)
			test_fail(__FILE__, __LINE__, "case %zu", i);
	}
}

TEST(replicated, an_expansion_that_does_not_fit_leaves_copies_in_place_and_lets_them_move)
{
	struct replicated_node nodes[] = { { "a", "" },
					   { "b", "" },
					   { "c", "", .free_bytes = GIB } };
	struct replicated_situation s = { nodes, 3, "", "", "", .now_s = 9999 };
	const struct volume_copy full = { "a", .unhealthy_s = 1, .state = COPY_CURRENT,
					  .problem = "no space", .bytes = GIB };
	scoped_arena a = { 0 };
	struct replicated_record r = replicated_read(&a, NULL), stuck;

	r.bytes = 9 * GIB;
	r.wanted_copies = r.epoch = 2;
	r.count = 2;
	r.copies[0] = r.copies[1] = full;
	r.copies[1].node = "b";
	replicated_decide(&r, &s);
	CHECK_INT(r.count, 2);
	stuck = r;
	nodes[1].is_evacuating = true;
	replicated_decide(&r, &s);
	CHECK(r.count == 3 && !r.copies[1].is_retiring);
	r.copies[2] = full;
	r.copies[2].node = "c";
	replicated_decide(&r, &s);
	CHECK(r.copies[1].is_retiring && !r.copies[0].is_retiring && !r.copies[2].is_retiring);

	/* A copy moves if that completes the expansion. */
	nodes[1].is_evacuating = false;
	nodes[2].free_bytes = stuck.copies[0].bytes = r.bytes;
	stuck.copies[0].problem = "";
	replicated_decide(&stuck, &s);
	CHECK_INT(stuck.count, 3);
}

TEST(replicated, only_a_request_makes_new_copies_larger)
{
	struct replicated_record r;
	struct world w;

	start_bound(&w);
	r = read_record(&w);
	r.copies[0].bytes = 100 * GIB;
	r.count = 1;
	write_record(&w, &r);
	r = read_record(&w);
	CHECK_STR(r.message, "node b creates its copy");
	r.copies[1].bytes = 64 << 20;
	write_record(&w, &r);
	CHECK(strstr(read_record(&w).message, "102400 MiB: expand the claim") != NULL);
	world_change(&w, "persistentvolumeclaims", "c",
		     "{'spec':{'resources':{'requests':{'storage':'1Ti'}}}}");
	world_run(&w, 500);
	world_change(&w, "persistentvolumeclaims", "c",
		     "{'spec':{'resources':{'requests':{'storage':'1Gi'}}}}");
	world_run(&w, 500);
	CHECK_STR(record_field(&w, "spec.formerBytes"), "1099511627776");
	world_deinit(&w);
}

TEST(replicated, of_copies_that_differ_only_a_named_one_retires)
{
	static const char *const named[] = { "", "a" };
	const struct replicated_node nodes[] = { { "a", "", .is_evacuating = true }, { "b", "" } };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(named); i++) {
		struct replicated_record r = make_pair(&a);

		r.differing_bytes = 1;
		replicated_decide(&r, &(struct replicated_situation){ nodes, 2, "", "", named[i],
								      .now_s = 1 });
		COPIES_FOR(c, &r)
			CHECK_INT(c->is_retiring, strcmp(c->node, named[i]) == 0);
	}
}
