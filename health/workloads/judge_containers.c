/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings from the status of a container: it has no image, does not start, or keeps ending. The
 * cause comes from the node's Events and the exit status. A log is only quoted.
 * [fields: unchecked]
 */
#include "api/machinery/cause/causes.h"
#include "base/cause/cause.h"
#include "health/judge.h"

#define MINUTE_MS      INT64_C(60000)
#define RECENT_MS      (10 * MINUTE_MS)
#define SHORT_RUN_MS   (60 * MINUTE_MS)
#define STOP_SLACK_S   10
#define START_ADVICE   "remove the cause that its node reports"
#define QUOTED_LINES   3
#define LINE_MAX_BYTES 190
/* Nodes repeat the Event of a lasting failure at least every five minutes. */
#define EVENT_VALID_MS (15 * MINUTE_MS)

static const char *find_last_words(struct arena *a, const struct value *log)
{
	scoped_arena scratch = { 0 };
	char *rest = value_cstr(&scratch, log);
	const char *lines[QUOTED_LINES], *words = "";
	size_t count = 0;

	for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
		if (line[0] != '\0')
			lines[count++ % QUOTED_LINES] = line;
	for (size_t i = count - min(count, (size_t)QUOTED_LINES); i < count; i++)
		words = arena_printf(
			a, "%s%s%s", words, words[0] != '\0' ? "\n" : "",
			finding_cut_quote(a, BYTES_STR(lines[i % QUOTED_LINES]), LINE_MAX_BYTES));
	return words;
}

/* All pods of a controller share one log, which is cut once. */
void judge_index_logs(struct judge *j)
{
	const struct value *logs = value_get(j->facts, "logs");

	for (size_t i = 0; i < value_member_count(logs); i++) {
		const struct member *m = value_member_at(logs, i);

		value_set_key(j->a, &j->last_words, member_key(m),
			      value_str(find_last_words(j->a, &m->value)));
	}
}

const char *judge_last_words(const struct judge *j, const struct value *pod)
{
	return value_get_cstr(j->a, &j->last_words, health_name_log(j->a, pod));
}

static const struct value *find_spec(const struct value *pod, const struct value *c)
{
	VALUE_FOR(spec, value_path(pod, "spec.containers"))
		if (value_same_text(spec, c, "name"))
			return spec;
	VALUE_FOR(spec, value_path(pod, "spec.initContainers"))
		if (value_same_text(spec, c, "name"))
			return spec;
	return NULL;
}

const struct value *judge_container_event(const struct judge *j, const struct value *pod,
					  const struct value *c, const char *topic)
{
	const struct value *event = judge_event_about(j, pod, c, topic);

	return judge_is_within(j, event, "lastTimestamp", EVENT_VALID_MS) ? event : NULL;
}

/* ---- images ---- */

static struct explanation explain_pull_secrets(const struct judge *j, const struct value *pod)
{
	VALUE_FOR(item, value_path(pod, "spec.imagePullSecrets")) {
		const char *name = arena_printf(j->a, "%s/%s", metadata_namespace(j->a, pod),
						judge_text(j, item, "name"));
		const struct value *secret = value_get(value_get(j->facts, "secrets"), name);

		if (value_true(value_get(secret, "missing")))
			return (struct explanation){
				arena_printf(j->a, "its imagePullSecret %s does not exist", name),
				"create it in the pod's namespace",
				.more = judge_mention_like(j, "Secret",
							   metadata_namespace(j->a, pod),
							   judge_text(j, item, "name"))
			};
		if (secret != NULL && strstr(judge_text(j, secret, "type"), "docker") == NULL)
			return (struct explanation){
				arena_printf(j->a, "its imagePullSecret %s has the wrong type",
					     name),
				"create it with 'kubectl create secret docker-registry'",
				QUOTES_SECRETS
			};
	}
	return (struct explanation){ NULL, NULL };
}

