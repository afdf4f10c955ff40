/* SPDX-License-Identifier: Apache-2.0 */
/* Field sets: conversion from and to text, order, paths, set operations. */
#include "api/machinery/patch/field_set.h"
#include "base/rand.h"
#include "tests/lib/test.h"

static const struct field_set *parse_set(struct arena *a, const char *json)
{
	const struct field_set *s;

	CHECK_OK(field_set_parse(a, BYTES_STR(json), &s));
	return s;
}

static const char *print_set(struct arena *a, const struct field_set *s)
{
	scoped_buf out = { 0 };

	field_set_write(s, &out);
	return arena_strndup(a, (const char *)out.data, out.len);
}

TEST(field_set, is_printed_in_kubernetes_order)
{
	static const char *const rows[][2] = {
		{ "{}", "{}" },
		{ "null", "{}" },
		{ "{\"f:b\":{},\"f:a\":{}}", "{\"f:a\":{},\"f:b\":{}}" },
		{ "{\"f:a\":{\"f:x\":{},\".\":{}}}", "{\"f:a\":{\".\":{},\"f:x\":{}}}" },
		{ "{\"f:a\":{\".\":{}}}", "{\"f:a\":{}}" },
		/* Fields, keys, values, indexes. */
		{ "{\"i:0\":{},\"v:\\\"x\\\"\":{},\"k:{\\\"n\\\":1}\":{},\"f:z\":{}}",
		  "{\"f:z\":{},\"k:{\\\"n\\\":1}\":{},\"v:\\\"x\\\"\":{},\"i:0\":{}}" },
		/* Numbers before strings, by value; keys sorted by name. */
		{ "{\"v:\\\"1\\\"\":{},\"v:true\":{},\"v:10\":{},\"v:9\":{}}",
		  "{\"v:9\":{},\"v:10\":{},\"v:\\\"1\\\"\":{},\"v:true\":{}}" },
		{ "{\"k:{\\\"protocol\\\":\\\"UDP\\\",\\\"containerPort\\\":80}\":{},\"k:{"
		  "\\\"containerPort\\\":80,\\\"protocol\\\":\\\"TCP\\\"}\":{}}",
		  "{\"k:{\\\"containerPort\\\":80,\\\"protocol\\\":\\\"TCP\\\"}\":{},\"k:{"
		  "\\\"containerPort\\\":80,\\\"protocol\\\":\\\"UDP\\\"}\":{}}" },
		/* Equal elements are merged; unknown kinds of elements are dropped. */
		{ "{\"f:a\":{\"f:x\":{}},\"f:b\":{},\"f:a\":{\"f:y\":{}}}",
		  "{\"f:a\":{\"f:x\":{},\"f:y\":{}},\"f:b\":{}}" },
		{ "{\"q:a\":{},\"f:b\":{}}", "{\"f:b\":{}}" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_STR(print_set(&a, parse_set(&a, rows[i][0])), rows[i][1]);
}

TEST(field_set, invalid_sets_are_rejected)
{
	static const char *const rows[] = { "",
					    "[]",
					    "{\"f\":{}}",
					    "{\"f:a\":1}",
					    "{\"k:1\":{}}",
					    "{\"k:{\":{}}",
					    "{\"i:x\":{}}",
					    "{\"i:\\\"1\\\"\":{}}",
					    "{\"v:\":{}}",
					    "{\"v:{}\":{}}",
					    "{\"fx\":{}}" };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct field_set *s;

		CHECK_ERR(field_set_parse(&a, BYTES_STR(rows[i]), &s), ERR_BAD_REQUEST);
	}
}

TEST(field_set, paths_list_the_members_of_a_level_first)
{
	static const char *const want[] = { ".b",     ".a.x",  ".c[n=\"q\\\"\"]",
					    ".c[=1]", ".c[0]", ".c[n=\"q\\\"\"].image" };
	struct field_paths paths;
	scoped_arena a = { 0 };

	field_set_paths(&a,
			parse_set(&a, "{\"f:a\":{\"f:x\":{}},\"f:b\":{},\"f:c\":{\"k:{\\\"n\\\":"
				      "\\\"q\\\\\\\"\\\"}"
				      "\":{\".\":{},\"f:image\":{}},\"v:1\":{},\"i:0\":{}}}"),
			SIZE_MAX, SIZE_MAX, &paths);
	CHECK_INT(paths.count, ARRAY_SIZE(want));
	for (size_t i = 0; i < ARRAY_SIZE(want); i++)
		CHECK_STR(paths.items[i], want[i]);
	field_set_paths(&a, NULL, SIZE_MAX, SIZE_MAX, &paths);
	CHECK_INT(paths.count, 0);
}

TEST(field_set, a_list_of_paths_ends_at_either_limit)
{
	scoped_arena a = { 0 };
	const struct field_set *s =
		parse_set(&a, "{\"f:long\":{\"f:a\":{},\"f:b\":{},\"f:c\":{}}}");
	struct field_paths paths;

	field_set_paths(&a, s, 1, SIZE_MAX, &paths);
	CHECK_INT(paths.count, 1);
	field_set_paths(&a, s, SIZE_MAX, strlen(".long.a") + 1, &paths);
	CHECK_INT(paths.count, 2);
	CHECK_INT(field_set_count(s), 3);
}

TEST(field_set, duplicate_elements_are_merged_in_linear_memory)
{
	enum { COUNT = 3000 };
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };

	CHECK_STR(print_set(&a, parse_set(&a, "{\"f:a\":{\"f:b\":{\"f:y\":{}}},\"f:a\":{},"
					      "\"f:a\":{\"f:b\":{\"f:x\":{}}}}")),
		  "{\"f:a\":{\".\":{},\"f:b\":{\"f:x\":{},\"f:y\":{}}}}");
	for (int i = 0; i < COUNT; i++)
		buf_printf(&text, "%c\"f:a\":{\"f:%d\":{}}", i == 0 ? '{' : ',', i);
	buf_add(&text, "}", 2);
	CHECK_INT(field_set_count(parse_set(&a, (const char *)text.data)), COUNT);
	CHECK(a.used < (size_t)COUNT * 400);
}

