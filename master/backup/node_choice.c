/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see node_choice.h. A move copies all backups, so the current node stays until it has failed and
 * another one can take over. The age of a Node breaks ties, and not its room: masters then agree without
 * coordination, also after a restore.
 */
#include "master/backup/node_choice.h"

static int rank_node(const struct backup_candidate *n)
{
	return 2 * n->has_failed + n->shares_zone;
}

static bool is_better(const struct backup_candidate *a, const struct backup_candidate *b)
{
	return rank_node(a) != rank_node(b) ? rank_node(a) < rank_node(b) : a->created < b->created;
}

const struct backup_candidate *backup_choose_node(const struct backup_candidate *nodes,
						  size_t count, int64_t bytes)
{
	const struct backup_candidate *current = NULL, *best = NULL;

	for (const struct backup_candidate *n = nodes; n < nodes + count; n++) {
		if (n->is_current)
			current = n;
		else if (n->is_ready && n->free_bytes > bytes &&
			 (best == NULL || is_better(n, best)))
			best = n;
	}
	return best == NULL || (current != NULL && !current->has_failed) ? current : best;
}
