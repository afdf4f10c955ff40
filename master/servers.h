/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API and etcd servers of a master, and their event loops:
 *
 *  - N loops with a listener each on the API and etcd ports (SO_REUSEPORT);
 *  - one for administrators on this machine, with a Unix socket and no limits on requests;
 *  - one without listener for long-running requests that the others hand over.
 *
 * Unless stated otherwise, functions are called on the main thread.
 */
#ifndef MASTER_SERVERS_H
#define MASTER_SERVERS_H

#include "api/server/server.h"
#include "daemon/config/config.h"
#include "master/certificates.h"
#include "master/vip.h"

/* Everything is borrowed until master_servers_free. */
struct master_servers_config {
	const struct config *config;
	struct master_certificates *certificates;
	struct store *store;
	const struct vault *vault;
	struct api_auth *auth;
	struct session_table *sessions;
	struct custom_kinds *kinds;
	struct aggregate_documents *aggregated;
	struct audit_log *audit; /* NULL: none. */
	struct login *login;
	struct old_certificates *old_certificates, *old_etcd_certificates;
	const struct join_authority *join;
	struct orders_handler *orders;
	const struct server_keys *keys;
	const struct vip *vip; /* NULL: none is configured. */
};

struct master_servers;
/* Opens the listeners; requests are served after master_servers_start. After an error the process
 * exits, so nothing is undone. */
struct err *master_servers_open(const struct master_servers_config *config,
				struct master_servers **ret) MUST_CHECK;
/* Starts a thread for each loop. */
void master_servers_start(struct master_servers *s);
/* A fact of dismissal_step.h may have changed. Any thread, until master_servers_free. */
void master_servers_review(struct master_servers *s);
/* Ends the streams of credentials that have ended. Any thread, until the servers are freed. */
void master_servers_expel(struct master_servers *s);
/* Stops accepting, and waits some seconds for requests in flight. Before auth and store are closed. */
void master_servers_close(struct master_servers *s);
/* Ends the threads. After the store is closed, since it posts events to the loops. */
void master_servers_free(struct master_servers *s);

#endif
