/* SPDX-License-Identifier: Apache-2.0 */
/* CDI files, lost plugins, and what pods ask for. [fields: unchecked] */
#include "agent/pod/cdi/cdi.h"
#include "agent/pod/devices/devices_impl.h"
#include "agent/pod/devices/requests.h"
#include "agent/pod/admit.h"
#include "agent/pod/pods_impl.h"
#include "agent/runtime/oci_grant.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "base/os/file.h"
#include "tests/lib/test.h"

static struct value *parse_yaml(struct arena *a, const char *text)
{
	struct value *v = ARENA_NEW(a, struct value);

	CHECK_OK(yaml_parse(a, BYTES_STR(text), v));
	json_numbers(v);
	return v;
}

static void check_value(struct arena *a, const struct value *got, const char *want)
{
	scoped_buf text = { 0 };

	json_write(&text, got);
	if (!value_equal(a, got, parse_yaml(a, want)))
		CHECK_STR(arena_text(a, buf_bytes(&text)), want);
}

/* Takes e. */
static void check_message(struct err *e, const char *part)
{
	if (e == NULL || part[0] == '\0' || strstr(e->message, part) == NULL)
		CHECK_STR(e != NULL ? e->message : "", part);
	err_free(e);
}

#define SPEC(edits)                                                                                \
	"cdiVersion: 1.1.0\r\nkind: a.io/b\r\ndevices: [{name: 0, containerEdits: {" edits "}}]"   \
	"\r\n"

static void write_spec(struct arena *a, const char *dir, const char *name, const char *text)
{
	CHECK_OK(dir_make(arena_printf(a, "%s/%s", test_dir(), dir), 0700));
	CHECK_OK(file_write(arena_printf(a, "%s/%s/%s", test_dir(), dir, name), BYTES_STR(text),
			    0600));
}

static struct err *resolve_device(struct arena *a, const char *runtime, struct value *ret)
{
	const char *dirs[] = { arena_printf(a, "%s/etc", test_dir()),
			       arena_printf(a, "%s/run", test_dir()) };

	return cdi_resolve(a, &(struct cdi_host){ dirs, 2, runtime },
			   parse_yaml(a, "[a.io/b=0, a.io/b=0]"), ret);
}

TEST(devices, cdi_errors_name_their_cause)
{
	static const char *const rows[][2] = {
		{ "\xef\xbb\xbf" SPEC("ENV: [A=1], hooks: null"), "" },
		{ SPEC("env: [A]"),
		  "x.yaml: devices[0]: containerEdits: env[0]: unsupported value" },
		{ SPEC("hooks: [{hookName: poststop, path: /x, args: [x, true]}]"), "" },
		{ SPEC("netDevices: [{hostInterfaceName: a, name: b}, {hostInterfaceName: a, name: "
		       "c}]"),
		  "the same hostInterfaceName" },
		{ SPEC("netDevices: [{hostInterfaceName: a, name: b}, {hostInterfaceName: c, name: "
		       "b}]"),
		  "the same name" },
		{ SPEC("env: A=1"), "must be a list" },
		{ SPEC("env: [A=1], Env: []"), "env is given twice" },
		{ SPEC("sysctls: []"), "unknown field \"sysctls\"" },
		{ SPEC("hooks: [{hookName: soon, path: /x}]"), "unsupported value \"soon\"" },
		{ SPEC("mounts: [{hostPath: /x}]"), "containerPath is missing" },
		{ SPEC("additionalGids: [-1]"), "must be a number" },
		{ SPEC("intelRdt: {closID: ../x}"), "closID: unsupported" },
		{ SPEC("deviceNodes: [{path: /dev/absent}]"), "cannot find /dev/absent" },
		{ SPEC("deviceNodes: [{path: /dev}]"), "/dev is not a device" },
		{ SPEC("deviceNodes: [{path: /dev/null, type: b}]"), "has the type c, not b" },
		{ SPEC("netDevices: [{hostInterfaceName: a, name: b}]"), "needs a newer runtime" },
		{ "{\"cdiVersion\": \"2.0.0\"}", "unsupported value \"2.0.0\"" },
		{ "", "unresolvable CDI device a.io/b=0" },
	};
	scoped_arena a = { 0 };
	struct value edits;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		write_spec(&a, "etc", "x.yaml", rows[i][0]);
		check_message(resolve_device(&a, "runc://1.1.5", &edits), rows[i][1]);
	}
}

