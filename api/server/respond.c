/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: encodes objects and errors and sends the response of an exchange.
 *
 * GET transcodes the stored protobuf to JSON text by tables, without a tree. A tree is only built
 * for another version, a table, or metadata only.
 */
#include "api/server/respond.h"

#include "api/server/auth/authz_node.h"

#include <stdio.h>

#include "api/machinery/convert.h"
#include "api/machinery/custom/custom_copy.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/table/table.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/flow.h"
#include "api/server/gzip.h"
#include "api/server/strategy/semantic.h"
#include "api/server/negotiate.h"
#include "api/server/options.h"
#include "api/server/request_work.h"
#include "api/server/verbs/verbs.h"

#define HEADERS_MAX  48
#define OBJECT_BYTES 4096 /* Enough for most. */
#define LARGE_BYTES  ((size_t)32 * 1024)

static size_t add_warnings(struct api_request *r, struct http_header *headers, size_t n)
{
	for (size_t i = 0; i < r->warning_count && n < HEADERS_MAX; i++)
		headers[n++] =
			(struct http_header){ BYTES_STR("warning"), BYTES_STR(r->warnings[i]) };
	return n;
}

static size_t add_gzip(struct http_header *headers, size_t n)
{
	headers[n++] = (struct http_header){ BYTES_STR("content-encoding"), BYTES_STR("gzip") };
	headers[n++] = (struct http_header){ BYTES_STR("vary"), BYTES_STR("Accept-Encoding") };
	return n;
}

static void send_response(struct api_request *r, int status, const char *content_type,
			  struct bytes body, int retry_after_s)
{
	struct http_header headers[HEADERS_MAX];
	char length[24], retry[16];
	scoped_buf packed = { 0 };
	scoped_buf lines = { 0 };
	size_t n = 0;

	if (r->x == NULL || r->answered)
		return;
	r->answered = true;
	if (r->pretty && strcmp(content_type, "application/json") == 0) {
		json_indent(&(struct json_indent){ 0 }, body, &lines);
		body = buf_bytes(&lines);
	}
	if (body.len > GZIP_BYTES_MIN && gzip_accepted(r)) {
		struct gzip *g = gzip_new();

		gzip_add(g, body, true, &packed);
		gzip_free(g);
		body = buf_bytes(&packed);
		n = add_gzip(headers, n);
	}
	snprintf(length, sizeof(length), "%zu", body.len);
	headers[n++] = (struct http_header){ BYTES_STR("content-type"), BYTES_STR(content_type) };
	headers[n++] = (struct http_header){ BYTES_STR("content-length"), BYTES_STR(length) };
	headers[n++] =
		(struct http_header){ BYTES_STR("cache-control"), BYTES_STR("no-cache, private") };
	if (retry_after_s > 0) {
		snprintf(retry, sizeof(retry), "%d", retry_after_s);
		headers[n++] = (struct http_header){ BYTES_STR("retry-after"), BYTES_STR(retry) };
	}
	/* Like net/http's Error: a browser must not interpret the text as a page. */
	if (status >= 400 && strcmp(content_type, "text/plain; charset=utf-8") == 0)
		headers[n++] = (struct http_header){ BYTES_STR("x-content-type-options"),
						     BYTES_STR("nosniff") };
	n = add_warnings(r, headers, n);
	http_respond(r->x, status, headers, n, false);
	http_write(r->x, body);
	http_end(r->x, NULL, 0);
	(void)request_count_bytes(r, 0);
}

/* A client could ask for large objects and not read them. A write has had its effect and is answered. */
void respond_bytes(struct api_request *r, int status, const char *content_type, struct bytes body)
{
	bool large_read =
		body.len > LARGE_BYTES && r->x != NULL && strcmp(r->x->method, "GET") == 0;

	if (large_read && !request_count_bytes(r, body.len))
		respond_error(r, flow_bytes_error());
	else
		send_response(r, status, content_type, body, 0);
}

