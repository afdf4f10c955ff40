/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the part of Kubernetes' snapshot controller, for replicated volumes only. A key is a
 * VolumeSnapshot.
 *
 *   class -> finalizers -> a VolumeSnapshotContent is created or bound -> its status is repeated
 *   deleted -> no pending claim names it -> the content is released or deleted -> finalizers are removed
 *
 * An installed snapshot controller makes the same writes, and either may be first. Only their errors
 * differ, so its error is never replaced unless the rest of the status changes. [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/quantity.h"
#include "ctrl/controllers.h"
#include "ctrl/status_adapter.h"
#include "ctrl/volume/snapshot/snapshots.h"

#define SOURCE_FINALIZER SNAPSHOT_PREFIX "volumesnapshot-as-source-protection"
#define BOUND_FINALIZER  SNAPSHOT_PREFIX "volumesnapshot-bound-protection"
/* Tells whose finalizers these are when class and content are gone. */
#define DRIVER_NOTE "tripod.io/snapshot-driver"

struct binding {
	struct reconcile *rc;
	const struct cache_row *row,
		*content_row; /* The content may be NULL, or of another snapshot. */
	const struct value *snapshot, *content;
	const char *claim, *class_name, *content_name; /* The first two may be "". */
	const struct event_about *about;
};

static bool is_of_driver(const struct value *snapshot_class)
{
	return value_is(value_get(snapshot_class, "driver"), REPLICATED_DRIVER);
}

enum driver { DRIVER_UNKNOWN, DRIVER_BUILT_IN, DRIVER_OTHER };

static enum driver find_driver(const struct binding *b)
{
	struct reconcile *rc = b->rc;
	const struct value *snapshot_class, *claim, *volume;

	if (b->content != NULL)
		return snapshot_content_is_replicated(b->content) ? DRIVER_BUILT_IN : DRIVER_OTHER;
	if (b->row->deleting && value_is(volume_note(b->snapshot, DRIVER_NOTE), REPLICATED_DRIVER))
		return DRIVER_BUILT_IN;
	snapshot_class = snapshot_decode(rc, KIND_SNAPSHOT_CLASS, "", b->class_name);
	if (snapshot_class != NULL)
		return is_of_driver(snapshot_class) ? DRIVER_BUILT_IN : DRIVER_OTHER;
	claim = provisioner_read(rc, KIND_PERSISTENT_VOLUME_CLAIM, rc->ns, b->claim);
	volume = provisioner_read(rc, KIND_PERSISTENT_VOLUME, "",
				  value_cstr(rc->arena, value_path(claim, "spec.volumeName")));
	if (volume != NULL)
		return snapshot_has_other_driver(volume) ? DRIVER_OTHER : DRIVER_BUILT_IN;
	return volume_note(b->snapshot, DRIVER_NOTE) != NULL ? DRIVER_BUILT_IN : DRIVER_UNKNOWN;
}

static bool deletes_content(const struct binding *b)
{
	return snapshot_is_bound(b->snapshot, b->content) &&
	       value_is(value_path(b->content, "spec.deletionPolicy"), "Delete");
}

/* True if it plans a write. */
static bool protect_snapshot(const struct binding *b)
{
	struct arena *a = b->rc->arena;
	struct value meta = value_object();

	value_set_str(a, value_need_object(a, &meta, "annotations"), DRIVER_NOTE,
		      REPLICATED_DRIVER);
	snapshot_set_finalizer(a, b->snapshot, &meta, SOURCE_FINALIZER, true);
	if (deletes_content(b))
		snapshot_set_finalizer(a, b->snapshot, &meta, BOUND_FINALIZER, true);
	return snapshot_patch(b->rc, b->row, "metadata", meta) != NULL;
}

/* ---- a new snapshot of a claim ---- */

static struct err *choose_class(const struct binding *b)
{
	struct reconcile *rc = b->rc;
	struct value spec = value_object();
	struct cache_cursor at;
	size_t count = 0;

	for (const struct cache_row *c = snapshot_first(rc->kinds, KIND_SNAPSHOT_CLASS, NULL, &at);
	     c != NULL; c = cache_next(&at)) {
		const struct value *object = cache_read(rc->arena, c);

		if (!is_of_driver(object) ||
		    !value_is(volume_note(object, SNAPSHOT_DEFAULT_NOTE), "true"))
			continue;
		value_set_str(rc->arena, &spec, "volumeSnapshotClassName", c->name);
		count++;
	}
	if (count != 1)
		return err_new(ERR_INVALID,
			       "the driver has %zu default VolumeSnapshotClasses: set "
			       "spec.volumeSnapshotClassName",
			       count);
	snapshot_patch(rc, b->row, "spec", spec);
	return NULL;
}

static struct value make_content(const struct binding *b, const struct value *snapshot_class,
				 const struct value *volume)
{
	struct arena *a = b->rc->arena;
	struct value content = value_object(), spec = value_object(), ref = value_object();

	value_set_str(a, &ref, "apiVersion", kind_api_version(KIND_VOLUME_SNAPSHOT));
	value_set_str(a, &ref, "kind", kind_name(KIND_VOLUME_SNAPSHOT));
	value_set_str(a, &ref, "namespace", b->row->ns);
	value_set_str(a, &ref, "name", b->row->name);
	value_set_str(a, &ref, "uid", b->row->uid);
	value_set_str(a, &ref, "resourceVersion", metadata_resource_version(a, b->snapshot));
	value_set(a, &spec, "volumeSnapshotRef", ref);
	value_set_str(a, &spec, "volumeSnapshotClassName", b->class_name);
	value_take(a, &spec, snapshot_class, "driver");
	value_take(a, &spec, snapshot_class, "deletionPolicy");
	value_set_nonempty(a, &spec, "sourceVolumeMode",
			   value_cstr(a, value_path(volume, "spec.volumeMode")));
	value_take(a, value_need_object(a, &spec, "source"), value_path(volume, "spec.csi"),
		   "volumeHandle");
	value_set_str(a, &content, "apiVersion", kind_api_version(KIND_SNAPSHOT_CONTENT));
	value_set_str(a, &content, "kind", kind_name(KIND_SNAPSHOT_CONTENT));
	value_set_str(a, value_need_object(a, &content, "metadata"), "name", b->content_name);
	value_set(a, &content, "spec", spec);
	return content;
}

static struct err *create_content(const struct binding *b)
{
	struct reconcile *rc = b->rc;
	struct arena *a = rc->arena;
	const struct value *snapshot_class =
		snapshot_decode(rc, KIND_SNAPSHOT_CLASS, "", b->class_name);
	const struct cache_row *claim =
		cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), rc->ns, b->claim);
	struct value content, meta = value_object();
	const struct value *volume;
	struct plan_op *op;

	TRY(fill_find_volume(rc, rc->ns, b->claim, &volume));
	if (b->class_name[0] == '\0')
		return choose_class(b);
	if (snapshot_class == NULL)
		return err_new(ERR_NOT_FOUND, "the VolumeSnapshotClass \"%.253s\" does not exist",
			       b->class_name);
	if (protect_snapshot(b))
		return NULL;
	snapshot_set_finalizer(a, cache_read(a, claim), &meta, SNAPSHOT_CLAIM_FINALIZER, true);
	snapshot_patch(rc, claim, "metadata", meta);
	content = make_content(b, snapshot_class, volume);
	op = plan_create_json(rc->plan, kind_resource(KIND_SNAPSHOT_CONTENT), "", b->content_name,
			      arena_json_text(a, &content));
	op->tolerate = ERR_ALREADY_EXISTS;
	op->on_failure = (struct plan_op_event){ b->about, EVENT_WARNING,
						 "CreateSnapshotContentFailed", "%s" };
	return NULL;
}

