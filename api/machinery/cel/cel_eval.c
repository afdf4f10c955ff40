/* SPDX-License-Identifier: Apache-2.0 */
/* step: evaluates a program by walking its tree. The compiler limits the depth, the cost budget
 * limits the work: every node is charged. */
#include "api/machinery/cel/cel_ast.h"
#include "base/array.h"

#define ARGS_MAX   6
#define DEPTH_MAX  2000 /* Nesting depth in nodes, including programs that call other programs. */
#define FREE_BYTES 4096
#define ITEM_BYTES 32
#define FOLD_COST  3  /* Cost of one iteration of a comprehension: condition, step and variable. */
#define LIST_COST  10 /* Cost of constructing a list in cel-go. */
#define MAP_COST   30

static struct cel_value eval_node(struct cel_run *run, const struct cel_node *n);

static struct cel_value no_such_key(struct cel_run *run, const char *name)
{
	return cel_failure(run, "no such key: %s", name);
}

/* ---- fields ---- */

static struct cel_value select_from(struct cel_run *run, struct cel_value v, const char *name,
				    bool *ret_found)
{
	struct cel_value found;

	*ret_found = false;
	if (v.kind == CEL_ERROR)
		return v;
	if (v.kind != CEL_MAP && v.kind != CEL_OBJECT)
		return cel_no_overload();
	*ret_found = cel_member(run, &v, name, &found);
	return *ret_found ? found : no_such_key(run, name);
}

static struct cel_value select_field(struct cel_run *run, const struct cel_node *n)
{
	struct cel_value v = eval_node(run, n->args[0]);
	bool found;

	if (v.kind != CEL_OPTIONAL)
		return select_from(run, v, n->name, &found);
	if (v.len == 0)
		return v;
	v = select_from(run, v.items[0], n->name, &found);
	return found ? cel_some(run, v) : cel_none();
}

static struct cel_value has_field(struct cel_run *run, const struct cel_node *n)
{
	struct cel_value v = eval_node(run, n->args[0]);
	bool found;

	if (v.kind == CEL_OPTIONAL) {
		if (v.len == 0)
			return cel_from_bool(false);
		v = v.items[0];
	}
	if (v.kind == CEL_ERROR)
		return v;
	if (v.kind == CEL_LIST) /* For cel-go, null and scalars merely lack every field. */
		return cel_no_overload();
	v = select_from(run, v, n->name, &found);
	return cel_from_bool(found);
}

/* x.?y */
static struct cel_value select_optional(struct cel_run *run, const struct cel_node *n)
{
	struct cel_value v = eval_node(run, n->args[0]);
	bool found;

	if (v.kind == CEL_OPTIONAL) {
		if (v.len == 0)
			return v;
		v = v.items[0];
	}
	if (v.kind == CEL_ERROR)
		return v;
	if (v.kind == CEL_LIST)
		return cel_no_overload();
	v = select_from(run, v, n->args[1]->literal.text, &found);
	return found ? cel_some(run, v) : cel_none();
}

/* ---- calls ---- */

/* An error in one operand counts only if no other operand decides the result. */
static struct cel_value eval_logic(struct cel_run *run, const struct cel_node *n, bool decides)
{
	struct cel_value wrong = { .kind = CEL_NULL };

	for (uint32_t i = 0; i < n->arg_count; i++) {
		struct cel_value v = eval_node(run, n->args[i]);

		if (v.kind == CEL_BOOL && v.boolean == decides)
			return v;
		if (run->exhausted)
			return cel_out_of_budget();
		if (v.kind != CEL_BOOL && wrong.kind == CEL_NULL)
			wrong = v.kind == CEL_ERROR ? v : cel_no_overload();
	}
	return wrong.kind != CEL_NULL ? wrong : cel_from_bool(!decides);
}

static struct cel_value eval_conditional(struct cel_run *run, const struct cel_node *n)
{
	struct cel_value v = eval_node(run, n->args[0]);

	if (v.kind == CEL_ERROR)
		return v;
	if (v.kind != CEL_BOOL)
		return cel_no_overload();
	return eval_node(run, n->args[v.boolean ? 1 : 2]);
}

