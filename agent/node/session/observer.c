/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: tells the master whether the machine of another node answers (docs/internals/ctrl/failover.md). */
#define LOG_COMPONENT "session"
#include "base/log.h"
#include "agent/node/session/session_impl.h"
#include "net/conn/tcp_probe.h"

/* Further requests get no answer; masters ask other observers too. */
#define PROBES_MAX 64

static void send_result(void *data, const char *node, bool answered)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__ProbeResult result = TRIPOD__V1__PROBE_RESULT__INIT;

	result.node = (char *)node;
	result.answered = answered;
	m.probe_result = &result;
	session_send_now(data, &m);
}

static struct err *send_probe(struct session *s, const Tripod__V1__Probe *m)
{
	struct address to;

	TRY(address_parse(m->address, &to));
	if (s->probes == NULL)
		TRY(tcp_probes_open(s->loop, send_result, s, &s->probes));
	return tcp_probes_running(s->probes) < PROBES_MAX ? tcp_probes_send(s->probes, m->node, &to)
							  : NULL;
}

void session_answer_probe(struct session *s, const Tripod__V1__Probe *m)
{
	scoped_err struct err *e = NULL;

	if (strcmp(m->node, s->node) == 0)
		send_result(s, s->node, true);
	else if (s->tunnels == NULL) /* Behind NAT the address may be that of another machine. */
		e = send_probe(s, m);
	if (e != NULL)
		log_debug("cannot probe a node", LOG_STR("node", m->node), LOG_ERR(e));
}
