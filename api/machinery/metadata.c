/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads ObjectMeta field by field, because this runs for every change of every object in the
 * caches of the controllers and for every object of a filtered list.
 *
 * Fields are encoded in the order of their numbers, so a search can end early.
 */
#include "api/machinery/metadata.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/timestamp.h"
#include "proto/out/k8s_numbers.h"

static struct err corrupt = ERR_STATIC(ERR_CORRUPT, "malformed object");

static void clear_metadata(struct metadata *m)
{
	memset(m, 0, offsetof(struct metadata, owners));
}

static bool parse_revision(struct bytes text, int64_t *ret)
{
	int64_t n = 0;

	if (text.len > 18)
		return false;
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] < '0' || text.data[i] > '9')
			return false;
		n = n * 10 + (text.data[i] - '0');
	}
	*ret = n;
	return true;
}

static void note_finalizer(struct metadata *m, struct bytes name)
{
	m->has_finalizers = true;
	m->orphan = m->orphan || bytes_eq_str(name, FINALIZER_ORPHAN);
	m->foreground = m->foreground || bytes_eq_str(name, FINALIZER_FOREGROUND);
}

static void note_annotation(struct metadata *m, struct bytes key, struct bytes value)
{
	if (bytes_eq_str(key, INITIAL_EVENTS_END))
		m->initial_events_end = bytes_eq_str(value, "true");
}

/* ---- protobuf ---- */

static int64_t read_seconds(struct bytes time)
{
	struct wire w = wire_open(time);
	struct wire_field f;

	while (wire_next(&w, &f)) {
		if (f.number == NUMBER_OF(Time, seconds) && f.type == WIRE_VARINT)
			return (int64_t)f.varint;
	}
	return 0;
}

/* metav1.OwnerReference. */
static struct metadata_owner read_owner(struct bytes message)
{
	struct metadata_owner owner = { 0 };
	struct wire w = wire_open(message);
	struct wire_field f = { 0 };

	while (wire_next(&w, &f)) {
		switch (f.number) {
		case NUMBER_OF(OwnerReference, kind):
			owner.kind = f.payload;
			break;
		case NUMBER_OF(OwnerReference, name):
			owner.name = f.payload;
			break;
		case NUMBER_OF(OwnerReference, uid):
			owner.uid = f.payload;
			break;
		case NUMBER_OF(OwnerReference, apiVersion):
			owner.api_version = f.payload;
			break;
		case NUMBER_OF(OwnerReference, controller):
			owner.controller = f.varint != 0;
			break;
		case NUMBER_OF(OwnerReference, blockOwnerDeletion):
			owner.block_deletion = f.varint != 0;
			break;
		default:
			break;
		}
	}
	return owner;
}

static struct err *read_bytes_field(struct metadata *m, const struct wire_field *f)
{
	switch (f->number) {
	case NUMBER_OF(ObjectMeta, name):
		m->name = f->payload;
		break;
	case NUMBER_OF(ObjectMeta, namespace):
		m->ns = f->payload;
		break;
	case NUMBER_OF(ObjectMeta, uid):
		m->uid = f->payload;
		break;
	case NUMBER_OF(ObjectMeta, resourceVersion):
		return parse_revision(f->payload, &m->revision) ? NULL : &corrupt;
	case NUMBER_OF(ObjectMeta, creationTimestamp):
		m->created_s = read_seconds(f->payload);
		break;
	case NUMBER_OF(ObjectMeta, deletionTimestamp):
		m->deleted_s = read_seconds(f->payload);
		m->deleting = true;
		break;
	case NUMBER_OF(ObjectMeta, annotations):
		note_annotation(m, wire_payload(f->payload, NUMBER_OF_KEY),
				wire_payload(f->payload, NUMBER_OF_VALUE));
		break;
	case NUMBER_OF(ObjectMeta, ownerReferences):
		if (m->owner_count < METADATA_OWNERS_MAX)
			m->owners[m->owner_count++] = read_owner(f->payload);
		break;
	case NUMBER_OF(ObjectMeta, finalizers):
		note_finalizer(m, f->payload);
		break;
	default:
		break;
	}
	return NULL;
}

struct err *metadata_read_message(struct bytes meta, struct metadata *ret)
{
	struct wire w = wire_open(meta);
	struct wire_field f = { 0 };

	clear_metadata(ret);
	while (wire_next(&w, &f)) {
		if (f.type == WIRE_BYTES)
			TRY(read_bytes_field(ret, &f));
		else if (f.number == NUMBER_OF(ObjectMeta, generation))
			ret->generation = (int64_t)f.varint;
	}
	return wire_bad(&w) ? &corrupt : NULL;
}

static struct err *read_envelope(struct bytes object, struct metadata *ret)
{
	struct codec_envelope envelope;
	struct err *e = codec_envelope_open(object, &envelope);
	struct wire_field f = { 0 };
	struct wire w;

	if (e != NULL) {
		err_free(e);
		return &corrupt;
	}
	w = wire_open(envelope.raw);
	while (wire_next(&w, &f)) {
		if (f.number == NUMBER_OF_METADATA && f.type == WIRE_BYTES)
			TRY(metadata_read_message(f.payload, ret));
	}
	return wire_bad(&w) ? &corrupt : NULL;
}

