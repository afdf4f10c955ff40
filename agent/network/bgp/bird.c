/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: writes BIRD's configuration, starts the process and sends it commands.
 *
 *   load: write bird.conf -> start `bird`, or `birdc configure` if it runs -> on_done
 *   query: `birdc show protocols` -> on_done
 *
 * birdc is used instead of the control socket, whose path would be too long in some directories. The
 * configuration may contain passwords, so it is readable by root only.
 */
#include "agent/network/bgp/bird.h"

#include <signal.h>

#include "agent/network/bgp/bird_adapter.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "base/sm.h"
#include "net/loop/loop_process.h"

#define COMMAND_MS 10000
#define STATE_MAX  ((size_t)1 << 20)
#define CONF       "bird.conf"
#define SOCKET     "bird.ctl"

/* The process and the request are independent: BIRD may end at any time. */
enum {
	PROCESS_ABSENT,
	PROCESS_RUNNING,
	PROCESS_STOPPING, /* After bird_stop, so its end is not reported. */
};
static const struct sm_state process_states[] = {
	[PROCESS_ABSENT] = { "absent", SM_TO(PROCESS_RUNNING) },
	[PROCESS_RUNNING] = { "running", SM_TO(PROCESS_STOPPING) | SM_TO(PROCESS_ABSENT) },
	[PROCESS_STOPPING] = { "stopping", SM_TO(PROCESS_ABSENT) },
};
static const struct sm_conf process_conf = { "bird", process_states, ARRAY_SIZE(process_states) };

enum {
	REQUEST_NONE,
	REQUEST_WRITING, /* A job writes bird.conf. */
	REQUEST_COMMAND, /* birdc runs. */
	REQUEST_ENDING,  /* Completes at the end of the loop iteration, outside the caller. */
};
static const struct sm_state request_states[] = {
	[REQUEST_NONE] = { "none", SM_TO(REQUEST_WRITING) | SM_TO(REQUEST_COMMAND) |
					   SM_TO(REQUEST_ENDING) },
	[REQUEST_WRITING] = { "writing", SM_TO(REQUEST_COMMAND) | SM_TO(REQUEST_NONE) },
	[REQUEST_COMMAND] = { "command", SM_TO(REQUEST_ENDING) | SM_TO(REQUEST_NONE) },
	[REQUEST_ENDING] = { "ending", SM_TO(REQUEST_NONE) },
};
static const struct sm_conf request_conf = { "bird request", request_states,
					     ARRAY_SIZE(request_states) };

struct bird {
	struct bird_config config;
	char *program, *client, *dir, *conf_path;
	struct loop_process daemon, command;
	struct sm process, request;
	struct loop_job job;
	struct loop_later later;
	struct buf text; /* The configuration that is written. */
	struct err *error;
	struct closing closing;
};

struct bird *bird_new(const struct bird_config *config)
{
	scoped_free char *program = program_find("bird"), *client = program_find("birdc");
	struct bird *b;

	if (program == NULL || client == NULL)
		return NULL;
	b = NEW(struct bird);
	b->config = *config;
	sm_init(&b->process, &process_conf, PROCESS_ABSENT);
	sm_init(&b->request, &request_conf, REQUEST_NONE);
	b->program = mem_strdup(program);
	b->client = mem_strdup(client);
	b->dir = mem_strdup(config->dir);
	b->conf_path = mem_printf("%s/" CONF, b->dir);
	return b;
}

bool bird_runs(const struct bird *b)
{
	return sm_state(&b->process) == PROCESS_RUNNING;
}

bool bird_busy(const struct bird *b)
{
	return sm_state(&b->request) != REQUEST_NONE;
}

static bool is_idle(const struct bird *b)
{
	return sm_state(&b->process) == PROCESS_ABSENT && !bird_busy(b);
}

static void free_if_idle(struct bird *b)
{
	const struct closing closing = b->closing;

	if (!closing.has_begun || !is_idle(b))
		return;
	free(b->program);
	free(b->client);
	free(b->dir);
	free(b->conf_path);
	buf_deinit(&b->text);
	free(b);
	closing_end(closing);
}

/* Includes the end of the output, where BIRD writes why it stops. */
static struct err *command_error(const char *what, const struct loop_process_end *end)
{
	size_t len = min(end->output.len, (size_t)1000);

	if (end->timed_out)
		return err_new(ERR_TIMEOUT, "%s does not answer", what);
	return err_new(ERR_UNAVAILABLE, "%s: %.*s", what, (int)len,
		       (const char *)end->output.data + end->output.len - len);
}

static void complete_request(struct bird *b, struct bytes text)
{
	struct err *e = b->error;

	b->error = NULL;
	sm_move(&b->request, REQUEST_NONE);
	if (!b->closing.has_begun)
		b->config.on_done(b->config.data, e, text);
	err_free(e);
	free_if_idle(b);
}

