/* SPDX-License-Identifier: Apache-2.0 */
/* Sends and receives the echoes and messages of path.h. One loop's thread. */
#ifndef AGENT_NETWORK_POD_PATH_SOCKETS_H
#define AGENT_NETWORK_POD_PATH_SOCKETS_H

#include "agent/network/pod/routes.h"

/* `cidr`: the pod network of the sender, as it claims. */
typedef void path_event_fn(void *data, const char *cidr, enum path_event event);

struct path_sockets;
struct path_sockets *path_sockets_new(struct loop *loop, path_event_fn *on_event, void *data);
void path_sockets_free(struct path_sockets *s);

/* After each change of the tunnel's device or addresses. Without the device, nothing is sent or received. */
struct err *path_sockets_bind(struct path_sockets *s, const struct route_config *config) MUST_CHECK;
/* A packet that cannot be sent is lost. */
void path_sockets_send(struct path_sockets *s, const struct route_probe *probe);

#endif
