/* SPDX-License-Identifier: Apache-2.0 */
/* Pods: creation, updates, status, subresources. */
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"

#define POD "v1 Pod"
#define C   "name: c, image: i"
#define LABEL_TEXT                                                                                 \
	"a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', "   \
	"and must start and end with an "                                                          \
	"alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is "     \
	"'[a-z0-9]([-a-z0-9]*[a-z0-9])?')"
#define SUBDOMAIN_TEXT                                                                             \
	"a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' "  \
	"or '.', and must start and end with an "                                                  \
	"alphanumeric character (e.g. 'example.com', regex used for validation is "                \
	"'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"
#define NAME_TEXT                                                                                  \
	"must consist of alphanumeric characters, '-', '_' or '.', and must start and end with "   \
	"an alphanumeric character (e.g. "                                                         \
	"'MyName',  or 'my.name',  or '123-abc', regex used for validation is "                    \
	"'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"

static const struct strategy_case creates[] = {
	{ POD, NULL, "{spec: {containers: [{" C "}]}}", "", NULL },
	{ POD, NULL, "{spec: {containers: []}}", "spec.containers: Required value", NULL },
	{ POD, NULL,
	  "{metadata: {annotations: {kubernetes.io/config.mirror: x}}, spec: {nodeName: m, "
	  "containers: [{" C "}], resourceClaims: [{name: a, resourceClaimName: b}]}}",
	  "[]: Forbidden: static pods do not support resource claims", NULL },
	{ POD, NULL,
	  "{metadata: {labels: {'bad key!': x}}, spec: {restartPolicy: Sometimes, dnsPolicy: "
	  "Nowhere, containers: [{name: UPPER, image: '',"
	  " imagePullPolicy: Perhaps, ports: [{containerPort: 70000, protocol: QUIC}], resources: "
	  "{requests: {cpu: '2'}, limits: {cpu: '1'}},"
	  " volumeMounts: [{name: nope, mountPath: /x}]}]}}",
	  "[metadata.labels: Invalid value: \"bad key!\": name part " NAME_TEXT
	  ", spec.containers[0].name: Invalid value: \"UPPER\": " LABEL_TEXT
	  ", spec.containers[0].image: Required value"
	  ", spec.containers[0].ports[0].containerPort: Invalid value: 70000: must be between 1 "
	  "and 65535, inclusive"
	  ", spec.containers[0].ports[0].protocol: Unsupported value: \"QUIC\": supported values: "
	  "\"SCTP\", \"TCP\", \"UDP\""
	  ", spec.containers[0].volumeMounts[0].name: Not found: \"nope\""
	  ", spec.containers[0].imagePullPolicy: Unsupported value: \"Perhaps\": supported values: "
	  "\"Always\", \"IfNotPresent\", \"Never\""
	  ", spec.containers[0].resources.requests: Invalid value: \"2\": must be less than or "
	  "equal to cpu limit of 1"
	  ", spec.restartPolicy: Unsupported value: \"Sometimes\": supported values: \"Always\", "
	  "\"OnFailure\", \"Never\""
	  ", spec.dnsPolicy: Unsupported value: \"Nowhere\": supported values: "
	  "\"ClusterFirstWithHostNet\", \"ClusterFirst\", \"Default\","
	  " \"None\"]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C "}, {" C
	  "}], volumes: [{name: v, emptyDir: {}}, {name: v, emptyDir: {}}]}}",
	  "[spec.volumes[1].name: Duplicate value: \"v\", spec.containers[1].name: Duplicate "
	  "value: \"c\"]",
	  NULL },
	{ POD, NULL, "{spec: {containers: [{" C ", securityContext: {procMount: Unmasked}}]}}",
	  "spec.containers[0].securityContext.procMount: Invalid value: \"Unmasked\": `hostUsers` "
	  "must be false to use `Unmasked`",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C ", env: [{name: A, value: x, valueFrom: {fieldRef: "
	  "{fieldPath: metadata.name}}}, {name: 'a=b'}]}]}}",
	  "[spec.containers[0].env[0].valueFrom: Invalid value: \"\": may not be specified when "
	  "`value` is not empty"
	  ", spec.containers[0].env[1].name: Invalid value: \"a=b\": a valid environment variable "
	  "name must consist only of printable ASCII "
	  "characters other than '=']",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C ", env: [{name: A, valueFrom: {fieldRef: {fieldPath: "
	  "spec.x}}}, {name: B, valueFrom: {fieldRef: "
	  "{fieldPath: status.phase}}}]}]}}",
	  "[spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Invalid value: \"spec.x\": "
	  "error converting fieldPath: field label not "
	  "supported: spec.x, spec.containers[0].env[1].valueFrom.fieldRef.fieldPath: Unsupported "
	  "value: \"status.phase\": supported values: "
	  "\"metadata.name\", \"metadata.namespace\", \"metadata.uid\", \"spec.nodeName\", "
	  "\"spec.serviceAccountName\", \"status.hostIP\", "
	  "\"status.hostIPs\", \"status.podIP\", \"status.podIPs\"]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C
	  ", livenessProbe: {httpGet: {port: 0}, tcpSocket: {port: 1}, successThreshold: 2}}]}}",
	  "[spec.containers[0].livenessProbe.httpGet.port: Invalid value: 0: must be between 1 and "
	  "65535, inclusive"
	  ", spec.containers[0].livenessProbe.tcpSocket: Forbidden: may not specify more than 1 "
	  "handler type"
	  ", spec.containers[0].livenessProbe.successThreshold: Invalid value: 2: must be 1]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C "}], initContainers: [{" C
	  ", lifecycle: {preStop: {exec: {command: [a]}}}}]}}",
	  "[spec.initContainers[0].name: Duplicate value: \"c\""
	  ", spec.initContainers[0].lifecycle: Forbidden: may not be set for init containers "
	  "without restartPolicy=Always]",
	  NULL },
	{ POD, NULL, "{spec: {containers: [{" C "}], ephemeralContainers: [{name: e, image: i}]}}",
	  "spec.ephemeralContainers: Forbidden: cannot be set on create", NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C "}], volumes: [{name: v}, {name: w, emptyDir: {}, hostPath: "
	  "{path: /a}}, {name: x, hostPath: "
	  "{path: a/../b}}, {name: z, secret: {}}]}}",
	  "[spec.volumes[1].hostPath: Forbidden: may not specify more than 1 volume type"
	  ", spec.volumes[2].hostPath.path: Invalid value: \"a/../b\": must not contain '..'"
	  ", spec.volumes[3].secret.secretName: Required value]",
	  NULL },
	{ POD, NULL, "{spec: {containers: [{" C ", resources: {limits: {a.b/c: '1.5'}}}]}}",
	  "[spec.containers[0].resources.limits[a.b/c]: Invalid value: \"1500m\": must be an "
	  "integer"
	  /* Requests are defaulted from limits. */
	  ", spec.containers[0].resources.requests[a.b/c]: Invalid value: \"1500m\": must be an "
	  "integer]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C ", resources: {requests: {foo: 1, hugepages-2Mi: 3Mi}}}]}}",
	  "[spec.containers[0].resources.requests[foo]: Invalid value: \"foo\": must be a standard "
	  "resource type or fully qualified"
	  ", spec.containers[0].resources.requests[foo]: Invalid value: \"foo\": must be a "
	  "standard resource for containers"
	  ", spec.containers[0].resources.limits: Required value: Limit must be set for non "
	  "overcommitable resources"
	  ", spec.containers[0].resources.requests[hugepages-2Mi]: Invalid value: \"3Mi\": 3Mi is "
	  "not positive integer multiple of hugepages-2Mi"
	  ", spec.containers[0].resources: Forbidden: HugePages require cpu or memory]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C "}], tolerations: [{operator: Equal, value: a}, {key: k, "
	  "operator: Exists, value: v}, {key: k, "
	  "tolerationSeconds: 1, effect: NoSchedule}]}}",
	  "[spec.tolerations[0].operator: Invalid value: \"Equal\": operator must be Exists when "
	  "`key` is empty, which means \"match all values "
	  "and all keys\", spec.tolerations[1].operator: Invalid value: \"v\": value must be empty "
	  "when `operator` is 'Exists'"
	  ", spec.tolerations[2].effect: Invalid value: \"NoSchedule\": effect must be 'NoExecute' "
	  "when `tolerationSeconds` is set]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C
	  "}], affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
	  "{nodeSelectorTerms: [{matchExpressions: [{key: a, operator: In}, {key: b, operator: "
	  "Odd}]}]}}, podAntiAffinity: "
	  "{preferredDuringSchedulingIgnoredDuringExecution: [{weight: 0, podAffinityTerm: "
	  "{}}]}}}}",
	  "[spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
	  "nodeSelectorTerms[0].matchExpressions[0].values: "
	  "Required value: must be specified when `operator` is 'In' or 'NotIn'"
	  ", "
	  "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
	  "nodeSelectorTerms[0].matchExpressions[1].operator: "
	  "Invalid value: \"Odd\": not a valid selector operator"
	  ", "
	  "spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight:"
	  " Invalid value: 0: must be in the range 1-100"
	  ", "
	  "spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0]."
	  "podAffinityTerm.topologyKey: Required value: can "
	  "not be empty, "
	  "spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0]."
	  "podAffinityTerm.topologyKey: Invalid "
	  "value: \"\": name part must be non-empty, "
	  "spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0]."
	  "podAffinityTerm.topologyKey: Invalid value: \"\": "
	  "name part " NAME_TEXT "]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C "}], topologySpreadConstraints: [{maxSkew: 0, topologyKey: z, "
	  "whenUnsatisfiable: ScheduleAnyway, "
	  "minDomains: 2}, {maxSkew: 1, topologyKey: z, whenUnsatisfiable: ScheduleAnyway}]}}",
	  "[spec.topologySpreadConstraints[0].maxSkew: Invalid value: 0: must be greater than zero"
	  ", spec.topologySpreadConstraints[0].{topologyKey, whenUnsatisfiable}: Duplicate value: "
	  "\"{z, ScheduleAnyway}\""
	  ", spec.topologySpreadConstraints[0].minDomains: Invalid value: 2: can only use "
	  "minDomains if whenUnsatisfiable=DoNotSchedule, not "
	  "ScheduleAnyway]",
	  NULL },
	{ POD, NULL,
	  "{spec: {nodeName: node, schedulingGates: [{name: g}, {name: g}], containers: [{" C
	  "}]}}",
	  "[spec.schedulingGates[1]: Duplicate value: \"g\""
	  ", spec.nodeName: Forbidden: cannot be set until all schedulingGates have been cleared]",
	  NULL },
	{ POD, NULL,
	  "{spec: {hostNetwork: true, containers: [{" C
	  ", ports: [{containerPort: 80, hostPort: 81}]}]}}",
	  "spec.containers[0].ports[0].hostPort: Invalid value: 81: must match `containerPort` "
	  "when `hostNetwork` is true",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C ", ports: [{containerPort: 80, hostPort: 1}]}, {name: d, "
	  "image: i, ports: [{containerPort: 80, "
	  "hostPort: 1}]}]}}",
	  "spec.containers[1].ports[0].hostPort: Duplicate value: \"TCP//1\"", NULL },
	{ POD, NULL, "{spec: {dnsPolicy: None, containers: [{" C "}]}}",
	  "spec.dnsConfig: Required value: must provide `dnsConfig` when `dnsPolicy` is None",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C
	  "}], dnsConfig: {nameservers: [1.2.3, 010.0.0.1]}, hostAliases: [{ip: '::ffff:1.2.3.4', "
	  "hostnames: [A]}]}}",
	  "[spec.dnsConfig.nameservers[0]: Invalid value: \"1.2.3\": must be a valid IP address, "
	  "(e.g. 10.9.8.7 or 2001:db8::ffff)"
	  ", spec.dnsConfig.nameservers[1]: Invalid value: \"010.0.0.1\": must not have leading 0s"
	  ", spec.hostAliases[0].ip: Invalid value: \"::ffff:1.2.3.4\": must not be an IPv4-mapped "
	  "IPv6 address"
	  ", spec.hostAliases[0].hostnames[0]: Invalid value: \"A\": " SUBDOMAIN_TEXT "]",
	  NULL },
	{ POD, NULL, "{spec: {activeDeadlineSeconds: 0, hostname: a.b, containers: [{" C "}]}}",
	  "[spec.activeDeadlineSeconds: Invalid value: 0: must be between 1 and 2147483647, "
	  "inclusive"
	  ", spec.hostname: Invalid value: \"a.b\": must not contain dots]",
	  NULL },
	{ POD, NULL,
	  "{spec: {os: {name: windows}, securityContext: {runAsUser: 1}, containers: [{" C
	  ", securityContext: {privileged: true}}]}}",
	  "[spec.securityContext.runAsUser: Forbidden: cannot be set for a windows pod"
	  ", spec.containers[0].securityContext.privileged: Forbidden: cannot be set for a windows "
	  "pod]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C "}], resources: {requests: {cpu: 1}, limits: {cpu: 2}}, "
	  "volumes: [{name: p, projected: {sources: "
	  "[{configMap: {name: m, items: [{key: k, path: a}]}}, {secret: {items: [{key: k, path: "
	  "a}]}}]}}]}}",
	  "[spec.volumes[0].projected.sources[1].secret.name: Required value"
	  ", spec.volumes[0].projected: Invalid value: \"\": conflicting duplicate paths]",
	  NULL },
	{ POD, NULL,
	  "{spec: {containers: [{" C
	  ", securityContext: {allowPrivilegeEscalation: false, privileged: true}}]}}",
	  "spec.containers[0].securityContext: Invalid value: "
	  "{\"Capabilities\":null,\"Privileged\":true,\"SELinuxOptions\":null,"
	  "\"WindowsOptions\":null,\"RunAsUser\":null,\"RunAsGroup\":null,\"RunAsNonRoot\":null,"
	  "\"ReadOnlyRootFilesystem\":null,"
	  "\"AllowPrivilegeEscalation\":false,\"ProcMount\":null,\"SeccompProfile\":null,"
	  "\"AppArmorProfile\":null}: cannot set "
	  "`allowPrivilegeEscalation` to false and `privileged` to true",
	  NULL },
};

