/* SPDX-License-Identifier: Apache-2.0 */
/* Which connections use WireGuard. The copies are on the nodes a, b and c. */
#include "agent/storage/replicated/transport.h"

#include "agent/storage/replicated/step.h"
#include "tests/lib/test.h"

enum place { UNREPORTED, CLEAR, TUNNEL, FORMER };
enum peer { UNKNOWN, INCAPABLE, DOWNGRADED, SILENT, ANSWERS };

static const struct wg_contact contacts[] = {
	[UNKNOWN] = { 0 },
	[INCAPABLE] = { true },
	[DOWNGRADED] = { true, .answers = true },
	[SILENT] = { true, true },
	[ANSWERS] = { true, true, true },
};

static void add_copy(struct arena *a, struct replicated_record *r, enum place place)
{
	const char *node = arena_printf(a, "%c", (int)('a' + r->count));
	const struct ip inside = wg_copy_address(node, false);
	const char *addresses[] = { "", arena_printf(a, "10.0.0.%zu", r->count + 1),
				    arena_ip_text(a, &inside), "10.244.7.0" };
	const int64_t session = (int64_t)r->count + 4;

	r->copies[r->count++] = (struct volume_copy){ node,
						      .state = COPY_CURRENT,
						      .session = session,
						      .served_session = session,
						      .address = addresses[place],
						      .problem = "",
						      .bytes = REPLICATED_BYTES_MIN };
}

