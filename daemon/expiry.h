/* SPDX-License-Identifier: Apache-2.0 */
/* Watches when the certificates of a daemon expire. */
#ifndef DAEMON_EXPIRY_H
#define DAEMON_EXPIRY_H

#include "base/mem.h"

/*
 * Returns the earliest end (Unix seconds) of the certificates in these files and directories (*.crt);
 * 0: there are none. Sets the metric, and logs a warning for each that ends within 30 days, once a
 * day. Blocks on disk; main thread.
 */
int64_t expiry_check(const char *const *paths, size_t n);

#endif
