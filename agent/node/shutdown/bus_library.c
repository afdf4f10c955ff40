/* SPDX-License-Identifier: Apache-2.0 */
/* io: loads libsystemd on demand. The ABI version is the same in Debian 12 and 13. */
#include "agent/node/shutdown/bus_library.h"

#define SYMBOL(f) { #f, (void **)&functions.f },

static struct bus_library functions;
static const struct library_symbol symbols[] = { BUS_FUNCTIONS(SYMBOL) };
static struct library shared = {
	.file = "libsystemd.so.0",
	.symbols = symbols,
	.symbol_count = ARRAY_SIZE(symbols),
};

struct err *bus_library_load(const struct bus_library **ret)
{
	TRY(err_wrap(library_load(&shared), "the package libsystemd0 is needed"));
	*ret = &functions;
	return NULL;
}
