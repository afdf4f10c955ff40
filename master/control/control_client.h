/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements api/client/client.h inside a master. Calls go to the API server of this process
 * (api/server/local.h); watches are cursors of the store, so that caches share the store's bytes.
 *
 * Watches of aggregated APIs are requests, since their objects are elsewhere.
 *
 * A client acts as one user. A watch is authorized for list and watch when it starts; the rest of
 * the request pipeline does not apply to it.
 */
#ifndef MASTER_CONTROL_CONTROL_CLIENT_H
#define MASTER_CONTROL_CONTROL_CLIENT_H

#include "api/client/client.h"
#include "api/server/local.h"
#include "base/closing.h"

struct control_client_config {
	struct loop *loop; /* Also the API server's. */
	struct store *store;
	struct api_server *server; /* Without a listener of its own: api_server_config.local_only.
				    */
	/* All three are copied. */
	const char *user;          /* "system:kube-scheduler" */
	const char *const *groups; /* NULL-terminated; system:authenticated is added. */
	const char *user_agent;    /* Its first word becomes the manager in managedFields. */
};
struct client *control_client_new(const struct control_client_config *config);
/*
 * Ends all watches without further events, and all calls with CLOSED. Then calls closed(data), not
 * inside this call, and frees the client. A NULL client calls closed at once. Before the API server
 * closes.
 */
void control_client_close(struct client *c, void (*closed)(void *data), void *data);

/* This member is connected to a leader again: watches in back-off resume at once. */
void control_client_wake(struct client *c);
/*
 * Delivers events up to `ms` later, and skips states of objects that have changed again: for caches
 * of a master that does not lead. 0, as at first: delivers them at once, beginning with all that
 * wait, inside this call.
 */
void control_client_set_lag(struct client *c, uint64_t ms);

/* Shared with control_watch.c. */
struct control_client {
	struct client client;
	struct loop *loop;
	struct store *store;
	struct api_server *server;
	struct arena arena; /* The user. */
	struct user user;
	const char *user_agent;
	struct list calls, watches;
	struct list remotes; /* Watches of aggregated APIs. */
	uint64_t lag_ms;     /* control_client_set_lag */
	struct loop_later later;
	struct closing closing;
};
void control_watch_begin(struct client *client, struct client_watch *watch);
void control_watch_end(struct client *client, struct client_watch *watch);
/* The same for aggregated APIs (control_remote.c). */
void control_remote_begin(struct client *client, struct client_watch *watch);
void control_remote_end(struct client *client, struct client_watch *watch);
void control_remote_end_all(struct control_client *c);
/* A call or watch has ended, for which a closing client may have waited. */
void control_client_check(struct control_client *c);
/* A write has completed: every watch reports its progress, also those that it does not affect. */
void control_watch_progress(struct control_client *c);

#endif
