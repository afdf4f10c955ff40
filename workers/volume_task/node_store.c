/* SPDX-License-Identifier: Apache-2.0 */
/* io: see node_store.h. [fields: unchecked] */
#include "workers/volume_task/node_store.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/os/file.h"
#include "net/curl_library.h"

#define PEM_BYTES_MAX ((size_t)1 << 20)
#define CONNECT_S     10L
#define STALLED_S     60L

/* restic wants both in one file. That is in memory, so that no copy of the key reaches a disk. */
static struct err *write_identity(const struct task *t, int fd)
{
	static const char *const suffixes[] = { "crt", "key" };

	for (size_t i = 0; i < ARRAY_SIZE(suffixes); i++) {
		scoped_buf pem = { 0 };

		TRY(file_read(arena_printf(t->a, "%s/%s.%s", t->pki, t->node, suffixes[i]),
			      PEM_BYTES_MAX, &pem));
		TRY(fd_write(fd, buf_bytes(&pem)));
	}
	return NULL;
}

struct err *node_store_open(const struct task *t, const struct value *request,
			    struct node_store *ret)
{
	const struct value *store = value_get(request, "store");
	const int fd = memfd_create("identity", 0);

	if (fd < 0)
		return err_errno(errno, "cannot create a file in memory");
	*ret = (struct node_store){
		.node = value_get_cstr(t->a, store, "node"),
		.url = value_get_cstr(t->a, store, "url"),
		.ca_file = arena_printf(t->a, "%s/ca.crt", t->pki),
		.identity_file = arena_printf(t->a, "/proc/self/fd/%d", fd),
		.identity = fd,
	};
	return write_identity(t, fd);
}

void node_store_close(struct node_store *s)
{
	if (s->node != NULL)
		close(s->identity);
	s->node = NULL;
}

static size_t count_bytes(char *piece, size_t size, size_t count, void *total)
{
	*(size_t *)total += size * count;
	return size * count;
}

struct err *node_store_has(const struct node_store *s, const char *name, bool *ret)
{
	const bool is_folder = name[strlen(name) - 1] == '/';
	scoped_free char *url = mem_printf("%s%s", s->url, name);
	char message[CURL_ERROR_SIZE] = "";
	const struct curl_library *lib;
	size_t bytes = 0;
	long status = 0;
	CURLcode code;
	CURL *c;

	TRY(curl_library_load(&lib));
	c = lib->curl_easy_init();
	ASSERT(c != NULL);
	curl_library_prepare(lib, c,
			     &(struct curl_transfer){ .url = url,
						      .proxy = "",
						      .connect_s = CONNECT_S,
						      .slow_bytes_per_s = 1,
						      .slow_s = STALLED_S,
						      .message = message,
						      .on_data = count_bytes,
						      .data = &bytes });
	lib->curl_easy_setopt(c, CURLOPT_CAINFO, s->ca_file);
	lib->curl_easy_setopt(c, CURLOPT_CAPATH, NULL);
	lib->curl_easy_setopt(c, CURLOPT_SSLCERT, s->identity_file);
	code = lib->curl_easy_perform(c);
	lib->curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, &status);
	lib->curl_easy_cleanup(c);
	curl_library_release(&lib);
	if (code != CURLE_OK)
		return err_new(ERR_UNAVAILABLE, "cannot reach the backups on node %s: %s", s->node,
			       message);
	if (status != 200 && (status != 404 || is_folder))
		return err_new(ERR_UNAVAILABLE, "node %s answers for its backups with status %ld",
			       s->node, status);
	*ret = status == 200 && (!is_folder || bytes > strlen("[]"));
	return NULL;
}
