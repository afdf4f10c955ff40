/* SPDX-License-Identifier: Apache-2.0 */
/* Default verdicts and accepted ports in listings of iptables and nftables. */
#include "agent/network/firewall_listing.h"

#include "tests/lib/test.h"

#define OURS "-m connmark --mark 0x1000/0x1000 -m comment --comment tripod -j ACCEPT\n"

TEST(firewall_listing, what_closes_a_chain_of_iptables)
{
	static const struct {
		const char *text;
		bool policy_drops, rule_drops, has_rule;
	} table[] = {
		{ "-P FORWARD ACCEPT\n-A FORWARD -s 10.0.0.1/32 -j DROP\n", false, false, false },
		{ "-P FORWARD DROP\n-A FORWARD -j DOCKER-USER\n-A INPUT " OURS, true, false,
		  false },
		{ "-P FORWARD DROP\n-A FORWARD " OURS, true, false, true },
		{ "-A FORWARD -j REJECT --reject-with x\n-A FORWARD " OURS, false, true, true },
		{ "-A FORWARD " OURS "-A FORWARD -j DROP", false, false, true },
		{ "-A FORWARD " OURS "-A ufw6-reject-forward -j REJECT\n", false, true, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct firewall_listing l = { 0 };

		firewall_read_iptables(BYTES_STR(table[i].text), &l);
		CHECK_INT(l.chains[FIREWALL_FORWARD].policy_drops, table[i].policy_drops);
		CHECK_INT(l.chains[FIREWALL_FORWARD].rule_drops, table[i].rule_drops);
		CHECK_INT(l.chains[FIREWALL_FORWARD].has_rule, table[i].has_rule);
		firewall_listing_deinit(&l);
	}
}

TEST(firewall_listing, ports_of_ufw)
{
	struct firewall_listing l = { 0 };

	firewall_read_iptables(
		BYTES_STR("-P INPUT DROP\n-A INPUT -j ufw-before-input\n"
			  "-A ufw-user-input -p tcp -m multiport --dports 80,2379:2380 -j ACCEPT\n"
			  "-A ufw-user-input -p tcp -m tcp --dport 443 -j DROP\n"
			  "-A ufw-user-output -p tcp -m tcp --dport 6443 -j ACCEPT\n"),
		&l);
	CHECK(l.kind == FIREWALL_UFW && !l.trusts_sources);
	CHECK(firewall_accepts_port(&l, PROTOCOL_TCP, 80) &&
	      firewall_accepts_port(&l, PROTOCOL_TCP, 2380));
	CHECK(!firewall_accepts_port(&l, PROTOCOL_UDP, 80));
	CHECK(!firewall_accepts_port(&l, PROTOCOL_TCP, 443) &&
	      !firewall_accepts_port(&l, PROTOCOL_TCP, 6443));
	firewall_listing_deinit(&l);
}

TEST(firewall_listing, tables_of_nftables)
{
	struct bytes text = BYTES_STR(
		"table ip filter {\nchain FORWARD {\ntype filter hook forward priority 0; policy "
		"drop;\n}\n}\n"
		"table inet mine {\nchain in {\ntype filter hook input priority 0; policy drop;\n"
		"ct mark & 0x00001000 != 0x00000000 accept\ntcp dport { 22, 2379-2380 } accept\n}\n"
		"chain through {\ntype filter hook forward priority 0; policy accept;\n"
		"tcp dport 80 accept\ncounter packets 1 bytes 2 drop\n}\n}\n"
		"table inet firewalld {\nchain filter_INPUT_ZONES {\n"
		"ip saddr 10.0.0.0/8 goto filter_IN_trusted\n}\n}\n");
	struct firewall_listing l = { 0 };

	CHECK(firewall_read_nftables(&text, &l) && !l.chains[FIREWALL_FORWARD].policy_drops);
	firewall_listing_deinit(&l);
	CHECK(firewall_read_nftables(&text, &l));
	CHECK_STR(l.table, "inet mine");
	CHECK(l.chains[FIREWALL_INPUT].policy_drops && l.chains[FIREWALL_INPUT].has_rule);
	CHECK(l.chains[FIREWALL_FORWARD].rule_drops);
	CHECK_STR(l.chains[FIREWALL_FORWARD].name, "through");
	CHECK(firewall_accepts_port(&l, PROTOCOL_TCP, 2379) &&
	      !firewall_accepts_port(&l, PROTOCOL_TCP, 80));
	firewall_listing_deinit(&l);
	CHECK(firewall_read_nftables(&text, &l) && l.kind == FIREWALL_FIREWALLD &&
	      l.trusts_sources);
	firewall_listing_deinit(&l);
	CHECK(!firewall_read_nftables(&text, &l));
}
