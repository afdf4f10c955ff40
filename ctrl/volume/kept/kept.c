/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the life of a KeptVolume. A key is the name of the volume.
 *
 *   released, policy Delete -> KeptVolume -> the PersistentVolume is deleted
 *     -> a restored claim names it -> PersistentVolume -> the KeptVolume goes without the data
 *     -> or the KeptVolume is deleted (by age, kept_room.c or a user) -> the data is erased
 *
 * The data never moves, and each new object exists before the old one goes. Data that another volume
 * names is held: it stays until a user purges it, since that volume may have new writes.
 */
#include "ctrl/volume/kept/kept.h"

#include <strings.h>

#include "api/machinery/codec/wire.h"
#include "api/machinery/tripod/loss.h"
#include "ctrl/volume/local_path/local_path.h"
#include "ctrl/volume/backup/retention.h"
#include "proto/out/k8s_numbers.h"

#define OBSTACLE_AGAIN_MS 15000

static const struct cache_row *find_row(struct reconcile *rc, enum controller_kind kind)
{
	return cache_get(reconcile_kind(rc, kind), "", rc->name);
}

struct value *kept_read_volume(struct reconcile *rc)
{
	return provisioner_read(rc, KIND_PERSISTENT_VOLUME, "", rc->name)
		       ?: value_path(provisioner_read(rc, KIND_KEPT_VOLUME, "", rc->name),
				     "spec.volume");
}

void kept_forget(struct reconcile *rc)
{
	const struct cache_row *row = find_row(rc, KIND_KEPT_VOLUME);

	ASSERT(row != NULL);
	provisioner_remove_finalizer(rc, KIND_KEPT_VOLUME, cache_read(rc->arena, row),
				     KEPT_VOLUME_FINALIZER);
	if (!row->deleting)
		plan_delete(rc->plan, row, NULL);
}

/* ---- other users of the data ---- */

/* The path of a PersistentVolume or its CSI handle. */
static const char *locate_data(struct arena *a, const struct value *volume)
{
	const struct value *path =
		value_path(volume, "spec.hostPath.path") ?: value_path(volume, "spec.local.path");

	return value_cstr(a, path ?: value_path(volume, "spec.csi.volumeHandle"));
}

/* The result contains a UID, so it identifies the data under any path. */
static const char *name_data(struct reconcile *rc, const struct value *volume)
{
	return local_path_made(volume) ? local_path_directory_of(rc->arena, volume) : rc->name;
}

static bool has_component(struct arena *a, const char *path, const char *name)
{
	return strstr(arena_printf(a, "/%s/", path), arena_printf(a, "/%s/", name)) != NULL;
}

static const char *find_other_volume(struct reconcile *rc, const char *data)
{
	struct cache_cursor at;

	for (const struct cache_row *row =
		     cache_first(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), &at);
	     row != NULL; row = cache_next(&at)) {
		scoped_arena a = { 0 };

		if (provisioner_mentions(row, data) && strcmp(row->name, rc->name) != 0 &&
		    has_component(&a, locate_data(&a, cache_read(&a, row)), data))
			return arena_printf(rc->arena, "the PersistentVolume %s", row->name);
	}
	return NULL;
}

static bool pod_names_data(const struct cache_row *row, const char *data)
{
	scoped_arena a = { 0 };
	const struct value *pod = cache_read(&a, row), *phase = value_path(pod, "status.phase");

	if (value_is(phase, "Succeeded") || value_is(phase, "Failed"))
		return false;
	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		if (has_component(&a, value_cstr(&a, value_path(volume, "hostPath.path")), data))
			return true;
	}
	return false;
}

const char *kept_find_user(struct reconcile *rc, const char *data)
{
	struct cache_cursor at;

	for (const struct cache_row *row = cache_first(reconcile_kind(rc, KIND_POD), &at);
	     row != NULL; row = cache_next(&at)) {
		if (provisioner_mentions(row, data) && pod_names_data(row, data))
			return arena_printf(rc->arena, "the pod %s/%s", row->ns, row->name);
	}
	return find_other_volume(rc, data);
}

/* ---- with a PersistentVolume ---- */

