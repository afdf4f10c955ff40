/* SPDX-License-Identifier: Apache-2.0 */
/* step: list functions of Kubernetes (sum, min, isSorted ...) and cel-go (ext.Lists, ext.Sets). */
#include "api/machinery/cel/cel_ast.h"
#include "base/array.h"

#define RANGE_MAX 1000000
#define FLAT_MAX  64

static struct cel_value is_sorted(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	struct cel_value before = { .kind = CEL_NULL };

	if (!cel_spend(run, args[0].len))
		return cel_out_of_budget();
	for (size_t i = 0; i < args[0].len; i++) {
		struct cel_value v = cel_item(run, &args[0], i);
		int order = i == 0 ? -1 : cel_compare(&before, &v);

		if (!cel_spend_text(run, &v, CEL_PASS_COMPARE))
			return cel_out_of_budget();
		if (order == 2)
			return cel_no_overload();
		if (order == 1)
			return cel_from_bool(false);
		before = v;
	}
	return cel_from_bool(true);
}

static struct cel_value sum_items(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	const struct cel_function *add = cel_function_find("_+_");
	const struct cel_type *t = n->type;
	struct cel_value all = { .kind = t->kind == CEL_DYN ? CEL_INT : t->kind };

	if (!cel_spend(run, args[0].len))
		return cel_out_of_budget();
	for (size_t i = 0; i < args[0].len; i++) {
		struct cel_value both[2] = { all, cel_item(run, &args[0], i) };

		if (i == 0 && t->kind == CEL_DYN)
			both[0].kind = both[1].kind;
		if (both[1].kind != CEL_INT && both[1].kind != CEL_UINT &&
		    both[1].kind != CEL_DOUBLE && both[1].kind != CEL_DURATION)
			return cel_no_overload();
		all = add->call(run, &(struct cel_node){ .name = "_+_" }, both, 2);
		if (all.kind == CEL_ERROR)
			return all;
	}
	return all;
}

static struct cel_value find_extreme(struct cel_run *run, const struct cel_node *n,
				     const struct cel_value *args, size_t count)
{
	int better = strcmp(n->name, "min") == 0 ? -1 : 1;
	struct cel_value best;

	if (!cel_spend(run, args[0].len))
		return cel_out_of_budget();
	if (args[0].len == 0)
		return cel_failure(run, "%s called on empty list", n->name);
	best = cel_item(run, &args[0], 0);
	for (size_t i = 1; i < args[0].len; i++) {
		struct cel_value v = cel_item(run, &args[0], i);

		if (!cel_spend_text(run, &v, CEL_PASS_COMPARE))
			return cel_out_of_budget();
		if (cel_compare(&v, &best) == better)
			best = v;
	}
	return best;
}

/* ---- derived lists ---- */

static struct cel_value slice_list(struct cel_run *run, const struct cel_node *n,
				   const struct cel_value *args, size_t count)
{
	int64_t from = args[1].integer, to = args[2].integer;
	struct cel_value *items;

	if (from < 0 || to < 0)
		return cel_failure(run, "cannot slice(%lld, %lld), negative indexes not supported",
				   (long long)from, (long long)to);
	if (from > to)
		return cel_failure(run,
				   "cannot slice(%lld, %lld), start index must be less than or "
				   "equal to end index",
				   (long long)from, (long long)to);
	if (to > (int64_t)args[0].len)
		return cel_failure(run, "cannot slice(%lld, %lld), list is length %u",
				   (long long)from, (long long)to, args[0].len);
	if (!cel_spend(run, (uint64_t)(to - from)))
		return cel_out_of_budget();
	items = arena_alloc(run->arena, (size_t)(to - from + 1) * sizeof(*items));
	for (int64_t i = from; i < to; i++)
		items[i - from] = cel_item(run, &args[0], (size_t)i);
	return cel_from_items(items, (size_t)(to - from));
}

struct flat {
	struct cel_value *items;
	size_t count, cap;
};

static bool flatten_into(struct cel_run *run, struct flat *f, const struct cel_value *list,
			 int64_t depth)
{
	for (size_t i = 0; i < list->len; i++) {
		struct cel_value v = cel_item(run, list, i);

		if (!cel_spend(run, 1))
			return false;
		if (v.kind == CEL_LIST && depth > 0) {
			if (!flatten_into(run, f, &v, depth - 1))
				return false;
			continue;
		}
		ARENA_GROW(run->arena, f->items, f->count, f->cap);
		f->items[f->count++] = v;
	}
	return true;
}

static struct cel_value flatten_list(struct cel_run *run, const struct cel_node *n,
				     const struct cel_value *args, size_t count)
{
	int64_t depth = count == 2 ? args[1].integer : 1;
	struct flat f = { 0 };

	if (depth < 0)
		return cel_failure(run, "level must be non-negative");
	if (!flatten_into(run, &f, &args[0], min(depth, FLAT_MAX)))
		return cel_out_of_budget();
	return cel_from_items(f.items, f.count);
}

