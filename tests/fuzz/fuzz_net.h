/* SPDX-License-Identifier: Apache-2.0 */
/* The other end for a fuzz driver: one machine on a simulated network, in virtual time. */
#ifndef TESTS_FUZZ_FUZZ_NET_H
#define TESTS_FUZZ_FUZZ_NET_H

#include "tests/fuzz/fuzz_parts.h"
#include "tests/sim/stream.h"

#define FUZZ_HOST   "192.0.2.1"
#define FUZZ_SERVER FUZZ_HOST ":1"
#define FUZZ_OWN    FUZZ_HOST ":2" /* For the code under test. */

struct loop *fuzz_net_loop(void);
void fuzz_net_run(uint64_t ms);
/* FUZZ_SERVER sends the next part of these (FUZZ_SEPARATOR) whenever it gets data. Borrowed. */
void fuzz_net_set_answers(struct bytes answers);
/* Sends the parts to FUZZ_OWN with pauses, and disconnects. The response is valid until the next call. */
struct bytes fuzz_net_send(struct tls *as, struct bytes parts);

#endif
