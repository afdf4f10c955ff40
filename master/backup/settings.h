/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The settings of backups with the recovery key, as a Secret carries them to all masters.
 *
 * They lead to the keys of the cluster, which access to Secrets must not. So they are encrypted, twice:
 * with the key of the masters' CA, for masters that lack the recovery key, and with the recovery key,
 * for the time after that CA was replaced. All calls block on files of `pki`.
 */
#ifndef MASTER_BACKUP_SETTINGS_H
#define MASTER_BACKUP_SETTINGS_H

#include "api/machinery/value.h"
#include "master/backup/key.h"
#include "proto/out/tripod/backup.pb-c.h"

#define BACKUP_SECRET "tripod-backup" /* In kube-system. */
/* A ConfigMap that a new cluster has there until a command has shown the recovery key. */
#define BACKUP_REMINDER      "tripod-recovery-key-reminder"
#define BACKUP_REMINDER_PATH "/api/v1/namespaces/kube-system/configmaps/" BACKUP_REMINDER

#define BACKUP_INTERVAL_MS_MIN 60000
#define BACKUP_INTERVAL_MS_MAX (INT64_C(30) * 24 * 3600 * 1000)
#define BACKUP_KEEP_MAX        1000

struct backup_settings {
	struct recovery_key key;
	bool off;
	int64_t interval_ms;
	size_t keep;
	/* The target: at most one of these, and otherwise nodes. */
	Tripod__Backup__Bucket *s3;
	Tripod__Backup__Directory *directory;
};

/* The defaults, with the recovery key of `pki` or else a new one. */
struct err *backup_settings_begin(const char *pki, struct backup_settings *ret) MUST_CHECK;
/* Sets the `data` of a Secret, for a request in JSON. */
struct err *backup_settings_seal(struct arena *a, const char *pki, const struct backup_settings *s,
				 struct value *secret) MUST_CHECK;
/* Takes a Secret as decoded from the store or parsed from JSON. The bucket is in the arena. */
struct err *backup_settings_unseal(struct arena *a, const char *pki, const struct value *secret,
				   struct backup_settings *ret) MUST_CHECK;
/* The same with a given recovery key. False: it does not fit. */
bool backup_settings_unseal_by_key(struct arena *a, const struct recovery_key *key,
				   const struct value *secret, struct backup_settings *ret);
/* {enabled, interval, keep}, as in the section `backup` of the cluster's settings. */
struct value backup_settings_schedule(struct arena *a, const struct backup_settings *s);
/* For people, without the credentials. */
const char *backup_bucket_describe(struct arena *a, const Tripod__Backup__Bucket *b);
/* "NODE:PATH", or "none". */
const char *backup_directory_describe(struct arena *a, const Tripod__Backup__Directory *d);
/* What its agent needs to find it. */
const char *backup_directory_encode(struct arena *a, const Tripod__Backup__Directory *d);
/* Checks the texts, which it borrows. The identity may be empty until the agent has told it. */
struct err *backup_directory_make(struct arena *a, const char *node, const char *path,
				  const char *id, Tripod__Backup__Directory **ret) MUST_CHECK;

#endif
