/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Configuration files. A master's file (JSON) differs between masters only in "name".
 * docs/configuration.md describes each key.
 *
 *   { "cluster": "prod", "name": "master-1", "dir": "/var/lib/tripod", "pki": "/etc/tripod/pki",
 *     "masters": [ { "name": "master-1", "address": "10.0.0.11" }, ... ],
 *     "virtualIP": "10.0.0.10" }
 */
#ifndef DAEMON_CONFIG_CONFIG_H
#define DAEMON_CONFIG_CONFIG_H

#include "agent/devices/settings.h"
#include "agent/eviction/eviction_step.h"
#include "agent/node/node.h"
#include "agent/pod/confine/settings.h"
#include "agent/shutdown/shutdown_step.h"
#include "api/machinery/tripod/cluster_network.h"
#include "api/server/admission_settings.h"
#include "api/server/audit/log.h"
#include "base/mem.h"
#include "daemon/config/cloud_settings.h"

#define CONFIG_RECYCLER_IMAGE "registry.k8s.io/build-image/debian-base:bookworm-v1.0.6"
#define CONFIG_TIMELINE_MS    (INT64_C(24) * 3600 * 1000) /* Of new clusters. */
#define CONFIG_TIMELINE_BYTES (INT64_C(128) << 20)

#define CONFIG_MASTERS_MAX       7
#define CLUSTER_FILE_MASTERS_MAX 5 /* Of a cluster of `tripod up`. */

struct config_master {
	const char *name;
	const char *address; /* Without a port. */
	const char *listen;  /* Address to bind; by default `address`. */
	bool listen_given;   /* Given in the file. */
	bool witness;        /* It only votes (docs/witness.md). */
};

#define CONFIG_PLUGINS_MAX  32
#define CONFIG_FEATURES_MAX 64

/* A part of the API that is turned on or off (api/machinery/api_features.h). */
struct config_feature {
	const char *name;
	bool on;
};

struct config {
	struct arena arena; /* Owns every string. */
	const char *cluster;
	const char *name;
	const char *dir;
	const char *pki;
	struct config_master masters[CONFIG_MASTERS_MAX];
	size_t master_count;
	const struct config_master *self; /* The entry named `name`. */
	/* "new", or "existing": an empty data directory joins the cluster and never forms a new one;
	 * then one of the other masters is enough in `masters`. */
	const char *initial_cluster_state;
	/* NULL = none. The second one is of the other IP family. */
	const char *virtual_ip, *other_virtual_ip;
	/* Network interface of the virtual IP; NULL = the one that has our address. */
	const char *interface;
	/* The administrator's kubeconfig, which this master keeps valid; NULL = none. */
	const char *kubeconfig;
	const char *manifests;  /* Directory of manifests; "" = none. */
	const char *token_file; /* Static bearer tokens, Kubernetes' CSV; NULL = none. */
	/* Without a policy there is no audit log. */
	struct audit_log_config audit;
	const char *log_format; /* "logfmt" or "json" */
	const char *log_level;  /* "debug", "info", "warn", "error" */
	int64_t api_port, etcd_port, peer_port, api_threads;
	int64_t heartbeat_ms, election_ms, quota_bytes, history_ms;
	/* The history of changes; 0 ms = none. `up` and `init` give it to new clusters. */
	int64_t timeline_ms, timeline_bytes;
	int64_t node_grace_ms;   /* 0 = 50 s, as in Kubernetes. */
	bool apparmor_default;   /* For the agents of machines that join. */
	bool encrypt_secrets;    /* While the cluster lacks the setting `encryption`. */
	bool fast_failover;      /* Off unless given; `up` and `init` give it to new clusters. */
	bool recycle_volumes;    /* Likewise. */
	bool renewals_in_memory; /* Likewise. */
	const char *recycler_image;
	int64_t ended_pods_max; /* 0 = as in Kubernetes. */
	/* The watchdog ends the process when a thread hangs for this long; 0 = never. */
	int64_t stall_ms;
	int64_t event_ttl_ms; /* 0 = one hour, as in Kubernetes; -1 = for ever. */
	/* As in the file, NULL or 0 = not given; `network` has the result. */
	const char *service_cidr, *pod_cidr, *node_ports, *cluster_domain;
	/* For nodes that join; NULL = their default. */
	const char *pod_network, *cni, *service_proxy;
	int64_t node_mask_size, node_mask_size_v6;
	struct cluster_network network;
	struct admission_settings admission;
	const char *disabled_plugins[CONFIG_PLUGINS_MAX];
	size_t disabled_plugin_count;
	struct config_feature api_versions[CONFIG_FEATURES_MAX]; /* runtimeConfig */
	size_t api_version_count;
	struct config_feature gates[CONFIG_FEATURES_MAX]; /* featureGates */
	size_t gate_count;
	struct cloud_settings cloud;
	bool store_only; /* The etcd API allows writes below /registry, for a stock kube-apiserver.
			  */
};

/* Reads and checks a file. The message of an error has a line for each problem, which names the file, the
 * key and what was expected. */
