/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the check of `tripod check` for scheduled backups of volumes.
 *
 * Ages come from the repositories. The status of a claim outlasts a deleted repository, is copied
 * with manifests, and shows no problem while a backup never ends.
 */
#include "api/machinery/timestamp.h"
#include "base/os/system_clock.h"
#include "cli/check/check.h"
#include "cli/volumes/volumes.h"

#define SUBJECT   "volume backups"
#define ANSWER_MS 10000
#define NAMED_MAX 10

struct volume_check {
	struct check *check;
	struct value claims, classes;
	struct value newest; /* The time of the last backup, by the UID of the claim. */
};

/* NULL: the claim has no schedule. */
static const char *find_schedule(const struct volume_check *v, const struct value *claim)
{
	const struct value *class = NULL;

	VALUE_FOR(item, &v->classes)
		if (bytes_eq(metadata_name_bytes(item), volume_class_name(claim)))
			class = item;
	return volume_backup_expected(&v->check->arena, claim, class);
}

static const char *find_problem(const struct volume_check *v, const struct value *claim,
				const char *schedule)
{
	struct arena *a = &v->check->arena;
	const struct value status = volume_document_get(a, claim, VOLUME_BACKUP_STATUS_NOTE);
	const struct value *time = value_get_key(&v->newest, metadata_uid_bytes(claim));
	struct timestamp last;
	scoped_err struct err *e = timestamp_parse(value_bytes(time), false, &last);

	if (volume_claim_is_unverified(claim))
		return "its data may be lost: " VOLUME_UNVERIFIED_ADVICE;
	if (!value_empty(value_get(&status, "problem")))
		return value_get_cstr(a, &status, "problem");
	if (e != NULL)
		return "it has no backup yet";
	if (!volume_backup_is_overdue(schedule, system_wall_s() - last.seconds))
		return NULL;
	return arena_printf(a, "a backup is overdue, the last one is of %s", value_cstr(a, time));
}

static void report_claims(const struct volume_check *v)
{
	static const char advice[] = "see 'tripod volumes'; 'tripod volumes backup' tries again";
	size_t bound = 0, scheduled = 0, bad = 0;
	struct arena *a = &v->check->arena;

	VALUE_FOR(claim, &v->claims) {
		const char *schedule = find_schedule(v, claim), *problem;

		if (value_empty(value_path(claim, "spec.volumeName")))
			continue;
		bound++;
		if (schedule == NULL && !volume_claim_is_unverified(claim))
			continue;
		scheduled++;
		problem = find_problem(v, claim, schedule);
		if (problem != NULL && bad++ < NAMED_MAX)
			check_add(v->check, FINDING_WARNING, SUBJECT, advice, "%s/%s: %.500s",
				  metadata_namespace(a, claim), metadata_name(a, claim),
				  terminal_printable(a, problem));
	}
	if (bad > NAMED_MAX)
		check_add(v->check, FINDING_WARNING, SUBJECT, advice, "%zu claims have a problem",
			  bad);
	if (bad == 0 && scheduled > 0)
		check_add(v->check, FINDING_OK, SUBJECT, "",
			  "%zu of %zu claims have a schedule, and their backups are recent",
			  scheduled, bound);
}

static struct err *read_objects(const struct claim_call *c, struct volume_check *v)
{
	struct value backups;

	TRY(object_list(c, "/api/v1/" CLAIMS, &v->claims));
	TRY(object_list(c, CLASSES, &v->classes));
	TRY(backups_list(c, NULL, NULL, &backups));
	VALUE_FOR(backup, &backups)
		value_set_key(c->a, &v->newest, value_get_bytes(backup, "uid"),
			      value_text(value_get_bytes(backup, "time")));
	return NULL;
}

void check_volume_backups(struct check *c)
{
	struct volume_check v = { c, .newest = value_object() };
	struct claim_call call = { .a = &c->arena };
	scoped_err struct err *e = masters_socket(c->master->dir, &call.api);
	struct value first;

	call.api.timeout_ms = ANSWER_MS;
	e = e ?: request_api(&call.api, "GET", "/api/v1/" CLAIMS "?limit=1", NULL, call.a, &first);
	/* A witness has no API, and a master that is down has a finding already. */
	if (e != NULL || value_count(value_get(&first, "items")) == 0)
		return;
	e = read_objects(&call, &v);
	if (e != NULL)
		check_add(c, FINDING_WARNING, SUBJECT, "see 'tripod volumes'", "%s", e->message);
	else
		report_claims(&v);
}