TEST(field_set, set_operations)
{
	static const struct {
		const char *x, *y, *both, *common, *less;
	} rows[] = {
		{ "{\"f:a\":{}}", "{\"f:b\":{}}", "{\"f:a\":{},\"f:b\":{}}", "{}", "{\"f:a\":{}}" },
		{ "{\"f:a\":{\"f:x\":{}}}", "{\"f:a\":{}}", "{\"f:a\":{\".\":{},\"f:x\":{}}}", "{}",
		  "{\"f:a\":{\"f:x\":{}}}" },
		{ "{\"f:a\":{\".\":{},\"f:x\":{}}}", "{\"f:a\":{}}",
		  "{\"f:a\":{\".\":{},\"f:x\":{}}}", "{\"f:a\":{}}", "{\"f:a\":{\"f:x\":{}}}" },
		{ "{\"f:a\":{\"f:x\":{},\"f:y\":{}}}", "{\"f:a\":{\"f:y\":{}}}",
		  "{\"f:a\":{\"f:x\":{},\"f:y\":{}}}", "{\"f:a\":{\"f:y\":{}}}",
		  "{\"f:a\":{\"f:x\":{}}}" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct field_set *x = parse_set(&a, rows[i].x);
		const struct field_set *y = parse_set(&a, rows[i].y);

		CHECK_STR(print_set(&a, field_set_union(&a, x, y)), rows[i].both);
		CHECK_STR(print_set(&a, field_set_intersection(&a, x, y)), rows[i].common);
		CHECK_STR(print_set(&a, field_set_difference(&a, x, y)), rows[i].less);
	}
}

TEST(field_set, only_and_without_take_a_path)
{
	const struct field_set *s;
	scoped_arena a = { 0 };

	s = parse_set(&a,
		      "{\"f:metadata\":{\"f:labels\":{\"f:a\":{}}},\"f:spec\":{\".\":{},\"f:x\":{}"
		      ",\"f:y\":{\"f:z\":{}}}}");
	CHECK_STR(print_set(&a, field_set_only(&a, s, "spec")),
		  "{\"f:spec\":{\".\":{},\"f:x\":{},\"f:y\":{\"f:z\":{}}}}");
	CHECK_STR(print_set(&a, field_set_only(&a, s, "spec.y")),
		  "{\"f:spec\":{\"f:y\":{\"f:z\":{}}}}");
	CHECK_STR(print_set(&a, field_set_only(&a, s, "status")), "{}");
	CHECK_STR(print_set(&a, field_set_without(&a, s, "spec")),
		  "{\"f:metadata\":{\"f:labels\":{\"f:a\":{}}}}");
	CHECK_STR(print_set(&a, field_set_without(&a, s, "spec.y")),
		  "{\"f:metadata\":{\"f:labels\":{\"f:a\":{}}},\"f:spec\":{\".\":{},\"f:x\":{}}}");
	CHECK(field_set_without(&a, s, "status") == s);
}

static const struct field_set *random_set(struct arena *a, struct rng *r, int depth)
{
	struct field_set *s = ARENA_NEW(a, struct field_set);

	for (size_t i = rng_below(r, 5); i > 0; i--) {
		struct field_set_item item = { .member = rng_chance(r, 600) };
		struct value key = value_object();

		if (depth > 0 && rng_chance(r, 500))
			item.below = random_set(a, r, depth - 1);
		switch (rng_below(r, 4)) {
		case 0:
			value_set(a, &key, "name",
				  value_str(arena_printf(a, "%d", (int)rng_below(r, 3))));
			item.element = (struct path_element){ PATH_KEY, key };
			break;
		case 1:
			item.element = (struct path_element){ PATH_VALUE,
							      value_int((int64_t)rng_below(r, 3)) };
			break;
		default:
			item.element = path_field(
				BYTES_STR(arena_printf(a, "%c", (int)('a' + rng_below(r, 4)))));
		}
		field_set_add(a, s, item);
	}
	return field_set_finish(a, s);
}

TEST(field_set, set_operations_on_random_sets)
{
	struct rng r;
	scoped_arena a = { 0 };

	rng_seed(&r, test_seed());
	for (int i = 0; i < 3000; i++) {
		const struct field_set *x, *y, *z, *common, *less;

		arena_reset(&a);
		x = random_set(&a, &r, 3);
		y = random_set(&a, &r, 3);
		z = random_set(&a, &r, 3);
		common = field_set_intersection(&a, x, y);
		less = field_set_difference(&a, x, y);
		CHECK(field_set_equal(field_set_union(&a, x, y), field_set_union(&a, y, x)));
		CHECK(field_set_equal(common, field_set_intersection(&a, y, x)));
		CHECK(field_set_equal(field_set_union(&a, less, common), x));
		CHECK(field_set_intersection(&a, less, y) == NULL);
		CHECK(field_set_equal(field_set_union(&a, less, y), field_set_union(&a, x, y)));
		CHECK(field_set_equal(field_set_difference(&a, less, z),
				      field_set_difference(&a, x, field_set_union(&a, y, z))));
		CHECK(field_set_equal(
			field_set_intersection(&a, x, field_set_union(&a, y, z)),
			field_set_union(&a, common, field_set_intersection(&a, x, z))));
		CHECK(field_set_difference(&a, x, x) == NULL);
		CHECK(field_set_equal(parse_set(&a, print_set(&a, x)), x));
	}
}
