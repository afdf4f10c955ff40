/* SPDX-License-Identifier: Apache-2.0 */
/* step: checks the options and arguments of a line against its command, and converts their values. */
#include "api/machinery/input/human_time.h"
#include "api/machinery/timestamp.h"
#include "cli/grammar/grammar.h"
#include "daemon/config/config_reader.h"

struct option_value {
	const char *text;
	int64_t number;
	const char *typed; /* Differs from the text for a MOMENT. */
	bool is_preset;
};

/* ---- values ---- */

static struct err *check_choice(const char *what, const char *choices, const char *text)
{
	const char *last = strrchr(choices, '|');
	scoped_buf list = { 0 };

	if (last == NULL || words_have(choices, text))
		return NULL;
	for (const char *c = choices; c < last; c++)
		buf_add(&list, *c == '|' ? ", " : c, *c == '|' ? 2 : 1);
	return err_new(ERR_BAD_REQUEST, "%s must be %.*s or %s, not '%s'", what, BYTES_ARGS(list),
		       last + 1, text);
}

static struct err *read_duration(struct arena *a, const char *what, const struct command_option *o,
				 struct option_value *v)
{
	if (o->min < 0 && strcmp(v->text, "forever") == 0)
		v->number = -1;
	else if (!human_duration_parse(v->text, &v->number))
		return err_new(ERR_BAD_REQUEST,
			       "%s requires a duration such as 90s, 5m, 1h30m or 7d, not '%s'",
			       what, v->text);
	if (v->number >= o->min && v->number <= o->max)
		return NULL;
	if (v->number < o->min && o->max > UINT32_MAX) /* The upper limit is only technical. */
		return err_new(ERR_BAD_REQUEST, "%s must be at least %s", what,
			       human_duration_text(a, max(o->min, 0)));
	return err_new(ERR_BAD_REQUEST, "%s must be from %s to %s", what,
		       human_duration_text(a, max(o->min, 0)), human_duration_text(a, o->max));
}

/* A time before now stays a duration, so that the clock of this machine does not matter. */
static struct err *read_moment(struct arena *a, int64_t now_ms, struct option_value *v)
{
	struct moment m;

	TRY(human_moment_parse(v->text, now_ms, MOMENT_LOCAL, &m));
	if (m.revision != 0)
		return NULL;
	v->number = max(m.time_ms, 1);
	v->text = (v->number % 1000 != 0 ? arena_micro_time_text : arena_time_text)(a, v->number);
	if (m.is_relative)
		v->text = arena_printf(a, "%lldms", (long long)(now_ms - m.time_ms));
	return NULL;
}

static struct err *set_value(struct call *call, const struct command_option *o, const char *text,
			     int64_t now_ms)
{
	struct option_value *v = &call->values[o - call->command->options];
	const char *what = arena_printf(call->a, "option '--%s'", o->name);
	char *end;

	if ((text == NULL) != (o->type == OPTION_FLAG))
		return err_new(ERR_BAD_REQUEST, "%s %s value", what,
			       text == NULL ? "requires a" : "takes no");
	/* kubectl too takes `-n ''` as not given. */
	if (o->of_context && text != NULL && text[0] == '\0')
		return NULL;
	/* The message lacks the values, which may be tokens. */
	if (o->type != OPTION_LIST && text != NULL && v->typed != NULL &&
	    strcmp(v->typed, text) != 0)
		return err_new(ERR_BAD_REQUEST, "%s is given twice, with different values", what);
	if (o->type == OPTION_LIST)
		text = arena_printf(call->a, "%s%s,", v->text ?: "", text);
	*v = (struct option_value){ .text = text ?: "", .typed = text };
	if (o->type == OPTION_DURATION)
		return read_duration(call->a, what, o, v);
	if (o->type == OPTION_MOMENT)
		return err_wrap(read_moment(call->a, now_ms, v), "%s", what);
	if (o->type != OPTION_NUMBER)
		return check_choice(what, o->value ?: "", v->text);
	v->number = strtoll(v->text, &end, 10);
	if (end == v->text || *end != '\0' || v->number < o->min || v->number > o->max)
		return err_new(ERR_BAD_REQUEST, "%s requires a number from %lld to %lld, not '%s'",
			       what, (long long)o->min, (long long)o->max, v->text);
	return NULL;
}

