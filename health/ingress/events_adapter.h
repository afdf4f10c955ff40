/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the Events that agents of any release record about Ingresses. Pure. */
#ifndef HEALTH_INGRESS_EVENTS_ADAPTER_H
#define HEALTH_INGRESS_EVENTS_ADAPTER_H

#include "base/mem.h"

/* "namespace/name" of a certificate's Secret that did not exist; empty for any other message. */
struct bytes ingress_event_missing_secret(const char *message);

#endif
