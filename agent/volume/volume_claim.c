/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: resolves claims: claim -> PersistentVolume -> directory or device. Reads single objects,
 * since the Node authorizer allows a node no more.
 *
 * The path of a local volume is never created: if it is missing, its disk is not mounted, and data
 * would be written to the node's own disk.
 */
#include "agent/volume/volume_claim.h"

#include <errno.h>
#include <sys/stat.h>

#define LOG_COMPONENT "volume"
#include "agent/csi/csi_mounted.h"
#include "agent/csi/csi_mounts.h"
#include "agent/disk/device.h"
#include "agent/volume/volume_disk.h"
#include "agent/volume/volume_holder.h"
#include "agent/volume/volume_host.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"
#include "api/machinery/node_match.h"
#include "api/machinery/tripod/local_path.h"
#include "base/log.h"

#define GID_ANNOTATION     "pv.beta.kubernetes.io/gid"
#define OPTIONS_ANNOTATION "volume.beta.kubernetes.io/mount-options"

#define ATTACH_MS      120000
#define ATTACH_POLL_MS 500
/* Of one pod. Each holds its objects and Secrets meanwhile, and all may name the same large one. */
#define CLAIMS_AT_ONCE 8

struct claim {
	struct volume_claims *all;
	char *volume; /* Name of the volume in the pod. */
	char *name;   /* Name of the claim. */
	char *owner;  /* For ephemeral volumes: uid of the pod that must own the claim; NULL =
		      * any. */
	char *uid;
	char *pv;
	char *path;         /* Path on the node. */
	char *mounted;      /* For a block device or an export: where its file system is mounted. */
	char *type;         /* Type of a hostPath. */
	const char *plugin; /* Of the PersistentVolume, for metrics; NULL = not known. */
	char *fs_type, *options;
	int64_t gid; /* Of GID_ANNOTATION; -1 = none. */
	bool local, block;
	bool expands;   /* A local volume whose claim gets its new size from the node. */
	bool is_export; /* path is "server:/path". */
	bool busy;
	struct client_call call;
	bool read_only;                 /* According to the pod. */
	const struct value *inlined;    /* An inline CSI volume of the pod ... */
	const struct value *nfs;        /* ... or NFS export ... */
	const struct value *iscsi, *fc; /* ... or disk. */
	struct volume_disk *disk;       /* Also that of a claim. */
	struct loop_timer poll;
	uint64_t since_ms;
	bool is_csi;
	bool csi_sets_group, csi_sets_label; /* Results of the mount. */
	struct csi_mount csi;
	struct growth *growth; /* NULL until the first expansion. */
};

/* The expansion of a local volume. */
struct growth {
	struct claim *claim;
	struct arena arena;
	struct csi_volume volume;
	struct value spec;
	struct csi_expand expand;
};

struct volume_claims {
	struct volume_claims_config config;
	const struct value *pod;
	int64_t group;
	char *ns;
	struct claim *items;
	size_t count;
	size_t busy;
	size_t next; /* The first item that this run has not begun. */
	bool stopped;
};

struct volume_claims *volume_claims_new(const struct volume_claims_config *config)
{
	struct volume_claims *c = NEW(struct volume_claims);

	c->config = *config;
	return c;
}

static void clear_claims(struct volume_claims *c)
{
	for (size_t i = 0; i < c->count; i++) {
		struct claim *k = &c->items[i];

		free(k->volume);
		free(k->name);
		free(k->owner);
		free(k->uid);
		free(k->pv);
		free(k->path);
		free(k->mounted);
		free(k->type);
		free(k->fs_type);
		free(k->options);
		volume_disk_free(k->disk);
		if (k->growth != NULL)
			arena_deinit(&k->growth->arena);
		free(k->growth);
	}
	free(c->items);
	free(c->ns);
	c->items = NULL;
	c->ns = NULL;
	c->count = 0;
}

void volume_claims_free(struct volume_claims *c)
{
	if (c != NULL)
		clear_claims(c);
	free(c);
}

