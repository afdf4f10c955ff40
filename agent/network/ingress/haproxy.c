/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: writes HAProxy's files, starts the process, and sends commands to its socket.
 *
 *   load: write files -> `haproxy -D -x SOCKET -sf OLD` -> `haproxy -cc` -> limit replaced processes ->
 *         delete keys -> on_done
 *   check: write files elsewhere -> `haproxy -c` -> delete them -> on_done
 *   send: one connection for each command -> on_done
 *
 * HAProxy reads its files only at start. It daemonizes after it has accepted all of them and
 * listens; until then the old process serves. The exit status therefore shows whether the
 * configuration is valid, and private keys are on disk (0600) only during the start.
 *
 * The processes to replace or stop are looked up in /proc. The pid file is not enough: if a start is
 * interrupted after the fork, a daemon holds the ports that the file does not name.
 *
 * A lock on the directory keeps the loads of agent and standby apart.
 *
 * There is no master process (-W): it would double the memory, and the agent does its work.
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "agent/network/ingress/haproxy.h"
#include "agent/network/ingress/haproxy_adapter.h"
#include "agent/network/ingress/live/draining.h"
#include "agent/network/ingress/user.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/os/file.h"
#include "base/os/processes.h"
#include "base/os/program.h"
#include "base/sm.h"
#include "net/loop/loop_process.h"
#include "net/tls/pki.h"

#define LOG_COMPONENT "ingress"
#define PROGRAM       "haproxy"
#define START_MS      (60 * 1000)
#define SEND_S        5
#define ANSWER_BYTES  (256 * 1024)
/* Few of the large buffers fit into the cache of a thread. Without this option the others go back to malloc,
 * which costs a fifth of the time of a request. */
#define SHARED_POOLS "-dMglobal"

enum state {
	IDLE,
	LOCKING,
	WRITING,
	STARTING,
	PROBING,
	LIMITING,
	PREPARING,
	CHECKING,
	CLEANING,
	SENDING
};
static const struct sm_state states[] = {
	[IDLE] = { "idle", SM_TO(LOCKING) | SM_TO(WRITING) | SM_TO(PREPARING) | SM_TO(SENDING),
		   false },
	[LOCKING] = { "locking", SM_TO(WRITING) | SM_TO(IDLE), false },
	[WRITING] = { "writing", SM_TO(STARTING) | SM_TO(CLEANING), false },
	[STARTING] = { "starting", SM_TO(STARTING) | SM_TO(PROBING) | SM_TO(CLEANING), false },
	[PROBING] = { "probing", SM_TO(LIMITING) | SM_TO(CLEANING), false },
	[LIMITING] = { "limiting", SM_TO(LIMITING) | SM_TO(CLEANING), false },
	[PREPARING] = { "preparing", SM_TO(CHECKING) | SM_TO(CLEANING), false },
	[CHECKING] = { "checking", SM_TO(CLEANING), false },
	[CLEANING] = { "cleaning", SM_TO(IDLE), false },
	[SENDING] = { "sending", SM_TO(IDLE), false },
};
static const struct sm_conf machine = { "haproxy", states, ARRAY_SIZE(states) };

struct haproxy {
	struct haproxy_config config;
	struct sm sm;
	char *program, *dir, *files_dir, *check_dir, *config_path, *pid_path, *socket;
	struct ingress_user user;
	int pid; /* 0 = not running. */
	bool lacks_lua;
	struct loop_pid_watch end;
	struct loop_job job;
	struct loop_process process;
	int log_fd, lock_fd;
	const struct ingress_file *files;
	size_t file_count;
	int *memory_fds;       /* For each file; -1 = it is on the disk. NULL = all are. */
	const char *write_dir; /* files_dir or check_dir. */
	const struct ingress_commands *commands;
	size_t sent;
	struct err *error;
};

char *ingress_haproxy_find(void)
{
	return program_find(PROGRAM);
}

static void complete_request(struct haproxy *h)
{
	struct err *e = h->error;

	fd_cleanup(&h->lock_fd);
	h->error = NULL;
	sm_move(&h->sm, IDLE);
	h->config.on_done(h->config.data, e);
	err_free(e);
}

/* ---- process ---- */

static void on_process_end(struct loop_pid_watch *w)
{
	struct haproxy *h = container_of(w, struct haproxy, end);

	h->pid = 0;
	if (sm_state(&h->sm) == IDLE)
		h->config.on_end(h->config.data);
}

