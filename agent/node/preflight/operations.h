/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tries operations for which a kernel may lack a part. Unlike the tests of preflight.h they may load
 * modules and take seconds, so only commands run them. They need root.
 */
#ifndef AGENT_NODE_PREFLIGHT_OPERATIONS_H
#define AGENT_NODE_PREFLIGHT_OPERATIONS_H

#include "base/err.h"

/* For each, UNIMPLEMENTED means that the kernel has refused. After other errors nothing is known. */

/* The expressions in the rules of Services. */
struct err *preflight_try_nftables(void) MUST_CHECK;
/* Loads the default profile, as the first container would. Succeeds if containers would get none. */
struct err *preflight_try_apparmor(void) MUST_CHECK;
/* A RAID 1 that can take a bitmap, as replicated volumes need it. */
struct err *preflight_try_array(void) MUST_CHECK;

#endif
