/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see member.h.
 *
 * Only the leader encrypts commands, and only with a ring that is the newest of its log. So no entry after a
 * KeyChange depends on an earlier generation, however far behind the member was that took the request.
 *
 * After a KeyChange each member rewrites its database (database_rewrite.c) and replaces the files of its log,
 * and then says so in its MemberInfo. Without that note, a start begins the log's part again.
 */
#include "store/encryption/member.h"

#include "base/log.h"
#include "store/encryption/command.h"
#include "store/encryption/vault.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

bool encryption_holds_writes(const struct store *s)
{
	return s->config.vault != NULL && s->applied < max(s->floor, s->encryption.change_index) &&
	       s->applied < raft_core_last(s->core);
}

bool encryption_begin(struct store *s)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	struct list *proposal;

	if (s->config.vault == NULL || s->config.vault->first == NULL ||
	    state_key_state(s->state)->generation != 0 ||
	    state_revision(s->state) != MACHINE_FIRST_REVISION)
		return false;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_KEY_CHANGE;
	command.key_change = s->config.vault->first;
	command.key_change->from_start = true;
	forward_internal(s, &command);
	proposal = s->forward.proposals.prev;
	list_remove(proposal);
	list_push_front(&s->forward.proposals, proposal);
	return true;
}

struct bytes encryption_seal_command(struct store *s, struct bytes packed)
{
	const struct keyring *ring = state_key_state(s->state)->ring;
	enum command_secrecy secrecy = command_classify(ring, packed);

	if (secrecy == COMMAND_KEY_CHANGE)
		s->encryption.change_index = raft_core_last(s->core) + 1;
	return secrecy == COMMAND_SECRET ? command_seal(ring, &s->scratch, packed) : packed;
}

/* ---- rewriting ---- */

bool encryption_needs_entry(const struct store *s)
{
	return s->encryption.step == ERASE_SEGMENTS &&
	       s->applied <= max(s->encryption.keep_from, raft_core_marker(s->core));
}

static void erase_log(struct store *s)
{
	struct member_encryption *x = &s->encryption;

	if (x->step == ERASE_SPARES) {
		if (!wal_erase_begin(s->wal))
			return;
		/* A log that is empty now must lose an entry too, or it keeps its segment. */
		x->keep_from = max(wal_last(s->wal), wal_first(s->wal)) + 1;
		x->step = ERASE_SEGMENTS;
		return;
	}
	/* A witness may have the only copy of what a master lacks. */
	if (s->config.witness &&
	    (s->witness.masters_stored < x->keep_from || s->witness.snapshot.index != 0))
		return;
	if (wal_erase_end(s->wal))
		x->step = ERASE_DONE;
	else
		raft_loop_compact_before(s, x->keep_from);
}

static void mark_directory(struct store *s)
{
	scoped_err struct err *e = s->config.mark_encrypted(s->config.dir);

	s->encryption.marked = e == NULL;
	if (e != NULL)
		log_warn("cannot record the data format", LOG_ERR(e));
}

void encryption_tick(struct store *s)
{
	const Tripod__Log__MemberInfo *info = state_member_info(s->state, s->meta.raft_id);
	const struct key_state *keys = state_key_state(s->state);
	struct member_encryption *x = &s->encryption;
	bool database_done;

	if (keys->generation == 0 || s->stopping || s->snapshot_in != NULL)
		return;
	if (!x->marked && s->config.mark_encrypted != NULL)
		mark_directory(s);
	if (keys->from_start) {
		x->rewritten = keys->generation;
		return;
	}
	if (x->generation != keys->generation) {
		x->generation = keys->generation;
		x->rewritten = info != NULL ? info->rewritten_generation : 0;
		x->step = x->rewritten == x->generation ? ERASE_DONE : ERASE_SPARES;
	}
	database_done = state_rewrite(s->state, s->space.disk_free - s->space.reserve_bytes);
	if (x->step != ERASE_DONE)
		erase_log(s);
	if (database_done && x->step == ERASE_DONE && x->rewritten != x->generation) {
		x->rewritten = x->generation;
		log_info("all files are rewritten for the new encryption key",
			 LOG_UINT("generation", x->generation));
	}
}
