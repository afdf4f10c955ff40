/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about daemons of this machine that cannot join, and about the kubeconfig of kubectl.
 * The cluster may know nothing of either. [fields: unchecked]
 */
#include "health/nodes/judge_local.h"

#include "base/address.h"
#include "base/cause/cause.h"
#include "health/nodes/judge_connections.h"
#include "health/nodes/machine_adapter.h"

static struct explanation explain_wrong_masters(const struct judge *j, const struct value *m)
{
	struct value addresses = value_list();

	VALUE_FOR(member, value_path(j->facts, "status.members")) {
		const char *address = address_of_url(judge_text(j, member, "api"));

		if (address == NULL)
			continue;
		VALUE_FOR(endpoint, value_get(m, "masters"))
			if (value_is(endpoint, address) ||
			    value_is(endpoint, arena_host(j->a, address)))
				return UNEXPLAINED;
		value_append(j->a, &addresses, value_str(address));
	}
	if (addresses.len == 0 || value_empty(value_get(m, "masters")))
		return UNEXPLAINED;
	return EXPLAINED(
		j,
		"correct 'masters' in its file, and restart it; if that is a name, virtual "
		"IP or load balancer of the masters, check the way through it",
		"no master answers at %s, which its file names; the masters are at %s",
		health_join_names(j->a, value_get(m, "masters")),
		health_join_names(j->a, &addresses));
}

static void report_obstacle(struct judge *j, const char *name, const struct value *m)
{
	const char *error = judge_text(j, m, "agentObstacle");
	const struct finding f = { CHECK_NodeLost,
				   FINDING_ERROR,
				   name,
				   "the agent runs, but cannot join the cluster",
				   "remove the cause; the agent keeps trying",
				   error };
	const struct explanation wrong = explain_wrong_masters(j, m);
	const struct cause *cause = cause_of_call(value_get(m, "agentObstacleCause"), error);
	struct explanation why = judge_explain_connection(AGENT_TO_MASTER, cause);

	if (wrong.text != NULL &&
	    (cause == CAUSE(ConnectionUnanswered) || cause == CAUSE(ConnectionRefused)))
		why = wrong;
	judge_add(j, judge_because(j, f, why));
	judge_blame(j, "node", name);
}

static void judge_agent(struct judge *j, const struct value *m)
{
	const char *name = judge_text(j, m, "name");
	const struct value *status = value_get(j->facts, "status");
	const struct value *session = judge_find_named(value_get(status, "agents"), name);
	const bool is_unknown = status == NULL || judge_is_missing(j, "nodes", "", name);

	/* judge_nodes reports the crashes of an agent that has a Node. */
	if (judge_find(j, "nodes", "", name) == NULL && judge_agent_crashes(j, name))
		return;
	if (judge_is_blamed(j, "node", name) || judge_is_blamed(j, "configuration", name) ||
	    judge_is_blamed(j, "certificate", name))
		return;
	if (is_unknown && judge_ended_daemon(j, CHECK_NodeLost, "agent", name))
		return;
	if (status != NULL && !value_true(value_get(status, "hasLeader")))
		return;
	if (!value_empty(value_get(m, "agentObstacle")) && value_get(m, "agentCrashes") == NULL &&
	    (is_unknown || !value_true(value_get(session, "connected"))))
		report_obstacle(j, name, m);
}

/* The judge of the masters reports those that are members. */
static void judge_master(struct judge *j, const struct value *m)
{
	const char *name = judge_text(j, m, "master");
	const struct cause *cause = cause_of_end(value_get(m, "masterLastWordsCause"),
						 judge_text(j, m, "masterLastWords"));

	if (name[0] != '\0' &&
	    judge_find_named(value_path(j->facts, "status.members"), name) == NULL &&
	    cause != CAUSE(MachineRemoved))
		(void)judge_ended_daemon(j, CHECK_MemberLost, "master", name);
}

/* A user may lack rights by intention, so only a failed connection counts. */
static void judge_kubeconfig(struct judge *j)
{
	const char *error = judge_text(j, j->facts, "kubeconfig.error");
	const struct cause *cause =
		cause_find(value_bytes(value_path(j->facts, "kubeconfig.cause")));
	const struct finding f = {
		CHECK_CertificateInvalid,
		FINDING_WARNING,
		NULL,
		"kubectl cannot connect with this user's kubeconfig",
		"correct its server, or copy admin.conf from a master again",
		arena_printf(j->a, "%s: %s", judge_text(j, j->facts, "kubeconfig.path"), error),
		.subject = "kubeconfig",
		.is_effect = judge_has_error(j, "master") || judge_has_error(j, "virtual IP")
	};

	if (value_is(value_path(j->facts, "kubeconfig.code"), "UNAVAILABLE"))
		judge_add(j,
			  judge_because(j, f, judge_explain_connection(COMMAND_TO_MASTER, cause)));
}

void judge_local(struct judge *j)
{
	VALUE_FOR(m, value_get(j->facts, "local")) {
		judge_master(j, m);
		judge_agent(j, m);
	}
	judge_kubeconfig(j);
}
