/* SPDX-License-Identifier: Apache-2.0 */
/* io: finds the certificates and tokens in a file that a user names. No plugin of a kubeconfig is run. */
#include <libgen.h>

#include "api/machinery/codec/yaml.h"
#include "base/array.h"
#include "base/os/file.h"
#include "cli/access/credential_client.h"

#define FILE_BYTES_MAX ((size_t)16 << 20)

static void add_held(struct arena *a, Tripod__V1__CredentialsRequest *r, Tripod__V1__Credential *c)
{
	if (c == NULL)
		return;
	ARENA_GROW_BY_COUNT(a, r->held, r->n_held);
	r->held[r->n_held++] = c;
}

static struct err *add_certificate(struct arena *a, struct bytes pem,
				   Tripod__V1__CredentialsRequest *r)
{
	struct tls_peer_id id;
	struct tls_peer peer;

	TRY(tls_peer_parse(pem, a, &peer, &id));
	add_held(a, r, credential_describe_certificate(a, &peer, id.text, false));
	return NULL;
}

/* The text for `tripod join` has the hash of the CA after a colon. */
static void add_token(struct arena *a, struct bytes text, Tripod__V1__CredentialsRequest *r)
{
	const char *token = arena_text(a, bytes_trim(text, " \t\r\n"));

	add_held(a, r, credential_describe_token(a, BYTES(token, strcspn(token, ":"))));
}

static struct err *read_text(struct arena *a, const char *path, struct bytes *ret)
{
	static const char byte_order_mark[] = "\xef\xbb\xbf";
	scoped_buf content = { 0 };
	size_t skipped;

	TRY(file_read(path, FILE_BYTES_MAX, &content));
	skipped = bytes_has_prefix(buf_bytes(&content), BYTES_STR(byte_order_mark))
			  ? strlen(byte_order_mark)
			  : 0;
	*ret = BYTES_STR(arena_text(a, buf_bytes(&content)) + skipped);
	return NULL;
}

static struct err *add_plain(struct arena *a, struct bytes text, Tripod__V1__CredentialsRequest *r)
{
	if (strstr(arena_text(a, text), "-----BEGIN CERTIFICATE-----") != NULL)
		return add_certificate(a, text, r);
	add_token(a, text, r);
	return NULL;
}

static struct err *add_named_file(struct arena *a, const char *dir, const char *name,
				  Tripod__V1__CredentialsRequest *r)
{
	struct bytes text;

	TRY(read_text(a, name[0] == '/' ? name : arena_printf(a, "%s/%s", dir, name), &text));
	return add_plain(a, text, r);
}

/* [fields: unchecked] */
static struct err *add_users(struct arena *a, const char *path, const struct value *users,
			     Tripod__V1__CredentialsRequest *r)
{
	static const char *const fields[] = { "client-certificate", "client-certificate-data",
					      "token", "tokenFile" };
	const char *dir = dirname(arena_strdup(a, path));

	VALUE_FOR(entry, users) {
		for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
			const struct value *field = value_get(value_get(entry, "user"), fields[i]);
			const char *text = value_cstr(a, field);

			if (text[0] == '\0')
				continue;
			if (strcmp(fields[i], "token") == 0)
				add_token(a, BYTES_STR(text), r);
			else if (strcmp(fields[i], "client-certificate-data") == 0)
				TRY(add_certificate(a, request_decode(a, field), r));
			else
				TRY(add_named_file(a, dir, text, r));
		}
	}
	return NULL;
}

/* [fields: unchecked] */
struct err *credentials_read_file(struct arena *a, const char *path,
				  Tripod__V1__CredentialsRequest *r)
{
	const size_t count = r->n_held;
	struct value document = value_null();
	struct bytes text;

	TRY(read_text(a, path, &text));
	err_free(yaml_parse(a, text, &document));
	if (value_get(&document, "users") != NULL)
		TRY(err_wrap(add_users(a, path, value_get(&document, "users"), r), "'%s'", path));
	else
		TRY(err_wrap(add_plain(a, text, r), "'%s'", path));
	if (r->n_held == count)
		return err_new(ERR_BAD_REQUEST,
			       "'%s' has no certificate, and no token of a service account or "
			       "for joining; for the token of an identity provider, name its user",
			       path);
	return NULL;
}
