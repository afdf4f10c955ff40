/* SPDX-License-Identifier: Apache-2.0 */
/* Pods are judged by the causes in their Events, and never by the words of a message or a log. */
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define X        META(OLD)
#define FOUND    "warning pod s/x"
#define WORDS    "r.test/i: proxy x509 quota denied: not found, connection refused"
#define NO_CAUSE "''"
#define EVENT_AT(time, container, reason, cause, message)                                          \
	"{metadata: {annotations: {tripod.io/cause: " cause                                        \
	"}}, involvedObject: {uid: x, fieldPath: '" container "'}, firstTimestamp: " time          \
	", lastTimestamp: " time ", reason: " reason ", message: '" message WORDS "'},"
#define OF_C                          "spec.containers{c}"
#define EVENT(reason, cause, message) EVENT_AT(LATELY, OF_C, reason, cause, message)
#define OF_POD(reason, cause)         EVENT_AT(LATELY, "", reason, cause, "")
#define FAILED(cause)                 EVENT("Failed", cause, "")
#define POD(container, status, events, more)                                                       \
	"objects: {pods: [{" X "spec: {nodeName: a, imagePullSecrets: [{name: k}], containers: "   \
	"[{name: c, image: r.test/i, " container "}]}, status: {" status "}}], events: [" events   \
	"], " more "}"
#define STATUS(fields) "containerStatuses: [{name: c, image: r.test/i, " fields "}]"
#define WAITS(reason)                                                                              \
	"phase: Pending, " STATUS("state: {waiting: {reason: " reason ", message: '" WORDS "'}}")

#define PULLS(events)  POD("", WAITS("ErrImagePull"), events, "")
#define SECRET(fields) PULLS(FAILED("RegistryWantsLogin")) ", secrets: {s/k: {" fields "}}"
#define HOLDER(name)                                                                               \
	"nodes: [{metadata: {name: " name "}, status: {images: [{names: ['r.test/i:latest']}], "   \
	"conditions: [{type: Ready, status: 'True'}]}}]"
#define HELD(node)                                                                                 \
	POD("imagePullPolicy: Always", WAITS("ErrImagePull"), FAILED("RegistryUnreachable"),       \
	    HOLDER(node))
#define PROXY(other) ", machines: [{name: a, usesProxy: false}, {name: b, usesProxy: " other "}]"

