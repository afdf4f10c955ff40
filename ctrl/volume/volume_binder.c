/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: binds PersistentVolumeClaims to volumes (syncClaim in
 * pkg/controller/volume/persistentvolume). A key is a claim or, without a namespace, a volume
 * (volume_phase.c).
 *
 *   matching volume -> both specs refer to each other -> both are Bound
 *   none            -> an annotation requests an external provisioner, or an event has the reason
 *
 * With WaitForFirstConsumer the scheduler selects a volume and writes the claim into it; then this
 * controller only completes the binding. If two claims select the same volume, both write it with
 * the revision that they read; one write fails, and that claim selects again.
 */
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/replicated.h"
#include "ctrl/controllers.h"
#include "ctrl/pods.h"
#include "ctrl/volume/volumes.h"

#define RECYCLER_MS      1000
#define SELECTED_NODE    "volume.kubernetes.io/selected-node"
#define PROVISIONER      "volume.kubernetes.io/storage-provisioner"
#define PROVISIONER_BETA "volume.beta.kubernetes.io/storage-provisioner"

#define RESYNC_MS 15000 /* --pvclaimbinder-sync-period */

struct binder_memory {
	uint64_t event_hash, event_ms; /* The last event and its monotonic time. */
};

struct binder {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *claim;
	const struct event_about *about;
};

/* ---- events ---- */

/*
 * Sent every 15 s, like Kubernetes' resync does, unless the message changes. The key runs for every
 * new volume.
 */
static void report_event(struct binder *b, const char *type, const char *reason,
			 const char *message)
{
	struct binder_memory *memory = reconcile_memory(b->rc, struct binder_memory);
	uint64_t hash = hash_bytes(BYTES_STR(message));

	if (memory->event_hash != hash || b->rc->monotonic_ms >= memory->event_ms + RESYNC_MS) {
		plan_event(b->rc->plan, b->about, type, reason, message);
		memory->event_hash = hash;
		memory->event_ms = b->rc->monotonic_ms;
	}
	plan_again(b->rc->plan, memory->event_ms + RESYNC_MS - b->rc->monotonic_ms);
}

/* ---- status of the claim ---- */

static bool set_member(struct binder *b, struct value *status, const char *key,
		       const struct value *expected)
{
	const struct value *has = value_get(status, key);

	if (value_empty(expected) ? has == NULL
				  : has != NULL && value_equal(b->rc->arena, has, expected))
		return false;
	if (value_empty(expected))
		value_remove(status, key);
	else
		value_set(b->rc->arena, status, key, value_copy(b->rc->arena, expected));
	return true;
}

/* volume may be NULL. Returns NULL if nothing changed. */
static struct plan_op *set_phase(struct binder *b, const char *phase, const struct value *volume)
{
	struct value *status = value_need_object(b->rc->arena, b->claim, "status");
	bool moves = !value_is(value_get(status, "phase"), phase), changed = moves;

	changed |= set_member(b, status, "accessModes", value_path(volume, "spec.accessModes"));
	/* The capacity of a bound claim may differ, since its file system is resized later. */
	if (moves || volume == NULL)
		changed |= set_member(b, status, "capacity", value_path(volume, "spec.capacity"));
	if (moves || volume == NULL)
		changed |= set_member(b, status, "currentVolumeAttributesClassName",
				      value_path(volume, "spec.volumeAttributesClassName"));
	if (!changed)
		return NULL;
	value_set_str(b->rc->arena, status, "phase", phase);
	return plan_update_status(b->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
				  kind_message(KIND_PERSISTENT_VOLUME_CLAIM), b->claim);
}

static void set_lost(struct binder *b, const char *reason, const char *message)
{
	struct plan_op *op;

	if (value_is(value_path(b->claim, "status.phase"), "Lost"))
		return;
	op = set_phase(b, "Lost", NULL);
	if (op != NULL)
		op->on_success = (struct plan_op_event){ b->about, EVENT_WARNING, reason, message };
}

/* ---- binding ---- */

static bool add_annotation(struct arena *a, struct value *object, const char *key, const char *text)
{
	struct value *meta = value_need_object(a, object, "metadata");
	struct value *notes = value_need_object(a, meta, "annotations");

	if (value_get(notes, key) != NULL)
		return false;
	value_set_str(a, notes, key, text);
	return true;
}

