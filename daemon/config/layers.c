/* SPDX-License-Identifier: Apache-2.0 */
/* io: see layers.h. [fields: unchecked] */
#include "daemon/config/layers.h"

#include "api/machinery/codec/yaml.h"

static struct value add_keys(struct arena *a, const struct value *base, const struct value *keys)
{
	struct value all = value_copy(a, base);

	for (size_t i = 0;
	     keys != NULL && keys->type == VALUE_OBJECT && i < value_member_count(keys); i++)
		value_set_key(a, &all, member_key(value_member_at(keys, i)),
			      value_member_at(keys, i)->value);
	return all;
}

struct value config_layers_merge(struct arena *a, const struct value *file,
				 const struct value *layers, struct value *problems)
{
	struct value all = add_keys(a, NULL, value_get(layers, "defaults")), valid = *file;
	scoped_err struct err *misfit = NULL;

	all = add_keys(a, &all, file);
	all = add_keys(a, &all, value_get(layers, "settings"));
	misfit = config_check_tree(&all);
	if (misfit == NULL)
		return all;
	/* The second pass accepts keys that need a later one. */
	for (size_t i = 0; i < 2 * (size_t)all.len; i++) {
		const struct member *m = value_member_at(&all, i < all.len ? i : i - all.len);
		struct value next = value_copy_shallow(a, &valid);
		scoped_err struct err *e = NULL;

		value_set_key(a, &next, member_key(m), m->value);
		e = config_check_tree(&next);
		if (e == NULL)
			valid = next;
		else if (i >= all.len)
			value_set_key(a, problems, member_key(m),
				      value_str(arena_strdup(a, e->message)));
	}
	return valid;
}

struct value config_select(struct arena *a, const struct value *values, enum config_daemon d,
			   enum config_scope least)
{
	struct value selected = value_object();

	for (size_t i = 0; i < value_member_count(values); i++) {
		const struct member *m = value_member_at(values, i);
		const struct config_key *k = config_key_find(member_key(m));

		if (k != NULL && k->scope >= least && config_key_offset(k, d) != 0)
			value_set_key(a, &selected, member_key(m), m->value);
	}
	return selected;
}

struct value config_value_of(const struct value *values, const struct config_key *k)
{
	const struct value *v = value_get(values, k->name);

	if (strcmp(k->name, "podNetwork") == 0 && value_is(value_get(values, "cni"), "external"))
		return value_str("none");
	return v != NULL ? *v : config_key_default(k);
}

const char *config_list_pending(struct arena *a, const struct value *running,
				const struct value *wanted)
{
	const char *names = "";

	for (EACH_CONFIG_KEY(k)) {
		const struct value x = config_value_of(running, k), y = config_value_of(wanted, k);

		if (k->scope != SCOPE_LIVE && !value_equal(a, &x, &y))
			names = arena_printf(a, "%s%s%s", names, names[0] != '\0' ? ", " : "",
					     k->name);
	}
	return names;
}

struct value config_apply_scope(struct arena *a, const struct value *running,
				const struct value *wanted, enum config_scope scope)
{
	struct value applied = value_copy_shallow(a, running);

	for (EACH_CONFIG_KEY(k)) {
		const struct value *v = value_get(wanted, k->name);

		if (k->scope != scope)
			continue;
		if (v != NULL)
			value_set(a, &applied, k->name, *v);
		else
			value_remove(&applied, k->name);
	}
	return applied;
}

const struct config_key *config_cluster_key(struct bytes name)
{
	const struct config_key *k = config_key_find(name);

	return k != NULL && k->scope >= SCOPE_FIXED ? k : NULL;
}

/* The keys are read as part of the smallest file of a daemon, so that rules between keys apply. */
static struct err *check_for_daemon(struct arena *a, struct value *settings, enum config_daemon d)
{
	static const char *const smallest[] = {
		"{name: a, dir: /, pki: /, cluster: c, storeOnly: true, "
		"masters: [{name: a, address: 192.0.2.1}]}",
		"{name: a, dir: /, pki: /, address: 192.0.2.1, masters: ['192.0.2.1:1']}",
	};
	struct value keys = config_select(a, settings, d, SCOPE_FIXED), tree;
	struct config_agent agent = { 0 };
	struct config master = { 0 };

	TRY(yaml_parse(a, BYTES_STR(smallest[d]), &tree));
	tree = add_keys(a, &tree, &keys);
	TRY(d == CONFIG_MASTER ? config_parse(NULL, &tree, &master)
			       : config_agent_parse(NULL, &tree, &agent));
	tree = value_copy_deep(a, d == CONFIG_MASTER ? &master.values : &agent.values);
	config_deinit(&master);
	config_agent_deinit(&agent);
	for (size_t i = 0; i < value_member_count(&keys); i++) {
		value_remove_key(settings, member_key(value_member_at(&keys, i)));
		value_take(a, settings, &tree,
			   config_key_find(member_key(value_member_at(&keys, i)))->name);
	}
	return NULL;
}

struct err *config_settings_check(struct arena *a, struct value *settings)
{
	return check_for_daemon(a, settings, CONFIG_MASTER)
		       ?: check_for_daemon(a, settings, CONFIG_AGENT);
}

struct err *config_check_retired(const struct value *before, const struct value *settings)
{
	for (size_t i = 0; i < value_member_count(settings); i++) {
		const struct member *m = value_member_at(settings, i);
		const struct config_key *k = config_cluster_key(member_key(m));
		const struct value *old = value_get_key(before, member_key(m));

		if (k != NULL && config_key_is_retired(k) && !value_true(&m->value) &&
		    (old == NULL || value_true(old)))
			return err_new(ERR_BAD_REQUEST, "%s can no longer be turned off: %s",
				       k->name, k->help);
	}
	return NULL;
}

struct err *config_agent_load(const char *path, struct config_agent *ret)
{
	struct value layers, file, merged, problems = value_object();
	scoped_err struct err *no_copy = NULL;
	scoped_arena a = { 0 };

	TRY(config_agent_parse(path, NULL, ret));
	no_copy =
		config_file_read(&a, arena_printf(&a, "%s/" CONFIG_LAYERS_FILE, ret->dir), &layers);
	if (no_copy != NULL)
		return NULL;
	file = value_copy_deep(&a, &ret->values);
	config_agent_deinit(ret);
	merged = config_layers_merge(&a, &file, &layers, &problems);
	return config_agent_parse(path, &merged, ret);
}

static bool has_direct_routes(const char *network)
{
	return strcmp(network, "auto") == 0 || strcmp(network, "host-gw") == 0;
}

bool config_networks_fit(const char *a, const char *b)
{
	return strcmp(a, b) == 0 || (has_direct_routes(a) && has_direct_routes(b));
}
