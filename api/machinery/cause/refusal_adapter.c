/* SPDX-License-Identifier: Apache-2.0 */
/* step: the fixed parts of refusals. They have spaces or slashes, so no object's name can match. */
#include "api/machinery/cause/refusal_adapter.h"

#include "api/machinery/status.h"
#include "base/cause/match.h"

#define FORBIDDEN " is forbidden: "

const struct cause *refusal_find_cause(const char *message)
{
	static const struct cause_pattern rows[] = {
		/* These come first, because they quote what users have written. */
		{ "failed to create typed patch object (*", CAUSE(SchemaMismatch) },
		{ "*admission webhook \"*\" denied the request*", CAUSE(PolicyDenied) },
		{ "*policy '*' denied request: *", CAUSE(PolicyDenied) },
		{ "*\" is invalid: *", NULL },
		{ "*failed calling webhook \"*", CAUSE(WebhookFailed) },
		{ "*conversion webhook for *", CAUSE(ConversionFailed) },
		{ "*" FORBIDDEN "violates PodSecurity \"*", CAUSE(PodSecurityViolated) },
		{ "*" FORBIDDEN "exceeded quota: *", CAUSE(QuotaExceeded) },
		{ "*" FORBIDDEN "failed quota: *: must specify *", CAUSE(QuotaNeedsResources) },
		{ "*" FORBIDDEN "error looking up service account * not found",
		  CAUSE(ServiceAccountMissing) },
		{ "*" FORBIDDEN "no PriorityClass with name *", CAUSE(PriorityClassMissing) },
		{ "*" FORBIDDEN "pod rejected: RuntimeClass * not found",
		  CAUSE(RuntimeClassMissing) },
		{ "*" FORBIDDEN "* usage per * is *", CAUSE(LimitRangeViolated) },
		{ "*" FORBIDDEN "* limit to request ratio per *", CAUSE(LimitRangeViolated) },
		{ "Operation cannot be fulfilled on *: " STATUS_MODIFIED, CAUSE(ObjectModified) },
		{ 0 },
	};

	return cause_match(rows, message);
}

bool refusal_names_failed_webhook(const char *message, const char *webhook)
{
	scoped_free char *words = mem_printf("failed calling webhook \"%s\"", webhook);

	return strstr(message, words) != NULL;
}

bool refusal_names_policy(const char *message, const char *policy)
{
	scoped_free char *words =
		mem_printf("ValidatingAdmissionPolicy '%s' with binding ", policy);

	return strstr(message, words) != NULL;
}

const char *refusal_skip_subject(const char *message)
{
	const char *at = strstr(message, FORBIDDEN);

	return at != NULL ? at + strlen(FORBIDDEN) : message;
}

bool refusal_is_of_master(const struct err *e)
{
	return e->code == ERR_FORBIDDEN && strstr(e->message, "/tripod.v1.State/") != NULL;
}