void respond_begin(struct api_request *r, const char *content_type, bool gzip)
{
	struct http_header headers[HEADERS_MAX];
	size_t n = 0;

	if (r->x == NULL || r->answered)
		return;
	r->answered = true;
	headers[n++] = (struct http_header){ BYTES_STR("content-type"), BYTES_STR(content_type) };
	headers[n++] =
		(struct http_header){ BYTES_STR("cache-control"), BYTES_STR("no-cache, private") };
	if (gzip)
		n = add_gzip(headers, n);
	n = add_warnings(r, headers, n);
	http_respond(r->x, 200, headers, n, false);
}

/* Is it the response to a write, of a kind that is stored as protobuf? */
static bool was_written(const struct api_request *r, struct type t, uint64_t revision)
{
	return r->kind != NULL && (r->kind->flags & KIND_STORAGE_JSON) == 0 && r->custom == NULL &&
	       (revision != 0 || r->options.dry_run) && type_eq(t, r->type);
}

/* Kinds of meta.k8s.io such as Status and APIGroupList have apiVersion "v1". Only
 * PartialObjectMetadata has its group and the requested version. */
static const char *served_version(const struct api_request *r, struct type t,
				  char text[API_VERSION_MAX])
{
	if (type_eq(t, type_builtin(K8S_META_V1_PARTIAL_OBJECT_METADATA)) ||
	    type_eq(t, type_builtin(K8S_META_V1_PARTIAL_OBJECT_METADATA_LIST)))
		return respond_list_version(r, text);
	return strcmp(type_group(t), "meta.k8s.io") == 0 ? "v1" : type_api_version(t, text);
}

void api_set_revision(struct api_request *r, struct value *object, uint64_t revision)
{
	if (revision != 0)
		value_set(r->a, value_need_object(r->a, object, "metadata"), "resourceVersion",
			  value_str(arena_printf(r->a, "%llu", (unsigned long long)revision)));
}

static bool stored_as_served(struct api_request *r, const struct codec_envelope *envelope)
{
	char api_version[API_VERSION_MAX];

	return bytes_eq_str(envelope->kind, type_name(r->type)) &&
	       bytes_eq_str(envelope->api_version, type_api_version(r->type, api_version));
}

static void write_in_envelope(struct api_request *r, struct bytes message, struct buf *out)
{
	char api_version[API_VERSION_MAX];

	codec_envelope_write(type_api_version(r->type, api_version), type_name(r->type), message,
			     out);
}

/* Reuses the protobuf of r->object from the last operation of the commit. False: that operation
 * does not store the object, or stores another version. */
static bool encode_committed(struct api_request *r, uint64_t revision, struct buf *out)
{
	const Tripod__Log__Txn *txn = &r->commit.txn;
	const Tripod__Log__Op *op = txn->n_success == 0 ? NULL : txn->success[txn->n_success - 1];
	scoped_err struct err *e = NULL;
	scoped_buf message = { 0 };
	struct codec_envelope stored;

	if (revision == 0 || op == NULL || op->op_case != TRIPOD__LOG__OP__OP_PUT ||
	    !bytes_eq_str(BYTES(op->put->key.data, op->put->key.len), request_key(r, r->at.name)))
		return false;
	e = codec_envelope_open(BYTES(op->put->value.data, op->put->value.len), &stored);
	if (e != NULL || !stored_as_served(r, &stored))
		return false;
	e = codec_protobuf_splice(r->type, stored.raw, revision, &message);
	if (e == NULL)
		write_in_envelope(r, buf_bytes(&message), out);
	return e == NULL;
}

/* Encodes a tree as negotiated: JSON or YAML text, or protobuf in its envelope. */
static void encode_tree(struct api_request *r, struct type t, struct value *v, uint64_t revision,
			struct buf *out)
{
	char text[API_VERSION_MAX];
	const char *api_version = served_version(r, t, text);
	const struct codec_json_options options = { .revision = revision,
						    .read_back = was_written(r, t, revision),
						    .api_version = api_version };
	scoped_buf json = { 0 };

