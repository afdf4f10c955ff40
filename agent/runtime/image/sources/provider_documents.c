/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: CredentialProviderConfig, -Request and -Response, by the rules of kubelet's
 * pkg/credentialprovider/plugin. [fields: unchecked]
 */
#include "agent/runtime/image/sources/provider_documents.h"

#include "agent/runtime/image/sources/settings_yaml.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "base/array.h"

static struct err *check_version(const struct value *v, const char *group)
{
	static const char *const versions[] = { "v1", "v1beta1", "v1alpha1" };

	for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
		scoped_free char *whole = mem_printf("%s/%s", group, versions[i]);

		if (value_is(value_get(v, "apiVersion"), whole))
			return NULL;
	}
	return err_new(ERR_BAD_REQUEST, "apiVersion: must be %s/v1, v1beta1 or v1alpha1", group);
}

static struct err *read_duration(const struct value *v, const char *key, int64_t *ret_ms)
{
	int64_t nanos = 0;
	scoped_err struct err *e = duration_parse(value_get_bytes(v, key), &nanos);

	*ret_ms = nanos / 1000000;
	return e == NULL ? NULL
			 : err_new(ERR_BAD_REQUEST, "%s: must be a duration such as 12h", key);
}

/* ---- the configuration ---- */

static struct err *read_environment(struct arena *a, const struct value *list, struct provider *p)
{
	TRY(settings_check_list(list));
	p->env = arena_zalloc(a, (value_count(list) + 1) * sizeof(*p->env));
	for (size_t i = 0; i < value_count(list); i++) {
		const char *name, *value;

		TRY(settings_check_map(value_at(list, i), "name, value"));
		TRY(settings_get_text(a, value_at(list, i), "name", &name));
		TRY(settings_get_text(a, value_at(list, i), "value", &value));
		if (name == NULL || strchr(name, '=') != NULL)
			return err_new(ERR_BAD_REQUEST, "each needs a name without '='");
		p->env[i] = arena_printf(a, "%s=%s", name, value != NULL ? value : "");
	}
	return NULL;
}

static struct err *read_provider(struct arena *a, const struct value *v, struct provider *p)
{
	if (value_get(v, "tokenAttributes") != NULL)
		return err_new(ERR_BAD_REQUEST,
			       "tokenAttributes: providers cannot get tokens of service accounts");
	TRY(settings_check_map(v,
			       "name, apiVersion, matchImages, defaultCacheDuration, args, env"));
	TRY(settings_get_text(a, v, "name", &p->name));
	if (p->name == NULL || strpbrk(p->name, "/ ") != NULL ||
	    p->name[strspn(p->name, ".")] == '\0')
		return err_new(ERR_BAD_REQUEST,
			       "name: must be that of a program, without '/' or blank");
	TRY(check_version(v, "credentialprovider.kubelet.k8s.io"));
	p->api_version = value_get_cstr(a, v, "apiVersion");
	TRY(settings_get_texts(a, v, "matchImages", &p->patterns));
	if (p->patterns[0] == NULL)
		return err_new(ERR_BAD_REQUEST, "matchImages: must not be empty");
	TRY(read_duration(v, "defaultCacheDuration", &p->cache_ms));
	if (p->cache_ms < 0)
		return err_new(ERR_BAD_REQUEST, "defaultCacheDuration: must not be negative");
	TRY(settings_get_texts(a, v, "args", &p->args));
	TRY(err_wrap(read_environment(a, value_get(v, "env"), p), "env"));
	p->identity = arena_json_text(a, v);
	return NULL;
}

struct err *provider_list_parse(struct arena *a, struct bytes yaml, struct provider_list *ret)
{
	const struct value *list;
	struct value root;

