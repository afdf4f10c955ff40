/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: blobs, unpacked layers, and root file systems.
 *
 * Nothing gets its final name before it is complete. Content is written to tmp/, hashed while
 * writing, synced and renamed. A layer is unpacked in tmp/, its file system synced, and the
 * directory renamed. A crash therefore leaves garbage only in tmp/, which is emptied at start.
 */
#include "agent/runtime/image/image_blobs.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/storage/disk/remove.h"
#include "agent/runtime/image/image_layers.h"
#include "agent/runtime/image/image_ref.h"
#include "base/encoding.h"
#include "base/os/file.h"
#include "base/os/processes.h"

#define VOLATILE          ",volatile"
#define MOUNT_OPTIONS_MAX 4095 /* One page including the NUL. */

struct err *image_path_error(const char *what, const char *path)
{
	return err_new(errno == ENOSPC || errno == EDQUOT ? ERR_NO_SPACE : ERR_IO,
		       "cannot %s %s: %s", what, path, strerror(errno));
}

static struct err *make_dir(const char *path)
{
	return mkdir(path, 0700) == 0 || errno == EEXIST ? NULL : image_path_error("make", path);
}

struct err *image_blobs_open(const char *dir)
{
	static const char *const directories[] = { "blobs", "parsed", "l", "tmp", "c" };
	scoped_free char *tmp = mem_printf("%s/tmp", dir);

	TRY(make_dir(dir));
	TRY(disk_remove(tmp));
	for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
		scoped_free char *path = mem_printf("%s/%s", dir, directories[i]);

		TRY(make_dir(path));
	}
	return NULL;
}

char *image_blob_path(const char *dir, const char *digest)
{
	return mem_printf("%s/blobs/%s", dir, digest + strlen("sha256:"));
}

char *image_layer_path(const char *dir, const char *id)
{
	return mem_printf("%s/l/%s", dir, id + strlen("sha256:"));
}

/* Images with missing files are removed from the index. Only ENOENT counts as missing, since
 * other errors may be temporary. */
static bool path_exists(const char *path)
{
	return access(path, F_OK) == 0 || errno != ENOENT;
}

bool image_blob_has(const char *dir, const char *digest)
{
	scoped_free char *path = image_blob_path(dir, digest);

	return path_exists(path);
}

bool image_layer_has(const char *dir, const char *id)
{
	scoped_free char *path = image_layer_path(dir, id);

	return path_exists(path);
}

/* ---- blobs ---- */

struct image_writer {
	char *dir, *path;
	int fd;
	EVP_MD_CTX *hash;
	int64_t size, max;
	char digest[IMAGE_DIGEST_MAX]; /* "" until it is verified. */
};

static void format_digest(EVP_MD_CTX *hash, char text[IMAGE_DIGEST_MAX])
{
	uint8_t digest[32];

	EVP_DigestFinal_ex(hash, digest, NULL);
	strcpy(text, "sha256:");
	hex_encode(digest, sizeof(digest), text + 7);
}

static void writer_free(struct image_writer *w)
{
	EVP_MD_CTX_free(w->hash);
	if (w->fd >= 0)
		close(w->fd);
	free(w->dir);
	free(w->path);
	free(w);
}

struct err *image_writer_open(const char *dir, struct image_writer **ret)
{
	struct image_writer *w = NEW(struct image_writer);
	struct err *e;

	w->dir = mem_strdup(dir);
	w->path = mem_printf("%s/tmp/blob.XXXXXX", dir);
	w->max = IMAGE_BLOB_MAX;
	w->fd = mkostemp(w->path, O_CLOEXEC);
	w->hash = EVP_MD_CTX_new();
	EVP_DigestInit_ex(w->hash, EVP_sha256(), NULL);
	if (w->fd < 0) {
		e = image_path_error("make", w->path);
		writer_free(w);
		return e;
	}
	*ret = w;
	return NULL;
}

void image_writer_bound(struct image_writer *w, int64_t max)
{
	w->max = min(max, IMAGE_BLOB_MAX);
}

struct err *image_writer_add(struct image_writer *w, const void *p, size_t len)
{
	const uint8_t *from = p;

