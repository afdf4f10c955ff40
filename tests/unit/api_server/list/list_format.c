/* SPDX-License-Identifier: Apache-2.0 */
/* Lists that are encoded in parts have the bytes of lists that are encoded at once. */
#include "api/server/verbs/list_format.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/yaml.h"
#include "tests/lib/test.h"

static void add_item(struct bytes object, struct buf *out)
{
	list_protobuf_begin_item(object.len, out);
	buf_add(out, object.data, object.len);
}

TEST(list_format, protobuf_parts_make_the_whole_envelope)
{
	const struct list_meta meta = { .revision = 42, .next = "token", .remaining = 300 };
	scoped_buf message = { 0 }, parts = { 0 }, whole = { 0 };
	char object[200];

	memset(object, 'x', sizeof(object));
	list_protobuf_begin(&meta, &message);
	for (int i = 0; i < 3; i++)
		add_item(BYTES(object, sizeof(object)), &message);
	list_protobuf_head("v1", "PodList", message.len, &parts);
	buf_add(&parts, message.data, message.len);
	list_protobuf_tail(&parts);
	codec_envelope_write("v1", "PodList", buf_bytes(&message), &whole);
	CHECK(bytes_eq(buf_bytes(&parts), buf_bytes(&whole)));
}

TEST(list_format, the_size_of_a_protobuf_item_is_known_before)
{
	static const size_t sizes[] = { 0, 1, 127, 128, 16383, 16384, 3000000 };

	for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
		scoped_free uint8_t *object = mem_zalloc(sizes[i] + 1);
		scoped_buf out = { 0 };

		add_item(BYTES(object, sizes[i]), &out);
		CHECK_INT(list_protobuf_size(sizes[i]), out.len);
	}
}

static void check_yaml(const char *before, const char *member, const char *const *items, size_t n,
		       const char *after)
{
	scoped_buf empty = { 0 }, json = { 0 }, whole = { 0 }, parts = { 0 }, tail = { 0 };

	buf_printf(&empty, "%s\"%s\":[]%s", before, member, after);
	buf_printf(&json, "%s\"%s\":[", before, member);
	list_yaml_split(buf_bytes(&empty), member, &parts, &tail);
	for (size_t i = 0; i < n; i++) {
		buf_printf(&json, "%s%s", i > 0 ? "," : "", items[i]);
		list_yaml_add(BYTES_STR(items[i]), &parts);
	}
	buf_printf(&json, "]%s", after);
	buf_add(&parts, tail.data, tail.len);
	yaml_from_json(buf_bytes(&json), &whole);
	CHECK(bytes_eq(buf_bytes(&parts), buf_bytes(&whole)));
}

TEST(list_format, yaml_parts_make_the_whole_document)
{
	static const char *const items[] = {
		"{\"kind\":\"Pod\",\"metadata\":{\"name\":\"a\",\"labels\":{}}}",
		"{\"data\":{\"text\":\"a\\nitems: []\\nrows: []\\n\"},\"list\":[[1],{\"a\":[]}]}",
		"{}",
	};

	check_yaml("{\"kind\":\"PodList\",\"apiVersion\":\"v1\",\"metadata\":{\"resourceVersion\":"
		   "\"7\",\"continue\":\"x\"},",
		   "items", items, ARRAY_SIZE(items), "}");
	check_yaml("{\"kind\":\"Table\",\"apiVersion\":\"meta.k8s.io/v1\",\"metadata\":{},"
		   "\"columnDefinitions\":[{\"name\":\"a\",\"description\":\"x\\nrows: []\\n\"}],",
		   "rows", items, 2, "}");
}

TEST(list_format, a_yaml_list_with_a_deep_item_can_be_read)
{
	scoped_buf deep = { 0 }, yaml = { 0 };
	scoped_arena a = { 0 };
	struct value list;

	for (int i = 0; i < 100; i++)
		buf_add_str(&deep, "{\"a\":");
	buf_add_str(&deep, "[0");
	for (int i = 0; i < 20000; i++)
		buf_add_str(&deep, ",0");
	buf_add_byte(&deep, ']');
	for (int i = 0; i < 100; i++)
		buf_add_byte(&deep, '}');
	list_yaml_add(BYTES_STR("{\"a\":1}"), &yaml);
	list_yaml_add(buf_bytes(&deep), &yaml);
	list_yaml_add(BYTES_STR("{\"a\":3}"), &yaml);
	CHECK(yaml.len < 2 * deep.len);
	CHECK_OK(yaml_parse(&a, buf_bytes(&yaml), &list));
	CHECK_INT(value_count(&list), 3);
	CHECK_INT(value_integer(value_get(value_at(&list, 2), "a")), 3);
}
