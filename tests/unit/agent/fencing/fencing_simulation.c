/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A StatefulSet of one pod on three nodes, with the decisions of agent, guard and leader as they are in the
 * product (docs/internals/agent/fencing.md). Store, network, clocks, watchdog and processes are models. A seed chooses
 * the faults. FENCING_SEEDS in the environment sets the number of seeds; --seed repeats a run.
 */
#include <stdio.h>

#include "agent/node/fencing/guard_step.h"
#include "agent/node/fencing/lease_step.h"
#include "base/rand.h"
#include "ctrl/node/fencing_decide.h"
#include "tests/lib/test.h"

#define STEP_MS   50
#define FAULTS_MS 90000
#define END_MS    (FAULTS_MS + 120000) /* By then a pod must run again. */
#define LEASE_MS  10000
#define SEEDS     2000
#define NODES     3
#define PODS      4 /* That a node remembers. */
#define MESSAGES  64
#define NEVER     UINT64_MAX

/* ---- the models ---- */

struct clock {
	uint64_t offset_ms, per_mille;
};

struct stored_lease {
	int64_t uid; /* 0: there is none. */
	int64_t revision, duration_s, heartbeat;
	bool is_revoked;
};

struct stored_pod {
	int64_t uid, revision, lease;
	int node;
	bool has_failed;
};

struct store {
	int64_t revision;
	struct stored_lease leases[NODES];
	struct stored_pod pod;
};

/* A request of an agent about its Lease (pod 0) or a pod, or one of a leader. */
struct message {
	enum { TO_STORE, TO_AGENT } way;
	uint64_t at_ms;
	int node;
	uint64_t id;   /* Of an agent's request, */
	uint64_t term; /* or of the leader. */
	enum fencing_request request;
	enum fencing_action action;
	int64_t pod, lease, revision, duration_s;
	struct fencing_answer answer;
};

struct request {
	uint64_t id, timeout_ms;
};

struct pod {
	int64_t uid; /* 0: a free place. On the disk. */
	/* In the kernel. */
	uint64_t slot_ms;
	enum { NO_PROCESS, CREATING, CREATED, STARTING, RUNNING } process;
	uint64_t runtime_ms; /* When the runtime ends its operation. */
	enum guard_volumes volumes;
	uint64_t volumes_ms; /* When the mount or the unmount ends. */
	bool cannot_be_killed;
	/* In the agent. */
	struct fencing_pod step;
	struct request request;
	bool is_deleted;
};

struct node {
	struct clock clock, watchdog_clock;
	uint64_t off_until_ms, cut_until_ms, agent_stopped_until_ms, guard_stalled_until_ms;
	enum {
		GUARD_RUNS,
		GUARD_ABOUT_TO_FEED,
		GUARD_ABOUT_TO_DIE,
		GUARD_DEAD,
		GUARD_TAKES_OVER
	} guard;
	bool has_worst_guard; /* At the next deadline it stalls twice and dies for good. */
	uint64_t reset_ms;    /* On the clock of the watchdog. */
	struct fencing_lease lease;
	struct request request;
	struct pod pods[PODS];
};

struct leader {
	struct clock clock;
	uint64_t term, paused_until_ms, turn_ms, leases_lag_until_ms, pod_lags_until_ms;
	struct store cache;
	struct fencing_watch watches[NODES];
	uint64_t written_ms[NODES];
};

struct scenario {
	bool is_calm;           /* Only what must stop no pod. */
	int missing_timeouts;   /* Of the watchdog, in the duration of the Lease. */
	bool has_no_drift_room; /* The leader waits for that duration only. */
};

struct sim {
	struct scenario scenario;
	struct rng rng;
	uint64_t now_ms, no_quorum_until_ms, slow_until_ms, last_id;
	bool has_volumes;
	unsigned watchdog_s;
	struct store store;
	int64_t last_fenced; /* The uid of the newest pod that a leader has failed. */
	struct node nodes[NODES];
	struct leader leader;
	struct message messages[MESSAGES];
	size_t message_count;
	/* Results. */
	bool ran_twice, ran_after_deletion;
	unsigned fenced, lapses, resets;
};

