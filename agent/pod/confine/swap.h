/* SPDX-License-Identifier: Apache-2.0 */
/* How much containers may swap. Pure. */
#ifndef AGENT_POD_CONFINE_SWAP_H
#define AGENT_POD_CONFINE_SWAP_H

#include "agent/pod/admit.h"
#include "agent/runtime/oci_spec.h"

/* Both are values of runtime_limits.swap_bytes. */
int64_t swap_of_pod(const struct value *pod, const struct oci_host *host);
int64_t swap_of_container(const struct value *pod, const struct value *container,
			  const struct oci_host *host);
/* Refuses a new memory request for a container with swap, unless that restarts it. */
bool swap_admit_resize(const struct value *allocated, const struct value *desired,
		       const struct oci_host *host, struct admit_refusal *ret);

#endif
