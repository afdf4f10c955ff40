/* SPDX-License-Identifier: Apache-2.0 */
/* What the server maintains of FlowSchemas and PriorityLevelConfigurations. Pure. */
#ifndef API_SERVER_FAIRNESS_UPKEEP_H
#define API_SERVER_FAIRNESS_UPKEEP_H

#include "api/machinery/storage_keys.h"
#include "api/machinery/value.h"

#define FAIRNESS_GROUP    "flowcontrol.apiserver.k8s.io"
#define KEYS_FLOW_SCHEMAS KEYS_ROOT "flowschemas/"

/* Restores the spec of a mandatory object, and that of a suggested one unless an administrator has
 * taken it over. True: `object` was changed. */
bool fairness_restore_spec(struct arena *a, const struct value *wanted, struct value *object);
/* For an object that is not built in: was it suggested by another version, and is to be deleted? */
bool fairness_is_obsolete(const struct value *object);
/* Sets the condition Dangling of a FlowSchema. True: it was changed. */
bool fairness_set_dangling(struct arena *a, struct value *schema, bool dangling, const char *now);

#endif
