/* SPDX-License-Identifier: Apache-2.0 */
/* Name and addresses of this machine. Strings are in the arena. */
#ifndef DAEMON_OWN_ADDRESS_H
#define DAEMON_OWN_ADDRESS_H

#include <net/if.h>

#include "net/conn/conn.h"

/* The name of this machine in lower case. */
const char *own_host_name(struct arena *a);
/* The address from which this machine reaches another one, without sending anything. */
struct err *own_address_towards(struct arena *a, const struct address *to,
				const char **ret) MUST_CHECK;
/* The bridge or a tunnel of the pod network, whose addresses are never chosen for the machine. */
bool own_interface_is_for_pods(const char *name);
/* The only IPv4 or IPv6 address of this machine, or the one of its default route with the lowest metric.
 * NOT_FOUND: there is none; BAD_REQUEST: it must be given. */
struct err *own_address_find(struct arena *a, bool v6, const char **ret) MUST_CHECK;
/* An address of the other IP family on the interface that has this one; NULL = none. */
const char *own_address_other(struct arena *a, const char *address);
/* The interface that has an address in canonical form, lo included. NOT_FOUND: none has it. */
struct err *own_address_interface(const char *address, char ret[IF_NAMESIZE]) MUST_CHECK;
/* Checks an option and writes it in canonical form. BAD_REQUEST: no interface of this machine has the address, so
 * its daemons could not listen there. */
struct err *own_address_check(struct arena *a, const char **address) MUST_CHECK;

bool own_address_exists(const char *address);
/* Like own_address_other, but keeps `before` if that is NULL, still exists or has no successor. */
const char *own_address_other_again(struct arena *a, const char *address, const char *before);
/* The only global address of an IP family on the interface; NULL: it has none or several. */
const char *own_interface_address(struct arena *a, const char *interface, bool v6);
/* "52:54:00:12:34:56"; NULL: there is no such interface, or it has no MAC address. */
const char *own_interface_hardware(struct arena *a, const char *interface);
/* Is the address in a subnet of the interface that has `own`? */
bool own_network_has(const char *own, const char *address);
/* BAD_REQUEST: no host beside `own` can have the address, such as that of the subnet or its broadcast. */
struct err *own_network_check_host(const char *own, const char *address) MUST_CHECK;

#endif
