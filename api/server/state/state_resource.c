/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: finds the resource of an authorized call of tripod.v1.State.
 *
 *   built in: at once
 *   custom:   barrier, since another master may just have stored the definition
 *             -> a large schema is compiled on a worker thread
 *             -> for a read of the past without such a kind, the definition of that time
 *
 * The error for an unknown resource suggests the one that has this kind, singular or short name.
 */
#include "api/machinery/kind_names.h"
#include "api/machinery/storage_keys.h"
#include "api/server/custom_kinds.h"
#include "api/server/history/past.h"
#include "api/server/login/login.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/state/state_call.h"

const char *state_preferred_version(const char *group, const char *resource)
{
	const struct schema *s = &schema_builtin;
	const char *found = "";

	for (size_t i = 0; i < s->kind_count; i++) {
		const struct schema_kind *k = &s->kinds[i];
		const struct schema_package *p = &s->packages[s->messages[k->message].package];

		if (k->plural == 0 || strcmp(schema_string(s, k->plural), resource) != 0 ||
		    strcmp(schema_string(s, p->group), group) != 0)
			continue;
		if (found[0] == '\0' || p->preferred != 0)
			found = schema_string(s, p->version);
	}
	return found;
}

/* ---- errors ---- */

static const char *suggest_kind(struct arena *a, const struct schema *s,
				const struct schema_kind *k)
{
	return arena_printf(a, "; did you mean group \"%s\", version \"%s\", resource \"%s\"?",
			    type_group(kind_type(s, k)), type_version(kind_type(s, k)),
			    schema_string(s, k->plural));
}

/* NULL: no kind has this name. */
static const char *suggest_resource(struct api_request *r, const char *word)
{
	const struct schema_kind *k = kind_find_named(word);
	const char *text = NULL;
	struct custom_heads heads;

	if (k != NULL)
		return suggest_kind(r->a, &schema_builtin, k);
	custom_heads_open(r->server->kinds, api_store(r->server), &heads);
	for (size_t i = 0; i < heads.count && text == NULL; i++)
		if (kind_is_named(heads.schemas[i], heads.schemas[i]->kinds, word))
			text = suggest_kind(r->a, heads.schemas[i], heads.schemas[i]->kinds);
	custom_heads_close(&heads);
	return text;
}

static struct err *refuse_unknown(struct api_request *r)
{
	const struct attributes *at = &r->at;
	const char *hint =
		suggest_resource(r, arena_printf(r->a, "%s.%s", at->resource, at->group));

	if (hint == NULL)
		hint = suggest_resource(r, at->resource);
	return err_new(ERR_NOT_FOUND, "there is no resource \"%.253s\" in %s%s%s", at->resource,
		       at->group[0] == '\0' ? "the core group"
					    : arena_printf(r->a, "the group \"%.253s\"", at->group),
		       at->version[0] == '\0'
			       ? ""
			       : arena_printf(r->a, ", version \"%.253s\"", at->version),
		       hint == NULL ? "" : hint);
}

struct err *state_check_scope(const struct schema_kind *kind, const char *resource, const char *ns,
			      const char *name)
{
	const bool namespaced = (kind->flags & KIND_NAMESPACED) != 0;

	if (ns[0] != '\0' && !namespaced)
		return err_new(ERR_BAD_REQUEST, "name.namespace must be empty: %s have none",
			       resource);
	if (ns[0] == '\0' && namespaced && name[0] != '\0')
		return err_new(ERR_BAD_REQUEST, "name.namespace is required for %s", resource);
	return NULL;
}

static struct err *check_kind(struct api_request *r)
{
	const struct attributes *at = &r->at;

	if (r->kind == NULL)
		return refuse_unknown(r);
	if ((r->kind->flags & KIND_NOT_STORED) != 0)
		return err_new(ERR_UNIMPLEMENTED, "%s are not stored; use the REST API",
			       at->resource);
	return state_check_scope(r->kind, at->resource, at->ns, at->name);
}

/* ---- finding ---- */

enum media state_choose_media(const struct schema_kind *kind, Tripod__V1__Encoding encoding)
{
	if (kind == NULL || encoding == TRIPOD__V1__ENCODING__JSON)
		return MEDIA_JSON;
	if (encoding == TRIPOD__V1__ENCODING__TYPED)
		return MEDIA_PROTOBUF;
	return (kind->flags & KIND_STORAGE_JSON) != 0 ? MEDIA_JSON : MEDIA_PROTOBUF;
}

