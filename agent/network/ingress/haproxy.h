/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's HAProxy process. It is a daemon, not a child process: it keeps running when the agent
 * ends, and the next agent finds it by its pid file.
 *
 * Only one load, check or send may be pending at a time.
 */
#ifndef AGENT_NETWORK_INGRESS_HAPROXY_H
#define AGENT_NETWORK_INGRESS_HAPROXY_H

#include "agent/network/ingress/config.h"
#include "net/loop/loop.h"

/* Returns the path of the program, owned by the caller. NULL: not installed. */
char *ingress_haproxy_find(void);

struct haproxy_config {
	struct loop *loop;
	const char *dir; /* Working directory, absolute, created on demand. Copied. */
	const struct services *services; /* To find the namespaces of pods. May be NULL. */
	/* Completion of a request; err is borrowed, NULL = success. Not called inside another
	 * function. */
	void (*on_done)(void *data, const struct err *err);
	/* HAProxy exited unexpectedly. Not called while a request is pending. */
	void (*on_end)(void *data);
	void *data;
};
struct haproxy;
struct haproxy *ingress_haproxy_new(const struct haproxy_config *config);
/* Leaves HAProxy running. No request may be pending. */
void ingress_haproxy_free(struct haproxy *h);

/* Sets socket, user and group. The strings are valid as long as h. */
void ingress_haproxy_settings(const struct haproxy *h, struct ingress_settings *ret);
/* New processes get this descriptor as their number 3. Borrowed. */
void ingress_haproxy_set_log(struct haproxy *h, int fd);
bool ingress_haproxy_runs(const struct haproxy *h);
/* The same, after looking for a process that a standby or an agent has started meanwhile. */
bool ingress_haproxy_adopt(struct haproxy *h);
/* Whether the program of the last successful load was built without Lua. */
bool ingress_haproxy_lacks_lua(const struct haproxy *h);
/*
 * Replaces the running process by one with these files, which include haproxy.cfg and are borrowed
 * until done. The new process takes over the listening sockets; the old one finishes its
 * connections. If the files are invalid, the old process continues.
 */
void ingress_haproxy_load(struct haproxy *h, const struct ingress_file *files, size_t count);
/* A load for the standby. It does nothing if an agent has started a process first. */
void ingress_haproxy_restore(struct haproxy *h, const struct ingress_file *files, size_t count);
/* Asks whether HAProxy would accept these files, as for a load. ERR_INVALID, and only that, has the
 * reason why it would not. */
void ingress_haproxy_check(struct haproxy *h, const struct ingress_file *files, size_t count);
/* Continues the running process if a signal has stopped it. Returns whether one had. */
bool ingress_haproxy_continue(const struct haproxy *h);
/* Lets the running process return its unused buffers to the system, which it otherwise keeps after a burst. */
void ingress_haproxy_trim(const struct haproxy *h);
/* Whether no socket listens on this port at all addresses of a family. False if that is unknown. */
bool ingress_haproxy_port_is_free(uint16_t port, bool v6);
/* Sends commands to the running process; borrowed until done. It stops at the first that fails. */
void ingress_haproxy_send(struct haproxy *h, const struct ingress_commands *commands);
/* How many of the last commands have succeeded. */
size_t ingress_haproxy_count_sent(const struct haproxy *h);
/* Lets every HAProxy process of this directory finish its connections and exit. */
void ingress_haproxy_stop(struct haproxy *h);

#endif