	switch (r->out) {
	case MEDIA_PROTOBUF:
		if (v == &r->object && was_written(r, t, revision) &&
		    encode_committed(r, revision, out))
			return;
		api_set_revision(r, v, revision);
		codec_storage_write(t, api_version, v, out);
		return;
	case MEDIA_YAML:
		codec_json_write(t, v, &options, &json);
		yaml_from_json(buf_bytes(&json), out);
		return;
	case MEDIA_JSON:
		codec_json_write(t, v, &options, out);
		buf_add_byte(out, '\n');
		return;
	}
}

void respond_error(struct api_request *r, struct err *e)
{
	struct value status = status_value(r->a, e);
	int http = status_http(e), retry = status_retry_after_s(e);
	scoped_buf body = { 0 };

	r->out = r->refusal;
	encode_tree(r, type_builtin(K8S_META_V1_STATUS), &status, 0, &body);
	send_response(r, http, negotiate_content_type(r, false), buf_bytes(&body), retry);
	err_free(e);
}

struct table_form respond_table_form(const struct api_request *r)
{
	/* A subresource may have its own columns. */
	bool own = !type_eq(r->type, r->resource_type);

	return (struct table_form){ .schema = own ? &schema_builtin : r->schema,
				    .kind = own ? type_kind(r->type) : r->kind,
				    .type = r->type,
				    .version = r->shape_version,
				    .include_object = r->options.include_object,
				    .now_ms = loop_wall_ms(r->loop) };
}

const char *respond_list_version(const struct api_request *r, char text[API_VERSION_MAX])
{
	if (r->shape == SHAPE_AS_IS || r->shape == SHAPE_OUTLINE)
		return type_api_version(r->type, text);
	snprintf(text, API_VERSION_MAX, "meta.k8s.io/%s", r->shape_version);
	return text;
}

/* metav1.PartialObjectMetadata; shares the object's metadata. */
static struct value metadata_only(struct api_request *r, struct value *object)
{
	struct value v = value_object();

	value_set_str(r->a, &v, "kind", "PartialObjectMetadata");
	value_set_str(r->a, &v, "apiVersion",
		      arena_printf(r->a, "meta.k8s.io/%s", r->shape_version));
	value_set(r->a, &v, "metadata", *value_need_object(r->a, object, "metadata"));
	return v;
}

static void write_table(struct api_request *r, uint64_t revision, struct value *objects, size_t n,
			struct buf *out)
{
	const struct table_form form = respond_table_form(r);
	scoped_buf json = { 0 };

	table_write_begin(&form, revision, true, &json);
	for (size_t i = 0; i < n; i++) {
		if (i > 0)
			buf_add_byte(&json, ',');
		table_write_row(r->a, &form, &objects[i], &json);
	}
	table_write_end(&json);
	buf_add_byte(&json, '\n');
	if (r->out == MEDIA_YAML)
		yaml_from_json(buf_bytes(&json), out);
	else
		buf_add(out, json.data, json.len);
}

/* Encodes an object as a table or as metadata only. */
static void encode_shaped(struct api_request *r, struct value *object, uint64_t revision,
			  struct buf *out)
{
	struct value shaped;

	api_set_revision(r, object, revision);
	if (r->shape == SHAPE_TABLE) {
		write_table(r, revision, object, 1, out);
		return;
	}
	shaped = metadata_only(r, object);
	encode_tree(r, type_builtin(K8S_META_V1_PARTIAL_OBJECT_METADATA), &shaped, 0, out);
}

/* The requested operation was done nevertheless, as in Kubernetes. */
static bool refuse_list_shape(struct api_request *r)
{
	if (r->shape != SHAPE_PARTIAL_LIST)
		return false;
	respond_error(r,
		      err_new(ERR_NOT_ACCEPTABLE,
			      "you requested PartialObjectMetadataList, but the requested object "
			      "is not a list (*%s)",
			      api_internal_name(r->a, r->type)));
	return true;
}

