/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reboots and restarts of the machines m1, a master and node, and n2, a node; and the window. Only the
 * stored messages last from one step to the next.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/input/time_window.h"
#include "api/server/orders/orders.h"
#include "health/finding.h"
#include "master/rollout/examiner.h"
#include "master/rollout/formats.h"
#include "master/rollout/readiness.h"
#include "master/rollout/step.h"
#include "tests/lib/test.h"

#define REBOOT_STATE(name) TRIPOD__V1__REBOOT_PLAN__STATE__##name
#define REBOOT_STAGE(name) TRIPOD__V1__REBOOT_MACHINE__STAGE__##name
#define POD_OF(kind)                                                                               \
	"{metadata: {namespace: ns, name: p, ownerReferences: [{controller: true, name: web, "     \
	"uid: " kind ", kind: " kind "}]}}"

static struct arena arena;
static Tripod__V1__RebootMachine m1 = TRIPOD__V1__REBOOT_MACHINE__INIT,
				 n2 = TRIPOD__V1__REBOOT_MACHINE__INIT;
static Tripod__V1__RebootRequest request = TRIPOD__V1__REBOOT_REQUEST__INIT;
static Tripod__V1__RebootPlan plan = TRIPOD__V1__REBOOT_PLAN__INIT;
static Tripod__V1__Orders orders = TRIPOD__V1__ORDERS__INIT;
static struct rollout_sight sights[2];
static struct rollout_readiness workload;
static struct rollout_finding findings[] = { { "Disk", "its disk fills" },
					     { "Network", "its pods reach no others" } };
static struct rollout_examination examination = { findings, .streak = ROLLOUT_STREAK_MIN };

static struct rollout_readiness read_workload(void *data, const Tripod__V1__RolloutWorkload *w)
{
	return workload;
}

static struct rollout_facts view = { sights, .ready_members = 3, .node = { "boot-1" },
				     .examination = &examination, .read_readiness = read_workload };
static struct rollout_effects effects;

static struct value parse_yaml(const char *text)
{
	struct value v;

	CHECK_OK(yaml_parse(&arena, BYTES_STR(text), &v));
	json_numbers(&v);
	return v;
}

static void run_step(void)
{
	struct rollout r = rollout_decode(&arena, &plan.base);

	view.first_id += 10;
	effects = rollout_step(&arena, &view, &r, &orders);
	if (r.progress != plan.progress)
		view.waited_ms = 0;
	rollout_encode(&arena, &r, &plan.base);
}

/* Returns the number of evictions. */
static size_t settle_plan(void)
{
	for (int i = 0; i < 12; i++)
		run_step();
	return value_count(&effects.evictions);
}

static void wait_seconds(uint64_t seconds)
{
	view.waited_ms = seconds * 1000;
	settle_plan();
}

static void send_request(bool (*change)(struct rollout *r))
{
	struct rollout r = rollout_decode(&arena, &plan.base);

	CHECK(change(&r));
	rollout_encode(&arena, &r, &plan.base);
	wait_seconds(0);
}

static const char *find_cordoned(void)
{
	const struct rollout r = rollout_decode(&arena, &plan.base);

	return rollout_node_to_cordon(&r);
}

static void answer_orders(Tripod__V1__Order__State state)
{
	Tripod__V1__OrderProgress progress = TRIPOD__V1__ORDER_PROGRESS__INIT;

	CHECK(orders.n_order > 0);
	progress.boot_id = (char *)view.node.boot_id;
	for (size_t i = 0; i < orders.n_order; i++) {
		orders.order[i]->state = state;
		orders.order[i]->message = (char *)view.node.boot_id;
		orders.order[i]->progress = arena_dup(&arena, &progress, sizeof(progress));
	}
	settle_plan();
}

static void start_plan(void)
{
	static Tripod__V1__RebootMachine *machines[] = { &m1, &n2 };

	m1.node = m1.member = (char *)"m1";
	n2.node = (char *)"n2";
	request.timeout_s = 600;
	plan.request = &request;
	plan.machine = machines;
	plan.n_machine = 2;
	plan.state = REBOOT_STATE(RUNNING);
	settle_plan();
}

static void order_reboot(void)
{
	view.node.is_cordoned = true;
	start_plan();
	answer_orders(ORDER(DONE));
	CHECK_INT(orders.n_order, 1);
	CHECK_STR(orders.order[0]->argument, "end boot-1");
}

