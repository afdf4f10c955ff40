/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `init` and `join` run the tests of `tripod check` on the configuration that they are about
 * to write. Warnings are printed, and an error ends the command unless it has --ignore-checks.
 */
#include <errno.h>
#include <sys/mman.h>

#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "cli/check/check.h"
#include "cli/join/setup.h"
#include "daemon/client/terminal.h"

/* Prints the findings of at least this level. Returns whether one of them is an error. */
static bool print_findings(const struct check *c, enum finding_level least)
{
	bool failed = false;

	for (size_t i = 0; i < c->count; i++) {
		const struct finding *f = &c->findings[i];

		if (f->level >= least)
			progress("%s: %s: %s\n  -> %s",
				 f->level == FINDING_ERROR ? "error" : "warning", f->subject,
				 f->text, f->advice);
		failed |= f->level == FINDING_ERROR;
	}
	return failed;
}

/* Parses a configuration into the result that is not NULL, through a file in memory. */
static struct err *load_planned(struct value config, struct config *ret_master,
				struct config_agent *ret_agent)
{
	scoped_fd fd = memfd_create("configuration", MFD_CLOEXEC);
	scoped_free char *path = NULL;
	scoped_buf text = { 0 };
	struct err *e, *renamed;

	if (fd < 0)
		return err_errno(errno, "cannot create a file in memory");
	path = mem_printf("/proc/self/fd/%d", fd);
	json_write(&text, &config);
	TRY(fd_write(fd, buf_bytes(&text)));
	e = ret_master != NULL ? config_load(path, ret_master) : config_agent_load(path, ret_agent);
	if (e == NULL || strncmp(e->message, path, strlen(path)) != 0)
		return e;
	renamed = err_new(e->code, "the new configuration%s", e->message + strlen(path));
	err_free(e);
	return renamed;
}

static struct err *check_plan(struct installation *m, const struct setup *s,
			      const struct setup_cluster *cluster, struct check *c)
{
	struct config_agent *agent = ARENA_NEW(&c->arena, struct config_agent);
	struct config *master = ARENA_NEW(&c->arena, struct config);
	const struct value *pods = value_get(&cluster->settings, "podCIDR");

	c->pod_cidr = pods != NULL ? value_cstr(&c->arena, pods) : cluster_network.pods.text;
	if (s->master || s->witness) {
		TRY(load_planned(setup_describe_master(m, s, cluster), master, NULL));
		c->master = master;
	}
	if (s->node) {
		TRY(load_planned(setup_describe_agent(m, s, cluster), NULL, agent));
		c->agent = agent;
	}
	check_machine(c);
	if (!print_findings(c, FINDING_WARNING) || s->ignore_checks)
		return NULL;
	return err_new(ERR_CONFLICT,
		       "nothing was installed: remove the errors above and repeat the "
		       "command, or add --ignore-checks");
}

struct err *setup_check_machine(struct installation *m, const struct setup *s,
				const struct setup_cluster *cluster)
{
	struct check c = { .master_file = installation_config(m, "master.json"),
			   .agent_file = installation_config(m, "agent.json"),
			   .planned = true };
	struct err *e = check_plan(m, s, cluster, &c);

	if (c.master != NULL)
		config_deinit((struct config *)c.master);
	if (c.agent != NULL)
		config_agent_deinit((struct config_agent *)c.agent);
	arena_deinit(&c.arena);
	return e;
}

static enum finding_level run_test_pod(const struct installation *m,
				       const struct config_agent *agent, const char **ret_state)
{
	struct check c = { .agent = agent };
	enum finding_level level;

	check_test_pod(&c, (uint64_t)m->ready_s * 1000);
	level = c.count > 0 ? c.findings[0].level : FINDING_OK;
	if (c.count > 0 && level == FINDING_OK)
		progress("%s", c.findings[0].text);
	print_findings(&c, FINDING_WARNING);
	arena_deinit(&c.arena);
	if (level == FINDING_ERROR)
		*ret_state = "registered, but starts no pods";
	else if (config_is_external(agent->cni))
		*ret_state = "registered, and Ready once a network provider runs on it";
	else
		*ret_state =
			level == FINDING_OK ? "ready" : "ready, but its test pod has not passed";
	return level;
}

struct err *setup_node_state(struct installation *m, const struct setup *s, const char **ret)
{
	struct config_agent agent;
	struct check c = { .agent = &agent };
	bool failed;

	TRY(config_agent_load(installation_config(m, "agent.json"), &agent));
	/* Only now the node has its pod range. A master that is slow to answer is no failure. */
	err_free(check_fetch_node(&c));
	agent.service_cidr = NULL; /* An overlap with that range leaves the node Ready. */
	check_preflight(&c);
	failed = print_findings(&c, FINDING_ERROR);
	if (failed)
		*ret = "registered, but not Ready";
	else
		failed = run_test_pod(m, &agent, ret) == FINDING_ERROR;
	config_agent_deinit(&agent);
	arena_deinit(&c.arena);
	if (!failed || s->ignore_checks)
		return NULL;
	return err_new(ERR_CONFLICT,
		       "the agent runs, but pods cannot start: remove the errors above "
		       "and repeat the command");
}
