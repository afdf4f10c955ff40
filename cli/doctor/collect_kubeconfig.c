/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: tries the kubeconfig of kubectl. On a master the command has other credentials, so it works
 * where an outdated copy of admin.conf does not. [fields: unchecked]
 */
#include "api/machinery/input/kubeconfig.h"
#include "base/address.h"
#include "base/cause/cause.h"
#include "cli/client/find.h"
#include "cli/doctor/collect.h"
#include "cli/status/status.h"
#include "daemon/client/terminal.h"

/* That of a former cluster has another CA, but the same server. */
static bool is_for_this_cluster(const struct collection *c, const struct kubeconfig *k)
{
	const char *host = c->masters.server.host ?: "";
	const char *url =
		arena_printf(c->a, "https://%s", arena_address(c->a, host, c->masters.api_port));

	VALUE_FOR(member, value_path(&c->facts, "status.members"))
		if (value_is(value_get(member, "api"), k->server))
			return true;
	return strcmp(k->server, url) == 0 || masters_has_ca(c->a, c->masters.pki, k->ca);
}

static void try_kubeconfig(struct collection *c, const char *path)
{
	struct masters masters = { 0 };
	struct query q = { 0 };
	scoped_err struct err *e = masters_open(path, NULL, &masters);

	if (e == NULL)
		e = query_masters(&masters, &q);
	if (e == NULL && query_newest(&q) == NULL && q.masters[0].why != NULL)
		value_set(c->a, &c->facts, "kubeconfig",
			  OBJECT_OF(c->a, { "path", value_str(path) },
				    { "error", value_str(arena_strdup(c->a, q.masters[0].why)) },
				    { "code", value_str(err_code_name(q.masters[0].code)) },
				    { "cause", value_str(cause_name(q.masters[0].cause)) }));
	query_free(&q);
	masters_deinit(&masters);
}

void collect_kubeconfig(struct collection *c)
{
	const char *path = masters_kubeconfig(c->a);
	scoped_err struct err *e = NULL;
	struct kubeconfig k;

	if (c->masters.pki == NULL)
		return;
	e = kubeconfig_load(c->a, path, NULL, &k);
	/* A credential plugin may ask for a login. */
	if (e == NULL && k.plugin == NULL && is_for_this_cluster(c, &k))
		try_kubeconfig(c, path);
}
