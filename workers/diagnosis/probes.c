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
#include "daemon/config/config.h"
#include "health/examine/protocol.h"
#include "net/link/netlink.h"

#define WITHIN_MS  5000 /* The cluster DNS asks its third server after 4 s. */
#define TICK_MS    25
#define DNS_HEADER 12
#define DNS_PORT   53
#define NXDOMAIN   3
/* The proxy refuses this itself, so no application sees it. */
#define PROXY_QUESTION "?\r\n\r\n"

enum probe_type {
	PROBE_HOST,
	PROBE_INGRESS,
	PROBE_AGENT,
	PROBE_RESOLVER,
	PROBE_ARP,
	PROBE_TCP,
	PROBE_PROTOCOL,
	PROBE_ECHO,
	PROBE_LARGE,
	PROBE_DNS,
	PROBE_ZONE,
	PROBE_SEARCH,
	PROBE_OUTSIDE,
	PROBE_TYPES
};
enum destination {
	TO_NOWHERE,
	TO_PORT,        /* The address and TCP port of the request. */
	TO_PROBE_POD,   /* The address of the request. */
	TO_CLUSTER_DNS, /* The node's own. */
	TO_RESOLVER,    /* The target, if the node's resolv.conf has it. */
};
static const struct {
	const char *name;
	enum destination to;
	bool is_of_machine;     /* Otherwise the probe pod sends it. */
	int datagrams, answers; /* At most so many are sent, until so many are back. */
	unsigned interval_ms;
} types[PROBE_TYPES + 1] = {
	[PROBE_HOST] = { "host", TO_PORT, true },
	[PROBE_INGRESS] = { "ingress", TO_PORT, true },
	[PROBE_AGENT] = { "agent", TO_PORT, true },
	[PROBE_RESOLVER] = { "resolver", TO_RESOLVER, true, 4, 1, 1000 },
	[PROBE_ARP] = { "arp", TO_NOWHERE, true },
	[PROBE_TCP] = { "tcp", TO_PORT },
	[PROBE_PROTOCOL] = { "protocol", TO_PORT },
	[PROBE_ECHO] = { "echo", TO_PROBE_POD, false, DIAGNOSIS_ECHOES, DIAGNOSIS_ECHOES, TICK_MS },
	[PROBE_LARGE] = { "large", TO_PROBE_POD, false, 16, 1, 250 },
	[PROBE_DNS] = { "dns", TO_CLUSTER_DNS, false, 4, 1, 1000 },
	[PROBE_ZONE] = { "zone", TO_CLUSTER_DNS, false, 4, 1, 1000 },
	[PROBE_SEARCH] = { "search", TO_CLUSTER_DNS, false, 4, 1, 1000 },
	[PROBE_OUTSIDE] = { "outside", TO_RESOLVER, false, 4, 1, 1000 },
};

/* What the probes of one request share. */
struct probing {
	struct arena *a;
	const struct value *input, *wanted;
	struct value resolvers, owners;
};

struct probe {
	enum probe_type type;
	struct pollfd *socket;
	struct sockaddr_storage to;
	socklen_t to_len;
	enum protocol_stage stage;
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

/* Returns NULL, or the result of a probe that is not sent. */
static const char *find_destination(const struct probing *all, size_t i, enum probe_type type,
				    struct ip *ret_ip, int64_t *ret_port)
{
	const struct value *wanted = value_at(all->wanted, i), *address = NULL;
	const struct value *target = value_get(wanted, "target");

	*ret_port = DNS_PORT;
	switch (types[type].to) {
	case TO_PORT:
	case TO_PROBE_POD:
		address = value_at(value_get(all->input, "allowed"), i);
		*ret_port = types[type].to == TO_PORT ? value_integer(value_get(wanted, "port"))
						      : DIAGNOSIS_PORT;
		return ip_parse(value_bytes(address), ret_ip) ? NULL : "foreign";
	case TO_CLUSTER_DNS:
		address = value_at(value_path(all->input, "kubelet.clusterDNS"), 0);
		break;
	case TO_RESOLVER:
		if (!value_list_has(&all->resolvers, value_bytes(target)))
			return "foreign";
		address = target;
		break;
	case TO_NOWHERE:
		break;
	}
	/* A pod has its own loopback, and clouds keep it from their link-local addresses. */
	if (!ip_parse(value_bytes(address), ret_ip) ||
	    (type == PROBE_OUTSIDE && !ip_is_global_unicast(ret_ip)))
		return "unsupported";
	return NULL;
}

static void write_datagram(const struct probing *all, size_t i, const struct ip *ip,
			   struct probe *p)
{
	struct arena *a = all->a;
	char *target = value_get_cstr(a, value_at(all->wanted, i), "target");

