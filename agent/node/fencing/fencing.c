/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: connects the pods that ask for fencing with the guard and the Lease. Each tick:
 *
 *   free the slots of pods that have left -> start the guard -> renew the Lease -> bind the pods to it
 *     -> pass their deadlines to the guard -> tell the pods
 *
 * No request is sent without a guard, so masters never count on a node that cannot stop its pods.
 */
#define LOG_COMPONENT "fencing"
#include "agent/node/fencing/fencing.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/node/fencing/guard_link.h"
#include "agent/node/fencing/lease_call.h"
#include "agent/runtime/userns/stage.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/os/own_machine.h"
#include "base/os/system_clock.h"
#include "net/loop/loop_process.h"

#define TICK_MS        100
#define GUARD_RETRY_MS 5000

enum entry_state {
	ENTRY_ADOPTED, /* A slot of an earlier agent, whose pod has not been added. */
	ENTRY_ADDED,
	ENTRY_LEAVING, /* Nothing of the pod is left, except perhaps staged volumes. */
};

struct call {
	struct client_call call;
	struct arena arena;
};

struct entry {
	struct list link;
	struct fencing *fencing;
	enum entry_state state;
	struct pod_fencing *pod; /* NULL unless its worker is listening. */
	char *uid;
	char *ns, *name; /* NULL if it was never added or kept. */
	struct fencing_pod step;
	struct guard_slot *slot; /* NULL until it has a deadline. */
	struct call call;
	unsigned passes;   /* Of the gate. */
	bool is_uncertain; /* An operation on its volumes was given up, or not seen by this agent. */
	bool waits;        /* It was not allowed to run when it asked. */
	bool knows_lapse;  /* Its worker was told, which may have come only after the lapse. */
	char *reason;      /* The last one that it was told. */
};

struct fencing {
	struct pod_fencer fencer;
	struct mount_gate gate;
	struct fencing_config config;
	struct list entries;
	struct loop_timer timer;
	struct guard_link *guard; /* NULL: there is no table. */
	struct loop_process start;
	bool is_starting;
	uint64_t start_ms; /* Of the last attempt, unless it has succeeded. */
	struct fencing_lease lease;
	struct call call;
	char *problem; /* Why pods cannot start; NULL = nothing is known. */
	struct closing closing;
};

static void tick_soon(struct fencing *f)
{
	loop_timer_start(&f->timer, 0);
}

static uint64_t get_lease_ms(const struct fencing_config *c)
{
	return (uint64_t)c->keys->fencing_lease_ms;
}

static void set_problem(struct fencing *f, const char *text)
{
	if (text != NULL && (f->problem == NULL || strcmp(f->problem, text) != 0))
		log_warn("fencing is not available", LOG_STR("why", text));
	free(f->problem);
	f->problem = text == NULL ? NULL : mem_strdup(text);
}

/* ---- the guard ---- */

static bool guard_is(const struct fencing *f, enum guard_state state)
{
	return (f->guard == NULL ? GUARD_ABSENT : guard_link_state(f->guard)) == state;
}

static struct err *check_own_kernel(void)
{
	if (process_owns_machine())
		return NULL;
	return err_new(ERR_FORBIDDEN, "the agent is not in the network namespace of its machine, "
				      "and so uses no watchdog (fencingWatchdog)");
}

static void on_guard_started(struct loop_process *p, const struct loop_process_end *end)
{
	struct fencing *f = container_of(p, struct fencing, start);
	scoped_free char *output = mem_text(end->output), *text = NULL;

	f->is_starting = false;
	output[strcspn(output, "\n")] = '\0';
	if (end->exit_code == 0) {
		f->start_ms = 0;
		log_info("tripod-fence has started",
			 LOG_STR("watchdog", f->config.keys->fencing_watchdog),
			 LOG_UINT("timeout_s", f->guard->table->watchdog_s));
	} else {
		text = mem_printf("tripod-fence has failed: %s", output);
	}
	set_problem(f, text);
	tick_soon(f);
}

