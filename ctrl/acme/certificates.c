/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the TLS Secrets.
 *
 * A TLS Secret has no owner, and is deleted only when it has expired and nothing asks for it. Its
 * annotations repeat the dates, since parsing all certificates would take too long for each run.
 */
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/gateway_table.h"
#include "ctrl/acme/acme.h"
#include "ctrl/core/signer.h"

#define TLS_PREFIX ACME_SETTINGS "-tls"
#define NAME       "tripod.io/acme-name"
#define SERVER     "tripod.io/acme-server"
#define NOT_BEFORE "tripod.io/not-before"
#define NOT_AFTER  "tripod.io/not-after"

static struct value copy_identity(struct arena *a, const struct value *data)
{
	struct value copy = value_object();

	value_take(a, &copy, data, "tls.crt");
	value_take(a, &copy, data, "tls.key");
	return copy;
}

void acme_copy_certificate(struct arena *a, struct value *to, const struct value *from)
{
	const struct value *given = metadata_annotations(from);
	struct value *notes = value_need_object(a, value_get(to, "metadata"), "annotations");

	value_take(a, notes, given, NAME);
	value_take(a, notes, given, NOT_AFTER);
	value_sort(notes);
	value_set(a, to, "data", copy_identity(a, value_get(from, "data")));
}

static int64_t read_time_s(const struct value *secret, const char *annotation)
{
	const struct value *text = metadata_annotation(secret, annotation);
	scoped_err struct err *e = NULL;
	struct timestamp t;

	if (value_empty(text))
		return 0;
	e = timestamp_parse(value_bytes(text), false, &t);
	return e == NULL ? t.seconds : 0;
}

static void read_copy(struct acme_run *r, const struct cache_row *row)
{
	const char *suffix = row->name + strlen(ACME_TABLE), *dot = strchr(suffix, '.'), *name;
	scoped_arena a = { 0 };
	const struct value *secret = cache_read(&a, row);
	struct acme_name *n;

	if (dot == NULL || !value_is(value_get(secret, "type"), GATEWAY_TABLE_TYPE))
		return;
	name = dot == suffix ? dot + 1 : arena_printf(r->a, "*%s", dot);
	n = acme_need_name(r, name);
	n->copy = row;
	n->copy_ends_s = read_time_s(secret, NOT_AFTER);
}

/* Only a certificate that would replace a served one is checked. */
static bool is_damaged(struct acme_run *r, const struct acme_name *n, const struct value *data)
{
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	const struct value *served;
	int64_t begins_s, ends_s;

	if (n->copy == NULL)
		return false;
	served = value_get(cache_read(&a, n->copy), "data");
	if (value_same_text(data, served, "tls.crt") && value_same_text(data, served, "tls.key"))
		return false;
	e = r->rc->signer->check_issued(value_get_bytes(data, "tls.crt"),
					value_get_bytes(data, "tls.key"), n->name, &begins_s,
					&ends_s);
	return e != NULL;
}

static void read_certificate(struct acme_run *r, const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const struct value *secret = cache_read(&a, row);
	const char *name = value_cstr(r->a, metadata_annotation(secret, NAME));
	struct acme_name *n;

	if (strcmp(row->name, acme_object_name(&a, TLS_PREFIX, name)) != 0)
		return;
	n = acme_need_name(r, name);
	if (is_damaged(r, n, value_get(secret, "data")))
		return;
	n->certificate = row;
	n->validity = (struct acme_validity){
		.begins_s = read_time_s(secret, NOT_BEFORE),
		.ends_s = read_time_s(secret, NOT_AFTER),
		.is_of_other_server =
			!value_is(metadata_annotation(secret, SERVER), r->settings.server),
	};
}

static void read_secrets(struct acme_run *r, const char *prefix,
			 void (*read_row)(struct acme_run *r, const struct cache_row *row))
{
	struct cache_cursor at;

	for (const struct cache_row *row =
		     cache_in_ns(reconcile_kind(r->rc, KIND_SECRET), ACME_NAMESPACE, &at);
	     row != NULL; row = cache_next(&at))
		if (bytes_has_prefix(BYTES_STR(row->name), BYTES_STR(prefix)))
			read_row(r, row);
}

void acme_read_certificates(struct acme_run *r)
{
	read_secrets(r, ACME_TABLE, read_copy);
	read_secrets(r, TLS_PREFIX, read_certificate);
}

static void store_certificate(struct acme_run *r, const struct acme_order *o)
{
	struct arena *a = r->a;
	const char *name = o->name->name, *end = arena_time_text(a, o->issued.ends_s * 1000);
	struct value secret =
		acme_begin_object(r, KIND_SECRET, acme_object_name(a, TLS_PREFIX, name), NULL);
	struct value *notes = value_need_object(a, value_get(&secret, "metadata"), "annotations");
	struct plan_op *op;

	value_set_str(a, notes, NAME, name);
	value_set_str(a, notes, SERVER, value_get_cstr(a, &o->request, "server"));
	value_set_str(a, notes, NOT_BEFORE, arena_time_text(a, o->issued.begins_s * 1000));
	value_set_str(a, notes, NOT_AFTER, end);
	value_sort(notes);
	value_set_str(a, &secret, "type", "kubernetes.io/tls");
	value_set(a, &secret, "data", copy_identity(a, o->data));
	op = acme_plan_object(r, KIND_SECRET, &secret);
	if (op != NULL)
		op->on_success = (struct plan_op_event){
			o->name->asker, EVENT_NORMAL, "CertificateIssued",
			arena_printf(a, "%s: the certificate is valid until %s", name, end)
		};
}

/* A time that has passed both for us and for the CA, since our clock may be years ahead. */
static int64_t find_confirmed_time_s(const struct acme_run *r)
{
	int64_t newest_s = 0;

	for (size_t i = 0; i < r->name_count; i++)
		newest_s = max(newest_s, r->names[i]->validity.begins_s);
	return min(newest_s, r->now_s);
}

void acme_plan_certificates(struct acme_run *r)
{
	const int64_t confirmed_s = find_confirmed_time_s(r);

	for (const struct acme_order *o = r->orders; o < r->orders + ACME_ORDERS; o++)
		if (o->state == ACME_ORDER_ISSUED)
			store_certificate(r, o);
	for (size_t i = 0; i < r->name_count; i++) {
		const struct acme_name *n = r->names[i];
		const bool has_expired =
			n->validity.ends_s != 0 && n->validity.ends_s < confirmed_s;

		if (has_expired && n->copy == NULL && !acme_has_record(r, n) &&
		    !n->certificate->deleting)
			plan_delete(r->rc->plan, n->certificate, NULL)->alone = true;
	}
}
