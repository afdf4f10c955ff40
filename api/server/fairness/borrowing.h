/* SPDX-License-Identifier: Apache-2.0 */
/* Divides the seats of a server among its priority levels, by their shares and demand. Pure. */
#ifndef API_SERVER_FAIRNESS_BORROWING_H
#define API_SERVER_FAIRNESS_BORROWING_H

#include "api/machinery/value.h"

/* Seats that a level's requests have or wait for. Zeroed = none so far. */
struct demand {
	uint32_t seats;
	uint64_t since_us;
	double period_us, sum, squares; /* Integrals over the current period. */
	uint32_t peak;
	/* Of the periods before. */
	uint32_t last_peak;
	double average, deviation, smoothed;
};
void demand_set(struct demand *d, uint32_t seats, uint64_t now_us);
void demand_end_period(struct demand *d, uint64_t now_us);

struct borrower {
	bool exempt;
	int64_t shares, lendable_percent;
	int64_t borrowing_percent; /* -1 = no limit. */
	struct demand demand;
	/* Results, in seats. */
	double nominal, lower, upper;
	double floor, target; /* What it gets at least by its demand, and what it asks for. */
	double limit;
};
/* Reads the spec of a PriorityLevelConfiguration; keeps the demand. */
void borrower_configure(struct borrower *b, const struct value *spec);
void borrowing_divide(struct borrower *const *all, size_t count, int64_t server_seats);

#endif
