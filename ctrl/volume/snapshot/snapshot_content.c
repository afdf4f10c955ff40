/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the part of a CSI driver and its csi-snapshotter. A key is a VolumeSnapshotContent.
 *
 *   finalizer -> a ReplicatedVolume is created -> it is filled (fill.c) -> the status has its name
 *   deleted and released -> with the policy Delete, so is the ReplicatedVolume -> no finalizer
 *
 * Nothing else erases a complete snapshot. An incomplete one is deleted as soon as nobody waits for it.
 * [fields: unchecked]
 */
#include "api/machinery/cause/refusal_adapter.h"
#include "base/cause/cause.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/snapshot/snapshots.h"

#define CREATE_TAG "create"

struct capture {
	struct reconcile *rc;
	const struct cache_row *row;
	const struct value *content;
	const struct value *snapshot;   /* NULL unless it is bound to this content. */
	const struct cache_row *target; /* The ReplicatedVolume that was made for it, or NULL. */
	const char *handle;             /* "" until the snapshot is complete. */
};

/* The uid of the VolumeSnapshot for which a content of this name is made; "" = none. */
static const char *read_owner(const char *name)
{
	const size_t length = strlen(SNAPSHOT_CONTENT_PREFIX);

	return strncmp(name, SNAPSHOT_CONTENT_PREFIX, length) == 0 ? name + length : "";
}

static bool is_released(const struct capture *c)
{
	return c->snapshot == NULL || volume_note(c->content, SNAPSHOT_RELEASED_NOTE) != NULL;
}

static void delete_incomplete(const struct capture *c)
{
	if (c->target != NULL && fill_is_pending(c->target))
		plan_delete(c->rc->plan, c->target,
			    &(struct plan_delete_options){ .grace_s = -1,
							   .revision = c->target->revision });
}

/* True if it plans a write. */
static bool set_finalizer(const struct capture *c, bool is_wanted)
{
	struct value meta = value_object();

	snapshot_set_finalizer(c->rc->arena, c->content, &meta, SNAPSHOT_CONTENT_FINALIZER,
			       is_wanted);
	return snapshot_patch(c->rc, c->row, "metadata", meta) != NULL;
}

/* ---- taking the snapshot ---- */

static struct value make_record(const struct capture *c, const struct value *volume,
				const struct fill_source *source)
{
	static const char *const inherited[] = { "copies", "copyBytesPerSecond",
						 "replaceAfterSeconds", "compareEverySeconds" };
	struct arena *a = c->rc->arena;
	struct value object = value_object(), *spec = value_need_object(a, &object, "spec");

	for (size_t i = 0; i < ARRAY_SIZE(inherited); i++)
		value_take(a, spec, value_get(source->object, "spec"), inherited[i]);
	value_set(a, spec, "bytes", value_int(source->bytes));
	fill_prepare_target(c->rc, &object, "snapshot", read_owner(c->rc->name), source);
	value_append(a, value_need_list(a, value_get(&object, "metadata"), "finalizers"),
		     value_str(REPLICATED_FINALIZER));
	value_set_str(a, metadata_labels(&object), SNAPSHOT_NAMESPACE_LABEL,
		      metadata_namespace(a, c->snapshot));
	value_set_str(a, metadata_annotations(&object), SNAPSHOT_NAME_NOTE,
		      metadata_name(a, c->snapshot));
	value_set_nonempty(a, metadata_annotations(&object), SNAPSHOT_STORAGE_CLASS_NOTE,
			   volume_class(a, volume));
	return object;
}

/* The answer has the random name of each attempt, with which the status would never settle. */
static struct err *explain_refusal(const struct capture *c, const struct plan_op *op)
{
	struct arena *a = c->rc->arena;

	plan_retry(c->rc->plan, arena_strdup(a, op->message));
	if (op->cause == CAUSE(QuotaExceeded))
		return err_new(ERR_UNAVAILABLE, "%s", refusal_skip_subject(op->message));
	plan_event(c->rc->plan, owner_refs_about(a, c->row, KIND_SNAPSHOT_CONTENT), EVENT_WARNING,
		   "SnapshotCreationFailed", arena_strdup(a, op->message));
	return err_new(ERR_UNAVAILABLE, "its ReplicatedVolume cannot be created; the events of the "
					"VolumeSnapshotContent say why");
}

