/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of gRPC's framing, encodings, safe unpacking, and of the descriptor walk. */
#include "net/grpc/grpc_frame.h"

#include "base/limits.h"
#include "base/rand.h"
#include "net/grpc/grpc_server.h"
#include "proto/out/etcd/rpc.desc.h"
#include "proto/out/etcd/rpc.pb-c.h"
#include "proto/out/grpc/grpc.desc.h"
#include "tests/unit/net/grpc_service.h"

/* A stream cut into pieces of every length gives the same messages. */
TEST(grpc_frame, messages_are_read_from_any_fragments)
{
	static const char stream[] = "\0\0\0\0\3abc\0\0\0\0\0\0\0\0\0\1x\0\0\0\0\12"
				     "0123456789";
	static const char *const want[] = { "abc", "", "x", "0123456789" };

	for (size_t piece = 1; piece < sizeof(stream); piece++) {
		struct grpc_deframer d = { 0 };
		size_t n = 0;

		for (size_t at = 0; at < sizeof(stream) - 1; at += piece) {
			uint8_t *copy = mem_alloc(piece); /* Freed after each piece: a borrowed read
							     is found by ASan. */
			struct bytes in = BYTES(copy, min(piece, sizeof(stream) - 1 - at));
			struct bytes message;

			memcpy(copy, stream + at, in.len);
			while (grpc_deframe(&d, 100, &in, &message) == GRPC_FRAME_MESSAGE) {
				CHECK(n < ARRAY_SIZE(want));
				CHECK(bytes_eq_str(message, want[n]));
				n++;
				CHECK(grpc_deframer_is_between(&d));
			}
			CHECK_INT(in.len, 0);
			free(copy);
		}
		CHECK_INT(n, ARRAY_SIZE(want));
		grpc_deframer_deinit(&d);
	}
}

TEST(grpc_frame, a_truncated_message_is_not_complete)
{
	struct grpc_deframer d = { 0 };
	struct bytes in = BYTES("\0\0\0\0\3ab", 7);
	struct bytes message;

	CHECK(grpc_deframer_is_between(&d));
	CHECK_INT(grpc_deframe(&d, 100, &in, &message), GRPC_FRAME_MORE);
	CHECK(!grpc_deframer_is_between(&d));
	grpc_deframer_deinit(&d);
	d = (struct grpc_deframer){ 0 };
	in = BYTES("\0\0\0", 3);
	CHECK_INT(grpc_deframe(&d, 100, &in, &message), GRPC_FRAME_MORE);
	CHECK(!grpc_deframer_is_between(&d));
}

TEST(grpc_frame, too_large_and_compressed_messages_are_errors)
{
	struct grpc_deframer d = { 0 };
	struct bytes in = BYTES("\0\377\377\377\377", 5);
	struct bytes message;

	CHECK_INT(grpc_deframe(&d, 100, &in, &message), GRPC_FRAME_TOO_LARGE);
	CHECK_INT(message.len, 0xffffffff);
	d = (struct grpc_deframer){ 0 };
	in = BYTES("\0\0\0\0\145", 5);
	CHECK_INT(grpc_deframe(&d, 100, &in, &message), GRPC_FRAME_TOO_LARGE);
	d = (struct grpc_deframer){ 0 };
	in = BYTES("\1\0\0\0\1x", 6);
	CHECK_INT(grpc_deframe(&d, 100, &in, &message), GRPC_FRAME_COMPRESSED);
}

