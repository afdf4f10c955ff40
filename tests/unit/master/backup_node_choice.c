/* SPDX-License-Identifier: Apache-2.0 */
/* Which node gets the copies of a master's backups. */
#include "master/backup/node_choice.h"
#include "tests/lib/test.h"

#define BYTES_NEEDED 100

/* Letters: current, failed, down, without room, in a zone of the masters. */
static struct backup_candidate make_node(const char *name, int64_t created, const char *traits)
{
	return (struct backup_candidate){ .name = name,
					  .created = created,
					  .free_bytes =
						  BYTES_NEEDED + (strchr(traits, 'w') == NULL),
					  .is_ready = strchr(traits, 'd') == NULL,
					  .shares_zone = strchr(traits, 'z') != NULL,
					  .is_current = strchr(traits, 'c') != NULL,
					  .has_failed = strchr(traits, 'f') != NULL };
}

static const char *choose(const struct backup_candidate *nodes, size_t count)
{
	const struct backup_candidate *n = backup_choose_node(nodes, count, BYTES_NEEDED);

	return n != NULL ? n->name : "none";
}

TEST(backup_node_choice, follows_the_rules_in_any_order_of_the_nodes)
{
	static const struct {
		const char *old, *young, *chosen;
	} cases[] = {
		{ "", "", "old" },        { "z", "", "young" },  { "z", "z", "old" },
		{ "d", "z", "young" },    { "w", "z", "young" }, { "f", "z", "young" },
		{ "d", "w", "none" },     { "", "cz", "young" }, { "", "cdw", "young" },
		{ "z", "cf", "old" },     { "f", "cf", "old" },  { "d", "cf", "young" },
		{ "w", "cfdw", "young" },
	};

	CHECK_STR(choose(&(struct backup_candidate){ 0 }, 0), "none");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct backup_candidate old = make_node("old", 1, cases[i].old),
					      young = make_node("young", 2, cases[i].young);

		CHECK_STR(choose((struct backup_candidate[]){ old, young }, 2), cases[i].chosen);
		CHECK_STR(choose((struct backup_candidate[]){ young, old }, 2), cases[i].chosen);
	}
}
