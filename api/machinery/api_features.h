/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parts of the API that a site turns off: versions of API groups (kube-apiserver's --runtime-config) and feature
 * gates (--feature-gates). One thread changes them, any may read.
 */
#ifndef API_MACHINERY_API_FEATURES_H
#define API_MACHINERY_API_FEATURES_H

#include <stdint.h>

#include "base/err.h"

/*
 * "autoscaling/v1", or "api/all", "api/ga", "api/beta", "api/alpha". BAD_REQUEST: there is no such version, or it
 * cannot be turned off. With `apply` false it is only checked.
 */
struct err *api_version_set(const char *name, bool on, bool apply) MUST_CHECK;
/* Clients get 404 there. The cluster's own components are not affected. */
bool api_version_is_off(const char *group, const char *version);
/* Changes when a version is set. */
uint64_t api_versions_state(void);

/* BAD_REQUEST: the gate is unknown, its feature does not exist yet, or it can no longer be turned off. */
struct err *feature_gate_set(const char *name, bool on, bool apply) MUST_CHECK;
bool feature_gate_any_off(void); /* A gate was turned off. */
bool feature_gate_is_off(const char *name);
/* The i-th name, for suggestions; NULL behind the last. Names may be repeated. */
const char *feature_gate_name(size_t i);

#endif
