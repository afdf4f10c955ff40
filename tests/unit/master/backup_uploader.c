/* SPDX-License-Identifier: Apache-2.0 */
/* Local files that vanish between an order and its upload. */
#include "base/os/file.h"
#include "master/backup/place.h"
#include "master/backup/uploader.h"
#include "tests/lib/test.h"

__typeof__(s3_new) __wrap_s3_new;
__typeof__(s3_free) __wrap_s3_free;

/* backup_series.c replaces the requests. */
struct err *__wrap_s3_new(const Tripod__Backup__Bucket *bucket, const _Atomic uint64_t *deadline_ms,
			  struct s3 **ret)
{
	static max_align_t handle;

	*ret = (struct s3 *)&handle;
	return NULL;
}

void __wrap_s3_free(struct s3 *s)
{
}

static const struct backup_file full = {
	.member = 1, .start_ms = 1000, .until_ms = 1000, .revision = 2
};

/* Orders the first changes after `full`, which the bucket has, while the directory has only this file. */
static struct err *upload_changes(const struct backup_file *present)
{
	struct uploader u = { .data_dir = test_dir(), .last = { .head = full, .reached = true } };
	struct upload_order order = { .goal = UPLOAD_CHANGES, .head = full };
	scoped_free char *dir = mem_printf("%s/" BACKUP_DIRECTORY, u.data_dir);
	scoped_free char *path = mem_printf("%s/%s", dir, backup_file_name(present).text);
	struct err *e;

	CHECK_OK(dir_make(dir, 0700));
	CHECK_OK(file_write(path, BYTES_STR("x"), 0600));
	order.head.number = 1;
	e = uploader_run(&u, &(struct backup_settings){ 0 }, &order);
	CHECK(!order.reached);
	return e;
}

TEST(backup_uploader, a_series_that_has_been_replaced_is_no_problem)
{
	struct backup_file newer = full;

	newer.start_ms = newer.until_ms = 9000;
	CHECK_OK(upload_changes(&newer));
}

TEST(backup_uploader, a_series_that_lacks_a_file_is_a_problem)
{
	CHECK_ERR(upload_changes(&full), ERR_NOT_FOUND);
}
