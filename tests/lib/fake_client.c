/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cluster in memory, see fake_client.h. Objects are stored in the storage encoding, as in the
 * real store.
 */
#include "tests/lib/fake_client.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/defaults.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/patch/patch.h"
#include "api/machinery/timestamp.h"
#include "base/cause/cause.h"

struct fake_object {
	struct blob *blob;
	int64_t revision, created;
	bool gone; /* The key stays, so that the map's keys do. */
	const struct schema_kind *kind;
	char *key, *resource, *ns, *name;
};

/* An event that was not delivered yet. */
struct queued {
	struct list link;
	enum client_event_type type;
	char *ns, *name;
	struct blob *blob;
	int64_t revision;
};

struct fake_watch {
	struct list link;
	struct client_watch *client_watch;
	struct list queue;
	char *resource;
};

static struct fake_client *client_of(struct client *c)
{
	return container_of(c, struct fake_client, client);
}

static char *resource_name(const char *group, const char *plural)
{
	return group[0] == '\0' ? mem_strdup(plural) : mem_printf("%s.%s", plural, group);
}

static struct fake_object *find(const struct fake_client *c, const char *resource, const char *ns,
				const char *name)
{
	scoped_free char *key = mem_printf("%s/%s/%s", resource, ns, name);
	struct fake_object *o = map_get(&c->objects, BYTES_STR(key));

	return o == NULL || o->gone ? NULL : o;
}

/* ---- changes ---- */

static void queue_event(struct fake_watch *w, enum client_event_type type, const char *ns,
			const char *name, struct blob *blob, int64_t revision)
{
	struct queued *q = NEW(struct queued);

	*q = (struct queued){ .type = type,
			      .ns = mem_strdup(ns),
			      .name = mem_strdup(name),
			      .blob = blob == NULL ? NULL : blob_ref(blob),
			      .revision = revision };
	list_push_back(&w->queue, &q->link);
}

static void publish(struct fake_client *c, const struct fake_object *o, enum client_event_type type)
{
	LIST_FOR(l, &c->watches) {
		struct fake_watch *w = container_of(l, struct fake_watch, link);

		if (strcmp(w->resource, o->resource) == 0)
			queue_event(w, type, o->ns, o->name, o->blob, c->revision);
		else
			queue_event(w, CLIENT_PROGRESS, "", "", NULL, c->revision);
	}
}

static struct fake_object *need_object(struct fake_client *c, const struct schema_kind *k,
				       const char *ns, const char *name)
{
	const struct schema *s = &schema_builtin;
	struct type t = kind_type(s, k);
	scoped_free char *resource = resource_name(type_group(t), schema_string(s, k->plural));
	scoped_free char *key = mem_printf("%s/%s/%s", resource, ns, name);
	struct fake_object *o = map_get(&c->objects, BYTES_STR(key));

	if (o != NULL)
		return o;
	o = NEW(struct fake_object);
	*o = (struct fake_object){ .gone = true,
				   .kind = k,
				   .key = mem_strdup(key),
				   .resource = mem_strdup(resource),
				   .ns = mem_strdup(ns),
				   .name = mem_strdup(name) };
	map_set(&c->objects, BYTES_STR(o->key), o);
	return o;
}

static void store(struct fake_client *c, struct fake_object *o, struct value *v)
{
	struct value *meta = value_get(v, "metadata");

	value_remove(meta, "resourceVersion");
	blob_unref(o->blob);
	o->blob = codec_storage_blob(kind_type(&schema_builtin, o->kind), NULL, v);
	o->revision = ++c->revision;
	if (o->gone)
		o->created = o->revision;
	o->gone = false;
	publish(c, o, CLIENT_PUT);
}

static void remove_object(struct fake_client *c, struct fake_object *o)
{
	o->revision = ++c->revision;
	o->gone = true;
	publish(c, o, CLIENT_DELETE);
}

static struct value now_text(struct fake_client *c, struct arena *a, int64_t plus_s)
{
	struct timestamp t = { .seconds = clock_wall_ms(&c->clock->clock) / 1000 + plus_s };
	char text[TIMESTAMP_TEXT_MAX];

	timestamp_format(&t, false, text);
	return value_str(arena_strdup(a, text));
}