static struct err *start_guard(struct fencing *f)
{
	const struct fencing_config *c = &f->config;
	scoped_arena a = { 0 };
	const char **argv;

	if (strcmp(c->keys->fencing_watchdog, GUARD_NO_DEVICE) != 0) {
		TRY(check_own_kernel());
		if (access(c->keys->fencing_watchdog, F_OK) != 0)
			return err_new(
				ERR_NOT_FOUND,
				"the node has no watchdog %s: load the module of its hardware "
				"or softdog, or set fencingWatchdog",
				c->keys->fencing_watchdog);
	}
	if (f->guard == NULL)
		TRY(guard_link_open(c->keys->dir, c->keys->cgroup, true, &f->guard));
	TRY(guard_link_command(f->guard, &a, c->program, c->keys->fencing_watchdog,
			       fencing_watchdog_s(get_lease_ms(c)), &argv));
	f->start = (struct loop_process){ .argv = argv,
					  .fds = { -1, -1, -1 },
					  .extra_fds = { -1, -1 },
					  .done = on_guard_started };
	TRY(loop_process_start(c->loop, &f->start));
	f->is_starting = true;
	return NULL;
}

static bool is_armed(const struct fencing *f)
{
	return f->guard != NULL && f->guard->table->is_armed;
}

/* After the death of a guard, its watchdog leaves little time. */
static void keep_guard(struct fencing *f, uint64_t now_ms)
{
	scoped_err struct err *e = NULL;

	if (f->is_starting || !guard_is(f, GUARD_ABSENT) ||
	    (f->start_ms != 0 && now_ms < f->start_ms + (is_armed(f) ? TICK_MS : GUARD_RETRY_MS)))
		return;
	f->start_ms = now_ms;
	e = start_guard(f);
	if (e != NULL)
		set_problem(f, e->message);
}

/* Returns true when nothing is left to wait for. */
static bool end_guard(struct fencing *f)
{
	scoped_err struct err *e = NULL;

	if (f->is_starting)
		return false;
	if (f->guard == NULL)
		return true;
	if (!guard_is(f, GUARD_ABSENT)) {
		guard_link_dismiss(f->guard);
		return false;
	}
	if (is_armed(f)) { /* It was killed, and only another one can stop its watchdog. */
		keep_guard(f, system_boot_ms());
		return false;
	}
	e = guard_link_remove(f->guard);
	if (e != NULL)
		log_warn("cannot clean up after tripod-fence", LOG_ERR(e));
	guard_link_free(f->guard);
	f->guard = NULL;
	log_info("tripod-fence has ended: no pod asks for fencing");
	return true;
}

/* ---- requests ---- */

static void send_call(struct fencing *f, struct call *c,
		      void (*done)(struct client_call *call, const struct client_answer *answer))
{
	c->call.timeout_ms = fencing_timeout_ms(get_lease_ms(&f->config));
	c->call.done = done;
	client_call(f->config.client, &c->call);
}

static bool has_running_pods(const struct fencing *f)
{
	LIST_FOR(link, &f->entries)
		if (fencing_pod_may_run(&container_of(link, struct entry, link)->step,
					system_boot_ms()))
			return true;
	return false;
}

static void end_call(struct fencing *f, struct call *c, const struct client_answer *answer)
{
	const enum err_code code = answer->err == NULL ? ERR_OK : answer->err->code;

	if (code != ERR_OK && code != ERR_NOT_FOUND && code != ERR_CONFLICT &&
	    !f->closing.has_begun)
		set_problem(f, arena_printf(&c->arena, "cannot %s %s: %s", c->call.verb,
					    c->call.target.resource, answer->err->message));
	if (code == ERR_TIMEOUT && c == &f->call && !f->closing.has_begun && has_running_pods(f))
		f->config.on_timeout(f->config.data);
	arena_deinit(&c->arena);
	tick_soon(f);
}

