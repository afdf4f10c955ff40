/* SPDX-License-Identifier: Apache-2.0 */
/* The key "cloud" of a master's configuration. */
#ifndef DAEMON_CONFIG_CLOUD_SETTINGS_H
#define DAEMON_CONFIG_CLOUD_SETTINGS_H

/* NULL = not given. */
struct cloud_settings {
	const char *provider;     /* "static", "linode"; NULL = no cloud. */
	const char *machines;     /* static: file of machines. */
	const char *token_file;   /* linode: file with a token, readable by its owner only. */
	const char *token_secret; /* linode: instead, "ns/name" of a Secret. */
	const char *vpc;          /* linode: label of the VPC with routes of pods; NULL = none. */
	const char *region;       /* linode: of new NodeBalancers. */
	const char *url;          /* linode: base of the API, for tests and proxies. */
	const char *ca_file;      /* linode: CA of `url`; NULL = the system's. */
};

#endif
