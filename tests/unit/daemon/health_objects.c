/* SPDX-License-Identifier: Apache-2.0 */
/* The judges of pods, workloads, volumes, Services, Ingresses and webhooks. */
#include "api/machinery/codec/json.h"
#include "health/judge.h"
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define EVENT(reason, message)                                                                     \
	", events: [{involvedObject: {uid: x}, lastTimestamp: " NEW_TIME ", reason: " reason       \
	", message: '" message "'}]"

/* ---- pods ---- */

#define POD(spec, status)                                                                          \
	"pods: [{" META(LATELY) "spec: {nodeName: a, " spec "}, status: {" status "}}]"
#define CONTAINER(state) "phase: Running, containerStatuses: [{name: c, " state "}]"
#define WAITS(reason, message)                                                                     \
	POD("imagePullSecrets: [{name: k}]",                                                       \
	    CONTAINER("state: {waiting: {reason: " reason ", message: '" message "'}}"))
#define PULLS(message)                                                                             \
	POD("", CONTAINER("image: 'r.test:5000/i', state: {waiting: {reason: ErrImagePull, "       \
			  "message: '" message "'}}"))
#define CRASHES(last)                                                                              \
	POD("containers: [{name: c, resources: {limits: {memory: 9Mi}}}]",                         \
	    CONTAINER(                                                                             \
		    "state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {" last \
		    "}}"))
#define RAN(restarts, from, to, reason)                                                            \
	POD("", CONTAINER("restartCount: " restarts                                                \
			  ", state: {running: {}}, lastState: {terminated: {exitCode: 1, "         \
			  "startedAt: '1970-01-01T00:" from                                        \
			  ":00Z', finishedAt: '1970-01-01T00:" to ":00Z', reason: " reason "}}"))
#define UNREADY(state)                                                                             \
	POD("", CONTAINER("state: {" state ": {}}") ", conditions: [{type: Ready, status: "        \
						    "'False', lastTransitionTime: " OLD "}]")
#define UNSCHEDULED(message)                                                                       \
	"pods: [{" META(OLD) "spec: {tolerations: [{key: t, operator: Exists}]}, status: "         \
			     "{conditions: [{type: PodScheduled, message: '" message "'}]}}]"
#define EVICTED(name, time)                                                                        \
	"{metadata: {name: " name ", creationTimestamp: " time                                     \
	", ownerReferences: [{uid: u, controller: true}]}, "                                       \
	"status: {phase: Failed, reason: Evicted, message: Usage of EmptyDir volume}},"
#define DENIED(count, ago)                                                                         \
	"status: {hasLeader: true, members: [{denials: [{who: 'system:serviceaccount:s:k', "       \
	"lastedMs: 9000, count: " count ", agoMs: " ago                                            \
	"}]}]}, " OBJECTS(POD("serviceAccountName: k", ""))

#define BINDING(ns, role)                                                                          \
	OBJECTS(POD("serviceAccountName: k",                                                       \
		    "") ", rolebindings: [], clusterroles: [{metadata: {name: r}}], "              \
			"clusterrolebindings: [{metadata: {name: b, creationTimestamp: " OLD       \
			"}, roleRef: {name: " role                                                 \
			"}, subjects: [{kind: ServiceAccount, name: k, namespace: " ns "}]}]")
#define COLLEAGUE(label, role, level)                                                              \
	OBJECTS("namespaces: [{metadata: {name: s, labels: {" level "}}}], rolebindings: [{"       \
		"metadata: {namespace: s, name: b, labels: {" label ": anna}}, roleRef: {kind: "   \
		"ClusterRole, name: " role "}}]")
#define EGRESS(rules)                                                                              \
	OBJECTS(POD("", "") ", namespaces: [], networkpolicies: [{" META(                          \
		OLD) "spec: {policyTypes: [Egress], egress: [" rules "]}}]")
#define TO_NOTHING "to: [{podSelector: {matchLabels: {a: b}}}]"
#define WARNED(about, count)                                                                       \
	"events: [{type: Warning, firstTimestamp: " OLD ", lastTimestamp: " LATELY                 \
	", count: " count ", involvedObject: {namespace: s, name: x, " about "}}]"
#define ELECTED(count, last)                                                                       \
	OBJECTS("elections: [{involvedObject: {name: kube-controller-manager}, firstTimestamp: "   \
		"'1970-01-01T00:30:00Z', lastTimestamp: " last ", count: " count "}]")
