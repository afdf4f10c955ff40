/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads Nodes into rows. Nodes write these fields themselves; invalid ones count as absent. */
#include "agent/network/wireguard/wg_nodes.h"

#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "base/encoding.h"

#define KEY_TEXT_BYTES 44

static void read_key(struct bytes text, struct wg_key *ret)
{
	uint8_t raw[BASE64_DECODED_MAX(KEY_TEXT_BYTES)];
	size_t len;

	if (text.len == KEY_TEXT_BYTES && base64_decode(text, raw, &len) &&
	    len == sizeof(ret->bytes))
		memcpy(ret->bytes, raw, len);
}

static int64_t read_time(const struct value *text)
{
	struct timestamp t;
	scoped_err struct err *e = timestamp_parse(value_bytes(text), false, &t);

	return e == NULL ? t.seconds : 0;
}

static void read_addresses(const struct value *node, const char *type, struct ip ret[2])
{
	VALUE_FOR(item, value_path(node, "status.addresses")) {
		struct ip ip = { 0 };

		if (value_is(value_get(item, "type"), type) &&
		    ip_parse_sloppy(value_get_bytes(item, "address"), &ip) &&
		    ip_is_global_unicast(&ip) && ret[ip_is_v6(&ip)].len == 0)
			ret[ip_is_v6(&ip)] = ip;
	}
}

static void read_row(const struct value *node, struct wg_node *row)
{
	const struct value *cidrs = value_path(node, "spec.podCIDRs");
	const struct value *taints = value_path(node, "spec.taints");
	const struct value *features = value_path(node, "status.declaredFeatures");
	struct bytes zone = value_bytes(metadata_label(node, "topology.kubernetes.io/zone"));

	read_key(value_bytes(metadata_annotation(node, WG_KEY_NOTE)), &row->key);
	row->renew_s = read_time(metadata_annotation(node, WG_RENEW_NOTE));
	row->created_s = read_time(value_path(node, "metadata.creationTimestamp"));
	read_addresses(node, "InternalIP", row->internal);
	read_addresses(node, "ExternalIP", row->external);
	for (size_t i = 0; i < value_count(cidrs); i++) {
		struct cidr c = { 0 };

		if (cidr_parse_network(value_bytes(value_at(cidrs, i)), &c))
			row->pods[ip_is_v6(&c.ip)] = c;
	}
	VALUE_FOR(taint, taints) {
		const struct value *key = value_get(taint, "key");

		row->down |= value_is(key, "node.kubernetes.io/unreachable") ||
			     value_is(key, "node.kubernetes.io/not-ready");
	}
	VALUE_FOR(feature, features) {
		row->behind_nat |= value_is(feature, NODE_TUNNEL_FEATURE);
		row->takes_copies |= value_is(feature, WG_COPIES_FEATURE);
	}
	row->relay_label = metadata_label(node, WG_RELAY_LABEL) != NULL;
	if (zone.len > 0 && zone.len < sizeof(row->zone))
		memcpy(row->zone, zone.data, zone.len);
}

bool wg_nodes_put(struct wg_nodes *n, const struct value *node)
{
	struct bytes name = metadata_name_bytes(node);
	scoped_free struct wg_node *old = map_remove(&n->rows, name);
	struct wg_node *row = mem_zalloc(sizeof(*row) + name.len + 1);
	char *at = row->name;

	bytes_put_text(&at, name);
	read_row(node, row);
	row->key_order =
		old != NULL && wg_key_eq(&old->key, &row->key) ? old->key_order : ++n->key_count;
	row->seen = true;
	map_set(&n->rows, BYTES(row->name, name.len), row);
	return old == NULL || memcmp(old, row, offsetof(struct wg_node, name)) != 0;
}

void wg_nodes_remove(struct wg_nodes *n, struct bytes name)
{
	free(map_remove(&n->rows, name));
}

void wg_nodes_mark(struct wg_nodes *n)
{
	MAP_FOR(struct wg_node, row, &n->rows)
		row->seen = false;
}

void wg_nodes_sweep(struct wg_nodes *n)
{
	struct bytes name;
	void *p;

	for (size_t pos = 0; map_next(&n->rows, &pos, &name, &p);)
		if (!((struct wg_node *)p)->seen)
			wg_nodes_remove(n, name);
}

bool wg_nodes_set_partners(struct wg_nodes *n, const char *const *names, size_t count)
{
	struct map old = n->partners;
	bool changed = false;

	n->partners = (struct map){ 0 };
	for (size_t i = 0; i < count; i++) {
		char *name;

		if (map_get(&n->partners, BYTES_STR(names[i])) != NULL)
			continue;
		name = map_remove(&old, BYTES_STR(names[i]));
		changed |= name == NULL;
		name = name ?: mem_strdup(names[i]);
		map_set(&n->partners, BYTES_STR(name), name);
	}
	changed |= old.count > 0;
	MAP_FOR(char, name, &old)
		free(name);
	map_deinit(&old);
	return changed;
}

void wg_nodes_deinit(struct wg_nodes *n)
{
	wg_nodes_set_partners(n, NULL, 0);
	wg_nodes_mark(n);
	wg_nodes_sweep(n);
	map_deinit(&n->rows);
}
