/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the last four fields of each line, as agent/network/ingress/config_log.c defines them:
 *
 *   ... route=HTTPRoute/shop/web status=200 duration_ms=12 end=--
 *
 * They are read from the end, since an access log has text of the client before them. A connection of a
 * TCP or TLS route has the status "-". `end` is HAProxy's termination state: who ended it, and in which phase.
 */
#include "edge/traffic/tally.h"

#include "base/limits.h"

#define FIELDS_BYTES  ((size_t)TRAFFIC_ROUTE_BYTES + 100)
#define DIGITS_MAX    12
#define CLIENT_CLOSED 499 /* As in nginx. */

/* Removes the last word, which must begin with `key`. */
static bool take_field(struct bytes *line, const char *key, struct bytes *ret)
{
	size_t start = line->len;

	while (start > 0 && line->data[start - 1] != ' ')
		start--;
	if (!bytes_has_prefix(BYTES(line->data + start, line->len - start), BYTES_STR(key)))
		return false;
	*ret = BYTES(line->data + start + strlen(key), line->len - start - strlen(key));
	line->len = start > 0 ? start - 1 : 0;
	return true;
}

/* 0 for anything else, such as the -1 of what has not happened. */
static uint64_t read_number(struct bytes text)
{
	uint64_t number = 0;

	for (size_t i = 0; i < text.len; i++) {
		if (i == DIGITS_MAX || text.data[i] < '0' || text.data[i] > '9')
			return 0;
		number = number * 10 + (uint64_t)(text.data[i] - '0');
	}
	return number;
}

static struct traffic *need_route(struct tally *t, struct bytes name)
{
	struct route_traffic *row = map_get(&t->routes, name);
	struct traffic_route parts;

	if (row == NULL &&
	    (t->routes.count >= LIMIT_TRAFFIC_ROUTES || !traffic_parse_route(name, &parts))) {
		name = BYTES_STR("");
		row = map_get(&t->routes, name);
	}
	if (row == NULL) {
		row = ARENA_NEW(&t->arena, struct route_traffic);
		row->route = arena_text(&t->arena, name);
		map_set(&t->routes, BYTES_STR(row->route), row);
	}
	return &row->traffic;
}

static void count_line(struct tally *t, struct bytes line)
{
	struct bytes route, status, duration, end;
	struct traffic *traffic;
	bool before_data;

	if (!take_field(&line, "end=", &end) || end.len != 2 ||
	    !take_field(&line, "duration_ms=", &duration) ||
	    !take_field(&line, "status=", &status) || !take_field(&line, "route=", &route))
		return;
	traffic = need_route(t, route);
	/* HAProxy 2.6 reports an upload as the data phase, although there is no response yet. */
	before_data = strchr("RQCH", end.data[1]) != NULL || bytes_eq_str(status, "-1");
	if (bytes_eq_str(status, "-"))
		traffic->counts[before_data ? TRAFFIC_NOT_CONNECTED : TRAFFIC_CONNECTED]++;
	else if (end.data[0] == 'C' && before_data) /* HAProxy may log 503, which nobody got. */
		traffic_count_request(traffic, CLIENT_CLOSED, read_number(duration));
	else
		traffic_count_request(traffic, (unsigned)read_number(status),
				      read_number(duration));
}

void tally_feed(struct tally *t, struct bytes text)
{
	while (text.len > 0) {
		const uint8_t *end = memchr(text.data, '\n', text.len);
		const size_t len = end == NULL ? text.len : (size_t)(end - text.data);

		buf_add(&t->partial, text.data, len);
		if (t->partial.len > FIELDS_BYTES)
			buf_consume(&t->partial, t->partial.len - FIELDS_BYTES);
		if (end == NULL)
			return;
		if (t->partial.len > 0)
			count_line(t, buf_bytes(&t->partial));
		buf_reset(&t->partial);
		text = BYTES(end + 1, text.len - len - 1);
	}
}

void tally_clear(struct tally *t)
{
	map_deinit(&t->routes);
	arena_reset(&t->arena);
}

void tally_deinit(struct tally *t)
{
	map_deinit(&t->routes);
	arena_deinit(&t->arena);
	buf_deinit(&t->partial);
}
