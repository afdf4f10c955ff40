/* SPDX-License-Identifier: Apache-2.0 */
/* Unusual objects, with the errors of Kubernetes. */
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"
#include "tests/unit/api_server/strategy/strategy_world.h"

#define T "template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}"
#define CLAIM                                                                                      \
	"{metadata: {name: w}, spec: {accessModes: [ReadWriteOnce], resources: {requests: "        \
	"{storage: 1Gi}}}}"
#define HOOK_1                                                                                     \
	"{webhooks: [{name: a.b.c, admissionReviewVersions: [v1], sideEffects: None, "             \
	"clientConfig: {url: '"
#define HOOK_2 "'}}]}"
#define RULES                                                                                      \
	"matchConstraints: {resourceRules: [{apiGroups: [g], apiVersions: [v1], operations: "      \
	"[CREATE], resources: [x]}]}"
#define DEVICE "devices: {requests: [{name: r, exactly: {deviceClassName: c}}]}"

static const struct strategy_case cases[] = {
	{ "v1 PersistentVolumeClaim",
	  "{spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1}}}, status: "
	  "{phase: Bound, currentVolumeAttributesClassName: a}}",
	  "{spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1}}, "
	  "volumeAttributesClassName: ''}}",
	  "spec.volumeAttributesClassName: Forbidden: update to empty string is forbidden when "
	  "status.currentVolumeAttributesClassName is not nil",
	  NULL },
	{ "apps/v1 StatefulSet", NULL,
	  "{spec: {serviceName: s, selector: {matchLabels: {a: b}}, volumeClaimTemplates: [" CLAIM
	  ", " CLAIM "], " T "}}",
	  "", NULL },
	{ "apps/v1 DaemonSet", NULL, "{spec: {selector: {matchLabels: {a: 'b c'}}, " T "}}",
	  "spec.selector.matchLabels: Invalid value: \"b c\": a valid label must be an empty "
	  "string or consist of alphanumeric characters, '-', '_' or '.', and must start and end "
	  "with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used "
	  "for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')",
	  NULL },
	{ "batch/v1 Job", NULL,
	  "{spec: {manualSelector: true, selector: {matchLabels: {a: b}}, completionMode: A, "
	  "backoffLimitPerIndex: 1, template: {metadata: {labels: {a: b}}, spec: {restartPolicy: "
	  "Never, containers: [{name: c, image: i}]}}}}",
	  "spec.completionMode: Unsupported value: \"A\": supported values: \"NonIndexed\", "
	  "\"Indexed\"",
	  NULL },
	{ "batch/v1 Job", NULL,
	  "{spec: {completions: 1, completionMode: Indexed, successPolicy: {rules: "
	  "[{succeededIndexes: '7', succeededCount: 1}]}, template: {spec: {restartPolicy: Never, "
	  "containers: [{name: c, image: i}]}}}}",
	  "[spec.successPolicy.rules[0].succeededIndexes: Invalid value: \"7\": error parsing "
	  "succeededIndexes: too large index: \"7\", spec.successPolicy.rules[0].succeededCount: "
	  "Invalid value: 1: must be less than or equal to 0 (the number of indexes in the "
	  "specified succeededIndexes field)]",
	  NULL },
	{ "v1 PersistentVolume", NULL,
	  "{spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], volumeMode: '', "
	  "hostPath: {path: /x}}}",
	  "spec.volumeMode: Unsupported value: \"\": supported values: \"Block\", \"Filesystem\"",
	  NULL },
	{ "storage.k8s.io/v1 StorageClass", NULL,
	  "{provisioner: a.b/c, allowedTopologies: [{matchLabelExpressions: [{key: k, values: [a, "
	  "b]}]}, {matchLabelExpressions: [{key: k, values: [b, a]}]}]}",
	  "allowedTopologies[1].matchLabelExpressions: Duplicate value: \"\"", NULL },
	{ "storage.k8s.io/v1 StorageClass", NULL,
	  "{provisioner: a.b/c, allowedTopologies: [{matchLabelExpressions: []}]}",
	  "allowedTopologies[0].matchLabelExpressions: Duplicate value: \"\"", NULL },
	{ "rbac.authorization.k8s.io/v1 ClusterRole", NULL,
	  "{aggregationRule: {clusterRoleSelectors: [{matchExpressions: [{key: a, operator: "
	  "X}]}]}}",
	  "[aggregationRule.clusterRoleSelectors[0].matchExpressions[0].operator: Invalid value: "
	  "\"X\": not a valid selector operator, aggregationRule.clusterRoleSelectors[0]: Invalid "
	  "value: null: invalid label selector.]",
	  NULL },
	{ "v1 ResourceQuota", NULL, "{spec: {scopeSelector: {matchExpressions: [{values: []}]}}}",
	  "[spec.scopeSelector.matchExpressions.scopeName: Invalid value: \"\": unsupported scope, "
	  "spec.scopeSelector.matchExpressions.operator: Invalid value: \"\": not a valid selector "
	  "operator]",
	  NULL },
	{ "events.k8s.io/v1 Event", NULL,
	  "{regarding: {namespace: other}, eventTime: '2026-01-01T00:00:00.000000Z', reason: r, "
	  "type: Normal, action: a, reportingController: c, reportingInstance: i}",
	  "", NULL },
	{ "scheduling.k8s.io/v1 PriorityClass", NULL, "{value: 1, preemptionPolicy: ''}",
	  "preemptionPolicy: Required value", NULL },
	{ "admissionregistration.k8s.io/v1 ValidatingAdmissionPolicyBinding", NULL,
	  "{spec: {policyName: p, validationActions: [Deny], paramRef: {name: a/b, "
	  "parameterNotFoundAction: Deny}}}",
	  "spec.paramRef.name: Invalid value: \"a/b\": may not contain '/'", NULL },
	{ "discovery.k8s.io/v1 EndpointSlice", NULL,
	  "{addressType: IPv4, endpoints: [{addresses: [10.1.2.3], deprecatedTopology: {a: 'b "
	  "c'}}]}",
	  "", NULL },
	{ "v1 Service", NULL, "{spec: {clusterIP: None, ports: [{port: 1, appProtocol: ''}]}}",
	  "[spec.ports[0].appProtocol: Invalid value: \"\": name part must be non-empty, "
	  "spec.ports[0].appProtocol: Invalid value: \"\": name part must consist of alphanumeric "
	  "characters, '-', '_' or '.', and must start and end with an alphanumeric character "
	  "(e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
	  "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')]",
	  NULL },
	{ "node.k8s.io/v1 RuntimeClass", "{handler: h}",
	  "{scheduling: {tolerations: [{operator: Exists}, {operator: Exists}]}}",
	  "[handler: Invalid value: \"\": a lowercase RFC 1123 label must consist of lower case "
	  "alphanumeric characters or '-', and must start and end with an alphanumeric character "
	  "(e.g. 'my-name',  or '123-abc', regex used for validation is "
	  "'[a-z0-9]([-a-z0-9]*[a-z0-9])?'), scheduling.tolerations[1]: Duplicate value: "
	  "{\"Key\":\"\",\"Operator\":\"Exists\",\"Value\":\"\",\"Effect\":\"\","
	  "\"TolerationSeconds\":null}, handler: Invalid value: \"\": field is immutable]",
	  NULL },
	{ "storage.k8s.io/v1 VolumeAttachment",
	  "{spec: {attacher: a, nodeName: m, source: {persistentVolumeName: p}}}",
	  "{spec: {attacher: A_B, nodeName: m, source: {persistentVolumeName: p}}}",
	  "spec: Invalid value: "
	  "{\"Attacher\":\"A_B\",\"Source\":{\"PersistentVolumeName\":\"p\",\"InlineVolumeSpec\":"
	  "null},\"NodeName\":\"m\"}: field is immutable",
	  NULL },
	{ "resource.k8s.io/v1 ResourceClaim", "{spec: {" DEVICE "}}",
	  "{spec: {devices: {requests: [{name: R, exactly: {deviceClassName: c}}]}}}",
	  "[spec: Invalid value: "
	  "{\"Devices\":{\"Requests\":[{\"Name\":\"R\",\"Exactly\":{\"DeviceClassName\":\"c\","
	  "\"Selectors\":null,\"AllocationMode\":\"ExactCount\",\"Count\":1,\"AdminAccess\":null,"
	  "\"Tolerations\":null,\"Capacity\":null},\"FirstAvailable\":null}],\"Constraints\":null,"
	  "\"Config\":null}}: field is immutable, spec.devices.requests[0].name: Invalid value: "
	  "\"R\": a lowercase RFC 1123 label must consist of lower case alphanumeric characters or "
	  "'-', and must start and end with an alphanumeric character (e.g. 'my-name',  or "
	  "'123-abc', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')]",
	  NULL },
	{ "admissionregistration.k8s.io/v1 MutatingWebhookConfiguration", NULL, HOOK_1 "a b" HOOK_2,
	  "[webhooks[0].clientConfig.url: Invalid value: \"\": 'https' is the only allowed URL "
	  "scheme; desired format: https://host[/path], webhooks[0].clientConfig.url: Invalid "
	  "value: \"\": host must be specified; desired format: https://host[/path]]",
	  NULL },
	{ "admissionregistration.k8s.io/v1 MutatingWebhookConfiguration", NULL, HOOK_1 "::1" HOOK_2,
	  "webhooks[0].clientConfig.url: Required value: url must be a valid URL: parse \"::1\": "
	  "missing protocol scheme; desired format: https://host[/path]",
	  NULL },
	{ "admissionregistration.k8s.io/v1 MutatingWebhookConfiguration", NULL,
	  HOOK_1 "https://a b/" HOOK_2,
	  "webhooks[0].clientConfig.url: Required value: url must be a valid URL: parse "
	  "\"https://a b/\": invalid character \" \" in host name; desired format: "
	  "https://host[/path]",
	  NULL },
	{ "admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy", NULL,
	  "{spec: {" RULES ", variables: [{name: v, expression: w}], validations: [{expression: "
	  "variables.v == 1}]}}",
	  "spec.variables[0].expression: Invalid value: \"w\": compilation failed: ERROR: "
	  "<input>:1:1: undeclared reference to 'w' (in container '')\n | w\n | ^",
	  NULL },
	/* Without optional fields. */
	{ "flowcontrol.apiserver.k8s.io/v1 PriorityLevelConfiguration",
	  "{spec: {type: Limited, limited: {limitResponse: {type: Reject}}}}", "{}",
	  "spec.type: Unsupported value: \"\": supported values: \"Exempt\", \"Limited\"", NULL },
	{ "flowcontrol.apiserver.k8s.io/v1 FlowSchema",
	  "{spec: {priorityLevelConfiguration: {name: x}}}", "{}",
	  "spec.priorityLevelConfiguration.name: Required value: must reference a priority level",
	  NULL },
	{ "apps/v1 StatefulSet", "{spec: {serviceName: s, selector: {matchLabels: {a: b}}, " T "}}",
	  "{}",
	  "[spec.selector: Required value, spec.template.metadata.labels: Invalid value: null: "
	  "`selector` does not match template `labels`, spec.template.spec.containers: Required "
	  "value, spec: Forbidden: updates to statefulset spec for fields other than 'replicas', "
	  "'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', "
	  "'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden]",
	  NULL },
	{ "v1 PersistentVolumeClaim",
	  "{spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}", "{}",
	  "[spec.accessModes: Required value: at least 1 access mode is required, "
	  "spec.resources[storage]: Required value, spec: Forbidden: spec is immutable after "
	  "creation except resources.requests and volumeAttributesClassName for bound claims\n@@ "
	  "-1,13 +1,9 @@\n {\n- \"AccessModes\": [\n-  \"ReadWriteOnce\"\n- ],\n+ \"AccessModes\": "
	  "null,\n  \"Selector\": null,\n  \"Resources\": {\n   \"Limits\": null,\n-  "
	  "\"Requests\": {\n-   \"storage\": \"1Gi\"\n-  }\n+  \"Requests\": null\n  },\n  "
	  "\"VolumeName\": \"\",\n  \"StorageClassName\": null,\n, "
	  "spec.resources.requests.storage: Forbidden: field can not be less than status.capacity]",
	  NULL },
	{ "v1 Pod", "{spec: {containers: [{name: c, image: i}]}}", "{}",
	  "[spec.containers: Required value, spec.containers: Forbidden: pod updates may not add "
	  "or remove containers]",
	  NULL },
};