static uint64_t read_clock(const struct sim *s, const struct clock *c)
{
	return c->offset_ms + s->now_ms * c->per_mille / 1000;
}

/* The fastest is 4.9 % ahead of the slowest. */
static struct clock new_clock(struct sim *s)
{
	static const uint64_t rates[] = { 976, 1024, 976, 1024, 1000 };

	return (struct clock){ rng_range(&s->rng, 1, 1000000),
			       rates[rng_below(&s->rng, ARRAY_SIZE(rates))] };
}

/* Mostly short, sometimes longer than a lease. */
static uint64_t after_delay(struct sim *s)
{
	if (s->now_ms < s->slow_until_ms && rng_chance(&s->rng, 400))
		return s->now_ms + rng_below(&s->rng, rng_chance(&s->rng, 500) ? 2500 : 30000);
	return s->now_ms;
}

static void post_message(struct sim *s, struct message m)
{
	m.at_ms = after_delay(s);
	if (s->message_count < MESSAGES)
		s->messages[s->message_count++] = m;
}

static bool is_connected(const struct sim *s, const struct node *n)
{
	return s->now_ms >= n->cut_until_ms && s->now_ms >= s->no_quorum_until_ms;
}

static bool has_guard(const struct node *n)
{
	return n->guard != GUARD_DEAD && n->guard != GUARD_TAKES_OVER;
}

/* ---- the store ---- */

static void serve_lease(struct store *st, struct message *m)
{
	struct stored_lease *l = &st->leases[m->node];
	const bool is_write = m->request != FENCING_READ;

	if (m->request == FENCING_CREATE && l->uid == 0) {
		l->uid = ++st->revision;
		l->is_revoked = false;
	} else if (l->uid == 0) {
		m->answer.result = FENCING_MISSING;
		return;
	} else if (m->request == FENCING_CREATE || (is_write && m->revision != l->revision)) {
		return;
	}
	if (is_write) {
		l->revision = ++st->revision;
		l->duration_s = m->duration_s;
	}
	m->answer.result = l->is_revoked ? FENCING_ENDED : FENCING_FOUND;
	m->answer.revision = l->revision;
	m->lease = l->uid;
}

static void serve_pod(struct store *st, struct message *m)
{
	struct stored_pod *p = &st->pod;

	if (m->request == FENCING_WRITE) {
		if (m->revision != p->revision)
			return;
		p->lease = m->lease;
		p->revision = ++st->revision;
	}
	m->answer.result = p->uid != m->pod ? FENCING_MISSING
			   : p->has_failed  ? FENCING_ENDED
					    : FENCING_FOUND;
	m->answer.revision = p->revision;
	m->lease = p->lease;
}

static void serve_leader(struct sim *s, const struct message *m)
{
	struct store *st = &s->store;
	struct stored_lease *l = &st->leases[m->node];

	if (m->term != s->leader.term)
		return;
	if (m->action == FENCING_DELETE_PODS && m->revision == st->pod.revision) {
		st->pod.has_failed = true;
		st->pod.revision = ++st->revision;
		s->last_fenced = st->pod.uid;
		s->fenced++;
	}
	if (m->action == FENCING_DELETE_PODS || l->uid == 0 || m->revision != l->revision)
		return;
	l->revision = ++st->revision;
	l->is_revoked = true;
	if (m->action == FENCING_DELETE_LEASE)
		l->uid = 0;
}

/* The StatefulSet controller and a scheduler that ignores taints. */
static void replace_pod(struct sim *s)
{
	struct store *st = &s->store;
	int node = (int)rng_below(&s->rng, NODES);

	if ((st->pod.uid != 0 && !st->pod.has_failed) || s->now_ms < s->no_quorum_until_ms ||
	    !is_connected(s, &s->nodes[node]))
		return;
	st->revision++;
	st->pod =
		(struct stored_pod){ .uid = st->revision, .revision = st->revision, .node = node };
}

