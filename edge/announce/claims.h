/* SPDX-License-Identifier: Apache-2.0 */
/* The datagrams with which the nodes of a link exchange claims (election.h). No call blocks. */
#ifndef EDGE_ANNOUNCE_CLAIMS_H
#define EDGE_ANNOUNCE_CLAIMS_H

#include "edge/announce/election.h"

#define ANNOUNCE_PORT 8473 /* UDP */

struct claims_socket {
	int fd;
	struct ip node;      /* Address of this node, */
	int interface_index; /* and its interface. */
};
/* The only function here that runs in the agent. */
struct err *claims_open(const char *device, const struct ip *node, int *ret_fd) MUST_CHECK;
/* Sends the claims, the questions about missing ones, and requests for echoes. What cannot be sent is dropped. */
void claims_send(const struct claims_socket *s, const struct election_effects *effects);

struct claims_reader {
	void (*on_claim)(void *data, const struct ip *from, const struct election_claim *claim);
	/* Returns whether to vouch for the address. */
	bool (*on_missing)(void *data, const struct ip *address);
	void (*on_relayed)(void *data, const struct ip *address);
	void (*on_echo)(void *data, bool is_large);
	void *data;
};
/* Reads a datagram, and answers it, if it comes from another node of the link. False: there was none. */
bool claims_receive(const struct claims_socket *s, const struct claims_reader *reader);
/* Passes on each valid part. Appends the datagram to send back, if there is one. */
void claims_parse(const struct ip *from, struct bytes datagram, const struct claims_reader *reader,
		  struct buf *answer);

#endif
