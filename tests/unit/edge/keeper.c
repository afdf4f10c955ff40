/* SPDX-License-Identifier: Apache-2.0 */
/* net/tls/tls_keeper.c with tls_keyless.c: handshakes in memory, with a client of OpenSSL. */
#include <openssl/pem.h>
#include <unistd.h>

#include "base/os/file.h"
#include "net/tls/pki.h"
#include "net/tls/tls_keyless.h"
#include "net/tls/tls_openssl.h"
#include "net/tls/tls_session.h"
#include "net/tls/tls_transcript.h"
#include "tests/lib/test.h"

struct client {
	const char *name;
	int version;
	const char *groups, *suites; /* NULL = the default. */
};

static void issue(const char *ca, const char *name, const char *key_type,
		  struct pki_request request)
{
	scoped_free char *ca_cert = mem_printf("%s.crt", ca), *ca_key = mem_printf("%s.key", ca);
	scoped_free char *cert = mem_printf("%s.crt", name), *key = mem_printf("%s.key", name);
	scoped_bio *pem = BIO_new(BIO_s_mem());
	EVP_PKEY *made = NULL;
	char *text;
	long len;

	if (strcmp(key_type, "RSA") == 0)
		made = EVP_PKEY_Q_keygen(NULL, NULL, key_type, (size_t)2048);
	else if (strcmp(key_type, "EC") == 0)
		made = EVP_PKEY_Q_keygen(NULL, NULL, key_type, "P-256");
	else
		made = EVP_PKEY_Q_keygen(NULL, NULL, key_type);
	CHECK_INT(PEM_write_bio_PrivateKey(pem, made, NULL, NULL, 0, NULL, NULL), 1);
	EVP_PKEY_free(made);
	len = BIO_get_mem_data(pem, &text);
	CHECK_OK(file_write(key, BYTES(text, (size_t)len), 0600));
	request.common_name = name;
	request.keep_key = true;
	request.may_be_lost = true;
	CHECK_OK(pki_issue(ca_cert, ca_key, &request, cert, key));
}

static struct tls *open_server(const char *name, const char *ca_file)
{
	scoped_free char *cert = mem_printf("%s.crt", name), *key = mem_printf("%s.key", name);
	struct tls *tls;

	CHECK_OK(tls_open(&(struct tls_config){ .cert_file = cert,
						.key_file = key,
						.ca_file = ca_file,
						.server = true,
						.client_cert_optional = true },
			  &tls));
	return tls;
}

static struct tls_keeper *open_keeper(const char *name, const char *ca_file)
{
	struct tls *tls = open_server(name, ca_file);
	struct tls_keeper *k;

	CHECK_OK(tls_keeper_new(tls, &k));
	tls_unref(tls);
	return k;
}

static void make_cluster(const char *key_type)
{
	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(pki_create_authority(&(struct pki_request){ .common_name = "ca" }, "ca.crt",
				      "ca.key"));
	issue("ca", "node", key_type, (struct pki_request){ .server = true, .client = true });
	issue("ca", "master", key_type,
	      (struct pki_request){ .client = true,
				    .organizations = (const char *[]){ "group", NULL } });
}

static SSL *open_client(const struct client *c)
{
	scoped_free char *cert = mem_printf("%s.crt", c->name),
			 *key = mem_printf("%s.key", c->name);
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	SSL *ssl;

	CHECK_INT(SSL_CTX_use_certificate_file(context, cert, SSL_FILETYPE_PEM), 1);
	CHECK_INT(SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM), 1);
	CHECK_INT(SSL_CTX_set_max_proto_version(context, c->version), 1);
	CHECK(c->groups == NULL || SSL_CTX_set1_groups_list(context, c->groups) == 1);
	CHECK(c->suites == NULL || SSL_CTX_set_ciphersuites(context, c->suites) == 1);
	ssl = SSL_new(context);
	SSL_CTX_free(context);
	SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
	SSL_set_connect_state(ssl);
	return ssl;
}

static bool sign_by_keeper(void *data, const struct tls_signing *request, struct buf *out)
{
	CHECK_OK(tls_keeper_sign(data, request, out));
	return true;
}

