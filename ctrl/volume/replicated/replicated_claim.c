/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: provisions and expands replicated volumes. A key is a claim.
 *
 *   ReplicatedVolume -> at least two nodes have created a copy -> PersistentVolume
 *   with a data source: ReplicatedVolume -> it is filled (fill.c) -> PersistentVolume
 *   a larger request -> all current copies have grown -> PersistentVolume -> the writer's turn
 *
 * A second controller creates the ReplicatedVolumes of claims that name a VolumeSnapshot, so that no other
 * claim waits for the caches of that API.
 */
#include "api/machinery/quantity.h"
#include "api/machinery/timestamp.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/default_class/default_claim.h"
#include "ctrl/volume/snapshot/snapshots.h"

#define FS_TYPE_PARAMETER "csi.storage.k8s.io/fstype"
#define XFS_BYTES_MIN     (INT64_C(300) << 20) /* Of mkfs.xfs. */
#define SOURCE_AGAIN_MS   5000

static int64_t size_of_request(const struct value *claim)
{
	const int64_t bytes =
		min(provisioner_bytes(value_path(claim, "spec.resources.requests.storage")),
		    2 * REPLICATED_BYTES_MAX);

	return max((bytes + REPLICATED_BYTES_STEP - 1) / REPLICATED_BYTES_STEP *
			   REPLICATED_BYTES_STEP,
		   REPLICATED_BYTES_MIN);
}

/* The API server checks the range of each value. */
static struct err *read_parameter(struct arena *a, const struct member *m, struct value *spec)
{
	static const struct {
		const char *parameter, *field;
		bool is_duration;
	} known[] = {
		{ "copies", "copies", false },
		{ "copyRate", "copyBytesPerSecond", false },
		{ "replaceAfter", "replaceAfterSeconds", true },
		{ "compareEvery", "compareEverySeconds", true },
	};
	struct quantity q;
	int64_t ns;

	if (bytes_eq_str(member_key(m), FS_TYPE_PARAMETER))
		return value_is(&m->value, "ext4") || value_is(&m->value, "xfs")
			       ? NULL
			       : err_new(ERR_INVALID, "must be ext4 or xfs");
	for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
		if (!bytes_eq_str(member_key(m), known[i].parameter))
			continue;
		if (known[i].is_duration) {
			TRY(duration_parse(value_bytes(&m->value), &ns));
			value_set(a, spec, known[i].field, value_int(ns / 1000000000));
			return NULL;
		}
		TRY(quantity_parse(value_bytes(&m->value), &q));
		value_set(a, spec, known[i].field, value_int(quantity_value(&q)));
		return quantity_value(&q) > 0 ? NULL : err_new(ERR_INVALID, "must be positive");
	}
	return err_new(
		ERR_INVALID,
		"is none of copies, copyRate, replaceAfter, compareEvery and " FS_TYPE_PARAMETER);
}

static struct err *make_spec(struct provision *p, struct value *spec)
{
	static const char *const unsupported[] = { "selector", "volumeAttributesClassName" };
	const struct value *parameters = value_get(p->storage_class, "parameters");

	VALUE_FOR(mode, value_path(p->claim, "spec.accessModes"))
		if (!value_is(mode, "ReadWriteOnce") && !value_is(mode, "ReadWriteOncePod"))
			return err_new(ERR_INVALID, "only the access modes ReadWriteOnce and "
						    "ReadWriteOncePod are supported");
	for (size_t i = 0; i < ARRAY_SIZE(unsupported); i++)
		if (!value_empty(value_get(value_get(p->claim, "spec"), unsupported[i])))
			return err_new(ERR_INVALID, "spec.%s is not supported", unsupported[i]);
	if (!value_empty(value_get(p->storage_class, "allowedTopologies")))
		return err_new(ERR_INVALID, "allowedTopologies is not supported");
	for (size_t i = 0; i < value_member_count(parameters); i++)
		TRY(err_wrap(read_parameter(p->rc->arena, value_member_at(parameters, i), spec),
			     "parameter %.*s",
			     BYTES_ARGS(member_key(value_member_at(parameters, i)))));
	if (value_is(value_get(parameters, FS_TYPE_PARAMETER), "xfs") &&
	    data_source_of(p->claim) == NULL &&
	    !value_is(value_path(p->claim, "spec.volumeMode"), "Block") &&
	    size_of_request(p->claim) < XFS_BYTES_MIN)
		return err_new(ERR_INVALID, "a volume with xfs needs at least 300Mi");
	value_set(p->rc->arena, spec, "bytes", value_int(size_of_request(p->claim)));
	return NULL;
}

