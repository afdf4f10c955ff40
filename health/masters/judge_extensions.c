/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about what extends the API (webhooks, APIServices, definitions), and about deletions,
 * which wait for those. A webhook is known to fail by its Service, by a dry run, or by a call that a
 * master has made for somebody else. [fields: unchecked]
 */
#include "api/machinery/cause/refusal_adapter.h"
#include "base/cause/cause.h"
#include "health/judge.h"

#define FAILED_CALL_MS (INT64_C(10) * 60000)

static bool has_port(const struct value *service, long long number)
{
	VALUE_FOR(port, value_path(service, "spec.ports"))
		if (judge_number(port, "port") == number)
			return true;
	return number == 0;
}

/* Why the Service of a webhook cannot answer; NULL if nothing is known. */
static const char *explain_backend(struct judge *j, const struct value *reference)
{
	const char *ns = judge_text(j, reference, "namespace"),
		   *name = judge_text(j, reference, "name"), *state;
	const char *full = arena_printf(j->a, "%s/%s", ns, name);
	const struct value *service = judge_find(j, "services", ns, name);

	if (reference == NULL || judge_lacks_namespace(j, ns) ||
	    judge_list(j, "services") == NULL || judge_list(j, "endpointslices") == NULL ||
	    value_is(value_path(service, "spec.type"), "ExternalName"))
		return NULL;
	if (service == NULL)
		state = "does not exist";
	else if (judge_endpoints(j, full, "ready") == NULL)
		state = "has no ready pod";
	else if (!has_port(service, judge_number(reference, "port")))
		state = arena_printf(j->a, "lacks the port %lld", judge_number(reference, "port"));
	else
		return NULL;
	judge_blame(j, "service", full);
	return arena_printf(j->a, "its Service %s %s", full, state);
}

/* ---- admission ---- */

struct failed_call {
	const char *error; /* NULL: none is known. */
	const struct cause *cause;
};

static struct failed_call read_trial(const struct judge *j, const struct value *trial)
{
	return (struct failed_call){ judge_text(j, trial, "error"),
				     cause_find(value_get_bytes(trial, "callCause")) };
}

static struct failed_call find_failed_call(const struct judge *j, const char *name)
{
	const struct value *newest = NULL;

	VALUE_FOR(trial, value_get(j->facts, "trials"))
		if (refusal_names_failed_webhook(judge_text(j, trial, "error"), name) ||
		    (value_is(value_get(trial, "webhook"), name) &&
		     value_is(value_get(trial, "code"), "TIMEOUT")))
			return read_trial(j, trial);
	VALUE_FOR(m, value_path(j->facts, "status.members"))
		VALUE_FOR(call, value_get(m, "webhookCalls"))
			if (value_is(value_get(call, "who"), name) &&
			    (newest == NULL ||
			     judge_number(call, "agoMs") < judge_number(newest, "agoMs")))
				newest = call;
	if (judge_number(newest, "count") == 0 || judge_number(newest, "agoMs") > FAILED_CALL_MS)
		return (struct failed_call){ 0 };
	return (struct failed_call){ judge_text(j, newest, "what"),
				     cause_find(value_get_bytes(newest, "cause")) };
}

static struct explanation explain_call(const struct cause *cause)
{
	struct explanation why = judge_explain_cause(cause);

	if (cause == CAUSE(TLSUnknownCA))
		why.advice = "correct the caBundle";
	else if (cause == CAUSE(TLSNameMismatch))
		why.advice = "issue it for SERVICE.NAMESPACE.svc, or the host of the URL";
	else if (cause == CAUSE(ConnectionUnanswered))
		why.advice = "check its server, and NetworkPolicies and firewalls before it";
	return why;
}

static void judge_webhook(struct judge *j, const struct value *hook)
{
	const char *name = judge_text(j, hook, "name");
	const struct failed_call call = find_failed_call(j, name);
	const char *backend = explain_backend(j, value_path(hook, "clientConfig.service"));
	const bool is_optional = value_is(value_get(hook, "failurePolicy"), "Ignore");
	struct finding f = { CHECK_WebhookDown,
			     is_optional ? FINDING_WARNING : FINDING_ERROR,
			     name,
			     backend,
			     "repair its server or caBundle",
			     .cause = backend };

	if (backend == NULL && call.error == NULL)
		return;
	if (backend == NULL) {
		f.text = "it cannot be called";
		f.detail = call.error;
		f.cause = name;
		f = judge_because(j, f, explain_call(call.cause));
	}
	f.text = arena_printf(j->a, "%s, so the requests that it matches are %s", f.text,
			      is_optional ? "not checked" : "refused");
	f.advice = arena_printf(j->a, "%s, or run 'kubectl delete %s'", f.advice,
				judge_text(j, hook, "configuration"));
	judge_add(j, f);
}

