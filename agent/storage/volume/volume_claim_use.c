/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: describes, mounts and expands the volumes of resolved claims.
 *
 * The path of a local volume is never created: if it is missing, its disk is not mounted, and data
 * would be written to the node's own disk.
 */
#include "agent/storage/volume/volume_claim_impl.h"

#include <errno.h>
#include <sys/stat.h>

#define LOG_COMPONENT "volume"
#include "agent/storage/csi/csi_mounted.h"
#include "agent/storage/csi/csi_resize.h"
#include "agent/storage/disk/device.h"
#include "agent/storage/volume/volume_host.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/log.h"

#define BLANK_BYTES (INT64_C(16) << 20) /* Of a raw device, read in each attempt. */

static struct claim *find_claim(const struct volume_claims *c, const char *volume)
{
	for (size_t i = 0; i < c->count; i++) {
		if (strcmp(c->items[i].volume, volume) == 0)
			return &c->items[i];
	}
	return NULL;
}

const char *volume_claims_path(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	if (k == NULL)
		return NULL;
	return k->mounted != NULL || k->is_export || k->disk != NULL ? k->mounted : k->path;
}

void volume_claims_add_usage(const struct volume_claims *c, const char *pod_uid,
			     struct volume_survey *s)
{
	for (size_t i = 0; i < c->count; i++) {
		const struct claim *k = &c->items[i];
		struct volume_usage u = {
			.pod = pod_uid, .volume = k->volume, .ns = c->ns, .claim = k->name
		};
		struct csi_health health = { 0 };

		if (k->inlined != NULL)
			u.claim = "";
		if (k->is_csi) {
			u.is_known = csi_mounted_usage(c->config.csi, pod_uid,
						       k->inlined != NULL ? k->volume : k->pv,
						       &u.space, &health);
			u.has_health = health.is_known;
			u.is_abnormal = health.is_abnormal;
			if (u.is_known)
				volume_survey_add(s, &u, NULL);
		} else if (!k->block && !k->is_export && (k->mounted != NULL || k->path != NULL)) {
			volume_survey_add(s, &u, k->mounted != NULL ? k->mounted : k->path);
		}
	}
}

size_t volume_claims_list_directories(const struct volume_claims *c, struct arena *a,
				      struct volume_directory **ret)
{
	size_t count = 0;

	*ret = arena_alloc(a, (c->count + 1) * sizeof(**ret));
	for (const struct claim *k = c->items; k < c->items + c->count; k++) {
		if (k->bytes > 0 && k->path != NULL && !k->block && !k->read_only)
			(*ret)[count++] = (struct volume_directory){ arena_strdup(a, k->path),
								     k->bytes, k->is_local_path };
	}
	return count;
}

static bool is_slow(const struct claim *k)
{
	return k->is_export || k->local || k->disk != NULL;
}

bool volume_claims_will_mount(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	return k != NULL && is_slow(k);
}

bool volume_claims_is_replicated(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	return k != NULL && k->is_replicated;
}

bool volume_claims_are_slow(const struct volume_claims *c)
{
	for (size_t i = 0; i < c->count; i++)
		if (is_slow(&c->items[i]) || c->items[i].is_replicated || c->items[i].needs_data)
			return true;
	return false;
}

size_t volume_claims_groups(const struct volume_claims *c, struct arena *a, uint32_t **ret)
{
	size_t count = 0;

	*ret = arena_zalloc(a, c->count * sizeof(**ret));
	for (size_t i = 0; i < c->count; i++)
		if (c->items[i].gid >= 0)
			(*ret)[count++] = (uint32_t)c->items[i].gid;
	return count;
}

bool volume_claims_is_block(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	return k != NULL && k->block;
}

const char *volume_claims_plugin(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	return k == NULL ? NULL : k->plugin;
}

const char *volume_claims_bound_name(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	return k == NULL || k->plugin == NULL ? NULL : k->pv;
}

bool volume_claims_sets_group(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	if (k != NULL && k->is_csi)
		return k->csi_sets_group;
	return k != NULL && !k->block && !k->read_only &&
	       (k->disk != NULL ? volume_disk_sets_group(k->disk) : k->local);
}

const char *volume_claims_local_source(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	return k != NULL && k->local && !k->block ? k->path : NULL;
}

bool volume_claims_sets_label(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	if (k == NULL || k->block || k->read_only)
		return false;
	if (k->is_csi)
		return k->csi_sets_label;
	return k->disk != NULL ? volume_disk_sets_label(k->disk) : k->local || k->is_local_path;
}

/* ---- Expansion ---- */

static void on_expanded(struct csi_expand *x, struct err *e)
{
	struct claim *k = container_of(x, struct growth, expand)->claim;

	if (x->expanded)
		log_info("expanded a volume", LOG_STR("volume", k->pv));
	else if (e != NULL && e->code != ERR_UNAVAILABLE)
		log_warn("cannot expand a volume", LOG_STR("volume", k->pv), LOG_ERR(e));
	err_free(e); /* The status of the claim shows it. */
	claim_finish(k, NULL);
}

