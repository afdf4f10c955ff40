/* SPDX-License-Identifier: Apache-2.0 */
/* What device plugins, DRA drivers and the CPU manager give to a container. Pure. */
#ifndef AGENT_RUNTIME_OCI_GRANT_H
#define AGENT_RUNTIME_OCI_GRANT_H

#include "api/machinery/value.h"

struct oci_grant {
	struct value cdi_devices; /* A list of names: "vendor.com/gpu=0". */
	struct value edits;       /* Their list of containerEdits, from cdi_resolve. */
	struct value annotations; /* An object. */
	const char *cpus;         /* "2-3"; NULL = all. */
	bool exclusive_cpus;      /* The container has no CPU quota. */
};

/* Changes a complete config.json. `grant` may be NULL. */
void oci_grant_apply(struct arena *a, const struct oci_grant *grant, struct value *spec);

#endif
