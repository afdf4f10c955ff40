/* SPDX-License-Identifier: Apache-2.0 */
/* io: see masters_file.h. */
#include "agent/node/session/masters_file.h"

#include "agent/node/session/choice.h"
#include "base/os/file.h"

#define FILE_BYTES_MAX ((size_t)64 * 1024)

struct err *masters_file_write(const char *path, const struct choice *c)
{
	scoped_buf text = { 0 };

	for (size_t i = 0; i < c->count; i++)
		buf_printf(&text, "%s\n", c->masters[i].address.text);
	return file_replace_durably(path, buf_bytes(&text), 0644);
}

static bool has_address(const struct address *masters, size_t count, const struct address *a)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(masters[i].text, a->text) == 0)
			return true;
	}
	return false;
}

size_t masters_file_merge(struct address *masters, size_t count, size_t max,
			  const struct address *more, size_t more_count)
{
	for (size_t i = 0; i < more_count && count < max; i++) {
		if (!has_address(masters, count, &more[i]))
			masters[count++] = more[i];
	}
	return count;
}

size_t masters_file_read(const char *path, struct address *masters, size_t count, size_t max)
{
	scoped_buf text = { 0 };
	char *line, *rest = NULL;

	err_free(file_read(path, FILE_BYTES_MAX, &text));
	buf_add_byte(&text, 0);
	for (line = strtok_r((char *)text.data, "\n", &rest); line != NULL && count < max;
	     line = strtok_r(NULL, "\n", &rest)) {
		struct address a;
		struct err *e = address_parse(line, &a);

		if (e == NULL)
			count = masters_file_merge(masters, count, max, &a, 1);
		err_free(e);
	}
	return count;
}
