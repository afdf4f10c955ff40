/* SPDX-License-Identifier: Apache-2.0 */
/* io: see sections.h. [fields: unchecked] */
#include "cli/settings/sections.h"

#include <libgen.h>

#include "agent/runtime/image/sources/settings_kept.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/tripod/acme.h"
#include "api/machinery/tripod/api_names.h"
#include "api/machinery/tripod/dns_settings.h"
#include "api/machinery/tripod/registries.h"
#include "api/server/auth/authn_file.h"
#include "api/server/settings/rows.h"
#include "base/limits.h"
#include "base/os/file.h"
#include "daemon/client/terminal.h"
#include "cli/settings/acme_warnings.h"
#include "cli/settings/document.h"
#include "master/backup/settings.h"

#define OBJECTS     "/api/v1/namespaces/" SETTINGS_NAMESPACE "/"
#define OWN_MANAGER "unknown" /* Our commands send no User-Agent. */

/* A converter first puts `given` into the object, unless that is NULL. Then it reads `section`. */
struct conversion {
	const struct request_target *to;
	struct arena *a;
	const struct value *given;
	struct value object, section;
};

static struct err *convert_dns(struct conversion *c)
{
	if (c->given != NULL)
		value_set(c->a, &c->object, "data", *c->given);
	c->section = value_copy(c->a, value_get(&c->object, "data"));
	return NULL;
}

static void set_data(struct conversion *c, const char *key, const char *text)
{
	value_set_str(c->a, value_need_object(c->a, &c->object, "data"), key, text);
}

static struct err *convert_names(struct conversion *c)
{
	struct value names = value_list();
	scoped_buf text = { 0 };

	if (c->given != NULL && c->given->type != VALUE_LIST)
		return SETTING_ERROR("must be a list of names and addresses");
	for (size_t i = 0; i < value_count(c->given); i++)
		TRY(api_names_add(c->a, &names, value_bytes(value_at(c->given, i))));
	for (size_t i = 0; i < value_item_count(&names); i++)
		buf_printf(&text, "%s\n", value_cstr(c->a, value_item(&names, i)));
	if (c->given != NULL)
		set_data(c, API_NAMES_KEY, arena_text(c->a, buf_bytes(&text)));
	return api_names_read(c->a, &c->object, &c->section);
}

static struct err *convert_registries(struct conversion *c)
{
	scoped_buf json = { 0 }, yaml = { 0 };
	struct bytes text;

	if (c->given != NULL) {
		json_write(&json, c->given);
		yaml_from_json(buf_bytes(&json), &yaml);
		TRY(settings_check_shared_strictly(buf_bytes(&yaml)));
		set_data(c, REGISTRIES_KEY, setting_base64(c->a, buf_bytes(&yaml)));
	}
	text = request_decode(c->a, value_get(value_get(&c->object, "data"), REGISTRIES_KEY));
	TRY(yaml_parse_config_texts(c->a, text, &c->section));
	return c->section.type == VALUE_OBJECT ? NULL : SETTING_ERROR("must be an object");
}

static struct err *convert_acme(struct conversion *c)
{
	struct acme_settings settings;
	scoped_buf yaml = { 0 };
	struct bytes text;

	if (c->given != NULL) {
		yaml_from_json(BYTES_STR(arena_json_text(c->a, c->given)), &yaml);
		set_data(c, ACME_SETTINGS_KEY, setting_base64(c->a, buf_bytes(&yaml)));
	}
	text = request_decode(c->a, value_get(value_get(&c->object, "data"), ACME_SETTINGS_KEY));
	TRY(acme_settings_parse(c->a, text, &settings));
	c->section = settings.document;
	return NULL;
}

/* Only a master has the key to this Secret. */
static struct err *convert_backup(struct conversion *c)
{
	struct value body = OBJECT_OF(c->a, { "secret", c->object }), answer;

	if (c->given != NULL)
		value_set(c->a, &body, "schedule", *c->given);
	TRY(request_api(c->to, "POST", CLUSTER_SETTINGS_PATH, &body, c->a, &answer));
	c->object = value_copy(c->a, value_get(&answer, "secret"));
	c->section = value_copy(c->a, value_get(&answer, "schedule"));
	return NULL;
}

