/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: settings of a site in configuration files: the network of the cluster, admission plugins, and what a
 * node reserves and registers with.
 */
#include "agent/pod/confine/sysctls.h"
#include "agent/runtime/userns/id_range.h"
#include "api/machinery/api_features.h"
#include "api/machinery/quantity.h"
#include "api/machinery/text_format.h"
#include "api/machinery/timestamp.h"
#include "daemon/config/config_reader.h"

#define SHUTDOWN_S_MAX 86400

/* ---- the network of the cluster ---- */

struct err *config_pod_network_check(const char *name)
{
	static const char *const names[] = { "host-gw", "vxlan", "auto", "wireguard", "none" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (name == NULL || strcmp(name, names[i]) == 0)
			return NULL;
	return err_new(ERR_BAD_REQUEST,
		       "must be \"host-gw\", \"vxlan\", \"auto\", \"wireguard\" or \"none\"");
}

bool config_is_external(const char *name)
{
	return name != NULL && strcmp(name, "external") == 0;
}

struct err *config_cni_check(const char *cni, const char *pod_network)
{
	if (cni == NULL || strcmp(cni, "builtin") == 0 || strcmp(cni, "chained") == 0)
		return NULL;
	if (!config_is_external(cni))
		return err_new(ERR_BAD_REQUEST, "must be \"builtin\", \"chained\" or \"external\"");
	if (pod_network != NULL && strcmp(pod_network, "none") != 0)
		return err_new(ERR_BAD_REQUEST,
			       "\"external\" leaves routes to the provider, so the pod network "
			       "cannot be \"%s\"",
			       pod_network);
	return NULL;
}

struct err *config_service_proxy_check(const char *name)
{
	if (name == NULL || strcmp(name, "builtin") == 0 || config_is_external(name))
		return NULL;
	return err_new(ERR_BAD_REQUEST, "must be \"builtin\" or \"external\"");
}

static struct err *check_providers(const char *cni, const char *service_proxy,
				   const char *pod_network, const char *file)
{
	struct err *all = err_wrap(config_pod_network_check(pod_network), "%s: podNetwork", file);

	all = config_errors_add(all, err_wrap(config_cni_check(cni, pod_network), "%s: cni", file));
	return config_errors_add(
		all, err_wrap(config_service_proxy_check(service_proxy), "%s: serviceProxy", file));
}

struct err *config_read_network(struct config *c, const char *file)
{
	struct cluster_network *n = &c->network;
	struct err *all = check_providers(c->cni, c->service_proxy, c->pod_network, file);

	if (c->service_cidr != NULL)
		all = config_errors_add(
			all, err_wrap(ip_ranges_parse(&c->arena, c->service_cidr, &n->services),
				      "%s: serviceCIDR", file));
	if (c->pod_cidr != NULL)
		all = config_errors_add(all,
					err_wrap(ip_ranges_parse(&c->arena, c->pod_cidr, &n->pods),
						 "%s: podCIDR", file));
	if (c->node_ports != NULL)
		all = config_errors_add(all,
					err_wrap(node_ports_parse(c->node_ports, &n->node_port_min,
								  &n->node_port_max),
						 "%s: serviceNodePortRange", file));
	if (c->node_mask_size != 0)
		n->node_bits = (unsigned)c->node_mask_size;
	if (c->node_mask_size_v6 != 0)
		n->node_bits_v6 = (unsigned)c->node_mask_size_v6;
	if (c->cluster_domain != NULL &&
	    !format_ok(FORMAT_DNS1123_SUBDOMAIN, BYTES_STR(c->cluster_domain)))
		all = config_errors_add(all, err_new(ERR_BAD_REQUEST,
						     "%s: clusterDomain: must be a domain such as "
						     "\"cluster.local\", not '%s'",
						     file, c->cluster_domain));
	else if (c->cluster_domain != NULL)
		n->domain = c->cluster_domain;
	if (all == NULL)
		all = err_wrap(cluster_network_check(n), "%s", file);
	return all;
}

/* ---- admission plugins ---- */

/* Calls take for each string of a list. NULL: the key is absent. */
static struct err *read_strings(yyjson_val *list, const char *file, const char *key, size_t max,
				struct err *(*take)(void *data, const char *text), void *data)
{
	struct err *all = NULL;
	size_t i, n;
	yyjson_val *v;

