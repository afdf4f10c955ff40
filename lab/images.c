/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: builds images from programs of this machine, so that a cluster can run pods without a
 * registry.
 *
 * Builds are reproducible: the same programs give the same digest on every machine.
 */
#include "lab/images.h"

#include <assert.h>
#include <elf.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/image/image_archive.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define APPLETS_MAX 1000
#define FIXED_FILES 16
#define INDEX_MAX   (1024 * 1024)

static const char *const busybox_names[] = {
	"docker.io/library/busybox:latest", "docker.io/library/busybox:stable",
	"docker.io/library/busybox:1",      "docker.io/library/busybox:1.35",
	"docker.io/library/busybox:1.36",   "docker.io/library/busybox:1.36.1",
	"docker.io/library/busybox:1.37",   NULL,
};
static const char *const pause_names[] = {
	"registry.k8s.io/pause:latest",
	"registry.k8s.io/pause:3.9",
	"registry.k8s.io/pause:3.10",
	"registry.k8s.io/pause:3.10.1",
	NULL,
};

/* True for an ELF program without an interpreter: it runs in an empty image. */
static bool is_static(const char *path)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	Elf64_Ehdr head;
	Elf64_Phdr part;

	if (fd < 0 || read(fd, &head, sizeof(head)) != sizeof(head) ||
	    memcmp(head.e_ident, ELFMAG, SELFMAG) != 0 || head.e_ident[EI_CLASS] != ELFCLASS64 ||
	    head.e_phentsize != sizeof(part))
		return false;
	for (int i = 0; i < head.e_phnum; i++) {
		off_t at = (off_t)(head.e_phoff + (uint64_t)i * sizeof(part));

		if (pread(fd, &part, sizeof(part), at) != sizeof(part) || part.p_type == PT_INTERP)
			return false;
	}
	return true;
}

static bool is_current(const char *archive, const char *program)
{
	struct stat a, p;

	return stat(archive, &a) == 0 && stat(program, &p) == 0 &&
	       (a.st_mtim.tv_sec > p.st_mtim.tv_sec ||
		(a.st_mtim.tv_sec == p.st_mtim.tv_sec && a.st_mtim.tv_nsec >= p.st_mtim.tv_nsec));
}

/* Adds a link for each applet of busybox. */
static struct err *add_applets(struct arena *a, const char *busybox, struct image_file *files,
			       size_t *count)
{
	const char *const argv[] = { busybox, "--list", NULL };
	scoped_buf text = { 0 };
	size_t n = 0;

	TRY(program_run((struct program){ argv, .output_max = 65536, .timeout_ms = 30000 }, &text,
			NULL));
	for (char *lines = arena_text(a, buf_bytes(&text)); lines != NULL && n < APPLETS_MAX;) {
		const char *name = strsep(&lines, "\n");

		if (name[0] == '\0' || strchr(name, '/') != NULL || strcmp(name, "busybox") == 0)
			continue;
		files[(*count)++] = (struct image_file){ .path = arena_printf(a, "bin/%s", name),
							 .link = "busybox",
							 .mode = 0777 };
		n++;
	}
	if (n == 0)
		return err_new(ERR_IO, "'%s --list' failed", busybox);
	return NULL;
}

static struct err *provide_busybox(struct arena *a, const char *archive, const char *busybox)
{
	static const struct image_file fixed[] = {
		{ .path = "bin", .mode = 0755 },
		{ .path = "etc", .mode = 0755 },
		{ .path = "etc/passwd",
		  .text = "root:x:0:0:root:/root:/bin/sh\n"
			  "nobody:x:65534:65534:nobody:/home:/bin/false\n",
		  .mode = 0644 },
		{ .path = "etc/group", .text = "root:x:0:\nnobody:x:65534:\n", .mode = 0644 },
		{ .path = "home", .mode = 0755 },
		{ .path = "root", .mode = 0700 },
		{ .path = "tmp", .mode = 01777 },
		{ .path = "usr", .mode = 0755 },
		{ .path = "usr/bin", .mode = 0755 },
		{ .path = "usr/bin/env", .link = "../../bin/busybox", .mode = 0777 },
		{ .path = "var", .mode = 0755 },
	};
	static const char *const command[] = { "sh", NULL };
	static const char *const env[] = {
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", NULL
	};
	struct image_file *files = arena_zalloc(a, (APPLETS_MAX + FIXED_FILES) * sizeof(*files));
	size_t count = ARRAY_SIZE(fixed);

