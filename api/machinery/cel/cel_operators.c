/* SPDX-License-Identifier: Apache-2.0 */
/* step: operators, and the functions size(), type() and dyn(). */
#include <math.h>

#include "api/machinery/cel/cel_ast.h"

#define ORDERED                                                                                    \
	"b(bb) b(ii) b(id) b(iu) b(uu) b(ud) b(ui) b(dd) b(di) b(du) b(ss) b(yy) b(tt) b(DD)"
#define TEXT_PART 10 /* Characters that cost one unit. */
#define NANOS     1000000000

static struct cel_value make_error(const char *text)
{
	return (struct cel_value){ .kind = CEL_ERROR, .text = text };
}

/* ---- logic and comparison ---- */

static struct cel_value negate_bool(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	return args[0].kind == CEL_BOOL ? cel_from_bool(!args[0].boolean) : cel_no_overload();
}

static struct cel_value test_equality(struct cel_run *run, const struct cel_node *n,
				      const struct cel_value *args, size_t count)
{
	bool same;

	if (args[0].kind == CEL_STRING && args[1].kind == CEL_STRING &&
	    !cel_spend(run, min(args[0].len, args[1].len) / TEXT_PART))
		return cel_out_of_budget();
	same = cel_equal(run, &args[0], &args[1]);
	return cel_from_bool(same == (n->name[1] == '='));
}

static struct cel_value compare_operands(struct cel_run *run, const struct cel_node *n,
					 const struct cel_value *args, size_t count)
{
	int order = cel_compare(&args[0], &args[1]);
	bool or_equal = n->name[2] == '=';

	if (args[0].kind == CEL_STRING && !cel_spend(run, args[0].len / TEXT_PART))
		return cel_out_of_budget();
	if (args[0].kind == CEL_BYTES && !cel_spend_text(run, &args[0], CEL_PASS_COMPARE))
		return cel_out_of_budget();
	if (order == 2)
		return args[0].kind == CEL_DOUBLE || args[1].kind == CEL_DOUBLE
			       ? make_error("NaN values cannot be ordered")
			       : cel_no_overload();
	if (order == 0)
		return cel_from_bool(or_equal);
	return cel_from_bool((order < 0) == (n->name[1] == '<'));
}

/* ---- numbers ---- */

/* For int and uint, whose values all fit in 128 bits. */
static struct cel_value calculate_integer(char op, bool is_signed, __int128 x, __int128 y)
{
	__int128 lowest = is_signed ? INT64_MIN : 0,
		 highest = is_signed ? (__int128)INT64_MAX : UINT64_MAX;
	__int128 result = 0;
	bool over = false;

	switch (op) {
	case '+':
		result = x + y;
		break;
	case '-':
		result = x - y;
		break;
	case '*':
		/* Only the product of two uints can have 128 bits. */
		over = !is_signed && x > 0 && y > highest / x;
		result = over ? 0 : x * y;
		break;
	default:
		if (y == 0)
			return make_error(op == '/' ? "division by zero" : "modulus by zero");
		result = x / y;
		over = result > highest; /* Also of the remainder, as in cel-go. */
		if (op == '%')
			result = x % y;
	}
	if (over || result < lowest || result > highest)
		return make_error(is_signed ? "integer overflow" : "unsigned integer overflow");
	return is_signed ? cel_from_int((int64_t)result)
			 : (struct cel_value){ .kind = CEL_UINT, .natural = (uint64_t)result };
}

static struct cel_value calculate_double(char op, double x, double y)
{
	switch (op) {
	case '+':
		return cel_from_double(x + y);
	case '-':
		return cel_from_double(x - y);
	case '*':
		return cel_from_double(x * y);
	case '/':
		return cel_from_double(x / y);
	default:
		return cel_no_overload();
	}
}

/* ---- timestamps and durations ---- */

static struct cel_value shift_timestamp(const struct cel_value *time, int64_t nanos, bool back)
{
	__int128 all = (__int128)time->integer * NANOS + time->len;
	__int128 sum = back ? all - nanos : all + nanos, rest = sum % NANOS;

	rest += rest < 0 ? NANOS : 0;
	sum = (sum - rest) / NANOS;
	if (sum < -62135596800 || sum > 253402300799)
		return make_error("timestamp overflow");
	return (struct cel_value){ .kind = CEL_TIMESTAMP,
				   .len = (uint32_t)rest,
				   .integer = (int64_t)sum };
}