/* ---- the leader ---- */

static void elect_leader(struct sim *s)
{
	s->leader = (struct leader){ .clock = new_clock(s),
				     .term = s->leader.term + 1,
				     .cache = s->store };
	if (s->scenario.has_no_drift_room)
		s->leader.clock.per_mille = s->leader.clock.per_mille * fencing_wait_ms(16) / 16000;
	s->leader.turn_ms = read_clock(s, &s->leader.clock);
}

static void decide_node(struct sim *s, int node)
{
	struct leader *m = &s->leader;
	const struct stored_lease *l = &m->cache.leases[node];
	const struct stored_pod *p = &m->cache.pod;
	const struct fencing_view view = {
		.revision = l->revision,
		.duration_s = l->duration_s,
		.is_revoked = l->is_revoked,
		.has_pods = p->node == node && p->lease == l->uid && !p->has_failed,
		.node_is_back = l->heartbeat > l->revision,
	};
	uint64_t again_ms;
	enum fencing_action action =
		fencing_decide(&m->watches[node], &view, m->turn_ms, &again_ms);

	if (action == FENCING_WAIT ||
	    (action != FENCING_DELETE_PODS && s->now_ms < m->written_ms[node] + 500))
		return;
	m->written_ms[node] = s->now_ms;
	post_message(s,
		     (struct message){ .node = node,
				       .term = m->term,
				       .action = action,
				       .revision = action == FENCING_DELETE_PODS ? p->revision
										 : l->revision });
}

/* After a pause the cache is new, and the time that of the turn which was interrupted. */
static void run_leader(struct sim *s)
{
	struct leader *m = &s->leader;

	if (s->now_ms < m->paused_until_ms)
		return;
	if (s->now_ms >= m->leases_lag_until_ms)
		memcpy(m->cache.leases, s->store.leases, sizeof(m->cache.leases));
	if (s->now_ms >= m->pod_lags_until_ms)
		m->cache.pod = s->store.pod;
	if (m->paused_until_ms == 0)
		m->turn_ms = read_clock(s, &m->clock);
	m->paused_until_ms = 0;
	for (int i = 0; i < NODES; i++)
		if (m->cache.leases[i].uid != 0)
			decide_node(s, i);
}

/* ---- the agent ---- */

static void start_agent(struct sim *s, struct node *n, uint64_t after_ms)
{
	n->agent_stopped_until_ms = s->now_ms + after_ms;
	n->lease = (struct fencing_lease){ .lease_ms = LEASE_MS };
	n->request.id = 0;
	for (struct pod *p = n->pods; p < n->pods + PODS; p++) {
		p->step = (struct fencing_pod){ .deadline_ms = p->slot_ms & ~GUARD_FINAL };
		p->request.id = 0;
		p->is_deleted = false;
	}
}

static void send_request(struct sim *s, struct node *n, struct request *r, struct message m)
{
	if (m.request == FENCING_NO_REQUEST)
		return;
	*r = (struct request){ ++s->last_id, s->now_ms + fencing_timeout_ms(LEASE_MS) };
	m.id = r->id;
	m.node = (int)(n - s->nodes);
	if (s->now_ms >= n->cut_until_ms)
		post_message(s, m);
}

static void answer_request(struct sim *s, struct node *n, uint64_t id,
			   const struct fencing_answer *a)
{
	if (n->request.id == id) {
		n->request.id = 0;
		fencing_lease_answer(&n->lease, a);
	}
	for (struct pod *p = n->pods; p < n->pods + PODS; p++) {
		if (p->request.id != id)
			continue;
		p->request.id = 0;
		fencing_pod_answer(&p->step, a, read_clock(s, &n->clock));
	}
}

