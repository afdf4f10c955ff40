/* SPDX-License-Identifier: Apache-2.0 */
/* An audit log whose policy and outputs change while requests are served. */
#ifndef API_SERVER_AUDIT_REPLACE_H
#define API_SERVER_AUDIT_REPLACE_H

#include "api/server/audit/log.h"
#include "api/server/audit/policy.h"

struct audit_source {
	struct audit_log_config config;
	/* If set, in place of the files config.policy and config.webhook.kubeconfig. */
	const struct value *policy;     /* Checked. */
	const struct value *connection; /* As for connection_open_tls. */
};
/* Copies the source. After an error the log is unchanged. One thread; blocks while old outputs close. */
struct err *audit_log_replace(struct audit_log *l, const struct audit_source *source) MUST_CHECK;
bool audit_log_has_output(const struct audit_log *l);
/* By the present policy; without one, nothing is recorded. Any thread. */
struct audit_choice audit_log_choose(struct audit_log *l, const struct user *u,
				     const struct attributes *at);

#endif
