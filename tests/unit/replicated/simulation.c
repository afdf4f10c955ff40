/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The decisions of controller and agents, against a store with delayed and lost messages and the
 * machines of model.h. After each tick every copy that the store calls current must have every synced
 * write on its medium. When the faults end, the volume must become healthy, with equal copies.
 *
 * Wrong data with a wrong checksum must reach no pod and no other copy. If it has the right one, the
 * comparison must report it, and replacing that copy must remove it, unless md has copied it before.
 */
#include "ctrl/volume/replicated/replicated_decide.h"
#include "tests/lib/test.h"
#include "tests/unit/replicated/model.h"

#define SEEDS         1000
#define TICK_MS       250
#define FAULTY_TICKS  500
#define HEALING_TICKS 20000
#define PAUSE_MS_MAX  20000

static const char *const names[MACHINES] = { "a", "b", "c", "d" };
static const char *const addresses[MACHINES] = { "10.0.0.0", "10.0.0.1", "10.0.0.2", "10.0.0.3" };
static const char *const zones[MACHINES] = { "x", "x", "x", "y" };

struct version {
	struct replicated_record record;
	int64_t revision; /* 0 = none */
};

struct agent {
	bool is_stopped, is_isolated, is_lost, is_evacuating, is_full, is_shutting_down;
	struct volume_memory memory;
	struct version known, message;
	enum { NO_CALL, READING, WRITING, ANSWERED } call;
	bool is_outdated;
	struct version stray; /* A write that has timed out, and may still arrive. */
	struct volume_job jobs[LANES];
	bool is_inherited[LANES];
};

struct simulation {
	struct model model;
	struct version store;
	struct agent agents[MACHINES];
	int user; /* The machine of the pod; -1 = none. */
	const char *replaced;
	bool has_faults, has_lied, has_zones;
	const char *overwritten;
	int liar; /* The only machine whose disk returns wrong data. */
	uint64_t now_ms;
};

static bool happens(struct simulation *s, uint32_t per_mille)
{
	return rng_chance(&s->model.rng, per_mille);
}

static int pick(struct simulation *s, int count)
{
	return (int)rng_below(&s->model.rng, (uint64_t)count);
}

/* ---- the store ---- */

static bool try_write(struct simulation *s, int machine, const struct version *v)
{
	if (v->revision != s->store.revision)
		return false;
	if (!replicated_node_may_change(&s->store.record, &v->record, names[machine]))
		s->model.violation = "admission would refuse the write of a node";
	s->store.record = v->record;
	s->store.revision++;
	return true;
}

static void abandon_call(struct agent *a)
{
	if (a->call == WRITING)
		a->stray = a->message;
	a->call = NO_CALL;
	a->is_outdated = true;
}

static void pass_messages(struct simulation *s, int i)
{
	struct agent *a = &s->agents[i];

	if (a->stray.revision != 0 && happens(s, 100)) {
		try_write(s, i, &a->stray);
		a->stray.revision = 0;
	}
	if (a->call != NO_CALL && s->has_faults && happens(s, 30))
		abandon_call(a);
	if (a->is_isolated || a->is_stopped || happens(s, 200))
		return;
	if (a->call == NO_CALL) {
		a->call = a->is_outdated || a->known.revision != s->store.revision ? READING
										   : NO_CALL;
	} else if (a->call == ANSWERED) {
		a->known = a->message;
		a->call = NO_CALL;
		a->is_outdated = false;
	} else if (a->call == READING || try_write(s, i, &a->message)) {
		a->message = s->store;
		a->call = ANSWERED;
	} else {
		a->call = READING;
	}
}

/* ---- agents and controller ---- */

static void run_jobs(struct simulation *s, int i)
{
	struct agent *a = &s->agents[i];

	for (size_t lane = 0; lane < LANES; lane++) {
		struct job_result result = { 0 };

		if (a->jobs[lane].type == JOB_NONE || happens(s, 400))
			continue;
		if (s->has_faults && happens(s, 30))
			result.error = "killed";
		else if (!model_run_job(&s->model, i, &a->jobs[lane], &result))
			continue;
		if (result.error != NULL)
			result.error = "failed"; /* So that records can have a constant text. */
		if (!a->is_inherited[lane])
			volume_job_ended(&a->memory, &a->jobs[lane], &result, s->now_ms);
		a->jobs[lane].type = JOB_NONE;
	}
}

