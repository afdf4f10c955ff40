/* SPDX-License-Identifier: Apache-2.0 */
/* Custom resources: pruning, defaulting, validation and rules. */
#include "api/machinery/custom/custom.h"
#include "api/machinery/custom/custom_rules.h"
#include "api/machinery/custom/json_path.h"
#include "api/machinery/defaults.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/patch/managed_fields.h"
#include "tests/lib/test.h"

#define DEFINITION                                                                                 \
	"{\"spec\":{\"group\":\"x.io\",\"scope\":\"Namespaced\",\"versions\":[{\"name\":\"v1\","   \
	"\"served\":true,\"storage\":true,\"schema\":{\"openAPIV3Schema\":%s}}]},\"status\":{"     \
	"\"acceptedNames\":{\"plural\":\"things\",\"singular\":\"thing\",\"kind\":\"Thing\","      \
	"\"listKind\":\"ThingList\"}}}"
#define OF_SPEC(text) "{\"type\":\"object\",\"properties\":{\"spec\":" text "}}"

static struct custom *kind_of(struct arena *a, const char *schema)
{
	struct custom *c = NULL;
	struct value definition;

	CHECK_OK(json_parse(a, BYTES_STR(arena_printf(a, DEFINITION, schema)), &definition));
	json_numbers(&definition);
	CHECK_OK(custom_new(&definition, "v1", 1, CUSTOM_WHOLE, &c));
	return c;
}

static struct value spec_of(struct arena *a, const char *spec)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(arena_printf(a, "{\"spec\":%s}", spec)), &v));
	json_numbers(&v);
	return v;
}

static const char *text_of(const struct field_errors *errors)
{
	const char *text = "";

	for (size_t i = 0; i < errors->count; i++)
		text = arena_printf(errors->arena, "%s%s%s: %s", text, i == 0 ? "" : "\n",
				    errors->items[i].path,
				    field_error_text(errors->arena, &errors->items[i]));
	return text;
}

static const char *print_findings(struct arena *a, const struct custom *c, const char *spec,
				  const char *old)
{
	struct field_errors errors = { .arena = a };
	struct value v = spec_of(a, spec), before = old == NULL ? value_null() : spec_of(a, old);
	const char *text = "";

	custom_check_value(c->root, "", &v, old == NULL ? NULL : &before, &errors);
	for (size_t i = 0; i < errors.count; i++)
		text = arena_printf(a, "%s%s%s: %s", text, i == 0 ? "" : "\n", errors.items[i].path,
				    field_error_text(a, &errors.items[i]));
	return text;
}

#define LIST_MAP                                                                                   \
	"{\"type\":\"array\",\"x-kubernetes-list-type\":\"map\","                                  \
	"\"x-kubernetes-list-map-keys\":[\"k\"],\"items\":{\"type\":\"object\",\"required\":["     \
	"\"k\"],"                                                                                  \
	"\"properties\":{\"k\":{\"type\":\"string\"},\"v\":{\"type\":\"string\",\"enum\":[\"q\"]}" \
	"}}}"

