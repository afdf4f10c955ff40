/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the annotations for certificates of clients, auth-tls-*.
 *
 * They apply to the hosts of the Ingress, since a client presents its certificate before it names a path.
 * If one is invalid, all requests to the Ingress are refused.
 */
#include "api/machinery/tripod/ingress_options_impl.h"

static const char *client_verification(struct ingress_reader *r)
{
	const char *text = ingress_option_other(r, "auth-tls-verify-client");

	return text[0] == '\0' ? "on" : text;
}

const char *ingress_clients_secret(struct arena *a, const struct value *ingress)
{
	struct ingress_options o = { 0 };
	struct ingress_reader r = { .a = a, .ingress = ingress, .o = &o };

	return strcmp(client_verification(&r), "off") == 0
		       ? NULL
		       : ingress_option_secret(&r, "auth-tls-secret");
}

/* Returns -1 for an invalid value. As in ingress-nginx, "0" means 1. */
static int parse_depth(const char *text)
{
	if (text[0] == '\0')
		return 0;
	if (strlen(text) > 3 || text[strspn(text, "0123456789")] != '\0')
		return -1;
	return max((int)strtol(text, NULL, 10), 1);
}

const char *ingress_option_clients(struct ingress_reader *r, const char *text, const char *argument)
{
	const char *verify = client_verification(r),
		   *pass = ingress_option_other(r, "auth-tls-pass-certificate-to-upstream"),
		   *page = ingress_option_other(r, "auth-tls-error-page"),
		   *name = ingress_option_other(r, "auth-tls-match-cn");
	const int depth = parse_depth(ingress_option_other(r, "auth-tls-verify-depth"));
	struct ingress_clients *c = &r->o->clients;
	bool passes = false;

	if (strcmp(verify, "off") == 0)
		return NULL;
	if (ingress_option_secret(r, "auth-tls-secret") == NULL)
		return ingress_option_close(r, "must be a Secret in the same namespace");
	if (strcmp(verify, "on") != 0 && strcmp(verify, "optional") != 0)
		return ingress_option_close(
			r, "auth-tls-verify-client must be \"on\", \"off\" or \"optional\"");
	if (!ingress_option_has_hosts(r->ingress))
		return ingress_option_close(r, "needs a host in every rule");
	if (pass[0] != '\0' && ingress_option_boolean(pass, &passes) != NULL)
		return ingress_option_close(r, "auth-tls-pass-certificate-to-upstream must be "
					       "\"true\" or \"false\"");
	if (page[0] != '\0' && !ingress_option_printable(page, false))
		return ingress_option_close(r, "auth-tls-error-page must be a URL");
	if (name[0] != '\0' &&
	    (strncmp(name, "CN=", 3) != 0 || ingress_path_check(r->a, BYTES_STR(name)) != NULL))
		return ingress_option_close(r, "auth-tls-match-cn must be \"CN=\" and a "
					       "regular expression");
	if (depth < 0)
		return ingress_option_close(r, "auth-tls-verify-depth must be a number below 1000");
	r->o->guarded = true;
	*c = (struct ingress_clients){ .secret = ingress_option_secret(r, "auth-tls-secret"),
				       .optional = strcmp(verify, "optional") == 0,
				       .pass = passes,
				       .page = page[0] == '\0' ? NULL : page,
				       .name = name[0] == '\0' ? NULL : name,
				       .depth = depth };
	return NULL;
}