TEST(reboots, a_node_is_cordoned_and_drained_first)
{
	view.node.pods = parse_yaml(
		"[" POD_OF("Job") ", " POD_OF("DaemonSet") ", {status: {phase: Failed}}]");
	start_plan();
	answer_orders(ORDER(DONE));
	CHECK_STR(find_cordoned(), "m1");
	CHECK_INT(settle_plan(), 0);
	view.node.is_cordoned = true;
	CHECK_INT(settle_plan(), 1);
	CHECK_INT(orders.n_order, 0);
	view.waited_ms = 600000;
	CHECK_INT(settle_plan(), 0);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(find_cordoned(), "");
	CHECK_STR(orders.owner, "");
}

TEST(reboots, the_next_machine_waits_for_node_and_store)
{
	order_reboot();
	answer_orders(ORDER(DONE));
	CHECK_STR(plan.message, "m1: it is not ready");
	view.node = (struct rollout_node){ "boot-2" };
	settle_plan();
	CHECK(m1.stage == REBOOT_STAGE(RETURNING) && orders.order[0]->member);
	answer_orders(ORDER(DONE));
	CHECK_STR(find_cordoned(), "n2");
	sights[0].node = DAEMON_DOWN;
	settle_plan();
	CHECK_STR(plan.message, "n2: m1 is not ready");
	sights[0].node = DAEMON_REMOVED;
	settle_plan();
	CHECK_STR(plan.message, "n2: it is not cordoned yet");
}

TEST(reboots, a_node_that_is_deleted_during_its_reboot_stops_the_plan)
{
	order_reboot();
	answer_orders(ORDER(TAKEN));
	sights[0].node = DAEMON_REMOVED;
	settle_plan();
	CHECK_STR(plan.message, "m1: it has not returned");
	answer_orders(ORDER(DONE));
	view.waited_ms = 600000;
	settle_plan();
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(plan.message, "m1: it is not ready");
}

TEST(reboots, a_machine_that_is_removed_before_its_reboot_is_skipped)
{
	start_plan();
	sights[0].member = DAEMON_REMOVED;
	answer_orders(ORDER(DONE));
	CHECK_INT(m1.stage, REBOOT_STAGE(SKIPPED));
	CHECK_STR(find_cordoned(), "n2");
}

TEST(reboots, a_master_with_another_boot_id_than_its_node_has_not_rebooted)
{
	order_reboot();
	view.node.boot_id = "boot-2";
	answer_orders(ORDER(DONE));
	orders.order[0]->state = ORDER(DONE);
	orders.order[0]->message = (char *)"elsewhere";
	examination.count = 1;
	settle_plan();
	CHECK_STR(plan.message, "m1: it has a new finding: its disk fills");
	examination.count = 0;
	settle_plan();
	CHECK_INT(m1.stage, REBOOT_STAGE(SKIPPED));
	CHECK_STR(m1.message, "it has rebooted, but master m1 is on another machine");
}

TEST(reboots, a_lost_member_withdraws_an_order_that_is_not_taken)
{
	order_reboot();
	view.obstacle = "w is down";
	settle_plan();
	CHECK_INT(orders.n_order, 0);
	CHECK_STR(plan.message, "m1: w is down");
}

TEST(reboots, a_flapping_node_stops_them)
{
	order_reboot();
	for (int i = 0; i < 20; i++) {
		sights[0].node = i % 2 == 0 ? DAEMON_DOWN : DAEMON_UP;
		settle_plan();
	}
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(orders.owner, "");
}

TEST(orders, only_the_progress_counts_and_not_the_message)
{
	Tripod__V1__OrderProgress none = TRIPOD__V1__ORDER_PROGRESS__INIT, first = none;
	Tripod__V1__Order o = TRIPOD__V1__ORDER__INIT;

	o.action = ACTION(INSTALL);
	first.trial = 1;
	CHECK(order_take_report(&o, ORDER(TAKEN), (char *)"on trial 7", &none));
	CHECK_INT(order_progress(&o).trial, 0);
	CHECK(order_take_report(&o, ORDER(TAKEN), o.message, &first));
	CHECK_INT(order_progress(&o).trial, 1);
	CHECK(order_take_report(&o, ORDER(TAKEN), (char *)"restarting", NULL));
	CHECK_INT(order_progress(&o).trial, 0);
	o.action = ACTION(RESTART);
	CHECK_INT(order_progress(&o).step, ORDER_STEP(NONE));
}

TEST(orders, a_flood_of_reports_causes_few_writes)
{
	Tripod__V1__Order o = TRIPOD__V1__ORDER__INIT;
	int writes = 0;

	for (int i = 0; i < 2000; i++) {
		writes += order_take_report(&o, ORDER(TAKEN), arena_printf(&arena, "%d", i), NULL);
		CHECK(!order_take_report(&o, ORDER(TAKEN), o.message, NULL));
		CHECK(!order_take_report(&o, ORDER(GIVEN), o.message, NULL));
	}
	CHECK_INT(writes, 500);
	CHECK(order_take_report(&o, ORDER(FAILED), (char *)"no space", NULL));
	CHECK_STR(o.message, "no space");
}

