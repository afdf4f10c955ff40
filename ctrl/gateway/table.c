/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: writes the table for agents (api/machinery/tripod/gateway_table.h).
 *
 * Each record is complete in one Secret, so agents may see the Secrets change in any order. Only copies of
 * certificates and users are written before the records that name them, and deleted after these.
 * The Secret of allowances is created first and deleted last, since a table without it has no budgets (budget.c).
 *
 * The table also records which ports of the nodes a Gateway has. Its Service could not, since users may change that.
 * [fields: unchecked]
 */
#include "api/machinery/metadata.h"
#include "api/machinery/codec/json.h"
#include "base/crc32c.h"
#include "base/limits.h"
#include "ctrl/gateway/gateway.h"

#define PREFIX "tripod-gateway-"
#define SHARES 4 /* A namespace gets at most one of them. */

/* Beyond the limits of the cluster, for namespaces that use little. A Secret holds 1 MiB. */
#define RESERVE_BYTES  48000 /* In each part. */
#define RESERVE_WEIGHT 24000
#define RESERVE_SHARES 12

struct share {
	size_t ports, weight, bytes[GATEWAY_PARTS];
};

const struct table_part gateway_table_part = { PREFIX, "gateways." GATEWAY_GROUP };

const char *gateway_table_name(struct arena *a, const char *kind, const char *id)
{
	return arena_printf(a, PREFIX "%s-%s", kind, id);
}

static bool has_own_prefix(const struct gateway_run *r, const char *name)
{
	return bytes_has_prefix(BYTES_STR(name), BYTES_STR(r->table->prefix));
}

bool gateway_is_of_table(struct gateway_run *r, const struct cache_row *row)
{
	return row != NULL && has_own_prefix(r, row->name) &&
	       value_is(value_get(gateway_read(r, row), "type"), GATEWAY_TABLE_TYPE);
}

/* The same on all masters, unlike hash_bytes. */
static uint32_t hash_text(const char *text)
{
	return crc32c(0, text, strlen(text));
}

static struct share *need_share(struct gateway_run *r, const char *ns)
{
	struct share *share = map_get(&r->shares, BYTES_STR(ns));

	if (share == NULL) {
		share = ARENA_NEW(r->a, struct share);
		map_set(&r->shares, BYTES_STR(ns), share);
	}
	return share;
}

/* ---- ports ---- */

static const char *name_port(struct arena *a, const char *secret, int64_t number)
{
	return arena_printf(a, "%s:%lld", secret, (long long)number);
}

void gateway_reserve_ports(struct gateway_run *r)
{
	struct cache_cursor at;

	for (const struct cache_row *row =
		     cache_in_ns(reconcile_kind(r->rc, KIND_SECRET), GATEWAY_TABLE_NAMESPACE, &at);
	     row != NULL; row = cache_next(&at)) {
		const struct value *text =
			gateway_is_of_table(r, row)
				? value_path(gateway_read(r, row), "data.gateway")
				: NULL;
		struct value record = value_null();
		struct err *e = text == NULL ? NULL : json_parse(r->a, value_bytes(text), &record);

		if (e != NULL) {
			err_free(e);
			continue;
		}
		json_numbers(&record);
		VALUE_FOR(port, value_get(&record, "ports")) {
			const char *name =
				name_port(r->a, row->name, value_integer(value_get(port, "port")));

			map_set(&r->stored_ports, BYTES_STR(name), (void *)port);
			map_set_u64(&r->proxy_ports,
				    (uint64_t)value_integer(value_get(port, "proxyPort")), r);
		}
	}
}

/* The search begins at a hash, so that a port is seldom reused while nodes still send another Gateway's traffic to it. */
uint16_t gateway_choose_port(struct gateway_run *r, const struct gateway *g, int64_t number)
{
	const char *name =
		name_port(r->a, gateway_table_name(r->a, "ports", g->own.row->uid), number);
	const struct value *stored = map_get(&r->stored_ports, BYTES_STR(name));
	uint32_t start = hash_text(name) % GATEWAY_PROXY_PORTS;

	if (need_share(r, g->own.row->ns)->ports++ >= GATEWAY_PROXY_PORTS / SHARES)
		return 0;
	if (stored != NULL)
		return (uint16_t)value_integer(value_get(stored, "proxyPort"));
	for (uint32_t i = 0; i < GATEWAY_PROXY_PORTS && r->proxy_ports.count < GATEWAY_PROXY_PORTS;
	     i++) {
		uint16_t port =
			(uint16_t)(GATEWAY_PROXY_PORT_FIRST + (start + i) % GATEWAY_PROXY_PORTS);

		if (map_set_u64(&r->proxy_ports, port, r) == NULL)
			return port;
	}
	return 0;
}

/* ---- records ---- */

/* Whether the cluster has room for `amount` more, when a namespace has `own` of `total`. */
static bool has_room(size_t amount, size_t own, size_t total, size_t limit, size_t reserve)
{
	return total + amount <= limit + (own + amount <= reserve / RESERVE_SHARES ? reserve : 0);
}

