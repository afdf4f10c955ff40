/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: /healthz, /livez and /readyz (with ?verbose, ?exclude=NAME and a path for each check, as
 * in Kubernetes), their results for /metrics/slis, and /version.
 *
 * Live: the process responds and none of its threads hangs. Ready: this member is in contact with a
 * leader, has applied what was committed when it started, and has the bootstrap roles. Without them
 * it would refuse all users but administrators.
 *
 * A full store only fails its own check: a master that is not ready gets no requests, but deletes
 * are needed to free space.
 */
#include <stdio.h>

#include "api/machinery/status.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/timestamp.h"
#include "api/server/fitness/fitness_table.h"
#include "api/server/session/session_table.h"
#include "net/http/http_trials.h"
#include "api/server/aggregate/aggregate.h"
#include "api/server/auth/auth.h"
#include "api/server/fairness/fairness.h"
#include "api/server/login/login.h"
#include "api/server/query.h"
#include "api/server/server_impl.h"
#include "base/architecture.h"
#include "base/progress.h"

enum endpoint { HEALTHZ, LIVEZ, READYZ, ENDPOINT_COUNT };
static const char *const endpoint_names[ENDPOINT_COUNT] = { "healthz", "livez", "readyz" };
#define ALL   (1u << HEALTHZ | 1u << LIVEZ | 1u << READYZ)
#define READY (1u << READYZ)
/* Checks whose failure a restart would not repair are not part of /livez. */
#define FORMED (1u << HEALTHZ | 1u << READYZ)

struct check {
	const char *name;
	unsigned endpoints;
	bool (*ok)(const struct api_server *s, const struct store_status *st);
	unsigned shown; /* These endpoints report it too, but do not fail by it. */
};

static bool check_ping(const struct api_server *s, const struct store_status *st)
{
	return true;
}

static bool check_threads(const struct api_server *s, const struct store_status *st)
{
	return !progress_is_stalled();
}

static bool check_formed(const struct api_server *s, const struct store_status *st)
{
	return st->term > 0 || st->role != STORE_UNFORMED;
}

static bool check_leader(const struct api_server *s, const struct store_status *st)
{
	return st->ready && !progress_is_stalled(); /* A store that hangs publishes no status. */
}

static struct own_fitness get_own_fitness(const struct api_server *s)
{
	return s->config.sessions == NULL
		       ? (struct own_fitness){ 0 }
		       : fitness_table_own(session_table_fitness(s->config.sessions));
}

/* For load balancers in front of the masters. */
static bool check_fitness(const struct api_server *s, const struct store_status *st)
{
	return !get_own_fitness(s).is_replaceable;
}

static bool check_space(const struct api_server *s, const struct store_status *st)
{
	return !st->alarm_nospace;
}

static bool check_roles(const struct api_server *s, const struct store_status *st)
{
	if (s->config.login != NULL && s->config.login->unknown)
		return false;
	return s->config.auth == NULL || auth_has_roles(s->config.auth);
}

static bool has_object(const struct api_server *s, const char *key)
{
	struct store_kv *kv = store_get_now(s->config.store, BYTES_STR(key), NULL);

	store_kv_unref(kv);
	return kv != NULL;
}

static bool check_namespaces(const struct api_server *s, const struct store_status *st)
{
	return has_object(s, KEYS_NAMESPACES "kube-system");
}

static bool check_priorities(const struct api_server *s, const struct store_status *st)
{
	return has_object(s, KEYS_PRIORITY_CLASSES "system-cluster-critical");
}

static bool check_service(const struct api_server *s, const struct store_status *st)
{
	return has_object(s, KEYS_SERVICES "default/kubernetes");
}

static bool check_service_range(const struct api_server *s, const struct store_status *st)
{
	return has_object(s, KEYS_SERVICE_CIDRS "kubernetes");
}

static bool check_authentication_info(const struct api_server *s, const struct store_status *st)
{
	return has_object(s, KEYS_CONFIG_MAPS "kube-system/extension-apiserver-authentication");
}