static struct err *create_record(const struct capture *c)
{
	struct reconcile *rc = c->rc;
	struct arena *a = rc->arena;
	const struct value *spec = value_get(c->content, "spec");
	const char *name = value_cstr(a, value_path(spec, "source.volumeHandle"));
	const struct value *volume = provisioner_read(rc, KIND_PERSISTENT_VOLUME, "", name);
	const struct value *snapshot_class = snapshot_decode(
		rc, KIND_SNAPSHOT_CLASS, "", value_get_cstr(a, spec, "volumeSnapshotClassName"));
	const struct plan_op *attempt = plan_result(rc->results, CREATE_TAG);
	struct fill_source source;
	struct value object;

	if (attempt != NULL && attempt->code != ERR_OK)
		return explain_refusal(c, attempt);
	if (!bytes_eq_str(metadata_uid_bytes(c->snapshot), read_owner(rc->name)))
		return err_new(ERR_INVALID, "a VolumeSnapshotContent that is made by hand needs "
					    "spec.source.snapshotHandle");
	if (!value_empty(value_get(snapshot_class, "parameters")))
		return err_new(ERR_INVALID, "the VolumeSnapshotClass must have no parameters");
	if (!replicated_made(volume) || !value_is(value_path(volume, "spec.claimRef.namespace"),
						  metadata_namespace(a, c->snapshot)))
		return err_new(ERR_NOT_FOUND, "the namespace has no replicated volume \"%.253s\"",
			       name);
	TRY(fill_read_volume(rc, volume, &source));
	object = make_record(c, volume, &source);
	plan_create(rc->plan, kind_resource(KIND_REPLICATED_VOLUME),
		    kind_message(KIND_REPLICATED_VOLUME), &object)
		->tag = CREATE_TAG;
	rc->plan->rerun = true;
	return NULL;
}

static struct err *check_progress(const struct capture *c)
{
	struct arena *a = c->rc->arena;
	const struct replicated_record r = replicated_read(a, cache_read(a, c->target));
	size_t working = 0;

	COPIES_FOR(copy, &r)
		working +=
			copy->state != COPY_REMOVED && !copy->is_away && copy->problem[0] == '\0';
	if (r.message[0] != '\0' && (working < 2 || r.writer_problem[0] != '\0'))
		return err_new(ERR_UNAVAILABLE, "%s", r.message);
	return NULL;
}

static struct err *describe_complete(const struct capture *c, struct value *status)
{
	struct arena *a = c->rc->arena;
	struct fill_source data;
	int64_t taken_s;

	TRY(fill_read_snapshot(c->rc, c->handle, &data));
	/* A stored record may lack dataTime. The data is not older than the record. */
	taken_s =
		condition_seconds(value_path(data.object, "spec.dataTime")
					  ?: value_path(data.object, "metadata.creationTimestamp"));
	if (value_path(c->content, "status.creationTime") == NULL)
		value_set(a, status, "creationTime",
			  value_int(min(max(taken_s, 1), INT64_MAX / 1000000000) * 1000000000));
	value_set_str(a, status, "snapshotHandle", c->handle);
	value_set(a, status, "restoreSize", value_int(data.bytes));
	value_set(a, status, "readyToUse", value_bool(true));
	return NULL;
}

static struct err *advance_content(const struct capture *c, struct value *status)
{
	if (c->handle[0] != '\0')
		return describe_complete(c, status);
	if (is_released(c)) {
		delete_incomplete(c);
		/* A snapshot that is missing may only be late in the cache. */
		return err_new(c->snapshot == NULL ? ERR_UNAVAILABLE : ERR_NOT_FOUND,
			       "no VolumeSnapshot waits for this content, so it has no data");
	}
	return c->target == NULL ? create_record(c) : check_progress(c);
}

static void keep_content(const struct capture *c)
{
	const bool is_bound = !value_empty(value_path(c->content, "spec.volumeSnapshotRef.uid"));
	struct reconcile *rc = c->rc;
	struct value status = value_object();
	scoped_err struct err *e = NULL;

	if (is_bound && !c->row->deleting && set_finalizer(c, true))
		return;
	value_set(rc->arena, &status, "readyToUse", value_bool(false));
	e = advance_content(c, &status);
	if (rc->plan->rerun)
		return;
	value_set(rc->arena, &status, "error",
		  snapshot_make_error(rc, value_path(c->content, "status.error"), e));
	snapshot_patch(rc, c->row, "status", status);
}

