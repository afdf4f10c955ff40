/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: applies a committed entry and returns changes and results.
 *
 *   entry -> nesting bounded -> unpacked -> for each command: seen before? -> fence -> body
 *
 * Commands are independent: an error of one becomes its result, and the next is applied. Only an
 * entry that cannot be decoded is an error of the machine. This member then cannot know what the
 * others made of it, and ends.
 *
 * Nothing here depends on the clock, random numbers or the identity of this member, except that
 * results are built only for requests of this process, which does not affect the state.
 */
#include "store/state_machine.h"

#include "base/array.h"
#include "base/encoding.h"
#include "proto/out/store_numbers.h"
#include "store/encryption/command.h"
#include "store/etcd/etcd_error.h"

static struct err err_fenced =
	ERR_STATIC(ERR_CONFLICT, "fenced: the leader changed since this was decided");
static struct err err_seen = ERR_STATIC(ERR_TIMEOUT, "etcdserver: request timed out");

/* ---- nesting: protobuf-c unpacks recursively, so the depth is checked before ---- */

bool machine_read_field(struct bytes *b, uint64_t *ret_number, struct bytes *ret_part)
{
	uint64_t tag;
	uint64_t len = 0;

	*ret_part = BYTES(NULL, 0);
	if (!varint_decode(b, &tag))
		return false;
	*ret_number = tag >> 3;
	switch (tag & 7) {
	case 0:
		return varint_decode(b, &len);
	case 1:
		len = 8;
		break;
	case 2:
		if (!varint_decode(b, &len))
			return false;
		if (len <= b->len)
			*ret_part = BYTES(b->data, (size_t)len);
		break;
	case 5:
		len = 4;
		break;
	default:
		return false;
	}
	if (len > b->len)
		return false;
	b->data += len;
	b->len -= (size_t)len;
	return true;
}

/*
 * The messages and fields that can nest: entry.command -> command.{txn,batch} ->
 * txn.{success,failure} -> op.txn
 */
enum level { LEVEL_ENTRY, LEVEL_COMMAND, LEVEL_BATCH, LEVEL_TXN, LEVEL_OP };
#define NESTED_FIELDS 10
static const int8_t nested[][NESTED_FIELDS] = {
	[LEVEL_ENTRY] = { [NUMBER_OF(log_Entry, command)] = LEVEL_COMMAND },
	[LEVEL_COMMAND] = { [NUMBER_OF(Command, txn)] = LEVEL_TXN,
			    [NUMBER_OF(Command, batch)] = LEVEL_BATCH },
	[LEVEL_BATCH] = { [NUMBER_OF(TxnBatch, txn)] = LEVEL_TXN },
	[LEVEL_TXN] = { [NUMBER_OF(Txn, success)] = LEVEL_OP,
			[NUMBER_OF(Txn, failure)] = LEVEL_OP },
	[LEVEL_OP] = { [NUMBER_OF(Op, txn)] = LEVEL_TXN },
};

static bool nesting_is_bounded(struct bytes b, enum level level, unsigned int depth)
{
	if (depth > 2 * TXN_DEPTH_MAX)
		return false;
	while (b.len > 0) {
		struct bytes part;
		uint64_t number;

		if (!machine_read_field(&b, &number, &part))
			return false;
		if (number < NESTED_FIELDS && nested[level][number] != 0 &&
		    !nesting_is_bounded(part, (enum level)nested[level][number], depth + 1))
			return false;
	}
	return true;
}

/* ---- results ---- */

static struct result *result_new(struct machine *m, const Tripod__Log__Command *c)
{
	bool late = false; /* Its results still have to be read from the database. */
	struct result *r;
	struct arena *own = NULL;

