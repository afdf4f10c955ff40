/* SPDX-License-Identifier: Apache-2.0 */
/* What a listener goes on serving while the replacement of its certificate is missing or unusable. */
#ifndef CTRL_GATEWAY_FORMER_CERTIFICATES_H
#define CTRL_GATEWAY_FORMER_CERTIFICATES_H

#include "ctrl/gateway/gateway.h"

/* The listener's record in the stored table; NULL = none. */
const struct value *gateway_find_stored_listener(struct gateway_run *r, const struct listener *l);
/*
 * Call it for the listener's hostname and for each host of its routes. The table keeps a valid certificate
 * if the replacement has expired, or if that fits none of these hosts while the stored one fits some.
 */
void gateway_check_replacements(struct gateway_run *r, struct listener *l, const char *host);
/* For a listener that has changed from certificateRefs to ACME. */
void gateway_keep_own_certificates(struct gateway_run *r, struct listener *l);

#endif
