/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the client of tripod.v1.Join/Readmit.
 *
 * A witness has no CA to verify the API server with. So it verifies the answer instead, which
 * must be a current certificate of the machine's CA for the machine's key. Nothing sent is secret.
 */
#define LOG_COMPONENT "certificates"
#include "daemon/client/readmission.h"

#include "base/backoff.h"
#include "base/log.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/config/config.h"
#include "net/tls/pki.h"
#include "net/tls/pki_verify.h"
#include "proto/out/tripod/join.pb-c.h"
#include "store/witness/witness_identity.h"

#define FILE_BYTES_MAX ((size_t)1024 * 1024)
#define RETRY_FIRST_MS 1000
#define RETRY_MAX_MS   60000

bool readmission_is_needed(const struct machine_identity *id)
{
	scoped_arena a = { 0 };
	struct pki_names names;
	scoped_err struct err *e = pki_read_certificate(id->cert, &a, &names);
	const int64_t now_s = system_wall_s();

	/* A witness waits for the answer, which a clock that is behind at boot must not cause. */
	return e == NULL &&
	       (names.not_after_s <= now_s || (!id->witness && now_s < names.not_before_s));
}

static struct err *verify_answer(const struct machine_identity *id, struct bytes csr,
				 struct bytes cert)
{
	scoped_arena a = { 0 };
	struct pki_names old, new;

	TRY(pki_read_certificate(id->cert, &a, &old));
	TRY(pki_verify_holder(id->ca, cert, csr, &a, &new));
	if (new.not_after_s <= system_wall_s() || strcmp(new.common_name, old.common_name) != 0)
		return err_new(ERR_PROTOCOL, "the new certificate has expired or has another name");
	return NULL;
}

struct err *readmission_request(const struct machine_identity *id, struct request_target to)
{
	static const char *const alpn[] = { "h2", NULL };
	Tripod__V1__ReadmitRequest request = TRIPOD__V1__READMIT_REQUEST__INIT;
	const struct tls_config tls = { .ca_file = id->ca, .any_peer = id->witness, .alpn = alpn };
	const Tripod__V1__ReadmitReply *reply;
	scoped_buf cert = { 0 }, csr = { 0 };
	scoped_arena a = { 0 };
	struct bytes answer;
	struct err *e;

	TRY(file_read(id->cert, FILE_BYTES_MAX, &cert));
	TRY(pki_request_for_key(&(struct pki_request){ .common_name = "readmission" }, id->key,
				&csr));
	request.certificate = (ProtobufCBinaryData){ .data = cert.data, .len = cert.len };
	request.request = (ProtobufCBinaryData){ .data = csr.data, .len = csr.len };
	request.witness = id->witness;
	TRY(tls_open(&tls, &to.tls));
	e = request_grpc(&to, "/tripod.v1.Join/Readmit", &request.base,
			 &tripod__v1__readmit_reply__descriptor, &a, &reply);
	tls_unref(to.tls);
	TRY(e);
	answer = BYTES(reply->certificate.data, reply->certificate.len);
	TRY(id->witness ? verify_answer(id, buf_bytes(&csr), answer)
			: pki_check_certificates(answer));
	return file_replace_durably(id->cert, answer, 0644);
}

static bool ask_masters(const struct config *c, const struct machine_identity *id)
{
	for (const struct config_master *m = c->masters; m < c->masters + c->master_count; m++) {
		scoped_err struct err *e = NULL;
		struct request_target to = { 0 };

		if (m == c->self)
			continue;
		e = address_from_host(m->address, c->api_port, &to.address)
			    ?: readmission_request(id, to);
		if (e == NULL)
			return true;
		log_warn("cannot replace the expired certificate of the witness",
			 LOG_STR("master", m->name), LOG_ERR(e));
	}
	return false;
}

struct err *readmission_wait_as_witness(const char *config_file)
{
	struct machine_identity id = { .witness = true };
	scoped_arena a = { 0 };
	uint64_t pause_ms = 0;
	struct config c;

	TRY(config_load(config_file, &c));
	id.ca = arena_printf(&a, "%s/peer-ca.crt", c.pki);
	id.cert = arena_printf(&a, "%s/" WITNESS_CERT_FILE, c.pki);
	id.key = arena_printf(&a, "%s/" WITNESS_KEY_FILE, c.pki);
	while (c.self->witness && readmission_is_needed(&id) && !ask_masters(&c, &id)) {
		pause_ms = backoff_next(pause_ms, RETRY_FIRST_MS, RETRY_MAX_MS);
		request_pause(pause_ms);
	}
	config_deinit(&c);
	return NULL;
}