/* ---- the line ---- */

static const char *get_option_name(const void *options, size_t i)
{
	return ((const struct command_option *)options)[i].name;
}

/* Never an option that destroys something, or that skips the question about it. */
static const char *correct_option(const struct command *c, const char *name)
{
	const char *like = config_name_like(name, get_option_name, c->options);

	if (like == NULL || command_option(c, like)->loss != NULL || strcmp(like, "yes") == 0)
		return NULL;
	return like;
}

/* The message lacks the value, which may be a token. */
static struct err *refuse_option(const struct command *c, const struct line_option *given)
{
	const char *like = given->typed[1] == '-' ? correct_option(c, given->name) : NULL;

	if (given->is_of_noun)
		return err_new(ERR_BAD_REQUEST, "option '%s' is not for 'tripod %s'", given->typed,
			       c->name);
	if (like != NULL)
		return err_new(ERR_BAD_REQUEST, "unknown option '%s'; did you mean '--%s'?",
			       given->typed, like);
	return err_new(ERR_BAD_REQUEST, "unknown option '%s' (see 'tripod %s --help')",
		       given->typed, c->name);
}

static struct err *check_arguments(const struct line *l, const struct command *c)
{
	size_t required = 0;

	for (const char *p = c->arguments; *p != '\0' && *p != '['; p++)
		required += p == c->arguments || p[-1] == ' ';
	if (l->word_count < required)
		return err_new(ERR_BAD_REQUEST, "%s is required (see 'tripod %s --help')",
			       command_argument(l->a, c, l->word_count), c->name);
	if (strstr(c->arguments, "[-- ") != NULL) {
		if (l->word_count > l->words_after_dashes)
			return err_new(ERR_BAD_REQUEST, "write '--' before the command '%s'",
				       l->words[0]);
		if (l->has_dashes && l->word_count == 0)
			return err_new(ERR_BAD_REQUEST, "expected a command after '--'");
	}
	for (size_t i = 0; i < l->word_count; i++) {
		const char *form = command_argument(l->a, c, i);

		if (form == NULL)
			return err_new(ERR_BAD_REQUEST,
				       "unexpected argument '%s' (see 'tripod %s --help')",
				       l->words[i], c->name);
		TRY(check_choice("the argument", form, l->words[i]));
	}
	return NULL;
}

/* ---- combinations ---- */

static bool is_argument(const char *term)
{
	return term[0] >= 'A' && term[0] <= 'Z';
}

static bool has_term(const struct call *call, const char *term)
{
	if (is_argument(term)) {
		for (size_t i = 0; call->arguments[i] != NULL; i++) {
			if (strcmp(command_argument(call->a, call->command, i), term) == 0)
				return true;
		}
		return false;
	}
	for (char *rest = arena_strdup(call->a, term); rest != NULL;) {
		if (!call_is_given(call, strsep(&rest, "+")))
			return false;
	}
	return true;
}

static const char *describe_term(struct arena *a, const char *term)
{
	const char *plus = strchr(term, '+');

	if (is_argument(term))
		return arena_printf(a, "the argument %s", term);
	if (plus == NULL)
		return arena_printf(a, "'--%s'", term);
	return arena_printf(a, "both '--%.*s' and '--%s'", (int)(plus - term), term, plus + 1);
}

static struct err *check_rule(const struct call *call, const struct option_rule *rule,
			      const char *name)
{
	const char *needed = NULL;

	for (char *rest = arena_strdup(call->a, rule->others); rest != NULL;) {
		const char *term = strsep(&rest, " "), *text = describe_term(call->a, term);

		if (has_term(call, term))
			return rule->kind == RULE_NEEDS
				       ? NULL
				       : err_new(ERR_BAD_REQUEST,
						 "option '--%s' cannot be used with %s", name,
						 text);
		needed = needed != NULL ? arena_printf(call->a, "%s or %s", needed, text) : text;
	}
	return rule->kind == RULE_EXCLUDES
		       ? NULL
		       : err_new(ERR_BAD_REQUEST, "option '--%s' needs %s", name, needed);
}

