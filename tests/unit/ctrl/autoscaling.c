/* SPDX-License-Identifier: Apache-2.0 */
/* How many replicas metrics ask for, and what behaviours allow. */
#include "api/machinery/codec/codec.h"
#include "ctrl/autoscaling/autoscaling.h"
#include "tests/lib/test.h"

#define NOW 10000

/*
 * Pods as text, one for each word: its usage in milli, then letters:
 *   p pending, x deleted, ? without a metric, u never ready, s started 10 s ago and ready since then
 */
static size_t read_pods(const char *text, struct autoscaling_pod *pods)
{
	size_t n = 0;

	for (char *end; *text != '\0'; text += strspn(text, " "), n++) {
		struct autoscaling_pod p = { .ready_known = true,
					     .ready = true,
					     .ready_since_s = NOW - 1000,
					     .started_s = NOW - 1000,
					     .request_milli = 100,
					     .measured = true,
					     .measured_s = NOW - 5,
					     .window_ms = 10000 };

		p.value_milli = strtol(text, &end, 10);
		for (text = end; *text != '\0' && *text != ' '; text++) {
			p.pending |= *text == 'p';
			p.ignored |= *text == 'x';
			p.measured &= *text != '?';
			p.ready &= *text != 'u';
			if (*text == 's')
				p.started_s = p.ready_since_s = NOW - 10;
		}
		pods[n] = p;
	}
	return n;
}

