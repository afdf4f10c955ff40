/* SPDX-License-Identifier: Apache-2.0 */
/* The kernel's side of replicated volumes, for the simulation. */
#include "tests/unit/replicated/model.h"

#define ALL_CHUNKS ((1u << CHUNKS) - 1)

static bool has_chunk(unsigned set, int chunk)
{
	return (set >> chunk & 1) != 0;
}

static void break_paths(struct model *w, int to)
{
	for (int i = 0; i < MACHINES; i++)
		for (size_t g = 0; g < w->machines[i].facts.gate_count; g++)
			if (w->machines[i].paths[g].machine == to)
				w->machines[i].paths[g].is_broken = true;
}

void model_fail_disk(struct model *w, int machine)
{
	struct model_disk *d = &w->machines[machine].disk;

	for (int c = 0; c < CHUNKS; c++)
		d->cached[c] = d->durable[c] =
			rng_chance(&w->rng, 300) ? d->cached[c] : d->durable[c];
	break_paths(w, machine);
}

void model_corrupt(struct model *w, struct model_disk *d, int chunk)
{
	d->cached[chunk] = d->durable[chunk] = -++w->writes;
}

void model_flip_bit(struct model *w, struct model_disk *d, int chunk)
{
	if (d->has_checksums && w->flaw != FLAW_NO_CHECKSUMS) {
		d->summed[chunk] =
			has_chunk(d->mismatched, chunk) ? d->summed[chunk] : d->cached[chunk];
		d->mismatched |= 1u << chunk;
	}
	model_corrupt(w, d, chunk);
}

void model_cut_power(struct model *w, int machine)
{
	model_fail_disk(w, machine);
	w->machines[machine] = (struct model_machine){ .disk = w->machines[machine].disk };
}

/* NULL: the gate does not get through at present. */
static struct model_disk *reach_disk(struct model *w, struct model_machine *m, size_t g)
{
	const struct model_path *p = &m->paths[g];

	return m->facts.gates[g].state != GATE_OPEN || p->is_broken ||
			       w->is_cut[m - w->machines][p->machine]
		       ? NULL
		       : &w->machines[p->machine].disk;
}

static int64_t count_members(const struct model_machine *m, enum member_state state)
{
	int64_t n = 0;

	for (size_t g = 0; g < m->facts.gate_count; g++)
		n += m->facts.gates[g].member == state;
	return n;
}

static void fail_member(struct model_machine *m, size_t g, enum member_state state)
{
	if (m->facts.gates[g].member != MEMBER_IN_SYNC || count_members(m, MEMBER_IN_SYNC) > 1)
		m->facts.gates[g].member = state;
}

static void flush_disk(struct model_disk *d)
{
	ASSERT(d != NULL);
	memcpy(d->durable, d->cached, sizeof(d->durable));
}

/* ---- requests ---- */

static void enter_phase(struct model_machine *m, int phase)
{
	m->request.phase = phase;
	for (size_t g = 0; g < m->facts.gate_count; g++)
		m->paths[g].is_done = false;
}

/* The first member that is in sync and has this chunk with the right checksum; NULL = none. */
static const struct model_disk *find_verified(struct model *w, struct model_machine *m, int chunk)
{
	for (size_t g = 0; g < m->facts.gate_count; g++) {
		const struct model_disk *d = reach_disk(w, m, g);

		if (d != NULL && m->facts.gates[g].member == MEMBER_IN_SYNC &&
		    !has_chunk(d->mismatched, chunk))
			return d;
	}
	return NULL;
}

static void mend_chunk(struct model_disk *d, int chunk, int value)
{
	d->cached[chunk] = d->durable[chunk] = value;
	d->mismatched &= ~(1u << chunk);
}

/* False: its checksum is wrong, and no other member has it. */
static bool verify_chunk(struct model *w, struct model_machine *m, size_t g, int chunk)
{
	struct model_disk *d = reach_disk(w, m, g);
	const struct model_disk *good = find_verified(w, m, chunk);

	if (!has_chunk(d->mismatched, chunk))
		return true;
	m->facts.gates[g].bad_reads++;
	if (good != NULL)
		mend_chunk(d, chunk, good->cached[chunk]);
	return good != NULL;
}

