/* SPDX-License-Identifier: Apache-2.0 */
/* io: see serve.h. */
#include "agent/storage/backups/serve.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/backups/directory.h"
#include "agent/storage/backups/files.h"
#include "api/machinery/codec/json.h"
#include "base/os/file.h"

/* A directory has no live data. Its backups leave only what pruning needs. */
#define DIRECTORY_SPARE_PARTS     50
#define DIRECTORY_SPARE_BYTES_MAX (UINT64_C(1) << 30)

/* ---- room ---- */

static struct err *check_directory_room(const struct transfer *t, const struct disk_space *disk,
					uint64_t bytes)
{
	const uint64_t spare =
		t->access == BACKUP_PRUNE
			? 0
			: min(disk->capacity / DIRECTORY_SPARE_PARTS, DIRECTORY_SPARE_BYTES_MAX);

	if (disk->capacity > 0 && disk->available < spare + bytes)
		return err_new(ERR_NO_SPACE, "the directory has no room for backups");
	return NULL;
}

/* Pruning has to write before it frees anything, so it may go as low as a snapshot. */
static struct err *check_room(const struct transfer *t, int fd, uint64_t bytes)
{
	const uint64_t needs[SPACE_UNITS] = { [SPACE_BYTES] = bytes, [SPACE_INODES] = 1 };
	const struct stored_disk *own = t->data;
	struct disk_space disk;
	struct stat st;

	if (fstat(fd, &st) != 0 || !disk_space_read_fd(fd, &disk))
		return err_errno(errno, "cannot measure the disk");
	if (t->target[0] != '\0')
		return check_directory_room(t, &disk, bytes);
	for (enum space_unit unit = 0; unit < SPACE_UNITS; unit++) {
		struct space_account account = space_account_of(&disk, unit);
		struct space_levels levels;

		account.threshold = st.st_dev == own->device ? own->thresholds[unit] : 0;
		levels = space_find_levels(&account);
		if (account.capacity > 0 &&
		    account.available <
			    (t->access == BACKUP_PRUNE ? levels.snapshots : levels.copies) +
				    needs[unit])
			return err_new(ERR_NO_SPACE, "this node has no room for backups");
	}
	return NULL;
}

/* ---- requests ---- */

static struct err *list_files(struct transfer *t, const char *root)
{
	const char *prefix = t->request.prefix ?: "";
	struct stored_listing listing = { 0 };
	scoped_buf text = { 0 };

	TRY(stored_files_list(&t->arena, root, t->request.name, &listing));
	for (size_t i = 0; i < listing.count; i++)
		if (strncmp(listing.files[i].name, prefix, strlen(prefix)) == 0)
			rest_listing_add(&text, listing.files[i].name, listing.files[i].bytes);
	return transfer_answer_text(t, rest_listing_end(&text));
}

static struct err *send_file(struct transfer *t, const char *root)
{
	uint8_t *piece = arena_alloc(&t->arena, TRANSFER_PIECE_BYTES);
	int64_t file_bytes, offset, left;
	scoped_fd fd = -1;

	TRY(stored_file_open(root, t->request.name, &fd, &file_bytes));
	TRY(transfer_answer_file(t, file_bytes, &offset, &left));
	while (left > 0) {
		const ssize_t got =
			pread(fd, piece, (size_t)min(left, (int64_t)TRANSFER_PIECE_BYTES), offset);

		if (got <= 0)
			return err_errno(got < 0 ? errno : EIO, "cannot read %s", t->request.name);
		TRY(transfer_send(t, BYTES(piece, (size_t)got)));
		offset += got;
		left -= got;
	}
	return NULL;
}

static struct err *check_absence(const char *root, const char *name)
{
	scoped_fd fd = -1;
	int64_t bytes;
	struct err *e = stored_file_open(root, name, &fd, &bytes);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e ?: err_new(ERR_FORBIDDEN, "the repository has its key");
	err_free(e);
	return NULL;
}

static struct err *receive_file(struct transfer *t, const char *root, struct stored_draft *d)
{
	uint8_t *piece = arena_alloc(&t->arena, TRANSFER_PIECE_BYTES);
	const struct rest_request *r = &t->request;

	TRY(stored_drafts_remove_stale(root));
	TRY(stored_draft_begin(root, d));
	TRY(check_room(t, d->fd, (uint64_t)t->body_bytes));
	for (int64_t left = t->body_bytes; left > 0;) {
		const size_t len = (size_t)min(left, (int64_t)TRANSFER_PIECE_BYTES);

		TRY(transfer_receive(t, piece, len));
		TRY(check_room(t, d->fd, len) ?: fd_write(d->fd, BYTES(piece, len)));
		left -= (int64_t)len;
	}
	if (r->unless != NULL)
		TRY(check_absence(root, r->unless));
	return stored_draft_publish(d, root, r->name, r->sha256);
}

static struct err *serve_files(struct transfer *t, const char *root)
{
	struct stored_draft draft = { 0 };
	struct err *e;

	switch (t->request.verb) {
	case REST_LIST:
		return list_files(t, root);
	case REST_STAT:
	case REST_GET:
		return send_file(t, root);
	case REST_PUT:
		e = receive_file(t, root, &draft);
		stored_draft_end(&draft);
		return e;
	case REST_DELETE:
	case REST_ERASE:
		return stored_files_remove(root, t->request.name);
	default:
		return NULL; /* Folders come with their first file. */
	}
}

/* ---- lanes ---- */

static struct err *serve_node(struct transfer *t)
{
	const struct stored_disk *own = t->data;

	return serve_files(t, arena_printf(&t->arena, "%s/" BACKUP_STORE_PATH, own->agent_dir));
}

static struct err *serve_directory(struct transfer *t)
{
	return backup_directory_enter(&t->arena, t->target) ?: serve_files(t, ".");
}

static struct err *prepare_directory(struct transfer *t)
{
	const struct stored_disk *own = t->data;
	struct value answer = value_object();
	const char *id = "";
	scoped_err struct err *e =
		backup_directory_prepare(&t->arena, t->target, own->agent_dir, &id);

	value_set_str(&t->arena, &answer, e == NULL ? "id" : "problem",
		      e == NULL ? id : e->message);
	return transfer_answer_text(t, BYTES_STR(arena_json_text(&t->arena, &answer)));
}

struct transfer_lane stored_on_node = { serve_node }, stored_in_directory = { serve_directory },
		     stored_directory_preparation = { prepare_directory };