TEST(autoscaling, replicas_for_a_metric)
{
	static const struct {
		const char *pods;
		int64_t replicas, target;
		bool utilization;
		const char *want; /* Replicas, or the error. */
	} table[] = {
		{ "50 50", 2, 50, true, "2" },
		{ "55 55", 2, 50, true, "2" }, /* Within the tolerance of 10%. */
		{ "56 56", 2, 50, true, "3" },
		{ "100 100", 2, 50, true, "4" },
		{ "10 10 10 10", 4, 50, true, "1" },
		{ "0 0", 2, 50, true, "0" },
		{ "300 300", 2, 100, false, "6" },
		{ "300 0", 2, 100, false, "3" },
		/* Pods without a metric use nothing when scaling up, and their requests when scaling
		 * down. */
		{ "100 100 0?", 3, 50, true, "4" },
		{ "60 60 0?", 3, 50, true, "3" },
		{ "10 10 0?", 3, 50, true, "3" },
		{ "10 10 10 10 10 0?", 6, 50, true, "3" },
		{ "10 10 0?", 3, 150, true, "2" },
		{ "10 10 0?", 3, 100, false, "2" },
		/* Starting pods use nothing when scaling up, and are left out when scaling down. */
		{ "100 100 100u", 3, 50, true, "4" },
		{ "200 200 100p", 3, 50, true, "8" },
		{ "100 100 500s", 3, 50, true, "4" },
		{ "10 10 500s", 3, 50, true, "1" },
		{ "100 500x", 1, 50, true, "2" },
		/* Nothing is known. */
		{ "", 2, 50, true, "no pods returned by selector while calculating replica count" },
		{ "0? 0?", 2, 50, true,
		  "did not receive metrics for targeted pods (pods might be unready)" },
		{ "5p 5x", 2, 50, true,
		  "did not receive metrics for targeted pods (pods might be unready)" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct autoscaling_pod pods[8];
		const struct autoscaling_load q = { .pods = pods,
						    .count = read_pods(table[i].pods, pods),
						    .replicas = table[i].replicas,
						    .target = table[i].target,
						    .utilization = table[i].utilization,
						    .cpu = true,
						    .tolerance = { 0.1, 0.1 },
						    .now_s = NOW };
		struct autoscaling_proposal a;
		const char *why = autoscaling_replicas(&q, &a);
		scoped_free char *got =
			why != NULL ? mem_strdup(why) : mem_printf("%lld", (long long)a.replicas);

		if (strcmp(got, table[i].want) != 0)
			test_fail(__FILE__, __LINE__, "%s of %lld: %s, want %s", table[i].pods,
				  (long long)table[i].target, got, table[i].want);
	}
}

TEST(autoscaling, sums_never_overflow)
{
	struct autoscaling_pod pods[] = {
		{ .measured = true, .value_milli = INT64_MAX, .request_milli = 1 },
		{ .measured = true, .value_milli = INT64_MAX, .request_milli = 1 },
	};
	const struct autoscaling_load q = {
		.pods = pods, .count = 2, .replicas = 2, .target = 1, .now_s = NOW
	};
	struct autoscaling_proposal a;

	CHECK(autoscaling_replicas(&q, &a) == NULL);
	CHECK_INT(a.replicas, INT32_MAX);
}

/* A target with a behaviour over time. */
struct run {
	struct buf history;
	struct arena a;
	struct value behavior;
	struct autoscaling_limits limits;
	struct autoscaling_decision verdict;
};

static void run_begin(struct run *r, const char *behavior, int64_t current)
{
	*r = (struct run){ .limits = { .min = 1, .max = 100, .current = current, .now_ms = 1 } };
	arena_init(&r->a, 0);
	if (behavior != NULL) {
		CHECK_OK(codec_json_read(
			&r->a, type_builtin(K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER_BEHAVIOR),
			BYTES_STR(behavior), NULL, &r->behavior));
		r->limits.behavior = &r->behavior;
	}
	autoscaling_begin(&r->history, current, 1);
}

/* The number of replicas after a recommendation at this time. */
static int64_t run_at(struct run *r, uint64_t second, int64_t wanted)
{
	int64_t before = r->limits.current;

	r->limits.now_ms = second * 1000 + 1;
	autoscaling_limit(&r->history, &r->limits, wanted, &r->verdict);
	r->limits.current = r->verdict.replicas;
	if (r->limits.current != before)
		autoscaling_changed(&r->history, r->limits.behavior, before, r->limits.current,
				    r->limits.now_ms);
	return r->limits.current;
}

static void run_end(struct run *r)
{
	buf_deinit(&r->history);
	arena_deinit(&r->a);
}

TEST(autoscaling, without_behaviours_doubles_and_shrinks_after_five_minutes)
{
	struct run r;

	run_begin(&r, NULL, 1);
	CHECK_INT(run_at(&r, 15, 50), 4);
	CHECK_STR(r.verdict.limit_reason, "ScaleUpLimit");
	CHECK_INT(run_at(&r, 30, 50), 8);
	CHECK_INT(run_at(&r, 45, 10), 16); /* The highest of the last five minutes. */
	CHECK_STR(r.verdict.able_reason, "ScaleDownStabilized");
	CHECK_INT(run_at(&r, 60, 5), 32);
	CHECK_INT(run_at(&r, 340, 5), 10);
	CHECK_INT(run_at(&r, 700, 0), 1);
	CHECK_STR(r.verdict.limit_reason, "TooFewReplicas");
	CHECK_INT(run_at(&r, 715, 1), 1);
	CHECK(!r.verdict.limited);
	CHECK_STR(r.verdict.able_reason, "ReadyForNewScale");
	run_end(&r);
}

#define POLICY(type, value, period)                                                                \
	"{\"type\":\"" type "\",\"value\":" value ",\"periodSeconds\":" period "}"
#define UP(window, select, policies)                                                               \
	"\"scaleUp\":{\"stabilizationWindowSeconds\":" window ",\"selectPolicy\":\"" select        \
	"\",\"policies\":[" policies "]}"
#define DOWN(window, select, policies)                                                             \
	"\"scaleDown\":{\"stabilizationWindowSeconds\":" window ",\"selectPolicy\":\"" select      \
	"\",\"policies\":[" policies "]}"
#define ANY POLICY("Percent", "100", "15")

TEST(autoscaling, policies_limit_the_change_in_a_period)
{
	struct run r;

	run_begin(&r,
		  "{" UP("0", "Max",
			 POLICY("Pods", "4", "60") "," POLICY(
				 "Percent", "50",
				 "60")) "," DOWN("0", "Min",
						 POLICY("Pods", "2", "60") "," POLICY(
							 "Percent", "50", "60")) "}",
		  2);
	CHECK_INT(run_at(&r, 100, 50), 6);
	CHECK_STR(r.verdict.limit_reason, "ScaleUpLimit");
	CHECK_INT(run_at(&r, 130, 50), 6); /* The period has not passed. */
	CHECK_INT(run_at(&r, 160, 50), 10);
	CHECK_INT(run_at(&r, 220, 50), 15); /* 50% are more than 4 pods. */
	CHECK_INT(run_at(&r, 300, 1), 13);
	CHECK_STR(r.verdict.limit_reason, "ScaleDownLimit");
	CHECK_INT(run_at(&r, 330, 1), 13);
	CHECK_INT(run_at(&r, 360, 1), 11);
	/* A change that failed does not count. */
	autoscaling_unchanged(&r.history);
	CHECK_INT(run_at(&r, 361, 1), 9);
	run_end(&r);
}

TEST(autoscaling, windows_select_the_mildest_recommendation)
{
	struct run r;

	run_begin(&r, "{" UP("60", "Max", ANY) "," DOWN("120", "Max", ANY) "}", 4);
	CHECK_INT(run_at(&r, 30, 8), 4); /* The lowest of the last minute is 4. */
	CHECK_STR(r.verdict.able_reason, "ScaleUpStabilized");
	CHECK_INT(run_at(&r, 61, 8), 8);
	CHECK_INT(run_at(&r, 90, 2), 8);
	CHECK_STR(r.verdict.able_reason, "ScaleDownStabilized");
	CHECK_INT(run_at(&r, 150, 3), 8);
	CHECK_INT(run_at(&r, 182, 3), 3);
	run_end(&r);
}

TEST(autoscaling, disabled_policies_allow_no_change)
{
	struct run r;

	run_begin(&r, "{" UP("0", "Disabled", ANY) "," DOWN("0", "Disabled", ANY) "}", 4);
	CHECK_INT(run_at(&r, 30, 8), 4);
	CHECK_INT(run_at(&r, 60, 2), 4);
	CHECK(r.verdict.limited);
	run_end(&r);
}

TEST(autoscaling, the_history_stays_short)
{
	struct run r;

	run_begin(&r, "{" UP("0", "Max", ANY) "," DOWN("300", "Max", ANY) "}", 4);
	for (uint64_t second = 15; second < 100000; second += 15)
		(void)run_at(&r, second, second % 2 == 0 ? 4 : 9);
	CHECK(r.history.len < 1024);
	run_end(&r);
}

TEST(autoscaling, one_value_for_all_pods)
{
	const struct autoscaling_tolerance t = { 0.1, 0.5 };

	CHECK_INT(autoscaling_replicas_by_ratio(3, 1.5, 3, t), 3);
	CHECK_INT(autoscaling_replicas_by_ratio(3, 1.6, 3, t), 5);
	CHECK_INT(autoscaling_replicas_by_ratio(3, 0.9, 3, t), 3);
	CHECK_INT(autoscaling_replicas_by_ratio(3, 0.5, 3, t), 2);
	CHECK_INT(autoscaling_replicas_by_ratio(0, 0.5, 0, t), 1);
	CHECK_INT(autoscaling_replicas_by_ratio(3, 1e300, 3, t), INT32_MAX);
}
