/* SPDX-License-Identifier: Apache-2.0 */
/* The Secrets of bootstrap tokens, by which machines join the cluster. */
#ifndef CTRL_AUTH_BOOTSTRAP_TOKENS_H
#define CTRL_AUTH_BOOTSTRAP_TOKENS_H

#include "api/machinery/value.h"

#define BOOTSTRAP_TOKENS_NAMESPACE "kube-system"

/* Seconds until the token expires; 0: it has expired, or its expiration cannot be read; INT64_MAX:
 * never. Pure. (token_cleaner.c) */
int64_t bootstrap_token_left_s(const struct value *secret, int64_t now_s);

#endif
