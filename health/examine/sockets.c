/* SPDX-License-Identifier: Apache-2.0 */
/* step: the lines of proc_net(5). Those that it cannot read are skipped. */
#include "health/examine/sockets.h"

#include <netinet/tcp.h>

#include "base/ip.h"
#include "daemon/client/terminal.h"

#define WORD_DIGITS 8

enum { COLUMN_LOCAL = 1, COLUMN_PEER, COLUMN_STATE, COLUMN_REPEATS = 6, COLUMNS };

/* "0100007F:0050". The kernel prints each four bytes as a number of this machine. Null: it is invalid. */
static struct value describe_socket(struct arena *a, const char *kind, const char *text)
{
	const size_t digits = strcspn(text, ":"), count = digits / WORD_DIGITS;
	uint32_t words[4] = { 0 };
	struct ip ip;

	if (text[digits] != ':' || count > ARRAY_SIZE(words))
		return value_null();
	for (size_t i = 0; i < count; i++)
		words[i] = (uint32_t)strtoul(arena_strndup(a, text + i * WORD_DIGITS, WORD_DIGITS),
					     NULL, 16);
	if (!ip_from_bytes(BYTES(words, count * sizeof(words[0])), &ip))
		return value_null();
	(void)ip_unmap(&ip);
	return OBJECT_OF(a, { "kind", value_str(kind) },
			 { "address", value_str(arena_ip_text(a, &ip)) },
			 { "port", value_int((uint16_t)strtoul(text + digits + 1, NULL, 16)) });
}

static struct value parse_line(struct arena *a, char *line, bool is_udp)
{
	const char *columns[COLUMNS];
	unsigned long state;
	char *rest = NULL;

	for (size_t i = 0; i < COLUMNS; i++) {
		columns[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
		if (columns[i] == NULL)
			return value_null();
	}
	state = strtoul(columns[COLUMN_STATE], NULL, 16);
	if (is_udp && state == TCP_CLOSE)
		return describe_socket(a, "UDP", columns[COLUMN_LOCAL]);
	if (state == TCP_LISTEN)
		return describe_socket(a, "TCP", columns[COLUMN_LOCAL]);
	if (state == TCP_SYN_SENT && strtoul(columns[COLUMN_REPEATS], NULL, 16) > 0)
		return describe_socket(a, "unanswered", columns[COLUMN_PEER]);
	return value_null();
}

static bool is_listed(struct arena *scratch, const struct value *list, const struct value *socket)
{
	VALUE_FOR(other, list)
		if (value_equal(scratch, other, socket))
			return true;
	return false;
}

bool sockets_parse(struct arena *a, struct bytes table, bool is_udp, struct value *list)
{
	scoped_arena scratch = { 0 };
	char *rest = arena_text(&scratch, table);

	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const struct value socket = parse_line(&scratch, line, is_udp);

		if (socket.type == VALUE_NULL || is_listed(&scratch, list, &socket))
			continue;
		if (list->len == SOCKETS_MAX)
			return false;
		value_append(a, list, value_copy_deep(a, &socket));
	}
	return true;
}
