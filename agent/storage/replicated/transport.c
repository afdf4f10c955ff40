/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: a copy in clear text moves into the tunnel once that is known to work, and any other starts
 * there. It leaves only for a writer that cannot use the tunnel at all. Silence is no such reason,
 * since anyone on the path could cause it.
 *
 * A new address cuts the connection. So a holder moves only between sessions, and the writer ends a
 * session for that, since it alone knows whether another copy serves.
 */
#include "agent/storage/replicated/transport.h"

/* By then the holder has seen the same handshake, and a copy that has moved before has kept working. */
#define MOVE_AFTER_MS 10000

bool transport_is_tunnel(const struct volume_copy *c)
{
	struct ip reported, inside;

	if (!ip_parse(BYTES_STR(c->address), &reported))
		return false;
	inside = wg_copy_address(c->node, ip_is_v6(&reported));
	return ip_eq(&reported, &inside);
}

static bool is_usable(const struct wg_contact *c)
{
	return c->is_known && c->takes_copies && c->answers;
}

static bool reaches_other_holders(const struct transport_view *v)
{
	const struct replicated_record *r = v->record;

	for (size_t i = 0; i < r->count; i++)
		if (strcmp(r->copies[i].node, v->node) != 0 && r->copies[i].state != COPY_REMOVED &&
		    !is_usable(&v->holders[i]))
			return false;
	return r->count > 1;
}

bool transport_chooses_tunnel(const struct transport_view *v)
{
	const struct volume_copy *c = replicated_copy_on(v->record, v->node);
	const char *writer = v->record->writer;
	bool is_clear, is_served;

	if (c == NULL)
		return true;
	is_clear = strcmp(c->address, v->address) == 0;
	is_served = c->served_session == c->session;
	if (!v->may_write) /* That call may report the session as served. */
		return !is_clear;
	/* Nobody uses the address now. The next writer might come before a handshake does. */
	if (writer[0] == '\0' || strcmp(writer, v->node) == 0)
		return !is_clear ||
		       ((writer[0] == '\0' || v->has_own_gate) && reaches_other_holders(v));
	if (!v->writer.is_known)
		return !is_clear;
	/* After a downgrade, the kernel of the writer keeps its connection. */
	if (!v->writer.takes_copies)
		return !is_clear && is_served && v->writer.answers;
	return !is_clear || (!is_served && v->writer.answers);
}

int64_t transport_find_outdated(const struct transport_view *v, struct transport_memory *m)
{
	const struct replicated_record *r = v->record;
	const bool may_move =
		strcmp(r->writer, v->node) == 0 && replicated_count(r, COPY_CURRENT) == r->count;
	int64_t session = 0;

	for (size_t i = 0; may_move && i < r->count && session == 0; i++) {
		const struct volume_copy *c = &r->copies[i];

		if (strcmp(c->node, v->node) != 0 && !transport_is_tunnel(c) &&
		    is_usable(&v->holders[i]))
			session = c->session;
	}
	if (session != m->session)
		*m = (struct transport_memory){ session, v->now_ms };
	return v->now_ms >= m->since_ms + MOVE_AFTER_MS ? session : 0;
}
