/* SPDX-License-Identifier: Apache-2.0 */
/* Internals of agent/pod/devices, included by its files only. */
#ifndef AGENT_POD_DEVICES_DEVICES_IMPL_H
#define AGENT_POD_DEVICES_DEVICES_IMPL_H

#include "agent/storage/csi/csi_call.h"
#include "agent/pod/devices/devices.h"
#include "agent/pod/devices/requests.h"
#include "base/closing.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/sm.h"
#include "proto/out/kubelet/device_plugin.pb-c.h"

/* A gRPC server at <kubelet>/<directory>/kubelet.sock. */
struct kubelet_socket {
	struct devices *d;
	const struct grpc_service *service;
	struct http_server *http; /* NULL = closed. */
	struct grpc_server *grpc; /* Made for the first request. */
};

struct devices {
	struct pod_devices base;
	struct devices_config config;
	struct pods *pods; /* NULL while they are not open. */
	struct list holders, resources, drivers, pods_watches;
	struct kubelet_socket registration, lister, pods_api;
	struct loop_later later;
	struct list calls;       /* To plugins. */
	struct cpusets *cpusets; /* NULL without a CPU policy. */
	struct closing closing;  /* Counts those calls and other operations. */
};

/* ---- devices.c ---- */
/* Advances all holders, or the closing, at the end of the turn. */
void devices_tick_soon(struct devices *d);
/* Ends an operation that closing_hold has counted. False: the module is closing. */
bool devices_end_operation(struct devices *d);
/* Something that holders may wait for has become available: they try again at once. */
void devices_retry(struct devices *d);
/* Pods that hold something report their status again. */
void devices_health_changed(struct devices *d);
/* Saves the names of resources and drivers, which the next agent withdraws unless they register. */
void devices_save_names(struct devices *d);

/* ---- messages.c ---- In the arena. */
/* NULL: it is malformed. */
void *message_unpack(struct arena *a, const ProtobufCMessageDescriptor *type, struct bytes packed);
void *message_new(struct arena *a, const ProtobufCMessageDescriptor *type);
struct value message_texts_read(struct arena *a, char *const *texts, size_t count);
char **message_texts_write(struct arena *a, const struct value *list, size_t *ret_count);

/* ---- kubelet_socket.c ---- */
/* A failure is logged: the node runs pods all the same. */
void kubelet_socket_open(struct kubelet_socket *s, struct devices *d, const char *directory,
			 const char *name, const struct grpc_service *service);
void kubelet_socket_close(struct kubelet_socket *s);

/* ---- pods_api.c ---- */
extern const struct grpc_service pods_api_service;
void pods_api_changed(struct pod_devices *base);

/* ---- holder.c: a pod that holds something ---- */
enum holder_state {
	HOLDER_SAVED, /* Read from its checkpoint; the pod has not asked yet. */
	HOLDER_ACQUIRING,
	HOLDER_READY,
	HOLDER_RELEASING,
};

struct holder {
	struct devices *d;
	uint64_t work_owner;
	struct list link;
	struct sm sm; /* enum holder_state */
	char *uid;
	/*
	 * The checkpoint, <dir>/<uid>.json:
	 *
	 *   namespace
	 *   ready    the pod has had everything once
	 *   cpus     by container: "2-3"
	 *   devices  [{container, ends, resource, count, ids, allocation, preStart}], see allocate.c
	 *   claims   [{name, uid, driver, asked, devices}], see claims.c
	 *
	 * New parts may be in `scratch` until holder_changed.
	 */
	struct value record;
	struct arena arena;
	bool unsaved;
	struct value pod; /* While ACQUIRING. */
	struct arena pod_arena;
	/* One operation at a time. The record does not change meanwhile. */
	bool busy;
	struct arena scratch;
	struct value *item; /* Of `devices` or `claims`, while a plugin is called for it. */
	struct pod_claim fetched;
	struct csi_call call;
	struct client_call api;
	struct loop_job job;
	struct bytes job_text;
	struct err *job_err;
	struct loop_timer retry;
	uint64_t retry_ms;
	bool has_sandbox;    /* The pod runs already. */
	uint64_t give_up_ms; /* When a shortage of devices fails the pod; 0 = there is none. */
	uint8_t *pre_starts; /* For each of `devices`, see allocate.c. NULL = none yet. */
};
#define HOLDER_OF(l) container_of(l, struct holder, link)

