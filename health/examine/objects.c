/* SPDX-License-Identifier: Apache-2.0 */
/* step: which objects the judges need, and what is kept of others. [fields: unchecked] */
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/encoding.h"
#include "daemon/client/terminal.h"
#include "health/health.h"
#include "net/tls/pki.h"

#define KEYS_MAX      64
#define EDITS_MAX     4
#define HOST_BYTES    260 /* With a port. */
#define MESSAGE_BYTES 1000

#define OF_CLUSTER(group, resource, ...)                                                           \
	{                                                                                          \
		resource, group, resource, HEALTH_FOR_ALERTS, __VA_ARGS__                          \
	}
#define OF_WORKLOADS(group, resource, ...)                                                         \
	{                                                                                          \
		resource, group, resource, HEALTH_FOR_WORKLOADS, __VA_ARGS__                       \
	}
#define OF_ACCESS(resource)                                                                        \
	{                                                                                          \
		resource, "rbac.authorization.k8s.io", resource, HEALTH_FOR_DOCTOR                 \
	}

const struct health_list health_lists[] = {
	OF_CLUSTER("", "nodes"),
	OF_CLUSTER("", "services"),
	OF_CLUSTER("", "configmaps", "metadata.namespace=kube-system,metadata.name=tripod-dns",
		   .only = "kube-system/tripod-dns"),
	{ "acme", "", "configmaps", HEALTH_FOR_ALERTS,
	  "metadata.namespace=kube-system,metadata.name=tripod-acme-status",
	  .only = "kube-system/tripod-acme-status" },
	OF_CLUSTER("discovery.k8s.io", "endpointslices"),
	OF_CLUSTER("networking.k8s.io", "ingresses"),
	OF_CLUSTER("networking.k8s.io", "ingressclasses"),
	OF_CLUSTER("apiregistration.k8s.io", "apiservices"),
	OF_CLUSTER("apiextensions.k8s.io", "customresourcedefinitions", .word = "Webhook"),
	OF_CLUSTER("admissionregistration.k8s.io", "mutatingwebhookconfigurations"),
	OF_CLUSTER("admissionregistration.k8s.io", "validatingwebhookconfigurations"),
	OF_CLUSTER("tripod.io", "replicatedvolumes"),
	OF_WORKLOADS("", "namespaces"),
	OF_WORKLOADS("", "pods", "status.phase!=Succeeded"),
	OF_WORKLOADS("", "persistentvolumeclaims"),
	OF_WORKLOADS("", "persistentvolumes"),
	OF_WORKLOADS("", "events", "type=Warning", "Warning"),
	{ "blockedjobs", "", "events", HEALTH_FOR_WORKLOADS, "reason=JobAlreadyActive",
	  "JobAlreadyActive" },
	{ "elections", "", "events", HEALTH_FOR_WORKLOADS, "reason=LeaderElection",
	  "LeaderElection" },
	OF_WORKLOADS("apps", "deployments"),
	OF_WORKLOADS("apps", "statefulsets"),
	OF_WORKLOADS("apps", "daemonsets"),
	OF_WORKLOADS("batch", "jobs"),
	OF_WORKLOADS("batch", "cronjobs"),
	OF_WORKLOADS("autoscaling", "horizontalpodautoscalers"),
	OF_WORKLOADS("policy", "poddisruptionbudgets"),
	OF_WORKLOADS("networking.k8s.io", "networkpolicies"),
	OF_WORKLOADS("storage.k8s.io", "storageclasses"),
	OF_WORKLOADS("gateway.networking.k8s.io", "gateways"),
	OF_WORKLOADS("gateway.networking.k8s.io", "httproutes"),
	OF_WORKLOADS("gateway.networking.k8s.io", "grpcroutes"),
	OF_WORKLOADS("gateway.networking.k8s.io", "tlsroutes"),
	OF_WORKLOADS("gateway.networking.k8s.io", "tcproutes"),
	OF_WORKLOADS("gateway.networking.k8s.io", "udproutes"),
	OF_WORKLOADS("helm.cattle.io", "helmcharts"),
	OF_WORKLOADS("helm.cattle.io", "helmchartconfigs"),
	OF_WORKLOADS("tripod.io", "loadbalancerpools"),
	OF_WORKLOADS("tripod.io", "bgppeers"),
	OF_ACCESS("roles"),
	OF_ACCESS("rolebindings"),
	OF_ACCESS("clusterroles"),
	OF_ACCESS("clusterrolebindings"),
};
const size_t health_list_count = ARRAY_SIZE(health_lists);

const char *health_list_resource(struct arena *a, const struct health_list *list)
{
	if (list->group[0] == '\0')
		return list->resource;
	return arena_printf(a, "%s.%s", list->resource, list->group);
}

const char *health_list_version(const struct health_list *list)
{
	return strcmp(list->group, "autoscaling") == 0 ? "v2" : "v1";
}

static void remove_at(struct value *object, const char *path, const char *key)
{
	struct value *parent = value_path(object, path);

	if (parent != NULL && parent->type == VALUE_OBJECT)
		value_remove(parent, key);
}

static void remove_from_items(struct value *list, const char *key)
{
	for (size_t i = 0; i < value_item_count(list); i++)
		if (value_item(list, i)->type == VALUE_OBJECT)
			value_remove(value_item(list, i), key);
}

void health_drop_unread_parts(struct value *object)
{
	remove_from_items(value_path(object, "metadata.managedFields"), "fieldsV1");
	remove_at(object, "metadata.annotations",
		  "kubectl.kubernetes.io/last-applied-configuration");
	remove_at(object, "spec.template.spec", "containers");
	remove_at(object, "spec.template.spec", "initContainers");
	remove_at(object, "spec.template.spec", "volumes");
	remove_from_items(value_path(object, "spec.versions"), "schema");
}

