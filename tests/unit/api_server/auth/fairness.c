/* SPDX-License-Identifier: Apache-2.0 */
/* The decisions of api/server/fairness. */
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/server/auth/bootstrap.h"
#include "api/server/fairness/borrowing.h"
#include "api/server/fairness/estimates.h"
#include "api/server/fairness/rules.h"
#include "api/server/fairness/seats.h"
#include "api/server/fairness/series.h"
#include "api/server/fairness/upkeep.h"
#include "base/rand.h"
#include "base/metrics_native.h"
#include "tests/lib/test.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

/* JSON with single quotes. */
static struct value parse_quoted(struct arena *a, const char *text)
{
	char *copy = arena_strdup(a, text);

	for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	return parse_json(a, copy);
}

static struct attributes parse_get(struct arena *a, const char *url, struct query *ret_query)
{
	struct attributes at;
	const char *path;

	CHECK(query_split(a, BYTES_STR(url), &path, ret_query));
	attributes_parse(a, "GET", path, ret_query, &at);
	return at;
}

static struct value find_builtin(struct arena *a, const char *key)
{
	size_t count, i = 0;
	struct bootstrap_object *all = bootstrap_objects_of(a, FAIRNESS_GROUP, &count);

	while (i < count && strcmp(all[i].key, key) != 0)
		i++;
	CHECK(i < count);
	return all[i].value;
}

#define USER(name)  "{'kind':'User','user':{'name':'" name "'}}"
#define GROUP(name) "{'kind':'Group','group':{'name':'" name "'}}"
#define ACCOUNT(ns, name)                                                                          \
	"{'kind':'ServiceAccount','serviceAccount':{'namespace':'" ns "','name':'" name "'}}"
#define URLS(url) "'nonResourceRules':[{'verbs':['get'],'nonResourceURLs':['" url "']}]"
#define CORE(resource, scope)                                                                      \
	"'resourceRules':[{'verbs':['get'],'apiGroups':[''],'resources':['" resource "']," scope   \
	"}]"
#define IN_A "'namespaces':['a']"
#define POD  "/api/v1/namespaces/a/pods/p"

TEST(fairness, rules_match_subjects_resources_and_paths)
{
	static const struct {
		const char *subject, *target, *url;
		bool matches;
	} rows[] = {
		{ USER("*"), URLS("*"), "/api", true },
		{ USER("team"), URLS("*"), "/api", false },
		{ GROUP("team"), URLS("*"), "/api", true },
		{ GROUP("Team"), URLS("*"), "/api", false },
		{ ACCOUNT("shop", "web"), URLS("*"), "/api", true },
		{ ACCOUNT("shop", "we"), URLS("*"), "/api", false },
		{ ACCOUNT("shop", "*"), URLS("*"), "/api", true },
		{ ACCOUNT("sho", "*"), URLS("*"), "/api", false },
		{ GROUP("*"), URLS("*"), POD, false },
		{ GROUP("*"), URLS("/a"), "/a/b", true },
		{ GROUP("*"), URLS("/a"), "/ab", false },
		{ GROUP("*"), URLS("/a/*"), "/a/b", true },
		{ GROUP("*"), URLS("/a/*"), "/a", false },
		{ GROUP("*"), CORE("pods", IN_A), POD, true },
		{ GROUP("*"), CORE("pods", IN_A), POD "/status", false },
		{ GROUP("*"), CORE("pods/status", IN_A), POD "/status", true },
		{ GROUP("*"), CORE("pods/status", IN_A), POD, false },
		{ GROUP("*"), CORE("*", IN_A), POD "/status", true },
		{ GROUP("*"), CORE("*", IN_A), "/api/v1/namespaces/b/pods/p", false },
		{ GROUP("*"), CORE("*", IN_A), "/api/v1/namespaces/a/pods", false },
		{ GROUP("*"), CORE("*", IN_A), "/apis/batch/v1/namespaces/a/jobs/j", false },
		{ GROUP("*"), CORE("*", "'namespaces':['*']"), "/api/v1/nodes/n", false },
		{ GROUP("*"), CORE("*", "'clusterScope':true"), "/api/v1/nodes/n", true },
		{ GROUP("*"), CORE("*", "'clusterScope':true"), POD, false },
	};
	static const char *const groups[] = { "team" };
	const struct user u = { .name = "system:serviceaccount:shop:web",
				.groups = groups,
				.group_count = 1 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct value spec =
			parse_quoted(&a, arena_printf(&a, "{'rules':[{'subjects':[%s],%s}]}",
						      rows[i].subject, rows[i].target));
		struct fairness_rules rules = fairness_rules_read(&a, &spec);
		struct query q;
		struct attributes at = parse_get(&a, rows[i].url, &q);

		if (fairness_rules_match(&rules, &u, &at) != rows[i].matches)
			test_fail(__FILE__, __LINE__, "row %zu", i);
	}
}

