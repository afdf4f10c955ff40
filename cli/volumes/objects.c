/* SPDX-License-Identifier: Apache-2.0 */
/* io: requests for the objects around a claim. Each can be repeated. */

#include "api/machinery/text_format.h"
#include "base/encoding.h"
#include "cli/client/find.h"
#include "cli/volumes/volumes.h"
#include "master/backup/digest.h"

#define LEADER_MS  30000
#define HASH_BYTES 8
#define PAGE_ITEMS 100

/* Names become parts of paths and of CEL expressions. */
struct err *claim_check_name(const char *name)
{
	if (name == NULL || format_ok(FORMAT_DNS1123_SUBDOMAIN, BYTES_STR(name)))
		return NULL;
	return err_new(ERR_BAD_REQUEST, "'%s' is not a valid name", name);
}

struct err *claim_call_open(struct call *call, struct masters *m, struct claim_call *ret)
{
	*ret = (struct claim_call){ call, call->a, .ns = call_text(call, "namespace") ?: "default",
				    .name = call->arguments[0] };
	TRY(claim_check_name(ret->ns) ?: claim_check_name(ret->name));
	return masters_find(call, m) ?: masters_open_rest(m, &ret->api);
}

struct claim_call claim_call_in(const struct claim_call *c, struct arena *a)
{
	struct claim_call copy = *c;

	copy.a = a;
	return copy;
}

const char *claim_path(const struct claim_call *c, const char *resource, const char *name)
{
	return arena_printf(c->a, "/api/v1/namespaces/%s/%s%s%s", c->ns, resource,
			    name != NULL ? "/" : "", name ?: "");
}

const char *claim_derived_name(const struct claim_call *c, const char *purpose)
{
	const char *path = claim_path(c, CLAIMS, c->name);
	const struct digest digest = digest_of_bytes(BYTES_STR(path));
	char hash[2 * HASH_BYTES + 1];

	hex_encode(digest.sha256, HASH_BYTES, hash);
	return arena_printf(c->a, "tripod-%s-%s", purpose, hash);
}

struct wait claim_wait(const struct claim_call *c, const char *subject)
{
	return (struct wait){ (uint64_t)call_number(c->call, "timeout"), VOLUMES_POLL_MS, subject };
}

struct err *claims_count_unverified(struct request_target api, size_t *ret)
{
	static const char path[] =
		"/api/v1/" CLAIMS
		"?resourceVersion=0&includeObject=None&labelSelector=" VOLUME_UNVERIFIED_LABEL;
	struct value table = value_null();
	scoped_arena a = { 0 };

	api.accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
	TRY(error_unless(request_api(&api, "GET", path, NULL, &a, &table), ERR_NOT_FOUND));
	*ret = value_count(value_get(&table, "rows"));
	return NULL;
}

struct err *error_unless(struct err *e, enum err_code harmless)
{
	if (e == NULL || e->code != harmless)
		return e;
	err_free(e);
	return NULL;
}

struct err *object_request(const struct claim_call *c, const char *method, const char *path,
			   const struct value *body, struct value *ret)
{
	struct wait w = { LEADER_MS, VOLUMES_POLL_MS, "the API" };
	struct value answer = value_null();
	struct err *e;

	do
		e = request_api(&c->api, method, path, body, c->a, &answer);
	while (e != NULL && request_is_unanswered(e) && wait_retry(&w, e));
	if (e == NULL && ret != NULL)
		*ret = answer;
	return e;
}

struct err *object_get(const struct claim_call *c, const char *path, struct value *ret)
{
	*ret = value_null();
	return error_unless(object_request(c, "GET", path, NULL, ret), ERR_NOT_FOUND);
}

struct err *object_list(const struct claim_call *c, const char *path, struct value *ret)
{
	struct bytes next = BYTES_STR("");

	*ret = value_list();
	do {
		scoped_buf url = { 0 };
		struct value page;

		buf_printf(&url, "%s%climit=%d&continue=", path,
			   strchr(path, '?') != NULL ? '&' : '?', PAGE_ITEMS);
		buf_add_escaped(&url, next, "");
		TRY(object_request(c, "GET", arena_text(c->a, buf_bytes(&url)), NULL, &page));
		VALUE_FOR(item, value_get(&page, "items"))
			value_append(c->a, ret, *item);
		next = value_bytes(value_path(&page, "metadata.continue"));
	} while (next.len > 0);
	return NULL;
}

struct err *object_ensure(const struct claim_call *c, const char *collection,
			  const struct value *object, struct value *ret)
{
	const char *path = arena_printf(c->a, "%s/%s", collection, metadata_name(c->a, object));

	/* A quota would refuse the second one before its name is found to be taken. */
	TRY(object_get(c, path, ret));
	if (!value_empty(ret))
		return NULL;
	TRY(error_unless(object_request(c, "POST", collection, object, NULL), ERR_CONFLICT));
	return object_request(c, "GET", path, NULL, ret);
}

struct err *object_remove(const struct claim_call *c, const char *path, const char *uid)
{
	struct wait w =
		claim_wait(c, arena_printf(c->a, "the deletion of %s", strrchr(path, '/') + 1));

	for (bool first = true;; first = false) {
		scoped_arena a = { 0 };
		const struct claim_call turn = claim_call_in(c, &a);
		struct value object, options;

		TRY(object_get(&turn, path, &object));
		uid = uid ?: metadata_uid(c->a, &object);
		if (value_empty(&object) || !bytes_eq_str(metadata_uid_bytes(&object), uid))
			return NULL;
		options = OBJECT_OF(&a,
				    { "preconditions", OBJECT_OF(&a, { "uid", value_str(uid) }) });
		if (first)
			TRY(error_unless(object_request(&turn, "DELETE", path, &options, NULL),
					 ERR_NOT_FOUND));
		else if (!wait_again(&w))
			return err_new(
				ERR_TIMEOUT,
				"%s is still terminating; if its node is lost, delete the Node",
				path);
	}
}

struct err *object_annotate(const struct claim_call *c, const char *path, const char *key,
			    const char *text)
{
	const struct value notes =
		OBJECT_OF(c->a, { key, text != NULL ? value_str(text) : value_null() });
	const struct value patch =
		OBJECT_OF(c->a, { "metadata", OBJECT_OF(c->a, { "annotations", notes }) });

	return object_request(c, "PATCH", path, &patch, NULL);
}