/* x.or(y) and x.orValue(y): y may fail if x has a value. */
static struct cel_value eval_alternative(struct cel_run *run, const struct cel_node *n)
{
	struct cel_value v = eval_node(run, n->args[0]);

	if (v.kind == CEL_ERROR)
		return v;
	if (v.kind != CEL_OPTIONAL)
		return cel_no_overload();
	if (v.len == 0)
		return eval_node(run, n->args[1]);
	return strcmp(n->name, "or") == 0 ? v : v.items[0];
}

/* Matches a value against one type of a signature (struct cel_function) and advances *at. */
static bool match_type(const char **at, const struct cel_value *v)
{
	static const struct {
		char letter;
		uint8_t kind, inner; /* Number of type parameters that follow. */
		const struct cel_type *type;
	} letters[] = {
		{ 'b', CEL_BOOL, 0, NULL },
		{ 'i', CEL_INT, 0, NULL },
		{ 'u', CEL_UINT, 0, NULL },
		{ 'd', CEL_DOUBLE, 0, NULL },
		{ 's', CEL_STRING, 0, NULL },
		{ 'y', CEL_BYTES, 0, NULL },
		{ 't', CEL_TIMESTAMP, 0, NULL },
		{ 'D', CEL_DURATION, 0, NULL },
		{ 'L', CEL_LIST, 1, NULL },
		{ 'M', CEL_MAP, 2, NULL },
		{ 'O', CEL_OPTIONAL, 1, NULL },
		{ 'T', CEL_TYPE, 1, NULL },
		{ 'q', CEL_OPAQUE, 0, &cel_quantity_type },
		{ 'U', CEL_OPAQUE, 0, &cel_url_type },
		{ 'P', CEL_OPAQUE, 0, &cel_ip_type },
		{ 'C', CEL_OPAQUE, 0, &cel_cidr_type },
		{ 'F', CEL_OPAQUE, 0, &cel_format_type },
		{ 'V', CEL_OPAQUE, 0, &cel_semver_type },
		{ 'Z', CEL_OPAQUE, 0, &cel_authorizer_type },
		{ 'G', CEL_OPAQUE, 0, &cel_group_check_type },
		{ 'R', CEL_OPAQUE, 0, &cel_resource_check_type },
		{ 'H', CEL_OPAQUE, 0, &cel_path_check_type },
		{ 'W', CEL_OPAQUE, 0, &cel_decision_type },
	};
	char letter = *(*at)++;

	for (size_t i = 0; i < ARRAY_SIZE(letters); i++) {
		if (letters[i].letter != letter)
			continue;
		for (int j = 0; j < letters[i].inner; j++)
			match_type(at, v);
		return v->kind == letters[i].kind &&
		       (letters[i].type == NULL || v->type == letters[i].type);
	}
	return true; /* A, B and *: any value. */
}

/* Checks argument types at run time, for dynamic types and for data that was stored under another
 * schema. Operators check their own arguments. */
static bool has_overload(const struct cel_function *f, const struct cel_value *args, size_t count)
{
	static const struct cel_value none = { .kind = CEL_ERROR };

	if (strchr("_@!-", f->name[0]) != NULL)
		return true;
	for (const char *at = strchr(f->overloads, '('); at != NULL; at = strchr(at, '(')) {
		bool fits = true;
		size_t i = 0;

		for (at++; *at != ')'; i++)
			fits = match_type(&at, i < count ? &args[i] : &none) && fits;
		if (fits && i == count)
			return true;
	}
	return false;
}

static struct cel_value eval_call(struct cel_run *run, const struct cel_node *n)
{
	struct cel_value args[ARGS_MAX];

	if (n->function->call == NULL) { /* Operators that evaluate their operands lazily. */
		switch (n->name[1]) {
		case '&':
			return eval_logic(run, n, false);
		case '|':
			return eval_logic(run, n, true);
		case '?':
			return n->name[2] == '.' ? select_optional(run, n)
						 : eval_conditional(run, n);
		default:
			return eval_alternative(run, n);
		}
	}
	for (uint32_t i = 0; i < n->arg_count; i++) {
		args[i] = eval_node(run, n->args[i]);
		if (args[i].kind == CEL_ERROR)
			return args[i];
		if (args[i].kind == CEL_OPAQUE && !cel_spend_text(run, &args[i], CEL_PASS_PARSE))
			return cel_out_of_budget();
	}
	if (!has_overload(n->function, args, n->arg_count))
		return cel_no_overload();
	return n->function->call(run, n, args, n->arg_count);
}

