/* SPDX-License-Identifier: Apache-2.0 */
/* Kinds with a pod template, and kinds of storage, networking, policy and RBAC. */
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"

#define T      "template: {metadata: {labels: {app: d}}, spec: {containers: [{name: c, image: i}]}}"
#define J      "template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}"
#define S      "selector: {matchLabels: {app: d}}"
#define DEPLOY "apps/v1 Deployment"
#define JOB    "batch/v1 Job"
#define CRON   "batch/v1 CronJob"

static const struct strategy_case lasting[] = {
	{ DEPLOY, NULL, "{spec: {" S ", " T "}}", "", NULL },
	{ DEPLOY, NULL, "{spec: {" T "}}",
	  "[spec.selector: Required value, spec.template.metadata.labels: Invalid value: "
	  "{\"app\":\"d\"}: `selector` does not match template `labels`]",
	  NULL },
	{ DEPLOY, NULL, "{spec: {selector: {}, " T "}}",
	  "spec.selector: Invalid value: {}: empty selector is invalid for deployment", NULL },
	{ DEPLOY, NULL,
	  "{spec: {replicas: -1, selector: {matchLabels: {app: e}}, template: {metadata: {labels: "
	  "{app: d}}, spec: {restartPolicy: "
	  "Never, containers: [{name: c, image: i}, {image: i}]}}, progressDeadlineSeconds: 1, "
	  "minReadySeconds: 5}}",
	  "[spec.replicas: Invalid value: -1: must be greater than or equal to 0"
	  ", spec.template.metadata.labels: Invalid value: {\"app\":\"d\"}: `selector` does not "
	  "match template `labels`"
	  ", spec.template.spec.containers[1].name: Required value"
	  ", spec.template.spec.restartPolicy: Unsupported value: \"Never\": supported values: "
	  "\"Always\""
	  ", spec.progressDeadlineSeconds: Invalid value: 1: must be greater than minReadySeconds]",
	  NULL },
	{ DEPLOY, NULL,
	  "{spec: {" S ", " T ", strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 0%}}}}",
	  "spec.strategy.rollingUpdate.maxUnavailable: Invalid value: 0: may not be 0 when "
	  "`maxSurge` is 0",
	  NULL },
	{ DEPLOY, NULL,
	  "{spec: {" S ", " T ", strategy: {type: Recreate, rollingUpdate: {maxSurge: 1}}}}",
	  "spec.strategy.rollingUpdate: Forbidden: may not be specified when strategy `type` is "
	  "'Recreate'",
	  NULL },
	{ DEPLOY, NULL, "{spec: {" S ", " T ", strategy: {type: Odd}}}",
	  "spec.strategy: Unsupported value: {\"Type\":\"Odd\",\"RollingUpdate\":null}: supported "
	  "values: \"Recreate\", \"RollingUpdate\"",
	  NULL },
	{ DEPLOY, "{spec: {" S ", " T "}}",
	  "{spec: {selector: {matchLabels: {app: d, z: '1'}}, template: {metadata: {labels: {app: "
	  "d, z: '1'}}, spec: {containers: [{name: c, image: "
	  "i}]}}}}",
	  "spec.selector: Invalid value: {\"matchLabels\":{\"app\":\"d\",\"z\":\"1\"}}: field is "
	  "immutable",
	  NULL },
	{ DEPLOY, "{status: {collisionCount: 2}}",
	  "{status: {replicas: 1, readyReplicas: 2, collisionCount: 1}}",
	  "[status.readyReplicas: Invalid value: 2: cannot be greater than status.replicas"
	  ", status.collisionCount: Invalid value: 1: cannot be decremented]",
	  "status" },
	{ "apps/v1 ReplicaSet", NULL, "{spec: {" S ", " T "}}", "", NULL },
	{ "apps/v1 DaemonSet", NULL,
	  "{spec: {" S ", " T
	  ", updateStrategy: {rollingUpdate: {maxUnavailable: 1, maxSurge: 1}}}}",
	  "spec.updateStrategy.rollingUpdate.maxSurge: Invalid value: 1: may not be set when "
	  "maxUnavailable is non-zero",
	  NULL },
	{ "apps/v1 StatefulSet", NULL, "{spec: {serviceName: s, " S ", " T "}}", "", NULL },
	{ "apps/v1 StatefulSet", NULL,
	  "{spec: {" S ", template: {metadata: {labels: {app: d}}, spec: {containers: [{name: c, "
	  "image: i, volumeMounts: "
	  "[{name: data, mountPath: /d}]}]}}, volumeClaimTemplates: [{metadata: {name: data}, "
	  "spec: {accessModes: "
	  "[Often]}}]}}",
	  "[spec.volumeClaimTemplates[0].spec.accessModes: Unsupported value: \"Often\": supported "
	  "values: \"ReadOnlyMany\", \"ReadWriteMany\", "
	  "\"ReadWriteOnce\", \"ReadWriteOncePod\", "
	  "spec.volumeClaimTemplates[0].spec.resources[storage]: Required value]",
	  NULL },
	{ "apps/v1 StatefulSet", "{spec: {serviceName: s, " S ", " T "}}",
	  "{spec: {serviceName: t, replicas: 3, " S ", " T "}}",
	  "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', "
	  "'ordinals', 'template', 'updateStrategy', "
	  "'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' "
	  "are forbidden",
	  NULL },
	{ "v1 ReplicationController", NULL, "{spec: {selector: {app: e}, " T "}}",
	  "spec.template.metadata.labels: Invalid value: {\"app\":\"d\"}: `selector` does not "
	  "match template `labels`",
	  NULL },
};

