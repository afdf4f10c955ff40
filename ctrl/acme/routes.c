/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the hosts of routes on listeners that ask for certificates. It reads the table of
 * Gateways, in which attachment is already decided and each namespace has a share. [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/gateway_table.h"
#include "ctrl/acme/acme.h"

/* The data of the table's Secrets by their names, sorted so that each run has the same result. */
static struct value read_table(struct acme_run *r)
{
	struct value table = value_object();
	struct cache_cursor at;

	for (const struct cache_row *row =
		     cache_in_ns(reconcile_kind(r->rc, KIND_SECRET), GATEWAY_TABLE_NAMESPACE, &at);
	     row != NULL; row = cache_next(&at)) {
		const struct value *secret;

		if (!bytes_has_prefix(BYTES_STR(row->name), BYTES_STR("tripod-gateway-")))
			continue;
		secret = cache_read(r->a, row);
		if (value_is(value_get(secret, "type"), GATEWAY_TABLE_TYPE))
			value_set(r->a, &table, row->name,
				  value_copy(r->a, value_get(secret, "data")));
	}
	value_sort(&table);
	return table;
}

static void add_listeners(struct acme_run *r, const struct value *data, struct value *by_id)
{
	const struct value gateway = acme_parse_entry(r->a, data, "gateway");

	VALUE_FOR(port, value_get(&gateway, "ports")) {
		VALUE_FOR(listener, value_get(port, "listeners")) {
			const struct bytes id = value_get_bytes(listener, "id");

			if (value_get(listener, "acme") == NULL)
				continue;
			value_set_key(r->a, by_id, id, *listener);
			if (!value_empty(value_get(listener, "certificates")))
				value_set_key(r->a, &r->moving_listeners, id, value_bool(true));
		}
	}
}

/* The name of a record is "NAMESPACE/NAME KIND". Only the caches of the Gateways' controller have the uid. */
static struct acme_claim begin_claim(struct acme_run *r, const struct value *record)
{
	static const enum controller_kind kinds[] = { KIND_HTTP_ROUTE, KIND_GRPC_ROUTE,
						      KIND_TLS_ROUTE };
	struct event_about *about = ARENA_NEW(r->a, struct event_about);
	struct acme_claim claim = { .asker = about, .orders = true };
	char *rest = value_get_cstr(r->a, record, "name");

	about->api_version = kind_api_version(KIND_HTTP_ROUTE);
	about->ns = strsep(&rest, "/");
	about->name = strsep(&rest, " ") ?: "";
	about->kind = rest ?: "";
	about->uid = "";
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		const struct cache_kind *cached = r->rc->kinds[kinds[i]];

		if (cached == NULL || strcmp(kind_name(kinds[i]), about->kind) != 0)
			continue;
		claim.source = cache_get(cached, about->ns, about->name);
		if (claim.source != NULL)
			about->uid = arena_strdup(r->a, claim.source->uid);
	}
	return claim;
}

static bool is_set_aside(const struct cache_row *route)
{
	ROW_WORK(acme_controller.name, route);

	return work_is_set_aside(&work);
}

/* A route that is set aside keeps and renews the certificates it has, and gets no others. */
static void ask_for_host(struct acme_run *r, struct acme_claim claim, const char *host)
{
	claim.host = host;
	if (claim.source != NULL && is_set_aside(claim.source)) {
		if (!acme_is_served_for(acme_need_host(r, host), claim.asker->ns))
			return;
		claim.source = NULL;
	}
	if (strcmp(host, "*") == 0)
		acme_refuse(r, claim.asker, host, "the route or its listener needs a hostname");
	else if (acme_find_domain(&r->settings, host) == NULL)
		acme_refuse(r, claim.asker, host, "the name is in no domain of the setting acme");
	else
		acme_add_claim(r, claim);
}

static void read_route(struct acme_run *r, const struct value *listeners, struct bytes line)
{
	struct acme_claim claim = { 0 };
	scoped_arena a = { 0 };
	struct value record;
	scoped_err struct err *e = json_parse(&a, line, &record);

	if (e != NULL)
		return;
	VALUE_FOR(item, value_get(&record, "listeners")) {
		const struct value *listener =
			value_get_key(listeners, value_get_bytes(item, "id"));
		struct value *is_ready =
			value_get_key(&r->moving_listeners, value_get_bytes(item, "id"));

		if (listener == NULL)
			continue;
		if (claim.asker == NULL)
			claim = begin_claim(r, &record);
		claim.redirects = value_true(value_get(listener, "redirect"));
		VALUE_FOR(host, value_get(item, "hosts")) {
			const struct acme_host *h = acme_need_host(r, value_cstr(r->a, host));

			ask_for_host(r, claim, h->name);
			if (is_ready != NULL && h->stored.ns == NULL)
				*is_ready = value_bool(false);
		}
	}
}

void acme_read_routes(struct acme_run *r)
{
	const struct value table = read_table(r);
	struct value listeners = value_object();

	for (size_t i = 0; i < value_member_count(&table); i++)
		add_listeners(r, &value_member_at(&table, i)->value, &listeners);
	if (value_count(&listeners) == 0)
		return;
	for (size_t i = 0; i < value_member_count(&table); i++) {
		scoped_arena a = { 0 };
		char *lines = arena_text(
			&a, value_get_bytes(&value_member_at(&table, i)->value, "routes"));

		while (lines != NULL && lines[0] != '\0')
			read_route(r, &listeners, BYTES_STR(strsep(&lines, "\n")));
	}
}
