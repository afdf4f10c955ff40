/* SPDX-License-Identifier: Apache-2.0 */
/* How Jobs track, count and stop their Pods. Objects are JSON with ' instead of ". */
#include <stdio.h>

#include "tests/unit/ctrl/world.h"

#define TEMPLATE                                                                                   \
	"'template':{'metadata':{'labels':{'a':'b'}},'spec':{'restartPolicy':'Never','containers'" \
	":[{'name':'c','image':'i'}]}}"
#define JOB(uid, meta, spec)                                                                       \
	"{'apiVersion':'batch/v1','kind':'Job','metadata':{'name':'j','namespace':'n','uid':'" uid \
	"'" meta "},'spec':{'selector':{'matchLabels':{'a':'b'}}," spec TEMPLATE "}}\n"
#define DELETING ",'deletionTimestamp':'2026-01-01T00:00:00Z','deletionGracePeriodSeconds':0"
#define TRACKED  ",'finalizers':['x.io/other','batch.kubernetes.io/job-tracking']"
#define OWNED(kind, version)                                                                       \
	",'ownerReferences':[{'apiVersion':'" version "','kind':'" kind                            \
	"','name':'j','uid':'u-j','controller':true}]"
#define OF_J OWNED("Job", "batch/v1")
#define POD(meta)                                                                                  \
	"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n','uid':'u-p',"      \
	"'labels':{'a':'b'}" meta "},'spec':{'containers':[{'name':'c','image':'i'}]},"            \
	"'status':{'phase':'Pending'}}\n"
#define LET_GO                                                                                     \
	"patch pods n/p {'metadata':{'uid':'u-p','$deleteFromPrimitiveList/finalizers':"           \
	"['batch.kubernetes.io/job-tracking']}}\n"

static const struct {
	const char *name, *objects, *key, *want;
} cases[] = {
	{ "its Job is gone, it is being deleted", POD(DELETING TRACKED OF_J), "pod/p", LET_GO },
	{ "its Job is gone, it is not being deleted", POD(TRACKED OF_J), "pod/p", LET_GO },
	{ "a later Job has the name", JOB("u-2", "", "'parallelism':0,") POD(TRACKED OF_J), "pod/p",
	  LET_GO },
	{ "nobody's", POD(TRACKED), "pod/p", LET_GO },
	{ "its Job is there", JOB("u-j", "", "'parallelism':1,") POD(TRACKED OF_J), "pod/p", "" },
	{ "its Job is there and another controller's",
	  JOB("u-j", DELETING ",'finalizers':['foregroundDeletion']", "'managedBy':'x.io/c',")
		  POD(DELETING TRACKED OF_J),
	  "pod/p", "" },
	{ "owned by another kind", POD(DELETING TRACKED OWNED("ReplicaSet", "apps/v1")), "pod/p",
	  "" },
	{ "owned by a Job of another group", POD(DELETING TRACKED OWNED("Job", "x.io/v1")), "pod/p",
	  "" },
	{ "the finalizer is not there", POD(DELETING ",'finalizers':['x.io/other']" OF_J), "pod/p",
	  "" },
	{ "the Pod is gone", "", "pod/p", "" },
	{ "the key of the Job leaves it alone", POD(TRACKED OF_J), "j", "" },
};

static const char *quoted(struct arena *a, const char *text)
{
	char *s = arena_strdup(a, text);

	for (char *c = s; *c != '\0'; c++)
		if (*c == '\'')
			*c = '"';
	return s;
}

TEST(jobs, finalizers_are_removed_when_the_job_is_deleted)
{
	size_t failed = 0;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;
		const char *got;

		world_init(&w);
		got = world_plan(&w, &job_controller, quoted(&w.arena, cases[i].objects), "n",
				 cases[i].key, "");
		if (strcmp(got, quoted(&w.arena, cases[i].want)) != 0) {
			fprintf(stderr, "%s:\n%s", cases[i].name, got);
			failed++;
		}
		world_deinit(&w);
	}
	CHECK_INT(failed, 0);
}

static const char *finalizers(struct world *w)
{
	return world_field(w, "pods", "n", world_only(w, "pods"), "metadata.finalizers");
}

