/* SPDX-License-Identifier: Apache-2.0 */
/* The class replicated-or-local: which kind of volume a claim gets. [fields: unchecked] */
#include "ctrl/volume/default_class/kind_choice.h"
#include "tests/unit/ctrl/replicated_world.h"

#define RECORDS "replicatedvolumes.tripod.io"

/*
 * Each word is a node: its GiB for copies, those of kept volumes, and flags. S: selected; -: it cannot
 * replicate; R: it restarts; N: it has just started; C: it is closed; X: it is cut off;
 * O: its agent is older.
 */
static size_t parse_nodes(struct arena *a, const char *text, struct kind_node *nodes)
{
	size_t count = 0;

	for (char *rest = arena_strdup(a, text); rest != NULL;) {
		const char *word = strsep(&rest, " ");

		nodes[count++] = (struct kind_node){
			.works = strpbrk(word, "RCX") == NULL,
			.is_restarting = strpbrk(word, "RN") != NULL,
			.is_cut_off = strchr(word, 'X') != NULL,
			.can_replicate = strchr(word, '-') == NULL,
			.is_selected = strchr(word, 'S') != NULL,
			.is_outdated = strchr(word, 'O') != NULL,
			.free_bytes = (word[0] - '0') * GIB,
			.kept_bytes = (word[1] - '0') * GIB,
			.local_bytes = (word[0] - '0') * GIB,
		};
	}
	return count;
}

TEST(default_class, a_claim_is_replicated_unless_that_keeps_something_from_working)
{
	static const struct {
		const char *nodes, *reason; /* A part of it. */
		struct kind_situation s;    /* 2 GiB by default. */
	} cases[] = {
		{ "90S 90", NULL },
		{ "00S 30 30", NULL },
		{ "90S", "two nodes could have" },
		{ "90S 90-", "two nodes could have" },
		{ "90S- 90 90", "node of its pod could not" },
		{ "90 90", "node of its pod could not" },
		{ "90SO 90", "not upgraded" },
		{ "90S 90O", NULL },
		{ "90S 20", "had room" },
		{ "90S 52", NULL },
		{ "90S 54", "had room" },
		{ "90S 90C", "down, cordoned" },
		{ "90S 90R", "restarting" },
		{ "90S 00R", "restarting" },
		{ "90S 10R", "down, cordoned" },
		{ "10S 90R", "down, cordoned" },
		{ "90S 90R 90", NULL },
		{ "90SN 90N", NULL },
		{ "90SN 10", "had room" },
		{ "90S 00N", "restarting" },
		{ "00SX 90R", "restarting" },
		{ "00SX 00X", "WireGuard" },
		{ "00SX 90 90", "WireGuard" },
		{ "90S 90", "ends with its pod", { .is_ephemeral = true } },
		{ "90S 90", "lack", { .needs_local = true } },
		{ "90S 90", "16Mi", { .bytes = 1 << 20 } },
		{ "90S 90", NULL, { .bytes = 16 << 20 } },
		{ "90S 90", "larger", { .bytes = INT64_MAX } },
		{ "90S 90", NULL, { .waiting_bytes = 12 * GIB, .largest_waiting_bytes = 2 * GIB } },
		{ "90S 90",
		  "other new",
		  { .waiting_bytes = 14 * GIB, .largest_waiting_bytes = 2 * GIB } },
		{ "90S 90",
		  "other new",
		  { .waiting_bytes = 8 * GIB, .largest_waiting_bytes = 8 * GIB } },
		{ "90S 90 90-",
		  NULL,
		  { .waiting_bytes = 8 * GIB, .largest_waiting_bytes = 8 * GIB } },
		{ "00", "had room", { .is_placed = true, .placed_copies = 1 } },
		{ "00", NULL, { .is_placed = true, .placed_copies = 2, .placed_s = 400 } },
		{ "00", "failed", { .is_placed = true, .placed_copies = 2, .placed_s = 600 } },
		{ "00",
		  "failed",
		  { .is_placed = true, .has_problem = true, .placed_copies = 2, .placed_s = 60 } },
	};
	struct kind_node nodes[3];
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *reason = cases[i].reason;
		struct kind_situation s = cases[i].s;
		enum volume_kind kind = VOLUME_KIND_REPLICATED;
		struct kind_choice choice;

		if (reason != NULL)
			kind = strcmp(reason, "restarting") == 0 ? VOLUME_KIND_UNDECIDED
								 : VOLUME_KIND_LOCAL;
		s.bytes = s.bytes ?: 2 * GIB;
		s.nodes = nodes;
		s.node_count = parse_nodes(&a, cases[i].nodes, nodes);
		choice = kind_choose(&s);
		if (choice.kind != kind || strstr(choice.reason ?: "", reason ?: "") == NULL)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i,
				  choice.reason ?: "replicated");
	}
}

/* The claim has a ReplicatedVolume with copies on a and b, of which the nodes report nothing. */
static void start_with_copies(struct world *w)
{
	start_nodes(w);
	world_put(w, "{'apiVersion':'storage.k8s.io/v1','kind':'StorageClass','metadata':{'name':"
		     "'" DEFAULT_CLASS "','annotations':{'tripod.io/provisioner':'built-in'}},"
		     "'provisioner':'rancher.io/"
		     "local-path','volumeBindingMode':'WaitForFirstConsumer'}");
	fake_client_remove(&w->client, "nodes", "", "c");
	fake_client_change(
		&w->client, "nodes", "", "a",
		"{\"metadata\":{\"annotations\":{\"tripod.io/backups-available\":\"0\"}}}");
	w->client.node_answer = "{\"path\":\"/d/x\"}";
	put_claim(w, DEFAULT_CLASS, "'accessModes':['ReadWriteOnce']");
	CHECK_INT(read_record(w).count, 2);
}

static bool has(struct world *w, const char *resource)
{
	return fake_client_get(&w->client, &w->arena, resource, "", "pvc-u") != NULL;
}

TEST(default_class, a_claim_turns_local_if_the_nodes_of_its_copies_are_lost)
{
	struct world w;

	start_with_copies(&w);
	put_node(&w, "b", "Unknown", 9);
	world_run(&w, 400000);
	CHECK(!has(&w, "persistentvolumes")); /* Node a has yet to delete its copy. */
	fake_client_change(
		&w.client, RECORDS, "", "pvc-u",
		"{\"status\":{\"copies\":[{\"node\":\"b\",\"state\":\"Removed\",\"away\":true}]}}");
	world_run(&w, 2000);
	CHECK(!has(&w, RECORDS));
	CHECK(strstr(world_field(&w, "persistentvolumes", "", "pvc-u", "spec"), "hostPath") !=
	      NULL);
	world_deinit(&w);
}

TEST(default_class, the_local_volume_of_an_earlier_leader_ends_the_copies)
{
	struct world w;

	start_with_copies(&w);
	world_put(&w, "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'pvc-u',"
		      "'annotations':{'" PROVISIONED_BY "':'" LOCAL_PATH_PROVISIONED_BY "'}},"
		      "'spec':{'claimRef':{'namespace':'n','name':'c','uid':'u'}}}");
	world_run(&w, 2000);
	CHECK_INT(read_record(&w).copies[0].state, COPY_REMOVED);
	CHECK(has(&w, "persistentvolumes"));
	world_deinit(&w);
}
