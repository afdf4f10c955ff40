/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: creates the keys and certificates of a cluster. Existing files are kept, so an incomplete
 * directory is completed and a second call changes nothing. Only certificates that expire soon or
 * are not yet valid are renewed; the latter were issued while the clock was ahead.
 */
#include "daemon/identity.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <time.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "base/address.h"
#include "base/cause/cause.h"
#include "base/os/broker.h"
#include "base/encoding.h"
#include "base/os/file.h"
#include "base/parallel.h"
#include "base/os/system_clock.h"
#include "net/tls/pki.h"

#define YEAR_S         (INT64_C(365) * 24 * 3600)
#define RENEW_S        (INT64_C(30) * 24 * 3600) /* Renewed when less is left. */
#define FILE_BYTES_MAX ((size_t)1024 * 1024)
/* 2025-01-01. A machine without a battery for its clock begins in 1970. */
#define CLOCK_MIN_S INT64_C(1735689600)

static const struct {
	const char *file;
	const char *common_name;
} authorities[] = {
	{ "ca", "tripod-ca" },
	{ "etcd-ca", "tripod-etcd-ca" },
	{ "peer-ca", "tripod-peer-ca" },
	{ "front-proxy-ca", "tripod-front-proxy-ca" },
};

static const struct {
	const char *file;
	const char *authority;
	const char *common_name;
	const char *organization; /* NULL = none */
} clients[] = {
	{ "admin", "ca", "kubernetes-admin", "system:masters" },
	{ "etcd-client", "etcd-ca", "root", NULL },
};

static bool pair_exists(const char *cert, const char *key)
{
	return broker_exists(cert) && broker_exists(key);
}

bool identity_is_due(const char *pki, const char *ca, const char *cert)
{
	scoped_free char *ca_cert = mem_printf("%s/%s.crt", pki, ca);

	return pki_is_due(cert, system_wall_s()) || !pki_is_signed_by(cert, ca_cert);
}

/* True if the pair exists, is of this CA, does not expire soon and names `san` (NULL: any). */
static bool pair_is_usable(const char *ca_cert, const char *cert, const char *key, const char *san)
{
	struct pki_names names = { 0 };
	scoped_arena a = { 0 };
	int64_t now_s = system_wall_s();
	struct err *e;
	bool named = san == NULL;

	if (!pair_exists(cert, key) || !pki_is_signed_by(cert, ca_cert))
		return false;
	e = pki_read_certificate(cert, &a, &names);
	for (size_t i = 0; e == NULL && i < names.san_count; i++)
		named = named || strcmp(names.sans[i], san) == 0;
	err_free(e);
	return named && names.not_before_s <= now_s && names.not_after_s > now_s + RENEW_S;
}

static void format_time(int64_t unix_s, char text[static 32])
{
	time_t t = (time_t)unix_s;
	struct tm tm;

	strftime(text, 32, "%Y-%m-%d %H:%M:%S UTC", gmtime_r(&t, &tm));
}

struct err *identity_check_certificate(const char *cert)
{
	int64_t now_s = system_wall_s();
	struct pki_names names = { 0 };
	scoped_arena a = { 0 };
	char limit[32], now[32];

	TRY(pki_read_certificate(cert, &a, &names));
	format_time(now_s, now);
	if (now_s < names.not_before_s) {
		format_time(names.not_before_s, limit);
		return err_new(
			ERR_CONFLICT,
			"'%s' is not valid before %s, and the clock of this machine is at %s", cert,
			limit, now);
	}
	if (now_s >= names.not_after_s) {
		format_time(names.not_after_s, limit);
		return err_because(
			CAUSE(OwnCertificateOutOfDate),
			err_new(ERR_CONFLICT,
				"'%s' expired at %s, and the clock of this machine is at %s", cert,
				limit, now));
	}
	return NULL;
}

struct err *identity_check(const char *pki)
{
	for (size_t i = 0; i < ARRAY_SIZE(authorities); i++) {
		scoped_free char *cert = mem_printf("%s/%s.crt", pki, authorities[i].file);

		if (broker_exists(cert))
			TRY(identity_check_certificate(cert));
	}
	return NULL;
}

static struct err *check_clock(void)
{
	int64_t now_s = system_wall_s();
	char now[32];

