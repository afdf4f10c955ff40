/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: limits the work that one namespace can cause in a run.
 *
 * Work is counted and not timed, so that all runs and all masters serve the same objects. If a run still
 * hangs or grows over many objects, the crash counts against their namespace and not against the shared key.
 *
 * The table may store an allowance beside the budget of a namespace, for what it had before there were
 * budgets. None is granted any more.
 */
#include "api/machinery/codec/json.h"
#include "base/limits.h"
#include "ctrl/gateway/gateway.h"

#define BUDGET ((size_t)LIMIT_GATEWAY_WORK)

/* A namespace's part of BUDGET, by the number of whole budgets that the run has used. */
static const size_t divisors[] = { 1, 1, 1, 4, 8, 32 };

/* ---- allowances ---- */

const char *gateway_name_allowances(struct gateway_run *r)
{
	return arena_printf(r->a, "%sallowances", r->table->prefix);
}

void gateway_read_allowances(struct gateway_run *r)
{
	const struct cache_row *row =
		gateway_find(r, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, gateway_name_allowances(r));
	struct value *stored = ARENA_NEW(r->a, struct value);
	scoped_err struct err *e = NULL;

	if (!gateway_is_of_table(r, row))
		return;
	e = json_parse(r->a, value_bytes(value_path(gateway_read(r, row), "data.allowances")),
		       stored);
	if (e != NULL)
		return;
	json_numbers(stored);
	r->allowances = stored;
}

/* A namespace loses its allowance with its last object, and needs none for half of the smallest budget. */
struct value gateway_list_allowances(struct gateway_run *r)
{
	const char **names = arena_alloc(r->a, r->budgets.count * sizeof(*names));
	struct value all = value_object();
	size_t pos = 0, count = 0;
	struct bytes ns;
	void *unused;

	while (map_next(&r->budgets, &pos, &ns, &unused))
		names[count++] = arena_text(r->a, ns);
	qsort(names, count, sizeof(*names), text_compare);
	for (size_t i = 0; i < count; i++) {
		const size_t amount = gateway_need_budget(r, names[i])->allowance;

		if (amount > BUDGET / divisors[ARRAY_SIZE(divisors) - 1] / 2)
			value_set(r->a, &all, names[i], value_int((int64_t)amount));
	}
	return all;
}

/* ---- budgets ---- */

struct budget *gateway_need_budget(struct gateway_run *r, const char *ns)
{
	struct budget *b = map_get(&r->budgets, BYTES_STR(ns));

	if (b == NULL) {
		b = ARENA_NEW(r->a, struct budget);
		b->allowance = (size_t)value_integer(value_get(r->allowances, ns));
		map_set(&r->budgets, BYTES_STR(ns), b);
	}
	return b;
}

static void describe_namespace(const struct work *w, struct work_name *ret)
{
	work_name_set_object(ret, "", "", w->subject, GATEWAY_KEY);
}

void gateway_visit(struct gateway_run *r, const struct cache_row *const *rows, size_t count,
		   void (*visit)(struct gateway_run *r, const struct cache_row *row, void *data),
		   void *data)
{
	ASSERT(r->budget == NULL);
	for (size_t i = 0; i < count;) {
		const char *ns = rows[i]->ns;
		WORK(work, gateway_controller.name, describe_namespace, ns, NULL);

		r->budget = gateway_need_budget(r, ns);
		r->budget->is_set_aside = work_is_set_aside(&work);
		for (; i < count && strcmp(rows[i]->ns, ns) == 0; i++)
			visit(r, rows[i], data);
	}
	r->budget = NULL;
}

static size_t get_limit(const struct gateway_run *r)
{
	return BUDGET / divisors[min(r->spent / BUDGET, ARRAY_SIZE(divisors) - 1)];
}

const char *gateway_check_budget(const struct gateway_run *r)
{
	if (r->budget == NULL)
		return NULL;
	if (r->budget->is_set_aside)
		return "the routes and guards of this namespace are set aside after repeated "
		       "crashes";
	if (r->budget->spent > get_limit(r))
		return "the routes and guards of this namespace are too many or too costly";
	return NULL;
}

bool gateway_may_report(const struct gateway_run *r)
{
	return !r->budget->is_set_aside && r->budget->spent <= get_limit(r) + get_limit(r) / 4;
}

bool gateway_spend(struct gateway_run *r, size_t cost)
{
	if (r->budget != NULL && gateway_may_report(r)) {
		const size_t covered = min(cost, r->budget->allowance - r->budget->allowance_used);

		r->budget->allowance_used += covered;
		r->allowances_used += covered;
		r->budget->spent += cost - covered;
		r->spent += cost - covered;
	}
	return gateway_check_budget(r) == NULL;
}

bool gateway_affords(struct gateway_run *r, const struct cache_row *row, enum controller_kind kind)
{
	const char *why = gateway_check_budget(r);

	if (why != NULL)
		gateway_warn(r, row, kind, (struct fault){ "NotServed", why });
	return why == NULL;
}

/* PCRE2 copies a group for each repetition that braces ask for, up to 64 KiB of code. */
size_t gateway_pattern_cost(struct bytes pattern)
{
	const bool repeats_group =
		pattern.len > 0 && memmem(pattern.data, pattern.len, "){", 2) != NULL;

	return 256 + 16 * pattern.len + (repeats_group ? 32 * 1024 : 0);
}

bool gateway_key_is_set_aside(const struct controller *c)
{
	WORK(work, c->name, describe_namespace, "", NULL);

	return work_is_set_aside(&work);
}
