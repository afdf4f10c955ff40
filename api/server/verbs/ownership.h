/* SPDX-License-Identifier: Apache-2.0 */
/* Field management as the write path uses it (api/machinery/patch/managed_fields.h). */
#ifndef API_SERVER_VERBS_OWNERSHIP_H
#define API_SERVER_VERBS_OWNERSHIP_H

#include "api/server/verbs/verbs.h"

/*
 * Updates metadata.managedFields of r->object from r->old, after a create or update that is not an
 * apply. If conversion_is_first() recognizes the returned error, here and below, the step must be
 * repeated after a conversion.
 */
struct err *ownership_update(struct api_request *r) MUST_CHECK;
/* The same for a tree of another type, such as a Scale. old NULL: there was none. */
struct err *ownership_update_of(struct api_request *r, struct type t, const struct value *old,
				struct value *object) MUST_CHECK;
/* Server-side apply of `applied` to `live` (NULL: none), both of type t. */
struct err *ownership_apply(struct api_request *r, struct type t, const struct value *live,
			    const struct value *applied, struct value *ret) MUST_CHECK;
/* Are both objects equal except for resourceVersion and the times in managedFields? */
bool ownership_unchanged(struct api_request *r);
/*
 * A conversion loses details, such as the order of an autoscaler's metrics. So if an apply in such a
 * version changes nothing but managedFields, this returns the stored object with those. Else empty.
 */
struct bytes ownership_encode_alone(struct api_request *r);

/*
 * Removes identical owner references (handlers/rest.go, dedupOwnerReferences). References that only
 * have the same uid are left to validation.
 */
void ownership_drop_repeated_references(struct api_request *r, struct value *object);

#endif