/* ---- deletion ---- */

static void end_content(const struct capture *c)
{
	const struct cache_row *record =
		cache_get(reconcile_kind(c->rc, KIND_REPLICATED_VOLUME), "", c->handle);
	const bool erases = value_is(value_path(c->content, "spec.deletionPolicy"), "Delete") &&
			    !snapshot_api_is_ending(c->rc);

	delete_incomplete(c);
	if (erases && record != NULL && fill_is_snapshot(record) && !record->deleting)
		plan_delete(c->rc->plan, record, NULL);
	set_finalizer(c, false);
}

/* ---- a run ---- */

static struct err *snapshot_content_reconcile(struct reconcile *rc)
{
	struct arena *a = rc->arena;
	struct capture c = {
		.rc = rc,
		.row = snapshot_find(rc, KIND_SNAPSHOT_CONTENT, "", rc->name),
		.content = snapshot_decode(rc, KIND_SNAPSHOT_CONTENT, "", rc->name),
		.target = fill_find_target(reconcile_kind(rc, KIND_REPLICATED_VOLUME),
					   read_owner(rc->name)),
	};
	const struct value *ref = value_path(c.content, "spec.volumeSnapshotRef");

	if (c.target != NULL && !fill_is_snapshot(c.target))
		c.target = NULL;
	if (!snapshot_content_is_replicated(c.content)) {
		delete_incomplete(&c);
		return NULL;
	}
	c.snapshot = snapshot_decode(rc, KIND_VOLUME_SNAPSHOT, value_get_cstr(a, ref, "namespace"),
				     value_get_cstr(a, ref, "name"));
	if (!snapshot_is_bound(c.snapshot, c.content))
		c.snapshot = NULL;
	c.handle = snapshot_handle(a, c.content);
	if (c.handle[0] == '\0' && c.target != NULL && !fill_is_pending(c.target))
		c.handle = c.target->name;
	if (c.row->deleting && is_released(&c))
		end_content(&c);
	else
		keep_content(&c);
	return NULL;
}

/* ---- keys ---- */

static void enqueue_mentioning(struct enqueue *e, const char *text)
{
	struct cache_cursor at;

	if (e->all)
		return;
	for (const struct cache_row *c = snapshot_first(e->kinds, KIND_SNAPSHOT_CONTENT, NULL, &at);
	     c != NULL; c = cache_next(&at))
		if (provisioner_mentions(c, text))
			enqueue_key(e, "", c->name);
}

static void enqueue_of_record(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	const struct cache_row *record = row ?: old;
	scoped_free char *name = NULL;

	ASSERT(record != NULL);
	if (!fill_is_snapshot(record))
		return;
	name = mem_printf(SNAPSHOT_CONTENT_PREFIX "%.*s",
			  BYTES_ARGS(cache_label(record, FILL_OWNER_LABEL)));
	enqueue_key(e, "", name);
	if (old == NULL || row == NULL || old->deleting != row->deleting ||
	    fill_is_pending(old) != fill_is_pending(row))
		enqueue_mentioning(e, record->name);
}

static void enqueue_of_snapshot(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	scoped_arena a = { 0 };

	if (!e->all && (old == NULL || row == NULL || strcmp(old->uid, row->uid) != 0))
		enqueue_key(e, "", snapshot_content_name(&a, cache_read(&a, old ?: row)));
}

static void enqueue_of_class(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	enqueue_mentioning(e, (row ?: old)->name);
}

const struct controller snapshot_content_controller = {
	.name = SNAPSHOT_CONTROLLER,
	.account = SNAPSHOT_CONTROLLER,
	.watches = { { KIND_SNAPSHOT_CONTENT, enqueue_self },
		     { KIND_REPLICATED_VOLUME, enqueue_of_record },
		     { KIND_VOLUME_SNAPSHOT, enqueue_of_snapshot },
		     { KIND_SNAPSHOT_CLASS, enqueue_of_class },
		     { KIND_PERSISTENT_VOLUME, NULL },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, NULL } },
	.needs = snapshot_needs,
	.backoff_ms = 200,
	.backoff_ms_max = 10000,
	.reconcile = snapshot_content_reconcile,
};
