/* SPDX-License-Identifier: Apache-2.0 */
/* io: creates and observes the application of a drill by the API. */
#include "lab/drill/application.h"

#include <stdio.h>

#include "agent/runtime/image/image_builtin.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "base/rand.h"

#define PAUSE_MS   200
#define PATIENT_MS 20000
#define POOLS      "/apis/tripod.io/v1/loadbalancerpools"
#define NAMESPACES "/api/v1/namespaces"
#define RBAC_API   "/apis/rbac.authorization.k8s.io/v1"
#define LEASES_API "/apis/coordination.k8s.io/v1"
#define OWN_LABEL  "tripod.io/drill"
#define PREFIX     "write-"

#define LABELS "{\"app\":\"web\"}"

/* It has no preStop hook, and exits at once at SIGTERM. */
static const char deployment[] =
	"metadata: {name: web}\n"
	"spec:\n"
	"  selector: {matchLabels: {app: web}}\n"
	"  template:\n"
	"    metadata: {labels: {app: web}}\n"
	"    spec:\n"
	"      containers:\n"
	"      - name: web\n"
	"        image: busybox:1.36\n"
	"        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]\n"
	"        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}\n"
	"        command:\n"
	"        - sh\n"
	"        - -ec\n"
	"        - |\n"
	"          mkdir -p /www/cgi-bin\n"
	"          seq 1000 >/www" APPLICATION_PAGE "\n"
	"          printf '#!/bin/sh\\nprintf \"Content-Type: "
	"text/plain\\\\r\\\\n" WAITER_NODE_HEADER
	": %s\\\\r\\\\n\\\\r\\\\n\"\\nexec cat\\n' $NODE >/www" APPLICATION_WAIT "\n"
	"          chmod +x /www" APPLICATION_WAIT "\n"
	"          trap exit TERM\n"
	"          httpd -f -p 8080 -h /www & wait\n";
const struct workload workload_web = { "web", "Deployment", "deployments", deployment, 3 };

static const char stateful_set[] =
	"{\"metadata\":{\"name\":\"db\"},\"spec\":{\"selector\":{\"matchLabels\":{\"app\":\"db\"}},"
	"\"template\":{\"metadata\":{\"labels\":{\"app\":\"db\"},"
	"\"annotations\":{\"tripod.io/fencing\":\"true\"}},\"spec\":{\"containers\":[{"
	"\"name\":\"db\",\"image\":\"busybox:1.36\",\"command\":[\"sh\",\"-c\","
	"\"trap exit TERM; sleep 100000 & wait\"]}]}}}}";
const struct workload workload_fenced = { "db", "StatefulSet", "statefulsets", stateful_set, 1 };

static const char service[] =
	"{\"metadata\":{\"name\":\"web\"},\"spec\":{\"type\":\"NodePort\",\"selector\":" LABELS ","
	"\"ports\":[{\"port\":8080}]}}";
static const char ingress[] =
	"{\"metadata\":{\"name\":\"web\"},\"spec\":{\"ingressClassName\":\"tripod\",\"rules\":[{"
	"\"http\":{\"paths\":[{\"path\":\"/\",\"pathType\":\"Prefix\",\"backend\":{\"service\":{"
	"\"name\":\"web\",\"port\":{\"number\":8080}}}}]}}]}}";

static const char holder_role[] =
	"metadata: {name: holder}\n"
	"rules: [{apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, update]}]";
static const char holder_binding[] =
	"metadata: {name: holder}\n"
	"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: holder}\n"
	"subjects: [{kind: ServiceAccount, name: default}]";
static const char holder_pod[] =
	"metadata: {name: %s}\n"
	"spec:\n"
	"  nodeName: %s\n"
	"  restartPolicy: Never\n"
	"  terminationGracePeriodSeconds: 0\n"
	"  containers:\n"
	"  - {name: holder, args: ['%s/%s', '%s'], resources: {requests: {cpu: 100m}},\n"
	"     image: '" LEASE_HOLDER_IMAGE "'}";

