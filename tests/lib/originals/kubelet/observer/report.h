/* SPDX-License-Identifier: Apache-2.0 */
/* What a process sees of its container. */
#ifndef TESTS_LIB_ORIGINALS_KUBELET_OBSERVER_REPORT_H
#define TESTS_LIB_ORIGINALS_KUBELET_OBSERVER_REPORT_H

/* Writes records that end with a NUL. Each has a name, a tab, and a value. */
void report_write(const char *path, char **arguments);

#endif
