/* SPDX-License-Identifier: Apache-2.0 */
/* When the migration runs, what it changes, and what the record of defaults keeps. */
#include "master/settings/migration.h"

#include "api/machinery/codec/yaml.h"
#include "master/settings/defaults.h"
#include "tests/lib/test.h"

#define NEW_BUILD "0.3.0-gb"
#define OLD_BUILD "0.3.0-ga"

TEST(migration, waits_until_no_machine_can_go_back)
{
	static const struct {
		const char *other_version;
		enum rollout_state upgrade;
		enum store_role role;
		bool runs;
	} table[] = {
		{ NEW_BUILD, ROLLOUT_NONE, STORE_LEADER, true },
		{ NEW_BUILD, ROLLOUT_COMPLETE, STORE_LEADER, true },
		{ NEW_BUILD, ROLLOUT_WAITING, STORE_LEADER, true },
		{ NEW_BUILD, ROLLOUT_CANCELED, STORE_LEADER, true },
		{ NEW_BUILD, ROLLOUT_RUNNING, STORE_LEADER, false },
		{ NEW_BUILD, ROLLOUT_CANCELING, STORE_LEADER, false },
		{ NEW_BUILD, ROLLOUT_STOPPED, STORE_LEADER, false },
		{ NEW_BUILD, ROLLOUT_UNKNOWN, STORE_LEADER, false },
		{ NEW_BUILD, ROLLOUT_NONE, STORE_FOLLOWER, false },
		{ OLD_BUILD, ROLLOUT_NONE, STORE_LEADER, false },
		{ OLD_BUILD, ROLLOUT_CANCELED, STORE_LEADER, false },
		{ "", ROLLOUT_NONE, STORE_LEADER, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct store_status st = { .ready = true,
					   .role = table[i].role,
					   .members = { { .version = NEW_BUILD } },
					   .member_count = 2 };
		const struct migration_facts f = { &st, NEW_BUILD, table[i].upgrade,
						   .has_network_binding = true };
		struct migration_plan plan;

		strcpy(st.members[1].version, table[i].other_version);
		plan = migration_step(&f);
		CHECK_INT(plan.writes_record, table[i].runs);
		CHECK_INT(plan.deletes_network_binding, table[i].runs);
	}
}

TEST(migration, brings_back_nothing_that_a_user_has_removed)
{
	static const struct {
		struct migration_facts facts;
		struct migration_plan want;
	} table[] = {
		{ { 0 }, { true, true, true, true, false } },
		{ { .has_ingress_class = true }, { true, false, true, true, false } },
		{ { .has_backup_settings = true }, { true, true, false, true, false } },
		{ { .has_record = true }, { true, false, false, true, false } },
		{ { .has_record = true, .is_current = true }, { 0 } },
		{ { .has_record = true, .is_current = true, .has_network_binding = true },
		  { .deletes_network_binding = true } },
	};
	const struct store_status st = { .ready = true, .role = STORE_LEADER };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct migration_facts f = table[i].facts;
		struct migration_plan plan;

		f.status = &st;
		plan = migration_step(&f);
		CHECK(memcmp(&plan, &table[i].want, sizeof(plan)) == 0);
	}
}

TEST(migration, encrypts_only_afterwards_and_keeps_a_choice)
{
	static const struct {
		const char *recorded;
		bool of_file, before, after;
	} table[] = {
		{ "{}", true, false, true },
		{ "{}", false, false, false },
		{ "{encryptSecrets: false}", true, false, false },
		{ "{encryptSecrets: true}", true, true, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct config file = { .encrypt_secrets = table[i].of_file };
		struct value recorded, layer;
		scoped_arena a = { 0 };

		CHECK_OK(yaml_parse(&a, BYTES_STR(table[i].recorded), &recorded));
		layer = defaults_layer(&a, &file, &recorded);
		CHECK(!defaults_are_current(&recorded));
		CHECK_INT(value_true(value_get(&layer, "encryptSecrets")), table[i].before);
		CHECK(value_true(value_get(&layer, "fastFailover")));

		recorded = defaults_record(&a, &file, &recorded);
		layer = defaults_layer(&a, &file, &recorded);
		CHECK(defaults_are_current(&recorded));
		CHECK_INT(value_true(value_get(&layer, "encryptSecrets")), table[i].after);
		CHECK(value_is(value_get(&recorded, "historyRetention"), "24h"));
	}
}
