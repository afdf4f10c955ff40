/* SPDX-License-Identifier: Apache-2.0 */
/* step: commands.tbl as an array, and look-ups in it. */
#include "api/machinery/tripod/cluster_network.h"
#include "cli/grammar/grammar.h"
#include "cli/lab_directory/topology.h"

#define SECOND  INT64_C(1000)
#define MINUTE  (60 * SECOND)
#define HOUR    (60 * MINUTE)
#define DAY     (24 * HOUR)
#define LONGEST (INT64_MAX / 1000000) /* The longest duration of the API: 292 years. */

/* clang-format off */
#define FLAG(name, ...)               { name, NULL, __VA_ARGS__, .type = OPTION_FLAG },
#define TEXT(name, value, ...)        { name, value, __VA_ARGS__, .type = OPTION_TEXT },
#define LIST(name, value, ...)        { name, value, __VA_ARGS__, .type = OPTION_LIST },
#define MOMENT(name, ...)             { name, "TIME", __VA_ARGS__, .type = OPTION_MOMENT },
#define NUMBER(name, from, to, ...)   { name, "N", __VA_ARGS__, .min = from, to, OPTION_NUMBER },
#define DURATION(name, from, to, ...) \
	{ name, "DURATION", __VA_ARGS__, .min = from, to, OPTION_DURATION },
#define OPTIONS(...)                  (const struct command_option[]){ __VA_ARGS__ { 0 } }
#define NOUN(name, heading, summary, ...) \
	{ name, heading, summary, NULL, "", "", "", OPTIONS(), __VA_ARGS__ },
#define COMMAND(name, words, function, heading, summary, text, examples, ...) \
	{ name, heading, summary, function, .arguments = words, text, examples, OPTIONS(__VA_ARGS__) },
#define VERB(name, words, function, summary, text, examples, ...) \
	{ name, NULL, summary, function, .arguments = words, text, examples, OPTIONS(__VA_ARGS__) },
#define DISRUPTS(function)            function, .harm = HARM_DISRUPTS
#define DESTROYS(function, how, what) function, .harm = HARM_##how, .loss = what
#define NEEDS(...)
#define EXCLUDES(...)
/* clang-format on */

const struct command commands[] = {
#include "cli/grammar/commands.tbl"
	{ 0 }
};

#undef NOUN
#undef COMMAND
#undef VERB
#undef NEEDS
#undef EXCLUDES
#define NOUN(...)
#define COMMAND(...)
#define VERB(...)
#define NEEDS(...)    { RULE_NEEDS, __VA_ARGS__ },
#define EXCLUDES(...) { RULE_EXCLUDES, __VA_ARGS__ },

const struct option_rule option_rules[] = {
#include "cli/grammar/commands.tbl"
	{ 0 }
};

const struct command *command_find(const char *name)
{
	for (const struct command *c = commands; c->name != NULL; c++) {
		if (strcmp(c->name, name) == 0)
			return c;
	}
	return NULL;
}

bool command_is_below(const struct command *c, const struct command *noun)
{
	size_t len = strcspn(c->name, " ");

	if (noun == NULL)
		return c->name[len] == '\0';
	return c != noun && bytes_eq_str(BYTES(c->name, len), noun->name);
}

const char *command_last_word(const struct command *c)
{
	const char *space = strchr(c->name, ' ');

	return space != NULL ? space + 1 : c->name;
}

const struct command_option *command_option(const struct command *c, const char *name)
{
	for (const struct command_option *o = c->options; o->name != NULL; o++) {
		if (strcmp(o->name, name) == 0)
			return o;
	}
	return NULL;
}

const char *command_argument(struct arena *a, const struct command *c, size_t index)
{
	char *rest = NULL, *word = strtok_r(arena_strdup(a, c->arguments), " ", &rest);

	for (; word != NULL && index > 0 && strstr(word, "...") == NULL; index--)
		word = strtok_r(NULL, " ", &rest);
	return word == NULL ? NULL : arena_text(a, bytes_trim(BYTES_STR(word), "[]."));
}

bool command_needs_installation(const struct command *c, bool has_arguments)
{
	static const char *const without_cluster[] = {
		"backup list",         "backup verify", "certs init",    "certs issue-node",
		"certs issue-witness", "config check",  "config schema", "config reference",
		"completion",          "help",          "version",
	};
	const bool takes_kubeconfig =
		command_option(c, "cluster") != NULL && command_option(c, "context") != NULL;

	if (strcmp(c->name, "upgrade") == 0)
		return !has_arguments;
	for (size_t i = 0; i < ARRAY_SIZE(without_cluster); i++) {
		if (strcmp(c->name, without_cluster[i]) == 0)
			return false;
	}
	return !takes_kubeconfig;
}

bool words_have(const char *list, const char *word)
{
	while (*list != '\0') {
		size_t len = strcspn(list, " |");

		if (bytes_eq_str(BYTES(list, len), word))
			return true;
		list += len + (list[len] != '\0');
	}
	return false;
}
