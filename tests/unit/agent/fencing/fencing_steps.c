/* SPDX-License-Identifier: Apache-2.0 */
/* The decisions of the guard and the agent about fencing, and the calls that follow from them. */
#include "agent/node/fencing/guard_step.h"
#include "agent/node/fencing/lease_call.h"
#include "api/machinery/tripod/fencing.h"
#include "tests/unit/tables.h"

#define FOUND(uid, at) (&(struct fencing_answer){ FENCING_FOUND, uid, at })
#define RESULT(r)      (&(struct fencing_answer){ .result = (r) })

TEST(fencing_steps, the_watchdog_is_fed_only_while_no_pod_is_overdue)
{
	static const struct {
		uint64_t now_ms;
		enum guard_processes processes;
		enum guard_volumes volumes;
		bool is_ending, unmounts;
		enum guard_action action;
	} cases[] = {
		{ 999, GUARD_RUNNING, GUARD_MOUNTED, false, false, GUARD_FEED },
		{ 1000, GUARD_RUNNING, GUARD_UNMOUNTED, false, false, GUARD_STARVE },
		{ 1000, GUARD_KILLED, GUARD_UNMOUNTED, false, false, GUARD_FEED },
		{ 1000, GUARD_KILLED, GUARD_MOUNTED, false, false, GUARD_STARVE },
		{ 1000, GUARD_GONE, GUARD_MOUNTED, false, true, GUARD_STARVE },
		{ 1000, GUARD_GONE, GUARD_WITH_AGENT, false, false, GUARD_STARVE },
		{ 1000, GUARD_GONE, GUARD_UNMOUNTING, false, false, GUARD_STARVE },
		{ 1000, GUARD_GONE, GUARD_UNMOUNTED, false, false, GUARD_FEED },
		{ 999, GUARD_RUNNING, GUARD_UNMOUNTED, true, false, GUARD_FEED },
		{ 999, GUARD_GONE, GUARD_UNMOUNTED, true, false, GUARD_EXIT },
		{ 999, GUARD_GONE, GUARD_MOUNTED, true, true, GUARD_FEED },
		{ 1000, GUARD_GONE, GUARD_UNMOUNTING, true, false, GUARD_STARVE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct guard_pass p = { .now_ms = cases[i].now_ms,
					.is_ending = cases[i].is_ending };
		bool unmounts =
			guard_add_pod(&p, 1000 | GUARD_FINAL, cases[i].processes, cases[i].volumes);

		if (unmounts != cases[i].unmounts || guard_decide(&p) != cases[i].action)
			test_fail(__FILE__, __LINE__, "case %zu", i);
	}
	CHECK_INT(guard_decide(&(struct guard_pass){ .now_ms = 1 }), GUARD_FEED);
	CHECK_INT(guard_decide(&(struct guard_pass){ .is_ending = true }), GUARD_EXIT);
}

TEST(fencing_steps, a_pod_is_killed_at_its_deadline_or_when_that_is_final)
{
	const struct guard_pass p = { .now_ms = 999 };

	CHECK(!guard_must_kill(&p, 1000));
	CHECK(guard_must_kill(&p, 999));
	CHECK(guard_must_kill(&p, 1000 | GUARD_FINAL));
	CHECK(guard_must_kill(&(struct guard_pass){ .is_ending = true }, 1000));
}

TEST(fencing_steps, a_guard_takes_over_only_while_each_pod_has_a_timeout_left)
{
	struct guard_pass p = { .now_ms = 1000 };

	guard_add_pod(&p, 500, GUARD_GONE, GUARD_UNMOUNTED);
	CHECK(guard_may_take_over(&p, 2));
	guard_add_pod(&p, 3001, GUARD_RUNNING, GUARD_MOUNTED);
	CHECK(guard_may_take_over(&p, 2));
	guard_add_pod(&p, 3000, GUARD_RUNNING, GUARD_MOUNTED);
	guard_add_pod(&p, 9000, GUARD_RUNNING, GUARD_MOUNTED);
	CHECK(!guard_may_take_over(&p, 2));
}

TEST(fencing_steps, the_duration_covers_three_timeouts_of_the_watchdog)
{
	CHECK_INT(fencing_watchdog_s(5000), 2);
	CHECK_INT(fencing_watchdog_s(60000), 12);
	CHECK_INT(fencing_duration_s(10000, fencing_watchdog_s(10000)), 16);
	CHECK_INT(fencing_duration_s(10001, 60), 191);
}

/* The Lease "a" at revision 5, created by a request that was sent at 1000. */
static struct fencing_lease held_lease(void)
{
	struct fencing_lease l = { .lease_ms = 10000 };

	CHECK_INT(fencing_lease_next(&l, 900), FENCING_READ);
	CHECK_INT(fencing_lease_next(&l, 950), FENCING_NO_REQUEST);
	fencing_lease_answer(&l, RESULT(FENCING_MISSING));
	CHECK_INT(fencing_lease_next(&l, 1000), FENCING_CREATE);
	fencing_lease_answer(&l, FOUND("a", 5));
	CHECK_INT(l.until_ms, 11000);
	CHECK_INT(fencing_lease_next(&l, 2999), FENCING_NO_REQUEST);
	return l;
}

TEST(fencing_steps, only_a_new_revision_extends_the_lease_from_the_time_of_sending)
{
	static const struct {
		struct fencing_answer answer;
		uint64_t until_ms;
		enum fencing_request next;
	} cases[] = {
		{ { FENCING_FOUND, "a", 6 }, 13000, FENCING_WRITE },
		{ { FENCING_FOUND, "a", 5 }, 11000, FENCING_WRITE },
		{ { FENCING_FOUND, "", 6 }, 0, FENCING_READ },
		{ { FENCING_FAILED }, 11000, FENCING_READ },
		{ { FENCING_MISSING }, 11000, FENCING_READ },
		{ { FENCING_ENDED }, 0, FENCING_READ },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fencing_lease l = held_lease();

		CHECK_INT(fencing_lease_next(&l, 3000), FENCING_WRITE);
		fencing_lease_answer(&l, &cases[i].answer);
		if (l.until_ms != cases[i].until_ms ||
		    fencing_lease_next(&l, 5000) != cases[i].next)
			test_fail(__FILE__, __LINE__, "case %zu", i);
	}
}

TEST(fencing_steps, a_read_renews_nothing_and_a_revoked_lease_is_never_written)
{
	struct fencing_lease l = { .lease_ms = 10000 };

	for (uint64_t now_ms = 1000; now_ms < 5000; now_ms += 500) {
		CHECK_INT(fencing_lease_next(&l, now_ms), FENCING_READ);
		fencing_lease_answer(&l, RESULT(FENCING_ENDED));
	}
	CHECK_INT(fencing_lease_next(&l, 5000), FENCING_READ);
	fencing_lease_answer(&l, FOUND("b", 9));
	CHECK_INT(l.until_ms, 0);
	CHECK_INT(fencing_lease_next(&l, 5000), FENCING_WRITE);
}

TEST(fencing_steps, a_pod_runs_only_when_it_is_bound_to_the_lease)
{
	static const struct {
		uint64_t deadline_ms; /* From an earlier agent. */
		struct fencing_answer read;
		uint64_t want_ms;
		enum fencing_request next;
	} cases[] = {
		{ 0, { FENCING_FOUND, "a", 3 }, 11000, FENCING_NO_REQUEST },
		{ 0, { FENCING_FOUND, "", 3 }, 0, FENCING_WRITE },
		{ 0, { FENCING_FOUND, "older", 3 }, 0, FENCING_WRITE },
		{ 0, { FENCING_MISSING }, 0, FENCING_READ },
		{ 0, { FENCING_ENDED }, 0, FENCING_READ },
		{ 4000, { FENCING_FOUND, "older", 3 }, 4000, FENCING_WRITE },
		{ 4000, { FENCING_FAILED }, 4000, FENCING_READ },
		{ 4000, { FENCING_MISSING }, 11000, FENCING_NO_REQUEST },
		{ 2100, { FENCING_MISSING }, 2100, FENCING_NO_REQUEST },
		{ 2100, { FENCING_FOUND, "a", 3 }, 2100, FENCING_NO_REQUEST },
	};
	const struct fencing_lease l = held_lease();

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fencing_pod p = { .deadline_ms = cases[i].deadline_ms };

		CHECK_INT(fencing_pod_next(&p, &l, 2000), FENCING_READ);
		fencing_pod_answer(&p, &cases[i].read, 2100);
		fencing_pod_update(&p, &l, 2100);
		if (p.deadline_ms != cases[i].want_ms ||
		    fencing_pod_may_run(&p, 2100) != (cases[i].want_ms > 2100) ||
		    fencing_pod_next(&p, &l, 3000) != cases[i].next)
			test_fail(__FILE__, __LINE__, "case %zu", i);
	}
	CHECK_INT(fencing_pod_next(&(struct fencing_pod){ 0 }, &l, 11000), FENCING_NO_REQUEST);
}

