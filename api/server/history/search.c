/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a search of the timeline for a request.
 *
 *   authorize -> a place among the searches -> read barrier -> work on a pool thread -> done
 *
 * The search waits for an authorization webhook. If the work itself lacks an answer, its result
 * would look complete, so the work is repeated when the answer is there.
 *
 * A right must hold now, and reaches back to its grant. Nodes are refused, since theirs depend on what objects contain now.
 */
#include "api/server/history/search.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/timestamp.h"
#include "api/server/audit/record.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/grants.h"
#include "api/server/auth/past_rights.h"
#include "api/server/flow.h"
#include "api/server/login/login.h"
#include "api/server/request_work.h"
#include "api/server/state/state_call.h"
#include "base/limits.h"
#include "base/progress.h"

/* ---- rights ---- */

static struct attributes make_attributes(const char *verb, const struct object_name *n)
{
	struct attributes at = ATTRIBUTES_NONE;

	at.is_resource = n->resource[0] != '\0';
	at.verb = verb;
	at.group = n->group;
	at.resource = n->resource;
	at.ns = n->ns;
	return at;
}

bool search_is_allowed(const struct past_search *s, const char *verb, const struct object_name *n)
{
	struct attributes at = make_attributes(verb, n);
	scoped_arena a = { 0 };

	at.version = state_authorized_version(s->r->server, &a, &at);
	return api_authorize(s->r->server, &s->r->user, &at, &a, NULL) == DECISION_ALLOW;
}

int64_t search_find_list_start(const struct past_search *s, const struct object_name *n)
{
	struct attributes at = make_attributes("list", n);
	scoped_arena a = { 0 };

	at.version = state_authorized_version(s->r->server, &a, &at);
	return max(s->user_start, rights_find_start(s->r, at, s->former, 0));
}

struct err *search_refuse_earlier(const struct past_search *s)
{
	if (s->start == GRANT_NEVER)
		return forbidden_error(&s->r->user, &s->r->at, "");
	return err_new(ERR_FORBIDDEN,
		       "your right to read it begins at revision %lld; for what was before, ask "
		       "somebody who had the right then, or an administrator",
		       (long long)s->start);
}

struct grant_walk {
	const struct api_request *r;
	struct timeline *t;
	struct former_grants *found;
	struct bytes prefixes[4];
};

static struct err *note_former_grant(void *data, const struct timeline_change *c, bool *ret_stop)
{
	struct grant_walk *w = data;
	struct store_kv *kv = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(w->prefixes) && kv == NULL; i++)
		if (bytes_has_prefix(c->key, w->prefixes[i]))
			TRY(timeline_value(w->t, c->key, c->id, &kv));
	if (kv == NULL)
		return NULL;
	progress_beat();
	former_grants_add(w->found, &w->r->user, kv, c->revision);
	store_kv_unref(kv);
	*ret_stop = w->found->count >= (size_t)LIMIT_FORMER_GRANTS ||
		    w->found->bytes >= (size_t)LIMIT_FORMER_GRANT_BYTES;
	return NULL;
}

/* So that a right does not begin anew when somebody adds a rule to its role, or a user to its binding. */
static struct err *read_former_grants(const struct api_request *r, struct timeline *t,
				      const char *ns, struct former_grants *found)
{
	const struct bytes owner = timeline_owner_of(BYTES_STR(KEYS_CLUSTER_ROLES));
	const char *slash = ns[0] != '\0' ? "/" : "";
	scoped_arena a = { 0 };
	struct grant_walk w = {
		r,
		t,
		found,
		{ BYTES_STR(KEYS_CLUSTER_ROLES), BYTES_STR(KEYS_CLUSTER_ROLE_BINDINGS),
		  BYTES_STR(arena_printf(&a, KEYS_ROLES "%s%s", ns, slash)),
		  BYTES_STR(arena_printf(&a, KEYS_ROLE_BINDINGS "%s%s", ns, slash)) }
	};

	if (rights_are_unlimited(r))
		return NULL;
	TRY(timeline_focus(t, &owner, 1));
	return timeline_walk(t, &(struct timeline_walk){ .keys = search_keys(&a, KEYS_ROOT),
							 .backwards = true,
							 .visit = note_former_grant,
							 .data = &w });
}

/* The parts become a key, which must be that of the authorized objects. */
static struct err *check_name(struct arena *a, const struct object_name *n)
{
	const struct schema_kind *k = object_key_kind(n);
	bool namespaced = k != NULL && (k->flags & KIND_NAMESPACED) != 0;

	if (strchr(arena_printf(a, "%s%s%s%s", n->group, n->resource, n->ns, n->name), '/') !=
		    NULL ||
	    strchr(n->resource, '.') != NULL)
		return err_new(ERR_BAD_REQUEST,
			       "a name must not contain '/', and its resource no '.'");
	if (n->resource[0] == '\0' && (n->group[0] != '\0' || n->name[0] != '\0'))
		return err_new(ERR_BAD_REQUEST, "name.resource is required, such as \"pods\"");
	if (k != NULL && !namespaced && n->ns[0] != '\0')
		return err_new(ERR_BAD_REQUEST, "name.namespace must be empty: %s have none",
			       n->resource);
	if (namespaced && n->ns[0] == '\0' && n->name[0] != '\0')
		return err_new(ERR_BAD_REQUEST, "name.namespace is required for %s", n->resource);
	return k == NULL ? NULL : object_key_check_history(object_key_make(a, n), n->resource);
}