TEST(devices, cdi_edits_need_a_runtime_that_knows_them)
{
	static const char *const rows[][3] = {
		{ SPEC("netDevices: [{hostInterfaceName: a, name: b}]"), "crun://1.21",
		  "crun://1.22" },
		{ SPEC("intelRdt: {schemata: [x]}"), "runc://1.3.4", "runc://1.4.0" },
		{ SPEC("intelRdt: {enableMonitoring: true}"), "crun://1.23.1", "crun://1.24" },
	};
	scoped_arena a = { 0 };
	struct value edits;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		write_spec(&a, "etc", "x.yaml", rows[i][0]);
		check_message(resolve_device(&a, rows[i][1], &edits), "needs a newer runtime");
		CHECK_OK(resolve_device(&a, rows[i][2], &edits));
	}
}

TEST(devices, cdi_prefers_the_later_directory)
{
	scoped_arena a = { 0 };
	struct value edits;

	write_spec(&a, "etc", "x.yaml", SPEC("env: [A=1]"));
	write_spec(&a, "etc", "y.yaml", SPEC("env: [A=2]"));
	check_message(resolve_device(&a, "", &edits), "it is in both");
	write_spec(&a, "run", "x.yaml", SPEC("env: [A=3]") "containerEdits: {env: [B=1]}");
	write_spec(&a, "run", "x.tmp", SPEC("env: [A=4]"));
	write_spec(&a, "run", "broken.json", "{");
	CHECK_OK(resolve_device(&a, "", &edits));
	check_value(&a, &edits, "[{env: [B=1]}, {env: [A=3]}]");
}

TEST(devices, cdi_edits_change_the_configuration)
{
	scoped_arena a = { 0 };
	struct oci_grant grant = { .cpus = "2-3", .exclusive_cpus = true };
	struct value *spec = parse_yaml(
		&a, "{process: {env: [A=0, AB=0], user: {uid: 7, gid: 8}},"
		    "mounts: [{destination: /m/below}, {destination: /m}, {destination: /mm}],"
		    "linux: {resources: {devices: [], cpu: {quota: 5}}}}");

	write_spec(&a, "etc", "x.yaml",
		   SPEC("env: [A=1], additionalGids: [0, 44, 44], intelRdt: {closID: c},"
			"deviceNodes: [{path: /dev/x, hostPath: /dev/null, permissions: r},"
			"{path: /dev/absent, type: b, major: 9, uid: 1, permissions: none}],"
			"mounts: [{hostPath: /h, containerPath: /m/, options: [bind]}],"
			"hooks: [{hookName: createContainer, path: /p, timeout: 3}],"
			"netDevices: [{hostInterfaceName: a, name: b}]"));
	CHECK_OK(resolve_device(&a, "runc://1.10.0", &grant.edits));
	oci_grant_apply(&a, &grant, spec);
	check_value(&a, spec,
		    "{process: {env: [AB=0, A=1], user: {uid: 7, gid: 8, additionalGids: [44]}},"
		    "mounts: [{destination: /mm}, {destination: /m, source: /h, options: [bind]},"
		    "{destination: /m/below}], hooks: {createContainer: [{path: /p, timeout: 3}]},"
		    "linux: {intelRdt: {closID: c}, netDevices: {a: {name: b}}, devices: ["
		    "{path: /dev/x, type: c, major: 1, minor: 3, fileMode: 438, uid: 7, gid: 8},"
		    "{path: /dev/absent, type: b, major: 9, uid: 1, gid: 8}],"
		    "resources: {cpu: {cpus: 2-3},"
		    "devices: [{allow: true, type: c, major: 1, minor: 3, access: r}]}}}");
}

static void count_call(void *data)
{
	(*(int *)data)++;
}

TEST(devices, capacity_is_withdrawn_five_minutes_after_the_plugin)
{
	struct world *w = world_new(test_seed());
	const uint64_t end_ms = world_now_ms(w) + 300000;
	int changes = 0, closed = 0;
	const struct devices_config config = { .loop = world_loop_new(w, "test"),
					       .dir = test_dir(),
					       .on_capacity = count_call,
					       .data = &changes };
	struct devices *d = devices_open(&config);
	struct resource *lost = resource_add(d, "a.io/b");
	Plugin__Device *card = &(Plugin__Device){ .id = (char *)"x", .health = (char *)"Healthy" };
	scoped_arena a = { 0 };
	const struct value *without = parse_yaml(&a, "status: {capacity: {a.io/b: '0'}}");

	lost->devices = &card;
	lost->count = 1;
	map_set(&lost->by_id, BYTES_STR(card->id), card);
	world_run_until(w, end_ms - 1000);
	devices_set_node(d, without);
	check_value(&a, devices_capacity(d, &a),
		    "{capacity: {a.io/b: '1'}, allocatable: {a.io/b: '0'}}");
	world_run_until(w, end_ms + 1000);
	CHECK_INT(changes, 1);

	/* The zero is reported until the Node shows it. */
	devices_set_node(d, parse_yaml(&a, "status: {capacity: {a.io/b: '1'}}"));
	check_value(&a, devices_capacity(d, &a),
		    "{capacity: {a.io/b: '0'}, allocatable: {a.io/b: '0'}}");
	devices_set_node(d, without);
	check_value(&a, devices_capacity(d, &a), "{}");
	devices_close(d, count_call, &closed);
	while (closed == 0)
		CHECK(world_step(w));
	world_free(w);
}