#define PINNED(spec, label)                                                                        \
	"objects: {pods: [{" META(                                                                 \
		OLD) "spec: {" spec "}, status: {conditions: [{type: PodScheduled, message: '1 "   \
		     "were unschedulable, 3 node affinity/selector'}]}}], nodes: "                 \
		     "[{metadata: {name: a, labels: {" label                                       \
		     "}}, spec: {unschedulable: true}, " IS("Ready", "True") "}]}"

static const struct health_case pods[] = {
	{ OBJECTS(PULLS("x")) ", machines: [{name: a, unusedArchives: [arm.tar]}]",
	  "warning pod s/x", "no image from arm.tar" },
	{ OBJECTS(PULLS("x")) ", machines: [{name: b, unusedArchives: [arm.tar]}]",
	  "warning pod s/x", "cannot be pulled\"" },
	{ PINNED("nodeSelector: {k: v}", "k: v"), "warning node a; warning pod s/x",
	  "that is cordoned: a" },
	{ PINNED("nodeSelector: {k: v}", "k: w"), "warning node a; warning pod s/x",
	  "\"label a node" },
	{ PINNED("affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {}}}",
		 ""),
	  "warning node a; warning pod s/x", "if it is meant for a," },
	{ COLLEAGUE("tripod.io/user", "edit", ""), "warning RBAC s/b", "can become root" },
	{ COLLEAGUE("tripod.io/user", "edit", "pod-security.kubernetes.io/enforce: baseline"), "" },
	{ COLLEAGUE("tripod.io/user", "view", ""), "" },
	{ COLLEAGUE("other", "edit", ""), "" },
	{ BINDING("s", "r"), "" },
	{ BINDING("s", "gone"), "warning RBAC b", "does not exist" },
	{ BINDING("default", "r"), "warning RBAC b", "is in s" },
	{ EGRESS("{" TO_NOTHING "}"), "warning policy s/x" },
	{ EGRESS("{" TO_NOTHING "}, {to: [{ipBlock: {}}]}"), "" },
	{ EGRESS("{" TO_NOTHING ", ports: [{port: 53}]}"), "" },
	{ OBJECTS(WARNED("apiVersion: a.b/v1", "3")), "warning event s/x" },
	{ OBJECTS(WARNED("apiVersion: a.b/v1", "2")), "" },
	{ OBJECTS(WARNED("apiVersion: apps/v1", "3")), "" },
	{ OBJECTS(WARNED("kind: ConfigMap", "1") ", configmaps: [{" META(OLD) "}]"),
	  "warning event s/x" },
	{ OBJECTS(WARNED("kind: ConfigMap", "1") ", configmaps: [{" META(
		  OLD ", managedFields: [{time: " NEW_TIME "}]") "}]"),
	  "" },
	{ ELECTED("10", LATELY), "warning master " },
	{ ELECTED("9", LATELY), "" },
	{ ELECTED("10", OLD), "" },
	{ "deletions: [{resource: r, metadata: {name: x, finalizers: [f], deletionTimestamp: " OLD
	  "}}]",
	  "warning finalizer x" },
	{ OBJECTS(WAITS("ContainerCreating", "")), "" },
	{ OBJECTS(CRASHES("exitCode: 137, reason: OOMKilled")), "warning pod s/x", "limit of 9Mi" },
	{ OBJECTS(CRASHES("exitCode: 0")), "warning pod s/x", "foreground" },
	{ OBJECTS(CRASHES("exitCode: 1") ", networkpolicies: [{" META(
		  OLD) "spec: {policyTypes: [Egress]}}]"),
	  "warning pod s/x", "s/x limits" },
	{ OBJECTS(RAN("3", "50", "55", "Error")), "warning pod s/x" },
	{ OBJECTS(RAN("3", "54", "55", "Error")), "" },
	{ OBJECTS(RAN("2", "50", "55", "Error")), "" },
	{ OBJECTS(RAN("3", "50", "55", "Unknown")), "" },
	{ OBJECTS(RAN("1", "50", "55", "OOMKilled")), "warning pod s/x", "on its node" },
	{ OBJECTS(UNREADY("waiting") EVENT("FailedMount", "mount failed")), "warning pod s/x",
	  "cannot be mounted" },
	{ OBJECTS(POD("",
		      "phase: Pending, initContainerStatuses: [{name: i, state: {running: {}}}]")),
	  "warning pod s/x", "container i does not finish" },
	{ OBJECTS(UNSCHEDULED(
		  "1 Insufficient cpu, 1 node(s) were unschedulable. preemption: anti-affinity")),
	  "warning pod s/x", "unrequested CPU" },
	{ OBJECTS(UNSCHEDULED("untolerated taint") ", nodes: [{spec: {taints: [{key: t}, {key: "
						   "gpu}]}, " IS("Ready", "True") "}]"),
	  "warning node every node; warning pod s/x", "have the taint gpu\"" },
	{ OBJECTS(UNSCHEDULED(
		  "node affinity/selector, untolerated taint") ", nodes: [{metadata: {name: a}, "
							       "spec: {taints: [{key: "
							       "node.kubernetes.io/"
							       "disk-pressure}]}, status: "
							       "{conditions: [{type: Ready, "
							       "status: 'True'}, {type: "
							       "DiskPressure, status: 'True'}]}}]"),
	  "error disk space a; effect pod s/x", "does not tolerate" },
	{ OBJECTS("pods: [" EVICTED("a", LATELY) EVICTED("b", LATELY) EVICTED("c", OLD) "]"),
	  "warning pod a, b", "Usage of EmptyDir" },
	{ OBJECTS("pods: [" EVICTED("a", LATELY) EVICTED("c", OLD) "]"), "" },
	{ OBJECTS(POD("", "phase: Failed, reason: Terminated")), "" },
	{ OBJECTS(POD("", "phase: Failed, reason: SysctlForbidden, message: sysctl")),
	  "warning pod s/x", "refused by its node" },
	{ DENIED("3", "0"), "warning RBAC s/k" },
	{ DENIED("2", "0"), "" },
	{ DENIED("3", "999999"), "" },
};

