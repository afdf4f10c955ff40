/* SPDX-License-Identifier: Apache-2.0 */
/* Why a daemon's own operation has failed. Pure. */
#ifndef BASE_CAUSE_DAEMON_ERROR_H
#define BASE_CAUSE_DAEMON_ERROR_H

#include "base/err.h"

/* NULL if the errno has many causes. */
const struct cause *cause_of_daemon_errno(int eno);
/* The error's cause, or else that of its errno. */
const struct cause *cause_of_daemon_error(const struct err *e);

#endif
