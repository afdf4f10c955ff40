/* SPDX-License-Identifier: Apache-2.0 */
/* step: see lego_adapter.h. A message is "2027/01/31 14:05:30 [LEVEL] text". [fields: unchecked] */
#include "workers/acme/lego_adapter.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"

#define TIME_BYTES       (sizeof("2027/01/31 14:05:30 ") - 1)
#define RETRY            ": retrying in "
#define BANNER           "lego version "
#define MINOR_MIN        35
#define SECRET_BYTES_MIN 6 /* Shorter values, such as a TTL, also occur by chance. */

static bool begins_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* "POST URL (status: 429): retrying in 1h0m0s (5 left)" */
static void read_retry(struct lego_log *log, const char *text)
{
	const char *at = strstr(text, RETRY);
	scoped_err struct err *e = NULL;
	int64_t nanos;

	if (at == NULL)
		return;
	at += strlen(RETRY);
	e = duration_parse(BYTES(at, strcspn(at, " ")), &nanos);
	if (e == NULL && nanos > 0)
		log->wait_s = nanos / 1000000000;
}

static void add_error(struct lego_log *log, const char *line)
{
	const struct bytes text = bytes_trim(BYTES_STR(line), " \t\r");
	const size_t len = strlen(log->errors);

	if (text.len > 0)
		snprintf(log->errors + len, sizeof(log->errors) - len, "%s%.*s", len > 0 ? " " : "",
			 BYTES_ARGS(text));
}

static const char *convert_record(struct arena *a, struct value *record)
{
	const char *level = value_get_cstr(a, record, "level"),
		   *text = value_get_cstr(a, record, "msg");
	const struct value *error = value_get(record, "error");
	scoped_buf out = { 0 };

	if (strcmp(text, "retrying request") == 0)
		return arena_printf(a, "[DEBUG] %s" RETRY "%lldns",
				    value_get_cstr(a, record, "request"),
				    (long long)value_integer(value_get(record, "timeout")));
	if (strcmp(text, "Error") == 0 && error != NULL)
		return value_cstr(a, error);
	value_remove(record, "time");
	value_remove(record, "level");
	value_remove(record, "msg");
	/* The output of a provider's program and fatal messages have no attributes. */
	if (value_member_count(record) > 0 || strcmp(level, "WARN") == 0 ||
	    strcmp(level, "DEBUG") == 0)
		buf_printf(&out, "[%s] ", strcmp(level, "ERROR") == 0 ? "ERR" : level);
	buf_add_str(&out, text);
	for (size_t i = 0; i < value_member_count(record); i++) {
		const struct member *m = value_member_at(record, i);

		if (m->value.type == VALUE_STRING)
			buf_printf(&out, " %.*s=%s", BYTES_ARGS(member_key(m)),
				   value_cstr(a, &m->value));
	}
	return arena_text(a, buf_bytes(&out));
}

const char *lego_log_convert(struct arena *a, const char *line)
{
	struct value record;
	scoped_err struct err *e = json_parse(a, BYTES_STR(line), &record);
	const char *at;

	if (e != NULL)
		return line;
	at = value_get_cstr(a, &record, "time"); /* RFC 3339 */
	if (strlen(at) < TIME_BYTES)
		return line;
	json_numbers(&record);
	return arena_printf(a, "%.4s/%.2s/%.2s %.8s %s", at, at + 5, at + 8, at + 11,
			    convert_record(a, &record));
}

void lego_log_read(struct lego_log *log, const char *line)
{
	if (strspn(line, "0123456789/: ") >= TIME_BYTES) {
		line += TIME_BYTES;
		log->is_in_error = false;
		log->follows_cname |=
			begins_with(line, "[INFO] ") && strstr(line, "Found CNAME entry") != NULL;
		if (begins_with(line, "[DEBUG] "))
			read_retry(log, line);
		else if (begins_with(line, "[WARN] "))
			snprintf(log->warning, sizeof(log->warning), "%s",
				 line + strlen("[WARN] "));
		else
			log->is_in_error =
				!begins_with(line, "[INFO] ") && !begins_with(line, "[ERR] ");
	}
	if (log->is_in_error)
		add_error(log, line);
}

enum lego_failure lego_log_classify(const struct lego_log *log)
{
	if (strstr(log->errors, "unrecognized DNS provider") != NULL)
		return LEGO_UNKNOWN_PROVIDER;
	if (strstr(log->errors, "registration: resolve account by key") != NULL &&
	    strstr(log->errors, ":accountDoesNotExist") != NULL)
		return LEGO_UNKNOWN_ACCOUNT;
	if (log->follows_cname && strstr(log->errors, "error presenting token") != NULL)
		return LEGO_FOREIGN_CNAME;
	return LEGO_OTHER_FAILURE;
}

static const char *hide_values(struct arena *a, const struct value *secrets, const char *line)
{
	for (size_t i = 0; i < value_member_count(secrets); i++) {
		const struct member *m = value_member_at(secrets, i);
		const char *secret = value_cstr(a, &m->value), *at;
		scoped_buf out = { 0 };

		if (strlen(secret) < SECRET_BYTES_MIN)
			continue;
		for (; (at = strstr(line, secret)) != NULL; line = at + strlen(secret))
			buf_printf(&out, "%.*s$%.*s", (int)(at - line), line,
				   BYTES_ARGS(member_key(m)));
		buf_add_str(&out, line);
		line = arena_text(a, buf_bytes(&out));
	}
	return line;
}

const char *lego_hide_secrets(struct arena *a, const struct value *request, const char *line)
{
	line = hide_values(a, value_get(request, "environment"), line);
	return hide_values(a, value_get(request, "externalAccount"), line);
}

int lego_major_version(const char *output)
{
	if (!begins_with(output, BANNER))
		return 0;
	output += strlen(BANNER);
	output += strspn(output, "v");
	if (begins_with(output, "5."))
		return 5;
	return begins_with(output, "4.") && strtol(output + 2, NULL, 10) >= MINOR_MIN ? 4 : 0;
}
