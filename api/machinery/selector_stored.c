/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: selectors against stored bytes. LIST and WATCH match every object that they read, so
 * requirements are matched against the protobuf itself: labels are field 11 of the metadata, which is
 * field 1, and other fields have a path of field numbers (selector_fields.c). Only lists, numbers
 * and objects that are stored as JSON need the object as a tree.
 */
#include "api/machinery/codec/wire_scan.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/metadata.h"
#include "api/machinery/selector_impl.h"
#include "proto/out/k8s_numbers.h"

/* The text of a field at a path of field_wire_path. */
static struct bytes read_path(struct bytes message, struct bytes path)
{
	size_t last = path.len - 2;
	struct wire_field f = { 0 };
	struct wire w;

	for (size_t i = 0; i < last; i++)
		message = wire_first_payload(message, path.data[i]);
	if (path.data[last + 1] == WIRE_BYTES)
		return wire_first_payload(message, path.data[last]);
	w = wire_open(message);
	while (wire_next(&w, &f))
		if (f.number == path.data[last] && f.type == WIRE_VARINT)
			return f.varint != 0 ? BYTES("true", 4) : BYTES("false", 5);
	return BYTES("false", 5);
}

bool selector_path_is_malformed(struct bytes message, struct bytes numbers)
{
	if (message.len == 0)
		return true; /* Every object has metadata. */
	for (size_t i = 0; i < numbers.len; i++) {
		struct wire w = wire_open(message);
		struct wire_field f = { 0 };

		do {
			if (!wire_next(&w, &f))
				return wire_bad(&w);
			if (f.number == 0)
				return true;
		} while (f.number != numbers.data[i]);
		message = f.payload;
	}
	return false;
}

enum match { MATCH_NO, MATCH_YES, MATCH_NEEDS_TREE, MATCH_MALFORMED };

/* The result for a requirement that fails on a field which was not found. */
static enum match judge_absence(struct bytes message, struct bytes numbers)
{
	return selector_path_is_malformed(message, numbers) ? MATCH_MALFORMED : MATCH_NO;
}

#define LABEL_SCANS_MAX      32
#define SMALL_METADATA_BYTES 8192

static enum match match_message(const struct selector *sel, struct bytes message)
{
	struct bytes meta = wire_first_payload(message, NUMBER_OF_METADATA);
	enum match result = MATCH_YES;
	size_t scans = 0;

	for (const struct requirement *r = sel->labels; r != NULL; r = r->next) {
		struct bytes value;
		bool found = metadata_find_label(meta, BYTES_STR(r->key), &value);

		if (!selector_requirement_holds(r, found ? &value : NULL))
			return found ? MATCH_NO : judge_absence(message, BYTES("\1\0", 2));
		/* Each search passes all labels, while a tree has an index of them. */
		if (++scans == LABEL_SCANS_MAX && meta.len > SMALL_METADATA_BYTES)
			return MATCH_NEEDS_TREE;
	}
	for (const struct requirement *r = sel->fields; r != NULL; r = r->next) {
		struct bytes value;

		if (r->path.len == 0) {
			result = MATCH_NEEDS_TREE;
			continue;
		}
		value = read_path(message, r->path);
		if (selector_requirement_holds(r, &value))
			continue;
		if (value.len > 0 && !bytes_eq_str(value, "false"))
			return MATCH_NO;
		return judge_absence(message, BYTES(r->path.data, r->path.len - 1));
	}
	return result;
}

static enum match match_stored(const struct selector *sel, const struct schema *s,
			       const struct schema_kind *k, struct bytes stored,
			       struct arena *scratch)
{
	struct value object;
	struct type t;
	struct err *e;

