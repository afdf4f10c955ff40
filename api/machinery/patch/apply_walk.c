/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the fields that an object sets, and the differences between two objects.
 *
 * A leaf is added, removed or modified. A container that only one object has is added or removed
 * itself, with all its content; one that both have is not listed itself, unless it is empty in both
 * (then it is a leaf).
 */
#include "api/machinery/patch/apply.h"
#include "api/machinery/codec/codec_slots.h"

/* ---- lists ---- */

static int items_cmp(const void *a, const void *b)
{
	const struct apply_item *x = a;
	const struct apply_item *y = b;
	int c = path_element_cmp(&x->element, &y->element);

	return c != 0 ? c : (int)x->at - (int)y->at;
}

void apply_index(struct arena *a, const struct apply_schema *list_schema, const struct value *list,
		 struct apply_items *ret)
{
	size_t count = value_count(list);
	const char *why;

	*ret = (struct apply_items){ .items = arena_alloc(a, (count + 1) * sizeof(*ret->items)) };
	for (uint32_t i = 0; i < count; i++) {
		struct apply_item item = { .value = value_item(list, i), .at = i };

		if (apply_item_element(a, list_schema, value_item(list, i), &item.element, &why))
			ret->items[ret->count++] = item;
	}
	qsort(ret->items, ret->count, sizeof(*ret->items), items_cmp);
	for (uint32_t i = 1; i < ret->count; i++) {
		if (path_element_cmp(&ret->items[i - 1].element, &ret->items[i].element) == 0)
			ret->items[i - 1].repeated = ret->items[i].repeated = true;
	}
}

const struct apply_item *apply_find(const struct apply_items *s, const struct path_element *e)
{
	uint32_t low = 0;
	uint32_t high = s->count;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (path_element_cmp(&s->items[middle].element, e) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low < s->count && path_element_cmp(&s->items[low].element, e) == 0 ? &s->items[low]
										  : NULL;
}

/* ---- fields that an object sets ---- */

struct collection {
	struct arena *arena;
	bool with_all_nulls;
};

static struct field_set_item set_of(const struct collection *c, const struct apply_schema *p,
				    const struct value *v);

static const struct field_set *set_of_list(const struct collection *c, const struct apply_schema *p,
					   const struct value *v)
{
	struct field_set *out = ARENA_NEW(c->arena, struct field_set);
	struct apply_schema inner = apply_schema_of_element(p);
	struct apply_items items;

	apply_index(c->arena, p, v, &items);
	field_set_reserve(c->arena, out, items.count);
	for (uint32_t i = 0; i < items.count; i++) {
		struct field_set_item item = { .member = true };

		if (!items.items[i].repeated)
			item = set_of(c, &inner, items.items[i].value);
		item.element = items.items[i].element;
		item.member = true;
		field_set_add(c->arena, out, item);
	}
	return field_set_finish(c->arena, out);
}

static const struct field_set *set_of_members(const struct collection *c,
					      const struct apply_schema *p, const struct value *v)
{
	struct field_set *out = ARENA_NEW(c->arena, struct field_set);

	field_set_reserve(c->arena, out, v->len);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		const struct member *m = value_member_at(v, i);
		struct field_set_item item;
		struct apply_schema inner;
		bool named;

		if (!apply_schema_of_member(p, m, &inner, &named))
			continue;
		if (m->value.type == VALUE_NULL && !c->with_all_nulls && named &&
		    apply_is_never_null(&inner))
			continue;
		item = set_of(c, &inner, &m->value);
		item.element = path_field(member_key(m));
		item.member = item.member || !named ||
			      (m->value.type == VALUE_OBJECT && m->value.len == 0);
		field_set_add(c->arena, out, item);
	}
	return field_set_finish(c->arena, out);
}

/* A list item without identity. */
static struct field_set_item set_of(const struct collection *c, const struct apply_schema *p,
				    const struct value *v)
{
	struct field_set_item item = { 0 };

	if (p->atomic || p->form == APPLY_LEAF ||
	    (v->type != VALUE_OBJECT && v->type != VALUE_LIST) ||
	    (p->form == APPLY_ANY && v->type == VALUE_LIST))
		item.member = true;
	else if (v->type == VALUE_LIST)
		item.below = p->form == APPLY_LIST ? set_of_list(c, p, v) : NULL;
	else
		item.below = p->form == APPLY_LIST ? NULL : set_of_members(c, p, v);
	return item;
}

