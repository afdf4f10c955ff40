/* SPDX-License-Identifier: Apache-2.0 */
/* ObjectMeta and the small kinds of the core group: ConfigMap, Secret, Namespace, LimitRange,
 * ResourceQuota, Node, Event. */
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"

#define CM "v1 ConfigMap"
#define SUBDOMAIN_TEXT                                                                             \
	"a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' "  \
	"or '.', and must start and end with an "                                                  \
	"alphanumeric character (e.g. 'example.com', regex used for validation is "                \
	"'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"
#define LABEL_TEXT                                                                                 \
	"a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', "   \
	"and must start and end with an "                                                          \
	"alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is "     \
	"'[a-z0-9]([-a-z0-9]*[a-z0-9])?')"
#define NAME_TEXT                                                                                  \
	"must consist of alphanumeric characters, '-', '_' or '.', and must start and end with "   \
	"an alphanumeric character (e.g. "                                                         \
	"'MyName',  or 'my.name',  or '123-abc', regex used for validation is "                    \
	"'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"
#define FIXED "field is immutable when `immutable` is set"

static const struct strategy_case metas[] = {
	{ CM, NULL, "{}", "", NULL },
	{ CM, NULL, "{metadata: {name: Not_Valid}}",
	  "metadata.name: Invalid value: \"Not_Valid\": " SUBDOMAIN_TEXT, NULL },
	{ CM, NULL, "{metadata: {name: ''}}",
	  "metadata.name: Required value: name or generateName is required", NULL },
	{ CM, NULL, "{metadata: {generateName: Bad_, name: Bad_x}}",
	  "[metadata.generateName: Invalid value: \"Bad_\": " SUBDOMAIN_TEXT
	  ", metadata.name: Invalid value: \"Bad_x\": " SUBDOMAIN_TEXT "]",
	  NULL },
	{ CM, NULL, "{metadata: {generateName: a-, name: a-x}}", "", NULL },
	{ CM, NULL,
	  "{metadata: {labels: {ok: 'has space', 'a/b/c': x}, annotations: {'a b': c, "
	  "'UPPER.example.com/x': v}}}",
	  "[metadata.labels: Invalid value: \"a/b/c\": a valid label key " NAME_TEXT
	  " with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')"
	  ", metadata.labels: Invalid value: \"has space\": a valid label must be an empty string "
	  "or consist of alphanumeric characters, '-', '_' "
	  "or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or "
	  "'my_value',  or '12345', regex used for validation "
	  "is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"
	  ", metadata.annotations: Invalid value: \"a b\": name part " NAME_TEXT "]",
	  NULL },
	{ CM, NULL,
	  "{metadata: {ownerReferences: [{apiVersion: '', kind: '', name: '', uid: ''}]}}",
	  "[metadata.ownerReferences.apiVersion: Invalid value: \"\": version must not be empty"
	  ", metadata.ownerReferences.kind: Invalid value: \"\": must not be empty"
	  ", metadata.ownerReferences.name: Invalid value: \"\": must not be empty"
	  ", metadata.ownerReferences.uid: Invalid value: \"\": must not be empty]",
	  NULL },
	{ CM, NULL,
	  "{metadata: {ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: lone, uid: u1, "
	  "controller: true}, {apiVersion: v1, kind: "
	  "Secret, name: b, uid: u2, controller: true}]}}",
	  "metadata.ownerReferences: Invalid value: "
	  "[{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"name\":\"lone\",\"uid\":\"u1\","
	  "\"controller\":true},{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"name\":\"b\",\"uid\":"
	  "\"u2\",\"controller\":true}]: Only one "
	  "reference can have Controller set to true. Found \"true\" in references for "
	  "ConfigMap/lone and Secret/b",
	  NULL },
	{ CM, NULL, "{metadata: {finalizers: [nodomain, orphan, foregroundDeletion]}}",
	  "[metadata.finalizers: Invalid value: [\"nodomain\",\"orphan\",\"foregroundDeletion\"]: "
	  "finalizer orphan and foregroundDeletion cannot "
	  "be both set, metadata.finalizers[0]: Invalid value: \"nodomain\": name is neither a "
	  "standard finalizer name nor is it fully qualified]",
	  NULL },
	{ CM, NULL, "{data: {'bad/key': v, k: x}, binaryData: {k: eA==, '..x': eA==}}",
	  "[data[bad/key]: Invalid value: \"bad/key\": a valid config key must consist of "
	  "alphanumeric characters, '-', '_' or '.' (e.g. "
	  "'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is "
	  "'[-._a-zA-Z0-9]+')"
	  ", data[k]: Invalid value: \"k\": duplicate of key present in binaryData"
	  ", binaryData[..x]: Invalid value: \"..x\": must not start with '..']",
	  NULL },
	{ CM, "{immutable: true, data: {a: '1'}}", "{immutable: true, data: {a: '2'}}",
	  "data: Forbidden: " FIXED, NULL },
	{ CM, "{immutable: true, data: {a: '1'}}", "{data: {a: '1'}}",
	  "immutable: Forbidden: " FIXED, NULL },
	{ CM, "{immutable: true, data: {a: '1'}}",
	  "{metadata: {labels: {still: ok}}, immutable: true, data: {a: '1'}}", "", NULL },
};