bool metadata_find_label(struct bytes meta, struct bytes key, struct bytes *ret_value)
{
	struct wire w = wire_open(meta);
	struct wire_field f = { 0 };
	struct bytes value;

	while (wire_next(&w, &f) && f.number <= NUMBER_OF(ObjectMeta, labels)) {
		if (f.number != NUMBER_OF(ObjectMeta, labels) || f.type != WIRE_BYTES ||
		    !bytes_eq(wire_payload(f.payload, NUMBER_OF_KEY), key))
			continue;
		value = wire_payload(f.payload, NUMBER_OF_VALUE);
		*ret_value = value.data == NULL ? BYTES("", 0) : value;
		return true;
	}
	return false;
}

/* ---- JSON ---- */

static int64_t parse_seconds(const struct value *text)
{
	struct timestamp t = { 0 };

	if (value_empty(text))
		return 0;
	err_free(timestamp_parse(value_bytes(text), false, &t));
	return t.seconds;
}

static struct err *read_tree(struct value *meta, struct metadata *m)
{
	const struct value *owners = value_get(meta, "ownerReferences");
	const struct value *finalizers = value_get(meta, "finalizers");

	if (meta != NULL)
		json_numbers(meta);
	m->ns = value_get_bytes(meta, "namespace");
	m->name = value_get_bytes(meta, "name");
	m->uid = value_get_bytes(meta, "uid");
	m->generation = value_integer(value_get(meta, "generation"));
	m->created_s = parse_seconds(value_get(meta, "creationTimestamp"));
	m->deleted_s = parse_seconds(value_get(meta, "deletionTimestamp"));
	m->deleting = !value_empty(value_get(meta, "deletionTimestamp"));
	note_annotation(m, BYTES_STR(INITIAL_EVENTS_END),
			value_get_bytes(value_get(meta, "annotations"), INITIAL_EVENTS_END));
	VALUE_FOR(finalizer, finalizers)
		note_finalizer(m, value_bytes(finalizer));
	for (size_t i = 0; i < value_count(owners) && i < METADATA_OWNERS_MAX; i++) {
		const struct value *o = value_at(owners, i);

		m->owners[m->owner_count++] = (struct metadata_owner){
			.api_version = value_get_bytes(o, "apiVersion"),
			.kind = value_get_bytes(o, "kind"),
			.name = value_get_bytes(o, "name"),
			.uid = value_get_bytes(o, "uid"),
			.controller = value_true(value_get(o, "controller")),
			.block_deletion = value_true(value_get(o, "blockOwnerDeletion")),
		};
	}
	return parse_revision(value_get_bytes(meta, "resourceVersion"), &m->revision) ? NULL
										      : &corrupt;
}

struct err *metadata_read(struct arena *a, struct bytes object, struct metadata *ret)
{
	struct value tree;
	struct err *e;

	clear_metadata(ret);
	if (codec_is_envelope(object))
		return read_envelope(object, ret);
	e = json_parse(a, object, &tree);
	if (e != NULL) {
		err_free(e);
		return &corrupt;
	}
	return read_tree(value_get(&tree, "metadata"), ret);
}

/* ---- decoded objects ---- */

char *metadata_name(struct arena *a, const struct value *object)
{
	return value_cstr(a, value_path(object, "metadata.name"));
}

char *metadata_namespace(struct arena *a, const struct value *object)
{
	return value_cstr(a, value_path(object, "metadata.namespace"));
}

char *metadata_uid(struct arena *a, const struct value *object)
{
	return value_cstr(a, value_path(object, "metadata.uid"));
}

char *metadata_resource_version(struct arena *a, const struct value *object)
{
	return value_cstr(a, value_path(object, "metadata.resourceVersion"));
}

struct bytes metadata_name_bytes(const struct value *object)
{
	return value_bytes(value_path(object, "metadata.name"));
}

struct bytes metadata_namespace_bytes(const struct value *object)
{
	return value_bytes(value_path(object, "metadata.namespace"));
}

struct bytes metadata_uid_bytes(const struct value *object)
{
	return value_bytes(value_path(object, "metadata.uid"));
}

struct value *metadata_labels(const struct value *object)
{
	return value_path(object, "metadata.labels");
}

struct value *metadata_label(const struct value *object, const char *key)
{
	return value_get(metadata_labels(object), key);
}

struct value *metadata_annotations(const struct value *object)
{
	return value_path(object, "metadata.annotations");
}

struct value *metadata_annotation(const struct value *object, const char *key)
{
	return value_get(metadata_annotations(object), key);
}

int64_t metadata_generation(const struct value *object)
{
	return value_integer(value_path(object, "metadata.generation"));
}

bool metadata_is_deleting(const struct value *object)
{
	return value_path(object, "metadata.deletionTimestamp") != NULL;
}

bool metadata_has_finalizer(const struct value *object, const char *finalizer)
{
	return value_list_has(value_path(object, "metadata.finalizers"), BYTES_STR(finalizer));
}

const struct value *metadata_controller(const struct value *object)
{
	const struct value *owners = value_path(object, "metadata.ownerReferences");

	for (size_t i = 0; i < value_count(owners); i++) {
		if (value_true(value_get(value_at(owners, i), "controller")))
			return value_at(owners, i);
	}
	return NULL;
}
