/* SPDX-License-Identifier: Apache-2.0 */
/* Resource usage of the node and its pods: kubelet's /stats/summary (stats/v1alpha1). */
#ifndef AGENT_SERVER_SUMMARY_H
#define AGENT_SERVER_SUMMARY_H

#include "agent/storage/disk/usage.h"
#include "agent/runtime/runtime.h"
#include "api/machinery/value.h"
#include "base/map.h"
#include "base/os/disk_space.h"

/* Usage of a control group; cgroup "" = the node. */
struct summary_use {
	const char *cgroup;
	int64_t at_ms; /* 0: not measured. */
	struct runtime_stats stats;
	int64_t nano_cores; /* Average since the previous summary; < 0: unknown. */
};

/* Usage of a directory tree; path "" = none. */
struct summary_tree {
	const char *path;
	int64_t at_ms;
	struct disk_usage usage;
	const char *bundle; /* Of a writable layer: has the image's VOLUMEs, which count too. */
};

#define SUMMARY_DEVICES_MAX 8
struct summary_device {
	const char *name; /* "/dev/sda" */
	struct runtime_disk io;
};

struct summary_container {
	const char *name, *id, *image;
	int64_t started_ms;
	struct runtime_limits limits; /* By its allocated resources. */
	uint32_t oom_kills;           /* Of earlier instances. */
	struct summary_use use;
	struct summary_tree layer, logs;
	struct summary_device *devices;
	size_t device_count;
};

struct summary_volume {
	const char *name;
	bool memory; /* Uses no disk space (tmpfs). */
	struct summary_tree tree;
};

/* A mounted claim. */
struct summary_claim {
	const char *volume, *claim;
	struct disk_space space;
	bool has_health, is_abnormal;
};

struct summary_interface {
	const char *name;
	uint64_t rx_bytes, rx_packets, rx_errors, rx_dropped;
	uint64_t tx_bytes, tx_packets, tx_errors, tx_dropped;
};
struct summary_network {
	const char *main; /* Values of the whole pod. */
	struct summary_interface *items;
	size_t count;
};

struct summary_pod {
	const char *ns, *name, *uid;
	const char *started; /* status.startTime */
	const char *volumes_dir;
	const struct value *object; /* Only while the pods are being listed. */
	/* A process in the pod's network namespace; NULL: the pod uses the node's network. */
	const char *pidfile;
	struct summary_use use;
	struct summary_container *containers;
	size_t container_count, container_capacity;
	struct summary_volume *volumes;
	size_t volume_count;
	struct summary_claim *claims;
	size_t claim_count, claim_capacity;
	struct summary_network network;
};

/* kubelet's system containers. Only measured if pods.cgroup is set. */
struct summary_system {
	int64_t started_ms;
	struct summary_use agent, monitors, pods;
};

struct summary {
	struct arena a; /* Owns all other members. */
	const char *node_name, *dir;
	bool disks;   /* Includes disk usage. */
	bool devices; /* Includes what containers read from and wrote to disks. */
	long cpus;
	int64_t now_ms, boot_ms;
	struct summary_use node;
	struct summary_system system;
	struct disk_space node_disk, image_disk;
	struct summary_network network;
	int64_t processes, processes_max;
	struct summary_pod *pods;
	size_t pod_count;
	/* Values that the next summary may reuse. */
	struct map uses, trees; /* cgroup -> struct summary_use, path -> struct summary_tree */
};

/* ---- summary_measure.c ---- */
/* Fills in the measurements. Names, control groups and directories must be set. `before` may be
 * NULL. Directory trees are counted at most once a minute. Blocks; any thread. */
void summary_measure(struct summary *s, const struct summary *before, struct runtime *runtime);
/* Usage of the whole node since its boot, with its memory as limit. */
void summary_node_stats(struct runtime_stats *ret);
/* Parses the format of /proc/net/dev. Pure. */
void summary_read_network(struct arena *a, const char *text, struct summary_network *ret);
void summary_free(struct summary *s); /* Accepts NULL. */

/* ---- summary_system.c ---- */
/* For summary_measure: the agent and the monitors, without rates. */
void summary_measure_processes(struct summary *s, const struct summary *before,
			       const struct runtime *runtime);

/* ---- summary_text.c ---- */
/* Writes JSON. only: CPU and memory only (?only_cpu_and_memory=true). */
void summary_write(const struct summary *s, bool only, struct buf *out);

/* ---- usage_text.c ---- */
/* Append Prometheus' text format: kubelet's /metrics/resource and /metrics/cadvisor. */
void usage_write_resource(const struct summary *s, struct buf *out);
void usage_write_cadvisor(const struct summary *s, struct buf *out);

#endif
