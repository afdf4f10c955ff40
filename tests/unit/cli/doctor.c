/* SPDX-License-Identifier: Apache-2.0 */
/* The judges of `tripod doctor`, and the allow-list of `tripod support`. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "cli/doctor/judge.h"
#include "cli/support/allowed.h"
#include "tests/lib/test.h"

#define OLD           "'1970-01-01T00:00:00Z'"
#define NEW_TIME      "'1970-01-01T00:59:50Z'"
#define MEMBERS(m)    "status: {hasLeader: true, members: [" m "]}"
#define OBJECTS(o)    "objects: {" o "}"
#define NODE(rest)    "nodes: [{metadata: {name: a}, " rest "}]"
#define MACHINE(m)    OBJECTS(NODE("")) ", machines: [{name: a, " m "}]"
#define IS(t, s)      "status: {conditions: [{type: " t ", status: '" s "'}]}"
#define META(time)    "metadata: {namespace: s, name: x, creationTimestamp: " time "}, "
#define CLOCK(a, b)   "clock: {leastMs: " #a ", mostMs: " #b "}"
#define PENDING(time) "pods: [{" META(time) "spec: {nodeName: a}, status: {phase: Pending}}]"
#define STUCK         "namespaces: [{metadata: {name: s, deletionTimestamp: " OLD "}}]"
#define WEBHOOK(policy)                                                                            \
	"validatingwebhookconfigurations: [{webhooks: [{name: w, failurePolicy: " policy           \
	", clientConfig: {service: {namespace: s, name: x}}}]}]"
#define OF_CRON                                                                                    \
	"metadata: {name: x, creationTimestamp: " OLD                                              \
	", ownerReferences: [{kind: CronJob, uid: u, controller: true}]}, "
#define SERVICE "services: [{" META(OLD) "spec: {selector: {app: x}}}]"
#define SILENT(policy)                                                                             \
	"machines: [{name: a, pod: {addresses: []}, probes: [{type: tcp, target: s/x, result: "    \
	"timeout}]}], objects: {pods: [{metadata: {uid: u, labels: {app: x}}, status: {phase: "    \
	"Failed}}], endpointslices: [{metadata: {namespace: s, labels: "                           \
	"{kubernetes.io/service-name: x}}, endpoints: [{targetRef: {uid: u}}]}], "                 \
	"networkpolicies: [{metadata: {namespace: s}, spec: {policyTypes: [Ingress], " policy      \
	"}}]}"
#define PAIR(probes)                                                                               \
	"machines: [{name: a, mtu: 1500}, {name: b, mtu: 9000, device: eth0, probes: [" probes "]" \
	"}"                                                                                        \
	"]"
#define CUT(device)                                                                                \
	PAIR("{type: tcp, target: a, result: timeout}, {type: echo, target: a, result: timeout, "  \
	     "device: " device "}")
#define MANIFESTS(m, k)                                                                            \
	"machines: [{master: m, manifests: [" m "]}], local: [{master: k, manifests: [" k "]}]"
#define FAILED_JOB                                                                                 \
	"jobs: [{metadata: {name: x, uid: u, creationTimestamp: " OLD                              \
	"}, " IS("Failed", "True") "}]"
#define INGRESS "ingresses: [{" META(OLD) "spec: {ingressClassName: c}}]"
#define GUARDED(mark)                                                                              \
	"ingresses: [{" META(                                                                      \
		OLD                                                                                \
		", annotations: {haproxy.org/auth-type: a, " mark                                  \
		"}") "spec: {ingressClassName: tripod}, status: {loadBalancer: {ingress: [{}]}}}]"

static struct value parse(struct arena *a, const char *members)
{
	const char *text = arena_printf(a, "{%s}", members);
	struct value v;

	CHECK_OK(yaml_parse(a, BYTES_STR(text), &v));
	json_numbers(&v);
	return v;
}

/* "error node a; warning pod s/x" */
static const char *summarize(struct arena *a, struct value facts, const char *words)
{
	const char *text = "";
	struct value report;

	value_set(a, &facts, "nowMs", value_int(3600000));
	value_set(a, &facts, "graceMs", value_int(60000));
	if (value_get(&facts, "status") == NULL)
		value_set(a, &facts, "status", parse(a, "hasLeader: true"));
	report = doctor_judge(a, &facts);
	for (int i = 0; i < 2; i++)
		VALUE_FOR(f, value_get(&report, i == 0 ? "findings" : "skipped")) {
			CHECK(!value_empty(value_get(f, "advice")));
			text = arena_printf(a, "%s%s%s %s %s", text, text[0] != '\0' ? "; " : "",
					    value_get_cstr(a, f, "level"),
					    value_get_cstr(a, f, "subject"),
					    doctor_join_names(a, value_get(f, "where")));
		}
	return strstr(arena_json_text(a, &report), words ?: "") != NULL
		       ? text
		       : arena_json_text(a, &report);
}