	if (list == NULL)
		return NULL;
	if (!yyjson_is_arr(list) || yyjson_arr_size(list) > max)
		return err_new(ERR_BAD_REQUEST, "%s: %s: must be a list of at most %zu strings",
			       file, key, max);
	yyjson_arr_foreach(list, i, n, v)
	{
		struct err *e = yyjson_is_str(v) ? take(data, yyjson_get_str(v))
						 : err_new(ERR_BAD_REQUEST, "must be a string");

		all = config_errors_add(all, err_wrap(e, "%s: %s[%zu]", file, key, i));
	}
	return all;
}

static struct err *take_disabled(void *data, const char *name)
{
	struct config *c = data;

	if (!admission_plugin_is_optional(name))
		return err_new(ERR_BAD_REQUEST,
			       "'%s' is not an admission plugin that can be disabled", name);
	c->disabled_plugins[c->disabled_plugin_count++] = arena_strdup(&c->arena, name);
	return NULL;
}

static struct err *take_exempt(void *data, const char *name)
{
	struct config *c = data;
	struct admission_settings *s = &c->admission;

	s->exempt[s->exempt_count++] = arena_strdup(&c->arena, name);
	return NULL;
}

static struct err *read_pod_security(struct config *c, yyjson_val *object, const char *file)
{
	struct admission_settings *s = &c->admission;
	const struct {
		const char *name, **to;
	} levels[] = { { "enforce", &s->enforce }, { "audit", &s->audit }, { "warn", &s->warn } };
	struct err *all = NULL;
	yyjson_val *key, *v;
	size_t i, n;

	if (object == NULL)
		return NULL;
	if (!yyjson_is_obj(object))
		return err_new(ERR_BAD_REQUEST, "%s: podSecurity: must be an object", file);
	yyjson_obj_foreach(object, i, n, key, v)
	{
		const char *name = yyjson_get_str(key), *level = yyjson_get_str(v), **to = NULL;

		if (strcmp(name, "exemptNamespaces") == 0) {
			all = config_errors_add(
				all, read_strings(v, file, "podSecurity.exemptNamespaces",
						  ADMISSION_EXEMPT_MAX, take_exempt, c));
			continue;
		}
		for (size_t k = 0; k < ARRAY_SIZE(levels); k++) {
			if (strcmp(levels[k].name, name) == 0)
				to = levels[k].to;
		}
		if (to == NULL)
			all = config_errors_add(
				all, err_new(ERR_BAD_REQUEST,
					     "%s: podSecurity: unknown key '%s'; there are "
					     "enforce, audit, warn and exemptNamespaces",
					     file, name));
		else if (level == NULL || !admission_is_pod_security_level(level))
			all = config_errors_add(all,
						err_new(ERR_BAD_REQUEST,
							"%s: podSecurity.%s: must be privileged, "
							"baseline or restricted",
							file, name));
		else
			*to = arena_strdup(&c->arena, level);
	}
	return all;
}

struct err *config_read_admission(struct config *c, yyjson_val *root, const char *file)
{
	struct err *all =
		read_strings(yyjson_obj_get(root, "disableAdmissionPlugins"), file,
			     "disableAdmissionPlugins", CONFIG_PLUGINS_MAX, take_disabled, c);

