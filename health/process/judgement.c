/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: repeats a step that has failed, with less input, until it succeeds.
 *
 * An object that the process has blamed is skipped. Otherwise a bisection finds the namespace with
 * which the step begins to fail, counting from the smallest. That needs no help from the failing code.
 * [fields: unchecked]
 */
#include "health/process/judgement.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "health/process/coverage.h"
#include "health/process/steps.h"

#define OBJECTS_MAX  2     /* More failures than these are those of a namespace. */
#define SEARCH_MS    90000 /* After that, all namespaces that are in doubt are left out. */
#define RETRY_SHARE  50    /* A failure is repeated after so many times as long as it took. */
#define RETRY_MAX_MS UINT64_C(300000)

/* ---- input ---- */

void judgement_add(struct judgement *j, struct judgement_input input)
{
	ARENA_GROW_BY_COUNT(j->a, j->inputs, j->input_count);
	j->inputs[j->input_count++] = input;
}

void judgement_add_lists(struct judgement *j, const struct value *facts)
{
	for (size_t i = 0; i < health_list_count; i++) {
		const struct value *list =
			value_get(value_get(facts, "objects"), health_lists[i].name);

		if (list != NULL)
			judgement_add(j, (struct judgement_input){ FRAME_LIST, i });
		VALUE_FOR(object, list) {
			const char *key =
				arena_printf(j->a, "%s/%s", metadata_namespace(j->a, object),
					     metadata_name(j->a, object));
			const char *json = arena_json_text(j->a, object);

			judgement_add(j, (struct judgement_input){ FRAME_JSON, i, BYTES_STR(key),
								   BYTES_STR(json) });
		}
	}
}

static int compare_sizes(const void *a, const void *b)
{
	const struct member *x = a, *y = b;

	if (x->value.integer != y->value.integer)
		return x->value.integer < y->value.integer ? -1 : 1;
	return bytes_cmp(member_key(x), member_key(y));
}

/* The bytes of each namespace that is still judged, the smallest first. */
static struct value measure_namespaces(const struct judgement *j)
{
	struct value sizes = value_object();

	for (size_t i = 0; i < j->input_count; i++) {
		const struct bytes ns = judgement_owner(&j->inputs[i]);

		if (ns.len > 0 && !unjudged_has_namespace(&j->unjudged, ns))
			value_set_key(j->a, &sizes, ns,
				      value_int(value_integer(value_get_key(&sizes, ns)) +
						(int64_t)j->inputs[i].data.len));
	}
	if (sizes.len > 0) {
		qsort(value_members(&sizes), sizes.len, sizeof(struct member), compare_sizes);
		value_moved(&sizes);
	}
	return sizes;
}

/* The process may have what is left out, so the next attempt starts another. */
static void leave_out(struct judgement *j, struct bytes key, const struct judgement_fault *fault)
{
	const uint64_t retry_ms =
		system_monotonic_ms() + min(RETRY_SHARE * fault->spent_ms, RETRY_MAX_MS);

	value_set_key(j->a, &j->unjudged, key,
		      OBJECT_OF(j->a, { "cause", value_str(fault->cause) },
				{ "retryAtMs", value_int((int64_t)retry_ms) }));
	judgement_end(j);
}

void judgement_limit_input(struct judgement *j, size_t bytes_max)
{
	const struct judgement_fault fault = { "its objects are too large for a master" };
	const struct value sizes = measure_namespaces(j);
	size_t bytes = 0;

	for (size_t i = 0; i < sizes.len; i++) {
		bytes += (size_t)value_member_at(&sizes, i)->value.integer;
		if (bytes > bytes_max)
			leave_out(j, member_key(value_member_at(&sizes, i)), &fault);
	}
}

/* ---- the search for a namespace ---- */

struct search {
	struct judgement *j;
	enum judgement_step step;
	const struct value *facts;
	uint64_t end_ms;
	struct judgement_fault fault; /* The last one. */
	struct value sizes;
};

static void leave_out_range(struct search *s, struct judgement *j, size_t first, size_t end)
{
	for (size_t i = first; i < end; i++)
		leave_out(j, member_key(value_member_at(&s->sizes, i)), &s->fault);
}

static bool passes_with_smallest(struct search *s, size_t count)
{
	scoped_arena a = { 0 };
	struct judgement trial = *s->j;
	struct value result;
	bool has_passed;

	ASSERT(trial.process.pid == 0);
	trial.a = &a;
	trial.unjudged = value_copy_shallow(&a, &trial.unjudged);
	leave_out_range(s, &trial, count, s->sizes.len);
	has_passed = judgement_attempt(&trial, s->step, s->facts, &result, &s->fault);
	judgement_end(&trial);
	s->fault.cause = arena_strdup(s->j->a, s->fault.cause);
	s->fault.object = NULL;
	return has_passed;
}

/* Leaves out at least one namespace, or sets `failure`. */
static void search_namespace(struct search *s)
{
	size_t passing = 0, failing;

	s->sizes = measure_namespaces(s->j);
	failing = s->sizes.len;
	if (failing == 0 || !passes_with_smallest(s, 0)) {
		s->j->failure = s->fault.cause;
		return;
	}
	/* Mostly it is the largest. */
	for (size_t count = failing - 1; count > passing; count = (passing + failing) / 2) {
		if (system_monotonic_ms() >= s->end_ms) {
			failing = s->sizes.len;
			s->fault.cause = "there was no time to tell it from namespaces that fail";
			s->fault.spent_ms = 0;
			break;
		}
		if (passes_with_smallest(s, count))
			passing = count;
		else
			failing = count;
	}
	leave_out_range(s, s->j, passing, failing);
}

/* ---- steps ---- */

struct value judgement_run(struct judgement *j, enum judgement_step step, const struct value *facts)
{
	struct search s = { j, step, facts, system_monotonic_ms() + SEARCH_MS };
	struct value result = value_null();

	for (size_t faults = 0;
	     j->failure == NULL && !judgement_attempt(j, step, facts, &result, &s.fault);
	     faults++) {
		const char *object = s.fault.object;

		if (object == NULL && faults == 0) /* Perhaps another program has killed it. */
			continue;
		if (object != NULL && object[0] != '\0' && faults < OBJECTS_MAX)
			leave_out(j, BYTES_STR(object), &s.fault);
		else
			search_namespace(&s);
	}
	return result;
}

struct findings judgement_find(struct judgement *j, const struct value *facts)
{
	const struct value result = judgement_run(j, JUDGEMENT_FINDINGS, facts);
	struct findings found = { 0 }, failed = { 0 };

	if (judgement_read_findings(j->a, &result, &found))
		return found;
	j->failure = j->failure ?: "the result is malformed";
	health_findings_add(
		j->a, &failed,
		(struct finding){ CHECK_JudgementFails, FINDING_ERROR,
				  value_get_cstr(j->a, facts, "self"),
				  "the health checks fail, so faults may go unnoticed",
				  "check that the machine has memory and may start processes, and "
				  "otherwise report this bug of Tripod",
				  j->failure });
	return failed;
}
