/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: which findings become alerts, by the table of checks. Effects do too, so that an alert does not
 * resolve because a worse fault explains it. [fields: unchecked]
 */
#include "master/alerts/findings.h"

#include "health/process/coverage.h"
#include "master/alerts/step.h"

/* The detail of a workload may be its own output: the end of its log, or what a probe has printed. */
static const char *summarize(struct arena *a, struct finding f)
{
	if (alert_is_about_workloads(BYTES_STR(check_rows[f.check].alert)))
		f.detail = "";
	return finding_summary(a, &f);
}

struct value alert_findings_select(struct arena *a, const struct findings *all, bool are_own,
				   const struct alert_settings *settings)
{
	struct value selected = value_object();

	for (size_t i = 0; i < all->count; i++) {
		const struct finding *f = &all->items[i];
		const struct check_row *row = &check_rows[f->check];
		const char *key;

		if ((row->sender == SENDER_MASTER) != are_own || f->level == FINDING_SKIPPED ||
		    !alert_is_enabled(settings, BYTES_STR(row->alert)))
			continue;
		key = arena_printf(a, "%s %s", row->alert, f->instance);
		if (value_get(&selected, key) == NULL)
			value_set_str(a, &selected, key, summarize(a, *f));
	}
	return selected;
}

static bool needs_probes(struct bytes name)
{
	for (enum check_id check = 0; check < CHECKS; check++)
		if (check_rows[check].sender == SENDER_PROBES &&
		    bytes_eq_str(name, check_rows[check].alert))
			return true;
	return false;
}

static void keep_alert(struct arena *a, const struct member *told, struct value *findings)
{
	if (value_get_key(findings, member_key(told)) == NULL)
		value_set_key(a, findings, member_key(told),
			      value_str(value_get_cstr(a, &told->value, "summary")));
}

void alert_findings_assume(struct arena *a, const struct value *record, struct value *findings)
{
	const struct value *told = value_get(record, "alerts");

	for (size_t i = 0; i < value_member_count(told); i++)
		if (needs_probes(alert_name(member_key(value_member_at(told, i)))))
			keep_alert(a, value_member_at(told, i), findings);
}

void alert_findings_hold(struct arena *a, const struct value *record, const struct findings *all,
			 struct value *findings)
{
	const struct value *told = value_get(record, "alerts");
	const struct value gaps = coverage_list_gaps(a, all);

	for (size_t i = 0; i < value_member_count(told); i++) {
		const struct bytes key = member_key(value_member_at(told, i));
		const size_t start = min(alert_name(key).len + 1, key.len);

		if (coverage_lacks(&gaps, BYTES(key.data + start, key.len - start)))
			keep_alert(a, value_member_at(told, i), findings);
	}
}
