/* SPDX-License-Identifier: Apache-2.0 */
/* Explains why a connection between parts of the cluster fails. */
#ifndef HEALTH_NODES_JUDGE_CONNECTIONS_H
#define HEALTH_NODES_JUDGE_CONNECTIONS_H

#include "health/judge.h"

enum judged_connection { COMMAND_TO_MASTER, MASTER_TO_AGENT, AGENT_TO_MASTER };

/* Like judge_explain_cause, but names the two ends and their commands. */
struct explanation judge_explain_connection(enum judged_connection connection,
					    const struct cause *cause);
/* Whether one end does not accept the certificate of the other. */
bool judge_is_about_certificates(const struct cause *cause);

#endif