static void send_record(struct agent *a, struct replicated_record *r)
{
	r->writer_problem = r->writer_problem[0] != '\0' ? "failed" : "";
	COPIES_FOR(c, r)
		if (strcmp(c->problem, COPY_SHUTS_DOWN) != 0)
			c->problem = c->problem[0] != '\0' ? "failed" : "";
	r->repair_result = r->repair_result[0] != '\0' ? "ended" : "";
	a->message = (struct version){ *r, a->known.revision };
	a->call = WRITING;
}

static void run_agent(struct simulation *s, int i)
{
	struct model_machine *m = &s->model.machines[i];
	struct agent *a = &s->agents[i];
	struct volume_view view = { &a->known.record,
				    &m->facts,
				    names[i],
				    addresses[i],
				    .may_write = a->call == NO_CALL && !a->is_outdated,
				    .is_in_use = m->has_pod || s->user == i,
				    .is_filtered = true,
				    .is_shutting_down = a->is_shutting_down,
				    .free_port = REPLICATED_PORT_FIRST,
				    .now_ms = s->now_ms,
				    .wall_s = (int64_t)s->now_ms / 1000 };
	struct volume_effects effects;

	for (size_t lane = 0; lane < LANES; lane++)
		view.is_busy[lane] = a->jobs[lane].type != JOB_NONE;
	volume_step(&view, &a->memory, &effects);
	s->model.kills += effects.kills_pods && m->has_pod;
	if ((effects.kills_pods && s->model.flaw != FLAW_NO_KILL) ||
	    (s->user != i && !a->is_isolated && happens(s, 100)))
		m->has_pod = false;
	m->has_pod |= effects.is_usable && s->user == i &&
		      volume_request_mount(&a->memory, view.record, JOB_STAGE) &&
		      volume_request_mount(&a->memory, view.record, JOB_PUBLISH);
	for (size_t g = 0; g < m->facts.gate_count; g++)
		if (session_set_has(&effects.failed_gates, m->facts.gates[g].session))
			m->facts.gates[g].state = GATE_FAILING;
	if (effects.cancels[JOB_COMPARE] || a->is_inherited[LANE_COMPARE])
		a->jobs[LANE_COMPARE].type = JOB_NONE;
	if (a->jobs[LANE_COMPARE].type == JOB_NONE)
		model_reset_comparison(m);
	for (size_t lane = 0; lane < LANES; lane++) {
		if (effects.jobs[lane].type != JOB_NONE) {
			a->jobs[lane] = effects.jobs[lane];
			a->is_inherited[lane] = false;
		}
	}
	if (view.may_write && !replicated_same_status(&a->known.record, &effects.record))
		send_record(a, &effects.record);
}

static void check_removals(struct simulation *s, const struct replicated_record *next)
{
	int64_t with_data = 0, removed = 0;

	COPIES_FOR(c, next) {
		const struct volume_copy *was = replicated_copy_on(&s->store.record, c->node);
		const bool has_data = c->bytes != 0 || c->predecessor != 0;
		/* An evacuation need not wait for the successor of a copy that is lost. */
		const bool is_excused = s->agents[c->node[0] - 'a'].is_evacuating &&
					c->bytes == COPY_BYTES_LOST && c->predecessor == 0;

		with_data += c->state != COPY_REMOVED && has_data;
		removed += c->state == COPY_REMOVED && has_data && was != NULL &&
			   was->state != COPY_REMOVED && !is_excused;
	}
	if (next->epoch > 0 && removed > 0 && with_data < next->wanted_copies)
		s->model.violation = "a copy is deleted before its successor has data";
}

