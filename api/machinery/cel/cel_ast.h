/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the stages of the compiler and the evaluator: syntax tree, findings, types and values.
 */
#ifndef API_MACHINERY_CEL_AST_H
#define API_MACHINERY_CEL_AST_H

#include "api/machinery/cel/cel.h"
#include "api/machinery/regexp/regexp.h"
#include "base/map.h"

enum cel_op {
	CEL_OP_LITERAL,
	CEL_OP_IDENT,
	CEL_OP_SELECT, /* args[0].name */
	CEL_OP_HAS,    /* has(args[0].name) */
	CEL_OP_CALL,
	CEL_OP_LIST,
	/* Keys and values alternate. With a name: construction of an object, by field. */
	CEL_OP_MAP,
	CEL_OP_FOLD,
};

/* Comprehension macros: args are the range and the arguments of the macro. */
enum cel_fold {
	CEL_ALL,
	CEL_EXISTS,
	CEL_EXISTS_ONE,
	CEL_MAP_ITEMS, /* [filter,] transformation */
	CEL_FILTER,
	CEL_TRANSFORM_MAP,   /* [filter,] transformation of the value of each key */
	CEL_TRANSFORM_ENTRY, /* [filter,] transformation to a map of one entry */
	CEL_SORT_BY,
	CEL_OPT_MAP,
	CEL_OPT_FLAT_MAP,
	CEL_BIND, /* cel.bind(): the value of the variable instead of a range. */
};

struct cel_function;
struct cel_node {
	uint8_t op;
	uint8_t fold;
	bool member; /* Method call: args[0] is the receiver. */
	uint32_t at; /* Byte offset in the source. */
	uint32_t depth;
	uint32_t arg_count;
	struct cel_node **args;
	const char *name;
	const bool *optional; /* Marks elements that begin with "?"; NULL if there are none. */
	/* Comprehensions: names of the variables (the second may be NULL), and their slots. */
	const char *variable, *second;
	uint32_t slot; /* Also set for identifiers. */
	struct cel_value literal;
	const struct cel_type *type;
	const struct cel_function *function;
	struct regexp *regexp; /* Compiled pattern, if the pattern is a literal. */
};

/* ---- errors ---- */

