/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: snapshots between members.
 *
 * The core requests a snapshot with every heartbeat while a follower needs one. There is one
 * transfer at a time for each follower:
 *
 *   requested -> state_snapshot_make (a consistent copy in a file) -> send_file
 *             -> the follower's answer -> pause of a second
 *
 * The snapshot may be newer than requested; its header has the index. The log after that index is
 * kept during the transfer.
 *
 * The follower receives the whole file before Raft gets it as an InstallSnapshot:
 *
 *   received -> Raft needs it -> state_snapshot_install (on another thread) -> log and Raft restart
 *               after it -> answer to the leader
 *
 * Meanwhile the follower answers heartbeats and votes, but neither accepts nor applies entries, and
 * starts no election. Committed entries are final, so the snapshot stays valid when the leader
 * changes. A crash leaves either the old state with the old log, or the new state with a log that
 * does not match, which the next start detects (store.c, reconcile).
 *
 * A witness keeps each file that it receives, also one that Raft does not need, and sends that file
 * when it leads (witness_dir.c).
 *
 * Failure modes: a transfer that is interrupted, is damaged, or finds no space on one of the two
 * disks, is repeated when the core requests it again, at growing intervals.
 */
#include <stdio.h>

#include "base/backoff.h"
#include "base/log.h"
#include "base/metrics.h"
#include "store/repair/repair.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define QUIET_OK_MS 1000 /* The follower's answer to Raft is on its way. */
/* Doubled with each consecutive failure, because a copy is expensive. */
#define QUIET_FAILED_MS 500
#define QUIET_MS_MAX    32000
#define TRANSFERS_MAX   2

METRIC_COUNTER(snapshots_sent, "tripod_raft_snapshots_sent_total", "Snapshots sent to followers");
METRIC_COUNTER(snapshots_installed, "tripod_raft_snapshots_installed_total",
	       "Snapshots received and installed");

struct snapshot_out {
	struct store *s;
	struct store_peer *peer;
	struct state_snapshot snapshot;
	uint64_t needed; /* The log after this index is kept. */
	char name[128];
	struct buf header;
};

static void remove_file(struct store *s, const char *name)
{
	struct err *e;

	if (s->failed)
		return;
	e = s->disk->ops->unlink(s->disk, name);
	if (e != NULL)
		store_fail(s, e);
}

/* The next transfer may start when the follower has reported this one to Raft, or after a pause. */
static void set_pause(struct store *s, struct store_peer *p, bool sent)
{
	p->snapshot_quiet_ms =
		loop_now_ms(s->loop) +
		(sent ? QUIET_OK_MS
		      : backoff_after(p->snapshot_failures + 1, QUIET_FAILED_MS, QUIET_MS_MAX));
	p->snapshot_failures = sent ? 0 : p->snapshot_failures + 1;
}

static void finish_transfer(struct snapshot_out *out, const struct err *e)
{
	struct store *s = out->s;
	struct store_peer *p = out->peer;

	if (e == NULL) {
		metric_add(&snapshots_sent, 1);
		log_info("snapshot sent", LOG_STR("peer", p->name),
			 LOG_UINT("index", out->snapshot.index),
			 LOG_INT("bytes", out->snapshot.size));
	} else {
		log_warn("snapshot not sent", LOG_STR("peer", p->name), LOG_ERR(e));
	}
	if (!s->config.witness)
		remove_file(s, out->name);
	p->snapshot = NULL;
	set_pause(s, p, e == NULL);
	s->snapshots_out--;
	blob_unref(out->snapshot.conf);
	buf_deinit(&out->header);
	free(out);
}

static void on_sent(void *data, const char *peer, const struct err *e)
{
	finish_transfer(data, e);
}

static void pack_header(struct snapshot_out *out)
{
	Tripod__Peer__SnapshotHeader h = TRIPOD__PEER__SNAPSHOT_HEADER__INIT;

	h.term = raft_core_term(out->s->core);
	h.index = out->snapshot.index;
	h.index_term = out->snapshot.term;
	h.configuration_index = out->snapshot.conf_index;
	h.configuration.data = out->snapshot.conf->data;
	h.configuration.len = out->snapshot.conf->len;
	h.size = (uint64_t)out->snapshot.size;
	buf_reset(&out->header);
	tripod__peer__snapshot_header__pack(
		&h, buf_reserve(&out->header, tripod__peer__snapshot_header__get_packed_size(&h)));
	out->header.len = tripod__peer__snapshot_header__get_packed_size(&h);
}

