/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the names of the cluster in a file, so that an agent that starts while no master answers
 * resolves them as the previous one did. The kernel still has that agent's rules for the addresses.
 */
#ifndef AGENT_NETWORK_DNS_DNS_SAVED_H
#define AGENT_NETWORK_DNS_DNS_SAVED_H

#include "edge/services/services.h"
#include "net/loop/loop.h"

struct dns_saved;
/* Reads the file of the previous run in `dir`, if there is one. Borrows `live` until closed. */
struct dns_saved *dns_saved_open(struct loop *loop, const char *dir, const struct services *live);
/* What to answer from: the saved rows until `live` is known. Valid until the next change. */
const struct services *dns_saved_services(const struct dns_saved *s);
/* Called after each change of `live`. The file follows some seconds later. */
void dns_saved_changed(struct dns_saved *s);
/* Writes the last changes, and calls closed(data) later. */
void dns_saved_close(struct dns_saved *s, void (*closed)(void *data), void *data);

#endif
