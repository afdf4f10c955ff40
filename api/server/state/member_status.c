/* SPDX-License-Identifier: Apache-2.0 */
/* step: the members of the store in a reply of State/Status. */
#include "api/server/state/member_status.h"

static Tripod__V1__MemberStatus *describe_member(struct arena *a, const struct store_status *st,
						 const struct store_member *m)
{
	Tripod__V1__MemberStatus *out = ARENA_NEW(a, Tripod__V1__MemberStatus);
	bool is_self = m->id == st->member_id;

	tripod__v1__member_status__init(out);
	out->name = (char *)m->name;
	out->id = m->id;
	out->role = (char *)store_member_role(st, m);
	out->witness = m->witness;
	out->api = (char *)m->api_url;
	out->etcd = (char *)m->client_url;
	out->peer = (char *)m->peer_url;
	out->version = (char *)m->version;
	out->term = is_self ? st->term : m->reported.term;
	out->applied = is_self ? st->applied_index : m->reported.applied;
	out->certificates_expire_s = m->reported.certificate_expires_s;
	out->repairs = is_self ? st->repairs : m->reported.repairs;
	out->disk_full = m->disk_full;
	out->diverged = m->has_diverged;
	out->cas = m->reported.ca_id;
	return out;
}

void member_status_fill(struct arena *a, const struct store_status *st,
			Tripod__V1__ClusterStatus *reply)
{
	reply->member = arena_alloc(a, (st->member_count + 1) * sizeof(Tripod__V1__MemberStatus *));
	reply->n_member = st->member_count;
	for (size_t i = 0; i < st->member_count; i++) {
		reply->member[i] = describe_member(a, st, &st->members[i]);
		if (st->members[i].id == st->member_id)
			reply->self = reply->member[i];
	}
	reply->ready = st->ready;
	if (!st->alarm_nospace)
		return;
	reply->alarm = ARENA_NEW(a, char *);
	reply->alarm[reply->n_alarm++] = (char *)"NOSPACE";
}
