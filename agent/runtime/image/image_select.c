/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: selects the manifest for this node.
 *
 *   index -> its entries, the best platform first -> index again, or manifest -> configuration
 *
 * Merged builds have indexes in an index. An entry without a platform is a candidate until the
 * document below it shows its platform. The number of documents is limited, since indexes can refer
 * to the same one many times.
 */
#include "agent/runtime/image/image_select.h"

#include "agent/runtime/image/image_documents.h"
#include "base/architecture.h"
#include "base/cause/cause.h"
#include "base/limits.h"

#define OFFERED_BYTES_MAX 256

struct search {
	struct image_select *s;
	int documents;
	struct buf offered; /* Platforms that were seen, for the message. */
};

static void note_platform(struct search *x, const struct image_platform *p)
{
	/* "unknown" marks attestations. */
	if (p->architecture[0] == '\0' || strcmp(p->architecture, "unknown") == 0 ||
	    x->offered.len > OFFERED_BYTES_MAX)
		return;
	buf_printf(&x->offered, "%s%.16s/%.16s%s%.16s", x->offered.len > 0 ? ", " : "", p->os,
		   p->architecture, p->variant[0] != '\0' ? "/" : "", p->variant);
}

static struct err *fetch_missing(const struct image_select *s, const char *kind,
				 const struct image_blob *blob)
{
	if (blob->size > (int64_t)IMAGE_DOCUMENT_MAX)
		return err_new(ERR_TOO_LARGE, "%s is longer than %zu bytes", blob->digest,
			       IMAGE_DOCUMENT_MAX);
	if (s->fetch == NULL || (!s->fetches_all && image_blob_has(s->dir, blob->digest)))
		return NULL;
	return s->fetch(s->data, kind, blob);
}

static void report_visit(const struct image_select *s, const char *digest)
{
	if (s->visit != NULL)
		s->visit(s->data, digest);
}

/* any_platform: accept a manifest whatever its configuration says. */
static struct err *visit_manifest(struct search *x, struct arena *a, const char *digest,
				  const struct image_blob *config, bool any_platform)
{
	struct image_config c;

	TRY(fetch_missing(x->s, "blobs", config));
	TRY(image_config_read(a, x->s->dir, config->digest, &c));
	report_visit(x->s, config->digest);
	x->s->fits = image_platform_fits(&c.platform, ARCHITECTURE);
	if (x->s->fits || any_platform)
		strcpy(x->s->manifest, digest);
	else
		note_platform(x, &c.platform);
	return NULL;
}

/* Leaves s->manifest empty if nothing below this document fits. */
static struct err *visit_document(struct search *x, const char *digest, int depth,
				  bool any_platform)
{
	const struct image_entry *e = NULL;
	scoped_arena a = { 0 };
	struct image_document d;

	if (++x->documents > LIMIT_IMAGE_INDEX_DOCUMENTS)
		return err_new(ERR_TOO_LARGE, "no manifest for linux/%s in the first %d documents",
			       ARCHITECTURE, (int)LIMIT_IMAGE_INDEX_DOCUMENTS);
	arena_init(&a, 8192);
	TRY(image_document_read(&a, x->s->dir, digest, &d));
	report_visit(x->s, digest);
	if (!d.is_index)
		return visit_manifest(x, &a, digest, &d.config, any_platform);
	if (depth == LIMIT_IMAGE_INDEX_DEPTH)
		return err_new(ERR_TOO_LARGE, "the image has more than %d levels of indexes",
			       depth);
	for (size_t i = 0; i < d.entry_count; i++)
		note_platform(x, &d.entries[i].platform);
	while (x->s->manifest[0] == '\0' &&
	       (e = image_document_choose(&d, ARCHITECTURE, e)) != NULL) {
		TRY(fetch_missing(x->s, "manifests", &e->blob));
		/* An archive often has only some platforms of its index. */
		if (image_blob_has(x->s->dir, e->blob.digest))
			TRY(visit_document(x, e->blob.digest, depth + 1,
					   e->platform.architecture[0] != '\0'));
	}
	return NULL;
}

struct err *image_select_run(struct image_select *s, const char *digest)
{
	struct search x = { .s = s };
	struct err *e;

	s->manifest[0] = '\0';
	e = visit_document(&x, digest, 0, true);
	if (e == NULL && s->manifest[0] == '\0')
		e = err_because(
			CAUSE(ImageWrongPlatform),
			err_new(ERR_NOT_FOUND,
				"no match for platform in manifest: not found: linux/%s%s%.*s",
				ARCHITECTURE, x.offered.len > 0 ? "; the index lists " : "",
				(int)x.offered.len,
				x.offered.len > 0 ? (const char *)x.offered.data : ""));
	buf_deinit(&x.offered);
	return e;
}
