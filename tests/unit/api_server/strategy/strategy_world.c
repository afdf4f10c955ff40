/* SPDX-License-Identifier: Apache-2.0 */
/* A fake server state for steps that look up objects. Revisions count from 1 in the order of
 * world_put. */
#include "tests/unit/api_server/strategy/strategy_world.h"

#include <stdio.h>

#include "api/machinery/codec/yaml.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission.h"
#include "api/server/audit/record.h"
#include "base/rand.h"
#include "tests/lib/test.h"

static struct {
	const char *key, *gvk, *yaml;
} world[64];
static size_t world_count;

void world_put(const char *key, const char *gvk, const char *yaml)
{
	CHECK(world_count < ARRAY_SIZE(world));
	world[world_count].key = key;
	world[world_count].gvk = gvk;
	world[world_count++].yaml = yaml;
}

void world_clear(void)
{
	world_count = 0;
}

static struct value world_object(struct arena *a, size_t i)
{
	const char *space = strchr(world[i].gvk, ' ');
	struct type t = schema_type_gvk(BYTES(world[i].gvk, (size_t)(space - world[i].gvk)),
					BYTES_STR(space + 1));
	struct bytes json;
	struct value v;

	CHECK_OK(yaml_to_json(a, BYTES_STR(world[i].yaml), &json));
	CHECK_OK(codec_json_read(a, t, json, NULL, &v));
	return v;
}

/* ---- server state ---- */

bool api_key_exists(struct api_request *r, const char *key)
{
	for (size_t i = 0; i < world_count; i++) {
		if (strcmp(key + strlen("/registry/"), world[i].key) == 0)
			return true;
	}
	return false;
}

int64_t loop_wall_ms(const struct loop *loop)
{
	(void)loop;
	return INT64_C(1767225600000);
}

struct rng *loop_rng(struct loop *loop)
{
	static struct rng rng;
	static bool begun;

	if (!begun)
		rng_seed(&rng, test_seed());
	begun = true;
	return &rng;
}

void request_warn(struct api_request *r, const char *fmt, ...)
{
	const char **list = arena_alloc(r->a, (r->warning_count + 1) * sizeof(*list));
	struct err *text;
	va_list args;

	va_start(args, fmt);
	text = err_newv(ERR_INVALID, fmt, args);
	va_end(args);
	for (size_t i = 0; i < r->warning_count; i++)
		list[i] = r->warnings[i];
	list[r->warning_count++] = arena_strdup(r->a, text->message);
	r->warnings = list;
	err_free(text);
}

enum audit_level audit_request_level(const struct api_request *r)
{
	return AUDIT_NONE;
}

void audit_annotate(struct api_request *r, const char *key, const char *value)
{
}

bool admission_is(const struct admission *ad, enum operation operation, const char *group,
		  const char *resource)
{
	const struct attributes *at = &ad->r->at;

	return ad->operation == operation && at->subresource[0] == '\0' &&
	       strcmp(at->group, group) == 0 && strcmp(at->resource, resource) == 0;
}

/* The keys of the test's objects omit the root. */
static const char *below_root(const char *key)
{
	CHECK(bytes_has_prefix(BYTES_STR(key), BYTES_STR(KEYS_ROOT)));
	return key + strlen(KEYS_ROOT);
}

struct err *admission_lookup(struct admission *ad, struct value *ret, const char *key_fmt, ...)
{
	struct err *key;
	bool found = false;
	va_list args;

	va_start(args, key_fmt);
	key = err_newv(ERR_INVALID, key_fmt, args);
	va_end(args);
	for (size_t i = 0; i < world_count && !found; i++) {
		found = strcmp(world[i].key, below_root(key->message)) == 0;
		if (found)
			*ret = world_object(ad->r->a, i);
	}
	if (!found)
		*ret = value_null();
	err_free(key);
	return NULL;
}

struct err *admission_lookup_metadata(struct admission *ad, struct value *ret, const char *key_fmt,
				      ...)
{
	struct value object;
	char key[256];
	va_list args;

	va_start(args, key_fmt);
	vsnprintf(key, sizeof(key), key_fmt, args);
	va_end(args);
	TRY(admission_lookup(ad, &object, "%s", key));
	*ret = object.type == VALUE_NULL ? object
					 : *value_need_object(ad->r->a, &object, "metadata");
	return NULL;
}

struct err *admission_each(struct admission *ad, const char *prefix,
			   bool (*visit)(void *data, const char *key, int64_t revision,
					 struct value *object),
			   void *data)
{
	prefix = below_root(prefix);
	for (size_t i = 0; i < world_count; i++) {
		struct value object;

		if (strncmp(world[i].key, prefix, strlen(prefix)) != 0)
			continue;
		object = world_object(ad->r->a, i);
		if (!visit(data, arena_printf(ad->r->a, "/registry/%s", world[i].key),
			   (int64_t)i + 1, &object))
			break;
	}
	return NULL;
}

struct err *admission_forbid(struct admission *ad, const char *why_fmt, ...)
{
	struct err *why, *e;
	va_list args;

	va_start(args, why_fmt);
	why = err_newv(ERR_FORBIDDEN, why_fmt, args);
	va_end(args);
	e = status_forbidden(ad->r->at.group, ad->r->at.resource,
			     value_cstr(ad->r->a, value_path(&ad->r->object, "metadata.name")),
			     "%s", why->message);
	err_free(why);
	return e;
}

/* ---- results ---- */

const char *world_warnings(struct arena *a, const struct api_request *r)
{
	const char *text = "";

	for (size_t i = 0; i < r->warning_count; i++)
		text = arena_printf(a, "%s%s%s", text, i > 0 ? " | " : "", r->warnings[i]);
	return text;
}

static const char *short_key(struct arena *a, ProtobufCBinaryData key)
{
	return arena_strndup(a, (const char *)key.data, key.len) + strlen("/registry/");
}

const char *world_commit(struct arena *a, const struct api_request *r)
{
	const Tripod__Log__Txn *txn = &r->commit.txn;
	const char *text = "";

	for (size_t i = 0; i < txn->n_compare; i++) {
		const Tripod__Log__Compare *c = txn->compare[i];
		bool absent = c->target == TRIPOD__LOG__COMPARE__TARGET__CREATE;

		text = absent ? arena_printf(a, "%s%sabsent %s", text, text[0] != '\0' ? " | " : "",
					     short_key(a, c->key))
			      : arena_printf(a, "%s%smod %s %lld", text,
					     text[0] != '\0' ? " | " : "", short_key(a, c->key),
					     (long long)c->number);
	}
	for (size_t i = 0; i < txn->n_success; i++) {
		const Tripod__Log__Op *op = txn->success[i];
		bool put = op->op_case == TRIPOD__LOG__OP__OP_PUT;

		text = arena_printf(a, "%s%s%s %s", text, text[0] != '\0' ? " | " : "",
				    put ? "put" : "delete",
				    short_key(a, put ? op->put->key : op->delete_range->key));
	}
	return text;
}

bool certificate_signer_allows(struct api_request *r, const char *verb, const char *signer)
{
	return false;
}