TEST(strategy_meta, metadata_is_validated)
{
	STRATEGY_CHECK_ALL(metas);
}

static const struct strategy_case core[] = {
	{ "v1 Secret", NULL, "{type: kubernetes.io/tls, data: {tls.crt: eA==}}",
	  "data[tls.key]: Required value", NULL },
	{ "v1 Secret", NULL, "{type: kubernetes.io/basic-auth}",
	  "[data[username]: Required value, data[password]: Required value]", NULL },
	{ "v1 Secret", NULL, "{type: kubernetes.io/service-account-token}",
	  "metadata.annotations[kubernetes.io/service-account.name]: Required value", NULL },
	{ "v1 Secret", NULL,
	  "{type: kubernetes.io/dockerconfigjson, data: {.dockerconfigjson: e30=}}", "", NULL },
	{ "v1 Secret", "{type: a}", "{type: b}", "type: Invalid value: \"b\": field is immutable",
	  NULL },
	{ "v1 Namespace", NULL, "{}", "", NULL },
	{ "v1 Namespace", NULL, "{metadata: {name: Bad.Name}}",
	  "metadata.name: Invalid value: \"Bad.Name\": " LABEL_TEXT, NULL },
	{ "v1 Namespace", NULL, "{metadata: {name: a.b}}",
	  "metadata.name: Invalid value: \"a.b\": must not contain dots", NULL },
	{ "v1 Namespace", "{status: {phase: Active}}", "{status: {phase: Terminating}}",
	  "status.Phase: Invalid value: \"Terminating\": may only be 'Active' if "
	  "`deletionTimestamp` is empty",
	  "status" },
	{ "v1 LimitRange", NULL,
	  "{spec: {limits: [{type: Container, min: {cpu: '2'}, max: {cpu: '1'}}, {type: "
	  "Container}, {type: Pod, default: {cpu: "
	  "'1'}}]}}",
	  "[spec.limits[0].min[cpu]: Invalid value: \"2\": min value 2 is greater than max value 1"
	  ", spec.limits[0].defaultRequest[cpu]: Invalid value: \"1\": min value 2 is greater than "
	  "default request value 1"
	  ", spec.limits[0].default[cpu]: Invalid value: \"2\": min value 2 is greater than "
	  "default value 1"
	  ", spec.limits[1].type: Duplicate value: \"Container\""
	  ", spec.limits[2].default: Forbidden: may not be specified when `type` is 'Pod']",
	  NULL },
	{ "v1 LimitRange", NULL, "{spec: {limits: [{type: PersistentVolumeClaim}]}}",
	  "spec.limits[0].limits: Required value: either minimum or maximum storage value is "
	  "required, but neither was provided",
	  NULL },
	{ "v1 ResourceQuota", NULL, "{spec: {hard: {pods: '-1', odd: 1}}}",
	  "[spec.hard[odd]: Invalid value: \"odd\": must be a standard resource type or fully "
	  "qualified"
	  ", spec.hard[odd]: Invalid value: \"odd\": must be a standard resource for quota"
	  ", spec.hard[pods]: Invalid value: \"-1\": must be greater than or equal to 0]",
	  NULL },
	{ "v1 ResourceQuota", NULL, "{spec: {hard: {cpu: 1}, scopes: [BestEffort]}}",
	  "spec.scopes: Invalid value: [\"BestEffort\"]: unsupported scope applied to resource",
	  NULL },
	{ "v1 ResourceQuota", "{spec: {hard: {pods: 1}}}",
	  "{spec: {hard: {pods: 1}, scopes: [Terminating]}}",
	  "spec.scopes: Invalid value: [\"Terminating\"]: field is immutable", NULL },
	{ "v1 Node", NULL,
	  "{spec: {taints: [{key: a, effect: NoSchedule}, {key: a, effect: NoSchedule, value: b}, "
	  "{key: b, effect: Odd}]}}",
	  "[metadata.taints[1]: Duplicate value: "
	  "{\"Key\":\"a\",\"Value\":\"b\",\"Effect\":\"NoSchedule\",\"TimeAdded\":null}: taints "
	  "must be "
	  "unique by key and effect pair, metadata.taints[2].effect: Unsupported value: \"Odd\": "
	  "supported values: \"NoSchedule\", "
	  "\"PreferNoSchedule\", \"NoExecute\"]",
	  NULL },
	{ "v1 Node", "{spec: {podCIDRs: [10.0.0.0/24]}}", "{spec: {podCIDRs: [10.0.1.0/24]}}",
	  "spec.podCIDRs: Forbidden: node updates may not change podCIDR except from \"\" to valid",
	  NULL },
	{ "v1 Node", NULL, "{status: {capacity: {pods: '1.5'}, allocatable: {cpu: -1}}}",
	  "[status.capacity.pods: Invalid value: \"1500m\": must be an integer, "
	  "status.allocatable.cpu: Invalid value: \"-1\": must be greater "
	  "than or equal to 0]",
	  NULL },
	{ "v1 Event", NULL, "{involvedObject: {namespace: other}}",
	  "involvedObject.namespace: Invalid value: \"other\": does not match event.namespace",
	  NULL },
	{ "v1 Event", NULL, "{involvedObject: {namespace: d}}", "", NULL },
	{ "events.k8s.io/v1 Event", NULL,
	  "{regarding: {namespace: d}, eventTime: '2026-01-01T00:00:00.000000Z', type: Odd, "
	  "reportingController: c, "
	  "reportingInstance: i, action: a}",
	  "[reason: Required value, type: Invalid value: \"\": has invalid value: Odd]", NULL },
	{ "v1 ServiceAccount", NULL, "{}", "", NULL },
	{ "v1 Endpoints", NULL,
	  "{subsets: [{addresses: [{ip: 127.0.0.1}], ports: [{port: 1}, {port: 2, name: b}]}, {}]}",
	  "[subsets[0].addresses[0].ip: Invalid value: \"127.0.0.1\": may not be in the loopback "
	  "range (127.0.0.0/8, ::1/128)"
	  ", subsets[0].ports[0].name: Required value, subsets[1]: Required value: must specify "
	  "`addresses` or `notReadyAddresses`]",
	  NULL },
	{ "discovery.k8s.io/v1 EndpointSlice", NULL,
	  "{addressType: IPv4, endpoints: [{addresses: ['::1']}, {addresses: []}]}",
	  "[endpoints[0].addresses: Invalid value: \"::1\": must be an IPv4 address, "
	  "endpoints[0].addresses[0]: Invalid value: \"::1\": may not be "
	  "in the loopback range (127.0.0.0/8, ::1/128), endpoints[1].addresses: Required value: "
	  "must contain at least 1 address]",
	  NULL },
	{ "coordination.k8s.io/v1 Lease", NULL,
	  "{spec: {leaseDurationSeconds: 0, leaseTransitions: -1}}",
	  "[spec.leaseDurationSeconds: Invalid value: 0: must be greater than 0, "
	  "spec.leaseTransitions: Invalid value: -1: must be greater than or "
	  "equal to 0]",
	  NULL },
};

