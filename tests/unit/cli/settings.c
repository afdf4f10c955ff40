/* SPDX-License-Identifier: Apache-2.0 */
/* cli/settings/document.h: secrets, and where a value comes from. */
#include "api/machinery/codec/yaml.h"
#include "api/server/settings/history.h"
#include "base/limits.h"
#include "cli/settings/document.h"
#include "tests/lib/test.h"

static struct value *parse_yaml(struct arena *a, const char *text)
{
	struct value *v = ARENA_NEW(a, struct value);

	CHECK_OK(yaml_parse(a, BYTES_STR(text), v));
	return v;
}

#define HOOK(name, server, token) "{name: " name ", to: {server: " server ", token: " token "}}"
#define HOOKS(list)               "{authorization: [" list "]}"

TEST(settings, a_document_has_no_secret_and_gets_all_back)
{
	scoped_arena a = { 0 };
	const struct value *current = parse_yaml(
		&a,
		"{tokens: {csv: XX1}, audit: {server: 's?XX0', key: XX2}, encryption: {rotation: "
		"XX3, keys: [{name: k, secret: XX4}]}, authentication: {key: a@b}, registries: "
		"{proxy: {url: 'u:XX5@p'}, configs: {r: {auth: {pasword: XX6}, tls: {key_pem: "
		"XX7}}}, mirrors: {r: {endpoint: [m, 'u:XX8@m']}}}}");
	struct value shown = document_hide(&a, current);

	CHECK(strstr(document_text(&a, &shown), "XX") == NULL);
	CHECK(value_is(value_path(&shown, "authentication.key"), "a@b"));
	CHECK_OK(document_reveal(&a, &shown, current));
	CHECK(value_equal(&a, &shown, current));
}

