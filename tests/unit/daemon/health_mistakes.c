/* SPDX-License-Identifier: Apache-2.0 */
/* Mistakes that no status shows, each beside similar states that must stay silent. */
#include "api/machinery/tripod/ingress_class.h"
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define X "metadata: {namespace: s, name: x, uid: x, creationTimestamp: " OLD "}, "
#define API                                                                                        \
	"services: [{metadata: {namespace: default, name: kubernetes}, spec: {clusterIPs: "        \
	"[10.96.0.1], ports: [{port: 443, targetPort: 6443}]}}], endpointslices: [{metadata: "     \
	"{namespace: "                                                                             \
	"default, labels: {kubernetes.io/service-name: kubernetes}}, endpoints: [{addresses: "     \
	"[10.0.0.1]}]}]"
#define CLIENT(spec, address, more)                                                                \
	"machines: [{name: a, pods: {x: {sockets: [{kind: unanswered, port: 443, "                 \
	"address: " address "}]}}}], objects: {pods: [{" X                                         \
	"spec: {nodeName: a, containers: [{name: c}], " spec                                       \
	"}, status: {conditions: [{type: Ready, status: 'True'}]}}], " more "}"
#define ALLOWS(rule)                                                                               \
	API ", networkpolicies: [{" X "spec: {policyTypes: [Egress], egress: [{" rule "}]}}]"
#define ON_HOST "hostNetwork: true, dnsPolicy: ClusterFirst"
#define API_IP  "10.96.0.1"

