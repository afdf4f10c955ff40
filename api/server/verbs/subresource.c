/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the table of subresources. Any other subresource responds with 501.
 */
#include "api/server/verbs/subresource.h"

#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/server/admission.h"
#include "api/server/proxy/node_proxy.h"
#include "api/server/options.h"
#include "api/server/auth/review.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/strategy/rules.h"

/* ---- binding: assigns a pod to a node (registry/core/pod BindingREST) ---- */

static void set_scheduled(struct api_request *r, struct value *pod)
{
	struct value *status = value_need_object(r->a, pod, "status");
	struct value *conditions = value_need_list(r->a, status, "conditions");
	struct value *earlier = condition_find(status, "PodScheduled");
	struct value condition = value_object();

	value_set_str(r->a, &condition, "type", "PodScheduled");
	value_set_str(r->a, &condition, "status", "True");
	value_set(r->a, &condition, "lastProbeTime", value_null());
	value_set_str(r->a, &condition, "lastTransitionTime", api_now_text(r));
	if (value_is(value_get(earlier, "status"), "True"))
		value_take(r->a, &condition, earlier, "lastTransitionTime");
	if (earlier != NULL)
		*earlier = condition;
	else
		value_append(r->a, conditions, condition);
	/* ClearingNominatedNodeNameAfterBinding (1.35). */
	value_remove(status, "nominatedNodeName");
}

/* Checked before the pod is read. Like Kubernetes, reports a plain error instead of an invalid
 * object. */
static struct err *check_target(struct api_request *r, const struct value *binding)
{
	const struct value *kind = value_path(binding, "target.kind");
	struct field_errors errors = { .arena = r->a };
	static const char *const kinds[] = { "Node", "<empty>", NULL };

	if (!value_empty(kind) && !value_is(kind, "Node"))
		field_not_supported(&errors, "target.kind", value_bytes(kind), kinds);
	if (value_empty(value_path(binding, "target.name")))
		field_required(&errors, "target.name", "");
	return errors.count == 0
		       ? NULL
		       : status_new(ERR_INTERNAL, 500, "", 0, "%s", field_errors_text(&errors));
}

static struct err *check_pod_unbound(struct api_request *r)
{
	if (metadata_is_deleting(&r->old))
		return status_conflict("", "pods/binding", r->at.name,
				       "pod %s is being deleted, cannot be assigned to a host",
				       r->at.name);
	if (!value_empty(value_path(&r->old, "spec.nodeName")))
		return status_conflict("", "pods/binding", r->at.name,
				       "pod %s is already assigned to node \"%s\"", r->at.name,
				       value_cstr(r->a, value_path(&r->old, "spec.nodeName")));
	if (value_count(value_path(&r->old, "spec.schedulingGates")) > 0)
		return status_conflict("", "pods/binding", r->at.name,
				       "pod %s has non-empty .spec.schedulingGates", r->at.name);
	return NULL;
}

/* Copies labels and annotations of the Binding to the pod. */
static void copy_binding_metadata(struct api_request *r, struct value *pod)
{
	static const char *const maps[] = { "labels", "annotations" };
	const struct value *from = value_get(&r->object, "metadata");
	struct value *meta = value_need_object(r->a, pod, "metadata");

	for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
		const struct value *map = value_get(from, maps[i]);

		for (uint32_t j = 0; j < value_member_count(map); j++)
			value_set_key(r->a, value_need_object(r->a, meta, maps[i]),
				      member_key(value_member_at(map, j)),
				      value_member_at(map, j)->value);
	}
}

/* Beyond Kubernetes: an invalid pod would fail every update, also the one that removes a finalizer. */
static struct err *check_bound_pod(struct api_request *r, const struct value *pod)
{
	struct field_errors errors = { .arena = r->a };

	name_dns_subdomain(&errors, "target.name", value_bytes(value_path(pod, "spec.nodeName")),
			   false);
	check_labels(&errors, ROOT("metadata.labels"), metadata_labels(&r->object));
	/* Their limit in bytes is for all annotations of the pod. */
	if (metadata_annotations(&r->object) != NULL)
		check_annotations(&errors, ROOT("metadata.annotations"), metadata_annotations(pod));
	return errors.count == 0 ? NULL : status_invalid("", "Binding", r->at.name, &errors);
}

/* r->object stays the Binding, which validating webhooks get afterwards. */
static struct err *prepare_binding(struct api_request *r, bool *ret_done)
{
	const char *key = request_key(r, r->at.name), *uid;
	struct value pod;

	TRY(api_decode_body(r, r->type, &r->object));
	TRY(api_check_url_name(r, &r->object));
	TRY(admission_of_subresource(r));
	TRY(check_target(r, &r->object));
	if (r->old.type == VALUE_NULL)
		return status_not_found("", "pods", r->at.name);
	uid = metadata_uid(r->a, &r->object);
	if (uid[0] != '\0' && !value_is(value_path(&r->old, "metadata.uid"), uid))
		return status_conflict(
			"", "pods/binding", r->at.name,
			"Precondition failed: UID in precondition: %s, UID in object meta: %s", uid,
			metadata_uid(r->a, &r->old));
	TRY(api_check_revision(r, false));
	TRY(check_pod_unbound(r));
	pod = value_copy(r->a, &r->old);
	value_set(r->a, value_need_object(r->a, &pod, "spec"), "nodeName",
		  *value_path(&r->object, "target.name"));
	copy_binding_metadata(r, &pod);
	TRY(check_bound_pod(r, &pod));
	set_scheduled(r, &pod);
	commit_expect_revision(r->a, &r->commit, key, r->old_revision);
	commit_put(r->a, &r->commit, key, encode_for_store(r, &pod));
	return NULL;
}

