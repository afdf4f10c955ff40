/* SPDX-License-Identifier: Apache-2.0 */
/* What a master makes of findings: the choice of pods, the schedule of probes, alerts and the metric. */
#include "api/machinery/codec/json.h"
#include "health/process/steps.h"
#include "master/alerts/findings.h"
#include "master/health/facts.h"
#include "master/health/full_step.h"
#include "master/health/metric.h"
#include "master/health/watch_step.h"
#include "tests/lib/test.h"
#include "tests/unit/tables.h"

#define READY "conditions: [{type: PodScheduled, status: 'True'}, {type: Ready, status: 'True'}]"

TEST(health, decodes_only_pods_that_may_be_troubled)
{
	static const struct {
		const char *pod;
		bool is_well;
	} cases[] = {
		{ "{status: {" READY ", containerStatuses: [{restartCount: 2}]}}", true },
		{ "{status: {phase: Succeeded}}", true },
		{ "{status: {" READY ", containerStatuses: [{}, {restartCount: 3}]}}", false },
		{ "{metadata: {deletionTimestamp: '2020-01-01T00:00:00Z'}, status: {" READY "}}",
		  false },
		{ "{status: {conditions: [{type: PodScheduled, status: 'True'}, {type: Ready, "
		  "status: 'False'}]}}",
		  false },
		{ "{}", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const char *yaml =
			arena_printf(&a, "{apiVersion: v1, kind: Pod, %s", cases[i].pod + 1);

		CHECK_INT(health_is_pod_well(table_store(&a, yaml)), cases[i].is_well);
	}
	CHECK(!health_is_pod_well(BYTES_STR("damaged")));
}

TEST(health, probes_again_soon_after_a_fault_and_in_a_new_term)
{
	const uint64_t interval_ms = watch_interval(86400000);
	struct watch_schedule s = { 0 };

	CHECK_INT(interval_ms, WATCH_INTERVAL_MS);
	CHECK_INT(watch_interval(1000), WATCH_INTERVAL_MIN_MS);
	CHECK(watch_is_due(&s, 1, interval_ms, 5) && !watch_is_current(&s, 0, 5));
	watch_record(&s, 1, 0, 1000);
	CHECK(!watch_is_due(&s, 1, interval_ms, 999 + interval_ms));
	CHECK(watch_is_due(&s, 1, interval_ms, 1000 + interval_ms));
	CHECK(watch_is_due(&s, 2, interval_ms, 1000));
	CHECK(watch_is_current(&s, 1, 2000) && !watch_is_current(&s, 2, 2000));
	CHECK(!watch_is_current(&s, 1, 1000 + WATCH_CURRENT_MS));
	watch_record(&s, 1, 1, 1000);
	CHECK(watch_is_due(&s, 1, interval_ms, 1000 + WATCH_RETRY_MS));
	for (int i = 0; i < 9; i++)
		watch_record(&s, 1, 1, 1000);
	CHECK(!watch_is_due(&s, 1, interval_ms, 999 + interval_ms));
	watch_record(&s, 1, 2, 1000); /* A new fault beside the lasting one. */
	CHECK(watch_is_due(&s, 1, interval_ms, 1000 + WATCH_RETRY_MS));
}

TEST(health, probes_only_for_readers_that_keep_coming)
{
	struct watch_schedule s = { 0 };
	uint64_t now_ms = 1000000;

	for (int minute = 0; minute < 5; minute++, now_ms += 60000)
		CHECK(!watch_note_reader(&s, now_ms));
	CHECK(watch_note_reader(&s, now_ms));
	CHECK(!watch_note_reader(&s, now_ms + WATCH_INTERVAL_MS + 1));
}

static const struct alert_settings by_default, with_workloads = { .workloads = true };

static struct findings make_findings(struct arena *a)
{
	static const struct finding all[] = {
		{ CHECK_MasterIsolated, FINDING_ERROR, "m", "t" },
		{ CHECK_NodeLost, FINDING_ERROR, "n", "t" },
		{ CHECK_NodeNotReady, FINDING_ERROR, "n", "t", .detail = "d", .is_effect = true },
		{ CHECK_NodeNotReady, FINDING_ERROR, "n", "again", .is_effect = true },
		{ CHECK_StoreFull, FINDING_ERROR, NULL, "t", .instance = "store" },
		{ CHECK_PodCrashes, FINDING_WARNING, "s/\"\n", "t" },
		{ CHECK_NodeNotExamined, FINDING_SKIPPED, "k", "t" },
	};
	struct findings list = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(all); i++)
		health_findings_add(a, &list, all[i]);
	return list;
}

