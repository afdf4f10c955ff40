/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about each node, from its Node, its agent's answer and the probes of others. The
 * first error blames the node, which makes effects of its conditions. [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "api/machinery/cause/setup_causes.h"
#include "base/cause/cause.h"
#include "base/ip.h"
#include "daemon/config/layers.h"
#include "health/judge.h"
#include "health/nodes/judge_connections.h"
#include "health/nodes/machine_adapter.h"

/* An error that explains whatever else fails on the node. */
#define BLAME_NODE(j, check, name, ...)                                                            \
	do {                                                                                       \
		JUDGE(j, check, ERROR, name, __VA_ARGS__);                                         \
		judge_blame(j, "node", name);                                                      \
	} while (0)

/* ---- contact ---- */

static bool is_seen_as(const struct judge *j, const char *type, const char *name,
		       const char *result)
{
	VALUE_FOR(m, value_get(j->facts, "machines"))
		if (value_is(value_get(judge_find_probe(m, type, name), "result"), result))
			return true;
	return false;
}

/* `text`: "ADDRESS", "ADDRESS:PORT" or "[ADDRESS]:PORT". */
static bool parse_source(const struct judge *j, const char *text, struct ip *ret)
{
	const size_t start = text[0] == '[' ? 1 : 0;
	const size_t len = strcspn(text + start, start > 0 ? "]" : ":");

	return ip_parse(BYTES_STR(text), ret) ||
	       ip_parse(BYTES_STR(arena_strndup(j->a, text + start, len)), ret);
}

/*
 * The address from which the agent is connected, if its Node lacks that and no other node reaches the
 * one that it has; otherwise NULL. Alone this is no fault, since a machine may have several addresses.
 */
static const char *find_other_address(const struct judge *j, const char *name)
{
	const struct value *node = judge_find(j, "nodes", "", name);
	const struct value *agent = judge_find_named(value_path(j->facts, "status.agents"), name);
	struct ip source, own;

	if (!value_true(value_get(agent, "connected")) || node_uses_tunnel(node) ||
	    is_seen_as(j, "host", name, "ok") || health_node_address(j->a, node)[0] == '\0' ||
	    !parse_source(j, judge_text(j, agent, "address"), &source))
		return NULL;
	VALUE_FOR(address, value_path(node, "status.addresses"))
		if (value_is(value_get(address, "type"), "InternalIP") &&
		    ip_parse(value_get_bytes(address, "address"), &own) && ip_eq(&own, &source))
			return NULL;
	return arena_ip_text(j->a, &source);
}

static void report_other_address(struct judge *j, enum check_id check, const char *name,
				 const char *other)
{
	const char *own = health_node_address(j->a, judge_find(j, "nodes", "", name));

	judge_add(j, (struct finding){
			     check, FINDING_ERROR, name,
			     arena_printf(j->a,
					  "its agent connects from %s and does not answer at its "
					  "Node's address %s, so logs, exec and webhooks fail",
					  other, own),
			     "if that address is outdated or of a NAT interface, correct 'address' "
			     "in its file and restart the agent; behind NAT, set 'tunnel'; "
			     "otherwise open its port (10250/TCP)" });
	judge_blame(j, "node", name);
}

static void report_certificates(struct judge *j, const char *name, const char *error,
				const struct cause *cause)
{
	const struct finding f = {
		CHECK_NodeUnreachable,
		FINDING_ERROR,
		name,
		"the agent and the masters do not accept each other's certificates",
		"'tripod check' there names the file and the remedy",
		error,
		.subject = "certificate"
	};

	judge_add(j, judge_because(j, f, judge_explain_connection(MASTER_TO_AGENT, cause)));
	judge_blame(j, "node", name);
}

/* The agent answers, so its file and its firewall are known. */
static void report_no_master(struct judge *j, const char *name, const struct value *m)
{
	const char *text = "the agent runs, but reaches no master";

	if (!value_empty(value_get(m, "masters")))
		text = arena_printf(j->a, "%s at %s", text,
				    health_join_names(j->a, value_get(m, "masters")));
	BLAME_NODE(
		j, NodeLost, name, text,
		judge_suspect_firewall(
			j, m,
			"open its way to the masters (6443/TCP), and check 'masters' in its file"));
}

static bool is_stalled(const struct judge *j, const char *name)
{
	VALUE_FOR(m, value_path(j->facts, "status.members"))
		if (value_list_has(value_get(m, "stalledNodes"), BYTES_STR(name)))
			return true;
	return false;
}

static void report_stalled(struct judge *j, const char *name)
{
	BLAME_NODE(
		j, NodeLost, name,
		"its agent connects to the masters, but does not get its pods; large packets "
		"may be lost",
		"check that the network carries the MTU of its interface ('ping -M do -s SIZE "
		"MASTER', with the MTU less 28, or 48 for IPv6), and look for refused watches in "
		"its log");
}

/* The agent has no session, or its Node has no heartbeat. */
static void judge_lost(struct judge *j, const char *name, const struct value *m)
{
	const char *error = judge_text(j, m, "error"), *other = find_other_address(j, name);
	const struct cause *cause = cause_of_call(value_get(m, "cause"), error);

	if (is_stalled(j, name) && cause != CAUSE(ConnectionRefused))
		report_stalled(j, name);
	else if (value_get(m, "checks") != NULL)
		report_no_master(j, name, m);
	else if (judge_ended_daemon(j, CHECK_NodeLost, "agent", name))
		judge_blame(j, "node", name);
	else if (other != NULL)
		report_other_address(j, CHECK_NodeLost, name, other);
	else if (is_seen_as(j, "host", name, "refused") || cause == CAUSE(ConnectionRefused))
		BLAME_NODE(j, NodeLost, name, "the machine is up, but its agent does not run",
			   "start it ('systemctl start tripod-agent'); if it ends again, run "
			   "'tripod check' there");
	else if (is_seen_as(j, "agent", name, "ok") && !value_true(value_get(m, "ready")))
		BLAME_NODE(j, NodeLost, name,
			   "its agent answers other nodes, but the network between it and the "
			   "masters fails",
			   "check the routes ('ip route get MASTER') and firewalls between them "
			   "(6443/TCP, 10250/TCP), and 'masters' in its file",
			   error);
	else if (is_seen_as(j, "host", name, "ok"))
		BLAME_NODE(j, NodeLost, name,
			   "the machine is up, but its agent hangs or is cut off from the masters",
			   "run 'tripod check' there, and restart the agent", error);
	else if (judge_is_blamed(j, "master", name))
		judge_blame(j, "node", name);
	else
		BLAME_NODE(j, NodeLost, name,
			   "the machine does not answer: it is off, cut off from the network, or "
			   "has another address",
			   "start or reconnect it and its agent; if it has got another address, "
			   "run 'tripod address update' there; if it is gone permanently, run "
			   "'tripod machines remove'");
}

/* A rollout would wait for the end of NodeUnreachable, even if its release ends the crashes. */
static void report_crashed(struct judge *j, const char *name, const char *error)
{
	BLAME_NODE(j, NodeLost, name, "the agent does not run long enough to answer",
		   "remove the cause of its crashes", error, .is_effect = true);
}

static void judge_contact(struct judge *j, const struct value *node, const struct value *m,
			  const struct value *agent, bool is_crashing)
{
	const char *name = metadata_name(j->a, node), *error = judge_text(j, m, "error");
	const char *other = find_other_address(j, name);
	const struct value *code = value_get(m, "code");
	const struct cause *cause = cause_of_call(value_get(m, "cause"), error);
	const bool is_refused = value_is(code, "FORBIDDEN") || value_is(code, "TOO_MANY_REQUESTS");
	/* A master knows only its own sessions, so there a Ready node counts as connected. */
	const bool is_connected =
		value_get(j->facts, "self") != NULL || value_true(value_get(agent, "connected"));

	if (code != NULL && judge_is_about_certificates(cause))
		report_certificates(j, name, error, cause);
	else if (is_crashing && code != NULL && !is_refused)
		report_crashed(j, name, error);
	else if (condition_is(value_get(node, "status"), "Ready", "Unknown"))
		judge_lost(j, name, m);
	else if (code == NULL)
		return;
	else if (is_refused)
		JUDGE(j, APIRefuses, ERROR, name, "the request to examine the machine was refused",
		      "use an administrator's kubeconfig, and one command at a time", error);
	else if (cause == CAUSE(ExaminationFailed))
		BLAME_NODE(j, NodeUnreachable, name, cause->text, cause->remedy, error);
	else if (!is_connected || (value_is(code, "TIMEOUT") && is_seen_as(j, "host", name, "ok")))
		judge_lost(j, name, m);
	else if (other != NULL)
		report_other_address(j, CHECK_NodeUnreachable, name, other);
	else
		BLAME_NODE(j, NodeUnreachable, name,
			   "the masters get no answer from the agent, so logs, exec and webhooks "
			   "fail",
			   node_uses_tunnel(node)
				   ? "run 'tripod check' there, which tests its tunnels"
				   : "if the machine is up, open its port (10250/TCP) for the "
				     "masters, or set 'tunnel' behind NAT",
			   error);
}

/* ---- the Node ---- */

/* Conditions that are faults if they are True. */
static const struct {
	const char *type;
	enum check_id check;
	const char *text, *advice;
} pressures[] = {
	{ "DiskPressure", CHECK_NodeDiskPressure, "is short of disk space, and evicts pods",
	  "free some space, or correct 'evictionHard'" },
	{ "MemoryPressure", CHECK_NodeMemoryPressure, "is short of memory, and evicts pods",
	  "give pods memory limits, add memory, or correct 'evictionHard'" },
	{ "PIDPressure", CHECK_NodeKernelLimit, "is short of process ids, and evicts pods",
	  "set 'podPidsLimit', or raise kernel.pid_max" },
	{ "NetworkUnavailable", CHECK_PodsNotConnected, "has no network for pods",
	  "repair the network provider, or the routes of the cloud" },
};

static const char *read_message(const struct judge *j, const struct value *status, const char *type)
{
	return judge_text(j, condition_find(status, type), "message");
}

static void report_not_ready(struct judge *j, const char *name, const char *message)
{
	const struct value *status = value_get(judge_find(j, "nodes", "", name), "status");
	struct finding f = { CHECK_NodeNotReady,
			     FINDING_ERROR,
			     name,
			     "is not ready",
			     "start it, or remove the cause; see 'tripod check' there",
			     message,
			     message,
			     .is_effect = judge_is_blamed(j, "node", name) ||
					  judge_is_blamed(j, "master", name) };

	if (condition_is(status, "Ready", "False")) /* Its agent has said so. */
		f.advice = "remove the cause; see 'tripod check' there";
	judge_add(j,
		  judge_because(j, f, judge_explain_cause(cause_of_node_condition(NULL, message))));
	judge_blame(j, "node", name);
}

static void report_setup(struct judge *j, const char *name, const char *part, const char *message,
			 const struct cause *cause)
{
	const struct finding f = { CHECK_NodeSetupIncomplete,
				   FINDING_WARNING,
				   name,
				   "the agent could not set up a part of the node",
				   "remove the cause; the agent keeps trying",
				   message,
				   part,
				   .part = part,
				   .is_effect = judge_is_blamed(j, "node", name) };

	judge_add(j, judge_because(j, f, judge_explain_cause(cause)));
}

static void judge_setup(struct judge *j, const char *name, const struct value *node)
{
	const char *rest = read_message(j, value_get(node, "status"), "SetupIncomplete");
	const struct value *note = metadata_annotation(node, SETUP_CAUSES_NOTE);
	struct value causes;
	scoped_err struct err *e =
		json_parse(j->a, note != NULL ? value_bytes(note) : BYTES_STR("{}"), &causes);

	if (e != NULL)
		causes = value_object();
	while (rest != NULL) {
		const char *part, *item = node_setup_take_item(j->a, &rest, &part);

		report_setup(j, name, part, item,
			     cause_of_node_condition(value_get(&causes, item), item));
	}
}

static void judge_room(struct judge *j, const char *name, const struct value *status)
{
	static const char *const resources[] = { "cpu", "memory" };

	for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
		if (value_is(value_get(value_get(status, "allocatable"), resources[i]), "0"))
			JUDGE(j, NodeWithoutRoom, ERROR, name,
			      arena_printf(j->a, "reserves all its %s, and has none for pods",
					   resources[i]),
			      "lower 'kubeReserved', 'systemReserved' or 'evictionHard'",
			      .part = resources[i]);
}

/* Such as those of node-problem-detector. Others may be True when all is well. */
static void judge_foreign_condition(struct judge *j, const char *name,
				    const struct value *condition)
{
	static const char *const words[] = { "Problem",  "Deadlock",  "Readonly",
					     "Frequent", "Unhealthy", "Corrupt" };
	const char *type = judge_text(j, condition, "type");

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (value_is(value_get(condition, "status"), "True") &&
		    strstr(type, words[i]) != NULL)
			JUDGE(j, NodeProblemReported, WARNING, name,
			      arena_printf(j->a, "has the condition %s", type),
			      "read dmesg and the journal there",
			      judge_text(j, condition, "message"), .part = type);
}

/* A controller should remove these soon after the node has joined. */
static void judge_first_taints(struct judge *j, const char *name, const struct value *node)
{
	VALUE_FOR(taint, value_path(node, "spec.taints")) {
		const char *key = judge_text(j, taint, "key");

		if (judge_is_settled(j, node) && (strstr(key, "/uninitialized") != NULL ||
						  strstr(key, "/agent-not-ready") != NULL))
			JUDGE(j, NodesTainted, WARNING, name,
			      arena_printf(
				      j->a,
				      "gets no pods, since no controller has removed its taint %s",
				      key),
			      "start the cloud controller or network agent that it waits for, or "
			      "remove the taint",
			      .is_effect = judge_is_blamed(j, "node", name));
	}
}

static void judge_conditions(struct judge *j, const char *name, const struct value *node)
{
	const struct value *status = value_get(node, "status");

	if (condition_is(status, "PodsSetAside", "True"))
		JUDGE(j, PodsSetAside, ERROR, name, "skips pods that have crashed its agent",
		      JUDGE_SET_ASIDE_ADVICE, read_message(j, status, "PodsSetAside"),
		      .is_effect = judge_is_blamed(j, "node", name));
	judge_room(j, name, status);
	VALUE_FOR(condition, value_get(status, "conditions"))
		judge_foreign_condition(j, name, condition);
	if (!condition_is(status, "Ready", "True"))
		report_not_ready(j, name, read_message(j, status, "Ready"));
	for (size_t i = 0; i < ARRAY_SIZE(pressures); i++) {
		const char *message = read_message(j, status, pressures[i].type);

		if (!condition_is(status, pressures[i].type, "True"))
			continue;
		judge_add(j, (struct finding){ pressures[i].check, FINDING_ERROR, name,
					       pressures[i].text, pressures[i].advice, message,
					       message,
					       .is_effect = judge_is_blamed(j, "node", name) });
		judge_blame(j, "node", name);
	}
	if (condition_is(status, "SetupIncomplete", "True"))
		judge_setup(j, name, node);
	if (value_true(value_path(node, "spec.unschedulable")))
		JUDGE(j, NodeCordoned, WARNING, name, "is cordoned, and gets no new pods",
		      "after the maintenance, run 'kubectl uncordon'",
		      .is_effect = judge_is_blamed(j, "node", name));
}

/* ---- nodes compared ---- */

static bool is_former_name(const struct judge *j, const char *old_name, const char *new_name)
{
	const struct value *before = value_get(judge_find(j, "nodes", "", old_name), "status"),
			   *now = value_get(judge_find(j, "nodes", "", new_name), "status");

	return condition_is(before, "Ready", "Unknown") && condition_is(now, "Ready", "True") &&
	       !value_empty(value_path(now, "nodeInfo.machineID")) &&
	       value_same_text(value_get(before, "nodeInfo"), value_get(now, "nodeInfo"),
			       "machineID");
}

static void report_renaming(struct judge *j, const char *old_name, const char *new_name)
{
	BLAME_NODE(j, NodeDuplicate, old_name,
		   arena_printf(j->a, "its machine was renamed, and now runs as %s", new_name),
		   "delete the old Node, or restore the old name if local volumes are bound to it");
}

/* `owners` has the first node with each value. */
static void judge_unique(struct judge *j, struct value *owners, const char *name, const char *kind,
			 const char *value)
{
	static const char advice[] =
		"delete the Node that is outdated, or correct the file of one agent";
	const char *other = value_get_cstr(j->a, owners, value);
	const char *text = arena_printf(j->a, "have the same %s %s", kind, value);
	const bool is_address = strcmp(kind, "address") == 0;

	if (value[0] == '\0')
		return;
	if (is_address && is_former_name(j, other, name)) {
		report_renaming(j, other, name);
	} else if (is_address && is_former_name(j, name, other)) {
		report_renaming(j, name, other);
	} else if (other[0] != '\0') {
		BLAME_NODE(j, NodeDuplicate, other, text, advice);
		BLAME_NODE(j, NodeDuplicate, name, text, advice);
	}
	value_set_str(j->a, owners, value, name);
}

/* Hollow nodes share their addresses, and are never examined. */
static void judge_duplicates(struct judge *j)
{
	struct value owners = value_object();

	VALUE_FOR(m, value_get(j->facts, "machines")) {
		const char *name = judge_text(j, m, "name");
		const struct value *node = judge_find(j, "nodes", "", name);

		judge_unique(j, &owners, name, "address", health_node_address(j->a, node));
		judge_unique(j, &owners, name, "podCIDR", judge_text(j, node, "spec.podCIDR"));
	}
}

/* A machine whose file has the most frequent value of a key. */
static const struct value *find_usual(const struct value *machines, const char *key)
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
	return usual;
}

