/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/nft_child.c, nft_library.c and nft_userdata.c, with a network namespace for each test. */
#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <linux/sockios.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/wait.h>

#include "agent/network/nft_child.h"
#include "agent/network/nft_userdata.h"
#include "base/os/file.h"
#include "net/link/netlink.h"
#include "tests/lib/test.h"
#include "tests/unit/root.h"

#define MESSAGE(type) (NFNL_SUBSYS_NFTABLES << 8 | (type))
#define RAW(literal)  BYTES(literal, sizeof(literal) - 1)
#define TYPE_PORT     13
/* User data of a little-endian machine. */
#define ORDER      "\0\4\2\0\0\0"
#define KEY(kind)  "\3\10\0\4" kind "\0\0\0\1\0"
#define DATA(kind) "\4\10\0\4" kind "\0\0\0\1\0"
#define CONSTANT   "\4"
#define META       "\11"
#define CONCAT     "\15"

TEST(nft_userdata, a_reader_gets_only_expressions_that_it_knows)
{
	const struct {
		struct bytes given, host, own;
	} rows[] = {
		{ RAW(""), RAW(""), RAW("") },
		{ RAW(KEY(CONSTANT) ORDER DATA(CONSTANT)), RAW(ORDER), RAW(ORDER) },
		{ RAW(KEY(CONCAT) DATA(META)), RAW(DATA(META)), RAW(KEY(CONCAT) DATA(META)) },
		{ RAW(ORDER KEY("\77")), RAW(ORDER), RAW(ORDER) },
		{ RAW("\3\0" ORDER), RAW(ORDER), RAW(ORDER) },
		{ RAW(ORDER "\7\5ab"), RAW(ORDER), RAW(ORDER) },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf host = { 0 };
		scoped_buf own = { 0 };

		nft_userdata_filter(rows[i].given, NFT_READER_HOST, &host);
		nft_userdata_filter(rows[i].given, NFT_READER_OWN, &own);
		CHECK(bytes_eq(buf_bytes(&host), rows[i].host));
		CHECK(bytes_eq(buf_bytes(&own), rows[i].own));
	}
}

static struct err *run_own(struct nft_child *c, const char *commands)
{
	scoped_buf out = { 0 };

	return nft_child_run(c, BYTES_STR(commands), NFT_SCOPE_OWN, &out);
}

static struct nft_child start_in_namespace(void)
{
	struct nft_child c = { 0 };

	test_need_root();
	CHECK(unshare(CLONE_NEWNET) == 0);
	CHECK_OK(run_own(&c, "add table ip other; add table ip tripod;"
			     "add set ip tripod ports { type inet_service; }"));
	return c;
}

static void put_message(struct buf *out, uint16_t type, uint16_t flags, struct bytes body)
{
	const struct nfgenmsg family = { NFPROTO_IPV4, NFNETLINK_V0, htons(NFNL_SUBSYS_NFTABLES) };
	const struct nlmsghdr header = { (uint32_t)(sizeof(header) + sizeof(family) + body.len),
					 type, NLM_F_REQUEST | flags };

	buf_add(out, &header, sizeof(header));
	buf_add(out, &family, sizeof(family));
	buf_add(out, body.data, body.len);
}

/* As a program with another version of the library would. */
static void add_foreign_set(uint32_t key_type, struct bytes userdata)
{
	scoped_fd fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
	scoped_buf batch = { 0 };
	scoped_buf set = { 0 };

	netlink_put(&set, NFTA_SET_TABLE, "other", sizeof("other"));
	netlink_put(&set, NFTA_SET_NAME, "knocked", sizeof("knocked"));
	netlink_put_u32(&set, NFTA_SET_ID, htonl(1));
	netlink_put_u32(&set, NFTA_SET_KEY_TYPE, htonl(key_type));
	netlink_put_u32(&set, NFTA_SET_KEY_LEN, htonl(2));
	netlink_put(&set, NFTA_SET_USERDATA, userdata.data, userdata.len);
	put_message(&batch, NFNL_MSG_BATCH_BEGIN, 0, RAW(""));
	put_message(&batch, MESSAGE(NFT_MSG_NEWSET), NLM_F_CREATE, buf_bytes(&set));
	put_message(&batch, NFNL_MSG_BATCH_END, 0, RAW(""));
	CHECK_OK(fd_write(fd, buf_bytes(&batch)));
	CHECK(recv(fd, &(char){ 0 }, 1, MSG_DONTWAIT) < 0); /* Only an error is answered. */
}

