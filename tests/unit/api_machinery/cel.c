/* SPDX-License-Identifier: Apache-2.0 */
/* CEL expressions: results, costs and error messages. */
#include "api/machinery/cel/cel.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

static const char object[] = "{\"a\":1,\"s\":\"h\xc3\xa9llo\",\"l\":[3,1,2],\"m\":{\"x\":\"y\"}}";

/* Each is true for the object. */
static const char *const truths[] = {
	"1 + 2 * 3 == 7 && -7 / 2 == -3 && 7 % -3 == 1",
	"self.s.size() == 5 && self.s.charAt(1) == '\xc3\xa9'",
	"self.l.sort() == [1, 2, 3] && self.l.sum() == 6 && self.l.max() == 3",
	"self.l.map(x, x * 2).filter(x, x > 2) == [6, 4]",
	"self.l.exists_one(x, x == 1) && !self.l.all(x, x > 1)",
	"has(self.m.x) && !has(self.m.z) && self.?m.?z.orValue(5) == 5",
	"self.missing.field == 1 || true",
	"!(false && self.missing)",
	"'abc'.matches('^a(b|c)+$') && 'a1b22'.findAll('[0-9]+') == ['1', '22']",
	/* Too costly to be compiled with the expression. */
	"'b'.matches('a{1000}|c{1000}|b') && !'d'.matches('a{1000}|c{1000}|b')",
	"duration('90m').getHours() == 1 && timestamp('2024-02-29T10:11:12Z').getDayOfYear() == 59",
	"timestamp('2024-02-29T23:00:00Z') + duration('2h') == timestamp('2024-03-01T01:00:00Z')",
	"quantity('1Gi').isGreaterThan(quantity('500Mi')) && !isQuantity('1x')",
	"cidr('10.0.0.0/8').containsIP('10.1.2.3') && ip('::1').isLoopback() && !isIP('1.2.3')",
	"url('https://u@example.com:80/a/b?x=1').getHostname() == 'example.com' && !isURL('a b')",
	"url('mongodb://a:1,b:2,c:3/d').getHostname() == 'a:1,b:2,c' && !isURL('https://a:1,b:2')",
	"url('postgres://a:1,b:2').getPort() == '2' && isURL('/a#b') && !isURL('/a#b\\n')",
	"format.dns1123Label().validate('Abc').hasValue()",
	"format.uri().validate('a b').value() == ['parse \"a b\": invalid URI for request']",
	"semver('1.2.3-beta.2').isLessThan(semver('1.2.3-beta.11'))",
	"sets.equivalent([1, 2, 2], [2, 1]) && !sets.intersects([1], [2])",
	"'%s %d %.2f'.format([dyn('x'), 5, 1.5]) == 'x 5 1.50'",
	"'%s %d %s'.format(['x', 5, [1, 'a']]) == 'x 5 [1, \"a\"]'",
	"type(self.a) == int && type('') == string && int('12') == 12 && string(1.5) == '1.5'",
	"{'a': 1}.transformMap(k, v, v + 1) == {'a': 2}",
	"self.m == {'x': 'y'} && self.l == [3, 1, 2] && self.a == 1.0",
	"'a,b'.split(',').join('-') == 'a-b' && ' x '.trim() == 'x'",
	"'aXa'.replace('a', 'b') == 'bXb'",
	/* A NUL is an ordinary character. */
	"'a\\x00b'.size() == 3 && 'a\\x00b' != 'a\\x00c'",
	"strings.quote('a\\x00b').endsWith('b\"')",
	"url('http://a/?x=%00b').getQuery() == {'x': ['\\x00b']}",
	"'baaac'.findAll('a*') == ['', 'aaa', ''] && 'a\xc3\xa4'.findAll('', 2) == ['', '']",
	"timestamp('2026-07-01T00:30:00Z').getHours('Europe/Berlin') == 2",
	"timestamp('2026-01-01T00:30:00Z').getDate('America/New_York') == 31",
	"timestamp('2026-01-01T00:30:00Z').getHours('-2:45') == 21",
	"self.?a.orValue(self.missing) == 1 && self.?a.or(self.missing) == optional.of(1)",
	"self.?missing.or(self.?a).value() == 1",
	"!has(self.s.x) && !has(dyn(null).x) && self.a.?x.orValue(4) == 4",
	"dyn(null)[?'x'] == optional.none()",
	"[1][?dyn(7.0)] == optional.none()",
	"'%f %f %f'.format(['NaN', 'Infinity', '-Infinity']) == 'NaN \\u221e -\\u221e'",
	"self.l.exists_one(i, x, i == x && x > 1)",
	"{self.m.x: 1, 'z': 2, 'y': 3} == {'y': 3, 'z': 2} && {'y': 1, ?'y': self.?no}.size() == 0",
	"'\\u00a0\\t\\u3000\\u00e0 b\\u200b\\u2003\\u0085'.trim() == '\\u00e0 b\\u200b'",
	"' \\n'.trim() == ''",
	"'%.1f %.0f %f'.format([-7654321.0, 999.0, 1.0 / 0.0]) == '-7,654,321.0 999 \\u221e'",
	"'%.15e'.format([0.025]) == ' 2.500000\\u00d710\\u207b\\u2070\\u00b2'",
	"'%s'.format([{2: b'x', 10: uint, 1: 0.0 / 0.0}]) == '{1:\"NaN\", 10:uint, 2:b\"x\"}'",
	"!optional.ofNonZeroValue(timestamp(-62135596800)).hasValue()",
	"isSemver('v3.04', true) && !['v', '3.', '.4', '3..4'].exists(x, isSemver(x, true))",
	"url('/a b/%41\\u00e4').getEscapedPath() == '/a%20b/A%C3%A4'",
	"url('HTTP://a').getScheme() == 'http' && url('/?x=1#y').getQuery() == {'x': ['1']}",
	"url('/a%2fb;(c)').getEscapedPath() == '/a%2fb;(c)'",
};

