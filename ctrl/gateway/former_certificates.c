/* SPDX-License-Identifier: Apache-2.0 */
/* step: see former_certificates.h. The stored table is the only memory. [fields: unchecked] */
#include "ctrl/gateway/former_certificates.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/acme.h"
#include "api/machinery/tripod/gateway_table.h"
#include "ctrl/core/signer.h"

#define RECHECK_S INT64_C(3600)
/* The checks for one Secret, in bytes of chains. Beyond that, its new certificate is accepted. */
#define COST_MAX 131072
#define KEY_COST 1024

/* A Secret and its copy in the table, which listeners share. For one run. */
struct replacement {
	enum { REPLACEMENT_IN_DOUBT, REPLACEMENT_ACCEPTED, REPLACEMENT_EXPIRED } state;
	struct value *stored, *next;
	size_t cost;
};

const struct value *gateway_find_stored_listener(struct gateway_run *r, const struct listener *l)
{
	const char *name = gateway_table_name(r->a, "ports", l->parent->gateway->own.row->uid);
	const char *key = arena_printf(r->a, "%s:%lld", name, (long long)l->number);

	VALUE_FOR(stored, value_get(map_get(&r->stored_ports, BYTES_STR(key)), "listeners"))
		if (value_is(value_get(stored, "id"), l->id))
			return stored;
	return NULL;
}

static struct value *read_stored(struct gateway_run *r, const char *name)
{
	return value_get(
		gateway_read(r, gateway_find(r, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, name)),
		"data");
}

/* Asks for a run when the certificate expires. The result of the check is kept between runs. */
static bool is_valid_for(struct gateway_run *r, const struct value *data, const char *host)
{
	const struct bytes chain = value_get_bytes(data, "tls.crt");
	const uint64_t key = hash_bytes(chain) + hash_bytes(BYTES_STR(host));
	int64_t *ends_s =
		map_get_u64(&r->verdicts, key) ?: map_remove_u64(&r->memory->verdicts, key);
	int64_t begins_s, left_s;

	if (ends_s == NULL) {
		scoped_err struct err *e = NULL;

		ends_s = NEW(int64_t);
		e = r->rc->signer->check_issued(chain, value_get_bytes(data, "tls.key"), host,
						&begins_s, ends_s);
		if (e != NULL)
			*ends_s = 0;
	}
	map_set_u64(&r->verdicts, key, ends_s);
	left_s = *ends_s - reconcile_now_s(r->rc);
	if (left_s > 0)
		plan_again(r->rc->plan, (uint64_t)min(left_s, RECHECK_S) * 1000);
	return left_s > 0;
}

static struct replacement *need_replacement(struct gateway_run *r, const char *copy)
{
	const uint64_t key = ~hash_bytes(BYTES_STR(copy));
	struct replacement *p = map_get_u64(&r->verdicts, key);

	if (p != NULL)
		return p;
	p = NEW(struct replacement);
	map_set_u64(&r->verdicts, key, p);
	p->stored = read_stored(r, copy);
	p->next = map_get(&r->copies, BYTES_STR(copy));
	if (p->stored == NULL || value_same_text(p->stored, p->next, "tls.crt") ||
	    !is_valid_for(r, p->stored, "*"))
		p->state = REPLACEMENT_ACCEPTED;
	else if (!is_valid_for(r, p->next, "*"))
		p->state = REPLACEMENT_EXPIRED;
	return p;
}

static bool is_worse_for(struct gateway_run *r, struct replacement *p, const char *host)
{
	if (p->state != REPLACEMENT_IN_DOUBT || strcmp(host, "*") == 0)
		return p->state == REPLACEMENT_EXPIRED;
	p->cost += KEY_COST + max(value_get_bytes(p->stored, "tls.crt").len,
				  value_get_bytes(p->next, "tls.crt").len);
	if (p->cost <= COST_MAX && !is_valid_for(r, p->next, host))
		return is_valid_for(r, p->stored, host);
	p->state = REPLACEMENT_ACCEPTED;
	return false;
}

void gateway_check_replacements(struct gateway_run *r, struct listener *l, const char *host)
{
	VALUE_FOR(item, &l->certificates) {
		scoped_free char *copy = mem_text(value_bytes(item));
		struct replacement *p = need_replacement(r, copy);

		if (is_worse_for(r, p, host)) {
			fault_note(&l->resolved, "InvalidCertificateRef",
				   "the Secret's new certificate has expired, is too large or has "
				   "other names; the previous one stays in use");
			map_set(&r->copies, value_bytes(item), p->stored);
		} else if (p->state == REPLACEMENT_ACCEPTED) {
			map_set(&r->copies, value_bytes(item), p->next);
		}
	}
}

static bool is_ready_for_acme(struct gateway_run *r, const struct listener *l)
{
	scoped_arena a = { 0 };
	struct value entry;
	scoped_err struct err *e =
		json_parse(&a, value_get_bytes(read_stored(r, ACME_TABLE), "acme"), &entry);

	return e == NULL && value_list_has(value_get(&entry, "readyListeners"), BYTES_STR(l->id));
}

/* Each Secret is resolved again, so that its deletion or that of a ReferenceGrant ends the use. */
void gateway_keep_own_certificates(struct gateway_run *r, struct listener *l)
{
	const struct value *copies = value_get(gateway_find_stored_listener(r, l), "certificates");
	const size_t prefix = strlen(gateway_table_name(r->a, "identity", ""));

	if (value_empty(copies) || is_ready_for_acme(r, l))
		return;
	VALUE_FOR(item, copies) {
		const char *copy = value_cstr(r->a, item);
		const struct cache_row *row = cache_get_uid(reconcile_kind(r->rc, KIND_SECRET),
							    copy + strnlen(copy, prefix));
		struct value to = value_object();
		const struct reference ref = { l->parent->kind, l->parent->row->ns, &to, "", "" };

		if (row == NULL)
			continue;
		value_set_str(r->a, &to, "namespace", row->ns);
		value_set_str(r->a, &to, "name", row->name);
		copy = gateway_resolve_pem(r, &ref, true, &(struct fault){ 0 });
		if (copy != NULL)
			value_append(r->a, &l->certificates, value_str(copy));
	}
}