static void read_chunk(struct model *w, struct model_machine *m, struct model_disk *d)
{
	struct model_request *r = &m->request;
	const int value = d->misdirects_read ? -++w->writes : d->cached[r->chunk];

	d->misdirects_read = false;
	if (r->phase == READ_FOR_COPY && value < 0)
		w->spoiled |= 1u << r->chunk;
	w->wrong_reads += r->phase == READ && value < 0;
	if (r->phase == READ && r->is_of_pod && m->facts.gates[0].epoch == w->newest_epoch &&
	    value >= 0 && value < w->synced[r->chunk])
		w->violation = "a pod has read outdated data";
	r->value = value;
	r->is_stored = true;
}

static void write_chunk(struct model *w, struct model_disk *d, int chunk, int value)
{
	d->cached[chunk] = value;
	d->mismatched &= ~(1u << chunk);
	d->unreadable &= ~(1u << chunk) | d->worn;
	if (d->misdirects_write) {
		model_corrupt(w, d, chunk);
		model_corrupt(w, d, (chunk + 1) % CHUNKS);
	}
	d->misdirects_write = false;
}

/* md gives up a recovery at a block that it cannot read, and JOB_ARRANGE begins it again. */
static void restart_copying(struct model_machine *m)
{
	m->facts.awaits_scan = true;
	m->scanned = 0;
}

/* Returns whether the member has answered. */
static bool serve_request(struct model *w, struct model_machine *m, size_t g)
{
	struct model_request *r = &m->request;
	struct model_disk *d = reach_disk(w, m, g);
	struct model_path *path = &m->paths[g];
	struct model_machine *holder = &w->machines[path->machine];
	const bool reads = r->phase >= READ, writes = r->phase == WRITE || r->phase == COPY;
	const bool is_stalled =
		holder->is_stalled || (reads && holder->disk.retries_reads &&
				       has_chunk(holder->disk.unreadable, r->chunk));

	if (d != NULL && is_stalled && writes) {
		holder->late_chunk = r->chunk;
		holder->late_value = r->value;
	}
	path->is_in_flight = is_stalled && !path->is_broken && (d != NULL || path->is_in_flight);
	if (path->is_in_flight)
		return false;
	if (m->facts.gates[g].state == GATE_FAILING) {
		if (r->phase != FLUSH && m->facts.gates[g].member < MEMBER_BLOCKED)
			fail_member(m, g, MEMBER_BLOCKED);
		return true;
	}
	if (d == NULL || rng_chance(&w->rng, 300))
		return false;
	if (writes && holder->late_value == r->value)
		holder->late_value = 0;
	if ((reads && has_chunk(d->unreadable, r->chunk)) ||
	    (writes && has_chunk(d->unwritable, r->chunk))) {
		m->facts.gates[g].state = GATE_HOLDING;
		return false;
	}
	if (reads) {
		if (verify_chunk(w, m, g, r->chunk))
			read_chunk(w, m, d);
		else if (r->phase == READ_FOR_COPY)
			restart_copying(m);
	} else if (writes) {
		write_chunk(w, d, r->chunk, r->value);
		r->is_stored |= m->facts.gates[g].member == MEMBER_IN_SYNC;
	} else {
		flush_disk(d);
		if (r->phase != FLUSH)
			d->bits = m->bits;
	}
	return true;
}

static bool is_addressed(const struct model_request *r, const struct gate_facts *g)
{
	if (g->member != MEMBER_IN_SYNC && g->member != MEMBER_SYNCING)
		return false;
	if (r->phase == READ || r->phase == READ_FOR_COPY)
		return g->session == r->source;
	return r->phase != COPY || g->session != r->source;
}

static int next_phase(const struct model_request *r)
{
	if (r->phase == SET_BIT)
		return WRITE;
	if (r->phase == READ_FOR_COPY && r->is_stored)
		return COPY;
	return r->phase == WRITE && r->syncs ? FLUSH : IDLE;
}

static void continue_request(struct model *w, struct model_machine *m)
{
	struct model_request *r = &m->request;
	bool is_done = true;

	r->is_of_pod &= m->has_pod;
	for (size_t g = 0; g < m->facts.gate_count; g++) {
		struct gate_facts *gate = &m->facts.gates[g];
		struct model_path *path = &m->paths[g];
		const int direction = r->phase >= READ ? READS : WRITES;

		if (path->is_done || !(path->is_in_flight || is_addressed(r, gate)))
			continue;
		is_done &= path->is_done = serve_request(w, m, g);
		gate->pending[direction] = !path->is_done;
		gate->completed[direction] += path->is_done;
	}
	if (!is_done)
		return;
	if (r->phase == FLUSH && r->is_of_pod && r->is_stored) {
		w->synced[r->chunk] = max(w->synced[r->chunk], r->value);
		w->syncs++;
	}
	if (r->phase == COPY) {
		m->to_copy &= ~(1u << r->chunk);
		w->copied |= 1u << r->chunk;
	}
	if (r->phase == WRITE && r->is_of_pod && r->is_stored && r->is_late)
		w->violation = "a former writer has completed a write";
	enter_phase(m, next_phase(r));
}

