/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the cluster's connections pass an iptables policy of DROP, as Docker and ufw set it. A packet
 * must be accepted by every table, so a rule in our own one cannot do that.
 *
 * One rule is appended to such a chain. It accepts what the service proxy has marked
 * (PROXY_MARK_ADMITTED). Rules of the administrator come before it. One loop's thread.
 */
#ifndef AGENT_NETWORK_FIREWALL_H
#define AGENT_NETWORK_FIREWALL_H

#include "agent/network/setup.h"
#include "net/loop/loop.h"

/* The kernel has separate rules for the two back ends of iptables. Returns the path of the program
 * for one, owned by the caller, or NULL if it is not installed or cannot have rules. */
char *firewall_find_program(bool v6, bool legacy);

struct firewall;
/* `setup` is borrowed. */
struct firewall *firewall_open(struct loop *loop, struct setup *setup, bool v4, bool v6);
/* The table `filter` of nftables has changed. */
void firewall_changed(struct firewall *f);
/* To be called regularly: the legacy back end reports no changes, and failures are retried. */
void firewall_check(struct firewall *f);
/* Leaves the rules in place. Calls closed(data) last, after freeing f. */
void firewall_close(struct firewall *f, void (*closed)(void *data), void *data);

#endif
