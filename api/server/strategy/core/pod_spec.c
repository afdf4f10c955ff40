/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validation of PodSpec, in the order of ValidatePodSpec in Kubernetes. Parts have their own
 * files (pod_rules.h).
 */
#include "api/server/strategy/core/pod_resources.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/resource_rules.h"

static void check_claims(struct pod_check *c, const struct field_path *p)
{
	static const char *const names[] = { "resourceClaimName", "resourceClaimTemplateName" };
	const struct value *list = value_get(c->spec, "resourceClaims");

	for (EACH(i, list)) {
		if (c->is_pod && is_mirror_pod(c->meta))
			bad_forbidden(c->e, ROOT("[]"),
				      "static pods do not support resource claims");
	}
	for (EACH(i, list)) {
		const struct value *claim = value_at(list, i), *name = value_get(claim, "name");
		const struct field_path *at = AT(p, i);

		if (value_empty(name))
			bad_required(c->e, IN(at, "name"), "");
		else if (list_seek(c->e, list, "name", value_bytes(name)) != claim)
			bad_duplicate(c->e, IN(at, "name"), name);
		else
			check_format(c->e, at, claim, "name", FORMAT_DNS1123_LABEL);
		if (value_get(claim, names[0]) != NULL && value_get(claim, names[1]) != NULL)
			bad_object(c->e, at, K8S_CORE_V1_POD_RESOURCE_CLAIM, true, claim,
				   "at most one of `resourceClaimName` or "
				   "`resourceClaimTemplateName` may be specified");
		if (value_get(claim, names[0]) == NULL && value_get(claim, names[1]) == NULL)
			bad_object(c->e, at, K8S_CORE_V1_POD_RESOURCE_CLAIM, true, claim,
				   "must specify one of: `resourceClaimName`, "
				   "`resourceClaimTemplateName`");
		for (size_t j = 0; j < ARRAY_SIZE(names); j++) {
			if (value_get(claim, names[j]) != NULL)
				check_text(c->e, IN(at, names[j]), value_get_bytes(claim, names[j]),
					   FORMAT_DNS1123_SUBDOMAIN);
		}
	}
}

/* ---- pod-level resources ---- */

static void check_above_containers(struct pod_check *c, const struct field_path *p,
				   const char *which)
{
	const struct value *own = value_get(value_get(c->spec, "resources"), which);
	struct amounts total = { .arena = c->e->arena };
	bool limits = strcmp(which, "limits") == 0;

	containers_total(&total, c->spec, which);
	for (EACH(i, own)) {
		struct bytes name = member_key(value_member_at(own, i));
		const struct quantity *sum = amounts_find(&total, name);
		struct quantity q = amount(&value_member_at(own, i)->value);

		if (sum != NULL && (!limits || resource_is_huge_pages(name)) &&
		    quantity_cmp(sum, &q) > 0)
			bad_value(c->e, KEY(IN(p, which), name), &value_member_at(own, i)->value,
				  "must be greater than or equal to aggregate container %s of %s",
				  which, arena_quantity_text(c->e->arena, sum));
	}
}

static void check_container_limits(struct pod_check *c, const struct field_path *p)
{
	const struct value *own = value_path(c->spec, "resources.limits"),
			   *containers = value_get(c->spec, "containers");

	for (EACH(i, containers)) {
		const struct value *limits =
			value_path(value_at(containers, i), "resources.limits");

		for (EACH(j, limits)) {
			struct bytes name = member_key(value_member_at(limits, j));
			const struct value *whole = value_get_key(own, name),
					   *v = &value_member_at(limits, j)->value;

			if (whole != NULL && amount_cmp(v, whole) > 0)
				bad_value(c->e, IN(KEY(AT(IN(p, "containers"), i), name), "limits"),
					  v, "must be less than or equal to pod limits of %s",
					  value_cstr(c->e->arena, whole));
		}
	}
}

static void check_pod_resources(struct pod_check *c, const struct field_path *p)
{
	const struct value *own = value_get(c->spec, "resources");

	if (own == NULL)
		return;
	if (value_is(value_path(c->spec, "os.name"), "windows")) {
		bad_forbidden(c->e, p, "may not be set for a windows pod");
		return;
	}
	if (value_get(own, "claims") != NULL)
		bad_forbidden(c->e, IN(p, "claims"),
			      "claims may not be set for Resources at pod-level");
	check_resources(c->e, p, own, check_pod_resource_name,
			value_get(c->spec, "resourceClaims"));
	check_above_containers(c, p, "requests");
	check_above_containers(c, p, "limits");
	check_container_limits(c, p);
}

/* ---- network ---- */

static void check_host_network(struct pod_check *c, const struct field_path *p)
{
	const struct value *containers = value_get(c->spec, "containers");

	if (!value_true(value_get(c->spec, "hostNetwork")))
		return;
	for (EACH(i, containers)) {
		const struct value *ports = value_get(value_at(containers, i), "ports");

		for (EACH(j, ports)) {
			const struct value *host = value_get(value_at(ports, j), "hostPort");
			int64_t number = value_integer(host);

			if (number !=
				    value_integer(value_get(value_at(ports, j), "containerPort")) &&
			    (number != 0 || c->is_pod))
				bad_int(c->e,
					IN(AT(IN(AT(IN(p, "containers"), i), "ports"), j),
					   "hostPort"),
					number,
					"must match `containerPort` when `hostNetwork` is true");
		}
	}
}

