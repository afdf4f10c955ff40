/* SPDX-License-Identifier: Apache-2.0 */
/* The masters last seen by an agent, so that it finds the cluster after a restart even if none of
 * the configured ones is left. One address a line. */
#ifndef AGENT_NODE_SESSION_MASTERS_FILE_H
#define AGENT_NODE_SESSION_MASTERS_FILE_H

#include "net/conn/conn.h"

struct choice;
struct err *masters_file_write(const char *path, const struct choice *c) MUST_CHECK;
/* Adds the addresses that `masters` lacks, up to `max` in total, and returns their new number. A
 * missing or damaged file adds none. */
size_t masters_file_read(const char *path, struct address *masters, size_t count, size_t max);
/* The same for addresses from elsewhere. */
size_t masters_file_merge(struct address *masters, size_t count, size_t max,
			  const struct address *more, size_t more_count);

#endif