TEST(strategy_workload, workloads_with_permanent_pods_are_validated)
{
	STRATEGY_CHECK_ALL(lasting);
}

static const struct strategy_case jobs[] = {
	{ JOB, NULL, "{spec: {" J "}}", "", NULL },
	{ JOB, NULL, "{spec: {template: {spec: {containers: [{name: c, image: i}]}}}}",
	  "spec.template.spec.restartPolicy: Required value: valid values: \"OnFailure\", "
	  "\"Never\"",
	  NULL },
	{ JOB, NULL,
	  "{spec: {completionMode: Indexed, parallelism: 2, maxFailedIndexes: 1, " J "}}",
	  "[spec.backoffLimitPerIndex: Required value: when maxFailedIndexes is specified"
	  ", spec.completions: Required value: when completion mode is Indexed]",
	  NULL },
	{ JOB, NULL,
	  "{spec: {" J ", podFailurePolicy: {rules: [{action: Odd, onExitCodes: {operator: In, "
	  "values: [2, 0, 2]}}, {action: Ignore}]}}}",
	  "[spec.podFailurePolicy.rules[0].action: Unsupported value: \"Odd\": supported values: "
	  "\"Count\", \"FailIndex\", \"FailJob\", \"Ignore\""
	  ", spec.podFailurePolicy.rules[0].onExitCodes.values[1]: Invalid value: 0: must not be 0 "
	  "for the In operator"
	  ", spec.podFailurePolicy.rules[0].onExitCodes.values[2]: Duplicate value: 2"
	  ", spec.podFailurePolicy.rules[0].onExitCodes.values: Invalid value: [2,0,2]: must be "
	  "ordered"
	  ", spec.podFailurePolicy.rules[1]: Invalid value: specifying one of OnExitCodes and "
	  "OnPodConditions is required]",
	  NULL },
	{ JOB, NULL,
	  "{spec: {completionMode: Indexed, completions: 5, successPolicy: {rules: "
	  "[{succeededIndexes: '0,2-7'}, {succeededIndexes: '1-2', "
	  "succeededCount: 3}]}, " J "}}",
	  "[spec.successPolicy.rules[0].succeededIndexes: Invalid value: \"0,2-7\": error parsing "
	  "succeededIndexes: too large index: \"7\""
	  ", spec.successPolicy.rules[1].succeededCount: Invalid value: 3: must be less than or "
	  "equal to 2 (the number of indexes in the specified "
	  "succeededIndexes field)]",
	  NULL },
	{ JOB,
	  "{spec: {manualSelector: true, completions: 1, selector: {matchLabels: {app: d}}, "
	  "template: {metadata: {labels: {app: d}}, spec: {restartPolicy: Never, "
	  "containers: [{name: c, image: i}]}}}}",
	  "{spec: {manualSelector: true, completions: 2, selector: {matchLabels: {app: d}}, "
	  "template: {metadata: {labels: {app: d}}, spec: {restartPolicy: Never, "
	  "containers: [{name: c, image: i}]}}}}",
	  "spec.completions: Invalid value: 2: field is immutable", NULL },
	{ JOB,
	  "{spec: {suspend: true, manualSelector: true, selector: {matchLabels: {app: d}}, "
	  "template: {metadata: {labels: {app: d}}, spec: {restartPolicy: "
	  "Never, containers: [{name: c, image: i}]}}}}",
	  "{spec: {suspend: true, manualSelector: true, selector: {matchLabels: {app: d}}, "
	  "template: {metadata: {labels: {app: d}}, spec: {restartPolicy: "
	  "Never, nodeSelector: {a: b}, containers: [{name: c, image: i, resources: {requests: "
	  "{cpu: 1}}}]}}}}",
	  "", NULL },
	{ JOB, "{spec: {" J "}}",
	  "{status: {conditions: [{type: Complete, status: 'True'}], active: 1}, spec: {" J "}}",
	  "[status.completionTime: Required value: completionTime is required for Complete jobs"
	  ", status.conditions: Invalid value: cannot set Complete=True condition without the "
	  "SuccessCriteriaMet=true condition"
	  ", status.active: Invalid value: 1: active>0 is invalid for finished job"
	  ", status.startTime: Required value: startTime is required for finished job]",
	  "status" },
	{ CRON, NULL, "{spec: {schedule: '*/5 * * * *', jobTemplate: {spec: {" J "}}}}", "", NULL },
	{ CRON, NULL,
	  "{spec: {schedule: '@every 5m', timeZone: Local, jobTemplate: {spec: {" J "}}}}",
	  "spec.timeZone: Invalid value: \"Local\": timeZone must be an explicit time zone as "
	  "defined in https://www.iana.org/time-zones",
	  NULL },
	{ CRON, NULL, "{spec: {schedule: '* * *', jobTemplate: {spec: {" J "}}}}",
	  "spec.schedule: Invalid value: \"* * *\": expected exactly 5 fields, found 3: [* * *]",
	  NULL },
	{ CRON, NULL, "{spec: {schedule: '61 * * * *', jobTemplate: {spec: {" J "}}}}",
	  "spec.schedule: Invalid value: \"61 * * * *\": end of range (61) above maximum (59): 61",
	  NULL },
	{ CRON, NULL,
	  "{spec: {schedule: 'a 0 1 jan sun-mon', jobTemplate: {spec: {selector: {}, " J "}}}}",
	  "[spec.schedule: Invalid value: \"a 0 1 jan sun-mon\": failed to parse int from a: "
	  "strconv.Atoi: parsing \"a\": invalid syntax"
	  ", spec.jobTemplate.spec.selector: Invalid value: {}: `selector` will be auto-generated]",
	  NULL },
	{ CRON, NULL, "{spec: {schedule: 'TZ=UTC 0 0 * * *', jobTemplate: {spec: {" J "}}}}",
	  "spec.schedule: Invalid value: \"TZ=UTC 0 0 * * *\": cannot use TZ or CRON_TZ in "
	  "schedule, use timeZone field instead",
	  NULL },
};

