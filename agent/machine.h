/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The subsystems that only a real node has: runtime, network, images, volumes, pods and the HTTPS
 * server. Used on the loop's thread.
 */
#ifndef AGENT_MACHINE_H
#define AGENT_MACHINE_H

#include "agent/node/node.h"
#include "agent/pod/confine/settings.h"
#include "net/conn/conn.h"
#include "net/loop/loop.h"
#include "net/tls/tls.h"
#include "proto/out/tripod/agent.pb-c.h"

struct eviction_thresholds;
struct field_errors;
struct shutdown_plan;
struct image_sources_settings;
struct machine;
struct machine_config {
	struct loop *loop;
	struct clock *clock;
	struct client *client;
	/* Borrowed until machine_close. */
	const char *name, *address;
	const char *other_address; /* Of the other IP family; NULL = none. */
	const char *dir;           /* Absolute path. */
	const char *file;          /* The configuration, for `tripod doctor`. */
	const char *archives_dir;  /* Directory of image archives to import; NULL = none. */
	/* Registry mirrors and credentials (agent/runtime/image/sources/sources.h). */
	const struct image_sources_settings *image_sources;
	const char *cgroup;   /* "/tripod/agent-1": parent of all pods' cgroups. */
	const char *runtime;  /* "runc" */
	const char *programs; /* Directory of the helper programs tripod-pause and tripod-fence. */
	const char *cluster_dns;    /* "" = none. */
	const char *cluster_domain; /* "cluster.local" */
	/* The keys podNetwork (NULL = host-gw) and podCIDR. */
	const char *pod_network, *pod_cidr;
	const char *cni, *service_proxy; /* The keys; NULL = builtin. */
	const char *cni_conf;            /* Directory of CNI configurations; NULL = none. */
	const char *resolv_conf;         /* resolv.conf of the node; NULL = /etc/resolv.conf. */
	const struct address *masters;   /* Addresses of the masters. */
	size_t master_count;
	/* Ports of Ingress on the node; 0 = none. */
	uint16_t ingress_http, ingress_https;
	/* Networks of trusted proxies (agent/network/ingress/ingress.h). */
	bool ingress_proxy_protocol;    /* Those proxies send a PROXY header. */
	const char *ingress_access_log; /* NULL = none. */
	const char *const *ingress_proxies;
	size_t ingress_proxy_count;
	/* Headers that Ingresses may add to responses. */
	const char *const *ingress_headers;
	size_t ingress_header_count;
	const char *kubelet_dir; /* For CSI drivers; "" = none. */
	/* Directory for volumes of the class local-path; NULL = <dir>/local-path, "" = none. */
	const char *local_path;
	const char *replicated_storage; /* The key; NULL = <dir>/replicated. */
	const char *pod_logs;     /* pods/ and containers/ are created there, as in /var/log; NULL =
			   * <dir>/logs. */
	const char *service_cidr; /* "10.96.0.0/16" */
	int64_t pod_pids_limit;   /* 0 = none. */
	bool log_query;           /* enableSystemLogQuery */
	struct confine_settings confine;
	const struct devices_settings *devices; /* agent/pod/devices/settings.h */
	bool seccomp_default;                   /* See struct pods_config. */
	const struct eviction_thresholds *eviction;
	int64_t pressure_transition_ms;
	const char *static_pods;              /* Directory of static pods; "" = none. */
	const struct shutdown_plan *shutdown; /* agent/node/shutdown/shutdown_step.h */
	bool graceful_shutdown;
	const char *fencing_watchdog; /* Path of the device, or "none". */
	uint64_t fencing_lease_ms;
	/* See struct static_pods_config. */
	void (*validate_pod)(struct field_errors *e, const struct value *pod,
			     const struct value *old);
	const struct node_facts *facts;
	struct tls *server_tls;       /* For the HTTPS server (port 10250). */
	struct address tunnel_socket; /* It listens here too; "" = nowhere. */
	uint16_t port;
	/* machine_state would return something else now. Not called inside a call of this
	 * module. */
	void (*on_change)(void *data);
	/* Sends resource metrics to the masters (agent/node/usage/node_usage.h). */
	void (*send_usage)(void *data, Tripod__V1__Usage *usage);
	/* The present master is too slow for the lease of fencing. */
	void (*try_other_master)(void *data);
	const char *(*find_master)(void *data); /* As in struct images_config. */
	void *data;
};
/* Always sets *ret. After an error it is partly opened and may only be passed to machine_close,
 * since closing is asynchronous. */
struct err *machine_open(const struct machine_config *config, struct machine **ret) MUST_CHECK;
/* Before machine_close of an open machine: ends the pods if it shuts down. `done` is called later. */
void machine_quiesce(struct machine *m, void (*done)(void *data), void *data);
/* Containers, network links and rules stay. Calls closed(data) last. */
void machine_close(struct machine *m, void (*closed)(void *data), void *data);

/* The members of struct machine_config that change without a restart. */
struct machine_tuning {
	int64_t pod_pids_limit;
	bool seccomp_default;
	const struct confine_settings
		*confine; /* AppArmor and sysctls, borrowed until the next call. */
	bool graceful_shutdown;
};
void machine_tune(struct machine *m, const struct machine_tuning *t);

/* An event of the watch of this node's pods. */
void machine_event(struct machine *m, const struct client_event *event);
/* The Node object as stored in the cluster. */
void machine_set_node(struct machine *m, const struct value *node);
/* Results are borrowed until the next loop iteration. */
void machine_state(struct machine *m, struct node_state *ret);
/* Whether the last state was not ready for a cause that only an administrator can remove. */
bool machine_is_obstructed(const struct machine *m);
const char *machine_runtime_version(const struct machine *m); /* "runc://1.1.5" */
/* The masters' virtual IPs, which no Service may take over; "" = none. */
void machine_set_virtual_ips(struct machine *m, const char *ip, const char *other);
size_t machine_pods(const struct machine *m);
bool machine_is_dns_endpoint(const struct machine *m);
bool machine_replicates(const struct machine *m);
bool machine_serves_ingress(const struct machine *m);

#endif
