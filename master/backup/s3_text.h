/* SPDX-License-Identifier: Apache-2.0 */
/* Addresses and responses of S3. Results are in the arena. Pure. */
#ifndef MASTER_BACKUP_S3_TEXT_H
#define MASTER_BACKUP_S3_TEXT_H

#include "base/mem.h"
#include "proto/out/tripod/backup.pb-c.h"

bool s3_is_url(const char *text);
/* Sets name and prefix from "s3://NAME/PREFIX". */
struct err *s3_url_parse(struct arena *a, const char *url, Tripod__Backup__Bucket *b) MUST_CHECK;
/* Refuses texts that would change the meaning of a URL, a header or a signature. */
struct err *s3_bucket_check(const Tripod__Backup__Bucket *b) MUST_CHECK;
/* With its credentials, in base64. Decoding also checks it. */
const char *s3_bucket_encode(struct arena *a, const Tripod__Backup__Bucket *b);
struct err *s3_bucket_decode(struct arena *a, struct bytes text,
			     Tripod__Backup__Bucket **ret) MUST_CHECK;
/* The URL of a checked bucket, without a slash at its end. */
const char *s3_bucket_url(struct arena *a, const Tripod__Backup__Bucket *b);
/* Printable ASCII without spaces, which a header can carry. */
bool s3_is_word(const char *text);
/* Sets the credentials of `b` from a document of the instance metadata service. */
struct err *s3_credentials_parse(struct arena *a, struct bytes json,
				 Tripod__Backup__Bucket *b) MUST_CHECK;

/* The content of the next element of this name, which has no attributes; moves `xml` behind it. */
bool s3_xml_next(struct bytes *xml, const char *name, struct bytes *ret);
/* The text of the first such element, with '?' for all but printable ASCII; "" if there is none. */
const char *s3_xml_text(struct arena *a, struct bytes xml, const char *name);

#endif
