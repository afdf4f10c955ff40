/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services and EndpointSlices as lines of JSON, with only the fields that DNS needs. The agent saves
 * them in this form, and sends them to the DNS server. Pure.
 */
#ifndef EDGE_SERVICES_DNS_TEXT_H
#define EDGE_SERVICES_DNS_TEXT_H

#include "edge/services/services.h"

/* Each appends one line with its newline. The Service must be present. */
void dns_text_write_service(struct buf *out, const struct service *row);
void dns_text_write_slice(struct buf *out, const struct slice *slice);
/* Adds or replaces the object of a line. */
struct err *dns_text_read(struct bytes line, struct services *services) MUST_CHECK;

#endif
