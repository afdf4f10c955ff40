/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod status` prints what the masters report, and the Nodes with their agents. [fields: unchecked] */
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "api/machinery/tripod/volume_tasks.h"
#include "base/address.h"
#include "base/os/system_clock.h"
#include "cli/backups/age.h"
#include "cli/client/find.h"
#include "cli/status/status.h"
#include "cli/grammar/call.h"
#include "cli/join/members.h"
#include "daemon/client/terminal.h"
#include "cli/settings/settings.h"
#include "cli/output/listing.h"
#include "health/health.h"

#define WATCH_MS         1000
#define VERDICT_ROWS_MAX 5
#define MIB              (1024.0 * 1024)

/* "2027-01-31", or "" if it is not known. */
static const char *format_day(struct arena *a, int64_t unix_s)
{
	time_t t = (time_t)unix_s;
	char text[16] = "";
	struct tm tm;

	if (unix_s != 0)
		strftime(text, sizeof(text), "%Y-%m-%d", gmtime_r(&t, &tm));
	return arena_strdup(a, text);
}

/* ---- tables ---- */

static void print_cluster(struct arena *a, const struct query *q)
{
	const Tripod__V1__ClusterStatus *c = query_newest(q);
	struct listing l = { .a = a };

	LISTING_ROW(&l, "CLUSTER", q->of->cluster);
	if (q->socket == NULL) /* A witness applies no keys. */
		LISTING_ROW(&l, "REVISION", listing_number(&l, c != NULL ? c->revision : 0));
	if (c != NULL && c->quota_bytes != 0)
		LISTING_ROW(&l, "STORE",
			    arena_printf(a, "%.1f of %.1f MiB", (double)c->store_bytes / MIB,
					 (double)c->quota_bytes / MIB));
	for (size_t i = 0; c != NULL && i < c->n_alarm; i++)
		LISTING_ROW(&l, "ALARM",
			    arena_printf(a, "%s: writes are refused, deletes are allowed",
					 c->alarm[i]));
	listing_print(&l);
}

static void print_members(struct arena *a, const struct query *q, bool wide)
{
	static const char *const header[] = { "NAME", "ID",      "ROLE",
					      "TERM", "APPLIED", "LAG",
					      "API",  "VERSION", "CERTIFICATES UNTIL" };
	struct listing l = { .a = a, .styles = wide ? NULL : ".?.??" };

	listing_note(&l, "");
	listing_add(&l, header, ARRAY_SIZE(header) - !wide);
	for (size_t i = 0; i < query_count_rows(q); i++) {
		struct member_row r = query_row(q, i);
		const char *api = wide || address_of_url(r.api) == NULL
					  ? r.api
					  : arena_host(a, address_of_url(r.api));
		const char *const cells[] = { r.name,
					      arena_printf(a, "%llx", (unsigned long long)r.id),
					      r.role,
					      listing_number(&l, (int64_t)r.term),
					      listing_number(&l, (int64_t)r.applied),
					      listing_number(&l, (int64_t)r.lag),
					      r.witness ? "none (witness)" : api,
					      r.version,
					      format_day(a, r.expires_s) };

		listing_add(&l, cells, ARRAY_SIZE(cells) - !wide);
		if (i < q->count && !r.up && q->masters[i].why != NULL)
			listing_note(&l,
				     arena_printf(a, "  does not answer: %s", q->masters[i].why));
		if (i >= q->count && !r.witness && q->socket == NULL)
			listing_note(
				&l,
				"  cannot be reached from here; shown as another master sees it");
		if (r.hold != NULL)
			listing_note(&l,
				     "  held: it serves no node until 'tripod cluster release'");
		if (r.safe_mode != NULL)
			listing_note(&l,
				     "  safe mode: it runs no controllers; see 'tripod doctor'");
		if (r.disputed)
			listing_note(
				&l,
				"  its state differs from another master's; see 'tripod doctor'");
		if (r.doubts_log)
			listing_note(&l,
				     "  it does not vote, since the end of its log may be missing");
		if (r.disk_full)
			listing_note(&l, "  its disk is full");
		if (r.witness && strcmp(r.role, "leader") == 0)
			listing_note(&l, "  writes wait until it has brought a master up to date");
		if (r.virtual_ip_missing)
			listing_note(&l, "  it cannot hold the virtual IP; its log has the reason");
	}
	listing_print(&l);
}

static void print_agents(struct arena *a, const struct agent_rows *agents)
{
	static const char *const readiness[] = {
		[AGENT_NOT_READY] = "no", [AGENT_READY] = "yes", [AGENT_UNKNOWN] = "?"
	};
	struct listing l = { .a = a, .styles = ".?" };

	listing_note(&l, "");
	LISTING_ROW(&l, "AGENT", "ADDRESS", "READY", "PODS", "VERSION", "CERTIFICATE UNTIL");
	for (size_t i = 0; i < agents->count; i++) {
		const struct agent_row *r = &agents->items[i];

		if (r->session == NULL)
			LISTING_ROW(&l, r->name, r->address, readiness[r->readiness], "-", "-",
				    "-");
		else
			LISTING_ROW(&l, r->name, r->address, readiness[r->readiness],
				    listing_number(&l, r->session->pods), r->session->version,
				    format_day(a, r->session->certificate_expires_s));
	}
	if (agents->count > 0)
		listing_print(&l);
}

static void describe_backups(const struct query *q, struct listing *l)
{
	size_t n = 0;

	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__BackupStatus *b = backup_status_of(q->masters[i].answer);

		if (b != NULL && b->on)
			LISTING_ROW(l, n++ == 0 ? "BACKUPS" : "",
				    arena_printf(l->a, "%s: %s", q->masters[i].name,
						 backup_age_text(l->a, q->masters[i].answer)));
	}
	if (n == 0 && backup_status_of(query_newest(q)) != NULL)
		LISTING_ROW(l, "BACKUPS", "off");
}

static void describe_problems(const struct agent_rows *agents, struct listing *l)
{
	size_t n = 0;

	if (agents->failure != NULL)
		LISTING_ROW(l, "NODES", arena_printf(l->a, "cannot be read: %s", agents->failure));
	for (size_t i = 0; agents->failure == NULL && i < agents->count; i++) {
		const struct agent_row *r = &agents->items[i];

		if (r->readiness != AGENT_READY && n++ < AGENT_PROBLEMS_MAX)
			LISTING_ROW(l, n == 1 ? "NODES" : "",
				    arena_printf(l->a, "%s: %s", r->name, r->problem));
	}
	if (n > AGENT_PROBLEMS_MAX)
		LISTING_ROW(l, "", arena_printf(l->a, "and %zu more", n - AGENT_PROBLEMS_MAX));
}

static const char *count_findings(struct arena *a, const struct value *items)
{
	size_t errors = 0, warnings;

	VALUE_FOR(item, items)
		errors += value_is(value_get(item, "level"), "error");
	warnings = value_count(items) - errors;
	return arena_printf(a, "%zu error%s, %zu warning%s", errors, errors == 1 ? "" : "s",
			    warnings, warnings == 1 ? "" : "s");
}

static void describe_verdict(const struct findings *found, struct listing *l)
{
	const struct value report = findings_report(l->a, found),
			   *items = value_get(&report, "findings");

	if (value_empty(items)) {
		LISTING_ROW(l, "VERDICT", "no fault in the state of masters and nodes");
		return;
	}
	LISTING_ROW(l, "VERDICT",
		    arena_printf(l->a, "%s; 'tripod doctor' explains them",
				 count_findings(l->a, items)));
	for (size_t i = 0; i < min(value_count(items), (size_t)VERDICT_ROWS_MAX); i++) {
		const struct value *item = value_at(items, i);
		const char *where = health_join_names(l->a, value_get(item, "where"));

		LISTING_ROW(l, "",
			    arena_printf(l->a, "%s%s%s", where, where[0] != '\0' ? ": " : "",
					 value_get_cstr(l->a, item, "text")));
	}
}

/* These lines come last, because scripts find the earlier ones by their numbers. */
static void print_notes(struct arena *a, const struct query *q, const struct agent_rows *agents,
			const struct findings *found)
{
	const struct value differences = settings_find_differences(a, q);
	const struct members_count members = members_count_answers(q);
	struct listing l = { .a = a };

	listing_note(&l, "");
	describe_backups(q, &l);
	describe_problems(agents, &l);
	if (agents->unverified_claims > 0)
		LISTING_ROW(&l, "VOLUMES",
			    arena_printf(a, "%zu may be lost: " VOLUME_UNVERIFIED_ADVICE,
					 agents->unverified_claims));
	for (size_t i = 0; i < value_item_count(&differences); i++)
		LISTING_ROW(&l, "SETTINGS", value_cstr(a, value_item(&differences, i)));
	if (query_newest(q) != NULL && !query_has_leader(q))
		LISTING_ROW(
			&l, "LEADER",
			"none: the API answers only from old state, and nothing can be changed");
	if (members.voters > 0)
		LISTING_ROW(&l, "MAJORITY", members_describe(a, members));
	describe_verdict(found, &l);
	listing_print(&l);
}

/* ---- JSON ---- */

static struct value describe_agent(struct arena *a, const struct agent_row *r)
{
	static const Tripod__V1__AgentStatus none = TRIPOD__V1__AGENT_STATUS__INIT;
	const Tripod__V1__AgentStatus *s = r->session ?: &none;
	struct value agent = OBJECT_OF(
		a, { "name", value_str(r->name) }, { "address", value_str(r->address) },
		{ "ready", value_bool(r->readiness == AGENT_READY) },
		{ "pods", value_int(s->pods) }, { "version", value_str(s->version) },
		{ "certificateUntil", value_str(format_day(a, s->certificate_expires_s)) },
		{ "connected", value_bool(r->session != NULL) },
		{ "problem", value_str(r->problem) });

	if (r->other_address != NULL)
		value_set_str(a, &agent, "otherAddress", r->other_address);
	return agent;
}

static struct value describe_member(struct arena *a, const struct query *q, size_t i)
{
	const Tripod__V1__BackupStatus *b =
		i < q->count ? backup_status_of(q->masters[i].answer) : NULL;
	struct member_row r = query_row(q, i);
	struct value member =
		OBJECT_OF(a, { "name", value_str(r.name) },
			  { "id", value_str(arena_printf(a, "%llx", (unsigned long long)r.id)) },
			  { "role", value_str(r.role) }, { "witness", value_bool(r.witness) },
			  { "api", value_str(r.api) }, { "etcd", value_str(r.etcd) },
			  { "peer", value_str(r.peer) }, { "term", value_int((int64_t)r.term) },
			  { "applied", value_int((int64_t)r.applied) },
			  { "lag", value_int((int64_t)r.lag) }, { "version", value_str(r.version) },
			  { "virtualIPMissing", value_bool(r.virtual_ip_missing) },
			  { "certificatesUntil", value_str(format_day(a, r.expires_s)) });

	if (r.disputed)
		value_set(a, &member, "disputed", value_bool(true));
	if (r.doubts_log)
		value_set(a, &member, "doubtsLog", value_bool(true));
	if (r.last_log_term > 0) {
		value_set(a, &member, "lastLogTerm", value_int((int64_t)r.last_log_term));
		value_set(a, &member, "lastLogIndex", value_int((int64_t)r.last_log_index));
	}
	if (r.disk_full)
		value_set(a, &member, "diskFull", value_bool(true));
	if (r.repairs > 0)
		value_set(a, &member, "repairs", value_int(r.repairs));
	value_set_nonempty(a, &member, "hold", r.hold);
	value_set_nonempty(a, &member, "safeMode", r.safe_mode);
	for (size_t k = 0; k < r.set_aside_count; k++)
		value_append(a, value_need_list(a, &member, "setAside"), value_str(r.set_aside[k]));
	if (b != NULL && b->on)
		value_set(a, &member, "backup", backup_status_describe(a, b));
	return member;
}

struct value status_describe(struct arena *a, const struct query *q,
			     const struct agent_rows *agents)
{
	const Tripod__V1__ClusterStatus *c = query_newest(q);
	struct value root = OBJECT_OF(a, { "cluster", value_str(q->of->cluster) },
				      { "revision", value_int(c != NULL ? c->revision : 0) },
				      { "hasLeader", value_bool(query_has_leader(q)) },
				      { "alarms", value_list() }, { "members", value_list() },
				      { "agents", value_list() });

	if (c != NULL) {
		value_set(a, &root, "mayFail",
			  value_int(max(members_spare(members_count_answers(q)), 0)));
		value_set(a, &root, "storeBytes", value_int(c->store_bytes));
		value_set(a, &root, "quotaBytes", value_int(c->quota_bytes));
	}
	for (size_t i = 0; c != NULL && i < c->n_alarm; i++)
		value_append(a, value_get(&root, "alarms"), value_str(c->alarm[i]));
	for (size_t i = 0; i < query_count_rows(q); i++)
		value_append(a, value_get(&root, "members"), describe_member(a, q, i));
	for (size_t i = 0; i < agents->count; i++)
		value_append(a, value_get(&root, "agents"), describe_agent(a, &agents->items[i]));
	if (agents->failure != NULL)
		value_set_str(a, &root, "nodesError", agents->failure);
	if (agents->unverified_claims > 0)
		value_set(a, &root, "unverifiedClaims",
			  value_int((int64_t)agents->unverified_claims));
	value_set(a, &root, "differences", settings_find_differences(a, q));
	return root;
}

/* ---- the command ---- */

/* By the judges of `tripod doctor`, without objects and probes. */
static struct findings judge_status(struct arena *a, struct masters *m, const struct query *q,
				    const struct value *status)
{
	struct value *facts = ARENA_NEW(a, struct value);

	*facts = OBJECT_OF(a, { "status", value_copy(a, status) },
			   { "nowMs", value_int(system_wall_ms()) });
	status_add_facts(a, m, q, facts);
	return health_judge(a, facts);
}

static const char *name_verdict(const struct findings *found)
{
	if (findings_count(found, FINDING_ERROR) > 0)
		return finding_level_name(FINDING_ERROR);
	return finding_level_name(findings_count(found, FINDING_WARNING) > 0 ? FINDING_WARNING
									     : FINDING_OK);
}

/* `separator` precedes the tables. */
static struct err *show_status(struct call *call, struct masters *m, const char *separator)
{
	scoped_query q = { 0 };
	scoped_arena a = { 0 };
	struct agent_rows agents;
	struct findings found;
	struct value status;

	TRY(query_masters(m, &q));
	agents = query_agents(&a, m, &q);
	call->status =
		query_count_up(&q) * 2 > query_count_rows(&q) && query_has_leader(&q) ? 0 : 1;
	status = status_describe(&a, &q, &agents);
	found = judge_status(&a, m, &q, &status);
	if (call_wants_json(call)) {
		const struct value report = findings_report(&a, &found);

		value_set_str(&a, &status, "verdict", name_verdict(&found));
		value_take(&a, &status, &report, "findings");
		terminal_print_json(status);
		return NULL;
	}
	fputs(separator, stdout);
	print_cluster(&a, &q);
	print_members(&a, &q,
		      !isatty(STDOUT_FILENO) || strcmp(call_text(call, "output"), "wide") == 0);
	print_agents(&a, &agents);
	print_notes(&a, &q, &agents, &found);
	return NULL;
}

struct err *run_status(struct call *call)
{
	const char *clear_screen = terminal_has_color(STDOUT_FILENO) ? "\033[H\033[J" : NULL;
	scoped_masters m = { 0 };

	TRY(masters_open(call_text(call, "cluster"), call_text(call, "context"), &m));
	if (!call_has(call, "watch"))
		return show_status(call, &m, "");
	for (const char *separator = "";; separator = "\n") {
		TRY(show_status(call, &m, clear_screen ?: separator));
		TRY(terminal_flush());
		request_pause(WATCH_MS);
	}
}
