/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the confined processes do (docs/internals/agent/images.md). A job loads its libraries, enters its
 * jail, and only then reads foreign data. Its result is sent as DONE, its error as FAILED.
 */
#ifndef WORKERS_IMAGE_JOBS_H
#define WORKERS_IMAGE_JOBS_H

#include "agent/runtime/image/jobs/channel.h"

/* Runs the job and exits. Every program that reads images calls this for JOB_PROGRAM, before it
 * starts a thread. */
int image_job_main(char **args);

/* REQUEST with JSON -> message_document, message_config. */
struct err *job_document(struct channel *c, struct buf *result) MUST_CHECK;
struct err *job_config(struct channel *c, struct buf *result) MUST_CHECK;
/* Descriptors: a layer, and a pipe for its tar. */
struct err *job_decompress(struct channel *c, struct buf *result) MUST_CHECK;
/* Descriptors: a pipe with a tar, and a directory. May send REQUEST with a path, which is answered
 * by DONE with message_lower. */
struct err *job_extract(struct channel *c, struct buf *result) MUST_CHECK;
/*
 * Descriptor: an archive. Sends for each blob DATA, then COMMIT with the expected digest or nothing,
 * which is answered by DONE with the digest. REQUEST with a digest is answered by DONE with the same
 * if the store has that blob, else with nothing. Result: message_archive.
 */
struct err *job_archive(struct channel *c, struct buf *result) MUST_CHECK;
/*
 * Descriptors: the channels of the lanes after the first. Answers REQUEST with message_setup by DONE.
 * Then it answers each REQUEST with message_call by DATA, RESTART (discard the data) and SILENCE (with
 * the number of bytes received), and at last DONE with message_outcome. SPLIT starts the other lanes
 * with the logins of the first. During a call it may send REQUEST with a host name, which is answered
 * by DONE with the result of job_resolve. Ends only with an error.
 */
struct err *job_registry(struct channel *c, struct buf *result) MUST_CHECK;
/* REQUEST with a host name -> "192.0.2.1,[2001:db8::1]", or nothing if the lookup fails. */
struct err *job_resolve(struct channel *c, struct buf *result) MUST_CHECK;
bool job_resolve_accepts(const char *name);

#endif
