/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Labels, selectors, taints and tolerations for the filters: arrays of symbols, which are compared
 * by pointer. The semantics are those of k8s.io/apimachinery/pkg/labels and
 * k8s.io/component-helpers/scheduling/corev1.
 */
#ifndef SCHED_MATCH_H
#define SCHED_MATCH_H

#include "sched/symbol.h"

struct label {
	struct symbol *key, *value;
};
/* More labels than this are sorted by the address of their key. */
#define LABELS_UNSORTED_MAX 32
struct labels {
	struct label *items;
	uint32_t count;
};
void sched_labels_sort(struct labels *l);
struct symbol *sched_labels_search(const struct labels *l, const struct symbol *key);
/* Returns the value of a label, or NULL. */
static inline struct symbol *sched_labels_get(const struct labels *l, const struct symbol *key)
{
	if (l->count > LABELS_UNSORTED_MAX)
		return sched_labels_search(l, key);
	for (uint32_t i = 0; i < l->count; i++) {
		if (l->items[i].key == key)
			return l->items[i].value;
	}
	return NULL;
}
bool sched_labels_equal(const struct labels *a, const struct labels *b);

enum requirement_operator {
	REQUIREMENT_IN,
	REQUIREMENT_NOT_IN,
	REQUIREMENT_EXISTS,
	REQUIREMENT_DOES_NOT_EXIST,
	REQUIREMENT_GT,
	REQUIREMENT_LT,
	REQUIREMENT_INVALID, /* An unknown operator: matches nothing. */
};
struct requirement {
	struct symbol *key;
	struct symbol **values;
	uint32_t value_count;
	uint8_t op; /* enum requirement_operator */
};
bool sched_requirement_match(const struct requirement *r, const struct labels *l);

/*
 * metav1.LabelSelector. All requirements must match. Without requirements it matches everything,
 * unless `nothing` is set (no selector).
 */
struct label_selector {
	struct requirement *items;
	uint32_t count;
	bool nothing;
};
bool sched_label_selector_match(const struct label_selector *s, const struct labels *l);

/* v1.NodeSelectorTerm. All expressions and fields must match. An empty term matches no node. */
struct node_term {
	struct requirement *expressions; /* On labels. */
	struct requirement *fields;      /* On metadata.name. */
	uint32_t expression_count, field_count;
};
/* `name` is the name of the node. */
bool sched_node_term_match(const struct node_term *t, const struct labels *l,
			   const struct symbol *name);
/* v1.NodeSelector. One of the terms must match. */
struct node_selector {
	struct node_term *terms;
	uint32_t count;
};
bool sched_node_selector_match(const struct node_selector *s, const struct labels *l,
			       const struct symbol *name);

enum taint_effect {
	EFFECT_ANY, /* For tolerations: all effects. */
	EFFECT_NO_SCHEDULE,
	EFFECT_PREFER_NO_SCHEDULE,
	EFFECT_NO_EXECUTE,
	EFFECT_OTHER,
};
struct taint {
	struct symbol *key, *value;
	uint8_t effect;
};
enum toleration_operator { TOLERATION_EQUAL, TOLERATION_EXISTS, TOLERATION_OTHER };
struct toleration {
	struct symbol *key; /* NULL for all keys. */
	struct symbol *value;
	uint8_t effect;
	uint8_t op;
};
bool sched_toleration_tolerates(const struct toleration *t, const struct taint *taint);
void sched_tolerations_sort(struct toleration *items, uint32_t count);
/* The items must have passed sched_tolerations_sort. */
bool sched_tolerations_tolerate(const struct toleration *items, uint32_t count,
				const struct taint *taint);

#endif
