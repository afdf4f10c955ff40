/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config.json: a complete one as text, a table of settings with the parts that they change, and
 * rejected settings.
 */
#include <sched.h>
#include <stdio.h>

#include "agent/runtime/oci_spec.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define ALL_CAPABILITIES (UINT64_C(0x1ffffffffff))

/* {"spec": POD, "container": CONTAINER} */
static struct err *spec_of(struct arena *a, const char *pod_spec, const char *container,
			   struct oci_spec_input *in, struct buf *out)
{
	static const char *const args[] = { "sleep", "10", NULL };
	static const char *const env[] = { "PATH=/bin", "A=b", NULL };
	struct value *pod = ARENA_NEW(a, struct value), *c = ARENA_NEW(a, struct value);
	char *text = arena_printf(a, "{\"spec\":%s}", pod_spec);
	struct value *list;

	CHECK_OK(json_parse(a, BYTES_STR(text), pod));
	CHECK_OK(json_parse(a, BYTES_STR(arena_strdup(a, container)), c));
	json_numbers(pod);
	json_numbers(c);
	list = value_need_list(a, value_get(pod, "spec"), "containers");
	value_append(a, list, *c);
	in->pod = pod;
	in->container = value_at(list, value_count(list) - 1);
	in->args = args;
	in->env = env;
	in->cwd = "/";
	in->rootfs = "/images/r";
	in->sandbox_dir = "/pods/u/sandbox";
	in->cgroup = "/tripod/n/podu/abc";
	if (in->host.nofile_max == 0)
		in->host = (struct oci_host){ .oom_score_adj_min = -1000,
					      .nofile_max = 4096,
					      .capabilities = ALL_CAPABILITIES,
					      .memory_bytes = UINT64_C(1000) << 20 };
	return oci_spec_write(a, in, out);
}

/* The JSON text at a dotted path; "none" if it does not exist. A number is an index of a list. */
static const char *part(struct arena *a, const struct buf *text, const char *path)
{
	struct value *root = ARENA_NEW(a, struct value), *v = root;
	struct buf out = { 0 };
	const char *ret;

	CHECK_OK(json_parse(a, buf_bytes(text), root));
	for (const char *p = path; *p != '\0' && v != NULL;) {
		size_t len = strcspn(p, ".");
		struct bytes key = BYTES(p, len);

		v = v->type == VALUE_LIST ? value_at(v, (size_t)atoi(p)) : value_get_key(v, key);
		p += len + (p[len] == '.');
	}
	if (v == NULL)
		return "none";
	json_write(&out, v);
	ret = arena_strndup(a, (char *)out.data, out.len);
	buf_deinit(&out);
	return ret;
}

