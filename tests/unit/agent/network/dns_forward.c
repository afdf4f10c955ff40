/* SPDX-License-Identifier: Apache-2.0 */
/* Queries that wait for an upstream server: their shares, and which of them are joined. */
#include "edge/dns/dns_forward.h"

#include <netinet/in.h>
#include <unistd.h>

#include "base/limits.h"
#include "tests/lib/test.h"

static struct loop *loop;
static int ended[2]; /* Queries of each client. */
static int answered, answers_wanted;
static int came_last[2]; /* Answers that ended with each of the two addresses. */

static void on_done(struct dns_forward_query *q, struct bytes answer)
{
	ended[q->from.name[0] - '0']++;
	free(q);
	if (answer.len > 0)
		came_last[answer.data[answer.len - 1]]++;
	if (answer.len > 0 && ++answered == answers_wanted)
		loop_stop(loop);
}

static void on_sent(struct loop_later *later)
{
	loop_stop(loop);
}

static void on_closed(void *data)
{
	loop_stop(loop);
}

static int open_server(struct dns_servers *ret)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	socklen_t len = sizeof(at);

	CHECK(fd >= 0);
	CHECK_INT(bind(fd, (struct sockaddr *)&at, len), 0);
	CHECK_INT(getsockname(fd, (struct sockaddr *)&at, &len), 0);
	*ret = (struct dns_servers){ .ports = { ntohs(at.sin_port) }, .count = 1 };
	CHECK(ip_from_socket((struct sockaddr *)&at, &ret->ips[0]));
	return fd;
}

/* Asks for the address of a name of one letter. */
static void ask(struct dns_forward *f, const struct dns_servers *servers, uint8_t client,
		uint8_t name, bool tcp)
{
	const uint8_t query[] = { 0, client, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, name, 0, 0, 1, 0, 1 };
	struct dns_forward_query *q = NEW(struct dns_forward_query);

	*q = (struct dns_forward_query){ .query = BYTES(query, sizeof(query)),
					 .servers = servers,
					 .from = { client == 0 ? "0" : "1", 0 },
					 .tcp = tcp,
					 .done = on_done };
	dns_forward_send(f, q);
}

static void start_queries(void)
{
	struct loop_later sent = { 0 };

	loop_later(loop, &sent, on_sent);
	loop_run(loop);
}

/* Answers the queries that have arrived, and returns their number. */
static int answer_all(int fd)
{
	static const uint8_t records[][16] = {
		{ 0xc0, 12, 0, 1, 0, 1, 0, 0, 1, 0, 0, 4, 192, 0, 2, 0 },
		{ 0xc0, 12, 0, 1, 0, 1, 0, 0, 1, 0, 0, 4, 192, 0, 2, 1 },
	};
	struct sockaddr_in from;
	socklen_t len = sizeof(from);
	uint8_t m[128];
	int count = 0;
	ssize_t n;

	while ((n = recvfrom(fd, m, 64, 0, (struct sockaddr *)&from, &len)) > 0) {
		m[2] |= 0x80;
		m[7] = ARRAY_SIZE(records);
		memcpy(m + n, records, sizeof(records));
		CHECK(sendto(fd, m, (size_t)n + sizeof(records), 0, (struct sockaddr *)&from, len) >
		      0);
		count++;
	}
	return count;
}

static void wait_for_answers(int count)
{
	answers_wanted = count;
	if (answered < count)
		loop_run(loop);
	CHECK_INT(answered, count);
}

TEST(dns_forward, equal_queries_share_one_answer_only_with_a_cache)
{
	struct dns_servers servers, others;
	scoped_fd server = open_server(&servers);
	scoped_fd other = open_server(&others);
	struct dns_forward *f;

	loop = loop_new("dns");
	f = dns_forward_new(loop);
	ask(f, &servers, 0, 'a', false);
	ask(f, &servers, 0, 'a', false);
	start_queries();
	CHECK_INT(answer_all(server), 2);
	wait_for_answers(2);

	dns_forward_set_cache(f, 3600);
	ask(f, &servers, 0, 'a', false);
	ask(f, &servers, 1, 'A', false);
	ask(f, &servers, 0, 'a', true);
	ask(f, &servers, 0, 'b', false);
	ask(f, &others, 0, 'a', false);
	start_queries();
	CHECK_INT(answer_all(server), 3);
	CHECK_INT(answer_all(other), 1);
	wait_for_answers(7);

	ask(f, &servers, 1, 'b', false);
	start_queries();
	CHECK_INT(answered, 8);
	CHECK_INT(answer_all(server), 0);
	dns_forward_close(f, on_closed, NULL);
	loop_run(loop);
	loop_free(loop);
}

TEST(dns_forward, joined_queries_get_the_addresses_in_turn)
{
	struct dns_servers servers;
	scoped_fd server = open_server(&servers);
	struct dns_forward *f;

	loop = loop_new("dns");
	f = dns_forward_new(loop);
	dns_forward_set_cache(f, 30);
	for (int i = 0; i < 6; i++)
		ask(f, &servers, 0, 'a', false);
	start_queries();
	CHECK_INT(answer_all(server), 1);
	wait_for_answers(6);
	CHECK_INT(came_last[0], 3);
	CHECK_INT(came_last[1], 3);
	dns_forward_close(f, on_closed, NULL);
	loop_run(loop);
	loop_free(loop);
}

static void check_shares(uint32_t cache_s, int asked, int refused)
{
	struct dns_servers servers;
	const int silent = open_server(&servers);
	struct dns_forward *f;

	loop = loop_new("dns");
	f = dns_forward_new(loop);
	dns_forward_set_cache(f, cache_s);
	for (int i = 0; i <= asked; i++)
		ask(f, &servers, i == asked, 'a', false);
	start_queries();
	CHECK_INT(ended[0], refused);
	CHECK_INT(ended[1], 0);
	dns_forward_close(f, on_closed, NULL);
	loop_run(loop);
	CHECK_INT(ended[1], 1);
	loop_free(loop);
	close(silent);
}

TEST(dns_forward, one_client_leaves_room_for_the_queries_of_another)
{
	check_shares(0, LIMIT_DNS_FORWARDS, LIMIT_DNS_FORWARDS / 2);
}

TEST(dns_forward, joined_queries_have_a_larger_share_of_their_own)
{
	check_shares(30, 1 + 8 * LIMIT_DNS_FORWARDS + 10, 10);
}

static void count_closed(void *data)
{
	*(int *)data += 1;
	loop_stop(loop);
}

TEST(dns_forward, it_closes_once_if_its_last_query_ends_first)
{
	static const uint8_t header[12] = { 0 };
	struct dns_forward_query *q = NEW(struct dns_forward_query);
	struct dns_forward *f;
	int closed = 0;

	loop = loop_new("dns");
	f = dns_forward_new(loop);
	*q = (struct dns_forward_query){ .query = BYTES(header, sizeof(header)),
					 .from = { "0", 0 },
					 .done = on_done };
	dns_forward_send(f, q);
	dns_forward_close(f, count_closed, &closed);
	loop_run(loop);
	CHECK_INT(ended[0], 1);
	CHECK_INT(closed, 1);
	loop_free(loop);
}
