/* SPDX-License-Identifier: Apache-2.0 */
/* The processes in the pod of an order for a certificate (docs/internals/ctrl/acme.md). Calls block. */
#ifndef WORKERS_ACME_WORKER_H
#define WORKERS_ACME_WORKER_H

#include "api/machinery/tripod/acme.h"

/* The machine's CAs, and those of the settings. */
#define ACME_CA_BUNDLE "/tmp/ca.crt"

/* The arguments are name and uid of the order's Secret. (order.c) */
int acme_order_main(char **args);
/* lego's provider `exec` calls it with: SCRIPT present|cleanup NAME VALUE. (cloudflare.c) */
int acme_cloudflare_main(char **args);

/* ---- lego.c ---- */

struct lego_result {
	const char *certificate, *key; /* PEM */
	int64_t retry_after_s;         /* With an error: how long the CA wants no order. */
};
struct err *lego_obtain(struct arena *a, const struct value *request, struct bytes account_key,
			struct lego_result *ret) MUST_CHECK;

/* ---- https.c ---- */

struct acme_call {
	const char *method, *url, *token, *ca_file;
	const char *proxy;        /* As in struct curl_transfer. */
	const struct value *body; /* NULL = none. That of a PATCH is a merge patch. */
};
/* A status other than 2xx is an error that quotes the answer. UNAVAILABLE: another attempt may succeed. */
struct err *acme_call_send(struct arena *a, const struct acme_call *call,
			   struct value *ret) MUST_CHECK;

#endif