TEST(health, gives_alerts_their_released_keys)
{
	scoped_arena a = { 0 };
	const struct findings list = make_findings(&a);
	const struct value own = alert_findings_select(&a, &list, true, &by_default);
	const struct value record =
		*table_parse(&a, "alerts: {PodNetworkDown n: {summary: s}, MemberLost m: {}}");
	struct value cluster = alert_findings_select(&a, &list, false, &by_default);

	CHECK_STR(arena_json_text(&a, &own), "{\"NoMajority m\":\"m: t\"}");
	alert_findings_assume(&a, &record, &cluster);
	CHECK_STR(arena_json_text(&a, &cluster), "{\"ClusterFault n\":\"n: t\","
						 "\"NodeNotReady n\":\"n: t (d)\",\"StoreFull "
						 "store\":\"t\",\"PodNetworkDown n\":\"s\"}");
	CHECK_INT(alert_findings_select(&a, &list, false, &with_workloads).len, 4);
}

TEST(health, sends_nothing_by_default_for_a_cluster_without_internet)
{
	static const enum check_id checks[] = { CHECK_UpstreamDNSDown, CHECK_PodsWithoutEgress,
						CHECK_SearchDomainHarmful };
	const struct alert_settings with_notices = { .notices = true };
	struct findings list = { 0 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(checks); i++)
		health_findings_add(&a, &list,
				    (struct finding){ checks[i], FINDING_WARNING, "n", "t" });
	CHECK_INT(alert_findings_select(&a, &list, false, &by_default).len, 0);
	CHECK_INT(alert_findings_select(&a, &list, false, &with_notices).len, 1);
}

static const char *write_series(struct arena *a, const struct findings *list, bool has_majority)
{
	scoped_buf out = { 0 };
	const char *series = "";
	char *rest;

	health_metric_write(list, has_majority, &out);
	rest = arena_text(a, buf_bytes(&out));
	for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
		if (line[0] == 't')
			series = arena_printf(a, "%s%s\n", series, line + strlen("tripod_"));
	return series;
}

TEST(health, sends_no_output_of_a_workload)
{
	scoped_arena a = { 0 };
	struct findings list = { 0 };
	struct value alerts;

	health_findings_add(&a, &list,
			    (struct finding){ CHECK_PodCrashes, FINDING_WARNING, "s/x", "ends",
					      .detail = "PASSWORD=x" });
	health_findings_add(&a, &list,
			    (struct finding){ CHECK_NodeNotReady, FINDING_ERROR, "n", "is down",
					      .detail = "why" });
	alerts = alert_findings_select(&a, &list, false, &with_workloads);
	CHECK_STR(value_get_cstr(&a, &alerts, "WorkloadFailing s/x"), "s/x: ends");
	CHECK_STR(value_get_cstr(&a, &alerts, "NodeNotReady n"), "n: is down (why)");
}

