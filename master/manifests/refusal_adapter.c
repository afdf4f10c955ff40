/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: what follows when server-side apply refuses an object. Its messages are those of Kubernetes, and are the
 * only place where it names the fields.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/helm_chart.h"
#include "master/manifests/manifest.h"

#define PRUNED_MAX 8 /* Each costs a call and a copy of the object. */
#define NO_STRING  "expected string, got &value.valueUnstructured{Value:"

const char *manifest_refusal_explain(struct arena *a, const char *message)
{
	scoped_buf out = { 0 };

	for (const char *at; (at = strstr(message, NO_STRING)) != NULL;) {
		const char *got = at + strlen(NO_STRING);

		buf_add(&out, message, (size_t)(at - message));
		buf_add_str(&out, "must be a string");
		if (got[0] != '[' && strncmp(got, "map[", 4) != 0)
			buf_add_str(&out, ", so put the value in quotes");
		message = strchrnul(got, '\n');
	}
	buf_add_str(&out, message);
	return arena_text(a, buf_bytes(&out));
}

/* An upgrade without its values could delete the volumes of a release. */
static bool may_be_values(const struct member *m)
{
	const struct bytes text = value_bytes(&m->value);

	return value_count(&m->value) > 0 || bytes_has_prefix(member_key(m), BYTES_STR("value")) ||
	       (text.len > 0 && memchr(text.data, '\n', text.len) != NULL);
}

const char *manifest_refusal_prune(struct arena *a, struct manifest_object *o, const char *message)
{
	const char *end = strstr(message, ": field not declared in schema"), *path, *key, *json;
	scoped_arena scratch = { 0 };
	struct value *object, *spec;
	struct member *m;

	if (end == NULL || strcmp(o->api_version, HELM_GROUP "/v1") != 0 || o->pruned == PRUNED_MAX)
		return NULL;
	path = arena_strndup(&scratch, message, (size_t)(end - message));
	key = strstr(strrchr(path, ' ') ?: path, ".spec.");
	if (key == NULL)
		return NULL;
	key += strlen(".spec.");
	object = helm_object_read(&scratch, o->json);
	spec = value_get(object, "spec");
	m = value_member(spec, BYTES_STR(key));
	if (m == NULL || may_be_values(m))
		return NULL;
	value_remove_member(spec, m);
	json = arena_json_text(a, object);
	o->json = BYTES_STR(json);
	o->pruned++;
	return arena_strdup(a, key);
}
