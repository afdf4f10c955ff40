/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: prepares the agent's standby, and takes over from the previous one.
 *
 *   connect to the socket file, get sockets -> ... -> queue state and sockets -> start the shell
 *                                                  -> replace the socket file, which ends the previous one
 *
 * While the agent runs, its standby is only a shell that waits for the end of its input and then runs this
 * program, which would need ten times the memory. State and sockets wait in the queue of a socket pair.
 */
#include "agent/edge/standby.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/edge/parcel.h"
#include "base/log.h"
#include "base/os/file.h"
#include "base/os/processes.h"
#include "base/os/program_copy.h"
#include "base/release.h"
#include "net/conn/handover.h"
#include "net/loop/loop_process.h"

#define LOG_COMPONENT "standby"
#define CONTINUE_MS   200 /* A standby that is silent for so long may have been stopped. */
#define ANSWER_MS     5000
#define RESTART_MS    1000
#define SHELL_NAME    "sh"
#define OWN_PROGRAM   "/proc/self/exe"
/* Descriptor 4 is this program, also after an upgrade has replaced it on the disk. In bash, TMOUT would
 * end the wait. */
#define SCRIPT "unset TMOUT; read -r line; exec /proc/self/fd/4 \"$@\""

_Static_assert(PARCEL_FIRST_SOCKET + STANDBY_SOCKETS_MAX <= PARCEL_FDS_MAX, "one parcel has all");

/* A descriptor of -1 is closed. */
struct standby {
	struct loop *loop;
	const struct config_agent *keys;
	const char *role;
	char *dir, *path;
	struct {
		int connection;
		struct parcel parcel;
		struct loop_pid_watch end;
	} previous;
	int state, listener, queue[2]; /* Open while there is a saved state. */
	ino_t inode;                   /* Of the listener's file. */
	struct loop_fd_watch visitors;
	struct loop_process shell;
	int input; /* Of the shell, while it runs. */
	struct loop_timer restart;
};

/* ---- the previous standby ---- */

/* A stopped standby would not end, and its process would go on answering from the old state. */
static void release_previous(struct standby *s)
{
	if (standby_is_serving(s) && standby_has_previous(s))
		kill((int)s->previous.parcel.number, SIGCONT);
	parcel_deinit(&s->previous.parcel);
	fd_cleanup(&s->previous.connection);
}

static void on_previous_end(struct loop_pid_watch *w)
{
	struct standby *s = container_of(w, struct standby, previous.end);

	/* It is a child if the agent has restarted itself. */
	waitpid((int)s->previous.parcel.number, NULL, WNOHANG);
	release_previous(s);
}

/* Returns -1 if nothing listens. */
static int connect_file(const char *path)
{
	scoped_fd file =
		open(path, O_PATH | O_CLOEXEC); /* The path may be too long for an address. */
	int fd = file < 0 ? -1 : socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_un to = { .sun_family = AF_UNIX };

	snprintf(to.sun_path, sizeof(to.sun_path), "/proc/self/fd/%d", file);
	if (fd >= 0 && connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0)
		fd_cleanup(&fd);
	return fd;
}

void standby_remove(const char *path)
{
	scoped_fd fd = connect_file(path);

	if (unlink(path) == 0 && fd >= 0)
		poll(&(struct pollfd){ .fd = fd, .events = POLLRDHUP }, 1, ANSWER_MS);
}

/* The previous standby may still be a shell. */
static void signal_previous(const struct standby *s, int number)
{
	static const char *const names[] = { SHELL_NAME, STANDBY_NAME };

	for (size_t n = 0; n < ARRAY_SIZE(names); n++) {
		const struct processes found = processes_find(names[n], s->path);

		for (size_t i = 0; i < found.count; i++)
			kill(found.pids[i], number);
		free(found.pids);
	}
}

static struct err *connect_previous(struct standby *s)
{
	s->previous.connection = connect_file(s->path);
	if (s->previous.connection < 0)
		return err_new(ERR_CLOSED, "there is no standby");
	if (poll(&(struct pollfd){ .fd = s->previous.connection, .events = POLLIN }, 1,
		 CONTINUE_MS) <= 0)
		signal_previous(s, SIGCONT);
	TRY(parcel_receive(s->previous.connection, ANSWER_MS, &s->previous.parcel));
	return loop_watch_pid(s->loop, &s->previous.end, (int)s->previous.parcel.number);
}

static void find_previous(struct standby *s)
{
	scoped_err struct err *e = connect_previous(s);

	if (e == NULL)
		return;
	release_previous(s);
	if (e->code == ERR_CLOSED)
		return;
	log_warn("ending a standby that does not hand over its sockets", LOG_STR("role", s->role),
		 LOG_ERR(e));
	unlink(s->path);
	signal_previous(s, SIGKILL);
}

