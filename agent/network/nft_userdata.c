/* SPDX-License-Identifier: Apache-2.0 */
/* step: filters attributes, which have one byte for their type and one for the length of their value. */
#include "agent/network/nft_userdata.h"

#define HEADER_BYTES 2

/* From libnftnl's udata.h. The value of a typeof begins with an attribute for the kind of expression. */
enum { SET_KEY_TYPEOF = 3, SET_DATA_TYPEOF = 4, TYPEOF_KIND = 0 };
/* From nftables' expression.h. */
enum { KIND_VERDICT = 1, KIND_PAYLOAD = 7, KIND_EXTHDR, KIND_META, KIND_CT = 12, KIND_CONCAT };

static bool is_understood(struct bytes expression, enum nft_reader reader)
{
	uint32_t kind;

	if (expression.len < HEADER_BYTES + sizeof(kind) || expression.data[0] != TYPEOF_KIND ||
	    expression.data[1] != sizeof(kind))
		return false;
	memcpy(&kind, expression.data + HEADER_BYTES, sizeof(kind));
	switch (kind) {
	case KIND_PAYLOAD:
	case KIND_EXTHDR:
	case KIND_META:
	case KIND_CT:
		return true;
	case KIND_VERDICT:
	case KIND_CONCAT:
		return reader == NFT_READER_OWN;
	default:
		return false;
	}
}

void nft_userdata_filter(struct bytes userdata, enum nft_reader reader, struct buf *out)
{
	for (size_t at = 0; at + HEADER_BYTES <= userdata.len;) {
		const uint8_t *header = userdata.data + at;
		const struct bytes value = BYTES(header + HEADER_BYTES, header[1]);
		const bool is_typeof = header[0] == SET_KEY_TYPEOF || header[0] == SET_DATA_TYPEOF;

		at += HEADER_BYTES + value.len;
		if (at <= userdata.len && (!is_typeof || is_understood(value, reader)))
			buf_add(out, header, HEADER_BYTES + value.len);
	}
}
