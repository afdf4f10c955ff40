/* SPDX-License-Identifier: Apache-2.0 */
/* io: a bounded queue of reports between threads. */
#include "api/server/session/probe_reports.h"

#include <pthread.h>

#include "store/store.h"

#define QUEUE_BYTES_MAX ((size_t)1024 * 1024)

struct report {
	struct list link;
	size_t len;
	uint8_t packed[];
};

struct probe_reports {
	pthread_mutex_t lock;
	struct list queue;
	size_t bytes;
	struct loop *loop; /* NULL: there is no reader. */
	void (*on_report)(void *data, const Tripod__V1__MasterReport *m);
	void *data;
	struct loop_post post;
	bool posted;
};

struct probe_reports *probe_reports_new(void)
{
	struct probe_reports *r = NEW(struct probe_reports);

	pthread_mutex_init(&r->lock, NULL);
	list_init(&r->queue);
	return r;
}

void probe_reports_free(struct probe_reports *r)
{
	LIST_FOR_SAFE(link, &r->queue)
		free(container_of(link, struct report, link));
	pthread_mutex_destroy(&r->lock);
	free(r);
}

static void on_post(struct loop_post *post)
{
	struct probe_reports *r = container_of(post, struct probe_reports, post);
	struct list taken;

	list_init(&taken);
	pthread_mutex_lock(&r->lock);
	list_splice_back(&taken, &r->queue);
	r->bytes = 0;
	r->posted = false;
	pthread_mutex_unlock(&r->lock);
	LIST_FOR_SAFE(link, &taken) {
		struct report *next = container_of(link, struct report, link);
		Tripod__V1__MasterReport *m =
			tripod__v1__master_report__unpack(NULL, next->len, next->packed);

		if (m != NULL && r->loop != NULL) /* Only this thread changes the reader. */
			r->on_report(r->data, m);
		tripod__v1__master_report__free_unpacked(m, NULL);
		free(next);
	}
}

void probe_reports_add(struct probe_reports *r, struct bytes packed)
{
	pthread_mutex_lock(&r->lock);
	if (r->loop != NULL && r->bytes + packed.len <= QUEUE_BYTES_MAX) {
		struct report *copy = mem_alloc(sizeof(*copy) + packed.len);

		copy->len = packed.len;
		memcpy(copy->packed, packed.data, packed.len);
		list_push_back(&r->queue, &copy->link);
		r->bytes += sizeof(*copy) + packed.len;
		if (!r->posted)
			loop_post(r->loop, &r->post, on_post);
		r->posted = true;
	}
	pthread_mutex_unlock(&r->lock);
}

void probe_reports_publish(struct probe_reports *r, struct store *store,
			   const Tripod__V1__MasterReport *m)
{
	size_t len = tripod__v1__master_report__get_packed_size(m);
	scoped_free uint8_t *packed = mem_alloc(len);

	tripod__v1__master_report__pack(m, packed);
	probe_reports_add(r, BYTES(packed, len));
	store_broadcast(store, BYTES(packed, len));
}

void probe_reports_watch(struct probe_reports *r, struct loop *loop,
			 void (*on_report)(void *data, const Tripod__V1__MasterReport *m),
			 void *data)
{
	pthread_mutex_lock(&r->lock);
	r->loop = loop;
	r->on_report = on_report;
	r->data = data;
	pthread_mutex_unlock(&r->lock);
}
