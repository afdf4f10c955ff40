/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the files and logs of this machine's daemons, where no agent has reported them: the cluster
 * has no leader, the agent has ended, or a master has none. [fields: unchecked]
 */
#include <libgen.h>
#include <unistd.h>

#include "api/machinery/input/kubeconfig.h"
#include "base/os/directory.h"
#include "cli/check/check.h"
#include "cli/client/find.h"
#include "cli/doctor/collect.h"
#include "daemon/config/config_file.h"
#include "daemon/installation/installation.h"
#include "workers/diagnosis/examine.h"

static bool has_answered(const struct collection *c, const char *name)
{
	VALUE_FOR(m, value_get(&c->facts, "machines"))
		if (value_get(m, "checks") != NULL && value_is(value_get(m, "name"), name))
			return true;
	return false;
}

/* name: for a machine whose files are invalid. */
static void add_machine(struct collection *c, const char *name, const char *master_file,
			const char *agent_file)
{
	struct check check = { .master_file = master_file, .agent_file = agent_file };
	struct value facts = value_object();

	if (!config_file_exists(master_file) && !config_file_exists(agent_file))
		return;
	check_load(&check);
	if (check.agent != NULL || check.master != NULL)
		name = check.agent != NULL ? check.agent->name : check.master->self->name;
	if (!has_answered(c, name)) {
		value_set_str(c->a, &facts, "name", arena_strdup(c->a, name));
		examine_files(c->a, &check, c->with_logs, &facts);
		value_append(c->a, value_need_list(c->a, &c->facts, "local"), facts);
	}
	check_deinit(&check);
}

static void add_test_cluster(struct collection *c, const char *conf)
{
	scoped_dir *d = opendir(conf);

	DIR_FOR(entry, d) {
		const char *name = arena_strndup(c->a, entry->d_name, strcspn(entry->d_name, ".")),
			   *file = arena_printf(c->a, "%s/%s", conf, entry->d_name);

		if (strcmp(entry->d_name + strlen(name), ".json") != 0)
			continue;
		if (strstr(name, "agent") != NULL)
			add_machine(c, name, "", file);
		else if (strstr(name, "master-") == name || strcmp(name, "witness") == 0)
			add_machine(c, name, file, "");
	}
}

/* A kubeconfig may be for another cluster than that of this machine's agent. */
static void add_machine_of_kubeconfig(struct collection *c, const char *path)
{
	struct check check = { .master_file = INSTALLATION_CONFIG_DIR "/master.json",
			       .agent_file = INSTALLATION_CONFIG_DIR "/agent.json" };
	struct kubeconfig k;
	scoped_err struct err *e = kubeconfig_load(c->a, path, call_text(c->call, "context"), &k);

	if (e != NULL || geteuid() != 0)
		return;
	check_load(&check);
	if (check.agent != NULL && masters_has_ca(c->a, check.agent->pki, k.ca))
		add_machine(c, "localhost", check.master_file, check.agent_file);
	check_deinit(&check);
}

void collect_local(struct collection *c)
{
	const char *path = call_text(c->call, "cluster") ?: masters_default(c->a) ?: INSTALLATION_CONFIG_DIR;
	scoped_dir *d = opendir(path);

	if (masters_is_kubeconfig(path))
		add_machine_of_kubeconfig(c, path);
	else if (call_has(c->call, "context"))
		return; /* It may be for another cluster. */
	else if (masters_is_lab(path))
		add_test_cluster(c, arena_printf(c->a, "%s/conf", path));
	else if (d != NULL || config_file_exists(path))
		add_machine(c, "localhost",
			    d != NULL ? arena_printf(c->a, "%s/master.json", path) : path,
			    arena_printf(c->a, "%s/agent.json",
					 d != NULL ? path : dirname(arena_strdup(c->a, path))));
}
