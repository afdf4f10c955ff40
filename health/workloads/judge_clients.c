/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: ties the errors in a pod's log to causes in the cluster, and judges pods that are ready. Those
 * may log errors and work all the same. So a cause counts only if the pod keeps logging it, if a
 * connection hangs right now, or if the pod's configuration plainly leads nowhere. [fields: unchecked]
 */
#include "health/judge.h"

#define REPEATS_MIN       3
#define LAST_LINES        3   /* An error before these may have passed. */
#define SETTINGS_MAX      128 /* Variables or arguments of a pod. */
#define THROTTLED_MIN     100 /* Periods of 100 ms. */
#define THROTTLED_PERCENT 75
#define MEMORY_KILLS_MIN  2

const char *judge_name_other_dns(const struct value *pod)
{
	const struct value *policy = value_path(pod, "spec.dnsPolicy");

	if (value_is(policy, "None") || value_is(policy, "Default"))
		return "its dnsPolicy bypasses the cluster DNS: use ClusterFirst";
	if (value_is(policy, "ClusterFirst") && value_true(value_path(pod, "spec.hostNetwork")))
		return "with hostNetwork it bypasses the cluster DNS: set dnsPolicy to "
		       "ClusterFirstWithHostNet";
	return NULL;
}

/* ---- the servers in a pod's variables and arguments ---- */

static bool names_host(const char *variable)
{
	static const char *const endings[] = { "_HOST", "_HOSTNAME", "_ADDR", "_ADDRESS",
					       "_SERVER" };
	const char *last = strrchr(variable, '_');

	for (size_t i = 0; i < ARRAY_SIZE(endings) && last != NULL; i++)
		if (strcasecmp(last, endings[i]) == 0)
			return true;
	return strcmp(variable, "PGHOST") == 0;
}

/* `variable` is "" for an argument. */
static struct explanation explain_setting(const struct judge *j, const struct value *pod,
					  const char *variable, const struct value *text,
					  enum failure failure)
{
	struct destinations list = { 0 };
	scoped_arena a = { 0 };

	if (strcasecmp(variable, "no_proxy") == 0)
		return UNEXPLAINED;
	destinations_find(&a, value_cstr(&a, text), names_host(variable), &list);
	for (const struct destination *d = list.items; d < list.items + list.count; d++) {
		struct explanation why;

		if (!d->is_certain && (failure != FAILURE_SILENT || d->port == 0 ||
				       strstr(variable, "IMAGE") != NULL))
			continue;
		why = judge_explain_destination(j, pod, d, failure);
		if (why.text != NULL && variable[0] != '\0')
			why.advice = arena_printf(j->a, "%s (variable %s)", why.advice, variable);
		if (why.text != NULL)
			return why;
	}
	return UNEXPLAINED;
}

static struct explanation explain_containers(const struct judge *j, const struct value *pod,
					     const struct value *containers, enum failure failure)
{
	static const char *const lists[] = { "env", "args", "command" };
	size_t count = 0;

	VALUE_FOR(c, containers)
		for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
			VALUE_FOR(item, value_get(c, lists[i])) {
				const struct value *text = item->type == VALUE_OBJECT
								   ? value_get(item, "value")
								   : item;
				const struct explanation why = explain_setting(
					j, pod, judge_text(j, item, "name"), text, failure);

				if (why.text != NULL || ++count == SETTINGS_MAX)
					return why;
			}
	return UNEXPLAINED;
}

static struct explanation explain_settings(const struct judge *j, const struct value *pod,
					   enum failure failure)
{
	const struct value containers = health_list_containers(j->a, pod);

	return explain_containers(j, pod, &containers, failure);
}

struct explanation judge_explain_waiting(const struct judge *j, const struct value *pod,
					 const char *container)
{
	const struct value *spec =
		judge_find_named(value_path(pod, "spec.initContainers"), container);
	struct value containers = value_list();
	struct explanation why;

	if (spec == NULL || !judge_knows_all_pods(j) || !judge_may_search(j))
		return UNEXPLAINED;
	value_append(j->a, &containers, *spec);
	why = explain_containers(j, pod, &containers, FAILURE_SILENT);
	return why.text != NULL ? why : explain_containers(j, pod, &containers, FAILURE_UNRESOLVED);
}