TEST(health, explains_pods)
{
	health_cases_check(pods, ARRAY_SIZE(pods));
}

/* ---- workloads and volumes ---- */

#define A_NODE "nodes: [{metadata: {name: a}, " IS("Ready", "True") "}], "
#define DAEMONS(label)                                                                             \
	A_NODE "daemonsets: [{" META(OLD) "spec: {template: {spec: {nodeSelector: {" label         \
					  "}}}}, status: {observedGeneration: 1}}]"
#define CRON(event_time)                                                                           \
	"cronjobs: [{" META(OLD) "status: {active: [{name: x}]}}], jobs: [{" META(                 \
		LATELY) "}], "                                                                     \
			"blockedjobs: [{involvedObject: {uid: x}, lastTimestamp: " event_time "}]"
#define BUDGET(name, app)                                                                          \
	"{metadata: {namespace: s, name: " name "}, spec: {selector: {matchLabels: {" app "}}}},"
#define CLAIM(spec)                                                                                \
	"storageclasses: [], persistentvolumeclaims: [{" META(OLD) "spec: {" spec                  \
								   "}, status: {phase: Pending}}]"
#define OFFER(name, spec)                                                                          \
	"{metadata: {name: " name "}, spec: {" spec "}, status: {phase: Available}},"
#define OFFERS(claim, volumes) OBJECTS(CLAIM(claim) ", persistentvolumes: [" volumes "]")
#define OLD_X                  META(OLD)
#define AWAITS(spec)                                                                               \
	"objects: {storageclasses: [{metadata: {name: c}, provisioner: "                           \
	"kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}], "                \
	"persistentvolumeclaims: [{" OLD_X                                                         \
	"spec: {storageClassName: c}, status: {phase: Pending}}], pods: [{" OLD_X                  \
	"spec: {volumes: [{persistentVolumeClaim: {claimName: x}}]}}], persistentvolumes: "        \
	"[" OFFER("v", spec) "]}"

