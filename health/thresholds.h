/* SPDX-License-Identifier: Apache-2.0 */
/* The one limit of each quantity, for every command, alert and rule. Pure. */
#ifndef HEALTH_THRESHOLDS_H
#define HEALTH_THRESHOLDS_H

#include "api/machinery/space/account.h"
#include "daemon/expiry.h"
#include "health/finding.h"

#define HEALTH_STORE_USED_PERCENT  80 /* Of the quota. */
#define HEALTH_KERNEL_USED_PERCENT 90 /* Of a table, such as that of connections. */
/* Tokens and Leases are checked with tolerances of some seconds. */
#define HEALTH_CLOCK_WARNING_MS  1000
#define HEALTH_CLOCK_ERROR_MS    5000
#define HEALTH_CERTIFICATE_DAYS  EXPIRY_NOTICE_DAYS
#define HEALTH_LAG_ENTRIES       10000
#define HEALTH_RESTARTS_USUAL    2  /* Of a container, as while its database starts. */
#define HEALTH_ELECTIONS_AN_HOUR 10 /* An upgrade and a reboot of all masters cause fewer. */
#define HEALTH_TRIP_MS           300
/* A commit waits for one fdatasync on two machines, and the heartbeat is 50 ms. */
#define HEALTH_SYNC_WARNING_MS 25 /* These two: for the slowest of a hundred. */
#define HEALTH_SYNC_ERROR_MS   250
#define HEALTH_SYNC_LASTING_MS 100 /* For the fastest of a master's last ones. */

/* Each gives FINDING_OK, FINDING_WARNING or FINDING_ERROR. A total of 0 is unknown, and well. */
enum finding_level health_rate_space(const struct space_account *s);
enum finding_level health_rate_clock(int64_t offset_ms);
enum finding_level health_rate_sync(int64_t duration_ms);
/* A certificate of a short life gets its warning in the last quarter of that. 0: it is unknown. */
enum finding_level health_rate_certificate(int64_t left_s, int64_t lifetime_s);

#endif
