/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces the server for a step: stored objects by key, warnings, a random number generator.
 * strategy_world.c defines the functions of request.h and admission.h that access a server.
 */
#ifndef TESTS_UNIT_API_SERVER_STRATEGY_WORLD_H
#define TESTS_UNIT_API_SERVER_STRATEGY_WORLD_H

#include "api/server/admission.h"

/* Stores an object (YAML) under a key below /registry/. The text must outlive the test. gvk: NULL:
 * only the key is stored. */
void world_put(const char *key, const char *gvk, const char *yaml);
void world_clear(void);
/* Returns the warnings of a request, separated by " | ". */
const char *world_warnings(struct arena *a, const struct api_request *r);
/* Returns the transaction of a request, such as "absent K | mod K 3 | put K | delete K", with keys
 * below /registry/. */
const char *world_commit(struct arena *a, const struct api_request *r);

#endif
