/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the thread that announces addresses of load balancers. It waits for ARP requests, neighbour
 * solicitations, claims of other nodes and changed addresses, and carries out what the election decides.
 * Failures: while the interface does not exist, sockets are opened again every second; other nodes
 * then receive no claims and take the addresses over.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "agent/network/balancer/announce.h"
#include "base/array.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/progress.h"
#include "base/os/system_clock.h"
#include "net/arp.h"
#include "net/ndp.h"
#include "proto/out/tripod/claim.pb-c.h"

#define LOG_COMPONENT "network"
#define REOPEN_MS     1000
#define LINK_TTL      255 /* Routers decrease it, so only neighbours can send it (RFC 5082). */
/* A datagram of this many claims fits an Ethernet frame. */
#define DATAGRAM_CLAIMS 64
#define DATAGRAM_BYTES  1500
/* Requests and datagrams that are handled before timers again. */
#define FRAMES_A_TURN 256

struct announce {
	struct announce_config config;
	char device[IF_NAMESIZE];
	pthread_t thread;
	bool running;
	int wake_fd;
	atomic_bool stopping;

	pthread_mutex_t lock;          /* For the members up to `posted`. */
	struct election_address *next; /* New addresses; NULL: no change. */
	size_t next_count;
	struct ip *taken; /* Not yet reported to the loop. */
	size_t taken_count;
	struct err *failure; /* Of the last attempt to open the sockets. */
	bool posted;
	struct loop_post post;
	struct closing closing;

	/* Of the thread. */
	struct arp arp;
	struct ndp ndp; /* Opened for the first IPv6 address. */
	int claims_fd;
	uint64_t reopen_ms, claim_ms;
	struct election election;
	struct election_effects effects;
};

/* ---- sockets ---- */

/* Claims are sent to all nodes of the link: by broadcast, or to the multicast group of a node without IPv4. */
static const struct claim_protocol {
	int level, ttl, receive_ttl, received_ttl;
	struct ip any, all;
} protocols[2] = {
	{ IPPROTO_IP, IP_TTL, IP_RECVTTL, IP_TTL, { .len = 4 }, { 4, { 255, 255, 255, 255 } } },
	{ IPPROTO_IPV6,
	  IPV6_MULTICAST_HOPS,
	  IPV6_RECVHOPLIMIT,
	  IPV6_HOPLIMIT,
	  { .len = 16 },
	  { 16, { 0xff, 0x02, [15] = 1 } } },
};

static const struct claim_protocol *get_protocol(const struct announce *a)
{
	return &protocols[a->config.node.len == 16];
}

static struct err *open_claims(struct announce *a)
{
	const struct claim_protocol *p = get_protocol(a);
	struct sockaddr_storage any;
	socklen_t len = ip_to_socket(&p->any, ANNOUNCE_PORT, &any);
	int on = 1, ttl = LINK_TTL;
	int fd = socket(any.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	a->claims_fd = fd;
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)) != 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, a->device, sizeof(a->device)) != 0 ||
	    setsockopt(fd, p->level, p->ttl, &ttl, sizeof(ttl)) != 0 ||
	    setsockopt(fd, p->level, p->receive_ttl, &on, sizeof(on)) != 0 ||
	    bind(fd, (const struct sockaddr *)&any, len) != 0)
		return err_errno(errno, "cannot open UDP port %u", ANNOUNCE_PORT);
	return NULL;
}

static void close_sockets(struct announce *a)
{
	arp_close(&a->arp);
	ndp_close(&a->ndp);
	if (a->claims_fd >= 0)
		close(a->claims_fd);
	a->claims_fd = -1;
}

static void open_sockets(struct announce *a, uint64_t now_ms)
{
	struct err *e = arp_open(a->device, &a->arp);

	if (e == NULL)
		e = open_claims(a);
	pthread_mutex_lock(&a->lock);
	err_free(a->failure);
	a->failure = e;
	pthread_mutex_unlock(&a->lock);
	if (e == NULL)
		return;
	close_sockets(a);
	a->reopen_ms = now_ms + REOPEN_MS;
}

/* ---- claims of other nodes ---- */