static const struct health_case workloads[] = {
	{ OFFERS("selector: {matchLabels: {a: b}}", OFFER("v", "")), "warning volume s/x",
	  "v, lacks the labels" },
	{ OFFERS("resources: {requests: {storage: 1Gi}}", OFFER("v", "capacity: {storage: 1G}")),
	  "warning volume s/x", "v, is too small" },
	{ OFFERS("resources: {requests: {storage: 1Gi}}",
		 OFFER("v", "capacity: {storage: 1024Mi}")),
	  "warning volume s/x", "has no StorageClass" },
	{ OFFERS("accessModes: [ReadWriteMany]", OFFER("v", "volumeMode: Block") OFFER("w", "")),
	  "warning volume s/x", "w, lacks an access mode" },
	{ OFFERS("", OFFER("v", "storageClassName: c")), "warning volume s/x",
	  "another storageClassName" },
	{ OFFERS("storageClassName: c", OFFER("v", "")), "warning volume s/x",
	  "StorageClass c does not exist" },
	{ OFFERS("", OFFER("v", "storageClassName: c, volumeMode: Block")), "warning volume s/x",
	  "has no StorageClass" },
	{ OFFERS("", OFFER("v", "claimRef: {namespace: s, name: z}")), "warning volume s/x",
	  "reserved" },
	{ OFFERS("volumeName: v", OFFER("v", "volumeMode: Block")), "warning volume s/x",
	  "v has another volumeMode" },
	{ AWAITS(""), "warning volume s/x; effect pod s/x", "another storageClassName" },
	{ AWAITS("storageClassName: c"), "warning pod s/x" },
	{ OBJECTS("storageclasses: [{metadata: {name: c}, volumeBindingMode: "
		  "WaitForFirstConsumer}], persistentvolumeclaims: [{" META(
			  OLD) "spec: {storageClassName: c}, status: {phase: "
			       "Pending}}], " POD("volumes: [{persistentVolumeClaim: "
						  "{claimName: x}}]",
						  "phase: Pending")),
	  "warning volume s/x; effect pod s/x", "nodeName" },
	{ OBJECTS("statefulsets: [{" META(OLD) "spec: {replicas: 1}}]" EVENT(
		  "FailedCreate", "pods is forbidden: violates PodSecurity \"a\"")),
	  "warning workload s/x", "Pod Security" },
	{ OBJECTS("services: [], statefulsets: [{" META(
		  OLD) "spec: {replicas: 2, serviceName: h}}]"),
	  "warning workload s/x", "no DNS names" },
	{ OBJECTS(DAEMONS("disk: ssd")), "warning workload s/x" },
	{ OBJECTS(DAEMONS("kubernetes.io/os: windows")), "" },
	{ OBJECTS(CRON(NEW_TIME)), "warning workload s/x", "Forbid" },
	{ OBJECTS(CRON(OLD)), "" },
	{ OBJECTS("cronjobs: [{" META(OLD) "}]" EVENT("FailedCreate", "")),
	  "warning workload s/x" },
	{ OBJECTS("cronjobs: [{" META(OLD) "status: {lastScheduleTime: " NEW_TIME
					   "}}]" EVENT("FailedCreate", "")),
	  "" },
	{ OBJECTS("horizontalpodautoscalers: [{" META(
		  OLD) "status: {conditions: [{type: ScalingActive, status: 'False', "
		       "message: "
		       "missing request for cpu}]}}]"),
	  "warning workload s/x", "has no request" },
	{ OBJECTS(POD("", "") ", poddisruptionbudgets: [" BUDGET("a", "") BUDGET("b", "") "]"),
	  "warning workload s/a, s/b" },
	{ OBJECTS(POD("", "") ", poddisruptionbudgets: [" BUDGET("a", "") BUDGET("b", "k: v") "]"),
	  "" },
	{ OBJECTS(CLAIM("volumeName: v")), "warning volume s/x", "v does not exist" },
	{ OBJECTS("storageclasses: [], persistentvolumeclaims: [{metadata: {namespace: s, name: x, "
		  "uid: u, creationTimestamp: " OLD
		  "}, status: {phase: Pending}}], replicatedvolumes: [{metadata: {name: pvc-u}, "
		  "status: {phase: Pending, claim: s/x}}]"),
	  "warning volume s/x", "until two nodes have a copy" },
	{ OBJECTS(CLAIM("storageClassName: c") ", persistentvolumes: [{spec: {storageClassName: "
					       "c}, status: {phase: Released}}]"),
	  "warning volume s/x", "Released" },
	{ OBJECTS("replicatedvolumes: [{" META(OLD) "status: {phase: Degraded, claim: s/c}}]"),
	  "warning volume s/c" },
	{ OBJECTS("replicatedvolumes: [{" META(
		  OLD) "status: {claim: s/c, phase: Degraded, differingBytes: 1, "
		       "copies: [{state: Current, bytes: 1}]}}]"),
	  "warning volume s/c", "the copies differ" },
	{ OBJECTS("replicatedvolumes: [{" META(
		  OLD) "status: {claim: s/c, phase: Degraded, differingBytes: 1, "
		       "copies: [{state: Current, bytes: 1, away: true}]}}]"),
	  "warning volume s/c", "is away" },
	{ OBJECTS("replicatedvolumes: [{" META(OLD) "status: {claim: s/c, phase: Healthy, "
						    "copies: [{node: m1, state: Current, "
						    "damagedTime: '1970-01-01T00:00:01Z'}]}}]"),
	  "warning volume s/c", "bad blocks were found in the copy on node m1" },
	{ OBJECTS("replicatedvolumes: [{" META(OLD) "status: {claim: s/c, phase: Healthy, "
						    "copies: [{node: m1, state: Current, "
						    "damagedTime: '1969-12-01T00:00:00Z'}]}}]"),
	  "" },
	{ OBJECTS("replicatedvolumes: [{" META(
		  OLD) "status: {claim: s/c, phase: Healthy, ownConnection: Loop}}]"),
	  "warning volume s/c", "stalls" },
#define HOLDER(name, notes, features)                                                              \
	"{metadata: {name: " name ", annotations: {" notes                                         \
	"}}, status: {declaredFeatures: [" features                                                \
	"], addresses: [{address: 10.0.0.2}], conditions: [{type: Ready, status: 'True'}]}}"
#define CLOSED(why) HOLDER("b", "tripod.io/replicated-closed: " why, "")
#define COPY_AT(address, writer, holder)                                                           \
	OBJECTS("nodes: [" HOLDER(                                                                 \
		"a", "", "TripodWireGuard") ", " holder                                            \
					    "], replicatedvolumes: [{" META(                       \
						    OLD) "status: {claim: s/c, writer: '" writer   \
							 "', copies: [{node: b, address: " address \
							 "}]}}]")
	{ OBJECTS("nodes: [" CLOSED("wireguard") "]"), "" },
	{ COPY_AT("244.0.0.2", "a", HOLDER("b", "", "TripodWireGuard")), "" },
	{ COPY_AT("10.0.0.2", "b", HOLDER("b", "", "")), "" },
	{ COPY_AT("10.0.0.2", "", HOLDER("b", "", "")), "" },
	{ COPY_AT("10.0.0.2", "a", HOLDER("b", "", "")), "warning volume s/c", "upgrade node b" },
	{ COPY_AT("10.0.0.2", "a", HOLDER("b", "", "TripodWireGuard")), "warning volume s/c",
	  "8474/UDP" },
	{ COPY_AT("10.0.0.2", "a", CLOSED("wireguard")), "warning volume b; warning volume s/c",
	  "give node b a kernel" },
	{ COPY_AT("244.0.0.2", "a", CLOSED("dm-integrity")), "warning volume b",
	  "module dm-integrity" },
	{ COPY_AT("244.0.0.2", "a", CLOSED("unreachable")), "warning volume b", "8474/UDP" },
};

