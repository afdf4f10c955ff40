/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: GET of an object. resourceVersion: unset = consistent read, "0" = from memory, N = not
 * older than N (API concepts, "Resource versions").
 */
#include "api/machinery/custom/custom.h"
#include "api/server/flow.h"
#include "api/server/request_wait.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/conversion.h"

struct get {
	struct api_request *r;
	struct request_barrier barrier;
	struct backlog_item step;
	struct store_kv *kv;
	struct conversion conversion;
};

static void on_converted(struct conversion *c, struct err *e)
{
	struct get *g = container_of(c, struct get, conversion);

	if (e != NULL)
		respond_error(c->r, e);
	else
		respond_stored(c->r, 200, g->kv);
	store_kv_unref(g->kv);
}

static void convert_object(struct api_request *r, struct store_kv *kv)
{
	struct get *g = ARENA_NEW(r->a, struct get);

	g->kv = kv;
	g->conversion = (struct conversion){ .r = r,
					     .api_version = r->custom->api_version,
					     .kvs = &g->kv,
					     .count = 1,
					     .done = on_converted };
	conversion_begin(&g->conversion);
}

static void respond_current(struct api_request *r)
{
	struct store_kv *kv =
		store_get_now(api_store(r->server), BYTES_STR(request_key(r, r->at.name)), NULL);

	if (kv == NULL) {
		respond_error(r, status_not_found(r->at.group, r->at.resource, r->at.name));
	} else if (conversion_is_due(r, kv)) {
		convert_object(r, kv);
	} else {
		respond_stored(r, 200, kv);
		store_kv_unref(kv);
	}
}

static void finish_get(struct backlog_item *step)
{
	struct api_request *r = container_of(step, struct get, step)->r;

	if (r->x != NULL)
		respond_current(r);
	request_unref(r);
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct get *g = container_of(b, struct get, barrier);
	struct api_request *r = g->r;

	if (e == NULL) {
		flow_run(r, &g->step, finish_get);
		return;
	}
	respond_error(r, api_read_error(r, e));
	request_unref(r);
}

struct err *api_look_up(struct api_request *r, const char *resource, const char *ns,
			const char *name, struct value *ret)
{
	scoped_buf key = { 0 };
	struct store_kv *kv;
	struct bytes stored;
	struct type type;

	kind_storage_key(&schema_builtin, schema_resource("", "v1", resource), ns, name, &key);
	kv = store_get_now(api_store(r->server), buf_bytes(&key), NULL);
	if (kv == NULL)
		return status_not_found("", resource, name);
	/* The tree borrows its strings from the stored bytes. */
	stored = BYTES(arena_dup(r->a, store_kv_value(kv).data, kv->value_len), kv->value_len);
	store_kv_unref(kv);
	return codec_storage_read(r->a, stored, &type, ret);
}

struct err *api_check_local_read(struct api_request *r)
{
	const char *version = r->options.resource_version;

	if (version == NULL || version[0] == '\0' || !store_is_unreliable(api_store(r->server)))
		return NULL;
	return status_new(ERR_UNAVAILABLE, 0, NULL, 1,
			  "this master does not have a reliable state of the cluster");
}

struct err *api_read_error(struct api_request *r, const struct err *e)
{
	if (e->code == ERR_FUTURE_REVISION)
		return status_add_cause(
			status_new(ERR_TIMEOUT, 504, "Timeout", 1,
				   "Timeout: Too large resource version: %s, current: %lld",
				   r->options.resource_version,
				   (long long)store_revision(api_store(r->server))),
			"ResourceVersionTooLarge", "Too large resource version", "");
	return status_new(e->code, 0, NULL, 1, "%s", e->message);
}

const char *api_parse_revision(struct arena *a, const char *text, int64_t *ret)
{
	size_t digits = strspn(text, "0123456789");
	bool large = false;

	*ret = 0;
	for (size_t i = 0; i < digits; i++) {
		large = large || *ret > (INT64_MAX - 9) / 10;
		*ret = large ? INT64_MAX : *ret * 10 + (text[i] - '0');
	}
	if (text[digits] == '\0' && !large)
		return NULL;
	return arena_printf(a, "strconv.ParseUint: parsing %s: %s", go_quoted(a, BYTES_STR(text)),
			    text[digits] != '\0' ? "invalid syntax" : "value out of range");
}

static const char *revision_message(struct arena *a, const char *text, const char *why)
{
	return arena_printf(a, "resourceVersion: Invalid value: %s: %s",
			    go_quoted(a, BYTES_STR(text)), why);
}

struct err *api_list_revision(struct arena *a, const char *text, int64_t *ret)
{
	const char *why = api_parse_revision(a, text, ret);

	return why == NULL ? NULL
			   : err_new(ERR_BAD_REQUEST, "invalid resource version: %s",
				     revision_message(a, text, why));
}

void verb_get(struct api_request *r)
{
	struct get *g;
	const char *text = r->options.resource_version, *why;
	int64_t revision = 0;

	why = api_parse_revision(r->a, text, &revision);
	if (why != NULL) {
		respond_error(r, status_new(ERR_INTERNAL, 500, "", 0, "%s",
					    revision_message(r->a, text, why)));
		return;
	}
	if (strcmp(text, "0") == 0 ||
	    (revision > 0 && revision <= store_revision(api_store(r->server)))) {
		respond_current(r);
		return;
	}
	g = ARENA_NEW(r->a, struct get);
	g->r = request_ref(r);
	request_await_revision(r, &g->barrier, revision, on_barrier);
}