/* ---- lists and maps ---- */

/* Returns false for an optional element without a value, which is omitted. */
static bool eval_element(struct cel_run *run, const struct cel_node *n, size_t i,
			 struct cel_value *ret)
{
	*ret = eval_node(run, n->args[i]);
	if (n->optional == NULL || !n->optional[i] || ret->kind != CEL_OPTIONAL)
		return true;
	if (ret->len == 0)
		return false;
	*ret = ret->items[0];
	return true;
}

static struct cel_value make_list(struct cel_run *run, const struct cel_node *n)
{
	struct cel_value *items = arena_alloc(run->arena, (n->arg_count + 1) * sizeof(*items));
	size_t count = 0;

	if (!cel_spend(run, LIST_COST))
		return cel_out_of_budget();
	for (uint32_t i = 0; i < n->arg_count; i++) {
		if (!eval_element(run, n, i, &items[count]))
			continue;
		if (items[count++].kind == CEL_ERROR)
			return items[count - 1];
	}
	return cel_from_items(items, count);
}

static struct cel_value map_of(const struct cel_value *items, size_t count)
{
	return (struct cel_value){ .kind = CEL_MAP, .len = (uint32_t)count, .items = items };
}

/* Returns the number of entries that are left. In cel-go, 1 and 1u are two keys. */
static size_t remove_entry(struct cel_run *run, struct cel_value *items, size_t count,
			   const struct cel_value *key)
{
	for (size_t i = 0; i < count; i++) {
		struct cel_value *entry = &items[2 * i];

		if (entry->kind == key->kind && cel_equal(run, entry, key)) {
			memmove(entry, entry + 2, 2 * (count - i - 1) * sizeof(*entry));
			return count - 1;
		}
	}
	return count;
}

/* The last entry of a key counts, as in cel-go, although cel-spec asks for an error. */
static struct cel_value make_map(struct cel_run *run, const struct cel_node *n)
{
	struct cel_value *items = arena_alloc(run->arena, (n->arg_count + 1) * sizeof(*items));
	size_t count = 0;

	if (!cel_spend(run, MAP_COST))
		return cel_out_of_budget();
	for (uint32_t i = 0; i < n->arg_count; i += 2) {
		struct cel_value key = eval_node(run, n->args[i]), v, old;
		const struct cel_value so_far = map_of(items, count);

		if (key.kind == CEL_ERROR)
			return key;
		if (cel_lookup(run, &so_far, &key, &old))
			count = remove_entry(run, items, count, &key);
		if (!eval_element(run, n, i + 1, &v))
			continue;
		if (v.kind == CEL_ERROR)
			return v;
		items[2 * count] = key;
		items[2 * count + 1] = v;
		count++;
	}
	return map_of(items, count);
}

/* ---- comprehensions ---- */

struct fold {
	struct cel_run *run;
	const struct cel_node *n;
	struct cel_value range;
	struct cel_value *out;
	size_t count, cap;
	size_t matches;
	struct cel_value wrong; /* First error that was not absorbed; CEL_NULL if there is none. */
};

static void append_result(struct fold *f, struct cel_value v)
{
	ARENA_GROW(f->run->arena, f->out, f->count, f->cap);
	f->out[f->count++] = v;
}

static void set_variables(struct fold *f, size_t i)
{
	struct cel_value *slot = &f->run->slots[f->n->slot];
	struct cel_value key, v;

	if (f->range.kind == CEL_LIST) {
		v = cel_item(f->run, &f->range, i);
		key = f->n->second == NULL ? v : cel_from_int((int64_t)i);
	} else {
		v = cel_entry(f->run, &f->range, i, &key);
	}
	slot[0] = key;
	if (f->n->second != NULL)
		slot[1] = v;
}

