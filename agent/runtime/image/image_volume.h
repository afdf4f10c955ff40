/* SPDX-License-Identifier: Apache-2.0 */
/* Directories for the VOLUMEs of an image. Blocks; any thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_VOLUME_H
#define AGENT_RUNTIME_IMAGE_IMAGE_VOLUME_H

#include "base/mem.h"

/* Creates `to` as a copy of a directory in a root file system that no process uses yet. label:
 * SELinux label of the files, "" = none. */
struct err *image_volume_create(const char *from, const char *to, const char *label) MUST_CHECK;

#endif
