/* SPDX-License-Identifier: Apache-2.0 */
/* When alerts fire and resolve, what the messages say, and which settings are accepted. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "base/limits.h"
#include "master/alerts/step.h"
#include "tests/lib/test.h"

#define LOST "{MemberLost m2: m2 is lost}"

static struct arena arena;
static struct alert_settings settings = { "https://a.example/x", .for_ms = 300000,
					  .repeat_ms = 3600000 };
static struct alert_decision last;
static struct value record;
static int64_t clock_error_s;

static struct value parse_yaml(const char *text)
{
	struct value v;

	CHECK_OK(yaml_parse(&arena, BYTES_STR(text), &v));
	return v;
}

/* Returns the lines of the message after the first. */
static const char *decide_at(int64_t s, const char *found)
{
	const struct value findings = parse_yaml(found), pending = last.pending;
	const char *text;

	last = alert_step(&arena, &(struct alert_input){ &settings, &findings, &record, &pending,
							 s * 1000, (s + clock_error_s) * 1000 });
	last.group = "g";
	text = strchr(alert_message_make(&arena, "text", "c", &last).body, '\n');
	return text != NULL ? text + 1 : "";
}

static const char *deliver_at(int64_t s, const char *found)
{
	const char *text = decide_at(s, found);

	if (text[0] != '\0')
		record = last.record;
	return text;
}

TEST(alerts, only_lasting_changes_are_sent)
{
	static const struct {
		int s;
		const char *found, *sent;
	} rounds[] = {
		{ 0, LOST, "" },
		{ 299, LOST, "" },
		{ 300, "{}", "" },
		{ 400, LOST, "" },
		{ 700, LOST, "FIRING MemberLost: m2 is lost" },
		{ 710, "{}", "" },
		{ 769, "{}", "" },
		{ 770, LOST, "" },
		{ 4299, "{MemberLost m2: other words}", "" },
		{ 4300, LOST, "FIRING MemberLost: m2 is lost" },
		{ 4400, "{}", "" },
		{ 4460, "{}", "RESOLVED MemberLost: m2 is lost" },
		{ 4800, LOST, "" },
		{ 99999, "{}", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rounds); i++)
		CHECK_STR(deliver_at(rounds[i].s, rounds[i].found), rounds[i].sent);
}

TEST(alerts, the_record_decides_what_is_repeated)
{
	const char *firing = "FIRING MemberLost: m2 is lost";
	const struct value ignored = parse_yaml("[MemberLost]");

	decide_at(0, LOST);
	CHECK_STR(decide_at(300, LOST), firing);
	CHECK_STR(deliver_at(301, LOST), firing);
	last.pending = value_object(); /* Another leader. */
	CHECK_STR(deliver_at(302, LOST), "");
	CHECK_STR(deliver_at(900, LOST), "");
	settings.url = "https://b.example/x";
	CHECK_STR(deliver_at(901, LOST), firing);
	clock_error_s = -100000;
	CHECK_STR(deliver_at(902, LOST), firing);
	settings.ignore = arena_dup(&arena, &ignored, sizeof(ignored));
	deliver_at(903, LOST);
	CHECK_STR(deliver_at(963, LOST), "RESOLVED MemberLost: m2 is lost");
	deliver_at(964, LOST);
	CHECK_STR(deliver_at(9000, LOST), "");
}

TEST(alerts, many_of_one_name_make_a_short_text_and_hide_no_other)
{
	const char *found = "StoreFull store: full\n", *text;

	for (int i = 0; i < 200; i++)
		found = arena_printf(&arena, "NodeNotReady n%d: x%080d\n%s", i, i, found);
	deliver_at(0, found);
	text = deliver_at(300, found);
	CHECK(strlen(text) < 1980 && strstr(text, " more: see") != NULL);
	CHECK(strstr(text, "StoreFull") != NULL);
	CHECK_INT(last.firing.len, LIMIT_ALERTS_OF_A_NAME + 1);
	CHECK_STR(deliver_at(330, found), "");
}

TEST(alerts, one_namespace_hides_no_other)
{
	const char *found = "VolumeBackupOld small/c: old\nVolumeBackupOld machine: old\n", *body;

	for (int i = 0; i < LIMIT_ALERTS_OF_A_NAME + 7; i++)
		found = arena_printf(&arena, "VolumeBackupOld large/c%d: x\n%s", i, found);
	deliver_at(0, found);
	deliver_at(300, found);
	CHECK(value_get(&last.firing, "VolumeBackupOld small/c") != NULL);
	CHECK(value_get(&last.firing, "VolumeBackupOld machine") != NULL);
	body = alert_message_make(&arena, "alertmanager", "c", &last).body;
	CHECK(strstr(body, "\"cluster\":\"c\",\"severity\":\"warning\"},\"commonAnnotations\":{},"
			   "\"truncatedAlerts\":7") != NULL);
}

TEST(alerts, formats)
{
	const char *found = "{NodeNotReady n: \"<!here>\\n@all\"}";
	const struct value *alert;
	struct value body;

	deliver_at(60, found);
	deliver_at(360, found);
	CHECK_STR(alert_message_make(&arena, "slack", "c", &last).body,
		  "{\"text\":\"Tripod cluster c\\nFIRING NodeNotReady: ?!here???all\"}");
	body = parse_yaml(alert_message_make(&arena, "discord", "c", &last).body);
	CHECK(body.len == 1 && value_get(&body, "content") != NULL);
	body = parse_yaml(alert_message_make(&arena, "alertmanager", "c", &last).body);
	alert = value_at(value_get(&body, "alerts"), 0);
	CHECK_STR(arena_json_text(&arena, value_get(alert, "labels")),
		  "{\"alertname\":\"TripodNodeNotReady\",\"cluster\":\"c\",\"instance\":\"n\","
		  "\"severity\":\"warning\"}");
	CHECK(value_is(value_get(alert, "startsAt"), "1970-01-01T00:01:00Z"));
	CHECK(value_is(value_get(alert, "endsAt"), "0001-01-01T00:00:00Z"));
	CHECK(value_equal(&arena, value_get(&body, "commonLabels"), value_get(alert, "labels")));
	CHECK(value_path(&body, "commonAnnotations.summary") != NULL);
}

TEST(alerts, invalid_settings_are_refused_without_the_url)
{
	static const char *const documents[] = {
		"{}",
		"https://a/SECRET",
		"{webhookURL: 'ftp://a/SECRET'}",
		"{webhookURL: 'https://a/', token: \"SECRET\\nHost: b\"}",
		"{webhookURL: 'https://u:SECRET@a/', token: SECRET}",
		"{webhookURL: 'https:///SECRET'}",
		"{webhookURL: 'https://a/SECRET x'}",
		"{webhookURL: 'https://a', format: irc}",
		"{webhookURL: 'https://a', for: 0s}",
		"{webhookURL: 'https://a', repeat: 1s}",
		"{webhookURL: 'https://a', ignore: [Nothing]}",
		"{url: 'https://a/SECRET'}",
	};

	for (size_t i = 0; i < ARRAY_SIZE(documents); i++) {
		const struct value document = parse_yaml(documents[i]);
		scoped_err struct err *e = alert_settings_read(&arena, &document, &settings);

		CHECK(e != NULL && strstr(e->message, "SECRET") == NULL);
	}
}