/* Many policies refuse the sample pod for good reasons, but few an empty ConfigMap. */
static void judge_admission(struct judge *j)
{
	const struct value *map = value_at(value_get(j->facts, "trials"), 0),
			   *pod = value_at(value_get(j->facts, "trials"), 1);

	if (value_get(map, "error") != NULL && value_get(pod, "error") != NULL &&
	    !judge_has_error(j, "webhook") && !judge_has_error(j, "store") &&
	    !judge_has_error(j, "API"))
		JUDGE(j, AdmissionRefusesAll, WARNING, NULL,
		      "neither a pod nor an empty ConfigMap can be created in the namespace "
		      "default",
		      "unless that is intended, correct the policy, quota or webhook",
		      judge_text(j, map, "error"));
}

/* ---- further APIs ---- */

static struct failed_call find_failed_conversion(const struct judge *j, const char *name)
{
	VALUE_FOR(trial, value_get(j->facts, "trials"))
		if (value_is(value_get(trial, "definition"), name) &&
		    (cause_find(value_get_bytes(trial, "cause")) == CAUSE(ConversionFailed) ||
		     value_is(value_get(trial, "code"), "TIMEOUT")))
			return read_trial(j, trial);
	return (struct failed_call){ 0 };
}

static void judge_conversion(struct judge *j, const struct value *crd)
{
	const char *name = metadata_name(j->a, crd);
	const struct failed_call call = find_failed_conversion(j, name);
	const char *backend =
		explain_backend(j, value_path(crd, "spec.conversion.webhook.clientConfig.service"));
	struct finding f = { CHECK_ConversionDown,
			     FINDING_ERROR,
			     name,
			     "the conversion webhook of this definition cannot be called",
			     "repair its server or caBundle",
			     call.error };

	if (backend != NULL)
		f = judge_because(j, f,
				  (struct explanation){ backend, "repair or install its server" });
	else if (call.error != NULL)
		f = judge_because(j, f, explain_call(call.cause));
	else
		return;
	f.text = arena_printf(j->a, "%s, so its objects cannot be read in all versions", f.text);
	f.advice = judge_describe(j, f.advice, "crd", crd);
	judge_add(j, judge_about(j, "customresourcedefinitions", crd, f));
}

static void judge_definition(struct judge *j, const struct value *crd)
{
	const struct value *names = condition_find(value_get(crd, "status"), "NamesAccepted");

	if (value_is(value_get(names, "status"), "False"))
		JUDGE_ABOUT(
			j, "customresourcedefinitions", crd, DefinitionUnserved, WARNING,
			"another definition has one of its names, so it is not served as written",
			judge_describe(j, "change one of them; deleting one deletes its objects",
				       "crd", crd),
			judge_text(j, names, "message"));
	if (value_is(value_path(crd, "spec.conversion.strategy"), "Webhook") &&
	    value_count(value_path(crd, "spec.versions")) > 1)
		judge_conversion(j, crd);
}

static void judge_api_service(struct judge *j, const struct value *api)
{
	const struct value *available = condition_find(value_get(api, "status"), "Available");
	struct finding f = { CHECK_APIServiceDown,
			     FINDING_ERROR,
			     metadata_name(j->a, api),
			     "is unavailable",
			     "repair its server, or delete it",
			     judge_text(j, available, "message") };

	if (!value_is(value_get(available, "status"), "False"))
		return;
	f = judge_because(j, f,
			  (struct explanation){ explain_backend(j, value_path(api, "spec.service")),
						f.advice });
	f.text = arena_printf(j->a, "%s, so discovery fails and namespaces cannot be deleted",
			      f.text);
	f.advice = judge_describe(j, f.advice, "apiservice", api);
	judge_add(j, judge_about(j, "apiservices", api, f));
}

