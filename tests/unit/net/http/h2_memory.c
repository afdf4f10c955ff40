/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of the memory of nghttp2 sessions: which pages are resident, and what resizing keeps. */
#include <sys/mman.h>
#include <unistd.h>

#include "net/http/h2_memory.h"
#include "tests/lib/test.h"

#define FRAME_BYTES (16 * 1024 + 10)

static size_t count_resident(void *p, size_t len)
{
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	unsigned char pages[64] = { 0 };
	size_t n = 0;

	CHECK(len / page < ARRAY_SIZE(pages));
	CHECK_INT(mincore(p, len, pages), 0);
	for (size_t i = 0; i < ARRAY_SIZE(pages); i++)
		n += pages[i] & 1;
	return n;
}

TEST(h2_memory, pages_of_the_frame_buffer_that_are_not_written_take_no_memory)
{
	struct h2_memory m;
	uint8_t *frame, *second;

	h2_memory_init(&m);
	frame = m.mem.realloc(NULL, FRAME_BYTES, m.mem.mem_user_data);
	frame[0] = 1;
	CHECK_INT(count_resident(frame, FRAME_BYTES), 1);
	second = m.mem.malloc(FRAME_BYTES, m.mem.mem_user_data);
	second[FRAME_BYTES - 1] = 2;
	m.mem.free(frame, m.mem.mem_user_data);
	m.mem.free(second, m.mem.mem_user_data);
	m.mem.free(NULL, m.mem.mem_user_data);
	CHECK(m.frame == NULL);
}

TEST(h2_memory, resizing_keeps_the_contents)
{
	struct h2_memory m;
	uint8_t *frame, *small;

	h2_memory_init(&m);
	frame = m.mem.malloc(FRAME_BYTES, m.mem.mem_user_data);
	frame[FRAME_BYTES - 1] = 7;
	frame = m.mem.realloc(frame, (size_t)2 * FRAME_BYTES, m.mem.mem_user_data);
	CHECK_INT(frame[FRAME_BYTES - 1], 7);
	small = m.mem.calloc(4, 4, m.mem.mem_user_data);
	small = m.mem.realloc(small, 100, m.mem.mem_user_data);
	CHECK_INT(small[15], 0);
	m.mem.free(small, m.mem.mem_user_data);
	m.mem.free(frame, m.mem.mem_user_data);
}
