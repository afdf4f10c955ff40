/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: answers the leader's questions, or runs the reboot command and waits for the machine's end.
 *
 * The order names the boot that it is to end, so in the next one it is done at once.
 */
#include "workers/order/reboot.h"

#include <sys/stat.h>
#include <sys/sysinfo.h>

#include "base/os/file.h"
#include "base/os/own_machine.h"
#include "base/os/program.h"
#include "base/os/system_clock.h"
#include "daemon/client/request.h"
#include "daemon/config/config.h"
#include "master/rollout/arguments.h"

#define POLL_MS    2000
#define COMMAND_MS 600000

/* From the file alone: nothing that a master sends may choose a command of root. */
static struct err *read_keys(struct order_worker *w, const char **ret_command,
			     const char **ret_sentinel)
{
	struct config_agent agent = { 0 };
	struct config master = { 0 };

	TRY(w->member ? config_load(w->config, &master)
		      : config_agent_parse(w->config, NULL, &agent));
	*ret_command = arena_strdup(w->a, master.reboot_command ?: agent.reboot_command ?: "");
	*ret_sentinel = arena_strdup(w->a, master.reboot_sentinel ?: agent.reboot_sentinel ?: "");
	config_deinit(&master);
	config_agent_deinit(&agent);
	if (**ret_command == '\0' && process_owns_machine() &&
	    bytes_has_prefix(BYTES_STR(w->config), BYTES_STR("/etc/tripod/")))
		*ret_command = "PATH=" PROGRAM_SYSTEM_PATH " reboot";
	return NULL;
}

/*
 * A file of an earlier boot has had its reboot, and would cause another one each hour. A boot empties
 * /run, so the clock, which may have been set since, is not needed there.
 */
static bool asks_for_reboot(const char *sentinel)
{
	struct sysinfo machine;
	struct stat st;

	if (stat(sentinel, &st) != 0 || sysinfo(&machine) != 0)
		return false;
	return bytes_has_prefix(BYTES_STR(sentinel), BYTES_STR("/run/")) ||
	       st.st_mtime >= system_wall_s() - machine.uptime;
}

/* Returns only if the machine stays up. A command that ends by a signal may have met the shutdown. */
static struct err *reboot_machine(struct order_worker *w, const char *command)
{
	const char *const argv[] = { "/bin/sh", "-c", command, NULL };
	scoped_buf output = { 0 };
	int status = 0;

	if (w->progress.step != ORDER_STEP(REQUESTED))
		TRY(program_run((struct program){ argv, .timeout_ms = COMMAND_MS }, &output,
				&status));
	if (status != 0 && status < 128)
		return err_new(ERR_UNAVAILABLE, "the reboot command has failed with status %d: %s",
			       status, arena_text(w->a, buf_bytes(&output)));
	for (;; request_pause(POLL_MS)) {
		struct err *e = order_report_request(w, "rebooting");

		if (e != NULL && e->code == ERR_NOT_FOUND) /* The order was withdrawn. */
			return e;
		err_free(e);
	}
}

struct err *reboot_action(struct order_worker *w)
{
	const char *boot_id = file_read_text(w->a, "/proc/sys/kernel/random/boot_id", 64);
	const char *argument = w->order->argument, *command = "", *sentinel = "";
	const bool is_reboot = bytes_has_prefix(BYTES_STR(argument), BYTES_STR(REBOOT_END_BOOT));

	w->progress.boot_id = (char *)boot_id;
	if (strcmp(argument, REBOOT_ASK_ALIVE) == 0) {
		w->order->message = (char *)boot_id;
		return NULL;
	}
	if (boot_id[0] == '\0')
		return err_new(ERR_NOT_FOUND, "cannot read the boot id");
	if (is_reboot && strcmp(argument + strlen(REBOOT_END_BOOT), boot_id) != 0)
		return NULL;
	TRY(read_keys(w, &command, &sentinel));
	if (strcmp(argument, REBOOT_ASK_REQUIRED) == 0 && !asks_for_reboot(sentinel))
		w->order->state = TRIPOD__V1__ORDER__STATE__NEEDLESS;
	else if (command[0] == '\0')
		return err_new(ERR_FORBIDDEN, "it may share its machine, and has no rebootCommand");
	else if (is_reboot)
		return reboot_machine(w, command);
	w->order->message = (char *)boot_id;
	return NULL;
}