static bool stop_with_error(struct fold *f, struct cel_value wrong)
{
	f->wrong = wrong;
	return false;
}

static bool add_entries(struct fold *f, const struct cel_value *entries)
{
	for (size_t i = 0; i < entries->len; i++) {
		const struct cel_value so_far = map_of(f->out, f->count / 2);
		struct cel_value key, old, v = cel_entry(f->run, entries, i, &key);

		if (cel_lookup(f->run, &so_far, &key, &old))
			return stop_with_error(
				f, cel_failure(f->run, "insert failed: key already exists"));
		append_result(f, key);
		append_result(f, v);
	}
	return true;
}

/* Evaluates one iteration. Returns false to end the loop. */
static bool eval_iteration(struct fold *f)
{
	const struct cel_node *n = f->n;
	struct cel_value v = eval_node(f->run, n->args[1]);

	if (n->fold == CEL_ALL || n->fold == CEL_EXISTS) {
		if (v.kind == CEL_BOOL && v.boolean == (n->fold == CEL_EXISTS)) {
			f->matches = 1;
			f->wrong.kind = CEL_NULL;
			return false;
		}
		if (v.kind != CEL_BOOL && f->wrong.kind == CEL_NULL)
			f->wrong = v.kind == CEL_ERROR ? v : cel_no_overload();
		return true;
	}
	if (v.kind == CEL_ERROR)
		return stop_with_error(f, v);
	if (n->fold == CEL_EXISTS_ONE || n->fold == CEL_FILTER || n->arg_count == 3) {
		if (v.kind != CEL_BOOL)
			return stop_with_error(f, cel_no_overload());
		if (!v.boolean)
			return true;
		f->matches++;
		if (n->fold == CEL_EXISTS_ONE)
			return true;
		v = n->fold == CEL_FILTER ? f->run->slots[n->slot] : eval_node(f->run, n->args[2]);
		if (v.kind == CEL_ERROR)
			return stop_with_error(f, v);
	}
	if (n->fold == CEL_TRANSFORM_ENTRY)
		return v.kind == CEL_MAP ? add_entries(f, &v)
					 : stop_with_error(f, cel_no_overload());
	if (n->fold == CEL_TRANSFORM_MAP)
		append_result(f, f->run->slots[n->slot]);
	append_result(f, v);
	return true;
}

struct sorted {
	struct cel_value key, item;
	size_t at;
};

static int by_key(const void *a, const void *b)
{
	const struct sorted *x = a, *y = b;
	int order = cel_compare(&x->key, &y->key);

	return order == 0 || order == 2 ? (x->at < y->at ? -1 : 1) : order;
}

struct cel_value cel_sort(struct cel_run *run, const struct cel_value *list,
			  const struct cel_value *keys)
{
	struct sorted *all = arena_alloc(run->arena, (list->len + 1) * sizeof(*all));
	struct cel_value *items = arena_alloc(run->arena, (list->len + 1) * sizeof(*items));

	if (!cel_spend(run, 2 * (uint64_t)list->len))
		return cel_out_of_budget();
	for (size_t i = 0; i < list->len; i++) {
		all[i] = (struct sorted){ cel_item(run, keys, i), cel_item(run, list, i), i };
		/* Each key is compared several times. */
		if (!cel_spend_text(run, &all[i].key, CEL_PASS_PARSE))
			return cel_out_of_budget();
		if (all[i].key.kind != all[0].key.kind)
			return cel_failure(run, "list elements must have the same type");
		if (cel_compare(&all[i].key, &all[i].key) == 2)
			return cel_failure(run, "list elements must be comparable");
	}
	qsort(all, list->len, sizeof(*all), by_key);
	for (size_t i = 0; i < list->len; i++)
		items[i] = all[i].item;
	return cel_from_items(items, list->len);
}

static struct cel_value fold_optional(struct cel_run *run, const struct cel_node *n,
				      struct cel_value v)
{
	if (v.kind != CEL_OPTIONAL)
		return cel_no_overload();
	if (v.len == 0)
		return v;
	run->slots[n->slot] = v.items[0];
	v = eval_node(run, n->args[1]);
	return n->fold == CEL_OPT_MAP ? cel_some(run, v) : v;
}

