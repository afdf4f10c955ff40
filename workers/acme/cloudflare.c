/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: adds and removes the TXT record of a challenge at Cloudflare, since Debian builds lego without that
 * provider. Other records of the same name stay. lego logs what is printed. [fields: unchecked]
 */
#include <stdio.h>

#include "daemon/client/terminal.h"
#include "workers/acme/worker.h"

#define ZONES "https://api.cloudflare.com/client/v4/zones"
#define TTL_S 120
/* Set by lego.c. The second is optional, and only finds zones. */
#define DNS_TOKEN  "EXEC_DNS_API_TOKEN"
#define ZONE_TOKEN "EXEC_ZONE_API_TOKEN"

static const char *escape_text(struct arena *a, const char *text)
{
	scoped_buf out = { 0 };

	buf_add_escaped(&out, BYTES_STR(text), "");
	return arena_text(a, buf_bytes(&out));
}

static struct err *call_cloudflare(struct arena *a, const char *method, const char *url,
				   const struct value *body, const struct value **ret)
{
	const bool finds_zone = bytes_has_prefix(BYTES_STR(url), BYTES_STR(ZONES "?"));
	const char *token = finds_zone ? getenv(ZONE_TOKEN) : NULL;
	const struct acme_call call = { .method = method,
					.url = url,
					.token = token ?: getenv(DNS_TOKEN),
					.ca_file = ACME_CA_BUNDLE,
					.body = body };
	struct value answer;

	if (call.token == NULL)
		return err_new(ERR_BAD_REQUEST, DNS_TOKEN " is not set");
	TRY(acme_call_send(a, &call, &answer));
	*ret = value_get(&answer, "result");
	return NULL;
}

/* The URL of the records of the closest zone. */
static struct err *find_zone(struct arena *a, const char *name, const char **ret)
{
	for (const char *zone = name; strchr(zone, '.') != NULL; zone = strchr(zone, '.') + 1) {
		const struct value *found = NULL;
		const char *id;

		if (zone[0] == '_')
			continue;
		TRY(call_cloudflare(a, "GET",
				    arena_printf(a, ZONES "?name=%s", escape_text(a, zone)), NULL,
				    &found));
		id = value_get_cstr(a, value_at(found, 0), "id");
		if (id[0] != '\0') {
			*ret = arena_printf(a, ZONES "/%s/dns_records", escape_text(a, id));
			return NULL;
		}
	}
	return err_new(ERR_NOT_FOUND, "the token can read no zone that contains %s", name);
}

/* *ret_id stays as it is if there is none. */
static struct err *find_record(struct arena *a, const char *records, const char *name,
			       const char *text, const char **ret_id)
{
	const char *url = arena_printf(a, "%s?type=TXT&name=%s", records, escape_text(a, name));
	const struct value *found = NULL;

	TRY(call_cloudflare(a, "GET", url, NULL, &found));
	VALUE_FOR(record, found)
		if (bytes_eq_str(bytes_trim(value_get_bytes(record, "content"), "\""), text))
			*ret_id = escape_text(a, value_get_cstr(a, record, "id"));
	return NULL;
}

/* An interrupted order may have left the same record, and Cloudflare refuses a second one. */
static struct err *change_record(struct arena *a, bool is_wanted, const char *name,
				 const char *text)
{
	const struct value record =
		OBJECT_OF(a, { "type", value_str("TXT") }, { "name", value_str(name) },
			  { "content", value_str(arena_printf(a, "\"%s\"", text)) },
			  { "ttl", value_int(TTL_S) });
	const char *records = "", *id = NULL;
	const struct value *result;

	TRY(find_zone(a, name, &records));
	TRY(find_record(a, records, name, text, &id));
	if (is_wanted && id == NULL)
		return call_cloudflare(a, "POST", records, &record, &result);
	if (!is_wanted && id != NULL)
		return call_cloudflare(a, "DELETE", arena_printf(a, "%s/%s", records, id), NULL,
				       &result);
	return NULL;
}

int acme_cloudflare_main(char **args)
{
	scoped_arena a = { 0 };
	const char *name = arena_text(&a, bytes_trim(BYTES_STR(args[2]), "."));
	scoped_err struct err *e =
		change_record(&a, strcmp(args[1], "present") == 0, name, args[3]);

	if (e != NULL)
		fprintf(stderr, "cloudflare: %s: %s\n", args[1], e->message);
	return e != NULL;
}
