/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see uploader.h. The files of a series are copied in order and deleted from its end, so an
 * interruption leaves a shorter series. Two threads may copy the same file, which never changes.
 */
#define LOG_COMPONENT "backup"
#include "master/backup/uploader.h"

#include <errno.h>
#include <fcntl.h>

#include "base/log.h"
#include "base/os/system_clock.h"
#include "master/backup/place.h"

#define BACKLOG_MS 10000
#define PASSES     3 /* Each copies what was appended during the one before. */

struct upload {
	struct uploader *uploader;
	const struct backup_settings *settings;
	struct upload_order *order;
	struct backup_place local, remote;
	struct catalog here, there;
	uint64_t
		spent_ms; /* On copies and deletions. Lists do not count, so that each job gets further. */
};

static bool is_same_file(const struct backup_file *a, const struct backup_file *b)
{
	return backup_is_same_series(a, b) && a->number == b->number;
}

static struct err *copy_file(struct upload *x, const struct backup_file *f)
{
	struct backup_text name = backup_file_name(f);
	scoped_free char *path = mem_printf("%s/%s", x->local.dir, name.text);
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	uint64_t begun_ms = system_monotonic_ms();
	struct err *e;

	if (fd < 0)
		return err_errno(errno, "cannot open '%s'", path);
	e = backup_place_put(&x->remote, f, fd);
	x->spent_ms += system_monotonic_ms() - begun_ms;
	if (e != NULL)
		x->uploader->unverified = *f;
	else if (is_same_file(f, &x->uploader->unverified))
		x->uploader->unverified = (struct backup_file){ 0 };
	return e;
}

static bool has_time(const struct upload *x)
{
	return x->order->goal != UPLOAD_BACKLOG || x->spent_ms < BACKLOG_MS;
}

static bool has_present_key(const struct upload *x, const struct backup_file *f)
{
	scoped_err struct err *e = backup_place_check_key(&x->local, f, &x->settings->key);

	return e == NULL;
}

static bool has_longer_copy(const struct upload *x, const struct backup_file *f)
{
	for (size_t i = 0; i < x->there.file_count; i++) {
		if (is_same_file(&x->there.files[i], f) && x->there.files[i].bytes > f->bytes)
			return true;
	}
	return false;
}

/*
 * Of a file with an earlier recovery key, only the length can be checked. A damaged header looks like
 * another key, but all files of a series have the same one.
 */
static struct err *find_damage(const struct upload *x, const struct backup_series *s,
			       const struct backup_file *f)
{
	struct err *e = backup_place_verify(&x->local, f, &x->settings->key);

	if (e == NULL || e->code != ERR_UNAUTHORIZED || has_longer_copy(x, f) ||
	    has_present_key(x, s->files) || has_present_key(x, &s->files[s->count - 1]))
		return e;
	err_free(e);
	return NULL;
}

static struct err *copy_missing(struct upload *x, const struct backup_series *s, size_t from,
				size_t end)
{
	for (size_t k = from; k < end && has_time(x); k++) {
		const struct backup_file *f = &s->files[k];
		struct err *damage;

		if (catalog_has(&x->there, f) && !is_same_file(f, &x->uploader->unverified))
			continue;
		/* A file that was cut short would even replace its intact copy. */
		damage = find_damage(x, s, f);
		if (damage != NULL && x->order->goal == UPLOAD_BACKLOG) {
			log_warn("the rest of a series is not copied", LOG_ERR(damage));
			err_free(damage);
			break;
		}
		TRY(damage);
		TRY(copy_file(x, f));
	}
	return NULL;
}

static struct err *list_remote(struct upload *x, const char *prefix)
{
	catalog_deinit(&x->there);
	return backup_place_list(&x->remote, prefix, &x->there);
}

/* ---- an open series ---- */

static struct err *list_series(struct upload *x)
{
	catalog_deinit(&x->here);
	TRY(backup_place_list(&x->local, backup_series_name(&x->order->head).text, &x->here));
	if (x->here.count == 1 && x->here.series->unbroken > x->order->head.number)
		return NULL;
	return err_new(ERR_NOT_FOUND, "files were removed from '%s': run 'tripod backup now'",
		       x->local.dir);
}

/* How many files of the series the target is known to have. */
static size_t count_known(const struct uploader *u, const struct upload_order *o)
{
	bool follows = o->goal == UPLOAD_CHANGES && u->last.reached &&
		       u->last.settings_revision == o->settings_revision &&
		       u->last.node.created == o->node.created &&
		       backup_is_same_series(&u->last.head, &o->head);

	return follows ? (size_t)u->last.head.number + 1 : 0;
}

