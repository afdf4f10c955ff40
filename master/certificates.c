/* SPDX-License-Identifier: Apache-2.0 */
/* io: issues, renews and reloads the certificates that a master presents. */
#include <stdatomic.h>

#define LOG_COMPONENT "master"
#include "base/os/broker.h"
#include "base/log.h"
#include "base/os/file.h"
#include "base/ip.h"
#include "daemon/daemon.h"
#include "daemon/expiry.h"
#include "daemon/identity.h"
#include "master/certificates.h"

static const struct {
	const char *name; /* Base name of the files. */
	const char *ca;
	bool server;
	/* The API also accepts tokens; the etcd port requires client certificates. */
	bool optional;
	/* Identity of a client. */
	const char *common_name, *organization;
} certificates[CERTIFICATES] = {
	[CERTIFICATE_API] = { "apiserver", "ca", true, true, NULL, NULL },
	[CERTIFICATE_ETCD] = { "etcd-server", "etcd-ca", true, false, NULL, NULL },
	/* For connections to agents and kubelets: an identity without other permissions. */
	[CERTIFICATE_AGENT] = { "apiserver-kubelet-client", "ca", false, false,
				"kube-apiserver-kubelet-client", "tripod:apiserver" },
	/* Aggregated API servers trust the headers of a client with this certificate. */
	[CERTIFICATE_FRONT_PROXY] = { "front-proxy-client", "front-proxy-ca", false, false,
				      "front-proxy-client", NULL },
};

#define SANS_MAX 16 /* Without the further names. */

/* The names and addresses by which clients reach this master. Ends with NULL. */
static const char **list_sans(const struct config *c, const struct value *further, struct arena *a)
{
	static const char *const fixed[] = {
		"IP:127.0.0.1",           "IP:::1",
		"DNS:localhost",          "DNS:kubernetes",
		"DNS:kubernetes.default", "DNS:kubernetes.default.svc"
	};
	const struct ip_ranges *services = &c->network.services;
	const char **sans = arena_alloc(a, (SANS_MAX + value_count(further)) * sizeof(*sans));
	size_t n = 0;

	sans[n++] = arena_printf(a, "DNS:%s", c->name);
	sans[n++] = arena_printf(a, "IP:%s", c->self->address);
	if (c->virtual_ip != NULL)
		sans[n++] = arena_printf(a, "IP:%s", c->virtual_ip);
	if (c->other_virtual_ip != NULL)
		sans[n++] = arena_printf(a, "IP:%s", c->other_virtual_ip);
	for (size_t i = 0; i < services->count; i++)
		sans[n++] = arena_printf(a, "IP:%s", ip_range_address(a, &services->items[i], 1));
	sans[n++] = arena_printf(a, "DNS:kubernetes.default.svc.%s", c->network.domain);
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
		sans[n++] = fixed[i];
	VALUE_FOR(item, further) {
		const char *name = value_cstr(a, item);
		struct ip ip;

		sans[n++] = arena_printf(a, "%s:%s", ip_parse(BYTES_STR(name), &ip) ? "IP" : "DNS",
					 name);
	}
	sans[n] = NULL;
	return sans;
}

static struct err *issue_certificate(const struct config *c, const struct value *names, size_t i)
{
	const char *ca = certificates[i].ca;
	scoped_free char *cert = mem_printf("%s/pki/%s.crt", c->dir, certificates[i].name);
	scoped_free char *key = mem_printf("%s/pki/%s.key", c->dir, certificates[i].name);
	const char **sans;
	scoped_arena a = { 0 };

	sans = list_sans(c, i == CERTIFICATE_API ? names : NULL, &a);
	if (certificates[i].server)
		return identity_issue_server(c->pki, ca, certificates[i].name, sans, cert, key);
	return identity_issue_client(c->pki, ca, certificates[i].common_name,
				     certificates[i].organization, cert, key);
}

/* Reads and deletions must work on a full disk, so the certificate of the last start has to do. */
static struct err *issue_or_keep(const struct master_certificates *c, size_t i, const char *cert)
{
	struct err *e = issue_certificate(c->config, &c->names, i);

	if (e == NULL || e->code != ERR_NO_SPACE ||
	    identity_is_due(c->config->pki, certificates[i].ca, cert))
		return e;
	log_warn("keeping the earlier certificate", LOG_STR("name", certificates[i].name),
		 LOG_ERR(e));
	err_free(e);
	return NULL;
}

static struct err *open_certificate(struct master_certificates *c, size_t i)
{
	const struct config *config = c->config;
	scoped_free char *cert = mem_printf("%s/pki/%s.crt", config->dir, certificates[i].name);
	scoped_free char *key = mem_printf("%s/pki/%s.key", config->dir, certificates[i].name);
	scoped_free char *ca_file = mem_printf("%s/%s.crt", config->pki, certificates[i].ca);
	scoped_free char *token_key = mem_printf("%s/sa.key", config->pki);
	static const char *const alpn[] = { "h2", "http/1.1", NULL };
	const struct tls_config tls = {
		.cert_file = cert,
		.key_file = key,
		.ca_file = ca_file,
		.server = certificates[i].server,
		.client_cert_optional = certificates[i].optional,
		/* Agents that lose their master return to any other. All masters have this key. */
		.ticket_secret_file = i == CERTIFICATE_API ? token_key : NULL,
		.alpn = certificates[i].server ? alpn : alpn + 1,
	};

