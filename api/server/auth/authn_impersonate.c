/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: impersonation by the headers Impersonate-User, -Uid, -Group and -Extra-* (Kubernetes:
 * KEP-5284, endpoints/filters/impersonation).
 *
 * Constrained impersonation requires the verb "impersonate-on:<mode>:<verb>" for the request itself
 * and "impersonate:<mode>" for each impersonated attribute. The modes are: the node that a service
 * account runs on, any node, a service account, other users. Legacy impersonation requires the verb
 * "impersonate" for users, groups, service accounts, uids and extras, for any request. The modes
 * are tried in this order. If none allows the request, the error of the first applicable one is
 * returned.
 */
#include "api/machinery/text_format.h"
#include "api/server/auth/auth.h"
#include "base/encoding.h"

#define AUTHENTICATION_GROUP "authentication.k8s.io"
#define NODE_NAME_EXTRA      "authentication.kubernetes.io/node-name"
#define WILDCARD_CHECK_MIN   4 /* From this number on, one check for "*" is tried first. */

struct impersonation {
	struct arena *a;
	const struct user *requestor;
	const struct attributes *at;
	const struct user *wanted;
	authorize_fn *authorize;
	void *data;
	const char *verb; /* "impersonate:user-info" */
	bool constrained;
};

/* ---- headers ---- */

/* Decodes the rest of the header's name, which is in lower case. Returned unchanged if a %-escape
 * is malformed. */
static const char *decode_extra_key(struct arena *a, struct bytes name)
{
	char *out = arena_alloc(a, name.len + 1);

	return percent_decode(name, false, out) ? out : arena_text(a, name);
}

static void read_headers(struct arena *a, const struct http_header *headers, size_t count,
			 struct user *u)
{
	static const char extra[] = "impersonate-extra-";

	for (size_t i = 0; i < count; i++) {
		const struct http_header *h = &headers[i];

		if (bytes_eq_str(h->name, "impersonate-user") && u->name[0] == '\0')
			u->name = arena_text(a, h->value);
		else if (bytes_eq_str(h->name, "impersonate-uid") && u->uid[0] == '\0')
			u->uid = arena_text(a, h->value);
		else if (bytes_eq_str(h->name, "impersonate-group"))
			user_add_group(a, u, arena_text(a, h->value));
		else if (bytes_has_prefix(h->name, BYTES_STR(extra)))
			user_add_extra(a, u,
				       decode_extra_key(a, BYTES(h->name.data + sizeof(extra) - 1,
								 h->name.len - sizeof(extra) + 1)),
				       arena_text(a, h->value));
	}
}

/* Appends []string{"a", "b"}, as Go prints it with %#v. */
static void add_go_strings(struct buf *out, const struct value *list)
{
	buf_add_str(out, "[]string{");
	for (size_t i = 0; i < value_item_count(list); i++) {
		buf_add_str(out, i > 0 ? ", " : "");
		rbac_quoted(value_bytes(value_item(list, i)), out);
	}
	buf_add_byte(out, '}');
}

static struct err *no_user_name_error(struct arena *a, const struct user *u)
{
	scoped_buf text = { 0 };
	struct value groups = value_list();
	struct value extra = u->extra;

	for (size_t i = 0; i < u->group_count; i++)
		value_append(a, &groups, value_str(u->groups[i]));
	buf_add_str(&text, "&user.DefaultInfo{Name:\"\", UID:");
	rbac_quoted(BYTES_STR(u->uid), &text);
	buf_add_str(&text, ", Groups:");
	if (u->group_count == 0)
		buf_add_str(&text, "[]string(nil)");
	else
		add_go_strings(&text, &groups);
	buf_add_str(&text, ", Extra:map[string][]string");
	if (extra.type != VALUE_OBJECT) {
		buf_add_str(&text, "(nil)");
	} else {
		value_sort(&extra);
		for (size_t i = 0; i < value_member_count(&extra); i++) {
			buf_add_str(&text, i == 0 ? "{" : ", ");
			rbac_quoted(member_key(value_member_at(&extra, i)), &text);
			buf_add_byte(&text, ':');
			add_go_strings(&text, &value_member_at(&extra, i)->value);
		}
		buf_add_byte(&text, '}');
	}
	buf_add_byte(&text, '}');
	return err_new(ERR_BAD_REQUEST, "requested %.*s without impersonating a user name",
		       BYTES_ARGS(text));
}

