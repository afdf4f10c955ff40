/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: the responses of a KMS plugin to Status, Encrypt and Decrypt, in place of the gRPC client, which
 * fuzz_clients.c covers. A key counts as wrapped only if the plugin has given it back.
 */
#include "net/grpc/grpc.h"
#include "store/encryption/kms.h"
#include "tests/fuzz/fuzz_parts.h"

static struct grpc_client_call {
	struct grpc_client_config config;
	const struct grpc_client_call_ops *ops;
	void *data;
	struct loop_timer timer;
} only_call;
static struct bytes responses;

static void on_response_due(struct loop_timer *timer)
{
	if (responses.len > 0)
		only_call.ops->on_message(&only_call, take_message(&responses));
	only_call.ops->on_done(&only_call, 0, NULL);
	only_call.config.on_down(only_call.config.data, NULL);
}

struct err *grpc_client_open(struct loop *loop, const struct grpc_client_config *config,
			     struct grpc_client **ret)
{
	only_call.config = *config;
	loop_timer_init(&only_call.timer, loop, on_response_due);
	return NULL;
}

struct grpc_client_call *grpc_client_call(struct grpc_client *c, const char *path,
					  uint64_t timeout_ms,
					  const struct grpc_client_call_ops *ops, void *data)
{
	only_call.ops = ops;
	only_call.data = data;
	return &only_call;
}

void *grpc_client_call_data(const struct grpc_client_call *call)
{
	return call->data;
}

bool grpc_client_send(struct grpc_client_call *call, const ProtobufCMessage *message)
{
	ASSERT(protobuf_c_message_check(message));
	return true;
}

void grpc_client_half_close(struct grpc_client_call *call)
{
	loop_timer_start(&call->timer, 0);
}

void grpc_client_abort(struct grpc_client *c)
{
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	Tripod__Encryption__Seed seed = { .name = (char *)"kms", .socket = (char *)"/absent" };
	scoped_arena a = { 0 };
	struct aead_key key;

	memset(&key, 'k', sizeof(key));
	responses = BYTES(data, size);
	if (fuzz_succeeds(kms_wrap(&a, &seed, &key)))
		ASSERT(seed.key_id[0] != '\0' && memmem(data, size, &key, sizeof(key)) != NULL);
	return 0;
}
