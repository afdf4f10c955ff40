/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: passwords in the formats of Apache's htpasswd.
 *
 * libcrypt supports most formats. Apache's own MD5 differs from that of crypt(3) only by its name, which
 * is part of what is hashed; it is therefore computed here.
 */
#include <crypt.h>
#include <openssl/evp.h>

#include "edge/logins/password.h"
#include "base/encoding.h"

#define BCRYPT_COST_MAX 12
#define SHA_ROUNDS_MAX  100000
#define DES_BYTES       13
#define APR1_ROUNDS     1000
#define APR1_SALT_MAX   8
#define MD5_BYTES       16
#define SHA1_BYTES      20

static const char apr1[] = "$apr1$", bom[] = "\xef\xbb\xbf";

static const char digits[] = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/* ---- files ---- */

/* Takes the next line, "user:hash" or "user:hash:comment". The user of any other line is empty. */
static bool take_line(struct bytes *file, struct bytes *ret_user, struct bytes *ret_hash)
{
	const uint8_t *end = file->len == 0 ? NULL : memchr(file->data, '\n', file->len), *colon;
	size_t len = end == NULL ? file->len : (size_t)(end - file->data) + 1;
	struct bytes line;

	if (len == 0)
		return false;
	line = BYTES(file->data, len);
	*file = BYTES(file->data + len, file->len - len);
	if (bytes_has_prefix(line, BYTES_STR(bom)))
		line = BYTES(line.data + strlen(bom), line.len - strlen(bom));
	line = bytes_trim(line, " \t\r\n");
	colon = line.len == 0 || line.data[0] == '#' ? NULL : memchr(line.data, ':', line.len);
	*ret_user = BYTES(line.data, colon == NULL ? 0 : (size_t)(colon - line.data));
	if (colon == NULL)
		return true;
	*ret_hash = BYTES(colon + 1, line.len - ret_user->len - 1);
	colon = memchr(ret_hash->data, ':', ret_hash->len);
	if (colon != NULL)
		ret_hash->len = (size_t)(colon - ret_hash->data);
	return true;
}

struct bytes password_find(struct bytes file, struct bytes user)
{
	struct bytes name, hash = { 0 };

	while (user.len > 0 && take_line(&file, &name, &hash))
		if (bytes_eq(name, user))
			return hash;
	return BYTES(NULL, 0);
}

const char *password_check_file(struct arena *a, struct bytes file, bool *ret_usable)
{
	struct bytes name, hash = { 0 };
	const char *first = NULL;

	*ret_usable = false;
	if (file.len > 0 && memchr(file.data, '\0', file.len) != NULL)
		return "it is not text in UTF-8; it may be UTF-16";
	for (size_t line = 1; take_line(&file, &name, &hash); line++) {
		scoped_free char *text = name.len == 0 ? NULL : mem_text(hash);
		const char *why = text == NULL ? NULL : password_check(text);

		*ret_usable |= text != NULL && why == NULL;
		if (why != NULL && first == NULL)
			first = arena_printf(a, "line %zu: %s", line, why);
	}
	return first != NULL || *ret_usable ? first : "it has no line user:hash";
}

/* ---- Apache's MD5 (apr_md5.c, apr_md5_encode) ---- */

/* Writes `count` digits of 6 bits, the lowest first. */
static void add_digits(struct buf *out, unsigned value, int count)
{
	for (; count > 0; count--, value >>= 6)
		buf_add_byte(out, (uint8_t)digits[value & 63]);
}

static void add_md5_text(struct buf *out, const uint8_t d[MD5_BYTES])
{
	static const uint8_t order[5][3] = {
		{ 0, 6, 12 }, { 1, 7, 13 }, { 2, 8, 14 }, { 3, 9, 15 }, { 4, 10, 5 }
	};

	for (size_t i = 0; i < ARRAY_SIZE(order); i++)
		add_digits(out,
			   (unsigned)d[order[i][0]] << 16 | (unsigned)d[order[i][1]] << 8 |
				   d[order[i][2]],
			   4);
	add_digits(out, d[11], 2);
}

static void hash_md5(struct buf *text, uint8_t ret[MD5_BYTES])
{
	ASSERT(EVP_Digest(text->data, text->len, ret, NULL, EVP_md5(), NULL) == 1);
	buf_reset(text);
}

