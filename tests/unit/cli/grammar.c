/* SPDX-License-Identifier: Apache-2.0 */
/* The table of commands: parsing, help and completion. No command is run. */
#include "cli/grammar/grammar.h"

#include "tests/lib/test.h"

#define WORDS_MAX 32

/* At spaces outside of single quotes. A space at the end gives an empty word. */
static char **split_words(struct arena *a, const char *text)
{
	char **words = arena_zalloc(a, WORDS_MAX * sizeof(*words)), *rest = arena_strdup(a, text);

	for (size_t n = 0; rest != NULL; n++) {
		bool is_quoted = rest[0] == '\'';

		rest += is_quoted;
		words[n] = strsep(&rest, is_quoted ? "'" : " ");
		if (is_quoted)
			strsep(&rest, " ");
	}
	return words;
}

/* The command, its given options and its arguments. Or "!" and the error. */
static const char *read_line(struct arena *a, const char *text)
{
	struct line l = line_split(a, split_words(a, text));
	const struct command *c = NULL;
	struct call call;
	scoped_err struct err *e = line_command(&l, &c);

	if (e == NULL && (l.wants_help || c->run == NULL))
		return arena_printf(a, "help of %s", c->name);
	e = e ?: call_bind(&l, c, INT64_C(1801438200000), &call);
	if (e != NULL) {
		CHECK_INT(e->code, ERR_BAD_REQUEST);
		return arena_printf(a, "!%s", e->message);
	}
	text = arena_printf(a, "%s:", c->name);
	for (const struct command_option *o = c->options; o->name != NULL; o++) {
		const char *value = call_text(&call, o->name);

		if (value != NULL && value != o->preset)
			text = arena_printf(
				a, "%s %s=%s", text, o->name,
				o->type == OPTION_DURATION
					? arena_printf(a, "%lld",
						       (long long)call_number(&call, o->name))
					: value);
	}
	for (char **word = call.arguments; *word != NULL; word++)
		text = arena_printf(a, "%s %s", text, *word);
	return text;
}

/* Of an error, only the beginning is compared. */
static void check_lines(const char *const rows[][2], size_t count)
{
	scoped_arena a = { 0 };

	for (size_t i = 0; i < count; i++) {
		const char *got = read_line(&a, rows[i][0]), *wanted = rows[i][1];

		CHECK_STR(wanted[0] == '!' ? arena_printf(&a, "%.*s", (int)strlen(wanted), got)
					   : got,
			  wanted);
	}
}

TEST(grammar, lines_are_read_or_refused)
{
	static const char *const rows[][2] = {
		{ "get -Awojson pods -c x",
		  "get: all-namespaces= watch= output=json cluster=x pods" },
		{ "get pods --at '10 min ago'", "get: at=600000ms pods" },
		{ "get pods --at=2027-01-01T02:00+01", "get: at=2027-01-01T01:00:00Z pods" },
		{ "user --group a create list --group=b", "user create: group=a,b, list" },
		{ "token create --ttl 60", "token create: ttl=60000" },
		{ "backup save status", "backup save: status" },
		{ "backup restore s -c f", "backup restore: config=f s" },
		{ "address update", "address update:" },
		{ "lab up --event-ttl 5 --witness", "lab up: witness= event-ttl=5000" },
		{ "dev -- a --help", "dev: a --help" },
		{ "user create --help", "help of user create" },
		{ "token -h", "help of token" },
		{ "lab", "help of lab" },
		{ "token delete a",
		  "!'delete' is no subcommand; choose from: create, list, revoke" },
		{ "names delete anna", "!'delete' is no subcommand" },
		{ "user show --cluster x", "!'show' is no subcommand" },
		{ "user list --kubeconfig x", "user list: cluster=x" },
		{ "status --kubeconfig=x", "status: cluster=x" },
		{ "cluster export f --kubeconfig x", "cluster export: cluster=x f" },
		{ "cluster import --kubeconfig x", "cluster import: kubeconfig=x" },
		{ "undo a/b --cluster test --kubeconfig x", "!options '--kubeconfig' and" },
		{ "status --kubeconfig x -c y", "!options '--kubeconfig' and" },
		{ "init --kubeconfig x", "!unknown option '--kubeconfig'" },
		{ "backup save --cluster x", "!FILE is required" },
		{ "dashboard status", "!'status' is no subcommand" },
		{ "backup verfy .", "!'verfy' is no subcommand; did you mean 'verify'?" },
		{ "user create anna --gr a", "!unknown option '--gr'" },
		{ "status --clus x", "!unknown option '--clus'" },
		{ "restart",
		  "!unknown command 'restart'; did you mean 'tripod machines restart'?" },
		{ "machines reboot m",
		  "!'reboot' is no subcommand; did you mean 'tripod reboot'?" },
		{ "server", "!unknown command 'server'; did you mean 'tripod init'?" },
		{ "uninstall", "!unknown command 'uninstall'; did you mean 'tripod help leave'?" },
		{ "reset --delete-volume5", "!unknown option '--delete-volume5' (see" },
		{ "leave --yet", "!unknown option '--yet' (see" },
		{ "lease", "!unknown command 'lease'; the first word must" },
		{ "rest", "!unknown command 'rest'; the first word must" },
		{ "machines move m", "!'move' is no subcommand; choose from" },
		{ "volumes merge", "!'merge' is no subcommand; choose from" },
		{ "cluster discover", "!'discover' is no subcommand; choose from" },
		{ "lab up --dir x", "!unknown option '--dir'" },
		{ "join --tokn=secret", "!unknown option '--tokn'; did you mean '--token'?" },
		{ "agent -c f --restart", "!unknown option '--restart'" },
		{ "agent --debug", "!option '--config' is required" },
		{ "status --watch=1", "!option '--watch' takes no value" },
		{ "status -o", "!option '--output' requires a value" },
		{ "check -o yaml", "!option '--output' must be table or json, not 'yaml'" },
		{ "dashboard login --ttl 599", "!option '--ttl' must be at least 10m" },
		{ "leave --timeout 25h", "!option '--timeout' must be from 0s to 24h" },
		{ "token create --ttl forever", "!option '--ttl' requires a duration" },
		{ "dev --nodes 251", "!option '--nodes' requires a number from 0 to 250" },
		{ "dev a -- b", "!write '--' before the command 'a'" },
		{ "lab fault kill", "!MACHINE is required" },
		{ "lab fault burn leader", "!the argument must be kill, pause," },
		{ "get a b c", "!unexpected argument 'c'" },
	};

	check_lines(rows, ARRAY_SIZE(rows));
}

