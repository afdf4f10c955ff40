/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: splits a command line into words and options as getopt_long does, and finds its command.
 * Options may precede the verb, so all verbs of a noun agree on which names take a value.
 */
#include "base/array.h"
#include "cli/grammar/grammar.h"
#include "daemon/config/config_reader.h"

/* By its name, or by its letter if that is not 0. */
static const struct command_option *find_in_noun(const char *word, const char *name, char letter)
{
	const struct command *noun = command_find(word);

	for (const struct command *c = noun;
	     c != NULL && c->name != NULL && (c == noun || command_is_below(c, noun)); c++) {
		for (const struct command_option *o = c->options; o->name != NULL; o++) {
			if (letter != 0 ? o->letter == letter : strcmp(o->name, name) == 0)
				return o;
		}
	}
	return NULL;
}

/* Returns whether the option takes a value. An unknown one takes none. */
static bool add_typed(struct line *l, const char *typed, const char *value)
{
	const char *name = typed + 2;
	bool is_letter = typed[1] != '-';
	const struct command_option *o = find_in_noun(l->noun, name, is_letter ? typed[1] : 0);

	if (o == NULL && strcmp(typed, "--kubeconfig") == 0)
		o = find_in_noun(l->noun, "cluster", 0);
	if (value == NULL && (strcmp(typed, "-h") == 0 || strcmp(name, "help") == 0)) {
		l->wants_help = true;
		return false;
	}
	ARENA_GROW_BY_COUNT(l->a, l->options, l->option_count);
	l->options[l->option_count++] =
		(struct line_option){ typed, is_letter && o != NULL ? o->name : name, value,
				      o != NULL };
	return o != NULL && o->type != OPTION_FLAG;
}

/* "--name", "--name=value" or "-Aojson". Returns whether the next word is the value. */
static bool add_options(struct line *l, const char *word)
{
	const char *equals = strchr(word, '=');

	if (word[1] == '-')
		return add_typed(l, arena_strndup(l->a, word, strcspn(word, "=")),
				 equals != NULL ? equals + 1 : NULL) &&
		       equals == NULL;
	for (const char *p = word + 1; *p != '\0'; p++) {
		if (add_typed(l, arena_printf(l->a, "-%c", *p), NULL)) {
			l->options[l->option_count - 1].value = p + 1;
			return p[1] == '\0';
		}
	}
	return false;
}

struct line line_split(struct arena *a, char **argv)
{
	struct line l = { .a = a, .noun = argv[0] };
	scoped_buf text = { 0 };

	buf_add_str(&text, l.noun);
	for (char **word = argv + 1; *word != NULL; word++) {
		if (l.has_dashes || (*word)[0] != '-' || (*word)[1] == '\0') {
			ARENA_GROW_BY_COUNT(a, l.words, l.word_count);
			l.words[l.word_count++] = *word;
			l.words_after_dashes += l.has_dashes;
			continue;
		}
		buf_printf(&text, " '%s'", *word);
		l.has_dashes = strcmp(*word, "--") == 0;
		if (l.has_dashes || !add_options(&l, *word))
			continue;
		l.options[l.option_count - 1].value = word[1];
		if (word[1] != NULL)
			buf_printf(&text, " '%s'", *++word);
	}
	for (size_t i = 0; i < l.word_count; i++)
		buf_printf(&text, " '%s'", l.words[i]);
	ARENA_GROW_BY_COUNT(a, l.words, l.word_count);
	l.words[l.word_count] = NULL;
	l.text = arena_text(a, buf_bytes(&text));
	return l;
}

struct line_option *line_option(const struct line *l, const char *name)
{
	for (size_t i = l->option_count; i-- > 0;) {
		if (strcmp(l->options[i].name, name) == 0)
			return &l->options[i];
	}
	return NULL;
}

/* Verbs of one noun may give a letter to different options. */
const struct command_option *line_option_of(const struct command *c,
					    const struct line_option *given)
{
	for (const struct command_option *o = c->options; o->name != NULL; o++) {
		if (o->letter == given->typed[1])
			return o;
	}
	return command_option(c, given->name);
}

