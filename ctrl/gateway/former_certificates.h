/* SPDX-License-Identifier: Apache-2.0 */
/* What a listener goes on serving while the replacement of its certificate is missing or unusable. */
#ifndef CTRL_GATEWAY_FORMER_CERTIFICATES_H
#define CTRL_GATEWAY_FORMER_CERTIFICATES_H

#include "ctrl/gateway/gateway.h"

/* The listener's record in the stored table; NULL = none. */
const struct value *gateway_find_stored_listener(struct gateway_run *r, const struct listener *l);
/* Leaves the table's Secret `copy` as it is, if only its stored certificate is valid for the listener. */
void gateway_keep_valid_copy(struct gateway_run *r, struct listener *l, const char *copy);
/* For a listener that has changed from certificateRefs to ACME. */
void gateway_keep_own_certificates(struct gateway_run *r, struct listener *l);

#endif