TEST(replicated_transport, a_holder_enters_the_tunnel_between_sessions_and_silence_keeps_it_there)
{
	/* The holder is a, and the peer b. */
	static const struct {
		bool uses_tunnel;
		enum place place;
		const char *writer;
		enum peer peer;
		bool is_served, is_calling, has_own_gate;
	} cases[] = {
		{ true, UNREPORTED, "", UNKNOWN },
		{ true, UNREPORTED, "b", UNKNOWN },
		{ true, UNREPORTED, "b", SILENT },
		{ false, UNREPORTED, "b", INCAPABLE },
		{ true, FORMER, "b", SILENT },

		{ true, CLEAR, "b", ANSWERS },
		{ false, CLEAR, "b", ANSWERS, .is_served = true },
		{ false, CLEAR, "b", ANSWERS, .is_calling = true },
		{ false, CLEAR, "b", SILENT },
		{ false, CLEAR, "b", UNKNOWN },
		{ false, CLEAR, "b", DOWNGRADED },
		{ false, CLEAR, "b", DOWNGRADED, .is_served = true },
		{ true, CLEAR, "", ANSWERS },
		{ false, CLEAR, "", SILENT },
		{ false, CLEAR, "", DOWNGRADED },
		{ false, CLEAR, "a", ANSWERS },
		{ true, CLEAR, "a", ANSWERS, .has_own_gate = true },

		{ true, TUNNEL, "b", SILENT },
		{ true, TUNNEL, "b", SILENT, .is_served = true },
		{ true, TUNNEL, "b", UNKNOWN },
		{ true, TUNNEL, "", INCAPABLE },
		{ true, TUNNEL, "a", INCAPABLE },
		{ false, TUNNEL, "b", INCAPABLE },
		{ false, TUNNEL, "b", INCAPABLE, .is_served = true },
		{ true, TUNNEL, "b", INCAPABLE, .is_calling = true },
		{ false, TUNNEL, "b", DOWNGRADED },
		{ true, TUNNEL, "b", DOWNGRADED, .is_served = true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct replicated_record r = { .writer = cases[i].writer };
		const struct transport_view v = { &r,
						  "a",
						  "10.0.0.1",
						  .writer = contacts[cases[i].peer],
						  .holders[1] = contacts[cases[i].peer],
						  .may_write = !cases[i].is_calling,
						  .has_own_gate = cases[i].has_own_gate };

		add_copy(&a, &r, cases[i].place);
		add_copy(&a, &r, CLEAR);
		r.copies[0].session += !cases[i].is_served;
		CHECK_STR(arena_printf(&a, "%zu: %d", i, transport_chooses_tunnel(&v)),
			  arena_printf(&a, "%zu: %d", i, cases[i].uses_tunnel));
	}
}

TEST(replicated_transport, a_writer_ends_one_session_whose_holder_has_answered_for_a_while)
{
	/* The writer is a. The sessions of b and c are 5 and 6. */
	static const struct {
		int64_t session;
		enum place places[2];
		enum peer peers[2];
	} cases[] = {
		{ 5, { CLEAR, CLEAR }, { ANSWERS, ANSWERS } },
		{ 6, { TUNNEL, CLEAR }, { ANSWERS, ANSWERS } },
		{ 6, { CLEAR, CLEAR }, { SILENT, ANSWERS } },
		{ 0, { CLEAR, CLEAR }, { DOWNGRADED, UNKNOWN } },
		{ 0, { TUNNEL, TUNNEL }, { ANSWERS, SILENT } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct replicated_record r = { .writer = "a" };
		struct transport_view v = { &r, "a", "10.0.0.1", .holders[0] = contacts[ANSWERS],
					    .now_ms = 50000 };
		struct transport_memory m = { 0 };

		add_copy(&a, &r, CLEAR);
		for (size_t k = 0; k < 2; k++) {
			add_copy(&a, &r, cases[i].places[k]);
			v.holders[k + 1] = contacts[cases[i].peers[k]];
		}
		CHECK_INT(transport_find_outdated(&v, &m), 0);
		v.now_ms += 10000;
		CHECK_INT(transport_find_outdated(&v, &m), cases[i].session);
		r.copies[0].state = COPY_SYNCING;
		CHECK_INT(transport_find_outdated(&v, &m), 0);
		r.copies[0].state = COPY_CURRENT;
		CHECK_INT(transport_find_outdated(&v, &m), 0);
		v.now_ms += 10000;
		r.writer = "b";
		CHECK_INT(transport_find_outdated(&v, &m), 0);
	}
}

TEST(replicated_transport, an_outdated_session_ends_only_while_another_copy_serves)
{
	static const struct {
		enum copy_state own, other; /* After the step. */
		enum gate_state own_gate;
		bool is_loop;
	} cases[] = {
		{ COPY_CURRENT, COPY_STALE, GATE_OPEN },
		{ COPY_CURRENT, COPY_STALE, GATE_OPEN, .is_loop = true },
		{ COPY_STALE, COPY_CURRENT, GATE_HOLDING },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct replicated_record r = replicated_read(&a, NULL);
		const struct volume_facts facts = {
			.array = ARRAY_IDLE,
			.bytes = REPLICATED_BYTES_MIN,
			.slots = 2,
			.gate_count = 2,
			.gates = { { 3, 4, cases[i].own_gate, MEMBER_IN_SYNC,
				     .is_loop = cases[i].is_loop },
				   { 3, 5, GATE_OPEN, MEMBER_IN_SYNC } },
		};
		const struct volume_view v = {
			&r, &facts, "a", "10.0.0.1", .outdated_session = 5, .now_ms = 1
		};
		struct volume_memory m = { 0 };
		struct volume_effects effects;

		r.writer = r.wanted_writer = "a";
		r.epoch = 3;
		add_copy(&a, &r, CLEAR);
		add_copy(&a, &r, CLEAR);
		volume_step(&v, &m, &effects);
		CHECK_INT(effects.record.copies[0].state, cases[i].own);
		CHECK_INT(effects.record.copies[1].state, cases[i].other);
	}
}

/* Records have these addresses, and agents of different releases must agree on them. */
TEST(replicated_transport, the_address_of_a_node_never_changes)
{
	const struct ip v4 = wg_copy_address("node-1", false), v6 = wg_copy_address("node-1", true);
	scoped_arena a = { 0 };

	CHECK_STR(arena_ip_text(&a, &v4), "246.238.149.1");
	CHECK_STR(arena_ip_text(&a, &v6), "fd3b:91c4:5e07:8474:e696:ecc2:2078:79c3");
	CHECK(transport_is_tunnel(
		&(struct volume_copy){ "node-1", .address = arena_ip_text(&a, &v6) }));
	CHECK(!transport_is_tunnel(
		&(struct volume_copy){ "node-2", .address = arena_ip_text(&a, &v4) }));
}
