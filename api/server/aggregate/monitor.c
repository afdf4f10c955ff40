/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: checks aggregated API servers (kube-aggregator: remote availability controller, discovery
 * manager, OpenAPI aggregation).
 *
 *   every second: has an APIService, its Service or an EndpointSlice changed, or is a check due?
 *     -> service and endpoints (check.c) -> GET /apis/GROUP/VERSION -> condition, resources
 *                                        -> /openapi/v3, /openapi/v2
 *
 * Every master does so, because each one needs the documents. The leader writes the condition; the
 * write is fenced by its term. Requests have a deadline (forward.c), and each server is checked on its
 * own, so that a silent one does not delay the others. While a server does not respond, its last
 * documents stay, marked as stale. A Service that loses its endpoints ends the running check.
 */
#include "api/machinery/tripod/object_work.h"
#include "api/server/aggregate/documents.h"

#include "api/server/aggregate/aggregate.h"
#include "api/server/aggregate/check.h"
#include "api/server/local.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/prefix_state.h"
#include "api/server/verbs/verbs.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "base/backoff.h"
#include "base/limits.h"

#define LOG_COMPONENT "api"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "base/log.h"

#define TICK_MS       1000
#define CHECK_MS      UINT64_C(30000) /* Between checks of a server that responds. */
#define DOCUMENT_MS   30000 /* For a whole response; forward.c limits the wait for its header. */
#define RETRY_MS_MIN  UINT64_C(1000)
#define ATTEMPTS      3 /* At once, since each may reach another endpoint. */
#define HASH_SIZE_MAX 160

/*
 * The request that a check waits for:
 *
 *   IDLE -> RESOURCES -> HASH -> OPENAPI -> IDLE
 *
 * Only RESOURCES decides whether the server is available, and goes back to IDLE if not. When the Service
 * loses its endpoints, any request is canceled, and ABANDONED waits for its callback.
 */
enum step { STEP_IDLE, STEP_RESOURCES, STEP_HASH, STEP_OPENAPI, STEP_ABANDONED };

/* The server of one APIService. */
struct watched {
	struct aggregate_monitor *monitor;
	struct list link;
	char *name, *group, *version;
	int64_t group_priority, version_priority;
	bool removed; /* The APIService is gone; freed when no call is in flight. */
	bool seen;    /* By watch_api_services. */
	/* The state of everything that the last check was based on. */
	uint64_t checked;
	uint64_t next_ms, retry_ms, call_until_ms;
	enum step step;
	unsigned attempts;
	struct api_local_call call, status_call;
	bool writing; /* status_call is in flight. It may outlast the check that began it. */
	char *path, *patch, *status_path;
	/* Its documents. */
	struct buf resources, paths, definitions;
	char hash[HASH_SIZE_MAX];
	bool stale; /* The last check failed, so discovery marks these as outdated. */
};

struct aggregate_monitor {
	struct loop *loop;
	struct api_server *server;
	struct aggregate_documents *documents;
	struct loop_timer tick;
	struct list watched;
	uint64_t api_services; /* State of the APIServices. */
	uint64_t term;         /* In which this master leads; 0: it does not. */
	bool changed;          /* Something is to be published. */
	bool stopped;
};

static const char *const groups[] = { "system:masters", "system:authenticated" };
static const struct user aggregator = { .name = "system:kube-aggregator",
					.uid = "",
					.groups = groups,
					.group_count = ARRAY_SIZE(groups),
					.extra = { .type = VALUE_NULL } };

/* ---- the list of servers ---- */

static void free_if_removed(struct watched *w)
{
	if (!w->removed || w->step != STEP_IDLE || w->writing)
		return;
	list_remove(&w->link);
	free(w->name);
	free(w->group);
	free(w->version);
	free(w->path);
	free(w->patch);
	free(w->status_path);
	buf_deinit(&w->resources);
	buf_deinit(&w->paths);
	buf_deinit(&w->definitions);
	free(w);
}

static struct watched *find_watched(struct aggregate_monitor *m, const char *name)
{
	LIST_FOR(l, &m->watched) {
		struct watched *w = container_of(l, struct watched, link);

		if (!w->removed && strcmp(w->name, name) == 0)
			return w;
	}
	return NULL;
}

