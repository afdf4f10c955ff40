/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: SettingsSecret, an admission plugin of our own, and the endpoint's view of the Secret.
 *
 *   create (an administrator) -> update (also service accounts with cluster-admin) -> delete: the settings stay
 *
 * No service account has access to the settings until an administrator delegates them by creating the Secret.
 * A key of the store records that, since an earlier release let others create a Secret of this name.
 * That key changes only together with the Secret, whose revision guards both. [fields: unchecked]
 */
#include "api/server/settings/secret.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/settings_map.h"
#include "api/server/admission.h"
#include "api/server/login/login.h"
#include "api/server/settings/stored.h"

#define SECRET_KEY    KEYS_SECRETS SETTINGS_NAMESPACE "/" SETTINGS_SECRET
#define DELEGATED_KEY CLUSTER_SETTINGS_KEY "-delegated"

/* ---- writes of the Secret ---- */

/* The check of keys replaces a former name, which could then not be unset by removing its line. */
static struct err *check_names(struct arena *a, const struct value *document,
			       const struct value *settings)
{
	for (size_t i = 0; i < value_member_count(document); i++) {
		const char *name = arena_text(a, member_key(value_member_at(document, i)));

		if (value_get(settings, name) == NULL)
			return SETTING_ERROR("%s: use the name that 'tripod settings list' shows",
					     name);
	}
	return NULL;
}

static struct err *commit_document(struct api_request *r)
{
	struct value body = value_object(), old, document, before, kept, *settings;
	int64_t revision;

	TRY(settings_secret_parse(r->a, &r->object, &document));
	err_free(settings_secret_parse(r->a, &r->old, &old)); /* Without it, nothing is unset. */
	TRY(settings_stored_read(r, &before, &revision));
	json_numbers(&before);
	settings = value_set(r->a, &body, "settings", value_copy(r->a, &before));
	kept = settings_secret_merge(r->a, &old, &document, settings);
	VALUE_FOR(name, &kept)
		request_warn(r, "%s keeps its value until 'tripod settings unset'",
			     value_cstr(r->a, name));
	TRY(cluster_settings_admit(r->a, &before, settings));
	TRY(settings_commit(r, &before, revision, &body));
	return check_names(r->a, &document, settings);
}

/* Not as "Invalid", after which Flux and kubectl with `force` delete an object. */
static struct err *admit_document(struct admission *ad)
{
	const struct login *login = login_of(ad->r->server);
	scoped_err struct err *e = NULL;

	if (login == NULL || login->authority == NULL)
		return admission_forbid(
			ad, "the masters' manifests and controllers cannot change the settings");
	e = commit_document(ad->r);
	return e == NULL ? NULL : admission_forbid(ad, SETTINGS_SECRET_FILE ": %s", e->message);
}

static struct err *admit_creation(struct admission *ad)
{
	if (!cluster_settings_allow(ad->r))
		return admission_forbid(ad,
					"only a user with the role cluster-admin may create it; "
					"then service accounts with that role may change it");
	commit_put(ad->r->a, &ad->r->commit, DELEGATED_KEY, BYTES_STR("true"));
	return admit_document(ad);
}

static bool changes_data(struct api_request *r)
{
	return !value_equal(r->a, value_get(&r->object, "data"), value_get(&r->old, "data"));
}

struct err *settings_secret_validate(struct admission *ad)
{
	struct api_request *r = ad->r;
	const bool deletes = ad->operation == OPERATION_DELETE;

	if (!admission_is(ad, ad->operation, "", "secrets") ||
	    strcmp(r->at.ns, SETTINGS_NAMESPACE) != 0 ||
	    !bytes_eq_str(metadata_name_bytes(deletes ? &r->old : &r->object), SETTINGS_SECRET))
		return NULL;
	if (!deletes && value_true(value_get(&r->object, "immutable")) &&
	    !value_true(value_get(&r->old, "immutable")))
		return admission_forbid(
			ad, "it cannot be immutable, since 'tripod settings' changes it");
	if (ad->operation == OPERATION_CREATE)
		return admit_creation(ad);
	if (!api_key_exists(r, DELEGATED_KEY)) {
		if (deletes || !changes_data(r)) /* Such as the removal of a finalizer. */
			return NULL;
		return admission_forbid(
			ad, "it has no effect on the settings: delete it and create it again");
	}
	if (!api_has_all_rights(r->server, &r->user, r->a))
		return admission_forbid(ad,
					"it holds the cluster's settings, and user \"%s\" lacks "
					"the role cluster-admin",
					r->user.name);
	if (deletes) {
		commit_delete(r->a, &r->commit, DELEGATED_KEY);
		request_warn(r, "the settings keep their values");
		return NULL;
	}
	return changes_data(r) ? admit_document(ad) : NULL;
}

/* ---- for the endpoint ---- */

struct stored_secret {
	struct type type;
	struct value object, document;
	int64_t revision;
};

/* The document of an unreadable Secret is empty, so that it never prevents a command. */
static struct stored_secret read_secret(struct api_request *r)
{
	struct store_kv *kv = store_get_now(api_store(r->server), BYTES_STR(SECRET_KEY), NULL);
	struct stored_secret s = { .document = value_object() };

	if (kv != NULL && api_key_exists(r, DELEGATED_KEY)) {
		const void *copy = arena_dup(r->a, store_kv_value(kv).data, kv->value_len);

		s.revision = kv->mod_revision;
		err_free(codec_storage_read(r->a, BYTES(copy, kv->value_len), &s.type, &s.object)
				 ?: settings_secret_parse(r->a, &s.object, &s.document));
	}
	store_kv_unref(kv);
	return s;
}

struct value settings_secret_names(struct api_request *r)
{
	const struct stored_secret s = read_secret(r);
	struct value names = value_list();

	for (size_t i = 0; i < value_member_count(&s.document); i++)
		value_append(r->a, &names, value_text(member_key(value_member_at(&s.document, i))));
	return names;
}

void settings_secret_drop_changed(struct api_request *r, const struct value *before,
				  const struct value *after)
{
	struct stored_secret s = read_secret(r);
	struct value rest = value_object(), old = value_copy(r->a, before), file;
	scoped_buf yaml = { 0 }, out = { 0 };
	const char *json;

	json_numbers(&old);
	for (size_t i = 0; i < value_member_count(&s.document); i++) {
		const char *name = arena_text(r->a, member_key(value_member_at(&s.document, i)));

		if (value_get(after, name) != NULL &&
		    value_equal(r->a, value_get(&old, name), value_get(after, name)))
			value_take(r->a, &rest, &s.document, name);
	}
	if (value_member_count(&rest) == value_member_count(&s.document))
		return;
	json = arena_json_text(r->a, &rest);
	yaml_from_json(BYTES_STR(json), &yaml);
	file = value_text(buf_bytes(&yaml));
	file.type = VALUE_BYTES;
	value_set(r->a, value_get(&s.object, "data"), SETTINGS_SECRET_FILE, file);
	codec_storage_write(s.type, "v1", &s.object, &out);
	commit_expect_revision(r->a, &r->commit, SECRET_KEY, s.revision);
	commit_put(r->a, &r->commit, SECRET_KEY,
		   BYTES(arena_dup(r->a, out.data, out.len), out.len));
}
