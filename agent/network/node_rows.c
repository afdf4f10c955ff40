/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: compact rows of nodes. A Node object changes with every heartbeat, but rarely in the fields
 * used for routes and rules. node_rows_put reports whether they changed.
 */
#include "agent/network/node_rows.h"

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "api/machinery/tripod/proxy/proxy_pod.h"
#include "base/ip.h"

static void row_free(struct node_row *row)
{
	struct arena arena;

	if (row == NULL)
		return;
	arena = row->arena;
	arena_deinit(&arena);
}

static const char *find_internal_ip(struct arena *a, const struct value *node, uint8_t ip_len)
{
	VALUE_FOR(item, value_path(node, "status.addresses")) {
		struct ip ip;

		if (value_is(value_get(item, "type"), "InternalIP") &&
		    ip_parse(value_get_bytes(item, "address"), &ip) && ip.len == ip_len)
			return value_get_cstr(a, item, "address");
	}
	return "";
}

static void read_ips(const struct value *node, struct node_row *row)
{
	const struct value *list = value_path(node, "status.addresses");

	for (size_t i = 0; i < value_count(list) && row->ip_count < NODE_IPS_MAX; i++)
		if (ip_parse(value_get_bytes(value_at(list, i), "address"),
			     &row->ips[row->ip_count]))
			row->ip_count++;
}

/* CIDRs are inserted into nftables commands, so invalid ones are skipped. */
static void add_cidr(struct node_row *row, const struct value *v)
{
	char text[CIDR_TEXT_MAX];
	struct cidr c;

	if (cidr_parse_network(value_bytes(v), &c))
		row->cidrs[row->cidr_count++] =
			arena_strdup(&row->arena, cidr_text_short(&c, text));
}

/* Same conditions as kube-proxy (pkg/proxy/healthcheck/proxy_health.go, SyncNode). */
static bool is_leaving(const struct value *node)
{
	VALUE_FOR(taint, value_path(node, "spec.taints"))
		if (value_is(value_get(taint, "key"), "ToBeDeletedByClusterAutoscaler"))
			return true;
	return metadata_is_deleting(node);
}

static struct node_row *read_row(const struct value *node)
{
	const struct value *cidrs = value_path(node, "spec.podCIDRs"),
			   *labels = metadata_labels(node);
	struct node_row *row;
	struct arena a;

	arena_init(&a, 256);
	row = ARENA_NEW(&a, struct node_row);
	row->arena = a;
	row->name = metadata_name(&row->arena, node);
	row->addresses[0] = find_internal_ip(&row->arena, node, 4);
	row->addresses[1] = find_internal_ip(&row->arena, node, 16);
	row->zone = value_get_cstr(&row->arena, labels, "topology.kubernetes.io/zone");
	for (size_t i = 0; i < value_count(cidrs) && i < NODE_CIDRS_MAX; i++)
		add_cidr(row, value_at(cidrs, i));
	if (row->cidr_count == 0)
		add_cidr(row, value_path(node, "spec.podCIDR"));
	read_ips(node, row);
	row->leaving = is_leaving(node);
	row->excluded =
		value_get(labels, "node.kubernetes.io/exclude-from-external-load-balancers") !=
		NULL;
	row->unreachable = node_unreachable(node) != NULL;
	row->knows_proxies = value_list_has(value_path(node, "status.declaredFeatures"),
					    BYTES_STR(PROXY_POD_FEATURE));
	row->seen = true;
	return row;
}

static bool is_same(const struct node_row *a, const struct node_row *b)
{
	if (strcmp(a->addresses[0], b->addresses[0]) != 0 ||
	    strcmp(a->addresses[1], b->addresses[1]) != 0 || strcmp(a->zone, b->zone) != 0 ||
	    a->cidr_count != b->cidr_count || a->ip_count != b->ip_count ||
	    a->leaving != b->leaving || a->excluded != b->excluded ||
	    a->unreachable != b->unreachable || a->knows_proxies != b->knows_proxies)
		return false;
	for (size_t i = 0; i < a->ip_count; i++)
		if (ip_cmp(&a->ips[i], &b->ips[i]) != 0)
			return false;
	for (size_t i = 0; i < a->cidr_count; i++)
		if (strcmp(a->cidrs[i], b->cidrs[i]) != 0)
			return false;
	return true;
}

bool node_rows_put(struct node_rows *n, const struct value *node)
{
	struct node_row *row = read_row(node), *old = map_get(&n->rows, BYTES_STR(row->name));

	if (old != NULL && is_same(old, row)) {
		old->seen = true;
		row_free(row);
		return false;
	}
	map_remove(&n->rows, BYTES_STR(row->name));
	row_free(old);
	map_set(&n->rows, BYTES_STR(row->name), row);
	return true;
}

bool node_rows_remove(struct node_rows *n, struct bytes name)
{
	struct node_row *row = map_remove(&n->rows, name);

	row_free(row);
	return row != NULL;
}

void node_rows_mark(struct node_rows *n)
{
	MAP_FOR(struct node_row, p, &n->rows)
		p->seen = false;
}

void node_rows_sweep(struct node_rows *n)
{
	size_t pos = 0;
	struct bytes key;
	void *p;

	while (map_next(&n->rows, &pos, &key, &p))
		if (!((struct node_row *)p)->seen)
			node_rows_remove(n, key);
}

const struct node_row *node_rows_get(const struct node_rows *n, const char *name)
{
	return map_get(&n->rows, BYTES_STR(name));
}

void node_rows_deinit(struct node_rows *n)
{
	MAP_FOR(void, p, &n->rows)
		row_free(p);
	map_deinit(&n->rows);
}
