/* SPDX-License-Identifier: Apache-2.0 */
/* io: lays out tables, see listing.h. */
#include "cli/output/listing.h"

#include <stdio.h>

#include "base/array.h"
#include "daemon/client/terminal.h"

#define WRAPPED_MIN 24 /* Text is not wrapped to a narrower column. */

struct listing_line {
	const char **cells;
	size_t count; /* 1: a note. */
};

/* In characters of UTF-8. */
static size_t measure_text(const char *text, size_t len)
{
	size_t width = 0;

	for (size_t i = 0; i < len; i++)
		width += (text[i] & 0xc0) != 0x80;
	return width;
}

void listing_add(struct listing *l, const char *const *cells, size_t count)
{
	struct listing_line line = { arena_alloc(l->a, count * sizeof(*cells)), count };

	ASSERT(count <= LISTING_COLUMNS_MAX);
	for (size_t i = 0; i < count; i++) {
		line.cells[i] = terminal_printable(l->a, cells[i]);
		if (count > 1)
			l->widths[i] = max(l->widths[i],
					   measure_text(line.cells[i], strlen(line.cells[i])));
	}
	ARENA_GROW_BY_COUNT(l->a, l->lines, l->count);
	l->lines[l->count++] = line;
}

void listing_note(struct listing *l, const char *text)
{
	listing_add(l, &text, 1);
}

const char *listing_number(struct listing *l, int64_t n)
{
	return arena_printf(l->a, "%lld", (long long)n);
}

static bool has_style(const struct listing *l, size_t column, char style)
{
	return l->styles != NULL && column < strlen(l->styles) && l->styles[column] == style;
}

/* Minor columns are left out from the left. Returns the first column that may stay. */
static size_t fit_columns(const struct listing *l, size_t columns)
{
	size_t total = 0, first = 0;

	for (size_t i = 0; i < LISTING_COLUMNS_MAX; i++)
		total += l->widths[i] > 0 ? l->widths[i] + l->gap : 0;
	for (; columns > 0 && total > columns + l->gap && first < LISTING_COLUMNS_MAX; first++)
		total -= has_style(l, first, '?') ? l->widths[first] + l->gap : 0;
	return first;
}

/* The last column needs only the room in which it can wrap. */
static void fit_from_right(struct listing *l, size_t columns)
{
	const size_t last = l->lines[0].count - 1;
	size_t total = min(l->widths[last], (size_t)WRAPPED_MIN);

	for (size_t i = 0; i < last; i++) {
		total += l->widths[i] + l->gap;
		l->left_out += i >= l->key_columns && total > columns;
	}
	l->key_columns = 0;
}

static void write_wrapped(const char *text, size_t start, size_t columns, struct buf *out)
{
	const size_t indent = start + strspn(text, " ");

	for (size_t at = start; *text != '\0';) {
		size_t blanks = strspn(text, " "), len = strcspn(text + blanks, " ");
		size_t width = measure_text(text + blanks, len);
		bool breaks = columns >= indent + WRAPPED_MIN && at > indent &&
			      at + blanks + width > columns;

		buf_printf(out, "%s%*s%.*s", breaks ? "\n" : "", (int)(breaks ? indent : blanks),
			   "", (int)len, text + blanks);
		at = (breaks ? indent : at + blanks) + width;
		text += blanks + len;
	}
}

static void write_line(const struct listing *l, const struct listing_line *line, size_t first_minor,
		       size_t columns, struct buf *out)
{
	size_t at = 0;

	for (size_t i = 0; i < line->count; i++) {
		const char *cell = line->cells[i];
		size_t room =
			line->count == 1 ? 0 : l->widths[i] - measure_text(cell, strlen(cell));
		size_t before = has_style(l, i, '>') ? room : 0;

		if (line->count > 1 && i < first_minor && has_style(l, i, '?'))
			continue;
		if (i + 1 < line->count && i + 1 + l->left_out >= line->count)
			continue;
		buf_printf(out, "%*s", (int)before, "");
		if (i + 1 == line->count)
			write_wrapped(cell, at + before, columns, out);
		else
			buf_printf(out, "%s%*s", cell, (int)(room - before + l->gap), "");
		at += l->widths[i] + l->gap;
	}
	while (out->len > 0 && out->data[out->len - 1] == ' ')
		out->len--;
	buf_add_byte(out, '\n');
}

void listing_write(struct listing *l, size_t columns, struct buf *out)
{
	size_t first_minor;

	l->gap = l->gap ?: 2;
	if (l->key_columns > 0 && l->count > 0 && columns > 0)
		fit_from_right(l, columns);
	first_minor = fit_columns(l, columns);
	for (size_t i = 0; i < l->count; i++)
		write_line(l, &l->lines[i], first_minor, columns, out);
	l->lines = NULL;
	l->count = 0;
}

void listing_print(struct listing *l)
{
	scoped_buf text = { 0 };

	listing_write(l, terminal_columns(), &text);
	if (text.len > 0)
		fwrite(text.data, 1, text.len, stdout);
}

void listing_print_as(struct listing *l, bool json, struct value content)
{
	if (json)
		terminal_print_json(content);
	else
		listing_print(l);
}