struct cel_finding {
	uint32_t at;
	const char *text;
};
struct cel_findings {
	struct arena *arena;
	struct bytes source;
	struct cel_finding *items;
	size_t count, cap;
};
void cel_find(struct cel_findings *f, uint32_t at, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* In source order. */
const char *cel_findings_text(struct cel_findings *f);

/* ---- lexer and parser ---- */

enum cel_token_type {
	CEL_TOKEN_EOF,
	CEL_TOKEN_IDENT,
	CEL_TOKEN_ESCAPED,
	CEL_TOKEN_INT,
	CEL_TOKEN_UINT,
	CEL_TOKEN_DOUBLE,
	CEL_TOKEN_STRING,
	CEL_TOKEN_BYTES,
	CEL_TOKEN_SIGN, /* Operators, brackets, and the keywords true, false, null, in. */
};
struct cel_token {
	uint8_t type;
	uint32_t at, len;
};
/* The last token is EOF. */
const struct cel_token *cel_lex(struct arena *a, struct cel_findings *f);
/* Decodes a string literal with its quotes. Returns NULL on error, with the reason in *ret_why. */
const char *cel_unquote(struct arena *a, struct bytes token, bool bytes, uint32_t *ret_len,
			const char **ret_why);

/* Parses the tokens of cel_lex(). Returns NULL after adding findings. */
struct cel_node *cel_parse(struct arena *a, const struct cel_token *tokens, struct cel_findings *f);
struct cel_node *cel_node_new(struct arena *a, enum cel_op op, uint32_t at, size_t args);
/* Expands a call of a macro; returns NULL if the call is not a macro. */
struct cel_node *cel_macro(struct arena *a, struct cel_findings *f, struct cel_node *call);

/* Expands the call in place if it is cel.bind(name, value, result). */
void cel_expand_bind(struct cel_node *call);

/* ---- types ---- */

/* Types inferred for parameters. */
struct cel_binding {
	const struct cel_type *param, *to;
};
struct cel_bindings {
	struct arena *arena;
	const struct cel_type **to; /* Inferred type by parameter number; NULL: not inferred yet. */
	size_t count, cap;
	/* Log of bindings, to undo them when a match fails halfway. */
	struct cel_binding *log;
	size_t log_count, log_cap;
	/* Steps of the current match. Types may share subtrees many times over, so the search is
	 * bounded. */
	size_t steps;
};
const struct cel_type *cel_type_new(struct arena *a, enum cel_kind kind, const char *name,
				    const struct cel_type *first, const struct cel_type *second);
const struct cel_type *cel_fresh_param(struct cel_bindings *b);
/* Whether `from` can be assigned to `to`. Keeps the bindings of parameters that this infers. */
bool cel_assignable(struct cel_bindings *b, const struct cel_type *const *from,
		    const struct cel_type *const *to, size_t count);
/* Replaces parameters by their inferred types; unknown: replaces unresolved ones by dyn. */
const struct cel_type *cel_resolve(struct cel_bindings *b, const struct cel_type *t, bool unknown);
bool cel_is_same(const struct cel_type *a, const struct cel_type *b);
const struct cel_type *cel_more_general(const struct cel_type *a, const struct cel_type *b);

enum cel_dialect { CEL_PLAIN, CEL_WITH_PATCHES, CEL_WITH_BIND };
struct err *cel_compile_dialect(struct arena *a, struct bytes source,
				const struct cel_variable *variables, size_t count,
				enum cel_dialect dialect, struct cel_program **ret) MUST_CHECK;

struct cel_program {
	struct cel_node *root;
	const struct cel_type *type;
	const struct cel_variable *variables;
	size_t variable_count;
	uint32_t slot_count; /* Variables of the program have the first slots. */
	const bool *used;    /* Which variables are referred to. */
	enum cel_dialect dialect;
	const char *misplaced; /* See cel_program_misplaced. */
	struct regexp **regexps;
	size_t regexp_count;
};
/* Type-checks p->root with p->variables and fills in the remaining members. */
void cel_check(struct arena *a, struct cel_program *p, struct cel_findings *f);

/* ---- functions ---- */

typedef struct cel_value cel_call(struct cel_run *run, const struct cel_node *node,
				  const struct cel_value *args, size_t count);
struct cel_function {
	const char *name;
	/*
	 * "b(ii) .b(s)": result and argument types of each overload; those of methods begin with a
	 * dot. b bool, i int, u uint, d double, s string, y bytes, t timestamp, D duration, * dyn,
	 * A and B parameters, Lx list, Mxy map, Ox optional, Tx type; q Quantity, U URL, P IP, C
	 * CIDR, F NamedFormat, V Semver, Z Authorizer, G its GroupCheck, R its ResourceCheck, H its
	 * PathCheck, W its Decision.
	 */
	const char *overloads;
	cel_call *call;
};
/* Each file of functions has one table, terminated by a NULL name. Names are unique across the
 * tables. */
extern const struct cel_function cel_operators[], cel_conversions[], cel_string_functions[],
	cel_list_functions[], cel_time_functions[], cel_kube_functions[], cel_net_functions[],
	cel_authorizer_functions[];
const struct cel_function *cel_function_find(const char *name); /* NULL if there is none. */
extern const struct cel_type cel_quantity_type, cel_url_type, cel_ip_type, cel_cidr_type,
	cel_format_type, cel_semver_type, cel_authorizer_type, cel_group_check_type,
	cel_resource_check_type, cel_path_check_type, cel_decision_type;

/* ---- values ---- */

/* The type of a device's attributes, and whether a map is one of a device. (cel_device.c) */
extern const struct cel_type cel_attribute_type;
bool cel_is_by_domain(const struct cel_value *map);
/* Like the functions quantity() and semver(). */
struct cel_value cel_quantity_of(struct cel_run *run, struct bytes text);
struct cel_value cel_semver_of(struct cel_run *run, struct bytes text);

/* Like the function string(), but also for null and types. */
struct cel_value cel_to_string(struct cel_run *run, const struct cel_value *v);

struct cel_value cel_no_overload(void);
/* Adds to the cost. Returns false if the budget is exceeded; the evaluation must then end. */
bool cel_spend(struct cel_run *run, uint64_t cost);
/* For a pass over the text of a value that Kubernetes does not charge. Short texts stay free. */
enum cel_pass { CEL_PASS_PARSE = 128, CEL_PASS_COMPARE = 1024 }; /* Bytes that cost one unit. */
bool cel_spend_text(struct cel_run *run, const struct cel_value *v, enum cel_pass pass);
struct cel_value cel_out_of_budget(void);

static inline struct cel_value cel_from_bool(bool b)
{
	return (struct cel_value){ .kind = CEL_BOOL, .boolean = b };
}

static inline struct cel_value cel_from_int(int64_t i)
{
	return (struct cel_value){ .kind = CEL_INT, .integer = i };
}

static inline struct cel_value cel_from_double(double d)
{
	return (struct cel_value){ .kind = CEL_DOUBLE, .number = d };
}

static inline struct cel_value cel_from_bytes(struct bytes text)
{
	return (struct cel_value){ .kind = CEL_STRING,
				   .len = (uint32_t)text.len,
				   .text = (const char *)text.data };
}

static inline struct cel_value cel_from_items(const struct cel_value *items, size_t count)
{
	return (struct cel_value){ .kind = CEL_LIST, .len = (uint32_t)count, .items = items };
}

static inline struct bytes cel_bytes_of(const struct cel_value *v)
{
	return BYTES(v->text, v->len);
}
struct cel_value cel_some(struct cel_run *run, struct cel_value v); /* An optional with a value. */
static inline struct cel_value cel_none(void)
{
	return (struct cel_value){ .kind = CEL_OPTIONAL };
}

size_t cel_size(const struct cel_value *v); /* Number of items, entries or characters. */
struct cel_value cel_item(struct cel_run *run, const struct cel_value *list, size_t i);
struct cel_value cel_entry(struct cel_run *run, const struct cel_value *map, size_t i,
			   struct cel_value *ret_key);
/* Returns false if the map has no such key. */
bool cel_lookup(struct cel_run *run, const struct cel_value *map, const struct cel_value *key,
		struct cel_value *ret);
/* Looks up a field of an object or a string key of a map. */
bool cel_member(struct cel_run *run, const struct cel_value *v, const char *name,
		struct cel_value *ret);
bool cel_equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b);
/* Both of the same type. */
bool cel_opaque_equal(const struct cel_value *a, const struct cel_value *b);
const char *cel_opaque_text(struct cel_run *run, const struct cel_value *v);
/* Index of the items of a list that is a set or a list-map. (cel_items.c) */
struct structural;
struct cel_items {
	struct cel_run *run;
	const struct structural *schema; /* Schema of the list. */
	struct map places;
};
bool cel_is_keyed(const struct cel_value *list);
/* Returns false if the budget is exceeded. */
bool cel_items_add(struct cel_items *x, const struct cel_value *item, size_t place);
/* Returns SIZE_MAX if there is none. */
size_t cel_items_find(const struct cel_items *x, const struct cel_value *item);
void cel_items_close(struct cel_items *x);

/* Returns -1, 0 or 1; 2: not comparable. */
int cel_compare(const struct cel_value *a, const struct cel_value *b);
const char *cel_kind_name(const struct cel_value *v); /* "int", "list" */
const char *cel_type_name(const struct cel_type *t);  /* The same for the value of type(). */
struct cel_value cel_sort(struct cel_run *run, const struct cel_value *list,
			  const struct cel_value *keys); /* Sorts by the corresponding keys. */
size_t cel_characters(struct bytes text);                /* Counts code points. */

#endif