static void run_controller(struct simulation *s)
{
	struct replicated_node nodes[MACHINES];
	struct replicated_record r = s->store.record;
	struct replicated_situation now = { nodes,
					    MACHINES,
					    .replaced = s->replaced,
					    .overwritten = s->overwritten,
					    .is_new = r.epoch == 0 &&
						      replicated_usable_bytes(&r) == 0,
					    .now_s = (int64_t)s->now_ms / 1000 };

	for (int i = 0; i < MACHINES; i++) {
		struct agent *a = &s->agents[i];

		if (happens(s, 200))
			a->is_lost = a->is_stopped || a->is_isolated;
		nodes[i] = (struct replicated_node){ names[i], s->has_zones ? zones[i] : "",
						     a->is_lost, a->is_evacuating,
						     a->is_full ? 0 : REPLICATED_BYTES_MAX };
	}
	if (s->user >= 0 && s->agents[s->user].is_lost)
		s->user = (int)rng_below(&s->model.rng, MACHINES);
	now.preferred = now.user = s->user >= 0 ? names[s->user] : "";
	now.writer_has_pods = s->user >= 0 && strcmp(r.writer, now.user) == 0;
	replicated_decide(&r, &now);
	check_removals(s, &r);
	s->replaced = "";
	if (!replicated_same_status(&r, &s->store.record))
		s->store = (struct version){ r, s->store.revision + 1 };
}

/* ---- faults ---- */

static void kill_agent(struct agent *a)
{
	abandon_call(a);
	a->memory = (struct volume_memory){ 0 };
	a->known.revision = 0;
	memset(a->is_inherited, true, sizeof(a->is_inherited));
}

static void cut_power(struct simulation *s, int i)
{
	model_cut_power(&s->model, i);
	kill_agent(&s->agents[i]);
	memset(s->agents[i].jobs, 0, sizeof(s->agents[i].jobs));
	s->agents[i].is_stopped = true;
}

static void set_links(struct simulation *s, int i, bool is_cut)
{
	s->agents[i].is_isolated = is_cut;
	for (int j = 0; j < MACHINES; j++)
		s->model.is_cut[i][j] = s->model.is_cut[j][i] = is_cut && i != j;
}

static void heal_machine(struct simulation *s, int i)
{
	s->agents[i].is_stopped = s->agents[i].is_evacuating = false;
	s->agents[i].is_full = s->agents[i].is_shutting_down = false;
	set_links(s, i, false);
}

enum disk_fault {
	STALL,
	UNREADABLE,
	WORN,
	UNWRITABLE,
	WRONG_BIT,
	MISDIRECTED_READ,
	MISDIRECTED_WRITE,
	DISK_FAULTS
};

static void damage_disk(struct simulation *s, int i, enum disk_fault fault, int chunk)
{
	struct model_machine *m = &s->model.machines[fault >= WRONG_BIT ? s->liar : i];

	s->has_lied |= fault >= WRONG_BIT;
	m->is_stalled |= fault == STALL;
	m->disk.misdirects_read |= fault == MISDIRECTED_READ;
	m->disk.misdirects_write |= fault == MISDIRECTED_WRITE;
	if (fault == UNREADABLE || fault == WORN)
		m->disk.unreadable |= 1u << chunk;
	if (fault == WORN)
		m->disk.worn |= 1u << chunk;
	if (fault == UNWRITABLE)
		m->disk.unwritable |= 1u << chunk;
	if (fault == WRONG_BIT)
		(happens(s, 500) ? model_flip_bit : model_corrupt)(&s->model, &m->disk, chunk);
}