	*ret = (struct provider_list){ 0 };
	TRY(settings_parse(a, yaml, &root));
	if (root.type == VALUE_NULL)
		return NULL;
	TRY(settings_check_map(&root, "apiVersion, kind, providers"));
	TRY(check_version(&root, "kubelet.config.k8s.io"));
	if (!value_is(value_get(&root, "kind"), "CredentialProviderConfig"))
		return err_new(ERR_BAD_REQUEST, "kind: must be CredentialProviderConfig");
	list = value_get(&root, "providers");
	TRY(err_wrap(settings_check_list(list), "providers"));
	for (size_t i = 0; i < value_count(list); i++) {
		ARENA_GROW_BY_COUNT(a, ret->items, ret->count);
		TRY(err_wrap(read_provider(a, value_at(list, i), &ret->items[i]), "providers[%zu]",
			     i));
		for (size_t k = 0; k < i; k++)
			if (strcmp(ret->items[k].name, ret->items[i].name) == 0)
				return err_new(ERR_BAD_REQUEST,
					       "providers[%zu]: the name is there twice", i);
		ret->count++;
	}
	return NULL;
}

bool provider_matches(const struct provider *p, const struct image_ref *ref)
{
	for (const char **pattern = p->patterns; *pattern != NULL; pattern++)
		if (image_auth_matches(*pattern, ref))
			return true;
	return false;
}

/* ---- messages ---- */

void provider_write_request(const struct provider *p, const struct image_ref *ref, struct buf *out)
{
	struct value v = value_object();
	scoped_arena a = { 0 };

	value_set_str(&a, &v, "kind", "CredentialProviderRequest");
	value_set_str(&a, &v, "apiVersion", p->api_version);
	value_set_str(&a, &v, "image", arena_printf(&a, "%s/%s", ref->registry, ref->repository));
	json_write(out, &v);
	buf_add_byte(out, '\n');
}

const char *provider_cache_key(struct arena *a, const struct provider *p, enum provider_scope scope,
			       const struct image_ref *ref)
{
	return arena_printf(a, "%s %s %s", scope != PROVIDER_GLOBAL ? ref->registry : "",
			    scope == PROVIDER_IMAGE ? ref->repository : "", p->identity);
}

/* In reverse order, a longer path precedes its prefix, and a name precedes a wildcard. */
static void read_auths(struct arena *a, struct value *map, const struct image_ref *ref,
		       struct image_auths *auths)
{
	if (value_count(map) > 0)
		value_sort(map);
	for (size_t i = value_count(map); i-- > 0;) {
		const struct member *m = value_member_at(map, i);
		const struct image_auth auth = { .username =
							 value_get_cstr(a, &m->value, "username"),
						 .password =
							 value_get_cstr(a, &m->value, "password"),
						 .of_node = true };

		if (auth.username[0] != '\0' &&
		    image_auth_matches(arena_text(a, member_key(m)), ref))
			image_auths_append(a, auths, auth);
	}
}

struct err *provider_response_parse(struct arena *a, const struct provider *p,
				    const struct image_ref *ref, struct bytes json,
				    struct provider_response *ret)
{
	static const char *const scopes[PROVIDER_SCOPES] = { "Image", "Registry", "Global" };
	struct value root;
	scoped_err struct err *e = json_parse(a, json, &root);

	*ret = (struct provider_response){ .cache_ms = p->cache_ms };
	if (e != NULL || !value_is(value_get(&root, "kind"), "CredentialProviderResponse"))
		return err_new(ERR_BAD_REQUEST,
			       "its output is no CredentialProviderResponse in JSON");
	if (!value_is(value_get(&root, "apiVersion"), p->api_version))
		return err_new(ERR_BAD_REQUEST, "apiVersion: must be %s", p->api_version);
	while (!value_is(value_get(&root, "cacheKeyType"), scopes[ret->scope]))
		if (++ret->scope == PROVIDER_SCOPES)
			return err_new(ERR_BAD_REQUEST,
				       "cacheKeyType: must be Image, Registry or Global");
	if (!value_empty(value_get(&root, "cacheDuration")))
		TRY(read_duration(&root, "cacheDuration", &ret->cache_ms));
	TRY(err_wrap(settings_check_map(value_get(&root, "auth"), NULL), "auth"));
	read_auths(a, value_get(&root, "auth"), ref, &ret->auths);
	return NULL;
}
