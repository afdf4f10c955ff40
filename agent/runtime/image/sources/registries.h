/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The registries.yaml of k3s, and the endpoints that it gives an image. Pure. All results are in the
 * arena; text that is not set is NULL.
 */
#ifndef AGENT_RUNTIME_IMAGE_SOURCES_REGISTRIES_H
#define AGENT_RUNTIME_IMAGE_SOURCES_REGISTRIES_H

#include "agent/runtime/image/image_auth.h"

/* A file of the node, or the content itself. */
struct registry_pem {
	const char *file, *text;
};
struct registry_tls {
	struct registry_pem ca, cert, key;
	bool skip_verify;
};
struct registry_proxy {
	const char *url;    /* NULL: the environment decides. */
	const char *login;  /* "user:password", percent-encoded. */
	const char *except; /* Hosts, domains and networks, separated by commas. */
};
struct registry_address {
	const char
		*host; /* With its port, in lower case; "docker.io" for all names of Docker Hub. */
	const char *url; /* What precedes the repository: "https://registry.example/v2". */
};
struct registry_mirror {
	const char *name; /* As in image names, or "*". */
	struct registry_address *addresses;
	size_t count;
	const struct value *rewrites; /* Patterns and their replacements. */
};
struct registry_host {
	const char *name; /* As in struct registry_address, or "*". */
	struct image_auths auths;
	const struct value *written_tls;
	struct registry_tls tls;
};
/* The key share_images. */
enum image_sharing {
	IMAGE_SHARING_UNSET,
	IMAGE_SHARING_NONE,
	IMAGE_SHARING_DIGESTS,
	IMAGE_SHARING_ALL
};
#define REGISTRIES_IGNORED_MAX 8
struct registries {
	enum image_sharing sharing;
	struct registry_mirror *mirrors;
	size_t mirror_count;
	struct registry_host *hosts;
	size_t host_count;
	struct registry_proxy proxy;
	/* The parts that have no effect: their number, and place and fault of the first ones. */
	size_t ignored_count;
	const char *ignored[REGISTRIES_IGNORED_MAX];
	bool lacks_mirrors; /* One of them may have had the only mirrors of a registry. */
};
struct err *registries_parse(struct arena *a, struct bytes yaml, struct registries *ret) MUST_CHECK;
/* What was ignored, in one line without passwords; NULL: nothing. */
const char *registries_format_ignored(struct arena *a, const struct registries *r);
/* Adds the entries of `below` whose names `r` lacks, and the other keys that `r` lacks. */
void registries_inherit(struct arena *a, struct registries *r, const struct registries *below);
/* Scheme and path are optional. */
struct err *registries_parse_address(struct arena *a, const char *text,
				     struct registry_address *ret) MUST_CHECK;
/* The entry of exactly this name, or NULL. */
struct registry_mirror *registries_find_mirror(const struct registries *r, const char *name);
struct registry_host *registries_find_host(const struct registries *r, const char *name);

/* An entry of the agent's key `registries`: replaces the default endpoint of a registry. */
struct image_registry {
	const char *name;     /* As in image names: "localhost:5000". */
	const char *endpoint; /* "http://127.0.0.1:5000"; NULL = https://<name>. */
	const char *ca_file;  /* NULL = the system's CAs. */
};
struct registry_defaults {
	const struct image_registry *replaced;
	size_t replaced_count;
	bool disabled; /* Only the mirrors of a registry are asked, if it has some. */
};

struct image_endpoint {
	const char *url;
	const char *repository; /* NULL: a rewrite has made it invalid. */
	const char *mirrored; /* The image's registry if this is another host: the parameter ns. */
	struct image_auths auths; /* Of the node, for this host alone. */
	struct registry_tls tls;
};
struct image_route {
	struct image_endpoint *endpoints; /* In the order in which they are tried; at least one. */
	size_t count;
	struct image_auths auths; /* Of the node, for all endpoints: config.json, providers. */
	bool ends_at_default;
	struct registry_proxy proxy;
};
struct image_route registries_route(struct arena *a, const struct registries *r,
				    const struct registry_defaults *defaults,
				    const struct image_ref *ref);

#endif
