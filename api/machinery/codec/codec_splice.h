/* SPDX-License-Identifier: Apache-2.0 */
/* codec_protobuf_splice in two steps, for lists, which state the size of an item before it. */
#ifndef API_MACHINERY_CODEC_CODEC_SPLICE_H
#define API_MACHINERY_CODEC_CODEC_SPLICE_H

#include "api/machinery/codec/codec.h"

struct splice_plan {
	size_t bytes; /* Of the result. */
	size_t metadata_bytes;
	struct bytes before, after; /* What surrounds the revision in the message. */
	uint64_t revision;          /* 0: `after` is the whole result. */
};

struct err *codec_splice_plan(struct type t, struct bytes b, uint64_t revision,
			      struct splice_plan *ret) MUST_CHECK;
void codec_splice_write(const struct splice_plan *plan, struct buf *out);

#endif