static struct cel_value calculate_time(char op, const struct cel_value *x,
				       const struct cel_value *y)
{
	struct cel_value d = { .kind = CEL_DURATION };
	__int128 apart;

	if (x->kind == CEL_DURATION && y->kind == CEL_TIMESTAMP && op == '+')
		return shift_timestamp(y, x->integer, false);
	if (x->kind == CEL_TIMESTAMP && y->kind == CEL_DURATION)
		return shift_timestamp(x, y->integer, op == '-');
	if (x->kind == CEL_TIMESTAMP && y->kind == CEL_TIMESTAMP && op == '-') {
		apart = ((__int128)x->integer - y->integer) * NANOS + x->len - y->len;
		d.integer = (int64_t)apart;
		return d.integer == apart ? d : make_error("duration overflow");
	}
	if (x->kind != CEL_DURATION || y->kind != CEL_DURATION)
		return cel_no_overload();
	if (op == '+' ? __builtin_add_overflow(x->integer, y->integer, &d.integer)
		      : __builtin_sub_overflow(x->integer, y->integer, &d.integer))
		return make_error("duration overflow");
	return d;
}

static struct cel_value calculate_number(struct cel_run *run, const struct cel_node *n,
					 const struct cel_value *args, size_t count)
{
	char op = n->name[1];

	if (args[0].kind == CEL_INT && args[1].kind == CEL_INT)
		return calculate_integer(op, true, args[0].integer, args[1].integer);
	if (args[0].kind == CEL_UINT && args[1].kind == CEL_UINT)
		return calculate_integer(op, false, args[0].natural, args[1].natural);
	if (args[0].kind == CEL_DOUBLE && args[1].kind == CEL_DOUBLE)
		return calculate_double(op, args[0].number, args[1].number);
	return op == '+' || op == '-' ? calculate_time(op, &args[0], &args[1]) : cel_no_overload();
}

static struct cel_value negate_number(struct cel_run *run, const struct cel_node *n,
				      const struct cel_value *args, size_t count)
{
	if (args[0].kind == CEL_DOUBLE)
		return cel_from_double(-args[0].number);
	if (args[0].kind != CEL_INT)
		return cel_no_overload();
	return args[0].integer == INT64_MIN ? make_error("integer overflow")
					    : cel_from_int(-args[0].integer);
}

/* ---- concatenation ---- */

static struct cel_value joined_text(struct cel_run *run, const struct cel_value *x,
				    const struct cel_value *y)
{
	char *text;

	if (!cel_spend(run, ((uint64_t)x->len + y->len) / TEXT_PART))
		return cel_out_of_budget();
	text = arena_alloc(run->arena, (size_t)x->len + y->len + 1);
	if (x->len > 0)
		memcpy(text, x->text, x->len);
	if (y->len > 0)
		memcpy(text + x->len, y->text, y->len);
	text[x->len + y->len] = '\0';
	return (struct cel_value){ .kind = x->kind, .len = x->len + y->len, .text = text };
}

/* Concatenates sets and list-maps: an item of the right operand replaces the equal item of the left
 * one. */
static struct cel_value merged_lists(struct cel_run *run, const struct cel_value *x,
				     const struct cel_value *y)
{
	struct cel_items places = { .run = run, .schema = x->type->schema };
	struct cel_value *items =
		arena_alloc(run->arena, ((size_t)x->len + y->len + 1) * sizeof(*items));
	size_t count = x->len;
	struct cel_value result;
	bool ok = true;

	for (size_t i = 0; i < x->len && ok; i++) {
		items[i] = cel_item(run, x, i);
		ok = cel_items_add(&places, &items[i], i);
	}
	for (size_t i = 0; i < y->len && ok; i++) {
		struct cel_value item = cel_item(run, y, i);
		size_t at = cel_items_find(&places, &item);

		if (at == SIZE_MAX) {
			at = count++;
			ok = cel_items_add(&places, &item, at);
		}
		items[at] = item;
	}
	cel_items_close(&places);
	result = cel_from_items(items, count);
	result.type = x->type;
	return ok ? result : cel_out_of_budget();
}

