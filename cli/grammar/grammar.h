/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of commands, and the way from the words of a command line to a call:
 *
 *   line_split -> line_command -> call_bind -> the command's function
 */
#ifndef CLI_GRAMMAR_GRAMMAR_H
#define CLI_GRAMMAR_GRAMMAR_H

#include "cli/grammar/call.h"

enum option_type {
	OPTION_FLAG,
	OPTION_TEXT,
	OPTION_LIST,
	OPTION_NUMBER,
	OPTION_DURATION,
	OPTION_MOMENT
};

struct command_option {
	const char *name;
	const char *value; /* A placeholder such as "FILE", or all choices: "table|json". */
	const char *help;
	const char *preset; /* The default, as a user would write it. */
	const char *loss;   /* What the command destroys only with this option; NULL = nothing. */
	int64_t min, max;   /* Of a number or duration. A duration from -1 accepts "forever". */
	enum option_type type;
	char letter;
	bool required;
	bool of_context; /* The namespace of the kubeconfig's context comes before the preset. */
};

/* Only a harmless command is offered as a correction of spelling. See also confirm.h. */
enum command_harm {
	HARM_NONE,
	HARM_DISRUPTS, /* It ends a service or an access, but destroys only what its options say. */
	HARM_ASKS_FIRST,  /* The question comes before the command runs. */
	HARM_ASKS_ITSELF, /* The command asks once it knows the details. */
};

struct command {
	const char *name;    /* "status", "token", "token create" */
	const char *heading; /* Of the group that begins here in the main help. */
	const char *summary;
	command_run *run;                     /* NULL: a noun, whose verbs follow. */
	const char *arguments;                /* Such as "KIND [NAME]", "FILE..." or "on|off". */
	const char *description;              /* One line for each paragraph. */
	const char *examples;                 /* One in each line, without "tripod". */
	const struct command_option *options; /* Ends with one without a name. */
	enum command_harm harm;
	const char *loss;       /* What it destroys; NULL unless it asks. */
	const char *usual_verb; /* What a noun alone means; NULL: its help. It must only read. */
};

/*
 * Where an option would have no effect. `options` and `others` are lists of options of the command.
 * Among the others, "a+b" is both options, and a word in capitals is that argument.
 */
struct option_rule {
	enum {
		RULE_NEEDS,
		RULE_EXCLUDES
	} kind; /* Each option needs one of the others, or excludes all. */
	const char *command, *options, *others;
};

/* ---- commands.c ---- */

extern const struct command commands[];         /* Ends with one without a name. */
extern const struct option_rule option_rules[]; /* Ends with one without a command. */
const struct command *command_find(const char *name);
/* `noun` NULL: is it a first word? */
bool command_is_below(const struct command *c, const struct command *noun);
const char *command_last_word(const struct command *c);
const struct command_option *command_option(const struct command *c, const char *name);
/* The placeholder or choices of an argument, without brackets and dots; NULL: there is none. */
const char *command_argument(struct arena *a, const struct command *c, size_t index);
/* Does it act on this machine or start daemons, which the client of a release cannot do? */
bool command_needs_installation(const struct command *c, bool has_arguments);
/* Is `word` in a list that spaces or bars separate? */
bool words_have(const char *list, const char *word);

/* ---- line.c ---- */

struct line_option {
	const char *typed; /* "--config", "-c" */
	const char *name;  /* Without dashes. */
	const char *value; /* NULL: it has none. */
	bool is_of_noun;   /* Some verb of the noun has this option. */
};
struct line {
	struct arena *a;
	const char *noun, *verb; /* The verb is NULL until line_command sets it. */
	char **words;            /* The other words that are no options, then NULL. */
	size_t word_count, words_after_dashes;
	struct line_option *options;
	size_t option_count;
	const char *text; /* For struct call. */
	bool has_dashes, wants_help;
};
/* `argv` has at least one word, and lacks the name of the program. */
struct line line_split(struct arena *a, char **argv);
struct line_option *line_option(const struct line *l, const char *name); /* The last one. */
const struct command_option *line_option_of(const struct command *c,
					    const struct line_option *given);
/* Takes the verb from the words. If there is none, *ret is the noun. */
struct err *line_command(struct line *l, const struct command **ret) MUST_CHECK;

/* ---- call.c ---- */

struct err *call_bind(const struct line *l, const struct command *c, int64_t now_ms,
		      struct call *ret) MUST_CHECK;
/* Replaces the preset of a TEXT that is not given. */
void call_set_preset(struct call *call, const char *name, const char *text);
/* "this destroys ...", by the marks of the command and its given options; NULL = nothing. */
const char *call_describe_loss(const struct call *call);

/* ---- help.c, completion.c ---- */

void help_write(const struct command *c, struct buf *out); /* NULL: of the program. */
/*
 * The candidates for the last word of `argv`, one in each line, with a tab before a description.
 * The line ":files" asks the shell for the names of files.
 */
void completion_write(char **argv, struct buf *out);

#endif
