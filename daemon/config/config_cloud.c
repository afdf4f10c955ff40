/* SPDX-License-Identifier: Apache-2.0 */
/* io: the key "cloud" in the configuration of a master. */
#include "daemon/config/config_reader.h"

#define LINODE_URL "https://api.linode.com/v4"

struct cloud_key {
	const char *name;
	size_t offset;
	const char *provider; /* NULL = all. */
	bool required, is_path;
};

static const struct cloud_key keys[] = {
	{ "provider", offsetof(struct cloud_settings, provider), NULL, true, false },
	{ "machines", offsetof(struct cloud_settings, machines), "static", true, true },
	{ "tokenFile", offsetof(struct cloud_settings, token_file), "linode", false, true },
	{ "tokenSecret", offsetof(struct cloud_settings, token_secret), "linode", false, false },
	{ "vpc", offsetof(struct cloud_settings, vpc), "linode", false, false },
	{ "region", offsetof(struct cloud_settings, region), "linode", true, false },
	{ "url", offsetof(struct cloud_settings, url), "linode", false, false },
	{ "caFile", offsetof(struct cloud_settings, ca_file), "linode", false, true },
};

static const struct cloud_key *find_key(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (strcmp(keys[i].name, name) == 0)
			return &keys[i];
	return NULL;
}

static bool is_provider(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(keys) && name != NULL; i++)
		if (keys[i].provider != NULL && strcmp(keys[i].provider, name) == 0)
			return true;
	return false;
}

static struct err *read_key(struct config *c, const char *name, yyjson_val *v, const char *file)
{
	const struct cloud_key *key = find_key(name);
	const char *text = yyjson_get_str(v);

	if (key == NULL)
		return err_new(ERR_BAD_REQUEST, "%s: cloud: unknown key '%s'", file, name);
	if (text == NULL || text[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "%s: cloud.%s: must be a string", file, name);
	if (key->is_path && text[0] != '/')
		return err_new(ERR_BAD_REQUEST, "%s: cloud.%s: must be an absolute path", file,
			       name);
	*(const char **)((char *)&c->cloud + key->offset) = arena_strdup(&c->arena, text);
	return NULL;
}

/* A Secret is named "namespace/name". */
static struct err *check_token(const struct config *c, const char *file)
{
	const char *secret = c->cloud.token_secret,
		   *slash = secret == NULL ? NULL : strchr(secret, '/');

	if (strcmp(c->cloud.provider, "linode") != 0)
		return NULL;
	if ((c->cloud.token_file == NULL) == (secret == NULL))
		return err_new(ERR_BAD_REQUEST, "%s: cloud: needs either tokenFile or tokenSecret",
			       file);
	if (secret != NULL && (slash == NULL || slash == secret || slash[1] == '\0' ||
			       strchr(slash + 1, '/') != NULL))
		return err_new(ERR_BAD_REQUEST, "%s: cloud.tokenSecret: must be NAMESPACE/NAME",
			       file);
	return NULL;
}

static struct err *check_keys(const struct config *c, const char *file)
{
	const char *provider = c->cloud.provider;
	struct err *all = NULL;

	if (!is_provider(provider))
		return err_new(ERR_BAD_REQUEST,
			       "%s: cloud.provider: must be \"static\" or \"linode\"", file);
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const char *text = *(const char *const *)((const char *)&c->cloud + keys[i].offset);
		bool applies = keys[i].provider == NULL || strcmp(keys[i].provider, provider) == 0;

		if (applies && keys[i].required && text == NULL)
			all = config_errors_add(all,
						err_new(ERR_BAD_REQUEST, "%s: cloud.%s: is missing",
							file, keys[i].name));
		if (!applies && text != NULL)
			all = config_errors_add(
				all, err_new(ERR_BAD_REQUEST,
					     "%s: cloud.%s: does not apply to the provider \"%s\"",
					     file, keys[i].name, provider));
	}
	return config_errors_add(all, check_token(c, file));
}

struct err *config_read_cloud(struct config *c, yyjson_val *root, const char *file)
{
	yyjson_val *object = yyjson_obj_get(root, "cloud"), *key, *v;
	struct err *all = NULL;
	size_t i, n;

	if (object == NULL)
		return NULL;
	if (!yyjson_is_obj(object))
		return err_new(ERR_BAD_REQUEST, "%s: cloud: must be an object", file);
	yyjson_obj_foreach(object, i, n, key, v)
	{
		all = config_errors_add(all, read_key(c, yyjson_get_str(key), v, file));
	}
	if (all != NULL)
		return all;
	all = check_keys(c, file);
	if (c->cloud.url == NULL)
		c->cloud.url = LINODE_URL;
	else if (strncmp(c->cloud.url, "https://", 8) != 0)
		all = config_errors_add(all, err_new(ERR_BAD_REQUEST,
						     "%s: cloud.url: must begin with https://, "
						     "since the token is sent there",
						     file));
	return all;
}