static struct err *add_source(struct provision *p, struct value *object)
{
	struct fill_source source;

	TRY(data_source_read(p, &source));
	if (size_of_request(p->claim) < source.bytes)
		return err_new(ERR_INVALID,
			       "the claim must request at least the %lldMi of its source",
			       (long long)(source.bytes >> 20));
	fill_prepare_target(p->rc, object, "pvc", p->row->uid, &source);
	return NULL;
}

static void create_record(struct provision *p)
{
	struct arena *a = p->rc->arena;
	struct value object = value_object(), *meta;
	scoped_err struct err *e = make_spec(p, value_need_object(a, &object, "spec"));

	if (e != NULL) {
		provisioner_report_failure(p, e->message);
		return;
	}
	if (volume_note(p->claim, SELECTED_NODE) == NULL &&
	    value_is(value_get(p->storage_class, "volumeBindingMode"), "WaitForFirstConsumer"))
		return;
	meta = value_need_object(a, &object, "metadata");
	value_set_str(a, meta, "name", p->volume);
	value_append(a, value_need_list(a, meta, "finalizers"), value_str(REPLICATED_FINALIZER));
	if (data_source_of(p->claim) != NULL && (e = add_source(p, &object)) != NULL) {
		provisioner_report_failure(p, e->message);
		plan_again(p->rc->plan, SOURCE_AGAIN_MS);
		return;
	}
	plan_create(p->rc->plan, kind_resource(KIND_REPLICATED_VOLUME),
		    kind_message(KIND_REPLICATED_VOLUME), &object)
		->on_failure =
		(struct plan_op_event){ p->about, EVENT_WARNING, "ProvisioningFailed", "%s" };
}

/* A filled volume has the file system of its source, whatever its class says. NULL: the default. */
static const struct value *choose_fs_type(const struct provision *p, const struct value *record)
{
	const struct value *content = volume_note(record, FILL_CONTENT_NOTE);

	if (content != NULL && !value_is(content, FILL_CONTENT_BLOCK))
		return content;
	return value_get(value_get(p->storage_class, "parameters"), FS_TYPE_PARAMETER);
}

static void create_volume(struct provision *p, const struct value *record)
{
	const struct value *fs_type = choose_fs_type(p, record);
	struct arena *a = p->rc->arena;
	struct value volume = provisioner_make_volume(p, REPLICATED_DRIVER, REPLICATED_NODE_LABEL,
						      value_str("true"));
	struct value *spec = value_get(&volume, "spec"), *csi;

	value_take(a, spec, p->storage_class, "mountOptions");
	csi = value_need_object(a, spec, "csi");
	value_set_str(a, csi, "driver", REPLICATED_DRIVER);
	value_set_str(a, csi, "volumeHandle", p->volume);
	if (!value_is(value_get(spec, "volumeMode"), "Block"))
		value_set(a, csi, "fsType", fs_type != NULL ? *fs_type : value_str("ext4"));
	if (default_class_is(p->storage_class))
		value_set_str(a, value_need_object(a, csi, "volumeAttributes"),
			      DEFAULT_CLASS_PLAIN_ATTRIBUTE, "true");
	provisioner_create_volume(p, &volume);
}

/* Such a controller fills the volume of a claim of its own, and then binds the volume to this claim. */
static bool needs_populator(const struct value *claim)
{
	const struct value *ref = data_source_of(claim);

	return ref != NULL && !data_source_is_claim(ref) && !data_source_is_snapshot(ref);
}

/* Sets the class and the name of the volume. False: the claim needs none from this provisioner. */
static bool needs_volume(struct provision *p)
{
	struct reconcile *rc = p->rc;
	const struct cache_row *target =
		fill_find_target(reconcile_kind(rc, KIND_REPLICATED_VOLUME), p->row->uid);

	p->volume = target != NULL ? target->name : arena_printf(rc->arena, "pvc-%s", p->row->uid);
	p->storage_class =
		provisioner_read(rc, KIND_STORAGE_CLASS, "", volume_class(rc->arena, p->claim));
	return (value_is(value_get(p->storage_class, "provisioner"), REPLICATED_DRIVER) ||
		default_class_is(p->storage_class)) &&
	       cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "", p->volume) == NULL;
}

