/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: attaches CSI volumes to the nodes of their pods by VolumeAttachments, which the driver's
 * external-attacher carries out (pkg/controller/volume/attachdetach). For disks of a storage network the
 * VolumeAttachment itself is the permission to use the disk. A key is a PersistentVolume.
 *
 *   a pod of a node uses the volume  -> create the VolumeAttachment; a volume whose access modes
 *                                       allow one node has only one, also while it is detached
 *   no pod of the node uses it       -> delete it when the node has unmounted the volume
 *   its driver needs no attachments  -> create none; delete an earlier one if the node's pods have
 *                                       all mounted the volume without it
 *
 * A node that is not ready cannot confirm that. Its volumes stay attached for six minutes, since
 * its containers may still write; the taint out-of-service confirms that it is shut down.
 */
#include "api/machinery/codec/wire.h"
#include "api/machinery/csi_attachment.h"
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/pods.h"
#include "api/machinery/taints.h"
#include "ctrl/volume/attachments.h"
#include "ctrl/volume/volumes.h"

#define OUT_OF_SERVICE "node.kubernetes.io/out-of-service"
#define MAX_UNMOUNT_MS UINT64_C(360000) /* ReconcilerMaxWaitForUnmountDuration */

struct user {
	const char *node;
	const struct cache_row *pod;
	bool has_attachment;
	bool keeps_attachment; /* One of the node's pods may depend on it. */
};

struct attach {
	struct reconcile *rc;
	struct attachable volume;
	bool is_gone;       /* The PersistentVolume was deleted. */
	bool is_needed;     /* The driver attaches volumes. */
	int64_t driver_s;   /* When its CSIDriver was created. */
	bool exclusive;     /* Only one node may have the volume. */
	struct user *users; /* One for each node. */
	size_t count, cap;
	size_t attachments;
};

struct attach_memory {
	uint64_t node;       /* Hash of the absent node whose attachment is not used any more ... */
	uint64_t since_ms;   /* ... since then. Others wait for their turn. */
	uint64_t last_event; /* Hash of the last event. */
};

static uint64_t hash_text(const char *text)
{
	return hash_bytes(BYTES_STR(text));
}

/* ---- users ---- */

static struct user *find_user(struct attach *a, const char *node)
{
	for (size_t i = 0; i < a->count; i++)
		if (strcmp(a->users[i].node, node) == 0)
			return &a->users[i];
	return NULL;
}

/* A node sets this condition after it has mounted the pod's volumes. */
static bool has_mounted_since(struct attach *a, const struct cache_row *pod, int64_t since_s)
{
	const struct value *status = value_get(cache_read(a->rc->arena, pod), "status");
	const struct value *c = condition_find(status, "PodReadyToStartContainers");

	return value_is(value_get(c, "status"), "True") &&
	       condition_seconds(value_get(c, "lastTransitionTime")) >= since_s;
}

static void add_user(struct attach *a, const struct cache_row *pod)
{
	struct user *u = find_user(a, pod->node);

	if (u == NULL) {
		ARENA_GROW(a->rc->arena, a->users, a->count, a->cap);
		u = &a->users[a->count++];
		*u = (struct user){ .node = pod->node, .pod = pod };
	}
	u->keeps_attachment |= a->is_needed || !has_mounted_since(a, pod, a->driver_s);
}

/* Pods of the claim to which the volume is bound. */
static void list_users(struct attach *a, const struct value *volume)
{
	const struct value *ref = value_path(volume, "spec.claimRef");
	const char *ns = value_get_cstr(a->rc->arena, ref, "namespace");
	const char *name = value_get_cstr(a->rc->arena, ref, "name");
	const struct cache_row *claim =
		cache_get(reconcile_kind(a->rc, KIND_PERSISTENT_VOLUME_CLAIM), ns, name);
	struct cache_cursor at;

	if (claim == NULL || !value_is(value_get(ref, "uid"), claim->uid))
		return;
	for (const struct cache_row *p = cache_in_ns(reconcile_kind(a->rc, KIND_POD), ns, &at);
	     p != NULL; p = cache_next(&at))
		if (p->node[0] != '\0' && !pod_is_ended(p) && volume_use(p, name) != CLAIM_UNUSED)
			add_user(a, p);
}

static void emit_pod_event(struct attach *a, const struct user *u, const char *message)
{
	struct attach_memory *memory = reconcile_memory(a->rc, struct attach_memory);
	uint64_t hash = hash_text(message);

	if (memory->last_event != hash)
		plan_event(a->rc->plan, owner_refs_about(a->rc->arena, u->pod, KIND_POD),
			   EVENT_WARNING, "FailedAttachVolume", message);
	memory->last_event = hash;
}

/* ---- detaching ---- */

/* Whether the attachment is that of a name in volumesInUse. */
static bool is_of_name(struct arena *a, const char *attachment, const char *name, const char *node)
{
	struct attachable v;

	return attachable_parse(a, name, &v) &&
	       strcmp(csi_attachment_name(a, v.handle, v.driver, node), attachment) == 0;
}

