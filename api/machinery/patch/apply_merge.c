/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: merges an apply configuration into the live object, and removes fields.
 *
 * Applied values win. Atomic values are replaced as a whole; structs, maps and lists with keys are
 * merged by member or item. In a merged list the applied items have the order of the applied list;
 * other live items keep their position between them.
 */
#include "api/machinery/patch/apply.h"

static struct value merge_values(struct arena *a, const struct apply_schema *p,
				 const struct value *l, const struct value *r);

static struct value merge_members(struct arena *a, const struct apply_schema *p,
				  const struct value *l, const struct value *r)
{
	struct value out = value_object();

	value_reserve(a, &out, (size_t)l->len + r->len);
	for (uint32_t i = 0; i < value_member_count(l); i++) {
		const struct member *m = value_member_at(l, i);
		const struct value *other = value_get_key(r, member_key(m));
		struct apply_schema inner;
		bool named;
		struct value v;

		if (other != NULL && apply_schema_of_member(p, m, &inner, &named))
			v = merge_values(a, &inner, &m->value, other);
		else
			v = value_copy(a, other != NULL ? other : &m->value);
		value_add_member(a, &out, member_key(m), m->slot, v);
	}
	for (uint32_t i = 0; i < value_member_count(r); i++) {
		const struct member *m = value_member_at(r, i);

		if (value_get_key(l, member_key(m)) == NULL)
			value_add_member(a, &out, member_key(m), m->slot, value_copy(a, &m->value));
	}
	return out;
}

/* State of merging two lists. */
struct zip {
	struct arena *arena;
	struct apply_schema inner;
	const struct value *applied;
	struct apply_items live_items;
	struct apply_items applied_items;
	struct path_element *live_elements; /* By index in the list. */
	struct path_element *applied_elements;
	bool *merged; /* By index in the applied list: already in the result. */
	/* Index of the next applied item that is not merged yet and is in the live list too. */
	uint32_t next_shared;
	struct value out;
};

static struct path_element *elements_of(struct arena *a, const struct apply_items *items)
{
	struct path_element *out = arena_alloc(a, (items->count + 1) * sizeof(*out));

	for (uint32_t i = 0; i < items->count; i++)
		out[items->items[i].at] = items->items[i].element;
	return out;
}

static void find_next_shared(struct zip *z, uint32_t from)
{
	z->next_shared = from;
	while (z->next_shared < z->applied->len &&
	       apply_find(&z->live_items, &z->applied_elements[z->next_shared]) == NULL)
		z->next_shared++;
}

/* Merges the applied item at an index with the live one. */
static void put_applied(struct zip *z, uint32_t at)
{
	const struct apply_item *other = apply_find(&z->live_items, &z->applied_elements[at]);
	const struct value *item = value_item(z->applied, at);
	bool single = other != NULL && !other->repeated;

	z->merged[at] = true;
	value_append(z->arena, &z->out,
		     single ? merge_values(z->arena, &z->inner, other->value, item)
			    : value_copy(z->arena, item));
	if (at == z->next_shared)
		find_next_shared(z, at + 1);
}

static struct value merge_lists(struct arena *a, const struct apply_schema *p,
				const struct value *l, const struct value *r)
{
	struct zip z = {
		.arena = a, .inner = apply_schema_of_element(p), .applied = r, .out = value_list()
	};
	uint32_t i = 0;
	uint32_t j = 0;

	apply_index(a, p, l, &z.live_items);
	apply_index(a, p, r, &z.applied_items);
	/* The stored items have no keys: the applied item replaces them. */
	if (z.live_items.count != l->len || z.applied_items.count != r->len)
		return value_copy(a, r);
	z.live_elements = elements_of(a, &z.live_items);
	z.applied_elements = elements_of(a, &z.applied_items);
	z.merged = arena_zalloc(a, r->len + 1);
	value_reserve(a, &z.out, (size_t)l->len + r->len);
	find_next_shared(&z, 0);
	while (i < l->len || j < r->len) {
		const struct apply_item *wanted =
			i < l->len ? apply_find(&z.applied_items, &z.live_elements[i]) : NULL;

		if (i < value_item_count(l) && wanted == NULL) {
			value_append(a, &z.out, value_copy(a, value_item(l, i++)));
		} else if (wanted != NULL && z.merged[wanted->at]) {
			i++; /* Skip duplicates in the live list. */
			if (z.next_shared == r->len && j < r->len)
				put_applied(&z, j++);
		} else if (wanted != NULL && j < r->len && wanted->at != j &&
			   wanted->at != z.next_shared) {
			i++; /* Merged later, at its position in the applied list. */
		} else {
			i += wanted != NULL && wanted->at == j;
			put_applied(&z, j++);
		}
	}
	return z.out;
}

