/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: what `tripod cluster import` reads. The first byte selects a snapshot of etcd, a
 * database of k3s, a list of the API, or a key with its value behind a line break. Values lie inside
 * the snapshot; a list is split in the same way however it arrives; a master can decode every object
 * that is accepted.
 */
#include <sys/mman.h>
#include <unistd.h>

#include "cli/migrate/list_split.h"
#include "cli/migrate/migrant.h"
#include "cli/migrate/snapshot.h"
#include "store/database/database_kine.h"
#include "tests/fuzz/fuzz_parts.h"

static void read_snapshot(struct bytes input)
{
	struct spool s = { .fd = memfd_create("snapshot", 0) };
	const struct spool_entry **entries;

	ASSERT(fd_write_at(s.fd, 0, input) == NULL);
	err_free(snapshot_read(&s, SNAPSHOT_HASH_OPTIONAL));
	entries = spool_sorted(&s);
	for (size_t i = 0; i < s.entries.count; i++)
		ASSERT(entries[i]->at + entries[i]->len <= input.len);
	free(entries);
	spool_deinit(&s);
}

static struct err *collect_item(void *data, struct bytes json)
{
	buf_add(data, json.data, json.len);
	buf_add_byte(data, '\n');
	return NULL;
}

static void split_list(struct bytes input, size_t step, struct buf *out)
{
	struct list_split s = { .on_item = collect_item, .data = out };
	scoped_err struct err *e = NULL;

	for (size_t at = 0; e == NULL && at < input.len; at += step)
		e = list_split_feed(&s, BYTES(input.data + at, step));
	buf_add(out, s.rest.data, s.rest.len);
	list_split_deinit(&s);
}

static void read_object(struct bytes input)
{
	const uint8_t *end = memchr(input.data, '\n', input.len);
	size_t key_len = end == NULL ? 0 : (size_t)(end - input.data);
	scoped_err struct err *e = NULL;
	struct findings f = { 0 };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct migrant m;

	if (end == NULL || !migrant_init(&m, &a, arena_text(&a, BYTES(input.data, key_len))))
		return;
	e = migrant_decode(&m, BYTES(end + 1, input.len - key_len - 1));
	if (e != NULL || migrant_omitted_content(&m) != FINDING_NONE)
		return;
	migrant_adapt(&m, &f);
	findings_deinit(&f);
	migrant_encode(&m, &out);
	ASSERT(m.kind == NULL ||
	       codec_storage_read(&a, buf_bytes(&out), &m.type, &m.value) == NULL);
}

static struct err *read_row(void *data, const struct database_row *row)
{
	scoped_buf object = { 0 };

	fuzz_show(row->key);
	buf_add(&object, row->key.data, row->key.len);
	buf_add_byte(&object, '\n');
	buf_add(&object, row->value.data, row->value.len);
	read_object(buf_bytes(&object));
	return NULL;
}

/* SQLite may create further files beside the database. */
static void read_kine(struct bytes input)
{
	static const char *const suffixes[] = { "", "-wal", "-shm" };
	char path[] = "/dev/shm/tripod-fuzz-XXXXXX";
	scoped_fd fd = mkstemp(path);
	scoped_arena a = { 0 };

	ASSERT(fd_write_at(fd, 0, input) == NULL);
	fuzz_succeeds(database_kine_each(path, read_row, NULL));
	for (size_t i = 0; i < ARRAY_SIZE(suffixes); i++)
		unlink(arena_printf(&a, "%s%s", path, suffixes[i]));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_buf whole = { 0 }, bytewise = { 0 };
	struct bytes input;

	if (size < 2)
		return 0;
	input = BYTES(data + 1, size - 1);
	if (data[0] == 's') {
		read_snapshot(input);
	} else if (data[0] == 'k') {
		read_kine(input);
	} else if (data[0] == 'l') {
		split_list(input, input.len, &whole);
		split_list(input, 1, &bytewise);
		ASSERT(bytes_eq(buf_bytes(&whole), buf_bytes(&bytewise)));
	} else {
		read_object(input);
	}
	return 0;
}
