/* SPDX-License-Identifier: Apache-2.0 */
/* Signature Version 4 for requests to S3. Pure. */
#ifndef MASTER_BACKUP_S3_SIGNATURE_H
#define MASTER_BACKUP_S3_SIGNATURE_H

#include "master/backup/digest.h"
#include "proto/out/tripod/backup.pb-c.h"

struct s3_request {
	const char *method;
	/*
	 * In the canonical form, since it is signed as it is: the parameters are sorted by name, and
	 * all is escaped but unreserved characters and the slashes of the path.
	 */
	const char *url;
	struct digest body;
	const char *md5; /* The value of Content-MD5; "": none. */
	int64_t now_s;
	const char *checksum; /* That of x-amz-checksum-sha256; NULL: none. */
};

/* The header lines to send, Host among them, and then NULL. `signer` has passed s3_bucket_check. */
const char **s3_request_sign(struct arena *a, const struct s3_request *r,
			     const Tripod__Backup__Bucket *signer);

#endif
