/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a small certificate authority. Builds X.509 v3 certificates (RFC 5280) with OpenSSL, signs
 * them with ECDSA on P-256 and writes PEM files.
 *
 * Strings go into certificates as they are, through OpenSSL's objects and never through its
 * configuration language, in which a comma in a name would begin another SAN. Subject strings may
 * be longer than the 64 characters of RFC 5280's upper bounds, as Kubernetes needs for
 * "system:node:<long name>"; Go and OpenSSL read them.
 *
 * Normal path of pki_issue: load the authority, make a key, fill a certificate, sign, write key,
 * write certificate. Failure modes: errors of files; a request that names nothing valid is
 * ERR_INVALID. Nothing is written before the signing worked.
 */
#include "net/tls/pki.h"

#include <limits.h>
#include <netinet/in.h>
#include <time.h>
#include <unistd.h>

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/os/broker.h"
#include "base/os/file.h"
#include "base/ip.h"
#include "base/rand.h"
#include "base/os/system_clock.h"
#include "net/tls/tls_openssl.h"

#define YEAR_S INT64_C(31536000)
/* An authority cannot be replaced as easily as what it signs. */
#define AUTHORITY_BACKDATE_S YEAR_S
#define AUTHORITY_YEARS      30
#define SERIAL_BYTES         20
#define FIELD_BYTES_MAX      1024
#define REQUEST_BYTES_MAX    (64 * 1024)
#define SECURITY_BITS_MIN    112 /* RSA 2048, P-224 */

static void x509_cleanup(X509 **cert)
{
	X509_free(*cert);
}

static void request_cleanup(X509_REQ **request)
{
	X509_REQ_free(*request);
}

static void key_cleanup(EVP_PKEY **key)
{
	EVP_PKEY_free(*key);
}

#define scoped_x509    __attribute__((cleanup(x509_cleanup))) X509
#define scoped_request __attribute__((cleanup(request_cleanup))) X509_REQ
#define scoped_key     __attribute__((cleanup(key_cleanup))) EVP_PKEY

/* What signs: NULL members for a certificate that signs itself. */
struct pki_authority {
	X509 *cert;
	EVP_PKEY *key;
};

static void authority_cleanup(struct pki_authority *a)
{
	X509_free(a->cert);
	EVP_PKEY_free(a->key);
}
#define scoped_authority __attribute__((cleanup(authority_cleanup))) struct pki_authority

static struct err *new_key(EVP_PKEY **ret)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");

	if (key == NULL)
		return openssl_err(ERR_INTERNAL, "cannot make a key");
	*ret = key;
	return NULL;
}

/* The certificate of the key; NULL: there is none. */
static X509 *find_certificate(STACK_OF(X509) * certs, EVP_PKEY *key)
{
	for (int i = 0; i < sk_X509_num(certs); i++) {
		X509 *cert = sk_X509_value(certs, i);

		if (X509_check_private_key(cert, key) == 1) {
			X509_up_ref(cert);
			return cert;
		}
	}
	return NULL;
}

static struct err *load_authority(const char *cert_file, const char *key_file,
				  struct pki_authority *ret)
{
	STACK_OF(X509) * certs;
	struct pki_authority a = { 0 };
	struct err *e;

	TRY(openssl_file_certs(cert_file, &certs));
	e = openssl_file_key(key_file, &a.key);
	if (e == NULL)
		a.cert = find_certificate(certs, a.key);
	sk_X509_pop_free(certs, X509_free);
	if (e == NULL && a.cert == NULL)
		e = openssl_err(ERR_INVALID, "'%s' is not the key of '%s'", key_file, cert_file);
	if (e == NULL && X509_check_ca(a.cert) != 1)
		e = err_new(ERR_INVALID, "'%s' is no certificate authority", cert_file);
	if (e != NULL) {
		authority_cleanup(&a);
		return e;
	}
	*ret = a;
	return NULL;
}

/* ---- damaged files ---- */

static struct err *verify_key(EVP_PKEY *key, const char *file)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
	const bool is_whole = context != NULL && EVP_PKEY_pairwise_check(context) == 1;

	EVP_PKEY_CTX_free(context);
	return is_whole ? NULL : openssl_err(ERR_CORRUPT, "'%s' is damaged", file);
}

