/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: resolves claims: claim -> PersistentVolume -> directory or device. Reads single objects,
 * since the Node authorizer allows a node no more.
 */
#include "agent/storage/volume/volume_claim_impl.h"

#include <unistd.h>

#define LOG_COMPONENT "volume"
#include "agent/storage/volume/volume_holder.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/replicated.h"
#include "api/machinery/node_match.h"
#include "api/machinery/quantity.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/log.h"

#define GID_ANNOTATION     "pv.beta.kubernetes.io/gid"
#define OPTIONS_ANNOTATION "volume.beta.kubernetes.io/mount-options"

#define ATTACH_MS      120000
#define ATTACH_POLL_MS 500
/* Of one pod. Each holds its objects and Secrets meanwhile, and all may name the same large one. */
#define CLAIMS_AT_ONCE 8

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
		k->own_disk = v->disk;
		k->read_only = value_true(value_get(v->value, "readOnly"));
		k->owner = v->claim_owner != NULL ? mem_strdup(v->claim_owner) : NULL;
		c->count++;
	}
}

static void begin_claims(struct volume_claims *c);

void claim_finish(struct claim *k, struct err *e)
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
	VALUE_FOR(container, containers) {
		const struct value *uses = value_get(container, field);

		VALUE_FOR(use, uses)
			if (value_is(value_get(use, "name"), volume))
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
	struct csi_mounts *csi = value_get(spec, "csi") != NULL ? k->all->config.csi : NULL;
	struct selinux_volume label;
	scoped_arena a = { 0 };
	struct err *e;

	if (!value_list_has(modes, BYTES_STR("ReadWriteOncePod")))
		return NULL;
	TRY(selinux_volume_decide(&a, k->all->config.selinux, k->all->pod, k->volume, modes, false,
				  &label));
	if (csi != NULL && csi_mount_is_promised(csi, k->all->pod, k->volume, spec))
		e = err_new(ERR_CONFLICT, "volume uses the ReadWriteOncePod access mode and is "
					  "already in use by another pod");
	else
		e = volume_holder_take(k->all->config.pod_dir, k->pv, label.recursive);
	if (e != NULL && csi != NULL)
		csi_mount_await(csi, k->all->pod, k->volume, k->pv, spec);
	return e == NULL ? NULL : err_wrap(e, "MountVolume.SetUp failed for volume \"%s\" ", k->pv);
}

/* Options in the form of mount(8). */
static char *join_mount_options(const struct value *list)
{
	scoped_buf text = { 0 };

	for (size_t i = 0; i < value_count(list); i++) {
		struct bytes option = value_bytes(value_at(list, i));

		buf_printf(&text, "%s%.*s", i > 0 ? "," : "", BYTES_ARGS(option));
	}
	return mem_text(buf_bytes(&text));
}

