/* SPDX-License-Identifier: Apache-2.0 */
/* daemon/daemon.h: options and signals of master and agent. */
#include "cli/verb.h"
#include "daemon/daemon.h"

#include <signal.h>

#include "tests/lib/test.h"

static const struct command command = { .name = "agent", .usage = "usage\n" };
/* getopt wants writable arguments. */
static char name[] = "agent", config[] = "--config", file[] = "agent.json", debug[] = "--debug",
	    restart[] = "--restart";

TEST(daemon, configuration_is_required)
{
	char *without[] = { name, debug, NULL }, *with[] = { name, config, file, debug, NULL };
	struct daemon_options options;
	bool done;

	CHECK_ERR(daemon_options_parse(&command, 2, without, false, &options, &done),
		  ERR_BAD_REQUEST);
	CHECK_OK(daemon_options_parse(&command, 4, with, false, &options, &done));
	CHECK_STR(options.config, "agent.json");
	CHECK(options.debug);
}

TEST(daemon, restart_is_an_option_of_some_daemons)
{
	char *argv[] = { name, config, file, restart, NULL };
	struct daemon_options options;
	bool done;

	CHECK_ERR(daemon_options_parse(&command, 4, argv, false, &options, &done), ERR_BAD_REQUEST);
	CHECK_OK(daemon_options_parse(&command, 4, argv, true, &options, &done));
	CHECK(options.restart);
}

static void count_reload(void *data)
{
	int *reloads = data;

	++*reloads;
	raise(SIGTERM);
}

TEST(daemon, reloads_at_sighup_and_returns_at_sigterm)
{
	const struct daemon_options options = { .config = "file" };
	int reloads = 0;

	daemon_process_init(&options, "logfmt", "info");
	raise(SIGHUP);
	daemon_wait(&(struct daemon_events){ .on_reload = count_reload, .data = &reloads });
	CHECK_INT(reloads, 1);
}

static void note_wake(void *data)
{
	++*(int *)data;
	raise(SIGTERM);
}

TEST(daemon, wake_before_waiting_is_not_lost)
{
	const struct daemon_options options = { .config = "file" };
	int wakes = 0;

	daemon_process_init(&options, "logfmt", "info");
	daemon_wake();
	daemon_wake();
	daemon_wait(&(struct daemon_events){ .on_wake = note_wake, .data = &wakes });
	CHECK_INT(wakes, 1);
}
