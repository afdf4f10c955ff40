/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see trial.h. The old program does all of this, so nothing depends on the new one starting.
 *
 *   point the services to it -> restart master and agent -> they last -> verdict -> `install.sh --keep`
 *
 * systemd gets the units of the release in a directory that precedes /etc. OpenRC's script follows a link.
 */
#define LOG_COMPONENT "upgrade"
#include "workers/order/trial.h"

#include <errno.h>
#include <unistd.h>

#include "base/log.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "daemon/order_launch.h"

#define TRIAL_LINK     "/run/tripod-trial"
#define TRIAL_UNITS    "/run/systemd/system.control"
#define OPEN_FILE      "/run/tripod-trial.open" /* Stays until the daemons have returned too. */
#define UNIT_BYTES_MAX 65536
#define SETTLE_MS      10000 /* For which a healthy daemon must last. */
#define SCRIPT_MS      1800000
#define RELOAD_MS      120000
#define PAUSE_MS       500

static const char *const names[INSTALLATION_DAEMONS] = { "master", "agent" };

struct err *trial_run_script(const char *release, const char *command, const char *argument)
{
	scoped_free char *script = mem_printf(RELEASES_DIR "/%s/install.sh", release);
	const char *const argv[] = { "/bin/sh", script, command, argument, NULL };
	scoped_buf output = { 0 };
	int status;

	TRY(program_run((struct program){ argv, .timeout_ms = SCRIPT_MS }, &output, &status));
	buf_printf(&output, " (status %d)", status);
	return status == 0 ? NULL : err_new(ERR_IO, "%.*s", BYTES_ARGS(output));
}

/* ---- daemons ---- */

static bool runs_release(struct installation *m, enum installation_daemon d, const char *release)
{
	return strcmp(release_of_process(&m->arena, installation_pid(m, d)), release) == 0;
}

struct err *trial_check_daemons(struct installation *m)
{
	for (enum installation_daemon d = 0; d < INSTALLATION_DAEMONS; d++) {
		if (installation_has(m, d) && installation_pid(m, d) == 0)
			return err_new(ERR_CONFLICT, "its %s is stopped, or was started by hand",
				       names[d]);
	}
	return NULL;
}

bool trial_is_needless(struct installation *m, const char *release)
{
	for (enum installation_daemon d = 0; d < INSTALLATION_DAEMONS; d++) {
		if (installation_has(m, d) && installation_pid(m, d) != 0 &&
		    !runs_release(m, d, release))
			return false;
	}
	return true;
}

static struct err *switch_daemon(struct installation *m, enum installation_daemon d,
				 const char *release)
{
	scoped_err struct err *e = NULL;
	const char *last_words;

	if (!installation_has(m, d) || runs_release(m, d, release))
		return NULL;
	log_info("restarting a daemon", LOG_STR("daemon", names[d]), LOG_STR("release", release));
	m->program = arena_printf(&m->arena, RELEASES_DIR "/%s/bin/tripod", release);
	e = installation_replace(m, d);
	if (e != NULL && e->code == ERR_TIMEOUT)
		return err_new(ERR_TIMEOUT, "the %s was not ready within %ld s", names[d],
			       m->ready_s);
	if (e == NULL)
		return NULL;
	/* A service manager says only that the process has ended. */
	last_words = installation_last_error(m, d);
	return err_new(e->code, "the %s did not start: %s", names[d],
		       last_words[0] != '\0' ? last_words : e->message);
}

static struct err *ask_master(struct installation *m)
{
	Tripod__V1__ClusterStatus *status;
	struct request_target to;
	scoped_arena a = { 0 };

	TRY(installation_master(m, &to));
	TRY(err_wrap(request_status(&to, &a, &status), "the master does not answer"));
	return status->ready ? NULL : err_new(ERR_NOT_LEADER, "the master has lost the leader");
}

static struct err *prove_daemons(struct installation *m, const char *release)
{
	struct wait wait = { (uint64_t)m->ready_s * 1000, PAUSE_MS, "the master" };
	pid_t pids[INSTALLATION_DAEMONS];
	struct err *e;

