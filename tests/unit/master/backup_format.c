/* SPDX-License-Identifier: Apache-2.0 */
/* Encryption, the recovery key, the settings, and texts of S3. */
#include "base/os/file.h"
#include "master/backup/cipher.h"
#include "master/backup/s3_text.h"
#include "master/backup/settings.h"
#include "tests/lib/test.h"

#define SECRET "0123456789abcdef0123456789abcdef"
#define CHUNK  ((size_t)CIPHER_CHUNK_BYTES)
#define SEALED (CHUNK + CIPHER_TAG_BYTES)
#define DIGITS "00010203-04050607-08090a0b-0c0d0e0f-10111213-14151617-18191a1b-1c1d1e1"

static const uint8_t plain[3 * CHUNK] = { 1, [CHUNK] = 2, [2 * CHUNK] = 3 };

static struct err *run_cipher(enum cipher_direction direction, const char *secret, struct bytes in,
			      struct buf *out)
{
	struct cipher *c = cipher_new(direction, BYTES_STR(secret), byte_sink_of_buf(out));
	struct err *e = NULL;

	buf_reset(out);
	for (size_t at = 0; e == NULL && at < in.len; at += 1000)
		e = cipher_write(c, BYTES(in.data + at, min(in.len - at, (size_t)1000)));
	if (e == NULL)
		e = cipher_finish(c);
	cipher_free(c);
	return e;
}

TEST(backup_format, streams_of_all_lengths_return)
{
	static const size_t lengths[] = { 0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 3 * CHUNK };
	scoped_buf file = { 0 }, out = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(lengths); i++) {
		CHECK_OK(run_cipher(CIPHER_ENCRYPT, SECRET, BYTES(plain, lengths[i]), &file));
		CHECK_OK(run_cipher(CIPHER_DECRYPT, SECRET, buf_bytes(&file), &out));
		CHECK(bytes_eq(buf_bytes(&out), BYTES(plain, lengths[i])));
	}
}

/* Made from the text of docs/internals/store/backup.md with the crypto module of Node.js. */
TEST(backup_format, reads_a_file_of_another_implementation)
{
	static const char file[] = CIPHER_MAGIC
		"saltsaltsaltsaltsaltsaltsaltsalt"
		"\x61\x93\x8c\xad\xd2\x42\x5d\xdb\xa1\x5d\x78\xf3\x8e\xa7\x69\x27\x59\x7c\x12\x17"
		"\x48\x36\xea\x07\xbb\xad\x93\x80\xf2\xfb\x81\x01\xae\xb2\x8b\x8e";
	scoped_buf out = { 0 };

	CHECK_OK(run_cipher(CIPHER_DECRYPT, SECRET, BYTES(file, sizeof(file) - 1), &out));
	CHECK(bytes_eq_str(buf_bytes(&out), "text"));
}

TEST(backup_format, changed_streams_are_refused)
{
	static const size_t places[] = {
		0, 15, 64, 70, 63 + SEALED, 64 + SEALED, 64 + 2 * SEALED, 79 + 2 * SEALED
	};
	scoped_buf file = { 0 }, out = { 0 };

	CHECK_OK(run_cipher(CIPHER_ENCRYPT, SECRET, BYTES(plain, 2 * CHUNK), &file));
	CHECK_ERR(run_cipher(CIPHER_DECRYPT, SECRET "x", buf_bytes(&file), &out), ERR_UNAUTHORIZED);
	for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
		CHECK_ERR(run_cipher(CIPHER_DECRYPT, SECRET, BYTES(file.data, places[i]), &out),
			  ERR_CORRUPT);
		file.data[places[i]] ^= 1;
		CHECK_ERR(run_cipher(CIPHER_DECRYPT, SECRET, buf_bytes(&file), &out), ERR_CORRUPT);
		file.data[places[i]] ^= 1;
	}
	buf_add_byte(&file, 0);
	CHECK_ERR(run_cipher(CIPHER_DECRYPT, SECRET, buf_bytes(&file), &out), ERR_CORRUPT);
	file.len--;
	memcpy(file.data + 64, file.data + 64 + SEALED, SEALED);
	CHECK_ERR(run_cipher(CIPHER_DECRYPT, SECRET, buf_bytes(&file), &out), ERR_CORRUPT);
	CHECK_INT(out.len, 0);
}