bool standby_is_serving(const struct standby *s)
{
	return s != NULL && s->previous.connection >= 0;
}

bool standby_has_previous(const struct standby *s)
{
	return s != NULL && s->previous.end.poll != NULL;
}

static bool is_socket_of(int fd, int type, const struct ip *ip, uint16_t port)
{
	struct sockaddr_storage bound = { 0 }, wanted;
	socklen_t len = sizeof(bound), type_len = sizeof(type);
	int found_type;

	if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &found_type, &type_len) != 0 ||
	    found_type != type || getsockname(fd, (struct sockaddr *)&bound, &len) != 0)
		return false;
	if (ip == NULL)
		return bound.ss_family == AF_UNIX;
	return ip_to_socket(ip, port, &wanted) == len && memcmp(&bound, &wanted, len) == 0;
}

int standby_copy_socket(const struct standby *s, int type, const struct ip *ip, uint16_t port)
{
	for (size_t i = 0; s != NULL && i < s->previous.parcel.count; i++) {
		if (is_socket_of(s->previous.parcel.fds[i], type, ip, port))
			return fcntl(s->previous.parcel.fds[i], F_DUPFD_CLOEXEC, 0);
	}
	return -1;
}

/* ---- the shell ---- */

static void on_shell_end(struct loop_process *shell, const struct loop_process_end *end)
{
	struct standby *s = container_of(shell, struct standby, shell);

	fd_cleanup(&s->input);
	loop_timer_start(&s->restart, RESTART_MS);
}

/* A file or the journal. The reader of a pipe would wait for the standby's end. */
static bool can_share_log(void)
{
	struct stat st;

	return fstat(STDERR_FILENO, &st) == 0 && (S_ISREG(st.st_mode) || S_ISSOCK(st.st_mode));
}

static struct err *start_shell(struct standby *s, const char *program_path)
{
	const char *const argv[] = {
		"/bin/" SHELL_NAME,  "-c", SCRIPT, STANDBY_NAME, STANDBY_COMMAND, s->role, s->path,
		s->keys->log_format, NULL
	};
	scoped_fd program = open(program_path, O_PATH | O_CLOEXEC);
	scoped_fd null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	struct err *e;
	int ends[2];

	if (program < 0 || null < 0 ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return err_errno(errno, "cannot open the descriptors of a standby");
	s->shell = (struct loop_process){
		.argv = argv,
		.dir = "/",
		.fds = { ends[0], null, can_share_log() ? STDERR_FILENO : null },
		.extra_fds = { s->queue[0], program },
		.done = on_shell_end,
	};
	e = loop_process_start(s->loop, &s->shell);
	close(ends[0]);
	s->input = ends[1];
	if (e != NULL)
		fd_cleanup(&s->input);
	return e;
}

static void keep_shell(struct standby *s, const char *program)
{
	scoped_err struct err *e = s->state >= 0 && s->input < 0 ? start_shell(s, program) : NULL;

	if (e != NULL)
		log_warn("cannot start a standby", LOG_STR("role", s->role), LOG_ERR(e));
}

static void on_restart(struct loop_timer *timer)
{
	keep_shell(container_of(timer, struct standby, restart), OWN_PROGRAM);
}

/*
 * Users may overwrite the program file of a stopped agent, which the kernel refuses while a process runs
 * it. So its standbys share a copy. A release archive is never overwritten, and install.sh must see that
 * its libraries are in use.
 */
static void switch_to_copy(struct standby *s)
{
	static int copy = -1;
	scoped_free char *path = NULL;

	if (s->state < 0 || release_has_own_libraries())
		return;
	if (copy < 0)
		err_free(program_copy(OWN_PROGRAM, STANDBY_NAME, &copy));
	path = mem_printf("/proc/self/fd/%d", copy);
	if (access(path, X_OK) != 0)
		return;
	if (s->input >= 0) {
		loop_process_kill(&s->shell, SIGKILL);
		loop_process_abandon(&s->shell);
		waitpid(s->shell.pid, NULL, 0);
		fd_cleanup(&s->input);
	}
	keep_shell(s, path);
}

/* ---- the state ---- */

/* A second agent, started by mistake, must not take the standby for one that hangs. */
static void on_visitor(struct loop_fd_watch *w)
{
	const struct standby *s = container_of(w, struct standby, visitors);
	int fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC);

	fd_cleanup(&fd);
}

static struct err *open_sockets(struct standby *s, const char *draft)
{
	struct listener_config config = { 0 };
	scoped_fd dir = -1;
	struct stat st;

