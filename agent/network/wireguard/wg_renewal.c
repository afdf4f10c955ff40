/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the life of a key. The device changes to a new key only when the Node shows it, so the old one
 * keeps working while no master answers. An agent that ends in between finds a wrong key in its Node.
 */
#include "agent/network/wireguard/wg_renewal.h"

#include "api/machinery/timestamp.h"
#include "base/encoding.h"

/* A node that is down may only be cut off from the masters, and would miss the new key. */
#define POSTPONE_S ((int64_t)7 * 86400)
/* Bounds the renewals if every new key is copied or overwritten. */
#define PAUSE_S 60

/*
 * While the Node showed another key, peers forgot our session and endpoint. They cannot call a node
 * behind NAT, whose kernel keeps that session for two minutes unless the key changes.
 */
static enum wg_renewal_action repair_node(const struct wg_renewal *r)
{
	if (r->node->behind_nat && !r->member_down && r->since_renewal_s >= PAUSE_S)
		return WG_KEY_RENEW;
	return WG_KEY_PUBLISH;
}

enum wg_renewal_action wg_renewal_step(const struct wg_renewal *r)
{
	int64_t left_s = r->node->renew_s - r->wall_s;

	if (wg_key_is_set(&r->next))
		return wg_key_eq(&r->node->key, &r->next) ? WG_KEY_SWITCH : WG_KEY_PUBLISH;
	if (!wg_key_eq(&r->node->key, &r->key))
		return repair_node(r);
	/* Agents that start later cannot tell the copy from the original. */
	if (r->key_copied && r->since_renewal_s >= PAUSE_S)
		return WG_KEY_RENEW;
	/* A peer that follows 5 s late would lose its copy. Only an administrator may risk that. */
	if (r->has_connections && r->node->renew_s != 0)
		return WG_KEY_KEEP;
	if (left_s > WG_KEY_LIFETIME_S + POSTPONE_S) /* The clock was wrong. */
		return WG_KEY_RENEW;
	return left_s + (r->member_down ? POSTPONE_S : 0) <= 0 ? WG_KEY_RENEW : WG_KEY_KEEP;
}

void wg_renewal_patch(const struct wg_key *key, int64_t wall_s, struct buf *out)
{
	/* Up to 18 hours, so that nodes which booted together do not renew together. */
	int64_t early_s = key->bytes[0] << 8 | key->bytes[1];
	const struct timestamp at = { .seconds = wall_s + WG_KEY_LIFETIME_S - early_s };
	char text[TIMESTAMP_TEXT_MAX];

	timestamp_format(&at, false, text);
	buf_add_str(out, "{\"metadata\":{\"annotations\":{\"" WG_KEY_NOTE "\":\"");
	buf_add_base64(out, wg_key_bytes(key));
	buf_printf(out, "\",\"" WG_RENEW_NOTE "\":\"%s\"}}}", text);
}
