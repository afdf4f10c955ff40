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
#include "agent/bgp/bird.h"

#include <signal.h>
#include <stdio.h>

#include "base/file.h"
#include "base/program.h"
#include "net/loop/loop_process.h"

#define COMMAND_MS 10000
#define STATE_MAX  ((size_t)1 << 20)
#define CONF       "bird.conf"
#define SOCKET     "bird.ctl"

struct bird {
	struct bird_config config;
	char *program, *client, *dir, *conf_path;
	struct loop_process daemon, command;
	bool runs, stopping, busy;
	struct loop_job job;
	struct loop_later later;
	struct buf text; /* The configuration that is written. */
	struct err *error;
	void (*closed)(void *data);
	void *closed_data;
};

struct bird *bird_new(const struct bird_config *config)
{
	scoped_free char *program = program_find("bird"), *client = program_find("birdc");
	struct bird *b;

	if (program == NULL || client == NULL)
		return NULL;
	b = NEW(struct bird);
	b->config = *config;
	b->program = mem_strdup(program);
	b->client = mem_strdup(client);
	b->dir = mem_strdup(config->dir);
	b->conf_path = mem_printf("%s/" CONF, b->dir);
	return b;
}

bool bird_runs(const struct bird *b)
{
	return b->runs && !b->stopping;
}

bool bird_busy(const struct bird *b)
{
	return b->busy;
}

static void free_if_idle(struct bird *b)
{
	void (*closed)(void *data) = b->closed;
	void *data = b->closed_data;

	if (closed == NULL || b->runs || b->busy)
		return;
	free(b->program);
	free(b->client);
	free(b->dir);
	free(b->conf_path);
	buf_deinit(&b->text);
	free(b);
	closed(data);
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
	b->busy = false;
	if (b->closed == NULL)
		b->config.on_done(b->config.data, e, text);
	err_free(e);
	free_if_idle(b);
}

static void on_failed_later(struct loop_later *later)
{
	complete_request(container_of(later, struct bird, later), BYTES(NULL, 0));
}

/* ---- commands ---- */

static void on_command_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct bird *b = container_of(p, struct bird, command);

	if (end->exit_code != 0)
		b->error = command_error("birdc", end);
	complete_request(b, end->output);
}

/* birdc exits with 0 also when the configuration is refused. */
static void on_configured(struct loop_process *p, const struct loop_process_end *end)
{
	static const char accepted[] =
		"Reconfigur"; /* "Reconfigured", "Reconfiguration in progress" */
	struct bird *b = container_of(p, struct bird, command);

	if (end->exit_code != 0 ||
	    memmem(end->output.data, end->output.len, accepted, strlen(accepted)) == NULL)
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
	b->error = loop_process_start(b->config.loop, &b->command);
	if (b->error != NULL)
		loop_later(b->config.loop, &b->later, on_failed_later);
}

void bird_query(struct bird *b)
{
	ASSERT(!b->busy);
	b->busy = true;
	run_command(b, (const char *const[]){ "show", "protocols", NULL }, on_command_end);
}

/* ---- process ---- */

static void on_daemon_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct bird *b = container_of(p, struct bird, daemon);
	struct err *e = command_error("bird ended", end);

	b->runs = false;
	if (!b->stopping && b->closed == NULL)
		b->config.on_end(b->config.data, e);
	b->stopping = false;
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
	b->runs = true;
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

	if (b->error == NULL && b->stopping)
		b->error = err_new(ERR_UNAVAILABLE, "the previous bird is still ending");
	if (b->error == NULL && b->runs && b->closed == NULL) {
		run_command(b, (const char *const[]){ "configure", NULL }, on_configured);
		return;
	}
	if (b->error == NULL && b->closed == NULL)
		b->error = start_daemon(b);
	complete_request(b, BYTES(NULL, 0));
}

void bird_load(struct bird *b, struct bytes configuration)
{
	ASSERT(!b->busy);
	b->busy = true;
	buf_reset(&b->text);
	buf_add(&b->text, configuration.data, configuration.len);
	loop_job_submit(b->config.loop, &b->job, write_work, on_written);
}

void bird_stop(struct bird *b)
{
	if (!bird_runs(b))
		return;
	b->stopping = true;
	loop_process_kill(&b->daemon, SIGTERM);
}

void bird_close(struct bird *b, void (*closed)(void *data), void *data)
{
	b->closed = closed;
	b->closed_data = data;
	loop_process_kill(&b->daemon, SIGKILL);
	loop_process_kill(&b->command, SIGKILL);
	if (!b->runs && !b->busy) {
		b->busy = true;
		loop_later(b->config.loop, &b->later, on_failed_later);
	}
}
