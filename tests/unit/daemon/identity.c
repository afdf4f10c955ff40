/* SPDX-License-Identifier: Apache-2.0 */
/* daemon/identity.h: certificates that were issued with a wrong clock, or are lost. */
#include "daemon/identity.h"

#include <stdio.h>
#include <time.h>

#include "base/os/file.h"
#include "net/tls/pki.h"
#include "tests/lib/test.h"

#define HOUR_S INT64_C(3600)

static char *in_dir(const char *name)
{
	static char paths[8][512];
	static int next;
	char *path = paths[next++ % 8];

	snprintf(path, sizeof(paths[0]), "%s/pki/%s", test_dir(), name);
	return path;
}

static void check_valid(const char *cert, bool want)
{
	struct err *e = identity_check_certificate(in_dir(cert));

	if ((e == NULL) != want)
		test_fail(__FILE__, __LINE__, "%s: %s", cert, e == NULL ? "valid" : e->message);
	err_free(e);
}

TEST(identity, certificates_from_a_clock_that_was_ahead_are_replaced)
{
	const int64_t now_s = (int64_t)time(NULL);
	const struct pki_request ca = { .common_name = "tripod-ca",
					.not_before_s = now_s + 2 * HOUR_S,
					.not_after_s = now_s + 9000 * HOUR_S };
	const struct pki_request admin = { .common_name = "kubernetes-admin",
					   .client = true,
					   .not_before_s = now_s + 2 * HOUR_S };
	scoped_buf key = { 0 }, key_after = { 0 };
	scoped_err struct err *e = NULL;

	CHECK_OK(identity_make(in_dir("")));
	CHECK_OK(pki_create_authority(&ca, in_dir("ca.crt"), in_dir("ca.key")));
	CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &admin, in_dir("admin.crt"),
			   in_dir("admin.key")));
	CHECK_OK(file_read(in_dir("ca.key"), 10000, &key));
	e = identity_check(in_dir(""));
	CHECK(e != NULL && strstr(e->message, "ca.crt' is not valid before ") != NULL);
	check_valid("admin.crt", false);

	CHECK_OK(identity_make(in_dir("")));
	CHECK_OK(identity_check(in_dir("")));
	check_valid("admin.crt", true);
	CHECK_OK(file_read(in_dir("ca.key"), 10000, &key_after));
	CHECK(bytes_eq(buf_bytes(&key), buf_bytes(&key_after)));
}

TEST(identity, an_expired_ca_is_named_and_renewed)
{
	const int64_t now_s = (int64_t)time(NULL);
	const struct pki_request ca = { .common_name = "tripod-peer-ca",
					.not_before_s = now_s - 9000 * HOUR_S,
					.not_after_s = now_s - HOUR_S };
	scoped_err struct err *e = NULL;

	CHECK_OK(identity_make(in_dir("")));
	CHECK_OK(pki_create_authority(&ca, in_dir("peer-ca.crt"), in_dir("peer-ca.key")));
	e = identity_check(in_dir(""));
	CHECK(e != NULL && strstr(e->message, "peer-ca.crt' expired at ") != NULL);
	CHECK_OK(identity_make(in_dir("")));
	CHECK_OK(identity_check(in_dir("")));
}

TEST(identity, a_node_certificate_that_is_not_yet_valid_is_replaced)
{
	const struct pki_request node = { .common_name = "system:node:a",
					  .sans = (const char *[]){ "DNS:a", "IP:10.0.0.1", NULL },
					  .not_before_s = (int64_t)time(NULL) + HOUR_S };

	CHECK_OK(identity_make(in_dir("")));
	CHECK_OK(identity_issue_node(in_dir(""), "a", "10.0.0.1", in_dir("node")));
	CHECK_OK(pki_issue(in_dir("ca.crt"), in_dir("ca.key"), &node, in_dir("node/a.crt"),
			   in_dir("node/a.key")));
	check_valid("node/a.crt", false);
	CHECK_OK(identity_issue_node(in_dir(""), "a", "10.0.0.1", in_dir("node")));
	check_valid("node/a.crt", true);
}

