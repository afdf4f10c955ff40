/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see worker.h.
 *
 *   lock -> ask for the open order -> report TAKEN -> action -> report its end -> ask again
 *
 * After any trouble with the masters the worker just ends. While the order is open the daemon starts
 * another one, so every action must be repeatable.
 */
#define LOG_COMPONENT "orders"
#include "workers/order/worker.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/node/session/masters_file.h"
#include "api/server/orders/orders.h"
#include "api/server/orders/service.h"
#include "base/address.h"
#include "base/cause/cause.h"
#include "base/log.h"
#include "base/release.h"
#include "daemon/client/endpoint.h"
#include "daemon/client/masters.h"
#include "daemon/config/config_file.h"
#include "daemon/order_keys.h"
#include "workers/order/reboot.h"
#include "workers/order/restart.h"
#include "workers/order/upgrade.h"

#define CONNECT_MS 3000
#define CALL_MS    60000 /* For a chunk on a slow link. */
#define LOCAL_MS   15000
#define RESULT_MS  60000
#define PAUSE_MS   500

static order_action *const actions[] = {
	[TRIPOD__V1__ORDER__ACTION__CHECK] = upgrade_check,
	[TRIPOD__V1__ORDER__ACTION__PREPARE] = upgrade_prepare,
	[TRIPOD__V1__ORDER__ACTION__BACKUP] = upgrade_backup,
	[TRIPOD__V1__ORDER__ACTION__INSTALL] = upgrade_install,
	[TRIPOD__V1__ORDER__ACTION__REBOOT] = reboot_action,
	[TRIPOD__V1__ORDER__ACTION__RESTART] = restart_action,
};

/* ---- calls ---- */

struct exchange {
	const char *path;
	const ProtobufCMessage *request;
	struct arena *a;
	void *ret;
};

static struct err *send_to(const struct request_target *to, const struct exchange *x)
{
	return request_grpc(to, x->path, x->request, x->request->descriptor, x->a, x->ret);
}

/* A file with a mistake in another key still names it, so the mistake can be reported. */
static struct err *find_socket(const char *file, struct request_target *ret)
{
	scoped_masters m = { 0 };
	scoped_err struct err *invalid = masters_open_master(file, &m);
	scoped_arena a = { 0 };
	struct value keys;
	const char *dir;

	if (invalid == NULL)
		return masters_socket(m.local, ret);
	TRY(config_file_read(&a, file, &keys));
	dir = value_get_cstr(&a, &keys, "dir"); /* [fields: unchecked] */
	return dir[0] == '/' ? masters_socket(dir, ret) : err_copy(invalid);
}

static struct err *call_as_member(const struct order_worker *w, const struct exchange *x)
{
	struct request_target to;

	TRY(find_socket(w->config, &to));
	to.timeout_ms = LOCAL_MS;
	return send_to(&to, x);
}

static struct err *call_server(const struct config_agent *c, const char *server,
			       const struct exchange *x)
{
	struct request_target to = { .server_name = arena_host(x->a, server),
				     .connect_ms = CONNECT_MS,
				     .timeout_ms = CALL_MS };
	struct err *e;

	TRY(endpoint_resolve(server, &to.address));
	TRY(request_open_tls(c->pki, "ca", c->name, "h2", &to.tls));
	e = send_to(&to, x);
	tls_unref(to.tls);
	return e;
}

/* By the same ways as the agent's session. */
static struct err *call_as_node(struct order_worker *w, const struct exchange *x)
{
	struct address saved[CONFIG_AGENT_MASTERS_MAX];
	const char *servers[2 * CONFIG_AGENT_MASTERS_MAX + 1];
	struct config_agent c;
	struct err *e;
	size_t count;

	TRY(order_keys_load(w->config, &c));
	count = masters_file_read(arena_printf(x->a, "%s/masters", c.dir), saved, 0,
				  ARRAY_SIZE(saved));
	for (size_t i = 0; i < count; i++)
		servers[i] = saved[i].text;
	for (size_t i = 0; i < c.master_count; i++)
		servers[count++] = c.masters[i];
	if (c.fallback_server != NULL)
		servers[count++] = c.fallback_server;
	e = err_new(ERR_UNAVAILABLE, "no master is known");
	for (size_t i = 0; i < count; i++, w->master++) {
		err_free(e);
		e = call_server(&c, servers[w->master % count], x);
		if (e == NULL || e->code == ERR_NOT_FOUND)
			break;
	}
	config_agent_deinit(&c);
	return e;
}

struct err *order_call(struct order_worker *w, const char *method, const ProtobufCMessage *request,
		       struct arena *a, void *ret)
{
	const struct exchange x = { arena_printf(a, MAINTENANCE_PATH "%s", method), request, a,
				    ret };

	return w->member ? call_as_member(w, &x) : call_as_node(w, &x);
}

