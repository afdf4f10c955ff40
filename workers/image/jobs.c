/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: the main function of a confined process. */
#include "workers/image/jobs.h"

#include <sys/prctl.h>
#include <unistd.h>

#include "agent/runtime/image/jobs/messages.h"
#include "base/release.h"

static const struct job {
	const char *name;
	struct err *(*run)(struct channel *c, struct buf *result);
} jobs[] = {
	{ "archive", job_archive },   { "config", job_config },   { "decompress", job_decompress },
	{ "document", job_document }, { "extract", job_extract }, { "registry", job_registry },
	{ "resolve", job_resolve },
};

static bool run_job(const struct job *job)
{
	struct channel c = { .fd = JOB_CHANNEL_FD };
	scoped_buf result = { 0 };
	scoped_err struct err *e = job->run(&c, &result);

	if (e != NULL) {
		buf_reset(&result);
		message_error(&(struct fields){ .out = &result }, &e);
	}
	err_free(channel_send(&c, e == NULL ? CHANNEL_DONE : CHANNEL_FAILED, buf_bytes(&result)));
	buf_deinit(&c.body);
	return e == NULL;
}

int image_job_main(char **args)
{
	prctl(PR_SET_NAME, JOB_PROGRAM);
	release_init();
	for (size_t i = 0; i < ARRAY_SIZE(jobs); i++)
		if (strcmp(args[0], jobs[i].name) == 0)
			_exit(run_job(&jobs[i]) ? 0 : 1);
	_exit(2);
}
