/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: POST to a collection.
 */
#include "api/machinery/generated_name.h"
#include "api/machinery/metadata.h"
#include "api/server/options.h"
#include "api/server/verbs/verbs.h"

static bool is_name_taken(void *data, const char *name)
{
	return api_key_exists(data, request_key(data, name));
}

/* Compares name and namespace with the URL and fills them in (rest.BeforeCreate,
 * EnsureObjectNamespaceMatchesRequestNamespace). */
static struct err *set_name(struct api_request *r)
{
	struct value *meta = value_need_object(r->a, &r->object, "metadata");
	const char *ns = value_get_cstr(r->a, meta, "namespace");

	if ((r->kind->flags & KIND_NAMESPACED) == 0) {
		value_remove(meta, "namespace");
	} else if (ns[0] == '\0') {
		value_set_str(r->a, meta, "namespace", r->at.ns);
	} else if (strcmp(ns, r->at.ns) != 0) {
		return err_new(ERR_BAD_REQUEST, "the namespace of the provided object does not "
						"match the namespace sent on the request");
	}
	if (value_empty(value_get(meta, "name")) && !value_empty(value_get(meta, "generateName")))
		value_set(r->a, meta, "name",
			  value_str(generated_name_find(r->a,
							value_get_cstr(r->a, meta, "generateName"),
							loop_rng(r->loop), is_name_taken, r)));
	return NULL;
}

/* An object that was read from a cluster still contains its resourceVersion. */
static bool has_revision(struct api_request *r)
{
	const char *text = metadata_resource_version(r->a, &r->object);
	int64_t revision = 0;

	return api_parse_revision(r->a, text, &revision) == NULL && revision != 0;
}

/* Before managedFields are written, so that the creator of a copy does not own these fields. */
static void drop_deletion(struct value *meta)
{
	value_remove(meta, "deletionTimestamp");
	value_remove(meta, "deletionGracePeriodSeconds");
}

static bool is_deleting(struct api_request *r, const char *key)
{
	struct store_kv *kv = store_get_now(api_store(r->server), BYTES_STR(key), NULL);
	struct value v;
	struct err *e;
	bool deleting = false;

	if (kv == NULL)
		return false;
	e = decode_stored(r, store_kv_value(kv), &v);
	deleting = e == NULL && metadata_is_deleting(&v);
	err_free(e);
	store_kv_unref(kv);
	return deleting;
}

static struct err *name_taken_error(struct api_request *r, const char *name, const char *key)
{
	bool generated = !value_empty(value_path(&r->object, "metadata.generateName"));
	struct err *e = generated ? status_name_not_generated(r->at.group, r->at.resource, name)
				  : status_already_exists(r->at.group, r->at.resource, name);

	return is_deleting(r, key) ? err_wrap(e, "object is being deleted") : e;
}

static struct err *prepare_create(struct api_request *r, bool *ret_done)
{
	bool was_stored;
	const char *name, *key;

	TRY(api_decode_body(r, r->type, &r->object));
	TRY(set_name(r));
	was_stored = has_revision(r);
	drop_deletion(value_get(&r->object, "metadata"));
	TRY(object_create(r));
	if (was_stored && !r->options.dry_run)
		return status_new(ERR_INTERNAL, 500, "", 0,
				  "resourceVersion should not be set on objects to be created");
	name = metadata_name(r->a, &r->object);
	key = request_key(r, name);
	if (api_key_exists(r, key))
		return name_taken_error(r, name, key);
	commit_expect_absent(r->a, &r->commit, key);
	commit_put(r->a, &r->commit, key, encode_for_store(r, &r->object));
	r->at.name = name;
	return NULL;
}

static void respond_created(struct api_request *r, int64_t revision)
{
	respond_object(r, 201, r->type, &r->object, (uint64_t)(r->options.dry_run ? 0 : revision));
}

void verb_create(struct api_request *r)
{
	static const struct write write = { .prepare = prepare_create,
					    .respond = respond_created,
					    .retry_conflict = true };

	/* The name is unknown before the body is decoded, so no stored object is read: no object
	 * has this key. */
	write_begin(r, &write, request_prefix(r));
}
