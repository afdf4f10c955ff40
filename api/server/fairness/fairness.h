/* SPDX-License-Identifier: Apache-2.0 */
/*
 * API Priority and Fairness (docs/internals/api/fair-shares.md): FlowSchemas put requests into priority levels, which
 * have seats and queues. Each server with clients from the network has its own, on its loop.
 *
 *   authenticate -> fairness_classify -> flow_enter -> authorize -> body -> fairness_admit -> verb
 *
 * flow_leave and flow_release give the seats back. A waiting request holds its place of flow.h, so
 * the limits there bound the memory of all queues.
 */
#ifndef API_SERVER_FAIRNESS_FAIRNESS_H
#define API_SERVER_FAIRNESS_FAIRNESS_H

#include "api/server/request.h"

struct fairness;
void fairness_free(struct fairness *f); /* After all requests. NULL is fine. */

/* Finds the level of an authenticated request, and names it in the response. flow_release must follow. */
void fairness_classify(struct api_request *r);
/*
 * Calls `admitted` inside this call or in a later turn, with NULL or with TOO_MANY_REQUESTS, which it
 * owns. Not if the request has lost its client by then. A request that was admitted passes again.
 */
void fairness_admit(struct api_request *r, void (*admitted)(struct api_request *r, struct err *e));

/* Serves /debug/api_priority_and_fairness/; false: no such path. (dump.c) */
bool fairness_dump_serve(struct api_request *r);

#endif