/* Counts the members that JSON always shows, which a stored object may lack. */
static bool has_content(const struct apply_schema *p, const struct value *v)
{
	if (value_count(v) > 0)
		return true;
	if (p->form != APPLY_STRUCT || v->type != VALUE_OBJECT)
		return false;
	for (size_t slot = 0; slot < p->type.message->flat_count; slot++) {
		if (apply_is_shown(p->type, type_slot(p->type, slot), NULL))
			return true;
	}
	return false;
}

static struct value merge_values(struct arena *a, const struct apply_schema *p,
				 const struct value *l, const struct value *r)
{
	bool objects = l->type == VALUE_OBJECT && r->type == VALUE_OBJECT;
	bool lists = l->type == VALUE_LIST && r->type == VALUE_LIST;
	bool is_leaf = p->atomic || p->form == APPLY_LEAF ||
		       (p->form == APPLY_ANY && l->type == VALUE_LIST);

	/* null is not an empty container: fields of other managers stay. */
	if (r->type == VALUE_NULL && !is_leaf && has_content(p, l))
		return value_copy(a, l);
	if (is_leaf || (value_count(l) == 0 && value_count(r) == 0))
		return value_copy(a, r);
	if (objects && p->form != APPLY_LIST)
		return merge_members(a, p, l, r);
	if (lists && p->form == APPLY_LIST)
		return merge_lists(a, p, l, r);
	return value_copy(a, r);
}

struct value apply_merge(struct arena *a, struct type t, const struct value *live,
			 const struct value *applied)
{
	struct apply_schema p = apply_schema_of_object(t);

	return live == NULL ? value_copy(a, applied) : merge_members(a, &p, live, applied);
}

/* ---- removal ---- */

struct removal {
	struct arena *arena;
	bool mark_emptied;
};

/* What `removed` and `kept` of apply_prune() have for the content of one value. */
struct selection {
	const struct field_set *removed, *kept;
};

static struct selection select_below(const struct field_set_item *removed,
				     const struct field_set_item *kept)
{
	return (struct selection){ removed->below, kept != NULL ? kept->below : NULL };
}

/*
 * A field set does not record what its owner applied. For a nullable or defaulted field that may be
 * a null, and the key of a map keeps its owner after others have taken its content. {} is wrong there.
 */
static bool can_stay_empty(const struct apply_schema *p, bool named)
{
	return named && apply_is_never_null(p);
}

/* *ret_nothing: all content was removed. */
static struct value remove_fields(const struct removal *r, const struct apply_schema *p,
				  const struct value *v, struct selection s, bool *ret_nothing);

static struct value remove_from_members(const struct removal *r, const struct apply_schema *p,
					const struct value *v, struct selection s)
{
	struct value out = value_object();

	value_reserve(r->arena, &out, v->len);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		const struct member *m = value_member_at(v, i);
		struct path_element e = path_field(member_key(m));
		const struct field_set_item *item = field_set_find(s.removed, &e);
		const struct field_set_item *kept = field_set_find(s.kept, &e);
		bool nothing = false;
		struct value child;
		struct apply_schema inner;
		bool named;

		if (item != NULL && item->member)
			continue;
		if (item != NULL && apply_schema_of_member(p, m, &inner, &named))
			child = remove_fields(r, &inner, &m->value, select_below(item, kept),
					      &nothing);
		else
			child = value_copy(r->arena, &m->value);
		if (!nothing || (kept != NULL && kept->member && can_stay_empty(&inner, named)))
			value_add_member(r->arena, &out, member_key(m), m->slot, child);
		else if (r->mark_emptied)
			value_add_member(r->arena, &out, member_key(m), m->slot, value_null());
	}
	return out;
}