/* Whichever event arrives first: the deletion of the Job, or the Pod. */
TEST(jobs, finalizers_are_removed_whatever_the_order_of_events)
{
	for (int late = 0; late < 2; late++) {
		struct world w;

		world_init(&w);
		world_open_manager(&w, 0);
		world_lead(&w, 0);
		world_run(&w, 10);
		if (late)
			w.client.held = "pods";
		fake_client_put(&w.client, quoted(&w.arena, JOB("u-j", "", "'completions':1,")));
		world_run(&w, 1000);
		CHECK_STR(finalizers(&w), "[\"batch.kubernetes.io/job-tracking\"]");
		fake_client_remove(&w.client, "jobs.batch", "n", "j");
		world_run(&w, 1000);
		if (late)
			CHECK_STR(finalizers(&w), "[\"batch.kubernetes.io/job-tracking\"]");
		w.client.held = NULL;
		world_run(&w, 1000);
		CHECK_STR(finalizers(&w), "");
		world_deinit(&w);
	}
}

/* A later leader finds Pods that still have the finalizer. */
TEST(jobs, a_later_leader_removes_finalizers_too)
{
	struct world w;

	world_init(&w);
	fake_client_put(
		&w.client,
		quoted(&w.arena, POD(",'finalizers':['batch.kubernetes.io/job-tracking']" OF_J)));
	world_open_manager(&w, 0);
	world_run(&w, 1000);
	CHECK_STR(finalizers(&w), "[\"batch.kubernetes.io/job-tracking\"]");
	world_lead(&w, 0);
	world_run(&w, 1000);
	CHECK_STR(finalizers(&w), "");
	world_deinit(&w);
}

/* ---- results of Jobs ---- */

#define INDEXED(more) "'completionMode':'Indexed'," more
#define INDEX_POD(index, failures, phase, status)                                                  \
	"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p" index                              \
	"','namespace':'n','uid':'u-p" index "','labels':{'a':'b',"                                \
	"'batch.kubernetes.io/job-completion-index':'" index "'},'annotations':{"                  \
	"'batch.kubernetes.io/job-index-failure-count':'" failures "'}" TRACKED OF_J               \
	"},'spec':{'containers':[{'name':'c','image':'i'}]},'status':{'phase':'" phase "'" status  \
	"}}\n"
#define EXIT(code)                                                                                 \
	",'containerStatuses':[{'name':'c','image':'i','imageID':'','ready':false,"                \
	"'restartCount':0,'state':{'terminated':{'exitCode':" code                                 \
	",'finishedAt':'2026-01-01T00:00:00Z'}}}]"
#define POLICY(action)                                                                             \
	"'podFailurePolicy':{'rules':[{'action':'" action                                          \
	"','onExitCodes':{'operator':'In','values':[42]}}]},"

