/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads and checks settings, and keeps their last valid text. */
#include "agent/runtime/image/sources/settings_kept.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/image/sources/provider_documents.h"
#include "agent/runtime/image/sources/registries.h"
#include "base/os/file.h"
#include "base/limits.h"
#include "net/tls/pki.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define PEM_BYTES_MAX ((size_t)4 << 20)

/* Opening a FIFO would wait for a writer. */
static struct err *read_regular(const char *path, size_t max, struct buf *out)
{
	struct stat st;

	if (stat(path, &st) == 0 && !S_ISREG(st.st_mode))
		return err_new(ERR_BAD_REQUEST, "'%s' is not a regular file", path);
	return file_read(path, max, out);
}

void kept_settings_read(struct kept_settings *k, const char *path)
{
	struct stat st;

	/* A link whose target is away does not count as removed. */
	if (path != NULL && (lstat(path, &st) == 0 || errno != ENOENT))
		k->problem = read_regular(path, LIMIT_REGISTRY_SETTINGS_BYTES, &k->text);
}

void kept_settings_deinit(struct kept_settings *k)
{
	if (k->text.data != NULL)
		explicit_bzero(k->text.data, k->text.cap);
	buf_deinit(&k->text);
	err_free(k->problem);
}

static void save_copy(const char *copy, struct bytes text)
{
	scoped_err struct err *e = file_replace_durably(copy, text, 0600);

	if (e != NULL)
		log_warn("cannot keep a copy of new settings for pulls", LOG_ERR(e));
	else
		log_info("the settings for pulls have changed", LOG_STR("copy", copy));
}

void kept_settings_settle(struct kept_settings *k, const char *copy, settings_check *check,
			  const void *data)
{
	struct kept_settings last = { 0 };

	kept_settings_read(&last, copy);
	if (k->problem == NULL && !bytes_eq(buf_bytes(&k->text), buf_bytes(&last.text))) {
		k->problem = check(buf_bytes(&k->text), data);
		if (k->problem == NULL)
			save_copy(copy, buf_bytes(&k->text));
	}
	if (k->problem != NULL) {
		buf_reset(&k->text);
		if (last.problem == NULL && last.text.len > 0)
			buf_add(&k->text, last.text.data, last.text.len);
	}
	kept_settings_deinit(&last);
}

/* ---- checks ---- */

struct err *settings_check_file(const char *path, settings_check *check, const void *data)
{
	struct kept_settings k = { 0 };
	struct err *e;

	kept_settings_read(&k, path);
	e = k.problem != NULL ? k.problem : err_wrap(check(buf_bytes(&k.text), data), "'%s'", path);
	k.problem = NULL;
	kept_settings_deinit(&k);
	return e;
}

static bool has_text(struct bytes all, const char *text)
{
	return all.len > 0 && memmem(all.data, all.len, text, strlen(text)) != NULL;
}

/* The file of a client's certificate may also hold its key. */
static struct err *check_certificate(struct bytes pem)
{
	if (!has_text(pem, "-----BEGIN CERTIFICATE-----"))
		return err_new(ERR_BAD_REQUEST, "has no certificate in PEM format");
	return has_text(pem, "PRIVATE KEY-----") ? NULL : pki_check_certificates(pem);
}

static struct err *check_key(struct bytes pem)
{
	if (!has_text(pem, "PRIVATE KEY-----") || has_text(pem, "ENCRYPTED"))
		return err_new(ERR_BAD_REQUEST, "has no unencrypted key in PEM format");
	return NULL;
}

static struct err *check_pem(const struct registry_pem *pem, const char *name,
			     struct err *(*check)(struct bytes pem))
{
	struct kept_settings file = { 0 };
	struct err *e;

	if (pem->text != NULL)
		return err_wrap(check(BYTES_STR(pem->text)), "%s_pem", name);
	if (pem->file == NULL)
		return NULL;
	e = read_regular(pem->file, PEM_BYTES_MAX, &file.text);
	if (e == NULL)
		e = check(buf_bytes(&file.text));
	kept_settings_deinit(&file);
	/* As in k3s, only connections to that host fail, and only until the file is there. */
	if (e != NULL && e->code == ERR_NOT_FOUND) {
		log_warn("a file of the registry settings is missing", LOG_ERR(e));
		err_free(e);
		return NULL;
	}
	return err_wrap(e, "%s_file", name);
}

static struct err *check_tls(const struct registry_tls *tls)
{
	TRY(check_pem(&tls->ca, "ca", check_certificate));
	TRY(check_pem(&tls->cert, "cert", check_certificate));
	return check_pem(&tls->key, "key", check_key);
}

struct err *settings_check_registries(struct bytes text, const void *unused)
{
	scoped_arena a = { 0 };
	struct registries r;

	TRY(registries_parse(&a, text, &r));
	for (size_t i = 0; i < r.host_count; i++)
		TRY(err_wrap(check_tls(&r.hosts[i].tls), "configs: %s: tls", r.hosts[i].name));
	if (r.ignored_count > 0)
		log_warn("parts of the registry settings are ignored",
			 LOG_STR("parts", registries_format_ignored(&a, &r)));
	return NULL;
}

struct err *settings_check_logins(struct bytes text, const void *unused)
{
	scoped_arena a = { 0 };

	return image_auths_add_of_node(&a, text, NULL, NULL);
}

char *settings_find_logins(const char *dir)
{
	static const char *const names[] = { "config.json", ".dockercfg" };
	struct stat st;

	for (size_t i = 0; dir != NULL && dir[0] != '\0' && i < ARRAY_SIZE(names); i++) {
		char *path = mem_printf("%s/%s", dir, names[i]);

		if (lstat(path, &st) == 0)
			return path;
		free(path);
	}
	return NULL;
}

struct err *settings_check_shared(struct bytes text, const void *unused)
{
	scoped_arena a = { 0 };
	struct registries r;

	TRY(registries_parse(&a, text, &r));
	for (size_t i = 0; i < r.host_count; i++) {
		const struct registry_tls *tls = &r.hosts[i].tls;

		if (tls->ca.file != NULL || tls->cert.file != NULL || tls->key.file != NULL)
			return err_new(ERR_BAD_REQUEST,
				       "configs: %s: tls: cannot name files of a node; use ca_pem, "
				       "cert_pem and key_pem",
				       r.hosts[i].name);
	}
	return settings_check_registries(text, NULL);
}

struct err *settings_check_shared_strictly(struct bytes text)
{
	scoped_arena a = { 0 };
	struct registries r;

	TRY(registries_parse(&a, text, &r));
	if (r.ignored_count > 0)
		return err_new(ERR_BAD_REQUEST, "nodes would ignore these parts: %s",
			       registries_format_ignored(&a, &r));
	return settings_check_shared(text, NULL);
}

struct err *settings_check_providers(struct bytes text, const void *dir)
{
	struct provider_list list;
	scoped_arena a = { 0 };

	TRY(provider_list_parse(&a, text, &list));
	for (size_t i = 0; i < list.count; i++) {
		const char *path = arena_printf(&a, "%s/%s", (const char *)dir, list.items[i].name);

		if (access(path, X_OK) != 0)
			return err_errno(errno, "cannot run '%.512s'", path);
	}
	return NULL;
}