static const char *add_record(struct gateway_run *r, const struct route *route,
			      const struct value *record, size_t shares)
{
	const size_t part = hash_text(route->row->uid) % GATEWAY_PARTS,
		     bytes_max = (size_t)LIMIT_GATEWAY_PART_BYTES,
		     weight_max = (size_t)LIMIT_GATEWAY_MATCHES;
	struct share *share = need_share(r, route->row->ns);
	scoped_buf line = { 0 };
	size_t weight;

	json_write(&line, record);
	buf_add_byte(&line, '\n');
	weight = gateway_route_weight(record, line.len);
	if (share->weight + weight > weight_max / shares ||
	    share->bytes[part] + line.len > bytes_max / shares)
		return "the routes of this namespace are too many or too large";
	if (!has_room(weight, share->weight, r->weight, weight_max, RESERVE_WEIGHT) ||
	    !has_room(line.len, share->bytes[part], r->parts[part].len, bytes_max, RESERVE_BYTES))
		return "the routes of the cluster are too many or too large";
	share->weight += weight;
	share->bytes[part] += line.len;
	r->weight += weight;
	buf_add(&r->parts[part], line.data, line.len);
	return NULL;
}

const char *gateway_add_record(struct gateway_run *r, const struct route *route,
			       const struct value *record)
{
	return add_record(r, route, record, SHARES);
}

bool gateway_add_closed_record(struct gateway_run *r, const struct route *route,
			       const struct value *record)
{
	return add_record(r, route, record, SHARES - 1) == NULL;
}

static struct value describe_port(struct gateway_run *r, const struct gateway *g,
				  const struct listener_port *port)
{
	struct arena *a = r->a;
	struct value record = value_object();

	value_set(a, &record, "port", value_int(port->number));
	value_set(a, &record, "proxyPort", value_int(port->proxy_port));
	gateway_describe_sharing(r, g, port, &record);
	if (port->clients.type != VALUE_NULL) {
		value_set(a, &record, "clients", port->clients);
		value_set(a, &record, "anyClient", value_bool(port->any_client));
	}
	for (size_t i = 0; i < g->listener_count; i++) {
		const struct listener *l = g->listeners[i];
		struct value *item;

		if (l->port != port || !l->served)
			continue;
		item = value_append(a, value_need_list(a, &record, "listeners"), value_object());
		value_set_str(a, item, "id", l->id);
		value_set_str(a, item, "protocol", l->protocol);
		value_set_str(a, item, "host", l->host);
		value_set(a, item, "certificates", l->certificates);
		if (l->has_acme) {
			value_set_str(a, item, "acmeNamespace", l->parent->row->ns);
			value_set(a, item, "acme", value_object());
			value_set(a, item, "redirect", value_bool(l->redirects));
		}
	}
	return record;
}

static const char *describe_gateway(struct gateway_run *r, const struct gateway *g)
{
	struct arena *a = r->a;
	struct value record = value_object();

	value_set_str(a, &record, "name",
		      arena_printf(a, "%s/%s", g->own.row->ns, g->own.row->name));
	if (g->identity != NULL)
		value_set_str(a, &record, "identity", g->identity);
	for (size_t i = 0; i < g->port_count; i++)
		if (!g->ports[i]->udp)
			value_append(a, value_need_list(a, &record, "ports"),
				     describe_port(r, g, g->ports[i]));
	return arena_json_text(a, &record);
}

/* ---- Secrets ---- */

static void plan_secret(struct gateway_run *r, const char *name, struct value data)
{
	const struct cache_row *stored =
				       gateway_find(r, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, name),
			       *owner = gateway_find(r, KIND_CUSTOM_RESOURCE_DEFINITION, "",
						     r->table->definition);
	struct value secret = value_copy(r->a, gateway_read(r, stored)),
		     *meta = value_need_object(r->a, &secret, "metadata");

	if (owner == NULL)
		return;
	value_set_str(r->a, meta, "namespace", GATEWAY_TABLE_NAMESPACE);
	value_set_str(r->a, meta, "name", name);
	gateway_set_owner(r->a, meta, owner, KIND_CUSTOM_RESOURCE_DEFINITION);
	value_set_str(r->a, &secret, "type", GATEWAY_TABLE_TYPE);
	value_set(r->a, &secret, "data", data);
	gateway_plan_object(r, NULL, KIND_SECRET, stored, &secret);
}

void gateway_set_entry(struct arena *a, struct value *data, const char *key, struct bytes text)
{
	value_set(a, data, key, value_typed_text(VALUE_BYTES, text));
}

void gateway_plan_table(struct gateway_run *r)
{
	struct value records = value_object();
	struct arena *a = r->a;

	for (size_t i = 0; i < GATEWAY_PARTS; i++) {
		const char *name = gateway_table_name(a, "routes", arena_printf(a, "%zu", i));

		if (r->parts[i].len > 0)
			gateway_set_entry(a, value_need_object(a, &records, name), "routes",
					  buf_bytes(&r->parts[i]));
	}
	for (size_t i = 0; i < r->parent_count && r->parent_list[i]->kind == KIND_GATEWAY; i++) {
		const struct gateway *g = r->parent_list[i]->gateway;
		GATEWAY_WORK(g->own.row);
		const char *text = describe_gateway(r, g);
		const char *name = gateway_table_name(a, "ports", g->own.row->uid);

		gateway_set_entry(a, value_need_object(a, &records, name), "gateway",
				  BYTES_STR(text));
	}
	gateway_plan_secrets(r, &records);
}