/* md prefers the copy on its own machine. */
static void begin_read(struct model *w, struct model_machine *m, int phase, int chunk)
{
	m->request = (struct model_request){ .chunk = chunk, .is_of_pod = phase == READ };
	for (size_t g = 0; g < m->facts.gate_count; g++)
		if (m->facts.gates[g].member == MEMBER_IN_SYNC &&
		    (m->request.source == 0 || m->paths[g].machine == m - w->machines))
			m->request.source = m->facts.gates[g].session;
	enter_phase(m, phase);
}

static void continue_sync(struct model *w, struct model_machine *m)
{
	if (count_members(m, MEMBER_IN_SYNC) + count_members(m, MEMBER_SYNCING) < 2)
		m->to_copy = 0;
	if (m->to_copy == 0) {
		for (size_t g = 0; g < m->facts.gate_count; g++)
			if (m->facts.gates[g].member == MEMBER_SYNCING)
				m->facts.gates[g].member = MEMBER_IN_SYNC;
		m->facts.array = ARRAY_IDLE;
		m->facts.awaits_scan = false;
	} else if (!m->facts.awaits_scan || __builtin_ctz(m->to_copy) < m->scanned) {
		begin_read(w, m, READ_FOR_COPY, __builtin_ctz(m->to_copy));
	}
}

static void observe_gate(struct model *w, struct model_machine *m, size_t g)
{
	struct gate_facts *gate = &m->facts.gates[g];
	struct model_path *path = &m->paths[g];

	if (gate->state == GATE_OPEN && reach_disk(w, m, g) == NULL && rng_chance(&w->rng, 200)) {
		gate->state = w->flaw == FLAW_NO_GATE ? GATE_FAILING : GATE_HOLDING;
		path->is_broken = true;
	}
	gate->is_connected = !path->is_broken;
	if (gate->state == GATE_OPEN && !w->machines[path->machine].is_stalled && !path->is_awaited)
		gate->pending[READS] = 0; /* That of a job. */
}

bool model_takes_writes(const struct model_machine *m)
{
	return m->has_pod && m->request.phase == IDLE && count_members(m, MEMBER_BLOCKED) == 0;
}

void model_tick(struct model *w, int machine, bool pod_writes)
{
	struct model_machine *m = &w->machines[machine];

	for (size_t g = 0; g < m->facts.gate_count; g++)
		observe_gate(w, m, g);
	if (m->late_value != 0 && !m->is_stalled && rng_chance(&w->rng, 30)) {
		write_chunk(w, &m->disk, m->late_chunk, m->late_value);
		m->late_value = 0;
	}
	if (m->facts.array < ARRAY_IDLE)
		return;
	if (m->request.phase != IDLE) {
		continue_request(w, m);
	} else if (pod_writes && model_takes_writes(m) && rng_chance(&w->rng, 400)) {
		const int chunk = (int)rng_below(&w->rng, USED_CHUNKS);

		m->request = (struct model_request){ .chunk = chunk,
						     .value = ++w->writes,
						     .syncs = rng_chance(&w->rng, 600),
						     .is_of_pod = true,
						     .is_late = m->facts.gates[0].epoch <
								w->newest_epoch };
		enter_phase(m, (m->bits >> chunk & 1) != 0 ? WRITE : SET_BIT);
		m->bits |= 1u << chunk;
	} else if (m->has_pod && pod_writes && rng_chance(&w->rng, 150)) {
		begin_read(w, m, READ, (int)rng_below(&w->rng, USED_CHUNKS));
	} else if (m->facts.array != ARRAY_IDLE) {
		continue_sync(w, m);
	} else if (m->bits != 0 && count_members(m, MEMBER_IN_SYNC) == m->facts.slots) {
		m->bits = 0;
		enter_phase(m, CLEAR_BITS);
	}
}

/* ---- jobs ---- */

