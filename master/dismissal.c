/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see dismissal.h. It uses only the store's last status, so it works while the store hangs. */
#define LOG_COMPONENT "master"
#include "master/dismissal.h"

#include "api/server/session/session_table.h"
#include "base/log.h"

/* Programs of this machine connect from the virtual IP itself, and can reach no other master there. */
static bool uses_virtual_ip(void *data, const struct conn *conn)
{
	const struct dismissal *d = data;
	struct ip own, remote;

	return conn_ips(conn, &own, &remote) && !ip_eq(&own, &remote) &&
	       (ip_eq(&own, &d->virtual_ips[0]) || ip_eq(&own, &d->virtual_ips[1]));
}

static bool is_any_connection(void *data, const struct conn *conn)
{
	return true;
}

bool dismissal_refuses(void *dismissal, const struct conn *conn)
{
	const struct dismissal *d = dismissal;

	return d->refuses_virtual_ip && uses_virtual_ip(dismissal, conn);
}

static struct dismissal_facts read_facts(const struct dismissal *d)
{
	struct store_status st;

	store_status_get(d->config->store, &st);
	return (struct dismissal_facts){
		.has_other_masters = store_master_count(&st) > 1,
		.is_ready = st.ready,
		.holds_virtual_ip = d->config->vip != NULL && vip_is_held(d->config->vip),
		.own = fitness_table_own(session_table_fitness(d->config->sessions)),
		.now_ms = loop_now_ms(d->loop)
	};
}

static void on_timer(struct loop_timer *timer)
{
	struct dismissal *d = container_of(timer, struct dismissal, timer);
	const struct dismissal_facts facts = read_facts(d);
	const struct dismissal_plan plan = dismissal_step(&d->state, &facts);
	size_t ended = 0;

	d->refuses_virtual_ip = plan.refuses_virtual_ip;
	etcd_server_refuse_streams(d->etcd, plan.refuses_streams);
	if (plan.ends_streams)
		etcd_server_end_streams(d->etcd);
	if (plan.ends_all || (plan.ends_virtual_ip && d->config->vip != NULL))
		ended = api_server_abort_connections(
			d->api, plan.ends_all ? is_any_connection : uses_virtual_ip, d);
	if (ended > 0)
		log_info("sent clients to other masters", LOG_UINT("connections", ended),
			 LOG_STR("why", plan.ends_all ? "this master cannot serve"
						      : "it does not hold the virtual IP"));
	if (plan.again_ms != 0)
		loop_timer_start(timer, plan.again_ms);
}

static void on_post(struct loop_post *post)
{
	struct dismissal *d = container_of(post, struct dismissal, post);

	atomic_store(&d->is_posted, false);
	if (d->api != NULL)
		on_timer(&d->timer);
}

void dismissal_review(struct dismissal *d)
{
	if (!atomic_exchange(&d->is_posted, true))
		loop_post(d->loop, &d->post, on_post);
}

void dismissal_start(struct dismissal *d)
{
	const struct config *c = d->config->config;

	ip_parse(BYTES_STR(c->virtual_ip ?: ""), &d->virtual_ips[0]);
	ip_parse(BYTES_STR(c->other_virtual_ip ?: ""), &d->virtual_ips[1]);
	loop_timer_init(&d->timer, d->loop, on_timer);
}

void dismissal_stop(struct dismissal *d)
{
	loop_timer_stop(&d->timer);
	d->api = NULL;
}
