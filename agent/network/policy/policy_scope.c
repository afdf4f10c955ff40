/* SPDX-License-Identifier: Apache-2.0 */
/* step: see policy_scope.h. */
#include "agent/network/policy/policy_scope.h"

#include "api/machinery/selector.h"

bool policy_read_selector(struct arena *a, const struct value *v, struct selector **ret)
{
	scoped_err struct err *e = NULL;

	*ret = NULL;
	if (v != NULL)
		e = selector_of_guard(a, v, ret);
	return e == NULL;
}

size_t policy_count_requirements(const struct value *selector)
{
	return value_count(value_get(selector, "matchLabels")) +
	       value_count(value_get(selector, "matchExpressions"));
}

/* Without policyTypes, a policy applies to ingress, and to egress if it has egress rules. */
struct policy_scope policy_read_scope(struct arena *a, const struct policy_row *row)
{
	const struct value *types = value_get(&row->v, "policyTypes");
	struct policy_scope s = { 0 };

	s.unreadable = !policy_read_selector(a, value_get(&row->v, "podSelector"), &s.selector) ||
		       row->v.type == VALUE_NULL;
	if (value_count(types) == 0) {
		s.isolates[POLICY_INGRESS] = true;
		s.isolates[POLICY_EGRESS] =
			row->v.type == VALUE_NULL || value_get(&row->v, "egress") != NULL;
	} else {
		s.isolates[POLICY_INGRESS] = value_list_has(types, BYTES_STR("Ingress"));
		s.isolates[POLICY_EGRESS] = value_list_has(types, BYTES_STR("Egress"));
	}
	return s;
}
