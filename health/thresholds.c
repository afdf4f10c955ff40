/* SPDX-License-Identifier: Apache-2.0 */
/* step: compares quantities with their limits. Any numbers are accepted, since machines report them. */
#include "health/thresholds.h"

#define DAY_S INT64_C(86400)

enum finding_level health_rate_space(const struct space_account *s)
{
	const struct space_levels levels = space_find_levels(s);

	if (s->available < levels.full)
		return FINDING_ERROR;
	return s->available < levels.warning ? FINDING_WARNING : FINDING_OK;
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
