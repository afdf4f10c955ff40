/* SPDX-License-Identifier: Apache-2.0 */
/* io: the help texts, the manual page and docs/reference/commands.md, all made from the table of commands. */
#include <stdio.h>

#include "cli/grammar/grammar.h"
#include "cli/output/listing.h"
#include "daemon/version.h"

#define ARGUMENTS_COLUMNS 64 /* Longer ones get a line of their own. */
#define HELP_COLUMNS      80
#define INDENTED_COLUMNS  (HELP_COLUMNS - 4)
#define LABEL_MAX         30 /* The choices of a longer option move to its description. */
#define SHARED_MIN        3  /* The reference page explains an option of so many commands once. */
#define TITLE             "a Kubernetes-compatible, highly available cluster in one program"

/* Placeholders that are explained below each command that has them. */
static const struct {
	const char *name, *text;
} terms[] = {
	{ "PATH",
	  "PATH is a kubeconfig, the directory of a test cluster, or the configuration "
	  "directory or file of a master. The default is the cluster of kubectl: that of "
	  "$KUBECONFIG, or else of ~/.kube/config. Without both, it is /etc/tripod, or else "
	  "/var/lib/tripod/up. --kubeconfig is another name of --cluster." },
	{ "DURATION", "DURATION is for example 90 (seconds), 500ms, 5m, 1h30m or '2 days'." },
	{ "TIME",
	  "TIME is for example '10m ago', yesterday, 14:05, '2027-01-31 14:05' or "
	  "2027-01-31T14:05:00Z. Without a zone such as UTC or Europe/Berlin it is local time." },
};

/* Breaks a long list of choices after a bar. */
static const char *wrap_arguments(struct arena *a, const char *arguments)
{
	const char *bar = strlen(arguments) > INDENTED_COLUMNS
				  ? memrchr(arguments, '|', INDENTED_COLUMNS)
				  : NULL;

	return bar == NULL ? arguments
			   : arena_printf(a, "%.*s\n    %s", (int)(bar + 1 - arguments), arguments,
					  bar + 1);
}

static const char *format_synopsis(struct arena *a, const struct command *c)
{
	const char *text =
		arena_printf(a, "tripod %s%s", c->name, c->run == NULL ? " COMMAND" : "");

	for (const struct command_option *o = c->options; o->name != NULL; o++) {
		if (o->required)
			text = arena_printf(a, "%s --%s %s", text, o->name, o->value);
	}
	if (strlen(c->arguments) > ARGUMENTS_COLUMNS)
		return arena_printf(a, "%s [OPTIONS]\n    %s", text,
				    wrap_arguments(a, c->arguments));
	return arena_printf(a, "%s [OPTIONS]%s%s", text, c->arguments[0] != '\0' ? " " : "",
			    c->arguments);
}

/* Returns "-o, --output table|json", and the description with the default. */
static const char *format_option(struct arena *a, const struct command_option *o,
				 const char **ret_help)
{
	const char *label = arena_printf(
		a, "%s--%s", o->letter != 0 ? arena_printf(a, "-%c, ", o->letter) : "    ",
		o->name);
	bool is_long = o->value != NULL && strchr(o->value, '|') != NULL &&
		       strlen(label) + strlen(o->value) >= LABEL_MAX;

	*ret_help = arena_printf(
		a, "%s%s%s%s", o->help, is_long ? arena_printf(a, ": %s", o->value) : "",
		o->type == OPTION_LIST ? "; may be repeated" : "",
		o->preset != NULL ? arena_printf(a, " (default: %s)", o->preset) : "");
	return o->value == NULL ? label
				: arena_printf(a, "%s %s", label, is_long ? "CHOICE" : o->value);
}

/* ---- text ---- */

static void write_paragraphs(struct arena *a, const char *text, struct buf *out)
{
	struct listing l = { .a = a };

	for (char *rest = arena_strdup(a, text); rest != NULL;) {
		listing_note(&l, "");
		listing_note(&l, strsep(&rest, "\n"));
	}
	listing_write(&l, HELP_COLUMNS, out);
}

