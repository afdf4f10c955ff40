/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: the API and etcd servers of a master. */
#include <semaphore.h>
#include <stdio.h>

#include "api/server/aggregate/documents.h"
#include "api/server/auth/old_certificates.h"
#include "api/server/credentials/check.h"
#include "api/server/long_request.h"
#include "base/os/system_clock.h"
#include "daemon/daemon.h"
#include "daemon/version.h"
#include "master/backup/bucket_store.h"
#include "master/credentials/expulsion.h"
#include "master/dismissal.h"
#include "master/servers.h"
#include "store/etcd/etcd_server.h"

#define DRAIN_MS      3000
#define API_LOOPS_MAX 64
/* Requests of clients come before controllers, long requests and other programs of the machine. */
#define API_NICE (-5)

struct server_loop {
	struct master_servers *servers;
	struct loop *loop;
	struct api_server *api;
	struct etcd_server *etcd;   /* NULL: none. */
	struct dismissal dismissal; /* With `etcd`. */
	struct expulsion expulsion; /* The same. */
	struct loop_post close_post;
	int open_servers;
};

struct master_servers {
	struct master_servers_config config;
	struct server_loop loops[API_LOOPS_MAX + 1]; /* The last one is for administrators. */
	size_t loop_count;
	struct server_loop long_loop;
	struct long_requests *long_requests; /* On long_loop. */
	struct aggregate_monitor *monitor;   /* On long_loop; NULL with storeOnly. */
	sem_t closed;                        /* Posted by each loop. */
};

/* ---- opening ---- */

/* What the API servers of all loops have in common. */
static struct api_server_config get_common_config(const struct master_servers_config *c)
{
	return (struct api_server_config){ .store = c->store,
					   .write_store_metrics = etcd_write_metrics,
					   .auth = c->auth,
					   .sessions = c->sessions,
					   .kinds = c->kinds,
					   .agents = c->certificates->tls[CERTIFICATE_AGENT],
					   .front_proxy_cert = c->certificates->front_proxy_cert,
					   .front_proxy_key = c->certificates->front_proxy_key,
					   .aggregated = c->aggregated,
					   .audit = c->audit,
					   .login = c->login,
					   .orders = c->orders,
					   .cluster = c->config->cluster,
					   .version = tripod_version,
					   .kubernetes_version = KUBERNETES_VERSION };
}

static struct err *open_api_server(struct master_servers *s, struct server_loop *l,
				   const struct api_server_config *config)
{
	l->servers = s;
	TRY(api_server_open(l->loop, config, &l->api));
	l->open_servers++;
	return NULL;
}

static bool is_covered(const char *address, const char *listen)
{
	return strcmp(listen, address) == 0 || strcmp(listen, "::") == 0 ||
	       (strcmp(listen, "0.0.0.0") == 0 && !host_is_v6(address));
}

/* Also listens on the virtual IPs, and on all addresses if `listen` is not set. */
static struct err *set_api_addresses(const struct master_servers_config *s,
				     struct api_server_config *api)
{
	const struct config *c = s->config;
	const char *const virtual_ips[] = { c->virtual_ip, c->other_virtual_ip };
	const char *any = host_is_v6(c->self->address) ? "::" : "0.0.0.0";
	const char *listen =
		c->virtual_ip != NULL && !c->self->listen_given ? any : c->self->listen;

	TRY(address_from_host(listen, c->api_port, &api->address));
	for (size_t i = 0, n = 0; i < ARRAY_SIZE(virtual_ips); i++) {
		if (virtual_ips[i] != NULL && !is_covered(virtual_ips[i], listen))
			TRY(address_from_host(virtual_ips[i], c->api_port, &api->also[n++]));
	}
	api->freebind = api->also[0].text[0] != '\0'; /* A virtual IP may be set up later. */
	return NULL;
}

/* Health and status also describe a master that has not caught up. */
static struct err *check_etcd_client(void *data, const struct http_exchange *x)
{
	const struct master_servers_config *c = data;
	struct credential_check *check = auth_credentials(c->auth);
	const int64_t now_s = system_wall_s();

	TRY(credential_check_certificate(check, x->conn, true, now_s));
	old_certificates_note(c->old_etcd_certificates, conn_peer(x->conn), now_s);
	if (!grpc_is_call(x) || bytes_eq_str(x->path, "/etcdserverpb.Maintenance/Status"))
		return NULL;
	return credential_check_informed(check, loop_now_ms(x->loop));
}

static struct err *open_client_loop(struct master_servers *s, struct server_loop *l)
{
	const struct master_servers_config *c = &s->config;
	struct api_server_config api = get_common_config(c);
	struct etcd_server_config etcd = { .store = c->store,
					   .tls = c->certificates->tls[CERTIFICATE_ETCD],
					   .is_guarded = !c->config->store_only,
					   .vault = c->vault,
					   .check_client = check_etcd_client,
					   .data = &s->config };

