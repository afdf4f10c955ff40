/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: CertificateSigningRequest. The server sets the requesting user from the request. The spec
 * is immutable, and the status changes only through the subresources status and approval.
 */
#include "api/server/strategy/strategies.h"
#include "api/server/strategy/certificates/signer_rules.h"
#include "api/server/verbs/verbs.h"
#include "net/tls/pki.h"

static void prepare_signing_request_create(struct api_request *r)
{
	static const char *const owned[] = { "username", "uid", "groups", "extra" };
	struct value *spec = value_need_object(r->a, &r->object, "spec"), *groups;

	for (size_t i = 0; i < ARRAY_SIZE(owned); i++)
		value_remove(spec, owned[i]);
	value_set_str(r->a, spec, "username", r->user.name != NULL ? r->user.name : "");
	if (r->user.uid != NULL && r->user.uid[0] != '\0')
		value_set_str(r->a, spec, "uid", r->user.uid);
	groups = r->user.group_count > 0 ? value_need_list(r->a, spec, "groups") : NULL;
	for (size_t i = 0; i < r->user.group_count; i++)
		value_append(r->a, groups, value_str(r->user.groups[i]));
	if (value_count(&r->user.extra) > 0)
		value_set(r->a, spec, "extra", value_copy(r->a, &r->user.extra));
}

static const char *state_of(struct arena *a, const struct value *condition)
{
	return arena_printf(a, "%s\n%s", value_get_cstr(a, condition, "type"),
			    value_get_cstr(a, condition, "status"));
}

/*
 * Sets missing times of conditions: lastUpdateTime to now, lastTransitionTime to that of the old
 * condition with the same status, or to now (populateConditionTimestamps).
 */
static void fill_times(struct api_request *r)
{
	struct value *conditions = value_path(&r->object, "status.conditions");
	const struct value *old = value_path(&r->old, "status.conditions");
	const struct value now = value_str(api_now_text(r));
	struct value times = value_object(); /* By type and status. */

	for (EACH(i, old)) {
		const struct value *since = value_get(value_at(old, i), "lastTransitionTime");
		const char *state = state_of(r->a, value_at(old, i));

		if (!value_empty(since) && value_get(&times, state) == NULL)
			value_set(r->a, &times, state, *since);
	}
	for (EACH(i, conditions)) {
		struct value *c = value_at(conditions, i);
		const struct value *since = value_get(&times, state_of(r->a, c));

		if (value_empty(value_get(c, "lastUpdateTime")))
			value_set(r->a, c, "lastUpdateTime", now);
		if (value_empty(value_get(c, "lastTransitionTime")))
			value_set(r->a, c, "lastTransitionTime", since == NULL ? now : *since);
	}
}

/* The spec is immutable, and approval changes only conditions. */
static void prepare_signing_request_update(struct api_request *r)
{
	const struct value *sent = value_path(&r->object, "status.conditions");
	const struct value conditions = sent != NULL ? *sent : value_list();

	value_take(r->a, &r->object, &r->old, "spec");
	if (strcmp(r->at.subresource, "approval") != 0)
		return;
	value_take(r->a, &r->object, &r->old, "status");
	if (value_get(&r->object, "status") != NULL)
		value_set(r->a, &r->object, "status",
			  value_copy(r->a, value_get(&r->object, "status")));
	value_set(r->a, value_need_object(r->a, &r->object, "status"), "conditions", conditions);
	fill_times(r);
}

static size_t count_conditions(const struct value *conditions, const char *type)
{
	size_t n = 0;

	for (EACH(i, conditions))
		n += value_is(value_get(value_at(conditions, i), "type"), type);
	return n;
}

/* Restores the old conditions of a type, one by one. Validation rejects a different number of them
 * (preserveConditionInstances). */
static void keep_conditions(struct api_request *r, const char *type)
{
	struct value *sent = value_path(&r->object, "status.conditions");
	const struct value *old = value_path(&r->old, "status.conditions");
	size_t at = 0;

	if (count_conditions(sent, type) != count_conditions(old, type))
		return;
	for (EACH(i, sent)) {
		if (!value_is(value_get(value_at(sent, i), "type"), type))
			continue;
		while (!value_is(value_get(value_at(old, at), "type"), type))
			at++;
		*value_at(sent, i) = value_copy(r->a, value_at(old, at++));
	}
}

/* A signer updates the status, but not the approval conditions. */
static void prepare_signing_request_status(struct api_request *r)
{
	keep_conditions(r, "Approved");
	keep_conditions(r, "Denied");
	fill_times(r);
}

static bool is_pem_request(struct bytes t)
{
	static const char head[] = "-----BEGIN CERTIFICATE REQUEST-----";

	return memmem(t.data != NULL ? t.data : (const uint8_t *)"", t.len, head,
		      sizeof(head) - 1) != NULL;
}

