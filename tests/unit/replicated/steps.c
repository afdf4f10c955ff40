/* SPDX-License-Identifier: Apache-2.0 */
/* Rules of a node's step whose absence the simulation does not notice. */
#include "agent/storage/replicated/step.h"
#include "tests/lib/test.h"

#define SIZE REPLICATED_BYTES_MIN

struct scene {
	struct arena arena;
	struct replicated_record record;
	struct volume_facts facts;
	struct volume_memory memory;
	struct volume_view view;
	struct volume_effects effects;
};

/* This is node a, whose copy is current. That of b is stale. */
static void set_scene(struct scene *s, const char *writer)
{
	struct replicated_record *r = &s->record;

	*s = (struct scene){ .view = { r, &s->facts, "a", "10.0.0.1", .is_filtered = true,
				       .now_ms = 1 } };
	*r = replicated_read(&s->arena, NULL);
	r->writer = r->wanted_writer = writer;
	r->epoch = 3;
	for (int i = 0; i < 2; i++)
		r->copies[r->count++] =
			(struct volume_copy){ i == 0 ? "a" : "b",
					      1 + i,
					      .state = i == 0 ? COPY_CURRENT : COPY_STALE,
					      .session = 4 + i,
					      .served_session = 4 + i,
					      .address = i == 0 ? "10.0.0.1" : "10.0.0.2",
					      .problem = "",
					      .port = REPLICATED_PORT_FIRST,
					      .bytes = SIZE };
}

static void add_array(struct scene *s, enum array_state state)
{
	s->facts = (struct volume_facts){ .array = state,
					  .bytes = SIZE,
					  .slots = 2,
					  .gate_count = 1,
					  .gates = { { 3, 4, GATE_OPEN, MEMBER_IN_SYNC } } };
}

static enum job_type next_job(struct scene *s, enum lane lane)
{
	volume_step(&s->view, &s->memory, &s->effects);
	return s->effects.jobs[lane].type;
}

static void end_job(struct scene *s, enum lane lane, const char *error, int64_t bytes)
{
	volume_job_ended(&s->memory, &s->effects.jobs[lane], &(struct job_result){ error, bytes },
			 s->view.now_ms);
}

TEST(replicated_step, an_unused_copy_that_disappears_is_reported_and_not_made_again)
{
	struct scene s;

	set_scene(&s, "");
	CHECK_INT(next_job(&s, LANE_STORAGE), JOB_PREPARE);
	end_job(&s, LANE_STORAGE, NULL, SIZE);
	CHECK_INT(next_job(&s, LANE_STORAGE), JOB_NONE);
	s.view.now_ms += 300000;
	CHECK_INT(next_job(&s, LANE_STORAGE), JOB_PREPARE);
	end_job(&s, LANE_STORAGE, "no such file", COPY_BYTES_LOST);
	CHECK_INT(next_job(&s, LANE_STORAGE), JOB_NONE);
	s.record = s.effects.record;
	CHECK_INT(s.record.copies[0].bytes, COPY_BYTES_LOST);
	s.view.now_ms += 1000;
	CHECK_INT(next_job(&s, LANE_STORAGE), JOB_PREPARE);
	CHECK_INT(s.effects.jobs[LANE_STORAGE].origin, ORIGIN_EXISTING);
	arena_deinit(&s.arena);
}

TEST(replicated_step, no_array_starts_with_a_copy_that_was_lost_after_the_connection)
{
	struct scene s;

	set_scene(&s, "a");
	s.facts = (struct volume_facts){ .gate_count = 1, .gates = { { 3, 4 } } };
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_ASSEMBLE);
	s.record.copies[0].bytes = COPY_BYTES_LOST;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_STOP);
	arena_deinit(&s.arena);
}