/* ---- with a content ---- */

static struct err *bind_content(const struct binding *b)
{
	struct arena *a = b->rc->arena;
	struct value spec = value_object();

	if (b->claim[0] != '\0' || !snapshot_is_named(b->snapshot, b->content) ||
	    !value_empty(value_path(b->content, "spec.volumeSnapshotRef.uid")))
		return err_new(ERR_INVALID,
			       "the VolumeSnapshotContent \"%s\" belongs to another VolumeSnapshot",
			       b->content_name);
	if (value_path(b->content, "spec.source.snapshotHandle") == NULL)
		return err_new(ERR_INVALID,
			       "the VolumeSnapshotContent \"%s\" has no spec.source.snapshotHandle",
			       b->content_name);
	if (protect_snapshot(b))
		return NULL;
	value_set_str(a, value_need_object(a, &spec, "volumeSnapshotRef"), "uid", b->row->uid);
	value_set_nonempty(a, &spec, "volumeSnapshotClassName", b->class_name);
	snapshot_patch(b->rc, b->content_row, "spec", spec);
	return NULL;
}

static void write_status(const struct binding *b, struct value status, bool is_ready,
			 struct value error)
{
	const struct value *old = value_get(b->snapshot, "status");
	const bool was_ready = value_true(value_get(old, "readyToUse"));
	struct arena *a = b->rc->arena;
	struct plan_op *op;

