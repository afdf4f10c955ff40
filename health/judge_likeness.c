/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: what a name or a selector that leads nowhere may have meant. The searches are limited in number
 * and length, so that many broken objects cost no more than a few.
 */
#include "daemon/config/config_reader.h"
#include "health/judge.h"

#define SEARCHES_MAX 2048
#define VALUES_MAX   8000000
#define SHARES       32 /* Beyond those two limits, each namespace gets this fraction of them. */
#define COMPARED_MAX 256
#define LABELS_MAX   16
#define SPELLED_MIN  4 /* Shorter names are all alike. */

/* Returns whether the budget has covered the cost. */
static bool spend_budget(const struct judge *j, struct judge_budget *b, int64_t most, size_t cost)
{
	struct value *own;

	b->spent += (int64_t)cost;
	if (b->spent <= most)
		return true;
	own = value_get_key(&b->shares, j->effort->ns)
		      ?: value_set_key(j->a, &b->shares, j->effort->ns, value_int(0));
	own->integer += (int64_t)cost;
	return own->integer <= most / SHARES;
}

bool judge_may_search(const struct judge *j)
{
	return spend_budget(j, &j->effort->searches, SEARCHES_MAX, 1);
}

static size_t count_values(const struct value *v)
{
	size_t count = 1;

	for (size_t i = 0; i < value_item_count(v); i++)
		count += count_values(value_item(v, i));
	for (size_t i = 0; i < value_member_count(v); i++)
		count += count_values(&value_member_at(v, i)->value);
	return count;
}

bool judge_may_compare(const struct judge *j, const struct value *rules)
{
	struct judge_budget *b = &j->effort->comparisons;
	/* Counting takes time too. */
	const bool may = spend_budget(j, b, VALUES_MAX, 0) &&
			 spend_budget(j, b, VALUES_MAX, count_values(rules));

	j->effort->has_skipped_comparisons |= !may;
	return may;
}

static const char *offer_name(const void *name, size_t i)
{
	return i == 0 ? name : NULL;
}

/* Charts and kustomize add prefixes and suffixes. */
static bool has_affix(const char *whole, const char *part)
{
	const size_t len = strlen(part), all = strlen(whole);

	if (len == 0 || len >= all)
		return false;
	if (strncmp(whole, part, len) == 0 && whole[len] == '-')
		return true;
	return strcmp(whole + all - len, part) == 0 && strchr("-/", whole[all - len - 1]) != NULL;
}

static bool is_like(struct bytes wanted, struct bytes present)
{
	scoped_free char *a = mem_text(wanted);
	scoped_free char *b = mem_text(present);

	if (strcasecmp(a, b) == 0 || has_affix(a, b) || has_affix(b, a))
		return true;
	return wanted.len >= SPELLED_MIN && config_name_like(a, offer_name, b) != NULL;
}

const struct value *judge_find_like(const struct judge *j, const char *resource, const char *ns,
				    const char *name)
{
	const struct value *elsewhere = judge_find_anywhere(j, resource, name);
	const struct value *list = judge_list_in(j, resource, ns);

	if (elsewhere != NULL || !judge_may_search(j))
		return elsewhere;
	for (size_t i = 0; i < value_item_count(list) && i < COMPARED_MAX; i++)
		if (is_like(BYTES_STR(name), metadata_name_bytes(value_item(list, i))))
			return value_item(list, i);
	return NULL;
}

const struct explanation *judge_mention_like(const struct judge *j, const char *resource,
					     const char *ns, const char *name)
{
	const struct value *like = judge_find_like(j, resource, ns, name);
	const enum quotes of_name =
		strcmp(resource, "Secret") == 0 ? QUOTES_SECRETS : QUOTES_OBJECTS;

	if (like == NULL)
		return NULL;
	if (bytes_eq_str(metadata_namespace_bytes(like), ns))
		return judge_remark(j, EXPLAINED_FROM(j, of_name, NULL, ", but %s does",
						      metadata_name(j->a, like)));
	return judge_remark(j, EXPLAINED_FROM(j, QUOTES_CLUSTER, NULL,
					      " in %s, but in the namespace %s", ns,
					      metadata_namespace(j->a, like)));
}

/* NULL: none or several are missing. */
static const struct member *find_only_miss(const struct value *wanted, const struct value *labels)
{
	const struct member *miss = NULL;

	for (size_t i = 0; i < value_member_count(wanted); i++) {
		const struct member *m = value_member_at(wanted, i);
		const struct value *label = value_get_key(labels, member_key(m));

		if (label != NULL && bytes_eq(value_bytes(label), value_bytes(&m->value)))
			continue;
		if (miss != NULL)
			return NULL;
		miss = m;
	}
	return miss;
}

/* Values of labels are the users' text, so only keys are named. */
static const char *compare_labels(const struct judge *j, const struct value *wanted,
				  const struct value *labels)
{
	const struct member *miss = find_only_miss(wanted, labels);
	const struct value *label;

	if (miss == NULL)
		return NULL;
	label = value_get_key(labels, member_key(miss));
	if (label != NULL &&
	    (wanted->len > 1 || is_like(value_bytes(&miss->value), value_bytes(label))))
		return arena_printf(j->a, "has another value of the label %.*s",
				    BYTES_ARGS(member_key(miss)));
	for (size_t i = 0; i < value_member_count(labels) && i < LABELS_MAX; i++) {
		const struct member *m = value_member_at(labels, i);

		if (!value_empty(&m->value) && !value_is(&m->value, "true") &&
		    bytes_eq(value_bytes(&m->value), value_bytes(&miss->value)))
			return arena_printf(j->a, "has that value in the label %.*s, not in %.*s",
					    BYTES_ARGS(member_key(m)),
					    BYTES_ARGS(member_key(miss)));
	}
	if (wanted->len > 1)
		return arena_printf(j->a, "lacks only the label %.*s",
				    BYTES_ARGS(member_key(miss)));
	return NULL;
}

const char *judge_name_near_labels(const struct judge *j, const struct value *wanted,
				   const struct value *objects)
{
	if (value_member_count(wanted) > LABELS_MAX || !judge_may_search(j))
		return NULL;
	for (size_t i = 0; i < value_item_count(objects) && i < COMPARED_MAX; i++) {
		const char *difference =
			compare_labels(j, wanted, metadata_labels(value_item(objects, i)));

		if (difference != NULL)
			return arena_printf(j->a, "%s %s",
					    metadata_name(j->a, value_item(objects, i)),
					    difference);
	}
	return NULL;
}
