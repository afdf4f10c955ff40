/* SPDX-License-Identifier: Apache-2.0 */
/* Following an interface, and addresses in configuration files. */
#include <sched.h>

#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "daemon/address/follow_step.h"
#include "daemon/address/rewrite.h"
#include "daemon/address/source.h"
#include "daemon/own_address.h"
#include "tests/lib/test.h"
#include "tests/unit/root.h"

TEST(address, the_default_route_with_the_lowest_metric_decides)
{
	static const struct {
		const char *command;
		bool v6;
		const char *want; /* The address, or a part of the error. */
	} steps[] = {
		{ "ip link add cable up type veth peer name wifi && ip link set wifi up", false,
		  "no IPv4 address" },
		{ "ip address add 192.0.2.1/24 dev cable", false, "192.0.2.1" },
		{ "ip link add cni0 up type bridge && ip address add 10.244.0.1/24 dev cni0", false,
		  "192.0.2.1" },
		{ "ip address add 192.0.2.2/24 dev wifi", false, "192.0.2.1 on cable" },
		{ "ip route add default dev wifi metric 600", false, "192.0.2.2" },
		{ "ip route add default dev cable metric 100", false, "192.0.2.1" },
		{ "ip route add 0.0.0.0/1 dev wifi", false, "192.0.2.1" },
		{ "ip route append default dev wifi metric 100", false, "192.0.2.2 on wifi" },
		{ "ip route add default dev wifi metric 99", false, "192.0.2.2" },
		{ "ip address add 192.0.2.3/24 dev wifi", false, "192.0.2.3 on wifi" },
		{ "ip address add fd00::1/64 dev cable nodad", true, "fd00::1" },
		{ "ip address add fd00::2/64 dev wifi nodad", true, "fd00::2 on wifi" },
		{ "ip -6 route add default dev wifi metric 175", true, "fd00::2" },
		{ "ip -6 route add default dev cable metric 100", true, "fd00::1" },
	};
	scoped_arena a = { 0 };

	test_need_root();
	CHECK(unshare(CLONE_NEWNET) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		scoped_err struct err *e = NULL;
		const char *address = NULL;

		CHECK_INT(system(steps[i].command), 0);
		e = own_address_find(&a, steps[i].v6, &address);
		if (strchr(steps[i].want, ' ') != NULL)
			CHECK(e != NULL && strstr(e->message, steps[i].want) != NULL);
		else
			CHECK_STR(e != NULL ? e->message : address, steps[i].want);
	}
}

TEST(address, another_one_is_taken_only_when_it_lasts)
{
	static const struct {
		uint64_t now_ms;
		struct follow_view view;
		enum follow_action action;
	} steps[] = {
		{ 50000, { .offered = NULL }, FOLLOW_WAIT },
		{ 60000, { .offered = "10.0.0.2" }, FOLLOW_WAIT },
		{ 70000, { .offered = "10.0.0.3" }, FOLLOW_WAIT },
		{ 75000, { .offered = NULL }, FOLLOW_WAIT },
		{ 80000, { .offered = "10.0.0.3" }, FOLLOW_WAIT },
		{ 89999, { .offered = "10.0.0.3" }, FOLLOW_WAIT },
		{ 90000, { .offered = "10.0.0.3", .has_configured = true }, FOLLOW_KEEP },
		{ 90000, { .offered = "10.0.0.3", .other_hardware = true }, FOLLOW_REFUSE },
		{ 90000, { .has_configured = true, .other_hardware = true }, FOLLOW_KEEP },
		{ 90000, { .offered = "10.0.0.3" }, FOLLOW_MOVE },
	};
	struct follow_state state = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		CHECK_INT(follow_step(&state, &steps[i].view, steps[i].now_ms), steps[i].action);
}

TEST(address, entries_of_masters_stay_distinct)
{
	static const struct {
		const char *name, *address, *result;
	} steps[] = {
		{ "a", "1", "a=1 " },     { "b", "2", "a=1 b=2 " }, { "a", "2", "a=2 b=1 " },
		{ "a", "2", "a=2 b=1 " }, { "b", "3", "a=2 b=3 " }, { "c", "3", "a=2 c=3 " },
	};
	struct value config = value_object();
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		const struct value *entry;
		const char *text = "";

		rewrite_master_entry(&a, &config, steps[i].name, steps[i].address);
		for (size_t j = 0; (entry = value_at(value_get(&config, "masters"), j)) != NULL;
		     j++)
			text = arena_printf(&a, "%s%s=%s ", text,
					    value_cstr(&a, value_get(entry, "name")),
					    value_cstr(&a, value_get(entry, "address")));
		CHECK_STR(text, steps[i].result);
	}
}

TEST(address, the_agent_of_a_master_follows_it)
{
	static const char text[] =
		"{\"address\":\"fd00::1,10.0.0.1\",\"masters\":[\"[fd00::11]:7\",\"[fd00::1]:7\"]}";
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value config;

	CHECK_OK(json_parse(&a, BYTES_STR(text), &config));
	rewrite_agent_address(&a, &config, "fd00::2", "10.0.0.2", true);
	json_write(&out, &config);
	CHECK_STR(arena_text(&a, buf_bytes(&out)), "{\"address\":\"fd00::2,10.0.0.2\",\"masters\":["
						   "\"[fd00::11]:7\",\"[fd00::2]:7\"]}");
}

TEST(address, the_source_is_read_or_refused)
{
	static const struct {
		const char *text;
		int mode; /* -1 = refused. */
	} cases[] = {
		{ "fixed\n", ADDRESS_FIXED },
		{ "\xef\xbb\xbf"
		  "Fixed\r\n",
		  ADDRESS_FIXED },
		{ "eth0 52:54:00:AB:cd:56\r\n", ADDRESS_FOLLOWS },
		{ "", -1 },
		{ "\tfixed \r\n\r\n", ADDRESS_FIXED },
		{ "eth0", -1 },
		{ "eth0 52:54:00:12:345:6", -1 },
		{ "enx52540012345652:54:00:12:34:56", -1 },
		{ "eth0 52:54:00", -1 },
		{ "eth0 52:54:00:12:34:56 more", -1 },
		{ "a-name-that-is-too-long 52:54:00:12:34:56", -1 },
	};
	scoped_arena a = { 0 };
	const char *config = arena_printf(&a, "%s/agent.json", test_dir());
	struct address_source source;

	CHECK_OK(address_source_read(&a, config, &source));
	CHECK_INT(source.mode, ADDRESS_UNMANAGED);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_err struct err *e = NULL;

		CHECK_OK(file_write(address_source_beside(&a, config, ADDRESS_SOURCE_FILE),
				    BYTES_STR(cases[i].text), 0644));
		e = address_source_read(&a, config, &source);
		CHECK_INT(e != NULL ? -1 : (int)source.mode, cases[i].mode);
	}
}
