/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Devices and CPUs that pods hold: kubelet's device manager, DRA manager, static CPU manager and
 * its APIs for pods and their resources. Pods use it through agent/pod/pod_devices.h. The loop's thread.
 */
#ifndef AGENT_POD_DEVICES_DEVICES_H
#define AGENT_POD_DEVICES_DEVICES_H

#include "agent/pod/cdi/cdi.h"
#include "agent/storage/csi/csi_plugins.h"
#include "agent/pod/cpus/cpu_policy.h"
#include "api/machinery/kubelet/devices.h"
#include "agent/pod/pod_devices.h"

struct devices;
struct devices_config {
	struct loop *loop;
	struct client *client;
	/* Borrowed. */
	const char *node;
	const char *dir;     /* For checkpoints; created with the first one. */
	const char *kubelet; /* "/var/lib/kubelet"; NULL: no plugin can register. */
	struct cdi_host cdi;
	struct runtime *runtime;
	const char *cgroup; /* Of all pods. */
	uint64_t reserved_cpu_milli;
	void (*on_capacity)(void *data); /* devices_capacity would return something else. */
	void *data;
};
struct devices *devices_open(const struct devices_config *config);
/* When the cgroup exists, before the pods are opened. */
struct err *devices_manage_cpus(struct devices *d, const struct cpu_settings *settings) MUST_CHECK;
/* Pods keep what they hold. */
void devices_close(struct devices *d, void (*closed)(void *data), void *data);
struct pod_devices *devices_for_pods(struct devices *d);
/* After the pods were opened: what others held is released. With NULL before they close. */
void devices_set_pods(struct devices *d, struct pods *pods);
void devices_set_node(struct devices *d, const struct value *node);
/* The resources of device plugins, as {capacity, allocatable} of a NodeStatus, in the arena. */
const struct value *devices_capacity(struct devices *d, struct arena *a);

/* A plugin has appeared in plugins_registry, or its socket there is gone. */
struct err *devices_register(struct devices *d, const struct plugin_info *info) MUST_CHECK;
void devices_deregister(struct devices *d, const char *socket);

#endif