static const struct field_set *collect(const struct collection *c, struct type t,
				       const struct value *object)
{
	struct apply_schema p = apply_schema_of_object(t);

	return object->type == VALUE_OBJECT ? set_of_members(c, &p, object) : NULL;
}

const struct field_set *apply_field_set(struct arena *a, struct type t, const struct value *object)
{
	return collect(&(struct collection){ .arena = a, .with_all_nulls = true }, t, object);
}

const struct field_set *apply_valued_set(struct arena *a, struct type t, const struct value *object)
{
	return collect(&(struct collection){ .arena = a }, t, object);
}

/* ---- differences ---- */

/* What a new object is compared with. */
static const struct value no_object = { .type = VALUE_OBJECT };

/* One side of a comparison. */
struct side {
	bool there;
	bool null;             /* Exists as a nil pointer, list or map. */
	const struct value *v; /* NULL if it exists: the zero value. */
};

/* An item of a field set, without its element. */
struct part {
	bool member;
	const struct field_set *below;
};

struct change {
	struct part added, removed, modified;
};

/* Field sets under construction. */
struct sets {
	struct field_set added;
	struct field_set removed;
	struct field_set modified;
};

static struct change compare_values(struct arena *a, const struct apply_schema *p, struct side l,
				    struct side r);

static inline void add_item(struct arena *a, struct field_set *s, struct path_element e,
			    struct part p)
{
	if (p.member || p.below != NULL)
		field_set_add(a, s, (struct field_set_item){ e, p.member, p.below });
}

static inline void add_change(struct arena *a, struct sets *s, struct path_element e,
			      struct change c)
{
	add_item(a, &s->added, e, c.added);
	add_item(a, &s->removed, e, c.removed);
	add_item(a, &s->modified, e, c.modified);
}

/* For the elements that the sizes of both sides imply, since growing leaves copies in the arena. */
static void reserve_sets(struct arena *a, struct sets *s, size_t left, size_t right)
{
	if (left < right)
		field_set_reserve(a, &s->added, right - left);
	else
		field_set_reserve(a, &s->removed, left - right);
}

/* Most sets stay empty; the others are copied to the arena. */
static const struct field_set *finish_set(struct arena *a, struct field_set *s)
{
	return s->count == 0 ? NULL : arena_dup(a, field_set_finish(a, s), sizeof(*s));
}

static struct change finish_change(struct arena *a, struct sets *s)
{
	struct change c = { 0 };

	c.added.below = finish_set(a, &s->added);
	c.removed.below = finish_set(a, &s->removed);
	c.modified.below = finish_set(a, &s->modified);
	return c;
}

static struct side side_of(const struct value *v)
{
	return (struct side){ .there = v != NULL,
			      .null = v != NULL && v->type == VALUE_NULL,
			      .v = v };
}

/* A field of a struct. A missing field that Go writes anyway exists as a zero struct or nil. */
static struct side side_of_field(struct type t, const struct schema_field *f, const struct value *v)
{
	struct side s = { 0 };

	if (!apply_is_shown(t, f, v))
		return s;
	s.there = true;
	s.v = v;
	s.null = v == NULL ? f->type != FIELD_MESSAGE || f->shape != SHAPE_SINGLE ||
				     (f->flags & FIELD_PTR) != 0
			   : v->type == VALUE_NULL;
	return s;
}

/* For a field that Go writes even if it is not set. */
static bool is_zero(const struct schema_field *f, const struct value *v)
{
	if (f != NULL && f->type == FIELD_RAW && f->shape == SHAPE_SINGLE)
		return v->type == VALUE_NULL;
	if (f != NULL && f->type == FIELD_QUANTITY && value_is(v, "0"))
		return true;
	if (f != NULL && f->type == FIELD_DURATION && value_is(v, "0s"))
		return true;
	return value_empty(v);
}

/* Compares two values as Go types. */
static bool is_same(struct arena *a, const struct apply_schema *p, struct side l, struct side r);

