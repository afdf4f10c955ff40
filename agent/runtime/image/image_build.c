/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: builds an image with one layer from files, as an OCI archive.
 *
 *   layer.tar (ustar, time 0, owner root) -> digest -> configuration -> manifest -> index
 *   -> one tar of all, with the image's names as annotations of the index
 *
 * Everything that could vary between runs is fixed, so that equal files give equal digests.
 */
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/image/image_archive.h"
#include "agent/runtime/image/image_library.h"
#include "api/machinery/codec/json.h"
#include "base/architecture.h"
#include "base/encoding.h"

#define CHUNK_BYTES 65536

struct build {
	const struct archive_library *lib;
	struct archive *tar;
	struct archive_entry *entry;
	const char *file; /* For error messages. */
};

static struct err *path_error(const char *what, const char *path)
{
	return err_new(errno == ENOSPC ? ERR_NO_SPACE : ERR_IO, "cannot %s %s: %s", what, path,
		       strerror(errno));
}

static struct err *tar_error(const struct build *b)
{
	return err_new(ERR_IO, "cannot write %s: %s", b->file,
		       b->lib->archive_error_string(b->tar));
}

static struct err *open_tar(struct build *b, int fd)
{
	b->tar = b->lib->archive_write_new();
	b->entry = b->lib->archive_entry_new();
	b->lib->archive_write_set_format_ustar(b->tar);
	return b->lib->archive_write_open_fd(b->tar, fd) == ARCHIVE_OK ? NULL : tar_error(b);
}

static struct err *close_tar(struct build *b, struct err *e)
{
	if (e == NULL && b->lib->archive_write_close(b->tar) != ARCHIVE_OK)
		e = tar_error(b);
	b->lib->archive_entry_free(b->entry);
	b->lib->archive_write_free(b->tar);
	return e;
}

static struct err *write_header(struct build *b, const char *path, unsigned type, uint32_t mode,
				int64_t size, const char *link)
{
	b->lib->archive_entry_clear(b->entry);
	b->lib->archive_entry_set_pathname(b->entry, path);
	b->lib->archive_entry_set_filetype(b->entry, type);
	b->lib->archive_entry_set_perm(b->entry, mode);
	b->lib->archive_entry_set_size(b->entry, size);
	b->lib->archive_entry_set_mtime(b->entry, 0, 0);
	if (link != NULL)
		b->lib->archive_entry_set_symlink(b->entry, link);
	return b->lib->archive_write_header(b->tar, b->entry) == ARCHIVE_OK ? NULL : tar_error(b);
}

static struct err *write_bytes(struct build *b, const char *path, uint32_t mode, struct bytes data)
{
	TRY(write_header(b, path, AE_IFREG, mode, (int64_t)data.len, NULL));
	if (data.len > 0 &&
	    b->lib->archive_write_data(b->tar, data.data, data.len) != (la_ssize_t)data.len)
		return tar_error(b);
	return NULL;
}

static struct err *write_file(struct build *b, const char *path, uint32_t mode, const char *from)
{
	scoped_fd fd = open(from, O_RDONLY | O_CLOEXEC);
	uint8_t chunk[CHUNK_BYTES];
	struct stat st;
	int64_t left;

	if (fd < 0 || fstat(fd, &st) != 0)
		return path_error("read", from);
	TRY(write_header(b, path, AE_IFREG, mode, st.st_size, NULL));
	for (left = st.st_size; left > 0;) {
		ssize_t n = read(fd, chunk, sizeof(chunk));

		if (n <= 0)
			return n < 0 ? path_error("read", from)
				     : err_new(ERR_IO, "%s was truncated while reading", from);
		n = (ssize_t)min((int64_t)n, left);
		if (b->lib->archive_write_data(b->tar, chunk, (size_t)n) != n)
			return tar_error(b);
		left -= n;
	}
	return NULL;
}

static struct err *write_files(struct build *b, const struct image_build *image)
{
	for (size_t i = 0; i < image->file_count; i++) {
		const struct image_file *f = &image->files[i];

		if (f->link != NULL)
			TRY(write_header(b, f->path, AE_IFLNK, 0777, 0, f->link));
		else if (f->from != NULL)
			TRY(write_file(b, f->path, f->mode, f->from));
		else if (f->text != NULL)
			TRY(write_bytes(b, f->path, f->mode, BYTES_STR(f->text)));
		else
			TRY(write_header(b, f->path, AE_IFDIR, f->mode, 0, NULL));
	}
	return NULL;
}

static void compute_digest(struct bytes data, char digest[IMAGE_DIGEST_MAX])
{
	uint8_t hash[32];

	EVP_Digest(data.data, data.len, hash, NULL, EVP_sha256(), NULL);
	strcpy(digest, "sha256:");
	hex_encode(hash, sizeof(hash), digest + 7);
}

static struct err *compute_file_digest(int fd, const char *name, char digest[IMAGE_DIGEST_MAX])
{
	EVP_MD_CTX *hash = EVP_MD_CTX_new();
	uint8_t chunk[CHUNK_BYTES], out[32];
	off_t at = 0;
	ssize_t n;

	EVP_DigestInit_ex(hash, EVP_sha256(), NULL);
	while ((n = pread(fd, chunk, sizeof(chunk), at)) > 0) {
		EVP_DigestUpdate(hash, chunk, (size_t)n);
		at += n;
	}
	EVP_DigestFinal_ex(hash, out, NULL);
	EVP_MD_CTX_free(hash);
	strcpy(digest, "sha256:");
	hex_encode(out, sizeof(out), digest + 7);
	return n < 0 ? path_error("read", name) : NULL;
}

