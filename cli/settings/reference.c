/* SPDX-License-Identifier: Apache-2.0 */
/* io: the reference page, the manual page and the JSON Schemas, from the table of keys. */

#include <stdio.h>

#include "cli/settings/sections.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"
#include "daemon/config/config_reader.h"

#define COLUMNS 100

static const char introduction[] =
	"Each entry names the daemons whose [file](../operate/settings.md#files-of-a-machine) "
	"takes the key. A key that is marked as a setting is best given once for the cluster, with "
	"`tripod settings set KEY VALUE`. The [setting](../operate/settings.md) has precedence "
	"over the files. A path that begins with `./` is beside the configuration file. This page "
	"is the output of `tripod config reference`.";

/* Turns "[text](page)" into "text". */
static const char *remove_links(struct arena *a, const char *text)
{
	for (const char *end; (end = strstr(text, "](")) != NULL;) {
		const char *start = memrchr(text, '[', (size_t)(end - text));

		text = arena_printf(a, "%.*s%.*s%s", (int)(start - text), text,
				    (int)(end - start - 1), start + 1, strchr(end, ')') + 1);
	}
	return text;
}

static void print_roff(struct arena *a, const char *text)
{
	bool bold = false;

	for (text = remove_links(a, text); *text != '\0'; text++) {
		bold ^= *text == '`';
		if (*text == '`')
			fputs(bold ? "\\fB" : "\\fR", stdout);
		else
			printf("%s%c", *text == '-' ? "\\" : "", *text);
	}
	putchar('\n');
}

static void print_wrapped(const char *text, int indent)
{
	for (int margin = 0; *text != '\0'; margin = indent) {
		int len = (int)strnlen(text, (size_t)(COLUMNS - margin));

		while (text[len] != ' ' && text[len] != '\0')
			len--;
		printf("%*s%.*s\n", margin, "", len, text);
		text += len + (text[len] == ' ');
	}
}

static const char *describe_value(struct arena *a, const struct config_key *k)
{
	const char *fallback = k->fallback ?: k->type == KEY_FLAG ? "false" : NULL;

	return arena_printf(
		a, "%s%s%s%s", config_key_describe(a, k),
		k->type == KEY_PATH && (k->flags & KEY_EMPTY) != 0 ? ", or `\"\"` for none" : "",
		(k->flags & KEY_REQUIRED) != 0 ? "; required" : "",
		fallback != NULL ? arena_printf(a, "; default `%s`", fallback) : "");
}

static const char *describe_key(struct arena *a, const struct config_key *k)
{
	static const char *const scopes[] = {
		[SCOPE_MACHINE] = "",
		[SCOPE_ALIKE] = "; compared between masters",
		[SCOPE_FIXED] = "; the same in all files",
		[SCOPE_RESTART] = "; setting, needs a restart",
		[SCOPE_LIVE] = "; setting, needs no restart",
	};

	return arena_printf(a, "(%s%s%s) %s Value: %s.",
			    k->agent == 0    ? "master"
			    : k->master == 0 ? "agent"
					     : "master, agent",
			    (k->flags & KEY_WITNESS) != 0 ? ", witness" : "", scopes[k->scope],
			    k->help, describe_value(a, k));
}

static void print_entry(struct arena *a, bool roff, const char *name, const char *text)
{
	if (roff)
		print_roff(a, arena_printf(a, ".TP\n.B %s\n%s", name, text));
	else
		print_wrapped(arena_printf(a, "* `%s`: %s", name, text), 2);
}

struct err *run_config_reference(struct call *call)
{
	const bool as_manual_page = strcmp(call_text(call, "output"), "man") == 0;
	struct arena *a = call->a;

	if (as_manual_page) {
		print_roff(a, ".TH TRIPOD-CONFIG 5 \"\" tripod Tripod\n.SH NAME\n"
			      "tripod-config - configuration keys of Tripod's masters and agents\n"
			      ".SH SYNOPSIS\n/etc/tripod/master.json or master.yaml\n.br\n"
			      "/etc/tripod/agent.json or agent.yaml\n.SH DESCRIPTION");
		print_roff(a, introduction);
	} else {
		printf("# Configuration keys\n\n");
		print_wrapped(introduction, 0);
	}
	for (EACH_CONFIG_KEY(k)) {
		if (config_key_is_retired(k))
			continue;
		if (k->heading != NULL)
			printf(as_manual_page ? ".SS %s\n" : "\n## %s\n\n", k->heading);
		print_entry(a, as_manual_page, k->name, describe_key(a, k));
		for (const struct config_key *m = k->members; m != NULL && m->name != NULL; m++)
			print_entry(a, as_manual_page,
				    arena_printf(a, "%s%s.%s", k->name,
						 k->type == KEY_LIST ? "[]" : "", m->name),
				    describe_value(a, m));
	}
	if (as_manual_page)
		printf(".SH SEE ALSO\n.BR tripod (1)\n");
	return NULL;
}