TEST(health, explains_workloads_and_volumes)
{
	health_cases_check(workloads, ARRAY_SIZE(workloads));
}

/* ---- Services and Ingresses ---- */

#define BACKEND(port)                                                                              \
	"services: [{" META(                                                                       \
		OLD) "spec: {ports: [{port: 80, protocol: TCP, targetPort: " port "}]}}], "        \
		     "endpointslices: [{metadata: {namespace: s, labels: "                         \
		     "{kubernetes.io/service-name: x}}, endpoints: [{targetRef: {uid: "            \
		     "x}}]}], " POD("containers: [{ports: [{name: web, containerPort: 8080, "      \
				    "protocol: TCP}, {containerPort: 53, protocol: UDP}]}]",       \
				    "")
#define PROBED(type, result)                                                                       \
	", machines: [{name: a, pod: {addresses: []}, probes: [{type: " type                       \
	", target: s/x, port: 80, result: " result "}]}]"
#define POLICY(rule)                                                                               \
	", networkpolicies: [{" META(OLD) "spec: {policyTypes: [Ingress], ingress: [{" rule "}]}}" \
					  "]"
#define BALANCER(address, owners)                                                                  \
	OBJECTS(A_NODE "bgppeers: [], services: [{metadata: {name: x, creationTimestamp: " OLD     \
		       ", finalizers: [tripod.io/load-balancer]}, spec: {type: LoadBalancer}, "    \
		       "status: {loadBalancer: {ingress: [{ip: " address "}]}}}]")                 \
	", machines: [{name: a, hardware: [a], subnets: [10.0.0.1/24], pod: {addresses: []}, "     \
	"probes: [{type: arp, target: " address ", owners: [" owners "]}]}]"
#define INGRESS(name, spec)                                                                        \
	"{metadata: {namespace: s, name: " name ", creationTimestamp: " OLD                        \
	"}, spec: {ingressClassName: tripod, " spec "}, status: {loadBalancer: {ingress: [{}]}}},"
#define TLS(secret)                                                                                \
	OBJECTS("ingresses: [" INGRESS("i", "tls: [{hosts: [a.b.c], secretName: k}]") "]")         \
	", secrets: {s/k: {" secret "}}"
#define CERTIFICATE(name, end)                                                                     \
	"hasKey: true, certificate: {names: ['DNS:" name "'], endsS: " end "}"
#define RULE(path) "rules: [{host: h, http: {paths: [{path: " path "}]}}]"
#define TO_X                                                                                       \
	"ingresses: [" INGRESS("i",                                                                \
			       "defaultBackend: {service: {name: x, port: {number: 80}}}") "], "
