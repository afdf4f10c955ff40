/* SPDX-License-Identifier: Apache-2.0 */
/* Mistakes of machines and their surroundings, each beside similar states that must stay silent. */
#include "health/nodes/daemon_log_adapter.h"
#include "health/examine/plan.h"
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define FATAL   "ts=1 msg=\"fatal error\" code=IO err=\"a b\"\n"
#define LOST    "ts=1 msg=\"no connection to a master\" err=lost\n"
#define REFUSED "ts=1 msg=x what=\"create the Node\" err=no\n"
#define KILLED  "tripod-agent.service: Failed with result 'oom-kill'."

TEST(health, reads_why_a_daemon_has_ended_or_waits)
{
	static const struct {
		const char *log, *words, *obstacle;
	} cases[] = {
		{ FATAL "ts=1 msg=other\ntrace: x\n", "a b", "" },
		{ FATAL "ts=1 msg=starting\n", "", "" },
		{ FATAL "tripod-master.service: Failed with result 'exit-code'.", "a b", "" },
		{ "{\"msg\":\"fatal error\",\"err\":\"a \\\"b\"}", "a \\\"b", "" },
		{ "ts=1 msg=\"fatal error\" err=\"cut\\", "cut\\", "" },
		{ "crashed: SIGSEGV\n", "crashed: SIGSEGV", "" },
		{ KILLED, KILLED, "" },
		{ LOST REFUSED, "", "lost" },
		{ LOST REFUSED "ts=1 msg=connected", "", "" },
		{ REFUSED, "", "no" },
		{ REFUSED "ts=1 msg=ready", "", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		CHECK_STR(daemon_log_find_end(&a, cases[i].log).message, cases[i].words);
		CHECK_STR(daemon_log_find_obstacle(&a, cases[i].log).message, cases[i].obstacle);
	}
}

#define CLUSTER                                                                                    \
	"status: {hasLeader: true, members: [{name: m, api: 'https://10.0.0.1:6443'}]}, objects: " \
	"{nodes: []}, "
#define JOINS(master, error)                                                                       \
	CLUSTER "local: [{name: a, masters: ['" master "'], agentObstacle: '" error "'}]"
#define ENDED(daemon, words)                                                                       \
	CLUSTER "local: [{name: a, master: a, " daemon "LastWords: '" words "'}]"
#define CONDITIONS(list)                                                                           \
	"objects: {nodes: [{metadata: {name: a}, status: {conditions: [" list "]}}]}"
#define READY "{type: Ready, status: 'True'}"

TEST(health, names_why_a_machine_takes_no_part)
{
	static const struct health_case cases[] = {
		{ JOINS("10.0.0.11:6443", "connecting to x timed out"), "error node a",
		  "masters are at 10.0.0.1" },
		{ JOINS("10.0.0.1:6443", "connecting to x timed out"), "error node a",
		  "get no answer" },
		{ JOINS("10.0.0.1:443", "connection refused"), "error node a",
		  "are at 10.0.0.1:6443" },
		{ JOINS("10.0.0.1", "connection refused"), "error node a", "are refused" },
		{ JOINS("x", "network is unreachable"), "error node a", "default route" },
		{ JOINS("x", "tlsv1 alert unknown ca"), "error node a", "different CAs" },
		{ JOINS("x", "certificate is refused: hostname mismatch"), "error node a",
		  "names add" },
		{ JOINS("x", "failed calling webhook x: timed out"), "error node a", "its Node" },
		{ JOINS("x", "unheard of"), "error node a", "unheard of" },
		{ JOINS("x", ""), "" },
		{ "status: {hasLeader: true, agents: [{name: a, connected: true}]}, local: [{name: "
		  "a, agentObstacle: x}]",
		  "" },
		{ ENDED("agent", "has the controller memory"), "error node a", "cgroup_enable" },
		{ ENDED("agent", "the program runc is not installed"), "error node a",
		  "names the package" },
		{ ENDED("master", "Input/output error"), "error master a", "disk has failed" },
		{ ENDED("master", "it was removed from the cluster"), "" },
		{ CONDITIONS(
			  "{type: Ready, status: 'False', message: 'cni plugin not initialized'}"),
		  "error node a", "install a provider" },
		{ CONDITIONS(READY ", {type: SetupIncomplete, status: 'True', message: 'Ingress: "
				   "Address already in use'}"),
		  "warning node a", "port of the Ingress" },
		{ "kubeconfig: {code: UNAVAILABLE, cause: TLSAlertExpired}", "warning kubeconfig ",
		  "has expired" },
		{ "kubeconfig: {error: forbidden}", "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define PROBE(type, target, result)                                                                \
	"{type: " type ", target: " target ", port: 7443, result: " result "},"
#define PROBES(facts, list)                                                                        \
	"machines: [{name: a, pod: {addresses: []}, resolvers: [10.0.0.53], " facts                \
	"probes: [" list "]}]"
#define WALL         "firewalls: [{name: ufw, command: allow NODES PORT}], "
#define CLOSED(port) "checks: [{subject: firewall, level: warning, text: blocks " port "/tcp}], "
#define UPSTREAM(result)                                                                           \
	PROBES("", PROBE("zone", "'.'", "failure") PROBE("resolver", "10.0.0.53", result))

TEST(health, names_firewalls_and_wrong_answers_of_the_dns)
{
	static const struct health_case cases[] = {
		{ PROBES(WALL CLOSED("80"), PROBE("tcp", HEALTH_OWN_API, "timeout")),
		  "error Service a", "allow POD_CIDR 7443" },
		{ PROBES("filters: [site], ", PROBE("tcp", HEALTH_OWN_API, "refused")),
		  "error Service a", "open port 7443" },
		{ PROBES(WALL, PROBE("tcp", HEALTH_OWN_API, "ok")), "" },
		{ PROBES(CLOSED("80"), PROBE("dns", "''", "timeout")), "error DNS a", "10253" },
		{ PROBES(CLOSED("7443"), PROBE("ingress", "a", "timeout")), "warning Ingress a",
		  "blocks 7443" },
		{ PROBES(CLOSED("17443"), PROBE("ingress", "a", "timeout")), "warning Ingress a",
		  "open it in firewalls" },
		{ PROBES("", PROBE("search", HEALTH_NO_DOMAIN, "answered")
				     PROBE("search", "lan", "answered")),
		  "warning DNS a", "(10.0.0.53) has addresses" },
		{ PROBES("", PROBE("search", HEALTH_NO_DOMAIN, "empty")), "" },
		{ PROBES("", PROBE("search", HEALTH_NO_DOMAIN, "failure")), "" },
		{ UPSTREAM("failure"), "warning DNS a", "recursion" },
		{ UPSTREAM("refused"), "warning DNS a", "port 53" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define POD(status)                                                                                \
	"pods: [{" META(                                                                           \
		OLD) "spec: {nodeName: a, containers: [{name: c, image: 'r.test/i:1'}]}, status: " \
		     "{phase: Running, containerStatuses: [{name: c, image: 'r.test/i:1', " status \
		     "}]}}]"
#define PULLS(error, held)                                                                         \
	"objects: {nodes: [{metadata: {name: b}, status: {conditions: [" READY                     \
	"], images: [{names: ['r.test/" held                                                       \
	":1']}]}}], " POD("state: {waiting: {reason: ErrImagePull, message: '" error "'}}") "}"
#define PROXY(other) ", machines: [{name: a, usesProxy: false}, {name: b, usesProxy: " other "}]"
#define RESTARTED(port)                                                                            \
	"machines: [{name: a, pods: {x: {sockets: [{kind: TCP, address: 0.0.0.0, port: " port      \
	"}]}}}], objects: {events: [{involvedObject: {uid: x}, lastTimestamp: " NEW_TIME           \
	", message: 'Liveness probe failed: dial tcp 10.1.0.2:81: connect: connection "            \
	"refused'}], " POD("restartCount: 1, state: {running: {}}, lastState: {terminated: "       \
			   "{exitCode: 137, startedAt: " LATELY ", finishedAt: " NEW_TIME          \
			   "}}") "}"

#define EXITS(status)                                                                              \
	"objects: {events: [{involvedObject: {uid: x}, lastTimestamp: " NEW_TIME                   \
	", message: Startup probe failed}], " POD(                                                 \
		"restartCount: 3, state: {terminated: {message: the last line, exitCode: " status  \
		"}}") "}"

TEST(health, uses_what_nodes_know_about_pulls_and_starts)
{
	static const struct health_case cases[] = {
		{ PULLS("status: 403", "i"), "warning pod s/x", "refuses this node" },
		{ PULLS("status: 403", "other"), "warning pod s/x", "forbids the pull" },
		{ PULLS("status: 401", "i"), "warning pod s/x", "valid login" },
		{ PULLS("status: 401", "i"), "warning pod s/x", "import' on each node; otherwise" },
		{ PULLS("manifest unknown", "i"), "warning pod s/x", "\"if it was built" },
		{ PULLS("status: 401", "other"), "warning pod s/x", "\"check the name" },
		{ PULLS("status: 451", "i"), "warning pod s/x", "region" },
		{ PULLS("timed out", "i") PROXY("true"), "warning pod s/x", "proxy that b uses" },
		{ PULLS("timed out", "i") PROXY("false"), "warning pod s/x", "does not reach" },
		{ EXITS("2"), "warning pod s/x", "the last line" },
		{ EXITS("143"), "warning pod s/x", "startup probe fails" },
		{ RESTARTED("81"), "warning pod s/x", "is open now" },
		{ RESTARTED("82"), "warning pod s/x", "has ended once" },
		{ "objects: {pods: [], storageclasses: [], persistentvolumes: [], "
		  "persistentvolumeclaims: [{" META(
			  OLD) "spec: {volumeName: v}, status: {phase: Pending}}]}",
		  "warning volume s/x", "without volumeName" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define PROBED(first_failure)                                                                      \
	"objects: {pods: [{metadata: {namespace: s, name: x, uid: x, creationTimestamp: " OLD      \
	"}, spec: {nodeName: a, containers: [{name: c}]}, status: {phase: Running, conditions: "   \
	"[{type: Ready, status: 'True'}], containerStatuses: [{name: c, ready: true, "             \
	"restartCount: 1, state: {running: {}}, lastState: {terminated: {exitCode: 137, "          \
	"startedAt: " LATELY ", finishedAt: '1970-01-01T00:59:00Z'}}}]}}], events: [{type: "       \
	"Warning, reason: Unhealthy, involvedObject: {uid: x}, message: "                          \
	"'Liveness probe failed: EOF', lastTimestamp: " NEW_TIME                                   \
	", firstTimestamp: " first_failure "}]}"

TEST(health, blames_no_probe_that_failed_only_after_the_end)
{
	static const struct health_case cases[] = {
		{ PROBED(LATELY), "warning pod s/x", "liveness probe fails" },
		{ PROBED(NEW_TIME), "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}