static void hash_apr1(struct bytes password, struct bytes salt, uint8_t ret[MD5_BYTES])
{
	scoped_buf text = { 0 };

	buf_add(&text, password.data, password.len);
	buf_add(&text, salt.data, salt.len);
	buf_add(&text, password.data, password.len);
	hash_md5(&text, ret);
	buf_add(&text, password.data, password.len);
	buf_add_str(&text, apr1);
	buf_add(&text, salt.data, salt.len);
	for (size_t left = password.len; left > 0; left -= min(left, (size_t)MD5_BYTES))
		buf_add(&text, ret, min(left, (size_t)MD5_BYTES));
	for (size_t bits = password.len; bits > 0; bits >>= 1)
		buf_add_byte(&text, (bits & 1) != 0 ? 0 : password.data[0]);
	hash_md5(&text, ret);
	for (int i = 0; i < APR1_ROUNDS; i++) {
		if (i % 2 != 0)
			buf_add(&text, password.data, password.len);
		else
			buf_add(&text, ret, MD5_BYTES);
		if (i % 3 != 0)
			buf_add(&text, salt.data, salt.len);
		if (i % 7 != 0)
			buf_add(&text, password.data, password.len);
		if (i % 2 != 0)
			buf_add(&text, ret, MD5_BYTES);
		else
			buf_add(&text, password.data, password.len);
		hash_md5(&text, ret);
	}
}

static bool matches_apr1(const char *hash, const char *password)
{
	const char *salt = hash + strlen(apr1);
	size_t len = strcspn(salt, "$");
	uint8_t digest[MD5_BYTES];
	scoped_buf want = { 0 };

	if (salt[len] != '$')
		return false;
	hash_apr1(BYTES_STR(password), BYTES(salt, min(len, (size_t)APR1_SALT_MAX)), digest);
	add_md5_text(&want, digest);
	return bytes_eq_consttime(buf_bytes(&want), BYTES_STR(salt + len + 1));
}

/* ---- SHA-1 ---- */

/* The base64 of a digest, with {SSHA} followed by the salt that was appended to the password. */
static bool matches_sha1(const char *encoded, bool salted, const char *password)
{
	size_t len = strlen(encoded);
	scoped_free uint8_t *want = mem_alloc(BASE64_DECODED_MAX(len));
	uint8_t digest[SHA1_BYTES];
	scoped_buf text = { 0 };

	if (!base64_decode(BYTES(encoded, len), want, &len) || len < SHA1_BYTES ||
	    (!salted && len > SHA1_BYTES))
		return false;
	buf_add_str(&text, password);
	buf_add(&text, want + SHA1_BYTES, len - SHA1_BYTES);
	return EVP_Digest(text.data, text.len, digest, NULL, EVP_sha1(), NULL) == 1 &&
	       bytes_eq_consttime(BYTES(digest, SHA1_BYTES), BYTES(want, SHA1_BYTES));
}

/* ---- crypt(3) ---- */

static bool has_prefix(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* "$y$j9T$": behind the "j", digits for the number and the size of its blocks. "jAT" needs 32 MiB. */
static bool is_cheap_yescrypt(const char *hash)
{
	return strlen(hash) > 7 && hash[3] == 'j' && hash[4] <= 'A' && hash[5] <= 'T' &&
	       hash[6] == '$';
}

/* The Secret decides how long a check takes, so expensive hashes are refused. */
const char *password_check(const char *hash)
{
	static const char *const cheap[] = {
		apr1, "{SHA}", "{SSHA}", "{PLAIN}", "$1$", "$5$", "$6$"
	};

	if (has_prefix(hash, "$2a$") || has_prefix(hash, "$2b$") || has_prefix(hash, "$2y$"))
		return strtol(hash + 4, NULL, 10) <= BCRYPT_COST_MAX
			       ? NULL
			       : "the cost of bcrypt may be at most 12";
	if (has_prefix(hash, "$5$rounds=") || has_prefix(hash, "$6$rounds="))
		return strtoul(hash + strlen("$5$rounds="), NULL, 10) <= SHA_ROUNDS_MAX
			       ? NULL
			       : "SHA may have at most 100000 rounds";
	if (has_prefix(hash, "$y$"))
		return is_cheap_yescrypt(hash) ? NULL : "the cost of yescrypt may be at most 6";
	for (size_t i = 0; i < ARRAY_SIZE(cheap); i++)
		if (has_prefix(hash, cheap[i]))
			return NULL;
	if (strlen(hash) == DES_BYTES && strspn(hash, digits) == DES_BYTES)
		return NULL;
	return "the password is no hash of a known format";
}

static bool matches_crypt(const char *hash, const char *password)
{
	scoped_free struct crypt_data *data = mem_zalloc(sizeof(*data));
	const char *got = crypt_r(password, hash, data);

	return got != NULL && got[0] != '*' && bytes_eq_consttime(BYTES_STR(got), BYTES_STR(hash));
}

bool password_matches(const char *hash, const char *password)
{
	if (has_prefix(hash, apr1))
		return matches_apr1(hash, password);
	if (has_prefix(hash, "{SHA}"))
		return matches_sha1(hash + strlen("{SHA}"), false, password);
	if (has_prefix(hash, "{SSHA}"))
		return matches_sha1(hash + strlen("{SSHA}"), true, password);
	if (has_prefix(hash, "{PLAIN}"))
		return bytes_eq_consttime(BYTES_STR(hash + strlen("{PLAIN}")), BYTES_STR(password));
	return password_check(hash) == NULL && matches_crypt(hash, password);
}