static bool is_mounted(struct attach *a, const char *attachment, const struct value *node)
{
	const char *volume = attachable_name(a->rc->arena, &a->volume);
	const char *name = metadata_name(a->rc->arena, node);

	VALUE_FOR(item, value_path(node, "status.volumesInUse")) {
		const char *text = value_cstr(a->rc->arena, item);

		if (a->is_gone ? is_of_name(a->rc->arena, attachment, text, name)
			       : strcmp(text, volume) == 0)
			return true;
	}
	return false;
}

/* An absent node has not unmounted the volume for too long. */
static bool has_waited(struct attach *a, const char *node)
{
	struct attach_memory *memory = reconcile_memory(a->rc, struct attach_memory);
	uint64_t hash = hash_text(node), waited_ms;

	if (memory->since_ms == 0) {
		memory->node = hash;
		memory->since_ms = max(a->rc->monotonic_ms, UINT64_C(1));
	}
	waited_ms = a->rc->monotonic_ms - memory->since_ms;
	if (waited_ms < MAX_UNMOUNT_MS)
		plan_again(a->rc->plan, MAX_UNMOUNT_MS - waited_ms);
	if (memory->node != hash || waited_ms < MAX_UNMOUNT_MS)
		return false;
	memory->since_ms = 0;
	return true;
}

static bool may_detach(struct attach *a, const char *attachment, const char *name)
{
	const struct cache_row *row = cache_get(reconcile_kind(a->rc, KIND_NODE), "", name);
	const struct value *node = row == NULL ? NULL : cache_read(a->rc->arena, row);
	const struct value *taints = value_path(node, "spec.taints");

	if (node == NULL || !is_mounted(a, attachment, node) ||
	    taint_find(taints, OUT_OF_SERVICE, TAINT_NO_EXECUTE) != NULL ||
	    taint_find(taints, OUT_OF_SERVICE, TAINT_NO_SCHEDULE) != NULL)
		return true;
	if (!row->ready)
		return has_waited(a, name);
	reconcile_memory(a->rc, struct attach_memory)->since_ms = 0;
	return false;
}

/* ---- attachments ---- */

/* Attachments with other names belong to users or other programs. */
static bool is_own(struct attach *a, const char *attachment, const char *node)
{
	const char *name =
		csi_attachment_name(a->rc->arena, a->volume.handle, a->volume.driver, node);

	if (a->is_gone) /* What it was named after is not known. */
		return strncmp(attachment, "csi-", 4) == 0 && strlen(attachment) == strlen(name);
	return strcmp(attachment, name) == 0;
}

static void check_attachment(struct attach *a, const struct cache_row *row)
{
	const struct value *attachment = cache_read(a->rc->arena, row);
	const char *node = value_cstr(a->rc->arena, value_path(attachment, "spec.nodeName"));
	const struct value *error = value_path(attachment, "status.attachError.message");
	struct user *u = find_user(a, node);

	a->attachments++;
	if (u == NULL || !u->keeps_attachment) {
		if (is_own(a, row->name, node) && !row->deleting &&
		    (u != NULL || may_detach(a, row->name, node)))
			plan_delete(a->rc->plan, row, NULL);
		return;
	}
	/* If it is being deleted, it is created again afterwards. */
	u->has_attachment = true;
	if (!value_true(value_path(attachment, "status.attached")) && !value_empty(error))
		emit_pod_event(a, u,
			       arena_printf(a->rc->arena,
					    "AttachVolume.Attach failed for volume \"%s\" : %s",
					    a->rc->name, value_cstr(a->rc->arena, error)));
}

static void create_attachment(struct attach *a, const struct user *u)
{
	struct arena *arena = a->rc->arena;
	struct value object = value_object(), *spec;

	value_set(
		arena, value_need_object(arena, &object, "metadata"), "name",
		value_str(csi_attachment_name(arena, a->volume.handle, a->volume.driver, u->node)));
	spec = value_need_object(arena, &object, "spec");
	value_set_str(arena, spec, "attacher", a->volume.driver);
	value_set_str(arena, spec, "nodeName", u->node);
	value_set(arena, value_need_object(arena, spec, "source"), "persistentVolumeName",
		  value_str(a->rc->name));
	plan_create(a->rc->plan, kind_resource(KIND_VOLUME_ATTACHMENT),
		    kind_message(KIND_VOLUME_ATTACHMENT), &object)
		->tolerate = ERR_ALREADY_EXISTS;
	a->attachments++;
}

static void attach_users(struct attach *a)
{
	for (size_t i = 0; i < a->count; i++) {
		const struct user *u = &a->users[i];

		if (u->has_attachment)
			continue;
		if (!a->exclusive || a->attachments == 0)
			create_attachment(a, u);
		else
			emit_pod_event(
				a, u,
				arena_printf(a->rc->arena,
					     "Multi-Attach error for volume \"%s\" Volume is "
					     "already exclusively attached to one node and can't "
					     "be attached to another",
					     a->rc->name));
	}
}

