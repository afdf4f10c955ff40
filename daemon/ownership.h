/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data directory belongs to the master's user only while the master runs. Otherwise it is root's,
 * as root's commands and earlier releases expect.
 */
#ifndef DAEMON_OWNERSHIP_H
#define DAEMON_OWNERSHIP_H

#include <sys/types.h>

#include "base/mem.h"

#define MASTER_USER_VARIABLE "TRIPOD_MASTER_USER"
#define MASTER_USER_DEFAULT  "tripod-master" /* The services name and create it. */

struct account {
	uid_t uid;
	gid_t gid;
};
/* By name in /etc/passwd, or a number for both ids. */
struct err *account_find(const char *name, struct account *ret) MUST_CHECK;

/* Opens and locks the directory; waits for the broker of a master that has just ended. The caller
 * closes *ret_fd, also after an error. */
struct err *ownership_lock(const char *dir, int *ret_fd) MUST_CHECK;
/* FORBIDDEN: a directory above is closed to this user. */
struct err *ownership_check_reachable(const char *dir, struct account by) MUST_CHECK;
/* An error names why the directory must not be given to this user. Changes nothing. */
struct err *ownership_check(int fd, const char *dir, struct account to) MUST_CHECK;
/* After ownership_check. Call ownership_take_back if it fails. */
struct err *ownership_give(int fd, const char *dir, struct account to) MUST_CHECK;
/* Also completes an interrupted change. Does nothing to a directory that was not given to this user. */
struct err *ownership_take_back(int fd, const char *dir, struct account from) MUST_CHECK;

/* A master or witness has its store open there, so the owner of the directory is its user. */
bool ownership_is_in_use(const char *dir);
/* Before root writes there: takes back what a power failure has left. CONFLICT: the master runs. */
struct err *ownership_recover(const char *dir) MUST_CHECK;
/* CONFLICT: the absolute path is in a directory of the master's user. */
struct err *ownership_check_outside(const char *path) MUST_CHECK;

#endif
