/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a simulated process: a group of loops that are killed together, and a machine. All of
 * them run in one real process.
 *
 * Production code creates its own loops (loop_new, linked with --wrap). Numbers from the kernel's
 * random generator are replaced by ones from the seed. Memory that readers may still use is freed
 * after the step in which it was released: there is one thread, and nothing reads between two steps.
 */
#include "ctrl/core/leader_lease.h"
#include "net/loop/loop_world.h"
#include "store/rcu.h"
#include "tests/sim/cluster.h"

static struct process *starting;
static struct world *world;

struct loop *__wrap_loop_new(const char *name);

struct loop *__wrap_loop_new(const char *name)
{
	struct process *p = starting;

	ASSERT(p != NULL && p->loop_count < PROCESS_LOOPS_MAX);
	p->loops[p->loop_count] = world_loop_new(world, name);
	stream_host_adopt(p->host, p->loops[p->loop_count]);
	return p->loops[p->loop_count++];
}

void process_init(struct process *p, const char *name, const char *ip)
{
	p->name = name;
	p->host = stream_host_new(ip);
}

void process_start(struct process *p, struct world *w)
{
	ASSERT(starting == NULL && !p->up);
	world = w;
	starting = p;
	p->up = true;
}

void process_started(struct process *p)
{
	ASSERT(starting == p);
	starting = NULL;
}

void process_kill(struct process *p, bool silent)
{
	for (size_t i = 0; i < p->loop_count; i++)
		world_loop_kill(p->loops[i]);
	p->loop_count = 0;
	p->up = false;
	stream_host_crash(p->host, silent);
}

void process_pause(struct process *p, uint64_t ms)
{
	for (size_t i = 0; i < p->loop_count; i++)
		world_loop_pause(p->loops[i], ms);
}

/* ---- memory ---- */

struct garbage {
	struct rcu_head *head;
	void (*fn)(struct rcu_head *head);
};
static struct garbage *garbage;
static size_t garbage_count, garbage_cap;

void __wrap_urcu_memb_call_rcu(struct rcu_head *head, void (*fn)(struct rcu_head *head));

void __wrap_urcu_memb_call_rcu(struct rcu_head *head, void (*fn)(struct rcu_head *head))
{
	if (garbage_count == garbage_cap) {
		garbage_cap = max(2 * garbage_cap, 64u);
		garbage = mem_realloc(garbage, garbage_cap * sizeof(*garbage));
	}
	garbage[garbage_count++] = (struct garbage){ head, fn };
}

void process_free_garbage(void)
{
	for (size_t i = 0; i < garbage_count; i++)
		garbage[i].fn(garbage[i].head);
	garbage_count = 0;
}

/* ---- sabotage, which the rules must detect ---- */

void __real_leader_lease_take(struct leader_lease *l, uint64_t term);
void __wrap_leader_lease_take(struct leader_lease *l, uint64_t term);
void __real_store_write_submit(struct store *s, struct store_write *w);
void __wrap_store_write_submit(struct store *s, struct store_write *w);

void __wrap_leader_lease_take(struct leader_lease *l, uint64_t term)
{
	__real_leader_lease_take(l, term);
	if (cluster_sabotage == CLUSTER_SABOTAGE_NO_BARRIER)
		l->taken(l, 1);
}

void __wrap_store_write_submit(struct store *s, struct store_write *w)
{
	Tripod__Log__Command unfenced = *w->command;

	if (cluster_sabotage == CLUSTER_SABOTAGE_NO_FENCES) {
		unfenced.leader_term = 0;
		w->command = &unfenced; /* The store reads it within the call. */
	}
	__real_store_write_submit(s, w);
}
