/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Registers the Node object and maintains its status (Kubernetes:
 * pkg/kubelet/kubelet_node_status.go, nodestatus/setters.go). Everything runs on the client's
 * thread.
 */
#ifndef AGENT_NODE_NODE_H
#define AGENT_NODE_NODE_H

#include "api/client/client.h"
#include "api/client/clock.h"
#include "api/machinery/kubelet/registration.h"
#include "api/machinery/value.h"

#define NODE_ADDRESSES_MAX 4
#define NODE_PODS          110 /* --max-pods */

#define NODE_HUGE_PAGES_MAX 8
/* Properties of the machine (read by facts.c). Strings are borrowed by every user. */
struct node_facts {
	const char *machine_id, *system_uuid, *boot_id;
	const char *kernel_version, *os_image;
	const char *architecture; /* Go's: "amd64". */
	uint64_t cpus, memory_bytes, swap_bytes;
	bool user_namespaces;   /* The kernel has what hostUsers: false needs. */
	bool in_user_namespace; /* The agent itself runs in one. */
	uint64_t storage_bytes; /* Size of the file system that holds the agent's directory. */
	uint64_t pods;          /* Maximum number of pods. */
	/* Reserved huge pages, by page size. */
	struct node_huge_pages {
		uint64_t page_bytes, bytes;
	} huge_pages[NODE_HUGE_PAGES_MAX];
	size_t huge_page_count;
	/* Reserved for the system and by the hard eviction thresholds: not allocatable. */
	uint64_t reserved_cpu_milli, reserved_memory_bytes, reserved_storage_bytes;
};
/* Strings are in the arena; "" or 0 if a property cannot be read. */
void node_facts_read(struct arena *a, const char *dir, struct node_facts *ret);

/* Allocatable amounts: capacity less reservations. */
int64_t node_allocatable_cpu_milli(const struct node_facts *f);
uint64_t node_allocatable_memory(const struct node_facts *f);
uint64_t node_allocatable_storage(const struct node_facts *f);

/* Identity of the node in the cluster. */
struct node_identity {
	const char *name;
	const char *addresses[NODE_ADDRESSES_MAX]; /* InternalIP. */
	size_t address_count;
	const char *external_ips[2];     /* NULL = none. */
	const char *version;             /* "v1.36.0": kubeletVersion. */
	const char *runtime_version;     /* "runc://1.1.5" */
	const struct node_label *labels; /* In addition to the standard labels. */
	size_t label_count;
	uint16_t port;        /* Port of the agent's server; 0 = none. */
	bool tunnel;          /* Masters reach that server only through the tunnels of the node. */
	bool encrypts_copies; /* WG_COPIES_FEATURE. */
	/* Set when the Node object is created, and left to others afterwards. */
	const struct node_taint *taints;
	size_t taint_count;
	/* A cloud controller initializes the node, and sets its addresses. */
	bool external_cloud;
};

/* Current state of the node. */
struct node_state {
	const char *not_ready; /* Message of the condition Ready if it is false; NULL = ready. */
	bool memory_pressure, disk_pressure, pid_pressure;
	/* Message of the condition SetupIncomplete if it is true; NULL = nothing is missing. */
	const char *setup_missing;
	const char *set_aside;              /* The same for PodsSetAside. */
	const char *closed_proxy_ports;     /* The annotation PROXY_HEALTH_NOTE; NULL = none. */
	const char *crashes;                /* The same for AGENT_CRASHES_NOTE. */
	const char *setup_causes;           /* The same for SETUP_CAUSES_NOTE. */
	const struct value *images;         /* status.images; NULL = none. */
	const struct value *volumes_in_use; /* status.volumesInUse; NULL = none. */
	const struct value *devices; /* More of status.capacity and allocatable; may be NULL. */
	const struct runtime_features *runtime; /* NULL: one handler with all features. */
	/* Space for new volumes of the class local-path, for copies of replicated volumes, and for backups. */
	struct node_storage {
		bool is_offered;
		int64_t free_bytes;
		const char *request; /* To purge what the node keeps there; NULL = none. */
	} local_paths, copies, backups;
	int64_t kept_bytes;        /* A part of copies.free_bytes. */
	const char *copies_closed; /* REPLICATED_CLOSED_NOTE; NULL = none. */
	const char *low_space;     /* KEPT_LOW_SPACE_NOTE; NULL = none. */
};

struct node;
struct node_config {
	struct client *client;
	struct clock *clock;
	/* Borrowed until node_close. */
	const struct node_identity *identity;
	const struct node_facts *facts;
	/* Called before each report; *ret is borrowed until the next loop iteration. */
	void (*state)(void *data, struct node_state *ret);
	/* Called with the first Node object and after every change of it; borrowed for the call. */
	void (*on_node)(void *data, const struct value *node);
	/* Called after each report, unless the node was ready and still is. May be NULL. */
	void (*on_reported)(void *data, bool ready);
	void *data;
	bool events; /* Emit kubelet's events about the start and changes of conditions. */
};
struct node *node_open(const struct node_config *config);
/* The state changed: reports it immediately instead of at the next interval. */
void node_changed(struct node *n);
/* A master can be reached again: ends the wait after a failed attempt to register. */
void node_registration_retry(struct node *n);
/* Calls closed(data) when no API call is in progress; n is freed then. */
void node_close(struct node *n, void (*closed)(void *data), void *data);

/* ---- Objects (object.c, pure) ---- */

/* Writes the Node object to create, as JSON. */
void node_object_new(struct arena *a, const struct node_identity *id,
		     const struct node_facts *facts, const struct node_state *state, int64_t now_ms,
		     struct buf *out);
/*
 * Writes a strategic merge patch for the node's status. Returns false if the stored status is equal
 * except for its times, unless `always` is set.
 */
bool node_object_status(struct arena *a, const struct value *node, const struct node_identity *id,
			const struct node_facts *facts, const struct node_state *state,
			int64_t now_ms, bool always, struct buf *out);
/* Reasons of the events for conditions that differ from the stored object (NULL = none):
 * "NodeReady", "NodeHasDiskPressure". Returns their number. */
#define NODE_CHANGES_MAX 4
size_t node_object_changes(const struct value *node, const struct node_state *state,
			   const char *ret[NODE_CHANGES_MAX]);
/* Writes a patch for the labels managed by the node that are missing or different. Returns false if
 * there are none. */
bool node_object_labels(struct arena *a, const struct value *node, const struct node_identity *id,
			const struct node_facts *facts, struct buf *out);

#endif