/* `registry`: the first part of the image's name. Docker Hub has several names, and is left out. */
static struct explanation explain_login(const struct judge *j, const struct value *pod,
					const char *registry, struct explanation why)
{
	const struct value *secrets = value_path(pod, "spec.imagePullSecrets");

	if (value_empty(secrets))
		return EXPLAINED(j, why.advice, "%s; the pod has no imagePullSecrets", why.text);
	if (strpbrk(registry, ".:") == NULL || strstr(registry, "docker.io") != NULL)
		return why;
	VALUE_FOR(item, secrets) {
		const char *name = arena_printf(j->a, "%s/%s", metadata_namespace(j->a, pod),
						judge_text(j, item, "name"));
		const struct value *hosts =
			value_get(value_get(value_get(j->facts, "secrets"), name), "registries");

		if (hosts == NULL || hosts->type != VALUE_LIST)
			return why;
		VALUE_FOR(host, hosts)
			if (value_is(host, registry) ||
			    memchr(value_bytes(host).data, '*', value_bytes(host).len) != NULL)
				return EXPLAINED_FROM(
					j, QUOTES_SECRETS,
					"renew that login, and check the name of the image",
					"the registry refuses the login of the Secret %s, or has "
					"no such repository",
					name);
	}
	return EXPLAINED_FROM(
		j, QUOTES_SECRETS,
		"create the Secret with exactly that host and port as --docker-server",
		"its imagePullSecrets have no login for the registry %s", registry);
}

/* A name may lack "docker.io/library/" and ":latest". */
static bool has_image(const struct value *node, const char *image)
{
	scoped_arena a = { 0 };
	const char *wanted = arena_printf(&a, "/%s%s ", image,
					  strchr(basename(image), ':') == NULL ? ":latest" : "");

	VALUE_FOR(entry, value_path(node, "status.images"))
		VALUE_FOR(name, value_get(entry, "names"))
			if (strstr(arena_printf(&a, "/%s ", value_cstr(&a, name)), wanted) != NULL)
				return true;
	return false;
}

/* The name of a node that has the image, other than that of the pod; NULL: there is none. */
static const char *find_other_holder(const struct judge *j, const struct value *pod,
				     const char *image)
{
	const struct value *nodes = judge_list(j, "nodes");

	for (size_t i = 0; i < value_item_count(nodes) && i < HEALTH_MACHINES_MAX; i++) {
		const struct value *node = value_item(nodes, i);

		if (has_image(node, image) &&
		    !value_is(value_path(pod, "spec.nodeName"), metadata_name(j->a, node)))
			return metadata_name(j->a, node);
	}
	return NULL;
}

/* For a registry that the pod's node does not resolve or reach. */
static struct explanation explain_way(const struct judge *j, const struct value *pod,
				      const char *image, const char *registry,
				      const struct cause *cause)
{
	const struct value *machines = value_get(j->facts, "machines");
	const struct value *proxy = value_get(
		judge_find_named(machines, judge_text(j, pod, "spec.nodeName")), "usesProxy");
	const char *other = judge_may_search(j) ? find_other_holder(j, pod, image) : NULL;
	struct explanation why = judge_explain_cause(cause);

	if (other != NULL && proxy != NULL && !value_true(proxy) &&
	    value_true(value_get(judge_find_named(machines, other), "usesProxy"))) {
		why.more = judge_remark(j, EXPLAINED_FROM(j, QUOTES_CLUSTER,
							  "set HTTPS_PROXY and NO_PROXY in the "
							  "agent's environment, and restart it",
							  "; it lacks the HTTP proxy that %s uses",
							  other));
		return why;
	}
	if (bytes_eq_str(BYTES(registry, strcspn(registry, ":")), "localhost"))
		return (struct explanation){
			"its registry is localhost, and none answers on the pod's node",
			"name the registry by an address that all nodes reach"
		};
	/* A mirror for the host without its port, or for another spelling of it, is unused. */
	if (strpbrk(registry, ".:") != NULL)
		why.advice =
			arena_printf(j->a, "%s; a mirror in 'registries' needs exactly the name %s",
				     why.advice, registry);
	return why;
}

