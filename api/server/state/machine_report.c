/* SPDX-License-Identifier: Apache-2.0 */
/* io: see machine_report.h. Nodes are not decoded, since each scrape visits all of them. */
#include "api/server/state/machine_report.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/storage_keys.h"
#include "api/server/verbs/prefix_state.h"
#include "base/metrics.h"
#include "proto/out/k8s_numbers.h"

static struct bytes find_condition(struct bytes node, const char *type)
{
	struct wire w = wire_open(wire_payload(node, NUMBER_OF(Node, status)));
	struct wire_field f;

	while (wire_next(&w, &f)) {
		if (f.number == NUMBER_OF(NodeStatus, conditions) && f.type == WIRE_BYTES &&
		    bytes_eq_str(wire_payload(f.payload, NUMBER_OF(NodeCondition, type)), type))
			return f.payload;
	}
	return BYTES_STR("");
}

struct value machine_report_nodes(struct store *store, struct arena *a, const char *type,
				  bool is_true)
{
	struct store_range_result all = { 0 };
	struct value found = value_object();

	prefix_range(store, a, KEYS_NODES, &all);
	for (size_t i = 0; i < all.kv_count; i++) {
		const struct bytes node = codec_envelope_message(store_kv_value(all.kvs[i]));
		const struct bytes c = find_condition(node, type);
		const struct bytes name = wire_payload(wire_payload(node, NUMBER_OF_METADATA),
						       NUMBER_OF(ObjectMeta, name));

		if (bytes_eq_str(wire_payload(c, NUMBER_OF(NodeCondition, status)), "True") ==
		    is_true)
			value_set_str(
				a, &found, arena_text(a, name),
				arena_text(a, wire_payload(c, NUMBER_OF(NodeCondition, message))));
		store_kv_unref(all.kvs[i]);
	}
	return found;
}

/* Healthy nodes have no series, so a large cluster has no more of them than a small one. */
static void write_nodes(struct store *store, const char *type, bool is_true, struct buf *out)
{
	scoped_arena a = { 0 };
	const struct value nodes = machine_report_nodes(store, &a, type, is_true);

	for (size_t i = 0; i < value_member_count(&nodes); i++)
		buf_printf(out, "tripod_node_problem{node=\"%.*s\",problem=\"%s%s\"} 1\n",
			   BYTES_ARGS(member_key(value_member_at(&nodes, i))), is_true ? "" : "Not",
			   type);
}

void machine_report_write_metrics(struct store *store, struct buf *out)
{
	struct store_status st;

	store_status_get(store, &st);
	metric_write_head(out, "tripod_master_ready",
			  "1 while this master follows a leader or leads", "gauge");
	buf_printf(out, "tripod_master_ready %d\n", st.ready);
	metric_write_head(out, "tripod_member_reachable",
			  "1 while this master reaches a master or the witness", "gauge");
	for (const struct store_member *m = st.members; m < st.members + st.member_count; m++) {
		if (m->voter)
			buf_printf(out, "tripod_member_reachable{member=\"%s\"} %d\n", m->name,
				   m->reachable || m->id == st.member_id);
	}
	metric_write_head(out, "tripod_node_problem", "1 while a node has this problem", "gauge");
	write_nodes(store, "Ready", false, out);
	write_nodes(store, "DiskPressure", true, out);
}