static struct err *send_patiently(struct application *app, const char *method, const char *path,
				  const struct value *body, struct arena *a, struct value *ret)
{
	struct request_target to = app->api;
	struct wait w = { PATIENT_MS, PAUSE_MS, "the API" };
	struct err *e;

	to.timeout_ms = PATIENT_MS;
	do
		e = request_api(&to, method, path, body, a, ret);
	while (e != NULL && body == NULL && e->code != ERR_NOT_FOUND && wait_retry(&w, e));
	return e;
}

/* prefix: "/api/v1" or "/apis/GROUP/VERSION". */
static const char *make_path(struct application *app, const char *prefix, const char *resource)
{
	return arena_printf(app->arena, "%s/namespaces/%s/%s", prefix, app->ns, resource);
}

static size_t count_replicas(const struct application *app, const struct workload *w)
{
	return min(app->node_count, w->replicas_max);
}

struct err *application_add_workload(struct application *app, const struct workload *w)
{
	struct arena *a = app->arena;
	struct value object, created;

	TRY(yaml_parse(a, BYTES_STR(w->manifest), &object));
	value_set(a, value_get(&object, "spec"), "replicas",
		  value_int((int64_t)count_replicas(app, w)));
	return send_patiently(app, "POST", make_path(app, "/apis/apps/v1", w->resource), &object, a,
			      &created);
}

/* An object outside namespaces that application_delete finds. */
static struct value make_labelled(struct arena *a, const char *name)
{
	struct value object = value_object(), *meta = value_need_object(a, &object, "metadata");

	value_set_str(a, meta, "name", name);
	value_set_str(a, value_need_object(a, meta, "labels"), OWN_LABEL, "true");
	return object;
}

struct err *application_create(struct application *app)
{
	struct arena *a = app->arena;
	const char *ns = arena_printf(a, "tripod-drill-%08x", (unsigned)rand_secure_u64());
	struct value object = make_labelled(a, ns), created;

	TRY(send_patiently(app, "POST", NAMESPACES, &object, a, &created));
	app->ns = ns;
	app->writes_path = make_path(app, "/api/v1", "configmaps");
	app->watch_path = make_path(app, "/api/v1", "secrets?watch=true&timeoutSeconds=86400");
	TRY(send_patiently(app, "GET", NAMESPACES "/default/services/kubernetes", NULL, a,
			   &object));
	app->api_cluster_ip = value_cstr(a, value_path(&object, "spec.clusterIP"));
	TRY(application_add_workload(app, &workload_web));
	TRY(json_parse(a, BYTES_STR(service), &object));
	TRY(send_patiently(app, "POST", make_path(app, "/api/v1", "services"), &object, a,
			   &created));
	app->cluster_ip = value_cstr(a, value_path(&created, "spec.clusterIP"));
	json_numbers(&created);
	app->node_port = value_integer(
		value_get(value_at(value_path(&created, "spec.ports"), 0), "nodePort"));
	return NULL;
}

struct err *application_add_ingress(struct application *app)
{
	struct arena *a = app->arena;
	struct value object, created;

	TRY(json_parse(a, BYTES_STR(ingress), &object));
	value_set_str(a, value_at(value_path(&object, "spec.rules"), 0), "host", app->ns);
	return send_patiently(app, "POST",
			      make_path(app, "/apis/networking.k8s.io/v1", "ingresses"), &object, a,
			      &created);
}

/* It is named like the namespace, and serves no other. */
static struct err *create_pool(struct application *app, const char *range)
{
	struct arena *a = app->arena;
	struct value pool = make_labelled(a, app->ns), *spec, created;

	spec = value_need_object(a, &pool, "spec");
	value_append(a, value_need_list(a, spec, "addresses"), value_str(range));
	value_append(a, value_need_list(a, spec, "namespaces"), value_str(app->ns));
	return send_patiently(app, "POST", POOLS, &pool, a, &created);
}

