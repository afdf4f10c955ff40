/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: settings, file and defaults -> a configuration -> store, admission, controllers, agents. [fields: unchecked] */
#include "master/settings/tuning.h"

#include "api/machinery/codec/json.h"
#include "api/server/credentials/records.h"
#include "api/server/session/session_table.h"
#include "daemon/config/layers.h"
#include "master/control/control.h"
#include "api/server/settings/table.h"
#include "store/tuning.h"

/* The settings hold the quota itself. A thief must not keep a credential by filling the store. */
static const char *const beyond_quota[] = { CLUSTER_SETTINGS_KEY, REVOCATIONS_PREFIX, NULL };

/* One for each change of a key. All are kept, since other threads read them without a lock. */
struct generation {
	struct generation *previous;
	struct config config;
	const char *for_agents;
	struct store *store;
	struct store_tuning for_store;
	struct loop_post post;
};

/* An agent whose file lacks a key of the masters gets their value. */
static const char *describe_for_agents(struct arena *a, const struct value *settings,
				       const struct value *of_master)
{
	const struct config_key *key = config_key_find(BYTES_STR("podNetwork"));
	const struct value network = config_value_of(of_master, key);
	struct value layers = value_object(),
		     defaults = config_select(a, of_master, CONFIG_AGENT, SCOPE_FIXED);

	if (!value_is(value_get(&defaults, "podNetwork"), "wireguard"))
		value_remove(&defaults, "podCIDR"); /* It would only cost a restart. */
	value_set(a, &layers, "settings", config_select(a, settings, CONFIG_AGENT, SCOPE_RESTART));
	value_set(a, &layers, "defaults", defaults);
	/* The default is left out: during an upgrade, agents of another release have their own. */
	if (!value_is(&network, key->fallback) || value_get(of_master, key->name) != NULL)
		value_set(a, &layers, key->name, network);
	value_sort(value_get(&layers, "settings"));
	value_sort(value_get(&layers, "defaults"));
	return arena_json_text(a, &layers);
}

static void tune_store(struct loop_post *post)
{
	const struct generation *g = container_of(post, struct generation, post);

	store_tune(g->store, &g->for_store);
}

static void use_generation(struct master_tuning *t, const struct value *values,
			   const char *for_agents, bool settled)
{
	struct generation *g = NEW(struct generation);
	struct config *c = &g->config;

	ASSERT(config_parse(NULL, values, c) == NULL);
	g->for_agents = arena_strdup(&c->arena, for_agents);
	g->store = t->store;
	g->for_store = (struct store_tuning){ .quota_bytes = c->quota_bytes,
					      .exempt_prefixes = beyond_quota,
					      .compact_age_ms = c->revisions_ms,
					      .timeline_ms = c->store_only ? 0 : c->history_ms,
					      .timeline_bytes = c->history_bytes,
					      .renewals_in_memory = c->renewals_in_memory };
	/* The cluster may keep more history than a master knows that has not caught up. */
	if (!settled && g->for_store.timeline_ms > 0) {
		g->for_store.timeline_ms = config_key_find(BYTES_STR("historyRetention"))->max;
		g->for_store.timeline_bytes = config_key_find(BYTES_STR("historyBytes"))->max;
	}
	g->previous = t->generations;
	t->generations = g;
	t->current = c;
	if (g->previous == NULL)
		tune_store(&g->post);
	else
		loop_post(t->store_loop, &g->post, tune_store);
	admission_settings = &c->admission;
	session_table_set_settings(t->sessions, g->for_agents);
	if (t->started == NULL)
		session_table_set_grace(t->sessions, (uint32_t)c->node_grace_ms);
	if (t->control != NULL)
		control_reconfigure(t->control, c);
}

void master_tuning_update(struct master_tuning *t, struct arena *a, const struct value *settings,
			  const struct value *defaults, bool settled, struct value *report)
{
	struct value layers = value_object(), values, running, in_effect;
	const char *for_agents;

	value_set(a, &layers, "settings", config_select(a, settings, CONFIG_MASTER, SCOPE_RESTART));
	value_set(a, &layers, "defaults", config_select(a, defaults, CONFIG_MASTER, SCOPE_FIXED));
	values = config_layers_merge(a, &t->file->values, &layers,
				     value_need_object(a, report, "problems"));
	for_agents = describe_for_agents(a, settings, &values);
	running = value_copy_shallow(a, t->started != NULL ? &t->started->values : &values);
	/* The only fixed key that changes while a master runs: the migration turns it on. */
	value_take(a, &running, &values, "encryptSecrets");
	in_effect = config_apply_scope(a, &running, &values, SCOPE_LIVE);
	if (t->current == NULL || !value_equal(a, &in_effect, &t->current->values) ||
	    strcmp(for_agents, t->generations->for_agents) != 0 || (settled && t->started == NULL))
		use_generation(t, &in_effect, for_agents, settled);
	if (settled && t->started == NULL)
		t->started = t->current;
	value_set(a, report, "keys", config_select(a, &values, CONFIG_MASTER, SCOPE_ALIKE));
	value_set(a, report, "file",
		  config_select(a, &t->file->values, CONFIG_MASTER, SCOPE_ALIKE));
	value_set_str(a, report, "pending", config_list_pending(a, &running, &values));
}

void master_tuning_deinit(struct master_tuning *t)
{
	while (t->generations != NULL) {
		struct generation *g = t->generations;

		t->generations = g->previous;
		config_deinit(&g->config);
		free(g);
	}
}
