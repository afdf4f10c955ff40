/* SPDX-License-Identifier: Apache-2.0 */
/* Metadata of encoded objects. */
#include "api/machinery/metadata.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire.h"
#include "tests/lib/test.h"

static const char object[] =
	"{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"c\","
	"\"namespace\":\"a\",\"uid\":\"u\",\"resourceVersion\":\"12\",\"generation\":3,"
	"\"creationTimestamp\":\"1970-01-01T00:00:05Z\","
	"\"deletionTimestamp\":\"1970-01-01T00:01:00Z\","
	"\"labels\":{\"app\":\"web\",\"empty\":\"\"},\"finalizers\":[\"x/y\",\"orphan\"],"
	"\"ownerReferences\":[{\"apiVersion\":\"apps/v1\",\"kind\":\"ReplicaSet\",\"name\":\"s\","
	"\"uid\":\"o1\",\"controller\":true},{\"apiVersion\":\"v1\",\"kind\":\"Node\","
	"\"name\":\"n\",\"uid\":\"o2\",\"blockOwnerDeletion\":true}]}}";

static void encode_object(struct arena *a, struct buf *out)
{
	struct type t = schema_type("", "v1", "ConfigMap");
	struct value v;

	CHECK_OK(codec_json_read(a, t, BYTES_STR(object), NULL, &v));
	codec_storage_write(t, "v1", &v, out);
}

static void check_fields(const struct metadata *m)
{
	CHECK(bytes_eq_str(m->name, "c") && bytes_eq_str(m->ns, "a") && bytes_eq_str(m->uid, "u"));
	CHECK_INT(m->revision, 12);
	CHECK_INT(m->generation, 3);
	CHECK_INT(m->created_s, 5);
	CHECK_INT(m->deleted_s, 60);
	CHECK(m->deleting && m->has_finalizers && m->orphan && !m->foreground);
	CHECK(!m->initial_events_end);
	CHECK_INT(m->owner_count, 2);
	CHECK(bytes_eq_str(m->owners[0].api_version, "apps/v1"));
	CHECK(bytes_eq_str(m->owners[0].kind, "ReplicaSet"));
	CHECK(bytes_eq_str(m->owners[0].name, "s"));
	CHECK(m->owners[0].controller && !m->owners[0].block_deletion);
	CHECK(bytes_eq_str(m->owners[1].uid, "o2"));
	CHECK(!m->owners[1].controller && m->owners[1].block_deletion);
}

TEST(metadata, protobuf_and_json_have_the_same_result)
{
	scoped_arena a = { 0 };
	scoped_buf stored = { 0 };
	struct metadata m;

	encode_object(&a, &stored);
	CHECK_OK(metadata_read(&a, buf_bytes(&stored), &m));
	check_fields(&m);
	CHECK_OK(metadata_read(&a, BYTES_STR(object), &m));
	check_fields(&m);
}

TEST(metadata, malformed_objects_are_corrupt)
{
	static const char *const bad[] = { "nonsense", "",
					   "{\"metadata\":{\"resourceVersion\":\"1x\"}}" };
	scoped_arena a = { 0 };
	scoped_buf stored = { 0 };
	struct metadata m;

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		CHECK_ERR(metadata_read(&a, BYTES_STR(bad[i]), &m), ERR_CORRUPT);
	encode_object(&a, &stored);
	for (size_t len = 0; len < stored.len; len++)
		err_free(metadata_read(&a, BYTES(stored.data, len), &m));
}

TEST(metadata, labels_are_found_in_encoded_metadata)
{
	scoped_arena a = { 0 };
	scoped_buf stored = { 0 };
	struct bytes meta, value;

	encode_object(&a, &stored);
	meta = wire_payload(codec_envelope_message(buf_bytes(&stored)), 1);
	CHECK(metadata_find_label(meta, BYTES_STR("app"), &value));
	CHECK(bytes_eq_str(value, "web"));
	CHECK(metadata_find_label(meta, BYTES_STR("empty"), &value));
	CHECK(value.data != NULL && value.len == 0);
	CHECK(!metadata_find_label(meta, BYTES_STR("ap"), &value));
}

TEST(metadata, fields_are_read_from_a_tree)
{
	scoped_arena a = { 0 };
	struct value v;

	CHECK_OK(codec_json_read(&a, schema_type("", "v1", "ConfigMap"), BYTES_STR(object), NULL,
				 &v));
	CHECK_STR(metadata_name(&a, &v), "c");
	CHECK_STR(metadata_namespace(&a, &v), "a");
	CHECK_STR(metadata_uid(&a, &v), "u");
	CHECK_STR(metadata_resource_version(&a, &v), "12");
	CHECK(bytes_eq_str(metadata_name_bytes(&v), "c") &&
	      bytes_eq_str(metadata_namespace_bytes(&v), "a") &&
	      bytes_eq_str(metadata_uid_bytes(&v), "u"));
	CHECK_INT(value_count(metadata_labels(&v)), 2);
	CHECK(value_is(metadata_label(&v, "app"), "web") && metadata_annotation(&v, "app") == NULL);
	value_set_str(&a, value_need_object(&a, value_get(&v, "metadata"), "annotations"), "a.b/c",
		      "d");
	CHECK(value_is(metadata_annotation(&v, "a.b/c"), "d"));
	CHECK_INT(metadata_generation(&v), 3);
	CHECK(metadata_is_deleting(&v));
	CHECK(metadata_has_finalizer(&v, "x/y") && !metadata_has_finalizer(&v, "x"));
}

TEST(metadata, absent_fields_of_a_tree_are_empty)
{
	const struct value empty = value_object(), *objects[] = { NULL, &empty };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(objects); i++) {
		CHECK_STR(metadata_name(&a, objects[i]), "");
		CHECK_INT(metadata_uid_bytes(objects[i]).len, 0);
		CHECK(metadata_label(objects[i], "app") == NULL &&
		      metadata_annotations(objects[i]) == NULL);
		CHECK(!metadata_is_deleting(objects[i]) &&
		      !metadata_has_finalizer(objects[i], "x/y"));
	}
}