static void check_usages(struct field_errors *e, const struct value *usages)
{
	static const char *const known[] = { "any",
					     "cert sign",
					     "client auth",
					     "code signing",
					     "content commitment",
					     "crl sign",
					     "data encipherment",
					     "decipher only",
					     "digital signature",
					     "email protection",
					     "encipher only",
					     "ipsec end system",
					     "ipsec tunnel",
					     "ipsec user",
					     "key agreement",
					     "key encipherment",
					     "microsoft sgc",
					     "netscape sgc",
					     "ocsp signing",
					     "s/mime",
					     "server auth",
					     "signing",
					     "timestamping",
					     NULL };
	struct value seen = value_object();

	if (value_count(usages) == 0)
		bad_required(e, ROOT("spec.usages"), "");
	for (EACH(i, usages)) {
		if (!text_in(value_bytes(value_at(usages, i)), known))
			bad_unsupported(e, AT(ROOT("spec.usages"), i), value_at(usages, i), known);
	}
	for (EACH(i, usages)) {
		if (!text_once(e->arena, &seen, value_bytes(value_at(usages, i))))
			bad_duplicate(e, AT(ROOT("spec.usages"), i), value_at(usages, i));
	}
}

static void validate_signing_request(const struct value *object, struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"),
			   *seconds = value_get(spec, "expirationSeconds");

	validate_object_meta(value_get(object, "metadata"), false, name_path_segment, "metadata",
			     e);
	if (!is_pem_request(value_get_bytes(spec, "request")))
		bad_value(e, ROOT("spec.request"), value_get(spec, "request"),
			  "PEM block type must be CERTIFICATE REQUEST");
	check_usages(e, value_get(spec, "usages"));
	if (value_is(value_get(spec, "signerName"), "kubernetes.io/legacy-unknown"))
		bad_value(e, ROOT("spec.signerName"), value_get(spec, "signerName"),
			  "the legacy signerName is not allowed via this API version");
	else
		check_signer_name(e, ROOT("spec.signerName"), value_get(spec, "signerName"));
	if (seconds != NULL && value_integer(seconds) < 600)
		bad_value(e, ROOT("spec.expirationSeconds"), seconds,
			  "may not specify a duration less than 600 seconds (10 minutes)");
}

/* Approved and Denied cannot be removed and exclude each other (validateConditions). */
static void check_decisions(const struct value *object, const struct value *old,
			    struct field_errors *e)
{
	static const char *const types[] = { "Approved", "Denied", "Failed", NULL };
	static const char *const any_status[] = { "False", "True", "Unknown", NULL };
	static const char *const only_true[] = { "True", NULL };
	struct value seen = value_object();
	const struct value *conditions = value_path(object, "status.conditions");
	const struct value *before = value_path(old, "status.conditions");
	bool approved = false, denied = false;

	for (EACH(i, conditions)) {
		const struct value *c = value_at(conditions, i), *type = value_get(c, "type");
		const struct field_path *p = AT(ROOT("status.conditions"), i);

		if (value_empty(type))
			bad_required(e, IN(p, "type"), "");
		check_required_enum(e, p, c, "status",
				    text_in(value_bytes(type), types) ? only_true : any_status);
		approved = approved || value_is(type, "Approved");
		denied = denied || value_is(type, "Denied");
		if (approved && denied && (value_is(type, "Approved") || value_is(type, "Denied")))
			bad_text(e, IN(p, "type"), value_bytes(type),
				 "Approved and Denied conditions are mutually exclusive");
		if (!text_once(e->arena, &seen, value_bytes(type)))
			bad_duplicate(e, IN(p, "type"), text_or_empty(type));
	}
	for (size_t i = 0; types[i] != NULL; i++) {
		if (count_conditions(conditions, types[i]) < count_conditions(before, types[i]))
			bad_forbidden(e, ROOT("status.conditions"),
				      "updates may not remove a condition of type \"%s\"",
				      types[i]);
	}
}

/* The certificate can be set only once. */
static void check_certificate(const struct value *object, const struct value *old,
			      struct field_errors *e)
{
	const struct bytes now = value_bytes(value_path(object, "status.certificate")),
			   before = value_bytes(value_path(old, "status.certificate"));
	const struct field_path *p = ROOT("status.certificate");
	scoped_err struct err *why = NULL;

	if (bytes_eq(now, before))
		return;
	why = now.len == 0 ? NULL : pki_check_certificates(now);
	if (why != NULL)
		bad_text(e, p, BYTES_STR("<certificate data>"), "%s", why->message);
	if (before.len > 0)
		bad_forbidden(e, p, "updates may not modify existing certificate content");
}

static void validate_signing_request_update(const struct value *object, const struct value *old,
					    struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_decisions(object, old, e);
}

static void validate_signing_request_status(const struct value *object, const struct value *old,
					    struct field_errors *e)
{
	static const char *const decisions[] = { "Approved", "Denied" };
	const struct value *conditions = value_path(object, "status.conditions");
	const struct value *before = value_path(old, "status.conditions");

	validate_signing_request_update(object, old, e);
	check_certificate(object, old, e);
	for (size_t i = 0; i < ARRAY_SIZE(decisions); i++) {
		if (count_conditions(conditions, decisions[i]) >
		    count_conditions(before, decisions[i]))
			bad_forbidden(e, ROOT("status.conditions"),
				      "updates may not add a condition of type \"%s\"",
				      decisions[i]);
	}
}

const struct strategy certificate_signing_request_strategy = {
	.group = "certificates.k8s.io",
	.kind = "CertificateSigningRequest",
	.prepare_create = prepare_signing_request_create,
	.prepare_update = prepare_signing_request_update,
	.prepare_status = prepare_signing_request_status,
	.validate = validate_signing_request,
	.validate_update = validate_signing_request_update,
	.validate_status = validate_signing_request_status,
};
