/* SPDX-License-Identifier: Apache-2.0 */
/* Confines the calling process for good. Needs seccomp filters, and nothing newer than Linux 5.8. */
#ifndef BASE_OS_JAIL_H
#define BASE_OS_JAIL_H

#include "base/err.h"

enum jail {
	/* The user nobody. Reads and writes its descriptors, and gets no others. */
	JAIL_STREAMS = 1,
	/* The same with threads, IP sockets, and reading of files that everyone may read. */
	JAIL_NETWORK = 2,
	/* Root in the working directory, which becomes "/". Creates files with any owner and
	 * attributes there, but opens none that exists. Descriptors must be pipes or sockets. */
	JAIL_DIRECTORY = 4,

	/* The others are those of edge/. They open no files, and map no further code. */

	/* An event loop on sockets that it is given, and UDP and TCP sockets to other servers. */
	JAIL_SERVICES = 8,
	/* An event loop on sockets that it is given, and threads. */
	JAIL_LOGINS = 16,
	/* Accepts connections, and forks processes for JAIL_CONNECTION. */
	JAIL_LISTENER = 32,
	/* An event loop on connected sockets. Only for children of JAIL_LISTENER. */
	JAIL_CONNECTION = 64,
	/* An event loop on a pipe that it is given. */
	JAIL_TRAFFIC = 128,
	/* An event loop, and TCP connections to servers. */
	JAIL_PROBES = 256,
	/* An event loop on datagram and packet sockets that it is given. */
	JAIL_ANNOUNCE = 512,
};

/*
 * The users and groups of edge/. They need no accounts, exist in a user namespace with 65536 IDs, and
 * lie above systemd's dynamic users and below the IDs that images commonly use.
 */
#define JAIL_SERVICES_ID 65521
#define JAIL_LOGINS_ID   65522
#define JAIL_LISTENER_ID 65523
#define JAIL_TRAFFIC_ID  65524
#define JAIL_PROBES_ID   65525
#define JAIL_ANNOUNCE_ID 65526

/* The process must have one thread, and must end after an error. It ends with its parent thread,
 * except in JAIL_SERVICES, where it first answers the queries that it has read. */
struct err *jail_enter(enum jail jail) MUST_CHECK;
/* For a child that `parent` has just forked in a jail: enters a narrower one, and ends with `parent`. */
struct err *jail_narrow(enum jail jail, int parent) MUST_CHECK;
/* The last step of jail_enter: other system calls than those of the jail fail with ENOSYS. */
struct err *jail_filter_install(enum jail jail) MUST_CHECK;

#endif
