/* SPDX-License-Identifier: Apache-2.0 */
/* See config_replies.h. The functions that would connect or wait are replaced. */
#include "tests/fuzz/config_replies.h"

#include "agent/storage/disk/remove.h"
#include "base/log.h"
#include "base/os/file.h"
#include "daemon/client/rpc.h"
#include "cli/join/announce.h"
#include "daemon/client/terminal.h"
#include "daemon/address/identify.h"
#include "net/http/http_client.h"
#include "net/tls/pki.h"
#include "store/store_private.h"
#include "store/witness/witness_identity.h"
#include "tests/fuzz/fuzz_parts.h"

#define ANSWERS_MAX   8
#define PEM_BYTES_MAX 65536

/* ---- new addresses ---- */

static struct bytes replies;

static struct err *take_reply(struct bytes *ret)
{
	*ret = replies.len == 0 ? BYTES_STR("!") : take_until(&replies, FUZZ_SEPARATOR);
	return bytes_eq_str(*ret, "!") ? err_new(ERR_CLOSED, "no connection") : NULL;
}

void progress(const char *fmt, ...)
{
	fuzz_show(BYTES_STR(fmt));
}

void progress_slowly(const char *fmt, ...)
{
}

struct err *installation_master(struct installation *m, struct request_target *ret)
{
	*ret = (struct request_target){ 0 };
	return NULL;
}

struct err *rpc_call(struct rpc *r, const struct request_target *to, const char *method,
		     uint64_t timeout_ms, const ProtobufCMessage *request)
{
	struct bytes reply;

	TRY(take_reply(&reply));
	return r->on_response(r, reply);
}

__typeof__(wait_again) __wrap_wait_again;
__typeof__(request_open_tls) __wrap_request_open_tls;
__typeof__(identify_machine) __wrap_identify_machine;
__typeof__(http_request_start) __wrap_http_request_start;

bool __wrap_wait_again(struct wait *w)
{
	return replies.len > 0;
}

struct err *__wrap_request_open_tls(const char *dir, const char *ca, const char *identity,
				    const char *alpn, struct tls **ret)
{
	*ret = NULL;
	return NULL;
}

struct err *__wrap_identify_machine(struct arena *a, struct identify_port port, const char *address,
				    const char **ret_name)
{
	struct bytes reply;

	TRY(take_reply(&reply));
	*ret_name = arena_text(a, reply);
	return NULL;
}

struct response {
	struct loop_later later;
	struct http_request *request;
};

static void deliver_response(struct loop_later *later)
{
	struct response *response = container_of(later, struct response, later);
	struct http_request *r = response->request;
	struct bytes reply;
	scoped_err struct err *e = take_reply(&reply);
	scoped_free char *status = mem_text(take_bytes(&reply, 3));

	free(response);
	if (e == NULL) {
		r->ops->on_header(r, (int)strtol(status, NULL, 10), NULL, 0);
		r->ops->on_body(r, reply);
	}
	r->ops->on_done(r, e);
}

struct err *__wrap_http_request_start(struct loop *loop, struct http_request *r)
{
	struct response *response = NEW(struct response);

	/* Whatever the replies say, a node gets the address of this master and a valid request line. */
	ASSERT(strcmp(r->method, "GET") == 0 || strstr(r->path, "?address=192.0.2.1:6443") != NULL);
	ASSERT(strpbrk(r->path, " \r\n") == NULL);
	response->request = r;
	loop_later(loop, &response->later, deliver_response);
	return NULL;
}

static bool has_failure(const struct moved_machines *list)
{
	for (size_t i = 0; i < list->count; i++) {
		if (list->items[i].failure != NULL)
			return true;
	}
	return false;
}

void check_announcement(struct bytes input)
{
	const uint8_t options = take_bytes(&input, 1).data[0];
	const struct config config = { .name = "a", .pki = "/p", .api_port = 6443 };
	struct installation machine = { 0 };
	struct announcement an = { .machine = &machine,
				   .config = &config,
				   .force = (options & 1) != 0 };
	FILE *shown = stdout, *discarded = fopen("/dev/null", "we");

	ASSERT(discarded != NULL);
	replies = input;
	moved_machines_add(&machine.arena, &an.members,
			   (struct moved_machine){ .name = "a", .address = "192.0.2.1" });
	if ((options & 2) != 0)
		moved_machines_add(&machine.arena, &an.members,
				   (struct moved_machine){ .name = "b", .address = "192.0.2.2" });
	if (getenv("FUZZ_SHOW") == NULL)
		stdout = discarded;
	if (fuzz_succeeds(announce_addresses(&an)) && !an.force)
		ASSERT(!has_failure(&an.members) && !has_failure(&an.nodes));
	stdout = shown;
	ASSERT(fclose(discarded) == 0);
	arena_deinit(&machine.arena);
}

/* ---- a witness ---- */

static void send_answer(struct store *s, const char *const texts[3], struct bytes part)
{
	Tripod__Peer__WitnessAnswer answer = TRIPOD__PEER__WITNESS_ANSWER__INIT;
	const struct bytes head = take_bytes(&part, 4);
	scoped_buf pem = { 0 };
	struct store_identity restarted;
	struct bytes text, before;

	if (head.len < 4)
		return;
	text = BYTES_STR(texts[head.data[1] % 3]);
	before = take_bytes(&text, (size_t)head.data[2] << 8 | head.data[3]);
	take_bytes(&text, part.len);
	buf_add(&pem, before.data, before.len);
	buf_add(&pem, part.data, part.len);
	buf_add(&pem, text.data, text.len);
	*(head.data[0] == 'a' ? &answer.ca : &answer.certificate) =
		(ProtobufCBinaryData){ pem.len, pem.data };
	witness_identity_receive(s, &answer);
	ASSERT(identity_open(&s->config, 1, &restarted) == NULL);
	identity_close(&restarted);
}

void check_witness_answers(struct bytes input)
{
	char dir[] = "/dev/shm/tripod-fuzz-XXXXXX";
	scoped_free struct store *s = NEW(struct store);
	struct store_config *c = &s->config;
	scoped_arena a = { 0 };
	struct witness_issuer issuer;
	const char *texts[3] = { "" };

	log_level_min = getenv("FUZZ_SHOW") != NULL ? LOG_INFO : LOG_ERROR;
	ASSERT(mkdtemp(dir) != NULL);
	issuer = witness_issuer_in(&a, "c", dir);
	ASSERT(pki_create_authority(&(struct pki_request){ .common_name = "ca" }, issuer.ca_cert,
				    issuer.ca_key) == NULL);
	ASSERT(witness_issue(&issuer, "w", dir) == NULL);
	c->witness = true;
	c->dir = dir;
	c->peer_ca_cert = issuer.ca_cert;
	c->witness_cert = arena_printf(&a, "%s/" WITNESS_CERT_FILE, dir);
	c->witness_key = arena_printf(&a, "%s/" WITNESS_KEY_FILE, dir);
	texts[1] = file_read_text(&a, c->peer_ca_cert, PEM_BYTES_MAX);
	texts[2] = file_read_text(&a, c->witness_cert, PEM_BYTES_MAX);
	s->loop = loop_new("witness");
	ASSERT(identity_open(c, 1, &s->identity) == NULL);
	for (size_t i = 0; i < ANSWERS_MAX && input.len > 0; i++)
		send_answer(s, texts, take_until(&input, FUZZ_SEPARATOR));
	identity_close(&s->identity);
	loop_free(s->loop);
	ASSERT(disk_remove(dir) == NULL);
}
