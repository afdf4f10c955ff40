/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the steps between decoding and commit, the same for every kind (Kubernetes:
 * rest.BeforeCreate, BeforeUpdate).
 *
 *   create: defaults -> managedFields -> mutating admission -> system fields -> strategy
 *           -> allocate -> validate -> validating admission
 *   update: defaults -> managedFields -> mutating admission -> restore system fields -> strategy
 *           -> generation -> allocate -> validate -> validating admission
 *
 * A writer owns the fields that it sent and their defaults, not those that admission or the
 * strategy adds (handlers/create.go, update.go: the field manager runs before both).
 *
 * Differences between kinds are data in the schema (status kept or reset, generation) or a row in
 * strategy/.
 */
#include <math.h>
#include <stdio.h>

#include "api/machinery/custom/custom.h"
#include "api/machinery/defaults.h"
#include "api/machinery/gates.h"
#include "api/machinery/metadata.h"
#include "api/server/admission/host_ownership.h"
#include "api/server/auth/rbac.h"
#include "api/server/credentials/issuing.h"
#include "api/server/value_limit.h"
#include "api/server/verbs/ownership.h"
#include "api/server/strategy/apiextensions/custom_resource.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/options.h"
#include "base/rand.h"

static const struct strategy no_strategy;

static const struct strategy *get_strategy(struct api_request *r)
{
	const struct strategy *st = strategy_find(r->at.group, type_name(r->resource_type));

	return st != NULL ? st : &no_strategy;
}

static void fill_defaults(struct api_request *r, struct type t)
{
	const struct defaults d = { .arena = r->a, .now = loop_wall_ms(r->loop) / 1000 };

	defaults_apply(&d, t, &r->object);
}

/* Sets the fields that belong to the server. */
static void fill_system_fields(struct api_request *r, struct value *meta)
{
	static const char *const owned[] = { "selfLink", "deletionTimestamp",
					     "deletionGracePeriodSeconds", "resourceVersion" };

	for (size_t i = 0; i < ARRAY_SIZE(owned); i++)
		value_remove(meta, owned[i]);
	value_set_str(r->a, meta, "uid", arena_uuid(r->a));
	value_set_str(r->a, meta, "creationTimestamp", api_now_text(r));
	if ((r->kind->flags & KIND_GENERATION) != 0)
		value_set(r->a, meta, "generation", value_int(1));
}

static struct err *refuse_if_invalid(struct api_request *r, const struct field_errors *errors)
{
	const char *name = metadata_name(r->a, &r->object), *kind = type_name(r->resource_type),
		   *group = type_group(r->resource_type);

	/* In Kubernetes, Events of both groups are one internal kind of the core group. */
	if (strcmp(group, "events.k8s.io") == 0)
		group = "";
	/* Errors of a custom object use the kind that it states. */
	if (r->custom != NULL && !value_empty(value_get(&r->object, "kind")))
		kind = value_get_cstr(r->a, &r->object, "kind");
	return errors->count == 0 ? NULL : status_invalid(group, kind, name, errors);
}

/* Completes what the client wrote and updates managedFields, before others add fields. */
static struct err *complete_written(struct api_request *r)
{
	const struct strategy *st = get_strategy(r);
	const bool is_patch = strcmp(r->at.verb, "patch") == 0;

	TRY(api_check_size(r, r->resource_type));
	fill_defaults(r, r->resource_type);
	if (!is_patch)
		ownership_drop_repeated_references(r, &r->object);
	if (!r->owned && st->complete != NULL)
		st->complete(r);
	if (!r->owned)
		TRY(ownership_update(r));
	if (is_patch)
		ownership_drop_repeated_references(r, &r->object);
	return NULL;
}

struct err *object_create(struct api_request *r)
{
	const struct strategy *st = get_strategy(r);
	struct field_errors errors = { .arena = r->a };
	struct admission ad = { .r = r, .operation = OPERATION_CREATE };
	struct value *meta;

	if (r->custom != NULL && r->custom->terminating)
		return status_forbidden(
			r->at.group, r->at.resource, metadata_name(r->a, &r->object),
			"create not allowed while custom resource definition is terminating");
	TRY(complete_written(r));
	TRY(api_admit_mutate(&ad));
	meta = value_need_object(r->a, &r->object, "metadata");
	fill_system_fields(r, meta);
	if ((r->kind->flags & KIND_STATUS_RESET) != 0)
		value_remove(&r->object, "status");
	if (st->prepare_create != NULL)
		st->prepare_create(r);
	host_ownership_write_dates(r);
	gates_drop(r->resource_type, &r->object, NULL);
	fill_defaults(r, r->type);
	TRY(value_limit_check_depth(&r->old, &r->object));
	TRY(rbac_check_escalation(r));
	/* Before validation, as in BeginCreate and BeginUpdate. */
	if (st->allocate != NULL) {
		TRY(st->allocate(r, r->attempt - 1, &errors));
		TRY(refuse_if_invalid(r, &errors));
	}
	api_validate_create(r, st, &errors);
	TRY(refuse_if_invalid(r, &errors));
	/* Clients see these warnings even if admission refuses the object. */
	if (st->warn != NULL)
		st->warn(r);
	TRY(api_admit_validate(&ad));
	/* The response shows the object as it will be read; the storage version may lack fields. */
	if (r->custom != NULL && r->custom->stored_count > 0)
		return decode_stored(r, encode_for_store(r, &r->object), &r->object);
	return NULL;
}