/* Local APIServices are created with the condition Available. */
static bool check_api_services(const struct api_server *s, const struct store_status *st)
{
	return has_object(s, KEYS_API_SERVICES "v1.") && has_object(s, KEYS_API_SERVICES "v1.apps");
}

/* The monitor of aggregated servers reads the store and runs on a thread of its own. */
static bool check_monitor(const struct api_server *s, const struct store_status *st)
{
	return s->config.aggregated != NULL && check_leader(s, st);
}

#define HOOK "poststarthook/"
/*
 * Names from Kubernetes stand for the same state here. Its hooks start components one by one, so several
 * of them are one check: all that its informers hold is read from this member's memory, and controllers
 * run wherever there is a leader.
 */
static const struct check checks[] = {
	{ "ping", ALL, check_ping },
	{ "log", ALL, check_ping },
	{ "threads", 1u << HEALTHZ | 1u << LIVEZ, check_threads },
	/* Kubernetes has no such check in /readyz. */
	{ "etcd", 1u << HEALTHZ | 1u << LIVEZ, check_formed },
	{ "informer-sync", READY, check_leader },
	{ "membership", READY, check_formed },
	{ "store", READY, check_leader },
	{ "fitness", READY, check_fitness },
	{ "store-space", 0, check_space, READY },
	{ HOOK "start-system-namespaces-controller", FORMED, check_namespaces, ALL },
	{ HOOK "rbac/bootstrap-roles", FORMED, check_roles, ALL },
	{ HOOK "scheduling/bootstrap-system-priority-classes", FORMED, check_priorities, ALL },
	{ HOOK "storage-readiness", 0, check_leader, ALL },
	{ HOOK "start-apiserver-admission-initializer", 0, check_leader, ALL },
	{ HOOK "generic-apiserver-start-informers", 0, check_leader, ALL },
	{ HOOK "start-apiextensions-informers", 0, check_leader, ALL },
	{ HOOK "start-apiextensions-controllers", 0, check_leader, ALL },
	{ HOOK "crd-informer-synced", 0, check_leader, ALL },
	{ HOOK "start-kube-aggregator-informers", 0, check_leader, ALL },
	{ HOOK "bootstrap-controller", 0, check_service, ALL },
	{ HOOK "start-service-ip-repair-controllers", 0, check_service_range, ALL },
	{ HOOK "start-cluster-authentication-info-controller", 0, check_authentication_info, ALL },
	{ HOOK "apiservice-registration-controller", 0, check_api_services, ALL },
	{ HOOK "apiservice-status-local-available-controller", 0, check_api_services, ALL },
	{ HOOK "kube-apiserver-autoregistration", 0, check_api_services, ALL },
	{ "autoregister-completion", 0, check_api_services, ALL },
	{ HOOK "apiservice-status-remote-available-controller", 0, check_monitor, ALL },
	{ HOOK "apiservice-openapi-controller", 0, check_monitor, ALL },
	{ "shutdown", READY, check_ping },
};

static void send_reply(struct http_exchange *x, int status, const char *content_type,
		       struct bytes body)
{
	const struct http_header headers[] = {
		{ BYTES_STR("content-type"), BYTES_STR(content_type) },
		{ BYTES_STR("cache-control"), BYTES_STR("no-cache, private") },
		{ BYTES_STR("x-content-type-options"), BYTES_STR("nosniff") },
	};
	bool text = strcmp(content_type, "application/json") != 0;

	http_respond(x, status, headers, ARRAY_SIZE(headers) - !text, false);
	http_write(x, body);
	http_end(x, NULL, 0);
}

static void send_text(struct http_exchange *x, int status, const struct buf *text)
{
	send_reply(x, status, "text/plain; charset=utf-8", buf_bytes(text));
}

static bool belongs_to(const struct check *c, enum endpoint of)
{
	return ((c->endpoints | c->shown) & 1u << of) != 0;
}

