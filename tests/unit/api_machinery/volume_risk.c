/* SPDX-License-Identifier: Apache-2.0 */
/* What a claim would lose. It is noon on 1970-01-03, and the claims were created on 1970-01-01. */
#include "api/machinery/tripod/volumes/volume_risk.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "tests/lib/test.h"

#define NOW_S (60 * 3600)
#define NODES                                                                                      \
	"[{metadata: {name: a}}, {metadata: {name: b, labels: {kubernetes.io/hostname: host-b}}}," \
	"{metadata: {name: d}, status: {conditions: [{type: Ready, status: Unknown}]}}]"
#define TERM(key, values)                                                                          \
	"{matchExpressions: [{key: " key ", operator: In, values: [" values "]}]},"
#define BOUND_TO(terms)                                                                            \
	"volumes: [{metadata: {name: v}, spec: {claimRef: {}, nodeAffinity: {required: "           \
	"{nodeSelectorTerms: [" terms "]}}}}]"
#define ON(node)          BOUND_TO(TERM("kubernetes.io/hostname", node))
#define COPY(node, state) "{node: " node ", state: " state ", bytes: 1},"
#define COPIES(copies)    "records: [{metadata: {name: v}, status: {copies: [" copies "]}}]"
#define CLASS(wish)                                                                                \
	", classes: [{metadata: {name: c, annotations: {tripod.io/backup: '" wish "'}}}]"
#define SAVED(time, more)                                                                          \
	"tripod.io/backup-status: '{\"last\": {\"time\": \"1970-01-" time ":00:00Z\"" more "}}'"
#define LATELY        SAVED("03T07", "")
#define STORED(node)  SAVED("03T07", ", \"store\": \"" node "\"")
#define MOUNTED(node) SAVED("03T07", ", \"directory\": true, \"store\": \"" node "\"")

static struct value parse_value(struct arena *a, const char *text)
{
	struct value v;

	CHECK_OK(yaml_parse(a, BYTES_STR(text), &v));
	json_numbers(&v);
	return v;
}

static struct value make_claim(struct arena *a, const char *name, const char *notes)
{
	return parse_value(
		a,
		arena_printf(a,
			     "{metadata: {namespace: s, name: %s, creationTimestamp: "
			     "'1970-01-01T09:00:00Z', annotations: {%s}},"
			     "spec: {volumeName: v, storageClassName: c}, status: {phase: Bound}}",
			     name, notes));
}

static struct volume_index make_index(struct arena *a, const char *objects, const char *nodes,
				      int64_t now_s)
{
	const struct value all = parse_value(a, arena_printf(a, "{%s, nodes: %s}", objects, nodes));
	const struct volume_lists lists = { value_get(&all, "volumes"), value_get(&all, "records"),
					    value_get(&all, "classes"), value_get(&all, "nodes") };

	return volume_index_make(a, lists, now_s);
}