static bool set_claim_ref(struct binder *b, struct value *volume)
{
	const struct cache_row *claim = b->row;
	struct arena *a = b->rc->arena;
	struct value ref = value_object();
	bool reserved = volume_is_for(volume, claim);

	if (reserved && value_is(value_path(volume, "spec.claimRef.uid"), claim->uid))
		return false;
	value_set_str(a, &ref, "kind", "PersistentVolumeClaim");
	value_set_str(a, &ref, "namespace", claim->ns);
	value_set_str(a, &ref, "name", claim->name);
	value_set_str(a, &ref, "uid", claim->uid);
	value_set_str(a, &ref, "apiVersion", "v1");
	value_set_str(a, &ref, "resourceVersion",
		      arena_printf(a, "%lld", (long long)claim->revision));
	value_set(a, value_need_object(a, volume, "spec"), "claimRef", ref);
	if (!reserved)
		add_annotation(a, volume, BOUND_BY_BINDER, "yes");
	return true;
}

static bool set_volume_name(struct binder *b, const char *volume)
{
	struct arena *a = b->rc->arena;
	struct value *spec = value_need_object(a, b->claim, "spec");
	bool changed = !value_is(value_get(spec, "volumeName"), volume);

	if (changed) {
		value_set_str(a, spec, "volumeName", volume);
		add_annotation(a, b->claim, BOUND_BY_BINDER, "yes");
	}
	return add_annotation(a, b->claim, BIND_COMPLETED, "yes") || changed;
}

static void bind_volume(struct binder *b, const struct cache_row *row)
{
	struct plan *plan = b->rc->plan;
	struct value *volume = cache_read(b->rc->arena, row);
	bool volume_moves = set_claim_ref(b, volume), claim_moves = set_volume_name(b, row->name);

	/* It would erase the new claim's data, if someone has unbound the volume by hand. */
	if (volume_recycler(b->rc, row->name) != NULL) {
		plan_again(plan, RECYCLER_MS);
		return;
	}
	/* The volume first, since only one claim can get it. */
	if (volume_moves)
		plan_update(plan, kind_resource(KIND_PERSISTENT_VOLUME),
			    kind_message(KIND_PERSISTENT_VOLUME), volume)
			->tag = "volume";
	if (claim_moves)
		plan_update(plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
			    kind_message(KIND_PERSISTENT_VOLUME_CLAIM), b->claim);
	plan->rerun = volume_moves || claim_moves;
	if (plan->rerun)
		return;
	if (volume_set_phase(b->rc->arena, volume, "Bound", ""))
		plan_update_status(plan, kind_resource(KIND_PERSISTENT_VOLUME),
				   kind_message(KIND_PERSISTENT_VOLUME), volume);
	set_phase(b, "Bound", volume);
}

/* ---- no matching volume ---- */

/* Names of the unbound Pods that use the claim, "a,b"; "" if there are none. */
static const char *waiting_pods(struct binder *b, size_t *ret_count)
{
	struct cache_cursor at;
	scoped_buf names = { 0 };

	*ret_count = 0;
	for (const struct cache_row *p =
		     cache_in_ns(reconcile_kind(b->rc, KIND_POD), b->row->ns, &at);
	     p != NULL; p = cache_next(&at))
		if (p->node[0] == '\0' && !pod_is_ended(p) &&
		    volume_use(p, b->row->name) != CLAIM_UNUSED)
			buf_printf(&names, "%s%s", (*ret_count)++ > 0 ? "," : "", p->name);
	return arena_text(b->rc->arena, buf_bytes(&names));
}

static void wait_for_consumer(struct binder *b)
{
	size_t count;
	const char *names = waiting_pods(b, &count);

	if (count == 0)
		report_event(b, EVENT_NORMAL, "WaitForFirstConsumer",
			     "waiting for first consumer to be created before binding");
	else
		report_event(b, EVENT_NORMAL, "WaitForPodScheduled",
			     arena_printf(b->rc->arena, "waiting for pod%s %s to be scheduled",
					  count > 1 ? "s" : "", names));
}