/* Adopts the running process named by the pid file. */
static void find_process(struct haproxy *h)
{
	scoped_buf text = { 0 };
	int pid = 0;

	loop_unwatch_pid(&h->end);
	err_free(file_read(h->pid_path, 64, &text));
	buf_add_byte(&text, '\0');
	if (sscanf((const char *)text.data, "%d", &pid) != 1 || pid <= 1 ||
	    !processes_match(pid, PROGRAM, h->config_path)) /* The pid may have been reused. */
		pid = 0;
	if (pid != 0) {
		struct err *e = loop_watch_pid(h->config.loop, &h->end, pid);

		if (e != NULL)
			pid = 0;
		err_free(e);
	}
	h->pid = pid;
}

struct haproxy *ingress_haproxy_new(const struct haproxy_config *config)
{
	struct haproxy *h = NEW(struct haproxy);

	h->config = *config;
	h->log_fd = h->lock_fd = -1;
	h->program = ingress_haproxy_find();
	ASSERT(h->program != NULL);
	h->dir = mem_strdup(config->dir);
	h->files_dir = mem_printf("%s/files", h->dir);
	h->check_dir = mem_printf("%s/check", h->dir);
	h->config_path = mem_printf("%s/haproxy.cfg", h->files_dir);
	h->pid_path = mem_printf("%s/haproxy.pid", h->dir);
	h->socket = mem_printf("%s/haproxy.sock", h->dir);
	h->end.on_end = on_process_end;
	sm_init(&h->sm, &machine, IDLE);
	h->user = ingress_find_user();
	find_process(h);
	return h;
}

void ingress_haproxy_free(struct haproxy *h)
{
	if (h == NULL)
		return;
	ASSERT(sm_state(&h->sm) == IDLE);
	loop_unwatch_pid(&h->end);
	free(h->program);
	free(h->dir);
	free(h->files_dir);
	free(h->check_dir);
	free(h->config_path);
	free(h->pid_path);
	free(h->socket);
	free(h);
}

void ingress_haproxy_settings(const struct haproxy *h, struct ingress_settings *ret)
{
	ret->socket = h->socket;
	ret->user_id = h->user.user_id;
	ret->group_id = h->user.group_id;
}

void ingress_haproxy_set_log(struct haproxy *h, int fd)
{
	h->log_fd = fd;
}

bool ingress_haproxy_runs(const struct haproxy *h)
{
	return h->pid != 0;
}

bool ingress_haproxy_lacks_lua(const struct haproxy *h)
{
	return h->lacks_lua;
}

bool ingress_haproxy_adopt(struct haproxy *h)
{
	find_process(h);
	return h->pid != 0;
}

void ingress_haproxy_stop(struct haproxy *h)
{
	struct processes running = processes_find(PROGRAM, h->config_path);

	for (size_t i = 0; i < running.count; i++)
		kill(running.pids[i], SIGUSR1);
	free(running.pids);
	loop_unwatch_pid(&h->end);
	unlink(h->pid_path);
	h->pid = 0;
}

bool ingress_haproxy_continue(const struct haproxy *h)
{
	scoped_arena a = { 0 };
	const char *stat = file_read_text(&a, arena_printf(&a, "/proc/%d/stat", h->pid), 4096);

	return h->pid != 0 && strstr(stat, ") T ") != NULL && kill(h->pid, SIGCONT) == 0;
}

/* HAProxy's management guide, section 6: SIGQUIT flushes the pools. */
void ingress_haproxy_trim(const struct haproxy *h)
{
	if (h->pid != 0)
		kill(h->pid, SIGQUIT);
}

/* With SO_REUSEADDR only a socket that listens is in the way. Unlike a connection, this leaves no
 * line in the access log. */
bool ingress_haproxy_port_is_free(uint16_t port, bool v6)
{
	struct sockaddr_storage address;
	socklen_t len = ip_to_socket(&(struct ip){ .len = v6 ? 16 : 4 }, port, &address);
	scoped_fd fd = socket(v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	const int on = 1;

	return fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
	       (!v6 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on)) == 0) &&
	       bind(fd, (const struct sockaddr *)&address, len) == 0;
}

/* ---- load ---- */

/* Creates the self-signed certificate for hosts without one. It is kept, so that clients always
 * see the same. Earlier releases did not sync the file, so a power loss may have left it empty. */
static struct err *make_default_certificate(const struct haproxy *h)
{
	scoped_free char *pem = mem_printf("%s/default.pem", h->dir),
			 *cert = mem_printf("%s/default.crt", h->dir),
			 *key = mem_printf("%s/default.key", h->dir);
	const struct pki_request request = { .common_name = "Tripod Ingress default certificate" };
	scoped_buf text = { 0 };
	struct stat st;
	struct err *e;

