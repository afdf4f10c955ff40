/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts kube-apiserver's storage format to Tripod's. Keys and most values are the same. But
 * kube-apiserver stores some kinds in a beta version, and applies defaults whenever it reads.
 */
#include "cli/migrate/migrant.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/convert.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/defaults.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "base/limits.h"
#include "proto/out/k8s_numbers.h"

#define ENCRYPTED_PREFIX "k8s:enc:"
#define CBOR_PREFIX      "\xd9\xd9\xf7"

/* ---- keys ---- */

const struct schema_kind *migrant_find_kind(const char *group, const char *plural)
{
	const struct schema *s = &schema_builtin;

	for (const struct schema_kind *k = s->kinds; k < s->kinds + s->kind_count; k++) {
		if (k->plural != 0 && strcmp(schema_string(s, k->plural), plural) == 0 &&
		    strcmp(type_group(kind_type(s, k)), group) == 0)
			return k;
	}
	return NULL;
}

static bool find_builtin(struct migrant *m, const char *rest)
{
	const struct schema *s = &schema_builtin;

	for (const struct schema_kind *k = s->kinds; k < s->kinds + s->kind_count; k++) {
		const char *prefix = schema_string(s, k->prefix), *group;
		size_t len = strlen(prefix);

		if (k->plural == 0 || (k->flags & KIND_NOT_STORED) != 0 ||
		    strncmp(rest, prefix, len) != 0 || rest[len] != '/')
			continue;
		m->type = kind_storage_type(s, k);
		m->kind = k;
		group = type_group(m->type);
		m->resource = arena_printf(m->a, "%s%s%s", schema_string(s, k->plural),
					   group[0] != '\0' ? "." : "", group);
		m->path = rest + len + 1;
		return true;
	}
	return false;
}

/* "group/plural/path" if the group has a dot, else "plural/path". */
static bool find_other(struct migrant *m, const char *rest)
{
	const char *end = strchr(rest, '/'), *plural;

	if (end == NULL)
		return false;
	m->resource = arena_strndup(m->a, rest, (size_t)(end - rest));
	if (strchr(m->resource, '.') != NULL) {
		plural = end + 1;
		end = strchr(plural, '/');
		if (end == NULL)
			return false;
		m->resource =
			arena_printf(m->a, "%.*s.%s", (int)(end - plural), plural, m->resource);
	}
	m->path = end + 1;
	m->type = (struct type){ &custom_any.schema, custom_any.schema.messages };
	return true;
}

bool migrant_init(struct migrant *m, struct arena *a, const char *key)
{
	*m = (struct migrant){ .a = a };
	if (!bytes_has_prefix(BYTES_STR(key), BYTES_STR(KEYS_ROOT)))
		return false;
	key += strlen(KEYS_ROOT);
	if (!find_builtin(m, key) && !find_other(m, key))
		return false;
	m->name = arena_printf(a, "%s/%s", m->resource, m->path);
	return true;
}

/* ---- versions ---- */

static void move_member(struct arena *a, struct value *from, const char *name, struct value *to,
			const char *new_name)
{
	struct value moved;

	if (value_get(from, name) == NULL)
		return;
	moved = *value_get(from, name);
	value_remove(from, name);
	value_set(a, to, new_name, moved);
}

/*
 * v1beta1 has once in the spec what all versions have in common (apiextensions/v1/conversion.go). [fields: unchecked]
 */
static struct err *upgrade_definition(struct arena *a, struct value *spec)
{
	static const char *const shared[] = { "schema", "subresources", "additionalPrinterColumns",
					      "selectableFields" };
	struct value *versions, *conversion, webhook = value_object();
	scoped_buf copied = { 0 };

