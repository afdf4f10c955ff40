/* SPDX-License-Identifier: Apache-2.0 */
/* Server-side apply: fields set by an object, differences, merging and order of lists, invalid
 * configurations. */
#include "api/machinery/patch/apply.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

static struct value parse_object(struct arena *a, struct type t, const char *json)
{
	struct value v;

	CHECK_OK(codec_json_read(a, t, BYTES_STR(json), NULL, &v));
	return v;
}

static const char *print_set(struct arena *a, const struct field_set *s)
{
	scoped_buf out = { 0 };

	field_set_write(s, &out);
	return arena_strndup(a, (const char *)out.data, out.len);
}

static const char *print_json(struct arena *a, const struct value *v)
{
	scoped_buf out = { 0 };

	json_write(&out, v);
	return arena_strndup(a, (const char *)out.data, out.len);
}

TEST(apply, fields_of_an_object)
{
	static const struct {
		enum k8s_message type;
		const char *object;
		const char *want;
	} rows[] = {
		{ K8S_CORE_V1_CONFIG_MAP,
		  "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"data\":{\"a\":\"1\"},"
		  "\"binaryData\":{}}",
		  "{\"f:binaryData\":{},\"f:data\":{\"f:a\":{}}}" },
		/* Atomic struct, empty struct, list by name, list by two keys of which one has a
		 * default, empty list. */
		{ K8S_CORE_V1_POD_SPEC,
		  "{\"securityContext\":{},\"nodeSelector\":{\"a\":\"b\"},\"tolerations\":[{}],"
		  "\"volumes\":[],\"containers\":[{\"name\":\"c\",\"ports\":[{\"containerPort\":80}"
		  "],"
		  "\"env\":[{\"name\":\"E\",\"valueFrom\":{\"secretKeyRef\":{\"name\":\"s\","
		  "\"key\":\"k\"}}}],\"command\":[\"x\"]}]}",
		  "{\"f:containers\":{\"k:{\\\"name\\\":\\\"c\\\"}\":{\".\":{},\"f:command\":{},"
		  "\"f:env\":{\"k:{\\\"name\\\":\\\"E\\\"}\":{\".\":{},\"f:name\":{},"
		  "\"f:valueFrom\":{\"f:secretKeyRef\":{}}}},\"f:name\":{},\"f:ports\":{\"k:{"
		  "\\\"containerPort\\\":80,\\\"protocol\\\":\\\"TCP\\\"}\":{\".\":{},"
		  "\"f:containerPort\":{}}}}},\"f:nodeSelector\":{},\"f:securityContext\":{},\"f:"
		  "tolerations\":{}}" },
		/* A set, and an omitted key, which has its zero value. */
		{ K8S_META_V1_OBJECT_META, "{\"finalizers\":[\"b\",\"a\"]}",
		  "{\"f:finalizers\":{\"v:\\\"a\\\"\":{},\"v:\\\"b\\\"\":{}}}" },
		{ K8S_CORE_V1_POD_SPEC, "{\"containers\":[{\"image\":\"x\"}]}",
		  "{\"f:containers\":{\"k:{\\\"name\\\":\\\"\\\"}\":{\".\":{},\"f:image\":{}}}}" },
		/* Raw JSON has one owner. */
		{ K8S_APPS_V1_CONTROLLER_REVISION, "{\"data\":{\"a\":{\"b\":1}},\"revision\":1}",
		  "{\"f:data\":{},\"f:revision\":{}}" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct type t = type_builtin(rows[i].type);
		struct value v = parse_object(&a, t, rows[i].object);

		CHECK_STR(print_set(&a, apply_field_set(&a, t, &v)), rows[i].want);
	}
}

TEST(apply, differences_between_objects)
{
	static const struct {
		enum k8s_message type;
		const char *old;
		const char *object;
		const char *added, *removed, *modified;
	} rows[] = {
		{ K8S_CORE_V1_CONFIG_MAP, "{\"data\":{\"a\":\"1\",\"b\":\"1\"}}",
		  "{\"data\":{\"b\":\"2\",\"c\":\"1\"}}", "{\"f:data\":{\"f:c\":{}}}",
		  "{\"f:data\":{\"f:a\":{}}}", "{\"f:data\":{\"f:b\":{}}}" },
		/* A new container is added itself. Absent and zero are the same for non-pointer
		 * fields. */
		{ K8S_CORE_V1_CONFIG_MAP, "{}",
		  "{\"data\":{\"a\":\"1\"},\"metadata\":{\"name\":\"\"}}",
		  "{\"f:data\":{\".\":{},\"f:a\":{}}}", "{}", "{}" },
		{ K8S_CORE_V1_CONFIG_MAP, "{\"data\":{\"a\":\"1\"}}", "{\"data\":{}}", "{}",
		  "{\"f:data\":{\".\":{},\"f:a\":{}}}", "{}" },
		/* Fields that Go always writes are added and removed with their parent only. */
		{ K8S_CORE_V1_POD_SPEC, "{}", "{\"containers\":[{\"name\":\"c\"}]}",
		  "{\"f:containers\":{\"k:{\\\"name\\\":\\\"c\\\"}\":{\".\":{},\"f:name\":{},\"f:"
		  "resources\":{}}}}",
		  "{}", "{}" },
		{ K8S_CORE_V1_POD_SPEC, "{\"containers\":[{\"name\":\"c\",\"image\":\"x\"}]}",
		  "{\"containers\":[{\"name\":\"d\",\"image\":\"x\"}]}",
		  "{\"f:containers\":{\"k:{\\\"name\\\":\\\"d\\\"}\":{\".\":{},\"f:image\":{},\"f:"
		  "name\":{},\"f:resources\":{}}}}",
		  "{\"f:containers\":{\"k:{\\\"name\\\":\\\"c\\\"}\":{\".\":{},\"f:image\":{},\"f:"
		  "name\":{},\"f:resources\":{}}}}",
		  "{}" },
		{ K8S_APIEXTENSIONS_V1_JSON_SCHEMA_PROPS, "{\"items\":{}}",
		  "{\"items\":{\"nullable\":false}}", "{}", "{}", "{}" },
		/* Nobody owns the order of a list with keys. */
		{ K8S_CORE_V1_POD_SPEC, "{\"containers\":[{\"name\":\"a\"},{\"name\":\"b\"}]}",
		  "{\"containers\":[{\"name\":\"b\"},{\"name\":\"a\"}]}", "{}", "{}", "{}" },
		{ K8S_CORE_V1_POD_SPEC, "{\"tolerations\":[{\"key\":\"a\"}]}",
		  "{\"tolerations\":[{\"key\":\"a\"},{}]}", "{}", "{}", "{\"f:tolerations\":{}}" },
		/* Items with the same key are compared as a whole. */
		{ K8S_CORE_V1_POD_SPEC, "{\"imagePullSecrets\":[{\"name\":\"a\"}]}",
		  "{\"imagePullSecrets\":[{\"name\":\"a\"},{\"name\":\"a\"}]}",
		  "{\"f:imagePullSecrets\":{\"k:{\\\"name\\\":\\\"a\\\"}\":{}}}",
		  "{\"f:imagePullSecrets\":{\"k:{\\\"name\\\":\\\"a\\\"}\":{}}}", "{}" },
		{ K8S_CORE_V1_SERVICE_SPEC, "{\"selector\":{\"a\":\"b\"}}",
		  "{\"selector\":{\"a\":\"c\"}}", "{}", "{}", "{\"f:selector\":{}}" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct type t = type_builtin(rows[i].type);
		struct value old = parse_object(&a, t, rows[i].old);
		struct value v = parse_object(&a, t, rows[i].object);
		struct apply_difference d;

		apply_compare(&a, t, &old, &v, &d);
		CHECK_STR(print_set(&a, d.added), rows[i].added);
		CHECK_STR(print_set(&a, d.removed), rows[i].removed);
		CHECK_STR(print_set(&a, d.modified), rows[i].modified);
		apply_compare(&a, t, &v, &v, &d);
		CHECK(d.added == NULL && d.removed == NULL && d.modified == NULL);
	}
}

/* "abc" -> containers named a, b, c. */
static struct value make_containers(struct arena *a, const char *names)
{
	struct value v = value_object();
	struct value *list = value_need_list(a, &v, "containers");

	for (; *names != '\0'; names++) {
		struct value c = value_object();

		value_set(a, &c, "name", value_text(BYTES(names, 1)));
		value_append(a, list, c);
	}
	return v;
}

TEST(apply, order_of_merged_lists)
{
	static const char *const rows[][3] = {
		/* live, applied, want */
		{ "", "ab", "ab" },         { "ab", "", "ab" },     { "abc", "abc", "abc" },
		{ "abc", "cba", "cba" },    { "abc", "c", "abc" },  { "abc", "xc", "abxc" },
		{ "abc", "bx", "abcx" },    { "axb", "ba", "xba" }, { "abcd", "dxa", "bcdxa" },
		{ "ab", "xaybz", "xaybz" }, { "pa", "xa", "pxa" },  { "aab", "ax", "axb" },
	};
	struct type t = type_builtin(K8S_CORE_V1_POD_SPEC);
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct value live = make_containers(&a, rows[i][0]);
		struct value applied = make_containers(&a, rows[i][1]);
		struct value want = make_containers(&a, rows[i][2]);
		struct value got = apply_merge(&a, t, &live, &applied);

		CHECK_STR(print_json(&a, &got), print_json(&a, &want));
	}
}

TEST(apply, merging_and_removing)
{
	struct type t = type_builtin(K8S_CORE_V1_POD_SPEC);
	const struct field_set *set;
	struct value live, applied, got;
	scoped_arena a = { 0 };

	live = parse_object(&a, t,
			    "{\"hostNetwork\":true,\"nodeSelector\":{\"a\":\"1\"},\"containers\":[{"
			    "\"name\":\"c\",\"image\":\"x\",\"command\":[\"a\",\"b\"]}]}");
	applied = parse_object(&a, t,
			       "{\"nodeSelector\":{\"b\":\"2\"},\"containers\":[{\"name\":\"c\","
			       "\"command\":[\"c\"]}],\"nodeName\":\"n\"}");
	got = apply_merge(&a, t, &live, &applied);
	CHECK_STR(print_json(&a, &got),
		  "{\"containers\":[{\"name\":\"c\",\"image\":\"x\",\"command\":[\"c\"]}],"
		  "\"nodeSelector\":{\"b\":\"2\"},\"hostNetwork\":true,\"nodeName\":\"n\"}");
	CHECK_OK(field_set_parse(
		&a,
		BYTES_STR("{\"f:hostNetwork\":{},\"f:containers\":{\"k:{\\\"name\\\":\\\"c\\\"}\":{"
			  "\"f:image\":{}}},\"f:volumes\":{}}"),
		&set));
	got = apply_prune(&a, t, &got, set, NULL);
	CHECK_STR(print_json(&a, &got), "{\"containers\":[{\"name\":\"c\",\"command\":[\"c\"]}],"
					"\"nodeSelector\":{\"b\":\"2\"},\"nodeName\":\"n\"}");
	CHECK_OK(field_set_parse(
		&a, BYTES_STR("{\"f:containers\":{\"k:{\\\"name\\\":\\\"c\\\"}\":{}}}"), &set));
	got = apply_prune(&a, t, &got, set, NULL);
	CHECK_STR(print_json(&a, &got), "{\"nodeSelector\":{\"b\":\"2\"},\"nodeName\":\"n\"}");
}

TEST(apply, invalid_lists_are_rejected)
{
	static const struct {
		enum k8s_message type;
		const char *object;
		const char *want;
	} rows[] = {
		{ K8S_CORE_V1_POD,
		  "{\"spec\":{\"containers\":[{\"name\":\"a\"},{\"name\":\"b\"}],\"tolerations\":[{"
		  "},{}]}}",
		  NULL },
		{ K8S_CORE_V1_POD,
		  "{\"spec\":{\"containers\":[{\"name\":\"a\"},{\"name\":\"a\"}]}}",
		  ".spec.containers: duplicate entries for key [name=\"a\"]" },
		{ K8S_CORE_V1_POD,
		  "{\"spec\":{\"containers\":[{\"name\":\"a\",\"ports\":[{\"containerPort\":80},{"
		  "\"containerPort\":80,\"protocol\":\"TCP\"}]}]}}",
		  ".spec.containers[name=\"a\"].ports: duplicate entries for key "
		  "[containerPort=80,protocol=\"TCP\"]" },
		{ K8S_CORE_V1_SERVICE_ACCOUNT, "{\"secrets\":[{\"name\":\"a\"},{}]}",
		  ".secrets: element 1: associative list with keys has an element that omits all "
		  "key fields [\"name\"] (and doesn't have default values"
		  " for any key fields)" },
		{ K8S_CORE_V1_POD,
		  "{\"metadata\":{\"finalizers\":[\"a\",\"a\"]},\"spec\":{\"volumes\":[{\"name\":"
		  "\"v\"},{\"name\":\"v\"}]}}",
		  "errors:\n  .metadata.finalizers: duplicate entries for key [=\"a\"]\n  "
		  ".spec.volumes: duplicate entries for key [name=\"v\"]" },
		/* Inside an atomic list. */
		{ K8S_APPS_V1_STATEFUL_SET,
		  "{\"spec\":{\"volumeClaimTemplates\":[{\"metadata\":{\"finalizers\":[\"a\",\"a\"]"
		  "}}]}}",
		  ".spec.volumeClaimTemplates[0].metadata.finalizers: duplicate entries for key "
		  "[=\"a\"]" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct type t = type_builtin(rows[i].type);
		struct value v = parse_object(&a, t, rows[i].object);
		size_t longest;
		const char *got = apply_check(&a, t, &v, &longest);

		if (rows[i].want == NULL)
			CHECK(got == NULL);
		else
			CHECK_STR(got, rows[i].want);
	}
}
