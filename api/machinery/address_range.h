/* SPDX-License-Identifier: Apache-2.0 */
/* Ranges of IP addresses, as LoadBalancerPools name them. Pure. */
#ifndef API_MACHINERY_ADDRESS_RANGE_H
#define API_MACHINERY_ADDRESS_RANGE_H

#include "base/ip.h"

struct address_range {
	struct ip first, last; /* Of one family; first <= last. */
};
/* Accepts "10.0.0.1-10.0.0.9", "10.0.0.0/28" and a single address. */
bool address_range_parse(struct bytes text, struct address_range *ret);
bool address_range_has(const struct address_range *r, const struct ip *ip);

#endif
