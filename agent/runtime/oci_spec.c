/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts an API container to the config.json of an OCI runtime (OCI runtime-spec config.md
 * and config-linux.md).
 *
 * Capabilities, masked paths, shares, quotas and OOM scores are those of kubelet with containerd,
 * so that images behave the same. If this process lacks a privilege (oci_host), default settings
 * are reduced, but explicit requests of the pod are rejected. [fields: unchecked]
 */
#include "agent/runtime/oci_spec.h"

#include "agent/runtime/oci_grant.h"
#include "api/machinery/codec/json.h"

/* In the order of linux/capability.h. */
static const char *const capability_names[] = {
	"CAP_CHOWN",
	"CAP_DAC_OVERRIDE",
	"CAP_DAC_READ_SEARCH",
	"CAP_FOWNER",
	"CAP_FSETID",
	"CAP_KILL",
	"CAP_SETGID",
	"CAP_SETUID",
	"CAP_SETPCAP",
	"CAP_LINUX_IMMUTABLE",
	"CAP_NET_BIND_SERVICE",
	"CAP_NET_BROADCAST",
	"CAP_NET_ADMIN",
	"CAP_NET_RAW",
	"CAP_IPC_LOCK",
	"CAP_IPC_OWNER",
	"CAP_SYS_MODULE",
	"CAP_SYS_RAWIO",
	"CAP_SYS_CHROOT",
	"CAP_SYS_PTRACE",
	"CAP_SYS_PACCT",
	"CAP_SYS_ADMIN",
	"CAP_SYS_BOOT",
	"CAP_SYS_NICE",
	"CAP_SYS_RESOURCE",
	"CAP_SYS_TIME",
	"CAP_SYS_TTY_CONFIG",
	"CAP_MKNOD",
	"CAP_LEASE",
	"CAP_AUDIT_WRITE",
	"CAP_AUDIT_CONTROL",
	"CAP_SETFCAP",
	"CAP_MAC_OVERRIDE",
	"CAP_MAC_ADMIN",
	"CAP_SYSLOG",
	"CAP_WAKE_ALARM",
	"CAP_BLOCK_SUSPEND",
	"CAP_AUDIT_READ",
	"CAP_PERFMON",
	"CAP_BPF",
	"CAP_CHECKPOINT_RESTORE",
};

/* Default capabilities of a container (as in containerd and Docker). */
static const char *const capabilities_default[] = {
	"CHOWN",   "DAC_OVERRIDE", "FSETID",           "FOWNER",
	"MKNOD",   "NET_RAW",      "SETGID",           "SETUID",
	"SETFCAP", "SETPCAP",      "NET_BIND_SERVICE", "SYS_CHROOT",
	"KILL",    "AUDIT_WRITE",
};

static const char *const masked_paths[] = {
	"/proc/asound",     "/proc/acpi",        "/proc/interrupts",
	"/proc/kcore",      "/proc/keys",        "/proc/latency_stats",
	"/proc/timer_list", "/proc/timer_stats", "/proc/sched_debug",
	"/proc/scsi",       "/sys/firmware",     "/sys/devices/virtual/powercap",
};
static const char *const readonly_paths[] = {
	"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger",
};

const char *oci_capability_name(int number)
{
	return number >= 0 && number < (int)ARRAY_SIZE(capability_names) ? capability_names[number]
									 : NULL;
}

int oci_capability(struct bytes name)
{
	for (size_t i = 0; i < ARRAY_SIZE(capability_names); i++)
		if (bytes_eq_nocase(name, capability_names[i] + strlen("CAP_")) ||
		    bytes_eq_nocase(name, capability_names[i]))
			return (int)i;
	return -1;
}

const struct value *oci_security(const struct value *pod, const struct value *container,
				 const char *field)
{
	const struct value *v = value_get(value_get(container, "securityContext"), field);

	return v != NULL ? v : value_get(value_path(pod, "spec.securityContext"), field);
}

bool oci_has_own_users(const struct value *pod)
{
	const struct value *host_users = value_path(pod, "spec.hostUsers");

	return host_users != NULL && !value_true(host_users);
}

/* ---- JSON ---- */

static struct value string_list(struct arena *a, const char *const *texts, size_t count)
{
	struct value list = value_list();

	for (size_t i = 0; i < count; i++)
		value_append(a, &list, value_str(texts[i]));
	return list;
}

