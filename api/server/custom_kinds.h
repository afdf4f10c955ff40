/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Custom kinds in use. A kind is compiled from its definition at the first request for it and kept
 * until the definition changes. There are no watches: each request reads the definition from the
 * member's memory, and its revision shows whether the compiled kind is still valid. So a kind is
 * served as soon as its definition is stored.
 *
 * A cluster has hundreds of definitions and uses few at a time: compiled schemas are kept up to
 * LIMIT_CUSTOM_SCHEMA_BYTES, least recently used ones are dropped first.
 *
 * One instance for all API loops of a process. Any thread.
 */
#ifndef API_SERVER_CUSTOM_KINDS_H
#define API_SERVER_CUSTOM_KINDS_H

#include "api/machinery/custom/custom.h"
#include "store/store.h"

struct custom_kinds;
struct custom_kinds *custom_kinds_new(void);
void custom_kinds_free(struct custom_kinds *k); /* NULL is fine. */

/* Returns a reference. NULL: there is no such kind, or its names are not accepted. */
struct custom *custom_kinds_find(struct custom_kinds *k, struct store *store, const char *group,
				 const char *version, const char *resource);
/* The same, also for a version that is not served. */
struct custom *custom_kinds_defined(struct custom_kinds *k, struct store *store, const char *group,
				    const char *version, const char *resource);

/* Would custom_kinds_find() take more than a few milliseconds to compile the schema? Then call it
 * on a worker thread first. */
bool custom_kinds_is_slow(struct custom_kinds *k, struct store *store, const char *group,
			  const char *version, const char *resource);

/* The same by apiVersion and kind of an object: "example.com/v1" and "Widget". */
struct custom *custom_kinds_named(struct custom_kinds *k, struct store *store,
				  const char *api_version, const char *kind);

/*
 * The same without the schema (CUSTOM_HEAD): enough to find the kind's objects and to select them
 * by metadata, for a fraction of the cost.
 */
struct custom *custom_kinds_head(struct custom_kinds *k, struct store *store, const char *group,
				 const char *version, const char *resource);

/*
 * All served versions of all established definitions as CUSTOM_HEAD, ordered by the names of the
 * definitions. Results are kept between calls; only changed definitions are read.
 */
struct custom_heads {
	struct custom **items;
	const struct schema **schemas; /* Schemas of the items. */
	size_t count;
};
void custom_heads_open(struct custom_kinds *k, struct store *store, struct custom_heads *ret);
void custom_heads_close(struct custom_heads *h);
/* The schema of a head in the current definition, as JSON; null if it has none. */
struct value custom_head_schema(struct arena *a, struct store *store, const struct custom *head);
/* A number that differs after every change of a definition. */
uint64_t custom_kinds_state(struct store *store);

#endif
