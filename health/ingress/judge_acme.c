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

static const struct {
	const char *kind, *list;
} askers[] = { { "Ingress", "ingresses" },
	       { "Gateway", "gateways" },
	       { "HTTPRoute", "httproutes" },
	       { "GRPCRoute", "grpcroutes" },
	       { "TLSRoute", "tlsroutes" } };

static const char *find_resource(const struct judge *j, const char *kind)
{
	for (size_t i = 0; i < ARRAY_SIZE(askers); i++)
		if (strcmp(askers[i].kind, kind) == 0)
			return judge_name_resource(j, askers[i].list);
	return NULL;
}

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
	if (error[0] != '\0') {
		judge_blame(j, "order", name);
		judge_blame(j, "any", "order");
	}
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

bool judge_is_host_blamed(const struct judge *j, const char *kind, const char *host)
{
	return judge_is_blamed(j, kind, host) ||
	       judge_is_blamed(j, kind, arena_printf(j->a, "*%s", strchrnul(host, '.')));
}

static bool has_failed_host(const struct judge *j, const struct value *object)
{
	/* Such a route has the names of its listeners, so any failure may be its own. */
	if (value_path(object, "spec.parentRefs") != NULL &&
	    value_empty(value_path(object, "spec.hostnames")))
		return judge_is_blamed(j, "any", "order");
	VALUE_FOR(host, value_path(object, "spec.hostnames"))
		if (judge_is_host_blamed(j, "order", value_cstr(j->a, host)))
			return true;
	VALUE_FOR(listener, value_path(object, "spec.listeners"))
		if (judge_is_host_blamed(j, "order", judge_text(j, listener, "hostname")))
			return true;
	VALUE_FOR(rule, value_path(object, "spec.rules"))
		if (judge_is_host_blamed(j, "order", judge_text(j, rule, "host")))
			return true;
	return false;
}

/*
 * The status is for administrators, since a provider's error may quote credentials. The Event has
 * what the object's owner may read, and the status tells only whether that still holds.
 */
static void judge_askers(struct judge *j, const char *resource)
{
	JUDGE_FOR(object, j, resource) {
		const struct value *event = judge_event_about(j, object, NULL, "CertificateFailed");
		const char *message = judge_text(j, event, "message");

		if (event != NULL && (judge_list(j, "acme") == NULL || has_failed_host(j, object)))
			JUDGE_ABOUT(j, resource, object, CertificateNotIssued, WARNING,
				    "the order of a certificate for one of its hosts has failed",
				    ADVICE, message, message, .part = "order", .is_effect = true);
	}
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
		      "change the host or the setting acme", why, why,
		      .resource = find_resource(j, kind), .quotes = QUOTES_CLUSTER);
	}
	for (size_t i = 0; i < ARRAY_SIZE(askers); i++)
		judge_askers(j, askers[i].list);
}