static bool is_privileged(const struct oci_spec_input *in)
{
	return value_true(value_path(in->container, "securityContext.privileged"));
}

/* ---- process ---- */

/* The list "add" or "drop" of a container. */
struct capability_list {
	bool all;
	uint64_t named;
	struct bytes unknown; /* The last such name. */
};

static void read_capabilities(const struct oci_spec_input *in, const char *verb,
			      struct capability_list *ret)
{
	const struct value *names =
		value_get(value_path(in->container, "securityContext.capabilities"), verb);

	for (size_t i = 0; i < value_count(names); i++) {
		struct bytes name = value_bytes(value_at(names, i));
		int number = oci_capability(name);

		if (bytes_eq_nocase(name, "ALL"))
			ret->all = true;
		else if (number >= 0)
			ret->named |= UINT64_C(1) << number;
		else
			ret->unknown = name;
	}
}

/* In containerd's order: add all, drop all, add the named ones, drop the named ones. */
static struct err *resolve_capabilities(const struct oci_spec_input *in, uint64_t *ret)
{
	struct capability_list add = { 0 }, drop = { 0 };
	uint64_t mask = 0, lacking;

	if (is_privileged(in)) {
		*ret = in->host.capabilities;
		return NULL;
	}
	read_capabilities(in, "add", &add);
	read_capabilities(in, "drop", &drop);
	/* runc and crun skip unknown names, but a typo here would leave the container a capability. */
	if (drop.unknown.len > 0)
		return err_new(ERR_BAD_REQUEST, "unknown capability \"%.*s\" to drop",
			       BYTES_ARGS(drop.unknown));
	lacking = add.named & ~drop.named & ~in->host.capabilities;
	if (lacking != 0)
		return err_new(ERR_BAD_REQUEST,
			       "capability %s cannot be added: the node's agent does not have it",
			       capability_names[__builtin_ctzll(lacking)] + strlen("CAP_"));
	for (size_t i = 0; i < ARRAY_SIZE(capabilities_default); i++)
		mask |= UINT64_C(1) << oci_capability(BYTES_STR(capabilities_default[i]));
	if (add.all)
		mask = UINT64_MAX;
	if (drop.all)
		mask = 0;
	*ret = (mask | add.named) & ~drop.named & in->host.capabilities;
	return NULL;
}

static void write_capabilities(struct arena *a, uint64_t mask, struct value *process)
{
	static const char *const sets[] = { "bounding", "effective", "permitted" };
	struct value names = value_list();
	struct value *caps;

	for (int i = 0; i < (int)ARRAY_SIZE(capability_names); i++)
		if ((mask & (UINT64_C(1) << i)) != 0)
			value_append(a, &names, value_str(capability_names[i]));
	caps = value_set(a, process, "capabilities", value_object());
	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		value_set(a, caps, sets[i], names);
}

static void write_process(struct arena *a, const struct oci_spec_input *in, uint64_t capabilities,
			  struct value *spec)
{
	const struct value *escalate =
		value_path(in->container, "securityContext.allowPrivilegeEscalation");
	struct value *process = value_set(a, spec, "process", value_object());
	struct value *user, *limit;

	value_set(a, process, "terminal", value_bool(value_true(value_get(in->container, "tty"))));
	user = value_set(a, process, "user", value_object());
	value_set(a, user, "uid", value_int(in->uid));
	value_set(a, user, "gid", value_int(in->gid));
	if (in->group_count > 0) {
		struct value *groups = value_set(a, user, "additionalGids", value_list());

		for (size_t i = 0; i < in->group_count; i++)
			value_append(a, groups, value_int(in->groups[i]));
	}
	value_set(a, process, "args", string_list(a, in->args, texts_count(in->args)));
	value_set(a, process, "env", string_list(a, in->env, texts_count(in->env)));
	value_set_str(a, process, "cwd", in->cwd);
	write_capabilities(a, capabilities, process);
	/* Kubernetes' AddNoNewPrivileges. Escalation is allowed by default. */
	value_set(a, process, "noNewPrivileges",
		  value_bool(escalate != NULL && !value_true(escalate)));
	value_set(a, process, "oomScoreAdj",
		  value_int(oci_oom_score_adj(in->pod, in->container, &in->host)));
	if (in->apparmor != NULL)
		value_set_str(a, process, "apparmorProfile", in->apparmor);
	if (in->selinux.process != NULL && in->selinux.process[0] != '\0')
		value_set_str(a, process, "selinuxLabel", in->selinux.process);
	limit = value_append(a, value_set(a, process, "rlimits", value_list()), value_object());
	value_set_str(a, limit, "type", "RLIMIT_NOFILE");
	value_set(a, limit, "hard", value_int((int64_t)in->host.nofile_max));
	value_set(a, limit, "soft", value_int((int64_t)in->host.nofile_max));
}