static void on_made(struct state_snapshot *sn, struct err *made_error)
{
	struct snapshot_out *out = container_of(sn, struct snapshot_out, snapshot);
	struct store *s = out->s;
	struct err *e = made_error;

	out->needed = e == NULL ? sn->index : out->needed;
	if (e == NULL && (!out->peer->up || !store_leads(s) || s->stopping || sn->conf == NULL))
		e = err_new(ERR_UNAVAILABLE, "no longer needed");
	if (e == NULL) {
		pack_header(out);
		e = s->transport->ops->send_file(s->transport, out->peer->name,
						 buf_bytes(&out->header), sn->path, on_sent, out);
	}
	if (e == NULL)
		return;
	finish_transfer(out, e);
	if (e->code == ERR_CORRUPT)
		rebuild_and_fail(s, e);
	else
		err_free(e);
}

static bool can_send(struct store *s, const struct store_peer *p)
{
	if (!reports_allow_snapshot(s))
		return false;
	if (s->config.witness && s->witness.snapshot.index == 0) {
		log_error("a master needs entries that this witness does not have; it has to wait "
			  "for another master",
			  LOG_STR("peer", p->name));
		return false;
	}
	if (!s->config.witness && !space_for_copy(s)) {
		log_warn("a follower needs a snapshot, but the disk has no space for it",
			 LOG_STR("peer", p->name));
		return false;
	}
	return true;
}

void raft_snapshot_send(struct store *s, struct store_peer *p)
{
	struct snapshot_out *out;

	if (p->snapshot != NULL || s->stopping || s->snapshots_out >= TRANSFERS_MAX ||
	    loop_now_ms(s->loop) < p->snapshot_quiet_ms)
		return;
	if (!can_send(s, p)) {
		set_pause(s, p, false);
		return;
	}
	out = NEW(struct snapshot_out);
	out->s = s;
	out->peer = p;
	out->needed = s->applied;
	p->snapshot = out;
	s->snapshots_out++;
	if (s->config.witness) {
		out->snapshot = s->witness.snapshot;
		blob_ref(out->snapshot.conf);
		on_made(&out->snapshot, NULL);
		return;
	}
	snprintf(out->name, sizeof(out->name), STORE_TEMPORARY_PREFIX "for-%s.db", p->name);
	snprintf(out->snapshot.path, sizeof(out->snapshot.path), "%s/%s", s->config.dir, out->name);
	out->snapshot.done = on_made;
	remove_file(s, out->name); /* Removes the file of an earlier process. */
	log_info("a follower needs entries that are compacted, creating a snapshot",
		 LOG_STR("peer", p->name));
	state_snapshot_make(s->state, &out->snapshot);
}

uint64_t raft_snapshot_needed(const struct store *s)
{
	uint64_t needed = UINT64_MAX;

	if (wal_short(s->wal))
		return needed;
	for (size_t i = 0; i < s->peer_count; i++) {
		if (s->peers[i].snapshot != NULL)
			needed = min(needed, s->peers[i].snapshot->needed);
	}
	return needed;
}

void raft_snapshot_free(struct store *s)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		struct snapshot_out *out = s->peers[i].snapshot;

		if (out == NULL)
			continue;
		buf_deinit(&out->header);
		blob_unref(out->snapshot.conf);
		free(out);
	}
	free(s->snapshot_in);
}

/* ---- receiving ---- */

struct snapshot_in {
	struct store *s;
	struct store_peer *peer;
	struct state_install install;
	uint64_t index; /* Of its last entry, like the term. */
	uint64_t term;
};

/* NULL: the file is not in the data directory. */
static const char *name_in_dir(const struct store *s, const char *path)
{
	size_t dir = strlen(s->config.dir);

	return strncmp(path, s->config.dir, dir) == 0 && path[dir] == '/' ? path + dir + 1 : NULL;
}

/* Deletes the file, unless a witness keeps it, and tells the sender the result. */
static void finish_receiving(struct store *s, const char *peer, const char *path,
			     const struct err *e)
{
	if (name_in_dir(s, path) != NULL && strcmp(path, s->witness.snapshot.path) != 0)
		remove_file(s, name_in_dir(s, path));
	if (!s->failed)
		s->transport->ops->bulk_done(s->transport, peer, e);
}

static struct err *continue_after(struct store *s, const struct snapshot_in *in)
{
	const struct state_meta *meta = state_meta(s->state);
	struct raft_marker marker = {
		.index = meta->applied_index,
		.term = meta->applied_term,
		.conf_index = meta->conf_index,
	};
	struct raft_fx fx;

