/* SPDX-License-Identifier: Apache-2.0 */
/* io: see kms.h. Calls are rare, so each has a loop and a connection of its own. */
#include "store/encryption/kms.h"

#include <errno.h>
#include <unistd.h>

#include "base/progress.h"
#include "base/rand.h"
#include "net/grpc/grpc.h"
#include "proto/out/kms/v2.pb-c.h"

/* Kubernetes allows 1 KiB each for ciphertext and key ID, and 32 KiB of annotations. */
#define RESPONSE_BYTES_MAX ((size_t)64 * 1024)

struct kms_call {
	struct arena *a;
	const char *method;
	const ProtobufCMessage *request;
	const ProtobufCMessageDescriptor *response_type;
	void *response;
	struct loop *loop;
	struct grpc_client *client; /* NULL once it is down. */
	struct err *error;
};

static void note_error(struct kms_call *c, const struct err *e)
{
	if (e != NULL && c->error == NULL)
		c->error = err_new(e->code, "%s", e->message);
}

static void on_message(struct grpc_client_call *call, struct bytes packed)
{
	struct kms_call *c = grpc_client_call_data(call);

	if (c->response == NULL && c->error == NULL && packed.len <= RESPONSE_BYTES_MAX)
		c->response = binary_unpack(c->a, c->response_type, packed);
	if (c->response == NULL && c->error == NULL)
		c->error = err_new(ERR_PROTOCOL, "the response is malformed or too large");
}

static void on_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct kms_call *c = grpc_client_call_data(call);

	note_error(c, e);
	grpc_client_abort(c->client);
}

static void on_down(void *data, const struct err *e)
{
	struct kms_call *c = data;

	if (c->response == NULL)
		note_error(c, e);
	c->client = NULL;
	loop_stop(c->loop);
}

static struct err *exchange_messages(struct kms_call *c, const Tripod__Encryption__Seed *seed)
{
	static const struct grpc_client_call_ops ops = { .on_message = on_message,
							 .on_done = on_done };
	struct grpc_client_config config = { .server_name = "localhost",
					     .connect_timeout_ms = seed->timeout_ms,
					     .on_down = on_down,
					     .data = c };
	struct grpc_client_call *call;

	TRY(address_parse(arena_printf(c->a, "unix:%s", seed->socket), &config.address));
	TRY(grpc_client_open(c->loop, &config, &c->client));
	call = grpc_client_call(c->client,
				arena_printf(c->a, "/v2.KeyManagementService/%s", c->method),
				seed->timeout_ms, &ops, c);
	if (call != NULL) {
		grpc_client_send(call, c->request);
		grpc_client_half_close(call);
	}
	/* loop_run would take the watchdog's wake-up from the caller's thread. */
	progress_unwatched_begin();
	loop_thread_start(c->loop);
	loop_thread_join(c->loop);
	progress_unwatched_end();
	if (c->error == NULL && c->response == NULL)
		return err_new(ERR_PROTOCOL, "no response");
	return c->error;
}

static struct err *blame_plugin(const Tripod__Encryption__Seed *seed, const char *what)
{
	return err_new(ERR_UNAVAILABLE, "KMS plugin '%s' at %s: %s", seed->name, seed->socket,
		       what);
}

static struct err *call_plugin(struct kms_call *c, const Tripod__Encryption__Seed *seed)
{
	scoped_err struct err *e = NULL;

	/* Not chmod: the plugin makes a new socket after a reboot, when the master needs it. */
	if (access(seed->socket, W_OK) != 0 && errno == EACCES)
		return blame_plugin(
			seed,
			arena_printf(c->a,
				     "permission denied: run the plugin as the master's user, %u",
				     getuid()));
	c->loop = loop_new("kms");
	e = exchange_messages(c, seed);
	loop_free(c->loop);
	return e == NULL ? NULL
			 : blame_plugin(seed, arena_printf(c->a, "%s: %s", c->method, e->message));
}

struct err *kms_status(struct arena *a, const Tripod__Encryption__Seed *seed,
		       const char **ret_key_id)
{
	const Kms__StatusRequest request = KMS__STATUS_REQUEST__INIT;
	struct kms_call c = { a, "Status", &request.base, &kms__status_response__descriptor };
	const Kms__StatusResponse *status;

	TRY(call_plugin(&c, seed));
	status = c.response;
	if (strcmp(status->version, "v2") != 0 && strcmp(status->version, "v2beta1") != 0)
		return blame_plugin(seed, "its version is not v2");
	if (strcmp(status->healthz, "ok") != 0)
		return blame_plugin(seed, arena_printf(a, "not healthy: %.200s", status->healthz));
	*ret_key_id = status->key_id;
	return status->key_id[0] != '\0' ? NULL : blame_plugin(seed, "it names no key");
}

struct err *kms_wrap(struct arena *a, Tripod__Encryption__Seed *seed, const struct aead_key *plain)
{
	Kms__EncryptRequest request = KMS__ENCRYPT_REQUEST__INIT;
	struct kms_call c = { a, "Encrypt", &request.base, &kms__encrypt_response__descriptor };
	const Kms__EncryptResponse *wrapped;
	const char *key_id = "";
	struct aead_key again;

	request.plaintext = binary_copy(a, aead_key_bytes(plain));
	request.uid = arena_uuid(a);
	TRY(kms_status(a, seed, &key_id));
	TRY(call_plugin(&c, seed));
	wrapped = c.response;
	if (strcmp(wrapped->key_id, key_id) != 0)
		return blame_plugin(seed, "Status and Encrypt name different keys");
	seed->key_id = wrapped->key_id;
	seed->wrapped = binary_pack(a, &wrapped->base);
	TRY(kms_unwrap(seed, &again));
	if (!bytes_eq_consttime(aead_key_bytes(plain), aead_key_bytes(&again)))
		return blame_plugin(seed, "Decrypt does not undo Encrypt");
	return NULL;
}

struct err *kms_unwrap(const Tripod__Encryption__Seed *seed, struct aead_key *ret)
{
	scoped_arena a = { 0 };
	const Kms__EncryptResponse *wrapped =
		binary_unpack(&a, &kms__encrypt_response__descriptor, binary_bytes(seed->wrapped));
	Kms__DecryptRequest request = KMS__DECRYPT_REQUEST__INIT;
	struct kms_call c = { &a, "Decrypt", &request.base, &kms__decrypt_response__descriptor };

	if (wrapped == NULL)
		return blame_plugin(seed, "its stored response is damaged");
	request.ciphertext = wrapped->ciphertext;
	request.uid = arena_uuid(&a);
	request.key_id = wrapped->key_id;
	request.n_annotations = wrapped->n_annotations;
	request.annotations = wrapped->annotations;
	TRY(call_plugin(&c, seed));
	if (!aead_key_read(binary_bytes(((Kms__DecryptResponse *)c.response)->plaintext), ret))
		return blame_plugin(seed, "Decrypt does not undo Encrypt");
	return NULL;
}
