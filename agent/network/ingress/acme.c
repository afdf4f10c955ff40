/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the records for ACME, and writes their map and rules.
 *
 *   acme.map   a.example|challenge   THUMBPRINT
 *              a.example|redirect    1
 *              example|redirects     1             for *.example
 *              b.example|plain       1             an exception from that
 *
 * The answer to a challenge is its token and the thumbprint of the account (RFC 8555, 8.1 and 8.3), so every node
 * can give it without knowing the token.
 * [fields: unchecked]
 */
#include "agent/network/ingress/acme.h"

#include "agent/network/ingress/digests.h"
#include "agent/network/ingress/hosts.h"
#include "api/machinery/tripod/gateway_table.h"
#include "base/array.h"

#define CHALLENGES       "/.well-known/acme-challenge/"
#define BASE64URL        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
#define THUMBPRINT_BYTES 43 /* Of SHA-256. */

static bool is_host(const struct value *name)
{
	return gateway_host_is_valid(value_bytes(name)) && !value_is(name, "*");
}

const struct acme_settings *ingress_acme_read_rights(struct arena *a,
						     const struct gateway_rows *rows)
{
	const struct gateway_row *row = map_get(&rows->rows, BYTES_STR(ACME_TABLE));
	struct acme_settings *rights;

	if (row == NULL || value_get(&row->acme, "domains") == NULL)
		return NULL;
	rights = ARENA_NEW(a, struct acme_settings);
	rights->document = row->acme;
	return rights;
}

static void add_certificate(struct arena *a, const struct gateway_row *row, struct map *seen,
			    struct ingress_acme *acme)
{
	struct ingress_issued *issued = ARENA_NEW(a, struct ingress_issued);
	struct ingress_file *file = &issued->file;

	issued->rights = acme->rights;
	*file = (struct ingress_file){
		.name = arena_printf(a, "acme-%s.pem", ingress_digest(a, BYTES_STR(row->name))),
		.content = row->identity,
		.kind = INGRESS_FILE_CERTIFICATE,
	};
	ARENA_GROW_BY_COUNT(a, acme->files, acme->file_count);
	acme->files[acme->file_count++] = file;
	VALUE_FOR(name, value_get(&row->acme, "hosts"))
		if (is_host(name) && map_set(seen, value_bytes(name), file) == NULL)
			certificate_list_add(
				a, &acme->uses,
				(struct certificate_use){ file->name, "", value_cstr(a, name) });
	VALUE_FOR(name, value_get(&row->acme, "ingressHosts"))
		if (is_host(name) && map_get(seen, value_bytes(name)) == file)
			map_set(&acme->issued, value_bytes(name), issued);
}

static void add_entries(struct arena *a, const struct value *record, struct map *redirected,
			struct buf *out)
{
	const char *thumbprint = value_get_cstr(a, record, "thumbprint");

	VALUE_FOR(name, value_get(record, "redirects")) {
		const char *host = value_cstr(a, name);

		if (!is_host(name) || map_set(redirected, value_bytes(name), redirected) != NULL)
			continue;
		if (host[0] == '*')
			buf_printf(out, "%s|redirects 1\n", host + strlen("*."));
		else
			buf_printf(out, "%s|redirect 1\n", host);
	}
	if (strlen(thumbprint) != THUMBPRINT_BYTES ||
	    strspn(thumbprint, BASE64URL) != THUMBPRINT_BYTES)
		return;
	VALUE_FOR(name, value_get(record, "challenges"))
		if (is_host(name))
			buf_printf(out, "%s|challenge %s\n", value_cstr(a, name), thumbprint);
}

