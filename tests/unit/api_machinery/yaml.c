/* SPDX-License-Identifier: Apache-2.0 */
/* Reading and writing YAML. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/yaml.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/api_machinery/sample.h"

TEST(yaml, documents_are_converted_to_json)
{
	static const char *const rows[][2] = {
		{ "a: 1\nb: [x, 'y', \"z\"]\nc:\n- d: true\n  e: ~\n",
		  "{\"a\":1,\"b\":[\"x\",\"y\",\"z\"],\"c\":[{\"d\":true,\"e\":null}]}" },
		{ "on: off\n1: 2\n", "{\"true\":false,\"1\":2}" },
		{ "a: 0x10\nb: 010\nc: 1_000\nd: 1.5\ne: 1e3\nf: -7\ng: 0b11\n",
		  "{\"a\":16,\"b\":8,\"c\":1000,\"d\":1.5,\"e\":1000,\"f\":-7,\"g\":3}" },
		{ "a: \"1\"\nb: '2'\nc: !!str 3\n", "{\"a\":\"1\",\"b\":\"2\",\"c\":\"3\"}" },
		{ "t: 2026-01-02T03:04:05Z\n", "{\"t\":\"2026-01-02T03:04:05Z\"}" },
		{ "a: |\n  x\n  y\nb: >-\n  x\n  y\n", "{\"a\":\"x\\ny\\n\",\"b\":\"x y\"}" },
		{ "base: &b {p: 1, q: 2}\nuse:\n  <<: *b\n  q: 3\n",
		  "{\"base\":{\"p\":1,\"q\":2},\"use\":{\"q\":3,\"p\":1}}" },
		{ "{a: 1, c: 1, <<: [{a: 2, b: 2}, {a: 3}], b: 4}", "{\"a\":2,\"c\":1,\"b\":4}" },
		{ "[_1, 1_0.5, 1_e1, ._]", "[\"_1\",10.5,10,\"._\"]" },
		{ "[!own 1, !own true, ! 2, !!int '3']", "[\"1\",\"true\",\"2\",3]" },
		{ "!!binary |\n  aGVs\n  bG8=\n", "\"hello\"" },
		{ "", "null" },
		{ "{\"json\": [1]}", "{\"json\":[1]}" },
		{ "a: 1.2.3\nb: 1Gi\nc: 100m\n", "{\"a\":\"1.2.3\",\"b\":\"1Gi\",\"c\":\"100m\"}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct bytes json;

		arena_init(&a, 0);
		CHECK_OK(yaml_to_json(&a, BYTES_STR(rows[i][0]), &json));
		CHECK_STR(arena_strndup(&a, (const char *)json.data, json.len), rows[i][1]);
	}
}

/* Few nodes, but each alias is nested in the value of the next one. */
TEST(yaml, aliases_respect_the_depth_limit)
{
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	struct bytes json;

	buf_add_str(&text, "a0: &a0 [x]\n");
	for (int i = 1; i < 20; i++) {
		buf_printf(&text, "a%d: &a%d ", i, i);
		for (int j = 0; j < 200; j++)
			buf_add_byte(&text, '[');
		buf_printf(&text, "*a%d", i - 1);
		for (int j = 0; j < 200; j++)
			buf_add_byte(&text, ']');
		buf_add_byte(&text, '\n');
	}
	CHECK_ERR(yaml_to_json(&a, buf_bytes(&text), &json), ERR_BAD_REQUEST);
}

TEST(yaml, invalid_documents_are_rejected)
{
	static const char *const rows[][2] = {
		{ "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: x\n bad: indent\n",
		  "yaml: line 4: did not find expected key" },
		{ "a: *b\n", "yaml: unknown anchor 'b' referenced" },
		{ "a: .inf\n", "json: unsupported value: .inf" },
	};
	scoped_buf laughs = { 0 };
	scoped_arena a = { 0 };
	struct bytes json;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct err *e = yaml_to_json(&a, BYTES_STR(rows[i][0]), &json);

		CHECK(e != NULL);
		CHECK_STR(e->message, rows[i][1]);
		err_free(e);
	}
	buf_add_str(&laughs, "a0: &a0 [x,x,x,x,x,x,x,x,x,x]\n");
	for (int i = 1; i < 9; i++) {
		buf_printf(&laughs, "a%d: &a%d [", i, i);
		for (int j = 0; j < 10; j++)
			buf_printf(&laughs, "%s*a%d", j > 0 ? "," : "", i - 1);
		buf_add_str(&laughs, "]\n");
	}
	CHECK_ERR(yaml_to_json(&a, buf_bytes(&laughs), &json), ERR_BAD_REQUEST);
}

static void add_repeated(struct buf *to, const char *text, size_t count)
{
	for (size_t i = 0; i < count; i++)
		buf_add_str(to, text);
}