TEST(custom, values_are_validated)
{
	static const struct {
		const char *schema, *spec, *old, *want;
	} rows[] = {
		{ "{\"type\":\"integer\",\"minimum\":2}", "1", NULL,
		  "spec: Invalid value: 1: spec in body should be greater than or equal to 2" },
		{ "{\"type\":\"integer\",\"minimum\":2}", "2", NULL, "" },
		/* Errors in unchanged values are ignored. */
		{ "{\"type\":\"integer\",\"minimum\":2}", "1", "1", "" },
		{ "{\"type\":\"integer\",\"minimum\":2}", "0", "1",
		  "spec: Invalid value: 0: spec in body should be greater than or equal to 2" },
		{ "{\"type\":\"string\"}", "1", NULL,
		  "spec: Invalid value: \"integer\": spec in body must be of type string: "
		  "\"integer\"" },
		{ "{\"type\":\"string\",\"nullable\":true}", "null", NULL, "" },
		{ "{\"type\":\"string\",\"maxLength\":2}", "\"\xc3\xa4\xc3\xb6\"", NULL, "" },
		{ "{\"type\":\"string\",\"maxLength\":2}", "\"abc\"", NULL,
		  "spec: Too long: may not be more than 2 bytes" },
		{ "{\"type\":\"string\",\"pattern\":\"^a+$\"}", "\"ab\"", NULL,
		  "spec: Invalid value: \"ab\": spec in body should match '^a+$'" },
		{ "{\"type\":\"string\",\"enum\":[\"a\",\"b\"]}", "\"c\"", NULL,
		  "spec: Unsupported value: \"c\": supported values: \"a\", \"b\"" },
		{ "{\"type\":\"string\",\"format\":\"ipv4\"}", "\"010.1.2.3\"", NULL, "" },
		{ "{\"type\":\"string\",\"format\":\"ipv4\"}", "\"::ffff:10.1.2.3\"", NULL, "" },
		{ "{\"type\":\"string\",\"format\":\"ipv4\"}", "\"fd00::1\"", NULL,
		  "spec: Invalid value: \"fd00::1\": spec in body must be of type ipv4: "
		  "\"fd00::1\"" },
		{ "{\"type\":\"string\",\"format\":\"ipv6\"}", "\"::ffff:10.1.2.3\"", NULL, "" },
		{ "{\"type\":\"string\",\"format\":\"cidr\"}", "\"010.1.2.3/08\"", NULL, "" },
		{ "{\"type\":\"string\",\"format\":\"date\"}", "\"2024-02-30\"", NULL,
		  "spec: Invalid value: \"2024-02-30\": spec in body must be of type date: "
		  "\"2024-02-30\"" },
		{ "{\"type\":\"object\",\"required\":[\"a\"],\"properties\":{\"a\":{\"type\":"
		  "\"string\"}}}",
		  "{}", NULL, "spec.a: Required value" },
		{ "{\"type\":\"array\",\"maxItems\":1,\"items\":{\"type\":\"integer\"}}", "[1,2]",
		  NULL, "spec: Too many: 2: must have at most 1 item" },
		{ "{\"x-kubernetes-int-or-string\":true}", "true", NULL,
		  "spec: Invalid value: \"boolean\": spec in body must be of type integer,string: "
		  "\"boolean\"" },
		{ "{\"x-kubernetes-int-or-string\":true}", "\"5%\"", NULL, "" },
		{ "{\"type\":\"number\",\"maximum\":5000000.5}", "6000000.25", NULL,
		  "spec: Invalid value: 6.00000025e+06: spec in body should be less than or equal "
		  "to 5.0000005e+06" },
		/* Above 2^53 a double is not treated as an integer. */
		{ "{\"type\":\"integer\"}", "1e15", NULL, "" },
		{ "{\"type\":\"integer\"}", "1e16", NULL,
		  "spec: Invalid value: \"number\": spec in body must be of type integer: "
		  "\"number\"" },
		{ "{\"type\":\"number\",\"multipleOf\":0.01}", "1.1", NULL, "" },
		{ "{\"type\":\"number\",\"multipleOf\":0.01}", "5", NULL,
		  "spec: Invalid value: 0: factor MultipleOf declared for spec must be positive: "
		  "0" },
		/* The order of items in a list-map is irrelevant. */
		{ LIST_MAP, "[{\"k\":\"b\",\"v\":\"y\"},{\"k\":\"a\",\"v\":\"x\"}]",
		  "[{\"k\":\"a\",\"v\":\"x\"},{\"k\":\"b\",\"v\":\"y\"}]", "" },
		{ LIST_MAP, "[{\"k\":\"b\",\"v\":\"z\"},{\"k\":\"a\",\"v\":\"x\"}]",
		  "[{\"k\":\"a\",\"v\":\"x\"},{\"k\":\"b\",\"v\":\"y\"}]",
		  "spec[0].v: Unsupported value: \"z\": supported values: \"q\"" },
		/* Formats of numbers are ignored. */
		{ "{\"type\":\"integer\",\"format\":\"int32\"}", "99999999999", NULL, "" },
		{ "{\"type\":\"integer\",\"format\":\"int32\"}", "2.5", NULL,
		  "spec: Invalid value: \"number\": spec in body must be of type integer: "
		  "\"number\"" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct custom *c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), rows[i].schema));

		CHECK_STR(print_findings(&a, c, rows[i].spec, rows[i].old), rows[i].want);
		custom_unref(c);
	}
}

#define RULES(list, more)                                                                          \
	"{\"type\":\"object\",\"x-kubernetes-validations\":[" list                                 \
	"],\"properties\":{\"a\":{\"type\":\"integer\"},\"b\":{\"type\":\"string\"}" more "}}"

