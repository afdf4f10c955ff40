/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the paths below /ui.
 */
#include "api/server/dashboard/dashboard.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/drain.h"
#include "api/machinery/metadata.h"
#include "api/server/login/login.h"
#include "api/server/query.h"
#include "api/server/request.h"
#include "api/server/state/health_report.h"
#include "api/server/state/stored_objects.h"
#include "api/server/state/volume_report.h"
#include "base/url.h"

#define HEADERS_MAX 10

static const char *content_type(const char *name)
{
	static const struct {
		const char *suffix, *type;
	} types[] = { { ".html", "text/html; charset=utf-8" },
		      { ".js", "text/javascript; charset=utf-8" },
		      { ".css", "text/css; charset=utf-8" },
		      { ".svg", "image/svg+xml" } };
	const char *suffix = strrchr(name, '.');

	for (size_t i = 0; suffix != NULL && i < ARRAY_SIZE(types); i++) {
		if (strcmp(suffix, types[i].suffix) == 0)
			return types[i].type;
	}
	return "application/octet-stream";
}

/* [fields: unchecked] */
static void add_provider(struct api_server *s, struct arena *a, struct buf *sources)
{
	const struct value setting = login_copy(s->config.login, LOGIN_DASHBOARD, a);
	struct bytes issuer = value_get_bytes(&setting, "issuer");
	struct url url;

	if (issuer.len > 0 && url_parse(issuer, &url) == NULL)
		buf_printf(sources, " https://%s", arena_text(a, url.authority));
}

/* The page may only load its own files, and only connect to the masters and the OpenID provider. */
static const char *content_policy(struct api_server *s, struct arena *a)
{
	struct store_status st;
	scoped_buf text = { 0 };

	store_status_get(s->config.store, &st);
	buf_add_str(&text, "default-src 'none'; script-src 'self'; style-src 'self'; "
			   "img-src 'self'; base-uri 'none'; form-action 'none'; "
			   "frame-ancestors 'none'; connect-src 'self'");
	for (size_t i = 0; i < st.member_count; i++) {
		const char *host = strstr(st.members[i].api_url, "://");

		/* A directive ends at ';', a value at a blank or ','. */
		if (host != NULL && strpbrk(host, "; ,'") == NULL)
			buf_printf(&text, " https%s wss%s", host, host);
	}
	add_provider(s, a, &text);
	return arena_text(a, buf_bytes(&text));
}

static void send_file(struct api_server *s, struct http_exchange *x, const struct dashboard_file *f)
{
	bool known = bytes_eq_str(http_header_get(x, "if-none-match"), f->etag);
	const struct http_header headers[HEADERS_MAX] = {
		{ BYTES_STR("content-type"), BYTES_STR(content_type(f->name)) },
		{ BYTES_STR("cache-control"), BYTES_STR("no-cache") },
		{ BYTES_STR("etag"), BYTES_STR(f->etag) },
		{ BYTES_STR("content-security-policy"), BYTES_STR(content_policy(s, &x->arena)) },
		{ BYTES_STR("x-content-type-options"), BYTES_STR("nosniff") },
		{ BYTES_STR("referrer-policy"), BYTES_STR("no-referrer") },
		{ BYTES_STR("content-length"), BYTES_STR(arena_printf(&x->arena, "%zu", f->len)) },
	};

	http_respond(x, known ? 304 : 200, headers, known ? 6 : 7, known);
	if (known)
		return;
	http_write(x, BYTES(f->data, f->len));
	http_end(x, NULL, 0);
}

static void send_json(struct http_exchange *x, const struct buf *text)
{
	const struct http_header headers[] = {
		{ BYTES_STR("content-type"), BYTES_STR("application/json") },
		{ BYTES_STR("cache-control"), BYTES_STR("no-cache, private") },
	};

	http_respond(x, 200, headers, ARRAY_SIZE(headers), false);
	http_write(x, buf_bytes(text));
	http_end(x, NULL, 0);
}

static void send_failure(struct http_exchange *x, int code, const char *reason)
{
	const char *status = arena_printf(&x->arena,
					  "{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"status\":"
					  "\"Failure\",\"reason\":\"%s\",\"code\":%d}\n",
					  reason, code);

	http_reply(x, code, "application/json", BYTES_STR(status));
}

/* A proxy with all rights may act for a user who has few. */
static struct err *identify_user(struct api_request *r)
{
	TRY(api_authenticate(r));
	return api_impersonate(r);
}

/* For an error of identify_user, or else a reason of the authorizer. */
static void send_refusal(struct http_exchange *x, const struct err *e, const char *reason)
{
	if (e == NULL && reason != login_unanswered)
		send_failure(x, 403, "Forbidden");
	else if (e == NULL || e->code == ERR_TOO_MANY_REQUESTS)
		send_failure(x, 429, "TooManyRequests");
	else if (e->code == ERR_FORBIDDEN)
		send_failure(x, 403, "Forbidden");
	else if (e->code == ERR_UNAVAILABLE)
		send_failure(x, 503, "ServiceUnavailable");
	else
		send_failure(x, 401, "Unauthorized");
}