/* ---- mounts ---- */

char *oci_path_clean(struct arena *a, const char *path)
{
	char *out = arena_alloc(a, strlen(path) + 2);
	size_t len = 0;

	while (*path != '\0') {
		const struct bytes part = BYTES(path, strcspn(path, "/"));

		if (bytes_eq_str(part, "..")) {
			while (len > 0 && out[--len] != '/')
				;
		} else if (part.len > 0 && !bytes_eq_str(part, ".")) {
			out[len++] = '/';
			memcpy(out + len, part.data, part.len);
			len += part.len;
		}
		path += part.len + (path[part.len] == '/');
	}
	strcpy(out + len, len == 0 ? "/" : "");
	return out;
}

bool oci_path_is_in(const char *path, const char *top)
{
	size_t len = strlen(top);

	return strncmp(path, top, len) == 0 && (len == 1 || path[len] == '/' || path[len] == '\0');
}

static struct value *add_mount(struct arena *a, struct value *mounts, const char *destination,
			       const char *type, const char *source, const char *const *options,
			       size_t count)
{
	struct value *m = value_append(a, mounts, value_object());

	value_set_str(a, m, "destination", destination);
	value_set_str(a, m, "type", type);
	value_set_str(a, m, "source", source);
	value_set(a, m, "options", string_list(a, options, count));
	return m;
}

static bool is_mounted_by_pod(const struct oci_spec_input *in, const char *destination)
{
	for (size_t i = 0; i < in->mount_count; i++)
		if (strcmp(in->mounts[i].destination, destination) == 0 ||
		    (strcmp(in->mounts[i].destination, "/dev") == 0 &&
		     oci_path_is_in(destination, "/dev")))
			return true;
	return false;
}

#define SYSTEM_MOUNT(destination, type, source, ...)                                               \
	do {                                                                                       \
		static const char *const options_[] = { __VA_ARGS__ };                             \
		if (!is_mounted_by_pod(in, destination))                                           \
			add_mount(a, mounts, destination, type, source, options_,                  \
				  ARRAY_SIZE(options_));                                           \
	} while (0)

/* A privileged container is in the node's cgroup namespace, where the options of a mount apply to the
 * whole hierarchy. */
static void write_host_cgroups(struct arena *a, const struct oci_spec_input *in,
			       struct value *mounts)
{
	static const char *const options[] = { "nosuid", "noexec", "nodev", "relatime", "rw" };
	struct value *m;

	if (is_mounted_by_pod(in, "/sys/fs/cgroup"))
		return;
	m = add_mount(a, mounts, "/sys/fs/cgroup", "cgroup", "cgroup", options,
		      ARRAY_SIZE(options));
	for (size_t i = 0; in->host.cgroup_options[i] != NULL; i++)
		value_append(a, value_get(m, "options"), value_str(in->host.cgroup_options[i]));
}

static void write_system_mounts(struct arena *a, const struct oci_spec_input *in,
				struct value *mounts)
{
	SYSTEM_MOUNT("/proc", "proc", "proc", "nosuid", "noexec", "nodev");
	SYSTEM_MOUNT("/dev", "tmpfs", "tmpfs", "nosuid", "strictatime", "mode=755", "size=65536k");
	SYSTEM_MOUNT("/dev/pts", "devpts", "devpts", "nosuid", "noexec", "newinstance",
		     "ptmxmode=0666", "mode=0620", "gid=5");
	SYSTEM_MOUNT("/dev/mqueue", "mqueue", "mqueue", "nosuid", "noexec", "nodev");
	if (is_privileged(in)) {
		SYSTEM_MOUNT("/sys", "sysfs", "sysfs", "nosuid", "noexec", "nodev", "rw");
		write_host_cgroups(a, in, mounts);
		return;
	}
	SYSTEM_MOUNT("/sys", "sysfs", "sysfs", "nosuid", "noexec", "nodev", "ro");
	SYSTEM_MOUNT("/sys/fs/cgroup", "cgroup", "cgroup", "nosuid", "noexec", "nodev", "relatime",
		     "ro");
}

