/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Flow control: limits requests in flight (Kubernetes' max-in-flight), their bytes and connections,
 * watches, and requests that wait for other servers. A server has its own counts and one loop.
 *
 * Each of these is a pool with shares (base/flow_pool.h). The service accounts of a namespace are a
 * group, since a team can create any number of them. Anonymous clients have pools of their own, in
 * which an address counts as a user. A client that impersonates others counts as one user. Requests
 * of system:masters need no place and have no share.
 */
#ifndef API_SERVER_FLOW_H
#define API_SERVER_FLOW_H

#include "api/server/request.h"
#include "base/flow_pool.h"
#include "net/loop/backlog.h"

/*
 * Each level has the limits for itself, whatever the FlowSchemas say. When thousands of nodes
 * report their pods at once, users are still served, and so are reports that a node is ready.
 */
enum flow_level {
	FLOW_USERS,
	FLOW_NODE_HEALTH, /* Requests of nodes for Nodes and Leases. */
	FLOW_NODES,       /* Their other requests. */
	FLOW_ANONYMOUS,
	FLOW_LEVELS,
};

/* Of a server. Zeroed = empty. */
struct flow {
	struct flow_pool reads[FLOW_LEVELS], writes[FLOW_LEVELS], bytes[FLOW_LEVELS];
	struct flow_pool watches, connections;
	struct map connections_in_use; /* struct flow_connection */
	struct flow_pool logins;       /* Requests that wait at login_gate. */
	struct map named;              /* Pools of flow_take that are in use. */
};
void flow_deinit(struct flow *f); /* After all holds were given back. */

/* auth/flow_client.c */
/* The user of a request, or who impersonates that user. NULL before authentication. */
const char *flow_caller(const struct api_request *r);
/* A user in a pool; borrows the name. */
struct flow_client flow_client_of_user(const char *name);
/* Who has sent a request, in its arena. Clients that are not authenticated, or not yet, are a group
 * of addresses. */
struct flow_client flow_client_of_sender(const struct api_request *r);
/* The name of a request in a fair_queue: its user, or the namespace of a service account. */
const char *flow_queue_name(struct arena *a, const struct api_request *r);

/* What a request holds in its priority level (fairness/fairness.h). */
struct flow_seat {
	void (*give_back)(struct flow_seat *seat); /* Also clears request_flow.seat. */
};
void flow_unseat(struct api_request *r); /* Also if it has none. */

/* Takes a place for a read, a write or a watch. TOO_MANY_REQUESTS with Retry-After. */
struct err *flow_enter(struct api_request *r) MUST_CHECK;
/* The request waits for another server and needs its place and seats no longer. A watch keeps
 * its place. */
void flow_leave(struct api_request *r);
/* Does the user of an entered request hold only a few places of its kind? */
bool flow_is_modest(const struct api_request *r);
/* Gives back all that the request holds. */
void flow_release(struct api_request *r);

/*
 * Records how many bytes an entered request holds. False: its user has more than its share, and the
 * request should be refused if that is still possible. A user's only large request is within the share.
 */
bool flow_hold_bytes(struct api_request *r, size_t bytes);
struct err *flow_bytes_error(void);

/*
 * How much of the user's name counts for time and queues. A service account goes by its namespace while
 * the other accounts there have more than a few requests, so that a team gains nothing by more accounts.
 */
size_t flow_name_len(const struct api_request *r, const char *user);
/* Charges the time of the request and of its connection to its user in this priority level; requests
 * without a user have one account. `weight` is that of net/loop/backlog.h. flow_release must follow. */
void flow_open_account(struct api_request *r, const char *level, unsigned weight);
/* How much a step of a long response may process: `bytes`, or less while its user is paced. */
size_t flow_slice_bytes(struct api_request *r, size_t bytes);
/* Runs a step of a request that may decode or encode large objects: at once, or later if the loop is
 * busy. The caller keeps the request alive; its client may disconnect meanwhile. */
void flow_run(struct api_request *r, struct backlog_item *step,
	      void (*run)(struct backlog_item *step));
/* The same at once, for a step that has already waited. Its user still pays for the time. */
void flow_run_now(struct api_request *r, struct backlog_item *step,
		  void (*run)(struct backlog_item *step));
/* Between the items of a long loop. True: the request has had its time, and `resume` is called later. */
bool flow_yield(struct api_request *r, struct backlog_item *step,
		void (*resume)(struct backlog_item *step));

/*
 * Takes one of `max` places at something that requests wait for, such as a webhook. False: none is
 * free, or the user has its share. The hold must be empty.
 */
bool flow_take(struct api_request *r, const char *pool, int64_t max, struct flow_hold *hold);
void flow_give_back(struct flow_hold *hold); /* Of flow_take. An empty hold is fine. */

/* TOO_MANY_REQUESTS with Retry-After; counts the refusal. The text is completed by ", please try again later." */
struct err *flow_error(const char *format, ...) PRINTF_LIKE(1, 2);
struct err *flow_refusal(const char *text, int retry_after_s);

#endif