/* ---- checks ---- */

static struct err *check_authorized(const struct impersonation *run, const struct attributes *at)
{
	const char *reason = "";

	if (run->authorize(run->data, run->requestor, at, &reason) == DECISION_ALLOW)
		return NULL;
	return forbidden_error(run->requestor, at, reason);
}

static struct attributes make_attributes(const struct impersonation *run, const char *group,
					 const char *resource, const char *name)
{
	return (struct attributes){
		.is_resource = true,
		.verb = run->verb,
		.path = "",
		.prefix = group[0] == '\0' ? "api" : "apis",
		.group = group,
		.version = "v1",
		.ns = "",
		.resource = resource,
		.subresource = "",
		.name = name,
		.field_selector = "",
		.label_selector = "",
	};
}

static const char *identity_group(const struct impersonation *run)
{
	return run->constrained ? AUTHENTICATION_GROUP : "";
}

static struct err *check_name(const struct impersonation *run, struct user *u)
{
	struct attributes at = make_attributes(run, identity_group(run), "users", u->name);
	const char *node = run->constrained ? user_names_node(u->name) : NULL;
	const char *ns, *name;

	if (node != NULL) {
		at.resource = "nodes";
		/* The node on which the requestor runs, whatever its name. */
		at.name = strcmp(run->verb, "impersonate:associated-node") == 0 ? "*" : node;
		user_add_group(run->a, u, "system:nodes");
	}
	if (user_is_service_account(run->a, u->name, &ns, &name)) {
		at.resource = "serviceaccounts";
		at.ns = ns;
		at.name = name;
		if (u->group_count == 0) {
			user_add_group(run->a, u, "system:serviceaccounts");
			user_add_group(run->a, u,
				       arena_printf(run->a, "system:serviceaccounts:%s", ns));
		}
	}
	return check_authorized(run, &at);
}

static struct err *check_groups(const struct impersonation *run)
{
	const struct user *w = run->wanted;
	struct attributes at = make_attributes(run, identity_group(run), "groups", "");

	for (size_t i = 0; run->constrained && i < w->group_count; i++) {
		if (w->groups[i][0] == '\0')
			return forbidden_error(
				run->requestor, &at,
				"impersonating the empty string group is not allowed");
		if (strcmp(w->groups[i], "system:masters") == 0) {
			at.name = w->groups[i];
			return forbidden_error(
				run->requestor, &at,
				"impersonating the system:masters group is not allowed");
		}
	}
	if (run->constrained && w->group_count >= WILDCARD_CHECK_MIN) {
		const char *reason;

		at.name = "*";
		if (run->authorize(run->data, run->requestor, &at, &reason) == DECISION_ALLOW)
			return NULL;
	}
	for (size_t i = 0; i < w->group_count; i++) {
		at.name = w->groups[i];
		TRY(check_authorized(run, &at));
	}
	return NULL;
}

static bool is_extra_key(struct bytes key)
{
	for (size_t i = 0; i < key.len; i++) {
		if (key.data[i] >= 'A' && key.data[i] <= 'Z')
			return false;
	}
	return format_ok(FORMAT_DOMAIN_PREFIXED_PATH, key);
}

/* Keys must be lower-case paths with a domain prefix; values must not be empty. */
static const char *extra_problem(const struct value *extra)
{
	for (size_t i = 0; i < value_member_count(extra); i++) {
		const struct member *m = value_member_at(extra, i);

		if (m->key_len == 0)
			return "impersonating the empty string key in extra is not allowed";
		for (size_t j = 0; j < value_item_count(&m->value); j++) {
			if (value_item(&m->value, j)->len == 0)
				return "impersonating the empty string value in extra is not "
				       "allowed";
		}
		if (!is_extra_key(member_key(m)))
			return "impersonating an invalid key in extra is not allowed: it must be a "
			       "domain-prefixed path in lower case (such as \"acme.io/foo\")";
	}
	return NULL;
}

static struct err *check_extra(const struct impersonation *run)
{
	const struct value *extra = &run->wanted->extra;
	struct attributes at = make_attributes(run, AUTHENTICATION_GROUP, "userextras", "");
	size_t count = 0;

