/* SPDX-License-Identifier: Apache-2.0 */
/* Kinds for drivers, devices and the API server: storage, resource claims, flow control,
 * APIServices. */
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"

#define SUBDOMAIN                                                                                  \
	"a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' "  \
	"or '.', and must start and end with an alphanumeric character (e.g. 'example.com', "      \
	"regex used for validation is "                                                            \
	"'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"

TEST(strategy_cluster, csi_objects_are_validated)
{
	static const struct strategy_case cases[] = {
		{ "storage.k8s.io/v1 CSIDriver", NULL, "{spec: {}}", "", NULL },
		{ "storage.k8s.io/v1 CSIDriver", NULL,
		  "{spec: {fsGroupPolicy: Odd, volumeLifecycleModes: [Odd], tokenRequests: "
		  "[{audience: a, expirationSeconds: 1}, {audience: a}]}}",
		  "[spec.fsGroupPolicy: Unsupported value: \"Odd\": supported values: \"File\", "
		  "\"None\", \"ReadWriteOnceWithFSType\", spec.tokenRequests[0].expirationSeconds: "
		  "Invalid value: 1: may not specify a duration less than 10 minutes, "
		  "spec.tokenRequests[1].audience: Duplicate value: \"a\", "
		  "spec.volumeLifecycleModes: Unsupported value: \"Odd\": supported values: "
		  "\"Persistent\", \"Ephemeral\"]",
		  NULL },
		{ "storage.k8s.io/v1 CSIDriver", "{spec: {}}", "{spec: {attachRequired: false}}",
		  "spec.attachedRequired: Invalid value: false: field is immutable", NULL },
		{ "storage.k8s.io/v1 CSIDriver", "{spec: {}}", "{spec: {podInfoOnMount: true}}", "",
		  NULL },
		{ "storage.k8s.io/v1 CSINode", NULL, "{spec: {drivers: []}}", "", NULL },
		{ "storage.k8s.io/v1 CSINode", NULL,
		  "{spec: {drivers: [{name: a.b, nodeID: \"\"}, {name: a.b, nodeID: id, "
		  "allocatable: "
		  "{count: -1}}]}}",
		  "[spec.drivers[0].nodeID: Required value, spec.drivers[1].allocatable.count: "
		  "Invalid value: -1: must be greater than or equal to 0, spec.drivers[1].name: "
		  "Duplicate value: \"a.b\"]",
		  NULL },
		{ "storage.k8s.io/v1 CSINode", "{spec: {drivers: [{name: a.b, nodeID: id}]}}",
		  "{spec: {drivers: [{name: a.b, nodeID: id, allocatable: {count: 3}}]}}", "",
		  NULL },
		{ "storage.k8s.io/v1 CSIStorageCapacity", NULL,
		  "{storageClassName: A, capacity: -1}",
		  "[storageClassName: Invalid value: \"A\": " SUBDOMAIN
		  ", capacity: Invalid value: \"-1\": must be greater than or equal to 0]",
		  NULL },
		{ "storage.k8s.io/v1 CSIStorageCapacity", "{storageClassName: a}",
		  "{storageClassName: b}",
		  "storageClassName: Invalid value: \"b\": field is immutable", NULL },
		{ "storage.k8s.io/v1 VolumeAttachment", NULL, "{spec: {nodeName: node}}",
		  "[spec.attacher: Required value, spec.source: Required value: must specify "
		  "exactly "
		  "one of inlineVolumeSpec and persistentVolumeName, spec.attacher: Invalid value: "
		  "\"\": " SUBDOMAIN "]",
		  NULL },
		{ "storage.k8s.io/v1 VolumeAttachment", NULL,
		  "{spec: {nodeName: node, attacher: a, source: {inlineVolumeSpec: {capacity: "
		  "{storage: 1}, persistentVolumeReclaimPolicy: Delete, storageClassName: s, "
		  "volumeMode: Block, nfs: {server: s, path: /}}}}}",
		  "[spec.source.inlineVolumeSpec.capacity: Forbidden: may not be specified in the "
		  "context of inline volumes, spec.source.inlineVolumeSpec.csi: Required value: "
		  "has "
		  "to be specified in the context of inline volumes, "
		  "spec.source.inlineVolumeSpec.accessModes: Required value, "
		  "spec.source.inlineVolumeSpec.persistentVolumeReclaimPolicy: Forbidden: may only "
		  "be Retain in the context of inline volumes, "
		  "spec.source.inlineVolumeSpec.storageClassName: Forbidden: may not be specified "
		  "in the context of inline volumes, spec.source.inlineVolumeSpec.volumeMode: "
		  "Forbidden: may not specify volumeMode other than Filesystem in the context of "
		  "inline volumes]",
		  NULL },
		{ "storage.k8s.io/v1 VolumeAttributesClass", NULL, "{driverName: d}",
		  "parameters: Required value: must contain at least one key/value pair", NULL },
		{ "storage.k8s.io/v1 VolumeAttributesClass", "{driverName: d, parameters: {a: b}}",
		  "{driverName: e, parameters: {a: c}}",
		  "[driverName: Forbidden: updates to driverName are forbidden., parameters: "
		  "Forbidden: updates to parameters are forbidden.]",
		  NULL },
	};

	STRATEGY_CHECK_ALL(cases);
}