TEST(health, finds_ready_pods_without_the_api)
{
	static const struct health_case cases[] = {
		{ CLIENT("", API_IP, ALLOWS("to: [{podSelector: {}}]")), "warning pod s/x",
		  "NetworkPolicy s/x" },
		{ CLIENT("", API_IP, ALLOWS("ports: [{port: 443}]")), "warning pod s/x" },
		{ CLIENT("", API_IP, ALLOWS("to: [{ipBlock: {cidr: 10.96.0.1/32}}]")),
		  "warning pod s/x" },
		{ CLIENT("", API_IP, ALLOWS("to: [{ipBlock: {cidr: 10.0.0.0/24}}]")), "" },
		{ CLIENT("", API_IP, ALLOWS("ports: [{port: 6443}]")), "" },
		{ CLIENT("", "10.96.0.17", ALLOWS("ports: [{port: 443}]")), "" },
		{ CLIENT(ON_HOST, API_IP, ALLOWS("ports: [{port: 443}]")), "" },
		{ CLIENT("", API_IP, API), "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define SESSIONS(other)                                                                            \
	"status: {hasLeader: true, agents: [{name: a, address: '10.0.0.1:1', otherAddress: "       \
	"'" other "'}]}"
#define NODE(name, ready, id)                                                                      \
	"{metadata: {name: " name "}, status: {nodeInfo: {machineID: " id                          \
	"}, addresses: [{type: InternalIP, address: 10.0.0.1}], conditions: [{type: Ready, "       \
	"status: '" ready "'}]}}"
#define PAIR(a, b) "machines: [{name: a}, {name: b}], objects: {nodes: [" a ", " b "]}"

TEST(health, finds_cloned_and_renamed_machines)
{
	static const struct health_case cases[] = {
		{ SESSIONS("10.0.0.2:1"), "warning node a", "two machines" },
		{ SESSIONS("10.0.0.1:2"), "" },
		{ PAIR(NODE("a", "Unknown", "i"), NODE("b", "True", "i")),
		  "error node a; effect node a", "runs as b" },
		{ PAIR(NODE("a", "True", "i"), NODE("b", "Unknown", "i")),
		  "error node b; effect node b", "runs as a" },
		{ PAIR(NODE("a", "Unknown", "i"), NODE("b", "True", "k")),
		  "error node a, b; effect node a" },
		{ PAIR(NODE("a", "True", "i"), NODE("b", "True", "i")), "error node a, b" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define ISOLATED(unseen)                                                                           \
	"status: {hasLeader: true, members: [{name: a, role: leader, unseen: [" unseen             \
	"]}, {name: b, isolated: true}]}"

TEST(health, blames_the_peer_port_if_the_leader_misses_a_running_master)
{
	static const struct health_case cases[] = {
		{ ISOLATED("b"), "error master b", "peer port fails" },
		{ ISOLATED(""), "error master b", "cannot write" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define ASKED(name, rest) "{name: " name ", clock: {}, " rest "},"
#define LED(unseen, other)                                                                         \
	"status: {hasLeader: true, members: [" ASKED("a", "role: leader, unseen: [" unseen "]")    \
		ASKED("b", other) "]}"
#define UNFIT(fault) "unfit: [{name: b, fault: " fault ", observers: n1}]"
#define JUDGED(leader, other)                                                                      \
	"status: {hasLeader: true, members: [" ASKED("a", "role: leader, term: 2, " leader)        \
		ASKED("b", other) "]}"

TEST(health, names_the_master_that_the_leader_finds_unfit)
{
	static const struct health_case cases[] = {
		{ JUDGED(UNFIT("unanswered"), ""), "error master b", "from n1 fail or are slow" },
		{ JUDGED(UNFIT("starved"), "role: down"), "error master b", "seldom gets a CPU" },
		{ JUDGED(UNFIT("flapping"), ""), "error master b", "keeps losing contact" },
		{ JUDGED("", "unfit: [{name: a, fault: flapping}]"), "" },
		{ JUDGED("", "role: leader, term: 1, storeHangs: true"), "error master b", "disk" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define LEADERLESS(other) "status: {members: [" ASKED("a", "") ASKED("b", other) "]}"

TEST(health, suspects_the_mtu_between_connected_masters)
{
	static const struct health_case cases[] = {
		{ LED("", ""), "" },
		{ LED("", "isolated: true"), "error master b", "large packets" },
		{ LED("b", "isolated: true"), "error master b", "if it is open, check" },
		{ LED("b", ""), "warning master a, b", "MTU" },
		{ LEADERLESS(""), "error quorum a, b; skipped node ", "\"check that the network" },
		{ LEADERLESS("unseen: [a]"), "error quorum a, b; skipped node ", "2380" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define TAKEN(mode)                                                                                \
	"objects: {storageclasses: [], persistentvolumeclaims: [{" X "spec: {accessModes: [" mode  \
	"]}, status: {phase: Pending}}], persistentvolumes: [{metadata: {name: v}, spec: "         \
	"{accessModes: [ReadWriteMany], claimRef: {namespace: s, name: first}}, status: {phase: "  \
	"Bound}}]}"

TEST(health, names_the_claim_that_has_taken_a_volume)
{
	static const struct health_case cases[] = {
		{ TAKEN("ReadWriteMany"), "warning volume s/x", "bound to s/first" },
		{ TAKEN("ReadOnlyMany"), "warning volume s/x", "has no StorageClass" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define PATH(annotations, path)                                                                    \
	"objects: {ingressclasses: [{metadata: {name: tripod}, spec: "                             \
	"{controller: " INGRESS_CONTROLLER                                                         \
	"}}], ingresses: [{metadata: {name: i, creationTimestamp: " OLD                            \
	", annotations: {" annotations                                                             \
	"}}, spec: {ingressClassName: tripod, rules: [{http: {paths: [{" path                      \
	"}]}}]}, status: {loadBalancer: {ingress: [{}]}}}]}"
#define REGEX "nginx.ingress.kubernetes.io/use-regex: 'true'"

TEST(health, finds_wildcards_in_literal_paths)
{
	static const struct health_case cases[] = {
		{ PATH("", "path: '/*'"), "warning Ingress i", "literally" },
		{ PATH("", "path: '/(a|b)'"), "warning Ingress i", "literally" },
		{ PATH(REGEX, "path: '/.+', pathType: Exact"), "warning Ingress i", "literally" },
		{ PATH(REGEX, "path: '/.*'"), "" },
		{ PATH("", "path: '/c++/$metadata'"), "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define WARNED(spec, event)                                                                        \
	"objects: {services: [{" X "spec: {" spec                                                  \
	"}}], events: [{type: Warning, lastTimestamp: " LATELY                                     \
	", involvedObject: {namespace: s, name: x, uid: x}, " event "}]}"

TEST(health, names_ports_that_nodes_do_not_give)
{
	static const struct health_case cases[] = {
		{ WARNED("type: LoadBalancer", "message: cannot assign port 22/TCP"),
		  "warning Service s/x", "port 22/TCP" },
		{ WARNED("", "reason: PortInUse"), "warning event s/x", "PortInUse" },
		{ WARNED("", "reason: Other"), "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define OPERATORS_BUDGET(node)                                                                     \
	OBJECTS("poddisruptionbudgets: [{metadata: {namespace: s, name: x, "                       \
		"creationTimestamp: " OLD ", ownerReferences: [{controller: true}]}, status: "     \
		"{expectedPods: 1, desiredHealthy: 1}}]" node)
#define CORDONED                                                                                   \
	", nodes: [{metadata: {name: a}, spec: {unschedulable: true}, " IS("Ready", "True") "}]"
#define REFUSED_CERTIFICATE(cause, secret)                                                         \
	"secrets: {s/c: {" secret "}}, objects: {ingresses: [{" X                                  \
	"spec: {tls: [{secretName: c}]}, "                                                         \
	"status: {loadBalancer: {ingress: [{ip: 10.0.0.1}]}}}], events: [{type: Warning, "         \
	"involvedObject: {uid: x}, lastTimestamp: " LATELY                                         \
	", metadata: {annotations: {tripod.io/cause: '" cause "'}}}]}"

TEST(health, accepts_the_usual_states_of_operators)
{
	static const struct health_case cases[] = {
		{ OPERATORS_BUDGET(""), "" },
		{ "machines: [{name: a}], " OPERATORS_BUDGET(CORDONED),
		  "warning node a; warning workload s/x", "never allows" },
		{ REFUSED_CERTIFICATE("ConfigSourceMissing",
				      "certificate: {endsS: 4000000000}, hasKey: true"),
		  "" },
		{ REFUSED_CERTIFICATE("ConfigSourceMissing", "missing: true"),
		  "warning Ingress s/x" },
		{ REFUSED_CERTIFICATE("", "certificate: {endsS: 4000000000}, hasKey: true"),
		  "warning Ingress s/x" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}