static void check_searches(struct field_errors *e, const struct field_path *p,
			   const struct value *searches)
{
	size_t total = 0;

	if (value_count(searches) > 32)
		bad_value(e, p, searches, "must not have more than 32 search paths");
	for (EACH(i, searches))
		total += value_bytes(value_at(searches, i)).len + (i > 0);
	if (total > 2048)
		bad_value(e, p, searches,
			  "must not have more than 2048 characters (including spaces) in the "
			  "search list");
	for (EACH(i, searches)) {
		struct bytes t = value_bytes(value_at(searches, i));

		if (bytes_eq_str(t, "."))
			continue;
		if (t.len > 0 && t.data[t.len - 1] == '.')
			t.len--;
		check_text(e, AT(p, i), t, FORMAT_DNS1123_SUBDOMAIN_UNDERSCORE);
	}
}

static void check_dns(struct pod_check *c, const struct field_path *p)
{
	const struct value *config = value_get(c->spec, "dnsConfig"),
			   *servers = value_get(config, "nameservers");
	const struct value *options = value_get(config, "options");

	if (value_is(value_get(c->spec, "dnsPolicy"), "None")) {
		if (config == NULL)
			bad_required(c->e, p, "must provide `dnsConfig` when `dnsPolicy` is None");
		else if (value_count(servers) == 0)
			bad_required(c->e, IN(p, "nameservers"),
				     "must provide at least one DNS nameserver when `dnsPolicy` is "
				     "None");
	}
	if (value_count(servers) > 3)
		bad_value(c->e, IN(p, "nameservers"), servers,
			  "must not have more than 3 nameservers");
	for (EACH(i, servers))
		check_text(c->e, AT(IN(p, "nameservers"), i), value_bytes(value_at(servers, i)),
			   FORMAT_IP);
	check_searches(c->e, IN(p, "searches"), value_get(config, "searches"));
	for (EACH(i, options)) {
		if (value_empty(value_get(value_at(options, i), "name")))
			bad_required(c->e, AT(IN(p, "options"), i), "must not be empty");
	}
}

static void check_aliases(struct field_errors *e, const struct field_path *p,
			  const struct value *aliases)
{
	for (EACH(i, aliases)) {
		const struct value *names = value_get(value_at(aliases, i), "hostnames");

		check_text(e, IN(AT(p, i), "ip"), value_get_bytes(value_at(aliases, i), "ip"),
			   FORMAT_IP);
		for (EACH(j, names))
			check_text(e, AT(IN(AT(p, i), "hostnames"), j),
				   value_bytes(value_at(names, j)), FORMAT_DNS1123_SUBDOMAIN);
	}
}

static void check_host_users(struct pod_check *c, const struct field_path *p)
{
	static const char *const shared[][2] = { { "hostNetwork", "hostNetwork" },
						 { "hostPID", "HostPID" },
						 { "hostIPC", "HostIPC" } };
	const struct value *users = value_get(c->spec, "hostUsers");

	if (users == NULL || value_true(users))
		return;
	for (size_t i = 0; i < ARRAY_SIZE(shared); i++) {
		if (value_true(value_get(c->spec, shared[i][0])))
			bad_forbidden(c->e, IN(p, shared[i][1]), "when `hostUsers` is false");
	}
	for (size_t list = 0; list < CONTAINER_LISTS; list++) {
		const char *name = container_visit_order[list];

		for (EACH(i, value_get(c->spec, name))) {
			if (value_count(value_get(value_at(value_get(c->spec, name), i),
						  "volumeDevices")) > 0)
				bad_forbidden(c->e, IN(AT(IN(p, name), i), "volumeDevices"),
					      "when `hostUsers` is false");
		}
	}
}

static void check_hostname_override(struct pod_check *c, const struct field_path *p)
{
	const struct value *name = value_get(c->spec, "hostnameOverride");

	if (name == NULL)
		return;
	if (value_true(value_get(c->spec, "setHostnameAsFQDN")))
		bad_forbidden(c->e, p, "may not be specified when setHostnameAsFQDN is true");
	if (value_true(value_get(c->spec, "hostNetwork")))
		bad_forbidden(c->e, p, "may not be specified when hostNetwork is true");
	if (value_bytes(name).len > 64)
		bad_too_long(c->e, p, 64);
	check_text(c->e, p, value_bytes(name), FORMAT_DNS1123_SUBDOMAIN);
}

/* ---- scheduling gates, overhead, env files ---- */

