/* SPDX-License-Identifier: Apache-2.0 */
/* The target of a request to the agent's port. The gate and the agent's server read it alike. Pure. */
#ifndef EDGE_PORT_TARGET_H
#define EDGE_PORT_TARGET_H

#include "base/mem.h"

#define SERVER_PATH_PARTS 8

struct server_parameter {
	const char *name, *value;
};
/* Path and query of a request, decoded. Strings are in the arena. */
struct server_target {
	const char *parts[SERVER_PATH_PARTS];
	size_t part_count;
	struct server_parameter *query;
	size_t query_count;
	struct bytes body; /* For a route that takes one. */
};
/* Returns false if the path has too many components. */
bool server_target_parse(struct arena *a, struct bytes path_and_query, struct server_target *ret);
/* Returns "" if absent. */
const char *server_target_get(const struct server_target *t, const char *name);
bool server_target_flag(const struct server_target *t, const char *name);

#endif
