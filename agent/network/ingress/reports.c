/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: problems -> those that are new -> events of the Ingresses.
 *
 * All nodes find the same problems, so only the first node in the status of an Ingress reports them. If that
 * has the address of a pool, the first node behind the address does.
 */
#include "agent/network/ingress/reports.h"

#include "base/log.h"

#define LOG_COMPONENT "ingress"

static bool is_first_behind_pool(const struct services *services)
{
	const struct service *service = services_get(
		services, BYTES_STR(INGRESS_SERVICE_NAMESPACE "/" INGRESS_SERVICE_NAME));

	if (service == NULL)
		return false;
	LIST_FOR(link, &service->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		if (slice->endpoint_count > 0 && slice->endpoints[0].local)
			return true;
	}
	return false;
}

static bool is_own_task(const struct ingress_reports *r, const struct ingress_problem *p)
{
	for (size_t i = 0; i < ARRAY_SIZE(r->addresses); i++)
		if (r->addresses[i] != NULL && strcmp(r->addresses[i], p->row->first_address) == 0)
			return true;
	return strcmp(p->reason, INGRESS_REFUSED_REASON) == 0;
}

static void emit_problem(struct ingress_reports *r, const struct ingress_problem *p)
{
	const char *key = (const char *)p->row->key.data;
	const struct event_about about = { .api_version = "networking.k8s.io/v1",
					   .kind = "Ingress",
					   .ns = p->row->ns,
					   .name = key + strlen(p->row->ns) + 1,
					   .uid = p->row->uid };

	log_warn("an Ingress is not served as written", LOG_STR("ingress", key),
		 LOG_STR("why", p->message));
	if (r->events == NULL)
		r->events = events_open(r->client, r->clock, "tripod-ingress", r->node);
	events_emit_because(r->events, &about, EVENT_WARNING, p->reason, p->message, p->cause);
}

void ingress_reports_update(struct ingress_reports *r, const struct services *services,
			    const struct ingress_problems *problems)
{
	const bool reports_all = problems->count > 0 && is_first_behind_pool(services);
	struct map now = { 0 };

	for (size_t i = 0; i < problems->count; i++) {
		const struct ingress_problem *p = &problems->items[i];
		uint64_t hash =
			hash_bytes(BYTES_STR(p->row->uid)) ^ hash_bytes(BYTES_STR(p->message));

		if ((reports_all || is_own_task(r, p)) && map_set_u64(&now, hash, r) == NULL &&
		    map_get_u64(&r->reported, hash) == NULL)
			emit_problem(r, p);
	}
	map_deinit(&r->reported);
	r->reported = now;
}

void ingress_reports_deinit(struct ingress_reports *r)
{
	events_close(r->events);
	map_deinit(&r->reported);
}
