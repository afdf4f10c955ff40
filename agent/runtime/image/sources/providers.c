/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: one call of a credential provider.
 *
 *   in the cache? -> otherwise wait while that provider runs for another call -> run it -> cache
 *
 * So a burst of pulls starts one process for each provider. A program is killed after a minute, as by
 * kubelet. Its standard error goes to the log if it fails, and never to a pod's event.
 */
#include "agent/runtime/image/sources/providers.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os/file.h"
#include "base/limits.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define RUN_MS       60000
#define CACHED_MAX   128
#define LOGGED_BYTES 512

/* ---- the cache ---- */

struct cached_response {
	struct list link;
	/* Unix time, since tokens also expire while the machine sleeps. */
	int64_t from_ms, until_ms;
	char *key, *text;
};

static void forget_response(struct cached_response *c)
{
	list_remove(&c->link);
	explicit_bzero(c->text, strlen(c->text));
	free(c->key);
	free(c->text);
	free(c);
}

static void trim_cache(struct providers *all, size_t count_max)
{
	const int64_t now_ms = loop_wall_ms(all->loop);
	size_t count = 0;

	LIST_FOR(link, &all->cache) {
		count++;
	}
	LIST_FOR_SAFE(link, &all->cache) {
		struct cached_response *c = container_of(link, struct cached_response, link);

		if (count-- > count_max || now_ms < c->from_ms || now_ms >= c->until_ms)
			forget_response(c);
	}
}

static const char *find_response(const struct provider_call *call)
{
	scoped_arena a = { 0 };

	trim_cache(call->all, CACHED_MAX);
	for (enum provider_scope scope = 0; scope < PROVIDER_SCOPES; scope++) {
		const char *key = provider_cache_key(&a, call->provider, scope, call->ref);

		LIST_FOR(link, &call->all->cache) {
			const struct cached_response *c =
				container_of(link, struct cached_response, link);

			if (strcmp(c->key, key) == 0)
				return c->text;
		}
	}
	return NULL;
}

static void keep_response(const struct provider_call *call, struct bytes text)
{
	struct cached_response *c = NEW(struct cached_response);

	c->from_ms = loop_wall_ms(call->all->loop);
	c->until_ms = c->from_ms + call->response.cache_ms;
	c->key = mem_strdup(
		provider_cache_key(call->arena, call->provider, call->response.scope, call->ref));
	c->text = mem_text(text);
	list_push_back(&call->all->cache, &c->link);
	trim_cache(call->all, CACHED_MAX);
}

/* ---- the program ---- */

static void on_turn(struct loop_later *later);

static void finish_call(struct provider_call *call, struct err *e)
{
	loop_unwatch_fd(&call->errors_watch);
	if (call->errors >= 0)
		close(call->errors);
	buf_deinit(&call->complaint);
	list_remove(&call->link);
	call->done(call, e);
}

static struct err *read_response(struct provider_call *call, struct bytes text)
{
	return provider_response_parse(call->arena, call->provider, call->ref, text,
				       &call->response);
}

static struct err *take_output(struct provider_call *call, const struct loop_process_end *end)
{
	if (call->canceled)
		return err_new(ERR_CANCELED, "canceled");
	if (end->timed_out)
		return err_new(ERR_TIMEOUT, "no answer within %d s", RUN_MS / 1000);
	if (end->signal != 0)
		return err_new(ERR_UNAVAILABLE, "ended by signal %d", end->signal);
	if (end->exit_code != 0)
		return err_new(ERR_UNAVAILABLE, "exit status %d", end->exit_code);
	if (end->output_cut)
		return err_new(ERR_TOO_LARGE, "more than %d bytes of output",
			       (int)LIMIT_CREDENTIAL_PROVIDER_BYTES);
	TRY(read_response(call, end->output));
	keep_response(call, end->output);
	return NULL;
}

static void on_errors(struct loop_fd_watch *watch)
{
	struct provider_call *call = container_of(watch, struct provider_call, errors_watch);
	uint8_t part[16384];
	ssize_t n = read(call->errors, part, sizeof(part));

	if (n > 0)
		buf_add(&call->complaint, part, min((size_t)n, LOGGED_BYTES - call->complaint.len));
	else if (n == 0 || errno != EAGAIN)
		loop_unwatch_fd(watch);
}

static void on_program_end(struct loop_process *process, const struct loop_process_end *end)
{
	struct provider_call *call = container_of(process, struct provider_call, process);
	struct err *e = take_output(call, end);

	on_errors(&call->errors_watch);
	if (e != NULL && call->complaint.len > 0)
		log_warn("standard error of a credential provider",
			 LOG_STR("name", call->provider->name),
			 LOG_STR("text", arena_text(call->arena, buf_bytes(&call->complaint))));
	LIST_FOR(link, &call->all->calls) {
		struct provider_call *other = container_of(link, struct provider_call, link);

		if (other->errors < 0)
			loop_later(call->all->loop, &other->turn, on_turn);
	}
	finish_call(call, e);
}