TEST(fencing_steps, a_conflict_delays_no_start_and_a_refusal_is_not_repeated_at_once)
{
	const struct fencing_lease l = held_lease();
	struct fencing_pod p = { 0 };

	for (int i = 0; i < 3; i++) {
		CHECK_INT(fencing_pod_next(&p, &l, 2000), FENCING_READ);
		fencing_pod_answer(&p, FOUND("", 3), 2000);
		CHECK_INT(fencing_pod_next(&p, &l, 2000), FENCING_WRITE);
		fencing_pod_answer(&p, RESULT(FENCING_FAILED), 2000);
	}
	CHECK_INT(fencing_pod_next(&p, &l, 2499), FENCING_NO_REQUEST);
	CHECK_INT(fencing_pod_next(&p, &l, 2500), FENCING_READ);
}

TEST(fencing_steps, a_lapse_is_final)
{
	struct fencing_lease l = held_lease();
	struct fencing_pod p = { .state = FENCING_POD_READ, .lease = "a" };

	fencing_pod_update(&p, &l, 2000);
	CHECK(fencing_pod_may_run(&p, 10999) && !fencing_pod_may_run(&p, 11000));
	CHECK_INT(fencing_lease_next(&l, 10900), FENCING_WRITE);
	fencing_lease_answer(&l, FOUND("a", 6));
	fencing_pod_update(&p, &l, 11000);
	CHECK_INT(p.state, FENCING_POD_LAPSED);
	CHECK_INT(p.deadline_ms, 11000);
}

