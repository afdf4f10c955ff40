/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net/conn/handover.h for the simulation. Its nodes are hollow and start no process to which a socket
 * could be handed, but they are linked with the code of real nodes.
 */
#include "net/conn/handover.h"

struct err *listener_bind(const struct listener_config *config, int *ret_fd)
{
	return err_new(ERR_UNIMPLEMENTED, "a simulated machine has no real sockets");
}

struct conn_origin *conn_get_origin(const struct conn *conn)
{
	return NULL;
}

/* Only a listener that was bound leads to the calls below. */

void conn_set_origin(struct conn *conn, struct conn_origin *origin)
{
	ASSERT(false);
}

uint64_t conn_source_of(const struct ip *ip)
{
	ASSERT(false);
}

void conn_count_accepted(void)
{
	ASSERT(false);
}

void conn_count_failed_handshake(void)
{
	ASSERT(false);
}