	value_set(a, &status, "readyToUse", value_bool(is_ready));
	if (is_ready != was_ready || !snapshot_error_is_foreign(value_get(old, "error")))
		value_set(a, &status, "error", error);
	op = snapshot_patch(b->rc, b->row, "status", status);
	if (op != NULL && error.type != VALUE_NULL)
		plan_event(b->rc->plan, b->about, EVENT_WARNING, "SnapshotFailed",
			   value_get_cstr(a, &error, "message"));
	else if (op != NULL && is_ready && !was_ready)
		op->on_success = (struct plan_op_event){ b->about, EVENT_NORMAL, "SnapshotReady",
							 "the snapshot can be restored" };
}

static void repeat_status(const struct binding *b)
{
	const struct value *from = value_get(b->content, "status"),
			   *error = value_get(from, "error");
	const int64_t created_ns = value_integer(value_get(from, "creationTime"));
	const int64_t bytes = value_integer(value_get(from, "restoreSize"));
	const struct quantity size = quantity_from_int(bytes, QUANTITY_BINARY_SI);
	struct arena *a = b->rc->arena;
	struct value status = value_object();

	value_set_str(a, &status, "boundVolumeSnapshotContentName", b->content_name);
	if (created_ns > 0)
		value_set(a, &status, "creationTime", condition_time(a, created_ns / 1000000000));
	if (bytes > 0)
		value_set_str(a, &status, "restoreSize", arena_quantity_text(a, &size));
	write_status(b, status, value_true(value_get(from, "readyToUse")),
		     error != NULL ? *error : value_null());
}

static struct err *advance_snapshot(const struct binding *b)
{
	/* A second content would have later data under the same name. */
	const bool was_taken = value_path(b->snapshot, "status.creationTime") != NULL;

	if (b->content == NULL && b->claim[0] != '\0' && !was_taken)
		return create_content(b);
	if (b->content == NULL)
		return err_new(ERR_NOT_FOUND, "the VolumeSnapshotContent \"%.253s\" does not exist",
			       b->content_name);
	if (!snapshot_is_bound(b->snapshot, b->content))
		return bind_content(b);
	if (!protect_snapshot(b))
		repeat_status(b);
	return NULL;
}

/* ---- deletion ---- */

/* The VolumeSnapshot for which a claim waits; "" = none. */
static const char *read_awaited(struct arena *a, const struct cache_row *row)
{
	const struct value *claim, *ref;

	if (row == NULL || row->ready || !provisioner_mentions(row, SNAPSHOT_GROUP))
		return "";
	claim = cache_read(a, row);
	ref = data_source_of(claim);
	if (!data_source_is_snapshot(ref) || !value_empty(value_path(claim, "spec.volumeName")))
		return "";
	return value_get_cstr(a, ref, "name");
}

static const struct cache_row *find_waiting_claim(struct reconcile *rc)
{
	struct cache_cursor at;

	for (const struct cache_row *c =
		     cache_in_ns(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), rc->ns, &at);
	     c != NULL; c = cache_next(&at)) {
		scoped_arena a = { 0 };

		if (strcmp(read_awaited(&a, c), rc->name) == 0)
			return c;
	}
	return NULL;
}

/* True: the snapshot need not wait for it any longer. */
static bool release_content(const struct binding *b)
{
	const struct plan_delete_options unchanged = { .grace_s = -1,
						       .revision = b->content_row->revision };
	const struct cache_row *claim = find_waiting_claim(b->rc);
	struct arena *a = b->rc->arena;
	struct value meta = value_object();

	if (claim != NULL) {
		plan_event(b->rc->plan, b->about, EVENT_WARNING, "SnapshotDeletePending",
			   arena_printf(a, "the claim \"%s\" is still to be restored from it",
					claim->name));
		return false;
	}
	value_set_str(a, value_need_object(a, &meta, "annotations"), SNAPSHOT_RELEASED_NOTE, "yes");
	if (snapshot_patch(b->rc, b->content_row, "metadata", meta) != NULL)
		return false;
	if (!deletes_content(b))
		return true;
	if (!b->content_row->deleting)
		plan_delete(b->rc->plan, b->content_row, &unchanged);
	return false;
}

static void end_snapshot(const struct binding *b)
{
	struct arena *a = b->rc->arena;
	struct value meta = value_object();

	if (snapshot_is_bound(b->snapshot, b->content) && !release_content(b))
		return;
	snapshot_set_finalizer(a, b->snapshot, &meta, SOURCE_FINALIZER, false);
	snapshot_set_finalizer(a, b->snapshot, &meta, BOUND_FINALIZER, false);
	snapshot_patch(b->rc, b->row, "metadata", meta);
}

