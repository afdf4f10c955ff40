/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: indexes the facts, and runs the judges from the masters down to the Ingresses. A judge blames
 * what it finds broken. Later ones then mark what they find there as an effect, or say nothing if
 * their evidence is worthless, such as a probe to a dead node. [fields: unchecked]
 */
#include "health/judge.h"

#include "api/machinery/timestamp.h"
#include "base/cause/cause.h"
#include "health/process/coverage.h"
#include "health/workloads/kubernetes_adapter.h"

/* Sums of the numbers that machines report cannot overflow, nor can seconds as milliseconds. */
#define NUMBER_MAX (INT64_MAX / 4096)

/* ---- findings ---- */

void judge_add(struct judge *j, struct finding f)
{
	struct finding *added;

	f.is_effect |= j->finds_effects && f.level != FINDING_SKIPPED;
	if (f.resource == NULL)
		f.quotes = QUOTES_CLUSTER;
	health_findings_add(j->a, &j->found, f);
	added = &j->found.items[j->found.count - 1];
	if (check_rows[f.check].about != ABOUT_OBJECT && added->machine[0] != '\0' &&
	    judge_find(j, "nodes", "", added->where) != NULL)
		added->resource = "nodes";
	if (f.level == FINDING_ERROR && !f.is_effect)
		value_set(j->a, &j->blamed, added->subject, value_bool(true));
}

