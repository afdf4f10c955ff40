/* SPDX-License-Identifier: Apache-2.0 */
/* step: converts between ReplicatedVolumes and their records, and judges the changes of nodes. */
#include "api/machinery/tripod/replicated.h"

#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/loss.h"
#include "base/stable_hash.h"

const char *const replicated_copy_states[] = {
	[COPY_STALE] = "Stale",
	[COPY_SYNCING] = "Syncing",
	[COPY_CURRENT] = "Current",
	[COPY_REMOVED] = "Removed",
	NULL,
};

const char *const replicated_connections[] = {
	[CONNECTION_USUAL] = "",
	[CONNECTION_LOOP] = "Loop",
	[CONNECTION_BLOCKED] = "Blocked",
	NULL,
};

/* 0 for a name that is not listed. */
static unsigned read_enum(const struct value *name, const char *const *names)
{
	for (unsigned i = 0; names[i] != NULL; i++)
		if (value_is(name, names[i]))
			return i;
	return 0;
}

static int64_t read_time(const struct value *time)
{
	struct timestamp t = { 0 };

	if (!value_empty(time))
		err_free(timestamp_parse(value_bytes(time), false, &t));
	return t.seconds;
}

static struct volume_copy read_copy(struct arena *a, const struct value *v)
{
	return (struct volume_copy){
		.node = value_get_cstr(a, v, "node"),
		.number = value_integer(value_get(v, "number")),
		.unhealthy_s = read_time(value_get(v, "unhealthyTime")),
		.is_away = value_true(value_get(v, "away")),
		.is_retiring = value_true(value_get(v, "retiring")),
		.predecessor = value_integer(value_get(v, "predecessor")),
		.state = read_enum(value_get(v, "state"), replicated_copy_states),
		.has_checksums = value_true(value_get(v, "checksums")),
		.damaged_s = read_time(value_get(v, "damagedTime")),
		.percent = value_integer(value_get(v, "percent")),
		.session = value_integer(value_get(v, "session")),
		.errors = value_integer(value_get(v, "errors")),
		.stalls = value_integer(value_get(v, "stalls")),
		.stale_s = read_time(value_get(v, "staleTime")),
		.needs_rewrite = value_true(value_get(v, "rewrite")),
		.is_empty = value_true(value_get(v, "empty")),
		.map_answer = value_integer(value_get(v, "mapAnswer")),
		.stamp = value_integer(value_get(v, "stamp")),
		.address = value_get_cstr(a, v, "address"),
		.problem = value_get_cstr(a, v, "problem"),
		.served_session = value_integer(value_get(v, "servedSession")),
		.port = value_integer(value_get(v, "port")),
		.bytes = value_integer(value_get(v, "bytes")),
	};
}

struct replicated_record replicated_read(struct arena *a, const struct value *object)
{
	const struct value *spec = value_get(object, "spec"), *status = value_get(object, "status");
	struct replicated_record r = {
		.bytes = value_integer(value_get(spec, "bytes")),
		.former_bytes = value_integer(value_get(spec, "formerBytes")),
		.wanted_copies = value_integer(value_get(spec, "copies")),
		.bytes_per_s = value_integer(value_get(spec, "copyBytesPerSecond")),
		.replace_after_s = value_integer(value_get(spec, "replaceAfterSeconds")),
		.compare_every_s = value_integer(value_get(spec, "compareEverySeconds")),
		.source = value_get_cstr(a, spec, "source"),
		.data_s = read_time(value_get(spec, "dataTime")),
		.phase = value_get_cstr(a, status, "phase"),
		.message = value_get_cstr(a, status, "message"),
		.claim = value_get_cstr(a, status, "claim"),
		.avoided_node = value_get_cstr(a, status, "avoidedNode"),
		.repair = value_get_cstr(a, status, "repair"),
		.repair_result = value_get_cstr(a, status, "repairResult"),
		.wanted_writer = value_get_cstr(a, status, "wantedWriter"),
		.writer = value_get_cstr(a, status, "writer"),
		.writer_address = value_get_cstr(a, status, "writerAddress"),
		.writer_problem = value_get_cstr(a, status, "writerProblem"),
		.epoch = value_integer(value_get(status, "epoch")),
		.counter = value_integer(value_get(status, "counter")),
		.map_request = value_integer(value_get(status, "mapRequest")),
		.filled_s = read_time(value_get(status, "filledTime")),
		.is_blank = value_true(value_get(status, "blank")),
		.is_comparing = value_true(value_get(status, "comparing")),
		.is_restored = value_true(value_get(status, "restored")),
		.own_connection =
			read_enum(value_get(status, "ownConnection"), replicated_connections),
		.compared_s = read_time(value_get(status, "comparedTime")),
		.differing_bytes = value_integer(value_get(status, "differingBytes")),
	};

