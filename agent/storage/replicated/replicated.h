/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replicated volumes on a node: its copies, the arrays of the volumes that its pods use, and the
 * built-in CSI driver that mounts them. The kernel keeps serving while no agent runs. Without a
 * volume there is only a watch. The loop's thread.
 */
#ifndef AGENT_STORAGE_REPLICATED_REPLICATED_H
#define AGENT_STORAGE_REPLICATED_REPLICATED_H

#include "agent/network/setup.h"
#include "api/client/client.h"
#include "base/ip.h"
#include "daemon/config/config_agent.h"
#include "net/loop/loop.h"

struct csi_driver;
struct nft;
struct replicated;
struct wireguard;
struct replicated_config {
	/* All borrowed. */
	struct loop *loop;
	struct client *client;
	struct setup *setup;
	struct nft *nft;
	struct wireguard *wireguard;
	const struct config_agent *keys; /* See config_agent.h. */
	bool (*is_in_use)(void *data, const char *volume);
	/* Fails the pods that have the volume mounted. True: all their processes have got SIGKILL. */
	bool (*kill_pods)(void *data, const char *volume, const char *message);
	const struct space_disks *disks;
	void (*on_change)(void *data); /* Of replicated_free_bytes. */
	void *data;
};
struct replicated *replicated_open(const struct replicated_config *config);
/* At which other nodes reach this one. Nothing happens to a volume before the first call. */
void replicated_set_address(struct replicated *r, const struct ip *address);
/* Whether the Node should declare WG_COPIES_FEATURE. */
bool replicated_has_wireguard(const struct replicated *r);
/* The value of REPLICATED_CLOSED_NOTE, a constant; NULL = the node takes new copies. */
const char *replicated_why_closed(const struct replicated *r);
/* For new copies, if kept volumes with so many bytes make room. */
int64_t replicated_free_bytes(struct replicated *r, int64_t kept_bytes);
struct space_storage;
void replicated_describe_storage(struct replicated *r, struct arena *a, struct space_storage *ret);
/* Starts the driver if necessary. NULL: that has failed. */
const struct csi_driver *replicated_driver(struct replicated *r);
/*
 * At a shutdown, while the network and the masters still work: stops the arrays. True once the records
 * let other nodes take over without waiting for this one.
 */
bool replicated_release(struct replicated *r);
void replicated_resume(struct replicated *r); /* The shutdown was cancelled. */
/*
 * Precedes the closing of pods. If the machine shuts down, it kills their processes and stops the
 * arrays: without a network, the final unmount would wait for ever.
 */
void replicated_quiesce(struct replicated *r, bool is_shutdown, void (*done)(void *data),
			void *data);
void replicated_close(struct replicated *r, void (*closed)(void *data), void *data);

/* ---- without an agent ---- */

/* Why a node cannot have replicated volumes; NULL if it can. */
const char *replicated_obstacle(struct arena *a, bool is_behind_nat, const char *pod_network,
				const char *kubelet_dir);
/* The module without which it takes no new copies, but keeps its volumes running; NULL = none. */
const char *replicated_missing_protection(void);
/* What copies may take of a directory's file system. They leave enough that no pod is evicted.
 * Negative: so much must be freed before they get anything. */
int64_t replicated_directory_bytes(const char *directory, uint64_t threshold_bytes);
/* What the copies there may still take of the free space. On ZFS, fallocate makes a sparse file. */
uint64_t replicated_unallocated_bytes(const char *directory);
/* Removes the devices, exports and rules of a node whose pods were killed. The copies stay. */
struct err *replicated_remove_devices(const char *node) MUST_CHECK;
/* A job process, which reads its request from standard input, and exits. */
#define REPLICATED_JOB_COMMAND "__replicated-job"
int replicated_job_main(char **args);

#endif