	if (stat(pem, &st) == 0 && st.st_size > 0)
		return NULL;
	e = pki_create_authority(&request, cert, key);
	if (e == NULL)
		e = file_read(cert, ANSWER_BYTES, &text);
	if (e == NULL)
		e = file_read(key, ANSWER_BYTES, &text);
	if (e == NULL)
		e = file_replace_durably(pem, buf_bytes(&text), 0600);
	unlink(cert);
	unlink(key);
	return e;
}

/* Blocks. NFS cannot lock a directory, and the load then goes on without. */
static void lock_directory(struct haproxy *h)
{
	if (h->lock_fd < 0)
		h->lock_fd = open(h->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (h->lock_fd >= 0)
		(void)flock(h->lock_fd, LOCK_EX);
}

/* For a full disk: a short symbolic link needs no block. */
static struct err *write_to_memory(struct haproxy *h, size_t index, const char *path)
{
	scoped_free char *target = NULL;
	const int fd = memfd_create(PROGRAM, MFD_CLOEXEC);

	if (fd < 0)
		return err_errno(errno, "cannot create a file in memory");
	if (h->memory_fds == NULL) {
		h->memory_fds = mem_alloc(h->file_count * sizeof(int));
		for (size_t i = 0; i < h->file_count; i++)
			h->memory_fds[i] = -1;
	}
	h->memory_fds[index] = fd;
	target = mem_printf("/proc/%d/fd/%d", (int)getpid(), fd);
	unlink(path);
	if (symlink(target, path) != 0)
		return err_errno(errno, "cannot create '%s'", path);
	return fd_write(fd, h->files[index].content);
}

static struct err *write_files(struct haproxy *h)
{
	TRY(dir_make(h->dir, 0700));
	lock_directory(h);
	TRY(make_default_certificate(h));
	TRY(disk_remove(h->check_dir));
	TRY(disk_remove(h->write_dir));
	TRY(dir_make(h->write_dir, 0700));
	for (size_t i = 0; i < h->file_count; i++) {
		scoped_free char *path = mem_printf("%s/%s", h->write_dir, h->files[i].name);
		scoped_err struct err *e = file_write(path, h->files[i].content, 0600);

		if (e != NULL)
			TRY(write_to_memory(h, i, path));
	}
	return NULL;
}

static void write_work(struct loop_job *job)
{
	struct haproxy *h = container_of(job, struct haproxy, job);

	h->error = write_files(h);
}

/* Deletes the keys, and files in memory. Maps and haproxy.cfg are kept for inspection. */
static void delete_keys_work(struct loop_job *job)
{
	struct haproxy *h = container_of(job, struct haproxy, job);

	for (size_t i = 0; i < h->file_count; i++) {
		scoped_free char *path = mem_printf("%s/%s", h->write_dir, h->files[i].name);
		scoped_fd memory = h->memory_fds != NULL ? h->memory_fds[i] : -1;

		if (memory >= 0 || strstr(h->files[i].name, ".pem") != NULL)
			unlink(path);
	}
	free(h->memory_fds);
	h->memory_fds = NULL;
	err_free(disk_remove(h->check_dir));
}

static void on_keys_deleted(struct loop_job *job)
{
	complete_request(container_of(job, struct haproxy, job));
}

static void delete_keys(struct haproxy *h)
{
	sm_move(&h->sm, CLEANING);
	loop_job_submit(h->config.loop, &h->job, delete_keys_work, on_keys_deleted);
}

struct limiting {
	struct loop_job job;
	struct haproxy *haproxy;
	struct draining replaced;
	size_t chosen;
	bool has_exited;
};

static void limit_draining(struct haproxy *h);

static void end_work(struct loop_job *job)
{
	struct limiting *l = container_of(job, struct limiting, job);

	l->has_exited = draining_end(&l->replaced, l->chosen);
}

static void on_ended(struct loop_job *job)
{
	scoped_free struct limiting *l = container_of(job, struct limiting, job);

	draining_deinit(&l->replaced);
	if (l->has_exited)
		limit_draining(l->haproxy);
	else
		delete_keys(l->haproxy);
}

static void inspect_work(struct loop_job *job)
{
	draining_inspect(&container_of(job, struct limiting, job)->replaced);
}

static void on_inspected(struct loop_job *job)
{
	struct limiting *l = container_of(job, struct limiting, job);

	l->chosen = draining_choose(&l->replaced, l->haproxy->config.services);
	log_warn("too many replaced haproxy processes; ending one");
	loop_job_submit(l->haproxy->config.loop, job, end_work, on_ended);
}

/* Each load leaves a process for as long as one of its connections lasts, with a copy of all rules. */
static void limit_draining(struct haproxy *h)
{
	const struct processes all = processes_find(PROGRAM, h->config_path);
	scoped_free int *pids = all.pids;
	struct limiting *l;

	if (all.count <= (size_t)LIMIT_INGRESS_DRAINING + 1) {
		delete_keys(h);
		return;
	}
	sm_move(&h->sm, LIMITING);
	l = NEW(struct limiting);
	l->haproxy = h;
	for (size_t i = 0; i < all.count && l->replaced.count < DRAINING_MAX; i++)
		if (pids[i] != h->pid)
			l->replaced.pids[l->replaced.count++] = pids[i];
	loop_job_submit(h->config.loop, &l->job, inspect_work, on_inspected);
}

static void on_probed(struct loop_process *p, const struct loop_process_end *end)
{
	struct haproxy *h = container_of(p, struct haproxy, process);

	h->lacks_lua = end->exit_code == 1;
	limit_draining(h);
}

/* At each load, since the program may have been replaced. */
static void probe_lua(struct haproxy *h)
{
	const char *const argv[] = { h->program, "-cc", "feature(LUA)", NULL };
	scoped_err struct err *e = NULL;

	sm_move(&h->sm, PROBING);
	h->process = (struct loop_process){ .argv = argv,
					    .fds = { -1, -1, -1 },
					    .extra_fds = { -1, -1 },
					    .timeout_ms = START_MS,
					    .done = on_probed };
	e = loop_process_start(h->config.loop, &h->process);
	if (e != NULL)
		limit_draining(h);
}

static void start_process(struct haproxy *h, bool take_sockets);

static struct err *output_error(enum err_code code, const struct loop_process_end *end)
{
	if (end->timed_out)
		return err_new(ERR_TIMEOUT, "haproxy was not ready within %d s", START_MS / 1000);
	if (end->exit_code < 0)
		return err_new(code, "haproxy was ended by signal %d", end->signal);
	return haproxy_output_error(code, end->output);
}

static void on_started(struct loop_process *p, const struct loop_process_end *end)
{
	struct haproxy *h = container_of(p, struct haproxy, process);

	if (end->exit_code == 0) {
		find_process(h);
		if (h->pid != 0) {
			probe_lua(h);
			return;
		}
		h->error = err_new(ERR_UNAVAILABLE, "haproxy exited after its start");
	} else if (haproxy_output_lacks_sockets(end->output)) {
		start_process(h, false);
		return;
	} else {
		h->error = output_error(ERR_UNAVAILABLE, end);
	}
	delete_keys(h);
}

/* If the new process cannot get the listening sockets, a signal lets the old one release the ports
 * temporarily. */
static void start_process(struct haproxy *h, bool take_sockets)
{
	struct processes old = processes_find(PROGRAM, h->config_path);
	const char *const always[] = { h->program,     "-D", SHARED_POOLS, "-f",
				       h->config_path, "-p", h->pid_path };
	size_t n = ARRAY_SIZE(always);
	scoped_arena a = { 0 };
	const char **argv;

	sm_move(&h->sm, STARTING);
	argv = arena_zalloc(&a, (n + 3 + old.count + 1) * sizeof(*argv));
	memcpy(argv, always, sizeof(always));
	if (old.count > 0 && take_sockets) {
		argv[n++] = "-x";
		argv[n++] = h->socket;
	}
	if (old.count > 0)
		argv[n++] = "-sf";
	for (size_t i = 0; i < old.count; i++)
		argv[n++] = arena_printf(&a, "%d", old.pids[i]);
	free(old.pids);
	h->process = (struct loop_process){ .argv = argv,
					    .dir = h->files_dir,
					    .fds = { -1, -1, -1 },
					    .extra_fds = { h->log_fd, -1 },
					    .timeout_ms = START_MS,
					    .done = on_started };
	h->error = loop_process_start(h->config.loop, &h->process);
	if (h->error != NULL)
		delete_keys(h);
}

static void on_written(struct loop_job *job)
{
	struct haproxy *h = container_of(job, struct haproxy, job);

	if (h->error != NULL)
		delete_keys(h);
	else
		start_process(h, true);
}

void ingress_haproxy_load(struct haproxy *h, const struct ingress_file *files, size_t count)
{
	h->files = files;
	h->file_count = count;
	h->write_dir = h->files_dir;
	sm_move(&h->sm, WRITING);
	loop_job_submit(h->config.loop, &h->job, write_work, on_written);
}

static void lock_work(struct loop_job *job)
{
	lock_directory(container_of(job, struct haproxy, job));
}

static void on_locked(struct loop_job *job)
{
	struct haproxy *h = container_of(job, struct haproxy, job);

	if (ingress_haproxy_adopt(h))
		complete_request(h);
	else
		ingress_haproxy_load(h, h->files, h->file_count);
}

void ingress_haproxy_restore(struct haproxy *h, const struct ingress_file *files, size_t count)
{
	h->files = files;
	h->file_count = count;
	sm_move(&h->sm, LOCKING);
	loop_job_submit(h->config.loop, &h->job, lock_work, on_locked);
}

/* ---- check ---- */

/* Files may also crash HAProxy. SIGKILL is not their fault. */
static void on_checked(struct loop_process *p, const struct loop_process_end *end)
{
	struct haproxy *h = container_of(p, struct haproxy, process);

	if (end->exit_code != 0)
		h->error =
			output_error(end->signal == SIGKILL ? ERR_UNAVAILABLE : ERR_INVALID, end);
	delete_keys(h);
}

static void on_prepared(struct loop_job *job)
{
	struct haproxy *h = container_of(job, struct haproxy, job);
	const char *const argv[] = { h->program, "-c", "-f", "haproxy.cfg", NULL };
	struct err *e = h->error;

	if (e == NULL) {
		sm_move(&h->sm, CHECKING);
		h->process = (struct loop_process){ .argv = argv,
						    .dir = h->check_dir,
						    .fds = { -1, -1, -1 },
						    .extra_fds = { -1, -1 },
						    .timeout_ms = START_MS,
						    .done = on_checked };
		e = loop_process_start(h->config.loop, &h->process);
	}
	if (e == NULL)
		return;
	h->error = err_new(ERR_UNAVAILABLE, "%s", e->message);
	err_free(e);
	delete_keys(h);
}

void ingress_haproxy_check(struct haproxy *h, const struct ingress_file *files, size_t count)
{
	h->files = files;
	h->file_count = count;
	h->write_dir = h->check_dir;
	sm_move(&h->sm, PREPARING);
	loop_job_submit(h->config.loop, &h->job, write_work, on_prepared);
}

/* ---- commands ---- */

static struct err *open_socket(const char *path, int *ret)
{
	const struct timeval limit = { .tv_sec = SEND_S };
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	int fd;

	if (strlen(path) >= sizeof(address.sun_path))
		return err_new(ERR_INVALID, "'%s' is too long for a socket path", path);
	memcpy(address.sun_path, path, strlen(path) + 1);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return err_errno(errno, "cannot open a socket");
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
		struct err *e = err_errno(errno, "cannot reach haproxy at '%s'", path);

		close(fd);
		return e;
	}
	*ret = fd;
	return NULL;
}

