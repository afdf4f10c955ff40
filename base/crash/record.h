/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The record of one crash. It is stored as it lies in memory, since a signal handler writes it. Only
 * the version of the program that wrote a record accepts it, so the layout may change. Pure.
 */
#ifndef BASE_CRASH_RECORD_H
#define BASE_CRASH_RECORD_H

#include "base/crash/work.h"

#define FINGERPRINT_UNKNOWN 0
#define FINGERPRINT_ABSENT  1 /* There is no such object. */

struct crash_record {
	uint32_t checksum;    /* CRC-32C of all that follows. */
	uint32_t can_skip;    /* 0: the work is unknown or essential. */
	int64_t time_ms;      /* Unix time. */
	uint64_t fingerprint; /* Of the work's object, as it was first seen after the crash. */
	char version[64];
	char cause[128];
	struct work_name work; /* Without an actor: unknown. */
};
void crash_record_seal(struct crash_record *r); /* Async-signal-safe. */
/* The record at this place of a file or a stored value. False: it is damaged or of another version. */
bool crash_record_read(struct bytes all, size_t place, const char *version,
		       struct crash_record *ret);

/* ---- texts for people: printable ASCII, in the arena ---- */

/* "pods shop/web-1 in scheduler", "request 'create pods shop/' of user ann" */
const char *work_text(struct arena *a, const struct work_name *n, enum work_extent extent);
/* "SIGSEGV", or "SIGSEGV, at " and the work */
const char *crash_text(struct arena *a, const struct crash_record *r);
#define SET_ASIDE_MARK " is set aside" /* Other releases read it, so it must not change. */
/* The work, that mark and the cause. */
const char *set_aside_text(struct arena *a, const struct set_aside *item);

#endif
