/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the files of a release archive, see release.h. dist/release-tree makes the layout. */
#include "base/release.h"

#include <dlfcn.h>
#include <libgen.h>
#include <nss.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/program.h"

#define RELEASES         "/opt/tripod"
#define SITE_PLUGINS     "/opt/cni/bin"
#define SYSTEM_PLUGINS   "/usr/lib/cni"
#define PACKAGE_PROGRAMS "/usr/libexec/tripod" /* dist/deb-runc */
#define SYSTEM_ZONES     "/usr/share/zoneinfo"

/* NULL without a release. */
static char *cni_path, *own_zones, *own_ca_file;
static bool is_client;

/* PATH, since these programs also run each other. A master that restarts itself has it already. */
static void prefer_programs(const char *dir)
{
	const char *before = getenv("PATH") ?: PROGRAM_SYSTEM_PATH;
	scoped_free char *first = mem_printf("%s:", dir);
	scoped_free char *path = mem_printf("%s%s", first, before);

	if (strncmp(before, first, strlen(first)) != 0)
		setenv("PATH", path, 1);
}

/* The modules that /etc/nsswitch.conf names were built for another C library. These two are part of ours. */
static void avoid_nss_modules(void)
{
	static const char *const databases[] = { "passwd", "group", "protocols", "services" };

	__nss_configure_lookup("hosts", "files dns");
	for (size_t i = 0; i < ARRAY_SIZE(databases); i++)
		__nss_configure_lookup(databases[i], "files");
}

static bool has_marker(const char *root, const char *name)
{
	scoped_free char *path = mem_printf("%s/%s", root, name);

	return access(path, F_OK) == 0;
}

/* Elsewhere, such as in /tmp, another user may have written the marker. */
static bool is_installed_release(const char *root)
{
	scoped_free char *releases = realpath(RELEASES, NULL); /* /opt may be a link. */

	return releases != NULL && strncmp(root, releases, strlen(releases)) == 0 &&
	       root[strlen(releases)] == '/' && has_marker(root, "tripod-release");
}

/* dist/client runs ROOT/lib/LOADER as a program, so the kernel has loaded no interpreter. */
static bool is_client_directory(const char *root)
{
	return getauxval(AT_BASE) == 0 && has_marker(root, "lib/tripod-client");
}

/* ROOT/lib/LOADER. It still tells the release after a repair has deleted the program of a daemon. */
static char *find_loader(void)
{
	Dl_info info;

	/* NOLINTNEXTLINE(performance-no-int-to-ptr) */
	return dladdr((void *)getauxval(AT_BASE), &info) != 0 ? realpath(info.dli_fname, NULL)
							      : NULL;
}

void release_init(void)
{
	scoped_free char *path = realpath("/proc/self/exe", NULL) ?: find_loader();
	const char *root;

	if (path == NULL)
		return;
	root = dirname(dirname(path));
	if (is_client_directory(root)) {
		is_client = true;
	} else if (is_installed_release(root)) {
		scoped_free char *programs = mem_printf("%s/libexec", root);

		cni_path = mem_printf(SITE_PLUGINS ":%s/libexec/cni:" SYSTEM_PLUGINS, root);
		own_zones = mem_printf("%s/share/zoneinfo", root);
		prefer_programs(programs);
	} else {
		if (strcmp(root, "/usr") == 0 && has_marker(PACKAGE_PROGRAMS, "runc"))
			prefer_programs(PACKAGE_PROGRAMS);
		return;
	}
	own_ca_file = mem_printf("%s/share/ca-certificates.crt", root);
	avoid_nss_modules();
}

bool release_is_client(void)
{
	return is_client;
}

bool release_has_own_libraries(void)
{
	return own_ca_file != NULL;
}

const char *release_cni_path(void)
{
	return cni_path != NULL ? cni_path : SITE_PLUGINS ":" SYSTEM_PLUGINS;
}

const char *release_time_zones(void)
{
	/* Not UTC: minimal systems have that zone alone. */
	if (own_zones == NULL || access(SYSTEM_ZONES "/Europe", F_OK) == 0)
		return SYSTEM_ZONES;
	return own_zones;
}

const char *release_ca_file(void)
{
	static const char *const places[] = {
		"/etc/ssl/certs/ca-certificates.crt",                /* Debian, Alpine, Arch */
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
		"/etc/pki/tls/certs/ca-bundle.crt",
		"/etc/ssl/ca-bundle.pem", /* SUSE */
		"/etc/ssl/cert.pem",
	};

	for (size_t i = 0; own_ca_file != NULL && i < ARRAY_SIZE(places); i++) {
		if (access(places[i], F_OK) == 0)
			return places[i];
	}
	return own_ca_file;
}
