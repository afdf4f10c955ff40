/* SPDX-License-Identifier: Apache-2.0 */
/* step: compares quantities with their limits. Any numbers are accepted, since machines report them. */
#include "daemon/health/thresholds.h"

/* A disk is full with less than a hundredth of its size, unless that is still so much. */
#define DISK_AMPLE_BYTES (INT64_C(512) << 20)
#define DAY_S            INT64_C(86400)

enum finding_level health_rate_disk(int64_t bytes, int64_t free_bytes)
{
	if (free_bytes < min(bytes / 100, DISK_AMPLE_BYTES))
		return FINDING_ERROR;
	return free_bytes < bytes / 100 * HEALTH_DISK_FREE_PERCENT ? FINDING_WARNING : FINDING_OK;
}

enum finding_level health_rate_inodes(int64_t inodes, int64_t free_inodes)
{
	if (free_inodes < inodes / 100)
		return FINDING_ERROR;
	if (free_inodes < inodes / 100 * HEALTH_INODES_FREE_PERCENT)
		return FINDING_WARNING;
	return FINDING_OK;
}

enum finding_level health_rate_clock(int64_t offset_ms)
{
	if (offset_ms >= HEALTH_CLOCK_ERROR_MS || offset_ms <= -HEALTH_CLOCK_ERROR_MS)
		return FINDING_ERROR;
	if (offset_ms >= HEALTH_CLOCK_WARNING_MS || offset_ms <= -HEALTH_CLOCK_WARNING_MS)
		return FINDING_WARNING;
	return FINDING_OK;
}

enum finding_level health_rate_sync(int64_t duration_ms)
{
	if (duration_ms >= HEALTH_SYNC_ERROR_MS)
		return FINDING_ERROR;
	return duration_ms >= HEALTH_SYNC_WARNING_MS ? FINDING_WARNING : FINDING_OK;
}

enum finding_level health_rate_certificate(int64_t left_s, int64_t lifetime_s)
{
	int64_t notice_s = HEALTH_CERTIFICATE_DAYS * DAY_S;

	/* Issuers such as cert-manager renew when a third is left. */
	if (lifetime_s > 0)
		notice_s = min(notice_s, lifetime_s / 4);
	if (left_s <= 0)
		return FINDING_ERROR;
	return left_s < notice_s ? FINDING_WARNING : FINDING_OK;
}