	static_assert(ARRAY_SIZE(fixed) < FIXED_FILES, "one more is the program");
	memcpy(files, fixed, sizeof(fixed));
	files[count++] =
		(struct image_file){ .path = "bin/busybox", .from = busybox, .mode = 0755 };
	TRY(add_applets(a, busybox, files, &count));
	return image_archive_write(archive, &(struct image_build){ .names = busybox_names,
								   .files = files,
								   .file_count = count,
								   .command = command,
								   .env = env });
}

static struct err *provide_pause(const char *archive, const char *program)
{
	const struct image_file files[] = { { .path = "pause", .from = program, .mode = 0755 } };
	static const char *const entrypoint[] = { "/pause", NULL };

	return image_archive_write(archive, &(struct image_build){ .names = pause_names,
								   .files = files,
								   .file_count = 1,
								   .entrypoint = entrypoint });
}

/* The index of an archive of images, as text; len 0: it has none. */
static void read_index(const char *archive, struct buf *out)
{
	scoped_fd fd = open(archive, O_RDONLY | O_CLOEXEC);
	char head[512];
	off_t at = 0;

	while (fd >= 0 && pread(fd, head, sizeof(head), at) == sizeof(head) && head[0] != '\0') {
		char octal[13] = "";
		size_t size;

		memcpy(octal, head + 124, 12); /* POSIX ustar: size. */
		size = strtoul(octal, NULL, 8);
		at += 512;
		if (strncmp(head, "index.json", 100) == 0 && size < INDEX_MAX &&
		    pread(fd, buf_reserve(out, size), size, at) == (ssize_t)size) {
			out->len += size;
			return;
		}
		at += (off_t)((size + 511) / 512 * 512);
	}
}

/* A file of that name may be a user's archive, as `docker save` writes one. Ours contains all
 * our image names. */
static bool is_own_archive(const char *archive, const char *const *names)
{
	scoped_buf index = { 0 };

	read_index(archive, &index);
	for (size_t i = 0; names[i] != NULL; i++) {
		scoped_free char *quoted = mem_printf("\"%s\"", names[i]);

		if (index.len == 0 || memmem(index.data, index.len, quoted, strlen(quoted)) == NULL)
			return false;
	}
	return true;
}

/* Chooses the file for the image. Archives are read in the order of their names, and a later one
 * overrides image names: the user's is read later. */
static const char *choose_archive(struct arena *a, const char *dir, const char *image,
				  const char *const *names)
{
	const char *path = arena_printf(a, "%s/%s.tar", dir, image);

	return access(path, F_OK) != 0 || is_own_archive(path, names)
		       ? path
		       : arena_printf(a, "%s/builtin-%s.tar", dir, image);
}

struct err *images_provide(struct arena *a, const char *dir, const char *programs,
			   const char **ret_missing)
{
	scoped_free char *in_path = program_find("busybox");
	const char *const places[] = { "/bin/busybox", "/usr/bin/busybox", in_path };
	const char *archive = choose_archive(a, dir, "busybox", busybox_names), *busybox = NULL;
	const char *pause_archive = choose_archive(a, dir, "pause", pause_names);
	const char *pause_program = arena_printf(a, "%s/tripod-pause", programs);

	TRY(dir_make(dir, 0755));
	if (access(pause_program, F_OK) != 0)
		return err_new(ERR_NOT_FOUND,
			       "tripod-pause is neither beside this program nor in '%s': copy it "
			       "along with tripod, or run 'make install'",
			       programs);
	if (!is_static(pause_program))
		return err_new(ERR_NOT_FOUND, "'%s' is not a statically linked program",
			       pause_program);
	if (!is_current(pause_archive, pause_program))
		TRY(provide_pause(pause_archive, pause_program));
	for (size_t i = 0; i < ARRAY_SIZE(places) && busybox == NULL; i++)
		if (places[i] != NULL && is_static(places[i]))
			busybox = places[i];
	*ret_missing = NULL;
	if (busybox == NULL)
		*ret_missing =
			"there is no image 'busybox': install Debian's package busybox-static";
	else if (!is_current(archive, busybox))
		TRY(provide_busybox(a, archive, busybox));
	return NULL;
}