void ingress_acme_read(struct arena *a, const struct gateway_rows *rows, struct ingress_acme *ret)
{
	const char **names = arena_alloc(a, (rows->rows.count + 1) * sizeof(*names));
	scoped_buf entries = { 0 };
	struct map seen = { 0 };
	size_t count = 0;

	*ret = (struct ingress_acme){ .rights = ingress_acme_read_rights(a, rows) };
	MAP_FOR(const struct gateway_row, row, &rows->rows)
		if (row->acme.type == VALUE_OBJECT)
			names[count++] = row->name;
	qsort(names, count, sizeof(*names), text_compare);
	for (size_t i = 0; i < count; i++) {
		const struct gateway_row *row = map_get(&rows->rows, BYTES_STR(names[i]));

		if (row->identity.len > 0 && ret->rights != NULL)
			add_certificate(a, row, &seen, ret);
		add_entries(a, &row->acme, &ret->redirected, &entries);
	}
	map_deinit(&seen);
	ret->entries = BYTES_STR(arena_text(a, buf_bytes(&entries)));
}

void ingress_acme_deinit(struct ingress_acme *acme)
{
	map_deinit(&acme->issued);
	map_deinit(&acme->redirected);
}

static void note_exception(struct arena *a, const struct ingress_acme *acme, const char *host,
			   struct value *hosts)
{
	scoped_free char *wildcard = mem_printf("*%s", strchrnul(host, '.'));

	if (map_get(&acme->redirected, BYTES_STR(wildcard)) != NULL &&
	    map_get(&acme->redirected, BYTES_STR(host)) == NULL)
		value_set(a, hosts, host, value_bool(true));
}

/* The redirect of a wildcard is not for hosts that have an Ingress or a certificate of their own. */
static void write_exceptions(const struct ingress_acme *acme, const struct ingress_routes *routes,
			     struct buf *out)
{
	struct value hosts = value_object();
	scoped_arena a = { 0 };

	for (size_t i = 0; i < routes->host_count; i++)
		note_exception(&a, acme, routes->hosts[i]->name, &hosts);
	for (size_t i = 0; i < acme->uses.count; i++)
		note_exception(&a, acme, acme->uses.items[i].host, &hosts);
	for (size_t i = 0; i < value_member_count(&hosts); i++)
		buf_printf(out, "%.*s|plain 1\n",
			   BYTES_ARGS(member_key(value_member_at(&hosts, i))));
}

void ingress_acme_add_files(struct arena *a, const struct ingress_acme *acme,
			    struct ingress_routes *routes)
{
	scoped_buf entries = { 0 };

	routes->has_acme |= acme->entries.len > 0 || acme->file_count > 0;
	if (!routes->has_acme)
		return;
	for (size_t i = 0; i < acme->file_count; i++)
		ingress_routes_add_file(a, routes, *acme->files[i]);
	buf_add(&entries, acme->entries.data, acme->entries.len);
	write_exceptions(acme, routes, &entries);
	ingress_routes_add_file(
		a, routes,
		(struct ingress_file){ INGRESS_ACME_FILE, buf_bytes(&entries), INGRESS_FILE_MAP });
}

/* The token is repeated only if it is base64url, so that the answer cannot be taken for a page. */
void ingress_acme_write_rules(const char *on_port, struct buf *out)
{
	buf_add_str(
		out,
		"\tacl acme_path var(txn.path) -m beg " CHALLENGES "\n"
		"\tacl acme_token var(txn.path),field(4,/,0) -m reg '^[-\\w]+$'\n"
		"\tacl acme_pending var(txn.name),concat(|challenge),map_str(acme.map) -m found\n"
		"\tacl acme_plain var(txn.name),concat(|plain),map_str(acme.map) -m found\n"
		"\tacl acme_host var(txn.name),concat(|redirect),map_str(acme.map) -m found\n"
		"\tacl acme_host var(txn.name),field(2,.,0),concat(|redirects),map_str(acme.map) "
		"-m found\n");
	buf_add_str(
		out,
		"\thttp-request return status 200 content-type application/octet-stream lf-string "
		"%[var(txn.path),field(4,/)].%[var(txn.name),concat(|challenge),map_str(acme.map)] "
		"if acme_path acme_pending acme_token\n");
	buf_printf(out,
		   "\thttp-request redirect location https://%%[var(txn.name)]%%[pathq] code 308 "
		   "if %s acme_host !acme_plain !acme_path !{ req.hdr(X-Forwarded-Proto) https }\n",
		   on_port);
}
