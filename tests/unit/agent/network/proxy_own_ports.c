/* SPDX-License-Identifier: Apache-2.0 */
/* Ports of Services on the node's own addresses, and the sockets that come before them. */
#include <netinet/in.h>

#include "agent/network/proxy/listeners.h"
#include "base/os/file.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define SERVICE(address)                                                                           \
	"{'metadata':{'namespace':'ns','name':'web','finalizers':['tripod.io/"                     \
	"load-balancer']},'spec':{'type':'LoadBalancer','clusterIPs':['10.96.0.7'],'ports':[{'"    \
	"port':25},{'port':26}]},'status':{'loadBalancer':{'ingress':[{'ip':'" address             \
	"','ipMode':'Proxy','ports':[{'port':25,'protocol':'TCP'}]}]}}}"
#define OWN_ADDRESS 0x0a000001

static const struct proxy_own_addresses own = { { { 4, { 10, 0, 0, 1 } } }, 1 };

static bool has_rule(struct proxy_world *w, int port)
{
	proxy_world_step(w);
	return strstr(proxy_world_resync(w),
		      arena_printf(&w->arena, "10.0.0.1 . tcp . %d", port)) != NULL;
}

TEST(proxy_own_ports, every_other_user_of_a_port_comes_first)
{
	const struct proxy_host_port host_port = { .host_port = 25, .port = 80 };
	const struct ip pod = { 4, { 10, 244, 0, 2 } };
	const struct cidr node = cidr_of_ip(&own.ips[0]);
	struct map none = { 0 }, mail = { 0 };
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	proxy_set_reserved(w.proxy, &w.services, &node, 1);
	proxy_set_own_addresses(w.proxy, &w.services, &own);
	proxy_world_put(&w, SERVICE("10.0.0.1"));
	CHECK(!has_rule(&w, 25)); /* The sockets are unknown. */
	proxy_set_listeners(w.proxy, &none);
	CHECK(has_rule(&w, 25));
	CHECK(!has_rule(&w, 26)); /* It is not in the status. */

	map_set_u64(&mail, proxy_port_key(PROTOCOL_TCP, 25), &mail);
	proxy_set_listeners(w.proxy, &mail);
	CHECK(!has_rule(&w, 25));
	proxy_set_listeners(w.proxy, &none);
	CHECK(has_rule(&w, 25));

	proxy_set_host_ports(w.proxy, "uid", &pod, 1, &host_port, 1, &w.commands);
	CHECK(!has_rule(&w, 25));
	proxy_set_host_ports(w.proxy, "uid", NULL, 0, NULL, 0, &w.commands);
	CHECK(has_rule(&w, 25));

	proxy_world_put(&w,
			"{'metadata':{'namespace':'ns','name':'other'},'spec':{'type':'NodePort','"
			"clusterIPs':['10.96.0.8'],'ports':[{'port':1,'nodePort':25}]}}");
	CHECK(!has_rule(&w, 25));
	services_remove(&w.services, BYTES_STR("ns/other"));
	CHECK(has_rule(&w, 25));

	proxy_world_put(&w, SERVICE("192.0.2.1")); /* The status of another load balancer. */
	CHECK(!has_rule(&w, 25));
	map_deinit(&mail);
	proxy_world_deinit(&w);
}

static void write_socket(const char *protocol, uint32_t address, unsigned port, const char *state)
{
	scoped_arena a = { 0 };
	const char *dir = arena_printf(&a, "%s/net", test_dir());
	const char *text = arena_printf(
		&a, "  sl  local_address rem_address   st\n   0: %08X:%04X 00000000:0000 %s 0\n",
		htonl(address), port, state);

	CHECK_OK(dir_make(dir, 0700));
	CHECK_OK(file_write(arena_printf(&a, "%s/%s", dir, protocol), BYTES_STR(text), 0600));
}

static bool is_used(struct listeners *l, enum protocol protocol, uint16_t port, uint64_t now_ms)
{
	listeners_scan(l, &own, now_ms);
	return map_get_u64(listeners_ports(l), proxy_port_key(protocol, port)) != NULL;
}

TEST(listeners, a_closed_port_is_held_for_a_while_and_through_a_reboot)
{
	scoped_free char *file = mem_printf("%s/ports", test_dir());
	struct listeners *l = listeners_new(test_dir(), file, 0);

	listeners_scan(l, &own, 0);
	CHECK(listeners_ports(l) == NULL);
	write_socket("tcp", OWN_ADDRESS, 2222, "0A");
	write_socket("udp", INADDR_ANY, 51820, "07");
	CHECK(is_used(l, PROTOCOL_TCP, 2222, 0));
	CHECK(!is_used(l, PROTOCOL_UDP, 2222, 0));
	CHECK(is_used(l, PROTOCOL_UDP, 51820, 0));

	write_socket("tcp", OWN_ADDRESS, 2223, "01");
	write_socket("udp", INADDR_LOOPBACK, 53, "07");
	CHECK(!is_used(l, PROTOCOL_TCP, 2223, 1));
	CHECK(!is_used(l, PROTOCOL_UDP, 53, 1));
	CHECK(!is_used(l, PROTOCOL_UDP, 51820, 1));
	CHECK(is_used(l, PROTOCOL_TCP, 2222, LISTENERS_HOLD_MS));

	listeners_free(l);
	l = listeners_new(test_dir(), file, 0);
	CHECK(is_used(l, PROTOCOL_TCP, 2222, LISTENERS_HOLD_MS));
	CHECK(!is_used(l, PROTOCOL_TCP, 2222, LISTENERS_HOLD_MS + 1));
	listeners_free(l);
}
