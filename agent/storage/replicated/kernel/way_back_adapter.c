/* SPDX-License-Identifier: Apache-2.0 */
/* io: an upgrade on trial may return to the installed release, which must then run these devices. */
#include "agent/storage/replicated/kernel/kernel.h"
#include "base/os/program.h"

#define RELEASES_DIR      "/opt/tripod"
#define INSTALLED_PROGRAM RELEASES_DIR "/current/bin/tripod"
#define KEYS_BYTES        ((size_t)1 << 20)
#define KEYS_MS           30000

bool way_back_is_open(void)
{
	scoped_free char *installed = realpath(INSTALLED_PROGRAM, NULL);
	scoped_free char *running = realpath("/proc/self/exe", NULL);
	scoped_free char *releases = realpath(RELEASES_DIR, NULL);

	return installed != NULL && running != NULL && releases != NULL &&
	       strcmp(installed, running) != 0 &&
	       bytes_has_prefix(BYTES_STR(running), BYTES_STR(releases));
}

/* A release without snapshots could not remove a top device, and so neither stop nor move the volume. */
bool way_back_lacks_top(void)
{
	static const char *const argv[] = { INSTALLED_PROGRAM, "config", "reference", NULL };
	scoped_buf keys = { 0 };

	if (!way_back_is_open())
		return false;
	err_free(program_run(
		(struct program){ argv, .output_max = KEYS_BYTES, .timeout_ms = KEYS_MS }, &keys,
		NULL));
	buf_add_byte(&keys, '\0');
	return strstr((const char *)keys.data, "volumeSnapshots") == NULL;
}
