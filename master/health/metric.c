/* SPDX-License-Identifier: Apache-2.0 */
/* step: a series for each finding, and their number for each level. */
#include "master/health/metric.h"

#include "base/metrics.h"
#include "health/process/coverage.h"

/* As in the text format of Prometheus. */
static void write_label(const char *text, struct buf *out)
{
	for (const char *c = text; *c != '\0'; c++) {
		if (*c == '"' || *c == '\\')
			buf_add_byte(out, '\\');
		buf_add_byte(out, *c >= ' ' && *c <= '~' ? (uint8_t)*c : '?');
	}
}

static const char *name_series(struct arena *a, const struct finding *f)
{
	const struct check_row *row = &check_rows[f->check];
	scoped_buf out = { 0 };

	buf_printf(&out, "tripod_finding{check=\"%s\",alert=\"%s\",where=\"", row->name,
		   row->alert);
	write_label(f->instance, &out);
	buf_add_str(&out, "\"}");
	return arena_text(a, buf_bytes(&out));
}

void health_metric_write(const struct findings *list, bool has_majority, struct buf *out)
{
	struct finding_places places = { HEALTH_SERIES_OF_A_CHECK };
	size_t of_level[FINDING_SKIPPED] = { 0 };
	struct value written = value_object();
	scoped_arena a = { 0 };

	metric_write_head(out, "tripod_finding", "1 while a check finds a fault there", "gauge");
	for (size_t i = 0; i < list->count; i++) {
		const struct finding *f = &list->items[i];
		const char *series;

		if (f->level == FINDING_SKIPPED ||
		    (!has_majority && check_rows[f->check].sender != SENDER_MASTER))
			continue;
		of_level[f->level] += !f->is_effect;
		series = name_series(&a, f);
		if (value_get(&written, series) != NULL || !finding_take_place(&a, &places, f))
			continue;
		value_set(&a, &written, series, value_bool(true));
		buf_printf(out, "%s 1\n", series);
	}
	metric_write_head(out, "tripod_findings", "Findings that are no effects of others",
			  "gauge");
	for (enum finding_level level = FINDING_WARNING; level <= FINDING_ERROR; level++)
		buf_printf(out, "tripod_findings{level=\"%s\"} %zu\n", finding_level_name(level),
			   of_level[level]);
}
