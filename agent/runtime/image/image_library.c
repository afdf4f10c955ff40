/* SPDX-License-Identifier: Apache-2.0 */
/* io: loads libarchive on demand. The ABI version is the same in Debian 12 and 13. */
#include "agent/runtime/image/image_library.h"

#define SYMBOL(f) { #f, (void **)&functions.f },

static struct archive_library functions;
static const struct library_symbol symbols[] = { ARCHIVE_FUNCTIONS(SYMBOL) };

static struct library shared = {
	.file = "libarchive.so.13",
	.symbols = symbols,
	.symbol_count = ARRAY_SIZE(symbols),
};

struct err *archive_library_load(const struct archive_library **ret)
{
	TRY(library_load(&shared));
	*ret = &functions;
	return NULL;
}

void archive_library_release(const struct archive_library **library)
{
	if (*library != NULL)
		library_release(&shared);
	*library = NULL;
}