/* Former built-in plugins were replaced by CSI drivers (csi-translation-lib). */
static const char *find_driver(const char *provisioner)
{
	static const char *const drivers[][2] = {
		{ "kubernetes.io/aws-ebs", "ebs.csi.aws.com" },
		{ "kubernetes.io/azure-disk", "disk.csi.azure.com" },
		{ "kubernetes.io/azure-file", "file.csi.azure.com" },
		{ "kubernetes.io/cinder", "cinder.csi.openstack.org" },
		{ "kubernetes.io/gce-pd", "pd.csi.storage.gke.io" },
		{ "kubernetes.io/portworx-volume", "pxd.portworx.com" },
		{ "kubernetes.io/vsphere-volume", "csi.vsphere.vmware.com" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(drivers); i++)
		if (strcmp(provisioner, drivers[i][0]) == 0)
			return drivers[i][1];
	return provisioner;
}

static void request_provisioning(struct binder *b, const char *class_name,
				 const struct value *storage_class)
{
	struct arena *a = b->rc->arena;
	const char *by = find_driver(value_get_cstr(a, storage_class, "provisioner"));
	bool changed;

	if (storage_class == NULL) {
		report_event(b, EVENT_WARNING, "ProvisioningFailed",
			     arena_printf(a, "storageclass.storage.k8s.io \"%s\" not found",
					  class_name));
		return;
	}
	if (local_path_serves(storage_class) || strcmp(by, REPLICATED_DRIVER) == 0) /* Built in. */
		return;
	if (strncmp(by, "kubernetes.io/", strlen("kubernetes.io/")) == 0) {
		report_event(b, EVENT_WARNING, "ProvisioningFailed",
			     arena_printf(a, "no volume plugin matched name: %s", by));
		return;
	}
	changed = add_annotation(a, b->claim, PROVISIONER_BETA, by);
	changed |= add_annotation(a, b->claim, PROVISIONER, by);
	if (changed)
		plan_update(b->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
			    kind_message(KIND_PERSISTENT_VOLUME_CLAIM), b->claim);
	report_event(
		b, EVENT_NORMAL, "ExternalProvisioning",
		arena_printf(
			a,
			"Waiting for a volume to be created either by the external provisioner "
			"'%s' or manually by the system administrator. If volume creation is "
			"delayed, please verify that the provisioner is running and correctly "
			"registered.",
			by));
	/* Kubernetes repeats the event when it sees its own annotation. */
	if (changed)
		reconcile_memory(b->rc, struct binder_memory)->event_hash = 0;
}

/* Assigns the default class to a claim without a class, if there is one now. */
static bool assign_default_class(struct binder *b)
{
	const struct cache_row *newest = NULL, *built_in = NULL;
	struct cache_cursor at;

	if (value_path(b->claim, "spec.storageClassName") != NULL ||
	    volume_class(b->rc->arena, b->claim)[0] != '\0')
		return false;
	for (const struct cache_row *c =
		     cache_first(reconcile_kind(b->rc, KIND_STORAGE_CLASS), &at);
	     c != NULL; c = cache_next(&at)) {
		const struct value *storage_class = cache_read(b->rc->arena, c);

		if (!volume_class_is_default(storage_class))
			continue;
		if (default_class_is(storage_class)) {
			built_in = c;
			continue;
		}
		if (newest == NULL || c->created_s > newest->created_s ||
		    (c->created_s == newest->created_s && strcmp(c->name, newest->name) < 0))
			newest = c;
	}
	newest = newest ?: built_in; /* As in admission. */
	if (newest == NULL)
		return false;
	value_set(b->rc->arena, value_need_object(b->rc->arena, b->claim, "spec"),
		  "storageClassName", value_str(newest->name));
	plan_update(b->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
		    kind_message(KIND_PERSISTENT_VOLUME_CLAIM), b->claim);
	b->rc->plan->rerun = true;
	return true;
}

/* ---- claims ---- */

static struct err *bind_matching_volume(struct binder *b)
{
	const char *class_name = volume_class(b->rc->arena, b->claim);
	const struct cache_row *class_row =
		cache_get(reconcile_kind(b->rc, KIND_STORAGE_CLASS), "", class_name);
	const struct value *storage_class =
		class_row == NULL ? NULL : cache_read(b->rc->arena, class_row);
	bool delayed =
		value_is(value_get(storage_class, "volumeBindingMode"), "WaitForFirstConsumer");
	const struct cache_row *volume;

	TRY(volume_find(b->rc, b->row, b->claim, delayed, &volume));
	if (volume != NULL) {
		bind_volume(b, volume);
		return NULL;
	}
	if (assign_default_class(b))
		return NULL;
	if (delayed && volume_note(b->claim, SELECTED_NODE) == NULL) {
		wait_for_consumer(b);
	} else if (class_name[0] != '\0') {
		request_provisioning(b, class_name, storage_class);
		return NULL;
	} else {
		report_event(b, EVENT_NORMAL, "FailedBinding",
			     "no persistent volumes available for this claim and no storage class "
			     "is set");
	}
	set_phase(b, "Pending", NULL);
	return NULL;
}

/* The claim requests a volume by name. */
static void bind_named_volume(struct binder *b, const char *name)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(b->rc, KIND_PERSISTENT_VOLUME), "", name);
	const struct value *volume = row == NULL ? NULL : cache_read(b->rc->arena, row);
	const char *why = NULL;

	if (volume != NULL && value_path(volume, "spec.claimRef") == NULL) {
		why = volume_mismatch(b->rc->arena, volume, b->claim);
		if (why != NULL)
			report_event(b, EVENT_WARNING, "VolumeMismatch",
				     arena_printf(b->rc->arena,
						  "Cannot bind to requested volume \"%s\": %s",
						  name, why));
	} else if (volume != NULL && !volume_is_for(volume, b->row)) {
		why = arena_printf(b->rc->arena,
				   "volume \"%s\" already bound to a different claim.", name);
		report_event(b, EVENT_WARNING, "FailedBinding", why);
	}
	if (volume == NULL || why != NULL)
		set_phase(b, "Pending", NULL);
	else
		bind_volume(b, row);
}

