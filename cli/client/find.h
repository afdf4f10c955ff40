/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the cluster that --cluster names, or the default one. */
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
/* For a line that names no cluster. On a terminal, asks before a change of another one than $KUBECONFIG's. */
struct err *masters_confirm_default(const struct call *call) MUST_CHECK;
/* "" if the kubeconfig's context has none, or is for another cluster. */
const char *masters_context_namespace(const struct call *call);
/* Warns if the kubeconfig's context has another namespace than `used` ("": none), or asks before a change. */
struct err *masters_confirm_namespace(const struct call *call, const char *used) MUST_CHECK;
const char *masters_kubeconfig(struct arena *a); /* That of kubectl; it may be a list. */
bool masters_has_ca(struct arena *a, const char *pki, struct bytes ca); /* `pki`: a directory. */
bool masters_is_lab(const char *dir);
bool masters_is_kubeconfig(const char *path);
bool masters_has_two_defaults(void); /* This is a master, and has the default test cluster. */

#endif
