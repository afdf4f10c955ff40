/* SPDX-License-Identifier: Apache-2.0 */
/* The documents that configure login, checked and compiled. Pure. */
#ifndef API_SERVER_LOGIN_DOCUMENT_H
#define API_SERVER_LOGIN_DOCUMENT_H

#include "api/machinery/cel/cel.h"
#include "api/server/request.h"
#include "base/map.h"

/* Zeroed, then the caller sets `root` and compiles. Immutable afterwards; any thread. */
struct login_document {
	struct arena arena;
	struct value root;
	struct map programs; /* By the address of their text's value. */
	bool uses_escapes;   /* An expression may write the claim "a.b" as a__dot__b. */
};
void login_document_deinit(struct login_document *d);

/* All errors are BAD_REQUEST and name the field. */
struct err *authentication_compile(struct login_document *d) MUST_CHECK;
struct err *authorization_compile(struct login_document *d) MUST_CHECK;

/* ---- checks ---- */

#define SETTING_ERROR(...) err_new(ERR_BAD_REQUEST, __VA_ARGS__)
/* The shape of what a kubeconfig says about a server, with the contents of its files. */
#define CONNECTION_SHAPE "{server: s, ca: s, certificate: s, key: s, token: s}"

/*
 * `shape` is YAML with every field that is allowed, each with a value of its type; null allows any
 * value. Members of `v` that are null are removed.
 */
struct err *setting_check_shape(struct value *v, const char *shape) MUST_CHECK;
struct err *setting_check_kind(const struct value *root, const char *kind) MUST_CHECK;
/* https, without user, query and fragment. */
struct err *setting_check_url(const struct value *object, const char *path) MUST_CHECK;
/* `choices`: "Deny, NoOpinion". */
struct err *setting_check_choice(const struct value *object, const char *path,
				 const char *choices) MUST_CHECK;
/* No two items have the same text at `path`; NULL: the items are texts. */
struct err *setting_check_unique(const struct value *list, const char *path) MUST_CHECK;
/* Calls `check` for each item of the list at `path`. */
struct err *setting_check_each(struct login_document *d, const struct value *object,
			       const char *path,
			       struct err *(*check)(struct login_document *d,
						    const struct value *item)) MUST_CHECK;
/* Of "30s", rounded up; `absent` for none, negative if it is invalid. */
int64_t setting_duration_ms(const struct value *text, int64_t absent);
bool setting_is_subdomain(struct bytes name);

/* ---- expressions (expression.c) ---- */

enum login_input { LOGIN_CLAIMS, LOGIN_USER, LOGIN_REQUEST };
struct err *login_compile(struct login_document *d, const struct value *text,
			  enum login_input input) MUST_CHECK;
/* The same for the member "expression", whose type must be bool. */
struct err *login_compile_rule(struct login_document *d, const struct value *rule,
			       enum login_input input) MUST_CHECK;
/* Does the compiled expression (NULL: none) select this claim? */
bool login_selects_claim(const struct login_document *d, const struct value *text,
			 const char *claim);
/* The result is null, a boolean, a string or a list. UNAUTHORIZED: the evaluation failed. */
struct err *login_evaluate(const struct login_document *d, struct arena *a,
			   const struct value *text, const struct value *input,
			   struct value *ret) MUST_CHECK;

#endif