	VALUE_FOR(copy, value_get(status, "copies"))
		if (r.count < REPLICATED_COPIES_MAX)
			r.copies[r.count++] = read_copy(a, copy);
	return r;
}

static struct value write_time(struct arena *a, int64_t s)
{
	return s == 0 ? value_null() : value_str(arena_time_text(a, s * 1000));
}

static bool is_set(const struct value *v)
{
	return !value_empty(v);
}

static struct value write_copy(struct arena *a, const struct volume_copy *c)
{
	struct value v = value_object();

	value_set_str(a, &v, "node", c->node);
	value_set(a, &v, "number", value_int(c->number));
	value_set(a, &v, "unhealthyTime", write_time(a, c->unhealthy_s));
	value_set(a, &v, "away", value_bool(c->is_away));
	value_set(a, &v, "retiring", value_bool(c->is_retiring));
	value_set(a, &v, "predecessor", value_int(c->predecessor));
	value_set_str(a, &v, "state", replicated_copy_states[c->state]);
	value_set(a, &v, "checksums", value_bool(c->has_checksums));
	value_set(a, &v, "damagedTime", write_time(a, c->damaged_s));
	value_set(a, &v, "percent", value_int(c->percent));
	value_set(a, &v, "session", value_int(c->session));
	value_set(a, &v, "errors", value_int(c->errors));
	value_set(a, &v, "stalls", value_int(c->stalls));
	value_set(a, &v, "staleTime", write_time(a, c->stale_s));
	value_set(a, &v, "rewrite", value_bool(c->needs_rewrite));
	value_set(a, &v, "empty", value_bool(c->is_empty));
	value_set(a, &v, "mapAnswer", value_int(c->map_answer));
	value_set(a, &v, "stamp", value_int(c->stamp));
	value_set_str(a, &v, "address", c->address);
	value_set_str(a, &v, "problem", c->problem);
	value_set(a, &v, "servedSession", value_int(c->served_session));
	value_set(a, &v, "port", value_int(c->port));
	value_set(a, &v, "bytes", value_int(c->bytes));
	value_filter(&v, is_set);
	return v;
}

struct value replicated_status(struct arena *a, const struct replicated_record *r)
{
	struct value v = value_object();

	value_set_str(a, &v, "phase", r->phase);
	value_set_str(a, &v, "message", r->message);
	value_set_str(a, &v, "claim", r->claim);
	value_set_str(a, &v, "avoidedNode", r->avoided_node);
	value_set_str(a, &v, "repair", r->repair);
	value_set_str(a, &v, "repairResult", r->repair_result);
	value_set_str(a, &v, "wantedWriter", r->wanted_writer);
	value_set_str(a, &v, "writer", r->writer);
	value_set_str(a, &v, "writerAddress", r->writer_address);
	value_set_str(a, &v, "writerProblem", r->writer_problem);
	value_set(a, &v, "epoch", value_int(r->epoch));
	value_set(a, &v, "counter", value_int(r->counter));
	value_set(a, &v, "mapRequest", value_int(r->map_request));
	value_set(a, &v, "filledTime", write_time(a, r->filled_s));
	value_set(a, &v, "blank", value_bool(r->is_blank));
	value_set(a, &v, "comparing", value_bool(r->is_comparing));
	value_set(a, &v, "restored", value_bool(r->is_restored));
	value_set_str(a, &v, "ownConnection", replicated_connections[r->own_connection]);
	value_set(a, &v, "comparedTime", write_time(a, r->compared_s));
	value_set(a, &v, "differingBytes", value_int(r->differing_bytes));
	COPIES_FOR(c, r)
		value_append(a, value_need_list(a, &v, "copies"), write_copy(a, c));
	value_filter(&v, is_set);
	return v;
}

/* ---- who writes what ---- */

static bool is_same(const char *x, const char *y)
{
	return x == y || strcmp(x, y) == 0;
}