TEST(reboots, a_drain_awaits_the_end_of_a_grace_period_that_it_has_cut)
{
	view.node.pods = parse_yaml("[{metadata: {name: p, deletionGracePeriodSeconds: 1800}}]");
	view.node.is_cordoned = true;
	start_plan();
	request.timeout_s = 1800;
	request.force = true;
	answer_orders(ORDER(DONE));
	view.waited_ms = 2099000;
	CHECK_INT(settle_plan(), 1);
	CHECK_INT(plan.state, REBOOT_STATE(RUNNING));
	view.waited_ms = 2100000;
	settle_plan();
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
}

TEST(reboots, no_grace_period_outlasts_the_drain)
{
	static const struct {
		const char *pod;
		uint32_t timeout_s;
		int64_t grace_s; /* 0: its own. -1: it gets no eviction. */
	} cases[] = {
		{ "spec: {terminationGracePeriodSeconds: 1800}", 10, 0 },
		{ "spec: {terminationGracePeriodSeconds: 99999999}", 1800, 1800 },
		{ "spec: {terminationGracePeriodSeconds: 3600}", 7200, 0 },
		{ "metadata: {deletionTimestamp: t, deletionGracePeriodSeconds: 99999999}", 7200,
		  7200 },
		{ "metadata: {deletionTimestamp: t, deletionGracePeriodSeconds: 1800}, spec: "
		  "{terminationGracePeriodSeconds: 9999}",
		  1800, -1 },
	};

	view.node.is_cordoned = true;
	request.force = true;
	view.node.pods = parse_yaml("[{}]");
	start_plan();
	answer_orders(ORDER(DONE));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		view.node.pods = parse_yaml(arena_printf(&arena, "[{%s}]", cases[i].pod));
		request.timeout_s = cases[i].timeout_s;
		CHECK_INT(settle_plan(), cases[i].grace_s >= 0);
		CHECK_INT(value_integer(value_path(value_at(&effects.evictions, 0),
						   "deleteOptions.gracePeriodSeconds")),
			  max(cases[i].grace_s, INT64_C(0)));
	}
}

TEST(reboots, a_machine_that_does_not_return_stops_them_and_stays_cordoned)
{
	order_reboot();
	answer_orders(ORDER(TAKEN));
	view.waited_ms = 600000;
	settle_plan();
	CHECK(plan.state == REBOOT_STATE(STOPPED) && orders.n_order == 0);
	CHECK_STR(find_cordoned(), "m1");
}

TEST(reboots, cancel_waits_for_a_rebooting_machine)
{
	order_reboot();
	answer_orders(ORDER(TAKEN));
	send_request(rollout_cancel);
	CHECK_STR(orders.owner, "a reboot");
	view.node.boot_id = "boot-2";
	answer_orders(ORDER(DONE));
	answer_orders(ORDER(DONE));
	CHECK(plan.state == REBOOT_STATE(CANCELED) && n2.stage == REBOOT_STAGE(PENDING));
}

TEST(reboots, a_closed_window_gives_up_a_drain)
{
	plan.of_window = view.is_window_open = true;
	start_plan();
	answer_orders(ORDER(DONE));
	view.is_window_open = false;
	settle_plan();
	CHECK_INT(plan.state, REBOOT_STATE(CANCELED));
	CHECK_STR(find_cordoned(), "");
}

TEST(reboots, orders_of_an_upgrade_are_left_alone)
{
	orders.owner = (char *)"an upgrade";
	view.waited_ms = 600000;
	start_plan();
	CHECK_STR(plan.message, "the machines are busy with an upgrade");
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(orders.owner, "an upgrade");
}

TEST(reboots, silent_machines_are_skipped)
{
	start_plan();
	view.node_grace_ms = 3600000;
	wait_seconds(3659);
	CHECK_INT(orders.n_order, 2);
	wait_seconds(3660);
	CHECK(plan.state == REBOOT_STATE(COMPLETE) && n2.stage == REBOOT_STAGE(SKIPPED));
}

TEST(reboots, a_pod_without_a_controller_needs_force)
{
	view.node.pods = parse_yaml("[{metadata: {name: p}}]");
	view.node.is_cordoned = true;
	start_plan();
	answer_orders(ORDER(DONE));
	CHECK_INT(m1.stage, REBOOT_STAGE(PENDING));
	request.force = true;
	CHECK_INT(settle_plan(), 1);
}

