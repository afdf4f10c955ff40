/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: signs certificates and service account tokens for the controllers. */
#include <openssl/evp.h>

#include "api/server/auth/auth.h"
#include "api/server/auth/token.h"
#include "api/server/join/join_names.h"
#include "ctrl/core/signer.h"
#include "master/backup/target.h"
#include "master/control/control.h"
#include "net/tls/account_key.h"
#include "net/tls/pki.h"
#include "net/tls/tls.h"
#include "net/tls/tls_clients.h"

#define CHAIN_BYTES_MAX 65536 /* Bounds the time for which a check holds up all controllers. */

#define SHA256_LEN 32

static struct err *read_names(struct bytes request, struct arena *a, struct signer_names *ret)
{
	struct pki_names n;

	TRY(pki_read_request(request, a, &n));
	*ret = (struct signer_names){ .common_name = n.common_name,
				      .organizations = n.organizations,
				      .organization_count = n.organization_count,
				      .sans = n.sans,
				      .san_count = n.san_count };
	return NULL;
}

/* Returns a NULL-terminated list, as pki_request requires. */
static const char *const *terminate_list(struct arena *a, const char *const *items, size_t count)
{
	const char **list = arena_zalloc(a, (count + 1) * sizeof(*list));

	for (size_t i = 0; i < count; i++)
		list[i] = items[i];
	return list;
}

static struct err *sign_certificate(const struct signer *s, struct bytes request, bool server,
				    bool client, int64_t from_s, int64_t to_s, struct buf *ret_cert)
{
	const struct control_signer *own = container_of(s, struct control_signer, signer);
	scoped_free char *cert = mem_printf("%s/ca.crt", own->directory);
	scoped_free char *key = mem_printf("%s/ca.key", own->directory);
	struct pki_request approved = {
		.server = server, .client = client, .not_before_s = from_s, .not_after_s = to_s
	};
	scoped_arena a = { 0 };
	struct pki_names n;

	TRY(pki_read_request(request, &a, &n));
	approved.common_name = n.common_name[0] == '\0' ? NULL : n.common_name;
	approved.organizations = terminate_list(&a, n.organizations, n.organization_count);
	approved.sans = terminate_list(&a, n.sans, n.san_count);
	return pki_sign_request(cert, key, request, &approved, ret_cert);
}

static struct err *sign_token(const struct signer *s, struct bytes payload, struct buf *ret_token)
{
	const struct control_signer *own = container_of(s, struct control_signer, signer);
	struct token_keys *keys = auth_keys(own->auth);
	struct err *e = token_keys_sign(keys, payload, ret_token);

	token_keys_unref(keys);
	return e;
}

static void sign_text(struct bytes text, const char *id, struct bytes secret, struct buf *ret)
{
	uint8_t mac[SHA256_LEN];
	scoped_buf header = { 0 }, input = { 0 };
	size_t len = 0;

	buf_printf(&header, "{\"alg\":\"HS256\",\"kid\":\"%s\"}", id);
	base64url_encode(buf_bytes(&header), &input);
	buf_add(ret, input.data, input.len);
	buf_add_str(ret, "..");
	buf_add_byte(&input, '.');
	base64url_encode(text, &input);
	ASSERT(EVP_Q_mac(NULL, "HMAC", NULL, "SHA256", NULL, secret.data, secret.len, input.data,
			 input.len, mac, sizeof(mac), &len) != NULL);
	base64url_encode(BYTES(mac, len), ret);
}

static bool names_master(const struct signer *s, const char *name)
{
	const struct join_claim claim = { name, "" };
	scoped_err struct err *e = NULL;
	struct store_status st;

	store_status_get(auth_store(container_of(s, struct control_signer, signer)->auth), &st);
	for (size_t i = 0; i < st.member_count && e == NULL; i++)
		e = join_claim_check_master(&claim, st.members[i].name, st.members[i].api_url)
			    ?: join_claim_check_master(&claim, st.members[i].name,
						       st.members[i].peer_url);
	return e != NULL;
}

static struct err *read_backup_target(const struct signer *s, const struct value *secret,
				      struct arena *a, struct backup_target *ret)
{
	const struct control_signer *c = container_of(s, struct control_signer, signer);

	return backup_target_unseal(a, auth_store(c->auth), c->directory, secret, ret);
}

static struct err *create_account_key(struct arena *a, const char **ret_key,
				      const char **ret_thumbprint)
{
	scoped_buf jwk = { 0 }, thumbprint = { 0 };
	uint8_t hash[SHA256_LEN];
	struct account_key key;

	TRY(account_key_create(a, &key));
	buf_add_str(&jwk, "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"");
	base64url_encode(key.x, &jwk);
	buf_add_str(&jwk, "\",\"y\":\"");
	base64url_encode(key.y, &jwk);
	buf_add_str(&jwk, "\"}");
	ASSERT(EVP_Digest(jwk.data, jwk.len, hash, NULL, EVP_sha256(), NULL) == 1);
	base64url_encode(BYTES(hash, sizeof(hash)), &thumbprint);
	*ret_key = key.pem;
	*ret_thumbprint = arena_text(a, buf_bytes(&thumbprint));
	return NULL;
}

static struct err *check_issued(struct bytes cert, struct bytes key, const char *name,
				int64_t *ret_begins_s, int64_t *ret_ends_s)
{
	scoped_buf identity = { 0 };
	scoped_arena a = { 0 };
	const char *wanted = arena_printf(&a, "DNS:%s", name),
		   *wildcard = arena_printf(&a, "DNS:*%s", strchrnul(name, '.'));
	struct pki_names found;

	if (cert.len > CHAIN_BYTES_MAX)
		return err_new(ERR_TOO_LARGE, "its chain is longer than %d bytes", CHAIN_BYTES_MAX);
	TRY(tls_identity_write(cert, key, &identity));
	TRY(pki_parse_certificate(cert, &a, &found));
	*ret_begins_s = found.not_before_s;
	*ret_ends_s = found.not_after_s;
	for (size_t i = 0; i < found.san_count; i++)
		if (strcasecmp(found.sans[i], wanted) == 0 ||
		    strcasecmp(found.sans[i], wildcard) == 0)
			return NULL;
	return strcmp(name, "*") == 0 ? NULL : err_new(ERR_INVALID, "it is not for %s", name);
}

struct control_signer control_signer(const char *directory, struct api_auth *auth)
{
	return (struct control_signer){
		.signer = { .read = read_names,
			    .sign = sign_certificate,
			    .check_identity = tls_identity_write,
			    .check_authorities = tls_authorities_write,
			    .create_account_key = create_account_key,
			    .check_issued = check_issued,
			    .sign_text = sign_text,
			    .sign_token = sign_token,
			    .names_master = names_master,
			    .read_backup_target = read_backup_target },
		.directory = directory,
		.auth = auth,
	};
}