static struct cel_value eval_fold(struct cel_run *run, const struct cel_node *n)
{
	struct fold f = { .run = run,
			  .n = n,
			  .range = eval_node(run, n->args[0]),
			  .wrong = { .kind = CEL_NULL } };
	struct cel_value list;

	/* An error in the value counts only where the variable is used. */
	if (n->fold == CEL_BIND) {
		run->slots[n->slot] = f.range;
		return eval_node(run, n->args[1]);
	}
	if (f.range.kind == CEL_ERROR)
		return f.range;
	if (n->fold == CEL_OPT_MAP || n->fold == CEL_OPT_FLAT_MAP)
		return fold_optional(run, n, f.range);
	if (f.range.kind != CEL_LIST && f.range.kind != CEL_MAP)
		return cel_no_overload();
	for (size_t i = 0; i < f.range.len; i++) {
		if (!cel_spend(run, FOLD_COST))
			return cel_out_of_budget();
		set_variables(&f, i);
		if (!eval_iteration(&f))
			break;
	}
	if (run->exhausted)
		return cel_out_of_budget();
	if (f.wrong.kind != CEL_NULL)
		return f.wrong;
	switch (n->fold) {
	case CEL_ALL:
		return cel_from_bool(f.matches == 0);
	case CEL_EXISTS:
	case CEL_EXISTS_ONE:
		return cel_from_bool(f.matches == 1);
	case CEL_TRANSFORM_MAP:
	case CEL_TRANSFORM_ENTRY:
		return map_of(f.out, f.count / 2);
	case CEL_SORT_BY:
		list = cel_from_items(f.out, f.count);
		return cel_sort(run, &f.range, &list);
	default:
		return cel_from_items(f.out, f.count);
	}
}

/* ---- nodes ---- */

static struct cel_value eval_node(struct cel_run *run, const struct cel_node *n)
{
	if (n->op == CEL_OP_LITERAL)
		return n->literal;
	if (n->op != CEL_OP_HAS && !cel_spend(run, 1))
		return cel_out_of_budget();
	switch (n->op) {
	case CEL_OP_IDENT:
		return run->slots[n->slot];
	case CEL_OP_SELECT:
		return select_field(run, n);
	case CEL_OP_HAS:
		return has_field(run, n);
	case CEL_OP_LIST:
		return make_list(run, n);
	case CEL_OP_MAP:
		return make_map(run, n);
	case CEL_OP_FOLD:
		return eval_fold(run, n);
	default:
		return eval_call(run, n);
	}
}

/*
 * An evaluation costs at least as much as a list of the size of its memory. This covers the copies and
 * error messages that no function charges, and which each of many rules could make again.
 */
static void charge_memory(struct cel_run *run, uint64_t cost_before)
{
	const size_t bytes = run->arena->used - run->arena_before;
	const uint64_t due = (bytes - min(bytes, (size_t)FREE_BYTES)) / ITEM_BYTES;

	cel_spend(run, due - min(due, run->cost - cost_before));
}

struct cel_value cel_eval(const struct cel_program *p, struct cel_run *run,
			  const struct cel_value *variables)
{
	struct cel_value *outer = run->slots, result;
	size_t outer_before = run->arena_before;
	const uint64_t cost_before = run->cost;

	if (run->depth + p->root->depth > DEPTH_MAX)
		return cel_failure(run, "expressions are nested too deeply");
	run->depth += p->root->depth;
	if (outer == NULL) /* Nested evaluations count towards the memory of the outermost. */
		run->arena_before = run->arena->used;
	run->slots = arena_zalloc(run->arena, (p->slot_count + 1) * sizeof(*run->slots));
	if (p->variable_count > 0)
		memcpy(run->slots, variables, p->variable_count * sizeof(*variables));
	result = eval_node(run, p->root);
	run->slots = outer;
	run->depth -= p->root->depth;
	if (outer == NULL)
		charge_memory(run, cost_before);
	run->arena_before = outer == NULL ? outer_before : run->arena_before;
	return run->exhausted ? cel_out_of_budget() : result;
}
