/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the admission plugin ValidatingAdmissionPolicy (pkg/admission/plugin/policy/validating).
 *
 *   for each matching binding of a matching policy: for each parameter: evaluate
 *     Deny: the first decision rejects the request; Warn: warning; Audit: annotation of the audit
 *     event, or a line in the log if the request is not recorded
 */
#define LOG_COMPONENT "policy"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/server/admission.h"
#include "api/server/audit/record.h"
#include "api/server/policy/policy.h"
#include "base/cause/cause.h"
#include "base/log.h"

/* ---- decisions ---- */

struct verdict {
	const struct policy_binding *binding; /* NULL: the request is not rejected. */
	struct policy_decision first;
	bool unbound; /* The error concerns only the policy. */
};

/* [fields: unchecked] */
static void record_failure(struct api_request *r, const struct policy_binding *b,
			   const struct policy_decision *d)
{
	struct value failure = value_object(), list = value_list();

	if (audit_request_level(r) == AUDIT_NONE) {
		log_info("validation failed", LOG_STR("policy", b->policy->name),
			 LOG_STR("binding", b->name), LOG_STR("resource", r->at.resource),
			 LOG_STR("ns", r->at.ns), LOG_STR("user", r->user.name),
			 LOG_STR("message", d->message));
		return;
	}
	value_set_str(r->a, &failure, "message", d->message);
	value_set_str(r->a, &failure, "policy", b->policy->name);
	value_set_str(r->a, &failure, "binding", b->name);
	value_set(r->a, &failure, "expressionIndex", value_int((int64_t)d->index));
	value_take(r->a, &failure, b->spec, "validationActions");
	value_append(r->a, &list, failure);
	audit_annotate(r, "validation.policy.admission.k8s.io/validation_failure",
		       arena_json_text(r->a, &list));
}

/* annotations: "POLICY/KEY" -> the distinct values of all bindings and parameters. */
static void collect_annotations(struct arena *a, const struct policy *p, const char **values,
				struct value *annotations)
{
	const struct value *declared = value_get(p->spec, "auditAnnotations");

	for (size_t i = 0; i < p->annotation_count; i++) {
		struct value *list;

		if (values[i] == NULL)
			continue;
		list = value_need_list(
			a, annotations,
			arena_printf(a, "%s/%s", p->name,
				     value_get_cstr(a, value_at(declared, i), "key")));
		if (!value_list_has(list, BYTES_STR(values[i])))
			value_append(a, list, value_str(values[i]));
	}
}

static void publish_annotations(struct api_request *r, const struct value *annotations)
{
	for (size_t i = 0; i < value_member_count(annotations); i++) {
		const struct member *m = value_member_at(annotations, i);
		scoped_buf text = { 0 };

		for (size_t j = 0; j < value_item_count(&m->value); j++)
			buf_printf(&text, "%s%s", j > 0 ? ", " : "",
				   value_chars(value_item(&m->value, j)));
		audit_annotate(r, m->key, arena_text(r->a, buf_bytes(&text)));
	}
}

static void apply_decision(struct admission *ad, const struct policy_binding *b,
			   const struct policy_decision *d, struct verdict *verdict)
{
	VALUE_FOR(action, value_get(b->spec, "validationActions")) {
		if (value_is(action, "Deny") && verdict->binding == NULL)
			*verdict = (struct verdict){ b, *d, false };
		else if (value_is(action, "Warn"))
			request_warn(ad->r,
				     "Validation failed for ValidatingAdmissionPolicy '%s' with "
				     "binding '%s': %s",
				     b->policy->name, b->name, d->message);
		else if (value_is(action, "Audit"))
			record_failure(ad->r, b, d);
	}
}

static struct err *run_binding(struct admission *ad, const struct policy_binding *b,
			       struct cel_value *inputs, uint64_t *cost, struct verdict *verdict,
			       struct value *annotations)
{
	struct policy_decisions decisions;
	struct policy_params params;
	const char *wrong = policy_params(ad, b->policy->spec, b->spec, &params);

	TRY(policy_check_memory(ad->r));
	if (wrong != NULL) {
		if (!b->policy->ignores_failures && verdict->binding == NULL)
			*verdict = (struct verdict){ b, { wrong, "" }, params.unbound };
		return NULL;
	}
	for (size_t i = 0; i < params.count; i++) {
		inputs[POLICY_PARAMS] = params.items[i];
		TRY(policy_check_cost(ad->r, *cost));
		policy_evaluate(b->policy, ad->r, inputs, cost, &decisions);
		for (size_t j = 0; j < decisions.count; j++)
			apply_decision(ad, b, &decisions.items[j], verdict);
		if (decisions.annotation_error != NULL && verdict->binding == NULL)
			*verdict = (struct verdict){ b, { decisions.annotation_error, "" }, false };
		collect_annotations(ad->r->a, b->policy, decisions.annotations, annotations);
	}
	return NULL;
}

/* The message of Forbidden, with the reason and code of the policy. */
static struct err *reject_request(struct admission *ad, const struct verdict *v)
{
	static const struct {
		const char *reason;
		int http;
		enum err_code code;
	} reasons[] = { { "Forbidden", 403, ERR_FORBIDDEN },
			{ "Unauthorized", 401, ERR_UNAUTHORIZED },
			{ "RequestEntityTooLarge", 413, ERR_TOO_LARGE },
			{ "Invalid", 422, ERR_INVALID } };
	const char *with = v->unbound
				   ? ""
				   : arena_printf(ad->r->a, " with binding '%s'", v->binding->name),
		   *text = arena_printf(ad->r->a,
					"ValidatingAdmissionPolicy '%s'%s denied request: %s",
					v->binding->policy->name, with, v->first.message);
	struct err *forbidden = admission_forbid(ad, "%s", text), *e;
	size_t i = 0;

	while (i + 1 < ARRAY_SIZE(reasons) && strcmp(reasons[i].reason, v->first.reason) != 0)
		i++;
	e = status_new(reasons[i].code, reasons[i].http, reasons[i].reason, 0, "%s",
		       forbidden->message);
	err_free(forbidden);
	e = status_set_details(e, ad->r->at.group, ad->r->at.resource,
			       metadata_name(ad->r->a, &ad->r->object), "");
	return err_because(CAUSE(PolicyDenied), status_add_cause(e, "", text, ""));
}

struct err *validating_policies_validate(struct admission *ad)
{
	struct cel_value inputs[POLICY_INPUTS];
	struct verdict verdict = { .binding = NULL };
	struct value ns = value_null(), annotations = value_object();
	struct admission seen = { .r = ad->r, .operation = policy_seen_operation(ad) };
	struct policies *p;
	uint64_t cost = 0;
	struct policy_view ready = { .version = NULL }; /* Of the inputs. */

	TRY(policies_of(ad, false, &p));
	if (p == NULL)
		return NULL;
	TRY(admission_namespace(ad, &ns));
	for (size_t i = 0; i < p->binding_count; i++) {
		const struct policy_binding *b = &p->bindings[i];
		struct policy_view view;

		if (!policy_binding_matches(&seen, b, &ns, &view))
			continue;
		if (ready.version == NULL || strcmp(ready.version, view.version) != 0 ||
		    strcmp(ready.group, view.group) != 0)
			TRY(policy_inputs(ad, &view, ns.type != VALUE_NULL ? &ns : NULL, inputs));
		ready = view;
		TRY(run_binding(ad, b, inputs, &cost, &verdict, &annotations));
	}
	publish_annotations(ad->r, &annotations);
	return verdict.binding == NULL ? NULL : reject_request(ad, &verdict);
}
