/* SPDX-License-Identifier: Apache-2.0 */
/* io: sets AGENT_CRASHES_NOTE through all masters at once, so that dead ones cost one timeout together. */
#include "daemon/crash/agent_report.h"

#define LOG_COMPONENT "crash"
#include "api/machinery/tripod/agent_crashes.h"
#include "base/address.h"
#include "base/crash/journal.h"
#include "base/log.h"
#include "base/os/system_clock.h"
#include "daemon/client/request.h"
#include "daemon/client/terminal.h"
#include "net/tls/tls.h"

#define ANSWER_MS 1000

static struct err *send_note(const struct config_agent *c, const struct address *masters,
			     size_t count, const char *note)
{
	scoped_arena a = { 0 };
	struct request_job *jobs = arena_alloc(&a, count * sizeof(*jobs));
	const char *path = arena_printf(&a, "/api/v1/nodes/%s/status", c->name);
	struct request_target to = { .timeout_ms = ANSWER_MS };
	struct value patch = value_object();
	struct err *e = NULL;

	value_set(&a, value_need_object(&a, &patch, "metadata"), "annotations",
		  OBJECT_OF(&a, { AGENT_CRASHES_NOTE, value_str(note) }));
	TRY(request_open_tls(c->pki, "ca", c->name, "http/1.1", &to.tls));
	for (size_t i = 0; i < count; i++) {
		to.address = masters[i];
		to.server_name = arena_host(&a, masters[i].text);
		jobs[i] = (struct request_job){ to, "PATCH", path, &patch };
	}
	request_api_all(jobs, count, &a);
	tls_unref(to.tls);
	for (size_t i = 0; i < count; i++) {
		if (e == NULL)
			e = jobs[i].error;
		else
			err_free(jobs[i].error);
	}
	return e;
}

void agent_report_crashes(const struct config_agent *c, const struct address *masters, size_t count)
{
	size_t crash_count;
	const struct crash *crashes = crash_journal_list(&crash_count);
	const struct crash_record *last =
		agent_crashes_find(crashes, crash_count, system_wall_ms());
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };

	if (last == NULL || c->hollow > 0)
		return;
	e = send_note(c, masters, count, agent_crashes_note(&a, last));
	if (e != NULL)
		log_warn("cannot report the crashes to a master", LOG_ERR(e));
}
