/* SPDX-License-Identifier: Apache-2.0 */
/* net/conn/tcp_probe.c, on loopback. */
#include "net/conn/tcp_probe.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/lib/test.h"
#include "tests/unit/root.h"

enum peer { LISTENS, REFUSES, DROPS };

struct outcome {
	struct loop *loop;
	int results;
	bool answered;
};

static void on_result(void *data, const char *name, bool answered)
{
	struct outcome *o = data;

	CHECK_STR(name, "peer");
	o->results++;
	o->answered = answered;
	loop_stop(o->loop);
}

static int open_peer(enum peer peer, struct address *ret)
{
	static struct sock_filter drop[] = { BPF_STMT(BPF_RET | BPF_K, 0) };
	const struct sock_fprog program = { ARRAY_SIZE(drop), drop };
	struct sockaddr_in own = { .sin_family = AF_INET,
				   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t len = sizeof(own);
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	if (peer == DROPS)
		test_need_root(); /* For a filter on a TCP socket. */
	CHECK(fd >= 0);
	CHECK(bind(fd, (struct sockaddr *)&own, len) == 0);
	CHECK(getsockname(fd, (struct sockaddr *)&own, &len) == 0);
	CHECK(peer == REFUSES || listen(fd, 8) == 0);
	CHECK(peer != DROPS ||
	      setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) == 0);
	CHECK_OK(address_from_host("127.0.0.1", ntohs(own.sin_port), ret));
	return fd;
}

static bool is_answered(enum peer peer)
{
	struct outcome o = { .loop = loop_new("test") };
	struct tcp_probes *probes = NULL;
	struct address to;
	int fd = open_peer(peer, &to);

	CHECK_OK(tcp_probes_open(o.loop, on_result, &o, &probes));
	CHECK_OK(tcp_probes_send(probes, "peer", &to));
	CHECK_INT(o.results, 0);
	loop_run(o.loop);
	CHECK_INT(o.results, 1);
	CHECK_INT(tcp_probes_running(probes), 0);
	/* One that still runs is freed by the close. */
	CHECK_OK(tcp_probes_send(probes, "peer", &to));
	tcp_probes_close(probes);
	loop_free(o.loop);
	close(fd);
	return o.answered;
}

TEST(tcp_probe, a_kernel_answers_for_a_program_that_hangs)
{
	CHECK(is_answered(LISTENS));
}

TEST(tcp_probe, a_kernel_answers_for_a_program_that_has_ended)
{
	CHECK(is_answered(REFUSES));
}

TEST(tcp_probe, dropped_packets_are_no_answer)
{
	CHECK(!is_answered(DROPS));
}