TEST(oci_spec, writes_the_defaults)
{
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct oci_spec_input in = { 0 };

	CHECK_OK(spec_of(&a, "{}", "{\"name\":\"c\"}", &in, &out));
	buf_add_byte(&out, '\0');
	CHECK_STR(
		(char *)out.data,
		"{\"ociVersion\":\"1.0.2\",\"process\":{\"terminal\":false,\"user\":{\"uid\":0,"
		"\"gid\":0},\"args\":[\"sleep\",\"10\"],\"env\":[\"PATH=/bin\",\"A=b\"],\"cwd\":\"/"
		"\",\"capabilities\":{\"bounding\":[\"CAP_CHOWN\",\"CAP_DAC_OVERRIDE\",\"CAP_"
		"FOWNER\",\"CAP_FSETID\",\"CAP_KILL\",\"CAP_SETGID\",\"CAP_SETUID\",\"CAP_"
		"SETPCAP\",\"CAP_NET_BIND_SERVICE\",\"CAP_NET_RAW\",\"CAP_SYS_CHROOT\",\"CAP_"
		"MKNOD\",\"CAP_AUDIT_WRITE\",\"CAP_SETFCAP\"],\"effective\":[\"CAP_CHOWN\",\"CAP_"
		"DAC_OVERRIDE\",\"CAP_FOWNER\",\"CAP_FSETID\",\"CAP_KILL\",\"CAP_SETGID\",\"CAP_"
		"SETUID\",\"CAP_SETPCAP\",\"CAP_NET_BIND_SERVICE\",\"CAP_NET_RAW\",\"CAP_SYS_"
		"CHROOT\",\"CAP_MKNOD\",\"CAP_AUDIT_WRITE\",\"CAP_SETFCAP\"],\"permitted\":[\"CAP_"
		"CHOWN\",\"CAP_DAC_OVERRIDE\",\"CAP_FOWNER\",\"CAP_FSETID\",\"CAP_KILL\",\"CAP_"
		"SETGID\",\"CAP_SETUID\",\"CAP_SETPCAP\",\"CAP_NET_BIND_SERVICE\",\"CAP_NET_"
		"RAW\",\"CAP_SYS_CHROOT\",\"CAP_MKNOD\",\"CAP_AUDIT_WRITE\",\"CAP_SETFCAP\"]},"
		"\"noNewPrivileges\":false,\"oomScoreAdj\":1000,\"rlimits\":[{\"type\":\"RLIMIT_"
		"NOFILE\",\"hard\":4096,\"soft\":4096}]},\"root\":{\"path\":\"/images/"
		"r\",\"readonly\":false},\"mounts\":[{\"destination\":\"/proc\",\"type\":\"proc\","
		"\"source\":\"proc\",\"options\":[\"nosuid\",\"noexec\",\"nodev\"]},{"
		"\"destination\":\"/dev\",\"type\":\"tmpfs\",\"source\":\"tmpfs\",\"options\":["
		"\"nosuid\",\"strictatime\",\"mode=755\",\"size=65536k\"]},{\"destination\":\"/dev/"
		"pts\",\"type\":\"devpts\",\"source\":\"devpts\",\"options\":[\"nosuid\","
		"\"noexec\",\"newinstance\",\"ptmxmode=0666\",\"mode=0620\",\"gid=5\"]},{"
		"\"destination\":\"/dev/"
		"mqueue\",\"type\":\"mqueue\",\"source\":\"mqueue\",\"options\":[\"nosuid\","
		"\"noexec\",\"nodev\"]},{\"destination\":\"/"
		"sys\",\"type\":\"sysfs\",\"source\":\"sysfs\",\"options\":[\"nosuid\",\"noexec\","
		"\"nodev\",\"ro\"]},{\"destination\":\"/sys/fs/"
		"cgroup\",\"type\":\"cgroup\",\"source\":\"cgroup\",\"options\":[\"nosuid\","
		"\"noexec\",\"nodev\",\"relatime\",\"ro\"]}],\"linux\":{\"cgroupsPath\":\"/tripod/"
		"n/"
		"podu/abc\",\"namespaces\":[{\"type\":\"mount\"},{\"type\":\"network\",\"path\":\"/"
		"pods/u/sandbox/net\"},{\"type\":\"uts\",\"path\":\"/pods/u/sandbox/"
		"uts\"},{\"type\":\"ipc\",\"path\":\"/pods/u/sandbox/"
		"ipc\"},{\"type\":\"pid\"}],\"resources\":{\"devices\":[{\"allow\":false,"
		"\"access\":\"rwm\"}],\"cpu\":{\"shares\":2}},\"maskedPaths\":[\"/proc/asound\",\"/"
		"proc/acpi\",\"/proc/interrupts\",\"/proc/kcore\",\"/proc/keys\",\"/proc/"
		"latency_stats\",\"/proc/"
		"timer_list\",\"/proc/timer_stats\",\"/proc/sched_debug\",\"/proc/scsi\",\"/sys/"
		"firmware\",\"/sys/devices/virtual/powercap\"],\"readonlyPaths\":[\"/proc/bus\",\"/"
		"proc/fs\",\"/proc/irq\",\"/proc/sys\",\"/proc/sysrq-trigger\"]}}");
}

#define SECURE(text) "{\"securityContext\":{" text "}}"
#define RESOURCES(requests, limits)                                                                \
	"{\"resources\":{\"requests\":{" requests "},\"limits\":{" limits "}}}"