TEST(fencing_steps, writes_have_a_revision)
{
	struct fencing_lease l = held_lease();
	const struct fencing_pod p = { .request = FENCING_WRITE, .revision = 3 };
	struct client_call call;
	scoped_arena a = { 0 };

	fencing_lease_next(&l, 3000);
	fencing_call_lease(&a, &l, "x", 16, 1500, &call);
	CHECK_STR(call.target.name, "tripod-fencing-x");
	CHECK_STR(call.verb, "patch");
	CHECK_STR(arena_text(&a, call.body),
		  "{\"spec\":{\"holderIdentity\":\"x\",\"leaseDurationSeconds\":16,\"renewTime\":"
		  "\"1970-01-01T00:00:01.500000Z\"},\"metadata\":{\"resourceVersion\":\"5\"}}");
	fencing_call_pod(&a, &p, &l, "n", "p", 1500, &call);
	CHECK_STR(call.target.subresource, "status");
	CHECK(strstr(arena_text(&a, call.body), "the Lease a\"") != NULL);
	CHECK(strstr(arena_text(&a, call.body), "{\"resourceVersion\":\"3\"}") != NULL);
}

/* ---- calls and their answers ---- */

static struct arena arena;

TEST(lease_call, a_new_lease_has_its_finalizer_from_the_start)
{
	struct fencing_lease l = { .request = FENCING_READ };
	struct client_call call;

	fencing_call_lease(&arena, &l, "x", 16, 1500, &call);
	CHECK_STR(call.verb, "get");
	l.request = FENCING_CREATE;
	fencing_call_lease(&arena, &l, "x", 16, 1500, &call);
	CHECK_STR(call.verb, "create");
	CHECK_STR(call.target.name, "");
	CHECK_STR(call.content_type, CLIENT_JSON);
	CHECK_VALUE(table_parse(&arena, arena_text(&arena, call.body)),
		    "{apiVersion: coordination.k8s.io/v1, kind: Lease, "
		    "metadata: {name: tripod-fencing-x, finalizers: [tripod.io/fencing]}, "
		    "spec: {holderIdentity: x, leaseDurationSeconds: 16, "
		    "renewTime: '1970-01-01T00:00:01.500000Z'}}");
}