static struct cel_value evaluate(struct arena *a, const char *text, struct cel_run *r)
{
	static struct cel_variable self;
	struct cel_program *p;
	struct cel_value v;
	struct value *tree = ARENA_NEW(a, struct value);

	self = (struct cel_variable){ "self", &cel_dyn };
	CHECK_OK(json_parse(a, BYTES_STR(object), tree));
	CHECK_OK(cel_compile(a, BYTES_STR(text), &self, 1, &p));
	v = cel_from_json(a, tree, NULL);
	v = cel_eval(p, r, &v);
	cel_program_free(p);
	return v;
}

TEST(cel, true_expressions)
{
	for (size_t i = 0; i < ARRAY_SIZE(truths); i++) {
		scoped_arena a = { 0 };
		struct cel_run r = { .arena = &a, .limit = 100000 };
		struct cel_value v;

		arena_init(&a, 0);
		v = evaluate(&a, truths[i], &r);
		if (v.kind != CEL_BOOL || !v.boolean)
			test_fail(__FILE__, __LINE__, "%s: %s", truths[i],
				  v.kind == CEL_ERROR ? v.text : "it is not");
	}
}

TEST(cel, errors_are_values)
{
	static const struct {
		const char *text, *error;
	} rows[] = {
		{ "self.m.z", "no such key: z" },
		{ "self.l[5]", "index out of bounds: 5" },
		{ "self.l[dyn(1.5)]", "index out of bounds: 1.5" },
		/* No message may show the address of a value. */
		{ "self.m[b'x']", "no such key: bytes" },
		{ "self.l[?dyn(1.5)]", "index out of bounds: 1.5" },
		{ "self.l[?dyn('x')]", "no such overload" },
		{ "self.m[self.l]", "no such overload" },
		{ "has(self.l.x)", "no such overload" },
		{ "int('7\\x00x')", "strconv.ParseInt: parsing \"7\\x00x\": invalid syntax" },
		{ "1 / 0", "division by zero" },
		{ "9223372036854775807 + 1", "integer overflow" },
		{ "self.a + 'x'", "no such overload" },
		{ "int('x')", "strconv.ParseInt: parsing \"x\": invalid syntax" },
		{ "optional.none().value()", "optional.none() dereference" },
		{ "timestamp('2026-01-01T00:00:00Z').getHours('Nowhere')",
		  "unknown time zone Nowhere" },
		/* Types known only at run time: without a check each of these would use a number as
		 * a pointer. */
		{ "optional.unwrap(dyn(timestamp('2026-01-01T00:00:00.999999999Z')))",
		  "no such overload" },
		{ "['a', 'b'].join(dyn(timestamp('2026-01-01T00:00:00.5Z')))", "no such overload" },
		{ "format.named(dyn(timestamp('2026-01-01T00:00:00.5Z')))", "no such overload" },
		{ "dyn(quantity('1')).group('apps')", "no such overload" },
		{ "self.l.slice(dyn('a'), 2)", "no such overload" },
		{ "dyn(self.l).sum() + dyn(['a']).sum()", "no such overload" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct cel_run r = { .arena = &a, .limit = 1000 };
		struct cel_value v;

		arena_init(&a, 0);
		v = evaluate(&a, rows[i].text, &r);
		CHECK_INT(v.kind, CEL_ERROR);
		CHECK_STR(v.text, rows[i].error);
	}
}

TEST(cel, compile_errors_quote_the_source)
{
	static const struct {
		const char *text, *error;
	} rows[] = {
		{ "self.a >",
		  "ERROR: <input>:1:9: Syntax error: mismatched input '<EOF>' expecting "
		  "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, "
		  "NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}\n | self.a >\n | "
		  "........^" },
		{ "1 1",
		  "ERROR: <input>:1:3: Syntax error: extraneous input '1' expecting <EOF>\n | 1 "
		  "1\n | ..^" },
		{ "other\n+ 1", "ERROR: <input>:1:1: undeclared reference to 'other' (in container "
				"'')\n | other\n | ^" },
		{ "1 + 'a'", "ERROR: <input>:1:3: found no matching overload for '_+_' applied to "
			     "'(int, string)'\n | 1 + 'a'\n | ..^" },
		{ "[1, 'a']", "ERROR: <input>:1:5: expected type 'int' but found 'string'\n | [1, "
			      "'a']\n | ....^" },
		{ "''.matches('(')",
		  "ERROR: <input>:1:12: invalid matches argument\n | ''.matches('"
		  "(')\n | ...........^" },
	};
	const struct cel_variable self = { "self", &cel_dyn };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct cel_program *p;
		struct err *e;

		arena_init(&a, 0);
		e = cel_compile(&a, BYTES_STR(rows[i].text), &self, 1, &p);
		CHECK(e != NULL && p == NULL);
		CHECK_STR(e->message, rows[i].error);
		err_free(e);
	}
}

