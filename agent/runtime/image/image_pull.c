/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: pulls one image.
 *
 *   manifest or index of the tag or digest -> manifest and configuration for this platform
 *   -> layers that are not unpacked yet (image_install.c)
 *
 * If the image already exists, a HEAD request checks whether the tag still refers to it.
 * Otherwise the registry must send all documents, also those that the node has: digests are no secret,
 * so a registry that only names one must not get the private image of another pod.
 * After a failure the next endpoint begins again with the name, and keeps the complete layers.
 * Credentials and retries are in confined/registry_http.c.
 */
#include "agent/runtime/image/image_pull.h"

#include "agent/runtime/image/image_install.h"
#include "agent/runtime/image/image_registry.h"
#include "agent/runtime/image/image_select.h"
#include "api/machinery/tripod/image_sharing.h"
#include "base/os/file.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define KEY_BYTES_MAX     65536
#define URLS_MAX          4
#define SKIPPED_BYTES_MAX 1024

/* Also sends a request for images that exist locally, since the registry decides which credentials
 * give access to them. The digest of a fetched tag is computed locally and not taken from a header. */
static struct err *resolve_digest(struct registry *r, struct image_pull *p,
				  char ret_digest[IMAGE_DIGEST_MAX])
{
	const char *digest = p->ref->digest[0] != '\0' ? p->ref->digest : NULL;
	const char *what = digest != NULL ? digest : p->ref->tag;
	const char *have = digest != NULL ? digest : p->present;

	if (p->present != NULL && image_blob_has(p->dir, have)) {
		TRY(registry_resolve(r, what, ret_digest));
		if (strcmp(ret_digest, have) == 0)
			return NULL;
	}
	if (p->stage == IMAGE_PULL_CHECK) {
		p->stage = IMAGE_PULL_MOVED;
		return err_new(ERR_CONFLICT, "the name refers to another image now");
	}
	return registry_fetch(r, "manifests", what, digest, ret_digest);
}

struct walk {
	struct image_pull *pull;
	size_t place;
};

/* A pull that continues meets the same documents in the same order. */
static struct err *fetch_document(void *data, const char *kind, const struct image_blob *blob)
{
	struct walk *w = data;
	struct image_pull *p = w->pull;

	if (w->place++ < p->delivered && image_blob_has(p->dir, blob->digest))
		return NULL;
	TRY(registry_fetch(p->registry, kind, blob->digest, blob->digest, NULL));
	p->delivered = max(p->delivered, w->place);
	return NULL;
}

/* A name with a digest cannot move, but may be that of the manifest below `present`. */
static bool is_unchanged(const struct image_pull *p)
{
	return p->present != NULL &&
	       (p->ref->digest[0] != '\0' || strcmp(p->present, p->digest) == 0);
}

static struct err *fetch_manifest(struct registry *r, struct image_pull *p)
{
	struct walk w = { .pull = p };
	struct image_select s = { .dir = p->dir, .fetch = fetch_document, .data = &w };
	char digest[IMAGE_DIGEST_MAX];

	if (p->digest[0] == '\0') { /* Otherwise a previous call has determined it. */
		struct err *e = resolve_digest(r, p, digest);

		/* The message of a failed pull has these words once, not for each mirror. */
		if (p->endpoint + 1 == p->route->count)
			e = err_wrap(e, "failed to resolve reference \"%s\"", p->ref->name);
		TRY(e);
		strcpy(p->digest, digest);
		strcpy(p->resolved, digest);
		p->delivered = 0;
	}
	s.fetches_all = !is_unchanged(p);
	TRY(image_select_run(&s, p->digest));
	/* Like containerd: it may be data for a volume, mislabelled, or run by binfmt_misc. */
	if (!s.fits)
		log_warn("pulling an image for another platform", LOG_STR("image", p->ref->name));
	strcpy(p->manifest, s.manifest);
	return NULL;
}

/* A registry need not have a layer whose descriptor names other places. */
static struct err *fetch_layer(void *r, size_t lane, const struct image_blob *layer,
			       struct image_writer **ret)
{
	struct err *e = registry_fetch_layer(r, lane, layer, NULL, ret);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	for (size_t i = 0; e != NULL && i < URLS_MAX && layer->urls[i] != NULL; i++) {
		err_free(e);
		e = registry_fetch_layer(r, lane, layer, layer->urls[i], ret);
	}
	return err_wrap(e, "layer %s", layer->digest);
}

static struct err *pull_content(struct registry *r, struct image_pull *p)
{
	struct image_install install = { .dir = p->dir,
					 .manifest = p->manifest,
					 .cancel = p->cancel,
					 .keep_blobs = p->shares,
					 .fetch = fetch_layer,
					 .data = r };
	struct err *e = fetch_manifest(r, p) ?: registry_split(r) ?: image_install(&install);

	p->again_ms = e == NULL ? 0 : registry_take_pause_ms(r, install.failed_lane);
	return e;
}

static struct err *pull_from_endpoint(struct image_pull *pull)
{
	struct err *e;

	if (pull->route->endpoints[pull->endpoint].repository == NULL)
		return err_new(ERR_BAD_REQUEST, "the rewrite of %s gives no valid name",
			       pull->ref->repository);
	if (pull->registry == NULL)
		TRY(registry_open(pull, &pull->registry));
	e = pull_content(pull->registry, pull);
	if (pull->again_ms > 0)
		return e;
	registry_close(pull->registry);
	pull->registry = NULL;
	return e;
}

void image_endpoint_key(const struct image_endpoint *e, char ret[IMAGE_DIGEST_MAX])
{
	const struct registry_pem *pem = &e->tls.key;
	scoped_arena a = { 0 };
	const char *text =
		pem->file != NULL ? file_read_text(&a, pem->file, KEY_BYTES_MAX) : pem->text;

	strcpy(ret, text == NULL ? IMAGE_KEY_PUBLIC : "");
	if (text != NULL && text[0] != '\0')
		image_auth_key(&(struct image_auth){ "", arena_text(&a, bytes_trim(BYTES_STR(text),
										   " \t\r\n")) },
			       ret);
}

bool image_failure_is_outage(const struct err *e)
{
	return e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT ||
	       e->code == ERR_TOO_MANY_REQUESTS;
}

bool image_failure_is_local(const struct err *e)
{
	return e->code == ERR_CANCELED || e->code == ERR_NO_SPACE || e->code == ERR_IO;
}

struct err *image_pull_run(struct image_pull *pull)
{
	for (;; pull->endpoint++) {
		const char *url = pull->route->endpoints[pull->endpoint].url;
		struct err *e = pull_from_endpoint(pull);

		if (pull->stage == IMAGE_PULL_MOVED) {
			pull->key[0] = '\0';
			pull->used = NULL;
			return e;
		}
		if (e == NULL && pull->shares && pull->key[0] == '\0')
			image_endpoint_key(&pull->route->endpoints[pull->endpoint], pull->key);
		pull->refused |= e != NULL && pull->again_ms == 0 && !image_failure_is_outage(e);
		if (e == NULL || pull->again_ms > 0 || image_failure_is_local(e) ||
		    pull->endpoint + 1 == pull->route->count)
			return e;
		log_info("a mirror failed; trying the next endpoint",
			 LOG_STR("image", pull->ref->name), LOG_STR("mirror", url), LOG_ERR(e));
		if (pull->skipped.len < SKIPPED_BYTES_MAX)
			buf_printf(&pull->skipped, "; mirror %s: %s", url, e->message);
		err_free(e);
		pull->digest[0] = pull->key[0] = '\0';
		pull->used = NULL;
	}
}