TEST(grpc_frame, timeouts_are_parsed)
{
	static const struct {
		const char *text;
		int64_t want_ms; /* -1: malformed. */
	} cases[] = {
		{ "1H", 3600000 },    { "2M", 120000 }, { "3S", 3000 },
		{ "4m", 4 },          { "1u", 1 },      { "1001u", 2 },
		{ "1n", 1 },          { "0m", 0 },      { "99999999H", INT64_C(359999996400000) },
		{ "1", -1 },          { "", -1 },       { "S", -1 },
		{ "100000000S", -1 }, { "-1S", -1 },    { "1.5S", -1 },
		{ "1s", -1 },         { "1 S", -1 },
	};
	uint64_t ms;
	char text[12];

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		bool ok = grpc_timeout_parse(BYTES_STR(cases[i].text), &ms);

		CHECK_INT(ok, cases[i].want_ms >= 0);
		if (ok)
			CHECK_INT(ms, cases[i].want_ms);
	}
	grpc_timeout_format(1500, text);
	CHECK_STR(text, "1500m");
	grpc_timeout_format(UINT64_MAX, text);
	CHECK_STR(text, "99999999S");
}

TEST(grpc_frame, status_texts_survive_the_header)
{
	static const char *const texts[] = {
		"", "plain", "100% \xc3\xa9\n\x7f", "%41", "%zz%", "%"
	};
	static const char *const encoded[] = { "",      "plain",    "100%25 %C3%A9%0A%7F",
					       "%2541", "%25zz%25", "%25" };
	struct arena a;

	arena_init(&a, 0);
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		struct bytes e = grpc_message_encode(&a, texts[i]);
		char *back = grpc_message_decode(e);
		char *raw = grpc_message_decode(BYTES_STR(texts[i]));

		CHECK(bytes_eq_str(e, encoded[i]));
		CHECK_STR(back, texts[i]);
		CHECK(raw != NULL);
		free(back);
		free(raw);
	}
	arena_deinit(&a);
}

/* A transaction in a transaction, `depth` levels. */
static struct buf nest(int depth)
{
	struct buf b = { 0 };

	for (int i = 0; i < depth; i++) {
		/* RequestOp.request_txn = 4, TxnRequest.success = 2; written from the inside out.
		 */
		static const uint8_t tags[] = { 4 << 3 | 2, 2 << 3 | 2 };

		for (int t = 0; t < 2; t++) {
			struct buf outer = { 0 };
			size_t len = b.len;

			buf_add_byte(&outer, tags[t]);
			for (; len >= 128; len >>= 7)
				buf_add_byte(&outer, (uint8_t)(len | 128));
			buf_add_byte(&outer, (uint8_t)len);
			buf_add(&outer, b.data, b.len);
			buf_deinit(&b);
			b = outer;
		}
	}
	return b;
}

TEST(grpc_frame, nesting_is_limited)
{
	static const struct {
		int depth;
		bool ok;
	} cases[] = { { 1, true }, { 40, true }, { 49, true }, { 50, false }, { 3000, false } };
	struct arena a;

	CHECK(grpc_type_is_recursive(&etcdserverpb__txn_request__descriptor));
	CHECK(!grpc_type_is_recursive(&etcdserverpb__range_request__descriptor));
	arena_init(&a, 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct buf b = nest(cases[i].depth);
		ProtobufCMessage *m;
		struct err *e = grpc_unpack(&a, &etcdserverpb__txn_request__descriptor, true,
					    buf_bytes(&b), &m);

		CHECK_INT(e == NULL, cases[i].ok);
		if (e != NULL)
			CHECK_INT(err_code_grpc(e->code), 13);
		err_free(e);
		buf_deinit(&b);
		arena_reset(&a);
	}
	arena_deinit(&a);
}

/* Two bytes a message: unpacked, each takes a hundred. */
TEST(grpc_frame, memory_of_a_message_is_limited)
{
	struct buf b = { 0 };
	ProtobufCMessage *m;
	struct arena a;

	for (int i = 0; i < 2 * 1024 * 1024; i++)
		buf_add(&b, "\x0a\x00", 2); /* TxnRequest.compare */
	arena_init(&a, 0);
	CHECK_ERR(grpc_unpack(&a, &etcdserverpb__txn_request__descriptor, true, buf_bytes(&b), &m),
		  ERR_TOO_MANY_REQUESTS);
	CHECK(a.used <= (size_t)LIMIT_GRPC_UNPACKED_BYTES + 4096);
	arena_deinit(&a);
	buf_deinit(&b);
}