TEST(grammar, a_word_that_reads_is_never_the_argument_of_a_verb_that_writes)
{
	static const char *const rows[][2] = {
		{ "backup status", "backup status:" },
		{ "backup status -c d", "backup status: cluster=d" },
		{ "user list", "user list:" },
		{ "backup show", "!'show' is no subcommand" },
		{ "backup ./a.db", "!'./a.db' is no subcommand" },
		{ "user anna", "!'anna' is no subcommand" },
		{ "address show", "!'show' is no subcommand" },
		{ "export status", "!unknown command 'export'" },
		{ "dashboard", "help of dashboard" },
		{ "address", "help of address" },
		{ "upgrade status", "upgrade status:" },
		{ "upgrade a.tar.gz status", "upgrade: a.tar.gz status" },
		{ "volumes", "volumes list:" },
		{ "volumes -n shop", "volumes list: namespace=shop" },
		{ "volumes --help", "help of volumes" },
		{ "settings", "settings list:" },
	};

	check_lines(rows, ARRAY_SIZE(rows));
}

TEST(grammar, an_option_without_effect_is_refused)
{
	static const char *const rows[][2] = {
		{ "backup configure --dir /mnt --cluster d", "!unknown option '--dir'" },
		{ "status -c a --cluster b", "!option '--cluster' is given twice" },
		{ "status --kubeconfig a --kubeconfig b", "!option '--cluster' is given twice" },
		{ "get pods -n a -n b", "!option '--namespace' is given twice" },
		{ "get pods -n a -n a -ww", "get: namespace=a watch= pods" },
		{ "get pods --at 5m --at 5m", "get: at=300000ms pods" },
		{ "get pods -A -n a",
		  "!option '--all-namespaces' cannot be used with '--namespace'" },
		{ "get pods --namespace=", "get: pods" },
		{ "get pods -A", "get: all-namespaces= pods" },
		{ "get pods --at 5m -w", "!option '--at' cannot be used with '--watch'" },
		{ "join a --token t --token-file f", "!option '--token' cannot be used with" },
		{ "check --config-dir d --master m", "check: config-dir=d master=m" },
		{ "check --config-dir d --master m --agent a",
		  "!option '--config-dir' cannot be used with both '--master' and '--agent'" },
		{ "upgrade --dry-run", "!option '--dry-run' needs the argument FILE" },
		{ "upgrade --dry-run a b", "upgrade: dry-run= a b" },
		{ "upgrade a --master m",
		  "!option '--master' cannot be used with the argument FILE" },
		{ "undo -l a=b", "!option '--selector' needs '--deleted-since'" },
		{ "doctor -n a", "doctor: namespace=a" },
		{ "doctor -n a --grace 1m", "!option '--grace' cannot be used with '--namespace'" },
		{ "volumes purge data -A", "!option '--all-namespaces' cannot be used with the" },
		{ "certs rotate-ca --force --unused-for 1h", "!option '--unused-for' cannot be" },
		{ "version --short", "!unknown option '--short'" },
	};

	check_lines(rows, ARRAY_SIZE(rows));
}

TEST(grammar, rules_name_only_what_their_command_has)
{
	scoped_arena a = { 0 };

	for (const struct option_rule *rule = option_rules; rule->command != NULL; rule++) {
		const struct command *c = command_find(rule->command);

		CHECK(c != NULL);
		for (char *rest = arena_printf(&a, "%s %s", rule->options, rule->others);
		     rest != NULL;) {
			const char *name = strsep(&rest, " +");

			CHECK_STR(command_option(c, name) != NULL ||
						  strstr(c->arguments, name) != NULL
					  ? ""
					  : name,
				  "");
		}
	}
}