struct words {
	const char **items;
	size_t count;
};

static void add_word(struct arena *a, struct words *w, const char *word)
{
	ARENA_GROW_BY_COUNT(a, w->items, w->count);
	w->items[w->count++] = word;
}

static bool is_set_in(const char *variable, const char *const *env)
{
	for (; *env != NULL; env++)
		if (strncmp(variable, *env, strcspn(*env, "=") + 1) == 0)
			return true;
	return false;
}

/* The agent's, and the provider's instead of those of the same name. */
static const char **make_environment(struct arena *a, const struct provider *p)
{
	struct words env = { 0 };

	for (char **v = environ; *v != NULL; v++)
		if (!is_set_in(*v, p->env))
			add_word(a, &env, *v);
	for (const char **v = p->env; *v != NULL; v++)
		if (!is_set_in(*v, v + 1))
			add_word(a, &env, *v);
	add_word(a, &env, NULL);
	return env.items;
}

static const char **make_arguments(struct arena *a, const char *dir, const struct provider *p)
{
	struct words argv = { 0 };

	add_word(a, &argv, arena_printf(a, "%s/%s", dir, p->name));
	for (const char **arg = p->args; *arg != NULL; arg++)
		add_word(a, &argv, *arg);
	add_word(a, &argv, NULL);
	return argv.items;
}

static struct err *start_program(struct provider_call *call)
{
	scoped_fd input = memfd_create("request", MFD_CLOEXEC);
	scoped_buf request = { 0 };
	scoped_arena a = { 0 };
	struct err *e;
	int errors[2];

	if (input < 0)
		return err_errno(errno, "cannot make its input");
	provider_write_request(call->provider, call->ref, &request);
	TRY(fd_write(input, buf_bytes(&request)));
	if (lseek(input, 0, SEEK_SET) != 0 || pipe2(errors, O_CLOEXEC) != 0)
		return err_errno(errno, "cannot make its descriptors");
	call->process =
		(struct loop_process){ .argv = make_arguments(&a, call->all->dir, call->provider),
				       .env = make_environment(&a, call->provider),
				       .fds = { input, -1, errors[1] },
				       .extra_fds = { -1, -1 },
				       .output_max = LIMIT_CREDENTIAL_PROVIDER_BYTES,
				       .timeout_ms = RUN_MS,
				       .done = on_program_end };
	call->errors = errors[0];
	call->errors_watch.on_readable = on_errors;
	fcntl(call->errors, F_SETFL, O_NONBLOCK);
	e = loop_watch_fd(call->all->loop, &call->errors_watch, call->errors);
	if (e == NULL)
		e = loop_process_start(call->all->loop, &call->process);
	close(errors[1]);
	if (e != NULL && e->code == ERR_NOT_FOUND && access(call->process.argv[0], F_OK) == 0)
		return err_wrap(e, "its interpreter is missing, or its first line ends with CRLF");
	return e;
}

/* ---- calls ---- */

static bool is_running(struct providers *all, const struct provider *p)
{
	LIST_FOR(link, &all->calls) {
		const struct provider_call *call = container_of(link, struct provider_call, link);

		if (call->errors >= 0 && strcmp(call->provider->name, p->name) == 0)
			return true;
	}
	return false;
}

static void on_turn(struct loop_later *later)
{
	struct provider_call *call = container_of(later, struct provider_call, turn);
	const char *cached = find_response(call);

	if (call->canceled) {
		finish_call(call, err_new(ERR_CANCELED, "canceled"));
	} else if (cached != NULL) {
		finish_call(call, read_response(call, BYTES_STR(cached)));
	} else if (!is_running(call->all, call->provider)) {
		struct err *e = start_program(call);

		if (e != NULL)
			finish_call(call, e);
	}
}

void providers_call(struct providers *all, struct provider_call *call)
{
	call->all = all;
	call->errors = -1;
	list_push_back(&all->calls, &call->link);
	loop_later(all->loop, &call->turn, on_turn);
}

void providers_cancel(struct provider_call *call)
{
	call->canceled = true;
	if (call->errors >= 0)
		loop_process_kill(&call->process, SIGKILL);
	else
		loop_later(call->all->loop, &call->turn, on_turn);
}

void providers_init(struct providers *all, struct loop *loop, const char *dir)
{
	*all = (struct providers){ .loop = loop, .dir = dir };
	list_init(&all->calls);
	list_init(&all->cache);
}

void providers_deinit(struct providers *all)
{
	trim_cache(all, 0);
}
