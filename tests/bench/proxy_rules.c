/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bench: how long the service proxy needs, with the production code and the kernel of this machine.
 *
 *   ip netns add NAME; nsenter --net=/run/netns/NAME proxy-rules [SERVICES [ENDPOINTS [AFFINITY]]]
 *
 * Times to decide and to carry out: everything at once, again (a restart of the agent), one service
 * more, one endpoint replaced; and the memory of the process, without its child for libnftables.
 * Refuses to run where a table `tripod` could be another's: the namespace must have no
 * interface but lo.
 */
#include <net/if.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "agent/network/nft.h"
#include "api/machinery/codec/json.h"

static double now_ms(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static void check(struct err *e)
{
	if (e == NULL)
		return;
	fprintf(stderr, "proxy-rules: %s\n", e->message);
	exit(1);
}

static long rss_kb(void)
{
	FILE *f = fopen("/proc/self/status", "r");
	char line[128];
	long kb = 0;

	while (f != NULL && fgets(line, sizeof(line), f) != NULL)
		if (sscanf(line, "VmRSS: %ld", &kb) == 1)
			break;
	if (f != NULL)
		fclose(f);
	return kb;
}

static struct value parse(struct arena *a, const char *json)
{
	struct value v;

	check(json_parse(a, BYTES_STR(json), &v));
	json_numbers(&v);
	return v;
}

static void put_service(struct services *s, unsigned i, bool affinity)
{
	struct value v;
	scoped_arena a = { 0 };

	v = parse(&a,
		  arena_printf(&a,
			       "{\"metadata\":{\"namespace\":\"bench\",\"name\":\"s%u\"},\"spec\":{"
			       "\"clusterIPs\":[\"10.96.%u.%u\"],%s\"ports\":[{\"name\":\"p\","
			       "\"protocol\":"
			       "\"TCP\",\"port\":80}]}}",
			       i, i / 250, i % 250 + 1,
			       affinity ? "\"sessionAffinity\":\"ClientIP\"," : ""));
	services_put(s, &v);
}

static void put_slice(struct services *s, unsigned i, unsigned endpoints, unsigned shift)
{
	scoped_buf json = { 0 };
	struct value v;
	scoped_arena a = { 0 };

	buf_printf(&json,
		   "{\"metadata\":{\"namespace\":\"bench\",\"name\":\"s%u-a\",\"labels\":{"
		   "\"kubernetes.io/"
		   "service-name\":\"s%u\"}},\"addressType\":\"IPv4\",\"ports\":[{\"name\":"
		   "\"p\",\"protocol\":\"TCP\",\"port\":8080}],\"endpoints\":[",
		   i, i);
	for (unsigned e = 0; e < endpoints; e++) {
		unsigned n = (i * endpoints + e + shift) % 4000000;

		buf_printf(&json, "%s{\"addresses\":[\"10.%u.%u.%u\"]}", e > 0 ? "," : "",
			   128 + n / 62500, n / 250 % 250, n % 250 + 1);
	}
	buf_add_str(&json, "]}");
	buf_add_byte(&json, 0);
	v = parse(&a, (const char *)json.data);
	services_put_slice(s, &v);
}

struct bench {
	struct services services;
	struct proxy *proxy;
	struct nft *nft;
	struct buf commands;
};

static void carry_out(struct bench *b, const char *what, double start)
{
	double decided = now_ms();
	size_t len = b->commands.len;

	buf_add_byte(&b->commands, 0);
	check(nft_now(b->nft, BYTES(b->commands.data, len)));
	printf("%-36s decide %7.2f ms, nftables %8.2f ms, %8zu bytes\n", what, decided - start,
	       now_ms() - decided, len);
	buf_reset(&b->commands);
}

static void step(struct bench *b, const char *what)
{
	double start = now_ms();
	struct proxy_flow_list flows;
	scoped_arena a = { 0 };

	proxy_step(b->proxy, &b->services, SIZE_MAX, &b->commands, &a, &flows);
	if (what != NULL)
		carry_out(b, what, start);
	else
		buf_reset(&b->commands);
}

static void resync(struct bench *b, const char *what, enum proxy_resync how)
{
	double start = now_ms();

	proxy_resync(b->proxy, how, &b->commands);
	carry_out(b, what, start);
}

int main(int argc, char **argv)
{
	unsigned services = argc > 1 ? (unsigned)atoi(argv[1]) : 5000,
		 endpoints = argc > 2 ? (unsigned)atoi(argv[2]) : 3;
	bool affinity = argc > 3;
	struct proxy_config config = { .service_cidrs = { "10.96.0.0/16" } };
	struct if_nameindex *links = if_nameindex();
	struct bench b = { 0 };

	if (links == NULL || links[0].if_index == 0 || links[1].if_index != 0) {
		fprintf(stderr, "proxy-rules: run it in a network namespace of its own\n");
		return 2;
	}
	if_freenameindex(links);
	services_init(&b.services, "node");
	b.proxy = proxy_new(&config);
	b.nft = nft_new(NULL);
	printf("start: RSS %ld KB\n", rss_kb());
	for (unsigned i = 0; i < services; i++) {
		put_service(&b.services, i, affinity);
		put_slice(&b.services, i, endpoints, 0);
	}
	step(&b, NULL);
	printf("%u services of %u endpoints, %zu elements: RSS %ld KB\n", services, endpoints,
	       proxy_element_count(b.proxy), rss_kb());
	resync(&b, "everything, no table before", RESYNC_IN_PARTS);
	resync(&b, "everything, in place of the same", RESYNC_IN_PARTS);
	for (unsigned i = 0; i < 3; i++) {
		put_service(&b.services, services + i, affinity);
		put_slice(&b.services, services + i, endpoints, 0);
		step(&b, "one service more");
	}
	for (unsigned i = 0; i < 3; i++) {
		put_slice(&b.services, i, endpoints, 3000000);
		step(&b, "all endpoints of a service replaced");
	}
	printf("end: RSS %ld KB\n", rss_kb());
	nft_free(b.nft);
	proxy_free(b.proxy, &b.services);
	services_deinit(&b.services);
	buf_deinit(&b.commands);
	return 0;
}
