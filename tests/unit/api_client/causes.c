/* SPDX-License-Identifier: Apache-2.0 */
/* Causes on their way through a Status, and in the texts of servers that send none. */
#include "api/machinery/cause/causes.h"

#include "api/client/rest.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/status.h"
#include "base/cause/cause.h"
#include "tests/lib/test.h"

/* Takes the error, and returns the name of the cause that a client finds. */
static const char *transmit(struct err *e)
{
	scoped_arena a = { 0 };
	const struct value status = status_value(&a, e);
	const char *json = arena_json_text(&a, &status), *reason;
	int64_t retry_s = 0;
	scoped_err struct err *got =
		rest_error(&a, status_http(e), BYTES_STR(json), NULL, &reason, &retry_s);

	CHECK_STR(got->message, e->message);
	err_free(e);
	return cause_name(got->cause);
}

TEST(causes, cross_a_status_whatever_the_message_says)
{
	for (const struct cause *const *c = cause_table; *c != NULL; c++)
		CHECK_STR(transmit(err_because(
				  *c, status_forbidden("", "pods", "p", "exceeded quota: q"))),
			  (*c)->name);
	CHECK_STR(transmit(status_add_cause(err_new(ERR_FORBIDDEN, "no"), "NamespaceTerminating",
					    "", "")),
		  "NamespaceTerminating");
	CHECK_STR(transmit(status_add_cause(err_new(ERR_FORBIDDEN, "no"), "TripodCause",
					    "OfALaterRelease", "")),
		  "");
}

TEST(causes, stay_out_of_what_kubectl_prints)
{
	scoped_arena a = { 0 };
	scoped_err struct err *e =
		err_because(CAUSE(PolicyDenied), status_new(ERR_INVALID, 422, "", 0, "no"));
	const struct value status = status_value(&a, e);

	CHECK(value_get(&status, "details") == NULL);
}

TEST(causes, of_texts_do_not_depend_on_names)
{
	static const char *const names[] = { "web", "proxy", "quota", "certificate",
					     "podsecurity" };
	static const struct {
		const char *before, *after, *cause;
	} cases[] = {
		{ "violates PodSecurity \"baseline:latest\": privileged (container \"", "\")",
		  "PodSecurityViolated" },
		{ "exceeded quota: ", ", requested: pods=1", "QuotaExceeded" },
		{ "failed quota: ", ": must specify cpu", "QuotaNeedsResources" },
		{ "error looking up service account s/a: serviceaccount \"", "\" not found",
		  "ServiceAccountMissing" },
		{ "no PriorityClass with name ", " was found", "PriorityClassMissing" },
		{ "pod rejected: RuntimeClass \"", "\" not found", "RuntimeClassMissing" },
		{ "maximum a.test/", " usage per Pod is 1, but limit is 2", "LimitRangeViolated" },
		{ "ValidatingAdmissionPolicy '",
		  "' denied request: this is forbidden: exceeded quota: q", "PolicyDenied" },
		{ "status unknown for quota: ", "", "" },
	};

	for (size_t n = 0; n < ARRAY_SIZE(names); n++) {
		for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
			CHECK_STR(transmit(status_forbidden("", "pods", names[n], "%s%s%s",
							    cases[i].before, names[n],
							    cases[i].after)),
				  cases[i].cause);
		CHECK_STR(transmit(status_conflict("", "pods", names[n], STATUS_MODIFIED)),
			  "ObjectModified");
	}
}