static const struct row {
	const char *name, *object;
	struct err *(*convert)(struct conversion *c);
} rows[] = {
	{ "dns", "configmaps/" DNS_CONFIG_MAP, convert_dns },
	{ "api-names", "configmaps/" API_NAMES_CONFIG_MAP, convert_names },
	{ "registries", "secrets/" REGISTRIES_SECRET, convert_registries },
	{ "acme", "secrets/" ACME_SETTINGS, convert_acme },
	{ "backup", "secrets/" BACKUP_SECRET, convert_backup },
	{ 0 },
};

static const struct row *find_row(const char *name)
{
	const struct row *row = rows;

	while (row->name != NULL && strcmp(row->name, name) != 0)
		row++;
	return row;
}

const char *section_name_at(size_t i)
{
	size_t stored = 0;

	while (setting_at(stored) != NULL)
		stored++;
	return i < stored ? setting_at(i)->name : rows[i - stored].name;
}

const char *section_object(const char *name)
{
	return find_row(name)->object;
}

bool section_exists(const char *name)
{
	return section_object(name) != NULL || setting_find(BYTES_STR(name)) != NULL;
}

/* The masters only log such warnings. They report the errors. */
static void warn_of_tokens(struct arena *a, const char *path, const struct value *section)
{
	struct token_file *tokens = NULL;
	scoped_err struct err *e =
		token_file_parse(request_decode(a, value_get(section, "csv")), &tokens);

	if (e != NULL)
		return;
	VALUE_FOR(warning, token_file_warnings(tokens))
		progress("warning: %s: %s", path, value_cstr(a, warning));
	token_file_free(tokens);
}

static struct err *embed_pem(struct arena *a, const char *dir, struct value *tls, const char *part)
{
	const char *file_key = arena_printf(a, "%s_file", part),
		   *pem_key = arena_printf(a, "%s_pem", part);
	const char *file = value_get_cstr(a, tls, file_key);
	scoped_buf text = { 0 };

	if (file[0] == '\0')
		return NULL;
	if (!value_empty(value_get(tls, pem_key)))
		return SETTING_ERROR("%s and %s exclude each other", file_key, pem_key);
	if (file[0] != '/')
		file = arena_printf(a, "%s/%s", dir, file);
	TRY(err_wrap(file_read(file, (size_t)LIMIT_REGISTRY_SETTINGS_BYTES, &text), "%s",
		     file_key));
	if (text.len == 0)
		return SETTING_ERROR("%s: '%s' is empty", file_key, file);
	/* Only key_pem is hidden when the settings are shown. */
	if (strcmp(part, "key") != 0 &&
	    strstr(arena_text(a, buf_bytes(&text)), "PRIVATE KEY") != NULL)
		return SETTING_ERROR("%s: '%s' also has a private key: give that a file of its own",
				     file_key, file);
	value_remove(tls, file_key);
	value_set_str(a, tls, pem_key, arena_text(a, buf_bytes(&text)));
	return NULL;
}

/* A token may be the username, so an empty or absent password is valid. */
static struct err *check_password(struct bytes host, const struct value *auth)
{
	const struct member *password;

	if (value_empty(value_get(auth, "username")))
		return NULL;
	password = value_member(auth, BYTES_STR("password"));
	if (password != NULL && password->value.type == VALUE_NULL)
		return SETTING_ERROR("configs: %.*s: the password is empty; put one that begins "
				     "with !, & or # in quotes",
				     BYTES_ARGS(host));
	if (password == NULL)
		progress("warning: configs: %.*s: the username has no password", BYTES_ARGS(host));
	return NULL;
}

struct err *section_embed_registry_files(struct arena *a, const char *path, struct value *section)
{
	static const char *const parts[] = { "ca", "cert", "key" };
	const struct value *configs = value_get(section, "configs");
	const char *dir = dirname(arena_strdup(a, path));

	for (size_t i = 0; i < value_member_count(configs); i++) {
		const struct member *host = value_member_at(configs, i);

		for (size_t k = 0; k < ARRAY_SIZE(parts); k++)
			TRY(err_wrap(embed_pem(a, dir, value_get(&host->value, "tls"), parts[k]),
				     "configs: %s: tls", arena_text(a, member_key(host))));
	}
	return NULL;
}