void holders_load(struct devices *d);
struct holder *holder_find(const struct devices *d, struct bytes uid);
bool holder_acquire(struct devices *d, const struct value *pod, bool has_sandbox);
void holder_release(struct holder *h);
void holder_tick(struct holder *h); /* May free it. */
void holder_free(struct holder *h);
/* The record is saved before the next operation. Pointers into it become invalid. */
void holder_changed(struct holder *h);
void holder_begin(struct holder *h);
bool holder_end(struct holder *h); /* False: the module is closing. */
/* Begins the operation h->call. */
void holder_call(struct holder *h, struct value *item, const ProtobufCMessage *request);
/* Both take e. `wait` sends an event and tries again later. `reject` fails a pod that does not run. */
void holder_wait(struct holder *h, const char *reason, struct err *e);
void holder_reject(struct holder *h, const char *reason, struct err *e);
/* A text of the record, in `scratch`. */
char *holder_text(struct holder *h, const struct value *object, const char *key);

/* The functions *_acquire and *_release take one step, and return true if there was none left. */

/* ---- cpusets.c: the static CPU policy. Without it all sets are empty. ---- */
bool cpusets_are_wanted(const struct devices *d, const struct value *pod);
bool cpusets_acquire(struct holder *h);
/* In both, h may be NULL. container NULL = all. */
cpu_set_t cpusets_held(const struct holder *h, const char *container);
void cpusets_grant(const struct devices *d, const struct holder *h, const char *container,
		   struct arena *a, struct oci_grant *grant);
cpu_set_t cpusets_allocatable(const struct devices *d);
void cpusets_update_soon(struct devices *d);
void cpusets_free(struct cpusets *c);

/* ---- pod_resources.c ---- */
extern const struct grpc_service pod_resources_service;

/* ---- allocate.c: devices of plugins for a pod ---- */
struct value allocate_plan(struct devices *d, struct arena *a, const struct value *pod);
bool allocate_acquire(struct holder *h);
bool allocate_may_start(struct holder *h, const char *container);
void allocate_pre_start(struct holder *h);

/* ---- claims.c: ResourceClaims of a pod ---- */
bool claims_acquire(struct holder *h);
bool claims_release(struct holder *h);
/* The prepared devices of a use: [{driver, pool, name, share, cdi}]. */
struct value claims_devices(const struct holder *h, struct arena *a, const struct claim_use *use);

/* ---- grant.c: see struct pod_devices_ops ---- */
void grant_devices(const struct holder *h, const struct value *pod, const struct value *container,
		   struct arena *a, struct container_grant *ret);
struct value grant_health(const struct holder *h, const struct value *pod,
			  const struct value *container, struct arena *a);

/* ---- resources.c: device plugins ---- */
enum resource_state {
	RESOURCE_REGISTERED, /* To be connected when the call to the previous plugin has ended. */
	RESOURCE_CONNECTING,
	RESOURCE_LISTED,
	RESOURCE_LOST,      /* Its devices count as capacity, but are not allocatable. */
	RESOURCE_WITHDRAWN, /* Forgotten when the Node has no capacity of it. */
};

struct resource {
	struct devices *d;
	struct list link;
	enum resource_state state;
	char *name, *endpoint;
	char *socket; /* In plugins_registry; "" if it has called Register. */
	bool pre_start, has_preferences;
	struct arena arena;
	Plugin__Device **devices;
	size_t count;
	struct map by_id;
	struct csi_call call;
	bool busy;
	int attempts;
	struct loop_timer timer;
};
#define RESOURCE_OF(l) container_of(l, struct resource, link)

extern const struct grpc_service resources_registration;
struct err *resources_register(struct devices *d, const struct plugin_info *info) MUST_CHECK;
void resources_deregister(struct devices *d, const char *socket);
struct resource *resource_add(struct devices *d, const char *name); /* As LOST. */
struct resource *resource_find(const struct devices *d, struct bytes name);
bool resource_is_healthy(const struct resource *r, struct bytes id);
void resource_free(struct resource *r);

/* ---- drivers.c: DRA drivers ---- */
struct driver {
	struct devices *d;
	struct list link;
	char *name;
	struct list instances; /* The newest first. */
	uint64_t seen_ms;      /* When one of them was last reachable. */
	struct map health;     /* By "pool/device". */
	bool health_changed; /* Pods learn it with the next tick, however often a driver reports. */
	struct loop_timer timer;
	struct client_call wipe;
	char *wipe_query; /* NULL unless its ResourceSlices are being deleted. */
};
#define DRIVER_OF(l) container_of(l, struct driver, link)

struct err *drivers_register(struct devices *d, const struct plugin_info *info) MUST_CHECK;
void drivers_deregister(struct devices *d, const char *socket);
struct driver *driver_add(struct devices *d, const char *name);
/* The socket and gRPC service to call, borrowed for this turn. */
struct err *driver_endpoint(struct devices *d, const char *name, const char **ret_socket,
			    const char **ret_service) MUST_CHECK;
/* Sets `health` and `message` of a v1.ResourceHealth. device: "pool/name". */
void driver_health(struct devices *d, const char *name, const char *device, struct arena *a,
		   struct value *to);
void driver_free(struct driver *v);

#endif
