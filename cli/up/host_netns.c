/* SPDX-License-Identifier: Apache-2.0 */
/* io: the network namespaces and addresses of this machine. */
#include "cli/up/host.h"

#include <dirent.h>
#include <ifaddrs.h>
#include <unistd.h>

#include "base/ip.h"

#define NETNS_DIR "/run/netns"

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

struct err *host_netns_delete_all(const char *prefix)
{
	scoped_buf commands = { 0 };
	DIR *d = opendir(NETNS_DIR);
	const struct dirent *entry;

	if (d == NULL)
		return NULL;
	while ((entry = readdir(d)) != NULL) {
		if (strncmp(entry->d_name, prefix, strlen(prefix)) == 0)
			buf_printf(&commands, "netns delete %s\n", entry->d_name);
	}
	closedir(d);
	return host_ip(NULL, &commands);
}