static void add_fault(struct simulation *s)
{
	const int i = (int)rng_below(&s->model.rng, MACHINES),
		  j = (int)rng_below(&s->model.rng, MACHINES);
	const struct volume_copy *c = replicated_copy_on(&s->store.record, names[i]);

	switch (rng_below(&s->model.rng, 16)) {
	case 0:
		cut_power(s, j);
		/* fallthrough */
	case 1:
		cut_power(s, i);
		break;
	case 2:
		set_links(s, i, true);
		break;
	case 3:
		s->model.is_cut[i][j] = s->model.is_cut[j][i] = i != j;
		break;
	case 4:
		s->agents[i].is_isolated = true;
		break;
	case 5:
		kill_agent(&s->agents[i]);
		break;
	case 6:
		s->agents[i].is_stopped = true;
		break;
	case 7:
		s->agents[i].is_lost = true; /* The leader is mistaken. */
		break;
	case 8:
		model_fail_disk(&s->model, i);
		break;
	case 9:
		s->user = i == j ? -1 : i;
		break;
	case 10:
		s->agents[i].is_evacuating = true;
		break;
	case 11:
		s->replaced = names[i];
		break;
	case 12:
		s->store.record.bytes += REPLICATED_BYTES_STEP;
		s->store.revision++;
		break;
	case 13:
		for (int k = 0; k < MACHINES; k++)
			s->agents[k].is_full = k != i || k != j;
		break;
	case 14:
		s->agents[i].is_shutting_down = true;
		break;
	default: /* A new disk. A stray write could still make the old one current. */
		if (c != NULL && c->state == COPY_STALE && c->served_session != c->session) {
			cut_power(s, i);
			s->model.machines[i].disk = (struct model_disk){ 0 };
		}
	}
}

/* ---- checks ---- */

static const struct model_disk *disk_of(const struct simulation *s, const struct volume_copy *c)
{
	return &s->model.machines[c->node[0] - 'a'].disk;
}

static void run_tick(struct simulation *s, bool pod_writes)
{
	const struct replicated_record *r = &s->store.record;

	s->now_ms += TICK_MS;
	if (happens(s, 300))
		run_controller(s);
	for (int i = 0; i < MACHINES; i++) {
		const struct agent *a = &s->agents[i];

		pass_messages(s, i);
		run_jobs(s, i);
		if (!a->is_stopped && a->known.revision != 0)
			run_agent(s, i);
		model_tick(&s->model, i, pod_writes);
	}
	if (r->epoch > 0 && replicated_count(r, COPY_CURRENT) == 0)
		s->model.violation = "no copy is current";
	if (r->is_restored) /* The record makes no promise until the stamps are compared. */
		return;
	COPIES_FOR(c, r)
		for (int chunk = 0; c->state == COPY_CURRENT && chunk < CHUNKS; chunk++)
			if (disk_of(s, c)->durable[chunk] >= 0 &&
			    disk_of(s, c)->durable[chunk] < s->model.synced[chunk])
				s->model.violation = "a current copy lacks a synced write";
}

static bool has_own_damage(const struct simulation *s, const struct model_disk *d)
{
	for (int chunk = 0; chunk < CHUNKS; chunk++)
		if (d->cached[chunk] < 0 && (s->model.spoiled >> chunk & 1) == 0)
			return true;
	return false;
}

static bool is_healed(const struct simulation *s)
{
	const struct model_machine *m = &s->model.machines[s->user];
	const struct replicated_record *r = &s->store.record;

	COPIES_FOR(c, r) {
		const struct model_disk *d = disk_of(s, c);

		if (c->state != COPY_CURRENT || d->unreadable != 0 || has_own_damage(s, d) ||
		    memcmp(d->cached, disk_of(s, r->copies)->cached, sizeof(d->cached)) != 0)
			return false;
	}
	return m->has_pod && m->request.phase == IDLE && m->facts.bytes == r->bytes &&
	       (int64_t)r->count == r->wanted_copies && !r->is_comparing &&
	       (replicated_copy_on(r, names[s->user]) != NULL ||
		strcmp(r->avoided_node, names[s->user]) == 0);
}

/*
 * What the manual asks of a person. One is needed only for wrong data, a block that no copy can read,
 * and a disk on which the new copy beside the old one fails too.
 */
