/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cases of validation: an object in YAML passes through defaults, strategy and all rules of a
 * write. The expected result is the message of the Status, "" if the write succeeds.
 */
#ifndef TESTS_UNIT_API_SERVER_STRATEGY_CASE_H
#define TESTS_UNIT_API_SERVER_STRATEGY_CASE_H

#include "api/server/request.h"

struct strategy_case {
	const char *gvk;    /* "apps/v1 Deployment" */
	const char *old;    /* YAML of the stored object; NULL: a create. */
	const char *object; /* YAML. metadata defaults to name a, namespace d. */
	const char *want; /* Without `Kind "a" is invalid: `. Several errors are enclosed in []. */
	const char *subresource; /* NULL: "" */
};
void strategy_check(const struct strategy_case *c);
#define STRATEGY_CHECK_ALL(cases)                                                                  \
	do {                                                                                       \
		for (size_t i_ = 0; i_ < ARRAY_SIZE(cases); i_++)                                  \
			strategy_check(&(cases)[i_]);                                              \
	} while (0)

/* Returns a request with the objects of the case after defaults and preparation, for later
 * steps. */
void strategy_begin(struct api_request *r, const struct strategy_case *c, struct arena *a);
/* Returns the JSON of the object after defaults and preparation, or of the part at a dotted path
 * ("": all). In the arena. */
const char *strategy_prepared(struct arena *a, const struct strategy_case *c, const char *path);

#endif