static void start_with_kind(struct state_call *c)
{
	struct api_request *r = &c->r;
	const Google__Protobuf__FieldMask *mask = c->query.read_mask;
	struct err *e = check_kind(r);

	if (e == NULL && mask != NULL)
		e = read_mask_parse(r->a, kind_type(r->schema, r->kind),
				    (const char *const *)mask->paths, mask->n_paths, &c->mask);
	if (e != NULL) {
		state_call_fail(c, e);
		return;
	}
	r->type = r->resource_type = kind_type(r->schema, r->kind);
	r->out = state_choose_media(r->custom == NULL ? r->kind : NULL, c->query.encoding);
	c->query.start(c);
}

/* The kind has no schema, so its objects are returned as they were stored. */
static struct err *use_past_definition(struct api_request *r, const struct store_kv *kv)
{
	const struct value *stored;
	struct value definition;
	scoped_arena a = { 0 };

	TRY(custom_definition_read(&a, store_kv_value(kv), &definition, NULL));
	stored = value_path(&definition, "status.storedVersions");
	if (value_is(value_path(&definition, "spec.conversion.strategy"), "Webhook") &&
	    (value_count(stored) != 1 || !value_is(value_at(stored, 0), r->at.version)))
		return err_new(
			ERR_PRECONDITION,
			"these objects need a conversion webhook, but their definition no longer "
			"serves this version; the history shows them as they were stored");
	value_remove(value_get(&definition, "spec"), "conversion");
	TRY(custom_new(&definition, r->at.version, kv->mod_revision, CUSTOM_HEAD, &r->custom));
	api_keep_custom(r, r->custom);
	r->schema = &r->custom->schema;
	r->kind = r->schema->kinds;
	return NULL;
}

static void on_past_definition(struct api_request *r, struct err *e,
			       const struct store_range_result *result)
{
	struct state_call *c = container_of(r, struct state_call, r);

	if (e == NULL && result->kv_count > 0)
		e = use_past_definition(r, result->kvs[0]);
	if (e != NULL)
		state_call_fail(c, e);
	else
		start_with_kind(c);
}

/* A deleted kind needs a version from the client, since authorizers must have seen the version. */
static void start_method(struct state_call *c)
{
	struct api_request *r = &c->r;
	struct past_objects definition = { .at = c->query.at, .done = on_past_definition };

	if (api_find_request_kind(r) || c->query.at == NULL || r->at.version[0] == '\0' ||
	    !api_may_be_custom(&r->at)) {
		start_with_kind(c);
		return;
	}
	definition.key = arena_printf(r->a, KEYS_CRDS "%s.%s", r->at.resource, r->at.group);
	past_read_objects(r, &definition);
}

struct compilation {
	struct request_task job;
	struct state_call *c;
	struct custom *custom;
};

static void compile_kind(struct request_task *job)
{
	struct compilation *p = container_of(job, struct compilation, job);
	const struct api_request *r = &p->c->r;

	p->custom = custom_kinds_find(r->server->kinds, api_store(r->server), r->at.group,
				      r->at.version, r->at.resource);
}

static void on_compiled(struct request_task *job)
{
	struct compilation *p = container_of(job, struct compilation, job);

	api_keep_custom(&p->c->r, p->custom);
	if (p->c->call != NULL)
		start_method(p->c);
	request_unref(&p->c->r);
}

/* "" if there is no such definition. */
static const char *find_custom_version(struct api_server *s, struct arena *a,
				       const struct attributes *at)
{
	const char *key = arena_printf(a, KEYS_CRDS "%s.%s", at->resource, at->group);
	struct store_kv *kv = store_get_now(api_store(s), BYTES_STR(key), NULL);
	struct value definition = value_null();
	scoped_arena scratch = { 0 };

	if (kv != NULL)
		err_free(custom_definition_read(&scratch, store_kv_value(kv), &definition, NULL));
	store_kv_unref(kv);
	return kind_preferred_version(a, &definition);
}

const char *state_authorized_version(struct api_server *s, struct arena *a,
				     const struct attributes *at)
{
	const char *version = state_preferred_version(at->group, at->resource);

	/* Only webhooks look at the version, and a definition can be large. */
	if (version[0] != '\0' || !login_has(login_of(s), LOGIN_AUTHORIZATION))
		return version;
	return find_custom_version(s, a, at);
}

static void find_custom(struct state_call *c)
{
	struct api_request *r = &c->r;
	struct compilation *p;

	if (r->at.version[0] == '\0')
		r->at.version = find_custom_version(r->server, r->a, &r->at);
	if (!custom_kinds_is_slow(r->server->kinds, api_store(r->server), r->at.group,
				  r->at.version, r->at.resource)) {
		start_method(c);
		return;
	}
	p = ARENA_NEW(r->a, struct compilation);
	p->c = c;
	request_ref(r);
	request_task_submit(r, &p->job, compile_kind, on_compiled);
}

void state_find_resource(struct state_call *c)
{
	if (api_may_be_custom(&c->r.at))
		state_call_wait(c, c->query.resource_version, find_custom);
	else
		start_method(c);
}