void announce_receive_claims(struct election *e, const struct ip *from, struct bytes datagram,
			     uint64_t now_ms)
{
	Tripod__V1__Claims *message = tripod__v1__claims__unpack(NULL, datagram.len, datagram.data);

	for (size_t i = 0; message != NULL && i < message->n_claim; i++) {
		const Tripod__V1__Claim *c = message->claim[i];
		struct election_claim claim = { .term = c->term, .released = c->released != 0 };

		if (!ip_from_bytes(BYTES(c->address.data, c->address.len), &claim.ip))
			continue;
		election_receive(e, from, &claim, now_ms);
	}
	if (message != NULL)
		tripod__v1__claims__free_unpacked(message, NULL);
}

static int received_ttl(const struct claim_protocol *p, struct msghdr *m)
{
	for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c)) {
		int ttl;

		if (c->cmsg_level != p->level || c->cmsg_type != p->received_ttl)
			continue;
		memcpy(&ttl, CMSG_DATA(c), sizeof(ttl));
		return ttl;
	}
	return 0;
}

/* Returns false when there is no further datagram. */
static bool read_claims(struct announce *a, uint64_t now_ms)
{
	uint8_t data[DATAGRAM_BYTES];
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(int))];
	struct sockaddr_storage from = { 0 };
	struct iovec part = { .iov_base = data, .iov_len = sizeof(data) };
	struct msghdr m = { .msg_name = &from,
			    .msg_namelen = sizeof(from),
			    .msg_iov = &part,
			    .msg_iovlen = 1,
			    .msg_control = control,
			    .msg_controllen = sizeof(control) };
	ssize_t n = recvmsg(a->claims_fd, &m, 0);
	struct ip sender;

	if (n < 0)
		return false;
	/* Broadcasts are also delivered to their sender. */
	if (ip_from_socket((const struct sockaddr *)&from, &sender) &&
	    received_ttl(get_protocol(a), &m) == LINK_TTL && ip_cmp(&sender, &a->config.node) != 0)
		announce_receive_claims(&a->election, &sender, BYTES(data, (size_t)n), now_ms);
	return true;
}

/* Uses the node's address as source, by which others compare claims, also if the interface has
 * several. */
static void send_datagram(struct announce *a, struct bytes data)
{
	const struct claim_protocol *p = get_protocol(a);
	struct sockaddr_storage to;
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct in6_pktinfo))] = { 0 };
	struct iovec part = { .iov_base = (void *)(uintptr_t)data.data, .iov_len = data.len };
	struct msghdr m = { .msg_name = &to,
			    .msg_namelen = ip_to_socket(&p->all, ANNOUNCE_PORT, &to),
			    .msg_iov = &part,
			    .msg_iovlen = 1,
			    .msg_control = control,
			    .msg_controllen = sizeof(control) };
	struct cmsghdr *c = CMSG_FIRSTHDR(&m);
	struct in_pktinfo info = { 0 };
	struct in6_pktinfo info_v6 = { .ipi6_ifindex = (unsigned)a->arp.interface_index };
	bool v6 = a->config.node.len == 16;
	size_t len = v6 ? sizeof(info_v6) : sizeof(info);

	memcpy(&info.ipi_spec_dst, a->config.node.bytes, 4);
	memcpy(&info_v6.ipi6_addr, a->config.node.bytes, 16);
	c->cmsg_level = p->level;
	c->cmsg_type = v6 ? IPV6_PKTINFO : IP_PKTINFO;
	c->cmsg_len = CMSG_LEN(len);
	memcpy(CMSG_DATA(c), v6 ? (const void *)&info_v6 : (const void *)&info, len);
	m.msg_controllen = CMSG_SPACE(len);
	(void)!sendmsg(a->claims_fd, &m, 0);
}

static void send_claims(struct announce *a)
{
	const struct election_effects *effects = &a->effects;

	for (size_t first = 0; first < effects->claim_count; first += DATAGRAM_CLAIMS) {
		size_t n = min(effects->claim_count - first, (size_t)DATAGRAM_CLAIMS);
		Tripod__V1__Claims message = TRIPOD__V1__CLAIMS__INIT;
		Tripod__V1__Claim claims[DATAGRAM_CLAIMS], *list[DATAGRAM_CLAIMS];
		scoped_buf out = { 0 };

		for (size_t i = 0; i < n; i++) {
			struct election_claim *claim = &effects->claims[first + i];

			tripod__v1__claim__init(&claims[i]);
			claims[i].address.data = claim->ip.bytes;
			claims[i].address.len = claim->ip.len;
			claims[i].term = claim->term;
			claims[i].released = claim->released;
			list[i] = &claims[i];
		}
		message.n_claim = n;
		message.claim = list;
		out.len = tripod__v1__claims__pack(
			&message, buf_reserve(&out, tripod__v1__claims__get_packed_size(&message)));
		send_datagram(a, buf_bytes(&out));
	}
}

