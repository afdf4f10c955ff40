/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the files of host-local.
 *
 *   <address>                 container id, CRLF, interface
 *   last_reserved_ip.<range>  the search continues behind it, so that addresses are reused late
 *   lock                      for flock(2)
 */
#include "agent/network/pod/leases.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/network/pod/cni.h"
#include "base/cause/cause.h"
#include "base/os/directory.h"
#include "base/os/file.h"

struct cidr leases_gateway(const struct cidr *network)
{
	struct cidr gateway = cidr_masked(network);

	ip_next(&gateway.ip);
	return gateway;
}

static bool is_for_pods(const struct cidr *network, const struct ip *ip)
{
	const struct ip gateway = leases_gateway(network).ip, last = cidr_last(network);

	return cidr_has(network, ip) && ip_cmp(ip, &gateway) > 0 &&
	       (ip_is_v6(ip) || !ip_eq(ip, &last));
}

/* Gives the file the name of the first free address after *ip. */
static struct err *place_lease(const char *dir, const char *file, const struct cidr *network,
			       struct ip *ip)
{
	const struct ip start = *ip;
	char text[IP_TEXT_MAX];

	do {
		scoped_free char *path = NULL;

		if (!ip_next(ip) || !cidr_has(network, ip))
			*ip = cidr_first(network);
		if (!is_for_pods(network, ip))
			continue;
		path = mem_printf("%s/%s", dir, ip_text(ip, text));
		if (renameat2(AT_FDCWD, file, AT_FDCWD, path, RENAME_NOREPLACE) == 0)
			return NULL;
		if (errno != EEXIST)
			return err_errno(errno, "cannot create '%s'", path);
	} while (!ip_eq(ip, &start));
	return err_because(CAUSE(PodAddressesExhausted),
			   err_new(ERR_UNAVAILABLE, "no address is free"));
}

/* Without O_TRUNC, after which ext4 would write the file to the disk at once. */
static struct err *overwrite_file(const char *path, struct bytes text)
{
	scoped_fd fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || ftruncate(fd, (off_t)text.len) != 0)
		return err_errno(errno, "cannot write '%s'", path);
	return fd_write(fd, text);
}

struct err *leases_take(const char *dir, size_t range, const struct cidr *network,
			const char *container_id, struct ip *ret)
{
	scoped_arena a = { 0 };
	const char *last = arena_printf(&a, "%s/last_reserved_ip.%zu", dir, range);
	/* Written first, since nobody would release a lease without an owner. */
	const char *file = arena_printf(&a, "%s/new", dir);
	const char *owner = arena_printf(&a, "%s\r\n" CNI_INTERFACE, container_id), *text;
	scoped_fd lock = open(arena_printf(&a, "%s/lock", dir), O_RDONLY | O_CLOEXEC);

	if (lock < 0 || flock(lock, LOCK_EX) != 0)
		return err_errno(errno, "cannot lock '%s'", dir);
	text = file_read_text(&a, last, IP_TEXT_MAX);
	if (!ip_parse(BYTES_STR(text), ret) || !cidr_has(network, ret))
		*ret = cidr_first(network);
	TRY(overwrite_file(file, BYTES_STR(owner)));
	TRY(place_lease(dir, file, network, ret));
	text = arena_ip_text(&a, ret);
	return overwrite_file(last, BYTES_STR(text));
}

struct err *leases_restore(const char *dir, const char *address, const char *container_id)
{
	scoped_free char *path = mem_printf("%s/%s", dir, address);
	scoped_free char *owner = mem_printf("%s\r\n" CNI_INTERFACE, container_id);
	scoped_fd fd = -1;

	TRY(dir_make(dir, 0755));
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return errno == EEXIST ? NULL : err_errno(errno, "cannot create '%s'", path);
	return fd_write(fd, BYTES_STR(owner));
}

void leases_release(const char *dir, const char *container_id)
{
	scoped_arena a = { 0 };
	const char *owner = arena_printf(&a, "%s\r\n" CNI_INTERFACE, container_id);
	scoped_fd lock = open(arena_printf(&a, "%s/lock", dir), O_RDONLY | O_CLOEXEC);
	/* A lease is also empty while the plugin writes it. */
	const bool is_locked = lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) == 0;
	scoped_dir *d = opendir(dir);

	DIR_FOR(entry, d) {
		const char *path = arena_printf(&a, "%s/%s", dir, entry->d_name);
		struct stat st;
		struct ip ip;

		if (!ip_parse(BYTES_STR(entry->d_name), &ip) || stat(path, &st) != 0)
			continue;
		if (st.st_size == 0 ? is_locked
				    : strcmp(file_read_text(&a, path, strlen(owner)), owner) == 0)
			unlink(path);
	}
}

bool leases_have_used(const char *dir, const struct cidr *network)
{
	scoped_arena a = { 0 };

	for (size_t range = 0; range < 2; range++) {
		const char *text = file_read_text(
			&a, arena_printf(&a, "%s/last_reserved_ip.%zu", dir, range), IP_TEXT_MAX);
		struct ip ip;

		if (ip_parse(BYTES_STR(text), &ip) && cidr_has(network, &ip))
			return true;
	}
	return false;
}
