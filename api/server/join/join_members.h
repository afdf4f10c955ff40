/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the members of the store have room for a machine that joins. Pure. Errors: CONFLICT. */
#ifndef API_SERVER_JOIN_JOIN_MEMBERS_H
#define API_SERVER_JOIN_JOIN_MEMBERS_H

#include "store/store.h"

struct err *join_check_master(const struct store_status *st, const char *name) MUST_CHECK;
struct err *join_check_witness(const struct store_status *st, const char *name) MUST_CHECK;

#endif