static struct finding mention_copies(const struct judge *j, const struct value *pod,
				     const struct value *spec, struct finding f)
{
	const char *image = judge_text(j, spec, "image"), *other;
	const bool pulls_always = value_is(value_get(spec, "imagePullPolicy"), "Always");

	if (!judge_may_search(j))
		return f;
	if (has_image(judge_find(j, "nodes", "", judge_text(j, pod, "spec.nodeName")), image)) {
		if (!pulls_always)
			return f;
		f.text = arena_printf(
			j->a, "%s; its node has the image, but imagePullPolicy is Always", f.text);
		f.advice = arena_printf(j->a, "set that to IfNotPresent, or %s", f.advice);
		return f;
	}
	other = find_other_holder(j, pod, image);
	if (other == NULL)
		return f;
	f.text = arena_printf(j->a, "%s; the node %s has the image, but the pod's node does not",
			      f.text, other);
	if (!value_is(value_get(spec, "imagePullPolicy"), "Never"))
		f.advice = arena_printf(
			j->a,
			"if it was built or imported there, push it to a registry, or run 'tripod "
			"images import' on each node%s; otherwise %s",
			pulls_always ? " and set imagePullPolicy to IfNotPresent" : "", f.advice);
	return f;
}

/* The image may have been meant to come from such a file. */
static struct finding mention_archives(const struct judge *j, const struct value *pod,
				       struct finding f)
{
	const struct value *machine = judge_find_named(value_get(j->facts, "machines"),
						       judge_text(j, pod, "spec.nodeName"));
	const struct value *files = value_get(machine, "unusedArchives");

	if (value_empty(files))
		return f;
	f = finding_quote(f, QUOTES_CLUSTER);
	f.text = arena_printf(j->a,
			      "%s; its node also has an image archive that is for another "
			      "architecture, damaged or misnamed",
			      f.text);
	f.advice = arena_printf(j->a, "if the image is in that archive, replace it; otherwise %s",
				f.advice);
	f.detail = arena_printf(j->a, "no image from %s; %s", health_join_names(j->a, files),
				f.detail);
	return f;
}

static const struct cause *find_pull_cause(const struct judge *j, const struct value *pod,
					   const struct value *c)
{
	const struct value *reason = value_path(c, "state.waiting.reason");

	if (value_is(reason, "InvalidImageName"))
		return CAUSE(ImageNameInvalid);
	if (value_is(reason, "ErrImageNeverPull"))
		return CAUSE(ImageNeverPulled);
	return cause_of_event(judge_container_event(j, pod, c, "Failed"));
}

static void report_pull(struct judge *j, const struct value *pod, const struct value *c)
{
	const char *image = judge_text(j, c, "image"),
		   *message = judge_text(j, c, "state.waiting.message");
	const struct cause *cause = find_pull_cause(j, pod, c);
	const struct explanation of_secrets = explain_pull_secrets(j, pod);
	struct explanation why = judge_explain_cause(cause);
	struct finding f = { CHECK_PodWithoutImage, .text = "the image cannot be pulled",
			     .advice =
				     "check its name, imagePullSecrets, and the node's way to the "
				     "registry",
			     .detail = message };

	/* Pulls from one registry mostly fail for one reason. */
	f.cause = strchr(image, '/') != NULL ? arena_strndup(j->a, image, strcspn(image, "/")) : "";
	if (cause == CAUSE(RegistryWantsLogin) || cause == CAUSE(RegistryForbids))
		why = of_secrets.text != NULL ? of_secrets : explain_login(j, pod, f.cause, why);
	else if (cause == CAUSE(RegistryUnresolved) || cause == CAUSE(RegistryUnreachable))
		why = explain_way(j, pod, image, f.cause, cause);
	f = mention_copies(j, pod, find_spec(pod, c), judge_because(j, f, why));
	judge_report_pod(j, pod, mention_archives(j, pod, f));
}

/* ---- starts ---- */

static struct explanation explain_start(const struct judge *j, const struct value *pod,
					const struct value *c)
{
	const struct cause *cause = cause_of_event(judge_container_event(j, pod, c, "Failed"));
	const char *program =
		value_cstr(j->a, value_at(value_get(find_spec(pod, c), "command"), 0));

	if (cause == CAUSE(CommandMissing) && strchr(program, ' ') != NULL)
		return (struct explanation){
			"its command has program and arguments in one item",
			"give each argument an item of its own, or use 'sh -c'"
		};
	if (value_is(value_path(c, "state.waiting.reason"), "CreateContainerConfigError"))
		return judge_explain_sources(j, pod, cause);
	return judge_explain_cause(cause);
}

