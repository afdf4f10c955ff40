/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: keeps the id twice. Earlier versions know only the file, which a power cut can leave empty.
 * The target of a symbolic link reaches the disk together with its name, without a sync.
 */
#include "agent/runtime/bundle_id.h"

#include <errno.h>
#include <unistd.h>

#include "agent/runtime/runtime.h"
#include "base/os/file.h"

#define ID_FILE "%s/id"
#define ID_LINK "%s/id.link"

struct err *bundle_id_write(const char *bundle, const char *id)
{
	scoped_free char *file = mem_printf(ID_FILE, bundle);
	scoped_free char *link = mem_printf(ID_LINK, bundle);

	if ((unlink(link) != 0 && errno != ENOENT) || symlink(id, link) != 0)
		return err_errno(errno, "cannot create %s", link);
	return file_write(file, BYTES_STR(id), 0600);
}

const char *bundle_id_read(struct arena *a, const char *bundle)
{
	const char *id = file_read_text(a, arena_printf(a, ID_FILE, bundle), RUNTIME_ID_LEN);
	char target[RUNTIME_ID_LEN + 2] = { 0 }; /* A longer target must not look like an id. */

	if (runtime_is_id(id))
		return id;
	if (readlink(arena_printf(a, ID_LINK, bundle), target, sizeof(target) - 1) < 0)
		return "";
	return runtime_is_id(target) ? arena_strdup(a, target) : "";
}
