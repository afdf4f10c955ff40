/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the authorizers of an AuthorizationConfiguration.
 *
 *   for a webhook: SubjectAccessReview -> match conditions -> cache or call -> decision
 *
 * The first that allows or denies decides. A failure counts as failurePolicy says, but a missing answer
 * always denies: load must not switch a webhook off. [fields: unchecked]
 */
#include "api/machinery/authorizer_reason.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/selector_impl.h"
#include "api/server/flow.h"
#include "api/server/login/login.h"

#define AUTHORIZED_TTL_MS   300000
#define UNAUTHORIZED_TTL_MS 30000

const char login_unanswered[] = "An identity provider or webhook has not answered yet";

/* ---- the review ---- */

/* What cannot be expressed is left out, which only widens the request. */
static void add_selector(struct arena *a, struct value *attributes, const char *name,
			 const struct requirement *first)
{
	static const char *const operators[OP_LESS + 1] = {
		[OP_EQUALS] = "In",    [OP_IN] = "In",         [OP_NOT_EQUALS] = "NotIn",
		[OP_NOT_IN] = "NotIn", [OP_EXISTS] = "Exists", [OP_NOT_EXISTS] = "DoesNotExist",
	};

	for (const struct requirement *r = first; r != NULL; r = r->next) {
		const struct rbac_texts values = { (const char *const *)r->values, r->value_count };
		struct value item = value_object();

		if (operators[r->op] == NULL)
			continue;
		value_set_str(a, &item, "key", r->key);
		value_set_str(a, &item, "operator", operators[r->op]);
		value_set(a, &item, "values", rbac_texts_value(a, values));
		value_append(
			a,
			value_need_list(a, value_need_object(a, attributes, name), "requirements"),
			item);
	}
}

static struct value describe_attributes(struct arena *a, const struct attributes *at)
{
	struct selector *fields = NULL, *labels = NULL;
	scoped_err struct err *bad_fields = selector_parse_fields(a, at->field_selector, &fields);
	scoped_err struct err *bad_labels = selector_parse_labels(a, at->label_selector, &labels);
	struct value v = value_object();

	value_set_str(a, &v, "verb", at->verb);
	if (!at->is_resource) {
		value_set_str(a, &v, "path", at->path);
		return v;
	}
	value_set_str(a, &v, "namespace", at->ns);
	value_set_str(a, &v, "group", at->group);
	value_set_str(a, &v, "version", at->version);
	value_set_str(a, &v, "resource", at->resource);
	value_set_str(a, &v, "subresource", at->subresource);
	value_set_str(a, &v, "name", at->name);
	/* Other verbs ignore selectors, which must then not earn them a right. */
	if (strcmp(at->verb, "list") != 0 && strcmp(at->verb, "watch") != 0 &&
	    strcmp(at->verb, "deletecollection") != 0)
		return v;
	if (bad_fields == NULL && fields != NULL)
		add_selector(a, &v, "fieldSelector", fields->fields);
	if (bad_labels == NULL && labels != NULL)
		add_selector(a, &v, "labelSelector", labels->labels);
	return v;
}

/* With empty fields, which expressions may read. */
static struct value describe_request(struct arena *a, const struct user *u,
				     const struct attributes *at)
{
	struct value spec = value_object();

	value_set_str(a, &spec, "user", u->name);
	value_set_str(a, &spec, "uid", u->uid != NULL ? u->uid : "");
	value_set(a, &spec, "groups",
		  rbac_texts_value(a, (struct rbac_texts){ u->groups, u->group_count }));
	value_set(a, &spec, "extra", u->extra.type == VALUE_OBJECT ? u->extra : value_object());
	value_set(a, &spec, at->is_resource ? "resourceAttributes" : "nonResourceAttributes",
		  describe_attributes(a, at));
	return spec;
}

static bool has_content(const struct value *v)
{
	return !value_empty(v);
}

static void omit_empty(struct value *v)
{
	for (size_t i = 0; i < value_count(v); i++)
		omit_empty(v->type == VALUE_LIST ? value_item(v, i)
						 : &value_member_at(v, i)->value);
	if (v->type == VALUE_OBJECT)
		value_filter(v, has_content);
}

static void write_review(struct arena *a, const struct value *webhook, const struct value *request,
			 struct buf *out)
{
	const char *version = value_get_cstr(a, webhook, "subjectAccessReviewVersion");
	struct value review = value_object(), spec = value_copy(a, request);

	if (strcmp(version, "v1beta1") == 0) {
		value_set(a, &spec, "group", *value_get(&spec, "groups"));
		value_remove(&spec, "groups");
	}
	omit_empty(&spec);
	value_set_str(a, &review, "kind", "SubjectAccessReview");
	value_set_str(a, &review, "apiVersion",
		      arena_printf(a, "authorization.k8s.io/%s", version));
	value_set(a, &review, "spec", spec);
	json_write(out, &review);
}

/* ---- a webhook ---- */

struct asking {
	struct login *login;
	const struct login_part *part;
	struct arena *a;
	const struct user *user;
	struct value request;
	const char *reason; /* Of the last authorizer. */
};

