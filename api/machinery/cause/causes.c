/* SPDX-License-Identifier: Apache-2.0 */
/* step: causes in objects of the API. */
#include "api/machinery/cause/causes.h"

#include "api/machinery/metadata.h"
#include "api/machinery/status.h"
#include "api/machinery/cause/refusal_adapter.h"
#include "base/cause/cause.h"

/* Kubernetes' clients look for the types of causes that they know, and ignore these. */
#define CAUSE_TYPE      "TripodCause"
#define CALL_CAUSE_TYPE "TripodWebhookCause"

/* For these, kubectl prints all of details.causes in place of the message. */
static bool is_invalid(const struct value *status)
{
	return value_is(value_get(status, "reason"), "Invalid") ||
	       value_integer(value_get(status, "code")) == err_code_http(ERR_INVALID);
}

void cause_add_to_status(struct arena *a, struct value *status, const struct cause *cause)
{
	struct value entry = value_object();

	/* A refusal in Kubernetes' own words stays exactly as Kubernetes sends it. */
	if (cause == NULL || is_invalid(status) || cause_of_status(status) == cause)
		return;
	value_set_str(a, &entry, "reason", CAUSE_TYPE);
	value_set_str(a, &entry, "message", cause->name);
	value_append(a, value_need_list(a, value_need_object(a, status, "details"), "causes"),
		     entry);
}

struct err *cause_add_of_webhook(struct err *e, const struct cause *cause)
{
	return cause != NULL ? status_add_cause(e, CALL_CAUSE_TYPE, cause->name, "") : e;
}

/* The last one, since earlier entries may be those of a webhook. */
static const struct value *find_entry(const struct value *status, const char *type)
{
	const struct value *found = NULL;

	VALUE_FOR(entry, value_path(status, "details.causes"))
		if (value_is(value_get(entry, "reason"), type))
			found = entry;
	return found;
}

const struct cause *cause_of_status(const struct value *status)
{
	const struct value *entry = find_entry(status, CAUSE_TYPE);
	scoped_arena a = { 0 };

	if (entry != NULL)
		return cause_find(value_get_bytes(entry, "message"));
	/* Kubernetes has a type of its own for this cause. */
	if (find_entry(status, "NamespaceTerminating") != NULL)
		return CAUSE(NamespaceTerminating);
	return refusal_find_cause(value_get_cstr(&a, status, "message"));
}

const struct cause *cause_of_webhook(const struct value *status)
{
	return cause_find(value_get_bytes(find_entry(status, CALL_CAUSE_TYPE), "message"));
}

const struct cause *cause_of_event(const struct value *event)
{
	return cause_find(value_bytes(metadata_annotation(event, CAUSE_ANNOTATION)));
}
