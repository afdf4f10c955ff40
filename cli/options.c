/* SPDX-License-Identifier: Apache-2.0 */
/* io: parses the options of a command, see verb.h. */
#include <getopt.h>
#include <stdio.h>

#include "base/mem.h"
#include "cli/verb.h"
#include "daemon/config/config_reader.h"
#include "daemon/daemon.h"

#define OPTIONS_MAX 24

/* Stores an option's argument where its table entry points. */
static struct err *store_argument(const struct option_value *o, const char *argument)
{
	char *end;
	long n;

	if (o->flag != NULL) {
		*o->flag = true;
		return NULL;
	}
	if (o->text != NULL) {
		*o->text = argument;
		return NULL;
	}
	if (o->list != NULL) {
		buf_printf(o->list, "%s,", argument);
		return NULL;
	}
	n = strtol(argument, &end, 10);
	if (end == argument || *end != '\0' || n < o->min || n > o->max)
		return err_new(ERR_BAD_REQUEST,
			       "option '--%s' requires a number from %ld to %ld, not '%s'", o->name,
			       o->min, o->max, argument);
	*o->number = n;
	return NULL;
}

static const char *get_option_name(const void *data, size_t i)
{
	return ((const struct option_value *)data)[i].name;
}

/* Without its value, which may be a token. */
static struct err *refuse_option(const struct command *verb, const struct option_value *options,
				 const char *argument)
{
	scoped_free char *word = optopt > 0 && optopt < 1000
					 ? mem_printf("-%c", optopt)
					 : mem_strndup(argument, strcspn(argument, "="));
	const char *like =
		word[1] == '-' ? config_name_like(word + 2, get_option_name, options) : NULL;

	if (optopt >= 1000)
		return err_new(ERR_BAD_REQUEST, "option '%s' takes no value", word);
	return like != NULL
		       ? err_new(ERR_BAD_REQUEST, "unknown option '%s'; did you mean '--%s'?", word,
				 like)
		       : err_new(ERR_BAD_REQUEST, "unknown option '%s' (see 'tripod %s --help')",
				 word, verb->name);
}

struct err *options_parse(const struct command *verb, int argc, char **argv,
			  const struct option_value *options, int rest_max, char ***ret_rest,
			  bool *ret_done)
{
	struct option longs[OPTIONS_MAX + 2] = { { 0 } };
	char shorts[2 * OPTIONS_MAX + 5] = ":";
	size_t n = 0, s = 1;
	int c;

	for (; options[n].name != NULL; n++) {
		bool takes = options[n].flag == NULL;

		ASSERT(n < OPTIONS_MAX);
		longs[n] =
			(struct option){ options[n].name, takes ? required_argument : no_argument,
					 NULL, (int)(1000 + n) };
		if (options[n].short_name != 0) {
			shorts[s++] = options[n].short_name;
			if (takes)
				shorts[s++] = ':';
		}
	}
	longs[n] = (struct option){ "help", no_argument, NULL, 'h' };
	shorts[s++] = 'h';
	opterr = 0;
	optind = 1;
	*ret_done = false;
	while ((c = getopt_long(argc, argv, shorts, longs, NULL)) != -1) {
		const struct option_value *o = NULL;

		if (c == 'h') {
			fputs(verb->usage, stdout);
			*ret_done = true;
			return NULL;
		}
		if (c == '?')
			return refuse_option(verb, options, argv[optind - 1]);
		if (c == ':')
			return err_new(ERR_BAD_REQUEST,
				       "option '%s' requires a value (see 'tripod %s --help')",
				       argv[optind - 1], verb->name);
		for (size_t i = 0; i < n; i++) {
			if (c == (int)(1000 + i) ||
			    (options[i].short_name != 0 && c == options[i].short_name))
				o = &options[i];
		}
		ASSERT(o != NULL);
		TRY(store_argument(o, optarg));
	}
	if (argc - optind > rest_max)
		return err_new(ERR_BAD_REQUEST, "unexpected argument '%s' (see 'tripod %s --help')",
			       argv[optind + rest_max], verb->name);
	if (ret_rest != NULL)
		*ret_rest = argv + optind;
	return NULL;
}

struct err *daemon_options_parse(const struct command *command, int argc, char **argv,
				 bool accepts_restart, struct daemon_options *ret, bool *ret_done)
{
	const struct option_value options[] = {
		{ "config", 'c', .text = &ret->config },
		{ "debug", 0, .flag = &ret->debug },
		/* A row without a name ends the list. */
		{ accepts_restart ? "restart" : NULL, 0, .flag = &ret->restart },
		{ 0 },
	};

	*ret = (struct daemon_options){ .config = NULL };
	TRY(options_parse(command, argc, argv, options, 0, NULL, ret_done));
	if (!*ret_done && ret->config == NULL)
		return err_new(ERR_BAD_REQUEST,
			       "option '--config' is required (see 'tripod %s --help')",
			       command->name);
	return NULL;
}
