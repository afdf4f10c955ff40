/* SPDX-License-Identifier: Apache-2.0 */
/* Findings about refused and unscheduled pods are the same whatever the objects are named. */
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

/* '@' stands for the name. */
#define NAMED "metadata: {namespace: @, name: @, uid: x, creationTimestamp: " OLD "}, "
#define REFUSED(why)                                                                               \
	OBJECTS("deployments: [{" NAMED                                                            \
		"spec: {replicas: 1}, status: {conditions: [{type: ReplicaFailure, reason: "       \
		"FailedCreate, message: 'pods \"@-1\" is forbidden: " why "'}]}}]"),               \
		"warning workload @/@"
#define UNSCHEDULED(why)                                                                           \
	OBJECTS("pods: [{" NAMED "status: {conditions: [{type: PodScheduled, message: '0/1 nodes " \
		"are available: " why ".'}]}}]"),                                                  \
		"warning pod @/@"

static const struct health_case cases[] = {
	{ REFUSED("violates PodSecurity \"baseline:latest\": @"), "because Pod Security" },
	{ REFUSED("exceeded quota: @"), "because a ResourceQuota" },
	{ REFUSED("no PriorityClass with name @ was found"), "because the PriorityClass" },
	{ REFUSED("@"), "\"the API refuses its pods\"" },
	{ OBJECTS("statefulsets: [{" NAMED
		  "spec: {replicas: 1}}], events: [{involvedObject: {uid: x}, reason: "
		  "FailedCreate, message: @, lastTimestamp: " NEW_TIME
		  ", metadata: {annotations: {tripod.io/cause: LimitRangeViolated}}}]"),
	  "warning workload @/@", "because a LimitRange" },
	{ UNSCHEDULED("1 node(s) had untolerated taint {@: @}"), "does not tolerate" },
	{ UNSCHEDULED("1 Insufficient @.test/@"), "enough of a resource" },
	{ UNSCHEDULED("1 Insufficient cpu"), "unrequested CPU" },
	{ UNSCHEDULED("persistentvolumeclaim \"@\" not found"), "claim does not exist" },
};

static const char *insert_name(struct arena *a, const char *text, const char *name)
{
	for (const char *at; (at = strchr(text, '@')) != NULL;)
		text = arena_printf(a, "%.*s%s%s", (int)(at - text), text, name, at + 1);
	return text;
}

TEST(health, names_do_not_change_the_cause_of_a_refusal)
{
	static const char *const names[] = { "web",         "proxy",         "quota",
					     "certificate", "anti-affinity", "cpu" };

	for (size_t n = 0; n < ARRAY_SIZE(names); n++) {
		for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
			scoped_arena a = { 0 };
			const struct value facts =
				health_case_parse(&a, insert_name(&a, cases[i].facts, names[n]));

			CHECK_STR(health_case_summarize(&a, facts, cases[i].words),
				  insert_name(&a, cases[i].findings, names[n]));
		}
	}
}
