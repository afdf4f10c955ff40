/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validation of the status of a pod. A terminated container can only run again if the restart
 * policy allows it.
 */
#include "api/server/strategy/core/pod_rules.h"
#include "base/ip.h"

static void check_pod_conditions(struct field_errors *e, const struct value *list)
{
	static const char *const system[] = { "PodScheduled", "Ready", "Initialized", NULL };

	for (EACH(i, list)) {
		const struct value *c = value_at(list, i),
				   *generation = value_get(c, "observedGeneration");
		struct bytes type = value_get_bytes(c, "type");
		const struct field_path *p = AT(ROOT("status.conditions"), i);

		if (value_integer(generation) < 0)
			bad_value(e, IN(p, "observedGeneration"), generation,
				  "must be a non-negative integer");
		if (!text_in(type, system))
			check_text(e, IN(p, "Type"), type, FORMAT_LABEL_KEY);
	}
}

/* ---- transitions ---- */

/* A restart rule of one container can restart all of them (KEP-5532). */
static bool can_restart_all(const struct value *spec)
{
	static const char *const lists[] = { "initContainers", "containers" };

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_get(spec, lists[l]);

		for (EACH(i, list)) {
			const struct value *rules =
				value_get(value_at(list, i), "restartPolicyRules");

			for (EACH(j, rules)) {
				if (value_is(value_get(value_at(rules, j), "action"),
					     "RestartAllContainers"))
					return true;
			}
		}
	}
	return false;
}

/* Returns true if a restart rule of the container applies to the exit code. */
static bool rules_restart(const struct value *container, int64_t code)
{
	const struct value *rules = value_get(container, "restartPolicyRules");

	for (EACH(i, rules)) {
		const struct value *codes = value_get(value_at(rules, i), "exitCodes"),
				   *values = value_get(codes, "values");
		bool listed = false;

		for (EACH(j, values))
			listed = listed || value_integer(value_at(values, j)) == code;
		if (value_is(value_get(codes, "operator"), "In") ? listed : !listed)
			return true;
	}
	return false;
}

/* With restartPolicy Always, init containers run again, too: in a new sandbox after a reboot. */
static bool can_restart(const struct value *spec, const struct value *container, int64_t code)
{
	const struct value *own = value_get(container, "restartPolicy");
	const struct value *policy = own != NULL ? own : value_get(spec, "restartPolicy");

	if (container == NULL)
		return false;
	if (rules_restart(container, code))
		return true;
	return value_is(policy, "Always") || (value_is(policy, "OnFailure") && code != 0);
}

static void check_transitions(struct field_errors *e, const struct value *pod,
			      const struct value *old, const char *statuses, const char *containers)
{
	const struct value *before = value_get(value_get(old, "status"), statuses),
			   *after = value_get(value_get(pod, "status"), statuses);
	const struct value *spec = value_get(old, "spec");
	struct value unfinished = value_object(); /* By name, which may repeat. */

	if (containers != NULL && can_restart_all(spec))
		return;
	VALUE_FOR(status, after) {
		if (value_path(status, "state.terminated") == NULL)
			text_once(e->arena, &unfinished, value_get_bytes(status, "name"));
	}
	for (EACH(i, before)) {
		const struct value *name = value_get(value_at(before, i), "name");
		const struct value *terminated =
			value_path(value_at(before, i), "state.terminated");
		int64_t code = value_integer(value_get(terminated, "exitCode"));

		if (terminated == NULL || value_get_key(&unfinished, value_bytes(name)) == NULL)
			continue;
		if (containers != NULL && can_restart(spec,
						      list_seek(e, value_get(spec, containers),
								"name", value_bytes(name)),
						      code))
			continue;
		bad_forbidden(e, IN(AT(IN(ROOT("status"), statuses), i), "state"),
			      "may not be transitioned to non-terminated state");
	}
}

/* ---- addresses, claims ---- */

static void check_ips(struct field_errors *e, const struct field_path *p, const struct value *list)
{
	size_t families[2] = { 0 };

	for (EACH(i, list)) {
		struct bytes text = value_get_bytes(value_at(list, i), "ip");
		struct ip ip;

		check_text(e, AT(p, i), text, FORMAT_IP);
		if (ip_parse_sloppy(text, &ip))
			families[ip_is_v6(&ip)]++;
	}
	if (value_count(list) > 1 && (families[0] > 1 || families[1] > 1))
		bad_value(e, p, list, "may specify no more than one IP for each IP family");
}

static void check_claim_statuses(struct field_errors *e, const struct value *pod)
{
	const struct value *list = value_path(pod, "status.resourceClaimStatuses"),
			   *claims = value_path(pod, "spec.resourceClaims");

	for (EACH(i, list)) {
		const struct value *item = value_at(list, i), *name = value_get(item, "name");
		const struct field_path *p = AT(ROOT("status.resourceClaimStatuses"), i);

		if (list_seek(e, claims, "name", value_bytes(name)) == NULL)
			bad_text(e, IN(p, "name"), value_bytes(name),
				 "must match the name of an entry in `spec.resourceClaims`");
		if (list_seek(e, list, "name", value_bytes(name)) != item)
			bad_duplicate(e, IN(p, "name"), name);
		if (value_get(item, "resourceClaimName") != NULL)
			check_text(e, IN(p, "resourceClaimName"),
				   value_get_bytes(item, "resourceClaimName"),
				   FORMAT_DNS1123_SUBDOMAIN);
	}
}