static void administer(struct simulation *s)
{
	struct replicated_record *r = &s->store.record;
	const bool is_settled =
		replicated_count(r, COPY_CURRENT) >= min(r->count, (size_t)r->wanted_copies);
	/* Which of several wrong versions survives is a guess, and one that fails is not repeated for ever. */
	const struct volume_copy *trusted = happens(s, 800) ? r->copies : r->copies + r->count - 1;
	unsigned unreadable = ~0u;

	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT)
			unreadable &= disk_of(s, c)->unreadable;
	COPIES_FOR(c, r) {
		struct model_disk *d = &s->model.machines[c->node[0] - 'a'].disk;
		const bool has_wrong_data =
			has_own_damage(s, d) ||
			memcmp(d->cached, disk_of(s, trusted)->cached, sizeof(d->cached)) != 0;

		if (c->errors >= COPY_ERRORS_MAX && c->predecessor != 0)
			d->worn = d->unwritable = 0;
		/* A difference keeps this copy from being overwritten. */
		if (r->differing_bytes > 0 && c->predecessor == 0 && !c->is_empty &&
		    (c->stale_s != 0 || s->model.machines[s->user].facts.array == ARRAY_RESYNCING))
			s->replaced = c->node;
		if (c->state != COPY_CURRENT)
			continue;
		if (s->agents[s->user].memory.unreadable_end > 0) {
			d->worn = 0; /* Otherwise only a backup helps. */
			r->repair = REPAIR_BLOCK;
			s->store.revision++;
		} else if (s->replaced[0] == '\0' &&
			   (unreadable != 0 ||
			    (is_settled && r->differing_bytes > 0 && has_wrong_data &&
			     (s->has_lied || s->model.spoiled != 0)))) {
			s->replaced = c->node;
		}
	}
}

static void begin_simulation(struct simulation *s, struct arena *a, uint64_t seed, enum flaw flaw)
{
	struct replicated_record *r = &s->store.record;

	*s = (struct simulation){
		.model.flaw = flaw, .store.revision = 1, .replaced = "", .now_ms = 1000
	};
	s->has_zones = seed % 4 == 0;
	rng_seed(&s->model.rng, seed);
	s->liar = pick(s, MACHINES);
	*r = replicated_read(a, NULL);
	r->bytes = REPLICATED_BYTES_MIN;
	r->wanted_copies = 2 + (int64_t)(seed % 2);
	r->replace_after_s = seed % 3 == 0 ? 30 : 600;
	r->compare_every_s = 100;
	s->model.makes_old_copies = seed % 4 < 2;
}

/* This and the next two return what went wrong, or NULL. */
static const char *await_health(struct simulation *s, bool has_administrator)
{
	for (int tick = 1; tick < HEALING_TICKS && s->model.violation == NULL; tick++) {
		if (is_healed(s))
			return NULL;
		if (has_administrator && tick % 200 == 0)
			administer(s);
		run_tick(s, false);
	}
	return s->model.violation ?: "the volume does not heal";
}

static const char *simulate_many_faults(uint64_t seed, enum flaw flaw)
{
	scoped_arena a = { 0 };
	struct simulation s;
	uint32_t rate, disk_rate;

	begin_simulation(&s, &a, seed, flaw);
	s.has_faults = true;
	rate = (uint32_t)rng_range(&s.model.rng, 10, 100);
	disk_rate = 15 * (uint32_t)pick(&s, 3);
	for (int tick = 0; tick < FAULTY_TICKS && s.model.violation == NULL; tick++) {
		const int machine = pick(&s, MACHINES), chunk = pick(&s, CHUNKS);

		if (happens(&s, rate))
			add_fault(&s);
		if (happens(&s, disk_rate))
			damage_disk(&s, machine,
				    happens(&s, 300) ? STALL
						     : (enum disk_fault)pick(&s, DISK_FAULTS),
				    chunk);
		if (happens(&s, 60))
			s.model.machines[machine].is_stalled = false;
		if (happens(&s, 80))
			heal_machine(&s, machine);
		run_tick(&s, true);
	}
	s.has_faults = false;
	s.user = max(s.user, 0);
	for (int i = 0; i < MACHINES; i++) {
		heal_machine(&s, i);
		s.model.machines[i].is_stalled = false;
	}
	return await_health(&s, true);
}

