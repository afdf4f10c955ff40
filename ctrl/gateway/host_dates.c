/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: records since when each namespace has had its hosts at a port that is shared with Ingress.
 *
 * The age of an object would not do: an edit of an old route or Gateway could take the host of a newer Ingress.
 * So the date is the run that first serves the host there, and a ledger in the table keeps it (host_ledger.h).
 *
 * A table of an earlier release has shared ports without dates. Its hosts count from the creation of their
 * objects, as they did, and need no consent.
 * [fields: unchecked]
 */
#include "ctrl/gateway/gateway.h"

/* A Secret holds 1 MiB. */
#define LEDGER_BYTES    ((size_t)1000 * 1000)
#define NAMESPACE_BYTES (LEDGER_BYTES / 4)
#define LISTENER        "listener:" /* A listener without routes has less of a claim than a route. */
#define LAST_S          INT64_C(99999999999) /* The date of a host that does not fit. */

static const char *name_secret(struct gateway_run *r)
{
	return arena_printf(r->a, "%shosts", r->table->prefix);
}

static bool has_undated_ports(const struct gateway_run *r)
{
	MAP_FOR(const struct value, port, &r->stored_ports)
		if (value_true(value_get(port, "shared")) && value_get(port, "agreedUntil") == NULL)
			return true;
	return false;
}

void gateway_read_dates(struct gateway_run *r)
{
	const struct cache_row *row =
		gateway_find(r, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, name_secret(r));
	const struct value *data =
		gateway_is_of_table(r, row) ? value_get(gateway_read(r, row), "data") : NULL;
	struct gateway_dates *d = &r->dates;

	d->ledger = (struct host_ledger){ r->a, LEDGER_BYTES, NAMESPACE_BYTES };
	d->is_stored = data != NULL;
	d->counts_from_creation = !d->is_stored && has_undated_ports(r);
	host_ledger_read(&d->ledger, value_get_bytes(data, "hosts"), reconcile_now_s(r->rc));
	if (!host_time_parse(value_get_cstr(r->a, data, "agreedUntil"), &d->agreed_until_s))
		d->agreed_until_s = d->counts_from_creation ? reconcile_now_s(r->rc) : 0;
}

struct host_user gateway_date_host(struct gateway_run *r, const struct cache_row *row,
				   const char *host)
{
	struct host_entry *entry = host_ledger_find(&r->dates.ledger, host, row->ns);
	struct host_user user = { row->ns, row->created_s };

	if (!r->dates.counts_from_creation)
		user.since_s = max(user.since_s, reconcile_now_s(r->rc));
	if (entry == NULL)
		entry = host_ledger_add(&r->dates.ledger, host, user);
	if (entry == NULL)
		return (struct host_user){ row->ns, LAST_S };
	entry->is_marked = true;
	return entry->user;
}

struct host_user gateway_date_listener(struct gateway_run *r, const struct listener *l)
{
	scoped_free char *name = mem_printf(LISTENER "%s", l->host);

	return gateway_date_host(r, l->parent->row, name);
}

const char *gateway_write_dates(struct gateway_run *r, struct value *ret_data)
{
	struct gateway_dates *d = &r->dates;

	if (d->ledger.count == 0)
		return NULL;
	for (size_t i = 0; i < d->ledger.count; i++) {
		struct host_entry *entry = d->ledger.entries[i];

		if (entry->is_marked)
			entry->until_s = 0;
		else if (entry->until_s == 0)
			entry->until_s = reconcile_now_s(r->rc) + HOST_HOLD_S;
	}
	*ret_data = value_object();
	gateway_set_entry(r->a, ret_data, "agreedUntil",
			  BYTES_STR(arena_printf(r->a, "%lld", (long long)d->agreed_until_s)));
	gateway_set_entry(r->a, ret_data, "hosts", host_ledger_write(&d->ledger));
	return name_secret(r);
}