/* With hostNetwork, the sockets are those of the whole machine. */
static struct explanation explain_hanging(const struct judge *j, const struct value *pod)
{
	if (value_true(value_path(pod, "spec.hostNetwork")))
		return UNEXPLAINED;
	VALUE_FOR(s, judge_sockets(j, pod)) {
		const struct destination to = { judge_text(j, s, "address"),
						judge_number(s, "port") };
		struct explanation why = UNEXPLAINED;

		if (value_is(value_get(s, "kind"), "unanswered") && judge_may_search(j))
			why = judge_explain_destination(j, pod, &to, FAILURE_SILENT);
		if (why.text != NULL)
			return why;
	}
	return UNEXPLAINED;
}

/* ---- lines of a log ---- */

static enum failure read_failure(const char *line)
{
	const struct explanation why = explain_message(MESSAGE_OF_PROGRAM, line);

	if (explain_is(why, EXPLAIN_UNRESOLVED))
		return FAILURE_UNRESOLVED;
	if (explain_is(why, EXPLAIN_SERVER_REFUSES))
		return FAILURE_REFUSED;
	return explain_is(why, EXPLAIN_SERVER_SILENT) ? FAILURE_SILENT : FAILURE_NONE;
}

/* No text: the cluster shows no cause. */
static struct explanation trace_line(const struct judge *j, const struct value *pod,
				     const char *line)
{
	const enum failure failure = read_failure(line);
	struct explanation why = judge_explain_setup(j, pod, line);
	struct destinations named = { 0 };
	bool names_server = false;

	if (why.text != NULL || failure == FAILURE_NONE || !judge_knows_all_pods(j) ||
	    !judge_may_search(j))
		return why;
	destinations_find(j->a, line, false, &named);
	for (const struct destination *d = named.items; d < named.items + named.count; d++) {
		why = judge_explain_destination(j, pod, d, failure);
		if (why.text != NULL)
			return why;
		names_server |= d->is_certain || failure == FAILURE_UNRESOLVED ||
				(d->port != 0 && strchr(d->host, '.') != NULL);
	}
	return names_server ? UNEXPLAINED : explain_settings(j, pod, failure);
}

static bool names_outer_host(const struct judge *j, const struct value *pod, const char *line)
{
	struct destinations named = { 0 };

	if (judge_list(j, "namespaces") == NULL || !judge_may_search(j))
		return false;
	destinations_find(j->a, line, false, &named);
	for (const struct destination *d = named.items; d < named.items + named.count; d++)
		if (d->is_certain || d->is_announced)
			return judge_is_outer_name(j, pod, d);
	return false;
}

/* This is no cause that the cluster shows, so a single such line of a ready pod gives no finding. */
static struct explanation explain_upstream(const struct value *pod)
{
	struct explanation why = { "a name outside the cluster does not resolve",
				   "check that name, and that the upstream DNS servers know it: "
				   "those of 'forward' in the setting 'dns', or else of the node's "
				   "resolv.conf; a private domain needs its server in 'forward'" };

	if (judge_name_other_dns(pod) != NULL)
		why.advice =
			"check that name, and that the servers in the pod's resolv.conf know it";
	return why;
}

struct explanation judge_explain_line(const struct judge *j, const struct value *pod,
				      const char *line)
{
	struct explanation why = trace_line(j, pod, line);

	if (why.text == NULL)
		why = explain_hanging(j, pod);
	if (why.text == NULL)
		why = explain_message(MESSAGE_OF_PROGRAM, line);
	if (explain_is(why, EXPLAIN_UNRESOLVED) && names_outer_host(j, pod, line))
		why = explain_upstream(pod);
	if (why.text == NULL && judge_knows_all_pods(j) && judge_may_search(j))
		why = explain_settings(j, pod, FAILURE_NONE);
	return why;
}

/* ---- pods that are ready ---- */

/* The last line with a known cause. */
struct complaint {
	const char *line;
	size_t repeats, later_lines;
};

static struct complaint find_complaint(const struct judge *j, const struct value *pod)
{
	struct value counts = value_object();
	struct complaint last = { "" };
	char *rest =
		value_get_cstr(j->a, value_get(j->facts, "complaints"), health_name_log(j->a, pod));

	for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const char *cause = explain_message(MESSAGE_OF_PROGRAM, line).text;

		if (cause != NULL) {
			last = (struct complaint){
				line, (size_t)value_integer(value_get(&counts, cause)) + 1
			};
			value_set(j->a, &counts, cause, value_int((int64_t)last.repeats));
		} else if (line[0] != '\0') {
			last.later_lines++;
		}
	}
	return last;
}

/* Servers log these for the mistakes of their clients. */
static bool may_be_of_client(const char *line)
{
	const struct explanation why = explain_message(MESSAGE_OF_PROGRAM, line);

	return explain_is(why, EXPLAIN_FILE_MISSING) || strstr(line, "client: ") != NULL ||
	       strstr(line, "\" 40") != NULL || strstr(line, "handshake error from") != NULL;
}