static void on_lease(struct client_call *call, const struct client_answer *answer)
{
	struct fencing *f = container_of(call, struct fencing, call.call);
	const struct fencing_answer result = fencing_read_lease(&f->call.arena, answer);
	const uint64_t until_ms = f->lease.until_ms;

	fencing_lease_answer(&f->lease, &result);
	if (result.result == FENCING_ENDED)
		set_problem(f, "masters have revoked the node's Lease, and not deleted it yet");
	else if (f->lease.until_ms > until_ms)
		set_problem(f, NULL);
	end_call(f, &f->call, answer);
}

static void keep_lease(struct fencing *f)
{
	const struct fencing_config *c = &f->config;

	if (fencing_lease_next(&f->lease, system_boot_ms()) == FENCING_NO_REQUEST)
		return;
	arena_init(&f->call.arena, 1024);
	fencing_call_lease(&f->call.arena, &f->lease, c->keys->name,
			   fencing_duration_s(get_lease_ms(c), f->guard->table->watchdog_s),
			   loop_wall_ms(c->loop), &f->call.call);
	send_call(f, &f->call, on_lease);
}

static void on_pod(struct client_call *call, const struct client_answer *answer)
{
	struct entry *entry = container_of(call, struct entry, call.call);
	const struct fencing_answer result =
		fencing_read_pod(&entry->call.arena, answer, entry->uid);

	fencing_pod_answer(&entry->step, &result, system_boot_ms());
	end_call(entry->fencing, &entry->call, answer);
}

static void bind_pod(struct entry *entry)
{
	struct fencing *f = entry->fencing;

	if (fencing_pod_next(&entry->step, &f->lease, system_boot_ms()) == FENCING_NO_REQUEST)
		return;
	arena_init(&entry->call.arena, 1024);
	fencing_call_pod(&entry->call.arena, &entry->step, &f->lease, entry->ns, entry->name,
			 loop_wall_ms(f->config.loop), &entry->call.call);
	send_call(f, &entry->call, on_pod);
}

/* ---- pods ---- */

static struct entry *add_entry(struct fencing *f, const char *uid)
{
	struct entry *entry = NEW(struct entry);

	entry->fencing = f;
	entry->uid = mem_strdup(uid);
	list_push_back(&f->entries, &entry->link);
	return entry;
}

static void free_entry(struct entry *entry)
{
	list_remove(&entry->link);
	free(entry->uid);
	free(entry->ns);
	free(entry->name);
	free(entry->reason);
	free(entry);
}

/* A pod whose files are lost may still run. It keeps its slot, and lapses unless it is added in time. */
static void check_adopted(struct entry *entry)
{
	const struct fencing_config *c = &entry->fencing->config;
	scoped_free char *dir = mem_printf("%s/pods/%s", c->keys->dir, entry->uid);

	if (c->has_pod(c->data, entry->uid) || access(dir, F_OK) == 0 || errno != ENOENT)
		return;
	entry->state = ENTRY_LEAVING;
	fencing_pod_answer(&entry->step, &(struct fencing_answer){ .result = FENCING_MISSING },
			   system_boot_ms());
}

static bool has_left(const struct entry *entry)
{
	const struct fencing_config *c = &entry->fencing->config;

	return entry->state == ENTRY_LEAVING && entry->passes == 0 &&
	       (entry->slot == NULL || entry->slot->volumes == GUARD_UNMOUNTED ||
		!c->is_unmounting(c->data, entry->uid));
}

static void release_entries(struct fencing *f)
{
	LIST_FOR_SAFE(link, &f->entries) {
		struct entry *entry = container_of(link, struct entry, link);

		if (entry->state == ENTRY_ADOPTED)
			check_adopted(entry);
		if (!has_left(entry) ||
		    (entry->slot != NULL && !guard_slot_set_volumes(entry->slot, GUARD_UNMOUNTED)))
			continue;
		if (entry->slot != NULL)
			entry->slot->deadline_ms = 0;
		entry->slot = NULL;
		if (entry->pod != NULL)
			entry->pod->on_removed(entry->pod);
		entry->pod = NULL;
		if (entry->step.request == FENCING_NO_REQUEST)
			free_entry(entry);
	}
}