TEST(replicated_step, the_own_copy_is_connected_only_behind_the_filter)
{
	struct scene s;

	set_scene(&s, "a");
	s.memory.taken_epoch = s.record.epoch;
	s.facts.exported_session = 4;
	s.view.is_filtered = false;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_NONE);
	s.view.is_filtered = true;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_CONNECT);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_node_exports_and_becomes_the_writer_only_behind_the_filter)
{
	for (int is_filtered = 0; is_filtered < 2; is_filtered++) {
		struct scene s;

		set_scene(&s, "b");
		s.view.is_filtered = is_filtered;
		s.view.may_write = true;
		CHECK_INT(next_job(&s, LANE_EXPORT), is_filtered ? JOB_EXPORT : JOB_NONE);
		s.record.writer = "";
		s.record.wanted_writer = "a";
		next_job(&s, LANE_ARRAY);
		CHECK_STR(s.effects.record.writer, is_filtered ? "a" : "");
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, a_removed_copy_is_deleted_only_after_its_export_has_ended)
{
	struct scene s;

	set_scene(&s, "b");
	s.record.copies[0].state = COPY_REMOVED;
	s.facts.exported_session = 4;
	CHECK_INT(next_job(&s, LANE_STORAGE), JOB_NONE);
	s.facts.exported_session = 0;
	CHECK_INT(next_job(&s, LANE_STORAGE), JOB_DELETE);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_member_whose_session_the_record_has_dropped_is_ejected)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	s.facts.gates[s.facts.gate_count++] =
		(struct gate_facts){ 3, 5, GATE_OPEN, MEMBER_IN_SYNC };
	CHECK_INT(next_job(&s, LANE_EJECT), JOB_NONE);
	s.record.copies[1].session++;
	CHECK_INT(next_job(&s, LANE_EJECT), JOB_EJECT);
	arena_deinit(&s.arena);
}

TEST(replicated_step, an_array_of_another_epoch_is_stopped)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	s.record.epoch++;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_STOP);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_copy_is_connected_only_once_it_serves_the_session)
{
	struct scene s;

	set_scene(&s, "a");
	s.memory.taken_epoch = s.record.epoch;
	s.record.copies[1].state = COPY_CURRENT;
	s.record.copies[1].served_session = 2;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_NONE);
	s.record.copies[1].served_session = s.record.copies[1].session;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_CONNECT);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_former_writer_exports_its_copy_only_without_an_array)
{
	struct scene s;

	set_scene(&s, "b");
	add_array(&s, ARRAY_IDLE);
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_NONE);
	s.facts = (struct volume_facts){ 0 };
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_EXPORT);
	arena_deinit(&s.arena);
}