/* What a server adds to an object that is created. */
static void complete(struct fake_client *c, struct arena *a, struct type t, struct value *v)
{
	const struct defaults d = { .arena = a };
	struct value *meta = value_need_object(a, v, "metadata");

	defaults_apply(&d, t, v);
	meta = value_need_object(a, v, "metadata");
	if (value_get(meta, "uid") == NULL)
		value_set(a, meta, "uid",
			  value_str(arena_printf(a, "uid-%llu", (unsigned long long)++c->uids)));
	if (value_get(meta, "creationTimestamp") == NULL)
		value_set(a, meta, "creationTimestamp", now_text(c, a, 0));
	if (value_get(meta, "generation") == NULL)
		value_set(a, meta, "generation", value_int(1));
}

static struct value *read_object(struct arena *a, const struct fake_object *o)
{
	struct value *v = ARENA_NEW(a, struct value);
	struct type t;
	struct err *e = codec_storage_read(
		a, BYTES(arena_dup(a, o->blob->data, o->blob->len), o->blob->len), &t, v);

	ASSERT(e == NULL);
	value_set(a, value_need_object(a, v, "metadata"), "resourceVersion",
		  value_str(arena_printf(a, "%lld", (long long)o->revision)));
	return v;
}

/* ---- calls ---- */

struct reply {
	enum err_code code; /* ERR_OK */
	const char *message;
	const struct fake_object *object;
	struct blob *body; /* Instead of the object's, with one reference; NULL. */
	int64_t revision;
	const struct cause *cause;
};

static struct reply refuse_because(const struct cause *cause, enum err_code code,
				   const char *message)
{
	return (struct reply){ .code = code, .message = message, .cause = cause };
}

static struct reply refuse(enum err_code code, const char *message)
{
	return (struct reply){ .code = code, .message = message };
}

static struct reply finish_call(const struct fake_object *o)
{
	return (struct reply){ .object = o, .revision = o->revision };
}

static struct reply create(struct fake_client *c, struct arena *a, const struct client_call *call,
			   const struct schema_kind *k)
{
	const struct bytes body =
		BYTES(arena_dup(a, call->body.data, call->body.len), call->body.len);
	bool json = call->content_type != NULL && strcmp(call->content_type, CLIENT_JSON) == 0;
	struct type t = kind_type(&schema_builtin, k);
	const char *name = call->target.name;
	struct fake_object *o;
	struct value v;
	struct err *e =
		json ? codec_json_read(a, t, body, NULL, &v) : codec_storage_read(a, body, &t, &v);

	ASSERT(e == NULL);
	if (name[0] == '\0')
		name = value_cstr(a, value_path(&v, "metadata.name"));
	o = need_object(c, k, call->target.ns, name);
	if (!o->gone)
		return refuse(ERR_ALREADY_EXISTS,
			      arena_printf(a, "%s \"%s\" already exists", o->resource, o->name));
	complete(c, a, t, &v);
	store(c, o, &v);
	return finish_call(o);
}

static void replace_member(struct arena *a, struct value *to, const struct value *from,
			   const char *key)
{
	const struct value *v = value_get(from, key);

	if (v == NULL)
		value_remove(to, key);
	else
		value_set(a, to, key, value_copy(a, v));
}

/* The new object over the old, as the main resource or the status subresource sees it. */
static struct reply write_over(struct fake_client *c, struct arena *a, struct fake_object *o,
			       struct value *v, bool status)
{
	struct value *old = read_object(a, o), *meta = value_get(v, "metadata");
	const struct value *revision = value_get(meta, "resourceVersion");
	int64_t generation = value_integer(value_path(old, "metadata.generation"));

	if (value_get(meta, "uid") != NULL &&
	    !bytes_eq(value_bytes(value_get(meta, "uid")),
		      value_bytes(value_path(old, "metadata.uid"))))
		return refuse(ERR_CONFLICT, "Precondition failed: UID in precondition");
	if (!value_empty(revision) && strtoll(value_cstr(a, revision), NULL, 10) != o->revision)
		return refuse_because(CAUSE(ObjectModified), ERR_CONFLICT,
				      "the object has been modified");
	replace_member(a, v, old, status ? "spec" : "status");
	if (!status && !value_equal(a, value_get(v, "spec"), value_get(old, "spec")))
		generation++;
	value_set(a, meta, "generation", value_int(generation));
	if (value_equal(a, old, v))
		return finish_call(o);
	store(c, o, v);
	if (value_get(meta, "deletionTimestamp") != NULL &&
	    value_count(value_get(meta, "finalizers")) == 0 &&
	    value_integer(value_get(meta, "deletionGracePeriodSeconds")) == 0)
		remove_object(c, o);
	return finish_call(o);
}

