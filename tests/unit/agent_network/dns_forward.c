/* SPDX-License-Identifier: Apache-2.0 */
/* Shares of the queries that wait for an upstream server. */
#include "edge/dns/dns_forward.h"

#include <netinet/in.h>

#include "base/limits.h"
#include "tests/lib/test.h"

static struct loop *loop;
static int ended[2]; /* Queries of each client. */

static void on_done(struct dns_forward_query *q, struct bytes answer)
{
	ended[q->from.bytes[3]]++;
	free(q);
}

static void on_sent(struct loop_later *later)
{
	loop_stop(loop);
}

static void on_closed(void *data)
{
	loop_stop(loop);
}

TEST(dns_forward, one_client_leaves_room_for_the_queries_of_another)
{
	static const uint8_t query[] = {
		0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 'a', 0, 0, 1, 0, 1
	};
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	scoped_fd silent = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct dns_servers servers = { .count = 1 };
	struct loop_later sent = { 0 };
	socklen_t len = sizeof(at);
	struct dns_forward *f;

	CHECK(silent >= 0);
	CHECK_INT(bind(silent, (struct sockaddr *)&at, len), 0);
	CHECK_INT(getsockname(silent, (struct sockaddr *)&at, &len), 0);
	CHECK(ip_from_socket((struct sockaddr *)&at, &servers.ips[0]));
	servers.ports[0] = ntohs(at.sin_port);
	loop = loop_new("dns");
	f = dns_forward_new(loop);
	for (int i = 0; i <= LIMIT_DNS_FORWARDS; i++) {
		struct dns_forward_query *q = NEW(struct dns_forward_query);

		*q = (struct dns_forward_query){
			.query = BYTES(query, sizeof(query)),
			.servers = &servers,
			.from = { .len = 4, .bytes = { 10, 244, 1, i == LIMIT_DNS_FORWARDS } },
			.done = on_done
		};
		dns_forward_send(f, q);
	}
	loop_later(loop, &sent, on_sent);
	loop_run(loop);
	CHECK_INT(ended[0], LIMIT_DNS_FORWARDS / 2);
	CHECK_INT(ended[1], 0);
	dns_forward_close(f, on_closed, NULL);
	loop_run(loop);
	CHECK_INT(ended[1], 1);
	loop_free(loop);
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
					 .from = { .len = 4 },
					 .done = on_done };
	dns_forward_send(f, q);
	dns_forward_close(f, count_closed, &closed);
	loop_run(loop);
	CHECK_INT(ended[0], 1);
	CHECK_INT(closed, 1);
	loop_free(loop);
}