TEST(oci_spec, settings_change_their_part)
{
	static const struct {
		const char *pod, *container, *path, *want;
	} table[] = {
		{ "{}", SECURE("\"capabilities\":{\"drop\":[\"ALL\"],\"add\":[\"NET_ADMIN\"]}"),
		  "process.capabilities.bounding", "[\"CAP_NET_ADMIN\"]" },
		{ "{}", SECURE("\"capabilities\":{\"drop\":[\"CAP_CHOWN\",\"ALL\"]}"),
		  "process.capabilities.effective", "[]" },
		{ "{}", SECURE("\"capabilities\":{\"add\":[\"ALL\"],\"drop\":[\"CHOWN\"]}"),
		  "process.capabilities.permitted.0", "\"CAP_DAC_OVERRIDE\"" },
		{ "{}",
		  SECURE("\"capabilities\":{\"drop\":[\"all\"],\"add\":[\"net_admin\",\"Cap_Kill\"]"
			 "}"),
		  "process.capabilities.bounding", "[\"CAP_KILL\",\"CAP_NET_ADMIN\"]" },
		{ "{}",
		  SECURE("\"capabilities\":{\"drop\":[\"ALL\"],\"add\":[\"SWIM\",\"KILL\"]"
			 "}"),
		  "process.capabilities.bounding", "[\"CAP_KILL\"]" },
		{ "{}", SECURE("\"capabilities\":{\"drop\":[\"chown\"]}"),
		  "process.capabilities.bounding.0", "\"CAP_DAC_OVERRIDE\"" },
		{ "{}", SECURE("\"capabilities\":{\"add\":[\"ALL\"],\"drop\":[\"ALL\"]}"),
		  "process.capabilities.bounding", "[]" },
		{ "{}", SECURE("\"capabilities\":{\"add\":[\"KILL\",\"All\"],\"drop\":[\"All\"]}"),
		  "process.capabilities.bounding", "[\"CAP_KILL\"]" },
		{ "{}", SECURE("\"privileged\":true"), "process.capabilities.bounding.40",
		  "\"CAP_CHECKPOINT_RESTORE\"" },
		{ "{}", SECURE("\"privileged\":true"), "linux.maskedPaths", "none" },
		{ "{}", SECURE("\"privileged\":true"), "linux.resources.devices.0.allow", "true" },
		{ "{}", SECURE("\"privileged\":true"), "mounts.4.options.3", "\"rw\"" },
		{ "{}", SECURE("\"procMount\":\"Unmasked\""), "linux.readonlyPaths", "none" },
		{ "{}", SECURE("\"allowPrivilegeEscalation\":false"), "process.noNewPrivileges",
		  "true" },
		{ "{}", SECURE("\"allowPrivilegeEscalation\":true"), "process.noNewPrivileges",
		  "false" },
		{ "{}", SECURE("\"readOnlyRootFilesystem\":true"), "root.readonly", "true" },
		{ "{}", "{\"tty\":true}", "process.terminal", "true" },
		{ "{}", SECURE("\"seccompProfile\":{\"type\":\"Unconfined\"}"), "linux.seccomp",
		  "none" },
		{ "{}", SECURE("\"seccompProfile\":{\"type\":\"RuntimeDefault\"}"),
		  "linux.seccomp.defaultAction", "\"SCMP_ACT_ERRNO\"" },
		{ "{\"securityContext\":{\"seccompProfile\":{\"type\":\"RuntimeDefault\"}}}", "{}",
		  "linux.seccomp.defaultErrnoRet", "1" },
		{ "{\"securityContext\":{\"seccompProfile\":{\"type\":\"RuntimeDefault\"}}}",
		  SECURE("\"seccompProfile\":{\"type\":\"Unconfined\"}"), "linux.seccomp", "none" },
		{ "{}",
		  SECURE("\"privileged\":true,\"seccompProfile\":{\"type\":\"RuntimeDefault\"}"),
		  "linux.seccomp", "none" },
		{ "{\"hostNetwork\":true}", "{}", "linux.namespaces",
		  "[{\"type\":\"mount\"},{\"type\":\"ipc\",\"path\":\"/pods/u/sandbox/ipc\"},{"
		  "\"type\":\"pid\"}]" },
		{ "{\"hostNetwork\":true,\"hostIPC\":true,\"hostPID\":true}", "{}",
		  "linux.namespaces", "[{\"type\":\"mount\"}]" },
		{ "{\"shareProcessNamespace\":true}", "{}", "linux.namespaces.4",
		  "{\"type\":\"pid\",\"path\":\"/pods/u/sandbox/pid\"}" },
		/* Resources, converted like kubelet. */
		{ "{}", RESOURCES("\"cpu\":\"250m\"", "\"cpu\":\"1500m\",\"memory\":\"64Mi\""),
		  "linux.resources.cpu", "{\"shares\":256,\"quota\":150000,\"period\":100000}" },
		{ "{}", RESOURCES("", "\"cpu\":\"1\""), "linux.resources.cpu.shares", "1024" },
		{ "{}", RESOURCES("\"cpu\":\"0\"", "\"cpu\":\"1\""), "linux.resources.cpu.shares",
		  "2" },
		{ "{}", RESOURCES("", "\"cpu\":\"1m\""), "linux.resources.cpu",
		  "{\"shares\":2,\"quota\":1000,\"period\":100000}" },
		{ "{}", RESOURCES("", "\"memory\":\"64Mi\""), "linux.resources.memory",
		  "{\"limit\":67108864,\"swap\":67108864}" },
		/* Pod-level limits apply if the container has none. */
		{ "{\"resources\":{\"limits\":{\"cpu\":\"2\",\"memory\":\"64Mi\"}}}",
		  RESOURCES("\"cpu\":\"250m\"", "\"memory\":\"32Mi\""), "linux.resources.cpu",
		  "{\"shares\":256,\"quota\":200000,\"period\":100000}" },
		{ "{\"resources\":{\"limits\":{\"memory\":\"64Mi\"}}}", "{}",
		  "linux.resources.memory", "{\"limit\":67108864,\"swap\":67108864}" },
		/* OOM scores by QoS class. */
		{ "{}", RESOURCES("\"memory\":\"100Mi\"", ""), "process.oomScoreAdj", "900" },
		{ "{}", RESOURCES("\"memory\":\"1\"", ""), "process.oomScoreAdj", "999" },
		{ "{}", RESOURCES("\"memory\":\"999Mi\"", ""), "process.oomScoreAdj", "3" },
		{ "{}", RESOURCES("", "\"cpu\":\"1\",\"memory\":\"1Mi\""), "process.oomScoreAdj",
		  "-997" },
		{ "{\"priorityClassName\":\"system-node-critical\"}", "{}", "process.oomScoreAdj",
		  "-997" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };
		struct oci_spec_input in = { 0 };

		CHECK_OK(spec_of(&a, table[i].pod, table[i].container, &in, &out));
		CHECK_STR(part(&a, &out, table[i].path), table[i].want);
	}
}

