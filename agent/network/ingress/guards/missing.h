/* SPDX-License-Identifier: Apache-2.0 */
/* Ingresses that may have a guard and are not served, and the objects that would get their requests. Pure. */
#ifndef AGENT_NETWORK_INGRESS_GUARDS_MISSING_H
#define AGENT_NETWORK_INGRESS_GUARDS_MISSING_H

#include "agent/network/ingress/rows.h"

struct ingress_missing {
	struct arena *a;
	struct map hosts; /* "ns host" -> the row that is not served. */
};
void ingress_missing_deinit(struct ingress_missing *m);
void ingress_missing_add(struct ingress_missing *m, const struct ingress_row *row);
/* Returns an added row whose requests `row` could get; NULL = none. */
const struct ingress_row *ingress_missing_find(const struct ingress_missing *m,
					       const struct ingress_row *row);

/* The same for routes, whose wildcards cover any number of labels. left_out: from ingress_rows_served. */
void ingress_missing_add_for_routes(struct ingress_missing *m, const struct ingress_rows *all,
				    const struct ingress_row *const *left_out, size_t count);
const struct ingress_row *ingress_missing_find_for_route(const struct ingress_missing *m,
							 const char *ns, const char *host);

#endif
