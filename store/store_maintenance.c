/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: operators' requests (hash, snapshot, transfer of leadership), and periodic work of the
 * store.
 *
 * A snapshot is a copy of the database in the data directory. A pool thread computes its checksum,
 * and the caller returns it by store_snapshot_free. A transfer is complete when another leader is
 * known.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "base/log.h"
#include "base/progress.h"
#include "store/etcd/etcd_error.h"
#include "store/database/database.h"
#include "store/repair/repair.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define SLOW_TICK_MS      1000
#define MEMBER_INFO_RETRY 5000
#define READ_BYTES        (256 * 1024)
#define SNAPSHOTS_MAX     2 /* Snapshots being made; each needs the space of the database. */

/* ---- snapshot ---- */

struct snapshot_job {
	struct state_snapshot made;
	struct store_snapshot *wanted;
	struct pending *pending;
	struct err *error;
};

static struct err *hash_file(const char *path, uint8_t out[32], int64_t *ret_size)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	scoped_free uint8_t *buffer = mem_alloc(READ_BYTES);
	EVP_MD_CTX *md;
	unsigned len = 32;
	ssize_t n = 0;

	if (fd < 0)
		return err_errno(errno, "cannot open '%s'", path);
	md = EVP_MD_CTX_new();
	ASSERT(md != NULL && EVP_DigestInit_ex(md, EVP_sha256(), NULL) == 1);
	*ret_size = 0;
	while ((n = read(fd, buffer, READ_BYTES)) > 0) {
		EVP_DigestUpdate(md, buffer, (size_t)n);
		progress_beat();
		*ret_size += n;
	}
	EVP_DigestFinal_ex(md, out, &len);
	EVP_MD_CTX_free(md);
	return n < 0 ? err_errno(errno, "cannot read '%s'", path) : NULL;
}

static void checksum_work(struct loop_job *job)
{
	struct store_snapshot *sn = container_of(job, struct store_snapshot, job);
	struct snapshot_job *work = sn->internal;

	work->error = database_idle_forget(sn->path, work->pending->s->environment.sqlite_vfs);
	if (work->error == NULL)
		work->error = hash_file(sn->path, sn->sha256, &sn->size);
}

static void checksum_done(struct loop_job *job)
{
	struct store_snapshot *sn = container_of(job, struct store_snapshot, job);
	struct snapshot_job *work = sn->internal;
	struct pending *p = work->pending;

	if (work->error != NULL)
		unlink(sn->path);
	p->error = work->error;
	free(work);
	p->s->maintenance.snapshots--;
	pending_answer(p, p->error);
}

static void snapshot_made(struct state_snapshot *made, struct err *e)
{
	struct snapshot_job *work = container_of(made, struct snapshot_job, made);
	struct store_snapshot *sn = work->wanted;
	struct pending *p = work->pending;

	blob_unref(made->conf);
	if (e != NULL) {
		unlink(sn->path); /* Removes an incomplete copy. */
		p->error = e;
		free(work);
		p->s->maintenance.snapshots--;
		pending_answer(p, e);
		return;
	}
	sn->revision = made->revision;
	loop_job_submit(p->s->loop, &sn->job, checksum_work, checksum_done);
}

static void snapshot_begin(struct store *s, struct pending *p)
{
	struct store_snapshot *sn = p->request;
	struct snapshot_job *work;

	if (s->maintenance.snapshots >= SNAPSHOTS_MAX) {
		pending_answer(p, &store_err_too_many);
		return;
	}
	if (!space_for_copy(s)) {
		pending_answer(p, &etcd_err_no_room_for_copy);
		return;
	}
	work = NEW(struct snapshot_job);
	snprintf(sn->path, sizeof(sn->path), "%s/" STORE_TEMPORARY_PREFIX "%llu-%llu.db",
		 s->config.dir, (unsigned long long)s->meta.session,
		 (unsigned long long)++s->maintenance.snapshot_number);
	snprintf(work->made.path, sizeof(work->made.path), "%s", sn->path);
	work->wanted = sn;
	work->pending = p;
	work->made.done = snapshot_made;
	sn->internal = work;
	/* It ends by itself, also when the store closes. */
	list_remove(&p->all);
	heap_remove(&s->requests.deadlines, &p->deadline);
	s->maintenance.snapshots++;
	state_snapshot_make(s->state, &work->made);
}