static void write_overview(struct arena *a, const struct command *noun, struct buf *out)
{
	struct listing l = { .a = a };

	if (noun == NULL)
		buf_add_str(out, "Tripod: " TITLE "\n\nusage: tripod COMMAND [OPTIONS]\n");
	else
		buf_printf(out, "usage: %s\n\nCommands:\n", format_synopsis(a, noun));
	for (const struct command *c = commands; c->name != NULL; c++) {
		if (!command_is_below(c, noun))
			continue;
		if (c->heading != NULL) {
			listing_note(&l, "");
			listing_note(&l, arena_printf(a, "%s:", c->heading));
		}
		LISTING_ROW(&l, "", command_last_word(c), c->summary);
	}
	listing_write(&l, HELP_COLUMNS, out);
	buf_printf(out, "\nRun 'tripod %s%sCOMMAND --help' for options and examples.\n",
		   noun != NULL ? noun->name : "", noun != NULL ? " " : "");
}

static void write_command(struct arena *a, const struct command *c, struct buf *out)
{
	struct listing l = { .a = a };

	buf_printf(out, "usage: %s\n", format_synopsis(a, c));
	write_paragraphs(a, c->description, out);
	if (c->loss != NULL)
		write_paragraphs(a, arena_printf(a, "It destroys %s.", c->loss), out);
	buf_add_str(out, "\nOptions:\n");
	for (const struct command_option *o = c->options; o->name != NULL; o++) {
		const char *help, *label = format_option(a, o, &help);

		LISTING_ROW(&l, "", label, help);
	}
	LISTING_ROW(&l, "", "-h, --help", "show this help");
	listing_write(&l, HELP_COLUMNS, out);
	buf_add_str(out, "\nExamples:\n");
	for (char *rest = arena_strdup(a, c->examples); rest != NULL;)
		buf_printf(out, "  tripod %s\n", strsep(&rest, "\n"));
}

void help_write(const struct command *c, struct buf *out)
{
	scoped_arena a = { 0 };

	(c != NULL && c->run != NULL ? write_command : write_overview)(&a, c, out);
	for (size_t i = 0; c != NULL && i < ARRAY_SIZE(terms); i++) {
		const struct command_option *o = c->options;

		while (o->name != NULL && strcmp(o->value ?: "", terms[i].name) != 0)
			o++;
		if (o->name != NULL)
			write_paragraphs(&a, terms[i].text, out);
	}
}

/* ---- the reference page ---- */

static bool is_same_option(const struct command_option *x, const struct command_option *y)
{
	return x != NULL && y != NULL && strcmp(x->help, y->help) == 0 &&
	       strcmp(x->value ?: "", y->value ?: "") == 0 &&
	       strcmp(x->preset ?: "", y->preset ?: "") == 0;
}

/* The first of the most frequent options with this name; NULL if too few commands have it. */
static const struct command_option *find_shared_option(const char *name)
{
	const struct command_option *best = NULL;
	size_t most = SHARED_MIN - 1;

	for (const struct command *c = commands; c->name != NULL; c++) {
		const struct command_option *o = command_option(c, name);
		size_t count = 0;

		for (const struct command *d = c; o != NULL && d->name != NULL; d++)
			count += is_same_option(o, command_option(d, name));
		if (count > most) {
			best = o;
			most = count;
		}
	}
	return best;
}

static void write_shared_options(struct arena *a, struct buf *out)
{
	struct listing l = { .a = a };

	buf_add_str(out, "\nShared options:\n");
	for (const struct command *c = commands; c->name != NULL; c++) {
		for (const struct command_option *o = c->options; o->name != NULL; o++) {
			const char *help, *label = format_option(a, o, &help);

			if (o == find_shared_option(o->name))
				LISTING_ROW(&l, "", label, help);
		}
	}
	listing_write(&l, HELP_COLUMNS, out);
}

/* Like write_command, but shared options are only named, and there are no examples. */
static void write_entry(struct arena *a, const struct command *c, struct buf *out)
{
	struct listing l = { .a = a };
	const char *shared = "";
	bool has_own = false;

	buf_printf(out, "%s\n", format_synopsis(a, c));
	write_paragraphs(a, c->description, out);
	for (const struct command_option *o = c->options; o->name != NULL; o++) {
		const char *help, *label = format_option(a, o, &help);

		if (is_same_option(o, find_shared_option(o->name))) {
			shared = arena_printf(a, "%s --%s", shared, o->name);
		} else {
			LISTING_ROW(&l, "", label, help);
			has_own = true;
		}
	}
	if (has_own)
		buf_add_str(out, "\n");
	listing_write(&l, HELP_COLUMNS, out);
	if (shared[0] != '\0')
		write_paragraphs(a, arena_printf(a, "Shared:%s", shared), out);
}