	if (value_count(value_get(spec, "versions")) == 0)
		return err_new(ERR_CORRUPT, "it has no versions");
	value_remove(spec, "version");
	move_member(a, spec, "validation", spec, "schema");
	if (value_get(spec, "preserveUnknownFields") == NULL)
		value_set(a, spec, "preserveUnknownFields", value_bool(true));
	versions = value_get(spec, "versions");
	for (size_t j = 0; j < ARRAY_SIZE(shared); j++) {
		if (value_get(spec, shared[j]) != NULL)
			json_write(&copied, value_get(spec, shared[j]));
	}
	if (value_count(versions) * copied.len > (size_t)LIMIT_REQUEST_BYTES)
		return err_new(ERR_TOO_LARGE, "Tripod stores the schema once for each version");
	for (size_t i = 0; i < value_count(versions); i++) {
		struct value *version = value_at(versions, i), *columns;

		if (version == NULL || version->type != VALUE_OBJECT)
			return err_new(ERR_CORRUPT, "a version is not an object");
		for (size_t j = 0; j < ARRAY_SIZE(shared); j++) {
			if (value_get(spec, shared[j]) != NULL)
				value_set(a, version, shared[j],
					  value_copy(a, value_get(spec, shared[j])));
		}
		columns = value_get(version, "additionalPrinterColumns");
		for (size_t j = 0; j < value_count(columns); j++)
			move_member(a, value_at(columns, j), "JSONPath", value_at(columns, j),
				    "jsonPath");
	}
	for (size_t j = 0; j < ARRAY_SIZE(shared); j++)
		value_remove(spec, shared[j]);
	conversion = value_get(spec, "conversion");
	move_member(a, conversion, "webhookClientConfig", &webhook, "clientConfig");
	move_member(a, conversion, "conversionReviewVersions", &webhook,
		    "conversionReviewVersions");
	if (value_count(&webhook) > 0)
		value_set(a, conversion, "webhook", webhook);
	return NULL;
}

/* Betas that are read as v1: those that Kubernetes stores today, and those with the same fields. */
static bool is_known_beta(const struct migrant *m, struct bytes api_version)
{
	return bytes_eq_str(api_version,
			    schema_string(&schema_builtin, m->kind->storage_version)) ||
	       bytes_eq_str(api_version, "apiregistration.k8s.io/v1beta1") ||
	       (bytes_eq_str(api_version, "certificates.k8s.io/v1beta1") &&
		migrant_is(m, "clustertrustbundles.certificates.k8s.io")) ||
	       (bytes_eq_str(api_version, "resource.k8s.io/v1beta2") &&
		migrant_is(m, "devicetaintrules.resource.k8s.io")) ||
	       bytes_eq_str(api_version, "storagemigration.k8s.io/v1beta1");
}

static struct err *find_type(const struct migrant *m, struct bytes api_version, struct bytes kind,
			     struct type *ret)
{
	*ret = is_known_beta(m, api_version) ? m->type : schema_type_gvk(api_version, kind);
	if (ret->message == NULL || !bytes_eq_str(kind, type_name(m->type)))
		return err_new(ERR_UNIMPLEMENTED, "it is stored as %s of %s",
			       arena_text(m->a, kind), arena_text(m->a, api_version));
	return NULL;
}

/* ---- values ---- */

/* The decoder skips unknown fields. It has accepted the message, which bounds the depth. */
static const char *find_unknown_field(struct arena *a, struct type t, struct bytes message)
{
	const char *found = NULL;
	struct wire_field f;
	uint16_t hint = 0;

	if (message.len == 0)
		return NULL;
	for (struct wire w = wire_open(message); found == NULL && wire_next(&w, &f);) {
		const struct schema_field *field = type_find_number(t, f.number, &hint);

		if (f.type == WIRE_BYTES ? f.payload.len == 0 : f.varint == 0)
			continue;
		if (field == NULL)
			return arena_printf(a, "field %u of %s", f.number, type_name(t));
		if (field->type == FIELD_MESSAGE && f.type == WIRE_BYTES)
			found = find_unknown_field(
				a, type_of_field(t, field),
				field->shape == SHAPE_MAP ? wire_payload(f.payload, NUMBER_OF_VALUE)
							  : f.payload);
	}
	return found;
}

/* Kubernetes has no limit of values, so an object that the store can take may have any number. */
static bool fits_store(struct bytes stored)
{
	return stored.len <= (size_t)LIMIT_REQUEST_BYTES;
}

