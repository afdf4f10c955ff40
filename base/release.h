/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The files that come with the program in a release archive (docs/internals/dist/archive.md). A program that was
 * installed in another way has none, and uses those of the system.
 */
#ifndef BASE_RELEASE_H
#define BASE_RELEASE_H

#include <stdbool.h>

/*
 * Looks for a release around this program. If there is one, its programs come first in PATH, and names
 * are resolved without NSS modules. The runc of the Debian package comes first too.
 * Call it once, before there are threads; the others from any thread.
 */
void release_init(void);

/* Is this the client of a release? It has only libraries and CAs, and /proc/self/exe is its loader. */
bool release_is_client(void);
/* The libraries are not those of the machine, whose plugins for them must not be loaded. */
bool release_has_own_libraries(void);
/* Directories of CNI plugins, as in CNI_PATH. */
const char *release_cni_path(void);
/* The system's directory of time zones, or else that of the release. */
const char *release_time_zones(void);
/* The system's file of trusted CAs, or else that of the release. NULL without a release: the system's
 * libraries know the place. */
const char *release_ca_file(void);

#endif
