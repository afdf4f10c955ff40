/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the result of a drill as JSON, or as a table with a row for each fault. Requests that used
 * another entry than the node port get a row below it, and so do connections that only waited. A heading introduces
 * another workload:
 *
 *   FAULT      MACHINE              PAUSE  FAILED REQUESTS  SLOWEST  WHOLE IN  LOST WRITES
 *   power-off  agent-2             0.03 s  0 of 100          1.02 s    3.00 s  0 of 70
 *              by Ingress                  0 of 100          0.50 s
 *              waiting at its pod          reset at 6.00 s
 *
 *   until the StatefulSet is whole:
 *   power-off  agent-1             0.03 s  0 of 900          1.02 s   25.00 s  0 of 900
 */
#include "lab/drill/report.h"

#include "api/machinery/codec/json.h"
#include "cli/output/listing.h"

/* The node port is in the row of the fault itself. */
static const struct {
	const char *label, *key;
} entries[ENTRY_COUNT] = {
	[ENTRY_INGRESS] = { "by Ingress", "ingress" },
	[ENTRY_BALANCER] = { "by LoadBalancer", "loadBalancer" },
};

static const struct {
	const char *label, *key;
} waits[WAIT_COUNT] = {
	[WAIT_PODS] = { "waiting at its pod", "podResetMs" },
	[WAIT_API] = { "waiting at its master", "masterResetMs" },
};

static const char *const lease_results[] = {
	[DRILL_LEASE_UNDECIDED] = "undecided",
	[DRILL_LEASE_KEPT] = "kept",
	[DRILL_LEASE_LOST] = "lost",
};

static const char *format_seconds(struct arena *a, uint64_t ms)
{
	return arena_printf(a, "%.2f s", (double)ms / 1000);
}

const char *drill_row_machines(struct arena *a, const struct drill_row *r)
{
	return arena_printf(a, "%s%s%s%s", r->machine, r->of_leader ? " (leader)" : "",
			    r->towards != NULL ? " towards " : "", r->towards ?: "");
}

static const char *format_failures(struct arena *a, const struct sample_figures *f)
{
	const char *count = arena_printf(a, "%zu of %zu", f->failed, f->failed + f->succeeded);

	return f->failed == 0
		       ? count
		       : arena_printf(a, "%s, last at %s", count, format_seconds(a, f->failing_ms));
}

static void sum_up_leases(const struct drill_row *rows, size_t count, struct buf *out)
{
	size_t held = 0, kept = 0;

	for (size_t i = 0; i < count; i++) {
		held += rows[i].lease != DRILL_LEASE_NONE;
		kept += rows[i].lease == DRILL_LEASE_KEPT;
	}
	if (held > 0)
		buf_printf(out,
			   "\nA pod that was connected to the failing leader kept its Lease %zu of "
			   "%zu times.\n",
			   kept, held);
}

static void add_waits(struct listing *l, const struct drill_row *r)
{
	size_t others_reset = 0;

	for (enum wait_target i = 0; i < WAIT_COUNT; i++) {
		const struct wait_figures *w = &r->waits[i];

		others_reset += w->others_reset;
		if (w->state == WAIT_RESET)
			LISTING_ROW(l, "", waits[i].label, "",
				    arena_printf(l->a, "reset at %s",
						 format_seconds(l->a, w->reset_ms)));
		else if (w->state == WAIT_HANGS && r->is_silent)
			LISTING_ROW(l, "", waits[i].label, "", "still hangs");
	}
	if (others_reset > 0)
		LISTING_ROW(l, "", "waiting elsewhere", "",
			    arena_printf(l->a, "%zu reset", others_reset));
}

static void add_rows(struct listing *l, const struct drill_row *r)
{
	const bool has_api = r->wholeness != DRILL_NO_MAJORITY;
	struct arena *a = l->a;

	LISTING_ROW(l, r->fault, drill_row_machines(a, r),
		    r->is_calm ? "-"
		    : has_api  ? format_seconds(a, r->writes.gap_ms)
			       : "no API",
		    format_failures(a, &r->requests[ENTRY_NODE_PORT]),
		    format_seconds(a, r->requests[ENTRY_NODE_PORT].slowest_ms),
		    r->wholeness == DRILL_WHOLE ? format_seconds(a, r->whole_ms)
		    : has_api                   ? "never"
						: "-",
		    arena_printf(a, "%zu of %zu", r->lost, r->writes.succeeded));
	for (enum entry i = ENTRY_INGRESS; i < ENTRY_COUNT; i++)
		if (r->has_client[i])
			LISTING_ROW(l, "", entries[i].label,
				    i == ENTRY_BALANCER ? format_seconds(a, r->requests[i].gap_ms)
							: "",
				    format_failures(a, &r->requests[i]),
				    format_seconds(a, r->requests[i].slowest_ms));
	add_waits(l, r);
	if (!r->is_serving)
		LISTING_ROW(l, "", "at the end", "", "requests still fail");
	if (r->replaced > 0 && r->is_calm)
		LISTING_ROW(l, "", "pods", "", arena_printf(a, "%zu replaced", r->replaced));
	if (r->lease == DRILL_LEASE_LOST || r->lease == DRILL_LEASE_UNDECIDED)
		LISTING_ROW(l, "", "Lease of a pod", "", lease_results[r->lease]);
}