void respond_object(struct api_request *r, int status, struct type t, struct value *object,
		    uint64_t revision)
{
	scoped_buf body = { 0 };

	if (refuse_list_shape(r))
		return;
	buf_reserve(&body, OBJECT_BYTES);
	if (r->shape == SHAPE_AS_IS || r->shape == SHAPE_OUTLINE)
		encode_tree(r, t, object, revision, &body);
	else
		encode_shaped(r, object, revision, &body);
	respond_bytes(r, status, negotiate_content_type(r, false), buf_bytes(&body));
}

/* Only items of this list have kind and apiVersion. */
static void write_metadata_list(struct api_request *r, struct value *list, struct buf *out)
{
	static const struct codec_json_options no_type_meta = { .no_type_meta = true };
	struct value *items = value_get(list, "items");
	char version[API_VERSION_MAX];
	scoped_buf json = { 0 };

	buf_printf(&json,
		   "{\"kind\":\"PartialObjectMetadataList\",\"apiVersion\":\"%s\",\"metadata\":",
		   respond_list_version(r, version));
	codec_json_write(type_builtin(K8S_META_V1_LIST_META),
			 value_need_object(r->a, list, "metadata"), &no_type_meta, &json);
	buf_add_str(&json, ",\"items\":[");
	for (size_t i = 0; i < value_item_count(items); i++) {
		buf_add_str(&json, i > 0 ? "," : "");
		codec_json_write(type_builtin(K8S_META_V1_PARTIAL_OBJECT_METADATA),
				 value_item(items, i),
				 &(struct codec_json_options){ .api_version = version }, &json);
	}
	buf_add_str(&json, "]}\n");
	if (r->out == MEDIA_YAML)
		yaml_from_json(buf_bytes(&json), out);
	else
		buf_add(out, json.data, json.len);
}

void respond_list(struct api_request *r, struct type t, struct value *list)
{
	struct value *items = value_need_list(r->a, list, "items");
	const struct value *revision = value_path(list, "metadata.resourceVersion");
	scoped_buf body = { 0 };

	if (r->shape == SHAPE_TABLE) {
		write_table(r, strtoull(value_cstr(r->a, revision), NULL, 10), value_items(items),
			    items->len, &body);
	} else if (r->shape == SHAPE_PARTIAL_LIST) {
		for (size_t i = 0; i < value_item_count(items); i++)
			*value_item(items, i) = metadata_only(r, value_item(items, i));
		if (r->out == MEDIA_PROTOBUF)
			encode_tree(r, type_builtin(K8S_META_V1_PARTIAL_OBJECT_METADATA_LIST), list,
				    0, &body);
		else
			write_metadata_list(r, list, &body);
	} else {
		encode_tree(r, t, list, 0, &body);
	}
	respond_bytes(r, 200, negotiate_content_type(r, false), buf_bytes(&body));
}

void respond_deleted(struct api_request *r, const char *name, const char *uid)
{
	struct value v = value_object(), *details;

	value_set_str(r->a, &v, "kind", "Status");
	value_set_str(r->a, &v, "apiVersion", "v1");
	value_set(r->a, &v, "metadata", value_object());
	value_set_str(r->a, &v, "status", "Success");
	details = value_need_object(r->a, &v, "details");
	value_set_str(r->a, details, "name", name);
	if (r->at.group[0] != '\0')
		value_set_str(r->a, details, "group", r->at.group);
	value_set_str(r->a, details, "kind", r->at.resource);
	value_set_str(r->a, details, "uid", uid);
	r->shape = SHAPE_AS_IS;
	respond_object(r, 200, type_builtin(K8S_META_V1_STATUS), &v, 0);
}

/* With conversion strategy None, versions of a custom kind differ in apiVersion and schema only. */
static struct err *decode_custom(struct api_request *r, struct bytes stored, struct value *ret)
{
	const struct custom *c = r->custom;

	TRY(custom_read_stored(r->a, c, stored, ret));
	if (c->webhook.type != VALUE_NULL &&
	    !value_is(value_get(ret, "apiVersion"), c->api_version))
		return err_new(ERR_UNIMPLEMENTED,
			       "the object is stored as %s and cannot be converted here",
			       value_get_cstr(r->a, ret, "apiVersion"));
	value_set_str(r->a, ret, "apiVersion", c->api_version);
	return NULL;
}

