/* SPDX-License-Identifier: Apache-2.0 */
/* The copies of the cluster's CA in objects of the API. */
#ifndef CLI_CERTS_CA_BUNDLES_H
#define CLI_CERTS_CA_BUNDLES_H

#include "daemon/client/request.h"

/*
 * Adds the CAs (PEM) to the `caBundle` of every webhook, conversion webhook and APIService that has one of them.
 * None is removed: the certificate of such a server may still be signed by it.
 */
struct err *ca_bundles_extend(const struct request_target *to, const char *ca_certs) MUST_CHECK;

#endif
