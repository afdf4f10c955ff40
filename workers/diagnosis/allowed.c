/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the allow-list of `tripod support`. [fields: unchecked]
 *
 * A pattern is a list of `name` and `name(pattern)`. A bare name takes a string, number or flag, or
 * a list of those, but never an object. `#` takes the members that are numbers or flags.
 */
#include "workers/diagnosis/allowed.h"

#include "daemon/config/config_reader.h"

#define METADATA                                                                                   \
	"metadata(name namespace uid generation creationTimestamp deletionTimestamp finalizers "   \
	"ownerReferences(kind name)) "
#define STATUS           "# phase conditions(type status reason lastTransitionTime) "
#define AMOUNTS          "(cpu memory pods storage ephemeral-storage) "
#define RESOURCES        "resources(requests" AMOUNTS "limits" AMOUNTS ") "
#define CONTAINER        "(name ports(# protocol) securityContext(#) " RESOURCES ") "
#define STATE            "(waiting(reason) running(startedAt) terminated(# reason startedAt finishedAt)) "
#define CONTAINER_STATUS "(# name state" STATE "lastState" STATE ") "
#define PLAIN            "spec(#) status(" STATUS ")"
#define WEBHOOKS                                                                                   \
	"webhooks(# name failurePolicy clientConfig(service(# namespace name)) rules(operations "  \
	"apiGroups resources))"
#define FINDING "(level check subject where text advice) "

static const struct {
	const char *resource, *pattern;
} kinds[] = {
	{ "nodes",
	  "spec(# podCIDRs taints(key effect)) status(" STATUS
	  "addresses(type address) declaredFeatures capacity" AMOUNTS "allocatable" AMOUNTS
	  "nodeInfo(architecture kernelVersion osImage kubeletVersion containerRuntimeVersion))" },
	{ "pods", "spec(# nodeName restartPolicy dnsPolicy runtimeClassName containers" CONTAINER
		  "initContainers" CONTAINER
		  "volumes(name persistentVolumeClaim(claimName))) status(" STATUS
		  "qosClass podIPs(ip) containerStatuses" CONTAINER_STATUS
		  "initContainerStatuses" CONTAINER_STATUS ")" },
	{ "services", "spec(# type clusterIPs internalTrafficPolicy externalTrafficPolicy ports(# "
		      "name protocol targetPort)) status(loadBalancer(ingress(ip ipMode)))" },
	{ "endpointslices", "ports(# protocol) endpoints(addresses nodeName conditions(#))" },
	{ "persistentvolumeclaims",
	  "spec(storageClassName accessModes " RESOURCES ") status(" STATUS ")" },
	{ "persistentvolumes", "spec(storageClassName capacity" AMOUNTS
			       "csi(driver) claimRef(namespace name)) status(phase)" },
	{ "storageclasses", "provisioner reclaimPolicy volumeBindingMode" },
	{ "events", "# reason firstTimestamp lastTimestamp involvedObject(kind namespace name)" },
	{ "ingresses", "spec(ingressClassName) status(loadBalancer(ingress(ip)))" },
	{ "networkpolicies", "spec(policyTypes)" },
	{ "mutatingwebhookconfigurations", WEBHOOKS },
	{ "validatingwebhookconfigurations", WEBHOOKS },
	{ "namespaces", PLAIN },
	{ "deployments", PLAIN },
	{ "statefulsets", PLAIN },
	{ "daemonsets", PLAIN },
	{ "jobs", PLAIN },
	{ "cronjobs", PLAIN },
	{ "horizontalpodautoscalers", PLAIN },
	{ "poddisruptionbudgets", PLAIN },
	{ "apiservices", PLAIN },
	{ "gateways", PLAIN },
	{ "helmcharts", PLAIN },
	{ "replicatedvolumes", PLAIN },
};

static const char status_pattern[] = "# alarms agents(# name address version certificateUntil) "
				     "members(# name id role api peer version certificatesUntil "
				     "unseen clock(#) backup(#) disk(#) metrics(#))";
static const char machine_pattern[] =
	"# name master code device filters clock(#) pod(addresses) disks(# "
	"path) kernelTables(# name) checks(level subject) "
	"network(podNetwork podNetworkInUse cni serviceProxy serviceCIDR clusterDNS "
	"clusterDomain) probes(# type address result device)";

static bool is_number_or_flag(const struct value *v)
{
	return v->type == VALUE_BOOL || v->type == VALUE_INT || v->type == VALUE_DOUBLE ||
	       v->type == VALUE_NUMBER;
}