TEST(reboots, volumes_hold_up_the_nodes_that_they_need)
{
	static const struct {
		const char *status;
		bool holds;
	} cases[] = {
		{ "copies: [{node: m1, state: Current}, {node: b, state: Current}]", false },
		{ "copies: [{node: m1, state: Current}, {node: b, state: Syncing}]", true },
		{ "copies: [{node: m1, state: Current}, {node: b, state: Current, away: true}]",
		  true },
		{ "copies: [{node: m1, state: Current}], phase: Degraded", true },
		{ "copies: [{node: b, state: Current}], phase: Degraded", false },
		{ "copies: [{node: m1, state: Stale}], phase: Deleting", false },
		{ "copies: [{node: m1, state: Current}, {node: b, state: Current}], phase: "
		  "Degraded, writerProblem: x",
		  false },
		{ "copies: [{node: m1, state: Stale}], phase: Kept", false },
		{ "copies: [{node: m1, state: Current}, {node: b, state: Current, bytes: -1}]",
		  true },
		{ "copies: [{node: m1, state: Current}], phase: Degraded, writerProblem: x", true },
		{ "copies: [{node: m1, state: Current}, {node: b, state: Current}], "
		  "phase: Degraded, writerProblem: x, differingBytes: 1",
		  true },
		{ "copies: [{node: b, state: Syncing}], writer: m1, wantedWriter: m1", true },
		{ "writer: m1, wantedWriter: b", true },
		{ "writer: m1, wantedWriter: m1", false },
	};

	order_reboot();
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		view.node.volumes =
			parse_yaml(arena_printf(&arena, "[{status: {%s}}]", cases[i].status));
		settle_plan();
		CHECK_INT(orders.n_order, !cases[i].holds);
	}
}

TEST(reboots, windows)
{
	static const char *const invalid[] = { "",
					       "Sat",
					       "2-5",
					       "02:00-02:00",
					       "02:60-05:00",
					       "24:00-01:00",
					       "02:00-24:01",
					       "Sat, 02:00-05:00",
					       "Sat- 02:00-05:00",
					       "02:00-05:00x",
					       "02:00-05:00 ../x",
					       "02:00-05:00 " };
	static const struct {
		const char *text;
		int minute; /* From Friday, 2027-01-01 00:00 UTC. */
		bool is_open;
	} cases[] = {
		{ "02:00-05:00", 119, false },
		{ "2:00-05:00", 120, true },
		{ "02:00-05:00 UTC", 300, false },
		{ "Fri 22:00-04:00", 60, false },
		{ "FRI 22:00-04:00", 25 * 60, true },
		{ "Sat-Mon 00:00-24:00", 1439, false },
		{ "Wed,Sat-Mon 00:00-24:00", 2 * 1440, true },
		{ "Sat 00:00-01:00 Europe/Berlin", 23 * 60, true },
		{ "00:00-01:00 Europe/Berlin", 181 * 1440 - 120, true },
	};
	struct time_window w;

	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
		CHECK(!time_window_parse(invalid[i], &w));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		CHECK(time_window_parse(cases[i].text, &w));
		CHECK_INT(time_window_contains(&w, 1798761600 + cases[i].minute * 60),
			  cases[i].is_open);
	}
}

/* ---- the gate ---- */

static void boot_first_machine(void)
{
	view.node.boot_id = "boot-2";
	answer_orders(ORDER(DONE));
	answer_orders(ORDER(DONE));
}

static void drain_one_pod(const char *pod)
{
	workload = (struct rollout_readiness){ .ready = 3, .wanted = 4 };
	view.node.pods = parse_yaml(arena_printf(&arena, "[%s]", pod));
	view.node.is_cordoned = true;
	start_plan();
	answer_orders(ORDER(DONE));
	workload.ready = 2;
	CHECK_INT(settle_plan(), 1);
	view.node.pods = value_list();
	settle_plan();
	boot_first_machine();
}

TEST(reboots, nothing_is_cordoned_before_the_first_examination)
{
	view.examination = NULL;
	start_plan();
	answer_orders(ORDER(DONE));
	CHECK_STR(effects.examine->name, "m1");
	CHECK_STR(find_cordoned(), "");
	wait_seconds(600 + 120);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(plan.message, "m1: the check of its health has not ended");
}

