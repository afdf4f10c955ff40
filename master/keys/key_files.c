/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the files of the CAs (ca.crt, ca.key, ca-cross.crt, etcd-ca.crt ...), sa.pub, sa.key and `generation` of a pki
 * directory.
 *
 * A key is replaced between two versions of its list: first one with the old and the new
 * certificate, then the new list. So the certificate of ca.key is in ca.crt at every moment, and the
 * same holds for tokens. `generation` comes last.
 */
#include "master/keys/key_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>

#include "base/os/broker.h"
#include "base/os/file.h"
#include "net/tls/pki.h"
#include "store/encryption/root_key.h"

#define FILE_BYTES_MAX ((size_t)1024 * 1024)

struct err *key_files_text(const char *pki, const char *name, struct arena *a, const char **ret)
{
	scoped_free char *path = mem_printf("%s/%s", pki, name);
	scoped_buf content = { 0 };
	struct err *e = file_read(path, FILE_BYTES_MAX, &content);

	if (e == NULL)
		*ret = arena_text(a, buf_bytes(&content));
	if (content.data != NULL)
		explicit_bzero(content.data, content.cap);
	return e;
}

static struct err *write_text(const char *pki, const char *name, const char *text, mode_t mode)
{
	scoped_free char *path = mem_printf("%s/%s", pki, name);

	return file_replace_durably(path, BYTES_STR(text), mode);
}

static const char *read_optional(const char *pki, const char *name, struct arena *a)
{
	const char *text = "";

	err_free(key_files_text(pki, name, a, &text));
	return text;
}

int64_t key_files_generation(const char *pki)
{
	scoped_arena a = { 0 };
	long long n;

	n = strtoll(read_optional(pki, "generation", &a), NULL, 10);
	return max((int64_t)n, (int64_t)CLUSTER_KEYS_FIRST);
}

static struct err *read_ca(const char *pki, enum keys_ca ca, struct arena *a, struct ca_keys *ret)
{
	const char *file = keys_ca_names[ca].file;
	const char *cert = arena_printf(a, "%s.crt", file);

	*ret = (struct ca_keys){ .certs = "", .key = "", .next_key = "" };
	ret->cross = read_optional(pki, arena_printf(a, "%s-cross.crt", file), a);
	TRY(key_files_text(pki, cert, a, &ret->certs));
	return key_files_text(pki, arena_printf(a, "%s.key", file), a, &ret->key);
}

struct err *key_files_complete(const char *pki, struct arena *a, struct cluster_keys *k)
{
	for (size_t i = 0; i < KEYS_CAS; i++) {
		if (k->ca[i].certs[0] == '\0')
			TRY(read_ca(pki, i, a, &k->ca[i]));
	}
	return NULL;
}

struct err *key_files_read(const char *pki, struct arena *a, struct cluster_keys *ret)
{
	*ret = (struct cluster_keys){ .generation = key_files_generation(pki),
				      .peer_old_key = "",
				      .sa_next_key = "" };
	for (size_t i = 0; i < KEYS_CAS; i++)
		TRY(read_ca(pki, i, a, &ret->ca[i]));
	TRY(key_files_text(pki, "sa.pub", a, &ret->sa_public));
	return key_files_text(pki, "sa.key", a, &ret->sa_key);
}

/* Replaces a key and the list that has its certificate or public half. */
static struct err *replace_pair(const char *pki, const char *list_name, const char *list,
				const char *key_name, const char *key)
{
	const char *old_list, *old_key;
	scoped_arena a = { 0 };

	old_list = read_optional(pki, list_name, &a);
	old_key = read_optional(pki, key_name, &a);
	if (strcmp(old_key, key) != 0) {
		TRY(write_text(pki, list_name, arena_printf(&a, "%s\n%s", list, old_list), 0644));
		TRY(write_text(pki, key_name, key, 0600));
	}
	return strcmp(old_list, list) != 0 || strcmp(old_key, key) != 0
		       ? write_text(pki, list_name, list, 0644)
		       : NULL;
}

static struct err *write_ca(const char *pki, enum keys_ca ca, const struct ca_keys *k)
{
	const char *file = keys_ca_names[ca].file;
	scoped_free char *cert = mem_printf("%s.crt", file);
	scoped_free char *key = mem_printf("%s.key", file);
	scoped_free char *cross = mem_printf("%s-cross.crt", file);

	if (k->certs[0] == '\0') /* Stored by an earlier version. */
		return NULL;
	if (k->cross[0] != '\0')
		TRY(write_text(pki, cross, k->cross, 0644));
	if (ca == KEYS_PEER_CA)
		TRY(root_key_retire(pki, k->key));
	return replace_pair(pki, cert, k->certs, key, k->key);
}

struct err *key_files_write(const char *pki, const struct cluster_keys *k)
{
	scoped_fd lock = broker_open(pki, O_RDONLY | O_DIRECTORY);
	char generation[32];

	if (lock < 0 || flock(lock, LOCK_EX) != 0)
		return err_errno(errno, "cannot lock '%s'", pki);
	if (key_files_generation(pki) >= k->generation)
		return NULL;
	snprintf(generation, sizeof(generation), "%lld\n", (long long)k->generation);
	for (size_t i = 0; i < KEYS_CAS; i++)
		TRY(write_ca(pki, i, &k->ca[i]));
	TRY(replace_pair(pki, "sa.pub", k->sa_public, "sa.key", k->sa_key));
	return write_text(pki, "generation", generation, 0644);
}

struct err *key_files_unseal(const char *pki, struct arena *a, struct bytes sealed,
			     struct bytes sealed_old, struct cluster_keys *ret)
{
	scoped_free char *path = mem_printf("%s/peer-ca.key", pki);
	scoped_buf secret = { 0 };
	struct err *e = file_read(path, FILE_BYTES_MAX, &secret);

	if (e == NULL)
		e = cluster_keys_unseal(a, sealed, buf_bytes(&secret), ret);
	if (e != NULL && e->code == ERR_CORRUPT && sealed_old.len > 0) {
		err_free(e);
		e = cluster_keys_unseal(a, sealed_old, buf_bytes(&secret), ret);
	}
	if (secret.data != NULL)
		explicit_bzero(secret.data, secret.cap);
	return e;
}

static struct err *verify_keys(const char *pki)
{
	scoped_arena a = { 0 };

	for (size_t i = 0; i < KEYS_CAS; i++)
		TRY(pki_verify_authority(
			arena_printf(&a, "%s/%s.crt", pki, keys_ca_names[i].file),
			arena_printf(&a, "%s/%s.key", pki, keys_ca_names[i].file)));
	return pki_verify_key(arena_printf(&a, "%s/sa.key", pki));
}

struct err *key_files_verify(const char *pki)
{
	struct err *e = verify_keys(pki), *advised;

	if (e == NULL || e->code == ERR_FORBIDDEN) /* Only its mode or owner is wrong. */
		return e;
	advised = err_new(e->code, "%s; copy the file from another master, or restore a backup",
			  e->message);
	err_free(e);
	return advised;
}
