/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Conversion of objects between JSON, trees and protobuf, driven by the schema tables.
 *
 *   client JSON --codec_json_read--> tree --codec_protobuf_write--> stored bytes
 *                                     ^                                 |  |
 *      (update, patch, defaults)      '-------codec_protobuf_read-------'  |
 *   JSON of a GET, LIST, WATCH <-------------codec_transcode---------------'
 *
 * Built-in kinds are stored as in Kubernetes: "k8s\0" and an Unknown envelope. The stored
 * resourceVersion is empty; encoders insert the revision. All functions are pure and thread-safe;
 * trees belong to their arena.
 */
#ifndef API_MACHINERY_CODEC_CODEC_H
#define API_MACHINERY_CODEC_CODEC_H

#include "api/machinery/schema.h"
#include "api/machinery/value.h"

/* Unknown and duplicate fields found while decoding: `unknown field "spec.foo"`, in document order,
 * at most LIMIT_STRICT_ERRORS. */
struct codec_problems {
	char **items; /* Allocated in the arena of the decoder. */
	size_t count;
};
/* Ignores duplicates, and everything above the limit. Does not copy the text. */
void codec_problems_add(struct arena *a, struct codec_problems *list, char *text);
/* "strict decoding error: a, b" for fieldValidation=Strict; NULL if there are no problems. */
struct err *codec_problems_error(const struct codec_problems *p) MUST_CHECK;

/*
 * Decodes JSON to a canonical tree of type t. Drops unknown fields and adds them to *problems,
 * unless that is NULL. kind and apiVersion are kept as the first members. Errors are
 * ERR_BAD_REQUEST with the message of Go's decoder: a syntax error, or "json: cannot unmarshal
 * ...".
 */
struct err *codec_json_read(struct arena *a, struct type t, struct bytes json,
			    struct codec_problems *problems, struct value *ret) MUST_CHECK;
/* Converts any tree to canonical form, in place: the second half of codec_json_read(), for results
 * of patches. Idempotent. */
struct err *codec_normalize(struct arena *a, struct type t, struct value *v,
			    struct codec_problems *problems) MUST_CHECK;
/* Like codec_normalize(), but keeps null fields. For apply configurations, where null is a value
 * that the applier owns. */
struct err *codec_normalize_applied(struct arena *a, struct type t, struct value *v) MUST_CHECK;

/*
 * Converts a canonical tree to the tree of its JSON form, in place: with kind and apiVersion, zero
 * values that are always written, base64, and quantities and times as strings. Patches are applied
 * to this form; codec_normalize() converts back.
 */
struct err *codec_json_form(struct arena *a, struct type t, struct value *v) MUST_CHECK;

struct codec_json_options {
	uint64_t revision; /* Written as metadata.resourceVersion; 0: keep that of the object. */
	bool no_type_meta; /* For items of lists of built-in kinds. */
	/* Write empty lists and maps as null, as after a round trip through protobuf. */
	bool read_back;
	const char *api_version; /* NULL: that of the type. */
	const char *kind;
};
/* Appends a canonical tree as JSON. May sort maps in place. options may be NULL. */
void codec_json_write(struct type t, struct value *v, const struct codec_json_options *o,
		      struct buf *out);

/* Writes a canonical tree as protobuf, without or with the storage envelope. api_version NULL: that
 * of the type. */
void codec_protobuf_write(struct type t, struct value *v, struct buf *out);
void codec_storage_write(struct type t, const char *api_version, struct value *v, struct buf *out);
/* Like codec_storage_write(), but returns a blob with one reference. */
struct blob *codec_storage_blob(struct type t, const char *api_version, struct value *v);

struct codec_envelope {
	struct bytes api_version;
	struct bytes kind;
	struct bytes raw;
	struct bytes content_type;
};
/* Splits "k8s\0" and the Unknown envelope into its parts, which are borrowed. ERR_BAD_REQUEST if it
 * is invalid. */
struct err *codec_envelope_open(struct bytes b, struct codec_envelope *ret) MUST_CHECK;
bool codec_is_envelope(struct bytes b);
/* Only the message inside an envelope, for hot paths; empty if the envelope is invalid. */
struct bytes codec_envelope_message(struct bytes b);

/* Decodes the protobuf of a message (without envelope) to a canonical tree that borrows its strings
 * from b. `trusted`: skip the validation of UTF-8 and raw JSON, for bytes that we encoded. */
struct err *codec_protobuf_read(struct arena *a, struct type t, struct bytes b, bool trusted,
				struct value *ret) MUST_CHECK;
/* The same for the body of a request: not trusted, and limited by value_check_count. */
struct err *codec_protobuf_read_request(struct arena *a, struct type t, struct bytes b,
					struct value *ret) MUST_CHECK;
/* The same for an apply configuration. The tree keeps the zero values that the message has, so it is
 * not canonical. An unknown field is an error. */
struct err *codec_protobuf_read_applied(struct arena *a, struct type t, struct bytes b,
					struct value *ret) MUST_CHECK;
/* Decodes stored bytes (an envelope, or JSON for custom resources). *ret_type is the type named in
 * them. */
struct err *codec_storage_read(struct arena *a, struct bytes b, struct type *ret_type,
			       struct value *ret) MUST_CHECK;

/* Appends the protobuf of a message as JSON without building a tree; every read uses this. On error
 * (ERR_CORRUPT) nothing is appended. */
struct err *codec_transcode(struct type t, struct bytes b, const struct codec_json_options *o,
			    struct buf *out) MUST_CHECK;

/* Appends a copy of the message (without envelope, as `b`) with metadata.resourceVersion set to the
 * revision. Types without ObjectMeta in field 1 are copied unchanged. */
struct err *codec_protobuf_splice(struct type t, struct bytes b, uint64_t revision,
				  struct buf *out) MUST_CHECK;
/* Appends a storage envelope that contains the raw message. */
void codec_envelope_write(const char *api_version, const char *kind, struct bytes raw,
			  struct buf *out);

#endif