TEST(replicated_step, an_interrupted_stop_is_completed)
{
	struct scene s;

	set_scene(&s, "");
	s.facts.array = ARRAY_INACTIVE;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_STOP);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_shutdown_ends_the_export_after_ten_seconds)
{
	struct scene s;

	set_scene(&s, "b");
	s.facts.exported_session = 4;
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_NONE);
	s.view.is_shutting_down = true;
	s.view.now_ms += 60000;
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_NONE);
	s.view.now_ms += 10000;
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_EXPORT);
	CHECK_INT(s.effects.jobs[LANE_EXPORT].session, 0);
	s.facts.exported_session = 0;
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_NONE);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_stale_copy_waits_for_the_resync_and_its_removal_is_stamped)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_RESYNCING);
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_FLUSH);
	end_job(&s, LANE_ARRAY, NULL, 0);
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_NONE);
	s.facts.array = ARRAY_IDLE;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_CONNECT);
	s.record.copies[1].state = COPY_REMOVED;
	s.facts.slots = 1;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_FLUSH);
	CHECK_INT(s.effects.jobs[LANE_ARRAY].slots, 1);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_volume_is_blank_from_its_first_epoch_until_before_its_first_pod)
{
	for (int64_t epoch = 0; epoch < 2; epoch++) {
		struct scene s;

		set_scene(&s, "");
		s.record.epoch = s.record.counter = epoch;
		s.record.wanted_writer = "a";
		s.view.may_write = true;
		next_job(&s, LANE_ARRAY);
		s.record = s.effects.record;
		CHECK(volume_request_mount(&s.memory, &s.record, JOB_STAGE));
		next_job(&s, LANE_ARRAY);
		CHECK_INT(s.effects.record.is_blank, epoch == 0);
		CHECK_INT(volume_request_mount(&s.memory, &s.record, JOB_PUBLISH), epoch != 0);
		next_job(&s, LANE_ARRAY);
		CHECK(volume_request_mount(&s.memory, &s.effects.record, JOB_PUBLISH));
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, a_mount_that_keeps_failing_is_a_problem_of_the_writer)
{
	static const char *const rounds[][2] = { { "bad", "" }, { "bad", "bad" }, { NULL, "" } };
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	for (size_t i = 0; i < ARRAY_SIZE(rounds); i++) {
		volume_job_ended(&s.memory, &(struct volume_job){ JOB_STAGE },
				 &(struct job_result){ rounds[i][0] }, 1);
		next_job(&s, LANE_ARRAY);
		CHECK_STR(s.effects.record.writer_problem, rounds[i][1]);
	}
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_predecessor_stays_until_its_successor_is_current_or_removed)
{
	for (enum copy_state state = COPY_STALE; state <= COPY_REMOVED; state++) {
		struct scene s;

		set_scene(&s, "");
		s.record.copies[0].number = 9;
		CHECK_INT(next_job(&s, LANE_STORAGE), JOB_PREPARE);
		end_job(&s, LANE_STORAGE, NULL, SIZE);
		s.record.copies[0].predecessor = 1;
		s.record.copies[0].state = state;
		for (int fails = 1; state >= COPY_CURRENT && fails >= 0; fails--) {
			CHECK_INT(next_job(&s, LANE_STORAGE), JOB_DELETE);
			CHECK_INT(s.effects.jobs[LANE_STORAGE].number, 1);
			CHECK_INT(s.effects.record.copies[0].predecessor, 1);
			end_job(&s, LANE_STORAGE, fails ? "busy" : NULL, 0);
			s.view.now_ms += 1000;
		}
		CHECK_INT(next_job(&s, LANE_STORAGE), JOB_NONE);
		s.record = s.effects.record;
		CHECK_INT(s.record.copies[0].predecessor, state < COPY_CURRENT);
		CHECK_INT(next_job(&s, LANE_STORAGE),
			  state == COPY_REMOVED ? JOB_DELETE : JOB_NONE);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, a_copy_joins_before_it_grows_and_is_no_larger_than_was_requested)
{
	static const struct {
		int requested, former, other, own, want;
	} cases[] = { { 9, 0, 2, 0, 2 }, { 9, 0, 2, 1, 2 }, { 9, 0, 2, 2, 9 },
		      { 1, 0, 9, 0, 1 }, { 1, 0, 9, 1, 1 }, { 2, 9, 5, 0, 5 } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		set_scene(&s, "");
		s.view.node = "b";
		s.record.bytes = cases[i].requested * SIZE;
		s.record.former_bytes = cases[i].former * SIZE;
		s.record.copies[0].bytes = cases[i].other * SIZE;
		s.record.copies[1].bytes = cases[i].own * SIZE;
		CHECK_INT(next_job(&s, LANE_STORAGE), JOB_PREPARE);
		CHECK_INT(s.effects.jobs[LANE_STORAGE].bytes, cases[i].want * SIZE);
		arena_deinit(&s.arena);
	}
}

static void add_second_member(struct scene *s)
{
	s->record.counter = 5;
	s->record.copies[1].state = COPY_CURRENT;
	s->facts.gates[s->facts.gate_count++] =
		(struct gate_facts){ 3, 5, GATE_OPEN, MEMBER_IN_SYNC, .is_connected = true };
}

TEST(replicated_step, a_copy_is_blamed_only_for_its_own_disk)
{
	static const struct {
		enum gate_state gate;
		bool is_connected, progresses, other_waits;
		enum copy_state want;
		int errors, stalls;
	} cases[] = {
		{ GATE_OPEN, true, false, false, COPY_STALE, 0, 1 },
		{ GATE_OPEN, true, true, false, COPY_CURRENT },
		{ GATE_OPEN, true, false, true, COPY_CURRENT },
		{ GATE_HOLDING, true, false, false, COPY_STALE, 1, 0 },
		{ GATE_HOLDING, false, false, false, COPY_STALE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;
		const struct volume_copy *c = &s.effects.record.copies[1];
		struct gate_facts *g = &s.facts.gates[1];

		set_scene(&s, "a");
		add_array(&s, ARRAY_IDLE);
		add_second_member(&s);
		s.facts.gates[0].pending[WRITES] = cases[i].other_waits;
		g->pending[WRITES] = 1;
		next_job(&s, LANE_ABORT);
		g->state = cases[i].gate;
		g->is_connected = cases[i].is_connected;
		g->completed[READS]++;
		g->completed[WRITES] += cases[i].progresses;
		s.view.now_ms += 10000;
		CHECK_INT(next_job(&s, LANE_ABORT), JOB_NONE);
		if (c->state != cases[i].want || c->errors != cases[i].errors ||
		    c->stalls != cases[i].stalls || c->needs_rewrite != (c->errors > 0))
			test_fail(__FILE__, __LINE__, "case %zu", i);
		s.record = s.effects.record;
		CHECK_INT(next_job(&s, LANE_ABORT), cases[i].stalls > 0 ? JOB_ABORT : JOB_NONE);
		arena_deinit(&s.arena);
	}
}

static void stall_gate(struct scene *s, size_t gate)
{
	s->facts.gates[gate].pending[READS] = 1;
	next_job(s, LANE_ARRAY);
	s->view.now_ms += 10000;
}

TEST(replicated_step, only_repeated_stalls_in_comparisons_count_as_a_bad_block)
{
	for (int i = 0; i < 4; i++) {
		struct scene s;

		set_scene(&s, "a");
		add_array(&s, ARRAY_IDLE);
		s.view.is_busy[LANE_COMPARE] = i % 2;
		add_second_member(&s);
		s.record.copies[1].stalls = COPY_STALLS_MAX - 2 + i / 2;
		stall_gate(&s, 1);
		next_job(&s, LANE_ARRAY);
		CHECK_INT(s.effects.record.copies[1].state, COPY_STALE);
		CHECK_INT(s.effects.record.copies[1].needs_rewrite, i == 3);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, a_retiring_copy_stays_if_the_other_one_stalls)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	add_second_member(&s);
	stall_gate(&s, 1);
	s.record.copies[0].is_retiring = true;
	next_job(&s, LANE_ARRAY);
	CHECK_INT(s.effects.record.copies[0].state, COPY_CURRENT);
	CHECK_INT(s.effects.record.copies[1].state, COPY_STALE);
	arena_deinit(&s.arena);
}

TEST(replicated_step, only_a_copy_that_was_current_gets_a_time_for_salvage)
{
	for (enum copy_state state = COPY_SYNCING; state <= COPY_CURRENT; state++) {
		struct scene s;

		set_scene(&s, "a");
		add_array(&s, ARRAY_IDLE);
		s.record.copies[1].state = state;
		s.view.wall_s = 7;
		next_job(&s, LANE_ARRAY);
		CHECK_INT(s.effects.record.copies[1].state, COPY_STALE);
		CHECK_INT(s.effects.record.copies[1].stale_s, state == COPY_CURRENT ? 7 : 0);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, a_rewritten_copy_is_compared)
{
	for (int is_rewritten = 0; is_rewritten < 2; is_rewritten++) {
		struct scene s;

		set_scene(&s, "a");
		add_array(&s, ARRAY_IDLE);
		add_second_member(&s);
		s.record.copies[1].state = COPY_SYNCING;
		s.record.copies[1].needs_rewrite = is_rewritten;
		CHECK_INT(next_job(&s, LANE_ARRAY), JOB_FLUSH);
		end_job(&s, LANE_ARRAY, NULL, 0);
		next_job(&s, LANE_ARRAY);
		CHECK_INT(s.effects.record.copies[1].state, COPY_CURRENT);
		CHECK_INT(s.effects.record.is_comparing, is_rewritten);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, a_copy_that_keeps_failing_is_tried_less_often_with_each_error)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	s.record.replace_after_s = 600;
	s.record.copies[1].errors = 3;
	s.record.copies[1].unhealthy_s = 1;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_FLUSH);
	end_job(&s, LANE_ARRAY, NULL, 0);
	s.view.wall_s = 1800;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_NONE);
	s.view.wall_s++;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_CONNECT);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_repair_waits_a_minute_for_a_stale_copy)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	s.record.repair = "ext4";
	s.view.now_ms = 3600000; /* The minute does not count from the boot. */
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_FLUSH);
	end_job(&s, LANE_ARRAY, NULL, 0);
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_NONE);
	s.view.now_ms += 60000;
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_REPAIR);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_stale_copy_loses_its_time_before_it_is_overwritten)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	s.record.copies[1].stale_s = 7;
	s.facts.gates[s.facts.gate_count++] = (struct gate_facts){ 3, 5 };
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_NONE);
	s.record = s.effects.record;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_ARRANGE);
	arena_deinit(&s.arena);
}

