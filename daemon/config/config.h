/* SPDX-License-Identifier: Apache-2.0 */
/* The configurations of masters and agents. keys.tbl describes the key and default of each field. */
#ifndef DAEMON_CONFIG_CONFIG_H
#define DAEMON_CONFIG_CONFIG_H

#include "agent/pod/devices/settings.h"
#include "agent/node/eviction/eviction_step.h"
#include "agent/node/node.h"
#include "agent/pod/confine/settings.h"
#include "agent/node/shutdown/shutdown_step.h"
#include "api/machinery/tripod/cluster_network.h"
#include "api/server/admission_settings.h"
#include "api/server/audit/log.h"
#include "base/mem.h"
#include "daemon/config/cloud_settings.h"

#define CONFIG_MASTERS_MAX       7
#define CLUSTER_FILE_MASTERS_MAX 5 /* Of a cluster of `tripod up`. */

struct config_master {
	const char *name;
	const char *address; /* Without a port. */
	const char *listen;  /* Address to bind; by default `address`. */
	bool listen_given;   /* Given in the file. */
	bool witness;        /* It only votes (docs/install/sites.md). */
};

/* A string without a default is NULL unless it is given. `other_` fields have the other IP family. */
struct config {
	struct arena arena;  /* Owns every string. */
	struct value values; /* The keys that were given, in canonical form. */
	const char *cluster, *name, *dir, *pki;
	struct config_master masters[CONFIG_MASTERS_MAX];
	size_t master_count;
	const struct config_master *self; /* The entry named `name`. */
	const char *initial_cluster_state;
	bool initial_backups;
	const char *virtual_ip, *other_virtual_ip, *interface;
	const char *kubeconfig, *manifests, *token_file;
	struct audit_log_config audit; /* Without a policy there is no audit log. */
	const char *log_format, *log_level;
	int64_t api_port, etcd_port, peer_port, api_threads;
	int64_t heartbeat_ms, election_ms, stall_ms;
	int64_t quota_bytes, revisions_ms, history_ms, history_bytes;
	int64_t node_grace_ms, event_ttl_ms, ended_pods_max;
	bool store_only, encrypt_secrets, renewals_in_memory, fast_failover, recycle_volumes;
	const char *recycler_image;
	bool gateway_api;
	bool helm_charts;
	const char *service_cidr, *pod_cidr; /* These four are also in `network`. */
	int64_t node_mask_size, node_mask_size_v6;
	struct cluster_network network;
	const char *pod_network, *cni,
		*service_proxy; /* From here to graceful_shutdown: for the agents. */
	bool apparmor_default;
	bool selinux_mount;
	bool graceful_shutdown;
	const char *reboot_window, *reboot_command, *reboot_sentinel;
	struct admission_settings admission;
	struct cloud_settings cloud;
};

/* Reads and checks a file. The message of an error has a line for each problem, which names the file, the
 * key and what was expected. */
struct err *config_load(const char *path, struct config *ret) MUST_CHECK;
/* The same for a tree, which is copied. `path` may be NULL; without a tree, that file is read. */
struct err *config_parse(const char *path, const struct value *tree, struct config *ret) MUST_CHECK;
void config_deinit(struct config *c);
bool config_is_existing(const struct config *c); /* See initial_cluster_state. */
bool config_witness_has_key(const char *key);    /* The other keys are errors in its file. */
/* config_load for commands that need keys or data of a master. CONFLICT: it is a witness. */
struct err *config_load_master(const char *path, struct config *ret) MUST_CHECK;

#define CONFIG_AGENT_MASTERS_MAX 16
#define CONFIG_LABELS_MAX        64

/* Endpoint of an image registry that is not reached at https://<name>. */
#define CONFIG_REGISTRIES_MAX 32
#define CONFIG_PROXIES_MAX    32
#define CONFIG_HEADERS_MAX    64
#define CONFIG_TAINTS_MAX     32
struct config_registry {
	const char *name;     /* As in an image's name: "localhost:5000". */
	const char *endpoint; /* "http://127.0.0.1:5000"; NULL = https://<name>. */
	const char *ca_file;  /* NULL = the system's. */
};
struct config_agent {
	struct arena arena;  /* Owns every string. */
	struct value values; /* The keys that were given, in canonical form. */
	const char *name, *dir, *pki;
	const char *address, *other_address, *external_ip, *other_external_ip;
	int64_t port;
	const char *masters[CONFIG_AGENT_MASTERS_MAX];
	size_t master_count;
	const char *fallback_server;
	bool tunnel;
	struct node_label labels[CONFIG_LABELS_MAX];
	size_t label_count;
	struct node_taint taints[CONFIG_TAINTS_MAX];
	size_t taint_count;
	struct config_registry registries[CONFIG_REGISTRIES_MAX];
	size_t registry_count;
	const char *images, *registries_file, *credential_providers, *credential_programs;
	bool no_default_endpoint;
	const char *runtime, *cgroup, *cloud_provider;
	const char *cluster_dns, *cluster_domain, *resolv_conf;
	const char *service_cidr, *pod_cidr, *pod_network, *cni, *cni_conf, *service_proxy;
	const char *static_pods, *pod_logs, *kubelet_dir, *local_path, *replicated_storage;
	int64_t ingress_http, ingress_https;
	const char *ingress_proxies[CONFIG_PROXIES_MAX], *ingress_headers[CONFIG_HEADERS_MAX];
	size_t ingress_proxy_count, ingress_header_count;
	bool ingress_proxy_protocol;
	const char *ingress_access_log;
	struct eviction_thresholds eviction;
	int64_t pressure_transition_ms;
	int64_t shutdown_ms, shutdown_critical_ms; /* These two are also in `shutdown`. */
	struct shutdown_plan shutdown;
	bool graceful_shutdown; /* False if shutdownGracePeriod is given. */
	const char *reboot_command, *reboot_sentinel;
	const char *fencing_watchdog;
	int64_t fencing_lease_ms;
	const char *log_format, *log_level;
	int64_t max_pods, pod_pids_limit;
	bool log_query, seccomp_default;
	struct confine_settings confine;
	struct devices_settings devices;
	/* kubeReserved and systemReserved together. */
	uint64_t reserved_cpu_milli, reserved_memory_bytes, reserved_storage_bytes;
	int64_t hollow;
	bool hollow_metrics;
};
/* The file, together with the settings of the cluster that the agent has saved. (layers.c) */
struct err *config_agent_load(const char *path, struct config_agent *ret) MUST_CHECK;
/* As config_parse. */
struct err *config_agent_parse(const char *path, const struct value *tree,
			       struct config_agent *ret) MUST_CHECK;
void config_agent_deinit(struct config_agent *c);
bool config_is_external(const char *name); /* For cni and serviceProxy. Accepts NULL. */
/* Reads and checks the file of a master or an agent, whichever it is. */
struct err *config_check(const char *path, bool *ret_master) MUST_CHECK;
struct err *config_check_tree(const struct value *tree) MUST_CHECK;

/* DIR/cluster.json: written by `up`, read by `status`. */
struct cluster_file {
	struct arena arena;
	const char *cluster;
	const char *tag;
	const char *ip_family; /* NULL = IPv4. */
	int64_t network, masters, agents, hollow;
	bool witness;
};
/* Absent: ERR_NOT_FOUND. */
struct err *cluster_file_load(const char *path, struct cluster_file *ret) MUST_CHECK;

#endif