struct err *search_admit(struct api_request *r, const char *path, const char *verb,
			 const Tripod__V1__ResourceName *sent, struct object_name *ret)
{
	static const Tripod__V1__ResourceName none = TRIPOD__V1__RESOURCE_NAME__INIT;

	if (sent == NULL)
		sent = &none;
	*ret = (struct object_name){ arena_strdup(r->a, sent->group),
				     arena_strdup(r->a, sent->resource),
				     arena_strdup(r->a, sent->namespace_),
				     arena_strdup(r->a, sent->name) };
	r->at = make_attributes(verb ?: ret->name[0] != '\0' ? "get" : "list", ret);
	r->at.name = ret->name;
	r->at.path = path;
	if (object_name_is(ret, "namespaces"))
		r->at.ns = ret->name;
	TRY(state_call_identify(r));
	if (user_in_group(&r->user, "system:unauthenticated"))
		return err_new(ERR_UNAUTHORIZED, "Unauthorized");
	if (sent->version[0] != '\0')
		return err_new(ERR_BAD_REQUEST,
			       "name.version must be empty: changes are in the stored version");
	TRY(check_name(r->a, ret));
	if (r->at.is_resource) {
		r->at.version = state_authorized_version(r->server, r->a, &r->at);
		return NULL;
	}
	audit_request_authorize(r, true); /* Each change is authorized when it is found. */
	request_claim(r);
	return NULL;
}

struct err *search_check_resource(struct past_search *s, const struct object_name *n)
{
	if (n->resource[0] == '\0' || object_key_kind(n) != NULL ||
	    api_key_exists(s->r, arena_printf(&s->arena, KEYS_CRDS "%s.%s", n->resource, n->group)))
		return NULL;
	return err_new(ERR_NOT_FOUND,
		       "there is no stored resource \"%.253s\" in the group \"%.253s\"",
		       n->resource, n->group);
}

/* ---- running ---- */

/* Other owners may have lost more of their past, so the search leaves out those that it does not read. */
static struct err *focus_on_request(const struct attributes *at, struct timeline *t)
{
	const struct object_name resource = { at->group, at->resource, "", "" };
	const struct schema_kind *k = object_key_kind(&resource);
	struct bytes owners[2];
	scoped_arena a = { 0 };
	size_t count = 0;

	if (at->ns[0] != '\0')
		owners[count++] = BYTES_STR(at->ns);
	if (k != NULL && (k->flags & KIND_NAMESPACED) == 0)
		owners[count++] = timeline_owner_of(BYTES_STR(object_key_make(&a, &resource)));
	else if (!at->is_resource && count > 0) /* The changes of the Namespace are listed too. */
		owners[count++] = timeline_owner_of(BYTES_STR(KEYS_NAMESPACES));
	return timeline_focus(t, owners, count);
}

struct err *search_focus_on_key(struct timeline *t, struct bytes key)
{
	const struct bytes owner = timeline_owner_of(key);

	return key.data[key.len - 1] == '/' ? NULL : timeline_focus(t, &owner, 1);
}

static struct err *work_within_rights(struct past_search *s, struct timeline *t,
				      struct former_grants *former)
{
	scoped_arena a = { 0 };
	const struct attributes at = state_authorized_attributes(s->r, &a);

	TRY(read_former_grants(s->r, t, at.ns, former));
	TRY(focus_on_request(&s->r->at, t));
	s->former = former;
	s->user_start = rights_find_user_start(s->r);
	s->start = at.is_resource ? max(s->user_start, rights_find_start(s->r, at, former, 0)) : 0;
	return s->work(s, t);
}

static struct err *run_work(struct store_timeline_read *read, struct timeline *t)
{
	struct past_search *s = container_of(read, struct past_search, read);
	const uint64_t missed = login_missed_answers();
	struct former_grants former = { 0 };
	struct err *e;
	REQUEST_WORK(s->r);

	login_attempt_begin(&s->attempt);
	e = work_within_rights(s, t, &former);
	login_attempt_leave(&s->attempt);
	s->former = NULL;
	former_grants_deinit(&former);
	return login_require_answers(missed, e);
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision);

static void repeat_work(struct login_attempt *t)
{
	struct past_search *s = container_of(t, struct past_search, attempt);

	s->reset(s);
	request_await_revision(s->r, &s->barrier, 0, on_barrier);
}

