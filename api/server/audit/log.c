/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads the audit policy, and passes events to the outputs. */
#include "api/server/audit/log.h"

#include "api/machinery/codec/yaml.h"
#include "api/server/audit/policy.h"
#include "base/file.h"
#include "base/log.h"
#include "base/metrics.h"

#define LOG_COMPONENT "audit"

#define POLICY_BYTES_MAX ((size_t)1024 * 1024)

METRIC_COUNTER(events_total, "apiserver_audit_event_total", "Audit events of this master");

struct audit_log {
	struct arena arena; /* Of the policy. */
	struct value policy;
	struct audit_file *file;       /* NULL: none. */
	struct audit_webhook *webhook; /* NULL: none. */
};

const struct value *audit_log_policy(const struct audit_log *l)
{
	return &l->policy;
}

void audit_log_add(struct audit_log *l, struct bytes event)
{
	metric_add(&events_total, 1);
	audit_file_add(l->file, event);
	audit_webhook_add(l->webhook, event);
}

static struct err *parse_policy(struct arena *a, const char *path, struct value *ret)
{
	scoped_buf text = { 0 };

	TRY(file_read(path, POLICY_BYTES_MAX, &text));
	TRY(yaml_parse_config(a, buf_bytes(&text), ret));
	return audit_policy_check(ret);
}

static struct err *read_policy(struct arena *a, const char *path, struct value *ret)
{
	struct value warnings;

	TRY(err_wrap(parse_policy(a, path, ret), "audit policy '%s'", path));
	warnings = audit_policy_warnings(a, ret);
	for (size_t i = 0; i < warnings.len; i++)
		log_warn("a rule of the audit policy matches nothing", LOG_STR("file", path),
			 LOG_STR("why", warnings.items[i].text));
	return NULL;
}

struct err *audit_log_open(const struct audit_log_config *config, struct audit_log **ret)
{
	struct audit_log *l = NEW(struct audit_log);
	struct err *e;

	arena_init(&l->arena, 0);
	e = read_policy(&l->arena, config->policy, &l->policy);
	if (e == NULL && config->file.path != NULL)
		e = audit_file_open(&config->file, &l->file);
	if (e == NULL && config->webhook.kubeconfig != NULL)
		e = audit_webhook_open(&config->webhook, &l->webhook);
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
	audit_file_close(l->file);
	audit_webhook_close(l->webhook);
	arena_deinit(&l->arena);
	free(l);
}
