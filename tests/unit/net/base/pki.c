/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of the certificate authority: contents of certificates, modes of the files, refused
 * requests. */
#include "net/tls/pki.h"

#include <dirent.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "net/tls/pki_verify.h"
#include "net/tls/tls.h"
#include "base/os/file.h"
#include "tests/lib/test.h"

static const char *in_dir(const char *name)
{
	static char paths[8][256];
	static int next;

	next = (next + 1) % 8;
	snprintf(paths[next], sizeof(paths[next]), "%s/%s", test_dir(), name);
	return paths[next];
}

static unsigned int mode_of(const char *path)
{
	struct stat st;

	CHECK_INT(stat(path, &st), 0);
	return st.st_mode & 07777;
}

static void make_authority(void)
{
	const struct pki_request request = { .common_name = "test-ca" };

	CHECK_OK(pki_create_authority(&request, in_dir("ca.crt"), in_dir("ca.key")));
}

TEST(pki, certificate_has_the_requested_names)
{
	const struct pki_request request = {
		.common_name = "system:node:a-name-that-is-a-good-deal-longer-than-the-sixty-four-"
			       "characters",
		.organizations = (const char *[]){ "system:nodes", "second, with comma", NULL },
		.sans = (const char *[]){ "DNS:a.example", "IP:10.0.0.1", "IP:fd00::1",
					  "URI:tripod://c/raft/1f", NULL },
		.server = true,
		.client = true,
		.not_after_s = 2000000000,
	};
	scoped_arena arena = { 0 };
	struct pki_names names;
	int64_t now_s = time(NULL);

	make_authority();
	CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &request, in_dir("a.crt"),
			   in_dir("a.key")));
	CHECK_INT(mode_of(in_dir("a.key")), 0600);
	CHECK_INT(mode_of(in_dir("a.crt")), 0644);
	CHECK_INT(mode_of(in_dir("ca.key")), 0600);
	CHECK_OK(pki_read_certificate(in_dir("a.crt"), &arena, &names));
	CHECK_STR(names.common_name, request.common_name);
	CHECK_INT(names.organization_count, 2);
	CHECK_STR(names.organizations[0], "system:nodes");
	CHECK_STR(names.organizations[1], "second, with comma");
	CHECK_INT(names.san_count, 4);
	for (int i = 0; i < 4; i++)
		CHECK_STR(names.sans[i], request.sans[i]);
	CHECK_INT(names.not_after_s, 2000000000);
	CHECK(names.not_before_s < now_s);
	CHECK(names.not_before_s > now_s - 25 * 3600);
}

TEST(pki, modes_do_not_depend_on_the_umask)
{
	(void)test_dir(); /* Created while the umask still allows access. */
	umask(0777);
	make_authority();
	umask(0);
	CHECK_INT(mode_of(in_dir("ca.crt")), 0644);
	CHECK_INT(mode_of(in_dir("ca.key")), 0600);
	make_authority();
	CHECK_INT(mode_of(in_dir("ca.key")), 0600);
}

TEST(pki, no_temporary_file_is_left)
{
	struct dirent *entry;
	DIR *dir;
	int files = 0;

	make_authority();
	make_authority(); /* Over the old files. */
	dir = opendir(test_dir());
	while ((entry = readdir(dir)) != NULL)
		files += entry->d_name[0] != '.';
	closedir(dir);
	CHECK_INT(files, 2);
}

TEST(pki, certificate_does_not_outlive_its_authority)
{
	const struct pki_request ca = { .common_name = "ca", .not_after_s = 1900000000 };
	const struct pki_request leaf = { .common_name = "leaf", .not_after_s = 2000000000 };
	scoped_arena arena = { 0 };
	struct pki_names names;

	CHECK_OK(pki_create_authority(&ca, in_dir("ca.crt"), in_dir("ca.key")));
	CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &leaf, in_dir("a.crt"),
			   in_dir("a.key")));
	CHECK_OK(pki_read_certificate(in_dir("a.crt"), &arena, &names));
	CHECK_INT(names.not_after_s, 1900000000);
}