struct err *pki_verify_key(const char *key_file)
{
	scoped_key *key = NULL;

	TRY(openssl_file_key(key_file, &key));
	return verify_key(key, key_file);
}

/* Its issuer has another name and another key id (RFC 5280, 4.2.1.1). A wrong bit changes only one. */
static bool is_intermediate(X509 *cert)
{
	const ASN1_OCTET_STRING *own = X509_get0_subject_key_id(cert),
				*issuer = X509_get0_authority_key_id(cert);

	return X509_NAME_cmp(X509_get_subject_name(cert), X509_get_issuer_name(cert)) != 0 &&
	       (own == NULL || issuer == NULL || ASN1_OCTET_STRING_cmp(own, issuer) != 0);
}

/* The signature of an intermediate cannot be checked if the file lacks its issuer. */
static bool is_intact(X509 *cert, STACK_OF(X509) * certs)
{
	for (int i = 0; i < sk_X509_num(certs); i++) {
		if (X509_verify(cert, X509_get0_pubkey(sk_X509_value(certs, i))) == 1)
			return true;
	}
	return is_intermediate(cert);
}

struct err *pki_verify_authority(const char *cert_file, const char *key_file)
{
	scoped_authority a = { 0 };
	STACK_OF(X509) * certs;
	bool intact = true;

	TRY(load_authority(cert_file, key_file, &a));
	TRY(verify_key(a.key, key_file));
	TRY(openssl_file_certs(cert_file, &certs));
	for (int i = 0; intact && i < sk_X509_num(certs); i++)
		intact = is_intact(sk_X509_value(certs, i), certs);
	sk_X509_pop_free(certs, X509_free);
	ERR_clear_error();
	return intact ? NULL : err_new(ERR_CORRUPT, "'%s' is damaged", cert_file);
}

/* ---- names ---- */

static struct err *add_field(X509_NAME *name, const char *field, const char *value)
{
	if (strlen(value) > FIELD_BYTES_MAX)
		return err_new(ERR_INVALID, "%s is longer than %d bytes", field, FIELD_BYTES_MAX);
	/* The type given as such keeps OpenSSL from applying the upper bounds. */
	if (X509_NAME_add_entry_by_txt(name, field, V_ASN1_UTF8STRING, (const unsigned char *)value,
				       -1, -1, 0) != 1)
		return openssl_err(ERR_INVALID, "cannot put %s '%s' into a certificate", field,
				   value);
	return NULL;
}

static struct err *fill_subject(X509_NAME *name, const struct pki_request *request)
{
	for (size_t i = 0; request->organizations != NULL && request->organizations[i] != NULL; i++)
		TRY(add_field(name, "O", request->organizations[i]));
	if (request->common_name != NULL)
		TRY(add_field(name, "CN", request->common_name));
	return NULL;
}

static struct err *add_ip(GENERAL_NAME *name, const char *text)
{
	ASN1_OCTET_STRING *value;
	struct ip ip;

	if (!ip_parse(BYTES_STR(text), &ip))
		return err_new(ERR_INVALID, "'%s' is no IP address", text);
	value = ASN1_OCTET_STRING_new();
	ASN1_OCTET_STRING_set(value, ip.bytes, ip.len);
	GENERAL_NAME_set0_value(name, GEN_IPADD, value);
	return NULL;
}

static struct err *add_text(GENERAL_NAME *name, int type, const char *text)
{
	ASN1_IA5STRING *value;
	size_t len = strlen(text);

	if (len == 0 || len > FIELD_BYTES_MAX)
		return err_new(ERR_INVALID, "a SAN is empty or longer than %d bytes",
			       FIELD_BYTES_MAX);
	for (size_t i = 0; i < len; i++) {
		if ((unsigned char)text[i] <= ' ' || (unsigned char)text[i] >= 127)
			return err_new(ERR_INVALID, "'%s' is not printable ASCII", text);
	}
	value = ASN1_IA5STRING_new();
	ASN1_STRING_set(value, text, (int)len);
	GENERAL_NAME_set0_value(name, type, value);
	return NULL;
}