static struct err *send_command(const char *socket_path, const struct ingress_command *command)
{
	scoped_buf line = { 0 }, answer = { 0 };
	scoped_fd fd = -1;
	ssize_t n;

	ingress_command_write(command, &line);
	TRY(open_socket(socket_path, &fd));
	if (send(fd, line.data, line.len, MSG_NOSIGNAL) != (ssize_t)line.len)
		return err_errno(errno, "cannot send commands to haproxy");
	while ((n = recv(fd, buf_reserve(&answer, 4096), 4096, 0)) > 0 && answer.len < ANSWER_BYTES)
		answer.len += (size_t)n;
	if (n < 0)
		return err_errno(errno, "haproxy does not answer");
	if (!ingress_command_succeeded(command, buf_bytes(&answer)))
		return err_new(ERR_INVALID, "haproxy rejected '%s': %.*s", command->line,
			       (int)min(answer.len, 500), (const char *)answer.data);
	return NULL;
}

static void send_work(struct loop_job *job)
{
	struct haproxy *h = container_of(job, struct haproxy, job);

	for (h->sent = 0; h->sent < h->commands->count; h->sent++) {
		h->error = send_command(h->socket, &h->commands->items[h->sent]);
		if (h->error != NULL)
			return;
	}
}

static void on_sent(struct loop_job *job)
{
	complete_request(container_of(job, struct haproxy, job));
}

size_t ingress_haproxy_count_sent(const struct haproxy *h)
{
	ASSERT(sm_state(&h->sm) == IDLE);
	return h->sent;
}

void ingress_haproxy_send(struct haproxy *h, const struct ingress_commands *commands)
{
	h->commands = commands;
	sm_move(&h->sm, SENDING);
	loop_job_submit(h->config.loop, &h->job, send_work, on_sent);
}