static struct cel_value joined_lists(struct cel_run *run, const struct cel_value *x,
				     const struct cel_value *y)
{
	size_t count = (size_t)x->len + y->len;
	struct cel_value *items;

	if (!cel_spend(run, count / TEXT_PART))
		return cel_out_of_budget();
	if (cel_is_keyed(x))
		return merged_lists(run, x, y);
	items = arena_alloc(run->arena, (count + 1) * sizeof(*items));
	for (size_t i = 0; i < count; i++)
		items[i] = i < x->len ? cel_item(run, x, i) : cel_item(run, y, i - x->len);
	return cel_from_items(items, count);
}

static struct cel_value add_operands(struct cel_run *run, const struct cel_node *n,
				     const struct cel_value *args, size_t count)
{
	if (args[0].kind == args[1].kind &&
	    (args[0].kind == CEL_STRING || args[0].kind == CEL_BYTES))
		return joined_text(run, &args[0], &args[1]);
	if (args[0].kind == CEL_LIST && args[1].kind == CEL_LIST)
		return joined_lists(run, &args[0], &args[1]);
	return calculate_number(run, n, args, count);
}

/* ---- access to lists and maps ---- */

static struct cel_value describe_missing(struct cel_run *run, const char *what,
					 const struct cel_value *key)
{
	struct cel_value text = *key;

	if (key->kind == CEL_BYTES)
		text = cel_text(cel_kind_name(key));
	else if (key->kind != CEL_STRING)
		text = cel_to_string(run, key);
	if (text.kind == CEL_ERROR)
		return cel_no_overload();
	return cel_failure(run, "%s: %.*s", what, (int)text.len, text.text);
}

static bool is_whole_number(const struct cel_value *v)
{
	if (v->kind == CEL_DOUBLE)
		return trunc(v->number) == v->number;
	return v->kind == CEL_INT || v->kind == CEL_UINT;
}

/* Negative if the number is no position in any list. */
static int64_t position_of(const struct cel_value *number)
{
	if (number->kind != CEL_DOUBLE)
		return number->integer;
	if (!is_whole_number(number) || fabs(number->number) > UINT32_MAX)
		return -1;
	return (int64_t)number->number;
}

/* Returns false if there is no such item, with an error in *ret. */
static bool item_at(struct cel_run *run, const struct cel_value *from, const struct cel_value *key,
		    struct cel_value *ret)
{
	int64_t i;

	if (from->kind == CEL_MAP) {
		if (cel_lookup(run, from, key, ret))
			return true;
		*ret = describe_missing(run, "no such key", key);
		return false;
	}
	if (from->kind != CEL_LIST ||
	    (key->kind != CEL_INT && key->kind != CEL_UINT && key->kind != CEL_DOUBLE)) {
		*ret = cel_no_overload();
		return false;
	}
	i = position_of(key);
	if (i < 0 || (uint64_t)i >= from->len) {
		*ret = describe_missing(run, "index out of bounds", key);
		return false;
	}
	*ret = cel_item(run, from, (size_t)i);
	return true;
}

static struct cel_value index_of(struct cel_run *run, const struct cel_node *n,
				 const struct cel_value *args, size_t count)
{
	const struct cel_value *from = &args[0];
	bool optional = n->name[2] == '?' || from->kind == CEL_OPTIONAL;
	struct cel_value found;

	if (from->kind == CEL_OPTIONAL) {
		if (from->len == 0)
			return *from;
		from = from->items;
	}
	if (from->kind == CEL_OBJECT)
		return cel_no_overload();
	if (item_at(run, from, &args[1], &found))
		return optional ? cel_some(run, found) : found;
	/* An optional index excuses a missing item, but not a wrong type. */
	if (from->kind == CEL_LIST && !is_whole_number(&args[1]))
		return found;
	return optional ? cel_none() : found;
}

static struct cel_value is_in(struct cel_run *run, const struct cel_node *n,
			      const struct cel_value *args, size_t count)
{
	struct cel_value found;

	/* An unknown domain of a device reads as empty, but is no key. */
	if (args[1].kind == CEL_MAP)
		return cel_from_bool(cel_lookup(run, &args[1], &args[0], &found) &&
				     (!cel_is_by_domain(&args[1]) || found.len > 0));
	if (args[1].kind != CEL_LIST)
		return cel_no_overload();
	for (size_t i = 0; i < args[1].len; i++) {
		found = cel_item(run, &args[1], i);
		if (!cel_spend(run, 1))
			return cel_out_of_budget();
		if (cel_equal(run, &args[0], &found))
			return cel_from_bool(true);
	}
	return cel_from_bool(false);
}