static bool has_time(const struct entry *entry)
{
	return entry->slot != NULL && (entry->slot->deadline_ms & GUARD_FINAL) == 0 &&
	       fencing_pod_may_run(&entry->step, system_boot_ms());
}

static bool may_run(const struct entry *entry)
{
	return has_time(entry) && guard_is(entry->fencing, GUARD_READY);
}

static void tell_reason(struct entry *entry, const char *reason)
{
	if (reason == NULL || (entry->reason != NULL && strcmp(entry->reason, reason) == 0))
		return;
	free(entry->reason);
	entry->reason = mem_strdup(reason);
	entry->pod->on_unavailable(entry->pod, reason);
}

/* Returns false if the guard cannot take the pod. */
static bool pass_deadline(struct entry *entry, uint64_t deadline_ms)
{
	scoped_err struct err *e = NULL;

	if (entry->slot != NULL) {
		if (!guard_slot_set_deadline(entry->slot, deadline_ms))
			entry->step.state = FENCING_POD_LAPSED;
		return true;
	}
	if (entry->pod == NULL)
		return false;
	e = guard_link_add(entry->fencing->guard, entry->uid, entry->pod->cgroup, deadline_ms,
			   &entry->slot);
	if (e != NULL)
		tell_reason(entry, e->message);
	return e == NULL;
}

/* A pod that an agent without fencing has started needs its deadline before masters learn of the Lease. */
static bool is_guarded(struct entry *entry)
{
	const uint64_t deadline_ms = system_boot_ms() + get_lease_ms(&entry->fencing->config);

	if (entry->slot != NULL || entry->pod == NULL || !entry->pod->is_running)
		return true;
	if (!pass_deadline(entry, deadline_ms))
		return false;
	entry->step.deadline_ms = deadline_ms;
	entry->is_uncertain = entry->pod->has_volumes;
	if (entry->is_uncertain)
		entry->slot->volumes = GUARD_WITH_AGENT;
	return true;
}

/* Leaves the volumes to the guard when nothing works on them. */
static void return_volumes(struct entry *entry)
{
	if (entry->pod != NULL && entry->pod->is_set_up)
		entry->is_uncertain = false;
	if (entry->slot != NULL && entry->slot->volumes == GUARD_WITH_AGENT && entry->passes == 0 &&
	    !entry->is_uncertain)
		entry->slot->volumes = GUARD_MOUNTED;
}

static void tick_entry(struct entry *entry, bool has_guard)
{
	struct fencing *f = entry->fencing;

	if (has_guard && entry->name != NULL && is_guarded(entry))
		bind_pod(entry);
	fencing_pod_update(&entry->step, &f->lease, system_boot_ms());
	if (entry->step.deadline_ms != 0 && (has_guard || entry->slot != NULL))
		pass_deadline(entry, entry->step.deadline_ms);
	return_volumes(entry);
	if (entry->pod == NULL || entry->knows_lapse)
		return;
	if (entry->step.state == FENCING_POD_LAPSED) {
		log_warn("the lease of a pod has lapsed", LOG_STR("pod", entry->name),
			 LOG_STR("namespace", entry->ns));
		entry->knows_lapse = true;
		entry->pod->on_lapsed(entry->pod);
	} else if (entry->waits && may_run(entry)) {
		entry->waits = false;
		entry->pod->on_allowed(entry->pod);
	} else if (entry->waits) {
		tell_reason(entry, f->problem);
	}
}

/* ---- ticks ---- */

static bool needs_lease(const struct fencing *f)
{
	LIST_FOR(link, &f->entries) {
		const struct entry *entry = container_of(link, struct entry, link);

		if ((entry->state != ENTRY_ADOPTED || entry->name != NULL) &&
		    entry->step.state != FENCING_POD_LAPSED)
			return true;
	}
	return false;
}

