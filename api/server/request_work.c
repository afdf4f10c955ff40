/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: describes requests for the records of crashes. A request is named with its user, so nobody can
 * get the requests of others refused. Clients without a name of their own are told apart by their
 * address and all their headers.
 */
#include "api/server/request_work.h"

#include "api/machinery/table/table.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/verbs.h"
#include "base/crc32c.h"
#include "base/stable_hash.h"

void request_work_add(struct api_request *r, struct bytes part)
{
	r->checksum = crc32c(r->checksum, part.data, part.len);
}

static uint64_t hash_sender(const struct api_request *r)
{
	uint64_t hash = r->flow.source;

	for (size_t i = 0; r->x != NULL && i < r->x->header_count; i++)
		hash += stable_hash(r->x->headers[i].name) ^ stable_hash(r->x->headers[i].value);
	return hash;
}

/* Outside of namespaces, controllers and agents act for all users. */
static bool has_family(const struct api_request *r)
{
	static const char system[] = "system:";

	return r->at.is_resource &&
	       (r->at.ns[0] != '\0' || strncmp(r->user.name, system, strlen(system)) != 0);
}

void request_work_describe(const struct work *w, struct work_name *ret)
{
	const struct api_request *r = w->subject;
	const struct attributes *at = &r->at;
	const char *user = r->impersonator.name ?: r->user.name;

	WORK_TEXT_SET(ret->verb, at->verb[0] != '\0' ? at->verb : "other");
	WORK_TEXT_SET(ret->user, user);
	if (!at->is_resource)
		WORK_TEXT_SET(ret->name, at->path);
	else if (strcmp(at->verb, "create") == 0 && at->subresource[0] == '\0')
		work_name_set_object(ret, at->group, at->resource, at->ns,
				     ""); /* Known only later. */
	else
		work_name_set_object(ret, at->group, at->resource, at->ns, at->name);
	ret->variant = r->checksum;
	if (user == NULL || user[0] == '\0' || strcmp(user, "system:anonymous") == 0)
		ret->variant += hash_sender(r);
	else if (has_family(r))
		ret->family = stable_hash(BYTES_STR(at->subresource));
}

/* Moves the last segment of a key into a zeroed field. */
static void take_segment(struct bytes *key, char *field, size_t size)
{
	const uint8_t *slash = memrchr(key->data, '/', key->len);
	const size_t before = slash == NULL ? 0 : (size_t)(slash - key->data);

	if (slash != NULL)
		memcpy(field, slash + 1, min(key->len - before - 1, size - 1));
	key->len = before;
}

void decoding_work_describe(const struct work *w, struct work_name *ret)
{
	const struct api_request *r = w->subject;
	struct bytes key = store_kv_key(w->context);

	work_name_set_object(ret, r->at.group, r->at.resource, "", "");
	take_segment(&key, ret->name, sizeof(ret->name));
	if (r->kind != NULL && (r->kind->flags & KIND_NAMESPACED) != 0)
		take_segment(&key, ret->ns, sizeof(ret->ns));
	ret->family = object_family(store_kv_value(w->context));
}

/* A fault of one encoding leaves the others usable. */
void encoding_work_describe(const struct work *w, struct work_name *ret)
{
	const struct api_request *r = w->subject;

	decoding_work_describe(w, ret);
	ret->variant = (uint64_t)r->shape << 8 | r->out;
	if (ret->family != 0)
		ret->family += ret->variant;
}

void api_write_set_aside_row(struct api_request *r, const struct work *w, struct buf *out)
{
	const struct table_form form = respond_table_form(r);
	const struct store_kv *kv = w->context;
	struct value object = value_object();
	struct work_name name;
	struct value *meta = value_need_object(r->a, &object, "metadata");

	work_describe(w, &name);
	value_set_str(r->a, meta, "name", name.name);
	value_set_nonempty(r->a, meta, "namespace", name.ns);
	api_set_revision(r, &object, (uint64_t)kv->mod_revision);
	table_write_note_row(r->a, &form, &object, "<set aside>", out);
}