static struct cel_value sort_list(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	return cel_sort(run, &args[0], &args[0]);
}

static struct cel_value make_range(struct cel_run *run, const struct cel_node *n,
				   const struct cel_value *args, size_t count)
{
	int64_t to = max(args[0].integer, 0);
	struct cel_value *items;

	if (to > RANGE_MAX || !cel_spend(run, (uint64_t)to))
		return cel_out_of_budget();
	items = arena_alloc(run->arena, (size_t)(to + 1) * sizeof(*items));
	for (int64_t i = 0; i < to; i++)
		items[i] = cel_from_int(i);
	return cel_from_items(items, (size_t)to);
}

static struct cel_value reverse_list(struct cel_run *run, const struct cel_node *n,
				     const struct cel_value *args, size_t count)
{
	struct cel_value *items;

	if (!cel_spend(run, args[0].len))
		return cel_out_of_budget();
	items = arena_alloc(run->arena, (args[0].len + 1) * sizeof(*items));
	for (size_t i = 0; i < args[0].len; i++)
		items[args[0].len - 1 - i] = cel_item(run, &args[0], i);
	return cel_from_items(items, args[0].len);
}

/* Whether the item is among the first `first` items of the list. The result is undefined if
 * run->exhausted is set. */
static bool contains_item(struct cel_run *run, const struct cel_value *list, size_t first,
			  const struct cel_value *item)
{
	for (size_t i = 0; i < first && cel_spend(run, 1); i++) {
		struct cel_value v = cel_item(run, list, i);

		if (cel_equal(run, &v, item))
			return true;
	}
	return false;
}

static struct cel_value remove_duplicates(struct cel_run *run, const struct cel_node *n,
					  const struct cel_value *args, size_t count)
{
	struct cel_value *items, result;

	items = arena_alloc(run->arena, (args[0].len + 1) * sizeof(*items));
	result = cel_from_items(items, 0);
	for (size_t i = 0; i < args[0].len; i++) {
		struct cel_value v = cel_item(run, &args[0], i);

		if (!contains_item(run, &result, result.len, &v))
			items[result.len++] = v;
		if (run->exhausted)
			return cel_out_of_budget();
	}
	return result;
}

static struct cel_value first_or_last(struct cel_run *run, const struct cel_node *n,
				      const struct cel_value *args, size_t count)
{
	if (args[0].len == 0)
		return cel_none();
	return cel_some(run, cel_item(run, &args[0], n->name[0] == 'f' ? 0 : args[0].len - 1));
}

/* ---- sets ---- */

static bool has_all(struct cel_run *run, const struct cel_value *list,
		    const struct cel_value *other)
{
	for (size_t i = 0; i < other->len; i++) {
		struct cel_value v = cel_item(run, other, i);

		if (!contains_item(run, list, list->len, &v))
			return false;
	}
	return true;
}

static struct cel_value compare_sets(struct cel_run *run, const struct cel_node *n,
				     const struct cel_value *args, size_t count)
{
	bool result = false;

	if (strcmp(n->name, "sets.intersects") == 0) {
		for (size_t i = 0; i < args[1].len && !result; i++) {
			struct cel_value v = cel_item(run, &args[1], i);

			result = contains_item(run, &args[0], args[0].len, &v);
		}
	} else {
		result =
			has_all(run, &args[0], &args[1]) &&
			(strcmp(n->name, "sets.contains") == 0 || has_all(run, &args[1], &args[0]));
	}
	return run->exhausted ? cel_out_of_budget() : cel_from_bool(result);
}

#define SORTED  ".b(Li) .b(Lu) .b(Ld) .b(Lb) .b(LD) .b(Lt) .b(Ls) .b(Ly)"
#define EXTREME ".i(Li) .u(Lu) .d(Ld) .b(Lb) .D(LD) .t(Lt) .s(Ls) .y(Ly)"

const struct cel_function cel_list_functions[] = {
	{ "isSorted", SORTED, is_sorted },
	{ "sum", ".i(Li) .u(Lu) .d(Ld) .D(LD)", sum_items },
	{ "min", EXTREME, find_extreme },
	{ "max", EXTREME, find_extreme },
	{ "slice", ".LA(LAii)", slice_list },
	{ "flatten", ".L*(LLA) .L*(L*i)", flatten_list },
	{ "sort", ".Li(Li) .Lu(Lu) .Ld(Ld) .Lb(Lb) .LD(LD) .Lt(Lt) .Ls(Ls) .Ly(Ly)", sort_list },
	{ "lists.range", "Li(i)", make_range },
	{ "reverse", ".LA(LA)", reverse_list },
	{ "distinct", ".LA(LA)", remove_duplicates },
	{ "first", ".OA(LA)", first_or_last },
	{ "last", ".OA(LA)", first_or_last },
	{ "sets.contains", "b(LALA)", compare_sets },
	{ "sets.equivalent", "b(LALA)", compare_sets },
	{ "sets.intersects", "b(LALA)", compare_sets },
	{ NULL, NULL, NULL },
};