	if (now_s >= CLOCK_MIN_S)
		return NULL;
	format_time(now_s, now);
	return err_because(CAUSE(OwnCertificateOutOfDate),
			   err_new(ERR_CONFLICT,
				   "the clock of this machine is at %s: correct it first, because "
				   "certificates "
				   "issued now would already have expired",
				   now));
}

static struct err *make_authority(const char *pki, const char *name, const char *common_name)
{
	scoped_free char *cert = mem_printf("%s/%s.crt", pki, name);
	scoped_free char *key = mem_printf("%s/%s.key", pki, name);
	/* Encrypted data depends on peer-ca.key, so a lost certificate must not cost the key. */
	const struct pki_request request = { .common_name = common_name, .keep_key = true };

	if (pair_exists(cert, key)) {
		struct err *e = identity_check_certificate(cert);

		if (e == NULL || e->code != ERR_CONFLICT)
			return e;
		err_free(e);
		return pki_renew_authority(cert, key);
	}
	if (broker_exists(cert))
		return err_new(ERR_NOT_FOUND,
			       "'%s' is missing, but '%s' exists: this CA cannot be created again",
			       key, cert);
	return pki_create_authority(&request, cert, key);
}

static struct err *issue_client(const char *pki, const char *ca, const char *common_name,
				const char *organization, bool keep_key, const char *cert_path,
				const char *key_path)
{
	scoped_free char *ca_cert = mem_printf("%s/%s.crt", pki, ca);
	scoped_free char *ca_key = mem_printf("%s/%s.key", pki, ca);
	scoped_free char *cross = mem_printf("%s/%s-cross.crt", pki, ca);
	const char *const organizations[] = { organization, NULL };
	const struct pki_request request = { .common_name = common_name,
					     .organizations = organizations,
					     .client = true,
					     /* Others copy the shared ones, for servers that trust
					      * both CAs. */
					     .cross_file = keep_key ? NULL : cross,
					     .keep_key = keep_key };

	return pki_issue(ca_cert, ca_key, &request, cert_path, key_path);
}

struct err *identity_issue_client(const char *pki, const char *ca, const char *common_name,
				  const char *organization, const char *cert_path,
				  const char *key_path)
{
	return issue_client(pki, ca, common_name, organization, false, cert_path, key_path);
}

/* Of the table `clients`. Masters that share the directory may do this at the same time, so the key
 * stays. */
static struct err *issue_shared_client(const char *pki, size_t i, const char *cert, const char *key)
{
	return issue_client(pki, clients[i].authority, clients[i].common_name,
			    clients[i].organization, true, cert, key);
}

struct err *identity_make(const char *pki)
{
	scoped_free char *sa_key = mem_printf("%s/sa.key", pki);
	scoped_free char *sa_pub = mem_printf("%s/sa.pub", pki);

	TRY(check_clock());
	TRY(dir_make(pki, 0700));
	for (size_t i = 0; i < ARRAY_SIZE(authorities); i++)
		TRY(make_authority(pki, authorities[i].file, authorities[i].common_name));
	for (size_t i = 0; i < ARRAY_SIZE(clients); i++) {
		scoped_free char *cert = mem_printf("%s/%s.crt", pki, clients[i].file);
		scoped_free char *key = mem_printf("%s/%s.key", pki, clients[i].file);
		scoped_free char *ca = mem_printf("%s/%s.crt", pki, clients[i].authority);

		if (!pair_is_usable(ca, cert, key, NULL))
			TRY(issue_shared_client(pki, i, cert, key));
	}
	if (broker_exists(sa_key) && broker_exists(sa_pub))
		return NULL;
	return pki_create_key_pair(sa_key, sa_pub);
}

struct err *identity_issue_server(const char *pki, const char *ca, const char *common_name,
				  const char *const *sans, const char *cert_path,
				  const char *key_path)
{
	scoped_free char *ca_cert = mem_printf("%s/%s.crt", pki, ca);
	scoped_free char *ca_key = mem_printf("%s/%s.key", pki, ca);
	scoped_free char *cross = mem_printf("%s/%s-cross.crt", pki, ca);
	const struct pki_request request = { .common_name = common_name,
					     .sans = sans,
					     .server = true,
					     .client = true,
					     .cross_file = cross,
					     .not_after_s = system_wall_s() + YEAR_S };

	return pki_issue(ca_cert, ca_key, &request, cert_path, key_path);
}