static void try_close(struct fencing *f)
{
	const struct closing closing = f->closing;

	LIST_FOR_SAFE(link, &f->entries) {
		struct entry *entry = container_of(link, struct entry, link);

		if (entry->step.request == FENCING_NO_REQUEST)
			free_entry(entry);
	}
	if (!list_empty(&f->entries) || f->is_starting || f->lease.request != FENCING_NO_REQUEST)
		return;
	guard_link_free(f->guard);
	free(f->problem);
	free(f);
	closing_end(closing);
}

static void on_tick(struct loop_timer *timer)
{
	struct fencing *f = container_of(timer, struct fencing, timer);
	bool has_guard;

	release_entries(f);
	if (f->closing.has_begun) {
		try_close(f);
		return;
	}
	if (list_empty(&f->entries)) { /* Masters delete the Lease when it has expired. */
		if (f->lease.request == FENCING_NO_REQUEST)
			f->lease = (struct fencing_lease){ .lease_ms = get_lease_ms(&f->config) };
		if (!end_guard(f)) {
			loop_timer_start(timer, TICK_MS);
			return;
		}
		f->start_ms = 0;
		set_problem(f, NULL);
		return;
	}
	loop_timer_start(timer, TICK_MS);
	keep_guard(f, system_boot_ms());
	has_guard = guard_is(f, GUARD_READY);
	LIST_FOR(link, &f->entries)
		tick_entry(container_of(link, struct entry, link), has_guard);
	if (has_guard && needs_lease(f))
		keep_lease(f);
}

/* ---- the gate ---- */

static struct entry *find_entry(const struct fencing *f, const char *uid)
{
	LIST_FOR(link, &f->entries) {
		struct entry *entry = container_of(link, struct entry, link);

		if (entry->slot != NULL && strcmp(entry->uid, uid) == 0)
			return entry;
	}
	return NULL;
}

/* The guard makes the deadline final and then reads the volumes, so one side sees the other. */
static bool take_for_mount(struct entry *entry)
{
	return has_time(entry) && guard_slot_set_volumes(entry->slot, GUARD_WITH_AGENT) &&
	       has_time(entry);
}

/* After a lapse the guard goes first: it needs no driver and no disk, and the watchdog does not wait. */
static bool take_for_unmount(struct entry *entry)
{
	const uint64_t reset_ms =
		entry->step.deadline_ms + entry->fencing->guard->table->watchdog_s * UINT64_C(1000);

	return (has_time(entry) || entry->is_uncertain || system_boot_ms() >= reset_ms) &&
	       guard_slot_set_volumes(entry->slot, GUARD_WITH_AGENT);
}

static struct err *enter_gate(struct mount_gate *gate, const char *uid, const char *const *paths,
			      struct mount_pass *ret)
{
	struct fencing *f = container_of(gate, struct fencing, gate);
	struct entry *entry = find_entry(f, uid);

	if (entry == NULL || (paths == NULL && entry->slot->volumes == GUARD_UNMOUNTED))
		return NULL;
	if (paths != NULL) {
		scoped_free char *subpaths =
			mem_printf("%s/pods/%s/volume-subpaths", f->config.keys->dir, uid);
		scoped_free char *stage = mem_printf(STAGE_DIR "/%s", uid);

		TRY(guard_link_add_paths(f->guard, entry->slot,
					 (const char *[]){ subpaths, stage, NULL }));
		TRY(guard_link_add_paths(f->guard, entry->slot, paths));
	}
	if (paths != NULL ? !take_for_mount(entry) : !take_for_unmount(entry)) {
		return_volumes(entry);
		return err_new(ERR_UNAVAILABLE,
			       "the pod's lease has lapsed, and tripod-fence unmounts its volumes");
	}
	entry->passes++;
	*ret = (struct mount_pass){ gate, entry };
	return NULL;
}

static void leave_gate(void *pod, bool has_ended)
{
	struct entry *entry = pod;

	entry->passes--;
	entry->is_uncertain |= !has_ended;
	return_volumes(entry);
}

