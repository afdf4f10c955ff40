/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: connects the worker of a pod and the starts of its containers to agent/pod/devices. */
#include "agent/pod/pod_devices.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/pod/admit.h"
#include "agent/pod/container_start.h"
#include "base/limits.h"
#include "base/os/directory.h"

void agent_pods_wake(struct pods *p, const char *uid)
{
	struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));

	if (w == NULL || pod_worker_closing(w))
		return;
	report_soon(w);
	pod_worker_tick_soon(w);
}

static bool is_ending(const struct pod_worker *w)
{
	return pod_is_deleted(&w->record) || pod_is_finished(&w->tree->pod, &w->record);
}

bool agent_pods_is_ending(const struct pods *p, const char *uid)
{
	const struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));

	return w == NULL || is_ending(w);
}

static bool has_stopped(const struct pod_record *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (r->containers[i].phase != CONTAINER_NONE &&
		    r->containers[i].phase != CONTAINER_EXITED)
			return false;
	return r->sandbox == SANDBOX_NONE && !r->busy;
}

bool pod_devices_update(struct pod_worker *w)
{
	struct pod_devices *d = w->pods->config.devices;

	if (d == NULL)
		return true;
	if (!is_ending(w))
		return d->ops->acquire(d, &w->tree->pod, w->record.sandbox == SANDBOX_READY);
	if (has_stopped(&w->record))
		d->ops->release(d, w->uid);
	return false;
}

bool pod_has_claims(const struct pod_worker *w)
{
	struct pod_devices *d = w->pods->config.devices;

	return d != NULL && pod_worker_is(w, WORKER_MANAGING) && d->ops->has_claims(d, w->uid);
}

bool pod_has_cpus(const struct pod_worker *w, const char *container)
{
	struct pod_devices *d = w->pods->config.devices;

	return d != NULL && d->ops->has_cpus(d, w->uid, container);
}

static bool have_same_cpu(const struct value *x, const struct value *y, const char *list)
{
	for (size_t i = 0; i < value_count(value_path(x, list)); i++)
		if (oci_resource(value_at(value_path(x, list), i), "limits", "cpu") !=
		    oci_resource(value_at(value_path(y, list), i), "limits", "cpu"))
			return false;
	return true;
}

bool pod_cpus_admit_resize(const struct pod_worker *w, const struct value *wanted,
			   struct admit_refusal *ret)
{
	const struct pod_devices *d = w->pods->config.devices;
	const struct value *pod = &w->tree->pod;

	if (d == NULL || !d->static_cpus || strcmp(oci_qos_class(pod), "Guaranteed") != 0 ||
	    (have_same_cpu(pod, wanted, "spec.containers") &&
	     have_same_cpu(pod, wanted, "spec.initContainers")))
		return true;
	ret->reason = "Infeasible";
	ret->message =
		"the CPUs of a Guaranteed pod cannot change with the cpuManagerPolicy static";
	return false;
}

bool pod_devices_pre_start(struct pod_worker *w, const char *container)
{
	struct pod_devices *d = w->pods->config.devices;

	return d == NULL || d->ops->pre_start(d, w->uid, container);
}

/* A pod that has ended keeps the last health of its devices, which may say why it failed. */
void pod_devices_add_health(const struct pod_worker *w, struct arena *a,
			    const struct value *previous, struct value *status)
{
	struct pod_devices *d = w->pods->config.devices;
	struct value *list = value_get(status, "containerStatuses");

	for (size_t i = 0; d != NULL && i < value_count(list); i++) {
		const struct value *before = value_at(value_get(previous, "containerStatuses"), i);
		struct value *now = value_at(list, i), health;
		const char *name = value_get_cstr(a, now, "name");

		health = d->ops->health(d, &w->tree->pod, pod_record_find(&w->record, name)->spec,
					a);
		if (value_count(&health) > 0)
			value_set(a, now, "allocatedResourcesStatus", health);
		else if (value_is(value_get(before, "name"), name))
			value_take(a, now, before, "allocatedResourcesStatus");
	}
}

/* ---- Containers ---- */

void container_grant_find(struct container_start *s)
{
	struct pod_devices *d = s->c->worker->pods->config.devices;

	if (d != NULL)
		d->ops->grant(d, &s->tree->pod, s->spec, &s->a, &s->grant);
}

/* Appends the devices and directories in a directory. [fields: unchecked] */
static bool add_children(struct arena *a, struct value parent, struct value *list)
{
	static const char *const keys[] = { "hostPath", "containerPath" };
	scoped_dir *dir = opendir(value_get_cstr(a, &parent, "hostPath"));

	if (dir == NULL)
		return false;
	DIR_FOR(d, dir) {
		struct value *child;

		if (d->d_name[0] == '.' ||
		    (d->d_type != DT_CHR && d->d_type != DT_BLK && d->d_type != DT_DIR))
			continue;
		child = value_append(a, list, value_copy(a, &parent));
		for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
			value_set_str(a, child, keys[i],
				      arena_printf(a, "%s/%s", value_get_cstr(a, &parent, keys[i]),
						   d->d_name));
	}
	return true;
}

/* A directory such as /dev/snd stands for the devices below it, as in containerd. */
static struct err *expand_directories(struct arena *a, struct value *nodes)
{
	struct value queue = *nodes;

