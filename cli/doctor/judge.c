/* SPDX-License-Identifier: Apache-2.0 */
/* step: runs the judges of `tripod doctor`, and merges their verdicts. [fields: unchecked] */
#include "cli/doctor/judge.h"

#include "api/machinery/timestamp.h"
#include "daemon/client/terminal.h"

#define NAMES_MAX  4
#define DETAIL_MAX 600

static const char *const level_names[] = { "error", "warning", "skipped" };

const char *doctor_join_names(struct arena *a, const struct value *names)
{
	const size_t count = value_count(names);
	const char *text = value_cstr(a, value_at(names, 0));

	for (size_t i = 1; i < min(count, (size_t)NAMES_MAX); i++)
		text = arena_printf(a, "%s, %s", text, value_cstr(a, value_at(names, i)));
	return count <= NAMES_MAX ? text
				  : arena_printf(a, "%s and %zu more", text, count - NAMES_MAX);
}

/* Messages of others quote URLs, whose login, path and query may be secrets. Only the hosts stay. */
static const char *hide_in_urls(struct arena *a, const char *text)
{
	scoped_buf out = { 0 };

	for (const char *mark; (mark = strstr(text, "://")) != NULL;) {
		const char *url = mark + strlen("://"), *end = url + strcspn(url, " \n\"");
		const char *path = url + strcspn(url, " \n\"/?#");
		const char *at = memrchr(url, '@', (size_t)(end - url));
		const char *host = at != NULL ? at + 1 : url;

		buf_add(&out, text, (size_t)(url - text));
		if (url[0] == '/') /* A file or socket of the machine. */
			buf_add(&out, url, (size_t)(end - url));
		else if (host > path) /* Either the password has a slash, or the path has an '@'. */
			buf_add_str(&out, "(hidden)");
		else
			buf_printf(&out, "%.*s%s", (int)(path - host), host,
				   path < end ? "/(hidden)" : "");
		text = end;
	}
	buf_add_str(&out, text);
	return arena_text(a, buf_bytes(&out));
}

void judge_add(struct judge *j, struct verdict v)
{
	const char *key =
		arena_printf(j->a, "%d\n%s\n%s\n%s", v.level, v.subject, v.text, v.cause ?: "");
	struct value *finding = value_get(&j->findings, key);

	if (finding == NULL)
		finding = value_set(
			j->a, &j->findings, key,
			OBJECT_OF(j->a, { "level", value_str(level_names[v.level]) },
				  { "subject", value_str(v.subject) }, { "where", value_list() },
				  { "text", value_str(hide_in_urls(j->a, v.text)) },
				  { "detail",
				    value_str(arena_printf(j->a, "%.*s", DETAIL_MAX,
							   hide_in_urls(j->a, v.detail ?: ""))) },
				  { "advice", value_str(v.advice ?: "") }));
	if (v.where != NULL && !value_list_has(value_get(finding, "where"), BYTES_STR(v.where)))
		value_append(j->a, value_get(finding, "where"), value_str(v.where));
	if (v.level == VERDICT_ERROR)
		value_set(j->a, &j->blamed, v.subject, value_bool(true));
}

void judge_blame(struct judge *j, const char *kind, const char *name)
{
	value_set(j->a, &j->blamed, arena_printf(j->a, "%s %s", kind, name), value_bool(true));
}

bool judge_is_blamed(const struct judge *j, const char *kind, const char *name)
{
	return judge_has_error(j, arena_printf(j->a, "%s %s", kind, name));
}

bool judge_has_error(const struct judge *j, const char *subject)
{
	return value_get(&j->blamed, subject) != NULL;
}

const struct value *judge_list(const struct judge *j, const char *resource)
{
	return value_get(value_get(j->facts, "objects"), resource);
}

const struct value *judge_find_named(const struct value *list, const char *name)
{
	VALUE_FOR(item, list)
		if (value_is(value_get(item, "name"), name))
			return item;
	return NULL;
}

