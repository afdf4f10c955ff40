/* SPDX-License-Identifier: Apache-2.0 */
/* The values of errno that tell an administrator what to repair. */
#include "base/cause/daemon_error.h"

#include <errno.h>

#include "base/cause/cause.h"

const struct cause *cause_of_daemon_errno(int eno)
{
	switch (eno) {
	case ENOSPC:
	case EDQUOT:
		return CAUSE(DiskFull);
	case EROFS:
		return CAUSE(DiskReadOnly);
	case EIO:
		return CAUSE(DiskFailed);
	case EMFILE:
		return CAUSE(DaemonOutOfFiles);
	case ENOMEM:
		return CAUSE(DaemonOutOfMemory);
	case EACCES:
	case EPERM:
		return CAUSE(DaemonLacksPermission);
	case EADDRINUSE:
		return CAUSE(DaemonPortTaken);
	case EADDRNOTAVAIL:
		return CAUSE(MachineAddressLost);
	default:
		return NULL;
	}
}

const struct cause *cause_of_daemon_error(const struct err *e)
{
	return e->cause != NULL ? e->cause : cause_of_daemon_errno(e->eno);
}
