/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: the row `encryption`. [fields: unchecked] */
#include "api/server/settings/encryption.h"

#include <openssl/sha.h>

#include "api/machinery/codec/yaml.h"
#include "api/server/settings/rows.h"
#include "base/encoding.h"
#include "store/store.h"

const char *setting_base64(struct arena *a, struct bytes data)
{
	scoped_buf text = { 0 };

	buf_add_base64(&text, data);
	return arena_text(a, buf_bytes(&text));
}

struct value encryption_document(struct arena *a, struct bytes secret)
{
	const char *provider = "identity: {}", *text;
	struct value document;

	if (secret.len > 0)
		provider = arena_printf(a, "aesgcm: {keys: [{name: generated, secret: '%s'}]}",
					setting_base64(a, secret));
	text = arena_printf(
		a,
		"{apiVersion: apiserver.config.k8s.io/v1, kind: EncryptionConfiguration, "
		"resources: [{resources: [secrets], providers: [{%s}]}]}",
		provider);
	ASSERT(yaml_parse(a, BYTES_STR(text), &document) == NULL);
	return document;
}

/* The setting is stored before it takes effect, and its keys may protect another cluster too. */
static void digest_secrets(struct arena *a, struct value *v)
{
	struct value *secret = value_get(v, "secret");
	uint8_t digest[SHA256_DIGEST_LENGTH];

	for (size_t i = 0; i < value_count(v); i++)
		digest_secrets(a, v->type == VALUE_LIST ? value_item(v, i)
							: &value_member_at(v, i)->value);
	if (secret == NULL)
		return;
	SHA256(value_bytes(secret).data, value_bytes(secret).len, digest);
	*secret = value_str(setting_base64(a, BYTES(digest, sizeof(digest))));
}

struct err *setting_load_encryption(struct arena *a, const char *path, struct value *ret)
{
	TRY(setting_load_yaml(a, path, ret));
	TRY(err_wrap(setting_check_encryption(NULL, ret), "'%s'", path));
	digest_secrets(a, ret);
	return NULL;
}

struct err *setting_check_encryption(const struct setting *row, const struct value *document)
{
	struct encryption_plan plan;
	scoped_arena a = { 0 };

	return encryption_plan_make(&a, document, &plan);
}

/* The leader turns it into keys for all; the others only tell whether they could. */
struct err *setting_apply_encryption(const struct setting_change *c)
{
	return c->document == NULL ? NULL : setting_check_encryption(c->row, c->document);
}

struct err *encryption_admit(const struct value *before, const struct value *settings)
{
	if (value_get(settings, ENCRYPTION_SETTING) == NULL &&
	    value_get(before, ENCRYPTION_SETTING) != NULL)
		return SETTING_ERROR(
			"encryption cannot be unset: use 'tripod encryption off' or 'on'");
	return NULL;
}

struct value encryption_list_members(struct arena *a, const struct store_status *st)
{
	struct value list = value_list();

	for (const struct store_member *m = st->members; m < st->members + st->member_count; m++) {
		struct value *item = value_append(a, &list, value_object());

		value_set_str(a, item, "name", arena_strdup(a, m->name));
		value_set(a, item, "witness", value_bool(m->witness));
		value_set(a, item, "reachable", value_bool(m->reachable));
		value_set(a, item, "rewritten", value_int(m->rewritten_generation));
	}
	return list;
}
