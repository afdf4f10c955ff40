/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: lists and aborts sockets by sock_diag(7). HAProxy then acts as if the pod had reset the connection.
 *
 * HAProxy's own `shutdown sessions` would end the client's connection too. Before Linux 5.10 the list does not show
 * which sockets are repeatable, so only attempts to connect are aborted.
 */
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "agent/network/ingress/live/stranded.h"

#include "base/array.h"
#include "net/link/netlink.h"

struct search {
	const struct stranded_sweep *previous;
	const struct services *services;
	struct map in_use; /* Avoided addresses that HAProxy still has, for lack of others. */
	unsigned user_id;
	struct inet_diag_req_v2 request;
	/* A request for each socket. Aborting during the listing would make it skip others. */
	struct buf found;
};

static bool was_avoided(const struct stranded_sweep *s, const struct ip *address)
{
	for (size_t i = 0; i < s->avoided_count; i++)
		if (cidr_has(&s->avoided[i], address))
			return true;
	return false;
}

static struct stranded_socket read_socket(const struct inet_diag_msg *socket, struct bytes body)
{
	struct inet_diag_sockopt options = { 0 };
	struct tcp_info info = { 0 };

	netlink_copy(body, sizeof(*socket), INET_DIAG_SOCKOPT, &options, sizeof(options));
	netlink_copy(body, sizeof(*socket), INET_DIAG_INFO, &info,
		     offsetof(struct tcp_info, tcpi_pmtu));
	return (struct stranded_socket){ .is_connecting = socket->idiag_state == TCP_SYN_SENT,
					 .is_repeatable = options.bind_address_no_port,
					 .has_unacknowledged = socket->idiag_wqueue > 0,
					 .sent_ms = info.tcpi_last_data_sent,
					 .received_ms = info.tcpi_last_data_recv };
}

static void on_socket(void *data, uint16_t type, struct bytes body)
{
	struct search *s = data;
	struct inet_diag_req_v2 request = s->request;
	struct ip peer = { .len = request.sdiag_family == AF_INET ? 4 : 16 };
	struct inet_diag_msg socket;
	struct stranded_socket state;

	if (type != SOCK_DIAG_BY_FAMILY || body.len < sizeof(socket))
		return;
	memcpy(&socket, body.data, sizeof(socket));
	memcpy(peer.bytes, socket.id.idiag_dst, peer.len);
	if (socket.idiag_uid != s->user_id || !services_is_avoided(s->services, &peer) ||
	    map_get(&s->in_use, BYTES(peer.bytes, peer.len)) != NULL)
		return;
	state = read_socket(&socket, body);
	state.was_avoided = was_avoided(s->previous, &peer);
	request.id = socket.id;
	if (stranded_may_abort(&state))
		buf_add(&s->found, &request, sizeof(request));
}

static struct err *abort_sockets(struct search *s, uint8_t family)
{
	buf_reset(&s->found);
	s->request = (struct inet_diag_req_v2){
		.sdiag_family = family,
		.sdiag_protocol = IPPROTO_TCP,
		.idiag_ext = 1U << (INET_DIAG_INFO - 1),
		.idiag_states = 1U << TCP_SYN_SENT | 1U << TCP_ESTABLISHED,
	};
	TRY(netlink_request(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, true,
			    BYTES(&s->request, sizeof(s->request)), on_socket, s));
	for (size_t at = 0; at < s->found.len; at += sizeof(s->request)) {
		const int eno = netlink_change(NETLINK_SOCK_DIAG, SOCK_DESTROY, 0,
					       BYTES(s->found.data + at, sizeof(s->request)));

		if (eno != 0 && eno != ENOENT)
			return err_errno(eno, "the kernel may lack CONFIG_INET_DIAG_DESTROY");
	}
	return NULL;
}

static void find_addresses_in_use(struct search *s, const struct ingress_slots *slots)
{
	for (size_t b = 0; b < slots->backend_count; b++) {
		for (size_t i = 0; i < slots->backends[b].count; i++) {
			const struct ip *address = &slots->backends[b].slots[i].address;

			if (address->len != 0 && services_is_avoided(s->services, address))
				map_set(&s->in_use, BYTES(address->bytes, address->len), s);
		}
	}
}

static bool avoids_family(const struct services *services, bool v6)
{
	for (size_t i = 0; i < services->avoided_count; i++)
		if (ip_is_v6(&services->avoided[i].ip) == v6)
			return true;
	return false;
}

struct err *stranded_sweep_run(struct stranded_sweep *s, const struct services *services,
			       const struct ingress_slots *slots, unsigned user_id)
{
	struct search search = { .previous = s, .services = services, .user_id = user_id };
	struct err *e = NULL;

	find_addresses_in_use(&search, slots);
	for (int v6 = 0; v6 < 2 && e == NULL; v6++)
		if (avoids_family(services, v6))
			e = abort_sockets(&search, v6 ? AF_INET6 : AF_INET);
	map_deinit(&search.in_use);
	buf_deinit(&search.found);
	s->avoided_count = services->avoided_count;
	ARRAY_RESIZE(s->avoided, s->avoided_count + 1);
	for (size_t i = 0; i < s->avoided_count; i++)
		s->avoided[i] = services->avoided[i];
	return e;
}

bool stranded_sweep_is_outdated(const struct stranded_sweep *s, const struct services *services)
{
	if (s->avoided_count != services->avoided_count)
		return true;
	for (size_t i = 0; i < s->avoided_count; i++)
		if (!cidr_contains(&s->avoided[i], &services->avoided[i]))
			return true;
	return false;
}

void stranded_sweep_deinit(struct stranded_sweep *s)
{
	free(s->avoided);
	*s = (struct stranded_sweep){ 0 };
}
