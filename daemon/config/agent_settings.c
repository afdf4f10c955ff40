/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: merges the settings of the cluster with an agent's file. Keys that apply at once go to the
 * agent's parts; the others wait for a restart. What does not fit the file, or cannot be saved, is
 * named in a note, and the agent continues without it.
 */
#define LOG_COMPONENT "agent"
#include "daemon/config/agent_settings.h"

#include "api/machinery/codec/json.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/os/file.h"
#include "daemon/config/layers.h"
#include "daemon/daemon.h"
#include "daemon/order_restart.h"

struct err *agent_settings_init(struct agent_settings *s, const char *path,
				const struct config_agent *started)
{
	s->path = path;
	s->started = started;
	return config_agent_parse(path, NULL, &s->file);
}

static struct err *save_copy(struct arena *a, const char *dir, const char *json, bool has_pending)
{
	const char *path = arena_printf(a, "%s/" CONFIG_LAYERS_FILE, dir);
	const bool first = !config_file_exists(path);

	if (strcmp(file_read_text(a, path, (size_t)LIMIT_CLUSTER_SETTINGS_BYTES), json) == 0)
		return NULL;
	TRY(file_replace_durably(path, BYTES_STR(json), 0600));
	if (first && has_pending)
		daemon_restart_request();
	return NULL;
}

static void free_keys(struct config_agent *keys)
{
	if (keys != NULL)
		config_agent_deinit(keys);
	free(keys);
}

/* `values` are valid, but a master of another release may write them in another form. */
static struct value read_canonical(struct arena *a, const struct value *values)
{
	struct config_agent keys;
	struct value canonical;

	ASSERT(config_agent_parse(NULL, values, &keys) == NULL);
	canonical = value_copy_deep(a, &keys.values);
	config_agent_deinit(&keys);
	return canonical;
}

static struct err *apply_live_keys(struct agent_settings *s, const struct value *wanted,
				   agent_settings_fn *reconfigure, void *data)
{
	scoped_arena a = { 0 };
	const struct value values = config_apply_scope(&a, &s->started->values, wanted, SCOPE_LIVE);
	struct config_agent *keys = NEW(struct config_agent);
	struct err *e = config_agent_parse(s->path, &values, keys);

	if (e != NULL) {
		free(keys);
		return err_wrap(e, "not in use");
	}
	reconfigure(data, keys);
	free_keys(s->current);
	s->current = keys;
	return NULL;
}

char *agent_settings_update(struct agent_settings *s, const char *json,
			    agent_settings_fn *reconfigure, void *data)
{
	struct value layers, values = s->started->values, problems = value_object();
	scoped_arena a = { 0 };
	scoped_buf note = { 0 };
	scoped_err struct err *e = json_parse(&a, BYTES_STR(json), &layers);
	const struct config_key *network = config_key_find(BYTES_STR("podNetwork"));
	scoped_err struct err *not_applied = NULL;
	const char *pending, *own_network, *masters_network = NULL;
	struct value own;
	char *text;

	if (e == NULL) {
		const struct value named = config_value_of(&layers, network);

		values = config_layers_merge(&a, &s->file.values, &layers, &problems);
		masters_network = value_cstr(&a, &named);
	}
	values = read_canonical(&a, &values);
	not_applied = apply_live_keys(s, &values, reconfigure, data);
	pending = config_list_pending(&a, &s->started->values, &values);
	order_restart_note_pending(pending);
	if (e == NULL)
		e = save_copy(&a, s->file.dir, json, pending[0] != '\0');
	own = config_value_of(&values, network);
	own_network = value_cstr(&a, &own);
	if (s->started->hollow == 0 && masters_network != NULL &&
	    !config_networks_fit(own_network, masters_network))
		buf_printf(&note, CONFIG_NETWORK_NOTE "%s, but its master has %s; ", own_network,
			   masters_network);
	if (not_applied != NULL)
		buf_printf(&note, "%s; ", not_applied->message);
	if (e != NULL)
		buf_printf(&note, "%s; ", e->message);
	for (size_t i = 0; i < value_member_count(&problems); i++)
		buf_printf(&note, "not in use: %s; ",
			   value_cstr(&a, &value_member_at(&problems, i)->value));
	if (pending[0] != '\0')
		buf_printf(&note, CONFIG_PENDING_NOTE "%s", pending);
	text = mem_text(bytes_trim(buf_bytes(&note), "; "));
	if (text[0] != '\0')
		log_warn("not all settings of the cluster are in effect", LOG_STR("why", text));
	return text;
}

void agent_settings_deinit(struct agent_settings *s)
{
	config_agent_deinit(&s->file);
	free_keys(s->current);
}