TEST(cel, cost_is_limited)
{
	static const char *const rows[] = {
		"lists.range(1000).all(a, lists.range(1000).all(b, a >= 0 || b >= 0))",
		"lists.range(60).map(x, 'x').join('').matches('x') && "
		"lists.range(100).map(a, lists.range(100).map(b, lists.range(100))).size() > 0",
		"lists.range(3000).map(x, '').join('x'.replace('', '0123456789abcdef')"
		".replace('', '0123456789abcdef')) == ''",
		"lists.range(9000).transformMapEntry(i, x, {x: i}).size() > 0",
		"lists.range(100).all(x, !''.matches('(a{999}){20}'))",
		"lists.range(100).all(x, !''.matches('(a{999})' + '{20}'))",
		"lists.range(2000).map(x, 'aa').join().findAll('a*b|a') != []",
		"lists.range(2000).map(x, '\xc3\xa4').join().matches(r'(\\pL\\pL){1,200}0')",
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct cel_run r = { .arena = &a, .limit = 100000 };
		struct cel_value v;

		arena_init(&a, 0);
		v = evaluate(&a, rows[i], &r);
		CHECK_INT(v.kind, CEL_ERROR);
		CHECK(r.exhausted && strstr(v.text, "cost limit exceeded") != NULL);
	}
}