static void expire_request(struct sim *s, struct node *n, const struct request *r)
{
	if (r->id != 0 && s->now_ms >= r->timeout_ms)
		answer_request(s, n, r->id, &(struct fencing_answer){ .result = FENCING_FAILED });
}

/* It leaves killing and unmounting to the guard, which must not depend on it. */
static void end_pod(struct sim *s, struct node *n, struct pod *p)
{
	if (p->process != NO_PROCESS || p->volumes != GUARD_UNMOUNTED)
		return;
	p->slot_ms = 0;
	if (!is_connected(s, n))
		return;
	if (s->store.pod.uid == p->uid) {
		s->store.pod.has_failed = true;
		s->store.pod.revision = ++s->store.revision;
	}
	*p = (struct pod){ 0 };
}

static void start_pod(struct sim *s, struct node *n, struct pod *p)
{
	if (!has_guard(n) || !fencing_pod_may_run(&p->step, read_clock(s, &n->clock)))
		return;
	if (s->has_volumes && p->volumes == GUARD_UNMOUNTED) {
		p->volumes = GUARD_WITH_AGENT;
		p->volumes_ms = after_delay(s);
	}
	if (p->volumes == GUARD_WITH_AGENT)
		return;
	if (p->process == NO_PROCESS || p->process == CREATED) {
		p->process = p->process == CREATED ? STARTING : CREATING;
		p->runtime_ms = after_delay(s);
	}
}

/* The update comes last, so that a pause falls between a new deadline and its way to the guard. */
static void tick_pod(struct sim *s, struct node *n, struct pod *p)
{
	const uint64_t now_ms = read_clock(s, &n->clock);
	enum fencing_request request;

	expire_request(s, n, &p->request);
	if (p->volumes == GUARD_WITH_AGENT && s->now_ms >= p->volumes_ms)
		p->volumes = GUARD_MOUNTED;
	if ((p->slot_ms & GUARD_FINAL) != 0 && p->step.state != FENCING_POD_LAPSED) {
		p->step.state = FENCING_POD_LAPSED;
		s->lapses++;
	}
	if (p->step.state == FENCING_POD_LAPSED || (p->is_deleted && p->step.deadline_ms == 0)) {
		end_pod(s, n, p);
		return;
	}
	p->slot_ms = p->step.deadline_ms;
	start_pod(s, n, p);
	request = fencing_pod_next(&p->step, &n->lease, now_ms);
	if (request != FENCING_NO_REQUEST)
		send_request(s, n, &p->request,
			     (struct message){ .request = request,
					       .pod = p->uid,
					       .revision = p->step.revision,
					       .lease = strtoll(n->lease.uid, NULL, 10) });
	fencing_pod_update(&p->step, &n->lease, now_ms);
	s->lapses += p->step.state == FENCING_POD_LAPSED;
}

/* The watch is slower than other requests: a node that boots tries to start pods that are deleted. */
static void watch_pods(struct sim *s, struct node *n)
{
	const struct stored_pod *stored = &s->store.pod;
	struct pod *place = NULL;
	bool is_new = stored->node == n - s->nodes && !stored->has_failed;

	if (!is_connected(s, n))
		return;
	if (s->now_ms % 5000 == 0)
		s->store.leases[n - s->nodes].heartbeat = ++s->store.revision;
	for (struct pod *p = n->pods; p < n->pods + PODS; p++) {
		if (p->uid == 0)
			place = p;
		else if (p->uid == stored->uid)
			is_new = false;
		else
			p->is_deleted |= rng_chance(&s->rng, 10);
	}
	if (is_new && place != NULL)
		place->uid = stored->uid;
}