void store_snapshot_free(struct store_snapshot *sn)
{
	unlink(sn->path);
}

/* ---- transfer ---- */

static bool start_transfer(struct store *s, uint64_t to)
{
	struct raft_fx fx;

	if (to == 0 && witness_takes_part(s)) /* Raft might choose the witness. */
		return membership_hand_over(s);
	raft_core_now(s->core, loop_now_ms(s->loop));
	return (to == 0 || !witness_is(s, to)) &&
	       raft_loop_handle(s, raft_core_transfer(s->core, to, &fx), &fx);
}

static void transfer_begin(struct store *s, struct pending *p)
{
	static struct err not_leader = ERR_STATIC(ERR_NOT_LEADER, "etcdserver: not leader");
	struct store_transfer *t = p->request;

	if (!store_leads(s)) {
		pending_answer(p, &not_leader);
		return;
	}
	if (!start_transfer(s, t->to)) {
		static struct err bad =
			ERR_STATIC(ERR_INVALID, "etcdserver: bad leader transferee");

		if (!s->failed)
			pending_answer(p, &bad);
		return;
	}
	list_push_back(&s->maintenance.transfers, &p->link);
}

void store_maintenance_leader_changed(struct store *s)
{
	if (s->leader == 0 || store_leads(s))
		return;
	LIST_FOR_SAFE(l, &s->maintenance.transfers)
		pending_answer(container_of(l, struct pending, link), NULL);
}

/* ---- defragmentation ---- */

static void defragment_begin(struct store *s, struct pending *p)
{
	list_push_back(&s->maintenance.defragments, &p->link);
	state_shrink(s->state, true);
}

static void answer_defragments(struct store *s)
{
	if (state_is_shrinking(s->state))
		return;
	LIST_FOR_SAFE(l, &s->maintenance.defragments)
		pending_answer(container_of(l, struct pending, link), NULL);
}

/* ---- requests ---- */

void store_maintenance(struct store *s, struct pending *p)
{
	struct store_hash *h;

	if (store_hides_state(s) && (p->kind == PENDING_SNAPSHOT || p->kind == PENDING_TIMELINE)) {
		pending_answer(p, &store_err_no_leader);
		return;
	}
	switch (p->kind) {
	case PENDING_HASH:
		h = p->request;
		p->request = NULL; /* The state answers it. */
		pending_answer(p, NULL);
		state_hash_submit(s->state, h);
		break;
	case PENDING_TIMELINE:
		state_timeline_submit(s->state, p->request);
		p->request = NULL; /* The state answers it. */
		pending_answer(p, NULL);
		break;
	case PENDING_SNAPSHOT:
		snapshot_begin(s, p);
		break;
	case PENDING_DEFRAGMENT:
		defragment_begin(s, p);
		break;
	case PENDING_TRANSFER:
		transfer_begin(s, p);
		break;
	default:
		ASSERT(false);
	}
}

void store_maintenance_deliver(struct pending *p)
{
	if (p->kind == PENDING_SNAPSHOT) {
		struct store_snapshot *sn = p->request;

		sn->done(sn, p->err);
	} else if (p->kind == PENDING_DEFRAGMENT) {
		struct store_defragment *d = p->request;

		d->done(d, p->err);
	} else if (p->kind == PENDING_TRANSFER) {
		struct store_transfer *t = p->request;

		t->done(t, p->err);
	} else if (p->kind == PENDING_HASH) {
		struct store_hash *h = p->request;

		h->done(h, p->err, 0, 0, 0);
	} else if (p->kind == PENDING_TIMELINE) {
		struct store_timeline_read *r = p->request;

		r->done(r, err_new(p->err->code, "%s", p->err->message));
	}
}

/* ---- periodic work ---- */

