/* SPDX-License-Identifier: Apache-2.0 */
/* A node keeps its certificate and its copy of the CA current. */
#ifndef DAEMON_CLIENT_RENEW_H
#define DAEMON_CLIENT_RENEW_H

#include "net/conn/conn.h"

struct renewal {
	const char *pki, *node; /* <pki>/<node>.crt, .key and ca.crt */
	const char *address;    /* That the certificate should have; NULL = the present one. */
	const struct address *masters;
	size_t master_count;
	const char *fallback_server; /* "host:port", tried last; NULL = none. */
};
/*
 * Takes over changes of the CA, and requests a new certificate for the node's key if the present one is
 * due (net/tls/pki.h) or of an earlier CA, or lacks the address. Tries one master after the other; blocks. *ret_changed: files were
 * replaced.
 */
struct err *node_certificate_renew(const struct renewal *r, bool *ret_changed) MUST_CHECK;
struct config_agent;
/* The address that masters expect in the certificate of this agent; NULL = none. */
const char *node_certificate_address(const struct config_agent *c);
/* False also without an address, and if the certificate cannot be read. */
bool node_certificate_lacks(const char *pki, const char *node, const char *address);
/* Identifies the CA file as in tripod.v1.Heartbeat; 0: the node's certificate is of another CA. */
uint64_t node_certificate_ca(const struct renewal *r);

#endif
