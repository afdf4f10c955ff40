/* SPDX-License-Identifier: Apache-2.0 */
/* io: nfnetlink_log, the kernel's side of the nftables statement `log group`. */
#include "agent/network/reach/packet_log.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <linux/netlink.h>

#include "net/link/netlink.h"

#define MESSAGE(type) (NFNL_SUBSYS_ULOG << 8 | (type))
#define COPIED_BYTES  80 /* An IPv4 header with options, and that of TCP. */
/* Batches bound the wake-ups of a node that talks to many others. The kernel's unit is 10 ms. */
#define BATCH_TIME    1
#define BATCH_PACKETS 64

struct reader {
	packet_log_fn *fn;
	void *data;
};

static void write_request(struct buf *out)
{
	const struct nfgenmsg group = { .version = NFNETLINK_V0,
					.res_id = htons(PACKET_LOG_GROUP) };
	const struct nfulnl_msg_config_cmd bind = { NFULNL_CFG_CMD_BIND };
	const struct nfulnl_msg_config_mode mode = { .copy_range = htonl(COPIED_BYTES),
						     .copy_mode = NFULNL_COPY_PACKET };
	struct nlmsghdr header = { .nlmsg_type = MESSAGE(NFULNL_MSG_CONFIG),
				   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK };
	scoped_buf body = { 0 };

	buf_add(&body, &group, sizeof(group));
	netlink_put(&body, NFULA_CFG_CMD, &bind, sizeof(bind));
	netlink_put(&body, NFULA_CFG_MODE, &mode, sizeof(mode));
	netlink_put_u32(&body, NFULA_CFG_TIMEOUT, htonl(BATCH_TIME));
	netlink_put_u32(&body, NFULA_CFG_QTHRESH, htonl(BATCH_PACKETS));
	header.nlmsg_len = (uint32_t)(sizeof(header) + body.len);
	buf_add(out, &header, sizeof(header));
	buf_add(out, body.data, body.len);
}

struct err *packet_log_open(int *ret_fd)
{
	scoped_buf request = { 0 };
	scoped_fd fd = -1;
	struct {
		struct nlmsghdr header;
		int status;
	} answer;

	TRY(netlink_open(NETLINK_NETFILTER, &fd));
	write_request(&request);
	if (send(fd, request.data, request.len, 0) < 0)
		return err_errno(errno, "cannot send a netlink request");
	/* Reports of a previous run's table may come before the answer. */
	while (recv(fd, &answer, sizeof(answer), 0) == sizeof(answer)) {
		if (answer.header.nlmsg_type != NLMSG_ERROR)
			continue;
		if (answer.status != 0)
			return err_errno(-answer.status,
					 "the kernel lacks nfnetlink_log, or another program "
					 "reads its group %d",
					 PACKET_LOG_GROUP);
		break;
	}
	*ret_fd = fd;
	fd = -1;
	return NULL;
}

static void on_message(void *data, uint16_t type, struct bytes body)
{
	const struct reader *r = data;
	struct segment packet;

	if (type == MESSAGE(NFULNL_MSG_PACKET) &&
	    segment_parse(netlink_attribute(body, sizeof(struct nfgenmsg), NFULA_PAYLOAD), &packet))
		r->fn(r->data, netlink_text(body, sizeof(struct nfgenmsg), NFULA_PREFIX), &packet);
}

void packet_log_read(int fd, packet_log_fn *fn, void *data)
{
	netlink_read(fd, on_message, &(struct reader){ fn, data });
}