static bool is_network_blamed(const struct judge *j)
{
	static const char *const subjects[] = { "node", "network", "pod network",
						"MTU",  "Service", "DNS" };

	for (size_t i = 0; i < ARRAY_SIZE(subjects); i++)
		if (judge_has_error(j, subjects[i]))
			return true;
	return false;
}

static bool judge_log(struct judge *j, const struct value *pod)
{
	const struct complaint c = find_complaint(j, pod);
	const bool is_repeated = c.repeats >= REPEATS_MIN, is_last = c.later_lines < LAST_LINES;
	struct finding f = { CHECK_PodComplains, .text = "is ready, but logs errors",
			     .detail = c.line };
	struct explanation why;

	if (c.repeats == 0 || !(is_repeated || is_last))
		return false;
	why = trace_line(j, pod, c.line);
	/* The peers of a pod that has just ended still try its address. */
	if (explain_is(why, EXPLAIN_UNUSED_ADDRESS) && !(is_repeated && is_last))
		return false;
	if (why.text != NULL && read_failure(c.line) != FAILURE_NONE)
		f.check = CHECK_PodIsolated;
	if (why.text == NULL && is_repeated && is_last && !may_be_of_client(c.line)) {
		why = judge_explain_line(j, pod, c.line);
		f.is_effect = read_failure(c.line) != FAILURE_NONE && is_network_blamed(j);
	}
	if (why.text != NULL)
		judge_report_pod(j, pod, judge_because(j, f, why));
	return why.text != NULL;
}

void judge_limits(struct judge *j, const struct value *pod)
{
	const struct value *counters = value_get_key(&j->running, metadata_uid_bytes(pod));
	const long long throttled = judge_number(counters, "throttled");
	struct finding f = { CHECK_PodLimited };

	/* A Job may well use all that it gets. */
	if (value_is(value_get(metadata_controller(pod), "kind"), "Job") ||
	    !judge_is_settled(j, pod))
		return;
	if (judge_number(counters, "memoryKills") >= MEMORY_KILLS_MIN) {
		f.text = "runs, but processes in it have been killed for lack of memory";
		f.advice = "raise its memory limit";
	} else if (throttled >= THROTTLED_MIN &&
		   throttled * 100 >= judge_number(counters, "periods") * THROTTLED_PERCENT) {
		f.text = "is slow, because its CPU limit throttles it most of the time";
		f.advice = "raise or remove that limit";
	} else {
		return;
	}
	judge_report_pod(j, pod, f);
}

/* Manifests for other distributions name the address of their cluster DNS. */
static struct explanation explain_nameserver(const struct judge *j, const struct value *pod)
{
	static const char *const usual[] = { "10.43.0.10", "10.96.0.10", "10.152.183.10" };
	const struct value *first = value_at(value_path(pod, "spec.dnsConfig.nameservers"), 0);
	const char *own =
		judge_text(j, value_at(value_get(j->facts, "machines"), 0), "network.clusterDNS");

	if (own[0] == '\0' || !value_is(value_path(pod, "spec.dnsPolicy"), "None"))
		return UNEXPLAINED;
	for (size_t i = 0; i < ARRAY_SIZE(usual); i++)
		if (value_is(first, usual[i]) && strstr(own, usual[i]) == NULL)
			return EXPLAINED(j, "correct it, or use the dnsPolicy ClusterFirst",
					 "its dnsConfig names %s, but the cluster DNS is at %s",
					 usual[i], own);
	return UNEXPLAINED;
}

void judge_client(struct judge *j, const struct value *pod)
{
	const struct finding f = { CHECK_PodIsolated, .text = "cannot reach a server" };
	const char *owner = judge_text(j, metadata_controller(pod), "uid");
	struct explanation why;

	/* One pod stands for the others of its controller. */
	if (!judge_knows_all_pods(j) || !judge_is_settled(j, pod) ||
	    (owner[0] != '\0' && judge_is_blamed(j, "client", owner)))
		return;
	judge_blame(j, "client", owner);
	judge_references(j, pod);
	if (judge_log(j, pod))
		return;
	why = explain_hanging(j, pod);
	if (why.text == NULL || explain_is(why, EXPLAIN_UNUSED_ADDRESS))
		why = explain_settings(j, pod, FAILURE_NONE);
	if (why.text == NULL)
		why = explain_nameserver(j, pod);
	if (why.text != NULL)
		judge_report_pod(j, pod, judge_because(j, f, why));
}
