/* SPDX-License-Identifier: Apache-2.0 */
/* Watches when the certificates of a daemon expire. */
#ifndef DAEMON_EXPIRY_H
#define DAEMON_EXPIRY_H

#include "base/mem.h"

#define EXPIRY_NOTICE_DAYS 30

/*
 * Returns the earliest end (Unix seconds) of the certificates in these files and directories (*.crt);
 * 0: there are none. Sets the metric, and logs a warning for each that ends soon, once a
 * day. Blocks on disk; main thread.
 */
int64_t expiry_check(const char *const *paths, size_t n);

struct pki_names;
/* In its last 30 days, or for a long-lived one such as a CA, in its last year. */
bool expiry_is_near(const struct pki_names *cert, int64_t now_s);
/* Is it the name of a certificate that is needed? A cross certificate ends with the replaced CA. */
bool expiry_concerns_file(const char *name);

#endif
