/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The clocks of the machine, for commands, threads without an event loop, and certificates. Any thread.
 *
 * Code that the simulators run must not use these, because its time is virtual: it asks its loop
 * (net/loop/loop.h) or its clock (api/client/clock.h).
 */
#ifndef BASE_OS_SYSTEM_CLOCK_H
#define BASE_OS_SYSTEM_CLOCK_H

#include <pthread.h>
#include <stdint.h>
#include <time.h>

/* For durations: counts from an arbitrary start and never goes back. */
uint64_t system_monotonic_ns(void);
uint64_t system_monotonic_us(void);
uint64_t system_monotonic_ms(void);
int64_t system_monotonic_s(void);
/* Also counts the time in which the machine was suspended. */
uint64_t system_boot_ms(void);
/* The point of CLOCK_MONOTONIC that is `ms` from now, for sem_clockwait(3). */
struct timespec system_deadline(uint64_t ms);

/* Unix time. It jumps when the clock is set. */
int64_t system_wall_ms(void);
int64_t system_wall_s(void);

/* The processor time that a thread of this process has used; 0 if that cannot be read. */
uint64_t system_thread_cpu_us(pthread_t thread);
uint64_t system_process_cpu_us(void); /* Of all its threads. */

#endif
