/* SPDX-License-Identifier: Apache-2.0 */
/* Label and field selectors: matching, formatting, errors. */
#include "api/machinery/codec/json.h"
#include "api/machinery/selector.h"
#include "base/limits.h"
#include "tests/lib/test.h"

TEST(selector, label_operators)
{
	static const char labels[] =
		"{\"app\":\"web\",\"tier\":\"\",\"n\":\"5\",\"example.com/x\":\"y\"}";
	static const struct {
		const char *text;
		bool match;
		const char *printed;
	} rows[] = {
		{ "app=web", true, "app=web" },
		{ "app==web", true, "app=web" },
		{ " app = web ", true, "app=web" },
		{ "app=db", false, "app=db" },
		{ "app!=db", true, "app!=db" },
		{ "none!=db", true, "none!=db" },
		{ "app", true, "app" },
		{ "!app", false, "!app" },
		{ "!none", true, "!none" },
		{ "app in (db,web)", true, "app in (db,web)" },
		{ "app in (web, db)", true, "app in (db,web)" },
		{ "app notin (db)", true, "app notin (db)" },
		{ "none notin (db)", true, "none notin (db)" },
		{ "none in (db)", false, "none in (db)" },
		{ "tier=", true, "tier=" },
		{ "tier in ()", true, "tier in ()" },
		{ "tier in (a,)", true, "tier in (,a)" },
		{ "n>4", true, "n>4" },
		{ "n<4", false, "n<4" },
		{ "app>4", false, "app>4" },
		{ "n=5,app=web", true, "app=web,n=5" },
		{ "n=5,app=db", false, "app=db,n=5" },
		{ "example.com/x=y", true, "example.com/x=y" },
		{ "", true, "" },
	};
	scoped_arena a = { 0 };
	struct value map;

	CHECK_OK(json_parse(&a, BYTES_STR(labels), &map));
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf out = { 0 };
		struct selector *sel;

		CHECK_OK(selector_parse_labels(&a, rows[i].text, &sel));
		if (selector_match_labels(sel, &map) != rows[i].match)
			test_fail(__FILE__, __LINE__, "%s: want %d", rows[i].text, rows[i].match);
		selector_format(sel, &out);
		buf_add_byte(&out, 0);
		CHECK_STR((const char *)out.data, rows[i].printed);
	}
}

TEST(selector, invalid_selectors_are_rejected)
{
	static const char *const rows[][2] = {
		{ "a b", "unable to parse requirement: found 'b', expected: in, notin, =, ==, !=, "
			 "gt, lt" },
		{ "a=b c", "found 'c', expected: ',' or 'end of string'" },
		{ "a,", "found '', expected: identifier after ','" },
		{ "=a", "found '=', expected: !, identifier, or 'end of string'" },
		{ "a in b", "unable to parse requirement: found 'b' expected: '('" },
		{ "a in (b", "unable to parse requirement: found '', expected: ',' or ')'" },
		{ "a in (",
		  "unable to parse requirement: found '', expected: ',', ')' or identifier" },
		{ "a in (b,",
		  "unable to parse requirement: found '', expected: ',', or identifier" },
		{ "a>b", "unable to parse requirement: values[0]: Invalid value: \"b\": for 'Gt', "
			 "'Lt' operators, the value must be an integer" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct selector *sel;
		struct err *e = selector_parse_labels(&a, rows[i][0], &sel);

		if (e == NULL)
			test_fail(__FILE__, __LINE__, "%s was taken", rows[i][0]);
		CHECK_STR(e->message, rows[i][1]);
		err_free(e);
	}
}

TEST(selector, label_selector_objects)
{
	static const struct {
		const char *json;
		const char *printed;
		bool match;
	} rows[] = {
		{ "{}", "", true },
		{ "{\"matchLabels\":{\"b\":\"1\",\"a\":\"2\"}}", "a=2,b=1", false },
		{ "{\"matchExpressions\":[{\"key\":\"a\",\"operator\":\"In\",\"values\":[\"z\","
		  "\"2\"]},{\"key\":\"q\",\"operator\":\"DoesNotExist\"}]}",
		  "a in (2,z),!q", true },
		{ "{\"matchExpressions\":[{\"key\":\"a\",\"operator\":\"In\",\"values\":[\"2\","
		  "\"1\",\"2\"]}]}",
		  "a in (1,2,2)", true },
	};
	scoped_arena a = { 0 };
	struct value labels;
	struct value v;
	struct selector *sel;

	CHECK_OK(json_parse(&a, BYTES_STR("{\"a\":\"2\"}"), &labels));
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf out = { 0 };

		CHECK_OK(json_parse(&a, BYTES_STR(rows[i].json), &v));
		CHECK_OK(selector_from_value(&a, &v, &sel));
		selector_format(sel, &out);
		buf_add_byte(&out, 0);
		CHECK_STR((const char *)out.data, rows[i].printed);
		CHECK(selector_match_labels(sel, &labels) == rows[i].match);
	}
	CHECK_OK(selector_from_value(&a, NULL, &sel));
	CHECK(sel != NULL && !selector_match_labels(sel, &labels));
	CHECK_OK(json_parse(
		&a, BYTES_STR("{\"matchExpressions\":[{\"key\":\"a\",\"operator\":\"Like\"}]}"),
		&v));
	CHECK_ERR(selector_from_value(&a, &v, &sel), ERR_INVALID);
	CHECK_OK(json_parse(&a, BYTES_STR("{\"matchLabels\":{\"a\":\"no_\"}}"), &v));
	CHECK_ERR(selector_from_value(&a, &v, &sel), ERR_BAD_REQUEST);
	CHECK_OK(json_parse(&a, BYTES_STR("{\"matchLabels\":{\"a b\":\"c\"}}"), &v));
	CHECK_ERR(selector_from_value(&a, &v, &sel), ERR_BAD_REQUEST);
}

