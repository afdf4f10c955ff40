/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connections: ordered bytes over TCP or a Unix socket, with TLS or without, on one loop.
 *
 * Back-pressure: conn_write copies to a queue, and on_writable fires when the queue, having reached
 * half of its limit, has fallen below that. If a caller writes although more than
 * LIMIT_CONNECTION_WRITE_BYTES are queued, the connection is closed with ERR_TOO_LARGE; a single
 * write may have any size. TCP_NODELAY is on. Every callback runs on the loop's thread, none inside
 * conn_* calls. on_close is called exactly once and last; the conn is freed after it returns. Data
 * written before on_open is sent later; data written after closing has started is dropped.
 */
#ifndef NET_CONN_CONN_H
#define NET_CONN_CONN_H

#include "base/address.h"
#include "net/loop/loop.h"
#include "net/tls/tls.h"

struct conn;
struct conn_ops {
	/* TCP is connected and the TLS handshake is complete. */
	void (*on_open)(struct conn *conn); /* May be NULL. */
	/* Input; borrowed for the call. After conn_pause there is none until conn_resume. */
	void (*on_data)(struct conn *conn, struct bytes data);
	/*
	 * The peer closed its direction (FIN, or close_notify with TLS). Writing is still possible
	 * until conn_close, which the owner must call. NULL: the connection is closed after queued
	 * output was sent. With TLS, FIN without close_notify is an error (truncation).
	 */
	void (*on_eof)(struct conn *conn);
	void (*on_writable)(struct conn *conn); /* May be NULL. */
	/*
	 * The connection is closed. `e` is NULL after an orderly close, and borrowed for the call.
	 * Its code: CLOSED: connection refused, reset or truncated. UNAVAILABLE, TIMEOUT: the peer
	 * is unreachable, does not respond in time, or was found dead. UNAUTHORIZED: either side
	 * rejected a certificate. PROTOCOL: not TLS. TOO_LARGE: see above. CANCELED: conn_abort.
	 * With TLS 1.3 a client may see on_open before the server rejects its certificate.
	 */
	void (*on_close)(struct conn *conn, const struct err *e);
};

struct address {
	/* "10.0.0.1:2379", "[::1]:2379", "unix:/path", "unix:@name" (abstract, without a file) */
	char text[128];
};
/* Parses "host:port" (numeric), "[v6]:port", "[v6%interface index]:port", "unix:/path". */
struct err *address_parse(const char *text, struct address *ret) MUST_CHECK;
/* The same for an IP address and a port. */
struct err *address_from_host(const char *host, int64_t port, struct address *ret) MUST_CHECK;

/* Starts connecting. server_name is sent as SNI and verified against the certificate (DNS or IP
 * SAN); NULL = not verified (the caller checks the identity in on_open). Connection failures are
 * reported by on_close. timeout_ms covers TCP and TLS. */
struct err *conn_connect(struct loop *loop, const struct address *to, struct tls *tls,
			 const char *server_name, uint64_t timeout_ms, const struct conn_ops *ops,
			 void *data, struct conn **ret_conn) MUST_CHECK;
/* Sets a shorter limit for TCP alone, right after conn_connect. The kernel of a present machine
 * accepts at once, while a busy server may need long for the handshakes of many clients. */
void conn_limit_connect(struct conn *conn, uint64_t tcp_ms);
/* As conn_connect, for a connected Unix socket, such as one end of a socketpair(). Takes ownership of
 * fd, also on error. */
struct err *conn_adopt(struct loop *loop, int fd, struct tls *tls, const char *server_name,
		       uint64_t timeout_ms, const struct conn_ops *ops, void *data,
		       struct conn **ret_conn) MUST_CHECK;

void *conn_data(const struct conn *conn);
/* Changes the owner, for example after ALPN. */
void conn_set(struct conn *conn, const struct conn_ops *ops, void *data);
struct loop *conn_loop(const struct conn *conn);
const struct tls_peer *
conn_peer(const struct conn *conn);               /* Never NULL; without TLS verified is false. */
const char *conn_alpn(const struct conn *conn);   /* "" if none. */
const char *conn_remote(const struct conn *conn); /* "ip:port" for logs. */
/* The addresses of both ends. False: it is no connection of TCP, or has ended. */
struct ip;
bool conn_ips(const struct conn *conn, struct ip *ret_own, struct ip *ret_remote);
/* The kernel's estimate of the round trip (tcp(7), TCP_INFO); 0: unknown. */
uint32_t conn_round_trip_us(const struct conn *conn);
/* Equal for accepted connections from one IPv4 address or one IPv6 /64 network; 0: a Unix socket. */
uint64_t conn_source(const struct conn *conn);
/* Queues a copy. Output is sent at the end of the turn, combined into one TLS record and one
 * write. */