static const struct {
	const char *name, *objects;
	const char *want[4]; /* All of these are in the plan. */
	const char *not_in;  /* This is not; may be NULL. */
} ends[] = {
	{ "an index fails only after its own limit",
	  JOB("u-j", "", INDEXED("'completions':2,'parallelism':2,'backoffLimitPerIndex':1,"))
		  INDEX_POD("0", "0", "Failed", "") INDEX_POD("1", "1", "Failed", ""),
	  { "'failedIndexes':'1'", "'uncountedTerminatedPods':{'failed':['u-p1']}" },
	  "FailureTarget" },
	{ "all indexes are done, one of them failed",
	  JOB("u-j", "", INDEXED("'completions':2,'parallelism':2,'backoffLimitPerIndex':0,"))
		  INDEX_POD("0", "0", "Succeeded", "") INDEX_POD("1", "0", "Failed", ""),
	  { "'FailureTarget'", "'reason':'FailedIndexes','message':'Job has failed indexes'",
	    "'completedIndexes':'0'", "'failedIndexes':'1'" },
	  NULL },
	{ "more indexes failed than may",
	  JOB("u-j", "",
	      INDEXED("'completions':5,'parallelism':2,'backoffLimitPerIndex':0,"
		      "'maxFailedIndexes':1,")) INDEX_POD("0", "0", "Failed", "")
		  INDEX_POD("3", "0", "Failed", ""),
	  { "MaxFailedIndexesExceeded",
	    "Job has exceeded the specified maximal number of failed indexes",
	    "'failedIndexes':'0,3'" },
	  "create pods" },
	{ "a rule fails the index at once",
	  JOB("u-j", "",
	      INDEXED("'completions':3,'parallelism':1,'backoffLimitPerIndex':5," POLICY(
		      "FailIndex"))) INDEX_POD("0", "0", "Failed", EXIT("42")),
	  { "'failedIndexes':'0'", "create pods" },
	  "FailureTarget" },
	{ "a rule that ignores does not count towards the limit of the index",
	  JOB("u-j", "",
	      INDEXED("'completions':3,'parallelism':1,'backoffLimitPerIndex':0," POLICY("Ignore")))
		  INDEX_POD("0", "0", "Failed", EXIT("42")),
	  { "'failedIndexes':''" },
	  "create pods" },
	{ "the leader's index is enough",
	  JOB("u-j", "",
	      INDEXED("'completions':3,'parallelism':3,'successPolicy':{'rules':["
		      "{'succeededCount':2},{'succeededIndexes':'0'}]},"))
		  INDEX_POD("0", "0", "Succeeded", "") INDEX_POD("1", "0", "Running", ""),
	  { "delete pods n/p1", "'type':'SuccessCriteriaMet','status':'True'",
	    "'reason':'SuccessPolicy','message':'Matched rules at index 1'" },
	  "'failed'" },
	{ "not enough of the indexes that a rule names",
	  JOB("u-j", "",
	      INDEXED("'completions':9,'parallelism':1,'successPolicy':{'rules':["
		      "{'succeededIndexes':'1-4','succeededCount':2}]},"))
		  INDEX_POD("0", "0", "Succeeded", "") INDEX_POD("1", "0", "Succeeded", ""),
	  { "create pods" },
	  "SuccessCriteriaMet" },
	{ "what runs when the Job fails has failed too",
	  JOB("u-j", "", INDEXED("'completions':2,'parallelism':2,'backoffLimit':0,"))
		  INDEX_POD("0", "0", "Failed", "") INDEX_POD("1", "0", "Running", ""),
	  { "delete pods n/p1", "BackoffLimitExceeded", "'failed':['u-p", "','u-p" },
	  NULL },
	{ "of two Pods of an index one goes, and is not counted",
	  JOB("u-j", "", INDEXED("'completions':2,'parallelism':4,"))
		  INDEX_POD("7", "0", "Running", "") INDEX_POD("1", "0", "Running", ""),
	  { "patch pods n/p7 {'metadata':{'uid':'u-p7','$deleteFromPrimitiveList",
	    "delete pods n/p7", "'uncountedTerminatedPods':{}" },
	  "p1" },
	{ "a Job that is being deleted releases its Pods and reports their state",
	  JOB("u-j", DELETING ",'finalizers':['foregroundDeletion']", "'parallelism':2,")
		  POD(DELETING TRACKED OF_J),
	  { "'terminating':1", LET_GO },
	  "create pods" },
};

TEST(jobs, results_and_their_conditions)
{
	size_t failed = 0;

	for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
		struct world w;
		const char *got;
		bool ok = true;

		world_init(&w);
		got = world_plan(&w, &job_controller, quoted(&w.arena, ends[i].objects), "n", "j",
				 "");
		for (size_t k = 0; k < ARRAY_SIZE(ends[i].want) && ends[i].want[k] != NULL; k++)
			ok = ok && strstr(got, quoted(&w.arena, ends[i].want[k])) != NULL;
		if (ends[i].not_in != NULL)
			ok = ok && strstr(got, quoted(&w.arena, ends[i].not_in)) == NULL;
		if (!ok) {
			fprintf(stderr, "%s:\n%s", ends[i].name, got);
			failed++;
		}
		world_deinit(&w);
	}
	CHECK_INT(failed, 0);
}

/* ---- over time ---- */

#define JOB_SPEC                                                                                   \
	"'selector':{'matchLabels':{'a':'b'}},'template':{'metadata':{'labels':{'a':'b'}},'spec':" \
	"{'restartPolicy':'Never','containers':[{'name':'c','image':'i'}]}}"