#define BOUND "type: " FENCING_CONDITION ", status: 'True', message: " FENCING_BOUND_TO "l"

TEST(lease_call, a_pod_is_bound_by_a_condition)
{
	struct fencing_pod p = { .request = FENCING_READ, .revision = 3 };
	const struct fencing_lease l = { .uid = "l" };
	struct client_call call;

	fencing_call_pod(&arena, &p, &l, "a", "p", 1500, &call);
	CHECK_STR(call.verb, "get");
	p.request = FENCING_WRITE;
	fencing_call_pod(&arena, &p, &l, "a", "p", 1500, &call);
	CHECK_STR(call.content_type, CLIENT_STRATEGIC_PATCH);
	CHECK_VALUE(table_parse(&arena, arena_text(&arena, call.body)),
		    "{metadata: {resourceVersion: '3'}, status: {conditions: [{" BOUND
		    ", reason: LeaseHeld, lastTransitionTime: '1970-01-01T00:00:01Z'}]}}");
}

#define LEASE(metadata)                                                                            \
	"{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {" metadata "}}"
#define POD(metadata, status)                                                                      \
	"{apiVersion: v1, kind: Pod, metadata: {" metadata "}, status: {" status "}}"
#define DELETED "uid: p, deletionTimestamp: '2020-01-01T00:00:00Z'"

static struct fencing_answer read_answer(const char *object, struct client_answer answer)
{
	answer.body = table_store(&arena, object);
	return strstr(object, "kind: Pod") != NULL ? fencing_read_pod(&arena, &answer, "p")
						   : fencing_read_lease(&arena, &answer);
}

TEST(lease_call, an_answer_says_whether_the_object_still_counts)
{
	static const struct err absent = ERR_STATIC(ERR_NOT_FOUND, ""),
				late = ERR_STATIC(ERR_TIMEOUT, "");
	static const struct {
		const char *object;
		struct fencing_answer want;
	} rows[] = {
		{ LEASE("uid: l"), { FENCING_FOUND, "l" } },
		{ LEASE("uid: l, annotations: {" FENCING_REVOKED ": 'true'}"), { FENCING_ENDED } },
		{ POD("uid: p", "phase: Running"), { FENCING_FOUND, "" } },
		{ POD("uid: successor", ""), { FENCING_MISSING } },
		{ POD("uid: p", "phase: Failed"), { FENCING_ENDED } },
		{ POD("uid: p", "phase: Succeeded"), { FENCING_ENDED } },
		{ POD(DELETED, ""), { FENCING_ENDED } },
		{ POD(DELETED, "conditions: [{" BOUND "}]"), { FENCING_FOUND, "l" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *object = rows[i].object;
		const struct fencing_answer got =
			read_answer(object, (struct client_answer){ .revision = 7 });

		CHECK_INT(got.result, rows[i].want.result);
		CHECK(got.result != FENCING_FOUND ||
		      (got.revision == 7 && strcmp(got.lease, rows[i].want.lease) == 0));
		CHECK_INT(read_answer(object, (struct client_answer){ .revision = 0 }).result,
			  FENCING_FAILED);
		CHECK_INT(read_answer(object, (struct client_answer){ &late }).result,
			  FENCING_FAILED);
		CHECK_INT(read_answer(object, (struct client_answer){ &absent }).result,
			  FENCING_MISSING);
	}
}
