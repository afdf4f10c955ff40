/* SPDX-License-Identifier: Apache-2.0 */
/* step: translates the command lines of earlier releases by aliases.tbl. */
#include "cli/grammar/grammar.h"
#include "cli/lab_directory/cluster.h"

#define ANY (-1)

static const struct alias {
	enum { ALIAS_KEPT, ALIAS_MOVED, ALIAS_RENAMED, ALIAS_RELEASED } kind;
	const char *former, *present;
	const char *verb; /* Of a KEPT row: all of them. */
	const char *options;
	enum { USUAL, LAB_FIRST, LAB_ONLY } cluster;
	int argument_count;
	const char *effect;
} aliases[] = {
#define KEPT(commands, verbs, ignored, cluster)                                                    \
	{ ALIAS_KEPT, commands, NULL, verbs, ignored, cluster },
#define MOVED(command, count, noun, verb, ignored, effect, cluster)                                \
	{ ALIAS_MOVED, command, noun, verb, ignored, cluster, count, effect },
#define RENAMED(former, present) { ALIAS_RENAMED, former, present },
#define RELEASED(command, names) { ALIAS_RELEASED, command, .options = (names) },
#include "cli/grammar/aliases.tbl"
};

/* The next row of this kind for a former name. `after` NULL: the first one. */
static const struct alias *find_row(const struct alias *after, unsigned kind, const char *former)
{
	for (const struct alias *r = after != NULL ? after + 1 : aliases;
	     r < aliases + ARRAY_SIZE(aliases); r++) {
		if (r->kind == kind && words_have(r->former, former))
			return r;
	}
	return NULL;
}

const char *aliases_noun(const char *word)
{
	const struct alias *r = find_row(NULL, ALIAS_MOVED, word);

	return r != NULL ? r->present : word;
}

const char *aliases_successor(const struct command *c, const char *name)
{
	for (const struct alias *r = NULL; (r = find_row(r, ALIAS_RENAMED, name)) != NULL;) {
		if (command_option(c, r->present) != NULL)
			return r->present;
	}
	return NULL;
}

/* Returns how many of the names begin with `start`, and the last of them. */
static size_t count_abbreviated(char *names, const char *start, const char **ret)
{
	size_t count = 0;

	for (const char *name; (name = strsep(&names, " ")) != NULL;) {
		if (strncmp(name, start, strlen(start)) == 0) {
			*ret = name;
			count++;
		}
	}
	return count;
}

const char *aliases_option(struct arena *a, const char *command, const char *typed)
{
	const char *name = strcmp(typed, "-d") == 0   ? "dir"
			   : strcmp(typed, "-c") == 0 ? "config"
						      : typed + 2;
	const char *found = NULL;
	size_t count = 0;

	for (const struct alias *r = NULL; (r = find_row(r, ALIAS_RELEASED, command)) != NULL;) {
		if (words_have(r->options, name))
			return name;
		if (count == 0 && typed[1] == '-' && name[0] != '\0')
			count = count_abbreviated(arena_printf(a, "help %s", r->options), name,
						  &found);
	}
	return count == 1 ? found : NULL;
}

static bool has_new_option(const struct line *l)
{
	for (size_t i = 0; i < l->option_count; i++) {
		if (aliases_option(l->a, l->noun, l->options[i].typed) == NULL)
			return true;
	}
	return false;
}

static const struct alias *find_form(const struct line *l)
{
	const struct alias *r = find_row(NULL, ALIAS_KEPT, l->noun);
	const char *first = l->words[0] ?: "";

	if (r != NULL && (r->verb[0] == '\0' || words_have(r->verb, first)))
		return r;
	r = find_row(NULL, ALIAS_MOVED, l->noun);
	if (r == NULL)
		return NULL;
	/* With --help or a new option, the word after a noun is always a verb. */
	if (command_find(l->noun) != NULL &&
	    (l->wants_help || (r->effect != NULL && has_new_option(l))))
		return NULL;
	if (r->argument_count != ANY)
		return l->word_count == (size_t)r->argument_count ? r : NULL;
	return command_find(arena_printf(l->a, "%s %s", l->noun, first)) == NULL ? r : NULL;
}

