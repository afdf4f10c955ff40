/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of lease_step.h as API calls, and their answers. Pure. */
#ifndef AGENT_NODE_FENCING_LEASE_CALL_H
#define AGENT_NODE_FENCING_LEASE_CALL_H

#include "agent/node/fencing/lease_step.h"
#include "api/client/client.h"

/* These two set verb, target and body of the call, in the arena. The names are borrowed. */
void fencing_call_lease(struct arena *a, const struct fencing_lease *l, const char *node,
			int64_t duration_s, int64_t wall_ms, struct client_call *ret);
void fencing_call_pod(struct arena *a, const struct fencing_pod *p, const struct fencing_lease *l,
		      const char *ns, const char *name, int64_t wall_ms, struct client_call *ret);

struct fencing_answer fencing_read_lease(struct arena *a, const struct client_answer *answer);
struct fencing_answer fencing_read_pod(struct arena *a, const struct client_answer *answer,
				       const char *uid);

#endif