TEST(selector, the_source_of_an_event_is_its_component_or_its_controller)
{
	static const struct {
		const char *event, *fields;
		bool match;
	} rows[] = {
		{ "{\"source\":{\"component\":\"kubelet\"}}", "source=kubelet", true },
		{ "{\"source\":{\"component\":\"kubelet\"}}", "source=other", false },
		{ "{\"source\":{},\"reportingComponent\":\"s\"}", "source=s", true },
		{ "{\"source\":{\"component\":\"k\"},\"reportingComponent\":\"s\"}", "source=s",
		  false },
	};
	const struct schema_kind *kind = schema_resource("", "v1", "events");

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct selector *sel;
		struct value v;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		CHECK_OK(codec_json_read(&a, type_builtin(K8S_CORE_V1_EVENT),
					 BYTES_STR(rows[i].event), NULL, &v));
		CHECK_OK(selector_parse(&a, &schema_builtin, kind, "", rows[i].fields, "", &sel));
		if (selector_match_value(sel, &v) != rows[i].match)
			test_fail(__FILE__, __LINE__, "%s %s", rows[i].event, rows[i].fields);
	}
}

TEST(selector, stored_bytes_and_trees_match_alike)
{
	static const char pod[] = "{\"metadata\":{\"name\":\"p\",\"namespace\":\"ns\",\"labels\":{"
				  "\"app\":\"web\"}},\"spec\":{\"nodeName\":\"n1\"},"
				  "\"status\":{\"phase\":\"Running\"}}";
	static const struct {
		const char *labels;
		const char *fields;
		bool match;
	} rows[] = {
		{ "app=web", "", true },
		{ "app=db", "", false },
		{ "", "metadata.name=p", true },
		{ "", "metadata.name=q", false },
		{ "", "metadata.namespace!=ns", false },
		{ "", "spec.nodeName=n1", true },
		{ "", "spec.nodeName=", false },
		{ "app", "spec.nodeName=n1,status.phase!=Failed", true },
		{ "", "spec.nodeName=n1,status.phase=Failed", false },
		{ "", "status.podIP=", true },
		{ "", "", true },
	};
	const struct schema_kind *kind = schema_resource("", "v1", "pods");
	struct type t = type_builtin(K8S_CORE_V1_POD);
	scoped_buf stored = { 0 };
	scoped_arena a = { 0 };
	struct selector *sel;
	struct value v;

	CHECK_OK(codec_json_read(&a, t, BYTES_STR(pod), NULL, &v));
	codec_storage_write(t, NULL, &v, &stored);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK_OK(selector_parse(&a, &schema_builtin, kind, rows[i].labels, rows[i].fields,
					"ns", &sel));
		if (selector_match_stored(sel, &schema_builtin, kind, buf_bytes(&stored), &a) !=
		    rows[i].match)
			test_fail(__FILE__, __LINE__, "'%s' '%s': want %d", rows[i].labels,
				  rows[i].fields, rows[i].match);
		CHECK(selector_match_value(sel, &v) == rows[i].match);
	}
	CHECK_ERR(selector_parse(&a, &schema_builtin, kind, "", "spec.foo=1", "ns", &sel),
		  ERR_BAD_REQUEST);
	CHECK_ERR(selector_parse(&a, &schema_builtin, kind, "", "spec.nodeName", "ns", &sel),
		  ERR_BAD_REQUEST);
	CHECK_OK(selector_parse(&a, &schema_builtin, kind, "", "metadata.name=a\\,b", "ns", &sel));
	CHECK_STR(selector_demanded(sel, "metadata.name"), "a,b");
	CHECK(selector_demanded(sel, "metadata.namespace") == NULL);
}

