/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: splits a text into words. One counts as a host if it has a port or a dot, is in a URL or in
 * quotes, or follows a word such as "lookup". The judges then compare it with what the cluster has.
 */
#include "health/network/destination.h"

#include <ctype.h>

#include "base/ip.h"

#define LETTERS    "abcdefghijklmnopqrstuvwxyz"
#define DIGITS     "0123456789"
#define HOST_CHARS LETTERS DIGITS "._-"

/* Whether the text before `at` ends with `mark`. */
static bool follows(const char *text, const char *at, const char *mark)
{
	const size_t len = strlen(mark);

	return (size_t)(at - text) >= len && strncmp(at - len, mark, len) == 0;
}

static bool is_announced(const char *text, const char *at)
{
	static const char *const marks[] = {
		"'",          "name \"",     "upstream \"",      "at \"", "lookup ",
		"host: ",     "host=",       "resolve ",         "find ", "enotfound ",
		"eai_again ", "exception: ", "getaddrinfo for ", "-h "
	};

	for (size_t i = 0; i < ARRAY_SIZE(marks); i++)
		if (follows(text, at, marks[i]))
			return true;
	return false;
}

/* The commands with which init containers wait for a server. */
static bool is_awaited(const char *text, const char *at)
{
	static const char *const marks[] = { "nc -z ",         "nc -zv ",  "nc -vz ", "nslookup ",
					     "pg_isready -h ", "ping -h ", "cli -h " };

	for (size_t i = 0; i < ARRAY_SIZE(marks); i++)
		if (follows(text, at, marks[i]))
			return true;
	return false;
}

/* `rest` follows a host. A blank alone is the form of nc and telnet. */
static long long read_port(const char *rest)
{
	static const char *const marks[] = { ":", "]:", " port ", "), port ", "', port=", " " };

	for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
		const size_t len = strlen(marks[i]);
		long long port;

		if (strncmp(rest, marks[i], len) != 0 ||
		    strspn(rest + len, DIGITS) != strspn(rest + len, HOST_CHARS ">"))
			continue;
		port = strtoll(rest + len, NULL, 10);
		if (port > 0 && port <= UINT16_MAX)
			return port;
	}
	return 0;
}

static long long find_default_port(const char *text, const char *at)
{
	if (follows(text, at, "http://"))
		return 80;
	return follows(text, at, "https://") ? 443 : 0;
}

/* `len`: that of the word at `at`. */
static void add_word(struct arena *a, const char *text, const char *at, size_t len, bool is_host,
		     struct destinations *list)
{
	const char *rest = at + len;
	struct destination d = { arena_text(a, bytes_trim(BYTES(at, len), ".")), read_port(rest) };
	/* An arrow is between the ends of a connection that was made. */
	const bool is_client = follows(text, at, "client: ") || follows(text, at, "server: ") ||
			       follows(text, at, "->");
	const bool is_bucket = follows(text, at, "s3://") || follows(text, at, "gs://");
	const bool is_login = rest[strcspn(rest, "@ \n\"'")] == '@';
	const bool has_variable =
		rest[0] == '$' || rest[0] == '{' || rest[0] == '%' || at[0] == '.' || at[0] == '-';
	struct ip ip;

	if (is_bucket || is_client || is_login || has_variable || strncmp(rest, "://", 3) == 0)
		return;
	if (strpbrk(d.host, LETTERS) == NULL && !ip_parse(BYTES_STR(d.host), &ip))
		return;
	if (d.port == 0 && rest[0] != ':')
		d.port = find_default_port(text, at);
	d.is_certain = is_host || is_awaited(text, at) || follows(text, at, "://") ||
		       strstr(d.host, ".svc") != NULL ||
		       (follows(text, at, "@") && strstr(text, "://") != NULL);
	d.is_announced = is_announced(text, at);
	if (d.is_certain || d.port != 0 || strchr(d.host, '.') != NULL || d.is_announced)
		list->items[list->count++] = d;
}

void destinations_find(struct arena *a, const char *text, bool begins_with_host,
		       struct destinations *list)
{
	char *lower = arena_strndup(a, text, strnlen(text, DESTINATION_TEXT_BYTES));

	for (char *c = lower; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	for (const char *at = lower; *at != '\0' && list->count < DESTINATIONS_MAX;) {
		size_t len = follows(lower, at, "[") ? strspn(at, DIGITS "abcdef:") : 0;

		if (at[len] != ']')
			len = strspn(at, HOST_CHARS);
		if (len > 0)
			add_word(a, lower, at, len, begins_with_host && at == lower, list);
		at += max(len, (size_t)1);
	}
}

bool destination_split(struct arena *a, const char *host, struct service_name *ret)
{
	const char *labels[3] = { "", "", "" };
	char *rest = arena_strdup(a, host);
	size_t count = 0;

	*ret = (struct service_name){ .pod = "", .domain = "" };
	for (const char *label; !ret->has_svc && (label = strsep(&rest, ".")) != NULL;) {
		if (count > 0 && strcmp(label, "svc") == 0)
			ret->has_svc = true;
		else if (count == ARRAY_SIZE(labels))
			return false;
		else
			labels[count++] = label;
	}
	if (rest != NULL)
		ret->domain = rest;
	if (count == ARRAY_SIZE(labels)) {
		ret->pod = labels[0];
		ret->service = labels[1];
		ret->ns = labels[2];
	} else {
		ret->service = labels[0];
		ret->ns = labels[1];
	}
	return true;
}