static const char *prepare_copy(const struct model *w, struct model_disk *d,
				const struct volume_job *job, int64_t *ret_bytes)
{
	*ret_bytes = COPY_BYTES_LOST;
	if (d->number != job->number && job->origin == ORIGIN_EXISTING)
		return "no such file";
	if (d->number != job->number)
		*d = (struct model_disk){ job->number,
					  .bits = job->origin == ORIGIN_NEW_STALE ? ALL_CHUNKS : 0,
					  .is_empty = job->origin == ORIGIN_NEW_STALE,
					  .has_checksums = !w->makes_old_copies };
	*ret_bytes = d->bytes = max(d->bytes, job->bytes);
	return NULL;
}

static const char *connect_copy(struct model *w, int machine, const struct volume_job *job)
{
	const int to = job->address.len == 0 ? machine : job->address.bytes[3];
	struct model_machine *m = &w->machines[machine];

	if (w->machines[to].disk.number != job->number || w->is_cut[machine][to] ||
	    w->machines[to].facts.exported_session != job->session)
		return "cannot connect";
	ASSERT(m->facts.gate_count < REPLICATED_COPIES_MAX);
	m->paths[m->facts.gate_count] = (struct model_path){ to };
	m->facts.gates[m->facts.gate_count++] =
		(struct gate_facts){ job->epoch, job->session,
				     .has_checksums = w->machines[to].disk.has_checksums };
	return NULL;
}

static void remove_other_gates(struct model_machine *m, const struct session_set *kept)
{
	for (size_t g = m->facts.gate_count; g-- > 0;) {
		if (session_set_has(kept, m->facts.gates[g].session))
			continue;
		m->facts.gates[g] = m->facts.gates[--m->facts.gate_count];
		m->paths[g] = m->paths[m->facts.gate_count];
	}
}

/* True: the map is complete. */
static bool map_chunk(struct model *w, struct model_disk *d, const struct volume_job *job)
{
	if (d->map_request != job->map_request && w->flaw != FLAW_OLD_MAP) {
		d->map = 0;
		d->mapped = 0;
	}
	d->map_request = job->map_request;
	if (d->mapped == CHUNKS)
		return true;
	if (d->cached[d->mapped] != 0 || has_chunk(d->unreadable, d->mapped))
		d->map |= 1u << d->mapped;
	d->mapped++;
	return false;
}

static unsigned read_map(struct model *w, struct model_machine *m, int64_t request)
{
	for (size_t g = 0; g < m->facts.gate_count; g++) {
		const struct model_disk *d = reach_disk(w, m, g);
		const struct gate_facts *gate = &m->facts.gates[g];

		if (gate->member == MEMBER_IN_SYNC && gate->session < request &&
		    d->map_request == request && d->mapped == CHUNKS)
			return d->map;
	}
	return ALL_CHUNKS;
}

static void add_members(struct model *w, struct model_machine *m, const struct volume_job *job)
{
	const bool starts = job->type == JOB_ASSEMBLE;

	for (size_t g = 0; g < m->facts.gate_count; g++) {
		if (m->facts.gates[g].member != MEMBER_NONE)
			continue;
		if (reach_disk(w, m, g)->is_empty &&
		    session_set_has(&job->mapped, m->facts.gates[g].session))
			reach_disk(w, m, g)->bits = read_map(w, m, job->map_request);
		reach_disk(w, m, g)->is_empty = false;
		if (starts || w->flaw != FLAW_NO_OWN_BITS)
			m->bits |= reach_disk(w, m, g)->bits;
		if (session_set_has(&job->rewritten, m->facts.gates[g].session) &&
		    w->flaw != FLAW_NO_REWRITE)
			m->bits = ALL_CHUNKS;
		m->facts.gates[g].member = starts ? MEMBER_IN_SYNC : MEMBER_SYNCING;
		m->facts.array = starts ? ARRAY_RESYNCING : ARRAY_RECOVERING;
		m->to_copy = m->bits;
	}
	for (size_t g = 0; g < m->facts.gate_count; g++) {
		if (m->facts.gates[g].member != MEMBER_SYNCING || w->flaw != FLAW_NO_SHARED_BITS)
			reach_disk(w, m, g)->bits |= m->bits;
		if (reach_disk(w, m, g)->bytes < job->bytes || job->bytes < m->facts.bytes)
			w->violation = "the array does not fit its copies";
	}
	m->facts.awaits_scan = count_members(m, MEMBER_IN_SYNC) == 1 && m->facts.gate_count > 1 &&
			       w->flaw != FLAW_NO_SCAN;
	m->facts.awaits_scan |= m->facts.array == ARRAY_RESYNCING &&
				count_members(m, MEMBER_IN_SYNC) > 1 && m->bits != 0;
	m->scanned = 0;
	m->facts.slots = job->slots;
	m->facts.bytes = job->bytes;
	w->newest_epoch = max(w->newest_epoch, m->facts.gates[0].epoch);
}