#define TWO_NODES                                                                                  \
	"nodes: [{metadata: {name: a}, " IS("Ready", "True") "}, {metadata: {name: b}, " IS(       \
		"Ready", "True") "}], "

#define OWN_SLICE(spec, port)                                                                      \
	"pods: [], services: [{" META(                                                             \
		OLD) "spec: {" spec                                                                \
		     "ports: [{name: a, port: 80}]}}], endpointslices: [{metadata: {namespace: "   \
		     "s, labels: {kubernetes.io/service-name: x}}, ports: [{name: " port           \
		     "}], endpoints: [{nodeName: a}]}]"
#define SPEAKS(sent, result)                                                                       \
	"objects: {ingresses: [{metadata: {namespace: s, name: i, creationTimestamp: " OLD         \
	", annotations: {nginx.ingress.kubernetes.io/backend-protocol: " sent                      \
	"}}, spec: {ingressClassName: tripod, defaultBackend: {service: {name: x, port: {number: " \
	"80}}}}, status: {loadBalancer: {ingress: [{}]}}}], " BACKEND(                             \
		"8080") "}, machines: [{name: a, pod: {addresses: []}, probes: [{type: protocol, " \
			"target: 's/x:80', result: " result "}]}]"

static const struct health_case services[] = {
	{ SPEAKS("HTTP", "tls"), "warning Ingress s/i", "expects TLS" },
	{ SPEAKS("GRPCS", "plain"), "warning Ingress s/i", "expects plain" },
	{ SPEAKS("https", "tls"), "" },
	{ SPEAKS("HTTP", "plain"), "" },
	{ SPEAKS("HTTPS", "timeout"), "" },
	{ BALANCER("10.9.0.1, ipMode: Proxy", ""), "" },
	{ OBJECTS(OWN_SLICE("", "b")) PROBED("tcp", "refused"), "warning Service s/x",
	  "same name" },
	{ OBJECTS(OWN_SLICE("", "a")) PROBED("tcp", "refused"), "warning Service s/x",
	  "addresses and ports" },
	{ OBJECTS(TWO_NODES OWN_SLICE("internalTrafficPolicy: Local, ", "a")),
	  "warning Service s/x", "clients on b" },
	{ OBJECTS(A_NODE OWN_SLICE("internalTrafficPolicy: Local, ", "a")), "" },
	{ OBJECTS(BACKEND("web")), "" },
	{ OBJECTS(BACKEND("http")) PROBED("tcp", "refused"), "warning Service s/x",
	  "the name http" },
	{ OBJECTS(BACKEND("53")), "warning Service s/x", "as UDP" },
	{ OBJECTS(BACKEND("80")) PROBED("tcp", "refused"), "warning Service s/x", "declare 8080" },
	{ OBJECTS(BACKEND("8080")) PROBED("tcp", "refused"), "warning Service s/x", "localhost" },
	{ OBJECTS(BACKEND("web")) PROBED("host", "timeout"), "warning Service s/x", "node port" },
	{ OBJECTS(BACKEND("web") POLICY("ports: [{port: 80}]")) PROBED("tcp", "timeout"),
	  "warning Service s/x", "not its port" },
	{ OBJECTS(BACKEND("web") POLICY("ports: [{port: web}]")) PROBED("tcp", "timeout"), "" },
	{ OBJECTS(BACKEND("web") POLICY("from: [{podSelector: {matchLabels: {a: b}}}]"))
		  PROBED("tcp", "timeout"),
	  "warning Service s/x", "match no pod" },
	{ OBJECTS(BACKEND("web") POLICY("from: [{podSelector: {}}]")) PROBED("tcp", "timeout"),
	  "" },
	{ OBJECTS(TWO_NODES TO_X BACKEND("web") POLICY("from: [{podSelector: {}}]")),
	  "warning Ingress s/i", "kube-system" },
	{ OBJECTS(A_NODE TO_X BACKEND("web") POLICY("from: [{podSelector: {}}]")),
	  "warning Ingress s/i", "kube-system" },
	{ OBJECTS(TWO_NODES TO_X BACKEND("web") POLICY(
		  "from: [{namespaceSelector: {matchLabels: {name: ingress-nginx}}, podSelector: "
		  "{matchLabels: {app.kubernetes.io/name: ingress-nginx}}}]")),
	  "" },
	{ OBJECTS(TWO_NODES TO_X BACKEND("web") POLICY("from: [{ipBlock: {}}]")), "" },
	{ OBJECTS("pods: [], endpointslices: [], services: [{" META(OLD) "}]"),
	  "warning Service s/x", "neither" },
	{ OBJECTS("pods: [], services: [{" META(
		  OLD) "spec: {type: ExternalName, externalName: 10.0.0.1}}]"),
	  "warning Service s/x" },
	{ OBJECTS("loadbalancerpools: [], services: [{" META(OLD) "spec: {type: LoadBalancer}}]"),
	  "warning Service s/x", "no LoadBalancerPool" },
	{ BALANCER("10.0.0.9", "a"), "" },
	{ BALANCER("10.0.0.9", "a, b"), "warning Service x", "another host" },
	{ BALANCER("10.0.1.9", ""), "warning Service x", "outside the nodes' subnet" },
	{ TLS("missing: true"), "warning Ingress s/i", "s/k does not exist" },
	{ TLS("hasKey: true"), "warning Ingress s/i", "lacks a certificate" },
	{ TLS(CERTIFICATE("*.b.c", "99999999")), "" },
	{ TLS(CERTIFICATE("*.c", "99999999")), "warning Ingress s/i", "not valid for a host" },
	{ TLS(CERTIFICATE("a.b.c", "3600")), "warning Ingress s/i", "has expired" },
	{ TLS(CERTIFICATE("a.b.c", "3700")), "warning Ingress s/i", "ends on" },
	{ OBJECTS("ingresses: [" INGRESS("i", RULE("/")) INGRESS("k", RULE("/"))
			  INGRESS("l", RULE("/a")) "]"),
	  "warning Ingress s/k" },
	{ OBJECTS("gateways: [], httproutes: [{" META(
		  OLD) "spec: {parentRefs: [{kind: Gateway, name: g}]}}]"),
	  "warning Gateway s/x", "s/g does not" },
	{ OBJECTS("gateways: [], httproutes: [{" META(
		  OLD) "spec: {parentRefs: [{kind: Gateway, namespace: t}]}}]"),
	  "warning Gateway s/x", "neither accepted" },
	{ OBJECTS("gateways: [], httproutes: [{" META(
		  OLD) "spec: {parentRefs: [{kind: Gateway, namespace: t}]}, status: {parents: "
		       "[{}]}}]"),
	  "" },
	{ OBJECTS("tcproutes: [{" META(
		  OLD) "status: {parents: [{conditions: [{type: Accepted, status: 'False'}]}]}}]"),
	  "warning Gateway s/x", "tcproutes" },
	{ OBJECTS("httproutes: [{" META(OLD) "status: {parents: [{conditions: [{type: "
					     "ResolvedRefs, status: 'False', reason: R}]}]}}]"),
	  "warning Gateway s/x" },
};

