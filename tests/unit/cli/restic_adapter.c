/* SPDX-License-Identifier: Apache-2.0 */
/* The output of restic 0.14 and 0.18. */
#include "workers/volume_task/restic_adapter.h"

#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define UNREAD(error, item)                                                                        \
	"{\"message_type\":\"error\",\"error\":{" error "},\"item\":\"" item "\"}\n"

TEST(restic_adapter, only_deleted_files_may_be_missing)
{
	static const char *const rows[][2] = {
		{ UNREAD("\"Err\":2", "a") "Warning: a file could not be read", "[]" },
		{ UNREAD("\"message\":\"lstat a: no such file or directory\"", "a"), "[]" },
		{ UNREAD("", "a") UNREAD("", "b"), "[\"a\",\"b\"]" },
		{ UNREAD("", "\\ufffd"), "no" },
		{ UNREAD("\"Err\":2", "a") UNREAD("\"Err\":5", "b"), "no" },
		{ UNREAD("\"message\":\"read a: no such file or directory: input/output error\"",
			 "a"),
		  "no" },
		{ "Warning", "no" },
	};
	scoped_arena a = { 0 };
	struct value paths;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		bool ok = restic_missed_only_deleted(&a, BYTES_STR(rows[i][0]), &paths);

		CHECK_STR(ok ? arena_json_text(&a, &paths) : "no", rows[i][1]);
	}
}

TEST(restic_adapter, ids_are_shortened_and_never_become_options)
{
	struct restic_summary s;
	scoped_arena a = { 0 };
	struct value ids;

	CHECK_OK(restic_parse_summary(
		&a, BYTES_STR("{}\n{\"message_type\":\"summary\",\"snapshot_id\":\"0123456789\"}"),
		&s));
	CHECK_STR(s.id, "01234567");
	CHECK_ERR(restic_parse_summary(&a, BYTES_STR(""), &s), ERR_PROTOCOL);
	CHECK_ERR(restic_parse_snapshots(&a, BYTES_STR("[{\"id\":\"--unsafe\"}]"), &ids),
		  ERR_PROTOCOL);
}

TEST(restic_adapter, old_versions_have_messages_instead_of_statuses)
{
	static const struct {
		const char *errors;
		int status;
		enum restic_end end;
	} rows[] = {
		{ "", 0, RESTIC_DONE },
		{ "open repository is already locked: permission denied", 3, RESTIC_INCOMPLETE },
		{ "", 10, RESTIC_DAMAGED },
		{ "", 11, RESTIC_LOCKED },
		{ "", 12, RESTIC_DAMAGED },
		{ "x: repository is already locked exclusively", 1, RESTIC_LOCKED },
		{ "x\nFatal: repository contains errors", 1, RESTIC_DAMAGED },
		{ "Fatal: wrong password or no key found", 1, RESTIC_DAMAGED },
		{ "Fatal: Access Denied", 1, RESTIC_FAILED },
		{ "ciphertext verification failed", 137, RESTIC_FAILED },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(restic_classify(rows[i].status, BYTES_STR(rows[i].errors)), rows[i].end);
	CHECK_INT(restic_parse_version(BYTES_STR("restic 0.14.0 compiled")), RESTIC_VERSION(0, 14));
	CHECK(restic_parse_version(BYTES_STR("restic 1.0.0")) > RESTIC_VERSION(0, 18));
	CHECK_INT(restic_parse_version(BYTES_STR("restic -1.2")), 0);
}

TEST(restic_adapter, a_name_never_becomes_the_syntax_of_a_pattern)
{
	static const char *const rows[][2] = {
		{ "volume/pg_wal/1-2.3", "volume/pg_wal/1-2.3\n" },
		{ "volume/$HOME\n![a] ", "volume/*HOME*a*\n" },
		{ "volume/**/\xff\\", "volume/*/*\n" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf line = { 0 };

		restic_add_pattern(&line, rows[i][0]);
		CHECK(bytes_eq_str(buf_bytes(&line), rows[i][1]));
	}
}