static struct cel_value size_of(struct cel_run *run, const struct cel_node *n,
				const struct cel_value *args, size_t count)
{
	if (args[0].kind != CEL_STRING && args[0].kind != CEL_BYTES && args[0].kind != CEL_LIST &&
	    args[0].kind != CEL_MAP)
		return cel_no_overload();
	if (args[0].kind == CEL_STRING && !cel_spend_text(run, &args[0], CEL_PASS_PARSE))
		return cel_out_of_budget();
	return cel_from_int((int64_t)cel_size(&args[0]));
}

static struct cel_value type_of(struct cel_run *run, const struct cel_node *n,
				const struct cel_value *args, size_t count)
{
	static const struct cel_type types[] = {
		[CEL_NULL] = { .kind = CEL_NULL, .name = "null" },
		[CEL_BOOL] = { .kind = CEL_BOOL, .name = "bool" },
		[CEL_INT] = { .kind = CEL_INT, .name = "int" },
		[CEL_UINT] = { .kind = CEL_UINT, .name = "uint" },
		[CEL_DOUBLE] = { .kind = CEL_DOUBLE, .name = "double" },
		[CEL_STRING] = { .kind = CEL_STRING, .name = "string" },
		[CEL_BYTES] = { .kind = CEL_BYTES, .name = "bytes" },
		[CEL_TIMESTAMP] = { .kind = CEL_TIMESTAMP, .name = "timestamp" },
		[CEL_DURATION] = { .kind = CEL_DURATION, .name = "duration" },
		[CEL_LIST] = { .kind = CEL_LIST, .name = "list" },
		[CEL_MAP] = { .kind = CEL_MAP, .name = "map" },
		[CEL_OBJECT] = { .kind = CEL_OBJECT, .name = "object" },
		[CEL_OPTIONAL] = { .kind = CEL_OPTIONAL, .name = "optional_type" },
		[CEL_TYPE] = { .kind = CEL_TYPE, .name = "type" },
	};

	return (struct cel_value){ .kind = CEL_TYPE,
				   .type = args[0].kind == CEL_OPAQUE || args[0].kind == CEL_OBJECT
						   ? args[0].type
						   : &types[args[0].kind] };
}

static struct cel_value return_argument(struct cel_run *run, const struct cel_node *n,
					const struct cel_value *args, size_t count)
{
	return args[0];
}

const struct cel_function cel_operators[] = {
	{ "_&&_", "b(bb)", NULL },
	{ "_||_", "b(bb)", NULL },
	{ "_?_:_", "A(bAA)", NULL },
	{ "_?._", "OA(*s)", NULL },
	{ "!_", "b(b)", negate_bool },
	{ "-_", "d(d) i(i)", negate_number },
	{ "_==_", "b(AA)", test_equality },
	{ "_!=_", "b(AA)", test_equality },
	{ "_<_", ORDERED, compare_operands },
	{ "_<=_", ORDERED, compare_operands },
	{ "_>_", ORDERED, compare_operands },
	{ "_>=_", ORDERED, compare_operands },
	{ "_+_", "y(yy) d(dd) D(DD) t(Dt) t(tD) i(ii) LA(LALA) s(ss) u(uu)", add_operands },
	{ "_-_", "d(dd) D(DD) i(ii) t(tD) D(tt) u(uu)", calculate_number },
	{ "_*_", "d(dd) i(ii) u(uu)", calculate_number },
	{ "_/_", "d(dd) i(ii) u(uu)", calculate_number },
	{ "_%_", "i(ii) u(uu)", calculate_number },
	{ "_[_]", "A(LAi) B(MABA) OA(OLAi) OB(OMABA)", index_of },
	{ "_[?_]", "OA(LAi) OA(OLAi) OB(MABA) OB(OMABA)", index_of },
	{ "@in", "b(ALA) b(AMAB)", is_in },
	{ "size", "i(y) .i(y) i(LA) .i(LA) i(MAB) .i(MAB) i(s) .i(s)", size_of },
	{ "type", "TA(A)", type_of },
	{ "dyn", "*(A)", return_argument },
	{ NULL, NULL, NULL },
};
