/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How a node holds its Lease, and until when each of its pods may run (docs/internals/agent/fencing.md). Pure.
 *
 *   the Lease:  UNKNOWN -read-> ABSENT -create-> HELD -renew-> HELD      after any failure: UNKNOWN
 *                       -read-> HELD, or REVOKED until masters have deleted it
 *   a pod:      UNKNOWN -read-> READ -bind-> READ                        past its deadline: LAPSED
 *
 * Each has one request at a time. Times are those of system_boot_ms, read just before the call.
 */
#ifndef AGENT_NODE_FENCING_LEASE_STEP_H
#define AGENT_NODE_FENCING_LEASE_STEP_H

#include "base/mem.h"

#define FENCING_UID_MAX 64

enum fencing_request {
	FENCING_NO_REQUEST,
	FENCING_READ,
	FENCING_CREATE,
	FENCING_WRITE, /* Renews the Lease, or binds the pod to it, if the object still has `revision`. */
};

struct fencing_answer {
	enum {
		FENCING_FAILED, /* Also if the outcome is unknown. */
		FENCING_MISSING,
		FENCING_ENDED, /* The Lease is revoked; the pod is Failed or Succeeded. */
		FENCING_FOUND,
	} result;
	/* For FOUND: the uid of the Lease, or of the Lease to which the pod is bound, or "". */
	const char *lease;
	int64_t revision;
};

/* Zeroed at first, except for lease_ms. */
struct fencing_lease {
	uint64_t lease_ms;
	enum { LEASE_UNKNOWN, LEASE_ABSENT, LEASE_HELD, LEASE_REVOKED } state;
	enum fencing_request request; /* The one in flight. */
	uint64_t sent_ms, next_ms;
	char uid[FENCING_UID_MAX];
	int64_t revision;
	uint64_t until_ms; /* From the last renewal of the Lease with this uid; 0 = none. */
};

/* Zeroed at first, except for a deadline that an earlier agent gave it. */
struct fencing_pod {
	enum {
		FENCING_POD_UNKNOWN,
		FENCING_POD_READ,
		FENCING_POD_DELETED,
		FENCING_POD_LAPSED
	} state;
	enum fencing_request request;
	uint64_t next_ms;
	unsigned writes;
	char lease[FENCING_UID_MAX]; /* To which it is bound. */
	int64_t revision;
	uint64_t deadline_ms; /* 0 = it has never been allowed to run. */
};

/* The timeout of the watchdog that suits a lease, and that of a request. */
unsigned fencing_watchdog_s(uint64_t lease_ms);
uint64_t fencing_timeout_ms(uint64_t lease_ms);
/* spec.leaseDurationSeconds: so long after a renewal was sent, the pods have stopped or the machine is reset. */
int64_t fencing_duration_s(uint64_t lease_ms, unsigned watchdog_s);

/* The caller sends the request, and reports its end by fencing_lease_answer. */
enum fencing_request fencing_lease_next(struct fencing_lease *l, uint64_t now_ms);
void fencing_lease_answer(struct fencing_lease *l, const struct fencing_answer *a);

/* Notices a lapse, or else moves the deadline. The caller passes it on to the guard. */
void fencing_pod_update(struct fencing_pod *p, const struct fencing_lease *l, uint64_t now_ms);
enum fencing_request fencing_pod_next(struct fencing_pod *p, const struct fencing_lease *l,
				      uint64_t now_ms);
void fencing_pod_answer(struct fencing_pod *p, const struct fencing_answer *a, uint64_t now_ms);
/* The time must be read after the guard has got the deadline. */
bool fencing_pod_may_run(const struct fencing_pod *p, uint64_t now_ms);

#endif