static struct err *add_san(GENERAL_NAMES *names, const char *san)
{
	GENERAL_NAME *name = GENERAL_NAME_new();
	struct err *e;

	if (strncmp(san, "DNS:", 4) == 0)
		e = add_text(name, GEN_DNS, san + 4);
	else if (strncmp(san, "URI:", 4) == 0)
		e = add_text(name, GEN_URI, san + 4);
	else if (strncmp(san, "IP:", 3) == 0)
		e = add_ip(name, san + 3);
	else
		e = err_new(ERR_INVALID, "SAN '%s' does not begin with DNS:, IP: or URI:", san);
	if (e == NULL)
		sk_GENERAL_NAME_push(names, name);
	else
		GENERAL_NAME_free(name);
	return e;
}

/* NULL when there are none. Freed by the caller. */
static struct err *make_sans(const struct pki_request *request, GENERAL_NAMES **ret)
{
	GENERAL_NAMES *names;

	if (request->sans == NULL || request->sans[0] == NULL) {
		*ret = NULL;
		return NULL;
	}
	names = sk_GENERAL_NAME_new_null();
	for (size_t i = 0; request->sans[i] != NULL; i++) {
		struct err *e = add_san(names, request->sans[i]);

		if (e != NULL) {
			GENERAL_NAMES_free(names);
			return e;
		}
	}
	*ret = names;
	return NULL;
}

/* ---- certificates ---- */

/* `value` is ours, never a caller's. */
static struct err *add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
	X509V3_CTX context;
	X509_EXTENSION *extension;

	X509V3_set_ctx_nodb(&context);
	X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
	extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
	if (extension == NULL)
		return openssl_err(ERR_INTERNAL, "cannot make extension %s", OBJ_nid2sn(nid));
	X509_add_ext(cert, extension, -1);
	X509_EXTENSION_free(extension);
	return NULL;
}

static struct err *add_extensions(X509 *cert, X509 *issuer, const struct pki_request *request)
{
	bool is_authority = issuer == cert;
	GENERAL_NAMES *sans;

	TRY(add_extension(cert, issuer, NID_basic_constraints,
			  is_authority ? "critical,CA:TRUE" : "critical,CA:FALSE"));
	TRY(add_extension(cert, issuer, NID_key_usage,
			  is_authority ? "critical,digitalSignature,keyCertSign,cRLSign"
				       : "critical,digitalSignature"));
	TRY(add_extension(cert, issuer, NID_subject_key_identifier, "hash"));
	TRY(add_extension(cert, issuer, NID_authority_key_identifier, "keyid:always"));
	if (is_authority)
		return NULL;
	if (request->server || request->client)
		TRY(add_extension(cert, issuer, NID_ext_key_usage,
				  !request->client   ? "serverAuth"
				  : !request->server ? "clientAuth"
						     : "serverAuth,clientAuth"));
	TRY(make_sans(request, &sans));
	if (sans != NULL)
		X509_add1_ext_i2d(cert, NID_subject_alt_name, sans, 0, X509V3_ADD_DEFAULT);
	GENERAL_NAMES_free(sans);
	return NULL;
}

/* Serial numbers: 159 random bits, positive, RFC 5280 section 4.1.2.2. */
static void set_serial(X509 *cert)
{
	uint8_t serial[SERIAL_BYTES];
	BIGNUM *number;

	rand_secure(serial, sizeof(serial));
	serial[0] = (serial[0] & 0x7f) | 0x40;
	number = BN_bin2bn(serial, sizeof(serial), NULL);
	BN_to_ASN1_INTEGER(number, X509_get_serialNumber(cert));
	BN_free(number);
}

static struct err *set_times(X509 *cert, X509 *issuer, const struct pki_request *request)
{
	int64_t now_s = system_wall_s();
	int64_t years = issuer == cert ? AUTHORITY_YEARS : 1;
	int64_t backdate_s = issuer == cert ? AUTHORITY_BACKDATE_S : PKI_BACKDATE_S;
	int64_t from_s = request->not_before_s != 0 ? request->not_before_s : now_s - backdate_s;
	int64_t to_s = request->not_after_s != 0 ? request->not_after_s : now_s + years * YEAR_S;

