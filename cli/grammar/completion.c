/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: completion for shells. Their scripts pass the words up to the cursor to `tripod __complete`,
 * which answers from the table of commands and never contacts a cluster.
 */
#include <stdio.h>

#include "api/machinery/schema.h"
#include "cli/settings/sections.h"
#include "daemon/config/config_reader.h"
#include "cli/grammar/grammar.h"

/* Bash makes a word of its own of the "=" in --name=value. */
static const char bash[] =
	"_tripod() {\n"
	"\tlocal word words=() current=${COMP_WORDS[COMP_CWORD]#=}\n"
	"\tfor word in \"${COMP_WORDS[@]:1:COMP_CWORD-1}\"; do\n"
	"\t\t[ \"$word\" = = ] || words+=(\"$word\")\n"
	"\tdone\n"
	"\tmapfile -t COMPREPLY < <(\"${COMP_WORDS[0]/#\\~/$HOME}\" __complete \\\n"
	"\t\t\"${words[@]}\" \"$current\" 2>/dev/null | cut -f 1)\n"
	"\t[ \"${COMPREPLY[0]-}\" = :files ] || return 0\n"
	"\tcompopt -o filenames 2>/dev/null\n"
	"\tmapfile -t COMPREPLY < <(compgen -f -- \"$current\")\n"
	"}\n"
	"complete -F _tripod tripod\n";

static const char zsh[] =
	"#compdef tripod\n"
	"_tripod() {\n"
	"\tlocal -a found=(${(f)\"$(${~words[1]} __complete \\\n"
	"\t\t\"${(@)words[2,CURRENT]}\" 2>/dev/null)\"})\n"
	"\tif [[ $found[1] = :files ]]; then\n"
	"\t\tcompset -P '--*='\n"
	"\t\t_files\n"
	"\telse\n"
	"\t\tfound=(${found//$'\\t'/:})\n"
	"\t\t_describe tripod found\n"
	"\tfi\n"
	"}\n"
	"if [[ $funcstack[1] = _tripod ]]; then _tripod; else compdef _tripod tripod; fi\n";

static const char fish[] =
	"function __tripod_complete\n"
	"\tset -l words (commandline -opc)\n"
	"\tset -l current (commandline -ct)\n"
	"\tset -l found ($words[1] __complete $words[2..] \"$current\" 2>/dev/null)\n"
	"\tif test \"$found[1]\" = :files\n"
	"\t\tcomplete -C \"__tripod_files $current\"\n"
	"\telse\n"
	"\t\tstring join \\n -- $found\n"
	"\tend\n"
	"end\n"
	"complete -c tripod -f -a '(__tripod_complete)'\n";

struct candidates {
	struct arena *a;
	const char *typed;  /* The word at the cursor. */
	const char *prefix; /* Of each candidate: "--" or "--output=". */
	struct buf *out;
};

static void offer_word(const struct candidates *to, const char *word, const char *description)
{
	word = arena_printf(to->a, "%s%s", to->prefix, word);
	if (strncmp(word, to->typed, strlen(to->typed)) == 0)
		buf_printf(to->out, "%s%s%s\n", word, description[0] != '\0' ? "\t" : "",
			   description);
}

static void offer_commands(const struct candidates *to, const struct command *noun)
{
	for (const struct command *c = commands; c->name != NULL; c++) {
		if (command_is_below(c, noun))
			offer_word(to, command_last_word(c), c->summary);
	}
}

/* `form` is a placeholder or a list of choices. */
static void offer_values(const struct candidates *to, const char *form)
{
	/* Frequent values of placeholders that accept others too. */
	static const char *const usual[][2] = {
		{ "MACHINE", "leader|master-1|master-2|master-3|agent-1|agent-2" },
		{ "ROLE", "view|edit|admin|cluster-admin" },
		{ "RUNTIME", "runc|crun" },
	};
	const struct schema *s = &schema_builtin;

	if (words_have("FILE DIR PATH SOURCE", form))
		buf_add_str(to->out, ":files\n");
	for (size_t i = 0; strcmp(form, "SETTING") == 0 && section_name_at(i) != NULL; i++)
		offer_word(to, section_name_at(i), "");
	for (EACH_CONFIG_KEY(k)) {
		if (strcmp(form, "SETTING") == 0 && k->scope >= SCOPE_RESTART &&
		    !config_key_is_retired(k))
			offer_word(to, k->name, "");
	}
	for (size_t i = 0; strcmp(form, "KIND") == 0 && i < s->kind_count; i++) {
		if (s->kinds[i].plural != 0 && (s->kinds[i].flags & KIND_NOT_STORED) == 0)
			offer_word(to, schema_string(s, s->kinds[i].plural), "");
	}
	for (size_t i = 0; i < ARRAY_SIZE(usual); i++) {
		if (strcmp(form, usual[i][0]) == 0)
			form = usual[i][1];
	}
	for (char *rest = arena_strdup(to->a, form); rest != NULL && strchr(form, '|') != NULL;)
		offer_word(to, strsep(&rest, "|"), "");
}

static void offer_for_command(struct candidates *to, const struct line *l, const struct command *c)
{
	const struct line_option *last =
		l->option_count > 0 ? &l->options[l->option_count - 1] : NULL;
	const struct command_option *o =
		last != NULL && last->value == NULL ? line_option_of(c, last) : NULL;
	size_t name_len = strcspn(to->typed, "=");

	if (strncmp(to->typed, "--", 2) == 0 && to->typed[name_len] == '=') {
		to->prefix = arena_strndup(to->a, to->typed, name_len + 1);
		o = command_option(c, arena_strndup(to->a, to->typed + 2, name_len - 2));
	}
	if (o != NULL && o->value != NULL) {
		offer_values(to, o->value);
	} else if (to->typed[0] == '-' ||
		   (c->run != NULL && command_argument(to->a, c, l->word_count) == NULL)) {
		to->prefix = "--";
		for (o = c->options; o->name != NULL; o++)
			offer_word(to, o->name, o->help);
		offer_word(to, "help", "show the help");
	} else if (c->run == NULL) {
		offer_commands(to, c);
	} else {
		if (l->word_count == 0)
			offer_commands(to, c);
		offer_values(to, command_argument(to->a, c, l->word_count));
	}
}

void completion_write(char **argv, struct buf *out)
{
	scoped_arena a = { 0 };
	struct candidates to = { &a, NULL, "", out };
	scoped_err struct err *e = NULL;
	const struct command *c = NULL;
	size_t last = 0;
	struct line l;

	argv += argv[1] != NULL && strcmp(argv[0], "help") == 0;
	while (argv[last + 1] != NULL)
		last++;
	to.typed = argv[last];
	argv[last] = NULL;
	if (last == 0) {
		offer_commands(&to, NULL);
		return;
	}
	l = line_split(&a, argv);
	l.wants_help = true; /* So that a noun alone is not taken for its usual verb. */
	e = line_command(&l, &c);
	if (e == NULL)
		offer_for_command(&to, &l, c);
}

struct err *run_completion(struct call *call)
{
	const char *shell = call->arguments[0];

	fputs(strcmp(shell, "bash") == 0 ? bash : strcmp(shell, "zsh") == 0 ? zsh : fish, stdout);
	return NULL;
}