/* Refuses the request unless the user has the right `at`. */
static bool check_access(struct api_server *s, struct http_exchange *x, const struct attributes *at)
{
	struct api_request r = { .server = s, .x = x, .loop = x->loop, .a = &x->arena, .at = *at };
	scoped_err struct err *e = identify_user(&r);
	const char *reason = "";

	if (e == NULL && api_authorize(s, &r.user, at, r.a, &reason) == DECISION_ALLOW)
		return true;
	send_refusal(x, e, reason);
	return false;
}

static void serve_status(struct api_server *s, struct http_exchange *x)
{
	scoped_buf out = { 0 };

	dashboard_status_write(s, &out);
	send_json(x, &out);
}

static void serve_upgrade(struct api_server *s, struct http_exchange *x)
{
	scoped_buf out = { 0 };

	dashboard_upgrade_write(s, &out);
	send_json(x, &out);
}

static void serve_usage(struct api_server *s, struct http_exchange *x, const struct query *q)
{
	scoped_buf out = { 0 };

	dashboard_usage_write(s, query_get(q, "node"), loop_now_ms(x->loop), &out);
	send_json(x, &out);
}

static void serve_traffic(struct api_server *s, struct http_exchange *x,
			  const struct attributes *right)
{
	scoped_buf out = { 0 };

	dashboard_traffic_write(s, right, loop_now_ms(x->loop), &out);
	send_json(x, &out);
}

/* [fields: unchecked] */
static void serve_volumes(struct api_server *s, struct http_exchange *x)
{
	const int64_t now_s = loop_wall_ms(x->loop) / 1000;
	struct value report = volume_report_make(s->config.store, &x->arena, now_s);
	scoped_buf out = { 0 };

	value_set(&x->arena, &report, "losses",
		  volume_report_losses(s->config.store, &x->arena, now_s));
	json_write(&out, &report);
	send_json(x, &out);
}

static void serve_health(struct http_exchange *x, enum health_document document)
{
	scoped_buf out = { 0 };

	if (health_report_write(document, &out))
		send_json(x, &out);
	else
		send_failure(x, 404, "NotFound");
}

struct findings_request {
	struct health_reader reader;
	struct api_request api;
	struct value listable; /* The decisions about `list` so far, by resource. */
	const char *reason;    /* login_unanswered if any decision is missing. */
};

static bool authorize_reader(struct findings_request *f, struct attributes at)
{
	const char *reason = "";

	at.is_resource = true;
	at.version = "*";
	if (api_authorize(f->api.server, &f->api.user, &at, f->api.a, &reason) == DECISION_ALLOW)
		return true;
	if (reason == login_unanswered)
		f->reason = reason;
	return false;
}

static bool may_read(struct health_reader *r, const char *verb, const char *resource,
		     const char *name)
{
	struct findings_request *f = container_of(r, struct findings_request, reader);
	const bool lists = strcmp(verb, "list") == 0;
	struct attributes at = ATTRIBUTES_NONE;
	char *subresource, *group;
	bool may;

	if (lists && value_get(&f->listable, resource) != NULL)
		return value_true(value_get(&f->listable, resource));
	subresource = arena_strdup(f->api.a, resource);
	group = strsep(&subresource, "/");
	at.resource = strsep(&group, ".");
	at.group = group != NULL ? group : "";
	at.subresource = subresource != NULL ? subresource : "";
	at.verb = verb;
	at.ns = r->ns;
	at.name = name;
	may = authorize_reader(f, at);
	if (lists)
		value_set(f->api.a, &f->listable, resource, value_bool(may));
	return may;
}

static void serve_object_findings(struct api_server *s, struct http_exchange *x,
				  const struct query *q)
{
	struct findings_request f = {
		{ query_get(q, "namespace"), query_get(q, "resource"), query_get(q, "name"),
		  .wants_probes = strcmp(query_get(q, "probe"), "true") == 0, .may = may_read },
		{ .server = s, .x = x, .loop = x->loop, .a = &x->arena, .at = ATTRIBUTES_NONE },
		value_object(),
	};
	scoped_err struct err *e = identify_user(&f.api);
	struct attributes all = ATTRIBUTES_NONE;
	scoped_buf out = { 0 };

	all.verb = all.group = all.resource = "*";
	f.reader.is_administrator = e == NULL && authorize_reader(&f, all);
	if ((f.reader.resource[0] == '\0') != (f.reader.name[0] == '\0') ||
	    strchr(f.reader.name, '/') != NULL)
		send_failure(x, 400, "BadRequest");
	else if (e == NULL && health_report_write_for(&f.reader, &out) && f.reason == NULL)
		send_json(x, &out);
	else
		send_refusal(x, e, f.reason);
}