static bool is_usable(const struct value *record)
{
	const struct value *phase = value_path(record, "status.phase");

	return !metadata_is_deleting(record) && metadata_label(record, FILL_SOURCE_LABEL) == NULL &&
	       (value_is(phase, "Healthy") || value_is(phase, "Degraded"));
}

static void provision_volume(struct provision *p)
{
	const struct value *record = provisioner_read(p->rc, KIND_REPLICATED_VOLUME, "", p->volume);

	if (default_class_is(p->storage_class) && !is_usable(record) &&
	    !default_claim_wants_copies(p, record))
		return;
	if (needs_populator(p->claim))
		plan_event(p->rc->plan, p->about, EVENT_NORMAL, "Provisioning",
			   "waiting for the volume populator of spec.dataSourceRef");
	else if (is_usable(record))
		create_volume(p, record);
	else if (record == NULL && !data_source_is_snapshot(data_source_of(p->claim)))
		create_record(p);
	else if (record == NULL && !snapshot_needs(p->rc->kinds, KIND_VOLUME_SNAPSHOT))
		provisioner_report_failure(p, "the cluster has no VolumeSnapshots: run 'tripod "
					      "settings set volumeSnapshots true'");
}

/* ---- expansion ---- */

/* The claim comes first: the capacity of the volume is what ends this work. */
static void hand_over_to_node(struct provision *p, struct value *volume, const struct value *size)
{
	const struct condition pending = { .type = "FileSystemResizePending",
					   .status = "True",
					   .reason = "",
					   .message = "The copies have grown. The node of the "
						      "claim's pod completes the expansion.",
					   .now_s = reconcile_now_s(p->rc) };
	struct arena *a = p->rc->arena;
	struct value *status = value_need_object(a, p->claim, "status");

	value_set(a, value_need_object(a, status, "allocatedResources"), "storage", *size);
	value_set_str(a, value_need_object(a, status, "allocatedResourceStatuses"), "storage",
		      "NodeResizePending");
	condition_set(a, status, &pending, false);
	plan_update_status(p->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
			   kind_message(KIND_PERSISTENT_VOLUME_CLAIM), p->claim);
	value_set(a, value_path(volume, "spec.capacity"), "storage", *size);
	plan_update(p->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME),
		    kind_message(KIND_PERSISTENT_VOLUME), volume);
}

static void expand_volume(struct provision *p)
{
	const struct value *size = value_path(p->claim, "spec.resources.requests.storage");
	struct value *object = provisioner_read(p->rc, KIND_REPLICATED_VOLUME, "", p->volume);
	struct value *volume =
		object == NULL ? NULL
			       : provisioner_read(p->rc, KIND_PERSISTENT_VOLUME, "", p->volume);
	const struct replicated_record r = replicated_read(p->rc->arena, object);
	const int64_t capacity = provisioner_bytes(value_path(volume, "spec.capacity.storage"));

	if (!p->row->ready || !replicated_made(volume) || !volume_is_for(volume, p->row))
		return;
	if (provisioner_bytes(size) <= capacity) {
		/* The node has completed an earlier expansion after this one was handed over. */
		if (provisioner_bytes(value_path(p->claim, "status.capacity.storage")) <
			    provisioner_bytes(size) &&
		    value_path(p->claim, "status.allocatedResourceStatuses.storage") == NULL)
			hand_over_to_node(p, volume, value_path(volume, "spec.capacity.storage"));
	} else if (r.bytes != size_of_request(p->claim)) {
		if (r.bytes > max(size_of_request(p->claim), r.former_bytes))
			value_set(p->rc->arena, value_get(object, "spec"), "formerBytes",
				  value_int(r.bytes));
		value_set(p->rc->arena, value_get(object, "spec"), "bytes",
			  value_int(size_of_request(p->claim)));
		plan_update(p->rc->plan, kind_resource(KIND_REPLICATED_VOLUME),
			    kind_message(KIND_REPLICATED_VOLUME), object)
			->on_failure =
			(struct plan_op_event){ p->about, EVENT_WARNING, "VolumeResizeFailed", "%s",
						ERR_CONFLICT };
	} else if (replicated_usable_bytes(&r) >= r.bytes) {
		hand_over_to_node(p, volume, size);
	}
}

