/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the encoding of lists around their objects. Every list message of Kubernetes has its
 * ListMeta as field 1 and its items as field 2.
 */
#include "api/server/verbs/list_format.h"

#include <stdio.h>

#include "api/machinery/codec/yaml.h"
#include "base/encoding.h"
#include "proto/out/k8s_numbers.h"

static void write_field_head(struct buf *out, unsigned number, size_t len)
{
	buf_add_varint(out, number << 3 | 2);
	buf_add_varint(out, len);
}

static void write_field(struct buf *out, unsigned number, struct bytes content)
{
	write_field_head(out, number, content.len);
	buf_add(out, content.data, content.len);
}

/* Like Go's encoder, writes empty strings too. */
void list_protobuf_begin(const struct list_meta *list, struct buf *out)
{
	char revision[24] = "";
	scoped_buf meta = { 0 };

	if (list->revision != 0)
		snprintf(revision, sizeof(revision), "%lld", (long long)list->revision);
	write_field(&meta, NUMBER_OF(ListMeta, selfLink), BYTES(NULL, 0));
	write_field(&meta, NUMBER_OF(ListMeta, resourceVersion), BYTES_STR(revision));
	write_field(&meta, NUMBER_OF(ListMeta, continue),
		    list->next != NULL ? BYTES_STR(list->next) : BYTES(NULL, 0));
	if (list->next != NULL && list->remaining >= 0) {
		buf_add_varint(&meta, NUMBER_OF(ListMeta, remainingItemCount) << 3);
		buf_add_varint(&meta, (uint64_t)list->remaining);
	}
	write_field(out, NUMBER_OF_METADATA, buf_bytes(&meta));
}

void list_protobuf_begin_item(size_t object_bytes, struct buf *out)
{
	write_field_head(out, NUMBER_OF_ITEMS, object_bytes);
}

size_t list_protobuf_size(size_t object_bytes)
{
	size_t size = 2 + object_bytes; /* Tag, and the last byte of the length. */

	for (size_t n = object_bytes; n >= 0x80; n >>= 7)
		size++;
	return size;
}

/* The same bytes as codec_envelope_write, without a copy of the message. */
void list_protobuf_type(const char *api_version, const char *kind, struct buf *out)
{
	scoped_buf type_meta = { 0 };

	write_field(&type_meta, NUMBER_OF(runtime_TypeMeta, apiVersion), BYTES_STR(api_version));
	write_field(&type_meta, NUMBER_OF(runtime_TypeMeta, kind), BYTES_STR(kind));
	buf_add(out, "k8s", 4);
	write_field(out, NUMBER_OF(Unknown, typeMeta), buf_bytes(&type_meta));
}

void list_protobuf_head(const char *api_version, const char *kind, size_t message_bytes,
			struct buf *out)
{
	list_protobuf_type(api_version, kind, out);
	write_field_head(out, NUMBER_OF(Unknown, raw), message_bytes);
}

void list_protobuf_tail(struct buf *out)
{
	write_field(out, NUMBER_OF(Unknown, contentEncoding), BYTES(NULL, 0));
	write_field(out, NUMBER_OF(Unknown, contentType), BYTES(NULL, 0));
}

void list_yaml_split(struct bytes empty, const char *member, struct buf *head, struct buf *tail)
{
	scoped_buf yaml = { 0 };
	char line[32];
	const char *at;
	size_t before;

	/* Text inside of values is indented or quoted: only the member itself is such a line. */
	snprintf(line, sizeof(line), "\n%s: []\n", member);
	yaml_from_json(empty, &yaml);
	buf_add_byte(&yaml, '\0');
	at = strstr((const char *)yaml.data, line);
	ASSERT(at != NULL);
	before = (size_t)(at - (const char *)yaml.data) + strlen(line) - strlen(" []\n");
	buf_add(head, yaml.data, before);
	buf_add_byte(head, '\n');
	buf_add_str(tail, at + strlen(line));
}

void list_yaml_add(struct bytes json, struct buf *out)
{
	scoped_buf list = { 0 };

	/* A list is written at the level of its key, so the outermost one looks the same. */
	buf_add_byte(&list, '[');
	buf_add(&list, json.data, json.len);
	buf_add_byte(&list, ']');
	yaml_from_json(buf_bytes(&list), out);
}
