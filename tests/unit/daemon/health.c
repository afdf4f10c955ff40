/* SPDX-License-Identifier: Apache-2.0 */
/* The judges of masters, machines and the network. health_objects.c has those of objects. */
#include "api/server/settings/alerts.h"
#include "health/judge.h"
#include "health/examine/protocol.h"
#include "health/nodes/daemon_log_adapter.h"
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define MEMBERS(m) "status: {hasLeader: true, members: [" m "]}"
#define NODE(rest) "nodes: [{metadata: {name: a}, " rest "}]"
#define READY      "status: {conditions: [{type: Ready, status: 'True'}]}"
#define MACHINE(m) OBJECTS(NODE(READY)) ", machines: [{name: a, " m "}]"
#define READY_BUT(type, message)                                                                   \
	"status: {conditions: [{type: Ready, status: 'True'}, {type: " type                        \
	", status: 'True', message: " message "}]}"
#define PROBED(facts, probes)       MACHINE("pod: {addresses: []}, " facts "probes: [" probes "]")
#define PROBE(type, target, result) "{type: " type ", target: '" target "', result: " result "},"
#define SERVED                                                                                     \
	"ingresses: [{" META(                                                                      \
		OLD) "spec: {ingressClassName: tripod}, status: {loadBalancer: {ingress: [{}]}}}]"
#define PROXIES(own, other)                                                                        \
	OBJECTS(NODE(READY) "," SERVED)                                                            \
	", machines: [{name: a, ingressPort: 80, pod: {addresses: []}, probes: [" PROBE(           \
		"ingress", "a",                                                                    \
		own) "]}, {name: b, pod: {addresses: []}, probes: [" PROBE("ingress", "a",         \
									   other) "]}]"
#define OWNERS(name, list)                                                                         \
	"{name: " name ", hardware: [" name                                                        \
	"], pod: {addresses: []}, probes: [{type: arp, target: " name                              \
	", result: ok, owners: [" list "]}]}"
#define ANSWERS(device, is_strict)                                                                 \
	OBJECTS(NODE(READY))                                                                       \
	", machines: [{name: b, device: eth0, checksReversePath: " is_strict                       \
	", pod: {addresses: []}, probes: [{type: dns, target: '', result: timeout}, {type: host, " \
	"target: a, result: ok, device: " device "}]}]"
#define TORN(own, other)                                                                           \
	"status: {members: [{name: m, doubtsLog: true, " own "}, {name: k, " other                 \
	"}, {name: d, role: down}]}"
#define LOG_END(term, index) "lastLogTerm: " #term ", lastLogIndex: " #index
#define ENDED(words)         "local: [{name: m, master: m, masterLastWords: " words "}]"
#define NODE_AT(name, address)                                                                     \
	"{metadata: {name: " name "}, status: {conditions: [{type: Ready, status: 'True'}], "      \
	"addresses: [{type: InternalIP, address: " address "}]}},"
#define HOLDS(further)                                                                             \
	OBJECTS("nodes: [" NODE_AT("a", "10.0.0.1") NODE_AT("b", "10.0.0.2") "]")                  \
	", machines: [{name: a, subnets: [10.0.0.1/24, " further                                   \
	"]}, {name: b, subnets: [10.0.0.2/24]}]"
#define UPSTREAM(server, device)                                                                   \
	OBJECTS(NODE(READY ", spec: {podCIDR: 10.244.0.0/24}"))                                    \
	", machines: [{name: a, pod: {addresses: []}, resolvers: [" server                         \
	"], probes: [{type: zone, target: ., result: timeout}, {type: resolver, target: " server   \
	", result: timeout, device: " device "}]}]"
#define ROUTED(device)                                                                             \
	PROBED("resolvers: [r], device: eth0, ",                                                   \
	       "{type: zone, target: ., result: timeout}, {type: resolver, target: r, result: "    \
	       "timeout, device: " device "}")
#define LOST(answer)                                                                               \
	OBJECTS(NODE(IS("Ready", "Unknown")))                                                      \
	", machines: [{name: a, code: TIMEOUT, error: e}, {name: b, pod: {addresses: []}, "        \
	"probes: [{type: host, target: a, result: ok}, {type: agent, target: a, result: " answer   \
	"}]}]"
#define CLOCK(a, b)   "clock: {leastMs: " #a ", mostMs: " #b "}"
#define PENDING(time) "pods: [{" META(time) "spec: {nodeName: a}, status: {phase: Pending}}]"
#define STUCK         "namespaces: [{metadata: {name: s, deletionTimestamp: " OLD "}}]"
#define WEBHOOK(policy)                                                                            \
	"validatingwebhookconfigurations: [{webhooks: [{name: w, failurePolicy: " policy           \
	", clientConfig: {service: {namespace: s, name: x}}}]}]"