struct err *application_add_balancer(struct application *app, const char *range,
				     const char **ret_address)
{
	const char *path = make_path(app, "/api/v1", "services/web");
	struct arena *a = app->arena;
	struct value patch = value_object(), object;

	TRY(create_pool(app, range));
	value_set_str(a, value_need_object(a, &patch, "spec"), "type", "LoadBalancer");
	TRY(send_patiently(app, "PATCH", path, &patch, a, &object));
	for (struct wait w = { PATIENT_MS, PAUSE_MS, "an address" }; wait_again(&w);) {
		const struct value *first;

		TRY(send_patiently(app, "GET", path, NULL, a, &object));
		first = value_at(value_path(&object, "status.loadBalancer.ingress"), 0);
		*ret_address = value_get_cstr(a, first, "ip");
		if (**ret_address != '\0')
			return NULL;
	}
	return err_new(ERR_TIMEOUT, "the Service has got no address of %s", range);
}

struct err *application_delete(struct application *app)
{
	struct arena *a = app->arena;
	struct value list, answer;

	TRY(send_patiently(app, "GET", NAMESPACES "?labelSelector=" OWN_LABEL, NULL, a, &list));
	VALUE_FOR(ns, value_get(&list, "items")) {
		const char *path = arena_printf(a, NAMESPACES "/%s", metadata_name(a, ns));

		if (!metadata_is_deleting(ns))
			TRY(send_patiently(app, "DELETE", path, NULL, a, &answer));
	}
	return send_patiently(app, "DELETE", POOLS "?labelSelector=" OWN_LABEL, NULL, a, &answer);
}

struct err *application_delete_pod(struct application *app, const char *name)
{
	struct value answer;

	return send_patiently(
		app, "DELETE",
		arena_printf(app->arena, "/api/v1/namespaces/%s/pods/%s", app->ns, name), NULL,
		app->arena, &answer);
}

static struct err *send_yaml(struct application *app, const char *method, const char *path,
			     const char *text)
{
	struct value object, answer;

	TRY(yaml_parse(app->arena, BYTES_STR(text), &object));
	return send_patiently(app, method, path, &object, app->arena, &answer);
}

static struct err *create_from_yaml(struct application *app, const char *path, const char *manifest)
{
	return send_yaml(app, "POST", path, manifest);
}

struct err *application_roll_out(struct application *app)
{
	return send_yaml(
		app, "PATCH", make_path(app, "/apis/apps/v1", "deployments/web"),
		arena_printf(app->arena,
			     "spec: {template: {metadata: {annotations: {rollout: '%u'}}}}",
			     ++app->rollout_count));
}

static struct err *set_cordon(struct application *app, const char *node, bool is_cordoned)
{
	return send_yaml(app, "PATCH", arena_printf(app->arena, "/api/v1/nodes/%s", node),
			 is_cordoned ? "spec: {unschedulable: true}"
				     : "spec: {unschedulable: false}");
}

struct err *application_drain(struct application *app, const char *node,
			      const struct application_pods *pods)
{
	struct arena *a = app->arena;

	TRY(set_cordon(app, node, true));
	for (const struct application_pod *p = pods->list; p < pods->list + pods->count; p++)
		if (strcmp(p->node, node) == 0)
			TRY(create_from_yaml(
				app,
				make_path(app, "/api/v1",
					  arena_printf(a, "pods/%s/eviction", p->name)),
				arena_printf(a,
					     "{apiVersion: policy/v1, kind: Eviction, metadata: "
					     "{name: %s}}",
					     p->name)));
	return NULL;
}

struct err *application_uncordon(struct application *app, const char *node)
{
	return set_cordon(app, node, false);
}

struct err *application_add_holder(struct application *app, const char *node, const char *master)
{
	struct arena *a = app->arena;
	const char *name = arena_printf(a, "holder-%u", ++app->holder_count);
	const char *leases = make_path(app, LEASES_API, "leases");

	TRY(application_delete_holder(app));
	if (app->holder_count == 1) {
		TRY(create_from_yaml(app, make_path(app, RBAC_API, "roles"), holder_role));
		TRY(create_from_yaml(app, make_path(app, RBAC_API, "rolebindings"),
				     holder_binding));
	}
	TRY(create_from_yaml(app, leases, arena_printf(a, "metadata: {name: %s}", name)));
	TRY(create_from_yaml(app, make_path(app, "/api/v1", "pods"),
			     arena_printf(a, holder_pod, name, node, leases, name, master)));
	app->holder = name;
	return NULL;
}

struct err *application_delete_holder(struct application *app)
{
	const char *name = app->holder;