	if (from_s > to_s)
		return err_new(ERR_INVALID, "a certificate would end before it begins");
	ASN1_TIME_set(X509_getm_notBefore(cert), from_s);
	ASN1_TIME_set(X509_getm_notAfter(cert), to_s);
	if (issuer != cert &&
	    ASN1_TIME_compare(X509_get0_notAfter(cert), X509_get0_notAfter(issuer)) > 0)
		X509_set1_notAfter(cert, X509_get0_notAfter(issuer));
	return NULL;
}

static bool is_p256(const EVP_PKEY *key)
{
	char group[32];

	return EVP_PKEY_is_a(key, "EC") &&
	       EVP_PKEY_get_group_name(key, group, sizeof(group), NULL) == 1 &&
	       strcmp(group, SN_X9_62_prime256v1) == 0;
}

/*
 * X509_set_pubkey of OpenSSL 3.0 encodes the key and decodes it again, which is most of the time of
 * issuing. A P-256 key is set as its point instead (RFC 5480 section 2). The certificate can then
 * be signed and written, but X509_get0_pubkey does not return the key.
 */
static struct err *set_public_key(X509 *cert, EVP_PKEY *key)
{
	unsigned char *point = NULL;
	size_t len = is_p256(key) ? EVP_PKEY_get1_encoded_public_key(key, &point) : 0;

	if (len > 0 &&
	    X509_PUBKEY_set0_param(X509_get_X509_PUBKEY(cert),
				   OBJ_nid2obj(NID_X9_62_id_ecPublicKey), V_ASN1_OBJECT,
				   OBJ_nid2obj(NID_X9_62_prime256v1), point, (int)len) == 1)
		return NULL;
	OPENSSL_free(point);
	return X509_set_pubkey(cert, key) == 1
		       ? NULL
		       : openssl_err(ERR_INTERNAL, "cannot put the key into a certificate");
}

/* A certificate for `key`, signed by the authority, or by itself when that is NULL. X509_free by
 * the caller. */
static struct err *make_certificate(EVP_PKEY *key, const struct pki_authority *authority,
				    const struct pki_request *request, X509 **ret)
{
	scoped_x509 *cert = X509_new();
	X509 *issuer = authority == NULL ? cert : authority->cert;

	ASSERT(cert != NULL);
	X509_set_version(cert, X509_VERSION_3);
	set_serial(cert);
	TRY(set_times(cert, issuer, request));
	TRY(fill_subject(X509_get_subject_name(cert), request));
	X509_set_issuer_name(cert, X509_get_subject_name(issuer));
	TRY(set_public_key(cert, key));
	TRY(add_extensions(cert, issuer, request));
	if (X509_sign(cert, authority == NULL ? key : authority->key, EVP_sha256()) == 0)
		return openssl_err(ERR_INTERNAL, "cannot sign a certificate");
	*ret = cert;
	cert = NULL;
	return NULL;
}

/* ---- files ---- */

static struct bytes bio_bytes(BIO *bio)
{
	char *data;
	long len = BIO_get_mem_data(bio, &data);

	return BYTES(data, len);
}

static struct err *write_file(const char *path, BIO *bio, mode_t mode, bool may_be_lost)
{
	return may_be_lost ? file_replace(path, bio_bytes(bio), mode)
			   : file_replace_durably(path, bio_bytes(bio), mode);
}

static struct err *write_key(EVP_PKEY *key, const char *path, bool may_be_lost)
{
	scoped_bio *bio = BIO_new(BIO_s_secmem());

	/* "EC PRIVATE KEY" (SEC 1): Java's clients read no PKCS#8 key of that kind. */
	if (PEM_write_bio_PrivateKey_traditional(bio, key, NULL, NULL, 0, NULL, NULL) != 1)
		return openssl_err(ERR_INTERNAL, "cannot encode a key");
	return write_file(path, bio, 0600, may_be_lost);
}

/* `next`: a certificate that follows in the file; NULL = none. */
static struct err *write_certificates(X509 *cert, X509 *next, const char *path, bool may_be_lost)
{
	scoped_bio *bio = BIO_new(BIO_s_mem());

