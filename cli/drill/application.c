/* SPDX-License-Identifier: Apache-2.0 */
/* io: creates and observes the application of a drill by the API. */
#include "cli/drill/application.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/rand.h"

#define ATTEMPTS   30
#define PAUSE_MS   200
#define PATIENT_MS 20000
#define PREFIX     "write-"

#define LABELS "{\"app\":\"web\"}"

static const char deployment[] =
	"{\"metadata\":{\"name\":\"web\"},\"spec\":{\"selector\":{\"matchLabels\":" LABELS "},"
	"\"template\":{\"metadata\":{\"labels\":" LABELS "},\"spec\":{\"containers\":[{"
	"\"name\":\"web\",\"image\":\"busybox:1.36\",\"command\":[\"sh\",\"-c\","
	"\"trap exit TERM; httpd -f -p 8080 -h /etc & wait\"],"
	"\"readinessProbe\":{\"tcpSocket\":{\"port\":8080},\"periodSeconds\":1}}]}}}}";
static const char service[] =
	"{\"metadata\":{\"name\":\"web\"},\"spec\":{\"type\":\"NodePort\",\"selector\":" LABELS ","
	"\"ports\":[{\"port\":8080}]}}";

static struct err *send_patiently(struct application *app, const char *method, const char *path,
				  const struct value *body, struct arena *a, struct value *ret)
{
	struct request_target to = app->api;

	to.timeout_ms = PATIENT_MS;
	for (int attempt = 1;; attempt++) {
		struct err *e = request_api(&to, method, path, body, a, ret);

		if (e == NULL || attempt == ATTEMPTS || body != NULL || e->code == ERR_NOT_FOUND)
			return e;
		err_free(e);
		request_pause(PAUSE_MS);
	}
}

struct err *application_create(struct application *app)
{
	struct arena *a = app->arena;
	const char *ns = arena_printf(a, "tripod-drill-%08x", (unsigned)rand_secure_u64());
	struct value object = value_object(), created;

	value_set_str(a, value_need_object(a, &object, "metadata"), "name", ns);
	TRY(send_patiently(app, "POST", "/api/v1/namespaces", &object, a, &created));
	app->ns = ns;
	app->writes_path = arena_printf(a, "/api/v1/namespaces/%s/configmaps", ns);
	TRY(json_parse(a, BYTES_STR(deployment), &object));
	value_set(a, value_get(&object, "spec"), "replicas", value_int(APPLICATION_REPLICAS));
	TRY(send_patiently(app, "POST",
			   arena_printf(a, "/apis/apps/v1/namespaces/%s/deployments", ns), &object,
			   a, &created));
	TRY(json_parse(a, BYTES_STR(service), &object));
	TRY(send_patiently(app, "POST", arena_printf(a, "/api/v1/namespaces/%s/services", ns),
			   &object, a, &created));
	json_numbers(&created);
	app->node_port = value_integer(
		value_get(value_at(value_path(&created, "spec.ports"), 0), "nodePort"));
	return NULL;
}

struct err *application_delete(struct application *app)
{
	struct value answer;

	return app->ns == NULL
		       ? NULL
		       : send_patiently(app, "DELETE",
					arena_printf(app->arena, "/api/v1/namespaces/%s", app->ns),
					NULL, app->arena, &answer);
}

struct err *application_delete_pod(struct application *app, const char *name)
{
	struct value answer;

	return send_patiently(
		app, "DELETE",
		arena_printf(app->arena, "/api/v1/namespaces/%s/pods/%s", app->ns, name), NULL,
		app->arena, &answer);
}

static bool is_ready(const struct value *object)
{
	const struct value *list = value_path(object, "status.conditions");

	for (size_t i = 0; i < value_count(list); i++)
		if (value_is(value_get(value_at(list, i), "type"), "Ready"))
			return value_is(value_get(value_at(list, i), "status"), "True");
	return false;
}

struct err *application_find_pods(struct application *app, const char *except,
				  struct application_pods *ret)
{
	scoped_arena a = { 0 };
	const struct value *items;
	struct value list;

	arena_init(&a, 0);
	*ret = (struct application_pods){ 0 };
	TRY(request_api(&app->api, "GET", arena_printf(&a, "/api/v1/namespaces/%s/pods", app->ns),
			NULL, &a, &list));
	items = value_get(&list, "items");
	for (size_t i = 0; i < value_count(items); i++) {
		const struct value *pod = value_at(items, i),
				   *node = value_path(pod, "spec.nodeName");

		if (!is_ready(pod) || metadata_is_deleting(pod) ||
		    (except != NULL && value_is(node, except)))
			continue;
		ret->ready++;
		if (value_is(node, ret->node))
			snprintf(ret->crowded, sizeof(ret->crowded), "%s", metadata_name(&a, pod));
		snprintf(ret->node, sizeof(ret->node), "%s", value_cstr(&a, node));
	}
	return NULL;
}

bool application_may_use(struct application *app, const char *node)
{
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct value object;

	arena_init(&a, 0);
	e = request_api(&app->api, "GET", arena_printf(&a, "/api/v1/nodes/%s", node), NULL, &a,
			&object);
	return e == NULL && is_ready(&object) &&
	       value_count(value_path(&object, "spec.taints")) == 0;
}

struct err *application_count_lost(struct application *app, const struct sample *writes,
				   size_t count, size_t *ret)
{
	scoped_free bool *stored = mem_zalloc(count + 1);
	scoped_arena a = { 0 };
	const struct value *items;
	struct value list;

	arena_init(&a, 0);
	TRY(send_patiently(app, "GET", app->writes_path, NULL, &a, &list));
	items = value_get(&list, "items");
	for (size_t i = 0; i < value_count(items); i++) {
		const char *name = metadata_name(&a, value_at(items, i));

		if (strncmp(name, PREFIX, strlen(PREFIX)) == 0)
			stored[min((size_t)strtoull(name + strlen(PREFIX), NULL, 10), count)] =
				true;
	}
	*ret = 0;
	for (size_t i = 0; i < count; i++)
		*ret += writes[i].state == SAMPLE_SUCCEEDED && !stored[i];
	return send_patiently(app, "DELETE", app->writes_path, NULL, &a, &list);
}