/* A condition that is false outweighs one that fails. */
static bool match_conditions(struct asking *s, const struct value *conditions,
			     const char **ret_error)
{
	VALUE_FOR(condition, conditions) {
		const struct value *text = value_get(condition, "expression");
		struct value holds;
		scoped_err struct err *e =
			login_evaluate(&s->part->document, s->a, text, &s->request, &holds);

		if (e != NULL)
			*ret_error = arena_strdup(s->a, e->message);
		else if (!value_true(&holds))
			return false;
	}
	return true;
}

static bool is_optional(const struct value *v, enum value_type type)
{
	return v == NULL || v->type == VALUE_NULL || v->type == type;
}

static bool is_malformed(const struct value *status)
{
	return !is_optional(status, VALUE_OBJECT) ||
	       !is_optional(value_get(status, "denied"), VALUE_BOOL) ||
	       !is_optional(value_get(status, "allowed"), VALUE_BOOL);
}

static int64_t get_ttl_ms(const struct value *webhook, const struct answer *answer)
{
	bool allowed = value_true(value_path(&answer->body, "status.allowed"));
	const struct value *caches = value_get(webhook, allowed ? "cacheAuthorizedRequests"
								: "cacheUnauthorizedRequests");
	int64_t ms = setting_duration_ms(
		value_get(webhook, allowed ? "authorizedTTL" : "unauthorizedTTL"), 0);

	if (answer->error != NULL || (caches != NULL && !value_true(caches)))
		return 0;
	if (ms > 0)
		return ms;
	return allowed ? AUTHORIZED_TTL_MS : UNAUTHORIZED_TTL_MS;
}

static enum decision decide_failure(struct asking *s, const struct value *webhook, const char *why)
{
	s->reason = arena_printf(s->a, AUTHORIZER_FAILURE "%s", why);
	return value_is(value_get(webhook, "failurePolicy"), "Deny") ? DECISION_DENY
								     : DECISION_NO_OPINION;
}

static enum decision ask_webhook(struct asking *s, const struct value *webhook,
				 struct remote *remote)
{
	const struct value *status;
	const char *error = NULL;
	scoped_buf review = { 0 };
	struct answer answer;
	struct question q;

	if (!match_conditions(s, value_get(webhook, "matchConditions"), &error))
		return DECISION_NO_OPINION;
	if (error != NULL)
		return decide_failure(s, webhook, error);
	write_review(s->a, webhook, &s->request, &review);
	q = (struct question){
		.fetcher = &s->login->fetcher,
		.remote = remote,
		.url = value_cstr(s->a,
				  value_path(webhook, "connectionInfo.kubeConfigFile.server")),
		.body = buf_bytes(&review),
		.member = "status",
		.timeout_ms = setting_duration_ms(value_get(webhook, "timeout"), 0),
		.client = flow_client_of_user(s->user->name),
	};
	answer = remote_recall(&q, s->a);
	status = value_get(&answer.body, "status");
	if (answer.error == NULL && is_malformed(status))
		answer.error = "its status is malformed";
	/* A call that a stopping master has ended is no failure of the webhook. */
	if (answer.age_ms > get_ttl_ms(webhook, &answer) ||
	    (answer.error != NULL && q.fetcher->stopped)) {
		remote_await(&q);
		s->reason = login_unanswered;
		return DECISION_DENY;
	}
	if (answer.error != NULL)
		return decide_failure(s, webhook, answer.error);
	s->reason = value_get_cstr(s->a, status, "reason");
	if (value_true(value_get(status, "denied")))
		return DECISION_DENY;
	return value_true(value_get(status, "allowed")) ? DECISION_ALLOW : DECISION_NO_OPINION;
}

enum decision login_authorize(struct login *l, const struct user *u, const struct attributes *at,
			      struct arena *a, enum decision rbac, const char **reason)
{
	scoped_part *p = login_get(l, LOGIN_AUTHORIZATION);
	scoped_arena scratch = { 0 };
	scoped_buf reasons = { 0 };
	struct asking s = { .login = l, .part = p, .a = &scratch, .user = u };
	const struct value *list;

	if (p == NULL)
		return rbac;
	list = value_get(&p->document.root, "authorizers");
	if (list == NULL) {
		*reason = "the cluster's setting 'authorization' is invalid";
		return DECISION_DENY;
	}
	s.request = describe_request(&scratch, u, at);
	for (size_t i = 0; i < value_count(list); i++) {
		enum decision decision = DECISION_NO_OPINION;

		s.reason = "";
		if (p->remotes[i] != NULL) {
			decision = ask_webhook(&s, value_get(value_at(list, i), "webhook"),
					       p->remotes[i]);
		} else if (value_is(value_get(value_at(list, i), "type"), "RBAC")) {
			decision = rbac;
			s.reason = *reason;
		}
		if (decision != DECISION_NO_OPINION) {
			*reason =
				s.reason == login_unanswered ? s.reason : arena_strdup(a, s.reason);
			return decision;
		}
		if (s.reason[0] != '\0')
			buf_printf(&reasons, "%s%s", reasons.len > 0 ? "\n" : "", s.reason);
	}
	*reason = arena_text(a, buf_bytes(&reasons));
	return DECISION_NO_OPINION;
}