static struct err *copy_file(const char *from, const char *to)
{
	scoped_buf content = { 0 };

	TRY(file_read(from, FILE_BYTES_MAX, &content));
	return file_replace_durably(to, buf_bytes(&content), 0644);
}

/* The identity of a node; strings are in the arena. */
static struct pki_request node_request(struct arena *a, const char *node, const char *address)
{
	/* The second organization permits the node's network to read the other nodes. */
	static const char *const organizations[] = { "system:nodes", "tripod:agents", NULL };
	const char **sans = arena_zalloc(a, 3 * sizeof(*sans));

	sans[0] = arena_printf(a, "DNS:%s", node);
	sans[1] = arena_printf(a, "IP:%s", address);
	return (struct pki_request){ .common_name = arena_printf(a, "system:node:%s", node),
				     .organizations = organizations,
				     .sans = sans,
				     .server = true,
				     .client = true,
				     .not_after_s = system_wall_s() + YEAR_S };
}

/* Issues certificates of nodes into the directory `out`. */
struct node_issuer {
	const char *pki, *out, *name, *address;
	/* Set for hollow nodes. NULL: the CA's key is read only if a certificate is needed. */
	struct pki_authority *authority;
};

/* A power cut can leave the key of a hollow node empty beside a whole certificate. */
static bool key_is_whole(const char *key)
{
	scoped_err struct err *e = pki_verify_key(key);

	return e == NULL;
}

static struct err *issue_node(const struct node_issuer *issuer, const char *node)
{
	scoped_free char *ca_cert = mem_printf("%s/ca.crt", issuer->pki);
	scoped_free char *ca_key = mem_printf("%s/ca.key", issuer->pki);
	scoped_free char *cert = mem_printf("%s/%s.crt", issuer->out, node);
	scoped_free char *key = mem_printf("%s/%s.key", issuer->out, node);
	scoped_arena a = { 0 };
	struct pki_request request;

	request = node_request(&a, node, issuer->address);
	if (pair_is_usable(ca_cert, cert, key, request.sans[1]) && key_is_whole(key))
		return NULL;
	if (issuer->authority == NULL)
		return pki_issue(ca_cert, ca_key, &request, cert, key);
	request.may_be_lost = true;
	return pki_authority_issue(issuer->authority, &request, cert, key);
}

static struct err *make_node_directory(const char *pki, const char *out)
{
	scoped_free char *ca_cert = mem_printf("%s/ca.crt", pki);
	scoped_free char *out_ca = mem_printf("%s/ca.crt", out);

	TRY(dir_make(out, 0700));
	return copy_file(ca_cert, out_ca);
}

struct err *identity_issue_node(const char *pki, const char *node, const char *address,
				const char *out)
{
	const struct node_issuer issuer = { .pki = pki, .out = out, .address = address };

	TRY(make_node_directory(pki, out));
	return issue_node(&issuer, node);
}

static struct err *issue_hollow_node(void *data, size_t number)
{
	const struct node_issuer *issuer = data;
	scoped_free char *node = mem_printf("%s-%zu", issuer->name, number);

	return issue_node(issuer, node);
}

struct err *identity_issue_hollow_nodes(const char *pki, const char *name, size_t first,
					size_t last, const char *address, const char *out)
{
	struct node_issuer issuer = { .pki = pki, .out = out, .name = name, .address = address };
	scoped_free char *ca_cert = mem_printf("%s/ca.crt", pki);
	scoped_free char *ca_key = mem_printf("%s/ca.key", pki);
	struct err *e;

	TRY(make_node_directory(pki, out));
	TRY(pki_authority_open(ca_cert, ca_key, &issuer.authority));
	e = parallel_range_run(first, last + 1, issue_hollow_node, &issuer);
	pki_authority_free(issuer.authority);
	return e;
}

struct err *identity_sign_node(const char *pki, const char *node, const char *address,
			       struct bytes request, struct buf *ret_cert)
{
	scoped_free char *ca_cert = mem_printf("%s/ca.crt", pki);
	scoped_free char *ca_key = mem_printf("%s/ca.key", pki);
	scoped_arena a = { 0 };
	struct pki_request identity;

