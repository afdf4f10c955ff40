/* SPDX-License-Identifier: Apache-2.0 */
/* The lines of /proc/self/mountinfo, see proc_pid_mountinfo(5). Pure. */
#ifndef BASE_OS_MOUNTINFO_H
#define BASE_OS_MOUNTINFO_H

#include "base/mem.h"

struct mountinfo {
	uint64_t id;
	const char *point; /* Absolute, without escapes. */
	bool is_shared, is_slave;
	const char *device; /* "8:1" */
	const char *root;   /* What is mounted, as a path within its file system. */
};

/* Changes the line, into which *ret points. False: it describes no mount. */
bool mountinfo_parse(char *line, struct mountinfo *ret);

#endif