TEST(replicated_step, the_export_for_the_own_array_lasts_as_long_as_its_gate)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_NONE); /* It has a loop device. */
	s.facts.exported_session = 4;
	s.view.address = "10.0.0.9";
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_NONE);
	s.facts.gate_count = 0;
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_EXPORT);
	arena_deinit(&s.arena);
}

TEST(replicated_step, no_writer_waits_for_a_machine_that_shuts_down)
{
	for (int shuts_down = 0; shuts_down < 2; shuts_down++) {
		struct scene holder, writer;

		set_scene(&holder, "a");
		holder.record.copies[1].state = COPY_CURRENT;
		holder.record.copies[1].served_session = 0;
		holder.view.node = "b";
		holder.view.address = "10.0.0.2";
		holder.view.is_shutting_down = shuts_down;
		CHECK_INT(next_job(&holder, LANE_EXPORT), shuts_down ? JOB_NONE : JOB_EXPORT);
		set_scene(&writer, "a");
		writer.record = holder.effects.record;
		writer.facts = (struct volume_facts){ .gate_count = 1, .gates = { { 3, 4 } } };
		next_job(&writer, LANE_ARRAY);
		CHECK_INT(writer.effects.record.copies[1].state,
			  shuts_down ? COPY_STALE : COPY_CURRENT);
		arena_deinit(&holder.arena);
		arena_deinit(&writer.arena);
	}
}