TEST(grammar, commands_for_this_machine_need_an_installation)
{
	static const struct {
		const char *name;
		bool has_arguments, needs;
	} rows[] = {
		{ "init", false, true },          { "join", true, true },
		{ "reset", false, true },         { "dev", false, true },
		{ "lab up", false, true },        { "cluster import", false, true },
		{ "backup restore", true, true }, { "upgrade", false, true },
		{ "upgrade", true, false },       { "upgrade status", false, false },
		{ "doctor", false, false },       { "backup verify", true, false },
		{ "version", false, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct command *c = command_find(rows[i].name);

		CHECK_INT(command_needs_installation(c, rows[i].has_arguments), rows[i].needs);
	}
}

TEST(grammar, whatever_destroys_takes_yes_and_is_no_correction)
{
	scoped_arena a = { 0 };

	for (const struct command *c = commands; c->name != NULL; c++) {
		const char *answer = read_line(&a, arena_printf(&a, "%sx a b", c->name));
		bool destroys = c->loss != NULL;

		for (const struct command_option *o = c->options; o->name != NULL; o++)
			destroys |= o->loss != NULL;
		if (destroys && command_option(c, "yes") == NULL)
			test_fail(__FILE__, __LINE__, "%s destroys, but lacks --yes", c->name);
		if (c->harm != HARM_NONE)
			CHECK(strstr(answer, arena_printf(&a, "mean '%s'", command_last_word(c))) ==
			      NULL);
	}
}

TEST(grammar, a_call_names_what_it_destroys)
{
	static const char *const rows[][2] = {
		{ "status", NULL },
		{ "lab down", NULL },
		{ "lab down --purge", "volumes, backups and keys" },
		{ "undo pvc/a --force", "later changes" },
		{ "undo pvc/a --force --dry-run", NULL },
		{ "leave", "recovery key" },
		{ "reset --delete-volumes", "recovery key; also the volumes" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct line l = line_split(&a, split_words(&a, rows[i][0]));
		struct call call;
		const char *loss;

		CHECK_OK(line_command(&l, &call.command));
		CHECK_OK(call_bind(&l, call.command, 0, &call));
		loss = call_describe_loss(&call);
		CHECK_INT(loss != NULL, rows[i][1] != NULL);
		CHECK(loss == NULL || strstr(loss, rows[i][1]) != NULL);
	}
}

TEST(grammar, examples_are_valid_and_help_fits_80_columns)
{
	for (const struct command *c = commands; c->name != NULL; c++) {
		scoped_buf help = { 0 };
		scoped_arena a = { 0 };

		for (char *rest = arena_strdup(&a, c->examples); c->run != NULL && rest != NULL;) {
			const char *got = read_line(&a, strsep(&rest, "\n"));

			CHECK_STR(arena_strndup(&a, got, strcspn(got, ":")), c->name);
		}
		help_write(c, &help);
		for (char *rest = strchr(arena_text(&a, buf_bytes(&help)), '\n'); rest != NULL;) {
			const char *line = strsep(&rest, "\n");

			CHECK_STR(strlen(line) > 80 ? line : "", "");
		}
	}
}

/* A sibling verb with the same name could swallow the next word. */
TEST(grammar, every_option_is_split_by_its_own_type)
{
	scoped_arena a = { 0 };

	for (const struct command *c = commands; c->name != NULL; c++) {
		for (const struct command_option *o = c->options; o->name != NULL; o++) {
			struct line l = line_split(
				&a,
				split_words(&a, arena_printf(&a, "%s y --%s x", c->name, o->name)));

			CHECK(line_option(&l, o->name) != NULL);
			CHECK_INT(line_option(&l, o->name)->value == NULL, o->type == OPTION_FLAG);
		}
	}
}

TEST(grammar, completion_offers_verbs_options_and_values)
{
	static const char *const rows[][2] = {
		{ "u", "upgrade undo user " },
		{ "token ", "create list revoke " },
		{ "upgrade ", "status resume cancel :files " },
		{ "help encryption o", "on off " },
		{ "backup now --", "--cluster --context --help " },
		{ "token create --role ", "master node witness " },
		{ "get -A -o w", "wide " },
		{ "status --output=j", "--output=json " },
		{ "get -w configm", "configmaps " },
		{ "settings set authe", "authentication " },
		{ "lab fault p", "pause partition power-off " },
		{ "lab fault kill l", "leader " },
		{ "backup save ", ":files " },
		{ "status -c ", ":files " },
		{ "user create --ttl ", "" },
		{ "nothing ", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf out = { 0 }, words = { 0 };
		scoped_arena a = { 0 };

		completion_write(split_words(&a, rows[i][0]), &out);
		for (const char *p = arena_text(&a, buf_bytes(&out)); *p != '\0';
		     p += strcspn(p, "\n") + 1)
			buf_printf(&words, "%.*s ", (int)strcspn(p, "\t\n"), p);
		CHECK_STR(arena_text(&a, buf_bytes(&words)), rows[i][1]);
	}
}
