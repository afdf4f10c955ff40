/* SPDX-License-Identifier: Apache-2.0 */
/* Where copies go if zones and the room of kept volumes are at stake. */
#include "api/machinery/tripod/kept_volume.h"
#include "tests/unit/ctrl/replicated_world.h"

TEST(replicated, kept_volumes_give_their_room_last_and_one_copy_at_a_time)
{
	const struct replicated_node nodes[] = { { "a", "" },
						 { "b", "" },
						 { "c", "", .free_bytes = 9 * GIB,
						   .kept_bytes = 9 * GIB },
						 { "d", "", .free_bytes = GIB } };
	struct replicated_situation s = { nodes, 4, "c", "c", "", .now_s = 1 };
	scoped_arena a = { 0 };
	struct replicated_record r = make_pair(&a);

	r.writer = "c";
	replicated_decide(&r, &s);
	CHECK_INT(r.count, 2);
	s.replaced = "b";
	replicated_decide(&r, &s);
	CHECK_STR(r.copies[2].node, "d");
	s.node_count = 3;
	for (int is_snapshot = 0; is_snapshot < 2; is_snapshot++) {
		r = make_pair(&a);
		s.is_snapshot = is_snapshot;
		replicated_decide(&r, &s);
		CHECK_INT(r.count, is_snapshot ? 2 : 3);
	}
	s.is_kept = true;
	r.copies[1].state = COPY_STALE;
	replicated_decide(&r, &s);
	CHECK_INT(r.copies[1].state, COPY_REMOVED);
}

/* `kept_gib` is a part of `offered_gib`. */
static void put_zoned_node(struct world *w, const char *name, const char *zone, int offered_gib,
			   int kept_gib)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s','uid':'%s','labels':{"
		  "'" REPLICATED_NODE_LABEL "':'true','topology.kubernetes.io/zone':'%s'},"
		  "'annotations':{'" REPLICATED_FREE_NOTE "':'%lld','" KEPT_BYTES_NOTE "':'%lld'}},"
		  "'status':{'conditions':[{'type':'Ready','status':'True'}]}}",
		  name, name, zone, (long long)(offered_gib * GIB), (long long)(kept_gib * GIB));
}

/* A kept volume of 2 GiB with a current copy on b, and one in this state on a. */
static void put_kept(struct world *w, const char *state, bool is_held)
{
	world_put(w,
		  "{'apiVersion':'tripod.io/v1','kind':'KeptVolume','metadata':{'name':'old',"
		  "'finalizers':['" KEPT_VOLUME_FINALIZER "']},'spec':{'held':%s,'volume':{"
		  "'metadata':{'name':'old'},'spec':{'csi':{'driver':'" REPLICATED_DRIVER "',"
		  "'volumeHandle':'old'},'claimRef':{'namespace':'n','name':'gone'}}}}}",
		  is_held ? "true" : "false");
	world_run(w, 100);
	world_put(
		w,
		"{'apiVersion':'tripod.io/v1','kind':'ReplicatedVolume','metadata':{'name':'old'},"
		"'spec':{'bytes':2147483648,'copies':2,'replaceAfterSeconds':600},"
		"'status':{'epoch':3,'counter':3,'copies':["
		"{'node':'a','number':1,'state':'%s','bytes':2147483648},"
		"{'node':'b','number':2,'state':'Current','bytes':2147483648}]}}",
		state);
	world_run(w, 500);
}

TEST(replicated, a_new_claim_gets_the_room_of_a_spare_copy_and_waits_for_that_of_the_last)
{
	static const struct {
		const char *other_copy;
		bool is_held;
		int offered_gib, kept_gib; /* By node b. */
		bool is_placed;
	} cases[] = {
		{ "Current", false, 2, 2, true }, { "Stale", false, 2, 2, false },
		{ "Current", true, 2, 2, false }, { "Stale", false, 3, 2, true },
		{ "Current", false, 1, 1, true }, { "Stale", false, 1, 1, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct replicated_record r;
		struct world w;

		world_start(&w);
		put_node(&w, "a", "True", 5);
		put_zoned_node(&w, "b", "", cases[i].offered_gib, cases[i].kept_gib);
		put_kept(&w, cases[i].other_copy, cases[i].is_held);
		put_claim(&w, "replicated", "'accessModes':['ReadWriteOnce']");
		patch_record(&w, "{\"spec\":{\"copies\":2}}");
		r = read_record(&w);
		if ((r.count == 2) != cases[i].is_placed ||
		    (strstr(r.message, "node b keeps the data of deleted claims") == NULL) !=
			    cases[i].is_placed)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, r.message);
		put_node(&w, "b", "True", 2);
		world_run(&w, 11000);
		CHECK_STR(read_record(&w).message,
			  "node a creates its copy; node b creates its copy");
		world_deinit(&w);
	}
}

