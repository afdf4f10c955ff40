/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the virtual IPs need from the kernel: the addresses on lo, an interface on which it does not
 * answer for them, and packet sockets there. Blocking; one thread at a time.
 */
#ifndef MASTER_VIP_LINK_H
#define MASTER_VIP_LINK_H

#include <net/if.h>

#include "base/address.h"
#include "master/vip.h"
#include "net/arp.h"
#include "net/ndp.h"

struct vip_link {
	struct vip_config config;
	char addresses[2][MACHINE_ADDRESS_MAX]; /* IPv4 and IPv6, canonical; "" = none. */
	bool on_lo[2];                          /* It was added there. */
	uint8_t v4[4], v6[16];
	char interface[IF_NAMESIZE];
	struct arp arp; /* Open if the setup is made and there is an IPv4 address. */
	struct ndp ndp; /* The same for IPv6. */
};

/* Changes nothing yet. Call vip_link_deinit also after an error. BAD_REQUEST: no IP address. */
struct err *vip_link_init(struct vip_link *l, const struct vip_config *config) MUST_CHECK;
/* Makes the setup, or makes it again. Needs CAP_NET_RAW, CAP_NET_ADMIN and an Ethernet interface. After an
 * error the sockets are closed. */
struct err *vip_link_open(struct vip_link *l) MUST_CHECK;
/* The first part of the setup that has changed since; NULL: none. */
struct err *vip_link_check(const struct vip_link *l) MUST_CHECK;
void vip_link_deinit(struct vip_link *l); /* Removes the addresses from lo. */

/* The steps that need CAP_NET_ADMIN. The broker takes them, if there is one. */
struct err *vip_link_add_address(const char *address) MUST_CHECK;
struct err *vip_link_remove_address(const char *address) MUST_CHECK;
struct err *vip_link_restrict_arp(const char *interface) MUST_CHECK;

#endif
