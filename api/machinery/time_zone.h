/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Time zones of the system, for schedules and expressions. Thread-safe; zones are read from files.
 */
#ifndef API_MACHINERY_TIME_ZONE_H
#define API_MACHINERY_TIME_ZONE_H

#include "base/mem.h"

/* Offset from UTC in seconds for a zone ("Europe/Berlin") at that time. Returns false if the zone
 * does not exist or its file is invalid. */
bool time_zone_offset(const char *zone, int64_t utc_s, int64_t *ret_offset_s);
/* The same from the content of a TZif file. Pure. */
bool time_zone_file_offset(struct bytes file, int64_t utc_s, int64_t *ret_offset_s);
/*
 * Whether a time zone exists. The name must be well-formed: elements of letters, digits and "._+-",
 * separated by slashes. On a system without zoneinfo every such name is accepted, because rejecting
 * all of them would be worse.
 */
bool time_zone_exists(const char *name);

#endif
