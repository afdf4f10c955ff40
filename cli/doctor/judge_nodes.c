/* SPDX-License-Identifier: Apache-2.0 */
/* step: verdicts on each node, from its Node, its agent's answer and the probes of others. [fields: unchecked] */
#include "api/machinery/tripod/node_tunnel.h"
#include "cli/doctor/judge.h"

#define DISK_FREE_PERCENT 10 /* Unused images are removed at 15. */
#define TABLE_RESERVE     10 /* This part of a kernel limit should be unused. */

/* An error that explains whatever else fails on the node. */
static void blame_node(struct judge *j, const char *subject, const char *name, const char *text,
		       const char *advice, const char *detail)
{
	JUDGE(j, ERROR, subject, name, text, advice, detail);
	judge_blame(j, "node", name);
}

/* ---- the machine ---- */

/* Other subjects may quote files or programs, and their warnings also apply to machines that work. */
static const struct {
	const char *subject;
	bool warns, stops_pods;
} checks[] = {
	{ "certificate", true, false },    { "kernel", false, false },
	{ "kernel feature", false, true }, { "program", false, true },
	{ "port", false, false },
};

static void judge_check(struct judge *j, const char *name, const struct value *check)
{
	const char *subject = judge_text(j, check, "subject"), *text = judge_text(j, check, "text"),
		   *advice = judge_text(j, check, "advice");
	const bool is_error = value_is(value_get(check, "level"), "error");

	if (value_is(value_get(check, "level"), "ok"))
		return;
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		if (strcmp(subject, checks[i].subject) != 0 || !(is_error || checks[i].warns))
			continue;
		judge_add(j, (struct verdict){ is_error ? VERDICT_ERROR : VERDICT_WARNING, subject,
					       name, text, advice });
		judge_blame(j, is_error && checks[i].stops_pods ? "node" : subject, name);
		return;
	}
	if (is_error && strcmp(subject, "configuration") == 0)
		JUDGE(j, ERROR, subject, name,
		      "a configuration file is invalid, so the daemon will not start again", advice,
		      text, text);
	else if (is_error)
		blame_node(j, subject, name, "'tripod check' fails there", advice, text);
}

/* Returns whether there is a verdict. */
static bool judge_disk(struct judge *j, const char *name, const struct value *disk)
{
	const long long bytes = judge_number(disk, "bytes"), left = judge_number(disk, "freeBytes"),
			inodes = judge_number(disk, "inodes"),
			inodes_left = judge_number(disk, "freeInodes");
	const char *path = judge_text(j, disk, "path");
	const char *text, *advice = "delete files there, or enlarge it";

	if (value_true(value_get(disk, "readOnly"))) {
		blame_node(j, "disk", name,
			   arena_printf(j->a, "the file system of %s is read-only", path),
			   "look for disk errors in dmesg, then repair and mount it again", NULL);
		return true;
	}
	if (left < bytes / 100 * DISK_FREE_PERCENT)
		text = arena_printf(j->a, "the disk of %s is %lld%% full", path,
				    100 - left / max(bytes / 100, 1LL));
	else if (inodes_left < inodes / 100 * DISK_FREE_PERCENT)
		text = arena_printf(j->a, "the disk of %s has only %lld inodes left", path,
				    inodes_left);
	else
		return false;
	if (left < bytes / 100 || inodes_left < inodes / 100 ||
	    condition_is(value_get(doctor_find_object(judge_list(j, "nodes"), "", name), "status"),
			 "DiskPressure", "True"))
		blame_node(j, "disk space", name, text, advice, NULL);
	else
		JUDGE(j, WARNING, "disk space", name, text, advice);
	return true;
}

static void judge_machine(struct judge *j, const char *name, const struct value *m)
{
	VALUE_FOR(disk, value_get(m, "disks"))
		if (judge_is_blamed(j, "disk", name) || judge_disk(j, name, disk))
			break;
	if (judge_is_blamed(j, "node", name))
		return;
	VALUE_FOR(check, value_get(m, "checks"))
		judge_check(j, name, check);
	VALUE_FOR(table, value_get(m, "kernelTables")) {
		const long long limit = judge_number(table, "limit");

		if (limit > 0 && judge_number(table, "used") > limit - limit / TABLE_RESERVE)
			blame_node(j, "kernel", name,
				   arena_printf(j->a, "the limit %s (%lld) is nearly or fully used",
						judge_text(j, table, "name"), limit),
				   "raise it with sysctl, or stop the program that uses it up",
				   NULL);
	}
	if (value_path(m, "pod.problem") != NULL && !judge_is_blamed(j, "node", name))
		blame_node(
			j, "pod network", name, "new pods cannot be connected to the network",
			"check the CNI plugins, and whether the node's podCIDR has free addresses",
			judge_text(j, m, "pod.problem"));
}

