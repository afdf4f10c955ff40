/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: updates the owners of fields after a write other than apply.
 *
 *   entries of the old object (or those sent by the client)
 *   -> fields that differ move from all other entries to the one of the writer
 *   -> at most ten update entries -> written to the object
 *
 * An object without owners (its list was cleared, or it was created before tracking) stays so until
 * it is applied. "before-first-apply" then owns all existing fields.
 *
 * Nothing here fails: invalid entries are ignored, because a write must not be rejected for its
 * bookkeeping.
 */
#include "api/machinery/convert.h"
#include "api/machinery/patch/managed_rules.h"

struct managed_entry managed_writer(struct arena *a, struct type t,
				    const struct managed_update *update)
{
	char version[API_VERSION_MAX];
	const char *manager =
		update->manager == NULL || update->manager[0] == '\0' ? "unknown" : update->manager;
	const char *subresource = update->subresource == NULL ? "" : update->subresource;

	return (struct managed_entry){
		.manager = BYTES_STR(arena_strdup(a, manager)),
		.operation =
			BYTES_STR(strcmp(update->operation, "Apply") == 0 ? "Apply" : "Update"),
		.api_version = BYTES_STR(arena_strdup(a, type_api_version(t, version))),
		.subresource = BYTES_STR(arena_strdup(a, subresource)),
	};
}

/* Fields besides the spec that a status update does not own, by kind (GetResetFields). As in
 * Kubernetes, it owns other metadata although it cannot change it. */
static const struct {
	const char *group, *kind, *path;
} status_resets[] = {
	{ "", "Pod", "metadata.ownerReferences" },
	{ "", "Pod", "metadata.deletionTimestamp" },
	{ "admissionregistration.k8s.io", "ValidatingAdmissionPolicy", "metadata" },
	{ "apiregistration.k8s.io", "APIService", "metadata" },
	{ "apps", "Deployment", "metadata.labels" },
	{ "flowcontrol.apiserver.k8s.io", "FlowSchema", "metadata" },
	{ "flowcontrol.apiserver.k8s.io", "PriorityLevelConfiguration", "metadata" },
	{ "networking.k8s.io", "ServiceCIDR", "metadata" },
	{ "resource.k8s.io", "DeviceTaintRule", "metadata" },
	{ "resource.k8s.io", "ResourceClaim", "metadata" },
	{ "storage.k8s.io", "VolumeAttachment", "metadata" },
	{ "storagemigration.k8s.io", "StorageVersionMigration", "metadata" },
};

static const struct field_set *reset_by_status(struct arena *a, struct type t,
					       const struct field_set *set)
{
	set = field_set_without(a, set, "spec");
	if (t.schema != &schema_builtin)
		return field_set_without(a, set, "metadata");
	for (size_t i = 0; i < ARRAY_SIZE(status_resets); i++) {
		if (strcmp(type_name(t), status_resets[i].kind) == 0 &&
		    strcmp(type_group(t), status_resets[i].group) == 0)
			set = field_set_without(a, set, status_resets[i].path);
	}
	return set;
}

/* No manager owns the spec of a CertificateSigningRequest, and each of its subresources owns a part of
 * the status (GetResetFields of its strategies). */
static const struct field_set *reset_signing_request(struct arena *a, const char *subresource,
						     const struct field_set *set)
{
	set = field_set_without(a, set, "spec");
	if (strcmp(subresource, "approval") == 0)
		return field_set_without(a, set, "status.certificate");
	return field_set_without(
		a, set, strcmp(subresource, "status") == 0 ? "status.conditions" : "status");
}

const struct field_set *managed_reset(struct arena *a, struct type t, const char *subresource,
				      const struct field_set *set)
{
	const struct schema_kind *k = type_kind(t);

	if (set == NULL)
		return NULL;
	if (type_eq(t, type_builtin(K8S_CERTIFICATES_V1_CERTIFICATE_SIGNING_REQUEST)))
		return reset_signing_request(a, subresource, set);
	if (strcmp(subresource, "status") == 0)
		return reset_by_status(a, t, set);
	/* Like metav1.ResetObjectMetaForStatus, that subresource lets generateName change. */
	if (strcmp(subresource, "ephemeralcontainers") == 0)
		return field_set_union(a, field_set_only(a, set, "spec.ephemeralContainers"),
				       field_set_only(a, set, "metadata.generateName"));
	if (k != NULL && (k->flags & KIND_STATUS_KEPT) != 0)
		return field_set_without(a, set, "status");
	return set;
}