	return config_errors_add(all,
				 read_pod_security(c, yyjson_obj_get(root, "podSecurity"), file));
}

/* ---- nodes ---- */

/* Adds { "cpu": "500m", "memory": "1Gi", "ephemeral-storage": "1Gi" } to what is reserved. */
static struct err *read_reserved(struct config_agent *c, yyjson_val *root, const char *name,
				 const char *file)
{
	yyjson_val *object = yyjson_obj_get(root, name), *key, *v;
	struct err *all = NULL;
	size_t i, n;

	if (object == NULL)
		return NULL;
	if (!yyjson_is_obj(object))
		return err_new(ERR_BAD_REQUEST,
			       "%s: %s: must be an object such as {\"cpu\": \"500m\"}", file, name);
	yyjson_obj_foreach(object, i, n, key, v)
	{
		const char *resource = yyjson_get_str(key), *text = yyjson_get_str(v);
		struct quantity q;
		struct err *e = text == NULL ? err_new(ERR_BAD_REQUEST, "must be a string")
					     : quantity_parse(BYTES_STR(text), &q);

		if (e == NULL && quantity_milli(&q) < 0)
			e = err_new(ERR_BAD_REQUEST, "must not be negative");
		if (e != NULL)
			all = config_errors_add(all,
						err_wrap(e, "%s: %s: %s", file, name, resource));
		else if (strcmp(resource, "cpu") == 0)
			c->reserved_cpu_milli += (uint64_t)quantity_milli(&q);
		else if (strcmp(resource, "memory") == 0)
			c->reserved_memory_bytes += (uint64_t)quantity_value(&q);
		else if (strcmp(resource, "ephemeral-storage") == 0)
			c->reserved_storage_bytes += (uint64_t)quantity_value(&q);
		else
			all = config_errors_add(
				all, err_new(ERR_BAD_REQUEST,
					     "%s: %s: unknown resource '%s'; there are cpu, "
					     "memory and ephemeral-storage",
					     file, name, resource));
	}
	return all;
}

static struct err *read_taint(struct config_agent *c, yyjson_val *v, struct node_taint *ret)
{
	static const char *const effects[] = { "NoSchedule", "PreferNoSchedule", "NoExecute" };
	const char *key = yyjson_get_str(yyjson_obj_get(v, "key"));
	const char *value = yyjson_get_str(yyjson_obj_get(v, "value"));
	const char *effect = yyjson_get_str(yyjson_obj_get(v, "effect"));
	bool known = false;

	for (size_t i = 0; effect != NULL && i < ARRAY_SIZE(effects); i++)
		known |= strcmp(effects[i], effect) == 0;
	if (key == NULL || !format_ok(FORMAT_LABEL_KEY, BYTES_STR(key)))
		return err_new(ERR_BAD_REQUEST, "key: must be a name such as \"example.com/gpu\"");
	if (value != NULL && !format_ok(FORMAT_LABEL_VALUE, BYTES_STR(value)))
		return err_new(ERR_BAD_REQUEST, "value: must be a valid label value");
	if (!known)
		return err_new(ERR_BAD_REQUEST,
			       "effect: must be NoSchedule, PreferNoSchedule or NoExecute");
	*ret = (struct node_taint){ .key = arena_strdup(&c->arena, key),
				    .value = arena_strdup(&c->arena, value != NULL ? value : ""),
				    .effect = arena_strdup(&c->arena, effect) };
	return NULL;
}

static struct err *read_taints(struct config_agent *c, yyjson_val *list, const char *file)
{
	struct err *all = NULL;
	size_t i, n;
	yyjson_val *v;

	if (list == NULL)
		return NULL;
	if (!yyjson_is_arr(list) || yyjson_arr_size(list) > CONFIG_TAINTS_MAX)
		return err_new(ERR_BAD_REQUEST,
			       "%s: registerWithTaints: must be a list of at most %d", file,
			       CONFIG_TAINTS_MAX);
	yyjson_arr_foreach(list, i, n, v) all =
		config_errors_add(all, err_wrap(read_taint(c, v, &c->taints[c->taint_count++]),
						"%s: registerWithTaints[%zu]", file, i));
	return all;
}

static struct err *read_sysctls(struct config_agent *c, yyjson_val *list, const char *file)
{
	size_t i, n;
	yyjson_val *v;

	if (list == NULL)
		return NULL;
	if (!yyjson_is_arr(list))
		return err_new(ERR_BAD_REQUEST, "%s: allowedUnsafeSysctls: must be a list", file);
	c->confine.unsafe_sysctls =
		arena_alloc(&c->arena, (yyjson_arr_size(list) + 1) * sizeof(char *));
	yyjson_arr_foreach(list, i, n, v)
	{
		const char *text = yyjson_get_str(v);
		struct err *e = text == NULL ? err_new(ERR_BAD_REQUEST, "must be a string")
					     : sysctl_pattern_check(BYTES(text, yyjson_get_len(v)));

		if (e != NULL)
			return err_wrap(e, "%s: allowedUnsafeSysctls[%zu]", file, i);
		c->confine.unsafe_sysctls[c->confine.unsafe_sysctl_count++] =
			arena_strdup(&c->arena, text);
	}
	return NULL;
}

/* kubelet's configuration has "{}" for a default. */
static bool is_unset(yyjson_val *object)
{
	return object == NULL || (yyjson_is_obj(object) && yyjson_obj_size(object) == 0);
}

static struct err *read_swap(struct config_agent *c, yyjson_val *object, const char *file)
{
	yyjson_val *v = yyjson_obj_get(object, "swapBehavior");

