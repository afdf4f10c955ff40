/* SPDX-License-Identifier: Apache-2.0 */
/* step: nodes that cannot protect copies of replicated volumes, and volumes in clear text. [fields: unchecked] */
#include "api/machinery/tripod/replicated.h"
#include "api/machinery/tripod/volumes/replicated_closed.h"
#include "api/machinery/tripod/wireguard_key.h"
#include "health/judge.h"

#define PORT_ADVICE "open 8474/UDP (WireGuard) between the nodes"

static void judge_closed_node(struct judge *j, const struct value *node)
{
	const struct value *why = metadata_annotation(node, REPLICATED_CLOSED_NOTE);
	const char *name = metadata_name(j->a, node);

	if (value_is(why, CLOSED_FOR_SILENCE))
		JUDGE(j, NodeTakesNoCopies, WARNING, name,
		      "the node takes no new copies of volumes: WireGuard reaches no other node",
		      PORT_ADVICE "; 'tripod check' prints the commands for a machine's firewall");
	else if (value_is(why, CLOSED_FOR_WIREGUARD) || value_is(why, CLOSED_FOR_INTEGRITY))
		JUDGE(j, NodeTakesNoCopies, WARNING, name,
		      arena_printf(j->a,
				   "the node takes no new copies of volumes: its kernel lacks the "
				   "module %s",
				   value_cstr(j->a, why)),
		      CLOSED_MODULE_ADVICE);
}

static bool is_used_in_cluster(const struct judge *j)
{
	VALUE_FOR(claim, judge_list(j, "persistentvolumeclaims"))
		if (value_is(value_path(claim, "spec.storageClassName"), REPLICATED_CLASS))
			return true;
	return value_count(judge_list(j, "replicatedvolumes")) > 0;
}

/* Inside WireGuard a copy has an address of that device. */
static bool is_in_clear_text(const struct value *node, const struct volume_copy *c)
{
	VALUE_FOR(item, value_path(node, "status.addresses"))
		if (value_is(value_get(item, "address"), c->address))
			return true;
	return false;
}

static const char *advise_encryption(const struct judge *j, const char *writer, const char *holder)
{
	const char *const ends[] = { writer, holder };

	for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
		const struct value *node = judge_find(j, "nodes", "", ends[i]);

		if (value_list_has(value_path(node, "status.declaredFeatures"),
				   BYTES_STR(WG_COPIES_FEATURE)))
			continue;
		if (value_is(metadata_annotation(node, REPLICATED_CLOSED_NOTE),
			     CLOSED_FOR_WIREGUARD))
			return arena_printf(j->a, "give node %s a kernel with the module wireguard",
					    ends[i]);
		return arena_printf(j->a, "upgrade node %s", ends[i]);
	}
	return "if this lasts while all copies are current, " PORT_ADVICE;
}

static void judge_transport(struct judge *j, const struct value *volume)
{
	const struct replicated_record r = replicated_read(j->a, volume);

	if (r.writer[0] == '\0')
		return;
	COPIES_FOR(c, &r) {
		if (c->state == COPY_REMOVED || strcmp(c->node, r.writer) == 0 ||
		    !is_in_clear_text(judge_find(j, "nodes", "", c->node), c))
			continue;
		JUDGE(j, VolumeInClearText, WARNING,
		      r.claim[0] != '\0' ? r.claim : metadata_name(j->a, volume),
		      arena_printf(j->a,
				   "the volume's data travels in clear text from node %s to %s",
				   r.writer, c->node),
		      advise_encryption(j, r.writer, c->node),
		      .resource = judge_name_claims(j, r.claim));
		return;
	}
}

void judge_copy_protection(struct judge *j)
{
	if (!is_used_in_cluster(j))
		return;
	VALUE_FOR(node, judge_list(j, "nodes"))
		judge_closed_node(j, node);
	VALUE_FOR(volume, judge_list(j, "replicatedvolumes"))
		judge_transport(j, volume);
}
