/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: attaches a disk, see san.h.
 *
 *   iSCSI: record -> for each portal: session? else log in -> scan for the LUN -> disk
 *          -> its multipath device, if there is one
 *   FC:    record -> udev's name of the disk? else scan all hosts -> its multipath device
 */
#include "agent/storage/san/san.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/san/iscsi_record.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define PROGRAM_MS   150000 /* iscsiadm gives up a login after two minutes. */
#define DISK_MS      10000  /* From the scan to the disk, and to its multipath device. */
#define POLL_MS      100
#define PATHS_MIN    2 /* Of a multipath disk ... */
#define ROUNDS_MIN   2 /* ... after these attempts to get all. */
#define ROUNDS_MAX   5
#define TARGET_SLOTS 64
#define REPEATS_MAX  8

/* Exit statuses, see iscsiadm(8). */
enum { ISCSI_ERR_IDBM = 6, ISCSI_ERR_SESS_EXISTS = 15, ISCSI_ERR_NO_OBJS_FOUND = 21 };

const struct scsi_roots san_node_roots = { .sys = "/sys",
					   .dev = "/dev",
					   .databases = { "/etc/iscsi", "/var/lib/iscsi" } };

/* Serializes logins and logouts of one target; others may share its lock. */
static pthread_mutex_t target_locks[TARGET_SLOTS] = { [0 ... TARGET_SLOTS - 1] =
							      PTHREAD_MUTEX_INITIALIZER };

pthread_mutex_t *san_lock_of(const struct san_disk *d)
{
	unsigned hash = 0;

	for (const char *c = d->target; *c != '\0'; c++)
		hash = hash * 31 + (uint8_t)*c;
	return &target_locks[hash % TARGET_SLOTS];
}

/* ---- commands ---- */

/*
 * iscsiadm reads the records of all targets, and fails if another iscsiadm removes one meanwhile. It
 * may have done its work nevertheless. A lock would not cover other users of open-iscsi, and would
 * let one portal that does not answer delay all disks.
 */
static struct err *run_iscsiadm(const char *const *args, struct buf *out, int *ret_status)
{
	TRY(program_run((struct program){ args, .timeout_ms = PROGRAM_MS }, out, ret_status));
	for (int i = 1; i <= REPEATS_MAX && *ret_status == ISCSI_ERR_IDBM; i++) {
		poll(NULL, 0, i * POLL_MS);
		buf_reset(out);
		TRY(program_run((struct program){ args, .timeout_ms = PROGRAM_MS }, out,
				ret_status));
		if (*ret_status == ISCSI_ERR_SESS_EXISTS || *ret_status == ISCSI_ERR_NO_OBJS_FOUND)
			*ret_status = 0;
	}
	return NULL;
}

static struct err *run_command(const struct scsi_roots *r, const struct san_command *c)
{
	scoped_buf out = { 0 };
	int status = 0;
	struct err *e;

	if (c->chap != NULL)
		return err_wrap(iscsi_records_authenticate(r, c->chap), "%s", c->failure);
	e = run_iscsiadm(c->args, &out, &status);
	if (e != NULL && e->code == ERR_NOT_FOUND) {
		err_free(e);
		return err_new(ERR_UNAVAILABLE,
			       "%s is not installed on this node (Debian: open-iscsi)", c->args[0]);
	}
	if (e != NULL && e->code != ERR_TIMEOUT)
		return e;
	if (e != NULL) { /* Like any other failure of the command. */
		buf_add_str(&out, "no answer");
		status = 128 + SIGKILL;
		err_free(e);
	}
	if (status == 0 || c->failure == NULL)
		return NULL;
	if (c->undo != NULL) {
		scoped_buf ignored = { 0 };
		int undo_status = 0;

		err_free(run_iscsiadm(c->undo, &ignored, &undo_status));
	}
	return err_new(ERR_UNAVAILABLE, "%s: %s ended with status %d%s%.*s", c->failure, c->args[0],
		       status, out.len > 0 ? ": " : "", BYTES_ARGS(out));
}