TEST(custom, rules_are_evaluated)
{
	static const struct {
		const char *schema, *spec, *old, *want;
	} rows[] = {
		{ RULES("{\"rule\":\"self.a > 1\"}", ""), "{\"a\":1}", NULL,
		  "spec: Invalid value: failed rule: self.a > 1" },
		{ RULES("{\"rule\":\"self.a > 1\"}", ""), "{\"a\":2}", NULL, "" },
		{ RULES("{\"rule\":\"self.a > 1\",\"message\":\"too few\",\"fieldPath\":\".a\","
			"\"reason\":\"FieldValueForbidden\"}",
			""),
		  "{\"a\":1}", NULL, "spec.a: Forbidden: too few" },
		{ RULES("{\"rule\":\"self.a > 1\",\"messageExpression\":\"'not ' + "
			"string(self.a)\"}",
			""),
		  "{\"a\":1}", NULL, "spec: Invalid value: not 1" },
		/* Errors in unchanged values are ignored, those in changed ones are not. */
		{ RULES("{\"rule\":\"self.a > 1\"}", ""), "{\"a\":1}", "{\"a\":1}", "" },
		{ RULES("{\"rule\":\"self.a > 1\"}", ""), "{\"a\":0}", "{\"a\":1}",
		  "spec: Invalid value: failed rule: self.a > 1" },
		{ RULES("{\"rule\":\"self.a >= oldSelf.a\"}", ""), "{\"a\":1}", NULL, "" },
		{ RULES("{\"rule\":\"self.a >= oldSelf.a\"}", ""), "{\"a\":1}", "{\"a\":2}",
		  "spec: Invalid value: failed rule: self.a >= oldSelf.a" },
		{ RULES("{\"rule\":\"oldSelf.hasValue() || self.a == 1\",\"optionalOldSelf\":true}",
			""),
		  "{\"a\":2}", NULL,
		  "spec: Invalid value: failed rule: oldSelf.hasValue() || self.a == 1" },
		{ RULES("{\"rule\":\"self.b.size() > 0\"}", ""), "{\"a\":2}", NULL,
		  "spec: Invalid value: \"object\": no such key: b evaluating rule: self.b.size() "
		  "> 0" },
		{ RULES("", ",\"c\":{\"type\":\"array\",\"items\":{\"type\":\"string\","
			    "\"x-kubernetes-validations\":[{\"rule\":\"self != 'x'\"}]}}"),
		  "{\"c\":[\"y\",\"x\"]}", NULL,
		  "spec.c[1]: Invalid value: \"x\": failed rule: self != 'x'" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct custom *c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), rows[i].schema));
		struct field_errors errors = { .arena = &a }, warnings = { .arena = &a };
		struct value v = spec_of(&a, rows[i].spec),
			     old = rows[i].old == NULL ? value_null() : spec_of(&a, rows[i].old);

		custom_rules_check(c->root, &v, rows[i].old == NULL ? NULL : &old, &errors,
				   &warnings);
		CHECK_STR(text_of(&errors), rows[i].want);
		custom_unref(c);
	}
}

static void note_finding(void *data, const struct rule_finding *f)
{
	struct buf *out = data;

	buf_printf(out, "%s%s %s: %.*s", out->len == 0 ? "" : "\n", f->path, f->member,
		   (int)strcspn(f->text, "\n("), f->text);
}

#define TEXT_WITH_VALUES                                                                           \
	"{\"type\":\"string\",\"additionalProperties\":" RULES("{\"rule\":\"true\"}", "") "}"

