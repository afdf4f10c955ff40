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

const struct backup_node *backup_choose_store(const struct backup_node *nodes, size_t count,
					      int64_t bytes)
{
	const struct backup_node *best = NULL;
	int best_risk = 0;

	for (const struct backup_node *n = nodes; n < nodes + count; n++) {
		int risk;

		if (!n->is_usable || n->is_reader || n->has_failed || n->free_bytes <= bytes ||
		    (n->has_copy && backup_node_has_all_data(nodes, count, n)))
			continue;
		risk = 2 * n->has_copy + shares_zone_with_data(nodes, count, n);
		if (best == NULL || risk < best_risk ||
		    (risk == best_risk &&
		     (n->free_bytes != best->free_bytes ? n->free_bytes > best->free_bytes
							: strcmp(n->name, best->name) < 0))) {
			best = n;
			best_risk = risk;
		}
	}
	return best;
}

/* A failure never hands the right to delete to a node with the data while there is another one. */
static int rank_pruner(const struct backup_node *n)
{
	return 4 * has_data(n) + 2 * n->has_failed + !n->is_master;
}

const struct backup_node *backup_choose_pruner(const struct backup_node *nodes, size_t count)
{
	const struct backup_node *best = NULL;

	for (const struct backup_node *n = nodes; n < nodes + count; n++)
		if (n->is_usable && !n->is_store &&
		    (best == NULL || rank_pruner(n) < rank_pruner(best) ||
		     (rank_pruner(n) == rank_pruner(best) && strcmp(n->name, best->name) < 0)))
			best = n;
	return best;
}
