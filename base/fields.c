/* SPDX-License-Identifier: Apache-2.0 */
/* step: writes and reads fields. Numbers have the machine's byte order; lengths have 32 bits. */
#include "base/fields.h"

struct err *fields_end(const struct fields *f)
{
	if (f->failed || f->in.len > 0)
		return err_new(ERR_PROTOCOL, "a confined process sent an invalid message");
	return NULL;
}

static struct bytes take_bytes(struct fields *f, size_t len)
{
	const uint8_t *data = f->in.data;

	f->failed |= len > f->in.len;
	if (f->failed || len == 0)
		return BYTES("", 0);
	f->in = BYTES(data + len, f->in.len - len);
	return BYTES(data, len);
}

void fields_raw(struct fields *f, void *p, size_t size)
{
	struct bytes taken;

	if (f->out != NULL) {
		buf_add(f->out, p, size);
		return;
	}
	taken = take_bytes(f, size);
	memset(p, 0, size);
	memcpy(p, taken.data, taken.len);
}

void fields_count(struct fields *f, size_t *n, size_t max)
{
	uint32_t number = f->out != NULL ? (uint32_t)*n : 0;

	FIELDS_NUMBER(f, &number);
	if (f->out != NULL)
		return;
	f->failed |= number > max;
	*n = f->failed ? 0 : number;
}

void fields_bool(struct fields *f, bool *b)
{
	size_t n = f->out != NULL && *b;

	fields_count(f, &n, 1);
	*b = n == 1;
}

void fields_bytes(struct fields *f, struct bytes *b)
{
	uint8_t *copy;

	fields_count(f, &b->len, f->in.len);
	if (f->out != NULL) {
		buf_add(f->out, b->data, b->len);
		return;
	}
	*b = take_bytes(f, b->len);
	copy = arena_zalloc(f->a, b->len + 1);
	b->data = memcpy(copy, b->data, b->len);
}

void fields_text(struct fields *f, const char **text)
{
	struct bytes b = f->out != NULL ? BYTES_STR(*text) : BYTES("", 0);

	fields_bytes(f, &b);
	if (f->out == NULL)
		*text = (const char *)b.data;
}

void fields_text_or_null(struct fields *f, const char **text)
{
	bool is_set = f->out != NULL && *text != NULL;

	fields_bool(f, &is_set);
	if (is_set)
		fields_text(f, text);
	else
		*text = NULL;
}

void *fields_array(struct fields *f, void *items, size_t item_bytes, size_t *count, size_t max)
{
	/* No item is shorter than a length. */
	fields_count(f, count, min(max, f->in.len / sizeof(uint32_t)));
	return f->out != NULL ? items : arena_zalloc(f->a, (*count + 1) * item_bytes);
}

void fields_texts(struct fields *f, const char *const **list)
{
	const char **texts = f->out != NULL ? (const char **)*list : NULL;
	size_t count = 0;

	while (texts != NULL && texts[count] != NULL)
		count++;
	FIELDS_ARRAY(f, texts, count, SIZE_MAX);
	for (size_t i = 0; i < count; i++)
		fields_text(f, &texts[i]);
	*list = texts;
}
