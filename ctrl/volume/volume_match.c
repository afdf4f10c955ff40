/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: selects the volume for a claim (component-helpers/storage/volume, pv_helpers.go, and the
 * index of pkg/controller/volume/persistentvolume): of the matching ones, a volume with the fewest
 * access modes, then one that is reserved for the claim, then the smallest.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/quantity.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "ctrl/volume/volumes.h"
#include "proto/out/k8s_numbers.h"

#define BETA_CLASS "volume.beta.kubernetes.io/storage-class"

const char *volume_class(struct arena *a, const struct value *object)
{
	return arena_text(a, volume_class_name(object));
}

bool volume_class_is_default(const struct value *storage_class)
{
	return value_is(volume_note(storage_class, VOLUME_DEFAULT_CLASS_NOTE), "true") ||
	       value_is(volume_note(storage_class,
				    "storageclass.beta.kubernetes.io/is-default-class"),
			"true");
}

bool volume_is_for(const struct value *volume, const struct cache_row *claim)
{
	const struct value *ref = value_path(volume, "spec.claimRef");
	const struct value *uid = value_get(ref, "uid");

	return value_is(value_get(ref, "name"), claim->name) &&
	       value_is(value_get(ref, "namespace"), claim->ns) &&
	       (value_empty(uid) || value_is(uid, claim->uid));
}

static struct quantity parse_quantity(const struct value *v)
{
	struct quantity q = { 0 };

	/* The API only accepts valid quantities. */
	if (v != NULL)
		err_free(quantity_parse(value_bytes(v), &q));
	return q;
}

static struct quantity read_capacity(const struct value *volume)
{
	return parse_quantity(value_path(volume, "spec.capacity.storage"));
}

static bool is_big_enough(const struct value *volume, const struct value *claim)
{
	struct quantity has = read_capacity(volume);
	struct quantity requested =
		parse_quantity(value_path(claim, "spec.resources.requests.storage"));

	return quantity_cmp(&has, &requested) >= 0;
}

bool volume_mode_differs(const struct value *volume, const struct value *claim)
{
	return value_is(value_path(volume, "spec.volumeMode"), "Block") !=
	       value_is(value_path(claim, "spec.volumeMode"), "Block");
}

/* There are four valid modes, but a list may repeat them. */
static bool has_modes(const struct value *volume, const struct value *claim)
{
	const struct value *offered = value_path(volume, "spec.accessModes");
	struct value found = value_object();
	scoped_arena a = { 0 };

	VALUE_FOR(item, value_path(claim, "spec.accessModes")) {
		const struct bytes mode = value_bytes(item);

		if (value_get_key(&found, mode) != NULL)
			continue;
		if (!value_list_has(offered, mode))
			return false;
		value_set_key(&a, &found, mode, value_null());
	}
	return true;
}

static bool same_attributes(const struct value *volume, const struct value *claim)
{
	return bytes_eq(value_bytes(value_path(volume, "spec.volumeAttributesClassName")),
			value_bytes(value_path(claim, "spec.volumeAttributesClassName")));
}

const char *volume_mismatch(struct arena *a, const struct value *volume, const struct value *claim)
{
	if (metadata_is_deleting(volume))
		return arena_printf(a, "the volume is marked for deletion \"%s\"",
				    metadata_name(a, volume));
	if (!is_big_enough(volume, claim))
		return "requested PV is too small";
	if (!volume_class_suits(volume_class_name(volume), volume_class_name(claim)))
		return "storageClassName does not match";
	if (!same_attributes(volume, claim))
		return "volumeAttributesClassName does not match";
	if (volume_mode_differs(volume, claim))
		return "incompatible volumeMode";
	return has_modes(volume, claim) ? NULL : "incompatible accessMode";
}

struct candidate {
	const struct cache_row *row;
	size_t modes;
	bool reserved;
	struct quantity capacity;
};

static bool is_better(const struct candidate *x, const struct candidate *than)
{
	int size;

	if (than->row == NULL)
		return true;
	if (x->modes != than->modes)
		return x->modes < than->modes;
	if (x->reserved != than->reserved)
		return x->reserved;
	size = quantity_cmp(&x->capacity, &than->capacity);
	return size != 0 ? size < 0 : strcmp(x->row->name, than->row->name) < 0;
}

/*
 * The annotation has priority over spec.storageClassName, which is field 6 of a volume and 5 of a
 * claim.
 */
static bool has_beta_class(const struct cache_row *row)
{
	struct bytes meta = wire_payload(cache_message(row), NUMBER_OF_METADATA);

	return memmem(meta.data, meta.len, BETA_CLASS, strlen(BETA_CLASS)) != NULL;
}

bool volume_may_be_of_class(const struct cache_row *volume, const struct cache_row *claim)
{
	return volume_class_suits(
		       wire_payload(wire_payload(cache_message(volume),
						 NUMBER_OF(PersistentVolume, spec)),
				    NUMBER_OF(PersistentVolumeSpec, storageClassName)),
		       wire_payload(wire_payload(cache_message(claim),
						 NUMBER_OF(PersistentVolumeClaim, spec)),
				    NUMBER_OF(PersistentVolumeClaimSpec, storageClassName))) ||
	       has_beta_class(volume) || has_beta_class(claim);
}

/* Excludes most volumes, which are bound or have another class, without decoding them. */
static bool is_excluded(const struct cache_row *volume, const struct cache_row *claim, bool delayed)
{
	struct bytes ref =
		wire_payload(wire_payload(cache_message(volume), NUMBER_OF(PersistentVolume, spec)),
			     NUMBER_OF(PersistentVolumeSpec, claimRef));

	if (ref.len > 0)
		return !bytes_eq_str(wire_payload(ref, NUMBER_OF(ObjectReference, name)),
				     claim->name);
	return delayed || !volume->ready || !volume_may_be_of_class(volume, claim);
}

struct err *volume_find(struct reconcile *rc, const struct cache_row *row,
			const struct value *claim, bool delayed, const struct cache_row **ret)
{
	const struct value *labels = value_path(claim, "spec.selector");
	struct selector *selector = NULL;
	struct candidate best = { 0 };
	scoped_arena scratch = { 0 };
	struct cache_cursor at;

	if (labels != NULL)
		TRY(selector_from_value(rc->arena, labels, &selector));
	for (const struct cache_row *v =
		     cache_first(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), &at);
	     v != NULL; v = cache_next(&at), arena_reset(&scratch)) {
		struct candidate x = { .row = v };
		const struct value *volume;

		if (v->deleting || is_excluded(v, row, delayed))
			continue;
		volume = cache_read(&scratch, v);
		x.reserved = volume_is_for(volume, row);
		if ((value_path(volume, "spec.claimRef") != NULL && !x.reserved) ||
		    !is_big_enough(volume, claim) || volume_mode_differs(volume, claim) ||
		    !same_attributes(volume, claim) || !has_modes(volume, claim))
			continue;
		if (!x.reserved &&
		    (delayed || !v->ready ||
		     !volume_class_suits(volume_class_name(volume), volume_class_name(claim)) ||
		     (selector != NULL && !owner_refs_match(selector, v, &scratch))))
			continue;
		x.modes = value_count(value_path(volume, "spec.accessModes"));
		x.capacity = read_capacity(volume);
		if (is_better(&x, &best))
			best = x;
	}
	*ret = best.row;
	return NULL;
}
