/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: collects the input of a container's config.json: the pod's object, the environment
 * (env.c), the paths of volumes and the agent's own files. oci_spec.c writes it.
 */
#include <errno.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/storage/disk/inside.h"
#include "agent/storage/disk/remove.h"
#include "agent/storage/disk/usage.h"
#include "agent/runtime/image/image_volume.h"
#include "agent/pod/confine/swap.h"
#include "agent/pod/container_start.h"
#include "agent/pod/mount_points.h"
#include "agent/pod/runtime_class.h"
#include "agent/pod/status.h"
#include "base/limits.h"

#define CONTAINER_PATHS    5 /* hosts, hostname, resolv.conf, shm and the termination log. */
#define ENV_FILE_BYTES_MAX (1024 * 1024)

struct err *container_env_files_find(struct container_start *s)
{
	struct pod_worker *w = s->c->worker;
	struct pod_volumes *v = w->pods->config.volumes;

	s->env_file_count = env_file_needs(&s->a, s->spec, &s->env_files);
	for (size_t i = 0; i < s->env_file_count; i++) {
		struct env_file *f = &s->env_files[i];
		struct value mount = value_object();
		struct pod_mount m = { 0 };

		/* The container need not mount this volume itself. */
		value_set_str(&s->a, &mount, "name", f->volume);
		TRY(v->ops->mount_of(v, &s->tree->pod, pod_dir(&s->a, w), &mount, "", &s->a, &m));
		f->directory = m.source;
	}
	return NULL;
}

static struct err *read_env_file(struct arena *a, struct env_file *f)
{
	int64_t size = 0;
	scoped_fd fd = f->directory != NULL ? disk_open_inside(f->directory, f->path, &size) : -1;
	uint8_t *text;
	ssize_t n;

	if (fd < 0)
		return NULL;
	if (size > ENV_FILE_BYTES_MAX)
		return err_new(ERR_TOO_LARGE, "env file %s is longer than %d bytes", f->path,
			       ENV_FILE_BYTES_MAX);
	text = arena_alloc(a, (size_t)size + 1);
	n = read(fd, text, (size_t)size);
	if (n < 0)
		return err_errno(errno, "cannot read env file %s", f->path);
	f->text = BYTES(text, (size_t)n);
	f->found = true;
	return NULL;
}

struct err *container_env_files_read(struct container_start *s)
{
	for (size_t i = 0; i < s->env_file_count; i++)
		TRY(read_env_file(&s->a, &s->env_files[i]));
	return NULL;
}

/* Whether another mount would hide a volume of the image, which then is not worth a copy. */
static bool is_covered(struct container_start *s, const char *path)
{
	static const char *const system[] = { "/proc", "/sys", "/dev" };
	const struct value *mounts = value_get(s->spec, "volumeMounts");
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(system); i++)
		if (oci_path_is_in(path, system[i]))
			return true;
	VALUE_FOR(mount, mounts)
		if (oci_path_is_in(path,
				   oci_path_clean(&a, value_get_cstr(&a, mount, "mountPath"))))
			return true;
	return strcmp(path, "/") == 0;
}

/*
 * Each VOLUME of the image is a directory in the bundle, which begins as a copy (containerd:
 * WithVolumes). Unlike containerd's, it never hides a part of the pod's volumes: what a database
 * writes below the mount of its claim must reach the claim.
 */
struct err *container_image_volumes_copy(struct container_start *s)
{
	const char *const *volumes = s->rootfs.config.volumes;
	size_t count = 0;

	while (volumes[count] != NULL)
		count++;
	if (count > LIMIT_IMAGE_VOLUMES)
		return err_new(ERR_TOO_LARGE, "the image has more than %d volumes",
			       (int)LIMIT_IMAGE_VOLUMES);
	s->own_volumes = arena_zalloc(&s->a, (count + 1) * sizeof(*s->own_volumes));
	for (size_t i = 0; i < count; i++) {
		const struct oci_mount m = {
			.source = arena_printf(&s->a, "%s/volume-%zu", s->bundle, i),
			.destination = oci_path_clean(&s->a, volumes[i]),
			.lowest = true,
		};
		scoped_free char *from = is_covered(s, m.destination)
						 ? NULL
						 : disk_dir_inside(s->rootfs.rootfs, m.destination);

		if (from == NULL) /* Also for a file, which stays in the root file system. */
			continue;
		TRY(disk_remove(m.source)); /* That of an interrupted start. */
		TRY(err_wrap(image_volume_create(from, m.source, s->rootfs.label ?: ""),
			     "cannot copy the volume %s of the image", m.destination));
		/* As in the root file system, only what the container adds is ephemeral storage. */
		TRY(disk_usage_mark(m.source));
		s->own_volumes[s->own_volume_count++] = m;
	}
	return NULL;
}

