/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the JSON documents of the dashboard.
 */
#include <math.h>
#include <stdatomic.h>

#include "api/machinery/codec/json.h"
#include "api/server/dashboard/dashboard.h"
#include "api/server/orders/orders.h"
#include "api/server/state/backup_report.h"
#include "api/server/session/session_table.h"
#include "api/server/usage/usage.h"
#include "base/os/system_clock.h"

static void add_text(struct buf *out, const char *name, const char *value)
{
	buf_printf(out, "\"%s\":", name);
	json_write_string(out, BYTES_STR(value));
	buf_add_byte(out, ',');
}

static void add_member(struct api_server *s, const struct store_status *st,
		       const struct store_member *m, struct buf *out)
{
	int64_t expires_s = s->config.certificates_expire_s == NULL || m->id != st->member_id
				    ? m->reported.certificate_expires_s
				    : atomic_load(s->config.certificates_expire_s);

	buf_add_byte(out, '{');
	add_text(out, "name", m->name);
	add_text(out, "role", store_member_role(st, m));
	add_text(out, "api", m->api_url);
	add_text(out, "version", m->version);
	buf_printf(out, "\"witness\":%s,\"certificateExpires\":%lld}",
		   m->witness ? "true" : "false", (long long)expires_s);
}

static void add_backups(struct buf *out)
{
	struct backup_report r = backup_report_get(system_wall_ms());

	if (!r.on)
		return;
	buf_add_str(out, "\"backup\":{");
	add_text(out, "problem", backup_report_finding(&r));
	add_text(out, "directory", r.directory);
	if (r.has_s3)
		buf_printf(out, "\"s3\":%lld,", (long long)r.s3_ms);
	buf_printf(out, "\"full\":%lld,\"local\":%lld,\"outOfDate\":%s},", (long long)r.full_ms,
		   (long long)r.local_ms, r.out_of_date ? "true" : "false");
}

void dashboard_status_write(struct api_server *s, struct buf *out)
{
	struct store_status st;

	store_status_get(s->config.store, &st);
	buf_add_byte(out, '{');
	add_text(out, "cluster", s->config.cluster);
	add_backups(out);
	buf_printf(out,
		   "\"ready\":%s,\"term\":%llu,\"revision\":%lld,\"storeBytes\":%lld,"
		   "\"quotaBytes\":%lld,\"alarms\":[%s],\"members\":[",
		   st.ready ? "true" : "false", (unsigned long long)st.term, (long long)st.revision,
		   (long long)st.used_bytes, (long long)st.quota_bytes,
		   st.alarm_nospace ? "\"NOSPACE\"" : "");
	for (size_t i = 0; i < st.member_count; i++) {
		if (i > 0)
			buf_add_byte(out, ',');
		add_member(s, &st, &st.members[i], out);
	}
	buf_add_str(out, "]}\n");
}

/* A later release may have written further values. */
static void add_enum(struct buf *out, const char *name, const ProtobufCEnumDescriptor *type, int n)
{
	const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(type, n);

	add_text(out, name, value != NULL ? value->name : "UNKNOWN");
}

void dashboard_upgrade_write(struct api_server *s, struct buf *out)
{
	scoped_arena a = { 0 };
	const Tripod__V1__UpgradePlan *plan = upgrade_status_read(s->config.store, &a, false);

	buf_add_byte(out, '{');
	add_enum(out, "state", &tripod__v1__upgrade_plan__state__descriptor, (int)plan->state);
	add_text(out, "version", plan->target != NULL ? plan->target->version : "");
	add_text(out, "message", plan->message);
	add_text(out, "user", plan->user);
	buf_printf(out, "\"started\":%lld,\"machines\":[", (long long)plan->started_s);
	for (size_t i = 0; i < plan->n_machine; i++) {
		const Tripod__V1__UpgradeMachine *m = plan->machine[i];

		buf_add_str(out, i > 0 ? ",{" : "{");
		add_text(out, "name", m->name);
		add_enum(out, "stage", &tripod__v1__upgrade_machine__stage__descriptor,
			 (int)m->stage);
		add_enum(out, "action", &tripod__v1__order__action__descriptor, (int)m->action);
		add_text(out, "message", m->message);
		buf_printf(out, "\"down\":%s}", m->down ? "true" : "false");
	}
	buf_add_str(out, "]}\n");
}

static void add_series(struct buf *out, const char *name, const float *values, double unit)
{
	buf_printf(out, ",\"%s\":[", name);
	for (size_t i = 0; i < USAGE_MINUTES; i++) {
		if (i > 0)
			buf_add_byte(out, ',');
		if (isnan(values[i]))
			buf_add_str(out, "null");
		else
			buf_printf(out, "%.6g", (double)values[i] * unit);
	}
	buf_add_byte(out, ']');
}

void dashboard_usage_write(struct api_server *s, const char *node, uint64_t now_ms, struct buf *out)
{
	struct usage_series series;

	if (s->config.sessions == NULL)
		usage_series_clear(&series);
	else
		usage_table_series(session_table_usage(s->config.sessions), node, now_ms, &series);
	buf_printf(out, "{\"minutes\":%d", USAGE_MINUTES);
	add_series(out, "cpu", series.cpu, 1);
	add_series(out, "memory", series.memory_kib, 1024);
	buf_add_str(out, "}\n");
}