TEST(custom, expensive_or_untyped_rules_are_rejected)
{
	static const struct {
		const char *schema, *want;
	} rows[] = {
		{ RULES("{\"rule\":\"self.b.size() < 5\"}", ""), "" },
		{ RULES("{\"rule\":\"self.c.all(x, self.c.all(y, x == y))\"}",
			",\"c\":{\"type\":\"array\",\"items\":{\"type\":\"string\"}}"),
		  "properties[spec] cost: estimated rule cost exceeds budget by factor of more "
		  "than "
		  "100x \nproperties[spec] cost: contributed to estimated rule cost total "
		  "exceeding "
		  "cost limit for entire OpenAPIv3 schema\n total: x-kubernetes-validations "
		  "estimated "
		  "rule cost total for entire OpenAPIv3 schema exceeds budget by factor of more "
		  "than "
		  "100x " },
		{ RULES("{\"rule\":\"self.c.all(x, self.c.all(y, x == y))\"}",
			",\"c\":{\"type\":\"array\",\"maxItems\":10,\"items\":{\"type\":\"string\","
			"\"maxLength\":10}}"),
		  "" },
		{ RULES("{\"rule\":\"self.nothing\"}", ""),
		  "properties[spec] rule: compilation failed: ERROR: <input>:1:5: undefined field "
		  "'nothing'" },
		{ TEXT_WITH_VALUES, "" },
		{ RULES("{\"rule\":\"true\"}", ",\"c\":" TEXT_WITH_VALUES),
		  "properties[spec].properties[c].additionalProperties : failed to convert to "
		  "declType for CEL validation rules" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct structural_set set = { .arena = &a };
		const struct structural *root;
		struct value schema;
		scoped_buf out = { 0 };

		CHECK_OK(json_parse(&a, BYTES_STR(arena_printf(&a, OF_SPEC("%s"), rows[i].schema)),
				    &schema));
		json_numbers(&schema);
		CHECK_OK(structural_new(&set, &schema, &root));
		custom_rules_compile(&set, root, "", note_finding, &out);
		buf_add_byte(&out, 0);
		CHECK_STR((const char *)out.data, rows[i].want);
		structural_set_deinit(&set);
	}
}

TEST(custom, lists_without_a_type_are_converted_once)
{
	scoped_arena a = { 0 };
	struct structural_set set = { .arena = &a };
	const char *text =
		"{\"x-kubernetes-preserve-unknown-fields\":true,\"properties\":{\"a\":" RULES(
			"{\"rule\":\"true\"}", "") "}}";
	const struct structural *root;
	struct value schema;
	scoped_buf out = { 0 };
	size_t before;

	for (int depth = 0; depth < 180; depth++)
		text = arena_printf(&a, "{\"type\":\"array\",\"items\":%s}", text);
	CHECK_OK(json_parse(&a, BYTES_STR(arena_printf(&a, OF_SPEC("%s"), text)), &schema));
	CHECK_OK(structural_new(&set, &schema, &root));
	before = a.used;
	custom_rules_compile(&set, root, "", note_finding, &out);
	CHECK_INT(out.len, 0);
	CHECK(a.used - before < (size_t)1024 * 1024);
	structural_set_deinit(&set);
}

TEST(custom, properties_that_rules_cannot_name_keep_one_type)
{
	scoped_arena a = { 0 };
	struct structural_set set = { .arena = &a };
	const char *text = "\"a\":{\"type\":\"string\"}";
	const struct structural *root;
	struct value schema;
	scoped_buf out = { 0 };
	size_t before;

	for (int i = 0; i < 500; i++)
		text = arena_printf(&a, "%s,\"a%d\":{\"type\":\"string\"}", text, i);
	for (int depth = 0; depth < 90; depth++)
		text = arena_printf(&a,
				    "\"a b\":{\"type\":\"object\",\"required\":[\"a b\"],"
				    "\"x-kubernetes-validations\":[{\"rule\":\"true\"}],"
				    "\"properties\":{%s}}",
				    text);
	text = arena_printf(&a, "{\"type\":\"object\",\"properties\":{%s}}", text);
	CHECK_OK(json_parse(&a, BYTES_STR(text), &schema));
	CHECK_OK(structural_new(&set, &schema, &root));
	before = a.used;
	custom_rules_compile(&set, root, "", note_finding, &out);
	CHECK_INT(out.len, 0);
	CHECK(a.used - before < (size_t)1024 * 1024);
	/* {"a b":…} has 9 bytes more than its member, and the innermost object is {}. */
	CHECK_INT(custom_type(&a, root->properties[0].schema, false, "")->min_size, 89 * 9 + 2);
	structural_set_deinit(&set);
}

TEST(custom, each_schema_has_its_smallest_size)
{
#define REQUIRING(names, a)                                                                        \
	"{\"type\":\"object\",\"required\":[" names "],\"properties\":{\"a\":" a "}}"
	static const struct {
		const char *schema;
		uint64_t want;
	} rows[] = {
		{ "{}", 0 },
		{ "{\"type\":\"array\",\"items\":{}}", 0 },
		{ "{\"type\":\"object\",\"additionalProperties\":{\"type\":\"string\"}}", 2 },
		{ "{\"type\":\"string\",\"format\":\"date\"}", 12 },
		{ REQUIRING("\"b\"", "{\"type\":\"boolean\"}"), 2 },
		{ REQUIRING("\"a\",\"a\"", "{\"type\":\"boolean\"}"), 11 },
		{ REQUIRING("\"a\"", "{\"type\":\"boolean\",\"default\":true}"), 2 },
		{ REQUIRING("\"a\"", "{}"), 2 },
		{ REQUIRING("\"a\"", REQUIRING("\"a\"", "{\"type\":\"integer\"}")), 15 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct structural_set set = { .arena = &a };
		const struct structural *root;
		struct value schema;

		CHECK_OK(json_parse(&a, BYTES_STR(rows[i].schema), &schema));
		CHECK_OK(structural_new(&set, &schema, &root));
		CHECK_INT(root->min_size, rows[i].want);
		structural_set_deinit(&set);
	}
}

TEST(custom, unknown_fields_are_pruned)
{
	static const struct {
		const char *schema, *spec, *want;
	} rows[] = {
		{ "{\"type\":\"object\",\"properties\":{\"a\":{\"type\":\"string\"}}}",
		  "{\"a\":\"x\",\"b\":1}", "{\"a\":\"x\"}" },
		{ "{\"type\":\"object\",\"x-kubernetes-preserve-unknown-fields\":true,"
		  "\"properties\":{\"a\":{\"type\":\"object\"}}}",
		  "{\"a\":{\"x\":1},\"b\":{\"y\":2}}", "{\"a\":{},\"b\":{\"y\":2}}" },
		{ "{\"type\":\"object\",\"additionalProperties\":{\"type\":\"object\"}}",
		  "{\"k\":{\"x\":1}}", "{\"k\":{}}" },
		{ "{\"type\":\"array\",\"items\":{\"type\":\"object\",\"properties\":{\"a\":{"
		  "\"type\":\"integer\",\"default\":7}}}}",
		  "[{\"b\":1},{\"a\":2}]", "[{\"a\":7},{\"a\":2}]" },
		{ "{\"type\":\"object\",\"properties\":{\"a\":{\"type\":\"string\",\"default\":"
		  "\"x\"}}}",
		  "{\"a\":null}", "{\"a\":\"x\"}" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct custom *c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), rows[i].schema));
		struct value v = spec_of(&a, rows[i].spec);
		struct codec_problems problems = { 0 };
		scoped_buf out = { 0 };

		CHECK_OK(custom_normalize(&a, c, &v, &problems));
		custom_default(&a, c, &v);
		json_write(&out, value_get(&v, "spec"));
		buf_add_byte(&out, 0);
		CHECK_STR((const char *)out.data, rows[i].want);
		custom_unref(c);
	}
}

/* ---- malicious objects ---- */

/* {"<long key>":[item,item,...]} */
static struct value long_key_and_list(struct arena *a, const char *item, size_t count)
{
	struct value spec = value_object(), list = value_list(), v = value_object(), one;
	char *key = arena_alloc(a, 100001);

