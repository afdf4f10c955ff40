/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: sends the probes of `tripod doctor`, from the probe pod if there is one. [fields: unchecked]
 *
 * Each has a socket of its own, on which the kernel also reports ICMP errors. Datagrams may be
 * fragmented after such an error, so a small MTU fails only where TCP would hang too.
 */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "agent/network/pod/cni.h"
#include "api/machinery/tripod/diagnosis.h"
#include "base/os/system_clock.h"
#include "workers/diagnosis/examine.h"
#include "daemon/client/terminal.h"
#include "net/link/netlink.h"

#define WITHIN_MS  5000 /* The cluster DNS asks its third server after 4 s. */
#define TICK_MS    25
#define DNS_HEADER 12

enum probe_type {
	PROBE_HOST,
	PROBE_TCP,
	PROBE_ECHO,
	PROBE_LARGE,
	PROBE_DNS,
	PROBE_ZONE,
	PROBE_TYPES
};
static const struct {
	const char *name;
	int datagrams, answers; /* At most so many are sent, until so many are back. */
	unsigned interval_ms;
} types[PROBE_TYPES] = {
	[PROBE_HOST] = { "host" },
	[PROBE_TCP] = { "tcp" },
	[PROBE_ECHO] = { "echo", DIAGNOSIS_ECHOES, DIAGNOSIS_ECHOES, TICK_MS },
	[PROBE_LARGE] = { "large", 16, 1, 250 },
	[PROBE_DNS] = { "dns", 4, 1, 1000 },
	[PROBE_ZONE] = { "zone", 4, 1, 1000 },
};

struct probe {
	enum probe_type type;
	struct pollfd *socket;
	struct buf datagram;
	int sent, answers;
	uint64_t next_ms;
	uint32_t trip_us; /* Of a handshake, as the kernel has measured it. */
	size_t passes, tried,
		fails;            /* Sizes in the search for the largest datagram that returns. */
	char device[IF_NAMESIZE]; /* Of the machine's route. */
	const char *result;       /* NULL: it runs. */
};

int64_t examine_read_mtu(const char *device)
{
	scoped_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq request = { 0 };

	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", device);
	return ioctl(fd, SIOCGIFMTU, &request) == 0 ? request.ifr_mtu : 0;
}

static void on_route(void *data, uint16_t type, struct bytes body)
{
	(void)if_indextoname(netlink_u32(body, sizeof(struct rtmsg), RTA_OIF), data);
}

/* As `ip route get`. */
static void find_route(const struct value *address, struct probe *p)
{
	scoped_buf body = { 0 };
	struct ip ip;

	if (!ip_parse(value_bytes(address), &ip))
		return;
	buf_add(&body, &(struct rtmsg){ ip_is_v6(&ip) ? AF_INET6 : AF_INET, (uint8_t)ip_bits(&ip) },
		sizeof(struct rtmsg));
	netlink_put(&body, RTA_DST, ip.bytes, ip.len);
	err_free(netlink_request(NETLINK_ROUTE, RTM_GETROUTE, false, buf_bytes(&body), on_route,
				 p->device));
}

static void end_probe(struct probe *p, const char *result)
{
	p->result = result;
	fd_cleanup(&p->socket->fd);
	p->socket->fd = -1;
}

static void take_error(struct probe *p, int eno)
{
	if (eno != EINPROGRESS && eno != EAGAIN && eno != EMSGSIZE && eno != ENOBUFS)
		end_probe(p, eno == ECONNREFUSED ? "refused" : "unreachable");
}

/* RFC 1035, section 4.1: with recursion, for an A or SOA record. */
static void write_query(char *name, bool is_zone, struct buf *out)
{
	buf_add(out, (uint8_t[DNS_HEADER]){ [2] = 1, [5] = 1 }, DNS_HEADER);
	for (const char *label;
	     out->len < 256 && (label = strsep(&name, ".")) != NULL && label[0] != '\0';) {
		buf_add_byte(out, (uint8_t)strnlen(label, 63));
		buf_add(out, label, strnlen(label, 63));
	}
	buf_add(out, (uint8_t[]){ 0, 0, is_zone ? 6 : 1, 0, 1 }, 5);
}

