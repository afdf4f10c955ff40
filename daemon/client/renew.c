/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: renews the certificate of a node by tripod.v1.Join/Renew, authenticated by the present one.
 *
 * The key stays, so that a crash cannot separate it from its certificate: each file is replaced
 * atomically.
 */
#include "daemon/client/renew.h"

#include "api/machinery/tripod/node_tunnel.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/client/endpoint.h"
#include "daemon/client/request.h"
#include "daemon/client/readmission.h"
#include "daemon/config/config.h"
#include "daemon/identity.h"
#include "net/tls/pki.h"
#include "net/tls/tls.h"
#include "proto/out/tripod/join.pb-c.h"

#define FILE_BYTES_MAX ((size_t)1024 * 1024)

/* Replaces the file if its content changes. */
static struct err *update_file(const char *path, ProtobufCBinaryData content, bool *changed)
{
	scoped_buf old = { 0 };
	struct bytes received = BYTES(content.data, content.len);

	err_free(file_read(path, FILE_BYTES_MAX, &old));
	if (bytes_eq(buf_bytes(&old), received))
		return NULL;
	TRY(pki_check_certificates(received));
	*changed = true;
	return file_replace_durably(path, received, 0644);
}

static bool is_certificate_due(const char *cert, const char *ca)
{
	return pki_is_due(cert, system_wall_s()) || !pki_is_signed_by(cert, ca);
}

const char *node_certificate_address(const struct config_agent *c)
{
	return c->hollow > 0 || (c->tunnel && node_tunnel_verifies_name(c->name)) ? NULL
										  : c->address;
}

bool node_certificate_lacks(const char *pki, const char *node, const char *address)
{
	scoped_arena a = { 0 };
	struct pki_names names;
	scoped_err struct err *e = NULL;

	if (address == NULL)
		return false;
	e = pki_read_certificate(arena_printf(&a, "%s/%s.crt", pki, node), &a, &names);
	for (size_t i = 0; e == NULL && i < names.san_count; i++) {
		if (strncmp(names.sans[i], "IP:", 3) == 0 &&
		    strcmp(names.sans[i] + 3, address) == 0)
			return false;
	}
	return e == NULL;
}

enum wanted { WANT_CA, WANT_CERTIFICATE, WANT_ADDRESS }; /* Each includes those before it. */

static struct err *fetch_files(const struct renewal *r, const struct request_target *to,
			       enum wanted wanted, bool *changed)
{
	Tripod__V1__RenewRequest request = TRIPOD__V1__RENEW_REQUEST__INIT;
	scoped_free char *key = mem_printf("%s/%s.key", r->pki, r->node);
	scoped_free char *cert = mem_printf("%s/%s.crt", r->pki, r->node);
	scoped_free char *ca = mem_printf("%s/ca.crt", r->pki);
	scoped_free char *name = mem_printf("system:node:%s", r->node);
	const struct pki_request names = { .common_name = name };
	const Tripod__V1__RenewReply *reply;
	scoped_arena a = { 0 };
	bool renew = wanted != WANT_CA;
	scoped_buf csr = { 0 };

	if (wanted == WANT_ADDRESS)
		request.address = (char *)r->address;
	if (renew)
		TRY(pki_request_for_key(&names, key, &csr));
	request.node_request = (ProtobufCBinaryData){ .data = csr.data, .len = csr.len };
	TRY(request_grpc(to, "/tripod.v1.Join/Renew", &request.base,
			 &tripod__v1__renew_reply__descriptor, &a, &reply));
	/* The CA first: it has to verify the new certificate. */
	TRY(update_file(ca, reply->ca, changed));
	return renew ? update_file(cert, reply->node_certificate, changed) : NULL;
}

/* The reply to the first request may show that the CA has changed. */
static struct err *update_identity(const struct renewal *r, const struct request_target *to,
				   bool *changed)
{
	scoped_free char *cert = mem_printf("%s/%s.crt", r->pki, r->node);
	scoped_free char *ca = mem_printf("%s/ca.crt", r->pki);
	bool due = is_certificate_due(cert, ca);

	TRY(fetch_files(r, to, due ? WANT_CERTIFICATE : WANT_CA, changed));
	return !due && is_certificate_due(cert, ca) ? fetch_files(r, to, WANT_CERTIFICATE, changed)
						    : NULL;
}

static struct err *update_address(const struct renewal *r, const struct request_target *to,
				  bool *changed)
{
	struct err *e = fetch_files(r, to, WANT_ADDRESS, changed);

	/* A refusal must not let the present certificate expire. */
	if (e != NULL && e->code != ERR_UNAVAILABLE && e->code != ERR_TIMEOUT)
		err_free(update_identity(r, to, changed));
	if (e == NULL && node_certificate_lacks(r->pki, r->node, r->address))
		return err_new(ERR_PROTOCOL, "the master at %s has not certified the new address",
			       to->address.text);
	return e;
}

uint64_t node_certificate_ca(const struct renewal *r)
{
	scoped_free char *cert = mem_printf("%s/%s.crt", r->pki, r->node);
	scoped_free char *ca = mem_printf("%s/ca.crt", r->pki);
	scoped_buf text = { 0 };
	struct err *e = file_read(ca, FILE_BYTES_MAX, &text);

	err_free(e);
	return e == NULL && pki_is_signed_by(cert, ca) ? ca_file_id(buf_bytes(&text)) : 0;
}

static struct err *renew_by_server(const struct renewal *r, const char *server, bool *changed)
{
	scoped_arena a = { 0 };
	struct request_target to = { .server_name = arena_host(&a, server) };
	const struct machine_identity id = { .ca = arena_printf(&a, "%s/ca.crt", r->pki),
					     .cert = arena_printf(&a, "%s/%s.crt", r->pki, r->node),
					     .key = arena_printf(&a, "%s/%s.key", r->pki,
								 r->node) };
	struct err *e;

	TRY(endpoint_resolve(server, &to.address));
	if (readmission_is_needed(&id)) {
		e = readmission_request(&id, to);
		/* If only this machine's clock is wrong, the master still accepts the certificate. */
		if (e != NULL && e->code != ERR_PRECONDITION && e->code != ERR_UNIMPLEMENTED)
			return e;
		*changed |= e == NULL;
		err_free(e);
	}
	TRY(request_open_tls(r->pki, "ca", r->node, "h2", &to.tls));
	if (node_certificate_lacks(r->pki, r->node, r->address))
		e = update_address(r, &to, changed);
	else
		e = update_identity(r, &to, changed);
	tls_unref(to.tls);
	return e;
}

struct err *node_certificate_renew(const struct renewal *r, bool *ret_changed)
{
	size_t count = r->master_count + (r->fallback_server != NULL);
	struct err *e = NULL;

	*ret_changed = false;
	for (size_t i = 0; i < count; i++) {
		scoped_err struct err *earlier = e;

		e = renew_by_server(r,
				    i < r->master_count ? r->masters[i].text : r->fallback_server,
				    ret_changed);
		if (e == NULL)
			return NULL;
		/* A master that is down must not hide why another one has refused. */
		if (earlier != NULL && strcmp(earlier->message, e->message) != 0)
			e = err_wrap(e, "%s; next master", earlier->message);
	}
	return e != NULL ? e : err_new(ERR_UNAVAILABLE, "no master is known");
}
