/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files that read annotations of Ingresses (ingress_options*.c). */
#ifndef API_MACHINERY_TRIPOD_INGRESS_OPTIONS_IMPL_H
#define API_MACHINERY_TRIPOD_INGRESS_OPTIONS_IMPL_H

#include "api/machinery/tripod/ingress_options.h"

struct ingress_reader {
	struct arena *a;
	const struct value *ingress;
	struct ingress_options *o;
	const char *invalid_alias; /* The last one; NULL = none. */
	int64_t body_bytes;        /* The lowest limit for the body of a request; 0 = none. */
	bool closes;               /* An annotation has refused all requests. */
};

struct ingress_annotation {
	const char *name; /* Without the prefix. */
	/* Returns NULL, or why the value has no effect. */
	const char *(*read)(struct ingress_reader *r, const char *text, const char *argument);
	const char *argument;
};

/* Whether the table has this name, which is without the prefix. */
bool ingress_option_is_known(const char *name);
/* The value of another annotation; "" = absent. */
const char *ingress_option_other(struct ingress_reader *r, const char *name);
/* The Secret or ConfigMap that an annotation names, as "name" or "namespace/name"; NULL = none, or of another
 * namespace. */
const char *ingress_option_secret(struct ingress_reader *r, const char *name);
/* Whether every rule has a host, and there is no default backend. */
bool ingress_option_has_hosts(const struct value *ingress);
/* Refuses all requests to the Ingress. Returns the reason for its user. */
const char *ingress_option_close(struct ingress_reader *r, const char *why);
/* `value` must be printable. */
void ingress_option_add(struct ingress_reader *r, const char *name, const char *value);
/* Reads a limit for the bodies of requests. Of several, the lowest applies. */
const char *ingress_option_body_size(struct ingress_reader *r, const char *text,
				     const char *argument);
/* Calls `each` for the items of a list, between commas or blanks, until one returns a reason. */
const char *ingress_option_list(struct ingress_reader *r, const char *text,
				const char *(*each)(struct ingress_reader *r, const char *item,
						    const char *argument),
				const char *argument);

/* Authentication (ingress_options_auth.c). What cannot be checked closes the Ingress: without the
 * check its pods would be open to every client. */
const char *ingress_option_auth_type(struct ingress_reader *r, const char *text,
				     const char *argument);
const char *ingress_option_auth_url(struct ingress_reader *r, const char *text,
				    const char *argument);
const char *ingress_option_clients(struct ingress_reader *r, const char *text,
				   const char *argument);
const char *ingress_option_auth_snippet(struct ingress_reader *r, const char *text,
					const char *argument);

/* Reads an annotation if it is one of another controller (ingress_guards.c). Returns its problem, or NULL. */
const char *ingress_option_foreign(struct ingress_reader *r, const struct member *annotation);

#endif