	if (c->id == NULL || c->id->member != m->self || c->id->session != m->session)
		return NULL;
	if (c->body_case == TRIPOD__LOG__COMMAND__BODY_TXN)
		late = mvcc_reads_old(c->txn);
	for (size_t i = 0; c->body_case == TRIPOD__LOG__COMMAND__BODY_BATCH && i < c->batch->n_txn;
	     i++)
		late |= mvcc_reads_old(c->batch->txn[i]);
	if (late) {
		own = NEW(struct arena);
		arena_init(own, 0);
	}
	r = ARENA_NEW(own != NULL ? own : &m->arena, struct result);
	r->own = own;
	r->sequence = c->id->sequence;
	list_push_back(&m->effects.results, &r->link);
	return r;
}

void result_free(struct result *r)
{
	struct arena *own = r->own;

	for (size_t i = 0; i < r->kv_count; i++)
		store_kv_unref(r->kvs[i]);
	free(r->kvs);
	if (own != NULL) {
		arena_deinit(own);
		free(own);
	}
}

/* Arena for the result, or a temporary one. */
static struct arena *result_arena(struct machine *m, struct result *r)
{
	if (r == NULL)
		return &m->scratch;
	return r->own != NULL ? r->own : &m->arena;
}

/* ---- commands ---- */

static struct err *apply_txn(struct machine *m, const Tripod__Log__Txn *txn, struct result *r)
{
	struct store_result ignored;
	struct store_result *out = r != NULL ? &r->result : &ignored;

	return mvcc_txn(m, txn, result_arena(m, r), r, &out->succeeded, &out->ops, &out->op_count);
}

static struct err *apply_batch(struct machine *m, const Tripod__Log__TxnBatch *batch,
			       struct result *r)
{
	struct arena *a = result_arena(m, r);
	struct store_op_result *out = arena_zalloc(a, batch->n_txn * sizeof(*out));

	for (size_t i = 0; i < batch->n_txn; i++) {
		out[i].type = STORE_OP_TXN;
		out[i].err = mvcc_txn(m, batch->txn[i], a, r, &out[i].succeeded, &out[i].results,
				      &out[i].result_count);
		out[i].revision = m->revision;
	}
	if (r != NULL) {
		r->result.succeeded = true;
		r->result.ops = out;
		r->result.op_count = batch->n_txn;
	}
	return NULL;
}

static void lease_changed(struct machine *m, int64_t id, int64_t ttl)
{
	struct effects *fx = &m->effects;

	ARRAY_GROW(fx->leases, fx->lease_count, fx->lease_cap);
	fx->leases[fx->lease_count++] = (struct lease_change){ id, ttl };
}

static struct err *apply_grant(struct machine *m, const Tripod__Log__LeaseGrant *g,
			       struct result *r)
{
	struct lease *lease;

	TRY(lease_grant(&m->leases, g->id, g->ttl, m->now_ms, &lease));
	lease_changed(m, lease->id, lease->ttl);
	if (r != NULL)
		r->result.lease_ttl = lease->ttl;
	return NULL;
}

static struct err *apply_revoke(struct machine *m, const Tripod__Log__LeaseRevoke *v)
{
	struct lease *lease = lease_get(&m->leases, v->id);
	struct bytes *keys;
	size_t count;

	if (lease == NULL)
		return &etcd_err_lease_not_found;
	keys = lease_keys(lease, &m->scratch, &count);
	mvcc_delete_keys(m, keys, count);
	lease_free(&m->leases, lease);
	lease_changed(m, v->id, 0);
	return NULL;
}

static struct err *apply_compact(struct machine *m, const Tripod__Log__Compact *c)
{
	if (c->revision <= m->compact_revision)
		return c->automatic ? NULL : &etcd_err_compacted;
	if (c->revision > m->revision)
		return c->automatic ? NULL : &etcd_err_future_revision;
	m->compact_revision = c->revision;
	return NULL;
}

