/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The networks that the pods of a namespace may send from besides their own addresses: an annotation of
 * the Namespace, which the users of a namespace cannot change. Pure; one thread.
 */
#ifndef AGENT_NETWORK_POD_SOURCE_PREFIXES_H
#define AGENT_NETWORK_POD_SOURCE_PREFIXES_H

#include "api/machinery/value.h"
#include "base/ip.h"
#include "base/map.h"

/* "10.8.0.0/24,fd00:8::/64" */
#define SOURCE_PREFIXES_NOTE "tripod.io/allowed-source-prefixes"
#define SOURCE_PREFIXES_MAX  64 /* Networks of a namespace. */

/* Of one namespace; `list` has no overlaps. */
struct source_prefix_list {
	size_t count;
	bool seen;
	char *ns;
	struct cidr list[];
};

struct source_prefixes {
	struct map namespaces; /* name -> struct source_prefix_list; only those that allow any. */
};

/* Returns whether the networks of this namespace changed. *ret_invalid: the first part of the annotation
 * that is no network, or that exceeds the limit; empty = none. It points into the object. */
bool source_prefixes_put(struct source_prefixes *p, const struct value *ns,
			 struct bytes *ret_invalid);
bool source_prefixes_remove(struct source_prefixes *p, const char *ns);
/* Before and after a new list of all namespaces. sweep removes those that were not put since, and returns
 * whether there were any. */
void source_prefixes_mark(struct source_prefixes *p);
bool source_prefixes_sweep(struct source_prefixes *p);
/* NULL = none. */
const struct source_prefix_list *source_prefixes_get(const struct source_prefixes *p,
						     const char *ns);
void source_prefixes_deinit(struct source_prefixes *p);

#endif