static bool is_excluded(const struct query *q, const char *name)
{
	for (size_t i = 0; i < q->count; i++) {
		if (strcmp(q->items[i].name, "exclude") == 0 &&
		    strcmp(q->items[i].value, name) == 0)
			return true;
	}
	return false;
}

/* Warns about excluded names that no check has. */
static void warn_unknown_exclusions(struct arena *a, const struct query *q, enum endpoint of,
				    struct buf *text)
{
	scoped_buf names = { 0 };

	for (size_t i = 0; i < q->count; i++) {
		bool known = strcmp(q->items[i].name, "exclude") != 0;

		for (size_t j = 0; j < ARRAY_SIZE(checks) && !known; j++)
			known = belongs_to(&checks[j], of) &&
				strcmp(checks[j].name, q->items[i].value) == 0;
		if (!known)
			buf_printf(&names, "%s%s", names.len > 0 ? "," : "",
				   go_quoted(a, BYTES_STR(q->items[i].value)));
	}
	if (names.len > 0)
		buf_printf(text,
			   "warn: some health checks cannot be excluded: no matches for %.*s\n",
			   BYTES_ARGS(names));
}

static void serve_checks(struct api_server *s, struct http_exchange *x, enum endpoint of,
			 const struct query *q)
{
	struct store_status st;
	scoped_buf text = { 0 };
	bool all = true;

	store_status_get(s->config.store, &st);
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		const struct check *c = &checks[i];
		bool ok;

		if (!belongs_to(c, of))
			continue;
		if (is_excluded(q, c->name)) {
			buf_printf(&text, "[+]%s excluded: ok\n", c->name);
			continue;
		}
		ok = c->ok(s, &st);
		all = all && (ok || (c->endpoints & 1u << of) == 0);
		buf_printf(&text, ok ? "[+]%s ok\n" : "[-]%s failed: reason withheld\n", c->name);
	}
	warn_unknown_exclusions(&x->arena, q, of, &text);
	if (all && !query_has(q, "verbose")) {
		buf_reset(&text);
		buf_add_str(&text, "ok");
	} else {
		buf_printf(&text, "%s check %s\n", endpoint_names[of], all ? "passed" : "failed");
	}
	send_text(x, all ? 200 : 500, &text);
}

static bool serve_one_check(struct api_server *s, struct http_exchange *x, const char *name,
			    enum endpoint of)
{
	struct store_status st;
	scoped_buf text = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		bool ok;

		if (strcmp(name, checks[i].name) != 0 || !belongs_to(&checks[i], of))
			continue;
		store_status_get(s->config.store, &st);
		ok = checks[i].ok(s, &st);
		buf_add_str(&text, ok ? "ok" : "internal server error: reason withheld\n");
		send_text(x, ok ? 200 : 500, &text);
		return true;
	}
	return false;
}

const char *api_health_path(struct arena *a, size_t n)
{
	for (size_t i = 0; i < ENDPOINT_COUNT * ARRAY_SIZE(checks); i++) {
		enum endpoint of = (enum endpoint)(i / ARRAY_SIZE(checks));
		const struct check *c = &checks[i % ARRAY_SIZE(checks)];

		if (belongs_to(c, of) && n-- == 0)
			return arena_printf(a, "/%s/%s", endpoint_names[of], c->name);
	}
	return NULL;
}

void api_health_indicators(const struct api_server *s, struct buf *out)
{
	struct store_status st;

	store_status_get(s->config.store, &st);
	buf_add_str(out, "# HELP kubernetes_healthcheck [STABLE] This metric records the result of "
			 "a single healthcheck.\n# TYPE kubernetes_healthcheck gauge\n");
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		for (int of = 0; of < ENDPOINT_COUNT; of++) {
			if (belongs_to(&checks[i], (enum endpoint)of))
				buf_printf(
					out, "kubernetes_healthcheck{name=\"%s\",type=\"%s\"} %d\n",
					checks[i].name, endpoint_names[of], checks[i].ok(s, &st));
		}
	}
}