static struct reply update(struct fake_client *c, struct arena *a, const struct client_call *call,
			   struct fake_object *o)
{
	struct value v;
	struct type t;
	struct err *e = codec_storage_read(
		a, BYTES(arena_dup(a, call->body.data, call->body.len), call->body.len), &t, &v);

	ASSERT(e == NULL);
	return write_over(c, a, o, &v, strcmp(call->target.subresource, "status") == 0);
}

static struct reply patch(struct fake_client *c, struct arena *a, const struct client_call *call,
			  struct fake_object *o)
{
	struct type t = kind_type(&schema_builtin, o->kind);
	struct value *v = read_object(a, o);
	struct err *e = codec_json_form(a, t, v);

	ASSERT(e == NULL);
	if (strcmp(call->content_type, CLIENT_STRATEGIC_PATCH) == 0)
		e = strategic_patch_apply(a, t, v, call->body);
	else if (strcmp(call->content_type, CLIENT_MERGE_PATCH) == 0)
		e = merge_patch_apply(a, v, call->body);
	else
		e = json_patch_apply(a, v, call->body);
	if (e == NULL)
		e = codec_normalize(a, t, v, NULL);
	if (e != NULL) {
		struct reply r = refuse(e->code, arena_strdup(a, e->message));

		err_free(e);
		return r;
	}
	return write_over(c, a, o, v, strcmp(call->target.subresource, "status") == 0);
}

static struct reply delete_object(struct fake_client *c, struct arena *a,
				  const struct client_call *call, struct fake_object *o)
{
	struct value *v = read_object(a, o), *meta = value_get(v, "metadata"), options, *grace;
	struct err *e = json_parse(a, call->body, &options);
	const struct value *uid;
	int64_t grace_s = 0;

	ASSERT(e == NULL);
	uid = value_path(&options, "preconditions.uid");
	if (!value_empty(uid) && !bytes_eq(value_bytes(uid), value_bytes(value_get(meta, "uid"))))
		return refuse(ERR_CONFLICT, "Precondition failed: UID in precondition");
	json_numbers(&options);
	grace = value_get(&options, "gracePeriodSeconds");
	/* A finished Pod is deleted without a grace period. */
	if (!value_empty(value_path(v, "spec.nodeName")) && strcmp(o->resource, "pods") == 0 &&
	    !value_is(value_path(v, "status.phase"), "Failed") &&
	    !value_is(value_path(v, "status.phase"), "Succeeded"))
		grace_s = grace != NULL ? value_integer(grace) : 30;
	if (grace_s == 0 && value_count(value_get(meta, "finalizers")) == 0) {
		remove_object(c, o);
		return finish_call(o);
	}
	if (value_get(meta, "deletionTimestamp") == NULL) {
		value_set(a, meta, "deletionTimestamp", now_text(c, a, grace_s));
		value_set(a, meta, "deletionGracePeriodSeconds", value_int(grace_s));
		store(c, o, v);
	}
	return finish_call(o);
}

/* autoscaling/v1 Scale of a workload, read and written. */
static struct reply scale(struct fake_client *c, struct arena *a, const struct client_call *call,
			  struct fake_object *o)
{
	struct value *v = read_object(a, o), out = value_object(), *part;
	const struct value *labels = value_path(v, "spec.selector.matchLabels");
	struct buf selector = { 0 };
	struct reply r = { 0 };
	struct type t;

	if (strcmp(call->verb, "update") == 0) {
		struct err *e = codec_storage_read(a, call->body, &t, &out);

		ASSERT(e == NULL);
		value_set(a, value_get(v, "spec"), "replicas",
			  value_int(value_integer(value_path(&out, "spec.replicas"))));
		store(c, o, v);
		return finish_call(o);
	}
	part = value_need_object(a, &out, "metadata");
	value_set(a, part, "name", value_str(o->name));
	value_set(a, part, "namespace", value_str(o->ns));
	part = value_need_object(a, &out, "spec");
	value_set(a, part, "replicas", value_int(value_integer(value_path(v, "spec.replicas"))));
	for (size_t i = 0; i < value_member_count(labels); i++) {
		struct bytes key = member_key(value_member_at(labels, i));

		buf_printf(&selector, "%s%.*s=%s", i > 0 ? "," : "", (int)key.len,
			   (const char *)key.data,
			   value_cstr(a, &value_member_at(labels, i)->value));
	}
	part = value_need_object(a, &out, "status");
	value_set(a, part, "selector",
		  value_str(arena_strndup(a, (const char *)selector.data, selector.len)));
	buf_deinit(&selector);
	r = finish_call(o);
	r.body = codec_storage_blob(schema_type("autoscaling", "v1", "Scale"), NULL, &out);
	return r;
}

