/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: an order is a Secret with a request, to which the worker in its pod adds the result.
 *
 *   NONE -> NEW -> RUNNING -> ISSUED or FAILED -> NONE
 *
 * The state follows from Secret and pod, and each step can be repeated, so an order continues under
 * another leader. The Secret owns the pod. [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/condition.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "ctrl/acme/acme.h"
#include "ctrl/core/signer.h"

#define WORKER_ACCOUNT  "acme-worker"
#define START_TIMEOUT_S 180
#define OUTDATED_S      60 /* The time limit of an order that began under an earlier setting. */
#define QUICK_ATTEMPTS  3
#define CHECK_MS        30000
#define ERROR_BYTES_MAX 600

/* clang-format off */
static const char pod_spec[] =
	"restartPolicy: Never\n"
	"enableServiceLinks: false\n"
	"serviceAccountName: " WORKER_ACCOUNT "\n"
	"dnsConfig: {options: [{name: ndots, value: '1'}]}\n"
	"tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]\n"
	"securityContext:\n"
	"  {runAsNonRoot: true, runAsUser: 65534, runAsGroup: 65534, seccompProfile: {type: RuntimeDefault}}\n"
	"volumes: [{name: tmp, emptyDir: {medium: Memory}}]\n"
	"containers:\n"
	"- name: lego\n"
	"  image: " ACME_IMAGE "\n"
	"  imagePullPolicy: IfNotPresent\n"
	"  terminationMessagePolicy: FallbackToLogsOnError\n"
	/* Without requests, so that certificates are also renewed in a full cluster. */
	"  resources: {requests: {memory: '0'}, limits: {memory: 256Mi}}\n"
	"  securityContext:\n"
	"    {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}\n"
	"  volumeMounts: [{name: tmp, mountPath: /tmp}]\n";
/* The node of a failure may lack lego, or a route to the CA. */
#define AVOID_NODE \
	"nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100,\n" \
	"  preference: {matchFields: [{key: metadata.name, operator: NotIn, values: [%s]}]}}]}\n"
/* clang-format on */

static const char *name_order(struct acme_run *r, const struct acme_order *o)
{
	return arena_printf(r->a, ACME_SETTINGS "-order-%d", (int)(o - r->orders));
}

static const char *name_pod(struct acme_run *r, const struct acme_order *o)
{
	return arena_printf(r->a, ACME_SETTINGS "-%s", o->row->uid);
}

/* ---- reading ---- */

static void count_order(struct acme_run *r, const struct acme_order *o)
{
	struct acme_name *n = o->name;

	if (n->certificate == NULL && n->past.first_s == 0) {
		n->past.first_s = r->now_s;
		n->charged = value_get_cstr(r->a, &o->request, "namespace");
	}
	n->order = o->row->uid;
	n->past.count++;
	n->past.last_s = r->now_s;
	n->past.retry_after_s = 0;
	n->past.settings = acme_read_number(&o->request, "settings");
	r->bucket_s = acme_bucket_take(r->bucket_s, r->now_s);
}

/* The reason may quote what any web server has answered to the CA. */
static void fail_order(struct acme_run *r, struct acme_order *o, const char *why)
{
	const struct cache_row *pod = acme_find(r, KIND_POD, name_pod(r, o));
	char *text = arena_printf(r->a, "%.*s", ERROR_BYTES_MAX, why);

	for (char *c = text; *c != '\0'; c++)
		if (*c < ' ' || *c > '~')
			*c = ' ';
	o->state = ACME_ORDER_FAILED;
	o->name->error = text;
	o->name->node = pod != NULL ? pod->node : "";
	o->name->past.last_s = r->now_s;
}

static void read_result(struct acme_run *r, struct acme_order *o)
{
	const struct value result = acme_parse_entry(r->a, o->data, ACME_RESULT_KEY);
	struct acme_name *n = o->name;
	scoped_err struct err *e = NULL;

	if (!value_empty(value_get(&result, "error"))) {
		n->past.retry_after_s = acme_read_number(&result, "retryAfterS");
		fail_order(r, o, value_get_cstr(r->a, &result, "error"));
		return;
	}
	e = r->rc->signer->check_issued(value_get_bytes(o->data, "tls.crt"),
					value_get_bytes(o->data, "tls.key"), n->name,
					&o->issued.begins_s, &o->issued.ends_s);
	if (e != NULL) {
		fail_order(r, o,
			   arena_printf(r->a, "the new certificate is unusable: %s", e->message));
		return;
	}
	o->state = ACME_ORDER_ISSUED;
	n->error = n->node = "";
	n->past.count = 0;
	n->past.last_s = r->now_s;
}

static const char *explain_pod(struct arena *a, const struct cache_row *pod)
{
	const struct value *status = value_get(cache_read(a, pod), "status"),
			   *container = value_at(value_get(status, "containerStatuses"), 0);
	const struct value *texts[] = {
		value_path(container, "state.terminated.message"),
		value_path(container, "state.terminated.reason"),
		value_path(container, "state.waiting.message"),
		value_get(status, "message"),
		value_get(condition_find(status, "PodScheduled"), "message"),
	};

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		if (!value_empty(texts[i]))
			return arena_printf(a, "its pod has failed: %s", value_cstr(a, texts[i]));
	return arena_printf(a, "its pod on the node '%s' has given no result in time", pod->node);
}

static bool is_lost(const struct cache_row *pod, int64_t age_s)
{
	if (pod->phase == POD_PENDING)
		return age_s > START_TIMEOUT_S;
	return pod->phase == POD_FAILED || age_s > START_TIMEOUT_S + ACME_ORDER_TIMEOUT_S;
}

static bool is_interrupted(struct acme_run *r, const struct cache_row *pod)
{
	const struct cache_row *node = cache_get(reconcile_kind(r->rc, KIND_NODE), "", pod->node);

	return pod->deleting ||
	       (node != NULL && (!node->ready || node_unreachable(cache_read(r->a, node)) != NULL));
}

/* The CA has refused nothing, so the next order need not wait. */
static void abandon_order(struct acme_run *r, struct acme_order *o, const struct cache_row *pod)
{
	fail_order(
		r, o,
		arena_printf(r->a, "its pod was deleted, or its node '%s' has failed", pod->node));
	if (o->name->past.count <= QUICK_ATTEMPTS)
		o->name->past.settings = 0;
}

static void read_progress(struct acme_run *r, struct acme_order *o)
{
	const struct cache_row *pod = acme_find(r, KIND_POD, name_pod(r, o));
	const int64_t age_s = llabs(r->now_s - o->row->created_s);

	o->state = pod != NULL ? ACME_ORDER_RUNNING : ACME_ORDER_NEW;
	if (pod == NULL && age_s > START_TIMEOUT_S)
		fail_order(r, o,
			   "its pod was refused or deleted; see the events of " ACME_NAMESPACE);
	else if (pod != NULL && is_interrupted(r, pod))
		abandon_order(r, o, pod);
	else if (pod != NULL && is_lost(pod, age_s))
		fail_order(r, o, explain_pod(r->a, pod));
	else if (age_s >= OUTDATED_S && o->name->past.settings != r->settings_row->revision)
		fail_order(r, o, "the setting has changed while it ran");
}

static void read_order(struct acme_run *r, struct acme_order *o)
{
	o->data = value_get(cache_read(r->a, o->row), "data");
	o->request = acme_parse_entry(r->a, o->data, ACME_ORDER_KEY);
	if (o->row->deleting || !acme_name_is_valid(value_get_bytes(&o->request, "name"))) {
		o->state = ACME_ORDER_FAILED;
		return;
	}
	o->name = acme_need_name(r, value_get_cstr(r->a, &o->request, "name"));
	if (strcmp(o->name->order, o->row->uid) != 0)
		count_order(r, o);
	if (value_get(o->data, ACME_RESULT_KEY) != NULL)
		read_result(r, o);
	else
		read_progress(r, o);
}

void acme_read_orders(struct acme_run *r)
{
	for (struct acme_order *o = r->orders; o < r->orders + ACME_ORDERS; o++) {
		o->row = acme_find(r, KIND_SECRET, name_order(r, o));
		if (o->row != NULL)
			read_order(r, o);
	}
}

/* ---- writing ---- */

/* Shortly before its end any successor is accepted, since the next order may be a day later. */
static bool is_worth_keeping(const struct acme_run *r, const struct acme_name *n)
{
	return n != NULL && n->validity.is_of_other_server &&
	       n->validity.ends_s > r->now_s + ACME_DAY_S;
}

/* A chain of a former CA that the order would displace, so that the worker can compare trust; "" = none. */
static const char *find_displaced(struct acme_run *r, const struct acme_name *n)
{
	const struct acme_name *served = n;

	for (size_t i = 0; i < r->host_count && !is_worth_keeping(r, served); i++)
		if (r->hosts[i]->ordered == n)
			served = acme_choose_certificate(r, r->hosts[i]);
	if (!is_worth_keeping(r, served))
		return "";
	return value_get_cstr(r->a, value_get(cache_read(r->a, served->certificate), "data"),
			      "tls.crt");
}

static struct value make_request(struct acme_run *r, const struct acme_name *n)
{
	struct value request = value_object();
	struct arena *a = r->a;

	value_set_str(a, &request, "name", n->name);
	value_set_str(a, &request, "namespace", n->asker->ns);
	value_set(a, &request, "settings", value_int(r->settings_row->revision));
	value_set_str(a, &request, "server", r->settings.server);
	value_set_nonempty(a, &request, "displaces", find_displaced(r, n));
	value_take(a, &request, &r->settings.document, "ca");
	value_take(a, &request, &r->settings.document, "email");
	value_take(a, &request, &r->settings.document, "externalAccount");
	value_take(a, &request, n->domain, "provider");
	value_take(a, &request, n->domain, "environment");
	value_take(a, &request, n->domain, "resolvers");
	return request;
}

static void create_order(struct acme_run *r, const struct acme_order *o, const struct acme_name *n)
{
	const struct value request = make_request(r, n);
	struct value account = acme_begin_object(r, KIND_SERVICE_ACCOUNT, WORKER_ACCOUNT, NULL);
	struct value secret = acme_begin_object(r, KIND_SECRET, name_order(r, o), r->settings_row),
		     *data = value_need_object(r->a, &secret, "data");

	value_take(r->a, data, r->account, ACME_ACCOUNT_KEY);
	acme_set_entry(r->a, data, ACME_ORDER_KEY, arena_json_text(r->a, &request));
	acme_plan_object(r, KIND_SERVICE_ACCOUNT, &account);
	acme_plan_object(r, KIND_SECRET, &secret);
}

static struct err *create_pod(struct acme_run *r, const struct acme_order *o)
{
	struct value pod = acme_begin_object(r, KIND_POD, name_pod(r, o), o->row), spec, *args;
	const struct value node = value_str(o->name->node);
	struct codec_problems problems = { 0 };
	struct arena *a = r->a;

	TRY(yaml_parse(a, BYTES_STR(pod_spec), &spec));
	value_take(a, &spec, &r->settings.document, "nodeSelector");
	if (!value_empty(&node))
		TRY(yaml_parse(a, BYTES_STR(arena_printf(a, AVOID_NODE, arena_json_text(a, &node))),
			       value_need_object(a, &spec, "affinity")));
	args = value_need_list(a, value_at(value_get(&spec, "containers"), 0), "args");
	value_append(a, args, value_str(o->row->name));
	value_append(a, args, value_str(o->row->uid));
	value_set(a, &pod, "spec", spec);
	value_set_str(a, value_need_object(a, value_get(&pod, "metadata"), "labels"),
		      "app.kubernetes.io/name", ACME_SETTINGS);
	TRY(codec_normalize(a, kind_message(KIND_POD), &pod, &problems));
	acme_plan_object(r, KIND_POD, &pod)->alone = true;
	return NULL;
}

struct err *acme_plan_orders(struct acme_run *r, const struct acme_name *next)
{
	const struct acme_order *vacant = NULL;

	r->memory->has_running_order = false;
	for (const struct acme_order *o = r->orders; o < r->orders + ACME_ORDERS; o++) {
		switch (o->state) {
		case ACME_ORDER_NONE:
			vacant = vacant ?: o;
			break;
		case ACME_ORDER_NEW:
			TRY(create_pod(r, o));
			break;
		case ACME_ORDER_RUNNING:
			r->memory->has_running_order = true;
			plan_again(r->rc->plan, CHECK_MS);
			break;
		case ACME_ORDER_ISSUED:
		case ACME_ORDER_FAILED:
			if (!o->row->deleting)
				plan_delete(r->rc->plan, o->row, NULL);
			break;
		}
	}
	if (next != NULL && vacant != NULL)
		create_order(r, vacant, next);
	return NULL;
}
