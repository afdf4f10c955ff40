/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/ingress/live: the commands that change the files of a running HAProxy. */
#include "agent/network/ingress/live/draining.h"
#include "agent/network/ingress/live/lists.h"
#include "agent/network/ingress/live/loaded.h"
#include "agent/network/ingress/live/maps.h"
#include "agent/network/ingress/live/process.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define FILE_OF(kind, name, text)                                                                  \
	{                                                                                          \
		name, BYTES_STR(text), INGRESS_FILE_##kind                                         \
	}

/* Ends the commands, and returns them as "line: payload;". */
static const char *describe(struct arena *a, struct ingress_commands *commands)
{
	scoped_buf text = { 0 };

	for (size_t i = 0; i < commands->count; i++) {
		buf_add_str(&text, commands->items[i].line);
		if (commands->items[i].payload.len > 0)
			buf_printf(&text, ": %.*s", BYTES_ARGS(commands->items[i].payload));
		buf_add_byte(&text, ';');
	}
	ingress_commands_deinit(commands);
	return arena_text(a, buf_bytes(&text));
}

TEST(live_map, retired_entries_remain_for_the_grace_period)
{
	static const struct {
		unsigned periods;
		const char *entries, *want;
	} steps[] = {
		{ 0, "a 1\n", "" },
		{ 0, "b 2\nc 3  \n", "add map @0 m: b 2\nc 3;" },
		{ 0, "a 1\nb 2\n", "" },
		{ 1, "a 1\n", "" },
		{ 2, "a 1\n",
		  "prepare map m;add map @1 m: a 1;add map @1 m: b 2;commit map @1 m;" },
		{ 2, "a 1\nb 22\n", "prepare map m;add map @2 m: a 1\nb 22;commit map @2 m;" },
		{ 3, "", "" },
		{ 4, "", "" },
		{ 5, "", "prepare map m;commit map @3 m;" },
	};
	struct ingress_commands commands = { 0 };
	scoped_arena a = { 0 };
	struct live_map m;

	live_map_init(&m, "m", BYTES_STR("a 1\n"));
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		live_map_retire_others(&m, BYTES_STR(steps[i].entries),
				       steps[i].periods * INGRESS_GRACE_MS, &commands);
		CHECK_STR(describe(&a, &commands), steps[i].want);
	}
	CHECK_INT(m.sweep_ms, 0);
	live_map_deinit(&m);
}

TEST(live_map, the_first_entries_are_committed_twice)
{
	struct ingress_commands commands = { 0 };
	scoped_arena a = { 0 };
	struct live_map m;

	live_map_init(&m, "m", BYTES_STR(""));
	live_map_replace(&m, BYTES_STR("a 1\n"), &commands);
	CHECK_STR(describe(&a, &commands), "prepare map m;add map @1 m: a 1;commit map @1 m;"
					   "prepare map m;add map @2 m: a 1;commit map @2 m;");
	live_map_deinit(&m);
}

TEST(live_map, a_flood_of_changes_needs_bounded_memory)
{
	struct ingress_commands commands = { 0 };
	struct live_map m;

	live_map_init(&m, "m", BYTES_STR(""));
	for (int i = 0; i < 100; i++) {
		scoped_free char *entries = mem_printf("a%d %050000d\nb%d %050000d\n", i, 0, i, 0);

		live_map_retire_others(&m, BYTES_STR(entries), 0, &commands);
		CHECK(m.young.len + m.old.len < 3000000);
		CHECK(i == 0 || m.young.len > 0);
		ingress_commands_deinit(&commands);
	}
	live_map_deinit(&m);
}

TEST(ingress_loaded, what_is_referred_to_comes_first_and_goes_last)
{
	const struct ingress_file before[] = {
		FILE_OF(MAP, "wild", "y Y\n"),
		FILE_OF(HOSTS, "hosts", "a.x A\n"),
		FILE_OF(RULES, "rules", "A/ 1\n"),
		FILE_OF(CERTIFICATE_LIST, "list", "d !*\na a.x\n"),
		FILE_OF(CERTIFICATE, "d", "D1"),
		FILE_OF(CERTIFICATE, "a", "A"),
	};
	const struct ingress_file after[] = {
		FILE_OF(MAP, "wild", "x W\n"),
		FILE_OF(HOSTS, "hosts", "b.x B\n"),
		FILE_OF(RULES, "rules", "B/ 2\nW/ 3\n"),
		FILE_OF(CERTIFICATE_LIST, "list", "d !*\nw *.x\n"),
		FILE_OF(CERTIFICATE, "d", "D2"),
		FILE_OF(CERTIFICATE, "w", "W"),
	};
	struct ingress_commands commands = { 0 };
	struct ingress_loaded loaded;
	scoped_arena a = { 0 };

	ingress_loaded_init(&loaded, before, ARRAY_SIZE(before));
	CHECK(ingress_loaded_find_obstacle(&loaded, after, ARRAY_SIZE(after)) == NULL);
	ingress_loaded_change(&loaded, after, ARRAY_SIZE(after), 7, &commands);
	CHECK_STR(describe(&a, &commands),
		  "set ssl cert d: D2;commit ssl cert d;"
		  "new ssl cert w;set ssl cert w: W;commit ssl cert w;"
		  "add ssl crt-list list: w *.x;"
		  "add map @0 rules: B/ 2\nW/ 3;"
		  "prepare map hosts;add map @1 hosts: b.x B\na.x A;commit map @1 hosts;"
		  "prepare map wild;add map @1 wild: x W;commit map @1 wild;"
		  "prepare map hosts;add map @2 hosts: b.x B;commit map @2 hosts;"
		  "del ssl crt-list list a:2;del ssl cert a;");
	CHECK_INT(ingress_loaded_due_ms(&loaded), 7 + INGRESS_GRACE_MS);
	ingress_loaded_change(&loaded, after, ARRAY_SIZE(after), 8, &commands);
	CHECK_STR(describe(&a, &commands), "");
	ingress_loaded_change(&loaded, before, ARRAY_SIZE(before), 9, &commands);
	CHECK(strstr(describe(&a, &commands), "del ssl crt-list list w:3;del ssl cert w;") != NULL);
	ingress_loaded_deinit(&loaded);
}