struct err *section_load(struct arena *a, const char *name, const char *path, struct value *ret)
{
	scoped_buf text = { 0 };

	if (section_object(name) == NULL) {
		TRY(setting_find(BYTES_STR(name))->load(a, path, ret));
		if (strcmp(name, "tokens") == 0)
			warn_of_tokens(a, path, ret);
		return NULL;
	}
	if (find_row(name)->convert != convert_registries)
		return setting_load_yaml(a, path, ret);
	/* A password such as 0123 must stay as it is written. */
	TRY(file_read(path, (size_t)LIMIT_CLUSTER_SETTINGS_BYTES, &text));
	TRY(err_wrap(yaml_parse_config_texts(a, buf_bytes(&text), ret), "'%s'", path));
	*ret = value_copy_deep(a, ret);
	for (size_t i = 0; i < value_member_count(value_get(ret, "configs")); i++) {
		const struct member *host = value_member_at(value_get(ret, "configs"), i);

		TRY(check_password(member_key(host), value_get(&host->value, "auth")));
	}
	return section_embed_registry_files(a, path, ret);
}

/* An object that does not exist is returned with only its name. */
static struct err *fetch_object(struct conversion *c, const struct row *row, bool *ret_exists)
{
	struct err *e = request_api(c->to, "GET", arena_printf(c->a, OBJECTS "%s", row->object),
				    NULL, c->a, &c->object);

	*ret_exists = e == NULL;
	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	c->object = value_object();
	value_set_str(c->a, value_need_object(c->a, &c->object, "metadata"), "name",
		      strchr(row->object, '/') + 1);
	return NULL;
}

/* A section that cannot be decoded is hidden as a whole, so that `apply` leaves it alone. */
struct err *section_read(const struct request_target *to, struct arena *a, const char *name,
			 struct value *document)
{
	struct conversion c = { to, a };
	scoped_err struct err *e = NULL;
	bool exists;

	TRY(fetch_object(&c, find_row(name), &exists));
	if (!exists)
		return NULL;
	e = find_row(name)->convert(&c);
	if (e != NULL)
		progress("warning: cannot read the section %s: %s", name, e->message);
	value_set(a, document, name, e == NULL ? c.section : value_str(DOCUMENT_HIDDEN));
	return NULL;
}

struct err *section_find_manager(const struct request_target *to, struct arena *a, const char *name,
				 const char **ret)
{
	struct conversion c = { to, a };
	bool exists;

	*ret = NULL;
	TRY(fetch_object(&c, find_row(name), &exists));
	VALUE_FOR(entry, value_path(&c.object, "metadata.managedFields")) {
		const struct value *fields = value_get(entry, "fieldsV1");

		if (!value_is(value_get(entry, "manager"), OWN_MANAGER) &&
		    (value_get(fields, "f:data") != NULL ||
		     value_get(fields, "f:stringData") != NULL))
			*ret = value_get_cstr(a, entry, "manager");
	}
	return NULL;
}

struct err *section_write(const struct request_target *to, struct arena *a, const char *name,
			  struct value *section, bool dry_run)
{
	const struct row *row = find_row(name);
	struct conversion c = { to, a, section };
	struct value answer;
	const char *path;
	bool exists;

	if (section == NULL && row->convert == convert_backup)
		return SETTING_ERROR("it holds the recovery key, so set 'enabled: false' instead");
	TRY(fetch_object(&c, row, &exists));
	path = arena_printf(a, OBJECTS "%.*s%s", (int)strcspn(row->object, exists ? "" : "/"),
			    row->object, dry_run ? "?dryRun=All" : "");
	if (!dry_run && row->convert == convert_acme)
		acme_warnings_print(to, section);
	if (section == NULL)
		return exists ? request_api(to, "DELETE", path, NULL, a, &answer) : NULL;
	TRY(row->convert(&c));
	TRY(request_api(to, exists ? "PUT" : "POST", path, &c.object, a, &answer));
	*section = c.section;
	if (!exists && !dry_run && row->convert == convert_backup)
		progress("no backup can be restored without the recovery key: run 'tripod backup "
			 "key' on a master, and keep the key outside the cluster");
	return NULL;
}
