/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads the audit policy, and passes events to the outputs. */
#include "api/server/audit/log.h"

#include <pthread.h>

#include "api/machinery/codec/yaml.h"
#include "api/server/audit/replace.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/progress.h"

#define LOG_COMPONENT "audit"

#define POLICY_BYTES_MAX ((size_t)1024 * 1024)

METRIC_COUNTER(events_total, "apiserver_audit_event_total", "Audit events of this master");

struct outputs {
	struct arena arena; /* Of the policy and the path. */
	struct value policy;
	struct audit_file *file;       /* NULL: none. */
	struct audit_webhook *webhook; /* NULL: none. */
};

struct audit_log {
	pthread_rwlock_t lock;
	struct outputs *_Atomic outputs; /* NULL: nothing is recorded. */
};

bool audit_log_has_output(const struct audit_log *l)
{
	return l->outputs != NULL;
}

struct audit_choice audit_log_choose(struct audit_log *l, const struct user *u,
				     const struct attributes *at)
{
	struct audit_choice choice = { .level = AUDIT_NONE };

	if (l->outputs == NULL)
		return choice;
	pthread_rwlock_rdlock(&l->lock);
	if (l->outputs != NULL)
		choice = audit_policy_choose(&l->outputs->policy, u, at);
	pthread_rwlock_unlock(&l->lock);
	return choice;
}

bool audit_log_has_room(struct audit_log *l, const char *user)
{
	bool has_room;

	pthread_rwlock_rdlock(&l->lock);
	has_room = l->outputs == NULL || audit_file_has_room(l->outputs->file, user);
	pthread_rwlock_unlock(&l->lock);
	return has_room;
}

void audit_log_add(struct audit_log *l, const char *user, struct bytes event)
{
	pthread_rwlock_rdlock(&l->lock);
	if (l->outputs != NULL) {
		metric_add(&events_total, 1);
		audit_file_add(l->outputs->file, user, event);
		audit_webhook_add(l->outputs->webhook, user, event);
	}
	pthread_rwlock_unlock(&l->lock);
}

static struct err *parse_policy(struct arena *a, const char *path, struct value *ret)
{
	scoped_buf text = { 0 };

	TRY(file_read(path, POLICY_BYTES_MAX, &text));
	TRY(yaml_parse_config(a, buf_bytes(&text), ret));
	return audit_policy_check(ret);
}

static struct err *read_policy(struct arena *a, const struct audit_source *source,
			       struct value *ret)
{
	const char *path = source->policy != NULL ? "the setting audit" : source->config.policy;
	struct value warnings;

	if (source->policy != NULL)
		*ret = value_copy_deep(a, source->policy);
	else
		TRY(err_wrap(parse_policy(a, path, ret), "audit policy '%s'", path));
	warnings = audit_policy_warnings(a, ret);
	for (size_t i = 0; i < value_item_count(&warnings); i++)
		log_warn("a rule of the audit policy matches nothing", LOG_STR("file", path),
			 LOG_STR("why", value_chars(value_item(&warnings, i))));
	return NULL;
}

static struct err *open_outputs(struct outputs *o, const struct audit_source *source)
{
	struct audit_file_config file = source->config.file;

	TRY(read_policy(&o->arena, source, &o->policy));
	if (file.path != NULL) {
		file.path = arena_strdup(&o->arena, file.path);
		TRY(audit_file_open(&file, &o->file));
	}
	if (source->connection == NULL && source->config.webhook.kubeconfig == NULL)
		return NULL;
	return audit_webhook_open(&source->config.webhook, source->connection, &o->webhook);
}

static void close_outputs(struct outputs *o)
{
	if (o == NULL)
		return;
	audit_file_close(o->file);
	audit_webhook_close(o->webhook);
	arena_deinit(&o->arena);
	free(o);
}

struct err *audit_log_replace(struct audit_log *l, const struct audit_source *source)
{
	bool records = source->policy != NULL || source->config.policy != NULL;
	struct outputs *fresh = records ? NEW(struct outputs) : NULL, *old = l->outputs;
	struct err *e = records ? open_outputs(fresh, source) : NULL;

	if (e != NULL) {
		close_outputs(fresh);
		return e;
	}
	pthread_rwlock_wrlock(&l->lock);
	l->outputs = fresh;
	pthread_rwlock_unlock(&l->lock);
	progress_slow_begin(); /* A webhook that is down takes seconds. */
	close_outputs(old);
	progress_slow_end();
	return NULL;
}

struct err *audit_log_open(const struct audit_log_config *config, struct audit_log **ret)
{
	struct audit_log *l = NEW(struct audit_log);
	struct err *e;

	pthread_rwlock_init(&l->lock, NULL);
	e = audit_log_replace(l, &(struct audit_source){ .config = *config });
	if (e != NULL) {
		audit_log_close(l);
		return e;
	}
	*ret = l;
	return NULL;
}

void audit_log_close(struct audit_log *l)
{
	if (l == NULL)
		return;
	close_outputs(l->outputs);
	pthread_rwlock_destroy(&l->lock);
	free(l);
}