static const struct value *find_fetched(void *data, const char *resource, const char *name)
{
	struct container_start *s = data;

	for (size_t i = 0; i < s->fetch_count; i++) {
		struct fetch *f = &s->fetches[i];

		if (strcmp(f->need.resource, resource) == 0 && strcmp(f->need.name, name) == 0)
			return f->found ? &f->object : NULL;
	}
	return NULL;
}

static const char *get_hostname(struct container_start *s)
{
	struct runtime_sandbox sandbox = { 0 };

	pod_worker_sandbox(s->c->worker, &sandbox, &s->a);
	return sandbox.hostname;
}

static struct err *build_environment(struct container_start *s, struct env_list *ret,
				     struct env_list *ret_seen)
{
	struct pod_worker *w = s->c->worker;
	const struct pods_config *config = &w->pods->config;
	const struct value *links = value_path(&s->tree->pod, "spec.enableServiceLinks");
	struct env_list services = { 0 };
	struct env_input in = {
		.pod = &s->tree->pod,
		.container = s->spec,
		.hostname = get_hostname(s),
		.image_env = s->rootfs.config.env,
		.services = &services,
		.allocatable = value_path(&w->pods->node, "status.allocatable"),
		.object = find_fetched,
		.data = s,
		.files = s->env_files,
		.file_count = s->env_file_count,
	};

	for (int i = 0; i < POD_IPS_MAX; i++) {
		in.host_ips[i] = config->host_ips[i];
		in.pod_ips[i] = i < w->record.ip_count ? w->record.ips[i] : NULL;
	}
	/* A static pod starts without a master. */
	if (!services_synced(w->pods->services) && !w->is_static)
		return err_new(ERR_UNAVAILABLE, "services have not yet been read at least once, "
						"cannot construct envvars");
	services_env(w->pods->services, &s->a, w->ns, links == NULL || value_true(links),
		     &services);
	/* Like those of Services, they replace the image's variables but not the pod's. */
	container_grant_add_env(s, &services);
	return env_build(&s->a, &in, ret, ret_seen);
}

/* Mounts that every container gets from the agent. */
static size_t add_agent_mounts(struct container_start *s, struct oci_mount *m)
{
	static const char *const etc[] = { "hosts", "hostname", "resolv.conf" };
	struct pod_worker *w = s->c->worker;
	const char *dir = pod_dir(&s->a, w);
	char *message = value_get_cstr(&s->a, s->spec, "terminationMessagePath");
	bool host_ipc = value_true(value_path(&s->tree->pod, "spec.hostIPC"));
	bool fixed = value_true(value_path(s->spec, "securityContext.readOnlyRootFilesystem"));
	size_t n = 0;

	for (size_t i = 0; i < ARRAY_SIZE(etc); i++)
		m[n++] = (struct oci_mount){
			.source = arena_printf(&s->a, "%s/etc/%s", dir, etc[i]),
			.destination = arena_printf(&s->a, "/etc/%s", etc[i]),
			.idmap = w->users.count != 0,
			.read_only = fixed && i > 0, /* Like kubelet, /etc/hosts stays writable. */
		};
	m[n++] = (struct oci_mount){
		.source = host_ipc ? "/dev/shm" : arena_printf(&s->a, "%s/sandbox/shm", dir),
		.destination = "/dev/shm",
	};
	m[n++] = (struct oci_mount){
		.source = arena_printf(&s->a, "%s/termination-log", s->bundle),
		.idmap = w->users.count != 0,
		.destination = message[0] != '\0' ? oci_path_clean(&s->a, message)
						  : "/dev/termination-log",
	};
	return n;
}

static struct err *resolve_sub_path(struct container_start *s, const struct value *mount,
				    const struct env_list *env, const char **ret)
{
	const struct value *expr = value_get(mount, "subPathExpr");
	char *missing = NULL;

	*ret = value_get_cstr(&s->a, mount, "subPath");
	if (value_bytes(expr).len == 0)
		return NULL;
	*ret = expand(&s->a, value_cstr(&s->a, expr), env, &missing);
	if (missing != NULL)
		return err_new(ERR_INVALID, "missing value for %s", missing);
	return NULL;
}

