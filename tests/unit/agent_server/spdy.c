/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Header blocks of SPDY/3: accepts those of Kubernetes' clients and rejects invalid ones.
 */
#include "agent/server/spdy.h"

#include "agent/server/remote.h"
#include "base/limits.h"
#include "base/rand.h"
#include "tests/lib/test.h"

static void add_number(struct buf *out, uint32_t n)
{
	const uint8_t b[4] = { (uint8_t)(n >> 24), (uint8_t)(n >> 16), (uint8_t)(n >> 8),
			       (uint8_t)n };

	buf_add(out, b, 4);
}

static void add_text(struct buf *out, const char *text)
{
	add_number(out, (uint32_t)strlen(text));
	buf_add_str(out, text);
}

/* Compresses like a client: with the dictionary, and one zlib stream for all blocks. */
static void pack(struct spdy_headers *client, const struct buf *plain, struct buf *out)
{
	client->out.next_in = plain->data;
	client->out.avail_in = (uInt)plain->len;
	do {
		client->out.next_out = buf_reserve(out, 1024);
		client->out.avail_out = 1024;
		CHECK_INT(deflate(&client->out, Z_SYNC_FLUSH), Z_OK);
		out->len += 1024 - client->out.avail_out;
	} while (client->out.avail_out == 0);
}

TEST(spdy, reads_successive_header_blocks)
{
	struct spdy_headers client, server;
	scoped_arena a = { 0 };

	spdy_headers_init(&client);
	spdy_headers_init(&server);
	for (int i = 0; i < 50; i++) {
		struct spdy_header *h;
		scoped_buf plain = { 0 };
		scoped_buf block = { 0 };
		size_t n;

		add_number(&plain, 2);
		add_text(&plain, "Streamtype");
		add_text(&plain, i % 2 == 0 ? "data" : "error");
		add_text(&plain, "Requestid");
		add_text(&plain, "12");
		pack(&client, &plain, &block);
		CHECK_OK(spdy_headers_read(&server, &a, buf_bytes(&block), &h, &n));
		CHECK_INT(n, 2);
		CHECK_STR(h[0].name, "streamtype");
		CHECK_STR(h[0].value, i % 2 == 0 ? "data" : "error");
		CHECK_STR(h[1].value, "12");
	}
	spdy_headers_deinit(&client);
	spdy_headers_deinit(&server);
}

/* The dictionary is part of the protocol. Its checksum precedes the first block (RFC 1950,
 * DICTID) and must be that of the draft. */
TEST(spdy, the_dictionary_is_that_of_the_draft)
{
	struct spdy_headers h;
	scoped_buf block = { 0 };

	spdy_headers_init(&h);
	spdy_headers_write_none(&h, &block);
	CHECK(block.len > 6);
	CHECK_INT(block.data[1] & 0x20, 0x20);
	CHECK(memcmp(block.data + 2, "\xe3\xc6\xa7\xc2", 4) == 0);
	spdy_headers_deinit(&h);
}

static void check_refused(const struct buf *plain)
{
	struct spdy_headers client, server;
	struct spdy_header *h;
	scoped_arena a = { 0 };
	scoped_buf block = { 0 };
	size_t n;

	spdy_headers_init(&client);
	spdy_headers_init(&server);
	pack(&client, plain, &block);
	CHECK_ERR(spdy_headers_read(&server, &a, buf_bytes(&block), &h, &n), ERR_PROTOCOL);
	spdy_headers_deinit(&client);
	spdy_headers_deinit(&server);
}

TEST(spdy, rejects_headers_with_wrong_lengths)
{
	scoped_buf plain = { 0 };

	add_number(&plain, 1);
	check_refused(&plain); /* No pairs. */
	add_number(&plain, 0xffffffff);
	check_refused(&plain);
	buf_reset(&plain);
	add_number(&plain, 0xffffffff);
	check_refused(&plain);
	buf_reset(&plain);
	add_number(&plain, 1);
	add_text(&plain, "a");
	add_number(&plain, 5);
	buf_add_str(&plain, "four");
	check_refused(&plain);
	/* Small when compressed, but large in memory. */
	buf_reset(&plain);
	memset(buf_reserve(&plain, LIMIT_HTTP_HEADER_BYTES * 16), 'a',
	       LIMIT_HTTP_HEADER_BYTES * 16);
	plain.len = LIMIT_HTTP_HEADER_BYTES * 16;
	check_refused(&plain);
}

TEST(spdy, rejects_random_input)
{
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (int round = 0; round < 500; round++) {
		struct spdy_headers server;
		struct spdy_header *h;
		scoped_arena a = { 0 };
		uint8_t junk[64];
		size_t n;

		arena_init(&a, 0);
		spdy_headers_init(&server);
		for (size_t i = 0; i < sizeof(junk); i++)
			junk[i] = (uint8_t)rng_u64(&rng);
		if (round % 2 == 0) { /* A valid beginning. */
			memcpy(junk, "\x78\xbb\xe3\xc6\xa7\xc2", 6);
		}
		CHECK_ERR(spdy_headers_read(&server, &a, BYTES(junk, sizeof(junk)), &h, &n),
			  ERR_PROTOCOL);
		spdy_headers_deinit(&server);
	}
}

TEST(remote_status, parses_terminal_sizes)
{
	static const struct {
		const char *text;
		bool good;
	} cases[] = {
		{ "{\"Width\":80,\"Height\":24}", true },
		{ "{\"Width\":80}", false },
		{ "{\"Width\":-1,\"Height\":24}", false },
		{ "{\"Width\":80,\"Height\":70000}", false },
		{ "[]", false },
		{ "", false },
		{ "{\"Width\":\"80\",\"Height\":24}", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		int rows = 0, columns = 0;

		CHECK_INT(remote_size_parse(BYTES_STR(cases[i].text), &rows, &columns),
			  cases[i].good);
		CHECK(!cases[i].good || (rows == 24 && columns == 80));
	}
}
