/* SPDX-License-Identifier: Apache-2.0 */
/* step: the fields of each message. Reading checks every bound that the agent relies on. */
#include "agent/runtime/image/jobs/messages.h"

#include "base/cause/cause.h"

#define ERROR_BYTES_MAX 8192

static void message_blob(struct fields *f, struct image_blob *b)
{
	fields_digest(f, b->digest);
	FIELDS_NUMBER(f, &b->size);
	f->failed |= b->size < 0 || b->size > IMAGE_BLOB_MAX;
	fields_texts(f, &b->urls);
}

static void message_platform(struct fields *f, struct image_platform *p)
{
	fields_text(f, &p->os);
	fields_text(f, &p->architecture);
	fields_text(f, &p->variant);
}

void message_document(struct fields *f, struct image_document *d)
{
	fields_bool(f, &d->is_index);
	if (d->is_index) {
		FIELDS_ARRAY(f, d->entries, d->entry_count, IMAGE_ENTRIES_MAX);
		for (size_t i = 0; i < d->entry_count; i++) {
			message_blob(f, &d->entries[i].blob);
			message_platform(f, &d->entries[i].platform);
			fields_text(f, &d->entries[i].name);
		}
		return;
	}
	message_blob(f, &d->config);
	FIELDS_ARRAY(f, d->layers, d->layer_count, IMAGE_LAYERS_MAX);
	for (size_t i = 0; i < d->layer_count; i++)
		message_blob(f, &d->layers[i]);
}

void message_config(struct fields *f, struct image_config *c)
{
	fields_texts(f, &c->entrypoint);
	fields_texts(f, &c->command);
	fields_texts(f, &c->env);
	fields_texts(f, &c->volumes);
	fields_text(f, &c->user);
	fields_text(f, &c->working_dir);
	fields_text(f, &c->stop_signal);
	message_platform(f, &c->platform);
	FIELDS_ARRAY(f, c->diff_ids, c->diff_count, IMAGE_LAYERS_MAX);
	for (size_t i = 0; i < c->diff_count; i++)
		fields_digest(f, c->diff_ids[i]);
}

void message_error(struct fields *f, struct err **e)
{
	size_t code = *e != NULL ? (*e)->code : ERR_OK;
	const char *text = *e != NULL ? (*e)->message : "";
	const char *cause = *e != NULL ? cause_name((*e)->cause) : "";

	fields_count(f, &code, ERR_CODE_COUNT - 1);
	fields_text(f, &text);
	fields_text(f, &cause);
	if (f->out == NULL && code != ERR_OK)
		*e = err_because(cause_find(BYTES_STR(cause)),
				 err_new((enum err_code)code, "%.*s", ERROR_BYTES_MAX, text));
}

void message_archive(struct fields *f, struct image_archive_entry **entries, size_t *count)
{
	FIELDS_ARRAY(f, *entries, *count, IMAGE_ENTRIES_MAX);
	for (size_t i = 0; i < *count; i++) {
		fields_text(f, &(*entries)[i].name);
		fields_digest(f, (*entries)[i].digest);
	}
}

void message_lower(struct fields *f, struct image_lower *lower)
{
	struct image_attributes *at = &lower->attributes;

	fields_text(f, &lower->link);
	fields_bool(f, &lower->is_directory);
	fields_raw(f, &at->stat, sizeof(at->stat));
	FIELDS_ARRAY(f, at->extended, at->count, SIZE_MAX);
	for (size_t i = 0; i < at->count; i++) {
		fields_text(f, &at->extended[i].name);
		fields_bytes(f, &at->extended[i].value);
	}
}

static void message_auths(struct fields *f, struct image_auths *auths)
{
	FIELDS_ARRAY(f, auths->items, auths->count, SIZE_MAX);
	for (size_t i = 0; i < auths->count; i++) {
		struct image_auth auth = auths->items[i];

		fields_text(f, &auth.username);
		fields_text(f, &auth.password);
		fields_bool(f, &auth.of_node);
		fields_bool(f, &auth.is_token);
		if (f->out == NULL) /* Other threads read the originals. */
			auths->items[i] = auth;
	}
}

static void message_pem(struct fields *f, struct registry_pem *pem)
{
	fields_text_or_null(f, &pem->file);
	fields_text_or_null(f, &pem->text);
}

void message_setup(struct fields *f, struct registry_setup *s)
{
	fields_text(f, &s->image);
	fields_text(f, &s->endpoint.url);
	fields_text(f, &s->endpoint.repository);
	fields_text_or_null(f, &s->endpoint.mirrored);
	message_auths(f, &s->endpoint.auths);
	message_pem(f, &s->endpoint.tls.ca);
	message_pem(f, &s->endpoint.tls.cert);
	message_pem(f, &s->endpoint.tls.key);
	fields_bool(f, &s->endpoint.tls.skip_verify);
	fields_texts(f, &s->route_urls);
	fields_bool(f, &s->is_last);
	message_auths(f, &s->pod_auths);
	message_auths(f, &s->route_auths);
	fields_text_or_null(f, &s->proxy.url);
	fields_text_or_null(f, &s->proxy.login);
	fields_text_or_null(f, &s->proxy.except);
}

void message_call(struct fields *f, struct registry_call *c)
{
	fields_text_or_null(f, &c->kind);
	fields_text(f, &c->what);
	fields_bool(f, &c->head);
	FIELDS_NUMBER(f, &c->size);
	FIELDS_NUMBER(f, &c->offset);
}

void message_outcome(struct fields *f, struct registry_outcome *o, size_t pod_auth_count)
{
	message_error(f, &o->error);
	fields_count(f, &o->pause_ms, REGISTRY_PAUSE_MS_MAX);
	fields_bool(f, &o->refused);
	fields_count(f, &o->used, pod_auth_count);
	fields_digest_or_empty(f, o->key);
	fields_digest_or_empty(f, o->digest);
}