struct mount_gate *fencing_gate(struct pod_fencer *fencer)
{
	return &container_of(fencer, struct fencing, fencer)->gate;
}

/* ---- the interface ---- */

static void name_entry(struct entry *entry, const char *ns, const char *name)
{
	if (entry->name != NULL)
		return;
	entry->ns = mem_strdup(ns);
	entry->name = mem_strdup(name);
}

static void keep_pod(struct pod_fencer *fencer, const char *ns, const char *name, const char *uid)
{
	struct entry *entry = find_entry(container_of(fencer, struct fencing, fencer), uid);

	if (entry != NULL)
		name_entry(entry, ns, name);
}

static void add_pod(struct pod_fencer *fencer, struct pod_fencing *pod)
{
	struct fencing *f = container_of(fencer, struct fencing, fencer);
	struct entry *entry = NULL;

	LIST_FOR(link, &f->entries) {
		struct entry *other = container_of(link, struct entry, link);

		if (other->state == ENTRY_ADOPTED && strcmp(other->uid, pod->uid) == 0)
			entry = other;
	}
	if (entry == NULL)
		entry = add_entry(f, pod->uid);
	entry->state = ENTRY_ADDED;
	entry->pod = pod;
	name_entry(entry, pod->ns, pod->name);
	pod->internal = entry;
	tick_soon(f);
}

static bool ask_to_run(struct pod_fencer *fencer, struct pod_fencing *pod)
{
	struct entry *entry = pod->internal;

	if (may_run(entry))
		return true;
	entry->waits = true;
	return false;
}

static void detach_pod(struct pod_fencer *fencer, struct pod_fencing *pod)
{
	((struct entry *)pod->internal)->pod = NULL;
}

static void remove_pod(struct pod_fencer *fencer, struct pod_fencing *pod)
{
	struct entry *entry = pod->internal;

	entry->waits = false;
	entry->state = ENTRY_LEAVING;
	tick_soon(entry->fencing);
}

/* The lease may have been shortened, and the next renewal tells masters so. */
static void adopt_slots(struct fencing *f)
{
	const uint64_t latest_ms = system_boot_ms() + get_lease_ms(&f->config);

	for (size_t i = 0; i < GUARD_SLOTS; i++) {
		struct guard_slot *slot = &f->guard->table->slots[i];
		uint64_t deadline_ms = slot->deadline_ms;
		struct entry *entry;

		if (deadline_ms == 0)
			continue;
		entry = add_entry(f, slot->pod.uid);
		entry->slot = slot;
		entry->step.deadline_ms = min(deadline_ms & ~GUARD_FINAL, latest_ms);
		entry->is_uncertain = slot->volumes == GUARD_WITH_AGENT;
		guard_slot_set_deadline(slot, entry->step.deadline_ms);
	}
	tick_soon(f);
}

struct pod_fencer *fencing_open(const struct fencing_config *config)
{
	static const struct pod_fencer_ops ops = { .add = add_pod,
						   .keep = keep_pod,
						   .may_run = ask_to_run,
						   .remove = remove_pod,
						   .detach = detach_pod };
	struct fencing *f = NEW(struct fencing);
	scoped_err struct err *e =
		guard_link_open(config->keys->dir, config->keys->cgroup, false, &f->guard);

	f->fencer.ops = &ops;
	f->gate = (struct mount_gate){ .enter = enter_gate, .leave = leave_gate };
	f->config = *config;
	f->lease.lease_ms = get_lease_ms(config);
	list_init(&f->entries);
	loop_timer_init(&f->timer, config->loop, on_tick);
	if (e == NULL)
		adopt_slots(f);
	else if (e->code != ERR_NOT_FOUND)
		set_problem(f, e->message);
	return &f->fencer;
}

void fencing_close(struct pod_fencer *fencer, void (*closed)(void *data), void *data)
{
	struct fencing *f = container_of(fencer, struct fencing, fencer);

	closing_begin(&f->closing, closed, data);
	tick_soon(f);
}
