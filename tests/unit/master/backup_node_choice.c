/* SPDX-License-Identifier: Apache-2.0 */
/* Which node gets the copies of a master's backups. */
#include "ctrl/volume/backup/choice.h"
#include "tests/lib/test.h"

#define BYTES_NEEDED 100

/* Letters: current, failed, down, without room, in a zone of the masters. */
static struct backup_node make_node(const char *name, int64_t created, const char *traits)
{
	return (struct backup_node){ .name = name,
				     .created = created,
				     .free_bytes = BYTES_NEEDED + (strchr(traits, 'w') == NULL),
				     .is_usable = strchr(traits, 'd') == NULL,
				     .zone = strchr(traits, 'z') != NULL ? "of-master" : "",
				     .is_store = strchr(traits, 'c') != NULL,
				     .has_failed = strchr(traits, 'f') != NULL };
}

static const char *choose(struct backup_node first, struct backup_node second)
{
	const struct backup_node nodes[] = { { "master", "of-master", .is_reader = true },
					     first,
					     second };
	const struct backup_node *n =
		backup_choose_lasting_store(nodes, ARRAY_SIZE(nodes), BYTES_NEEDED);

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

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct backup_node old = make_node("old", 1, cases[i].old),
					 young = make_node("young", 2, cases[i].young);

		CHECK_STR(choose(old, young), cases[i].chosen);
		CHECK_STR(choose(young, old), cases[i].chosen);
	}
}