void volume_claims_plan(struct volume_claims *c, const char *ns, const struct value *pod,
			const struct volume_plan *plan)
{
	clear_claims(c);
	c->stopped = false;
	c->pod = pod;
	c->group = plan->fs_group;
	c->ns = mem_strdup(ns);
	c->items = mem_zalloc(max(plan->count, 1) * sizeof(*c->items));
	for (size_t i = 0; i < plan->count; i++) {
		const struct volume *v = &plan->volumes[i];
		struct claim *k = &c->items[c->count];

		if (v->kind != VOLUME_CLAIM)
			continue;
		k->all = c;
		k->gid = -1;
		k->volume = mem_strdup(v->name);
		k->name = mem_strdup(v->claim);
		k->inlined = v->csi;
		k->nfs = v->nfs;
		k->iscsi = v->iscsi;
		k->fc = v->fc;
		k->read_only = value_true(value_get(v->value, "readOnly"));
		k->owner = v->claim_owner != NULL ? mem_strdup(v->claim_owner) : NULL;
		c->count++;
	}
}

static void begin_claims(struct volume_claims *c);

static void finish_claim(struct claim *k, struct err *e)
{
	struct volume_claims *c = k->all;

	k->busy = false;
	c->busy--;
	if (e != NULL)
		c->next = c->count;
	begin_claims(c);
	c->config.done(c->config.data, e);
}

/* kubelet's checkNodeAffinity. Pods with a nodeName in their spec bypass the scheduler, which
 * checks this too. */
static struct err *check_node_affinity(const struct claim *k, struct arena *a,
				       const struct value *spec)
{
	const struct value *required = value_path(spec, "nodeAffinity.required");

	if (required == NULL)
		return NULL;
	if (k->all->config.node->type != VALUE_OBJECT)
		return err_new(
			ERR_UNAVAILABLE,
			"MountVolume.NodeAffinity check failed for volume \"%s\" : the Node is "
			"not known yet",
			k->pv);
	if (node_selected(a, k->all->config.node, required))
		return NULL;
	return err_new(ERR_CONFLICT,
		       "MountVolume.NodeAffinity check failed for volume \"%s\" : no matching "
		       "NodeSelectorTerms",
		       k->pv);
}

static bool names_volume(const struct value *containers, const char *field, const char *volume)
{
	for (size_t i = 0; i < value_count(containers); i++) {
		const struct value *uses = value_get(value_at(containers, i), field);

		for (size_t j = 0; j < value_count(uses); j++)
			if (value_is(value_get(value_at(uses, j), "name"), volume))
				return true;
	}
	return false;
}

/* Must precede mounting, which would format a disk that the pod means to use raw. An ephemeral
 * container fails alone, at its start. */
static struct err *check_volume_mode(const struct claim *k)
{
	const char *wrong = k->block ? "volumeMounts" : "volumeDevices";

	if (!names_volume(value_path(k->all->pod, "spec.initContainers"), wrong, k->volume) &&
	    !names_volume(value_path(k->all->pod, "spec.containers"), wrong, k->volume))
		return NULL;
	return err_new(ERR_INVALID, "volume %s has volumeMode %s, but is specified in %s",
		       k->volume, k->block ? "Block" : "Filesystem", wrong);
}

static struct err *check_access_mode(const struct claim *k, const struct value *spec)
{
	const struct value *modes = value_get(spec, "accessModes");
	struct selinux_volume label;
	scoped_arena a = { 0 };
	struct err *e;

	if (!value_list_has(modes, BYTES_STR("ReadWriteOncePod")))
		return NULL;
	TRY(selinux_volume_decide(&a, k->all->config.selinux, k->all->pod, k->volume, modes, false,
				  &label));
	e = volume_holder_take(k->all->config.pod_dir, k->pv, label.recursive);
	return e == NULL ? NULL : err_wrap(e, "MountVolume.SetUp failed for volume \"%s\" ", k->pv);
}

/* Options in the form of mount(8). */
static char *join_mount_options(const struct value *list)
{
	scoped_buf text = { 0 };

	for (size_t i = 0; i < value_count(list); i++) {
		struct bytes option = value_bytes(value_at(list, i));

		buf_printf(&text, "%s%.*s", i > 0 ? "," : "", (int)option.len,
			   (const char *)option.data);
	}
	return mem_strndup((const char *)text.data, text.len);
}

