/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the departure of a pod.
 *
 *   BEGUN -> IN_USE -> SPREADING -> SETTLING -> OVER
 *        '-> OVER, if the pod is no endpoint
 *
 * The last endpoint of a Service stays in use while it terminates (proxy_backends.c). So its pod serves on until a
 * replacement is ready, or its wait is over.
 */
#include "agent/network/departure/departure_step.h"

enum listing { LISTED_NOWHERE, LISTED_UNUSED, LISTED_IN_USE };

/* In other Services the endpoint stays until the pod has ended, so waiting would be in vain. */
static bool follows_pods(const struct service *row)
{
	return row->present && row->spec->has_selector && !row->spec->publish_not_ready;
}

/* With a traffic policy Local, only a pod of the same node takes the traffic over. */
static bool has_successor(const struct service *row, uint8_t ip_len)
{
	const bool must_be_local = row->spec->internal_local || row->spec->external_local;

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		for (size_t i = 0; i < slice->endpoint_count && slice->ip_len == ip_len; i++)
			if (slice->endpoints[i].ready &&
			    (slice->endpoints[i].local || !must_be_local))
				return true;
	}
	return false;
}

static enum listing judge_use(const struct address_use *use, const char *pod)
{
	const struct endpoint *e = use->endpoint;

	if (e == NULL || strcmp(e->pod, pod) != 0 || !follows_pods(use->service))
		return LISTED_NOWHERE;
	if (e->ready ||
	    (e->serving && e->terminating && !has_successor(use->service, e->address.len)))
		return LISTED_IN_USE;
	return LISTED_UNUSED;
}

static enum listing find_listing(const struct pod_departure *d, const struct services *s)
{
	enum listing most = LISTED_NOWHERE;

	for (size_t i = 0; i < d->ip_count; i++) {
		const struct address_use *first = services_find_address(s, &d->ips[i]);

		if (first == NULL)
			continue;
		most = max(most, judge_use(first, d->name));
		LIST_FOR(link, &first->ring) {
			if (most == LISTED_IN_USE)
				return most;
			most = max(most, judge_use(container_of(link, struct address_use, ring),
						   d->name));
		}
	}
	return most;
}

void departure_step(struct pod_departure *d, const struct services *s, int64_t everywhere,
		    uint64_t now_ms)
{
	if (d->state == DEPARTURE_BEGUN && s->known)
		d->state = find_listing(d, s) == LISTED_NOWHERE ? DEPARTURE_OVER : DEPARTURE_IN_USE;
	if (d->state == DEPARTURE_IN_USE && find_listing(d, s) != LISTED_IN_USE) {
		d->state = DEPARTURE_SPREADING;
		d->revision = s->changed_revision;
	}
	if (d->state == DEPARTURE_SPREADING && everywhere >= d->revision) {
		d->state = DEPARTURE_SETTLING;
		d->settled_ms = now_ms + DEPARTURE_SETTLE_MS;
	}
	if (d->state == DEPARTURE_SETTLING && now_ms >= d->settled_ms)
		d->state = DEPARTURE_OVER;
}