	TRY(issue_or_keep(c, i, cert));
	return tls_open(&tls, &c->tls[i]);
}

static struct err *renew_certificate(struct master_certificates *c, size_t i, bool *ret_renewed)
{
	scoped_free char *cert = mem_printf("%s/pki/%s.crt", c->config->dir, certificates[i].name);

	*ret_renewed = false;
	if (!identity_is_due(c->config->pki, certificates[i].ca, cert))
		return NULL;
	TRY(issue_certificate(c->config, &c->names, i));
	TRY(tls_reload(c->tls[i]));
	*ret_renewed = true;
	return NULL;
}

struct err *master_certificates_set_names(struct master_certificates *c, const struct value *names)
{
	scoped_arena scratch = { 0 };

	if (value_equal(&scratch, names, &c->names))
		return NULL;
	TRY(issue_certificate(c->config, names, CERTIFICATE_API));
	TRY(tls_reload(c->tls[CERTIFICATE_API]));
	arena_reset(&c->names_arena);
	c->names = value_copy_deep(&c->names_arena, names);
	log_info("certificate of the API issued", LOG_UINT("further_names", value_count(names)));
	return NULL;
}

/* Peers reject certificates of a CA that is not valid now. Only warns, since the clock may still
 * be corrected. */
static void check_authorities(struct master_certificates *c)
{
	struct err *e = identity_check(c->config->pki);

	if (e != NULL && !c->authority_invalid)
		log_error("clients and other masters will refuse this one: correct the clock, or "
			  "run 'tripod certs init' and copy its directory",
			  LOG_ERR(e));
	c->authority_invalid = e != NULL;
	err_free(e);
}

static void renew_admin(const struct config *c)
{
	bool changed;
	struct err *e;

	if (c->kubeconfig == NULL)
		return;
	e = identity_renew_admin(c->pki, c->kubeconfig, &changed);
	if (e != NULL)
		log_warn("cannot renew the administrator's certificate", LOG_ERR(e));
	else if (changed)
		log_info("kubeconfig renewed", LOG_STR("file", c->kubeconfig));
	err_free(e);
}

/* Also covers a clock that was wrong at startup. */
void master_certificates_renew(struct master_certificates *c, struct store *store)
{
	check_authorities(c);
	for (size_t i = 0; i <= CERTIFICATES; i++) {
		const char *name = i < CERTIFICATES ? certificates[i].name : "peer";
		bool renewed;
		struct err *e = i < CERTIFICATES ? renew_certificate(c, i, &renewed)
						 : store_identity_renew(store, &renewed);

		if (e != NULL)
			log_error("cannot renew a certificate", LOG_STR("name", name), LOG_ERR(e));
		else if (renewed)
			log_info("certificate renewed", LOG_STR("name", name));
		err_free(e);
	}
	renew_admin(c->config);
}

void master_certificates_check_expiry(struct master_certificates *c)
{
	scoped_free char *own = mem_printf("%s/pki", c->config->dir);
	scoped_free char *peer = mem_printf("%s/peer.crt", c->config->dir);
	const char *const paths[] = { c->config->pki, own, peer };

	atomic_store(&c->expire_s, expiry_check(paths, ARRAY_SIZE(paths)));
}

struct err *master_certificates_open(struct master_certificates *c, const struct config *config)
{
	scoped_free char *dir = mem_printf("%s/pki", config->dir);

	c->config = config;
	c->names = value_list();
	TRY(dir_make(dir, 0700));
	check_authorities(c);
	for (size_t i = 0; i < CERTIFICATES; i++)
		TRY(open_certificate(c, i));
	c->front_proxy_cert = mem_printf("%s/front-proxy-client.crt", dir);
	c->front_proxy_key = mem_printf("%s/front-proxy-client.key", dir);
	master_certificates_check_expiry(c);
	return NULL;
}

void master_certificates_deinit(struct master_certificates *c)
{
	for (size_t i = 0; i < CERTIFICATES; i++)
		tls_unref(c->tls[i]);
	arena_deinit(&c->names_arena);
	free(c->front_proxy_cert);
	free(c->front_proxy_key);
}

bool master_certificates_reload(struct master_certificates *c)
{
	return daemon_certificates_reload(c->tls, CERTIFICATES);
}

struct err *master_certificates_replace(struct master_certificates *c)
{
	const char *kubeconfig = c->config->kubeconfig;

	for (size_t i = 0; i < CERTIFICATES; i++) {
		bool renewed;

		TRY(renew_certificate(c, i, &renewed));
		TRY(tls_reload(c->tls[i]));
	}
	TRY(identity_renew_clients(c->config->pki));
	/* `init` writes the kubeconfig when the master is ready. */
	if (kubeconfig != NULL && broker_exists(kubeconfig))
		renew_admin(c->config);
	return NULL;
}
