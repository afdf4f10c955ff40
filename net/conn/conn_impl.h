/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by net/conn*.c only: the connection, the buffers of a loop's connections, the output
 * queue. */
#ifndef NET_CONN_CONN_IMPL_H
#define NET_CONN_CONN_IMPL_H

#include <netinet/in.h>
#include <sys/un.h>

#include "base/sm.h"
#include "net/conn/handover.h"
#include "net/loop/loop_uv.h"
#include "net/tls/tls_session.h"

/* Addresses (net/conn/conn_address.c). */
struct address_socket {
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
		struct sockaddr_un local;
	};
	socklen_t len;
};
struct err *address_to_socket(const struct address *address, struct address_socket *ret) MUST_CHECK;
/* "ip:port", "[v6]:port", "unix:/path"; "unix" for the unnamed end. */
void address_from_socket(const struct sockaddr *socket, char *text, size_t cap);

/*
 * Output that was queued and not yet encrypted or written (net/conn/conn_output.c). Copied bytes are in
 * one buffer; larger blobs are referenced. Order: the segments, then the part of `bytes` that no
 * segment covers.
 */
struct output_segment {
	struct blob *blob; /* NULL: the next len bytes of `bytes`. */
	size_t offset;
	size_t len;
};
struct output {
	struct buf bytes;
	size_t taken;   /* Consumed from the front of `bytes`. */
	size_t covered; /* Bytes of `bytes` that segments cover. */
	struct output_segment *segments;
	size_t first;
	size_t count;
	size_t cap;
	size_t len; /* All that is queued. */
};
void output_add(struct output *o, struct bytes data);
void output_add_blob(struct output *o, struct blob *blob, size_t offset, size_t len);
/* The first `max` contiguous pieces; returns how many there are. Borrowed until the next call that
 * changes the output. */
size_t output_front(const struct output *o, struct bytes *pieces, size_t max);
/* Drops len bytes from the front. `bytes` of an empty queue keeps its memory, so that the caller
 * can reuse it. */
void output_consume(struct output *o, size_t len);
void output_deinit(struct output *o);

/* Buffers that the connections of a loop share, so that an idle connection has none. */
#define CONN_READ_BYTES    (64 * 1024)
#define CONN_SPARE_BUFFERS 16
struct conn_shared {
	uint8_t *read;                        /* libuv reads into it. */
	uint8_t *plain;                       /* Decrypted input. */
	struct buf wire;                      /* Encrypted output of one write. */
	struct buf spare[CONN_SPARE_BUFFERS]; /* Empty output buffers. */
	size_t spare_count;
	struct list handshakes; /* Connections with input for their handshake, first come first. */
	struct loop_timer handshake_timer;
	uint64_t handshakes_us; /* End of the last part, if connections still wait; otherwise 0. */
};
struct conn_shared *conn_shared_of(struct loop *loop);

/* See the diagram in net/conn/conn.c. */
enum conn_state {
	CONN_CONNECTING,
	CONN_HANDSHAKE,
	CONN_OPEN,
	CONN_FLUSHING,
	CONN_LINGERING,
	CONN_CLOSED,
};

struct conn {
	union {
		uv_handle_t handle;
		uv_stream_t stream;
		uv_tcp_t tcp;
		uv_pipe_t pipe;
	} uv;
	struct sm sm;
	struct loop *loop;
	struct conn_shared *shared;
	const struct conn_ops *ops; /* NULL: on_close is not called. */
	void *data;
	struct listener *listener;  /* The listener that counts it; NULL on the client side. */
	uint64_t source;            /* See conn_source. */
	struct tls_session *tls;    /* NULL: plain. */
	struct conn_origin *origin; /* NULL: the peer is the client. */
	uint64_t close_ms;          /* Time limit for flushing; 0 = LIMIT_CONNECTION_CLOSE_MS. */
	uint64_t linger_ms;         /* The same for lingering. */
	struct loop_timer
		deadline; /* For connecting, the handshake, conn_check_peer and closing. */
	/* Client: time for TCP and TLS together, and what conn_limit_connect leaves for TLS. */
	uint64_t connect_ms, handshake_ms;
	struct loop_later later; /* Flushes, and completes conn_resume and conn_close. */
	struct output out;
	struct buf wire; /* TLS records created outside of a flush; they are sent first. */
	/* Ciphertext that arrived before conn_pause took effect, or that waits for the next
	 * handshake step. */
	struct buf held;
	struct list handshake_link; /* In shared->handshakes, or unlinked. */
	struct conn_write *write;   /* libuv holds bytes that the kernel did not accept. */
	struct err *error;          /* The error for on_close. */
	bool paused;
	/* Resumed since the last conn_later_cb: the session may hold decrypted bytes. */
	bool resumed;
	bool peer_ended;   /* close_notify, or FIN without TLS: on_eof fired. */
	bool socket_ended; /* FIN. */
	bool tls_broken;   /* No close_notify any more. */
	bool wants_writable;
	struct conn_liveness liveness;
	char remote[64];
};

static inline bool conn_is_open(const struct conn *conn)
{
	return sm_state(&conn->sm) == CONN_OPEN;
}

static inline bool conn_is_closed(const struct conn *conn)
{
	return sm_state(&conn->sm) == CONN_CLOSED;
}

/* net/conn/conn.c */
struct conn *conn_new(struct loop *loop, struct tls_session *tls, bool is_unix);
/* After on_accept returned true: starts the handshake, or calls on_open. */
void conn_accepted(struct conn *conn, uint64_t handshake_ms);
void conn_drop(struct conn *conn, struct err *e);        /* Closes at once; takes ownership of e. */
void conn_begin_linger(struct conn *conn);               /* Everything was sent. */
void conn_later_cb(struct loop_later *later);            /* Of conn->later. */
void conn_input_tls(struct conn *conn, struct bytes in); /* Handshake, then decrypted data. */
void conn_start_reading(struct conn *conn);
struct err *conn_stream_err(const struct conn *conn, int uv_code) MUST_CHECK;

/* net/conn/conn_handshake.c: handshake steps, a bounded time of each turn. */
void conn_handshakes_init(struct conn_shared *shared, struct loop *loop);
void conn_handshake_queue(struct conn *conn,
			  struct bytes in);    /* Copies the input and stops reading. */
void conn_handshake_cancel(struct conn *conn); /* Does nothing if the connection is not queued. */

/* net/conn/conn_flush.c: writes until the queue is empty or the kernel takes no more. From the loop's
 * callbacks only. */
void conn_flush(struct conn *conn);

/* net/conn/conn_liveness.c */
struct tcp_timeouts {
	int keepalive_s;     /* The silence before the first keepalive; 0 = none. */
	int repeat_s;        /* Between those that are not answered. */
	int keepalives;      /* How many may stay unanswered. */
	int user_timeout_ms; /* 0 = none. */
};
struct tcp_timeouts conn_liveness_timeouts(struct conn_liveness policy); /* Pure. */
void conn_liveness_apply(int fd, struct conn_liveness policy);
void conn_check_peer(struct conn *conn); /* The deadline of an open connection has expired. */

/* net/conn/conn_listen.c */
void listener_connection_ended(struct conn *conn); /* The connection no longer counts. */
void listener_connection_gone(struct listener *l); /* The connection was freed. */

#endif