TEST(volume_risk, follows_from_the_copies_and_the_backup)
{
	/* Objects, annotations of the claim, and "COPIES | WITH A MACHINE | WITH THE SITE". */
	static const char *const cases[][3] = {
		{ ON("a"), "", "a | a: everything | everything" },
		{ ON("a"), LATELY, "a | a: the last 5h | the last 5h" },
		{ ON("a"), SAVED("01T08", ""), "a | a: everything | everything" },
		{ ON("host-b"), "", "b | b: everything | everything" },
		{ ON("d"), "", "d(down) | d: everything | everything" },
		{ ON("z"), "", "z(gone) | z: everything | everything" },
		{ BOUND_TO(TERM("topolvm.io/node", "a")), "", "a | a: everything | everything" },
		/* What a restore would bring back. */
		{ ON("a"), SAVED("03T07", ", \"damaged\": true"),
		  "a | a: everything | everything" },
		{ ON("a"), SAVED("03T07", ", \"consistentTime\": \"1970-01-02T07:00:00Z\""),
		  "a | a: the last 29h | the last 29h" },
		/* Backups in the cluster. */
		{ ON("a"), MOUNTED("a"), "a | a: everything | everything" },
		{ ON("a"), STORED("b"), "a | a: the last 5h | everything" },
		{ ON("a"), STORED("a"), "a | a: everything | everything" },
		{ ON("a"), STORED("d"), "a | a: everything | everything" },
		{ ON("a"), STORED("z"), "a | a: everything | everything" },
		{ COPIES(COPY("a", "Current") COPY("b", "Current")), STORED("a"),
		  "a,b | nothing | everything" },
		/* Storage that Tripod does not see. */
		{ BOUND_TO(TERM("topology.kubernetes.io/zone", "east")), "", " |  | " },
		{ BOUND_TO(""), "", " |  | " },
		{ ON("a, b"), "", " |  | " },
		{ BOUND_TO(TERM("kubernetes.io/hostname", "a") TERM("kubernetes.io/hostname", "b")),
		  "", " |  | " },
		/* Declined. */
		{ ON("a"), "tripod.io/backup: 'Off'", "a |  | " },
		{ ON("a") CLASS("off"), "", "a |  | " },
		{ ON("a") CLASS("off"), "tripod.io/backup: 1h", "a | a: everything | everything" },
		{ ON("a") CLASS("never"), "tripod.io/backup: 1h", "a |  | " },
		/* Replicated. */
		{ COPIES(COPY("a", "Current") COPY("b", "Current")), "",
		  "a,b | nothing | everything" },
		{ COPIES(COPY("a", "Current") COPY("b", "Current")), LATELY,
		  "a,b | nothing | the last 5h" },
		{ COPIES(COPY("a", "Syncing") COPY("b", "Current")), "",
		  "b | b: everything | everything" },
		{ COPIES(COPY("d", "Current") COPY("b", "Current")), LATELY,
		  "d(down),b | b: the last 5h | the last 5h" },
		{ COPIES(COPY("a", "Current, away: true") COPY("b", "Current")), "",
		  "a(down),b | b: everything | everything" },
		{ COPIES("{node: a, state: Current, bytes: -1}," COPY("b", "Current")), "",
		  "b | b: everything | everything" },
		{ COPIES(COPY("d", "Current") COPY("z", "Current")), "",
		  "d(down),z(gone) | d: everything | everything" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const struct volume_index index = make_index(&a, cases[i][0], NODES, NOW_S);
		const struct value claim = make_claim(&a, "x", cases[i][1]);
		const struct volume_risk risk = volume_risk_assess(&a, &index, &claim);
		const struct value row = volume_risk_row(&a, &risk);
		const char *got =
			arena_printf(&a, "%s | %s | %s", value_get_cstr(&a, &row, "copies"),
				     value_get_cstr(&a, &row, "lostWithMachine"),
				     value_get_cstr(&a, &row, "lostWithSite"));

		if (strcmp(got, cases[i][2]) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, got);
	}
}

TEST(volume_risk, is_neglect_only_if_the_owner_can_act)
{
	static const struct {
		const char *nodes, *notes;
		int64_t now_s;
		bool is_neglected;
	} cases[] = {
		{ NODES, "", NOW_S, true },
		{ NODES, "", 32 * 3600, false },
		{ NODES, LATELY, NOW_S, false },
		{ NODES, STORED("d"), NOW_S, false },
		{ NODES, STORED("a"), NOW_S, true },
		{ NODES, STORED("z"), NOW_S, true },
		{ NODES, MOUNTED("a"), NOW_S, false },
		{ NODES, "tripod.io/backup: 'off'", NOW_S, false },
		{ NODES, "tripod.io/backup-status: '{\"skipped\":\"x\",\"empty\":true}'", NOW_S,
		  false },
		{ NODES, "tripod.io/backup-status: '{\"skipped\":\"x\"}'", NOW_S, true },
		{ "[{metadata: {name: a}}]", "", NOW_S, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const struct volume_index index =
			make_index(&a, ON("a"), cases[i].nodes, cases[i].now_s);
		const struct value claim = make_claim(&a, "x", cases[i].notes);

		if (volume_risk_assess(&a, &index, &claim).is_neglected != cases[i].is_neglected)
			test_fail(__FILE__, __LINE__, "case %zu", i);
	}
}

TEST(volume_risk, lists_the_worst_first_and_nothing_that_is_declined)
{
	static const char *const notes[][2] = { { "recent", LATELY },
						{ "declined", "tripod.io/backup: 'off'" },
						{ "old", SAVED("02T07", "") },
						{ "unsaved", "" } };
	scoped_arena a = { 0 };
	const struct volume_index index = make_index(&a, ON("a"), NODES, NOW_S);
	struct value claims = value_list(), rows;
	const char *order = "";

	for (size_t i = 0; i < ARRAY_SIZE(notes); i++)
		value_append(&a, &claims, make_claim(&a, notes[i][0], notes[i][1]));
	rows = volume_risk_list(&a, &index, &claims);
	VALUE_FOR(row, &rows)
		order = arena_printf(&a, "%s%s ", order, value_get_cstr(&a, row, "claim"));
	CHECK_STR(order, "unsaved old recent ");
}