TEST(replicated_step, a_repair_runs_once_and_mounts_wait_for_it)
{
	struct scene s;

	set_scene(&s, "a");
	add_array(&s, ARRAY_IDLE);
	add_second_member(&s);
	s.record.repair = "ext4";
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_NONE);
	end_job(&s, LANE_ARRAY, NULL, 0);
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_REPAIR);
	end_job(&s, LANE_MOUNT, "bad", 0);
	s.view.now_ms += 60000;
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_NONE);
	CHECK_STR(s.effects.record.repair_result, REPAIR_FAILED "bad");
	CHECK(!volume_request_mount(&s.memory, &s.record, JOB_STAGE));
	CHECK(volume_request_mount(&s.memory, &s.effects.record, JOB_STAGE));
	arena_deinit(&s.arena);
}

/* ---- data maps ---- */

static void add_flushed_array(struct scene *s)
{
	set_scene(s, "a");
	add_array(s, ARRAY_IDLE);
	s->record.counter = 5;
	s->memory = (struct volume_memory){ .taken_epoch = 3,
					    .flushed = { 1, { 4 } },
					    .flushed_slots = 2 };
}

TEST(replicated_step, a_map_is_requested_only_while_the_bitmap_keeps_all_writes)
{
	static const struct {
		enum array_state array;
		int64_t slots, number, request, expected;
	} cases[] = {
		{ ARRAY_IDLE, 2, 2, 0, 6 },
		{ ARRAY_IDLE, 1, 2, 0, 0 }, /* The copy has no slot yet. */
		{ ARRAY_RESYNCING, 2, 2, 0, 0 },
		{ ARRAY_IDLE, 2, 2, 4, 4 },
		{ ARRAY_IDLE, 2, 5, 4, 6 }, /* The request is older than the copy. */
		{ ARRAY_IDLE, 2, 1, 2, 6 }, /* It is older than the array. */
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		add_flushed_array(&s);
		s.facts.array = cases[i].array;
		s.facts.slots = cases[i].slots;
		s.record.map_request = cases[i].request;
		s.record.copies[1].number = cases[i].number;
		s.record.copies[1].is_empty = true;
		CHECK(next_job(&s, LANE_ARRAY) != JOB_CONNECT);
		CHECK_INT(s.effects.record.map_request, cases[i].expected);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, a_new_copy_joins_without_a_map_before_the_controller_gives_it_up)
{
	struct scene s;

	add_flushed_array(&s);
	s.record.replace_after_s = 600;
	s.record.copies[1].is_empty = true;
	next_job(&s, LANE_ARRAY);
	s.record = s.effects.record;
	s.view.now_ms += 299000;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_NONE);
	s.view.now_ms += 1000;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_CONNECT);
	arena_deinit(&s.arena);
}

/* ---- filling and snapshots ---- */

static void add_source(struct scene *s)
{
	add_flushed_array(s);
	s->record.source = "other";
	s->view.may_read_source = true;
}

TEST(replicated_step, a_volume_is_filled_once_and_mounted_only_without_a_source)
{
	struct scene s;

	add_source(&s);
	s.facts.array = ARRAY_RESYNCING;
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_NONE);
	s.facts.array = ARRAY_IDLE;
	s.view.may_read_source = false;
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_NONE);
	s.view.may_read_source = true;
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_FILL);
	end_job(&s, LANE_MOUNT, "the snapshot is lost", 1000);
	s.view.now_ms += 1000;
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_FILL);
	CHECK_INT(s.effects.record.filled_s, 0);
	end_job(&s, LANE_MOUNT, NULL, 2000);
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_NONE);
	CHECK_INT(s.effects.record.filled_s, 2000);
	s.record = s.effects.record;
	s.memory.filled_epoch = 0;
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_NONE);
	CHECK(!volume_request_mount(&s.memory, &s.record, JOB_STAGE));
	s.record.source = "";
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_NONE);
	CHECK(volume_request_mount(&s.memory, &s.record, JOB_STAGE));
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_fill_does_not_count_after_its_array_has_failed)
{
	struct scene s;

	add_source(&s);
	CHECK_INT(next_job(&s, LANE_MOUNT), JOB_FILL);
	end_job(&s, LANE_MOUNT, NULL, 2000);
	s.facts.gates[0].state = GATE_HOLDING;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_STOP);
	CHECK(s.effects.cancels[JOB_FILL]);
	CHECK_INT(s.effects.record.filled_s, 0);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_new_agent_fills_only_in_a_new_epoch)
{
	struct scene s;

	add_source(&s);
	s.memory.taken_epoch = 0;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_STOP);
	CHECK_INT(s.effects.jobs[LANE_MOUNT].type, JOB_NONE);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_volume_with_a_source_is_never_blank)
{
	struct scene s;

	set_scene(&s, "a");
	s.record.epoch = 0;
	s.record.writer = "";
	s.record.source = "other";
	s.view.may_write = true;
	next_job(&s, LANE_ARRAY);
	CHECK(s.effects.record.epoch > 0 && !s.effects.record.is_blank);
	arena_deinit(&s.arena);
}