TEST(health, explains_services_and_ingresses)
{
	health_cases_check(services, ARRAY_SIZE(services));
}

/* ---- webhooks ---- */

#define DEFINITION                                                                                 \
	"customresourcedefinitions: [{metadata: {name: d}, spec: {group: g, scope: Namespaced, "   \
	"names: {kind: K, plural: ks}, "                                                           \
	"conversion: {strategy: Webhook, webhook: {clientConfig: {service: {namespace: s, name: "  \
	"w}}}}, versions: [{name: v0}, "                                                           \
	"{name: v1, served: true, schema: {openAPIV3Schema: {required: [spec], properties: "       \
	"{spec: {required: [a, b], "                                                               \
	"properties: {a: {type: string, enum: [e]}, b: {type: integer}, c: {}}}}}}}]}}]"
#define HOOK                                                                                       \
	"validatingwebhookconfigurations: [{webhooks: [{name: w, rules: [{operations: ['*'], "     \
	"apiGroups: [g], resources: [ks]}]}]}]"
#define CALLS(first, second)                                                                       \
	OBJECTS(HOOK)                                                                              \
	", status: {hasLeader: true, members: [{webhookCalls: [{who: w, what: 'Post \"timeout\": " \
	"x509', cause: TLSUnknownCA, " first "}]}, {webhookCalls: [{who: w, " second "}]}]}"

static const struct health_case webhooks[] = {
	{ OBJECTS(DEFINITION), "" },
	{ OBJECTS(DEFINITION ", services: [], endpointslices: []"), "error webhook d",
	  "s/w does not exist" },
	{ OBJECTS(DEFINITION) ", trials: [{definition: d, error: e, cause: ConversionFailed, "
			      "callCause: TLSExpired}]",
	  "error webhook d", "renew" },
	{ CALLS("count: 1, agoMs: 5", "count: 0, agoMs: 9"), "error webhook w",
	  "correct the caBundle" },
	{ CALLS("count: 1, agoMs: 9", "count: 0, agoMs: 5"), "" },
	{ CALLS("count: 1, agoMs: 999999", "agoMs: 9999999"), "" },
};