TEST(jobs, an_adopted_pod_is_counted)
{
	struct world w;

	world_start(&w);
	world_put(&w, "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n','"
		      "labels':{'a':'b'}},'spec':{'containers':[{'name':'c'}]}}");
	world_put(&w, "{'apiVersion':'batch/"
		      "v1','kind':'Job','metadata':{'name':'j','namespace':'n'},'spec':{" JOB_SPEC
		      "}}");
	world_run(&w, 1000);
	world_set_pod(&w, "p", "Succeeded", false);
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "jobs.batch", "n", "j", "status.succeeded"), "1");
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	world_deinit(&w);
}

TEST(jobs, the_failures_of_an_index_outlast_a_refused_pod)
{
	struct world w;
	const char *first;

	world_start(&w);
	world_put(&w,
		  "{'apiVersion':'batch/"
		  "v1','kind':'Job','metadata':{'name':'j','namespace':'n'},'spec':{"
		  "'completionMode':'Indexed','completions':1,'backoffLimitPerIndex':1," JOB_SPEC
		  "}}");
	world_run(&w, 1000);
	first = world_only(&w, "pods");
	world_refuse(&w, "create", "pods");
	world_set_pod(&w, first, "Failed", false);
	world_run(&w, 30000);
	CHECK(strstr(world_events(&w), "FailedCreate") != NULL);
	CHECK_STR(world_field(&w, "pods", "n", first, "metadata.finalizers"),
		  "[\"batch.kubernetes.io/job-tracking\"]");
	world_deinit(&w);
}

static void complete_job(void *data, const char *ns, const char *name)
{
	(void)ns;
	world_change(data, "jobs.batch", name,
		     "{'status':{'conditions':[{'type':'Complete','status':'True'}]}}");
}

TEST(cron_job, forbids_concurrent_jobs_although_old_ones_cannot_be_deleted)
{
	struct world w;

	world_start(&w);
	world_refuse(&w, "delete", "jobs");
	world_put(&w, "{'apiVersion':'batch/"
		      "v1','kind':'CronJob','metadata':{'name':'c','namespace':'n'},'spec':{"
		      "'schedule':'* * * * "
		      "*','concurrencyPolicy':'Forbid','successfulJobsHistoryLimit':0,'jobTemplate'"
		      ":{'spec':{'suspend':true," JOB_SPEC "}}}}");
	world_run(&w, 61000);
	CHECK_INT(fake_client_count(&w.client, "jobs.batch"), 1);
	fake_client_each(&w.client, "jobs.batch", complete_job, &w);
	world_run(&w, 4 * 60000);
	CHECK_INT(fake_client_count(&w.client, "jobs.batch"), 2);
	world_deinit(&w);
}

TEST(ttl_after_finished, waits_from_the_end_of_a_job_and_keeps_one_whose_end_is_unknown)
{
	static const struct {
		const char *condition, *want;
	} jobs[] = {
		{ "'type':'Complete','status':'True','lastTransitionTime':'2025-12-31T23:59:00Z'",
		  "delete jobs n/j" },
		{ "'type':'Failed','status':'True','lastTransitionTime':'2025-12-31T23:59:30Z'",
		  "again in 30000 ms" },
		{ "'type':'Failed','status':'False','lastTransitionTime':'2025-01-01T00:00:00Z'",
		  "" },
		{ "'type':'Complete','status':'True'", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(jobs); i++) {
		struct world w;
		const char *got;

		world_init(&w);
		world_put(&w,
			  "{'apiVersion':'batch/"
			  "v1','kind':'Job','metadata':{'name':'j','namespace':'n'},"
			  "'spec':{'ttlSecondsAfterFinished':60},'status':{'conditions':[{%s}]}}",
			  jobs[i].condition);
		got = world_plan(&w, &ttl_after_finished_controller, "", "n", "j", "");
		CHECK_STR(arena_strndup(&w.arena, got, strcspn(got, "{\n")), jobs[i].want);
		world_deinit(&w);
	}
}

static void put_bound_pod(struct world *w, const char *name, const char *meta, const char *status)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s','namespace':'n',"
		  "'uid':'u-%s','labels':{'a':'b'}%s" TRACKED OF_J "},'spec':{'nodeName':'x',"
		  "'containers':[{'name':'c','image':'i'}]},'status':{%s}}",
		  name, name, meta, status);
}

