/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: parses path and query of a request (RFC 3986). They are split before decoding, so that an
 * escaped slash is not a separator.
 */
#include "edge/port/target.h"

#include "base/encoding.h"

static const char *decode_part(struct arena *a, struct bytes text, bool plus_is_space)
{
	char *out = arena_alloc(a, text.len + 1);

	(void)percent_decode(text, plus_is_space, out);
	return out;
}

/* Returns the bytes before the separator and advances `in` to those after it. */
static struct bytes split_at(struct bytes *in, uint8_t separator)
{
	const uint8_t *at = in->len == 0 ? NULL : memchr(in->data, separator, in->len);
	struct bytes front = *in;

	if (at == NULL) {
		*in = BYTES(NULL, 0);
		return front;
	}
	front.len = (size_t)(at - in->data);
	*in = BYTES(at + 1, in->len - front.len - 1);
	return front;
}

static size_t count_parameters(struct bytes query)
{
	size_t n = 1;

	for (size_t i = 0; i < query.len; i++)
		n += query.data[i] == '&';
	return n;
}

bool server_target_parse(struct arena *a, struct bytes path_and_query, struct server_target *ret)
{
	struct bytes query = path_and_query, path = split_at(&query, '?');

	*ret = (struct server_target){ 0 };
	while (path.len > 0) {
		struct bytes part = split_at(&path, '/');

		if (part.len == 0)
			continue;
		if (ret->part_count == SERVER_PATH_PARTS)
			return false;
		ret->parts[ret->part_count++] = decode_part(a, part, false);
	}
	if (query.len > 0)
		ret->query = arena_alloc(a, count_parameters(query) * sizeof(*ret->query));
	while (query.len > 0) {
		struct bytes value = split_at(&query, '&'), name = split_at(&value, '=');

		if (name.len == 0)
			continue;
		ret->query[ret->query_count].name = decode_part(a, name, true);
		ret->query[ret->query_count++].value = decode_part(a, value, true);
	}
	return true;
}

const char *server_target_get(const struct server_target *t, const char *name)
{
	for (size_t i = 0; i < t->query_count; i++) {
		if (strcmp(t->query[i].name, name) == 0)
			return t->query[i].value;
	}
	return "";
}

bool server_target_flag(const struct server_target *t, const char *name)
{
	const char *value = server_target_get(t, name);

	return strcmp(value, "1") == 0 || strcmp(value, "true") == 0;
}