TEST(pki, a_certificate_is_due_in_its_last_third_and_when_the_clock_was_set_back)
{
	const struct pki_request request = { .common_name = "a",
					     .not_before_s = 2000000000,
					     .not_after_s = 2000003000 };
	const struct pki_request authority = { .common_name = "test-ca",
					       .not_after_s = 2100000000 };

	CHECK_OK(pki_create_authority(&authority, in_dir("ca.crt"), in_dir("ca.key")));
	CHECK(pki_is_due(in_dir("a.crt"), 2000000000)); /* There is no certificate. */
	CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &request, in_dir("a.crt"),
			   in_dir("a.key")));
	CHECK(pki_is_due(in_dir("a.crt"), 1999999999));
	CHECK(!pki_is_due(in_dir("a.crt"), 2000000000));
	CHECK(!pki_is_due(in_dir("a.crt"), 2000001999));
	CHECK(pki_is_due(in_dir("a.crt"), 2000002000));
	CHECK(pki_is_due(in_dir("a.crt"), 2000009999));
}

TEST(pki, an_authority_is_renewed_with_the_same_key_and_name)
{
	/* Made while the clock was ahead. */
	const struct pki_request ahead = { .common_name = "test-ca",
					   .not_before_s = 4000000000,
					   .not_after_s = 4100000000 };
	const struct pki_request leaf = { .common_name = "leaf", .server = true };
	scoped_buf key = { 0 }, key_after = { 0 };
	scoped_arena arena = { 0 };
	struct pki_names names;

	CHECK_OK(pki_create_authority(&ahead, in_dir("ca.crt"), in_dir("ca.key")));
	CHECK_OK(file_read(in_dir("ca.key"), 10000, &key));
	CHECK_OK(pki_renew_authority(in_dir("ca.crt"), in_dir("ca.key")));
	CHECK_OK(file_read(in_dir("ca.key"), 10000, &key_after));
	CHECK(bytes_eq(buf_bytes(&key), buf_bytes(&key_after)));
	CHECK_OK(pki_read_certificate(in_dir("ca.crt"), &arena, &names));
	CHECK_STR(names.common_name, "test-ca");
	CHECK(names.not_before_s < (int64_t)time(NULL));
	CHECK(names.not_after_s > (int64_t)time(NULL));
	/* It signs as before. A certificate that another one issued is not renewed by itself. */
	CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &leaf, in_dir("a.crt"),
			   in_dir("a.key")));
	CHECK_ERR(pki_renew_authority(in_dir("a.crt"), in_dir("a.key")), ERR_INVALID);
}

TEST(pki, requests_without_valid_names_are_refused)
{
	static const char *const bad[] = { "x.example", "IP:10.0.0",    "IP:a",     "DNS:",
					   "DNS:a b",   "DNS:\xc3\xa4", "EMAIL:a@b" };

	make_authority();
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
		const struct pki_request request = { .common_name = "a",
						     .sans = (const char *[]){ bad[i], NULL } };

		CHECK_ERR(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &request, in_dir("a.crt"),
				    in_dir("a.key")),
			  ERR_INVALID);
		CHECK(access(in_dir("a.key"), F_OK) != 0); /* Nothing was written. */
	}
	CHECK_ERR(pki_issue(in_dir("ca.crt"), in_dir("ca.key"),
			    &(struct pki_request){ .not_before_s = 2000000000, .not_after_s = 1 },
			    in_dir("a.crt"), in_dir("a.key")),
		  ERR_INVALID);
}

TEST(pki, a_ca_needs_a_ca_certificate_and_its_key)
{
	const struct pki_request leaf = { .common_name = "leaf" };

	make_authority();
	CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &leaf, in_dir("a.crt"),
			   in_dir("a.key")));
	CHECK_ERR(pki_issue(in_dir("a.crt"), in_dir("a.key"), &leaf, in_dir("b.crt"),
			    in_dir("b.key")),
		  ERR_INVALID);
	CHECK_ERR(pki_issue(in_dir("ca.crt"), in_dir("a.key"), &leaf, in_dir("b.crt"),
			    in_dir("b.key")),
		  ERR_INVALID);
	CHECK_ERR(pki_issue(in_dir("none.crt"), in_dir("ca.key"), &leaf, in_dir("b.crt"),
			    in_dir("b.key")),
		  ERR_NOT_FOUND);
	CHECK_INT(chmod(in_dir("ca.key"), 0640), 0);
	CHECK_ERR(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &leaf, in_dir("b.crt"),
			    in_dir("b.key")),
		  ERR_FORBIDDEN);
}