/* Clients ask this path which FlowSchema they match. It stays public and takes no seat. */
static void classify_caller(struct api_server *s, struct http_exchange *x, const char *path)
{
	struct api_request r = {
		.server = s, .x = x, .loop = x->loop, .a = &x->arena, .at = ATTRIBUTES_NONE
	};
	scoped_err struct err *e = NULL;

	r.at.verb = "get";
	r.at.path = path;
	e = api_authenticate(&r);
	if (e == NULL)
		e = api_impersonate(&r);
	if (e == NULL)
		fairness_classify(&r);
	flow_release(&r);
}

static void serve_version(struct api_server *s, struct http_exchange *x)
{
	const char *version = s->config.kubernetes_version;
	int major = 0, minor = 0;
	char *text;

	if (sscanf(version, "v%d.%d", &major, &minor) != 2)
		major = minor = 0;
	text = arena_printf(&x->arena,
			    "{\n  \"major\": \"%d\",\n  \"minor\": \"%d\",\n"
			    "  \"emulationMajor\": \"%d\",\n  \"emulationMinor\": \"%d\",\n"
			    "  \"minCompatibilityMajor\": \"%d\",\n"
			    "  \"minCompatibilityMinor\": \"%d\",\n  \"gitVersion\": "
			    "\"%s+tripod.%s\",\n"
			    "  \"gitCommit\": \"\",\n  \"gitTreeState\": \"clean\",\n  "
			    "\"buildDate\": \"1970-01-01T00:00:00Z\",\n"
			    "  \"goVersion\": \"\",\n  \"compiler\": \"gcc\",\n  \"platform\": "
			    "\"linux/" ARCHITECTURE "\"\n}",
			    major, minor, major, minor, major, max(minor - 1, 0), version,
			    s->config.version);
	send_reply(x, 200, "application/json", BYTES_STR(text));
}

static bool has_invalid_timeout(const struct query *q)
{
	const char *timeout = query_get(q, "timeout");
	int64_t nanos;
	scoped_err struct err *e =
		timeout[0] == '\0' ? NULL : duration_parse(BYTES_STR(timeout), &nanos);

	return e != NULL;
}

/* Whatever the verdict on this master is, since trials must show its recovery. */
static void serve_trial(const struct api_server *s, struct http_exchange *x)
{
	static const uint8_t padding[HTTP_TRIAL_BYTES];
	struct store_status st;

	store_status_get(s->config.store, &st);
	http_reply(x, check_leader(s, &st) && !get_own_fitness(s).store_hangs ? 200 : 503,
		   "application/octet-stream", BYTES(padding, sizeof(padding)));
}

bool api_health_serve(struct api_server *s, struct http_exchange *x)
{
	const char *path;
	struct query q;

	/* Most requests, which are parsed later. */
	if (bytes_has_prefix(x->path, BYTES_STR("/api")))
		return false;
	if (bytes_eq_str(x->path, HTTP_TRIAL_PATH)) {
		serve_trial(s, x);
		return true;
	}
	query_split(&x->arena, x->path, &path, &q);
	if (has_invalid_timeout(&q))
		return false; /* The pipeline refuses it, as for every path. */
	for (int of = 0; of < ENDPOINT_COUNT; of++) {
		size_t len = strlen(endpoint_names[of]);

		if (path[0] != '/' || strncmp(path + 1, endpoint_names[of], len) != 0)
			continue;
		if (path[1 + len] == '\0') {
			serve_checks(s, x, (enum endpoint)of, &q);
			return true;
		}
		if (path[1 + len] == '/')
			return serve_one_check(s, x, path + 1 + len + 1, (enum endpoint)of);
	}
	if (strcmp(x->method, "GET") == 0 &&
	    (strcmp(path, "/version") == 0 || strcmp(path, "/version/") == 0)) {
		classify_caller(s, x, path);
		serve_version(s, x);
		return true;
	}
	return false;
}
