/* SPDX-License-Identifier: Apache-2.0 */
/* io: sends and receives claims, in the format of proto/tripod/claim.proto. */
#include "edge/announce/claims.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/os/file.h"
#include "proto/out/tripod/claim.pb-c.h"

#define LINK_TTL 255 /* Routers decrease it, so only neighbours can send it (RFC 5082). */
/* A datagram of this many claims fits an Ethernet frame. */
#define DATAGRAM_CLAIMS 32
#define DATAGRAM_BYTES  1500
/* With the headers of protobuf, UDP and IP, a large echo fills an Ethernet frame. With a smaller MTU,
 * its first fragment does. */
#define LARGE_ECHO_BYTES(v6) (DATAGRAM_BYTES - 3 - 8 - ((v6) ? 40 : 20))

/* Claims are sent to all nodes of the link: by broadcast, or to the multicast group of a node without IPv4. */
static const struct claim_protocol {
	int level, ttl, unicast_ttl, receive_ttl, received_ttl;
	struct ip any, all;
} protocols[2] = {
	{ IPPROTO_IP,
	  IP_TTL,
	  IP_TTL,
	  IP_RECVTTL,
	  IP_TTL,
	  { .len = 4 },
	  { 4, { 255, 255, 255, 255 } } },
	{ IPPROTO_IPV6,
	  IPV6_MULTICAST_HOPS,
	  IPV6_UNICAST_HOPS,
	  IPV6_RECVHOPLIMIT,
	  IPV6_HOPLIMIT,
	  { .len = 16 },
	  { 16, { 0xff, 0x02, [15] = 1 } } },
};

static const struct claim_protocol *get_protocol(const struct ip *node)
{
	return &protocols[node->len == 16];
}

struct err *claims_open(const char *device, const struct ip *node, int *ret_fd)
{
	const struct claim_protocol *p = get_protocol(node);
	struct sockaddr_storage any;
	socklen_t len = ip_to_socket(&p->any, ANNOUNCE_PORT, &any);
	int on = 1, ttl = LINK_TTL;
	scoped_fd fd = socket(any.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	/* For a moment, the processes of agent and standby both have the port. Each gets all claims. */
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)) != 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, device, (socklen_t)strlen(device)) != 0 ||
	    setsockopt(fd, p->level, p->ttl, &ttl, sizeof(ttl)) != 0 ||
	    setsockopt(fd, p->level, p->unicast_ttl, &ttl, sizeof(ttl)) != 0 ||
	    setsockopt(fd, p->level, p->receive_ttl, &on, sizeof(on)) != 0 ||
	    bind(fd, (const struct sockaddr *)&any, len) != 0)
		return err_errno(errno, "cannot open UDP port %u", ANNOUNCE_PORT);
	*ret_fd = fd;
	fd = -1;
	return NULL;
}

/* Uses the node's address as source, by which others compare claims, also if the interface has
 * several. */
static void send_datagram(const struct claims_socket *s, const struct ip *receiver,
			  struct bytes data)
{
	const struct claim_protocol *p = get_protocol(&s->node);
	struct sockaddr_storage to;
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct in6_pktinfo))] = { 0 };
	struct iovec part = { .iov_base = (void *)(uintptr_t)data.data, .iov_len = data.len };
	struct msghdr m = { .msg_name = &to,
			    .msg_namelen = ip_to_socket(receiver, ANNOUNCE_PORT, &to),
			    .msg_iov = &part,
			    .msg_iovlen = 1,
			    .msg_control = control,
			    .msg_controllen = sizeof(control) };
	struct cmsghdr *c = CMSG_FIRSTHDR(&m);
	struct in_pktinfo info = { 0 };
	struct in6_pktinfo info_v6 = { .ipi6_ifindex = (unsigned)s->interface_index };
	bool v6 = s->node.len == 16;
	size_t len = v6 ? sizeof(info_v6) : sizeof(info);

	memcpy(&info.ipi_spec_dst, s->node.bytes, 4);
	memcpy(&info_v6.ipi6_addr, s->node.bytes, 16);
	c->cmsg_level = p->level;
	c->cmsg_type = v6 ? IPV6_PKTINFO : IP_PKTINFO;
	c->cmsg_len = CMSG_LEN(len);
	memcpy(CMSG_DATA(c), v6 ? (const void *)&info_v6 : (const void *)&info, len);
	m.msg_controllen = CMSG_SPACE(len);
	(void)!sendmsg(s->fd, &m, 0);
}

static void pack_message(const Tripod__V1__Claims *message, struct buf *out)
{
	out->len += tripod__v1__claims__pack(
		message, buf_reserve(out, tripod__v1__claims__get_packed_size(message)));
}

static bool read_address(ProtobufCBinaryData raw, struct ip *ret)
{
	return ip_from_bytes(BYTES(raw.data, raw.len), ret);
}

