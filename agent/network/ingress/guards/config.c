/* SPDX-License-Identifier: Apache-2.0 */
/* step: the rules around guards.lua, which describes their variables. They are the same for all routes. */
#include "agent/network/ingress/guards/config.h"

#include "api/machinery/tripod/gateway_table.h"

#define RUN_STEPS "\thttp-request lua.guard if { var(txn.guards) -m found }\n"

/* A HAProxy without Lua refuses all requests that have guards. */
static const char last_rules[] = RUN_STEPS
	"\thttp-response lua.modify_response if { var(txn.pending) -m int 1 }\n"
	"\t.endif\n"
	"\thttp-request deny deny_status 503 if { var(txn.guards) -m found }\n"
	"\thttp-request set-header Host %[var(txn.new_host)] if { var(txn.new_host) -m found }\n"
	"\thttp-request set-path %[var(txn.new_path)] if { var(txn.new_path) -m found }\n"
	"\thttp-response deny deny_status 500 if { var(txn.pending) -m int 1 }\n"
	"\thttp-after-response replace-header Set-Cookie '^" INGRESS_POD_COOKIE "=([0-9a-f]+)' "
	"'%[var(txn.cookie)]\\1%[var(txn.cookie_end)]' if { var(txn.cookie) -m found }\n";

void ingress_guards_write_scripts(const struct ingress_routes *routes, struct buf *out)
{
	if (routes->has_guards || routes->has_options)
		buf_add_str(out,
			    "\t.if feature(LUA)\n\tlua-load-per-thread buckets.lua\n\t.endif\n");
	if (routes->has_guards)
		buf_add_str(out, "\t.if feature(LUA)\n"
				 "\tlua-load-per-thread guards.lua\n"
				 "\tlua-load-per-thread guards_auth.lua\n"
				 "\tlua-load-per-thread guards_headers.lua\n"
				 "\t.endif\n");
}

/* Rules cannot loop, so they are repeated for each time that the steps may pause. */
void ingress_guards_write_rules(const struct ingress_routes *routes, bool has_v4, struct buf *out)
{
	if (!routes->has_guards)
		return;
	buf_add_str(out, "\tacl has_bucket var(txn.bucket_end) -m found\n"
			 "\t.if feature(LUA)\n");
	for (int i = 0; i < GATEWAY_GUARD_PAUSES_MAX; i++)
		buf_printf(out,
			   RUN_STEPS
			   "\thttp-request track-sc%d var(txn.entry_key) table clients-guarded if "
			   "has_bucket { var(txn.has_share) -m bool }\n"
			   "\thttp-request track-sc%d var(txn.entry_key) table "
			   "clients-guarded-surplus if "
			   "has_bucket\n"
			   "\thttp-request sc-set-gpt0(%d) var(txn.bucket_end) if has_bucket\n"
			   "\thttp-request do-resolve(txn.guard_ip,default,%s) var(txn.guard_host) "
			   "if { var(txn.guard_host) -m found }\n",
			   i, i, i, has_v4 ? "ipv4" : "ipv6");
	buf_add_str(out, last_rules);
}

/* Entries take memory only while they exist. The first table holds two periods' shares of 50 namespaces. */
void ingress_guards_write_buckets(const char *name, int period_s, struct buf *out)
{
	buf_printf(out,
		   "backend clients-%s\n"
		   "\tstick-table type binary len 20 size 500k expire %ds store gpt0\n"
		   "backend clients-%s-surplus\n"
		   "\tstick-table type binary len 20 size 100k expire %ds store gpt0\n",
		   name, period_s, name, period_s);
}

void ingress_guards_write_table(const struct ingress_routes *routes, struct buf *out)
{
	if (routes->has_guards)
		ingress_guards_write_buckets("guarded", 24 * 60 * 60, out);
}
