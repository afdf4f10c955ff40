/* SPDX-License-Identifier: Apache-2.0 */
/* Step: the result of a drill as text. */
#include "cli/drill/report.h"

#include "api/machinery/codec/json.h"

#define ROW "%-9s  %-17s  %9s  %-22s  %8s  %s\n"

static const char *format_seconds(struct arena *a, uint64_t ms)
{
	return arena_printf(a, "%.2f s", (double)ms / 1000);
}

void drill_report_table(const struct drill_row *rows, size_t count, struct buf *out)
{
	scoped_arena a = { 0 };

	arena_init(&a, 0);
	buf_printf(out, ROW, "FAULT", "MACHINE", "API PAUSE", "FAILED REQUESTS", "WHOLE IN",
		   "LOST WRITES");
	for (const struct drill_row *r = rows; r < rows + count; r++) {
		const char *failed = arena_printf(&a, "%zu of %zu", r->requests.failed,
						  r->requests.failed + r->requests.succeeded);

		if (r->requests.failed > 0)
			failed = arena_printf(&a, "%s, for %s", failed,
					      format_seconds(&a, r->requests.failing_ms));
		buf_printf(out, ROW, r->fault,
			   arena_printf(&a, "%s%s", r->machine, r->of_leader ? " (leader)" : ""),
			   format_seconds(&a, r->writes.gap_ms), failed,
			   r->is_whole ? format_seconds(&a, r->whole_ms) : "never",
			   arena_printf(&a, "%zu of %zu", r->lost, r->writes.succeeded));
	}
}

/* The report is not an API object. */
void drill_report_json(const struct drill_row *rows, size_t count, struct buf *out)
{
	struct value report = value_object(), *list;
	scoped_arena a = { 0 };

	arena_init(&a, 0);
	list = value_need_list(&a, &report, "faults");
	for (const struct drill_row *r = rows; r < rows + count; r++) {
		struct value *v = value_append(&a, list, value_object());

		value_set_str(&a, v, "fault", r->fault);
		value_set_str(&a, v, "machine", r->machine);
		value_set(&a, v, "leader", value_bool(r->of_leader));
		value_set(&a, v, "apiPauseMs", value_int((int64_t)r->writes.gap_ms));
		value_set(&a, v, "requests",
			  value_int((int64_t)(r->requests.succeeded + r->requests.failed)));
		value_set(&a, v, "failedRequests", value_int((int64_t)r->requests.failed));
		value_set(&a, v, "failingMs", value_int((int64_t)r->requests.failing_ms));
		value_set(&a, v, "wholeMs",
			  r->is_whole ? value_int((int64_t)r->whole_ms) : value_null());
		value_set(&a, v, "acknowledgedWrites", value_int((int64_t)r->writes.succeeded));
		value_set(&a, v, "lostWrites", value_int((int64_t)r->lost));
	}
	json_write(out, &report);
	buf_add_byte(out, '\n');
}

bool drill_has_failed(const struct drill_row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (rows[i].lost > 0 || !rows[i].is_whole)
			return true;
	return false;
}
