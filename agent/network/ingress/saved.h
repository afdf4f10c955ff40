/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the proxy's standby: the files with which a new HAProxy would equal the running one. */
#ifndef AGENT_NETWORK_INGRESS_SAVED_H
#define AGENT_NETWORK_INGRESS_SAVED_H

#include "agent/edge/standby.h"
#include "agent/network/ingress/files.h"

void ingress_saved_write(struct standby *standby, struct ingress_file *files, size_t count);

/* In the standby: starts HAProxy with these files whenever none runs. */
struct ingress_saved;
struct err *ingress_saved_serve(const struct standby_input *input,
				struct ingress_saved **ret) MUST_CHECK;
/* Leaves HAProxy running. The standby must exit in closed(data), which may be called at once. */
void ingress_saved_close(struct ingress_saved *s, void (*closed)(void *data), void *data);

#endif
