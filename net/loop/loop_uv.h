/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The libuv loop of a struct loop, for net/conn*.c only: streams need a uv_loop_t. Other code uses
 * net/loop/loop.h.
 */
#ifndef NET_LOOP_LOOP_UV_H
#define NET_LOOP_LOOP_UV_H

#include <uv.h>

#include "net/loop/loop.h"

/* The libuv loop; NULL for a virtual loop, which has no sockets. */
uv_loop_t *loop_uv(struct loop *loop);
/*
 * One pointer for each loop, to the buffers that its connections share. Set once, on the loop's
 * thread or before it runs; loop_free calls `free_slot` with it.
 */
void *loop_uv_slot(struct loop *loop);
void loop_uv_set_slot(struct loop *loop, void *slot, void (*free_slot)(void *slot));

#endif