/* The next two need records with the same number of copies, which this one checks. */
static bool same_by_controller(const struct replicated_record *x, const struct replicated_record *y)
{
	if (x->count != y->count)
		return false;
	for (size_t i = 0; i < x->count; i++) {
		const struct volume_copy *c = &x->copies[i], *d = &y->copies[i];

		if (!is_same(c->node, d->node) || c->number != d->number ||
		    c->unhealthy_s != d->unhealthy_s || c->is_away != d->is_away ||
		    c->is_retiring != d->is_retiring || c->predecessor != d->predecessor ||
		    (c->state == COPY_REMOVED) != (d->state == COPY_REMOVED))
			return false;
	}
	return is_same(x->phase, y->phase) && is_same(x->message, y->message) &&
	       is_same(x->claim, y->claim) && is_same(x->wanted_writer, y->wanted_writer) &&
	       is_same(x->avoided_node, y->avoided_node) && is_same(x->repair, y->repair) &&
	       x->is_restored == y->is_restored;
}

static bool same_by_writer(const struct replicated_record *x, const struct replicated_record *y)
{
	for (size_t i = 0; i < x->count; i++) {
		const struct volume_copy *c = &x->copies[i], *d = &y->copies[i];

		if (c->state != d->state || c->percent != d->percent || c->session != d->session ||
		    c->errors != d->errors || c->stalls != d->stalls || c->stale_s != d->stale_s ||
		    c->needs_rewrite != d->needs_rewrite || c->is_empty != d->is_empty)
			return false;
	}
	return is_same(x->writer, y->writer) && is_same(x->writer_address, y->writer_address) &&
	       is_same(x->writer_problem, y->writer_problem) && x->epoch == y->epoch &&
	       x->counter == y->counter && x->is_blank == y->is_blank &&
	       x->map_request == y->map_request && x->filled_s == y->filled_s &&
	       x->is_comparing == y->is_comparing && x->compared_s == y->compared_s &&
	       x->differing_bytes == y->differing_bytes && x->own_connection == y->own_connection &&
	       is_same(x->repair_result, y->repair_result);
}

static bool same_by_holders(const struct replicated_record *x, const struct replicated_record *y,
			    const char *except)
{
	for (size_t i = 0; i < x->count; i++) {
		const struct volume_copy *c = &x->copies[i], *d = &y->copies[i];

		if ((!is_same(c->address, d->address) || !is_same(c->problem, d->problem) ||
		     c->served_session != d->served_session || c->port != d->port ||
		     c->bytes != d->bytes || c->map_answer != d->map_answer ||
		     c->stamp != d->stamp) &&
		    !is_same(c->node, except))
			return false;
	}
	return true;
}

/* Nothing is decided by these, so any node of the volume may change them. */
static bool same_for_people(const struct replicated_record *x, const struct replicated_record *y)
{
	for (size_t i = 0; i < x->count; i++)
		if (x->copies[i].has_checksums != y->copies[i].has_checksums ||
		    x->copies[i].damaged_s != y->copies[i].damaged_s)
			return false;
	return true;
}

bool replicated_same_status(const struct replicated_record *x, const struct replicated_record *y)
{
	return same_by_controller(x, y) && same_by_writer(x, y) && same_by_holders(x, y, "") &&
	       same_for_people(x, y);
}

/* A jump to the largest number would leave none for any later writer. */
static bool counts_in_steps(const struct replicated_record *old,
			    const struct replicated_record *next)
{
	for (size_t i = 0; i < next->count; i++)
		if (next->copies[i].session > max(next->counter, old->copies[i].session))
			return false;
	return next->counter <= old->counter + 1 + REPLICATED_COPIES_MAX;
}

bool replicated_node_may_change(const struct replicated_record *old,
				const struct replicated_record *next, const char *node)
{
	struct replicated_record was = *old;
	struct volume_copy *own = replicated_copy_on(&was, node);
	const struct volume_copy *next_own = replicated_copy_on(next, node);
	const bool is_writer =
		is_same(was.writer[0] != '\0' ? was.writer : was.wanted_writer, node);

	if (next->is_blank && !was.is_blank && was.epoch != 0)
		return false;
	/* A node clears these fields of the controller when it has done what they ask for. */
	if (own != NULL && next_own != NULL && next_own->predecessor == 0)
		own->predecessor = 0;
	if (is_writer && next->repair[0] == '\0')
		was.repair = "";
	if (own != NULL && own->state == COPY_REMOVED && next->count < was.count)
		replicated_erase_copy(&was, own);
	if (!same_by_controller(&was, next) || !same_by_holders(&was, next, node) ||
	    !counts_in_steps(&was, next))
		return false;
	if (is_writer)
		return next->writer[0] == '\0' || is_same(next->writer, node);
	return own != NULL && same_by_writer(&was, next);
}