#define OF_CRON                                                                                    \
	"metadata: {name: x, creationTimestamp: " OLD                                              \
	", ownerReferences: [{kind: CronJob, uid: u, controller: true}]}, "
#define SERVICE "services: [{" META(OLD) "spec: {selector: {app: x}}}]"
#define SILENT(policy)                                                                             \
	"machines: [{name: a, pod: {addresses: []}, probes: [{type: tcp, target: s/x, result: "    \
	"timeout}]}], objects: {services: [{metadata: {namespace: s, name: x}}], pods: "           \
	"[{metadata: {namespace: s, uid: u, labels: {app: x}}, status: {phase: "                   \
	"Failed}}], endpointslices: [{metadata: {namespace: s, labels: "                           \
	"{kubernetes.io/service-name: x}}, endpoints: [{targetRef: {uid: u}}]}], "                 \
	"networkpolicies: [{metadata: {namespace: s}, spec: {policyTypes: [Ingress], " policy      \
	"}}]}"
#define PAIR(probes)                                                                               \
	"machines: [{name: a, mtu: 1500}, {name: b, mtu: 9000, device: eth0, probes: [" probes "]" \
	"}"                                                                                        \
	"]"
#define CUT(device)                                                                                \
	PAIR("{type: tcp, target: a, result: timeout}, {type: echo, target: a, result: timeout, "  \
	     "device: " device "}")
#define MANIFESTS(m, k)                                                                            \
	"machines: [{master: m, manifests: [" m "]}], local: [{master: k, manifests: [" k "]}]"
#define FAILED_JOB                                                                                 \
	"jobs: [{metadata: {name: x, uid: u, creationTimestamp: " OLD                              \
	"}, " IS("Failed", "True") "}]"
#define INGRESS "ingresses: [{" META(OLD) "spec: {ingressClassName: c}}]"
#define GUARDED(mark)                                                                              \
	"ingresses: [{" META(                                                                      \
		OLD                                                                                \
		", annotations: {haproxy.org/auth-type: a, " mark                                  \
		"}") "spec: {ingressClassName: tripod}, status: {loadBalancer: {ingress: [{}]}}}]"
#define API_FAILS(cause)   "status: {members: [{role: down, why: x, cause: " cause "}]}"
#define AGENT_FAILS(words) MACHINE("code: UNAVAILABLE, error: 'certificate " words "'")
#define TIMED_OUT          "code: TIMEOUT, error: x"
#define CONNECTS(ready, from, connected, machine)                                                  \
	"status: {hasLeader: true, agents: [{name: a, address: '" from "', connected: " connected  \
	"}]}, objects: {nodes: [{metadata: {name: a}, status: {conditions: [{type: Ready, "        \
	"status: '" ready "'}], addresses: [{type: InternalIP, address: 10.0.2.15}]}}]}, "         \
	"machines: [{name: a, " machine "}]"