static const char *get_word_below(const void *noun, size_t i)
{
	for (const struct command *c = commands; c->name != NULL; c++) {
		if (command_is_below(c, noun) && i-- == 0)
			return command_last_word(c);
	}
	return NULL;
}

/* The second best match would only mislead, so a destructive best match gives NULL. */
static const char *correct_spelling(const struct command *noun, const char *word)
{
	const char *like = config_name_like(word, get_word_below, noun);

	for (const struct command *c = commands; like != NULL && c->name != NULL; c++) {
		if (command_is_below(c, noun) && strcmp(command_last_word(c), like) == 0)
			return c->harm == HARM_NONE ? like : NULL;
	}
	return NULL;
}

/* Words that users know from other programs. */
static const char *find_guessed(const struct command *noun, const char *word)
{
	static const struct {
		const char *noun, *word, *command;
	} guesses[] = {
		{ "", "restart", "tripod machines restart" },
		{ "", "serve", "tripod init" },
		{ "", "server", "tripod init" },
		{ "", "save", "tripod backup save" },
		{ "", "uninstall", "tripod help leave" },
		{ "machines", "reboot", "tripod reboot" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(guesses); i++) {
		if (strcmp(guesses[i].noun, noun != NULL ? noun->name : "") == 0 &&
		    strcmp(guesses[i].word, word) == 0)
			return guesses[i].command;
	}
	return NULL;
}

static struct err *refuse_word(const struct command *noun, const char *word)
{
	const char *like = find_guessed(noun, word);
	scoped_buf text = { 0 };

	if (like == NULL)
		like = correct_spelling(noun, word);
	buf_printf(&text, noun != NULL ? "'%s' is no subcommand" : "unknown command '%s'", word);
	if (like != NULL)
		buf_printf(&text, "; did you mean '%s'?", like);
	else if (noun == NULL)
		buf_add_str(&text, "; the first word must be a command of 'tripod help'");
	for (size_t i = 0; like == NULL && noun != NULL && get_word_below(noun, i) != NULL; i++)
		buf_printf(&text, i == 0 ? "; choose from: %s" : ", %s", get_word_below(noun, i));
	return err_new(ERR_BAD_REQUEST, "%.*s", BYTES_ARGS(text));
}

static struct err *find_command(struct line *l, const struct command **ret)
{
	const struct command *verb;

	*ret = strchr(l->noun, ' ') == NULL ? command_find(l->noun) : NULL;
	if (*ret == NULL)
		return refuse_word(NULL, l->noun);
	if (l->word_count > 0 &&
	    ((*ret)->run == NULL ||
	     command_find(arena_printf(l->a, "%s %s", l->noun, l->words[0])) != NULL)) {
		l->verb = *l->words++;
		l->word_count--;
	}
	if (l->verb == NULL && !l->wants_help)
		l->verb = (*ret)->usual_verb;
	if (l->verb == NULL)
		return NULL;
	verb = command_find(arena_printf(l->a, "%s %s", l->noun, l->verb));
	if (verb == NULL)
		return l->wants_help ? NULL : refuse_word(*ret, l->verb);
	*ret = verb;
	return NULL;
}

/* In kubectl, --cluster chooses within the file, so neither option may just replace the other. */
static struct err *check_cluster_options(const struct line *l)
{
	bool has_kubeconfig = false, has_other = false;

	for (size_t i = 0; i < l->option_count; i++) {
		if (strcmp(l->options[i].typed, "--kubeconfig") == 0)
			has_kubeconfig = true;
		else if (strcmp(l->options[i].name, "cluster") == 0)
			has_other = true;
	}
	if (has_kubeconfig && has_other)
		return err_new(ERR_BAD_REQUEST,
			       "options '--kubeconfig' and '--cluster' exclude each other; "
			       "'--context' chooses within a kubeconfig");
	return NULL;
}

struct err *line_command(struct line *l, const struct command **ret)
{
	TRY(find_command(l, ret));
	/* kubectl's --kubeconfig means --cluster, unless the command has an option of that name. */
	if (command_option(*ret, "cluster") == NULL || command_option(*ret, "kubeconfig") != NULL)
		return NULL;
	for (struct line_option *o; (o = line_option(l, "kubeconfig")) != NULL;)
		o->name = "cluster";
	return check_cluster_options(l);
}