/* A volume mounted by the pod takes precedence over the agent's own mount. */
static void add_mount_unless_present(struct oci_mount *out, size_t volume_count,
				     const struct oci_mount *more, size_t more_count, size_t *n)
{
	for (size_t i = 0; i < more_count; i++) {
		bool taken = false;

		for (size_t k = 0; k < volume_count; k++)
			taken |= strcmp(out[k].destination, more[i].destination) == 0;
		if (!taken)
			out[(*n)++] = more[i];
	}
}

static struct err *build_mounts(struct container_start *s, const struct env_list *env,
				struct oci_mount **ret, size_t *ret_count)
{
	struct pod_volumes *v = s->c->worker->pods->config.volumes;
	const struct value *list = value_get(s->spec, "volumeMounts");
	struct oci_mount *out = arena_zalloc(
		&s->a, (value_count(list) + CONTAINER_PATHS + s->own_volume_count) * sizeof(*out));
	struct oci_mount own[CONTAINER_PATHS];
	const bool can_recurse = runtime_class_has_recursive_read_only(s->c->worker);
	size_t own_count = add_agent_mounts(s, own), n = 0, commands = 0;

	s->mount_commands =
		arena_zalloc(&s->a, (value_count(list) + 1) * sizeof(*s->mount_commands));
	VALUE_FOR(mount, list) {
		struct pod_mount m = {
			.image = container_image_volume(s, value_get_cstr(&s->a, mount, "name")),
			.container = pod_worker_container(s->c)->name,
		};
		const char *sub = "";

		TRY(resolve_sub_path(s, mount, env, &sub));
		s->runtime_refuses = m.image != NULL; /* A subPath that the image lacks. */
		TRY(v->ops->mount_of(v, &s->tree->pod, pod_dir(&s->a, s->c->worker), mount, sub,
				     &s->a, &m));
		s->runtime_refuses = false;
		if (m.command != NULL)
			s->mount_commands[commands++] = m.command;
		out[n++] = (struct oci_mount){
			.source = m.source,
			.destination = oci_path_clean(&s->a, m.destination),
			.type = m.type,
			.idmap = s->c->worker->users.count != 0 && !m.is_mapped,
			.read_only = m.read_only,
			.recursive_read_only =
				m.read_only && pod_mount_is_recursive(mount, can_recurse),
			.propagation = m.propagation,
		};
	}
	TRY(pod_mount_points_make(&s->tree->pod, s->spec, out));
	add_mount_unless_present(out, value_count(list), s->own_volumes, s->own_volume_count, &n);
	add_mount_unless_present(out, value_count(list), own, own_count, &n);
	*ret = out;
	*ret_count = n;
	return NULL;
}

/* volumeDevices: block devices of the node, under the container's names for them. */
static struct err *add_block_devices(struct container_start *s)
{
	struct pod_volumes *v = s->c->worker->pods->config.volumes;
	const struct value *list = value_get(s->spec, "volumeDevices");
	size_t count = value_count(list);
	struct oci_device *all = arena_zalloc(&s->a, (s->device_count + count + 1) * sizeof(*all));

	if (count == 0)
		return NULL;
	if (s->device_count > 0)
		memcpy(all, s->devices, s->device_count * sizeof(*all));
	for (size_t i = 0; i < count; i++) {
		const struct value *device = value_at(list, i);
		const char *path = NULL;
		bool read_only = false;
		struct stat st;

		TRY(v->ops->device_of(v, &s->tree->pod, value_get_cstr(&s->a, device, "name"),
				      &s->a, &path, &read_only));
		if (stat(path, &st) != 0 || !S_ISBLK(st.st_mode))
			return err_new(ERR_NOT_FOUND, "%s is not a block device", path);
		all[s->device_count++] = (struct oci_device){
			.path = value_get_cstr(&s->a, device, "devicePath"),
			.source = path,
			.type = 'b',
			.major = major(st.st_rdev),
			.minor = minor(st.st_rdev),
			.mode = st.st_mode & 07777,
			.uid = st.st_uid,
			.gid = st.st_gid,
			.access = read_only ? "r" : "rwm",
		};
	}
	s->devices = all;
	return NULL;
}

static struct err *add_volume_groups(struct container_start *s)
{
	struct pod_volumes *v = s->c->worker->pods->config.volumes;
	uint32_t *groups = NULL;
	size_t count =
		v->ops->groups_of != NULL ? v->ops->groups_of(v, &s->tree->pod, &s->a, &groups) : 0;

	for (size_t i = 0; i < count; i++)
		TRY(container_user_add_group(&s->user, groups[i]));
	return NULL;
}

