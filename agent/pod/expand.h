/* SPDX-License-Identifier: Apache-2.0 */
/* $(VAR) in commands, arguments, environment and subPathExpr. Pure. */
#ifndef AGENT_POD_EXPAND_H
#define AGENT_POD_EXPAND_H

#include "base/mem.h"

/* "NAME=value" entries, one for each name. A copy of the struct keeps its entries when others are
 * appended to the original. */
struct env_list {
	char **items; /* In the arena. NULL-terminated. */
	size_t count, cap;
	uint32_t *index; /* Positions + 1 by the hash of the name; 0 = free. */
	size_t index_size;
	const struct env_list *also; /* For names that are not in this list. NULL = none. */
};
/* Replaces the entry of the same name in place, or appends one. */
void env_set(struct arena *a, struct env_list *env, const char *name, const char *value);
/* NULL = not set. */
const char *env_get(const struct env_list *env, const char *name);

/* Replaces $(NAME) if NAME is set and keeps it otherwise; $$ is an escaped $. *ret_missing (may be
 * NULL): the names that are unset or empty, sorted, as "A, B" in the arena; NULL = none.
 * Stops once the result is longer than LIMIT_CONTAINER_ENV_BYTES, which Linux accepts neither as an
 * argument nor as a path. */
char *expand(struct arena *a, const char *text, const struct env_list *env, char **ret_missing);

#endif
