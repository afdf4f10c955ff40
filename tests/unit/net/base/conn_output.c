/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of the output queue against a model: one plain buffer. */
#include "base/rand.h"
#include "net/conn/conn_impl.h"
#include "tests/lib/test.h"

#define STEPS     4000
#define PIECE_MAX 20000

struct model {
	struct output output;
	struct buf want;
	struct rng rng;
	uint8_t next;
};

static void fill(struct model *m, uint8_t *p, size_t len)
{
	for (size_t i = 0; i < len; i++)
		p[i] = m->next++;
}

static void add(struct model *m)
{
	size_t len = 1 + rng_below(&m->rng, PIECE_MAX);
	struct blob *blob = blob_new_uninit(len);

	fill(m, blob->data, len);
	if (rng_chance(&m->rng, 500)) {
		output_add(&m->output, blob_bytes(blob));
		buf_add(&m->want, blob->data, len);
	} else {
		size_t offset = rng_below(&m->rng, len);
		size_t part = 1 + rng_below(&m->rng, len - offset);

		output_add_blob(&m->output, blob, offset, part);
		buf_add(&m->want, blob->data + offset, part);
	}
	blob_unref(blob); /* The queue has its own reference, or a copy. */
}

static void check(struct model *m)
{
	struct bytes pieces[5];
	size_t n = output_front(&m->output, pieces, ARRAY_SIZE(pieces));
	size_t at = 0;

	CHECK_INT(m->output.len, m->want.len);
	for (size_t i = 0; i < n; i++) {
		CHECK(pieces[i].len > 0);
		CHECK(at + pieces[i].len <= m->want.len);
		CHECK(memcmp(pieces[i].data, m->want.data + at, pieces[i].len) == 0);
		at += pieces[i].len;
	}
	if (n < ARRAY_SIZE(pieces))
		CHECK_INT(at, m->want.len);
}

static void consume(struct model *m)
{
	size_t len = rng_below(&m->rng, min(m->want.len, 3 * PIECE_MAX) + 1);

	output_consume(&m->output, len);
	buf_consume(&m->want, len);
}

TEST(conn_output, output_equals_the_input)
{
	struct model m = { 0 };
	size_t cap_max = 0;

	rng_seed(&m.rng, test_seed());
	for (int i = 0; i < STEPS; i++) {
		/* Mostly not empty, and bounded. */
		if (m.want.len < 10 * PIECE_MAX && rng_chance(&m.rng, 600))
			add(&m);
		else
			consume(&m);
		check(&m);
		cap_max = max(cap_max, m.output.bytes.cap);
	}
	/* Taken bytes are given back though the queue hardly ever ran empty. */
	CHECK(cap_max < 64 * PIECE_MAX);
	output_consume(&m.output, m.output.len);
	CHECK_INT(output_front(&m.output, &(struct bytes){ 0 }, 1), 0);
	output_deinit(&m.output);
	buf_deinit(&m.want);
}

TEST(conn_output, small_writes_of_a_turn_are_joined)
{
	struct output output = { 0 };
	struct blob *blob = blob_new("cd", 2);
	struct bytes pieces[2];

	output_add(&output, BYTES_STR("ab"));
	output_add_blob(&output, blob, 0, 2);
	output_add(&output, BYTES_STR("ef"));
	CHECK_INT(output_front(&output, pieces, 2), 1);
	CHECK(bytes_eq_str(pieces[0], "abcdef"));
	blob_unref(blob);
	output_deinit(&output);
}