TEST(health, sends_notices_and_findings_of_teams_only_on_request)
{
	static const struct {
		enum check_id check;
		bool workloads, notices;
		const char *alerts;
	} cases[] = {
		{ CHECK_NodeDuplicate, false, false, "{\"ClusterFault x\":\"x: t (d)\"}" },
		{ CHECK_NodeCordoned, true, false, "{}" },
		{ CHECK_NodeCordoned, false, true, "{\"ClusterNotice x\":\"x: t (d)\"}" },
		{ CHECK_PodCrashes, false, true, "{}" },
		{ CHECK_ServiceWithoutPods, true, false, "{}" },
		{ CHECK_ServiceWithoutPods, false, true, "{}" },
		{ CHECK_ServiceWithoutPods, true, true, "{\"WorkloadNotice x\":\"x: t\"}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct alert_settings s = { .workloads = cases[i].workloads,
						  .notices = cases[i].notices };
		const struct finding f = { cases[i].check, FINDING_WARNING, "x", "t",
					   .detail = "d" };
		struct findings list = { 0 };
		scoped_arena a = { 0 };
		struct value alerts;

		health_findings_add(&a, &list, f);
		alerts = alert_findings_select(&a, &list, false, &s);
		CHECK_STR(arena_json_text(&a, &alerts), cases[i].alerts);
	}
}

TEST(health, publishes_each_finding_once)
{
	scoped_arena a = { 0 };
	const struct findings list = make_findings(&a);

	CHECK_STR(write_series(&a, &list, true),
		  "finding{check=\"MasterIsolated\",alert=\"NoMajority\",where=\"m\"} 1\n"
		  "finding{check=\"NodeLost\",alert=\"ClusterFault\",where=\"n\"} 1\n"
		  "finding{check=\"NodeNotReady\",alert=\"NodeNotReady\",where=\"n\"} 1\n"
		  "finding{check=\"StoreFull\",alert=\"StoreFull\",where=\"store\"} 1\n"
		  "finding{check=\"PodCrashes\",alert=\"WorkloadFailing\",where=\"s/\\\"?\"} 1\n"
		  "findings{level=\"warning\"} 1\nfindings{level=\"error\"} 3\n");
	CHECK_STR(write_series(&a, &list, false),
		  "finding{check=\"MasterIsolated\",alert=\"NoMajority\",where=\"m\"} 1\n"
		  "findings{level=\"warning\"} 0\nfindings{level=\"error\"} 1\n");
}

static const char *join_texts(struct arena *a, struct findings list)
{
	const char *text = "";

	for (size_t i = 0; i < list.count; i++)
		text = arena_printf(a, "%s%s;", text, list.items[i].text);
	return text;
}

TEST(health, keeps_of_a_full_examination_only_what_memory_cannot_end)
{
	static const struct finding examined[] = {
		{ CHECK_PodCrashes, FINDING_WARNING, "s/x", "ends because" },
		{ CHECK_ServiceSilent, FINDING_WARNING, "s/y", "silent" },
		{ CHECK_MasterDiskFilling, FINDING_WARNING, "m2", "fills" },
	};
	struct findings none = { 0 }, quick = { 0 }, full = { 0 };
	scoped_arena a = { 0 };
	struct full_result r;

	health_findings_add(&a, &quick,
			    (struct finding){ CHECK_PodCrashes, FINDING_WARNING, "s/x", "ends" });
	for (size_t i = 0; i < ARRAY_SIZE(examined); i++)
		health_findings_add(&a, &full, examined[i]);
	r = full_compare(&a, &quick, &full);
	CHECK_STR(join_texts(&a, full_join(&a, &quick, &r, true)), "ends because;silent;fills;");
	CHECK_STR(join_texts(&a, full_join(&a, &full, &r, true)), "ends because;silent;fills;");
	CHECK_STR(join_texts(&a, full_join(&a, &none, &r, false)), "silent;");
	for (int i = 0; i < FULL_KEPT_OF_A_CHECK; i++)
		health_findings_add(&a, &full, examined[1]);
	CHECK_INT(full_compare(&a, &quick, &full).further.count, FULL_KEPT_OF_A_CHECK + 1);
}