	if (value_count(extra) == 0)
		return NULL;
	if (run->constrained && extra_problem(extra) != NULL)
		return forbidden_error(run->requestor, &at, extra_problem(extra));
	for (size_t i = 0; i < value_member_count(extra); i++)
		count += value_member_at(extra, i)->value.len;
	if (run->constrained && count >= WILDCARD_CHECK_MIN) {
		const char *reason;

		at.subresource = at.name = "*";
		if (run->authorize(run->data, run->requestor, &at, &reason) == DECISION_ALLOW)
			return NULL;
	}
	for (size_t i = 0; i < value_member_count(extra); i++) {
		const struct member *m = value_member_at(extra, i);

		at.subresource = arena_strndup(run->a, m->key, m->key_len);
		for (size_t j = 0; j < value_item_count(&m->value); j++) {
			at.name = value_cstr(run->a, value_item(&m->value, j));
			TRY(check_authorized(run, &at));
		}
	}
	return NULL;
}

static struct err *check_identity(const struct impersonation *run, struct user *ret)
{
	struct user u = *run->wanted;
	bool anonymous = strcmp(u.name, "system:anonymous") == 0;
	const char *common_group = anonymous ? "system:unauthenticated" : "system:authenticated";

	TRY(check_name(run, &u));
	if (u.uid[0] != '\0') {
		const struct attributes at =
			make_attributes(run, AUTHENTICATION_GROUP, "uids", u.uid);

		TRY(check_authorized(run, &at));
	}
	TRY(check_groups(run));
	TRY(check_extra(run));
	if (!user_in_group(&u, common_group) &&
	    (anonymous || !user_in_group(&u, "system:unauthenticated")))
		user_add_group(run->a, &u, common_group);
	*ret = u;
	return NULL;
}

/* ---- modes ---- */

/* Is the requestor a service account whose token names the requested node? */
static bool is_own_node(const struct impersonation *run)
{
	const char *node = user_names_node(run->wanted->name);
	const struct value *runs_on = value_get(&run->requestor->extra, NODE_NAME_EXTRA);
	const char *ns, *name;

	return node != NULL && user_is_service_account(run->a, run->requestor->name, &ns, &name) &&
	       value_count(runs_on) == 1 && value_is(value_at(runs_on, 0), node);
}

static struct err *impersonate_constrained(struct impersonation *run, const char *mode,
					   struct user *ret)
{
	struct attributes at = *run->at;

	at.verb = arena_printf(run->a, "impersonate-on:%s:%s", mode, run->at->verb);
	run->verb = arena_printf(run->a, "impersonate:%s", mode);
	run->constrained = true;
	TRY(check_authorized(run, &at));
	return check_identity(run, ret);
}

struct err *impersonate(struct arena *a, const struct http_header *headers, size_t header_count,
			const struct user *requestor, const struct attributes *at,
			authorize_fn *authorize, void *data, struct user *ret_user,
			bool *ret_impersonates)
{
	struct user wanted = { .name = "", .uid = "", .extra = value_null() };
	struct impersonation run = { .a = a,
				     .requestor = requestor,
				     .at = at,
				     .wanted = &wanted,
				     .authorize = authorize,
				     .data = data };
	struct err *first = NULL, *e;
	bool only_name, node, service_account;
	const char *ns, *name;

	read_headers(a, headers, header_count, &wanted);
	*ret_impersonates = wanted.name[0] != '\0';
	if (wanted.name[0] == '\0')
		return wanted.uid[0] == '\0' && wanted.group_count == 0 &&
				       wanted.extra.type == VALUE_NULL
			       ? NULL
			       : no_user_name_error(a, &wanted);
	only_name =
		wanted.uid[0] == '\0' && wanted.group_count == 0 && wanted.extra.type == VALUE_NULL;
	node = user_names_node(wanted.name) != NULL;
	service_account = user_is_service_account(a, wanted.name, &ns, &name);
	const struct {
		const char *mode;
		bool applies;
	} modes[] = {
		{ "associated-node", only_name && is_own_node(&run) },
		{ "arbitrary-node", only_name && node },
		{ "serviceaccount", only_name && service_account },
		{ "user-info", !node && !service_account },
	};
	for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
		if (!modes[i].applies)
			continue;
		e = impersonate_constrained(&run, modes[i].mode, ret_user);
		if (e == NULL) {
			err_free(first);
			return NULL;
		}
		first = err_keep_first(first, e);
	}
	run.verb = "impersonate";
	run.constrained = false;
	e = check_identity(&run, ret_user);
	if (e == NULL) {
		err_free(first);
		return NULL;
	}
	return err_keep_first(first, e);
}