/* The Event must be about this start, and not about that of the run before. */
static bool waits_for_hook(const struct judge *j, const struct value *pod, const struct value *c)
{
	const struct value *event = judge_container_event(j, pod, c, "SlowPostStartHook");

	return value_path(c, "state.waiting") != NULL && judge_is_settled(j, pod) &&
	       strcmp(judge_text(j, event, "lastTimestamp"),
		      judge_text(j, c, "lastState.terminated.finishedAt")) > 0;
}

/* ---- exits ---- */

static const struct value *find_last_run(const struct value *c)
{
	const struct value *ended = value_path(c, "state.terminated");

	return ended != NULL ? ended : value_path(c, "lastState.terminated");
}

/* The Event of a probe or hook that may have ended the container's last run; or NULL. */
static const struct value *find_fatal_event(const struct judge *j, const struct value *pod,
					    const struct value *c, const char *topic)
{
	const struct value *event = judge_container_event(j, pod, c, topic);
	const char *ended = judge_text(j, find_last_run(c), "finishedAt");

	if (!judge_is_within(j, event, "lastTimestamp", RECENT_MS))
		return NULL;
	if (ended[0] != '\0' && strcmp(judge_text(j, event, "firstTimestamp"), ended) > 0)
		return NULL;
	return event;
}

/* Seconds from the time at `path` to the end of the container's last run. */
static int64_t measure_until_end(const struct judge *j, const struct value *c,
				 const struct value *from, const char *path)
{
	return (judge_age_ms(j, from, path) - judge_age_ms(j, find_last_run(c), "finishedAt")) /
	       1000;
}

static int64_t read_timing(const struct value *probe, const char *key)
{
	return min(max(judge_number(probe, key), 0), INT32_MAX);
}

/* Whether it has this probe, and its last run was long enough to reach failureThreshold. */
static bool had_time_to_fail(const struct judge *j, const struct value *pod, const struct value *c,
			     const char *field)
{
	const struct value *probe = value_get(find_spec(pod, c), field);
	const int64_t needed_s =
		read_timing(probe, "initialDelaySeconds") +
		(read_timing(probe, "failureThreshold") - 1) * read_timing(probe, "periodSeconds");

	/* Timestamps have whole seconds. */
	return probe != NULL &&
	       measure_until_end(j, c, find_last_run(c), "startedAt") + 1 >= needed_s;
}

/* The longest time from the first of a probe's failures to the end of the container, in seconds. */
static int64_t estimate_stop(const struct value *pod, const struct value *probe)
{
	const int64_t turn_s =
		max(read_timing(probe, "periodSeconds"), read_timing(probe, "timeoutSeconds"));
	const int64_t grace_s = read_timing(probe, "terminationGracePeriodSeconds")
					?: read_timing(pod, "spec.terminationGracePeriodSeconds");

	return (read_timing(probe, "failureThreshold") + 1) * turn_s + grace_s + STOP_SLACK_S;
}

/* Probes also fail without consequence, as in most starts, so the time of the end must fit. */
static bool is_probe_fatal(const struct judge *j, const struct value *pod, const struct value *c,
			   const char *field)
{
	const struct value *probe = value_get(find_spec(pod, c), field);
	const struct value *event = find_fatal_event(j, pod, c, field);
	const int64_t stop_s = estimate_stop(pod, probe);

	if (event == NULL || !had_time_to_fail(j, pod, c, field))
		return false;
	if (measure_until_end(j, c, find_last_run(c), "startedAt") <=
	    read_timing(probe, "initialDelaySeconds") + stop_s)
		return true;
	return strcmp(field, "livenessProbe") == 0 &&
	       measure_until_end(j, c, event, "lastTimestamp") <= stop_s;
}

static bool has_hook_failed(const struct judge *j, const struct value *pod, const struct value *c)
{
	const struct value *event = find_fatal_event(j, pod, c, "FailedPostStartHook");

	return event != NULL && strcmp(judge_text(j, event, "lastTimestamp"),
				       judge_text(j, find_last_run(c), "startedAt")) >= 0;
}