static void stamp_members(struct model *w, struct model_machine *m, const struct volume_job *job)
{
	struct model_disk *members[REPLICATED_COPIES_MAX];
	int64_t highest = 0;
	size_t count = 0;

	for (size_t g = 0; g < m->facts.gate_count; g++)
		if (session_set_has(&job->members, m->facts.gates[g].session))
			members[count++] = reach_disk(w, m, g);
	for (size_t i = 0; i < count; i++)
		highest = max(highest, members[i]->stamp);
	for (size_t i = 0; i < count; i++)
		members[i]->stamp = highest + 1;
}

/* The jobs that read and write through the gates. */
static bool change_array(struct model *w, struct model_machine *m, const struct volume_job *job,
			 struct job_result *ret)
{
	for (size_t g = 0; g < m->facts.gate_count; g++) {
		if (reach_disk(w, m, g) != NULL && w->machines[m->paths[g].machine].is_stalled) {
			m->facts.gates[g].pending[READS] = 1;
			return false;
		}
		if (reach_disk(w, m, g) == NULL && m->facts.gates[g].state != GATE_FAILING)
			return false;
		if (reach_disk(w, m, g) == NULL &&
		    session_set_has(&job->members, m->facts.gates[g].session))
			ret->error = "Input/output error";
	}
	if (m->request.phase != IDLE || ret->error != NULL)
		return ret->error != NULL;
	if (job->type == JOB_FLUSH) {
		for (size_t g = 0; g < m->facts.gate_count && w->flaw != FLAW_NO_FLUSH; g++)
			if (session_set_has(&job->members, m->facts.gates[g].session))
				flush_disk(reach_disk(w, m, g));
		stamp_members(w, m, job);
		return true;
	}
	remove_other_gates(m, &job->members);
	if (job->type == JOB_STOP) {
		m->facts = (struct volume_facts){ m->facts.exported_session,
						  m->facts.exports_checksums };
		m->bits = m->to_copy = 0;
		m->has_pod = false;
	} else if (job->type == JOB_ASSEMBLE || m->facts.array >= ARRAY_IDLE) {
		add_members(w, m, job);
	}
	return true;
}

static void restore_from_stale_copies(struct model *w, struct model_machine *m,
				      struct model_disk *source)
{
	for (size_t g = 0; g < m->facts.gate_count; g++) {
		const struct model_disk *d = reach_disk(w, m, g);

		for (int c = 0; d != NULL && c < CHUNKS; c++)
			if (has_chunk(source->mismatched & m->bits, c) &&
			    d->cached[c] == source->summed[c])
				mend_chunk(source, c, d->cached[c]);
	}
}

/* JOB_SCAN and JOB_REPAIR. */
static bool read_source(struct model *w, struct model_machine *m, const struct volume_job *job,
			struct job_result *ret)
{
	struct model_disk *d = NULL;

	for (size_t g = 0; g < m->facts.gate_count && d == NULL; g++)
		if (m->facts.gates[g].member == MEMBER_IN_SYNC)
			d = reach_disk(w, m, g);
	if (d == NULL) {
		ret->error = "no device";
	} else if (container_of(d, struct model_machine, disk)->is_stalled) {
		return false;
	} else if (job->type == JOB_REPAIR) {
		for (int c = 0; c < CHUNKS; c++)
			if (has_chunk(d->unreadable | d->mismatched, c))
				model_corrupt(w, d, c);
		w->spoiled |= d->unreadable | d->mismatched;
		d->mismatched = 0;
		d->unreadable &= d->worn;
	} else if (count_members(m, MEMBER_IN_SYNC) > 1) {
		m->facts.awaits_scan = false;
	} else {
		restore_from_stale_copies(w, m, d);
		while (m->scanned < CHUNKS &&
		       !has_chunk((d->unreadable | d->mismatched) & m->bits, m->scanned))
			m->scanned++;
		m->facts.awaits_scan &= m->scanned < CHUNKS;
		if (m->facts.awaits_scan)
			*ret = (struct job_result){ "unreadable", m->scanned + 1 };
	}
	return true;
}

/* False: the read waits at the gate, or has failed. */
static bool read_through_gate(struct model *w, struct model_machine *m, size_t g,
			      struct job_result *ret)
{
	const struct model_disk *d = reach_disk(w, m, g);
	const bool is_unreadable = d != NULL && has_chunk(d->unreadable, m->compared);