	*nodes = value_list();
	for (size_t i = 0; i < value_item_count(&queue); i++) {
		if (value_count(&queue) > LIMIT_CONTAINER_DEVICE_EDITS)
			return err_new(ERR_TOO_LARGE, "device plugins add more than %d devices",
				       (int)LIMIT_CONTAINER_DEVICE_EDITS);
		if (!add_children(a, *value_item(&queue, i), &queue))
			value_append(a, nodes, *value_item(&queue, i));
	}
	return NULL;
}

/* Plugins rely on containerd creating a directory where nothing is. */
static struct err *make_sources(struct arena *a, const struct value *mounts)
{
	VALUE_FOR(mount, mounts) {
		const char *path = value_get_cstr(a, mount, "hostPath");

		if (path[0] != '/')
			return err_new(ERR_INVALID,
				       "the mount \"%.256s\" of a device plugin is not absolute",
				       path);
		if (access(path, F_OK) != 0)
			TRY(dir_make(path, 0755));
	}
	return NULL;
}

struct err *container_grant_read(struct container_start *s)
{
	struct pod_devices *d = s->c->worker->pods->config.devices;
	struct err *e = expand_directories(&s->a, &s->grant.nodes);

	if (e == NULL)
		e = make_sources(&s->a, &s->grant.mounts);
	if (e == NULL && d != NULL)
		e = d->ops->resolve(d, &s->a, &s->grant.oci);
	s->runtime_refuses = e != NULL;
	return e;
}

void container_grant_add_env(struct container_start *s, struct env_list *env)
{
	for (size_t i = 0; i < value_member_count(&s->grant.env); i++) {
		const struct member *m = value_member_at(&s->grant.env, i);

		env_set(&s->a, env, arena_text(&s->a, member_key(m)), value_cstr(&s->a, &m->value));
	}
}

/* The first mount of a path stays. [fields: unchecked] */
static void add_mounts(struct arena *a, const struct value *list, struct oci_spec_input *in)
{
	struct oci_mount *all =
		arena_alloc(a, (in->mount_count + value_count(list) + 1) * sizeof(*all));

	for (size_t i = 0; i < in->mount_count; i++)
		all[i] = in->mounts[i];
	in->mounts = all;
	VALUE_FOR(m, list) {
		const char *path = oci_path_clean(a, value_get_cstr(a, m, "containerPath"));
		size_t at = 0;

		while (at < in->mount_count && strcmp(all[at].destination, path) != 0)
			at++;
		if (at == in->mount_count)
			all[in->mount_count++] = (struct oci_mount){
				.source = value_get_cstr(a, m, "hostPath"),
				.destination = path,
				.idmap = in->users.count != 0,
				.read_only = value_true(value_get(m, "readOnly")),
			};
	}
}

/* Of two devices of plugins at one path the first stays. [fields: unchecked] */
static struct err *add_nodes(struct arena *a, const struct value *list, struct oci_spec_input *in)
{
	struct oci_device *all =
		arena_alloc(a, (in->device_count + value_count(list) + 1) * sizeof(*all));

	for (size_t i = 0; i < in->device_count; i++)
		all[i] = in->devices[i];
	in->devices = all;
	for (size_t i = value_count(list); i-- > 0;) {
		const struct value *node = value_at(list, i);
		const char *host = value_get_cstr(a, node, "hostPath");
		const char *path = value_get_cstr(a, node, "containerPath");
		struct stat st;
		size_t at = 0;

		if (stat(host, &st) != 0)
			return err_errno(errno, "cannot find the device %s of a device plugin",
					 host);
		if (!S_ISCHR(st.st_mode) && !S_ISBLK(st.st_mode))
			return err_new(ERR_INVALID, "%s of a device plugin is not a device", host);
		while (at < in->device_count && strcmp(all[at].path, path) != 0)
			at++;
		in->device_count += at == in->device_count;
		all[at] = (struct oci_device){
			.path = path,
			.source = host,
			.type = S_ISBLK(st.st_mode) ? 'b' : 'c',
			.major = major(st.st_rdev),
			.minor = minor(st.st_rdev),
			.mode = st.st_mode & 07777,
			.uid = st.st_uid,
			.gid = st.st_gid,
			.access = value_get_cstr(a, node, "permissions"),
		};
	}
	return NULL;
}

/* As containerd's device_ownership_from_security_context: not those that `privileged` adds. */
static void give_to_user(struct arena *a, struct oci_spec_input *in)
{
	struct oci_device *all = arena_dup(a, in->devices, (in->device_count + 1) * sizeof(*all));

	for (size_t i = 0; i < in->device_count; i++) {
		if (all[i].source != NULL && in->uid != 0)
			all[i].uid = in->uid;
		if (all[i].source != NULL && in->gid != 0)
			all[i].gid = in->gid;
	}
	in->devices = all;
}

struct err *container_grant_add(struct container_start *s, struct oci_spec_input *in)
{
	struct err *e = add_nodes(&s->a, &s->grant.nodes, in);

	s->runtime_refuses = e != NULL;
	if (s->c->worker->pods->config.keys->confine.own_devices)
		give_to_user(&s->a, in);
	add_mounts(&s->a, &s->grant.mounts, in);
	in->grant = &s->grant.oci;
	return e;
}