	if (sel == NULL)
		return MATCH_YES;
	if (sel->nothing)
		return MATCH_NO;
	if (codec_is_envelope(stored)) {
		const enum match result = match_message(sel, codec_envelope_message(stored));

		if (result != MATCH_NEEDS_TREE)
			return result;
		e = codec_storage_read(scratch, stored, &t, &object);
	} else if (s->custom != NULL) {
		e = custom_read_stored(scratch, s->custom, stored, &object);
	} else {
		e = codec_json_read(scratch, kind_type(s, k), stored, NULL, &object);
	}
	if (e != NULL) {
		err_free(e);
		return MATCH_MALFORMED;
	}
	return selector_match_value(sel, &object) ? MATCH_YES : MATCH_NO;
}

bool selector_match_stored(const struct selector *sel, const struct schema *s,
			   const struct schema_kind *k, struct bytes stored, struct arena *scratch)
{
	return match_stored(sel, s, k, stored, scratch) == MATCH_YES;
}

/* A key ends with the name of its object. */
static bool excludes_key(const struct selector *sel, struct bytes key)
{
	const uint8_t *slash = memrchr(key.data, '/', key.len);
	const size_t at = slash == NULL ? 0 : (size_t)(slash + 1 - key.data);
	const struct bytes name = BYTES(key.data + at, key.len - at);

	for (const struct requirement *r = sel->fields; r != NULL; r = r->next)
		if (strcmp(r->key, "metadata.name") == 0 && !selector_requirement_holds(r, &name))
			return true;
	return false;
}

struct err *selector_test_stored(const struct selector *sel, const struct schema *s,
				 const struct schema_kind *k, struct bytes key, struct bytes stored,
				 struct arena *scratch, bool *matches)
{
	const enum match result = match_stored(sel, s, k, stored, scratch);

	if (result == MATCH_MALFORMED && !excludes_key(sel, key))
		return err_new(ERR_INTERNAL, "cannot decode %.*s", BYTES_ARGS(key));
	*matches = result == MATCH_YES;
	return NULL;
}

/* ---- the value by which an index finds a selector ---- */

static struct bytes read_field(struct bytes stored, struct bytes path)
{
	if (!codec_is_envelope(stored))
		return BYTES(NULL, 0);
	return read_path(codec_envelope_message(stored), path);
}

static struct bytes read_label(struct bytes stored, struct bytes key)
{
	struct bytes value;

	if (!codec_is_envelope(stored))
		return BYTES(NULL, 0);
	if (!metadata_find_label(
		    wire_first_payload(codec_envelope_message(stored), NUMBER_OF_METADATA), key,
		    &value))
		return BYTES("", 0);
	return value;
}

static bool is_single(const struct requirement *r)
{
	return (r->op == OP_EQUALS || r->op == OP_IN) && r->value_count == 1;
}

/* A field that many objects share, such as their phase. */
static bool is_common(const struct requirement *r)
{
	return strcmp(r->key, "metadata.namespace") == 0 || strcmp(r->key, "status.phase") == 0 ||
	       r->path.data[r->path.len - 1] == WIRE_VARINT;
}

static bool find_field_key(const struct selector *sel, bool common, struct selector_key *ret)
{
	for (const struct requirement *r = sel->fields; r != NULL; r = r->next) {
		if (!is_single(r) || r->path.len == 0 || is_common(r) != common)
			continue;
		*ret = (struct selector_key){ read_field, r->path, BYTES_STR(r->values[0]) };
		return true;
	}
	return false;
}

struct selector_key selector_label_key(struct bytes name, struct bytes value)
{
	return (struct selector_key){ read_label, name, value };
}

size_t selector_label_keys(const struct selector *sel, struct selector_key *ret, size_t max)
{
	size_t n = 0;

	for (const struct requirement *r = sel == NULL ? NULL : sel->labels; r != NULL && n < max;
	     r = r->next)
		if (is_single(r))
			ret[n++] = selector_label_key(BYTES_STR(r->key), BYTES_STR(r->values[0]));
	return n;
}

bool selector_key(const struct selector *sel, struct selector_key *ret)
{
	if (sel == NULL || sel->nothing)
		return false;
	return find_field_key(sel, false, ret) || selector_label_keys(sel, ret, 1) > 0 ||
	       find_field_key(sel, true, ret);
}
