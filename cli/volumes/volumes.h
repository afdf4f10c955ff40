/* SPDX-License-Identifier: Apache-2.0 */
/* What the commands that back up, restore and move a claim share. All calls block. */
#ifndef CLI_VOLUMES_VOLUMES_H
#define CLI_VOLUMES_VOLUMES_H

#include "api/machinery/tripod/volume_tasks.h"
#include "cli/grammar/confirm.h"
#include "cli/volumes/choice.h"
#include "daemon/client/masters.h"
#include "daemon/client/terminal.h"

#define VOLUMES_POLL_MS 300
#define CLAIMS          "persistentvolumeclaims"
#define CLASSES         "/apis/storage.k8s.io/v1/storageclasses"

/* ---- objects.c ---- */

/* A claim, which need not exist, and the way to its cluster. */
struct claim_call {
	struct call *call;
	struct arena *a;
	struct request_target api;
	const char *ns, *name;
};
/* By the first argument, if there is one, and --namespace. */
struct err *claim_call_open(struct call *call, struct masters *m,
			    struct claim_call *ret) MUST_CHECK;
struct err *claim_check_name(const char *name) MUST_CHECK;
/* A copy for one turn of a long wait, which allocates in another arena. */
struct claim_call claim_call_in(const struct claim_call *c, struct arena *a);
/* The path of an object, or with NULL of a collection, in the claim's namespace. */
const char *claim_path(const struct claim_call *c, const char *resource, const char *name);
/* "tripod-PURPOSE-HASH", for an object that belongs to this claim. */
const char *claim_derived_name(const struct claim_call *c, const char *purpose);
struct wait claim_wait(const struct claim_call *c, const char *subject); /* For --timeout. */
/* Those with VOLUME_UNVERIFIED_LABEL. One request, which needs no leader. */
struct err *claims_count_unverified(struct request_target api, size_t *ret) MUST_CHECK;

/* request_api, repeated while there is no leader. `ret` may be NULL. */
struct err *object_request(const struct claim_call *c, const char *method, const char *path,
			   const struct value *body, struct value *ret) MUST_CHECK;
/* An object that does not exist is null. */
struct err *object_get(const struct claim_call *c, const char *path, struct value *ret) MUST_CHECK;
/* The items of a collection, read in pages. The path may have a query. */
struct err *object_list(const struct claim_call *c, const char *path, struct value *ret) MUST_CHECK;
/* Creates the object unless one has its name, and returns what is stored. */
struct err *object_ensure(const struct claim_call *c, const char *collection,
			  const struct value *object, struct value *ret) MUST_CHECK;
/* Deletes the object if it exists and has this uid (NULL: any), and waits until it is gone. */
struct err *object_remove(const struct claim_call *c, const char *path, const char *uid) MUST_CHECK;
/* A NULL text removes the annotation. */
struct err *object_annotate(const struct claim_call *c, const char *path, const char *key,
			    const char *text) MUST_CHECK;
struct err *error_unless(struct err *e, enum err_code harmless) MUST_CHECK;

/* ---- holder.c ---- */

/* `placement` has fields for the spec of the pod, and may be NULL. */
struct err *holder_create(const struct claim_call *c, const char *name,
			  const struct value *const *claims,
			  const struct value *placement) MUST_CHECK;
/*
 * Waits for the pod's volumes, and for the end of the task. TIMEOUT: they were not mounted. A task that
 * writes needs a `policy` for users_reload_policy; otherwise that is NULL.
 */
struct err *holder_run(const struct claim_call *c, const char *name, struct value task,
		       const struct value *policy, struct wait mount, struct value *ret) MUST_CHECK;
struct err *holder_inspect(const struct claim_call *c, const char *name, const char *claim,
			   struct wait mount, bool *ret_empty) MUST_CHECK;

/* ---- users.c ---- */

/* The pods that name the claim, except for the holder of its replacement. */
struct err *users_list(const struct claim_call *c, struct value *ret) MUST_CHECK;
/* Fails if nothing would replace one of them. Adds the paths of their controllers to `owners`. */
struct err *users_check(const struct claim_call *c, const struct value *pods,
			struct value *owners) MUST_CHECK;
/* The ValidatingAdmissionPolicy that refuses new pods with the claim, and a new claim of its name. */
struct value users_policy(const struct claim_call *c);
#define POLICIES "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
/* CANCELED: the stored one no longer has the state that this command has written to `policy`. */
struct err *users_reload_policy(const struct claim_call *c, const struct value *policy,
				struct value *ret) MUST_CHECK;
/* Puts that policy into force; `claim` is a valid one of that name. */
struct err *users_block(const struct claim_call *c, const struct value *claim) MUST_CHECK;
/* Deletes the pods without a grace period with one of a second. They would vanish while they still write. */
struct err *users_give_grace(const struct claim_call *c, const struct value *pods) MUST_CHECK;
struct err *users_stop(const struct claim_call *c, const struct value *pods) MUST_CHECK;
struct err *users_unblock(const struct claim_call *c, const struct value *owners) MUST_CHECK;

/* ---- schedule.c ---- */

/* Adds to the annotations of `claim` those for backups that only the class of `old` has. */
struct err *schedule_carry_over(const struct claim_call *c, const struct value *old,
				struct value *claim) MUST_CHECK;

/* ---- replace.c ---- */

struct replacement {
	const char *claim;
	struct value old;      /* The claim; null if there is none. */
	struct value template; /* Of the new one. */
	/* The Secret of a repository and a backup in it; NULL: the old volume is copied. */
	const char *repository, *backup;
	const char *backup_uid; /* Of the claim that was saved. */
	const char *node; /* Preferred for the new volume; may be NULL. Afterwards its node. */
	bool follows; /* Nobody has named the claim, so --class and --size are not meant for it. */
};
/*
 * Gives claims of c->ns new volumes with that content, by --class, --size and --node. No pod runs with
 * only some of the new volumes.
 */
struct err *replace_volumes(const struct claim_call *c, struct replacement *all,
			    size_t count) MUST_CHECK;
/* Completes a replacement if the same command has begun one. That of another one is an error. */
struct err *replace_resume(const struct claim_call *c, bool *ret_found) MUST_CHECK;

/* ---- backups.c ---- */

/*
 * Oldest first, with `namespace`, `claim`, `uid`, `template`, `secret`, and in `with` the other claims
 * that have a backup of the same moment. NULL matches all.
 */
struct err *backups_list(const struct claim_call *c, const char *ns, const char *claim,
			 struct value *ret) MUST_CHECK;
const char *backups_name_siblings(struct arena *a, const struct value *backup); /* "" = none. */
const char *backups_describe(struct arena *a, const struct value *backup);
/* Has the controller restore a backup to the temporary claim of `policy`, which `holder` mounts. */
struct err *backups_restore(const struct claim_call *c, const char *secret, const char *backup,
			    const struct value *holder, const struct value *policy) MUST_CHECK;

#endif