TEST(fairness, flows_are_users_or_namespaces)
{
	static const char *const rows[][2] = { { KEYS_FLOW_SCHEMAS "global-default", "jo" },
					       { KEYS_FLOW_SCHEMAS "kube-scheduler", "shop" },
					       { KEYS_FLOW_SCHEMAS "probes", "" } };
	const struct user u = { .name = "jo" };
	const struct attributes at = { .ns = "shop" };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct value schema = find_builtin(&a, rows[i][0]);
		struct fairness_rules rules = fairness_rules_read(&a, value_get(&schema, "spec"));

		CHECK_STR(fairness_distinguisher(&rules, &u, &at), rows[i][1]);
	}
}

/* ---- seats ---- */

TEST(fairness, all_hands_are_equally_likely)
{
	const struct seats_config config = { SEATS_QUEUE, 6, 3, 1 };
	int seen[64] = { 0 };

	for (uint64_t hash = 0; hash < 120; hash++) {
		uint32_t hand[SEATS_HAND_MAX];

		seats_deal(&config, hash, hand);
		seen[1U << hand[0] | 1U << hand[1] | 1U << hand[2]]++;
	}
	for (unsigned set = 0; set < 64; set++)
		CHECK_INT(seen[set], __builtin_popcount(set) == 3 ? 6 : 0);
}

