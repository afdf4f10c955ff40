/* SPDX-License-Identifier: Apache-2.0 */
/* io: see program_copy.h. */
#include "base/os/program_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>

#include "base/os/file.h"

#define MFD_EXEC_FLAG 0x0010U /* MFD_EXEC of linux/memfd.h, since Linux 6.3. */

struct err *program_copy(const char *program, const char *name, int *ret_fd)
{
	scoped_fd from = open(program, O_RDONLY | O_CLOEXEC);
	scoped_fd fd = -1;
	ssize_t n;

	if (from < 0)
		return err_errno(errno, "cannot open %s", program);
	fd = memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING | MFD_EXEC_FLAG);
	if (fd < 0 && errno == EINVAL) /* Before Linux 6.3 all memory files are executable. */
		fd = memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (fd < 0)
		return err_errno(errno, "cannot make a file in memory");
	while ((n = sendfile(fd, from, NULL, 1 << 20)) > 0)
		;
	if (n < 0 ||
	    fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK | F_SEAL_SEAL) != 0)
		return err_errno(errno, "cannot copy %s", program);
	*ret_fd = fd;
	fd = -1;
	return NULL;
}