static void check_mapping(struct field_errors *e, const struct field_path *p,
			  const struct value *mapping, const struct value *spec)
{
	struct bytes name = value_get_bytes(mapping, "containerName"),
		     resource = value_get_bytes(mapping, "resourceName");
	const struct value *container = list_seek(e, value_get(spec, "containers"), "name", name);

	if (container == NULL)
		container = list_seek(e, value_get(spec, "initContainers"), "name", name);
	if (container == NULL)
		bad_text(e, IN(p, "containerName"), name, "must name a container of the pod");
	else if (value_get_key(value_path(container, "resources.requests"), resource) == NULL)
		bad_text(e, IN(p, "resourceName"), resource,
			 "must name a resource that the container requests");
	check_text(e, IN(p, "requestName"), value_get_bytes(mapping, "requestName"),
		   FORMAT_DNS1123_LABEL);
}

static void check_mappings_once(struct field_errors *e, const struct field_path *p,
				const struct value *mappings)
{
	struct arena *a = e->arena;
	struct value seen = value_object();

	for (EACH(i, mappings)) {
		const struct value *one = value_at(mappings, i);
		const char *key =
			arena_printf(a, "%s\n%s\n%s", value_get_cstr(a, one, "containerName"),
				     value_get_cstr(a, one, "resourceName"),
				     value_get_cstr(a, one, "requestName"));

		if (!text_once(a, &seen, BYTES_STR(key)))
			bad_duplicate(e, IN(AT(p, i), "requestName"),
				      text_or_empty(value_get(one, "requestName")));
	}
}

static void check_extended_claim(struct field_errors *e, const struct value *pod)
{
	const struct value *claim = value_path(pod, "status.extendedResourceClaimStatus"),
			   *mappings = value_get(claim, "requestMappings");
	const struct field_path *p = ROOT("status.extendedResourceClaimStatus");

	if (claim == NULL)
		return;
	check_required(e, p, claim, "requestMappings");
	for (EACH(i, mappings))
		check_mapping(e, AT(IN(p, "requestMappings"), i), value_at(mappings, i),
			      value_get(pod, "spec"));
	check_mappings_once(e, IN(p, "requestMappings"), mappings);
	check_required_format(e, p, claim, "resourceClaimName", FORMAT_DNS1123_SUBDOMAIN);
}

static void check_users(struct field_errors *e, const struct value *pod)
{
	static const char *const lists[] = { "containerStatuses", "initContainerStatuses",
					     "ephemeralContainerStatuses" };
	static const char *const ids[] = { "uid", "gid" };
	bool windows = value_is(value_path(pod, "spec.os.name"), "windows");

	for (size_t list = 0; list < ARRAY_SIZE(lists); list++) {
		const struct value *statuses = value_get(value_get(pod, "status"), lists[list]);

		for (EACH(i, statuses)) {
			const struct value *user = value_path(value_at(statuses, i), "user.linux"),
					   *groups = value_get(user, "supplementalGroups");
			const struct field_path *p =
				IN(IN(AT(IN(ROOT("status"), lists[list]), i), "user"), "linux");

			if (user == NULL)
				continue;
			if (windows) {
				bad_forbidden(e, p, "cannot be set for a windows pod");
				continue;
			}
			for (size_t j = 0; j < ARRAY_SIZE(ids); j++)
				check_range(e, p, user, ids[j], 0, INT32_MAX);
			for (EACH(j, groups)) {
				int64_t id = value_integer(value_at(groups, j));

				if (id < 0 || id > INT32_MAX)
					bad_int(e, AT(IN(p, "supplementalGroups"), j), id,
						"must be between 0 and 2147483647, inclusive");
			}
		}
	}
}

static void check_nominated(struct field_errors *e, const struct value *pod,
			    const struct value *old)
{
	const struct value *name = value_path(pod, "status.nominatedNodeName"),
			   *before = value_path(old, "status.nominatedNodeName");
	const struct field_path *p = ROOT("status.nominatedNodeName");

	if (value_empty(name) || bytes_eq(value_bytes(name), value_bytes(before)))
		return;
	check_text(e, p, value_bytes(name), FORMAT_DNS1123_SUBDOMAIN);
	if (!value_empty(value_path(pod, "spec.nodeName")))
		bad_forbidden(e, p, "may not be set on pods that are already bound to a node");
}

void validate_pod_status(const struct value *object, const struct value *old,
			 struct field_errors *e)
{
	const struct value *status = value_get(object, "status"),
			   *generation = value_get(status, "observedGeneration");
	const struct value *hosts = value_get(status, "hostIPs"),
			   *host = value_get(value_at(hosts, 0), "ip");

	check_object_meta_update(e, object, old);
	check_pod_annotation_changes(e, object, old);
	check_pod_conditions(e, value_get(status, "conditions"));
	if (!bytes_eq(value_bytes(value_path(object, "spec.nodeName")),
		      value_bytes(value_path(old, "spec.nodeName"))))
		bad_forbidden(e, ROOT("status.nodeName"), "may not be changed directly");
	check_nominated(e, object, old);
	if (value_integer(generation) < 0)
		bad_value(e, ROOT("status.observedGeneration"), generation,
			  "must be a non-negative integer");
	check_immutable_text(e, ROOT("status.qosClass"), value_get(status, "qosClass"),
			     value_path(old, "status.qosClass"));
	check_transitions(e, object, old, "containerStatuses", "containers");
	check_transitions(e, object, old, "initContainerStatuses", "initContainers");
	check_transitions(e, object, old, "ephemeralContainerStatuses", NULL);
	check_claim_statuses(e, object);
	check_extended_claim(e, object);
	check_ips(e, ROOT("status.podIPs"), value_get(status, "podIPs"));
	if (value_count(hosts) > 0 &&
	    !bytes_eq(value_bytes(host), value_get_bytes(status, "hostIP")))
		bad_text(e, ROOT("status.hostIPs[0].ip"), value_bytes(host),
			 "must be equal to `hostIP`");
	check_ips(e, ROOT("status.hostIPs"), hosts);
	check_users(e, object);
}
