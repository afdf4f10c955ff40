/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validation of ObjectMeta (facts: validation.tsv, ObjectMeta). The rules of creation run on
 * every write; the rules of updates compare with the stored object.
 *
 * Two rules are elsewhere: update.c rejects a missing resourceVersion and a changed name or
 * namespace before validation, and restores creationTimestamp.
 */
#include "api/server/strategy/object_meta.h"

#include "api/machinery/metadata.h"
#include "api/server/strategy/rules.h"

#define ANNOTATIONS_BYTES_MAX 262144
#define MANAGER_BYTES_MAX     128
#define SUBRESOURCE_BYTES_MAX 256

/* ---- names ---- */

/* generateName may end with a dash, a name may not. */
static struct bytes mask_trailing_dash(struct arena *a, struct bytes name)
{
	if (name.len < 2 || name.data[name.len - 1] != '-')
		return name;
	return BYTES_STR(arena_printf(a, "%.*sa", (int)name.len - 2, (const char *)name.data));
}

static void check_name(struct field_errors *e, const char *path, struct bytes name, bool prefix,
		       enum format format)
{
	struct format_messages m;

	format_check(e->arena, format, prefix ? mask_trailing_dash(e->arena, name) : name, &m);
	for (size_t i = 0; i < m.count; i++)
		field_invalid_text(e, path, name, "%s", m.items[i]);
}

void name_dns_subdomain(struct field_errors *errors, const char *path, struct bytes name,
			bool prefix)
{
	check_name(errors, path, name, prefix, FORMAT_DNS1123_SUBDOMAIN);
}

void name_dns_label(struct field_errors *errors, const char *path, struct bytes name, bool prefix)
{
	check_name(errors, path, name, prefix, FORMAT_DNS1123_LABEL);
}

void name_ip(struct field_errors *errors, const char *path, struct bytes name, bool prefix)
{
	check_name(errors, path, name, false, FORMAT_IP_STRICT);
}

void name_path_segment(struct field_errors *errors, const char *path, struct bytes name,
		       bool prefix)
{
	/* generateName may be "." or "..", since the server appends a suffix. */
	if (!prefix || (!bytes_eq_str(name, ".") && !bytes_eq_str(name, "..")))
		check_name(errors, path, name, false, FORMAT_PATH_SEGMENT);
}

/* ---- labels and annotations ---- */

void check_labels(struct field_errors *e, const struct field_path *p, const struct value *labels)
{
	for (EACH(i, labels)) {
		check_text(e, p, member_key(value_member_at(labels, i)), FORMAT_LABEL_KEY);
		check_text(e, p, value_bytes(&value_member_at(labels, i)->value),
			   FORMAT_LABEL_VALUE);
	}
}

void check_annotations(struct field_errors *e, const struct field_path *p,
		       const struct value *annotations)
{
	size_t total = 0;

	for (EACH(i, annotations)) {
		struct bytes key = member_key(value_member_at(annotations, i));
		struct format_messages m;

		total += key.len + value_bytes(&value_member_at(annotations, i)->value).len;
		format_check(e->arena, FORMAT_LABEL_KEY, lower_case(e->arena, key), &m);
		for (size_t j = 0; j < m.count; j++)
			bad_text(e, p, key, "%s", m.items[j]);
	}
	if (total > ANNOTATIONS_BYTES_MAX)
		bad_too_long(e, p, ANNOTATIONS_BYTES_MAX);
}

/* ---- owner references ---- */

/* "v1" and "group/v1" are valid; "", "group/" and "a/b/c" are not. */
static bool has_version(struct bytes api_version)
{
	size_t slashes = 0;

	for (size_t i = 0; i < api_version.len; i++)
		slashes += api_version.data[i] == '/';
	return api_version.len > 0 && slashes <= 1 && api_version.data[api_version.len - 1] != '/';
}

static void check_owner(struct field_errors *e, const struct field_path *p, const struct value *ref)
{
	static const char *const not_empty[] = { "kind", "name", "uid" };
	const struct value *version = value_get(ref, "apiVersion");
	const struct value empty = value_str("");

	if (!has_version(value_bytes(version)))
		bad_text(e, IN(p, "apiVersion"), value_bytes(version), "version must not be empty");
	for (size_t i = 0; i < ARRAY_SIZE(not_empty); i++) {
		if (value_empty(value_get(ref, not_empty[i])))
			bad_value(e, IN(p, not_empty[i]), &empty, "must not be empty");
	}
	if (value_is(version, "v1") && value_is(value_get(ref, "kind"), "Event"))
		bad_object(e, p, K8S_META_V1_OWNER_REFERENCE, false, ref,
			   "/v1, Kind=Event is disallowed from being an owner");
}