/* ---- the volume ---- */

static void read_driver(struct attach *a)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(a->rc, KIND_CSI_DRIVER), "", a->volume.driver);
	const struct value *required =
		row == NULL ? NULL
			    : value_path(cache_read(a->rc->arena, row), "spec.attachRequired");

	a->is_needed = required == NULL || value_true(required);
	a->driver_s = row == NULL ? 0 : row->created_s;
}

static bool is_exclusive(const struct value *modes)
{
	VALUE_FOR(mode, modes)
		if (value_is(mode, "ReadWriteMany") || value_is(mode, "ReadOnlyMany"))
			return false;
	return true;
}

static struct err *attach_detach_reconcile(struct reconcile *rc)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "", rc->name);
	const struct value *volume = row == NULL ? NULL : cache_read(rc->arena, row);
	struct attach a = {
		.rc = rc, .volume = attachable_read(rc->arena, rc->name, value_get(volume, "spec"))
	};
	struct cache_cursor at;

	a.is_gone = row == NULL;
	if (a.volume.driver[0] == '\0' && !a.is_gone) {
		reconcile_forget(rc);
		return NULL;
	}
	a.exclusive = is_exclusive(value_path(volume, "spec.accessModes"));
	read_driver(&a);
	if (!a.is_gone)
		list_users(&a, volume);
	for (const struct cache_row *r =
		     cache_first(reconcile_kind(rc, KIND_VOLUME_ATTACHMENT), &at);
	     r != NULL; r = cache_next(&at))
		if (bytes_eq_str(attachment_volume(r), rc->name))
			check_attachment(&a, r);
	if (a.is_needed)
		attach_users(&a);
	if (a.is_gone && a.attachments == 0)
		reconcile_forget(rc);
	return NULL;
}

/* ---- keys ---- */

/* v1.Pod: spec 2; PodSpec: volumes 1. */
static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	const struct cache_row *pod = row != NULL ? row : old;
	struct map claims = { 0 };
	scoped_arena a = { 0 };
	struct bytes name;
	size_t pos = 0;
	void *value;

	if (pod->node[0] == '\0' ||
	    (old != NULL && row != NULL && old->node[0] != '\0' && old->phase == row->phase))
		return;
	volume_claims_held(&a, cache_message(pod), &claims);
	while (map_next(&claims, &pos, &name, &value)) {
		const struct cache_row *claim = cache_get(e->kinds[KIND_PERSISTENT_VOLUME_CLAIM],
							  pod->ns, arena_text(&a, name));

		if (claim != NULL && claim->ready)
			enqueue_key(e, "",
				    value_cstr(&a, value_path(cache_read(&a, claim),
							      "spec.volumeName")));
	}
	map_deinit(&claims);
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	scoped_arena a = { 0 };

	if (row == NULL || !row->ready || (old != NULL && old->ready))
		return;
	enqueue_key(e, "", value_cstr(&a, value_path(cache_read(&a, row), "spec.volumeName")));
}

static void enqueue_volume_of(struct enqueue *e, const struct cache_row *attachment)
{
	struct bytes name = attachment_volume(attachment);
	scoped_free char *volume = mem_text(name);

	enqueue_key(e, "", volume);
}

static void enqueue_of_attachment(struct enqueue *e, const struct cache_row *old,
				  const struct cache_row *row)
{
	enqueue_volume_of(e, row != NULL ? row : old);
}

static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	const char *name = row != NULL ? row->name : old->name;
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(e->kinds[KIND_VOLUME_ATTACHMENT], &at);
	     r != NULL && !e->all; r = cache_next(&at))
		if (bytes_eq_str(attachment_node(r), name))
			enqueue_volume_of(e, r);
}

/* attachRequired is immutable, so only a new or deleted CSIDriver changes it. */
static void enqueue_of_driver(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	const char *name = row != NULL ? row->name : old->name;
	struct cache_cursor at;

	if (e->all || (old != NULL && row != NULL && strcmp(old->uid, row->uid) == 0))
		return;
	for (const struct cache_row *v = cache_first(e->kinds[KIND_PERSISTENT_VOLUME], &at);
	     v != NULL; v = cache_next(&at)) {
		struct bytes encoded = cache_message(v);

		if (memmem(encoded.data, encoded.len, name, strlen(name)) != NULL)
			enqueue_key(e, "", v->name);
	}
}

const struct controller attach_detach_controller = {
	.name = "attachdetach-controller",
	.account = "attachdetach-controller",
	.watches = { { KIND_PERSISTENT_VOLUME, enqueue_self },
		     { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_POD, enqueue_of_pod },
		     { KIND_NODE, enqueue_of_node },
		     { KIND_VOLUME_ATTACHMENT, enqueue_of_attachment },
		     { KIND_CSI_DRIVER, enqueue_of_driver } },
	.backoff_ms = 500,
	.backoff_ms_max = 120000,
	.reconcile = attach_detach_reconcile,
};