TEST(strategy_pod, new_pods_are_validated)
{
	STRATEGY_CHECK_ALL(creates);
}

#define OLD                                                                                        \
	"{spec: {containers: [{" C                                                                 \
	"}], activeDeadlineSeconds: 60, tolerations: [{key: k, operator: Exists}]}}"

#define RULED(state)                                                                               \
	"{spec: {restartPolicy: Never, initContainers: [{name: i, image: i}], containers: [{" C    \
	", restartPolicy: Never, restartPolicyRules: [{action: RestartAllContainers, exitCodes: "  \
	"{operator: In, values: [42]}}]}]}, status: {initContainerStatuses: [{name: i, state: "    \
	"{" state "}}], containerStatuses: [{name: c, state: {" state "}}]}}"
#define ENDED      RULED("terminated: {exitCode: 0}")
#define RESTARTING RULED("waiting: {reason: RestartingAllContainers}")

static const struct strategy_case updates[] = {
	{ POD, OLD, OLD, "", NULL },
	{ POD, OLD,
	  "{spec: {containers: [{name: c, image: j}], activeDeadlineSeconds: 30, tolerations: "
	  "[{key: k, operator: Exists, effect: ''}, "
	  "{key: l, operator: Exists}]}}",
	  "", NULL },
	{ POD, OLD,
	  "{spec: {containers: [{" C
	  "}], activeDeadlineSeconds: 90, tolerations: [{key: k, operator: Exists}]}}",
	  "spec.activeDeadlineSeconds: Invalid value: 90: must be less than or equal to previous "
	  "value",
	  NULL },
	{ POD, OLD,
	  "{spec: {containers: [{" C "}, {name: d, image: i}], activeDeadlineSeconds: 60}}",
	  "spec.containers: Forbidden: pod updates may not add or remove containers", NULL },
	{ POD, OLD, "{spec: {containers: [{" C "}], activeDeadlineSeconds: 60}}",
	  "spec.tolerations: Forbidden: existing toleration can not be modified except its "
	  "tolerationSeconds",
	  NULL },
	{ POD, OLD,
	  "{spec: {restartPolicy: Never, containers: [{" C
	  "}], activeDeadlineSeconds: 60, tolerations: [{key: k, operator: Exists}]}}",
	  "spec: Forbidden: pod updates may not change fields other than "
	  "`spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`"
	  "spec.tolerations` (only additions to existing "
	  "tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was "
	  "previously negative)\n"
	  "@@ -35,7 +35,7 @@\n   }\n  ],\n  \"EphemeralContainers\": null,\n- \"RestartPolicy\": "
	  "\"Always\",\n+ \"RestartPolicy\": \"Never\",\n  \"TerminationGracePeriodSeconds\": "
	  "30,\n  "
	  "\"ActiveDeadlineSeconds\": 60,\n  \"DNSPolicy\": \"ClusterFirst\",\n",
	  NULL },
	{ POD,
	  "{spec: {containers: [{" C "}], schedulingGates: [{name: g}], nodeSelector: {a: b}}}",
	  "{spec: {containers: [{" C
	  "}], schedulingGates: [{name: h}], nodeSelector: {a: c, d: e}}}",
	  "[spec.schedulingGates[0].name: Forbidden: only deletion is allowed, but found new "
	  "scheduling gate 'h'"
	  ", spec.nodeSelector: Invalid value: {\"a\":\"c\",\"d\":\"e\"}: only additions to "
	  "spec.nodeSelector are allowed (no mutations or "
	  "deletions)]",
	  NULL },
	/* The affinity of a gated pod can be narrowed or added. */
	{ POD, "{spec: {containers: [{" C "}], schedulingGates: [{name: g}]}}",
	  "{spec: {containers: [{" C "}], nodeSelector: {d: e}, affinity: {nodeAffinity: "
	  "{requiredDuringSchedulingIgnoredDuringExecution: "
	  "{nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]}}}}}",
	  "", NULL },
	/* Subresources change only their own fields. */
	{ POD, OLD,
	  "{spec: {containers: [{name: c, image: j}], ephemeralContainers: [{name: e, image: i, "
	  "targetContainerName: c}]}}",
	  "", "ephemeralcontainers" },
	{ POD, OLD, "{spec: {ephemeralContainers: [{name: c, image: ' i'}]}}",
	  "[spec.ephemeralContainers[0].name: Duplicate value: \"c\", "
	  "spec.ephemeralContainers[0].image: Invalid value: \" i\": must not have "
	  "leading or trailing whitespace]",
	  "ephemeralcontainers" },
	{ POD, "{spec: {containers: [{" C "}], ephemeralContainers: [{name: e, image: i}]}}",
	  "{spec: {containers: [{" C "}]}}",
	  "spec.ephemeralContainers: Forbidden: existing ephemeral containers \"e\" may not be "
	  "removed\n",
	  "ephemeralcontainers" },
	{ POD, "{spec: {containers: [{" C ", resources: {requests: {cpu: 1}}}]}}",
	  "{spec: {containers: [{name: c, resources: {requests: {cpu: 2}}}]}}", "", "resize" },
	{ POD, "{spec: {containers: [{" C ", resources: {requests: {cpu: 1, memory: 1Gi}}}]}}",
	  "{spec: {containers: [{name: c, resources: {requests: {cpu: 2}, limits: "
	  "{ephemeral-storage: 1Gi}}}]}}",
	  "[spec.containers[0].resources.requests: Forbidden: resource requests cannot be removed"
	  ", spec: Forbidden: only cpu and memory resources are mutable]",
	  "resize" },
	{ POD, "{spec: {containers: [{" C "}, {name: d, image: i}]}}",
	  "{spec: {containers: [{name: d, image: i}, {" C "}]}}",
	  "[spec.containers[0].name: Forbidden: containers may not be renamed or reordered on "
	  "resize, spec.containers[1].name: Forbidden: containers may not be renamed or reordered "
	  "on resize]",
	  "resize" },
	{ POD, "{spec: {containers: [{" C "}], initContainers: [{name: d, image: i}]}}",
	  "{spec: {containers: [{" C "}]}}",
	  "spec.initContainers: Forbidden: initContainers may not be added or removed on resize",
	  "resize" },
	{ POD, "{spec: {containers: [{" C ", resources: {requests: {cpu: 1}}}]}}",
	  "{spec: {containers: [{" C ", resources: {requests: {cpu: 1}}, resizePolicy: "
	  "[{resourceName: cpu, restartPolicy: RestartContainer}]}]}}",
	  "spec: Forbidden: only cpu and memory resources are mutable", "resize" },
	/* Status. */
	{ POD,
	  "{spec: {restartPolicy: Never, containers: [{" C
	  "}]}, status: {qosClass: BestEffort, containerStatuses: [{name: c, state: "
	  "{terminated: {exitCode: 0}}}]}}",
	  "{spec: {restartPolicy: Never, containers: [{" C
	  "}]}, status: {qosClass: Burstable, podIPs: [{ip: a}], conditions: [{type: 'a b', "
	  "status: 'True'}], containerStatuses: [{name: c, state: {running: {}}}]}}",
	  "[status.conditions[0].Type: Invalid value: \"a b\": name part " NAME_TEXT
	  ", status.qosClass: Invalid value: \"Burstable\": field is immutable"
	  ", status.containerStatuses[0].state: Forbidden: may not be transitioned to "
	  "non-terminated state"
	  ", status.podIPs[0]: Invalid value: \"a\": must be a valid IP address, (e.g. 10.9.8.7 or "
	  "2001:db8::ffff)]",
	  "status" },
	/* Init containers run again after a reboot. */
	{ POD,
	  "{spec: {initContainers: [{name: i, image: i}], containers: [{" C
	  "}]}, status: {initContainerStatuses: [{name: i, state: {terminated: {exitCode: 0}}}]}}",
	  "{spec: {initContainers: [{name: i, image: i}], containers: [{" C
	  "}]}, status: {initContainerStatuses: [{name: i, state: {running: {}}}]}}",
	  "", "status" },
	{ POD,
	  "{spec: {restartPolicy: OnFailure, initContainers: [{name: i, image: i}], containers: "
	  "[{" C
	  "}]}, status: {initContainerStatuses: [{name: i, state: {terminated: {exitCode: 0}}}]}}",
	  "{spec: {restartPolicy: OnFailure, initContainers: [{name: i, image: i}], containers: "
	  "[{" C "}]}, status: {initContainerStatuses: [{name: i, state: {running: {}}}]}}",
	  "status.initContainerStatuses[0].state: Forbidden: may not be transitioned to "
	  "non-terminated state",
	  "status" },
	/* A restart rule can restart all containers, so a completed init container waits again. */
	{ POD, ENDED, RESTARTING, "", "status" },
};