/* If an operation from this index on fails, later groups do not run. */
static void require_success(struct plan *plan, uint32_t first)
{
	for (uint32_t i = first; i < plan->op_count; i++)
		plan->ops[i].alone = false;
}

/* Also without allowances: the previous release ignores all budgets for a table without this Secret. */
static void plan_allowances(struct gateway_run *r, const struct value *allowances)
{
	const uint32_t first = r->rc->plan->op_count;
	struct value data = value_object();

	gateway_set_entry(r->a, &data, "allowances", BYTES_STR(arena_json_text(r->a, allowances)));
	plan_secret(r, gateway_name_allowances(r), data);
	if (r->allowances == NULL) /* The table is new. */
		require_success(r->rc->plan, first);
}

/* Without its first version, the next run would date the hosts of an earlier release anew. */
static void plan_dates(struct gateway_run *r)
{
	const uint32_t first = r->rc->plan->op_count;
	struct value data;
	const char *name = gateway_write_dates(r, &data);

	if (name == NULL)
		return;
	plan_secret(r, name, data);
	if (!r->dates.is_stored)
		require_success(r->rc->plan, first);
}

static void plan_removals(struct gateway_run *r)
{
	const struct cache_row *allowances =
		gateway_find(r, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, gateway_name_allowances(r));
	struct plan *plan = r->rc->plan;
	const uint32_t first = plan->op_count;
	struct cache_cursor at;

	plan_group_begin(plan, false);
	for (const struct cache_row *row =
		     cache_in_ns(reconcile_kind(r->rc, KIND_SECRET), GATEWAY_TABLE_NAMESPACE, &at);
	     row != NULL; row = cache_next(&at))
		if (row != allowances && gateway_is_of_table(r, row))
			gateway_plan_removal(r, row);
	plan_group_end(plan);
	if (!gateway_is_of_table(r, allowances) ||
	    map_get_u64(&r->kept, (uintptr_t)allowances) != NULL)
		return;
	require_success(plan, first);
	gateway_plan_removal(r, allowances);
}

void gateway_plan_secrets(struct gateway_run *r, const struct value *records)
{
	const struct value allowances = gateway_list_allowances(r);
	struct plan *plan = r->rc->plan;
	struct bytes name;
	size_t pos = 0;
	void *data;

	if (value_member_count(records) > 0 || r->copies.count > 0 ||
	    value_member_count(&allowances) > 0)
		plan_allowances(r, &allowances);
	plan_dates(r);
	plan_group_begin(plan, false);
	while (map_next(&r->copies, &pos, &name, &data))
		plan_secret(r, arena_text(r->a, name), *(struct value *)data);
	plan_group_end(plan);
	plan_group_begin(plan, false);
	for (size_t i = 0; i < value_member_count(records); i++) {
		const struct member *m = value_member_at(records, i);

		plan_secret(r, arena_text(r->a, member_key(m)), m->value);
	}
	plan_group_end(plan);
	plan_removals(r);
}

bool gateway_plan_table_removal(struct gateway_run *r)
{
	struct reconcile *rc = r->rc;
	struct client_target target = { "", "v1", "secrets", GATEWAY_TABLE_NAMESPACE, "", "" };
	const struct plan_op *listed = plan_result(rc->results, "table");
	const char *allowances = gateway_name_allowances(r);
	bool has_allowances = false;
	struct value list;
	struct err *e;

	if (listed == NULL) {
		struct plan_op *op = plan_list(rc->plan, &target);

		op->query = "fieldSelector=type%3D" GATEWAY_TABLE_TYPE;
		op->tag = "table";
		op->json = true;
		rc->plan->rerun = true;
		return true;
	}
	e = json_parse(rc->arena, listed->answer, &list);
	if (e != NULL) {
		err_free(e);
		plan_retry(rc->plan, "the table of Gateways cannot be listed");
		return true;
	}
	VALUE_FOR(secret, value_get(&list, "items")) {
		target.name = metadata_name(rc->arena, secret);
		if (!value_is(value_get(secret, "type"), GATEWAY_TABLE_TYPE) ||
		    !has_own_prefix(r, target.name) || metadata_is_deleting(secret))
			continue;
		if (strcmp(target.name, allowances) == 0)
			has_allowances = true;
		else
			plan_delete_target(rc->plan, &target);
	}
	/* Guards that are closed after crashes will need their allowances again. */
	if (has_allowances && strcmp(rc->name, GATEWAY_CLOSING_KEY) != 0) {
		target.name = allowances;
		plan_delete_target(rc->plan, &target);
	}
	if (rc->plan->op_count == 0)
		return false;
	plan_again(rc->plan, 1); /* No watch reports the deletions. */
	return true;
}