/* Restores metadata that an update cannot change. */
static void restore_system_fields(struct api_request *r, struct value *meta,
				  const struct value *old)
{
	static const char *const owned[] = { "creationTimestamp", "generation" };
	/* Filled in if omitted; other values are refused by validation. */
	static const char *const filled[] = { "uid", "deletionGracePeriodSeconds" };

	value_remove(meta, "selfLink");
	for (size_t i = 0; i < ARRAY_SIZE(owned); i++)
		value_take(r->a, meta, old, owned[i]);
	/* A deletionTimestamp on an object that is not being deleted is refused by validation. */
	if (value_get(old, "deletionTimestamp") != NULL)
		value_take(r->a, meta, old, "deletionTimestamp");
	for (size_t i = 0; i < ARRAY_SIZE(filled); i++) {
		const struct value *v = value_get(old, filled[i]),
				   *given = value_get(meta, filled[i]);

		if (v != NULL && (given == NULL || value_is(given, "")))
			value_set(r->a, meta, filled[i], *v);
	}
}

/* Restores everything except metadata and `except` from the old object, for updates of the status.
 */
static void restore_except(struct api_request *r, const char *except)
{
	struct value kept = value_copy_shallow(r->a, &r->old);

	value_remove(&kept, except);
	value_remove(&kept, "metadata");
	kept = value_copy(r->a, &kept);
	value_take(r->a, &kept, &r->object, except);
	value_set(r->a, &kept, "metadata", *value_need_object(r->a, &r->object, "metadata"));
	r->object = kept;
}

#define WHOLE_META META_FOR_STATUS " generateName deletionGracePeriodSeconds"

/*
 * Metadata that a status update restores in addition. Most kinds accept labels and annotations with
 * the status, because their strategy only restores the spec. Newer kinds use
 * metav1.ResetObjectMetaForStatus, which only accepts managedFields.
 */
static const struct {
	const char *group, *resource;
	const char *members; /* Separated by spaces. */
} status_metadata[] = {
	{ "", "pods", "ownerReferences deletionTimestamp" },
	{ "apps", "deployments", "labels" },
	{ "networking.k8s.io", "servicecidrs", META_FOR_STATUS },
	{ "storage.k8s.io", "volumeattachments", META_FOR_STATUS },
	{ "storagemigration.k8s.io", "storageversionmigrations", META_FOR_STATUS },
	{ "flowcontrol.apiserver.k8s.io", "flowschemas", WHOLE_META },
	{ "flowcontrol.apiserver.k8s.io", "prioritylevelconfigurations", WHOLE_META },
	{ "admissionregistration.k8s.io", "validatingadmissionpolicies", META_FOR_STATUS },
	{ "resource.k8s.io", "resourceclaims", META_FOR_STATUS },
	{ "resource.k8s.io", "devicetaintrules", META_FOR_STATUS },
	{ "certificates.k8s.io", "podcertificaterequests", META_FOR_STATUS },
};

static void restore_status_metadata(struct api_request *r)
{
	if ((r->kind->flags & KIND_CUSTOM) != 0)
		restore_meta(r, WHOLE_META);
	for (size_t i = 0; i < ARRAY_SIZE(status_metadata); i++) {
		if (strcmp(status_metadata[i].group, r->at.group) == 0 &&
		    strcmp(status_metadata[i].resource, r->at.resource) == 0)
			restore_meta(r, status_metadata[i].members);
	}
}

/* For custom objects and the path "*": does anything except metadata change? */
static bool content_changes(struct api_request *r)
{
	struct value object = value_copy_shallow(r->a, &r->object),
		     old = value_copy_shallow(r->a, &r->old);

	value_remove(&object, "metadata");
	value_remove(&old, "metadata");
	return !value_equal(r->a, &object, &old);
}

/* Does one of the paths change that increment the generation? */
static bool generation_changes(struct api_request *r)
{
	const struct schema *s = r->schema;

	if (r->custom != NULL)
		return (r->kind->flags & KIND_GENERATION) != 0 && content_changes(r);
	for (const char *path = schema_string(s, r->kind->generation_on); *path != '\0';
	     path = schema_list_next(path)) {
		if (strcmp(path, "*") == 0 ? content_changes(r)
					   : !value_equal(r->a, value_path(&r->object, path),
							  value_path(&r->old, path)))
			return true;
	}
	return false;
}

