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

TEST(health, names_a_missing_volume)
{
	static const struct health_case cases[] = {
		{ "objects: {pods: [], storageclasses: [], persistentvolumes: [], "
		  "persistentvolumeclaims: [{" META(
			  OLD) "spec: {volumeName: v}, status: {phase: Pending}}]}",
		  "warning volume s/x", "without volumeName" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}