TEST(identity, a_ca_that_has_lost_its_certificate_keeps_its_key)
{
	scoped_arena a = { 0 };
	const char *key;

	CHECK_OK(identity_make(in_dir("")));
	key = file_read_text(&a, in_dir("peer-ca.key"), 4096);
	CHECK(key[0] != '\0' && rename(in_dir("peer-ca.crt"), in_dir("lost.crt")) == 0);
	CHECK_OK(identity_make(in_dir("")));
	CHECK_STR(file_read_text(&a, in_dir("peer-ca.key"), 4096), key);
	CHECK(pki_is_signed_by(in_dir("lost.crt"), in_dir("peer-ca.crt")));
}

/* Except in the last digit of its base64, which has unused bits, and in a key's numbers of versions. */
static void check_wrong_bits_are_found(const char *name, size_t skipped)
{
	scoped_buf text = { 0 };
	size_t first, end;

	CHECK_OK(file_read(in_dir(name), 10000, &text));
	first = strcspn((char *)text.data, "\n") + 1;
	end = first + strcspn((char *)text.data + first, "=-") - 2;
	for (size_t i = first + skipped; i < end; i += 5) {
		scoped_err struct err *e = NULL;

		if (text.data[i] == '\n')
			continue;
		text.data[i] ^= 2;
		CHECK_OK(file_write(in_dir(name), buf_bytes(&text), 0600));
		text.data[i] ^= 2;
		e = pki_verify_authority(in_dir("ca.crt"), in_dir("ca.key"));
		if (e == NULL)
			test_fail(__FILE__, __LINE__, "%s: byte %zu is not checked", name, i);
	}
	CHECK_OK(file_write(in_dir(name), buf_bytes(&text), 0600));
}

TEST(identity, a_wrong_bit_in_an_authority_is_found_but_an_intermediate_is_accepted)
{
	scoped_buf cross = { 0 };

	CHECK_OK(identity_make(in_dir("")));
	check_wrong_bits_are_found("ca.crt", 0);
	check_wrong_bits_are_found("ca.key", 48);
	CHECK_OK(pki_verify_authority(in_dir("ca.crt"), in_dir("ca.key")));
	CHECK_OK(pki_cross_certify(in_dir("etcd-ca.crt"), in_dir("etcd-ca.key"), in_dir("ca.crt"),
				   &cross));
	CHECK_OK(file_write(in_dir("ca.crt"), buf_bytes(&cross), 0600));
	CHECK_OK(pki_verify_authority(in_dir("ca.crt"), in_dir("ca.key")));
}

TEST(identity, every_certificate_of_an_authority_is_checked_with_the_keys_of_all)
{
	scoped_buf certs = { 0 };
	scoped_buf other = { 0 };
	uint8_t *in_signature;

	CHECK_OK(identity_make(in_dir("")));
	/* An earlier key of a CA with the same name has signed the present one. */
	CHECK_OK(pki_create_authority(&(struct pki_request){ .common_name = "tripod-ca" },
				      in_dir("old.crt"), in_dir("old.key")));
	CHECK_OK(pki_cross_certify(in_dir("old.crt"), in_dir("old.key"), in_dir("ca.crt"), &certs));
	CHECK_OK(file_read(in_dir("old.crt"), 10000, &other));
	buf_add(&certs, other.data, other.len);
	CHECK_OK(file_write(in_dir("ca.crt"), buf_bytes(&certs), 0600));
	CHECK_OK(pki_verify_authority(in_dir("ca.crt"), in_dir("ca.key")));
	in_signature = &certs.data[certs.len - 40];
	in_signature -= *in_signature == '\n';
	*in_signature = *in_signature == 'A' ? 'B' : 'A';
	CHECK_OK(file_write(in_dir("ca.crt"), buf_bytes(&certs), 0600));
	CHECK_ERR(pki_verify_authority(in_dir("ca.crt"), in_dir("ca.key")), ERR_CORRUPT);
}