TEST(reboots, a_new_finding_stops_them_until_it_is_gone)
{
	examination.count = 1;
	order_reboot();
	examination.count = 2;
	boot_first_machine();
	CHECK(effects.examine == NULL);
	wait_seconds(599);
	CHECK(plan.state == REBOOT_STATE(RUNNING) && effects.examine != NULL);
	for (int attempt = 0; attempt < 2; attempt++) {
		wait_seconds(600);
		CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
		CHECK_STR(plan.message, "m1: it has a new finding: its pods reach no others");
		CHECK_STR(find_cordoned(), "m1");
		send_request(rollout_resume);
		boot_first_machine();
	}
	examination.count = 1;
	settle_plan();
	CHECK_INT(m1.stage, REBOOT_STAGE(REBOOTED));
	CHECK_STR(find_cordoned(), "n2");
}

/* One examination for each character: '.' is clean, 'x' has a finding, '?' a gap, and '!' both. */
static void examine_in_turn(const char *results)
{
	for (const char *r = results; *r != '\0'; r++) {
		struct rollout_examination latest = { findings, *r == 'x' || *r == '!' };

		CHECK(effects.examine != NULL);
		CHECK_STR(effects.examine->name, "m1");
		if (*r == '?' || *r == '!')
			latest.gap = "busy";
		examination = examiner_combine(&arena, view.examination, &latest);
		view.examination = &examination;
		wait_seconds(5);
	}
}

static void reach_gate(void)
{
	view.examination = NULL;
	boot_first_machine();
	wait_seconds(5);
}

static void check_passes_just_after(const char *results)
{
	order_reboot();
	reach_gate();
	examine_in_turn(results);
	CHECK_INT(m1.stage, REBOOT_STAGE(REBOOTED));
}

TEST(reboots, the_gate_needs_three_examinations_in_a_row)
{
	check_passes_just_after("..?...");
}

TEST(reboots, a_finding_must_stay_away_for_eight_examinations)
{
	check_passes_just_after("..x.......x..??......");
}

TEST(reboots, a_finding_that_comes_and_goes_stops_them)
{
	order_reboot();
	reach_gate();
	examine_in_turn(".x...xx...x.");
	CHECK_INT(examination.count, 1);
	wait_seconds(600);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(plan.message, "m1: it had a new finding, which may return: its disk fills");
}

TEST(reboots, a_finding_that_had_gone_before_the_change_is_new_after_it)
{
	view.examination = NULL;
	view.node.is_cordoned = true;
	start_plan();
	answer_orders(ORDER(DONE));
	examine_in_turn("!.");
	reach_gate();
	examine_in_turn("x");
	CHECK_STR(plan.message, "m1: it has a new finding: its disk fills");
}

TEST(reboots, an_examination_with_a_gap_counts_neither_before_nor_after)
{
	static const char message[] =
		"m1: its health cannot be checked (see --ignore-findings): busy";

	examination.gap = "busy";
	view.node.is_cordoned = true;
	start_plan();
	answer_orders(ORDER(DONE));
	CHECK_STR(plan.message, message);
	CHECK(m1.stage == REBOOT_STAGE(PENDING) && effects.examine != NULL);
	examination.gap = NULL;
	settle_plan();
	examination.gap = "busy";
	boot_first_machine();
	wait_seconds(600);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(plan.message, message);
}

TEST(reboots, what_the_drain_causes_is_no_new_finding)
{
	view.node.pods = parse_yaml("[" POD_OF("ReplicaSet") "]");
	view.node.is_cordoned = true;
	start_plan();
	answer_orders(ORDER(DONE));
	view.node.pods = value_list();
	view.examination = NULL;
	wait_seconds(600 + 300 + 119);
	CHECK(m1.stage == REBOOT_STAGE(DRAINING) && effects.examine != NULL);
	view.examination = &examination;
	examination.count = 1;
	settle_plan();
	examination.count = 2;
	boot_first_machine();
	CHECK_STR(plan.message, "m1: it has a new finding: its pods reach no others");
	examination.count = 1;
	settle_plan();
	CHECK_INT(m1.stage, REBOOT_STAGE(REBOOTED));
}

static void stop_at_a_finding(void)
{
	order_reboot();
	examination.count = 1;
	boot_first_machine();
	wait_seconds(600);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
}

TEST(reboots, a_second_drain_does_not_excuse_a_finding)
{
	stop_at_a_finding();
	view.node.pods = parse_yaml("[" POD_OF("ReplicaSet") "]");
	send_request(rollout_resume);
	CHECK_INT(settle_plan(), 1);
	view.node.pods = value_list();
	settle_plan();
	boot_first_machine();
	CHECK_STR(plan.message, "m1: it has a new finding: its disk fills");
}

