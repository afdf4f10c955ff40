/* SPDX-License-Identifier: Apache-2.0 */
/* The subcommands of `tripod backup`. */
#ifndef CLI_BACKUPS_ACTIONS_H
#define CLI_BACKUPS_ACTIONS_H

#include "cli/backups/own.h"
#include "cli/backups/source.h"
#include "cli/grammar/call.h"

struct backup_call {
	const struct call *call;
	struct own_backups own;
	struct source source;
	const char *argument, *series; /* NULL = not given. */
};

/* inspect.c */
struct err *backup_show_status(struct backup_call *c) MUST_CHECK;
struct err *backup_list(struct backup_call *c) MUST_CHECK;
struct err *backup_verify(struct backup_call *c) MUST_CHECK;

#endif