void drill_report_table(const struct drill_row *rows, size_t count, struct buf *out)
{
	scoped_arena a = { 0 };
	struct listing l = { .a = &a, .styles = "..>.>>" };
	const char *workload = NULL; /* Of the row before. */

	LISTING_ROW(&l, "FAULT", "MACHINE", "PAUSE", "FAILED REQUESTS", "SLOWEST", "WHOLE IN",
		    "LOST WRITES");
	for (const struct drill_row *r = rows; r < rows + count; r++) {
		if (workload != NULL && strcmp(r->workload, workload) != 0) {
			listing_note(&l, "");
			listing_note(&l, arena_printf(&a, "until the %s is whole:", r->workload));
		}
		workload = r->workload;
		add_rows(&l, r);
	}
	listing_write(&l, 0, out);
	sum_up_leases(rows, count, out);
}

/* [fields: unchecked] */
static void set_requests(struct arena *a, struct value *v, const struct sample_figures *f)
{
	value_set(a, v, "requests", value_int((int64_t)(f->succeeded + f->failed)));
	value_set(a, v, "failedRequests", value_int((int64_t)f->failed));
	value_set(a, v, "failingMs", value_int((int64_t)f->failing_ms));
	value_set(a, v, "slowestMs", value_int((int64_t)f->slowest_ms));
	value_set(a, v, "pauseMs", value_int((int64_t)f->gap_ms));
}

/* A time of reset is null if the connections stayed open. [fields: unchecked] */
static void set_waits(struct arena *a, struct value *v, const struct drill_row *r)
{
	size_t others_reset = 0;

	for (enum wait_target i = 0; i < WAIT_COUNT; i++) {
		const struct wait_figures *w = &r->waits[i];

		others_reset += w->others_reset;
		if (w->state != WAIT_NONE)
			value_set(a, v, waits[i].key,
				  w->state == WAIT_RESET ? value_int((int64_t)w->reset_ms)
							 : value_null());
	}
	value_set(a, v, "otherResets", value_int((int64_t)others_reset));
}

/* [fields: unchecked] */
void drill_report_json(const struct drill_row *rows, size_t count, struct buf *out)
{
	struct value report = value_object(), *list;
	scoped_arena a = { 0 };

	list = value_need_list(&a, &report, "faults");
	for (const struct drill_row *r = rows; r < rows + count; r++) {
		struct value *v = value_append(&a, list, value_object());

		value_set_str(&a, v, "part", r->part);
		value_set_str(&a, v, "fault", r->fault);
		value_set_str(&a, v, "machine", r->machine);
		if (r->towards != NULL)
			value_set_str(&a, v, "towards", r->towards);
		value_set(&a, v, "leader", value_bool(r->of_leader));
		value_set(&a, v, "apiPauseMs",
			  r->is_calm ? value_null() : value_int((int64_t)r->writes.gap_ms));
		set_requests(&a, v, &r->requests[ENTRY_NODE_PORT]);
		for (enum entry i = ENTRY_INGRESS; i < ENTRY_COUNT; i++)
			if (r->has_client[i])
				set_requests(&a, value_need_object(&a, v, entries[i].key),
					     &r->requests[i]);
		value_set(&a, v, "servesAgain", value_bool(r->is_serving));
		set_waits(&a, v, r);
		value_set(&a, v, "replacedPods", value_int((int64_t)r->replaced));
		value_set_str(&a, v, "workload", r->workload);
		value_set(&a, v, "wholeMs",
			  r->wholeness == DRILL_WHOLE ? value_int((int64_t)r->whole_ms)
						      : value_null());
		value_set(&a, v, "acknowledgedWrites", value_int((int64_t)r->writes.succeeded));
		value_set(&a, v, "lostWrites", value_int((int64_t)r->lost));
		if (r->lease != DRILL_LEASE_NONE)
			value_set_str(&a, v, "lease", lease_results[r->lease]);
	}
	json_write(out, &report);
	buf_add_byte(out, '\n');
}

bool drill_has_failed(const struct drill_row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (rows[i].lost > 0 || rows[i].wholeness == DRILL_NOT_WHOLE)
			return true;
	return false;
}