/* Of an object with and without the field. */
TEST(selector, fields_are_read_from_stored_bytes)
{
	static const struct {
		const char *group, *resource, *field, *object, *value;
		const char *absent; /* The value without the field. */
		bool has_key;       /* An index can find the selector. */
	} rows[] = {
		{ "", "pods", "metadata.name", "{\"metadata\":{\"name\":\"x\"}}", "x", "", true },
		{ "", "pods", "spec.nodeName", "{\"spec\":{\"nodeName\":\"x\"}}", "x", "", true },
		{ "", "pods", "spec.host", "{\"spec\":{\"nodeName\":\"x\"}}", "x", "", true },
		{ "", "pods", "spec.hostNetwork", "{\"spec\":{\"hostNetwork\":true}}", "true",
		  "false", true },
		{ "", "pods", "status.phase", "{\"status\":{\"phase\":\"Failed\"}}", "Failed", "",
		  true },
		{ "", "pods", "status.podIPs", "{\"status\":{\"podIPs\":[{\"ip\":\"::1\"}]}}",
		  "::1", "", false },
		{ "", "nodes", "spec.unschedulable", "{\"spec\":{\"unschedulable\":true}}", "true",
		  "false", true },
		{ "", "secrets", "type", "{\"type\":\"x\"}", "x", "", true },
		{ "", "services", "spec.type", "{\"spec\":{\"type\":\"x\"}}", "x", "", true },
		{ "", "replicationcontrollers", "status.replicas", "{\"status\":{\"replicas\":3}}",
		  "3", "0", false },
		{ "", "events", "involvedObject.name", "{\"involvedObject\":{\"name\":\"x\"}}", "x",
		  "", true },
		{ "", "events", "source", "{\"source\":{\"component\":\"x\"}}", "x", "", false },
		{ "events.k8s.io", "events", "regarding.name",
		  "{\"involvedObject\":{\"name\":\"x\"}}", "x", "", true },
		{ "batch", "jobs", "metadata.namespace", "{\"metadata\":{\"namespace\":\"x\"}}",
		  "x", "", true },
		{ "batch", "jobs", "status.successful", "{\"status\":{\"succeeded\":3}}", "3", "0",
		  false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct schema_kind *kind =
			schema_resource(rows[i].group, "v1", rows[i].resource);
		struct type t = kind_storage_type(&schema_builtin, kind);
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		for (int absent = 0; absent < 2; absent++) {
			const char *want = absent ? rows[i].absent : rows[i].value;
			const char *json = absent ? "{}" : rows[i].object;
			scoped_buf stored = { 0 };
			struct selector *is, *is_not;
			struct selector_key key;
			struct value v;

			CHECK_OK(codec_json_read(&a, t, BYTES_STR(json), NULL, &v));
			codec_storage_write(t, NULL, &v, &stored);
			CHECK_OK(selector_parse(&a, &schema_builtin, kind, "",
						arena_printf(&a, "%s=%s", rows[i].field, want), "",
						&is));
			CHECK_OK(selector_parse(&a, &schema_builtin, kind, "",
						arena_printf(&a, "%s!=%s", rows[i].field, want), "",
						&is_not));
			if (!selector_match_stored(is, &schema_builtin, kind, buf_bytes(&stored),
						   &a) ||
			    selector_match_stored(is_not, &schema_builtin, kind, buf_bytes(&stored),
						  &a))
				test_fail(__FILE__, __LINE__, "%s=%s: no match", rows[i].field,
					  want);
			CHECK(!selector_key(is_not, &key));
			CHECK(selector_key(is, &key) == rows[i].has_key);
			if (!rows[i].has_key)
				continue;
			CHECK(bytes_eq_str(key.value, want));
			CHECK(bytes_eq(key.read(buf_bytes(&stored), key.name), key.value));
			CHECK(key.read(BYTES_STR("{}"), key.name).data == NULL);
		}
	}
}

TEST(selector, an_index_finds_selectors_by_a_single_value)
{
	static const struct {
		const char *labels, *fields;
		const char *value; /* NULL: none. */
	} rows[] = {
		{ "app=web", "", "web" },
		{ "app in (web)", "", "web" },
		{ "app in (web,db)", "", NULL },
		{ "app", "", NULL },
		{ "app!=web", "", NULL },
		{ "!a,b=c", "", "c" },
		{ "app=web", "spec.nodeName=n", "n" },
		{ "", "spec.nodeName!=n,status.phase=Failed", "Failed" },
		{ "", "metadata.namespace=x,spec.hostNetwork=false,spec.nodeName=n", "n" },
		{ "app=web", "status.phase=Failed", "web" },
		{ "", "", NULL },
	};
	static const char pod[] =
		"{\"metadata\":{\"labels\":{\"app\":\"web\",\"b\":\"c\"}},"
		"\"spec\":{\"nodeName\":\"n\"},\"status\":{\"phase\":\"Failed\"}}";
	struct type t = type_builtin(K8S_CORE_V1_POD);
	scoped_buf stored = { 0 };
	scoped_arena a = { 0 };
	struct value v;

	CHECK_OK(codec_json_read(&a, t, BYTES_STR(pod), NULL, &v));
	codec_storage_write(t, NULL, &v, &stored);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct selector_key key;
		struct selector *sel;

		CHECK_OK(selector_parse(&a, &schema_builtin, schema_resource("", "v1", "pods"),
					rows[i].labels, rows[i].fields, "", &sel));
		CHECK(selector_key(sel, &key) == (rows[i].value != NULL));
		if (rows[i].value == NULL)
			continue;
		CHECK(bytes_eq_str(key.value, rows[i].value));
		CHECK(bytes_eq(key.read(buf_bytes(&stored), key.name), key.value));
	}
}

