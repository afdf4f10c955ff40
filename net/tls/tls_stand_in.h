/* SPDX-License-Identifier: Apache-2.0 */
/* A private key for libssl that has only the public half, and lets a function sign. For tls_keyless.c. */
#ifndef NET_TLS_TLS_STAND_IN_H
#define NET_TLS_TLS_STAND_IN_H

#include "net/tls/tls_keyless.h"
#include "net/tls/tls_openssl.h"

struct tls_stand_in {
	EVP_PKEY *public_key; /* Borrowed. */
	tls_sign_fn *sign;    /* NULL: signing fails. */
	void *data;
};
/* The key borrows `s`. EVP_PKEY_free by the caller. */
struct err *tls_stand_in_key(struct tls_stand_in *s, EVP_PKEY **ret) MUST_CHECK;

#endif