static struct reply custom_scale(struct fake_client *c, struct arena *a, const char *name)
{
	struct type t = schema_type("autoscaling", "v1", "Scale");
	struct reply r = { .revision = c->revision };
	struct value v;
	struct err *e;

	if (c->custom_scale == NULL)
		return refuse(ERR_NOT_FOUND, "the server could not find the requested resource");
	e = codec_json_read(a, t, BYTES_STR(c->custom_scale), NULL, &v);
	ASSERT(e == NULL);
	if (value_is(value_path(&v, "status.selector"), "a=NAME"))
		value_set_str(a, value_get(&v, "status"), "selector",
			      arena_printf(a, "a=%s", name));
	r.body = codec_storage_blob(t, NULL, &v);
	return r;
}

/* Of one namespace; ?fieldSelector=metadata.name%3D... */
static void delete_collection(struct fake_client *c, struct arena *a,
			      const struct client_call *call, const char *resource)
{
	const struct client_call one = { .body = BYTES_STR("{}") };
	struct bytes key;
	void *value;

	for (size_t at = 0; map_next(&c->objects, &at, &key, &value);) {
		struct fake_object *o = value;

		if (!o->gone && strcmp(o->resource, resource) == 0 &&
		    strcmp(o->ns, call->target.ns) == 0)
			blob_unref(delete_object(c, a, &one, o).body);
	}
}

static struct reply list(struct fake_client *c, struct arena *a, const struct client_call *call,
			 const struct schema_kind *k, const char *resource)
{
	const char *name = call->query == NULL ? NULL : strstr(call->query, "metadata.name%3D");
	struct value out = value_object(), *items = value_need_list(a, &out, "items");
	struct type item = kind_type(&schema_builtin, k);
	struct reply r = { .revision = c->revision };
	struct bytes key;
	void *value;

	for (size_t at = 0; map_next(&c->objects, &at, &key, &value);) {
		struct fake_object *o = value;

		if (!o->gone && strcmp(o->resource, resource) == 0 &&
		    strcmp(o->ns, call->target.ns) == 0 &&
		    (name == NULL || strcmp(name + strlen("metadata.name%3D"), o->name) == 0))
			value_append(a, items, *read_object(a, o));
	}
	r.body = codec_storage_blob(schema_type(type_group(item), type_version(item),
						arena_printf(a, "%sList", type_name(item))),
				    NULL, &out);
	return r;
}

static struct reply node_proxy(struct fake_client *c)
{
	if (c->node_answer == NULL)
		return refuse(ERR_INTERNAL, "connection refused");
	return (struct reply){ .body = blob_new(c->node_answer, strlen(c->node_answer)) };
}

static bool is_metrics(const struct client_target *t)
{
	return strcmp(t->group, "custom.metrics.k8s.io") == 0 ||
	       strcmp(t->group, "external.metrics.k8s.io") == 0;
}

static struct reply read_metrics(struct fake_client *c, const struct client_call *call)
{
	const struct client_target *t = &call->target;
	size_t waiting = 1; /* This one. */

	for (struct list *l = c->calls.next; l != &c->calls; l = l->next)
		waiting += is_metrics(&container_of(l, struct client_call, link)->target);
	c->metrics_at_once = max(c->metrics_at_once, waiting);
	snprintf(c->metrics_path, sizeof(c->metrics_path), "%s/%s %s/%s/%s/%s %s", t->group,
		 t->version, t->ns, t->resource, t->name, t->subresource, call->query);
	ASSERT(call->json);
	return (struct reply){ .body = blob_new(c->metrics, strlen(c->metrics)) };
}

static struct reply discover(struct fake_client *c)
{
	if (c->resources == NULL)
		return refuse(ERR_UNAVAILABLE, "service unavailable");
	return (struct reply){ .body = blob_new(c->resources, strlen(c->resources)) };
}

