/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of a FlowSchema: which requests it matches, and their flows. Pure. */
#ifndef API_SERVER_FAIRNESS_RULES_H
#define API_SERVER_FAIRNESS_RULES_H

#include "api/server/request.h"

struct fairness_rules {
	struct fairness_rule *items;
	size_t count;
	enum { FLOWS_ONE, FLOWS_BY_USER, FLOWS_BY_NAMESPACE } flows;
};

/* Copies what it needs of `spec` into the arena. */
struct fairness_rules fairness_rules_read(struct arena *a, const struct value *spec);
bool fairness_rules_match(const struct fairness_rules *rules, const struct user *u,
			  const struct attributes *at);
/* What tells the flow of a request from the others of its schema. Borrowed from `u` or `at`. */
const char *fairness_distinguisher(const struct fairness_rules *rules, const struct user *u,
				   const struct attributes *at);

#endif