#define READY_SINCE(time)                                                                          \
	"'phase':'Running','conditions':[{'type':'Ready','status':'True',"                         \
	"'lastTransitionTime':'2025-12-31T" time "Z'}]"

TEST(jobs, a_lower_parallelism_stops_the_pod_that_has_worked_least)
{
	struct world w;

	world_start(&w);
	world_put(&w, JOB("u-j", "", "'parallelism':1,"));
	put_bound_pod(&w, "a", "", READY_SINCE("22:00:00"));
	put_bound_pod(&w, "b", "", READY_SINCE("22:30:00"));
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "pods", "n", "a", "metadata.deletionTimestamp"), "");
	CHECK(world_field(&w, "pods", "n", "b", "metadata.deletionTimestamp")[0] != '\0');
	world_deinit(&w);
}

TEST(jobs, a_failing_job_does_not_count_a_terminating_pod_that_its_policy_ignores)
{
	struct world w;

	world_start(&w);
	world_put(&w, JOB("u-j", "",
			  "'parallelism':2,'backoffLimit':0,'podFailurePolicy':{'rules':[{'action':"
			  "'Ignore','onPodConditions':[{'type':'DisruptionTarget','status':'True'}]"
			  "}]},"));
	put_bound_pod(&w, "a", "", "'phase':'Failed'");
	put_bound_pod(
		&w, "b", DELETING,
		"'phase':'Running','conditions':[{'type':'DisruptionTarget','status':'True'}]");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "jobs.batch", "n", "j", "status.failed"), "1");
	world_deinit(&w);
}

TEST(jobs, a_job_that_finishes_while_suspended_has_a_start_time)
{
	static const char *const phases[] = { "'phase':'Succeeded'", "'phase':'Failed'" };

	for (size_t i = 0; i < ARRAY_SIZE(phases); i++) {
		struct world w;

		world_start(&w);
		world_put(&w, JOB("u-j", "", "'suspend':true,'completions':1,'backoffLimit':0,"));
		world_run(&w, 1000);
		CHECK_STR(world_field(&w, "jobs.batch", "n", "j", "status.startTime"), "");
		put_bound_pod(&w, "a", "", phases[i]);
		world_run(&w, 3000);
		CHECK(world_field(&w, "jobs.batch", "n", "j", "status.startTime")[0] != '\0');
		world_deinit(&w);
	}
}

#define ENDED_AT(time) "[{'state':{'terminated':{'exitCode':1,'finishedAt':'" time "'}}}]"

TEST(jobs, the_back_off_begins_with_the_failure_that_was_reported_last)
{
	struct world w;

	world_start(&w);
	world_put(&w, JOB("u-j", "", ""));
	put_bound_pod(&w, "a", "",
		      arena_printf(&w.arena, "'phase':'Failed','containerStatuses':%s",
				   ENDED_AT("2026-01-01T00:00:00Z")));
	world_run(&w, 2000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	put_bound_pod(&w, "b", "",
		      arena_printf(&w.arena, "'phase':'Failed','containerStatuses':%s",
				   ENDED_AT("2025-12-31T23:00:00Z")));
	world_run(&w, 2000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 3);
	world_deinit(&w);
}

TEST(jobs, the_back_off_begins_when_the_sidecars_have_ended)
{
	struct world w;

	world_start(&w);
	world_put(&w, JOB("u-j", "", ""));
	put_bound_pod(
		&w, "a", "",
		arena_printf(&w.arena,
			     "'phase':'Failed','containerStatuses':%s,'initContainerStatuses':%s",
			     ENDED_AT("2025-12-31T23:59:30Z"), ENDED_AT("2026-01-01T00:00:00Z")));
	world_run(&w, 9000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 1);
	world_run(&w, 2000);
	CHECK_INT(fake_client_count(&w.client, "pods"), 2);
	world_deinit(&w);
}