/* Returns the next name of the same level, or the end of that level. */
static const char *skip_name(const char *p)
{
	for (int depth = 0; *p != '\0' && (depth > 0 || (*p != ' ' && *p != ')')); p++)
		depth += (*p == '(') - (*p == ')');
	return p + strspn(p, " ");
}

/* pattern: NULL for a bare name. */
static struct value select_fields(struct arena *a, const struct value *v, const char *pattern)
{
	struct value out = v != NULL && v->type == VALUE_LIST ? value_list() : value_object();

	if (out.type == VALUE_LIST) {
		VALUE_FOR(item, v)
			value_append(a, &out, select_fields(a, item, pattern));
		return out;
	}
	if (pattern == NULL)
		return v != NULL && (v->type == VALUE_STRING || is_number_or_flag(v))
			       ? *v
			       : value_null();
	for (const char *p = pattern; *p != '\0' && *p != ')'; p = skip_name(p)) {
		const struct bytes name = BYTES(p, strcspn(p, " ()"));
		const struct value *member = value_get_key(v, name);

		for (size_t i = 0; *p == '#' && i < value_member_count(v); i++)
			if (is_number_or_flag(&value_member_at(v, i)->value))
				value_set_key(a, &out, member_key(value_member_at(v, i)),
					      value_member_at(v, i)->value);
		if (*p != '#' && member != NULL)
			value_set_key(a, &out, name,
				      select_fields(a, member,
						    p[name.len] == '(' ? p + name.len + 1 : NULL));
	}
	return out;
}

struct value allowed_settings(struct arena *a, const struct value *settings)
{
	static const char *const addresses[] = { "address", "podCIDR", "serviceCIDR", "virtualIP" };
	struct value out = value_object();

	for (size_t i = 0; i < value_member_count(settings) && settings->type == VALUE_OBJECT;
	     i++) {
		const struct member *m = value_member_at(settings, i);
		const struct config_key *key = config_key_find(member_key(m));
		bool is_allowed =
			key != NULL && (is_number_or_flag(&m->value) || key->type == KEY_DURATION ||
					key->type == KEY_SWITCHES);

		for (size_t k = 0; k < ARRAY_SIZE(addresses); k++)
			is_allowed |= bytes_eq_str(member_key(m), addresses[k]);
		for (size_t k = 0; key != NULL && k < texts_count(key->choices); k++)
			is_allowed |= value_is(&m->value, key->choices[k]);
		value_set_key(a, &out, member_key(m), is_allowed ? m->value : value_str("(set)"));
	}
	return value_copy_deep(a, &out);
}

static void add_machine(struct arena *a, const struct value *m, struct value *files)
{
	static const char *const daemons[] = { "agent", "master" };
	const char *dir = arena_printf(a, "machines/%s", value_get_cstr(a, m, "name"));

	value_set(a, files, arena_printf(a, "%s/facts.json", dir),
		  select_fields(a, m, machine_pattern));
	for (size_t i = 0; i < ARRAY_SIZE(daemons); i++) {
		const struct value *file = value_get(m, arena_printf(a, "%sFile", daemons[i]));
		const char *log = value_get_cstr(a, m, arena_printf(a, "%sLog", daemons[i]));

		if (file != NULL)
			value_set(a, files, arena_printf(a, "%s/%s.json", dir, daemons[i]),
				  allowed_settings(a, file));
		/* The agent has applied allowed_log, so that the rest never leaves its machine. */
		value_set_nonempty(a, files, arena_printf(a, "%s/%s.log", dir, daemons[i]), log);
	}
}

struct value allowed_files(struct arena *a, const struct value *facts, const struct value *report)
{
	struct value files = value_object();

	value_set(a, &files, "doctor.json",
		  select_fields(a, report, "findings" FINDING "effects" FINDING "skipped" FINDING));
	value_set(a, &files, "status.json",
		  select_fields(a, value_get(facts, "status"), status_pattern));
	VALUE_FOR(member, value_path(facts, "status.members"))
		if (!value_empty(value_get(member, "settings")))
			value_set(a, &files, "settings.json",
				  allowed_settings(a, value_get(member, "settings")));
	VALUE_FOR(machine, value_get(facts, "machines"))
		add_machine(a, machine, &files);
	VALUE_FOR(machine, value_get(facts, "local"))
		add_machine(a, machine, &files);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		const struct value *list =
			value_get(value_get(facts, "objects"), kinds[i].resource);

		if (!value_empty(list))
			value_set(a, &files, arena_printf(a, "objects/%s.json", kinds[i].resource),
				  select_fields(a, list,
						arena_printf(a, METADATA "%s", kinds[i].pattern)));
	}
	return files;
}
