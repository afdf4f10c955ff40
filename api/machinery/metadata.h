/* SPDX-License-Identifier: Apache-2.0 */
/* metav1.ObjectMeta: read from encoded objects without decoding them, and from trees. Pure. */
#ifndef API_MACHINERY_METADATA_H
#define API_MACHINERY_METADATA_H

#include "api/machinery/value.h"

/* Finalizers for the garbage collector, and the annotation of the bookmark that ends the initial
 * events of a watch. */
#define FINALIZER_ORPHAN     "orphan"
#define FINALIZER_FOREGROUND "foregroundDeletion"
#define INITIAL_EVENTS_END   "k8s.io/initial-events-end"
#define METADATA_OWNERS_MAX  64 /* Further owners are left out. */

/* ---- encoded objects ---- */

struct metadata_owner {
	struct bytes api_version, kind, name, uid;
	bool controller, block_deletion;
};

struct metadata {
	struct bytes ns, name, uid;
	int64_t revision; /* resourceVersion; 0 for none, as in stored objects. */
	int64_t generation;
	int64_t created_s, deleted_s; /* Unix time; 0 for none. */
	bool deleting;                /* deletionTimestamp is set. */
	bool has_finalizers, orphan, foreground;
	bool initial_events_end;
	uint32_t owner_count;
	struct metadata_owner owners[METADATA_OWNERS_MAX];
};

/*
 * Reads the metadata of an object that is protobuf in its envelope, or JSON (custom resources).
 * Texts are views of the object or in the arena. CORRUPT: the object is malformed; ret contains what
 * was read before the error.
 */
struct err *metadata_read(struct arena *a, struct bytes object, struct metadata *ret) MUST_CHECK;
/* The same for an encoded ObjectMeta. */
struct err *metadata_read_message(struct bytes meta, struct metadata *ret) MUST_CHECK;

/* Finds a label in an encoded ObjectMeta. The data of an empty value is not NULL. */
bool metadata_find_label(struct bytes meta, struct bytes key, struct bytes *ret_value);

/* ---- decoded objects ---- */

/* The argument is a whole object or a template, or NULL. What is absent reads as "", 0, false or NULL. */

/* Copies in the arena. */
char *metadata_name(struct arena *a, const struct value *object);
char *metadata_namespace(struct arena *a, const struct value *object);
char *metadata_uid(struct arena *a, const struct value *object);
char *metadata_resource_version(struct arena *a, const struct value *object);
/* Views of the object's own strings. */
struct bytes metadata_name_bytes(const struct value *object);
struct bytes metadata_namespace_bytes(const struct value *object);
struct bytes metadata_uid_bytes(const struct value *object);

/* Parts of the object, as from value_get(). */
struct value *metadata_labels(const struct value *object);
struct value *metadata_label(const struct value *object, const char *key);
struct value *metadata_annotations(const struct value *object);
struct value *metadata_annotation(const struct value *object, const char *key);

int64_t metadata_generation(const struct value *object);
bool metadata_is_deleting(const struct value *object); /* It has a deletionTimestamp. */
bool metadata_has_finalizer(const struct value *object, const char *finalizer);
/* The owner reference with "controller": true; NULL if there is none. */
const struct value *metadata_controller(const struct value *object);

#endif