/* ---- copies ---- */

struct volume_copy *replicated_copy_on(const struct replicated_record *r, const char *node)
{
	COPIES_FOR(c, r)
		if (is_same(c->node, node))
			return (struct volume_copy *)c;
	return NULL;
}

void replicated_erase_copy(struct replicated_record *r, struct volume_copy *c)
{
	r->count--;
	memmove(c, c + 1, (size_t)(r->copies + r->count - c) * sizeof(*c));
}

size_t replicated_count(const struct replicated_record *r, enum copy_state state)
{
	size_t n = 0;

	COPIES_FOR(c, r)
		n += c->state == state;
	return n;
}

bool replicated_may_lose(const struct replicated_record *r, const struct volume_copy *c)
{
	/* A copy that has begun to catch up is no longer one side of a difference. */
	const bool is_whole = c->state == COPY_CURRENT || c->stale_s != 0;
	struct loss loss = { LOSS_OF_DATA, LOSS_INFERRED, .is_held = r->is_restored,
			     .is_disputed = replicated_is_disputed(r) && is_whole };

	if (r->epoch == 0 || replicated_is_unwritten(c))
		loss.content = LOSS_OF_NOTHING;
	COPIES_FOR(other, r)
		loss.other_copies +=
			other != c && other->state == COPY_CURRENT && replicated_is_present(other);
	return loss_judge(&loss) == LOSS_ALLOWED;
}

const char *replicated_content_of(struct arena *a, const struct value *volume)
{
	const struct value *type = value_path(volume, "spec.csi.fsType");

	if (value_is(value_path(volume, "spec.volumeMode"), "Block"))
		return REPAIR_BLOCK;
	return value_empty(type) ? "ext4" : value_cstr(a, type);
}

int64_t replicated_usable_bytes(const struct replicated_record *r)
{
	int64_t bytes = 0;

	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && c->bytes > 0 && (bytes == 0 || c->bytes < bytes))
			bytes = c->bytes;
	return bytes;
}

int64_t replicated_joining_bytes(const struct replicated_record *r)
{
	const int64_t usable = replicated_usable_bytes(r);

	return usable == 0 || r->epoch == 0 ? r->bytes
					    : min(usable, max(r->bytes, r->former_bytes));
}

bool replicated_salvage(struct replicated_record *r, const char *node, int64_t number,
			int64_t now_s)
{
	struct volume_copy *chosen = replicated_copy_on(r, node);

	if (chosen == NULL && r->count == REPLICATED_COPIES_MAX)
		return false;
	if (chosen == NULL) {
		chosen = &r->copies[r->count++];
		*chosen = (struct volume_copy){ node, .address = "" };
	}
	/* With the size 0 the holder would create an empty copy. It corrects this one. */
	if (chosen->number != number || chosen->bytes == 0)
		chosen->bytes = COPY_BYTES_LOST;
	r->counter = max(r->counter, number) + 1;
	r->epoch = r->counter;
	r->writer = r->writer_address = r->writer_problem = r->repair = "";
	r->is_blank = r->is_restored = false;
	r->differing_bytes = 0;
	COPIES_FOR(c, r) {
		c->session = ++r->counter;
		c->stamp = 0;
		if (c->state == COPY_REMOVED)
			continue;
		if (c->state == COPY_CURRENT)
			c->stale_s = c->unhealthy_s ?: now_s;
		c->state = COPY_STALE;
		c->is_retiring = c->needs_rewrite = true;
	}
	*chosen = (struct volume_copy){ node,
					number,
					.state = COPY_CURRENT,
					.session = chosen->session,
					.address = chosen->address,
					.problem = "",
					.port = chosen->port,
					.bytes = chosen->bytes };
	return true;
}

void replicated_mark_restored(struct replicated_record *r, int64_t now_s)
{
	r->is_restored = true;
	/* New copies must not get the numbers of files that were made after the restored time. */
	r->counter = max(r->counter, now_s);
	COPIES_FOR(c, r)
		c->stamp = 0;
}

const char *replicated_selector(struct arena *a, const char *node)
{
	return arena_printf(a, REPLICATED_SELECTOR_PREFIX "%016llx",
			    (unsigned long long)stable_hash(BYTES_STR(node)));
}
