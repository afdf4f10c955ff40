/* SPDX-License-Identifier: Apache-2.0 */
/* step: writes the keys that have a field in kubelet's configuration. [fields: unchecked] */
#include "agent/server/kubelet_config.h"

#include "api/machinery/kubelet/id_range.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/quantity.h"

/* As Go's time.Duration reads it. */
static const char *format_duration(struct arena *a, int64_t ms)
{
	if (ms % 1000 != 0)
		return arena_printf(a, "%lldms", (long long)ms);
	return arena_printf(a, "%llds", (long long)ms / 1000);
}

static void add_confinement(struct arena *a, struct value *v, const struct confine_settings *c)
{
	value_set_str(a, value_need_object(a, v, "memorySwap"), "swapBehavior",
		      c->limited_swap ? "LimitedSwap" : "NoSwap");
	if (c->memory_throttling_factor > 0)
		value_set(a, v, "memoryThrottlingFactor",
			  value_double(c->memory_throttling_factor));
	value_set_str(a, v, "memoryReservationPolicy",
		      c->reserves_memory ? "TieredReservation" : "None");
	value_set(a, value_need_object(a, v, "userNamespaces"), "idsPerPod",
		  value_int(c->ids_per_pod != 0 ? c->ids_per_pod : ID_RANGE_UNIT));
	for (size_t i = 0; i < c->unsafe_sysctl_count; i++)
		value_append(a, value_need_list(a, v, "allowedUnsafeSysctls"),
			     value_str(c->unsafe_sysctls[i]));
}

static void add_logs_and_images(struct arena *a, struct value *v, const struct config_agent *keys)
{
	const struct quantity size = quantity_from_int(keys->log_bytes_max, QUANTITY_BINARY_SI);

	value_set_str(a, v, "containerLogMaxSize", arena_quantity_text(a, &size));
	value_set(a, v, "containerLogMaxFiles", value_int(keys->log_files_max));
	value_set_str(a, v, "containerLogMonitorInterval", format_duration(a, keys->log_check_ms));
	value_set(a, v, "imageGCHighThresholdPercent", value_int(keys->images_high_percent));
	value_set(a, v, "imageGCLowThresholdPercent", value_int(keys->images_low_percent));
	value_set_str(a, v, "imageMinimumGCAge", format_duration(a, keys->image_age_min_ms));
	value_set_str(a, v, "imageMaximumGCAge", format_duration(a, keys->image_age_max_ms));
}

const char *kubelet_config_format(struct arena *a, const struct config_agent *keys)
{
	const struct cpu_settings *cpus = &keys->devices.cpus;
	struct value v = value_object();

	value_set_str(a, &v, "apiVersion", "kubelet.config.k8s.io/v1beta1");
	value_set_str(a, &v, "kind", "KubeletConfiguration");
	value_set_str(a, &v, "address", keys->address);
	value_set(a, &v, "port", value_int(keys->port));
	value_set(a, &v, "maxPods", value_int(keys->max_pods));
	value_set(a, &v, "podPidsLimit",
		  value_int(keys->pod_pids_limit > 0 ? keys->pod_pids_limit : -1));
	value_set(a, &v, "enableSystemLogQuery", value_bool(keys->log_query));
	value_set(a, &v, "seccompDefault", value_bool(keys->seccomp_default));
	add_confinement(a, &v, &keys->confine);
	add_logs_and_images(a, &v, keys);
	value_set_str(a, &v, "cpuManagerPolicy", cpus->is_static ? "static" : "none");
	value_set_str(a, &v, "reservedSystemCPUs", cpu_list_format(a, &cpus->reserved));
	value_set_str(a, &v, "staticPodPath", keys->static_pods);
	value_set_str(a, &v, "resolvConf",
		      keys->resolv_conf != NULL ? keys->resolv_conf : "/etc/resolv.conf");
	value_set_str(a, &v, "clusterDomain", keys->cluster_domain);
	if (keys->cluster_dns[0] != '\0')
		value_append(a, value_need_list(a, &v, "clusterDNS"), value_str(keys->cluster_dns));
	return arena_json_text(a, &v);
}
