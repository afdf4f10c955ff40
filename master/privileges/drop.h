/* SPDX-License-Identifier: Apache-2.0 */
/* How a master or witness gives up root, see docs/internals/master/privileges.md. */
#ifndef MASTER_PRIVILEGES_DROP_H
#define MASTER_PRIVILEGES_DROP_H

#include "daemon/daemon.h"

/* In a master that has restarted itself: finds its broker again. Before any file is read. */
struct err *privileges_resume(const struct daemon_options *options) MUST_CHECK;
/* If the environment names a user: starts the broker and confines this process, which must have
 * one thread. */
struct err *privileges_drop(const struct daemon_options *options) MUST_CHECK;
/* For another process of root: why the running master has the user root. Never NULL. */
struct err *privileges_explain_root(const char *config_path) MUST_CHECK;

#endif
