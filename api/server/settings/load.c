/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads the administrator's files. Other masters do not have them, so the name of a file is replaced
 * by its content. Such a file is not an API object.
 */
#include "api/machinery/codec/yaml.h"
#include "api/server/settings/rows.h"
#include "base/encoding.h"
#include "base/file.h"
#include "base/limits.h"

static struct err *load_text(struct arena *a, const char *path, struct value *ret)
{
	scoped_buf text = { 0 };

	TRY(file_read(path, (size_t)LIMIT_CLUSTER_SETTINGS_BYTES, &text));
	if (text.len == 0)
		return SETTING_ERROR("'%s' is empty", path);
	*ret = value_text(BYTES(arena_dup(a, text.data, text.len), text.len));
	return NULL;
}

struct err *setting_load_yaml(struct arena *a, const char *path, struct value *ret)
{
	struct value text;

	TRY(load_text(a, path, &text));
	return err_wrap(yaml_parse_config(a, value_bytes(&text), ret), "'%s'", path);
}

/* `name` (NULL: none) is in the file `from`, and relative to it. */
static struct err *replace_name(struct arena *a, const char *from, struct value *name,
				struct err *(*load)(struct arena *a, const char *path,
						    struct value *ret))
{
	const char *path = value_cstr(a, name), *slash = strrchr(from, '/');

	if (name == NULL || name->type == VALUE_NULL)
		return NULL;
	if (path[0] == '\0')
		return SETTING_ERROR("'%s': a key that ends in File needs the name of a file",
				     from);
	if (path[0] != '/' && slash != NULL)
		path = arena_printf(a, "%.*s/%s", (int)(slash - from), from, path);
	return load(a, path, name);
}

/* ---- kubeconfig ---- */

/* Without a name, the only entry. */
static struct value *find_entry(const struct value *list, const struct value *name,
				const char *member)
{
	for (size_t i = 0; i < value_count(list); i++) {
		if (value_empty(name) ? list->len == 1
				      : bytes_eq(value_bytes(value_get(value_at(list, i), "name")),
						 value_bytes(name)))
			return value_get(value_at(list, i), member);
	}
	return NULL;
}

static const struct field {
	const char *name, *to; /* `to` NULL: it has no bearing on the connection. */
	enum { PLAIN, FILE_NAME, BASE64 } form;
} fields[] = {
	{ "server", "server", PLAIN },
	{ "certificate-authority", "ca", FILE_NAME },
	{ "certificate-authority-data", "ca", BASE64 },
	{ "client-certificate", "certificate", FILE_NAME },
	{ "client-certificate-data", "certificate", BASE64 },
	{ "client-key", "key", FILE_NAME },
	{ "client-key-data", "key", BASE64 },
	{ "token", "token", PLAIN },
	{ "tokenFile", "token", FILE_NAME },
	{ "extensions" },
	{ "disable-compression" },
};

static struct err *take_field(struct arena *a, const char *path, const struct member *m,
			      struct value *connection)
{
	const struct field *f = NULL;
	struct value v = m->value;

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		if (bytes_eq_str(member_key(m), fields[i].name))
			f = &fields[i];
	}
	if (value_empty(&v) || (f != NULL && f->to == NULL))
		return NULL;
	if (f == NULL)
		return SETTING_ERROR("%s is not supported", arena_text(a, member_key(m)));
	if (v.type != VALUE_STRING || value_get(connection, f->to) != NULL)
		return SETTING_ERROR("%s must be a string, and be given in one way only", f->name);
	if (f->form == FILE_NAME)
		TRY(replace_name(a, path, &v, load_text));
	if (f->form == BASE64) {
		uint8_t *data = arena_alloc(a, BASE64_DECODED_MAX((size_t)v.len));
		size_t len;

		if (!base64_decode(value_bytes(&v), data, &len))
			return SETTING_ERROR("%s is not base64", f->name);
		v = value_text(BYTES(data, len));
	}
	v = value_text(bytes_trim(value_bytes(&v), " \t\r\n"));
	value_set(a, connection, f->to, v);
	return v.len > 0 ? NULL : SETTING_ERROR("%s is blank", f->name);
}

static struct err *take_fields(struct arena *a, const char *path, const struct value *entry,
			       struct value *connection)
{
	for (size_t i = 0; entry != NULL && entry->type == VALUE_OBJECT && i < entry->len; i++)
		TRY(err_wrap(take_field(a, path, &entry->members[i], connection), "'%s'", path));
	return NULL;
}

static struct err *load_connection(struct arena *a, const char *path, struct value *ret)
{
	const struct value *context, *cluster, *user;
	struct value file;

	TRY(setting_load_yaml(a, path, &file));
	context = find_entry(value_get(&file, "contexts"), value_get(&file, "current-context"),
			     "context");
	cluster =
		find_entry(value_get(&file, "clusters"), value_get(context, "cluster"), "cluster");
	user = find_entry(value_get(&file, "users"), value_get(context, "user"), "user");
	if (cluster == NULL)
		return SETTING_ERROR("'%s' is not a kubeconfig that names a cluster", path);
	*ret = value_object();
	TRY(take_fields(a, path, cluster, ret));
	return take_fields(a, path, user, ret);
}

/* ---- settings ---- */

struct err *setting_load_tokens(struct arena *a, const char *path, struct value *ret)
{
	scoped_buf encoded = { 0 };
	struct value text;

	TRY(load_text(a, path, &text));
	buf_add_base64(&encoded, value_bytes(&text));
	*ret = value_object();
	value_set_str(a, ret, "csv", arena_text(a, buf_bytes(&encoded)));
	return NULL;
}

struct err *setting_load_token_webhook(struct arena *a, const char *path, struct value *ret)
{
	TRY(setting_load_yaml(a, path, ret));
	if (value_get(ret, "clusters") == NULL)
		return replace_name(a, path, value_get(ret, "kubeConfigFile"), load_connection);
	*ret = value_object();
	return load_connection(a, path, value_need_object(a, ret, "kubeConfigFile"));
}

struct err *setting_load_authorization(struct arena *a, const char *path, struct value *ret)
{
	const struct value *list;

	TRY(setting_load_yaml(a, path, ret));
	list = value_get(ret, "authorizers");
	for (size_t i = 0; i < value_count(list); i++)
		TRY(replace_name(
			a, path,
			value_path(value_at(list, i), "webhook.connectionInfo.kubeConfigFile"),
			load_connection));
	return NULL;
}

struct err *setting_load_audit(struct arena *a, const char *path, struct value *ret)
{
	TRY(setting_load_yaml(a, path, ret));
	TRY(replace_name(a, path, value_get(ret, "auditPolicyFile"), setting_load_yaml));
	return replace_name(a, path, value_get(ret, "auditWebhookConfigFile"), load_connection);
}