static void check_gates(struct pod_check *c, const struct field_path *p)
{
	const struct value *ready = value_get(c->spec, "readinessGates"),
			   *gates = value_get(c->spec, "schedulingGates");

	for (EACH(i, ready))
		check_text(c->e, IN(AT(IN(p, "readinessGates"), i), "conditionType"),
			   value_get_bytes(value_at(ready, i), "conditionType"), FORMAT_LABEL_KEY);
	for (EACH(i, gates)) {
		const struct value *name = value_get(value_at(gates, i), "name");

		check_text(c->e, AT(IN(p, "schedulingGates"), i), value_bytes(name),
			   FORMAT_LABEL_KEY);
		if (list_seek(c->e, gates, "name", value_bytes(name)) != value_at(gates, i))
			bad_duplicate(c->e, AT(IN(p, "schedulingGates"), i), name);
	}
}

static void check_overhead(struct pod_check *c, const struct field_path *p)
{
	const struct value *overhead = value_get(c->spec, "overhead");
	struct value as_limits = value_object();

	if (value_count(overhead) == 0)
		return;
	value_set(c->e->arena, &as_limits, "limits", *overhead);
	check_resources(c->e, p, &as_limits, check_container_resource_name, NULL);
}

static void check_file_volumes(struct pod_check *c, const struct field_path *p)
{
	const struct value *volumes = value_get(c->spec, "volumes");

	for (size_t list = 0; list < CONTAINER_LISTS; list++) {
		const char *name = container_visit_order[list];

		for (EACH(i, value_get(c->spec, name))) {
			const struct value *env =
				value_get(value_at(value_get(c->spec, name), i), "env");

			for (EACH(j, env)) {
				const struct value *ref =
					value_path(value_at(env, j), "valueFrom.fileKeyRef");
				const struct value *volume_name = value_get(ref, "volumeName");
				const struct value *volume =
					list_seek(c->e, volumes, "name", value_bytes(volume_name));
				const struct field_path *at =
					IN(AT(IN(AT(IN(p, name), i), "env"), j),
					   "valueFrom.fileKeyRef.volumeName");

				if (ref == NULL)
					continue;
				if (volume == NULL)
					bad_not_found(c->e, at, volume_name);
				else if (value_get(volume, "emptyDir") == NULL)
					bad_value(c->e, at, volume_name,
						  "referenced volume must be of type emptyDir");
			}
		}
	}
}

/* ---- validation of the spec ---- */

static void check_names(struct pod_check *c, const struct field_path *p)
{
	static const struct {
		const char *name;
		enum format format;
	} names[] = {
		{ "serviceAccountName", FORMAT_DNS1123_SUBDOMAIN },
		{ "nodeName", FORMAT_DNS1123_SUBDOMAIN },
		{ NULL,
		  FORMAT_DNS1123_LABEL }, /* activeDeadlineSeconds is validated at this point. */
		{ "hostname", FORMAT_DNS1123_LABEL },
		{ "subdomain", FORMAT_DNS1123_LABEL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (names[i].name != NULL)
			check_format(c->e, p, c->spec, names[i].name, names[i].format);
		else
			check_range(c->e, p, c->spec, "activeDeadlineSeconds", 1, INT32_MAX);
	}
}

void check_pod_spec(struct pod_check *c, const struct field_path *p)
{
	static const char *const restart_policies[] = { "Always", "OnFailure", "Never", NULL };
	static const char *const dns_policies[] = { "ClusterFirstWithHostNet", "ClusterFirst",
						    "Default", "None", NULL };
	static const char *const preemption[] = { "PreemptLowerPriority", "Never", NULL };
	const struct value *runtime_class = value_get(c->spec, "runtimeClassName");

	check_volumes(c, p);
	check_claims(c, IN(p, "resourceClaims"));
	check_all_containers(c, p);
	check_pod_resources(c, IN(p, "resources"));
	check_host_network(c, p);
	check_required_enum(c->e, p, c->spec, "restartPolicy", restart_policies);
	check_required_enum(c->e, p, c->spec, "dnsPolicy", dns_policies);
	check_labels(c->e, IN(p, "nodeSelector"), value_get(c->spec, "nodeSelector"));
	check_pod_security_context(c, IN(p, "securityContext"));
	check_affinity(c, IN(p, "affinity"), value_get(c->spec, "affinity"));
	check_dns(c, IN(p, "dnsConfig"));
	check_gates(c, p);
	check_topology_spread(c, IN(p, "topologySpreadConstraints"),
			      value_get(c->spec, "topologySpreadConstraints"));
	check_host_process(c, p);
	check_host_users(c, p);
	check_hostname_override(c, IN(p, "hostnameOverride"));
	check_names(c, p);
	check_tolerations(c->e, IN(p, "tolerations"), value_get(c->spec, "tolerations"));
	check_aliases(c->e, IN(p, "hostAliases"), value_get(c->spec, "hostAliases"));
	check_format(c->e, p, c->spec, "priorityClassName", FORMAT_DNS1123_SUBDOMAIN);
	if (runtime_class != NULL)
		check_text(c->e, IN(p, "runtimeClassName"), value_bytes(runtime_class),
			   FORMAT_DNS1123_SUBDOMAIN);
	if (value_get(c->spec, "preemptionPolicy") != NULL)
		check_required_enum(c->e, p, c->spec, "preemptionPolicy", preemption);
	check_overhead(c, IN(p, "overhead"));
	check_pod_os(c, p);
	check_file_volumes(c, p);
}
