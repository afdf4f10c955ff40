/* SPDX-License-Identifier: Apache-2.0 */
/* io: files and daemons of this machine, see installation.h. */
#include "cli/join/installation.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/config_file.h"
#include "cli/host.h"
#include "cli/verb.h"

#define READY_TIMEOUT_MS 120000
#define STOP_GRACE_MS    10000
#define LOG_TAIL_BYTES   1500

static const char *const daemon_names[INSTALLATION_DAEMONS] = { "master", "agent" };

PRINTF_LIKE(3, 0)
static const char *path_of(struct installation *m, const char *dir, const char *fmt, va_list args)
{
	char name[PATH_MAX];

	vsnprintf(name, sizeof(name), fmt, args);
	return arena_printf(&m->arena, "%s/%s", dir, name);
}

const char *installation_config(struct installation *m, const char *fmt, ...)
{
	const char *path;
	va_list args;

	va_start(args, fmt);
	path = path_of(m, m->config_dir, fmt, args);
	va_end(args);
	return path;
}

const char *installation_data(struct installation *m, const char *fmt, ...)
{
	const char *path;
	va_list args;

	va_start(args, fmt);
	path = path_of(m, m->data_dir, fmt, args);
	va_end(args);
	return path;
}

static struct err *make_directory(struct installation *m, const char *path, const char **ret)
{
	char real[PATH_MAX];

	TRY(dir_make(path, 0755));
	if (realpath(path, real) == NULL)
		return err_errno(errno, "cannot open '%s'", path);
	*ret = arena_strdup(&m->arena, real);
	return NULL;
}

struct err *installation_open(struct installation *m, const char *config_dir, const char *data_dir)
{
	char real[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", real, sizeof(real) - 1);
	struct err *e;

	if (geteuid() != 0)
		return err_new(ERR_FORBIDDEN, "must run as root");
	if (n < 0)
		return err_errno(errno, "cannot find this program");
	real[n] = '\0';
	/* The units name the default directory. */
	*m = (struct installation){
		.systemd = access("/run/systemd/system", F_OK) == 0 &&
			   (config_dir == NULL || strcmp(config_dir, INSTALLATION_CONFIG_DIR) == 0),
	};
	arena_init(&m->arena, 0);
	m->program = arena_strdup(&m->arena, real);
	e = make_directory(m, config_dir != NULL ? config_dir : INSTALLATION_CONFIG_DIR,
			   &m->config_dir);
	if (e == NULL)
		e = make_directory(m, data_dir != NULL ? data_dir : INSTALLATION_DATA_DIR,
				   &m->data_dir);
	if (e != NULL)
		installation_close(m);
	return e;
}

void installation_close(struct installation *m)
{
	arena_deinit(&m->arena);
}

bool installation_has(struct installation *m, enum installation_daemon d)
{
	return access(installation_config(m, "%s.json", daemon_names[d]), F_OK) == 0;
}

struct err *installation_write_config(struct installation *m, enum installation_daemon d,
				      const struct value *config)
{
	return config_file_write(installation_config(m, "%s.json", daemon_names[d]), config);
}

/* ---- processes in the background ---- */

static struct host_daemon describe_process(struct installation *m, enum installation_daemon d)
{
	const char **argv = arena_zalloc(&m->arena, 6 * sizeof(*argv));
	size_t i = 0;

	argv[i++] = m->program;
	argv[i++] = daemon_names[d];
	if (d == INSTALLATION_MASTER)
		argv[i++] = "--restart";
	argv[i++] = "--config";
	argv[i++] = installation_config(m, "%s.json", daemon_names[d]); /* Last: host_daemon_pid. */
	return (struct host_daemon){
		.name = daemon_names[d],
		.pid_file = installation_data(m, "run/%s.pid", daemon_names[d]),
		.log_file = installation_data(m, "log/%s.log", daemon_names[d]),
		.argv = argv,
		.notify = installation_data(m, "run/%s.notify", daemon_names[d]),
	};
}

struct err *installation_text(struct installation *m, enum installation_daemon d, const char *key,
			      const char **ret)
{
	const char *path = installation_config(m, "%s.json", daemon_names[d]);
	struct value config;

	TRY(config_file_read(&m->arena, path, &config));
	*ret = value_cstr(&m->arena, value_get(&config, key));
	return NULL;
}

static void ignore_ready(const char *name)
{
}

static struct err *start_process(struct installation *m, enum installation_daemon d)
{
	struct host_daemon process = describe_process(m, d);
	const char *name;
	int notify_fd = -1;
	struct err *e;
	pid_t pid;

	TRY(host_daemon_find(&process, STOP_GRACE_MS, &pid, NULL));
	if (pid != 0)
		return NULL;
	/* Notifications carry it. */
	TRY(installation_text(m, d, "name", &name));
	TRY(dir_make(installation_data(m, "run"), 0755));
	TRY(dir_make(installation_data(m, "log"), 0755));
	TRY(host_notify_open(process.notify, &notify_fd));
	e = host_daemon_start(&process, &pid);
	if (e == NULL)
		e = host_notify_wait(notify_fd, &name, &pid, 1, READY_TIMEOUT_MS, ignore_ready);
	close(notify_fd);
	unlink(process.notify);
	if (e != NULL && pid != 0)
		fprintf(stderr, "--- %s ends with:\n%s\n", process.log_file,
			host_tail(&m->arena, process.log_file, LOG_TAIL_BYTES));
	return err_wrap(e, "cannot start the %s", daemon_names[d]);
}

/* ---- systemd ---- */

static struct err *call_systemctl(struct installation *m, enum installation_daemon d,
				  const char *verb)
{
	const char *const argv[] = { "systemctl",
				     verb,
				     "--now",
				     "--quiet",
				     arena_printf(&m->arena, "tripod-%s.service", daemon_names[d]),
				     NULL };

	return err_wrap(host_run(argv, BYTES(NULL, 0)),
			"cannot %s %s; the Debian package and 'make install' install this unit",
			verb, argv[4]);
}

struct err *installation_start(struct installation *m, enum installation_daemon d)
{
	return m->systemd ? call_systemctl(m, d, "enable") : start_process(m, d);
}

struct err *installation_stop(struct installation *m, enum installation_daemon d)
{
	struct host_daemon process;

	if (m->systemd)
		return call_systemctl(m, d, "disable");
	process = describe_process(m, d);
	return host_daemons_stop(&process, 1, STOP_GRACE_MS);
}

struct err *installation_master(struct installation *m, struct request_target *ret)
{
	const char *dir;

	if (!installation_has(m, INSTALLATION_MASTER))
		return err_new(ERR_NOT_FOUND, "this machine is no master: '%s' does not exist",
			       installation_config(m, "master.json"));
	TRY(installation_text(m, INSTALLATION_MASTER, "dir", &dir));
	*ret = (struct request_target){ .server_name = NULL };
	return address_parse(arena_printf(&m->arena, "unix:%s/api.sock", dir), &ret->address);
}