/* With a conversion webhook the object is converted before the commit (write.c), else it is stored
 * in the storage version. */
static const char *stored_version(struct api_request *r)
{
	return r->custom->webhook.type != VALUE_NULL
		       ? r->custom->api_version
		       : arena_printf(r->a, "%s/%s", r->at.group, r->custom->storage_version);
}

struct err *decode_stored(struct api_request *r, struct bytes stored, struct value *ret)
{
	struct type t;

	if (r->custom != NULL)
		return decode_custom(r, stored, ret);
	TRY(codec_storage_read(r->a, stored, &t, ret));
	return type_eq(t, r->resource_type) ? NULL : convert_value(r->a, t, r->resource_type, ret);
}

/*
 * A conversion loses details, such as the order of an autoscaler's metrics. So the parts that a
 * write cannot change come from the stored object. If that is newer than r->old, the commit fails.
 */
static void keep_unwritten_parts(struct api_request *r, struct arena *a, struct type t,
				 struct value *object)
{
	const bool writes_status = strcmp(r->at.subresource, "status") == 0;
	const bool deletes = bytes_has_prefix(BYTES_STR(r->at.verb), BYTES_STR("delete"));
	struct store_kv *kv =
		store_get_now(api_store(r->server), BYTES_STR(request_key(r, r->at.name)), NULL);
	scoped_err struct err *e = NULL;
	struct type stored_type;
	struct value stored;
	struct bytes bytes;

	if (kv == NULL)
		return;
	bytes = BYTES(arena_dup(a, store_kv_value(kv).data, kv->value_len), kv->value_len);
	store_kv_unref(kv);
	e = codec_storage_read(a, bytes, &stored_type, &stored);
	if (e != NULL || !type_eq(stored_type, t))
		return;
	if (writes_status || deletes)
		value_take(a, object, &stored, "spec");
	if (!writes_status)
		value_take(a, object, &stored, "status");
	/* The written part loses them, even if it looks unchanged in the version of the request. */
	value_take(a, &stored, object, "metadata");
	if (!semantic_equal(t, object, &stored))
		r->old_is_outdated = true;
}

struct bytes encode_for_store(struct api_request *r, struct value *object)
{
	struct type t = kind_storage_type(r->schema, r->kind);
	char api_version[API_VERSION_MAX];
	scoped_buf out = { 0 };
	bool converts = !type_eq(t, r->resource_type);
	bool prunes = r->custom != NULL && r->custom->stored_count > 0;
	scoped_arena scratch = { 0 };
	struct arena *a = converts || prunes ? &scratch : r->a;
	struct value copy =
		converts || prunes ? value_copy(a, object) : value_copy_shallow(a, object);
	struct value *meta;

	if (converts)
		err_free(convert_value(a, r->resource_type, t, &copy));
	if (converts && r->old_revision != 0 && (r->kind->flags & KIND_STATUS_KEPT) != 0)
		keep_unwritten_parts(r, a, t, &copy);
	meta = value_get(&copy, "metadata");
	if (value_get(meta, "resourceVersion") != NULL) {
		*meta = value_copy_shallow(a, meta);
		value_remove(meta, "resourceVersion");
	}
	if (r->custom != NULL) {
		custom_prune_for_store(a, r->custom, &copy);
		codec_json_write(t, &copy,
				 &(struct codec_json_options){ .api_version = stored_version(r) },
				 &out);
	} else if ((r->kind->flags & KIND_STORAGE_JSON) != 0)
		codec_json_write(t, &copy, NULL, &out);
	else
		codec_storage_write(t, type_api_version(t, api_version), &copy, &out);
	return BYTES(arena_dup(r->a, out.data, out.len), out.len);
}