	app->holder = NULL;
	return name != NULL ? application_delete_pod(app, name) : NULL;
}

/* Null after an error. */
static struct value read_of_holder(struct application *app, struct arena *a, const char *prefix,
				   const char *resource)
{
	const char *path =
		arena_printf(a, "%s/namespaces/%s/%s/%s", prefix, app->ns, resource, app->holder);
	struct value object;
	scoped_err struct err *e = request_api(&app->api, "GET", path, NULL, a, &object);

	return e == NULL ? object : value_null();
}

bool application_holder_has_renewed(struct application *app, int64_t after_ms)
{
	scoped_arena a = { 0 };
	const struct value lease = read_of_holder(app, &a, LEASES_API, "leases");
	struct timestamp t;
	scoped_err struct err *e =
		timestamp_parse(value_bytes(value_path(&lease, "spec.renewTime")), true, &t);

	return e == NULL && t.seconds * 1000 + t.nanos / 1000000 > after_ms;
}

bool application_holder_has_exited(struct application *app)
{
	scoped_arena a = { 0 };
	const struct value pod = read_of_holder(app, &a, "/api/v1", "pods");

	return value_is(value_path(&pod, "status.phase"), "Failed");
}

static bool is_ready(const struct value *object)
{
	return condition_is(value_get(object, "status"), "Ready", "True");
}

struct err *application_find_pods(struct application *app, const struct workload *w,
				  struct application_pods *ret)
{
	scoped_arena a = { 0 };
	struct value list;

	*ret = (struct application_pods){ .replicas = count_replicas(app, w) };
	TRY(request_api(&app->api, "GET",
			arena_printf(&a, "/api/v1/namespaces/%s/pods?labelSelector=app%%3D%s",
				     app->ns, w->name),
			NULL, &a, &list));
	VALUE_FOR(pod, value_get(&list, "items")) {
		struct application_pod *p;

		if (ret->count == APPLICATION_PODS_MAX)
			return err_new(ERR_TOO_LARGE, "the %s has too many pods", w->kind);
		p = &ret->list[ret->count++];
		p->is_ready = is_ready(pod) && !metadata_is_deleting(pod);
		snprintf(p->name, sizeof(p->name), "%s", metadata_name(&a, pod));
		snprintf(p->node, sizeof(p->node), "%s",
			 value_cstr(&a, value_path(pod, "spec.nodeName")));
	}
	return NULL;
}

bool application_may_use(struct application *app, const char *node)
{
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct value object;

	e = request_api(&app->api, "GET", arena_printf(&a, "/api/v1/nodes/%s", node), NULL, &a,
			&object);
	return e == NULL && is_ready(&object) &&
	       value_count(value_path(&object, "spec.taints")) == 0;
}

bool application_may_reach(struct application *app, const char *master)
{
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct value slice;

	e = request_api(&app->api, "GET",
			"/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes",
			NULL, &a, &slice);
	if (e != NULL)
		return false;
	VALUE_FOR(endpoint, value_get(&slice, "endpoints"))
		if (value_list_has(value_get(endpoint, "addresses"), BYTES_STR(master)))
			return true;
	return false;
}

struct err *application_count_lost(struct application *app, const struct sample *writes,
				   size_t count, size_t *ret)
{
	scoped_free bool *stored = mem_zalloc(count + 1);
	scoped_arena a = { 0 };
	struct value list;

	TRY(send_patiently(app, "GET", app->writes_path, NULL, &a, &list));
	VALUE_FOR(item, value_get(&list, "items")) {
		const char *name = metadata_name(&a, item);

		if (strncmp(name, PREFIX, strlen(PREFIX)) == 0)
			stored[min((size_t)strtoull(name + strlen(PREFIX), NULL, 10), count)] =
				true;
	}
	*ret = 0;
	for (size_t i = 0; i < count; i++)
		*ret += writes[i].state == SAMPLE_SUCCEEDED && !stored[i];
	return NULL;
}

struct err *application_delete_writes(struct application *app)
{
	scoped_arena a = { 0 };
	struct value list;

	return send_patiently(app, "DELETE", app->writes_path, NULL, &a, &list);
}