TEST(settings, of_registries_only_what_is_known_to_be_open_is_shown)
{
	static const char *const rows[][2] = {
		{ "{configs: {r: {Auth: {Password: XX}}}}", "{configs: {r: (hidden)}}" },
		{ "{configs: {r: {password: XX}}}", "{configs: {r: (hidden)}}" },
		{ "{configs: {r: XX}}", "{configs: {r: (hidden)}}" },
		{ "{configs: {r: {'password=XX': b}}}", "{configs: {r: (hidden)}}" },
		{ "{configs: {'u:XX@r': {}}}", "{configs: (hidden)}" },
		{ "{Configs: {r: {auth: {password: XX}}}}", "(hidden)" },
		{ "{auths: {r: {auth: XX}}}", "{auths: (hidden)}" },
		{ "{configs: {r: {tls: {Key_PEM: XX}}}}", "{configs: {r: {tls: (hidden)}}}" },
		{ "{configs: {r: {tls: {ca_pem: a, cert_pem: PRIVATE KEY XX}}}}",
		  "{configs: {r: {tls: {ca_pem: a, cert_pem: (hidden)}}}}" },
		{ "{mirrors: {r: {endpoint: [m, 'm?token=XX'], rewrite: {'a?': b}}, s: null}}",
		  "{mirrors: {r: {endpoint: [m, (hidden)], rewrite: {'a?': b}}, s: null}}" },
		{ "{mirrors: {r: {endpoint: [{token: XX}]}}}",
		  "{mirrors: {r: {endpoint: [(hidden)]}}}" },
		{ "{share_images: all, proxy: {url: 'http://p:1', no_proxy: [a]}}",
		  "{share_images: all, proxy: {url: 'http://p:1', no_proxy: [a]}}" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct value *stored =
			parse_yaml(&a, arena_printf(&a, "registries: %s", rows[i][0]));
		struct value shown = document_hide(&a, stored);

		CHECK_STR(document_text(&a, value_get(&shown, "registries")),
			  document_text(&a, parse_yaml(&a, rows[i][1])));
		CHECK_OK(document_reveal(&a, &shown, stored));
		CHECK(value_equal(&a, &shown, stored));
	}
}

TEST(settings, only_a_lower_limit_is_a_loss)
{
	static const struct {
		const char *current, *wanted, *in_effect, *file;
		size_t losses;
	} rows[] = {
		{ "", "historyRetention: 0", "historyRetention: 24h", "", 1 },
		{ "", "historyRetention: 1d", "historyRetention: 24h", "", 0 },
		{ "", "historyRetention: 2d", "historyRetention: 24h", "", 0 },
		{ "historyRetention: 72h", "", "historyRetention: 72h", "historyRetention: 24h",
		  1 },
		{ "historyRetention: 1h", "", "historyRetention: 1h", "historyRetention: 24h", 0 },
		{ "", "timelineMs: 1000", "historyRetention: 24h", "", 1 },
		{ "", "timelineMs: 172800000", "historyRetention: 24h", "", 0 },
		{ "", "timelineBytes: 2097152", "", "", 1 },
		{ "", "historyBytes: 2Mi", "", "", 1 },
		{ "", "historyBytes: 1Gi", "", "", 0 },
		{ "backup: {keep: 7}", "backup: {keep: 6}, historyBytes: 2Mi", "", "", 2 },
		{ "backup: {keep: 7}", "backup: {keep: 10}", "", "", 0 },
		{ "", "backup: {keep: 1}, eventTTL: 1s", "", "", 0 },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *reports = arena_printf(&a, "{m: {keys: {%s}, file: {%s}}}",
						   rows[i].in_effect, rows[i].file);
		struct value losses;

		CHECK_OK(document_list_losses(
			&a, parse_yaml(&a, arena_printf(&a, "{%s}", rows[i].current)),
			parse_yaml(&a, arena_printf(&a, "{%s}", rows[i].wanted)),
			parse_yaml(&a, reports), &losses));
		CHECK_INT(value_count(&losses), rows[i].losses);
	}
}

TEST(settings, a_hidden_secret_stays_with_its_name_and_server)
{
	static const char *const refused[] = { HOOKS(HOOK("a", "other", "(hidden)")),
					       HOOKS(HOOK("c", "s", "(hidden)")),
					       HOOKS(HOOK("a", "(hidden)", "(hidden)")),
					       "{authorization: (hidden)}",
					       "{tokens: {csv: (hidden)}}" };
	scoped_arena a = { 0 };
	const struct value *current =
		parse_yaml(&a, HOOKS(HOOK("a", "s", "A") "," HOOK("b", "s", "B")));
	struct value *wanted = parse_yaml(&a, HOOKS(HOOK("b", "s", "(hidden)")));

	CHECK_OK(document_reveal(&a, wanted, current));
	CHECK(value_equal(&a, wanted, parse_yaml(&a, HOOKS(HOOK("b", "s", "B")))));
	for (size_t i = 0; i < ARRAY_SIZE(refused); i++)
		CHECK_ERR(document_reveal(&a, parse_yaml(&a, refused[i]), current),
			  ERR_BAD_REQUEST);
}

TEST(settings, only_files_that_act_differently_differ)
{
	static const struct {
		const char *key, *first, *second;
		enum document_source source;
	} rows[] = {
		{ "eventTTL", "", "", SOURCE_DEFAULT },
		{ "eventTTL", "eventTTL: 1h", "", SOURCE_FILE },
		{ "eventTTL", "eventTTL: 2h", "", SOURCE_FILES_DIFFER },
		{ "nodeGrace", "nodeGrace: 2s", "", SOURCE_SETTING },
		{ "podSecurity", "podSecurity: {}", "", SOURCE_FILE },
		{ "podSecurity", "", "podSecurity: {warn: baseline}", SOURCE_FILES_DIFFER },
		{ "tokenFile", "tokenFile: /a", "tokenFile: /b", SOURCE_FILE },
		{ "tokenFile", "tokenFile: /a", "", SOURCE_FILES_DIFFER },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *reports = arena_printf(
			&a, "{a: {file: &a {%s}, keys: *a}, b: {file: &b {%s}, keys: *b}}",
			rows[i].first, rows[i].second);
		const struct document_entry e = document_find_key(
			&a, parse_yaml(&a, "nodeGrace: 9s"), parse_yaml(&a, reports),
			config_key_find(BYTES_STR(rows[i].key)));

		CHECK_INT(e.source, rows[i].source);
	}
}

static bool record_edit(struct arena *a, struct value *history, const char *before,
			const char *after)
{
	const struct settings_edit edit = { parse_yaml(a, before), parse_yaml(a, after), "ann" };

	return settings_history_add(a, history, &edit);
}

TEST(settings, undo_takes_back_only_its_change)
{
	static const struct {
		const char *before, *after, *now, *result;
		enum err_code code;
		bool force;
	} cases[] = {
		{ "{a: p, b: p, d: p}", "{a: q, c: q, d: p}", "{a: q, c: q, d: r}",
		  "{a: p, b: p, d: r}" },
		{ "{a: p, b: p}", "{a: q, b: q}", "{a: p, b: q}", "{a: p, b: p}" },
		{ "{a: p}", "{a: q}", "{a: r}", "{a: r}", ERR_CONFLICT },
		{ "{a: p}", "{a: q}", "{}", "{}", ERR_CONFLICT },
		{ "{a: p}", "{a: q}", "{a: r}", "{a: p}", ERR_OK, true },
		{ "{encryption: XX}", "{encryption: XXX}", "{}", "{}", ERR_PRECONDITION, true },
		{ "{a: p}", "{encryption: XX}", "{encryption: XX}", "{a: p, encryption: XX}",
		  ERR_OK, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct value history = value_list(), *now = parse_yaml(&a, cases[i].now);
		scoped_err struct err *e = NULL;

		CHECK(record_edit(&a, &history, cases[i].before, cases[i].after));
		CHECK(strstr(document_text(&a, &history), "XX") == NULL);
		e = settings_history_undo(&a, value_at(&history, 0), cases[i].force, now);
		CHECK_INT(e != NULL ? e->code : ERR_OK, cases[i].code);
		CHECK(value_equal(&a, now, parse_yaml(&a, cases[i].result)));
	}
}

TEST(settings, the_history_is_bounded)
{
	const int half = LIMIT_SETTINGS_HISTORY_BYTES / 2;
	struct value history = value_list();
	scoped_arena a = { 0 };
	const char *large = arena_printf(&a, "{a: x%0*d}", half, 1);

	CHECK(!record_edit(&a, &history, "{a: p}", "{a: p}"));
	for (int i = 0; i < 60; i++)
		record_edit(&a, &history, "{}", "{a: p}");
	CHECK_INT(history.len, LIMIT_SETTINGS_HISTORY);
	CHECK_INT(value_integer(value_get(value_at(&history, 0), "number")), 60);
	record_edit(&a, &history, large, arena_printf(&a, "{a: x%0*d}", half, 2));
	CHECK(!settings_history_has_values(value_at(&history, 0), "a"));
	CHECK_INT(history.len, LIMIT_SETTINGS_HISTORY);
	record_edit(&a, &history, large, "{}");
	record_edit(&a, &history, "{}", large);
	CHECK_INT(history.len, 1);
}
