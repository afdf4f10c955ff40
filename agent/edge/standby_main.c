/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the main function of a standby. Like the agent, it is root and reads nothing from the network.
 *
 *   take state and sockets -> supervise the role's process, give agents the sockets -> exit
 *
 * It ends when its socket file is replaced or removed.
 */
#include "agent/edge/standby_main.h"

#include <errno.h>
#include <libgen.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/edge/journal.h"
#include "agent/edge/parcel.h"
#include "agent/network/balancer/announce.h"
#include "agent/network/ingress/saved.h"
#include "base/log.h"
#include "base/release.h"

#define LOG_COMPONENT "standby"
#define QUEUE_FD      3
#define PROGRAM_FD    4
#define CHECK_MS      200

struct supervisor {
	enum { SERVING, ENDING } state;
	struct standby_input input;
	const char *path;
	struct parcel parcel;
	struct loop_fd_watch listener;
	struct loop_timer check;
	size_t agent_count;
	/* One of these. */
	struct edge_replay *replay;
	struct announce *announce;
	struct ingress_saved *proxy;
};

struct connection {
	struct supervisor *owner;
	struct loop_fd_watch watch;
	int fd;
};

/* ---- the end ---- */

static void on_closed(void *data)
{
	_exit(0);
}

static void begin_ending(struct supervisor *s, const char *reason)
{
	if (s->state == ENDING)
		return;
	s->state = ENDING;
	log_info("the standby ends", LOG_STR("role", s->input.role), LOG_STR("reason", reason));
	loop_timer_stop(&s->check);
	loop_unwatch_fd(&s->listener);
	if (s->replay != NULL)
		edge_replay_close(s->replay, on_closed, s);
	else if (s->announce != NULL)
		announce_close(s->announce, on_closed, s);
	else
		ingress_saved_close(s->proxy, on_closed, s);
	parcel_deinit(&s->parcel);
}

/* A disk that fails is no reason to stop serving. */
static bool has_lost_file(const struct supervisor *s)
{
	struct stat st;

	return stat(s->path, &st) == 0 ? st.st_ino != s->parcel.number : errno == ENOENT;
}

static void check_file(struct supervisor *s)
{
	if (has_lost_file(s))
		begin_ending(s, "its socket file was replaced or removed");
}

static void on_check(struct loop_timer *timer)
{
	struct supervisor *s = container_of(timer, struct supervisor, check);

	loop_timer_start(timer, CHECK_MS);
	check_file(s);
}

/* ---- agents ---- */

/* Agents send nothing. */
static void on_agent_gone(struct loop_fd_watch *w)
{
	scoped_free struct connection *c = container_of(w, struct connection, watch);

	loop_unwatch_fd(w);
	if (c->fd != STDIN_FILENO)
		close(c->fd);
	c->owner->agent_count--;
	check_file(c->owner);
}

static struct err *watch_agent(struct supervisor *s, int fd)
{
	struct connection *c = NEW(struct connection);
	struct err *e;

	*c = (struct connection){ .owner = s, .watch.on_readable = on_agent_gone, .fd = fd };
	e = loop_watch_fd(s->input.loop, &c->watch, fd);
	if (e == NULL)
		s->agent_count++;
	else
		free(c);
	return e;
}

static bool is_in_other_network(int fd)
{
	struct ucred peer = { 0 };
	socklen_t len = sizeof(peer);
	scoped_free char *path = NULL;
	struct stat theirs, ours;

	getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len);
	path = mem_printf("/proc/%d/ns/net", peer.pid);
	return stat(path, &theirs) == 0 && stat("/proc/self/ns/net", &ours) == 0 &&
	       theirs.st_ino != ours.st_ino;
}

static void on_agent(struct loop_fd_watch *w)
{
	struct supervisor *s = container_of(w, struct supervisor, listener);
	struct parcel sockets = { .number = (uint64_t)getpid(), .count = s->input.socket_count };
	scoped_fd fd = accept4(s->parcel.fds[PARCEL_LISTENER], NULL, NULL, SOCK_CLOEXEC);
	scoped_err struct err *e = NULL;

	if (fd < 0)
		return;
	if (is_in_other_network(fd)) {
		begin_ending(s, "the agent runs in another network namespace");
		return;
	}
	memcpy(sockets.fds, s->input.sockets, sockets.count * sizeof(int));
	e = parcel_send(fd, &sockets);
	if (e == NULL)
		e = watch_agent(s, fd);
	if (e == NULL)
		fd = -1;
}

/* ---- the start ---- */

static struct err *take_input(struct supervisor *s)
{
	scoped_err struct err *no_newer = NULL;
	struct parcel newer;
	struct stat st;
	void *state;

	TRY(parcel_receive(QUEUE_FD, 0, &s->parcel));
	/* The agent may have been killed before it removed the older one. */
	no_newer = parcel_receive(QUEUE_FD, 0, &newer);
	if (no_newer == NULL) {
		parcel_deinit(&s->parcel);
		s->parcel = newer;
	}
	close(QUEUE_FD);
	close(PROGRAM_FD);
	if (s->parcel.count < PARCEL_FIRST_SOCKET || fstat(s->parcel.fds[PARCEL_STATE], &st) != 0)
		return err_new(ERR_PROTOCOL, "the agent has left no state");
	state = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, s->parcel.fds[PARCEL_STATE],
		     0);
	if (state == MAP_FAILED)
		return err_errno(errno, "cannot read the agent's state");
	s->input.state = BYTES(state, (size_t)st.st_size);
	s->input.sockets = s->parcel.fds + PARCEL_FIRST_SOCKET;
	s->input.socket_count = s->parcel.count - PARCEL_FIRST_SOCKET;
	return NULL;
}

static struct err *run_supervisor(struct supervisor *s)
{
	TRY(take_input(s));
	if (has_lost_file(s))
		return NULL;
	s->input.loop = loop_new("standby");
	if (strcmp(s->input.role, STANDBY_PROXY) == 0)
		TRY(ingress_saved_serve(&s->input, &s->proxy));
	else if (strcmp(s->input.role, EDGE_ANNOUNCE) == 0)
		TRY(announce_serve_saved(&s->input, &s->announce));
	else
		s->replay = edge_replay_open(&s->input);
	TRY(watch_agent(s, STDIN_FILENO));
	TRY(loop_watch_fd(s->input.loop, &s->listener, s->parcel.fds[PARCEL_LISTENER]));
	loop_timer_init(&s->check, s->input.loop, on_check);
	loop_timer_start(&s->check, CHECK_MS);
	log_info("a standby serves from the last known state", LOG_STR("role", s->input.role));
	loop_run(s->input.loop);
	return NULL;
}

int standby_main(char **args)
{
	scoped_free char *path = mem_strdup(args[1]);
	struct supervisor s = { .input = { .role = args[0], .dir = dirname(path) },
				.path = args[1],
				.listener.on_readable = on_agent };
	scoped_err struct err *e = NULL;

	prctl(PR_SET_NAME, STANDBY_NAME);
	prctl(PR_SET_DUMPABLE, 0); /* The state has private keys. */
	release_init();            /* The user of HAProxy is looked up. */
	log_set_format(strcmp(args[2], "json") == 0 ? LOG_JSON : LOG_LOGFMT);
	e = run_supervisor(&s);
	if (e != NULL)
		log_error("a standby cannot start", LOG_STR("role", args[0]), LOG_ERR(e));
	_exit(e != NULL);
}
