/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of a standby for a process of edge/: the messages that the agent has sent to that process.
 * A snapshot has those for a new process, and later ones are appended. One loop's thread.
 */
#ifndef AGENT_EDGE_JOURNAL_H
#define AGENT_EDGE_JOURNAL_H

#include "agent/edge/standby.h"
#include "edge/link/link.h"

struct edge_snapshot {
	struct buf text;
	int sockets[STANDBY_SOCKETS_MAX]; /* Borrowed. Messages with further ones are left out. */
	size_t socket_count;
};
/* pid: the process that gets the messages. The standby kills it if it outlives the agent for long. */
void edge_snapshot_init(struct edge_snapshot *s, int pid);
void edge_snapshot_add(struct edge_snapshot *s, const struct edge_message *m);

struct edge_journal {
	struct standby *standby;
	size_t bytes_left; /* For messages that are appended before the next snapshot. */
};
/* Frees the snapshot. */
void edge_journal_replace(struct edge_journal *j, struct edge_snapshot *s);
/* Returns false if a snapshot is due. */
bool edge_journal_append(struct edge_journal *j, const struct edge_message *m);

/* In the standby: runs processes that get these messages. */
struct edge_replay *edge_replay_open(const struct standby_input *input);
/* The standby must exit in closed(data). */
void edge_replay_close(struct edge_replay *r, void (*closed)(void *data), void *data);

#endif