	if (PEM_write_bio_X509(bio, cert) != 1 ||
	    (next != NULL && PEM_write_bio_X509(bio, next) != 1))
		return openssl_err(ERR_INTERNAL, "cannot encode a certificate");
	return write_file(path, bio, 0644, may_be_lost);
}

/* ---- the public calls ---- */

struct err *pki_create_authority(const struct pki_request *request, const char *cert_file,
				 const char *key_file)
{
	scoped_key *key = NULL;
	scoped_x509 *cert = NULL;
	bool keep = request->keep_key && broker_exists(key_file);

	TRY(keep ? openssl_file_key(key_file, &key) : new_key(&key));
	TRY(make_certificate(key, NULL, request, &cert));
	if (!keep)
		TRY(write_key(key, key_file, false));
	return write_certificates(cert, NULL, cert_file, false);
}

struct err *pki_renew_authority(const char *cert_file, const char *key_file)
{
	scoped_authority old = { 0 };
	scoped_x509 *cert = NULL;

	TRY(load_authority(cert_file, key_file, &old));
	if (X509_NAME_cmp(X509_get_subject_name(old.cert), X509_get_issuer_name(old.cert)) != 0)
		return err_new(ERR_INVALID, "'%s' was issued by another authority", cert_file);
	cert = X509_dup(old.cert);
	ASSERT(cert != NULL);
	set_serial(cert);
	TRY(set_times(cert, cert, &(struct pki_request){ 0 }));
	if (X509_sign(cert, old.key, EVP_sha256()) == 0)
		return openssl_err(ERR_INTERNAL, "cannot sign a certificate");
	return write_certificates(cert, NULL, cert_file, false);
}

/* The cross certificate of the authority, or NULL. */
static X509 *read_cross(const char *file, const struct pki_authority *authority)
{
	STACK_OF(X509) * certs;
	struct err *e;
	X509 *cert;

	if (file == NULL || !broker_exists(file))
		return NULL;
	e = openssl_file_certs(file, &certs);
	if (e != NULL) { /* Most clients do not need it. */
		err_free(e);
		return NULL;
	}
	cert = find_certificate(certs, authority->key);
	sk_X509_pop_free(certs, X509_free);
	ERR_clear_error();
	return cert;
}

struct err *pki_authority_open(const char *cert_file, const char *key_file,
			       struct pki_authority **ret)
{
	struct pki_authority authority;

	TRY(load_authority(cert_file, key_file, &authority));
	*ret = NEW(struct pki_authority);
	**ret = authority;
	return NULL;
}

void pki_authority_free(struct pki_authority *authority)
{
	authority_cleanup(authority);
	free(authority);
}

struct err *pki_authority_issue(const struct pki_authority *authority,
				const struct pki_request *request, const char *cert_file,
				const char *key_file)
{
	scoped_key *key = NULL;
	scoped_x509 *cert = NULL;
	scoped_x509 *cross = NULL;
	bool keep = request->keep_key && broker_exists(key_file);

	TRY(keep ? openssl_file_key(key_file, &key) : new_key(&key));
	TRY(make_certificate(key, authority, request, &cert));
	cross = read_cross(request->cross_file, authority);
	if (!keep)
		TRY(write_key(key, key_file, request->may_be_lost));
	return write_certificates(cert, cross, cert_file, request->may_be_lost);
}

struct err *pki_issue(const char *ca_cert_file, const char *ca_key_file,
		      const struct pki_request *request, const char *cert_file,
		      const char *key_file)
{
	scoped_authority authority = { 0 };

	TRY(load_authority(ca_cert_file, ca_key_file, &authority));
	return pki_authority_issue(&authority, request, cert_file, key_file);
}