static void check_refused(struct arena *a, struct bytes yaml, const char *why)
{
	struct value v;
	scoped_err struct err *e = yaml_parse(a, yaml, &v);

	CHECK(e != NULL && e->code == ERR_BAD_REQUEST && strstr(e->message, why) != NULL);
}

TEST(yaml, aliases_count_the_bytes_that_they_copy)
{
	/* The text as a value, as a key, and behind another alias. */
	static const char *const forms[][2] = {
		{ "- &a ", "\n" },
		{ "- &a {? ", ": 1}\n" },
		{ "- &b ", "\n- &a [*b]\n" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
		scoped_buf text = { 0 };
		scoped_arena a = { 0 };
		struct value v;

		arena_init(&a, 0);
		buf_add_str(&text, forms[i][0]);
		add_repeated(&text, "0123456789abcdef", 4096);
		buf_add_str(&text, forms[i][1]);
		add_repeated(&text, "- *a\n", 46);
		CHECK_OK(yaml_parse(&a, buf_bytes(&text), &v));
		add_repeated(&text, "- *a\n", 3);
		check_refused(&a, buf_bytes(&text), "excessive aliasing");
	}
}

TEST(yaml, nested_merge_keys_count_the_members_that_they_copy)
{
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	struct bytes json;

	CHECK_OK(yaml_to_json(&a, BYTES_STR("{<<: {a: 1, b: 1}, <<: {b: 2}}"), &json));
	CHECK(bytes_eq_str(json, "{\"b\":2,\"a\":1}"));
	add_repeated(&text, "{<<: ", 200);
	buf_add_str(&text, "{");
	for (int i = 0; i < 1000; i++)
		buf_printf(&text, "k%d,", i);
	add_repeated(&text, "}", 201);
	check_refused(&a, buf_bytes(&text), "excessive aliasing");
}

TEST(yaml, nothing_of_a_configuration_is_ignored)
{
	static const char *const refused[][2] = {
		{ "a: 1\nb: 2\na: 3\n", "yaml: line 3: key \"a\" already set in map" },
		{ "a: 1\n---\n---\nb: 2\n", "yaml: document 3: only one document is allowed" },
	};
	scoped_arena a = { 0 };
	struct value v;

	CHECK_OK(yaml_parse_config(&a, BYTES_STR("---\n# x\n---\na: 1\n---\n"), &v));
	CHECK_INT(value_integer(value_get(&v, "a")), 1);
	for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
		scoped_err struct err *e = yaml_parse_config(&a, BYTES_STR(refused[i][0]), &v);

		CHECK(e != NULL);
		CHECK_STR(e->message, refused[i][1]);
	}
}

TEST(yaml, tag_directives_are_bounded)
{
	scoped_buf many = { 0 };
	scoped_buf large = { 0 };
	scoped_arena a = { 0 };
	struct value v;

	CHECK_OK(yaml_parse(&a, BYTES_STR("%TAG !y! tag:yaml.org,2002:\n--- !y!str 1"), &v));
	CHECK(value_is(&v, "1"));
	for (int i = 0; i < 150000; i++)
		buf_printf(&many, "%%TAG !t%d! x\n", i);
	check_refused(&a, buf_bytes(&many), "too many %TAG directives");
	buf_add_str(&large, "%TAG !t! ");
	add_repeated(&large, "x", 2000);
	buf_add_str(&large, "\n--- [!t!a 1]");
	check_refused(&a, buf_bytes(&large), "line 2: tag is longer than 1024 bytes");
}

TEST(yaml, json_is_written_in_block_style)
{
	static const char json[] =
		"{\"kind\":\"X\",\"b\":{},\"a\":[{\"num\":\"1\",\"m\":[1,[2]]},\"true\",\"a: "
		"b\",\"x\\ny\\n\",\"\",\"2026-01-02T03:04:05Z\"],\"z\":null}";
	scoped_buf out = { 0 };

	yaml_from_json(BYTES_STR(json), &out);
	buf_add_byte(&out, 0);
	CHECK_STR((const char *)out.data,
		  "a:\n- m:\n  - 1\n  - - 2\n  num: \"1\"\n- \"true\"\n- \"a: b\"\n- |\n  x\n  "
		  "y\n- \"\"\n- \"2026-01-02T03:04:05Z\"\nb: {}\nkind: X\nz: null\n");
}