	for (enum installation_daemon d = 0; d < INSTALLATION_DAEMONS; d++) {
		TRY(switch_daemon(m, d, release));
		pids[d] = installation_pid(m, d);
	}
	request_pause(SETTLE_MS);
	do
		e = installation_has(m, INSTALLATION_MASTER) ? ask_master(m) : NULL;
	while (e != NULL && e->code == ERR_NOT_LEADER && wait_retry(&wait, e));
	TRY(e);
	for (enum installation_daemon d = 0; d < INSTALLATION_DAEMONS; d++) {
		if (!installation_has(m, d))
			continue;
		if (pids[d] == 0 || installation_pid(m, d) != pids[d])
			return err_new(ERR_IO, "the %s ended soon after its start", names[d]);
		if (!runs_release(m, d, release))
			return err_new(ERR_CONFLICT, "the service of the %s starts another program",
				       names[d]);
	}
	return NULL;
}

/* ---- services ---- */

static const char *name_unit(struct installation *m, enum installation_daemon d)
{
	return arena_printf(&m->arena, TRIAL_UNITS "/tripod-%s.service", names[d]);
}

static struct err *reload_units(void)
{
	return program_check((const char *const[]){ "systemctl", "daemon-reload", NULL },
			     RELOAD_MS);
}

static struct err *write_unit(struct installation *m, enum installation_daemon d, const char *root)
{
	scoped_buf source = { 0 }, unit = { 0 };
	const char *rest;

	TRY(file_read(arena_printf(&m->arena, "%s/services/tripod-%s.service", root, names[d]),
		      UNIT_BYTES_MAX, &source));
	rest = arena_text(&m->arena, buf_bytes(&source));
	for (const char *at; (at = strstr(rest, RELEASES_CURRENT)) != NULL;
	     rest = at + strlen(RELEASES_CURRENT))
		buf_printf(&unit, "%.*s%s", (int)(at - rest), rest, root);
	buf_add_str(&unit, rest);
	return file_replace(name_unit(m, d), buf_bytes(&unit), 0600);
}

static struct err *redirect_services(struct installation *m, const char *release)
{
	const char *root = arena_printf(&m->arena, RELEASES_DIR "/%s", release);

	TRY(file_write(OPEN_FILE, BYTES_STR(""), 0600));
	if (m->manager == MANAGER_OPENRC && symlink(root, TRIAL_LINK) != 0)
		return err_errno(errno, "cannot create " TRIAL_LINK);
	if (m->manager != MANAGER_SYSTEMD)
		return NULL;
	TRY(dir_make(TRIAL_UNITS, 0755));
	TRY(write_unit(m, INSTALLATION_MASTER, root));
	TRY(write_unit(m, INSTALLATION_AGENT, root));
	return reload_units();
}

/* ---- the trial ---- */

const char *trial_current(struct arena *a)
{
	scoped_free char *path = realpath(RELEASES_CURRENT, NULL);

	return path != NULL ? arena_strdup(a, strrchr(path, '/') + 1) : "current";
}

bool trial_is_open(void)
{
	return access(OPEN_FILE, F_OK) == 0;
}

struct err *trial_end(struct installation *m)
{
	struct err *e = NULL;

	unlink(TRIAL_LINK);
	if (m->manager == MANAGER_SYSTEMD) {
		unlink(name_unit(m, INSTALLATION_MASTER));
		unlink(name_unit(m, INSTALLATION_AGENT));
		e = reload_units();
	}
	m->ready_s = max(m->ready_s, INSTALLATION_READY_S);
	for (enum installation_daemon d = 0; d < INSTALLATION_DAEMONS; d++)
		e = err_keep_first(e, switch_daemon(m, d, trial_current(&m->arena)));
	unlink(OPEN_FILE);
	return e;
}

struct err *trial_begin(struct installation *m, const char *release)
{
	TRY(redirect_services(m, release));
	return prove_daemons(m, release);
}

struct err *trial_finish(struct installation *m, const char *release, struct err *failure)
{
	scoped_err struct err *at_end = NULL;
	struct err *e = failure;
	const char *current;

	if (e == NULL)
		e = trial_run_script(release, "--keep", release);
	if (e == NULL)
		return trial_end(m);
	at_end = trial_end(m);
	current = trial_current(&m->arena);
	if (at_end != NULL)
		return err_wrap(e, "is not healthy with %s either (%s)", current, at_end->message);
	return strcmp(current, release) == 0 ? e : err_wrap(e, "has returned to %s", current);
}