struct err *pki_cross_certify(const char *old_cert_file, const char *old_key_file,
			      const char *new_cert_file, struct buf *ret_cert)
{
	scoped_authority old = { 0 };
	scoped_x509 *cert = NULL;
	scoped_bio *bio = BIO_new(BIO_s_mem());
	STACK_OF(X509) * certs;
	int at;

	TRY(load_authority(old_cert_file, old_key_file, &old));
	TRY(openssl_file_certs(new_cert_file, &certs));
	cert = X509_dup(sk_X509_value(certs, 0));
	sk_X509_pop_free(certs, X509_free);
	ASSERT(cert != NULL);
	set_serial(cert);
	X509_set_issuer_name(cert, X509_get_subject_name(old.cert));
	if (ASN1_TIME_compare(X509_get0_notAfter(cert), X509_get0_notAfter(old.cert)) > 0)
		X509_set1_notAfter(cert, X509_get0_notAfter(old.cert));
	at = X509_get_ext_by_NID(cert, NID_authority_key_identifier, -1);
	if (at >= 0)
		X509_EXTENSION_free(X509_delete_ext(cert, at));
	TRY(add_extension(cert, old.cert, NID_authority_key_identifier, "keyid:always"));
	if (X509_sign(cert, old.key, EVP_sha256()) == 0 || PEM_write_bio_X509(bio, cert) != 1)
		return openssl_err(ERR_INTERNAL, "cannot sign a certificate");
	buf_add(ret_cert, bio_bytes(bio).data, bio_bytes(bio).len);
	return NULL;
}

static struct err *add_request_sans(X509_REQ *csr, const struct pki_request *request)
{
	STACK_OF(X509_EXTENSION) *extensions = NULL;
	GENERAL_NAMES *sans;

	TRY(make_sans(request, &sans));
	if (sans == NULL)
		return NULL;
	X509V3_add1_i2d(&extensions, NID_subject_alt_name, sans, 0, X509V3_ADD_DEFAULT);
	X509_REQ_add_extensions(csr, extensions);
	sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
	GENERAL_NAMES_free(sans);
	return NULL;
}

static struct err *sign_own_request(EVP_PKEY *key, const struct pki_request *request,
				    struct buf *ret_request)
{
	scoped_request *csr = X509_REQ_new();
	scoped_bio *bio = BIO_new(BIO_s_mem());

	TRY(fill_subject(X509_REQ_get_subject_name(csr), request));
	TRY(add_request_sans(csr, request));
	X509_REQ_set_pubkey(csr, key);
	if (X509_REQ_sign(csr, key, EVP_sha256()) == 0 || PEM_write_bio_X509_REQ(bio, csr) != 1)
		return openssl_err(ERR_INTERNAL, "cannot sign a certificate request");
	buf_reset(ret_request);
	buf_add(ret_request, bio_bytes(bio).data, bio_bytes(bio).len);
	return NULL;
}

struct err *pki_create_request(const struct pki_request *request, const char *key_file,
			       struct buf *ret_request)
{
	scoped_key *key = NULL;

	TRY(new_key(&key));
	TRY(sign_own_request(key, request, ret_request));
	return write_key(key, key_file, false);
}

struct err *pki_request_for_key(const struct pki_request *request, const char *key_file,
				struct buf *ret_request)
{
	scoped_key *key = NULL;

	TRY(openssl_file_key(key_file, &key));
	return sign_own_request(key, request, ret_request);
}

/* From outside: size, form and self-signature are checked. X509_REQ_free by the caller. */
static struct err *parse_request(struct bytes pem, X509_REQ **ret)
{
	scoped_bio *bio = NULL;
	scoped_request *csr = NULL;
	EVP_PKEY *key;

	if (pem.len > REQUEST_BYTES_MAX)
		return err_new(ERR_TOO_LARGE, "a certificate request is longer than %d bytes",
			       REQUEST_BYTES_MAX);
	bio = openssl_text_bio(pem);
	ERR_clear_error();
	csr = PEM_read_bio_X509_REQ(bio, NULL, openssl_no_passphrase, NULL);
	if (csr == NULL)
		return openssl_err(ERR_INVALID, "cannot read a certificate request");
	key = X509_REQ_get0_pubkey(csr);
	if (key == NULL || X509_REQ_verify(csr, key) != 1)
		return openssl_err(ERR_INVALID, "a certificate request is not signed by its key");
	if (EVP_PKEY_get_security_bits(key) < SECURITY_BITS_MIN)
		return err_new(ERR_INVALID, "the key of a certificate request is too weak");
	*ret = csr;
	csr = NULL;
	return NULL;
}

