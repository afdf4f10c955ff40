/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission webhooks: HTTPS servers that can reject or change writes (k8s.io/apiserver,
 * pkg/admission/plugin/webhook).
 *
 *   configurations (trees) --webhooks_of--> struct webhook --webhook_matches--> matches a request?
 *   review_request.c: AdmissionReview    review_response.c: response    call.c: HTTPS
 *
 * Admission itself never waits. The plugins only report that webhooks must be called; write.c then
 * calls them and prepares the write again with the results:
 *
 *   prepare -> mutating webhooks match: call them in order -> prepare with the changed object
 *           -> validating webhooks match: call them in parallel -> commit
 *
 * A request that matches no webhook costs one lookup in the store's memory for each of the two
 * kinds, and a waiting request does not block the loop.
 */
#ifndef API_SERVER_WEBHOOK_WEBHOOK_H
#define API_SERVER_WEBHOOK_WEBHOOK_H

#include "api/server/policy/policy.h"

/* Each may be empty. */
struct webhook_credentials {
	struct bytes certificate, key, authorization;
};

struct tls;
struct webhook {
	const char *name, *configuration;
	const struct value *spec; /* A MutatingWebhook or ValidatingWebhook. */
	struct policy conditions;
	struct webhook_credentials credentials;
	bool mutating;
	bool is_static;        /* Of the setting "admission". */
	bool ignores_failures; /* failurePolicy: Ignore */
	uint64_t timeout_ms;
	struct tls *tls;        /* Created before the first call. */
	int64_t calls;          /* Number of calls in progress. */
	uint64_t down_until_ms; /* It has failed, and writes of failover do not wait for it. */
};

/* All webhooks of one kind, static ones first, in the order of the names of their configurations. */
struct webhooks {
	unsigned refs; /* The server and requests that call the webhooks. */
	struct arena arena;
	uint64_t state; /* State of the store when the set was built. */
	uint64_t setup; /* Likewise, admission_setup_generation(). */
	struct webhook *items;
	size_t count, cap;
};
/* *ret is NULL if there are none. The set is valid while the server caches it; hold a reference to
 * keep it longer. (webhook_set.c) */
struct err *webhooks_of(struct admission *ad, bool mutating, struct webhooks **ret) MUST_CHECK;
struct webhooks *webhooks_ref(struct webhooks *w);
void webhooks_unref(struct webhooks *w); /* Accepts NULL. */

/* Matches rules, selectors and matchPolicy. ns: namespace of the request; null: none. */
static inline bool webhook_matches(const struct admission *ad, const struct webhook *w,
				   const struct value *ns, struct policy_view *ret)
{
	return policy_selectors_match(ad, w->spec, ns) &&
	       policy_rules_match(ad, value_get(w->spec, "rules"),
				  value_is(value_get(w->spec, "matchPolicy"), "Equivalent"), ret);
}

struct api_local;
/* Whether the write goes on if a webhook fails, whatever its failurePolicy. local: see api_local_of.
 * (failover_writes.c) */
bool webhook_is_failover_write(const struct attributes *at, const struct user *user,
			       const struct api_local *local);

/* ---- AdmissionReview request (review_request.c) ---- */

/* Appends the AdmissionReview as JSON. */
struct err *webhook_review_write(const struct admission *ad, const struct webhook *w,
				 const struct policy_view *view, const char *uid,
				 struct buf *out) MUST_CHECK;
/* Applies a JSON patch to r->object in the version of the webhook, then sets defaults. */
struct err *webhook_patch(const struct admission *ad, const struct webhook *w,
			  const struct policy_view *view, const struct value *patch,
			  bool *ret_changed) MUST_CHECK;

/* ---- AdmissionReview response (review_response.c) ---- */

struct webhook_response {
	bool allowed;
	struct value status;      /* Status of a rejection; null: none. */
	struct value patch;       /* JSON patch; null: none. */
	struct value warnings;    /* List of strings. */
	struct value annotations; /* For the audit log; null: none. */
};
/* Decodes a review like the client of Kubernetes. */
struct err *webhook_review_parse(struct arena *a, struct bytes body, struct value *ret) MUST_CHECK;
/* uid and version ("v1") are those of the request. Errors are those that Kubernetes reports after
 * "failed calling webhook". */
struct err *webhook_review_read(struct arena *a, const struct webhook *w, const char *version,
				const char *uid, struct bytes json,
				struct webhook_response *ret) MUST_CHECK;
/* Returns the error in a response with a status other than 200. */
struct err *webhook_status_error(struct arena *a, int status, struct bytes body) MUST_CHECK;
/* Errors for the client: the webhook denied the request, or it failed. webhook_failed takes
 * ownership of why. */
struct err *webhook_denied(struct arena *a, const struct webhook *w,
			   const struct value *status) MUST_CHECK;
struct err *webhook_failed(const struct webhook *w, struct err *why) MUST_CHECK;
/* Returns the first review version that both support, "v1" or "v1beta1", or NULL. */
const char *webhook_review_version(const struct webhook *w);

/* ---- HTTP call (call.c) ---- */

struct err *webhook_open(struct webhook *w) MUST_CHECK; /* Must be called before the first call. */
/* Returns the error as Go's client reports it, since users search for these messages. (review_response.c) */
const char *webhook_call_error(struct arena *a, const char *message);
/*
 * Sends the request and takes ownership of its buffer. Then calls done(data, status, response, e)
 * once, not inside the call; done takes ownership of e, which is set if there is no response. Holds
 * a reference to the request meanwhile.
 */
typedef void webhook_done(void *data, int status, struct bytes response, struct err *e);
struct err *webhook_call(struct api_request *r, struct webhook *w, uint64_t timeout_ms,
			 struct buf *request, webhook_done *done, void *data) MUST_CHECK;

/* The server is closing: completes all calls with an error. */
void webhook_call_end_all(struct api_server *s);

/* ---- admission plugins and calls for a write (admission_calls.c) ---- */

/*
 * The two admission plugins. webhooks_mutate returns an error that webhooks_wait() recognizes until
 * the webhooks have been called; then it sets r->object to their result. in_tree: runs the
 * preceding mutating plugins, which must run again on a changed object.
 */
struct err *webhooks_mutate(struct admission *ad,
			    struct err *(*in_tree)(struct admission *ad)) MUST_CHECK;
struct err *webhooks_validate(struct admission *ad) MUST_CHECK;

/* Returns true if a write, prepared with that result, must wait for webhooks. */
bool webhooks_wait(const struct api_request *r, const struct err *result);
/* Calls the webhooks. Then done(data, again, e) is called, not inside the call. again: the write
 * must be prepared again. */
void webhooks_call(struct api_request *r, void (*done)(void *data, bool again, struct err *e),
		   void *data);
/* Must be called before another round and at the end of the request. */
void webhooks_forget(struct api_request *r);

#endif