static void run_agent(struct sim *s, struct node *n)
{
	bool needs_lease = false;

	if (n->guard == GUARD_DEAD && !n->has_worst_guard)
		n->guard = GUARD_TAKES_OVER;
	watch_pods(s, n);
	expire_request(s, n, &n->request);
	for (struct pod *p = n->pods; p < n->pods + PODS; p++) {
		if (p->uid != 0)
			tick_pod(s, n, p);
		needs_lease |= p->uid != 0 && p->step.state != FENCING_POD_LAPSED;
	}
	if (!needs_lease || !has_guard(n) ||
	    fencing_lease_next(&n->lease, read_clock(s, &n->clock)) == FENCING_NO_REQUEST)
		return;
	send_request(s, n, &n->request,
		     (struct message){ .request = n->lease.request,
				       .revision = n->lease.revision,
				       .duration_s = fencing_duration_s(LEASE_MS, s->watchdog_s) -
						     s->scenario.missing_timeouts *
							     (int64_t)s->watchdog_s });
}

/* ---- the guard and the machine ---- */

static void feed_watchdog(struct sim *s, struct node *n)
{
	n->reset_ms = read_clock(s, &n->watchdog_clock) + s->watchdog_s * UINT64_C(1000);
}

/* Until just before the reset. */
static void stall_guard(struct sim *s, struct node *n)
{
	n->guard_stalled_until_ms = s->now_ms +
				    (n->reset_ms - read_clock(s, &n->watchdog_clock)) * 1000 /
					    n->watchdog_clock.per_mille -
				    STEP_MS;
}

static void kill_guard(struct sim *s, struct node *n)
{
	if (has_guard(n))
		feed_watchdog(s, n); /* As Linux does when the file is closed. */
	n->guard = GUARD_DEAD;
}

/* A process that cannot be killed may still write to a volume. Without one, the signal itself fails. */
static void stop_pod(struct sim *s, struct guard_pass *pass, struct pod *p)
{
	enum guard_processes processes = GUARD_GONE;

	p->slot_ms |= GUARD_FINAL;
	if (p->process != NO_PROCESS && p->process != CREATING) {
		processes = p->cannot_be_killed && !s->has_volumes ? GUARD_RUNNING : GUARD_KILLED;
		if (!p->cannot_be_killed)
			p->process = NO_PROCESS;
	}
	if (p->volumes == GUARD_UNMOUNTING && s->now_ms >= p->volumes_ms)
		p->volumes = GUARD_UNMOUNTED;
	if (guard_add_pod(pass, p->slot_ms, processes, p->volumes)) {
		p->volumes = GUARD_UNMOUNTING;
		p->volumes_ms = after_delay(s);
	}
}

static void pass_guard(struct sim *s, struct node *n)
{
	struct guard_pass pass = { .now_ms = read_clock(s, &n->clock) };
	bool is_last = false;

	for (struct pod *p = n->pods; p < n->pods + PODS; p++) {
		if (p->slot_ms == 0)
			continue;
		if (guard_must_kill(&pass, p->slot_ms)) {
			stop_pod(s, &pass, p);
			continue;
		}
		guard_add_pod(&pass, p->slot_ms, GUARD_RUNNING, p->volumes);
		is_last |= p->slot_ms - pass.now_ms <= STEP_MS + 2;
	}
	if (n->guard == GUARD_TAKES_OVER && guard_may_take_over(&pass, s->watchdog_s))
		n->guard = GUARD_RUNS;
	if (n->guard != GUARD_RUNS || guard_decide(&pass) != GUARD_FEED)
		return;
	if (is_last && n->has_worst_guard) {
		n->guard = GUARD_ABOUT_TO_FEED;
		stall_guard(s, n);
	} else {
		feed_watchdog(s, n);
	}
}

static void run_guard(struct sim *s, struct node *n)
{
	if (n->guard == GUARD_RUNS || n->guard == GUARD_TAKES_OVER) {
		pass_guard(s, n);
	} else if (n->guard == GUARD_ABOUT_TO_FEED) {
		feed_watchdog(s, n);
		n->guard = GUARD_ABOUT_TO_DIE;
		stall_guard(s, n);
	} else {
		kill_guard(s, n);
	}
}

