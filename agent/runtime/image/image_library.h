/* SPDX-License-Identifier: Apache-2.0 */
/*
 * libarchive, loaded only while needed. An agent that has all its images never uses it, and with its
 * dependencies it would use more memory than the rest of the agent.
 */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_LIBRARY_H
#define AGENT_RUNTIME_IMAGE_IMAGE_LIBRARY_H

#include <archive.h>
#include <archive_entry.h>

#include "base/os/library.h"

#define ARCHIVE_FUNCTIONS(X)                                                                       \
	X(archive_read_new)                                                                        \
	X(archive_read_free)                                                                       \
	X(archive_read_support_filter_gzip)                                                        \
	X(archive_read_support_filter_zstd)                                                        \
	X(archive_read_support_format_raw)                                                         \
	X(archive_read_support_format_empty)                                                       \
	X(archive_read_support_format_tar)                                                         \
	X(archive_read_open_fd)                                                                    \
	X(archive_read_open)                                                                       \
	X(archive_read_next_header)                                                                \
	X(archive_read_data)                                                                       \
	X(archive_read_data_block)                                                                 \
	X(archive_error_string)                                                                    \
	X(archive_entry_pathname)                                                                  \
	X(archive_entry_filetype)                                                                  \
	X(archive_entry_hardlink)                                                                  \
	X(archive_entry_symlink)                                                                   \
	X(archive_entry_perm)                                                                      \
	X(archive_entry_uid)                                                                       \
	X(archive_entry_gid)                                                                       \
	X(archive_entry_mtime)                                                                     \
	X(archive_entry_mtime_nsec)                                                                \
	X(archive_entry_size)                                                                      \
	X(archive_entry_rdevmajor)                                                                 \
	X(archive_entry_rdevminor)                                                                 \
	X(archive_entry_xattr_reset)                                                               \
	X(archive_entry_xattr_next)                                                                \
	X(archive_write_new)                                                                       \
	X(archive_write_free)                                                                      \
	X(archive_write_close)                                                                     \
	X(archive_write_set_format_ustar)                                                          \
	X(archive_write_set_format_gnutar)                                                         \
	X(archive_write_add_filter_gzip)                                                           \
	X(archive_write_open_fd)                                                                   \
	X(archive_write_header)                                                                    \
	X(archive_write_data)                                                                      \
	X(archive_entry_new)                                                                       \
	X(archive_entry_free)                                                                      \
	X(archive_entry_clear)                                                                     \
	X(archive_entry_set_pathname)                                                              \
	X(archive_entry_set_size)                                                                  \
	X(archive_entry_set_filetype)                                                              \
	X(archive_entry_set_uid)                                                                   \
	X(archive_entry_set_gid)                                                                   \
	X(archive_entry_set_perm)                                                                  \
	X(archive_entry_set_symlink)                                                               \
	X(archive_entry_set_hardlink)                                                              \
	X(archive_entry_set_mtime)

struct archive_library {
	ARCHIVE_FUNCTIONS(LIBRARY_MEMBER)
};

/* As library_load and library_release; the release accepts NULL and sets the pointer to NULL. */
struct err *archive_library_load(const struct archive_library **ret) MUST_CHECK;
void archive_library_release(const struct archive_library **library);
#define scoped_archive_library                                                                     \
	__attribute__((cleanup(archive_library_release))) const struct archive_library

#endif
