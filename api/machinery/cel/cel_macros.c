/* SPDX-License-Identifier: Apache-2.0 */
/* step: macros: has(), comprehensions over lists and maps, and those of optional values. Their
 * arguments are not evaluated before the call. */
#include "api/machinery/cel/cel_ast.h"

struct macro {
	const char *name;
	uint8_t fold;
	uint8_t args;      /* Number of arguments, without the receiver. */
	uint8_t variables; /* How many of them are variable names. */
};

static const struct macro macros[] = {
	{ "all", CEL_ALL, 2, 1 },
	{ "all", CEL_ALL, 3, 2 },
	{ "exists", CEL_EXISTS, 2, 1 },
	{ "exists", CEL_EXISTS, 3, 2 },
	{ "exists_one", CEL_EXISTS_ONE, 2, 1 },
	{ "exists_one", CEL_EXISTS_ONE, 3, 2 },
	{ "existsOne", CEL_EXISTS_ONE, 2, 1 },
	{ "existsOne", CEL_EXISTS_ONE, 3, 2 },
	{ "map", CEL_MAP_ITEMS, 2, 1 },
	{ "map", CEL_MAP_ITEMS, 3, 1 },
	{ "filter", CEL_FILTER, 2, 1 },
	{ "transformList", CEL_MAP_ITEMS, 3, 2 },
	{ "transformList", CEL_MAP_ITEMS, 4, 2 },
	{ "transformMap", CEL_TRANSFORM_MAP, 3, 2 },
	{ "transformMap", CEL_TRANSFORM_MAP, 4, 2 },
	{ "transformMapEntry", CEL_TRANSFORM_ENTRY, 3, 2 },
	{ "transformMapEntry", CEL_TRANSFORM_ENTRY, 4, 2 },
	{ "sortBy", CEL_SORT_BY, 2, 1 },
	{ "optMap", CEL_OPT_MAP, 2, 1 },
	{ "optFlatMap", CEL_OPT_FLAT_MAP, 2, 1 },
};

static const char *variable_error(const struct macro *m)
{
	if (m->fold == CEL_OPT_MAP || m->fold == CEL_OPT_FLAT_MAP)
		return "optMap() variable name must be a simple identifier";
	if (m->variables == 2)
		return "argument must be a simple name";
	return m->fold <= CEL_EXISTS_ONE ? "argument must be a simple name"
					 : "argument is not an identifier";
}

static struct cel_node *expand_comprehension(struct arena *a, struct cel_findings *f,
					     const struct macro *m, struct cel_node *call)
{
	size_t own = (size_t)(m->args - m->variables);
	struct cel_node *n = cel_node_new(a, CEL_OP_FOLD, call->at, 1 + own);

	n->fold = m->fold;
	n->name = m->name;
	for (size_t i = 1; i <= m->variables; i++) {
		const struct cel_node *v = call->args[i];

		if (v->op != CEL_OP_IDENT) {
			cel_find(f, v->at, "%s", variable_error(m));
			return call;
		}
		if (strcmp(v->name, "__result__") == 0) {
			cel_find(f, v->at, "iteration variable overwrites accumulator variable");
			return call;
		}
		*(i == 1 ? &n->variable : &n->second) = v->name;
	}
	n->args[0] = call->args[0];
	for (size_t i = 0; i < own; i++)
		n->args[1 + i] = call->args[1 + m->variables + i];
	return n;
}

static struct cel_node *expand_has(struct arena *a, struct cel_findings *f, struct cel_node *call)
{
	const struct cel_node *field = call->args[0];
	struct cel_node *n;

	if (field->op != CEL_OP_SELECT) {
		cel_find(f, field->at, "invalid argument to has() macro");
		return call;
	}
	n = cel_node_new(a, CEL_OP_HAS, call->at, 1);
	n->args[0] = field->args[0];
	n->name = field->name;
	return n;
}

void cel_expand_bind(struct cel_node *call)
{
	if (call->op != CEL_OP_CALL || !call->member || call->arg_count != 4 ||
	    strcmp(call->name, "bind") != 0 || call->args[0]->op != CEL_OP_IDENT ||
	    strcmp(call->args[0]->name, "cel") != 0 || call->args[1]->op != CEL_OP_IDENT)
		return;
	call->op = CEL_OP_FOLD;
	call->fold = CEL_BIND;
	call->variable = call->args[1]->name;
	call->args += 2;
	call->arg_count = 2;
}

struct cel_node *cel_macro(struct arena *a, struct cel_findings *f, struct cel_node *call)
{
	if (!call->member)
		return strcmp(call->name, "has") == 0 && call->arg_count == 1
			       ? expand_has(a, f, call)
			       : NULL;
	for (size_t i = 0; i < ARRAY_SIZE(macros); i++) {
		if (macros[i].args + 1U == call->arg_count &&
		    strcmp(macros[i].name, call->name) == 0)
			return expand_comprehension(a, f, &macros[i], call);
	}
	return NULL;
}