/* One disk of a healthy volume fails. The pod must go on, and nobody helps. */
static const char *simulate_one_disk(uint64_t seed, enum flaw flaw)
{
	const enum disk_fault fault = (enum disk_fault)(seed / 6 % WRONG_BIT);
	scoped_arena a = { 0 };
	struct simulation s;
	const struct replicated_record *r = &s.store.record;
	const char *violation;
	bool is_last_copy;
	uint64_t written_ms;
	int machine;

	begin_simulation(&s, &a, seed, flaw);
	if (await_health(&s, false) != NULL)
		return "the volume does not start";
	machine = r->copies[pick(&s, (int)r->count)].node[0] - 'a';
	is_last_copy = fault == UNREADABLE && r->count == 2 && happens(&s, 500);
	if (is_last_copy)
		s.overwritten = s.replaced = r->copies[r->copies[0].node[0] - 'a' == machine].node;
	for (int i = 0; i < MACHINES && seed % 5 < 2; i++)
		s.agents[i].is_full =
			fault <= UNREADABLE || replicated_copy_on(r, names[i]) == NULL;
	damage_disk(&s, machine, fault, is_last_copy ? USED_CHUNKS : pick(&s, CHUNKS));
	s.model.machines[machine].disk.retries_reads = !is_last_copy && happens(&s, 500);
	written_ms = s.now_ms;
	for (int tick = 0; tick < FAULTY_TICKS; tick++) {
		run_tick(&s, true);
		if (model_takes_writes(&s.model.machines[s.user]))
			written_ms = s.now_ms;
		if (s.model.kills > 0 || s.now_ms > written_ms + PAUSE_MS_MAX)
			return "the pod cannot write";
	}
	if (s.model.syncs == 0)
		return "the pod has synced nothing";
	if (is_last_copy && r->writer_problem[0] == '\0')
		return "the bad block is not reported";
	s.model.machines[machine].is_stalled = false;
	violation = await_health(&s, is_last_copy);
	return s.model.kills > 0 ? "the pod was killed" : violation;
}

/* The pod begins to write at about the time at which a copy is replaced. */
static const char *simulate_new_copy(uint64_t seed, enum flaw flaw)
{
	scoped_arena a = { 0 };
	struct simulation s;
	int quiet_ticks;

	begin_simulation(&s, &a, seed, flaw);
	s.store.record.compare_every_s = 0;
	s.store.record.replace_after_s = 600;
	quiet_ticks = pick(&s, 80);
	for (int round = 0; round < 2; round++) {
		const char *violation = await_health(&s, false);

		if (violation != NULL)
			return violation;
		s.replaced = s.store.record.copies[pick(&s, 2)].node;
		for (int tick = 0; tick < 100; tick++)
			run_tick(&s, tick >= quiet_ticks && tick < quiet_ticks + 20);
	}
	if ((s.model.copied >> USED_CHUNKS) != 0)
		return "a chunk without data was copied";
	return await_health(&s, false);
}

static void run_ticks(struct simulation *s, int count)
{
	for (int tick = 0; tick < count && s->model.violation == NULL; tick++)
		run_tick(s, true);
}

/* The pod moves away from a holder that has lost its power, and writes without that copy. */
static int lose_holder(struct simulation *s)
{
	const struct replicated_record *r = &s->store.record;
	const int i = pick(s, (int)r->count), machine = r->copies[i].node[0] - 'a';

	s->user = r->copies[(size_t)(i + 1) % r->count].node[0] - 'a';
	cut_power(s, machine);
	run_ticks(s, 300);
	return machine;
}

/* The store returns to a time at which other copies were current. Machines may start late. */
static const char *simulate_restore(uint64_t seed, enum flaw flaw)
{
	scoped_arena a = { 0 };
	struct replicated_record backup;
	struct simulation s;

	begin_simulation(&s, &a, seed, flaw);
	s.store.record.replace_after_s = 600;
	if (await_health(&s, false) != NULL)
		return "the volume does not start";
	for (int i = 0; i < MACHINES; i++)
		s.agents[i].is_full = true; /* The copies stay on their machines. */
	backup = s.store.record;
	if (happens(&s, 500)) {
		const int machine = lose_holder(&s);

		backup = s.store.record;
		s.agents[machine].is_stopped = false;
		if (await_health(&s, false) != NULL)
			return "the copy does not return";
	}
	if (happens(&s, 800))
		lose_holder(&s);
	for (int i = 0; i < MACHINES; i++) {
		if (happens(&s, 500))
			cut_power(&s, i);
		abandon_call(&s.agents[i]);
	}
	if (flaw != FLAW_NO_STAMPS)
		replicated_mark_restored(&backup, (int64_t)s.now_ms / 1000);
	s.store = (struct version){ backup, s.store.revision + 1 };
	for (int i = 0, first = pick(&s, MACHINES); i < MACHINES; i++) {
		heal_machine(&s, (first + i) % MACHINES);
		run_ticks(&s, pick(&s, 100));
	}
	return await_health(&s, false);
}

