/* SPDX-License-Identifier: Apache-2.0 */
/* step: matches labels, nodes and taints by symbols. Nothing allocates or fails. */
#include "sched/match.h"

#include <errno.h>

static int compare_with_key(const void *key, const void *label)
{
	uintptr_t x = (uintptr_t)key, y = (uintptr_t)((const struct label *)label)->key;

	return x < y ? -1 : x > y;
}

static int compare_labels(const void *a, const void *b)
{
	return compare_with_key(((const struct label *)a)->key, b);
}

void sched_labels_sort(struct labels *l)
{
	if (l->count > LABELS_UNSORTED_MAX)
		qsort(l->items, l->count, sizeof(*l->items), compare_labels);
}

struct symbol *sched_labels_search(const struct labels *l, const struct symbol *key)
{
	const struct label *found =
		key == NULL ? NULL
			    : bsearch(key, l->items, l->count, sizeof(*found), compare_with_key);

	return found == NULL ? NULL : found->value;
}

bool sched_labels_equal(const struct labels *a, const struct labels *b)
{
	if (a->count != b->count)
		return false;
	for (uint32_t i = 0; i < a->count; i++) {
		if (sched_labels_get(b, a->items[i].key) != a->items[i].value)
			return false;
	}
	return true;
}

static bool parse_number(const struct symbol *s, long long *ret)
{
	char *end;
	long long n;

	errno = 0;
	n = strtoll(s->text, &end, 10);
	if (errno != 0 || end == s->text || *end != '\0')
		return false;
	*ret = n;
	return true;
}

/* Gt and Lt compare integers and have exactly one value (labels.Requirement). */
static bool match_number(const struct requirement *r, const struct symbol *value)
{
	long long number;
	long long bound;

	if (value == NULL || r->value_count != 1 || !parse_number(value, &number) ||
	    !parse_number(r->values[0], &bound))
		return false;
	return r->op == REQUIREMENT_GT ? number > bound : number < bound;
}

static bool has_value(const struct requirement *r, const struct symbol *value)
{
	for (uint32_t i = 0; i < r->value_count; i++) {
		if (r->values[i] == value)
			return true;
	}
	return false;
}

static bool match_value(const struct requirement *r, const struct symbol *value)
{
	switch (r->op) {
	case REQUIREMENT_IN:
		return value != NULL && has_value(r, value);
	case REQUIREMENT_NOT_IN:
		return value == NULL || !has_value(r, value);
	case REQUIREMENT_EXISTS:
		return value != NULL;
	case REQUIREMENT_DOES_NOT_EXIST:
		return value == NULL;
	case REQUIREMENT_GT:
	case REQUIREMENT_LT:
		return match_number(r, value);
	default:
		return false;
	}
}

bool sched_requirement_match(const struct requirement *r, const struct labels *l)
{
	return match_value(r, sched_labels_get(l, r->key));
}

bool sched_label_selector_match(const struct label_selector *s, const struct labels *l)
{
	if (s->nothing)
		return false;
	for (uint32_t i = 0; i < s->count; i++) {
		if (!sched_requirement_match(&s->items[i], l))
			return false;
	}
	return true;
}

bool sched_node_term_match(const struct node_term *t, const struct labels *l,
			   const struct symbol *name)
{
	if (t->expression_count == 0 && t->field_count == 0)
		return false;
	for (uint32_t i = 0; i < t->expression_count; i++) {
		if (!sched_requirement_match(&t->expressions[i], l))
			return false;
	}
	for (uint32_t i = 0; i < t->field_count; i++) {
		if (!match_value(&t->fields[i], name))
			return false;
	}
	return true;
}

bool sched_node_selector_match(const struct node_selector *s, const struct labels *l,
			       const struct symbol *name)
{
	for (uint32_t i = 0; i < s->count; i++) {
		if (sched_node_term_match(&s->terms[i], l, name))
			return true;
	}
	return false;
}

/*
 * v1.Toleration.ToleratesTaint: an empty effect tolerates all effects; an empty key with Exists
 * tolerates all keys.
 */
bool sched_toleration_tolerates(const struct toleration *t, const struct taint *taint)
{
	if (t->effect != EFFECT_ANY && t->effect != taint->effect)
		return false;
	if (t->key != NULL && t->key != taint->key)
		return false;
	switch (t->op) {
	case TOLERATION_EXISTS:
		return true;
	case TOLERATION_EQUAL:
		return t->value == taint->value;
	default:
		return false;
	}
}

#define TOLERATIONS_UNSORTED_MAX 32

static int compare_tolerations(const void *a, const void *b)
{
	const struct toleration *x = a, *y = b;

	if (x->key != y->key)
		return (uintptr_t)x->key < (uintptr_t)y->key ? -1 : 1;
	if (x->effect != y->effect)
		return x->effect - y->effect;
	if (x->op != y->op)
		return x->op - y->op;
	if (x->op != TOLERATION_EQUAL || x->value == y->value)
		return 0;
	return (uintptr_t)x->value < (uintptr_t)y->value ? -1 : 1;
}

void sched_tolerations_sort(struct toleration *items, uint32_t count)
{
	if (count > TOLERATIONS_UNSORTED_MAX)
		qsort(items, count, sizeof(*items), compare_tolerations);
}

/* Eight tolerations match a taint: with or without each of its key, effect and value. */
static bool search_tolerations(const struct toleration *items, uint32_t count,
			       const struct taint *taint)
{
	for (unsigned with = 0; with < 8; with++) {
		const struct toleration t = {
			.key = (with & 1) != 0 ? taint->key : NULL,
			.effect = (with & 2) != 0 ? taint->effect : EFFECT_ANY,
			.op = (with & 4) != 0 ? TOLERATION_EQUAL : TOLERATION_EXISTS,
			.value = taint->value,
		};

		if (bsearch(&t, items, count, sizeof(t), compare_tolerations) != NULL)
			return true;
	}
	return false;
}

bool sched_tolerations_tolerate(const struct toleration *items, uint32_t count,
				const struct taint *taint)
{
	if (count > TOLERATIONS_UNSORTED_MAX)
		return search_tolerations(items, count, taint);
	for (uint32_t i = 0; i < count; i++) {
		if (sched_toleration_tolerates(&items[i], taint))
			return true;
	}
	return false;
}
