/* SPDX-License-Identifier: Apache-2.0 */
/* The subsystems of a real node, shared by machine.c and machine_state.c. */
#ifndef AGENT_MACHINE_IMPL_H
#define AGENT_MACHINE_IMPL_H

#include "agent/machine.h"
#include "agent/network/setup.h"
#include "agent/node/eviction/node_space.h"
#include "agent/node/preflight/preflight.h"
#include "agent/runtime/selinux/selinux_host.h"
#include "base/closing.h"

struct machine {
	struct machine_config config;
	struct arena arena; /* Paths and strings of the configuration. */
	struct arena state;
	struct selinux_policy selinux;
	/* Threads for jobs that walk large file trees, so that container starts do not wait for
	 * them. */
	struct worker *counter, *remover;
	struct runtime *runtime;
	struct cri *cri;           /* Owns the runtime; NULL with the built-in one. */
	struct cidr pod_ranges[2]; /* From the Node. */
	struct preflight_progress preflight;
	bool obstructed; /* A preflight test failed in the last call of machine_state. */
	struct setup setup;
	struct network *network;
	struct bgp *bgp;
	struct departures *departures;
	struct ingress *ingress;
	struct traffic_meter *meter; /* Both are NULL when this node serves no Ingress. */
	struct pod_images *images;
	struct http_server *images_socket;
	bool images_ready; /* The provided image archives have been imported. */
	struct clock_timer collect;
	struct csi_plugins *csi_plugins; /* NULL: disabled, as the next. */
	struct csi_mounts *csi_mounts;
	struct pod_volumes *volumes;
	struct local_paths *local_paths; /* NULL: disabled. */
	struct replicated *replicated;   /* NULL: this node cannot have such volumes. */
	struct pod_fencer *fencer;
	struct devices *devices;
	struct pods *pods;
	struct static_pods *static_pods;
	struct test_pod *test_pod;
	struct node_space space;
	const char *images_dir, *logs_dir;
	struct eviction *eviction;
	struct shutdown *shutdown;
	struct node_usage *usage;
	struct agent_server *server;
	struct agent_port *port;
	struct closing closing;
};

/* Brings m->space up to date. `data` is the machine. */
void machine_measure_space(void *data);

#endif