static void check_owners(struct field_errors *e, const struct field_path *p,
			 const struct value *refs)
{
	const struct value *controller = NULL;

	for (size_t i = 0; i < value_count(refs) && !field_errors_full(e); i++) {
		const struct value *ref = value_at(refs, i);

		check_owner(e, p, ref);
		if (!value_true(value_get(ref, "controller")))
			continue;
		if (controller == NULL) {
			controller = ref;
			continue;
		}
		bad_object(e, p, K8S_META_V1_OWNER_REFERENCE, false, refs,
			   arena_printf(e->arena,
					"Only one reference can have Controller set to true. Found "
					"\"true\" in references for %s/%s and %s/%s",
					value_get_cstr(e->arena, controller, "kind"),
					value_get_cstr(e->arena, controller, "name"),
					value_get_cstr(e->arena, ref, "kind"),
					value_get_cstr(e->arena, ref, "name")));
	}
}

/* ---- finalizers ---- */

void check_finalizer_name(struct field_errors *e, const struct field_path *p,
			  const struct value *name)
{
	static const char *const standard[] = { "kubernetes", FINALIZER_ORPHAN,
						FINALIZER_FOREGROUND, NULL };
	struct bytes text = value_bytes(name);

	if (memchr(text.data != NULL ? (const char *)text.data : "", '/', text.len) == NULL &&
	    !text_in(text, standard))
		bad_text(e, p, text,
			 "name is neither a standard finalizer name nor is it fully qualified");
}

static void check_finalizers(struct field_errors *e, const struct field_path *p,
			     const struct value *list)
{
	for (EACH(i, list))
		check_text(e, p, value_bytes(value_at(list, i)), FORMAT_LABEL_KEY);
	if (value_list_has(list, BYTES_STR(FINALIZER_ORPHAN)) &&
	    value_list_has(list, BYTES_STR(FINALIZER_FOREGROUND)))
		bad_value(e, p, list, "finalizer orphan and foregroundDeletion cannot be both set");
}

static void check_finalizer_names(struct field_errors *e, const struct field_path *p,
				  const struct value *list)
{
	for (EACH(i, list))
		check_finalizer_name(e, AT(p, i), value_at(list, i));
}

static void check_no_new_finalizers(struct field_errors *e, const struct field_path *p,
				    const struct value *list, const struct value *old)
{
	const char **extra = arena_alloc(e->arena, (value_count(list) + 1) * sizeof(*extra));
	const struct value before = text_set(e->arena, old);
	scoped_buf text = { 0 };
	size_t count = 0;

	for (EACH(i, list)) {
		if (value_get_key(&before, value_bytes(value_at(list, i))) == NULL)
			extra[count++] = value_cstr(e->arena, value_at(list, i));
	}
	if (count == 0)
		return;
	qsort(extra, count, sizeof(*extra), text_compare);
	for (size_t i = 0; i < count; i++)
		buf_printf(&text, "%s\"%s\"", i > 0 ? ", " : "", extra[i]);
	bad_forbidden(e, p,
		      "no new finalizers can be added if the object is being deleted, found new "
		      "finalizers []string{%.*s}",
		      BYTES_ARGS(text));
}

/* ---- managed fields ---- */

static void check_manager(struct field_errors *e, const struct field_path *p,
			  const struct value *manager)
{
	struct bytes t = value_bytes(manager);

	if (t.len > MANAGER_BYTES_MAX)
		bad_too_long(e, p, MANAGER_BYTES_MAX);
	for (size_t i = 0; i < t.len; i++) {
		if (t.data[i] < 0x20 || t.data[i] == 0x7f)
			bad_text(e, p, t, "invalid character U+%04X (at position %zu)", t.data[i],
				 i);
	}
}

static void check_managed_fields(struct field_errors *e, const struct field_path *p,
				 const struct value *list)
{
	for (EACH(i, list)) {
		const struct value *entry = value_at(list, i),
				   *operation = value_get(entry, "operation");
		const struct value *form = value_get(entry, "fieldsType");

		if (!value_is(operation, "Apply") && !value_is(operation, "Update"))
			bad_text(e, IN(AT(p, i), "operation"), value_bytes(operation),
				 "must be `Apply` or `Update`");
		if (!value_empty(form) && !value_is(form, "FieldsV1"))
			bad_text(e, IN(AT(p, i), "fieldsType"), value_bytes(form),
				 "must be `FieldsV1`");
		check_manager(e, IN(AT(p, i), "manager"), value_get(entry, "manager"));
		check_too_long(e, AT(p, i), entry, "subresource", SUBRESOURCE_BYTES_MAX);
	}
}

