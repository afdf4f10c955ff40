/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod encryption` changes the setting of that name, and waits while the masters carry it out. They do
 * so without the command too. [fields: unchecked]
 */

#include "api/server/settings/encryption.h"
#include "base/rand.h"
#include "cli/settings/settings.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"
#include "cli/output/listing.h"

#define CHANGE_MS 600000
#define STATUS_MS 10000
#define POLL_MS   250

static const struct value *get_report(const struct settings_run *r, const char *name)
{
	return value_get(value_path(&r->state, "report.encryption"), name);
}

static bool has_reported(const struct settings_run *r)
{
	return get_report(r, "revision") != NULL &&
	       value_integer(get_report(r, "revision")) >=
		       value_integer(value_get(&r->state, "revision"));
}

static bool is_rewritten(const struct settings_run *r, const struct value *member)
{
	return value_integer(value_get(member, "rewritten")) >=
	       value_integer(get_report(r, "generation"));
}

/* A witness keeps its log while a master is down. */
static bool is_complete(const struct settings_run *r)
{
	bool all_reachable = true, witness_done = true;

	VALUE_FOR(m, value_get(&r->state, "members")) {
		if (!value_true(value_get(m, "reachable")))
			all_reachable = false;
		else if (value_true(value_get(m, "witness")))
			witness_done = is_rewritten(r, m);
		else if (!is_rewritten(r, m))
			return false;
	}
	return has_reported(r) && value_true(get_report(r, "current")) &&
	       (witness_done || !all_reachable);
}

/* In a pipe, scripts look for lines such as "encryption: on". */
static void add_line(struct listing *l, const char *label, const char *name, const char *text)
{
	if (terminal_columns() > 0)
		LISTING_ROW(l, label, text);
	else
		listing_note(l, arena_printf(l->a, "%s: %s", name, text));
}

static void print_state(const struct settings_run *r)
{
	const struct value *members = value_get(&r->state, "members");
	int64_t generation = value_integer(get_report(r, "generation"));
	bool on = value_true(get_report(r, "on")), secrets = value_true(get_report(r, "secrets"));
	bool kms = value_true(get_report(r, "kms")),
	     pending = !value_true(get_report(r, "current"));
	struct listing l = { .a = r->a };
	struct value list = value_list();

	add_line(&l, "ENCRYPTION", "encryption",
		 !on       ? "off"
		 : secrets ? "on"
			   : "on, but not for Secrets");
	if (on)
		add_line(&l, "KEY", "key",
			 arena_printf(r->a,
				      "generation %lld, AES-256-GCM, protected by peer-ca.key%s",
				      (long long)generation, kms ? " and KMS" : ""));
	if (pending)
		listing_note(&l, "a change is pending");
	if (generation > 0 && terminal_columns() > 0) {
		listing_note(&l, "");
		LISTING_ROW(&l, "MEMBER", "STATE");
	}
	for (size_t i = 0; generation > 0 && i < value_count(members); i++) {
		const char *name = value_get_cstr(r->a, value_at(members, i), "name");
		bool complete = is_rewritten(r, value_at(members, i));

		add_line(&l, name, name, complete ? "complete" : "still has files from before");
		value_append(r->a, &list,
			     OBJECT_OF(r->a, { "name", value_str(name) },
				       { "complete", value_bool(complete) }));
	}
	listing_print_as(&l, call_wants_json(r->call),
			 OBJECT_OF(r->a, { "on", value_bool(on) },
				   { "secrets", value_bool(secrets) }, { "kms", value_bool(kms) },
				   { "pending", value_bool(pending) },
				   { "generation", value_int(generation) }, { "members", list }));
}

static struct err *ask_masters(struct settings_run *r, bool (*holds)(const struct settings_run *r),
			       bool *ret_all)
{
	*ret_all = true;
	for (size_t i = 0; i < r->masters.count; i++) {
		TRY(settings_read(r, i));
		if (has_reported(r) && get_report(r, "problem") != NULL) {
			print_state(r);
			return err_new(ERR_UNAVAILABLE, "%s: %s; it tries again every minute",
				       r->masters.names[i],
				       value_cstr(r->a, get_report(r, "problem")));
		}
		*ret_all &= holds(r);
	}
	return NULL;
}

static struct err *print_when(const struct settings_run *from,
			      bool (*holds)(const struct settings_run *r), uint64_t within_ms)
{
	struct wait w = { within_ms, POLL_MS, "the masters to rewrite their files" };

	for (;;) {
		struct settings_run r = *from;
		scoped_arena a = { 0 };
		bool all;

		r.a = &a;
		TRY(ask_masters(&r, holds, &all));
		if (all) {
			print_state(&r);
			return NULL;
		}
		if (!wait_again(&w))
			return err_new(ERR_TIMEOUT, "the masters are still at work; see their "
						    "logs, and 'tripod encryption status' later");
	}
}

struct err *encryption_store(struct settings_run *r, struct value *settings, struct value document)
{
	for (size_t i = 0; i < r->masters.count; i++) {
		struct settings_run probe = *r;

		TRY(settings_read(&probe, i));
	}
	value_set(r->a, settings, ENCRYPTION_SETTING, document);
	TRY(settings_write(r));
	return err_wrap(print_when(r, is_complete, CHANGE_MS), "the setting is stored");
}

/* ---- actions ---- */

static struct err *show_status(struct settings_run *r, struct value *settings, char **args)
{
	return print_when(r, has_reported, STATUS_MS);
}

static struct err *store_generated(struct settings_run *r, struct value *settings)
{
	uint8_t secret[32];

	rand_secure(secret, sizeof(secret));
	return encryption_store(r, settings,
				encryption_document(r->a, BYTES(secret, sizeof(secret))));
}

static bool is_wanted(struct settings_run *r, const struct value *document)
{
	scoped_err struct err *e = NULL;
	struct encryption_plan plan;

	if (document == NULL)
		return value_true(get_report(r, "on"));
	e = encryption_plan_make(r->a, document, &plan);
	return e != NULL || plan.rule_count > 0;
}

/* It never replaces a configuration with further resources or a KMS. */
static struct err *turn_on(struct settings_run *r, struct value *settings, char **args)
{
	if (is_wanted(r, value_get(settings, ENCRYPTION_SETTING)))
		return print_when(r, is_complete, CHANGE_MS);
	return store_generated(r, settings);
}

static struct err *turn_off(struct settings_run *r, struct value *settings, char **args)
{
	return encryption_store(r, settings, encryption_document(r->a, BYTES(NULL, 0)));
}

static struct err *rotate_key(struct settings_run *r, struct value *settings, char **args)
{
	struct value *document = value_get(settings, ENCRYPTION_SETTING);

	if (!is_wanted(r, document))
		return err_new(ERR_CONFLICT,
			       "encryption is off; 'tripod encryption on' makes a key");
	if (document == NULL || document->type != VALUE_OBJECT)
		return store_generated(r, settings);
	value_set_str(r->a, document, "rotation", arena_uuid(r->a));
	return encryption_store(r, settings, *document);
}

struct err *run_encryption(struct call *call)
{
	static const struct settings_action actions[] = {
		{ "status", show_status },
		{ "on", turn_on },
		{ "off", turn_off },
		{ "rotate", rotate_key },
	};

	return settings_run_action(call, actions);
}