	memset(key, 'k', 100000);
	key[100000] = '\0';
	CHECK_OK(json_parse(a, BYTES_STR(item), &one));
	json_numbers(&one);
	value_reserve(a, &list, count);
	for (size_t i = 0; i < count; i++)
		value_append(a, &list, one);
	value_set(a, &spec, key, list);
	value_set(a, &v, "spec", spec);
	return v;
}

#define LISTS(items)                                                                               \
	"{\"type\":\"object\",\"additionalProperties\":{\"type\":\"array\",\"items\":" items "}}"

TEST(custom, long_keys_are_not_copied_for_each_nested_value)
{
	static const struct {
		const char *schema, *item;
		bool valid;
	} rows[] = {
		{ LISTS("{\"type\":\"integer\"}"), "1", true },
		{ LISTS("{\"type\":\"integer\"}"), "\"x\"", false },
		{ LISTS("{\"type\":\"integer\",\"anyOf\":[{\"minimum\":2},{\"maximum\":1}]}"), "1",
		  true },
		{ LISTS("{\"type\":\"integer\",\"x-kubernetes-validations\":[{\"rule\":\"self > "
			"1\"}]}"),
		  "1", false },
		{ LISTS("{\"type\":\"object\",\"properties\":{\"a\":{\"type\":\"integer\"}}}"),
		  "{\"b\":1}", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct codec_problems problems = { 0 };
		struct custom *c;
		struct field_errors errors, warnings;
		struct value v;
		scoped_arena a = { 0 };
		size_t before;

		arena_init(&a, 0);
		errors = warnings = (struct field_errors){ .arena = &a };
		c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), rows[i].schema));
		v = long_key_and_list(&a, rows[i].item, 5000);
		before = a.used;
		custom_check_value(c->root, "", &v, NULL, &errors);
		custom_check_lists(c->root, "", &v, &errors);
		custom_rules_check(c->root, &v, NULL, &errors, &warnings);
		CHECK_OK(custom_normalize(&a, c, &v, &problems));
		CHECK_INT(errors.count == 0, rows[i].valid);
		/* A limited number of errors, not 5,000 copies of a key of 100,000 bytes. */
		CHECK(a.used - before < 64 * 1024 * 1024);
		custom_unref(c);
	}
}

TEST(custom, defaults_have_a_size_limit)
{
	static const char schema[] =
		"{\"type\":\"array\",\"items\":{\"type\":\"object\",\"default\":{"
		"\"a\":{\"b\":{\"c\":{\"d\":{\"e\":{\"f\":1}}}}}},"
		"\"x-kubernetes-preserve-unknown-fields\":true}}";
	struct value list = value_list(), v = value_object();
	struct custom *c;
	scoped_arena a = { 0 };
	size_t before;

	c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), schema));
	value_reserve(&a, &list, 500000);
	for (size_t i = 0; i < 500000; i++)
		value_append(&a, &list, value_null());
	value_set(&a, &v, "spec", list);
	before = a.used;
	custom_default(&a, c, &v);
	CHECK(a.used - before > 32 * 1024 * 1024 && a.used - before < 128 * 1024 * 1024);
	custom_unref(c);
}

#define LIST_OF(type, more, items)                                                                 \
	"{\"type\":\"array\",\"x-kubernetes-list-type\":\"" type "\"," more "\"items\":" items     \
	",\"x-kubernetes-validations\":[{\"rule\":\"self == oldSelf\"}]}"

/* A rule on a set: another order of the items is no change. */
TEST(custom, sets_are_equal_in_any_order)
{
	static const struct {
		const char *schema, *before, *behind; /* An item is a number between two strings. */
		bool same;
	} rows[] = {
		{ LIST_OF("set", "", "{\"type\":\"integer\"}"), "", "", true },
		{ LIST_OF("set", "", "{\"type\":\"string\"}"), "\"", "\"", true },
		{ LIST_OF("atomic", "", "{\"type\":\"integer\"}"), "", "", false },
		{ LIST_OF("map", "\"x-kubernetes-list-map-keys\":[\"k\"],",
			  "{\"type\":\"object\",\"properties\":{\"k\":{\"type\":\"integer\"}}}"),
		  "{\"k\":", "}", true },
	};
	const size_t count = 100000;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct value lists[2] = { value_list(), value_list() }, v[2];
		struct field_errors errors, warnings;
		struct custom *c;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		errors = warnings = (struct field_errors){ .arena = &a };
		c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), rows[i].schema));
		for (size_t j = 0; j < count; j++) {
			struct value one;
			const char *text =
				arena_printf(&a, "%s%zu%s", rows[i].before, j, rows[i].behind);

			CHECK_OK(json_parse(&a, BYTES_STR(text), &one));
			json_numbers(&one);
			value_append(&a, &lists[0], one);
		}
		for (size_t j = 0; j < count; j++)
			value_append(&a, &lists[1], *value_item(&lists[0], count - 1 - j));
		for (size_t j = 0; j < 2; j++) {
			v[j] = value_object();
			value_set(&a, &v[j], "spec", lists[j]);
		}
		custom_rules_check(c->root, &v[0], &v[1], &errors, &warnings);
		CHECK_INT(errors.count == 0, rows[i].same);
		custom_unref(c);
	}
}