TEST(ingress_loaded, some_files_need_a_new_process)
{
	scoped_free char *huge = mem_printf("%070000d", 0);
	const struct ingress_file before[] = {
		FILE_OF(FIXED, "ca", "CA"),
		FILE_OF(CERTIFICATE_LIST, "list", "d !*\na [ca-file ca] a.x\n"),
	};
	const struct ingress_file obstacles[] = {
		FILE_OF(FIXED, "ca", "another"),
		FILE_OF(MAP, "unknown", ""),
		FILE_OF(CERTIFICATE, "huge", huge),
		FILE_OF(CERTIFICATE_LIST, "list", "e !*\na [ca-file ca] a.x\n"),
		FILE_OF(CERTIFICATE_LIST, "list", "d !*\na [ca-file ca] a.x b.x\n"),
		FILE_OF(CERTIFICATE_LIST, "list", "d !*\na a.x\n"),
	};
	struct ingress_loaded loaded;

	ingress_loaded_init(&loaded, before, ARRAY_SIZE(before));
	CHECK(ingress_loaded_find_obstacle(&loaded, before, ARRAY_SIZE(before)) == NULL);
	for (size_t i = 0; i < ARRAY_SIZE(obstacles); i++)
		CHECK(ingress_loaded_find_obstacle(&loaded, &obstacles[i], 1) == obstacles[i].name);
	ingress_loaded_deinit(&loaded);
}

TEST(live_list, many_deleted_lines_need_a_new_process)
{
	const struct bytes contents[] = { BYTES_STR("d !*\na a.x\n"), BYTES_STR("d !*\nb b.x\n") };
	struct ingress_commands commands = { 0 };
	struct live_list list;

	live_list_init(&list, "list", contents[1]);
	for (int i = 0; i <= 1000; i++) {
		CHECK(live_list_can_change(&list, contents[i % 2]));
		live_list_extend(&list, contents[i % 2], &commands);
		live_list_trim(&list, &commands);
	}
	CHECK(!live_list_can_change(&list, contents[1]));
	ingress_commands_deinit(&commands);
	live_list_deinit(&list);
}

static const struct services no_services;

static const struct ingress_backend_slots *get_only_backend(const struct ingress_slots *slots)
{
	scoped_free char *text = mem_text(buf_bytes(&slots->pools.current));
	char *end;
	const size_t number = strtoul(text + strlen("p b"), &end, 10);

	CHECK_STR(end, "\n");
	return &slots->backends[number];
}

TEST(ingress_slots, a_pool_whose_kind_changes_leads_to_its_new_backend)
{
	struct ingress_pool pool = { .name = "p", .service = "n/s", .port = "80", .cookie = "a" };
	const struct ingress_routes routes = { .pools = &pool, .pool_count = 1 };
	struct ingress_slots first, second;

	ingress_slots_make(&first, &routes, &(struct ingress_slots){ 0 }, &no_services, 0);
	pool.cookie = "b";
	ingress_slots_make(&second, &routes, &first, &no_services, 0);
	CHECK_STR(get_only_backend(&second)->pool.cookie, "b");
	ingress_slots_deinit(&first);
	ingress_slots_deinit(&second);
}

TEST(ingress_slots, the_last_endpoint_beside_an_avoided_one_has_two_servers)
{
	struct ingress_pool pool = { .name = "p", .service = "n/wide", .port = "1" };
	const struct ingress_routes routes = { .pools = &pool, .pool_count = 1 };
	const struct ingress_backend_slots *b;
	struct ingress_commands commands = { 0 };
	struct ingress_slots slots;
	struct proxy_world w;
	struct cidr dead;

	proxy_world_init(&w, NULL);
	proxy_world_put_wide(&w, "", "TCP", 1, 2);
	ingress_slots_make(&slots, &routes, &(struct ingress_slots){ 0 }, &w.services, 0);
	b = get_only_backend(&slots);
	dead = cidr_of_ip(&b->slots[0].address);
	services_set_avoided(&w.services, &dead, 1);
	ingress_slots_update(&slots, &w.services, 0, &commands);
	CHECK(ip_eq(&b->slots[0].address, &b->slots[1].address));
	CHECK(!ip_eq(&b->slots[0].address, &dead.ip));
	describe(&w.arena, &commands);
	ingress_slots_update(&slots, &w.services, 0, &commands);
	CHECK_STR(describe(&w.arena, &commands), "");
	services_set_avoided(&w.services, NULL, 0);
	ingress_slots_update(&slots, &w.services, 0, &commands);
	CHECK(ip_eq(&b->slots[1].address, &dead.ip));
	ingress_commands_deinit(&commands);
	ingress_slots_deinit(&slots);
	proxy_world_deinit(&w);
}