#define CLAIM "resource.k8s.io/v1 ResourceClaim"
#define EXACTLY(of)                                                                                \
	"{spec: {devices: {requests: [{name: r, exactly: {deviceClassName: c" of "}}]}}}"

TEST(strategy_cluster, device_claims_are_validated)
{
	static const struct strategy_case cases[] = {
		{ CLAIM, NULL, "{spec: {devices: {}}}", "", NULL },
		{ CLAIM, NULL, EXACTLY(""), "", NULL },
		{ CLAIM, NULL,
		  EXACTLY(", selectors: [{cel: {expression: "
			  "\"device.attributes['gpu.example.com'].model == 'x' && "
			  "device.capacity['gpu.example.com'].memory.compareTo(quantity('1Gi')) >= "
			  "0\"}}]"),
		  "", NULL },
		{ CLAIM, NULL, EXACTLY(", selectors: [{cel: {expression: device.driver}}, {}]"),
		  "[spec.devices.requests[0].exactly.selectors[0].cel.expression: Invalid value: "
		  "\"device.driver\": must evaluate to bool or the unknown type, not string, "
		  "spec.devices.requests[0].exactly.selectors[1].cel: Required value]",
		  NULL },
		{ CLAIM, NULL, EXACTLY(", allocationMode: All, count: 2"),
		  "spec.devices.requests[0].exactly.count: Invalid value: 2: must not be specified "
		  "when allocationMode is 'All'",
		  NULL },
		{ CLAIM, NULL,
		  "{spec: {devices: {requests: [{name: r}, {name: r, firstAvailable: [{name: "
		  "s}]}], "
		  "constraints: [{requests: [r, r/s, x], matchAttribute: a}, {}], config: [{}]}}}",
		  "[spec.devices.requests[0]: Required value: exactly one of `exactly` or "
		  "`firstAvailable` is required, "
		  "spec.devices.requests[1].firstAvailable[0].deviceClassName: Required value, "
		  "spec.devices.requests[1]: Duplicate value: \"r\", "
		  "spec.devices.constraints[0].requests[1]: Invalid value: \"r/s\": must be the "
		  "name of a request in the claim or the name of a request and a subrequest "
		  "separated by '/', spec.devices.constraints[0].requests[2]: Invalid value: "
		  "\"x\": must be the name of a request in the claim or the name of a request and "
		  "a "
		  "subrequest separated by '/', spec.devices.constraints[0].matchAttribute: "
		  "Invalid "
		  "value: \"a\": a fully qualified name must be a domain and a name separated by a "
		  "slash, spec.devices.constraints[1]: Required value: exactly one of "
		  "\"matchAttribute\" or \"distinctAttribute\" is required, but multiple fields "
		  "are "
		  "set, spec.devices.config[0].opaque: Required value]",
		  NULL },
		{ "resource.k8s.io/v1 ResourceClaimTemplate", NULL,
		  "{spec: {metadata: {name: x}, spec: {devices: {requests: [{name: r, exactly: "
		  "{deviceClassName: c}}]}}}}",
		  "spec.metadata.name: Forbidden: cannot be set", NULL },
		{ "resource.k8s.io/v1 DeviceClass", NULL,
		  "{spec: {selectors: [{cel: {expression: \"device.driver == 'd'\"}}], config: "
		  "[{opaque: {driver: d, parameters: {a: b}}}, {opaque: {driver: d, parameters: "
		  "3}}], "
		  "extendedResourceName: cpu}}",
		  "[spec.config[1].opaque.parameters: Invalid value: \"<value omitted>\": must be "
		  "a "
		  "valid JSON object, spec.extendedResourceName: Invalid value: \"cpu\": must be a "
		  "valid extended resource name]",
		  NULL },
	};

	STRATEGY_CHECK_ALL(cases);
}