/* ---- JSON Schema ---- */

static struct value make_typed(struct arena *a, const char *json)
{
	return OBJECT_OF(a, { "type", value_raw(BYTES_STR(json)) });
}

static void add_property(struct arena *a, struct value *object, const struct config_key *k);

static struct value make_object(struct arena *a, const struct config_key *members)
{
	struct value schema = make_typed(a, "\"object\"");

	value_set(a, &schema, "additionalProperties", value_bool(false));
	for (const struct config_key *k = members; k != NULL && k->name != NULL; k++)
		add_property(a, &schema, k);
	return schema;
}

static void add_property(struct arena *a, struct value *object, const struct config_key *k)
{
	static const char *const types[] = {
		[KEY_TEXT] = "\"string\"",     [KEY_PATH] = "\"string\"",
		[KEY_NUMBER] = "\"integer\"",  [KEY_DURATION] = "[\"string\",\"integer\"]",
		[KEY_FLAG] = "\"boolean\"",    [KEY_LIST] = "\"array\"",
		[KEY_MAP] = "\"object\"",      [KEY_SWITCHES] = "\"object\"",
		[KEY_FRACTION] = "\"number\"",
	};
	const char *type = types[(k->flags & KEY_BYTES) != 0 ? KEY_DURATION : k->type];
	struct value s = k->type == KEY_OBJECT ? make_object(a, k->members) : make_typed(a, type);
	const struct value item =
		make_typed(a, k->type == KEY_SWITCHES ? "[\"boolean\",\"string\"]" : "\"string\"");

	if (config_key_is_retired(k))
		value_set(a, &s, "deprecated", value_bool(true));
	else if (k->help != NULL)
		value_set_str(a, &s, "description", remove_links(a, describe_key(a, k)));
	if (config_key_default(k).type != VALUE_NULL && k->type != KEY_PATH)
		value_set(a, &s, "default", config_key_default(k));
	for (size_t i = 0; k->choices != NULL && k->choices[i] != NULL; i++)
		value_append(a, value_need_list(a, &s, "enum"), value_str(k->choices[i]));
	if (k->type == KEY_NUMBER || k->type == KEY_DURATION ||
	    (k->type == KEY_LIST && k->max > 0)) {
		value_set(a, &s, k->type == KEY_LIST ? "minItems" : "minimum", value_int(k->min));
		value_set(a, &s, k->type == KEY_LIST ? "maxItems" : "maximum", value_int(k->max));
	}
	if (k->type == KEY_FRACTION) {
		value_set(a, &s, "exclusiveMinimum", value_int(0));
		value_set(a, &s, "maximum", value_int(1));
	}
	if (k->type >= KEY_LIST)
		value_set(a, &s, k->type == KEY_LIST ? "items" : "additionalProperties",
			  k->members != NULL ? make_object(a, k->members) : item);
	if ((k->flags & KEY_REQUIRED) != 0)
		value_append(a, value_need_list(a, object, "required"), value_str(k->name));
	value_set(a, value_need_object(a, object, "properties"), k->name, value_copy(a, &s));
	value_set(a, &s, "deprecated", value_bool(true));
	if (config_key_former_name(k) != NULL)
		value_set(a, value_get(object, "properties"), config_key_former_name(k), s);
}

struct err *run_config_schema(struct call *call)
{
	const bool settings = strcmp(call->arguments[0], "settings") == 0;
	const bool agent = strcmp(call->arguments[0], "agent") == 0;
	struct arena *a = call->a;
	struct value schema = make_object(a, NULL);

	value_set_str(a, &schema, "$schema", "https://json-schema.org/draft/2020-12/schema");
	for (EACH_CONFIG_KEY(k)) {
		if (settings ? k->scope >= SCOPE_FIXED : (agent ? k->agent : k->master) != 0)
			add_property(a, &schema, k);
	}
	for (size_t i = 0; settings && section_name_at(i) != NULL; i++)
		value_set(a, value_get(&schema, "properties"), section_name_at(i),
			  make_typed(a, "[\"object\",\"array\",\"string\"]"));
	terminal_print_json(schema);
	return NULL;
}
