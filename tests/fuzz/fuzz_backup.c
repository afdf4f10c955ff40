/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: what a restore reads. The first byte selects: names of files, a recovery key, a
 * response of S3 or restic, a file, the records inside one, or a chunk of the timeline. A name, a key and a
 * chunk can be written and read again, a chosen series has its moment, and no input is authentic.
 */
#include <zlib.h>

#include "master/backup/catalog.h"
#include "master/backup/key.h"
#include "master/backup/records.h"
#include "master/backup/s3_text.h"
#include "store/database/timeline_chunk.h"
#include "tests/fuzz/fuzz.h"
#include "workers/diagnosis/allowed.h"
#include "workers/volume_task/restic_adapter.h"

#define SECRET BYTES_STR("a secret of the fuzz driver")

static void read_names(char *lines)
{
	const struct backup_series *chosen;
	struct catalog c = { 0 };

	while (lines != NULL)
		err_free(catalog_add(&c, strsep(&lines, "\n"), 1));
	catalog_group(&c);
	for (size_t i = 0; i < c.file_count; i++) {
		int64_t ms = c.files[i].until_ms;
		scoped_err struct err *e = catalog_choose(&c, "", ms, ms, &chosen);
		struct backup_file again;

		ASSERT(backup_file_parse(backup_file_name(&c.files[i]).text, &again));
		ASSERT(e != NULL ||
		       (chosen->files->start_ms <= ms && ms <= chosen->last->until_ms));
	}
	if (c.count > 0) {
		catalog_expire(&c, &(struct backup_retention){ 1, 1000, 3, c.files });
		ASSERT(!c.series[0].expired);
	}
	catalog_deinit(&c);
}

static void read_key(struct arena *a, struct bytes text)
{
	struct recovery_key key, again;
	scoped_err struct err *e = recovery_key_parse(text, &key);
	const char *written = recovery_key_format(a, &key);

	ASSERT(recovery_key_parse(BYTES_STR(written), &again) == NULL);
	ASSERT(e != NULL || bytes_eq(recovery_key_bytes(&key), recovery_key_bytes(&again)));
}

static struct err *ignore_record(void *data, const Tripod__Backup__Record *record)
{
	return NULL;
}

static bool read_file(struct bytes file)
{
	scoped_err struct err *e =
		records_read(SECRET, file, (struct record_sink){ ignore_record });

	return e == NULL;
}

static void read_records(struct arena *a, struct bytes records)
{
	uLongf len = compressBound(records.len);
	uint8_t *packed = arena_alloc(a, len);
	scoped_buf file = { 0 };
	struct cipher *c = cipher_new(CIPHER_ENCRYPT, SECRET, byte_sink_of_buf(&file));

	ASSERT(compress(packed, &len, records.data, records.len) == Z_OK);
	ASSERT(cipher_write(c, BYTES(packed, len)) == NULL && cipher_finish(c) == NULL);
	cipher_free(c);
	(void)read_file(buf_bytes(&file));
}

/* Of the timeline, which a snapshot contains. */
static void read_chunk(struct bytes in)
{
	const int64_t before = INT64_C(1) << 62; /* A chunk can begin with a hole. */
	struct timeline_chunk c = { 0 };
	scoped_err struct err *e = timeline_chunk_decode(&c, in, before + (int64_t)in.len);
	scoped_buf again = { 0 };

	for (size_t i = 0; e == NULL && i < c.count; i++) {
		timeline_entry_encode(&c.entries[i], &again);
		ASSERT(c.entries[i].change.id == before + (int64_t)again.len);
	}
	ASSERT(e != NULL || bytes_eq(buf_bytes(&again), in));
	timeline_chunk_deinit(&c);
}

static void read_restic(struct arena *a, struct bytes in)
{
	struct restic_summary summary;
	scoped_err struct err *e = restic_parse_summary(a, in, &summary);
	struct value list = value_list();

	ASSERT(e != NULL || restic_is_id(BYTES_STR(summary.id)));
	err_free(restic_parse_snapshots(a, in, &list));
	for (size_t i = 0; i < value_member_count(&list); i++)
		ASSERT(restic_is_id(member_key(value_member_at(&list, i))));
	ASSERT(restic_parse_version(in) >= 0);
	ASSERT(restic_classify(1, in) != RESTIC_DONE);
	restic_missed_only_deleted(a, in, &list);
	VALUE_FOR(path, &list)
		ASSERT(!value_empty(path));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };
	struct bytes in, object;

	if (size == 0)
		return 0;
	in = BYTES(data + 1, size - 1);
	switch (data[0]) {
	case 'n':
		read_names(arena_text(&a, in));
		break;
	case 'k':
		read_key(&a, in);
		break;
	case 'x':
		err_free(s3_credentials_parse(&a, in, ARENA_NEW(&a, Tripod__Backup__Bucket)));
		while (s3_xml_next(&in, "Contents", &object))
			ASSERT(strlen(s3_xml_text(&a, object, "Key")) <= object.len);
		break;
	case 'R':
		read_restic(&a, in);
		break;
	case 'L':
		ASSERT(strlen(allowed_log(&a, in)) <= in.len + 1);
		ASSERT(allowed_metrics(&a, in).len <= in.len);
		break;
	case 't':
		read_chunk(in);
		break;
	case 'f':
		ASSERT(!read_file(in));
		break;
	default:
		read_records(&a, in);
	}
	return 0;
}