/* Encodes by way of a tree: for another version, JSON in the store, or metadata only. */
static struct err *encode_by_tree(struct api_request *r, const struct store_kv *kv, bool item,
				  bool envelope, struct buf *out)
{
	bool partial = r->shape == SHAPE_PARTIAL || r->shape == SHAPE_PARTIAL_LIST;
	struct type t = partial ? type_builtin(K8S_META_V1_PARTIAL_OBJECT_METADATA) : r->type;
	char text[API_VERSION_MAX];
	const char *api_version = served_version(r, t, text);
	const struct codec_json_options options = {
		.revision = (uint64_t)kv->mod_revision,
		.no_type_meta = item && !partial && (r->kind->flags & KIND_CUSTOM) == 0,
		.api_version = api_version,
	};
	struct value v;
	scoped_buf message = { 0 };

	TRY(decode_stored(r, store_kv_value(kv), &v));
	if (partial)
		v = metadata_only(r, &v);
	if (r->out != MEDIA_PROTOBUF) {
		codec_json_write(t, &v, &options, out);
		return NULL;
	}
	api_set_revision(r, &v, (uint64_t)kv->mod_revision);
	codec_protobuf_write(t, &v, envelope ? &message : out);
	if (envelope)
		codec_envelope_write(api_version, type_name(t), buf_bytes(&message), out);
	return NULL;
}

struct err *encode_stored(struct api_request *r, const struct store_kv *kv, bool item,
			  bool envelope, struct buf *out)
{
	const struct codec_json_options options = { .revision = (uint64_t)kv->mod_revision,
						    .no_type_meta = item };
	struct codec_envelope stored;
	scoped_buf message = { 0 };
	scoped_buf outline = { 0 };
	struct err *e;
	ENCODING_WORK(r, kv);

	TRY(http_check_work(&work));
	if (r->custom != NULL && r->shape == SHAPE_AS_IS && r->out != MEDIA_PROTOBUF &&
	    type_is_custom(r->type) &&
	    custom_copy_stored(r->custom, store_kv_value(kv), options.revision, out))
		return NULL;
	if ((r->shape != SHAPE_AS_IS && r->shape != SHAPE_OUTLINE) ||
	    !codec_is_envelope(store_kv_value(kv)))
		return encode_by_tree(r, kv, item, envelope, out);
	TRY(codec_envelope_open(store_kv_value(kv), &stored));
	if (r->shape == SHAPE_OUTLINE) {
		node_pod_outline(stored.raw, &outline);
		stored.raw = buf_bytes(&outline);
	} else if (!stored_as_served(r, &stored)) {
		return encode_by_tree(r, kv, item, envelope, out);
	}
	if (r->out != MEDIA_PROTOBUF)
		return codec_transcode(r->type, stored.raw, &options, out);
	if (!envelope)
		return codec_protobuf_splice(r->type, stored.raw, (uint64_t)kv->mod_revision, out);
	e = codec_protobuf_splice(r->type, stored.raw, (uint64_t)kv->mod_revision, &message);
	if (e == NULL)
		write_in_envelope(r, buf_bytes(&message), out);
	return e;
}

void respond_stored(struct api_request *r, int status, const struct store_kv *kv)
{
	scoped_buf body = { 0 };
	scoped_buf yaml = { 0 };
	struct value v;
	struct err *e;
	ENCODING_WORK(r, kv);

	if (refuse_list_shape(r))
		return;
	if (r->shape == SHAPE_TABLE) {
		e = http_check_work(&work);
		if (e == NULL)
			e = decode_stored(r, store_kv_value(kv), &v);
		if (e == NULL)
			respond_object(r, status, r->type, &v, (uint64_t)kv->mod_revision);
		else
			respond_error(r, e);
		return;
	}
	buf_reserve(&body, OBJECT_BYTES);
	e = encode_stored(r, kv, false, true, &body);
	if (e != NULL) {
		respond_error(r, e);
		return;
	}
	if (r->out == MEDIA_YAML) {
		yaml_from_json(buf_bytes(&body), &yaml);
		respond_bytes(r, status, negotiate_content_type(r, false), buf_bytes(&yaml));
		return;
	}
	if (r->out == MEDIA_JSON)
		buf_add_byte(&body, '\n');
	respond_bytes(r, status, negotiate_content_type(r, false), buf_bytes(&body));
}
