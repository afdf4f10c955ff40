/* SPDX-License-Identifier: Apache-2.0 */
/* io: checks of `tripod check` for the masters as seen from this machine. */
#include "base/os/system_clock.h"
#include "cli/backups/age.h"
#include "cli/check/check.h"
#include "cli/settings/settings.h"
#include "daemon/client/query.h"
#include "master/backup/settings.h"

#define ANSWER_MS 10000

static void check_offset(struct check *c, const struct master_status *m)
{
	int64_t offset = m->answer->time_ms - m->queried_ms;
	/* The least that is certain: a late answer is no difference of the clocks. */
	int64_t amount = max((offset < 0 ? -offset : offset) - m->half_trip_ms, (int64_t)0);
	const enum finding_level level = health_rate_clock(amount);

	if (m->answer->time_ms == 0) /* The witness of this machine. */
		return;
	check_add(c, level, "clock",
		  level != FINDING_OK ? "synchronize the clocks of both machines" : "",
		  "%s is %lld ms %s this machine", m->name, (long long)amount,
		  offset < 0 ? "behind" : "ahead of");
}

static void check_members(struct check *c, const struct query *q)
{
	for (size_t i = 0; i < q->count; i++) {
		const struct master_status *s = &q->masters[i];

		if (s->answer != NULL && s->answer->self != NULL &&
		    s->answer->self->virtual_ip_missing)
			check_add(c, FINDING_ERROR, "virtual IP", "its log has the reason",
				  "%s cannot hold it", s->name);
		if (s->answer != NULL)
			check_offset(c, s);
		else
			check_add(c, q->socket != NULL ? FINDING_ERROR : FINDING_WARNING,
				  q->socket != NULL ? "witness" : "masters",
				  "start it, or check the network", "%s does not answer: %s",
				  s->name, s->why != NULL ? s->why : "no reason");
	}
	for (size_t i = 0; i < q->other_count; i++) {
		const Tripod__V1__MemberStatus *m = q->others[i];

		if (strcmp(m->role, "down") == 0)
			check_add(c, FINDING_WARNING, m->witness ? "witness" : "masters",
				  "start it, or check the network to its peer port",
				  "%s is not connected", m->name);
	}
}

static void check_recovery_key(struct check *c)
{
	struct request_target to;
	scoped_err struct err *e = masters_socket(c->master->dir, &to);
	struct value reminder;

	to.timeout_ms = ANSWER_MS;
	e = e
		    ?: request_api(&to, "GET", BACKUP_REMINDER_PATH "?resourceVersion=0", NULL,
				   &c->arena, &reminder);
	if (e == NULL)
		check_add(c, FINDING_WARNING, "recovery key",
			  "run 'tripod backup key', and keep the key outside the cluster",
			  "it was never shown, and no backup can be restored without it");
}

static void check_backups(struct check *c, const struct query *q)
{
	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__BackupStatus *b = backup_status_of(q->masters[i].answer);
		bool good;

		if (b == NULL)
			continue;
		if (!b->on) {
			check_add(c, FINDING_WARNING, "backups",
				  "run 'tripod backup configure --on'",
				  "scheduled backups are off");
			return;
		}
		if (q->masters[i].dir != NULL)
			check_recovery_key(c);
		good = !b->out_of_date && backup_status_finding(b)[0] == '\0';
		check_add(c, good ? FINDING_OK : FINDING_WARNING, "backups",
			  good ? "" : "see that master's log; 'tripod backup now' tries again",
			  "%s: %s", q->masters[i].name,
			  backup_age_text(&c->arena, q->masters[i].answer));
	}
}

static void check_quorum(struct check *c, const struct query *q)
{
	size_t up = query_count_up(q), all = q->count + q->other_count;
	const char *kind = q->other_count > 0 ? "members" : "masters";

	if (q->socket != NULL && up == 0) /* Only the witness could tell. */
		return;
	if (up * 2 <= all)
		check_add(c, FINDING_ERROR, "quorum",
			  "start more masters; a new cluster needs all of them once",
			  "%zu of %zu %s answer, and writes need %zu", up, all, kind, all / 2 + 1);
	else if (!query_has_leader(q))
		check_add(c, FINDING_ERROR, "quorum",
			  "check that the masters reach each other's peer port",
			  "%zu of %zu %s answer, but they have no leader", up, all, kind);
	else
		check_add(c, FINDING_OK, "quorum", "", "%zu of %zu %s answer", up, all, kind);
}

static void check_differences(struct check *c, const struct query *q)
{
	const struct value found = settings_find_differences(&c->arena, q);

	for (size_t i = 0; i < value_item_count(&found); i++)
		check_add(c, FINDING_WARNING, "settings",
			  "make the files equal and restart, or see 'tripod settings set'", "%s",
			  value_cstr(&c->arena, value_item(&found, i)));
}

void check_masters(struct check *c)
{
	scoped_err struct err *e = NULL;
	scoped_masters m = { 0 };
	scoped_query q = { 0 };

	if (c->master == NULL)
		return;
	e = masters_open_master(c->master_file, &m) ?: query_masters(&m, &q);
	if (e != NULL) {
		check_add(c, FINDING_ERROR, "masters", "correct the configuration", "%s",
			  e->message);
		return;
	}
	check_members(c, &q);
	check_quorum(c, &q);
	check_backups(c, &q);
	if (query_has_leader(&q))
		check_volume_backups(c);
	check_differences(c, &q);
	if (query_newest(&q) != NULL && query_newest(&q)->n_alarm > 0)
		check_add(c, FINDING_ERROR, "store", "delete objects, or raise quotaBytes",
			  "alarm %s: writes are refused", query_newest(&q)->alarm[0]);
}