static void on_csi_mounted(struct csi_mount *mount, struct err *e)
{
	struct claim *k = container_of(mount, struct claim, csi);

	if (e == NULL)
		k->path = mem_strdup(mount->path);
	k->csi_sets_group = mount->sets_group;
	k->csi_sets_label = mount->sets_label;
	csi_mount_deinit(mount);
	finish_claim(k, e == NULL ? NULL
				  : err_wrap(e, "mounting volume \"%s\" ",
					     k->inlined != NULL ? k->volume : k->pv));
}

/* Volumes of a pod with the same claim share one mount. */
static bool is_only_read(const struct claim *k)
{
	const struct volume_claims *c = k->all;

	for (size_t i = 0; i < c->count && k->inlined == NULL; i++)
		if (strcmp(c->items[i].name, k->name) == 0 && !c->items[i].read_only)
			return false;
	return k->read_only;
}

static void begin_csi_mount(struct claim *k, const struct value *spec)
{
	struct volume_claims *c = k->all;

	k->is_csi = true;
	k->csi.done = on_csi_mounted;
	k->csi.group = c->group;
	k->csi.read_only = is_only_read(k);
	k->csi.canceled = c->stopped;
	k->csi.pod_volume = k->volume;
	csi_mount_begin(c->config.csi, &k->csi, c->pod, k->inlined != NULL ? k->volume : k->pv,
			spec, k->inlined);
}

/* options: of the PersistentVolume; NULL = none. */
static void set_export(struct claim *k, const struct value *nfs, const struct value *options)
{
	struct bytes server = value_bytes(value_get(nfs, "server"));
	struct bytes path = value_bytes(value_get(nfs, "path"));
	bool is_ipv6 = memchr(server.data, ':', server.len) != NULL && server.data[0] != '[';
	scoped_free char *list = join_mount_options(options);

	k->is_export = true;
	k->path = mem_printf(is_ipv6 ? "[%.*s]:%.*s" : "%.*s:%.*s", (int)server.len,
			     (const char *)server.data, (int)path.len, (const char *)path.data);
	k->options =
		mem_printf("%s%s%s", list,
			   list[0] != '\0' && value_true(value_get(nfs, "readOnly")) ? "," : "",
			   value_true(value_get(nfs, "readOnly")) ? "ro" : "");
}

static void get_object(struct claim *k, const char *group, const char *resource, const char *ns,
		       const char *name,
		       void (*done)(struct client_call *call, const struct client_answer *answer));

/* ---- disks of a storage network ---- */

/* The next run begins with the claim again. */
static void fail_disk(struct claim *k, struct err *e)
{
	volume_disk_free(k->disk);
	k->disk = NULL;
	finish_claim(k, e);
}

static void on_attachment(struct client_call *call, const struct client_answer *answer)
{
	struct claim *k = container_of(call, struct claim, call);
	uint64_t waited_ms = loop_now_ms(k->all->config.loop) - k->since_ms;

	if (answer->err == NULL)
		finish_claim(k, NULL);
	else if (k->all->stopped)
		fail_disk(k, err_new(ERR_CANCELED, "the pod's volumes are being removed"));
	else if (waited_ms >= ATTACH_MS)
		fail_disk(k, err_new(ERR_UNAVAILABLE,
				     "MountVolume.WaitForAttach failed for volume \"%s\" : the "
				     "volume is not attached to the node",
				     k->pv));
	else
		loop_timer_start(&k->poll, ATTACH_POLL_MS);
}

static void on_poll(struct loop_timer *timer)
{
	struct claim *k = container_of(timer, struct claim, poll);

	get_object(k, "storage.k8s.io", "volumeattachments", "", volume_disk_attachment(k->disk),
		   on_attachment);
}

/* Returns true if the node may not use the disk yet; finish_claim follows. */
static bool await_attachment(struct claim *k)
{
	const struct volume_claims_config *config = &k->all->config;
	struct err *e;

	if (volume_disk_attachment(k->disk) == NULL)
		return false;
	e = volume_disk_reserve(k->disk, config->pod_dir);
	if (e != NULL) {
		fail_disk(k, e);
		return true;
	}
	if (config->on_change != NULL)
		config->on_change(config->change_data);
	k->since_ms = loop_now_ms(config->loop);
	loop_timer_init(&k->poll, config->loop, on_poll);
	on_poll(&k->poll);
	return true;
}