static const struct {
	const char *facts, *findings, *words;
} cases[] = {
	{ MEMBERS("{name: m, role: down, listens: true}"), "error master m", "hangs" },
	{ MEMBERS("{name: m, role: down, listens: true, why: certificate}"), "error master m",
	  "its clock" },
	{ SILENT("podSelector: {matchLabels: {app: x}}, ingress: [{}]"), "" },
	{ SILENT("podSelector: {matchLabels: {app: x}}"), "warning Service s/x", "isolates" },
	{ SILENT("podSelector: {matchLabels: {app: z}}"), "warning Service s/x", "not answer" },
	{ SILENT("podSelector: {matchLabels: {app: z}}, ingress: [{}]"), "warning Service s/x" },
	{ PAIR("{type: large, target: a, result: timeout, excess: 7500}"), "error MTU b", "7500" },
	{ CUT("tun0"), "error pod network b", "interface tun0" },
	{ CUT("eth0"), "error pod network a; skipped pod network b", "vxlan" },
	{ MANIFESTS("{name: f, hash: a}", "{name: f, hash: a}"), "" },
	{ MANIFESTS("{name: f, hash: a}", "{name: f, hash: b}"), "warning manifests k, m" },
	{ MANIFESTS("{name: f, hash: a}", ""), "warning manifests k", "missing" },
	{ "local: [{master: m, manifests: [{hash: a, name: f, error: x}]}]",
	  "warning manifests m" },
	{ "status: {}, local: [{name: m, disks: [{readOnly: true}]}]",
	  "error disk m; skipped node " },
	{ MEMBERS("{name: a}, {name: m}") "," MACHINE(""), "skipped files m" },
	{ OBJECTS(GUARDED("")), "warning Ingress s/x", "serves all clients" },
	{ OBJECTS(GUARDED("tripod.io/unsupported-guards: refuse")), "warning Ingress s/x", "503" },
	{ OBJECTS(GUARDED("tripod.io/unsupported-guards: ignore")), "" },
	{ OBJECTS(INGRESS), "warning Ingress s/x" },
	{ OBJECTS(INGRESS ", ingressclasses: [{metadata: {name: c}}]"), "" },
	{ MEMBERS("{name: m, " CLOCK(9000, 9010) "}, {name: k, " CLOCK(-5, 5) "}"), "error clock m",
	  "9s ahead" },
	{ MEMBERS("{name: m, " CLOCK(9000, 9010) "}, {name: k, " CLOCK(9000, 9010) "}"),
	  "warning clock this machine", "behind" },
	{ MACHINE(CLOCK(-100, 9000)), "" },
	{ MACHINE(CLOCK(-2100, -2000)), "warning clock a" },
	{ "status: {members: [{name: m, role: down}, {name: k, role: down}, {name: l}]}",
	  "error quorum m, k; skipped node ", "1 of 3" },
	{ "status: {members: [{name: m}, {name: k}]}", "error quorum m, k; skipped node ", "2380" },
	{ "status: {members: [{role: down, why: certificate has expired}]}",
	  "error certificate ; skipped node " },
	{ MEMBERS("{name: m, unseen: [k]}, {name: k, role: down, witness: true}"),
	  "error witness k" },
	{ MEMBERS("{name: m, role: removed, isolated: true}"), "error master m", "tripod reset" },
	{ MEMBERS("{name: m, unseen: [k]}, {name: k, unseen: [m]}"), "warning master m, k" },
	{ MEMBERS("{name: a, role: down}") "," OBJECTS(NODE(IS("Ready", "Unknown"))),
	  "error master a" },
	{ MEMBERS("{name: m, role: leader, version: b}, {name: k, version: a}"),
	  "warning version k" },
	{ MEMBERS("{name: m, certificatesUntil: '1970-01-20'}, {name: k, "
		  "certificatesUntil: "
		  "'1970-02-20'}"),
	  "warning certificate m" },
	{ MEMBERS("{name: m, backup: {outOfDate: true, localMs: 1}}, {name: k, backup: {outOfDate: "
		  "true}}"),
	  "warning backups m" },
	{ "status: {hasLeader: true, storeBytes: 85, quotaBytes: 100}", "warning store " },
	{ "status: {hasLeader: true, alarms: [NOSPACE], storeBytes: 100, quotaBytes: "
	  "100}," OBJECTS(PENDING(OLD)),
	  "error store ", "quotaBytes" },
	{ "status: {hasLeader: true, alarms: [NOSPACE], members: [{name: m, metrics: "
	  "{tripod_store_disk_free_bytes: 0}}]}",
	  "error store m" },
	{ "status: {hasLeader: true, members: [{name: m, metrics: {tripod_store_disk_free_bytes: "
	  "0}}]}",
	  "warning disk space m" },
	{ MACHINE("code: NOT_FOUND, error: x"), "skipped node a", "too old" },
	{ MACHINE("code: FORBIDDEN, error: x"), "error API a" },
	{ MACHINE("code: UNAVAILABLE, error: certificate has expired"), "error certificate a" },
	{ MACHINE("disks: [{bytes: 1000, freeBytes: 100}]"), "" },
	{ MACHINE("disks: [{bytes: 1000, freeBytes: 50}]"), "warning disk space a", "95%" },
	{ MACHINE("disks: [{inodes: 1000}], pod: {problem: x}"), "error disk space a", "inodes" },
	{ MACHINE("disks: [{readOnly: true}]"), "error disk a" },
	{ MACHINE("kernelTables: [{limit: 1000, used: 950}]"), "error kernel a" },
	{ MACHINE("kernelTables: [{limit: 64, used: 3}]"), "" },
	{ MACHINE("checks: [{level: warning, subject: firewall}, {level: error, subject: "
		  "program, "
		  "advice: x}]"),
	  "error program a" },
	{ MACHINE("pod: {problem: x}"), "error pod network a" },
	{ MACHINE("probes: [{type: dns, target: '', result: timeout}, {type: zone, target: "
		  "., "
		  "result: timeout}]"),
	  "error DNS a; skipped pod network a" },
	{ "machines: [{name: a, pod: {addresses: []}, probes: [{type: tcp, target: b, "
	  "tripMs: 400}]}, {name: b}]",
	  "warning network a", "slow" },
	{ OBJECTS("nodes: [{metadata: {name: b}, status: {declaredFeatures: "
		  "[TripodTunnel]}}]") ", machines: [{name: a, pod: {addresses: []}, "
				       "probes: [{type: tcp, target: b, result: timeout}, "
				       "{type: host, target: b, result: timeout}]}, {name: "
				       "b}]",
	  "warning pod network b", "wireguard" },
	{ OBJECTS(NODE("spec: {taints: [{key: k, effect: NoSchedule}]}")),
	  "warning node every node" },
	{ OBJECTS("jobs: [{" OF_CRON IS("Failed", "True") "}]"), "warning workload x" },
	{ OBJECTS("jobs: [{" OF_CRON IS(
		  "Failed", "True") "}, {" OF_CRON "status: {completionTime: " NEW_TIME "}}]"),
	  "" },
	{ OBJECTS(PENDING(NEW_TIME)), "" },
	{ OBJECTS(PENDING(OLD)), "warning pod s/x" },
	{ OBJECTS(PENDING(OLD) "," NODE(IS("MemoryPressure", "True"))), "error memory a" },
	{ OBJECTS(PENDING(OLD) "," STUCK), "warning namespace s" },
	{ OBJECTS(STUCK ", apiservices: [{metadata: {name: v}, " IS("Available", "False") "}]"),
	  "error APIService v" },
	{ OBJECTS(WEBHOOK("Fail") ", endpointslices: []," SERVICE), "error webhook w",
	  "no ready pod" },
	{ OBJECTS(WEBHOOK("Ignore") ", endpointslices: [], services: []"), "warning webhook w" },
	{ OBJECTS(WEBHOOK("Fail")) ", unread: [{name: services}]", "error API services" },
	{ "trials: [{}, {error: denied}]", "" },
	{ "trials: [{error: denied}, {error: denied}]", "warning admission " },
	{ OBJECTS(SERVICE), "warning Service s/x" },
	{ OBJECTS(FAILED_JOB), "warning workload x", "restartPolicy Never" },
	{ OBJECTS(FAILED_JOB ", pods: [{" OF_CRON "status: {phase: Failed}}]"),
	  "warning workload x", "read the logs" },
	{ OBJECTS(SERVICE ", deployments: [{" META(
		  OLD) "spec: {template: {metadata: {labels: {app: x}}}}}]"),
	  "" },
	{ OBJECTS(SERVICE
		  ", ingresses: [{" META(OLD) "spec: {defaultBackend: {service: {name: z}}}}]"),
	  "warning Service s/x; warning Ingress s/x", "z does not exist" },
	{ OBJECTS("poddisruptionbudgets: [{" META(
		  OLD) "status: {expectedPods: 2, desiredHealthy: 2}}]"),
	  "warning workload s/x" },
	{ OBJECTS("storageclasses: [{metadata: {name: c}, volumeBindingMode: "
		  "WaitForFirstConsumer}], persistentvolumeclaims: [{" META(
			  OLD) "spec: {storageClassName: c}, status: {phase: Pending}}]"),
	  "" },
};

