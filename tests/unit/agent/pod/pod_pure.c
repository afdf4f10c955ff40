/* SPDX-License-Identifier: Apache-2.0 */
/* The smaller pure files of agent/pod: expansion, environment, probes, admission, log tails,
 * users. */
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>

#include "agent/pod/admit.h"
#include "agent/pod/env.h"
#include "agent/pod/hostname.h"
#include "agent/pod/pods_impl.h"
#include "agent/pod/probe_step.h"
#include "agent/pod/user.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

static struct value *parse(struct arena *a, const char *text)
{
	struct value *v = ARENA_NEW(a, struct value);

	CHECK_OK(json_parse(a, BYTES_STR(arena_strdup(a, text)), v));
	json_numbers(v);
	return v;
}

TEST(hostname, computes_the_names_of_a_pod)
{
#define LONG "a23456789012345678901234567890123456789012345678901234567890123"
	static const struct {
		const char *spec, *want; /* host|domain|kernel */
	} table[] = {
		{ "{}", "p||p" },
		{ "{\"hostname\":\"h\"}", "h||h" },
		{ "{\"hostname\":\"h\",\"subdomain\":\"s\"}", "h|s.n.svc.c.l|h" },
		{ "{\"subdomain\":\"s\",\"setHostnameAsFQDN\":true}",
		  "p|s.n.svc.c.l|p.s.n.svc.c.l" },
		{ "{\"setHostnameAsFQDN\":true}", "p||p" },
		{ "{\"hostnameOverride\":\"o.example\",\"hostname\":\"h\",\"subdomain\":\"s\","
		  "\"setHostnameAsFQDN\":true}",
		  "o.example||o.example" },
		{ "{\"hostname\":\"" LONG "45\"}", LONG "||" LONG },
		{ "{\"hostnameOverride\":\"" LONG "45\"}", LONG "||" LONG },
		{ "{\"hostnameOverride\":\"a.-\"}", "a||a" },
	};
#undef LONG

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct pod_hostname name;
		scoped_arena a = { 0 };

		name = pod_hostname_of(&a,
				       parse(&a, arena_printf(&a,
							      "{\"metadata\":{\"name\":\"p\","
							      "\"namespace\":\"n\"},\"spec\":%s}",
							      table[i].spec)),
				       "c.l");
		CHECK_STR(arena_printf(&a, "%s|%s|%s", name.host, name.domain, name.kernel),
			  table[i].want);
	}
}

/* The examples of Kubernetes' documentation of the syntax. */
TEST(expand, expands_references)
{
	static const struct {
		const char *text, *want, *missing;
	} table[] = {
		{ "", "" },
		{ "plain $ text", "plain $ text" },
		{ "$(A)", "one" },
		{ "x$(A)y$(B)z", "xoneytwoz" },
		{ "$$(A)", "$(A)" },
		{ "$$$(A)", "$one" },
		{ "$$$$(A)", "$$(A)" },
		{ "$(NO)", "$(NO)", "NO" },
		{ "$(A", "$(A" },
		{ "$(A)$(NO)", "one$(NO)", "NO" },
		{ "$(Z)/$(NO)/$(EMPTY)/$(NO)", "$(Z)/$(NO)//$(NO)", "EMPTY, NO, Z" },
		{ "$A ${A}", "$A ${A}" },
		{ "$()", "$()", "" },
		{ "ends with $", "ends with $" },
		{ "$(A$(B))", "$(A$(B))", "A$(B" },
	};
	scoped_arena a = { 0 };
	struct env_list env = { 0 };

	env_set(&a, &env, "A", "zero");
	env_set(&a, &env, "B", "two");
	env_set(&a, &env, "A", "one");
	CHECK_INT(env.count, 2);
	env_set(&a, &env, "EMPTY", "");
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		char *missing = NULL;

		CHECK_STR(expand(&a, table[i].text, &env, &missing), table[i].want);
		CHECK((missing == NULL) == (table[i].missing == NULL));
		if (missing != NULL)
			CHECK_STR(missing, table[i].missing);
	}
}

static const struct value *no_object(void *data, const char *resource, const char *name)
{
	return NULL;
}

static const char env_text[] = "A='of a file'\nEMPTY=''\n";
static const struct env_file env_files[] = {
	{ .volume = "v",
	  .path = "a.env",
	  .directory = "/volumes/v",
	  .found = true,
	  .text = { (const uint8_t *)env_text, sizeof(env_text) - 1 } },
	{ .volume = "v", .path = "absent.env", .directory = "/volumes/v" },
};