static void on_csi_mounted(struct csi_mount *mount, struct err *e)
{
	struct claim *k = container_of(mount, struct claim, csi);

	if (e == NULL)
		k->path = mem_strdup(mount->path);
	k->csi_sets_group = mount->sets_group;
	k->csi_sets_label = mount->sets_label;
	k->is_replicated = strcmp(mount->volume.driver, REPLICATED_DRIVER) == 0;
	csi_mount_deinit(mount);
	claim_finish(k, e == NULL ? NULL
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
	struct bytes server = value_get_bytes(nfs, "server");
	struct bytes path = value_get_bytes(nfs, "path");
	bool is_ipv6 = memchr(server.data, ':', server.len) != NULL && server.data[0] != '[';
	scoped_free char *list = join_mount_options(options);

	k->is_export = true;
	k->path = mem_printf(is_ipv6 ? "[%.*s]:%.*s" : "%.*s:%.*s", BYTES_ARGS(server),
			     BYTES_ARGS(path));
	k->options =
		mem_printf("%s%s%s", list,
			   list[0] != '\0' && value_true(value_get(nfs, "readOnly")) ? "," : "",
			   value_true(value_get(nfs, "readOnly")) ? "ro" : "");
}

static void get_object(struct claim *k, const char *group, const char *resource, const char *ns,
		       const char *name,
		       void (*done)(struct client_call *call, const struct client_answer *answer));

/* ---- Disks ---- */

/* The next run begins with the claim again. */
static void fail_disk(struct claim *k, struct err *e)
{
	volume_disk_free(k->disk);
	k->disk = NULL;
	claim_finish(k, e);
}

static void on_attachment(struct client_call *call, const struct client_answer *answer)
{
	struct claim *k = container_of(call, struct claim, call);
	uint64_t waited_ms = loop_now_ms(k->all->config.loop) - k->since_ms;

	if (answer->err == NULL)
		claim_finish(k, NULL);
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

static void reserve_disk(struct claim *k)
{
	const struct volume_claims_config *config = &k->all->config;
	struct err *e = volume_disk_reserve(k->disk, config->pod_dir);

	if (e != NULL) {
		fail_disk(k, err_wrap(e, "MountVolume.MountDevice failed for volume \"%s\" ",
				      k->pv != NULL ? k->pv : k->volume));
		return;
	}
	if (config->on_change != NULL)
		config->on_change(config->change_data);
	if (volume_disk_attachment(k->disk) == NULL) {
		claim_finish(k, NULL);
		return;
	}
	k->since_ms = loop_now_ms(config->loop);
	loop_timer_init(&k->poll, config->loop, on_poll);
	on_poll(&k->poll);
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
	else
		reserve_disk(k);
}

static void on_disk_begun(struct loop_timer *timer)
{
	reserve_disk(container_of(timer, struct claim, poll));
}

/* claim_finish follows, but not inside this call. */
static void begin_disk(struct claim *k, const char *volume, const struct value *spec)
{
	const struct value *name = value_path(k->all->config.node, "metadata.name");
	scoped_free char *node = mem_text(value_bytes(name));
	bool shares_mount = k->pv != NULL && value_get(spec, "flexVolume") != NULL;
	const char *ns, *secret;

	k->disk = volume_disk_new(&(struct volume_disk_config){
		.volume = volume,
		.spec = spec,
		.read_only = shares_mount ? is_only_read(k) : k->read_only,
		.pod = k->all->pod,
		.pod_volume = k->volume,
		.selinux = k->all->config.selinux,
		.node = node,
		.is_persistent = k->pv != NULL });
	if (volume_disk_secret(k->disk, &ns, &secret)) {
		get_object(k, "", "secrets", ns[0] != '\0' ? ns : k->all->ns, secret,
			   on_disk_secret);
		return;
	}
	loop_timer_init(&k->poll, k->all->config.loop, on_disk_begun);
	loop_timer_start(&k->poll, 0);
}

static const char *find_plugin(const struct value *spec)
{
	static const char *const plugins[][2] = {
		{ "csi", "kubernetes.io/csi" },
		{ "iscsi", "kubernetes.io/iscsi" },
		{ "fc", "kubernetes.io/fc" },
		{ "flexVolume", "kubernetes.io/flexvolume" },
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

static int64_t read_capacity(const struct value *spec)
{
	struct quantity q = { 0 };

	err_free(quantity_parse(value_bytes(value_path(spec, "capacity.storage")), &q));
	return quantity_value(&q);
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
	if (volume_is_disk(spec)) {
		if (k->all->config.node->type != VALUE_OBJECT)
			return err_new(ERR_UNAVAILABLE, "the Node is not known yet");
		k->expands = value_get(spec, "flexVolume") != NULL;
		begin_disk(k, k->pv, spec);
		*ret_waits = true;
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
			       "csi, nfs, iscsi, fc, flexVolume, hostPath nor local",
			       k->pv);
	if (k->block && !k->local)
		return err_new(ERR_UNIMPLEMENTED,
			       "volume \"%s\" is a hostPath, which cannot have volumeMode Block",
			       k->pv);
	k->is_local_path = value_is(metadata_annotation(&object, "pv.kubernetes.io/provisioned-by"),
				    LOCAL_PATH_PROVISIONED_BY);
	/* The built-in provisioner completes the expansion of its volumes itself. */
	k->expands = k->local && !k->is_local_path;
	k->bytes = read_capacity(spec);
	k->path = mem_text(value_get_bytes(source, "path"));
	k->type = mem_text(value_get_bytes(source, "type"));
	k->fs_type = mem_text(value_get_bytes(source, "fsType"));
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
		claim_finish(k, e);
}

/*
 * The volumes of a running pod are set up again, for example by a restarted agent. A refusal would
 * protect nothing then, but stop the renewal of its tokens and the restarts of its containers.
 */
static bool pod_has_sandbox(struct arena *a, const struct volume_claims *c)
{
	return access(arena_printf(a, "%s/sandbox", c->config.pod_dir), F_OK) == 0;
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
	k->needs_data = volume_claim_is_unverified(&object) && !volume_pod_is_holder(k->all->pod) &&
			!pod_has_sandbox(&a, k->all);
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
		claim_finish(k, e);
	else
		get_object(k, "", "persistentvolumes", "", k->pv, on_volume);
}

static void begin_claims(struct volume_claims *c)
{
	while (c->next < c->count && c->busy < CLAIMS_AT_ONCE) {
		struct claim *k = &c->items[c->next++];

		if (k->busy || claim_is_known(k))
			continue;
		if (k->nfs != NULL) {
			set_export(k, k->nfs, NULL);
			continue;
		}
		k->busy = true;
		k->is_csi = false;
		c->busy++;
		if (k->own_disk != NULL)
			begin_disk(k, k->volume, k->own_disk);
		else if (k->inlined == NULL)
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