void conn_write(struct conn *conn, struct bytes data);
/* The same without a copy: the connection holds a reference until the bytes are encrypted or
 * written. */
void conn_write_blob(struct conn *conn, struct blob *blob, size_t offset, size_t len);
/* Bytes queued and not yet accepted by the kernel. */
size_t conn_write_pending(const struct conn *conn);
void conn_pause(struct conn *conn);
void conn_resume(struct conn *conn);
/*
 * conn_close sends queued output, then closes; on_close follows, at the latest after
 * LIMIT_CONNECTION_CLOSE_MS and _LINGER_MS. conn_abort drops the queue and sends RST. Both are
 * idempotent. A paused connection does not notice that its peer has closed.
 */
void conn_close(struct conn *conn);
void conn_abort(struct conn *conn);
/* Replaces LIMIT_CONNECTION_CLOSE_MS, for peers that read slowly. */
void conn_set_close_within(struct conn *conn, uint64_t ms);
/*
 * conn_close then waits LIMIT_STREAM_CLOSE_MS for the peer to take the output, and as long for its
 * FIN. Input for a socket that was closed earlier, such as a ping, would cause a reset and the loss
 * of what the peer has not read yet.
 */
void conn_set_long_linger(struct conn *conn);

/* When the peer of a TCP connection counts as dead. Zeroed: as Linux decides, after many minutes. */
struct conn_liveness {
	/* Its kernel has acknowledged neither output nor keepalives for this time, or the peer has read
	 * nothing for as long while output waits (TCP_USER_TIMEOUT). */
	uint32_t dead_after_ms;
	/* The peer may stop reading for any time. If it dies in such a pause, that is noticed only after
	 * some minutes. */
	bool allows_pauses;
	bool is_watched; /* A keepalive follows each second of silence, for conn_silence. */
};
/* For connections on which no failover depends. */
#define CONN_DEAD_AFTER_MS 30000
/* For logs, exec and other streams, whose reader may be a person. */
#define CONN_LIVENESS_OF_STREAMS                                                                   \
	((struct conn_liveness){ .dead_after_ms = CONN_DEAD_AFTER_MS, .allows_pauses = true })
/* Replaces all of the earlier policy. Does nothing unless the connection is open. */
void conn_set_liveness(struct conn *conn, struct conn_liveness policy);
bool conn_allows_pauses(const struct conn *conn);

/* What the kernel knows of the other machine of a connection, whatever the programs at its ends do. */
struct tcp_silence {
	uint32_t for_ms;        /* Since its last packet. Answers to keepalives count. */
	uint32_t round_trip_ms; /* With a margin for its variation, as in RFC 6298. */
	/* Since its last data. 0 while data of ours is on the way to it. */
	uint32_t without_data_ms;
};
/* Zeroed if this is not an established connection of TCP. */
struct tcp_silence conn_silence(const struct conn *conn);

/* Listener for at most max_connections at a time. With `shared`, several loops of this process
 * can listen on an address, each with a listener with the same `tls`; other processes and services
 * cannot. */
struct listener;
struct listener_config {
	struct address address;
	struct tls *tls; /* NULL = plain (Unix sockets, tests). */
	bool shared;
	bool freebind;          /* IP_FREEBIND: the address may appear later (virtual IP). */
	size_t max_connections; /* 0 = LIMIT_CONNECTIONS. One source may use three quarters. */
	uint64_t handshake_ms;  /* 0 = LIMIT_HANDSHAKE_MS. */
	/* A connection was accepted, before the TLS handshake: sets its ops and data. false =
	 * close it. */
	bool (*on_accept)(void *data, struct conn *conn);
	/* The limit is reached: closes an idle connection, from this source unless that is 0.
	 * false = there is none, and the newest connection is closed. NULL = never. */
	bool (*make_room)(void *data, uint64_t source);
	void *data;
};
/* A Unix socket is created with mode 0600, replaces one without a listener, and is removed on
 * close. */
struct err *listener_open(struct loop *loop, const struct listener_config *config,
			  struct listener **ret) MUST_CHECK;
/* With the actual port if 0 was requested. */
const char *listener_address(const struct listener *l);
/* Stops accepting at once; closed(data) is called when the socket is closed. Accepted
 * connections remain. */
void listener_close(struct listener *l, void (*closed)(void *data), void *data);

#endif