static struct value copy_volume(struct arena *a, const struct value *volume)
{
	static const char *const fields[] = { "name", "uid", "creationTimestamp", "labels",
					      "annotations" };
	struct value copy = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		value_take(a, value_need_object(a, &copy, "metadata"),
			   value_get(volume, "metadata"), fields[i]);
	value_take(a, &copy, volume, "spec");
	return copy;
}

static enum kept_state begin_keeping(struct reconcile *rc, const struct cache_row *row,
				     const struct value *volume)
{
	struct arena *a = rc->arena;
	const struct value *storage_class =
		provisioner_read(rc, KIND_STORAGE_CLASS, "", volume_class(a, volume));
	const struct value *choice = volume_note(storage_class, KEPT_VOLUME_CLASS_NOTE);
	struct value kept = value_object(), *meta;

	if (rc->settings.history_ms == 0 || !kept_volume_applies(volume, storage_class)) {
		const struct loss loss = { LOSS_OF_DATA, LOSS_REQUESTED,
					   .is_in_use = kept_find_user(rc, name_data(rc, volume)) !=
							NULL };

		if (loss_judge(&loss) == LOSS_ALLOWED)
			return KEPT_NONE;
		value_set(a, value_need_object(a, &kept, "spec"), "held", value_bool(true));
	} else if (choice != NULL && strcasecmp(value_cstr(a, choice), "true") != 0) {
		plan_event(rc->plan, owner_refs_about(a, row, KIND_PERSISTENT_VOLUME),
			   EVENT_WARNING, "SettingIgnored",
			   "the annotation " KEPT_VOLUME_CLASS_NOTE
			   " of the class must be true or false; the data is kept");
	}
	meta = value_need_object(a, &kept, "metadata");
	value_set_str(a, meta, "name", rc->name);
	value_append(a, value_need_list(a, meta, "finalizers"), value_str(KEPT_VOLUME_FINALIZER));
	value_set(a, value_need_object(a, &kept, "spec"), "volume", copy_volume(a, volume));
	value_set(a, value_get(&kept, "spec"), "retentionMilliseconds",
		  value_int(rc->settings.history_ms));
	plan_create(rc->plan, kind_resource(KIND_KEPT_VOLUME), kind_message(KIND_KEPT_VOLUME),
		    &kept);
	return KEPT_CHANGING;
}

static enum kept_state follow_volume(struct reconcile *rc, const struct cache_row *row,
				     const struct value *kept, bool is_reclaimed)
{
	struct value *volume = cache_read(rc->arena, row);
	const bool is_original =
		bytes_eq_str(metadata_uid_bytes(value_path(kept, "spec.volume")), row->uid);

	ASSERT(kept != NULL || is_reclaimed);
	if (kept == NULL)
		return begin_keeping(rc, row, volume);
	if (!is_reclaimed)
		return KEPT_RETURNED;
	if (is_original && metadata_has_finalizer(kept, KEPT_VOLUME_FINALIZER))
		provisioner_delete_volume(rc, row, volume);
	else /* It is left from an earlier deletion. */
		kept_forget(rc);
	return KEPT_CHANGING;
}

/* ---- without one ---- */

