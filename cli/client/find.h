/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the cluster that --cluster names. The default is that of kubectl's kubeconfig, and only
 * without one the cluster of this machine.
 */
#ifndef CLI_CLIENT_FIND_H
#define CLI_CLIENT_FIND_H

#include "cli/grammar/call.h"
#include "daemon/client/masters.h"

/* By --cluster and --context, or by the default. Refuses a witness. */
struct err *masters_find(const struct call *call, struct masters *m) MUST_CHECK;
/* The same, but a kubeconfig is refused with the reason, which continues "because it". */
struct err *masters_find_local(const struct call *call, const char *reason,
			       struct masters *m) MUST_CHECK;
/* By the values of those options, which may be NULL. A witness is good for query_masters only. */
struct err *masters_open(const char *path, const char *context, struct masters *m) MUST_CHECK;
/* The directory of the test cluster that --cluster or the default names. It may not exist. */
const char *masters_lab_dir(const struct call *call);
const char *masters_default(struct arena *a); /* Of --cluster; NULL: there is none. */
/* "" if the kubeconfig's context has none, or is for another cluster. */
const char *masters_context_namespace(const struct call *call);
const char *masters_kubeconfig(struct arena *a); /* That of kubectl; it may be a list. */
bool masters_has_ca(struct arena *a, const char *pki, struct bytes ca); /* `pki`: a directory. */
bool masters_is_lab(const char *dir);
bool masters_is_kubeconfig(const char *path);

#endif
