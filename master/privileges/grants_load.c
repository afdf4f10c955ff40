/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: lists the grants of a master: the files that it may read through its broker, which runs as root.
 * A file is granted if root has named it in the configuration of this machine.
 */
#include <libgen.h>

#include "api/machinery/input/kubeconfig.h"
#include "daemon/address/source.h"
#include "daemon/config/config_file.h"
#include "master/privileges/grants.h"

/* An agent, `tripod init` and `tripod lab up` put their files there by default. */
#define SHARED_DIR "/var/lib/tripod"

static void add_path(struct arena *a, struct value *list, const char *path)
{
	if (path != NULL && path[0] != '\0')
		value_append(a, list, value_str(path));
}

static void add_absolute_paths(struct arena *a, struct value *list, const struct value *v)
{
	if (v->type == VALUE_STRING && bytes_has_prefix(value_bytes(v), BYTES_STR("/")))
		value_append(a, list, *v);
	for (size_t i = 0; i < value_count(v); i++)
		add_absolute_paths(a, list,
				   v->type == VALUE_LIST ? value_item(v, i)
							 : &value_member_at(v, i)->value);
}

static void add_webhook_files(struct arena *a, struct value *list, const char *path)
{
	struct kubeconfig k;

	err_free(kubeconfig_load_webhook(a, path, &k)); /* The master reports the same error. */
	add_absolute_paths(a, list, &k.files);
}

/* [fields: unchecked] */
static struct err *list_files(struct grants *g)
{
	/* The master needs no broker to read its data, and only writes its audit log. It can change
	 * `masters` itself, so a path there must grant nothing. */
	static const char *const keys_without_grant[] = { "dir", "auditLogPath", "masters" };
	/* Files in the directory of the configuration. Backups include those of the agent. */
	static const char *const neighbours[] = { ADDRESS_SOURCE_FILE, "agent.json", "agent.yaml",
						  "registries.yaml" };
	struct arena *a = &g->config.arena;
	struct value file;

	TRY(config_file_read(a, g->config_path, &file));
	for (size_t i = 0; i < ARRAY_SIZE(keys_without_grant); i++) {
		while (value_get(&file, keys_without_grant[i]) != NULL)
			value_remove(&file, keys_without_grant[i]);
	}
	add_absolute_paths(a, &g->files, &file);
	add_path(a, &g->files, g->config_path);
	add_path(a, &g->files, config_file_yaml_name(a, g->config_path));
	add_path(a, &g->files, g->config.manifests);
	/* tokenFile and kubeconfig may be relative paths, which the search above leaves out. */
	add_path(a, &g->files, g->config.token_file);
	add_path(a, &g->files, g->config.kubeconfig);
	for (size_t i = 0; i < ARRAY_SIZE(neighbours); i++)
		add_path(a, &g->files, address_source_beside(a, g->config_path, neighbours[i]));
	if (g->config.audit.webhook.kubeconfig != NULL)
		add_webhook_files(a, &g->files, g->config.audit.webhook.kubeconfig);
	return NULL;
}

struct err *grants_load(const char *config_path, struct grants *ret)
{
	struct err *e;

	*ret = (struct grants){ .config_path = config_path, .files = value_list() };
	TRY(config_load(config_path, &ret->config));
	e = list_files(ret);
	if (e != NULL)
		config_deinit(&ret->config);
	return e;
}

/* Also for a path that does not exist yet, or leads there through a link. */
static bool leads_into(char *path, const char *real_dir)
{
	for (; strcmp(path, "/") != 0; path = dirname(path)) {
		scoped_free char *real = realpath(path, NULL);

		if (real != NULL && grants_path_below(real, real_dir) != NULL)
			return true;
		if (strcmp(path, ".") == 0 || strcmp(path, "//") == 0)
			break;
	}
	return false;
}

struct err *grants_check_separate(const struct grants *g)
{
	scoped_free char *dir = realpath(g->config.dir, NULL);
	scoped_arena a = { 0 };
	struct value paths = value_copy_deep(&a, &g->files), agent;
	scoped_err struct err *no_agent = config_file_read(
		&a, address_source_beside(&a, g->config_path, "agent.json"), &agent);

	if (no_agent == NULL)
		add_absolute_paths(&a, &paths, &agent);
	add_path(&a, &paths, SHARED_DIR);
	for (size_t i = 0; dir != NULL && i < value_count(&paths); i++) {
		if (leads_into(value_cstr(&a, value_at(&paths, i)), dir))
			return err_new(ERR_CONFLICT,
				       "the data directory includes '%s', which is for files of "
				       "root: give the master a directory of its own",
				       value_cstr(&a, value_at(&paths, i)));
	}
	return NULL;
}
