/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by tracking and applying: the identity of the writer, ignored fields, and changes of
 * ownership. Private to managed_fields. */
#ifndef API_MACHINERY_PATCH_MANAGED_RULES_H
#define API_MACHINERY_PATCH_MANAGED_RULES_H

#include "api/machinery/patch/apply.h"
#include "api/machinery/patch/managed_entries.h"
#include "api/machinery/patch/managed_fields.h"

/* The entry of the writer of an object of type t, without fields. */
struct managed_entry managed_writer(struct arena *a, struct type t,
				    const struct managed_update *update);

/* Removes fields that a write to this subresource ("" for the object itself) cannot change: the
 * status through the object, the spec through status. */
const struct field_set *managed_reset(struct arena *a, struct type t, const char *subresource,
				      const struct field_set *set);
/* Removes untracked fields: apiVersion, kind, metadata.name, ... */
const struct field_set *managed_strip(struct arena *a, const struct field_set *set);

/* Whether entries of this version are kept. A custom kind may have any. As in Kubernetes, a write
 * of an Event drops the entries of its other group. */
bool managed_knows_version(struct type t, struct bytes api_version);

/* The changes of one write. */
struct managed_change {
	struct arena *arena;
	struct type type;
	const char *subresource;
	const struct value *old; /* NULL: the object did not exist. */
	const struct value *object;
	struct managed_versions *versions;  /* Set after _open; NULL: convert by field names. */
	struct apply_difference difference; /* In the version of the type. */
	struct managed_other *others;       /* The same in the versions compared so far. */
};
void managed_change_open(struct managed_change *c, struct arena *a, struct type t,
			 const char *subresource, const struct value *old,
			 const struct value *object);
/* The difference in the version of an entry. Returns false if that version no longer exists; the
 * entry is then dropped. */
bool managed_change_for(struct managed_change *c, const struct managed_entry *e,
			struct apply_difference *ret);

/* For writes other than apply: moves the changed fields from all entries to that of the writer. */
void managed_note(struct managed_change *c, const struct managed_update *update,
		  struct managed_entries *entries);

#endif
