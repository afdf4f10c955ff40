/* SPDX-License-Identifier: Apache-2.0 */
/* Confines the calling process for good. Needs seccomp filters, and nothing newer than Linux 5.8. */
#ifndef WORKERS_IMAGE_JAIL_H
#define WORKERS_IMAGE_JAIL_H

#include "base/err.h"

enum jail {
	/* The user nobody. Reads and writes its descriptors, and gets no others. */
	JAIL_STREAMS = 1,
	/* The same with threads, IP sockets, and reading of files that everyone may read. */
	JAIL_NETWORK = 2,
	/* Root in the working directory, which becomes "/". Creates files with any owner and
	 * attributes there, but opens none that exists. Descriptors must be pipes or sockets. */
	JAIL_DIRECTORY = 4,
};

/* The process must have one thread, and must end after an error. It ends with its parent thread. */
struct err *jail_enter(enum jail jail) MUST_CHECK;
/* The last step of jail_enter: other system calls than those of the jail fail with ENOSYS. */
struct err *jail_filter_install(enum jail jail) MUST_CHECK;

#endif
