/* SPDX-License-Identifier: Apache-2.0 */
/* step: Secret: its keys, and the required data of each type. */
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/acme.h"
#include "api/server/strategy/warnings.h"

#define DATA_BYTES_MAX 1048576
#define FIXED          "field is immutable when `immutable` is set"

static void require_key(struct field_errors *e, const struct value *data, const char *key)
{
	if (value_get(data, key) == NULL)
		bad_required(e, KEY(ROOT("data"), BYTES_STR(key)), "");
}

/* The key must exist and contain JSON. */
static void require_json(struct field_errors *e, const struct value *data, const char *key)
{
	const struct value *text = value_get(data, key);
	struct value parsed;
	struct err *bad;

	if (text == NULL) {
		require_key(e, data, key);
		return;
	}
	if (value_bytes(text).len > DATA_BYTES_MAX) /* It is refused for its size. */
		return;
	bad = json_parse(e->arena, value_bytes(text), &parsed);
	if (bad != NULL)
		bad_text(e, KEY(ROOT("data"), BYTES_STR(key)),
			 BYTES_STR("<secret contents redacted>"), "%s", bad->message);
	else if (parsed.type != VALUE_OBJECT && parsed.type != VALUE_NULL)
		bad_text(e, KEY(ROOT("data"), BYTES_STR(key)),
			 BYTES_STR("<secret contents redacted>"),
			 "json: cannot unmarshal %s into Go value of type map[string]interface {}",
			 parsed.type == VALUE_LIST     ? "array"
			 : parsed.type == VALUE_STRING ? "string"
			 : parsed.type == VALUE_BOOL   ? "bool"
						       : "number");
	err_free(bad);
}

static void check_type(struct field_errors *e, const struct value *object)
{
	static const char account[] = "kubernetes.io/service-account.name";
	const struct value *type = value_get(object, "type"), *data = value_get(object, "data");

	if (value_is(type, "kubernetes.io/service-account-token")) {
		if (value_empty(metadata_annotation(object, account)))
			bad_required(e, KEY(ROOT("metadata.annotations"), BYTES_STR(account)), "");
	} else if (value_is(type, "kubernetes.io/dockercfg")) {
		require_json(e, data, ".dockercfg");
	} else if (value_is(type, "kubernetes.io/dockerconfigjson")) {
		require_json(e, data, ".dockerconfigjson");
	} else if (value_is(type, "kubernetes.io/basic-auth")) {
		if (value_get(data, "username") == NULL && value_get(data, "password") == NULL) {
			require_key(e, data, "username");
			require_key(e, data, "password");
		}
	} else if (value_is(type, "kubernetes.io/ssh-auth")) {
		if (value_empty(value_get(data, "ssh-privatekey")))
			bad_required(e, KEY(ROOT("data"), BYTES_STR("ssh-privatekey")), "");
	} else if (value_is(type, "kubernetes.io/tls")) {
		require_key(e, data, "tls.crt");
		require_key(e, data, "tls.key");
	}
}

/* An invalid setting would stop renewals, and close the listeners that have certificates by ACME. */
static void check_settings(const struct value *object, struct field_errors *e)
{
	scoped_err struct err *wrong = NULL;
	struct acme_settings settings;

	if (!bytes_eq_str(metadata_namespace_bytes(object), ACME_NAMESPACE) ||
	    !bytes_eq_str(metadata_name_bytes(object), ACME_SETTINGS))
		return;
	wrong = acme_settings_read(e->arena, object, &settings);
	if (wrong != NULL)
		bad_forbidden(e, ROOT("data"), "%s", wrong->message);
}

static void check_secret(const struct value *object, struct field_errors *e)
{
	const struct value *data = value_get(object, "data");
	size_t total = 0;

	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	for (EACH(i, data)) {
		struct bytes key = member_key(value_member_at(data, i));

		check_text(e, KEY(ROOT("data"), key), key, FORMAT_CONFIG_MAP_KEY);
		total += value_bytes(&value_member_at(data, i)->value).len;
	}
	if (total > DATA_BYTES_MAX)
		bad_too_long(e, ROOT("data"), DATA_BYTES_MAX);
	check_type(e, object);
}

static void validate_secret(const struct value *object, struct field_errors *e)
{
	check_secret(object, e);
	check_settings(object, e);
}

static void validate_secret_update(const struct value *object, const struct value *old,
				   struct field_errors *e)
{
	const struct value *data = value_get(object, "data"), *before = value_get(old, "data");

	check_object_meta_update(e, object, old);
	check_immutable_text(e, ROOT("type"), value_get(object, "type"), value_get(old, "type"));
	if (value_true(value_get(old, "immutable"))) {
		if (!value_true(value_get(object, "immutable")))
			bad_forbidden(e, ROOT("immutable"), FIXED);
		if ((value_count(data) > 0 || value_count(before) > 0) &&
		    (data == NULL || before == NULL || !value_equal(e->arena, data, before)))
			bad_forbidden(e, ROOT("data"), FIXED);
	}
	check_secret(object, e);
	if (!value_same_text(data, before, ACME_SETTINGS_KEY))
		check_settings(object, e);
}

/* An update without a type keeps the old type. */
static void prepare_secret_update(struct api_request *r)
{
	const struct value *type = value_get(&r->old, "type");

	if (value_empty(value_get(&r->object, "type")) && type != NULL)
		value_set(r->a, &r->object, "type", *type);
}

const struct strategy secret_strategy = {
	.group = "",
	.kind = "Secret",
	.prepare_update = prepare_secret_update,
	.validate = validate_secret,
	.validate_update = validate_secret_update,
	.warn = warn_secret,
};
