/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Controllers and scheduler of a master, on event loops of their own.
 *
 * Every master runs them, so that their caches are warm. Only those of the leader act, and their
 * writes are applied in its term only (docs/internals/ctrl/controllers.md).
 */
#ifndef MASTER_CONTROL_CONTROL_H
#define MASTER_CONTROL_CONTROL_H

#include "api/client/client.h"
#include "api/server/server.h"
#include "ctrl/core/signer.h"
#include "daemon/config/config.h"
#include "daemon/control_clock.h"

struct api_backup_store;
struct cloud_settings;
struct control_component;
struct control;
struct health_monitor;
/* All pointers are borrowed until control_free returns. */
struct control_config {
	struct store *store;
	struct api_auth *auth;
	struct session_table *sessions; /* Sessions of agents with this master. */
	struct health_monitor *health;
	struct custom_kinds *kinds;
	struct tls *agents; /* Connections to agents: a webhook may run on a node. */
	/* Files of the front proxy's client certificate: aggregated APIs have autoscalers' metrics. */
	const char *front_proxy_cert, *front_proxy_key;
	struct aggregate_documents *aggregated;
	struct audit_log *audit;
	const struct api_backup_store *backups; /* NULL: none. */
	const char *name;                       /* Of this master. */
	const char *cluster;
	const char *version;
	const char *kubernetes_version;
	int64_t api_port;
	const struct config *keys;   /* Borrowed until control_free; see control_reconfigure. */
	const char *manifests;       /* Directory of manifests; NULL or "" = none. */
	const char *root_ca;         /* PEM: the CA of the API server's certificate. */
	const char *front_proxy_ca;  /* PEM; NULL = there is none. */
	const char *endpoint;        /* Virtual IP of the masters; NULL = there is none. */
	const struct signer *signer; /* control_signer(); borrowed. */
	/* A further component beside the controllers, and its settings; NULL = none. */
	const struct control_component *cloud;
	const struct cloud_settings *cloud_settings;
};
/* Opens the loops, before they run. */
struct control *control_new(const struct control_config *config);
void control_start(struct control *c); /* Runs the loops' threads. */
/* The cluster has other CAs, see root_ca and front_proxy_ca of control_config: publishes them. Copies the texts. Any
 * thread. */
void control_set_cas(struct control *c, const char *root_ca, const char *front_proxy_ca);
/* Replaces the keys of struct control_config, and borrows these too. Any thread. `nodeGrace` has an
 * effect only before control_ready. */
void control_reconfigure(struct control *c, const struct config *keys);
struct manager_settings control_manager_settings(const struct config *keys);
/* The initial objects of the cluster (roles, namespaces) exist: the components start to watch,
 * and act when this master leads. Any thread, once. */
void control_ready(struct control *c);
/* Safe mode has ended, or some work is no longer set aside. On the loop of a lane. */
void control_resume(struct control *c);
/* Stops the components and waits until their calls have ended. Blocks; not on a loop's thread.
 * Before auth and store are closed. NULL is fine. */
void control_close(struct control *c);
/* Joins the threads and frees. After the store was closed, since it posts its state to the
 * loops. */
void control_free(struct control *c);

/* ---- for control_*.c ---- */

/* An event loop with an API server without listener and a clock for its components. */
struct control_lane {
	struct control *control;
	const struct control_config *config;
	struct loop *loop;
	struct api_server *server;
	struct control_clock clock;
	struct manager *manager; /* The controllers; NULL: not open. */
	struct gc *gc;
	/* Set while closing. Each component calls it with this lane when it has closed. */
	void (*closed)(void *lane);
};
/* A client that acts as this user. `agent` is the first word of its user agent, and so the
 * manager in managedFields; `detail` ("" = none) is the last. */
struct client *control_lane_client(struct control_lane *l, const char *user,
				   const char *const *groups, const char *agent,
				   const char *detail);

/* The interface of a component. All calls on its lane's thread; the lane's `closed` is not
 * called inside close. */
struct control_component {
	const char *name;
	void *(*open)(struct control_lane *l);
	/* Called again for a higher term. NULL, also for stop: the component does not depend on
	 * leadership. */
	void (*lead)(void *component, uint64_t term);
	void (*stop)(void *component);
	void (*close)(void *component);
	void (*retry)(void *component); /* Takes up work that it has skipped. May be NULL. */
};
/* control_crashes.c: sets aside work that has crashed masters. */
extern const struct control_component control_crashes;
/* control_service.c: the Service `kubernetes`, its endpoints, and two ConfigMaps. */
extern const struct control_component control_service;
/* By the stored EndpointSlice of that Service. Any thread with RCU. */
bool control_is_ready_endpoint(struct store *store, const char *address);
/* control_leases.c: renews the Leases of nodes that have a session with this master. */
extern const struct control_component control_leases;
/* control_load.c: reports the number of those sessions to the other masters. */
extern const struct control_component control_load;
/* control_fitness.c: finds masters that are unfit to serve, and hands over if this one is. */
extern const struct control_component control_fitness;
/* control_events.c: deletes expired Events. */
extern const struct control_component control_events;
/* control_manifests.c: applies the files of a directory. */
extern const struct control_component control_manifests;
/* control_token_uses.c: labels Secrets whose legacy tokens are used. */
extern const struct control_component control_token_uses;
/* master/failover/detector.c: finds nodes whose machines have failed. */
extern const struct control_component control_failover;
/* master/rollout/component.c: upgrades, reboots and restarts machines in turn. */
extern const struct control_component control_rollouts;
/* control_gc.c: the garbage collector. */
extern const struct control_component control_gc;
/* control_manager.c: the controllers of Kubernetes. */
extern const struct control_component control_manager;
/* control_sched.c: the scheduler. */
extern const struct control_component control_sched;

/* control_quota.c: how objects count against a quota, for the controllers. */
struct quota_rules;
extern const struct quota_rules control_quota_rules;
/* Signs certificates with the cluster's CA, and service account tokens. (control_signer.c) */
struct control_signer {
	struct signer signer;
	const char *directory; /* With ca.crt and ca.key; borrowed, as auth is. */
	struct api_auth *auth;
};
struct control_signer control_signer(const char *directory, struct api_auth *auth);

#endif
