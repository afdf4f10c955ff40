/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keys and certificates of a pod's podCertificate projections, which are requested and renewed in the
 * background. NULL stands for a pod without any. One thread.
 */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_CERTIFICATE_H
#define AGENT_STORAGE_VOLUME_VOLUME_CERTIFICATE_H

#include "agent/storage/volume/volume_plan.h"
#include "api/client/client.h"
#include "net/loop/loop.h"

struct volume_certificates_config {
	struct client *client;
	struct loop *loop;
	struct worker *worker;    /* Generates the keys. */
	const struct value *node; /* Borrowed; may change. */
	/* An operation has ended, with a new certificate, an error or neither. May free the object. */
	void (*on_progress)(void *data, bool is_issued, const struct err *e);
	void *data;
};

/* Copies what it needs of the pod. */
struct volume_certificates *volume_certificates_new(const struct volume_certificates_config *config,
						    const struct value *pod);
/* Starts on the projections that are new in this plan. */
void volume_certificates_plan(struct volume_certificates *all, const struct volume_plan *plan);
void volume_certificates_free(struct volume_certificates *all); /* Must not be busy. */
/* A job or a call is in progress. Waiting for a signer does not count. */
bool volume_certificates_busy(const struct volume_certificates *all);
/* The first attempt for a certificate has no result yet, and the wait was not ended. */
bool volume_certificates_are_awaited(const struct volume_certificates *all);
void volume_certificates_end_wait(struct volume_certificates *all);
/* PEM for a source of a volume, valid until on_progress. UNAVAILABLE: why there is no certificate. */
struct err *volume_certificates_get(const struct volume_certificates *all, const char *volume,
				    size_t source, struct bytes *ret_key,
				    struct bytes *ret_chain) MUST_CHECK;

#endif