static bool is_same_list(size_t n, char *const *a, const char *const *b)
{
	if (texts_count(b) != n)
		return false;
	for (size_t i = 0; i < n; i++) {
		if (strcmp(a[i], b[i]) != 0)
			return false;
	}
	return true;
}

/* Publishes this member's description once after each start, unless the replicated one is equal. */
static void publish_member_info(struct store *s)
{
	const Tripod__Log__MemberInfo *known = state_member_info(s->state, s->meta.raft_id);
	const char *api_url = s->config.api_url != NULL ? s->config.api_url : "";
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__MemberInfo info = TRIPOD__LOG__MEMBER_INFO__INIT;
	uint64_t now = loop_now_ms(s->loop);

	if (!s->caught_up || s->leader == 0 ||
	    conf_find(&s->applied_conf, s->meta.raft_id) == NULL ||
	    (now < s->maintenance.member_info_ms && !encryption_needs_entry(s) &&
	     (known == NULL || known->rewritten_generation >= s->encryption.rewritten)))
		return;
	if (known != NULL && !encryption_needs_entry(s) &&
	    known->rewritten_generation >= s->encryption.rewritten &&
	    strcmp(known->name, s->config.name) == 0 && strcmp(known->api_url, api_url) == 0 &&
	    strcmp(known->version, s->config.version) == 0 &&
	    strcmp(known->settings, s->config.settings) == 0 &&
	    is_same_list(known->n_client_url, known->client_url, s->config.client_urls) &&
	    is_same_list(known->n_peer_url, known->peer_url, s->config.peer_urls))
		return;
	s->maintenance.member_info_ms = now + MEMBER_INFO_RETRY;
	info.member = s->meta.raft_id;
	info.name = (char *)s->config.name;
	info.n_client_url = texts_count(s->config.client_urls);
	info.client_url = (char **)s->config.client_urls;
	info.n_peer_url = texts_count(s->config.peer_urls);
	info.peer_url = (char **)s->config.peer_urls;
	info.api_url = (char *)api_url;
	info.version = (char *)s->config.version;
	info.settings = (char *)s->config.settings;
	info.witness = s->config.witness;
	info.accepts_witness = true;
	info.accepts_encryption = true;
	info.rewritten_generation = s->encryption.rewritten;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_MEMBER_INFO;
	command.member_info = &info;
	forward_own(s, &command);
}

static void compact_database(struct store *s)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Compact compact = TRIPOD__LOG__COMPACT__INIT;
	int64_t floor = state_compact_wanted(s->state, s->config.compact_age_ms);

	if (floor <= s->maintenance.compact_sent)
		return;
	s->maintenance.compact_sent = floor;
	compact.revision = floor;
	compact.automatic = true;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_COMPACT;
	command.compact = &compact;
	forward_internal(s, &command);
}

void store_maintenance_tick(struct store *s)
{
	uint64_t now = loop_now_ms(s->loop);

	if (now < s->maintenance.tick_ms)
		return;
	s->maintenance.tick_ms = now + SLOW_TICK_MS;
	answer_defragments(s);
	wal_cache_decay(s->wal);
	space_check(s);
	if (!s->failed)
		scrub_tick(s);
	if (s->maintenance.repairs > 0) { /* Until somebody removes their files. */
		err_free(damage_count_repairs(s->disk, &s->maintenance.repairs));
		s->publication.dirty = true;
	}
	if (s->failed || s->core == NULL)
		return;
	space_check_lag(s);
	raft_loop_compact(s);
	if (!s->failed)
		encryption_tick(s);
	if (s->failed)
		return;
	peer_set_tick(s);
	publish_member_info(s);
	witness_count_silence(s);
	if (s->config.witness)
		witness_tick(s);
	if (s->failed || !store_serves_as_leader(s) || s->stopping)
		return;
	space_hand_over(s); /* With a full disk, it may never reach the floor. */
	if (s->failed || s->applied < s->floor || store_is_disputed(s))
		return;
	space_alarm(s);
	compact_database(s);
}
