/* SPDX-License-Identifier: Apache-2.0 */
/* The policy of the audit log and its outputs. */
#ifndef API_SERVER_AUDIT_LOG_H
#define API_SERVER_AUDIT_LOG_H

#include "api/machinery/value.h"
#include "api/server/audit/file.h"
#include "api/server/audit/webhook.h"

struct audit_log_config {
	const char *policy;                  /* File: YAML or JSON. NULL: nothing is recorded. */
	struct audit_file_config file;       /* Without a path: none. */
	struct audit_webhook_config webhook; /* Without a kubeconfig: none. */
};
/* One for all API servers of a process. */
struct audit_log;
/* Reads the policy, logs a warning for each part that matches nothing, and opens the outputs. */
struct err *audit_log_open(const struct audit_log_config *config,
			   struct audit_log **ret) MUST_CHECK;
/* Writes and sends what is queued. After the API servers have closed. NULL is fine. */
void audit_log_close(struct audit_log *l);
/* False: the file is behind, so no further request of this user may begin. Any thread. */
bool audit_log_has_room(struct audit_log *l, const char *user);
/* Queues an event, as one line of JSON. Never waits. The file takes every event; for the webhook, one
 * beyond its user's share of the queue is lost and counted. Any thread. */
void audit_log_add(struct audit_log *l, const char *user, struct bytes event);

#endif
