/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: calls of conversion webhooks.
 *
 *   begin -> [queue] -> next batch of objects in other versions -> call -> response replaces them
 *               ^                                                                    |
 *               '--------------------------------------------------------------------'
 *
 * There is a struct converter for each definition whose webhook is in use. If a call fails, all
 * queued conversions fail with it, since each would wait for the same error.
 *
 * As in Kubernetes, objects get the defaults of the version in which they are stored, and none of
 * the new one.
 */
#include "api/server/webhook/conversion.h"

#include "api/machinery/custom/custom.h"
#include "api/server/flow.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/verbs.h"
#include "base/limits.h"
#include "base/rand.h"
#include "net/tls/tls.h"

#define TIMEOUT_MS  30000
#define OBJECTS_MAX 200
#define BYTES_MAX   (1024 * 1024)

struct converter {
	struct list link; /* In the list of the server. */
	unsigned refs;    /* Number of conversions. */
	struct custom *custom;
	struct webhook webhook; /* Borrows from the definition. */
	struct fair_queue waiting;
};

/* ---- converters ---- */

static const char *crd_name(const struct custom *c)
{
	return schema_string(&c->schema, c->schema.kinds[0].prefix); /* "example.com/cups" */
}

static struct converter *converter_ref(struct api_request *r)
{
	struct list *all = &r->server->converters;
	struct custom *custom = r->custom;
	struct converter *c;

	LIST_FOR(l, all) {
		c = container_of(l, struct converter, link);
		if (c->custom->revision == custom->revision &&
		    strcmp(crd_name(c->custom), crd_name(custom)) == 0) {
			c->refs++;
			return c;
		}
	}
	c = NEW(struct converter);
	c->refs = 1;
	c->custom = custom_ref(custom);
	c->webhook = (struct webhook){ .name = crd_name(custom),
				       .spec = &c->custom->webhook,
				       .timeout_ms = TIMEOUT_MS };
	fair_queue_init(&c->waiting);
	list_push_back(all, &c->link);
	return c;
}

static void converter_unref(struct converter *c)
{
	if (c == NULL || --c->refs > 0)
		return;
	list_remove(&c->link);
	tls_unref(c->webhook.tls);
	custom_unref(c->custom);
	free(c);
}

/* ---- objects ---- */

/* Objects written by this server start with apiVersion. */
static bool begins_with_version(struct bytes json, const char *api_version)
{
	struct bytes key = BYTES_STR("{\"apiVersion\":\""), version = BYTES_STR(api_version);

	if (json.len > 0 && json.data[0] == CUSTOM_CONVERTED)
		json = BYTES(json.data + 1, json.len - 1);
	return json.len > key.len + version.len && bytes_has_prefix(json, key) &&
	       memcmp(json.data + key.len, version.data, version.len) == 0 &&
	       json.data[key.len + version.len] == '"';
}

static bool has_version(const struct store_kv *kv, const char *api_version)
{
	scoped_arena a = { 0 };

	if (begins_with_version(store_kv_value(kv), api_version))
		return true;
	return strcmp(conversion_version_of(&a, store_kv_value(kv)), api_version) == 0;
}

bool conversion_is_outdated(const struct api_request *r, const struct store_kv *kv)
{
	return r->custom != NULL && kv->value_len > 0 &&
	       !has_version(kv,
			    arena_printf(r->a, "%s/%s", r->at.group, r->custom->storage_version));
}

bool conversion_is_due(const struct api_request *r, const struct store_kv *kv)
{
	return r->custom != NULL && r->custom->webhook.type != VALUE_NULL && kv->value_len > 0 &&
	       !has_version(kv, r->custom->api_version);
}

/* Returns the kind in that version with a reference for the caller; NULL: it is not served. */
static struct custom *find_version(const struct api_request *r, const char *api_version)
{
	const char *slash = strchr(api_version, '/');
	const struct schema *schema;
	struct custom *custom = NULL;

	if (strcmp(api_version, r->custom->api_version) == 0)
		return custom_ref(r->custom);
	if (slash != NULL)
		api_find_kind(r->server, r->at.group, slash + 1, r->at.resource, &schema, &custom);
	return custom;
}