static struct err *env_of(struct arena *a, const char *container, struct env_list *ret,
			  struct env_list *ret_seen)
{
	static const char *const image_env[] = { "OF_IMAGE=replaced", "OF_IMAGE=1", NULL };
	struct env_list services = { 0 };
	struct env_input in = {
		.pod = parse(a, "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"labels\":{\"a/"
				"b\":\"l\"}},"
				"\"spec\":{\"serviceAccountName\":\"sa\"}}"),
		.container = parse(a, container),
		.host_ips = { "1.1.1.1" },
		.pod_ips = { "2.2.2.2", "fd::2" },
		.hostname = "h",
		.image_env = image_env,
		.services = &services,
		.allocatable =
			parse(a, "{\"cpu\":\"3\",\"memory\":\"1Gi\",\"ephemeral-storage\":\"7k\"}"),
		.object = no_object,
		.files = env_files,
		.file_count = ARRAY_SIZE(env_files),
	};
	const struct service_env_port ports[] = { { "web-ui", "TCP", 80 }, { "", "UDP", 53 } };

	service_env_add(a, &services, "my-svc", "10.0.0.1", ports, ARRAY_SIZE(ports));
	return env_build(a, &in, ret, ret_seen);
}

#define FILE_KEY(path, key, optional)                                                              \
	"{\"name\":\"X\",\"valueFrom\":{\"fileKeyRef\":{\"volumeName\":\"v\",\"path\":\"" path     \
	"\",\"key\":\"" key "\",\"optional\":" optional "}}}"

