/* SPDX-License-Identifier: Apache-2.0 */
/* Carries out dismissal_step.h for the API and etcd servers of one loop. */
#ifndef MASTER_DISMISSAL_H
#define MASTER_DISMISSAL_H

#include "base/ip.h"
#include "master/dismissal_step.h"
#include "master/servers.h"
#include "store/etcd/etcd_server.h"

struct dismissal {
	/* Set by the owner; borrowed. */
	const struct master_servers_config *config;
	struct loop *loop;
	struct api_server *api; /* NULL after dismissal_stop. */
	struct etcd_server *etcd;
	/* Private. */
	struct dismissal_state state;
	struct ip virtual_ips[2];
	bool refuses_virtual_ip;
	struct loop_timer timer;
	struct loop_post post;
	atomic_bool is_posted;
};

void dismissal_start(struct dismissal *d); /* Before the loop runs. */
/* A fact may have changed. Any thread, while the loop runs. */
void dismissal_review(struct dismissal *d);
/* For api_server_config.refuses. */
bool dismissal_refuses(void *dismissal, const struct conn *conn);
void dismissal_stop(struct dismissal *d); /* On the loop, before the servers close. */

#endif