TEST(health, explains_webhooks)
{
	health_cases_check(webhooks, ARRAY_SIZE(webhooks));
}

TEST(health, reaches_the_webhooks_of_custom_resources)
{
	scoped_arena a = { 0 };
	const struct value facts = health_case_parse(
		&a, OBJECTS("namespaces: [{metadata: {name: s}}], " DEFINITION "," HOOK));
	const struct value trials = health_plan_trials(&a, &facts);

	CHECK_INT(trials.len, 4);
	CHECK_STR(value_get_cstr(&a, value_at(&trials, 2), "path"),
		  "/apis/g/v1/namespaces/s/ks?dryRun=All");
	CHECK_STR(arena_json_text(&a, value_path(value_at(&trials, 2), "body.spec")),
		  "{\"a\":\"e\",\"b\":1}");
	CHECK_STR(value_get_cstr(&a, value_at(&trials, 3), "path"), "/apis/g/v1/ks?limit=1");
}

TEST(health, sends_bytes_only_to_the_backends_of_ingresses)
{
	scoped_arena a = { 0 };
	const struct value facts =
		health_case_parse(&a, "machines: [{name: a, ready: true}], objects: {" TO_X
				      "services: [{metadata: {namespace: s, name: x}, spec: "
				      "{ports: [{port: 80}, {port: 5432}]}}]}");

	for (enum health_depth depth = HEALTH_WATCH; depth <= HEALTH_DOCTOR; depth++) {
		const struct value plans = health_plan_probes(&a, &facts, depth);
		const char *json = arena_json_text(&a, &plans);

		CHECK_INT(strstr(json, "s/x:80") != NULL, depth == HEALTH_DOCTOR);
		CHECK(strstr(json, "5432") == NULL);
	}
}

TEST(health, asks_only_for_secrets_with_valid_names)
{
	scoped_arena a = { 0 };
	const struct value facts = health_case_parse(
		&a, OBJECTS("ingresses: [" INGRESS(
			    "i", "tls: [{}, {secretName: k}, {secretName: k}, {secretName: ../x}, "
				 "{secretName: 'a?b'}]") "]"));
	const struct value names = health_plan_secrets(&a, &facts);

	CHECK_STR(arena_json_text(&a, &names), "[\"s/k\"]");
}

TEST(health, lets_no_large_ingress_hide_another)
{
	scoped_arena a = { 0 };
	struct value facts = health_case_parse(
		&a, "nowMs: 3600000, status: {hasLeader: true}, secrets: {}, " OBJECTS(
			    "services: [], ingresses: [" INGRESS(
				    "i", "tls: [], rules: []") "{metadata: {namespace: t}, spec: "
							       "{tls: [{secretName: k}]}}]"));
	const struct value *large =
		value_get(value_at(value_path(&facts, "objects.ingresses"), 0), "spec");
	const size_t most = health_secrets_max(&facts);
	struct findings found;
	struct value names;

	for (size_t i = 0; i < 2 * most; i++) {
		value_append(&a, value_get(large, "tls"),
			     health_case_parse(&a, arena_printf(&a, "secretName: k%zu", i)));
		value_append(&a, value_get(large, "rules"),
			     health_case_parse(
				     &a, "http: {paths: [{backend: {service: {name: gone}}}]}"));
	}
	names = health_plan_secrets(&a, &facts);
	CHECK_INT(names.len, most);
	CHECK(value_list_has(&names, BYTES_STR("t/k")));
	VALUE_FOR(name, &names)
		value_set_key(&a, value_get(&facts, "secrets"), value_bytes(name),
			      health_case_parse(&a, "missing: true"));
	found = health_judge(&a, &facts);
	CHECK(found.count < 20);
	CHECK_INT(findings_count(&found, FINDING_SKIPPED), 1);
}

TEST(health, misses_no_secret_whose_hosts_get_certificates_by_acme)
{
	static const struct {
		const char *name;
		int findings;
	} cases[] = { { "a.b.c", 0 }, { "*.b.c", 0 }, { "*.c", 1 }, { "x.b.c", 1 } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const struct value facts = health_case_parse(&a, TLS("missing: true"));
		struct judge j = { &a, &facts, 3600000, .blamed = value_object(),
				   .effort = ARENA_NEW(&a, struct judge_effort) };

		judge_blame(&j, "acme", cases[i].name);
		judge_ingresses(&j);
		CHECK_INT(j.found.count, cases[i].findings);
	}
}