static bool are_structs_same(struct arena *a, const struct apply_schema *p, const struct value *l,
			     const struct value *r)
{
	struct slots left;
	struct slots right;
	bool equal = true;

	slots_open(&left, p->type, l);
	slots_open(&right, p->type, r);
	for (size_t i = 0; i < p->type.message->flat_count && equal; i++) {
		const struct schema_field *f = type_slot(p->type, i);
		struct apply_schema inner;
		struct side x = side_of_field(p->type, f, left.at[i]);
		struct side y = side_of_field(p->type, f, right.at[i]);

		if (x.v == NULL && y.v == NULL)
			continue;
		inner = apply_schema_of_field(p->type, f);
		equal = x.there == y.there && (!x.there || is_same(a, &inner, x, y));
	}
	slots_close(&left);
	slots_close(&right);
	return equal;
}

static bool are_elements_same(struct arena *a, const struct apply_schema *p, const struct value *l,
			      const struct value *r)
{
	struct apply_schema inner = apply_schema_of_element(p);

	if (value_count(l) != value_count(r))
		return false;
	for (uint32_t i = 0; i < value_count(l); i++) {
		const struct value *x =
			p->form == APPLY_LIST ? value_item(l, i) : &value_member_at(l, i)->value;
		const struct value *y =
			p->form == APPLY_LIST ? value_item(r, i)
					      : value_get_key(r, member_key(value_member_at(l, i)));

		if (y == NULL || !is_same(a, &inner, side_of(x), side_of(y)))
			return false;
	}
	return true;
}

static bool is_same(struct arena *a, const struct apply_schema *p, struct side l, struct side r)
{
	bool preserve = p->form == APPLY_STRUCT && (p->type.message->flags & MESSAGE_PRESERVE) != 0;

	if (l.v == NULL || r.v == NULL) {
		const struct value *v = l.v != NULL ? l.v : r.v;

		if (p->form == APPLY_STRUCT && !l.null && !r.null)
			return are_structs_same(a, p, l.v, r.v);
		return v == NULL ? l.null == r.null : is_zero(p->field, v);
	}
	if (p->form == APPLY_STRUCT && !preserve && l.v->type == VALUE_OBJECT &&
	    r.v->type == VALUE_OBJECT)
		return are_structs_same(a, p, l.v, r.v);
	if ((p->form == APPLY_LIST || p->form == APPLY_MAP) && l.v->type == r.v->type &&
	    (l.v->type == VALUE_LIST) == (p->form == APPLY_LIST))
		return are_elements_same(a, p, l.v, r.v);
	/* `items` and `additionalProperties` of a schema have the type of that schema. */
	if (l.v->type == VALUE_OBJECT && r.v->type == VALUE_OBJECT && p->form == APPLY_LEAF &&
	    (p->field->type == FIELD_SCHEMA_OR_ARRAY || p->field->type == FIELD_SCHEMA_OR_BOOL))
		return are_structs_same(a, p, l.v, r.v);
	return value_equal(a, l.v, r.v);
}

static struct change compare_leaf(struct arena *a, const struct apply_schema *p, struct side l,
				  struct side r)
{
	struct change c = { 0 };

	c.added.member = !l.there;
	c.removed.member = !r.there;
	c.modified.member = l.there && r.there && !is_same(a, p, l, r);
	return c;
}

static void compare_unknown(struct arena *a, const struct apply_schema *p, struct sets *s,
			    const struct value *l, const struct value *r)
{
	for (int pass = 0; pass < 2; pass++) {
		const struct value *from = pass == 0 ? l : r;

		for (uint32_t i = 0; from != NULL && i < value_member_count(from); i++) {
			const struct member *m = value_member_at(from, i);
			const struct value *x =
				pass == 0 ? &m->value : value_get_key(l, member_key(m));
			const struct value *y =
				pass == 1 ? &m->value : value_get_key(r, member_key(m));
			struct apply_schema inner;
			bool named;

			if ((pass == 1 && x != NULL) ||
			    !apply_schema_of_member(p, m, &inner, &named) || named)
				continue;
			add_change(a, s, path_field(member_key(m)),
				   compare_values(a, &inner, side_of(x), side_of(y)));
		}
	}
}

static inline struct path_element field_element(struct type t, const struct schema_field *f)
{
	return path_field(BYTES(type_field_name(t, f), type_field_name_len(t, f)));
}

