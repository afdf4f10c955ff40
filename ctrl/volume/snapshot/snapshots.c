/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads and writes the objects of the snapshot API. [fields: unchecked] */
#include "ctrl/volume/snapshot/snapshots.h"

#include "api/machinery/codec/json.h"
#include "ctrl/core/custom_resource.h"
#include "ctrl/status_adapter.h"

/* The API has no field for this. CloudNativePG gives up a backup at any error without these words. */
#define ERROR_RETRIABLE " (Retriable: true)"

/* ---- definitions ---- */

static bool is_defined(struct cache_kind *const *kinds, enum controller_kind kind)
{
	scoped_arena a = { 0 };

	return custom_resource_version(&a, kinds[KIND_CUSTOM_RESOURCE_DEFINITION],
				       kind_resource(kind)) != NULL;
}

bool snapshot_needs(struct cache_kind *const *kinds, enum controller_kind kind)
{
	if (strcmp(kind_resource(kind)->group, SNAPSHOT_GROUP) == 0)
		return is_defined(kinds, kind);
	return is_defined(kinds, KIND_SNAPSHOT_CLASS) || is_defined(kinds, KIND_VOLUME_SNAPSHOT) ||
	       is_defined(kinds, KIND_SNAPSHOT_CONTENT);
}

bool snapshot_api_is_ending(struct reconcile *rc)
{
	static const char *const names[] = { "volumesnapshots." SNAPSHOT_GROUP,
					     "volumesnapshotcontents." SNAPSHOT_GROUP };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const struct cache_row *row = cache_get(
			reconcile_kind(rc, KIND_CUSTOM_RESOURCE_DEFINITION), "", names[i]);

		if (row == NULL || row->deleting)
			return true;
	}
	return false;
}

/* ---- reading ---- */

const struct cache_row *snapshot_first(struct cache_kind *const *kinds, enum controller_kind kind,
				       const char *ns, struct cache_cursor *at)
{
	if (kinds[kind] == NULL)
		return NULL;
	return ns == NULL ? cache_first(kinds[kind], at) : cache_in_ns(kinds[kind], ns, at);
}

const struct cache_row *snapshot_find(struct reconcile *rc, enum controller_kind kind,
				      const char *ns, const char *name)
{
	return rc->kinds[kind] == NULL ? NULL : cache_get(rc->kinds[kind], ns, name);
}

struct value *snapshot_decode(struct reconcile *rc, enum controller_kind kind, const char *ns,
			      const char *name)
{
	const struct cache_row *row = snapshot_find(rc, kind, ns, name);
	struct value *object = row == NULL ? NULL : cache_read(rc->arena, row);

	if (object != NULL)
		json_numbers(object);
	return object;
}

const char *snapshot_claim_name(struct arena *a, const struct value *snapshot)
{
	return value_cstr(a, value_path(snapshot, "spec.source.persistentVolumeClaimName"));
}

const char *snapshot_content_name(struct arena *a, const struct value *snapshot)
{
	const struct value *name =
		value_path(snapshot, "spec.source.volumeSnapshotContentName")
			?: value_path(snapshot, "status.boundVolumeSnapshotContentName");

	if (name != NULL)
		return value_cstr(a, name);
	return arena_printf(a, SNAPSHOT_CONTENT_PREFIX "%s", metadata_uid(a, snapshot));
}

const char *snapshot_handle(struct arena *a, const struct value *content)
{
	return value_cstr(a, value_path(content, "spec.source.snapshotHandle")
				     ?: value_path(content, "status.snapshotHandle"));
}

bool snapshot_content_is_replicated(const struct value *content)
{
	return value_is(value_path(content, "spec.driver"), REPLICATED_DRIVER);
}

bool snapshot_has_other_driver(const struct value *volume)
{
	return value_path(volume, "spec.csi") != NULL && !replicated_made(volume);
}

bool snapshot_is_named(const struct value *snapshot, const struct value *content)
{
	const struct value *ref = value_path(content, "spec.volumeSnapshotRef");

	return snapshot != NULL &&
	       bytes_eq(value_get_bytes(ref, "namespace"), metadata_namespace_bytes(snapshot)) &&
	       bytes_eq(value_get_bytes(ref, "name"), metadata_name_bytes(snapshot));
}

bool snapshot_is_bound(const struct value *snapshot, const struct value *content)
{
	return snapshot_is_named(snapshot, content) &&
	       bytes_eq(value_bytes(value_path(content, "spec.volumeSnapshotRef.uid")),
			metadata_uid_bytes(snapshot));
}

/* ---- writing ---- */

struct value snapshot_make_error(struct reconcile *rc, const struct value *old, const struct err *e)
{
	struct arena *a = rc->arena;
	struct value error = value_object();
	const char *message;

	if (e == NULL)
		return value_null();
	message = arena_printf(a, SNAPSHOT_ERROR_PREFIX "%s%s", e->message,
			       e->code == ERR_UNAVAILABLE ? ERROR_RETRIABLE : "");
	if (value_is(value_get(old, "message"), message))
		return *old;
	value_set_str(a, &error, "message", message);
	value_set(a, &error, "time", condition_time(a, reconcile_now_s(rc)));
	return error;
}

static bool is_change(struct arena *a, const struct value *old, const struct value *patch)
{
	if (patch->type == VALUE_NULL)
		return old != NULL;
	if (patch->type != VALUE_OBJECT)
		return old == NULL || !value_equal(a, old, patch);
	for (size_t i = 0; i < value_member_count(patch); i++) {
		const struct member *m = value_member_at(patch, i);

		if (is_change(a, value_get_key(old, member_key(m)), &m->value))
			return true;
	}
	return false;
}

struct plan_op *snapshot_patch(struct reconcile *rc, const struct cache_row *row,
			       const char *member, struct value changes)
{
	struct arena *a = rc->arena;
	struct value patch = value_object(), *old = value_get(cache_read(a, row), member);

	if (old != NULL)
		json_numbers(old);
	if (!is_change(a, old, &changes))
		return NULL;
	value_set(a, &patch, member, changes);
	value_set_str(a, value_need_object(a, &patch, "metadata"), "resourceVersion",
		      arena_printf(a, "%lld", (long long)row->revision));
	return plan_patch(rc->plan, row, strcmp(member, "status") == 0 ? "status" : "",
			  CLIENT_MERGE_PATCH, arena_json_text(a, &patch));
}

void snapshot_set_finalizer(struct arena *a, const struct value *object, struct value *changes,
			    const char *finalizer, bool is_wanted)
{
	const struct value *old =
		value_get(changes, "finalizers") ?: value_path(object, "metadata.finalizers");
	struct value next = value_list();

	if (value_list_has(old, BYTES_STR(finalizer)) == is_wanted)
		return;
	VALUE_FOR(one, old)
		if (!value_is(one, finalizer))
			value_append(a, &next, *one);
	if (is_wanted)
		value_append(a, &next, value_str(finalizer));
	value_set(a, changes, "finalizers", next);
}