static bool have_checksums(const struct replicated_record *r)
{
	COPIES_FOR(c, r)
		if (!c->has_checksums)
			return false;
	return true;
}

/* Each chunk gets a wrong bit in one copy while the pod runs, and nobody helps. */
static const char *simulate_wrong_bits(uint64_t seed, enum flaw flaw)
{
	scoped_arena a = { 0 };
	struct simulation s;
	const struct replicated_record *r = &s.store.record;
	const char *violation;

	begin_simulation(&s, &a, seed, flaw);
	s.store.record.replace_after_s = 600;
	if (await_health(&s, false) != NULL)
		return "the volume does not start";
	for (int tick = 0; !have_checksums(r); tick++) {
		if (tick == FAULTY_TICKS)
			return "the copies get no checksums";
		run_tick(&s, true);
		if (replicated_count(r, COPY_CURRENT) < (size_t)r->wanted_copies)
			return "a copy has left for its checksums";
	}
	for (int chunk = 0; chunk < CHUNKS; chunk++) {
		const int machine = r->copies[pick(&s, (int)r->count)].node[0] - 'a';

		model_flip_bit(&s.model, &s.model.machines[machine].disk, chunk);
		run_ticks(&s, pick(&s, 20));
	}
	violation = await_health(&s, false);
	if (violation != NULL)
		return violation;
	if (s.model.wrong_reads > 0 || s.model.spoiled != 0)
		return "a wrong bit has left its copy";
	return s.model.kills > 0 ? "the pod was killed" : NULL;
}

static void run_seeds(const char *(*simulate)(uint64_t seed, enum flaw flaw), uint64_t usual)
{
	const uint64_t count = strtoull(getenv("REPLICATED_SEEDS") ?: "0", NULL, 10) ?: usual;

	for (uint64_t seed = test_seed(); seed != test_seed() + count; seed++) {
		const char *violation = simulate(seed, FLAW_NONE);

		if (violation != NULL)
			test_fail(__FILE__, __LINE__, "--seed %llu: %s", (unsigned long long)seed,
				  violation);
	}
}

TEST(replicated_simulation, synced_writes_survive_and_the_volume_heals)
{
	run_seeds(simulate_many_faults, SEEDS);
}

TEST(replicated_simulation, one_sick_disk_does_not_stop_the_pod)
{
	run_seeds(simulate_one_disk, SEEDS / 5);
}

TEST(replicated_simulation, a_new_copy_gets_the_chunks_with_data_and_no_others)
{
	run_seeds(simulate_new_copy, SEEDS / 5);
}

TEST(replicated_simulation, wrong_bits_are_repaired_and_reach_no_pod)
{
	run_seeds(simulate_wrong_bits, SEEDS / 2);
}

TEST(replicated_simulation, synced_writes_survive_a_restore_of_the_store)
{
	run_seeds(simulate_restore, SEEDS / 5);
}

TEST(replicated_simulation, each_part_of_the_design_is_needed)
{
	for (enum flaw flaw = FLAW_NONE + 1; flaw < FLAWS; flaw++) {
		uint64_t seed = 0;
		const char *(*simulate)(uint64_t, enum flaw) =
			flaw >= FLAW_NO_ABORT ? simulate_one_disk : simulate_many_faults;

		if (flaw == FLAW_NO_CHECKSUMS || flaw == FLAW_NO_MENDING)
			simulate = simulate_wrong_bits;
		if (flaw == FLAW_NO_STAMPS)
			simulate = simulate_restore;
		while (simulate(seed, flaw) == NULL)
			if (++seed == UINT64_C(10) * SEEDS)
				test_fail(__FILE__, __LINE__, "flaw %d is not noticed", flaw);
	}
}