static void watch_api_service(struct aggregate_monitor *m, struct arena *a,
			      const struct value *object)
{
	const char *name = metadata_name(a, object);
	const struct value *spec = value_get(object, "spec");
	int64_t group_priority = value_integer(value_get(spec, "groupPriorityMinimum")),
		version_priority = value_integer(value_get(spec, "versionPriority"));
	struct watched *w = find_watched(m, name);

	if (w == NULL) {
		w = NEW(struct watched);
		w->monitor = m;
		w->name = mem_strdup(name);
		w->group = mem_strdup(value_get_cstr(a, spec, "group"));
		w->version = mem_strdup(value_get_cstr(a, spec, "version"));
		w->stale = true;
		list_push_back(&m->watched, &w->link);
		m->changed = true;
	}
	if (w->group_priority != group_priority || w->version_priority != version_priority)
		m->changed = true;
	w->group_priority = group_priority;
	w->version_priority = version_priority;
	w->seen = true;
}

static struct err *read_stored(struct arena *a, struct store_kv *kv, struct value *ret)
{
	struct type type;

	return codec_storage_read(
		a, BYTES(arena_dup(a, store_kv_value(kv).data, kv->value_len), kv->value_len),
		&type, ret);
}

/* Brings the list of watched APIServices up to date with the store. */
static void watch_api_services(struct aggregate_monitor *m)
{
	struct store_range_result found;
	scoped_arena a = { 0 };

	LIST_FOR(l, &m->watched)
		container_of(l, struct watched, link)->seen = false;
	prefix_range(api_store(m->server), &a, KEYS_API_SERVICES, &found);
	for (size_t i = 0; i < found.kv_count; i++) {
		struct value object;
		struct err *e = read_stored(&a, found.kvs[i], &object);

		if (e == NULL && value_path(&object, "spec.service") != NULL)
			watch_api_service(m, &a, &object);
		err_free(e);
		store_kv_unref(found.kvs[i]);
	}
	LIST_FOR_SAFE(l, &m->watched) {
		struct watched *w = container_of(l, struct watched, link);

		if (w->seen || w->removed)
			continue;
		w->removed = m->changed = true;
		free_if_removed(w);
	}
}

/* ---- publishing ---- */

static void publish_documents(struct aggregate_monitor *m)
{
	struct discovery_remote *items;
	size_t count = 0;
	scoped_arena a = { 0 };

	if (!m->changed)
		return;
	m->changed = false;
	LIST_FOR(l, &m->watched)
		count++;
	items = arena_alloc(&a, (count + 1) * sizeof(*items));
	count = 0;
	LIST_FOR(l, &m->watched) {
		const struct watched *w = container_of(l, struct watched, link);

		if (!w->removed)
			items[count++] = (struct discovery_remote){
				.group = w->group,
				.version = w->version,
				.group_priority = w->group_priority,
				.version_priority = w->version_priority,
				.resources = buf_bytes(&w->resources),
				.stale = w->stale,
				.hash = w->hash,
				.paths = buf_bytes(&w->paths),
				.definitions = buf_bytes(&w->definitions),
			};
	}
	aggregate_documents_set(m->documents, items, count);
}

/* Takes over the content of `from`. */
static void replace_text(struct watched *w, struct buf *text, struct buf *from)
{
	struct buf old = *text;

	if (bytes_eq(buf_bytes(text), buf_bytes(from)))
		return;
	*text = *from;
	*from = old;
	w->monitor->changed = true;
}

static void set_stale(struct watched *w, bool stale)
{
	if (w->stale != stale)
		w->monitor->changed = true;
	w->stale = stale;
}

/* ---- the condition ---- */

static void on_status_written(struct api_local_call *c, int status, struct bytes body,
			      const struct err *e)
{
	struct watched *w = container_of(c, struct watched, status_call);

	w->writing = false;
	if (status >= 300 || e != NULL)
		w->next_ms = 0; /* The object has changed: check again. */
	free_if_removed(w);
}