/* ---- the loop's side ---- */

static void announce_free(struct announce *a)
{
	if (a->wake_fd >= 0)
		close(a->wake_fd);
	election_deinit(&a->election);
	election_effects_deinit(&a->effects);
	pthread_mutex_destroy(&a->lock);
	err_free(a->failure);
	free(a->next);
	free(a->taken);
	free(a);
}

static void on_post(struct loop_post *post)
{
	struct announce *a = container_of(post, struct announce, post);
	const struct closing closing = a->closing;
	struct ip *taken;
	size_t count;

	pthread_mutex_lock(&a->lock);
	taken = a->taken;
	count = a->taken_count;
	a->taken = NULL;
	a->taken_count = 0;
	a->posted = false;
	pthread_mutex_unlock(&a->lock);
	for (size_t i = 0; i < count && !closing.has_begun; i++)
		a->config.on_taken(a->config.data, &taken[i]);
	free(taken);
	if (!closing.has_begun)
		return;
	announce_free(a);
	closing_end(closing);
}

/* Under the lock. */
static void post_once(struct announce *a)
{
	if (!a->posted)
		loop_post(a->config.loop, &a->post, on_post);
	a->posted = true;
}

static void report_taken(struct announce *a)
{
	const struct election_effects *effects = &a->effects;

	for (size_t i = 0; i < effects->claim_count; i++) {
		if (effects->claims[i].released)
			continue;
		pthread_mutex_lock(&a->lock);
		ARRAY_RESIZE(a->taken, a->taken_count + 1);
		a->taken[a->taken_count++] = effects->claims[i].ip;
		post_once(a);
		pthread_mutex_unlock(&a->lock);
	}
}

/* ---- the thread ---- */

static void take_next_addresses(struct announce *a, uint64_t now_ms)
{
	struct election_address *list;
	size_t count;

	pthread_mutex_lock(&a->lock);
	list = a->next;
	count = a->next_count;
	a->next = NULL;
	pthread_mutex_unlock(&a->lock);
	if (list != NULL)
		election_set(&a->election, list, count, now_ms, &a->effects);
	free(list);
}

static void answer_solicitations(struct announce *a)
{
	struct pollfd ready = { .fd = a->ndp.fd, .events = POLLIN };

	for (int i = 0; i < FRAMES_A_TURN && poll(&ready, 1, 0) > 0; i++) {
		struct ndp_solicitation s;
		struct ip target = { .len = 16 };

		if (!ndp_read_solicitation(&a->ndp, &s))
			continue;
		memcpy(target.bytes, s.target, 16);
		if (election_holds(&a->election, &target))
			ndp_reply(&a->ndp, &s);
	}
}

static void announce_address(struct announce *a, const struct ip *ip)
{
	struct err *e = NULL;

	if (ip->len == 4) {
		arp_announce(&a->arp, ip->bytes);
		return;
	}
	if (a->ndp.fd < 0)
		e = ndp_open(a->arp.interface_index, a->arp.mac, &a->ndp);
	if (e != NULL)
		log_warn("cannot announce IPv6 addresses of load balancers", LOG_ERR(e));
	else
		ndp_announce(&a->ndp, ip->bytes);
	err_free(e);
}

static void answer_requests(struct announce *a)
{
	struct pollfd ready = { .fd = a->arp.fd, .events = POLLIN };

	for (int i = 0; i < FRAMES_A_TURN && poll(&ready, 1, 0) > 0; i++) {
		struct arp_request request;
		struct ip target = { .len = 4 };

		if (!arp_read_request(&a->arp, &request))
			continue;
		memcpy(target.bytes, request.target, 4);
		if (election_holds(&a->election, &target))
			arp_reply(&a->arp, &request);
	}
}

static void run_turn(struct announce *a, uint64_t now_ms)
{
	struct election_effects *effects = &a->effects;

	effects->claim_count = effects->announce_count = 0;
	take_next_addresses(a, now_ms);
	if (a->claims_fd < 0 && now_ms >= a->reopen_ms)
		open_sockets(a, now_ms);
	for (int i = 0; i < FRAMES_A_TURN && a->claims_fd >= 0 && read_claims(a, now_ms); i++)
		;
	election_step(&a->election, now_ms, effects);
	report_taken(a);
	if (now_ms >= a->claim_ms) {
		election_claims(&a->election, effects);
		a->claim_ms = now_ms + ELECTION_CLAIM_MS;
	}
	if (a->claims_fd < 0)
		return;
	for (size_t i = 0; i < effects->announce_count; i++)
		announce_address(a, &effects->announce[i]);
	send_claims(a);
	answer_requests(a);
	answer_solicitations(a);
}

