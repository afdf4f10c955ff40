/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/ingress/routes: which protocol the backend of an Ingress gets. */
#include "agent/network/ingress/routes.h"
#include "api/machinery/tripod/ingress_class.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

static enum ingress_protocol choose_protocol(const char *port, const char *of_class)
{
	static const char service[] = "{'metadata':{'namespace':'n','name':'s'},'spec':{'ports':[{'"
				      "name':'%s','port':80}]}}";
	static const char ingress[] =
		"{'metadata':{'namespace':'n','name':'i'},'spec':{'ingressClassName':'tripod',"
		"'defaultBackend':{'service':{'name':'s','port':{'number':80}}}}}";
	static const char ingress_class[] = "{'metadata':{'name':'tripod','annotations':{%s}},"
					    "'spec':{'controller':'" INGRESS_CONTROLLER "'}}";
	struct proxy_world world;
	struct arena *a = &world.arena;
	struct ingress_problems problems = { .a = a };
	struct ingress_routes routes = { 0 };
	struct ingress_rows rows = { 0 };
	const struct ingress_row **served;
	const struct map headers = { 0 };
	enum ingress_protocol protocol;
	size_t count, left_out;
	struct value v;

	proxy_world_init(&world, NULL);
	proxy_world_put(&world, arena_printf(a, service, port));
	v = proxy_world_json(a, ingress);
	ingress_rows_put(&rows, &v);
	v = proxy_world_json(a, arena_printf(a, ingress_class, of_class));
	ingress_rows_put_class(&rows, &v);
	count = ingress_rows_served(&rows, 1000, a, &served, &left_out);
	ingress_routes_make(served, count, &world.services, NULL, &headers, &problems, &routes);
	CHECK_INT(routes.pool_count, 1);
	protocol = routes.pools[0].protocol;
	ingress_problems_deinit(&problems);
	ingress_rows_deinit(&rows);
	proxy_world_deinit(&world);
	return protocol;
}

TEST(ingress_backends, a_port_named_https_gets_tls_unless_the_class_declines)
{
	CHECK_INT(choose_protocol("http", ""), INGRESS_HTTP);
	CHECK_INT(choose_protocol("https", ""), INGRESS_HTTPS);
	CHECK_INT(choose_protocol("https", "'tripod.io/detect-https-ports':'true'"), INGRESS_HTTPS);
	CHECK_INT(choose_protocol("https", "'tripod.io/detect-https-ports':'false'"), INGRESS_HTTP);
}