static void write_file(const char *path, struct bytes content)
{
	FILE *f = fopen(path, "w");

	CHECK(f != NULL);
	CHECK_INT(fwrite(content.data, 1, content.len, f), content.len);
	fclose(f);
}

TEST(pki, a_request_is_signed_with_the_names_of_the_signer)
{
	const struct pki_request requested = { .common_name = "system:masters-please",
					       .sans = (const char *[]){ "DNS:evil", NULL } };
	const struct pki_request given = { .common_name = "system:node:a", .client = true };
	scoped_buf csr = { 0 }, cert = { 0 };
	scoped_arena arena = { 0 };
	struct pki_names names;
	struct tls *tls;

	make_authority();
	CHECK_OK(pki_create_request(&requested, in_dir("a.key"), &csr));
	CHECK_INT(mode_of(in_dir("a.key")), 0600);
	CHECK_OK(pki_read_request(buf_bytes(&csr), &arena, &names));
	CHECK_STR(names.common_name, requested.common_name);
	CHECK_INT(names.san_count, 1);
	CHECK_STR(names.sans[0], "DNS:evil");
	CHECK_OK(pki_sign_request(in_dir("ca.crt"), in_dir("ca.key"), buf_bytes(&csr), &given,
				  &cert));
	write_file(in_dir("a.crt"), buf_bytes(&cert));
	CHECK_OK(pki_read_certificate(in_dir("a.crt"), &arena, &names));
	CHECK_STR(names.common_name, given.common_name);
	CHECK_INT(names.san_count, 0);
	/* It is the certificate of that key. */
	CHECK_OK(tls_open(&(struct tls_config){ .cert_file = in_dir("a.crt"),
						.key_file = in_dir("a.key"),
						.ca_file = in_dir("ca.crt") },
			  &tls));
	tls_unref(tls);
}

TEST(pki, broken_requests_are_refused)
{
	scoped_buf csr = { 0 }, cert = { 0 };
	const struct pki_request given = { .common_name = "a" };

	make_authority();
	CHECK_OK(pki_create_request(&given, in_dir("a.key"), &csr));
	for (size_t i = 40; i < csr.len - 40; i += 7) { /* Inside the base64 text. */
		uint8_t byte = csr.data[i];
		struct err *e;

		csr.data[i] = byte == 'A' ? 'B' : 'A';
		e = pki_sign_request(in_dir("ca.crt"), in_dir("ca.key"), buf_bytes(&csr), &given,
				     &cert);
		if (byte != 'A') { /* Some bits of base64 do not matter only at its end. */
			CHECK(e != NULL);
			CHECK_INT(e->code, ERR_INVALID);
		}
		err_free(e);
		csr.data[i] = byte;
	}
	CHECK_ERR(
		pki_sign_request(in_dir("ca.crt"), in_dir("ca.key"), BYTES(NULL, 0), &given, &cert),
		ERR_INVALID);
}

