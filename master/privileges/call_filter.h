/* SPDX-License-Identifier: Apache-2.0 */
/* The seccomp filter of a master. */
#ifndef MASTER_PRIVILEGES_CALL_FILTER_H
#define MASTER_PRIVILEGES_CALL_FILTER_H

#include "base/os/seccomp.h"

enum call_filter { CALL_FILTER_STRICT, CALL_FILTER_WITH_EXEC };

/* For the calling thread and those that it starts. Also sets no_new_privs. */
struct err *call_filter_install(enum call_filter kind) MUST_CHECK;

#endif
