/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: conversions for steps that cannot wait. Admission converts objects to the version of a
 * webhook, and its patch back. If a conversion is not known yet, the step fails with a special
 * error; its caller requests the conversion and repeats the step.
 */
#include "api/machinery/custom/custom.h"
#include "api/server/webhook/conversion.h"

/* Bounds a write whose object is another one each time it is prepared. */
#define CONVERSIONS_MAX 256

struct known_version {
	struct known_version *next;
	struct bytes key;      /* `from` without generated metadata. */
	struct bytes from, to; /* JSON. to.data is NULL until the result is known. */
	const char *api_version;
	struct store_kv *kv;
	struct conversion conversion;
	const char *wrong; /* Why the conversion failed; NULL: it did not, or has not been tried. */
	bool is_served;    /* If not, the webhook may have dropped the version. */
	void (*done)(void *data, struct err *e);
	void *data;
};

static struct err first = ERR_STATIC(ERR_UNAVAILABLE, "the object is to be converted first");

bool conversion_is_first(const struct err *e)
{
	return e == &first;
}

static bool is_dropped(const struct known_version *known)
{
	return !known->is_served && known->conversion.is_refused;
}

static struct bytes write_json(struct api_request *r, struct type t, const struct value *object)
{
	struct value copy = value_copy(r->a, object);
	scoped_buf text = { 0 };

	/* The mark keeps a field that an apply has pruned from getting its default yet. */
	buf_add_byte(&text, CUSTOM_CONVERTED);
	codec_json_write(t, &copy, NULL, &text);
	return BYTES(arena_dup(r->a, text.data, text.len), text.len);
}

/* A write generates these anew whenever it is prepared, and a conversion cannot change them. */
static void take_generated(struct arena *a, struct value *object, const struct value *from)
{
	static const char *const generated[] = { "uid", "creationTimestamp", "managedFields" };
	struct value *meta = value_need_object(a, object, "metadata");

	for (size_t i = 0; i < ARRAY_SIZE(generated); i++)
		value_take(a, meta, value_get(from, "metadata"), generated[i]);
	if (!value_empty(value_get(meta, "generateName")))
		value_take(a, meta, value_get(from, "metadata"), "name");
}

static struct bytes write_key(struct api_request *r, struct type t, const struct value *object)
{
	struct value copy = value_copy(r->a, object);

	take_generated(r->a, &copy, NULL);
	return write_json(r, t, &copy);
}

struct err *conversion_find(struct api_request *r, struct type from, struct type to,
			    struct value *object)
{
	const struct value original = *object;
	struct bytes key = write_key(r, from, object);
	struct known_version *known = r->versions;
	char version[API_VERSION_MAX];
	size_t others = 0;

	type_api_version(to, version);
	for (; known != NULL; known = known->next, others++) {
		if ((known->to.data != NULL || known->wrong != NULL) && bytes_eq(known->key, key) &&
		    strcmp(known->api_version, version) == 0)
			break;
	}
	if (known != NULL && known->wrong != NULL)
		return err_new(is_dropped(known) ? ERR_NOT_FOUND : ERR_INTERNAL, "%s",
			       known->wrong);
	if (known != NULL) {
		TRY(custom_read_stored(r->a, to.schema->custom, known->to, object));
		take_generated(r->a, object, &original);
		return NULL;
	}
	if (others >= CONVERSIONS_MAX)
		return err_new(ERR_INTERNAL, "the request needs more than %d conversions",
			       CONVERSIONS_MAX);
	known = ARENA_NEW(r->a, struct known_version);
	known->next = r->versions;
	known->key = key;
	known->from = write_json(r, from, object);
	known->api_version = arena_strdup(r->a, version);
	known->is_served = to.schema->custom->is_served;
	r->versions = known;
	return &first;
}

static void on_converted(struct conversion *c, struct err *e)
{
	struct known_version *known = container_of(c, struct known_version, conversion);
	struct bytes value = store_kv_value(known->kv);

	if (e == NULL)
		known->to = BYTES(arena_dup(c->r->a, value.data, value.len), value.len);
	else
		known->wrong = arena_strdup(c->r->a, e->message);
	store_kv_unref(known->kv);
	if (is_dropped(known)) {
		err_free(e);
		e = NULL;
	}
	known->done(known->data, e);
}

void conversion_of_first(struct api_request *r, void (*done)(void *data, struct err *e), void *data)
{
	struct known_version *known = r->versions; /* The conversion at which the step stopped. */

	known->done = done;
	known->data = data;
	known->kv = store_kv_new(BYTES(NULL, 0), known->from);
	known->conversion = (struct conversion){ .r = r,
						 .api_version = known->api_version,
						 .kvs = &known->kv,
						 .count = 1,
						 .done = on_converted };
	conversion_begin(&known->conversion);
}