/* The field of the probe that has ended it, or NULL. A liveness probe runs only after a good start. */
static const char *find_fatal_probe(const struct judge *j, const struct value *pod,
				    const struct value *c)
{
	if (is_probe_fatal(j, pod, c, "livenessProbe"))
		return "livenessProbe";
	return is_probe_fatal(j, pod, c, "startupProbe") ? "startupProbe" : NULL;
}

/* 0: the probe does not connect to the pod's address. */
static long long find_probed_port(const struct value *pod, const struct value *probe)
{
	static const char *const actions[] = { "httpGet", "tcpSocket", "grpc" };

	for (size_t i = 0; i < ARRAY_SIZE(actions); i++) {
		const struct value *action = value_get(probe, actions[i]);

		if (action != NULL && value_empty(value_get(action, "host")))
			return judge_resolve_port(action, pod);
	}
	return 0;
}

struct explanation judge_explain_probe(const struct judge *j, const struct value *pod,
				       const struct value *c, const char *field)
{
	const struct cause *cause = cause_of_event(judge_container_event(j, pod, c, field));
	const long long port = find_probed_port(pod, value_get(find_spec(pod, c), field));
	struct explanation deaf;

	if (cause != CAUSE(ProbeRefused) || port == 0)
		return judge_explain_cause(cause);
	if (judge_listens(judge_sockets(j, pod), "TCP", port))
		return (struct explanation){
			"the port was closed then, and is open now",
			"give it more time with a startupProbe; if its first start was cut short, "
			"check that its data is complete"
		};
	deaf = judge_explain_deaf(j, pod, "TCP", port);
	if (deaf.text == NULL)
		return judge_explain_cause(cause);
	return EXPLAINED(j, deaf.advice, "%s: %s", cause->text, deaf.text);
}

static struct explanation explain_fatal_probe(const struct judge *j, const struct value *pod,
					      const struct value *c, const char *field)
{
	const struct explanation why = judge_explain_probe(j, pod, c, field);
	const char *kind = strcmp(field, "startupProbe") == 0 ? "startup" : "liveness";

	if (why.text == NULL)
		return EXPLAINED(j,
				 "read its log, correct the probe, or give the program more time",
				 "its %s probe fails", kind);
	return EXPLAINED(j, why.advice, "its %s probe fails: %s", kind, why.text);
}

static struct explanation explain_memory(const struct judge *j, const struct value *spec)
{
	const char *limit = judge_text(j, spec, "resources.limits.memory");

	if (limit[0] == '\0')
		return (struct explanation){ "it is killed for lack of memory on its node",
					     "give the pods there memory requests and limits" };
	return (struct explanation){
		arena_printf(j->a, "it is killed for lack of memory, at its limit of %s", limit),
		"raise its memory limit"
	};
}

