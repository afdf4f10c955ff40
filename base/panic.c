/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The two ways in which this program ends itself: a failed assertion (assert_fail, abort with a
 * core), and an error after which it must not continue, such as a failed write of the store's log
 * (fatal, status 70).
 *
 * fatal() calls _exit(): other threads still run, and neither destructors nor buffered output may
 * act on a wrong state. The service manager gets the log line and the status.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cause/cause.h"
#include "base/cause/daemon_error.h"
#include "base/err.h"
#include "base/log.h"
#include "base/panic.h"
#include "base/sm.h"

#define LOG_COMPONENT "base"
#define FATAL_STATUS  70

static __thread const char *own_cause;

void panic(const char *cause)
{
	own_cause = cause;
	fprintf(stderr, "%s\n", cause);
	fflush(stderr);
	trace_dump(STDERR_FILENO);
	abort();
}

const char *panic_cause(void)
{
	return own_cause;
}

void assert_fail(const char *file, int line, const char *condition)
{
	const char *slash = strrchr(file, '/');
	char cause[512];

	/* Directories would fill the record of the crash. */
	if (slash != NULL) {
		fprintf(stderr, "%.*s", (int)(slash + 1 - file), file);
		file = slash + 1;
	}
	snprintf(cause, sizeof(cause), "%s:%d: assertion failed: %s", file, line, condition);
	panic(cause);
}

void fatal(struct err *e)
{
	const struct cause *cause = cause_of_daemon_error(e);

	if (cause == NULL && e->code == ERR_CORRUPT)
		cause = CAUSE(DataDamaged);
	log_error("fatal error", LOG_STR("code", err_code_name(e->code)), LOG_ERR(e),
		  LOG_STR("cause", cause_name(cause)));
	fflush(stderr);
	trace_dump(STDERR_FILENO);
	_exit(FATAL_STATUS);
}
