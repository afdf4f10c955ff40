/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: aborts sockets by sock_diag(7), so that HAProxy acts as if the pod had reset the connection.
 *
 * HAProxy's own `shutdown sessions` does not reach replaced processes. It would also end the sessions that a
 * server still has with its former endpoint.
 */
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "agent/network/proxy/dead_connections.h"

#include "agent/network/ingress/user.h"
#include "base/log.h"
#include "net/link/netlink.h"

#define LOG_COMPONENT "network"

struct search {
	const struct node_rows *nodes;
	const struct services *services;
	unsigned user_id;
	struct inet_diag_req_v2 request;
	/* A request for each socket. Aborting during the listing would make it skip others. */
	struct buf *found;
};

static void on_socket(void *data, uint16_t type, struct bytes body)
{
	struct search *s = data;
	struct inet_diag_req_v2 request = s->request;
	struct ip peer = { .len = request.sdiag_family == AF_INET ? 4 : 16 };
	struct inet_diag_msg socket;

	if (type != SOCK_DIAG_BY_FAMILY || body.len < sizeof(socket))
		return;
	memcpy(&socket, body.data, sizeof(socket));
	memcpy(peer.bytes, socket.id.idiag_dst, peer.len);
	request.id = socket.id;
	if (socket.idiag_uid == s->user_id && node_rows_is_dead_pod(s->nodes, s->services, &peer))
		buf_add(s->found, &request, sizeof(request));
}

static struct err *abort_sockets(struct search s, uint8_t family)
{
	scoped_buf found = { 0 };

	s.found = &found;
	s.request = (struct inet_diag_req_v2){ .sdiag_family = family,
					       .sdiag_protocol = IPPROTO_TCP,
					       .idiag_states = 1U << TCP_ESTABLISHED };
	TRY(netlink_request(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, true,
			    BYTES(&s.request, sizeof(s.request)), on_socket, &s));
	for (size_t at = 0; at < found.len; at += sizeof(s.request)) {
		const int eno = netlink_change(NETLINK_SOCK_DIAG, SOCK_DESTROY, 0,
					       BYTES(found.data + at, sizeof(s.request)));

		if (eno != 0 && eno != ENOENT)
			return err_errno(eno, "the kernel may lack CONFIG_INET_DIAG_DESTROY");
	}
	return NULL;
}

void dead_connections_check(struct node_rows *nodes, const struct services *services,
			    uint64_t now_ms)
{
	struct search s = { .nodes = nodes, .services = services };
	scoped_err struct err *e = NULL;

	if (!node_rows_find_deaths(nodes, now_ms))
		return;
	s.user_id = ingress_find_user().user_id;
	e = abort_sockets(s, AF_INET) ?: abort_sockets(s, AF_INET6);
	if (e != NULL)
		log_warn("requests to the pods of a failed machine wait for their timeout",
			 LOG_ERR(e));
}