TEST(replicated_step, a_suspended_volume_is_resumed_while_other_jobs_wait_for_it)
{
	struct scene s;

	add_flushed_array(&s);
	s.record.writer = "b";
	s.facts.is_top_outdated = s.view.is_busy[LANE_MOUNT] = s.view.is_busy[LANE_ARRAY] = true;
	CHECK_INT(next_job(&s, LANE_TOP), JOB_UPDATE_TOP);
	arena_deinit(&s.arena);
}

/* ---- differences and checksums ---- */

static void add_second_source(struct scene *s)
{
	s->record.copies[1].state = COPY_CURRENT;
	s->facts.gates[s->facts.gate_count++] =
		(struct gate_facts){ 3, 5, GATE_OPEN, MEMBER_IN_SYNC };
}

/* Runs steps for 12 s and stores their records. Only flushes end. Returns a set of job types. */
static unsigned run_steps(struct scene *s)
{
	unsigned started = 0;

	s->view.may_write = true;
	for (int i = 0; i < 6; i++, s->view.now_ms += 2000) {
		if (next_job(s, LANE_ARRAY) == JOB_FLUSH)
			end_job(s, LANE_ARRAY, NULL, 0);
		for (size_t lane = 0; lane < LANES; lane++)
			started |= 1u << s->effects.jobs[lane].type;
		s->record = s->effects.record;
	}
	return started;
}

static bool has_job(unsigned set, enum job_type type)
{
	return (set >> type & 1) != 0;
}

static void set_pair(struct scene *s, bool has_checksums)
{
	set_scene(s, "a");
	add_array(s, ARRAY_IDLE);
	add_second_source(s);
	s->facts.gates[0].has_checksums = s->facts.gates[1].has_checksums = has_checksums;
}