TEST(yaml, written_documents_can_be_read)
{
	struct rng r;

	rng_seed(&r, test_seed());
	for (int n = 0; n < 100; n++) {
		struct type t = type_builtin(n % 2 == 0 ? K8S_CORE_V1_POD : K8S_APPS_V1_DEPLOYMENT);
		scoped_buf json = { 0 };
		scoped_buf yaml = { 0 };
		scoped_arena a = { 0 };
		struct value v;
		struct value want;
		struct value got;

		arena_init(&a, 0);
		v = sample_object(&a, &r, t, 300, 5);
		codec_json_write(t, &v, NULL, &json);
		yaml_from_json(buf_bytes(&json), &yaml);
		CHECK_OK(json_parse(&a, buf_bytes(&json), &want));
		CHECK_OK(yaml_parse(&a, buf_bytes(&yaml), &got));
		if (!value_equal(&a, &got, &want))
			test_fail(__FILE__, __LINE__, "%.*s", (int)yaml.len,
				  (const char *)yaml.data);
	}
}

/* As keys, values and items, in the first column too. */
TEST(yaml, any_text_is_read_back_as_the_same_text)
{
	static const char *const parts[] = { ".", "..",   "-",   " ",  ":",  "#",         "?",
					     "1", "e",    "0",   "x",  "_",  "y",         "no",
					     "~", "inf",  "nan", "a",  "+",  "/",         ",",
					     "'", "null", "\n",  "\t", "<<", "2026-01-02" };
	struct rng r;

	rng_seed(&r, test_seed());
	for (int n = 0; n < 5000; n++) {
		scoped_buf text = { 0 };
		scoped_buf json = { 0 };
		scoped_buf yaml = { 0 };
		struct value want, got;
		scoped_arena a = { 0 };

		for (uint64_t i = rng_below(&r, 5); i < 5; i++)
			buf_add_str(&text, parts[rng_below(&r, ARRAY_SIZE(parts))]);
		arena_init(&a, 0);
		want = value_object();
		value_set_key(&a, &want, buf_bytes(&text), value_text(buf_bytes(&text)));
		value_append(&a, value_need_list(&a, &want, "list"), value_text(buf_bytes(&text)));
		if (n % 4 == 0)
			want = value_text(buf_bytes(&text));
		json_write(&json, &want);
		yaml_from_json(buf_bytes(&json), &yaml);
		CHECK_OK(yaml_parse(&a, buf_bytes(&yaml), &got));
		if (!value_equal(&a, &got, &want))
			test_fail(__FILE__, __LINE__, "%.*s", (int)yaml.len,
				  (const char *)yaml.data);
	}
}

TEST(yaml, line_breaks_of_yaml_are_escaped)
{
	static const char json[] = "{\"a\\u0085b\":\"x\\ny\\u0085z\",\"c\":[\"x\\ny\\u2028z\"]}";
	scoped_buf yaml = { 0 };
	scoped_arena a = { 0 };
	struct value want, got;

	yaml_from_json(BYTES_STR(json), &yaml);
	CHECK_OK(json_parse(&a, BYTES_STR(json), &want));
	CHECK_OK(yaml_parse(&a, buf_bytes(&yaml), &got));
	CHECK(value_equal(&a, &got, &want));
}