TEST(strategy_corners, unusual_objects_get_the_errors_of_kubernetes)
{
	STRATEGY_CHECK_ALL(cases);
}

#define FILES(x) "{spec: {containers: [{name: c, image: i}], volumes: [{name: v, " x "}]}}"

TEST(strategy_corners, addresses_in_other_forms_cause_warnings)
{
	static const struct {
		const char *group, *gvk, *object, *want;
	} rows[] = {
		{ "", "v1 Service", "{spec: {loadBalancerIP: 010.0.0.1}}",
		  "spec.loadBalancerIP: non-standard IP address \"010.0.0.1\" is invalid: use "
		  "\"10.0.0.1\"" },
		{ "", "v1 Service", "{spec: {loadBalancerSourceRanges: [10.0.0.1/8, 10.0.0.0/08]}}",
		  "spec.loadBalancerSourceRanges[0]: CIDR value \"10.0.0.1/8\" is ambiguous in "
		  "this "
		  "context (should be \"10.0.0.0/8\" or \"10.0.0.1/32\"?) | "
		  "spec.loadBalancerSourceRanges[1]: non-standard CIDR value \"10.0.0.0/08\" is "
		  "invalid: use \"10.0.0.0/8\"" },
		{ "", "v1 Service",
		  "{spec: {clusterIP: None, clusterIPs: [None], externalIPs: [1.2.3.4]}}",
		  "spec.externalIPs is ignored for headless services" },
		{ "", "v1 Service", "{status: {loadBalancer: {ingress: [{ip: 'FD00::1'}]}}}",
		  "status.loadBalancer.ingress[0]: IPv6 address \"FD00::1\" should be in RFC 5952 "
		  "canonical format (\"fd00::1\")" },
		{ "", "v1 Pod", "{status: {hostIPs: [{ip: 'FD00::1'}]}}",
		  "status.hostIPs[0].ip: IPv6 address \"FD00::1\" should be in RFC 5952 canonical "
		  "format (\"fd00::1\")" },
		{ "discovery.k8s.io", "discovery.k8s.io/v1 EndpointSlice",
		  "{endpoints: [{addresses: ['fd00:0::1']}]}",
		  "endpoints[0].addresses[0]: IPv6 address \"fd00:0::1\" should be in RFC 5952 "
		  "canonical format (\"fd00::1\")" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct strategy_case object = { rows[i].gvk, NULL, rows[i].object, NULL,
						      NULL };
		const struct strategy *st =
			strategy_find(rows[i].group, strchr(rows[i].gvk, ' ') + 1);
		struct api_request r;
		scoped_arena a = { 0 };

		strategy_begin(&r, &object, &a);
		(strstr(rows[i].object, "status") != NULL ? st->warn_status : st->warn)(&r);
		CHECK_STR(world_warnings(&a, &r), rows[i].want);
	}
}

TEST(strategy_corners, warnings_about_many_equal_paths_take_little_memory)
{
	struct strategy_case pod = { .gvk = "v1 Pod" };
	scoped_buf items = { 0 }, sources = { 0 };
	scoped_arena a = { 0 };
	struct api_request r;
	size_t before;

	/* A source without items repeats those of the previous one. */
	for (int i = 0; i < 300; i++) {
		buf_printf(&items, "{key: a, path: x%01000d}, ", 0);
		buf_add_str(&sources, ", {secret: {name: s}}");
	}
	pod.object = arena_printf(&a, FILES("projected: {sources: [{configMap: {items: [%s]}}%s]}"),
				  arena_text(&a, buf_bytes(&items)),
				  arena_text(&a, buf_bytes(&sources)));
	strategy_begin(&r, &pod, &a);
	before = a.used;
	strategy_find("", "Pod")->warn(&r);
	CHECK(r.warning_count > 0 && a.used - before < (size_t)1 << 20);
}

TEST(strategy_corners, unusual_objects_cause_warnings)
{
	static const struct {
		struct strategy_case object;
		const char *want;
	} rows[] = {
		{ { "v1 Pod", NULL,
		    FILES("configMap: {name: m, items: [{key: a, path: x}, {key: b, path: x/y}, "
			  "{key: c, path: xy}]}"),
		    NULL, NULL },
		  "volume \"v\" (ConfigMap \"m\"): overlapping paths: \"x/y\" with \"x\"" },
		{ { "v1 Pod", NULL,
		    FILES("projected: {sources: [{serviceAccountToken: {path: t}}, {downwardAPI: "
			  "{items: [{path: t/, fieldRef: {fieldPath: metadata.name}}]}}, {}]}"),
		    NULL, NULL },
		  "volume \"v\" (Projected): overlapping paths: \"t\" (DownwardAPI) with \"t\" "
		  "(ServiceAccountToken) | volume \"v\" (Projected) has no sources provided" },
		{ { "v1 Pod", NULL,
		    FILES("projected: {sources: [{serviceAccountToken: {path: t}}, {secret: {name: "
			  "s}}, {podCertificate: {signerName: a.example/b, keyType: ED25519, "
			  "credentialBundlePath: t/b}}]}"),
		    NULL, NULL },
		  "volume \"v\" (Projected): overlapping paths: \"t/b\" (PodCertificate credential "
		  "bundle) with \"t\" (ServiceAccountToken)" },
		{ { "v1 Pod", NULL,
		    "{spec: {containers: [{name: c, image: i, ports: [{containerPort: 80, hostIP: "
		    "1.2.3.4}]}]}}",
		    NULL, NULL },
		  "spec.containers[0].ports[0]: hostIP set without hostPort: {Name: HostPort:0 "
		  "ContainerPort:80 Protocol:TCP HostIP:1.2.3.4}" },
		{ { "v1 Secret", NULL,
		    "{type: kubernetes.io/tls, data: {tls.crt: YQ==, tls.key: ''}}", NULL, NULL },
		  "tls: failed to find any PEM data in certificate input" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct api_request r;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		strategy_begin(&r, &rows[i].object, &a);
		strategy_find("", strchr(rows[i].object.gvk, ' ') + 1)->warn(&r);
		CHECK_STR(world_warnings(&a, &r), rows[i].want);
	}
}

#define UNNAMED_SECRET(size)                                                                       \
	"{spec: {accessModes: [ReadWriteOnce], capacity: {storage: " size                          \
	"}, iscsi: {targetPortal: a, iqn: 'iqn.2020-01.test.a:b', secretRef: {}}}}"

TEST(strategy_corners, errors_of_the_stored_object_alone_refuse_no_update)
{
	static const struct strategy_case rows[] = {
		{ "v1 PersistentVolume", NULL, UNNAMED_SECRET("1"),
		  "spec.iscsi.secretRef.name: Required value", NULL },
		{ "v1 PersistentVolume", UNNAMED_SECRET("1"), UNNAMED_SECRET("2"), "", NULL },
		{ "v1 PersistentVolume", UNNAMED_SECRET("1"), UNNAMED_SECRET("0"),
		  "[spec.capacity[storage]: Invalid value: \"0\": must be greater than zero, "
		  "spec.iscsi.secretRef.name: Required value]",
		  NULL },
		{ "storage.k8s.io/v1 VolumeAttachment", "{status: {attachError: {errorCode: -1}}}",
		  "{status: {attached: true, attachError: {errorCode: -1}}}", "", "status" },
		{ "storage.k8s.io/v1 VolumeAttachment", "{status: {attachError: {errorCode: -1}}}",
		  "{status: {attachError: {errorCode: -2}}}",
		  "status.attachError.errorCode: Invalid value: -2: must be greater than or equal "
		  "to 0",
		  "status" },
	};

	STRATEGY_CHECK_ALL(rows);
}

TEST(strategy_corners, conditions_of_one_type_keep_their_own_generations)
{
	static const struct strategy_case c = {
		"v1 Pod",
		"{status: {conditions: [{type: a, observedGeneration: 1}, {type: a, "
		"observedGeneration: 2}]}}",
		"{status: {conditions: [{type: a}, {type: a}, {type: a}]}}", "", "status"
	};
	scoped_arena a = { 0 };

	CHECK_STR(strategy_prepared(&a, &c, "status.conditions"),
		  "[{\"type\":\"a\",\"observedGeneration\":1},{\"type\":\"a\","
		  "\"observedGeneration\":2},{\"type\":\"a\"}]");
}

#define ALLOCATED "allocation: {devices: {results: [{driver: a.test, pool: a, device: a}]}}"

TEST(strategy_corners, seldom_used_fields_are_checked)
{
	static const struct strategy_case rows[] = {
		{ "v1 Pod",
		  "{status: {containerStatuses: [{name: unknown, state: {terminated: {}}}]}}",
		  "{status: {containerStatuses: [{name: unknown}]}}",
		  "status.containerStatuses[0].state: Forbidden: may not be transitioned to "
		  "non-terminated state",
		  "status" },
		{ "certificates.k8s.io/v1 CertificateSigningRequest", "{}",
		  "{status: {conditions: [{type: a, status: 'True'}, {type: a}]}}",
		  "[status.conditions[1].status: Required value, status.conditions[1].type: "
		  "Duplicate value: \"a\"]",
		  "status" },
		{ "resource.k8s.io/v1 ResourceClaim", "{status: {" ALLOCATED "}}",
		  "{status: {" ALLOCATED ", devices: [{driver: a.test, pool: a, device: a, "
		  "networkData: {ips: [192.0.2.1/24, a]}}]}}",
		  "status.devices[0].networkData.ips[1]: Invalid value: \"a\": must be an address "
		  "with the length of its prefix, such as 192.0.2.1/24",
		  "status" },
		{ "resource.k8s.io/v1 ResourceClaim", "{status: {" ALLOCATED "}}",
		  "{status: {" ALLOCATED ", devices: [{driver: a.test, pool: a, device: a, "
		  "networkData: {ips: ['2001:db8::1/64', '2001:DB8::2/64']}}]}}",
		  "status.devices[0].networkData.ips[1]: Invalid value: \"2001:DB8::2/64\": must "
		  "be in canonical form (\"2001:db8::2/64\")",
		  "status" },
		{ "storage.k8s.io/v1 VolumeAttachment", NULL,
		  "{spec: {attacher: a, nodeName: a, source: {inlineVolumeSpec: {accessModes: "
		  "[ReadWriteOnce], csi: {driver: a, volumeHandle: a}, nodeAffinity: {}}}}}",
		  "spec.source.inlineVolumeSpec.nodeAffinity: Forbidden: may not be specified in "
		  "the context of inline volumes",
		  NULL },
		{ "events.k8s.io/v1 Event", NULL,
		  "{eventTime: '2020-01-01T00:00:00.000000Z', type: Normal, action: a, reason: a, "
		  "reportingController: a, reportingInstance: a, regarding: {namespace: d}, "
		  "deprecatedSource: {host: ''}}",
		  "", NULL },
		{ "events.k8s.io/v1 Event", "{regarding: {namespace: d}}",
		  "{regarding: {namespace: d}, series: {}}",
		  "[series.count: Invalid value: \"\": should be at least 2, "
		  "series.lastObservedTime: Required value]",
		  NULL },
		{ "resource.k8s.io/v1 ResourceClaim", "{spec: {" DEVICE "}}",
		  "{spec: {" DEVICE
		  "}, status: {allocation: {devices: {results: [{request: r, driver: a.test, pool: "
		  "a, device: a, tolerations: [{operator: Exists, value: a}]}]}}}}",
		  "", "status" },
		{ "networking.k8s.io/v1 IPAddress", NULL,
		  "{metadata: {name: 192.0.2.1, generateName: a}, spec: {parentRef: {resource: a, "
		  "name: a}}}",
		  "metadata.generateName: Invalid value: \"a\": must be a valid IP address, (e.g. "
		  "10.9.8.7 or 2001:db8::ffff)",
		  NULL },
	};

	STRATEGY_CHECK_ALL(rows);
}