	api.long_requests = s->long_requests;
	api.join = c->join;
	api.backups = &bucket_store;
	api.certificates_expire_s = &c->certificates->expire_s;
	api.keys = c->keys;
	api.virtual_ip_missing = c->vip != NULL ? vip_missing(c->vip) : NULL;
	api.refuses = dismissal_refuses;
	api.refuses_data = &l->dismissal;
	api.old_certificates = c->old_certificates;
	api.old_etcd_certificates = c->old_etcd_certificates;
	api.tls = c->certificates->tls[CERTIFICATE_API];
	api.virtual_ip = c->config->virtual_ip;
	api.other_virtual_ip = c->config->other_virtual_ip;
	TRY(set_api_addresses(c, &api));
	TRY(address_from_host(c->config->self->listen, c->config->etcd_port, &etcd.address));
	TRY(open_api_server(s, l, &api));
	TRY(etcd_server_open(l->loop, &etcd, &l->etcd));
	l->open_servers++;
	l->dismissal = (struct dismissal){ c, l->loop, l->api, l->etcd };
	dismissal_start(&l->dismissal);
	l->expulsion = (struct expulsion){ c->store, l->loop, l->api, l->etcd };
	expulsion_start(&l->expulsion);
	return NULL;
}

static struct err *open_administrator_loop(struct master_servers *s, struct server_loop *l)
{
	scoped_free char *path = mem_printf("unix:%s/api.sock", s->config.config->dir);
	struct api_server_config api = get_common_config(&s->config);

	api.unlimited = true;
	TRY(address_parse(path, &api.address));
	return open_api_server(s, l, &api);
}

static struct err *open_long_loop(struct master_servers *s)
{
	struct server_loop *l = &s->long_loop;
	struct api_server_config api = get_common_config(&s->config);

	api.local_only = true;
	l->loop = loop_new("api-long");
	TRY(open_api_server(s, l, &api));
	s->long_requests = long_requests_new(l->loop, l->api);
	if (!s->config.config->store_only)
		s->monitor = aggregate_monitor_new(l->loop, l->api, s->config.aggregated);
	return NULL;
}

struct err *master_servers_open(const struct master_servers_config *config,
				struct master_servers **ret)
{
	struct master_servers *s = *ret = NEW(struct master_servers);

	s->config = *config;
	sem_init(&s->closed, 0, 0);
	TRY(open_long_loop(s));
	for (size_t i = 0; i < (size_t)config->config->api_threads; i++) {
		char name[16];

		snprintf(name, sizeof(name), "api-%zu", i);
		s->loops[i].loop = loop_new(name);
		loop_set_nice(s->loops[i].loop, API_NICE);
		s->loop_count++;
		TRY(open_client_loop(s, &s->loops[i]));
	}
	s->loops[s->loop_count].loop = loop_new("api-local");
	s->loop_count++;
	return open_administrator_loop(s, &s->loops[s->loop_count - 1]);
}

void master_servers_start(struct master_servers *s)
{
	loop_thread_start(s->long_loop.loop);
	for (size_t i = 0; i < s->loop_count; i++)
		loop_thread_start(s->loops[i].loop);
}

void master_servers_review(struct master_servers *s)
{
	for (size_t i = 0; i + 1 < s->loop_count; i++)
		dismissal_review(&s->loops[i].dismissal);
}

void master_servers_expel(struct master_servers *s)
{
	for (size_t i = 0; i + 1 < s->loop_count; i++)
		expulsion_review(&s->loops[i].expulsion);
}

/* ---- closing ---- */

static void on_server_closed(void *data)
{
	struct server_loop *l = data;

	if (--l->open_servers == 0)
		sem_post(&l->servers->closed);
}

static void on_close_loop(struct loop_post *post)
{
	struct server_loop *l = container_of(post, struct server_loop, close_post);

	if (l == &l->servers->long_loop && l->servers->monitor != NULL)
		aggregate_monitor_stop(l->servers->monitor);
	api_server_close(l->api, DRAIN_MS, on_server_closed, l);
	if (l->etcd == NULL)
		return;
	dismissal_stop(&l->dismissal);
	expulsion_stop(&l->expulsion);
	etcd_server_close(l->etcd, DRAIN_MS, on_server_closed, l);
}

static void wait_closed(struct master_servers *s, size_t n)
{
	while (n > 0) {
		if (sem_wait(&s->closed) == 0)
			n--;
	}
}

void master_servers_close(struct master_servers *s)
{
	for (size_t i = 0; i < s->loop_count; i++)
		loop_post(s->loops[i].loop, &s->loops[i].close_post, on_close_loop);
	wait_closed(s, s->loop_count);
	/* Last, because the others wait for their long requests. */
	loop_post(s->long_loop.loop, &s->long_loop.close_post, on_close_loop);
	wait_closed(s, 1);
}

void master_servers_free(struct master_servers *s)
{
	for (size_t i = 0; i < s->loop_count; i++)
		daemon_loop_end(s->loops[i].loop);
	daemon_loop_end(s->long_loop.loop);
	long_requests_free(s->long_requests);
	aggregate_monitor_free(s->monitor);
	sem_destroy(&s->closed);
	free(s);
}