static struct reply serve(struct fake_client *c, struct arena *a, const struct client_call *call)
{
	const struct client_target *t = &call->target;
	const struct schema_kind *k = schema_resource(t->group, t->version, t->resource);
	scoped_free char *resource = resource_name(t->group, t->resource);
	struct fake_object *o;

	if (call->fence != 0 && call->fence != c->term)
		return refuse(ERR_CONFLICT, "the fence is of another term");
	if (k == NULL && strcmp(t->subresource, "scale") == 0)
		return custom_scale(c, a, t->name);
	if (is_metrics(t))
		return read_metrics(c, call);
	if (strcmp(call->verb, "discover") == 0)
		return discover(c);
	if (strcmp(t->subresource, "proxy") == 0)
		return node_proxy(c);
	ASSERT(k != NULL);
	if (strcmp(call->verb, "create") == 0)
		return create(c, a, call, k);
	if (strcmp(call->verb, "list") == 0)
		return list(c, a, call, k, resource);
	if (strcmp(call->verb, "deletecollection") == 0) {
		struct reply deleted = list(c, a, call, k, resource);

		delete_collection(c, a, call, resource);
		return deleted;
	}
	o = find(c, resource, t->ns, t->name);
	if (o == NULL)
		return refuse(ERR_NOT_FOUND,
			      arena_printf(a, "%s \"%s\" not found", resource, t->name));
	if (strcmp(t->subresource, "scale") == 0)
		return scale(c, a, call, o);
	if (strcmp(call->verb, "get") == 0)
		return finish_call(o);
	if (strcmp(call->verb, "update") == 0)
		return update(c, a, call, o);
	if (strcmp(call->verb, "patch") == 0)
		return patch(c, a, call, o);
	ASSERT(strcmp(call->verb, "delete") == 0);
	return delete_object(c, a, call, o);
}

static struct fake_fault *take_fault(struct fake_client *c, const struct client_call *call)
{
	for (size_t i = 0; i < c->fault_count; i++) {
		struct fake_fault *f = &c->faults[i];

		if ((f->verb != NULL && strcmp(f->verb, call->verb) != 0) ||
		    (f->resource != NULL && strcmp(f->resource, call->target.resource) != 0))
			continue;
		if (f->skip > 0) {
			f->skip--;
			continue;
		}
		if (f->times > 0) {
			f->times--;
			return f;
		}
	}
	return NULL;
}

static void write_transcript(struct fake_client *c, const struct client_call *call,
			     const char *outcome)
{
	const struct client_target *t = &call->target;

	if (strcmp(call->verb, "get") == 0 || strcmp(call->verb, "list") == 0 ||
	    strcmp(call->verb, "discover") == 0)
		return;
	buf_printf(&c->transcript, "%llu %s %s%s%s %s%s%s%s%s%s%s\n",
		   (unsigned long long)c->clock->now_ms, call->verb, t->resource,
		   t->subresource[0] != '\0' ? "/" : "", t->subresource, t->ns,
		   t->ns[0] != '\0' ? "/" : "", t->name, t->path != NULL ? " " : "",
		   t->path != NULL ? t->path : "", outcome[0] != '\0' ? " -> " : "", outcome);
	if (call->query != NULL && strcmp(t->resource, "nodes") == 0 && t->path != NULL)
		buf_printf(&c->transcript, "  %s?%s\n", t->path, call->query);
}

static void answer_call(struct fake_client *c, struct client_call *call)
{
	const struct fake_fault *fault = take_fault(c, call);
	struct reply r = { .code = ERR_OK };
	struct client_answer answer = { .status = 200, .reason = "" };
	struct err *e = NULL;
	struct arena a;
	struct blob *body = NULL;

	arena_init(&a, 0);
	if (fault != NULL && fault->kind == FAKE_REFUSE)
		r = refuse_because(fault->cause, fault->code, fault->message);
	else if (fault == NULL || fault->kind == FAKE_LOSE)
		r = serve(c, &a, call);
	if (fault != NULL && fault->kind != FAKE_REFUSE)
		e = err_new(ERR_TIMEOUT, "no answer");
	else if (r.code != ERR_OK)
		e = err_because(r.cause, err_new(r.code, "%s", r.message));
	write_transcript(c, call, e == NULL ? "" : err_code_name(e->code));
	if (e != NULL) {
		blob_unref(r.body);
		answer = (struct client_answer){ .err = e,
						 .reason = err_code_reason(e->code),
						 .status =
							 fault != NULL && fault->kind != FAKE_REFUSE
								 ? 0
								 : err_code_http(e->code) };
	} else {
		body = r.body != NULL ? r.body : blob_ref(r.object->blob);
		answer.body = blob_bytes(body);
		answer.revision = r.revision;
	}
	call->done(call, &answer);
	blob_unref(body);
	err_free(e);
	arena_deinit(&a);
}