/* ---- files of the masters ---- */

static void judge_manifests(struct judge *j, const struct value *m, const struct value *all)
{
	VALUE_FOR(file, value_get(m, "manifests")) {
		const char *path = judge_text(j, file, "name"),
			   *error = judge_text(j, file, "error");

		if (error[0] != '\0')
			JUDGE(j, WARNING, "manifests", judge_text(j, m, "master"),
			      "a file cannot be applied", "correct or remove it",
			      arena_printf(j->a, "%s: %s", path, error), path);
		VALUE_FOR(other, all) {
			const struct value *files = value_get(other, "manifests"),
					   *copy = judge_find_named(files, path);

			if (files != NULL && (copy == NULL || !value_same_text(file, copy, "hash")))
				JUDGE(j, WARNING, "manifests", judge_text(j, other, "master"),
				      copy == NULL ? "a file of another master is missing"
						   : "a file differs, so its objects change with "
						     "the leader",
				      "give all masters the same files in their directory of "
				      "manifests",
				      path, path);
		}
	}
}

void judge_files(struct judge *j)
{
	const struct value *nodes = judge_list(j, "nodes");
	struct value all = value_list();

	VALUE_FOR(m, value_get(j->facts, "machines"))
		value_append(j->a, &all, *m);
	VALUE_FOR(m, value_get(j->facts, "local")) {
		value_append(j->a, &all, *m);
		judge_machine(j, judge_text(j, m, "name"), m);
	}
	VALUE_FOR(m, &all)
		judge_manifests(j, m, &all);
	VALUE_FOR(member, value_path(j->facts, "status.members")) {
		const char *name = judge_text(j, member, "name");
		bool is_covered = nodes == NULL || doctor_find_object(nodes, "", name) != NULL;

		VALUE_FOR(m, &all)
			is_covered |=
				value_is(value_get(m, "master") ?: value_get(m, "name"), name);
		if (!is_covered)
			JUDGE(j, SKIPPED, "files", name,
			      "there is no agent to examine the files of the machine",
			      "run 'tripod check' there");
	}
}

/* ---- contact ---- */

static bool is_seen_as(const struct judge *j, const char *name, const char *result)
{
	VALUE_FOR(m, value_get(j->facts, "machines"))
		VALUE_FOR(p, value_get(m, "probes"))
			if (value_is(value_get(p, "type"), "host") &&
			    value_is(value_get(p, "target"), name) &&
			    value_is(value_get(p, "result"), result))
				return true;
	return false;
}

/* The agent has no session, or its Node has no heartbeat. */
static void judge_lost(struct judge *j, const char *name, const struct value *m)
{
	const char *error = judge_text(j, m, "error");

	if (value_get(m, "checks") != NULL)
		blame_node(
			j, "node", name, "the agent runs, but reaches no master",
			"open its way to the masters (6443/TCP), and check 'masters' in its file",
			NULL);
	else if (is_seen_as(j, name, "refused") || strstr(error, "refused") != NULL)
		blame_node(j, "node", name, "the machine is up, but its agent does not run",
			   "start it ('systemctl start tripod-agent'); if it ends again, run "
			   "'tripod check' there",
			   NULL);
	else if (is_seen_as(j, name, "ok"))
		blame_node(j, "node", name,
			   "the machine is up, but its agent hangs or is cut off from the masters",
			   "run 'tripod check' there, and restart the agent", error);
	else if (judge_is_blamed(j, "master", name))
		judge_blame(j, "node", name);
	else
		blame_node(j, "node", name,
			   "the machine does not answer: it is off, or cut off from the network",
			   "start or reconnect it and its agent; if it is gone permanently, run "
			   "'tripod machines remove'",
			   NULL);
}

