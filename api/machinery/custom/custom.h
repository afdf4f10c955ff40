/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Custom resources: compiles one version of a CustomResourceDefinition to schema tables with the
 * layout of the built-in ones, and implements pruning, defaulting, validation and table cells for
 * its objects.
 *
 *   definition (a tree) --custom_new--> struct custom { schema tables, structural schema, columns }
 *
 * A struct custom is immutable and shared between threads by reference count. The functions of
 * codec.h, defaults.h, table.h and selector.h call the ones below for types whose schema has
 * `custom` set, so their callers need not distinguish the two.
 */
#ifndef API_MACHINERY_CUSTOM_CUSTOM_H
#define API_MACHINERY_CUSTOM_CUSTOM_H

#include "api/machinery/codec/codec.h"
#include "api/machinery/custom/structural.h"
#include "api/machinery/openapi/discovery.h"
#include "api/machinery/status.h"

struct json_path;
struct custom_column {
	const struct json_path *path; /* NULL: the path is invalid, and the cell stays empty. */
	const char *type, *description;
};

struct custom_stored {
	const char *version;
	const struct structural *root; /* Only for pruning and defaults. NULL: no schema. */
};

struct custom {
	struct schema schema; /* messages[0] is the kind, kinds[0] the resource. */
	uint32_t refs;
	struct arena arena;
	struct structural_set set;
	const struct structural *root; /* NULL: no schema; all fields are preserved. */
	struct custom_column *columns; /* Parallel to those of the schema, without "Name". */
	const char *api_version;       /* "example.com/v1" */
	const char *storage_version;   /* "v1": the version of stored objects. */
	/* Other versions in which objects may be stored and whose schema differs. None with a
	 * conversion webhook. */
	const struct custom_stored *stored;
	size_t stored_count;
	/* Conversion webhook; null: versions differ in name and schema only. */
	struct value webhook;
	const char *list_kind;
	const char *warning; /* Warning for each request if the version is deprecated; or NULL. */
	const char *const *selectable; /* "spec.colour"; terminated by NULL. */
	int64_t revision;              /* Revision of the definition. */
	uint64_t look;                 /* Changes when objects may be presented differently. */
	/* The definition is being deleted: no objects may be created. */
	bool terminating;
	bool is_served; /* False: only for conversions of managedFields, never for requests. */
	/* Only with CUSTOM_HEAD. Changes when the kind's OpenAPI document changes. */
	char published[DOCUMENT_HASH_SIZE];
};

/* Compiles a version of a definition. definition: a canonical tree of CustomResourceDefinition, not
 * referenced afterwards. Uses the accepted names. ERR_NOT_FOUND: the version is not defined, or
 * with CUSTOM_HEAD not served. */
enum custom_part {
	CUSTOM_WHOLE, /* For requests. */
	CUSTOM_HEAD,  /* Without the schema: for discovery and for metadata. */
};
struct err *custom_new(const struct value *definition, const char *version, int64_t revision,
		       enum custom_part part, struct custom **ret) MUST_CHECK;
/* Reads a stored definition without the schemas of its versions (custom_definition.c), which is
 * sufficient for CUSTOM_HEAD. Appends a hash of each schema to ret_hashes, unless that is NULL. */
struct err *custom_definition_read(struct arena *a, struct bytes stored, struct value *ret,
				   struct buf *ret_hashes) MUST_CHECK;
/* The schema of a version as JSON; null if it has none. */
struct value custom_definition_schema(struct arena *a, const struct value *definition,
				      const char *version);
/* A type for custom objects whose definition is not available. */
extern const struct custom custom_any;
struct custom *custom_ref(struct custom *c);
void custom_unref(struct custom *c); /* Accepts NULL. Thread-safe. */

static inline bool type_is_custom(struct type t)
{
	return t.schema->custom != NULL && t.message == t.schema->messages;
}

/* ---- called by other files of api/machinery for custom types ---- */

/* codec_normalize: converts numbers, normalizes metadata, prunes, and sorts members by name. */
struct err *custom_normalize(struct arena *a, const struct custom *c, struct value *v,
			     struct codec_problems *problems) MUST_CHECK;
/* codec_normalize_applied. */
struct err *custom_normalize_applied(struct arena *a, const struct custom *c,
				     struct value *v) MUST_CHECK;
/* Whether there is a null that the schema does not allow, after defaulting. */
bool custom_has_wrong_null(const struct structural *s, const struct value *v);
/*
 * Converts a stored object to this version: applies the defaults of the version in which it is
 * stored, and removes fields that either version lacks. The schema may have changed since the
 * object was written; invalid parts are removed and never an error. Text with the prefix
 * CUSTOM_CONVERTED comes from a conversion webhook and gets no defaults.
 */
#define CUSTOM_CONVERTED ' '
struct err *custom_read_stored(struct arena *a, const struct custom *c, struct bytes json,
			       struct value *ret) MUST_CHECK;
/* Removes fields that the storage version lacks. For objects that will be stored. */
void custom_prune_for_store(struct arena *a, const struct custom *c, struct value *v);
/* defaults_apply. */
void custom_default(struct arena *a, const struct custom *c, struct value *v);
/* codec_json_write: sorted by name, like Go's unstructured objects. */
void custom_write(const struct custom *c, struct value *v, const struct codec_json_options *o,
		  struct buf *out);
/* openapi_schemas: the schema of the kind in OpenAPI 2 or 3, without its name. schema: from
 * custom_definition_schema(). */
void custom_publish(const struct custom *c, const struct value *schema, int version,
		    struct buf *out);
void custom_publish_list(const struct custom *c, int version, struct buf *out);
/* Writes the cell of a column. `v` is what its path has found, or NULL. */
void custom_cell(const struct custom_column *col, const struct value *v, int64_t now_s,
		 struct buf *out);

/* Position of custom groups in discovery (option group_version `order`). */
#define CUSTOM_ORDER (UINT16_MAX - 1)
/* Sorts versions: v2 > v1 > v2beta1 > v1beta2 > v1alpha1; others are 0. */
uint16_t custom_version_priority(const char *version);
/* Appends the key of a JSON member, after a comma unless it is the first. */
void custom_write_key(struct buf *out, struct bytes key, bool *first);

/* ---- validation ---- */

/* Validates a value against a schema. old: the previous value, or NULL. Errors in unchanged values
 * are ignored (ratcheting). path "" is the root. */
void custom_check_value(const struct structural *s, const char *path, const struct value *v,
			const struct value *old, struct field_errors *errors);
/* Whether the schema declares every member of the value. */
bool custom_is_pruned(struct arena *a, const struct structural *s, const struct value *v);
/* Reports duplicate items of sets and maps. */
void custom_check_lists(const struct structural *s, const char *path, const struct value *v,
			struct field_errors *errors);
/* "date-time" and others. (formats.c) */
bool custom_format_known(const char *format);
bool custom_format_matches(const char *format, struct bytes text);

#endif
