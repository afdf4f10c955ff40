/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see schedule.h. The numbers keep a cluster within the limits of Let's Encrypt: for a name, five
 * failures in an hour, 1,152 in a row with one more each day, and five certificates in a week; and 300
 * orders in three hours.
 *
 * A stored time that is too far ahead was written by a wrong clock. It is ignored, since it could
 * otherwise delay a renewal by years.
 */
#include "ctrl/acme/schedule.h"

#include "base/backoff.h"

#define BACKOFF_S      INT64_C(120)
#define QUICK_FAILURES 135 /* Three days. */
#define SLOW_FAILURES  250 /* A month. */
#define DUPLICATE_S    (2 * ACME_DAY_S)
#define SHORT_LIFE_S   (10 * ACME_DAY_S)
#define CLOCK_SLACK_S  ACME_HOUR_S
#define TOKEN_S        INT64_C(60)
#define BUCKET_S       (100 * TOKEN_S)

int64_t acme_renewal_s(const struct acme_validity *v, uint32_t spread)
{
	const int64_t lifetime_s = v->ends_s - v->begins_s;

	if (lifetime_s <= 0 || v->is_of_other_server)
		return 0;
	return v->ends_s - lifetime_s / (lifetime_s < SHORT_LIFE_S ? 2 : 3) -
	       spread % (lifetime_s / 30 + 1);
}

/* DNS is often pointed at a cluster days after its Ingresses were created, and visitors then wait. */
static int64_t find_backoff_s(int64_t failures)
{
	if (failures <= QUICK_FAILURES)
		return (int64_t)backoff_after((uint64_t)failures, BACKOFF_S, 16 * BACKOFF_S);
	return failures <= SLOW_FAILURES ? 6 * ACME_HOUR_S : ACME_DAY_S;
}

static int64_t find_pause_s(const struct acme_validity *v, const struct acme_attempts *past)
{
	if (past->count > 0)
		return find_backoff_s(past->count);
	if (v->ends_s - v->begins_s < 3 * BACKOFF_S)
		return BACKOFF_S;
	/* To a clock that is ahead, each new certificate is due at once. */
	return min((v->ends_s - v->begins_s) / 3, DUPLICATE_S);
}

int64_t acme_next_order_s(const struct acme_validity *v, const struct acme_attempts *past,
			  uint32_t spread, int64_t settings, int64_t now_s)
{
	const int64_t renewal_s = acme_renewal_s(v, spread);
	int64_t pause_s = min(past->retry_after_s, ACME_WEEK_S);

	if (past->last_s > now_s + CLOCK_SLACK_S)
		return renewal_s;
	if (past->settings == settings) /* Otherwise the cause may have been corrected. */
		pause_s = max(pause_s, find_pause_s(v, past));
	return max(renewal_s, past->last_s + pause_s);
}

static int64_t correct_bucket(int64_t full_s, int64_t now_s)
{
	return full_s > now_s + BUCKET_S + CLOCK_SLACK_S ? now_s : max(full_s, now_s);
}

int64_t acme_bucket_take(int64_t full_s, int64_t now_s)
{
	return correct_bucket(full_s, now_s) + TOKEN_S;
}

int64_t acme_bucket_ready_s(int64_t full_s, int64_t reserve, int64_t now_s)
{
	return acme_bucket_take(full_s, now_s) + reserve * TOKEN_S - BUCKET_S;
}
