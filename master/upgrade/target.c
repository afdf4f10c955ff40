/* SPDX-License-Identifier: Apache-2.0 */
/* step: see target.h. */
#include "master/upgrade/target.h"

#include "base/limits.h"
#include "base/versions.h"
#include "net/tls/file_signature.h"

#define ARCHIVES_MAX   4
#define NAME_BYTES_MAX 100
#define SHA256_BYTES   32
#define TIME_DIGITS    14
#define TIMEOUT_S_MAX  86400

/* The characters that install.sh accepts. */
static bool is_name(const char *text)
{
	size_t len =
		strspn(text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz.+-");

	return len > 0 && len <= NAME_BYTES_MAX && text[len] == '\0';
}

static struct err *check_archive(const Tripod__V1__Archive *a, const char *version)
{
	if (!is_name(a->release) || !is_name(a->architecture) || a->sha256.len != SHA256_BYTES)
		return err_new(ERR_BAD_REQUEST, "an archive is not a release of Tripod");
	if (strncmp(a->release, version, strlen(version)) != 0 ||
	    a->release[strlen(version)] != '-')
		return err_new(ERR_BAD_REQUEST, "the release %s is not of version %s", a->release,
			       version);
	if (a->size == 0 || a->size > (size_t)LIMIT_UPGRADE_ARCHIVE_BYTES)
		return err_new(ERR_BAD_REQUEST, "the archive for %s is empty or too large",
			       a->architecture);
	if (a->signature.len == 0 || a->signature.len > FILE_SIGNATURE_BYTES_MAX)
		return err_new(ERR_BAD_REQUEST, "the archive for %s has no valid signature",
			       a->architecture);
	return NULL;
}

struct err *upgrade_check_target(const Tripod__V1__UpgradeTarget *t)
{
	unsigned numbers[3];

	if (t == NULL || t->n_archive == 0 || t->n_archive > ARCHIVES_MAX)
		return err_new(ERR_BAD_REQUEST, "an upgrade needs 1 to %d archives", ARCHIVES_MAX);
	if (!is_name(t->version) || !version_parse(t->version, numbers))
		return err_new(ERR_BAD_REQUEST, "the release has no valid version");
	if (version_is_too_old(t->version))
		return err_new(ERR_PRECONDITION,
			       "a cluster cannot go back to %s, which is too old to work with this "
			       "release",
			       t->version);
	if (t->timeout_s == 0 || t->timeout_s > TIMEOUT_S_MAX)
		return err_new(ERR_BAD_REQUEST, "the timeout must be between 1s and 24h");
	for (size_t i = 0; i < t->n_archive; i++) {
		TRY(check_archive(t->archive[i], t->version));
		for (size_t j = 0; j < i; j++) {
			if (strcmp(t->archive[i]->architecture, t->archive[j]->architecture) == 0)
				return err_new(ERR_BAD_REQUEST, "two archives are for %s",
					       t->archive[i]->architecture);
		}
	}
	return NULL;
}

/* The old program decides, and cannot know which minor version will be the last before X.0. */
static bool is_followed_by(const unsigned a[3], const unsigned b[3])
{
	if (a[0] == b[0])
		return b[1] == a[1] || b[1] == a[1] + 1;
	return b[0] == a[0] + 1 && b[1] == 0;
}

/* In a name VERSION-tYYYYMMDDhhmmss-HASH of dist/release-tree. NULL if it has none, as a bare version. */
static const char *find_commit_time(const char *release)
{
	for (const char *p = strstr(release, "-t"); p != NULL; p = strstr(p + 1, "-t")) {
		const char *time = p + strlen("-t");

		if (strspn(time, "0123456789") == TIME_DIGITS && time[TIME_DIGITS] == '-')
			return time;
	}
	return NULL;
}

/* 0 also if the order is unknown. */
static int compare_commit_times(const char *a, const char *b)
{
	const char *time_a = find_commit_time(a), *time_b = find_commit_time(b);

	return time_a == NULL || time_b == NULL ? 0 : memcmp(time_a, time_b, TIME_DIGITS);
}

static int compare_versions(const unsigned a[3], const unsigned b[3])
{
	for (size_t i = 0; i < 3; i++) {
		if (a[i] != b[i])
			return a[i] > b[i] ? 1 : -1;
	}
	return 0;
}

bool upgrade_is_distant(const char *from, const char *to)
{
	unsigned old[3], new[3];

	return version_parse(from, old) && version_parse(to, new) && !is_followed_by(old, new) &&
	       !is_followed_by(new, old);
}

struct err *upgrade_check_versions(const char *from, const char *to, bool allow_downgrade)
{
	unsigned old[3], new[3];
	int order;

	if (!version_parse(from, old) || !version_parse(to, new))
		return err_new(ERR_CONFLICT, "cannot compare the versions %s and %s", from, to);
	if (upgrade_is_distant(from, to))
		return err_new(ERR_CONFLICT,
			       "runs %s, and %s is more than one release away: install the "
			       "releases between them first",
			       from, to);
	order = compare_versions(new, old) ?: compare_commit_times(to, from);
	if (allow_downgrade || order > 0)
		return NULL;
	return err_new(ERR_CONFLICT, "runs %s, and %s %s older: that needs --allow-downgrade", from,
		       to, order == 0 ? "may be" : "is");
}