static void apply_alarm(struct machine *m, const Tripod__Log__Alarm *a)
{
	size_t kept = 0;

	if (a->action == TRIPOD__LOG__ALARM__ACTION__ACTIVATE) {
		for (size_t i = 0; i < m->alarm_count; i++)
			if (m->alarms[i].member == a->member && m->alarms[i].type == (int)a->type)
				return;
		if (a->type == TRIPOD__LOG__ALARM__TYPE__NONE || m->alarm_count == ALARMS_MAX)
			return;
		m->alarms[m->alarm_count++] = (struct alarm){ a->member, (int)a->type };
		m->effects.alarms = true;
	}
	if (a->action != TRIPOD__LOG__ALARM__ACTION__DEACTIVATE)
		return;
	for (size_t i = 0; i < m->alarm_count; i++) {
		const struct alarm *have = &m->alarms[i];

		/* Without member and type: any alarm. */
		if ((a->member == 0 || have->member == a->member) &&
		    (a->type == TRIPOD__LOG__ALARM__TYPE__NONE || have->type == (int)a->type))
			continue;
		m->alarms[kept++] = *have;
	}
	m->effects.alarms |= kept != m->alarm_count;
	m->alarm_count = kept;
}

/* ---- members ---- */

static size_t member_find(const struct machine *m, uint64_t member, bool *ret_found)
{
	size_t i = 0;

	while (i < m->member_count && m->members[i].member < member)
		i++;
	*ret_found = i < m->member_count && m->members[i].member == member;
	return i;
}

const struct member_info *machine_member(const struct machine *m, uint64_t member)
{
	bool found;
	size_t i = member_find(m, member, &found);

	return found ? &m->members[i] : NULL;
}

static void member_info_deinit(struct member_info *info)
{
	tripod__log__member_info__free_unpacked(info->info, NULL);
	blob_unref(info->packed);
}

static struct err *member_set(struct machine *m, uint64_t member, struct bytes packed)
{
	Tripod__Log__MemberInfo *info =
		tripod__log__member_info__unpack(NULL, packed.len, packed.data);
	bool found;
	size_t i = member_find(m, member, &found);

	if (info == NULL)
		return err_new(ERR_CORRUPT, "description of member %llx is malformed",
			       (unsigned long long)member);
	if (found) {
		member_info_deinit(&m->members[i]);
	} else if (m->member_count == REQUEST_MEMBERS_MAX) {
		tripod__log__member_info__free_unpacked(info, NULL);
		return NULL;
	} else {
		memmove(m->members + i + 1, m->members + i,
			(m->member_count - i) * sizeof(m->members[0]));
		m->member_count++;
	}
	m->members[i] = (struct member_info){
		.member = member,
		.packed = blob_new(packed.data, packed.len),
		.info = info,
		.dirty = true,
	};
	return NULL;
}

struct err *machine_load_member(struct machine *m, uint64_t member, struct bytes packed)
{
	TRY(member_set(m, member, packed));
	for (size_t i = 0; i < m->member_count; i++)
		m->members[i].dirty = false;
	return NULL;
}

static struct err *apply_member_info(struct machine *m, const Tripod__Log__MemberInfo *info)
{
	const struct member_info *known = machine_member(m, info->member);
	Tripod__Log__MemberInfo next = known != NULL && info->leaving ? *known->info : *info;
	uint8_t *packed;
	size_t len;

	next.leaving = info->leaving || (known != NULL && known->info->leaving);
	len = tripod__log__member_info__get_packed_size(&next);
	packed = arena_alloc(&m->scratch, len);
	tripod__log__member_info__pack(&next, packed);
	return member_set(m, info->member, BYTES(packed, len));
}

void machine_member_forget(struct machine *m, uint64_t member)
{
	struct effects *fx = &m->effects;
	bool known = request_ids_forget(&m->requests, member);
	bool found;
	size_t i = member_find(m, member, &found);

	if (found) {
		member_info_deinit(&m->members[i]);
		m->member_count--;
		memmove(m->members + i, m->members + i + 1,
			(m->member_count - i) * sizeof(m->members[0]));
	}
	if (!found && !known)
		return;
	ARRAY_GROW(fx->members_gone, fx->member_count, fx->member_cap);
	fx->members_gone[fx->member_count++] = member;
}