static const struct health_case cases[] = {
	{ OBJECTS(NODE("status: {allocatable: {cpu: '1', memory: '0'}, conditions: [{type: Ready, "
		       "status: 'True'}]}")),
	  "error settings a", "all its memory" },
	{ PROBED("network: {serviceCIDR: 10.96.0.0/16}, routes: [{to: 10.96.3.0/24}], ", ""),
	  "warning address a" },
	{ PROBED("network: {serviceCIDR: 10.96.0.0/16}, routes: [{to: 10.96.0.0/16}, {to: "
		 "10.0.0.0/8}], ",
		 ""),
	  "" },
	{ PROBED("routes: [{to: 10.0.0.0/24}], ",
		 PROBE("host", "default/kubernetes", "unreachable")),
	  "warning Service a", "default route" },
	{ MEMBERS("{name: m, role: down, listens: true}"), "error master m", "hangs" },
	{ MEMBERS("{name: m, role: down, listens: true, cause: TLSCertificateInvalid}"),
	  "error master m", "is invalid" },
	{ MEMBERS("{name: m, role: down, cause: TLSExpired}"), "error master m", "compare 'date'" },
	{ API_FAILS("TLSNameMismatch"), "error certificate ; skipped node ", "tripod names add" },
	{ API_FAILS("TLSUnknownCA"), "error certificate ; skipped node ",
	  "a CA that this machine does not know" },
	{ API_FAILS("TLSAlertUnknownCA"), "error certificate ; skipped node ",
	  "master does not know the CA" },
	{ API_FAILS("TLSAlertExpired"), "error certificate ; skipped node ",
	  "this machine's certificate has expired" },
	{ API_FAILS("TLSAlertBadCertificate"), "error certificate ; skipped node ",
	  "the master refuses" },
	{ AGENT_FAILS("is refused: certificate has expired"), "error certificate a",
	  "agent's certificate has expired" },
	{ AGENT_FAILS("is refused: certificate is not yet valid"), "error certificate a",
	  "correct the clock" },
	{ AGENT_FAILS("is refused: IP address mismatch"), "error certificate a",
	  "lacks the address" },
	{ AGENT_FAILS("is refused: self-signed certificate"), "error certificate a",
	  "the masters do not know" },
	{ AGENT_FAILS("tlsv1 alert unknown ca"), "error certificate a",
	  "agent does not know the CA" },
	{ AGENT_FAILS("sslv3 alert certificate expired"), "error certificate a",
	  "by the agent's clock" },
	{ AGENT_FAILS("sslv3 alert bad certificate"), "error certificate a", "check its clock" },
	{ AGENT_FAILS("is refused: x"), "error certificate a", "is invalid" },
	{ CONNECTS("True", "10.0.0.9:4000", "true", TIMED_OUT), "error node a",
	  "from 10.0.0.9 and does not answer at its Node's address 10.0.2.15" },
	{ CONNECTS("True", "[fd00::9]:4000", "true", TIMED_OUT), "error node a",
	  "from fd00::9 and" },
	{ CONNECTS("True", "10.0.2.15:4000", "true", TIMED_OUT), "error node a", "get no answer" },
	{ CONNECTS("True", "10.0.0.9:4000", "true", ""), "" },
	{ CONNECTS("True", "10.0.0.9:4000", "true",
		   "code: UNAVAILABLE}, {name: b, pod: {addresses: []}, probes: [" PROBE(
			   "host", "a", "ok") "]"),
	  "error node a", "get no answer" },
	{ CONNECTS("Unknown", "10.0.0.9", "true", TIMED_OUT), "error node a; effect node a",
	  "from 10.0.0.9 and" },
	{ CONNECTS("Unknown", "10.0.0.9", "false", TIMED_OUT), "error node a; effect node a",
	  "tripod address update" },
	{ CONNECTS("Unknown", "10.0.2.15", "false",
		   TIMED_OUT) ", local: [{name: a, agentLastWords: \"no interface has the node's "
			      "address 10.0.2.15\"}]",
	  "error node a; effect node a", "no longer has its address" },
	{ "status: {members: [{name: m, role: joining, applied: 0}]}",
	  "error master m; skipped node ", "mount the disk" },
	{ MEMBERS("{name: m, alertProblem: x}"), "warning alerts m" },
	{ MEMBERS("{name: m, encryptionProblem: x}"), "error encryption m" },
	{ MEMBERS("{name: m, isolated: true, safeMode: x}"), "error master m; effect crash m" },
	{ MEMBERS("{name: m, pending: x, notes: {a: 'pending until a restart: y'}}"),
	  "warning settings m, a", "machines restart" },
	{ MEMBERS("{name: m, notes: {a: 'not in use: x; pending until a restart: y'}}"),
	  "warning settings a; warning settings a", "does not use" },
	{ MEMBERS("{name: m, disk: {bytes: 1000, freeBytes: 179}}"), "warning disk space m" },
	{ MEMBERS("{name: m, disk: {bytes: 1000, freeBytes: 180}}"), "" },
	{ "backupChecks: [{namespace: s, claim: x, damaged: true}]", "error volume s/x",
	  "may not restore" },
	{ "backupChecks: [{namespace: s, claim: x, message: away}]", "warning volume s/x",
	  "cannot be checked" },
	{ "stopped: {upgrade: x, restarts: y}, overdueBackups: [s/x]",
	  "warning upgrade ; warning restarts ; warning volume s/x" },
	{ "status: {hasLeader: true, agents: [{name: a, problem: x}, {name: b, problem: ''}]}",
	  "error node a" },
	{ "self: m, " OBJECTS(NODE(IS("Ready", "Unknown"))), "error node a", "is not ready" },
	{ OBJECTS(NODE(READY_BUT("SetupIncomplete", "'Ingress: a: b; c, d; routes: e'"))),
	  "warning node a; warning node a", "\"Ingress: a: b; c, d\"" },
	{ PROBED("", PROBE("search", "x", "answered")), "warning DNS a", "wildcard" },
	{ PROBED("", PROBE("search", "x", "empty")), "warning DNS a", "musl" },
	{ PROBED("", PROBE("search", "x", "ok") PROBE("search", "y", "unsupported")), "" },
	{ PROBED("resolvers: [], ", PROBE("zone", ".", "failure") PROBE("search", "x", "failure")),
	  "warning DNS a", "names no upstream" },
	{ PROBED("resolvers: [10.96.0.1], network: {serviceCIDR: '10.96.0.0/16,fd00::/112'}, ",
		 PROBE("zone", ".", "failure")),
	  "warning DNS a", "range of Services" },
	{ PROBED("resolvers: [], lacksResolvConf: true, ", PROBE("zone", ".", "failure")),
	  "warning DNS a", "does not exist" },
	{ PROBED("resolvers: [], resolvConf: /run/x, ", PROBE("zone", ".", "failure")),
	  "warning DNS a", "/run/x" },
	{ ROUTED("tun0"), "warning DNS a", "through the interface tun0" },
	{ ROUTED("eth0"), "warning DNS a", "no upstream server (r)" },
	{ LOST("ok"), "error node a; effect node a", "network between it and the masters" },
	{ LOST("timeout"), "error node a; effect node a", "hangs" },
	{ LOST("unsupported"), "error node a; effect node a", "hangs" },
	{ PROBED("resolvers: [r, s], ", PROBE("resolver", "r", "timeout")), "warning DNS a",
	  "delays" },
	{ PROBED("resolvers: [r, s], ",
		 PROBE("resolver", "s", "timeout") PROBE("outside", "s", "timeout")),
	  "" },
	{ PROBED("", PROBE("resolver", "r", "ok") PROBE("outside", "r", "timeout")),
	  "warning pod network a", "masquerades" },
	{ PROBED("", PROBE("resolver", "r", "ok") PROBE("outside", "r", "timeout")
			     PROBE("resolver", "s", "ok") PROBE("outside", "s", "ok")),
	  "" },
	{ PROXIES("timeout", "timeout"), "error Ingress a" },
	{ PROXIES("ok", "timeout"), "warning Ingress a", "but not others" },
	{ PROXIES("ok", "unsupported"), "" },
	{ OBJECTS(NODE(
		  READY) "," SERVED) ", machines: [{name: a, pod: {addresses: []}, probes: []}]",
	  "skipped Ingress a" },
	{ OBJECTS("ingresses: [{" META(OLD) "spec: {ingressClassName: tripod}}]"),
	  "warning Ingress s/x", "IngressWithoutProxy" },
	{ "machines: [" OWNERS("a", "x") "]", "error address a" },
	{ "machines: [" OWNERS("a", "a") "]", "" },
	{ "machines: [" OWNERS("a", "x") "," OWNERS("b", "x") "]", "" },
	{ SILENT("podSelector: {matchLabels: {app: x}}, ingress: [{}]"), "" },
	{ SILENT("podSelector: {matchLabels: {app: x}}"), "warning Service s/x", "isolates" },
	{ SILENT("podSelector: {matchLabels: {app: z}}"), "warning Service s/x", "not answer" },
	{ SILENT("podSelector: {matchLabels: {app: z}}, ingress: [{}]"), "warning Service s/x" },
	{ PAIR("{type: large, target: a, result: timeout, excess: 7500}"), "error MTU b", "7500" },
	{ CUT("tun0"), "error pod network b", "interface tun0" },
	{ CUT("eth0"), "error pod network a; skipped pod network b", "vxlan" },
	{ MANIFESTS("{name: f, hash: a}", "{name: f, hash: a}"), "" },
	{ MANIFESTS("{name: f, hash: a}", "{name: f, hash: b}"), "warning manifests k, m" },
	{ MANIFESTS("{name: f, hash: a}", ""), "warning manifests k", "missing" },
	{ "local: [{master: m, manifests: [{hash: a, name: f, error: x}]}]",
	  "warning manifests m" },
	{ "status: {}, local: [{name: m, disks: [{readOnly: true}]}]",
	  "error disk m; skipped node " },
	{ MEMBERS("{name: a}, {name: m}") "," MACHINE(""), "skipped files m" },
	{ OBJECTS(GUARDED("")), "warning Ingress s/x", "503" },
	{ OBJECTS(GUARDED("tripod.io/unsupported-guards: refuse")), "warning Ingress s/x", "503" },
	{ OBJECTS(GUARDED("tripod.io/unsupported-guards: ignore")), "" },
	{ OBJECTS(INGRESS), "warning Ingress s/x" },
	{ OBJECTS(INGRESS ", ingressclasses: [{metadata: {name: c}}]"), "" },
	{ MEMBERS("{name: m, " CLOCK(9000, 9010) "}, {name: k, " CLOCK(-5, 5) "}"), "error clock m",
	  "9s ahead" },
	{ MEMBERS("{name: m, " CLOCK(9000, 9010) "}, {name: k, " CLOCK(9000, 9010) "}"),
	  "warning clock this machine", "behind" },
	{ MACHINE(CLOCK(-100, 9000)), "" },
	{ MACHINE(CLOCK(-2100, -2000)), "warning clock a" },
	{ "status: {members: [{name: m, role: down}, {name: k, role: down}, {name: l}]}",
	  "error quorum m, k; skipped node ", "1 of 3" },
	{ "status: {members: [{name: m}, {name: k}]}", "error quorum m, k; skipped node ", "2380" },
	{ "status: {members: [{role: down, cause: TLSAlertExpired}]}",
	  "error certificate ; skipped node " },
	{ MEMBERS("{name: m, unseen: [k]}, {name: k, role: down, witness: true}"),
	  "error witness k" },
	{ TORN(LOG_END(2, 8), LOG_END(2, 9)), "error master m; error quorum d; skipped node ",
	  "on k," },
	{ TORN(LOG_END(2, 9), LOG_END(2, 8)), "error master m; error quorum d; skipped node ",
	  "on m," },
	{ TORN(LOG_END(2, 9), LOG_END(3, 5)), "error master m; error quorum d; skipped node ",
	  "on k," },
	{ TORN(LOG_END(2, 9), "applied: 20"), "error master m; error quorum d; skipped node ",
	  "applied most" },
	{ MEMBERS("{name: m, repairs: 1}"), "warning master m", "keep the files" },
	{ MEMBERS("{name: m, role: removed, isolated: true}"), "error master m", "tripod reset" },
	{ MEMBERS("{name: m, unseen: [k]}, {name: k, unseen: [m]}"), "warning master m, k" },
	{ MEMBERS("{name: a, role: down}") "," OBJECTS(NODE(IS("Ready", "Unknown"))),
	  "error master a; effect node a" },
	{ MEMBERS("{name: m, role: leader, version: b}, {name: k, version: a}"),
	  "warning version k" },
	{ MEMBERS("{name: m, certificatesUntil: '1970-01-20'}, {name: k, "
		  "certificatesUntil: '1970-02-20'}"),
	  "warning certificate m" },
	{ MEMBERS("{name: m, backup: {outOfDate: true, localMs: 1}}, {name: k, backup: {outOfDate: "
		  "true}}"),
	  "warning backups m" },
	{ "status: {hasLeader: true, storeBytes: 85, quotaBytes: 100}", "warning store " },
	{ "status: {hasLeader: true, alarms: [NOSPACE], storeBytes: 100, quotaBytes: "
	  "100}," OBJECTS(PENDING(OLD)),
	  "error store ; effect store ; effect pod s/x", "quotaBytes" },
	{ "status: {hasLeader: true, alarms: [NOSPACE], members: [{name: m, metrics: "
	  "{tripod_store_disk_free_bytes: 0}}]}",
	  "error store m; effect disk space m" },
	{ "status: {hasLeader: true, members: [{name: m, metrics: {tripod_store_disk_free_bytes: "
	  "0}}]}",
	  "warning disk space m" },
	{ MACHINE("code: FORBIDDEN, error: x"), "error API a" },
	{ MACHINE("code: UNAVAILABLE, error: x, cause: TLSExpired"), "error certificate a" },
	{ MACHINE("disks: [{bytes: 1000, freeBytes: 180}]"), "" },
	{ MACHINE("disks: [{bytes: 1000, freeBytes: 50}]"), "warning disk space a", "95%" },
	{ MACHINE("disks: [{inodes: 1000}], pod: {problem: x}"), "error disk space a", "inodes" },
	{ MACHINE("disks: [{bytes: 1000, freeBytes: 50}, {bytes: 1000}]"), "error disk space a" },
	{ MACHINE("disks: [{bytes: 1000}, {bytes: 1000, keptInodes: 500}]"), "error disk space a",
	  "volumes kept" },
	{ MACHINE("disks: [{bytes: 1000}, {bytes: 1000, holders: [{path: /a}]}]"),
	  "error disk space a", "outside" },
	{ MACHINE("disks: [{inodes: 1000, usedInodes: 1000, holders: [{path: /a, usedInodes: 700}, "
		  "{path: /b, usedInodes: 9}]}]"),
	  "error disk space a", "700 inodes in /a, 300 inodes elsewhere" },
	{ MACHINE("disks: [{bytes: 3145728, usedBytes: 3145728, "
		  "holders: [{path: /a, usedBytes: 1048576, partial: true}]}]"),
	  "error disk space a", "at least 1 MiB in /a, 2 MiB not measured" },
	{ MACHINE("disks: [{readOnly: true}]"), "error disk a" },
	{ MEMBERS("{name: m, role: down, cause: ConnectionRefused}"), "error master m",
	  "the machine is up" },
	{ MEMBERS("{name: m, role: down}") "," ENDED("Cannot assign requested address"),
	  "error master m", "no longer has its address" },
	{ "status: {members: [{name: m, role: down}]}," ENDED("state.db is damaged"),
	  "error quorum m; skipped node ", "its data is damaged" },
	{ MEMBERS("{name: m}") "," ENDED("Address already in use"), "" },
	{ OBJECTS(NODE(IS("Ready", "Unknown"))) ", machines: [{name: a}], local: [{name: a, "
						"agentLastWords: Address already in use}]",
	  "error node a; effect node a", "another program has its port" },
	{ HOLDS("10.0.0.2/32"), "error address b", "the node a also has" },
	{ HOLDS("10.0.0.3/32"), "" },
	{ ANSWERS("eth1", "true"), "error DNS b", "strict rp_filter" },
	{ ANSWERS("eth1", "false"), "error DNS b", "\"open port" },
	{ ANSWERS("eth0", "true"), "error DNS b", "\"open port" },
	{ "status: {members: [{name: m, role: down, cause: TLSExpired}]}, "
	  "local: [{name: m, checks: [{level: error, subject: certificate, advice: x}]}]",
	  "error clock m; effect certificate m; skipped node " },
	{ UPSTREAM("10.244.0.9", "cni0"), "warning DNS a", "in the range of pods" },
	{ UPSTREAM("10.0.0.9", "veth1"), "warning DNS a", "leads the upstream server" },
	{ UPSTREAM("10.0.0.9", "eth1"), "warning DNS a", "gives an answer" },
	{ MACHINE("kernelTables: [{limit: 1000, used: 950}]"), "error kernel a" },
	{ MACHINE("kernelTables: [{limit: 64, used: 3}]"), "" },
	{ MACHINE("checks: [{level: warning, subject: firewall}, {level: error, subject: "
		  "program, advice: x}]"),
	  "error program a" },
	{ MACHINE("pod: {problem: x}"), "error pod network a" },
	{ MACHINE("testPod: {outcome: Passed}"), "" },
	{ MACHINE("testPod: {outcome: Running, advice: x}"), "skipped test pod a" },
	{ MACHINE("testPod: {outcome: NotStarted, text: no keyring, advice: x}"),
	  "error test pod a", "no keyring" },
	{ MACHINE("testPod: {outcome: NotStarted}, pod: {problem: x}"), "error pod network a" },
	{ PROBED("testPod: {outcome: NoService, advice: x}, ", PROBE("dns", "", "ok")),
	  "error test pod a" },
	{ PROBED("testPod: {outcome: NoService}, ", PROBE("dns", "", "timeout")), "error DNS a" },
	{ MACHINE("probes: [{type: dns, target: '', result: timeout}, {type: zone, target: "
		  "., result: timeout}]"),
	  "error DNS a; skipped pod network a" },
	{ "machines: [{name: a, pod: {addresses: []}, probes: [{type: tcp, target: b, "
	  "tripMs: 400}]}, {name: b}]",
	  "warning network a", "slow" },
	{ OBJECTS("nodes: [{metadata: {name: b}, status: {conditions: [{type: Ready, status: "
		  "'True'}], declaredFeatures: "
		  "[TripodTunnel]}}]") ", machines: [{name: a, pod: {addresses: []}, "
				       "probes: [{type: tcp, target: b, result: timeout}, "
				       "{type: host, target: b, result: timeout}]}, {name: "
				       "b}]",
	  "warning pod network b", "wireguard" },
	{ OBJECTS(NODE(READY ", spec: {taints: [{key: k, effect: NoSchedule}]}")),
	  "warning node every node" },
	{ OBJECTS("jobs: [{" OF_CRON IS("Failed", "True") "}]"), "warning workload x" },
	{ OBJECTS("jobs: [{" OF_CRON IS(
		  "Failed", "True") "}, {" OF_CRON "status: {completionTime: " NEW_TIME "}}]"),
	  "" },
	{ OBJECTS(PENDING(NEW_TIME)), "" },
	{ OBJECTS(PENDING(OLD)), "warning pod s/x" },
	{ OBJECTS(PENDING(OLD) "," NODE(READY_BUT("MemoryPressure", "''"))),
	  "error memory a; effect pod s/x" },
	{ OBJECTS(PENDING(OLD) "," STUCK), "warning namespace s; effect pod s/x" },
	{ OBJECTS(STUCK ", apiservices: [{metadata: {name: v}, " IS("Available", "False") "}]"),
	  "error APIService v; effect namespace s" },
	{ OBJECTS(WEBHOOK("Fail") ", endpointslices: []," SERVICE), "error webhook w",
	  "no ready pod" },
	{ OBJECTS(WEBHOOK("Ignore") ", endpointslices: [], services: []"), "warning webhook w" },
	{ OBJECTS(WEBHOOK("Fail")) ", unread: [{name: services}]", "error API services" },
	{ "trials: [{}, {error: denied}]", "" },
	{ "trials: [{error: denied}, {error: denied}]", "warning admission " },
	{ OBJECTS("pods: [], " SERVICE), "warning Service s/x" },
	{ OBJECTS(FAILED_JOB), "warning workload x", "restartPolicy Never" },
	{ OBJECTS(FAILED_JOB ", pods: [{" OF_CRON "status: {phase: Failed}}]"),
	  "warning workload x", "read the logs" },
	{ OBJECTS("pods: [], " SERVICE ", deployments: [{" META(
		  OLD) "spec: {template: {metadata: {labels: {app: x}}}}}]"),
	  "" },
	{ OBJECTS("pods: [], " SERVICE
		  ", ingresses: [{" META(OLD) "spec: {defaultBackend: {service: {name: z}}}}]"),
	  "warning Service s/x; warning Ingress s/x; warning Ingress s/x", "z does not exist" },
	{ OBJECTS("poddisruptionbudgets: [{" META(
		  OLD) "status: {expectedPods: 2, desiredHealthy: 2}}]"),
	  "warning workload s/x" },
	{ OBJECTS("storageclasses: [{metadata: {name: c}, volumeBindingMode: "
		  "WaitForFirstConsumer}], persistentvolumeclaims: [{" META(
			  OLD) "spec: {storageClassName: c}, status: {phase: Pending}}]"),
	  "" },
};