/* *ret_empty: neither side has any field. */
static struct change compare_structs(struct arena *a, const struct apply_schema *p, struct side l,
				     struct side r, bool *ret_empty)
{
	const struct type t = p->type;
	const uint16_t *by_name = t.schema->by_name + t.message->first_flat;
	struct sets sets = { 0 };
	struct slots left;
	struct slots right;
	size_t shown = 0;

	slots_open(&left, p->type, l.v);
	slots_open(&right, p->type, r.v);
	/* In the order of field sets, which then need no sorting. */
	for (size_t n = 0, count = t.message->flat_count; n < count; n++) {
		const size_t i = by_name[n];
		const struct schema_field *f = type_slot(t, i);
		struct apply_schema inner;
		struct side none = { 0 }, x, y;

		if (left.at[i] == NULL && right.at[i] == NULL &&
		    (f->flags & FIELD_SHOWN_ABSENT) == 0)
			continue;
		x = l.there && !l.null ? side_of_field(t, f, left.at[i]) : none;
		y = r.there && !r.null ? side_of_field(t, f, right.at[i]) : none;
		if (!x.there && !y.there)
			continue;
		shown++;
		if (x.there && y.there && x.v == NULL && y.v == NULL)
			continue;
		if (x.there != y.there && f->shape == SHAPE_SINGLE && f->type <= FIELD_BYTES) {
			add_item(a, x.there ? &sets.removed : &sets.added, field_element(t, f),
				 (struct part){ .member = true });
			continue;
		}
		/* An empty list that JSON always shows replaces a null, so its creator owns it. */
		if (x.null && (l.v == NULL || l.v == &no_object) && y.v != NULL &&
		    y.v->type == VALUE_LIST && y.v->len == 0) {
			add_item(a, &sets.modified, field_element(t, f),
				 (struct part){ .member = true });
			continue;
		}
		/* Most writes leave spec or status as they are, which is much faster to see this
		 * way. */
		if (t.message->kind != 0 && x.there && y.there && x.v != NULL && y.v != NULL &&
		    value_equal(a, x.v, y.v))
			continue;
		inner = apply_schema_of_field(p->type, f);
		add_change(a, &sets, field_element(t, f), compare_values(a, &inner, x, y));
	}
	slots_close(&left);
	slots_close(&right);
	*ret_empty = shown == 0;
	if ((p->type.message->flags & MESSAGE_PRESERVE) != 0) {
		*ret_empty = *ret_empty && value_count(l.v) == 0 && value_count(r.v) == 0;
		compare_unknown(a, p, &sets, l.v, r.v);
	}
	return finish_change(a, &sets);
}

static struct change compare_maps(struct arena *a, const struct apply_schema *p,
				  const struct value *l, const struct value *r)
{
	struct apply_schema inner = apply_schema_of_element(p);
	struct sets sets = { 0 };

	reserve_sets(a, &sets, value_count(l), value_count(r));
	for (uint32_t i = 0; l != NULL && i < value_member_count(l); i++) {
		const struct member *m = value_member_at(l, i);
		const struct value *other = value_get_key(r, member_key(m));

		add_change(a, &sets, path_field(member_key(m)),
			   compare_values(a, &inner, side_of(&m->value), side_of(other)));
	}
	for (uint32_t i = 0; i < value_member_count(r); i++) {
		const struct member *m = value_member_at(r, i);

		if (value_get_key(l, member_key(m)) == NULL)
			add_change(a, &sets, path_field(member_key(m)),
				   compare_values(a, &inner, side_of(NULL), side_of(&m->value)));
	}
	return finish_change(a, &sets);
}

static uint32_t run_length(const struct apply_items *s, uint32_t at)
{
	uint32_t n = 1;

	while (at + n < s->count &&
	       path_element_cmp(&s->items[at].element, &s->items[at + n].element) == 0)
		n++;
	return n;
}

/* Compares items with the same identity, n on the left and m on the right. Duplicates are compared
 * as a whole. */
