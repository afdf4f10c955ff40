/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of encoded lists: after any sequence of changes, a list contains the right objects. */
#include <stdio.h>

#include "api/server/verbs/list_pieces.h"

#include "api/server/gzip.h"
#include "base/limits.h"
#include "base/rand.h"
#include "tests/lib/test.h"

struct fixture {
	struct world *world;
	struct loop *loop;
	struct list_pieces *cache;
	struct store_kv *kvs[600];
	size_t count;
	int64_t revision;
	size_t encoded; /* Objects that were not found in the cache. */
};

static struct store_kv *make_kv(struct fixture *f, int64_t create_revision, size_t bytes)
{
	char *text = mem_alloc(bytes + 24);
	int len = snprintf(text, 24, "\"%lld\"", (long long)++f->revision);
	struct store_kv *kv;

	memset(text + len, 'x', bytes);
	kv = store_kv_new(BYTES_STR("key"), BYTES(text, (size_t)len + bytes));
	kv->create_revision = create_revision == 0 ? f->revision : create_revision;
	free(text);
	return kv;
}

static void fixture_open(struct fixture *f, size_t count, size_t bytes)
{
	*f = (struct fixture){ .world = world_new(test_seed()), .count = count };
	f->loop = world_loop_new(f->world, "api");
	f->cache = list_pieces_new(f->loop);
	for (size_t i = 0; i < count; i++)
		f->kvs[i] = make_kv(f, 0, bytes);
}

static void fixture_close(struct fixture *f)
{
	list_pieces_free(f->cache);
	for (size_t i = 0; i < f->count; i++)
		store_kv_unref(f->kvs[i]);
	world_free(f->world);
}

static void write_objects(struct store_kv **kvs, size_t count, struct buf *out)
{
	for (size_t i = 0; i < count; i++) {
		struct bytes value = store_kv_value(kvs[i]);

		if (i > 0)
			buf_add_byte(out, ',');
		buf_add(out, value.data, value.len);
	}
}

/* Like LIST: uses cached pieces, and encodes and adds missing ones. */
static void write_list(struct fixture *f, uint64_t form, struct buf *plain, struct buf *packed)
{
	struct gzip_join join;

	gzip_join_begin(&join, packed);
	for (size_t at = 0, n; at < f->count; at += n) {
		struct list_piece *p = list_pieces_find(f->cache, form, f->kvs + at, f->count - at);
		scoped_buf json = { 0 };

		if (p == NULL) {
			for (n = 1; at + n < f->count; n++) {
				buf_reset(&json);
				write_objects(f->kvs + at, n, &json);
				if (list_piece_ends(f->kvs[at + n - 1], json.len))
					break;
			}
			buf_reset(&json);
			write_objects(f->kvs + at, n, &json);
			p = list_pieces_add(f->cache, form, f->kvs + at, n, buf_bytes(&json));
			f->encoded += n;
		}
		n = p->count;
		if (at > 0) {
			buf_add_byte(plain, ',');
			gzip_join_text(&join, BYTES_STR(","), packed);
		}
		buf_add(plain, p->plain->data, p->plain->len);
		list_piece_pack(f->cache, p);
		buf_add(packed, p->packed->data, p->packed->len);
		gzip_join_segment(&join, p->crc, p->plain->len);
	}
	gzip_join_end(&join, packed);
}

static void check_list(struct fixture *f, uint64_t form)
{
	scoped_buf want = { 0 }, plain = { 0 }, packed = { 0 }, expanded = { 0 };

	write_objects(f->kvs, f->count, &want);
	write_list(f, form, &plain, &packed);
	CHECK(bytes_eq(buf_bytes(&plain), buf_bytes(&want)));
	gzip_expand(buf_bytes(&packed), want.len, &expanded);
	CHECK(bytes_eq(buf_bytes(&expanded), buf_bytes(&want)));
}

TEST(list_pieces, lists_are_correct_after_any_change)
{
	struct fixture f;
	struct rng rng;

	fixture_open(&f, 400, 100);
	rng_seed(&rng, test_seed());
	for (int round = 0; round < 60; round++) {
		size_t at = rng_below(&rng, f.count);
		struct store_kv *old = f.kvs[at];

		if (rng_below(&rng, 3) > 0) { /* Updated. */
			f.kvs[at] = make_kv(&f, old->create_revision, 100);
		} else { /* Deleted. */
			f.count--;
			memmove(f.kvs + at, f.kvs + at + 1,
				(f.count - at) * sizeof(struct store_kv *));
		}
		store_kv_unref(old);
		check_list(&f, rng_range(&rng, 1, 2));
	}
	fixture_close(&f);
}

TEST(list_pieces, a_change_invalidates_one_piece)
{
	struct fixture f;
	struct store_kv *old;

	fixture_open(&f, 600, 100);
	check_list(&f, 1);
	CHECK_INT(f.encoded, 600);
	check_list(&f, 1);
	CHECK_INT(f.encoded, 600);
	old = f.kvs[300];
	f.kvs[300] = make_kv(&f, old->create_revision, 100);
	store_kv_unref(old);
	check_list(&f, 1);
	CHECK(f.encoded > 600 && f.encoded < 900);
	fixture_close(&f);
}