void api_respond_success(struct api_request *r, int64_t revision)
{
	struct value v = value_object();

	value_set_str(r->a, &v, "kind", "Status");
	value_set_str(r->a, &v, "apiVersion", "v1");
	value_set(r->a, &v, "metadata", value_object());
	value_set_str(r->a, &v, "status", "Success");
	value_set(r->a, &v, "code", value_int(201));
	r->shape = SHAPE_AS_IS;
	respond_object(r, 201, type_builtin(K8S_META_V1_STATUS), &v, 0);
}

static void run_binding(struct api_request *r)
{
	static const struct write write = { .prepare = prepare_binding,
					    .respond = api_respond_success,
					    .retry_conflict = true };

	write_begin(r, &write, request_key(r, r->at.name));
}

/* POST to "bindings", the deprecated form: metadata.name of the Binding names the pod. */
void bindings_run(struct api_request *r)
{
	struct value binding;
	struct err *e = api_decode_body(r, r->type, &binding);
	const char *name = e != NULL ? "" : metadata_name(r->a, &binding);

	if (e == NULL && name[0] == '\0')
		e = err_new(ERR_BAD_REQUEST, "name must be provided");
	if (e != NULL) {
		respond_error(r, e);
		return;
	}
	r->at.resource = "pods";
	r->at.subresource = "binding";
	r->at.name = name;
	r->kind = schema_resource("", "v1", "pods");
	r->resource_type = kind_type(r->schema, r->kind);
	run_binding(r);
}

/* ---- the table ---- */

static const struct {
	const char *resource; /* NULL = any */
	const char *subresource;
	void (*run)(struct api_request *r);
} table[] = {
	{ NULL, "scale", scale_run },
	{ "pods", "binding", run_binding },
	{ "pods", "eviction", eviction_run },
	{ "serviceaccounts", "token", token_request_run },
	/* Served by the node's agent. */
	{ "pods", "log", node_proxy_run },
	{ "pods", "exec", node_proxy_run },
	{ "pods", "attach", node_proxy_run },
	{ "pods", "portforward", node_proxy_run },
	{ "nodes", "proxy", node_proxy_run },
	/* Served by a pod. */
	{ "pods", "proxy", node_proxy_run },
	{ "services", "proxy", node_proxy_run },
	/* Served by the verbs of the resource itself. */
	{ NULL, "status", NULL },
	{ "namespaces", "finalize", NULL },
	{ "pods", "ephemeralcontainers", NULL },
	{ "pods", "resize", NULL },
	{ "certificatesigningrequests", "approval", NULL },
};

static bool sub_has_verb(uint32_t mask, const char *verb)
{
	for (int v = 0; v < VERB_COUNT; v++) {
		if (strcmp(verb_name((enum verb)v), verb) == 0)
			return (mask & (1u << v)) != 0;
	}
	return false;
}

/* OPTIONS has no verb, but a proxied request may use it. */
static bool is_proxied_options(const struct api_request *r)
{
	return strcmp(r->at.subresource, "proxy") == 0 && strcmp(r->x->method, "OPTIONS") == 0;
}

struct err *subresource_find(struct api_request *r)
{
	static const uint32_t read_and_change =
		1u << VERB_GET | 1u << VERB_PATCH | 1u << VERB_UPDATE;
	const struct schema_sub *sub = kind_sub(r->schema, r->kind, r->at.subresource);
	bool status =
		strcmp(r->at.subresource, "status") == 0 && (r->kind->flags & KIND_STATUS) != 0;
	bool scale = strcmp(r->at.subresource, "scale") == 0 && (r->kind->flags & KIND_SCALE) != 0;

	if (sub == NULL && !status && !scale)
		return r->custom == NULL
			       ? api_no_such_resource()
			       : status_not_found(r->at.group, r->at.resource, r->at.name);
	if (!sub_has_verb(sub == NULL ? read_and_change : sub->verbs, r->at.verb) &&
	    !is_proxied_options(r))
		return api_no_such_method();
	if (scale)
		r->type = type_builtin(K8S_AUTOSCALING_V1_SCALE);
	if (sub == NULL)
		return NULL;
	if (schema_string(r->schema, sub->kind)[0] != '\0')
		r->type = schema_type_ref(schema_string(r->schema, sub->kind));
	return NULL;
}

bool subresource_run(struct api_request *r)
{
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		if (strcmp(table[i].subresource, r->at.subresource) != 0 ||
		    (table[i].resource != NULL && strcmp(table[i].resource, r->at.resource) != 0))
			continue;
		if (table[i].run == NULL)
			return false;
		table[i].run(r);
		return true;
	}
	respond_error(r,
		      api_key_exists(r, request_key(r, r->at.name))
			      ? err_new(ERR_UNIMPLEMENTED, "%s/%s is not supported by this build",
					r->at.resource, r->at.subresource)
			      : status_not_found(r->at.group, r->at.resource, r->at.name));
	return true;
}