static void write_pod_mount(struct arena *a, const struct oci_mount *m, struct value *mounts)
{
	const char *options[8];
	size_t n = 0;
	struct value *list, *out;

	if (m->type == NULL) {
		options[n++] = "rbind";
		options[n++] = m->propagation != NULL ? m->propagation : "rprivate";
	}
	options[n++] = m->recursive_read_only ? "rro" : m->read_only ? "ro" : "rw";
	if (m->idmap)
		options[n++] = "idmap";
	out = add_mount(a, mounts, m->destination, m->type != NULL ? m->type : "bind", m->source,
			options, n);
	list = value_get(out, "options");
	for (size_t i = 0; i < texts_count(m->options); i++)
		value_append(a, list, value_str(m->options[i]));
}

/* Mounts are sorted by the depth of their path, so that nested ones come later (as in
 * containerd). */
static size_t path_depth(const char *path)
{
	size_t n = 0;

	for (const char *p = path; *p != '\0'; p++)
		n += *p == '/' && p[1] != '/' && p[1] != '\0';
	return n;
}

static void write_mounts(struct arena *a, const struct oci_spec_input *in, struct value *spec)
{
	struct value *mounts = value_set(a, spec, "mounts", value_list());
	const struct oci_mount **order =
		arena_alloc(a, (in->mount_count + 1) * sizeof(const struct oci_mount *));
	size_t *depths = arena_alloc(a, (in->mount_count + 1) * sizeof(*depths));

	for (size_t i = 0; i < in->mount_count; i++) {
		size_t at = i;

		depths[i] = path_depth(in->mounts[i].destination);
		while (at > 0 && depths[order[at - 1] - in->mounts] > depths[i]) {
			order[at] = order[at - 1];
			at--;
		}
		order[at] = &in->mounts[i];
	}
	for (size_t i = 0; i < in->mount_count; i++)
		if (order[i]->lowest)
			write_pod_mount(a, order[i], mounts);
	write_system_mounts(a, in, mounts);
	for (size_t i = 0; i < in->mount_count; i++)
		if (!order[i]->lowest)
			write_pod_mount(a, order[i], mounts);
}

/* ---- linux ---- */

static void add_namespace(struct arena *a, struct value *list, const char *type, const char *path)
{
	struct value *ns = value_append(a, list, value_object());

	value_set_str(a, ns, "type", type);
	if (path != NULL)
		value_set_str(a, ns, "path", path);
}

static void write_namespaces(struct arena *a, const struct oci_spec_input *in, struct value *linux_)
{
	const struct value *spec = value_get(in->pod, "spec");
	bool host_network = value_true(value_get(spec, "hostNetwork"));
	struct value *list = value_set(a, linux_, "namespaces", value_list());

	add_namespace(a, list, "mount", NULL);
	if (oci_has_own_users(in->pod))
		add_namespace(a, list, "user", arena_printf(a, "%s/user", in->sandbox_dir));
	if (!host_network) {
		add_namespace(a, list, "network", arena_printf(a, "%s/net", in->sandbox_dir));
		add_namespace(a, list, "uts", arena_printf(a, "%s/uts", in->sandbox_dir));
	}
	if (!value_true(value_get(spec, "hostIPC")))
		add_namespace(a, list, "ipc", arena_printf(a, "%s/ipc", in->sandbox_dir));
	if (value_true(value_get(spec, "shareProcessNamespace")))
		add_namespace(a, list, "pid", arena_printf(a, "%s/pid", in->sandbox_dir));
	else if (!value_true(value_get(spec, "hostPID")))
		add_namespace(a, list, "pid", in->pid_namespace);
	if (in->host.cgroup_v2 && !is_privileged(in))
		add_namespace(a, list, "cgroup", NULL);
}

static struct err *write_id_mappings(struct arena *a, const struct oci_spec_input *in,
				     struct value *linux_)
{
	struct value list = value_list(), *range = value_append(a, &list, value_object());
	uint32_t highest = max(in->uid, in->gid);

