/* SPDX-License-Identifier: Apache-2.0 */
/* What users with few rights learn of the findings. All that they must not learn has the word "private". */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "daemon/client/terminal.h"
#include "health/health.h"
#include "master/health/reader_step.h"
#include "tests/lib/test.h"

#define VIEW " pods services configmaps events ingresses.networking.k8s.io "
#define EDIT VIEW "pods/log secrets "

#define META(ns, name, more)                                                                       \
	"metadata: {namespace: " ns ", name: " name ", uid: " ns name                              \
	", creationTimestamp: '1970-01-01T00:00:00Z', " more "}, "
#define BACKEND "{service: {name: web, port: {number: 80}}}"
#define INGRESS(ns)                                                                                \
	"{" META(ns, "site", "") "spec: {ingressClassName: tripod, rules: [{host: h, http: "       \
				 "{paths: [{path: /, backend: " BACKEND "}]}}]}},"
#define SERVICE(ns) "{" META(ns, "web", "") "spec: {selector: {a: b}}}"
#define OWNED                                                                                      \
	"labels: {pod-template-hash: h}, ownerReferences: [{kind: ReplicaSet, name: web-h, uid: "  \
	"u, controller: true}]"
#define CRASHES(ns)                                                                                \
	"{" META(ns, "p", OWNED) "spec: {nodeName: a}, status: {phase: Running, "                  \
				 "containerStatuses: [{name: c, state: {waiting: {reason: "        \
				 "CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1}}}]}},"
#define LOGGED(pods, line) "objects: {pods: [" pods "]}, logs: {shop/u: 'error: " line "'}"
#define ORDERED(error)                                                                             \
	"objects: {acme: [{data: {status.json: '{\"names\": {\"h\": {\"used\": true, \"error\": "  \
	"\"" error "\"}}}'}}], events: [{metadata: {namespace: shop}, type: Warning, reason: "     \
	"CertificateFailed, message: public, involvedObject: {uid: shopsite}}], "                  \
	"httproutes: [{" META("shop", "site", "") "spec: {hostnames: [h]}}]}"
#define ROUTES "httproutes.gateway.networking.k8s.io "

struct reader_case {
	const char *facts, *rights;
	const char *words; /* Of the report; NULL: the user is refused. */
	const char *resource, *name;
};

struct test_reader {
	struct health_reader reader;
	const char *rights;
};

static bool has_right(struct health_reader *r, const char *verb, const char *resource,
		      const char *name)
{
	scoped_free char *word = mem_printf(" %s ", resource);

	return strstr(container_of(r, struct test_reader, reader)->rights, word) != NULL;
}

static const char *print_report(struct arena *a, struct findings found)
{
	const struct value report = findings_report(a, &found);

	return arena_json_text(a, &report);
}

static void check_reader(const struct reader_case *c)
{
	struct test_reader t = { { "shop", c->resource ?: "", c->name ?: "", .may = has_right },
				 c->rights };
	scoped_arena a = { 0 };
	const char *text =
		arena_printf(&a, "{nowMs: 3600000, status: {hasLeader: true}, %s}", c->facts);
	struct findings all;
	struct value facts;

	CHECK_OK(yaml_parse(&a, BYTES_STR(text), &facts));
	json_numbers(&facts);
	all = health_judge(&a, &facts);
	CHECK_INT(reader_is_admitted(&a, &t.reader), c->words != NULL);
	if (c->words == NULL)
		return;
	CHECK_INT(strstr(print_report(&a, all), "private") != NULL,
		  strstr(c->facts, "private") != NULL);
	text = print_report(&a, reader_select(&a, &t.reader, &all));
	if (strstr(text, "private") != NULL || strstr(text, c->words) == NULL)
		CHECK_STR(text, c->words);
}