struct err *pki_sign_request(const char *ca_cert_file, const char *ca_key_file, struct bytes csr,
			     const struct pki_request *request, struct buf *ret_cert)
{
	scoped_authority authority = { 0 };
	scoped_request *parsed = NULL;
	scoped_x509 *cert = NULL;
	scoped_bio *bio = BIO_new(BIO_s_mem());
	scoped_x509 *cross = NULL;
	struct bytes pem;

	TRY(parse_request(csr, &parsed));
	TRY(load_authority(ca_cert_file, ca_key_file, &authority));
	TRY(make_certificate(X509_REQ_get0_pubkey(parsed), &authority, request, &cert));
	cross = read_cross(request->cross_file, &authority);
	if (PEM_write_bio_X509(bio, cert) != 1 ||
	    (cross != NULL && PEM_write_bio_X509(bio, cross) != 1))
		return openssl_err(ERR_INTERNAL, "cannot encode a certificate");
	pem = bio_bytes(bio);
	buf_add(ret_cert, pem.data, pem.len);
	return NULL;
}

/* ---- reading ---- */

static struct pki_names names_of(const struct tls_peer *peer)
{
	struct pki_names names = {
		.common_name = peer->common_name,
		.organizations = peer->organizations,
		.organization_count = peer->organization_count,
		.sans = peer->sans,
		.san_count = peer->san_count,
	};

	memcpy(names.fingerprint, peer->fingerprint, sizeof(names.fingerprint));
	return names;
}

int64_t openssl_unix_seconds(const ASN1_TIME *t)
{
	struct tm tm;

	return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

/* Takes the list. */
static void describe_first(STACK_OF(X509) * certs, struct arena *arena, struct pki_names *ret)
{
	X509 *cert = sk_X509_value(certs, 0);
	struct tls_peer peer;

	tls_peer_fill(&peer, arena, cert);
	*ret = names_of(&peer);
	ret->not_before_s = openssl_unix_seconds(X509_get0_notBefore(cert));
	ret->not_after_s = openssl_unix_seconds(X509_get0_notAfter(cert));
	sk_X509_pop_free(certs, X509_free);
}

struct err *pki_read_certificate(const char *cert_file, struct arena *arena, struct pki_names *ret)
{
	STACK_OF(X509) * certs;

	TRY(openssl_file_certs(cert_file, &certs));
	describe_first(certs, arena, ret);
	return NULL;
}

struct err *pki_parse_certificate(struct bytes pem, struct arena *arena, struct pki_names *ret)
{
	STACK_OF(X509) * certs;

	TRY(openssl_text_certs(pem, "the text", &certs));
	describe_first(certs, arena, ret);
	return NULL;
}

bool pki_is_due(const char *cert_file, int64_t now_s)
{
	scoped_arena arena = { 0 };
	struct pki_names names;
	struct err *e;

	e = pki_read_certificate(cert_file, &arena, &names);
	if (e != NULL) {
		err_free(e);
		return true;
	}
	return now_s < names.not_before_s ||
	       now_s >= names.not_after_s - (names.not_after_s - names.not_before_s) / 3;
}

bool pki_is_signed_by(const char *cert_file, const char *ca_file)
{
	STACK_OF(X509) *certs = NULL, *authorities = NULL;
	struct err *e = openssl_file_certs(cert_file, &certs);
	bool is_signed;

	if (e == NULL)
		e = openssl_file_certs(ca_file, &authorities);
	is_signed = e == NULL && X509_verify(sk_X509_value(certs, 0),
					     X509_get0_pubkey(sk_X509_value(authorities, 0))) == 1;
	err_free(e);
	sk_X509_pop_free(certs, X509_free);
	sk_X509_pop_free(authorities, X509_free);
	ERR_clear_error();
	return is_signed;
}

struct err *pki_read_request(struct bytes csr, struct arena *arena, struct pki_names *ret)
{
	scoped_request *parsed = NULL;
	STACK_OF(X509_EXTENSION) * extensions;
	struct tls_peer peer = { .common_name = "" };
	GENERAL_NAMES *sans;
	unsigned int len = sizeof(peer.fingerprint);

	TRY(parse_request(csr, &parsed));
	extensions = X509_REQ_get_extensions(parsed);
	sans = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
	tls_peer_fill_subject(&peer, arena, X509_REQ_get_subject_name(parsed));
	tls_peer_fill_sans(&peer, arena, sans);
	X509_REQ_digest(parsed, EVP_sha256(), peer.fingerprint, &len);
	*ret = names_of(&peer);
	GENERAL_NAMES_free(sans);
	sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
	return NULL;
}

static struct err *check_certificate(const char *name, const char *header, const uint8_t *der,
				     long len)
{
	const uint8_t *end = der;
	X509 *cert;

	if (strcmp(name, PEM_STRING_X509) != 0)
		return err_new(ERR_INVALID, "only CERTIFICATE PEM blocks are allowed, found \"%s\"",
			       name);
	if (header[0] != '\0')
		return err_new(ERR_INVALID, "no PEM block headers are permitted");
	cert = d2i_X509(NULL, &end, len);
	X509_free(cert);
	ERR_clear_error();
	return cert != NULL && end == der + len
		       ? NULL
		       : err_new(ERR_INVALID, "x509: malformed certificate");
}

struct err *pki_check_certificates(struct bytes pem)
{
	scoped_bio *bio = openssl_text_bio(pem);
	char *name, *header;
	struct err *e = NULL;
	size_t count = 0;
	uint8_t *der;
	long len;

	for (; e == NULL && PEM_read_bio(bio, &name, &header, &der, &len) == 1; count++) {
		e = check_certificate(name, header, der, len);
		OPENSSL_free(name);
		OPENSSL_free(header);
		OPENSSL_free(der);
	}
	ERR_clear_error();
	return e != NULL || count > 0
		       ? e
		       : err_new(ERR_INVALID, "must contain at least one CERTIFICATE PEM block");
}

struct err *pki_create_key_pair(const char *private_file, const char *public_file)
{
	scoped_key *key = NULL;
	scoped_bio *bio = BIO_new(BIO_s_mem());

	TRY(new_key(&key));
	if (PEM_write_bio_PUBKEY(bio, key) != 1)
		return openssl_err(ERR_INTERNAL, "cannot encode a key");
	TRY(write_key(key, private_file, false));
	return file_replace_durably(public_file, bio_bytes(bio), 0644);
}

/* ---- pins ---- */

static void hash_key(const X509 *cert, uint8_t ret[PKI_HASH_BYTES])
{
	uint8_t *der = NULL;
	int len = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der);

	ASSERT(len > 0 && EVP_Digest(der, (size_t)len, ret, NULL, EVP_sha256(), NULL) == 1);
	OPENSSL_free(der);
}

