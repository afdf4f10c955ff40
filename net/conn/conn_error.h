/* SPDX-License-Identifier: Apache-2.0 */
/* Reasons for which a connection has closed, beyond their codes. */
#ifndef NET_CONN_CONN_ERROR_H
#define NET_CONN_CONN_ERROR_H

#include "base/err.h"

/* Is this error of on_close the end of TCP without TLS's close_notify? All input was delivered. */
bool conn_error_is_bare_eof(const struct err *e);

#endif