TEST(grpc_frame, random_messages_are_handled)
{
	struct rng rng;
	int good = 0;

	rng_seed(&rng, 77001);
	for (int i = 0; i < 20000; i++) {
		size_t len = rng_below(&rng, 60);
		uint8_t *bytes = mem_alloc(len); /* Of its exact size, for ASan. */
		ProtobufCMessage *m;
		struct arena a;
		struct err *e;

		for (size_t k = 0; k < len; k++)
			bytes[k] = rng_chance(&rng, 700) ? (uint8_t)rng_below(&rng, 40)
							 : (uint8_t)rng_u64(&rng);
		arena_init(&a, 0);
		e = grpc_unpack(&a, &etcdserverpb__txn_request__descriptor, true, BYTES(bytes, len),
				&m);
		good += e == NULL;
		err_free(e);
		grpc_descriptor_defines(BYTES(bytes, len), BYTES_STR("a.b"));
		arena_deinit(&a);
		free(bytes);
	}
	CHECK(good > 100);
}

static int definitions(struct bytes set, const char *symbol)
{
	struct bytes file;
	size_t pos = 0;
	int n = 0;

	while (grpc_descriptor_next(set, &pos, &file))
		n += grpc_descriptor_defines(file, BYTES_STR(symbol));
	return n;
}

TEST(grpc_frame, symbols_of_descriptors_are_found)
{
	static const struct {
		const char *symbol;
		int want;
	} cases[] = {
		{ "grpc.health.v1.Health", 1 },
		{ "grpc.health.v1.Health.Check", 1 },
		{ "grpc.health.v1.Health.Nothing", 0 },
		{ "grpc.health.v1.HealthCheckRequest", 1 },
		{ "grpc.health.v1.HealthCheckRequest.service", 1 },
		{ "grpc.health.v1.HealthCheckResponse.ServingStatus", 1 },
		{ "grpc.health.v1.HealthCheckResponse.SERVING", 1 },
		{ "grpc.health.v1.SERVING", 0 },
		{ "grpc.reflection.v1.ServerReflectionRequest.message_request", 1 },
		{ "grpc.reflection.v1alpha.ServerReflection.ServerReflectionInfo", 1 },
		{ "grpc.health.v1", 0 },
		{ "grpc.health.v1.", 0 },
		{ "grpc.health.v1.HealthCheck", 0 },
		{ "Health", 0 },
		{ "", 0 },
		{ ".", 0 },
	};
	struct bytes set = BYTES(grpc_desc, GRPC_DESC_LEN);
	struct bytes file;
	size_t pos = 0;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		if (definitions(set, cases[i].symbol) != cases[i].want)
			test_fail(__FILE__, __LINE__, "\"%s\" is defined %d times", cases[i].symbol,
				  definitions(set, cases[i].symbol));
	}
	CHECK_INT(definitions(BYTES(etcd_rpc_desc, ETCD_RPC_DESC_LEN), "etcdserverpb.KV.Range"), 1);
	CHECK_INT(definitions(BYTES(etcd_rpc_desc, ETCD_RPC_DESC_LEN), "mvccpb.KeyValue"), 1);
	CHECK(grpc_descriptor_next(set, &pos, &file));
	CHECK(bytes_eq_str(grpc_descriptor_name(file), "grpc/health.proto"));
	CHECK(grpc_descriptor_import(file, 0).data == NULL);
	for (size_t cut = 0; cut < GRPC_DESC_LEN;
	     cut += 7) /* A set that ends too early ends the walk. */
		(void)definitions(BYTES(grpc_desc, cut),
				  "grpc.reflection.v1.ErrorResponse.error_code");
}