static int wait_ms(const struct announce *a, uint64_t now_ms)
{
	uint64_t next_ms = a->effects.next_ms;

	if (a->election.count == 0)
		return -1;
	next_ms = min(next_ms, a->claim_ms);
	if (a->claims_fd < 0)
		next_ms = min(next_ms, a->reopen_ms);
	return next_ms <= now_ms ? 0 : (int)min(next_ms - now_ms, UINT64_C(60000));
}

static void wake_thread(void *data)
{
	const struct announce *a = data;
	uint64_t one = 1;

	(void)!write(a->wake_fd, &one, sizeof(one));
}

static void *announce_run(void *data)
{
	struct announce *a = data;

	pthread_setname_np(pthread_self(), "announce");
	progress_register("announce");
	progress_set_wake(wake_thread, a);
	while (!atomic_load(&a->stopping)) {
		struct pollfd fds[] = { { .fd = a->wake_fd, .events = POLLIN },
					{ .fd = a->arp.fd, .events = POLLIN },
					{ .fd = a->ndp.fd, .events = POLLIN },
					{ .fd = a->claims_fd, .events = POLLIN } };
		uint64_t wakes;

		progress_beat();
		if (poll(fds, ARRAY_SIZE(fds), wait_ms(a, system_monotonic_ms())) > 0) {
			if (fds[0].revents != 0)
				(void)!read(a->wake_fd, &wakes, sizeof(wakes));
			/* The interface is down or was removed. */
			if (((fds[1].revents | fds[2].revents | fds[3].revents) &
			     (POLLERR | POLLNVAL)) != 0) {
				close_sockets(a);
				a->reopen_ms = system_monotonic_ms() + REOPEN_MS;
			}
		}
		run_turn(a, system_monotonic_ms());
	}
	a->effects.claim_count = 0;
	election_release_all(&a->election, &a->effects);
	if (a->claims_fd >= 0)
		send_claims(a);
	close_sockets(a);
	progress_unregister();
	return NULL;
}

/* ---- interface ---- */

struct announce *announce_new(const struct announce_config *config)
{
	struct announce *a = NEW(struct announce);

	a->config = *config;
	snprintf(a->device, sizeof(a->device), "%s", config->device);
	a->arp.fd = a->ndp.fd = a->ndp.group_fd = a->claims_fd = a->wake_fd = -1;
	pthread_mutex_init(&a->lock, NULL);
	election_init(&a->election, &config->node);
	return a;
}

static void start_thread(struct announce *a)
{
	sigset_t all, old;

	if (a->wake_fd < 0)
		a->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	sigfillset(&all);
	sigdelset(&all, PROGRESS_SIGNAL);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	a->running = a->wake_fd >= 0 && pthread_create(&a->thread, NULL, announce_run, a) == 0;
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	if (!a->running)
		log_warn("cannot start the thread that announces addresses",
			 LOG_INT("errno", errno));
}

void announce_set(struct announce *a, const struct election_address *list, size_t count)
{
	if (!a->running && count == 0)
		return;
	pthread_mutex_lock(&a->lock);
	free(a->next);
	a->next = mem_alloc((count + 1) * sizeof(*list));
	if (count > 0)
		memcpy(a->next, list, count * sizeof(*list));
	a->next_count = count;
	pthread_mutex_unlock(&a->lock);
	if (!a->running)
		start_thread(a);
	else
		wake_thread(a);
}

const char *announce_failure(struct announce *a, struct arena *arena)
{
	const char *text;

	pthread_mutex_lock(&a->lock);
	text = a->failure == NULL ? NULL : arena_strdup(arena, a->failure->message);
	pthread_mutex_unlock(&a->lock);
	return text;
}

void announce_close(struct announce *a, void (*closed)(void *data), void *data)
{
	atomic_store(&a->stopping, true);
	if (a->running) {
		wake_thread(a);
		pthread_join(a->thread, NULL);
	}
	pthread_mutex_lock(&a->lock);
	closing_begin(&a->closing, closed, data);
	post_once(a);
	pthread_mutex_unlock(&a->lock);
}