static struct explanation explain_status(long long status)
{
	static const struct {
		long long status;
		struct explanation why;
	} statuses[] = {
		{ 0,
		  { "its command finishes, and the pod restarts it",
		    "give it a command that stays in the foreground, or use a Job" } },
		{ 132,
		  { "of an illegal instruction",
		    "read its log; if the processor lacks a feature, use another image, or give "
		    "the virtual machine the host's type of CPU" } },
		{ 139, { "of a segmentation fault", "try another version of the image" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(statuses); i++)
		if (statuses[i].status == status)
			return statuses[i].why;
	return (struct explanation){ NULL, NULL };
}

struct explanation judge_explain_exit(const struct judge *j, const struct value *pod,
				      const struct value *c, const char **ret_detail)
{
	const struct value *run = find_last_run(c);
	const long long status = judge_number(run, "exitCode");
	/* A program that the agent stops mostly exits with 0, or 128 plus SIGKILL or SIGTERM. */
	const bool seems_stopped = status == 0 || status == 137 || status == 143;
	const char *probe = find_fatal_probe(j, pod, c);

	*ret_detail = judge_text(j, run, "message");
	if (value_is(value_get(run, "reason"), "OOMKilled"))
		return explain_memory(j, find_spec(pod, c));
	if (value_is(value_get(run, "reason"), "StartError"))
		return explain_start(j, pod, c);
	if (seems_stopped && has_hook_failed(j, pod, c))
		return judge_explain_cause(CAUSE(PostStartFailed));
	/* Nodes drop frequent Events, so a probe may have ended it all the same. */
	if (probe == NULL && status == 0 &&
	    (had_time_to_fail(j, pod, c, "livenessProbe") ||
	     had_time_to_fail(j, pod, c, "startupProbe")))
		return UNEXPLAINED;
	if (probe == NULL || !seems_stopped)
		return explain_status(status);
	*ret_detail = judge_text(j, judge_container_event(j, pod, c, probe), "message");
	return explain_fatal_probe(j, pod, c, probe);
}

/* A container that runs is still failing until it has lasted much longer than the time before. */
static bool is_between_crashes(const struct judge *j, const struct value *pod,
			       const struct value *c)
{
	const struct value *last = value_path(c, "lastState.terminated");
	const int64_t since_ms = judge_age_ms(j, last, "finishedAt"),
		      lasted_ms = judge_age_ms(j, last, "startedAt") - since_ms;
	const bool was_killed = value_is(value_get(last, "reason"), "OOMKilled") ||
				find_fatal_probe(j, pod, c) != NULL;

	if (last == NULL || since_ms < 0 || lasted_ms > SHORT_RUN_MS ||
	    strstr(judge_text(j, last, "reason"), "Unknown") != NULL)
		return false;
	if (!was_killed && judge_number(c, "restartCount") <= HEALTH_RESTARTS_USUAL)
		return false;
	return since_ms < 2 * lasted_ms + judge_number(j->facts, "graceMs");
}

static bool keeps_ending(const struct judge *j, const struct value *pod, const struct value *c)
{
	const struct value *ended = value_path(c, "state.terminated");
	const bool must_run = value_is(value_path(pod, "spec.restartPolicy"), "Always") &&
			      !value_is(value_path(pod, "status.phase"), "Pending") &&
			      !value_true(value_get(c, "ready"));

	if (value_is(value_path(c, "state.waiting.reason"), "CrashLoopBackOff"))
		return true;
	if (ended == NULL)
		return is_between_crashes(j, pod, c);
	return judge_number(c, "restartCount") > 0 &&
	       (must_run || judge_number(ended, "exitCode") != 0);
}

static void report_crash(struct judge *j, const struct value *pod, const struct value *c)
{
	struct finding f = { CHECK_PodCrashes, .advice = "read 'kubectl logs --previous'" };
	const struct explanation why = judge_explain_exit(j, pod, c, &f.detail);
	const bool is_once =
		judge_number(c, "restartCount") == 1 && value_path(c, "state.running") != NULL;

	if (f.detail[0] == '\0')
		f.log = judge_last_words(j, pod);
	if (value_is(value_get(find_last_run(c), "reason"), "StartError"))
		f.advice = START_ADVICE; /* It has no log. */
	f.text =
		arena_printf(j->a, "the container %s %s with status %lld", judge_text(j, c, "name"),
			     is_once ? "has ended once" : "ends again and again",
			     judge_number(find_last_run(c), "exitCode"));
	judge_report_pod(j, pod, judge_because(j, f, why));
}

bool judge_container(struct judge *j, const struct value *pod, const struct value *c)
{
	const char *reason = judge_text(j, c, "state.waiting.reason"),
		   *message = judge_text(j, c, "state.waiting.message");
	const struct finding unstarted = { CHECK_PodNotStarted,
					   .text = "a container cannot be started",
					   .advice = START_ADVICE, .detail = message };

	if (strstr(reason, "Image") != NULL)
		report_pull(j, pod, c);
	else if (strstr(reason, "Error") != NULL)
		judge_report_pod(j, pod, judge_because(j, unstarted, explain_start(j, pod, c)));
	else if (waits_for_hook(j, pod, c))
		judge_report_pod(
			j, pod,
			judge_because(j, unstarted, judge_explain_cause(CAUSE(PostStartRunning))));
	else if (keeps_ending(j, pod, c))
		report_crash(j, pod, c);
	else
		return false;
	return true;
}
