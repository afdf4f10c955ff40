/* SPDX-License-Identifier: Apache-2.0 */
/* How agents tell the masters that their DNS server is an endpoint of the Service kube-dns. */
#ifndef API_MACHINERY_TRIPOD_DNS_ENDPOINT_H
#define API_MACHINERY_TRIPOD_DNS_ENDPOINT_H

/* "true" on nodes whose server listens on the node's address. */
#define DNS_ENDPOINT_LABEL "tripod.io/dns-endpoint"
/* A socket on port 53 would keep resolvers of the machine from binding the wildcard address. */
#define DNS_ENDPOINT_PORT 10253

#endif