	for (size_t i = 0; i < in->group_count; i++)
		highest = max(highest, in->groups[i]);
	if (highest >= in->users.count)
		return err_new(ERR_BAD_REQUEST,
			       "user or group %u is outside the pod's user namespace of %u IDs",
			       highest, in->users.count);
	value_set(a, range, "containerID", value_int(0));
	value_set(a, range, "hostID", value_int(in->users.first));
	value_set(a, range, "size", value_int(in->users.count));
	value_set(a, linux_, "uidMappings", list);
	value_set(a, linux_, "gidMappings", list);
	return NULL;
}

static void allow_devices(struct arena *a, const struct oci_spec_input *in, struct value *list)
{
	for (size_t i = 0; i < in->device_count; i++) {
		const struct oci_device *d = &in->devices[i];
		struct value *rule;

		if (d->access == NULL || is_privileged(in))
			continue;
		rule = value_append(a, list, value_object());
		value_set(a, rule, "allow", value_bool(true));
		value_set_str(a, rule, "type", d->type == 'b' ? "b" : "c");
		value_set(a, rule, "major", value_int(d->major));
		value_set(a, rule, "minor", value_int(d->minor));
		value_set_str(a, rule, "access", d->access);
	}
}

/* Limits each huge page size to the container's amount, otherwise to the pod's, others to 0. */
static void write_huge_pages(struct arena *a, const struct oci_spec_input *in,
			     struct value *resources)
{
	const struct value *limits = value_path(in->container, "resources.limits");
	struct value *list;

	if (in->host.huge_page_count == 0)
		return;
	list = value_set(a, resources, "hugepageLimits", value_list());
	for (size_t i = 0; i < in->host.huge_page_count; i++) {
		const char *size = in->host.huge_pages[i];
		struct value *limit = value_append(a, list, value_object());
		char name[OCI_HUGE_PAGES_NAME_MAX];

		oci_huge_pages_name(size, name);
		value_set_str(a, limit, "pageSize", size);
		value_set(a, limit, "limit",
			  value_int(oci_resource(value_get(limits, name) != NULL
							 ? in->container
							 : value_get(in->pod, "spec"),
						 "limits", name)));
	}
}

static void write_resources(struct arena *a, const struct oci_spec_input *in, struct value *linux_)
{
	struct value *resources = value_set(a, linux_, "resources", value_object());
	struct value *devices = value_set(a, resources, "devices", value_list());
	struct value *device = value_append(a, devices, value_object());
	const struct runtime_limits limits = oci_container_limits(in->pod, in->container);
	struct value *v;

	value_set(a, device, "allow", value_bool(is_privileged(in)));
	value_set_str(a, device, "access", "rwm");
	allow_devices(a, in, devices);
	v = value_set(a, resources, "cpu", value_object());
	value_set(a, v, "shares", value_int((int64_t)limits.cpu_shares));
	if (limits.cpu_quota_us > 0) {
		value_set(a, v, "quota", value_int(limits.cpu_quota_us));
		value_set(a, v, "period", value_int(OCI_CPU_PERIOD_US));
	}
	if (limits.memory_bytes > 0) {
		v = value_set(a, resources, "memory", value_object());
		value_set(a, v, "limit", value_int(limits.memory_bytes));
		/* This limit is that of memory and swap together. */
		value_set(a, v, "swap",
			  value_int(limits.memory_bytes +
				    min(in->swap_bytes, INT64_MAX - limits.memory_bytes)));
	}
	write_huge_pages(a, in, resources);
	if (in->host.cgroup_v2) {
		const struct memory_qos qos =
			memory_qos_of_container(&in->host.memory_qos, in->pod, in->container);

		/* kubelet's singleProcessOOMKill=false: the kernel kills the whole container. */
		v = value_set(a, resources, "unified", value_object());
		value_set_str(a, v, "memory.oom.group", "1");
		if (memory_qos_is_set(&qos))
			memory_qos_put(a, v, &qos);
		if (in->host.limits_swap)
			value_set_str(a, v, "memory.swap.max",
				      arena_printf(a, "%lld", (long long)in->swap_bytes));
	}
}