struct err *san_plan_run(const struct scsi_roots *r, const struct san_plan *p)
{
	for (size_t i = 0; i < p->count; i++)
		TRY(run_command(r, &p->items[i]));
	return NULL;
}

/* ---- attaching: iSCSI ---- */

struct attach {
	struct arena *a;
	const struct scsi_roots *roots;
	const struct san_disk *disk;
	const struct value *secret;
	const char **found; /* For each portal; NULL = not yet. */
	size_t count;
	bool has_interface;
};

/* Copies the interface, to give the copy the disk's own initiator. */
static struct err *make_interface(struct attach *t)
{
	const char *const show[] = { "iscsiadm",         "-m", "iface", "-I",
				     t->disk->interface, "-o", "show",  NULL };
	scoped_buf out = { 0 };
	struct san_plan plan;
	int status = 0;

	if (t->has_interface || t->disk->initiator[0] == '\0')
		return NULL;
	TRY(run_command(t->roots,
			&(struct san_command){ .args = show,
					       .failure = "cannot read the iSCSI interface" }));
	TRY(program_run((struct program){ show, .timeout_ms = PROGRAM_MS }, &out, &status));
	san_plan_interface(t->a, t->disk, buf_bytes(&out), &plan);
	TRY(san_plan_run(t->roots, &plan));
	t->has_interface = true;
	return NULL;
}

static struct err *log_in(struct attach *t, const char *portal)
{
	struct san_plan plan;

	TRY(make_interface(t));
	TRY(san_plan_login(t->a, t->disk, portal, t->secret, &plan));
	return san_plan_run(t->roots, &plan);
}

static struct err *find_disk(struct attach *t, const char *portal, const char **ret)
{
	const struct iscsi_session *s = iscsi_session_find(t->a, t->roots, t->disk->target, portal);
	const char **disks;

	if (s == NULL) {
		TRY(log_in(t, portal));
		s = iscsi_session_find(t->a, t->roots, t->disk->target, portal);
	}
	if (s == NULL)
		return err_new(ERR_UNAVAILABLE, "the kernel has no session with portal %s", portal);
	TRY(scsi_scan(t->roots, s->host, arena_printf(t->a, "0 0 %lld", (long long)t->disk->lun)));
	for (int waited_ms = 0; waited_ms < DISK_MS; waited_ms += POLL_MS) {
		if (iscsi_session_disks(t->a, s, t->disk->lun, &disks) > 0) {
			*ret = disks[0];
			return NULL;
		}
		poll(NULL, 0, POLL_MS);
	}
	return err_new(ERR_UNAVAILABLE, "the target has no LUN %lld at portal %s",
		       (long long)t->disk->lun, portal);
}

/* Tries every portal without a disk once. *ret_error: the last error, or NULL; replaced. */
static void try_portals(struct attach *t, struct err **ret_error)
{
	for (size_t i = 0; i < t->disk->portal_count; i++) {
		struct err *e = t->found[i] != NULL
					? NULL
					: find_disk(t, t->disk->portals[i], &t->found[i]);

		if (e == NULL)
			continue;
		err_free(*ret_error);
		*ret_error = e;
	}
	t->count = 0;
	for (size_t i = 0; i < t->disk->portal_count; i++)
		t->count += t->found[i] != NULL;
}

/* A multipath device appears some time after its second path. */
static const char *find_multipath(struct attach *t)
{
	int wait_ms = t->count > 1 ? DISK_MS : 0;

	for (int waited_ms = 0;; waited_ms += POLL_MS) {
		for (size_t i = 0; i < t->disk->portal_count; i++) {
			const char *device = t->found[i] == NULL ? ""
								 : scsi_multipath_of(t->a, t->roots,
										     t->found[i]);

			if (device[0] != '\0')
				return device;
		}
		if (waited_ms >= wait_ms)
			return "";
		poll(NULL, 0, POLL_MS);
	}
}

static struct err *attach_iscsi(struct attach *t, const char **ret)
{
	size_t wanted = t->disk->portal_count;
	struct err *e = NULL;