TEST(pki, other_pem_contents_are_not_certificates)
{
	static const char head[] = "-----BEGIN CERTIFICATE-----\n",
			  tail[] = "-----END CERTIFICATE-----\n";
	scoped_buf cert = { 0 }, text = { 0 };

	make_authority();
	CHECK_OK(file_read(in_dir("ca.crt"), 1 << 20, &cert));
	CHECK_OK(pki_check_certificates(buf_bytes(&cert)));
	buf_printf(&text, "words\n%.*s%.*s", (int)cert.len, (const char *)cert.data, (int)cert.len,
		   (const char *)cert.data);
	CHECK_OK(pki_check_certificates(buf_bytes(&text)));
	CHECK_ERR(pki_check_certificates(BYTES_STR("words")), ERR_INVALID);
	CHECK_ERR(pki_check_certificates(BYTES(NULL, 0)), ERR_INVALID);
	CHECK_ERR(pki_pick_certificate(BYTES(NULL, 0), (uint8_t[PKI_HASH_BYTES]){ 0 }, &text),
		  ERR_CORRUPT);
	buf_reset(&text);
	buf_printf(&text, "%sYQ==\n%s", head, tail);
	CHECK_ERR(pki_check_certificates(buf_bytes(&text)), ERR_INVALID);
	buf_reset(&text);
	buf_printf(&text, "%sa: b\n\n%.*s", head, (int)(cert.len - strlen(head)),
		   (const char *)cert.data + strlen(head));
	CHECK_ERR(pki_check_certificates(buf_bytes(&text)), ERR_INVALID);
	buf_reset(&text);
	CHECK_OK(file_read(in_dir("ca.key"), 1 << 20, &text));
	CHECK_ERR(pki_check_certificates(buf_bytes(&text)), ERR_INVALID);
}

TEST(pki, key_pair_files)
{
	char line[64] = "";
	FILE *f;

	CHECK_OK(pki_create_key_pair(in_dir("sa.key"), in_dir("sa.pub")));
	CHECK_INT(mode_of(in_dir("sa.key")), 0600);
	f = fopen(in_dir("sa.pub"), "r");
	CHECK(fgets(line, sizeof(line), f) != NULL);
	CHECK_STR(line, "-----BEGIN PUBLIC KEY-----\n");
	fclose(f);
}

TEST(tls_identity, only_usable_certificates_are_written)
{
	scoped_buf cert = { 0 }, key = { 0 }, other = { 0 }, text = { 0 }, want = { 0 },
		   out = { 0 }, again = { 0 };

	make_authority();
	CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"),
			   &(struct pki_request){ .common_name = "a", .server = true },
			   in_dir("a.crt"), in_dir("a.key")));
	CHECK_OK(file_read(in_dir("a.crt"), 1 << 20, &cert));
	CHECK_OK(file_read(in_dir("a.key"), 1 << 20, &key));
	CHECK_OK(file_read(in_dir("ca.key"), 1 << 20, &other));
	/* The certificate with its chain and other text in between. */
	CHECK_OK(file_read(in_dir("ca.crt"), 1 << 20, &text));
	buf_printf(&want, "%.*s%.*s-----BEGIN PRIVATE KEY-----\n", (int)cert.len,
		   (const char *)cert.data, (int)text.len, (const char *)text.data);
	buf_printf(&cert, "words\n%.*s", (int)text.len, (const char *)text.data);
	CHECK_OK(tls_identity_write(buf_bytes(&cert), buf_bytes(&key), &out));
	CHECK(bytes_has_prefix(buf_bytes(&out), buf_bytes(&want)));
	CHECK_OK(tls_identity_write(buf_bytes(&out), buf_bytes(&out), &again));
	CHECK(bytes_eq(buf_bytes(&again), buf_bytes(&out)));
	buf_reset(&out);
	CHECK_ERR(tls_identity_write(buf_bytes(&cert), buf_bytes(&other), &out), ERR_INVALID);
	CHECK_ERR(tls_identity_write(buf_bytes(&key), buf_bytes(&key), &out), ERR_CORRUPT);
	CHECK_ERR(tls_identity_write(buf_bytes(&cert), buf_bytes(&cert), &out), ERR_CORRUPT);
	CHECK_ERR(tls_identity_write(BYTES(NULL, 0), BYTES(NULL, 0), &out), ERR_CORRUPT);
	CHECK_INT(out.len, 0);
}

static EVP_PKEY *generate_dsa_key(void)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "DSA", NULL);
	EVP_PKEY *parameters = NULL, *key = NULL;

	CHECK(EVP_PKEY_paramgen_init(context) == 1 && EVP_PKEY_paramgen(context, &parameters) == 1);
	EVP_PKEY_CTX_free(context);
	context = EVP_PKEY_CTX_new(parameters, NULL);
	CHECK(EVP_PKEY_keygen_init(context) == 1 && EVP_PKEY_keygen(context, &key) == 1);
	EVP_PKEY_CTX_free(context);
	EVP_PKEY_free(parameters);
	return key;
}