#define SLICE "resource.k8s.io/v1 ResourceSlice"
#define OF(more)                                                                                   \
	"{spec: {driver: d, pool: {name: p, generation: 1, resourceSliceCount: 1}, " more "}}"

TEST(strategy_cluster, resource_slices_are_validated)
{
	static const struct strategy_case cases[] = {
		{ SLICE, NULL, OF("nodeName: n1, devices: [{name: a}]"), "", NULL },
		{ SLICE, NULL, OF("nodeName: n1, allNodes: true"),
		  "spec: Invalid value: \"{`nodeName`, `allNodes`}\": exactly one of `nodeName`, "
		  "`nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required, but multiple "
		  "fields are set",
		  NULL },
		{ SLICE, NULL, OF("perDeviceNodeSelection: true, devices: [{name: a}]"),
		  "spec.devices[0]: Required value: exactly one of `nodeName`, `nodeSelector`, or "
		  "`allNodes` is required when `perDeviceNodeSelection` is set to true in the "
		  "ResourceSlice spec",
		  NULL },
		{ SLICE, NULL,
		  "{spec: {driver: d, pool: {name: a//b, generation: -1}, nodeName: n1}}",
		  "[spec.pool.name: Invalid value: \"\": a lowercase RFC 1123 subdomain must "
		  "consist of lower case alphanumeric characters, '-' or '.', and must start and "
		  "end with an alphanumeric character (e.g. 'example.com', regex used for "
		  "validation is "
		  "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), "
		  "spec.pool.resourceSliceCount: Invalid value: 0: must be greater than zero, "
		  "spec.pool.generation: Invalid value: -1: must be greater than or equal to zero]",
		  NULL },
		{ SLICE, OF("nodeName: n1"), OF("nodeName: m"),
		  "spec.nodeName: Invalid value: \"m\": field is immutable", NULL },
		{ SLICE, NULL,
		  OF("nodeName: n1, devices: [{name: a, attributes: {v: {version: "
		     "1.0.0-a.1+b.01}, d/w: {version: 1.0.0-01}, x: {int: 1, string: s}}}]"),
		  "[spec.devices[0].attributes[d/w].version: Invalid value: \"1.0.0-01\": must be "
		  "a "
		  "string compatible with semver.org spec 2.0.0, spec.devices[0].attributes[x]: "
		  "Invalid value: "
		  "{\"IntValue\":1,\"BoolValue\":null,\"StringValue\":\"s\",\"VersionValue\":"
		  "null}: exactly one value must be specified]",
		  NULL },
		{ SLICE, NULL,
		  OF("nodeName: n1, devices: [{name: a, bindingConditions: [c], taints: [{key: "
		     "k}], "
		     "consumesCounters: [{counterSet: s}]}]"),
		  "[spec.devices[0].taints[0].effect: Required value, "
		  "spec.devices[0].consumesCounters[0].counters: Required value, "
		  "spec.devices[0].bindingFailureConditions: Invalid value: null: "
		  "bindingFailureConditions are required to use bindingConditions]",
		  NULL },
	};

	STRATEGY_CHECK_ALL(cases);
}

#define SHARED(policy)                                                                             \
	OF("nodeName: n1, devices: [{name: a, allowMultipleAllocations: true, capacity: {m: "      \
	   "{value: \"4\", requestPolicy: " policy "}}}]")
#define POLICY "spec.devices[0].capacity[m].requestPolicy"