static void cut_power(struct sim *s, struct node *n, uint64_t for_ms)
{
	n->off_until_ms = s->now_ms + for_ms;
	n->clock = n->watchdog_clock = new_clock(s);
	if (rng_chance(&s->rng, 300))
		n->watchdog_clock = new_clock(s);
	n->reset_ms = NEVER;
	n->guard = GUARD_RUNS;
	n->guard_stalled_until_ms = 0;
	n->has_worst_guard = false;
	for (struct pod *p = n->pods; p < n->pods + PODS; p++)
		*p = (struct pod){ .uid = p->uid };
	start_agent(s, n, for_ms);
}

static void run_node(struct sim *s, struct node *n)
{
	if (s->now_ms < n->off_until_ms)
		return;
	if (read_clock(s, &n->watchdog_clock) >= n->reset_ms) {
		s->resets++;
		cut_power(s, n, rng_range(&s->rng, STEP_MS, 20000));
		return;
	}
	for (struct pod *p = n->pods; p < n->pods + PODS; p++)
		if ((p->process == CREATING || p->process == STARTING) &&
		    s->now_ms >= p->runtime_ms)
			p->process = p->process == CREATING ? CREATED : RUNNING;
	if (s->now_ms >= n->guard_stalled_until_ms)
		run_guard(s, n);
	if (s->now_ms >= n->agent_stopped_until_ms)
		run_agent(s, n);
}

/* ---- the network ---- */

/* Returns true if the message is gone. One that is held up by a fault arrives afterwards. */
static bool deliver_message(struct sim *s, struct message *m)
{
	struct node *n = &s->nodes[m->node];
	char lease[FENCING_UID_MAX] = "";

	if (m->way == TO_AGENT) {
		if (s->now_ms < n->agent_stopped_until_ms || s->now_ms < n->cut_until_ms)
			return false;
		if (m->lease != 0)
			snprintf(lease, sizeof(lease), "%lld", (long long)m->lease);
		m->answer.lease = lease;
		answer_request(s, n, m->id, &m->answer);
		m->answer.lease = NULL;
		return true;
	}
	if (s->now_ms < s->no_quorum_until_ms)
		return false;
	if (m->id == 0) {
		serve_leader(s, m);
		return true;
	}
	if (m->pod == 0)
		serve_lease(&s->store, m);
	else
		serve_pod(&s->store, m);
	m->way = TO_AGENT;
	m->at_ms = after_delay(s);
	return false;
}

static void deliver_messages(struct sim *s)
{
	for (size_t i = s->message_count; i-- > 0;)
		if (s->now_ms >= s->messages[i].at_ms && deliver_message(s, &s->messages[i]))
			s->messages[i] = s->messages[--s->message_count];
}

/* ---- faults ---- */

static void cause_harmless_fault(struct sim *s)
{
	if (rng_chance(&s->rng, 300)) {
		kill_guard(s, &s->nodes[s->store.pod.node]);
	} else if (rng_chance(&s->rng, 500)) {
		start_agent(s, &s->nodes[s->store.pod.node], rng_below(&s->rng, 7000));
	} else {
		s->no_quorum_until_ms = s->now_ms + rng_below(&s->rng, 7000);
		elect_leader(s);
	}
}

static void cause_node_fault(struct sim *s, struct node *n, uint64_t for_ms)
{
	const uint64_t kind = rng_below(&s->rng, 10);

	if (kind < 3)
		n->cut_until_ms = s->now_ms + for_ms;
	if (kind == 0)
		n->has_worst_guard = true;
	if (kind == 3)
		cut_power(s, n, for_ms);
	if (kind == 4)
		start_agent(s, n, for_ms);
	if (kind == 5)
		n->agent_stopped_until_ms = s->now_ms + for_ms;
	if (kind == 6 && n->guard == GUARD_RUNS)
		n->guard_stalled_until_ms = s->now_ms + for_ms / 8;
	if (kind == 7 && s->now_ms >= n->off_until_ms)
		kill_guard(s, n);
	for (struct pod *p = n->pods; p < n->pods + PODS; p++) {
		if (kind == 8 && p->process == RUNNING)
			p->cannot_be_killed = true;
		if (kind == 9 && !p->cannot_be_killed)
			p->process = NO_PROCESS;
	}
}

