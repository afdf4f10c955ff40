/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates an IntOrString as a number or a percentage of a total
 * (intstr.GetScaledValueFromIntOrPercent). Pure.
 */
#ifndef CTRL_APPS_INT_OR_PERCENT_H
#define CTRL_APPS_INT_OR_PERCENT_H

#include "api/machinery/value.h"

/*
 * Returns 0 if v is NULL or invalid text (which the API rejects). Like `total`, the result is at
 * most INT32_MAX.
 */
int64_t int_or_percent_scale(struct arena *a, const struct value *v, int64_t total, bool round_up);

#endif