static struct err *grow_volume(struct csi_expand *x)
{
	const struct claim *k = container_of(x, struct growth, expand)->claim;
	struct quantity wanted = csi_resize_read(&x->object, "spec.capacity.storage");

	if (k->disk == NULL)
		return disk_grow_mounted(x->path);
	return volume_disk_expand(k->disk, k->all->config.pod_dir, quantity_value(&x->size),
				  quantity_value(&wanted));
}

static struct growth *growth_new(struct claim *k)
{
	struct growth *g = NEW(struct growth);
	struct value *ref;

	g->claim = k;
	g->volume.name = k->pv;
	g->spec = value_object();
	arena_init(&g->arena, 512);
	ref = value_need_object(&g->arena, &g->spec, "claimRef");
	value_set_str(&g->arena, ref, "namespace", k->all->ns);
	value_set_str(&g->arena, ref, "name", k->name);
	g->expand = (struct csi_expand){
		.volume = &g->volume, .spec = &g->spec, .path = k->mounted, .done = on_expanded
	};
	return g;
}

bool volume_claims_expand(struct volume_claims *c)
{
	for (size_t i = 0; i < c->count; i++) {
		struct claim *k = &c->items[i];

		if (!k->expands || k->read_only || volume_claims_path(c, k->volume) == NULL)
			continue;
		if (k->growth == NULL)
			k->growth = growth_new(k);
		k->busy = true;
		c->busy++;
		/* A directory or a raw device has no file system that the node has mounted. */
		csi_expand_begin_local(c->config.loop, c->config.client, &k->growth->expand,
				       k->mounted != NULL ? grow_volume : NULL);
	}
	return c->busy > 0;
}

/* ---- Mounting ---- */

static struct err *mount_local(struct claim *k, const char *dir)
{
	struct stat st;

	if (stat(k->path, &st) != 0)
		return errno == ENOENT
			       ? err_new(ERR_NOT_FOUND, "path \"%s\" does not exist", k->path)
			       : err_errno(errno, "cannot inspect %s", k->path);
	if (k->block)
		return S_ISBLK(st.st_mode)
			       ? NULL
			       : err_new(ERR_INVALID, "%s is not a block device", k->path);
	if (S_ISDIR(st.st_mode))
		return NULL;
	if (!S_ISBLK(st.st_mode))
		return err_new(ERR_INVALID, "only directory and block device are supported");
	TRY(disk_mount_device(k->path, dir, k->fs_type, k->options, DISK_FORMAT_USUAL));
	/* Never replaced, since volume_claims_path returns it. */
	if (k->mounted == NULL)
		k->mounted = mem_strdup(dir);
	return NULL;
}

static struct err *mount_export(struct claim *k, const char *dir)
{
	TRY(disk_mount_export("nfs", k->path, dir, k->options));
	if (k->mounted == NULL)
		k->mounted = mem_strdup(dir);
	return NULL;
}

static struct err *mount_disk(struct claim *k, const char *dir)
{
	const struct volume_claims_config *config = &k->all->config;
	const char *path;

	TRY(volume_disk_mount(k->disk, config->disks, config->pod_dir, dir, &path));
	if (k->mounted == NULL)
		k->mounted = mem_strdup(path);
	return NULL;
}

/* The step of kubelet that fails with such an error. */
static const char *name_step(const struct claim *k, const struct err *e)
{
	if (k->disk != NULL)
		return e->code == ERR_UNAVAILABLE ? "MountVolume.WaitForAttach"
						  : "MountVolume.MountDevice";
	return e->code == ERR_NOT_FOUND ? "MountVolume.NewMounter initialization"
					: "MountVolume.SetUp";
}

/*
 * A new machine with the name of a lost one has blank disks. A replicated volume knows its copies
 * itself, and no thread may read it (volume_job.h).
 */
static struct err *check_data(struct claim *k)
{
	bool is_empty;

	if (!k->needs_data || k->is_replicated)
		return NULL;
	TRY(disk_check_empty(volume_claims_path(k->all, k->volume), BLANK_BYTES, &is_empty));
	if (is_empty)
		return err_new(ERR_PRECONDITION, "the volume is empty");
	k->needs_data = false;
	return NULL;
}

struct err *volume_claims_mount(struct volume_claims *c, const char *volume, const char *dir)
{
	struct claim *k = find_claim(c, volume);
	struct err *e;

	if (k == NULL || !claim_is_known(k))
		return err_new(ERR_INTERNAL, "the claim of volume \"%s\" is not known", volume);
	if (k->is_csi)
		e = NULL;
	else if (k->disk != NULL)
		e = mount_disk(k, dir);
	else if (k->is_export)
		e = mount_export(k, dir);
	else
		e = k->local ? mount_local(k, dir) : host_path_check(k->path, k->type);
	e = e ?: check_data(k);
	if (e == NULL)
		return NULL;
	if (k->needs_data)
		e = err_wrap(e, "the cluster was restored (" VOLUME_UNVERIFIED_ADVICE ")");
	return err_wrap(e, "%s failed for volume \"%s\" ", name_step(k, e),
			k->pv != NULL ? k->pv : k->volume);
}