TEST(oci_spec, seccomp_default_is_for_containers_without_a_profile)
{
	static const struct {
		const char *container, *want;
	} table[] = {
		{ "{}", "\"SCMP_ACT_ERRNO\"" },
		{ SECURE("\"seccompProfile\":{\"type\":\"Unconfined\"}"), "none" },
		{ SECURE("\"privileged\":true"), "none" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };
		struct oci_spec_input in = { .seccomp_default = true,
					     .host = { .nofile_max = 1,
						       .capabilities = ALL_CAPABILITIES } };

		CHECK_OK(spec_of(&a, "{}", table[i].container, &in, &out));
		CHECK_STR(part(&a, &out, "linux.seccomp.defaultAction"), table[i].want);
	}
}

TEST(oci_spec, selinux_labels_are_those_of_the_input)
{
	static const struct selinux_labels labels[] = { { NULL, NULL },
							{ "", "u:r:f:s0" },
							{ "u:r:p:s0", "u:r:f:s0" } };
	static const char *const wanted[][2] = { { "none", "none" },
						 { "none", "\"u:r:f:s0\"" },
						 { "\"u:r:p:s0\"", "\"u:r:f:s0\"" } };

	for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
		struct oci_spec_input in = { .selinux = labels[i] };
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };

		arena_init(&a, 0);
		CHECK_OK(spec_of(&a, "{}", "{}", &in, &out));
		CHECK_STR(part(&a, &out, "process.selinuxLabel"), wanted[i][0]);
		CHECK_STR(part(&a, &out, "linux.mountLabel"), wanted[i][1]);
	}
}

