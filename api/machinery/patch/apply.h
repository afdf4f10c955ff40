/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Operations of server-side apply on trees: which fields an object sets, how two objects differ,
 * merging, and removing fields. Private to managed_fields. They walk tree and schema in parallel; a
 * struct apply_schema is the schema at the current position.
 *
 * There are two views of a tree. For comparison, as Kubernetes' Go types: fields without omitempty
 * always exist, zero values of the others never. For field sets of appliers and for merging, as it
 * was written: only existing members.
 */
#ifndef API_MACHINERY_PATCH_APPLY_H
#define API_MACHINERY_PATCH_APPLY_H

#include "api/machinery/patch/field_set.h"
#include "api/machinery/schema.h"

enum apply_form {
	APPLY_LEAF,   /* Scalars and untyped values. */
	APPLY_STRUCT, /* A message. */
	APPLY_MAP,
	APPLY_LIST,
	APPLY_ANY, /* No schema: objects are maps, all other values are leaves. */
};

struct apply_schema {
	enum apply_form form;
	bool atomic;      /* Has one owner as a whole. */
	struct type type; /* STRUCT: the message. Else the message that contains the field. */
	const struct schema_field *field; /* LEAF, MAP, LIST; NULL for values without schema. */
};

static inline bool apply_is_never_null(const struct apply_schema *p)
{
	return p->field != NULL && (p->field->flags & FIELD_NEVER_NULL) != 0;
}

struct apply_schema apply_schema_of_object(struct type t);
struct apply_schema apply_schema_of_field(struct type t, const struct schema_field *f);
struct apply_schema
apply_schema_of_element(const struct apply_schema *p); /* The element of a list or map. */
/* The schema of a member. Returns false if the schema has no such field; it then has no owner.
 * *ret_named: it is a declared field, not the key of a map. */
bool apply_schema_of_member(const struct apply_schema *p, const struct member *m,
			    struct apply_schema *ret, bool *ret_named);
/* The same, by name. */
bool apply_schema_of_name(const struct apply_schema *p, struct bytes name, struct apply_schema *ret,
			  bool *ret_named);
/* The identity of a list item: its keys, value or index. Returns false if it has none, with
 * Kubernetes' message in *ret_why. */
bool apply_item_element(struct arena *a, const struct apply_schema *list, const struct value *item,
			struct path_element *ret, const char **ret_why);

/* Whether Go's encoder writes this value of a field. v NULL: the field is not set. */
bool apply_is_shown(struct type t, const struct schema_field *f, const struct value *v);

/* The fields that an object sets, as it was written. */
const struct field_set *apply_field_set(struct arena *a, struct type t, const struct value *object);
/* The same without the nulls in fields with FIELD_NEVER_NULL. */
const struct field_set *apply_valued_set(struct arena *a, struct type t,
					 const struct value *object);

struct apply_difference {
	const struct field_set *added;
	const struct field_set *removed;
	const struct field_set *modified;
};
/* The differences between `old` (NULL: a zero object) and `object`, both viewed as Go types. */
void apply_compare(struct arena *a, struct type t, const struct value *old,
		   const struct value *object, struct apply_difference *ret);

/* Merges `applied` into `live` (NULL: an empty object). The result shares no containers with
 * either. */
struct value apply_merge(struct arena *a, struct type t, const struct value *live,
			 const struct value *applied);
/*
 * A copy of the object without the fields of the set; shares no containers with it. Containers that
 * become empty are set to null, which counts as a set field (pruning must distinguish them from
 * fields to be removed).
 */
struct value apply_remove(struct arena *a, struct type t, const struct value *object,
			  const struct field_set *set);
/* The same, but containers that become empty are removed too, except members of `kept` that are
 * declared with FIELD_NEVER_NULL. */
struct value apply_prune(struct arena *a, struct type t, const struct value *object,
			 const struct field_set *removed, const struct field_set *kept);
/* The set, plus the declared fields that are parents of its members. */
const struct field_set *apply_with_parents(struct arena *a, struct type t,
					   const struct field_set *set);
/*
 * Validates an apply configuration before it is normalized. Returns NULL or the error, in the
 * arena: ".spec.ports: duplicate entries for key [port=80]", ".spec.x: field not declared in
 * schema". *ret_longest: length of the longest list that will be merged.
 */
const char *apply_check(struct arena *a, struct type t, const struct value *applied,
			size_t *ret_longest);

/* ---- list items by identity ---- */

struct apply_item {
	struct path_element element;
	const struct value *value;
	uint32_t at;   /* Index in the list. */
	bool repeated; /* Other items have the same identity. They are adjacent, in list order. */
};
struct apply_items {
	struct apply_item *items; /* Sorted by identity, then by index. */
	uint32_t count;           /* Excludes items without identity. */
};
/* list may be NULL. */
void apply_index(struct arena *a, const struct apply_schema *list_schema, const struct value *list,
		 struct apply_items *ret);
/* Returns the first item with this identity, or NULL. */
const struct apply_item *apply_find(const struct apply_items *s, const struct path_element *e);

#endif