	if (marker.index != in->index || marker.term != in->term || meta->conf == NULL)
		return err_new(ERR_CORRUPT, "the snapshot does not match its header");
	marker.conf = blob_bytes(meta->conf);
	wal_reset(s->wal, marker.index);
	raft_loop_applied_jump(s);
	forward_again(s);
	metric_add(&snapshots_installed, 1);
	log_info("snapshot installed", LOG_STR("member", s->config.name),
		 LOG_UINT("index", marker.index));
	raft_core_now(s->core, loop_now_ms(s->loop));
	raft_loop_handle(s, raft_core_installed(s->core, &marker, &fx), &fx);
	return NULL;
}

static void on_installed(struct state_install *install, struct err *install_error)
{
	struct snapshot_in *in = container_of(install, struct snapshot_in, install);
	struct store *s = in->s;
	struct err *e = install_error;
	struct raft_fx fx;

	s->snapshot_in = NULL;
	if (s->core == NULL) { /* The store is being closed. */
	} else if (e == NULL) {
		e = continue_after(s, in);
		if (e != NULL)
			store_fail(s, err_wrap(e, "cannot install the snapshot of '%s'",
					       in->peer->name));
		e = NULL;
	} else {
		log_warn("snapshot not installed", LOG_STR("peer", in->peer->name), LOG_ERR(e));
		raft_loop_handle(s, raft_core_installed(s->core, NULL, &fx), &fx);
		if (s->config.witness && e->code == ERR_CORRUPT)
			err_free(witness_snapshot_drop(s)); /* The next one replaces it anyway. */
	}
	if (!s->failed)
		finish_receiving(s, in->peer->name, install->path, e);
	err_free(e);
	free(in);
}

static void begin_install(struct store *s, struct store_peer *p, const struct raft_rpc *rpc,
			  const char *path)
{
	struct snapshot_in *in = NEW(struct snapshot_in);

	in->s = s;
	in->peer = p;
	in->index = rpc->install.index;
	in->term = rpc->install.index_term;
	in->install.done = on_installed;
	snprintf(in->install.path, sizeof(in->install.path), "%s", path);
	s->snapshot_in = in;
	log_info("installing a snapshot", LOG_STR("member", s->config.name),
		 LOG_STR("peer", p->name), LOG_UINT("index", in->index));
	state_snapshot_install(s->state, &in->install);
}

/* *path is where the file is afterwards. */
static struct err *accept_file(struct store *s, const Tripod__Peer__SnapshotHeader *h,
			       const char **path)
{
	if (s->config.witness) {
		TRY(witness_snapshot_keep(s, name_in_dir(s, *path), h->index));
		*path = s->witness.snapshot.path;
		return NULL;
	}
	return space_to_install(s, (int64_t)min(h->size, (uint64_t)INT64_MAX / 4))
		       ? NULL
		       : err_new(ERR_NO_SPACE, "no space on the disk to install the snapshot");
}

static struct err *receive_snapshot(struct store *s, const char *peer, struct bytes packed,
				    const char *path)
{
	struct store_peer *p = store_peer_by_name(s, peer);
	Tripod__Peer__SnapshotHeader *h;
	struct raft_rpc rpc = { .type = RAFT_RPC_INSTALL };
	struct raft_fx fx;
	struct err *e;

	if (s->core == NULL || s->stopping || p == NULL || !p->up)
		return err_new(ERR_UNAVAILABLE, "not expected");
	if (s->snapshot_in != NULL)
		return err_new(ERR_CONFLICT, "another snapshot is being installed");
	h = tripod__peer__snapshot_header__unpack(NULL, packed.len, packed.data);
	if (h == NULL)
		return err_new(ERR_PROTOCOL, "malformed snapshot header");
	rpc.peer = p->raft_id;
	rpc.term = h->term;
	rpc.install.index = h->index;
	rpc.install.index_term = h->index_term;
	rpc.install.conf_index = h->configuration_index;
	rpc.install.conf = BYTES(h->configuration.data, h->configuration.len);
	e = standing_admit(s, p, &rpc)
		    ? accept_file(s, h, &path)
		    : err_new(ERR_UNAVAILABLE, "the logs are not known to match");
	if (e != NULL) {
		tripod__peer__snapshot_header__free_unpacked(h, NULL);
		return e;
	}
	raft_core_now(s->core, loop_now_ms(s->loop));
	if (raft_loop_handle(s, raft_core_receive(s->core, &rpc, &fx), &fx) && fx.install)
		begin_install(s, p, &rpc, path);
	tripod__peer__snapshot_header__free_unpacked(h, NULL);
	return NULL;
}

void raft_snapshot_received(void *data, const char *peer, struct bytes header, const char *path)
{
	struct store *s = data;
	bool busy = s->snapshot_in != NULL;
	struct err *e;

	if (s->failed)
		return;
	e = receive_snapshot(s, peer, header, path);
	if (!s->failed && (busy || s->snapshot_in == NULL))
		finish_receiving(s, peer, path, e);
	err_free(e);
}
