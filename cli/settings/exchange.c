/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads and writes the stored settings, and asks the masters what they make of them. [fields: unchecked] */
#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/server/settings/table.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "cli/settings/document.h"
#include "cli/settings/settings.h"

#define WITHIN_MS 30000
#define POLL_MS   100
#define STATUS_MS 2000

struct err *settings_read(struct settings_run *r, size_t master)
{
	struct err *e = request_api(&r->masters.targets[master], "GET", CLUSTER_SETTINGS_PATH, NULL,
				    r->a, &r->state);
	const char *name = r->masters.names[master];

	TRY(err_wrap(e, "%s", name));
	json_numbers(&r->state);
	if (value_get(&r->state, "settings") == NULL)
		return err_new(ERR_CORRUPT, "%s sent no settings", name);
	r->before = value_copy(r->a, value_get(&r->state, "settings"));
	return NULL;
}

struct err *settings_read_history(struct settings_run *r, struct value *ret)
{
	struct value answer;

	TRY(request_api(&r->masters.targets[0], "GET", CLUSTER_SETTINGS_PATH "?history=true", NULL,
			r->a, &answer));
	if (value_get(&answer, "history") == NULL)
		return err_new(ERR_CORRUPT, "%s sent no history", r->masters.names[0]);
	*ret = *value_get(&answer, "history");
	json_numbers(ret);
	return NULL;
}

static struct err *read_reports(struct settings_run *r)
{
	r->reports = value_object();
	r->agent_notes = value_list();
	for (size_t i = 0; i < r->masters.count; i++) {
		TRY(settings_read(r, i));
		value_set(r->a, &r->reports, r->masters.names[i],
			  value_copy(r->a, value_get(&r->state, "report")));
		value_append(r->a, &r->agent_notes,
			     value_copy(r->a, value_path(&r->state, "agents.notes")));
	}
	value_sort(&r->reports);
	return NULL;
}

struct err *settings_open(struct settings_run *r, struct masters *m)
{
	r->changed = value_list();
	return query_ready(m, "the settings", &r->masters) ?: read_reports(r);
}

struct err *settings_write(struct settings_run *r)
{
	const struct value before = r->before, wanted = *value_get(&r->state, "settings");
	const struct value changed = document_changes(r->a, &before, &wanted);
	const uint64_t deadline_ms = system_monotonic_ms() + WITHIN_MS;

	for (;;) {
		const int64_t revision = value_integer(value_get(&r->state, "revision"));
		struct value answer,
			body = OBJECT_OF(r->a, { "revision", value_int(revision) },
					 { "settings", *value_get(&r->state, "settings") },
					 { "objects", r->objects },
					 { "undoes", value_int(r->undoes) });
		struct err *e = request_api(&r->masters.targets[0], "PUT", CLUSTER_SETTINGS_PATH,
					    &body, r->a, &answer);
		scoped_err struct err *unread = NULL;

		if (e == NULL || e->code != ERR_CONFLICT || system_monotonic_ms() > deadline_ms)
			return e;
		unread = settings_read(r, 0);
		if (unread != NULL || value_integer(value_get(&r->state, "revision")) == revision)
			return e;
		for (size_t i = 0; i < value_item_count(&changed); i++) {
			const char *name = value_cstr(r->a, value_item(&changed, i));

			if (!document_same(r->a, value_get(&before, name),
					   value_get(&r->before, name)))
				return err_wrap(e, "%s", name);
			value_take(r->a, value_get(&r->state, "settings"), &wanted, name);
		}
		err_free(e);
	}
}

static long long get_number(const struct settings_run *r, const char *path)
{
	return value_integer(value_path(&r->state, path));
}

/* Agents that stay behind are no error: one may be on its way to another master. */
static struct err *wait_for_master(struct settings_run *r, size_t master, bool waits_for_agents)
{
	const uint64_t deadline_ms = system_monotonic_ms() + WITHIN_MS;

	for (;; request_pause(POLL_MS)) {
		const bool late = system_monotonic_ms() > deadline_ms;

		TRY(settings_read(r, master));
		if (get_number(r, "report.revision") >= get_number(r, "revision") &&
		    (late || !waits_for_agents || get_number(r, "agents.behind") == 0))
			return NULL;
		if (late)
			return err_new(ERR_TIMEOUT, "%s has not applied them, see its log",
				       r->masters.names[master]);
	}
}