static void start_probe(struct arena *a, const struct value *input, size_t i, struct probe *p)
{
	const struct value *wanted = value_at(value_path(input, "request.probes"), i);
	const bool is_dns = p->type == PROBE_DNS || p->type == PROBE_ZONE;
	const bool is_tcp = p->type == PROBE_HOST || p->type == PROBE_TCP;
	const struct value *address = is_dns ? value_at(value_path(input, "kubelet.clusterDNS"), 0)
					     : value_at(value_get(input, "allowed"), i);
	const int64_t port = is_dns   ? 53
			     : is_tcp ? value_integer(value_get(wanted, "port"))
				      : DIAGNOSIS_PORT;
	struct sockaddr_storage to;
	socklen_t len;
	struct ip ip;

	if (p->type == PROBE_TYPES || !ip_parse(value_bytes(address), &ip)) {
		end_probe(p, p->type == PROBE_TYPES || is_dns ? "unsupported" : "foreign");
		return;
	}
	if (p->type == PROBE_DNS)
		write_query(arena_printf(a, "kubernetes.default.svc.%s",
					 value_cstr(a, value_path(input, "kubelet.clusterDomain"))),
			    false, &p->datagram);
	else if (p->type == PROBE_ZONE)
		write_query(value_get_cstr(a, wanted, "target"), true, &p->datagram);
	else if (p->type == PROBE_ECHO)
		buf_add_byte(&p->datagram, DIAGNOSIS_QUESTION);
	else if (p->type == PROBE_LARGE) /* With the headers of IP and UDP, it fills the MTU. */
		buf_printf(&p->datagram, "%-*c",
			   (int)examine_read_mtu(CNI_INTERFACE) - (ip_is_v6(&ip) ? 48 : 28),
			   DIAGNOSIS_QUESTION);
	len = ip_to_socket(&ip, (uint16_t)port, &to);
	p->socket->events = is_tcp ? POLLOUT : POLLIN;
	p->socket->fd =
		socket(to.ss_family, (is_tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK, 0);
	if (p->socket->fd < 0)
		end_probe(p, "unsupported");
	else if (connect(p->socket->fd, (struct sockaddr *)&to, len) != 0)
		take_error(p, errno);
}

static void read_answers(struct probe *p)
{
	uint8_t head[DNS_HEADER] = { 0 };

	for (ssize_t len; (len = recv(p->socket->fd, head, sizeof(head), MSG_TRUNC)) >= 0;) {
		const int rcode = p->type == PROBE_DNS || p->type == PROBE_ZONE ? head[3] & 0xf : 0;

		if (p->type == PROBE_LARGE && (size_t)len < p->datagram.len) {
			p->passes = max(p->passes, (size_t)len);
			continue;
		}
		if (++p->answers < types[p->type].answers)
			continue;
		/* NXDOMAIN shows that the servers of a zone work. */
		end_probe(p,
			  rcode == 0 || (rcode == 3 && p->type == PROBE_ZONE) ? "ok" : "failure");
		return;
	}
	take_error(p, errno);
}

static void read_handshake(struct probe *p)
{
	struct tcp_info info = { 0 };
	int eno = 0;

	(void)getsockopt(p->socket->fd, SOL_SOCKET, SO_ERROR, &eno, &(socklen_t){ sizeof(eno) });
	(void)getsockopt(p->socket->fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){ sizeof(info) });
	p->trip_us = info.tcpi_rtt;
	if (eno == 0 || eno == ECONNRESET || eno == EPIPE) /* A server may hang up at once. */
		end_probe(p, "ok");
	else
		take_error(p, eno);
}

/* One step of a binary search. */
static void try_smaller(struct probe *p)
{
	if (p->tried == 0 || p->passes < p->tried)
		p->fails = p->tried ?: p->datagram.len;
	p->tried = (p->passes + p->fails) / 2;
	(void)send(p->socket->fd, p->datagram.data, p->tried, 0);
}

static void advance_probe(struct probe *p, uint64_t now_ms)
{
	if (p->socket->revents != 0 && p->socket->events == POLLIN)
		read_answers(p);
	else if (p->socket->revents != 0)
		read_handshake(p);
	if (p->result != NULL || p->sent == types[p->type].datagrams || now_ms < p->next_ms)
		return;
	p->sent++;
	p->next_ms = now_ms + types[p->type].interval_ms;
	if (send(p->socket->fd, p->datagram.data, p->datagram.len, 0) < 0)
		take_error(p, errno);
	else if (p->type == PROBE_LARGE && p->sent > 1)
		try_smaller(p);
}

static void await_probes(struct probe *probes, struct pollfd *sockets, size_t count)
{
	const uint64_t end_ms = system_monotonic_ms() + WITHIN_MS;
	size_t running = count;

	for (uint64_t now_ms = 0; running > 0 && now_ms < end_ms;) {
		now_ms = system_monotonic_ms();
		(void)poll(sockets, count, TICK_MS);
		running = 0;
		for (struct probe *p = probes; p < probes + count; p++) {
			if (p->result == NULL)
				advance_probe(p, now_ms);
			running += p->result == NULL;
		}
	}
}

static struct value describe_result(struct arena *a, const struct probe *p)
{
	struct value v = OBJECT_OF(a, { "result", value_str(p->result) },
				   { "tripMs", value_int(p->trip_us / 1000) },
				   { "lost", value_int(p->sent - p->answers) });

	value_set_nonempty(a, &v, "device", p->device);
	if (p->passes > 0 && p->answers == 0)
		value_set(a, &v, "excess", value_int((int64_t)(p->datagram.len - p->passes)));
	return v;
}

struct err *examine_run_probes(struct arena *a, const struct value *input, struct value *ret)
{
	const struct value *wanted = value_path(input, "request.probes");
	const size_t count = value_count(wanted);
	struct probe *probes = arena_zalloc(a, count * sizeof(*probes));
	struct pollfd *sockets = arena_zalloc(a, count * sizeof(*sockets));
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		(void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files.rlim_max, files.rlim_max });
	for (size_t i = 0; i < count; i++) {
		struct probe *p = &probes[i];

		p->socket = &sockets[i];
		p->socket->fd = -1;
		while (p->type < PROBE_TYPES &&
		       !value_is(value_get(value_at(wanted, i), "type"), types[p->type].name))
			p->type++;
		if (p->type == PROBE_HOST)
			start_probe(a, input, i, p);
		if (p->type == PROBE_ECHO)
			find_route(value_at(value_get(input, "allowed"), i), p);
	}
	if (value_path(input, "pod.addresses") != NULL &&
	    setns(DIAGNOSIS_NETNS_FD, CLONE_NEWNET) != 0)
		return err_errno(errno, "cannot enter the probe pod");
	for (size_t i = 0; i < count; i++)
		if (probes[i].type != PROBE_HOST)
			start_probe(a, input, i, &probes[i]);
	await_probes(probes, sockets, count);
	*ret = value_list();
	for (struct probe *p = probes; p < probes + count; p++) {
		end_probe(p, p->result ?: p->answers > 0 ? "ok" : "timeout");
		value_append(a, ret, describe_result(a, p));
		buf_deinit(&p->datagram);
	}
	return NULL;
}