TEST(nft_child, a_set_of_a_later_nft_is_listed)
{
	struct nft_child c = start_in_namespace();
	scoped_buf out = { 0 };

	add_foreign_set(TYPE_PORT, RAW(ORDER KEY(CONSTANT)));
	CHECK_OK(nft_child_run(&c, BYTES_STR("list ruleset"), NFT_SCOPE_ALL, &out));
	buf_add_byte(&out, 0);
	CHECK(strstr((const char *)out.data, "set knocked {\n\t\ttype inet_service") != NULL);
	nft_child_stop(&c);
}

TEST(nft_child, a_transaction_does_not_read_the_sets_of_others)
{
	struct nft_child c = start_in_namespace();

	add_foreign_set(63, RAW(ORDER)); /* No nft knows this type. */
	CHECK_OK(run_own(&c, "add element ip tripod ports { 80 }"));
	CHECK_ERR(run_own(&c, "list table ip other"), ERR_IO);
	nft_child_stop(&c);
}

static void count_expressions(void *data, uint16_t type, struct bytes body)
{
	struct bytes u = netlink_attribute(body, sizeof(struct nfgenmsg), NFTA_SET_USERDATA);

	for (size_t at = 0; at < u.len; at += 2u + u.data[at + 1])
		*(int *)data += u.data[at] == 3 || u.data[at] == 4;
}

TEST(nft_child, sets_are_written_without_expressions_that_crash_an_older_nft)
{
	const struct nfgenmsg all = { NFPROTO_IPV4 };
	struct nft_child c = start_in_namespace();
	int count = 0;

	CHECK_OK(run_own(&c, "add map ip tripod a { type ipv4_addr . inet_service : verdict; };"
			     "add map ip tripod b { typeof ct id : meta mark; }"));
	CHECK_OK(netlink_request(NETLINK_NETFILTER, MESSAGE(NFT_MSG_GETSET), true,
				 BYTES(&all, sizeof(all)), count_expressions, &count));
	CHECK_INT(count, 2); /* Those of b. */
	nft_child_stop(&c);
}

static void signal_child(const struct nft_child *c, int number, int state)
{
	CHECK(kill(c->program.pid, number) == 0);
	CHECK(waitid(P_PID, (id_t)c->program.pid, &(siginfo_t){ 0 }, state | WNOWAIT) == 0);
}

TEST(nft_child, a_crash_fails_only_the_transaction_that_runs)
{
	struct nft_child c = start_in_namespace();
	struct err *e;

	signal_child(&c, SIGSTOP, WSTOPPED);
	if (fork() == 0) {
		for (int sent = 0; ioctl(c.program.output, SIOCOUTQ, &sent) == 0 && sent == 0;)
			sched_yield();
		_exit(kill(c.program.pid, SIGKILL));
	}
	e = run_own(&c, "add element ip tripod ports { 80 }");
	CHECK(e != NULL && strstr(e->message, "has crashed (Killed)") != NULL);
	CHECK_ERR(e, ERR_IO);
	CHECK_OK(run_own(&c, "create element ip tripod ports { 80 }"));
	signal_child(&c, SIGKILL, WEXITED);
	CHECK_OK(run_own(&c, "delete element ip tripod ports { 80 }"));
	nft_child_stop(&c);
}