TEST(ingress_slots, a_backend_that_verifies_pods_starts_with_a_server)
{
	struct ingress_pool pool = {
		.name = "p", .service = "n/s", .port = "80", .hostname = "h", .authorities = "ca"
	};
	const struct ingress_routes routes = { .pools = &pool, .pool_count = 1 };
	struct ingress_slots slots;

	ingress_slots_make(&slots, &routes, &(struct ingress_slots){ 0 }, &no_services, 0);
	CHECK_INT(get_only_backend(&slots)->count, 1);
	ingress_slots_deinit(&slots);
}

TEST(ingress_process, outlasts_the_use_of_its_features_but_no_refused_change)
{
	const struct config_agent keys = { .ingress_http = 80 };
	const struct ingress_settings settings = { .keys = &keys, .logins = "l", .socket = "/s" };
	const struct ingress_routes all = { .has_ingresses = true,
					    .has_patterns = true,
					    .has_options = true,
					    .has_auth = true,
					    .has_guards = true,
					    .has_acme = true,
					    .prefixes.v4[24] = true };
	struct ingress_routes plain = { .has_ingresses = true };
	scoped_buf config = { 0 };
	struct ingress_process p;

	ingress_process_init(&p, &settings, &all, &(struct ingress_process){ 0 }, &no_services, 0,
			     &config);
	CHECK(ingress_process_find_obstacle(&p, &settings, &plain, &no_services) != NULL);
	ingress_process_keep_features(&p, &plain);
	CHECK(ingress_process_find_obstacle(&p, &settings, &plain, &no_services) == NULL);
	p.knowledge = INGRESS_KNOWS_SERVERS;
	CHECK(ingress_process_find_obstacle(&p, &settings, &plain, &no_services) != NULL);
	ingress_process_deinit(&p);
}

TEST(ingress_command, only_the_expected_answer_is_a_success)
{
	static const struct {
		const char *expected, *answer;
		bool want;
	} cases[] = {
		{ "", "\n", true },
		{ "", "", false },
		{ "", "No such server.\n\n", false },
		{ "Success!", "Committing a.pem.\nSuccess!\n\n", true },
		{ "Success!", "Committing a.pem\nFailed!\n\n", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct ingress_command command = { .expected = cases[i].expected };

		CHECK(ingress_command_succeeded(&command, BYTES_STR(cases[i].answer)) ==
		      cases[i].want);
	}
}

static void add_endpoints(struct proxy_world *w, const char *ns, int first, int second)
{
	proxy_world_put_slice(
		w, arena_printf(&w->arena,
				"{'metadata':{'namespace':'%s','name':'s','labels':{"
				"'kubernetes.io/service-name':'s'}},'addressType':'IPv4',"
				"'endpoints':[{'addresses':['10.1.0.%d']},"
				"{'addresses':['10.1.0.%d']}]}",
				ns, first, second));
}

TEST(draining, ends_a_process_of_the_namespace_that_keeps_the_most)
{
	static const struct {
		const char *peers[4]; /* Of each process: a digit for each connection. */
		size_t want;
	} cases[] = {
		{ { "1", "333", "33", "333" }, 2 },
		{ { "1", "3333", "44", "9" }, 2 }, /* Different pods of one namespace. */
		{ { "13", "13", "13", "3333" }, 3 },
		{ { "3", "3", "", "3" }, 2 },
		{ { "1", "777", "888", "99" }, 3 }, /* Unknown peers. */
		{ { "5", "666", "66", "666" }, 2 }, /* c names the pod of d. */
		{ { "13", "11", "13", "333" }, 1 },
	};
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	add_endpoints(&w, "a", 1, 2);
	add_endpoints(&w, "b", 3, 4);
	add_endpoints(&w, "c", 5, 6);
	add_endpoints(&w, "d", 5, 10);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct draining d = { .count = ARRAY_SIZE(cases[i].peers) };

		for (size_t p = 0; p < d.count; p++) {
			d.sockets[p] = strlen(cases[i].peers[p]);
			for (const char *c = cases[i].peers[p]; *c != '\0'; c++) {
				const struct ip peer = {
					.len = 4, .bytes = { 10, 1, 0, (uint8_t)(*c - '0') }
				};

				draining_add_peer(&d, p, &peer);
			}
		}
		CHECK(draining_choose(&d, &w.services) == cases[i].want);
		draining_deinit(&d);
	}
	proxy_world_deinit(&w);
}