TEST(backup_format, a_key_survives_editors)
{
	static const char *const wrong[] = { "", DIGITS, DIGITS "f0", DIGITS "g", DIGITS "f x" };
	scoped_arena a = { 0 };
	struct recovery_key key;

	CHECK_OK(recovery_key_parse(BYTES_STR("\xef\xbb\xbf " DIGITS "F\r\n"), &key));
	CHECK_INT(key.bytes[31], 31);
	CHECK_STR(recovery_key_format(&a, &key), DIGITS "f");
	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++)
		CHECK_ERR(recovery_key_parse(BYTES_STR(wrong[i]), &key), ERR_BAD_REQUEST);
}

TEST(backup_format, settings_need_the_ca_or_the_recovery_key)
{
	struct backup_settings s = { .key.bytes = { 7 }, .interval_ms = 60000, .keep = 3 }, got;
	struct value secret = value_object();
	scoped_arena a = { 0 };
	const char *pki = test_dir(), *ca = arena_printf(&a, "%s/peer-ca.key", pki);

	CHECK_OK(file_write(ca, BYTES_STR(SECRET), 0600));
	CHECK_OK(backup_settings_seal(&a, pki, &s, &secret));
	CHECK_OK(backup_settings_unseal(&a, pki, &secret, &got));
	CHECK(got.keep == 3 && got.key.bytes[0] == 7 && got.s3 == NULL);
	CHECK_OK(file_write(ca, BYTES_STR(SECRET "replaced"), 0600));
	CHECK_ERR(backup_settings_unseal(&a, pki, &secret, &got), ERR_CORRUPT);
	CHECK_OK(recovery_key_save(pki, &s.key));
	CHECK_OK(backup_settings_unseal(&a, pki, &secret, &got));
}

TEST(backup_format, texts_of_a_bucket_cannot_change_a_request)
{
	static const struct {
		const char *url, *endpoint, *region, *access_key;
		const char *prefix; /* NULL: refused. */
	} cases[] = {
		{ "s3://b", "https://s3.test", "r", "k", "" },
		{ "S3://b/x/y.1/", "HTTP://[::1]:9000", "r", "k", "x/y.1/" },
		{ "s3://", "https://s3.test", "r", "k" },
		{ "s3://b/../c", "https://s3.test", "r", "k" },
		{ "s3://b/x?acl", "https://s3.test", "r", "k" },
		{ "s3://b", "s3.test", "r", "k" },
		{ "s3://b", "https://user@s3.test", "r", "k" },
		{ "s3://b", "https://s3.test/path", "r", "k", "" },
		{ "s3://b", "https://s3.test/path?query", "r", "k" },
		{ "s3://b", "https://s3.test/path/..", "r", "k" },
		{ "s3://b", "https://s3.test", "r:ec2", "k" },
		{ "s3://b", "https://s3.test", "r", "k\r\nX: y" },
		{ "s3://b", "https://s3.test", "r", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		Tripod__Backup__Bucket b = TRIPOD__BACKUP__BUCKET__INIT;

		b.endpoint = (char *)cases[i].endpoint;
		b.region = (char *)cases[i].region;
		b.access_key = b.secret_key = (char *)cases[i].access_key;
		CHECK_OK(s3_url_parse(&a, cases[i].url, &b));
		if (cases[i].prefix == NULL) {
			CHECK_ERR(s3_bucket_check(&b), ERR_BAD_REQUEST);
			continue;
		}
		CHECK_OK(s3_bucket_check(&b));
		CHECK_STR(b.prefix, cases[i].prefix);
	}
	CHECK_STR(s3_xml_text(&a, BYTES_STR("<Keys>1</Keys><Key>&lt;&amp;\033&</Key>"), "Key"),
		  "<&?&");
	CHECK_STR(s3_xml_text(&a, BYTES_STR("<Key>cut"), "Key"), "");
}
