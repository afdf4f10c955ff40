/* SPDX-License-Identifier: Apache-2.0 */
/* io: the sockets at which plugins and exporters expect kubelet. Only root can connect. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define LOG_COMPONENT "devices"
#include "agent/pod/devices/devices_impl.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/os/directory.h"

static void on_request(void *data, struct http_exchange *x)
{
	struct kubelet_socket *s = data;

	if (s->grpc == NULL)
		s->grpc = grpc_server_new(&s->service, 1, s->d);
	grpc_serve(s->grpc, x);
}

static bool is_served(const char *dir, const char *name)
{
	scoped_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_un to = { .sun_family = AF_UNIX };

	snprintf(to.sun_path, sizeof(to.sun_path), "%s/%s", dir, name);
	return fd >= 0 && (connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 || errno == EAGAIN);
}

/* Some device plugins register again when their socket disappears, others when ours appears. */
static void remove_sockets(const char *dir)
{
	scoped_dir *d = opendir(dir);
	struct stat st;

	DIR_FOR(entry, d)
		if (fstatat(dirfd(d), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
		    S_ISSOCK(st.st_mode))
			unlinkat(dirfd(d), entry->d_name, 0);
}

static struct err *listen_in(struct kubelet_socket *s, const char *dir, const char *name)
{
	scoped_free char *address = mem_printf("unix:%s/%s", dir, name);
	struct http_server_config http = {
		.on_request = on_request, .data = s, .is_lax = true, .name = "devices"
	};

	TRY(address_parse(address, &http.listener.address));
	TRY(dir_make(dir, 0750));
	if (is_served(dir, name))
		return err_new(ERR_CONFLICT, "a kubelet or another agent listens there");
	remove_sockets(dir);
	return http_server_open(s->d->config.loop, &http, &s->http);
}

void kubelet_socket_open(struct kubelet_socket *s, struct devices *d, const char *directory,
			 const char *name, const struct grpc_service *service)
{
	scoped_free char *dir = mem_printf("%s/%s", d->config.kubelet, directory);
	scoped_err struct err *e = NULL;

	*s = (struct kubelet_socket){ .d = d, .service = service };
	e = listen_in(s, dir, name);
	if (e != NULL)
		log_info("this node does not serve a socket of kubelet", LOG_STR("directory", dir),
			 LOG_ERR(e));
}

static void on_closed(void *data)
{
	struct kubelet_socket *s = data;

	if (s->grpc != NULL)
		grpc_server_free(s->grpc);
	devices_end_operation(s->d);
}

void kubelet_socket_close(struct kubelet_socket *s)
{
	if (s->http == NULL)
		return;
	closing_hold(&s->d->closing);
	http_server_close(s->http, 0, on_closed, s);
	s->http = NULL;
}