/* False: the claim is gone, or going. */
static bool read_claim(struct reconcile *rc, struct provision *p)
{
	*p = (struct provision){ .rc = rc,
				 .row = cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM),
						  rc->ns, rc->name) };
	if (p->row == NULL || p->row->deleting)
		return false;
	p->claim = cache_read(rc->arena, p->row);
	p->about = owner_refs_about(rc->arena, p->row, KIND_PERSISTENT_VOLUME_CLAIM);
	p->volume = value_cstr(rc->arena, value_path(p->claim, "spec.volumeName"));
	return true;
}

static struct err *replicated_claim_reconcile(struct reconcile *rc)
{
	struct provision p;

	if (!read_claim(rc, &p))
		return NULL;
	if (p.volume[0] != '\0')
		expand_volume(&p);
	else if (needs_volume(&p))
		provision_volume(&p);
	return NULL;
}

static struct err *snapshot_restore_reconcile(struct reconcile *rc)
{
	struct provision p;

	if (read_claim(rc, &p) && p.volume[0] == '\0' &&
	    data_source_is_snapshot(data_source_of(p.claim)) && needs_volume(&p) &&
	    cache_get(reconcile_kind(rc, KIND_REPLICATED_VOLUME), "", p.volume) == NULL)
		create_record(&p);
	return NULL;
}

static bool may_replicate(const struct cache_row *storage_class)
{
	return provisioner_mentions(storage_class, REPLICATED_DRIVER) ||
	       strcmp(storage_class->name, DEFAULT_CLASS) == 0;
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	bool is_used = e->kinds[KIND_REPLICATED_VOLUME]->count > 0;
	struct cache_cursor at;

	for (const struct cache_row *c = cache_first(e->kinds[KIND_STORAGE_CLASS], &at);
	     c != NULL && !is_used; c = cache_next(&at))
		is_used = may_replicate(c);
	if (is_used)
		enqueue_self(e, old, row);
}

static void enqueue_of_record(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	scoped_arena a = { 0 };
	char *claim =
		value_cstr(&a, value_path(cache_read(&a, row != NULL ? row : old), "status.claim"));
	const char *ns = strsep(&claim, "/");
	const struct cache_row *owner =
		cache_get_uid(e->kinds[KIND_PERSISTENT_VOLUME_CLAIM],
			      arena_text(&a, cache_label(row ?: old, FILL_OWNER_LABEL)));

	if (owner != NULL)
		enqueue_key(e, owner->ns, owner->name);
	else if (claim != NULL)
		enqueue_key(e, ns, claim);
}

static void enqueue_of_class(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	struct cache_cursor at;

	if (e->all || old != NULL || !may_replicate(row))
		return;
	for (const struct cache_row *c = cache_first(e->kinds[KIND_PERSISTENT_VOLUME_CLAIM], &at);
	     c != NULL; c = cache_next(&at))
		if (!c->ready)
			enqueue_key(e, c->ns, c->name);
}

const struct controller replicated_claim_controller = {
	.name = REPLICATED_CONTROLLER,
	.account = REPLICATED_CONTROLLER,
	.watches = { { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_REPLICATED_VOLUME, enqueue_of_record },
		     { KIND_STORAGE_CLASS, enqueue_of_class },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, NULL },
		     { KIND_NODE, NULL },
		     { KIND_KEPT_VOLUME, NULL },
		     { KIND_PERSISTENT_VOLUME, NULL } },
	.backoff_ms_max = 60000,
	.reconcile = replicated_claim_reconcile,
};

const struct controller snapshot_restore_controller = {
	.name = REPLICATED_CONTROLLER,
	.account = REPLICATED_CONTROLLER,
	.watches = { { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_REPLICATED_VOLUME, enqueue_of_record },
		     { KIND_STORAGE_CLASS, enqueue_of_class },
		     { KIND_PERSISTENT_VOLUME, NULL },
		     { KIND_VOLUME_SNAPSHOT, NULL },
		     { KIND_SNAPSHOT_CONTENT, NULL } },
	.needs = snapshot_needs,
	.backoff_ms_max = 60000,
	.reconcile = snapshot_restore_reconcile,
};