static void judge_key(struct judge *j, const struct value *machines, const char *key)
{
	const struct value *usual = find_usual(machines, key),
			   *others = value_get(usual, "network");

	VALUE_FOR(m, machines) {
		const struct value *own = value_get(m, "network");
		const char *name = judge_text(j, m, "name");

		if (own == NULL || value_same_text(own, others, key) ||
		    (strcmp(key, "podNetwork") == 0 &&
		     config_networks_fit(judge_text(j, own, key), judge_text(j, others, key))))
			continue;
		BLAME_NODE(j, SettingsDiffer, name,
			   arena_printf(j->a,
					"the agent's file has %s '%s', but that of %s has '%s'",
					key, judge_text(j, own, key), judge_text(j, usual, "name"),
					judge_text(j, others, key)),
			   "make the files equal, and restart the agent");
	}
}

/* Tripod's own taints follow from conditions, which have their findings. */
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
		JUDGE(j, NodesTainted, WARNING, FINDING_EVERY_NODE,
		      arena_printf(j->a, "has a taint, such as %s, so ordinary pods run nowhere",
				   key),
		      "remove it with 'kubectl taint node NAME KEY-'");
}

/* Only a warning, since the session from a machine's former address stays open for a while. */
static void judge_sessions(struct judge *j, const char *name, const struct value *agent)
{
	struct ip first, second;

	if (!parse_source(j, judge_text(j, agent, "address"), &first) ||
	    !parse_source(j, judge_text(j, agent, "otherAddress"), &second) ||
	    ip_eq(&first, &second))
		return;
	JUDGE(j, NodeDuplicate, WARNING, name,
	      arena_printf(j->a, "two machines use this name: agents are connected from %s and %s",
			   arena_ip_text(j->a, &first), arena_ip_text(j->a, &second)),
	      "if one is a clone, stop its agent, and restart that of the other; after a change of "
	      "address, this ends within a minute");
}

