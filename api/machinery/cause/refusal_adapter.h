/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads refusals that come without a cause: those of earlier releases and of aggregated servers, and
 * those that a condition quotes. Pure.
 */
#ifndef API_MACHINERY_CAUSE_REFUSAL_ADAPTER_H
#define API_MACHINERY_CAUSE_REFUSAL_ADAPTER_H

#include "base/err.h"

/* NULL if it is not known. */
const struct cause *refusal_find_cause(const char *message);

/* Kubernetes names the webhook or ValidatingAdmissionPolicy only in the message. */
bool refusal_names_failed_webhook(const char *message, const char *webhook);
bool refusal_names_policy(const char *message, const char *policy);
/* What follows 'pods "web" is forbidden: ', or else the whole message. */
const char *refusal_skip_subject(const char *message);

/* Only a master names the gRPC method that it forbids. */
bool refusal_is_of_master(const struct err *e);

#endif
