/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod upgrade FILE` and its verbs.
 *
 *   read the archives -> send them to one master -> store the plan -> show it while it runs
 *
 * The cluster needs this command only until the plan is stored. Every call can be repeated.
 */
#include <errno.h>
#include <unistd.h>

#include "api/server/orders/service.h"
#include "base/array.h"
#include "cli/client/state_client.h"
#include "daemon/client/terminal.h"
#include "cli/upgrade/archive.h"
#include "cli/upgrade/display.h"
#include "master/upgrade/archives.h"
#include "master/upgrade/target.h"

#define POLL_MS      500
#define POLL_CALL_MS 15000
#define ELECTION_MS  5000
#define OUTAGE_MS    1800000 /* The only master that the kubeconfig names restarts too. */

#define VERB(name) TRIPOD__V1__UPGRADE_REQUEST__VERB__##name

/* ---- calls ---- */

static struct err *call_any(struct state_client *c, const ProtobufCMessage *request,
			    struct arena *a, void *ret)
{
	const bool writes = request->descriptor == &tripod__v1__chunk__descriptor;
	struct err *e = NULL;

	ASSERT(c->target_count > 0);
	for (size_t i = 0; i < c->target_count; i++) {
		struct request_target to = c->targets[c->current];

		err_free(e);
		to.timeout_ms = writes ? 0 : POLL_CALL_MS;
		e = request_grpc(
			&to, writes ? MAINTENANCE_PATH "Write" : MAINTENANCE_PATH "Upgrade",
			request,
			writes ? request->descriptor : &tripod__v1__upgrade_plan__descriptor, a,
			ret);
		if (e != NULL && e->code == ERR_UNIMPLEMENTED)
			return err_wrap(e, "the master at %s has an older Tripod: upgrade it there",
					to.address.text);
		if (!request_is_unanswered(e))
			break;
		c->current = (c->current + 1) % c->target_count;
	}
	return e;
}

static struct err *send_request(struct state_client *c, const Tripod__V1__UpgradeRequest *r,
				uint64_t within_ms, struct arena *a, Tripod__V1__UpgradePlan **ret)
{
	struct wait wait = { within_ms, POLL_MS, "a master" };
	struct err *e;

	do
		e = call_any(c, &r->base, a, ret);
	while (request_is_unanswered(e) && wait_retry(&wait, e));
	return e;
}

static struct err *send_verb(struct state_client *c, const struct call *call,
			     Tripod__V1__UpgradeRequest__Verb verb, Tripod__V1__UpgradePlan **ret)
{
	Tripod__V1__UpgradeRequest r = TRIPOD__V1__UPGRADE_REQUEST__INIT;

	r.verb = verb;
	TRY(state_client_init(c, call));
	return send_request(c, &r, ELECTION_MS, call->a, ret);
}

/* ---- following ---- */

static bool is_busy(const Tripod__V1__UpgradePlan *plan)
{
	for (size_t i = 0; i < plan->n_machine; i++) {
		if (plan->machine[i]->action != ACTION(NONE))
			return true;
	}
	return plan->state == PLAN(RUNNING);
}

/* Of `plan`, only the state is brought up to date. */
static struct err *follow_plan(struct state_client *c, const struct call *call,
			       Tripod__V1__UpgradePlan *plan)
{
	Tripod__V1__UpgradeRequest r = TRIPOD__V1__UPGRADE_REQUEST__INIT;
	Tripod__V1__UpgradePlan *before = NULL, *now = plan;
	scoped_arena even = { 0 }, odd = { 0 };

	r.dry_run = plan->dry_run;
	for (struct arena *a = &even; is_busy(now); a = a == &even ? &odd : &even) {
		request_pause(POLL_MS);
		arena_reset(a);
		TRY(err_wrap(send_request(c, &r, OUTAGE_MS, a, &now),
			     "cannot follow the upgrade, which continues"));
		if (now->id != plan->id)
			return err_new(ERR_CONFLICT, "somebody has started another one");
		if (now->state == PLAN(RUNNING))
			display_progress(before, now);
		before = now;
	}
	if (before != NULL)
		display_clear();
	display_plan(now, call_wants_json(call));
	plan->state = now->state;
	return NULL;
}

static struct err *follow_to_success(struct state_client *c, const struct call *call,
				     Tripod__V1__UpgradePlan *plan)
{
	TRY(follow_plan(c, call, plan));
	if (plan->state == PLAN(CANCELED))
		return err_new(ERR_CANCELED, "the upgrade was canceled");
	if (plan->state != PLAN(STOPPED))
		return NULL;
	if (plan->dry_run)
		return err_new(ERR_CONFLICT, "the upgrade would stop");
	return err_new(ERR_CONFLICT, "the upgrade has stopped: repair the cause and run 'tripod "
				     "upgrade resume', or start another one");
}

/* ---- starting ---- */

struct upload {
	struct archive_copy copy;
	Tripod__V1__Archive archive;
	struct state_client *client;
	int fd;
};

static struct err *read_file(struct archive_copy *c, struct arena *a, Tripod__V1__Chunk **chunk)
{
	uint8_t *data = arena_alloc(a, ARCHIVE_CHUNK_BYTES);
	ssize_t n = pread(container_of(c, struct upload, copy)->fd, data, ARCHIVE_CHUNK_BYTES,
			  (off_t)(*chunk)->offset);

	if (n < 0)
		return err_errno(errno, "cannot read the archive");
	(*chunk)->data = (ProtobufCBinaryData){ (size_t)n, data };
	return NULL;
}

static struct err *write_to_master(struct archive_copy *c, struct arena *a,
				   Tripod__V1__Chunk **chunk)
{
	return call_any(container_of(c, struct upload, copy)->client, &(*chunk)->base, a, chunk);
}

static struct err *show_percent(struct archive_copy *c, unsigned percent)
{
	progress_slowly("sent %u %%", percent);
	return NULL;
}

static struct err *start_upgrade(struct state_client *c, const struct call *call,
				 struct upload *uploads, Tripod__V1__UpgradePlan **ret)
{
	Tripod__V1__UpgradeRequest r = TRIPOD__V1__UPGRADE_REQUEST__INIT;
	Tripod__V1__UpgradeTarget t = TRIPOD__V1__UPGRADE_TARGET__INIT;

	for (struct upload *u = uploads; call->arguments[t.n_archive] != NULL; u++) {
		TRY(archive_open(call->a, call->arguments[t.n_archive], &u->fd, &u->archive,
				 &t.version));
		ARENA_GROW_BY_COUNT(call->a, t.archive, t.n_archive);
		t.archive[t.n_archive++] = &u->archive;
	}
	t.allow_downgrade = call_has(call, "allow-downgrade");
	t.timeout_s = (uint32_t)call_seconds(call, "timeout");
	TRY(upgrade_check_target(&t));
	r.verb = VERB(START);
	r.dry_run = call_has(call, "dry-run");
	r.id = rand_secure_u64();
	r.target = &t;
	for (size_t i = 0; i < t.n_archive && !r.dry_run; i++) {
		progress("sending %s for %s", t.version, t.archive[i]->architecture);
		TRY(archive_copy(&uploads[i].copy));
	}
	return send_request(c, &r, ELECTION_MS, call->a, ret);
}

struct err *run_upgrade_cluster(struct call *call)
{
	const size_t count = texts_count((const char *const *)call->arguments);
	struct upload *uploads = arena_alloc(call->a, count * sizeof(*uploads));
	Tripod__V1__UpgradePlan *plan;
	scoped_client c = { 0 };
	struct err *e;

	TRY(send_verb(&c, call, VERB(GET), &plan));
	if (plan->state == PLAN(RUNNING))
		return err_new(ERR_CONFLICT,
			       "an upgrade is running: see 'tripod upgrade status --watch'");
	for (struct upload *u = uploads; u < uploads + count; u++)
		*u = (struct upload){ { &u->archive, read_file, write_to_master, show_percent },
				      .client = &c,
				      .fd = -1 };
	e = start_upgrade(&c, call, uploads, &plan);
	for (size_t i = 0; i < count; i++)
		fd_cleanup(&uploads[i].fd);
	return e ?: follow_to_success(&c, call, plan);
}

/* ---- verbs ---- */

struct err *run_upgrade_status(struct call *call)
{
	Tripod__V1__UpgradePlan *plan;
	scoped_client c = { 0 };

	TRY(send_verb(&c, call, VERB(GET), &plan));
	if (call_has(call, "watch"))
		return follow_to_success(&c, call, plan);
	display_plan(plan, call_wants_json(call));
	return NULL;
}

struct err *run_upgrade_resume(struct call *call)
{
	Tripod__V1__UpgradePlan *plan;
	scoped_client c = { 0 };

	TRY(send_verb(&c, call, VERB(RESUME), &plan));
	return follow_to_success(&c, call, plan);
}

struct err *run_upgrade_cancel(struct call *call)
{
	Tripod__V1__UpgradePlan *plan;
	scoped_client c = { 0 };

	TRY(send_verb(&c, call, VERB(CANCEL), &plan));
	if (is_busy(plan))
		progress("canceled; a machine that is restarting finishes that first");
	return follow_plan(&c, call, plan);
}