TEST(strategy_cluster, default_of_a_capacity_policy_must_be_valid)
{
	static const struct strategy_case cases[] = {
		{ SLICE, NULL, SHARED("{default: \"2\", validValues: [\"1\", \"2\"]}"), "", NULL },
		{ SLICE, NULL, SHARED("{default: \"3\", validRange: {min: \"1\", step: \"2\"}}"),
		  "", NULL },
		{ SLICE, NULL, SHARED("{default: \"3\", validValues: [\"2\", \"1\", \"8\"]}"),
		  "[" POLICY ".validValues[1]: Invalid value: \"1\": values must be sorted in "
		  "ascending order, " POLICY ".validValues[2]: Invalid value: \"8\": option is "
		  "larger than capacity value: 4, " POLICY ".validValues: Invalid value: \"3\": "
		  "default value is not valid according to the requestPolicy]",
		  NULL },
		{ SLICE, NULL,
		  SHARED("{default: \"0\", validRange: {min: \"1\", max: \"4\", step: \"2\"}}"),
		  "[" POLICY ".validRange.default: Invalid value: \"0\": default is less than min: "
		  "1, " POLICY ".validRange.step: Invalid value: \"0\": value is not a multiple of "
		  "a given step (2) from (1), " POLICY ".validRange.step: Invalid value: \"4\": "
		  "value is not a multiple of a given step (2) from (1)]",
		  NULL },
		{ SLICE, NULL, SHARED("{default: 250m, validValues: [250m, 500m, \"1\"]}"), "",
		  NULL },
		{ SLICE, NULL, SHARED("{default: 500m, validValues: [500m, \"0.5\"]}"),
		  POLICY ".validValues[1]: Duplicate value: \"500m\"", NULL },
		{ SLICE, NULL, SHARED("{default: 700m, validRange: {min: 100m, step: 200m}}"), "",
		  NULL },
		{ SLICE, NULL, SHARED("{default: 600m, validRange: {min: 100m, step: 200m}}"),
		  POLICY ".validRange.step: Invalid value: \"600m\": value is not a multiple of a "
			 "given step (200m) from (100m)",
		  NULL },
		{ SLICE, NULL, SHARED("{default: \"1\", validRange: {min: \"1\", step: \"0\"}}"),
		  POLICY ".validRange.step: Invalid value: \"0\": must be greater than zero",
		  NULL },
	};

	STRATEGY_CHECK_ALL(cases);
}

#define REQUESTED "spec: {devices: {requests: [{name: r, exactly: {deviceClassName: c}}]}}"
#define GIVEN(device)                                                                              \
	"allocation: {devices: {results: [{request: r, driver: d, pool: p, device: " device "}]}}"

TEST(strategy_cluster, device_allocations_are_immutable)
{
	static const struct strategy_case cases[] = {
		{ CLAIM, "{" REQUESTED "}",
		  "{" REQUESTED
		  ", status: {" GIVEN("x") ", reservedFor: [{resource: pods, name: p, "
					   "uid: u}], devices: [{driver: d, pool: p, "
					   "device: x}]}}",
		  "", "status" },
		{ CLAIM, "{" REQUESTED "}",
		  "{" REQUESTED ", status: {reservedFor: [{resource: pods, name: p, uid: u}]}}",
		  "status.reservedFor: Forbidden: may not be specified when `allocated` is not set",
		  "status" },
		{ CLAIM, "{" REQUESTED "}",
		  "{" REQUESTED ", status: {" GIVEN("x") ", devices: [{driver: d, pool: p, device: "
							 "z}]}}",
		  "status.devices[0]: Invalid value: \"d/p/z\": must be an allocated device in the "
		  "claim",
		  "status" },
		{ CLAIM, "{" REQUESTED "}",
		  "{" REQUESTED
		  ", status: {allocation: {devices: {results: [{request: q, driver: d, "
		  "pool: p, device: x}], config: [{source: Odd}]}}}}",
		  "[status.allocation.devices.results[0].request: Invalid value: \"q\": must be "
		  "the name of a request in the claim or the name of a request and a subrequest "
		  "separated by '/', status.allocation.devices.config[0].source: Unsupported "
		  "value: \"Odd\": supported values: \"FromClaim\", \"FromClass\", "
		  "status.allocation.devices.config[0].opaque: Required value]",
		  "status" },
		{ CLAIM, "{" REQUESTED ", status: {" GIVEN("x") "}}", "{" REQUESTED ", status: {}}",
		  "", "status" },
	};

	STRATEGY_CHECK_ALL(cases);
}

