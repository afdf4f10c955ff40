/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: CronJob. Checks time zones against the time zone database of the machine, as Go does with its
 * embedded copy.
 */
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "api/machinery/cron.h"
#include "api/machinery/time_zone.h"
#include "api/server/strategy/batch/job_rules.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/strategy/warnings.h"

static bool is_zone_name(const struct value *schedule)
{
	struct bytes t = value_bytes(schedule);

	return t.len >= 2 && memmem(t.data, t.len, "TZ", 2) != NULL;
}

static void check_schedule(struct field_errors *e, const struct value *spec,
			   const struct value *old_spec)
{
	const struct value *schedule = value_get(spec, "schedule");
	struct cron_schedule parsed;
	const char *why;

	if (value_empty(schedule)) {
		bad_required(e, ROOT("spec.schedule"), "");
		return;
	}
	why = cron_parse(e->arena, value_cstr(e->arena, schedule), &parsed);
	if (why != NULL)
		bad_value(e, ROOT("spec.schedule"), schedule, "%s", why);
	if (!is_zone_name(schedule))
		return;
	if (old_spec == NULL || !is_zone_name(value_get(old_spec, "schedule")))
		bad_value(e, ROOT("spec.schedule"), schedule,
			  "cannot use TZ or CRON_TZ in schedule, use timeZone field instead");
	else if (value_get(spec, "timeZone") != NULL)
		bad_value(e, ROOT("spec.schedule"), schedule,
			  "cannot use both timeZone field and TZ or CRON_TZ in schedule");
}

/* Matches [A-Za-z.\-_0-9+]{1,14}, except ".", ".." and a leading dash. */
static bool is_zone_part(struct bytes part)
{
	if (part.len == 0 || part.len > 14 || part.data[0] == '-' || bytes_eq_str(part, ".") ||
	    bytes_eq_str(part, ".."))
		return false;
	for (size_t i = 0; i < part.len; i++) {
		uint8_t c = part.data[i];

		if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
		      strchr(".-_+", c) != NULL))
			return false;
	}
	return true;
}

static void check_time_zone(struct field_errors *e, const struct value *zone)
{
	const struct field_path *p = ROOT("spec.timeZone");
	struct bytes t = value_bytes(zone);
	const char *name;
	size_t start = 0;
	bool fine = true;

	if (t.len == 0) {
		bad_value(e, p, zone, "timeZone must be nil or non-empty string");
		return;
	}
	name = value_cstr(e->arena, zone);
	for (size_t i = 0; i <= t.len; i++) {
		if (i < t.len && t.data[i] != '/')
			continue;
		if (!is_zone_part(BYTES(t.data + start, i - start))) {
			bad_value(e, p, zone, "unknown time zone %s", name);
			fine = false;
		}
		start = i + 1;
	}
	if (strcasecmp(name, "Local") == 0)
		bad_value(e, p, zone,
			  "timeZone must be an explicit time zone as defined in "
			  "https://www.iana.org/time-zones");
	else if (fine && !time_zone_exists(name))
		bad_value(e, p, zone, "unknown time zone %s", name);
}

static void check_spec(struct field_errors *e, const struct value *spec,
		       const struct value *old_spec)
{
	static const char *const policies[] = { "Allow", "Forbid", "Replace", NULL };
	static const char *const manual[] = { "nil", "false", NULL };
	const struct value *zone = value_get(spec, "timeZone"),
			   *job = value_path(spec, "jobTemplate.spec");
	const struct field_path *p = ROOT("spec.jobTemplate.spec");

	check_schedule(e, spec, old_spec);
	check_not_negative(e, ROOT("spec"), spec, "startingDeadlineSeconds");
	if (zone != NULL && !value_equal(e->arena, zone, value_get(old_spec, "timeZone")))
		check_time_zone(e, zone);
	check_required_enum(e, ROOT("spec"), spec, "concurrencyPolicy", policies);
	check_job_spec(e, p, job, value_path(old_spec, "jobTemplate.spec"));
	if (value_get(job, "selector") != NULL)
		bad_object(e, IN(p, "selector"), K8S_META_V1_LABEL_SELECTOR, false,
			   value_get(job, "selector"), "`selector` will be auto-generated");
	if (value_true(value_get(job, "manualSelector")))
		bad_unsupported(e, IN(p, "manualSelector"), value_get(job, "manualSelector"),
				manual);
	check_not_negative(e, ROOT("spec"), spec, "successfulJobsHistoryLimit");
	check_not_negative(e, ROOT("spec"), spec, "failedJobsHistoryLimit");
}

static void validate_cron_job(const struct value *object, struct field_errors *e)
{
	const struct value *name = value_path(object, "metadata.name");

	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_spec(e, value_get(object, "spec"), NULL);
	/* Job names get a suffix of 11 characters, and the names of their pods must still fit. */
	if (value_bytes(name).len > 52)
		bad_value(e, ROOT("metadata.name"), name, "must be no more than 52 characters");
}

static void validate_cron_job_update(const struct value *object, const struct value *old,
				     struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_spec(e, value_get(object, "spec"), value_get(old, "spec"));
}

/* Unlike for most kinds, finalizers need no domain here. */
static void validate_cron_job_status(const struct value *object, const struct value *old,
				     struct field_errors *e)
{
	validate_generic_meta_update(value_get(object, "metadata"), value_get(old, "metadata"),
				     "metadata", e);
}

const struct strategy cron_job_strategy = {
	.group = "batch",
	.kind = "CronJob",
	.validate = validate_cron_job,
	.validate_update = validate_cron_job_update,
	.validate_status = validate_cron_job_status,
	.warn = warn_cron_job,
};