TEST(health, explains_a_pull_by_its_cause)
{
	static const struct health_case cases[] = {
		{ PULLS(FAILED("ImageNotFound")), FOUND, "no such image" },
		{ PULLS(FAILED("RegistryUnresolved")), FOUND, "exactly the name r.test" },
		{ PULLS(FAILED(NO_CAUSE)), FOUND, "be pulled\"" },
		{ PULLS(FAILED("OfALaterRelease")), FOUND, WORDS },
		{ PULLS(EVENT_AT(OLD, OF_C, "Failed", "ImageNotFound", "")), FOUND, "be pulled\"" },
		{ PULLS(EVENT_AT(LATELY, "spec.containers{d}", "Failed", "ImageNotFound", "")),
		  FOUND, "be pulled\"" },
		{ PULLS(EVENT_AT(NEW_TIME, OF_C, "Failed", NO_CAUSE, "") FAILED("ImageNotFound")),
		  FOUND, "be pulled\"" },
		{ POD("", WAITS("InvalidImageName"), "", ""), FOUND, "name is invalid" },
		{ SECRET("missing: true"), FOUND, "s/k does not exist" },
		{ SECRET("type: Opaque"), FOUND, "wrong type" },
		{ SECRET("type: docker, registries: ['r.test:5000']"), FOUND, "no login for" },
		{ SECRET("type: docker, registries: [r.test]"), FOUND, "refuses the login" },
		{ PULLS(FAILED("RegistryUnreachable")) ", secrets: {s/k: {missing: true}}", FOUND,
		  "does not reach" },
		{ HELD("a"), FOUND, "its node has the image" },
		{ HELD("b") PROXY("true"), FOUND, "proxy that b uses" },
		{ HELD("b") PROXY("false"), FOUND, "the registry; the node b has" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define CREATING WAITS("ContainerCreating")
#define SANDBOX  ", conditions: [{type: PodReadyToStartContainers, status: 'True'}]"
#define UNCONFIGURED(cause)                                                                        \
	POD("envFrom: [{secretRef: {name: v}}]", WAITS("CreateContainerConfigError"),              \
	    FAILED(cause), "Secret: []")
#define RUNS(program)                                                                              \
	POD("command: [" program "]", WAITS("RunContainerError"), FAILED("CommandMissing"), "")
#define EXPELLED(reason, events)                                                                   \
	POD("", "phase: Failed, conditions: [{lastTransitionTime: " LATELY "}], reason: " reason,  \
	    events, "")

TEST(health, explains_starts_and_evictions_by_their_causes)
{
	static const struct health_case cases[] = {
		{ UNCONFIGURED("RootForbidden"), FOUND, "as root" },
		{ UNCONFIGURED("ConfigSourceMissing"), FOUND, "Secret v does not exist" },
		{ UNCONFIGURED(NO_CAUSE), FOUND, "Secret v does not exist" },
		{ RUNS("ls"), FOUND, "does not exist in the image" },
		{ RUNS("ls /"), FOUND, "in one item" },
		{ POD("", CREATING, OF_POD("FailedMount", "HostPathWrong"), ""), FOUND,
		  "hostPath" },
		{ POD("", CREATING SANDBOX, OF_POD("FailedMount", "HostPathWrong"), ""), FOUND,
		  "has not started\"" },
		{ POD("", CREATING, EVENT("SlowPostStartHook", "PostStartRunning", ""), ""), FOUND,
		  "hook is still running" },
		{ EXPELLED("Evicted", OF_POD("Evicted", "EvictedForMemory")), FOUND, "of memory" },
		{ EXPELLED("Evicted", ""), FOUND, "was evicted\"" },
		{ EXPELLED("OutOfcpu", ""), FOUND, "does not fit" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define ENDED(start, end, code)                                                                    \
	STATUS("state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: "            \
	       "{startedAt: '1970-01-01T00:" start "Z', finishedAt: '1970-01-01T00:" end           \
	       "Z', exitCode: " code "}}")
#define AT_81 "{tcpSocket: {port: 81}, periodSeconds: 10, failureThreshold: 3}"
#define RAN(start, end, code, events)                                                              \
	POD("livenessProbe: " AT_81 ", startupProbe: " AT_81, ENDED(start, end, code), events, "")
#define EXITS(code, events) RAN("54:30", "55:00", code, events)
#define PROBE(kind, cause)  EVENT("Unhealthy", cause, kind " probe failed: ")
#define NOT_READY           ", conditions: [{type: Ready, status: 'False', lastTransitionTime: " OLD "}]"
#define UNREADY(host)                                                                              \
	POD("readinessProbe: {httpGet: {port: 81, " host "}}",                                     \
	    STATUS("started: true, state: {running: {}}") NOT_READY,                               \
	    PROBE("Readiness", "ProbeRefused"), "")
#define LISTENS(address)                                                                           \
	", machines: [{name: a, pods: {x: {sockets: [{kind: TCP, port: 81, address: " address      \
	"}]}}}]"
#define LOG ", logs: {s/x: \"one\\nno such host\\n\\npermission denied\\nbye\\n\"}"

TEST(health, explains_probes_and_only_quotes_logs)
{
	static const struct health_case cases[] = {
		{ EXITS("1", "") LOG, FOUND, "with status 1\"" },
		{ EXITS("1", "") LOG, FOUND, "\"no such host\\npermission denied\\nbye\"" },
		{ EXITS("1", PROBE("Liveness", "ProbeRefused")), FOUND, "with status 1\"" },
		{ EXITS("0", PROBE("Liveness", "ProbePathMissing")), FOUND, "path does not exist" },
		{ EXITS("143", PROBE("Startup", NO_CAUSE)), FOUND, "startup probe fails\"" },
		{ EXITS("137",
			EVENT_AT(NEW_TIME, OF_C, "Unhealthy", NO_CAUSE, "Liveness probe failed")),
		  FOUND, "with status 137\"" },
		{ EXITS("137", PROBE("Liveness", "ProbeRefused")) LISTENS("0.0.0.0"), FOUND,
		  "is open now" },
		{ EXITS("137", EVENT("FailedPostStartHook", NO_CAUSE, "")), FOUND, "hook fails" },
		{ UNREADY("") LISTENS("127.0.0.1"), FOUND, "only on localhost" },
		{ UNREADY("host: 127.0.0.1") LISTENS("127.0.0.1"), FOUND, "probe's port\"" },
		{ UNREADY("") LOG, FOUND, "workload ends: no such host" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

TEST(health, blames_a_probe_or_hook_only_if_the_times_fit)
{
	static const struct health_case cases[] = {
		{ RAN("55:00", "55:05", "0", PROBE("Startup", "ProbeRefused")), FOUND,
		  "command finishes" },
		{ RAN("55:00", "59:00", "137", PROBE("Startup", "ProbeRefused")), FOUND,
		  "status 137\"" },
		{ RAN("40:00", "59:00", "137", PROBE("Liveness", NO_CAUSE)), FOUND,
		  "status 137\"" },
		{ RAN("40:00", "55:10", "137", PROBE("Liveness", NO_CAUSE)), FOUND,
		  "liveness probe fails" },
		{ RAN("58:30", "59:00", "137", PROBE("Liveness", NO_CAUSE)), FOUND,
		  "liveness probe fails" },
		{ RAN("56:00", "59:00", "137", EVENT("FailedPostStartHook", NO_CAUSE, "")), FOUND,
		  "status 137\"" },
		{ EXITS("0", ""), FOUND, "status 0\"" },
		{ EXITS("128, reason: StartError", ""), FOUND, "that its node reports" },
		{ EXITS("132", ""), FOUND, "of an illegal instruction\"" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define SELECTS(labels, ready)                                                                     \
	"objects: {pods: [], services: [{" X "spec: {selector: {" labels                           \
	"}}}, {metadata: {namespace: s, name: w}, spec: {selector: {app: db, role: primary}}}], "  \
	"endpointslices: [{metadata: {namespace: s, labels: {kubernetes.io/service-name: w}}, "    \
	"endpoints: [{conditions: {ready: " ready "}}]}]}"

TEST(health, accepts_a_service_for_replicas_of_a_single_database)
{
	static const struct health_case cases[] = {
		{ SELECTS("app: db, role: replica", "true"), "" },
		{ SELECTS("app: db, role: replica", "false"), "warning Service s/x" },
		{ SELECTS("app: bd, role: replica", "true"), "warning Service s/x" },
		{ SELECTS("app: db, tier: back", "true"), "warning Service s/x" },
		{ SELECTS("role: replica", "true"), "warning Service s/x" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}