static void cause_fault(struct sim *s)
{
	const uint64_t for_ms = rng_range(&s->rng, STEP_MS, 30000), until_ms = s->now_ms + for_ms;
	const int node =
		rng_chance(&s->rng, 800) ? s->store.pod.node : (int)rng_below(&s->rng, NODES);

	switch (rng_below(&s->rng, 16)) {
	case 0:
		s->no_quorum_until_ms = until_ms;
		break;
	case 1:
		elect_leader(s);
		break;
	case 2:
		s->leader.paused_until_ms = until_ms;
		break;
	case 3:
		s->leader.leases_lag_until_ms = until_ms;
		break;
	case 4:
		s->leader.pod_lags_until_ms = until_ms;
		break;
	case 5:
	case 6:
		s->slow_until_ms = until_ms;
		break;
	case 7: /* A user deletes the Lease with its finalizer. */
		s->store.leases[node].uid = 0;
		break;
	default:
		cause_node_fault(s, &s->nodes[node], for_ms);
	}
}

/* ---- runs ---- */

/* Returns whether the pod of the store runs. */
static bool check_instances(struct sim *s)
{
	unsigned active = 0;
	bool runs = false;

	for (const struct node *n = s->nodes; n < s->nodes + NODES; n++) {
		for (const struct pod *p = n->pods; p < n->pods + PODS; p++) {
			if (p->process != RUNNING && p->volumes == GUARD_UNMOUNTED)
				continue;
			active++;
			s->ran_after_deletion |= p->uid <= s->last_fenced;
			runs |= p->process == RUNNING && p->uid == s->store.pod.uid;
		}
	}
	s->ran_twice |= active > 1;
	return runs;
}

static void start_sim(struct sim *s, const struct scenario *scenario, uint64_t seed)
{
	*s = (struct sim){ .scenario = *scenario };
	rng_seed(&s->rng, seed);
	s->has_volumes = rng_chance(&s->rng, 500);
	s->watchdog_s = rng_chance(&s->rng, 800) ? fencing_watchdog_s(LEASE_MS) : 5;
	for (int i = 0; i < NODES; i++)
		cut_power(s, &s->nodes[i], 0);
	elect_leader(s);
}

/* Returns whether the pod runs. */
static bool run_step(struct sim *s)
{
	replace_pod(s);
	for (int i = 0; i < NODES; i++)
		run_node(s, &s->nodes[i]);
	run_leader(s);
	deliver_messages(s);
	return check_instances(s);
}

/* Returns whether the pod runs after the faults. */
static bool run_seed(struct sim *s, const struct scenario *scenario, uint64_t seed)
{
	start_sim(s, scenario, seed);
	for (; s->now_ms < END_MS; s->now_ms += STEP_MS) {
		if (s->now_ms < FAULTS_MS && scenario->is_calm && s->now_ms % 10000 == 5000)
			cause_harmless_fault(s);
		else if (s->now_ms < FAULTS_MS && !scenario->is_calm && rng_chance(&s->rng, 10))
			cause_fault(s);
		if (run_step(s) && s->now_ms > FAULTS_MS + 10000)
			return true;
	}
	return false;
}

static uint64_t count_seeds(void)
{
	const char *text = getenv("FENCING_SEEDS");

	return text == NULL ? SEEDS : strtoull(text, NULL, 10);
}

static void check_seed(struct sim *s, const struct scenario *scenario, uint64_t seed)
{
	const bool runs = run_seed(s, scenario, seed);

	if (s->ran_twice || s->ran_after_deletion || !runs)
		test_fail(__FILE__, __LINE__, "--seed %llu: %s", (unsigned long long)seed,
			  s->ran_twice            ? "two instances ran at once"
			  : s->ran_after_deletion ? "a pod ran after masters had deleted it"
						  : "no pod runs after the faults");
}

