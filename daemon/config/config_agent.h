/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys of an agent, as its parts read them. keys.tbl describes the key and default of each field.
 *
 * A struct config_agent is never changed. When the settings of the cluster change, the agent makes
 * another one, in which only keys of SCOPE_LIVE differ, and passes it to the `_reconfigure` function
 * of each part that has such keys. The first one lives as long as the agent, so a part may keep
 * pointers into it from its `_open` function. A later one lives until the next has been passed.
 */
#ifndef DAEMON_CONFIG_CONFIG_AGENT_H
#define DAEMON_CONFIG_CONFIG_AGENT_H

#include "api/machinery/kubelet/confine.h"
#include "api/machinery/kubelet/devices.h"
#include "api/machinery/kubelet/eviction.h"
#include "api/machinery/kubelet/registration.h"
#include "api/machinery/kubelet/shutdown.h"
#include "api/machinery/value.h"

#define CONFIG_AGENT_MASTERS_MAX 16
#define CONFIG_LABELS_MAX        64
#define CONFIG_REGISTRIES_MAX    32
#define CONFIG_PROXIES_MAX       32
#define CONFIG_HEADERS_MAX       64
#define CONFIG_TAINTS_MAX        32

/* Endpoint of an image registry that is not reached at https://<name>. */
struct config_registry {
	const char *name;     /* As in an image's name: "localhost:5000". */
	const char *endpoint; /* "http://127.0.0.1:5000"; NULL = https://<name>. */
	const char *ca_file;  /* NULL = the system's. */
};

/* A string without a default is NULL unless it is given. `other_` fields have the other IP family. */
struct config_agent {
	struct arena arena;  /* Owns every string. */
	struct value values; /* The keys that were given, in canonical form. */
#define FIELDS_OF_AGENT
#include "daemon/config/config_fields.h"

	const char *address, *other_address, *external_ip, *other_external_ip;
	const char *cluster_domain;
	struct node_label labels[CONFIG_LABELS_MAX];
	size_t label_count;
	struct node_taint taints[CONFIG_TAINTS_MAX];
	size_t taint_count;
	struct config_registry registries[CONFIG_REGISTRIES_MAX];
	size_t registry_count;
	struct eviction_thresholds eviction;
	struct shutdown_plan shutdown; /* From the keys shutdownGracePeriod*. */
	struct confine_settings confine;
	struct devices_settings devices;
	/* kubeReserved and systemReserved together. */
	uint64_t reserved_cpu_milli, reserved_memory_bytes, reserved_storage_bytes;
};

#endif
