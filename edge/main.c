/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the main function of a process of edge/.
 *
 *   enter the jail -> apply the agent's messages -> when it closes the channel, finish queries and exit
 *
 * The process has no socket to the network before it is confined. It keeps nothing that the agent could
 * not send again, so after any error it says why and exits.
 */
#include "edge/main.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/os/code_pages.h"
#include "base/os/jail.h"
#include "edge/announce/announcer.h"
#include "edge/dns/dns_server.h"
#include "edge/health/health_server.h"
#include "edge/link/metrics.h"
#include "edge/logins/login_server.h"
#include "edge/port/listener.h"
#include "edge/probes/probe_runner.h"
#include "edge/traffic/log_reader.h"
#include "net/tls/tls_keyless.h"

#define SETTLE_MS                                                                                  \
	5000 /* From the start, or from a whole list of names, to the release of memory. */
#define DRAIN_CHECK_MS 5
#define DRAIN_MS       (EDGE_EXIT_MS / 2)

struct edge {
	struct edge_link agent;
	struct loop_timer settle, drain;
	uint64_t drained_ms;
	/* A process has the first two, or one of the others. */
	struct dns_server *dns;
	struct health_server *health;
	struct login_server *logins;
	struct log_reader *traffic;
	struct probe_runner *probes;
	struct announcer *announcer;
};

/* Handlers of exit(3), such as those of sanitizers, need more than the jail permits. */
static __attribute__((noreturn)) void exit_with(const struct err *e)
{
	if (e == NULL || e->code == ERR_CLOSED)
		_exit(0);
	dprintf(STDERR_FILENO, "%s\n", e->message);
	_exit(1);
}

static void on_settled(struct loop_timer *timer)
{
	malloc_trim(0);
	code_pages_release();
}

static struct err *apply_message(struct edge *edge, const struct edge_message *m)
{
	struct edge_message pong = { .type = EDGE_PONG };

	if (m->type == EDGE_PING) {
		edge_metrics_read(pong.counts);
		edge_link_send(&edge->agent, &pong);
		return NULL;
	}
	if (m->type == EDGE_NO_AGENT) {
		if (edge->health != NULL)
			health_server_lose_agent(edge->health);
		return NULL;
	}
	if (edge->probes != NULL)
		return probe_runner_apply(edge->probes, m);
	if (edge->announcer != NULL)
		return announcer_apply(edge->announcer, m);
	if (edge->traffic != NULL)
		return log_reader_apply(edge->traffic, m);
	if (edge->logins != NULL)
		return login_server_apply(edge->logins, m);
	if (m->type == EDGE_HEALTH_OPEN || m->type == EDGE_HEALTH_CLOSE ||
	    m->type == EDGE_HEALTH_ANSWER || m->type == EDGE_HEALTH_FALLBACK)
		return health_server_apply(edge->health, m);
	if (m->type == EDGE_DNS_END)
		loop_timer_start(&edge->settle, SETTLE_MS);
	return dns_server_apply(edge->dns, m);
}

static void on_message(struct edge_link *link, const struct edge_message *m)
{
	scoped_err struct err *e = apply_message(container_of(link, struct edge, agent), m);

	if (e != NULL)
		exit_with(e);
}

static void on_drain(struct loop_timer *timer)
{
	struct edge *edge = container_of(timer, struct edge, drain);

	edge->drained_ms += DRAIN_CHECK_MS;
	if (edge->drained_ms >= DRAIN_MS ||
	    (dns_server_is_idle(edge->dns) && health_server_is_idle(edge->health)))
		exit_with(NULL);
	loop_timer_start(timer, DRAIN_CHECK_MS);
}

/* A resolver would wait for seconds before it repeats a lost query. */
static void on_broken(struct edge_link *link, const struct err *e)
{
	struct edge *edge = container_of(link, struct edge, agent);

	if (edge->dns == NULL || e->code != ERR_CLOSED)
		exit_with(e);
	dns_server_drain(edge->dns);
	health_server_drain(edge->health);
	loop_timer_start(&edge->drain, DRAIN_CHECK_MS);
}

static struct err *run_servers(enum jail jail)
{
	struct edge edge = { .agent = { .on_message = on_message, .on_broken = on_broken } };
	struct loop *loop;

	TRY(jail_enter(jail));
	loop = loop_new("edge");
	if (jail == JAIL_LOGINS) {
		edge.logins = login_server_new(loop);
	} else if (jail == JAIL_TRAFFIC) {
		edge.traffic = log_reader_new(loop, &edge.agent);
	} else if (jail == JAIL_PROBES) {
		edge.probes = probe_runner_new(loop, &edge.agent);
	} else if (jail == JAIL_ANNOUNCE) {
		edge.announcer = announcer_new(loop, &edge.agent);
	} else {
		edge.dns = dns_server_new(loop);
		edge.health = health_server_new(loop, &edge.agent);
	}
	edge_link_open(&edge.agent, loop, EDGE_CHANNEL_FD, false, EDGE_ANY_TYPE);
	loop_timer_init(&edge.drain, loop, on_drain);
	loop_timer_init(&edge.settle, loop, on_settled);
	loop_timer_start(&edge.settle, SETTLE_MS);
	loop_run(loop);
	return NULL;
}

static struct err *run_role(const char *role)
{
	if (strcmp(role, EDGE_SERVICES) == 0) {
		prctl(PR_SET_NAME, "tripod-dns");
		return run_servers(JAIL_SERVICES);
	}
	if (strcmp(role, EDGE_LOGINS) == 0) {
		prctl(PR_SET_NAME, "tripod-logins");
		return run_servers(JAIL_LOGINS);
	}
	if (strcmp(role, EDGE_TRAFFIC) == 0) {
		prctl(PR_SET_NAME, "tripod-traffic");
		return run_servers(JAIL_TRAFFIC);
	}
	if (strcmp(role, EDGE_PROBES) == 0) {
		prctl(PR_SET_NAME, "tripod-probes");
		tls_keyless_init();
		return run_servers(JAIL_PROBES);
	}
	if (strcmp(role, EDGE_ANNOUNCE) == 0) {
		prctl(PR_SET_NAME, "tripod-announce");
		return run_servers(JAIL_ANNOUNCE);
	}
	if (strcmp(role, EDGE_LISTENER) == 0) {
		prctl(PR_SET_NAME, "tripod-port");
		tls_keyless_init();
		TRY(jail_enter(JAIL_LISTENER));
		return port_listener_run();
	}
	return err_new(ERR_BAD_REQUEST, "'%s' is no role", role);
}

int edge_main(char **args)
{
	signal(SIGPIPE, SIG_IGN);
	exit_with(run_role(args[0]));
}
