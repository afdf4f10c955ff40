/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: describes the members as `tripod status -o json` does, but as this master sees them: itself in
 * full, and the others by their connections. [fields: unchecked]
 */
#include "master/health/facts.h"

#include "api/machinery/timestamp.h"
#include "api/server/fitness/fitness_table.h"
#include "api/server/hold.h"
#include "api/server/login/login.h"
#include "api/server/session/session_table.h"
#include "api/server/state/backup_report.h"
#include "api/server/state/refusal_report.h"
#include "api/server/state/volume_report.h"
#include "base/crash/journal.h"
#include "base/os/disk_space.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "master/health/full_step.h"

#define GRACE_MS        60000 /* The default of `tripod doctor`. */
#define FIRST_BACKUP_MS (5 * 60000)
#define NOTES_MAX       256

/* ---- what only this master knows ---- */

static struct value describe_disk(struct arena *a, const char *dir)
{
	struct disk_space disk;

	if (!disk_space_read(dir, &disk))
		return value_null();
	return OBJECT_OF(a, { "path", value_str(dir) },
			 { "bytes", value_int((int64_t)(disk.used + disk.available)) },
			 { "freeBytes", value_int((int64_t)disk.available) },
			 { "inodes", value_int((int64_t)disk.inodes) },
			 { "freeInodes", value_int((int64_t)disk.inodes_free) });
}

static struct value list_notes(struct arena *a, struct session_table *sessions)
{
	struct value notes = value_object();
	size_t count;
	const struct session_entry *agents = session_table_copy(sessions, a, &count);

	for (size_t i = 0; i < count && notes.len < NOTES_MAX; i++)
		value_set_nonempty(a, &notes, agents[i].name, agents[i].settings_note);
	return notes;
}

static struct value list_unfit(struct arena *a, struct fitness_table *table)
{
	struct fitness_verdict verdicts[FITNESS_MASTERS];
	struct value list = value_list();

	fitness_table_verdicts(table, verdicts);
	for (const struct fitness_verdict *v = verdicts; v < verdicts + FITNESS_MASTERS; v++)
		if (v->state != FITNESS_FIT)
			value_append(a, &list,
				     OBJECT_OF(a, { "name", value_str(arena_strdup(a, v->master)) },
					       { "fault", value_str(fitness_fault_name(v->fault)) },
					       { "observers",
						 value_str(arena_strdup(a, v->complainers)) }));
	return list;
}

static struct value list_stalled_nodes(struct arena *a, struct session_table *sessions)
{
	struct value list = value_list();
	size_t count;
	const char **names = session_table_stalled(sessions, system_monotonic_ms(), a, &count);

	for (size_t i = 0; i < count; i++)
		value_append(a, &list, value_str(names[i]));
	return list;
}

static struct value list_overdue_backups(struct arena *a, struct store *store)
{
	const struct value report = volume_report_make(store, a, system_wall_s());
	struct value claims = value_list();

	VALUE_FOR(row, value_get(&report, "backups"))
		if (value_true(value_get(row, "overdue")))
			value_append(a, &claims,
				     value_str(arena_printf(a, "%s/%s",
							    value_get_cstr(a, row, "namespace"),
							    value_get_cstr(a, row, "claim"))));
	return claims;
}

struct value health_facts_of_master(struct arena *a, const struct health_sources *from)
{
	const struct value report = login_copy(from->login, LOGIN_REPORT, a);
	const uint64_t now_ms = system_monotonic_ms();
	struct fitness_table *fitness = session_table_fitness(from->sessions);
	struct value member = OBJECT_OF(
		a, { "disk", describe_disk(a, from->config->dir) },
		{ "notes", list_notes(a, from->sessions) }, { "unfit", list_unfit(a, fitness) },
		{ "storeHangs", value_bool(fitness_table_own(fitness).store_hangs) },
		{ "stalledNodes", list_stalled_nodes(a, from->sessions) },
		{ "denials", refusal_report(a, REFUSAL_OF_ACCOUNT, now_ms) },
		{ "webhookCalls", refusal_report(a, REFUSAL_OF_WEBHOOK, now_ms) });

	value_take(a, &member, &report, "problems");
	value_take(a, &member, &report, "pending");
	if (value_path(&report, "encryption.problem") != NULL)
		value_set(a, &member, "encryptionProblem",
			  *value_path(&report, "encryption.problem"));
	return OBJECT_OF(a, { "member", member },
			 { "stopped", health_stopped_rollouts(from->store, a) },
			 { "overdueBackups", list_overdue_backups(a, from->store) },
			 { "backupChecks", volume_report_failed_checks(from->store, a) });
}

/* ---- the cluster ---- */

static struct value describe_day(struct arena *a, int64_t unix_s)
{
	if (unix_s == 0)
		return value_str("");
	return value_str(arena_printf(a, "%.10s", arena_time_text(a, unix_s * 1000)));
}