	if (m->facts.gates[g].state == GATE_FAILING)
		ret->error = "Input/output error";
	if (is_unreadable && !d->retries_reads)
		m->facts.gates[g].state = GATE_HOLDING;
	m->paths[g].is_awaited =
		d == NULL || is_unreadable || w->machines[m->paths[g].machine].is_stalled;
	m->facts.gates[g].pending[READS] |= m->paths[g].is_awaited;
	return !m->paths[g].is_awaited;
}

/* One chunk for each call, between two requests of the pod. */
static bool compare_chunk(struct model *w, struct model_machine *m, struct job_result *ret)
{
	const struct model_disk *first = NULL;
	bool differs = false;

	for (size_t g = 0; g < m->facts.gate_count; g++)
		if (!read_through_gate(w, m, g, ret))
			return ret->error != NULL;
	if (m->request.phase != IDLE)
		return false;
	for (size_t g = 0; g < m->facts.gate_count; g++) {
		const struct model_disk *d = reach_disk(w, m, g);

		if (w->flaw != FLAW_NO_MENDING && !verify_chunk(w, m, g, m->compared))
			differs = true;
		first = first ?: d;
		differs |= d->cached[m->compared] != first->cached[m->compared];
	}
	ret->bytes = m->differing += differs;
	return ++m->compared == CHUNKS;
}

void model_reset_comparison(struct model_machine *m)
{
	m->compared = 0;
	m->differing = 0;
	for (size_t g = 0; g < m->facts.gate_count; g++)
		m->paths[g].is_awaited = false;
}

static const char *add_checksums(struct model *w, struct model_machine *m, int64_t session)
{
	for (size_t g = 0; g < m->facts.gate_count; g++) {
		struct model_disk *d = reach_disk(w, m, g);

		if (m->facts.gates[g].session != session || d == NULL ||
		    !w->machines[m->paths[g].machine].facts.exports_checksums)
			continue;
		d->has_checksums = m->facts.gates[g].has_checksums = true;
		return NULL;
	}
	return "cannot connect";
}

bool model_run_job(struct model *w, int machine, const struct volume_job *job,
		   struct job_result *ret)
{
	struct model_machine *m = &w->machines[machine];

	if (job->type <= JOB_EXPORT &&
	    (m->is_stalled || (m->late_value != 0 && w->flaw != FLAW_NO_DRAIN)))
		return false;
	switch (job->type) {
	case JOB_SCAN:
	case JOB_REPAIR:
		return read_source(w, m, job, ret);
	case JOB_ADD_CHECKSUMS:
		ret->error = add_checksums(w, m, job->session);
		return true;
	case JOB_EXPORT_CHECKSUMS:
		m->facts.exports_checksums = true;
		return true;
	case JOB_MAP:
		return !m->is_stalled && map_chunk(w, &m->disk, job);
	case JOB_ABORT:
		for (size_t g = 0; g < m->facts.gate_count && w->flaw != FLAW_NO_ABORT; g++)
			m->paths[g].is_broken |=
				session_set_has(&job->members, m->facts.gates[g].session);
		return true;
	case JOB_PREPARE:
		if (job->origin != ORIGIN_EXISTING && m->disk.number != job->number)
			break_paths(w, machine);
		ret->error = prepare_copy(w, &m->disk, job, &ret->bytes);
		return true;
	case JOB_STAMP:
		ret->bytes = m->disk.stamp + 1;
		return true;
	case JOB_DELETE:
		if (job->number < m->disk.number)
			return true;
		m->disk = (struct model_disk){ 0 };
		break_paths(w, machine);
		return true;
	case JOB_EXPORT:
		if (w->flaw != FLAW_NO_REVOCATION)
			break_paths(w, machine);
		ret->error =
			job->session != 0 && m->disk.number != job->number ? "no such file" : NULL;
		m->facts.exported_session = ret->error == NULL ? job->session : 0;
		m->facts.exports_checksums = !w->makes_old_copies;
		return true;
	case JOB_CONNECT:
		ret->error = connect_copy(w, machine, job);
		return true;
	case JOB_COMPARE:
		return compare_chunk(w, m, ret);
	case JOB_EJECT:
		for (size_t g = 0; g < m->facts.gate_count; g++)
			if (session_set_has(&job->members, m->facts.gates[g].session))
				fail_member(m, g, MEMBER_FAULTY);
		return true;
	default:
		return change_array(w, m, job, ret);
	}
}