static struct err *copy_changes(struct upload *x)
{
	size_t known = count_known(x->uploader, x->order);
	struct err *e;

	if (known == 0)
		TRY(list_remote(x, backup_series_name(&x->order->head).text));
	e = list_series(x);
	/* A new full backup may have replaced the series since the order was given. */
	if (e != NULL && e->code == ERR_NOT_FOUND && x->here.count == 0) {
		err_free(e);
		return NULL;
	}
	TRY(e);
	if (known == 0 && (!catalog_has(&x->there, x->here.files) ||
			   catalog_has_diverged(&x->there, x->here.series)))
		return NULL;
	TRY(copy_missing(x, x->here.series, known, (size_t)x->order->head.number + 1));
	x->order->reached = true;
	return NULL;
}

static struct err *copy_series(struct upload *x)
{
	size_t copied = 0;
	bool has_other_keys;

	if (x->remote.node != NULL)
		TRY(node_store_admit_key(x->remote.node, &x->settings->key, &has_other_keys));
	TRY(list_remote(x, backup_series_name(&x->order->head).text));
	for (int pass = 0; pass < PASSES; pass++) {
		TRY(list_series(x));
		TRY(copy_missing(x, x->here.series, copied, x->here.series->unbroken));
		copied = x->here.series->unbroken;
	}
	x->order->reached = true;
	return NULL;
}

/* ---- the backlog ---- */

static struct err *delete_series(struct upload *x, const struct backup_series *s)
{
	for (size_t k = s->count; k-- > 0 && has_time(x);) {
		uint64_t begun_ms = system_monotonic_ms();

		TRY(backup_place_delete(&x->remote, &s->files[k]));
		x->spent_ms += system_monotonic_ms() - begun_ms;
	}
	return NULL;
}

static struct err *delete_own(struct upload *x, const struct backup_retention *r)
{
	TRY(list_remote(x, backup_member_name(r->current->member).text));
	catalog_expire(&x->there, r);
	for (size_t i = 0; i < x->there.count; i++) {
		const struct backup_series *s = &x->there.series[i];

		if (s->expired && !catalog_has(&x->here, s->files))
			TRY(delete_series(x, s));
	}
	return NULL;
}

static struct backup_retention make_retention(const struct upload *x)
{
	return (struct backup_retention){ x->settings->keep, x->settings->interval_ms, INT64_MAX,
					  &x->order->head };
}

static size_t count_own_series(const struct upload *x, const struct catalog *c)
{
	size_t count = 0;

	for (size_t i = 0; i < c->count; i++)
		count += c->series[i].files->member == x->order->head.member;
	return count;
}

/* Only the recovery key proves that a series is of this cluster. */
static bool is_of_cluster(const struct upload *x, const struct backup_series *s)
{
	scoped_err struct err *e = backup_place_check_key(&x->remote, s->files, &x->settings->key);

	return e == NULL;
}

/* In a list of all series. Another master may be deleting them too. */
static struct err *delete_former(struct upload *x, size_t own)
{
	const struct backup_retention r = make_retention(x);

	catalog_expire_former(&x->there, &r, x->order->members, own);
	for (size_t i = 0; i < x->there.count; i++) {
		const struct backup_series *s = &x->there.series[i];

		if (s->expired && has_time(x) && is_of_cluster(x, s))
			TRY(delete_series(x, s));
	}
	return NULL;
}

/* An earlier recovery key may have leaked, so its token ends with the last series that may need it. */
static struct err *dismiss_earlier_keys(struct upload *x)
{
	const struct recovery_key *key = &x->settings->key;
	bool has_others;

	TRY(node_store_admit_key(x->remote.node, key, &has_others));
	if (!has_others)
		return NULL;
	TRY(list_remote(x, ""));
	for (size_t i = 0; i < x->there.count; i++) {
		scoped_err struct err *unproven =
			backup_place_check_key(&x->remote, x->there.series[i].files, key);

		if (unproven != NULL)
			return NULL;
	}
	return node_store_dismiss_other_keys(x->remote.node, key);
}

static struct err *work_off_backlog(struct upload *x)
{
	const struct backup_file *head = &x->order->head;
	const struct backup_retention r = make_retention(x);
	struct backup_text own = backup_member_name(head->member);
	const bool deletes = x->remote.node != NULL || !x->settings->s3->no_delete;