static void check_binding(struct binder *b, const char *name)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(b->rc, KIND_PERSISTENT_VOLUME), "", name);
	const struct value *ref =
		row == NULL ? NULL : value_path(cache_read(b->rc->arena, row), "spec.claimRef");

	if (name[0] == '\0')
		set_lost(
			b, "ClaimLost",
			"Bound claim has lost reference to PersistentVolume. Data on the volume is "
			"lost!");
	else if (row == NULL)
		set_lost(b, "ClaimLost",
			 "Bound claim has lost its PersistentVolume. Data on the volume is lost!");
	else if (ref != NULL && !value_is(value_get(ref, "uid"), b->row->uid))
		set_lost(b, "ClaimMisbound",
			 "Two claims are bound to the same volume, this one is bound incorrectly");
	else
		bind_volume(b, row);
}

static struct err *volume_binder_reconcile(struct reconcile *rc)
{
	struct binder b = { .rc = rc };
	const char *name;

	if (rc->ns[0] == '\0') {
		volume_reconcile(rc, rc->name);
		return NULL;
	}
	b.row = cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), rc->ns, rc->name);
	b.claim = b.row == NULL ? NULL : cache_read(rc->arena, b.row);
	if (b.claim == NULL) {
		/*
		 * The claim was deleted while it was being bound. Only this result still refers to
		 * the volume.
		 */
		const struct plan_op *half = plan_result(rc->results, "volume");

		reconcile_forget(rc);
		if (half != NULL)
			volume_reconcile(rc, half->target.name);
		return NULL;
	}
	b.about = owner_refs_about(rc->arena, b.row, KIND_PERSISTENT_VOLUME_CLAIM);
	name = value_cstr(rc->arena, value_path(b.claim, "spec.volumeName"));
	if (volume_note(b.claim, BIND_COMPLETED) != NULL)
		check_binding(&b, name);
	else if (name[0] != '\0')
		bind_named_volume(&b, name);
	else
		return bind_matching_volume(&b);
	return NULL;
}

/* ---- keys ---- */

/* Enqueues the unbound claims that could use the volume, or all if it is NULL. */
static void enqueue_unbound(struct enqueue *e, const struct cache_row *volume)
{
	struct cache_cursor at;

	for (const struct cache_row *c = cache_first(e->kinds[KIND_PERSISTENT_VOLUME_CLAIM], &at);
	     c != NULL && !e->all; c = cache_next(&at))
		if (!c->ready && (volume == NULL || volume_may_be_of_class(volume, c)))
			enqueue_key(e, c->ns, c->name);
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const char *volume;

	enqueue_self(e, old, row);
	volume = value_cstr(&a,
			    value_path(cache_read(&a, row == NULL ? old : row), "spec.volumeName"));
	if (volume[0] != '\0')
		enqueue_key(e, "", volume);
}

static void enqueue_of_volume(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const struct value *ref;

	enqueue_self(e, old, row);
	ref = value_path(cache_read(&a, row == NULL ? old : row), "spec.claimRef");
	if (ref != NULL)
		enqueue_key(e, value_get_cstr(&a, ref, "namespace"),
			    value_get_cstr(&a, ref, "name"));
	else if (row != NULL && row->ready && (old == NULL || !old->ready))
		enqueue_unbound(e, row);
}

static void enqueue_of_class(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	(void)old;
	if (row != NULL)
		enqueue_unbound(e, NULL);
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	const char *volume = volume_recycled_by(old != NULL ? old : row);

	if (volume != NULL)
		enqueue_key(e, "", volume);
}

const struct controller volume_binder_controller = {
	.name = "persistentvolume-controller",
	.account = "persistent-volume-binder",
	.watches = { { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_PERSISTENT_VOLUME, enqueue_of_volume },
		     { KIND_STORAGE_CLASS, enqueue_of_class },
		     { KIND_POD, enqueue_of_pod } },
	.reconcile = volume_binder_reconcile,
};
