/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod settings` shows and changes the document of the cluster.
 *
 *   current and wanted document -> dry run of each change -> writes -> wait for masters and agents
 *
 * The stored settings change in one write, and each ConfigMap and Secret in another. [fields: unchecked]
 */
#include "cli/settings/settings.h"

#include <libgen.h>
#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/timestamp.h"
#include "api/server/settings/encryption.h"
#include "api/server/settings/history.h"
#include "api/server/settings/secret.h"
#include "base/limits.h"
#include "base/os/file.h"
#include "cli/client/find.h"
#include "cli/grammar/grammar.h"
#include "cli/grammar/confirm.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"
#include "cli/settings/document.h"
#include "cli/settings/seed.h"
#include "cli/settings/sections.h"
#include "daemon/config/config_file.h"

static const char *const source_names[] = { "default", "set", "file", "differs" };

/* The sections, then the keys of the cluster. */
static const char *get_setting_name(const void *unused, size_t position)
{
	for (size_t i = 0; section_name_at(i) != NULL; i++) {
		if (position-- == 0)
			return section_name_at(i);
	}
	for (EACH_CONFIG_KEY(k)) {
		if (k->scope >= SCOPE_FIXED && position-- == 0)
			return k->name;
	}
	return NULL;
}

static struct err *check_name(const char *name)
{
	const char *like = config_name_like(name, get_setting_name, NULL);
	const char *is = config_key_find(BYTES_STR(name)) != NULL
				 ? "only a machine's file has the key"
				 : "unknown setting";

	if (section_exists(name) || config_cluster_key(BYTES_STR(name)) != NULL)
		return NULL;
	if (like != NULL)
		return err_new(ERR_BAD_REQUEST, "%s '%s'; did you mean '%s'?", is, name, like);
	return err_new(ERR_BAD_REQUEST, "%s '%s'; see 'tripod settings list'", is, name);
}

/* With `only`, no other object is read, so that a setting can be repaired while the API is impaired. */
static struct err *read_current(struct settings_run *r, const char *only, struct value *ret)
{
	const char *name;

	*ret = value_copy(r->a, &r->before);
	for (size_t i = 0; (name = section_name_at(i)) != NULL; i++) {
		if (section_object(name) != NULL && strcmp(only ?: name, name) == 0)
			TRY(section_read(&r->masters.targets[0], r->a, name, ret));
	}
	return NULL;
}

/* ---- showing ---- */

/* Such a value applies again when the setting is unset. */
static void print_overridden(struct settings_run *r, const char *name, const struct value *setting)
{
	for (size_t i = 0; setting != NULL && i < r->masters.count; i++) {
		const struct value *report = value_get(&r->reports, r->masters.names[i]);
		const struct value *own = value_get(value_get(report, "file"), name);

		if (own != NULL && !value_equal(r->a, own, setting))
			fprintf(stderr, "%s: the setting %s overrides %s in its file\n",
				r->masters.names[i], name, document_text(r->a, own));
	}
}

static struct err *list_settings(struct settings_run *r, struct value *settings, char **args)
{
	struct value list = value_list(), current;
	struct listing l = { .a = r->a };
	const char *name;

	TRY(read_current(r, NULL, &current));
	for (size_t i = 0; (name = get_setting_name(NULL, i)) != NULL; i++) {
		const struct config_key *k = config_cluster_key(BYTES_STR(name));
		struct value item = OBJECT_OF(r->a, { "name", value_str(name) });
		struct document_entry e = { value_get(&current, name) != NULL ? SOURCE_SETTING
									      : SOURCE_DEFAULT };

		if (k == NULL) {
			LISTING_ROW(&l, name, e.source == SOURCE_SETTING ? "set" : "-");
		} else {
			e = document_find_key(r->a, &current, &r->reports, k);
			if (config_key_is_retired(k) && e.source == SOURCE_DEFAULT)
				continue;
			LISTING_ROW(&l, name, source_names[e.source],
				    document_text(r->a, &e.value));
			value_set(r->a, &item, "value", e.value);
		}
		value_set_str(r->a, &item, "source", source_names[e.source]);
		value_append(r->a, &list, item);
	}
	listing_print_as(&l, call_wants_json(r->call), list);
	fflush(stdout);
	for (EACH_CONFIG_KEY(k))
		print_overridden(r, k->name, value_get(&r->before, k->name));
	return settings_confirm(r, false);
}

/* Each line begins with the prefix, and the first one ends with the remark. */
static void print_member(struct arena *a, const char *prefix, const char *name,
			 const struct value *v, const char *remark)
{
	scoped_buf yaml = { 0 };

	if (v != NULL)
		config_yaml_write(&yaml, BYTES_STR(name), v);
	for (char *rest = arena_text(a, buf_bytes(&yaml)); rest[0] != '\0'; remark = NULL)
		printf("%s%s%s%s\n", prefix, strsep(&rest, "\n"), remark != NULL ? "  # " : "",
		       remark ?: "");
}

static void print_document(struct settings_run *r, const struct value *shown)
{
	static const char *const remarks[] = { "default", "setting",
					       "from the files of the masters",
					       "the files of the masters differ" };
	const char *heading = NULL, *name;

	printf("# The settings of the cluster, for 'tripod settings apply'. Defaults are "
	       "comments.\n"
	       "# Where a key of agents is not set here, the file of a node may give another "
	       "value.\n");
	for (EACH_CONFIG_KEY(k)) {
		const struct document_entry e = document_find_key(r->a, shown, &r->reports, k);
		const bool given = e.source == SOURCE_SETTING || e.source == SOURCE_FILE;

		heading = config_key_is_retired(k) ? NULL : k->heading ?: heading;
		if (config_key_is_retired(k) && e.source == SOURCE_DEFAULT)
			continue;
		if (k->scope < SCOPE_FIXED &&
		    (k->scope == SCOPE_MACHINE || e.source == SOURCE_DEFAULT))
			continue;
		if (heading != NULL)
			printf("\n## %s\n", heading);
		heading = NULL;
		print_member(r->a, given && k->scope >= SCOPE_FIXED ? "" : "# ", k->name, &e.value,
			     remarks[e.source]);
	}
	printf("\n## Sections\n");
	for (size_t i = 0; (name = section_name_at(i)) != NULL; i++)
		print_member(r->a, "", name, value_get(shown, name),
			     section_object(name) ?: "setting");
}

/* A key that Tripod has generated for Secrets adds nothing to encryptSecrets, and no other cluster has it. */
static void omit_generated_key(struct settings_run *r, struct value *shown)
{
	const struct value generated = encryption_document(r->a, BYTES_STR("any key"));
	const struct value hidden = document_hide(r->a, &generated);

	if (value_true(value_path(&r->state, "report.keys.encryptSecrets")) &&
	    document_same(r->a, &hidden, value_get(shown, ENCRYPTION_SETTING)))
		value_remove(shown, ENCRYPTION_SETTING);
}

static struct err *show_settings(struct settings_run *r, struct value *settings, char **args)
{
	const struct config_key *key = config_cluster_key(BYTES_STR(args[0] ?: ""));
	scoped_buf json = { 0 }, yaml = { 0 };
	struct value shown, *part;

	TRY(read_current(r, args[0], &shown));
	shown = document_hide(r->a, &shown);
	if (args[0] == NULL)
		omit_generated_key(r, &shown);
	if (args[0] == NULL && !call_wants_json(r->call)) {
		print_document(r, &shown);
		return NULL;
	}
	for (EACH_CONFIG_KEY(k)) {
		const struct document_entry e = document_find_key(r->a, &shown, &r->reports, k);

		if (k == key || (k->scope >= SCOPE_FIXED && e.source == SOURCE_FILE))
			value_set(r->a, &shown, k->name, e.value);
	}
	part = args[0] == NULL ? &shown : value_get(&shown, key != NULL ? key->name : args[0]);
	if (part == NULL)
		return err_new(ERR_NOT_FOUND, "'%s' is not set", args[0]);
	json_write(&json, part);
	yaml_from_json(buf_bytes(&json), &yaml);
	if (call_wants_json(r->call))
		terminal_print_json(*part);
	else
		fputs(arena_text(r->a, buf_bytes(&yaml)), stdout);
	return NULL;
}

/* Returns whether there are any. */
static bool print_changes(struct settings_run *r, const struct value *current,
			  const struct value *wanted)
{
	const struct value from = document_hide(r->a, current), to = document_hide(r->a, wanted);
	struct value names = document_changes(r->a, current, wanted), list = value_list();

	for (size_t i = 0; i < value_item_count(&names); i++) {
		const char *name = value_cstr(r->a, value_item(&names, i));
		const struct value *old = value_get(&from, name), *new = value_get(&to, name);

		value_append(r->a, &list,
			     OBJECT_OF(r->a, { "name", *value_item(&names, i) },
				       { "from", old != NULL ? *old : value_null() },
				       { "to", new != NULL ? *new : value_null() }));
		if (call_wants_json(r->call))
			continue;
		print_member(r->a, "- ", name, old, NULL);
		print_member(r->a, "+ ", name, new,
			     document_same(r->a, old, new) ? "with another secret" : NULL);
	}
	if (call_wants_json(r->call))
		terminal_print_json(list);
	fflush(stdout);
	return names.len > 0;
}

/* ---- changing ---- */

static struct value select_stored(struct arena *a, const struct value *document)
{
	struct value stored = value_copy_shallow(a, document);

	for (size_t i = 0; section_name_at(i) != NULL; i++) {
		if (section_object(section_name_at(i)) != NULL)
			value_remove(&stored, section_name_at(i));
	}
	return stored;
}

static struct err *write_objects(struct settings_run *r, const struct value *current,
				 struct value *wanted, bool dry_run)
{
	const char *name;

	for (size_t i = 0; (name = section_name_at(i)) != NULL; i++) {
		struct value *section = value_get(wanted, name);

		if (section_object(name) != NULL &&
		    !document_same(r->a, value_get(current, name), section))
			TRY(err_wrap(
				section_write(&r->masters.targets[0], r->a, name, section, dry_run),
				"%s", name));
	}
	return NULL;
}

/* Completes `wanted` to what the cluster would hold. */
static struct err *try_document(struct settings_run *r, const struct value *current,
				struct value *wanted)
{
	struct value body, answer;
	const struct value *stored;

	TRY(document_reveal(r->a, wanted, current));
	TRY(document_drop_file_keys(r->a, wanted, current, &r->reports));
	body = OBJECT_OF(r->a, { "dryRun", value_bool(true) }, { "revision", value_int(-1) },
			 { "settings", select_stored(r->a, wanted) });
	TRY(request_api(&r->masters.targets[0], "PUT", CLUSTER_SETTINGS_PATH, &body, r->a,
			&answer));
	stored = value_get(&answer, "settings");
	for (size_t i = 0; i < value_member_count(stored); i++)
		value_set_key(r->a, wanted, member_key(value_member_at(stored, i)),
			      value_member_at(stored, i)->value);
	return write_objects(r, current, wanted, true);
}

/* Tells the history of the sections that write_objects will change. */
static void note_objects(struct settings_run *r, const struct value *current,
			 const struct value *wanted)
{
	struct value before = value_object(), after = value_object();
	const char *name;

	for (size_t i = 0; (name = section_name_at(i)) != NULL; i++) {
		const struct value *old = value_get(current, name);

		if (section_object(name) == NULL || value_is(old, DOCUMENT_HIDDEN) ||
		    document_same(r->a, old, value_get(wanted, name)))
			continue;
		value_take(r->a, &before, current, name);
		value_take(r->a, &after, wanted, name);
	}
	r->objects = OBJECT_OF(r->a, { "before", before }, { "after", after });
}

static struct err *store_document(struct settings_run *r, const struct value *current,
				  struct value *wanted)
{
	struct value *settings = value_get(&r->state, "settings"),
		     stored = select_stored(r->a, wanted);
	const struct value names = document_changes(r->a, &r->before, &stored);
	bool of_agents = false;

	/* Unchanged members keep their order, from which the key of encryption is derived. */
	VALUE_FOR(name, &names) {
		value_take(r->a, settings, &stored, value_cstr(r->a, name));
		value_append(r->a, &r->changed, *name);
		if (value_list_has(value_get(&r->state, "inSecret"), value_bytes(name)))
			progress("warning: this removes %s from the Secret " SETTINGS_SECRET
				 ", until that is applied again",
				 value_cstr(r->a, name));
	}
	VALUE_FOR(name, &r->changed) {
		const struct config_key *k = config_cluster_key(value_bytes(name));

		of_agents |= k != NULL && k->agent != 0;
	}
	note_objects(r, current, wanted);
	/* A write without a change replaces settings that cannot be read, and makes masters try again. */
	if (value_list_has(&names, BYTES_STR(ENCRYPTION_SETTING)) &&
	    value_get(settings, ENCRYPTION_SETTING) != NULL)
		TRY(encryption_store(r, settings, *value_get(settings, ENCRYPTION_SETTING)));
	else
		TRY(settings_write(r));
	TRY(write_objects(r, current, wanted, false));
	return settings_confirm(r, of_agents);
}

/* `kubectl apply` leaves alone what a file lacks, so a user of `apply` may not expect an unset. */
static struct err *confirm_losses(struct settings_run *r, const struct value *current,
				  const struct value *wanted)
{
	const struct value names = document_changes(r->a, current, wanted);
	scoped_buf text = { 0 };
	struct value losses;

	VALUE_FOR(name, strcmp(call_verb(r->call), "apply") == 0 ? &names : NULL) {
		if (value_get_key(wanted, value_bytes(name)) == NULL)
			buf_printf(&text, "%s%s",
				   text.len > 0 ? ", " : "this unsets what the document lacks: ",
				   value_cstr(r->a, name));
	}
	TRY(document_list_losses(r->a, current, wanted, &r->reports, &losses));
	VALUE_FOR(loss, &losses)
		buf_printf(&text, "%sthis deletes %s", text.len > 0 ? "; " : "",
			   value_cstr(r->a, loss));
	return text.len == 0 ? NULL
			     : confirm_destruction(r->call, arena_text(r->a, buf_bytes(&text)));
}

static struct err *store_and_tell(struct settings_run *r, const struct value *current,
				  struct value *wanted)
{
	if (!call_has(r->call, "force")) /* That option has asked already. */
		TRY(confirm_losses(r, current, wanted));
	TRY(store_document(r, current, wanted));
	printf("%s on %zu master%s\n", r->pending ? "stored" : "in effect", r->masters.count,
	       r->masters.count == 1 ? "" : "s");
	return NULL;
}

/* `written` is the same tree as `read`, with its scalars as text. */
static void warn_of_octal(struct arena *a, const char *place, const struct value *read,
			  const struct value *written)
{
	const char *text = value_cstr(a, written);
	const long long number = value_integer(read);

	if (number > 7 && text[0] == '0' && strspn(text, "01234567") == strlen(text))
		progress("warning: %s: %s is read as the octal number %lld, because of its leading "
			 "zero",
			 place, text, number);
	for (size_t i = 0; i < value_member_count(read); i++) {
		const struct member *m = value_member_at(read, i);
		const char *name = arena_text(a, member_key(m));

		if (!section_exists(name)) /* A number there may be a password. */
			warn_of_octal(a, arena_printf(a, "%s: %s", place, name), &m->value,
				      value_get(written, name));
	}
}

void settings_warn_of_octal(struct arena *a, const char *place, struct bytes yaml)
{
	struct value read, written;
	scoped_err struct err *e =
		yaml_parse_config(a, yaml, &read) ?: yaml_parse_config_texts(a, yaml, &written);

	if (e != NULL)
		return;
	json_numbers(&read);
	warn_of_octal(a, place, &read, &written);
}

/* Also `unset`, which has no second argument. */
static struct err *set_setting(struct settings_run *r, struct value *settings, char **args)
{
	const struct config_key *key = config_cluster_key(BYTES_STR(args[0]));
	struct value current, wanted, v;

	TRY(read_current(r, args[0], &current));
	wanted = value_copy_shallow(r->a, &current);
	if (!value_remove(&wanted, key != NULL ? key->name : args[0]) || args[1] != NULL)
		TRY(check_name(args[0]));
	if (key != NULL && key->scope == SCOPE_FIXED)
		return err_new(ERR_BAD_REQUEST, "%s cannot be changed here: %s", key->name,
			       key->reason);
	if (key != NULL) /* It may be pending although its value stays. */
		value_append(r->a, &r->changed, value_str(key->name));
	if (args[1] == NULL)
		return write_objects(r, &current, &wanted, true)
			       ?: store_and_tell(r, &current, &wanted);
	if (key != NULL)
		TRY(yaml_parse_config(r->a, BYTES_STR(args[1]), &v));
	else
		TRY(section_load(r->a, args[0], args[1], &v));
	if (key != NULL)
		settings_warn_of_octal(r->a, key->name, BYTES_STR(args[1]));
	if (strcmp(args[0], ENCRYPTION_SETTING) == 0)
		return encryption_store(r, settings, v);
	value_set(r->a, &wanted, args[0], v);
	TRY(document_reveal(r->a, &wanted, &current));
	TRY(write_objects(r, &current, &wanted, true));
	return store_and_tell(r, &current, &wanted);
}

/* A section may be the name of a file, relative to the document. */
static struct err *load_document(struct arena *a, const char *path, struct value *ret)
{
	const char *dir = dirname(arena_strdup(a, path));
	scoped_buf text = { 0 };
	struct value texts, hidden;

	TRY(file_read(path, (size_t)LIMIT_CLUSTER_SETTINGS_BYTES * 8, &text));
	TRY(yaml_parse_config(a, buf_bytes(&text), ret)
		    ?: yaml_parse_config_texts(a, buf_bytes(&text), &texts));
	TRY(config_check_mistyped(ret));
	/* Only comments are a document. An empty file is more likely the output of a failed command. */
	if (ret->type == VALUE_NULL && text.len > 0 && memchr(text.data, '#', text.len) != NULL)
		*ret = value_object();
	if (ret->type != VALUE_OBJECT)
		return err_new(ERR_BAD_REQUEST,
			       "must be a document as 'tripod settings show' prints it");
	value_take(a, ret, &texts,
		   "registries"); /* A password such as 0123 stays as it is written. */
	*ret = value_copy_deep(a, ret);
	TRY(section_embed_registry_files(a, path, value_get(ret, "registries")));
	settings_warn_of_octal(a, path, buf_bytes(&text));
	hidden = document_hide(a, ret);
	if (!document_same(a, value_get(ret, ENCRYPTION_SETTING),
			   value_get(&hidden, ENCRYPTION_SETTING)))
		return err_new(ERR_BAD_REQUEST,
			       "encryption: to give new keys, name a file that has them");
	for (size_t i = 0; i < value_member_count(ret); i++) {
		struct value *v = &value_member_at(ret, i)->value;
		const char *name = arena_text(a, member_key(value_member_at(ret, i))),
			   *file = value_cstr(a, v);

		if (strstr(name, "\xc2\xa0") != NULL)
			return err_new(ERR_BAD_REQUEST, "the key '%s' has a no-break space", name);
		TRY(check_name(name));
		if (section_exists(name) && file[0] != '\0' && !value_is(v, DOCUMENT_HIDDEN))
			TRY(section_load(
				a, name,
				file[0] == '/' ? file : arena_printf(a, "%s/%s", dir, file), v));
	}
	return config_settings_check(a, ret);
}

/* Unless `all`, only those of setting_is_kept, and what a later release has stored. */
static void keep_unmentioned(struct arena *a, struct value *wanted, const struct value *current,
			     bool all)
{
	for (size_t i = 0; i < value_member_count(current); i++) {
		const char *name = arena_text(a, member_key(value_member_at(current, i)));
		scoped_err struct err *unknown = check_name(name);

		if (value_get(wanted, name) == NULL &&
		    (all || unknown != NULL || setting_is_kept(name)))
			value_take(a, wanted, current, name);
	}
}

/* What the document lacks stays if it is applied as an object, for example from git. */
static struct err *keep_managed(struct settings_run *r, struct value *wanted,
				const struct value *current)
{
	for (size_t i = 0; i < value_member_count(current); i++) {
		const char *name = arena_text(r->a, member_key(value_member_at(current, i)));
		const char *manager = NULL;

		if (value_get(wanted, name) != NULL)
			continue;
		if (value_list_has(value_get(&r->state, "inSecret"), BYTES_STR(name)))
			manager = "the Secret " SETTINGS_SECRET;
		else if (section_object(name) != NULL)
			TRY(section_find_manager(&r->masters.targets[0], r->a, name, &manager));
		if (manager == NULL)
			continue;
		progress("%s stays, because %s manages it", name,
			 terminal_printable(r->a, manager));
		value_take(r->a, wanted, current, name);
	}
	return NULL;
}

/* Also `diff`. */
static struct err *apply_document(struct settings_run *r, struct value *settings, char **args)
{
	struct value current, wanted;
	bool differs;

	TRY(err_wrap(load_document(r->a, args[0], &wanted), "%s", args[0]));
	TRY(read_current(r, NULL, &current));
	keep_unmentioned(r->a, &wanted, &current, false);
	TRY(keep_managed(r, &wanted, &current));
	TRY(try_document(r, &current, &wanted));
	differs = print_changes(r, &current, &wanted);
	if (strcmp(call_verb(r->call), "diff") == 0) {
		r->call->status = differs;
		return NULL;
	}
	if (differs && call_has(r->call, "dry-run"))
		return NULL;
	if (differs)
		return store_and_tell(r, &current, &wanted);
	printf("nothing to change\n");
	return settings_confirm(r, false);
}

/* ---- history and undo ---- */

static void print_recorded(struct settings_run *r, const struct value *change)
{
	const long long undoes = value_integer(value_get(change, "undoes"));

	printf("Change %lld at %s by %s%s\n", (long long)value_integer(value_get(change, "number")),
	       arena_time_text(r->a, value_integer(value_get(change, "timeMs"))),
	       terminal_printable(r->a, value_get_cstr(r->a, change, "user")),
	       undoes != 0 ? arena_printf(r->a, " (undo of %lld)", undoes) : "");
	VALUE_FOR(name, value_get(change, "names")) {
		if (!settings_history_has_values(change, value_cstr(r->a, name)))
			printf("  %s: the values are not kept\n", value_cstr(r->a, name));
	}
	print_changes(r, value_get(change, "before"), value_get(change, "after"));
}

static struct err *show_history(struct settings_run *r, struct value *settings, char **args)
{
	struct value history;

	TRY(settings_read_history(r, &history));
	if (call_wants_json(r->call)) {
		terminal_print_json(document_hide(r->a, &history));
		return NULL;
	}
	VALUE_FOR(change, &history)
		print_recorded(r, change);
	if (value_empty(&history))
		progress("no change of the settings is recorded");
	return NULL;
}

/* `number` NULL: the last one. */
static struct err *find_change(struct settings_run *r, const char *number, struct value *ret)
{
	struct value history;

	TRY(settings_read_history(r, &history));
	VALUE_FOR(change, &history) {
		*ret = *change;
		r->undoes = value_integer(value_get(change, "number"));
		if (number == NULL ||
		    strcmp(number, arena_printf(r->a, "%lld", (long long)r->undoes)) == 0)
			return NULL;
	}
	return err_new(ERR_NOT_FOUND,
		       "there is no such change; 'tripod settings history' shows the numbers");
}

/* Reads only the objects that the change needs, since it may have impaired the API. */
static struct err *prepare_undo(struct settings_run *r, const struct value *change,
				struct value *current)
{
	*current = value_copy(r->a, &r->before);
	VALUE_FOR(item, value_get(change, "names")) {
		const char *name = value_cstr(r->a, item);

		if (!settings_history_has_values(change, name))
			progress("warning: %s stays as it is", name);
		else if (setting_is_kept(name) && !call_has(r->call, "force") &&
			 !call_has(r->call, "dry-run"))
			return err_new(ERR_CONFLICT,
				       "an earlier value of %s may delete data; see '--dry-run', "
				       "then use '--force'",
				       name);
		if (section_object(name) != NULL)
			TRY(section_read(&r->masters.targets[0], r->a, name, current));
	}
	return NULL;
}

static struct err *undo_change(struct settings_run *r, struct value *settings, char **args)
{
	const bool dry_run = call_has(r->call, "dry-run");
	struct value change, current, wanted;

	TRY(find_change(r, args[0], &change));
	TRY(prepare_undo(r, &change, &current));
	wanted = value_copy_shallow(r->a, &current);
	TRY(settings_history_undo(r->a, &change, call_has(r->call, "force"), &wanted));
	TRY(write_objects(r, &current, &wanted, true));
	printf("Undo of change %lld%s\n", (long long)r->undoes,
	       dry_run ? " (dry run: nothing is changed)" : "");
	if (!print_changes(r, &current, &wanted)) {
		printf("nothing to change\n");
		return NULL;
	}
	return dry_run ? NULL : store_and_tell(r, &current, &wanted);
}

/* ---- the command ---- */

struct err *settings_run_action(struct call *call, const struct settings_action *actions)
{
	struct settings_run r = { .a = call->a, .call = call };
	scoped_masters m = { 0 };

	TRY(masters_find(call, &m) ?: settings_open(&r, &m));
	while (strcmp(actions->name, call_verb(call)) != 0)
		actions++;
	return actions->run(&r, value_get(&r.state, "settings"), call->arguments);
}

struct err *run_settings(struct call *call)
{
	static const struct settings_action actions[] = {
		{ "list", list_settings },   { "show", show_settings },
		{ "set", set_setting },      { "unset", set_setting },
		{ "diff", apply_document },  { "apply", apply_document },
		{ "history", show_history }, { "undo", undo_change },
	};
	struct err *e = settings_run_action(call, actions);

	if (e != NULL && strcmp(call_verb(call), "diff") == 0)
		e->code = ERR_BAD_REQUEST; /* Exit status 2, because 1 reports a difference. */
	return e;
}

/* ---- without a cluster ---- */

static bool is_configuration_key(const char *name)
{
	for (EACH_CONFIG_KEY(k)) {
		if (strcmp(k->name, name) == 0)
			return true;
	}
	return false;
}

bool settings_is_document(struct arena *a, struct bytes yaml)
{
	struct value document;
	scoped_err struct err *e = yaml_parse_config(a, yaml, &document);
	bool has_setting = false, has_known_key = false;

	for (size_t i = 0; e == NULL && i < value_member_count(&document); i++) {
		const char *name = arena_text(a, member_key(value_member_at(&document, i)));

		if (words_have("name masters pki address", name))
			return false;
		has_setting |= section_exists(name) || config_cluster_key(BYTES_STR(name)) != NULL;
		has_known_key |= is_configuration_key(name);
	}
	/* A daemon's file has many keys, which are not all misspelled. */
	return has_setting || (e == NULL && value_member_count(&document) > 0 && !has_known_key);
}

/* Sections with hidden secrets count as unchanged, since only the cluster can complete them. */
struct err *settings_check_document(struct arena *a, const char *path)
{
	struct value document, unchanged = value_object();

	TRY(load_document(a, path, &document));
	for (size_t i = 0; i < value_member_count(&document); i++) {
		const struct member *m = value_member_at(&document, i);

		if (strstr(arena_json_text(a, &m->value), DOCUMENT_HIDDEN) != NULL)
			value_set_key(a, &unchanged, member_key(m), m->value);
	}
	return cluster_settings_admit(a, &unchanged, &document);
}

/* ---- new clusters ---- */

struct err *settings_seed_read(const struct call *call, struct value *ret)
{
	const char *path = call_text(call, "settings");
	const struct value *s3;

	*ret = value_object();
	if (path == NULL)
		return NULL;
	TRY(err_wrap(load_document(call->a, path, ret), "%s", path));
	TRY(err_wrap(config_check_retired(NULL, ret), "%s", path));
	s3 = value_path(ret, "backup.s3");
	if (s3 != NULL && !value_is(s3, "none"))
		progress("warning: backup.s3 is left out; set it with 'tripod backup configure "
			 "--s3'");
	value_remove(value_get(ret, "backup"), "s3");
	return document_reveal(call->a, ret, NULL) ?: cluster_settings_admit(call->a, NULL, ret);
}

struct value settings_seed_for_files(struct arena *a, const struct value *seed)
{
	struct value fixed = value_object();

	for (EACH_CONFIG_KEY(k)) {
		if (k->scope == SCOPE_FIXED)
			value_take(a, &fixed, seed, k->name);
	}
	return fixed;
}

struct err *settings_seed_apply(const char *master_file, const struct value *seed,
				bool *ret_pending)
{
	scoped_masters m = { 0 };
	struct settings_run r = { .a = &m.arena };
	struct value current, wanted;

	TRY(masters_open_master(master_file, &m) ?: settings_open(&r, &m));
	TRY(read_current(&r, NULL, &current));
	wanted = value_copy(r.a, seed);
	keep_unmentioned(r.a, &wanted, &current, true);
	TRY(try_document(&r, &current, &wanted) ?: store_document(&r, &current, &wanted));
	*ret_pending = !value_empty(value_path(&r.state, "report.pending"));
	return NULL;
}