#define SCHEMA "flowcontrol.apiserver.k8s.io/v1 FlowSchema"
#define LEVEL  "flowcontrol.apiserver.k8s.io/v1 PriorityLevelConfiguration"

TEST(strategy_cluster, flow_schemas_and_priority_levels_are_validated)
{
	static const struct strategy_case cases[] = {
		{ SCHEMA, NULL,
		  "{spec: {priorityLevelConfiguration: {name: x}, rules: [{subjects: [{kind: User, "
		  "user: {name: u}}], nonResourceRules: [{verbs: [\"*\"], nonResourceURLs: "
		  "[/a/*]}]}]}}",
		  "", NULL },
		{ SCHEMA, NULL, "{spec: {matchingPrecedence: 1}}",
		  "[spec.matchingPrecedence: Invalid value: 1: only the schema named 'exempt' may "
		  "have matchingPrecedence 1, spec.priorityLevelConfiguration.name: Required "
		  "value: "
		  "must reference a priority level]",
		  NULL },
		{ SCHEMA, NULL,
		  "{spec: {matchingPrecedence: 10001, distinguisherMethod: {type: Odd}, "
		  "priorityLevelConfiguration: {name: x}, rules: [{subjects: [{kind: Odd}, {kind: "
		  "Group, user: {name: u}}, {kind: ServiceAccount, serviceAccount: {name: "
		  "\"*\"}}]}, "
		  "{subjects: [{kind: Group, group: {name: g}}], resourceRules: [{verbs: [fly], "
		  "apiGroups: [\"*\", a], resources: []}], nonResourceRules: [{verbs: [get], "
		  "nonResourceURLs: [a, /a//b, /a*]}]}]}}",
		  "[spec.matchingPrecedence: Invalid value: 10001: must not be greater than 10000, "
		  "spec.distinguisherMethod.type: Unsupported value: {\"Type\":\"Odd\"}: supported "
		  "values: \"ByNamespace\", \"ByUser\", spec.rules[0].subjects[0].kind: "
		  "Unsupported "
		  "value: \"Odd\": supported values: \"Group\", \"ServiceAccount\", \"User\", "
		  "spec.rules[0].subjects[1].group: Required value: group is required when subject "
		  "kind is 'Group', spec.rules[0].subjects[1].user: Forbidden: user is forbidden "
		  "when subject kind is not 'User', "
		  "spec.rules[0].subjects[2].serviceAccount.namespace: Required value: must "
		  "specify "
		  "namespace for service account, spec.rules[0]: Required value: at least one of "
		  "resourceRules and nonResourceRules has to be non-empty, "
		  "spec.rules[1].resourceRules[0].verbs: Unsupported value: [\"fly\"]: supported "
		  "values: \"create\", \"delete\", \"deletecollection\", \"get\", \"list\", "
		  "\"patch\", \"proxy\", \"update\", \"watch\", "
		  "spec.rules[1].resourceRules[0].apiGroups: Invalid value: [\"*\",\"a\"]: if '*' "
		  "is "
		  "present, must not specify other api groups, "
		  "spec.rules[1].resourceRules[0].resources: Required value: resource rules must "
		  "supply at least one resource, spec.rules[1].resourceRules[0].namespaces: "
		  "Required value: resource rules that are not cluster scoped must supply at least "
		  "one namespace, spec.rules[1].nonResourceRules[0].nonResourceURLs[0]: Invalid "
		  "value: \"a\": must start with slash, "
		  "spec.rules[1].nonResourceRules[0].nonResourceURLs[1]: Invalid value: \"/a//b\": "
		  "must not contain double slash, "
		  "spec.rules[1].nonResourceRules[0].nonResourceURLs[2]: Invalid value: \"/a*\": "
		  "wildcard can only do suffix matching]",
		  NULL },
		{ LEVEL, NULL,
		  "{spec: {type: Limited, limited: {limitResponse: {type: Queue, queuing: {}}}}}",
		  "", NULL },
		{ SCHEMA,
		  "{metadata: {name: catch-all}, spec: {priorityLevelConfiguration: {name: x}}}",
		  "{metadata: {name: catch-all}, spec: {priorityLevelConfiguration: {name: "
		  "other}}}",
		  "spec: Invalid value: "
		  "{\"PriorityLevelConfiguration\":{\"Name\":\"other\"},\"MatchingPrecedence\":"
		  "1000,"
		  "\"DistinguisherMethod\":null,\"Rules\":null}: spec of 'catch-all' must equal "
		  "the "
		  "fixed value",
		  NULL },
		{ LEVEL, "{metadata: {name: exempt}, spec: {type: Exempt}}",
		  "{metadata: {name: exempt}, spec: {type: Exempt, exempt: {lendablePercent: 5}}}",
		  "", NULL },
		{ LEVEL, NULL, "{spec: {type: Exempt}}",
		  "spec.type: Invalid value: \"Exempt\": must be 'Exempt' if and only if `name` is "
		  "'exempt'",
		  NULL },
		{ LEVEL, NULL,
		  "{spec: {type: Limited, limited: {nominalConcurrencyShares: -1, lendablePercent: "
		  "101, limitResponse: {type: Queue, queuing: {queues: 1000000, handSize: 8}}}}}",
		  "[spec.limited.nominalConcurrencyShares: Invalid value: -1: must be a "
		  "non-negative integer, spec.limited.limitResponse.queuing.handSize: Invalid "
		  "value: "
		  "8: required entropy bits of deckSize 1000000 and handSize 8 should not be "
		  "greater "
		  "than 60, spec.limited.lendablePercent: Invalid value: 101: must be between 0 "
		  "and "
		  "100, inclusive]",
		  NULL },
	};

	STRATEGY_CHECK_ALL(cases);
}

