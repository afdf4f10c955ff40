/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controllers of a master (kube-controller-manager): one shared cache, and a work queue and a
 * runner of plans for each controller.
 *
 * Every master keeps its cache up to date, but only the leader runs controllers; the caller reports
 * leadership with manager_lead. Before the first reconcile of a term, the cache must contain
 * everything that earlier terms wrote. Therefore the manager writes the Lease
 * kube-system/kube-controller-manager with the new term as its fence. After that no write of an
 * older term can be applied, and the manager waits until every kind in the cache has reached the
 * revision of this write.
 *
 * Everything runs on the event loop of the clients. Time and random numbers come from the clock.
 */
#ifndef CTRL_CORE_MANAGER_H
#define CTRL_CORE_MANAGER_H

#include "api/client/client.h"
#include "api/client/clock.h"

/* Periods that tests and small clusters shorten. 0 selects the default of Kubernetes. */
struct manager_periods {
	uint64_t node_grace_ms;   /* node-monitor-grace-period: 50 s */
	uint64_t node_startup_ms; /* node-startup-grace-period: 60 s */
	uint64_t autoscaler_ms;   /* horizontal-pod-autoscaler-sync-period: 15 s */
	uint64_t pod_gc_ms;       /* Interval of the pod garbage collector: 20 s */
	uint64_t legacy_token_ms; /* legacy-service-account-token-clean-up-period: 365 days */
};

/* Other settings of single controllers. */
struct manager_settings {
	const char *recycler_image; /* NULL: volumes are not recycled. */
	size_t ended_pods_max;      /* terminated-pod-gc-threshold; 0 = 12,500. */
	bool gateway_api;           /* Install the definitions of Gateway API. */
	bool traefik_middlewares;   /* Install the definition of Traefik's Middleware. */
	bool helm_charts;           /* Install the definitions of HelmChart and HelmChartConfig. */
	bool volume_snapshots;      /* Install the definitions of VolumeSnapshots. */
	bool has_external_proxy;    /* Another program serves Services. */
	int64_t history_ms;         /* For this time the volumes of deleted claims are kept. */
};

struct quota_rules;
struct signer;
struct manager_config {
	/* For watches and the Lease; authenticates as system:kube-controller-manager. */
	struct client *client;
	/*
	 * Returns the client of a controller, which acts as
	 * system:serviceaccount:kube-system:<account> (like --use-service-account-credentials). An
	 * empty account means system:kube-controller-manager, and an account with a colon is a
	 * complete user name, such as system:apiserver for the work of Kubernetes' API server.
	 * Called once for each controller in manager_open.
	 *
	 * Its user agent must begin with kube-controller-manager, since that becomes the field
	 * manager of its writes. The caller owns the clients and keeps them until manager_close has
	 * called back.
	 */
	struct client *(*client_for)(void *data, const char *account);
	void *data;
	struct clock *clock;
	const char *identity; /* Holder of the Lease, for example "master-1". */
	/* PEM: the CA certificate that pods use to verify the API server, or NULL. */
	const char *root_ca;
	const struct quota_rules *quota_rules; /* NULL: the use of quotas is not calculated. */
	const struct signer *signer;           /* Borrowed. NULL: nothing is signed. */
	/*
	 * Offset of a time zone from UTC in seconds; returns false for an unknown zone. NULL: only
	 * UTC is known.
	 */
	bool (*zone_offset)(const char *zone, int64_t utc_s, int64_t *ret_offset_s);
	struct manager_periods periods;
	struct manager_settings settings;
};

struct manager;
/*
 * Starts the watches. The config is copied; what it points to is borrowed until the manager is
 * closed.
 */
struct manager *manager_open(const struct manager_config *config);
/*
 * This master became leader in the given Raft term, which is the fence of all writes. A call with a
 * higher term first abandons everything of the old one.
 */
void manager_lead(struct manager *m, uint64_t term);
/* Abandons the plans in progress: calls in flight complete, but no new ones begin. */
void manager_stop_leading(struct manager *m);
/* Some work is no longer set aside (base/crash/work.h): takes up what was skipped. */
void manager_retry(struct manager *m);
/*
 * Stops leading and ends the watches. closed(data) is called when no call is in flight, never
 * inside manager_close. Until then the clients must deliver the results of their calls.
 */
void manager_close(struct manager *m, void (*closed)(void *data), void *data);

/*
 * Reports a deleted object of any kind, or a new one of an aggregated API, for controllers that
 * depend on kinds which are not in the cache.
 */
void manager_count_changed(struct manager *m, const char *ns);

/* Replaces manager_config.root_ca and brings up to date what controllers made of it. Texts of earlier
 * calls must stay valid. */
void manager_set_root_ca(struct manager *m, const char *pem);
/* For a manager that does not lead. */
void manager_set_settings(struct manager *m, struct manager_settings settings);

/* True if this master leads, the cache has caught up, and controllers run. */
bool manager_active(const struct manager *m);

#endif
