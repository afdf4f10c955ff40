/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Signatures of the files of a release (docs/internals/dist/releasing.md): what `openssl dgst -sha256 -sign` writes
 * with an ECDSA key on P-256. The calls block; any thread.
 */
#ifndef NET_TLS_FILE_SIGNATURE_H
#define NET_TLS_FILE_SIGNATURE_H

#include "base/mem.h"

/* The keys that this machine trusts. Only its root changes them. */
#define FILE_SIGNATURE_KEYS      "/opt/tripod/keys"
#define FILE_SIGNATURE_BYTES_MAX 72

/*
 * Succeeds if one of the PEM public keys `keys`/NAME.pem has signed the content with this SHA-256. Hidden
 * files and those without such a key are passed over. PRECONDITION: there is no key. FORBIDDEN: none of
 * them made the signature.
 */
struct err *file_signature_verify_digest(const uint8_t digest[static 32], struct bytes signature,
					 const char *keys) MUST_CHECK;
/* The same for a regular file of any size. The caller ensures that nobody replaces it before its use. */
struct err *file_signature_verify(const char *path, struct bytes signature,
				  const char *keys) MUST_CHECK;
/* The SHA-256 of a regular file. */
struct err *file_signature_hash(const char *path, uint8_t digest[static 32]) MUST_CHECK;

#endif
