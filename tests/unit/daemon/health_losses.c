/* SPDX-License-Identifier: Apache-2.0 */
/* Findings about claims whose data depends on one machine. */
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define LONG_AGO "'1969-12-01T00:00:00Z'"
#define NODE(name, ready, since)                                                                   \
	"{metadata: {name: " name "}, status: {conditions: [{type: Ready, status: '" ready         \
	"', lastTransitionTime: " since "}]}},"
#define WORKING     NODE("a", "True", OLD) NODE("b", "True", OLD)
#define DEAD(since) NODE("a", "Unknown", since) NODE("b", "True", OLD)
#define SAVED       "tripod.io/backup-status: '{\"last\": {\"time\": \"1970-01-01T00:30:00Z\"}}'"
#define SAVED_ON_A(more)                                                                           \
	"tripod.io/backup-status: '{\"last\": {\"time\": \"1970-01-01T00:30:00Z\", \"store\": "    \
	"\"a\"" more "}}'"
#define IN_DIRECTORY SAVED_ON_A(", \"directory\": true")
#define DECLINED     "tripod.io/backup: 'off'"
#define CLAIM(created, notes)                                                                      \
	"persistentvolumeclaims: [{metadata: {namespace: s, name: v, creationTimestamp: " created  \
	", annotations: {" notes "}}, spec: {volumeName: pv}, status: {phase: Bound}}], "
#define ON_A                                                                                       \
	"persistentvolumes: [{metadata: {name: pv}, status: {phase: Bound}, spec: {claimRef: "     \
	"{namespace: s, name: v}, nodeAffinity: {required: {nodeSelectorTerms: "                   \
	"[{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [a]}]}]}}}}], "
#define USER(status)                                                                               \
	"pods: [{" META(                                                                           \
		LATELY) "spec: {nodeName: a, containers: [{volumeMounts: [{name: m}]}], volumes: " \
			"[{name: m, persistentVolumeClaim: {claimName: v}}]}, status: {" status    \
			"}}]"
#define UNREADY                                                                                    \
	USER("phase: Running, conditions: [{type: Ready, status: 'False', "                        \
	     "lastTransitionTime: " OLD "}]")
#define LOCAL(nodes, created, notes, more)                                                         \
	OBJECTS("nodes: [" nodes "], " CLAIM(created, notes) ON_A more)

static const struct health_case cases[] = {
	{ LOCAL(WORKING, OLD, "", ""), "" },
	{ LOCAL(WORKING, LONG_AGO, "", ""), "warning volume s/v",
	  "would be lost with the node a: it has no backup" },
	{ LOCAL(WORKING, LONG_AGO,
		"tripod.io/backup-status: '{\"skipped\": \"restic is missing\"}'", ""),
	  "warning volume s/v", "restic is missing" },
	{ LOCAL(WORKING, LONG_AGO ", ownerReferences: [{kind: Pod, controller: true}]", "", ""),
	  "" },
	{ LOCAL(WORKING, LONG_AGO, SAVED, ""), "" },
	{ LOCAL(WORKING, LONG_AGO, DECLINED, ""), "" },
	{ LOCAL(NODE("a", "True", OLD), LONG_AGO, "", ""), "" },
	{ "overdueBackups: [s/v], " LOCAL(WORKING, LONG_AGO, "", ""), "warning volume s/v",
	  "no recent backup" },
	{ LOCAL(DEAD(OLD), OLD, "", UNREADY), "error node a; warning volume s/v; effect pod s/x",
	  "on the node a, which is down; it has no backup" },
	{ LOCAL(DEAD(OLD), OLD, DECLINED, UNREADY),
	  "error node a; warning volume s/v; effect pod s/x", "is on a node that is down" },
	{ LOCAL(DEAD(OLD), OLD, SAVED, ""), "error node a; warning volume s/v",
	  "its last backup is 30m old" },
	{ LOCAL(WORKING, LONG_AGO, IN_DIRECTORY, ""), "" },
	{ LOCAL(DEAD(OLD), OLD, IN_DIRECTORY, ""), "error node a; warning volume s/v",
	  "mount the directory" },
	{ LOCAL(DEAD(OLD), OLD, SAVED_ON_A(""), ""), "error node a; warning volume s/v",
	  "lists an earlier backup" },
	{ LOCAL(DEAD(OLD), OLD, "tripod.io/filled-from: u", ""), "error node a; warning volume s/v",
	  "lists an earlier backup" },
	{ LOCAL(DEAD(NEW_TIME), OLD, "", ""), "error node a" },
	{ LOCAL(NODE("b", "True", OLD), OLD, SAVED, USER("phase: Pending")),
	  "warning volume s/v; effect pod s/x", "node a, which does not exist; its last backup" },
	{ LOCAL(WORKING, OLD, "", USER("phase: Pending")), "warning pod s/x" },
	{ OBJECTS(CLAIM(OLD, "") "replicatedvolumes: [{metadata: {name: pv}, status: {phase: "
				 "Unavailable, claim: s/v}}]"),
	  "error volume s/v", "works; it has no backup" },
	{ OBJECTS(CLAIM(OLD, "") "replicatedvolumes: [{metadata: {name: old}, status: {phase: "
				 "Unavailable, claim: s/v}}]"),
	  "warning volume old", "the claim s/v has another volume now" },
};

TEST(health, says_what_is_lost_with_a_machine)
{
	health_cases_check(cases, ARRAY_SIZE(cases));
}