static struct err *decode_protobuf(struct migrant *m, struct bytes stored, struct type *ret_type)
{
	struct codec_envelope envelope;

	if (m->kind == NULL || migrant_is(m, "customresourcedefinitions.apiextensions.k8s.io"))
		return err_new(ERR_UNIMPLEMENTED, "it is stored as protobuf instead of JSON");
	TRY(codec_envelope_open(stored, &envelope));
	TRY(find_type(m, envelope.api_version, envelope.kind, ret_type));
	TRY(fits_store(stored)
		    ? codec_protobuf_read(m->a, *ret_type, envelope.raw, false, &m->value)
		    : codec_protobuf_read_request(m->a, *ret_type, envelope.raw, &m->value));
	m->dropped = find_unknown_field(m->a, *ret_type, envelope.raw);
	return NULL;
}

static struct err *decode_json(struct migrant *m, struct bytes stored, struct type *ret_type)
{
	struct codec_problems problems = { 0 };
	struct bytes api_version, kind;

	if (!fits_store(stored))
		TRY(json_check_values(stored));
	TRY(json_parse(m->a, stored, &m->value));
	api_version = value_get_bytes(&m->value, "apiVersion");
	kind = value_get_bytes(&m->value, "kind");
	if (api_version.len == 0 || kind.len == 0)
		return err_new(ERR_CORRUPT, "it has no apiVersion or kind");
	if (m->kind != NULL) {
		TRY(find_type(m, api_version, kind, ret_type));
		if (bytes_eq_str(api_version, "apiextensions.k8s.io/v1beta1"))
			TRY(upgrade_definition(m->a, value_get(&m->value, "spec")));
		value_remove(&m->value, "apiVersion");
		value_remove(&m->value, "kind");
	}
	TRY(codec_normalize(m->a, *ret_type, &m->value, &problems));
	m->dropped = problems.count > 0 ? problems.items[0] : NULL;
	return NULL;
}

static struct err *check_identity(const struct migrant *m)
{
	const char *ns = metadata_namespace(m->a, &m->value),
		   *name = metadata_name(m->a, &m->value);
	bool namespaced = m->kind != NULL ? (m->kind->flags & KIND_NAMESPACED) != 0 : ns[0] != '\0';

	if (name[0] == '\0' || strchr(name, '/') != NULL || namespaced != (ns[0] != '\0') ||
	    strcmp(m->path, namespaced ? arena_printf(m->a, "%s/%s", ns, name) : name) != 0)
		return err_new(ERR_CORRUPT, "its name is not that of its key");
	if (metadata_uid_bytes(&m->value).len == 0)
		return err_new(ERR_CORRUPT, "it has no uid");
	return NULL;
}

struct err *migrant_decode(struct migrant *m, struct bytes stored)
{
	struct type from = m->type;

	if (bytes_has_prefix(stored, BYTES_STR(ENCRYPTED_PREFIX)))
		return err_new(ERR_FORBIDDEN, "it is encrypted");
	if (bytes_has_prefix(stored, BYTES_STR(CBOR_PREFIX)))
		return err_new(ERR_UNIMPLEMENTED, "it is stored as CBOR");
	TRY(codec_is_envelope(stored) ? decode_protobuf(m, stored, &from)
				      : decode_json(m, stored, &from));
	TRY(check_identity(m));
	if (m->kind != NULL) {
		TRY(convert_value(m->a, from, m->type, &m->value));
		defaults_apply(&(struct defaults){ .arena = m->a }, m->type, &m->value);
	}
	value_remove(value_get(&m->value, "metadata"), "resourceVersion");
	value_remove(value_get(&m->value, "metadata"), "selfLink");
	return NULL;
}

void migrant_encode(struct migrant *m, struct buf *out)
{
	if (m->kind == NULL || (m->kind->flags & KIND_STORAGE_JSON) != 0)
		codec_json_write(m->type, &m->value, &(struct codec_json_options){ 0 }, out);
	else
		codec_storage_write(m->type, NULL, &m->value, out);
}
