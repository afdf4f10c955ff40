/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads a master's configuration, and makes the targets of requests. */
#include "daemon/client/masters.h"

#include <unistd.h>

#include "api/machinery/cause/refusal_adapter.h"
#include "base/address.h"

/* ---- files of this machine ---- */

void masters_add(struct masters *m, const char *name, const char *address, const char *dir)
{
	m->dirs[m->count] = dir;
	m->names[m->count] = arena_strdup(&m->arena, name);
	m->addresses[m->count++] = arena_strdup(&m->arena, address);
}

void masters_use_pki(struct masters *m, const char *pki)
{
	m->pki = pki;
	m->ca_file = arena_printf(&m->arena, "%s/ca.crt", pki);
	m->cert_file = arena_printf(&m->arena, "%s/admin.crt", pki);
	m->key_file = arena_printf(&m->arena, "%s/admin.key", pki);
}

struct err *masters_open_master(const char *file, struct masters *m)
{
	const struct config *c = &m->own;

	TRY(config_load(file, &m->own));
	m->local = c->dir;
	m->on_witness = c->self->witness;
	for (size_t i = 0; i < c->master_count; i++) {
		if (c->masters[i].witness == m->on_witness)
			masters_add(m, c->masters[i].name, c->masters[i].address,
				    &c->masters[i] == c->self ? m->local : NULL);
	}
	m->cluster = c->cluster;
	masters_use_pki(m, c->pki);
	m->api_port = c->api_port;
	m->etcd_port = c->etcd_port;
	return NULL;
}

struct err *masters_load_own(struct masters *m)
{
	config_deinit(&m->own);
	m->own = (struct config){ 0 };
	return config_load_master(m->file, &m->own);
}

void masters_deinit(struct masters *m)
{
	for (size_t i = 0; i < MASTERS_PROTOCOLS; i++)
		tls_unref(m->tls[i]);
	for (size_t i = 0; i < m->memory_file_count; i++)
		close(m->memory_files[i]);
	config_deinit(&m->own);
	arena_deinit(&m->arena);
}

/* ---- targets of requests ---- */

static struct err *open_tls(struct masters *m, enum masters_protocol protocol)
{
	const char *const alpn[] = { protocol == MASTERS_REST ? "http/1.1" : "h2", NULL };
	struct tls_config c = { m->cert_file, m->key_file, m->ca_file,
				.system_ca = m->ca_file == NULL, .alpn = alpn };

	if (protocol == MASTERS_ETCD)
		return request_open_tls(m->pki, "etcd-ca", "etcd-client", "h2", &m->tls[protocol]);
	return tls_open(&c, &m->tls[protocol]);
}

struct err *masters_target(struct masters *m, enum masters_protocol protocol, const char *host,
			   struct request_target *ret)
{
	if (m->tls[protocol] == NULL)
		TRY(open_tls(m, protocol));
	*ret = m->entry;
	ret->tls = m->tls[protocol];
	if (m->pki == NULL && strcmp(host, m->server.host) == 0)
		return NULL;
	ret->server_name = host;
	return address_from_host(host, protocol == MASTERS_ETCD ? m->etcd_port : m->api_port,
				 &ret->address);
}

struct err *masters_reload(struct masters *m)
{
	for (size_t i = 0; i < MASTERS_PROTOCOLS; i++)
		TRY(m->tls[i] != NULL ? tls_reload(m->tls[i]) : NULL);
	return NULL;
}

void masters_learn(struct masters *m, const Tripod__V1__ClusterStatus *status)
{
	struct api_endpoint own;
	scoped_err struct err *e =
		api_endpoint_parse(&m->arena, status->self != NULL ? status->self->api : "", &own);

	m->cluster = arena_strdup(&m->arena, status->cluster);
	m->own_address = e == NULL ? own.host : m->server.host;
	m->api_port = e == NULL ? own.port : m->server.port;
}

struct err *masters_open_api(struct masters *m, struct request_target *ret)
{
	Tripod__V1__ClusterStatus *status;

	if (m->pki != NULL) {
		TRY(m->own.self == NULL ? masters_load_own(m) : NULL);
		m->own_address = m->own.self->address;
		m->server = (struct api_endpoint){ m->own.virtual_ip ?: m->own_address,
						   (uint16_t)m->own.api_port };
		return masters_socket(m->own.dir, ret);
	}
	/* This also keeps commands from writing to a cluster that is not Tripod. */
	TRY(masters_target(m, MASTERS_GRPC, m->server.host, ret));
	TRY(err_wrap(request_status(ret, &m->arena, &status),
		     "cannot get the status of a Tripod master from %s", m->cluster));
	masters_learn(m, status);
	return masters_target(m, MASTERS_REST, m->server.host, ret);
}

struct err *masters_open_rest(struct masters *m, struct request_target *ret)
{
	struct err *e = masters_open_api(m, ret);

	if (e == NULL || !refusal_is_of_master(e))
		return e;
	err_free(e);
	return masters_target(m, MASTERS_REST, m->server.host, ret);
}

struct err *masters_socket(const char *dir, struct request_target *ret)
{
	scoped_free char *address = mem_printf("unix:%s/api.sock", dir);

	*ret = (struct request_target){ 0 };
	return address_parse(address, &ret->address);
}
