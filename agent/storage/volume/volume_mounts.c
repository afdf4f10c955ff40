/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: maps volumeMounts and volumeDevices of a container to paths on the node. The volumes are set up
 * then; a subPath gets a bind mount of its own, because the container can change the path.
 */
#include "agent/storage/volume/volumes_impl.h"

#include <stdio.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/storage/volume/volume_host.h"
#include "agent/storage/volume/volume_job.h"
#include "api/machinery/metadata.h"
#include "base/os/file.h"

static bool is_read_only(enum volume_kind kind)
{
	return kind == VOLUME_CONFIG_MAP || kind == VOLUME_SECRET || kind == VOLUME_DOWNWARD_API ||
	       kind == VOLUME_PROJECTED || kind == VOLUME_IMAGE;
}

static bool holds_kubelet_pods(const char *kubelet, const char *path)
{
	size_t len = strlen(kubelet);

	while (len > 0 && kubelet[len - 1] == '/')
		len--;
	if (strncmp(path, kubelet, len) != 0)
		return false;
	if (strncmp(path + len, "/pods", strlen("/pods")) == 0)
		len += strlen("/pods");
	return path[len + strspn(path + len, "/")] == '\0';
}

/*
 * kubelet's emptyDir is a plain directory, so log collectors ask for no propagation to read those of
 * later pods. Here it is a mount (kubelet_paths.h). recursiveReadOnly excludes propagation.
 */
static bool needs_later_mounts(const struct volumes *all, const struct volume *v,
			       const struct value *mount, const char *source)
{
	const struct value *recursive = value_get(mount, "recursiveReadOnly");

	return v->kind == VOLUME_HOST_PATH && all->config.kubelet != NULL &&
	       value_get(mount, "mountPropagation") == NULL &&
	       (recursive == NULL || value_is(recursive, "Disabled")) &&
	       holds_kubelet_pods(all->config.kubelet, source);
}

static struct err *prepare_propagation(const struct value *mount, bool from_node,
				       struct pod_mount *m)
{
	const struct value *mode = value_get(mount, "mountPropagation");
	const bool both = value_is(mode, "Bidirectional");

	from_node |= value_is(mode, "HostToContainer");
	m->propagation = both ? "rshared" : from_node ? "rslave" : "rprivate";
	return both || from_node ? disk_share_mount(m->source, from_node) : NULL;
}

/* Validates an expanded subPathExpr; the messages are kubelet's (makeMounts). */
static struct err *check_sub_path(const char *path)
{
	if (path[0] == '/')
		return err_new(ERR_INVALID, "error SubPath `%s` must not be an absolute path",
			       path);
	for (const char *p = path; *p != '\0';) {
		size_t len = strcspn(p, "/");

		if (len == 2 && strncmp(p, "..", 2) == 0)
			return err_new(ERR_INVALID,
				       "unable to provision SubPath `%s`: must not contain '..'",
				       path);
		p += len + (p[len] == '/' ? 1 : 0);
	}
	return NULL;
}

/* Each container has its own target, which only changes while that container is not running. */
static struct err *bind_sub_path(struct arena *a, const char *dir, const struct volume *v,
				 bool is_replicated, const char *sub_path, struct pod_mount *m)
{
	const char *whose = arena_printf(a, "%s/%s", m->container, sub_path);
	char *target = arena_printf(a, "%s/volume-subpaths/%s-%016llx", dir, v->name,
				    (unsigned long long)volume_path_hash(whose));
	struct err *e;

	TRY(check_sub_path(sub_path));
	e = dir_make(arena_printf(a, "%s/volume-subpaths", dir), 0750);
	if (e == NULL && is_replicated)
		m->command = volume_job_sub_path_command(a, m->source, sub_path, target);
	else if (e == NULL)
		e = host_bind_sub_path(m->source, sub_path, v->kind != VOLUME_IMAGE, target);
	if (e != NULL)
		return err_wrap(e,
				"failed to prepare subPath for volumeMount \"%s\" of container "
				"\"%s\"",
				v->name, m->container);
	m->source = target;
	return NULL;
}