TEST(oci_spec, rejects_what_the_node_cannot_provide)
{
	static const struct {
		const char *pod, *container, *want;
	} table[] = {
		{ "{}", SECURE("\"capabilities\":{\"add\":[\"SYS_RESOURCE\"]}"),
		  "capability SYS_RESOURCE cannot be added: the node's agent does not have it" },
		{ "{}", SECURE("\"capabilities\":{\"drop\":[\"FLY\"]}"),
		  "unknown capability \"FLY\" to drop" },
		{ "{\"hostUsers\":false}", "{}",
		  "user or group 0 is outside the pod's user namespace of 0 IDs" },
		{ "{}", SECURE("\"seccompProfile\":{\"type\":\"Localhost\"}"),
		  "no seccomp profile of type \"Localhost\"" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };
		struct oci_spec_input in = {
			.host = { .nofile_max = 1,
				  .capabilities = ALL_CAPABILITIES & ~(UINT64_C(1) << 24) },
		};
		scoped_err struct err *e = spec_of(&a, table[i].pod, table[i].container, &in, &out);

		CHECK(e != NULL);
		CHECK_STR(e->message, table[i].want);
		CHECK_INT(out.len, 0);
	}
}

TEST(oci_spec, clamps_defaults_to_the_limits_of_the_process)
{
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct oci_spec_input in = { .host = { .nofile_max = 77, .oom_score_adj_min = 0 } };

	CHECK_OK(spec_of(&a, "{}", RESOURCES("", "\"cpu\":\"1\",\"memory\":\"1Mi\""), &in, &out));
	CHECK_STR(part(&a, &out, "process.oomScoreAdj"), "0");
	CHECK_STR(part(&a, &out, "process.rlimits.0.hard"), "77");
	CHECK_STR(part(&a, &out, "process.capabilities.bounding"), "[]");
}

TEST(oci_spec, the_lowest_oom_score_adj_can_be_set_in_a_user_namespace)
{
	struct oci_host host;
	scoped_err struct err *e = oci_host_read(&host);
	FILE *file;

	/* A machine that only builds packages may lack cgroups or user namespaces. */
	if (e != NULL || unshare(CLONE_NEWUSER) != 0)
		return;
	CHECK_OK(oci_host_read(&host));
	file = fopen("/proc/self/oom_score_adj", "we");
	CHECK(file != NULL);
	CHECK(fprintf(file, "%d", host.oom_score_adj_min) > 0);
	CHECK_INT(fclose(file), 0);
}

TEST(oci_spec, sorts_mounts_by_depth_and_replaces_system_mounts)
{
	static const char *const tmpfs_options[] = { "size=1m", NULL };
	const struct oci_mount mounts[] = {
		{ .source = "/v/deep", .destination = "/data/a/b", .read_only = true },
		{ .source = "/v/data", .destination = "/data", .propagation = "rslave" },
		{ .source = "/v/rro", .destination = "/rro", .recursive_read_only = true },
		{ .source = "tmpfs",
		  .destination = "/sys/fs/cgroup",
		  .type = "tmpfs",
		  .options = tmpfs_options },
	};
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct oci_spec_input in = { .mounts = mounts, .mount_count = ARRAY_SIZE(mounts) };

	CHECK_OK(spec_of(&a, "{}", "{}", &in, &out));
	CHECK_STR(
		part(&a, &out, "mounts.5"),
		"{\"destination\":\"/data\",\"type\":\"bind\",\"source\":\"/v/data\",\"options\":["
		"\"rbind\",\"rslave\",\"rw\"]}");
	CHECK_STR(part(&a, &out, "mounts.6.options"), "[\"rbind\",\"rprivate\",\"rro\"]");
	CHECK_STR(part(&a, &out, "mounts.7"),
		  "{\"destination\":\"/data/a/b\",\"type\":\"bind\",\"source\":\"/v/"
		  "deep\",\"options\":[\"rbind\",\"rprivate\",\"ro\"]}");
	CHECK_STR(
		part(&a, &out, "mounts.8"),
		"{\"destination\":\"/sys/fs/"
		"cgroup\",\"type\":\"tmpfs\",\"source\":\"tmpfs\",\"options\":[\"rw\",\"size=1m\"]"
		"}");
	CHECK_STR(part(&a, &out, "mounts.9"), "none");
	CHECK_STR(part(&a, &out, "linux.rootfsPropagation"), "\"rslave\"");
}

