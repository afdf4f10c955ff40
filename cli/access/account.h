/* SPDX-License-Identifier: Apache-2.0 */
/* Service accounts with which people log in to the dashboard. All calls block. */
#ifndef CLI_ACCESS_ACCOUNT_H
#define CLI_ACCESS_ACCOUNT_H

#include "daemon/client/masters.h"

#define ACCOUNT_RBAC        "/apis/rbac.authorization.k8s.io/v1"
#define ACCOUNT_TOKEN_S_MIN 600
/* The accounts of `tripod dashboard login`, whose names end with a role. */
#define ACCOUNT_DASHBOARDS     "/api/v1/namespaces/kube-system/serviceaccounts"
#define ACCOUNT_DASHBOARD_USER "system:serviceaccount:kube-system:tripod-dashboard-"

struct account {
	struct arena *a; /* Has all results. */
	const struct request_target *api;
	const char *ns, *name;
};

/* Returns the new object, or the one that exists. `path` is that of the collection. */
struct err *account_create_once(const struct account *c, const char *path,
				const struct value *object, struct value *ret) MUST_CHECK;
/* For the value of the option --cluster-role. The second also asks whether the ClusterRole exists. */
struct err *account_check_role_name(const char *role) MUST_CHECK;
struct err *account_check_role(const struct account *c, const char *role) MUST_CHECK;
/* Makes `object`, which has its metadata, a binding of the account to this ClusterRole. */
void account_fill_binding(const struct account *c, const char *role, struct value *object);

struct account_token {
	const char *text, *expires;
};
struct err *account_issue_token(const struct account *c, int64_t ttl_s,
				struct account_token *ret) MUST_CHECK;
/* `ns`: the namespace that the dashboard shows first; "" = its own choice. */
const char *account_dashboard_url(struct arena *a, struct api_endpoint server, const char *ns);

#endif