TEST(strategy_meta, kinds_of_the_core_group_are_validated)
{
	STRATEGY_CHECK_ALL(core);
}

TEST(strategy_meta, updates_validate_changes_of_metadata)
{
	static const struct strategy_case cases[] = {
		{ CM, "{metadata: {finalizers: [a/b], deletionTimestamp: '2026-01-01T00:00:00Z'}}",
		  "{metadata: {finalizers: [a/b, nodomain], deletionTimestamp: "
		  "'2026-01-01T00:00:00Z'}}",
		  "[metadata.finalizers: Forbidden: no new finalizers can be added if the object "
		  "is being deleted, found new finalizers "
		  "[]string{\"nodomain\"}, metadata.finalizers[1]: Invalid value: \"nodomain\": "
		  "name is neither a standard finalizer name nor is it "
		  "fully qualified]",
		  NULL },
		{ CM, "{}",
		  "{metadata: {deletionTimestamp: '2026-01-01T00:00:00Z', "
		  "deletionGracePeriodSeconds: 1}}",
		  "[metadata.deletionTimestamp: Invalid value: \"2026-01-01T00:00:00Z\": field is "
		  "immutable, metadata.deletionGracePeriodSeconds: Invalid value: 1: field is "
		  "immutable]",
		  NULL },
		{ "v1 Node", "{spec: {externalID: a}}", "{spec: {externalID: b}}",
		  "spec.externalID: Forbidden: may not be updated", NULL },
		{ CM, "{}", "{metadata: {labels: {'bad key': x}}}",
		  "metadata.labels: Invalid value: \"bad key\": name part " NAME_TEXT, NULL },
	};

	STRATEGY_CHECK_ALL(cases);
}

