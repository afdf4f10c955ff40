/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks whether the kernel of another machine runs, by the first half of a TCP handshake. It answers also if the
 * program behind the port hangs (SYN-ACK) or has ended (RST), and that program sees no connection. Unlike ICMP,
 * this passes every firewall that lets the port be used. One loop's thread; not for virtual loops.
 */
#ifndef NET_CONN_TCP_PROBE_H
#define NET_CONN_TCP_PROBE_H

#include "net/conn/conn.h"

#define TCP_PROBE_MS 1000 /* The time that an answer may take. */

struct tcp_probes;
/* on_result gets the name of a probe, borrowed for the call. It may send probes, but not close. */
struct err *tcp_probes_open(struct loop *loop,
			    void (*on_result)(void *data, const char *name, bool answered),
			    void *data, struct tcp_probes **ret) MUST_CHECK;
/* Frees at once; running probes have no result. Accepts NULL. */
void tcp_probes_close(struct tcp_probes *p);

/*
 * The name is copied. An error has a cause on this machine, such as the limit of open files, and says nothing of the
 * other one; no result follows then.
 */
struct err *tcp_probes_send(struct tcp_probes *p, const char *name,
			    const struct address *to) MUST_CHECK;
size_t tcp_probes_running(const struct tcp_probes *p);

#endif