	if (p->type == PROBE_DNS)
		write_query(arena_printf(
				    a, "kubernetes.default.svc.%s",
				    value_cstr(a, value_path(all->input, "kubelet.clusterDomain"))),
			    false, &p->datagram);
	else if (p->type == PROBE_ZONE)
		write_query(target, true, &p->datagram);
	else if (p->type == PROBE_SEARCH)
		write_query(arena_printf(a, "tripod-doctor.invalid.%s", target), false,
			    &p->datagram);
	else if (types[p->type].to == TO_RESOLVER)
		write_query(arena_strdup(a, "."), true, &p->datagram);
	else if (p->type == PROBE_ECHO)
		buf_add_byte(&p->datagram, DIAGNOSIS_QUESTION);
	else if (p->type == PROBE_LARGE) /* With the headers of IP and UDP, it fills the MTU. */
		buf_printf(&p->datagram, "%-*c",
			   (int)examine_read_mtu(CNI_INTERFACE) - (ip_is_v6(ip) ? 48 : 28),
			   DIAGNOSIS_QUESTION);
}

static void connect_probe(struct probe *p)
{
	const bool is_tcp = types[p->type].to == TO_PORT;

	p->socket->events = is_tcp ? POLLOUT : POLLIN;
	p->socket->fd =
		socket(p->to.ss_family, (is_tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK, 0);
	if (p->socket->fd < 0)
		end_probe(p, "unsupported");
	else if (connect(p->socket->fd, (struct sockaddr *)&p->to, p->to_len) != 0)
		take_error(p, errno);
}

static void start_probe(const struct probing *all, size_t i, struct probe *p)
{
	int64_t port;
	struct ip ip;
	const char *refusal = find_destination(all, i, p->type, &ip, &port);

	if (refusal != NULL) {
		end_probe(p, refusal);
		return;
	}
	write_datagram(all, i, &ip, p);
	p->to_len = ip_to_socket(&ip, (uint16_t)port, &p->to);
	connect_probe(p);
}

static const char *rate_answer(enum probe_type type, const uint8_t head[DNS_HEADER])
{
	const int rcode = head[3] & 0xf;

	if (types[type].to == TO_PROBE_POD)
		return "ok";
	if (rcode == NXDOMAIN) /* That shows that the servers work. */
		return type == PROBE_DNS ? "failure" : "ok";
	if (rcode != 0)
		return "failure";
	if (type != PROBE_SEARCH)
		return "ok";
	return head[6] != 0 || head[7] != 0 ? "answered" : "empty";
}

static void read_protocol(struct probe *p)
{
	uint8_t head[PROTOCOL_ANSWER_BYTES];
	const ssize_t len = recv(p->socket->fd, head, sizeof(head), 0);

	if (len < 0 && errno == EAGAIN)
		return;
	end_probe(p, protocol_step(&p->stage, BYTES(head, len > 0 ? (size_t)len : 0)));
	if (p->result == NULL)
		connect_probe(p);
}

static void read_answers(struct probe *p)
{
	uint8_t head[DNS_HEADER] = { 0 };

	if (p->type == PROBE_PROTOCOL) {
		read_protocol(p);
		return;
	}
	if (p->type == PROBE_INGRESS || p->type == PROBE_AGENT) { /* To hang up is an answer too. */
		end_probe(p, "ok");
		return;
	}
	for (ssize_t len; (len = recv(p->socket->fd, head, sizeof(head), MSG_TRUNC)) >= 0;) {
		if (p->type == PROBE_LARGE && (size_t)len < p->datagram.len) {
			p->passes = max(p->passes, (size_t)len);
			continue;
		}
		if (++p->answers < types[p->type].answers)
			continue;
		end_probe(p, rate_answer(p->type, head));
		return;
	}
	take_error(p, errno);
}

/* The kernel completes a handshake even for a program that hangs. Empty: the handshake is enough. */
static struct bytes choose_question(const struct probe *p)
{
	if (p->type == PROBE_INGRESS)
		return BYTES_STR(PROXY_QUESTION);
	if (p->type == PROBE_AGENT || p->type == PROBE_PROTOCOL)
		return protocol_question(p->stage);
	return BYTES_STR("");
}

static void read_handshake(struct probe *p)
{
	const struct bytes question = choose_question(p);
	struct tcp_info info = { 0 };
	int eno = 0;

	(void)getsockopt(p->socket->fd, SOL_SOCKET, SO_ERROR, &eno, &(socklen_t){ sizeof(eno) });
	(void)getsockopt(p->socket->fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){ sizeof(info) });
	p->trip_us = info.tcpi_rtt;
	if (eno == 0 && question.len > 0) {
		(void)send(p->socket->fd, question.data, question.len, MSG_NOSIGNAL);
		p->socket->events = POLLIN;
	} else if (eno == 0 || eno == ECONNRESET ||
		   eno == EPIPE) { /* A server may hang up at once. */
		end_probe(p, "ok");
	} else {
		take_error(p, eno);
	}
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

static struct value describe_result(const struct probing *all, size_t i, const struct probe *p)
{
	struct arena *a = all->a;
	const struct value *owners =
		value_get_key(&all->owners, value_get_bytes(value_at(all->wanted, i), "address"));
	struct value v = OBJECT_OF(a, { "result", value_str(p->result) },
				   { "tripMs", value_int(p->trip_us / 1000) },
				   { "lost", value_int(p->sent - p->answers) });

	value_set_nonempty(a, &v, "device", p->device);
	if (p->passes > 0 && p->answers == 0)
		value_set(a, &v, "excess", value_int((int64_t)(p->datagram.len - p->passes)));
	if (p->type == PROBE_ARP && owners != NULL) {
		value_set_str(a, &v, "result", "ok");
		value_set(a, &v, "owners", *owners);
	}
	return v;
}

static enum probe_type find_type(const struct value *wanted)
{
	enum probe_type type = 0;

	while (type < PROBE_TYPES && !value_is(value_get(wanted, "type"), types[type].name))
		type++;
	return type;
}

/* With an invalid file, the probes that need it are not sent. */
static void look_around(struct probing *all)
{
	struct config_agent agent;
	scoped_err struct err *e =
		config_agent_load(value_get_cstr(all->a, all->input, "file"), &agent);

	if (e != NULL)
		return;
	all->resolvers = examine_list_resolvers(all->a, &agent);
	all->owners = examine_find_owners(all->a, &agent, all->wanted);
	config_agent_deinit(&agent);
}

struct err *examine_run_probes(struct arena *a, const struct value *input, struct value *ret)
{
	struct probing all = { a, input, value_path(input, "request.probes") };
	const size_t count = value_count(all.wanted);
	struct probe *probes = arena_zalloc(a, count * sizeof(*probes));
	struct pollfd *sockets = arena_zalloc(a, count * sizeof(*sockets));
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		(void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files.rlim_max, files.rlim_max });
	look_around(&all);
	for (size_t i = 0; i < count; i++) {
		struct probe *p = &probes[i];

		p->socket = &sockets[i];
		p->socket->fd = -1;
		p->type = find_type(value_at(all.wanted, i));
		if (types[p->type].is_of_machine)
			start_probe(&all, i, p);
		if (p->type == PROBE_ECHO || p->type == PROBE_HOST)
			find_route(value_at(value_get(input, "allowed"), i), p);
		else if (p->type == PROBE_RESOLVER)
			find_route(value_get(value_at(all.wanted, i), "target"), p);
	}
	if (value_path(input, "pod.addresses") != NULL &&
	    setns(DIAGNOSIS_NETNS_FD, CLONE_NEWNET) != 0)
		return err_errno(errno, "cannot enter the probe pod");
	for (size_t i = 0; i < count; i++)
		if (!types[probes[i].type].is_of_machine)
			start_probe(&all, i, &probes[i]);
	await_probes(probes, sockets, count);
	*ret = value_list();
	for (size_t i = 0; i < count; i++) {
		struct probe *p = &probes[i];

		if (p->result == NULL)
			end_probe(p, p->answers > 0 ? "ok" : "timeout");
		value_append(a, ret, describe_result(&all, i, p));
		buf_deinit(&p->datagram);
	}
	return NULL;
}
