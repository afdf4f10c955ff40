/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent's port (10250): container logs, exec, attach and port-forward, as in kubelet
 * (pkg/kubelet/server/server.go).
 *
 * All clients are authenticated. The API server is recognized by its certificate; others need
 * permission for the resource nodes, checked by a SubjectAccessReview as in kubelet's webhook mode.
 * It has no socket to the network: see port.h. Loop's thread.
 */
#ifndef AGENT_SERVER_SERVER_H
#define AGENT_SERVER_SERVER_H

#include "agent/pod/pod.h"
#include "daemon/config/config_agent.h"
#include "net/http/http.h"

struct agent_server;
struct local_paths;
struct network;
struct agent_server_config {
	struct loop *loop;
	const struct config_agent *keys; /* See config_agent.h. */
	struct address tunnel_socket; /* A Unix socket, on which only masters arrive; "" = none. */
	struct tls *tls;              /* For that socket. */
	struct client *client;        /* For TokenReviews and SubjectAccessReviews. */
	struct pods *pods;
	struct pod_images *images;
	struct runtime *runtime;
	struct pod_volumes *volumes;     /* For their usage and backups; NULL = none. */
	struct local_paths *local_paths; /* NULL: this node has no local volumes. */
	const struct space_disks *disks; /* For /diagnosis and backups. */
	struct worker *counter; /* Thread for counting the files of pods; NULL = the loop's pool. */
	struct network *network;              /* NULL: there is no /diagnosis. */
	struct test_pod *test_pod;            /* For /diagnosis. */
	const char *file;                     /* The agent's configuration. */
	const struct traffic_totals *traffic; /* NULL = none. */
	const char *node_name;
	const char *cgroup; /* Of all pods; NULL: summaries have no system containers. */
	/* The agent's directory; images are in <dir>/images. Borrowed, like all above. */
	const char *dir;
};
struct err *agent_server_open(const struct agent_server_config *config,
			      struct agent_server **ret) MUST_CHECK;
/* Aborts running streams. Calls closed(data) last. */
void agent_server_close(struct agent_server *s, void (*closed)(void *data), void *data);

void agent_server_reconfigure(struct agent_server *s, const struct config_agent *keys);

#endif
