/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: holds a Lease through the Service `kubernetes`, with the pod's service account. It has no rival.
 *
 *   connect again until the wanted master answers -> renew (renewal.h) -> lost: exit
 */
#include "lab/drill/lease_holder.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "base/os/file.h"
#include "lab/drill/h2_client.h"
#include "lab/drill/renewal.h"

#define ACCOUNT_DIR       "/var/run/secrets/kubernetes.io/serviceaccount/"
#define TOKEN_BYTES_MAX   16384
#define SERVICE_PORT      443
#define SEARCH_PAUSE_MS   50
#define SEARCH_TIMEOUT_MS 5000

struct holder {
	struct h2_client client;
	const char *path;
	const char *wanted; /* A name in the master's certificate. */
	enum { HOLDER_SEARCHING, HOLDER_RENEWING } state;
	struct renewal renewal;
	struct loop_timer next;
	struct buf lease; /* As it was last seen. */
};

static struct err *send_update(struct holder *h)
{
	struct value lease, *spec;
	scoped_arena a = { 0 };

	TRY(json_parse(&a, buf_bytes(&h->lease), &lease));
	spec = value_need_object(&a, &lease, "spec");
	value_set_str(&a, spec, "holderIdentity", "drill");
	value_set(&a, spec, "leaseDurationSeconds", value_int(RENEWAL_LEASE_S));
	value_set_str(&a, spec, "renewTime",
		      arena_micro_time_text(&a, loop_wall_ms(h->client.loop)));
	h2_client_send(&h->client, "PUT", h->path, arena_json_text(&a, &lease),
		       h->renewal.timeout_ms);
	return NULL;
}

static void on_next(struct loop_timer *timer)
{
	struct holder *h = container_of(timer, struct holder, next);
	scoped_err struct err *e = NULL;

	if (h->state == HOLDER_SEARCHING)
		h2_client_send(&h->client, "GET", h->path, "", SEARCH_TIMEOUT_MS);
	else if (h->renewal.next == RENEWAL_READ)
		h2_client_send(&h->client, "GET", h->path, "", h->renewal.timeout_ms);
	else if (h->renewal.next == RENEWAL_LOST)
		e = err_new(ERR_TIMEOUT, "the Lease is lost");
	else
		e = send_update(h);
	if (e != NULL) {
		fprintf(stderr, "%s\n", e->message);
		exit(1);
	}
}

static bool is_at_wanted_master(const struct holder *h)
{
	const struct tls_peer *peer = h->client.conn != NULL ? conn_peer(h->client.conn) : NULL;

	for (size_t i = 0; peer != NULL && i < peer->san_count; i++) {
		if (strcmp(peer->sans[i], h->wanted) == 0)
			return true;
	}
	return false;
}

static void on_done(struct h2_client *c, int status, struct bytes body)
{
	struct holder *h = container_of(c, struct holder, client);
	const uint64_t now_ms = loop_now_ms(c->loop);
	enum renewal_outcome outcome =
		status == H2_CLIENT_DISCONNECTED ? RENEWAL_DISCONNECTED : RENEWAL_FAILED;

	if (status == 200) {
		outcome = RENEWAL_SUCCEEDED;
		buf_reset(&h->lease);
		buf_add(&h->lease, body.data, body.len);
	} else {
		fprintf(stderr, "a request has failed: status %d\n", status);
	}
	if (h->state == HOLDER_RENEWING) {
		renewal_step(&h->renewal, outcome, now_ms);
		loop_timer_start(&h->next, h->renewal.send_ms - now_ms);
	} else if (outcome == RENEWAL_SUCCEEDED && is_at_wanted_master(h)) {
		h->state = HOLDER_RENEWING;
		h->renewal = renewal_begin(now_ms);
		loop_timer_start(&h->next, 0);
	} else {
		h2_client_disconnect(c);
		loop_timer_start(&h->next, SEARCH_PAUSE_MS);
	}
}

static struct err *find_service(struct arena *a, struct request_target *ret)
{
	static const char *const alpn[] = { "h2", NULL };

	ret->server_name = getenv("KUBERNETES_SERVICE_HOST") ?: "";
	ret->bearer = file_read_text(a, ACCOUNT_DIR "token", TOKEN_BYTES_MAX);
	TRY(address_from_host(ret->server_name, SERVICE_PORT, &ret->address));
	return tls_open(&(struct tls_config){ .ca_file = ACCOUNT_DIR "ca.crt", .alpn = alpn },
			&ret->tls);
}

int lease_holder_main(char **args)
{
	scoped_arena a = { 0 };
	struct holder h = { .client.on_done = on_done,
			    .path = args[0],
			    .wanted = arena_printf(&a, "IP:%s", args[1]) };
	scoped_err struct err *e = find_service(&a, &h.client.to);

	if (e != NULL) {
		fprintf(stderr, "cannot use the pod's service account: %s\n", e->message);
		return 1;
	}
	h.client.loop = loop_new("holder");
	h2_client_init(&h.client);
	loop_timer_init(&h.next, h.client.loop, on_next);
	loop_timer_start(&h.next, 0);
	loop_run(h.client.loop);
	return 1;
}
