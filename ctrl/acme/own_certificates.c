/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: decides whether a user's Secret can take the place of a certificate by ACME.
 *
 * A check takes milliseconds or more, so each namespace gets few in a run. Its result is kept for the
 * host and the Secret's revision while runs ask for it.
 */
#include "ctrl/acme/acme.h"
#include "ctrl/core/signer.h"

#define NAMESPACE_CHECKS_MAX 2

struct verdict {
	int64_t ends_s; /* 0: the Secret has no certificate for the host. */
};

static int64_t read_end_s(struct acme_run *r, const struct acme_claim *claim)
{
	ROW_WORK(acme_controller.name, claim->own);
	scoped_arena a = { 0 };
	const struct value *data = value_get(cache_read_work(&a, &work), "data");
	int64_t begins_s, ends_s;
	scoped_err struct err *e = r->rc->signer->check_issued(value_get_bytes(data, "tls.crt"),
							       value_get_bytes(data, "tls.key"),
							       claim->host, &begins_s, &ends_s);

	return e == NULL ? ends_s : 0;
}

enum acme_verdict acme_check_own(struct acme_run *r, const struct acme_claim *claim)
{
	const uint64_t key = hash_bytes(BYTES_STR(claim->host)) +
			     hash_bytes(BYTES_STR(claim->own->uid)) +
			     (uint64_t)claim->own->revision;
	struct verdict *v =
		map_get_u64(&r->verdicts, key) ?: map_remove_u64(&r->memory->verdicts, key);

	if (v == NULL) {
		if (acme_count_share(&r->checks, claim->asker->ns) >= NAMESPACE_CHECKS_MAX) {
			plan_again(r->rc->plan, 1);
			return ACME_OWN_UNCHECKED;
		}
		flow_pool_take(&r->checks, (struct flow_client){ claim->asker->ns }, 1);
		v = NEW(struct verdict);
		v->ends_s = read_end_s(r, claim);
	}
	map_set_u64(&r->verdicts, key, v);
	acme_wake_at(r, v->ends_s);
	return v->ends_s > r->now_s ? ACME_OWN_VALID : ACME_OWN_INVALID;
}

void acme_verdicts_deinit(struct map *verdicts)
{
	MAP_FOR(struct verdict, v, verdicts)
		free(v);
	map_deinit(verdicts);
}