static void answer_questions(const Tripod__V1__Claims *question, const struct claims_reader *reader,
			     struct buf *out)
{
	Tripod__V1__Claims answer = TRIPOD__V1__CLAIMS__INIT;
	ProtobufCBinaryData relayed[ELECTION_QUESTIONS_MAX];
	struct ip ip;

	answer.relayed = relayed;
	for (size_t i = 0; i < min(question->n_missing, ARRAY_SIZE(relayed)); i++)
		if (read_address(question->missing[i], &ip) &&
		    reader->on_missing(reader->data, &ip))
			relayed[answer.n_relayed++] = question->missing[i];
	answer.echo = question->echo_request;
	if (answer.n_relayed > 0 || answer.echo.len > 0)
		pack_message(&answer, out);
}

void claims_parse(const struct ip *from, struct bytes datagram, const struct claims_reader *reader,
		  struct buf *answer)
{
	Tripod__V1__Claims *message = tripod__v1__claims__unpack(NULL, datagram.len, datagram.data);
	struct ip ip;

	if (message == NULL)
		return;
	for (size_t i = 0; i < message->n_claim; i++) {
		const Tripod__V1__Claim *c = message->claim[i];
		struct election_claim claim = {
			.term = c->term,
			.released = c->released != 0,
			.trouble = (enum trouble)min(c->trouble, (uint32_t)TROUBLE_DEAF),
			.patience_ms = c->patience_ms,
		};

		if (read_address(c->address, &claim.ip))
			reader->on_claim(reader->data, from, &claim);
	}
	for (size_t i = 0; i < message->n_relayed; i++)
		if (read_address(message->relayed[i], &ip))
			reader->on_relayed(reader->data, &ip);
	if (message->echo.len > 0)
		reader->on_echo(reader->data, message->echo.len > 1);
	answer_questions(message, reader, answer);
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

bool claims_receive(const struct claims_socket *s, const struct claims_reader *reader)
{
	uint8_t datagram[DATAGRAM_BYTES];
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(int))];
	struct sockaddr_storage from = { 0 };
	struct iovec part = { .iov_base = datagram, .iov_len = sizeof(datagram) };
	struct msghdr m = { .msg_name = &from,
			    .msg_namelen = sizeof(from),
			    .msg_iov = &part,
			    .msg_iovlen = 1,
			    .msg_control = control,
			    .msg_controllen = sizeof(control) };
	ssize_t n = recvmsg(s->fd, &m, 0);
	scoped_buf answer = { 0 };
	struct ip sender;

	if (n < 0)
		return false;
	/* Broadcasts are also delivered to their sender. */
	if (ip_from_socket((const struct sockaddr *)&from, &sender) &&
	    received_ttl(get_protocol(&s->node), &m) == LINK_TTL && ip_cmp(&sender, &s->node) != 0)
		claims_parse(&sender, BYTES(datagram, (size_t)n), reader, &answer);
	if (answer.len > 0)
		send_datagram(s, &sender, buf_bytes(&answer));
	return true;
}

static void send_questions(const struct claims_socket *s, const struct election_effects *effects)
{
	Tripod__V1__Claims message = TRIPOD__V1__CLAIMS__INIT;
	ProtobufCBinaryData missing[ELECTION_QUESTIONS_MAX];
	scoped_buf out = { 0 };

	ASSERT(effects->missing.count <= ARRAY_SIZE(missing));
	message.missing = missing;
	for (struct ip *ip = effects->missing.items; message.n_missing < effects->missing.count;
	     ip++)
		missing[message.n_missing++] = (ProtobufCBinaryData){ ip->len, ip->bytes };
	pack_message(&message, &out);
	for (size_t i = 0; i < effects->asked.count; i++)
		send_datagram(s, &effects->asked.items[i], buf_bytes(&out));
}

static void request_echoes(const struct claims_socket *s, const struct ip_list *nodes, size_t len)
{
	static uint8_t zeros[DATAGRAM_BYTES];
	Tripod__V1__Claims message = TRIPOD__V1__CLAIMS__INIT;
	scoped_buf out = { 0 };

	if (nodes->count == 0)
		return;
	message.echo_request = (ProtobufCBinaryData){ len, zeros };
	pack_message(&message, &out);
	for (size_t i = 0; i < nodes->count; i++)
		send_datagram(s, &nodes->items[i], buf_bytes(&out));
}

void claims_send(const struct claims_socket *s, const struct election_effects *effects)
{
	request_echoes(s, &effects->echoes[false], 1);
	request_echoes(s, &effects->echoes[true], LARGE_ECHO_BYTES(s->node.len == 16));
	if (effects->missing.count > 0)
		send_questions(s, effects);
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
			claims[i].trouble = claim->trouble;
			claims[i].patience_ms = claim->patience_ms;
			list[i] = &claims[i];
		}
		message.n_claim = n;
		message.claim = list;
		pack_message(&message, &out);
		send_datagram(s, &get_protocol(&s->node)->all, buf_bytes(&out));
	}
}
