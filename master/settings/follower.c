/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the stored settings -> each row of their table -> a report.
 *
 * The watch only wakes the main thread, which may block on the disk. No setting ends the master or keeps it
 * from starting: an error goes to the log and the report. [fields: unchecked]
 */
#define LOG_COMPONENT "master"
#include "master/settings/follower.h"

#include <urcu/urcu-memb.h>

#include "base/log.h"
#include "daemon/config/layers.h"
#include "daemon/order_restart.h"
#include "master/settings/defaults.h"

/* If they cannot be read, each row gets a document that it refuses. */
static struct value read_settings(struct arena *a, const struct store_kv *stored)
{
	struct value settings;
	scoped_err struct err *e = cluster_settings_parse(a, stored, &settings);

	for (size_t i = 0; e != NULL && setting_at(i) != NULL; i++)
		value_set(a, &settings, setting_at(i)->name, value_null());
	return settings;
}

static bool is_change(struct arena *a, const struct setting_change *c)
{
	if (c->before == NULL || c->document == NULL)
		return c->before != c->document;
	return !value_equal(a, c->before, c->document);
}

static void add_problem(struct arena *a, struct value *problems, const char *name, const char *why)
{
	log_error("cannot apply a setting of the cluster", LOG_STR("setting", name),
		  LOG_STR("why", why));
	value_set_str(a, problems, name, arena_strdup(a, why));
}

/* Returns the problems by name. */
static struct value apply_rows(struct master_settings *s, struct arena *a,
			       const struct store_kv *stored, const struct value *failed)
{
	const struct config *own = s->config;
	const struct setting_target target = {
		.login = &s->login,
		.audit = s->audit,
		.dir = own->dir,
		.own_audit = &own->audit,
		.own_gates = value_copy(a, value_get(&own->values, "featureGates")),
		.own_versions = value_copy(a, value_get(&own->values, "runtimeConfig")),
	};
	const struct value before = read_settings(a, s->applied), now = read_settings(a, stored);
	struct value problems = value_object();

	for (size_t i = 0; setting_at(i) != NULL; i++) {
		const struct setting *row = setting_at(i);
		const struct setting_change c = { row, &target, value_get(&before, row->name),
						  value_get(&now, row->name) };
		scoped_err struct err *e = NULL;

		if (!is_change(a, &c) && value_get(failed, row->name) == NULL)
			continue;
		e = row->apply(&c);
		if (e != NULL)
			add_problem(a, &problems, row->name, e->message);
		else
			log_info("applied a setting of the cluster", LOG_STR("setting", row->name));
	}
	for (size_t i = 0; i < value_member_count(&now); i++) {
		if (setting_find(member_key(value_member_at(&now, i))) == NULL &&
		    config_cluster_key(member_key(value_member_at(&now, i))) == NULL)
			add_problem(a, &problems,
				    arena_text(a, member_key(value_member_at(&now, i))),
				    "this release does not know it");
	}
	return problems;
}

/*
 * A master that began with an empty store assumes a new cluster until it knows better. Otherwise it would
 * drop the history that comes with a snapshot, or store the first Secrets unencrypted.
 */
static struct value read_defaults(struct master_settings *s, struct arena *a,
				  const struct store_kv *recorded, bool settled)
{
	struct value record;

	if (recorded == NULL && s->login.unknown && !settled)
		record = defaults_record(a, s->config, NULL);
	else
		err_free(cluster_settings_parse(a, recorded, &record));
	return defaults_layer(a, s->config, &record);
}

static void apply_stored(struct master_settings *s, struct store_kv *stored,
			 const struct store_kv *recorded, bool settled)
{
	scoped_arena a = { 0 };
	const struct value last = login_copy(&s->login, LOGIN_REPORT, &a);
	const struct value *failed = value_get(&last, "problems");
	const int64_t defaults_revision = recorded != NULL ? recorded->mod_revision : 0;
	struct value report = value_object(), settings, defaults;

	if (stored == s->applied && value_empty(failed) && s->settled &&
	    s->defaults_revision == defaults_revision)
		return;
	s->defaults_revision = defaults_revision;
	settings = read_settings(&a, stored);
	defaults = read_defaults(s, &a, recorded, settled);
	value_set(&a, &report, "problems", apply_rows(s, &a, stored, failed));
	master_tuning_update(&s->tuning, &a, &settings, &defaults, settled, &report);
	order_restart_note_pending(value_get_cstr(&a, &report, "pending"));
	value_set(&a, &report, "revision", value_int(stored != NULL ? stored->mod_revision : 0));
	value_take(&a, &report, &last, "encryption"); /* Of master/encryption/keeper.h. */
	err_free(login_set(&s->login, LOGIN_REPORT, &report));
}

void master_settings_update(struct master_settings *s)
{
	struct store_status st;
	struct store_kv *stored, *recorded;
	bool settled;

	urcu_memb_register_thread();
	store_status_get(s->store, &st);
	settled =
		s->settled || (st.ready && (store_revision(s->store) > 1 || s->config->store_only));
	recorded = store_get_now(s->store, BYTES_STR(CLUSTER_DEFAULTS_KEY), NULL);
	stored = store_get_now(s->store, BYTES_STR(CLUSTER_SETTINGS_KEY), NULL);
	apply_stored(s, stored, recorded, settled);
	store_kv_unref(recorded);
	store_kv_unref(s->applied);
	s->applied = stored;
	urcu_memb_unregister_thread();
	if (settled)
		s->login.unknown = false;
	s->settled = settled;
}

void master_settings_start(struct master_settings *s, struct store *store, struct loop *loop,
			   const struct config *config, struct audit_log *audit)
{
	s->store = store;
	s->config = config;
	s->audit = audit;
	login_init(&s->login, loop);
	s->authority = master_settings_authority(config->pki);
	s->login.authority = &s->authority;
	s->login.unknown = store_revision(store) <= 1;
	master_settings_update(s);
}

void master_settings_stop(struct master_settings *s)
{
	store_kv_unref(s->applied);
}

void master_settings_deinit(struct master_settings *s)
{
	login_deinit(&s->login);
	master_tuning_deinit(&s->tuning);
}
