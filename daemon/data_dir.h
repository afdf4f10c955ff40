/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data directory of a daemon: its permissions and its format number.
 *
 * The file <daemon>.format holds the format number as text. It increases when an earlier version
 * would misread the data; docs/reference/versions.md lists the numbers. A directory without the file is new
 * or of format 1.
 */
#ifndef DAEMON_DATA_DIR_H
#define DAEMON_DATA_DIR_H

#include "base/mem.h"

#define DATA_FORMAT 1
#define DATA_FORMAT_ENCRYPTED                                                                      \
	2 /* Only of a master or witness, once encryption at rest has been on. */

/*
 * Must be called before anything else in the directory is read or written. CONFLICT: this version
 * does not support the format; nothing was changed. `daemon`: "master" or "agent".
 */
struct err *data_dir_check(const char *dir, const char *daemon) MUST_CHECK;
struct err *data_dir_mark_encrypted(const char *dir) MUST_CHECK;
/*
 * Removes the permissions of other users from the directory and its files, and sets the umask for
 * later files. FORBIDDEN: the directory belongs to another user, or is shared by users.
 */
struct err *data_dir_make_private(const char *dir) MUST_CHECK;
/* Logs a warning if other users can read the file, which contains a key or tokens. */
void secret_file_check(const char *path);
void secret_keys_check(const char *pki); /* The same for all keys in a directory. */

#endif