/* ---- a run ---- */

static void keep_snapshot(const struct binding *b)
{
	scoped_err struct err *e = advance_snapshot(b);

	if (e != NULL)
		write_status(
			b, value_object(), false,
			snapshot_make_error(b->rc, value_path(b->snapshot, "status.error"), e));
}

static struct err *snapshot_binder_reconcile(struct reconcile *rc)
{
	struct arena *a = rc->arena;
	struct binding b = { .rc = rc,
			     .row = snapshot_find(rc, KIND_VOLUME_SNAPSHOT, rc->ns, rc->name),
			     .snapshot =
				     snapshot_decode(rc, KIND_VOLUME_SNAPSHOT, rc->ns, rc->name) };
	enum driver driver;

	if (b.snapshot == NULL)
		return NULL;
	b.about = owner_refs_about(a, b.row, KIND_VOLUME_SNAPSHOT);
	b.claim = snapshot_claim_name(a, b.snapshot);
	b.class_name = value_cstr(a, value_path(b.snapshot, "spec.volumeSnapshotClassName"));
	b.content_name = snapshot_content_name(a, b.snapshot);
	b.content_row = snapshot_find(rc, KIND_SNAPSHOT_CONTENT, "", b.content_name);
	b.content = snapshot_decode(rc, KIND_SNAPSHOT_CONTENT, "", b.content_name);
	driver = find_driver(&b);
	if (driver == DRIVER_BUILT_IN && b.row->deleting)
		end_snapshot(&b);
	else if (driver == DRIVER_BUILT_IN)
		keep_snapshot(&b);
	else if (driver == DRIVER_UNKNOWN && rc->settings.volume_snapshots && !b.row->deleting)
		plan_event(rc->plan, b.about, EVENT_NORMAL, "WaitingForSource",
			   arena_printf(a,
					"\"%.253s\" in spec.source is no bound claim and no "
					"VolumeSnapshotContent",
					b.claim[0] != '\0' ? b.claim : b.content_name));
	return NULL;
}

/* ---- keys ---- */

static void enqueue_mentioning(struct enqueue *e, const char *ns, const char *name)
{
	scoped_free char *quoted = mem_printf("\"%s\"", name);
	struct cache_cursor at;

	for (const struct cache_row *s = snapshot_first(e->kinds, KIND_VOLUME_SNAPSHOT, ns, &at);
	     s != NULL; s = cache_next(&at))
		if (provisioner_mentions(s, quoted))
			enqueue_key(e, s->ns, s->name);
}

static void enqueue_of_content(struct enqueue *e, const struct cache_row *old,
			       const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const struct value *ref;

	if (e->all || !provisioner_mentions(row ?: old, REPLICATED_DRIVER))
		return;
	ref = value_path(cache_read(&a, row ?: old), "spec.volumeSnapshotRef");
	enqueue_key(e, value_get_cstr(&a, ref, "namespace"), value_get_cstr(&a, ref, "name"));
}

static void enqueue_of_class(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (!e->all && provisioner_mentions(row ?: old, REPLICATED_DRIVER))
		enqueue_mentioning(e, NULL, "persistentVolumeClaimName");
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const char *awaited = read_awaited(&a, old);

	if (awaited[0] != '\0')
		enqueue_key(e, old->ns, awaited);
	if (!e->all && row != NULL && (old == NULL || old->ready != row->ready))
		enqueue_mentioning(e, row->ns, row->name);
}

/* Its binding may reach the cache after that of its claim. */
static void enqueue_of_volume(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const struct value *ref;

	if (e->all || row == NULL || (old != NULL && cache_same_labels_and_spec(old, row)))
		return;
	ref = value_path(cache_read(&a, row), "spec.claimRef");
	if (ref != NULL)
		enqueue_mentioning(e, value_get_cstr(&a, ref, "namespace"),
				   value_get_cstr(&a, ref, "name"));
}

const struct controller snapshot_binder_controller = {
	.name = SNAPSHOT_CONTROLLER,
	.account = SNAPSHOT_CONTROLLER,
	.watches = { { KIND_VOLUME_SNAPSHOT, enqueue_self },
		     { KIND_SNAPSHOT_CONTENT, enqueue_of_content },
		     { KIND_SNAPSHOT_CLASS, enqueue_of_class },
		     { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_PERSISTENT_VOLUME, enqueue_of_volume } },
	.needs = snapshot_needs,
	.backoff_ms_max = 60000,
	.reconcile = snapshot_binder_reconcile,
};