	EVP_DigestUpdate(w->hash, p, len);
	w->size += (int64_t)len;
	if (w->size > w->max)
		return err_new(ERR_TOO_LARGE, "a blob is longer than %lld bytes",
			       (long long)w->max);
	while (len > 0) {
		ssize_t n = write(w->fd, from, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return image_path_error("write", w->path);
		from += n;
		len -= (size_t)n;
	}
	return NULL;
}

struct err *image_writer_restart(struct image_writer *w)
{
	if (ftruncate(w->fd, 0) != 0 || lseek(w->fd, 0, SEEK_SET) != 0)
		return image_path_error("empty", w->path);
	EVP_DigestInit_ex(w->hash, EVP_sha256(), NULL);
	w->size = 0;
	return NULL;
}

int64_t image_writer_size(const struct image_writer *w)
{
	return w->size;
}

void image_writer_abort(struct image_writer *w)
{
	if (w == NULL)
		return;
	unlink(w->path);
	writer_free(w);
}

struct err *image_writer_verify(struct image_writer *w, const char *digest, int64_t size)
{
	if (w->digest[0] == '\0')
		format_digest(w->hash, w->digest);
	if (digest != NULL && strcmp(digest, w->digest) != 0)
		return err_new(ERR_CORRUPT, "the content has the digest %s instead of %s",
			       w->digest, digest);
	if (size >= 0 && size != w->size)
		return err_new(ERR_CORRUPT, "%s has %lld bytes instead of %lld", w->digest,
			       (long long)w->size, (long long)size);
	return NULL;
}

struct err *image_writer_read(const struct image_writer *w, int *ret_fd)
{
	*ret_fd = open(w->path, O_RDONLY | O_CLOEXEC);
	return *ret_fd >= 0 ? NULL : image_path_error("open", w->path);
}

struct err *image_writer_commit(struct image_writer *w, const char *digest, int64_t size,
				char ret_digest[IMAGE_DIGEST_MAX])
{
	struct err *e = image_writer_verify(w, digest, size);
	scoped_free char *path = image_blob_path(w->dir, w->digest);

	if (e == NULL && fdatasync(w->fd) != 0)
		e = image_path_error("sync", w->path);
	if (e == NULL && rename(w->path, path) != 0)
		e = image_path_error("rename", w->path);
	if (e != NULL) {
		image_writer_abort(w);
		return e;
	}
	if (ret_digest != NULL)
		strcpy(ret_digest, w->digest);
	writer_free(w);
	return NULL;
}

struct err *image_blob_read(struct arena *a, const char *dir, const char *digest, size_t max,
			    struct bytes *ret)
{
	scoped_free char *path = image_blob_path(dir, digest);
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	char have[IMAGE_DIGEST_MAX];
	EVP_MD_CTX *hash;
	struct stat st;
	uint8_t *data;
	ssize_t n;

