/* SPDX-License-Identifier: Apache-2.0 */
/* step: the causes of failed connections whose remedy depends on who calls whom. */
#include "health/nodes/judge_connections.h"

#include "base/cause/cause.h"

static const struct {
	enum judged_connection connection;
	const struct cause *cause;
	const char *text, *advice;
} rows[] = {
	{ COMMAND_TO_MASTER, CAUSE(TLSNameMismatch),
	  "the master's certificate lacks the name or address at which it is asked",
	  "add that with 'tripod names add' on a master, or use the server of admin.conf" },
	{ COMMAND_TO_MASTER, CAUSE(TLSUnknownCA),
	  "the master's certificate is from a CA that this machine does not know",
	  "if the kubeconfig is of another or a former cluster, copy admin.conf from a master "
	  "again; otherwise check what answers at that address" },
	{ COMMAND_TO_MASTER, CAUSE(TLSAlertUnknownCA),
	  "the master does not know the CA of this machine's certificate",
	  "copy admin.conf from a master again; if other masters accept it, run 'tripod check' on "
	  "that one" },
	{ COMMAND_TO_MASTER, CAUSE(TLSAlertExpired),
	  "this machine's certificate has expired by the master's clock",
	  "copy admin.conf from a master again; if it is new, correct the master's clock" },
	{ COMMAND_TO_MASTER, CAUSE(TLSExpired), "the master's certificate has expired",
	  "compare 'date' on both; 'tripod check' on the master names the file and the remedy" },
	{ COMMAND_TO_MASTER, CAUSE(TLSAlertBadCertificate),
	  "the master refuses this machine's certificate",
	  "copy admin.conf from a master again; if it is new, correct the master's clock" },
	{ MASTER_TO_AGENT, CAUSE(TLSNameMismatch),
	  "the agent's certificate lacks the address of its Node",
	  "correct 'address' in its file, or run 'tripod address update' there; its log says why "
	  "it gets no new certificate" },
	{ MASTER_TO_AGENT, CAUSE(TLSUnknownCA),
	  "the agent's certificate is from a CA that the masters do not know",
	  "run 'tripod check' there; if it is of another or a former cluster, join it again" },
	{ MASTER_TO_AGENT, CAUSE(TLSAlertUnknownCA),
	  "the agent does not know the CA of the masters",
	  "compare its ca.crt with a master's; if it is of another or a former cluster, join it "
	  "again" },
	{ MASTER_TO_AGENT, CAUSE(TLSAlertExpired),
	  "the master's certificate has expired by the agent's clock",
	  "compare 'date' on both, and correct the clock" },
	{ MASTER_TO_AGENT, CAUSE(TLSExpired), "the agent's certificate has expired",
	  "'tripod check' there names the file and the remedy" },
	{ MASTER_TO_AGENT, CAUSE(TLSAlertBadCertificate),
	  "the agent refuses the master's certificate, as one that is not valid yet",
	  "check its clock; 'tripod check' there names the file and the remedy" },
	{ AGENT_TO_MASTER, CAUSE(TLSNameMismatch),
	  "the masters' certificates lack the name or address in its file",
	  "add that with 'tripod names add' on a master, or correct 'masters' in its file" },
	{ AGENT_TO_MASTER, CAUSE(TLSUnknownCA),
	  "it and the server at that address have different CAs",
	  "correct 'masters' in its file; if it is of a former cluster, join it again" },
	{ AGENT_TO_MASTER, CAUSE(TLSAlertUnknownCA),
	  "it and the server at that address have different CAs",
	  "correct 'masters' in its file; if it is of a former cluster, join it again" },
	{ AGENT_TO_MASTER, CAUSE(TLSAlertExpired),
	  "its certificate has expired by the master's clock",
	  "run 'tripod certs readmit' on a master" },
	{ AGENT_TO_MASTER, CAUSE(TLSWrongProtocol),
	  "the server at that address is not the API of a master",
	  "correct the port in 'masters'; a load balancer must pass TCP through" },
	{ AGENT_TO_MASTER, CAUSE(PolicyDenied), "an admission policy or webhook refuses its Node",
	  "repair it, or exempt Nodes from it" },
	{ AGENT_TO_MASTER, CAUSE(WebhookFailed), "an admission policy or webhook refuses its Node",
	  "repair it, or exempt Nodes from it" },
	{ AGENT_TO_MASTER, CAUSE(ConnectionRefused), "its connections to the masters are refused",
	  "check the port of 'masters' in its file (6443), and firewalls that reject it" },
	{ AGENT_TO_MASTER, CAUSE(ConnectionUnanswered),
	  "its connections to the masters get no answer",
	  "open its way to the masters (6443/TCP), and check 'masters' in its file" },
};

struct explanation judge_explain_connection(enum judged_connection connection,
					    const struct cause *cause)
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (rows[i].connection == connection && rows[i].cause == cause)
			return (struct explanation){ rows[i].text, rows[i].advice };
	return judge_explain_cause(cause);
}

bool judge_is_about_certificates(const struct cause *cause)
{
	return cause == CAUSE(TLSNameMismatch) || cause == CAUSE(TLSUnknownCA) ||
	       cause == CAUSE(TLSExpired) || cause == CAUSE(TLSNotYetValid) ||
	       cause == CAUSE(TLSCertificateInvalid) || cause == CAUSE(TLSAlertUnknownCA) ||
	       cause == CAUSE(TLSAlertExpired) || cause == CAUSE(TLSAlertBadCertificate);
}