	identity = node_request(&a, node, address);
	return pki_sign_request(ca_cert, ca_key, request, &identity, ret_cert);
}

const char *const *identity_shared_files(void)
{
	static const char *const files[] = { "ca.crt",
					     "ca.key",
					     "etcd-ca.crt",
					     "etcd-ca.key",
					     "peer-ca.crt",
					     "peer-ca.key",
					     "front-proxy-ca.crt",
					     "front-proxy-ca.key",
					     "sa.key",
					     "sa.pub",
					     NULL };

	return files;
}

/* Appends a file as one line of base64. */
static struct err *add_path_base64(struct buf *out, const char *path)
{
	scoped_buf content = { 0 };

	TRY(file_read(path, FILE_BYTES_MAX, &content));
	buf_add_base64(out, buf_bytes(&content));
	/* This buffer contained the key. */
	OPENSSL_cleanse(content.data, content.cap);
	return NULL;
}

static struct err *add_file_base64(struct buf *out, const char *pki, const char *name)
{
	scoped_free char *path = mem_printf("%s/%s", pki, name);

	return add_path_base64(out, path);
}

/* In quotes where YAML would take it for something else than this string. */
static const char *quote_name(struct arena *a, const char *name)
{
	static const char plain[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
	scoped_buf quoted = { 0 };

	if (name[strspn(name, plain)] == '\0' && name[0] != '-' && yaml_is_string(BYTES_STR(name)))
		return name;
	json_write_string(&quoted, BYTES_STR(name));
	return arena_text(a, buf_bytes(&quoted));
}

static void add_context(struct arena *a, struct buf *text, const char *cluster,
			const struct identity_user *user, const char *suffix)
{
	buf_printf(text, "- name: %s\n  context:\n    cluster: %s\n    user: %s\n",
		   quote_name(a, arena_printf(a, "%s%s", cluster, suffix)), quote_name(a, cluster),
		   quote_name(a, arena_printf(a, "%s%s", user->name, suffix)));
	if (user->ns != NULL)
		buf_printf(text, "    namespace: %s\n", quote_name(a, user->ns));
}

struct err *identity_write_user_kubeconfig(const char *ca_file, const char *path, int port,
					   const struct identity_user *user,
					   const struct identity_endpoint *endpoints, size_t n)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct err *e;

	buf_add_str(&text, "apiVersion: v1\nkind: Config\nclusters:\n");
	for (size_t i = 0; i < n; i++) {
		scoped_free char *url = mem_url(endpoints[i].address, port);

		buf_printf(&text,
			   "- name: %s\n  cluster:\n    server: %s\n    "
			   "certificate-authority-data: ",
			   quote_name(&a, endpoints[i].name), url);
		TRY(add_path_base64(&text, ca_file));
		buf_add_str(&text, "\n");
	}
	buf_add_str(&text, "contexts:\n");
	for (size_t i = 0; i < n; i++)
		add_context(&a, &text, endpoints[i].name, user, "");
	if (user->token != NULL)
		add_context(&a, &text, endpoints[0].name, user, IDENTITY_DASHBOARD);
	buf_printf(&text,
		   "current-context: %s\nusers:\n- name: %s\n  user:\n    "
		   "client-certificate-data: ",
		   quote_name(&a, endpoints[0].name), quote_name(&a, user->name));
	TRY(add_path_base64(&text, user->cert));
	buf_add_str(&text, "\n    client-key-data: ");
	TRY(add_path_base64(&text, user->key));
	buf_add_str(&text, "\n");
	if (user->token != NULL)
		buf_printf(&text, "- name: %s\n  user:\n    token: %s\n",
			   quote_name(&a, arena_printf(&a, "%s" IDENTITY_DASHBOARD, user->name)),
			   quote_name(&a, user->token));
	e = file_replace_durably(path, buf_bytes(&text), 0600);
	OPENSSL_cleanse(text.data, text.cap);
	return e;
}

struct err *identity_write_kubeconfig(const char *pki, const char *path, int port,
				      const struct identity_endpoint *endpoints, size_t n)
{
	scoped_free char *cert = mem_printf("%s/admin.crt", pki);
	scoped_free char *key = mem_printf("%s/admin.key", pki);
	scoped_free char *ca = mem_printf("%s/ca.crt", pki);
	const struct identity_user admin = { "kubernetes-admin", cert, key };

	return identity_write_user_kubeconfig(ca, path, port, &admin, endpoints, n);
}