	c->confine.limited_swap = yyjson_equals_str(v, "LimitedSwap");
	if (is_unset(object) || (yyjson_obj_size(object) == 1 &&
				 (c->confine.limited_swap || yyjson_equals_str(v, "NoSwap"))))
		return NULL;
	return err_new(
		ERR_BAD_REQUEST,
		"%s: memorySwap: must be an object with swapBehavior \"NoSwap\" or \"LimitedSwap\"",
		file);
}

static struct err *read_user_namespaces(struct config_agent *c, yyjson_val *object,
					const char *file)
{
	const uint64_t ids = yyjson_get_uint(yyjson_obj_get(object, "idsPerPod"));

	if (is_unset(object))
		return NULL;
	if (yyjson_obj_size(object) != 1 || ids == 0 || ids % ID_RANGE_UNIT != 0 || ids > INT32_MAX)
		return err_new(ERR_BAD_REQUEST,
			       "%s: userNamespaces: must be an object with idsPerPod, a multiple "
			       "of 65536 below 2^31",
			       file);
	c->confine.ids_per_pod = (uint32_t)ids;
	return NULL;
}

struct err *config_read_node(struct config_agent *c, yyjson_val *root, const char *file)
{
	struct ip_ranges services = cluster_network.services, pods = cluster_network.pods;
	struct err *all = read_reserved(c, root, "kubeReserved", file);

	all = config_errors_add(all, read_reserved(c, root, "systemReserved", file));
	all = config_errors_add(all, config_read_devices(c, root, file));
	all = config_errors_add(
		all, read_sysctls(c, yyjson_obj_get(root, "allowedUnsafeSysctls"), file));
	all = config_errors_add(all, read_swap(c, yyjson_obj_get(root, "memorySwap"), file));
	all = config_errors_add(
		all, read_user_namespaces(c, yyjson_obj_get(root, "userNamespaces"), file));
	all = config_errors_add(all,
				read_taints(c, yyjson_obj_get(root, "registerWithTaints"), file));
	if (c->service_cidr != NULL)
		all = config_errors_add(
			all, err_wrap(ip_ranges_parse(&c->arena, c->service_cidr, &services),
				      "%s: serviceCIDR", file));
	c->service_cidr = services.text;
	if (config_is_external(c->cni) && yyjson_obj_get(root, "podNetwork") == NULL)
		c->pod_network = "none";
	all = config_errors_add(all,
				check_providers(c->cni, c->service_proxy, c->pod_network, file));
	if (c->pod_cidr != NULL)
		all = config_errors_add(all,
					err_wrap(ip_ranges_parse(&c->arena, c->pod_cidr, &pods),
						 "%s: podCIDR", file));
	c->pod_cidr = pods.text;
	if (c->cluster_dns == NULL)
		c->cluster_dns = ip_range_address(&c->arena, &services.items[0], 10);
	return all;
}

/* ---- shutdown ---- */

/* "30s"; 0 if the key is absent. */
static struct err *read_seconds(yyjson_val *root, const char *name, const char *file, int64_t *ret)
{
	const char *text = yyjson_get_str(yyjson_obj_get(root, name));
	int64_t nanos = 0;

	*ret = 0;
	if (yyjson_obj_get(root, name) == NULL)
		return NULL;
	if (text != NULL)
		err_free(duration_parse(BYTES_STR(text), &nanos));
	*ret = nanos / INT64_C(1000000000);
	if (text == NULL || *ret < 0 || *ret > SHUTDOWN_S_MAX || (*ret == 0 && nanos != 0) ||
	    (nanos == 0 && text[0] != '0'))
		return err_new(ERR_BAD_REQUEST,
			       "%s: %s: must be a time such as \"30s\", at most %ds", file, name,
			       SHUTDOWN_S_MAX);
	return NULL;
}

static struct err *read_priorities(struct config_agent *c, yyjson_val *list, const char *file)
{
	struct err *all = NULL;
	size_t i, n;
	yyjson_val *v;

