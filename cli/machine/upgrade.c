/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod upgrade` without an archive restarts the daemons of this machine with the installed program.
 *
 *   data formats known -> lock of the cluster -> all masters healthy, versions fit
 *     -> restart the master -> all masters healthy -> release the lock -> restart the agent
 *
 * The lock and the check keep a majority running when several machines install a package at once. Nothing is
 * restarted when a step before it fails.
 */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/server/orders/service.h"
#include "base/os/program.h"
#include "base/versions.h"
#include "cli/client/etcd_lock.h"
#include "cli/host/options.h"
#include "daemon/client/query.h"
#include "daemon/client/terminal.h"
#include "daemon/config/config_file.h"
#include "daemon/data_dir.h"
#include "daemon/ownership.h"
#include "daemon/version.h"
#include "master/rollout/formats.h"
#include "master/upgrade/target.h"

#define MASTER_FILE    INSTALLATION_CONFIG_DIR "/master.json"
#define AGENT_FILE     INSTALLATION_CONFIG_DIR "/agent.json"
#define LOCK_KEY       "/tripod/upgrade"
#define LOCK_TTL_S     300
#define POLL_MS        500
#define HEALTHY_MS_MAX 120000 /* After the restart: a large store takes time to load. */

struct upgrade {
	const struct call *call;
	struct masters *masters;
	const char *restart_command; /* NULL: as `init` and `join` run the daemons. */
	struct wait wait;            /* Before the restart. */
};

/* ---- conditions ---- */

/* Neighbouring releases work together, others are not tested. */
static struct err *check_versions(const struct query *q)
{
	for (size_t i = 0; i < q->count + q->other_count; i++) {
		const Tripod__V1__MemberStatus *m =
			i < q->count ? q->masters[i].answer->self : q->others[i - q->count];
		const char *theirs = m->version;

		TRY(version_check_peer(m->name, theirs));
		if (!upgrade_is_distant(theirs, tripod_version))
			continue;
		return err_new(
			ERR_CONFLICT,
			"%s runs version %s, and %s is more than one release away: install the "
			"releases between them first",
			m->name, theirs, tripod_version);
	}
	return NULL;
}

/* A witness has no plan to tell. */
static struct err *check_plan(struct masters *m, const char *path, const ProtobufCMessage *get,
			      const ProtobufCMessageDescriptor *reply)
{
	scoped_err struct err *e = NULL;
	ProtobufCMessage *stored = NULL;
	struct request_target to;
	scoped_arena a = { 0 };
	struct rollout plan;

	e = masters_socket(m->local, &to);
	if (e == NULL)
		e = request_grpc(&to, path, get, reply, &a, &stored);
	if (e != NULL)
		return NULL;
	plan = rollout_decode(&a, stored);
	if (!rollout_is_changing(&plan))
		return NULL;
	return err_new(ERR_CONFLICT, "it is the turn of %s: see '%s status'",
		       plan.turn.machine->name, rollout_words[plan.kind].command);
}

/* The lock keeps the leader from giving new orders. A member that has one still looks healthy for a while. */
static struct err *check_no_rollout(struct masters *m)
{
	const Tripod__V1__UpgradeRequest upgrade = TRIPOD__V1__UPGRADE_REQUEST__INIT;
	const Tripod__V1__RebootRequest reboot = TRIPOD__V1__REBOOT_REQUEST__INIT;

	TRY(check_plan(m, MAINTENANCE_PATH "Upgrade", &upgrade.base,
		       &tripod__v1__upgrade_plan__descriptor));
	return check_plan(m, MAINTENANCE_PATH "Reboot", &reboot.base,
			  &tripod__v1__reboot_plan__descriptor);
}

static struct err *check_cluster(struct upgrade *u, bool versions)
{
	scoped_query q = { 0 };

	TRY(query_masters(u->masters, &q));
	TRY(query_check_healthy(&q));
	TRY(check_no_rollout(u->masters));
	return versions ? check_versions(&q) : NULL;
}

static struct err *wait_healthy(struct upgrade *u, struct wait w)
{
	struct err *e;

	w.subject = "a healthy cluster";
	do
		e = check_cluster(u, false);
	while (wait_retry(&w, e));
	return e;
}

static struct err *wait_lock(struct upgrade *u, struct etcd_lock *lock)
{
	struct err *e;

	do {
		e = etcd_lock_take(u->masters, LOCK_KEY, u->masters->own.name, LOCK_TTL_S, lock);
		if (e == NULL || e->code != ERR_CONFLICT)
			return e;
		if (u->wait.begun_ms == 0 && u->wait.within_ms > 0)
			progress("waiting for the upgrade of %s", e->message);
	} while (wait_retry(&u->wait, e));
	return err_wrap(e, "another machine is being upgraded");
}

/* ---- steps ---- */

static struct err *restart_installed(const struct upgrade *u, enum installation_daemon d)
{
	struct installation m;
	struct err *e;

	TRY(installation_of_call(&m, u->call));
	e = installation_restart(&m, d);
	installation_close(&m);
	return e;
}

static struct err *run_restart(const struct upgrade *u, enum installation_daemon d)
{
	const char *command = u->restart_command;
	const char *daemon = d == INSTALLATION_MASTER ? "master" : "agent";
	const char *const shell[] = { "/bin/sh", "-c", command, "sh", daemon, NULL };

	progress("restarting tripod-%s", daemon);
	return err_wrap(command != NULL ? program_check(shell, 0) : restart_installed(u, d),
			"cannot restart tripod-%s", daemon);
}

static struct err *restart_when_healthy(struct upgrade *u)
{
	TRY(err_wrap(wait_healthy(u, u->wait),
		     "the cluster is not healthy, nothing was restarted"));
	TRY(check_cluster(u, true));
	TRY(run_restart(u, INSTALLATION_MASTER));
	return err_wrap(
		wait_healthy(u, (struct wait){ HEALTHY_MS_MAX, POLL_MS }),
		"the cluster is not healthy after the restart; do not upgrade other machines");
}

static struct err *restart_locked(struct upgrade *u)
{
	struct etcd_lock lock;
	struct err *e;

	TRY(wait_lock(u, &lock));
	e = restart_when_healthy(u);
	err_free(etcd_lock_release(u->masters, &lock)); /* It expires. */
	return e;
}

/* Nobody reads the log after an upgrade that has worked. */
static void report_root_user(const char *dir)
{
	struct account user;
	scoped_err struct err *no_user = account_find(MASTER_USER_DEFAULT, &user);
	struct stat st;

	if (no_user == NULL && stat(dir, &st) == 0 && st.st_uid == 0)
		progress("the master runs as root, not as " MASTER_USER_DEFAULT ": see its log and "
			 "docs/reference/security.md#privileges-of-a-master");
}

static struct err *upgrade_master(struct upgrade *u, const char *config)
{
	TRY(masters_open_master(config, u->masters));
	TRY(data_dir_check(u->masters->local, "master"));
	/* A witness has no certificate for the etcd API, in which the lock is. */
	TRY(u->masters->on_witness ? restart_when_healthy(u) : restart_locked(u));
	report_root_user(u->masters->local);
	return NULL;
}

static struct err *upgrade_agent(struct upgrade *u, const char *config)
{
	struct config_agent c;
	struct err *e;

	TRY(config_agent_load(config, &c));
	e = data_dir_check(c.dir, "agent");
	config_agent_deinit(&c);
	return e != NULL ? e : run_restart(u, INSTALLATION_AGENT);
}

static struct err *upgrade_machine(struct call *call)
{
	const char *master = installation_file_of_call(call, "master");
	const char *agent = installation_file_of_call(call, "agent");
	bool has_master = config_file_exists(master), has_agent = config_file_exists(agent);
	scoped_masters m = { 0 };
	struct upgrade u = { call,
			     &m,
			     call_text(call, "restart-command"),
			     { (uint64_t)call_number(call, "timeout"), POLL_MS,
			       "another machine" } };

	/* Other files belong to units that were written by hand. */
	if (u.restart_command == NULL &&
	    (strcmp(call_text(call, "master") ?: MASTER_FILE, MASTER_FILE) != 0 ||
	     strcmp(call_text(call, "agent") ?: AGENT_FILE, AGENT_FILE) != 0))
		u.restart_command = "exec systemctl try-restart \"tripod-$1.service\"";
	if (!has_master && !has_agent)
		return err_new(ERR_NOT_FOUND, "neither '%s' nor '%s' exists", master, agent);
	if (has_master)
		TRY(upgrade_master(&u, master));
	if (has_agent)
		TRY(upgrade_agent(&u, agent));
	printf("this machine runs %s\n", tripod_version);
	return NULL;
}

struct err *run_upgrade(struct call *call)
{
	return call->arguments[0] != NULL ? run_upgrade_cluster(call) : upgrade_machine(call);
}