static void judge_contact(struct judge *j, const struct value *node, const struct value *m,
			  const struct value *agent)
{
	const char *name = metadata_name(j->a, node), *error = judge_text(j, m, "error");
	const struct value *code = value_get(m, "code");
	const bool is_silent = condition_is(value_get(node, "status"), "Ready", "Unknown");

	if (code != NULL && strstr(error, "certificate") != NULL)
		blame_node(j, "certificate", name,
			   "the agent and the masters do not accept each other's certificates",
			   "check its clock; 'tripod check' there names the file and the remedy",
			   error);
	else if (is_silent)
		judge_lost(j, name, m);
	else if (value_is(code, "NOT_FOUND"))
		JUDGE(j, SKIPPED, "node", name,
		      "the agent is too old to examine its machine and network",
		      "upgrade it, or run 'tripod check' there");
	else if (value_is(code, "FORBIDDEN") || value_is(code, "TOO_MANY_REQUESTS"))
		JUDGE(j, ERROR, "API", name, "the request to examine the machine was refused",
		      "use an administrator's kubeconfig, and one command at a time", error);
	else if (code == NULL)
		return;
	else if (strstr(error, "the examination") != NULL)
		blame_node(j, "node", name, "the agent cannot examine its machine",
			   "run 'tripod check' and dmesg there", error);
	else if (!value_true(value_get(agent, "connected")) ||
		 (value_is(code, "TIMEOUT") && is_seen_as(j, name, "ok")))
		judge_lost(j, name, m);
	else
		blame_node(
			j, "node", name,
			"the masters get no answer from the agent, so logs, exec and webhooks fail",
			node_uses_tunnel(node) ? "run 'tripod check' there, which tests its tunnels"
					       : "if the machine is up, open its port (10250/TCP) "
						 "for the masters, or set 'tunnel' behind NAT",
			error);
}

/* ---- the Node ---- */

static const struct {
	const char *type, *status, *subject, *text, *advice;
} conditions[] = {
	{ "Ready", "False", "node", "is not Ready", "remove the cause; see 'tripod check' there" },
	{ "DiskPressure", "True", "disk space", "is short of disk space, and evicts pods",
	  "free some space, or correct 'evictionHard'" },
	{ "MemoryPressure", "True", "memory", "is short of memory, and evicts pods",
	  "give pods memory limits, add memory, or correct 'evictionHard'" },
	{ "PIDPressure", "True", "kernel", "is short of process ids, and evicts pods",
	  "set 'podPidsLimit', or raise kernel.pid_max" },
	{ "NetworkUnavailable", "True", "pod network", "has no network for pods",
	  "repair the network provider, or the routes of the cloud" },
};

static void judge_conditions(struct judge *j, const char *name, const struct value *node)
{
	const struct value *status = value_get(node, "status");
	const char *setup = judge_text(j, condition_find(status, "SetupIncomplete"), "message");

	if (condition_is(status, "PodsSetAside", "True"))
		JUDGE(j, ERROR, "crash", name, "skips pods that have crashed its agent",
		      JUDGE_SET_ASIDE_ADVICE,
		      judge_text(j, condition_find(status, "PodsSetAside"), "message"));
	for (size_t i = 0; i < ARRAY_SIZE(conditions); i++) {
		const char *message =
			judge_text(j, condition_find(status, conditions[i].type), "message");

		if (!condition_is(status, conditions[i].type, conditions[i].status))
			continue;
		JUDGE(j, ERROR, conditions[i].subject, name, conditions[i].text,
		      conditions[i].advice, message, message);
		judge_blame(j, "node", name);
		return;
	}
	if (condition_is(status, "SetupIncomplete", "True"))
		JUDGE(j, WARNING, "node", name, "the agent could not set up a part of the node",
		      "remove the cause; the agent keeps trying", setup);
	if (value_true(value_path(node, "spec.unschedulable")))
		JUDGE(j, WARNING, "node", name, "is cordoned, and gets no new pods",
		      "after the maintenance, run 'kubectl uncordon'");
}

/* ---- nodes compared ---- */

