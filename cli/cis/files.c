/* SPDX-License-Identifier: Apache-2.0 */
/* io: controls about this machine's files. */
#include <errno.h>
#include <glob.h>
#include <sys/stat.h>

#include "agent/network/pod/cni_dir.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "cli/cis/survey.h"
#include "daemon/ownership.h"
#include "daemon/config/config_file.h"
#include "net/tls/pki.h"

#define CA_BYTES_MAX ((size_t)1 << 20)

/* NULL: this machine has no such place. */
static const char *find_place(const struct check *m, struct bytes name)
{
	static const struct config no_master;
	static const struct config_agent no_agent;
	const struct config *master = m->master != NULL ? m->master : &no_master;
	const struct config_agent *agent = m->agent != NULL ? m->agent : &no_agent;
	const bool own_cni = agent->cni == NULL || strcmp(agent->cni, "builtin") == 0;
	const char *const places[][2] = {
		{ "", "" },
		{ "MASTER", m->master_file },
		{ "PKI", master->pki },
		{ "DATA", master->dir },
		{ "ADMIN", master->kubeconfig },
		{ "AGENT", m->agent_file },
		{ "NODE_PKI", agent->pki },
		{ "CNI", agent->cni_conf != NULL || own_cni ? agent->cni_conf : CNI_DIR_DEFAULT },
	};
	size_t i = 0;

	while (i < ARRAY_SIZE(places) && !bytes_eq_str(name, places[i][0]))
		i++;
	ASSERT(i < ARRAY_SIZE(places));
	return places[i][1];
}

static int on_glob_error(const char *path, int error)
{
	return error != ENOENT && error != ENOTDIR;
}

static struct err *add_matches(struct survey *s, const char *word, struct value *paths)
{
	const size_t len = strcspn(word, "/");
	const char *place = find_place(s->machine, BYTES(word, len));
	scoped_buf pattern = { 0 };
	glob_t found = { 0 };
	int rc;

	place = place != NULL ? config_file_find(s->a, place) : NULL;
	if (place == NULL)
		return NULL;
	for (const char *c = place; *c != '\0'; c++)
		buf_printf(&pattern, "%s%c", strchr("*?[\\", *c) != NULL ? "\\" : "", *c);
	buf_add_str(&pattern, word + len);
	rc = glob(arena_text(s->a, buf_bytes(&pattern)), 0, on_glob_error, &found);
	for (size_t i = 0; rc == 0 && i < found.gl_pathc; i++)
		value_append(s->a, paths, value_str(arena_strdup(s->a, found.gl_pathv[i])));
	globfree(&found);
	return rc == 0 || rc == GLOB_NOMATCH
		       ? NULL
		       : err_new(ERR_IO, "cannot list '%s%s'", place, word + len);
}

static struct err *visit_files(struct survey *s, void (*visit)(struct survey *s, const char *path,
							       const struct stat *st))
{
	struct value paths = value_list();

	for (char *words = arena_strdup(s->a, s->subject); words != NULL;)
		TRY(add_matches(s, strsep(&words, " "), &paths));
	for (size_t i = 0; i < paths.len; i++) {
		const char *path = value_cstr(s->a, value_at(&paths, i));
		struct stat st;

		if (stat(path, &st) != 0)
			return err_errno(errno, "'%s'", path);
		visit(s, path, &st);
	}
	if (paths.len == 0)
		s->inapplicable = "this machine has no such file";
	if (paths.len > 1)
		survey_note(s, "%s; %u files checked", s->evidence, paths.len);
	return NULL;
}

static void judge_mode(struct survey *s, const char *path, const struct stat *st)
{
	const unsigned mode = st->st_mode & ACCESSPERMS;

	survey_judge(s, (mode & ~(unsigned)s->number) == 0, "%s has mode %03o", path, mode);
}

struct err *examine_mode(struct survey *s)
{
	return visit_files(s, judge_mode);
}

static void judge_owner(struct survey *s, const char *path, const struct stat *st)
{
	survey_judge(s, st->st_uid == 0 && st->st_gid == 0, "%s belongs to %u:%u", path, st->st_uid,
		     st->st_gid);
}

struct err *examine_owner(struct survey *s)
{
	return visit_files(s, judge_owner);
}

static void judge_data_owner(struct survey *s, const char *path, const struct stat *st)
{
	survey_judge(s, st->st_uid != 0, "%s belongs to user %u", path, st->st_uid);
}

struct err *examine_data_owner(struct survey *s)
{
	if (!ownership_is_in_use(s->machine->master->dir))
		return err_new(ERR_UNAVAILABLE,
			       "the directory has its user only while the master runs");
	return visit_files(s, judge_data_owner);
}

static void judge_size(struct survey *s, const char *path, const struct stat *st)
{
	survey_judge(s, st->st_size > 0, "%s has %lld bytes", path, (long long)st->st_size);
}

struct err *examine_present(struct survey *s)
{
	TRY(visit_files(s, judge_size));
	if (s->inapplicable != NULL)
		survey_fault(s, "%s is missing", basename(s->subject));
	return NULL;
}

struct err *examine_own_ca(struct survey *s)
{
	static const char *const names[] = { "etcd-ca", "peer-ca" };
	const char *pki = s->machine->master->pki;
	uint8_t api[PKI_HASH_BYTES], other[PKI_HASH_BYTES];

	TRY(pki_key_hash(arena_printf(s->a, "%s/ca.crt", pki), api));
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		TRY(pki_key_hash(arena_printf(s->a, "%s/%s.crt", pki, names[i]), other));
		if (memcmp(api, other, sizeof(api)) == 0)
			survey_fault(s, "%s.crt has the key of ca.crt", names[i]);
	}
	survey_note(s, "etcd-ca.crt and peer-ca.crt have other keys than ca.crt");
	return NULL;
}

struct err *examine_renewal(struct survey *s)
{
	const struct config_agent *agent = s->machine->agent;
	const char *path = arena_printf(s->a, "%s/%s.crt", agent->pki, agent->name);
	const bool due = pki_is_due(path, (int64_t)system_wall_ms() / 1000);

	survey_judge(s, !due, "%s is %s for renewal", path, due ? "overdue" : "not yet due");
	return NULL;
}

struct err *examine_root_ca(struct survey *s)
{
	const struct value *data;
	scoped_buf own = { 0 };
	bool same;

	TRY(file_read(arena_printf(s->a, "%s/ca.crt", s->machine->master->pki), CA_BYTES_MAX,
		      &own));
	TRY(survey_get(s, "/api/v1/namespaces/default/configmaps/kube-root-ca.crt", "data", &data));
	same = bytes_eq(value_get_bytes(data, "ca.crt"), buf_bytes(&own));
	survey_judge(s, same, "default/kube-root-ca.crt %s ca.crt",
		     same ? "equals" : "differs from");
	return NULL;
}