/* ---- the client ---- */

static void on_call(struct client *client, struct client_call *call)
{
	list_push_back(&client_of(client)->calls, &call->link);
}

static void on_watch(struct client *client, struct client_watch *watch)
{
	struct fake_client *c = client_of(client);
	struct fake_watch *w = NEW(struct fake_watch);
	struct bytes key;
	void *value;

	w->client_watch = watch;
	w->resource = resource_name(watch->target.group, watch->target.resource);
	list_init(&w->queue);
	list_push_back(&c->watches, &w->link);
	watch->internal = w;
	queue_event(w, CLIENT_RESET, "", "", NULL, c->revision);
	for (size_t at = 0; map_next(&c->objects, &at, &key, &value);) {
		const struct fake_object *o = value;

		if (!o->gone && strcmp(o->resource, w->resource) == 0)
			queue_event(w, CLIENT_PUT, o->ns, o->name, o->blob, o->revision);
	}
	queue_event(w, CLIENT_SYNCED, "", "", NULL, c->revision);
}

static void queued_free(struct queued *q)
{
	list_remove(&q->link);
	free(q->ns);
	free(q->name);
	blob_unref(q->blob);
	free(q);
}

static void on_unwatch(struct client *client, struct client_watch *watch)
{
	struct fake_watch *w = watch->internal;

	(void)client;
	while (!list_empty(&w->queue))
		queued_free(container_of(w->queue.next, struct queued, link));
	list_remove(&w->link);
	free(w->resource);
	free(w);
}

static void on_keep(struct client *client, void *owner)
{
	client_of(client)->kept++;
	blob_ref(owner);
}

static void on_release(struct client *client, void *owner)
{
	client_of(client)->kept--;
	blob_unref(owner);
}

static bool give_event(struct fake_client *c)
{
	LIST_FOR(l, &c->watches) {
		struct fake_watch *w = container_of(l, struct fake_watch, link);
		struct queued *q;
		struct client_event event;

		if (list_empty(&w->queue) || (c->held != NULL && strcmp(c->held, w->resource) == 0))
			continue;
		q = container_of(w->queue.next, struct queued, link);
		event = (struct client_event){ .type = q->type,
					       .ns = q->ns,
					       .name = q->name,
					       .object = blob_bytes(q->blob),
					       .owner = q->blob,
					       .revision = q->revision };
		list_remove(&q->link);
		w->client_watch->on_event(w->client_watch, &event);
		queued_free(q);
		return true;
	}
	return false;
}

bool fake_client_step(struct fake_client *c)
{
	struct list *l;

	if (give_event(c))
		return true;
	l = list_pop_front(&c->calls);
	if (l == NULL)
		return false;
	answer_call(c, container_of(l, struct client_call, link));
	return true;
}

void fake_client_run(struct fake_client *c, uint64_t until_ms)
{
	while (fake_client_step(c) || fake_clock_step(c->clock, until_ms))
		;
}

void fake_client_drop_calls(struct fake_client *c)
{
	static struct err closed = ERR_STATIC(ERR_CLOSED, "the client closes");
	const struct client_answer answer = { .err = &closed, .reason = "" };
	struct list *l;

	while ((l = list_pop_front(&c->calls)) != NULL) {
		struct client_call *call = container_of(l, struct client_call, link);

		call->done(call, &answer);
	}
}

/* ---- functions for tests ---- */

void fake_client_init(struct fake_client *c, struct fake_clock *clock)
{
	static const struct client_ops ops = { .call = on_call,
					       .watch = on_watch,
					       .unwatch = on_unwatch,
					       .keep = on_keep,
					       .release = on_release };

	*c = (struct fake_client){ .client = { &ops }, .clock = clock, .revision = 100 };
	list_init(&c->watches);
	list_init(&c->calls);
}

