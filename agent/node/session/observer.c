/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tells the master whether the machine of another node answers (docs/internals/ctrl/failover.md),
 * and how quickly the masters do (docs/internals/master/fitness.md).
 */
#define LOG_COMPONENT "session"
#include "base/log.h"
#include "agent/node/session/session_impl.h"
#include "net/conn/tcp_probe.h"
#include "net/http/http_trials.h"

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

void session_send_silent_node(struct session *s, const char *node)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;

	m.silent_node = (char *)node;
	session_send_now(s, &m);
}

static void send_trial(void *data, const char *master, uint32_t ms)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__Trial trial = TRIPOD__V1__TRIAL__INIT;

	trial.master = (char *)master;
	trial.ms = ms;
	m.trial = &trial;
	session_send_now(data, &m);
}

static struct err *start_trials(struct session *s, const Tripod__V1__TrialRequest *m)
{
	if (s->trials == NULL)
		TRY(http_trials_open(s->loop, send_trial, s, &s->trials));
	for (size_t i = 0; i < m->n_master; i++)
		TRY(http_trials_send(s->trials, m->master[i]->name, m->master[i]->api));
	return NULL;
}

void session_try_masters(struct session *s, const Tripod__V1__TrialRequest *m)
{
	/* With the fallback server, the masters' addresses may be those of other machines. */
	scoped_err struct err *e = session_master_address(s) != NULL ? start_trials(s, m) : NULL;

	if (e != NULL)
		log_debug("cannot try the masters", LOG_ERR(e));
}