/* With a process that `server` signs for. */
static void shake_hands(struct tls_keeper *server, const char *nonce, const struct client *client,
			struct buf *transcript)
{
	scoped_buf chain = { 0 }, authorities = { 0 };
	enum tls_status status = TLS_AGAIN;
	SSL *ssl = open_client(client);
	struct tls_session *session;
	struct tls_keyless *keyless;

	tls_keeper_describe(server, &chain, &authorities);
	CHECK_OK(tls_keyless_open(buf_bytes(&chain), buf_bytes(&authorities), NULL, &keyless));
	CHECK_OK(tls_session_new(tls_keyless_begin(keyless, nonce, sign_by_keeper, server), NULL,
				 &session));
	for (int round = 0; round < 4 && status == TLS_AGAIN; round++) {
		uint8_t sent[16384];
		scoped_buf out = { 0 };
		struct err *e = NULL;
		struct bytes in;

		SSL_do_handshake(ssl);
		in = BYTES(sent, (size_t)max(BIO_read(SSL_get_wbio(ssl), sent, sizeof(sent)), 0));
		status = tls_session_handshake(session, &in, &out, &e);
		CHECK_OK(e);
		BIO_write(SSL_get_rbio(ssl), out.data, (int)out.len);
	}
	CHECK_INT(status, TLS_OK);
	CHECK_INT(SSL_do_handshake(ssl), 1);
	buf_add(transcript, tls_keyless_transcript(keyless).data,
		tls_keyless_transcript(keyless).len);
	SSL_free(ssl);
	tls_session_free(session);
	tls_keyless_free(keyless);
}

static void check_refused(const struct tls_keeper *k, const struct buf *transcript, const char *why)
{
	struct tls_peer peer = { 0 };
	scoped_arena a = { 0 };
	struct err *e =
		tls_keeper_verify(k, buf_bytes(transcript), &a, &peer, &(struct tls_peer_id){ "" });

	CHECK(e != NULL && strstr(e->message, why) != NULL);
	CHECK_ERR(e, ERR_UNAUTHORIZED);
	CHECK(!peer.verified);
}

static void check_accepted(struct tls_keeper *k, const struct client *client)
{
	scoped_buf transcript = { 0 };
	struct tls_transcript parts;
	scoped_arena a = { 0 };
	struct tls_peer peer;

	shake_hands(k, tls_keeper_nonce(k), client, &transcript);
	CHECK_OK(tls_keeper_verify(k, buf_bytes(&transcript), &a, &peer,
				   &(struct tls_peer_id){ "" }));
	CHECK(peer.verified);
	CHECK_STR(peer.common_name, "master");
	CHECK_STR(peer.organizations[0], "group");
	CHECK(tls_transcript_read(buf_bytes(&transcript), &parts));
	CHECK_INT(parts.hash_bytes == 0, client->version == TLS1_2_VERSION);
	CHECK_INT(parts.retried_hello.len > 0, client->groups != NULL);
}

TEST(tls_keeper, a_client_is_recognized_with_each_version_and_kind_of_key)
{
	static const char *const key_types[] = { "EC", "RSA", "ED25519" };
	/* The server cannot use the first key share, and asks for another. */
	static const char retried[] = "ffdhe2048:P-256";
	static const struct client clients[] = {
		{ "master", TLS1_3_VERSION },
		{ "master", TLS1_3_VERSION, NULL, "TLS_AES_256_GCM_SHA384" },
		{ "master", TLS1_3_VERSION, retried },
		{ "master", TLS1_3_VERSION, retried, "TLS_AES_256_GCM_SHA384" },
		{ "master", TLS1_2_VERSION },
	};

	for (size_t i = 0; i < ARRAY_SIZE(key_types); i++) {
		struct tls_keeper *k;

		make_cluster(key_types[i]);
		k = open_keeper("node", "ca.crt");
		for (size_t c = 0; c < ARRAY_SIZE(clients); c++)
			check_accepted(k, &clients[c]);
		tls_keeper_free(k);
	}
}