	if (fd < 0)
		return errno == ENOENT ? err_new(ERR_NOT_FOUND, "blob %s does not exist", digest)
				       : image_path_error("open", path);
	if (fstat(fd, &st) != 0)
		return image_path_error("read", path);
	if ((uint64_t)st.st_size > max)
		return err_new(ERR_TOO_LARGE, "%s is longer than %zu bytes", digest, max);
	data = arena_alloc(a, (size_t)st.st_size + 1);
	n = read(fd, data, (size_t)st.st_size);
	if (n != st.st_size)
		return image_path_error("read", path);
	data[n] = '\0';
	hash = EVP_MD_CTX_new();
	EVP_DigestInit_ex(hash, EVP_sha256(), NULL);
	EVP_DigestUpdate(hash, data, (size_t)n);
	format_digest(hash, have);
	EVP_MD_CTX_free(hash);
	if (strcmp(have, digest) != 0)
		return err_new(ERR_CORRUPT, "the content of %s has a different digest", digest);
	*ret = BYTES(data, (size_t)n);
	return NULL;
}

/* ---- root file systems ---- */

/*
 * Mount options are limited to one page, which the paths of a few dozen directories exceed. The
 * directories are therefore opened and named by their descriptors. These names are short and
 * contain no characters that overlayfs requires to be escaped.
 */
struct overlay {
	int directories[IMAGE_LAYERS_MAX + 1];
	size_t count;
	struct buf options;
	bool is_mapped; /* The layers are taken from an idmapped mount at c/<id>/l. */
	bool is_volatile;
};

static struct err *add_layer_dir(struct overlay *o, const char *before, const char *path)
{
	int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return image_path_error("open", path);
	o->directories[o->count++] = fd;
	buf_printf(&o->options, "%s/proc/self/fd/%d", before, fd);
	return NULL;
}

/* Layers that are named by their diff ids can occur twice, but overlayfs rejects duplicate
 * directories. The upper copy is sufficient. */
static bool is_repeated(const struct image_layers *layers, size_t layer)
{
	for (size_t i = layer + 1; i < layers->count; i++)
		if (strcmp(layers->ids[i], layers->ids[layer]) == 0)
			return true;
	return false;
}

/*
 * c/<id>/layers lists the directories in l/ that the mount uses, one for each line. Garbage
 * collection relies on these names, even if another version of the agent names layers differently.
 */
static struct err *write_layer_names(const struct image_layers *layers, const char *base)
{
	scoped_free char *path = mem_printf("%s/layers", base);
	scoped_buf names = { 0 };

	for (size_t i = 0; i < layers->count; i++)
		buf_printf(&names, "%s\n", layers->ids[i] + strlen("sha256:"));
	return file_write(path, buf_bytes(&names), 0600);
}

/*
 * No writable layer is used again after a reboot. Unless an overlay is volatile (Linux 5.10), its
 * unmount syncs the whole file system below it. Returns false with errno.
 */
static bool mount_with_options(const struct overlay *o, const char *base, const char *rootfs)
{
	const char *options = (const char *)o->options.data;
	scoped_free char *all = mem_printf("%s" VOLATILE, options);
	/* It forbids another mount. Image volumes are never written, and are mounted again after a
	 * reboot, possibly by an older release. */
	scoped_free char *mark = mem_printf("%s/work/work/incompat", base);

	err_free(disk_remove(mark));
	if (!o->is_volatile || strlen(all) > MOUNT_OPTIONS_MAX)
		return mount("overlay", rootfs, "overlay", 0, options) == 0;
	if (mount("overlay", rootfs, "overlay", 0, all) != 0)
		return errno == EINVAL && mount("overlay", rootfs, "overlay", 0, options) == 0;
	err_free(disk_remove(mark));
	return true;
}

static struct err *overlay_mount(struct overlay *o, const char *dir,
				 const struct image_config *config, const char *base,
				 const char *label, const char *rootfs)
{
	struct image_layers layers;

	if (!image_layers_find(dir, config, &layers))
		return err_new(ERR_NOT_FOUND, "a layer of the image is missing in %s/l", dir);
	TRY(write_layer_names(&layers, base));
	/* Topmost layer first. */
	for (size_t i = layers.count; i-- > 0;) {
		scoped_free char *layer =
			image_layer_path(o->is_mapped ? base : dir, layers.ids[i]);

		if (!is_repeated(&layers, i))
			TRY(add_layer_dir(o, o->count == 0 ? "lowerdir=" : ":", layer));
	}
	if (layers.count == 0) { /* overlayfs needs a lower directory. */
		scoped_free char *empty = mem_printf("%s/empty", base);

		TRY(make_dir(empty));
		TRY(add_layer_dir(o, "lowerdir=", empty));
	}
	TRY(add_layer_dir(o, ",upperdir=", base));
	buf_printf(&o->options, "/upper,workdir=/proc/self/fd/%d/work",
		   o->directories[o->count - 1]);
	if (processes_in_user_namespace())
		buf_add_str(&o->options, ",userxattr");
	if (label[0] != '\0')
		buf_printf(&o->options, ",context=\"%s\"", label);
	if (o->options.len > MOUNT_OPTIONS_MAX)
		return err_new(ERR_TOO_LARGE, "the image has too many layers for one mount");
	buf_add_byte(&o->options, '\0');
	if (mount_with_options(o, base, rootfs))
		return NULL;
	if (errno == EINVAL && o->is_mapped && label[0] == '\0')
		return err_new(ERR_UNIMPLEMENTED,
			       "overlayfs refuses the idmapped layers of hostUsers: false; it "
			       "accepts them since Linux 5.19");
	if (errno == EINVAL && label[0] != '\0')
		return err_new(ERR_INVALID,
			       "cannot mount the root file system with the label %s: check that "
			       "the SELinux policy of the node defines its type and level",
			       label);
	return image_path_error("mount", rootfs);
}

/* Overlayfs cannot be idmapped, but its layers can. The writable one has the pod's IDs as they are. */
static struct err *map_layers(const char *dir, const char *base, const struct disk_idmap *idmap)
{
	scoped_free char *source = mem_printf("%s/l", dir);
	scoped_free char *target = mem_printf("%s/l", base);
	scoped_free char *upper = mem_printf("%s/upper", base);