TEST(strategy_pod, updates_change_only_mutable_fields)
{
	STRATEGY_CHECK_ALL(updates);
}

TEST(strategy_pod, subresources_change_only_their_fields)
{
	static const struct {
		struct strategy_case c;
		const char *path;
	} cases[] = {
		{ { POD,
		    "{status: {observedGeneration: 2, conditions: [{type: A, status: 'True', "
		    "observedGeneration: 3}, {type: B, status: 'True', observedGeneration: 4}]}}",
		    "{status: {conditions: [{type: B, status: 'False'}, {type: A, "
		    "observedGeneration: 5}, {type: C, status: 'True'}]}}",
		    "{\"conditions\":[{\"type\":\"B\",\"status\":\"False\","
		    "\"observedGeneration\":4},{\"type\":\"A\","
		    "\"observedGeneration\":5},{\"type\":\"C\",\"status\":\"True\"}],"
		    "\"observedGeneration\":2}",
		    "status" },
		  "status" },
		{ { POD, "{metadata: {labels: {a: b}}, spec: {containers: [{" C "}]}}",
		    "{metadata: {managedFields: [{manager: m}]}, spec: {ephemeralContainers: []}}",
		    "{\"managedFields\":[{\"manager\":\"m\"}],\"name\":\"a\",\"namespace\":"
		    "\"d\",\"uid\":\"u\",\"labels\":{\"a\":\"b\"}}",
		    "ephemeralcontainers" },
		  "metadata" },
		{ { "apps/v1 DaemonSet",
		    "{metadata: {annotations: {deprecated.daemonset.template.generation: '3'}}}",
		    "{metadata: {annotations: {a: b}}}",
		    "{\"a\":\"b\",\"deprecated.daemonset.template.generation\":\"3\"}", "status" },
		  "metadata.annotations" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(strategy_prepared(&a, &cases[i].c, cases[i].path), cases[i].c.want);
}

TEST(strategy_pod, new_pods_are_pending_and_have_a_qos_class)
{
	static const struct strategy_case cases[] = {
		{ POD, NULL, "{spec: {containers: [{" C "}]}}",
		  "{\"phase\":\"Pending\",\"qosClass\":\"BestEffort\"}", NULL },
		{ POD, NULL,
		  "{spec: {containers: [{" C ", resources: {limits: {cpu: 1, memory: 1Gi}}}]}}",
		  "{\"phase\":\"Pending\",\"qosClass\":\"Guaranteed\"}", NULL },
		{ POD, NULL, "{spec: {containers: [{" C ", resources: {limits: {cpu: 1}}}]}}",
		  "{\"phase\":\"Pending\",\"qosClass\":\"Burstable\"}", NULL },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(strategy_prepared(&a, &cases[i], "status"), cases[i].want);
}

TEST(strategy_pod, match_label_keys_become_selector_requirements)
{
	static const struct strategy_case c = {
		POD, NULL,
		"{metadata: {labels: {a: b}}, spec: {containers: [{" C
		"}], topologySpreadConstraints: [{maxSkew: 1, topologyKey: z, whenUnsatisfiable: "
		"DoNotSchedule, labelSelector: {}, matchLabelKeys: [a, none]}]}}",
		"", NULL
	};
	scoped_arena a = { 0 };

	CHECK(strstr(strategy_prepared(&a, &c, "spec.topologySpreadConstraints"),
		     "\"matchExpressions\":[{\"key\":\"a\",\"operator\":\"In\",\"values\":[\"b\"]}"
		     "]") != NULL);
	strategy_check(&c);
}
