/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The session of an agent: a struct client over one stream to one master
 * (proto/tripod/agent.proto).
 *
 * The session knows all masters and is connected to one of them. If that master fails or loses
 * contact with the leader, the session connects to the next one. Watches resume after the last
 * revision they saw, or start again (RESET) if it was compacted. Unanswered reads are repeated.
 * Writes that were already sent fail with UNAVAILABLE, since their outcome is unknown; queued ones
 * are sent to the next master.
 *
 * Everything runs on the loop's thread.
 */
#ifndef AGENT_NODE_SESSION_SESSION_H
#define AGENT_NODE_SESSION_SESSION_H

#include "api/client/client.h"
#include "net/conn/conn.h"
#include "proto/out/tripod/agent.pb-c.h"

#define SESSION_MASTERS_MAX 16

struct session;
struct link_maker;
struct connect_limit;
struct session_config {
	struct loop *loop;
	/* All strings are copied. */
	const char *node;       /* Name of the node, as in the certificate: system:node:<node>. */
	const char *version;    /* Version of the agent. */
	const char *user_agent; /* "kubelet/v1.36.0 (linux/amd64)" */
	struct tls *tls; /* Client certificate of the node; borrowed, must outlive the session. */
	/* Initial masters, at least one; others are learned from the cluster. */
	const struct address *masters;
	size_t master_count;
	const char *fallback_server; /* "host:port", see fallback.h; NULL = none. */
	/* See tunnel_client_open. NULL: the node opens no tunnels. */
	struct tls *tunnel_tls;
	const struct address *tunnel_server;
	/* The session was connected, lost or moved to another master; see session_status. May be
	 * NULL. Not called inside a call of this module. */
	void (*on_change)(void *data);
	void *data;
	/*
	 * The CA file that the node uses, as in tripod.v1.Heartbeat. While the cluster has another one,
	 * each answer to a heartbeat calls on_ca(data). NULL: the CA is not followed.
	 */
	const _Atomic uint64_t *ca;
	void (*on_ca)(void *data);
	/* Called when the keys that sign tokens have changed. May be NULL. */
	void (*on_token_keys)(void *data);
	/* Called for each heartbeat while the node has an open order. May be NULL. */
	void (*on_order)(void *data, uint64_t id);
	/* Gets the members of each tripod.v1.Barrier. May be NULL. */
	void (*on_barrier)(void *data, int64_t wanted, int64_t applied);
	/* Gets ClusterView.settings, and returns Heartbeat.settings_note on the heap. May be NULL. */
	char *(*on_settings)(void *data, const char *json);
	/* The known masters are saved here (masters_file.h); NULL = nowhere. */
	const char *masters_file;
	const struct link_maker *links; /* NULL: gRPC over net (link.h). */
	struct connect_limit *connects; /* Shared by the sessions of a process; NULL = none. */
};
/* Starts connecting at once. */
struct err *session_open(const struct session_config *config, struct session **ret) MUST_CHECK;
/* The agent begins to stop. Its parts wait for their calls, so these get a short time from now on,
 * and none while no master is connected. */
void session_shorten_calls(struct session *s);
/* Fails all calls with CLOSED and ends the stream; calls closed(data) last, when the session is
 * freed. All watches must have ended before. */
void session_close(struct session *s, void (*closed)(void *data), void *data);

struct client *session_client(struct session *s);

struct session_status {
	bool connected;      /* Connected to a master. */
	const char *master;  /* Name of the master; "" = none. Borrowed until the next callback. */
	const char *cluster; /* Id of the cluster; "" until the first connection. */
	/* Of the masters, one of each IP family; "" = none, or not connected yet. Borrowed like `master`. */
	const char *virtual_ip, *other_virtual_ip;
	uint64_t moves; /* Number of connections so far. */
};
void session_status_get(const struct session *s, struct session_status *ret);
/* "host:port" of the present or next master, borrowed until the next callback. NULL: fallback_server. */
const char *session_master_address(const struct session *s);
/* Leaves the present master, or the attempt to reach it, for a caller that cannot wait for the timeout of heartbeats. */
void session_try_other(struct session *s);
/* Sets the state that heartbeats report. */
void session_report(struct session *s, bool ready, uint32_t pods);
/* Sends tripod.v1.Barrier, unless there is no connection or it is busy. */
void session_send_barrier(struct session *s, int64_t wanted, int64_t applied);
/* The same for the hint that another node does not answer. */
void session_send_silent_node(struct session *s, const char *node);
/* Sends resource metrics, unless there is no connection or it is busy. Removes the names of containers
 * from the message if the master has them already. */
void session_send_usage(struct session *s, Tripod__V1__Usage *usage);

#endif