/* An ephemeral container can join the process namespace of another container
 * (targetContainerName). */
static struct err *find_target_namespace(struct container_start *s, const char **ret)
{
	struct pod_worker *w = s->c->worker;
	struct runtime *r = w->pods->config.runtime;
	const char *name = value_get_cstr(&s->a, s->spec, "targetContainerName");
	struct pod_container *target;
	struct runtime_container rc = { 0 };
	struct runtime_status status;

	if (name[0] == '\0')
		return NULL;
	target = pod_record_find(&w->record, name);
	if (target == NULL || target->id[0] == '\0')
		return err_new(ERR_NOT_FOUND, "unable to find target container %s", name);
	if (container_uses_cri(s)) {
		s->target_id = arena_strdup(&s->a, target->id);
		return NULL;
	}
	container_runtime_args(pod_worker_run(w, target), &rc, &s->a);
	r->ops->status(r, &rc, &status);
	if (status.state != RUNTIME_RUNNING)
		return err_new(ERR_INVALID, "target container %s is not running", name);
	*ret = arena_printf(&s->a, "/proc/%d/ns/pid", status.pid);
	return NULL;
}

struct selinux_labels container_labels(struct container_start *s)
{
	return selinux_container_labels(&s->a, s->c->worker->pods->config.selinux, &s->tree->pod,
					s->spec);
}

/* A CRI runtime adds the image's variables, and its command if the pod has none. */
static struct err *set_process(struct container_start *s, const struct env_list *env,
			       const struct env_list *seen, struct oci_spec_input *in)
{
	static const char *const none[] = { NULL };
	const bool is_of_image = value_empty(value_get(s->spec, "command")) &&
				 value_empty(value_get(s->spec, "args"));
	struct err *e;

	in->env = (const char *const *)env->items;
	if (container_uses_cri(s)) {
		const char **own = arena_zalloc(&s->a, (seen->count + 1) * sizeof(char *));

		for (size_t i = 0; i < seen->count; i++)
			own[i] = seen->items[i];
		in->env = own;
		in->args = none;
		in->uid = s->user.name[0] != '\0' ? 0 : in->uid;
		if (is_of_image)
			return NULL;
	}
	e = command_build(&s->a, s->spec, &s->rootfs.config, seen, &in->args);
	return is_of_image ? container_refuse_as_runtime(s, e) : e;
}

struct err *container_config_write(struct container_start *s)
{
	struct pod_worker *w = s->c->worker;
	const char *dir = value_get_cstr(&s->a, s->spec, "workingDir");
	struct env_list env = { 0 }, seen = { 0 };
	struct oci_mount *list = NULL;
	struct oci_spec_input in = {
		.pod = &s->tree->pod,
		.container = s->spec,
		.uid = s->user.uid,
		.gid = s->user.gid,
		.rootfs = s->rootfs.rootfs,
		.sandbox_dir = arena_printf(&s->a, "%s/sandbox", pod_dir(&s->a, w)),
		.cgroup =
			arena_printf(&s->a, "%s/%s", pod_cgroup(&s->a, w), s->rootfs.container_id),
		.seccomp = s->seccomp,
		.seccomp_default = w->pods->config.keys->seccomp_default,
		.apparmor = s->apparmor,
		.users = w->users,
		.swap_bytes = swap_of_container(&s->tree->pod, s->spec, &w->pods->host),
		.host = w->pods->host,
		.selinux = container_labels(s),
	};

	TRY(add_volume_groups(s));
	in.groups = s->user.groups;
	in.group_count = s->user.group_count;
	TRY(add_block_devices(s));
	in.devices = s->devices;
	in.device_count = s->device_count;
	TRY(find_target_namespace(s, &in.pid_namespace));
	TRY(build_environment(s, &env, &seen));
	TRY(set_process(s, &env, &seen, &in));
	TRY(build_mounts(s, &seen, &list, &in.mount_count));
	in.mounts = list;
	TRY(container_grant_add(s, &in));
	in.cwd = dir[0] != '\0' ? dir
		 : s->rootfs.config.working_dir != NULL && s->rootfs.config.working_dir[0] != '\0'
			 ? s->rootfs.config.working_dir
			 : "/";
	s->input = in;
	pod_worker_sandbox(w, &s->sandbox, &s->a);
	s->sandbox.pod = in.pod;
	if (s->sandbox.handler == NULL)
		return err_new(ERR_IO, "cannot read the saved handler of the pod's RuntimeClass");
	return oci_spec_write(&s->a, &in, &s->config);
}
