/* SPDX-License-Identifier: Apache-2.0 */
/* step: see restic_text.h. [fields: unchecked] */
#include "workers/volume_task/restic_text.h"

#include <errno.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/encoding.h"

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
	*ret = value_list();
	VALUE_FOR(snapshot, &snapshots) {
		TRY(read_id(a, value_get(snapshot, "id"), &id));
		value_append(a, ret, value_str(id));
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