struct err *config_load(const char *path, struct config *ret) MUST_CHECK;
void config_deinit(struct config *c);
bool config_is_existing(const struct config *c); /* See initial_cluster_state. */
bool config_witness_has_key(const char *key);    /* The other keys are errors in its file. */
/* config_load for commands that need keys or data of a master. CONFLICT: it is a witness. */
struct err *config_load_master(const char *path, struct config *ret) MUST_CHECK;

/*
 * The configuration file of an agent (JSON):
 *
 *   { "name": "agent-1", "dir": "/var/lib/tripod", "pki": "/etc/tripod/agent",
 *     "address": "10.0.0.21",
 *     "masters": [ "10.0.0.11:6443", "10.0.0.12:6443", "10.0.0.13:6443" ] }
 */
#define CONFIG_AGENT_MASTERS_MAX 16
#define CONFIG_LABELS_MAX        64
struct config_label {
	const char *key, *value;
};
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
	struct arena arena; /* Owns every string. */
	const char *name;
	const char *dir;
	const char *pki; /* <name>.crt, <name>.key, ca.crt */
	/* InternalIPs; the second one is of the other IP family, or NULL. */
	const char *address, *other_address;
	const char *external_ip, *other_external_ip;   /* ExternalIPs likewise; NULL = none. */
	const char *fallback_server;                   /* "host:port"; NULL = none. */
	bool tunnel;                                   /* Masters cannot connect to the node. */
	const char *masters[CONFIG_AGENT_MASTERS_MAX]; /* "address:port" */
	size_t master_count;
	struct config_label labels[CONFIG_LABELS_MAX];
	size_t label_count;
	const char *images; /* Directory with image archives; default "<dir>/archives". */
	struct config_registry registries[CONFIG_REGISTRIES_MAX];
	size_t registry_count;
	const char *registries_file, *credential_providers, *credential_programs;
	bool no_default_endpoint;
	const char *runtime;             /* "runc", "crun", or a path. */
	const char *cgroup;              /* Parent of all pods' control groups: "/tripod/<name>". */
	const char *cluster_dns;         /* "" = none. */
	const char *cluster_domain;      /* "cluster.local" */
	const char *pod_network;         /* "host-gw", "vxlan", "auto", "wireguard", "none" */
	const char *pod_cidr;            /* That of the masters; only for "wireguard". */
	const char *cni, *service_proxy; /* NULL = "builtin" */
	const char *cni_conf;    /* Directory of CNI configurations; NULL = the agent's own. */
	const char *resolv_conf; /* The node's; NULL = /etc/resolv.conf. */
	const char *pod_logs;    /* As /var/log; NULL = <dir>/logs. */
	const char *kubelet_dir; /* NULL = /var/lib/kubelet, "" = none. */
	const char *local_path;  /* NULL = <dir>/local-path, "" = none. */
	int64_t ingress_http, ingress_https;             /* Ports; 0 = off. */
	const char *ingress_proxies[CONFIG_PROXIES_MAX]; /* "10.0.0.0/8", "10.0.0.1" */
	size_t ingress_proxy_count;
	const char *ingress_headers[CONFIG_HEADERS_MAX]; /* "X-Frame-Options" */
	size_t ingress_header_count;
	bool ingress_proxy_protocol;         /* Those proxies send a PROXY header. */
	const char *ingress_access_log;      /* Syslog: "/dev/log", "10.0.0.5:514"; NULL = none. */
	struct eviction_thresholds eviction; /* The kubelet's defaults, unless given. */
	int64_t pressure_transition_ms;
	const char *static_pods; /* Directory; "" = none. */
	struct shutdown_plan shutdown;
	const char *fencing_watchdog; /* Path of the device, or "none". */
	int64_t fencing_lease_ms;
	const char *log_format, *log_level;
	const char *
		service_cidr; /* "10.96.0.0/16", perhaps with an IPv6 range: that of the masters. */
	int64_t max_pods;
	int64_t pod_pids_limit; /* -1 = none. */
	bool log_query;         /* enableSystemLogQuery */
	struct confine_settings confine;
	struct devices_settings devices;
	bool seccomp_default;
	const char *cloud_provider; /* "external", or NULL. */
	/* kubeReserved and systemReserved together. */
	uint64_t reserved_cpu_milli, reserved_memory_bytes, reserved_storage_bytes;
	struct node_taint taints[CONFIG_TAINTS_MAX];
	size_t taint_count;
	/* Number of hollow nodes, name-1, name-2 ...; each has its files in pki. 0 = a real
	 * node. */
	int64_t hollow;
	bool hollow_metrics;
	int64_t port; /* Of the agent's server. */
};
struct err *config_agent_load(const char *path, struct config_agent *ret) MUST_CHECK;
void config_agent_deinit(struct config_agent *c);
/* For values of cni and serviceProxy. All arguments may be NULL. */
struct err *config_cni_check(const char *cni, const char *pod_network) MUST_CHECK;
struct err *config_service_proxy_check(const char *name) MUST_CHECK;
bool config_is_external(const char *name);
/* Checks a value of podNetwork. Accepts NULL. */
struct err *config_pod_network_check(const char *name) MUST_CHECK;
/* Reads and checks the file of a master or an agent, whichever it is. */
struct err *config_check(const char *path, bool *ret_master) MUST_CHECK;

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