static struct err *check_rules(const struct call *call)
{
	for (const struct option_rule *rule = option_rules; rule->command != NULL; rule++) {
		if (strcmp(rule->command, call->command->name) != 0)
			continue;
		for (char *rest = arena_strdup(call->a, rule->options); rest != NULL;) {
			const char *name = strsep(&rest, " ");

			if (call_is_given(call, name))
				TRY(check_rule(call, rule, name));
		}
	}
	return NULL;
}

struct err *call_bind(const struct line *l, const struct command *c, int64_t now_ms,
		      struct call *ret)
{
	size_t count = 0;

	while (c->options[count].name != NULL)
		count++;
	*ret = (struct call){ l->a, c, l->words, l->text,
			      .values = arena_zalloc(l->a, (count + 1) * sizeof(*ret->values)) };
	for (size_t i = 0; i < l->option_count; i++) {
		const struct line_option *given = &l->options[i];
		const struct command_option *o = line_option_of(c, given);

		TRY(o != NULL ? set_value(ret, o, given->value, now_ms) : refuse_option(c, given));
	}
	for (size_t i = 0; i < count; i++) {
		const struct command_option *o = &c->options[i];

		if (ret->values[i].text == NULL && o->preset != NULL) {
			TRY(set_value(ret, o, o->preset, now_ms));
			ret->values[i].is_preset = true;
		}
		if (ret->values[i].text == NULL && o->required)
			return err_new(ERR_BAD_REQUEST,
				       "option '--%s' is required (see 'tripod %s --help')",
				       o->name, c->name);
	}
	return check_arguments(l, c) ?: check_rules(ret);
}

/* ---- for the commands ---- */

static struct option_value get_value(const struct call *call, const char *name)
{
	const struct command_option *o = command_option(call->command, name);

	if (o != NULL)
		return call->values[o - call->command->options];
	for (const struct command *c = commands; command_option(c, name) == NULL; c++)
		ASSERT(c[1].name != NULL); /* No command has it, so the name is misspelled. */
	return (struct option_value){ 0 };
}

const char *call_text(const struct call *call, const char *name)
{
	return get_value(call, name).text;
}

bool call_has(const struct call *call, const char *name)
{
	return call_text(call, name) != NULL;
}

bool call_is_given(const struct call *call, const char *name)
{
	return call_has(call, name) && !get_value(call, name).is_preset;
}

void call_set_preset(struct call *call, const char *name, const char *text)
{
	const struct command_option *o = command_option(call->command, name);

	ASSERT(o != NULL && o->type == OPTION_TEXT && !call_is_given(call, name));
	call->values[o - call->command->options] = (struct option_value){ text, .is_preset = true };
}

const char *call_describe_loss(const struct call *call)
{
	const char *loss = call->command->loss;

	for (const struct command_option *o = call->command->options; o->name != NULL; o++) {
		if (o->loss != NULL && call_is_given(call, o->name))
			loss = loss != NULL ? arena_printf(call->a, "%s; also %s", loss, o->loss)
					    : o->loss;
	}
	if (loss == NULL || call_has(call, "dry-run"))
		return NULL;
	return arena_printf(call->a, "this destroys %s", loss);
}

int64_t call_number(const struct call *call, const char *name)
{
	return get_value(call, name).number;
}

int64_t call_seconds(const struct call *call, const char *name)
{
	return call_number(call, name) / 1000;
}

bool call_wants_json(const struct call *call)
{
	return strcmp(call_text(call, "output") ?: "", "json") == 0;
}

const char *call_verb(const struct call *call)
{
	return command_last_word(call->command);
}

struct err *call_run(char **argv)
{
	scoped_arena a = { 0 };
	struct line l = line_split(&a, argv);
	struct call call;

	TRY(line_command(&l, &call.command));
	TRY(call_bind(&l, call.command, 0, &call));
	return call.command->run(&call);
}