static void judge_agent(struct judge *j, const struct value *agent)
{
	const char *name = judge_text(j, agent, "name");

	if (judge_list(j, "nodes") != NULL && value_empty(judge_list(j, "nodes")))
		BLAME_NODE(j, NodeDeleted, name,
			   "the agent is connected, but the cluster has no Node: they were "
			   "deleted, or "
			   "a single master has begun anew in an empty data directory",
			   "if other objects are gone too, stop the master and mount the disk with "
			   "its "
			   "data, or see 'tripod backup restore'; otherwise restart the agent");
	else if (judge_is_missing(j, "nodes", "", name))
		BLAME_NODE(j, NodeDeleted, name, "the agent is connected, but its Node was deleted",
			   "restart the agent, or run 'tripod leave' there; if its machine has "
			   "just died, this ends within a minute");
	judge_sessions(j, name, agent);
	/* `tripod status` has only a row for each Node. */
	if (judge_list(j, "nodes") == NULL && !value_empty(value_get(agent, "problem")))
		report_not_ready(j, name, judge_text(j, agent, "problem"));
	judge_certificate(j, CHECK_CertificateEnds, name, judge_text(j, agent, "certificateUntil"));
}

void judge_nodes(struct judge *j)
{
	static const char *const keys[] = { "podNetwork",  "cni",        "serviceProxy",
					    "serviceCIDR", "clusterDNS", "clusterDomain" };
	const struct value *machines = value_get(j->facts, "machines"),
			   *nodes = judge_list(j, "nodes"),
			   *agents = value_path(j->facts, "status.agents");

	judge_duplicates(j);
	judge_taints(j, nodes);
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		judge_key(j, machines, keys[i]);
	VALUE_FOR(node, nodes) {
		const char *name = metadata_name(j->a, node);
		const struct value *m = judge_find_named(machines, name);
		const bool is_crashing = judge_agent_crashes(j, name);

		judge_machine(j, name, m);
		if (m != NULL && !judge_is_blamed(j, "node", name))
			judge_contact(j, node, m, judge_find_named(agents, name), is_crashing);
		judge_conditions(j, name, node);
		judge_first_taints(j, name, node);
	}
	VALUE_FOR(agent, agents)
		judge_agent(j, agent);
}
