/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: notices dead peers. A connection has one policy, from which all options of its socket follow,
 * so no call depends on an earlier one.
 *
 * Keepalives find the dead peer of an idle connection, and TCP_USER_TIMEOUT that of a connection with
 * output (tcp(7)). That timeout also expires while a living peer reads nothing. A policy that allows
 * pauses therefore has a timer in its place, which asks the kernel whether the peer still answers.
 * Either way the connection ends with ERR_TIMEOUT.
 */
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "net/conn/conn_impl.h"

#define KEEPALIVES 3 /* Idle periods within dead_after_ms, unless the connection is watched. */
/* Repeats are so much more frequent: at a loss of 5 %, one in a thousand rounds of three probes is lost entirely. */
#define REPEATS  5
#define CHECK_MS 10000

struct tcp_timeouts conn_liveness_timeouts(struct conn_liveness policy)
{
	const int dead_after_s = (int)(policy.dead_after_ms / 1000);
	struct tcp_timeouts t = { .keepalives = KEEPALIVES };

	if (policy.dead_after_ms == 0)
		return t;
	if (policy.is_watched) {
		t.keepalive_s = t.repeat_s = 1;
		t.keepalives = min(max(dead_after_s, KEEPALIVES), 127); /* Linux refuses more. */
	} else {
		t.keepalive_s = max(dead_after_s / KEEPALIVES, 1);
		t.repeat_s = max(t.keepalive_s / REPEATS, 1);
		t.keepalives = KEEPALIVES * t.keepalive_s / t.repeat_s;
	}
	if (!policy.allows_pauses)
		t.user_timeout_ms = (int)policy.dead_after_ms;
	return t;
}

void conn_liveness_apply(int fd, struct conn_liveness policy)
{
	const struct tcp_timeouts t = conn_liveness_timeouts(policy);
	const int keeps_alive = t.keepalive_s > 0;

	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &keeps_alive, sizeof(int));
	if (keeps_alive) {
		setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &t.keepalive_s, sizeof(int));
		setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &t.repeat_s, sizeof(int));
		setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &t.keepalives, sizeof(int));
	}
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &t.user_timeout_ms, sizeof(int));
}

/* False for a Unix socket, whose kernel is ours. */
static bool find_tcp_socket(const struct conn *conn, int *ret_fd)
{
	return conn->uv.handle.type == UV_TCP && uv_fileno(&conn->uv.handle, ret_fd) == 0;
}

static bool read_tcp_info(const struct conn *conn, struct tcp_info *ret)
{
	socklen_t len = sizeof(*ret);
	int fd;

	return find_tcp_socket(conn, &fd) && getsockopt(fd, IPPROTO_TCP, TCP_INFO, ret, &len) == 0;
}

static bool is_same_policy(struct conn_liveness x, struct conn_liveness y)
{
	return x.dead_after_ms == y.dead_after_ms && x.allows_pauses == y.allows_pauses &&
	       x.is_watched == y.is_watched;
}

void conn_set_liveness(struct conn *conn, struct conn_liveness policy)
{
	int fd;

	if (!conn_is_open(conn) || is_same_policy(conn->liveness, policy))
		return;
	conn->liveness = policy;
	if (!find_tcp_socket(conn, &fd))
		return;
	conn_liveness_apply(fd, policy);
	if (policy.allows_pauses && policy.dead_after_ms > 0)
		loop_timer_start(&conn->deadline, CHECK_MS);
	else
		loop_timer_stop(&conn->deadline);
}

bool conn_allows_pauses(const struct conn *conn)
{
	return conn->liveness.allows_pauses;
}

/*
 * With output on its way there are no keepalives, and the kernel would try for 15 minutes. Silence
 * alone proves nothing, since probes of a closed window can be two minutes apart.
 */
void conn_check_peer(struct conn *conn)
{
	struct tcp_info info;

	if (read_tcp_info(conn, &info) && info.tcpi_last_ack_recv >= conn->liveness.dead_after_ms &&
	    (info.tcpi_retransmits >= KEEPALIVES || info.tcpi_probes >= KEEPALIVES))
		conn_drop(conn, conn_stream_err(conn, UV_ETIMEDOUT));
	else
		loop_timer_start(&conn->deadline, CHECK_MS);
}

struct tcp_silence conn_silence(const struct conn *conn)
{
	struct tcp_info info;

	if (!read_tcp_info(conn, &info) || info.tcpi_state != TCP_ESTABLISHED)
		return (struct tcp_silence){ 0 };
	return (struct tcp_silence){
		.for_ms = min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv),
		.round_trip_ms = (info.tcpi_rtt + 4 * info.tcpi_rttvar) / 1000,
		.without_data_ms = info.tcpi_unacked == 0 ? info.tcpi_last_data_recv : 0,
	};
}