struct explanation judge_explain_cause(const struct cause *cause)
{
	if (cause == NULL)
		return UNEXPLAINED;
	return (struct explanation){ cause->text, cause->remedy };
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

bool judge_is_unfit(const struct judge *j, const char *node)
{
	return judge_is_blamed(j, "node", node) || judge_is_blamed(j, "network of", node);
}

const char *judge_describe(const struct judge *j, const char *advice, const char *resource,
			   const struct value *object)
{
	const char *ns = metadata_namespace(j->a, object);

	return arena_printf(j->a, "%s; see 'kubectl describe %s %s%s%s'", advice, resource,
			    metadata_name(j->a, object), ns[0] != '\0' ? " -n " : "", ns);
}

/* ---- facts ---- */

const struct value *judge_list(const struct judge *j, const char *resource)
{
	return value_get(value_get(j->facts, "objects"), resource);
}

bool judge_knows_all_pods(const struct judge *j)
{
	return judge_list(j, "pods") != NULL && !value_true(value_get(j->facts, "lacksWellPods"));
}

/* Lookups run in nested loops, so they leave nothing in the arena. */
const struct value *judge_list_in(const struct judge *j, const char *resource, const char *ns)
{
	scoped_free char *key = mem_printf("%s %s", resource, ns);

	return value_get(&j->namespaces, key);
}

const struct value *judge_find(const struct judge *j, const char *resource, const char *ns,
			       const char *name)
{
	scoped_free char *key = mem_printf("%s %s/%s", resource, ns, name);

	return value_get(&j->names, key);
}

const struct value *judge_find_anywhere(const struct judge *j, const char *resource,
					const char *name)
{
	scoped_free char *key = mem_printf("%s %s", resource, name);

	return value_get(&j->homes, key);
}

bool judge_lacks_namespace(const struct judge *j, const char *ns)
{
	return unjudged_has_namespace(value_get(j->facts, "unjudged"), BYTES_STR(ns));
}

bool judge_is_missing(const struct judge *j, const char *resource, const char *ns, const char *name)
{
	const struct value *listed = value_get(value_get(j->facts, "listedIn"), resource);

	if (listed != NULL && value_get(listed, ns) == NULL)
		return false;
	return judge_list(j, resource) != NULL && !judge_lacks_namespace(j, ns) &&
	       judge_find(j, resource, ns, name) == NULL;
}

const struct value *judge_find_named(const struct value *list, const char *name)
{
	VALUE_FOR(item, list)
		if (value_is(value_get(item, "name"), name))
			return item;
	return NULL;
}

const struct value *judge_endpoints(const struct judge *j, const char *service, const char *state)
{
	return value_get(value_get(&j->endpoints, service), state);
}

/* An EndpointSlice may name any uid, also that of a pod in another namespace. */
const struct value *judge_find_target(const struct judge *j, const char *service,
				      const struct value *endpoint)
{
	const struct value *pod =
		value_get_key(&j->pods, value_bytes(value_path(endpoint, "targetRef.uid")));

	return bytes_eq(metadata_namespace_bytes(pod), BYTES(service, strcspn(service, "/")))
		       ? pod
		       : NULL;
}

const struct value *judge_event(const struct judge *j, const struct value *object)
{
	return value_get_key(&j->events, metadata_uid_bytes(object));
}

const struct value *judge_event_about(const struct judge *j, const struct value *object,
				      const struct value *container, const char *topic)
{
	scoped_free char *key = mem_printf("%.*s {%.*s} %s", BYTES_ARGS(metadata_uid_bytes(object)),
					   BYTES_ARGS(value_get_bytes(container, "name")), topic);

	return value_get(&j->container_events, key);
}

const char *judge_text(const struct judge *j, const struct value *v, const char *path)
{
	return value_cstr(j->a, value_path(v, path));
}

long long judge_number(const struct value *v, const char *path)
{
	return max(min(value_integer(value_path(v, path)), NUMBER_MAX), -NUMBER_MAX);
}

int64_t judge_age_ms(const struct judge *j, const struct value *v, const char *path)
{
	const struct bytes text = value_bytes(value_path(v, path));
	scoped_err struct err *e = NULL;
	struct timestamp t;

	if (text.len == 0)
		return -1;
	e = timestamp_parse(text, false, &t);
	return e == NULL ? j->now_ms - t.seconds * 1000 : -1;
}

bool judge_is_old(const struct judge *j, const struct value *v, const char *path)
{
	return judge_age_ms(j, v, path) >= max(judge_number(j->facts, "graceMs"), 0LL);
}

bool judge_is_settled(const struct judge *j, const struct value *object)
{
	return judge_is_old(j, object, "metadata.creationTimestamp");
}

bool judge_is_within(const struct judge *j, const struct value *v, const char *path, int64_t ms)
{
	return !value_empty(value_path(v, path)) && judge_age_ms(j, v, path) < ms;
}

const struct selector *judge_read_selector(struct arena *a, const struct value *selector)
{
	const struct value everything = value_object();
	struct selector *parsed = NULL;
	scoped_err struct err *e = selector_of_guard(a, selector ?: &everything, &parsed);

	return e == NULL ? parsed : NULL;
}

bool judge_selects(const struct judge *j, const struct value *selector, const struct value *object)
{
	scoped_arena a = { 0 };

	return selector_match_labels(judge_read_selector(&a, selector), metadata_labels(object));
}

bool judge_has_labels(const struct value *wanted, const struct value *labels)
{
	for (size_t i = 0; i < value_member_count(wanted); i++) {
		const struct member *m = value_member_at(wanted, i);
		const struct value *label = value_get_key(labels, member_key(m));

		if (label == NULL || !bytes_eq(value_bytes(&m->value), value_bytes(label)))
			return false;
	}
	return true;
}

bool judge_probe_failed(const struct value *probe)
{
	const struct value *result = value_get(probe, "result");

	return result != NULL && !value_is(result, "ok") && !value_is(result, "unsupported") &&
	       !value_is(result, "foreign");
}

const struct value *judge_find_probe(const struct value *machine, const char *type,
				     const char *target)
{
	VALUE_FOR(probe, value_get(machine, "probes"))
		if (value_is(value_get(probe, "type"), type) &&
		    value_is(value_get(probe, "target"), target))
			return probe;
	return NULL;
}

/* ---- indexes ---- */

static void keep_newest(struct judge *j, struct value *index, const char *key,
			const struct value *event)
{
	if (strcmp(judge_text(j, event, "lastTimestamp"),
		   judge_text(j, value_get(index, key), "lastTimestamp")) >= 0)
		value_set(j->a, index, key, *event);
}

bool judge_is_foreign_event(const struct value *event)
{
	const struct bytes about = value_bytes(value_path(event, "involvedObject.namespace"));
	const struct bytes own = metadata_namespace_bytes(event);

	return about.len > 0 && own.len > 0 && !bytes_eq(about, own);
}

static void index_events(struct judge *j)
{
	VALUE_FOR(event, judge_list(j, "events")) {
		const struct value *reason = value_get(event, "reason");
		const char *uid = judge_text(j, event, "involvedObject.uid");
		const char *container =
			strchr(judge_text(j, event, "involvedObject.fieldPath"), '{');
		const char *probe = kubernetes_failed_probe(value_get_bytes(event, "message"));

		if (uid[0] == '\0' || value_is(value_get(event, "type"), "Normal") ||
		    judge_is_foreign_event(event))
			continue;
		keep_newest(j, &j->container_events,
			    arena_printf(j->a, "%s %s %s", uid, container ?: "{}",
					 probe ?: value_cstr(j->a, reason)),
			    event);
		/* These are repeated, and would hide the event with the cause. */
		if (!value_is(reason, "BackOff") && !value_is(reason, "DNSConfigForming"))
			keep_newest(j, &j->events, uid, event);
	}
}

static void index_address(struct judge *j, const char *resource, const char *address,
			  const struct value *object)
{
	if (address[0] != '\0')
		value_set(j->a, &j->addresses, arena_printf(j->a, "%s %s", resource, address),
			  *object);
}

static void index_addresses(struct judge *j)
{
	VALUE_FOR(service, judge_list(j, "services")) {
		VALUE_FOR(address, value_path(service, "spec.clusterIPs"))
			index_address(j, "services", value_cstr(j->a, address), service);
		VALUE_FOR(entry, value_path(service, "status.loadBalancer.ingress"))
			if (health_is_announced(service, entry))
				index_address(j, "balancers", judge_text(j, entry, "ip"), service);
	}
	VALUE_FOR(pod, judge_list(j, "pods"))
		if (!value_true(value_path(pod, "spec.hostNetwork")))
			VALUE_FOR(entry, value_path(pod, "status.podIPs"))
				index_address(j, "pods", judge_text(j, entry, "ip"), pod);
}

/* A node is believed only about its own pods. */
static void index_running(struct judge *j, const struct value *machine)
{
	const struct value *pods = value_get(machine, "pods");
	const char *node = judge_text(j, machine, "name");

	for (size_t i = 0; i < value_member_count(pods); i++) {
		const struct member *m = value_member_at(pods, i);

		if (value_is(value_path(value_get_key(&j->pods, member_key(m)), "spec.nodeName"),
			     node))
			value_set_key(j->a, &j->running, member_key(m), m->value);
	}
}

static void index_object(struct judge *j, const char *resource, const struct value *object)
{
	const char *group = arena_printf(j->a, "%s %s", resource, metadata_namespace(j->a, object));
	const struct value *owner = metadata_controller(object);
	const bool is_pod = strcmp(resource, "pods") == 0;

	value_set(j->a, &j->names, arena_printf(j->a, "%s/%s", group, metadata_name(j->a, object)),
		  *object);
	value_append(j->a, value_need_list(j->a, &j->namespaces, group), *object);
	if (is_pod)
		value_set(j->a, &j->pods, metadata_uid(j->a, object), *object);
	else
		value_set(j->a, &j->homes,
			  arena_printf(j->a, "%s %s", resource, metadata_name(j->a, object)),
			  *object);
	if (owner != NULL && is_pod)
		value_append(j->a, value_need_list(j->a, &j->owned, health_name_log(j->a, object)),
			     *object);
}

static void index_facts(struct judge *j)
{
	static const char *const outlines[] = { "ConfigMap", "Secret", "ServiceAccount" };

	j->endpoints = health_index_endpoints(j->a, j->facts);
	index_events(j);
	judge_index_logs(j);
	for (size_t i = 0; i < health_list_count; i++) {
		if (strcmp(health_lists[i].resource, "events") == 0)
			continue;
		VALUE_FOR(object, judge_list(j, health_lists[i].name))
			index_object(j, health_lists[i].name, object);
	}
	for (size_t i = 0; i < ARRAY_SIZE(outlines); i++)
		VALUE_FOR(object, judge_list(j, outlines[i]))
			index_object(j, outlines[i], object);
	index_addresses(j);
	VALUE_FOR(machine, value_get(j->facts, "machines"))
		index_running(j, machine);
}

/* ---- all of them ---- */

static void judge_gaps(struct judge *j)
{
	const struct value *unjudged = value_get(j->facts, "unjudged");

	for (size_t i = 0; i < value_member_count(unjudged); i++)
		judge_add(j, unjudged_describe(j->a, value_member_at(unjudged, i)));
	VALUE_FOR(list, value_get(j->facts, "unread"))
		JUDGE(j, APIRefuses, ERROR, judge_text(j, list, "name"),
		      "cannot be listed, and were not examined",
		      "use an administrator's kubeconfig, and check the load of the masters",
		      judge_text(j, list, "error"));
	VALUE_FOR(name, value_get(j->facts, "tooMany"))
		JUDGE(j, ObjectsNotExamined, SKIPPED, value_cstr(j->a, name),
		      "there are too many for a master to examine them all", "run 'tripod doctor'");
	if (value_member_count(value_get(j->facts, "secrets")) >= health_secrets_max(j->facts))
		JUDGE(j, ObjectsNotExamined, SKIPPED, "secrets",
		      "there are too many to examine the certificates of all Ingresses",
		      "watch them by other means, such as the metrics of cert-manager");
	VALUE_FOR(name, value_get(j->facts, "leftOut"))
		JUDGE(j, NodeNotExamined, SKIPPED, value_cstr(j->a, name),
		      "there are too many machines for one run",
		      "choose them with 'tripod doctor --node'");
}

static void judge_objects(struct judge *j)
{
	/* While writes are refused, no status is current. */
	j->finds_effects = judge_has_error(j, "store");
	judge_deletions(j);
	judge_volumes(j);
	judge_storage_use(j);
	judge_copy_protection(j);
	judge_access(j);
	judge_policies(j);
	judge_workloads(j);
	judge_pods(j);
	judge_services(j);
	judge_exposure(j);
	judge_balancers(j);
	judge_acme(j);
	judge_ingresses(j);
	judge_traffic(j);
	judge_unread_objects(j);
	judge_events(j);
	if (j->effort->has_skipped_comparisons)
		JUDGE(j, ObjectsNotExamined, SKIPPED, "selectors",
		      "NetworkPolicies and PodDisruptionBudgets have too many to compare them all "
		      "with the pods",
		      "look for very large ones, and check the others with 'kubectl describe'");
}

static struct judge begin_judging(struct arena *a, const struct value *facts)
{
	struct judge j = { .a = a, .facts = facts, .now_ms = judge_number(facts, "nowMs") };

	j.blamed = j.ports = j.events = j.container_events = value_object();
	j.pods = j.owned = j.names = j.namespaces = value_object();
	j.homes = j.addresses = j.running = j.last_words = value_object();
	j.completions = j.certified = value_object();
	j.effort = ARENA_NEW(a, struct judge_effort);
	j.effort->ns = BYTES("", 0);
	j.effort->searches.shares = j.effort->comparisons.shares = value_object();
	index_facts(&j);
	return j;
}

struct findings health_judge(struct arena *a, const struct value *facts)
{
	struct judge j = begin_judging(a, facts);

	judge_clocks(&j);
	judge_store(&j);
	judge_masters(&j);
	judge_elections(&j);
	judge_files(&j);
	if (!value_true(value_path(facts, "status.hasLeader"))) {
		JUDGE(&j, NodeNotExamined, SKIPPED, NULL,
		      "machines, network and workloads can be examined only through a master with "
		      "a leader",
		      "'tripod check' examines a machine without the cluster");
		return j.found;
	}
	judge_gaps(&j);
	judge_addresses(&j);
	judge_nodes(&j);
	judge_network(&j);
	judge_node_services(&j);
	judge_extensions(&j);
	judge_objects(&j);
	return j.found;
}
