/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JSON Patch (RFC 6902), JSON Merge Patch (RFC 7386) and strategic merge patch. Pure functions on
 * trees, in place. The document has its JSON form (codec_json_form), as clients see it; the result
 * need not be canonical (codec_normalize). On error the document is partly changed and must be
 * discarded.
 */
#ifndef API_MACHINERY_PATCH_PATCH_H
#define API_MACHINERY_PATCH_PATCH_H

#include "api/machinery/codec/codec.h"

/*
 * Applies the operations in order. BAD_REQUEST for an invalid patch; INVALID (422) with Kubernetes'
 * message if an operation fails (a failed test, a missing path); TOO_LARGE for more than
 * LIMIT_PATCH_OPERATIONS operations.
 */
struct err *json_patch_apply(struct arena *a, struct value *doc, struct bytes patch) MUST_CHECK;
struct err *merge_patch_apply(struct arena *a, struct value *doc, struct bytes patch) MUST_CHECK;
/*
 * Uses the merge keys and strategies of type t, and the directives $patch, $setElementOrder/...,
 * $deleteFromPrimitiveList/... and $retainKeys. TOO_LARGE: a merged list has more than
 * LIMIT_PATCH_LIST_ITEMS items, or merging exceeds LIMIT_PATCH_BYTES or LIMIT_PATCH_STEPS.
 */
struct err *strategic_patch_apply(struct arena *a, struct type t, struct value *doc,
				  struct bytes patch) MUST_CHECK;

/*
 * A merge patch or strategic one of only the status of a built-in object, which is canonical, as is
 * the result. False: it is another patch, or has errors or problems. (patch_status.c)
 */
bool patch_status(struct arena *a, struct type t, const struct value *object, struct bytes text,
		  bool strategic, struct value *ret);

/* The three forms with parsed patches. The document references parts of the patch afterwards. */
struct err *patch_json(struct arena *a, struct value *doc, const struct value *patch) MUST_CHECK;
void patch_merge(struct arena *a, struct value *doc, const struct value *patch);
struct err *patch_strategic(struct arena *a, struct type t, struct value *doc,
			    const struct value *patch) MUST_CHECK;

/*
 * Merges an ApplyConfiguration of a MutatingAdmissionPolicy into a canonical object, like
 * server-side apply but without ownership. patch: a tree of its JSON, which is modified.
 * (apply_configuration.c)
 */
struct err *patch_apply_configuration(struct arena *a, struct type t, struct value *object,
				      struct value *patch) MUST_CHECK;

/* Reports duplicate members and, for a JSON Patch (operations), unknown ones. (patch_strict.c) */
void patch_problems(struct arena *a, const struct value *patch, bool operations,
		    struct codec_problems *problems);

/* A part of a JSON pointer, still escaped; NULL if there is none. */
struct value *patch_step_into(struct arena *a, struct value *v, struct bytes part);

/* Sorts the members of a patched document as Kubernetes prints them in error messages.
 * (patch_order.c) */
void patch_order_merged(struct value *doc, const struct value *patch);
void patch_order_operations(struct arena *a, struct value *doc, const struct value *patch);

#endif
