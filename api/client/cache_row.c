/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: creates the row of an object from its stored bytes, without decoding the object.
 *
 * Built-in kinds are stored as protobuf, of which only a few fields are read. Custom resources are
 * stored as JSON and parsed; there are fewer of them.
 *
 * First all fields are collected as views, then they are copied into one allocation together with
 * the row. After malformed bytes, the row contains what was read before them.
 */
#include "api/client/cache_row.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire_scan.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "proto/out/k8s_numbers.h"

/* Views of the fields. */
struct parts {
	struct metadata meta;
	struct bytes node, phase;
	int64_t ready_since_s;
	bool ready, unreachable;
};

static int64_t time_seconds(struct bytes b)
{
	struct wire w = wire_open(b);
	struct wire_field f;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(Time, seconds) && f.type == WIRE_VARINT)
			return (int64_t)f.varint;
	return 0;
}

static void read_condition(struct bytes b, struct parts *p)
{
	struct wire w = wire_open(b);
	struct wire_field f;
	struct bytes type = { 0 }, status = { 0 }, since = { 0 };

	while (wire_next(&w, &f)) {
		if (f.number == NUMBER_OF(PodCondition, type))
			type = f.payload;
		else if (f.number == NUMBER_OF(PodCondition, status))
			status = f.payload;
		else if (f.number == NUMBER_OF(PodCondition, lastTransitionTime))
			since = f.payload;
	}
	if (bytes_eq_str(type, NODE_UNREACHABLE))
		p->unreachable = bytes_eq_str(status, "True");
	if (!bytes_eq_str(type, "Ready"))
		return;
	p->ready = bytes_eq_str(status, "True");
	p->ready_since_s = time_seconds(since);
}

static void read_pod(struct bytes spec, struct bytes status, struct parts *p)
{
	struct wire w = wire_open(status);
	struct wire_field f;

	p->node = wire_first_payload(spec, NUMBER_OF(PodSpec, nodeName));
	while (wire_next(&w, &f)) {
		if (f.number == NUMBER_OF(PodStatus, phase))
			p->phase = f.payload;
		else if (f.number == NUMBER_OF(PodStatus, conditions))
			read_condition(f.payload, p);
	}
}

/* The conditions of a node have the same field numbers as those of a pod. */
static void read_node(struct bytes status, struct parts *p)
{
	struct wire w = wire_open(status);
	struct wire_field f;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(NodeStatus, conditions) && f.type == WIRE_BYTES)
			read_condition(f.payload, p);
}

static void read_phase(struct bytes status, const char *ready, struct parts *p)
{
	struct wire w = wire_open(status);
	struct wire_field f;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(PersistentVolumeStatus, phase))
			p->ready = bytes_eq_str(f.payload, ready);
}

static void read_envelope(const struct codec_envelope *e, struct parts *p)
{
	struct wire w = wire_open(e->raw);
	struct wire_field f;
	struct bytes part[4] = { 0 };

	while (wire_next(&w, &f))
		if (f.number < ARRAY_SIZE(part) && f.type == WIRE_BYTES)
			part[f.number] = f.payload;
	err_free(metadata_read_message(part[NUMBER_OF_METADATA], &p->meta));
	if (!bytes_eq_str(e->api_version, "v1"))
		return;
	if (bytes_eq_str(e->kind, "Pod"))
		read_pod(part[NUMBER_OF(Pod, spec)], part[NUMBER_OF(Pod, status)], p);
	else if (bytes_eq_str(e->kind, "Node"))
		read_node(part[NUMBER_OF(Node, status)], p);
	else if (bytes_eq_str(e->kind, "PersistentVolume"))
		read_phase(part[NUMBER_OF(PersistentVolume, status)], "Available", p);
	else if (bytes_eq_str(e->kind, "PersistentVolumeClaim"))
		read_phase(part[NUMBER_OF(PersistentVolumeClaim, status)], "Bound", p);
}

static enum pod_phase parse_phase(struct bytes text)
{
	static const char *const names[] = { "Pending", "Running", "Succeeded", "Failed",
					     "Unknown" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (bytes_eq_str(text, names[i]))
			return (enum pod_phase)i;
	return POD_PENDING;
}

static struct cache_row *make_row(const char *ns, const char *name, const struct parts *p)
{
	struct bytes ns_text = BYTES_STR(ns), name_text = BYTES_STR(name);
	size_t size = sizeof(struct cache_row) + p->meta.owner_count * sizeof(struct cache_owner);
	size_t text = ns_text.len + name_text.len + p->meta.uid.len + p->node.len + 4;
	struct cache_row *row;
	char *at;

