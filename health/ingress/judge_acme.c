/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about certificates by ACME, from the status of their controller. Dates are judged here,
 * so that a certificate near its end is also found if the controller does nothing. [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/acme.h"
#include "health/judge.h"

#define ADVICE                                                                                     \
	"check that the name leads to port 80 of the nodes, or the domain's provider in the "      \
	"setting acme"

static struct value read_status(const struct judge *j)
{
	const struct value *map = value_at(judge_list(j, "acme"), 0),
			   *text = value_get(value_get(map, "data"), ACME_STATUS_KEY);
	scoped_err struct err *e = NULL;
	struct value status;

	if (value_empty(text))
		return value_null();
	e = json_parse(j->a, value_bytes(text), &status);
	if (e != NULL)
		return value_null();
	json_numbers(&status);
	return status;
}

static void judge_name(struct judge *j, const char *name, const struct value *record)
{
	const long long ends_s = judge_number(record, "endsS");
	const enum finding_level level = health_rate_certificate(
		ends_s - j->now_ms / 1000, ends_s - judge_number(record, "beginsS"));
	const char *error = judge_text(j, record, "error");

	if (!value_true(value_get(record, "used")))
		return;
	judge_blame(j, "acme", name); /* Its Ingress needs no Secret. */
	if (ends_s == 0 && error[0] != '\0')
		JUDGE(j, CertificateNotIssued, WARNING, name,
		      "the order of its certificate has failed", ADVICE, error, error);
	else if (ends_s != 0 && (error[0] != '\0' || level != FINDING_OK))
		JUDGE(j, CertificateNotRenewed, WARNING, name,
		      arena_printf(j->a, "its certificate was not renewed, and %s on %.10s",
				   level == FINDING_ERROR ? "has expired" : "ends",
				   arena_time_text(j->a, ends_s * 1000)),
		      error[0] != '\0' ? ADVICE
				       : "check the clocks, and the events of " ACME_NAMESPACE,
		      error, error);
}

void judge_acme(struct judge *j)
{
	const struct value status = read_status(j), *names = value_get(&status, "names"),
			   *refused = value_get(&status, "refused");

	if (value_get(&status, "invalid") != NULL)
		JUDGE(j, CertificateNotRenewed, WARNING, ACME_NAMESPACE "/" ACME_SETTINGS,
		      "the setting acme is invalid, so no certificate is ordered or renewed",
		      "run 'tripod settings set acme FILE'", judge_text(j, &status, "invalid"));
	for (size_t i = 0; i < value_member_count(names); i++) {
		const struct member *m = value_member_at(names, i);

		judge_name(j, arena_text(j->a, member_key(m)), &m->value);
	}
	for (size_t i = 0; i < value_member_count(refused); i++) {
		const struct member *m = value_member_at(refused, i);
		char *object = arena_text(j->a, member_key(m));
		const char *kind = strsep(&object, " "), *why = value_cstr(j->a, &m->value);

		JUDGE(j, CertificateNotIssued, WARNING, object,
		      arena_printf(j->a, "a host of the %s gets no certificate", kind),
		      "change the host or the setting acme", why, why);
	}
}
