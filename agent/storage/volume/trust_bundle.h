/* SPDX-License-Identifier: Apache-2.0 */
/* The file of a clusterTrustBundle projection. Pure. */
#ifndef AGENT_STORAGE_VOLUME_TRUST_BUNDLE_H
#define AGENT_STORAGE_VOLUME_TRUST_BUNDLE_H

#include "api/machinery/value.h"

/*
 * The distinct certificates of those in the list `bundles` that the projection selects, as PEM in the
 * arena. NOT_FOUND: there is none, and the projection is not optional.
 */
struct err *trust_bundle_make(struct arena *a, const struct value *bundles,
			      const struct value *projection, struct bytes *ret) MUST_CHECK;

#endif