void judge_extensions(struct judge *j)
{
	const struct value hooks = health_list_webhooks(j->a, j->facts);

	VALUE_FOR(hook, &hooks)
		judge_webhook(j, hook);
	judge_admission(j);
	VALUE_FOR(crd, judge_list(j, "customresourcedefinitions"))
		judge_definition(j, crd);
	VALUE_FOR(api, judge_list(j, "apiservices"))
		judge_api_service(j, api);
}

/* ---- deletions ---- */

static void judge_namespace(struct judge *j, const struct value *ns)
{
	const struct value *finalizers = value_path(ns, "metadata.finalizers");
	const char *detail = "";

	if (!judge_is_old(j, ns, "metadata.deletionTimestamp"))
		return;
	judge_blame(j, "namespace", metadata_name(j->a, ns));
	VALUE_FOR(condition, value_path(ns, "status.conditions"))
		if (value_is(value_get(condition, "status"), "True"))
			detail = arena_printf(j->a, "%s%s%s", detail, detail[0] != '\0' ? ". " : "",
					      judge_text(j, condition, "message"));
	if (finalizers == NULL)
		finalizers = value_path(ns, "spec.finalizers");
	if (detail[0] == '\0')
		detail = health_join_names(j->a, finalizers);
	JUDGE_ABOUT(
		j, "namespaces", ns, NamespaceStuck, WARNING, "is stuck in Terminating",
		"if you need its data, first run 'tripod undo' for the namespace; then start the "
		"controller of the remaining finalizers; if it was uninstalled, remove them with "
		"'kubectl edit'",
		detail, detail, .is_effect = judge_has_error(j, "APIService"));
}

static struct explanation explain_finalizer(const struct judge *j, const char *resource,
					    const struct value *object)
{
	const struct value *user;

	if (strcmp(resource, "customresourcedefinitions") == 0)
		return (struct explanation){ "objects of that kind still have finalizers",
					     "start their operator again, or remove those" };
	if (strcmp(resource, "persistentvolumes") == 0 &&
	    metadata_has_finalizer(object, "kubernetes.io/pv-protection"))
		return (struct explanation){ "a claim still uses it",
					     "if you need the data, first run 'tripod undo' for "
					     "the volume; then delete the claim" };
	if (strcmp(resource, "persistentvolumeclaims") != 0)
		return (struct explanation){ NULL, NULL };
	user = judge_find_user(j, object);
	if (user == NULL)
		return (struct explanation){ "no controller has released it",
					     "if you need the data, first run 'tripod undo' for "
					     "the claim; then start the finalizer's controller, or "
					     "remove the finalizer" };
	return (struct explanation){
		arena_printf(j->a, "the pod %s still uses it", metadata_name(j->a, user)),
		"if you need the data, first run 'tripod undo' for the claim; then delete that pod"
	};
}

static void judge_finalizers(struct judge *j, const char *resource, const struct value *object)
{
	const struct value *finalizers = value_path(object, "metadata.finalizers");
	struct finding f = { CHECK_FinalizerStuck, FINDING_WARNING,
			     .advice =
				     "end what uses the object, start the finalizer's controller, "
				     "or remove the finalizer" };

	if (value_empty(finalizers) || !judge_is_old(j, object, "metadata.deletionTimestamp"))
		return;
	f = judge_about(j, resource, object, f);
	f.text = arena_printf(j->a, "the deletion of %s waits for %s", resource,
			      health_join_names(j->a, finalizers));
	f.is_effect = judge_is_blamed(j, "namespace", metadata_namespace(j->a, object)) ||
		      judge_is_blamed(j, "node", judge_text(j, object, "spec.nodeName"));
	f = judge_because(j, f, explain_finalizer(j, resource, object));
	f.advice = judge_describe(j, f.advice, resource, object);
	judge_add(j, f);
}

void judge_deletions(struct judge *j)
{
	VALUE_FOR(ns, judge_list(j, "namespaces"))
		judge_namespace(j, ns);
	for (size_t i = 0; i < health_list_count; i++) {
		const char *resource = health_lists[i].name;

		if (strcmp(resource, "namespaces") == 0)
			continue;
		VALUE_FOR(object, judge_list(j, resource))
			judge_finalizers(j, resource, object);
	}
	VALUE_FOR(object, value_get(j->facts, "deletions"))
		judge_finalizers(j, judge_text(j, object, "resource"), object);
}
