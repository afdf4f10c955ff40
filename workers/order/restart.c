/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: says which settings of a daemon wait for a restart, or asks it to restart and waits for its new
 * process. Both fail if the daemon could not start with its configuration file. An agent can also
 * be restarted with its earlier settings.
 *
 * The daemon's directory may belong to a master without privileges, while this process is root. So no
 * link in it is followed, and only names of settings are passed on from it.
 */
#include "workers/order/restart.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/client/request.h"
#include "daemon/config/config.h"
#include "daemon/config/earlier_settings.h"
#include "daemon/config/layers.h"
#include "daemon/order_restart.h"
#include "master/rollout/arguments.h"

#define POLL_MS         500
#define NAMES_BYTES_MAX 4096

static struct err *find_directory(struct order_worker *w, const char **ret)
{
	struct config_agent agent = { 0 };
	struct config master = { 0 };

	TRY(w->member ? config_load(w->config, &master) : config_agent_load(w->config, &agent));
	*ret = arena_strdup(w->a, w->member ? master.dir : agent.dir);
	config_deinit(&master);
	config_agent_deinit(&agent);
	return NULL;
}

static const char *read_pending(struct arena *a, const char *dir)
{
	scoped_fd fd = open(arena_printf(a, "%s/" ORDER_PENDING_FILE, dir),
			    O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	char *rest = arena_zalloc(a, NAMES_BYTES_MAX + 1);
	const char *names = "";

	if (fd < 0 || read(fd, rest, NAMES_BYTES_MAX) < 0)
		return "";
	while (rest != NULL) {
		const char *name = strsep(&rest, ", ");

		if (config_key_find(BYTES_STR(name)) != NULL)
			names = arena_printf(a, "%s%s%s", names, names[0] != '\0' ? ", " : "",
					     name);
	}
	return names;
}

static bool has_asked(const struct order_worker *w)
{
	return w->progress.step == ORDER_STEP(REQUESTED);
}

/* NOT_FOUND: the order was withdrawn before the daemon returned. */
static struct err *restart_daemon(struct order_worker *w, const char *dir)
{
	const char *file = arena_printf(w->a, "%s/" ORDER_RESTART_FILE, dir);

	if (!has_asked(w) && mknod(file, S_IFREG | 0600, 0) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot create %s", file);
	for (; access(file, F_OK) == 0; request_pause(POLL_MS)) {
		struct err *e = order_report_request(w, "restarting");

		if (e != NULL && e->code == ERR_NOT_FOUND) {
			unlink(file);
			return e;
		}
		err_free(e);
	}
	return NULL;
}

static struct err *restart_agent(struct order_worker *w, const char *dir)
{
	struct err *e;

	if (!has_asked(w))
		earlier_settings_forget(dir);
	e = restart_daemon(w, dir);
	/* An agent that cannot start takes no further order, but its service manager keeps trying. */
	if (e != NULL && e->code == ERR_NOT_FOUND)
		err_free(earlier_settings_request(w->config));
	return e;
}

static struct err *revert_agent(struct order_worker *w, const char *dir)
{
	struct err *e = has_asked(w) ? NULL : earlier_settings_request(w->config);

	if (e != NULL && e->code == ERR_NOT_FOUND) {
		err_free(e);
		w->order->state = TRIPOD__V1__ORDER__STATE__NEEDLESS;
		return NULL;
	}
	TRY(e);
	TRY(restart_daemon(w, dir));
	w->order->message = (char *)"reverted";
	w->progress.step = ORDER_STEP(REVERTED);
	return NULL;
}

struct err *restart_action(struct order_worker *w)
{
	const char *argument = w->order->argument, *dir = "";

	TRY(find_directory(w, &dir));
	if (strcmp(argument, RESTART_MEMBER) == 0)
		return restart_daemon(w, dir);
	if (!w->member && strcmp(argument, RESTART_AGENT) == 0)
		return restart_agent(w, dir);
	if (!w->member && strcmp(argument, RESTART_REVERT) == 0)
		return revert_agent(w, dir);
	w->order->message = (char *)read_pending(w->a, dir);
	if (strcmp(argument, RESTART_ASK_PENDING) != 0 || w->order->message[0] != '\0')
		return NULL;
	if (access(arena_printf(w->a, "%s/" ORDER_PENDING_FILE, dir), F_OK) == 0)
		return err_new(ERR_IO,
			       "it could not note which settings wait: free space in %s, and "
			       "restart it by name",
			       dir);
	w->order->state = TRIPOD__V1__ORDER__STATE__NEEDLESS;
	return NULL;
}
