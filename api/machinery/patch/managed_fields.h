/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Field ownership: metadata.managedFields and server-side apply (KEP-555), with the rules of
 * structured-merge-diff and the list types, map keys and atomic marks of the schema. Pure functions
 * on canonical trees.
 */
#ifndef API_MACHINERY_PATCH_MANAGED_FIELDS_H
#define API_MACHINERY_PATCH_MANAGED_FIELDS_H

#include "api/machinery/codec/codec.h"

/*
 * Converts an object to another version of its kind, because managers own fields in the version
 * that they used. *ret_type: the type of *ret. ERR_NOT_FOUND: the version is gone, so fields
 * with equal names are treated as equal. Other errors have the same effect, but fail a pruning.
 */
struct managed_versions {
	struct err *(*show)(struct managed_versions *v, struct bytes api_version, struct type from,
			    const struct value *object, struct type *ret_type, struct value *ret);
};

struct managed_update {
	const char *manager;
	const char *operation; /* "Apply", "Update" */
	const char *subresource;
	const char *time; /* RFC 3339. An entry whose fields do not change keeps its time. */
	struct managed_versions *versions; /* NULL: convert by field names. */
};

/*
 * After any write other than apply: sets the managedFields of `object` to those of `old` (NULL on
 * create), moving the fields that differ to the entry of this manager. A client may clear the list
 * by sending one empty entry. Keeps at most 10 Update entries and merges older ones into
 * "ancient-changes". Not tracked: apiVersion, kind, metadata.name, namespace, uid and fields set by
 * the server.
 */
void managed_fields_track(struct arena *a, struct type t, const struct value *old,
			  struct value *object, const struct managed_update *update);

/*
 * Validates an apply configuration before it is normalized. An unknown field, a value of another
 * type, or a list item with missing or duplicate keys is an error 500, as in Kubernetes: "failed to
 * create typed patch object (ns/name; apps/v1, Kind=Deployment): .spec.x: field not declared in
 * schema". TOO_LARGE: a list is too long.
 */
struct err *managed_fields_check(struct arena *a, struct type t,
				 const struct value *applied) MUST_CHECK;

/*
 * Server-side apply of a canonical tree that managed_fields_check() accepted: merges `applied` into
 * `live` (NULL: create) and sets *ret to the result with its managedFields. Without `force`, a
 * field that another manager owns with another value is a CONFLICT: 409 with a cause for each
 * (reason FieldManagerConflict), "Apply failed with 1 conflict: conflict with ...".
 */
struct err *managed_fields_apply(struct arena *a, struct type t, const struct value *live,
				 const struct value *applied, const struct managed_update *update,
				 bool force, struct value *ret) MUST_CHECK;

/* Removes the times from managedFields, to compare two objects without them. */
void managed_fields_drop_times(struct arena *a, struct value *object);

#endif