TEST(oci_spec, cgroup_version_2_adds_a_namespace_and_group_oom_kill)
{
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct oci_spec_input in = { .host = { .nofile_max = 1, .cgroup_v2 = true } };

	CHECK_OK(spec_of(&a, "{}", "{}", &in, &out));
	CHECK_STR(part(&a, &out, "linux.namespaces.5"), "{\"type\":\"cgroup\"}");
	CHECK_STR(part(&a, &out, "linux.resources.unified"), "{\"memory.oom.group\":\"1\"}");
}

TEST(oci_spec, a_privileged_container_keeps_cgroup_options_and_owners_of_devices)
{
	const struct oci_device serial = { "/dev/ttyUSB0", 'c', 188, 0, 0660, .uid = 3, .gid = 20 };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct oci_spec_input in = {
		.devices = &serial,
		.device_count = 1,
		.host = { .nofile_max = 1, .cgroup_v2 = true, .cgroup_options = { "nsdelegate" } },
	};

	CHECK_OK(spec_of(&a, "{}", SECURE("\"privileged\":true"), &in, &out));
	CHECK_STR(part(&a, &out, "mounts.5.options.5"), "\"nsdelegate\"");
	CHECK_STR(part(&a, &out, "linux.devices.0.uid"), "3");
	CHECK_STR(part(&a, &out, "linux.devices.0.gid"), "20");
}

TEST(oci_spec, masks_thermal_throttle_of_each_cpu)
{
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct oci_spec_input in = { .host = { .nofile_max = 1, .throttle_cpus = 2 } };

	CHECK_OK(spec_of(&a, "{}", "{}", &in, &out));
	CHECK_STR(part(&a, &out, "linux.maskedPaths.13"),
		  "\"/sys/devices/system/cpu/cpu1/thermal_throttle\"");
	CHECK_STR(part(&a, &out, "linux.maskedPaths.14"), "none");
}

TEST(oci_spec, volumes_of_the_image_lie_below_all_other_mounts)
{
	static const char *const wanted[] = {
		"\"/var/db/data\"", "\"/proc\"",   "\"/sys\"", "\"/sys/fs/cgroup\"",
		"\"/dev\"",         "\"/var/db\"", "none"
	};
	const struct oci_mount mounts[] = {
		{ .source = "/v/db", .destination = "/var/db" },
		{ .source = "/dev", .destination = "/dev" },
		{ .source = "/copy", .destination = "/var/db/data", .lowest = true },
	};
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct oci_spec_input in = { .mounts = mounts, .mount_count = ARRAY_SIZE(mounts) };

	CHECK_OK(spec_of(&a, "{}", "{}", &in, &out));
	for (size_t i = 0; i < ARRAY_SIZE(wanted); i++)
		CHECK_STR(part(&a, &out, arena_printf(&a, "mounts.%zu.destination", i)), wanted[i]);
}

TEST(oci_spec, cleans_and_compares_paths)
{
	static const char *const cases[][2] = { { "/dev/shm/", "/dev/shm" },
						{ "a//b/./c/..", "/a/b" },
						{ "/../..", "/" },
						{ "", "/" } };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(oci_path_clean(&a, cases[i][0]), cases[i][1]);
	CHECK(oci_path_is_in("/a", "/a") && oci_path_is_in("/a/b", "/a") &&
	      oci_path_is_in("/a", "/"));
	CHECK(!oci_path_is_in("/ab", "/a") && !oci_path_is_in("/a", "/a/b"));
}

