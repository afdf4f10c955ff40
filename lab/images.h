/* SPDX-License-Identifier: Apache-2.0 */
/* The images that `tripod lab up` provides to its agents, without any registry. */
#ifndef LAB_IMAGES_H
#define LAB_IMAGES_H

#include "base/mem.h"

/*
 * Writes <dir>/busybox.tar (from the machine's static busybox) and <dir>/pause.tar (from
 * tripod-pause in `programs`), OCI archives with one layer each. Archives that are newer than their
 * programs are kept. Without a static busybox there is no such image, and *ret_missing (in the
 * arena) has the reason; else it is NULL.
 */
struct err *images_provide(struct arena *a, const char *dir, const char *programs,
			   const char **ret_missing) MUST_CHECK;

#endif
