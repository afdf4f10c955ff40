/* SPDX-License-Identifier: Apache-2.0 */
/* step: see age.h. Ages are by the master's own clock. */
#include "cli/backups/age.h"

#include "api/machinery/timestamp.h"
#include "daemon/client/terminal.h"

const Tripod__V1__BackupStatus *backup_status_of(const Tripod__V1__ClusterStatus *c)
{
	return c != NULL && c->self != NULL ? c->self->backup : NULL;
}

const char *backup_status_finding(const Tripod__V1__BackupStatus *b)
{
	return b->problem[0] == '\0' && b->node_needs_help ? b->node_problem : b->problem;
}

static const char *format_age(struct arena *a, int64_t now_ms, int64_t time_ms)
{
	char text[TIMESTAMP_TEXT_MAX];
	size_t len = duration_human(max(now_ms - time_ms, 0) / 1000, text);

	return time_ms == 0 ? "none yet" : arena_printf(a, "%.*s ago", (int)len, text);
}

const char *backup_status_target(const Tripod__V1__BackupStatus *b)
{
	return b->directory[0] != '\0' ? b->directory : "S3";
}

const char *backup_age_text(struct arena *a, const Tripod__V1__ClusterStatus *c)
{
	const Tripod__V1__BackupStatus *b = c->self->backup;
	const char *text = format_age(a, c->time_ms, b->full_ms);

	if (!b->on)
		return "off";
	if (b->full_ms != 0)
		text = arena_printf(a, "full %s, changes %s", text,
				    format_age(a, c->time_ms, b->local_ms));
	if (b->full_ms != 0 && b->has_s3)
		text = arena_printf(a, "%s, in %s %s", text, backup_status_target(b),
				    format_age(a, c->time_ms, b->s3_ms));
	if (b->full_ms != 0 && b->node[0] != '\0')
		text = arena_printf(a, "%s, on %s %s", text, b->node,
				    format_age(a, c->time_ms, b->node_ms));
	if (b->node_problem[0] != '\0')
		text = arena_printf(a, "%s; %s", text, b->node_problem);
	return b->problem[0] != '\0' ? arena_printf(a, "%s; %s", text, b->problem) : text;
}

/* [fields: unchecked] */
struct value backup_status_describe(struct arena *a, const Tripod__V1__BackupStatus *b)
{
	struct value backup = OBJECT_OF(a, { "fullMs", value_int(b->full_ms) },
					{ "localMs", value_int(b->local_ms) },
					{ "outOfDate", value_bool(b->out_of_date) },
					{ "problem", value_str(backup_status_finding(b)) });

	if (b->has_s3)
		value_set(a, &backup, b->directory[0] != '\0' ? "directoryMs" : "s3Ms",
			  value_int(b->s3_ms));
	value_set_nonempty(a, &backup, "directory", b->directory);
	if (b->node[0] != '\0') {
		value_set_str(a, &backup, "node", b->node);
		value_set(a, &backup, "nodeMs", value_int(b->node_ms));
	}
	if (b->node_problem[0] != '\0')
		value_set_str(a, &backup, "nodeProblem", b->node_problem);
	return backup;
}
