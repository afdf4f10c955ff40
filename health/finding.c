/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the table of checks, and lists of findings. A list has one finding for each check and place,
 * which is what alerts and rollouts compare. Only a report merges them. [fields: unchecked]
 */
#include "health/finding.h"

#include <ctype.h>

#include "base/array.h"
#include "daemon/client/terminal.h"

#define NAMES_MAX          4
#define DETAIL_MAX         600
#define SUMMARY_DETAIL_MAX 300

const struct check_row check_rows[CHECKS] = {
#define ROW(name, subject, about, alert, sender)                                                   \
	{ #name, subject, ABOUT_##about, alert, SENDER_##sender },
#include "health/checks.tbl"
#undef ROW
};

const char *finding_level_name(enum finding_level level)
{
	static const char *const names[] = { [FINDING_OK] = "ok",
					     [FINDING_WARNING] = "warning",
					     [FINDING_ERROR] = "error",
					     [FINDING_SKIPPED] = "skipped" };

	return names[level];
}

const char *health_join_names(struct arena *a, const struct value *names)
{
	const size_t count = value_count(names);
	const char *text = value_cstr(a, value_at(names, 0));

	for (size_t i = 1; i < min(count, (size_t)NAMES_MAX); i++)
		text = arena_printf(a, "%s, %s", text, value_cstr(a, value_at(names, i)));
	if (count > NAMES_MAX)
		return arena_printf(a, "%s and %zu more", text, count - NAMES_MAX);
	return text;
}

/* ---- lists ---- */

/* Without the punctuation of the sentence around it. */
static const char *find_url_end(const char *url)
{
	const char *end = url + strcspn(url, " \n\"");

	if (end > url && strchr(":;,", end[-1]) != NULL)
		end--;
	return end;
}

/* The root of a server, or of a registry's API. */
static bool is_public_path(struct bytes path)
{
	return path.len == 0 || bytes_eq_str(path, "/") || bytes_eq_str(path, "/v2") ||
	       bytes_eq_str(path, "/v2/");
}

/* Messages of others quote URLs, whose login, path and query may be secrets. */
static const char *hide_in_urls(struct arena *a, const char *text)
{
	scoped_buf out = { 0 };

	for (const char *mark; (mark = strstr(text, "://")) != NULL;) {
		const char *url = mark + strlen("://"), *end = find_url_end(url);
		const char *path = url + min(strcspn(url, " \n\"/?#"), (size_t)(end - url));
		const char *at = memrchr(url, '@', (size_t)(end - url));
		const char *host = at != NULL ? at + 1 : url;

		buf_add(&out, text, (size_t)(url - text));
		if (url[0] == '/') /* A file or socket of the machine. */
			buf_add(&out, url, (size_t)(end - url));
		else if (host > path) /* Either the password has a slash, or the path has an '@'. */
			buf_add_str(&out, "(hidden)");
		else if (is_public_path(BYTES(path, (size_t)(end - path))))
			buf_add(&out, host, (size_t)(end - host));
		else
			buf_printf(&out, "%.*s/(hidden)", (int)(path - host), host);
		text = end;
	}
	buf_add_str(&out, text);
	return arena_text(a, buf_bytes(&out));
}

/* Only the '@' after a login shows that it is one, so a word that would lose it is left out. */
const char *finding_cut_quote(struct arena *a, struct bytes text, size_t most)
{
	scoped_free char *whole = mem_text(text);
	size_t len = strnlen(whole, most);

	if (whole[len + strcspn(whole + len, "@ \n\"")] == '@')
		while (len > 0 && strchr(" \n\"", whole[len - 1]) == NULL)
			len--;
	return arena_strndup(a, whole, len);
}

static size_t measure_prefix(const char *text, const char *const *words)
{
	for (; *words != NULL; words++)
		if (strncasecmp(text, *words, strlen(*words)) == 0)
			return strlen(*words);
	return 0;
}

/* Errors are chained with colons too, as in "cannot read the token: no such file". */
static bool continues_sentence(const char *text)
{
	size_t len = strlen(": ");

	if (strncmp(text, ": ", len) != 0)
		return false;
	while (isalpha((unsigned char)text[len]))
		len++;
	return text[len] == ' ';
}

/* The length of what announces a credential at the start of the text; 0: nothing does. */
static size_t measure_announcement(const char *text)
{
	static const char *const phrases[] = {
		"password: ", "--password ",           "--token ",
		"bearer ",    "authorization: basic ", "authorization: token ",
		NULL
	};
	static const char *const keys[] = { "password",   "passwd",    "passphrase", "pass",
					    "pwd",        "secretkey", "secret",     "token",
					    "_key",       "api-key",   "apikey",     "accesskey",
					    "accountkey", NULL };
	size_t len = measure_prefix(text, phrases);

	if (len > 0)
		return len;
	len = measure_prefix(text, keys);
	if (len == 0 || continues_sentence(text + len))
		return 0;
	/* The same after the quoted name of an object, such as "db-secret". */
	if (text[len] == '"' && continues_sentence(text + len + 1))
		return 0;
	len += strspn(text + len, "\\\"'");
	len += strspn(text + len, " ");
	return text[len] == '=' || text[len] == ':' ? len + 1 : 0;
}

/* A value ends at its closing quote, or else at a blank. JSON within JSON has escaped quotes. */
static const char *skip_value(const char *text)
{
	static const char *const quotes[] = { "\"", "'", "\\\"", NULL };
	const char *start = text + strspn(text, " >");
	const size_t len = measure_prefix(start, quotes);

	if (len == 0)
		return start + strcspn(start, " \n");
	for (text = start + len; text[0] != '\0'; text++)
		if (text[-1] != '\\' && strncmp(text, start, len) == 0)
			return text + len;
	return text;
}

/* Programs log their connection strings with their errors. Also cuts the text. */
static const char *hide_credentials(struct arena *a, const char *text)
{
	scoped_buf out = { 0 };

	while (text[0] != '\0' && out.len < DETAIL_MAX) {
		const size_t len = measure_announcement(text);

		if (len > 0) {
			buf_printf(&out, "%.*s(hidden)", (int)len, text);
			text = skip_value(text + len);
		} else if (text[0] == ':' && strncmp(text + strcspn(text, " @"), "@tcp(", 5) == 0) {
			buf_add_str(&out, ":(hidden)");
			text += strcspn(text, "@");
		} else {
			buf_add_byte(&out, (uint8_t)*text++);
		}
	}
	return arena_text(a, buf_bytes(&out));
}

static void set_default(const char **text, const char *fallback)
{
	if (*text == NULL)
		*text = fallback;
}

struct finding finding_quote(struct finding f, enum quotes quotes)
{
	for (; f.quotes < quotes; f.quotes++)
		if (f.text != NULL && f.advice != NULL)
			f.earlier[f.quotes] = (struct finding_words){ f.text, f.advice, f.detail };
	return f;
}

static void hide_secrets(struct arena *a, const char **text, const char **detail)
{
	*text = hide_in_urls(a, *text);
	*detail = hide_credentials(a, hide_in_urls(a, *detail));
}

void health_findings_add(struct arena *a, struct findings *list, struct finding f)
{
	const struct check_row *row = &check_rows[f.check];
	const bool is_at_machine = row->about == ABOUT_MACHINE || row->about == ABOUT_ROUTINE;
	const char **const texts[] = { FINDING_TEXTS(f) };

	ASSERT(f.check < CHECKS && f.text != NULL);
	set_default(&f.where, "");
	set_default(&f.subject, row->subject);
	set_default(&f.instance, f.where);
	set_default(&f.machine, is_at_machine ? f.where : "");
	set_default(&f.detail, "");
	if (f.log != NULL && f.log[0] != '\0') {
		f = finding_quote(f, QUOTES_SECRETS);
		f.detail =
			arena_printf(a, "%s%s%s", f.detail, f.detail[0] != '\0' ? "\n" : "", f.log);
		f.log = "";
	}
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		set_default(texts[i], "");
	hide_secrets(a, &f.text, &f.detail);
	for (size_t i = 0; i < ARRAY_SIZE(f.earlier); i++)
		if (f.earlier[i].text[0] != '\0')
			hide_secrets(a, &f.earlier[i].text, &f.earlier[i].detail);
	ARENA_GROW_BY_COUNT(a, list->items, list->count);
	list->items[list->count++] = f;
}

struct findings health_findings_copy(struct arena *a, const struct findings *list)
{
	struct findings copy = { 0 };

	for (size_t i = 0; i < list->count; i++) {
		struct finding f = list->items[i];
		const char **const texts[] = { FINDING_TEXTS(f) };

		for (size_t k = 0; k < ARRAY_SIZE(texts); k++)
			*texts[k] = arena_strdup(a, *texts[k]);
		f.peers = value_copy_deep(a, &f.peers);
		ARENA_GROW_BY_COUNT(a, copy.items, copy.count);
		copy.items[copy.count++] = f;
	}
	return copy;
}

size_t findings_count(const struct findings *list, enum finding_level level)
{
	size_t count = 0;

	for (size_t i = 0; i < list->count; i++)
		count += list->items[i].level == level && !list->items[i].is_effect;
	return count;
}

/* ---- one finding ---- */

const char *finding_key(struct arena *a, const struct finding *f)
{
	if (f->part[0] != '\0')
		return arena_printf(a, "%s %s %s", check_rows[f->check].name, f->where, f->part);
	return arena_printf(a, "%s %s", check_rows[f->check].name, f->where);
}

const char *finding_summary(struct arena *a, const struct finding *f)
{
	const char *text = f->text;

	if (f->where[0] != '\0')
		text = arena_printf(a, "%s: %s", f->where, text);
	if (f->detail[0] != '\0')
		text = arena_printf(a, "%s (%.*s)", text, SUMMARY_DETAIL_MAX, f->detail);
	return text;
}

bool finding_concerns(const struct finding *f, const char *machine)
{
	return strcmp(f->machine, machine) == 0 || strcmp(f->machine, FINDING_EVERY_NODE) == 0 ||
	       value_list_has(&f->peers, BYTES_STR(machine));
}

bool finding_stops_rollout(const struct finding *f)
{
	const enum check_about about = check_rows[f->check].about;

	return (f->level == FINDING_WARNING || f->level == FINDING_ERROR) &&
	       (about == ABOUT_CLUSTER || about == ABOUT_MACHINE);
}

/* ---- reports ---- */

static struct value describe_finding(struct arena *a, const struct finding *f)
{
	return OBJECT_OF(a, { "level", value_str(finding_level_name(f->level)) },
			 { "check", value_str(check_rows[f->check].name) },
			 { "subject", value_str(f->subject) }, { "where", value_list() },
			 { "text", value_str(f->text) }, { "detail", value_str(f->detail) },
			 { "advice", value_str(f->advice) }, { "resources", value_list() });
}

/* Appends the items for the findings of one level that are effects, or that are none. */
static void merge_findings(struct arena *a, const struct findings *list, enum finding_level level,
			   bool are_effects, struct value *items)
{
	struct value places = value_object(), seen = value_object();

	for (size_t i = 0; i < list->count; i++) {
		const struct finding *f = &list->items[i];
		const char *group, *member;
		size_t place;

		if (f->level != level || f->is_effect != are_effects)
			continue;
		group = arena_printf(a, "%d\n%s\n%s\n%s", f->check, f->subject, f->text, f->cause);
		if (value_get(&places, group) == NULL) {
			value_set(a, &places, group, value_int(items->len));
			value_append(a, items, describe_finding(a, f));
		}
		place = (size_t)value_integer(value_get(&places, group));
		member = arena_printf(a, "%zu %s", place, f->where);
		if (f->where[0] == '\0' || value_get(&seen, member) != NULL)
			continue;
		value_set(a, &seen, member, value_bool(true));
		value_append(a, value_get(value_item(items, place), "where"), value_str(f->where));
		value_append(a, value_get(value_item(items, place), "resources"),
			     value_str(f->resource));
	}
}

struct value findings_report(struct arena *a, const struct findings *list)
{
	struct value causes = value_list(), effects = value_list(), skipped = value_list();

	merge_findings(a, list, FINDING_ERROR, false, &causes);
	merge_findings(a, list, FINDING_WARNING, false, &causes);
	merge_findings(a, list, FINDING_ERROR, true, &effects);
	merge_findings(a, list, FINDING_WARNING, true, &effects);
	merge_findings(a, list, FINDING_SKIPPED, false, &skipped);
	return OBJECT_OF(a, { "findings", causes }, { "effects", effects }, { "skipped", skipped });
}