TEST(replicated_checksums, a_stale_copy_is_overwritten_only_by_an_undisputed_and_verified_one)
{
	static const struct {
		bool differs, is_recalculating, are_new, joins;
	} cases[] = {
		{ false, false, false, true },
		{ true, false, false, false },
		{ false, true, false, false },
		{ false, true, true, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		set_scene(&s, "a");
		add_array(&s, ARRAY_IDLE);
		s.record.differing_bytes = cases[i].differs;
		s.record.copies[1].stale_s = 1;
		s.facts.gates[0].is_recalculating = cases[i].is_recalculating;
		s.memory.checksums.added_session = cases[i].are_new ? 4 : 0;
		if (has_job(run_steps(&s), JOB_CONNECT) != cases[i].joins)
			test_fail(__FILE__, __LINE__, "case %zu", i);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_checksums, copies_that_differ_are_neither_repaired_nor_made_equal)
{
	for (int differs = 0; differs < 2; differs++) {
		unsigned started;
		struct scene s;

		set_pair(&s, true);
		s.facts.array = ARRAY_RESYNCING;
		s.facts.awaits_scan = true;
		s.record.repair = "ext4";
		s.record.differing_bytes = differs;
		started = run_steps(&s);
		CHECK_INT(has_job(started, JOB_REPAIR), !differs);
		CHECK_INT(has_job(started, JOB_SCAN), !differs);
		CHECK_INT(s.record.repair[0] == '\0', differs);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_checksums, are_added_to_one_member_at_a_time_and_only_beside_another)
{
	enum { NOTHING, OTHER_IS_STALE, OTHER_RETIRES, OTHER_IS_BUSY, RESYNC, OBSTACLES };

	for (int obstacle = NOTHING; obstacle < OBSTACLES; obstacle++) {
		struct scene s;

		set_pair(&s, false);
		if (obstacle == OTHER_IS_STALE)
			s.facts.gates[1].member = MEMBER_SYNCING;
		s.record.copies[1].is_retiring = obstacle == OTHER_RETIRES;
		s.facts.gates[1].is_recalculating = obstacle == OTHER_IS_BUSY;
		s.facts.array = obstacle == RESYNC ? ARRAY_RESYNCING : ARRAY_IDLE;
		CHECK_INT(has_job(run_steps(&s), JOB_ADD_CHECKSUMS), obstacle == NOTHING);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_checksums, a_node_that_offers_none_stops_neither_the_other_copy_nor_a_comparison)
{
	struct scene s;

	set_pair(&s, false);
	s.record.is_comparing = true;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_FLUSH);
	end_job(&s, LANE_ARRAY, NULL, 0);
	for (int attempt = 0; attempt < 4; attempt++, s.view.now_ms += 10000) {
		CHECK_INT(next_job(&s, LANE_ARRAY), JOB_ADD_CHECKSUMS);
		CHECK_INT(s.effects.jobs[LANE_ARRAY].session, 5 - attempt % 2);
		CHECK_INT(s.effects.jobs[LANE_COMPARE].type, JOB_NONE);
		end_job(&s, LANE_ARRAY, "refused", 0);
		CHECK_INT(next_job(&s, LANE_COMPARE), JOB_COMPARE);
		CHECK_STR(s.effects.record.writer_problem, "");
	}
	next_job(&s, LANE_ARRAY);
	end_job(&s, LANE_ARRAY, NULL, 0);
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_FLUSH); /* It writes the mark. */
	arena_deinit(&s.arena);
}

TEST(replicated_checksums, their_connection_ends_with_that_of_the_data)
{
	struct scene s;

	set_pair(&s, true);
	CHECK_INT(next_job(&s, LANE_ABORT), JOB_NONE);
	s.facts.gates[1].is_half_connected = true;
	CHECK_INT(next_job(&s, LANE_ABORT), JOB_ABORT);
	CHECK(s.effects.jobs[LANE_ABORT].members.count == 1 &&
	      s.effects.jobs[LANE_ABORT].members.items[0] == 5);
	arena_deinit(&s.arena);
}

TEST(replicated_checksums, an_older_export_gets_them_without_a_new_session)
{
	struct scene s;

	set_scene(&s, "b");
	s.facts.exported_session = 4;
	CHECK_INT(next_job(&s, LANE_STORAGE), JOB_PREPARE);
	CHECK_INT(s.effects.jobs[LANE_EXPORT].type, JOB_NONE);
	end_job(&s, LANE_STORAGE, NULL, SIZE);
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_EXPORT_CHECKSUMS);
	CHECK(s.effects.jobs[LANE_EXPORT].address.len > 0);
	s.facts.exports_checksums = true;
	CHECK_INT(next_job(&s, LANE_EXPORT), JOB_NONE);
	arena_deinit(&s.arena);
}

TEST(replicated_checksums, a_new_bad_read_is_reported_and_causes_one_comparison)
{
	struct scene s;

	set_pair(&s, true);
	s.view.wall_s = 7;
	s.facts.gates[1].bad_reads = 3;
	CHECK(!has_job(run_steps(&s), JOB_COMPARE));
	CHECK(s.record.copies[0].has_checksums && s.record.copies[1].damaged_s == 0);
	s.facts.gates[1].bad_reads++;
	CHECK(has_job(run_steps(&s), JOB_COMPARE));
	CHECK(s.record.copies[0].damaged_s == 0 && s.record.copies[1].damaged_s == 7);
	s.facts.gates[0].bad_reads++;
	end_job(&s, LANE_COMPARE, NULL, 0);
	CHECK(!has_job(run_steps(&s), JOB_COMPARE));
	CHECK(!s.record.is_comparing && s.record.copies[0].damaged_s == 7);
	arena_deinit(&s.arena);
}

TEST(replicated_checksums, a_master_that_drops_the_report_gets_it_only_now_and_then)
{
	int reports = 0;
	struct scene s;

	set_pair(&s, true);
	run_steps(&s);
	s.record.copies[0].has_checksums = false;
	for (int step = 0; step < 100; step++, s.view.now_ms += 100) {
		next_job(&s, LANE_ARRAY);
		reports += s.effects.record.copies[0].has_checksums;
	}
	CHECK_INT(reports, 2);
	arena_deinit(&s.arena);
}

TEST(replicated_checksums, an_assembly_waits_five_seconds_for_a_recalculation)
{
	struct scene s;

	set_scene(&s, "a");
	s.facts = (struct volume_facts){ .gate_count = 1,
					 .gates = { { 3, 4, .is_recalculating = true } } };
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_NONE);
	s.view.now_ms += 4999;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_NONE);
	s.view.now_ms++;
	CHECK_INT(next_job(&s, LANE_ARRAY), JOB_ASSEMBLE);
	arena_deinit(&s.arena);
}