static void on_disk_secret(struct client_call *call, const struct client_answer *answer)
{
	struct claim *k = container_of(call, struct claim, call);
	struct err *e = answer->err == NULL
				? volume_disk_set_secret(k->disk, answer->body)
				: err_new(answer->err->code, "%s", answer->err->message);

	if (e != NULL)
		fail_disk(k, err_wrap(e,
				      "MountVolume.NewMounter initialization failed for volume "
				      "\"%s\" : cannot read its Secret",
				      k->pv != NULL ? k->pv : k->volume));
	else if (!await_attachment(k))
		finish_claim(k, NULL);
}

/* Returns true if something is read or awaited; finish_claim follows. */
static bool begin_disk(struct claim *k, const char *volume, const struct value *spec)
{
	const struct value *name = value_path(k->all->config.node, "metadata.name");
	scoped_free char *node = k->pv != NULL ? mem_text(value_bytes(name)) : NULL;
	const char *ns, *secret;

	k->disk = volume_disk_new(&(struct volume_disk_config){ .volume = volume,
								.spec = spec,
								.read_only = k->read_only,
								.pod = k->all->pod,
								.pod_volume = k->volume,
								.selinux = k->all->config.selinux,
								.node = node });
	if (!volume_disk_secret(k->disk, &ns, &secret))
		return await_attachment(k);
	get_object(k, "", "secrets", ns[0] != '\0' ? ns : k->all->ns, secret, on_disk_secret);
	return true;
}

