/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests of a master that has dropped its privileges to its broker, a process of root
 * (master/privileges/serve.h). In a process without a broker, the functions for files are the plain
 * system calls. All calls block; any thread.
 */
#ifndef BASE_OS_BROKER_H
#define BASE_OS_BROKER_H

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/mem.h"

#define BROKER_CONTENT_MAX ((size_t)128 * 1024)
#define BROKER_OPEN_FLAGS  (O_RDONLY | O_PATH | O_DIRECTORY | O_NOFOLLOW | O_NONBLOCK)

enum broker_verb {
	BROKER_OPEN,             /* Path, numbers[0]: flags. Gives a descriptor, or errno. */
	BROKER_HAS_WRITER,       /* Path. Gives a boolean. */
	BROKER_REPLACE,          /* Path, content. */
	BROKER_AUDIT_OPEN,       /* Path. Gives a descriptor. */
	BROKER_AUDIT_ROTATE,     /* Path. */
	BROKER_AUDIT_PRUNE,      /* Path, numbers: files and days to keep. */
	BROKER_RENEW_KUBECONFIG, /* Gives whether it has changed. */
	BROKER_SET_ADDRESSES,    /* Content: the configuration as JSON. */
	BROKER_ADD_ADDRESS,      /* A virtual IP. */
	BROKER_REMOVE_ADDRESS,   /* A virtual IP. */
	BROKER_RESTRICT_ARP,     /* An interface. */
	BROKER_NOTIFY,           /* A state for the service manager. */
	BROKER_RELOAD,           /* The master has restarted itself. */
	BROKER_START_WORKER,     /* For an order, see daemon/order_launch.h. */
	BROKER_START_JUDGE,      /* Gives the pid and socket of a process for health checks. */
	BROKER_END_JUDGE,        /* numbers[0]: that pid. */
	BROKER_VERBS,
};
struct broker_request {
	enum broker_verb verb;
	const char *subject; /* NULL is sent as "". */
	int64_t numbers[2];
	struct bytes content;
};
struct broker_result {
	int number;
	int fd; /* -1 = none. The receiver closes it. */
};

/* ---- the master's side ---- */

/* `own_dir`: where this process writes files itself. Before any thread starts. */
void broker_attach(int socket, const char *own_dir);
int broker_socket(void); /* -1: there is no broker. */
bool broker_is_attached(void);
/* There is a broker, and the path is outside the own directory. */
bool broker_writes(const char *path);
/* `ret` may be NULL. Ends the process if the broker is gone. */
struct err *broker_call(struct broker_request request, struct broker_result *ret) MUST_CHECK;

/* As the system calls, with errno; they ask the broker after EACCES. Flags: of BROKER_OPEN_FLAGS. */
int broker_open(const char *path, int flags);
int broker_stat(const char *path, struct stat *ret);
int broker_lstat(const char *path, struct stat *ret);
DIR *broker_opendir(const char *path);
bool broker_exists(const char *path);

/* ---- the broker's side ---- */

typedef struct err *broker_handler(void *data, const struct broker_request *request,
				   struct broker_result *ret);
/* Answers one request. False: the socket is closed. */
bool broker_answer(int socket, broker_handler *handle, void *data);

#endif
