/* SPDX-License-Identifier: Apache-2.0 */
/* step: a master that lacks the resource says NotFound too, but names no object. */
#include "agent/storage/replicated/master_adapter.h"

#include "base/mem.h"

bool replicated_record_is_gone(const struct err *e, const char *name)
{
	scoped_free char *ending = mem_printf(" \"%s\" not found", name);

	return e != NULL && e->code == ERR_NOT_FOUND && strstr(e->message, ending) != NULL;
}
