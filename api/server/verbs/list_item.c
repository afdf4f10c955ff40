/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: encodes one object of a list. Most are stored as protobuf of the served type; then a row
 * needs only some of their fields, and a protobuf item is a copy whose size is known before.
 */
#include "api/machinery/codec/codec_memo.h"
#include "api/machinery/codec/codec_splice.h"
#include "api/server/request_work.h"
#include "api/server/verbs/list_format.h"
#include "api/server/verbs/list_impl.h"

#define LINE_BYTES       64
#define PREFETCH_BYTES   4096
#define MEMO_OBJECTS_MIN 100

/* Objects are scattered in memory. Prefetches the next one, and the header of a later one, so that
 * reading its size does not wait either. */
static void prefetch_next(const struct list_run *l, size_t bytes_max)
{
	const struct store_kv *next;
	size_t bytes;

	if (l->at + 4 >= l->kv_count)
		return;
	__builtin_prefetch(l->kvs[l->at + 4]);
	next = l->kvs[l->at + 1];
	bytes = min((size_t)next->key_len + next->value_len, bytes_max);
	for (size_t at = 0; at < bytes; at += LINE_BYTES)
		__builtin_prefetch(next->data + at);
}

void list_items_begin(struct list_run *l)
{
	struct api_request *r = l->r;
	char api_version[API_VERSION_MAX];
	scoped_buf envelope = { 0 };

	if (l->kv_count >= MEMO_OBJECTS_MIN && r->custom == NULL && r->out != MEDIA_PROTOBUF)
		l->memo = NEW(struct codec_memo);
	if (r->shape == SHAPE_TABLE) {
		const struct table_form form = respond_table_form(r);

		l->rows = table_rows_new(r->a, &form);
		l->rows->memo = l->memo;
	}
	list_protobuf_type(type_api_version(r->type, api_version), type_name(r->type), &envelope);
	l->served_type = BYTES(arena_dup(r->a, envelope.data, envelope.len), envelope.len);
}

/* Empty if the object is stored in another form. */
static struct bytes served_message(const struct list_run *l, const struct store_kv *kv)
{
	if (l->r->custom != NULL || !bytes_has_prefix(store_kv_value(kv), l->served_type))
		return BYTES(NULL, 0);
	return codec_envelope_message(store_kv_value(kv));
}

static struct err *write_row(struct list_run *l, const struct store_kv *kv, struct buf *out)
{
	struct api_request *r = l->r;
	uint64_t revision = (uint64_t)kv->mod_revision;
	struct value v;
	ENCODING_WORK(r, kv);

	if (work_is_set_aside(&work)) {
		api_write_set_aside_row(r, &work, out);
		return NULL;
	}
	if (served_message(l, kv).len > 0)
		return table_rows_write_stored(l->rows, r->a, store_kv_value(kv), revision, out);
	TRY(decode_stored(r, store_kv_value(kv), &v));
	api_set_revision(r, &v, revision);
	table_rows_write(l->rows, r->a, &v, out);
	return NULL;
}

static struct err *write_object(struct list_run *l, const struct store_kv *kv, struct buf *out)
{
	struct api_request *r = l->r;
	struct arena *keep = r->a;
	const struct codec_json_options options = { .revision = (uint64_t)kv->mod_revision,
						    .no_type_meta = true };
	const struct bytes message = served_message(l, kv);
	struct err *e;

	if (l->memo != NULL && r->shape == SHAPE_AS_IS && message.len > 0)
		return codec_transcode_next(l->memo, r->type, message, &options, out);
	/* Trees of single objects must not accumulate in the request's arena. */
	r->a = &l->scratch;
	e = l->rows != NULL ? write_row(l, kv, out) : encode_stored(r, kv, true, false, out);
	r->a = keep;
	arena_reset(&l->scratch);
	return e;
}

/* Objects of another form or shape are encoded to `room`. */
static struct err *plan_message(struct list_run *l, const struct store_kv *kv, struct buf *room,
				struct splice_plan *ret)
{
	struct bytes message = served_message(l, kv);

	if (l->r->shape == SHAPE_AS_IS && message.len > 0)
		return codec_splice_plan(l->r->type, message, (uint64_t)kv->mod_revision, ret);
	TRY(write_object(l, kv, room));
	return codec_splice_plan(l->r->type, buf_bytes(room), 0, ret);
}

static const struct store_kv *take_object(struct list_run *l, size_t prefetch_bytes)
{
	prefetch_next(l, prefetch_bytes);
	list_run_charge(l, l->kvs[l->at]);
	return l->kvs[l->at++];
}

struct err *list_item_write(struct list_run *l, struct buf *out)
{
	const struct store_kv *kv = take_object(l, PREFETCH_BYTES);
	scoped_buf room = { 0 };
	struct splice_plan plan;
	ENCODING_WORK(l->r, kv);

	if (l->rows == NULL)
		TRY(http_check_work(&work));
	if (l->r->out == MEDIA_JSON)
		return write_object(l, kv, out);
	if (l->r->out == MEDIA_YAML) {
		TRY(write_object(l, kv, &room));
		list_yaml_add(buf_bytes(&room), out);
		return NULL;
	}
	TRY(plan_message(l, kv, &room, &plan));
	list_protobuf_begin_item(plan.bytes, out);
	codec_splice_write(&plan, out);
	return NULL;
}

struct err *list_item_measure(struct list_run *l, size_t *sum)
{
	scoped_buf room = { 0 };
	struct splice_plan plan;

	/* Only the metadata is read. */
	TRY(plan_message(l, take_object(l, PREFETCH_BYTES / 8), &room, &plan));
	*sum += list_protobuf_size(plan.bytes);
	return NULL;
}
