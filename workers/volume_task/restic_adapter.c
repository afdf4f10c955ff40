/* SPDX-License-Identifier: Apache-2.0 */
/* step: see restic_adapter.h. [fields: unchecked] */
#include "workers/volume_task/restic_adapter.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/encoding.h"

#define VERSION_PART_MAX 999

enum {
	STATUS_FATAL = 1,
	STATUS_INCOMPLETE = 3,
	STATUS_NO_REPOSITORY = 10,
	STATUS_LOCKED = 11,
	STATUS_NO_KEY = 12,
};

bool restic_is_id(struct bytes text)
{
	for (size_t i = 0; i < text.len; i++)
		if (hex_digit_value(text.data[i]) < 0)
			return false;
	return text.len == RESTIC_ID_LEN;
}

static struct err *read_id(struct arena *a, const struct value *given, const char **ret)
{
	*ret = arena_printf(a, "%.*s", RESTIC_ID_LEN, value_cstr(a, given));
	return restic_is_id(BYTES_STR(*ret))
		       ? NULL
		       : err_new(ERR_PROTOCOL, "restic has printed no ID of a snapshot");
}

/* Takes lines from the text up to a message of this type. */
static bool next_message(struct arena *a, struct bytes *text, const char *type, struct value *ret)
{
	while (text->len > 0) {
		const uint8_t *end = memchr(text->data, '\n', text->len);
		size_t len = end != NULL ? (size_t)(end - text->data) + 1 : text->len;

		*ret = volume_document_parse(a, BYTES(text->data, len));
		*text = BYTES(text->data + len, text->len - len);
		if (value_is(value_get(ret, "message_type"), type))
			return true;
	}
	return false;
}

struct err *restic_parse_snapshots(struct arena *a, struct bytes text, struct value *ret)
{
	struct value snapshots;
	const char *id;

	TRY(err_wrap(json_parse(a, text, &snapshots), "cannot read restic's list of snapshots"));
	if (snapshots.type != VALUE_LIST && snapshots.type != VALUE_NULL)
		return err_new(ERR_PROTOCOL, "restic has printed no list of snapshots");
	*ret = value_object();
	VALUE_FOR(snapshot, &snapshots) {
		TRY(read_id(a, value_get(snapshot, "id"), &id));
		value_set(a, ret, id, value_copy(a, value_get(snapshot, "tags")));
	}
	return NULL;
}

struct err *restic_parse_summary(struct arena *a, struct bytes text, struct restic_summary *ret)
{
	struct value summary;

	if (!next_message(a, &text, "summary", &summary))
		return err_new(ERR_PROTOCOL, "restic has printed no summary");
	ret->bytes = value_integer(value_get(&summary, "total_bytes_processed"));
	return read_id(a, value_get(&summary, "snapshot_id"), &ret->id);
}

/* The error is a text in 0.18. In 0.14 it is a Go struct, with the errno or without any member. */
bool restic_missed_only_deleted(struct arena *a, struct bytes text, struct value *ret_unexplained)
{
	scoped_arena line = { 0 };
	bool any = false;
	struct value m;

	*ret_unexplained = value_list();
	for (; next_message(&line, &text, "error", &m); arena_reset(&line)) {
		const char *cause =
			strrchr(value_cstr(&line, value_path(&m, "error.message")), ':');
		const char *path = value_get_cstr(&line, &m, "item");

		/* JSON has U+FFFD for the bytes of a name that are not UTF-8. */
		if (value_empty(value_get(&m, "error")) && path[0] != '\0' &&
		    strstr(path, "\xef\xbf\xbd") == NULL)
			value_append(a, ret_unexplained, value_str(arena_strdup(a, path)));
		else if (value_integer(value_path(&m, "error.Err")) != ENOENT &&
			 strcmp(cause ?: "", ": no such file or directory") != 0)
			return false;
		any = true;
	}
	return any;
}

int restic_parse_version(struct bytes text)
{
	scoped_free char *line = mem_text(text);
	unsigned long major, minor;
	char *end;

	if (!bytes_has_prefix(text, BYTES_STR("restic ")))
		return 0;
	major = strtoul(line + strlen("restic "), &end, 10);
	if (*end != '.')
		return 0;
	minor = strtoul(end + 1, NULL, 10);
	return max(major, minor) <= VERSION_PART_MAX ? (int)RESTIC_VERSION(major, minor) : 0;
}

/* The statuses from 10 came with 0.17. Earlier versions have only the message. */
enum restic_end restic_classify(int status, struct bytes errors)
{
	static const struct {
		int status;
		enum restic_end end;
		const char *text;
	} rows[] = {
		{ 0, RESTIC_DONE, "" },
		{ STATUS_INCOMPLETE, RESTIC_INCOMPLETE, "" },
		{ STATUS_NO_REPOSITORY, RESTIC_DAMAGED, "" },
		{ STATUS_LOCKED, RESTIC_LOCKED, "" },
		{ STATUS_NO_KEY, RESTIC_DAMAGED, "" },
		{ STATUS_FATAL, RESTIC_LOCKED, "repository is already locked" },
		{ STATUS_FATAL, RESTIC_DAMAGED, "repository contains errors" },
		{ STATUS_FATAL, RESTIC_DAMAGED, "LoadIndex returned errors" },
		{ STATUS_FATAL, RESTIC_DAMAGED, "wrong password or no key found" },
		{ STATUS_FATAL, RESTIC_DAMAGED, "ciphertext verification failed" },
	};
	scoped_free char *text = mem_text(errors);

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (status == rows[i].status && strstr(text, rows[i].text) != NULL)
			return rows[i].end;
	return RESTIC_FAILED;
}

/*
 * restic trims these lines, expands variables in them, and has no way to write a newline. So one '*'
 * stands for each run of bytes that are not in portable paths.
 */
void restic_add_pattern(struct buf *patterns, const char *path)
{
	char last = '\0';

	for (; *path != '\0'; path++) {
		const bool is_plain =
			strchr("/._-", *path) != NULL || (isascii(*path) && isalnum(*path));

		if (is_plain || last != '*') {
			last = (char)(is_plain ? *path : '*');
			buf_add_byte(patterns, (uint8_t)last);
		}
	}
	buf_add_byte(patterns, '\n');
}