	t->found = arena_zalloc(t->a, wanted * sizeof(*t->found));
	for (int round = 1; round <= ROUNDS_MAX && t->count < wanted; round++) {
		try_portals(t, &e);
		if (t->count == 0 || (t->count >= PATHS_MIN && round >= ROUNDS_MIN))
			break;
	}
	if (t->count == 0)
		return err_wrap(e, "cannot attach target %s", t->disk->target);
	err_free(e);
	*ret = find_multipath(t);
	for (size_t i = 0; i < wanted && (*ret)[0] == '\0'; i++)
		if (t->found[i] != NULL)
			*ret = t->found[i];
	return NULL;
}

/* ---- attaching: Fibre Channel ---- */

const char *san_fc_disk(struct arena *a, const struct scsi_roots *r, const struct san_disk *d,
			size_t path)
{
	if (path < d->wwn_count)
		return scsi_disk_by_path(
			a, r,
			arena_printf(a, "-fc-0x%s-lun-%lld", d->wwns[path], (long long)d->lun));
	return scsi_disk_by_id(a, r, arena_printf(a, "scsi-%s", d->wwids[path - d->wwn_count]));
}

/* Prefers a multipath device. "" = no path at all. */
static const char *find_fc(struct attach *t, bool *ret_multipath)
{
	const struct san_disk *d = t->disk;
	const char *found = "";

	*ret_multipath = false;
	for (size_t i = 0; i < d->wwn_count + d->wwid_count; i++) {
		const char *disk = san_fc_disk(t->a, t->roots, d, i);
		const char *device = disk[0] == '\0' ? "" : scsi_multipath_of(t->a, t->roots, disk);

		if (device[0] != '\0') {
			*ret_multipath = true;
			return device;
		}
		if (disk[0] != '\0')
			found = disk;
	}
	return found;
}

static struct err *attach_fc(struct attach *t, const char **ret)
{
	bool has_multipath;

	*ret = find_fc(t, &has_multipath);
	if (has_multipath)
		return NULL;
	TRY(scsi_scan(t->roots, -1, "- - -"));
	*ret = find_fc(t, &has_multipath);
	return (*ret)[0] != '\0' ? NULL : err_new(ERR_UNAVAILABLE, "no fc disk found");
}

/* ---- records ---- */

static struct err *write_record(const char *pod_dir, const struct san_disk *d, bool durably)
{
	scoped_free char *directory = mem_printf("%s/san", pod_dir);
	scoped_free char *path = mem_printf("%s/%s", directory, d->volume);
	scoped_buf text = { 0 };

	TRY(dir_make(directory, 0700));
	san_record_write(&text, d);
	return (durably ? file_replace_durably : file_replace)(path, buf_bytes(&text), 0600);
}

/* This runs on the loop and cannot sync, so it must not replace a record that san_attach has synced. */
struct err *san_reserve(const char *pod_dir, const struct san_disk *d)
{
	scoped_free char *path = mem_printf("%s/san/%s", pod_dir, d->volume);
	struct stat st;

	return stat(path, &st) == 0 && st.st_size > 0 ? NULL : write_record(pod_dir, d, false);
}

struct err *san_attach(struct arena *a, const struct scsi_roots *r, const char *pod_dir,
		       const struct san_disk *d, const struct value *secret,
		       const char **ret_device)
{
	struct attach t = { .a = a, .roots = r, .disk = d, .secret = secret };
	pthread_mutex_t *lock = san_lock_of(d);
	const char *disk = "";
	struct err *e;

	/* After a power cut, only the record says which session to end. */
	TRY(write_record(pod_dir, d, true));
	pthread_mutex_lock(lock);
	e = d->is_fc ? attach_fc(&t, &disk) : attach_iscsi(&t, &disk);
	pthread_mutex_unlock(lock);
	*ret_device = arena_printf(a, "%s/%s", r->dev, disk);
	return e;
}

bool san_has_disks(const char *pod_dir)
{
	scoped_free char *directory = mem_printf("%s/san", pod_dir);

	return access(directory, F_OK) == 0;
}