static const char *find_plugin(const struct value *spec)
{
	static const char *const plugins[][2] = {
		{ "csi", "kubernetes.io/csi" },
		{ "iscsi", "kubernetes.io/iscsi" },
		{ "fc", "kubernetes.io/fc" },
		{ "nfs", "kubernetes.io/nfs" },
		{ "hostPath", "kubernetes.io/host-path" },
		{ "local", "kubernetes.io/local-volume" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(plugins); i++)
		if (value_get(spec, plugins[i][0]) != NULL)
			return plugins[i][1];
	return NULL;
}

/* As with kubelet, an invalid value does not stop the pod. */
static int64_t read_gid(struct arena *a, const struct value *pv)
{
	const char *text = value_cstr(a, metadata_annotation(pv, GID_ANNOTATION));
	char *end;
	int64_t gid = strtoll(text, &end, 10);

	if (text[0] == '\0')
		return -1;
	if (*end == '\0' && gid >= 0 && gid <= INT32_MAX)
		return gid;
	log_warn("ignoring an annotation that is not a group id",
		 LOG_STR("volume", metadata_name(a, pv)), LOG_STR("annotation", GID_ANNOTATION));
	return -1;
}

/* kubelet's MountOptionFromSpec: the deprecated annotation replaces the field, except for CSI. */
static void apply_options_annotation(struct arena *a, struct value *pv)
{
	const struct value *options = metadata_annotation(pv, OPTIONS_ANNOTATION);
	struct value list = value_list();
	char *save = NULL;

	if (options == NULL || value_path(pv, "spec.csi") != NULL)
		return;
	for (char *o = strtok_r(value_cstr(a, options), ",", &save); o != NULL;
	     o = strtok_r(NULL, ",", &save))
		value_append(a, &list, value_str(o));
	value_set(a, value_need_object(a, pv, "spec"), "mountOptions", list);
}

/* A CSI volume is being mounted, or a Secret read, when this returns NULL and *ret_waits is true. */
static struct err *read_volume(struct claim *k, struct bytes body, bool *ret_waits)
{
	scoped_arena a = { 0 };
	const struct value *spec, *source;
	struct value object;
	struct type type;

	arena_init(&a, 8192);
	TRY(codec_storage_read(&a, body, &type, &object));
	apply_options_annotation(&a, &object);
	spec = value_get(&object, "spec");
	/* The volume may have been bound to another claim since. */
	if (!value_is(value_path(spec, "claimRef.uid"), k->uid))
		return err_new(ERR_UNAVAILABLE,
			       "error processing PVC %s/%s: PersistentVolume \"%s\" is bound to "
			       "another claim",
			       k->all->ns, k->name, k->pv);
	k->block = value_is(value_get(spec, "volumeMode"), "Block");
	TRY(check_volume_mode(k));
	TRY(check_node_affinity(k, &a, spec));
	TRY(check_access_mode(k, spec));
	k->plugin = find_plugin(spec);
	k->gid = read_gid(&a, &object);
	if (value_get(spec, "csi") != NULL && k->all->config.csi != NULL) {
		begin_csi_mount(k, spec);
		*ret_waits = true;
		return NULL;
	}
	if (value_get(spec, "iscsi") != NULL || value_get(spec, "fc") != NULL) {
		if (k->all->config.node->type != VALUE_OBJECT)
			return err_new(ERR_UNAVAILABLE, "the Node is not known yet");
		*ret_waits = begin_disk(k, k->pv, spec);
		return NULL;
	}
	if (value_get(spec, "nfs") != NULL) {
		if (k->block)
			return err_new(
				ERR_UNIMPLEMENTED,
				"volume \"%s\" is an export, which cannot have volumeMode Block",
				k->pv);
		set_export(k, value_get(spec, "nfs"), value_get(spec, "mountOptions"));
		return NULL;
	}
	source = value_get(spec, "hostPath");
	k->local = source == NULL;
	if (source == NULL)
		source = value_get(spec, "local");
	if (source == NULL)
		return err_new(ERR_UNIMPLEMENTED,
			       "no volume plugin matched: PersistentVolume \"%s\" is neither "
			       "csi, nfs, iscsi, fc, hostPath nor local",
			       k->pv);
	if (k->block && !k->local)
		return err_new(ERR_UNIMPLEMENTED,
			       "volume \"%s\" is a hostPath, which cannot have volumeMode Block",
			       k->pv);
	/* The built-in provisioner completes the expansion of its volumes itself. */
	k->expands = k->local &&
		     !value_is(metadata_annotation(&object, "pv.kubernetes.io/provisioned-by"),
			       LOCAL_PATH_PROVISIONED_BY);
	k->path = mem_text(value_bytes(value_get(source, "path")));
	k->type = mem_text(value_bytes(value_get(source, "type")));
	k->fs_type = mem_text(value_bytes(value_get(source, "fsType")));
	k->options = join_mount_options(value_get(spec, "mountOptions"));
	return NULL;
}

static void on_volume(struct client_call *call, const struct client_answer *answer)
{
	struct claim *k = container_of(call, struct claim, call);
	bool waits = false;
	struct err *e =
		answer->err == NULL
			? read_volume(k, answer->body, &waits)
			: err_new(answer->err->code,
				  "error processing PVC %s/%s: failed to fetch PV %s from API "
				  "server: %s",
				  k->all->ns, k->name, k->pv, answer->err->message);

	if (!waits)
		finish_claim(k, e);
}

static struct err *read_claim(struct claim *k, struct bytes body)
{
	scoped_arena a = { 0 };
	struct value object;
	struct type type;

	arena_init(&a, 8192);
	TRY(codec_storage_read(&a, body, &type, &object));
	/* Another claim that happens to have the same name. */
	if (k->owner != NULL && !value_is(value_get(metadata_controller(&object), "uid"), k->owner))
		return err_new(
			ERR_FORBIDDEN,
			"error processing PVC %s/%s: PVC was not created for the pod (pod is "
			"not owner)",
			k->all->ns, k->name);
	if (!value_is(value_path(&object, "status.phase"), "Bound") ||
	    value_empty(value_path(&object, "spec.volumeName")))
		return err_new(ERR_UNAVAILABLE, "error processing PVC %s/%s: PVC is not bound",
			       k->all->ns, k->name);
	free(k->pv);
	free(k->uid);
	k->pv = mem_text(value_bytes(value_path(&object, "spec.volumeName")));
	k->uid = mem_text(metadata_uid_bytes(&object));
	return NULL;
}

static void get_object(struct claim *k, const char *group, const char *resource, const char *ns,
		       const char *name,
		       void (*done)(struct client_call *call, const struct client_answer *answer))
{
	k->call = (struct client_call){
		.verb = "get",
		.target = { .group = group,
			    .version = "v1",
			    .resource = resource,
			    .ns = ns,
			    .name = name,
			    .subresource = "" },
		.done = done,
	};
	client_call(k->all->config.client, &k->call);
}

static void on_claim(struct client_call *call, const struct client_answer *answer)
{
	struct claim *k = container_of(call, struct claim, call);
	struct err *e =
		answer->err == NULL
			? read_claim(k, answer->body)
			: err_new(answer->err->code,
				  "error processing PVC %s/%s: failed to fetch PVC from API "
				  "server: %s",
				  k->all->ns, k->name, answer->err->message);

	if (e != NULL)
		finish_claim(k, e);
	else
		get_object(k, "", "persistentvolumes", "", k->pv, on_volume);
}

/* Returns true if a call is in progress. */
static bool begin_own_disk(struct claim *k)
{
	struct value spec = value_object();
	scoped_arena a = { 0 };

	arena_init(&a, 0);
	value_set(&a, &spec, k->fc != NULL ? "fc" : "iscsi", *(k->fc != NULL ? k->fc : k->iscsi));
	return begin_disk(k, k->volume, &spec);
}

static bool is_known(const struct claim *k)
{
	return k->path != NULL || k->disk != NULL;
}

static void begin_claims(struct volume_claims *c)
{
	while (c->next < c->count && c->busy < CLAIMS_AT_ONCE) {
		struct claim *k = &c->items[c->next++];

		if (k->busy || is_known(k))
			continue;
		if (k->nfs != NULL) {
			set_export(k, k->nfs, NULL);
			continue;
		}
		if ((k->iscsi != NULL || k->fc != NULL) && !begin_own_disk(k))
			continue;
		k->busy = true;
		k->is_csi = false;
		c->busy++;
		if (k->disk != NULL)
			continue; /* Its Secret is being read. */
		if (k->inlined == NULL)
			get_object(k, "", "persistentvolumeclaims", c->ns, k->name, on_claim);
		else
			begin_csi_mount(k, NULL);
	}
}

void volume_claims_fetch(struct volume_claims *c)
{
	c->next = 0;
	begin_claims(c);
}

void volume_claims_stop(struct volume_claims *c)
{
	c->stopped = true;
	for (size_t i = 0; i < c->count; i++)
		c->items[i].csi.canceled = true;
}

bool volume_claims_busy(const struct volume_claims *c)
{
	return c->busy > 0;
}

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

static bool is_slow(const struct claim *k)
{
	return k->is_export || k->local || k->disk != NULL;
}

bool volume_claims_will_mount(const struct volume_claims *c, const char *volume)
{
	const struct claim *k = find_claim(c, volume);

	return k != NULL && is_slow(k);
}

bool volume_claims_are_slow(const struct volume_claims *c)
{
	for (size_t i = 0; i < c->count; i++)
		if (is_slow(&c->items[i]))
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
	return k != NULL && !k->block && !k->read_only && (k->local || k->disk != NULL);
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
	return k->disk != NULL ? volume_disk_sets_label(k->disk) : k->local;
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
	finish_claim(k, NULL);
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

		if (!k->expands || k->read_only)
			continue;
		if (k->growth == NULL)
			k->growth = growth_new(k);
		k->busy = true;
		c->busy++;
		/* A directory or a raw device has no file system that the node has mounted. */
		csi_expand_begin_local(c->config.loop, c->config.client, &k->growth->expand,
				       k->mounted != NULL ? disk_grow_mounted : NULL);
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
	TRY(disk_mount_device(k->path, dir, k->fs_type, k->options));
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

struct err *volume_claims_mount(struct volume_claims *c, const char *volume, const char *dir)
{
	struct claim *k = find_claim(c, volume);
	struct err *e;

	if (k == NULL || !is_known(k))
		return err_new(ERR_INTERNAL, "the claim of volume \"%s\" is not known", volume);
	if (k->is_csi)
		return NULL;
	if (k->disk != NULL)
		e = mount_disk(k, dir);
	else if (k->is_export)
		e = mount_export(k, dir);
	else
		e = k->local ? mount_local(k, dir) : host_path_check(k->path, k->type);
	if (e == NULL)
		return NULL;
	return err_wrap(e, "%s failed for volume \"%s\" ", name_step(k, e),
			k->pv != NULL ? k->pv : k->volume);
}
