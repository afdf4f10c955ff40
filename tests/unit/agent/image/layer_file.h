/* SPDX-License-Identifier: Apache-2.0 */
/* Writes layers of images for tests. */
#ifndef TESTS_UNIT_AGENT_LAYER_FILE_H
#define TESTS_UNIT_AGENT_LAYER_FILE_H

#include <stddef.h>

struct layer_entry {
	const char *path;
	unsigned type;
	const char *target; /* Target of a symbolic link, or of a hard link if type is 0. */
	const char *text;
	size_t size;    /* Length of text that contains NUL; else 0. */
	unsigned owner; /* User and group. */
};

/* Writes a tar archive with these entries. */
void layer_file_write(const char *file, const struct layer_entry *entries, size_t count);
char *path_in_test_dir(const char *name); /* On the heap. */

#endif
