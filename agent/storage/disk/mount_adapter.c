/* SPDX-License-Identifier: Apache-2.0 */
/* step: mount has one exit status for all of these failures. */
#include "agent/storage/disk/mount_adapter.h"

#include "base/cause/match.h"

const struct cause *disk_export_cause(const char *message)
{
	static const struct cause_pattern rows[] = {
		{ "*you might need a /sbin/mount.<type> helper program*",
		  CAUSE(MountHelperMissing) },
		{ "*: unknown filesystem type '*", CAUSE(MountHelperMissing) },
		{ "*: access denied by server while mounting *", CAUSE(ExportDenied) },
		{ "*mount.nfs*: Failed to resolve server *", CAUSE(ExportUnreachable) },
		{ "*mount.nfs*: Connection refused*", CAUSE(ExportUnreachable) },
		{ "*mount.nfs*: Connection timed out*", CAUSE(ExportUnreachable) },
		{ "*mount.nfs*: No route to host*", CAUSE(ExportUnreachable) },
		{ 0 },
	};

	return cause_match(rows, message);
}