/* ---- documents ---- */

static void add_list(struct buf *out, const char *name, const char *const *texts)
{
	if (texts == NULL || texts[0] == NULL)
		return;
	buf_printf(out, "%s\"%s\":[", out->data[out->len - 1] == '{' ? "" : ",", name);
	for (size_t i = 0; texts[i] != NULL; i++) {
		if (i > 0)
			buf_add_byte(out, ',');
		json_write_string(out, BYTES_STR(texts[i]));
	}
	buf_add_byte(out, ']');
}

static void make_config(const struct image_build *image, const char *diff_id, struct buf *out)
{
	buf_printf(out, "{\"architecture\":\"%s\",\"os\":\"linux\",\"config\":{", ARCHITECTURE);
	add_list(out, "Env", image->env);
	add_list(out, "Entrypoint", image->entrypoint);
	add_list(out, "Cmd", image->command);
	buf_printf(out, "},\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"%s\"]}}", diff_id);
}

static void make_manifest(struct bytes config, const char *layer, int64_t layer_size,
			  struct buf *out)
{
	char digest[IMAGE_DIGEST_MAX];

	compute_digest(config, digest);
	buf_printf(out,
		   "{\"schemaVersion\":2,"
		   "\"mediaType\":\"application/vnd.oci.image.manifest.v1+json\","
		   "\"config\":{\"mediaType\":\"application/vnd.oci.image.config.v1+json\","
		   "\"digest\":\"%s\",\"size\":%zu},\"layers\":[{\"mediaType\":"
		   "\"application/vnd.oci.image.layer.v1.tar\",\"digest\":\"%s\",\"size\":%lld}]}",
		   digest, config.len, layer, (long long)layer_size);
}

static void make_index(const struct image_build *image, struct bytes manifest, struct buf *out)
{
	char digest[IMAGE_DIGEST_MAX];

	compute_digest(manifest, digest);
	buf_add_str(out,
		    "{\"schemaVersion\":2,"
		    "\"mediaType\":\"application/vnd.oci.image.index.v1+json\",\"manifests\":[");
	for (size_t i = 0; image->names[i] != NULL; i++) {
		buf_printf(out,
			   "%s{\"mediaType\":\"application/vnd.oci.image.manifest.v1+json\","
			   "\"digest\":\"%s\",\"size\":%zu,\"annotations\":{"
			   "\"io.containerd.image.name\":",
			   i > 0 ? "," : "", digest, manifest.len);
		json_write_string(out, BYTES_STR(image->names[i]));
		buf_add_str(out, "}}");
	}
	buf_add_str(out, "]}");
}

/* ---- the archive ---- */

static struct err *write_blob(struct build *b, struct bytes data)
{
	char digest[IMAGE_DIGEST_MAX];
	scoped_free char *path = NULL;

	compute_digest(data, digest);
	path = mem_printf("blobs/sha256/%s", digest + 7);
	return write_bytes(b, path, 0644, data);
}

static struct err *write_archive(struct build *b, const struct image_build *image,
				 const char *layer_file, const char *layer, int64_t layer_size)
{
	scoped_free char *path = mem_printf("blobs/sha256/%s", layer + 7);
	scoped_buf config = { 0 };
	scoped_buf manifest = { 0 };
	scoped_buf index = { 0 };

	make_config(image, layer, &config);
	make_manifest(buf_bytes(&config), layer, layer_size, &manifest);
	make_index(image, buf_bytes(&manifest), &index);
	TRY(write_bytes(b, "oci-layout", 0644, BYTES_STR("{\"imageLayoutVersion\":\"1.0.0\"}")));
	TRY(write_file(b, path, 0644, layer_file));
	TRY(write_blob(b, buf_bytes(&config)));
	TRY(write_blob(b, buf_bytes(&manifest)));
	return write_bytes(b, "index.json", 0644, buf_bytes(&index));
}

struct err *image_archive_write(const char *file, const struct image_build *image)
{
	scoped_free char *layer_file = mem_printf("%s.layer", file);
	scoped_free char *tmp = mem_printf("%s.tmp", file);
	scoped_fd layer_fd = -1;
	scoped_fd fd = -1;
	struct build b = { .file = file };
	char layer[IMAGE_DIGEST_MAX];
	struct stat st;
	struct err *e;

	TRY(archive_library_load(&b.lib));
	layer_fd = open(layer_file, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
	if (layer_fd < 0) {
		archive_library_release(&b.lib);
		return path_error("make", layer_file);
	}
	e = open_tar(&b, layer_fd);
	e = close_tar(&b, e == NULL ? write_files(&b, image) : e);
	if (e == NULL)
		e = compute_file_digest(layer_fd, layer_file, layer);
	if (e == NULL && fstat(layer_fd, &st) != 0)
		e = path_error("read", layer_file);
	if (e == NULL) {
		fd = open(tmp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
		e = fd < 0 ? path_error("make", tmp) : NULL;
	}
	if (e == NULL) {
		e = open_tar(&b, fd);
		e = close_tar(&b, e == NULL
					  ? write_archive(&b, image, layer_file, layer, st.st_size)
					  : e);
	}
	unlink(layer_file);
	if (e == NULL && rename(tmp, file) != 0)
		e = path_error("rename", tmp);
	if (e != NULL)
		unlink(tmp);
	archive_library_release(&b.lib);
	return e;
}