TEST(cel, passes_over_long_texts_are_charged)
{
	static const char *const rows[] = {
		"size(s)",
		"s.charAt(0)",
		"isQuantity(s)",
		"s in self",
		"[s, s].isSorted()",
		"[s, s].max()",
		"[s].sort()",
		"b < b",
		"v == v",
		"[v] == [v]",
		"u.getHost()",
		"'%s'.format([[u]])",
		"duration(d)",
		"timestamp(t)",
		"s.replace(s, '')",
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		for (int is_long = 0; is_long < 2; is_long++) {
			scoped_arena a = { 0 };
			struct cel_run r = { .arena = &a, .limit = 100000 };
			const char *text = arena_printf(
				&a,
				"['%0*d'].all(s, [bytes(s)].all(b, [semver('1.0.0-a' + s)].all(v, "
				"[url('http://a/' + s)].all(u, [s + 's'].all(d, "
				"['2020-01-01T00:00:00.' + s + 'Z'].all(t, "
				"lists.range(2000).all(i, dyn(%s) != null)))))))",
				is_long ? 60000 : 10, 0, rows[i]);

			CHECK_INT(evaluate(&a, text, &r).kind, is_long ? CEL_ERROR : CEL_BOOL);
			CHECK_INT(r.exhausted, is_long);
		}
	}
}

TEST(cel, large_results_are_charged)
{
	/* The arguments of the first and the second evaluation differ only in their size. */
	static const struct {
		const char *call, *small, *large;
	} rows[] = {
		{ "'%s'.format([[x]]) == ''", "1.5", "1.7e308" },
		{ "'%s'.format([{1: x}]) == ''", "1.5", "1.7e-308" },
		{ "'%e'.format([x]) == ''", "1.5", "1.7e308" },
		{ "'%f%d'.format([x, dyn('')]) == ''", "1.5", "1.7e308" },
		{ "dyn(x).format([]) == ''", "'1%'", "self.long + '%'" },
		{ "int(x) == 0", "'x'", "self.long" },
		{ "bool(x)", "'x'", "self.long" },
		{ "isSemver(x)", "'x'", "self.long" },
		{ "isIP(x)", "'x'", "self.long" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		for (int is_large = 0; is_large < 2; is_large++) {
			scoped_arena a = { 0 };
			struct cel_run r = { .arena = &a, .limit = 20000 };
			const char *text = arena_printf(
				&a,
				"[{'long': '%0*d'}].all(self, [%s].all(x, lists.range(100).all(i, "
				"%s || true)))",
				20000, 0, is_large ? rows[i].large : rows[i].small, rows[i].call);

			CHECK_INT(evaluate(&a, text, &r).kind, is_large ? CEL_ERROR : CEL_BOOL);
			CHECK_INT(r.exhausted, is_large);
		}
	}
}

/* "[[[1].map(v, v)].map(v, v)]": checking each range twice would take exponential time. */
TEST(cel, nested_comprehensions_are_checked_once)
{
	const struct cel_variable self = { "self", &cel_int };
	struct cel_program *p;
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < 60; i++)
		buf_add_byte(&text, '[');
	buf_add_str(&text, "self");
	for (size_t i = 0; i < 60; i++)
		buf_add_str(&text, "].map(v, v)");
	CHECK_OK(cel_compile(&a, buf_bytes(&text), &self, 1, &p));
	CHECK(cel_program_cost(p) < 10000);
	cel_program_free(p);
}

/* The type of {a: a} is twice as large as that of a. */
TEST(cel, size_of_types_is_limited)
{
	const struct cel_variable self = { "self", &cel_int };
	struct cel_program *p;
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };

	buf_add_str(&text, "[self]");
	for (size_t i = 0; i < 60; i++)
		buf_add_str(&text, ".map(a, {a: a})");
	CHECK_OK(cel_compile(&a, buf_bytes(&text), &self, 1, &p));
	CHECK(a.used < 4 * 1024 * 1024);
	cel_program_free(p);
}

static void add_repeated(struct buf *out, const char *text, size_t count)
{
	for (size_t i = 0; i < count; i++)
		buf_add_str(out, text);
}

static void check_refused_in_little_memory(const struct buf *text, const char *finding)
{
	const struct cel_variable self = { "self", &cel_int };
	struct cel_program *p;
	scoped_arena a = { 0 };
	scoped_err struct err *e = cel_compile(&a, buf_bytes(text), &self, 1, &p);

	CHECK(e != NULL && strstr(e->message, finding) != NULL);
	CHECK(a.used < 4 * 1024 * 1024);
}