static void describe_backups(struct arena *a, struct value *member)
{
	const struct backup_report r = backup_report_get(system_wall_ms());

	if (r.on)
		value_set(a, member, "backup",
			  OBJECT_OF(a, { "outOfDate", value_bool(r.out_of_date) },
				    { "localMs", value_int(r.local_ms) },
				    { "problem",
				      value_str(arena_strdup(a, backup_report_finding(&r))) }));
}

static void describe_crashes(struct arena *a, struct value *member)
{
	size_t count;
	const struct set_aside *items = set_aside_copy(a, &count);

	value_set_nonempty(a, member, "safeMode", safe_mode_cause(a));
	for (size_t i = 0; i < count; i++)
		value_append(a, value_need_list(a, member, "setAside"),
			     value_str(set_aside_text(a, &items[i])));
}

static const struct store_member *find_self(const struct store_status *st)
{
	for (size_t i = 0; i < st->member_count; i++)
		if (st->members[i].id == st->member_id)
			return &st->members[i];
	return NULL;
}

static struct value describe_self(struct arena *a, const struct health_sources *from,
				  const struct store_status *st, const struct value *own)
{
	const struct store_member *self = find_self(st);
	struct value member = value_copy(a, value_get(own, "member"));

	value_set_str(a, &member, "name", from->config->name);
	if (self != NULL) {
		value_set_str(a, &member, "role", store_member_role(st, self));
		value_set_str(a, &member, "version", arena_strdup(a, self->version));
	}
	value_set(a, &member, "isolated", value_bool(!st->ready));
	value_set(a, &member, "fellBehind", value_bool(st->fell_behind && st->leader_id != 0));
	value_set(a, &member, "disputed", value_bool(st->is_disputed));
	value_set(a, &member, "repairs", value_int(st->repairs));
	value_set(a, &member, "certificatesUntil", describe_day(a, from->certificates->expire_s));
	value_set_nonempty(a, &member, "hold", hold_name(hold_read(from->store)));
	describe_backups(a, &member);
	describe_crashes(a, &member);
	return member;
}

/* Another master reports its certificates and repairs itself. */
static struct value describe_other(struct arena *a, const struct store_status *st,
				   const struct store_member *m)
{
	struct value member =
		OBJECT_OF(a, { "name", value_str(arena_strdup(a, m->name)) },
			  { "role", value_str(m->reachable ? store_member_role(st, m) : "down") },
			  { "version", value_str(arena_strdup(a, m->version)) },
			  { "witness", value_bool(m->witness) });

	if (m->witness) {
		value_set(a, &member, "repairs", value_int(m->reported.repairs));
		value_set(a, &member, "certificatesUntil",
			  describe_day(a, m->reported.certificate_expires_s));
	}
	return member;
}

static struct value list_agents(struct arena *a, struct session_table *sessions)
{
	struct value list = value_list(), merged = value_list();
	size_t count;
	const struct session_entry *agents = session_table_copy(sessions, a, &count);

	for (size_t i = 0; i < count; i++)
		value_append(a, &list,
			     OBJECT_OF(a, { "name", value_str(agents[i].name) },
				       { "version", value_str(agents[i].version) },
				       { "address", value_str(agents[i].address) },
				       { "certificateUntil",
					 describe_day(a, agents[i].certificate_expires_s) }));
	full_add_sessions(a, &list, &merged);
	return merged;
}

struct value health_facts_of_cluster(struct arena *a, const struct health_sources *from,
				     const struct value *own, uint64_t uptime_ms)
{
	struct value members = value_list(), alarms = value_list(), facts, *self;
	struct store_status st;

	store_status_get(from->store, &st);
	self = value_append(a, &members, describe_self(a, from, &st, own));
	value_set(a, self, "hasRunLong", value_bool(uptime_ms > FIRST_BACKUP_MS));
	for (size_t i = 0; i < st.member_count; i++)
		if (st.members[i].id != st.member_id)
			value_append(a, &members, describe_other(a, &st, &st.members[i]));
	if (st.alarm_nospace)
		value_append(a, &alarms, value_str("NOSPACE"));
	/* The objects are judged during an election too, so that their faults keep their ages. */
	facts = OBJECT_OF(a, { "self", value_str(from->config->name) },
			  { "nowMs", value_int(system_wall_ms()) },
			  { "graceMs", value_int(GRACE_MS) },
			  { "status", OBJECT_OF(a, { "hasLeader", value_bool(true) },
						{ "storeBytes", value_int(st.used_bytes) },
						{ "quotaBytes", value_int(st.quota_bytes) },
						{ "alarms", alarms }, { "members", members },
						{ "agents", list_agents(a, from->sessions) }) });
	value_take(a, &facts, own, "stopped");
	value_take(a, &facts, own, "overdueBackups");
	value_take(a, &facts, own, "backupChecks");
	return facts;
}