#define MEMBER_NAMED(name, children)                                                               \
	{                                                                                          \
		{ PATH_FIELD, VALUE_LITERAL(name) }, true, (children)                              \
	}

const struct field_set *managed_strip(struct arena *a, const struct field_set *set)
{
	/* Finished sets, so sorted by name. */
	static struct field_set_item in_metadata[] = {
		MEMBER_NAMED("clusterName", NULL),
		MEMBER_NAMED("creationTimestamp", NULL),
		MEMBER_NAMED("generation", NULL),
		MEMBER_NAMED("managedFields", NULL),
		MEMBER_NAMED("name", NULL),
		MEMBER_NAMED("namespace", NULL),
		MEMBER_NAMED("resourceVersion", NULL),
		MEMBER_NAMED("selfLink", NULL),
		MEMBER_NAMED("uid", NULL),
	};
	static const struct field_set metadata = { .items = in_metadata,
						   .count = ARRAY_SIZE(in_metadata) };
	static struct field_set_item at_top[] = {
		MEMBER_NAMED("apiVersion", NULL),
		MEMBER_NAMED("kind", NULL),
		MEMBER_NAMED("metadata", &metadata),
	};
	static const struct field_set untracked = { .items = at_top, .count = ARRAY_SIZE(at_top) };

	return field_set_difference(a, set, &untracked);
}

static void reset_difference(struct arena *a, struct type t, const char *subresource,
			     struct apply_difference *d)
{
	d->added = managed_reset(a, t, subresource, d->added);
	d->removed = managed_reset(a, t, subresource, d->removed);
	d->modified = managed_reset(a, t, subresource, d->modified);
}

void managed_change_open(struct managed_change *c, struct arena *a, struct type t,
			 const char *subresource, const struct value *old,
			 const struct value *object)
{
	*c = (struct managed_change){ .arena = a,
				      .type = t,
				      .subresource = subresource == NULL ? "" : subresource,
				      .old = old,
				      .object = object };
	apply_compare(a, t, old, object, &c->difference);
	reset_difference(a, t, c->subresource, &c->difference);
}

static struct err *convert_copy(const struct managed_change *c, struct type to,
				const struct value *from, struct value *ret)
{
	*ret = value_copy(c->arena, from);
	return convert_value(c->arena, c->type, to, ret);
}

struct managed_other {
	struct managed_other *next;
	struct bytes api_version;
	struct apply_difference difference;
};

static struct err *convert_object(const struct managed_change *c, struct bytes api_version,
				  const struct value *from, struct type *to, struct value *ret)
{
	if (c->versions != NULL)
		return c->versions->show(c->versions, api_version, c->type, from, to, ret);
	return convert_copy(c, *to, from, ret);
}

/* Without a conversion, fields with equal names in both versions are the same. */
static struct apply_difference compare_in(struct managed_change *c, struct bytes api_version,
					  struct type to)
{
	struct apply_difference d = c->difference;
	struct managed_other *other;
	struct value old, object;
	scoped_err struct err *e = convert_object(c, api_version, c->object, &to, &object);

	/* These failures cost nothing, and clients may name thousands of versions. */
	if (e != NULL && (e->code == ERR_NOT_FOUND || e->code == ERR_UNAVAILABLE))
		return d;
	if (e == NULL && c->old != NULL)
		e = convert_object(c, api_version, c->old, &to, &old);
	if (e == NULL) {
		apply_compare(c->arena, to, c->old == NULL ? NULL : &old, &object, &d);
		reset_difference(c->arena, to, c->subresource, &d);
	}
	other = ARENA_NEW(c->arena, struct managed_other);
	*other = (struct managed_other){ c->others, api_version, d };
	c->others = other;
	return d;
}

bool managed_knows_version(struct type t, struct bytes api_version)
{
	char own[API_VERSION_MAX];
	struct type other;

	if (t.schema != &schema_builtin || bytes_eq_str(api_version, type_api_version(t, own)))
		return true;
	other = schema_type_gvk(api_version, BYTES_STR(type_name(t)));
	return other.message != NULL && strcmp(type_group(other), type_group(t)) == 0;
}

