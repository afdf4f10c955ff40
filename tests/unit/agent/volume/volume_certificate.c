/* SPDX-License-Identifier: Apache-2.0 */
/* Requests and renewals of pod certificates, in virtual time. The test answers for the API server. */
#include "agent/storage/volume/volume_certificate.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "net/tls/pod_pki.h"
#include "tests/lib/test.h"

#define MINUTE_MS INT64_C(60000)
#define CHAIN     "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
#define REQUEST   type_builtin(K8S_CERTIFICATES_V1_POD_CERTIFICATE_REQUEST)

struct rig {
	struct client client;
	struct client_call *call;
	struct client_watch *watch;
	struct world *world;
	struct volume_certificates_config config;
	struct volume_certificates *all;
	struct arena arena;
	struct value request;
	int issued, errors;
};

static void on_call(struct client *c, struct client_call *call)
{
	container_of(c, struct rig, client)->call = call;
}

static void on_watch(struct client *c, struct client_watch *watch)
{
	container_of(c, struct rig, client)->watch = watch;
}

static void on_unwatch(struct client *c, struct client_watch *watch)
{
	on_watch(c, NULL);
}

static void on_progress(void *data, bool is_issued, const struct err *e)
{
	struct rig *r = data;

	r->issued += is_issued;
	r->errors += e != NULL;
}

static void run_for(struct rig *r, uint64_t ms)
{
	world_run_until(r->world, world_now_ms(r->world) + ms);
}

static void rig_open(struct rig *r)
{
	static const struct client_ops ops = { .call = on_call,
					       .watch = on_watch,
					       .unwatch = on_unwatch };
	struct value projected;
	struct volume volume = { .name = "v", .value = &projected };

	*r = (struct rig){ .client.ops = &ops, .world = world_new(1) };
	r->config = (struct volume_certificates_config){ .client = &r->client,
							 .loop = world_loop_new(r->world, "agent"),
							 .on_progress = on_progress,
							 .data = r };
	r->config.worker = worker_new(r->config.loop, "keys");
	r->all = volume_certificates_new(&r->config, NULL);
	CHECK_OK(json_parse(
		&r->arena,
		BYTES_STR("{\"sources\":[{\"podCertificate\":{\"keyType\":\"ED25519\"}}]}"),
		&projected));
	volume_certificates_plan(r->all, &(struct volume_plan){ .volumes = &volume, .count = 1 });
	run_for(r, 1000);
}

static void rig_close(struct rig *r)
{
	volume_certificates_free(r->all);
	CHECK(r->watch == NULL);
	worker_free(r->config.worker);
	world_free(r->world);
	arena_deinit(&r->arena);
}

static void answer_call(struct rig *r, struct type t, struct value object, const struct err *e)
{
	struct client_call *call = r->call;
	scoped_buf body = { 0 };

	ASSERT(call != NULL && volume_certificates_busy(r->all));
	r->call = NULL;
	codec_storage_write(t, NULL, &object, &body);
	call->done(call, &(struct client_answer){ .err = e, .body = buf_bytes(&body) });
}

static void store_request(struct rig *r, const struct err *e)
{
	answer_call(r, type_builtin(K8S_CORE_V1_SERVICE_ACCOUNT), value_object(), NULL);
	ASSERT(r->call != NULL);
	CHECK_OK(codec_json_read(&r->arena, REQUEST,
				 BYTES_STR(arena_text(&r->arena, r->call->body)), NULL,
				 &r->request));
	answer_call(r, REQUEST, r->request, e);
}

static void sign_request(struct rig *r, const char *outcome)
{
	struct arena *a = &r->arena;
	struct value *status = value_need_object(a, &r->request, "status");
	scoped_buf stored = { 0 };

	value_set_str(a, value_append(a, value_need_list(a, status, "conditions"), value_object()),
		      "type", outcome);
	value_set_str(a, status, "certificateChain", "A comment\n" CHAIN);
	value_set_str(a, status, "beginRefreshAt",
		      arena_time_text(a, loop_wall_ms(r->config.loop) + 60 * MINUTE_MS));
	codec_storage_write(REQUEST, NULL, &r->request, &stored);
	ASSERT(r->watch != NULL);
	r->watch->on_event(r->watch, &(struct client_event){ .type = CLIENT_PUT,
							     .name = "req",
							     .object = buf_bytes(&stored) });
}

/* "" if there is no certificate. */
static const char *read_key(struct rig *r)
{
	struct bytes key, chain;
	scoped_err struct err *e = volume_certificates_get(r->all, "v", 0, &key, &chain);

	return e == NULL && bytes_eq_str(chain, CHAIN) ? arena_text(&r->arena, key) : "";
}

TEST(volume_certificate, the_old_key_stays_until_a_new_one_has_its_certificate)
{
	static const struct err down = ERR_STATIC(ERR_UNAVAILABLE, "no master");
	const char *first;
	struct rig r;

	rig_open(&r);
	store_request(&r, NULL);
	CHECK(volume_certificates_are_awaited(r.all));
	CHECK_STR(read_key(&r), "");
	sign_request(&r, "Issued");
	first = read_key(&r);
	CHECK(strstr(first, "BEGIN PRIVATE KEY") != NULL &&
	      !volume_certificates_are_awaited(r.all));
	run_for(&r, 59 * MINUTE_MS);
	CHECK(r.call == NULL && r.watch == NULL);
	run_for(&r, 7 * MINUTE_MS);
	store_request(&r, &down);
	run_for(&r, MINUTE_MS);
	store_request(&r, NULL);
	r.watch->on_event(r.watch, &(struct client_event){ .type = CLIENT_DELETE });
	run_for(&r, MINUTE_MS);
	store_request(&r, NULL);
	run_for(&r, 31 * MINUTE_MS); /* The signer is silent. */
	store_request(&r, NULL);
	CHECK_STR(read_key(&r), first);
	sign_request(&r, "Issued");
	CHECK(read_key(&r)[0] != '\0' && strcmp(read_key(&r), first) != 0);
	CHECK_INT(r.issued, 2);
	CHECK_INT(r.errors, 3);
	rig_close(&r);
}

TEST(volume_certificate, a_denied_request_is_not_repeated)
{
	struct rig r;

	rig_open(&r);
	store_request(&r, NULL);
	sign_request(&r, "Denied");
	run_for(&r, 600 * MINUTE_MS);
	CHECK(r.call == NULL && !volume_certificates_are_awaited(r.all));
	CHECK_STR(read_key(&r), "");
	rig_close(&r);
}

TEST(volume_certificate, the_server_accepts_the_requests_of_a_node)
{
	static const struct {
		const char *type;
		size_t public_key_bytes;
	} cases[] = { { "RSA3072", 422 },
		      { "ECDSAP256", 91 },
		      { "ECDSAP384", 120 },
		      { "ECDSAP521", 158 },
		      { "ED25519", 44 } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_buf key = { 0 }, request = { 0 };
		scoped_arena a = { 0 };
		struct bytes public_key = { 0 };

		CHECK_OK(pod_pki_create_request(cases[i].type, &key, &request));
		CHECK_OK(pod_pki_read_request(&a, buf_bytes(&request), &public_key));
		CHECK_INT(public_key.len, cases[i].public_key_bytes);
	}
}