TEST(fairness, a_flow_fills_its_seats_and_its_hand_and_no_more)
{
	static const struct {
		struct seats_config config;
		uint32_t limit, width, running, waiting;
		bool has_spare;
	} rows[] = {
		{ { .type = SEATS_EXEMPT }, 0, 1, 40, 0, false },
		{ { .type = SEATS_REJECT }, 20, 1, 20, 0, false },
		{ { .type = SEATS_REJECT }, 0, 1, 1, 0, false },
		{ { SEATS_QUEUE, 10000000, 2, 3 }, 20, 1, 18, 6, true },
		{ { SEATS_QUEUE, 8, 2, 3 }, 9, 4, 2, 6, false },
		{ { SEATS_QUEUE, 8, 2, 3 }, 2, 4, 1, 6, false },
		{ { SEATS_QUEUE, 1, 1, 3 }, 0, 1, 0, 3, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct seats_claim claims[41] = { 0 };
		struct seats s;

		seats_init(&s);
		s.config = rows[i].config;
		s.limit = rows[i].limit;
		for (size_t j = 0; j < 40; j++) {
			claims[j].width = rows[i].width;
			if (!seats_take(&s, &claims[j], 0) && s.config.type == SEATS_QUEUE)
				seats_enqueue(&s, &claims[j], 12345);
		}
		CHECK(seats_dispatch(&s, 0) == NULL);
		CHECK_INT(s.running, rows[i].running);
		CHECK_INT(s.waiting, rows[i].waiting);
		CHECK_INT(seats_take_spare(&s, &claims[40], 0), rows[i].has_spare);
		for (size_t j = 0; j < ARRAY_SIZE(claims); j++)
			seats_leave(&s, &claims[j], 0);
		seats_deinit(&s);
	}
}

TEST(fairness, queues_get_equal_time_whatever_their_length_and_cost)
{
	static const uint64_t cost_us[] = { 1000, 20000 };
	struct seats_claim claims[30] = { 0 };
	uint64_t now_us = 0, spent_us[2] = { 0 };
	struct seats s;

	seats_init(&s);
	s.config = (struct seats_config){ SEATS_QUEUE, 2, 1, 50 };
	s.limit = 1;
	for (size_t i = 0; i < ARRAY_SIZE(claims); i++) {
		claims[i].width = 1;
		CHECK(seats_enqueue(&s, &claims[i], i >= 2));
	}
	while (now_us < 2000000) {
		struct seats_claim *c = seats_dispatch(&s, now_us);
		size_t flow = c - claims >= 2;

		now_us += cost_us[flow];
		spent_us[flow] += cost_us[flow];
		seats_leave(&s, c, now_us);
		CHECK(seats_enqueue(&s, c, flow));
	}
	CHECK(spent_us[0] >= 980000 && spent_us[1] >= 980000);
	for (size_t i = 0; i < ARRAY_SIZE(claims); i++)
		seats_leave(&s, &claims[i], now_us);
	seats_deinit(&s);
}

TEST(fairness, a_flow_that_arrives_late_has_saved_up_no_time)
{
	struct seats_claim claims[4] = { { 1 }, { 1 }, { 1 }, { 1 } };
	int late_turns = 0;
	struct seats s;

	seats_init(&s);
	s.config = (struct seats_config){ SEATS_QUEUE, 2, 1, 50 };
	s.limit = 1;
	CHECK(seats_enqueue(&s, &claims[0], 0) && seats_enqueue(&s, &claims[1], 0));
	for (uint64_t ms = 0; ms < 200; ms++) {
		struct seats_claim *c = seats_dispatch(&s, ms * 1000);

		late_turns += c >= &claims[2];
		seats_leave(&s, c, (ms + 1) * 1000);
		CHECK(seats_enqueue(&s, c, c >= &claims[2]));
		if (ms == 99)
			CHECK(seats_enqueue(&s, &claims[2], 1) && seats_enqueue(&s, &claims[3], 1));
	}
	CHECK(late_turns >= 49 && late_turns <= 51);
	for (size_t i = 0; i < ARRAY_SIZE(claims); i++)
		seats_leave(&s, &claims[i], 200000);
	seats_deinit(&s);
}

TEST(fairness, no_claim_is_lost_while_the_configuration_changes)
{
	struct seats_claim claims[64] = { 0 };
	struct seats s;
	struct rng rng;

	rng_seed(&rng, test_seed());
	seats_init(&s);
	for (uint64_t now_us = 0; now_us < 20000; now_us++) {
		struct seats_claim *c = &claims[rng_below(&rng, ARRAY_SIZE(claims))];

		if (now_us % 100 == 0) {
			s.config = (struct seats_config){ SEATS_QUEUE,
							  2 + (uint32_t)rng_below(&rng, 9), 2, 4 };
			s.limit = 1 + (uint32_t)rng_below(&rng, 30);
		}
		seats_leave(&s, c, now_us);
		c->width = 1 + (uint32_t)rng_below(&rng, 5);
		if (!seats_take(&s, c, now_us) && !seats_take_spare(&s, c, now_us))
			seats_enqueue(&s, c, rng_below(&rng, 100));
		while ((c = seats_dispatch(&s, now_us)) != NULL)
			CHECK(s.used - s.spare_used <= max(s.limit, c->width));
		CHECK(s.waiting == 0 || s.used > s.spare_used);
	}
	for (size_t i = 0; i < ARRAY_SIZE(claims); i++)
		seats_leave(&s, &claims[i], 20000);
	CHECK_INT(s.used + s.spare_used + s.waiting_seats + s.queues.count, 0);
	seats_deinit(&s);
}

/* ---- borrowing ---- */

TEST(fairness, levels_lend_and_borrow_within_their_bounds)
{
	static const struct {
		uint32_t demand[3];
		int64_t borrowing_percent;
		int limits[2];
	} rows[] = {
		{ { 0, 0, 0 }, -1, { 50, 50 } },       { { 500, 0, 0 }, -1, { 80, 20 } },
		{ { 500, 0, 0 }, 20, { 60, 40 } },     { { 500, 30, 0 }, -1, { 70, 30 } },
		{ { 500, 90, 0 }, -1, { 50, 50 } },    { { 500, 500, 20 }, -1, { 40, 40 } },
		{ { 500, 500, 900 }, -1, { 20, 20 } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct borrower one = { .shares = 7, .lendable_percent = 60 }, two = one;
		struct borrower exempt = { .exempt = true }, *all[] = { &one, &two, &exempt };

		one.borrowing_percent = rows[i].borrowing_percent;
		for (size_t j = 0; j < ARRAY_SIZE(all); j++)
			demand_set(&all[j]->demand, rows[i].demand[j], 1);
		borrowing_divide(all, ARRAY_SIZE(all), 100);
		CHECK_INT((int)one.limit, rows[i].limits[0]);
		CHECK_INT((int)two.limit, rows[i].limits[1]);
	}
}

TEST(fairness, past_demand_halves_in_five_minutes_without_a_timer)
{
	struct demand d = { 0 };

	demand_set(&d, 100, 1000000);
	demand_set(&d, 0, 1500000);
	demand_end_period(&d, 2000000);
	CHECK_INT((int)d.average, 50);
	CHECK_INT((int)d.smoothed, 100);
	CHECK_INT(d.last_peak, 100);
	demand_end_period(&d, 302000000);
	CHECK_INT((int)d.smoothed, 49);
	CHECK_INT(d.last_peak, 0);
}

/* ---- estimates ---- */

TEST(fairness, parameters_decide_on_work_and_patience)
{
	static const struct {
		const char *url;
		int64_t objects, patience_ms;
	} rows[] = {
		{ POD "?timeout=2s", 0, 500 },
		{ "/api/v1/pods?timeout=1h", INT64_MAX, 15000 },
		{ "/api/v1/pods?limit=5&timeout=x", 5, 15000 },
		{ "/api/v1/pods?limit=5&resourceVersion=0", INT64_MAX, 15000 },
		{ "/api/v1/pods?fieldSelector=metadata.name=a", 0, 15000 },
		{ "/api/v1/pods?watch=1", INT64_MAX, 15000 },
		{ "/api/v1/pods?watch=1&resourceVersion=7", 0, 15000 },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct query q;
		struct attributes at = parse_get(&a, rows[i].url, &q);

		CHECK_INT(estimate_objects(&at, &q), rows[i].objects);
		CHECK_INT(estimate_patience_ms(&q), rows[i].patience_ms);
	}
	CHECK_INT(estimate_seats(0, 49, 6), 1);
	CHECK_INT(estimate_seats(100001, 49, 6), 2);
	CHECK_INT(estimate_seats(1 << 30, 49, 6), 8);
	CHECK_INT(estimate_seats(1 << 30, 3, 6), 1);
	CHECK_INT(estimate_seats(1 << 30, 3, 0), 10);
}

TEST(fairness, retry_after_grows_only_while_rejections_are_frequent)
{
	struct rejections r = { 0 };

	for (uint64_t s = 100; s < 110; s++)
		CHECK_INT(estimate_retry_after_s(&r, s), 1);
	for (uint64_t tenths = 1100; tenths < 2000; tenths++)
		estimate_retry_after_s(&r, tenths / 10);
	CHECK_INT(estimate_retry_after_s(&r, 200), 32);
	CHECK_INT(estimate_retry_after_s(&r, 300), 1);
}

TEST(fairness, retry_after_follows_the_rate_of_its_last_interval)
{
	/* Seconds and rejections since it became 8 s, and its next value. */
	static const unsigned rows[][3] = { { 7, 99, 8 },  { 8, 24, 16 }, { 8, 23, 8 },
					    { 8, 8, 8 },   { 8, 7, 4 },   { 16, 48, 16 },
					    { 16, 16, 8 }, { 17, 99, 1 } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct rejections r = { 100, rows[i][1], 8 };

		CHECK_INT(estimate_retry_after_s(&r, 100 + rows[i][0]), rows[i][2]);
	}
}

TEST(fairness, a_scrape_adds_up_the_loops)
{
	struct series *one = series_new("l", "a\"b"), *two = series_new("l", "a\"b");
	scoped_buf out = { 0 };

	series_observe(one, SCHEMA_WAIT_US, 0);
	series_observe(two, SCHEMA_WAIT_US, 5000);
	series_observe(two, SCHEMA_WAIT_US, UINT32_MAX);
	series_write_all(&out, false);
	buf_add_byte(&out, '\0');
	CHECK(strstr((char *)out.data,
		     "_seconds_bucket{flow_schema=\"a\\\"b\",priority_level=\"l\","
		     "execute=\"true\",le=\"0.005\"} 2\n") != NULL);
	CHECK(strstr((char *)out.data, "le=\"+Inf\"} 3\n") != NULL);
	CHECK(strstr((char *)out.data, "execute=\"false\"") == NULL);
	series_unref(one);
	series_unref(two);
}

TEST(fairness, native_buckets_add_up_the_loops)
{
	struct series *one = series_new("l", "s"), *two = series_new("l", "s");
	scoped_buf out = { 0 };

	native_buckets_enable();
	series_observe(one, SCHEMA_WAIT_US, 0);
	series_observe(two, SCHEMA_WAIT_US, 250000);
	series_observe(two, SCHEMA_WIDTH, 3);
	series_write_all(&out, true);
	buf_add_byte(&out, '\0');
	CHECK(strstr((char *)out.data, "NATIVE 1 -16 1\napiserver_flowcontrol_request_wait") !=
	      NULL);
	CHECK(strstr((char *)out.data, "NATIVE 0 13 1\napiserver_flowcontrol_work") != NULL);
	CHECK(strstr((char *)out.data, "NATIVE 0\n") ==
	      NULL); /* Of a histogram that is left out. */
	series_unref(one);
	series_unref(two);
}

/* ---- upkeep ---- */

TEST(fairness, the_annotation_or_the_generation_tells_who_owns_a_spec)
{
	static const char annotation[] = "apf.kubernetes.io/autoupdate-spec";
	static const struct {
		const char *key, *before, *after;
		int generation;
		bool restored;
	} rows[] = {
		{ KEYS_FLOW_SCHEMAS "probes", "True", "True", 2, true },
		{ KEYS_FLOW_SCHEMAS "probes", "0", "0", 1, false },
		{ KEYS_FLOW_SCHEMAS "probes", "maybe", "true", 1, true },
		{ KEYS_FLOW_SCHEMAS "probes", "", "false", 2, false },
		{ KEYS_FLOW_SCHEMAS "catch-all", "false", "true", 2, true },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct value wanted = find_builtin(&a, rows[i].key), v = value_copy(&a, &wanted);

		value_set(&a, value_get(&v, "spec"), "matchingPrecedence", value_int(7));
		value_set(&a, value_get(&v, "metadata"), "generation",
			  value_int(rows[i].generation));
		value_set_str(&a, value_path(&v, "metadata.annotations"), annotation,
			      rows[i].before);
		fairness_restore_spec(&a, &wanted, &v);
		CHECK_INT(value_integer(value_path(&v, "spec.matchingPrecedence")) != 7,
			  rows[i].restored);
		CHECK(value_is(metadata_annotation(&v, annotation), rows[i].after));
		CHECK(!fairness_restore_spec(&a, &wanted, &v));
	}
}

TEST(fairness, shares_of_the_exempt_level_are_kept)
{
	scoped_arena a = { 0 };
	struct value wanted = find_builtin(&a, KEYS_PRIORITY_LEVELS "exempt");
	struct value v = value_copy(&a, &wanted);

	value_set(&a, value_path(&v, "spec.exempt"), "nominalConcurrencyShares", value_int(7));
	CHECK(!fairness_restore_spec(&a, &wanted, &v));
}

TEST(fairness, the_condition_is_written_only_when_it_changes)
{
	scoped_arena a = { 0 };
	struct value v = find_builtin(&a, KEYS_FLOW_SCHEMAS "probes");

	CHECK(!fairness_set_dangling(&a, &v, false, "2026-01-01T00:00:00Z"));
	CHECK(fairness_set_dangling(&a, &v, true, "2026-01-01T00:00:00Z"));
	CHECK(condition_is(value_get(&v, "status"), "Dangling", "True"));
	CHECK(!fairness_set_dangling(&a, &v, true, "2026-01-02T00:00:00Z"));
}
