/* SPDX-License-Identifier: Apache-2.0 */
/* The clocks of the machine, see system_clock.h. */
#include "base/os/system_clock.h"

#define NS_PER_S  1000000000
#define NS_PER_MS 1000000
#define NS_PER_US 1000

static int64_t read_ns(clockid_t clock)
{
	struct timespec t = { 0 };

	clock_gettime(clock, &t);
	return (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
}

uint64_t system_monotonic_ns(void)
{
	return (uint64_t)read_ns(CLOCK_MONOTONIC);
}

uint64_t system_monotonic_us(void)
{
	return system_monotonic_ns() / NS_PER_US;
}

uint64_t system_monotonic_ms(void)
{
	return system_monotonic_ns() / NS_PER_MS;
}

int64_t system_monotonic_s(void)
{
	return read_ns(CLOCK_MONOTONIC) / NS_PER_S;
}

uint64_t system_boot_ms(void)
{
	return (uint64_t)read_ns(CLOCK_BOOTTIME) / NS_PER_MS;
}

struct timespec system_deadline(uint64_t ms)
{
	uint64_t ns = system_monotonic_ns() + ms % 1000 * NS_PER_MS;

	return (struct timespec){ .tv_sec = (time_t)(ms / 1000 + ns / NS_PER_S),
				  .tv_nsec = (long)(ns % NS_PER_S) };
}

int64_t system_wall_ms(void)
{
	return read_ns(CLOCK_REALTIME) / NS_PER_MS;
}

/* From time(2) like OpenSSL's: a certificate that is valid from now on must not appear to be from the
 * future, and CLOCK_REALTIME is up to a tick ahead. */
int64_t system_wall_s(void)
{
	return (int64_t)time(NULL);
}

uint64_t system_thread_cpu_us(pthread_t thread)
{
	clockid_t clock;

	return pthread_getcpuclockid(thread, &clock) == 0 ? (uint64_t)read_ns(clock) / NS_PER_US
							  : 0;
}

uint64_t system_process_cpu_us(void)
{
	return (uint64_t)read_ns(CLOCK_PROCESS_CPUTIME_ID) / NS_PER_US;
}
