/* SPDX-License-Identifier: Apache-2.0 */
/* The output of restic 0.14 and 0.18. */
#include "workers/volume_task/restic_text.h"

#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define UNREAD(error, item)                                                                        \
	"{\"message_type\":\"error\",\"error\":{" error "},\"item\":\"" item "\"}\n"

TEST(restic_text, only_deleted_files_may_be_missing)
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

TEST(restic_text, ids_are_shortened_and_never_become_options)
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