TEST(health, connects_to_sound_services_only_after_a_change_or_a_day)
{
	static const char *const cases[][2] = {
		{ "{nowMs: 1000, objects: {services: [{spec: a}]}}", "{\"s\":true}" },
		{ "{nowMs: 9000, objects: {services: [{spec: a}], pods: [{}]}}", "{\"s\":true}" },
		{ "{nowMs: 1000, objects: {services: [{spec: b}]}}", "all" },
		{ "{nowMs: 86401000, objects: {services: [{spec: a}]}}", "all" },
	};
	struct full_result last = { 0 };
	scoped_arena a = { 0 };

	health_findings_add(&a, &last.further,
			    (struct finding){ CHECK_ServiceSilent, FINDING_WARNING, "s/y", "t" });
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value facts = *table_parse(&a, cases[i][0]);
		const struct value *only;
		struct value digest;

		json_numbers(&facts);
		digest = judgement_step(&a, JUDGEMENT_DIGEST, &facts);
		if (i == 0)
			last.digest = (uint64_t)digest.integer;
		full_spare_services(&a, &last, (uint64_t)digest.integer, &facts);
		only = value_get(&facts, "probedNamespaces");
		CHECK_STR(only != NULL ? arena_json_text(&a, only) : "all", cases[i][1]);
	}
}

TEST(health, resolves_no_alert_that_was_not_judged)
{
	static const struct {
		enum check_id check;
		const char *where, *held;
	} cases[] = {
		{ CHECK_ServiceSilent, "s/x", "" },
		{ CHECK_ObjectsSetAside, "s/x", "x" },
		{ CHECK_ObjectsSetAside, "s/*", "xz" },
		{ CHECK_JudgementFails, "m1", "xzom" },
	};
	scoped_arena a = { 0 };
	const struct value *record =
		table_parse(&a, "{alerts: {A s/x: {summary: x}, A s/z: {summary: z}, A st/x: "
				"{summary: o}, B s: {summary: m}}}");

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value held = value_object();
		struct findings found = { 0 };
		const char *text = "";

		health_findings_add(
			&a, &found,
			(struct finding){ cases[i].check, FINDING_WARNING, cases[i].where, "t" });
		alert_findings_hold(&a, record, &found, &held);
		for (size_t k = 0; k < held.len; k++)
			text = arena_printf(&a, "%s%s", text,
					    value_cstr(&a, &value_member_at(&held, k)->value));
		CHECK_STR(text, cases[i].held);
	}
}

TEST(health, learns_sessions_and_disks_from_other_masters)
{
	scoped_arena a = { 0 };
	struct value status = *table_parse(
		&a, "{members: [{name: m1}, {name: m2}], agents: [{name: a, address: p}]}");

	full_add_peer(&a, NULL, &status);
	full_add_peer(&a,
		      table_parse(&a, "{members: [{name: m2, disk: d}, {name: m1, disk: e}], "
				      "agents: [{name: b}, {name: a, address: q}]}"),
		      &status);
	CHECK(value_equal(&a, &status,
			  table_parse(&a, "{members: [{name: m1}, {name: m2, disk: d}], agents: "
					  "[{name: a, address: p, otherAddress: q}, {name: b}]}")));
}

TEST(health, forgets_why_a_node_was_lost_when_it_is_back)
{
	struct findings none = { 0 }, quick = { 0 }, full;
	scoped_arena a = { 0 };
	struct full_result r;

	health_findings_add(
		&a, &quick,
		(struct finding){ CHECK_NodeNotReady, FINDING_ERROR, "n", "not ready" });
	full = health_findings_copy(&a, &quick);
	health_findings_add(&a, &full,
			    (struct finding){ CHECK_NodeLost, FINDING_ERROR, "n", "off" });
	r = full_compare(&a, &quick, &full);
	CHECK_STR(join_texts(&a, full_join(&a, &quick, &r, false)), "not ready;off;");
	CHECK_STR(join_texts(&a, full_join(&a, &none, &r, false)), "");
}
