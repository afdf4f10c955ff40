/* SPDX-License-Identifier: Apache-2.0 */
/* Passwords in the formats of Apache's htpasswd. Pure. */
#ifndef EDGE_LOGINS_PASSWORD_H
#define EDGE_LOGINS_PASSWORD_H

#include "base/mem.h"

/* Finds the hash of a user in a file of htpasswd, lines "user:hash". Empty = there is none. */
struct bytes password_find(struct bytes file, struct bytes user);
/* Returns the first reason why a user of such a file cannot log in, without its text; NULL = none.
 * *ret_usable: another one can. */
const char *password_check_file(struct arena *a, struct bytes file, bool *ret_usable);
/*
 * Returns why no password matches this hash; NULL for bcrypt ($2a$, $2b$, $2y$), Apache's MD5 ($apr1$),
 * DES, MD5, SHA-256, SHA-512 and yescrypt of crypt(3), SHA-1 ({SHA}, {SSHA}) and {PLAIN}, unless it would
 * take more than half a second.
 */
const char *password_check(const char *hash);
/* Returns whether the password has this hash. */
bool password_matches(const char *hash, const char *password);

#endif