TEST(strategy_cluster, name_of_an_api_service_is_version_and_group)
{
	static const char gvk[] = "apiregistration.k8s.io/v1 APIService";
	const struct strategy_case cases[] = {
		{ gvk, NULL,
		  "{metadata: {name: v1.g.io}, spec: {group: g.io, version: v1, "
		  "groupPriorityMinimum: 100, versionPriority: 10}}",
		  "", NULL },
		{ gvk, NULL, "{spec: {group: g.io, version: v1, service: {name: s}}}",
		  "[metadata.name: Invalid value: \"a\": must be `spec.version+\".\"+spec.group`: "
		  "\"v1.g.io\", spec.groupPriorityMinimum: Invalid value: 0: must be positive and "
		  "less than 20000, spec.versionPriority: Invalid value: 0: must be positive and "
		  "less than 1000, spec.service.namespace: Required value]",
		  NULL },
	};

	STRATEGY_CHECK_ALL(cases);
}

TEST(strategy_cluster, signers_set_the_certificate_once_and_cannot_approve)
{
	static const char gvk[] = "certificates.k8s.io/v1 CertificateSigningRequest";
	static const char approved[] =
		"{spec: {request: YQ==, signerName: a.b/c, usages: [client auth]}, status: "
		"{certificate: YQ==, conditions: [{type: Approved, status: 'True'}]}}";
	const struct strategy_case cases[] = {
		{ gvk, approved,
		  "{status: {certificate: YQ==, conditions: [{type: Failed, status: 'True'}, "
		  "{type: "
		  "Approved, status: 'False'}]}}",
		  "", "status" },
		{ gvk, approved,
		  "{status: {certificate: Yg==, conditions: [{type: Approved, status: 'True'}]}}",
		  "[status.certificate: Invalid value: \"<certificate data>\": must contain at "
		  "least one CERTIFICATE PEM block, status.certificate: Forbidden: updates may not "
		  "modify existing certificate content]",
		  "status" },
		{ gvk, approved,
		  "{status: {certificate: YQ==, conditions: [{type: Denied, status: 'True'}]}}",
		  "[status.conditions: Forbidden: updates may not remove a condition of type "
		  "\"Approved\", status.conditions: Forbidden: updates may not add a condition of "
		  "type \"Denied\"]",
		  "status" },
	};

	STRATEGY_CHECK_ALL(cases);
}
