/* SPDX-License-Identifier: Apache-2.0 */
/* step: causes in objects of the API. */
#include "api/machinery/tripod/causes.h"

#include "base/cause/cause.h"

/* Kubernetes' clients look for the types of causes that they know, and none has this one. */
#define CAUSE_TYPE "TripodCause"

/* For these, kubectl prints all of details.causes in place of the message. */
static bool is_invalid(const struct value *status)
{
	return value_is(value_get(status, "reason"), "Invalid") ||
	       value_integer(value_get(status, "code")) == err_code_http(ERR_INVALID);
}

void cause_add_to_status(struct arena *a, struct value *status, const struct cause *cause)
{
	struct value entry = value_object();

	if (cause == NULL || is_invalid(status) || cause_of_status(status) == cause)
		return;
	value_set_str(a, &entry, "reason", CAUSE_TYPE);
	value_set_str(a, &entry, "message", cause->name);
	value_append(a, value_need_list(a, value_need_object(a, status, "details"), "causes"),
		     entry);
}

/* From the end, since earlier entries may be those of a webhook. */
const struct cause *cause_of_status(const struct value *status)
{
	const struct value *entries = value_path(status, "details.causes");

	for (size_t i = value_count(entries); i > 0; i--) {
		const struct value *entry = value_at(entries, i - 1);

		if (value_is(value_get(entry, "reason"), CAUSE_TYPE))
			return cause_find(value_bytes(value_get(entry, "message")));
		/* Kubernetes has a type of its own for this cause. */
		if (value_is(value_get(entry, "reason"), "NamespaceTerminating"))
			return CAUSE(NamespaceTerminating);
	}
	return NULL;
}

const struct cause *cause_of_event(const struct value *event)
{
	return cause_find(value_bytes(
		value_get(value_path(event, "metadata.annotations"), CAUSE_ANNOTATION)));
}
