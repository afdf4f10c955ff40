/* SPDX-License-Identifier: Apache-2.0 */
/* io: the network namespaces and addresses of this machine. */
#include "cli/host/host.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <sched.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/network/nft_child.h"
#include "base/ip.h"
#include "base/os/directory.h"

#define NETNS_DIR     "/run/netns"
#define NETWORKS_LOCK "/run/tripod-up.lock"

bool host_netns_exists(const char *netns)
{
	scoped_free char *path = mem_printf(NETNS_DIR "/%s", netns);

	return access(path, F_OK) == 0;
}

bool host_network_used(const char *prefix, const char *except)
{
	struct ifaddrs *list = NULL;
	bool used = false;
	size_t len = strlen(prefix);

	if (getifaddrs(&list) != 0)
		return true;
	for (const struct ifaddrs *i = list; i != NULL; i = i->ifa_next) {
		char text[IP_TEXT_MAX];
		struct ip ip;

		if (!ip_from_socket(i->ifa_addr, &ip) || strcmp(i->ifa_name, except) == 0)
			continue;
		ip_text(&ip, text);
		if (strncmp(text, prefix, len) == 0 && (text[len] == '.' || text[len] == ':'))
			used = true;
	}
	freeifaddrs(list);
	return used;
}

struct err *host_networks_lock(int *ret_fd)
{
	*ret_fd = open(NETWORKS_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (*ret_fd < 0 || flock(*ret_fd, LOCK_EX) != 0)
		return err_errno(errno, "cannot lock '%s'", NETWORKS_LOCK);
	return NULL;
}

struct err *host_netns_delete_all(const char *prefix)
{
	scoped_buf commands = { 0 };
	scoped_dir *d = opendir(NETNS_DIR);

	if (d == NULL)
		return NULL;
	DIR_FOR(entry, d) {
		if (strncmp(entry->d_name, prefix, strlen(prefix)) == 0)
			buf_printf(&commands, "netns delete %s\n", entry->d_name);
	}
	return host_ip(NULL, &commands);
}

struct err *host_netns_enter(const char *netns, int *ret_home)
{
	scoped_free char *path = mem_printf(NETNS_DIR "/%s", netns);
	scoped_fd there = open(path, O_RDONLY | O_CLOEXEC);
	int home = there < 0 ? -1 : open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	struct err *e;

	if (home >= 0 && setns(there, CLONE_NEWNET) == 0) {
		*ret_home = home;
		return NULL;
	}
	e = err_errno(errno, "cannot enter the network namespace %s", netns);
	if (home >= 0)
		close(home);
	return e;
}

void host_netns_leave(int home)
{
	const int result = setns(home, CLONE_NEWNET);

	ASSERT(result == 0);
	close(home);
}

struct err *host_nft(const char *netns, const struct buf *commands)
{
	struct nft_child child = { 0 };
	scoped_buf output = { 0 };
	struct err *e;
	int home = -1;

	TRY(host_netns_enter(netns, &home));
	e = nft_child_run(&child, buf_bytes(commands), NFT_SCOPE_OWN, &output);
	nft_child_stop(&child);
	host_netns_leave(home);
	return err_wrap(e, "in network namespace %s", netns);
}