TEST(strategy_workload, jobs_are_validated)
{
	STRATEGY_CHECK_ALL(jobs);
}

TEST(strategy_workload, jobs_select_pods_by_uid)
{
	static const struct strategy_case c = { JOB, NULL, "{spec: {" J "}}", "", NULL };
	scoped_arena a = { 0 };

	CHECK_STR(strategy_prepared(&a, &c, "spec.selector"),
		  "{\"matchLabels\":{\"batch.kubernetes.io/controller-uid\":\"u\"}}");
	CHECK_STR(strategy_prepared(&a, &c, "spec.template.metadata.labels"),
		  "{\"job-name\":\"a\",\"batch.kubernetes.io/"
		  "job-name\":\"a\",\"controller-uid\":\"u\",\"batch.kubernetes.io/"
		  "controller-uid\":\"u\"}");
}

/* By default a Job has the labels of its template, including those that the server adds. */
TEST(strategy_workload, jobs_get_the_labels_of_their_template)
{
	static const struct strategy_case by_default = {
		JOB, NULL,
		"{spec: {template: {metadata: {labels: {x: 'y'}}, spec: {restartPolicy: Never, "
		"containers: [{name: c, image: i}]}}}}",
		"", NULL
	};
	static const struct strategy_case own = {
		JOB, NULL,
		"{metadata: {labels: {x: 'y'}}, spec: {template: {metadata: {labels: {x: 'y'}}, "
		"spec: "
		"{restartPolicy: Never, containers: [{name: c, image: i}]}}}}",
		"", NULL
	};
	scoped_arena a = { 0 };

	CHECK_STR(strategy_prepared(&a, &by_default, "metadata.labels"),
		  strategy_prepared(&a, &by_default, "spec.template.metadata.labels"));
	CHECK_STR(strategy_prepared(&a, &own, "metadata.labels"), "{\"x\":\"y\"}");
}

