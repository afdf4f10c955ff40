/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: PUT of an object or of its status.
 */
#include "api/machinery/metadata.h"
#include "api/server/options.h"
#include "api/server/verbs/verbs.h"

struct err *api_check_names(struct api_request *r, struct value *object)
{
	struct value *meta = value_need_object(r->a, object, "metadata");
	const char *name = value_get_cstr(r->a, meta, "name"),
		   *ns = value_get_cstr(r->a, meta, "namespace");

	if (name[0] == '\0')
		return err_new(ERR_BAD_REQUEST,
			       "the name of the object (%s based on URL) was undeterminable: name "
			       "must be provided",
			       r->at.name);
	if (strcmp(name, r->at.name) != 0)
		return err_new(
			ERR_BAD_REQUEST,
			"the name of the object (%s) does not match the name on the URL (%s)", name,
			r->at.name);
	if ((r->kind->flags & KIND_NAMESPACED) == 0)
		value_remove(meta, "namespace");
	else if (ns[0] == '\0')
		value_set_str(r->a, meta, "namespace", r->at.ns);
	else if (strcmp(ns, r->at.ns) != 0)
		return err_new(ERR_BAD_REQUEST, "the namespace of the provided object does not "
						"match the namespace sent on the request");
	return NULL;
}

struct err *api_check_url_name(struct api_request *r, const struct value *body)
{
	const struct value *name = value_path(body, "metadata.name");

	return value_is(name, r->at.name)
		       ? NULL
		       : err_new(ERR_BAD_REQUEST, "name in URL does not match name in %s object",
				 type_name(r->type));
}

struct err *api_check_uid(struct api_request *r)
{
	const char *uid = metadata_uid(r->a, &r->object), *old_uid = metadata_uid(r->a, &r->old);

	if (uid[0] == '\0' || strcmp(uid, old_uid) == 0)
		return NULL;
	return status_conflict(
		r->at.group, r->at.resource, r->at.name,
		"StorageError: invalid object, Code: 4, Key: %s, ResourceVersion: 0, "
		"AdditionalErrorMsg: "
		"Precondition failed: UID in precondition: %s, UID in object meta: %s",
		request_key(r, r->at.name), uid, old_uid);
}

struct err *api_check_revision(struct api_request *r, bool must_name_it)
{
	const char *revision = metadata_resource_version(r->a, &r->object);
	struct field_errors errors = { .arena = r->a };
	int64_t number = 0;
	const char *why;

	if (revision[0] == '\0' || strcmp(revision, "0") == 0) {
		if (!must_name_it)
			return NULL;
		field_error_add(&errors, FIELD_ERROR_INVALID, "metadata.resourceVersion", "0",
				"must be specified for an update");
		/* Like Kubernetes, uses the resource instead of the kind here. */
		return status_invalid(r->at.group, r->at.resource, r->at.name, &errors);
	}
	why = api_parse_revision(r->a, revision, &number);
	if (why != NULL)
		return status_new(ERR_INTERNAL, 500, "", 0, "%s", why);
	if (number != r->old_revision)
		return status_conflict(r->at.group, r->at.resource, r->at.name, STATUS_MODIFIED);
	return NULL;
}

struct err *api_commit_update(struct api_request *r, bool *ret_done)
{
	const char *key = request_key(r, r->at.name);
	struct bytes stored;
	bool same = false;

	TRY(object_update(r, &same, &stored));
	if (object_is_finalized(r)) {
		commit_expect_revision(r->a, &r->commit, key, r->old_revision);
		TRY(api_commit_delete(r, key));
		return NULL;
	}
	if (same) {
		r->object = r->old;
		*ret_done = true;
		return NULL;
	}
	commit_expect_revision(r->a, &r->commit, key, r->old_revision);
	commit_put(r->a, &r->commit, key,
		   stored.len > 0 ? stored : encode_for_store(r, &r->object));
	return NULL;
}

/* PUT of a missing object, which few kinds allow. */
static struct err *create_on_update(struct api_request *r)
{
	const struct value *meta = value_get(&r->object, "metadata");
	const char *revision = value_get_cstr(r->a, meta, "resourceVersion");
	const char *key = request_key(r, r->at.name);

	if ((r->kind->flags & KIND_CREATE_ON_UPDATE) == 0 || r->at.subresource[0] != '\0')
		return status_not_found(r->at.group, r->at.resource, r->at.name);
	/* A uid is a precondition, which a missing object never meets. */
	TRY(api_check_uid(r));
	if (revision[0] != '\0' && strcmp(revision, "0") != 0)
		return status_not_found(r->at.group, r->at.resource, r->at.name);
	TRY(api_check_may_create(r));
	TRY(object_create(r));
	commit_expect_absent(r->a, &r->commit, key);
	commit_put(r->a, &r->commit, key, encode_for_store(r, &r->object));
	return NULL;
}

static struct err *prepare_update(struct api_request *r, bool *ret_done)
{
	TRY(api_decode_body(r, r->type, &r->object));
	TRY(api_check_names(r, &r->object));
	if (r->old.type == VALUE_NULL)
		return create_on_update(r);
	TRY(api_check_uid(r));
	TRY(api_check_revision(r, (r->kind->flags & KIND_UNCONDITIONAL_UPDATE) == 0));
	return api_commit_update(r, ret_done);
}

void api_respond_updated(struct api_request *r, int64_t revision)
{
	respond_object(r, r->old.type == VALUE_NULL ? 201 : 200, r->type, &r->object,
		       (uint64_t)(r->options.dry_run ? r->old_revision : revision));
}

void verb_update(struct api_request *r)
{
	static const struct write write = { .prepare = prepare_update,
					    .respond = api_respond_updated,
					    .retry_conflict = true };

	write_begin(r, &write, request_key(r, r->at.name));
}
