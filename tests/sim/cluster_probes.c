/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: net/conn/tcp_probe.h between the hosts of stream.h. */
#include "net/conn/tcp_probe.h"
#include "tests/sim/stream.h"

#define ANSWER_MS 1

struct tcp_probes {
	struct loop *loop;
	size_t running;
	void (*on_result)(void *data, const char *name, bool answered); /* NULL: closed. */
	void *data;
};

struct probe {
	struct tcp_probes *probes;
	struct loop_timer timer;
	char *name;
	bool answered;
};

static void on_end(struct loop_timer *timer)
{
	struct probe *probe = container_of(timer, struct probe, timer);
	struct tcp_probes *p = probe->probes;

	p->running--;
	if (p->on_result != NULL)
		p->on_result(p->data, probe->name, probe->answered);
	free(probe->name);
	free(probe);
}

struct err *tcp_probes_send(struct tcp_probes *p, const char *name, const struct address *to)
{
	struct probe *probe = NEW(struct probe);

	probe->probes = p;
	probe->name = mem_strdup(name);
	probe->answered = stream_answers_probe(p->loop, to);
	p->running++;
	loop_timer_init(&probe->timer, p->loop, on_end);
	loop_timer_start(&probe->timer, probe->answered ? ANSWER_MS : TCP_PROBE_MS);
	return NULL;
}

size_t tcp_probes_running(const struct tcp_probes *p)
{
	return p->running;
}

struct err *tcp_probes_open(struct loop *loop,
			    void (*on_result)(void *data, const char *name, bool answered),
			    void *data, struct tcp_probes **ret)
{
	*ret = NEW(struct tcp_probes);
	**ret = (struct tcp_probes){ .loop = loop, .on_result = on_result, .data = data };
	return NULL;
}

/* The memory stays for the running probes, like that of a killed process. */
void tcp_probes_close(struct tcp_probes *p)
{
	if (p != NULL)
		p->on_result = NULL;
}