TEST(strategy_workload, daemon_sets_count_template_generations)
{
	static const struct strategy_case cases[] = {
		{ "apps/v1 DaemonSet", NULL, "{spec: {" S ", " T "}}",
		  "{\"deprecated.daemonset.template.generation\":\"1\"}", NULL },
		{ "apps/v1 DaemonSet",
		  "{metadata: {annotations: {deprecated.daemonset.template.generation: '3'}}, "
		  "spec: {" S ", " T "}}",
		  "{spec: {" S "}}", "{\"deprecated.daemonset.template.generation\":\"4\"}", NULL },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(strategy_prepared(&a, &cases[i], "metadata.annotations"), cases[i].want);
}

#define CLAIM "accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}"

static const struct strategy_case others[] = {
	{ "v1 PersistentVolumeClaim", NULL, "{spec: {}}",
	  "[spec.accessModes: Required value: at least 1 access mode is required, "
	  "spec.resources[storage]: Required value]",
	  NULL },
	{ "v1 PersistentVolumeClaim",
	  "{spec: {" CLAIM "}, status: {phase: Bound, capacity: {storage: 1Gi}}}",
	  "{spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}, "
	  "volumeName: v}, status: {phase: Bound, capacity: {storage: 1Gi}}}",
	  "", NULL },
	{ "v1 PersistentVolumeClaim", "{spec: {" CLAIM "}}",
	  "{spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}}",
	  "spec: Forbidden: spec is immutable after creation except resources.requests and "
	  "volumeAttributesClassName for bound claims\n"
	  "@@ -6,7 +6,7 @@\n  \"Resources\": {\n   \"Limits\": null,\n   \"Requests\": {\n-   "
	  "\"storage\": \"1Gi\"\n+   \"storage\": \"2Gi\"\n   }\n  },\n  \"VolumeName\": \"\",\n",
	  NULL },
	{ "v1 PersistentVolume", NULL,
	  "{spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nfs: {path: a}}}",
	  "[spec.nfs.server: Required value, spec.nfs.path: Invalid value: \"a\": must be an "
	  "absolute path]",
	  NULL },
	{ "v1 PersistentVolume", NULL,
	  "{spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, local: {path: /a}}}",
	  "spec.nodeAffinity: Required value: Local volume requires node affinity", NULL },
	{ "storage.k8s.io/v1 StorageClass", "{provisioner: a/b}", "{provisioner: c/d}",
	  "provisioner: Invalid value: \"c/d\": field is immutable", NULL },
	{ "networking.k8s.io/v1 Ingress", NULL, "{spec: {}}",
	  "spec: Invalid value: null: either `defaultBackend` or `rules` must be specified", NULL },
	{ "networking.k8s.io/v1 Ingress", NULL,
	  "{spec: {rules: [{host: 1.2.3.4, http: {paths: [{path: a//b, pathType: Prefix, backend: "
	  "{service: {name: "
	  "s}}}, {path: /, backend: {}}]}}]}}",
	  "[spec.rules[0].host: Invalid value: \"1.2.3.4\": must be a DNS name, not an IP address"
	  ", spec.rules[0].http.paths[0].path: Invalid value: \"a//b\": must be an absolute path"
	  ", spec.rules[0].http.paths[0].path: Invalid value: \"a//b\": must not contain '//'"
	  ", spec.rules[0].http.paths[0].backend: Required value: port name or number is required"
	  ", spec.rules[0].http.paths[1].pathType: Required value: pathType must be specified]",
	  NULL },
	{ "networking.k8s.io/v1 NetworkPolicy", NULL,
	  "{spec: {podSelector: {}, ingress: [{from: [{}, {podSelector: {}, ipBlock: {cidr: "
	  "10.0.0.0/8, except: "
	  "[11.0.0.0/8]}}], ports: [{port: web-server-port-x, endPort: 3}]}]}}",
	  "[spec.ingress[0].ports[0].endPort: Invalid value: 3: may not be specified when `port` "
	  "is non-numeric"
	  ", spec.ingress[0].ports[0].port: Invalid value: \"web-server-port-x\": must be no more "
	  "than 15 characters"
	  ", spec.ingress[0].from[0]: Required value: must specify a peer"
	  ", spec.ingress[0].from[1].ipBlock.except[0]: Invalid value: \"11.0.0.0/8\": must be a "
	  "strict subset of `cidr`"
	  ", spec.ingress[0].from[1]: Forbidden: may not specify both ipBlock and another peer]",
	  NULL },
	{ "autoscaling/v2 HorizontalPodAutoscaler", NULL,
	  "{spec: {minReplicas: 0, scaleTargetRef: {kind: Deployment, name: d}, metrics: [{type: "
	  "Resource, "
	  "resource: {name: cpu, target: {type: Utilization}}}, {type: Pods}]}}",
	  "[spec.maxReplicas: Required value: must be set and greater than 0"
	  ", spec.scaleTargetRef.apiVersion: Invalid value: \"\": apiVersion must specify API group"
	  ", spec.metrics[0].resource.target.averageUtilization: Required value: must set either a "
	  "target raw value or a target utilization"
	  ", spec.metrics[1].pods: Required value: must populate information for the given metric "
	  "source, spec.metrics: Forbidden: must specify at least one Object or External metric to "
	  "support scaling to zero replicas]",
	  NULL },
	{ "autoscaling/v1 HorizontalPodAutoscaler", NULL,
	  "{apiVersion: autoscaling/v1, kind: HorizontalPodAutoscaler, spec: {maxReplicas: 3, "
	  "scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: d}, "
	  "targetCPUUtilizationPercentage: 0}}",
	  "spec.metrics[0].resource.target.averageUtilization: Invalid value: 0: must be greater "
	  "than 0",
	  NULL },
	{ "policy/v1 PodDisruptionBudget", NULL, "{spec: {minAvailable: 150%}}",
	  "spec.minAvailable: Invalid value: \"150%\": must not be greater than 100%", NULL },
	{ "policy/v1 PodDisruptionBudget", NULL, "{spec: {minAvailable: 1, maxUnavailable: 1}}",
	  "spec: Invalid value: "
	  "{\"MinAvailable\":1,\"Selector\":null,\"MaxUnavailable\":1,"
	  "\"UnhealthyPodEvictionPolicy\":null}: minAvailable and "
	  "maxUnavailable cannot be both set",
	  NULL },
	{ "scheduling.k8s.io/v1 PriorityClass", NULL, "{value: 2000000000}",
	  "value: Forbidden: maximum allowed value of a user defined priority is 1000000000",
	  NULL },
	{ "scheduling.k8s.io/v1 PriorityClass", NULL, "{metadata: {name: system-x}, value: 10}",
	  "metadata.name: Forbidden: priority class names with 'system-' prefix are reserved for "
	  "system use only. error: system-x is not a known "
	  "system priority class",
	  NULL },
	{ "node.k8s.io/v1 RuntimeClass", "{handler: runc}", "{handler: crun}",
	  "handler: Invalid value: \"crun\": field is immutable", NULL },
	{ "node.k8s.io/v1 RuntimeClass", NULL,
	  "{handler: runc, overhead: {podFixed: {cpu: -1}}, scheduling: {tolerations: [{key: a, "
	  "operator: Exists}, {key: a, operator: Exists}]}}",
	  "[overhead.limits[cpu]: Invalid value: \"-1\": must be greater than or equal to 0, "
	  "scheduling.tolerations[1]: Duplicate value: "
	  "{\"Key\":\"a\",\"Operator\":\"Exists\",\"Value\":\"\",\"Effect\":\"\","
	  "\"TolerationSeconds\":null}]",
	  NULL },
	{ "rbac.authorization.k8s.io/v1 Role", NULL,
	  "{rules: [{verbs: []}, {verbs: [get], nonResourceURLs: [/a]}]}",
	  "[rules[0].verbs: Required value: verbs must contain at least one value"
	  ", rules[0].apiGroups: Required value: resource rules must supply at least one api group"
	  ", rules[0].resources: Required value: resource rules must supply at least one resource"
	  ", rules[1].nonResourceURLs: Invalid value: [\"/a\"]: namespaced rules cannot apply to "
	  "non-resource URLs]",
	  NULL },
	{ "rbac.authorization.k8s.io/v1 RoleBinding", "{roleRef: {kind: Role, name: r}}",
	  "{roleRef: {kind: Role, name: other}}",
	  "roleRef: Invalid value: "
	  "{\"APIGroup\":\"rbac.authorization.k8s.io\",\"Kind\":\"Role\",\"Name\":\"other\"}: "
	  "cannot change roleRef",
	  NULL },
	{ "rbac.authorization.k8s.io/v1 ClusterRoleBinding", NULL,
	  "{roleRef: {kind: Role, name: r}, subjects: [{kind: ServiceAccount, name: s}, {kind: "
	  "Odd, "
	  "name: s}]}",
	  "[roleRef.kind: Unsupported value: \"Role\": supported values: \"ClusterRole\", "
	  "subjects[0].namespace: Required value"
	  ", subjects[1].kind: Unsupported value: \"Odd\": supported values: \"ServiceAccount\", "
	  "\"User\", \"Group\"]",
	  NULL },
	{ "apps/v1 ControllerRevision", NULL, "{revision: 1, data: [1]}",
	  "data: Required value: data must be a valid JSON object", NULL },
	{ "networking.k8s.io/v1 IPAddress", NULL,
	  "{metadata: {name: '::a01:203'}, spec: {parentRef: {resource: services, name: s}}}", "",
	  NULL },
	{ "networking.k8s.io/v1 ServiceCIDR", NULL, "{spec: {cidrs: [010.0.0.1/8]}}",
	  "spec.cidrs[0]: Invalid value: \"010.0.0.1/8\": must not have leading 0s in IP or prefix "
	  "length",
	  NULL },
	{ "networking.k8s.io/v1 IPAddress", NULL,
	  "{metadata: {name: 010.0.0.1}, spec: {parentRef: {resource: services, name: s}}}",
	  "metadata.name: Invalid value: \"010.0.0.1\": must not have leading 0s", NULL },
};

TEST(strategy_workload, other_kinds_are_validated)
{
	STRATEGY_CHECK_ALL(others);
}

TEST(strategy_workload, immutable_templates_are_printed_in_internal_form)
{
	static const char spec[] =
		"{spec: {manualSelector: true, selector: {matchLabels: {app: d}}, template: "
		"{metadata: {labels: {app: d}}, spec: "
		"{restartPolicy: Never, hostNetwork: true, containers: [{name: c, image: %s}]}}}}";
	struct strategy_case c = { .gvk = JOB };
	scoped_arena a = { 0 };

	c.old = arena_printf(&a, spec, "i");
	c.object = arena_printf(&a, spec, "j");
	c.want = "spec.template: Invalid value: "
		 "{\"labels\":{\"app\":\"d\"},\"Spec\":{\"Volumes\":null,\"InitContainers\":null,"
		 "\"Containers\":[{"
		 "\"Name\":\"c\",\"Image\":\"j\",\"Command\":null,\"Args\":null,\"WorkingDir\":"
		 "\"\",\"Ports\":null,\"EnvFrom\":null,\"Env\":null,"
		 "\"Resources\":{\"Limits\":null,\"Requests\":null,\"Claims\":null},"
		 "\"ResizePolicy\":null,\"RestartPolicy\":null,"
		 "\"RestartPolicyRules\":null,\"VolumeMounts\":null,\"VolumeDevices\":null,"
		 "\"LivenessProbe\":null,\"ReadinessProbe\":null,"
		 "\"StartupProbe\":null,\"Lifecycle\":null,\"TerminationMessagePath\":\"/dev/"
		 "termination-log\","
		 "\"TerminationMessagePolicy\":\"File\",\"ImagePullPolicy\":\"Always\","
		 "\"SecurityContext\":null,\"Stdin\":false,"
		 "\"StdinOnce\":false,\"TTY\":false}],\"EphemeralContainers\":null,"
		 "\"RestartPolicy\":\"Never\","
		 "\"TerminationGracePeriodSeconds\":30,\"ActiveDeadlineSeconds\":null,"
		 "\"DNSPolicy\":\"ClusterFirst\",\"NodeSelector\":null,"
		 "\"ServiceAccountName\":\"\",\"AutomountServiceAccountToken\":null,\"NodeName\":"
		 "\"\",\"SecurityContext\":{\"HostNetwork\":true,"
		 "\"HostPID\":false,\"HostIPC\":false,\"ShareProcessNamespace\":null,\"HostUsers\":"
		 "null,\"SELinuxOptions\":null,"
		 "\"WindowsOptions\":null,\"RunAsUser\":null,\"RunAsGroup\":null,\"RunAsNonRoot\":"
		 "null,\"SupplementalGroups\":null,"
		 "\"SupplementalGroupsPolicy\":null,\"FSGroup\":null,\"FSGroupChangePolicy\":null,"
		 "\"Sysctls\":null,\"SeccompProfile\":null,"
		 "\"AppArmorProfile\":null,\"SELinuxChangePolicy\":null},\"ImagePullSecrets\":null,"
		 "\"Hostname\":\"\",\"Subdomain\":\"\","
		 "\"SetHostnameAsFQDN\":null,\"Affinity\":null,\"SchedulerName\":\"default-"
		 "scheduler\",\"Tolerations\":null,\"HostAliases\":null,"
		 "\"PriorityClassName\":\"\",\"Priority\":null,\"PreemptionPolicy\":null,"
		 "\"DNSConfig\":null,\"ReadinessGates\":null,"
		 "\"RuntimeClassName\":null,\"Overhead\":null,\"EnableServiceLinks\":null,"
		 "\"TopologySpreadConstraints\":null,\"OS\":null,"
		 "\"SchedulingGates\":null,\"ResourceClaims\":null,\"Resources\":null,"
		 "\"HostnameOverride\":null,\"SchedulingGroup\":null,\"EvictionResponders\":null}}:"
		 " field "
		 "is immutable";
	strategy_check(&c);
}