static struct err *send_report(struct order_worker *w, const char *message,
			       Tripod__V1__OrderProgress progress)
{
	Tripod__V1__Order report = TRIPOD__V1__ORDER__INIT, *reply;
	scoped_arena a = { 0 };

	report.id = w->order->id;
	report.state = w->order->state;
	report.message = (char *)message;
	report.progress = &progress;
	return order_call(w, "Report", &report.base, &a, &reply);
}

struct err *order_report(struct order_worker *w, const char *message)
{
	return send_report(w, message, (Tripod__V1__OrderProgress)TRIPOD__V1__ORDER_PROGRESS__INIT);
}

struct err *order_report_request(struct order_worker *w, const char *message)
{
	Tripod__V1__OrderProgress progress = TRIPOD__V1__ORDER_PROGRESS__INIT;

	progress.step = ORDER_STEP(REQUESTED);
	return send_report(w, message, progress);
}

/* ---- orders ---- */

static struct err *call_action(struct order_worker *w)
{
	const size_t action = w->order->action;
	bool is_master;

	if (action >= ARRAY_SIZE(actions) || actions[action] == NULL)
		return err_new(ERR_UNIMPLEMENTED, "its Tripod does not know this step");
	/* Every kind of rollout ends the daemon, which could not start again. */
	TRY(config_check(w->config, &is_master));
	return actions[action](w);
}

static void run_action(struct order_worker *w)
{
	Tripod__V1__Order *o = w->order;
	scoped_err struct err *e = call_action(w);

	if (e != NULL) {
		log_error("a step of a rollout has failed", LOG_ERR(e));
		o->state = TRIPOD__V1__ORDER__STATE__FAILED;
		/* An upgrade passes over such a node, as over one that takes no orders. */
		if (e->cause == CAUSE(ConfigurationInvalid) && !w->member &&
		    o->action == TRIPOD__V1__ORDER__ACTION__CHECK)
			o->state = TRIPOD__V1__ORDER__STATE__DECLINED;
		o->message = arena_strdup(w->a, e->message);
		w->progress.cause = (char *)cause_name(e->cause);
	} else if (o->state == TRIPOD__V1__ORDER__STATE__TAKEN) {
		o->state = TRIPOD__V1__ORDER__STATE__DONE;
	}
}

static struct err *run_order(struct order_worker *w)
{
	const Tripod__V1__Order question = TRIPOD__V1__ORDER__INIT;
	struct wait wait = { RESULT_MS, PAUSE_MS, "a master" };
	struct err *e;

	TRY(order_call(w, "Report", &question.base, w->a, &w->order));
	w->progress = order_progress(w->order);
	w->order->state = TRIPOD__V1__ORDER__STATE__TAKEN;
	TRY(send_report(w, w->order->message, w->progress));
	run_action(w);
	do
		e = send_report(w, w->order->message, w->progress);
	while (request_is_unanswered(e) && wait_retry(&wait, e));
	return e;
}

/* ---- the process ---- */

/* Daemons that the worker starts would inherit all of this. */
static void leave_daemon(void)
{
	static const char *const variables[] = { "NOTIFY_SOCKET", "TRIPOD_BROKER_FD", "RC_SVCNAME",
						 "RC_SERVICE",    "RC_OPENRC_PID",    "RC_PID",
						 "SVCNAME" };
	sigset_t none;

	setsid();
	umask(022);
	signal(SIGINT, SIG_DFL);
	signal(SIGQUIT, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(variables); i++)
		unsetenv(variables[i]);
}

/* One for each daemon. Only root can open it, and so hold it. */
static char *name_lock(const char *config)
{
	scoped_buf path = { 0 };

	buf_add_str(&path, "/run/tripod-orders");
	buf_add_escaped(&path, BYTES_STR(config), "");
	return mem_text(buf_bytes(&path));
}

int order_worker_main(char **args)
{
	scoped_free char *lock = name_lock(args[1]);
	scoped_fd fd = open(lock, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	scoped_arena a = { 0 };
	struct order_worker w = { &a, args[1], strcmp(args[0], "master") == 0,
				  .master = (uint16_t)rand_secure_u64() };
	scoped_err struct err *e = NULL;
	struct stat st;

	if (fd < 0)
		log_error("cannot create the lock of the worker", LOG_STR("file", lock));
	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) != 0 || fstat(fd, &st) != 0 || st.st_nlink == 0)
		return 0;
	leave_daemon();
	release_init();
	upgrade_recover(&w);
	/* The next order often follows at once. After an installation this program is the old one. */
	while ((e = run_order(&w)) == NULL && w.order->state == TRIPOD__V1__ORDER__STATE__DONE &&
	       w.order->action != TRIPOD__V1__ORDER__ACTION__INSTALL)
		request_pause(PAUSE_MS);
	if (e != NULL && e->code != ERR_NOT_FOUND)
		log_warn("cannot reach the masters during a rollout", LOG_ERR(e));
	order_keys_remove(w.config);
	unlink(lock);
	return 0;
}
