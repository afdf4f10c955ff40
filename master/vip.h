/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The virtual IP of the masters, on one layer-2 network: one address, or one of each IP family, which
 * the same master holds.
 *
 * Every master has the addresses on lo, so that it accepts connections to them, but its kernel does not
 * answer ARP or neighbour discovery for them. The master that holds them answers from a thread, so they
 * are released when the process ends (docs/internals/master/master.md). The holder announces them with
 * gratuitous ARP (RFC 5227 section 3) and unsolicited advertisements (RFC 4861, 7.2.6).
 */
#ifndef MASTER_VIP_H
#define MASTER_VIP_H

#include <stdatomic.h>

#include "base/err.h"

struct vip;
struct vip_config { /* Strings are borrowed until vip_close. */
	const char *address;
	const char *other_address; /* Of the other IP family; NULL: none. */
	const char *interface;     /* That announces them; NULL: the one with own_address. */
	const char *own_address;
};
/* Adds the addresses to lo, configures the kernel not to answer requests for them, and starts the thread.
 * They are not held yet. A setup that fails or is lost later is no error: it is logged and made again. */
struct err *vip_open(const struct vip_config *config, struct vip **ret) MUST_CHECK;
/* True while the setup is missing. Any thread; valid until vip_close. */
const atomic_bool *vip_missing(const struct vip *v);
void vip_hold(struct vip *v, bool hold); /* Any thread; takes effect at once. */
bool vip_is_held(const struct vip *v);   /* Any thread. */
/* While it is suspended no address is held, whatever vip_hold says. Any thread. */
void vip_suspend(struct vip *v, bool suspended);
void vip_close(
	struct vip *v); /* Stops answering and removes the addresses from lo. NULL is fine. */

#endif