TEST(replicated, a_volume_in_use_names_the_purge_that_would_help_it)
{
	static const struct {
		int64_t bytes, purge_bytes; /* Of the volume, and of the nodes b and c. */
		bool loses_copy, names_purge;
	} cases[] = {
		{ GIB, GIB, true, true },       { GIB, GIB - 1, true, false },
		{ GIB, GIB, false, false },     { 3 * GIB, 2 * GIB, false, true },
		{ 3 * GIB, GIB, false, false },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct replicated_node nodes[] = {
			{ "a", "" },
			{ "c", "", .purge_bytes = cases[i].loses_copy ? cases[i].purge_bytes : 0 },
			{ "b", "", .purge_bytes = cases[i].purge_bytes },
		};
		const struct replicated_situation s = { nodes, cases[i].loses_copy ? 2 : 3,
							"a",   "a",
							"",    .now_s = 1 };
		struct replicated_record r = make_pair(&a);

		r.bytes = cases[i].bytes;
		r.copies[1].problem = r.bytes > GIB ? "no space" : "";
		replicated_decide(&r, &s);
		replicated_describe(&a, &r, &s);
		if (replicated_copy_on(&r, "c") != NULL ||
		    (strstr(r.message, "'tripod volumes purge'") != NULL) != cases[i].names_purge)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, r.message);
	}
}

TEST(replicated, another_zone_weighs_more_than_the_spare_copy_of_a_kept_volume)
{
	for (int is_spare = 0; is_spare < 2; is_spare++) {
		struct world w;

		world_start(&w);
		put_zoned_node(&w, "a", "x", 5, 0);
		put_zoned_node(&w, "b", "y", 2, 2);
		put_zoned_node(&w, "c", "x", 9, 0);
		put_kept(&w, is_spare ? "Current" : "Stale", false);
		put_claim(&w, "replicated", "'accessModes':['ReadWriteOnce']");
		patch_record(&w, "{\"spec\":{\"copies\":2}}");
		CHECK_STR(read_record(&w).copies[1].node, is_spare ? "b" : "c");
		world_deinit(&w);
	}
}

TEST(replicated, a_lost_spread_returns_with_the_room_and_the_old_copy_goes_last)
{
	struct replicated_record r;
	struct world w;

	start_bound(&w);
	put_zoned_node(&w, "a", "x", 5, 0);
	put_zoned_node(&w, "b", "x", 5, 0);
	put_zoned_node(&w, "d", "y", 2, 2);
	world_run(&w, 130000);
	CHECK_INT(read_record(&w).count, 2); /* Node c has room, but no zone. */
	put_zoned_node(&w, "d", "y", 2, 0);
	world_run(&w, 61000);
	r = read_record(&w);
	CHECK_INT(r.count, 3);
	CHECK_STR(r.copies[2].node, "d");
	r.copies[2].bytes = GIB;
	r.copies[2].state = COPY_SYNCING;
	write_record(&w, &r);
	world_run(&w, 130000);
	r = read_record(&w);
	CHECK_STR(r.phase, "Healthy");
	CHECK(r.count == 3 && !r.copies[0].is_retiring && !r.copies[1].is_retiring);
	r.copies[2].state = COPY_CURRENT;
	write_record(&w, &r);
	r = read_record(&w);
	CHECK(r.copies[0].is_retiring != r.copies[1].is_retiring && !r.copies[2].is_retiring);
	replicated_erase_copy(&r, &r.copies[r.copies[1].is_retiring]);
	write_record(&w, &r);
	world_run(&w, 130000);
	CHECK_INT(read_record(&w).count, 2);
	world_deinit(&w);
}

TEST(replicated, only_a_sound_volume_moves_a_copy_for_its_spread)
{
	enum obstacle {
		NONE,
		STALE,
		DISPUTED,
		KEPT,
		RESTORED,
		AVOIDED,
		CLOSED,
		UNNAMED,
		OBSTACLES
	};
	scoped_arena a = { 0 };

	for (enum obstacle o = NONE; o < OBSTACLES; o++) {
		const char *shared = o == UNNAMED ? "" : "x";
		const struct replicated_node nodes[] = {
			{ "a", shared },
			{ "b", shared },
			{ "c", "y", .free_bytes = GIB, .is_closed = o == CLOSED },
		};
		struct replicated_record r = make_pair(&a);

		r.copies[1].state = o == STALE ? COPY_STALE : COPY_CURRENT;
		r.replace_after_s = 600;
		r.differing_bytes = o == DISPUTED;
		r.is_restored = o == RESTORED;
		r.avoided_node = o == AVOIDED ? "c" : "";
		replicated_decide(&r, &(struct replicated_situation){ nodes, 3, "", "", "",
								      .is_kept = o == KEPT,
								      .now_s = 1 });
		if (r.count != (o == NONE ? 3 : 2))
			test_fail(__FILE__, __LINE__, "obstacle %d", o);
	}
}