TEST(strategy_meta, new_objects_get_initial_values)
{
	static const struct {
		struct strategy_case c;
		const char *path;
	} cases[] = {
		{ { "v1 Namespace", NULL, "{}", "{\"finalizers\":[\"kubernetes\"]}", NULL },
		  "spec" },
		{ { "v1 Namespace", NULL, "{}", "{\"phase\":\"Active\"}", NULL }, "status" },
		{ { "v1 Secret", "{type: a/b}", "{type: ''}", "\"Opaque\"", NULL }, "type" },
		{ { "v1 PersistentVolumeClaim", NULL,
		    "{spec: {dataSource: {kind: PersistentVolumeClaim, name: x}}}",
		    "{\"kind\":\"PersistentVolumeClaim\",\"name\":\"x\"}", NULL },
		  "spec.dataSourceRef" },
		{ { "v1 PersistentVolumeClaim", NULL,
		    "{spec: {dataSource: {kind: X, name: x, apiGroup: a.b}}}",
		    "{\"volumeMode\":\"Filesystem\"}", NULL },
		  "spec" },
		{ { "v1 PersistentVolumeClaim", "{spec: {dataSource: {name: x}}}",
		    "{spec: {dataSource: {name: x}}}",
		    "{\"dataSource\":{\"name\":\"x\"},\"volumeMode\":\"Filesystem\"}", NULL },
		  "spec" },
		{ { "v1 LimitRange", NULL, "{metadata: {name: ''}}", "\"u\"", NULL },
		  "metadata.name" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(strategy_prepared(&a, &cases[i].c, cases[i].path), cases[i].c.want);
}
