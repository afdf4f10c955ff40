/* SPDX-License-Identifier: Apache-2.0 */
/* io: see place.h. */
#include "master/backup/place.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/directory.h"
#include "master/backup/digest.h"

void backup_place_close(struct backup_place *p)
{
	s3_free(p->s3);
	node_store_free(p->node);
	*p = (struct backup_place){ 0 };
}

static struct err *list_entries(DIR *d, const char *prefix, struct catalog *c)
{
	for (;;) {
		struct dirent *entry;
		struct stat st;

		errno = 0;
		entry = readdir(d);
		if (entry == NULL)
			return errno == 0 ? NULL : err_errno(errno, "cannot list");
		if (strncmp(entry->d_name, prefix, strlen(prefix)) != 0)
			continue;
		if (fstatat(dirfd(d), entry->d_name, &st, 0) == 0)
			TRY(catalog_add(c, entry->d_name, st.st_size));
		else if (errno != ENOENT)
			return err_errno(errno, "cannot read '%s'", entry->d_name);
	}
}

static struct err *list_directory(const char *path, const char *prefix, struct catalog *c)
{
	scoped_dir *d = opendir(path);

	if (d == NULL)
		return err_errno(errno, "cannot open '%s'", path);
	return err_wrap(list_entries(d, prefix, c), "'%s'", path);
}

struct err *backup_place_list(const struct backup_place *p, const char *prefix, struct catalog *c)
{
	if (p->s3 != NULL)
		TRY(s3_list(p->s3, prefix, c));
	else if (p->node != NULL)
		TRY(node_store_list(p->node, prefix, c));
	else
		TRY(list_directory(p->dir, prefix, c));
	catalog_group(c);
	return NULL;
}

static struct err *pour_file(const struct backup_place *p, const char *name, struct byte_sink to)
{
	scoped_free char *path =
		p->file != NULL ? mem_strdup(p->file) : mem_printf("%s/%s", p->dir, name);
	scoped_fd fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	return fd < 0 ? err_errno(errno, "cannot open") : file_pour(fd, to);
}

static struct err *get_file(const struct backup_place *p, const char *name, struct byte_sink to)
{
	if (p->s3 != NULL)
		return s3_get(p->s3, name, to);
	return p->node != NULL ? node_store_get(p->node, name, to) : pour_file(p, name, to);
}

static struct err *read_records(const struct backup_place *p, const char *name,
				const struct recovery_key *key, struct record_sink to)
{
	struct record_reader *r = record_reader_new(recovery_key_bytes(key), to);

	return record_reader_end(r, get_file(p, name, record_reader_input(r)));
}

struct reading {
	struct backup_text name;
	struct record_sink to;
	size_t count;
};

static struct err *check_record(void *data, const Tripod__Backup__Record *record)
{
	bool is_header = record->body_case == TRIPOD__BACKUP__RECORD__BODY_HEADER;
	struct reading *r = data;

	if (is_header != (r->count == 0) ||
	    (is_header && strcmp(record->header->name, r->name.text) != 0))
		return err_new(ERR_CORRUPT, "it has the content of another file");
	r->count++;
	return r->to.take(r->to.data, record);
}

struct err *backup_place_read(const struct backup_place *p, const struct backup_file *f,
			      const struct recovery_key *key, struct record_sink to)
{
	struct reading r = { .name = backup_file_name(f), .to = to };
	struct err *e = read_records(p, r.name.text, key, (struct record_sink){ check_record, &r });

	if (e == NULL && r.count == 0)
		e = err_new(ERR_CORRUPT, "it has no records");
	return err_wrap(e, "%s", p->file != NULL ? p->file : r.name.text);
}

static struct err *drop_record(void *data, const Tripod__Backup__Record *record)
{
	return NULL;
}

struct err *backup_place_verify(const struct backup_place *p, const struct backup_file *f,
				const struct recovery_key *key)
{
	return backup_place_read(p, f, key, (struct record_sink){ drop_record, NULL });
}

struct err *backup_place_put(const struct backup_place *p, const struct backup_file *f, int fd)
{
	const struct backup_text name = backup_file_name(f);

	ASSERT(p->s3 != NULL || p->node != NULL);
	return p->s3 != NULL ? s3_put(p->s3, name.text, fd)
			     : node_store_put(p->node, name.text, fd);
}

struct err *backup_place_delete(const struct backup_place *p, const struct backup_file *f)
{
	scoped_free char *path = NULL;

	if (p->s3 != NULL)
		return s3_delete(p->s3, backup_file_name(f).text);
	if (p->node != NULL)
		return node_store_delete(p->node, backup_file_name(f).text);
	path = mem_printf("%s/%s", p->dir, backup_file_name(f).text);
	return unlink(path) == 0 ? NULL : err_errno(errno, "cannot remove '%s'", path);
}

static struct err enough = ERR_STATIC(ERR_CANCELED, "only the header is needed");

static struct err *stop_reading(void *data, const Tripod__Backup__Record *record)
{
	return &enough;
}

struct err *backup_place_check_key(const struct backup_place *p, const struct backup_file *f,
				   const struct recovery_key *key)
{
	struct err *e = read_records(p, backup_file_name(f).text, key,
				     (struct record_sink){ stop_reading, NULL });

	return e == &enough ? NULL : e;
}

static struct err *add_header(void *data, const Tripod__Backup__Record *record)
{
	if (record->body_case == TRIPOD__BACKUP__RECORD__BODY_HEADER)
		TRY(catalog_add(data, record->header->name, 0));
	return &enough;
}

struct err *backup_place_describe(const char *file, const struct recovery_key *key,
				  struct catalog *c)
{
	struct err *e = read_records(&(struct backup_place){ .file = file }, file, key,
				     (struct record_sink){ add_header, c });
	struct stat st;

	if (c->file_count > 0 && stat(file, &st) == 0)
		c->files->bytes = st.st_size;
	catalog_group(c);
	return e == &enough ? NULL : err_wrap(e, "%s", file);
}