TEST(health, readers_learn_only_what_they_may_read)
{
	static const char none[] = "\"findings\":[]";
	static const char near_miss[] =
		"objects: {ingresses: [" INGRESS("shop") "], services: [" SERVICE("private") "]}";
	static const char rivals[] = "objects: {ingressclasses: [], ingresses: [" INGRESS("private")
		INGRESS("shop") "]}";
	static const char selector[] = "objects: {pods: [], services: [" SERVICE("shop") "]}";
	static const char own_log[] = LOGGED(CRASHES("shop"), "own line");
	static const char log[] = LOGGED(CRASHES("shop"), "private");
	static const char claimed_log[] =
		"objects: {pods: [" CRASHES("other") CRASHES("shop") "]}, logs: {other/u: private}";
	static const char deleted[] = "deletions: [{resource: secrets, " META(
		"shop", "s", "finalizers: [f], deletionTimestamp: '1970-01-01T00:00:00Z'") "}]";
	static const char volume[] =
		"overdueBackups: [shop/data, private/data], objects: {replicatedvolumes: "
		"[{metadata: {name: v}, status: {claim: shop/data, phase: Unavailable}}], "
		"persistentvolumeclaims: [{" META("shop", "data", "") "status: {phase: Bound}}]}";
	static const char event[] =
		"objects: {events: [{metadata: {namespace: shop}, type: Warning, reason: "
		"PortInUse, lastTimestamp: '1970-01-01T00:59:00Z', involvedObject: {kind: Service, "
		"namespace: shop, name: web, uid: shopweb}}], services: [" SERVICE("shop") "]}";
	static const char tls[] =
		"secrets: {shop/tls: {missing: true}}, objects: {Secret: [{metadata: {namespace: "
		"private, name: tls}}], ingresses: [{" META(
			"shop", "site",
			"") "spec: {ingressClassName: tripod, tls: [{secretName: tls}]}}]}";
	/* An EndpointSlice may name the uid of any pod. */
	static const char claimed_pod[] = "objects: {services: [{" META(
		"shop", "web",
		"") "spec: {ports: [{port: 80, targetPort: 80, protocol: TCP}]}}], "
		    "endpointslices: [{" META("shop", "e",
					      "labels: {kubernetes.io/service-name: "
					      "web}") "endpoints: [{addresses: "
						      "[1.2.3.4], conditions: "
						      "{ready: true}, targetRef: "
						      "{uid: otherp}}]}], "
						      "pods: [{" META("other", "p",
								      "") "spec: {nodeName: "
									  "a, containers: "
									  "[{ports: "
									  "[{containerPort: "
									  "80, protocol: "
									  "UDP}]}]}}]}";
	static const struct reader_case cases[] = {
		{ claimed_pod, EDIT, none },
		{ volume, VIEW "persistentvolumeclaims ", "no node with a current copy" },
		{ volume, VIEW "persistentvolumeclaims ", "no recent backup" },
		{ event, VIEW, "the warning PortInUse", "services", "web" },
		{ ORDERED("private"), VIEW ROUTES, "public" },
		{ ORDERED("private"), VIEW ROUTES, "\"effects\":[]" },
		{ ORDERED(""), VIEW ROUTES, none },
		{ tls, EDIT, "shop/tls does not exist" },
		{ near_miss, EDIT, "the Service web does not exist" },
		{ rivals, EDIT, "fails the check IngressPartRefused" },
		{ selector, VIEW, "matches no pod" },
		{ selector, " services ", "fails the check ServiceWithoutPods", "services", "web" },
		{ selector, VIEW, none, "services", "other" },
		{ selector, VIEW, none, "pods", "web" },
		{ selector, " pods ", none },
		{ selector, " pods ", NULL, "services", "web" },
		{ selector, "", NULL },
		{ own_log, EDIT, "own line" },
		{ own_log, EDIT "deployments.apps ", "shop/p", "deployments.apps", "web" },
		{ own_log, " deployments.apps ", none, "deployments.apps", "web" },
		{ log, VIEW "secrets ", "PodCrashes" },
		{ claimed_log, EDIT, "PodCrashes" },
		{ LOGGED(CRASHES("shop-private"), ""), EDIT, none },
		{ deleted, EDIT, "waits for f" },
		{ deleted, VIEW, none },
		{ "unjudged: {shop: {}}", EDIT, "there may be more" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		check_reader(&cases[i]);
}