/* True: a claim gets the volume. */
static bool return_volume(struct reconcile *rc, const struct value *kept)
{
	struct arena *a = rc->arena;
	struct value volume = copy_volume(a, value_path(kept, "spec.volume"));
	struct value *ref = value_path(&volume, "spec.claimRef"),
		     *meta = value_get(&volume, "metadata");
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM),
			  value_get_cstr(a, ref, "namespace"), value_get_cstr(a, ref, "name"));
	const struct value *claim = row != NULL && !row->deleting ? cache_read(a, row) : NULL;
	const struct event_about *about;
	const char *obstacle;

	if (claim == NULL || !value_is(value_path(claim, "spec.volumeName"), rc->name) ||
	    value_is(value_get(ref, "uid"), row->uid))
		return false;
	about = owner_refs_about(a, row, KIND_PERSISTENT_VOLUME_CLAIM);
	obstacle = kept_volume_obstacle(kept, claim,
					provisioner_read(rc, KIND_NAMESPACE, "", row->ns));
	if (obstacle != NULL) {
		plan_event(rc->plan, about, EVENT_NORMAL, "VolumeKept",
			   arena_printf(
				   a,
				   "only an administrator can return the kept volume %s, since %s",
				   rc->name, obstacle));
		plan_again(rc->plan, OBSTACLE_AGAIN_MS);
		return false;
	}
	value_set_str(a, ref, "uid", row->uid);
	value_remove(ref, "resourceVersion");
	value_remove(meta, "uid");
	value_remove(meta, "creationTimestamp");
	value_append(a, value_need_list(a, meta, "finalizers"), value_str(PROVISIONER_FINALIZER));
	plan_create(rc->plan, kind_resource(KIND_PERSISTENT_VOLUME),
		    kind_message(KIND_PERSISTENT_VOLUME), &volume)
		->on_success = (struct plan_op_event){ about, EVENT_NORMAL, "VolumeReturned",
						       "the claim has its kept volume again" };
	return true;
}

static void report_user(struct reconcile *rc, const struct cache_row *row, const char *user)
{
	plan_event(rc->plan, owner_refs_about(rc->arena, row, KIND_KEPT_VOLUME), EVENT_WARNING,
		   "VolumeHeld",
		   arena_printf(rc->arena, "the data is not erased, since %s names it", user));
}

static bool is_held(const struct value *kept)
{
	return value_true(value_path(kept, "spec.held"));
}

static enum kept_state hold_volume(struct reconcile *rc, const struct cache_row *row,
				   struct value *kept, const char *user)
{
	ASSERT(user != NULL && !row->deleting);
	report_user(rc, row, user);
	value_set(rc->arena, value_need_object(rc->arena, kept, "spec"), "held", value_bool(true));
	plan_update(rc->plan, kind_resource(KIND_KEPT_VOLUME), kind_message(KIND_KEPT_VOLUME),
		    kept);
	return KEPT_CHANGING;
}

/* Only a live read shows that nobody has created the PersistentVolume again. */
static enum kept_state confirm_purge(struct reconcile *rc)
{
	const struct plan_op *live = plan_result(rc->results, "volume");

	if (plan_result(rc->results, KEPT_ERASE_TAG) != NULL ||
	    (live != NULL && live->code == ERR_NOT_FOUND))
		return KEPT_PURGED;
	if (live != NULL) {
		plan_retry(rc->plan, "the PersistentVolume may exist again");
		return KEPT_CHANGING;
	}
	plan_get(rc->plan,
		 &(struct client_target){ "", "v1", "persistentvolumes", "", rc->name, "" })
		->tag = "volume";
	rc->plan->rerun = true;
	return KEPT_CHANGING;
}

/*
 * Only a user deletes a held volume, and that purge waits for the other volume. Any other may be for
 * age or room, and is called off: it would erase the data between two pods that use it.
 */
static enum kept_state judge_purge(struct reconcile *rc, const struct cache_row *row,
				   const struct value *kept)
{
	const char *user = kept_find_user(rc, name_data(rc, value_path(kept, "spec.volume")));
	const struct loss loss = { LOSS_OF_DELETED_DATA,
				   is_held(kept) ? LOSS_REQUESTED : LOSS_EXPIRED,
				   .is_in_use = user != NULL, .is_held = is_held(kept) };

	if (loss_judge(&loss) == LOSS_ALLOWED)
		return confirm_purge(rc);
	ASSERT(user != NULL);
	report_user(rc, row, user);
	if (loss.cause != LOSS_REQUESTED)
		return KEPT_RETURNED;
	plan_again(rc->plan, OBSTACLE_AGAIN_MS);
	return KEPT_CHANGING;
}

static enum kept_state expire_volume(struct reconcile *rc, const struct cache_row *row,
				     struct value *kept)
{
	const char *user = kept_find_user(rc, name_data(rc, value_path(kept, "spec.volume")));
	const struct loss loss = { LOSS_OF_DELETED_DATA, LOSS_EXPIRED, .is_in_use = user != NULL,
				   .is_held = is_held(kept) };

