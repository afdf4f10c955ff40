/* SPDX-License-Identifier: Apache-2.0 */
/* Addresses, credentials, signatures and responses of S3. */
#include "master/backup/s3_signature.h"
#include "master/backup/s3_text.h"
#include "tests/unit/tables.h"

static struct arena a;

static Tripod__Backup__Bucket make_bucket(void)
{
	Tripod__Backup__Bucket b = TRIPOD__BACKUP__BUCKET__INIT;

	b.endpoint = arena_strdup(&a, "https://host:9000/path");
	b.name = b.region = b.access_key = b.secret_key = arena_strdup(&a, "b");
	return b;
}

TEST(s3_text, a_url_gives_bucket_and_prefix)
{
	static const char *const rows[][2] = { { "s3://name", "" },
					       { "S3://name/", "" },
					       { "s3://name/a", "a/" },
					       { "s3://name/a/b/", "a/b/" } };
	Tripod__Backup__Bucket b = make_bucket();

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK_OK(s3_url_parse(&a, rows[i][0], &b));
		CHECK_STR(b.name, "name");
		CHECK_STR(b.prefix, rows[i][1]);
	}
	CHECK_ERR(s3_url_parse(&a, "s3:/name", &b), ERR_BAD_REQUEST);
	CHECK_STR(s3_bucket_url(&a, &b), "https://host:9000/path/name");
	b.virtual_host = true;
	CHECK_STR(s3_bucket_url(&a, &b), "https://name.host:9000/path");
}

TEST(s3_text, no_text_can_change_the_meaning_of_a_request)
{
	Tripod__Backup__Bucket b;
	const struct {
		char **field;
		const char *text, *refusal;
	} rows[] = {
		{ &b.endpoint, "HTTP://[::1]:9000" },
		{ &b.endpoint, "ftp://host", "endpoint" },
		{ &b.endpoint, "https://", "endpoint" },
		{ &b.endpoint, "https://user@host", "endpoint" },
		{ &b.endpoint, "https://host/a?b", "endpoint" },
		{ &b.endpoint, "https://host/..", "endpoint" },
		{ &b.region, arena_printf(&a, "%063d", 0) },
		{ &b.region, arena_printf(&a, "%064d", 0), "region" },
		{ &b.region, "", "region" },
		{ &b.region, "a:b", "region" },
		{ &b.name, "", "bucket and prefix" },
		{ &b.prefix, "a.b/c_d-E/" },
		{ &b.prefix, "a/./", "bucket and prefix" },
		{ &b.prefix, "../", "bucket and prefix" },
		{ &b.prefix, "a%2f/", "bucket and prefix" },
		{ &b.access_key, "", "AWS_ACCESS_KEY_ID" },
		{ &b.secret_key, "", "AWS_SECRET_ACCESS_KEY" },
		{ &b.access_key, "a b", "printable" },
		{ &b.secret_key, "a\x7f", "printable" },
		{ &b.session_token, "a\r\n", "printable" },
		{ &b.session_token, arena_printf(&a, "!~%08190d", 0) },
		{ &b.session_token, arena_printf(&a, "%08193d", 0), "printable" },
		{ &b.role_service, "http://127.0.0.1" },
		{ &b.role_service, "127.0.0.1", "metadata service" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		b = make_bucket();
		*rows[i].field = arena_strdup(&a, rows[i].text);
		CHECK_REFUSAL(i, s3_bucket_check(&b), rows[i].refusal);
	}
}

TEST(s3_text, credentials_of_a_role_must_be_complete)
{
	static const char whole[] =
		"{\"AccessKeyId\":\"i\",\"SecretAccessKey\":\"s\",\"Token\":\"t\"}";
	Tripod__Backup__Bucket b = make_bucket();

	CHECK_OK(s3_credentials_parse(&a, BYTES_STR(whole), &b));
	CHECK_STR(arena_printf(&a, "%s %s %s", b.access_key, b.secret_key, b.session_token),
		  "i s t");
	CHECK_ERR(s3_credentials_parse(&a, BYTES_STR("<html>"), &b), ERR_PROTOCOL);
	CHECK_ERR(s3_credentials_parse(&a, BYTES_STR("{\"AccessKeyId\":\"i\"}"), &b), ERR_PROTOCOL);
}

static const char *sign_request(const char *url, const Tripod__Backup__Bucket *b)
{
	const struct s3_request r = { "GET", url, digest_of_bytes(BYTES("", 0)), "", 1369353600 };
	const char *text = "";

	for (const char **line = s3_request_sign(&a, &r, b); *line != NULL; line++)
		text = arena_printf(&a, "%s%s\n", text, *line);
	return text;
}

/* The credentials and the first signature are those of the example in the reference of S3's API. */
TEST(s3_text, a_signature_covers_the_request_as_it_is_sent)
{
	static const char signature[] =
		"SignedHeaders=host;x-amz-content-sha256;x-amz-date, Signature="
		"34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7\n";
	static const char *const rows[][2] = {
		{ "https://examplebucket.s3.amazonaws.com/?max-keys=2&prefix=J", signature },
		{ "https://examplebucket.s3.amazonaws.com:443/?max-keys=2&prefix=J", signature },
		{ "http://[::1]:80/b", "host: [::1]\n" },
		{ "http://host:443/b", "host: host:443\n" },
	};
	Tripod__Backup__Bucket b = make_bucket();

	b.region = arena_strdup(&a, "us-east-1");
	b.secret_key = arena_strdup(&a, "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK(strstr(sign_request(rows[i][0], &b), rows[i][1]) != NULL);
}

TEST(s3_text, elements_are_found_in_order_and_decoded)
{
	static const char *const rows[][2] = {
		{ "", "" },
		{ "<Key>a", "" },
		{ "<KeyCount>1</KeyCount><Key>a</Key>", "a" },
		{ "<Key>&lt;&amp;gt;&#34;&x</Key>", "<&gt;\"&x" },
		{ "<Key>\x1f ~\x7f</Key>", "? ~?" },
	};
	struct bytes xml = BYTES_STR("<Key>a</Key><Size>1</Size><Key>b</Key>"), key;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_STR(s3_xml_text(&a, BYTES_STR(rows[i][0]), "Key"), rows[i][1]);
	CHECK(s3_xml_next(&xml, "Key", &key) && bytes_eq_str(key, "a"));
	CHECK(s3_xml_next(&xml, "Key", &key) && bytes_eq_str(key, "b"));
	CHECK(!s3_xml_next(&xml, "Key", &key));
}