/* ---- an entry ---- */

static bool needs_keys(const Tripod__Log__Command *c)
{
	return c->body_case != TRIPOD__LOG__COMMAND__BODY_ALARM &&
	       c->body_case != TRIPOD__LOG__COMMAND__BODY_MEMBER_INFO;
}

static struct err *apply_body(struct machine *m, const Tripod__Log__Command *c, struct result *r)
{
	if (m->without_keys && needs_keys(c))
		return NULL;
	switch (c->body_case) {
	case TRIPOD__LOG__COMMAND__BODY_TXN:
		return apply_txn(m, c->txn, r);
	case TRIPOD__LOG__COMMAND__BODY_BATCH:
		return apply_batch(m, c->batch, r);
	case TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT:
		return apply_grant(m, c->lease_grant, r);
	case TRIPOD__LOG__COMMAND__BODY_LEASE_REVOKE:
		return apply_revoke(m, c->lease_revoke);
	case TRIPOD__LOG__COMMAND__BODY_COMPACT:
		return apply_compact(m, c->compact);
	case TRIPOD__LOG__COMMAND__BODY_ALARM:
		apply_alarm(m, c->alarm);
		return NULL;
	case TRIPOD__LOG__COMMAND__BODY_KEY_CHANGE: /* See command_prepare. */
		return NULL;
	default:
		return apply_member_info(m, c->member_info);
	}
}

static void add_origin(struct machine *m, const Tripod__Log__Origin *origin, uint64_t first_id)
{
	struct effects *fx = &m->effects;

	ARRAY_GROW(fx->origins, fx->origin_count, fx->origin_cap);
	fx->origins[fx->origin_count++] = (struct change_origin){
		.first_id = first_id,
		.end_id = m->next_id,
		.type = origin->type,
		.time_ms = origin->time_ms,
		.undoes = origin->undoes,
		.user = mem_strdup(origin->user),
	};
}

void machine_mark_heartbeats(struct machine *m, uint64_t first_id)
{
	Tripod__Log__Origin origin = TRIPOD__LOG__ORIGIN__INIT;

	origin.type = TRIPOD__LOG__ORIGIN__TYPE__HEARTBEAT;
	if (m->next_id > first_id)
		add_origin(m, &origin, first_id);
}

static void end_result(const struct machine *m, struct result *r, struct err *e)
{
	if (r == NULL) {
		err_free(e);
		return;
	}
	r->result.err = e;
	r->result.revision = m->revision;
}

static bool is_fenced(const Tripod__Log__Command *c, uint64_t term)
{
	return c->leader_term != 0 && c->leader_term != term;
}

/* A member that starts needs members, alarms and encryption keys before it has a leader. */
static bool is_urgent(const Tripod__Log__Command *c)
{
	if (c->body_case == TRIPOD__LOG__COMMAND__BODY_COMPACT)
		return !c->compact->automatic; /* Its client wants the space. */
	return !needs_keys(c) || c->body_case == TRIPOD__LOG__COMMAND__BODY_KEY_CHANGE;
}

/* During an idle period the keys of members differ. */
static void apply_command(struct machine *m, uint64_t term, const Tripod__Log__Command *c)
{
	enum request_seen seen =
		c->id != NULL ? request_ids_add(&m->requests, c->id) : REQUEST_FRESH;
	struct result *r = result_new(m, c);
	uint64_t first_id = m->next_id;
	struct err *e;

	if (seen != REQUEST_FRESH)
		e = &err_seen;
	else if (is_fenced(c, term) || (m->idle.begin != NULL && needs_keys(c)))
		e = &err_fenced;
	else
		e = apply_body(m, c, r);
	if (c->origin != NULL && m->next_id > first_id)
		add_origin(m, c->origin, first_id);
	m->effects.urgent |= is_urgent(c);
	end_result(m, r, e);
}