TEST(health, names_causes_and_hides_their_symptoms)
{
	health_cases_check(cases, ARRAY_SIZE(cases));
}

TEST(health, takes_last_words_only_of_the_last_run)
{
	static const char *const logs[][2] = {
		{ "ts=1 msg=starting\ntripod master: no: space\nunit: Failed\n", "no: space" },
		{ "tripod agent: one\nts=1 msg=starting\ntripod agent: two", "two" },
		{ "tripod agent: one\nts=1 msg=ready\n", "" },
		{ "ts=1 msg=starting\nts=2 awaits_repair=\"a page\"\n", "a page" },
		{ "ts=1 awaits_repair=page\nts=2 msg=ready\n", "" },
		{ "tripod master: one\n{\"msg\":\"ready\"}\n", "" },
		{ "", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(logs); i++)
		CHECK_STR(daemon_log_find_end(&a, logs[i][0]).message, logs[i][1]);
}

TEST(health, shows_only_the_hosts_of_urls)
{
	static const char *const urls[][2] = {
		{ "Post \"https://h:8443/XX?t=XX\": EOF", "Post \"https://h:8443/(hidden)\": EOF" },
		{ "mirror https://u:XX@h:1/v2: down", "mirror https://h:1/v2: down" },
		{ "http://h/v2/XX: a; http://h: b", "http://h/(hidden): a; http://h: b" },
		{ "http://h/v2?XX, http://h/", "http://h/(hidden), http://h/" },
		{ "oci://u:X@X@h and http://g?XX", "oci://h and http://g/(hidden)" },
		{ "https://u:X/X@h/i fails", "https://(hidden) fails" },
		{ "unix:///run/a.sock ://", "unix:///run/a.sock ://" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(urls); i++) {
		scoped_arena a = { 0 };
		struct findings list = { 0 };

		health_findings_add(&a, &list,
				    (struct finding){ .text = "fails", .detail = urls[i][0] });
		CHECK_STR(list.items[0].detail, urls[i][1]);
	}
}

/* Probes of these types fail from nodes whose names begin with `from` to those with `to`. */
struct cut {
	size_t nodes;
	const char *from, *to, *types, *findings, *words;
};

static struct value probe_cluster(struct arena *a, const struct cut *c)
{
	struct value facts = health_case_parse(a, "machines: []"),
		     *machines = value_get(&facts, "machines"), plans;

	for (size_t i = 0; i < c->nodes; i++)
		value_append(a, machines,
			     health_case_parse(a, arena_printf(a,
							       "name: n%02zu, ready: true, pod: "
							       "{addresses: [10.244.%zu.2]}",
							       i, i)));
	plans = health_plan_probes(a, &facts, HEALTH_DOCTOR);
	for (size_t i = 0; i < c->nodes; i++) {
		CHECK_INT(value_item(&plans, i)->len, 4 + 4 * (c->nodes - 1));
		for (struct value *p = value_items(value_item(&plans, i));
		     p < value_items(value_item(&plans, i)) + value_item(&plans, i)->len; p++) {
			const bool fails =
				bytes_has_prefix(value_get_bytes(value_item(machines, i), "name"),
						 BYTES_STR(c->from)) &&
				bytes_has_prefix(value_get_bytes(p, "target"), BYTES_STR(c->to)) &&
				strstr(c->types, value_get_cstr(a, p, "type")) != NULL;

			value_set_str(a, p, "result", fails ? "timeout" : "ok");
		}
		value_set(a, value_item(machines, i), "probes", *value_item(&plans, i));
	}
	return facts;
}

TEST(health, makes_one_finding_of_many_failed_pairs)
{
	static const struct cut cuts[] = {
		{ 100, "n", "n42", "tcp echo large", "error pod network n42", "any other node" },
		{ 20, "n0", "n1", "host tcp echo large",
		  "error network n00, n01, n02, n03 and 6 more", "n10, n11" },
		{ 5, "n", "n", "tcp echo large", "error pod network every node", "vxlan" },
		{ 5, "n03", "n", "large", "error MTU n03" },
		{ 5, "n01", "n02", "echo large", "error pod network n01", "TCP passes" },
		{ 5, "n", "n", "host", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cuts); i++) {
		scoped_arena a = { 0 };

		CHECK_STR(health_case_summarize(&a, probe_cluster(&a, &cuts[i]), cuts[i].words),
			  cuts[i].findings);
	}
}

TEST(health, tells_a_rollout_what_concerns_its_machine)
{
	scoped_arena a = { 0 };
	const struct value facts = health_case_parse(
		&a,
		"status: {hasLeader: true}, nowMs: 3600000, " CUT("tun0") "," OBJECTS(
			NODE(READY_BUT(
				"SetupIncomplete",
				"'Ingress: x'") ", spec: {unschedulable: true}") "," PENDING(OLD)));
	const struct findings judged = health_judge(&a, &facts),
			      found = health_findings_copy(&a, &judged);
	const char *text = "";

	for (const struct finding *f = found.items; f < found.items + found.count; f++)
		text = arena_printf(&a, "%s%s %d%d%d; ", text, finding_key(&a, f),
				    finding_stops_rollout(f), finding_concerns(f, "a"),
				    finding_concerns(f, "c"));
	CHECK_STR(text, "NodeSetupIncomplete a Ingress 110; NodeCordoned a 010; PodsCutOff b 110; "
			"PodNotStarted s/x 010; ");
}

TEST(health, repeats_only_few_and_harmless_probes)
{
	scoped_arena a = { 0 };
	struct value facts = probe_cluster(&a, &(struct cut){ 40, "", "", "" }), plans;

	value_set(&a, &facts, "objects",
		  health_case_parse(
			  &a,
			  "services: [{" META(
				  OLD) "spec: {clusterIP: 10.96.0.9, ports: [{protocol: TCP}]}}], "
				       "endpointslices: [{metadata: {namespace: s, labels: "
				       "{kubernetes.io/service-name: x}}, endpoints: [{}]}]"));
	plans = health_plan_probes(&a, &facts, HEALTH_WATCH);
	VALUE_FOR(plan, &plans)
		CHECK_INT(plan->len, 2 + 4 * 4);
	plans = health_plan_probes(&a, &facts, HEALTH_DOCTOR);
	CHECK_INT(value_at(&plans, 0)->len, value_at(&plans, 9)->len + 1);
}

TEST(health, has_one_limit_for_each_quantity)
{
	const int64_t day_s = 86400, tib = INT64_C(1) << 40;

	CHECK_INT(health_rate_space(&(struct space_account){ SPACE_BYTES, 0, 0 }), FINDING_OK);
	CHECK_INT(health_rate_space(&(struct space_account){ SPACE_BYTES, 1000, 9 }),
		  FINDING_ERROR);
	CHECK_INT(health_rate_space(&(struct space_account){ SPACE_BYTES, tib, tib / 200 }),
		  FINDING_WARNING);
	CHECK_INT(health_rate_space(&(struct space_account){ SPACE_INODES, 1000, 99 }),
		  FINDING_WARNING);
	CHECK_INT(health_rate_clock(-999), FINDING_OK);
	CHECK_INT(health_rate_clock(-1000), FINDING_WARNING);
	CHECK_INT(health_rate_clock(INT64_MIN), FINDING_ERROR);
	CHECK_INT(health_rate_certificate(29 * day_s, 365 * day_s), FINDING_WARNING);
	CHECK_INT(health_rate_certificate(29 * day_s, 90 * day_s), FINDING_OK);
	CHECK_INT(health_rate_certificate(0, 0), FINDING_ERROR);
}

TEST(health, has_a_known_alert_for_each_check)
{
	for (const struct check_row *row = check_rows; row < check_rows + CHECKS; row++) {
		CHECK(row->alert != NULL);
		CHECK(alert_severity(BYTES_STR(row->alert)) != NULL);
	}
}

TEST(health, tells_tls_from_plain_http)
{
	static const struct {
		const char *to_tls, *to_http, *result;
	} answers[] = {
		{ "HTTP/1.1 400", NULL, "plain" },
		{ "<!DOCTYPE", NULL, "plain" },
		{ "", NULL, "ok" },
		{ "\x15", NULL, "ok" },
		{ "\x15\x03\x03", "", "tls" },
		{ "\x15\x03\x01", "\x15\x03\x01", "tls" },
		{ "\x15\x03\x03", "HTTP/1.0 400", "tls" },
		{ "\x15\x03\x03", "HTTP/1.1 400", "tls" },
		{ "\x15\x03\x03", "HTTP/1.1 405", "ok" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
		enum protocol_stage stage = PROTOCOL_TRYING_TLS;
		const char *result = protocol_step(&stage, BYTES_STR(answers[i].to_tls));

		CHECK_INT(result == NULL, answers[i].to_http != NULL);
		if (result == NULL)
			result = protocol_step(&stage, BYTES_STR(answers[i].to_http));
		CHECK_STR(result, answers[i].result);
	}
}