TEST(env, values)
{
	static const struct {
		const char *entry, *name, *want;
	} table[] = {
		{ "{\"name\":\"X\",\"value\":\"$(MY_SVC_SERVICE_HOST):$(MY_SVC_SERVICE_PORT)\"}",
		  "X", "10.0.0.1:80" },
		{ "{\"name\":\"MY_SVC_PORT\",\"value\":\"own\"}", "MY_SVC_PORT", "own" },
		{ "{\"name\":\"X\",\"value\":\"$(LATER)\"},{\"name\":\"LATER\",\"value\":\"1\"}",
		  "X", "$(LATER)" },
		{ "{\"name\":\"X\",\"valueFrom\":{\"fieldRef\":{\"fieldPath\":\"status.podIPs\"}}}",
		  "X", "2.2.2.2,fd::2" },
		{ "{\"name\":\"X\",\"valueFrom\":{\"fieldRef\":{\"fieldPath\":\"metadata.labels['a/"
		  "b']\"}"
		  "}}",
		  "X", "l" },
		{ "{\"name\":\"X\",\"valueFrom\":{\"fieldRef\":{\"fieldPath\":\"metadata."
		  "annotations['no'"
		  "]\"}}}",
		  "X", "" },
		/* Without a limit: the node's allocatable amount, rounded up. */
		{ "{\"name\":\"X\",\"valueFrom\":{\"resourceFieldRef\":{\"resource\":\"limits."
		  "cpu\"}}}",
		  "X", "3" },
		{ "{\"name\":\"X\",\"valueFrom\":{\"resourceFieldRef\":{\"resource\":\"limits."
		  "ephemeral-storage\"}}}",
		  "X", "7000" },
		{ "{\"name\":\"X\",\"valueFrom\":{\"fieldRef\":{\"fieldPath\":\"metadata.labels\"}}"
		  "}",
		  "X", "a/b=\"l\"" },
		{ "{\"name\":\"X\",\"valueFrom\":{\"resourceFieldRef\":{\"resource\":\"requests."
		  "cpu\"}}}",
		  "X", "1" },
		{ "{\"name\":\"X\",\"valueFrom\":{\"resourceFieldRef\":{\"resource\":\"limits."
		  "memory\","
		  "\"divisor\":\"1Mi\"}}}",
		  "X", "1024" },
		{ "{\"name\":\"X\",\"valueFrom\":{\"configMapKeyRef\":{\"name\":\"c\",\"key\":"
		  "\"k\","
		  "\"optional\":true}}}",
		  "X", NULL },
		{ FILE_KEY("a.env", "A", "false"), "X", "of a file" },
		{ FILE_KEY("a.env", "EMPTY", "true"), "X", NULL },
		{ FILE_KEY("absent.env", "A", "true"), "X", NULL },
		{ "", "MY_SVC_SERVICE_PORT_WEB_UI", "80" },
		{ "", "MY_SVC_PORT", "tcp://10.0.0.1:80" },
		{ "", "MY_SVC_PORT_53_UDP_ADDR", "10.0.0.1" },
		{ "", "HOSTNAME", "h" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct env_list env = { 0 }, seen = { 0 };
		const char *got;

		CHECK_OK(env_of(
			&a,
			arena_printf(&a,
				     "{\"resources\":{\"requests\":{\"cpu\":\"250m\"}},\"env\":"
				     "[%s]}",
				     table[i].entry),
			&env, &seen));
		got = env_get(&env, table[i].name);
		if (table[i].want == NULL)
			CHECK(got == NULL);
		else
			CHECK_STR(got, table[i].want);
	}
}

TEST(env, reports_missing_objects_and_keys)
{
	static const struct {
		const char *entry, *want;
	} table[] = {
		{ "\"env\":[{\"name\":\"X\",\"valueFrom\":{\"secretKeyRef\":{\"name\":\"s\","
		  "\"key\":\"k\"}}}]",
		  "secret \"s\" not found" },
		{ "\"envFrom\":[{\"configMapRef\":{\"name\":\"c\"}}]",
		  "configmap \"c\" not found" },
		{ "\"env\":[{\"name\":\"X\",\"valueFrom\":{\"fieldRef\":{\"fieldPath\":\"spec.x\"}}"
		  "}]",
		  "unsupported fieldPath: spec.x" },
		{ "\"env\":[" FILE_KEY("absent.env", "A", "false") "]", "couldn't parse env file" },
		{ "\"env\":[" FILE_KEY("a.env", "B", "false") "]",
		  "environment variable key \"B\" not found in file \"/volumes/v/a.env\"" },
		{ "\"env\":[{\"name\":\"X\",\"valueFrom\":{\"newerKeyRef\":{}}}]",
		  "unsupported source of an environment variable" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct env_list env = { 0 }, seen = { 0 };
		scoped_err struct err *e =
			env_of(&a, arena_printf(&a, "{%s}", table[i].entry), &env, &seen);

		CHECK(e != NULL);
		CHECK_STR(e->message, table[i].want);
	}
}

/* Such a pod is smaller than the limit of a request. */
TEST(env, many_references_take_linear_time)
{
	const int count = 30000;
	struct env_list env = { 0 }, seen = { 0 };
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };

	buf_add_str(&text, "{\"env\":[{\"name\":\"V\",\"value\":\"x\"}");
	for (int i = 0; i < count; i++)
		buf_printf(&text, ",{\"name\":\"V%d\",\"value\":\"$(V)$(N%d)\"}", i, i);
	buf_add_str(&text, "]}");
	buf_add_byte(&text, 0);
	CHECK_OK(env_of(&a, (const char *)text.data, &env, &seen));
	CHECK_STR(env_get(&env, "V29999"), "x$(N29999)");
	CHECK_STR(env_get(&seen, "V0"), "x$(N0)");
	/* Variables of the image are not in the copy. */
	CHECK(env_get(&env, "OF_IMAGE") != NULL && env_get(&seen, "OF_IMAGE") == NULL);
}

TEST(env_file, accepts_a_strict_subset_of_shell_syntax)
{
	static const struct {
		const char *text, *want; /* The value of X; NULL = none. */
		bool wrong;
	} table[] = {
		{ "X='1'", "1" },
		{ "# X='0'\n\n  X='a b$c\"\\n' # why\n", "a b$c\"\\n" },
		{ "X='two\nlines'\nY='2'", "two\nlines" },
		{ "Y='X=\n'\nX='1'", "1" },
		{ "X='1'\r\n", "1" },
		{ "X= 'shells give nothing'", "" },
		{ "Y= anything\nX='1'", "1" },
		{ "X='1'\nX='2'", "1" },
		{ "X='1'\nthis is not looked at", "1" },
		{ "Y='1'", NULL },
		{ "", NULL },
		{ "X=1", NULL, true },
		{ "X=", NULL, true },
		{ "X=\"1\"", NULL, true },
		{ "X ='1'", NULL, true },
		{ "='1'", NULL, true },
		{ "export X='1'", NULL },
		{ "no assignment\nX='1'", NULL, true },
		{ "X='1' 2", NULL, true },
		{ "X='1''2'", NULL, true },
		{ "X='without an end\n", NULL, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		const char *got = NULL;
		struct err *e = env_file_get(&a, BYTES_STR(table[i].text), "X", &got);

		CHECK_INT(e != NULL, table[i].wrong);
		err_free(e);
		CHECK((got == NULL) == (table[i].want == NULL));
		if (got != NULL)
			CHECK_STR(got, table[i].want);
	}
}

TEST(env, combines_commands_of_pod_and_image)
{
	static const char *const entry[] = { "/entry", NULL }, *const cmd[] = { "a", "b", NULL };
	static const struct {
		const char *container, *want;
		bool no_image;
	} table[] = {
		{ "{}", "/entry a b" },
		{ "{\"args\":[\"x\"]}", "/entry x" },
		{ "{\"command\":[\"/own\"]}", "/own" },
		{ "{\"command\":[\"/own\"],\"args\":[\"$(A)\",\"$$(A)\"]}", "/own 1 $(A)" },
		{ "{}", NULL, .no_image = true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct env_list env = { 0 };
		struct pod_image_config image = { .entrypoint = entry, .command = cmd };
		const char *const *argv = NULL;
		char *got = arena_strdup(&a, "");

		env_set(&a, &env, "A", "1");
		if (table[i].no_image) {
			image = (struct pod_image_config){ 0 };
			CHECK_ERR(command_build(&a, parse(&a, "{}"), &image, &env, &argv),
				  ERR_INVALID);
			continue;
		}
		CHECK_OK(command_build(&a, parse(&a, table[i].container), &image, &env, &argv));
		for (size_t k = 0; argv[k] != NULL; k++)
			got = arena_printf(&a, "%s%s%s", got, k > 0 ? " " : "", argv[k]);
		CHECK_STR(got, table[i].want);
	}
}

TEST(env, commands_see_only_variables_of_the_pod)
{
	static const char container[] =
		"{\"args\":[\"$(A) $(B) $(OF_IMAGE) $(HOSTNAME) $(MY_SVC_SERVICE_HOST)\"],"
		"\"env\":[{\"name\":\"A\",\"value\":\"1\"},{\"name\":\"B\",\"valueFrom\":{"
		"\"fieldRef\":{\"fieldPath\":\"status.podIP\"}}}]}";
	const struct value *spec;
	struct env_list env = { 0 }, seen = { 0 };
	struct pod_image_config image = { 0 };
	const char *const *argv = NULL;
	scoped_arena a = { 0 };

	CHECK_OK(env_of(&a, container, &env, &seen));
	CHECK_STR(env_get(&env, "OF_IMAGE"), "1");
	spec = parse(&a, container);
	CHECK_OK(command_build(&a, spec, &image, &seen, &argv));
	CHECK_STR(argv[0], "1 2.2.2.2 $(OF_IMAGE) $(HOSTNAME) 10.0.0.1");
	CHECK_OK(handler_command_build(&a, spec, value_get(spec, "args"), &argv));
	CHECK_STR(argv[0], "1  $(OF_IMAGE) $(HOSTNAME) $(MY_SVC_SERVICE_HOST)");
	CHECK(argv[1] == NULL);
	CHECK_OK(handler_command_build(&a, NULL, value_get(spec, "args"), &argv));
	CHECK_STR(argv[0], "$(A) $(B) $(OF_IMAGE) $(HOSTNAME) $(MY_SVC_SERVICE_HOST)");
}

/* Results as letters: + success, - failure. Verdicts where they change: R ready, N not ready. */
TEST(probe_step, verdicts)
{
	static const struct {
		enum probe_kind kind;
		int success, failure;
		const char *results, *want;
		bool on_hold;
	} table[] = {
		{ PROBE_READINESS, 1, 3, "+--+---+", "R     NR" },
		{ PROBE_READINESS, 2, 1, "+-++-", " N RN" },
		{ PROBE_LIVENESS, 1, 3, "---", "  N", .on_hold = true },
		{ PROBE_LIVENESS, 1, 2, "-+-", " R " },
		{ PROBE_STARTUP, 1, 3, "--+", "  R", .on_hold = true },
		{ PROBE_STARTUP, 1, 2, "--", " N", .on_hold = true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct probe_timing t = { .period_s = 1,
					  .success_threshold = table[i].success,
					  .failure_threshold = table[i].failure };
		struct probe_state s = { 0 };
		char got[32] = "";

		for (size_t k = 0; table[i].results[k] != '\0'; k++)
			got[k] = !probe_step(table[i].kind, &t, table[i].results[k] == '+', &s)
					 ? ' '
				 : s.verdict ? 'R'
					     : 'N';
		CHECK_STR(got, table[i].want);
		CHECK_INT(s.on_hold, table[i].on_hold);
	}
}

TEST(probe_step, gives_a_new_container_one_period_before_failures_count)
{
	static const struct {
		enum probe_kind kind;
		int64_t delay_s, threshold;
		int failures; /* Until the verdict. */
	} table[] = {
		{ PROBE_LIVENESS, 0, 1, 2 },  { PROBE_LIVENESS, 0, 3, 4 },
		{ PROBE_LIVENESS, 9, 3, 4 },  { PROBE_LIVENESS, 10, 3, 3 },
		{ PROBE_STARTUP, 0, 30, 31 }, { PROBE_READINESS, 0, 1, 1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct probe_timing t = { .initial_delay_s = table[i].delay_s,
						.period_s = 10,
						.success_threshold = 1,
						.failure_threshold = table[i].threshold };
		struct probe_state failing = { 0 }, working = { 0 };
		int failures = 0;

		for (; !failing.verdict_known && failures < 100; failures++)
			if (!probe_excuse_failure(table[i].kind, &t, &failing))
				probe_step(table[i].kind, &t, false, &failing);
		CHECK_INT(failures, table[i].failures);
		probe_step(table[i].kind, &t, true, &working);
		CHECK(!probe_excuse_failure(table[i].kind, &t, &working));
	}
}

TEST(probe_step, schedules_the_next_probe)
{
	static const struct {
		enum probe_kind kind;
		bool started;
		int64_t running_ms, since_ms, want;
	} table[] = {
		{ PROBE_LIVENESS, true, 0, -1, 5000 },
		{ PROBE_LIVENESS, true, 4000, -1, 1000 },
		{ PROBE_LIVENESS, true, 6000, -1, 0 },
		{ PROBE_LIVENESS, true, 9000, 3000, 7000 },
		{ PROBE_LIVENESS, true, 99000, 20000, 0 },
		{ PROBE_LIVENESS, false, 9000, -1, -1 },
		{ PROBE_READINESS, false, 9000, -1, -1 },
		{ PROBE_STARTUP, false, 9000, -1, 0 },
		{ PROBE_STARTUP, true, 9000, -1, -1 },
	};
	scoped_arena a = { 0 };
	struct probe_timing t = probe_timing_of(parse(&a, "{\"initialDelaySeconds\":5}"));
	struct probe_state s = { 0 };

	CHECK_INT(t.period_s, 10);
	CHECK_INT(t.timeout_s, 1);
	CHECK_INT(t.failure_threshold, 3);
	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		CHECK_INT(probe_next_ms(table[i].kind, &t, &s, table[i].started,
					table[i].running_ms, table[i].since_ms),
			  table[i].want);
	s.on_hold = true;
	CHECK_INT(probe_next_ms(PROBE_LIVENESS, &t, &s, true, 9000, -1), -1);
}

TEST(probe_step, repeats_a_failed_readiness_probe_sooner)
{
	static const struct {
		enum probe_kind kind;
		bool ok;
		int64_t running_ms, want;
	} table[] = {
		{ PROBE_READINESS, false, 0, 1000 },     { PROBE_READINESS, false, 1000, 1000 },
		{ PROBE_READINESS, false, 2000, 60000 }, { PROBE_READINESS, true, 0, 300000 },
		{ PROBE_LIVENESS, false, 0, 300000 },
	};
	scoped_arena a = { 0 };
	const struct probe_timing t = probe_timing_of(parse(&a, "{\"periodSeconds\":300}"));

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct probe_state s = { 0 };

		probe_step(table[i].kind, &t, table[i].ok, &s);
		CHECK_INT(probe_next_ms(table[i].kind, &t, &s, true, table[i].running_ms, 0),
			  table[i].want);
	}
}

#define POD(spec) "{\"spec\":{" spec "}}"
#define CPU(text) "\"containers\":[{\"resources\":{\"requests\":{\"cpu\":\"" text "\"}}}]"
#define AFFINITY(operator, values)                                                                 \
	"\"affinity\":{\"nodeAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":"      \
	"{\"nodeSelectorTerms\":[{\"matchExpressions\":[{\"key\":\"a\",\"operator\":\""            \
	operator"\",\"values\":[" values "]}]}]}}}"
#define PORT(text) "\"containers\":[{\"ports\":[{" text "}]}]"

TEST(admit, refusals)
{
	static const struct {
		const char *pod, *other, *reason, *message;
	} table[] = {
		{ POD(CPU("1")), POD(CPU("1")), NULL, NULL },
		{ POD(CPU("1500m")), POD(CPU("1")), "OutOfcpu",
		  "Node didn't have enough resource: cpu, requested: 1500, used: 1000, capacity: "
		  "2000" },
		{ POD("\"containers\":[{\"resources\":{\"requests\":{\"x.com/y\":\"2\"}}}]"),
		  POD(""), "OutOfx.com/y",
		  "Node didn't have enough resource: x.com/y, requested: 2, used: 0, capacity: 1" },
		{ POD("\"containers\":[{\"resources\":{\"requests\":{\"x.com/unknown\":\"1\"}}}]"),
		  POD(""), NULL, NULL },
		/* The largest init container, together with sidecars (KEP-753). */
		{ POD("\"initContainers\":[{\"restartPolicy\":\"Always\",\"resources\":{"
		      "\"requests\":{"
		      "\"cpu\":\"500m\"}}},{\"resources\":{\"requests\":{\"cpu\":\"1600m\"}}}]"),
		  POD(""), "OutOfcpu",
		  "Node didn't have enough resource: cpu, requested: 2100, used: 0, capacity: "
		  "2000" },
		/* Pod-level requests (KEP-2837), with and without requests of containers. */
		{ POD("\"containers\":[{}],\"resources\":{\"requests\":{\"cpu\":\"3\"}}"), POD(""),
		  "OutOfcpu",
		  "Node didn't have enough resource: cpu, requested: 3000, used: 0, capacity: "
		  "2000" },
		{ POD(CPU("1")), POD("\"resources\":{\"requests\":{\"cpu\":\"1500m\"}}"),
		  "OutOfcpu",
		  "Node didn't have enough resource: cpu, requested: 1000, used: 1500, capacity: "
		  "2000" },
		{ POD("\"nodeSelector\":{\"a\":\"b\"}"), POD(""), NULL, NULL },
		{ POD("\"nodeSelector\":{\"a\":\"c\"}"), POD(""), "NodeAffinity",
		  "Predicate NodeAffinity failed: node(s) didn't match Pod's node "
		  "affinity/selector" },
		{ POD(AFFINITY("In", "\"b\",\"c\"")), POD(""), NULL, NULL },
		{ POD(AFFINITY("NotIn", "\"b\"")), POD(""), "NodeAffinity",
		  "Predicate NodeAffinity failed: node(s) didn't match Pod's node "
		  "affinity/selector" },
		{ POD(PORT("\"hostPort\":80")), POD(PORT("\"hostPort\":80,\"protocol\":\"TCP\"")),
		  "NodePorts",
		  "Predicate NodePorts failed: node(s) didn't have free ports for the requested "
		  "pod ports" },
		{ POD(PORT("\"hostPort\":80")), POD(PORT("\"hostPort\":80,\"protocol\":\"UDP\"")),
		  NULL, NULL },
		{ POD(PORT("\"hostPort\":80,\"hostIP\":\"1.1.1.1\"")),
		  POD(PORT("\"hostPort\":80,\"hostIP\":\"1.1.1.2\"")), NULL, NULL },
		/* Sidecars run together with the app containers; other init containers have exited
		 * by then. */
		{ POD(PORT("\"hostPort\":80")),
		  POD("\"initContainers\":[{\"restartPolicy\":\"Always\",\"ports\":[{\"hostPort\":"
		      "80}]}]"),
		  "NodePorts",
		  "Predicate NodePorts failed: node(s) didn't have free ports for the requested "
		  "pod ports" },
		{ POD(PORT("\"hostPort\":80")),
		  POD("\"initContainers\":[{\"ports\":[{\"hostPort\":80}]}]"), NULL, NULL },
		{ POD(PORT("\"containerPort\":80")), POD(PORT("\"containerPort\":80")), NULL,
		  NULL },
		{ POD("\"runtimeClassName\":\"gvisor\""), POD(""), NULL, NULL },
		{ POD("\"os\":{\"name\":\"windows\"}"), POD(""), "PodOSNotSupported",
		  "Failed to admit pod as the OS field doesn't match node OS" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct admit_refusal refusal = { 0 };
		const struct value *other = parse(&a, table[i].other);
		const struct value *node = parse(
			&a, "{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"status\":{\"allocatable\":"
			    "{\"cpu\":\"2\",\"pods\":\"2\",\"x.com/y\":\"1\"}}}");
		bool ok = pod_admit(&a, parse(&a, table[i].pod), node, &other, 1, &refusal);

		CHECK_INT(ok, table[i].reason == NULL);
		if (ok)
			continue;
		CHECK_STR(refusal.reason, table[i].reason);
		CHECK_STR(refusal.message, table[i].message);
	}
}

TEST(admit, only_no_execute_taints_have_to_be_tolerated)
{
	static const struct {
		const char *pod;
		bool is_admitted;
	} table[] = {
		{ POD(""), false },
		{ POD("\"priority\":2000001000"), false },
		{ POD("\"tolerations\":[{\"key\":\"b\",\"value\":\"2\"}]"), false },
		{ POD("\"tolerations\":[{\"operator\":\"Exists\",\"effect\":\"NoSchedule\"}]"),
		  false },
		{ POD("\"tolerations\":[{\"key\":\"b\",\"value\":\"1\",\"tolerationSeconds\":0}]"),
		  true },
		{ POD("\"tolerations\":[{\"operator\":\"Exists\"}]"), true },
		{ "{\"metadata\":{\"uid\":\"01234567-89ab-cdef-0123-456789abcdef\","
		  "\"annotations\":{\"kubernetes.io/config.source\":\"file\"}}}",
		  false },
		{ "{\"metadata\":{\"uid\":\"0123456789abcdef0123456789abcdef\","
		  "\"annotations\":{\"kubernetes.io/config.source\":\"file\"}}}",
		  true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct admit_refusal refusal = { 0 };
		const struct value *node = parse(
			&a, "{\"spec\":{\"taints\":[{\"key\":\"a\",\"effect\":\"NoSchedule\"},"
			    "{\"key\":\"b\",\"value\":\"1\",\"effect\":\"NoExecute\"}]},\"status\":"
			    "{\"allocatable\":{\"pods\":\"1\"}}}");

		CHECK_INT(pod_admit(&a, parse(&a, table[i].pod), node, NULL, 0, &refusal),
			  table[i].is_admitted);
		if (!table[i].is_admitted)
			CHECK_STR(refusal.reason, "TaintToleration");
	}
}

TEST(admit, checks_a_resize)
{
	static const struct {
		const char *pod, *reason, *message;
	} table[] = {
		{ POD(CPU("1")), NULL, NULL },
		{ POD(CPU("1500m")), "Deferred",
		  "Node didn't have enough resource: cpu, requested: 1500, used: 1000, capacity: "
		  "2000" },
		{ POD(CPU("3")), "Infeasible",
		  "Node didn't have enough capacity: cpu, requested: 3000, capacity: 2000" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct admit_refusal refusal = { 0 };
		const struct value *other = parse(&a, POD(CPU("1")));
		const struct value *node =
			parse(&a, "{\"status\":{\"allocatable\":{\"cpu\":\"2\",\"pods\":\"2\"}}}");

		CHECK_INT(pod_admit_resize(&a, parse(&a, table[i].pod), node, &other, 1, &refusal),
			  table[i].reason == NULL);
		if (table[i].reason == NULL)
			continue;
		CHECK_STR(refusal.reason, table[i].reason);
		CHECK_STR(refusal.message, table[i].message);
	}
}

TEST(admit, checks_the_number_of_pods)
{
	scoped_arena a = { 0 };
	struct admit_refusal refusal = { 0 };
	const struct value *one = parse(&a, POD(""));
	const struct value *others[] = { one, one };
	const struct value *node =
		parse(&a, "{\"status\":{\"allocatable\":{\"cpu\":\"2\",\"pods\":\"2\"}}}");

	CHECK(pod_admit(&a, one, node, others, 1, &refusal));
	CHECK(!pod_admit(&a, one, node, others, 2, &refusal));
	CHECK_STR(refusal.reason, "OutOfpods");
	CHECK(pod_admit(&a, one, NULL, others, 2, &refusal));
}

TEST(admit, resizes_get_room_in_the_order_of_kubelet)
{
#define GUARANTEED(cpu)                                                                            \
	"\"containers\":[{\"resources\":{\"requests\":{\"cpu\":\"" cpu                             \
	"\",\"memory\":\"1\"},\"limits\":{\"cpu\":\"" cpu "\",\"memory\":\"1\"}}}]"
	static const struct {
		const char *allocated, *desired;
		int64_t since_ms;
	} order[] = {
		{ POD(CPU("2")), POD(CPU("1")), 5 },
		{ POD(CPU("1")), POD("\"priority\":1000," CPU("2")), 4 },
		{ POD(GUARANTEED("1")), POD(GUARANTEED("2")), 3 },
		{ POD(CPU("1")), POD(CPU("2")), 1 },
		{ POD(CPU("1")), POD(CPU("2")), 2 },
	};
#undef GUARANTEED
	struct resize_rank ranks[ARRAY_SIZE(order)];
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
		ranks[i] = resize_rank_of(parse(&a, order[i].allocated),
					  parse(&a, order[i].desired), order[i].since_ms);
		for (size_t k = 0; k < i; k++)
			CHECK(resize_rank_compare(&ranks[k], &ranks[i]) < 0 &&
			      resize_rank_compare(&ranks[i], &ranks[k]) > 0);
	}
}

TEST(termination, knows_all_stop_signals)
{
	CHECK_INT(stop_signal_number(NULL), SIGTERM);
	CHECK_INT(stop_signal_number(""), SIGTERM);
	CHECK_INT(stop_signal_number("SIGNONE"), SIGTERM);
	CHECK_INT(stop_signal_number("sigquit"), SIGQUIT);
	CHECK_INT(stop_signal_number("TSTP"), SIGTSTP);
	CHECK_INT(stop_signal_number("2"), SIGINT);
	CHECK_INT(stop_signal_number("SIGRTMIN+3"), SIGRTMIN + 3);
	CHECK_INT(stop_signal_number("SIGRTMAX-1"), SIGRTMAX - 1);
}

TEST(termination, the_messages_of_a_pod_share_12_kib)
{
	CHECK_INT(termination_message_max(1), 4096);
	CHECK_INT(termination_message_max(12), 1024);
}

TEST(termination, returns_the_end_of_a_log)
{
	scoped_buf log = { 0 }, out = { 0 };

	buf_add_str(&log, "x stdout F first\nx stderr P par\nx stderr F tial\nbroken\n");
	log_tail(buf_bytes(&log), false, &out);
	buf_add_byte(&out, '\0');
	CHECK_STR((char *)out.data, "first\npartial\n\n");
	buf_reset(&log);
	buf_reset(&out);
	for (int i = 0; i < 200; i++)
		buf_printf(&log, "x stdout F %d\n", i);
	log_tail(buf_bytes(&log), false, &out);
	CHECK(bytes_has_prefix(buf_bytes(&out), BYTES_STR("120\n121\n")));
	buf_reset(&log);
	buf_reset(&out);
	for (int i = 0; i < 50; i++)
		buf_printf(&log, "x stdout F %0100d\n", i);
	log_tail(buf_bytes(&log), false, &out);
	CHECK_INT(out.len, 2048);
}

TEST(termination, the_rest_of_a_cut_line_is_not_parsed)
{
	scoped_buf out = { 0 };

	log_tail(BYTES_STR("{\"log\":\"of the container\"}"), true, &out);
	CHECK_INT(out.len, 0);
	log_tail(BYTES_STR("{\"log\":\"of the container\"}\nx stdout F {}\n"), true, &out);
	CHECK(bytes_eq_str(buf_bytes(&out), "{}\n"));
}

/* An image can contain anything as /etc/passwd; opening a FIFO must not block. */
TEST(container_user, ignores_a_fifo_in_place_of_passwd)
{
	scoped_arena a = { 0 };
	const struct value *none = parse(&a, "{}");
	scoped_free char *directory = mem_printf("%s/etc", test_dir());
	scoped_free char *passwd = mem_printf("%s/etc/passwd", test_dir());
	scoped_free char *group = mem_printf("%s/etc/group", test_dir());
	struct container_user user;
	FILE *f;

	CHECK(mkdir(directory, 0755) == 0 && mkfifo(passwd, 0644) == 0 && mkfifo(group, 0644) == 0);
	CHECK_OK(container_user(none, none, "7", test_dir(), &user));
	CHECK_INT(user.uid, 7);
	CHECK_INT(user.gid, 0);
	CHECK_ERR(container_user(none, none, "app", test_dir(), &user), ERR_INVALID);
	CHECK(remove(passwd) == 0);
	f = fopen(passwd, "w");
	fprintf(f, "root:x:0:0::/:\napp:x:7:8::/:\n");
	fclose(f);
	CHECK_OK(container_user(none, none, "app", test_dir(), &user));
	CHECK_INT(user.uid, 7);
	CHECK_INT(user.gid, 8);
}