/* Appends the object in the form of its version, and records its kind and metadata. */
static struct err *add_original(struct conversion *c, const struct store_kv *kv, struct buf *out)
{
	static const char *const copied[] = { "kind", "metadata" };
	struct arena *a = &c->arena;
	const char *api_version = conversion_version_of(a, store_kv_value(kv));
	struct custom *custom = find_version(c->r, api_version);
	const struct custom *kind = custom != NULL ? custom : &custom_any;
	struct value v, *original = &c->originals[c->batch_count];
	struct err *e = custom_read_stored(a, kind, store_kv_value(kv), &v);

	if (e == NULL) {
		*original = value_object();
		value_set_str(a, original, "apiVersion", api_version);
		for (size_t i = 0; i < ARRAY_SIZE(copied); i++) {
			if (value_get(&v, copied[i]) != NULL)
				value_set(a, original, copied[i],
					  value_copy_deep(a, value_get(&v, copied[i])));
		}
		buf_add_str(out, c->batch_count == 0 ? "" : ",");
		custom_write(kind, &v, &(struct codec_json_options){ .api_version = api_version },
			     out);
		c->places[c->batch_count++] = c->at;
	}
	custom_unref(custom);
	return e;
}

/* Collects the next batch. */
static struct err *collect_objects(struct conversion *c, struct buf *out)
{
	arena_reset(&c->arena);
	c->originals = arena_alloc(&c->arena, OBJECTS_MAX * sizeof(*c->originals));
	c->places = arena_alloc(&c->arena, OBJECTS_MAX * sizeof(*c->places));
	c->batch_count = 0;
	for (; c->at < c->count && c->batch_count < OBJECTS_MAX && out->len < BYTES_MAX; c->at++) {
		const struct store_kv *kv = c->kvs[c->at];

		if (kv != NULL && kv->value_len > 0 && !has_version(kv, c->api_version))
			TRY(add_original(c, kv, out));
	}
	return NULL;
}

static struct store_kv *with_value(const struct store_kv *kv, struct bytes value)
{
	struct store_kv *other = store_kv_new(store_kv_key(kv), value);

	other->create_revision = kv->create_revision;
	other->mod_revision = kv->mod_revision;
	other->version = kv->version;
	return other;
}

static struct err *replace_objects(struct conversion *c, struct value *converted)
{
	const struct codec_json_options options = { .api_version = c->api_version };
	struct custom *custom = find_version(c->r, c->api_version);
	const struct custom *kind = custom != NULL ? custom : &custom_any;
	struct err *e = NULL;

	for (size_t i = 0; i < c->batch_count && e == NULL; i++) {
		struct store_kv **place = &c->kvs[c->places[i]], *old = *place;
		scoped_buf text = { 0 };

		e = custom_normalize(&c->arena, kind, &converted[i], NULL);
		if (e != NULL)
			break;
		buf_add_byte(&text, CUSTOM_CONVERTED);
		custom_write(kind, &converted[i], &options, &text);
		*place = with_value(old, buf_bytes(&text));
		store_kv_unref(old);
	}
	custom_unref(custom);
	return e;
}

/* ---- completion ---- */

static void finish_conversion(struct conversion *c, struct err *e)
{
	struct api_request *r = c->r;

	converter_unref(c->converter);
	arena_deinit(&c->arena);
	flow_give_back(&c->waiting);
	c->done(c, e);
	request_unref(r);
}

static struct conversion_review review_of(const struct conversion *c)
{
	const char *review = webhook_review_version(&c->converter->webhook);

	return (struct conversion_review){ .review = review,
					   .uid = c->uid,
					   .api_version = c->api_version,
					   .originals = c->originals,
					   .count = c->batch_count };
}

/* The call failed. Takes ownership of why. */
static void fail_conversion(struct conversion *c, struct err *why)
{
	const struct conversion_review q = review_of(c);

	finish_conversion(c, c->batch_count == 0 ? why : conversion_failed(&c->arena, &q, why));
}

static void queue_conversion(struct conversion *c)
{
	scoped_arena a = { 0 };

	c->place = (struct fair_item){ 0 };
	fair_queue_push(&c->converter->waiting, flow_queue_name(&a, c->r), &c->place);
}

