/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the admission plugin MutatingAdmissionPolicy (pkg/admission/plugin/policy/mutating).
 * Mutations are applied one after the other, each to the result of the previous one. If one fails,
 * the request is rejected after all have run, unless failurePolicy is Ignore.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/patch/patch.h"
#include "api/server/admission.h"
#include "api/server/policy/policy.h"
#include "api/server/webhook/conversion.h"
#include "base/cause/cause.h"

struct mutating {
	struct admission *ad;
	const struct value *ns;  /* NULL: none. */
	struct policy_view view; /* Of the current policy. */
	struct err *refusal;     /* Error of the first mutation that failed. */
	uint64_t cost;
};

/* ---- applying a patch ---- */

static struct err *patched_by_json(struct api_request *r, struct type t, const struct value *patch,
				   struct value *object)
{
	struct value json = value_copy(r->a, object);
	struct err *e, *shown;

	TRY(codec_json_form(r->a, t, &json));
	e = patch_json(r->a, &json, patch);
	if (e != NULL) {
		/* A JSON patch whose test operation fails has no effect. */
		shown = e->cause == CAUSE(PatchTestFailed)
				? NULL
				: err_new(ERR_INVALID, "JSON Patch: %s", e->message);
		err_free(e);
		return shown;
	}
	if (json.type != VALUE_OBJECT)
		return err_new(ERR_INVALID, "JSON Patch: the result is not an object");
	e = codec_normalize(r->a, t, &json, NULL);
	if (e == NULL) {
		*object = json;
		return NULL;
	}
	/* If the result is not a valid object of the kind, failurePolicy does not apply. */
	shown = status_new(ERR_INTERNAL, 500, "InternalError", 0, "Internal error occurred: %s",
			   e->message);
	err_free(e);
	return shown;
}

static struct err *apply_patch(const struct mutating *m, const struct policy_mutation *mutation,
			       struct value *patch)
{
	struct api_request *r = m->ad->r;
	struct value object;
	struct err *e;

	TRY(policy_view_read(m->ad, &m->view, &r->object, 0, &object));
	if (mutation->json_patch) {
		TRY(patched_by_json(r, m->view.type, patch, &object));
	} else {
		e = patch_apply_configuration(r->a, m->view.type, &object, patch);
		if (e != NULL)
			return err_wrap(e, "error applying patch");
	}
	return policy_view_write(m->ad, &m->view, &object);
}

/* ---- running a policy ---- */

/* If the binding has no name, the error concerns the policy itself. */
static void record_error(struct mutating *m, const struct policy_binding *b, const char *why,
			 const char *reason)
{
	struct api_request *r = m->ad->r;
	const char *text;

	if (b->policy->ignores_failures)
		return;
	text = b->name == NULL
		       ? arena_printf(r->a, "policy '%s' denied request: %s", b->policy->name, why)
		       : arena_printf(r->a, "policy '%s' with binding '%s' denied request: %s",
				      b->policy->name, b->name, why);
	if (m->refusal == NULL)
		m->refusal = status_set_details(
			status_new(ERR_FORBIDDEN, 403, reason, 0, "%s", text), r->at.group,
			r->at.resource, metadata_name(r->a, &r->object), "");
	m->refusal = err_because(CAUSE(PolicyDenied), status_add_cause(m->refusal, "", text, ""));
}

/* Expressions see the result of previous mutations. */
static struct err *build_inputs(struct mutating *m, const struct cel_value *param,
				struct cel_value inputs[POLICY_INPUTS])
{
	TRY(policy_check_cost(m->ad->r, m->cost));
	TRY(policy_inputs(m->ad, &m->view, m->ns, inputs));
	inputs[POLICY_PARAMS] = *param;
	return NULL;
}

static struct err *run_mutations(struct mutating *m, const struct policy_binding *b,
				 const struct cel_value *param)
{
	const struct policy *p = b->policy;
	struct cel_value inputs[POLICY_INPUTS];
	const char *wrong;

	TRY(build_inputs(m, param, inputs));
	if (!policy_conditions_hold(p, m->ad->r, inputs, &m->cost, &wrong)) {
		if (wrong != NULL)
			record_error(m, b, wrong, "Invalid");
		return NULL;
	}
	for (size_t i = 0; i < p->mutation_count; i++) {
		struct value patch = value_null();
		struct err *e = NULL;

		if (p->mutations[i].patch.program == NULL)
			continue;
		if (i > 0)
			TRY(build_inputs(m, param, inputs));
		wrong = policy_make_patch(p, &p->mutations[i], m->ad->r, inputs, &m->cost, &patch);
		if (wrong == NULL)
			e = apply_patch(m, &p->mutations[i], &patch);
		if (conversion_is_first(e) || (e != NULL && e->code == ERR_INTERNAL))
			return e;
		if (wrong != NULL || e != NULL)
			record_error(m, b, wrong != NULL ? wrong : e->message, "Invalid");
		err_free(e);
	}
	return NULL;
}

static struct err *run_binding(struct mutating *m, const struct policy_binding *b)
{
	struct policy_params params;
	const char *wrong = policy_params(m->ad, b->policy->spec, b->spec, &params);
	const struct policy_binding any = { .policy = b->policy };

	TRY(policy_check_memory(m->ad->r));
	if (wrong != NULL) {
		record_error(m, params.unbound ? &any : b, wrong, "Forbidden");
		return NULL;
	}
	for (size_t i = 0; i < params.count; i++)
		TRY(run_mutations(m, b, &params.items[i]));
	return NULL;
}

struct err *mutating_policies_mutate(struct admission *ad, bool again, bool *ret_changed)
{
	struct api_request *r = ad->r;
	struct mutating m = { .ad = ad };
	struct value ns = value_null(), before;
	struct policies *p;

	*ret_changed = false;
	if (ad->operation == OPERATION_DELETE || r->object.type != VALUE_OBJECT ||
	    ad->operation == OPERATION_CONNECT)
		return NULL;
	TRY(policies_of(ad, true, &p));
	if (p == NULL)
		return NULL;
	before = r->object;
	TRY(admission_namespace(ad, &ns));
	if (ns.type != VALUE_NULL)
		m.ns = &ns;
	for (size_t i = 0; i < p->binding_count; i++) {
		const struct policy_binding *b = &p->bindings[i];
		struct err *e;

		if (!policy_binding_matches(ad, b, &ns, &m.view) ||
		    (again &&
		     !value_is(value_get(b->policy->spec, "reinvocationPolicy"), "IfNeeded")))
			continue;
		e = run_binding(&m, b);
		if (e != NULL) {
			err_free(m.refusal);
			return e;
		}
	}
	*ret_changed = !value_equal(r->a, &r->object, &before);
	return m.refusal;
}