TEST(cel, selections_from_a_long_name_take_little_memory)
{
	scoped_buf text = { 0 };

	add_repeated(&text, "a", 9000);
	add_repeated(&text, ".b", 150);
	check_refused_in_little_memory(&text, "undeclared reference");
}

TEST(cel, findings_with_deep_types_take_little_memory)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "[self]");
	add_repeated(&text, ".map(a, [[[[[[[[a]]]]]]]])", 20);
	buf_add_str(&text, ".all(a, size(a");
	add_repeated(&text, ",a", 4000);
	buf_add_str(&text, "))");
	check_refused_in_little_memory(&text, "applied to '(list(list(");
}

/* ---- mutating expressions ---- */

static struct err *evaluate_patch(struct arena *a, const char *text, struct buf *ret,
				  const char **misplaced)
{
	struct cel_run r = { .arena = a, .limit = 10000 };
	struct cel_program *p;
	struct cel_value v;
	struct value json;

	TRY(cel_compile_patch(a, BYTES_STR(text), NULL, 0, &p));
	v = cel_eval(p, &r, NULL);
	json = cel_to_json(&r, &v);
	json_write(ret, &json);
	buf_add_byte(ret, 0);
	*misplaced = cel_program_misplaced(p);
	cel_program_free(p);
	return NULL;
}

TEST(cel, patches_evaluate_to_json)
{
	static const struct {
		const char *text, *want, *misplaced;
	} rows[] = {
		{ "Object{spec: Object.spec{replicas: 3, paused: true}}",
		  "{\"spec\":{\"replicas\":3,\"paused\":true}}", NULL },
		{ "Object{metadata: Object.metadata{labels: {'a/b': 'c'}}}",
		  "{\"metadata\":{\"labels\":{\"a/b\":\"c\"}}}", NULL },
		{ "Object{spec: Object.spec{containers: [Object.spec.containers{name: 'x'}]}}",
		  "{\"spec\":{\"containers\":[{\"name\":\"x\"}]}}", NULL },
		{ "Object{?spec: optional.none(), ?data: optional.of({'a': 'b'})}",
		  "{\"data\":{\"a\":\"b\"}}", NULL },
		{ "Object{spec: Object.status{}}", "{\"spec\":{}}",
		  "unexpected type name \"Object.status\", expected \"Object.spec\", which matches "
		  "field name path from root Object type" },
		{ "[JSONPatch{op: 'add', path: '/a/' + jsonpatch.escapeKey('x/~y'), value: "
		  "[dyn(1), "
		  "dyn(2.5), null, dyn(duration('90s')), dyn(timestamp('2026-01-01T00:00:00Z')), "
		  "dyn(b'ab')]}]",
		  "[{\"op\":\"add\",\"path\":\"/a/x~1~0y\",\"value\":[1,2.5,null,\"1m30s\","
		  "\"2026-01-01T00:00:00Z\",\"YWI=\"]}]",
		  NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *misplaced;
		scoped_buf out = { 0 };
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		CHECK_OK(evaluate_patch(&a, rows[i].text, &out, &misplaced));
		CHECK_STR((const char *)out.data, rows[i].want);
		CHECK((misplaced == NULL) == (rows[i].misplaced == NULL));
		if (misplaced != NULL)
			CHECK_STR(misplaced, rows[i].misplaced);
	}
}

/* Validation rules cannot use these types. */
TEST(cel, only_mutating_expressions_construct_objects)
{
	static const char *const texts[] = { "Object{}", "JSONPatch{op: 'add'}",
					     "jsonpatch.escapeKey('a')" };
	static const char *const never[] = { "Other{}", "Object{1: 2}", "Object{a}",
					     "JSONPatch{op: 3}", "JSONPatch{odd: 3}" };
	scoped_arena a = { 0 };
	struct cel_program *p;

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		CHECK_ERR(cel_compile(&a, BYTES_STR(texts[i]), NULL, 0, &p), ERR_BAD_REQUEST);
		CHECK_OK(cel_compile_patch(&a, BYTES_STR(texts[i]), NULL, 0, &p));
		cel_program_free(p);
	}
	for (size_t i = 0; i < ARRAY_SIZE(never); i++)
		CHECK_ERR(cel_compile_patch(&a, BYTES_STR(never[i]), NULL, 0, &p), ERR_BAD_REQUEST);
}
