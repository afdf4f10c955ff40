/* SPDX-License-Identifier: Apache-2.0 */
/* From lines of HAProxy's log to metrics and reports. */
#include "agent/network/traffic/totals.h"
#include "base/limits.h"
#include "edge/link/messages.h"
#include "edge/traffic/tally.h"
#include "tests/lib/test.h"

#define WEB     "route=Ingress/a/web "
#define LABELS  "{kind=\"Ingress\",namespace=\"a\",name=\"web\""
#define SUCCESS WEB "status=200 duration_ms=10 end=--\n"

static void feed(struct traffic_totals *totals, const char *text)
{
	const size_t half = strlen(text) / 2;
	struct tally tally = { 0 };

	tally_feed(&tally, BYTES(text, half));
	tally_feed(&tally, BYTES_STR(text + half));
	MAP_FOR(const struct route_traffic, row, &tally.routes)
		traffic_totals_add(totals, row);
	tally_deinit(&tally);
}

static bool has_metric(const struct traffic_totals *totals, const char *text)
{
	scoped_buf out = { 0 };

	traffic_totals_write(totals, &out);
	return memmem(out.data, out.len, text, strlen(text)) != NULL;
}

TEST(traffic, lines_become_metrics)
{
	static const char *const cases[][2] = {
		{ SUCCESS "Proxy http stopped\n\n" SUCCESS, LABELS ",code=\"2xx\"} 2\n" },
		{ SUCCESS, "le=\"0.005\"} 0\n" },
		{ SUCCESS, "le=\"0.01\"} 1\n" },
		{ SUCCESS SUCCESS, "_sum" LABELS "} 0.020\n" },
		{ WEB "status=200 duration_ms=99999 end=--\n", "le=\"+Inf\"} 1\n" },
		{ WEB "status=101 duration_ms=99999 end=--\n", "_count" LABELS "} 0\n" },
		{ WEB "status=429 duration_ms=0 end=LR\n", "code=\"429\"} 1\n" },
		{ WEB "status=418 duration_ms=0 end=--\n", "code=\"4xx\"} 1\n" },
		{ WEB "status=999 duration_ms=0 end=--\n", "code=\"5xx\"} 1\n" },
		{ WEB "status=503 duration_ms=0 end=CC\n", "code=\"499\"} 1\n" },
		{ WEB "status=-1 duration_ms=0 end=CD\n", "code=\"499\"} 1\n" },
		{ WEB "status=200 duration_ms=0 end=CD\n", "code=\"2xx\"} 1\n" },
		{ "\"route=Ingress/b/x status=500 duration_ms=1 end=--\" " SUCCESS,
		  LABELS ",code=\"2xx\"} 1\n" },
		{ "route=- status=404 duration_ms=0 end=LR\n", "name=\"\",code=\"404\"} 1\n" },
		{ "route=TCPRoute/a/db status=- duration_ms=5 end=SC\n", "result=\"failed\"} 1\n" },
		{ "route=TCPRoute/a/db status=- duration_ms=5 end=CD\n",
		  "result=\"connected\"} 1\n" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct traffic_totals totals = { 0 };

		feed(&totals, cases[i][0]);
		if (!has_metric(&totals, cases[i][1]))
			test_fail(__FILE__, __LINE__, "%s gives no %s", cases[i][0], cases[i][1]);
		traffic_totals_deinit(&totals);
	}
}

TEST(traffic, the_agent_accepts_only_names_of_routes)
{
	static const char *const names[] = { "Ingress/a/b\"", "Pod/a/b", "Ingress/a", "Ingress//b",
					     "Ingress/a/b/c" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		struct edge_message m = { .type = EDGE_TRAFFIC_COUNTS, .traffic.route = names[i] };
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };

		edge_message_write(&m, &out);
		CHECK_ERR(edge_message_read(&a, buf_bytes(&out), EDGE_ANY_TYPE, &m), ERR_PROTOCOL);
	}
}

TEST(traffic, reports_cover_minutes_and_metrics_a_day)
{
	struct traffic_totals totals = { 0 };
	Tripod__V1__Usage usage;
	scoped_arena a = { 0 };

	feed(&totals, SUCCESS);
	for (int minute = 0; minute <= TRAFFIC_IDLE_MINUTES; minute++) {
		traffic_totals_report(&totals, &a, &usage);
		CHECK_INT(usage.n_traffic, minute < TRAFFIC_MINUTES);
		CHECK_INT(has_metric(&totals, LABELS), minute < TRAFFIC_IDLE_MINUTES);
		traffic_totals_next_minute(&totals);
	}
	traffic_totals_deinit(&totals);
}

TEST(traffic, routes_beyond_the_limit_have_no_name_until_others_are_idle)
{
	struct traffic_totals totals = { 0 };
	scoped_arena a = { 0 };

	for (int i = 0; i < LIMIT_TRAFFIC_ROUTES; i++)
		feed(&totals,
		     arena_printf(&a, "route=Ingress/a/%d status=200 duration_ms=1 end=--\n", i));
	feed(&totals, SUCCESS);
	CHECK(has_metric(&totals, "name=\"\",code=\"2xx\"} 1\n"));
	for (int minute = 0; minute < TRAFFIC_MINUTES; minute++)
		traffic_totals_next_minute(&totals);
	feed(&totals, SUCCESS);
	CHECK(has_metric(&totals, LABELS));
	traffic_totals_deinit(&totals);
}

TEST(traffic, one_namespace_cannot_take_all_names)
{
	struct traffic_totals totals = { 0 };
	Tripod__V1__Usage usage;
	scoped_arena a = { 0 };
	int of_a = 0;

	for (const char *ns = "bab"; *ns != '\0'; ns++)
		for (int i = 0; i < LIMIT_TRAFFIC_ROUTES; i++)
			feed(&totals,
			     arena_printf(&a,
					  "route=Ingress/%c/%d status=200 duration_ms=1 end=--\n",
					  *ns, i));
	traffic_totals_report(&totals, &a, &usage);
	for (size_t i = 0; i < usage.n_traffic; i++)
		of_a += strstr(usage.traffic[i]->route, "/a/") != NULL;
	CHECK_INT(usage.n_traffic, LIMIT_TRAFFIC_ROUTES);
	CHECK_INT(of_a, LIMIT_TRAFFIC_ROUTES / 2);
	traffic_totals_deinit(&totals);
}

TEST(traffic, quantiles_are_interpolated)
{
	struct traffic t = { 0 };

	CHECK(traffic_quantile_ms(&t, 0.5) < 0);
	traffic_count_request(&t, 200, 60);
	CHECK_INT((int)traffic_quantile_ms(&t, 0.5), 75);
	traffic_count_request(&t, 200, 60000);
	CHECK_INT((int)traffic_quantile_ms(&t, 0.99), 10000);
}