	for (uint32_t i = 0; i < p->meta.owner_count; i++)
		text += p->meta.owners[i].api_version.len + p->meta.owners[i].kind.len +
			p->meta.owners[i].name.len + p->meta.owners[i].uid.len + 4;
	row = mem_zalloc(size + text);
	row->owners = (struct cache_owner *)(row + 1);
	row->owner_count = p->meta.owner_count;
	at = (char *)(row->owners + p->meta.owner_count);
	row->ns = bytes_put_text(&at, ns_text);
	row->name = bytes_put_text(&at, name_text);
	row->uid = bytes_put_text(&at, p->meta.uid);
	row->node = bytes_put_text(&at, p->node);
	for (uint32_t i = 0; i < p->meta.owner_count; i++) {
		struct cache_owner *o = &row->owners[i];

		o->row = row;
		list_init(&o->link);
		o->api_version = bytes_put_text(&at, p->meta.owners[i].api_version);
		o->kind = bytes_put_text(&at, p->meta.owners[i].kind);
		o->name = bytes_put_text(&at, p->meta.owners[i].name);
		o->uid = bytes_put_text(&at, p->meta.owners[i].uid);
		o->controller = p->meta.owners[i].controller;
		o->block_deletion = p->meta.owners[i].block_deletion;
		if (o->controller && row->controller == NULL)
			row->controller = o;
	}
	return row;
}

struct cache_row *cache_row_new(const char *ns, const char *name, struct bytes object,
				int64_t revision)
{
	struct parts p = { .ready = false };
	struct codec_envelope envelope;
	struct cache_row *row;
	struct arena arena;

	arena_init(&arena, 0);
	if (codec_is_envelope(object)) {
		struct err *e = codec_envelope_open(object, &envelope);

		if (e == NULL)
			read_envelope(&envelope, &p);
		err_free(e);
	} else {
		err_free(metadata_read(&arena, object, &p.meta));
	}
	row = make_row(ns, name, &p);
	arena_deinit(&arena);
	row->object = object;
	row->revision = revision;
	row->generation = p.meta.generation;
	row->created_s = p.meta.created_s;
	row->deleted_s = p.meta.deleted_s;
	row->deleting = p.meta.deleting;
	row->has_finalizers = p.meta.has_finalizers;
	row->phase = parse_phase(p.phase);
	row->ready = p.ready;
	row->unreachable = p.unreachable;
	row->ready_since_s = p.ready_since_s;
	list_init(&row->ns_link);
	list_init(&row->node_link);
	list_init(&row->orphan_link);
	return row;
}

struct bytes cache_message(const struct cache_row *row)
{
	return codec_envelope_message(row->object);
}

bool cache_has_label(const struct cache_row *row, const char *key, struct bytes *ret_value)
{
	struct bytes value;
	bool found = metadata_find_label(wire_first_payload(cache_message(row), NUMBER_OF_METADATA),
					 BYTES_STR(key), &value);

	if (found && ret_value != NULL)
		*ret_value = value;
	return found;
}

struct bytes cache_label(const struct cache_row *row, const char *key)
{
	struct bytes value = BYTES(NULL, 0);

	cache_has_label(row, key, &value);
	return value;
}

bool cache_same_labels_and_spec(const struct cache_row *a, const struct cache_row *b)
{
	struct bytes x = cache_message(a), y = cache_message(b);
	struct wire wx = wire_open(wire_first_payload(x, NUMBER_OF_METADATA)),
		    wy = wire_open(wire_first_payload(y, NUMBER_OF_METADATA));
	struct wire_field fx, fy;
	bool more_x, more_y;

	if (x.len == 0 || y.len == 0 ||
	    !bytes_eq(wire_first_payload(x, NUMBER_OF(Pod, spec)),
		      wire_first_payload(y, NUMBER_OF(Pod, spec))))
		return false;
	/* Maps are encoded in the order of their keys. */
	do {
		do
			more_x = wire_next(&wx, &fx);
		while (more_x && fx.number != NUMBER_OF(ObjectMeta, labels));
		do
			more_y = wire_next(&wy, &fy);
		while (more_y && fy.number != NUMBER_OF(ObjectMeta, labels));
		if (more_x != more_y || (more_x && !bytes_eq(fx.payload, fy.payload)))
			return false;
	} while (more_x);
	return true;
}

void cache_row_free(struct cache_row *row)
{
	free(row);
}
