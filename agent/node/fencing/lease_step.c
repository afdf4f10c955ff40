/* SPDX-License-Identifier: Apache-2.0 */
/* step: the Lease of a node and the deadlines of its pods, see lease_step.h. */
#include "agent/node/fencing/lease_step.h"

#define RENEWALS 5 /* In the time of a lease. */
#define RETRY_MS 500
/*
 * After an outage, a write that had timed out may be applied late, and the next one conflicts with it.
 * Little of the lease is left then.
 */
#define WRITE_RETRY_MS 100
/* The first attempts to bind a new pod collide with its first status, and its start waits for them. */
#define QUICK_RETRIES 2

unsigned fencing_watchdog_s(uint64_t lease_ms)
{
	return (unsigned)max(lease_ms / 5000, UINT64_C(2));
}

uint64_t fencing_timeout_ms(uint64_t lease_ms)
{
	return lease_ms / RENEWALS;
}

/*
 * The guard may decide to feed just before the deadline and then stall for almost one timeout. After that feed it
 * may stall again and die, and Linux feeds a watchdog whose file is closed. The third timeout resets the machine.
 */
int64_t fencing_duration_s(uint64_t lease_ms, unsigned watchdog_s)
{
	return (int64_t)((lease_ms + 999) / 1000) + 3 * (int64_t)watchdog_s;
}

/* False, and "", if it does not fit. */
static bool copy_uid(char to[FENCING_UID_MAX], const char *from)
{
	size_t len = strlen(from);

	to[0] = '\0';
	if (len < FENCING_UID_MAX)
		memcpy(to, from, len + 1);
	return len < FENCING_UID_MAX;
}

/* ---- the Lease ---- */

enum fencing_request fencing_lease_next(struct fencing_lease *l, uint64_t now_ms)
{
	if (l->request != FENCING_NO_REQUEST || now_ms < l->next_ms)
		return FENCING_NO_REQUEST;
	l->request = l->state == LEASE_HELD     ? FENCING_WRITE
		     : l->state == LEASE_ABSENT ? FENCING_CREATE
						: FENCING_READ;
	l->sent_ms = now_ms;
	return l->request;
}

void fencing_lease_answer(struct fencing_lease *l, const struct fencing_answer *a)
{
	const enum fencing_request request = l->request;
	/* A write that changes nothing keeps its revision, and masters would not see it. */
	const bool is_renewed = request != FENCING_READ && a->revision > l->revision;

	l->request = FENCING_NO_REQUEST;
	l->next_ms = l->sent_ms + RETRY_MS;
	if (a->result == FENCING_FAILED ||
	    (a->result == FENCING_MISSING && request != FENCING_READ)) {
		l->state = LEASE_UNKNOWN;
		if (request == FENCING_WRITE && l->sent_ms < l->until_ms)
			l->next_ms = l->sent_ms + WRITE_RETRY_MS;
		return;
	}
	if (a->result != FENCING_FOUND || strcmp(a->lease, l->uid) != 0)
		l->until_ms = 0;
	if (a->result == FENCING_ENDED) {
		l->state = LEASE_REVOKED;
		return;
	}
	if (a->result == FENCING_MISSING) {
		l->state = LEASE_ABSENT;
		l->revision = 0;
		l->next_ms = 0;
		return;
	}
	if (!copy_uid(l->uid, a->lease) || l->uid[0] == '\0') {
		l->state = LEASE_UNKNOWN;
		return;
	}
	l->state = LEASE_HELD;
	l->revision = a->revision;
	if (request == FENCING_READ) {
		l->next_ms = 0;
	} else if (is_renewed) {
		l->until_ms = l->sent_ms + l->lease_ms;
		l->next_ms = l->sent_ms + l->lease_ms / RENEWALS;
	}
}

/* ---- pods ---- */

/* Masters delete only a pod that is past its deadline, so they have not deleted one that still has time. */
static bool is_covered(const struct fencing_pod *p, const struct fencing_lease *l)
{
	return p->state == FENCING_POD_DELETED ||
	       (p->state == FENCING_POD_READ && strcmp(p->lease, l->uid) == 0);
}

void fencing_pod_update(struct fencing_pod *p, const struct fencing_lease *l, uint64_t now_ms)
{
	if (p->deadline_ms != 0 && now_ms >= p->deadline_ms)
		p->state = FENCING_POD_LAPSED;
	else if (is_covered(p, l) && l->until_ms > now_ms)
		p->deadline_ms = max(p->deadline_ms, l->until_ms);
}

enum fencing_request fencing_pod_next(struct fencing_pod *p, const struct fencing_lease *l,
				      uint64_t now_ms)
{
	if (p->request != FENCING_NO_REQUEST || p->state == FENCING_POD_LAPSED ||
	    now_ms < p->next_ms || l->until_ms <= now_ms || is_covered(p, l))
		return FENCING_NO_REQUEST;
	p->request = p->state == FENCING_POD_READ ? FENCING_WRITE : FENCING_READ;
	return p->request;
}

void fencing_pod_answer(struct fencing_pod *p, const struct fencing_answer *a, uint64_t now_ms)
{
	const bool was_read = p->request == FENCING_READ;

	p->request = FENCING_NO_REQUEST;
	if (p->state == FENCING_POD_LAPSED)
		return;
	p->next_ms = now_ms + RETRY_MS;
	if (was_read ? a->result == FENCING_FOUND : p->writes++ < QUICK_RETRIES)
		p->next_ms = 0;
	if (a->result == FENCING_FOUND) {
		p->state = FENCING_POD_READ;
		p->revision = a->revision;
		copy_uid(p->lease, a->lease);
	} else if (a->result != FENCING_FAILED && now_ms < p->deadline_ms) {
		p->state = FENCING_POD_DELETED; /* It needs its grace period. */
	} else {
		p->state = FENCING_POD_UNKNOWN;
	}
}

bool fencing_pod_may_run(const struct fencing_pod *p, uint64_t now_ms)
{
	return p->state != FENCING_POD_LAPSED && now_ms < p->deadline_ms;
}