void fake_client_deinit(struct fake_client *c)
{
	struct bytes key;
	void *value;

	ASSERT(list_empty(&c->calls));
	ASSERT(list_empty(&c->watches));
	ASSERT(c->kept == 0);
	for (size_t at = 0; map_next(&c->objects, &at, &key, &value);) {
		struct fake_object *o = value;

		blob_unref(o->blob);
		free(o->key);
		free(o->resource);
		free(o->ns);
		free(o->name);
		free(o);
	}
	map_deinit(&c->objects);
	buf_deinit(&c->transcript);
}

void fake_client_put(struct fake_client *c, const char *json)
{
	struct value v, raw;
	struct arena a;
	struct type t;
	struct err *e;
	struct fake_object *o;

	arena_init(&a, 0);
	e = json_parse(&a, BYTES_STR(json), &raw);
	ASSERT(e == NULL);
	t = schema_type_gvk(value_bytes(value_get(&raw, "apiVersion")),
			    value_bytes(value_get(&raw, "kind")));
	ASSERT(t.message != NULL);
	e = codec_json_read(&a, t, BYTES_STR(json), NULL, &v);
	ASSERT(e == NULL);
	o = need_object(c, type_kind(t), value_cstr(&a, value_path(&v, "metadata.namespace")),
			value_cstr(&a, value_path(&v, "metadata.name")));
	complete(c, &a, t, &v);
	store(c, o, &v);
	arena_deinit(&a);
}

void fake_client_remove(struct fake_client *c, const char *resource, const char *ns,
			const char *name)
{
	struct fake_object *o = find(c, resource, ns, name);

	ASSERT(o != NULL);
	remove_object(c, o);
}

void fake_client_change(struct fake_client *c, const char *resource, const char *ns,
			const char *name, const char *patch_json_text)
{
	struct fake_object *o = find(c, resource, ns, name);
	struct type t;
	struct arena a;
	struct value *v;
	struct err *e;
	int64_t generation;
	struct value spec;

	ASSERT(o != NULL);
	t = kind_type(&schema_builtin, o->kind);
	arena_init(&a, 0);
	v = read_object(&a, o);
	generation = value_integer(value_path(v, "metadata.generation"));
	spec = value_get(v, "spec") == NULL ? value_null() : value_copy(&a, value_get(v, "spec"));
	e = codec_json_form(&a, t, v);
	if (e == NULL)
		e = merge_patch_apply(&a, v, BYTES_STR(patch_json_text));
	if (e == NULL)
		e = codec_normalize(&a, t, v, NULL);
	ASSERT(e == NULL);
	if (value_get(v, "spec") != NULL && !value_equal(&a, value_get(v, "spec"), &spec))
		value_set(&a, value_get(v, "metadata"), "generation", value_int(generation + 1));
	store(c, o, v);
	arena_deinit(&a);
}

struct value *fake_client_get(struct fake_client *c, struct arena *a, const char *resource,
			      const char *ns, const char *name)
{
	const struct fake_object *o = find(c, resource, ns, name);

	return o == NULL ? NULL : read_object(a, o);
}

size_t fake_client_count(const struct fake_client *c, const char *resource)
{
	struct bytes key;
	void *value;
	size_t n = 0;

	for (size_t at = 0; map_next(&c->objects, &at, &key, &value);) {
		const struct fake_object *o = value;

		n += !o->gone && strcmp(o->resource, resource) == 0;
	}
	return n;
}

static int is_older(const void *x, const void *y)
{
	const struct fake_object *const *a = x, *const *b = y;

	return (*a)->created < (*b)->created ? -1 : 1;
}

void fake_client_each(struct fake_client *c, const char *resource,
		      void (*fn)(void *data, const char *ns, const char *name), void *data)
{
	struct fake_object **list = mem_alloc((c->objects.count + 1) * sizeof(*list));
	struct bytes key;
	void *value;
	size_t n = 0;

	for (size_t at = 0; map_next(&c->objects, &at, &key, &value);) {
		struct fake_object *o = value;

		if (!o->gone && strcmp(o->resource, resource) == 0)
			list[n++] = o;
	}
	qsort(list, n, sizeof(*list), is_older);
	for (size_t i = 0; i < n; i++)
		fn(data, list[i]->ns, list[i]->name);
	free(list);
}

void fake_client_fail(struct fake_client *c, const struct fake_fault *fault)
{
	ASSERT(c->fault_count < ARRAY_SIZE(c->faults));
	c->faults[c->fault_count++] = *fault;
}