/* Only the leader writes. Another master will check again when it leads. */
static void write_condition(struct watched *w, struct arena *a, const struct value *object,
			    int64_t revision, const struct aggregate_check *verdict)
{
	struct aggregate_monitor *m = w->monitor;
	const struct timestamp now = { loop_wall_ms(m->loop) / 1000, 0 };
	char text[TIMESTAMP_TEXT_MAX];
	struct store_status st;
	const char *patch;

	store_status_get(api_store(m->server), &st);
	if (!st.ready || st.role != STORE_LEADER || w->writing)
		return;
	timestamp_format(&now, false, text);
	patch = aggregate_check_patch(a, object, revision, verdict, text);
	if (patch == NULL)
		return;
	if (aggregate_is_available(object) && strcmp(verdict->status, "True") != 0)
		aggregate_count_unavailable(w->name, verdict->reason);
	log_info("the availability of an aggregated API has changed", LOG_STR("name", w->name),
		 LOG_STR("available", verdict->status), LOG_STR("reason", verdict->reason));
	free(w->patch);
	free(w->status_path);
	w->patch = mem_strdup(patch);
	w->status_path =
		mem_printf("/apis/apiregistration.k8s.io/v1/apiservices/%s/status", w->name);
	w->writing = true;
	w->status_call =
		(struct api_local_call){ .local = { .user = &aggregator,
						    .user_agent = "kube-apiserver",
						    .method = "PATCH",
						    .path = w->status_path,
						    .content_type = "application/merge-patch+json",
						    .body = BYTES_STR(w->patch),
						    .fence = st.term },
					 .done = on_status_written };
	api_local_call(m->server, &w->status_call);
}

/* Returns false if it does not exist, or has become local. */
static bool read_api_service(const struct watched *w, struct arena *a, struct value *ret,
			     int64_t *ret_revision)
{
	const char *key = arena_printf(a, KEYS_API_SERVICES "%s", w->name);
	struct store_kv *kv = store_get_now(api_store(w->monitor->server), BYTES_STR(key), NULL);
	struct err *e;

	if (kv == NULL)
		return false;
	*ret_revision = kv->mod_revision;
	e = read_stored(a, kv, ret);
	store_kv_unref(kv);
	err_free(e);
	return e == NULL && value_path(ret, "spec.service") != NULL;
}

/* ---- one check ---- */

/* Frees `w` if its APIService was deleted during the check, so it must be the last use. */
static void finish_check(struct watched *w, bool available)
{
	struct aggregate_monitor *m = w->monitor;

	w->step = STEP_IDLE;
	w->retry_ms = available ? 0 : backoff_next(w->retry_ms, RETRY_MS_MIN, CHECK_MS);
	w->next_ms = loop_now_ms(m->loop) + (available ? CHECK_MS : w->retry_ms);
	publish_documents(m);
	free_if_removed(w);
}

static void request_document(struct watched *w, enum step step, const char *path);

/* Why there was no response; NULL: there was one. */
static const char *find_failure(struct arena *a, int status, struct bytes body, const struct err *e)
{
	struct bytes mark = BYTES_STR(AGGREGATE_UNREACHABLE);

	if (e != NULL)
		return e->message;
	if (status == 504)
		return "context deadline exceeded";
	if (status != 503 || body.len <= mark.len || !bytes_has_prefix(body, mark))
		return NULL;
	return arena_printf(a, "%.*s", (int)(body.len - mark.len - 1),
			    (const char *)body.data + mark.len);
}

/* The Service that an APIService refers to; null if it does not exist. */
static struct value read_backend_service(struct watched *w, struct arena *a,
					 const struct value *object)
{
	const char *key = arena_printf(a, KEYS_SERVICES "%s/%s",
				       value_cstr(a, value_path(object, "spec.service.namespace")),
				       value_cstr(a, value_path(object, "spec.service.name")));
	struct store_kv *kv = store_get_now(api_store(w->monitor->server), BYTES_STR(key), NULL);
	struct value service = value_null();

	if (kv != NULL)
		err_free(read_stored(a, kv, &service));
	store_kv_unref(kv);
	return service;
}

