/* SPDX-License-Identifier: Apache-2.0 */
/* Makes an empty machine the only master of a restored cluster. */
#ifndef CLI_BACKUPS_MACHINE_H
#define CLI_BACKUPS_MACHINE_H

#include "cli/backups/revocations.h"

/* What an interrupted restore leaves: the first in the data directory, the others beside master.json. */
#define RESTORE_STAGED_STORE "restore-store.tmp"
#define RESTORE_STAGED_FILES "restore-files.tmp"
#define RESTORE_MARK         "restoring"

/* As those of `tripod init`; NULL = not given. */
struct machine_options {
	const char *name, *address, *role, *virtual_ip, *config_dir, *data_dir;
	bool force;          /* Takes a virtual IP of another network. */
	bool takes_over;     /* Tells the nodes. Otherwise no other machine is contacted. */
	const char *command; /* All arguments as one text, to recognize a repetition. */
	struct later_revocations later;
};
/* Sets `store` and `files` of the replay and runs it. */
struct err *machine_restore(const struct machine_options *o, struct replay *r) MUST_CHECK;
/* Refuses the `files` of a replay if this machine could not be set up from them. */
struct err *machine_check_files(const char *files) MUST_CHECK;

#endif