TEST(reboots, a_resume_that_fails_keeps_the_cordon)
{
	stop_at_a_finding();
	view.obstacle = "w is down";
	send_request(rollout_resume);
	wait_seconds(600);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(find_cordoned(), "m1");
	send_request(rollout_cancel);
	CHECK_STR(find_cordoned(), "");
}

TEST(reboots, a_resume_before_the_return_keeps_the_cordon)
{
	order_reboot();
	answer_orders(ORDER(TAKEN));
	sights[0].node = DAEMON_DOWN;
	wait_seconds(600);
	send_request(rollout_resume);
	wait_seconds(600);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(find_cordoned(), "m1");
}

TEST(reboots, which_findings_count)
{
	static const struct rollout_machine m = { .name = "m", .member = "m", .node = "n" };
	static const struct {
		const char *where;
		enum check_id check;
		enum finding_level level;
		bool counts, is_gap;
	} cases[] = {
		{ "n", CHECK_PodsCutOff, FINDING_ERROR, true, false },
		{ FINDING_EVERY_NODE, CHECK_PodsCutOff, FINDING_ERROR, true, false },
		{ "other", CHECK_PodsCutOff, FINDING_ERROR, false, false },
		{ "m", CHECK_SafeMode, FINDING_ERROR, true, false },
		{ "n", CHECK_NodeCordoned, FINDING_WARNING, false, false },
		{ "n", CHECK_PodNetworkNotProbed, FINDING_SKIPPED, false, false },
		{ "n", CHECK_NodeNotExamined, FINDING_SKIPPED, true, false },
		{ "", CHECK_NodeNotExamined, FINDING_SKIPPED, false, true },
		{ "n", CHECK_TestPodFails, FINDING_ERROR, true, false },
		{ "n", CHECK_TestPodFails, FINDING_SKIPPED, false, true },
		{ "n", CHECK_APIRefuses, FINDING_ERROR, false, true },
		{ "other", CHECK_APIRefuses, FINDING_ERROR, false, false },
		{ "n", CHECK_NodeUnreachable, FINDING_ERROR, true, true },
		{ "other", CHECK_NodeUnreachable, FINDING_ERROR, false, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct rollout_examination result;
		struct findings all = { 0 };

		health_findings_add(
			&arena, &all,
			(struct finding){ cases[i].check, cases[i].level, cases[i].where, "text" });
		result = examiner_select(&arena, &all, &m);
		CHECK_INT(result.count, cases[i].counts);
		CHECK_INT(result.gap != NULL, cases[i].is_gap);
	}
}

TEST(reboots, cancel_does_not_wait_for_the_gate)
{
	examination.count = 0;
	drain_one_pod(POD_OF("ReplicaSet"));
	send_request(rollout_cancel);
	CHECK(plan.state == REBOOT_STATE(CANCELED) && m1.stage == REBOOT_STAGE(REBOOTED));
}

TEST(reboots, the_next_drain_waits_until_evicted_workloads_are_as_ready_as_before)
{
	drain_one_pod(POD_OF("ReplicaSet"));
	CHECK_STR(plan.message, "m1: ReplicaSet ns/web has 2 of its former 3 pods ready");
	CHECK_STR(find_cordoned(), "");
	wait_seconds(600);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	send_request(rollout_resume);
	CHECK_STR(find_cordoned(), "");
	workload.ready = 3;
	settle_plan();
	CHECK_STR(find_cordoned(), "n2");
}

TEST(reboots, a_workload_that_is_scaled_down_is_not_awaited)
{
	drain_one_pod(POD_OF("ReplicaSet"));
	workload.wanted = 2;
	settle_plan();
	CHECK_STR(find_cordoned(), "n2");
}

TEST(reboots, an_evicted_job_is_awaited)
{
	drain_one_pod(POD_OF("Job"));
	CHECK_STR(plan.message, "m1: Job ns/web has 2 of its former 3 pods ready");
}

TEST(reboots, a_pod_without_a_controller_is_not_awaited)
{
	request.force = true;
	drain_one_pod("{metadata: {name: p}}");
	CHECK_STR(find_cordoned(), "n2");
}

TEST(reboots, a_job_wants_pods_only_for_its_remaining_work)
{
	static const struct {
		const char *spec, *status;
		uint32_t wanted;
	} cases[] = {
		{ "", "", 4 },
		{ "", "succeeded: 1", 2 },
		{ "completions: 9", "succeeded: 1, failed: 7", 4 },
		{ "completions: 9", "succeeded: 6, failedIndexes: ''", 3 },
		{ "completions: 9", "succeeded: 10", 0 },
		{ "completions: 4", "failedIndexes: '0,1'", 2 },
		{ "suspend: true", "", 0 },
		{ "", "conditions: [{type: Failed, status: 'False'}]", 4 },
		{ "", "conditions: [{type: Failed, status: 'True'}]", 0 },
		{ "", "conditions: [{type: FailureTarget, status: 'True'}]", 0 },
		{ "", "conditions: [{type: Complete, status: 'True'}]", 0 },
		{ "", "conditions: [{type: SuccessCriteriaMet, status: 'True'}]", 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct value job = parse_yaml(arena_printf(
			&arena, "{spec: {parallelism: 4, %s}, status: {ready: 1, active: 2, %s}}",
			cases[i].spec, cases[i].status));

		CHECK_INT(readiness_of_job(&job).ready, 1);
		CHECK_INT(readiness_of_job(&job).wanted, cases[i].wanted);
	}
}

TEST(reboots, a_spent_budget_is_named_in_a_dry_run_and_in_the_drain)
{
	view.node.pods = parse_yaml("[" POD_OF("ReplicaSet") "]");
	view.node.budgets =
		parse_yaml("[{metadata: {namespace: ns, name: b}, spec: {selector: {}}}]");
	view.node.is_cordoned = true;
	request.dry_run = true;
	start_plan();
	answer_orders(ORDER(DONE));
	CHECK_STR(m1.message, "it would wait: the disruption budget ns/b allows no eviction");
	request.dry_run = false;
	m1.stage = REBOOT_STAGE(PENDING);
	start_plan();
	CHECK_STR(plan.message, "m1: the disruption budget ns/b allows no eviction");
}

TEST(reboots, a_dry_run_names_a_workload_that_would_be_down)
{
	workload = (struct rollout_readiness){ 1, 1 };
	view.node.pods = parse_yaml("[" POD_OF("Job") ", " POD_OF("StatefulSet") "]");
	request.dry_run = true;
	start_plan();
	answer_orders(ORDER(DONE));
	CHECK(plan.state == REBOOT_STATE(COMPLETE) && n2.stage == REBOOT_STAGE(LISTED));
	CHECK_STR(m1.message, "pods to evict: 2; StatefulSet ns/web has only one that is ready");
}

/* ---- stored turns that do not fit the stages ---- */

TEST(reboots, continue_without_a_stored_turn)
{
	order_reboot();
	answer_orders(ORDER(TAKEN));
	plan.turn = NULL;
	examination.count = 2; /* Nothing says that they are new. */
	settle_plan();
	CHECK(orders.n_order == 1 && orders.order[0]->state == ORDER(TAKEN));
	boot_first_machine();
	CHECK_STR(find_cordoned(), "n2");
}

TEST(reboots, a_stored_phase_counts_only_until_the_plan_makes_progress)
{
	drain_one_pod(POD_OF("ReplicaSet"));
	CHECK_INT(m1.stage, REBOOT_STAGE(RETURNING));
	plan.progress++;
	sights[0].node = DAEMON_DOWN;
	settle_plan();
	CHECK_STR(plan.message, "m1: it is not ready");
}

TEST(reboots, a_turn_that_has_ended_is_dropped)
{
	drain_one_pod(POD_OF("ReplicaSet"));
	m1.stage = REBOOT_STAGE(REBOOTED);
	n2.stage = REBOOT_STAGE(DRAINING);
	run_step();
	CHECK_STR(plan.turn->machine, "n2");
	CHECK_INT(plan.turn->n_workload, 0);
}

/* ---- restarts ---- */

static void ask_for_restarts(void)
{
	request.verb = REBOOT_VERB(RESTART);
	m1.stage = n2.stage = REBOOT_STAGE(RESTART_NEW);
	start_plan();
	CHECK_INT(orders.n_order, 3);
}

static void start_restarts(void)
{
	ask_for_restarts();
	answer_orders(ORDER(DONE));
}

static void check_only_order(const char *machine, const char *argument)
{
	CHECK_INT(orders.n_order, 1);
	CHECK_INT(orders.order[0]->action, ACTION(RESTART));
	CHECK_STR(orders.order[0]->machine, machine);
	CHECK_STR(orders.order[0]->argument, argument);
}

TEST(restarts, take_one_daemon_at_a_time_and_drain_nothing)
{
	view.node.pods = parse_yaml("[" POD_OF("Job") "]");
	start_restarts();
	CHECK_INT(settle_plan(), 0);
	CHECK_STR(find_cordoned(), "");
	answer_orders(ORDER(TAKEN));
	check_only_order("m1", "member");
	view.obstacle = "w is down";
	answer_orders(ORDER(DONE));
	check_only_order("m1", "agent");
	answer_orders(ORDER(DONE));
	check_only_order("n2", "agent");
	answer_orders(ORDER(DONE));
	CHECK_INT(plan.state, REBOOT_STATE(COMPLETE));
}

TEST(restarts, spare_the_daemons_without_pending_settings)
{
	request.only_required = true;
	ask_for_restarts();
	orders_find_open(&orders, "m1", true)->state = ORDER(NEEDLESS);
	orders_find_open(&orders, "n2", false)->state = ORDER(NEEDLESS);
	orders_find_open(&orders, "m1", false)->message = (char *)"kubeReserved";
	orders_find_open(&orders, "m1", false)->state = ORDER(DONE);
	settle_plan();
	check_only_order("m1", "agent");
	answer_orders(ORDER(DONE));
	CHECK(plan.state == REBOOT_STATE(COMPLETE) && n2.stage == REBOOT_STAGE(NEEDLESS));
	CHECK_STR(m1.message, "for kubeReserved");
}

TEST(restarts, no_master_restarts_while_a_member_is_down)
{
	start_restarts();
	view.obstacle = "w is down";
	settle_plan();
	CHECK_INT(orders.n_order, 0);
	CHECK_STR(plan.message, "m1: w is down");
}

TEST(restarts, a_daemon_that_does_not_return_stops_them_also_after_a_resume)
{
	start_restarts();
	answer_orders(ORDER(TAKEN));
	sights[0].member = DAEMON_DOWN;
	wait_seconds(600);
	CHECK_STR(plan.message, "m1: its store has not returned");
	CHECK_STR(orders.owner, "");
	send_request(rollout_resume);
	wait_seconds(10);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_INT(n2.stage, REBOOT_STAGE(RESTART_PENDING));
}

static void fail_first_restart(void)
{
	plan.turn = NULL;
	examination.count = 0;
	start_restarts();
	examination.count = 1;
	answer_orders(ORDER(DONE));
	answer_orders(ORDER(DONE));
	wait_seconds(599);
	CHECK_INT(orders.n_order, 0);
	wait_seconds(600);
	check_only_order("m1", "revert");
	CHECK(!orders.order[0]->member);
}

TEST(restarts, a_new_finding_reverts_the_agent_and_stops_them)
{
	static const struct {
		Tripod__V1__Order__State state;
		const char *report, *result;
		uint64_t waited_s;
	} cases[] = {
		{ ORDER(DONE), "reverted", "has returned to its earlier settings" },
		{ ORDER(NEEDLESS), "", "has no earlier settings to return to" },
		{ ORDER(FAILED), "no space", "keeps the new settings: no space" },
		{ ORDER(GIVEN), "", "has not returned to its earlier settings in time", 180 },
		{ ORDER(TAKEN), "", "has not returned to its earlier settings in time", 180 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fail_first_restart();
		wait_seconds(179);
		check_only_order("m1", "revert");
		orders.order[0]->state = cases[i].state;
		orders.order[0]->message = (char *)cases[i].report;
		wait_seconds(cases[i].waited_s);
		CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
		CHECK_STR(plan.message,
			  arena_printf(&arena,
				       "m1: it has a new finding: its disk fills; its agent %s",
				       cases[i].result));
		CHECK_INT(n2.stage, REBOOT_STAGE(RESTART_PENDING));
	}
}

TEST(restarts, an_agent_that_stays_unready_is_reverted)
{
	start_restarts();
	answer_orders(ORDER(DONE));
	sights[0].node = DAEMON_DOWN;
	answer_orders(ORDER(DONE));
	CHECK_INT(orders.n_order, 0);
	wait_seconds(600);
	check_only_order("m1", "revert");
}

TEST(restarts, neither_a_cancel_nor_a_lost_member_holds_up_the_way_back)
{
	fail_first_restart();
	view.obstacle = "w is down";
	send_request(rollout_cancel);
	check_only_order("m1", "revert");
	answer_orders(ORDER(DONE));
	CHECK_INT(plan.state, REBOOT_STATE(CANCELED));
}

TEST(restarts, a_new_finding_stops_them_also_if_nothing_is_pending_any_more)
{
	fail_first_restart();
	answer_orders(ORDER(DONE));
	send_request(rollout_resume);
	answer_orders(ORDER(NEEDLESS));
	wait_seconds(600);
	CHECK_INT(plan.state, REBOOT_STATE(STOPPED));
	CHECK_STR(plan.message, "m1: it has a new finding: its disk fills");
	send_request(rollout_resume);
	answer_orders(ORDER(NEEDLESS));
	examination.count = 0;
	settle_plan();
	check_only_order("n2", "agent");
}