static struct change compare_items(struct arena *a, const struct apply_schema *inner,
				   const struct apply_item *l, uint32_t n,
				   const struct apply_item *r, uint32_t m)
{
	struct change c = { 0 };

	if (n <= 1 && m <= 1)
		return compare_values(a, inner, side_of(n > 0 ? l->value : NULL),
				      side_of(m > 0 ? r->value : NULL));
	if (n >= 2 && m >= 2) {
		c.modified.member = n != m;
		for (uint32_t i = 0; i < n && !c.modified.member; i++)
			c.modified.member =
				!is_same(a, inner, side_of(l[i].value), side_of(r[i].value));
	} else if (n >= 2) {
		if (m > 0)
			c = compare_values(a, inner, side_of(NULL), side_of(r->value));
		c.removed.member = true;
	} else {
		if (n > 0)
			c = compare_values(a, inner, side_of(l->value), side_of(NULL));
		c.added.member = true;
	}
	return c;
}

static struct change compare_lists(struct arena *a, const struct apply_schema *p,
				   const struct value *l, const struct value *r)
{
	struct apply_schema inner = apply_schema_of_element(p);
	struct sets sets = { 0 };
	struct apply_items left;
	struct apply_items right;
	uint32_t i = 0;
	uint32_t j = 0;

	if (l != NULL && r != NULL && value_equal(a, l, r))
		return finish_change(a, &sets);
	apply_index(a, p, l, &left);
	apply_index(a, p, r, &right);
	reserve_sets(a, &sets, left.count, right.count);
	while (i < left.count || j < right.count) {
		const struct apply_item *x = &left.items[i];
		const struct apply_item *y = &right.items[j];
		int c = i == left.count    ? 1
			: j == right.count ? -1
					   : path_element_cmp(&x->element, &y->element);
		uint32_t n = c <= 0 ? run_length(&left, i) : 0;
		uint32_t m = c >= 0 ? run_length(&right, j) : 0;

		add_change(a, &sets, c <= 0 ? x->element : y->element,
			   compare_items(a, &inner, x, n, y, m));
		i += n;
		j += m;
	}
	return finish_change(a, &sets);
}

static bool is_tree(struct side s)
{
	return s.v != NULL && s.v->type == VALUE_OBJECT;
}

/* Compares values without schema: objects are maps, all other values are leaves. */
static struct change compare_any(struct arena *a, const struct apply_schema *p, struct side l,
				 struct side r)
{
	struct change c;

	if ((!is_tree(l) && !is_tree(r)) || (value_empty(l.v) && value_empty(r.v)))
		return compare_leaf(a, p, l, r);
	c = compare_maps(a, p, is_tree(l) ? l.v : NULL, is_tree(r) ? r.v : NULL);
	c.added.member = !l.there;
	c.removed.member = !r.there;
	/* Beside an object, null is an object without members. */
	c.modified.member = l.there && r.there && !l.null && !r.null && is_tree(l) != is_tree(r);
	return c;
}

/* Custom objects may contain values that do not match their schema. */
static bool matches_form(const struct apply_schema *p, const struct value *v)
{
	return v == NULL || v->type == VALUE_NULL ||
	       v->type == (p->form == APPLY_LIST ? VALUE_LIST : VALUE_OBJECT);
}

/* At least one side exists. */
static struct change compare_values(struct arena *a, const struct apply_schema *p, struct side l,
				    struct side r)
{
	struct change c = { 0 };
	bool empty = value_count(l.v) == 0 && value_count(r.v) == 0;

	if (p->atomic || p->form == APPLY_LEAF)
		return compare_leaf(a, p, l, r);
	if (p->form == APPLY_ANY)
		return compare_any(a, p, l, r);
	if (!matches_form(p, l.v) || !matches_form(p, r.v))
		return compare_leaf(a, p, l, r);
	if (p->form == APPLY_STRUCT)
		c = compare_structs(a, p, l, r, &empty);
	if (empty)
		return compare_leaf(a, p, l, r);
	if (p->form == APPLY_MAP)
		c = compare_maps(a, p, l.v, r.v);
	else if (p->form == APPLY_LIST)
		c = compare_lists(a, p, l.v, r.v);
	c.added.member = !l.there;
	c.removed.member = !r.there;
	return c;
}

void apply_compare(struct arena *a, struct type t, const struct value *old,
		   const struct value *object, struct apply_difference *ret)
{
	struct apply_schema p = apply_schema_of_object(t);
	struct change c =
		compare_values(a, &p, side_of(old == NULL ? &no_object : old), side_of(object));

	*ret = (struct apply_difference){ c.added.below, c.removed.below, c.modified.below };
}
