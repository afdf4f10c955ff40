/* SPDX-License-Identifier: Apache-2.0 */
/* Field owners of a Scale: converts the entries of the parent that own its replicas to entries of
 * autoscaling/v1, and back (apimachinery managedfields.ScaleHandler). Pure functions. */
#ifndef API_MACHINERY_PATCH_MANAGED_SCALE_H
#define API_MACHINERY_PATCH_MANAGED_SCALE_H

#include "api/machinery/patch/managed_fields.h"

/* Where the parent has its replicas, such as "spec.replicas". */
struct replicas_paths {
	const char *own;
	struct value others; /* By apiVersion; "": it has no Scale. An absent version has `own`. */
};

/* Writes the managedFields of the Scale of `parent` to scale_meta (no member if there are none). t:
 * the type of the parent. */
void managed_scale_from(struct arena *a, struct type t, const struct replicas_paths *paths,
			const struct value *parent, struct value *scale_meta);
/*
 * After a write to the Scale: updates the managedFields of `parent` from those of scale_meta.
 * Managers that no longer own the replicas lose them; new ones own them in the version of the
 * parent. Entries of versions that no longer exist are dropped.
 */
void managed_scale_to(struct arena *a, struct type t, const struct replicas_paths *paths,
		      struct value *parent, const struct value *scale_meta);

#endif
