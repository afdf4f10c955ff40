/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see drop.h.
 *
 *   lock the data directory -> give it to the user -> fork the broker -> user, capabilities, filter
 *
 * The master stays the process that the service manager knows. The broker ignores signals, outlives
 * the master and takes the directory back. An installation whose directory cannot be given away must
 * still start after an upgrade: it keeps the user root, with a warning, and gets the rest.
 */
#define LOG_COMPONENT "privileges"
#include "master/privileges/drop.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <linux/capability.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/os/file.h"
#include "daemon/data_dir.h"
#include "daemon/order_launch.h"
#include "master/privileges/call_filter.h"
#include "daemon/ownership.h"
#include "master/privileges/serve.h"

#define SOCKET_VARIABLE "TRIPOD_BROKER_FD"
#define LOW_PORTS       1024
#define NICE_LIMIT      30 /* Permits the nice value -10. */
#define CAPABILITIES    64
#define CAP(name)       (UINT64_C(1) << CAP_##name)
#define FOR_FILES       (CAP(CHOWN) | CAP(DAC_OVERRIDE) | CAP(FOWNER))

struct drop {
	struct grants grants;
	struct account user;
	int dir_fd; /* Holds the lock, until master and broker have ended. */
	bool restarts_itself;
};

/* ---- capabilities ---- */

/* The first 32, which include all that are needed here. */
static uint64_t read_capabilities(void)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct sets[2] = { 0 };

	(void)syscall(SYS_capget, &header, sets);
	return sets[0].permitted;
}

/* They are ambient too, for a master that executes itself. */
static struct err *become_user(struct account user, uint64_t wanted)
{
	const uint64_t kept = wanted & read_capabilities();
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct sets[2] = { { (uint32_t)kept, (uint32_t)kept,
						    (uint32_t)kept } };

	/* This needs CAP_SETPCAP; no_new_privs has the same effect without. */
	for (long i = 0; i < CAPABILITIES; i++) {
		if ((kept >> i & 1) == 0)
			(void)prctl(PR_CAPBSET_DROP, i, 0L, 0L, 0L);
	}
	if (user.uid != 0 && (prctl(PR_SET_KEEPCAPS, 1L, 0L, 0L, 0L) != 0 ||
			      setresgid(user.gid, user.gid, user.gid) != 0 ||
			      setresuid(user.uid, user.uid, user.uid) != 0))
		return err_errno(errno, "cannot become the user %u", user.uid);
	if (syscall(SYS_capset, &header, sets) != 0 ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0)
		return err_errno(errno, "cannot drop capabilities");
	for (long i = 0; i < CAPABILITIES; i++) {
		if ((kept >> i & 1) != 0 &&
		    prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, i, 0L, 0L) != 0)
			return err_errno(errno, "cannot keep capabilities");
	}
	return NULL;
}

static uint64_t choose_capabilities(const struct drop *d)
{
	const struct config *c = &d->grants.config;
	bool low_port =
		c->api_port < LOW_PORTS || c->etcd_port < LOW_PORTS || c->peer_port < LOW_PORTS;
	/* `tripod address` may add a virtual IP, and executing itself regains nothing. */
	bool announces = c->virtual_ip != NULL || (d->restarts_itself && !c->self->witness);
	/* The directory may be in a user's home, or have files of other users. Not under the systemd
	 * unit, which lacks CAP_SYS_ADMIN: no release could use such a directory there. */
	bool foreign_files = d->user.uid == 0 && (read_capabilities() & CAP(SYS_ADMIN)) != 0;

	return (low_port ? CAP(NET_BIND_SERVICE) : 0) | (announces ? CAP(NET_RAW) : 0) |
	       (foreign_files ? CAP(DAC_OVERRIDE) : 0);
}

/* ---- the data directory ---- */

static struct err *find_obstacle(const struct drop *d)
{
	scoped_free char *config = mem_strdup(d->grants.config_path);

	if (!seccomp_is_available())
		return err_new(ERR_UNAVAILABLE, "this machine has no seccomp filters");
	TRY(grants_check_separate(&d->grants));
	TRY(ownership_check(d->dir_fd, d->grants.config.dir, d->user));
	/* The master resolves this directory itself, to find the manifests beside its file. */
	return ownership_check_reachable(dirname(config), d->user);
}

static struct err *give_directory(struct drop *d, const char *name)
{
	const uint64_t needed = FOR_FILES | CAP(SETUID) | CAP(SETGID);

	TRY(account_find(name, &d->user));
	if (d->user.uid == 0)
		return NULL;
	if ((read_capabilities() & needed) != needed || setgroups(0, NULL) != 0)
		return err_new(ERR_FORBIDDEN,
			       "the service lacks one of CAP_CHOWN, CAP_DAC_OVERRIDE, "
			       "CAP_FOWNER, CAP_SETGID and CAP_SETUID");
	TRY(find_obstacle(d));
	return ownership_give(d->dir_fd, d->grants.config.dir, d->user);
}

static struct err *prepare_directory(struct drop *d, const char *name)
{
	const char *dir = d->grants.config.dir;
	scoped_err struct err *obstacle = NULL;