/* Frees the BIO, which has the key. */
static void check_key_refusal(struct bytes cert, BIO *bio, const char *want)
{
	scoped_buf out = { 0 };
	char *text;
	const long len = BIO_get_mem_data(bio, &text);
	scoped_err struct err *e = tls_identity_write(cert, BYTES(text, (size_t)len), &out);

	CHECK(len > 0 && e != NULL && strstr(e->message, want) != NULL);
	BIO_free(bio);
}

TEST(tls_identity, keys_that_can_take_long_to_read_are_refused)
{
	static const uint8_t large[10001];
	const struct {
		EVP_PKEY *key;
		const char *want;
	} cases[] = {
		{ EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)1024), "not the certificate's" },
		{ EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"), "not the certificate's" },
		{ generate_dsa_key(), "the key must be" },
	};
	scoped_buf cert = { 0 };
	BIO *bio;

	make_authority();
	CHECK_OK(file_read(in_dir("ca.crt"), 1 << 20, &cert));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		bio = BIO_new(BIO_s_mem());
		PEM_write_bio_PrivateKey(bio, cases[i].key, NULL, NULL, 0, NULL, NULL);
		check_key_refusal(buf_bytes(&cert), bio, cases[i].want);
		bio = BIO_new(BIO_s_mem());
		PEM_write_bio_PrivateKey_traditional(bio, cases[i].key, NULL, NULL, 0, NULL, NULL);
		check_key_refusal(buf_bytes(&cert), bio, cases[i].want);
		EVP_PKEY_free(cases[i].key);
	}
	bio = BIO_new(BIO_s_mem());
	PEM_write_bio(bio, PEM_STRING_RSA, "", large, sizeof(large));
	check_key_refusal(buf_bytes(&cert), bio, "the key must be");
}

TEST(pki, the_holder_of_an_expired_certificate_needs_its_key_and_the_authority)
{
	static const struct {
		const char *ca, *key;
		bool client, valid;
	} table[] = {
		{ "ca.crt", "a.key", true, true },
		{ "ca.crt", "a.key", false, false },
		{ "ca.crt", "other.key", true, false },
		{ "other.crt", "a.key", true, false },
	};
	struct pki_request leaf = {
		.common_name = "a", .server = true, .not_before_s = 1, .not_after_s = 2
	};

	make_authority();
	CHECK_OK(pki_create_authority(&(struct pki_request){ .common_name = "test-ca" },
				      in_dir("other.crt"), in_dir("other.key")));
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_buf cert = { 0 }, csr = { 0 };
		scoped_err struct err *e = NULL;
		struct pki_names holder = { 0 };
		scoped_arena a = { 0 };

		leaf.client = table[i].client;
		CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &leaf, in_dir("a.crt"),
				   in_dir("a.key")));
		CHECK_OK(file_read(in_dir("a.crt"), 10000, &cert));
		CHECK_OK(pki_request_for_key(&leaf, in_dir(table[i].key), &csr));
		e = pki_verify_holder(in_dir(table[i].ca), buf_bytes(&cert), buf_bytes(&csr), &a,
				      &holder);
		CHECK_INT(e == NULL, table[i].valid);
		CHECK_INT(holder.not_before_s, table[i].valid ? 1 : 0);
		CHECK_INT(holder.not_after_s, table[i].valid ? 2 : 0);
		CHECK_ERR(pki_verify_holder(in_dir("ca.crt"), buf_bytes(&cert), BYTES(NULL, 0), &a,
					    &holder),
			  ERR_UNAUTHORIZED);
		CHECK_ERR(pki_verify_holder(in_dir("ca.crt"), BYTES(NULL, 0), buf_bytes(&csr), &a,
					    &holder),
			  ERR_UNAUTHORIZED);
	}
}