TEST(doctor, names_causes_and_hides_their_symptoms)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const char *found = summarize(&a, parse(&a, cases[i].facts), cases[i].words);

		CHECK_STR(arena_printf(&a, "%zu: %s", i, found),
			  arena_printf(&a, "%zu: %s", i, cases[i].findings));
	}
}

TEST(doctor, shows_only_the_hosts_of_urls)
{
	static const char *const urls[][2] = {
		{ "Post \"https://h:8443/XX?t=XX\": EOF", "Post \"https://h:8443/(hidden)\": EOF" },
		{ "oci://u:X@X@h and http://g?XX", "oci://h and http://g/(hidden)" },
		{ "https://u:X/X@h/i fails", "https://(hidden) fails" },
		{ "unix:///run/a.sock ://", "unix:///run/a.sock ://" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(urls); i++) {
		scoped_arena a = { 0 };
		struct judge j = { .a = &a, .findings = value_object() };

		JUDGE(&j, WARNING, "webhook", "w", "fails", "repair it", urls[i][0]);
		CHECK_STR(value_get_cstr(&a, &value_member_at(&j.findings, 0)->value, "detail"),
			  urls[i][1]);
	}
}

/* Probes of these types fail from nodes whose names begin with `from` to those with `to`. */
struct cut {
	size_t nodes;
	const char *from, *to, *types, *findings, *words;
};

static struct value probe_cluster(struct arena *a, const struct cut *c)
{
	struct value facts = parse(a, "machines: []"), *machines = value_get(&facts, "machines"),
		     plans;

	for (size_t i = 0; i < c->nodes; i++)
		value_append(
			a, machines,
			parse(a,
			      arena_printf(
				      a,
				      "name: n%02zu, ready: true, pod: {addresses: [10.244.%zu.2]}",
				      i, i)));
	plans = doctor_plan_probes(a, &facts);
	for (size_t i = 0; i < c->nodes; i++) {
		CHECK_INT(value_item(&plans, i)->len, 2 + 4 * (c->nodes - 1));
		for (struct value *p = value_items(value_item(&plans, i));
		     p < value_items(value_item(&plans, i)) + value_item(&plans, i)->len; p++) {
			const bool fails =
				bytes_has_prefix(value_get_bytes(value_item(machines, i), "name"),
						 BYTES_STR(c->from)) &&
				bytes_has_prefix(value_get_bytes(p, "target"), BYTES_STR(c->to)) &&
				strstr(c->types, value_get_cstr(a, p, "type")) != NULL;

			value_set_str(a, p, "result", fails ? "timeout" : "ok");
		}
		value_set(a, value_item(machines, i), "probes", *value_item(&plans, i));
	}
	return facts;
}

TEST(doctor, makes_one_finding_of_many_failed_pairs)
{
	static const struct cut cuts[] = {
		{ 100, "n", "n42", "tcp echo large", "error pod network n42", "any other node" },
		{ 20, "n0", "n1", "host tcp echo large",
		  "error network n00, n01, n02, n03 and 6 more", "n10, n11" },
		{ 5, "n", "n", "tcp echo large", "error pod network every node", "vxlan" },
		{ 5, "n03", "n", "large", "error MTU n03" },
		{ 5, "n01", "n02", "echo large", "error pod network n01", "TCP passes" },
		{ 5, "n", "n", "host", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cuts); i++) {
		scoped_arena a = { 0 };

		CHECK_STR(summarize(&a, probe_cluster(&a, &cuts[i]), cuts[i].words),
			  cuts[i].findings);
	}
}

TEST(doctor, support_takes_only_listed_fields)
{
	scoped_arena a = { 0 };
	const struct value facts = parse(
		&a,
		OBJECTS("secrets: [{}], pods: [{metadata: {name: x, uid: {a: b}, labels: {a: b}}, "
			"spec: {priority: 1, future: b, containers: [{name: c, args: [b]}]}}]"));
	const struct value report = parse(&a, "findings: [{text: t, detail: b}]"),
			   files = allowed_files(&a, &facts, &report);
	const struct value settings =
				   parse(&a, "maxPods: 9, logLevel: b, cni: external, pin: 1234"),
			   kept = allowed_settings(&a, &settings);

	CHECK_STR(arena_json_text(&a, &files),
		  "{\"doctor.json\":{\"findings\":[{\"text\":\"t\"}]},\"status.json\":{},\"objects/"
		  "pods.json\":"
		  "[{\"metadata\":{\"name\":\"x\",\"uid\":null},\"spec\":{\"priority\":1,"
		  "\"containers\":[{\"name\":\"c\"}]}}]}");
	CHECK_STR(arena_json_text(&a, &kept),
		  "{\"maxPods\":9,\"logLevel\":\"(set)\",\"cni\":\"external\",\"pin\":\"(set)\"}");
}

TEST(doctor, support_takes_no_free_text_from_a_log)
{
	static const char *const lines[][2] = {
		{ "ts=1 level=warn comp=a msg=\"b c\" err=\"secret\"", "1 warn a: b c\n" },
		{ "secret\nts=1 level=info comp=a msg=b url=secret\n", "1 info a: b\n" },
		{ "{\"ts\":\"1\",\"level\":\"warn\",\"comp\":\"a\",\"msg\":\"b "
		  "c\",\"err\":\"secret\"}",
		  "1 warn a: b c\n" },
		{ "ts=1 level=warn comp=a msg=b err=\"secret: No space left on device\" pod=s/x "
		  "term=7",
		  "1 warn a: b pod=s/x term=7 (No space left on device)\n" },
		{ "ts=1 level=warn comp=a msg=b err=\"\\\" pod=secret \\\\\" pin=1234 node=k",
		  "1 warn a: b node=k\n" },
		{ "ts=1 level=warn comp=a msg=b address=u:secret@h name=https://h/secret err=\"\\",
		  "1 warn a: b\n" },
		{ "{\"ts\":\"1\",\"level\":\"warn\",\"comp\":\"a\",\"msg\":\"b\",\"node\":\"k\","
		  "\"term\":7}",
		  "1 warn a: b node=k term=7\n" },
		{ "../a/b.c:12: assertion failed: x\ntrace: secret",
		  "../a/b.c:12: assertion failed\n" },
		{ "tripod-agent.service: Main process exited, code=dumped, status=11/SEGV",
		  "tripod-agent.service: Main process exited, code=dumped, status=11\n" },
		{ "time=1 level=error msg=\"secret\"", "" },
		{ "ts=1 level=warn comp=a msg=\"cut secret", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(lines); i++)
		CHECK_STR(allowed_log(&a, BYTES_STR(lines[i][0])), lines[i][1]);
}
