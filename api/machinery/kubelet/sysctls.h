/* SPDX-License-Identifier: Apache-2.0 */
/* Which sysctls a pod may set. Pure. */
#ifndef API_MACHINERY_KUBELET_SYSCTLS_H
#define API_MACHINERY_KUBELET_SYSCTLS_H

#include "api/machinery/kubelet/confine.h"
#include "api/machinery/value.h"

/* An item of allowedUnsafeSysctls: a name, or the beginning of names followed by "*". */
struct err *sysctl_pattern_check(struct bytes pattern) MUST_CHECK;
/* Whether pods may set it without allowedUnsafeSysctls. */
bool sysctl_is_safe(struct bytes name);
/* The message of the reason SysctlForbidden, in the arena; NULL: all are allowed. */
const char *sysctls_refusal(struct arena *a, const struct value *pod,
			    const struct confine_settings *settings);

#endif