TEST(replicated_checksums, a_last_copy_that_fails_in_a_recalculation_starts_without_them)
{
	for (int is_connected = 0; is_connected < 2; is_connected++) {
		struct scene s;

		set_scene(&s, "a");
		add_array(&s, ARRAY_IDLE);
		s.facts.gates[0] = (struct gate_facts){ 3,
							4,
							GATE_HOLDING,
							MEMBER_IN_SYNC,
							.is_connected = is_connected,
							.is_recalculating = true };
		CHECK_INT(next_job(&s, LANE_ARRAY), JOB_STOP);
		s.facts = (struct volume_facts){ .exported_session = 4, .exports_checksums = true };
		s.memory.writer = WRITER_WORKING;
		s.memory.taken_epoch = 3;
		CHECK_INT(next_job(&s, LANE_ARRAY), JOB_CONNECT);
		CHECK_INT(s.effects.jobs[LANE_ARRAY].skips_checksums, is_connected);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, a_loop_device_of_an_earlier_agent_is_renewed_while_all_copies_work)
{
	enum { NOTHING, OTHER_IS_STALE, COPIES_DIFFER, MADE_BY_THIS_AGENT, OBSTACLES };

	for (int obstacle = NOTHING; obstacle < OBSTACLES; obstacle++) {
		struct scene s;

		set_scene(&s, "a");
		add_array(&s, ARRAY_IDLE);
		if (obstacle != OTHER_IS_STALE)
			add_second_source(&s);
		s.record.differing_bytes = obstacle == COPIES_DIFFER;
		s.memory.own_session = obstacle == MADE_BY_THIS_AGENT ? 4 : 0;
		s.facts.gates[0].is_loop = true;
		next_job(&s, LANE_ARRAY);
		CHECK_INT(s.effects.record.own_connection, CONNECTION_LOOP);
		CHECK_INT(s.effects.record.copies[0].state,
			  obstacle == NOTHING ? COPY_STALE : COPY_CURRENT);
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, after_a_restore_no_member_joins_or_leaves_before_the_stamps_are_compared)
{
	enum { RETURNS, FAILS, IS_UNRECORDED, WAS_DROPPED, CASES };

	for (int b = 0; b < CASES; b++) {
		struct scene s;

		set_scene(&s, "a");
		add_array(&s, ARRAY_IDLE);
		s.view.is_in_use = s.facts.is_write_pending = true;
		CHECK_INT(next_job(&s, LANE_ARRAY), JOB_FLUSH);
		end_job(&s, LANE_ARRAY, NULL, 0);
		replicated_mark_restored(&s.record, 100);
		if (b != RETURNS) {
			s.record.copies[1].state = COPY_CURRENT;
			s.facts.gates[s.facts.gate_count++] =
				(struct gate_facts){ 3, b == IS_UNRECORDED ? 9 : 5,
						     b == FAILS         ? GATE_HOLDING
						     : b == WAS_DROPPED ? GATE_FAILING
									: GATE_OPEN,
						     MEMBER_IN_SYNC };
		}
		CHECK_INT(next_job(&s, LANE_ARRAY), b >= IS_UNRECORDED ? JOB_STOP : JOB_NONE);
		CHECK_INT(s.effects.kills_pods, b >= IS_UNRECORDED);
		CHECK_INT(s.effects.record.copies[1].state, s.record.copies[1].state);
		CHECK_INT(s.effects.record.copies[1].session, 5);
		if (b == FAILS) {
			CHECK(!s.effects.marks_active && s.effects.failed_gates.count == 0);
			s.record.is_restored = false;
			next_job(&s, LANE_ARRAY);
			CHECK_INT(s.effects.record.copies[1].state, COPY_STALE);
		}
		arena_deinit(&s.arena);
	}
}

TEST(replicated_step, after_a_restore_a_node_reports_its_stamp_and_starts_no_array)
{
	struct scene s;

	set_scene(&s, "");
	s.record.wanted_writer = "a";
	s.view.may_write = true;
	for (int64_t stamp = 7; stamp < 9; stamp++) {
		replicated_mark_restored(&s.record, 100);
		if (next_job(&s, LANE_STORAGE) == JOB_PREPARE)
			end_job(&s, LANE_STORAGE, NULL, SIZE);
		CHECK_INT(next_job(&s, LANE_STORAGE), JOB_STAMP);
		end_job(&s, LANE_STORAGE, NULL, stamp);
		CHECK_INT(next_job(&s, LANE_STORAGE), JOB_NONE);
		CHECK_INT(s.effects.record.copies[0].stamp, stamp);
		CHECK_STR(s.effects.record.writer, "");
		s.record.is_restored = false;
		next_job(&s, LANE_STORAGE);
		CHECK_STR(s.effects.record.writer, "a");
	}
	arena_deinit(&s.arena);
}