static void on_read(struct store_timeline_read *read, struct err *e)
{
	struct past_search *s = container_of(read, struct past_search, read);
	REQUEST_WORK(s->r);

	login_attempt_begin(&s->attempt);
	if (login_attempt_wait(&s->attempt, read->loop, s->r->x != NULL ? repeat_work : NULL))
		err_free(e);
	else
		s->done(s, e);
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct past_search *s = container_of(b, struct past_search, barrier);

	s->read = (struct store_timeline_read){ .loop = s->r->loop,
						.work = run_work,
						.done = on_read };
	if (e != NULL)
		s->done(s, api_read_error(s->r, e));
	else
		store_timeline_submit(api_store(s->r->server), &s->read);
}

static void start_search(struct past_search *s)
{
	struct api_request *r = s->r;

	if (user_node_name(&r->user) != NULL)
		s->done(s, err_new(ERR_FORBIDDEN, "nodes cannot read the history"));
	else if (!store_has_timeline(api_store(r->server)))
		s->done(s, err_new(ERR_COMPACTED, "this master keeps no history; "
						  "the setting historyRetention turns it on"));
	else if (!flow_take(r, "timeline", LIMIT_TIMELINE_SEARCHES, &s->place))
		s->done(s, flow_error("Too many requests for the history"));
	else
		request_await_revision(r, &s->barrier, 0, on_barrier);
}

static void authorize_search(struct login_attempt *t)
{
	struct past_search *s = container_of(t, struct past_search, attempt);
	struct err *e;

	if (s->r->x == NULL) {
		s->done(s, err_new(ERR_CANCELED, "the client disconnected"));
		return;
	}
	login_attempt_begin(t);
	e = api_check_authorized(s->r);
	if (login_attempt_wait(t, s->r->loop, authorize_search)) {
		err_free(e);
		return;
	}
	audit_request_authorize(s->r, e == NULL);
	if (e != NULL) {
		s->done(s, e);
		return;
	}
	request_claim(s->r);
	start_search(s);
}

void search_begin(struct past_search *s)
{
	request_ref(s->r);
	if (s->is_authorized || !s->r->at.is_resource)
		start_search(s);
	else
		authorize_search(&s->attempt);
}

void search_end(struct past_search *s)
{
	flow_give_back(&s->place);
	arena_deinit(&s->arena);
	request_unref(s->r);
}

/* ---- reading ---- */

struct timeline_keys search_keys(struct arena *a, const char *key)
{
	size_t len = strlen(key);
	char *high = arena_strdup(a, key);

	if (key[len - 1] != '/')
		return (struct timeline_keys){ BYTES(key, len), BYTES(high, len + 1) };
	high[len - 1]++;
	return (struct timeline_keys){ BYTES(key, len), BYTES(high, len) };
}

const char *search_span_text(struct arena *a, const struct timeline *t)
{
	const struct timeline_span *span = timeline_span(t);
	char time[TIMESTAMP_TEXT_MAX];

	timestamp_format(&(struct timestamp){ .seconds = (span->first_ms + 999) / 1000 }, false,
			 time);
	return arena_printf(a, "%s (revision %lld)", time, (long long)span->first_revision);
}

struct err *search_decode(struct arena *a, const struct store_kv *kv, struct value *ret)
{
	struct type t;

	*ret = value_null();
	if (kv == NULL)
		return NULL;
	if (codec_is_envelope(store_kv_value(kv))) {
		TRY(codec_storage_read(a, store_kv_value(kv), &t, ret));
		TRY(codec_json_form(a, t, ret));
	} else {
		TRY(json_parse(a, store_kv_value(kv), ret));
	}
	if (metadata_name_bytes(ret).len == 0)
		return err_new(ERR_CORRUPT, "a stored object has no name");
	json_numbers(ret);
	value_set_str(a, value_get(ret, "metadata"), "resourceVersion",
		      arena_printf(a, "%lld", (long long)kv->mod_revision));
	return NULL;
}

struct err *search_object(struct arena *a, struct timeline *t, struct bytes key, int64_t id,
			  struct value *ret)
{
	struct store_kv *kv;
	struct err *e;

	TRY(timeline_value(t, key, id, &kv));
	e = search_decode(a, kv, ret);
	store_kv_unref(kv);
	return e;
}

struct err *search_metadata(struct arena *a, struct timeline *t, struct bytes key, int64_t id,
			    struct metadata *ret)
{
	struct store_kv *kv;
	struct bytes stored;

	*ret = (struct metadata){ 0 };
	TRY(timeline_value(t, key, id, &kv));
	if (kv == NULL)
		return NULL;
	stored = BYTES(arena_dup(a, store_kv_value(kv).data, kv->value_len), kv->value_len);
	store_kv_unref(kv);
	return metadata_read(a, stored, ret);
}

Tripod__V1__ResourceName *search_name_message(struct arena *a, const struct object_name *n)
{
	Tripod__V1__ResourceName *m = ARENA_NEW(a, Tripod__V1__ResourceName);

	tripod__v1__resource_name__init(m);
	m->group = arena_strdup(a, n->group);
	m->resource = arena_strdup(a, n->resource);
	m->namespace_ = arena_strdup(a, n->ns);
	m->name = arena_strdup(a, n->name);
	return m;
}
