/* SPDX-License-Identifier: Apache-2.0 */
/* Queries of a node's system log, GET /logs/?query=NAME: kubelet's NodeLogQuery. */
#ifndef AGENT_SERVER_NODE_LOG_QUERY_H
#define AGENT_SERVER_NODE_LOG_QUERY_H

#include "agent/server/server_impl.h"

#define NODE_LOG_SERVICES_MAX 4
#define NODE_LOG_OPTIONS_MAX  5

/* Has a file or services, or neither if the request is no query. */
struct node_log_query {
	const char *file; /* Relative to /var/log; NULL = none. */
	const char *services[NODE_LOG_SERVICES_MAX];
	size_t service_count;
	const char *options[NODE_LOG_OPTIONS_MAX]; /* For journalctl: "--lines=3". */
	size_t option_count;
};

/* ---- node_log_query.c; pure. Results are in the arena. ---- */
/* BAD_REQUEST: a malformed parameter. NOT_ACCEPTABLE: values that are not allowed. */
struct err *node_log_query_parse(struct arena *a, const struct server_target *t,
				 struct node_log_query *ret) MUST_CHECK;
/*
 * Takes the services that the journal knows out of the query, and returns the command that prints
 * their entries; NULL if there are none. units: those of the journal, one in each line.
 */
const char **node_log_query_take_units(struct arena *a, struct node_log_query *q,
				       struct bytes units);

/* ---- node_log_services.c ---- */
/* Takes over the exchange. `a` holds the query; its content may be moved, leaving it empty. */
void node_log_send_services(struct agent_server *s, struct http_exchange *x, struct arena *a,
			    const struct node_log_query *q);

/* ---- node_log.c ---- */
/* Opens a path below /var/log for reading; -1 with errno. */
int node_log_open(const char *path);

#endif
