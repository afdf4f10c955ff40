/* SPDX-License-Identifier: Apache-2.0 */
/* io: see processes.h. */
#include "base/os/processes.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os/directory.h"
#include "base/os/file.h"

#define PROC_FILE_BYTES_MAX ((size_t)1 << 20)
/* The kernel's PROC_USER_INIT_INO. */
#define INITIAL_USER_NAMESPACE_INODE 0xeffffffdu

/* Reads at most the limit and appends a zero byte. A process that has ended gives an empty text. */
static const char *read_proc_file(int pid, const char *name, struct buf *ret)
{
	scoped_free char *path = mem_printf("/proc/%d/%s", pid, name);

	err_free(file_read(path, PROC_FILE_BYTES_MAX, ret));
	buf_add_byte(ret, '\0');
	return (const char *)ret->data;
}

/* The name is compared first: reading `cmdline` blocks while the process waits for a page of a file
 * system that hangs, and reading `comm` does not. */
bool processes_match(int pid, const char *name, const char *prefix)
{
	scoped_buf comm = { 0 }, arguments = { 0 };
	const char *text = read_proc_file(pid, "comm", &comm), *end;
	size_t len = strlen(name);

	if (strncmp(text, name, len) != 0 || text[len] != '\n')
		return false;
	text = read_proc_file(pid, "cmdline", &arguments);
	for (end = text + arguments.len; text < end; text += strlen(text) + 1) {
		if (strncmp(text, prefix, strlen(prefix)) == 0)
			return true;
	}
	return false;
}

struct processes processes_find(const char *name, const char *prefix)
{
	struct processes ret = { 0 };
	scoped_dir *proc = opendir("/proc");

	DIR_FOR(entry, proc) {
		int pid = atoi(entry->d_name);

		if (pid <= 1 || pid == getpid() || !processes_match(pid, name, prefix))
			continue;
		ARRAY_RESIZE(ret.pids, ret.count + 1);
		ret.pids[ret.count++] = pid;
	}
	return ret;
}

bool processes_in_user_namespace(void)
{
	struct stat st;

	return stat("/proc/self/ns/user", &st) == 0 && st.st_ino != INITIAL_USER_NAMESPACE_INODE;
}