/* Stored objects have bytes, and those from JSON have base64. */
static struct bytes read_bytes(struct arena *a, const struct value *v)
{
	const struct bytes text = value_bytes(v);
	uint8_t *data;
	size_t len = 0;

	if (v == NULL || v->type == VALUE_BYTES)
		return text;
	data = arena_alloc(a, BASE64_DECODED_MAX(text.len) + 1);
	return base64_decode(text, data, &len) ? BYTES(data, len) : BYTES_STR("");
}

/* The hosts for which a pull secret has logins. Null: it is no such Secret, or has too many. */
static struct value list_registries(struct arena *a, const struct value *data)
{
	const struct value *file = value_get(data, ".dockerconfigjson"), *logins;
	struct value config = value_null(), hosts = value_list();
	scoped_arena scratch = { 0 };
	scoped_err struct err *e = NULL;

	if (file == NULL)
		return value_null();
	e = json_parse(&scratch, read_bytes(&scratch, file), &config);
	logins = e == NULL ? value_get(&config, "auths") : NULL;
	if (value_member_count(logins) > KEYS_MAX)
		return value_null();
	for (size_t i = 0; i < value_member_count(logins); i++) {
		const char *host = arena_text(&scratch, member_key(value_member_at(logins, i)));
		const char *scheme_end = strstr(host, "://");

		if (scheme_end != NULL)
			host = scheme_end + strlen("://");
		value_append(a, &hosts,
			     value_str(arena_strndup(a, host,
						     min(strcspn(host, "/"), (size_t)HOST_BYTES))));
	}
	return hosts;
}

struct value health_describe_secret(struct arena *a, const struct value *secret)
{
	const struct value *data = value_get(secret, "data");
	struct value facts = value_object(), names = value_list();
	scoped_err struct err *e = NULL;
	struct pki_names cert;

	value_set_str(a, &facts, "type", value_get_cstr(a, secret, "type"));
	value_set(a, &facts, "hasKey", value_bool(!value_empty(value_get(data, "tls.key"))));
	value_set(a, &facts, "registries", list_registries(a, data));
	e = pki_parse_certificate(read_bytes(a, value_get(data, "tls.crt")), a, &cert);
	if (e != NULL)
		return facts;
	for (size_t i = 0; i < cert.san_count; i++)
		value_append(a, &names, value_str(cert.sans[i]));
	value_set(a, &facts, "certificate",
		  OBJECT_OF(a, { "names", names }, { "beginsS", value_int(cert.not_before_s) },
			    { "endsS", value_int(cert.not_after_s) }));
	return facts;
}

static struct value copy_name(struct arena *a, const struct value *object)
{
	return OBJECT_OF(a, { "namespace", value_str(metadata_namespace(a, object)) },
			 { "name", value_str(metadata_name(a, object)) });
}

/* Helm and operators also write for new labels, and restart their pods themselves. */
struct value health_outline_object(struct arena *a, const struct value *object)
{
	struct value edits = value_list();

	VALUE_FOR(entry, value_path(object, "metadata.managedFields")) {
		const struct value *fields = value_path(entry, "fieldsV1.f:data");
		struct value keys = value_list();

		if (!bytes_has_prefix(value_get_bytes(entry, "manager"), BYTES_STR("kubectl")) ||
		    edits.len == EDITS_MAX)
			continue;
		for (size_t i = 0; i < value_member_count(fields) && i < KEYS_MAX; i++) {
			const struct bytes field = member_key(value_member_at(fields, i));

			if (bytes_has_prefix(field, BYTES_STR("f:")))
				value_append(a, &keys,
					     value_str(arena_text(a, field) + strlen("f:")));
		}
		if (keys.len > 0)
			value_append(
				a, &edits,
				OBJECT_OF(a,
					  { "time", value_str(value_get_cstr(a, entry, "time")) },
					  { "keys", keys }));
	}
	return OBJECT_OF(a, { "metadata", copy_name(a, object) }, { "edits", edits });
}

static bool is_bad_condition(const struct value *condition)
{
	static const char *const bad[][2] = { { "Ready", "False" },    { "Available", "False" },
					      { "Synced", "False" },   { "Healthy", "False" },
					      { "Accepted", "False" }, { "Reconciled", "False" },
					      { "Degraded", "True" },  { "Stalled", "True" },
					      { "NotReady", "True" } };

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		if (value_is(value_get(condition, "type"), bad[i][0]))
			return value_is(value_get(condition, "status"), bad[i][1]);
	return false;
}

/* An owner reports for its objects, which it may keep as a history. */
struct value health_describe_trouble(struct arena *a, const struct value *object)
{
	static const char *const fields[] = { "type", "status", "reason", "message",
					      "lastTransitionTime" };
	const struct value *owner = metadata_controller(object);

	if ((owner != NULL && !value_is(value_get(owner, "kind"), "Ingress")) ||
	    metadata_is_deleting(object) || value_true(value_path(object, "spec.suspend")) ||
	    value_true(value_path(object, "spec.paused")))
		return value_null();
	VALUE_FOR(condition, value_path(object, "status.conditions")) {
		struct value trouble;

		if (!is_bad_condition(condition))
			continue;
		trouble = OBJECT_OF(a, { "metadata", copy_name(a, object) });
		for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
			const struct bytes text = value_get_bytes(condition, fields[i]);

			value_set_str(a, &trouble, fields[i],
				      finding_cut_quote(a, text, MESSAGE_BYTES));
		}
		return trouble;
	}
	return value_null();
}
