/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see s3_signature.h.
 *
 * libcurl can sign too, but its versions disagree on the canonical form: 8.14 to 8.18 send %2B and
 * sign %20. AWS puts that character into the tokens of lists.
 */
#include "master/backup/s3_signature.h"

#include <time.h>

#include <openssl/evp.h>

#include "base/encoding.h"
#include "base/url.h"

#define ALGORITHM "AWS4-HMAC-SHA256"
#define MAC_BYTES 32

static const char *format_hash(struct arena *a, const uint8_t *hash)
{
	char *text = arena_zalloc(a, 2 * MAC_BYTES + 1);

	hex_encode(hash, MAC_BYTES, text);
	return text;
}

static struct bytes compute_mac(struct arena *a, struct bytes key, const char *text)
{
	uint8_t *mac = arena_zalloc(a, MAC_BYTES);

	ASSERT(EVP_Q_mac(NULL, "HMAC", NULL, "SHA256", NULL, key.data, key.len,
			 (const uint8_t *)text, strlen(text), mac, MAC_BYTES, NULL) != NULL);
	return BYTES(mac, MAC_BYTES);
}

/* Without the scheme's own port, which a proxy on the way may remove. */
static const char *format_host(struct arena *a, const struct url *u)
{
	const bool has_default_port =
		u->port_text.len > 0 && u->port == (url_has_scheme(u, "http") ? 80 : 443);

	return arena_text(a,
			  BYTES(u->authority.data,
				u->authority.len - (has_default_port ? u->port_text.len + 1 : 0)));
}

static const char *authorize_request(struct arena *a, struct bytes canonical, const char *names,
				     const char *moment, const Tripod__Backup__Bucket *signer)
{
	const char *steps[] = { arena_printf(a, "%.8s", moment), signer->region, "s3",
				"aws4_request" };
	const char *scope = arena_printf(a, "%s/%s/%s/%s", steps[0], steps[1], steps[2], steps[3]);
	const char *secret = arena_printf(a, "AWS4%s", signer->secret_key);
	const struct digest hash = digest_of_bytes(canonical);
	struct bytes mac = BYTES_STR(secret);

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		mac = compute_mac(a, mac, steps[i]);
	mac = compute_mac(a, mac,
			  arena_printf(a, ALGORITHM "\n%s\n%s\n%s", moment, scope,
				       format_hash(a, hash.sha256)));
	return arena_printf(
		a, "Authorization: " ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
		signer->access_key, scope, names, format_hash(a, mac.data));
}

const char **s3_request_sign(struct arena *a, const struct s3_request *r,
			     const Tripod__Backup__Bucket *signer)
{
	const struct url u = url_split(BYTES_STR(r->url));
	const char *body_hash = format_hash(a, r->body.sha256);
	const time_t now = r->now_s;
	char moment[32];
	const struct {
		const char *name, *value;
	} sorted[] = {
		{ "content-md5", r->md5 },
		{ "host", format_host(a, &u) },
		{ "x-amz-checksum-sha256", r->checksum ?: "" },
		{ "x-amz-content-sha256", body_hash },
		{ "x-amz-date", moment },
		{ "x-amz-security-token", signer->session_token },
	};
	const char **lines = arena_zalloc(a, (ARRAY_SIZE(sorted) + 2) * sizeof(*lines));
	scoped_buf canonical = { 0 };
	const char *names = "";
	size_t count = 0;
	struct tm tm;

	strftime(moment, sizeof(moment), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
	buf_printf(&canonical, "%s\n%s\n%s\n", r->method, arena_text(a, u.path),
		   arena_text(a, u.query));
	for (size_t i = 0; i < ARRAY_SIZE(sorted); i++) {
		if (sorted[i].value[0] == '\0')
			continue;
		buf_printf(&canonical, "%s:%s\n", sorted[i].name, sorted[i].value);
		names = arena_printf(a, "%s%s%s", names, count > 0 ? ";" : "", sorted[i].name);
		lines[count++] = arena_printf(a, "%s: %s", sorted[i].name, sorted[i].value);
	}
	buf_printf(&canonical, "\n%s\n%s", names, body_hash);
	lines[count] = authorize_request(a, buf_bytes(&canonical), names, moment, signer);
	return lines;
}
