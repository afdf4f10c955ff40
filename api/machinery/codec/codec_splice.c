/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: copies stored protobuf and inserts the revision as metadata.resourceVersion.
 *
 * metadata is field 1 of every kind and resourceVersion field 6 of ObjectMeta, stored empty. All
 * other bytes are copied unchanged, except the length of metadata.
 */
#include "api/machinery/codec/codec_splice.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire_scan.h"
#include "base/encoding.h"
#include "proto/out/k8s_numbers.h"

/* Bytes that are reserved at once for what is added to a message. */
#define ENVELOPE_BYTES 128

static void put_bytes(struct buf *out, uint32_t number, struct bytes b)
{
	buf_add_varint(out, (uint64_t)number << 3 | WIRE_BYTES);
	buf_add_varint(out, b.len);
	buf_add(out, b.data, b.len);
}

static struct err truncated = ERR_STATIC(ERR_CORRUPT, "stored metadata is truncated");
static struct err duplicate_version =
	ERR_STATIC(ERR_CORRUPT, "stored metadata has two resource versions");

/* Finds resourceVersion, or the position where it belongs. */
static struct err *find_revision(struct bytes meta, struct bytes *ret)
{
	struct wire w = wire_open(meta);
	const uint8_t *start = w.p, *from = NULL, *end = w.end;
	struct wire_field f;

	for (; wire_scan(&w, &f); start = w.p) {
		if (f.number < NUMBER_OF(ObjectMeta, resourceVersion))
			continue;
		if (f.number == NUMBER_OF(ObjectMeta, resourceVersion) && from != NULL)
			return &duplicate_version;
		if (from == NULL) {
			from = start;
			end = f.number == NUMBER_OF(ObjectMeta, resourceVersion) ? w.p : start;
		}
	}
	if (wire_bad(&w))
		return &truncated;
	if (from == NULL)
		from = end;
	*ret = BYTES(from, end - from);
	return NULL;
}

static bool has_object_meta(struct type t)
{
	return t.message->field_count > 0 && type_field(t, 0)->number == NUMBER_OF_METADATA &&
	       type_field(t, 0)->type == FIELD_MESSAGE &&
	       type_of_field(t, type_field(t, 0)).message ==
		       type_builtin(K8S_META_V1_OBJECT_META).message;
}

static uint8_t count_digits(uint64_t n)
{
	uint8_t digits = 1;

	for (; n >= 10; n /= 10)
		digits++;
	return digits;
}

struct err *codec_splice_plan(struct type t, struct bytes b, uint64_t revision,
			      struct splice_plan *ret)
{
	struct wire w = wire_open(b);
	struct bytes meta, old;
	struct wire_field f;

	if (revision == 0 || !has_object_meta(t)) {
		*ret = (struct splice_plan){ .bytes = b.len, .after = b };
		return NULL;
	}
	if (!wire_scan(&w, &f) || f.number != NUMBER_OF_METADATA || f.type != WIRE_BYTES) {
		if (b.len > 0 && wire_bad(&w))
			return err_new(ERR_CORRUPT, "stored object is truncated");
		w = wire_open(b);
		f.payload = BYTES(b.data, 0);
	}
	meta = f.payload;
	TRY(find_revision(meta, &old));
	ret->revision = revision;
	ret->before = BYTES(meta.data, old.data - meta.data);
	ret->after = BYTES(old.data + old.len, (size_t)(w.end - old.data) - old.len);
	ret->metadata_bytes = meta.len - old.len + 2 + count_digits(revision);
	ret->bytes =
		1 + varint_size(ret->metadata_bytes) + ret->metadata_bytes + (size_t)(w.end - w.p);
	return NULL;
}

void codec_splice_write(const struct splice_plan *plan, struct buf *out)
{
	if (plan->revision != 0) {
		buf_reserve(out, plan->bytes);
		buf_add_byte(out, NUMBER_OF_METADATA << 3 | WIRE_BYTES);
		buf_add_varint(out, plan->metadata_bytes);
		buf_add(out, plan->before.data, plan->before.len);
		buf_add_byte(out, NUMBER_OF(ObjectMeta, resourceVersion) << 3 | WIRE_BYTES);
		buf_add_byte(out, count_digits(plan->revision));
		json_write_int(out, (int64_t)plan->revision);
	}
	buf_add(out, plan->after.data, plan->after.len);
}

struct err *codec_protobuf_splice(struct type t, struct bytes b, uint64_t revision, struct buf *out)
{
	struct splice_plan plan;

	TRY(codec_splice_plan(t, b, revision, &plan));
	codec_splice_write(&plan, out);
	return NULL;
}

void codec_envelope_write(const char *api_version, const char *kind, struct bytes raw,
			  struct buf *out)
{
	scoped_buf meta = { 0 };

	buf_reserve(out, raw.len + ENVELOPE_BYTES);
	put_bytes(&meta, 1, BYTES_STR(api_version));
	put_bytes(&meta, 2, BYTES_STR(kind));
	buf_add(out, "k8s", 4);
	put_bytes(out, 1, buf_bytes(&meta));
	put_bytes(out, 2, raw);
	buf_add(out, "\x1a\x00\x22\x00", 4);
}
