/* SPDX-License-Identifier: Apache-2.0 */
/* Messages of neighbour discovery. */
#include "net/ndp.h"
#include "tests/lib/test.h"

static const uint8_t address[16] = { 0xfd, [15] = 0x50 }, client[16] = { 0xfd, [15] = 0x77 },
		     nobody[16], mac[6] = { 2, 0, 0, 0, 0, 9 };

/* RFC 1071: the sum with the checksum in it has only ones. */
static uint32_t sum_message(const uint8_t *packet)
{
	uint32_t sum = 32 + 58; /* Length and protocol of the pseudo-header. */

	for (size_t i = 8; i < NDP_ADVERTISEMENT_BYTES; i += 2)
		sum += (uint32_t)packet[i] << 8 | packet[i + 1];
	return (sum & 0xffff) + (sum >> 16);
}

TEST(ndp, an_advertisement_answers_a_neighbour_or_all)
{
	uint8_t m[NDP_ADVERTISEMENT_BYTES];

	ndp_write_advertisement(address, client, mac, m);
	CHECK_INT(sum_message(m), 0xffff);
	CHECK(memcmp(m + 8, address, 16) == 0 && memcmp(m + 24, client, 16) == 0);
	CHECK_INT(m[7], 255);   /* Hop limit */
	CHECK_INT(m[40], 136);  /* Type */
	CHECK_INT(m[44], 0x60); /* Solicited, override */
	CHECK(memcmp(m + 48, address, 16) == 0 && memcmp(m + 66, mac, 6) == 0);
	ndp_write_advertisement(address, nobody, mac, m);
	CHECK_INT(sum_message(m), 0xffff);
	CHECK(m[24] == 0xff && m[25] == 2 && m[39] == 1);
	CHECK_INT(m[44], 0x20);
}

TEST(ndp, only_valid_solicitations_are_accepted)
{
	static const struct {
		size_t at;
		uint8_t byte;
	} faults[] = { { 6, 17 }, { 7, 254 }, { 40, 136 }, { 41, 1 }, { 48, 0xff } };
	uint8_t packet[64] = { 0x60, [5] = 24, [6] = 58, [7] = 255, [40] = 135 };
	struct ndp_solicitation s;

	memcpy(packet + 8, client, 16);
	memcpy(packet + 48, address, 16);
	CHECK(ndp_parse_solicitation(BYTES(packet, sizeof(packet)), &s));
	CHECK(memcmp(s.target, address, 16) == 0 && memcmp(s.sender, client, 16) == 0);
	CHECK(!ndp_parse_solicitation(BYTES(packet, sizeof(packet) - 1), &s));
	for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
		uint8_t before = packet[faults[i].at];

		packet[faults[i].at] = faults[i].byte;
		CHECK(!ndp_parse_solicitation(BYTES(packet, sizeof(packet)), &s));
		packet[faults[i].at] = before;
	}
}