static void check_forgeries(int version)
{
	const struct client master = { "master", version }, stranger = { "stranger", version };
	struct tls_keeper *k = open_keeper("node", "ca.crt"), *earlier = tls_keeper_copy(k);
	struct tls_keeper *other = open_keeper("other", "ca.crt"),
			  *lax = open_keeper("node", "foreign.crt");
	scoped_buf replayed = { 0 }, relayed = { 0 }, foreign = { 0 }, changed = { 0 };

	shake_hands(earlier, tls_keeper_nonce(earlier), &master, &replayed);
	check_refused(k, &replayed, "another connection");
	shake_hands(other, tls_keeper_nonce(k), &master, &relayed);
	check_refused(k, &relayed, "another server");
	shake_hands(lax, tls_keeper_nonce(k), &stranger, &foreign);
	check_refused(k, &foreign, "certificate is refused");
	/* An old handshake with the new nonce in it. */
	buf_add(&changed, replayed.data, replayed.len);
	memcpy(memmem(changed.data, changed.len, tls_keeper_nonce(earlier), TLS_NONCE_BYTES),
	       tls_keeper_nonce(k), TLS_NONCE_BYTES);
	check_refused(k, &changed, "has not signed");
	for (size_t i = 0; i < replayed.len; i += 7) {
		replayed.data[i] ^= 1;
		check_refused(earlier, &replayed, "");
		replayed.data[i] ^= 1;
	}
	while (replayed.len-- > 0)
		check_refused(earlier, &replayed, "malformed");
	tls_keeper_free(k);
	tls_keeper_free(earlier);
	tls_keeper_free(other);
	tls_keeper_free(lax);
}

TEST(tls_keeper, a_handshake_that_was_replayed_relayed_or_changed_proves_nothing)
{
	make_cluster("EC");
	CHECK_OK(pki_create_authority(&(struct pki_request){ .common_name = "ca" }, "foreign.crt",
				      "foreign.key"));
	issue("ca", "other", "EC", (struct pki_request){ .server = true });
	issue("foreign", "stranger", "EC", (struct pki_request){ .client = true });
	check_forgeries(TLS1_3_VERSION);
	check_forgeries(TLS1_2_VERSION);
}

TEST(tls_keeper, it_never_signs_as_a_client)
{
	static const struct {
		const char *middle; /* Behind 64 blanks. */
		size_t middle_len, end_len;
		bool is_signed;
	} rows[] = {
		{ "TLS 1.3, server CertificateVerify", 34, 32, true },
		{ "TLS 1.3, server CertificateVerify", 34, 48, true },
		{ "TLS 1.3, server CertificateVerify", 34, 500, false },
		{ "TLS 1.3, client CertificateVerify", 34, 32, false },
		{ "\3\0\35\40", 4, 32, true },
		{ "\3\0\35\40", 4, 33, false },
		{ "\3\0\35\377", 4, 255, false },
		{ "\1\0\35\40", 4, 32, false },
		{ "", 0, 0, false },
	};
	struct tls_keeper *k;

	make_cluster("EC");
	k = open_keeper("node", "ca.crt");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf text = { 0 }, signature = { 0 };
		scoped_err struct err *e = NULL;

		buf_printf(&text, "%64s", "");
		buf_add(&text, rows[i].middle, rows[i].middle_len);
		buf_printf(&text, "%*s", (int)rows[i].end_len, "");
		e = tls_keeper_sign(k, &(struct tls_signing){ buf_bytes(&text), 256, false },
				    &signature);
		CHECK_INT(e == NULL, rows[i].is_signed);
		CHECK_INT(signature.len > 0, rows[i].is_signed);
	}
	tls_keeper_free(k);
}

TEST(tls_keeper, it_describes_no_key_and_notices_a_reload)
{
	scoped_buf text = { 0 };
	struct tls_keeper *before, *same, *after;
	struct tls *tls;

	make_cluster("EC");
	tls = open_server("node", "ca.crt");
	CHECK_OK(tls_keeper_new(tls, &before));
	CHECK_OK(tls_keeper_new(tls, &same));
	CHECK_OK(tls_reload(tls));
	CHECK_OK(tls_keeper_new(tls, &after));
	CHECK(tls_keeper_has_same_files(before, same) && !tls_keeper_has_same_files(before, after));
	tls_keeper_describe(after, &text, &text);
	CHECK(text.len > 0 && memmem(text.data, text.len, "PRIVATE", 7) == NULL);
	tls_keeper_free(before);
	tls_keeper_free(same);
	tls_keeper_free(after);
	tls_unref(tls);
}
