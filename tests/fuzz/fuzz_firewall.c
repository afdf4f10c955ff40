/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: listings of iptables and nftables. Reading a table always consumes input.
 * Also the user data of sets: what is kept for a host is kept for Tripod too.
 */
#include "agent/network/firewall_listing.h"
#include "agent/network/nft_userdata.h"
#include "tests/fuzz/fuzz.h"

static void check_userdata(struct bytes userdata)
{
	scoped_buf host = { 0 };
	scoped_buf own = { 0 };

	nft_userdata_filter(userdata, NFT_READER_HOST, &host);
	nft_userdata_filter(buf_bytes(&host), NFT_READER_OWN, &own);
	ASSERT(host.len <= userdata.len && bytes_eq(buf_bytes(&host), buf_bytes(&own)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct firewall_listing l = { 0 };
	struct bytes text = BYTES(data, size);

	check_userdata(text);
	firewall_read_iptables(text, &l);
	(void)firewall_accepts_port(&l, PROTOCOL_TCP, 80);
	firewall_listing_deinit(&l);
	for (size_t left = size; firewall_read_nftables(&text, &l); left = text.len) {
		ASSERT(text.len < left);
		firewall_listing_deinit(&l);
	}
	firewall_listing_deinit(&l);
	return 0;
}