	TRY(list_remote(x, own.text));
	TRY(backup_place_list(&x->local, own.text, &x->here));
	for (size_t i = 0; i < x->here.count && !x->order->is_short_of_room; i++) {
		const struct backup_series *s = &x->here.series[i];

		if (!backup_is_same_series(s->files, head) && !catalog_has_diverged(&x->there, s))
			TRY(copy_missing(x, s, 0, s->unbroken));
	}
	if (has_time(x) && deletes)
		TRY(delete_own(x, &r));
	if (has_time(x) && deletes)
		TRY(list_remote(x, "") ?: delete_former(x, count_own_series(x, &x->there)));
	if (has_time(x) && x->remote.node != NULL)
		TRY(dismiss_earlier_keys(x));
	x->order->reached = has_time(x);
	return NULL;
}

/* ---- nodes ---- */

/* No other master would delete the series of one that has left. */
static bool awaits_expiry(const struct upload *x)
{
	for (const struct backup_series *s = x->there.series; s < x->there.series + x->there.count;
	     s++) {
		const uint64_t *member = x->order->members;

		while (*member != 0 && *member != s->files->member)
			member++;
		if (*member == 0 && !s->expired && is_of_cluster(x, s))
			return true;
	}
	return false;
}

/* The present target has all local series by now. */
static struct err *leave_node(struct upload *x)
{
	TRY(list_remote(x, backup_member_name(x->order->head.member).text));
	for (size_t i = 0; i < x->there.count; i++)
		TRY(delete_series(x, &x->there.series[i]));
	TRY(backup_place_list(&x->local, "", &x->here));
	TRY(list_remote(x, "") ?: delete_former(x, count_own_series(x, &x->here)));
	x->order->reached = !awaits_expiry(x);
	return NULL;
}

/* Series expire only after a newer one was copied, so a full node would keep the oldest for ever. */
static struct err *make_room(struct upload *x)
{
	const struct catalog *c = &x->there;

	TRY(list_remote(x, backup_member_name(x->order->head.member).text));
	if (c->count == 0 || backup_is_same_series(c->series->files, &x->order->head))
		return NULL;
	for (size_t i = 1; i < c->count; i++) {
		if (c->series[i].unbroken > 0 &&
		    c->series[i].files[c->series[i].unbroken - 1].until_ms >=
			    c->series->last->until_ms)
			return delete_series(x, c->series);
	}
	return NULL;
}

/* ---- orders ---- */

static struct err *pursue_goal(struct upload *x)
{
	struct err *e;

	if (x->order->goal == UPLOAD_BACKLOG)
		return work_off_backlog(x);
	if (x->order->goal == UPLOAD_LEAVE)
		return leave_node(x);
	e = x->order->goal == UPLOAD_SERIES ? copy_series(x) : copy_changes(x);
	if (e != NULL && e->code == ERR_NO_SPACE && x->remote.node != NULL)
		return err_keep_first(e, make_room(x));
	return e;
}

static struct err *open_target(struct upload *x)
{
	const Tripod__Backup__Directory *directory = x->settings->directory;
	const struct upload_order *order = x->order;
	const struct uploader *u = x->uploader;
	scoped_arena a = { 0 };

	if (order->node.created != 0)
		return node_store_new(order->node.address, u->tls, u->deadline_ms, &x->remote.node);
	if (directory == NULL)
		return s3_new(x->settings->s3, u->deadline_ms, &x->remote.s3);
	if (strcmp(order->host.name, directory->node) != 0)
		return err_new(ERR_NOT_FOUND, "the cluster has no such node: see 'tripod backup "
					      "configure --directory'");
	TRY(node_store_new(order->host.address, u->tls, u->deadline_ms, &x->remote.node));
	node_store_use_directory(x->remote.node, backup_directory_encode(&a, directory));
	return NULL;
}

struct err *uploader_run(struct uploader *u, const struct backup_settings *settings,
			 struct upload_order *order)
{
	scoped_free char *dir = mem_printf("%s/" BACKUP_DIRECTORY, u->data_dir);
	struct upload x = { .uploader = u, .settings = settings, .order = order, .local.dir = dir };
	struct err *e;

	order->reached = count_known(u, order) > order->head.number;
	if (order->reached)
		return NULL;
	TRY(open_target(&x));
	e = pursue_goal(&x);
	u->last = *order;
	backup_place_close(&x.remote);
	catalog_deinit(&x.here);
	catalog_deinit(&x.there);
	return e;
}
