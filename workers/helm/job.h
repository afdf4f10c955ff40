/* SPDX-License-Identifier: Apache-2.0 */
/* The process that runs helm in the pod of a HelmChart. */
#ifndef WORKERS_HELM_JOB_H
#define WORKERS_HELM_JOB_H

#include "base/mem.h"

/* args: "install" or "delete", then options for helm. Returns the exit status. */
int helm_job_main(char **args);

/* ---- recovery.c; pure ---- */

enum helm_action {
	HELM_UPGRADE,          /* Or install. */
	HELM_UPGRADE_FAILED,   /* Reinstall if only that can help. */
	HELM_REINSTALL,        /* The release has never been deployed. */
	HELM_INSTALL_AGAIN,    /* The same, but nothing may be uninstalled. */
	HELM_FINISH_UNINSTALL, /* Then install. */
	HELM_ABORT,
};
/* From the output of `helm history --output json`, and spec.failurePolicy. */
struct err *helm_action_choose(struct bytes history, const char *policy,
			       enum helm_action *ret) MUST_CHECK;
/* Does helm's error say that an object can be changed only by creating it again? */
bool helm_error_is_immutable(const char *message);
bool helm_error_is_no_release(const char *message);
/* Skips what helm has printed before its error. */
const char *helm_error_find(const char *output);
/* Might deleting the objects of a release lose data? Also true if its manifest cannot be read. */
bool helm_manifest_holds_data(struct bytes manifest);

#endif