TEST(custom, paths_of_columns_have_a_limit)
{
	static const struct {
		const char *piece;
		size_t times;
		bool reads;
	} rows[] = { { ".a", 100, true }, { ".a", 100000, false }, { "[?(@", 100000, false } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf text = { 0 };
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		for (size_t j = 0; j < rows[i].times; j++)
			buf_add_str(&text, rows[i].piece);
		buf_add_byte(&text, 0);
		CHECK_INT(json_path_new(&a, (const char *)text.data) != NULL, rows[i].reads);
	}
}

/* The schema gets a type for the object after it was stored: an object that does not match must
 * stay readable. */
TEST(custom, stored_objects_stay_readable_when_the_schema_changes)
{
	static const struct {
		const char *schema, *spec, *want;
	} rows[] = {
		{ "{\"type\":\"object\",\"x-kubernetes-embedded-resource\":true,"
		  "\"x-kubernetes-preserve-unknown-fields\":true}",
		  "{\"kind\":5,\"apiVersion\":\"v1\",\"a\":1}", "{\"a\":1,\"apiVersion\":\"v1\"}" },
		{ "{\"type\":\"object\",\"x-kubernetes-embedded-resource\":true,"
		  "\"x-kubernetes-preserve-unknown-fields\":true}",
		  "{\"metadata\":{\"name\":\"x\",\"labels\":5}}",
		  "{\"metadata\":{\"name\":\"x\"}}" },
		{ "{\"type\":\"object\",\"properties\":{\"a\":{\"type\":\"string\",\"default\":"
		  "\"d\"}}}",
		  "{\"b\":1}", "{\"a\":\"d\"}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf out = { 0 };
		struct custom *c;
		struct value v;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), rows[i].schema));
		CHECK_OK(custom_read_stored(
			&a, c, BYTES_STR(arena_printf(&a, "{\"spec\":%s}", rows[i].spec)), &v));
		json_write(&out, value_get(&v, "spec"));
		buf_add_byte(&out, 0);
		CHECK_STR((const char *)out.data, rows[i].want);
		custom_unref(c);
	}
}

#define PRESERVING      "\"x-kubernetes-preserve-unknown-fields\":true,"
#define WITH_A(more, a) "{\"type\":\"object\"," more "\"properties\":{\"a\":" a "}}"
#define ARRAY_OF(items) "{\"type\":\"array\",\"items\":" items "}"
#define MAP_OF(values)  "{\"type\":\"object\",\"additionalProperties\":" values "}"
#define INTEGER         "{\"type\":\"integer\"}"
#define PAIR(a, b)      "{\"type\":\"object\",\"properties\":{\"a\":" a ",\"b\":" b "}}"
#define TEXT(more)      "{\"type\":\"string\"," more "}"
#define WITH_RULE       WITH_A("", TEXT("\"x-kubernetes-validations\":[{\"rule\":\"self != ''\"}]"))
/* An object that is the same node in an open and in a closed object. */
#define OPEN_AND_CLOSED                                                                            \
	PAIR(WITH_A(PRESERVING, WITH_A("", INTEGER)), WITH_A("", WITH_A("", INTEGER)))