	if (loss_judge(&loss) != LOSS_ALLOWED)
		return hold_volume(rc, row, kept, user);
	plan_delete(rc->plan, row,
		    &(struct plan_delete_options){ .grace_s = -1, .revision = row->revision });
	return KEPT_CHANGING;
}

static enum kept_state await_expiry(struct reconcile *rc, const struct cache_row *row,
				    struct value *kept)
{
	struct value *spec = value_get(kept, "spec");
	const int64_t limit_ms = max(value_integer(value_get(spec, "retentionMilliseconds")),
				     rc->settings.history_ms);
	int64_t elapsed_ms = value_integer(value_get(spec, "elapsedMilliseconds"));

	if (limit_ms <= 0 || is_held(kept)) {
		retention_stop(rc);
		return KEPT_WAITING;
	}
	switch (retention_count(rc, limit_ms, &elapsed_ms)) {
	case RETENTION_RUNS:
		break;
	case RETENTION_COUNTED:
		value_set(rc->arena, spec, "elapsedMilliseconds", value_int(elapsed_ms));
		plan_update(rc->plan, kind_resource(KIND_KEPT_VOLUME),
			    kind_message(KIND_KEPT_VOLUME), kept);
		break;
	case RETENTION_OVER:
		return expire_volume(rc, row, kept);
	}
	return KEPT_WAITING;
}

static enum kept_state follow_kept(struct reconcile *rc, const struct cache_row *row,
				   struct value *kept)
{
	const char *other;

	if (row->deleting)
		return metadata_has_finalizer(kept, KEPT_VOLUME_FINALIZER)
			       ? judge_purge(rc, row, kept)
			       : KEPT_NONE;
	other = find_other_volume(rc, name_data(rc, value_path(kept, "spec.volume")));
	if (other != NULL && !is_held(kept))
		return hold_volume(rc, row, kept, other);
	return return_volume(rc, kept) ? KEPT_CHANGING : await_expiry(rc, row, kept);
}

enum kept_state kept_reconcile(struct reconcile *rc, bool is_reclaimed)
{
	const struct cache_row *volume = find_row(rc, KIND_PERSISTENT_VOLUME),
			       *row = find_row(rc, KIND_KEPT_VOLUME);
	struct value *kept = row != NULL ? cache_read(rc->arena, row) : NULL;
	enum kept_state state = KEPT_NONE;

	if (volume != NULL || row == NULL)
		retention_stop(rc);
	if (volume != NULL && (row != NULL || is_reclaimed))
		state = follow_volume(rc, volume, kept, is_reclaimed);
	else if (row != NULL)
		state = follow_kept(rc, row, kept);
	/* The caller erases after KEPT_PURGED, and a reclaimed volume after KEPT_NONE. */
	ASSERT(state != KEPT_PURGED || (volume == NULL && row->deleting));
	ASSERT(state != KEPT_NONE || row == NULL || (volume == NULL && row->deleting));
	ASSERT(state != KEPT_WAITING || (volume == NULL && !row->deleting));
	ASSERT(state != KEPT_RETURNED || row != NULL);
	return state;
}

void kept_enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	scoped_free char *name = NULL;

	if (row == NULL || row->ready || e->kinds[KIND_KEPT_VOLUME]->count == 0)
		return;
	name = mem_text(wire_payload(
		wire_payload(cache_message(row), NUMBER_OF(PersistentVolumeClaim, spec)),
		NUMBER_OF(PersistentVolumeClaimSpec, volumeName)));
	if (cache_get(e->kinds[KIND_KEPT_VOLUME], "", name) != NULL)
		enqueue_key(e, "", name);
}

/* The name of a directory begins with that of its volume and an underscore. */
void kept_enqueue_of_volume(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	scoped_arena a = { 0 };
	char *rest, *name;

	if (e->kinds[KIND_KEPT_VOLUME]->count == 0)
		return;
	rest = arena_strdup(&a, locate_data(&a, cache_read(&a, row ?: old)));
	while ((name = strsep(&rest, "/_")) != NULL) {
		if (cache_get(e->kinds[KIND_KEPT_VOLUME], "", name) != NULL)
			enqueue_key(e, "", name);
	}
}