	if (!yyjson_is_arr(list))
		return err_new(ERR_BAD_REQUEST,
			       "%s: shutdownGracePeriodByPodPriority: must be a list", file);
	yyjson_arr_foreach(list, i, n, v)
	{
		yyjson_val *priority = yyjson_obj_get(v, "priority");
		yyjson_val *grace = yyjson_obj_get(v, "shutdownGracePeriodSeconds");
		struct err *e;

		if (!yyjson_is_int(priority) || !yyjson_is_int(grace) ||
		    yyjson_get_sint(grace) < 0 || yyjson_get_sint(grace) > SHUTDOWN_S_MAX)
			e = err_new(
				ERR_BAD_REQUEST,
				"must have the numbers priority and shutdownGracePeriodSeconds");
		else
			e = shutdown_plan_add(&c->shutdown, yyjson_get_sint(priority),
					      yyjson_get_sint(grace));
		all = config_errors_add(
			all, err_wrap(e, "%s: shutdownGracePeriodByPodPriority[%zu]", file, i));
	}
	return all;
}

struct err *config_read_shutdown(struct config_agent *c, yyjson_val *root, const char *file)
{
	yyjson_val *by_priority = yyjson_obj_get(root, "shutdownGracePeriodByPodPriority");
	int64_t total_s, critical_s;
	struct err *all = read_seconds(root, "shutdownGracePeriod", file, &total_s);

	all = config_errors_add(
		all, read_seconds(root, "shutdownGracePeriodCriticalPods", file, &critical_s));
	if (all != NULL)
		return all;
	if (by_priority != NULL && (total_s != 0 || critical_s != 0))
		return err_new(ERR_BAD_REQUEST,
			       "%s: shutdownGracePeriodByPodPriority: cannot be combined with "
			       "shutdownGracePeriod",
			       file);
	if (critical_s > total_s)
		return err_new(ERR_BAD_REQUEST,
			       "%s: shutdownGracePeriodCriticalPods: is a part of "
			       "shutdownGracePeriod and cannot be longer",
			       file);
	if (by_priority != NULL)
		return read_priorities(c, by_priority, file);
	shutdown_plan_set(&c->shutdown, total_s, critical_s);
	return NULL;
}

/* ---- parts of the API ---- */

static const char *get_gate_name(const void *data, size_t i)
{
	return feature_gate_name(i);
}

/* Suggests a similar name. */
static struct err *set_gate(const char *name, bool on, bool apply)
{
	struct err *e = feature_gate_set(name, on, apply);
	const char *like = e == NULL ? NULL : config_name_like(name, get_gate_name, NULL);

	if (like == NULL || strcmp(like, name) == 0)
		return e;
	err_free(e);
	return err_new(ERR_BAD_REQUEST, "unknown feature gate '%s'; did you mean '%s'?", name,
		       like);
}

/* "featureGates": { "Name": true } */
static struct err *read_features(struct config *c, yyjson_val *root, const char *key,
				 struct err *(*set)(const char *name, bool on, bool apply),
				 struct config_feature *ret, size_t *ret_count, const char *file)
{
	yyjson_val *object = yyjson_obj_get(root, key), *name, *v;
	struct err *all = NULL;
	size_t i, n;

	if (object == NULL)
		return NULL;
	if (!yyjson_is_obj(object) || yyjson_obj_size(object) > CONFIG_FEATURES_MAX)
		return err_new(ERR_BAD_REQUEST,
			       "%s: %s: must be an object with true or false for at most %d names",
			       file, key, CONFIG_FEATURES_MAX);
	yyjson_obj_foreach(object, i, n, name, v)
	{
		const char *text = yyjson_get_str(name);
		struct err *e = yyjson_is_bool(v) ? set(text, yyjson_get_bool(v), false)
						  : err_new(ERR_BAD_REQUEST,
							    "%s must be true or false", text);

		ret[i] = (struct config_feature){ arena_strdup(&c->arena, text),
						  yyjson_get_bool(v) };
		all = config_errors_add(all, err_wrap(e, "%s: %s", file, key));
	}
	*ret_count = n;
	return all;
}

struct err *config_read_features(struct config *c, yyjson_val *root, const char *file)
{
	struct err *all = read_features(c, root, "runtimeConfig", api_version_set, c->api_versions,
					&c->api_version_count, file);

	return config_errors_add(all, read_features(c, root, "featureGates", set_gate, c->gates,
						    &c->gate_count, file));
}