static struct value remove_from_items(const struct removal *r, const struct apply_schema *p,
				      const struct value *v, struct selection s)
{
	struct value out = value_list();
	struct apply_schema inner = apply_schema_of_element(p);

	value_reserve(r->arena, &out, v->len);
	for (uint32_t i = 0; i < value_item_count(v); i++) {
		const struct field_set_item *item = NULL;
		struct path_element e;
		const char *why;
		bool nothing;

		if (apply_item_element(r->arena, p, value_item(v, i), &e, &why))
			item = field_set_find(s.removed, &e);
		if (item == NULL)
			value_append(r->arena, &out, value_copy(r->arena, value_item(v, i)));
		else if (!item->member)
			value_append(r->arena, &out,
				     remove_fields(r, &inner, value_item(v, i),
						   select_below(item, field_set_find(s.kept, &e)),
						   &nothing));
	}
	return out;
}

static struct value remove_fields(const struct removal *r, const struct apply_schema *p,
				  const struct value *v, struct selection s, bool *ret_nothing)
{
	struct value out;

	*ret_nothing = false;
	if (!p->atomic && v->type == VALUE_OBJECT &&
	    (p->form == APPLY_STRUCT || p->form == APPLY_MAP || p->form == APPLY_ANY))
		out = remove_from_members(r, p, v, s);
	else if (!p->atomic && v->type == VALUE_LIST && p->form == APPLY_LIST)
		out = remove_from_items(r, p, v, s);
	else
		return value_copy(r->arena, v);
	*ret_nothing = out.len == 0;
	return out;
}

struct value apply_remove(struct arena *a, struct type t, const struct value *object,
			  const struct field_set *set)
{
	const struct removal r = { .arena = a, .mark_emptied = true };
	struct apply_schema p = apply_schema_of_object(t);

	return remove_from_members(&r, &p, object, (struct selection){ .removed = set });
}

struct value apply_prune(struct arena *a, struct type t, const struct value *object,
			 const struct field_set *removed, const struct field_set *kept)
{
	const struct removal r = { .arena = a };
	struct apply_schema p = apply_schema_of_object(t);

	return remove_from_members(&r, &p, object, (struct selection){ removed, kept });
}

/* ---- field sets with parents ---- */

static const struct field_set *with_parents(struct arena *a, const struct apply_schema *p,
					    const struct field_set *set)
{
	struct field_set *out;

	if (set == NULL || p->form == APPLY_LEAF || p->form == APPLY_ANY)
		return set;
	out = ARENA_NEW(a, struct field_set);
	field_set_reserve(a, out, set->count);
	for (uint32_t i = 0; i < set->count; i++) {
		struct field_set_item item = set->items[i];
		struct apply_schema inner;
		bool named = false;

		if (item.element.kind == PATH_FIELD && p->form != APPLY_LIST &&
		    apply_schema_of_name(p, value_bytes(&item.element.value), &inner, &named)) {
			item.member = item.member || named;
			item.below = with_parents(a, &inner, item.below);
		} else if (item.element.kind != PATH_FIELD && p->form == APPLY_LIST) {
			inner = apply_schema_of_element(p);
			item.below = with_parents(a, &inner, item.below);
		}
		field_set_add(a, out, item);
	}
	return field_set_finish(a, out);
}

const struct field_set *apply_with_parents(struct arena *a, struct type t,
					   const struct field_set *set)
{
	struct apply_schema p = apply_schema_of_object(t);

	return with_parents(a, &p, set);
}