static size_t print_members(struct settings_run *r, const char *prefix, const char *path)
{
	const struct value *texts = value_path(&r->state, path);

	for (size_t i = 0; i < value_member_count(texts); i++)
		fprintf(stderr, "%s %s: %s\n", prefix,
			arena_text(r->a, member_key(value_member_at(texts, i))),
			value_cstr(r->a, &value_member_at(texts, i)->value));
	return value_count(texts);
}

static void print_count(const char *master, long long count, const char *what)
{
	if (count > 0)
		fprintf(stderr, "%s: nodes that %s: %lld\n", master, what, count);
}

/* Whether a text below `path` of the last answer names one of the settings in r->changed. */
static bool mentions_change(struct settings_run *r, const char *path)
{
	const struct value texts = value_copy(r->a, value_path(&r->state, path));

	for (char *rest = arena_strdup(r->a, document_text(r->a, &texts)); rest != NULL;) {
		const char *word = strsep(&rest, " ,:;[\"");

		if (value_list_has(&r->changed, BYTES_STR(word)))
			return true;
	}
	return false;
}

struct err *settings_confirm(struct settings_run *r, bool waits_for_agents)
{
	size_t problems = 0;

	for (size_t i = 0; i < r->masters.count; i++) {
		const char *name = r->masters.names[i], *pending;
		long long named;

		TRY(err_wrap(wait_for_master(r, i, waits_for_agents), "the settings are stored"));
		problems += print_members(r, arena_printf(r->a, "%s:", name), "report.problems");
		pending = value_cstr(r->a, value_path(&r->state, "report.pending"));
		if (pending[0] != '\0')
			fprintf(stderr, "%s: pending until a restart: %s\n", name, pending);
		named = (long long)print_members(r, "node", "agents.notes");
		r->pending |=
			mentions_change(r, "report.pending") || mentions_change(r, "agents.notes");
		print_count(name, get_number(r, "agents.noted") - named, "have such notes too");
		if (config_select(r->a, &r->before, CONFIG_AGENT, SCOPE_RESTART).len == 0)
			continue;
		r->pending |= waits_for_agents && get_number(r, "agents.behind") > 0;
		print_count(name, get_number(r, "agents.behind"),
			    "have not confirmed the settings yet");
	}
	return problems == 0 ? NULL
			     : err_new(ERR_UNAVAILABLE,
				       "the settings are stored, but not all are in use");
}

static void add_other_networks(struct arena *a, const struct value *notes, struct value *sentences)
{
	for (size_t i = 0; notes->type == VALUE_OBJECT && i < value_member_count(notes); i++) {
		const char *node = arena_text(a, member_key(value_member_at(notes, i)));
		const char *note = value_cstr(a, &value_member_at(notes, i)->value);

		note = terminal_printable(a, arena_strndup(a, note, strcspn(note, ";")));
		if (strstr(note, CONFIG_NETWORK_NOTE) == note)
			value_append(a, sentences,
				     value_str(arena_printf(a, "node %s %s", node, note)));
	}
}

struct value settings_find_differences(struct arena *a, const struct query *q)
{
	struct value sentences = value_list();
	scoped_err struct err *e = NULL;
	struct settings_run r = { a };

	for (const struct master_status *s = q->masters; s < q->masters + q->count; s++) {
		if (e != NULL || q->socket != NULL || s->answer == NULL || !s->answer->ready)
			continue;
		e = masters_target(q->of, MASTERS_REST, s->address,
				   &r.masters.targets[r.masters.count]);
		r.masters.targets[r.masters.count].timeout_ms = STATUS_MS;
		r.masters.names[r.masters.count++] = s->name;
	}
	if (e != NULL || (e = read_reports(&r)) != NULL)
		return sentences;
	for (EACH_CONFIG_KEY(k)) {
		const struct document_entry entry = document_find_key(a, &r.before, &r.reports, k);
		scoped_buf text = { 0 };

		if (entry.source != SOURCE_FILES_DIFFER)
			continue;
		buf_printf(&text, "the files of the masters differ in %s", k->name);
		for (size_t i = 0; i < value_member_count(&entry.value); i++) {
			const struct member *m = value_member_at(&entry.value, i);

			buf_printf(&text, "%s %.*s has ", i == 0 ? ":" : ",", (int)m->key_len,
				   m->key);
			buf_add_str(&text, document_text(a, &m->value));
		}
		value_append(a, &sentences, value_str(arena_text(a, buf_bytes(&text))));
	}
	VALUE_FOR(notes, &r.agent_notes)
		add_other_networks(a, notes, &sentences);
	return sentences;
}
