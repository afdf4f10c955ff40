/* SPDX-License-Identifier: Apache-2.0 */
/* step: see choice.h. The result does not depend on the order of the nodes. */
#include "ctrl/volume/backup/choice.h"

static bool has_data(const struct backup_node *n)
{
	return n->has_copy || n->is_reader;
}

bool backup_node_has_all_data(const struct backup_node *nodes, size_t count,
			      const struct backup_node *n)
{
	for (size_t i = 0; i < count; i++)
		if (nodes[i].has_copy && &nodes[i] != n)
			return false;
	return n->has_copy;
}

static bool shares_zone_with_data(const struct backup_node *nodes, size_t count,
				  const struct backup_node *n)
{
	for (size_t i = 0; i < count; i++)
		if (has_data(&nodes[i]) && strcmp(nodes[i].zone, n->zone) == 0)
			return true;
	return false;
}

static bool wins_tie(const struct backup_node *a, const struct backup_node *b)
{
	if (a->created != b->created)
		return a->created < b->created;
	return a->free_bytes != b->free_bytes ? a->free_bytes > b->free_bytes
					      : strcmp(a->name, b->name) < 0;
}

static const struct backup_node *choose_among(const struct backup_node *nodes, size_t count,
					      int64_t bytes, bool have_failed)
{
	const struct backup_node *best = NULL;
	int best_risk = 0;

	for (const struct backup_node *n = nodes; n < nodes + count; n++) {
		int risk;

		if (!n->is_usable || n->is_reader || n->has_failed != have_failed ||
		    (have_failed && n->is_store) || n->free_bytes <= bytes ||
		    (n->has_copy && backup_node_has_all_data(nodes, count, n)))
			continue;
		risk = 2 * n->has_copy + shares_zone_with_data(nodes, count, n);
		if (best == NULL || risk < best_risk || (risk == best_risk && wins_tie(n, best))) {
			best = n;
			best_risk = risk;
		}
	}
	return best;
}

const struct backup_node *backup_choose_store(const struct backup_node *nodes, size_t count,
					      int64_t bytes)
{
	return choose_among(nodes, count, bytes, false);
}

const struct backup_node *backup_choose_lasting_store(const struct backup_node *nodes, size_t count,
						      int64_t bytes)
{
	const struct backup_node *present = NULL;

	for (const struct backup_node *n = nodes; n < nodes + count; n++)
		if (n->is_store)
			present = n;
	if (present != NULL && !present->has_failed)
		return present;
	return choose_among(nodes, count, bytes, false) ?: choose_among(nodes, count, bytes, true) ?: present;
}

/* A failure never hands the right to delete to a node with the data while there is another one.
 * The storing node comes last, since the password would let it read the backups. */
static int rank_pruner(const struct backup_node *n)
{
	return 8 * (n->is_store && !has_data(n)) + 4 * has_data(n) + 2 * n->has_failed +
	       !n->is_master;
}

const struct backup_node *backup_choose_pruner(const struct backup_node *nodes, size_t count,
					       bool store_may)
{
	const struct backup_node *best = NULL;

	for (const struct backup_node *n = nodes; n < nodes + count; n++)
		if (n->is_usable && (store_may || !n->is_store) &&
		    (best == NULL || rank_pruner(n) < rank_pruner(best) ||
		     (rank_pruner(n) == rank_pruner(best) && strcmp(n->name, best->name) < 0)))
			best = n;
	return best;
}