/* The response to the request for its resources. */
static void judge_answer(struct watched *w, int status, struct bytes body, const struct err *e)
{
	struct value object, service;
	struct aggregate_check verdict;
	const char *failure;
	scoped_buf resources = { 0 };
	scoped_arena a = { 0 };
	int64_t revision;
	bool available;

	if (w->monitor->stopped || !read_api_service(w, &a, &object, &revision)) {
		finish_check(w, false);
		return;
	}
	failure = find_failure(&a, status, body, e);
	service = read_backend_service(w, &a, &object);
	verdict = aggregate_check_answer(&a, &object, &service, failure == NULL ? status : 0,
					 failure);
	available = strcmp(verdict.status, "True") == 0;
	if (!available && ++w->attempts < ATTEMPTS) {
		request_document(w, STEP_RESOURCES, w->path);
		return;
	}
	write_condition(w, &a, &object, revision, &verdict);
	set_stale(w, !available || !discovery_remote_resources(body, &resources));
	if (!w->stale)
		replace_text(w, &w->resources, &resources);
	if (!available) {
		finish_check(w, false);
		return;
	}
	publish_documents(w->monitor); /* OpenAPI documents can be slow. */
	request_document(w, STEP_HASH, "/openapi/v3");
}

static void read_hash(struct watched *w, struct bytes index)
{
	scoped_arena a = { 0 };
	const char *hash;

	hash = discovery_remote_hash(&a, index, w->group, w->version);
	if (strcmp(hash, w->hash) == 0 || strlen(hash) >= sizeof(w->hash))
		return;
	memcpy(w->hash, hash, strlen(hash) + 1);
	w->monitor->changed = true;
}

static void read_openapi(struct watched *w, struct bytes document)
{
	scoped_buf paths = { 0 };
	scoped_buf definitions = { 0 };

	if (!discovery_remote_openapi(document, w->group, w->version, &paths, &definitions))
		return;
	replace_text(w, &w->paths, &paths);
	replace_text(w, &w->definitions, &definitions);
}

static void on_document(struct api_local_call *c, int status, struct bytes body,
			const struct err *e)
{
	struct watched *w = container_of(c, struct watched, call);
	bool has_document = e == NULL && status == 200;

	switch (w->step) {
	case STEP_RESOURCES:
		judge_answer(w, status, body, e);
		return;
	case STEP_HASH:
		if (has_document)
			read_hash(w, body);
		if (w->monitor->stopped)
			finish_check(w, true);
		else
			request_document(w, STEP_OPENAPI, "/openapi/v2");
		return;
	case STEP_OPENAPI:
		if (has_document)
			read_openapi(w, body);
		finish_check(w, true);
		return;
	case STEP_ABANDONED:
		finish_check(w, false);
		return;
	case STEP_IDLE:
		break;
	}
}

static void request_document(struct watched *w, enum step step, const char *path)
{
	w->step = step;
	w->call_until_ms = loop_now_ms(w->monitor->loop) + DOCUMENT_MS;
	w->call = (struct api_local_call){
		.local = { .user = &aggregator,
			   .user_agent = "kube-apiserver",
			   .method = "GET",
			   .path = path,
			   .accept = "application/json",
			   .api_service = w->name },
		.done = on_document,
		.body_max = LIMIT_AGGREGATED_DOCUMENT_BYTES,
	};
	api_local_call(w->monitor->server, &w->call);
}

/* ---- what a check depends on ---- */

static struct value read_slices(struct watched *w, struct arena *a, const char *prefix,
				const char *service)
{
	struct store_range_result found;
	struct value list = value_list();

	prefix_range(api_store(w->monitor->server), a, prefix, &found);
	for (size_t i = 0; i < found.kv_count; i++) {
		struct value slice;
		struct err *e = read_stored(a, found.kvs[i], &slice);

		if (e == NULL &&
		    value_is(metadata_label(&slice, "kubernetes.io/service-name"), service))
			value_append(a, &list, slice);
		err_free(e);
		store_kv_unref(found.kvs[i]);
	}
	return list;
}

static uint64_t add_state(uint64_t sum, uint64_t state)
{
	return (sum ^ state) * UINT64_C(0x9e3779b97f4a7c15);
}

static void fail_check(struct watched *w)
{
	set_stale(w, true);
	if (w->step == STEP_IDLE) {
		finish_check(w, false);
		return;
	}
	w->step = STEP_ABANDONED;
	api_local_cancel(&w->call.local);
}

