/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests whether pods can start on this machine. `tripod check`, `init` and `join` print the
 * results, and the agent reports the node as not Ready while a test fails. The tests block for a
 * few milliseconds and remove what they create. Strings of results are static or in the arena.
 */
#ifndef AGENT_NODE_PREFLIGHT_PREFLIGHT_H
#define AGENT_NODE_PREFLIGHT_PREFLIGHT_H

#include <net/if.h>

#include "api/machinery/value.h"
#include "base/ip.h"

/* The names of temporary directories and cgroups begin with this. */
#define PREFLIGHT_PREFIX "tripod-preflight-"

struct preflight_node {
	const char *dir;    /* The agent's directory, which need not exist yet. */
	const char *cgroup; /* The parent of all pods' cgroups, which need not exist yet. */
	bool cri;           /* A CRI runtime mounts the images and calls the CNI plugins. */
	bool own_bridge;    /* Pods use Tripod's bridge, not another CNI configuration. */
	bool own_proxy;     /* Tripod serves the Services. */
	/* One of each IP family, in any order. Zeroed: there is none, or it is not known. */
	struct ip addresses[2];
	struct cidr services[2];
	struct cidr cluster_pods[2]; /* The range of all pods. */
	struct cidr pods[2];         /* The part of that range which this node has got. */
};

enum preflight_test {
	PREFLIGHT_CGROUPS,
	PREFLIGHT_OVERLAY,
	PREFLIGHT_PLUGINS,
	PREFLIGHT_BRIDGE,
	PREFLIGHT_RANGES,
	PREFLIGHT_SELINUX,
	PREFLIGHT_TESTS,
};

enum preflight_verdict {
	PREFLIGHT_NOT_NEEDED, /* The test does not apply to this node. */
	PREFLIGHT_PASSED,
	PREFLIGHT_DOUBTFUL, /* Pods may start, so this never makes a node not Ready. */
	PREFLIGHT_FAILED,
};

struct preflight_result {
	enum preflight_verdict verdict;
	const char *text;   /* What was found. */
	const char *remedy; /* Only for PREFLIGHT_DOUBTFUL and PREFLIGHT_FAILED. */
};

const char *preflight_subject(enum preflight_test test); /* "control groups" */
struct preflight_result preflight_run(struct arena *a, const struct preflight_node *n,
				      enum preflight_test test);

/* The tests that need not run again. Zeroed: none. */
struct preflight_progress {
	bool settled[PREFLIGHT_TESTS];
};
/*
 * Returns the causes and remedies for the condition Ready, or NULL if no test fails. A test that
 * creates something runs only until it no longer fails, so a healthy node writes nothing.
 */
const char *preflight_find_obstacles(struct arena *a, const struct preflight_node *n,
				     struct preflight_progress *progress);

/* The directory itself, or the closest one above it that exists. */
const char *preflight_existing_directory(struct arena *a, const char *dir);

/* An address of this machine, with the prefix length of its subnet. */
struct preflight_address {
	struct cidr cidr;
	char device[IF_NAMESIZE];
	struct preflight_address *next;
};
/* The list is in the arena. It is empty if the kernel does not answer. */
const struct preflight_address *preflight_list_addresses(struct arena *a);

/* ---- Decisions (addresses.c, pure) ---- */

/* Reads spec.podCIDRs of a Node, which may be NULL. */
void preflight_read_pod_ranges(const struct value *node, struct cidr ret[2]);
struct preflight_result preflight_judge_bridge(struct arena *a, const struct preflight_node *n,
					       const struct preflight_address *list);
struct preflight_result preflight_judge_ranges(struct arena *a, const struct preflight_node *n,
					       const struct preflight_address *list);

#endif