	umask(022); /* The user must be able to enter the parents that are created here. */
	TRY(dir_make(dir, 0700));
	TRY(ownership_lock(dir, &d->dir_fd));
	TRY(data_dir_check(dir, "master"));
	TRY(data_dir_make_private(dir));
	obstacle = give_directory(d, name);
	if (obstacle == NULL)
		return NULL;
	/* A mistyped name is no property of an earlier installation. */
	if (d->user.gid == 0 && strcmp(name, MASTER_USER_DEFAULT) != 0)
		return err_new(ERR_BAD_REQUEST, MASTER_USER_VARIABLE ": %s", obstacle->message);
	TRY(ownership_take_back(d->dir_fd, dir, d->user));
	d->user = (struct account){ 0 };
	log_warn("the master keeps the user root, see "
		 "docs/reference/security.md#privileges-of-a-master",
		 LOG_ERR(obstacle));
	return NULL;
}

/* ---- the broker ---- */

__attribute__((noreturn)) static void run_broker(const struct drop *d, int socket, int master)
{
	struct err *e = become_user((struct account){ 0 }, FOR_FILES | CAP(NET_ADMIN) | CAP(LEASE));

	prctl(PR_SET_NAME, "tripod-broker");
	if (e == NULL) {
		privileges_serve(&d->grants, socket, master);
		e = ownership_take_back(d->dir_fd, d->grants.config.dir, d->user);
	}
	if (e != NULL)
		fatal(e);
	_exit(0);
}

static struct err *start_broker(const struct drop *d)
{
	scoped_fd self = (int)syscall(SYS_pidfd_open, getpid(), 0);
	scoped_free char *number = NULL;
	int pair[2];
	pid_t pid;

	if (self < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
		return err_errno(errno, "cannot prepare the broker");
	pid = fork();
	if (pid < 0)
		return err_errno(errno, "cannot start the broker");
	if (pid == 0) {
		close(pair[0]);
		order_launch_reserve();
		run_broker(d, pair[1], self);
	}
	close(pair[1]);
	broker_attach(pair[0], d->grants.config.dir);
	number = mem_printf("%d", pair[0]);
	if (d->restarts_itself &&
	    (fcntl(pair[0], F_SETFD, 0) != 0 || setenv(SOCKET_VARIABLE, number, 1) != 0))
		return err_errno(errno, "cannot keep the broker for a restart");
	return NULL;
}

/* ---- the master ---- */

static struct err *confine_process(struct drop *d, const char *name)
{
	sigset_t all, before;

	/* The broker inherits this, and no signal ends the master while there is no broker yet. */
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	TRY(prepare_directory(d, name));
	TRY(start_broker(d));
	sigprocmask(SIG_SETMASK, &before, NULL);
	(void)setrlimit(RLIMIT_NICE, &(struct rlimit){ NICE_LIMIT, NICE_LIMIT });
	TRY(become_user(d->user, choose_capabilities(d)));
	if (!seccomp_is_available())
		return NULL;
	return call_filter_install(d->restarts_itself ? CALL_FILTER_WITH_EXEC : CALL_FILTER_STRICT);
}

struct err *privileges_drop(const struct daemon_options *options)
{
	const char *name = getenv(MASTER_USER_VARIABLE) ?: "";
	struct drop d = { .dir_fd = -1, .restarts_itself = options->restart };
	struct err *e;

	/* With `User=` the administrator has arranged the files for that user. */
	if (geteuid() != 0 || broker_is_attached())
		return NULL;
	TRY(grants_load(options->config, &d.grants));
	log_set_format(strcmp(d.grants.config.log_format, "json") == 0 ? LOG_JSON : LOG_LOGFMT);
	e = ownership_recover(d.grants.config.dir);
	if (e == NULL && name[0] != '\0')
		e = confine_process(&d, name);
	config_deinit(&d.grants.config);
	return e;
}

struct err *privileges_resume(const struct daemon_options *options)
{
	const char *number = getenv(SOCKET_VARIABLE);
	struct config config;

	if (number == NULL)
		return NULL;
	broker_attach((int)strtol(number, NULL, 10), "");
	TRY(broker_call((struct broker_request){ .verb = BROKER_RELOAD }, NULL));
	TRY(config_load(options->config, &config));
	broker_attach(broker_socket(), config.dir);
	config_deinit(&config);
	return NULL;
}

/* ---- for `tripod check` ---- */

static struct err *explain_root(struct drop *d)
{
	const char *name = getenv(MASTER_USER_VARIABLE) ?: "";
	scoped_fd dir = open(d->grants.config.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return err_errno(errno, "cannot open '%s'", d->grants.config.dir);
	if (flock(dir, LOCK_SH | LOCK_NB) == 0) /* A broker would hold it. */
		return err_new(ERR_CONFLICT, "it was started without " MASTER_USER_VARIABLE);
	d->dir_fd = dir;
	TRY(account_find(name[0] != '\0' ? name : MASTER_USER_DEFAULT, &d->user));
	TRY(find_obstacle(d));
	return err_new(
		ERR_CONFLICT,
		"its log has the cause at 'keeps the user root', unless " MASTER_USER_VARIABLE
		" is root");
}

struct err *privileges_explain_root(const char *config_path)
{
	struct drop d = { .dir_fd = -1 };
	struct err *e;

	TRY(grants_load(config_path, &d.grants));
	e = explain_root(&d);
	config_deinit(&d.grants.config);
	return e;
}