TEST(selector, long_sets_are_matched_quickly)
{
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	struct selector *sel;
	struct value map;

	buf_add_str(&text, "k in (v");
	for (int i = 60000; i > 0; i--)
		buf_printf(&text, ",v%d,v%d", i, i);
	buf_add_str(&text, ")");
	buf_add_byte(&text, 0);
	CHECK_OK(selector_parse_labels(&a, (const char *)text.data, &sel));
	CHECK_OK(json_parse(&a, BYTES_STR("{\"k\":\"v59999\"}"), &map));
	CHECK(selector_match_labels(sel, &map));
	CHECK_OK(json_parse(&a, BYTES_STR("{\"k\":\"v60001\"}"), &map));
	CHECK(!selector_match_labels(sel, &map));
}

TEST(selector, number_of_requirements_is_limited)
{
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	struct selector *sel;

	for (int i = 0; i < LIMIT_SELECTOR_REQUIREMENTS; i++)
		buf_printf(&text, "%sa%d", i > 0 ? "," : "", i);
	buf_add_byte(&text, 0);
	CHECK_OK(selector_parse_labels(&a, (const char *)text.data, &sel));
	text.len--;
	buf_add_str(&text, ",b");
	buf_add_byte(&text, 0);
	CHECK_ERR(selector_parse_labels(&a, (const char *)text.data, &sel), ERR_BAD_REQUEST);
}