static void judge_duplicates(struct judge *j, const struct value *nodes)
{
	struct value owners = value_object();

	VALUE_FOR(node, nodes) {
		const char *name = metadata_name(j->a, node);
		const char *const owned[] = { doctor_node_address(j->a, node),
					      judge_text(j, node, "spec.podCIDR") };

		if (judge_find_named(value_get(j->facts, "machines"), name) == NULL)
			continue;
		for (size_t i = 0; i < ARRAY_SIZE(owned); i++) {
			const struct value *other = value_get(&owners, owned[i]);

			for (int k = 0; k < 2 && other != NULL && owned[i][0] != '\0'; k++)
				blame_node(j, "node", k == 0 ? value_cstr(j->a, other) : name,
					   arena_printf(j->a, "have the same %s %s",
							i == 0 ? "address" : "podCIDR", owned[i]),
					   "delete the Node that is outdated, or correct the file "
					   "of one agent",
					   NULL);
			value_set_str(j->a, &owners, owned[i], name);
		}
	}
}

static void judge_key(struct judge *j, const struct value *machines, const char *key)
{
	const struct value *usual = NULL;
	size_t most = 0;

	VALUE_FOR(m, machines) {
		size_t same = 0;

		VALUE_FOR(other, machines)
			same += value_get(other, "network") != NULL &&
				value_same_text(value_get(m, "network"),
						value_get(other, "network"), key);
		if (same > most && value_get(m, "network") != NULL) {
			most = same;
			usual = m;
		}
	}
	VALUE_FOR(m, machines) {
		const struct value *own = value_get(m, "network"),
				   *others = value_get(usual, "network");

		if (own != NULL && !value_same_text(own, others, key))
			blame_node(j, "settings", judge_text(j, m, "name"),
				   arena_printf(
					   j->a,
					   "the agent's file has %s '%s', but that of %s has '%s'",
					   key, judge_text(j, own, key),
					   judge_text(j, usual, "name"),
					   judge_text(j, others, key)),
				   "make the files equal, and restart the agent", NULL);
	}
}

/* Tripod's own taints follow from conditions, which have their verdicts. */
static void judge_taints(struct judge *j, const struct value *nodes)
{
	const char *key = NULL;

	VALUE_FOR(node, nodes) {
		key = NULL;
		VALUE_FOR(taint, value_path(node, "spec.taints"))
			if (!value_is(value_get(taint, "effect"), "PreferNoSchedule") &&
			    !bytes_has_prefix(value_get_bytes(taint, "key"),
					      BYTES_STR("node.kubernetes.io/")))
				key = judge_text(j, taint, "key");
		if (key == NULL)
			return;
	}
	if (key != NULL)
		JUDGE(j, WARNING, "node", "every node",
		      arena_printf(j->a, "has a taint, such as %s, so ordinary pods run nowhere",
				   key),
		      "remove it with 'kubectl taint node NAME KEY-'");
}

void judge_nodes(struct judge *j)
{
	static const char *const keys[] = { "podNetwork",  "cni",        "serviceProxy",
					    "serviceCIDR", "clusterDNS", "clusterDomain" };
	const struct value *machines = value_get(j->facts, "machines"),
			   *nodes = judge_list(j, "nodes"),
			   *agents = value_path(j->facts, "status.agents");

	judge_duplicates(j, nodes);
	judge_taints(j, nodes);
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		judge_key(j, machines, keys[i]);
	VALUE_FOR(node, nodes) {
		const char *name = metadata_name(j->a, node);
		const struct value *m = judge_find_named(machines, name),
				   *agent = judge_find_named(agents, name);

		judge_machine(j, name, m);
		if (!judge_is_blamed(j, "node", name))
			judge_contact(j, node, m, agent);
		if (!judge_is_blamed(j, "node", name))
			judge_conditions(j, name, node);
		if (!judge_is_blamed(j, "certificate", name))
			judge_certificate(j, name, judge_text(j, agent, "certificateUntil"));
	}
	VALUE_FOR(agent, agents)
		if (nodes != NULL &&
		    doctor_find_object(nodes, "", judge_text(j, agent, "name")) == NULL)
			blame_node(j, "node", judge_text(j, agent, "name"),
				   "the agent is connected, but its Node was deleted",
				   "restart the agent, or run 'tripod leave' there; if its machine "
				   "has just died, this ends within a minute",
				   NULL);
}
