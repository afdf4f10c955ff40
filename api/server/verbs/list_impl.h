/* SPDX-License-Identifier: Apache-2.0 */
/* A LIST request, shared by list.c, list_stream.c and list_item.c. */
#ifndef API_SERVER_VERBS_LIST_IMPL_H
#define API_SERVER_VERBS_LIST_IMPL_H

#include "api/machinery/codec/json.h"
#include "api/machinery/selector.h"
#include "api/machinery/table/table_rows.h"
#include "api/server/flow.h"
#include "api/server/gzip.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/conversion.h"

struct list_run {
	struct api_request *r;
	struct selector *selector; /* NULL: all objects. */
	struct list_source source; /* derive is NULL for a list of stored objects. */
	struct request_barrier barrier;
	struct store_read read;
	struct buf out;
	struct store_kv **kvs;
	size_t kv_count, at;
	/* Filter position: of the first `seen` objects, `kept` are in the page. */
	size_t kept, seen;
	size_t readable; /* So many objects are in a version that the request can read. */
	struct conversion conversion;
	int64_t revision;  /* Of the response; 0 = none. */
	int64_t exact;     /* Read at this revision; 0 = the current one. */
	const char *start; /* First key, from a continue token; NULL = the whole collection. */
	int64_t remaining; /* -1 = unknown. */
	const char *next;  /* Continue token; NULL = last page. */
	bool begun;        /* The header was sent. */
	struct json_indent indent;
	struct gzip *gzip;     /* NULL: not compressed. */
	struct gzip_join join; /* For cached pieces. */
	struct buf packed;
	struct buf yaml_tail; /* YAML after the items. */
	/* Protobuf: the objects that are in `out` while the others are measured, and the bytes of those. */
	size_t encoded, measured;
	size_t unread;            /* Objects of the range behind kvs. */
	bool is_live;             /* kvs are the store's own, which the next list finds again. */
	uint64_t form;            /* Of its pieces; 0: they are not cached. */
	struct table_rows *rows;  /* NULL: not a table. */
	struct bytes served_type; /* The start of objects that are stored as they are served. */
	struct codec_memo *memo;  /* NULL for a short list. */
	size_t slice_left;
	struct request_timer next_slice;
	struct backlog_item step;
	void (*send_slice)(struct api_request *r); /* Once the list is r->stream. */
	struct arena scratch;                      /* For the tree of one object. */
};

void list_run_free(struct list_run *l);
/* Responds with the error, which it owns, before anything was sent; frees l. */
void list_run_fail(struct list_run *l, struct err *e);
/* Subtracts the work for an object from l->slice_left, the rest of this loop iteration. */
void list_run_charge(struct list_run *l, const struct store_kv *kv);
/* Continues in the next loop iteration, so that other requests are served in between. */
void list_run_continue(struct list_run *l);
/* For r->on_writable: sends the next slice when it is the user's turn. */
void list_run_resume(struct api_request *r);

/* Encodes and sends the page: l->kvs with l->kv_count objects. Frees l at the end. (list_stream.c) */
void list_stream_begin(struct list_run *l);

/* list_item.c. Writing and measuring take the object at l->at, and charge it to the slice. */
void list_items_begin(struct list_run *l);
/* JSON has no comma yet. */
struct err *list_item_write(struct list_run *l, struct buf *out) MUST_CHECK;
/* Adds the size of a protobuf item. */
struct err *list_item_measure(struct list_run *l, size_t *sum) MUST_CHECK;

#endif
