/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: a packet of a master to its broker, up to the decision. Nothing is carried out. Each gets a
 * reply, and no file outside the granted directories may be read or replaced.
 */
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "master/privileges/grants.h"
#include "tests/fuzz/fuzz_parts.h"

#define PACKET_BYTES_MAX ((size_t)3 * PATH_MAX)

/* Follows ".." as the kernel does. `top` is a directory in the root. */
static bool ends_below(const char *path, const char *top)
{
	scoped_arena a = { 0 };
	const char *first = "";
	size_t depth = 0;

	for (char *rest = arena_strdup(&a, path); rest != NULL;) {
		const char *name = strsep(&rest, "/");

		if (strcmp(name, "..") == 0)
			depth -= depth > 0;
		else if (name[0] != '\0' && strcmp(name, ".") != 0 && depth++ == 0)
			first = name;
	}
	return path[0] == '/' && depth > 0 && strcmp(first, top) == 0;
}

static struct err *judge_request(void *data, const struct broker_request *r,
				 struct broker_result *ret)
{
	static const struct config_master self;
	static const struct grants g = { .config = { .self = &self,
						     .pki = "/pki",
						     .manifests = "/manifests",
						     .virtual_ip = "192.0.2.1" } };

	ASSERT(strlen(r->subject) + r->content.len < *(size_t *)data);
	TRY(grants_check(&g, r));
	if (r->verb == BROKER_OPEN)
		ASSERT((r->numbers[0] & (O_ACCMODE | O_CREAT | O_TRUNC)) == 0 &&
		       (ends_below(r->subject, "pki") || ends_below(r->subject, "manifests")));
	if (r->verb == BROKER_REPLACE)
		ASSERT(ends_below(r->subject, "pki"));
	if (r->verb == BROKER_AUDIT_OPEN) {
		TRY(grants_check_audit(&g, r->subject, AUDIT_FOUND_NOTHING));
		ASSERT(ends_below(r->subject, "var"));
	}
	fuzz_show(BYTES_STR(r->subject));
	return NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(int))] = { 0 };
	struct iovec part = { (void *)data, min(size, PACKET_BYTES_MAX) };
	const struct msghdr m = { .msg_iov = &part,
				  .msg_iovlen = 1,
				  .msg_control = control,
				  .msg_controllen = sizeof(control) };
	const struct cmsghdr rights = { .cmsg_len = CMSG_LEN(sizeof(int)),
					.cmsg_level = SOL_SOCKET,
					.cmsg_type = SCM_RIGHTS };
	int ends[2];
	char reply;

	ASSERT(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, ends) == 0);
	memcpy(control, &rights, sizeof(rights));
	memcpy(control + CMSG_LEN(0), &ends[1], sizeof(int));
	ASSERT(sendmsg(ends[0], &m, 0) >= 0 && broker_answer(ends[1], judge_request, &size));
	ASSERT(recv(ends[0], &reply, 1, 0) == 1);
	close(ends[0]);
	close(ends[1]);
	return 0;
}