TEST(custom, equal_parts_of_a_schema_are_kept_once)
{
	static const struct {
		const char *a, *b;
		bool shared;
	} rows[] = {
		{ TEXT("\"description\":\"one\""), TEXT("\"description\":\"other\""), true },
		{ TEXT("\"pattern\":\"^a\""), TEXT("\"pattern\":\"^a\""), true },
		{ TEXT("\"pattern\":\"^a\""), TEXT("\"pattern\":\"^b\""), false },
		{ TEXT("\"default\":\"x\""), TEXT("\"default\":\"x\""), true },
		{ TEXT("\"default\":\"x\\u0000a\""), TEXT("\"default\":\"x\\u0000b\""), false },
		{ TEXT("\"enum\":[\"x\",\"y\"]"), TEXT("\"enum\":[\"x\",\"y\"]"), true },
		{ TEXT("\"enum\":[\"x\",\"y\"]"), TEXT("\"enum\":[\"x\",\"z\"]"), false },
		{ TEXT("\"maxLength\":1"), TEXT("\"maxLength\":2"), false },
		{ TEXT("\"anyOf\":[{\"minLength\":1}]"), TEXT("\"anyOf\":[{\"minLength\":2}]"),
		  false },
		{ "{\"default\":{\"x\":1}}", "{\"default\":{\"x\":2}}", false },
		{ ARRAY_OF(LIST_MAP), ARRAY_OF(LIST_MAP), true },
		{ WITH_A("", INTEGER), WITH_A("", MAP_OF(INTEGER)), false },
		{ WITH_A("\"required\":[\"a\"],", INTEGER),
		  WITH_A("\"required\":[\"b\"],", INTEGER), false },
		{ WITH_RULE, WITH_RULE, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct custom *c =
			kind_of(&a, arena_printf(&a, PAIR("%s", "%s"), rows[i].a, rows[i].b));

		CHECK_INT(c->root->properties[0].schema == c->root->properties[1].schema,
			  rows[i].shared);
		custom_unref(c);
	}
}

TEST(custom, a_repeated_object_has_one_message)
{
	scoped_arena a = { 0 };
	struct custom *c = kind_of(&a, PAIR(WITH_A("", INTEGER), ARRAY_OF(WITH_A("", INTEGER))));

	CHECK_INT(c->schema.message_count, 2); /* With that of the kind. */
	custom_unref(c);
}

TEST(custom, apply_accepts_unknown_fields_where_the_schema_is_open)
{
	static const struct {
		const char *schema, *spec;
		const char *want; /* After pruning; NULL: refused. */
	} rows[] = {
		{ WITH_A("", INTEGER), "{\"x\":1}", NULL },
		{ WITH_A(PRESERVING, INTEGER), "{\"x\":1}", "{\"x\":1}" },
		{ ARRAY_OF(WITH_A("", INTEGER)), "[{\"x\":1}]", NULL },
		{ ARRAY_OF(WITH_A(PRESERVING, INTEGER)), "[{\"x\":1}]", "[{\"x\":1}]" },
		{ ARRAY_OF(ARRAY_OF(WITH_A(PRESERVING, INTEGER))), "[[{\"x\":1}]]",
		  "[[{\"x\":1}]]" },
		{ MAP_OF(WITH_A(PRESERVING, INTEGER)), "{\"k\":{\"x\":1}}", "{\"k\":{\"x\":1}}" },
		{ ARRAY_OF(WITH_A(PRESERVING, WITH_A("", INTEGER))), "[{\"a\":{\"x\":1}}]",
		  "[{\"a\":{}}]" },
		{ WITH_A("", ARRAY_OF(WITH_A(PRESERVING, INTEGER))), "{\"x\":1}", NULL },
		{ OPEN_AND_CLOSED, "{\"a\":{\"a\":{\"x\":1}}}", "{\"a\":{\"a\":{}}}" },
		{ OPEN_AND_CLOSED, "{\"b\":{\"a\":{\"x\":1}}}", NULL },
		{ "{\"type\":\"object\"}", "{\"x\":1}", "{}" },
		{ MAP_OF("false"), "{\"x\":1}", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct custom *c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), rows[i].schema));
		const struct type t = { &c->schema, c->schema.messages };
		struct value v = spec_of(&a, rows[i].spec);
		scoped_err struct err *e = managed_fields_check(&a, t, &v);
		scoped_buf got = { 0 };

		CHECK_INT(e != NULL, rows[i].want == NULL);
		if (rows[i].want != NULL) {
			CHECK_OK(custom_normalize(&a, c, &v, NULL));
			json_write(&got, value_get(&v, "spec"));
			CHECK_STR(arena_text(&a, buf_bytes(&got)), rows[i].want);
		}
		custom_unref(c);
	}
}

static void apply_spec(struct arena *a, struct type t, struct value *object, const char *manager,
		       const char *spec)
{
	const struct managed_update update = { .manager = manager,
					       .operation = "Apply",
					       .subresource = "",
					       .time = "2026-01-01T00:00:00Z" };
	const struct value live = *object, applied = spec_of(a, spec);

	CHECK_OK(managed_fields_apply(a, t, live.type == VALUE_NULL ? NULL : &live, &applied,
				      &update, false, object));
}