bool managed_change_for(struct managed_change *c, const struct managed_entry *e,
			struct apply_difference *ret)
{
	char version[API_VERSION_MAX];
	struct type to;

	*ret = c->difference;
	if (bytes_eq_str(e->api_version, type_api_version(c->type, version)))
		return true;
	for (const struct managed_other *other = c->others; other != NULL; other = other->next) {
		if (bytes_eq(other->api_version, e->api_version)) {
			*ret = other->difference;
			return true;
		}
	}
	if (c->versions == NULL && !managed_knows_version(c->type, e->api_version))
		return false;
	to = schema_type_gvk(e->api_version, BYTES_STR(type_name(c->type)));
	if (c->versions != NULL || to.message != NULL)
		*ret = compare_in(c, e->api_version, to);
	return true;
}

void managed_note(struct managed_change *c, const struct managed_update *update,
		  struct managed_entries *entries)
{
	struct arena *a = c->arena;
	struct managed_entry writer = managed_writer(a, c->type, update);
	const struct field_set *own =
		managed_strip(a, field_set_union(a, c->difference.added, c->difference.modified));
	struct apply_difference d;
	struct managed_entry *e;

	for (size_t i = 0; i < entries->count; i++) {
		e = &entries->items[i];
		if (!managed_change_for(c, e, &d)) {
			e->set = NULL;
			continue;
		}
		e->set = field_set_difference(a, e->set, d.added);
		e->set = field_set_difference(a, e->set, d.modified);
		e->set = field_set_difference(a, e->set, d.removed);
	}
	if (own != NULL) {
		e = managed_entries_need(a, entries, &writer);
		e->set = field_set_union(a, e->set, own);
		e->time = BYTES_STR(arena_strdup(a, update->time));
	}
	managed_entries_sweep(entries);
	managed_entries_cap(a, entries);
}

/* A list with one empty entry: how a client clears it. */
static bool is_reset(const struct value *list)
{
	const struct value *entry = value_at(list, 0);

	if (value_count(list) != 1)
		return false;
	for (uint32_t i = 0; i < value_member_count(entry); i++) {
		if (!value_empty(&value_member_at(entry, i)->value))
			return false;
	}
	return true;
}

static void read_or_none(struct arena *a, const struct value *list, struct managed_entries *ret)
{
	struct err *e = managed_entries_read(a, list, ret);

	if (e != NULL)
		*ret = (struct managed_entries){ 0 };
	err_free(e);
}

/* A valid list of the client replaces the stored one, except through a subresource. */
static void take_entries(struct arena *a, const struct value *old_list, const struct value *list,
			 const char *subresource, struct managed_entries *ret)
{
	bool own = subresource == NULL || subresource[0] == '\0';
	struct err *e = NULL;

	*ret = (struct managed_entries){ 0 };
	if (own && is_reset(list))
		return;
	if (own)
		e = managed_entries_read(a, list, ret);
	if (!own || e != NULL || ret->count == 0)
		read_or_none(a, old_list, ret);
	err_free(e);
}

void managed_fields_track(struct arena *a, struct type t, const struct value *old,
			  struct value *object, const struct managed_update *update)
{
	struct value *meta = value_need_object(a, object, "metadata");
	struct managed_entries entries;
	struct managed_change c;
	scoped_arena sets = { 0 }; /* They are larger than the object, and only their text stays. */

	take_entries(&sets, value_path(old, "metadata.managedFields"),
		     value_get(meta, "managedFields"), update->subresource, &entries);
	value_remove(meta, "managedFields");
	if (entries.count == 0 && !value_empty(value_path(old, "metadata.uid")))
		return;
	managed_change_open(&c, &sets, t, update->subresource, old, object);
	c.versions = update->versions;
	managed_note(&c, update, &entries);
	managed_entries_write(a, &entries, meta);
}

void managed_fields_drop_times(struct arena *a, struct value *object)
{
	struct value *list = value_path(object, "metadata.managedFields");

	(void)a;
	for (uint32_t i = 0; i < value_item_count(list); i++) {
		if (value_item(list, i)->type == VALUE_OBJECT)
			value_remove(value_item(list, i), "time");
	}
}
