/* SPDX-License-Identifier: Apache-2.0 */
/* Which signatures a directory of keys accepts. */
#include "net/tls/file_signature.h"

#include <openssl/pem.h>
#include <sys/stat.h>

#include "base/os/file.h"
#include "tests/lib/test.h"

/* Several blocks and a part of one. */
static const uint8_t content[100001] = { 1, [100000] = 2 };

static void write_in(const char *dir, const char *name, struct bytes bytes)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);

	CHECK_OK(file_write(path, bytes, 0644));
}

/* Writes a new public key to the file, and its signature of `content` to `space`. */
static struct bytes sign_with_new_key(const char *dir, const char *name, const char *curve,
				      uint8_t space[static 128])
{
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", curve);
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	scoped_free char *path = mem_printf("%s/%s", dir, name);
	BIO *file = BIO_new_file(path, "w");
	size_t len = 128;

	CHECK(PEM_write_bio_PUBKEY(file, key) == 1);
	CHECK(EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1);
	CHECK(EVP_DigestSign(context, space, &len, content, sizeof content) == 1);
	BIO_free(file);
	EVP_MD_CTX_free(context);
	EVP_PKEY_free(key);
	return (struct bytes){ space, len };
}

static const char *verify_in(const char *dir, const char *name, struct bytes signature)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);
	scoped_err struct err *e = file_signature_verify(path, signature, dir);

	return e != NULL ? err_code_name(e->code) : "valid";
}

TEST(file_signature, only_visible_p256_keys_are_trusted)
{
	/* The directory keeps the keys of earlier rows. */
	static const struct {
		const char *name, *curve, *result;
	} rows[] = {
		{ "a.pem.old", "P-256", "PRECONDITION" },
		{ ".hidden.pem", "P-256", "PRECONDITION" },
		{ "weak.pem", "P-224", "PRECONDITION" },
		{ "a.pem", "P-256", "valid" },
		{ "b.pem", "P-256", "valid" },
		{ "a.pem", "P-256", "valid" },
		{ "stranger", "P-256", "FORBIDDEN" },
	};
	const char *dir = test_dir();
	uint8_t space[128];

	write_in(dir, "archive", (struct bytes){ content, sizeof content });
	write_in(dir, "empty.pem", BYTES_STR(""));
	write_in(dir, "text.pem", BYTES_STR("no key"));
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct bytes signature = sign_with_new_key(dir, rows[i].name, rows[i].curve, space);

		CHECK_STR(verify_in(dir, "archive", signature), rows[i].result);
	}
}

TEST(file_signature, damage_is_refused)
{
	const char *dir = test_dir();
	scoped_free char *fifo = mem_printf("%s/fifo", dir), *absent = mem_printf("%s/absent", dir);
	uint8_t space[128] = { 0 };
	struct bytes signature = sign_with_new_key(dir, "a.pem", "P-256", space);
	const size_t lengths[] = { 0, 1, signature.len - 1, signature.len + 1, sizeof space };
	scoped_err struct err *no_keys = file_signature_verify_digest(content, signature, absent);

	CHECK(no_keys != NULL && no_keys->code == ERR_PRECONDITION);
	write_in(dir, "archive", (struct bytes){ content, sizeof content });
	write_in(dir, "short", (struct bytes){ content, sizeof content - 1 });
	CHECK(mkfifo(fifo, 0600) == 0);
	CHECK_STR(verify_in(dir, "archive", signature), "valid");
	CHECK_STR(verify_in(dir, "short", signature), "FORBIDDEN");
	CHECK_STR(verify_in(dir, "absent", signature), "NOT_FOUND");
	CHECK_STR(verify_in(dir, "fifo", signature), "INVALID");
	for (size_t i = 0; i < ARRAY_SIZE(lengths); i++)
		CHECK_STR(verify_in(dir, "archive", (struct bytes){ space, lengths[i] }),
			  "FORBIDDEN");
	space[20] ^= 1;
	CHECK_STR(verify_in(dir, "archive", signature), "FORBIDDEN");
}
