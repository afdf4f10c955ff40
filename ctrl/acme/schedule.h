/* SPDX-License-Identifier: Apache-2.0 */
/* When a certificate is ordered. Times are Unix seconds. Pure. */
#ifndef CTRL_ACME_SCHEDULE_H
#define CTRL_ACME_SCHEDULE_H

#include "base/mem.h"

#define ACME_HOUR_S INT64_C(3600)
#define ACME_DAY_S  (24 * ACME_HOUR_S)
#define ACME_WEEK_S (7 * ACME_DAY_S)

/* Zeroed: there is no certificate. */
struct acme_validity {
	int64_t begins_s, ends_s;
	bool is_of_other_server;
};

/* The earlier orders for a name. Zeroed: there were none. */
struct acme_attempts {
	int64_t first_s;       /* When it was charged to a namespace as a new name. */
	int64_t last_s;        /* When the last order began or ended. */
	int64_t count;         /* Orders since the last success. */
	int64_t retry_after_s; /* How long the CA wants no order after last_s. */
	int64_t settings;      /* The revision of the settings with which the last one ran. */
};

/* 0 = at once. `spread` is any number that is constant for the name. */
int64_t acme_renewal_s(const struct acme_validity *v, uint32_t spread);
/* The same, or later because of earlier orders. `settings` is their present revision. */
int64_t acme_next_order_s(const struct acme_validity *v, const struct acme_attempts *past,
			  uint32_t spread, int64_t settings, int64_t now_s);

/* All orders share a token bucket, whose state is the time at which it is full again. */
int64_t acme_bucket_take(int64_t full_s, int64_t now_s);
/* When a token can be taken so that `reserve` tokens are left. */
int64_t acme_bucket_ready_s(int64_t full_s, int64_t reserve, int64_t now_s);

#endif