/* The page sends the evictions itself, and so with the rights of its user. [fields: unchecked] */
static void serve_drain(struct api_server *s, struct http_exchange *x, const struct query *q)
{
	struct arena *a = &x->arena;
	const struct drain drain = {
		.pods = stored_pods_of_node(s->config.store, a, query_get(q, "node"), INT64_MAX),
		.removes_ended = true,
	};
	const struct value pods = drain_pods_to_evict(a, &drain);
	struct value rows = value_list();
	scoped_buf out = { 0 };

	VALUE_FOR(pod, &pods) {
		struct value *row = value_append(a, &rows, value_object());

		value_set_str(a, row, "namespace", metadata_namespace(a, pod));
		value_set_str(a, row, "name", metadata_name(a, pod));
		value_set_str(a, row, "uid", metadata_uid(a, pod));
		value_set(a, row, "isLost", value_bool(drain_fate_of(pod) == DRAIN_LOST));
		value_set(a, row, "losesFiles", value_bool(drain_loses_files(pod)));
		value_set(a, row, "eviction", drain_eviction(a, &drain, pod));
	}
	json_write(&out, &rows);
	send_json(x, &out);
}

static void serve_provider(struct api_server *s, struct http_exchange *x)
{
	const struct value setting = login_copy(s->config.login, LOGIN_DASHBOARD, &x->arena);
	scoped_buf out = { 0 };

	json_write(&out, &setting);
	send_json(x, &out);
}

bool dashboard_needs_right(const char *path, const struct query *q, struct attributes *at)
{
	if (strcmp(path, "/ui") != 0 && strncmp(path, "/ui/", 4) != 0)
		return true;
	*at = (struct attributes)ATTRIBUTES_NONE;
	if (strcmp(path, "/ui/status") == 0) {
		at->verb = "get";
		at->path = "/metrics";
	} else if (strcmp(path, "/ui/usage") == 0) {
		at->is_resource = true;
		at->verb = "list";
		at->group = "metrics.k8s.io";
		at->version = "v1beta1";
		at->resource = "nodes";
	} else if (strcmp(path, "/ui/traffic") == 0) {
		dashboard_traffic_right(q, at);
	} else if (strcmp(path, "/ui/volumes") == 0) {
		at->is_resource = true;
		at->verb = "list";
		at->version = "v1";
		at->resource = "persistentvolumeclaims";
	} else if (strcmp(path, "/ui/drain") == 0) {
		at->is_resource = true;
		at->verb = "list";
		at->version = "v1";
		at->resource = "pods";
	} else if (strcmp(path, "/ui/upgrade") == 0 || strcmp(path, "/ui/findings") == 0 ||
		   strcmp(path, "/ui/examination") == 0 || strcmp(path, HEALTH_FACTS_PATH) == 0) {
		/* As for `tripod upgrade status`. Findings quote objects of any kind. */
		at->is_resource = true;
		at->verb = at->group = at->version = at->resource = "*";
	}
	return at->verb[0] != '\0';
}

bool dashboard_serve(struct api_server *s, struct http_exchange *x)
{
	const char *path, *name;
	struct attributes right = ATTRIBUTES_NONE;
	struct query q;

	if (!bytes_has_prefix(x->path, BYTES_STR("/ui")))
		return false;
	query_split(&x->arena, x->path, &path, &q);
	if (strcmp(path, "/ui") != 0 && strncmp(path, "/ui/", 4) != 0)
		return false;
	if (dashboard_history_serve(s, x, path, &q))
		return true;
	if (strcmp(x->method, "GET") != 0 && strcmp(x->method, "HEAD") != 0) {
		http_reply(x, 405, "text/plain; charset=utf-8",
			   BYTES_STR("405 method not allowed\n"));
		return true;
	}
	if (strcmp(path, "/ui") == 0) {
		const struct http_header location = { BYTES_STR("location"), BYTES_STR("/ui/") };

		http_respond(x, 301, &location, 1, true);
		return true;
	}
	name = path[4] == '\0' ? "index.html" : path + 4;
	for (size_t i = 0; i < dashboard_file_count; i++) {
		if (strcmp(dashboard_files[i].name, name) == 0) {
			send_file(s, x, &dashboard_files[i]);
			return true;
		}
	}
	if (dashboard_needs_right(path, &q, &right) && !check_access(s, x, &right))
		return true;
	if (strcmp(name, "drain") == 0)
		serve_drain(s, x, &q);
	else if (strcmp(name, "provider") == 0)
		serve_provider(s, x);
	else if (strcmp(name, "status") == 0)
		serve_status(s, x);
	else if (strcmp(name, "upgrade") == 0)
		serve_upgrade(s, x);
	else if (strcmp(name, "usage") == 0)
		serve_usage(s, x, &q);
	else if (strcmp(name, "traffic") == 0 && right.is_resource)
		serve_traffic(s, x, &right);
	else if (strcmp(name, "volumes") == 0)
		serve_volumes(s, x);
	else if (strcmp(name, "findings") == 0)
		serve_health(x, HEALTH_FINDINGS);
	else if (strcmp(path, HEALTH_OBJECTS_PATH) == 0)
		serve_object_findings(s, x, &q);
	else if (strcmp(name, "examination") == 0)
		serve_health(x, HEALTH_EXAMINATION);
	else if (strcmp(name, "facts") == 0)
		serve_health(x, HEALTH_FACTS);
	else
		http_reply(x, 404, "text/plain; charset=utf-8", BYTES_STR("404 page not found\n"));
	return true;
}
