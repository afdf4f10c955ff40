/* SPDX-License-Identifier: Apache-2.0 */
/* io: see expiry.h. Certificates that renew themselves never come near the warning. */
#include "daemon/expiry.h"

#include <fnmatch.h>

#define LOG_COMPONENT "certificates"
#include "api/machinery/timestamp.h"
#include "base/os/broker.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/os/directory.h"
#include "base/os/system_clock.h"
#include "net/tls/pki.h"

#define DAY_S      (24 * 3600)
#define WARN_MIN_S ((int64_t)EXPIRY_NOTICE_DAYS * DAY_S)
#define WARN_MAX_S ((int64_t)365 * DAY_S) /* For a long-lived CA. */

METRIC_GAUGE(expiration, "tripod_certificate_expiration_timestamp_seconds",
	     "Unix time at which the first certificate of this daemon expires");

struct survey {
	int64_t now_s, first_s;
	bool warn;
};

bool expiry_is_near(const struct pki_names *cert, int64_t now_s)
{
	bool long_lived = cert->not_after_s - cert->not_before_s > 5 * WARN_MAX_S;

	return cert->not_after_s - now_s < (long_lived ? WARN_MAX_S : WARN_MIN_S);
}

bool expiry_concerns_file(const char *name)
{
	return fnmatch("?*.crt", name, 0) == 0 && fnmatch("*ca-cross.crt", name, 0) != 0;
}

static void check_file(struct survey *s, const char *path)
{
	struct pki_names names;
	scoped_arena a = { 0 };
	struct err *e;

	e = pki_read_certificate(path, &a, &names);
	err_free(e); /* Its user reports the error. */
	if (e != NULL)
		return;
	if (s->first_s == 0 || names.not_after_s < s->first_s)
		s->first_s = names.not_after_s;
	if (!s->warn || !expiry_is_near(&names, s->now_s))
		return;
	log_warn(names.not_after_s > s->now_s ? "a certificate expires soon"
					      : "a certificate has expired",
		 LOG_STR("file", path),
		 LOG_STR("until", arena_time_text(&a, names.not_after_s * 1000)));
}

static void check_path(struct survey *s, const char *path)
{
	scoped_dir *dir = broker_opendir(path);

	if (dir == NULL)
		check_file(s, path);
	DIR_FOR(d, dir) {
		scoped_free char *file = mem_printf("%s/%s", path, d->d_name);

		if (expiry_concerns_file(d->d_name))
			check_file(s, file);
	}
}

int64_t expiry_check(const char *const *paths, size_t n)
{
	static int64_t warned_s;
	struct survey s = { .now_s = system_wall_s() };

	s.warn = s.now_s - warned_s >= DAY_S;
	for (size_t i = 0; i < n; i++)
		check_path(&s, paths[i]);
	if (s.warn)
		warned_s = s.now_s;
	metric_set(&expiration, s.first_s);
	return s.first_s;
}