static void on_later(struct loop_later *later)
{
	complete_request(container_of(later, struct bird, later), BYTES(NULL, 0));
}

static void complete_later(struct bird *b)
{
	sm_move(&b->request, REQUEST_ENDING);
	loop_later(b->config.loop, &b->later, on_later);
}

/* ---- commands ---- */

static void on_command_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct bird *b = container_of(p, struct bird, command);

	if (end->exit_code != 0)
		b->error = command_error("birdc", end);
	complete_request(b, end->output);
}

static void on_configured(struct loop_process *p, const struct loop_process_end *end)
{
	struct bird *b = container_of(p, struct bird, command);

	if (end->exit_code != 0 || !bird_accepts_configuration(end->output))
		b->error = command_error("birdc", end);
	complete_request(b, BYTES(NULL, 0));
}

static void run_command(struct bird *b, const char *const *words,
			void (*done)(struct loop_process *p, const struct loop_process_end *end))
{
	const char *argv[8] = { b->client, "-s", SOCKET };

	for (size_t i = 0; words[i] != NULL; i++)
		argv[3 + i] = words[i];
	b->command = (struct loop_process){ .argv = argv,
					    .dir = b->dir,
					    .fds = { -1, -1, -1 },
					    .extra_fds = { -1, -1 },
					    .output_max = STATE_MAX,
					    .timeout_ms = COMMAND_MS,
					    .done = done };
	sm_move(&b->request, REQUEST_COMMAND);
	b->error = loop_process_start(b->config.loop, &b->command);
	if (b->error != NULL)
		complete_later(b);
}

void bird_query(struct bird *b)
{
	ASSERT(!bird_busy(b));
	run_command(b, (const char *const[]){ "show", "protocols", NULL }, on_command_end);
}

/* ---- process ---- */

static void on_daemon_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct bird *b = container_of(p, struct bird, daemon);
	struct err *e = command_error("bird ended", end);
	bool is_unexpected = bird_runs(b) && !b->closing.has_begun;

	sm_move(&b->process, PROCESS_ABSENT);
	if (is_unexpected)
		b->config.on_end(b->config.data, e);
	err_free(e);
	free_if_idle(b);
}

/* BIRD gets SIGKILL when the agent ends: without NOTIFICATION, so that routers keep the routes for the
 * restart time. -R tells them that this node has kept forwarding; otherwise they would remove the routes
 * when the session is back (RFC 4724, 4.2). */
static struct err *start_daemon(struct bird *b)
{
	const char *const argv[] = { "setpriv", "--pdeathsig", "KILL", b->program, "-f", "-R",
				     "-c",      CONF,          "-s",   SOCKET,     NULL };

	b->daemon = (struct loop_process){ .argv = argv,
					   .dir = b->dir,
					   .fds = { -1, -1, -1 },
					   .extra_fds = { -1, -1 },
					   .done = on_daemon_end };
	TRY(loop_process_start(b->config.loop, &b->daemon));
	sm_move(&b->process, PROCESS_RUNNING);
	return NULL;
}

static void write_work(struct loop_job *job)
{
	struct bird *b = container_of(job, struct bird, job);

	b->error = dir_make(b->dir, 0700);
	if (b->error == NULL)
		b->error = file_replace(b->conf_path, buf_bytes(&b->text), 0600);
}

static void on_written(struct loop_job *job)
{
	struct bird *b = container_of(job, struct bird, job);

	if (b->error != NULL || b->closing.has_begun) {
		complete_request(b, BYTES(NULL, 0));
		return;
	}
	switch (sm_state(&b->process)) {
	case PROCESS_RUNNING:
		run_command(b, (const char *const[]){ "configure", NULL }, on_configured);
		return;
	case PROCESS_STOPPING:
		b->error = err_new(ERR_UNAVAILABLE, "the previous bird is still ending");
		break;
	case PROCESS_ABSENT:
		b->error = start_daemon(b);
		break;
	}
	complete_request(b, BYTES(NULL, 0));
}

void bird_load(struct bird *b, struct bytes configuration)
{
	sm_move(&b->request, REQUEST_WRITING);
	buf_reset(&b->text);
	buf_add(&b->text, configuration.data, configuration.len);
	loop_job_submit(b->config.loop, &b->job, write_work, on_written);
}

void bird_stop(struct bird *b)
{
	if (!bird_runs(b))
		return;
	sm_move(&b->process, PROCESS_STOPPING);
	loop_process_kill(&b->daemon, SIGTERM);
}

void bird_close(struct bird *b, void (*closed)(void *data), void *data)
{
	closing_begin(&b->closing, closed, data);
	loop_process_kill(&b->daemon, SIGKILL);
	loop_process_kill(&b->command, SIGKILL);
	if (is_idle(b)) /* Nothing else would call free_if_idle. */
		complete_later(b);
}