struct err *pki_key_hash(const char *cert_file, uint8_t ret[PKI_HASH_BYTES])
{
	STACK_OF(X509) * certs;

	TRY(openssl_file_certs(cert_file, &certs));
	hash_key(sk_X509_value(certs, 0), ret);
	sk_X509_pop_free(certs, X509_free);
	return NULL;
}

struct err *pki_authority_id(const char *ca_file, uint64_t *ret)
{
	STACK_OF(X509) * certs;

	TRY(openssl_file_certs(ca_file, &certs));
	*ret = tls_key_id(X509_get0_subject_key_id(sk_X509_value(certs, 0)));
	sk_X509_pop_free(certs, X509_free);
	return NULL;
}

struct err *pki_pick_certificate(struct bytes pem, const uint8_t hash[PKI_HASH_BYTES],
				 struct buf *ret_cert)
{
	STACK_OF(X509) * certs;
	scoped_bio *bio = BIO_new(BIO_s_mem());
	bool found = false;

	TRY(openssl_text_certs(pem, "the CA's certificates", &certs));
	for (int i = 0; i < sk_X509_num(certs) && !found; i++) {
		uint8_t own[PKI_HASH_BYTES];

		hash_key(sk_X509_value(certs, i), own);
		found = memcmp(own, hash, sizeof(own)) == 0 &&
			PEM_write_bio_X509(bio, sk_X509_value(certs, i)) == 1;
	}
	sk_X509_pop_free(certs, X509_free);
	if (!found)
		return err_new(ERR_UNAUTHORIZED,
			       "none of the server's CA certificates has the expected key");
	buf_add(ret_cert, bio_bytes(bio).data, bio_bytes(bio).len);
	return NULL;
}