/* ---- renewal of a kubeconfig ---- */

struct err *identity_renew_clients(const char *pki)
{
	for (size_t i = 0; i < ARRAY_SIZE(clients); i++) {
		scoped_free char *cert = mem_printf("%s/%s.crt", pki, clients[i].file);
		scoped_free char *key = mem_printf("%s/%s.key", pki, clients[i].file);

		if (identity_is_due(pki, clients[i].authority, cert))
			TRY(issue_shared_client(pki, i, cert, key));
	}
	return NULL;
}

struct err *identity_replace_client(const char *pki, const char *name)
{
	scoped_free char *cert = mem_printf("%s/%s.crt", pki, name);
	scoped_free char *key = mem_printf("%s/%s.key", pki, name);
	size_t i = 0;

	while (strcmp(clients[i].file, name) != 0) {
		i++;
		ASSERT(i < ARRAY_SIZE(clients));
	}
	return issue_client(pki, clients[i].authority, clients[i].common_name,
			    clients[i].organization, false, cert, key);
}

/* Copies one line of a kubeconfig, with the current content of the file that it embeds. */
static struct err *copy_line(const char *pki, struct bytes line, struct buf *out)
{
	static const struct {
		const char *key, *file;
	} embedded[] = { { "certificate-authority-data: ", "ca.crt" },
			 { "client-certificate-data: ", "admin.crt" },
			 { "client-key-data: ", "admin.key" } };

	for (size_t i = 0; i < ARRAY_SIZE(embedded); i++) {
		const uint8_t *key =
			memmem(line.data, line.len, embedded[i].key, strlen(embedded[i].key));

		if (key == NULL)
			continue;
		buf_add(out, line.data, (size_t)(key - line.data) + strlen(embedded[i].key));
		return add_file_base64(out, pki, embedded[i].file);
	}
	buf_add(out, line.data, line.len);
	return NULL;
}

static struct err *refresh_text(const char *pki, struct bytes old, struct buf *refreshed)
{
	while (old.len > 0) {
		const uint8_t *end = memchr(old.data, '\n', old.len);
		size_t len = end == NULL ? old.len : (size_t)(end - old.data);

		TRY(copy_line(pki, BYTES(old.data, len), refreshed));
		if (end == NULL)
			break;
		buf_add_byte(refreshed, '\n');
		old = BYTES(end + 1, old.len - len - 1);
	}
	return NULL;
}

struct err *identity_renew_kubeconfig(const char *pki, const char *kubeconfig, bool *ret_changed)
{
	scoped_buf old = { 0 };
	scoped_buf refreshed = { 0 };
	struct err *e;

	*ret_changed = false;
	TRY(file_read(kubeconfig, FILE_BYTES_MAX, &old));
	e = refresh_text(pki, buf_bytes(&old), &refreshed);
	if (e == NULL && !bytes_eq(buf_bytes(&old), buf_bytes(&refreshed))) {
		e = file_replace_durably(kubeconfig, buf_bytes(&refreshed), 0600);
		*ret_changed = e == NULL;
	}
	OPENSSL_cleanse(old.data, old.cap);
	OPENSSL_cleanse(refreshed.data, refreshed.cap);
	return e;
}

struct err *identity_renew_admin(const char *pki, const char *kubeconfig, bool *ret_changed)
{
	struct broker_result result;

	*ret_changed = false;
	TRY(identity_renew_clients(pki));
	if (!broker_is_attached())
		return identity_renew_kubeconfig(pki, kubeconfig, ret_changed);
	TRY(broker_call((struct broker_request){ .verb = BROKER_RENEW_KUBECONFIG }, &result));
	*ret_changed = result.number != 0;
	return NULL;
}

uint64_t ca_file_id(struct bytes content)
{
	uint8_t hash[EVP_MAX_MD_SIZE];
	uint64_t id;

	ASSERT(EVP_Digest(content.data, content.len, hash, NULL, EVP_sha256(), NULL) == 1);
	memcpy(&id, hash, sizeof(id));
	return id != 0 ? id : 1;
}
