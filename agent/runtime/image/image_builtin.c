/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: builds an image of this program with its libraries, at most one program from PATH that needs no
 * others, and the machine's CA certificates. Any pod may use it, so it contains nothing private.
 */
#include "agent/runtime/image/image_builtin.h"

#include <libgen.h>
#include <link.h>
#include <unistd.h>

#include "api/machinery/tripod/acme.h"
#include "api/machinery/tripod/helm_chart.h"
#include "api/machinery/tripod/test_pod.h"
#include "base/array.h"
#include "base/os/program.h"
#include "base/release.h"
#include "net/curl_library.h"

#define CA_FILE "/etc/ssl/certs/ca-certificates.crt"
#define TRIPOD  "/usr/bin/tripod"

static const struct builtin {
	const char *name;
	const char *program; /* NULL: none. */
	const char *command; /* The first argument of tripod. */
	const char *advice;  /* If the program is missing. */
	bool needs_curl;
} builtins[] = {
	{ HELM_IMAGE, "helm", HELM_JOB_COMMAND,
	  "install a statically linked helm 4 as /usr/local/bin/helm on every node" },
	{ LEASE_HOLDER_IMAGE, NULL, LEASE_HOLDER_COMMAND },
	{ TEST_POD_IMAGE, NULL, TEST_POD_COMMAND },
	{ ACME_IMAGE, "lego", ACME_ORDER_COMMAND, ACME_LEGO_ADVICE, .needs_curl = true },
};

struct content {
	struct arena *a;
	struct image_file *files;
	size_t count, cap;
	const char *library_path;
};

unsigned image_builtin_bit(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(builtins); i++) {
		if (strcmp(name, builtins[i].name) == 0)
			return 1U << i;
	}
	return 0;
}

static void add_file(struct content *c, const char *path, const char *from)
{
	ARRAY_GROW(c->files, c->count, c->cap);
	c->files[c->count++] = (struct image_file){ .path = path + 1, .from = from, .mode = 0755 };
}

/* The image has no ld.so.cache, so the search path must list each directory of libraries. */
static int add_library(struct dl_phdr_info *info, size_t size, void *data)
{
	struct content *c = data;
	const char *path = arena_strdup(c->a, info->dlpi_name);

	if (path[0] == '/') {
		add_file(c, path, path);
		c->library_path = arena_printf(c->a, "%s:%s", c->library_path,
					       dirname(arena_strdup(c->a, path)));
	}
	return 0;
}

static struct err *write_archive(struct arena *a, const struct builtin *b, const char *file)
{
	struct content c = { .a = a, .library_path = "LD_LIBRARY_PATH=/lib" };
	const char *names[] = { b->name, NULL }, *entrypoint[] = { TRIPOD, b->command, NULL };
	const char *env[] = { "PATH=/usr/bin", NULL, NULL }, *ca = release_ca_file() ?: CA_FILE;
	scoped_free char *program = b->program != NULL ? program_find(b->program) : NULL;
	const struct curl_library *curl = NULL;
	struct err *e;

	if (b->program != NULL && program == NULL)
		return err_new(ERR_NOT_FOUND, "the program %s is not installed on this node; %s",
			       b->program, b->advice);
	if (b->needs_curl) /* The image gets the libraries that are loaded. */
		TRY(curl_library_load(&curl));
	add_file(&c, TRIPOD, "/proc/self/exe");
	if (program != NULL)
		add_file(&c, arena_printf(a, "/usr/bin/%s", b->program), program);
	if (access(ca, R_OK) == 0)
		add_file(&c, CA_FILE, ca);
	dl_iterate_phdr(add_library, &c);
	curl_library_release(&curl);
	env[1] = c.library_path;
	e = image_archive_write(file, &(struct image_build){ .names = names,
							     .files = c.files,
							     .file_count = c.count,
							     .entrypoint = entrypoint,
							     .env = env });
	free(c.files);
	return e;
}

struct err *image_builtin_make(const char *name, const char *dir, const bool *cancel,
			       char digest[IMAGE_DIGEST_MAX], char manifest[IMAGE_DIGEST_MAX])
{
	const struct builtin *b = &builtins[__builtin_ctz(image_builtin_bit(name))];
	scoped_free char *file = mem_printf("%s/tmp/builtin%s.tar", dir, b->command);
	struct image_archive_entry *entries;
	scoped_arena a = { 0 };
	size_t count;
	struct err *e;

	TRY(write_archive(&a, b, file));
	e = image_archive_import(&a, file, dir, cancel, &entries, &count);
	unlink(file);
	TRY(e);
	if (count != 1)
		return err_new(ERR_CORRUPT, "%s has no image", file);
	strcpy(digest, entries[0].digest);
	strcpy(manifest, entries[0].manifest);
	return NULL;
}