const char *judge_text(const struct judge *j, const struct value *v, const char *path)
{
	return value_cstr(j->a, value_path(v, path));
}

long long judge_number(const struct value *v, const char *path)
{
	return value_integer(value_path(v, path));
}

bool judge_is_old(const struct judge *j, const struct value *v, const char *path)
{
	struct timestamp t;
	scoped_err struct err *e = timestamp_parse(BYTES_STR(judge_text(j, v, path)), false, &t);

	return e == NULL && t.seconds * 1000 + judge_number(j->facts, "graceMs") <= j->now_ms;
}

const struct value *judge_event(const struct judge *j, const struct value *object)
{
	return value_get(&j->events, metadata_uid(j->a, object));
}

const char *judge_describe(const struct judge *j, const char *advice, const char *resource,
			   const struct value *object)
{
	const char *ns = metadata_namespace(j->a, object);

	return arena_printf(j->a, "%s; see 'kubectl describe %s %s%s%s'", advice, resource,
			    metadata_name(j->a, object), ns[0] != '\0' ? " -n " : "", ns);
}

bool judge_probe_failed(const struct value *probe)
{
	const struct value *result = value_get(probe, "result");

	return result != NULL && !value_is(result, "ok") && !value_is(result, "unsupported") &&
	       !value_is(result, "foreign");
}

static void index_events(struct judge *j)
{
	VALUE_FOR(event, judge_list(j, "events")) {
		const char *uid = judge_text(j, event, "involvedObject.uid");

		if (strcmp(judge_text(j, event, "lastTimestamp"),
			   judge_text(j, value_get(&j->events, uid), "lastTimestamp")) >= 0)
			value_set(j->a, &j->events, uid, *event);
	}
}

static void judge_gaps(struct judge *j)
{
	VALUE_FOR(list, value_get(j->facts, "unread"))
		JUDGE(j, ERROR, "API", judge_text(j, list, "name"),
		      "cannot be listed, and were not examined",
		      "use an administrator's kubeconfig, and check the load of the masters",
		      judge_text(j, list, "error"));
	VALUE_FOR(name, value_get(j->facts, "leftOut"))
		JUDGE(j, SKIPPED, "node", value_cstr(j->a, name),
		      "there are too many machines for one run", "choose them with --node");
}

struct value doctor_judge(struct arena *a, const struct value *facts)
{
	struct judge j = { a,
			   facts,
			   judge_number(facts, "nowMs"),
			   value_object(),
			   value_object(),
			   doctor_index_endpoints(a, facts),
			   value_object(),
			   value_object() };
	struct value report =
		OBJECT_OF(a, { "findings", value_list() }, { "skipped", value_list() });

	index_events(&j);
	VALUE_FOR(pod, judge_list(&j, "pods"))
		value_set(a, &j.pods, metadata_uid(a, pod), *pod);
	judge_clocks(&j);
	judge_masters(&j);
	judge_files(&j);
	if (value_true(value_path(facts, "status.hasLeader"))) {
		judge_gaps(&j);
		judge_nodes(&j);
		judge_network(&j);
		judge_webhooks(&j);
		if (!judge_has_error(&j, "store")) { /* Otherwise no status is current. */
			judge_objects(&j);
			judge_pods(&j);
			judge_services(&j);
		}
	} else {
		JUDGE(&j, SKIPPED, "node", NULL,
		      "machines, network and workloads can be examined only through a master with "
		      "a leader",
		      "'tripod check' examines a machine without the cluster");
	}
	for (size_t level = 0; level < ARRAY_SIZE(level_names); level++)
		for (size_t i = 0; i < value_member_count(&j.findings); i++)
			if (value_is(value_get(&value_member_at(&j.findings, i)->value, "level"),
				     level_names[level]))
				value_append(a,
					     value_get(&report, level == VERDICT_SKIPPED
									? "skipped"
									: "findings"),
					     value_member_at(&j.findings, i)->value);
	return report;
}
