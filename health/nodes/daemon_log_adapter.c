/* SPDX-License-Identifier: Apache-2.0 */
/* step: records are known by their constant `msg`, and have the field `cause` beside their error. */
#include "health/nodes/daemon_log_adapter.h"

#include "health/nodes/machine_adapter.h"

static const struct logged_error none = { "", "" };

static bool begins_with(const char *line, const char *head)
{
	return bytes_has_prefix(BYTES_STR(line), BYTES_STR(head));
}

/* Up to the closing quote. */
static size_t measure_quoted(const char *text)
{
	size_t len = 0;

	for (; text[len] != '\0' && text[len] != '"'; len++)
		if (text[len] == '\\' && text[len + 1] != '\0')
			len++;
	return len;
}

/* Of a record in logfmt or JSON; "" for other lines. Escapes stay. */
static struct bytes read_field(const char *line, const char *key)
{
	const bool is_json = line[0] == '{';
	scoped_free char *head = mem_printf(is_json ? "\"%s\":" : " %s=", key);
	const size_t len = strlen(head);

	if (!is_json && !begins_with(line, "ts="))
		return BYTES_STR("");
	for (; strncmp(line, head, len) != 0; line++) {
		if (*line == '"') /* A value may have what looks like a field. */
			line += 1 + measure_quoted(line + 1);
		if (*line == '\0')
			return BYTES_STR("");
	}
	line += len;
	return *line == '"' ? BYTES(line + 1, measure_quoted(line + 1))
			    : BYTES(line, strcspn(line, " "));
}

static struct logged_error read_error(struct arena *a, const char *line, const char *key)
{
	return (struct logged_error){ arena_text(a, read_field(line, key)),
				      arena_text(a, read_field(line, "cause")) };
}

static bool is_failure_of_unit(const char *line)
{
	return begins_with(line, "tripod-") && strstr(line, ".service: ") != NULL &&
	       cause_of_end(NULL, line) != NULL;
}

/* Other threads may still log after a fatal error, so only the records of a new run clear it. */
struct logged_error daemon_log_find_end(struct arena *a, const char *log)
{
	struct logged_error end = none, announced = none;
	char *rest = arena_strdup(a, log);

	for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const struct bytes record = read_field(line, "msg");

		if (begins_with(line, "tripod master: ") || begins_with(line, "tripod agent: ")) {
			end = (struct logged_error){ strchr(line, ':') + strlen(": "),
						     announced.cause };
			announced = none;
		} else if (bytes_eq_str(record, "ending")) {
			announced = read_error(a, line, "err");
		} else if (begins_with(line, "crashed: ") || is_failure_of_unit(line)) {
			end = (struct logged_error){ line, "" };
		} else if (bytes_eq_str(record, "fatal error")) {
			end = read_error(a, line, "err");
		} else if (read_field(line, "awaits_repair").len > 0) {
			end = read_error(a, line, "awaits_repair");
		} else if (bytes_eq_str(record, "starting") || bytes_eq_str(record, "ready") ||
			   bytes_eq_str(record, "stopping")) {
			end = announced = none;
		}
	}
	return end;
}

struct logged_error daemon_log_find_obstacle(struct arena *a, const char *log)
{
	const char *of_session = "", *of_node = "";
	char *rest = arena_strdup(a, log);

	for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const struct bytes record = read_field(line, "msg");

		if (bytes_eq_str(record, "no connection to a master"))
			of_session = line;
		else if (bytes_eq_str(read_field(line, "what"), "create the Node"))
			of_node = line;
		else if (bytes_eq_str(record, "starting") || bytes_eq_str(record, "connected"))
			of_session = of_node = "";
		else if (bytes_eq_str(record, "ready"))
			of_node = "";
	}
	return read_error(a, of_session[0] != '\0' ? of_session : of_node, "err");
}