static void restore_status(struct api_request *r)
{
	/* An approval is written to the status; the strategy restores the rest. */
	if ((r->kind->flags & KIND_STATUS_KEPT) == 0 || strcmp(r->at.subresource, "approval") == 0)
		return;
	value_take(r->a, &r->object, &r->old, "status");
}

static bool has_whole_double(const struct value *v)
{
	for (uint32_t i = 0; i < value_count(v); i++) {
		if (has_whole_double(v->type == VALUE_OBJECT ? &value_member_at(v, i)->value
							     : value_item(v, i)))
			return true;
	}
	return v->type == VALUE_DOUBLE && v->number == trunc(v->number);
}

/*
 * 1.0 is stored as 1, which a schema may judge otherwise: no integer passes `multipleOf: 0.5`.
 * Kubernetes checks a custom object as it was sent, and earlier releases as it is stored, so either
 * form may pass.
 */
static void validate_either_form(struct api_request *r, const struct strategy *st,
				 const struct value *sent, struct field_errors *errors)
{
	const struct value stored = r->object;

	api_validate_update(r, st, errors);
	if (errors->count == 0 || r->custom == NULL || !has_whole_double(sent))
		return;
	*errors = (struct field_errors){ .arena = r->a };
	r->object = *sent;
	api_validate_update(r, st, errors);
	r->object = stored;
}

/* A namespace has further finalizers in its spec, which only /finalize removes (Kubernetes:
 * ShouldDeleteNamespaceDuringUpdate). */
static bool has_spec_finalizers(const struct api_request *r)
{
	return r->at.group[0] == '\0' && strcmp(r->at.resource, "namespaces") == 0 &&
	       value_count(value_path(&r->object, "spec.finalizers")) > 0;
}

bool object_is_finalized(const struct api_request *r)
{
	const struct value *meta = value_get(&r->object, "metadata");

	return value_get(meta, "deletionTimestamp") != NULL &&
	       value_count(value_get(meta, "finalizers")) == 0 && !has_spec_finalizers(r) &&
	       value_integer(value_get(meta, "deletionGracePeriodSeconds")) == 0;
}

/* A finalized object is validated with its allocations, but nothing would ever release them. */
static struct err *allocate_for_update(struct api_request *r, const struct strategy *st,
				       struct field_errors *errors)
{
	const struct commit before = r->commit;

	TRY(st->allocate(r, r->attempt - 1, errors));
	if (object_is_finalized(r))
		commit_truncate(&r->commit, &before);
	return NULL;
}

struct err *object_update(struct api_request *r, bool *ret_unchanged, struct bytes *ret_stored)
{
	const struct strategy *st = get_strategy(r);
	struct field_errors errors = { .arena = r->a };
	struct admission ad = { .r = r, .operation = OPERATION_UPDATE };
	struct value *meta, sent;
	const struct value *generation;
	bool status = strcmp(r->at.subresource, "status") == 0;

	if (r->custom != NULL)
		custom_resource_check_kind(r, &errors);
	TRY(refuse_if_invalid(r, &errors));
	TRY(complete_written(r));
	TRY(api_admit_mutate(&ad));
	*ret_stored = ownership_encode_alone(r);
	meta = value_need_object(r->a, &r->object, "metadata");
	restore_system_fields(r, meta, value_get(&r->old, "metadata"));
	if (status) {
		restore_status_metadata(r);
		restore_except(r, "status");
		if (st->prepare_status != NULL)
			st->prepare_status(r);
	} else {
		restore_status(r);
		if (st->prepare_update != NULL)
			st->prepare_update(r);
	}
	host_ownership_write_dates(r);
	gates_drop(r->resource_type, &r->object, &r->old);
	fill_defaults(r, r->resource_type);
	TRY(value_limit_check_depth(&r->old, &r->object));
	sent = r->object;
	if (ret_stored->len == 0)
		*ret_stored = encode_for_store(r, &r->object);
	/* Only in that form can it be compared with the old object. */
	TRY(decode_stored(r, *ret_stored, &r->object));
	if (!status && generation_changes(r)) {
		generation = value_path(&r->old, "metadata.generation");
		meta = value_need_object(r->a, &r->object, "metadata");
		value_set(r->a, meta, "generation", value_int(value_integer(generation) + 1));
		*ret_stored = BYTES(NULL, 0);
	}
	TRY(rbac_check_escalation(r));
	if (st->allocate != NULL && !status) {
		TRY(allocate_for_update(r, st, &errors));
		TRY(refuse_if_invalid(r, &errors));
		*ret_stored = BYTES(NULL, 0);
	}
	validate_either_form(r, st, &sent, &errors);
	TRY(refuse_if_invalid(r, &errors));
	if (st->warn != NULL && !status)
		st->warn(r);
	if (st->warn_status != NULL && status)
		st->warn_status(r);
	TRY(api_admit_validate(&ad));
	if (status)
		credential_record_signed(r);
	*ret_unchanged = !r->old_is_outdated && ownership_unchanged(r);
	return NULL;
}
