/* SPDX-License-Identifier: Apache-2.0 */
/* Code that ran only at the start of a process stays resident until it is released. */
#ifndef BASE_OS_CODE_PAGES_H
#define BASE_OS_CODE_PAGES_H

/* Drops the read-only pages of the program and its libraries. The page cache restores them on demand. */
void code_pages_release(void);

#endif