static void check_api_service(struct watched *w)
{
	struct store *store = api_store(w->monitor->server);
	struct value object, service, slices;
	const char *ns, *name, *slice_prefix;
	struct aggregate_check verdict;
	scoped_buf spec = { 0 };
	struct store_kv *kv;
	uint64_t state;
	int64_t revision;
	scoped_arena a = { 0 };
	const struct object_work subject = { "apiregistration.k8s.io", "apiservices", "", w->name };
	WORK(work, "the aggregator", object_work_describe, &subject, NULL);

	if (work_is_set_aside(&work) || !read_api_service(w, &a, &object, &revision))
		return;
	ns = value_cstr(&a, value_path(&object, "spec.service.namespace"));
	name = value_cstr(&a, value_path(&object, "spec.service.name"));
	slice_prefix = arena_printf(&a, KEYS_ENDPOINT_SLICES "%s/", ns);
	kv = store_get_now(store, BYTES_STR(arena_printf(&a, KEYS_SERVICES "%s/%s", ns, name)),
			   NULL);
	json_write(&spec, value_get(&object, "spec"));
	state = add_state(hash_bytes(buf_bytes(&spec)),
			  kv == NULL ? 0 : (uint64_t)kv->mod_revision);
	state = add_state(state, prefix_state(store, slice_prefix));
	if (state == w->checked &&
	    (w->step != STEP_IDLE || loop_now_ms(w->monitor->loop) < w->next_ms)) {
		store_kv_unref(kv);
		return;
	}
	service = value_null();
	if (kv != NULL)
		err_free(read_stored(&a, kv, &service));
	store_kv_unref(kv);
	slices = read_slices(w, &a, slice_prefix, name);
	verdict = aggregate_check_service(&a, &object, kv == NULL ? NULL : &service, &slices);
	/* Endpoints that keep changing must not keep a check from ending; the next one follows it. */
	if (verdict.reason == NULL && w->step != STEP_IDLE)
		return;
	if (state != w->checked)
		w->retry_ms = 0;
	w->checked = state;
	if (verdict.reason != NULL) {
		write_condition(w, &a, &object, revision, &verdict);
		fail_check(w);
		return;
	}
	w->attempts = 0;
	free(w->path);
	w->path = mem_printf("/apis/%s/%s", w->group, w->version);
	request_document(w, STEP_RESOURCES, w->path);
}

/* A new leader checks everything at once, since the last one may have failed to write a condition. */
static bool is_new_leader(struct aggregate_monitor *m)
{
	struct store_status st;
	uint64_t before = m->term;

	if (list_empty(&m->watched))
		return false;
	store_status_get(api_store(m->server), &st);
	m->term = st.ready && st.role == STORE_LEADER ? st.term : 0;
	return m->term != 0 && m->term != before;
}

static void on_tick(struct loop_timer *timer)
{
	struct aggregate_monitor *m = container_of(timer, struct aggregate_monitor, tick);
	uint64_t state = prefix_state(api_store(m->server), KEYS_API_SERVICES);
	bool new_leader;

	if (state != m->api_services) {
		m->api_services = state;
		watch_api_services(m);
	}
	new_leader = is_new_leader(m);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): what read_services frees has left the list. */
	LIST_FOR_SAFE(l, &m->watched) {
		struct watched *w = container_of(l, struct watched, link);

		w->next_ms = new_leader ? 0 : w->next_ms;
		if (w->step != STEP_IDLE && loop_now_ms(m->loop) >= w->call_until_ms)
			api_local_cancel(&w->call.local);
		else if (!w->removed)
			check_api_service(w);
	}
	publish_documents(m);
	loop_timer_start(&m->tick, TICK_MS);
}

/* ---- start and end ---- */

struct aggregate_monitor *aggregate_monitor_new(struct loop *loop, struct api_server *server,
						struct aggregate_documents *documents)
{
	struct aggregate_monitor *m = NEW(struct aggregate_monitor);

	m->loop = loop;
	m->server = server;
	m->documents = documents;
	list_init(&m->watched);
	loop_timer_init(&m->tick, loop, on_tick);
	loop_timer_start(&m->tick, TICK_MS);
	return m;
}

void aggregate_monitor_stop(struct aggregate_monitor *m)
{
	m->stopped = true;
	loop_timer_stop(&m->tick);
}

void aggregate_monitor_free(struct aggregate_monitor *m)
{
	if (m == NULL)
		return;
	LIST_FOR_SAFE(l, &m->watched) {
		struct watched *w = container_of(l, struct watched, link);

		w->removed = true;
		free_if_removed(w);
	}
	ASSERT(list_empty(&m->watched));
	free(m);
}