static void write_devices(struct arena *a, const struct oci_spec_input *in, struct value *linux_)
{
	struct value *list;

	if (in->device_count == 0)
		return;
	list = value_set(a, linux_, "devices", value_list());
	for (size_t i = 0; i < in->device_count; i++) {
		const struct oci_device *d = &in->devices[i];
		struct value *v = value_append(a, list, value_object());

		value_set_str(a, v, "path", d->path);
		value_set_str(a, v, "type", d->type == 'b' ? "b" : "c");
		value_set(a, v, "major", value_int(d->major));
		value_set(a, v, "minor", value_int(d->minor));
		value_set(a, v, "fileMode", value_int(d->mode));
		value_set(a, v, "uid", value_int(d->uid));
		value_set(a, v, "gid", value_int(d->gid));
	}
}

static struct err *write_seccomp(struct arena *a, const struct oci_spec_input *in,
				 uint64_t capabilities, struct value *linux_)
{
	const struct value *profile = oci_security(in->pod, in->container, "seccompProfile");
	const struct value *type = value_get(profile, "type");

	if (is_privileged(in) || value_is(type, "Unconfined") ||
	    (profile == NULL && !in->seccomp_default))
		return NULL;
	if (profile == NULL || value_is(type, "RuntimeDefault")) {
		value_set(a, linux_, "seccomp", oci_seccomp_default(a, capabilities));
		return NULL;
	}
	if (value_is(type, "Localhost") && in->seccomp != NULL) {
		value_set(a, linux_, "seccomp", *in->seccomp);
		return NULL;
	}
	return err_new(ERR_BAD_REQUEST, "no seccomp profile of type \"%s\"", value_cstr(a, type));
}

static const char *find_root_propagation(const struct oci_spec_input *in)
{
	const char *found = NULL;

	for (size_t i = 0; i < in->mount_count; i++) {
		const char *p = in->mounts[i].propagation;

		if (p != NULL && strcmp(p, "rshared") == 0)
			return "rshared";
		if (p != NULL && strcmp(p, "rslave") == 0)
			found = "rslave";
	}
	return found;
}

static struct value list_masked_paths(struct arena *a, const struct oci_host *host)
{
	struct value list = string_list(a, masked_paths, ARRAY_SIZE(masked_paths));

	for (unsigned cpu = 0; cpu < host->throttle_cpus; cpu++)
		value_append(a, &list,
			     value_str(arena_printf(
				     a, "/sys/devices/system/cpu/cpu%u/thermal_throttle", cpu)));
	return list;
}

static struct err *write_linux(struct arena *a, const struct oci_spec_input *in,
			       uint64_t capabilities, struct value *spec)
{
	struct value *linux_ = value_set(a, spec, "linux", value_object());
	const char *propagation = find_root_propagation(in);
	bool unmasked =
		is_privileged(in) ||
		value_is(value_path(in->container, "securityContext.procMount"), "Unmasked");

	value_reserve(a, linux_, 12);
	value_set_str(a, linux_, "cgroupsPath", in->cgroup);
	write_namespaces(a, in, linux_);
	if (oci_has_own_users(in->pod))
		TRY(write_id_mappings(a, in, linux_));
	write_resources(a, in, linux_);
	write_devices(a, in, linux_);
	if (propagation != NULL)
		value_set_str(a, linux_, "rootfsPropagation", propagation);
	if (in->selinux.file != NULL && in->selinux.file[0] != '\0')
		value_set_str(a, linux_, "mountLabel", in->selinux.file);
	if (!unmasked) {
		value_set(a, linux_, "maskedPaths", list_masked_paths(a, &in->host));
		value_set(a, linux_, "readonlyPaths",
			  string_list(a, readonly_paths, ARRAY_SIZE(readonly_paths)));
	}
	return write_seccomp(a, in, capabilities, linux_);
}

struct err *oci_spec_write(struct arena *a, const struct oci_spec_input *in, struct buf *out)
{
	struct value spec = value_object();
	uint64_t capabilities = 0;
	struct value *root;

	TRY(resolve_capabilities(in, &capabilities));
	value_reserve(a, &spec, 8);
	value_set_str(a, &spec, "ociVersion", "1.0.2");
	write_process(a, in, capabilities, &spec);
	root = value_set(a, &spec, "root", value_object());
	value_set_str(a, root, "path", in->rootfs);
	value_set(a, root, "readonly",
		  value_bool(value_true(
			  value_path(in->container, "securityContext.readOnlyRootFilesystem"))));
	write_mounts(a, in, &spec);
	TRY(write_linux(a, in, capabilities, &spec));
	oci_grant_apply(a, in->grant, &spec);
	json_write(out, &spec);
	return NULL;
}