struct err *machine_entry_unpack(struct arena *a, struct bytes packed, Tripod__Log__Entry **ret)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };
	Tripod__Log__Entry *entry = NULL;

	if (nesting_is_bounded(packed, LEVEL_ENTRY, 0))
		entry = tripod__log__entry__unpack(&allocator, packed.len, packed.data);
	if (entry == NULL)
		return err_new(ERR_CORRUPT, "log entry of %zu bytes is malformed", packed.len);
	if (entry->format != 1) /* What a later version has written is no damage. */
		return err_new(ERR_INVALID, "log entry has format %u, this version knows 1",
			       entry->format);
	for (size_t i = 0; i < entry->n_command; i++)
		if (entry->command[i]->body_case == TRIPOD__LOG__COMMAND__BODY__NOT_SET)
			return err_new(ERR_INVALID,
				       "command %zu of a log entry is of an unknown kind", i);
	*ret = entry;
	return NULL;
}

Tripod__Log__Command *machine_command_unpack(struct arena *a, struct bytes packed)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };

	if (!nesting_is_bounded(packed, LEVEL_COMMAND, 1))
		return NULL;
	return tripod__log__command__unpack(&allocator, packed.len, packed.data);
}

static bool holds_transactions(enum level level, uint64_t field)
{
	return (field < NESTED_FIELDS && nested[level][field] != 0) ||
	       (level == LEVEL_COMMAND && field == NUMBER_OF(Command, sealed));
}

/* Appends an entry or a command with its transactions emptied. False: it is malformed. */
static bool strip_transactions(struct bytes b, enum level level, struct buf *out)
{
	scoped_buf content = { 0 };

	while (b.len > 0) {
		const uint8_t *field = b.data;
		struct bytes part;
		uint64_t number;

		if (!machine_read_field(&b, &number, &part))
			return false;
		if (part.len == 0 || !holds_transactions(level, number)) {
			buf_add(out, field, (size_t)(b.data - field));
			continue;
		}
		buf_reset(&content);
		if (level == LEVEL_ENTRY && !strip_transactions(part, LEVEL_COMMAND, &content))
			return false;
		buf_add_varint(out, number << 3 | 2);
		buf_add_varint(out, content.len);
		buf_add(out, content.data, content.len);
	}
	return true;
}

struct err *machine_apply(struct machine *m, uint64_t term, struct bytes packed)
{
	Tripod__Log__Entry *entry = NULL;
	scoped_buf stripped = { 0 };
	struct err *e;

	/* Unpacked, the keys and values would take more memory than all else in a witness. */
	if (m->without_keys && strip_transactions(packed, LEVEL_ENTRY, &stripped))
		packed = buf_bytes(&stripped);
	e = machine_entry_unpack(&m->scratch, packed, &entry);
	for (size_t i = 0; e == NULL && i < entry->n_command; i++)
		e = command_prepare(m, entry->command[i]);
	for (size_t i = 0; e == NULL && i < entry->n_command; i++)
		apply_command(m, term, entry->command[i]);
	arena_reset(&m->scratch);
	return e;
}

struct err *machine_apply_step(struct machine *m, uint64_t term, struct bytes packed)
{
	Tripod__Log__Entry *entry = NULL;
	uint64_t first_id = m->next_id;
	struct err *e = machine_entry_unpack(&m->scratch, packed, &entry);

	for (size_t i = 0; e == NULL && i < entry->n_command; i++) {
		const Tripod__Log__Command *c = entry->command[i];
		struct result *r = result_new(m, c);

		end_result(m, r, is_fenced(c, term) ? &err_fenced : apply_body(m, c, r));
	}
	machine_mark_heartbeats(m, first_id);
	arena_reset(&m->scratch);
	return e;
}