TEST(yaml, text_that_kubectl_reads_otherwise_is_quoted)
{
	static const char *const rows[][2] = {
		{ "1_0.5", "k: \"1_0.5\"\n" },
		{ "a_1", "k: a_1\n" },
		{ "a\x7f", "k: \"a\\u007f\"\n" },
		{ "a\xc2\x9f\n", "k: \"a\\u009f\\n\"\n" },
		{ "a\xef\xbb\xbf\n", "k: \"a\\ufeff\\n\"\n" },
		{ "a\xef\xbf\xbf", "k: \"a\\uffff\"\n" },
		{ "\xc2\xa0\xe2\x82\xac\n", "k: |\n  \xc2\xa0\xe2\x82\xac\n" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct value written = value_object(), read;
		scoped_buf out = { 0 };

		value_set_str(&a, &written, "k", rows[i][0]);
		yaml_from_json(BYTES_STR(arena_json_text(&a, &written)), &out);
		CHECK_STR(arena_text(&a, buf_bytes(&out)), rows[i][1]);
		CHECK_OK(yaml_parse(&a, buf_bytes(&out), &read));
		CHECK(value_equal(&a, &read, &written));
	}
}

TEST(yaml, markup_is_not_escaped)
{
	scoped_buf yaml = { 0 };

	yaml_from_json(BYTES_STR("{\"<k>\":\"<a>&\\\\u003c\\\\<\"}"), &yaml);
	buf_add_byte(&yaml, 0);
	CHECK_STR((const char *)yaml.data, "\"<k>\": \"<a>&\\\\u003c\\\\<\"\n");
}

TEST(yaml, corrupt_documents_do_not_crash)
{
	static const char alphabet[] = ":- \n[]{}&*!|>'\"%#,abc01~<";
	struct rng r;

	rng_seed(&r, test_seed());
	for (int n = 0; n < 3000; n++) {
		char text[64];
		size_t len = rng_below(&r, sizeof(text));
		scoped_arena a = { 0 };
		struct value v;

		for (size_t i = 0; i < len; i++)
			text[i] = alphabet[rng_below(&r, sizeof(alphabet) - 1)];
		arena_init(&a, 0);
		err_free(yaml_parse(&a, BYTES(text, len), &v));
	}
}

TEST(json, indentation_accepts_input_in_pieces)
{
	static const char text[] =
		"{\"a\":[],\"b\":{},\"c\":[1,{\"d\":\"x,{\\\"}: \\\\\"}],\"e\":null}\n";
	static const char want[] = "{\n"
				   "  \"a\": [],\n"
				   "  \"b\": {},\n"
				   "  \"c\": [\n"
				   "    1,\n"
				   "    {\n"
				   "      \"d\": \"x,{\\\"}: \\\\\"\n"
				   "    }\n"
				   "  ],\n"
				   "  \"e\": null\n"
				   "}";

	for (size_t piece = 1; piece <= sizeof(text) - 1; piece++) {
		struct json_indent indent = { 0 };
		scoped_buf out = { 0 };

		for (size_t at = 0; at < sizeof(text) - 1; at += piece)
			json_indent(&indent, BYTES(text + at, min(piece, sizeof(text) - 1 - at)),
				    &out);
		buf_add_byte(&out, 0);
		CHECK_STR((const char *)out.data, want);
	}
}

TEST(yaml, duplicate_keys_are_reported_with_their_line)
{
	struct codec_problems repeated = { 0 };
	struct bytes json;
	scoped_arena a = { 0 };

	CHECK_OK(yaml_to_json_strict(&a, BYTES_STR("a: 1\nb:\n  c: 1\n  c: 2\na: 3\n"), &repeated,
				     &json));
	CHECK_STR(arena_strndup(&a, (const char *)json.data, json.len),
		  "{\"a\":3,\"b\":{\"c\":2}}");
	CHECK_STR(yaml_repeated_text(&a, &repeated),
		  "yaml: unmarshal errors:\n  line 4: key \"c\" already set in map\n"
		  "  line 5: key \"a\" already set in map");
}

TEST(yaml, indentation_does_not_multiply_deep_values)
{
	scoped_buf json = { 0 };
	scoped_buf yaml = { 0 };
	scoped_buf pretty = { 0 };
	scoped_arena a = { 0 };
	struct bytes again;

	add_repeated(&json, "[", 200);
	add_repeated(&json, "0,", 20000);
	buf_add_str(&json, "0");
	add_repeated(&json, "]", 200);
	yaml_from_json(buf_bytes(&json), &yaml);
	json_indent(&(struct json_indent){ 0 }, buf_bytes(&json), &pretty);
	CHECK(yaml.len < 2 * json.len && pretty.len < 2 * json.len);
	CHECK_OK(yaml_to_json(&a, buf_bytes(&yaml), &again));
	CHECK(bytes_eq(again, buf_bytes(&json)));
	CHECK_OK(yaml_to_json(&a, buf_bytes(&pretty), &again));
	CHECK(bytes_eq(again, buf_bytes(&json)));
}

TEST(json, values_are_counted_without_parsing)
{
	static const struct {
		const char *text;
		size_t count;
	} rows[] = {
		{ "1", 1 },
		{ "[ ]", 1 },
		{ "[0,0]", 3 },
		{ "[{},[[]]]", 4 },
		{ "{\"a,[\":\"\\\",{\", \"b\":[\"\\\\\",1]}", 5 },
		{ "[\"open\\", 2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(json_count_values(BYTES_STR(rows[i].text)), rows[i].count);
}

TEST(yaml, text_that_is_no_json_is_written_unchanged)
{
	scoped_buf out = { 0 };

	yaml_from_json(BYTES_STR("[1,"), &out);
	CHECK(bytes_eq_str(buf_bytes(&out), "[1,\n"));
}

TEST(yaml, has_the_same_limit_of_values_as_json)
{
	for (int beyond = 0; beyond < 2; beyond++) {
		scoped_buf text = { 0 };
		scoped_arena a = { 0 };
		struct value v;
		struct err *as_json, *as_yaml;

		arena_init(&a, 0);
		buf_add_str(&text, "{\"a\": [0");
		for (int64_t values = 3; values < LIMIT_OBJECT_VALUES + beyond; values++)
			buf_add_str(&text, ",0");
		buf_add_str(&text, "]}");
		as_json = json_check_values(buf_bytes(&text));
		as_yaml = yaml_parse(&a, buf_bytes(&text), &v);
		CHECK_INT(as_json != NULL && as_json->code == ERR_TOO_LARGE, beyond);
		CHECK_INT(as_yaml != NULL && as_yaml->code == ERR_TOO_LARGE, beyond);
		err_free(as_json);
		err_free(as_yaml);
	}
}