/* ---- validation of ObjectMeta ---- */

static void check_namespace(struct field_errors *e, const struct field_path *p,
			    const struct value *meta, bool namespaced)
{
	const struct value *ns = value_get(meta, "namespace");

	if (namespaced)
		check_required_format(e, p, meta, "namespace", FORMAT_DNS1123_LABEL);
	else if (!value_empty(ns))
		bad_forbidden(e, IN(p, "namespace"), "not allowed on this type");
}

static void check_names(struct field_errors *e, const struct field_path *p,
			const struct value *meta, name_rule *rule)
{
	const struct value *prefix = value_get(meta, "generateName"),
			   *name = value_get(meta, "name");

	if (!value_empty(prefix))
		rule(e, field_path_text(e->arena, IN(p, "generateName")), value_bytes(prefix),
		     true);
	if (value_empty(name))
		bad_required(e, IN(p, "name"), "name or generateName is required");
	else
		rule(e, field_path_text(e->arena, IN(p, "name")), value_bytes(name), false);
}

void validate_generic_meta(const struct value *meta, bool namespaced, name_rule *rule,
			   const char *path, struct field_errors *errors)
{
	const struct field_path *p = ROOT(path);

	check_names(errors, p, meta, rule);
	check_namespace(errors, p, meta, namespaced);
	check_not_negative(errors, p, meta, "generation");
	check_labels(errors, IN(p, "labels"), value_get(meta, "labels"));
	check_annotations(errors, IN(p, "annotations"), value_get(meta, "annotations"));
	check_owners(errors, IN(p, "ownerReferences"), value_get(meta, "ownerReferences"));
	check_finalizers(errors, IN(p, "finalizers"), value_get(meta, "finalizers"));
	check_managed_fields(errors, IN(p, "managedFields"), value_get(meta, "managedFields"));
}

void validate_object_meta(const struct value *meta, bool namespaced, name_rule *rule,
			  const char *path, struct field_errors *errors)
{
	validate_generic_meta(meta, namespaced, rule, path, errors);
	check_finalizer_names(errors, IN(ROOT(path), "finalizers"), value_get(meta, "finalizers"));
}

void validate_generic_meta_update(const struct value *meta, const struct value *old,
				  const char *path, struct field_errors *errors)
{
	static const char *const fixed[] = { "name", "namespace", "uid", "deletionTimestamp",
					     "deletionGracePeriodSeconds" };
	const struct value *generation = value_get(meta, "generation");
	const struct field_path *p = ROOT(path);

	if (value_get(old, "deletionTimestamp") != NULL)
		check_no_new_finalizers(errors, IN(p, "finalizers"), value_get(meta, "finalizers"),
					value_get(old, "finalizers"));
	if (value_integer(generation) < value_integer(value_get(old, "generation")))
		bad_int(errors, IN(p, "generation"), value_integer(generation),
			"must not be decremented");
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
		check_immutable_text(errors, IN(p, fixed[i]), value_get(meta, fixed[i]),
				     value_get(old, fixed[i]));
	check_labels(errors, IN(p, "labels"), value_get(meta, "labels"));
	check_annotations(errors, IN(p, "annotations"), value_get(meta, "annotations"));
	check_owners(errors, IN(p, "ownerReferences"), value_get(meta, "ownerReferences"));
	check_managed_fields(errors, IN(p, "managedFields"), value_get(meta, "managedFields"));
}

void validate_object_meta_update(const struct value *meta, const struct value *old,
				 const char *path, struct field_errors *errors)
{
	validate_generic_meta_update(meta, old, path, errors);
	check_finalizer_names(errors, IN(ROOT(path), "finalizers"), value_get(meta, "finalizers"));
}

void check_object_meta_update(struct field_errors *e, const struct value *object,
			      const struct value *old)
{
	validate_object_meta_update(value_get(object, "metadata"), value_get(old, "metadata"),
				    "metadata", e);
}

void restore_meta(struct api_request *r, const char *members)
{
	struct value *meta = value_need_object(r->a, &r->object, "metadata");
	const struct value *old = value_get(&r->old, "metadata");

	while (*members != '\0') {
		size_t len = strcspn(members, " ");

		value_take(r->a, meta, old, arena_strndup(r->a, members, len));
		members += len + (members[len] == ' ');
	}
}