	if (chown(upper, idmap->root, idmap->root) != 0)
		return image_path_error("set the owner of", upper);
	return disk_bind(&(struct disk_bind){
		.source = source, .target = target, .userns = idmap->userns, .read_only = true });
}

/* Also the mounts of an agent that was killed. */
static void unmap_layers(const char *base)
{
	scoped_free char *target = mem_printf("%s/l", base);

	while (umount2(target, UMOUNT_NOFOLLOW | MNT_DETACH) == 0)
		;
}

static struct err *mount_layers(const char *dir, const struct image_config *config,
				const char *base, const char *label, const struct disk_idmap *idmap,
				bool is_volatile, const char *rootfs)
{
	struct overlay o = { .is_mapped = idmap != NULL && idmap->userns != NULL,
			     .is_volatile = is_volatile };
	struct err *e;

	if (config->diff_count > IMAGE_LAYERS_MAX)
		return err_new(ERR_BAD_REQUEST, "the image has %zu layers", config->diff_count);
	if (o.is_mapped)
		TRY(map_layers(dir, base, idmap));
	e = overlay_mount(&o, dir, config, base, label, rootfs);
	unmap_layers(base);
	for (size_t i = 0; i < o.count; i++)
		close(o.directories[i]);
	buf_deinit(&o.options);
	return e;
}

struct err *image_rootfs_mount(const char *dir, const struct image_config *config,
			       const char *container_id, const char *label,
			       const struct disk_idmap *idmap, bool is_volatile, char **ret_rootfs)
{
	static const char *const directories[] = { "", "/upper", "/work", "/rootfs" };
	scoped_free char *base = mem_printf("%s/c/%s", dir, container_id);
	scoped_free char *rootfs = mem_printf("%s/rootfs", base);
	scoped_free char *upper = mem_printf("%s/upper", base);
	scoped_fd lock = -1;

	for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
		scoped_free char *path = mem_printf("%s%s", base, directories[i]);

		TRY(make_dir(path));
	}
	/* The mode of the upper directory becomes that of the container's "/". */
	if (chmod(upper, 0755) != 0)
		return image_path_error("set the mode of", upper);
	/* Two containers of a pod may mount the same image volume concurrently. */
	lock = open(base, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lock < 0 || flock(lock, LOCK_EX) != 0)
		return image_path_error("lock", base);
	if (!disk_is_mount(rootfs))
		TRY(mount_layers(dir, config, base, label, idmap, is_volatile, rootfs));
	*ret_rootfs = rootfs;
	rootfs = NULL;
	return NULL;
}

struct err *image_rootfs_remove(const char *dir, const char *container_id)
{
	scoped_free char *base = mem_printf("%s/c/%s", dir, container_id);
	scoped_free char *rootfs = mem_printf("%s/rootfs", base);

	if (umount2(rootfs, UMOUNT_NOFOLLOW) != 0 && errno == EBUSY &&
	    umount2(rootfs, UMOUNT_NOFOLLOW | MNT_DETACH) != 0)
		return image_path_error("unmount", rootfs);
	unmap_layers(base);
	return disk_remove(base);
}