TEST(fencing_simulation, two_instances_never_run_at_once)
{
	const uint64_t seeds = count_seeds();
	uint64_t fenced = 0, lapses = 0, resets = 0;
	struct sim s;

	for (uint64_t i = 0; i < seeds; i++) {
		check_seed(&s, &(struct scenario){ 0 }, test_seed() + i);
		fenced += s.fenced;
		lapses += s.lapses;
		resets += s.resets;
	}
	/* The faults reach what they are meant for. */
	CHECK(fenced >= seeds / 4 && lapses >= seeds / 4 && resets >= seeds / 4);
}

TEST(fencing_simulation, restarts_of_agents_and_guards_and_elections_stop_no_pod)
{
	struct sim s;

	for (uint64_t i = 0; i < count_seeds() / 10; i++) {
		check_seed(&s, &(struct scenario){ .is_calm = true }, test_seed() + i);
		CHECK_INT(s.fenced + s.lapses + s.resets, 0);
	}
}

/* In these runs the masters are away for almost 7 s, and then apply a write that had timed out. */
TEST(fencing_simulation, a_late_write_after_an_outage_stops_no_pod)
{
	static const uint64_t seeds[] = { UINT64_C(4170006439916494198),
					  UINT64_C(4170006439916498791) };
	struct sim s;

	for (size_t i = 0; i < ARRAY_SIZE(seeds); i++) {
		check_seed(&s, &(struct scenario){ .is_calm = true }, seeds[i]);
		CHECK_INT(s.fenced + s.lapses + s.resets, 0);
	}
}

/* The node loses its power, its network or its agent, in half of the runs together with the leader. */
static void lose_node(struct sim *s, struct node *n, uint64_t kind)
{
	n->cut_until_ms = NEVER; /* Also keeps the next pod away, as the taint does. */
	if (kind % 3 == 0)
		cut_power(s, n, END_MS);
	if (kind % 3 == 1)
		n->agent_stopped_until_ms = NEVER;
	if (kind % 2 == 0) {
		elect_leader(s);
		s->no_quorum_until_ms = s->leader.paused_until_ms = s->now_ms + 500;
	}
}

TEST(fencing_simulation, the_pod_of_a_lost_node_runs_elsewhere_after_20_s_without_a_reset)
{
	struct sim s;

	for (uint64_t i = 0; i < count_seeds() / 10; i++) {
		uint64_t lost_ms;

		start_sim(&s, &(struct scenario){ 0 }, test_seed() + i);
		s.watchdog_s = fencing_watchdog_s(LEASE_MS);
		lost_ms = rng_range(&s.rng, 5000, 9000);
		for (; s.now_ms < lost_ms; s.now_ms += STEP_MS)
			run_step(&s);
		lose_node(&s, &s.nodes[s.store.pod.node], i);
		for (; s.now_ms < lost_ms + 20000; s.now_ms += STEP_MS)
			run_step(&s);
		CHECK(check_instances(&s) && !s.ran_twice);
		CHECK_INT(s.fenced, 1);
		CHECK_INT(s.resets, 0);
	}
}

/* Fixed seeds, since only some of them show it. */
static bool finds_overlap(const struct scenario *scenario, bool of_two_instances)
{
	struct sim s;

	for (uint64_t seed = 1; seed <= 5000; seed++) {
		run_seed(&s, scenario, seed);
		if (of_two_instances ? s.ran_twice : s.ran_after_deletion)
			return true;
	}
	return false;
}

TEST(fencing_simulation, each_part_of_the_margin_is_needed)
{
	CHECK(finds_overlap(&(struct scenario){ .missing_timeouts = 3, .has_no_drift_room = true },
			    true));
	CHECK(finds_overlap(&(struct scenario){ .missing_timeouts = 1 }, true));
	CHECK(finds_overlap(&(struct scenario){ .has_no_drift_room = true }, false));
}