TEST(custom, an_emptied_map_stays_only_for_another_applier)
{
	static const struct {
		const char *schema, *of_other, *want;
	} rows[] = {
		{ PAIR(WITH_A("", INTEGER), INTEGER), "{\"a\":{}}", "{\"a\":{},\"b\":1}" },
		{ PAIR(MAP_OF(INTEGER), INTEGER), "{\"a\":{}}", "{\"a\":{},\"b\":1}" },
		{ PAIR(WITH_A("", INTEGER), INTEGER), "{\"b\":1}", "{\"b\":1}" },
		/* As a selector, {} would select everything. */
		{ PAIR(WITH_A("", INTEGER), INTEGER), "{\"a\":null}", "{\"b\":1}" },
		{ PAIR(MAP_OF(INTEGER), INTEGER), "{\"a\":null,\"b\":1}", "{\"b\":1}" },
		/* The other applier may have sent a null. */
		{ PAIR(WITH_A("\"nullable\":true,", INTEGER), INTEGER), "{\"a\":{}}", "{\"b\":1}" },
		{ PAIR(WITH_A("\"default\":{},", INTEGER), INTEGER), "{\"a\":{}}", "{\"b\":1}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct custom *c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), rows[i].schema));
		const struct type t = { &c->schema, c->schema.messages };
		struct value object = value_null();
		scoped_buf got = { 0 };

		apply_spec(&a, t, &object, "one", "{\"a\":{\"a\":1},\"b\":1}");
		apply_spec(&a, t, &object, "other", rows[i].of_other);
		apply_spec(&a, t, &object, "one", "{\"b\":1}");
		json_write(&got, value_get(&object, "spec"));
		CHECK_STR(arena_text(&a, buf_bytes(&got)), rows[i].want);
		custom_unref(c);
	}
}

/* Owners are determined before validation checks the types. */
TEST(custom, values_of_any_type_have_owners)
{
	static const char *const schemas[] = {
		"{\"type\":\"array\",\"x-kubernetes-list-type\":\"set\",\"items\":{\"type\":"
		"\"string\"}}",
		"{\"type\":\"array\",\"x-kubernetes-list-type\":\"map\",\"x-kubernetes-list-map-"
		"keys\":[\"k\"],"
		"\"items\":{\"type\":\"object\",\"properties\":{\"k\":{\"type\":\"string\"},\"v\":{"
		"\"type\":"
		"\"array\",\"items\":{\"type\":\"integer\"}}}}}",
		"{\"x-kubernetes-int-or-string\":true}",
		"{\"type\":\"object\",\"additionalProperties\":{\"type\":\"array\",\"items\":{"
		"\"type\":\"string\"}}}",
		"{\"type\":\"object\",\"properties\":{\"a\":{\"type\":\"object\",\"properties\":{"
		"\"b\":{\"type\":"
		"\"integer\"}}}}}",
		"{\"type\":\"array\",\"items\":{\"type\":\"array\",\"items\":{\"type\":\"string\"}}"
		"}",
		"{\"type\":\"object\",\"x-kubernetes-preserve-unknown-fields\":true}",
	};
	static const char *const values[] = {
		"5",
		"\"x\"",
		"true",
		"1.5",
		"[]",
		"{}",
		"[null]",
		"[5]",
		"[\"x\",5,null,[],{}]",
		"[{}]",
		"[{\"k\":5}]",
		"[{\"k\":null}]",
		"[{\"k\":{}}]",
		"[{\"k\":\"a\"},{\"k\":\"a\"}]",
		"{\"a\":5}",
		"{\"a\":null}",
		"{\"a\":[5]}",
		"{\"a\":{\"b\":{}}}",
		"[[5]]",
		"[{\"k\":\"a\",\"v\":{\"q\":1}}]",
		"null",
	};
	const struct managed_update update = { .manager = "m",
					       .operation = "Update",
					       .subresource = "",
					       .time = "2026-01-01T00:00:00Z" };

	for (size_t i = 0; i < ARRAY_SIZE(schemas); i++) {
		struct custom *c;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		c = kind_of(&a, arena_printf(&a, OF_SPEC("%s"), schemas[i]));
		for (size_t j = 0; j < ARRAY_SIZE(values) * ARRAY_SIZE(values); j++) {
			const struct type t = { &c->schema, c->schema.messages };
			struct value old = spec_of(&a, values[j / ARRAY_SIZE(values)]),
				     v = spec_of(&a, values[j % ARRAY_SIZE(values)]);

			CHECK_OK(custom_normalize(&a, c, &old, NULL));
			CHECK_OK(custom_normalize(&a, c, &v, NULL));
			managed_fields_track(&a, t, j % 2 == 0 ? &old : NULL, &v, &update);
			CHECK(value_path(&v, "metadata.managedFields") != NULL ||
			      value_equal(&a, &old, &v) || value_count(&v) > 0);
		}
		custom_unref(c);
	}
}

/* Reading a stored definition without its schemas has the same result as reading all of it. */
TEST(custom, definitions_are_read_without_their_schemas)
{
	static const char *const schemas[] = {
		"{\"type\":\"object\"}",
		"{\"type\":\"object\",\"description\":\"a \\\"quoted\\\" } ] \\\\\"}",
		"{\"type\":\"object\",\"properties\":{\"openAPIV3Schema\":{\"enum\":[[],{}]}}}",
		"null",
	};
	scoped_buf last = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(schemas); i++) {
		struct value whole, head;
		struct type t;
		scoped_arena a = { 0 };
		scoped_buf hashes = { 0 };
		const char *text, *version = "spec.versions";
		struct custom *c = NULL;

		arena_init(&a, 0);
		text = arena_printf(&a, DEFINITION, schemas[i]);
		text = arena_printf(&a,
				    "{\"apiVersion\":\"apiextensions.k8s.io/v1\",\"kind\":"
				    "\"CustomResourceDefinition\",%s",
				    text + 1);
		CHECK_OK(codec_storage_read(&a, BYTES_STR(text), &t, &whole));
		CHECK_OK(custom_definition_read(&a, BYTES_STR(text), &head, &hashes));
		CHECK(value_at(value_path(&head, version), 0) != NULL);
		CHECK(value_path(value_at(value_path(&head, version), 0),
				 "schema.openAPIV3Schema") == NULL);
		CHECK(value_equal(&a, value_get(&whole, "status"), value_get(&head, "status")));
		CHECK_OK(custom_new(&head, "v1", 1, CUSTOM_HEAD, &c));
		CHECK_STR(schema_string(&c->schema, c->schema.kinds->plural), "things");
		custom_unref(c);
		CHECK(!bytes_eq(buf_bytes(&hashes), buf_bytes(&last)));
		last.len = 0;
		buf_add(&last, hashes.data, hashes.len);
	}
}