/* `pki --node NAME` is `certs issue-node NAME`, and likewise for a witness. */
static void move_to_argument(struct line *l, const char *name)
{
	struct line_option *o = line_option(l, name);

	if (o == NULL || o->value == NULL || l->word_count > 0)
		return;
	l->verb = arena_printf(l->a, "issue-%s", name);
	l->words = arena_zalloc(l->a, 2 * sizeof(*l->words));
	l->words[l->word_count++] = (char *)o->value;
	for (; o != NULL; o = line_option(l, name))
		o->name = NULL;
}

/* Both become --cluster. Most commands preferred --config, and the others refused the pair. */
static struct err *choose_cluster_option(struct line *l)
{
	const struct line_option *other = line_option(l, "config") ?: line_option(l, "config-dir");

	for (struct line_option *dir; other != NULL && (dir = line_option(l, "dir")) != NULL;
	     dir->name = NULL) {
		if (!words_have(
			    "status get history undo backup certs encryption names settings export",
			    l->noun))
			return err_new(ERR_BAD_REQUEST,
				       "options '--dir' and '--%s' exclude each other",
				       other->name);
	}
	return NULL;
}

static void rename_option(struct arena *a, const struct alias *form, const struct command *c,
			  struct line_option *o)
{
	const char *present = aliases_successor(c, o->name);
	char *end = NULL;

	if (present == NULL) {
		if (words_have(form->options, o->name))
			o->name = NULL;
		return;
	}
	if (strstr(o->name, "-ms") != NULL && o->value != NULL) {
		long long ms = strtoll(o->value, &end, 10);

		if (end != o->value && *end == '\0')
			o->value = ms == -1 ? "forever" : arena_printf(a, "%lldms", ms);
	}
	o->name = present;
}

/* Who gives a path, an address or an option of the command knows what the command does. */
static bool may_be_guess(const struct line *l)
{
	for (size_t i = 0; i < l->option_count; i++) {
		if (!words_have("cluster config-dir", l->options[i].name ?: "cluster"))
			return false;
	}
	return l->word_count == 0 || strpbrk(l->words[0], "./=") == NULL;
}

struct err *aliases_apply(struct line *l)
{
	const struct alias *form = find_form(l);
	const char *former = l->noun;
	const struct command *c;

	if (strcmp(former, "version") == 0) /* It has always ignored the rest of its line. */
		*l = (struct line){ l->a, former, .words = l->words + l->word_count,
				    .wants_help = l->wants_help };
	if (form == NULL)
		return NULL;
	for (size_t i = 0; i < l->option_count; i++)
		l->options[i].name =
			aliases_option(l->a, former, l->options[i].typed) ?: l->options[i].name;
	TRY(choose_cluster_option(l));
	if (form->kind == ALIAS_MOVED) {
		l->noun = form->present;
		l->verb = form->verb;
	}
	if (strcmp(former, "pki") == 0) {
		move_to_argument(l, "witness");
		move_to_argument(l, "node");
	}
	TRY(line_command(l, &c));
	for (size_t i = 0; i < l->option_count; i++) {
		struct line_option *o = &l->options[i];

		if (o->name != NULL && command_option(c, o->name) == NULL &&
		    aliases_option(l->a, former, o->typed) != NULL)
			rename_option(l->a, form, c, o);
	}
	if (line_option(l, "cluster") == NULL && line_option(l, "context") == NULL) {
		l->prefers_lab = form->cluster == LAB_FIRST;
		if (form->cluster == LAB_ONLY)
			line_add_option(l, "--cluster", "cluster", CLUSTER_DIR_DEFAULT);
	}
	if (form->effect != NULL && may_be_guess(l))
		l->question =
			l->word_count == 0
				? arena_printf(l->a, "this means 'tripod %s', which %s", c->name,
					       form->effect)
				: arena_printf(l->a,
					       "'%s' is no subcommand here: this means 'tripod %s "
					       "%s', and %s",
					       l->words[0], c->name, l->words[0], form->effect);
	return NULL;
}