	TRY(dir_make(s->dir, 0700));
	dir = open(s->dir, O_PATH | O_CLOEXEC);
	if (dir < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, s->queue) != 0)
		return err_errno(errno, "cannot open the descriptors of a standby");
	snprintf(config.address.text, sizeof(config.address.text), "unix:/proc/self/fd/%d%s", dir,
		 strrchr(draft, '/'));
	unlink(draft);
	TRY(listener_bind(&config, &s->listener));
	if (stat(draft, &st) != 0)
		return err_errno(errno, "cannot examine '%s'", draft);
	s->inode = st.st_ino;
	return loop_watch_fd(s->loop, &s->visitors, s->listener);
}

static void close_descriptors(struct standby *s)
{
	release_previous(s);
	loop_unwatch_fd(&s->visitors);
	fd_cleanup(&s->state);
	fd_cleanup(&s->listener);
	fd_cleanup(&s->queue[0]);
	fd_cleanup(&s->queue[1]);
}

static struct err *queue_state(struct standby *s, struct bytes state, const int *sockets,
			       size_t count)
{
	struct parcel parcel = { .number = s->inode, .count = PARCEL_FIRST_SOCKET };

	ASSERT(count <= STANDBY_SOCKETS_MAX);
	fd_cleanup(&s->state);
	s->state = memfd_create(s->role, MFD_CLOEXEC);
	if (s->state < 0)
		return err_errno(errno, "cannot create a file in memory");
	TRY(fd_write(s->state, state));
	parcel.fds[PARCEL_STATE] = s->state;
	parcel.fds[PARCEL_LISTENER] = s->listener;
	for (size_t i = 0; i < count; i++)
		parcel.fds[parcel.count++] = sockets[i];
	return parcel_send(s->queue[1], &parcel);
}

static struct err *save_first(struct standby *s, struct bytes state, const int *sockets,
			      size_t count)
{
	scoped_arena a = { 0 };
	const char *draft = arena_printf(&a, "%s.new", s->path);

	TRY(open_sockets(s, draft));
	TRY(queue_state(s, state, sockets, count));
	keep_shell(s, OWN_PROGRAM);
	if (rename(draft, s->path) != 0)
		return err_errno(errno, "cannot rename '%s'", draft);
	release_previous(s);
	return NULL;
}

/* The old parcel is removed last, so that the queue is never empty. */
static struct err *save_again(struct standby *s, struct bytes state, const int *sockets,
			      size_t count)
{
	struct parcel old;

	TRY(queue_state(s, state, sockets, count));
	TRY(parcel_receive(s->queue[0], 0, &old));
	parcel_deinit(&old);
	keep_shell(s, OWN_PROGRAM);
	return NULL;
}

static void check_saved(struct standby *s, struct err *e)
{
	if (e == NULL)
		return;
	log_warn("cannot save the state for a standby", LOG_STR("role", s->role), LOG_ERR(e));
	err_free(e);
	standby_clear(s);
}

void standby_save(struct standby *s, struct bytes state, const int *sockets, size_t count)
{
	if (s != NULL)
		check_saved(s, (s->state < 0 ? save_first : save_again)(s, state, sockets, count));
}

bool standby_append(struct standby *s, struct bytes state)
{
	if (s == NULL || s->state < 0)
		return false;
	check_saved(s, fd_write(s->state, state));
	return s->state >= 0;
}

void standby_clear(struct standby *s)
{
	if (s == NULL)
		return;
	if (s->listener >= 0 || standby_is_serving(s))
		unlink(s->path);
	loop_process_kill(&s->shell, SIGKILL);
	close_descriptors(s);
}

/* ---- open and close ---- */

struct standby *standby_new(struct loop *loop, const struct config_agent *keys, const char *dir,
			    const char *role)
{
	struct standby *s;

	if (keys->port == 0)
		return NULL;
	s = NEW(struct standby);
	s->loop = loop;
	s->keys = keys;
	s->role = role;
	s->dir = mem_strdup(dir);
	s->path = mem_printf("%s/%s" STANDBY_SUFFIX, dir, role);
	s->state = s->listener = s->queue[0] = s->queue[1] = s->input = -1;
	s->previous.end.on_end = on_previous_end;
	s->visitors.on_readable = on_visitor;
	loop_timer_init(&s->restart, loop, on_restart);
	find_previous(s);
	return s;
}

/* The shell's input and the connection stay open until the agent exits. They tell the standby that the
 * agent's port is not yet that of another program. */
void standby_free(struct standby *s)
{
	if (s == NULL)
		return;
	switch_to_copy(s);
	keep_shell(s, OWN_PROGRAM);
	if (s->input >= 0) {
		(void)!send(s->input, "\n", 1, MSG_NOSIGNAL);
		loop_process_abandon(&s->shell);
	}
	s->previous.connection = -1;
	close_descriptors(s);
	loop_unwatch_pid(&s->previous.end);
	loop_timer_stop(&s->restart);
	free(s->dir);
	free(s->path);
	free(s);
}
