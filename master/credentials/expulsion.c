/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see expulsion.h. A stream of the API ends with its reason. A connection with a revoked certificate is
 * reset too, which also ends the sessions of nodes, the etcd API's streams, and requests that wait for a body.
 */
#include "master/credentials/expulsion.h"

#include "api/server/auth/lasting_rights.h"
#include "api/server/credentials/records.h"
#include "net/conn/conn_peer_id.h"

/* Whoever revokes their own certificate gets the reply first. Many deletions cause few reviews. */
#define DELAY_MS 250

static bool has_revoked_certificate(void *data, const struct conn *conn)
{
	const struct tls_peer *peer = conn_peer(conn);
	const struct credential c = credential_of_certificate(peer, conn_peer_id(conn));

	return peer->verified && credential_is_revoked(data, &c);
}

static void on_timer(struct loop_timer *timer)
{
	struct expulsion *x = container_of(timer, struct expulsion, timer);

	lasting_rights_review(x->api);
	api_server_abort_connections(x->api, has_revoked_certificate, x->store);
	etcd_server_abort_connections(x->etcd, has_revoked_certificate, x->store);
}

static void on_post(struct loop_post *post)
{
	struct expulsion *x = container_of(post, struct expulsion, post);

	atomic_store(&x->is_posted, false);
	if (x->api != NULL && !loop_timer_active(&x->timer))
		loop_timer_start(&x->timer, DELAY_MS);
}

void expulsion_review(struct expulsion *x)
{
	if (!atomic_exchange(&x->is_posted, true))
		loop_post(x->loop, &x->post, on_post);
}

void expulsion_start(struct expulsion *x)
{
	loop_timer_init(&x->timer, x->loop, on_timer);
}

void expulsion_stop(struct expulsion *x)
{
	loop_timer_stop(&x->timer);
	x->api = NULL;
}