TEST(devices, only_a_running_pod_waits_longer_than_five_minutes_for_a_plugin)
{
	static const char *const uids[] = { "new", "running" };
	struct world *w = world_new(test_seed());
	const uint64_t end_ms = world_now_ms(w) + 300000;
	int changes = 0, closed = 0;
	const struct devices_config config = { .loop = world_loop_new(w, "test"),
					       .dir = test_dir(),
					       .on_capacity = count_call,
					       .data = &changes };
	struct devices *d = devices_open(&config);
	struct pods pods = { 0 };
	scoped_arena a = { 0 };

	devices_set_pods(d, &pods);
	resource_add(d, "a.io/b");
	for (size_t i = 0; i < ARRAY_SIZE(uids); i++) {
		const char *pod = arena_printf(&a,
					       "{metadata: {uid: %s}, spec: {containers: "
					       "[{name: c, resources: {limits: {a.io/b: '1'}}}]}}",
					       uids[i]);

		CHECK(!holder_acquire(d, parse_yaml(&a, pod), i == 1));
	}
	world_run_until(w, end_ms - 1000);
	CHECK(holder_find(d, BYTES_STR("new")) != NULL);
	world_run_until(w, end_ms + 1000);
	CHECK(holder_find(d, BYTES_STR("new")) == NULL);
	CHECK(holder_find(d, BYTES_STR("running")) != NULL);
	devices_set_pods(d, NULL);
	devices_close(d, count_call, &closed);
	while (closed == 0)
		CHECK(world_step(w));
	world_free(w);
}

TEST(devices, preferences_count_only_for_available_devices)
{
	scoped_arena a = { 0 };
	const struct value ids =
		requests_choose(&a, 3, parse_yaml(&a, "[c]"), parse_yaml(&a, "[taken, d, d, c]"),
				parse_yaml(&a, "[a, b, c, d]"));

	check_value(&a, &ids, "[c, d, a]");
}

TEST(devices, a_claim_must_be_the_pods)
{
	static const char *const rows[][3] = {
		{ "u", "allocation: {}, reservedFor: [{uid: v}, {uid: u}]", "" },
		{ "v", "allocation: {}, reservedFor: [{uid: u}]", "was not created for the pod" },
		{ "u", "allocation: {}, reservedFor: [{uid: v}]", "is not reserved for the pod" },
		{ "u", "", "p-g is not allocated" },
	};
	scoped_arena a = { 0 };
	const struct value *pod = parse_yaml(
		&a, "{metadata: {uid: u}, spec: {resourceClaims: [{name: g}, {name: late}]},"
		    "status: {resourceClaimStatuses: [{name: g, resourceClaimName: p-g}]}}");
	struct pod_claim wanted;

	check_message(requests_claim(&a, pod, 1, &wanted), "\"late\" is not created yet");
	CHECK_OK(requests_claim(&a, pod, 0, &wanted));
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *claim = arena_printf(&a,
						 "{metadata: {ownerReferences: [{uid: %s, "
						 "controller: true}]}, status: {%s}}",
						 rows[i][0], rows[i][1]);

		check_message(requests_check_claim(pod, &wanted, parse_yaml(&a, claim)),
			      rows[i][2]);
	}
}

TEST(devices, a_claim_provides_an_extended_resource)
{
	scoped_arena a = { 0 };
	struct value *pod = parse_yaml(
		&a,
		"{spec: {containers: [{name: c, resources: {requests: {a.io/b: '1'}}}, {name: d}]},"
		"status: {extendedResourceClaimStatus: {resourceClaimName: e, requestMappings:"
		" [{containerName: c, resourceName: a.io/b, requestName: r}]}}}");
	struct claim_use *uses;

	CHECK_INT(requests_claim_count(pod), 1);
	CHECK(requests_is_claimed(pod, requests_container(pod, 0), BYTES_STR("a.io/b")));
	CHECK_INT(requests_claim_uses(&a, pod, requests_container(pod, 1), &uses), 0);
	CHECK_INT(requests_claim_uses(&a, pod, requests_container(pod, 0), &uses), 1);
	CHECK_STR(uses->claim, "e");
	CHECK(claim_use_matches(uses, NULL));
	CHECK(claim_use_matches(uses, parse_yaml(&a, "[q, r/large]")));
	CHECK(!claim_use_matches(uses, parse_yaml(&a, "[r2]")));
	CHECK_INT(admit_request(pod, BYTES_STR("a.io/b")), 0);
	value_remove(pod, "status");
	CHECK_INT(admit_request(pod, BYTES_STR("a.io/b")), 1);
}
