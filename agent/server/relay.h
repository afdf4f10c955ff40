/* SPDX-License-Identifier: Apache-2.0 */
/* exec and attach through the streaming server of a CRI runtime. */
#ifndef AGENT_SERVER_RELAY_H
#define AGENT_SERVER_RELAY_H

#include "agent/server/remote.h"
#include "agent/server/spdy.h"

/* Takes over the exchange, and copies the rest. command NULL: attach. */
void relay_begin(struct agent_server *s, struct http_exchange *x,
		 const struct remote_options *options, const char *id, const char *const *command);

/* ---- relay_frames.c (pure): the client's side of SPDY/3.1, with a stream for each channel ---- */
void relay_write_open(struct spdy_headers *h, enum remote_channel c, struct buf *out);
void relay_write_data(enum remote_channel c, struct bytes part, bool last, struct buf *out);

struct relay_reader {
	uint8_t head[8];
	size_t head_len, left;
};
/* Consumes input up to the next part of a channel's data. False: all is consumed without one. */
bool relay_read(struct relay_reader *r, struct bytes *input, enum remote_channel *ret_channel,
		struct bytes *ret_part);

#endif