TEST(oci_spec, huge_pages_are_limited_by_the_container_or_its_pod)
{
#define LIMITS(...) "\"resources\":{\"limits\":{" __VA_ARGS__ "}}"
	static const struct {
		const char *pod, *container,
			*want;     /* The container's limits of 2 MiB and 1 GiB pages. */
		int64_t pod_bytes; /* The pod's limit of 2 MiB pages. */
	} cases[] = {
		{ "{}", "{}", "0 0", 0 },
		{ "{}", "{" LIMITS("\"hugepages-2Mi\":\"4Mi\"") "}", "4194304 0", 4 << 20 },
		{ "{" LIMITS("\"hugepages-1Gi\":\"2Gi\"") "}", "{}", "0 2147483648", 0 },
		{ "{" LIMITS("\"hugepages-2Mi\":\"8Mi\"") "}",
		  "{" LIMITS("\"hugepages-2Mi\":\"2Mi\"") "}", "2097152 0", 8 << 20 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };
		struct oci_spec_input in = { .host = { .nofile_max = 1,
						       .huge_pages = { "2MB", "1GB" },
						       .huge_page_count = 2 } };
		struct runtime_limits limits = { 0 };

		CHECK_OK(spec_of(&a, cases[i].pod, cases[i].container, &in, &out));
		CHECK_STR(part(&a, &out, "linux.resources.hugepageLimits.0.pageSize"), "\"2MB\"");
		CHECK_STR(arena_printf(&a, "%s %s",
				       part(&a, &out, "linux.resources.hugepageLimits.0.limit"),
				       part(&a, &out, "linux.resources.hugepageLimits.1.limit")),
			  cases[i].want);
		oci_pod_huge_pages(in.pod, &in.host, &limits);
		CHECK_INT(limits.huge_page_count, 2);
		CHECK_STR(limits.huge_pages[1].size, "1GB");
		CHECK_INT(limits.huge_pages[0].bytes, cases[i].pod_bytes);
	}
}

TEST(oci_spec, seccomp_allows_calls_for_capabilities)
{
	scoped_arena a = { 0 };
	scoped_buf plain = { 0 }, admin = { 0 };
	struct value profile = oci_seccomp_default(&a, 0);

	json_write(&plain, &profile);
	profile = oci_seccomp_default(&a, UINT64_C(1) << oci_capability(BYTES_STR("SYS_ADMIN")));
	json_write(&admin, &profile);
	buf_add_byte(&plain, '\0');
	buf_add_byte(&admin, '\0');
	CHECK(strstr((char *)plain.data, "\"openat\"") != NULL);
	CHECK(strstr((char *)plain.data, "\"mount\"") == NULL);
	CHECK(strstr((char *)plain.data, "\"mseal\"") != NULL);
	CHECK(strstr((char *)plain.data, "\"value\":38,\"valueTwo\":0,\"op\":\"SCMP_CMP_LT\"") !=
	      NULL);
	CHECK(strstr((char *)plain.data, "\"keyctl\"") == NULL);
	CHECK(strstr((char *)plain.data, "\"errnoRet\":38") != NULL);
	CHECK(strstr((char *)admin.data, "\"mount\"") != NULL);
	CHECK(strstr((char *)admin.data, "\"errnoRet\":38") == NULL);
	CHECK(strstr((char *)admin.data, "\"keyctl\"") == NULL);
}

TEST(oci_spec, computes_qos_classes)
{
	static const struct {
		const char *first, *second, *want;
	} table[] = {
		{ "{}", "{}", "BestEffort" },
		{ RESOURCES("\"ephemeral-storage\":\"1\"", ""), "{}", "BestEffort" },
		{ RESOURCES("\"cpu\":\"1\"", ""), "{}", "Burstable" },
		{ RESOURCES("", "\"cpu\":\"1\",\"memory\":\"1\""), "{}", "Burstable" },
		{ RESOURCES("", "\"cpu\":\"1\",\"memory\":\"1\""),
		  RESOURCES("\"cpu\":\"1\",\"memory\":\"1\"", "\"cpu\":\"1000m\",\"memory\":\"1\""),
		  "Guaranteed" },
		{ RESOURCES("\"cpu\":\"500m\"", "\"cpu\":\"1\",\"memory\":\"1\""),
		  RESOURCES("", "\"cpu\":\"1\",\"memory\":\"1\""), "Burstable" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		char *text = arena_printf(&a, "{\"spec\":{\"containers\":[%s,%s]}}", table[i].first,
					  table[i].second);

		CHECK_OK(json_parse(&a, BYTES_STR(text), &pod));
		CHECK_STR(oci_qos_class(&pod), table[i].want);
	}
}