TEST(list_pieces, unused_pieces_are_freed_and_the_size_is_limited)
{
	struct fixture f;

	fixture_open(&f, 100, (size_t)LIMIT_LIST_PIECES_BYTES / 50);
	check_list(&f, 1); /* Twice the limit. */
	for (size_t i = 0, kept = 0; i < f.count; i++) {
		kept += f.kvs[i]->refs == 2;
		CHECK(kept <= 50);
	}
	world_run_until(f.world, 30000);
	for (size_t i = 0; i < f.count; i++)
		CHECK_INT(f.kvs[i]->refs, 1);
	fixture_close(&f);
}

TEST(list_pieces, a_collection_is_cached_when_it_is_listed_again)
{
	struct fixture f;

	fixture_open(&f, 0, 0);
	world_run_until(f.world, 100000);
	CHECK(!list_pieces_note(f.cache, "/registry/pods/", 1, true));
	CHECK(!list_pieces_note(f.cache, "/registry/secrets/", 1, true));
	CHECK(!list_pieces_note(f.cache, "/registry/pods/", 1, false));
	CHECK(!list_pieces_note(f.cache, "/registry/pods/", 2, true));
	CHECK(list_pieces_note(f.cache, "/registry/pods/", 1, true));
	CHECK(list_pieces_note(f.cache, "/registry/pods/", 1, false));
	world_run_until(f.world, 200000);
	CHECK(!list_pieces_note(f.cache, "/registry/pods/", 1, true));
	fixture_close(&f);
}

TEST(list_pieces, a_piece_is_found_in_its_form_and_time)
{
	struct list_piece *p;
	struct fixture f;

	fixture_open(&f, 1, 100);
	p = list_pieces_add(f.cache, 1, f.kvs, 1, BYTES_STR("row"));
	CHECK(list_pieces_find(f.cache, 2, f.kvs, 1) == NULL);
	list_pieces_add(f.cache, 2, f.kvs, 1, BYTES_STR("item"));
	p->from_s = loop_wall_ms(f.loop) / 1000 + 1; /* As if the clock was set back. */
	p->expires_s = p->from_s + 1;
	for (uint64_t second = 0; second < 3; second++) {
		world_run_until(f.world, second * 1000);
		CHECK(list_pieces_find(f.cache, 1, f.kvs, 1) == (second == 1 ? p : NULL));
	}
	fixture_close(&f);
}

TEST(list_pieces, short_rows_of_large_objects_count_as_those)
{
	struct fixture f;

	fixture_open(&f, 3, (size_t)LIMIT_LIST_PIECES_BYTES / 3);
	for (size_t i = 0; i < f.count; i++)
		list_pieces_add(f.cache, 1, f.kvs + i, 1, BYTES_STR("row"));
	CHECK_INT(f.kvs[0]->refs, 1);
	CHECK_INT(f.kvs[1]->refs, 2);
	fixture_close(&f);
}

/* Appends up to 128 KiB, from incompressible to one repeated byte. */
static struct bytes add_random_part(struct rng *r, struct buf *out)
{
	const size_t len = rng_below(r, UINT64_C(1) << rng_range(r, 0, 17));
	const uint64_t mask = (UINT64_C(1) << 2 * rng_range(r, 0, 4)) - 1;
	uint8_t *part = buf_reserve(out, len + 1);

	for (size_t i = 0; i < len; i++)
		part[i] = (uint8_t)(rng_u64(r) & mask);
	out->len += len;
	return BYTES(part, len);
}

static void check_unpacks_to(const struct buf *packed, const struct buf *want)
{
	scoped_buf got = { 0 };

	CHECK(gzip_unpack(buf_bytes(packed), want->len + 1, &got));
	CHECK(bytes_eq(buf_bytes(&got), buf_bytes(want)));
}

TEST(gzip, zlib_reads_streams_and_joined_segments)
{
	struct rng r;

	rng_seed(&r, test_seed());
	for (int n = 0; n < 60; n++) {
		struct gzip *g = n % 10 == 0 ? gzip_new_zlib() : gzip_new();
		scoped_buf plain = { 0 }, stream = { 0 }, joined = { 0 };
		struct gzip_join join;

		gzip_join_begin(&join, &joined);
		for (size_t left = rng_range(&r, 1, 8); left > 0; left--) {
			const struct bytes part = add_random_part(&r, &plain);
			/* Callers overwrite a part after the call. */
			scoped_free uint8_t *copy =
				memcpy(mem_alloc(part.len), part.data, part.len);

			gzip_add(g, BYTES(copy, part.len), left == 1, &stream);
			explicit_bzero(copy, part.len);
			gzip_join_segment(&join, gzip_segment(part, &joined), part.len);
		}
		gzip_join_end(&join, &joined);
		gzip_free(g);
		check_unpacks_to(&stream, &plain);
		check_unpacks_to(&joined, &plain);
	}
}