static struct conversion *dequeue_conversion(struct converter *converter)
{
	if (fair_queue_first(&converter->waiting) == NULL)
		return NULL;
	return container_of(fair_queue_pop(&converter->waiting), struct conversion, place);
}

static void fail_all(struct conversion *c, struct err *why)
{
	struct conversion *other;

	while ((other = dequeue_conversion(c->converter)) != NULL) {
		scoped_buf skipped = { 0 };

		/* The message contains the kind of the first object. */
		err_free(collect_objects(other, &skipped));
		fail_conversion(other, err_copy(why));
	}
	fail_conversion(c, why);
}

/* ---- calls ---- */

static struct err *call_webhook(struct conversion *c, struct bytes objects);

static void convert_batch(struct conversion *c)
{
	scoped_buf objects = { 0 };
	struct err *e = c->r->x == NULL ? err_new(ERR_CANCELED, "the client disconnected") : NULL;

	if (e == NULL)
		e = collect_objects(c, &objects);
	if (e != NULL || c->batch_count == 0) {
		finish_conversion(c, e);
		return;
	}
	e = call_webhook(c, buf_bytes(&objects));
	if (e != NULL)
		fail_all(c, e);
}

static void start_waiting(struct converter *converter)
{
	struct conversion *c;

	converter->refs++;
	while (converter->webhook.calls < LIMIT_CONVERSION_CALLS &&
	       (c = dequeue_conversion(converter)) != NULL)
		convert_batch(c);
	converter_unref(converter);
}

static struct err *read_answer(struct conversion *c, struct bytes body)
{
	const struct conversion_review q = review_of(c);
	struct value *converted = arena_alloc(&c->arena, c->batch_count * sizeof(*converted));

	TRY(conversion_review_read(&c->arena, &q, body, converted));
	return replace_objects(c, converted);
}

static void on_response(void *data, int status, struct bytes body, struct err *e)
{
	struct conversion *c = data;
	struct converter *converter = c->converter;

	converter->refs++;
	if (e == NULL && (status < 200 || status > 299))
		e = webhook_status_error(&c->arena, status, body);
	if (e != NULL) {
		fail_all(c, e);
	} else {
		e = read_answer(c, body);
		c->is_refused = e != NULL;
		if (e != NULL)
			finish_conversion(c, e);
		else
			queue_conversion(c);
	}
	start_waiting(converter);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): this function holds a reference. */
	converter_unref(converter);
}

static struct err *call_webhook(struct conversion *c, struct bytes objects)
{
	struct webhook *w = &c->converter->webhook;
	uint64_t now = loop_now_ms(c->r->loop);
	struct buf request = { 0 };
	struct conversion_review q;
	struct err *e;

	if (now >= c->until_ms)
		return err_new(ERR_TIMEOUT, "context deadline exceeded");
	TRY(webhook_open(w));
	rand_uuid(c->uid);
	q = review_of(c);
	conversion_review_write(&q, objects, &request);
	e = webhook_call(c->r, w, min(w->timeout_ms, c->until_ms - now), &request, on_response, c);
	buf_deinit(&request);
	return e;
}

/* ---- start ---- */

static void on_start(struct request_later *later)
{
	struct conversion *c = container_of(later, struct conversion, later);

	if (!flow_take(c->r, "webhooks", LIMIT_WEBHOOK_REQUESTS, &c->waiting)) {
		finish_conversion(c, flow_error("Too many requests wait for webhooks"));
		return;
	}
	c->converter = converter_ref(c->r);
	if (webhook_review_version(&c->converter->webhook) == NULL) {
		finish_conversion(c,
				  err_new(ERR_INTERNAL, "no supported conversion review versions"));
		return;
	}
	queue_conversion(c);
	start_waiting(c->converter);
}

void conversion_begin(struct conversion *c)
{
	struct api_request *r = request_ref(c->r);

	/* As for admission webhooks, a waiting request does not count towards the limits of
	 * flow.c. */
	flow_leave(r);
	c->waiting = (struct flow_hold){ 0 };
	c->converter = NULL;
	c->at = c->batch_count = 0;
	c->until_ms = loop_now_ms(r->loop) + (uint64_t)LIMIT_WEBHOOKS_MS;
	arena_init(&c->arena, 0);
	c->later = (struct request_later){ 0 };
	request_later(r, &c->later, on_start);
}
