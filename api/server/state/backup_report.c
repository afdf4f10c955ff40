/* SPDX-License-Identifier: Apache-2.0 */
/* io: see backup_report.h. */
#include "api/server/state/backup_report.h"

#include <pthread.h>

#include "base/metrics.h"

#define OUT_OF_DATE_MINUTES 5

#define BACKUP_GAUGE(var, name_, help_)                                                            \
	METRIC_WITH(var, .name = (name_), .help = (help_), .type = METRIC_GAUGE_TYPE,              \
		    .on_use = true)
BACKUP_GAUGE(full_time, "tripod_backup_full_timestamp_seconds",
	     "Time of the last verified full backup");
BACKUP_GAUGE(local_time, "tripod_backup_local_timestamp_seconds",
	     "Time up to which all changes are in this master's verified backups");
BACKUP_GAUGE(s3_time, "tripod_backup_s3_timestamp_seconds",
	     "The same for their copies in S3 or the directory");
BACKUP_GAUGE(failing, "tripod_backup_failing", "1 while backups fail or leave files out");

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct backup_report report;
static _Atomic int64_t requests;

int64_t backup_request_add(void)
{
	return ++requests;
}

int64_t backup_request_last(void)
{
	return requests;
}

/* A file's name need not be UTF-8, as protobuf requires. */
static void make_printable(char *text)
{
	for (char *at = text; *at != '\0'; at++) {
		if (*at < ' ' || *at > '~')
			*at = '?';
	}
}

const char *backup_report_finding(const struct backup_report *r)
{
	return r->problem[0] == '\0' && r->node_needs_help ? r->node_problem : r->problem;
}

void backup_report_set(const struct backup_report *r)
{
	pthread_mutex_lock(&lock);
	report = *r;
	make_printable(report.directory);
	make_printable(report.problem);
	make_printable(report.node_problem);
	pthread_mutex_unlock(&lock);
	metric_set(&full_time, r->full_ms / 1000);
	metric_set(&local_time, r->on ? r->local_ms / 1000 : 0);
	if (r->has_s3 || s3_time.used) /* The time of a former bucket must not look overdue. */
		metric_set(&s3_time, r->has_s3 ? r->s3_ms / 1000 : 0);
	metric_set(&failing, backup_report_finding(r)[0] != '\0');
}

struct backup_report backup_report_get(int64_t now_ms)
{
	struct backup_report r;
	int64_t saved_ms;

	pthread_mutex_lock(&lock);
	r = report;
	pthread_mutex_unlock(&lock);
	saved_ms = r.has_s3 ? r.s3_ms : r.local_ms;
	r.out_of_date = r.on && now_ms - saved_ms > OUT_OF_DATE_MINUTES * INT64_C(60000);
	return r;
}