static void write_markdown(struct arena *a, struct buf *out)
{
	buf_add_str(out,
		    "# Commands\n\nThis page is the output of `tripod help -o markdown`. "
		    "Options that many commands share are\nexplained once, after the overview. "
		    "`tripod COMMAND --help` and `man tripod` also have examples.\n\n```\n");
	write_overview(a, NULL, out);
	write_shared_options(a, out);
	for (size_t i = 0; i < ARRAY_SIZE(terms); i++)
		write_paragraphs(a, terms[i].text, out);
	buf_add_str(out, "```\n");
	for (const struct command *c = commands; c->name != NULL; c++) {
		buf_printf(out, "\n%s %s\n", command_is_below(c, NULL) ? "##" : "###", c->name);
		if (c->run == NULL)
			continue;
		buf_add_str(out, "\n```\n");
		write_entry(a, c, out);
		buf_add_str(out, "```\n");
	}
}

/* ---- the manual page ---- */

/* Puts `request` before each line of the text. */
static void write_roff(const char *request, const char *text, struct buf *out)
{
	buf_printf(out, "%s\\&", request);
	for (const char *c = text + strspn(text, " "); *c != '\0'; c++) {
		if (*c == '\n')
			buf_printf(out, "\n%s\\&", request);
		else if (strchr("-'\\\"", *c) != NULL)
			buf_add_str(out, *c == '-'    ? "\\-"
					 : *c == '\'' ? "\\(aq"
					 : *c == '"'  ? "\\(dq"
						      : "\\e");
		else
			buf_add_byte(out, (uint8_t)*c);
	}
	buf_add_byte(out, '\n');
}

static void write_manual(struct arena *a, struct buf *out)
{
	buf_printf(out,
		   ".TH TRIPOD 1 \"\" \"tripod %s\" \"Tripod\"\n.ad l\n.nh\n.SH NAME\ntripod "
		   "\\- " TITLE
		   "\n.SH SYNOPSIS\n.B tripod\n.I COMMAND\n.RI [ OPTIONS ]\n.SH VALUES\n",
		   tripod_version);
	for (size_t i = 0; i < ARRAY_SIZE(terms); i++)
		write_roff(".PP\n", terms[i].text, out);
	buf_add_str(out, ".SH COMMANDS\n");
	for (const struct command *c = commands; c->name != NULL; c++) {
		if (c->run == NULL)
			continue;
		buf_printf(out, ".SS %s\n", c->name);
		write_roff(".B ", format_synopsis(a, c), out);
		write_roff(".PP\n", c->description, out);
		for (const struct command_option *o = c->options; o->name != NULL; o++) {
			const char *help;

			write_roff(".TP\n.B ", format_option(a, o, &help), out);
			write_roff("", help, out);
		}
		buf_add_str(out, ".TP\nExamples:\n");
		write_roff(".br\ntripod ", c->examples, out);
	}
	buf_add_str(
		out,
		".SH EXIT STATUS\n0: success. 1: failure. 2: wrong usage or configuration.\n"
		".SH FILES\n.TP\n.I /etc/tripod/master.json, /etc/tripod/agent.json\nConfiguration "
		"of the master and the agent of this machine.\n"
		".TP\n.I /etc/tripod/pki\nCertificate authorities and keys.\n"
		".SH SEE ALSO\n.BR tripod\\-config (5),\n.BR kubectl (1),\n.BR etcdctl (1)\n");
}

/* ---- the commands ---- */

struct err *run_help(struct call *call)
{
	const char *format = call_text(call, "output");
	const struct command *c = NULL;
	scoped_buf text = { 0 };

	if (call->arguments[0] != NULL) {
		struct line l = line_split(call->a, call->arguments);

		l.wants_help = true;
		TRY(line_command(&l, &c));
	}
	if (strcmp(format, "text") == 0)
		help_write(c, &text);
	else if (c != NULL)
		return err_new(ERR_BAD_REQUEST, "the format '%s' always has all commands", format);
	else
		(strcmp(format, "man") == 0 ? write_manual : write_markdown)(call->a, &text);
	fwrite(text.data, 1, text.len, stdout);
	return NULL;
}

struct err *run_version(struct call *call)
{
	printf("tripod %s (Kubernetes API %s)\n", tripod_version, KUBERNETES_VERSION);
	return NULL;
}