/* Whether another program has deleted or unmounted a volume that the agent itself provides. */
static bool is_lost(struct arena *a, const struct volume *v, const char *path)
{
	if (v->kind == VOLUME_HOST_PATH || v->kind == VOLUME_CLAIM || v->kind == VOLUME_IMAGE)
		return false;
	if (v->kind != VOLUME_EMPTY_DIR)
		path = arena_printf(a, "%s/..data", path);
	else if (volume_is_in_memory(v))
		return !disk_is_mount(path);
	return access(path, F_OK) != 0;
}

struct err *volume_mount_of(struct pod_volumes *base, const struct value *pod, const char *dir,
			    const struct value *mount, const char *sub_path, struct arena *a,
			    struct pod_mount *ret)
{
	struct volumes *v = volumes_of(base);
	const char *name = value_get_cstr(a, mount, "name");
	const char *destination = value_get_cstr(a, mount, "mountPath");
	const char *uid = metadata_uid(a, pod);
	struct volume_pod *p = map_get(&v->pods, BYTES_STR(uid));
	const struct volume *found = p != NULL ? volume_plan_find(&p->plan, name) : NULL;
	struct pod_mount m = { .image = ret->image, .container = ret->container };

	if (found == NULL || !p->live)
		return err_new(ERR_NOT_FOUND, "volume \"%s\" of the pod is not set up", name);
	if (volume_claims_is_block(p->claims, name))
		return err_new(ERR_INVALID,
			       "volume %s has volumeMode Block, but is specified in volumeMounts",
			       name);
	if (found->kind == VOLUME_HOST_PATH)
		m.source = value_get_cstr(a, found->value, "path");
	else if (found->kind == VOLUME_CLAIM)
		m.source = arena_strdup(a, volume_claims_path(p->claims, name));
	else if (found->kind == VOLUME_IMAGE)
		m.source = m.image;
	else
		m.source = arena_printf(a, "%s/%s", dir, found->dir);
	if (is_lost(a, found, m.source)) {
		loop_timer_start(&p->renewal, 0);
		return err_new(ERR_UNAVAILABLE,
			       "volume \"%s\" was removed and is being set up again", name);
	}
	/* A subPath's mount takes it over. */
	TRY(prepare_propagation(mount, needs_later_mounts(v, found, mount, m.source), &m));
	if (sub_path != NULL && sub_path[0] != '\0')
		TRY(bind_sub_path(a, dir, found, volume_claims_is_replicated(p->claims, name),
				  sub_path, &m));
	m.destination = destination[0] == '/' ? destination : arena_printf(a, "/%s", destination);
	m.read_only =
		value_true(value_get(mount, "readOnly")) || is_read_only(found->kind) ||
		(found->kind == VOLUME_CLAIM && value_true(value_get(found->value, "readOnly")));
	m.is_mapped = found->kind == VOLUME_IMAGE || volume_is_in_memory(found);
	*ret = m;
	return NULL;
}

struct err *volume_device_of(struct pod_volumes *base, const struct value *pod, const char *name,
			     struct arena *a, const char **ret_path, bool *ret_read_only)
{
	const char *uid = metadata_uid(a, pod);
	struct volume_pod *p = map_get(&volumes_of(base)->pods, BYTES_STR(uid));
	const struct volume *found = p != NULL ? volume_plan_find(&p->plan, name) : NULL;

	if (found == NULL || !p->live)
		return err_new(ERR_NOT_FOUND, "volume \"%s\" of the pod is not set up", name);
	if (!volume_claims_is_block(p->claims, name))
		return err_new(ERR_INVALID,
			       "volume %s has volumeMode Filesystem, but is specified in "
			       "volumeDevices",
			       name);
	*ret_path = arena_strdup(a, volume_claims_path(p->claims, name));
	*ret_read_only = value_true(value_get(found->value, "readOnly"));
	return NULL;
}

size_t volume_groups_of(struct pod_volumes *base, const struct value *pod, struct arena *a,
			uint32_t **ret)
{
	const struct volume_pod *p = map_get(&volumes_of(base)->pods, metadata_uid_bytes(pod));

	return p != NULL ? volume_claims_groups(p->claims, a, ret) : 0;
}
